/* SPDX-License-Identifier: Apache-2.0 */
/* test_extended_syntax.c: where the extended syntax meets SQLite's, and its errors and limits. */
#include <sdb/access.h>
#include <sdb/function.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT NOT NULL DEFAULT 'x', c REAL UNIQUE);"
       "INSERT INTO t VALUES (1, 'p', 1), (2, 'q', NULL), (3, 'q', 5)");
}

START_TEST(keywords_remain_names)
{
    DO("CREATE TABLE copy(date, interval, qualify, ilike, any, day, fetch);"
       "INSERT INTO copy VALUES (1, 2, 3, 4, 5, 6, 7)");
    GIVES("SELECT date 'x', interval day, qualify ilike, 5 = any FROM copy qualify", "1|2|3|1");
    GIVES("SELECT date::int, interval - 1, qualify ilike, 5 = any, fetch first FROM copy qualify "
          "WHERE ilike ILIKE ilike", "1|1|3|1|7");
    GIVES("FROM json_each('[7]') SELECT value", "7");
    GIVES("SELECT count(*) FROM t asof JOIN t u ON asof.a >= u.a", "6");
    GIVES("SELECT count(*)::int FROM t anti JOIN t u ON \"anti\".a >= u.a", "6");
    GIVES("SELECT count(*) FROM t AS semi JOIN t u USING (b)", "5");
    GIVES("SELECT count(*) FROM t semi JOIN t u USING (b); SELECT max(semi.a) FROM t semi", "3;3");
}
END_TEST

static sdb_status give_seven(sdb_call *call)
{
    sdb_give_int(call, 7);
    return SDB_OK;
}

START_TEST(functions_of_the_program_win)
{
    sdb_function function = {.size = sizeof function};

    function.each = give_seven;
    function.args = 1;
    function.name = "cube";
    OK(sdb_sql_define(sql, &function));
    function.name = "position";
    OK(sdb_sql_define(sql, &function));
    GIVES("SELECT count(*), position('a' IN ('a')) FROM t GROUP BY cube(a)", "3|7");
}
END_TEST

START_TEST(ilike_always_ignores_case)
{
    GIVES("PRAGMA case_sensitive_like = ON; SELECT 'a' LIKE 'A', 'a' ILIKE 'A'", "0|1");
#ifdef HAVE_UTF8PROC
    GIVES("SELECT 'ÉCOLE' ILIKE 'é_o%', 'É' ILIKE 'e'", "1|0");
#endif
}
END_TEST

START_TEST(a_cast_is_no_parameter)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT ?::int", SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_int(stmt, 1, 4));
    ck_assert_str_eq(sdb_stmt_show(stmt).data, "SELECT 4::int");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(tables_and_queries_are_described)
{
    GIVES("DESCRIBE t", "a|INTEGER|NO|PRI|NULL|NULL;b|TEXT|NO|NULL|'x'|NULL;"
                        "c|REAL|YES|UNI|NULL|NULL");
    GIVES("DESCRIBE SELECT NULL AS \"it's\"", "it's|ANY|YES|NULL|NULL|NULL");
    GIVES("CREATE TEMP VIEW a AS SELECT 1; SHOW TABLES; SELECT count(*) FROM (SHOW TABLES)",
          "a;t;2");
}
END_TEST

START_TEST(replacing_is_atomic)
{
    GIVES("CREATE OR REPLACE VIEW v AS SELECT 1; CREATE OR REPLACE VIEW v AS FROM t SELECT a; "
          "FROM v ORDER BY ALL", "1;2;3");
    BALKS("CREATE OR REPLACE TABLE t AS FROM v", "a query that reads it");
    BALKS("CREATE OR REPLACE TABLE v(a)", "use DROP VIEW");
    BALKS("CREATE OR REPLACE TABLE t(a, a)", "duplicate column");
    BALKS("BEGIN; CREATE OR REPLACE TABLE t AS SELECT json('{')", "JSON");
    GIVES("COMMIT; SELECT count(*) FROM t", "3");
    GIVES("CREATE OR REPLACE TABLE t AS SELECT 9 AS a; FROM v; PRAGMA integrity_check", "9;ok");
}
END_TEST

static sdb_verdict deny_drop_and_c(void *context, const sdb_access *access)
{
    (void)context;
    if (access->action == SDB_READ && strcmp(access->detail, "c") == 0) return SDB_DENY;
    return access->action == SDB_DROP_TABLE ? SDB_DENY : SDB_ALLOW;
}

START_TEST(the_authorizer_sees_what_is_used)
{
    sdb_sql_on_access(sql, deny_drop_and_c, NULL);
    GIVES("SELECT * EXCLUDE c FROM t WHERE a = 1", "1|p");
    BALKS("SUMMARIZE t", "prohibited");
    BALKS("SELECT 1 FROM t ASOF JOIN t u ON t.a > u.c", "prohibited");
    BALKS("SELECT 1 FROM t QUALIFY rank() OVER () > c", "prohibited");
    BALKS("CREATE OR REPLACE TABLE t(a)", "not authorized");
}
END_TEST

static int scanned;

static sdb_status count_scanned(sdb_call *call)
{
    scanned++;
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

static const char *const joins[] = {
    "SELECT count(*) FROM n ASOF JOIN n m ON n.x >= seen(m.x)",
    "SELECT count(*) FROM n SEMI JOIN (SELECT DISTINCT seen(x) AS x FROM n) USING (x)",
    "SELECT count(*) FROM n WHERE x >= ANY (SELECT seen(x) FROM n)",
};

START_TEST(the_right_side_is_read_once)
{
    sdb_function function = {.size = sizeof function};

    function.each = count_scanned;
    function.args = 1;
    function.name = "seen";
    function.flags = SDB_FUNCTION_PURE;
    OK(sdb_sql_define(sql, &function));
    DO("CREATE TABLE n AS SELECT value AS x FROM generate_series(1, 300)");
    scanned = 0;
    GIVES(joins[_i], "300");
    ck_assert_int_eq(scanned, 300);
}
END_TEST

static const char *const errors[][2] = {
    {"SELECT a FROM t QUALIFY a = 1", "needs a window function"},
    {"SELECT a + sum(c) FROM t GROUP BY ALL", "mixes aggregated"},
    {"SELECT 1 FROM t GROUP BY CUBE (a, a, a, a, a, a, a, a, a, a, a, a, a)", "limit is 4096"},
    {"SELECT * EXCLUDE (z) FROM t", "no such column: z"},
    {"SELECT * EXCLUDE (a, b, c) FROM t", "no result columns"},
    {"SELECT 1 FROM t u(a, b, c, d)", "too many column aliases"},
    {"SELECT u.a FROM t SEMI JOIN t u USING (a)", "no such column: u.a"},
    {"SELECT 1 FROM t ASOF JOIN t u ON t.a = u.a", "exactly one inequality"},
    {"SELECT 1 FROM t ASOF JOIN t u", "need ON or USING"},
    {"SELECT 1 FROM t ASOF FULL JOIN t u USING (a)", "ASOF LEFT JOIN"},
    {"SELECT (1, 2) < ANY (SELECT 1, 2)", "row value"},
    {"SELECT a::int FROM t WHERE WHERE", "near \"WHERE\""},
    {"PIVOT t ON b USING sum(a)", "ON b IN (...)"},
    {"SELECT * FROM t PIVOT (sum(a) BY b)", "FOR column IN (values)"},
    {"SELECT a + 1 AS n, n * 2 FROM t", "reusing an alias"},
    {"SELECT count(*) FILTER (a > 1) FROM t", "FILTER (WHERE condition)"},
    {"SELECT count(DISTINCT (a, b)) FROM t", "SELECT DISTINCT a, b"},
    {"SELECT string_agg(b) FROM t", "string_agg(x, separator)"},
    {"SELECT * FROM information_schema.tables", "SHOW TABLES"},
    {"SELECT [1, 2]", "list_value"},
    {"SELECT a::int[3] FROM t", "fixed size"},
    {"SELECT MAP {'a': 1}", "json_object"},
    {"SELECT f(b, lambda x: x) FROM t", "list_transform"},
    {"SELECT * FROM t USING SAMPLE 1", "random()"},
};

START_TEST(errors_name_the_cause)
{
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) BALKS(errors[i][0], errors[i][1]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("extended syntax");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, keywords_remain_names);
    tcase_add_test(cases, functions_of_the_program_win);
    tcase_add_test(cases, ilike_always_ignores_case);
    tcase_add_test(cases, a_cast_is_no_parameter);
    tcase_add_test(cases, tables_and_queries_are_described);
    tcase_add_test(cases, replacing_is_atomic);
    tcase_add_test(cases, the_authorizer_sees_what_is_used);
    tcase_add_loop_test(cases, the_right_side_is_read_once, 0, sizeof joins / sizeof *joins);
    tcase_add_test(cases, errors_name_the_cause);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
