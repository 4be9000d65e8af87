/* SPDX-License-Identifier: Apache-2.0 */
/* test_cheapest_plan.c: a query gets the cheapest plan, even if its result shows the row order. */
#include <stdio.h>

#include "sql-lite-frontend/exec/stmt_state.h"
#include "tests/sql/sql_memory.h"

#define ACCOUNTS                                                                                   \
    "CREATE TABLE account(id INTEGER PRIMARY KEY, code TEXT, kind INT);"                           \
    "INSERT INTO account SELECT value, 'c' || value, nullif(value % 7, 2) "                        \
    "FROM generate_series(1, 12000); CREATE INDEX account_code ON account(code, kind);"
#define SALES                                                                                      \
    "CREATE TABLE sale(product INT, amount INT) ENGINE = COLUMN; INSERT INTO sale "                \
    "SELECT value % 1000, value * 7919 % 200003 FROM generate_series(1, 200000);"

/* Checks how many rows a query returns, and how many the row operators may visit for that. */
static void expect_visits(const char *query, unsigned returned, uint64_t max_visited)
{
    sdb_stmt *stmt;
    sdb_status status;
    uint64_t visited;
    unsigned rows = 0;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) rows++;
    ck_assert_int_eq(status, SDB_END);
    visited = stmt->run.rows_read + stmt->run.rows_tried;
    ck_assert_msg(rows == returned && visited <= max_visited, "%s: %u rows, %llu visited", query,
                  rows, (unsigned long long)visited);
    sdb_stmt_free(stmt);
}

static void expect_plan(const char *query, const char *part)
{
    char text[300];
    const char *plan;

    (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN %s", query);
    plan = sql_rows(sql, text);
    ck_assert_msg(strstr(plan, part), "%s: %s", query, plan);
}

START_TEST(an_unused_full_text_index_leaves_a_join_vectorized)
{
    static const char query[] = "SELECT name, amount FROM sale JOIN product "
                                "ON product.id = sale.product ORDER BY amount DESC LIMIT 5";
    char *by_rows;

    DO(SALES "CREATE TABLE product(id INTEGER PRIMARY KEY, name TEXT);"
       "INSERT INTO product SELECT value, 'item ' || value FROM generate_series(0, 999);"
       "CREATE INDEX product_words ON product USING fulltext(name)");
    expect_plan(query, "VECTOR HASH JOIN");
    expect_visits(query, 5, 1000);
    DO("PRAGMA disabled_optimizations = vectors");
    by_rows = strdup(sql_rows(sql, query));
    DO("PRAGMA disabled_optimizations = ''");
    GIVES(query, by_rows);
    free(by_rows);
}
END_TEST

START_TEST(a_limit_without_an_order_ends_a_join_early)
{
    DO(SALES ACCOUNTS);
    expect_visits("SELECT code FROM sale JOIN account ON id = product LIMIT 5", 5, 20);
}
END_TEST

START_TEST(a_text_index_serves_an_untyped_column)
{
    DO(ACCOUNTS "CREATE TABLE wanted(x);"
       "INSERT INTO wanted SELECT 'c' || (value * 599) FROM generate_series(1, 20)");
    expect_visits("SELECT id FROM wanted JOIN account ON code = x", 20, 60);
    expect_visits("SELECT id FROM account WHERE code IN (SELECT x FROM wanted)", 20, 60);
    expect_visits("SELECT (SELECT group_concat(id) FROM account WHERE code = x) FROM wanted", 20,
                  60);
    GIVES("SELECT count(*), sum(id) FROM wanted JOIN account ON code = x", "20|125790");
}
END_TEST

START_TEST(a_list_searches_an_index_in_any_query)
{
    DO(ACCOUNTS "CREATE TABLE owner AS SELECT id AS number, id % 9 AS name FROM account;"
       "CREATE INDEX owner_number ON owner(number)");
    expect_visits("SELECT id FROM account WHERE code = ANY(list_value('c9', 'c4'))", 2, 6);
    expect_visits("SELECT name FROM owner JOIN account ON id = number "
                  "WHERE code = ANY(list_value('c9', 'c4'))", 2, 10);
}
END_TEST

START_TEST(an_index_serves_a_converted_column)
{
#define AT_9_05 " FROM c WHERE TRY_CAST(at AS TIME) = TIME '09:05'"
    DO("CREATE TABLE c(at TEXT, day TEXT, n); CREATE INDEX c_at ON c(at);"
       "CREATE INDEX c_day ON c(day); INSERT INTO c SELECT CASE value % 300 WHEN 1 THEN '9:05' "
       "WHEN 2 THEN '09:05:00' ELSE '1:' || (value % 60) END, "
       "date('2024-01-01', (value * 7 % 300) || ' days'), value FROM generate_series(1, 900)");
    expect_plan("SELECT n" AT_9_05, "(at=?)");
    expect_plan("SELECT group_concat(n)" AT_9_05, "(at=?)");
    GIVES("SELECT n" AT_9_05 " ORDER BY +n", "1;2;301;302;601;602");
    expect_visits("SELECT n FROM c WHERE day > DATE '2024-10-23'", 9, 100);
}
END_TEST

START_TEST(an_index_moves_nulls_for_each_value_of_a_list)
{
    DO("CREATE TABLE t AS SELECT value % 5 AS a, nullif(value % 7, 2) AS b "
       "FROM generate_series(1, 3000); CREATE INDEX t_ab ON t(a, b)");
    expect_visits("SELECT rowid FROM t WHERE a IN (1, 2) ORDER BY b DESC NULLS FIRST LIMIT 3", 3,
                  20);
}
END_TEST

START_TEST(a_shared_cte_of_row_tables_is_filtered)
{
    static const char query[] =
        "WITH c AS (SELECT code, sum(id) AS n FROM account GROUP BY code) SELECT a.n + b.n "
        "FROM c a, c b WHERE a.code = 'c10' AND b.code = 'c7'";

    DO(ACCOUNTS);
    expect_visits(query, 1, 20);
    GIVES(query, "17");
}
END_TEST

START_TEST(a_join_is_planned_for_the_rows_of_its_transaction)
{
    DO("BEGIN; CREATE TABLE p(a, b); CREATE TABLE q(a); CREATE INDEX p_a ON p(a);"
       "INSERT INTO p SELECT value * 7 % 3000, value FROM generate_series(1, 6000);"
       "INSERT INTO q SELECT value * 31 % 3000 FROM generate_series(1, 700)");
    expect_plan("SELECT group_concat(b) FROM p JOIN q USING (a)", "HASH FOR JOIN");
    DO("ROLLBACK");
}
END_TEST

START_TEST(the_hits_of_a_search_find_their_rows_by_a_text_key)
{
    static const char query[] = "SELECT note.id FROM search JOIN note ON note.id = search.id "
                                "WHERE search MATCH 'w5' ORDER BY rank";

    DO(_i ? "CREATE TABLE note(id TEXT PRIMARY KEY, body TEXT) WITHOUT ROWID"
          : "CREATE TABLE note(id TEXT PRIMARY KEY, body TEXT)");
    DO("CREATE VIRTUAL TABLE search USING fts5(id UNINDEXED, body);"
       "INSERT INTO note SELECT 'n' || value, 'w' || (value % 900) FROM generate_series(1, 3000);"
       "INSERT INTO search SELECT * FROM note ORDER BY substr(id, 2) + 0 DESC");
    expect_plan(query, "(id=?)");
    GIVES(query, "n2705;n1805;n905;n5");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cheapest plan");
    TCase *cases = tcase_create("plans");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, an_unused_full_text_index_leaves_a_join_vectorized);
    tcase_add_test(cases, a_limit_without_an_order_ends_a_join_early);
    tcase_add_test(cases, a_text_index_serves_an_untyped_column);
    tcase_add_test(cases, a_list_searches_an_index_in_any_query);
    tcase_add_test(cases, an_index_serves_a_converted_column);
    tcase_add_test(cases, an_index_moves_nulls_for_each_value_of_a_list);
    tcase_add_test(cases, a_shared_cte_of_row_tables_is_filtered);
    tcase_add_test(cases, a_join_is_planned_for_the_rows_of_its_transaction);
    tcase_add_loop_test(cases, the_hits_of_a_search_find_their_rows_by_a_text_key, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
