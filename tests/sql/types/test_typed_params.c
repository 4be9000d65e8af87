/* SPDX-License-Identifier: Apache-2.0 */
/* test_typed_params.c: parameters that are bound with a type. */
#include <math.h>
#include <stdio.h>
#include <sdb/connection.h>

#include "tests/sql/sql_memory.h"

#define TABLES                                                                                     \
    "CREATE TABLE t(n INTEGER, d DATE, ts TIMESTAMP, p DECIMAL(9, 2), s TEXT) STRICT;"             \
    "INSERT INTO t VALUES (50, '2019-05-05', '2019-05-05 08:00', NULL, '9'),"                      \
    "(10, '2024-02-27', '2024-02-27 08:00', 9.5, '10.5');"                                         \
    "CREATE TABLE plain(n INTEGER, at TIMESTAMP, any); CREATE INDEX plain_at ON plain(at);"        \
    "INSERT INTO plain VALUES (3, '2024-01-01 10:00:00.500000', 1.5)"
#define THIRD "33.33333333333333333333333333"

/* The first value of a statement after its type, as in "DATE 2024-01-31", or its error. */
static const char *first_value(sdb_stmt *stmt)
{
    static char text[400];
    const char *before = sdb_stmt_result_type(stmt, 0).name;
    const sdb_status status = sdb_stmt_step(stmt);
    const sdb_slice value = sdb_stmt_text(stmt, 0);

    if (status < SDB_OK) return sdb_errmsg();
    ck_assert_pstr_eq(sdb_stmt_result_type(stmt, 0).name, before);
    (void)snprintf(text, sizeof text, "%s %.*s", before ? before : "-", (int)value.size,
                   value.size ? (const char *)value.data : "");
    sdb_stmt_reset(stmt);
    return text;
}

static sdb_stmt *prepared(const char *text)
{
    sdb_stmt *stmt = NULL;

    OK(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL));
    return stmt;
}

static const struct {
    const char *query, *type, *value, *wanted;
} answers[] = {
    {"SELECT ?", "DATE", "2024/2/29", "DATE 2024-02-29"},
    {"SELECT ?", "DECIMAL", "1.50", "DECIMAL 1.50"},
    {"SELECT ?", "BOOLEAN", "true", "BOOLEAN 1"},
    {"SELECT ?", "TIMESTAMPTZ", "2024-01-01 10:00+02", "TIMESTAMPTZ 2024-01-01 08:00:00+00"},
    {"SELECT x FROM (SELECT coalesce(?, NULL) AS x)", "INTERVAL", "90 minutes",
     "INTERVAL 01:30:00"},
    {"SELECT ? - 7", "DATE", "2024-03-01", "DATE 2024-02-23"},
    {"SELECT ?1 + ?1", "DECIMAL", "0.10", "DECIMAL 0.20"},
    {"SELECT CAST(? AS DATE)", "TIMESTAMP", "2024-03-01 10:00", "DATE 2024-03-01"},
    {"SELECT count(*) FROM t WHERE d > ? - 7", "DATE", "2024-02-29", "INTEGER 1"},
    {"SELECT max(d) - ? FROM t", "DATE", "2024-02-01", "INTEGER 26"},
    {"SELECT max(ts) - ? FROM t", "INTERVAL", "1 day", "TIMESTAMP 2024-02-26 08:00:00"},
    {"SELECT sum(n) FROM t WHERE n * 2 < ?", "DECIMAL", THIRD, "INTEGER 10"},
    {"SELECT sum(n) FROM t WHERE n * 2 BETWEEN 0 AND ?", "DECIMAL", THIRD, "INTEGER 10"},
    {"SELECT sum(n) FROM t WHERE n * 2 < coalesce(?, 0)", "DECIMAL", THIRD, "INTEGER 10"},
    {"SELECT n FROM t GROUP BY n HAVING sum(n) > ?", "DECIMAL", THIRD, "INTEGER 50"},
    {"DELETE FROM t WHERE n * 2 < ANY (SELECT ?) RETURNING n", "DECIMAL", THIRD, "INTEGER 10"},
    {"SELECT sum(n) FROM t WHERE n * 2 < likely(?)", "DECIMAL", THIRD, "INTEGER 10"},
    {"SELECT count(*) FROM plain WHERE n * 20 < coalesce(?, any)", "DECIMAL", THIRD, "INTEGER 0"},
    {"SELECT max(?, any) < 50 FROM plain", "DECIMAL", THIRD, "INTEGER 1"},
    {"UPDATE plain SET any = n * 20 < (SELECT ?) RETURNING any", "DECIMAL", THIRD, "- 0"},
    {"WITH x(a) AS (VALUES (?), (NULL)) UPDATE plain SET any = a - 7 FROM x WHERE a NOTNULL "
     "RETURNING any", "DATE", "2024-03-01", "- 2024-02-23"},
    {"WITH RECURSIVE c(x) AS (SELECT ?1 UNION ALL SELECT x + 1 FROM c WHERE x < ?1 + 2) "
     "SELECT max(x) FROM c", "DATE", "2024-02-28", "DATE 2024-03-01"},
    {"SELECT x FROM (SELECT ? AS x UNION ALL SELECT 'none') ORDER BY x DESC", "DATE", "2024-02-28",
     "- none"},
    {"SELECT count(*) FROM t WHERE n <= ?", "DECIMAL", "9.99999999999999999999", "INTEGER 0"},
    {"UPDATE t SET n = ? RETURNING n", "DECIMAL", "9007199254740993.00",
     "INTEGER 9007199254740993"},
    {"SELECT count(*) FROM plain WHERE at < ?", "TIMESTAMPTZ", "2024-01-01T09:00:00.000Z",
     "INTEGER 0"},
    {"SELECT n * ? FROM t WHERE n = 0", "REAL", "1.5", "REAL "},
    {"SELECT ?1 = 0 OR ?1 = ''", "TIME", "10:00", "INTEGER 0"},
    {"SELECT s FROM t WHERE s > ?", "DECIMAL", "9.5", "TEXT 10.5"},
    {"SELECT n FROM t WHERE p = ?", "DECIMAL", "9.500", "INTEGER 10"},
    {"SELECT n FROM t WHERE d IN (?, '2000-01-01')", "TIMESTAMP", "2024-02-27", "INTEGER 10"},
    {"SELECT n FROM t WHERE n > ?", "DATE", "2024-02-27", "DATE cannot be compared with INTEGER"},
    {"SELECT n FROM t WHERE d > ?", "TIME", "10:00", "DATE cannot be compared with TIME"},
    {"SELECT 1 WHERE unixepoch() - 5 < ?", "DATE", "2024-02-27", "cannot be compared with"},
    {"SELECT n FROM plain WHERE n < ?", "DATE", "2024-02-27", "cannot be compared with a number"},
    {"SELECT n / ? FROM plain", "DECIMAL", "2", "REAL 1.5"},
    {"SELECT coalesce(nullif(n, 3), ?) < 50 FROM plain", "DECIMAL", THIRD, "INTEGER 1"},
    /* Plain tables and SQLite's functions see what a program would bind for SQLite. */
    {"SELECT count(*) FROM plain WHERE at = ?", "TIMESTAMP", "2024-01-01 10:00:00.500000",
     "INTEGER 1"},
    {"SELECT count(*) FROM plain WHERE (n, at) IN (VALUES (3, ?))", "TIMESTAMP",
     "2024-01-01 10:00:00.500000", "INTEGER 1"},
    {"SELECT count(*) FROM plain WHERE any = ?", "DECIMAL", "1.50", "INTEGER 1"},
    {"SELECT typeof(n * ?) FROM plain", "DECIMAL", "1.50", "TEXT real"},
    {"SELECT typeof(?)", "DECIMAL", "2", "TEXT integer"},
    {"SELECT ? || ''", "BOOLEAN", "true", "TEXT 1"},
    {"INSERT INTO plain(any) VALUES (?) RETURNING quote(any)", "TIMESTAMPTZ",
     "2024-01-01 10:00:00+02:00", " '2024-01-01 10:00:00+02:00'"},
    {"UPDATE plain SET any = CASE n WHEN 3 THEN ? END RETURNING quote(any)", "TIMESTAMP",
     "2024-01-01 10:00:00.100000", " '2024-01-01 10:00:00.100000'"},
    {"UPDATE t SET s = (SELECT ?) RETURNING s", "TIMESTAMPTZ", "2024-01-01 10:00:00+02:00",
     "TEXT 2024-01-01 10:00:00+02:00"},
    {"WITH x(a) AS (VALUES (?)) INSERT INTO t(s) SELECT json_array(a) FROM x RETURNING s",
     "DECIMAL", "1.5", "TEXT [1.5]"},
    {"UPDATE plain SET any = ? + 1 RETURNING any", "DECIMAL", "4611686018427387905",
     "- 4611686018427387906"},
    {"UPDATE plain SET any = ? RETURNING quote(any)", "DECIMAL", "1.50", " 1.5"},
    {"UPDATE plain SET any = ? RETURNING quote(any)", "DECIMAL", THIRD, " '" THIRD "'"}};

START_TEST(a_parameter_has_its_type)
{
    sdb_stmt *stmt;
    const char *got;

    DO(TABLES);
    stmt = prepared(answers[_i].query);
    OK(sdb_stmt_bind_typed(stmt, 1, answers[_i].type, answers[_i].value, SDB_SQL_WHOLE));
    got = first_value(stmt);
    ck_assert_msg(strstr(answers[_i].wanted, "cannot") || *answers[_i].wanted == ' '
                      ? strstr(got, answers[_i].wanted) != NULL
                      : strcmp(got, answers[_i].wanted) == 0,
                  "%s: %s", answers[_i].query, got);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(the_plan_follows_the_type)
{
    sdb_stmt *stmt = prepared("SELECT ? - 7 AS earlier");
    const char *name = sdb_stmt_name(stmt, 0);

    for (int round = 0; round < 2; round++) {
        OK(sdb_stmt_bind_typed(stmt, 1, "DATE", "2024-03-01", SDB_SQL_WHOLE));
        ck_assert_str_eq(first_value(stmt), "DATE 2024-02-23");
        OK(sdb_stmt_bind_int(stmt, 1, 10));
        ck_assert_str_eq(first_value(stmt), "INTEGER 3");
        OK(sdb_stmt_bind_typed(stmt, 1, "DECIMAL", "7.10", SDB_SQL_WHOLE));
        ck_assert_str_eq(first_value(stmt), "DECIMAL 0.10");
    }
    ck_assert_str_eq(name, "earlier");
    OK(sdb_stmt_bind_typed(stmt, 1, "TIME", "10:00", SDB_SQL_WHOLE));
    ck_assert_ptr_nonnull(strstr(first_value(stmt), "operator - is not defined for TIME"));
    ck_assert_str_eq(name, "earlier");
    OK(sdb_stmt_bind_int(stmt, 1, 10));
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 3);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(a_cached_plan_forgets_the_type)
{
    for (int round = 0; round < 4; round++) {
        sdb_stmt *stmt = prepared("SELECT ?");

        ck_assert_str_eq(first_value(stmt), "- ");
        OK(sdb_stmt_bind_typed(stmt, 1, "DATE", "2024-03-01", SDB_SQL_WHOLE));
        ck_assert_str_eq(first_value(stmt), "DATE 2024-03-01");
        sdb_stmt_free(stmt);
    }
}
END_TEST

START_TEST(a_plain_number_beside_a_decimal_is_one)
{
    sdb_stmt *stmt;

    DO(TABLES);
    stmt = prepared("SELECT coalesce(p, ?) FROM t WHERE n = 50");
    ck_assert_str_eq(first_value(stmt), "DECIMAL ");
    OK(sdb_stmt_bind_int(stmt, 1, 0));
    ck_assert_str_eq(first_value(stmt), "DECIMAL 0.00");
    OK(sdb_stmt_bind_real(stmt, 1, 0.125));
    ck_assert_str_eq(first_value(stmt), "DECIMAL 0.125");
    OK(sdb_stmt_bind_text(stmt, 1, "n/a", 3));
    ck_assert_str_eq(first_value(stmt), "- n/a");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(indexes_apply)
{
    static const char *const searches[][3] = {
        {"plain WHERE at > ?", "TIMESTAMP", "2024-01-01"}, {"t WHERE d = ?", "DATE", "2024-01-01"},
        {"t WHERE ts IN (?1, ?1)", "TIMESTAMP", "2024-01-01"}, {"t WHERE p = ?", "DECIMAL", "1"},
        {"t WHERE n = ?", "DECIMAL", THIRD}, {"t WHERE s = ?", "DATE", "2024-01-01"}};

    DO(TABLES "; CREATE INDEX a ON t(d); CREATE INDEX b ON t(ts); CREATE INDEX c ON t(p);"
              "CREATE INDEX e ON t(n); CREATE INDEX f ON t(s)");
    for (size_t i = 0; i < sizeof searches / sizeof *searches; i++) {
        char text[100];
        sdb_stmt *stmt;
        sdb_slice line;

        (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN SELECT * FROM %s", searches[i][0]);
        stmt = prepared(text);
        OK(sdb_stmt_bind_typed(stmt, 1, searches[i][1], searches[i][2], SDB_SQL_WHOLE));
        OK(sdb_stmt_step(stmt));
        line = sdb_stmt_text(stmt, 3);
        ck_assert_msg(line.size > 6 && memcmp(line.data, "SEARCH", 6) == 0, "%s", text);
        sdb_stmt_free(stmt);
    }
}
END_TEST

START_TEST(nested_statements_and_copies_keep_the_type)
{
    sdb_stmt *create, *from, *to;

    DO(TABLES);
    from = prepared("SELECT ?");
    to = prepared("SELECT ? + 1");
    create = prepared("CREATE TABLE r AS SELECT n FROM t WHERE d > ? - 7");
    OK(sdb_stmt_bind_typed(from, 1, "DATE", "2024-02-29", SDB_SQL_WHOLE));
    OK(sdb_stmt_copy_bindings(from, to));
    OK(sdb_stmt_copy_bindings(from, create));
    ck_assert_str_eq(first_value(to), "DATE 2024-03-01");
    ck_assert_int_eq(sdb_stmt_step(create), SDB_END);
    GIVES("SELECT n FROM r", "10");
    sdb_stmt_free(create);
    sdb_stmt_free(from);
    sdb_stmt_free(to);
}
END_TEST

START_TEST(a_vector_has_its_elements)
{
    static const char *const uses[][2] = {
        {"SELECT l2_distance(e, ?) FROM v", " 5.0"}, {"SELECT vector_dims(?)", " 2"},
        {"WITH q(x) AS (SELECT ?) SELECT l2_distance(e, x) FROM v, q", " 5.0"},
        {"SELECT length(?)", " 16"}, {"UPDATE v SET raw = ? RETURNING length(raw)", " 16"},
        {"UPDATE v SET e = coalesce(?, e) RETURNING vector_extract(e)", " [3,4]"},
        {"SELECT count(*) FROM v WHERE e = ? AND raw = ?1", " 1"},
        {"SELECT id FROM vector_top_k('near', ?, 1)", " 1"}};
    const double elements[] = {3, 4}, missing[] = {NAN};
    sdb_stmt *stmt;

    DO("CREATE TABLE v(e VECTOR(2), raw BLOB) STRICT; INSERT INTO v VALUES ('[0, 0]', NULL);"
       "CREATE INDEX near ON v USING vector(e)");
    for (size_t i = 0; i < sizeof uses / sizeof *uses; i++) {
        stmt = prepared(uses[i][0]);
        OK(sdb_stmt_bind_vector(stmt, 1, SDB_ELEMENT_FLOAT64, elements, 2));
        ck_assert_pstr_eq(strchr(first_value(stmt), ' '), uses[i][1]);
        sdb_stmt_free(stmt);
    }
    stmt = prepared("SELECT length(?)");
    OK(sdb_stmt_bind_vector(stmt, 1, SDB_ELEMENT_FLOAT64, missing, 1));
    ck_assert_str_eq(first_value(stmt), "INTEGER 8");
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(bad_input_leaves_the_parameter)
{
    sdb_stmt *stmt = prepared("SELECT ?");

    OK(sdb_stmt_bind_typed(stmt, 1, "date", "2024-03-01 and more", 10));
    ck_assert_int_eq(sdb_stmt_bind_typed(stmt, 1, "DATE", "2024-02-30", 10), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_typed(stmt, 1, "DECIMAL", "", 0), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_typed(stmt, 1, "MONEY", "1", 1), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_typed(stmt, 1, NULL, "1", 1), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_typed(stmt, 2, "DECIMAL", "1", 1), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_vector(stmt, 1, SDB_ELEMENT_INT8, "", 0), SDB_INVALID);
    ck_assert_int_eq(sdb_stmt_bind_vector(stmt, 1, SDB_ELEMENT_INT8, "", 16001), SDB_INVALID);
    ck_assert_str_eq(first_value(stmt), "DATE 2024-03-01");
    sdb_stmt_free(stmt);
}
END_TEST

/* ---- the standard dialect ----------------------------------------------------------------- */

#define STANDARD_TABLE                                                                             \
    "PRAGMA dialect = standard; CREATE TABLE t(n INT, p DECIMAL(9, 3), s TEXT, d DATE, x BLOB)%s;" \
    "INSERT INTO t VALUES (5, 9.5, '010', '2024-02-01', NULL), (20, NULL, '9', NULL, NULL);"       \
    "/* sdb:sqlite */ CREATE TABLE plain(n INT); INSERT INTO plain VALUES (5), (20)"

/* Each of the up to 4 values is bound in turn to one statement. */
static const struct {
    const char *query;
    struct {
        const char *type, *value, *wanted;
    } runs[4];
} standard_answers[] = {
    {"SELECT count(*) FROM t WHERE n * 2 < ?",
     {{"TEXT", "30", "INTEGER 1"}, {"INTEGER", "50", "INTEGER 2"}, {"TEXT", "", "cannot convert"},
      {"TEXT", "10.4", "INTEGER 1"}}},
    {"SELECT count(*) FROM plain WHERE n * 2 < ?",
     {{"TEXT", "30", "INTEGER 1"}, {"TEXT", "x", "cannot convert"}}},
    {"SELECT count(*) FROM t HAVING sum(n) BETWEEN ?1 AND ?1", {{"TEXT", "25", "INTEGER 2"}}},
    {"SELECT count(*) FROM t WHERE n + 0 IN (?, 0)",
     {{"TEXT", "20", "INTEGER 1"}, {"TEXT", "x", "cannot convert"}}},
    {"SELECT count(*) FROM t WHERE n + 0 IN (VALUES (?))", {{"TEXT", "20", "INTEGER 1"}}},
    {"SELECT count(*) FROM t WHERE n * 2 < coalesce(?, 0)",
     {{"TEXT", "30", "INTEGER 1"}, {"TEXT", "x", "cannot convert"}}},
    {"SELECT count(*) FROM t, (VALUES (?)) q(v) WHERE n * 2 < v",
     {{"TEXT", "30", "INTEGER 1"}, {"DECIMAL", "10.50", "INTEGER 1"}}},
    {"SELECT count(*) FROM t WHERE ?1 = '' OR n > ?1",
     {{"TEXT", "", "INTEGER 2"}, {"TEXT", "9", "INTEGER 1"}, {"INTEGER", "9", "cannot convert"}}},
    {"SELECT max(n) FROM t WHERE s = ?",
     {{"INTEGER", "10", "INTEGER 5"}, {"TEXT", "9", "INTEGER 20"}}},
    {"SELECT count(*) FROM t WHERE n = ?", {{"TEXT", "5.4", "INTEGER 0"}}},
    {"SELECT count(*) FROM t WHERE n > ?", {{"TEXT", "4.5", "INTEGER 2"}}},
    {"SELECT count(*) FROM (SELECT s FROM t UNION ALL SELECT 'x') WHERE s = ? + 1",
     {{"INTEGER", "8", "cannot convert"}}},
    {"SELECT coalesce(NULL::INT, ?)", {{"TEXT", "true", "cannot convert"}}},
    {"SELECT count(*) FROM t WHERE list_contains(?, n)", {{"TEXT", "[5, 6]", "INTEGER 1"}}},
    {"SELECT list_extract(?, 1)::TEXT", {{"TEXT", "[5, 6]", "TEXT 5"}, {"TEXT", "ab", "TEXT a"}}},
    {"SELECT to_json([1, ?])::TEXT",
     {{"TEXT", "a", "TEXT [1,\"a\"]"}, {"TEXT", "2", "TEXT [1,2]"}}},
    {"SELECT max(d + ?) FROM t",
     {{"TEXT", "1 day", "TIMESTAMP 2024-02-02 00:00:00"}, {"TEXT", "2", "DATE 2024-02-03"}}},
    {"SELECT coalesce(d, ?) FROM t WHERE n = 20", {{"TEXT", "2024-2-3", "DATE 2024-02-03"}}},
    {"SELECT greatest(p, ?) FROM t WHERE n = 5",
     {{"DECIMAL", "100.00", "DECIMAL 100.000"}, {"DECIMAL", "10.0001", "DECIMAL 10.0001"}}},
    {"SELECT 1.5 UNION SELECT max(p) + ? FROM t ORDER BY 1", {{"INTEGER", "2", "DECIMAL 1.500"}}},
    {"SELECT list_transform(?, lambda v: v.a)[1]",
     {{"STRUCT(a INTEGER)[]", "[{\"a\":7}]", "INTEGER 7"}}},
    {"SELECT ? + 0.1", {{"INTEGER", "2", "DECIMAL 2.1"}, {"REAL", "2.5", "REAL 2.6"}}},
    {"SELECT ? || ''",
     {{"BOOLEAN", "true", "TEXT true"}, {"DECIMAL", "1.50", "TEXT 1.50"},
      {"REAL", "0.3333333333333333", "TEXT 0.3333333333333333"}}},
    {"SELECT count(*) FROM t WHERE ?", {{"TEXT", "true", "INTEGER 2"}}},
    {"SELECT list_contains([1, 30], ?)", {{"TEXT", "30", "BOOLEAN 1"}}},
    {"SELECT TIME '10:00' = TIME '11:00' - ?", {{"INTERVAL", "1 hour", "BOOLEAN 1"}}},
    {"SELECT hex(?::BLOB)", {{"TEXT", "a\\x00", "TEXT 6100"}, {"TEXT", "\\x5Cn", "TEXT 5C6E"}}},
    {"UPDATE t SET s = ? RETURNING s",
     {{"BOOLEAN", "true", "TEXT true"}, {"INTEGER", "1", "TEXT 1"},
      {"REAL", "0.3333333333333333", "TEXT 0.3333333333333333"}}}};

START_TEST(a_standard_parameter_means_what_its_literal_does)
{
    char schema[sizeof STANDARD_TABLE + 20];

    (void)snprintf(schema, sizeof schema, STANDARD_TABLE, _i ? " ENGINE = COLUMN" : "");
    DO(schema);
    for (size_t i = 0; i < sizeof standard_answers / sizeof *standard_answers; i++) {
        sdb_stmt *stmt = prepared(standard_answers[i].query);

        for (size_t run = 0; run < 4 && standard_answers[i].runs[run].type; run++) {
            const char *wanted = standard_answers[i].runs[run].wanted, *got;

            OK(sdb_stmt_bind_typed(stmt, 1, standard_answers[i].runs[run].type,
                                   standard_answers[i].runs[run].value, SDB_SQL_WHOLE));
            got = first_value(stmt);
            ck_assert_msg(strstr(wanted, "cannot") ? strstr(got, wanted) != NULL
                                                   : strcmp(got, wanted) == 0,
                          "%s with '%s': %s", standard_answers[i].query,
                          standard_answers[i].runs[run].value, got);
            sdb_stmt_reset(stmt);
        }
        sdb_stmt_free(stmt);
    }
    GIVES("SELECT count(*) FROM plain, (VALUES (10.50)) q(v) WHERE n * 2 < '30' AND n * 2 < v",
          "1");
}
END_TEST

START_TEST(converted_parameters_use_indexes)
{
    static const char *const runs[][3] = {{"n = ?", "TEXT", "5"}, {"n IN (?, 7)", "TEXT", "5"},
                                          {"n > ?", "TEXT", "5.5"},
                                          {"s = ?", "DATE", "2024-02-01"}};
    char query[100];

    DO("PRAGMA dialect = standard; CREATE TABLE t(n INT UNIQUE, s TEXT UNIQUE, other INT)");
    for (size_t i = 0; i < sizeof runs / sizeof *runs; i++) {
        sdb_stmt *stmt;
        sdb_slice line;

        (void)snprintf(query, sizeof query, "EXPLAIN QUERY PLAN SELECT * FROM t WHERE %s",
                       runs[i][0]);
        stmt = prepared(query);
        OK(sdb_stmt_bind_typed(stmt, 1, runs[i][1], runs[i][2], SDB_SQL_WHOLE));
        ck_assert_int_ge(sdb_stmt_step(stmt), SDB_OK);
        line = sdb_stmt_text(stmt, 3);
        ck_assert_msg(line.size > 6 && memcmp(line.data, "SEARCH", 6) == 0, "%s", query);
        sdb_stmt_free(stmt);
    }
}
END_TEST

START_TEST(a_text_column_does_not_convert_a_bound_number)
{
    sdb_stmt *stmt;

    DO("PRAGMA dialect = standard; CREATE TABLE t(s TEXT UNIQUE);"
       "INSERT INTO t VALUES ('2023-05'), ('2024-05')");
    stmt = prepared("SELECT count(*) FROM t WHERE s > ?");
    OK(sdb_stmt_bind_int(stmt, 1, 2024));
    ck_assert_ptr_nonnull(strstr(first_value(stmt), "cannot convert"));
    sdb_stmt_free(stmt);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("typed_params");
    TCase *cases = tcase_create("typed_params");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, a_parameter_has_its_type, 0, sizeof answers / sizeof *answers);
    tcase_add_test(cases, the_plan_follows_the_type);
    tcase_add_test(cases, a_cached_plan_forgets_the_type);
    tcase_add_test(cases, a_plain_number_beside_a_decimal_is_one);
    tcase_add_test(cases, indexes_apply);
    tcase_add_test(cases, nested_statements_and_copies_keep_the_type);
    tcase_add_test(cases, a_vector_has_its_elements);
    tcase_add_test(cases, bad_input_leaves_the_parameter);
    tcase_add_loop_test(cases, a_standard_parameter_means_what_its_literal_does, 0, 2);
    tcase_add_test(cases, converted_parameters_use_indexes);
    tcase_add_test(cases, a_text_column_does_not_convert_a_bound_number);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
