/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_plans.c: how rows are found: in which order tables are joined, what is concluded from what
 * was said, and that answers do not depend on it.
 */
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"
#include "tests/sql/sql_memory.h"

/* Orders with some lines each, of goods; a word that is no number stands in a column of numbers. */
static void fill(void)
{
    DO("CREATE TABLE goods(id INTEGER PRIMARY KEY, name TEXT, kind INT, day DATE);"
       "INSERT INTO goods SELECT value, 'g' || value, value % 7, '2026-01-0' || (value % 9 + 1) "
       "FROM generate_series(1, 500);"
       "CREATE TABLE line(ord INT, good INT, pieces INT, note);"
       "INSERT INTO line SELECT value / 4, value * 31 % 500 + 1, value % 13, "
       "iif(value % 11, 'note ' || value, NULL) FROM generate_series(1, 20000)");
}

/* The lines of EXPLAIN, without their numbers. */
static void expect_plan(const char *query, const char *lines)
{
    char text[1000];

    (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN %s", query);
    ck_assert_msg(strstr(sql_rows(sql, text), lines), "%s: %s", query, sql_rows(sql, text));
}

START_TEST(a_query_for_each_row_finds_its_rows_by_a_hash)
{
    const char *query = "SELECT count(*) FROM goods g WHERE 30 < "
                        "(SELECT sum(pieces) FROM line l WHERE l.good = g.id)";
    const char *plan;
    unsigned opened = 0;

    fill();
    expect_plan(query, "1|0|0|CORRELATED SCALAR SUBQUERY;2|1|0|SCAN l;3|1|0|HASH FOR JOIN");
    GIVES(query, "500");
    GIVES("SELECT count(*) FROM goods g WHERE NOT EXISTS(SELECT * FROM line l WHERE l.good = g.id "
          "AND l.pieces > g.kind + 6 AND l.ord % 7 = g.kind)", "131");
    GIVES("SELECT (SELECT note FROM line l WHERE l.good = g.id AND l.ord > g.id ORDER BY ord "
          "LIMIT 1) FROM goods g WHERE id < 3", "note 500;note 371");
    /* what is written between two runs is seen */
    DO("CREATE TABLE sums(id, n); INSERT INTO sums SELECT id, (SELECT count(*) FROM line l "
       "WHERE l.good = g.id) FROM goods g; DELETE FROM line WHERE good > 5");
    GIVES("SELECT sum(n) FROM sums; SELECT count(*) FROM goods g WHERE EXISTS("
          "SELECT 1 FROM line l WHERE l.good = g.id)", "20000;5");
    plan = strstr(sql_rows(sql, "EXPLAIN ANALYZE SELECT id, (SELECT count(*) FROM line l WHERE "
                           "l.good = g.id) FROM goods g"), "SCAN l (");
    ck_assert_ptr_nonnull(plan);
    ck_assert_int_eq(sscanf(strstr(plan, "opened="), "opened=%u", &opened), 1);
    ck_assert_uint_le(opened, 4); /* some times, and once for all others */
}
END_TEST

START_TEST(what_all_alternatives_say_leads_to_rows)
{
    fill();
    expect_plan("SELECT * FROM goods WHERE (id = 5 AND kind = 1) OR (id = 5 AND kind = 5)",
                "SEARCH goods USING INTEGER PRIMARY KEY (rowid=?)");
    GIVES("SELECT name FROM goods WHERE (id = 5 AND kind = 1) OR (kind = 5 AND id = 5)", "g5");
    expect_plan("SELECT * FROM line, goods WHERE (id = good AND kind = 1 AND pieces = 3) OR "
                "(kind = 2 AND id = good AND pieces = 4)", "HASH FOR JOIN");
    GIVES("SELECT count(*), sum(id) FROM line, goods WHERE (id = good AND kind = 1 AND pieces = 3) "
          "OR (kind = 2 AND id = good AND pieces = 4)",
          sql_rows(sql, "SELECT count(*), sum(id) FROM line JOIN goods ON id = good WHERE "
                   "kind * 100 + pieces IN (103, 204)"));
    GIVES("SELECT count(*) FROM goods WHERE id = 5 OR (id = 5 AND kind = 5) OR id = 7", "2");
}
END_TEST

START_TEST(equal_columns_are_equal_to_what_one_of_them_is)
{
    fill();
    DO("CREATE TABLE a(x INT, w); CREATE TABLE b(x INT, y INT);"
       "CREATE TABLE c(x INT PRIMARY KEY, t);"
       "INSERT INTO a SELECT value % 40, value FROM generate_series(1, 400);"
       "INSERT INTO b SELECT value % 40, value % 3 FROM generate_series(1, 4000);"
       "INSERT INTO c SELECT value, 't' || value FROM generate_series(1, 40)");
    GIVES("SELECT count(*) FROM a, b, c WHERE a.x = b.x AND b.x = c.x AND c.t = 't7'", "1000");
    GIVES("SELECT count(*) FROM a, b, c WHERE a.x = b.x AND b.x = c.x AND b.y = a.w % 3 AND "
          "c.t > 't39'", "2004");
    /* '07' is 7 as a number, and not as a text: nothing is concluded over that */
    DO("CREATE TABLE n(i INT); CREATE TABLE m(v TEXT); CREATE TABLE o(v TEXT);"
       "INSERT INTO n VALUES(7); INSERT INTO m VALUES('7'), ('07'); INSERT INTO o VALUES('07')");
    GIVES("SELECT m.v, o.v FROM n, m, o WHERE n.i = m.v AND n.i = o.v ORDER BY 1", "07|07;7|07");
}
END_TEST

START_TEST(a_plan_may_be_json)
{
    const char *plan;

    fill();
    DO("CREATE TABLE \"a \"\"b\\\"(x)");
    GIVES("EXPLAIN (FORMAT JSON) "
          "SELECT (SELECT max(id) FROM goods WHERE id > x) FROM \"a \"\"b\\\"",
          "[{\"detail\": \"SCAN a \\\"b\\\\\"}, {\"detail\": \"CORRELATED SCALAR SUBQUERY\", "
          "\"parts\": [{\"detail\": \"SEARCH goods USING INTEGER PRIMARY KEY (rowid>?)\"}, "
          "{\"detail\": \"AGGREGATE\"}]}]");
    plan = sql_rows(sql, "EXPLAIN (ANALYZE, FORMAT JSON) DELETE FROM goods WHERE id <= 10");
    ck_assert_msg(strstr(plan, "(rowid<?)\", \"rows\": 10, \"opened\": 1, \"ns\": "), "%s", plan);
    GIVES("SELECT count(*) FROM goods WHERE id <= 10; EXPLAIN (FORMAT JSON) SELECT 1", "0;[]");
    GIVES("EXPLAIN (FORMAT TEXT) SELECT 1", "SDB_INVALID: line 1, column 10: unknown EXPLAIN "
          "option; use (FORMAT JSON) or (ANALYZE, FORMAT JSON)");
}
END_TEST

START_TEST(a_plan_tells_what_it_did)
{
    const char *lines;

    fill();
    lines = sql_rows(sql, "EXPLAIN ANALYZE SELECT kind, count(*) FROM goods WHERE id > 100 "
                     "GROUP BY kind");
    ck_assert_msg(strstr(lines, "SEARCH goods USING INTEGER PRIMARY KEY (rowid>?) (rows=400, "
                         "opened=1, time="), "%s", lines);
    ck_assert_msg(strstr(lines, "HASH FOR GROUP BY (rows=7, opened=1, time="), "%s", lines);
    lines = sql_rows(sql, "EXPLAIN ANALYZE UPDATE goods SET kind = 9 WHERE id <= 10 RETURNING id");
    ck_assert_msg(strstr(lines, "(rows=10, opened=1"), "%s", lines);
    GIVES("SELECT count(*) FROM goods WHERE kind = 9", "10"); /* it was done */
    DO("EXPLAIN ANALYZE; EXPLAIN ANALYZE goods"); /* the plan of ANALYZE, which has no parts */
    GIVES("EXPLAIN ANALYZE SELECT unheard",
          "SDB_INVALID: line 1, column 24: no such column: unheard");
}
END_TEST

/* Texts of a batch are where the cursor has them, up to the end of a leaf. */
START_TEST(texts_stay_as_long_as_their_batch)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, s, n INT)");
    DO("INSERT INTO t SELECT value, iif(value % 11, hex(value * 31 % 5003) || 'x', NULL), "
       "iif(value % 5, value, 'none ' || value) FROM generate_series(1, 30000)");
    GIVES("SELECT count(*) FROM t WHERE s IS NOT iif(id % 11, hex(id * 31 % 5003) || 'x', NULL) OR "
          "n IS NOT iif(id % 5, id, 'none ' || id)", "0");
    GIVES("SELECT count(*) FROM (SELECT * FROM t ORDER BY id DESC) WHERE s IS NOT iif(id % 11, "
          "hex(id * 31 % 5003) || 'x', NULL)", "0");
    GIVES("SELECT count(*) FROM t WHERE n = '300'; SELECT count(*) FROM t WHERE n IN ('301', "
          "'none 300', 302); SELECT count(*) FROM t WHERE n > 'none 2'", "0;3;3778");
}
END_TEST

/* What a key or an index has in order is not sorted, and read as far as it is needed. */
START_TEST(rows_come_in_the_order_of_a_path)
{
    static const char *const sorted[] = {
        "SELECT id FROM t ORDER BY a, b DESC", "SELECT id FROM t ORDER BY a LIMIT -1",
        "SELECT id FROM t ORDER BY b NULLS LAST", "SELECT id FROM t ORDER BY -b LIMIT 3",
        "SELECT id FROM t ORDER BY s COLLATE NOCASE LIMIT 3",
        "SELECT DISTINCT a, b FROM t ORDER BY b LIMIT 3",
        "SELECT t.id FROM t JOIN t u ON u.a = t.id ORDER BY t.id, u.b",
        "SELECT t.id FROM t, t u WHERE t.id = 7 ORDER BY t.a, u.b",
        "SELECT t.id FROM t RIGHT JOIN t u ON u.id = t.b ORDER BY t.id"};

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT, b INT, s TEXT); CREATE INDEX ab ON t(a, b);"
       "CREATE INDEX b ON t(b DESC); CREATE INDEX s ON t(s);"
       "INSERT INTO t SELECT value, value % 50, nullif(value * 7919 % 20011, 0), hex(value) "
       "FROM generate_series(1, 20011)");
    for (unsigned i = 0; i < sizeof sorted / sizeof *sorted; i++)
        expect_plan(sorted[i], "SORT FOR ORDER BY");
#define ORDERED(query, rows)                                                                       \
    do {                                                                                           \
        ck_assert_ptr_null(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN " query), "SORT"));            \
        GIVES(query, rows);                                                                        \
    } while (0)
    ORDERED("SELECT id FROM t ORDER BY id DESC LIMIT 2", "20011;20010");
    ORDERED("SELECT id FROM t WHERE id < 9 ORDER BY id DESC LIMIT 2 OFFSET 1", "7;6");
    ORDERED("SELECT b, id FROM t ORDER BY b LIMIT 3", "NULL|20011;1|1031;2|2062");
    ORDERED("SELECT DISTINCT b FROM t ORDER BY b LIMIT 3", "NULL;1;2");
    ORDERED("SELECT b FROM t ORDER BY b DESC LIMIT 2", "20010;20009");
    ORDERED("SELECT a, b FROM t ORDER BY a DESC, b DESC LIMIT 2", "49|20009;49|19978");
    ORDERED("SELECT b FROM t WHERE a = 7 ORDER BY a DESC, b LIMIT 2", "28;102");
    ORDERED("SELECT a, b FROM t WHERE a > 7 ORDER BY a, b, id LIMIT 1", "8|18");
    ORDERED("SELECT s FROM t WHERE b % 2 ORDER BY s LIMIT 2", "31;3130");
    ORDERED("SELECT t.b, u.b FROM t JOIN t u ON u.id = t.b WHERE t.a = 7 ORDER BY t.b LIMIT 1",
            "28|1611");
#undef ORDERED
}
END_TEST

/* A query within RETURNING or DO UPDATE sees what the statement has done so far. */
START_TEST(what_runs_between_changes_sees_them)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a INT);"
       "INSERT INTO t SELECT value, (value + 1) / 2 FROM generate_series(1, 12)");
    GIVES("DELETE FROM t WHERE id % 2 = 0 RETURNING id, (SELECT count(*) FROM t x "
          "WHERE x.a = t.a), EXISTS(SELECT 1 FROM t x WHERE x.id + 0 = t.id)",
          "2|1|0;4|1|0;6|1|0;8|1|0;10|1|0;12|1|0");
    GIVES("INSERT INTO t(a) VALUES(7), (7), (7), (7), (7) RETURNING "
          "(SELECT count(*) FROM t x WHERE x.a = t.a)", "1;2;3;4;5");
    DO("CREATE TABLE e(id INTEGER PRIMARY KEY, v, n INT);"
       "INSERT INTO e(id) SELECT value FROM generate_series(1, 6)");
    DO("INSERT INTO e(id, v) SELECT value, 'x' || value FROM generate_series(1, 6) WHERE true "
       "ON CONFLICT(id) DO UPDATE SET v = excluded.v, "
       "n = (SELECT count(*) FROM e p WHERE p.v = 'x' || (excluded.id - 1))");
    GIVES("SELECT group_concat(n) FROM e", "0,1,1,1,1,1");
}
END_TEST

/* What a function would refuse is left out before, whether rows are kept in a hash or not. */
START_TEST(functions_see_no_rows_that_another_condition_leaves_out)
{
    DO("CREATE TABLE t(kind INT, b TEXT); INSERT INTO t SELECT value % 2, "
       "iif(value % 2, '{\"v\":' || value || '}', 'no JSON') FROM generate_series(1, 300)");
    GIVES("SELECT (SELECT count(*) FROM t WHERE t.kind = o.value AND "
          "json_extract(t.b, '$.v') > 100) FROM (SELECT 1 AS value FROM generate_series(1, 5)) o",
          "100;100;100;100;100");
}
END_TEST

/* There is no file for what finds no room in memory: then rows are read anew each time. */
START_TEST(a_query_for_each_row_needs_no_memory)
{
    DO("CREATE TABLE t(a INT, b);"
       "INSERT INTO t SELECT value, 'some text of row ' || value FROM generate_series(1, 30000)");
    GIVES("PRAGMA soft_heap_limit = 1000000", "1000000");
    GIVES("SELECT (SELECT b FROM t WHERE t.a = o.value) FROM generate_series(1, 5) o",
          "some text of row 1;some text of row 2;some text of row 3;some text of row 4;"
          "some text of row 5");
}
END_TEST

START_TEST(keys_lead_to_rows_through_views)
{
    DO("CREATE TABLE n(i INTEGER PRIMARY KEY, a, b); INSERT INTO n(i, a) SELECT value, value % "
       "3 FROM generate_series(1, 300)");
    DO("CREATE VIEW v AS SELECT i, a + 1 AS x FROM n WHERE a; CREATE VIEW w AS SELECT * FROM v");
    expect_plan("SELECT * FROM w WHERE i = 5", "SEARCH n USING INTEGER PRIMARY KEY");
    expect_plan("SELECT w.i FROM n o JOIN w ON w.i = o.a WHERE o.i = 5",
                "SEARCH n USING INTEGER PRIMARY KEY");
    expect_plan("WITH c AS (SELECT * FROM n) SELECT c.a FROM n o LEFT JOIN c ON c.i = o.a WHERE"
                " o.i = 5", "SEARCH n USING INTEGER PRIMARY KEY");
    expect_plan("SELECT * FROM (SELECT i, count(*) FROM n GROUP BY i) WHERE i = 5",
                "SEARCH n USING");
    expect_plan("SELECT * FROM (SELECT i FROM n UNION SELECT i FROM w) WHERE 5 = i",
                "SEARCH n USING");
    expect_plan("SELECT 1 FROM n, (SELECT r.b FROM n LEFT JOIN n r ON r.i = n.a) y WHERE y.b = i",
                "CO-ROUTINE y");
    expect_plan("SELECT 1 FROM n, (SELECT b FROM n WHERE (SELECT 1 FROM v WHERE x = a)) y",
                "CO-ROUTINE y");
    GIVES("SELECT * FROM w WHERE i BETWEEN 5 AND 7", "5|3;7|2");
}
END_TEST

START_TEST(a_select_in_from_answers_as_if_it_had_run_alone)
{
    DO("CREATE TABLE n(i INTEGER PRIMARY KEY, a, b); INSERT INTO n(i, a) SELECT value, value % "
       "3 FROM generate_series(1, 300)");
    GIVES("SELECT x FROM n LEFT JOIN (SELECT i k, 7 x FROM n WHERE a) ON k = i WHERE i IN (2, "
          "3) ORDER BY i", "7;NULL");
    GIVES("SELECT k FROM n LEFT JOIN (SELECT i k FROM n WHERE a) ON k = i WHERE i = 3", "NULL");
    GIVES("SELECT count(*) FROM n LEFT JOIN (SELECT DISTINCT a k FROM n) ON k = i WHERE k IS "
          "NULL", "298");
    GIVES("SELECT count(*) FROM (SELECT i FROM n ORDER BY i LIMIT 9) WHERE i > 5", "4");
    GIVES("SELECT r FROM (SELECT i, row_number() OVER (ORDER BY i) r FROM n) WHERE i = 5", "5");
    GIVES("SELECT c FROM (SELECT i, max(i), count(*) c FROM n GROUP BY a) WHERE i = 300", "100");
    GIVES("SELECT count(*) FROM (SELECT random() r FROM n) WHERE r <> r", "0");
    GIVES("SELECT count(*) FROM (SELECT json('{' || i) FROM n LIMIT 2)", "2");
    DO("CREATE TABLE s(t COLLATE NOCASE); INSERT INTO s VALUES ('a')");
    GIVES("SELECT u = t, t = u FROM s, (SELECT upper(t) u FROM s)", "0|1");
    GIVES("SELECT upper(t) = t, max(upper(t)) = t FROM s GROUP BY upper(t), t", "1|1");
}
END_TEST

START_TEST(chance_is_asked_once_for_each_row)
{
    DO("CREATE TABLE n(i INTEGER PRIMARY KEY, a, b); INSERT INTO n(i, a) SELECT value, value % "
       "3 FROM generate_series(1, 300)");
    GIVES("SELECT count(*) BETWEEN 1 AND 299 FROM n WHERE random() > 0", "1");
    GIVES("SELECT count(*) FROM n WHERE random() & 3 BETWEEN 2 AND 1", "0");
    GIVES("SELECT count(*) FROM n WHERE random() & 3 BETWEEN 0 AND 3", "300");
    GIVES("SELECT count(CASE random() & 1 WHEN 0 THEN 1 WHEN 1 THEN 1 END) FROM n", "300");
    GIVES("SELECT count(*) FROM n WHERE i = (random() & 255) + 1", "1");
    GIVES("SELECT count(DISTINCT (SELECT random() WHERE b IS NULL)) FROM n", "300");
    GIVES("WITH w AS MATERIALIZED (SELECT random() r) SELECT count(DISTINCT (SELECT r FROM w "
          "WHERE i)) FROM n", "1");
    DO("UPDATE n SET (a, b) = (SELECT x, x FROM (SELECT i || random() x))");
    GIVES("SELECT count(DISTINCT a), sum(a = b) FROM n", "300|300");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("plans");
    TCase *cases = tcase_create("plans");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, a_query_for_each_row_finds_its_rows_by_a_hash);
    tcase_add_test(cases, what_all_alternatives_say_leads_to_rows);
    tcase_add_test(cases, equal_columns_are_equal_to_what_one_of_them_is);
    tcase_add_test(cases, a_plan_may_be_json);
    tcase_add_test(cases, a_plan_tells_what_it_did);
    tcase_add_test(cases, texts_stay_as_long_as_their_batch);
    tcase_add_test(cases, rows_come_in_the_order_of_a_path);
    tcase_add_test(cases, what_runs_between_changes_sees_them);
    tcase_add_test(cases, functions_see_no_rows_that_another_condition_leaves_out);
    tcase_add_test(cases, a_query_for_each_row_needs_no_memory);
    tcase_add_test(cases, keys_lead_to_rows_through_views);
    tcase_add_test(cases, a_select_in_from_answers_as_if_it_had_run_alone);
    tcase_add_test(cases, chance_is_asked_once_for_each_row);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
