/* SPDX-License-Identifier: Apache-2.0 */
/* test_bound_text.c: bound text means what its literal means, in the standard dialect. */
#include <sdb/access.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sql/sql_memory.h"

#define ZONED "2024-01-31 23:30:00+02:00"
#define LONG_DECIMAL "12345678901234567890.123"

static void open_standard(void)
{
    open_memory();
    DO("PRAGMA dialect = standard");
    DO("CREATE TABLE t(n INTEGER, x DOUBLE, p DECIMAL(30, 3), s TEXT, at TIMESTAMPTZ);"
       "INSERT INTO t VALUES (7, 2.5, 1.25, '12', NULL)");
}

/* The first value of a statement whose parameter is `text`, bound with `type` unless it is NULL. */
static const char *with_bound(const char *statement, const char *type, const char *text)
{
    static char result[200];
    sdb_stmt *stmt = NULL;

    OK(sdb_stmt_prepare(sql, statement, SDB_SQL_WHOLE, &stmt, NULL));
    OK(type ? sdb_stmt_bind_typed(stmt, 1, type, text, strlen(text))
            : sdb_stmt_bind_text(stmt, 1, text, strlen(text)));
    ck_assert_msg(sdb_stmt_step(stmt) == SDB_OK, "%s: %s", statement, sdb_errmsg());
    const sdb_slice value = sdb_stmt_text(stmt, 0);

    (void)snprintf(result, sizeof result, "%.*s", (int)value.size,
                   value.size ? (const char *)value.data : "");
    sdb_stmt_free(stmt);
    return result;
}

START_TEST(a_parameter_converts_as_its_literal_does)
{
    ck_assert_str_eq(with_bound("SELECT typeof(coalesce(?, 0))", NULL, "30"), "INTEGER");
    ck_assert_str_eq(with_bound("SELECT coalesce(?, 0)", NULL, "007"), "7");
    ck_assert_str_eq(with_bound("SELECT ? || ''", "BOOLEAN", "1"), "true");
    GIVES("SELECT coalesce('30', p) FROM t", "30.000");
}
END_TEST

START_TEST(an_integer_does_not_round_bound_text)
{
    static const char *const values[] = {
        "coalesce(?, 0)",  "coalesce(nullif(?, ''), 0)", "CASE WHEN n = 7 THEN ? ELSE n END",
        "nullif(?, 0)",    "greatest(?, 0)",             "coalesce((SELECT ?), n)",
        "ifnull(?, n) * 1"};
    char text[200];

    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        (void)snprintf(text, sizeof text, "SELECT %s FROM t", values[i]);
        ck_assert_str_eq(with_bound(text, NULL, "9.99"), "9.99");
        (void)snprintf(text, sizeof text, "UPDATE t SET x = %s RETURNING x", values[i]);
        ck_assert_str_eq(with_bound(text, NULL, "9.99"), "9.99");
        (void)snprintf(text, sizeof text, "UPDATE t SET p = %s RETURNING p", values[i]);
        ck_assert_str_eq(with_bound(text, NULL, "9.99"), "9.990");
    }
    ck_assert_str_eq(with_bound("SELECT typeof(coalesce(n, ?)) FROM t", NULL, "9.99"), "DECIMAL");
    GIVES("SELECT coalesce('9.99', 0), n = '7.4', coalesce(nullif('9.99', ''), n) FROM t",
          "9.99|0|9.99");
    ck_assert_str_eq(with_bound("SELECT [?, 0][1]", NULL, "9.99"), "9.99");
    ck_assert_str_eq(with_bound("SELECT max(a) FROM (VALUES (?), (0)) AS v(a)", NULL, "9.99"),
                     "9.99");
    ck_assert_str_eq(with_bound("SELECT count(*) FROM t WHERE n * 2 < ?", NULL, "9.99"), "0");
}
END_TEST

START_TEST(bound_text_beside_a_boolean_reaches_an_integer_column)
{
    static const char update[] = "UPDATE t SET n = coalesce(?, n > 0) RETURNING n";

    ck_assert_str_eq(with_bound(update, NULL, "false"), "0");
    ck_assert_str_eq(with_bound(update, NULL, "true"), "1");
}
END_TEST

START_TEST(a_bound_word_is_a_condition_as_its_literal_is)
{
    static const char *const queries[] = {
        "SELECT count(*) FROM t WHERE ?", "SELECT count(*) FROM t WHERE n = 0 OR ?",
        "SELECT count(*) FROM t WHERE coalesce(?, n < 0)",
        "SELECT count(*) FILTER (WHERE CASE WHEN n > 0 THEN ? ELSE n < 0 END) FROM t",
        "SELECT CASE WHEN ? THEN 1 ELSE 0 END", "SELECT 1 - count(*) FROM t WHERE NOT ?",
        "SELECT count(*) FROM (SELECT n FROM t QUALIFY coalesce(?, row_number() OVER () = 5))"};
    static const char *const words[][2] = {{"true", "1"}, {"t", "1"}, {"YES", "1"}, {"1", "1"},
                                           {"false", "0"}, {"f", "0"}, {"no", "0"}, {"0", "0"}};

    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        for (size_t j = 0; j < sizeof words / sizeof *words; j++)
            ck_assert_msg(strcmp(with_bound(queries[i], NULL, words[j][0]), words[j][1]) == 0,
                          "%s with %s", queries[i], words[j][0]);
    ck_assert_str_eq(with_bound(queries[0], NULL, "abc"), "0");
    DO("CREATE TABLE u(a ANY); INSERT INTO u VALUES ('t')");
    ck_assert_str_eq(with_bound("SELECT count(*) FROM u WHERE coalesce(a, ?)", NULL, "no"), "0");
}
END_TEST

START_TEST(a_word_is_a_condition_of_upsert_and_merge)
{
    static const char upsert[] = "INSERT INTO k VALUES (1, 0) ON CONFLICT (id) DO UPDATE "
                                 "SET n = k.n + 1 WHERE %s RETURNING n";
    static const char merge[] = "MERGE INTO k USING (SELECT 1 AS id) AS s ON k.id = s.id "
                                "WHEN MATCHED AND %s THEN UPDATE SET n = n + 1 RETURNING n";
    static const char *const literals[][2] = {{"'yes'", "3"}, {"'true'", "4"}, {"'no'", ""},
                                              {"'abc'", ""}};
    char text[200];

    DO("CREATE TABLE k(id INTEGER PRIMARY KEY, n INTEGER); INSERT INTO k VALUES (1, 0)");
    (void)snprintf(text, sizeof text, _i ? merge : upsert, "?");
    ck_assert_str_eq(with_bound(text, NULL, "true"), "1");
    ck_assert_str_eq(with_bound(text, NULL, "t"), "2");
    for (size_t i = 0; i < sizeof literals / sizeof *literals; i++) {
        (void)snprintf(text, sizeof text, _i ? merge : upsert, literals[i][0]);
        GIVES(text, literals[i][1]);
    }
}
END_TEST

START_TEST(each_bound_value_gets_the_plan_of_its_literal)
{
    static const char *const rounds[][2] = {
        {"2024-01-31", "1"},  {"2024/1/30", "0"}, {"2024/1/31", "1"}, {"31.01.2024", NULL},
        {"2024-01-31", "1"},  {"17", NULL},       {"unknown", "0"},   {ZONED, "1"},
        {"2024-02-01", "0"}};
    sdb_stmt *stmt = NULL;

    DO("CREATE TABLE days(day DATE PRIMARY KEY); INSERT INTO days VALUES ('2024-01-31')");
    OK(sdb_stmt_prepare(sql, "SELECT count(*) FROM days WHERE day = ?", SDB_SQL_WHOLE, &stmt,
                        NULL));
    for (size_t i = 0; i < sizeof rounds / sizeof *rounds; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, rounds[i][0], strlen(rounds[i][0])));
        ck_assert_int_eq(sdb_stmt_step(stmt), rounds[i][1] ? SDB_OK : SDB_INVALID);
        if (rounds[i][1]) ck_assert(kv_is(sdb_stmt_text(stmt, 0), rounds[i][1]));
        sdb_stmt_reset(stmt);
    }
    OK(sdb_stmt_bind_int(stmt, 1, 1706659200000));
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "cannot be compared with a number"));
    sdb_stmt_free(stmt);
    ck_assert_str_eq(with_bound("SELECT coalesce(?, false)::TEXT", NULL, "no"), "false");
    ck_assert_str_eq(with_bound("SELECT typeof(coalesce(?, x)) FROM t", NULL, LONG_DECIMAL),
                     "DOUBLE");
}
END_TEST

/* The authorizer is asked whenever a statement is planned. */
static sdb_verdict count_question(void *count, const sdb_access *access)
{
    (void)access;
    ++*(unsigned *)count;
    return SDB_ALLOW;
}

static const struct {
    const char *before, *after;
    bool is_real;
    const char *values[5]; /* the first three share a plan */
} common_values[] = {
    {"coalesce(", ", price)", false, {"9.5", "-120.25", "3", "1.005", "123456789.5"}},
    {"coalesce(", ", price)", true, {"9.5", "-120.25", "0.07", "1.005", "123456789.5"}},
    {"greatest(price, ", ")", true, {"9.5", "1.25", "4.5", "4.501", "0.30000000000000004"}},
    {"at < ", "", false, {ZONED, "2024-01-31T21:00-05:00", "2024-02-01", "2024/2/1", "2024"}},
    {"coalesce(", ", at)", false, {ZONED, "2024-01-31T21:00Z", "2024-02-01", "2024/2/1", ZONED}},
    {"day = ", "", false, {ZONED, "2024-02-01 00:30+02:00", "2024-01-31", "2024/1/31", "none"}},
    {"coalesce(", ", zoned)", false, {ZONED, "2024-01-31T21:00Z", "2024-02-01", "2024/2/1", ZONED}}
};

START_TEST(common_values_share_a_plan_and_mean_their_literals)
{
    const char *before = common_values[_i].before, *after = common_values[_i].after;
    const char *quote = common_values[_i].is_real ? "" : "'";
    char text[300], expected[100];
    unsigned questions = 0;
    sdb_stmt *stmt = NULL;

    DO("CREATE TABLE sale(price DECIMAL(10, 2), at TIMESTAMP, day DATE, zoned TIMESTAMPTZ);"
       "INSERT INTO sale VALUES (4.5, '2024-01-31 22:00:00', '2024-01-31', NULL)");
    sdb_sql_on_access(sql, count_question, &questions);
    (void)snprintf(text, sizeof text, "SELECT v::TEXT || typeof(v) FROM (SELECT %s?%s AS v "
                   "FROM sale)", before, after);
    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    for (unsigned i = 0; i < 5; i++) {
        const char *value = common_values[_i].values[i];

        (void)snprintf(text, sizeof text, "SELECT v::TEXT || typeof(v) FROM (SELECT %s%s%s%s%s "
                       "AS v FROM sale)", before, quote, value, quote, after);
        (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, text));
        questions = 0;
        OK(*quote ? sdb_stmt_bind_text(stmt, 1, value, strlen(value))
                  : sdb_stmt_bind_real(stmt, 1, strtod(value, NULL)));
        OK(sdb_stmt_step(stmt));
        ck_assert_msg(kv_is(sdb_stmt_text(stmt, 0), expected), "%s: not %s", text, expected);
        ck_assert_msg(i == 0 || i > 2 || !questions, "%s was planned again", text);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
    sdb_sql_on_access(sql, NULL, NULL);
}
END_TEST

START_TEST(equal_parameters_in_group_by_share_a_plan)
{
    unsigned questions = 0;
    sdb_stmt *stmt = NULL;

    sdb_sql_on_access(sql, count_question, &questions);
    OK(sdb_stmt_prepare(sql, "SELECT n + ? FROM t GROUP BY n + ?", SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 3; i++) {
        questions = 0;
        OK(sdb_stmt_bind_int(stmt, 1, i));
        OK(sdb_stmt_bind_int(stmt, 2, i));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), 7 + i);
        ck_assert(i == 0 || !questions);
        sdb_stmt_reset(stmt);
    }
    OK(sdb_stmt_bind_int(stmt, 2, 9));
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
    sdb_sql_on_access(sql, NULL, NULL);
}
END_TEST

START_TEST(a_long_bound_number_sorts_among_reals)
{
    static const char *const queries[][2] = {
        {"SELECT max(coalesce(x, ?)) FROM t", "2.5"},
        {"SELECT n FROM t ORDER BY coalesce(x, ?)", "8"},
        {"SELECT n, coalesce(x, ?) AS a FROM t ORDER BY a", "8"},
        {"SELECT n, coalesce(x, ?) FROM t ORDER BY 2", "8"},
        {"SELECT coalesce(x, ?) FROM t ORDER BY ALL DESC", "2.5"},
        {"SELECT count(*) FROM (SELECT coalesce(x, ?) AS a FROM t) WHERE a > 1", "1"},
        {"INSERT INTO t(n, p) SELECT 0, coalesce(x, ?) AS a FROM t ORDER BY a DESC LIMIT 1 "
         "RETURNING p", "2.500"}};

    DO("INSERT INTO t(n) VALUES (8)");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        ck_assert_str_eq(with_bound(queries[i][0], NULL, "-" LONG_DECIMAL), queries[i][1]);
}
END_TEST

START_TEST(a_long_bound_number_passes_whole_beside_an_integer)
{
    static const char *const writes[] = {
        "UPDATE t SET p = coalesce((SELECT ?), n) RETURNING p",
        "UPDATE t SET p = greatest(nullif(?, ''), 8) RETURNING p",
        "UPDATE t SET p = coalesce(a, n) FROM (SELECT ? AS a) RETURNING p",
        "SELECT coalesce(nullif(?, ''), 0)::TEXT"};

    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++)
        ck_assert_str_eq(with_bound(writes[i], NULL, LONG_DECIMAL), LONG_DECIMAL);
}
END_TEST

START_TEST(a_stored_choice_converts_bound_text)
{
    ck_assert_str_eq(with_bound("UPDATE t SET s = coalesce(?, 0) RETURNING s", NULL, "007"), "7");
    ck_assert_str_eq(with_bound("INSERT INTO t(p) VALUES (coalesce(?, 0.0)) RETURNING p", NULL,
                                LONG_DECIMAL), LONG_DECIMAL);
    ck_assert_str_eq(with_bound("INSERT INTO t(s) SELECT coalesce(?, current_timestamp) "
                                "RETURNING s", NULL, ZONED), "2024-01-31 23:30:00");
}
END_TEST

START_TEST(a_text_column_keeps_the_zone_of_a_bound_time)
{
    static const char *const writes[] = {
        "INSERT INTO t(s) VALUES (?) RETURNING s",
        "INSERT INTO t(s) SELECT a FROM (SELECT ? AS a) RETURNING s",
        "WITH v(a) AS (VALUES (?), (?1)) INSERT INTO t(s) SELECT a FROM v RETURNING s",
        "UPDATE t SET s = coalesce(?, s) RETURNING s",
        ("MERGE INTO t USING (SELECT ? AS a) AS v ON true WHEN MATCHED THEN UPDATE SET s = v.a "
         "RETURNING s"),
        "INSERT INTO keyed VALUES (1, '') ON CONFLICT DO UPDATE SET s = ? RETURNING s"};

    DO("CREATE TABLE keyed(id INTEGER PRIMARY KEY, s TEXT); INSERT INTO keyed VALUES (1, '')");
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++)
        ck_assert_str_eq(with_bound(writes[i], "TIMESTAMPTZ", ZONED), ZONED);
    ck_assert_str_eq(with_bound("SELECT count(*) FROM keyed WHERE s = ?", "TIMESTAMPTZ", ZONED),
                     "1");
    ck_assert_str_eq(with_bound("INSERT INTO t(at) SELECT a FROM (SELECT ? AS a) RETURNING at",
                                "TIMESTAMPTZ", ZONED), "2024-01-31 21:30:00+00");
}
END_TEST

START_TEST(only_a_bound_instant_becomes_a_timestamp_in_utc)
{
    static const char *const statements[] = {
        "SELECT coalesce(?, TIMESTAMP '2024-01-01')::TIMESTAMP", "SELECT ?::TIMESTAMP",
        "INSERT INTO log VALUES (?) RETURNING at",
        "INSERT INTO log SELECT a FROM (SELECT ? AS a) RETURNING at"};

    DO("CREATE TABLE log(at TIMESTAMP)");
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        ck_assert_str_eq(with_bound(statements[i], NULL, ZONED), "2024-01-31 23:30:00");
        ck_assert_str_eq(with_bound(statements[i], "TIMESTAMPTZ", ZONED), "2024-01-31 21:30:00");
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bound text");
    TCase *cases = tcase_create("sql");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, open_standard, close_memory);
    tcase_add_test(cases, a_parameter_converts_as_its_literal_does);
    tcase_add_test(cases, an_integer_does_not_round_bound_text);
    tcase_add_test(cases, bound_text_beside_a_boolean_reaches_an_integer_column);
    tcase_add_test(cases, a_bound_word_is_a_condition_as_its_literal_is);
    tcase_add_loop_test(cases, a_word_is_a_condition_of_upsert_and_merge, 0, 2);
    tcase_add_test(cases, each_bound_value_gets_the_plan_of_its_literal);
    tcase_add_loop_test(cases, common_values_share_a_plan_and_mean_their_literals, 0,
                        sizeof common_values / sizeof *common_values);
    tcase_add_test(cases, equal_parameters_in_group_by_share_a_plan);
    tcase_add_test(cases, a_long_bound_number_sorts_among_reals);
    tcase_add_test(cases, a_long_bound_number_passes_whole_beside_an_integer);
    tcase_add_test(cases, a_stored_choice_converts_bound_text);
    tcase_add_test(cases, a_text_column_keeps_the_zone_of_a_bound_time);
    tcase_add_test(cases, only_a_bound_instant_becomes_a_timestamp_in_utc);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
