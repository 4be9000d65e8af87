/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_analyze.c: what ANALYZE writes down, and PRAGMA says of indexes; SQLite 3.40 gives the same.
 */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

#define COUNT "WITH c(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM c WHERE i < 99) "
#define STATS "SELECT tbl, idx, stat FROM sqlite_stat1"

static void fill(void)
{
    DO("CREATE TABLE t(a, b); CREATE INDEX ta ON t(a); CREATE INDEX tx ON t(a + 1, b DESC);"
       "CREATE INDEX tn ON t(b COLLATE NOCASE); CREATE TABLE none(x UNIQUE);"
       "CREATE TABLE v(a); CREATE INDEX vp ON v(a) WHERE a > 5;"
       "CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID; CREATE INDEX wv ON w(v);");
    DO(COUNT "INSERT INTO t SELECT min(i, 94), substr('xXy', i % 3 + 1, 1) FROM c;"
       COUNT "INSERT INTO v SELECT i % 9 FROM c;" COUNT "INSERT INTO w SELECT i, i / 2 FROM c");
}

START_TEST(analyze_writes_how_many_rows_are_alike)
{
    fill();
    DO("ANALYZE");
    GIVES(STATS, "w|wv|100 2;w|w|100 1;v|vp|33 11;v|NULL|100;t|tn|100 50;t|tx|100 1 1;t|ta|100 1");
    DO("INSERT INTO v VALUES(1); INSERT INTO w VALUES(100, 0); ANALYZE v");
    GIVES(STATS " WHERE tbl <> 't'", "w|wv|100 2;w|w|100 1;v|vp|33 11;v|NULL|101");
    DO("ANALYZE wv");
    GIVES(STATS " WHERE tbl = 'w' ORDER BY idx", "w|w|100 1;w|wv|101 3");
    DO("ANALYZE main");
    GIVES("SELECT count(*), max(stat) FROM sqlite_stat1", "7|33 11");
    GIVES("SELECT sql FROM sqlite_schema WHERE name LIKE 'sqlite_stat%'",
          "CREATE TABLE sqlite_stat1(tbl,idx,stat)");
}
END_TEST

START_TEST(it_is_no_change)
{
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b UNIQUE);"
       "INSERT INTO t VALUES(1, 1), (2, 2), (7, 7)");
    GIVES("ANALYZE; SELECT changes(), total_changes(), last_insert_rowid()", "3|3|7");
}
END_TEST

START_TEST(what_is_dropped_is_forgotten)
{
    fill();
    DO("ANALYZE; DROP INDEX ta; DROP TABLE w");
    GIVES(STATS, "v|vp|33 11;v|NULL|100;t|tn|100 50;t|tx|100 1 1");
    DO("BEGIN; DELETE FROM t; ANALYZE");
    GIVES("SELECT count(*) FROM sqlite_stat1", "2");
    DO("ROLLBACK");
    GIVES("SELECT count(*) FROM sqlite_stat1", "4");
    DO("DROP TABLE sqlite_stat1; ANALYZE sqlite_schema"); /* as a dump has it */
    GIVES("SELECT count(*) FROM sqlite_stat1", "0");
}
END_TEST

START_TEST(each_database_has_its_own)
{
    DO("ATTACH ':memory:' AS other; CREATE TABLE other.t(a); INSERT INTO t VALUES(1), (2);"
       "CREATE TEMP TABLE u(a); INSERT INTO u VALUES(1); ANALYZE");
    GIVES("SELECT (SELECT count(*) FROM main.sqlite_stat1), stat FROM other.sqlite_stat1", "0|2");
    GIVES("SELECT name FROM sqlite_temp_schema", "u");
    DO("ANALYZE u");
    GIVES("SELECT * FROM temp.sqlite_stat1", "u|NULL|1");
    ck_assert_int_eq(sdb_sql_exec(sql, "ANALYZE other.v", NULL, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_sql_exec(sql, "ANALYZE nowhere.t", NULL, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_sql_exec(sql, "CREATE INDEX i ON sqlite_stat1(tbl)", NULL, NULL),
                     SDB_INVALID);
}
END_TEST

START_TEST(pragmas_tell_what_an_index_has)
{
    DO("CREATE TABLE t(a, b, c, d, PRIMARY KEY(c, a DESC)) WITHOUT ROWID; CREATE INDEX i ON t(b);"
       "CREATE INDEX j ON t(a, b); CREATE TABLE r(a); CREATE INDEX k ON r(a COLLATE NOCASE)");
    GIVES("SELECT seq, name, \"unique\", origin FROM pragma_index_list('t') LIMIT 2",
          "0|j|0|c;1|i|0|c");
    GIVES("SELECT \"unique\", origin FROM pragma_index_list('t') WHERE seq = 2", "1|pk");
    GIVES("PRAGMA index_info(t)", "0|2|c;1|0|a");
    GIVES("PRAGMA index_xinfo(t)",
          "0|2|c|0|BINARY|1;1|0|a|1|BINARY|1;2|1|b|0|BINARY|0;3|3|d|0|BINARY|0");
    GIVES("PRAGMA index_xinfo(i)", "0|1|b|0|BINARY|1;1|2|c|0|BINARY|0;2|0|a|1|BINARY|0");
    GIVES("PRAGMA index_xinfo(j)", "0|0|a|0|BINARY|1;1|1|b|0|BINARY|1;2|2|c|0|BINARY|0");
    GIVES("PRAGMA index_xinfo(k)", "0|0|a|0|NOCASE|1;1|-1|NULL|0|BINARY|0");
    GIVES("PRAGMA index_info(r); PRAGMA index_list(r)", "0|k|0|c|0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("analyze");
    TCase *cases = tcase_create("analyze");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, analyze_writes_how_many_rows_are_alike);
    tcase_add_test(cases, it_is_no_change);
    tcase_add_test(cases, what_is_dropped_is_forgotten);
    tcase_add_test(cases, each_database_has_its_own);
    tcase_add_test(cases, pragmas_tell_what_an_index_has);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
