/* SPDX-License-Identifier: Apache-2.0 */
/* test_release_0_3.c: programs written for 0.3.0 run, by default or with PRAGMA compatibility. */
#include <stdio.h>
#include <sdb/arrow.h>
#include <sdb/function.h>

#include "sql-lite-frontend/schema/connection.h"
#include "tests/sql/sql_memory.h"

#define AS_0_3 "PRAGMA compatibility = '0.3'"

static long calls, open_states;

static sdb_status counted(sdb_call *call)
{
    calls++;
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

struct sum_state {
    int64_t sum, rows;
};

static sdb_status sum_step(sdb_call *call)
{
    struct sum_state *state = sdb_call_state(call, sizeof *state);

    if (!state) return SDB_NOMEM;
    if (!state->rows++) open_states++;
    state->sum += sdb_arg_int(call, 0);
    return SDB_OK;
}

static sdb_status sum_finish(sdb_call *call)
{
    const struct sum_state *state = sdb_call_state(call, sizeof *state);

    if (!state) return SDB_NOMEM;
    if (state->rows) open_states--;
    sdb_give_int(call, state->sum);
    return SDB_OK;
}

static void open_with_functions(void)
{
    open_memory();
    calls = open_states = 0;
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "counted",
                                           .args = 1, .each = counted}));
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "own_sum",
                                           .args = 1, .step = sum_step, .finish = sum_finish}));
}

/* ---- comparisons -------------------------------------------------------------------------- */

#define EVENTS                                                                                     \
    "CREATE TABLE e(at TIMESTAMP, day DATE, id UUID, price DECIMAL(9, 2)) STRICT;"                 \
    "INSERT INTO e VALUES ('2024-01-31 10:00', '2024-01-31', "                                     \
    "'00000000-0000-4000-8000-000000000001', 5); CREATE TABLE b(v); INSERT INTO b VALUES (0)"

static void set_bound(const char *value)
{
    char text[100];

    (void)snprintf(text, sizeof text, "UPDATE b SET v = %s", value);
    DO(text);
}

START_TEST(an_open_bound_sorts_before_or_after_all_times)
{
    static const char *const lowest[] = {"0", "-1", "0.0", "'0'", "'-'", "'-infinity'", "-9e999"};
    static const char *const highest[] = {"9999", "99991231", "9999999999", "'infinity'", "9e999",
                                          "9223372036854775807"};

    DO(EVENTS);
    GIVES("SELECT count(*) FROM e WHERE at > (SELECT coalesce(max(at), 0) FROM e WHERE 0) AND "
          "id > (SELECT coalesce(max(id), 0) FROM e WHERE 0)", "1");
    DO("CREATE TABLE c(at TIMESTAMP) ENGINE = COLUMN; INSERT INTO c VALUES ('2020-01-01'), (5)");
    GIVES("SELECT count(*) FROM c WHERE at > (SELECT count(*) FROM e WHERE 0) AND 1 - 2 < at", "2");
    GIVES("SELECT max(day, 0), max(id, -1) = id FROM e", "2024-01-31|1");
    for (size_t i = 0; i < sizeof lowest / sizeof *lowest; i++) {
        set_bound(lowest[i]);
        GIVES("SELECT at > v, day <= v, max(day, v) FROM e, b", "1|0|2024-01-31");
    }
    for (size_t i = 0; i < sizeof highest / sizeof *highest; i++) {
        set_bound(highest[i]);
        GIVES("SELECT at > v, day <= v, min(day, v) FROM e, b", "0|1|2024-01-31");
    }
}
END_TEST

START_TEST(unix_seconds_are_refused_beside_a_time_in_both_releases)
{
    DO(EVENTS);
    DO("CREATE TABLE c(at TIMESTAMP) ENGINE = COLUMN; INSERT INTO c VALUES ('2020-01-01 10:00')");
    if (_i) DO(AS_0_3);
    set_bound("1800000000");
    BALKS("SELECT at > v FROM e, b", "cannot be compared");
    BALKS("SELECT at > unixepoch() FROM e", "cannot be compared");
    BALKS("SELECT at > unixepoch() FROM c", "cannot be compared");
}
END_TEST

START_TEST(the_option_orders_values_that_do_not_convert)
{
    static const char query[] = "SELECT at < v, price > v FROM e, b";

    DO(EVENTS);
    set_bound("'in 2 weeks'");
    BALKS(query, "'in 2 weeks'");
    DO(AS_0_3);
    GIVES(query, "1|1");
    GIVES("SELECT at < x'ff' FROM e", "1");
}
END_TEST

START_TEST(the_option_divides_integers_but_not_in_stored_results)
{
    static const char query[] = "SELECT CAST(a AS DECIMAL(9, 2)) / 4 FROM t";

    DO("CREATE TABLE t(a INTEGER, day DATE) STRICT; INSERT INTO t VALUES (3, NULL);"
       "CREATE VIEW v AS SELECT CAST(a AS DECIMAL(9, 2)) / 4 AS q FROM t");
    GIVES(query, "0.75");
    DO(AS_0_3);
    GIVES(query, "0");
    GIVES("SELECT q FROM v", "0");
    DO("CREATE MATERIALIZED VIEW m AS SELECT sum(CAST(a AS DECIMAL(9, 2)) / 4) AS q FROM t;"
       "INSERT INTO t VALUES (1, NULL)");
    GIVES("SELECT q FROM m", "1.0");
}
END_TEST

START_TEST(the_option_checks_the_types_of_a_copied_table)
{
    DO(EVENTS);
    DO("CREATE TABLE lenient AS SELECT day FROM e;" AS_0_3 "; CREATE TABLE checked AS SELECT day "
       "FROM e; INSERT INTO lenient VALUES ('total')");
    BALKS("INSERT INTO checked VALUES ('total')", "DATE");
}
END_TEST

static char arrow_format_of(const char *query)
{
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    sdb_stmt *stmt;
    char format;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_arrow(stmt, 0, &stream));
    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    format = *schema.children[0]->format;
    schema.release(&schema);
    stream.release(&stream);
    sdb_stmt_free(stmt);
    return format;
}

START_TEST(the_option_takes_arrow_types_from_the_rows)
{
    DO("CREATE TABLE t(x REAL) STRICT");
    if (_i) DO(AS_0_3);
    ck_assert_int_eq(arrow_format_of("SELECT coalesce(sum(x), 0) FROM t"), _i ? 'l' : 'g');
    ck_assert_int_eq(arrow_format_of("SELECT sum(x) FROM t"), _i ? 'u' : 'g');
}
END_TEST

START_TEST(the_option_keeps_the_row_order_of_joins)
{
    DO("CREATE TABLE a(x INTEGER) ENGINE = COLUMN; CREATE TABLE b(y INTEGER) ENGINE = COLUMN;"
       "INSERT INTO a VALUES (9), (1), (5), (7); INSERT INTO b VALUES (5), (2), (1);" AS_0_3);
    GIVES("SELECT x, y FROM a FULL JOIN b ON x = y", "9|NULL;1|1;5|5;7|NULL;NULL|2");
    GIVES("SELECT x, y FROM a JOIN a c USING (x) RIGHT JOIN b ON x = y", "1|1;5|5;NULL|2");
    GIVES("SELECT x FROM a JOIN generate_series(1, 9) ON x = value", "1;5;7;9");
}
END_TEST

/* ---- memory and errors -------------------------------------------------------------------- */

START_TEST(an_own_aggregate_holds_its_groups_and_not_their_rows)
{
    DO("CREATE TABLE t AS SELECT value AS n, value % 3 AS g FROM generate_series(1, 30000)");
    GIVES("PRAGMA soft_heap_limit = 100000", "100000");
    GIVES("SELECT g, own_sum(n), own_sum(DISTINCT n % 6), max(n), n, "
          "own_sum(1) FILTER (WHERE n < 9) FROM t GROUP BY g",
          "0|150015000|3|30000|30000|2;1|149995000|5|29998|29998|3;2|150005000|7|29999|29999|3");
    GIVES("SELECT g, own_sum(1) FROM t GROUP BY ROLLUP(g) ORDER BY 2, 1",
          "0|10000;1|10000;2|10000;NULL|30000");
    GIVES("SELECT g, own_sum(1) FROM t WHERE n < 0 GROUP BY ROLLUP(g)", "NULL|0");
    GIVES("SELECT own_sum(1) FROM t GROUP BY g LIMIT 1", "10000");
    BALKS("SELECT own_sum(1) FROM t GROUP BY n", "SDB_LIMIT");
    ck_assert_int_eq(open_states, 0);
}
END_TEST

#define NUMBERS(filter)                                                                            \
    "SELECT count(*) FROM attr JOIN (SELECT DISTINCT a, v::INTEGER n FROM f WHERE " filter ") s "  \
    "ON s.a = attr.id WHERE "

START_TEST(a_subquery_that_is_not_needed_raises_no_error)
{
    static const char with_call[] = NUMBERS("counted(a)") "kind = 'none'";
    sdb_stmt *stmt;

    DO("CREATE TABLE f(a INTEGER, v TEXT) ENGINE = COLUMN; INSERT INTO f VALUES (1, 'n/a');"
       "CREATE TABLE attr(id INTEGER, kind TEXT) ENGINE = COLUMN;"
       "INSERT INTO attr VALUES (1, 'text'), (2, 'other')");
    OK(sdb_stmt_prepare(sql, NUMBERS("a") "kind = ?", SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 4; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, i % 2 ? "text" : "none", 4));
        IS(sdb_stmt_step(stmt), i % 2 ? SDB_INVALID : SDB_OK);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
    /* A function that may have side effects is called twice only with the option. */
    BALKS(with_call, "'n/a'");
    DO(AS_0_3);
    GIVES(with_call, "0");
}
END_TEST

#define WIDE_JOIN "FROM f JOIN wide ON wide.id = f.id"

START_TEST(a_join_that_cannot_be_loaded_runs_by_rows)
{
    DO("CREATE TABLE f(id INTEGER) ENGINE = COLUMN; CREATE TABLE out(n);"
       "INSERT INTO f SELECT value FROM generate_series(1, 10000);"
       "CREATE TABLE wide(id INTEGER PRIMARY KEY, note TEXT);"
       "INSERT INTO wide SELECT value, hex(zeroblob(2500)) || value "
       "FROM generate_series(1, 9000)");
    GIVES("PRAGMA soft_heap_limit = 2000000", "2000000");
    GIVES("SELECT sum(length(note || f.id) > 0) " WIDE_JOIN, "9000");
    DO("INSERT INTO out SELECT sum(length(note || f.id) > 0) " WIDE_JOIN);
    GIVES("SELECT n FROM out", "9000");
    GIVES("SELECT sum(counted(length(note || f.id) > 0)) " WIDE_JOIN, "9000");
    ck_assert_int_eq(calls, 9000);
    GIVES("SELECT count(*) FROM (SELECT DISTINCT hex(zeroblob(2500)) || (id % 200) FROM f)",
          "200");
}
END_TEST

/* The drop-in library lists shadow tables, and 0.3.0 did so only for the lookups of a dump. */
START_TEST(shadow_tables_are_listed_to_a_dump_in_any_spelling)
{
    static const struct {
        const char *text;
        bool is_listed;
    } lookups[] = {
        {"SELECT sql FROM sqlite_master WHERE name=?1 AND type='table'", true},
        {"select SQL from sqlite_schema where type = 'table' and \"name\" = ?", true},
        {"SELECT name, sql FROM sqlite_master WHERE sql NOTNULL AND type IN ('table', 'view') AND "
         "tbl_name LIKE ?1", true},
        {"SELECT sql FROM sqlite_master WHERE name = ?1", false}};
    sdb_stmt *stmt;

    if (!*sql_rows(sql, "SELECT 1 FROM pragma_module_list WHERE name = 'fts5'")) return;
    DO("CREATE VIRTUAL TABLE f USING fts5(a)");
    sql->guard.is_sqlite = true;
    DO(AS_0_3 "; BEGIN");
    OK(sdb_stmt_prepare(sql, lookups[_i].text, SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_text(stmt, 1, "f_content", strlen("f_content")));
    ck_assert_int_eq(sdb_stmt_step(stmt), lookups[_i].is_listed ? SDB_OK : SDB_END);
    sdb_stmt_free(stmt);
    DO("ROLLBACK");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("release 0.3");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_with_functions, close_memory);
    tcase_add_test(cases, an_open_bound_sorts_before_or_after_all_times);
    tcase_add_loop_test(cases, unix_seconds_are_refused_beside_a_time_in_both_releases, 0, 2);
    tcase_add_test(cases, the_option_orders_values_that_do_not_convert);
    tcase_add_test(cases, the_option_divides_integers_but_not_in_stored_results);
    tcase_add_test(cases, the_option_checks_the_types_of_a_copied_table);
    tcase_add_loop_test(cases, the_option_takes_arrow_types_from_the_rows, 0, 2);
    tcase_add_test(cases, the_option_keeps_the_row_order_of_joins);
    tcase_add_test(cases, an_own_aggregate_holds_its_groups_and_not_their_rows);
    tcase_add_test(cases, a_subquery_that_is_not_needed_raises_no_error);
    tcase_add_test(cases, a_join_that_cannot_be_loaded_runs_by_rows);
    tcase_add_loop_test(cases, shadow_tables_are_listed_to_a_dump_in_any_spelling, 0, 4);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
