/* SPDX-License-Identifier: Apache-2.0 */
/* test_large_schema.c: statements that sdb writes for itself are not subject to the SQL limits. */
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

enum { WIDTH = 2000 };

/* Creates a table with columns c0, c1, ..., each followed by `constraint`. */
static void create_wide_table(const char *name, unsigned width, const char *constraint)
{
    static char text[WIDTH * 40];
    size_t size = (size_t)snprintf(text, sizeof text, "CREATE TABLE %s", name);

    for (unsigned i = 0; i < width; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%cc%u %s", i ? ',' : '(', i,
                                 constraint);
    (void)snprintf(text + size, sizeof text - size, ")");
    DO(text);
}

/* Around the size of one subquery, the compound limit, and a third level of subqueries. */
static const unsigned key_counts[] = {64, 65, 500, 4097};

START_TEST(foreign_key_check_covers_any_number_of_keys)
{
    const unsigned count = key_counts[_i];
    char name[16], text[64];

    DO("CREATE TABLE p(id INTEGER PRIMARY KEY); INSERT INTO p VALUES(1)");
    for (unsigned done = 0; done < count; done += 100) {
        (void)snprintf(name, sizeof name, "t%u", done);
        create_wide_table(name, count - done < 100 ? count - done : 100, "DEFAULT 2 REFERENCES p");
        (void)snprintf(text, sizeof text, "INSERT INTO %s DEFAULT VALUES", name);
        DO(text);
    }
    (void)snprintf(text, sizeof text, "%u", count);
    GIVES("SELECT count(DISTINCT \"table\" || ' ' || fkid) FROM pragma_foreign_key_check", text);
    GIVES("INSERT INTO p VALUES(2); UPDATE t0 SET c63 = 3; PRAGMA foreign_key_check",
          count == 64 ? "t0|1|p|0" : count == 65 ? "t0|1|p|1" : "t0|1|p|36");
}
END_TEST

START_TEST(maintenance_works_on_the_widest_table)
{
    create_wide_table("t", WIDTH, "DEFAULT 1");
    DO("INSERT INTO t DEFAULT VALUES; CREATE INDEX i ON t(c1); CREATE VIEW v AS SELECT * FROM t;"
       "ALTER TABLE t ALTER c1999 SET NOT NULL; ALTER TABLE t RENAME c1 TO d; ANALYZE");
    GIVES("PRAGMA integrity_check; SELECT count(*) FROM pragma_table_xinfo('v')", "ok;2000");
}
END_TEST

START_TEST(lowered_limits_do_not_apply_to_internal_queries)
{
    create_wide_table("t", 70, "DEFAULT 1 REFERENCES p");
    DO("CREATE TABLE p(id INTEGER PRIMARY KEY); INSERT INTO t DEFAULT VALUES");
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_COLUMNS, 1));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_COMPOUND_TERMS, 1));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_QUERY_DEPTH, 1));
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_EXPR_DEPTH, 1));
    GIVES("SELECT count(*) FROM pragma_foreign_key_check", "70");
    GIVES("ANALYZE; ALTER TABLE t ALTER c0 SET NOT NULL; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_check_in_from_leaves_result_names_alone)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "SELECT count(*) FROM pragma_foreign_key_check", SDB_SQL_WHOLE, &stmt,
                        NULL));
    ck_assert_str_eq(sdb_stmt_name(stmt, 0), "count(*)");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(foreign_key_check_takes_a_database)
{
    DO("ATTACH ':memory:' AS side; CREATE TABLE t(a REFERENCES p, rowid);"
       "CREATE TABLE side.t(a REFERENCES q); INSERT INTO t VALUES(1, 'x');"
       "INSERT INTO side.t VALUES(1)");
    GIVES("PRAGMA main.foreign_key_check", "t|1|p|0");
    GIVES("SELECT * FROM pragma_foreign_key_check('t', 'side')", "t|1|q|0");
    GIVES("SELECT * FROM pragma_foreign_key_check(NULL, 'side')", "t|1|q|0");
    BALKS("SELECT * FROM pragma_foreign_key_check('t', 'none')", "unknown database none");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large_schema");
    TCase *cases = tcase_create("large_schema");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, foreign_key_check_covers_any_number_of_keys, 0,
                        sizeof key_counts / sizeof *key_counts);
    tcase_add_test(cases, maintenance_works_on_the_widest_table);
    tcase_add_test(cases, lowered_limits_do_not_apply_to_internal_queries);
    tcase_add_test(cases, a_check_in_from_leaves_result_names_alone);
    tcase_add_test(cases, foreign_key_check_takes_a_database);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
