/* SPDX-License-Identifier: Apache-2.0 */
/* test_plan_cache.c: a text that comes again is not planned again, and nobody can tell. */
#include "tests/sql/sql_memory.h"

static sdb_stmt *prepare(const char *text)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    return stmt;
}

static void have_kept(const char *text)
{
    for (int i = 0; i < 2; i++) sdb_stmt_free(prepare(text));
}

START_TEST(what_comes_again_is_kept_and_sees_what_has_changed)
{
    DO("CREATE TABLE t(a)");
    for (int i = 1; i < 10; i++) {
        DO("INSERT INTO t SELECT count(*) + 1 FROM t;\n");
        GIVES("SELECT (SELECT max(a) FROM t)", ((char[]){(char)('0' + i), 0}));
    }
    ck_assert_uint_eq(kv_stats(db).plan_hits, 2 * 7);
    ck_assert_uint_eq(kv_stats(db).plan_misses, 2 * 2);
}
END_TEST

START_TEST(it_begins_anew_and_is_nobody_elses)
{
    const char *text = "SELECT ?1 UNION ALL SELECT 2";
    sdb_stmt *stmt;

    have_kept(text);
    stmt = prepare(text);
    OK(sdb_stmt_bind_text(stmt, 1, "secret", 6));
    OK(sdb_stmt_step(stmt));
    GIVES(text, "NULL;2");
    sdb_stmt_free(stmt);
    GIVES(text, "NULL;2");
    ck_assert_uint_eq(kv_stats(db).plan_hits, 2);
}
END_TEST

START_TEST(it_is_of_the_schema_and_the_settings_that_there_are)
{
    sdb_stmt *stmt;
    sdb_sql *other;

    DO("CREATE TABLE t(a)");
    OK(sdb_sql_open(db, NULL, &other));
    have_kept("SELECT * FROM t");
    OK(sdb_sql_exec(other, "ALTER TABLE t ADD b", NULL, NULL));
    stmt = prepare("SELECT * FROM t");
    ck_assert_uint_eq(sdb_stmt_columns(stmt), 2);
    sdb_stmt_free(stmt);
    OK(sdb_sql_exec(other, "DROP TABLE t", NULL, NULL));
    IS(sdb_stmt_prepare(sql, "SELECT * FROM t", SDB_SQL_WHOLE, &stmt, NULL), SDB_INVALID);
    sdb_sql_close(other);
    have_kept("SELECT 'a' LIKE 'A'");
    DO("PRAGMA case_sensitive_like = ON");
    GIVES("SELECT 'a' LIKE 'A'", "0");
}
END_TEST

START_TEST(what_it_stands_on_may_go_before_it)
{
    DO("PRAGMA foreign_keys = ON; ATTACH ':memory:' AS m;"
       "CREATE TABLE m.p(id INTEGER PRIMARY KEY); CREATE TABLE m.c(p REFERENCES p);"
       "INSERT INTO p VALUES(1)");
    for (int i = 0; i < 3; i++) DO("INSERT INTO c VALUES(1)");
    for (int i = 0; i < 3; i++) GIVES("SELECT count(*) FROM c, p WHERE p = id", "3");
    ck_assert_uint_eq(kv_stats(db).plan_hits, 2);
    DO("DETACH m");
    GIVES("SELECT 1", "1");
}
END_TEST

START_TEST(large_values_are_not_kept_with_it)
{
    static const char large[2 * MIB];

    for (int i = 0; i < 4; i++) {
        sdb_stmt *stmt = prepare("SELECT length(?)");

        OK(sdb_stmt_bind_blob(stmt, 1, large, sizeof large));
        sdb_stmt_free(stmt);
    }
    ck_assert_uint_eq(kv_stats(db).plan_hits, 0);
}
END_TEST

START_TEST(a_plan_for_an_empty_table_is_none_for_a_full_one)
{
    DO("CREATE TABLE t(a)");
    have_kept("SELECT max(a) FROM t");
    DO("INSERT INTO t SELECT value FROM generate_series(1, 5000)");
    GIVES("SELECT max(a) FROM t", "5000");
    ck_assert_uint_eq(kv_stats(db).plan_hits, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("plan cache");
    TCase *tcase = tcase_create("plans");

    tcase_add_checked_fixture(tcase, open_memory, close_memory);
    tcase_add_test(tcase, what_comes_again_is_kept_and_sees_what_has_changed);
    tcase_add_test(tcase, it_begins_anew_and_is_nobody_elses);
    tcase_add_test(tcase, it_is_of_the_schema_and_the_settings_that_there_are);
    tcase_add_test(tcase, what_it_stands_on_may_go_before_it);
    tcase_add_test(tcase, large_values_are_not_kept_with_it);
    tcase_add_test(tcase, a_plan_for_an_empty_table_is_none_for_a_full_one);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
