/* SPDX-License-Identifier: Apache-2.0 */
/* test_grouping.c: every way to name a term of GROUP BY, and the rows that FILTER rejects. */
#include <sdb/function.h>
#include <stdio.h>

#include "tests/sql/sql_memory.h"

enum { ROW_COUNT = 3000, TEXT_MAX = 1024, SETUP_COUNT = 4 };

static unsigned draws, echoes;

/* draw() returns 0 to 4 in a mixed order, and echo(x) the integer x. Both count their calls. */
static sdb_status call_draw(sdb_call *call)
{
    sdb_give_int(call, (++draws * 2654435761U >> 16) % 5);
    return SDB_OK;
}

static sdb_status call_echo(sdb_call *call)
{
    echoes++;
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

/* The bits of `setup` choose the dialect and the engine. Of 3 rows in t, 2 have a valid body. */
static void create_tables(int setup)
{
    const sdb_function draw = {sizeof draw, "draw", 0, .each = call_draw};
    const sdb_function echo = {sizeof echo, "echo", 1, .each = call_echo};
    char text[TEXT_MAX];

    OK(sdb_sql_define(sql, &draw));
    OK(sdb_sql_define(sql, &echo));
    (void)snprintf(text, sizeof text,
                   "PRAGMA dialect = %s; CREATE TABLE t(id BIGINT, k BIGINT, body TEXT)%s;"
                   "INSERT INTO t SELECT value, value %% 3, iif(value %% 3 = 0, 'timed out', "
                   "'{\"ms\": 2}') FROM generate_series(1, %d);"
                   "CREATE TABLE u(k BIGINT, name TEXT); INSERT INTO u VALUES (1, 'a'), (2, 'A')",
                   setup & 1 ? "standard" : "sqlite", setup & 2 ? " ENGINE = COLUMN" : "",
                   ROW_COUNT);
    DO(text);
    draws = echoes = 0;
}

/* Runs `pattern` with each @ replaced by `key`, and each # by `term`. */
static const char *rows_of(const char *pattern, const char *key, const char *term)
{
    char text[TEXT_MAX];
    size_t size = 0;

    for (const char *c = pattern; *c; c++) {
        const char *part = *c == '@' ? key : *c == '#' ? term : (char[]){*c, 0};

        size += (size_t)snprintf(text + size, sizeof text - size, "%s", part);
        ck_assert_uint_lt(size, sizeof text);
    }
    return sql_rows(sql, text);
}

/* Checks the alias v, the position 1 and the key's own text as the term. */
static void check_terms(const char *pattern, const char *key, const char *expected)
{
    const char *const terms[] = {"v", "1", key};

    for (size_t i = 0; i < sizeof terms / sizeof *terms; i++) {
        const char *rows = rows_of(pattern, key, terms[i]);

        ck_assert_msg(strcmp(rows, expected) == 0, "%s with @ = %s and # = %s: %s", pattern, key,
                      terms[i], rows);
    }
}

/* ---- terms -------------------------------------------------------------------------------- */

START_TEST(an_alias_a_position_and_the_expression_agree)
{
    /* Each is 0 for 1,000 rows, and 1 for the others. */
    static const char *const keys[] = {
        "(k + 1) >> 1", "echo(k + 1) >> 1",
        "(SELECT count(*) FROM u WHERE u.k = t.k)",
        "CASE WHEN EXISTS (SELECT 1 FROM u WHERE u.k = t.k) THEN 1 ELSE 0 END",
        "CASE WHEN k IN (SELECT k FROM u) THEN 1 ELSE 0 END",
        "(WITH w AS (SELECT k FROM u) SELECT count(*) FROM w JOIN u USING (k) WHERE w.k = t.k)",
        "(SELECT echo(count(*)) FROM u WHERE u.k = t.k)"};

    create_tables(_i);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const char *key = keys[i];

        check_terms("SELECT @ AS v, count(*) FROM t GROUP BY # ORDER BY v", key, "0|1000;1|2000");
        check_terms("SELECT @ AS v, (@) + 1, grouping(@), count(*) FROM t GROUP BY ROLLUP (#) "
                    "ORDER BY 4", key, "0|1|0|1000;1|2|0|2000;NULL|NULL|1|3000");
        check_terms("SELECT @ AS v, grouping(v) FROM t GROUP BY ROLLUP (#) ORDER BY 2, 1", key,
                    "0|0;1|0;NULL|1");
        check_terms("FROM (SELECT @ AS v, count(*) FROM t GROUP BY CUBE (#) HAVING (@) IS NULL)",
                    key, "NULL|3000");
        check_terms("SELECT (SELECT @ AS v FROM t GROUP BY GROUPING SETS ((#), (v), ()) "
                    "ORDER BY grouping(v) DESC LIMIT 1)", key, "NULL");
        check_terms("SELECT DISTINCT @ AS v FROM t GROUP BY ROLLUP (#) "
                    "QUALIFY rank() OVER (ORDER BY @ DESC NULLS FIRST) = 1", key, "NULL");
    }
}
END_TEST

START_TEST(a_term_is_computed_once_for_a_row)
{
    create_tables(_i);
    check_terms("SELECT count(DISTINCT v), sum(n) FROM (SELECT @ AS v, count(*) AS n FROM t "
                "GROUP BY # HAVING v >= 0 ORDER BY v + 1)", "draw()", "5|3000");
    ck_assert_uint_eq(draws, 3ULL * ROW_COUNT);
    draws = 0;
    check_terms("SELECT @ AS v FROM t GROUP BY # COLLATE NOCASE ORDER BY v", "draw()", "0;1;2;3;4");
    ck_assert_uint_eq(draws, 3ULL * ROW_COUNT);
    GIVES("SELECT draw() AS v FROM t GROUP BY v, 1 ORDER BY v", "0;1;2;3;4");
    GIVES("SELECT count(*) > 5 FROM (SELECT draw() AS a, draw() AS b FROM t GROUP BY a, b)", "1");
    GIVES("SELECT count(*) FROM (SELECT draw() AS a, draw() AS b FROM t GROUP BY CUBE (a, b) "
          "HAVING grouping(a) = 1 AND grouping(b) = 0 AND a IS NULL AND b IS NOT NULL)", "5");
}
END_TEST

START_TEST(a_total_has_no_label)
{
    create_tables(_i);
    check_terms("SELECT @ AS v, count(*) FROM u GROUP BY ROLLUP (# COLLATE NOCASE) "
                "HAVING grouping(v) = 1", "name", "NULL|2");
    check_terms("SELECT @ AS v FROM u GROUP BY ROLLUP (#) ORDER BY grouping(v)",
                "(SELECT max(k) FROM t)", "2;NULL");
    GIVES("SELECT 7 AS v, 7 AS w FROM u GROUP BY ROLLUP (v) ORDER BY w, grouping(v)", "7|7;NULL|7");
}
END_TEST

START_TEST(an_aggregate_is_no_term)
{
    create_tables(_i);
    BALKS("SELECT count(*) AS v FROM t GROUP BY v", "not allowed in the GROUP BY clause");
    BALKS("SELECT count(*) AS v FROM t GROUP BY 1", "not allowed in the GROUP BY clause");
    BALKS("SELECT rank() OVER () AS v FROM t GROUP BY v", "misuse of window function");
}
END_TEST

START_TEST(the_standard_dialect_matches_only_what_is_written_alike)
{
    create_tables(1);
    check_terms("SELECT @ AS v, v + 1, grouping(v) FROM u GROUP BY ROLLUP (#) ORDER BY v",
                "echo(k)", "1|2|0;2|3|0;NULL|NULL|1");
    check_terms("SELECT @ AS v FROM u GROUP BY ROLLUP (#) HAVING @ IS NULL",
                "list_transform([1], lambda x: x + k)", "NULL");
    BALKS("SELECT list_reduce([1, k], lambda x, y: x - y) FROM u "
          "GROUP BY list_reduce([1, k], lambda x, y: y - x)", "column k must be in GROUP BY");
    BALKS("SELECT draw() AS v, v + 1 FROM u GROUP BY k", "only if it is in GROUP BY");
    BALKS("SELECT echo(k + 1) FROM t GROUP BY echo(k)", "column k must be in GROUP BY");
    BALKS("SELECT (SELECT count(*) FROM u WHERE u.k < t.k) FROM t "
          "GROUP BY (SELECT count(*) FROM u WHERE u.k < t.id)", "column k must be in GROUP BY");
    BALKS("SELECT (SELECT min(a.k) FROM u a, u b WHERE a.k < t.k) FROM t GROUP BY "
          "(SELECT min(b.k) FROM u a, u b WHERE a.k < t.k)", "column k must be in GROUP BY");
    GIVES("SELECT (SELECT count(*) FROM u a WHERE a.k = t.k) FROM t "
          "GROUP BY (SELECT count(*) FROM u b WHERE b.k = t.k) ORDER BY 1", "0;1");
}
END_TEST

/* Runs a query with two parameters, and returns the first value. -1: it fails. -2: that is NULL. */
static int64_t first_value(sdb_stmt *stmt, int64_t first, int64_t second)
{
    int64_t value = -1;

    OK(sdb_stmt_bind_int(stmt, 1, first));
    OK(sdb_stmt_bind_int(stmt, 2, second));
    if (sdb_stmt_step(stmt) == SDB_OK)
        value = sdb_stmt_type(stmt, 0) == SDB_NULL ? -2 : sdb_stmt_int(stmt, 0);
    sdb_stmt_reset(stmt);
    return value;
}

START_TEST(parameters_with_equal_values_name_one_term)
{
    static const char *const queries[] = {
        "SELECT k + ? FROM u GROUP BY k + ? ORDER BY 1",
        "SELECT k + ? FROM u WHERE k = 1 GROUP BY ROLLUP (k + ?) ORDER BY 1 NULLS FIRST"};
    const bool is_standard = _i & 1;

    create_tables(_i);
    for (unsigned has_total = 0; has_total < 2; has_total++) {
        sdb_stmt *stmt;

        OK(sdb_stmt_prepare(sql, queries[has_total], SDB_SQL_WHOLE, &stmt, NULL));
        ck_assert_int_eq(first_value(stmt, 10, 10), has_total ? -2 : 11);
        ck_assert_int_eq(first_value(stmt, 20, 10), is_standard ? -1 : 21);
        ck_assert_int_eq(first_value(stmt, 30, 30), has_total ? -2 : 31);
        sdb_stmt_free(stmt);
    }
}
END_TEST

/* ---- FILTER ------------------------------------------------------------------------------- */

START_TEST(a_rejected_row_causes_no_error)
{
    /* Each is 2, or fails if k is 0. The second fails only in the standard dialect. */
    static const char *const args[] = {"CAST(body ->> 'ms' AS BIGINT)",
                                       "(9223372036854775807 - k + 1) * 0 + 2",
                                       "length(zeroblob(iif(k = 0, 4000000000, 2)))"};
    static const char *const cases[][2] = {
        {"SELECT sum(@) FILTER (WHERE #), count(*) FROM t", "4000|3000"},
        {"SELECT k, max(@) FILTER (WHERE #) FROM t GROUP BY k ORDER BY k", "0|NULL;1|2;2|2"},
        {"SELECT count(DISTINCT @) FILTER (WHERE #) FROM t GROUP BY ROLLUP (k) ORDER BY 1",
         "0;1;1;1"},
        {"SELECT length(group_concat(k, '' ORDER BY @) FILTER (WHERE #)) FROM t GROUP BY id > 0",
         "2000"},
        {"SELECT max(n) FROM (SELECT sum(@) FILTER (WHERE #) OVER (ORDER BY id ROWS 2 PRECEDING) "
         "AS n FROM t)", "4"},
        {"SELECT max(n) FROM (SELECT sum(@) FILTER (WHERE #) OVER (ROWS UNBOUNDED PRECEDING) "
         "AS n FROM t)", "4000"},
        {"SELECT DISTINCT quantile_cont(@, (@) / 4.0) FILTER (WHERE #) OVER () FROM t", "2.0"}};
    static const char *const filters[] = {"json_valid(body)", "echo(k) > 0",
                                          "k IN (SELECT k FROM u)"};

    create_tables(_i);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (size_t arg = 0; arg < sizeof args / sizeof *args; arg++)
            for (size_t filter = 0; filter < sizeof filters / sizeof *filters; filter++) {
                const char *rows = rows_of(cases[i][0], args[arg], filters[filter]);

                ck_assert_msg(strcmp(rows, cases[i][1]) == 0, "%s with %s and %s: %s", cases[i][0],
                              args[arg], filters[filter], rows);
            }
    BALKS("SELECT max(body ->> 'ms') FILTER (WHERE k < 2) FROM t", "JSON");
    BALKS("SELECT max(body ->> 'ms') FILTER (WHERE k > 0), min(body ->> 'ms') FROM t", "JSON");
    if (_i & 1)
        BALKS("SELECT max(9223372036854775807 + k) FILTER (WHERE k < 2) FROM t", "overflow");
}
END_TEST

START_TEST(a_filter_runs_once_and_an_argument_only_for_its_rows)
{
    static const char *const queries[] = {
        "SELECT # FROM t", "SELECT sum(n) FROM (SELECT # AS n FROM t GROUP BY k)",
        "SELECT sum(n) FROM (SELECT # AS n, list(k ORDER BY id) FROM t GROUP BY k)",
        "SELECT DISTINCT # OVER () FROM t"};
    char expected[TEXT_MAX];

    create_tables(_i);
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        const char *rows;

        draws = echoes = 0;
        rows = rows_of(queries[i], "", "count(echo(id)) FILTER (WHERE draw() < 2)");
        (void)snprintf(expected, sizeof expected, "%u", echoes);
        ck_assert_str_eq(rows, expected);
        ck_assert_uint_eq(draws, ROW_COUNT);
        ck_assert_uint_lt(echoes, ROW_COUNT / 2);
    }
}
END_TEST

START_TEST(a_maintained_view_skips_rejected_rows)
{
    create_tables(_i);
    DO("CREATE MATERIALIZED VIEW m AS SELECT k % 2 AS v, sum(CAST(body ->> 'ms' AS BIGINT)) "
       "FILTER (WHERE json_valid(body)) FROM t GROUP BY v;"
       "INSERT INTO t VALUES (0, 1, '{'); DELETE FROM t WHERE id <= 3");
    GIVES("SELECT * FROM m ORDER BY v", "0|1998;1|1998");
    check_terms("SELECT @ AS v FROM u GROUP BY ROLLUP (#) ORDER BY grouping(@), v",
                "(SELECT count(*) FROM m WHERE m.v = u.k)", "0;1;NULL");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("grouping");
    TCase *cases = tcase_create("grouping");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, an_alias_a_position_and_the_expression_agree, 0, SETUP_COUNT);
    tcase_add_loop_test(cases, a_term_is_computed_once_for_a_row, 0, SETUP_COUNT);
    tcase_add_loop_test(cases, a_total_has_no_label, 0, SETUP_COUNT);
    tcase_add_loop_test(cases, an_aggregate_is_no_term, 0, 2);
    tcase_add_test(cases, the_standard_dialect_matches_only_what_is_written_alike);
    tcase_add_loop_test(cases, parameters_with_equal_values_name_one_term, 0, 2);
    tcase_add_loop_test(cases, a_rejected_row_causes_no_error, 0, SETUP_COUNT);
    tcase_add_loop_test(cases, a_filter_runs_once_and_an_argument_only_for_its_rows, 0,
                        SETUP_COUNT);
    tcase_add_loop_test(cases, a_maintained_view_skips_rejected_rows, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
