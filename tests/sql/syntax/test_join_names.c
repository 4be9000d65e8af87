/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_join_names.c: names in joins, collations in compounds, and row values. The results are those
 * of SQLite 3.54, and in the standard dialect those of DuckDB and PostgreSQL.
 */
#include <sdb/connection.h>
#include <stdio.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define OFFER "stock LEFT JOIN (product JOIN price USING (sku))"
#define ON_SKU " ON product.sku = stock.sku"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE stock(sku INT, quantity INT); INSERT INTO stock VALUES (10, 4), (20, 6);"
       "CREATE TABLE product(sku INT, name TEXT);"
       "INSERT INTO product VALUES (20, 'bolt'), (30, 'nut');"
       "CREATE TABLE price(sku INT, cents INT); INSERT INTO price VALUES (40, 99), (20, 15);"
       "CREATE TABLE one(n INT); INSERT INTO one VALUES (1);"
       "CREATE TABLE folded(tag TEXT COLLATE NOCASE); INSERT INTO folded VALUES ('red'), ('RED');"
       "CREATE TABLE plain(tag TEXT); INSERT INTO plain VALUES ('Red')");
}

static const char *column_names(const char *query)
{
    char text[512];

    (void)snprintf(text, sizeof text, "DROP VIEW IF EXISTS named; CREATE VIEW named AS %s;"
                   "SELECT name FROM pragma_table_info('named')", query);
    return sql_rows(sql, text);
}

START_TEST(parentheses_show_the_tables_and_rowids_inside)
{
    GIVES("SELECT price.rowid FROM " OFFER ON_SKU " WHERE cents", "2");
    GIVES("SELECT product.name, offer.cents FROM " OFFER " AS offer" ON_SKU " WHERE cents",
          "bolt|15");
    GIVES("SELECT price.* FROM " OFFER " AS offer" ON_SKU " WHERE cents", "20|15");
    GIVES("SELECT p.rowid FROM one, (price) AS p WHERE cents = 15", "2");
    GIVES("SELECT * FROM one, (product JOIN price USING (sku))", "1|20|bolt|15");
    BALKS("SELECT json FROM one, (price, json_each('[1]'))", "no such column: json");
}
END_TEST

START_TEST(sqlite_names_and_orders_the_columns_in_parentheses)
{
    ck_assert_str_eq(column_names("/* sdb:standard */ SELECT n, unnest({a: 1, b: 2, c: 3}), sku "
                                  "FROM one, stock FULL JOIN price USING (sku)"), "n;a;b;c;sku");
    ck_assert_str_eq(column_names("SELECT * FROM one, (product JOIN price ON 1)"),
                     "n;sku;name;sku:1;cents");
    ck_assert_str_eq(column_names("SELECT * FROM one, ((SELECT name, sku FROM product) "
                                  "JOIN price USING (sku))"), "n;sku;name;cents");
    ck_assert_str_eq(column_names("SELECT * FROM (product JOIN price ON 1), one"),
                     "sku;name;sku:1;cents;n");
    GIVES("SELECT sum(sku) FROM (SELECT price.sku FROM one, (product JOIN price ON 1))", "120");
    GIVES("CREATE TABLE made AS SELECT N FROM one; SELECT name FROM pragma_table_info('made')",
          "n");
    GIVES("SELECT oid FROM (SELECT oid FROM one)", "1");
    GIVES("SELECT sum(sku) FROM (SELECT \"sku\" FROM stock FULL JOIN price USING (sku))", "70");
}
END_TEST

START_TEST(ambiguous_names_are_refused)
{
    BALKS("SELECT rowid FROM stock, price", "ambiguous column name: rowid");
    BALKS("SELECT rowid FROM (SELECT 1), (stock, price)", "ambiguous column name: rowid");
    BALKS("SELECT json FROM json_each('[1]'), json_each('[2]')", "ambiguous column name: json");
    BALKS("SELECT 1 FROM stock, product RIGHT JOIN price USING (sku)",
          "ambiguous reference to sku in USING()");
    BALKS("SELECT * FROM stock AS a, price AS a", "ambiguous column name: a.sku");
    GIVES("SELECT rowid FROM one, (SELECT 2)", "1");
    GIVES("SELECT count(*) FROM stock, product JOIN price USING (sku)", "2");
}
END_TEST

START_TEST(views_keep_the_names_that_only_sqlite_refuses)
{
    static const char *const queries[][2] = {
        {"SELECT sku FROM one, (one AS o, (product JOIN price USING (sku)))", "20"},
        {"SELECT sku FROM one, (product CROSS JOIN one AS o JOIN price USING (sku))", "20"},
        {"SELECT count(*) FROM one, (product JOIN price USING (sku), stock)", "2"},
        {"SELECT j.* FROM one, (product JOIN price USING (sku)) AS j", "20|bolt|15"},
        {"SELECT * FROM (product JOIN price ON price.sku = product.sku) AS j", "20|bolt|20|15"}};
    char text[256];

    BALKS(queries[_i][0], _i == 3 ? "no such table: j" : "ambiguous column name: sku");
    (void)snprintf(text, sizeof text, "CREATE VIEW v AS %s; SELECT * FROM v", queries[_i][0]);
    GIVES(text, queries[_i][1]);
}
END_TEST

START_TEST(a_materialized_view_keeps_its_stored_columns)
{
    static const char ambiguous[] =
        "CREATE MATERIALIZED VIEW m AS SELECT rowid AS r FROM product JOIN price USING (sku)";

    BALKS(ambiguous, "ambiguous column name");
    DO("BEGIN; PRAGMA loading_dump = ON");
    DO(ambiguous);
    GIVES("COMMIT; INSERT INTO price VALUES (30, 1); SELECT r FROM m ORDER BY r", "1;2");
    GIVES("REINDEX; REFRESH MATERIALIZED VIEW m; SELECT r FROM m ORDER BY r", "1;2");
    GIVES("CREATE MATERIALIZED VIEW n REFRESH ON DEMAND AS SELECT *, price.rowid FROM one, "
          "((SELECT name, sku FROM product) JOIN price USING (sku));"
          "SELECT name FROM pragma_table_info('n')", "n;name;sku;cents;_ROWID_");
}
END_TEST

/* Release 0.6.0 accepted these queries. A dump restores the rows as this test does. */
START_TEST(an_on_demand_view_keeps_its_rows_if_a_name_is_now_refused)
{
    static const char *const queries[][2] = {
        {"SELECT rowid FROM product, price", "ambiguous column name"},
        {"SELECT sku FROM (product CROSS JOIN price) AS j", "ambiguous column name: sku"},
        {"SELECT j.\"sku:1\" FROM (product CROSS JOIN price) AS j", "no such column: j.sku:1"},
        {"SELECT stock.sku FROM stock, (stock CROSS JOIN one) AS j", "ambiguous column name"},
        {"SELECT rowid FROM (SELECT oid FROM product)", "no such column: rowid"},
        {"SELECT 1 FROM stock, product RIGHT JOIN price USING (sku)", "ambiguous"},
        {"SELECT * FROM v", "ambiguous column name: sku"}};
    char text[256];

    DO("CREATE VIEW v AS SELECT sku FROM (product CROSS JOIN price) AS j");
    (void)snprintf(text, sizeof text, "CREATE MATERIALIZED VIEW m REFRESH ON DEMAND AS %s",
                   queries[_i][0]);
    BALKS(text, "materialized view");
    (void)snprintf(text, sizeof text, "CREATE DEFERRED MATERIALIZED VIEW m REFRESH ON DEMAND AS %s",
                   queries[_i][0]);
    DO(text);
    DO("REFRESH MATERIALIZED VIEW m INSERT VALUES (7)");
    BALKS("REFRESH MATERIALIZED VIEW m", queries[_i][1]);
    GIVES("SELECT * FROM m", "7");
    GIVES("CREATE MATERIALIZED VIEW n REFRESH ON DEMAND AS SELECT * FROM m; SELECT * FROM n", "7");
    BALKS("CREATE DEFERRED MATERIALIZED VIEW o REFRESH ON DEMAND AS SELECT missing FROM m",
          "no such column: missing");
}
END_TEST

START_TEST(conversion_reports_joins_that_the_dialects_read_differently)
{
    DO("CREATE VIEW v AS SELECT * FROM one, (product JOIN price USING (sku));"
       "CREATE VIEW w AS SELECT cents FROM stock, product JOIN price USING (sku)");
    BALKS("ALTER TABLE v SET DIALECT standard", "another order");
    BALKS("ALTER TABLE w SET DIALECT standard", "before a comma");
}
END_TEST

START_TEST(a_merged_column_has_the_value_of_the_preserved_side)
{
    if (_i) DO("PRAGMA dialect = standard");
    GIVES("SELECT sku, name FROM stock RIGHT JOIN (product LEFT JOIN price USING (sku)) "
          "USING (sku) ORDER BY name", "20|bolt;30|nut");
    GIVES("SELECT sku FROM stock FULL JOIN (product FULL JOIN price USING (sku)) USING (sku) "
          "ORDER BY 1", "10;20;30;40");
    GIVES("SELECT count(sku), count(s) FROM (SELECT sku, stock.sku AS s FROM stock "
          "NATURAL RIGHT JOIN price)", "2|1");
    GIVES("SELECT count(sku) FROM (SELECT stock.* FROM stock RIGHT JOIN price USING (sku))", "1");
    GIVES("SELECT count(*) FROM folded FULL JOIN plain USING (tag) JOIN plain p USING (tag)", "2");
    GIVES("SELECT count(*) FROM folded FULL JOIN plain USING (tag) WHERE tag = 'rEd'", "2");
}
END_TEST

START_TEST(a_merged_column_has_the_affinity_of_the_left_side)
{
    GIVES("SELECT sku FROM stock FULL JOIN price USING (sku) WHERE sku = '40'", "40");
    GIVES("SELECT sku FROM stock FULL JOIN price USING (sku) GROUP BY sku HAVING sku = '40'", "40");
    GIVES("SELECT count(*) FROM folded RIGHT JOIN plain USING (tag) "
          "JOIN (SELECT 'rED' AS tag) USING (tag)", "2");
}
END_TEST

START_TEST(the_standard_dialect_scopes_joins_as_postgresql_does)
{
    DO("PRAGMA dialect = standard");
    GIVES("SELECT DISTINCT product.sku FROM stock, product JOIN price USING (sku)", "20");
    GIVES("SELECT sku FROM one, (one AS o CROSS JOIN (product JOIN price USING (sku)))", "20");
    GIVES("SELECT j.* FROM (product JOIN price USING (sku)) AS j", "20|bolt|15");
    GIVES("SELECT sku / 8 FROM stock FULL JOIN (SELECT 2.5::DOUBLE AS sku) USING (sku) "
          "ORDER BY sku", "0.3125;1.25;2.5");
    BALKS("SELECT product.name FROM (product JOIN price USING (sku)) AS j", "no such column");
    BALKS("SELECT sku FROM (product CROSS JOIN price) AS j", "ambiguous column name: sku");
    BALKS("SELECT 1 FROM stock CROSS JOIN product JOIN price USING (sku)", "ambiguous reference");
    BALKS("SELECT 1 FROM stock JOIN (product CROSS JOIN price) USING (sku)", "ambiguous reference");
    GIVES("WITH c AS (SELECT 'rEd' AS x UNION ALL SELECT tag FROM folded) "
          "SELECT count(*) FROM c WHERE x = 'red'", "3");
}
END_TEST

START_TEST(a_join_by_is_reads_the_nulls_of_a_column_table)
{
    DO("CREATE TABLE a(k TEXT, n INT) ENGINE = COLUMN; INSERT INTO a VALUES (NULL, NULL), ('b', 2);"
       "CREATE TABLE b(k TEXT, n INT) ENGINE = COLUMN;"
       "INSERT INTO b VALUES ('a', 1), (NULL, NULL), (NULL, NULL); VACUUM");
    GIVES("SELECT count(*) FROM a JOIN b ON a.k IS b.k", "2");
    GIVES("SELECT count(*) FROM a JOIN b ON a.n IS b.n", "2");
}
END_TEST

START_TEST(renaming_follows_names_into_parentheses)
{
    DO("CREATE VIEW v AS SELECT price.cents AS c, price.rowid AS r, price.* FROM " OFFER
       " AS offer" ON_SKU " WHERE cents");
    DO("ALTER TABLE price RENAME COLUMN cents TO amount; ALTER TABLE price RENAME TO cost");
    GIVES("SELECT * FROM v", "15|2|20|15");
}
END_TEST

START_TEST(update_from_sees_rowids_and_merged_columns)
{
    DO("UPDATE one SET n = sku + price.rowid FROM stock RIGHT JOIN price USING (sku) "
       "WHERE cents = 99");
    GIVES("SELECT n FROM one", "41");
}
END_TEST

START_TEST(a_schema_table_has_both_of_its_names)
{
    DO("CREATE TEMP TABLE scratch(x)");
    GIVES("SELECT sqlite_master.name FROM sqlite_schema LIMIT 1", "stock");
    GIVES("SELECT sqlite_schema.name FROM sqlite_master LIMIT 1", "stock");
    GIVES("SELECT sqlite_temp_master.name FROM sqlite_temp_schema", "scratch");
    GIVES("SELECT sqlite_temp_schema.name FROM temp.sqlite_master", "scratch");
    BALKS("SELECT sqlite_master.name FROM sqlite_schema AS s", "no such column");
    BALKS("SELECT sqlite_temp_master.name FROM sqlite_schema", "no such column");
}
END_TEST

START_TEST(compounds_pass_collations_on_as_sqlite_does)
{
    GIVES("SELECT x FROM (SELECT 'rEd' AS x UNION ALL SELECT tag FROM folded) WHERE x = 'red'",
          "red");
    GIVES("SELECT 'a' UNION SELECT 'A' UNION SELECT 'b' COLLATE NOCASE", "A;b");
    GIVES("/* sdb:standard */ SELECT count(*) FROM (SELECT name FROM product WHERE name = 'bolt' "
          "UNION SELECT 'BOLT' COLLATE NOCASE)", "1");
    GIVES("SELECT 'a' EXCEPT SELECT 'A' UNION SELECT 'b' COLLATE NOCASE", "b");
    GIVES("SELECT 'a' UNION SELECT 'A' UNION ALL SELECT 'b' COLLATE NOCASE", "A;a;b");
    GIVES("SELECT tag FROM folded UNION SELECT 'x'", "red;x");
    GIVES("SELECT 'rEd' UNION SELECT tag FROM folded", "red");
    GIVES("SELECT tag IN (VALUES ('red' COLLATE NOCASE)) FROM plain", "1");
}
END_TEST

START_TEST(true_in_a_row_value_is_one)
{
    GIVES("SELECT (4, 1) IS (TRUE, 1), (1, 1) IS (TRUE, 1), (1, 4) IS NOT (1, TRUE)", "0|1|1");
    GIVES("SELECT ('x', 1) IS (FALSE COLLATE NOCASE, 1), 4 IS (TRUE)", "0|1");
}
END_TEST

START_TEST(rows_of_subqueries_have_the_collations_of_sqlite)
{
    GIVES("SELECT (1, tag) = (SELECT 1, 'red' COLLATE NOCASE) FROM plain", "0");
    GIVES("SELECT (SELECT 1, 'a' COLLATE NOCASE) BETWEEN (1, 'A') AND (1, 'A')", "1");
    GIVES("SELECT (SELECT * FROM (SELECT 1, 'a' COLLATE NOCASE)) BETWEEN (1, 'A') AND (1, 'A')",
          "1");
    GIVES("SELECT CASE (SELECT * FROM (SELECT 1, 'a' COLLATE NOCASE)) WHEN (1, 'A') THEN 1 END",
          "1");
    GIVES("SELECT CASE (SELECT *, 3 FROM (SELECT 1, 2)) WHEN (1, 2, 3) THEN 1 END", "1");
    GIVES("SELECT count(*) FROM plain WHERE (1, tag) = (SELECT 1, 'red' COLLATE NOCASE)", "0");
    GIVES("SELECT (SELECT 1, 'a' WHERE 0 UNION ALL SELECT 1, tag FROM folded) = (1, 'RED')", "0");
    GIVES("SELECT (0, 'a') IN (SELECT 0.0, 'a' UNION ALL SELECT tag, NULL FROM plain)", "0");
}
END_TEST

START_TEST(disabled_views_and_triggers_are_only_not_run)
{
    DO("CREATE VIEW v AS SELECT n FROM one; CREATE VIEW w AS SELECT n FROM v;"
       "CREATE TRIGGER change INSTEAD OF UPDATE ON v BEGIN UPDATE one SET n = new.n; END");
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_VIEWS, 0), 0);
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_TRIGGERS, 0), 0);
    DO("ALTER TABLE one RENAME TO single; ALTER TABLE stock RENAME COLUMN quantity TO units");
    GIVES("SELECT name FROM pragma_table_info('w')", "n");
    BALKS("SELECT * FROM w", "access to view \"w\" prohibited");
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_VIEWS, 1), 1);
    BALKS("UPDATE v SET n = 2", "cannot modify v because it is a view");
    ck_assert_int_eq(sdb_sql_feature(sql, SDB_FEATURE_TRIGGERS, 1), 1);
    GIVES("UPDATE v SET n = 2; SELECT n FROM single", "2");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("join_names");
    TCase *cases = tcase_create("join_names");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, parentheses_show_the_tables_and_rowids_inside);
    tcase_add_test(cases, sqlite_names_and_orders_the_columns_in_parentheses);
    tcase_add_test(cases, ambiguous_names_are_refused);
    tcase_add_loop_test(cases, views_keep_the_names_that_only_sqlite_refuses, 0, 5);
    tcase_add_test(cases, a_materialized_view_keeps_its_stored_columns);
    tcase_add_loop_test(cases, an_on_demand_view_keeps_its_rows_if_a_name_is_now_refused, 0, 7);
    tcase_add_test(cases, conversion_reports_joins_that_the_dialects_read_differently);
    tcase_add_loop_test(cases, a_merged_column_has_the_value_of_the_preserved_side, 0, 2);
    tcase_add_test(cases, a_merged_column_has_the_affinity_of_the_left_side);
    tcase_add_test(cases, the_standard_dialect_scopes_joins_as_postgresql_does);
    tcase_add_test(cases, a_join_by_is_reads_the_nulls_of_a_column_table);
    tcase_add_test(cases, renaming_follows_names_into_parentheses);
    tcase_add_test(cases, update_from_sees_rowids_and_merged_columns);
    tcase_add_test(cases, a_schema_table_has_both_of_its_names);
    tcase_add_test(cases, compounds_pass_collations_on_as_sqlite_does);
    tcase_add_test(cases, true_in_a_row_value_is_one);
    tcase_add_test(cases, rows_of_subqueries_have_the_collations_of_sqlite);
    tcase_add_test(cases, disabled_views_and_triggers_are_only_not_run);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
