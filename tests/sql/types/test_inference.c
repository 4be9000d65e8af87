/* SPDX-License-Identifier: Apache-2.0 */
/* test_inference.c: the static types of SQLite's functions and operators. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define TABLE                                                                                      \
    "CREATE TABLE t(n INT, x REAL, s TEXT, b BLOB, a ANY, day DATE, price DECIMAL(6, 2)) STRICT;"  \
    "INSERT INTO t VALUES (9, 0.5, '12', x'0102', 1, '2024-01-31', 1.5)"

/* Checks the static type of each result, and that the value has it. */
static void expect_type(const char *results, const char *name, sdb_type type)
{
    char query[800];
    sdb_stmt *stmt;

    for (int is_nested = 0; is_nested < 2; is_nested++) {
        (void)snprintf(query, sizeof query, "%sSELECT %s FROM t%s",
                       is_nested ? "SELECT * FROM (" : "", results, is_nested ? ")" : "");
        OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
        OK(sdb_stmt_step(stmt));
        for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
            const sdb_result_type found = sdb_stmt_result_type(stmt, i);

            ck_assert_msg(strcmp(found.name ? found.name : "", name) == 0 && !found.scale &&
                              sdb_stmt_type(stmt, i) == type,
                          "%s: %s is not %s", query, sdb_stmt_name(stmt, i), name);
        }
        sdb_stmt_free(stmt);
    }
}

START_TEST(functions_have_the_type_of_their_values)
{
    DO(TABLE);
    expect_type("unixepoch(), unixepoch(day, '+1 day'), random(), octet_length(s), s LIKE '1%', "
                "floor(n), ceil(n) + 1, abs(trunc(n)), json_array_length('[]'), likely(n), "
                "changes(), sum(floor(n)), coalesce(floor(n), 0), (SELECT unixepoch())",
                "INTEGER", SDB_INTEGER);
    expect_type("unixepoch('subsec'), unixepoch(day, 'SubSecond'), pi(), sin(n), mod(n, 2), "
                "floor(x), floor(x) + n, percentile_disc(n, 0.5), lag(cos(x), 0) OVER ()",
                "REAL", SDB_REAL);
    expect_type("substr(s, 1), substr(day, 1, 4), replace(s, '1', ''), quote(n), json_array(n), "
                "s -> '$', current_date, s COLLATE NOCASE, max(char(65)), iif(n, s, uuid())",
                "TEXT", SDB_TEXT);
    expect_type("substr(b, 1), randomblob(2), unhex(s), jsonb(s), CAST(s AS BLOB)", "BLOB",
                SDB_BLOB);
}
END_TEST

START_TEST(listings_have_the_types_of_their_values)
{
    DO(TABLE);
    DO("CREATE TABLE child(x REFERENCES parent); INSERT INTO child VALUES(1)");
    expect_type("(SELECT max(rootpage) FROM sqlite_schema), "
                "(SELECT fkid FROM pragma_foreign_key_check)", "INTEGER", SDB_INTEGER);
    expect_type("(SELECT sql FROM sqlite_schema), (SELECT parent FROM pragma_foreign_key_check)",
                "TEXT", SDB_TEXT);
}
END_TEST

START_TEST(a_type_that_depends_on_values_is_not_reported)
{
    DO(TABLE);
    expect_type("json_extract(s, '$'), s ->> '$', floor(a), replace(n, '', ''), iif(n, n, x), "
                "unixepoch(day, s || ' days')", "", SDB_INTEGER);
}
END_TEST

START_TEST(weak_types_do_not_select_operators_or_columns)
{
    DO(TABLE);
    GIVES("SELECT day + mod(n, 7), day + floor(x), day + substr(s, 2), price * floor(n) FROM t",
          "2024-02-02|2024-01-31|2024-02-02|13.5");
    GIVES("SELECT day + m, price * f FROM (SELECT *, mod(n, 7) m, floor(n) + 1 f FROM t)",
          "2024-02-02|15.0");
    DO("CREATE TABLE copy AS SELECT day, substr(s, 1) part FROM t");
    GIVES("SELECT type FROM pragma_table_info('copy')", "DATE;");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("inference");
    TCase *cases = tcase_create("inference");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, functions_have_the_type_of_their_values);
    tcase_add_test(cases, listings_have_the_types_of_their_values);
    tcase_add_test(cases, a_type_that_depends_on_values_is_not_reported);
    tcase_add_test(cases, weak_types_do_not_select_operators_or_columns);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
