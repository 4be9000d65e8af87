/* SPDX-License-Identifier: Apache-2.0 */
/* test_row_order.c: results that depend on the order of rows are those that the releases gave. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define COUNT_OF(list) (sizeof(list) / sizeof *(list))

static void open_tables(void)
{
    open_memory();
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b INT, c INT, w TEXT, at TEXT);"
       "CREATE INDEX t_ab ON t(a, b); CREATE INDEX t_c ON t(c); CREATE INDEX t_w ON t(w, b);"
       "CREATE INDEX t_at ON t(at); INSERT INTO t SELECT value, value % 5, nullif(value % 7, 2), "
       "value * 13 % 400, 'w' || (value % 900), date('2024-01-01', (value * 7 % 300) || ' days') "
       "FROM generate_series(1, 3000); CREATE TABLE u(x); INSERT INTO u VALUES ('w9'), ('w5');"
       "CREATE TABLE k(g INT, r REAL) ENGINE = COLUMN; INSERT INTO k SELECT value % 9, "
       "(1 + value % 3 * 1e9) / value FROM generate_series(1, 12000);"
       "CREATE TABLE d(id INTEGER PRIMARY KEY, j); INSERT INTO d SELECT value, '[0.1,0.7]' "
       "FROM generate_series(0, 8);"
       "CREATE TABLE s(time TIMESTAMP, firmware TEXT, n REAL) ENGINE = SERIES; INSERT INTO s "
       "SELECT datetime('2024-01-01', value || ' minutes'), 'v' || (value / 5), value * 10 "
       "FROM generate_series(0, 9)");
}

/* Each result was recorded with 0.5.0, which is the default, and with 0.4.0. */
static const struct {
    const char *behavior, *query, *by_default, *with_it;
} differences[] = {
    {"tie_order", "SELECT id FROM t WHERE a IN (1, 2) ORDER BY b DESC NULLS FIRST LIMIT 3",
     "2991;2956;2921", "16;51;86"},
    {"tie_order", "SELECT id FROM t WHERE c = ANY(list_value(9, 4)) ORDER BY id > 0 LIMIT 3",
     "308;708;1108", "93;308;493"},
    {"tie_order", "SELECT id FROM t WHERE at > DATE '2024-10-23' LIMIT 3", "171;471;771",
     "171;214;257"},
    {"committed_estimates",
     "BEGIN; CREATE TABLE p(a, b); CREATE TABLE q(a); CREATE INDEX p_a ON p(a);"
     "INSERT INTO p SELECT value * 7 % 3000, value FROM generate_series(1, 6000);"
     "INSERT INTO q SELECT value * 31 % 3000 FROM generate_series(1, 700);"
     "SELECT substr(group_concat(b), 1, 12) FROM p JOIN q USING (a); ROLLBACK",
     "1,2,3,4,5,6,", "433,3433,866"},
    {"rate_across_tags", "SELECT increase(n, time), increase(n + 0, time) FROM s", "80.0|80.0",
     "90.0|90.0"}};

static void select_behavior(const char *behavior)
{
    char pragma[100];

    (void)snprintf(pragma, sizeof pragma, "PRAGMA compatibility = '%s'", behavior);
    DO(pragma);
}

START_TEST(a_behavior_gives_the_result_of_0_4_0)
{
    for (size_t i = 0; i < COUNT_OF(differences); i++) {
        select_behavior("0.4");
        GIVES(differences[i].query, differences[i].by_default);
        select_behavior(differences[i].behavior);
        GIVES(differences[i].query, differences[i].with_it);
    }
}
END_TEST

START_TEST(sum_order_keeps_the_row_join_of_an_aggregate)
{
    static const char plan[] =
        "EXPLAIN QUERY PLAN SELECT sum(r * value) FROM k JOIN d ON d.id = g, json_each(j)";

    ck_assert_ptr_nonnull(strstr(sql_rows(sql, plan), "VECTOR HASH JOIN"));
    select_behavior("sum_order");
    ck_assert_ptr_null(strstr(sql_rows(sql, plan), "VECTOR HASH JOIN"));
}
END_TEST

START_TEST(a_text_index_serves_an_untyped_column_only_if_no_order_changes)
{
    GIVES("SELECT id FROM u JOIN t ON w = x", "5;9;905;909;1805;1809;2705;2709");
    GIVES("SELECT id FROM t WHERE w IN (SELECT x FROM u)", "5;9;905;909;1805;1809;2705;2709");
    GIVES("SELECT (SELECT group_concat(id) FROM t WHERE w = x) FROM u",
          "9,909,1809,2709;5,905,1805,2705");
    ck_assert_ptr_nonnull(
        strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT sum(id) FROM u JOIN t ON w = x"), "(w=?)"));
    DO("DROP INDEX t_w; CREATE INDEX t_w ON t(w)");
    ck_assert_ptr_nonnull(strstr(
        sql_rows(sql, "EXPLAIN QUERY PLAN SELECT (SELECT id FROM t WHERE w = x) FROM u"), "t_w"));
}
END_TEST

START_TEST(a_materialized_view_adds_the_rates_of_its_series)
{
    select_behavior("0.4.0");
    GIVES("CREATE MATERIALIZED VIEW v REFRESH ON DEMAND AS SELECT increase(n, time) FROM s;"
          "SELECT * FROM v", "80.0");
    GIVES("REFRESH MATERIALIZED VIEW v; SELECT * FROM v", "80.0");
}
END_TEST

START_TEST(an_index_serves_a_tried_cast_only_if_no_order_changes)
{
#define AT_9_05 " FROM c WHERE TRY_CAST(at AS TIME) = TIME '09:05'"
    DO("CREATE TABLE c(at TEXT, n); CREATE INDEX c_at ON c(at); INSERT INTO c SELECT CASE "
       "value % 300 WHEN 1 THEN '9:05' WHEN 2 THEN '09:05:00' ELSE '1:' || (value % 60) END, value "
       "FROM generate_series(1, 900)");
    GIVES("SELECT n" AT_9_05, "1;2;301;302;601;602");
    GIVES("SELECT group_concat(n)" AT_9_05, "1,2,301,302,601,602");
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT 1" AT_9_05), "(at=?)"));
    ck_assert_ptr_nonnull(
        strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT sum(n)" AT_9_05), "(at=?)"));
}
END_TEST

START_TEST(the_hits_of_a_search_find_their_rows_by_a_text_key)
{
    static const char query[] = "EXPLAIN QUERY PLAN SELECT note.id FROM search JOIN note "
                                "ON note.id = search.id WHERE search MATCH 'w5' ORDER BY rank";

    DO(_i ? "CREATE TABLE note(id TEXT PRIMARY KEY, body TEXT) WITHOUT ROWID"
          : "CREATE TABLE note(id TEXT PRIMARY KEY, body TEXT)");
    DO("CREATE VIRTUAL TABLE search USING fts5(id UNINDEXED, body);"
       "INSERT INTO note SELECT 'n' || id, w FROM t;"
       "INSERT INTO search SELECT 'n' || id, w FROM t ORDER BY id DESC");
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, query), "(id=?)"));
    GIVES(query + strlen("EXPLAIN QUERY PLAN "), "n2705;n1805;n905;n5");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("row order");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_tables, close_memory);
    tcase_add_test(cases, a_behavior_gives_the_result_of_0_4_0);
    tcase_add_test(cases, sum_order_keeps_the_row_join_of_an_aggregate);
    tcase_add_test(cases, a_text_index_serves_an_untyped_column_only_if_no_order_changes);
    tcase_add_test(cases, a_materialized_view_adds_the_rates_of_its_series);
    tcase_add_test(cases, an_index_serves_a_tried_cast_only_if_no_order_changes);
    tcase_add_loop_test(cases, the_hits_of_a_search_find_their_rows_by_a_text_key, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
