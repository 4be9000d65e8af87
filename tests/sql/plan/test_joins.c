/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_joins.c: tables that are joined by a hash, lists that lead to rows, and the order in which
 * tables are joined.
 */
#include <stdio.h>
#include <string.h>

#include "index/kv/core/above.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"
#include "tests/sql/sql_memory.h"

static void fill(void)
{
    DO("CREATE TABLE city(id INTEGER PRIMARY KEY, name TEXT, land TEXT COLLATE NOCASE, size);"
       "INSERT INTO city SELECT value, 'city ' || value, 'L' || (value % 20), value * 1.0 "
       "FROM generate_series(1, 3000);"
       "CREATE INDEX by_land ON city(land, name);"
       "CREATE TABLE trip(id INTEGER PRIMARY KEY, of INT, goal REAL, note);"
       "INSERT INTO trip SELECT value, value % 4000, value % 3500, 'note ' || value "
       "FROM generate_series(1, 30000)");
}

static const char *plan_of(const char *query)
{
    char text[1000];

    (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN %s", query);
    return sql_rows(sql, text);
}

#define PLAN_HAS(query, words) ck_assert_msg(strstr(plan_of(query), words), "%s", plan_of(query))

START_TEST(a_hash_finds_what_is_equal)
{
    fill();
    PLAN_HAS("SELECT * FROM trip JOIN city ON city.id = of", "HASH FOR JOIN");
    GIVES("SELECT count(*), sum(city.id) FROM trip JOIN city ON city.id = of", "23000|33511500");
    GIVES("SELECT count(*) FROM trip JOIN city ON size = of", "23000"); /* 1.0 = 1 */
    GIVES("SELECT count(*) FROM trip JOIN city ON city.id = goal", "26000"); /* 1 = 1.0 */
    GIVES("SELECT count(*) FROM trip JOIN city ON name = 'city ' || of", "23000");
    GIVES("SELECT count(*), count(name) FROM trip LEFT JOIN city ON size = of", "30000|23000");
    GIVES("SELECT count(*), count(name) FROM trip LEFT JOIN city ON size = of AND goal > 100 "
          "AND name <> 'city 7'", "30000|22288");
    GIVES("SELECT count(*) FROM trip a JOIN trip b ON a.of = b.of AND a.goal = b.goal", "34000");
    GIVES("SELECT a.id, b.id FROM trip a JOIN trip b ON a.of = b.of WHERE a.id = 3 ORDER BY 2 "
          "LIMIT 2", "3|3;3|4003");
    GIVES("WITH a(x) AS (VALUES(1), (NULL), ('1'), (2.0)), b(y) AS (VALUES(1), (1), (NULL), (2)) "
          "SELECT x, y FROM a JOIN b ON x = y", "1|1;1|1;2.0|2");
}
END_TEST

/* So many that they are fetched ahead; some keys have more rows than that is done for. */
START_TEST(rows_that_share_keys_among_very_many_come_once_and_in_order)
{
    const char *join = "SELECT count(*), count(b.n), sum(b.n), sum(b.n > coalesce(before, 0)) FROM "
                       "(SELECT b.n, lag(b.n) OVER (PARTITION BY a.k) AS before FROM a LEFT JOIN b "
                       "ON a.k = b.k) AS b";

    DO("CREATE TABLE a AS SELECT value AS k FROM generate_series(0, 49999);"
       "CREATE TABLE b AS SELECT value AS n, iif(value % 100, value % 40000, value % 700) AS k "
       "FROM generate_series(1, 120000)");
    PLAN_HAS(join, "HASH FOR JOIN");
    GIVES(join, "130393|120000|7200060000|120000");
    GIVES("SELECT count(*), sum(c), max(c) FROM (SELECT count(*) AS c FROM b GROUP BY k, k + 1)",
          "39607|120000|172");
}
END_TEST

/* Few rows of each batch find another one: their texts stay when the next batch is read. */
START_TEST(texts_of_rows_that_seldom_match_are_right)
{
    fill();
    GIVES("SELECT count(*), sum(note = 'note ' || trip.id), sum(name = 'city ' || of) "
          "FROM trip JOIN city ON size = of WHERE name LIKE '%77%'", "437|437|437");
}
END_TEST

START_TEST(a_list_leads_to_rows)
{
    fill();
    PLAN_HAS("SELECT * FROM city WHERE id IN (1, 2)", "SEARCH city USING INTEGER PRIMARY KEY");
    PLAN_HAS("SELECT * FROM city WHERE id = 1 OR 2 = id", "SEARCH city USING INTEGER PRIMARY KEY");
    PLAN_HAS("SELECT * FROM city WHERE land = 'l1' AND name IN ('a', 'b')",
             "by_land (land=? AND name=?)");
    PLAN_HAS("SELECT * FROM city WHERE id IN (SELECT of FROM trip WHERE id < 5)",
             "SEARCH city USING INTEGER PRIMARY KEY");
    GIVES("SELECT id FROM city WHERE id IN (7, 5, '7', 5.0, NULL, 'x', 9999)", "5;7");
    GIVES("SELECT id FROM city WHERE id = 7 OR id = '5' OR id = 7.0", "5;7");
    GIVES("SELECT count(*) FROM city WHERE land IN ('l1', 'L1', 'l2')", "300");
    GIVES("SELECT id FROM city WHERE land = 'l1' AND name IN ('city 1', 'city 21', 'city 2')",
          "1;21");
    GIVES("SELECT name FROM city WHERE id IN (SELECT of FROM trip WHERE id IN (3, 4003, 4))",
          "city 3;city 4");
    GIVES("SELECT count(*) FROM trip JOIN city ON city.id = of WHERE of IN (3, 4) AND "
          "city.id IN (4, 5)", "8");
    GIVES("SELECT t.id, c.id FROM trip t LEFT JOIN city c ON c.id = of AND c.id IN (1, 2) "
          "WHERE t.id IN (1, 3)", "1|1;3|NULL");
    GIVES("SELECT count(*) FROM city WHERE id NOT IN (1, 2)", "2998");
    GIVES("SELECT count(*) FROM city WHERE size IN (1, 2, '3', 4.0, 5, 6, 7, 8, 9, 10, 11, 12, 13, "
          "14, 15, 16, 17, 18, 'x')", "17");
    GIVES("SELECT count(*), sum(name NOT IN ('city 1', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i', "
          "'j', 'k', 'l', 'm', 'n', 'o', 'p', 'q', 'r', NULL) IS NULL) FROM city", "3000|2999");
    GIVES("DELETE FROM city WHERE id IN (1, 2, 2); UPDATE city SET size = 0 WHERE id = 3 OR id = 4;"
          "SELECT count(*), sum(size = 0) FROM city", "2998|2");
}
END_TEST

START_TEST(each_side_of_an_or_leads_to_rows)
{
    fill();
    DO("INSERT INTO city VALUES(5000, 'none', NULL, 0), (5001, 'void', NULL, 1)");
    PLAN_HAS("SELECT * FROM city WHERE id = 1 OR land = 'l2'", "USING INDEX by_land");
    PLAN_HAS("SELECT * FROM city WHERE id = 1 OR size = 2", "0|SCAN city");
    GIVES("SELECT id FROM city WHERE id = 21 OR id BETWEEN 3 AND 4 OR (land = 'l1' AND name = "
          "'city 21') OR land IS NULL", "3;4;21;5000;5001");
    GIVES("SELECT c.id, t.id FROM trip t JOIN city c ON c.id = of WHERE c.id = 7 OR c.land = 'l7' "
          "AND c.name = 'city 27' ORDER BY 2 LIMIT 3", "7|7;27|27;7|4007");
    GIVES("SELECT count(*) FROM city WHERE id IN (1, 2) OR land = 'l1'", "151");
    GIVES("UPDATE city SET size = -1 WHERE id = 1 OR land = 'l1'; SELECT sum(size = -1) FROM city",
          "150");
    PLAN_HAS("SELECT * FROM city WHERE land IS NULL", "SEARCH city USING INDEX by_land (land=?)");
    GIVES("SELECT id FROM city WHERE land IS NULL AND name IS 'void'", "5001");
    DO("CREATE TABLE u(a UNIQUE, b); INSERT INTO u VALUES(NULL, 1), (NULL, 2), (3, 3)");
    GIVES("SELECT b FROM u WHERE a IS NULL; SELECT b FROM u WHERE a = NULL", "1;2");
    DO("CREATE TABLE v(a REAL UNIQUE); INSERT INTO v VALUES(3175546974276630385)");
    GIVES("SELECT count(*) FROM v WHERE 3175546974276630385 < a; SELECT count(*) FROM v WHERE "
          "3175546974276630385 = a OR a < 3175546974276630385", "1;0");
    GIVES("SELECT b FROM u WHERE rowid IS 3; SELECT b FROM u WHERE rowid IS NULL", "3");
}
END_TEST

/* Each value is looked for as the column has it, whatever parameters have. */
START_TEST(a_list_of_parameters_is_read_when_it_runs)
{
    sdb_stmt *stmt;

    fill();
    OK(sdb_stmt_prepare(sql, "SELECT count(*) FROM city WHERE id IN (?, ?)", SDB_SQL_WHOLE, &stmt,
                        NULL));
    for (int i = 1; i < 4; i++) {
        OK(sdb_stmt_bind_int(stmt, 1, i));
        OK(sdb_stmt_bind_text(stmt, 2, "3", 1));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), i == 3 ? 1 : 2);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

/* What few rows are left of by a condition comes first, whatever the condition is. */
START_TEST(a_sample_tells_what_a_condition_leaves)
{
    fill();
    DO("CREATE TABLE guide(id INTEGER PRIMARY KEY, city INT, name TEXT);"
       "INSERT INTO guide SELECT value, value % 3000 + 1, 'g' || value "
       "FROM generate_series(1, 60000); CREATE INDEX guide_city ON guide(city)");
    PLAN_HAS("SELECT * FROM city JOIN guide ON guide.city = city.id WHERE city.name LIKE '%99%' "
             "AND length(city.land) > 2", "1|0|0|SCAN city;2|0|0|SEARCH guide USING INDEX");
    PLAN_HAS("SELECT * FROM city JOIN guide ON guide.city = city.id WHERE city.name LIKE '%'",
             "HASH FOR JOIN");
    GIVES("SELECT count(*) FROM city JOIN guide ON guide.city = city.id "
          "WHERE city.name LIKE '%99%' AND length(city.land) > 2", "1140");
}
END_TEST

/* A statement that was prepared for few rows is planned anew when there are many. */
START_TEST(a_plan_grows_with_its_tables)
{
    uint64_t pages;
    sdb_stmt *stmt;

    DO("CREATE TABLE a(id INTEGER PRIMARY KEY, x INT); CREATE TABLE b(x INT, y);"
       "CREATE INDEX b_x ON b(x); INSERT INTO b VALUES(1, 1), (2, 2);"
       "INSERT INTO a SELECT value, value FROM generate_series(1, 2000)");
    OK(sdb_stmt_prepare(sql, "SELECT count(y) FROM a JOIN b ON b.x = a.x WHERE id <= ?",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_bind_int(stmt, 1, 2));
    DO("INSERT INTO b SELECT value, value FROM generate_series(3, 100000)");
    for (int i = 0; i < 70; i++) {
        pages = sdb__db_pages(db);
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
        sdb_stmt_reset(stmt);
    }
    ck_assert_uint_lt(sdb__db_pages(db) - pages, 60);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(many_tables_are_joined_in_some_order)
{
    char text[3000];
    int size = snprintf(text, sizeof text, "SELECT count(*) FROM n n0");

    DO("CREATE TABLE n(a INTEGER PRIMARY KEY, b INT); INSERT INTO n SELECT value, value + 1 "
       "FROM generate_series(1, 300)");
    for (int i = 1; i < 40; i++)
        size += snprintf(text + size, sizeof text - (size_t)size, " JOIN n n%d ON n%d.b = n%d.a", i,
                         i - 1, i);
    GIVES(text, "261");
}
END_TEST

START_TEST(recursion_may_have_several_ways)
{
    GIVES("WITH RECURSIVE edge(a, b) AS (VALUES(1, 2), (2, 3), (5, 4)), near(x) AS (SELECT 3 UNION "
          "SELECT a FROM edge, near WHERE b = x UNION SELECT b FROM edge, near WHERE a = x) "
          "SELECT x FROM near ORDER BY 1", "1;2;3");
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                                          "FROM n WHERE i < 3 UNION ALL SELECT 4) SELECT * FROM n"),
                                 "come last"));
    /* no end but the LIMIT */
    GIVES("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n), t(x) AS (VALUES(3), "
          "(5)) SELECT i FROM n JOIN t ON x = i LIMIT 2", "3;5");
}
END_TEST

START_TEST(a_lateral_select_sees_the_rows_before_it)
{
    DO("CREATE TABLE who(id INTEGER PRIMARY KEY, name); CREATE TABLE sold(who INT, sum INT);"
       "INSERT INTO who VALUES(1, 'ann'), (2, 'bob'), (3, 'cy');"
       "INSERT INTO sold VALUES(1, 10), (2, 5), (1, 30), (2, 7), (1, 20)");
    GIVES("SELECT name, x.sum FROM who, LATERAL (SELECT sum FROM sold WHERE who = who.id "
          "ORDER BY sum DESC LIMIT 2) x ORDER BY 1, 2", "ann|20;ann|30;bob|5;bob|7");
    GIVES("SELECT name, n FROM who LEFT JOIN LATERAL (SELECT sum * 2 AS n FROM sold WHERE who = "
          "who.id) ON n > 20 ORDER BY 1, 2", "ann|40;ann|60;bob|NULL;cy|NULL");
    GIVES("SELECT a, b, c FROM (SELECT 1 AS a UNION SELECT 2), LATERAL (SELECT a * 10 AS b), "
          "LATERAL (SELECT a + b AS c WHERE a > 1)", "2|20|22");
    GIVES("SELECT (SELECT group_concat(y) FROM sold, LATERAL (SELECT sum + who.id AS y) WHERE "
          "who = who.id) FROM who", "11,31,21;7,9;NULL");
    GIVES("SELECT count(*) FROM LATERAL (SELECT 1), who a JOIN who b JOIN LATERAL (SELECT b.id "
          "WHERE a.id > b.id) WHERE a.name <> 'bob'", "2");
    GIVES("SELECT * FROM who RIGHT JOIN LATERAL (SELECT who.id) ON 1", "SDB_INVALID: line 1, "
          "column 30: LATERAL references tables to its left, so it cannot be the right side of a "
          "RIGHT or FULL JOIN");
    GIVES("SELECT * FROM LATERAL (SELECT who.id), who",
          "SDB_INVALID: line 1, column 31: no such column: who.id");
    GIVES("CREATE TABLE lateral(lateral); INSERT INTO lateral VALUES(7); "
          "SELECT lateral.lateral FROM who, lateral LIMIT 1", "7");
}
END_TEST

START_TEST(a_compound_in_an_expression_is_compared_as_its_last_select)
{
    DO("CREATE TABLE kinds(i INT, n TEXT COLLATE NOCASE); INSERT INTO kinds VALUES(1, 'A')");
    GIVES("SELECT '1' IN (SELECT i FROM kinds UNION SELECT 5), "
          "'1' IN (SELECT 5 UNION SELECT i FROM kinds)", "0|1");
    GIVES("SELECT 'a' IN (SELECT n FROM kinds UNION SELECT 'x'), "
          "'a' IN (SELECT 'x' UNION SELECT n FROM kinds)", "0|1");
    GIVES("SELECT '1' = (SELECT 5 UNION SELECT i FROM kinds), "
          "'1' IN (VALUES(2), (CAST(1 AS INT)))", "1|1");
    DO("CREATE TABLE sought(k TEXT PRIMARY KEY, v);"
       "INSERT INTO sought SELECT '0' || value, 1 FROM generate_series(1, 999)");
    GIVES("SELECT k FROM sought WHERE k IN (SELECT 'x' UNION SELECT i FROM kinds)", "01");
    GIVES("SELECT k FROM sought WHERE (k, v) IN (SELECT 'x', 1 UNION SELECT i, 1 FROM kinds)",
          "01");
}
END_TEST

START_TEST(the_star_of_a_table_has_its_own_values_before_a_right_join)
{
    DO("CREATE TABLE ja(x, y); CREATE TABLE jb(x, z); CREATE TABLE jc(x);"
       "INSERT INTO ja VALUES(1, 1); INSERT INTO jb VALUES(2, 2); INSERT INTO jc VALUES(3)");
    GIVES("SELECT ja.*, ja.x FROM ja RIGHT JOIN jb USING (x)", "NULL|NULL|NULL");
    GIVES("SELECT ja.*, jb.* FROM ja NATURAL FULL JOIN jb", "1|1|NULL|NULL;NULL|NULL|2|2");
    GIVES("SELECT jb.* FROM ja LEFT JOIN jb USING (x) RIGHT JOIN jc USING (x)", "NULL|NULL");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("joins");
    TCase *cases = tcase_create("joins");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, a_hash_finds_what_is_equal);
    tcase_add_test(cases, texts_of_rows_that_seldom_match_are_right);
    tcase_add_test(cases, rows_that_share_keys_among_very_many_come_once_and_in_order);
    tcase_add_test(cases, a_list_leads_to_rows);
    tcase_add_test(cases, each_side_of_an_or_leads_to_rows);
    tcase_add_test(cases, a_list_of_parameters_is_read_when_it_runs);
    tcase_add_test(cases, a_sample_tells_what_a_condition_leaves);
    if (suite_runs_large_cases())
        tcase_add_test(cases, a_plan_grows_with_its_tables);
    tcase_add_test(cases, many_tables_are_joined_in_some_order);
    tcase_add_test(cases, recursion_may_have_several_ways);
    tcase_add_test(cases, a_lateral_select_sees_the_rows_before_it);
    tcase_add_test(cases, a_compound_in_an_expression_is_compared_as_its_last_select);
    tcase_add_test(cases, the_star_of_a_table_has_its_own_values_before_a_right_join);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
