/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_firsts.c: who wants few rows of many, or only their number, is given what reading and
 * sorting all of them would give, and few are read.
 */
#include <stdio.h>
#include <stdlib.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

enum { TEXT = 600, READ_MOST = 700 /* rows of 30,000 */ };

#define COUNT(list) (sizeof(list) / sizeof *(list))

/* `plain` has the rows of t, and no key. */
static void fill(void)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b TEXT, c, word TEXT COLLATE NOCASE);"
       "INSERT INTO t SELECT value, nullif(value * 7 % 300, 0), 'b' || (value * 11 % 101), "
       "value % 3, char(65 + value % 26 + value % 3 / 2 * 32) FROM generate_series(1, 30000);"
       "CREATE INDEX by_a ON t(a); CREATE INDEX by_c ON t(c, b DESC); CREATE INDEX w ON t(word);"
       "CREATE TABLE plain(id INT, a INT, b TEXT, c, word TEXT COLLATE NOCASE);"
       "INSERT INTO plain SELECT * FROM t");
}

/* `query` has # for its table. */
static const char *ask(const char *before, const char *query, const char *table, const char *rest)
{
    char text[TEXT], *end = stpcpy(text, before);

    for (; *query; query++)
        end = *query == '#' ? stpcpy(end, table) : stpncpy(end, query, 1);
    (void)stpcpy(end, rest);
    return sql_rows(sql, text);
}

/* Those rows of all, sorted, that LIMIT and OFFSET say. */
static void expect_firsts(const char *query)
{
    static const char *const limits[] = {" LIMIT 1", " LIMIT 7 OFFSET 95", " LIMIT 130",
                                         " LIMIT 0", " LIMIT 3 OFFSET -2"};
    char rest[100];

    for (size_t i = 0; i < COUNT(limits); i++) {
        char *wanted;

        (void)snprintf(rest, sizeof rest, ") SELECT * FROM every%s", limits[i]);
        wanted = strdup(ask("WITH every AS MATERIALIZED (", query, "plain", rest));
        ck_assert_msg(!strstr(wanted, "SDB_"), "%s", wanted);
        ck_assert_msg(strcmp(ask("", query, "t", limits[i]), wanted) == 0, "%s%s", query,
                      limits[i]);
        free(wanted);
    }
}

/* The rows that all scans and searches of a query give. */
static long rows_read(const char *query, const char *limit)
{
    const char *at = ask("EXPLAIN ANALYZE ", query, "t", limit);
    long rows = 0;

    while ((at = strchr(at + 1, 'S')) != NULL)
        if (!strncmp(at, "SCAN t", 6) || !strncmp(at, "SEARCH t", 8))
            rows += atol(strstr(at, "rows=") + 5);
    ck_assert_int_gt(rows, 0);
    return rows;
}

static const char *const read_little[] = {
    "SELECT id, a, b FROM # ORDER BY a DESC, b, id",
    "SELECT id, a FROM # ORDER BY a, b DESC, id",
    "SELECT id FROM # WHERE c = 1 ORDER BY c, b DESC, a, id DESC",
    "SELECT id FROM # ORDER BY c DESC, b, a % 7, id",
    "SELECT id FROM # WHERE a > 100 AND c < 2 ORDER BY a, id DESC",
    "SELECT id, a FROM # ORDER BY a NULLS LAST, id",
    "SELECT id, b FROM # WHERE c < 2 ORDER BY a DESC NULLS FIRST, id DESC",
    "SELECT id FROM # ORDER BY a DESC NULLS FIRST, b, id",
    "SELECT id FROM # WHERE a < 200 ORDER BY a DESC NULLS FIRST, id DESC",
    "SELECT id FROM # WHERE c = 1 ORDER BY c NULLS LAST, b DESC NULLS FIRST, id",
    "SELECT id FROM # UNION ALL SELECT a FROM # ORDER BY 1",
    "SELECT id, b FROM # UNION ALL SELECT id, c FROM # UNION ALL SELECT 5, 5 ORDER BY 1 DESC, 2",
    "SELECT id FROM # WHERE c = 1 UNION SELECT id FROM # WHERE c < 2 ORDER BY 1 DESC",
    "SELECT id, b FROM # WHERE c = 1 UNION SELECT id, 'b7' FROM # ORDER BY 1 DESC",
    "SELECT id FROM # EXCEPT SELECT id FROM # WHERE c = 1 ORDER BY 1",
    "SELECT id, b FROM # INTERSECT SELECT id, b FROM # WHERE c = 1 ORDER BY 1 DESC",
    "SELECT id FROM # EXCEPT VALUES(3), (NULL), (3), (1.0), ('2') EXCEPT SELECT 5 ORDER BY 1",
    "SELECT id FROM # INTERSECT SELECT id FROM # WHERE c = 2 UNION ALL SELECT 4 ORDER BY 1",
    "SELECT id FROM # WHERE id < 10 OR id > 29800 ORDER BY b, id",
    "SELECT id FROM # WHERE a < 2 OR id BETWEEN 500 AND 520 ORDER BY b, id"};

START_TEST(the_first_rows_are_found_without_the_others)
{
    fill();
    for (size_t i = 0; i < COUNT(read_little); i++) {
        expect_firsts(read_little[i]);
        ck_assert_msg(rows_read(read_little[i], " LIMIT 5") < READ_MOST, "%s", read_little[i]);
    }
}
END_TEST

START_TEST(they_are_the_first_ones_where_that_takes_more)
{
    static const char *const queries[] = {
        "SELECT id FROM # ORDER BY a NULLS LAST, b, id",
        "SELECT id FROM # ORDER BY word COLLATE BINARY, a, id",
        "SELECT id FROM # ORDER BY word DESC, a, id",
        "SELECT a FROM # UNION SELECT c FROM # ORDER BY 1 DESC",
        ("SELECT a FROM # UNION ALL SELECT c FROM # UNION SELECT 7 UNION ALL SELECT a FROM # "
         "WHERE id < 50 ORDER BY 1 NULLS LAST"),
        "SELECT a, c FROM # UNION SELECT c, a FROM # ORDER BY 1",
        "SELECT id FROM # EXCEPT SELECT a FROM # ORDER BY 1",
        "SELECT a FROM # EXCEPT SELECT id FROM # WHERE c = 1 ORDER BY 1 DESC NULLS FIRST",
        "SELECT a FROM # INTERSECT SELECT a FROM # WHERE id % 600 < 99 ORDER BY 1 NULLS LAST",
        "SELECT a FROM # INTERSECT VALUES(NULL), (7), (299) ORDER BY 1 DESC",
        "SELECT id FROM # WHERE id < 200 EXCEPT SELECT id * 2 FROM # ORDER BY 1 DESC",
        "SELECT a + 1 FROM # INTERSECT SELECT id FROM # ORDER BY 1 DESC",
        "SELECT word FROM # EXCEPT SELECT 'a' ORDER BY 1",
        "SELECT id FROM # UNION SELECT a FROM # INTERSECT SELECT id * 50 FROM # ORDER BY 1",
        "SELECT b FROM # WHERE id < 9 UNION ALL SELECT word FROM # ORDER BY 1 DESC",
        "SELECT word FROM # UNION ALL SELECT b FROM # WHERE id < 9 ORDER BY 1 COLLATE BINARY DESC",
        "SELECT count(*) FROM # GROUP BY b UNION ALL SELECT a FROM # WHERE a > 297 ORDER BY 1"};

    fill();
    for (size_t i = 0; i < COUNT(queries); i++) expect_firsts(queries[i]);
}
END_TEST

START_TEST(null_is_at_the_end_where_it_is_wanted)
{
    static const char *const queries[] = {
        "SELECT id FROM # WHERE id % 300 < 1 OR id = 7 ORDER BY a NULLS LAST, id",
        "SELECT DISTINCT a FROM # ORDER BY a DESC NULLS FIRST",
        "SELECT a, count(*) FROM # WHERE id % 300 < 9 GROUP BY a ORDER BY a NULLS LAST",
        "SELECT id FROM # WHERE c = 1 AND id < 350 ORDER BY b NULLS LAST, id DESC",
        "SELECT id FROM # WHERE c = 1 ORDER BY b DESC NULLS FIRST, id",
        "SELECT id FROM # ORDER BY c, b DESC NULLS FIRST, id",
        "SELECT x.id, y.b FROM # x JOIN # y ON y.id = x.id ORDER BY x.a DESC NULLS FIRST, x.id",
        ("SELECT (SELECT id FROM # WHERE c = o.c ORDER BY b DESC NULLS FIRST, id) FROM # o "
         "WHERE id < 5 ORDER BY id")};

    fill();
    DO("UPDATE t SET b = NULL WHERE id % 1000 = 7; UPDATE plain SET b = NULL WHERE id % 1000 = 7");
    for (size_t i = 0; i < COUNT(queries); i++) expect_firsts(queries[i]);
}
END_TEST

START_TEST(a_limit_of_a_compound_may_be_anything)
{
    static const int64_t limits[][3] = {
        {2, 3, 2}, {-1, 59990, 10}, {INT64_MAX, 59995, 5}, {5, INT64_MAX, 0}, {4, -9, 4}};
    sdb_stmt *stmt;

    fill();
    OK(sdb_stmt_prepare(sql, "SELECT id FROM t UNION ALL SELECT a FROM t ORDER BY 1 LIMIT ? "
                        "OFFSET ?", SDB_SQL_WHOLE, &stmt, NULL));
    for (size_t i = 0; i < COUNT(limits); i++) {
        int64_t rows = 0;

        OK(sdb_stmt_bind_int(stmt, 1, limits[i][0]));
        OK(sdb_stmt_bind_int(stmt, 2, limits[i][1]));
        while (sdb_stmt_step(stmt) == SDB_OK) rows++;
        ck_assert_int_eq(rows, limits[i][2]);
    }
    sdb_stmt_free(stmt);
}
END_TEST

/* Rows are counted, and entries listed, by the leaf: as this transaction sees them. */
START_TEST(rows_are_counted_without_being_read)
{
    static const char counts[] = "SELECT count(*) FROM t; SELECT count(a) FROM t WHERE a > 200";
    sdb_sql_options options = {.size = sizeof options, .morsel_rows = 500};
    sdb_sql *other;

    fill();
    OK(sdb_sql_open(db, &options, &other));
    ck_assert_str_eq(sql_rows(other, counts), "30000;9900");
    DO("BEGIN");
    GIVES(counts, "30000;9900");
    ck_assert_str_eq(sql_rows(other, "DELETE FROM t WHERE id % 1000 = 999; INSERT INTO t(b, a) "
                              "VALUES(zeroblob(5000), 250)"), "");
    GIVES(counts, "30000;9900");
    ck_assert_str_eq(sql_rows(other, counts), "29971;9891");
    DO("ROLLBACK; BEGIN; DELETE FROM t WHERE id > 29000");
    GIVES(counts, "28971;9551");
    sdb_sql_close(other);
}
END_TEST

START_TEST(what_was_counted_has_been_read)
{
    static const char *const reads[] = {"SELECT count(*) FROM t",
                                        "SELECT count(a) FROM t WHERE a > 200"};
    sdb_sql *other;

    fill();
    OK(sdb_sql_open(db, NULL, &other));
    DO("BEGIN ISOLATION LEVEL SERIALIZABLE");
    ck_assert(!strstr(sql_rows(sql, reads[_i]), "SDB_"));
    ck_assert_str_eq(sql_rows(other, "DELETE FROM t WHERE id = 15035"), "");
    BALKS("DELETE FROM plain WHERE rowid = 1; COMMIT", "SDB_CONFLICT");
    sdb_sql_close(other);
}
END_TEST

START_TEST(no_row_is_fetched_behind_a_limit)
{
    fill();
    ck_assert_int_eq(rows_read("SELECT b FROM # WHERE a > 7 ORDER BY a", " LIMIT 100"), 100);
    ck_assert_int_eq(rows_read("SELECT b FROM # WHERE a > 7 ORDER BY a", " LIMIT 9 OFFSET 21"), 9);
    ck_assert_int_lt(rows_read("SELECT b FROM # WHERE id % 2", " LIMIT 50"), 55);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("firsts");
    TCase *orders = tcase_create("orders"), *counts = tcase_create("counts");

    tcase_add_checked_fixture(orders, open_memory, close_memory);
    tcase_set_timeout(orders, 240);
    if (suite_runs_large_cases())
        tcase_add_test(orders, the_first_rows_are_found_without_the_others);
    tcase_add_test(orders, they_are_the_first_ones_where_that_takes_more);
    tcase_add_test(orders, null_is_at_the_end_where_it_is_wanted);
    tcase_add_test(orders, a_limit_of_a_compound_may_be_anything);
    tcase_add_test(orders, no_row_is_fetched_behind_a_limit);
    suite_add_tcase(suite, orders);
    tcase_add_checked_fixture(counts, open_memory, close_memory);
    tcase_set_timeout(counts, 60);
    tcase_add_test(counts, rows_are_counted_without_being_read);
    tcase_add_loop_test(counts, what_was_counted_has_been_read, 0, 2);
    suite_add_tcase(suite, counts);
    return suite_run(suite);
}
