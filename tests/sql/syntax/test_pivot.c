/* SPDX-License-Identifier: Apache-2.0 */
/* test_pivot.c: PIVOT, UNPIVOT and UNION BY NAME. */
#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(city, year, n);"
       "INSERT INTO t VALUES ('a', 2000, 1), ('a', 2000, 2), ('a', 2010, 4), ('b', 2010, 8);"
       "CREATE TABLE w(id, jan, feb); INSERT INTO w VALUES (1, 10, NULL), (2, 30, 40)");
}

START_TEST(values_become_columns)
{
    GIVES("PIVOT t ON year IN (2000, 2010 AS late) USING sum(n) ORDER BY late", "a|3|4;b|NULL|8");
    GIVES("SELECT \"2000_s\", \"2000_max(n) + 1\" FROM t PIVOT (sum(n) AS s, max(n) + 1 "
          "FOR year IN (2000)) p WHERE p.city = 'a'", "3|3");
    GIVES("SELECT a, b FROM (PIVOT t ON city IN (a, 'b') GROUP BY year) ORDER BY year", "2|0;1|1");
    DO("CREATE VIEW v AS PIVOT t ON year IN (2010) USING sum(n); ALTER TABLE t RENAME n TO m");
    GIVES("SELECT * FROM v ORDER BY 1", "a|4;b|8");
    BALKS("PIVOT t ON year USING sum(m)", "write ON year IN");
    BALKS("PIVOT t ON year IN (1) USING m", "needs an aggregate");
}
END_TEST

START_TEST(columns_become_rows)
{
    GIVES("UNPIVOT w ON jan, feb", "1|jan|10;2|jan|30;2|feb|40");
    GIVES("SELECT m, x FROM (UNPIVOT w ON jan AS first INTO NAME m VALUE x)", "first|10;first|30");
    GIVES("SELECT id, x FROM w UNPIVOT INCLUDE NULLS (x FOR m IN (jan, feb)) u WHERE u.m = 'feb'",
          "1|NULL;2|40");
    GIVES("SELECT * FROM w UNPIVOT (x FOR m IN (jan, feb)) PIVOT (sum(x) FOR m IN (jan, feb)) "
          "ORDER BY 1", "1|10|NULL;2|30|40");
    BALKS("UNPIVOT w ON jan + 1", "takes column names");
    BALKS("UNPIVOT w ON march", "no such column: march");
}
END_TEST

START_TEST(the_words_remain_names)
{
    DO("CREATE TABLE pivot(unpivot, merge, truncate, type); INSERT INTO pivot VALUES (1, 2, 3, 4)");
    GIVES("SELECT (unpivot + merge)::int, truncate type FROM (pivot unpivot)", "3|3");
    GIVES("SELECT pivot.b FROM (VALUES (1, 2)) pivot(a, b)", "2");
}
END_TEST

START_TEST(unions_match_names)
{
    GIVES("SELECT 1 AS a, 2 AS b UNION ALL BY NAME SELECT 3 AS c, 4 AS A UNION BY NAME "
          "SELECT 1 AS a, 2 AS b ORDER BY c DESC", "4|NULL|3;1|2|NULL");
    GIVES("WITH u AS (SELECT id FROM w UNION ALL BY NAME SELECT * FROM t) "
          "SELECT sum(id), sum(n), count(*) FROM u", "3|15|6");
    BALKS("SELECT 1 EXCEPT BY NAME SELECT 1", "BY NAME except after UNION");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pivot");
    TCase *cases = tcase_create("all");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, values_become_columns);
    tcase_add_test(cases, columns_become_rows);
    tcase_add_test(cases, the_words_remain_names);
    tcase_add_test(cases, unions_match_names);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
