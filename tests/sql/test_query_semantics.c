/* SPDX-License-Identifier: Apache-2.0 */
/* test_query_semantics.c: corner cases of queries, with the results of SQLite 3.53. */
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define COUNT(list) (sizeof(list) / sizeof *(list))

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(i INT, s TEXT, r REAL); INSERT INTO t VALUES(3, '3', 3)");
}

START_TEST(distinct_in_a_recursive_cte_applies_to_each_input_row)
{
    GIVES("WITH c(n) AS (VALUES(1), (1) UNION ALL SELECT DISTINCT n + 1 FROM c, (VALUES(1), (2)) "
          "WHERE n < 3) SELECT n FROM c", "1;1;2;2;3;3");
    GIVES("WITH c(n) AS (VALUES(1), (2) UNION ALL SELECT DISTINCT 9 FROM c WHERE n < 3) "
          "SELECT n FROM c", "1;2;9;9");
    GIVES("WITH c(n) AS (VALUES(1), (2) UNION SELECT DISTINCT 9 FROM c) SELECT n FROM c", "1;2;9");
}
END_TEST

START_TEST(a_recursive_reference_has_the_affinity_of_the_compound)
{
    GIVES("WITH c(n) AS (SELECT i FROM t UNION ALL SELECT '1' FROM c WHERE n < 5 LIMIT 9) "
          "SELECT count(*) FROM c", "2");
    GIVES("WITH c(n) AS (SELECT i FROM t UNION ALL SELECT n + 1 FROM c WHERE n < '5' LIMIT 9) "
          "SELECT n FROM c", "3;4;5");
    GIVES("WITH c(n) AS (SELECT 3 UNION ALL SELECT i FROM c, t WHERE n = '3' LIMIT 2) "
          "SELECT count(*) FROM c", "2");
}
END_TEST

static const struct {
    const char *compound, *term, *matches;
} affinities[] = {
    {"SELECT s AS x FROM t UNION ALL SELECT 4", "x = 3", "0"},
    {"SELECT s AS x FROM t UNION ALL SELECT '4'", "x = 3", "1"},
    {"SELECT s AS x FROM t UNION SELECT NULL", "x = 3", "1"},
    {"SELECT s AS x FROM t UNION SELECT s || 'a' FROM t", "x = 3", "1"},
    {"SELECT s AS x FROM t EXCEPT SELECT upper('a')", "x = 3", "0"},
    {"SELECT i AS x FROM t UNION ALL SELECT s FROM t", "x = '3'", "1"},
    {"SELECT i AS x FROM t UNION SELECT CASE WHEN 'a' THEN 1 ELSE 2 END", "x = '3'", "1"},
    {"SELECT i AS x FROM t UNION SELECT CASE WHEN 1 THEN 1 ELSE 'a' END", "x = '3'", "0"},
    {"SELECT 4 AS x UNION SELECT i FROM t", "x = '4'", "1"},
    {"SELECT r AS x FROM t UNION SELECT 5", "x / 2 = 2.5", "1"},
    {"SELECT CAST(1 AS REAL) AS x UNION SELECT 5", "x / 2 = 2", "1"},
    {"VALUES(CAST(3 AS TEXT)), (4)", "column1 = 3", "0"},
    {"VALUES(CAST(3 AS TEXT)), ('4')", "column1 = 4", "1"}};

START_TEST(a_compound_keeps_an_affinity_only_if_all_arms_fit_it)
{
    const char *compound = affinities[_i].compound, *term = affinities[_i].term;
    char text[300];

    (void)snprintf(text, sizeof text, "SELECT count(*) FROM (%s) WHERE %s", compound, term);
    GIVES(text, affinities[_i].matches);
    (void)snprintf(text, sizeof text, "WITH c AS MATERIALIZED (%s) SELECT count(*) FROM c WHERE %s",
                   compound, term);
    GIVES(text, affinities[_i].matches);
    (void)snprintf(text, sizeof text, "CREATE VIEW v AS %s; SELECT count(*) FROM v WHERE %s",
                   compound, term);
    GIVES(text, affinities[_i].matches);
}
END_TEST

START_TEST(a_table_made_from_a_mixed_compound_converts_nothing)
{
    DO("CREATE VIEW v AS SELECT s, i FROM t UNION ALL SELECT 4, 5;"
       "CREATE TABLE u AS SELECT * FROM v");
    GIVES("SELECT typeof(s) FROM u", "text;integer");
    GIVES("SELECT type FROM pragma_table_info('v')", "BLOB;INT");
}
END_TEST

START_TEST(a_temporary_trigger_stays_on_its_table)
{
    DO("ATTACH ':memory:' AS side; CREATE TABLE side.u(a); CREATE TEMP TABLE log(a);"
       "CREATE TEMP TRIGGER g AFTER INSERT ON u BEGIN INSERT INTO log VALUES(new.a); END;"
       "CREATE TABLE main.u(a); CREATE TEMP TABLE u(a); ALTER TABLE side.u RENAME a TO b;"
       "INSERT INTO main.u VALUES(1); INSERT INTO temp.u VALUES(2); INSERT INTO side.u VALUES(3)");
    GIVES("SELECT a FROM log", "3");
    DO("PRAGMA writable_schema = ON; DROP TABLE temp.u;"
       "UPDATE sqlite_temp_schema SET sql = replace(sql, 'new.b', '-new.b') WHERE name = 'g';"
       "ALTER TABLE side.u RENAME TO t; INSERT INTO side.t VALUES(4); INSERT INTO t(i) VALUES(5)");
    GIVES("SELECT a FROM log; SELECT tbl_name FROM sqlite_temp_schema WHERE name = 'g'", "3;-4;t");
    GIVES("DETACH side; INSERT INTO t(i) VALUES(6); SELECT count(*) FROM log", "2");
}
END_TEST

/* Each statement changes two rows of u, and a trigger adds 1 to t.i before each change. */
static const struct {
    const char *statement, *rows;
} returned[] = {
    {"WITH c(n) AS (SELECT max(i) FROM t) UPDATE u SET a = n FROM c "
     "RETURNING a, (SELECT n FROM c)", "3|3;3|3"},
    {"WITH c(n) AS (SELECT max(i) FROM t), d AS (SELECT n FROM c) UPDATE u SET a = n FROM d "
     "RETURNING (SELECT n FROM d)", "3;3"},
    {"WITH c(n) AS (SELECT sum(a) FROM u) UPDATE u SET a = n FROM c "
     "RETURNING (SELECT n FROM c)", "30;30"},
    {"WITH c(n) AS MATERIALIZED (SELECT i FROM t) UPDATE u SET a = (SELECT n FROM c) "
     "RETURNING (SELECT n FROM c WHERE n = a)", "3;3"},
    {"WITH c(n) AS MATERIALIZED (SELECT a FROM u) DELETE FROM u WHERE EXISTS (SELECT * FROM c) "
     "RETURNING (SELECT sum(n) FROM c)", "30;30"},
    {"WITH c(n) AS (SELECT i FROM t) UPDATE u SET a = 0 RETURNING (SELECT n FROM c)", "4;4"},
    {"WITH c(n) AS (SELECT sum(a) FROM u) UPDATE u SET a = 0 RETURNING (SELECT n FROM c)", "20;20"},
    {"UPDATE u SET a = 0 RETURNING (SELECT i FROM t), (SELECT sum(a) FROM u)", "4|20;4|0"},
    {"INSERT INTO u VALUES(1, 0), (2, 0) ON CONFLICT DO UPDATE SET a = (SELECT i FROM t) "
     "RETURNING a", "3;3"}};

START_TEST(returning_does_not_recompute_a_cte)
{
    DO("CREATE TABLE u(k INTEGER PRIMARY KEY, a); INSERT INTO u VALUES(1, 10), (2, 20);"
       "CREATE TRIGGER g BEFORE UPDATE ON u BEGIN UPDATE t SET i = i + 1; END");
    GIVES(returned[_i].statement, returned[_i].rows);
}
END_TEST

START_TEST(a_pinned_cte_is_recomputed_by_the_next_execution)
{
    sdb_stmt *stmt;

    OK(sdb_stmt_prepare(sql, "WITH c(n) AS (SELECT max(i) FROM t) UPDATE t SET i = n + 1 FROM c "
                        "RETURNING (SELECT n FROM c)", SDB_SQL_WHOLE, &stmt, NULL));
    for (int64_t expected = 3; expected < 6; expected++) {
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), expected);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(views_and_triggers_have_no_root_page)
{
    DO("CREATE VIEW v AS SELECT 1; CREATE TRIGGER g AFTER DELETE ON t BEGIN SELECT 1; END");
    GIVES("SELECT name, rootpage > 0 FROM sqlite_schema ORDER BY name", "g|0;t|1;v|0");
}
END_TEST

START_TEST(a_null_schema_argument_means_any_schema)
{
    DO("CREATE INDEX x ON t(i)");
    GIVES("SELECT name FROM pragma_table_info('t', NULL)", "i;s;r");
    GIVES("SELECT name FROM pragma_index_list('t', NULL)", "x");
    GIVES("SELECT * FROM pragma_quick_check('t', NULL)", "ok");
    DO("ATTACH ':memory:' AS side; PRAGMA side.synchronous = 0; PRAGMA main.synchronous = 1");
    GIVES("SELECT * FROM pragma_synchronous(NULL), pragma_synchronous('side') AS s", "1|0");
}
END_TEST

START_TEST(ntile_reads_its_argument_once_for_each_partition)
{
    GIVES("SELECT ntile(column2) OVER (PARTITION BY column1 / 10 ORDER BY column1) "
          "FROM (VALUES(1, 2), (2, NULL), (3, 0), (11, 1), (12, 5))", "1;1;2;1;1");
    BALKS("SELECT ntile(column1) OVER (ORDER BY column1) FROM (VALUES(0), (1))", "ntile");
}
END_TEST

START_TEST(the_least_integer_may_have_separators_and_leading_zeros)
{
    GIVES("SELECT -9_223372036854775_808, -009223372036854775808",
          "-9223372036854775808|-9223372036854775808");
    GIVES("SELECT typeof(-9_223372036854775808.0), typeof(-9_223372036854775809), "
          "typeof(-9223372036854775808_0e-1)", "real|real|real");
}
END_TEST

START_TEST(a_table_function_without_arguments_is_empty)
{
    GIVES("SELECT value FROM main.json_each('[7]'); SELECT * FROM main.pragma_user_version", "7;0");
    BALKS("SELECT * FROM absent.json_each('[7]')", "no such table");
    DO("SELECT * FROM json_each; SELECT * FROM jsonb_tree(); SELECT * FROM pragma_index_info;"
       "SELECT * FROM pragma_table_info WHERE schema = 'main'");
    BALKS("SELECT * FROM generate_series", "wrong number of arguments to function");
    BALKS("SELECT * FROM json_each WHERE json IN ('[1]', '[2]')",
          "wrong number of arguments to function");
}
END_TEST

START_TEST(jsonb_each_returns_containers_as_jsonb)
{
    GIVES("SELECT quote(value), type FROM jsonb_each('[[1], \"x\"]')", "X'2B1331'|array;'x'|text");
    GIVES("SELECT fullkey, typeof(value), typeof(json) FROM jsonb_tree(jsonb('{\"a\":[1]}'))",
          "$|blob|blob;$.a|blob|blob;$.a[0]|integer|blob");
}
END_TEST

static const char *const uses_of_a_collation[] = {
    "SELECT i COLLATE nope = 1 FROM t", "SELECT 'a' < (s COLLATE nope || 'b') FROM t",
    "SELECT s COLLATE nope IN ('a', 'b') FROM t", "SELECT 'a' IN (SELECT s COLLATE nope FROM t)",
    "SELECT s COLLATE nope BETWEEN 1 AND 2 FROM t", "SELECT max(i COLLATE nope) FROM t",
    "SELECT CASE i WHEN 1 COLLATE nope THEN 2 END FROM t", "SELECT DISTINCT i COLLATE nope FROM t",
    "SELECT count(DISTINCT i COLLATE nope) FROM t", "SELECT i COLLATE nope FROM t ORDER BY 1",
    "SELECT i FROM t GROUP BY +(i COLLATE nope)", "SELECT 1 COLLATE nope UNION SELECT 2",
    "SELECT rank() OVER (ORDER BY i COLLATE nope) FROM t", "SELECT * FROM (SELECT 1 COLLATE nope)",
    "SELECT group_concat(i ORDER BY i COLLATE nope) FROM t",
    "WITH c AS (SELECT 1 COLLATE nope) SELECT * FROM c",
    "CREATE INDEX x ON t(i) WHERE s COLLATE nope = 'a'"};

START_TEST(an_unknown_collation_fails_only_where_it_is_used)
{
    GIVES("SELECT s COLLATE nope, length(s COLLATE nope), s COLLATE nope IS NULL, "
          "'a' COLLATE nope COLLATE nocase = 'A', 'a' COLLATE nocase = 'A' COLLATE nope FROM t",
          "3|1|0|1|1");
    GIVES("SELECT sum(i COLLATE nope) FROM t UNION ALL SELECT 'a' COLLATE nope", "3;a");
    for (size_t i = 0; i < COUNT(uses_of_a_collation); i++)
        BALKS(uses_of_a_collation[i], "no such collation sequence: nope");
}
END_TEST

START_TEST(group_by_and_order_by_may_name_outer_columns)
{
    DO("CREATE TABLE u(a PRIMARY KEY); INSERT INTO u VALUES(1), (2), (3)");
    GIVES("SELECT (SELECT count(*) FROM u GROUP BY o.a) FROM u o", "3;3;3");
    GIVES("SELECT (SELECT count(*) FROM u GROUP BY a > o.a ORDER BY a > o.a) FROM u o", "1;2;3");
    GIVES("SELECT (SELECT o.a + max(a) FROM u GROUP BY o.a, a ORDER BY a DESC) FROM u o", "4;5;6");
    GIVES("SELECT (SELECT a FROM u ORDER BY abs(a - o.a)) FROM u o", "1;2;3");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("query_semantics");
    TCase *cases = tcase_create("query_semantics");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, distinct_in_a_recursive_cte_applies_to_each_input_row);
    tcase_add_test(cases, a_recursive_reference_has_the_affinity_of_the_compound);
    tcase_add_loop_test(cases, a_compound_keeps_an_affinity_only_if_all_arms_fit_it, 0,
                        COUNT(affinities));
    tcase_add_test(cases, a_table_made_from_a_mixed_compound_converts_nothing);
    tcase_add_test(cases, a_temporary_trigger_stays_on_its_table);
    tcase_add_loop_test(cases, returning_does_not_recompute_a_cte, 0, COUNT(returned));
    tcase_add_test(cases, a_pinned_cte_is_recomputed_by_the_next_execution);
    tcase_add_test(cases, views_and_triggers_have_no_root_page);
    tcase_add_test(cases, a_null_schema_argument_means_any_schema);
    tcase_add_test(cases, ntile_reads_its_argument_once_for_each_partition);
    tcase_add_test(cases, the_least_integer_may_have_separators_and_leading_zeros);
    tcase_add_test(cases, a_table_function_without_arguments_is_empty);
    tcase_add_test(cases, jsonb_each_returns_containers_as_jsonb);
    tcase_add_test(cases, an_unknown_collation_fails_only_where_it_is_used);
    tcase_add_test(cases, group_by_and_order_by_may_name_outer_columns);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
