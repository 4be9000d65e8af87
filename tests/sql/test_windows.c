/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_windows.c: functions OVER windows, against what their words mean: a query within the query
 * that looks for the rows of a frame itself.
 */
#include <stdio.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g, v)");
    DO("WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < 60) "
       "INSERT INTO t SELECT i, i % 3, nullif(i * 7919 % 13, 5) FROM n");
}

/* Both queries give the same. */
static void same(const char *window, const char *plain)
{
    static char first[1 << 16];

    (void)snprintf(first, sizeof first, "%s", sql_rows(sql, window));
    ck_assert(strncmp(first, "SDB_", 4) != 0);
    ck_assert_str_eq(first, sql_rows(sql, plain));
}

START_TEST(numbers_and_ranks)
{
    same("SELECT id, row_number() OVER (PARTITION BY g ORDER BY v, id) FROM t ORDER BY id",
         "SELECT id, (SELECT count(*) FROM t u WHERE u.g = t.g AND (coalesce(u.v, -1), u.id) <= "
         "(coalesce(t.v, -1), t.id)) FROM t ORDER BY id");
    same("SELECT id, rank() OVER w, dense_rank() OVER w FROM t WINDOW w AS (ORDER BY v) "
         "ORDER BY id",
         "SELECT id, 1 + (SELECT count(*) FROM t u WHERE coalesce(u.v, -1) < coalesce(t.v, -1)), "
         "1 + (SELECT count(DISTINCT coalesce(v, -1)) FROM t u WHERE coalesce(u.v, -1) < "
         "coalesce(t.v, -1)) FROM t ORDER BY id");
    GIVES("SELECT a, ntile(3) OVER (ORDER BY a), percent_rank() OVER (ORDER BY a), "
          "cume_dist() OVER (ORDER BY a) FROM (SELECT 1 a UNION SELECT 2 UNION SELECT 3 UNION "
          "SELECT 4 UNION SELECT 5)",
          "1|1|0.0|0.2;2|1|0.25|0.4;3|2|0.5|0.6;4|2|0.75|0.8;5|3|1.0|1.0");
}
END_TEST

START_TEST(frames_hold_the_rows_that_they_say)
{
    same("SELECT id, sum(v) OVER (ORDER BY id ROWS BETWEEN 3 PRECEDING AND 1 FOLLOWING) FROM t",
         "SELECT id, (SELECT sum(v) FROM t u WHERE u.id BETWEEN t.id - 3 AND t.id + 1) FROM t");
    same("SELECT id, count(*) OVER (ORDER BY v DESC RANGE BETWEEN 2 PRECEDING AND 1.5 FOLLOWING) "
         "FROM t WHERE v IS NOT NULL ORDER BY id",
         "SELECT id, (SELECT count(*) FROM t u WHERE u.v BETWEEN t.v - 1.5 AND t.v + 2) FROM t "
         "WHERE v IS NOT NULL ORDER BY id");
    same("SELECT id, total(id) OVER (ORDER BY v GROUPS BETWEEN 1 PRECEDING AND CURRENT ROW) "
         "FROM t ORDER BY id",
         "SELECT id, total(own) FROM (SELECT t.id, u.id AS own FROM t, t u WHERE u.v IS t.v OR "
         "coalesce(u.v, -1) = (SELECT max(coalesce(x.v, -1)) FROM t x WHERE coalesce(x.v, -1) < "
         "coalesce(t.v, -1))) GROUP BY id ORDER BY id");
    same("SELECT id, group_concat(id) FILTER (WHERE g = 1) OVER (ORDER BY id ROWS BETWEEN "
         "UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING EXCLUDE CURRENT ROW) FROM t",
         "SELECT id, (SELECT group_concat(u.id) FROM t u WHERE g = 1 AND u.id <> t.id) FROM t");
    GIVES("SELECT sum(v) OVER (ORDER BY id ROWS BETWEEN -1 PRECEDING AND CURRENT ROW) FROM t",
          "SDB_INVALID: frame starting offset must be a non-negative integer");
}
END_TEST

START_TEST(neighbours_are_found)
{
    GIVES("SELECT lead(id, -9223372036854775807 - 1) OVER (ORDER BY id) FROM t LIMIT 1", "NULL");
    same("SELECT id, lag(id, 2, 'none') OVER (ORDER BY id), lead(id) OVER (ORDER BY id) FROM t",
         "SELECT id, CASE WHEN id > 2 THEN id - 2 ELSE 'none' END, nullif(id + 1, 61) FROM t");
    GIVES("SELECT DISTINCT first_value(id) OVER w, last_value(id) OVER w, nth_value(id, 3) OVER w "
          "FROM t WINDOW w AS (PARTITION BY g ORDER BY id ROWS BETWEEN UNBOUNDED PRECEDING AND "
          "UNBOUNDED FOLLOWING) ORDER BY 1", "1|58|7;2|59|8;3|60|9");
}
END_TEST

START_TEST(windows_come_after_groups)
{
    GIVES("SELECT g, count(*), sum(count(*)) OVER (ORDER BY g), "
          "row_number() OVER (ORDER BY g DESC) FROM t GROUP BY g ORDER BY g",
          "0|20|20|3;1|20|40|2;2|20|60|1");
    GIVES("SELECT g FROM t WHERE row_number() OVER () = 1",
          "SDB_INVALID: line 1, column 23: misuse of window function row_number()");
    GIVES("SELECT rank() FROM t",
          "SDB_INVALID: line 1, column 8: misuse of window function rank()");
    GIVES("SELECT 1 AS over, 2 AS window", "1|2");
}
END_TEST

START_TEST(windows_are_made_of_others)
{
    GIVES("SELECT max(count(*)) OVER w, sum(g) OVER (w ORDER BY g) FROM t GROUP BY g "
          "WINDOW w AS (PARTITION BY g % 2)", "20|0;20|2;20|1");
    GIVES("SELECT sum(g) OVER (w) FROM t WINDOW w AS (ORDER BY g ROWS 1 PRECEDING)",
          "SDB_INVALID: line 1, column 22: cannot override frame specification of window: w");
    GIVES("SELECT row_number() FILTER (WHERE g) OVER () FROM t",
          "SDB_INVALID: line 1, column 8: FILTER clause may only be used with aggregate window "
          "functions");
}
END_TEST

START_TEST(rows_of_values_have_windows_of_their_own)
{
    GIVES("VALUES (1, 2), (3, 4), (row_number() OVER (), 5), (count(*) OVER (), 6), (7, 8)",
          "1|2;3|4;1|5;1|6;7|8");
    GIVES("SELECT column1 + 1 FROM (VALUES (1), (count(*) OVER ()))", "2;2");
    DO("CREATE TABLE l(a, b); CREATE TRIGGER more AFTER INSERT ON t BEGIN "
       "INSERT INTO l VALUES (new.id, sum(new.g) OVER ()), (0, 0); END; "
       "INSERT INTO t VALUES (100, rank() OVER () + 4, 0)");
    GIVES("SELECT * FROM l", "100|5;0|0");
    GIVES("VALUES (1, row_number() OVER ()), (2)",
          "SDB_INVALID: line 1, column 1: SELECTs to the left and right of UNION ALL do not have "
          "the same number of result columns");
}
END_TEST

START_TEST(what_needs_no_later_row_is_given_at_once)
{
    GIVES("SELECT lead(value, NULL, 'none') OVER (ORDER BY value), lag(value, '1', 0) OVER "
          "(ORDER BY value) FROM generate_series(7, 8)", "none|0;none|7");
    GIVES("WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c) "
          "SELECT x * x, row_number() OVER () FROM c LIMIT 3", "1|1;4|2;9|3");
    GIVES("WITH c(x) AS (VALUES(3), (1), (NULL), (5)) SELECT x, sum(x) OVER w, count(x) OVER w, "
          "group_concat(x) FILTER (WHERE x < 5) OVER w, row_number() OVER () FROM c "
          "WINDOW w AS (ROWS UNBOUNDED PRECEDING)",
          "3|3|1|3|1;1|4|2|3,1|2;NULL|4|2|3,1|3;5|9|3|3,1|4");
    /* each time that it is run it begins anew */
    GIVES("SELECT value, (SELECT sum(n) FROM (SELECT sum(i.value) OVER (ROWS UNBOUNDED PRECEDING) "
          "AS n FROM generate_series(1, o.value) i)) FROM generate_series(1, 4) o",
          "1|1;2|4;3|10;4|20");
    GIVES("SELECT max(n), sum(n) FROM (SELECT row_number() OVER () AS n FROM generate_series(1, "
          "1000))", "1000|500500");
}
END_TEST

START_TEST(a_frame_is_wrong_only_for_a_row)
{
    DO("CREATE TABLE gap(n); SELECT count() OVER (ROWS n PRECEDING), count() OVER (ROWS -2 "
       "PRECEDING) FROM gap; INSERT INTO gap VALUES (1)");
    BALKS("SELECT count() OVER (ROWS n PRECEDING) FROM gap", "frame starting offset");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("windows");
    TCase *cases = tcase_create("windows");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, numbers_and_ranks);
    tcase_add_test(cases, frames_hold_the_rows_that_they_say);
    tcase_add_test(cases, neighbours_are_found);
    tcase_add_test(cases, windows_come_after_groups);
    tcase_add_test(cases, windows_are_made_of_others);
    tcase_add_test(cases, rows_of_values_have_windows_of_their_own);
    tcase_add_test(cases, what_needs_no_later_row_is_given_at_once);
    tcase_add_test(cases, a_frame_is_wrong_only_for_a_row);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
