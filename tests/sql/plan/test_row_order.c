/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_row_order.c: each order that docs/sql-planning.md states is the order that SQLite returns.
 *
 * Every query runs on a small and a large table, stored in rows and in columns. The large ones are
 * read by several threads, and the large column table has two row groups.
 */
#include <sqlite3.h>
#include <stdio.h>

#include "tests/sql/sql_fixture.h"

#define COUNT_OF(list) ((int)(sizeof(list) / sizeof *(list)))
#define COMPARE_ALL(queries)                                                                       \
    for (int i_ = 0; i_ < COUNT_OF(queries); i_++) compare((queries)[i_], (queries)[i_])
#define SORTED "(SELECT * FROM t ORDER BY b DESC, id)"

static const struct shape {
    int rows;
    bool has_columns;
} shapes[] = {{60, false}, {12000, false}, {60, true}, {67000, true}};
enum { ROW_SHAPES = 2 };

static sdb_db *db;
static sdb_sql *sql;
static sqlite3 *peer;

static void run_on_peer(const char *text)
{
    ck_assert_msg(sqlite3_exec(peer, text, NULL, NULL, NULL) == SQLITE_OK, "%s: %s", text,
                  sqlite3_errmsg(peer));
}

static void run_on_both(const char *text)
{
    DO(text);
    run_on_peer(text);
}

/* Only `id` rises with the rowid. `u` has 40 values in no order. */
static void open_both(const struct shape *shape)
{
    static const char row_table[] = "CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b INT, s TEXT)";
    char fill[300];

    OK(sdb_open(":memory:", &(sdb_options){.size = sizeof(sdb_options), .scan_threads = 3}, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    ck_assert_int_eq(sqlite3_open(":memory:", &peer), SQLITE_OK);
    DO(shape->has_columns ? "CREATE TABLE t(id INT, a INT, b INT, s TEXT) ENGINE = COLUMN"
                          : row_table);
    run_on_peer(row_table);
    (void)snprintf(fill, sizeof fill,
                   "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < %d) "
                   "INSERT INTO t SELECT i, i * 7 %% 11, i * 7919 %% 1009, 's' || (i * 5 %% 23) "
                   "FROM n", shape->rows);
    run_on_both(fill);
    run_on_both("CREATE TABLE u(x INT); INSERT INTO u SELECT id * 17 % 41 FROM t WHERE id <= 40");
}

static void close_both(void)
{
    ck_assert_int_eq(sqlite3_close(peer), SQLITE_OK);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static bool has_same_row(sdb_stmt *ours, sqlite3_stmt *theirs)
{
    for (int i = 0; i < sqlite3_column_count(theirs); i++) {
        const sdb_slice text = sdb_stmt_text(ours, (unsigned)i);
        const unsigned char *expected = sqlite3_column_text(theirs, i);

        if (text.size != (size_t)sqlite3_column_bytes(theirs, i) ||
            (text.size && memcmp(text.data, expected, text.size) != 0))
            return false;
    }
    return true;
}

static void compare(const char *query, const char *peer_query)
{
    sqlite3_stmt *theirs;
    sdb_stmt *ours;
    unsigned rows = 0;
    int step;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &ours, NULL));
    ck_assert_msg(sqlite3_prepare_v2(peer, peer_query, -1, &theirs, NULL) == SQLITE_OK, "%s: %s",
                  peer_query, sqlite3_errmsg(peer));
    for (; (step = sqlite3_step(theirs)) == SQLITE_ROW; rows++)
        if (sdb_stmt_step(ours) != SDB_OK || !has_same_row(ours, theirs))
            ck_abort_msg("row %u differs: %s", rows + 1, query);
    ck_assert_int_eq(step, SQLITE_DONE);
    ck_assert_msg(sdb_stmt_step(ours) == SDB_END, "more than %u rows: %s", rows, query);
    ck_assert_msg(rows > 0, "no rows: %s", query);
    sdb_stmt_free(ours);
    ck_assert_int_eq(sqlite3_finalize(theirs), SQLITE_OK);
}

START_TEST(a_scan_returns_rowid_order)
{
    static const char *const queries[] = {
        "SELECT * FROM t", "SELECT s FROM t WHERE a > 3", "SELECT id FROM t LIMIT 7 OFFSET 20",
        "SELECT id FROM t WHERE a = 3 LIMIT 4", "SELECT id FROM t WHERE a IN (9, 2, 5)",
        "SELECT id FROM t WHERE a = 9 OR b < 50", "SELECT b FROM t WHERE id IN (40, 3, 17)",
        "SELECT b FROM t WHERE id BETWEEN 3 AND 17",
        "SELECT id FROM t WHERE b IN (SELECT x * 20 FROM u UNION ALL SELECT 856)",
        "SELECT id FROM t WHERE b NOT IN (SELECT x FROM u)",
        "SELECT id FROM t WHERE EXISTS (SELECT 1 FROM u WHERE x = a * 5)",
        "SELECT (SELECT group_concat(id) FROM t WHERE a = x) FROM u WHERE x < 15",
        "SELECT (SELECT id FROM t WHERE b > x * 20 LIMIT 1) FROM u"};

    open_both(&shapes[_i]);
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(a_table_without_rowid_returns_key_order)
{
    static const char *const queries[] = {
        "SELECT * FROM w", "SELECT k FROM w WHERE v % 3 = 0 LIMIT 9",
        "SELECT v FROM w WHERE s IN ('s9', 's1', 's3')", "SELECT group_concat(v) FROM w"};

    open_both(&shapes[_i]);
    run_on_both("CREATE TABLE w(s TEXT, k INT, v, PRIMARY KEY(s, k DESC)) WITHOUT ROWID;"
                "INSERT INTO w SELECT s, id, b FROM t");
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(an_index_returns_its_own_order)
{
    static const char *const queries[] = {
        "SELECT * FROM t WHERE s = 's5'", "SELECT * FROM t WHERE s = 's5' LIMIT 2",
        "SELECT (SELECT group_concat(id) FROM t WHERE s = 's' || x) FROM u",
        "SELECT * FROM t INDEXED BY t_ab WHERE a = 3",
        "SELECT * FROM t INDEXED BY t_ab WHERE a > 6",
        "SELECT * FROM t INDEXED BY t_s WHERE s IN ('s7', 's10')",
        "SELECT * FROM t NOT INDEXED WHERE a > 9",
        "SELECT id, data FROM wide ORDER BY a DESC", "SELECT id, data FROM wide ORDER BY s"};

    open_both(&shapes[_i]);
    run_on_both("CREATE INDEX t_s ON t(s); CREATE INDEX t_ab ON t(a, b DESC)");
    /* An index is cheaper than a sort of these rows, so it decides their ties. */
    run_on_both("CREATE TABLE wide AS SELECT *, zeroblob(9000) AS data FROM t WHERE id < 60;"
                "CREATE INDEX wide_a ON wide(a); CREATE INDEX wide_sb ON wide(s, b)");
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(a_subquery_passes_its_order_on)
{
    static const char *const queries[] = {
        "SELECT id FROM " SORTED, "SELECT id FROM " SORTED " WHERE a IN (5, 3) LIMIT 20",
        "SELECT id FROM (SELECT * FROM " SORTED " LIMIT 5000) WHERE a IN (SELECT x FROM u)",
        "WITH o AS " SORTED " SELECT id FROM o WHERE a = 3",
        "WITH o AS MATERIALIZED " SORTED " SELECT id FROM o WHERE a IN (7, 3)",
        "SELECT id FROM sorted_view WHERE a > 8",
        "SELECT (SELECT json_group_array(id) FROM (SELECT id FROM t WHERE a = x ORDER BY b, id)) "
        "FROM u WHERE x < 4",
        "SELECT group_concat(id) FROM (SELECT id FROM t JOIN u ON x = b ORDER BY s, id) "
        "UNION ALL SELECT group_concat(s) FROM (SELECT s FROM t GROUP BY s)"};

    open_both(&shapes[_i]);
    run_on_both("CREATE VIEW sorted_view AS SELECT * FROM " SORTED);
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(aggregates_windows_and_inserts_take_rows_in_order)
{
    static const char *const queries[] = {
        "SELECT group_concat(id), json_group_array(s) FROM t WHERE a > 7",
        "SELECT group_concat(DISTINCT s) FROM t", "SELECT a, group_concat(id) FROM t GROUP BY a",
        "SELECT group_concat(id), json_group_array(s) FROM " SORTED " WHERE a > 7",
        "SELECT a, json_group_array(id) FROM " SORTED " GROUP BY a",
        "SELECT id, row_number() OVER () FROM t WHERE a > 7",
        "SELECT id, row_number() OVER () FROM " SORTED, "SELECT rowid, v FROM filled",
        "SELECT rowid, b FROM created"};

    open_both(&shapes[_i]);
    run_on_both("CREATE TABLE filled(v); INSERT INTO filled SELECT id FROM " SORTED " WHERE a = 1;"
                "INSERT INTO filled SELECT b FROM t WHERE a = 2;"
                "INSERT INTO filled VALUES (9), (2);"
                "CREATE TABLE created AS SELECT b FROM t WHERE a = 4");
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(groups_come_by_key_and_ties_by_rowid)
{
    static const char *const queries[] = {
        "SELECT s, a, count(*) FROM t GROUP BY s, a", "SELECT b, max(id) FROM t GROUP BY b LIMIT 5",
        "SELECT DISTINCT s, a FROM t", "SELECT DISTINCT b FROM t WHERE a > 2 LIMIT 9",
        "SELECT id FROM t ORDER BY a", "SELECT id FROM t WHERE b < 500 ORDER BY s DESC",
        "SELECT id FROM t ORDER BY a DESC LIMIT 12 OFFSET 5",
        "SELECT b FROM t UNION SELECT x FROM u", "SELECT b FROM t EXCEPT SELECT x FROM u",
        "SELECT x FROM u INTERSECT SELECT a FROM t"};

    open_both(&shapes[_i]);
    COMPARE_ALL(queries);
}
END_TEST

START_TEST(lists_and_generators_come_in_sequence)
{
    static const char *const queries[] = {
        "SELECT * FROM (VALUES (3), (1), (2), (1))",
        "SELECT b FROM t WHERE a = 3 UNION ALL SELECT x FROM u UNION ALL SELECT id FROM t",
        "SELECT group_concat(x) FROM (SELECT x FROM u UNION ALL SELECT b FROM t WHERE a = 3)",
        "WITH RECURSIVE r(n) AS (SELECT 1 UNION SELECT n * 7 % 1009 FROM r) SELECT n FROM r",
        ("WITH RECURSIVE r(n, depth) AS (SELECT 1, 0 UNION ALL SELECT id, depth + 1 FROM t JOIN r "
         "ON id / 2 = n AND id < 50) SELECT depth FROM r"),
        ("WITH RECURSIVE r(n, depth) AS (SELECT 1, 0 UNION ALL SELECT id, depth + 1 FROM r JOIN t "
         "ON id / 2 = n AND id < 20 ORDER BY 2 DESC, 1) SELECT n FROM r"),
        "SELECT value FROM json_each((SELECT json_group_array(b) FROM t WHERE a = 1))",
        "SELECT fullkey FROM json_tree('{\"z\":[3,{\"y\":1,\"b\":2}],\"a\":2}')",
        "SELECT t.id, value FROM t, json_each(json_array(b, a, 5)) WHERE a > 9",
        "SELECT group_concat(value) FROM t, json_each(json_array(b, a, 5)) WHERE a > 9"};

    open_both(&shapes[_i]);
    COMPARE_ALL(queries);
    /* SQLite's library lacks this function. */
    compare("SELECT value FROM generate_series(9000, 1, -7)",
            "WITH RECURSIVE n(i) AS (SELECT 9000 UNION ALL SELECT i - 7 FROM n WHERE i > 7) "
            "SELECT i FROM n");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("row order");
    TCase *cases = tcase_create("sqlite");
    const int all = COUNT_OF(shapes);

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, NULL, close_both);
    tcase_add_loop_test(cases, a_scan_returns_rowid_order, 0, all);
    tcase_add_loop_test(cases, a_table_without_rowid_returns_key_order, 0, ROW_SHAPES);
    tcase_add_loop_test(cases, an_index_returns_its_own_order, 0, ROW_SHAPES);
    tcase_add_loop_test(cases, a_subquery_passes_its_order_on, 0, all);
    tcase_add_loop_test(cases, aggregates_windows_and_inserts_take_rows_in_order, 0, all);
    tcase_add_loop_test(cases, groups_come_by_key_and_ties_by_rowid, 0, all);
    tcase_add_loop_test(cases, lists_and_generators_come_in_sequence, 0, all);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
