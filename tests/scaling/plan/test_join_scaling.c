/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_join_scaling.c: crosses forms of joins with kinds of source, at two sizes.
 *
 * An operator polls the progress hook for each batch of rows or pairs that it visits, so the polls
 * measure the rows visited. Each source has the rows k = 1 to n, once each.
 */
#include <stdio.h>
#include <string.h>

#include "sql-lite-frontend/api/session.h"
#include "tests/lib/suite.h"
#include "tests/models/work_count.h"

enum { SMALL = 1000, LARGE = 10 * SMALL, TEXT_BYTES = 2000 };

#define COLUMNS(k) k " AS k, " k " + 1 AS next, nullif(" k ", 1) AS maybe, 'k' || " k " AS name"
#define SERIES "generate_series(1, (SELECT n FROM size))"

static const char *const sources[] = {
    "by_row",
    "by_column",
    "kept",
    "(SELECT " COLUMNS("k") " FROM by_row GROUP BY k)",
    "(SELECT " COLUMNS("value") " FROM " SERIES ")",
    "(SELECT " COLUMNS("value") " FROM json_each((SELECT list FROM size)))"};

/* A and B stand for two sources. Each query returns n. */
static const char *const forms[] = {
    "SELECT count(*) FROM A a JOIN B b ON a.name = b.name",
    "SELECT count(*) FROM A a JOIN B b ON a.maybe IS b.maybe",
    "SELECT count(b.k) FROM A a LEFT JOIN B b ON a.maybe IS b.maybe AND a.k % 7 IS b.k % 7",
    ("SELECT count(*) FROM A a JOIN B b "
     "ON a.maybe = b.maybe OR (a.maybe IS NULL AND b.maybe IS NULL)"),
    "SELECT count(*) FROM A a JOIN B b ON a.k * 2 = b.k + b.next - 1",
    ("SELECT count(*) FROM A a LEFT JOIN A c ON c.k = a.k * 2 "
     "JOIN B b ON b.k = coalesce(c.k, a.k)"),
    "SELECT (count(*) + 1) / 2 FROM A a JOIN B b ON a.k = b.k OR a.k = b.next OR a.name = b.name",
    "SELECT (count(*) + 1) / 2 FROM A a JOIN B b ON a.k IN (b.k, b.next)",
    "SELECT (count(*) + 1) / 2 FROM A a JOIN B b ON a.k BETWEEN b.k AND b.next",
    "SELECT count(b.k) FROM A a LEFT JOIN B b ON b.k > a.k - 1 AND b.k < a.k + 0.5",
    "SELECT count(*) FROM A a JOIN B b ON a.k < b.next AND b.k < a.next",
    "SELECT count(*) FROM A a FULL JOIN B b ON a.k >= b.k AND a.k < b.next",
    "SELECT count(*) FROM A a WHERE EXISTS (SELECT 1 FROM B b WHERE b.maybe IS a.maybe)",
    "SELECT count(*) FROM A a WHERE EXISTS (SELECT 1 FROM B b WHERE abs(b.k) = a.k)",
    "SELECT count(*) FROM A a WHERE EXISTS (SELECT 1 FROM B b WHERE b.k = a.k AND b.next > a.k)",
    "SELECT count(*) FROM A a WHERE EXISTS (SELECT 1 FROM B b WHERE b.k <= a.k AND b.next > a.k)",
    ("SELECT count(*) FROM A a "
     "WHERE NOT EXISTS (SELECT 1 FROM B b WHERE b.k = -a.k OR b.k = -a.next)"),
    ("SELECT count(*) FROM A a WHERE a.k = 1 "
     "OR EXISTS (SELECT 1 FROM B b WHERE b.maybe = a.maybe AND b.k > 0)"),
    ("SELECT count(*) FROM A a WHERE EXISTS "
     "(SELECT 1 FROM (SELECT sum(next) AS total FROM B b WHERE b.k = a.k) WHERE total > a.k)"),
    "SELECT sum((SELECT count(*) FROM B b WHERE b.name = a.name)) FROM A a",
    "SELECT count((SELECT b.name FROM B b WHERE b.k = a.k)) FROM A a",
    "SELECT count((SELECT b.k FROM B b WHERE b.k = a.k ORDER BY b.name LIMIT 1)) FROM A a",
    "SELECT count(*) FROM A a, json_each(json_array(a.k)) j JOIN B b ON b.k = j.value",
    (", r(k) AS (SELECT min(k) FROM A UNION ALL SELECT b.next FROM B b JOIN r ON b.k = r.k) "
     "SELECT count(*) - 1 FROM r")};

enum { SOURCE_COUNT = sizeof sources / sizeof *sources, FORM_COUNT = sizeof forms / sizeof *forms };

static sdb_db *dbs[2];
static sdb_sql *connections[2];

static void open_sizes(int count)
{
    char text[TEXT_BYTES];

    for (int i = 0; i < count; i++) {
        work_open(&dbs[i], &connections[i]);
        (void)snprintf(text, sizeof text, "CREATE TABLE size AS SELECT count(*) AS n, "
                       "json_group_array(value) AS list FROM generate_series(1, %d);"
                       "CREATE TABLE by_row AS SELECT " COLUMNS("value") " FROM " SERIES
                       " ORDER BY value * 7919 %% 10007;"
                       "CREATE TABLE by_column ENGINE = COLUMN AS SELECT * FROM by_row",
                       i ? LARGE : SMALL);
        ck_assert_str_eq(sql_rows(connections[i], text), "");
    }
}

static void open_both_sizes(void)
{
    open_sizes(2);
}

static void close_both_sizes(void)
{
    for (int i = 0; i < 2; i++) work_close(dbs[i], connections[i]);
}

static void write_query(char *to, const char *form, const char *a, const char *b)
{
    char *end = to + TEXT_BYTES;

    to += snprintf(to, TEXT_BYTES, "WITH RECURSIVE kept AS MATERIALIZED (SELECT * FROM by_row) ");
    for (const char *at = form; *at; at++) {
        const bool is_source = (*at == 'A' || *at == 'B') && at[-1] == ' ' && at[1] == ' ';

        to += is_source ? snprintf(to, (size_t)(end - to), "%s", *at == 'A' ? a : b)
                        : snprintf(to, (size_t)(end - to), "%c", *at);
    }
}

/* How often a query has opened a kind of scan that polls only once, as that of a column table. */
static long count_scans(sdb_sql *sql, const char *query, const char *kind)
{
    char text[TEXT_BYTES + 20];
    long most = 0;

    (void)snprintf(text, sizeof text, "EXPLAIN ANALYZE %s", query);
    for (const char *at = sql_rows(sql, text); (at = strstr(at, kind)) != NULL; at++) {
        const long opened = strtol(strstr(at, "opened=") + strlen("opened="), NULL, 10);

        if (opened > most) most = opened;
    }
    return most;
}

START_TEST(ten_times_the_rows_take_ten_times_the_work)
{
    enum { PAIRS = SOURCE_COUNT * SOURCE_COUNT };
    char query[TEXT_BYTES];

    /* The step reaches every pair. A sanitizer's share has other pairs for each form. */
    for (unsigned n = 0; n < suite_counts(SOURCE_COUNT, PAIRS, PAIRS); n++) {
        const unsigned pair = (n * (SOURCE_COUNT + 1) + (unsigned)_i) % PAIRS;
        struct work work[2];

        write_query(query, forms[_i], sources[pair / SOURCE_COUNT], sources[pair % SOURCE_COUNT]);
        for (int i = 0; i < 2; i++) {
            const char *rows;

            (void)work_take();
            rows = sql_rows(connections[i], query);
            ck_assert_msg(strtol(rows, NULL, 10) == (i ? LARGE : SMALL), "%s: %s", query, rows);
            work[i] = work_take();
        }
        work_check_tenfold(work, query);
        ck_assert_msg(count_scans(connections[0], query, "COLUMNS") < 10, "scans: %s", query);
    }
}
END_TEST

/* Sources that a method or a feature computes from its arguments. */
static const char *const functions[] = {
    "(SELECT " COLUMNS("node") " FROM graph_components('graph'))",
    "(SELECT " COLUMNS("x") " FROM cypher('MATCH (n:P) RETURN n.k AS x'))",
    "(SELECT " COLUMNS("x") " FROM words('all'))"};

/* A subquery with computed columns is not always flattened, so these name the function itself. */
static const char *const direct_forms[] = {
    "SELECT count(*) FROM graph_pagerank('graph') a JOIN graph_components('graph') b USING (node)",
    "SELECT count(node) FROM by_row LEFT JOIN graph_components('graph') ON node = k",
    "SELECT count(node) FROM by_row LEFT JOIN graph_components('graph') ON node BETWEEN k AND k",
    "SELECT count(w.x) FROM by_row LEFT JOIN words w ON words MATCH 'all' AND w.x = k",
    ("SELECT count(n) FROM by_row LEFT JOIN "
     "cypher('MATCH (n:P) WHERE n.k > 0 RETURN count(*) AS n') ON n + k > 0"),
    ("SELECT count(*) FROM by_row r WHERE NOT EXISTS "
     "(SELECT 1 FROM cypher('MATCH (n:P) WHERE n.k + 1 < 0 RETURN n.k AS x') WHERE x = r.k)")};

/* All pairs would be a million rows. Of the functions, only Cypher polls as it visits rows. */
static void expect_linear(const char *query)
{
    enum { ROWS_MAX = 30 * SMALL, POLLS_MAX = 20 * SMALL };
    sdb_stmt *stmt;
    size_t polls;

    OK(sdb_stmt_prepare(connections[0], query, SDB_SQL_WHOLE, &stmt, NULL));
    (void)work_take();
    OK(sdb_stmt_step(stmt));
    polls = work_take().polls;
    ck_assert_msg(sdb_stmt_int(stmt, 0) == SMALL && stmt->run.rows_read < ROWS_MAX &&
                      polls < POLLS_MAX, "%lld after %llu rows and %zu polls: %s",
                  (long long)sdb_stmt_int(stmt, 0), (unsigned long long)stmt->run.rows_read, polls,
                  query);
    sdb_stmt_free(stmt);
    ck_assert_msg(count_scans(connections[0], query, "VIRTUAL TABLE") < 10, "scans: %s", query);
}

START_TEST(a_function_is_not_run_again_for_each_row)
{
    char query[TEXT_BYTES];

    open_sizes(1);
    ck_assert_str_eq(sql_rows(connections[0],
        "CREATE VIRTUAL TABLE graph USING graph; CREATE VIRTUAL TABLE words USING fts5(t, x);"
        "INSERT INTO graph(id, labels, properties) SELECT k, '[\"P\"]', json_object('k', k) "
        "FROM by_row; INSERT INTO words SELECT 'all', k FROM by_row"), "");
    for (size_t i = 0; i < sizeof direct_forms / sizeof *direct_forms; i++)
        expect_linear(direct_forms[i]);
    for (unsigned form = 0; form < FORM_COUNT; form++)
        for (unsigned n = 0; n < suite_counts(1, 3, 9); n++) {
            const unsigned b = (form + n) % 3;

            write_query(query, forms[form], n % 2 ? functions[(b + n / 2) % 3] : "by_row",
                        functions[b]);
            expect_linear(query);
        }
    work_close(dbs[0], connections[0]);
}
END_TEST

/* Unary plus hides a condition from the planner, so that all pairs are tried. */
START_TEST(a_search_finds_what_all_pairs_give)
{
    static const char *const conditions[] = {
        "a.x = b.t", "a.c = b.c AND a.y = b.y",
        "a.x IS b.x", "a.x IS b.t AND a.y IS b.y", "a.x < b.x AND a.y >= b.y", "a.t <= b.x",
        "a.x BETWEEN b.x AND b.y", "a.x + 1 BETWEEN b.y AND b.t", "b.c > a.c AND b.c < a.t",
        "a.x = b.y OR a.t = b.x OR (a.y > b.y AND a.x IS b.x)", "a.t IN (b.x, b.y, b.c)",
        "b.c IN (a.t, a.x)", "a.c = b.t COLLATE NOCASE OR a.y = b.y"};
    static const char *const shapes[] = {
        "SELECT count(*), total(a.id * b.id) FROM %s a JOIN %s b ON %s%s%s",
        "SELECT count(*), total(a.id * b.id) FROM %s a LEFT JOIN %s b ON %s%s%s",
        "SELECT count(*), total(a.id * b.id) FROM %s a FULL JOIN %s b ON %s%s%s",
        "SELECT total(id) FROM %s a WHERE NOT EXISTS (SELECT 1 FROM %s b WHERE %s%s%s)",
        "SELECT total(id) FROM %s a WHERE id < 9 OR NOT EXISTS (SELECT 1 FROM %s b WHERE %s%s%s)"};
    const char *table = _i ? "mixed_columns" : "mixed";
    sdb_sql *sql = connections[0];
    char query[TEXT_BYTES], wanted[100];

    ck_assert_str_eq(sql_rows(sql,
        "CREATE TABLE mixed(id INTEGER, x INTEGER, y, t TEXT, c TEXT COLLATE NOCASE);"
        "CREATE TABLE mixed_columns(id INTEGER, x INTEGER, y, t TEXT, c TEXT COLLATE NOCASE) "
        "ENGINE = COLUMN;"
        "INSERT INTO mixed SELECT value, nullif(value * 31 % 41, 7), CASE value % 9 WHEN 0 THEN "
        "NULL WHEN 1 THEN value % 23 + 0.5 WHEN 2 THEN '' || value % 23 WHEN 3 THEN x'01' ELSE "
        "value % 23 END, iif(value % 5, nullif(value % 37, 3), char(97 + value % 7)), "
        "iif(value % 4, char(65 + value % 9 + value % 2 * 32), value % 11) "
        "FROM generate_series(1, 600); INSERT INTO mixed_columns SELECT * FROM mixed"), "");
    for (size_t c = 0; c < sizeof conditions / sizeof *conditions; c++)
        for (size_t s = 0; s < sizeof shapes / sizeof *shapes; s++) {
            (void)snprintf(query, sizeof query, shapes[s], table, table, "+(", conditions[c], ")");
            (void)snprintf(wanted, sizeof wanted, "%s", sql_rows(sql, query));
            (void)snprintf(query, sizeof query, shapes[s], table, table, "", conditions[c], "");
            ck_assert_msg(strcmp(sql_rows(sql, query), wanted) == 0 && !strstr(wanted, "SDB_"),
                          "%s: wanted %s", query, wanted);
        }
}
END_TEST

START_TEST(a_search_of_row_tables_keeps_their_order)
{
    sdb_sql *sql = connections[0];

    ck_assert_str_eq(sql_rows(sql,
        "SELECT count(*) FROM by_row a WHERE (SELECT b.k FROM by_row b WHERE b.k > a.k) IS "
        "(SELECT b.k FROM by_row b WHERE +(b.k > a.k)) AND "
        "(SELECT group_concat(b.k) FROM by_row b WHERE b.k BETWEEN a.k AND a.k + 9) = "
        "(SELECT group_concat(b.k) FROM by_row b WHERE +(b.k BETWEEN a.k AND a.k + 9))"), "1000");
}
END_TEST

START_TEST(a_hash_key_changes_neither_errors_nor_large_integers)
{
    ck_assert_str_eq(sql_rows(connections[0],
        "CREATE TABLE notes(id INTEGER, body, r REAL);"
        "INSERT INTO notes VALUES (1, '[1]', 9007199254740992), (-1, 'oops', 2);"
        "SELECT count(*) FROM by_row JOIN notes ON id = k AND body ->> 0 IS k;"
        "SELECT count(*) FROM by_row CROSS JOIN notes ON r = k + 9007199254740992"), "1;0");
}
END_TEST

START_TEST(a_long_series_is_not_kept_for_a_few_rows)
{
    sdb_sql *sql = connections[0];

    (void)sql_rows(sql, "PRAGMA soft_heap_limit = 4000000");
    (void)work_take();
    ck_assert_str_eq(sql_rows(sql, "SELECT count(*) FROM (SELECT 1 FROM by_row r, "
                                   "generate_series(1, 1e9) g WHERE g.value >= r.k LIMIT 2)"), "2");
    ck_assert_str_eq(sql_rows(sql, "SELECT count(*) FROM by_row r WHERE k <= 50 AND EXISTS (SELECT "
                                   "1 FROM generate_series(1, 1e9) g WHERE g.value = r.k)"), "50");
    ck_assert_uint_lt(work_take().bytes, 4000000);
}
END_TEST

START_TEST(few_groups_need_little_memory)
{
    sdb_sql *sql = connections[1];

    (void)sql_rows(sql, "PRAGMA soft_heap_limit = 500000");
    ck_assert_str_eq(sql_rows(sql, "SELECT max(value), -value, group_concat(DISTINCT value % 3) "
                                   "FROM generate_series(1, 200000) GROUP BY value % 2"),
                     "200000|-200000|2,1,0;199999|-199999|1,0,2");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("join scaling");
    TCase *joins = tcase_create("joins"), *calls = tcase_create("functions");

    tcase_set_timeout(joins, 300);
    tcase_add_checked_fixture(joins, open_both_sizes, close_both_sizes);
    tcase_add_loop_test(joins, ten_times_the_rows_take_ten_times_the_work, 0, FORM_COUNT);
    tcase_add_loop_test(joins, a_search_finds_what_all_pairs_give, 0, 2);
    tcase_add_test(joins, a_search_of_row_tables_keeps_their_order);
    tcase_add_test(joins, a_hash_key_changes_neither_errors_nor_large_integers);
    tcase_add_test(joins, a_long_series_is_not_kept_for_a_few_rows);
    tcase_add_test(joins, few_groups_need_little_memory);
    suite_add_tcase(suite, joins);
    tcase_set_timeout(calls, 300);
    tcase_add_test(calls, a_function_is_not_run_again_for_each_row);
    suite_add_tcase(suite, calls);
    return suite_run(suite);
}
