/* SPDX-License-Identifier: Apache-2.0 */
/* test_arrow.c: rows as columns of Apache Arrow (sdb/arrow.h). */
#include <sdb/arrow.h>

#include <stdio.h>
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"
#include "tests/sql/sql_memory.h"

static struct ArrowArrayStream begin(const char *query, uint64_t rows, sdb_stmt **out_stmt)
{
    struct ArrowArrayStream stream;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, out_stmt, NULL));
    OK(sdb_stmt_arrow(*out_stmt, rows, &stream));
    return stream;
}

static bool is_there(const struct ArrowArray *column, int row)
{
    return ((const uint8_t *)column->buffers[0])[row / 8] >> row % 8 & 1;
}

START_TEST(rows_become_columns)
{
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    struct ArrowArray batch, kept;
    const int32_t *ends;
    int64_t sum = 0, rows = 0;
    sdb_stmt *stmt;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, price REAL, name TEXT, data BLOB, any);"
       "INSERT INTO t SELECT value, value / 4.0, iif(value % 3, 'name ' || value, NULL), "
       "x'00ff', value FROM generate_series(1, 1000)");
    stream = begin("SELECT *, id * 0.5 AS half, NULL AS none FROM t", 300, &stmt);
    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    ck_assert_str_eq(schema.format, "+s");
    ck_assert_int_eq(schema.n_children, 7);
    for (int i = 0; i < 7; i++) {
        static const char *const formats[] = {"l", "g", "u", "z", "l", "g", "u"};

        ck_assert_str_eq(schema.children[i]->format, formats[i]);
    }
    ck_assert_str_eq(schema.children[5]->name, "half");
    schema.release(&schema);
    for (;;) {
        ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
        if (!batch.release) break;
        ck_assert_int_le(batch.length, 300);
        for (int i = 0; i < batch.length; i++)
            sum += ((const int64_t *)batch.children[0]->buffers[1])[i];
        rows += batch.length;
        if (rows == 300) {
            ends = batch.children[2]->buffers[1];
            ck_assert(is_there(batch.children[2], 0) && !is_there(batch.children[2], 2));
            ck_assert_int_eq(batch.children[2]->null_count, 100);
            ck_assert_int_eq(ends[1] - ends[0], 6);
            ck_assert_int_eq(ends[3] - ends[2], 0);
            ck_assert_mem_eq((const char *)batch.children[2]->buffers[2] + ends[1], "name 2", 6);
            ck_assert(((const double *)batch.children[1]->buffers[1])[2] == 0.75);
            ck_assert_int_eq(batch.children[6]->null_count, 300);
            kept = *batch.children[1]; /* moved out: it outlives the rest */
            batch.children[1]->release = NULL;
        }
        batch.release(&batch);
    }
    stream.release(&stream);
    sdb_stmt_free(stmt);
    ck_assert_int_eq(rows, 1000);
    ck_assert_int_eq(sum, 500500);
    ck_assert(((const double *)kept.buffers[1])[299] == 75);
    kept.release(&kept);
}
END_TEST

START_TEST(a_column_has_one_type)
{
    struct ArrowArrayStream stream;
    struct ArrowArray batch;
    sdb_stmt *stmt;

    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a); INSERT INTO t VALUES(1, 1), (2, 2.5), (3, 'x')");
    stream = begin("SELECT a FROM t WHERE id < 3", 0, &stmt); /* 1 and 2.5 are reals */
    ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
    ck_assert(((const double *)batch.children[0]->buffers[1])[0] == 1);
    batch.release(&batch);
    stream.release(&stream);
    sdb_stmt_free(stmt);
    stream = begin("SELECT a FROM t", 1, &stmt);
    ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
    batch.release(&batch);
    ck_assert_int_ne(stream.get_next(&stream, &batch), 0);
    ck_assert_ptr_nonnull(strstr(stream.get_last_error(&stream), "\"a\" has values of several"));
    stream.release(&stream);
    ck_assert_int_eq(sdb_stmt_arrow(stmt, 0, &stream), SDB_INVALID);
    sdb_stmt_free(stmt);
    stream = begin("SELECT a FROM t WHERE id > 5", 0, &stmt);
    ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
    ck_assert_ptr_null(batch.release);
    stream.release(&stream);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(types_of_strict_tables_are_those_of_arrow)
{
    static const char *const formats[] = {"b", "tdD", "tsu:", "d:30,2", "u", "u"};
    static const int32_t days[] = {-1, 0, 19783};
    static const int64_t times[] = {-500000, 0, 1709251260000000};
    __extension__ const __int128 prices[] = {-150, 0, (__int128)1234567890123456789 * 100 + 1};
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    struct ArrowArray batch;
    sdb_stmt *stmt;

    DO("CREATE TABLE t(done BOOLEAN, day DATE, at TIMESTAMP, price DECIMAL(30, 2), any DECIMAL, "
       "id UUID) STRICT; INSERT INTO t VALUES (0, '1969-12-31', '1969-12-31 23:59:59.5', -1.5, 1, "
       "NULL), (NULL, NULL, NULL, NULL, NULL, NULL), (1, '2024-03-01', '2024-03-01 00:01', "
       "'1234567890123456789.01', 2, uuid());"
       "INSERT INTO t(at) VALUES ('2024-03-01 00:00:00.1234567')");
    stream = begin("SELECT * FROM t", 3, &stmt);
    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    for (int i = 0; i < 6; i++) ck_assert_str_eq(schema.children[i]->format, formats[i]);
    schema.release(&schema);
    ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
    ck_assert(is_there(batch.children[0], 0) && !is_there(batch.children[0], 1));
    ck_assert_int_eq(*(const uint8_t *)batch.children[0]->buffers[1], 4);
    ck_assert_mem_eq(batch.children[1]->buffers[1], days, sizeof days);
    ck_assert_mem_eq(batch.children[2]->buffers[1], times, sizeof times);
    ck_assert_mem_eq(batch.children[3]->buffers[1], prices, sizeof prices);
    batch.release(&batch);
    ck_assert_int_ne(stream.get_next(&stream, &batch), 0);
    ck_assert_ptr_nonnull(strstr(stream.get_last_error(&stream), "\"at\" has a value that"));
    stream.release(&stream);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(columns_follow_a_schema_change_after_prepare)
{
    static const struct {
        const char *change, *columns;
    } cases[] = {
        {"ALTER TABLE t DROP COLUMN a", "b:u "},
        {"ALTER TABLE t ADD COLUMN c REAL", "a:l b:u c:g "},
        {"ALTER TABLE t RENAME a TO z; DELETE FROM t", "z:l b:u "},
        {"DROP TABLE t; CREATE TABLE t(a DATE, b BLOB) STRICT", "a:tdD b:z "},
        {"CREATE TEMP TABLE t(x REAL); INSERT INTO t VALUES(1)", "x:g "},
    };
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    char seen[64] = "";
    sdb_stmt *stmt;

    DO("CREATE TABLE t(a INTEGER, b TEXT); INSERT INTO t VALUES(1, 'one')");
    OK(sdb_stmt_prepare(sql, "SELECT * FROM t", SDB_SQL_WHOLE, &stmt, NULL));
    DO(cases[_i].change);
    OK(sdb_stmt_arrow(stmt, 0, &stream));
    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    for (int i = 0; i < schema.n_children; i++)
        (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%s:%s ",
                       schema.children[i]->name, schema.children[i]->format);
    ck_assert_str_eq(seen, cases[_i].columns);
    schema.release(&schema);
    stream.release(&stream);
    sdb_stmt_free(stmt);
}
END_TEST

/* Reads a query to its end in batches of `rows`. Returns its error message, or "". */
static const char *failure_of(const char *query, uint64_t rows)
{
    static char message[400];
    struct ArrowArrayStream stream;
    struct ArrowArray batch;
    sdb_stmt *stmt;
    int error = 0;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    if (sdb_stmt_arrow(stmt, rows, &stream) == SDB_OK) {
        while ((error = stream.get_next(&stream, &batch)) == 0 && batch.release)
            batch.release(&batch);
        ck_assert_int_eq(stream.get_next(&stream, &batch), error); /* the outcome is final */
        ck_assert(!batch.release);
        (void)snprintf(message, sizeof message, "%s", error ? stream.get_last_error(&stream) : "");
        stream.release(&stream);
    } else {
        (void)snprintf(message, sizeof message, "%s", sdb_errmsg());
    }
    sdb_stmt_free(stmt);
    return message;
}

START_TEST(only_exact_conversions_are_made)
{
    static const char *const cases[][2] = {
        {"SELECT a FROM t", "several types"},
        {"VALUES(0.5), (9007199254740993), (1)", "cannot represent"},
        {"VALUES(0.5), (9223372036854775807)", "cannot represent"},
        {"VALUES(9007199254740993), (0.5)", "use CAST"},
        {"VALUES(0.5), (9007199254740992), (-9223372036854775807 - 1)", ""},
        {"VALUES('a'), (0.1 + 0.2)", ""},
        {"VALUES(x'00'), (0.1 + 0.2)", ""},
        {"VALUES('a'), (0.25), (9007199254740993)", ""},
        {"VALUES('a'), (char(0, 127, 128, 2047, 2048, 55295, 57344, 65536, 1114111))", ""},
        {"VALUES('a'), (CAST(x'ff' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'80' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'c080' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'e09fbf' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'eda080' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'f4908080' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'c3' AS TEXT)), (CAST(x'a9' AS TEXT))", "UTF-8"},
        {"VALUES(CAST(x'e28241' AS TEXT))", "UTF-8"},
        {"SELECT 1 AS \"\xff\"", "name of column 1"},
    };

    DO("CREATE TABLE t(a INTEGER); INSERT INTO t VALUES(1), (0.5)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *message = failure_of(cases[i][0], (uint64_t)_i);

        ck_assert_msg(*cases[i][1] ? strstr(message, cases[i][1]) != NULL : !*message, "%s: %s",
                      cases[i][0], message);
    }
}
END_TEST

START_TEST(a_reset_statement_ends_its_stream)
{
    sdb_stmt *stmt;
    struct ArrowArrayStream stream = begin("VALUES(1), (2), (3)", 1, &stmt);
    struct ArrowArray batch;

    ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
    batch.release(&batch);
    sdb_stmt_reset(stmt);
    if (_i) OK(sdb_stmt_step(stmt));
    ck_assert_int_ne(stream.get_next(&stream, &batch), 0);
    ck_assert_ptr_nonnull(strstr(stream.get_last_error(&stream), "was reset"));
    stream.release(&stream);
    sdb_stmt_free(stmt);
}
END_TEST

static void expect_formats(const char *query, uint64_t rows, const char *formats)
{
    sdb_stmt *stmt;
    struct ArrowArrayStream stream = begin(query, rows, &stmt);
    struct ArrowSchema schema;
    struct ArrowArray batch;

    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    ck_assert_int_eq(schema.n_children, (int64_t)strlen(formats));
    for (int i = 0; formats[i]; i++)
        ck_assert_msg(schema.children[i]->format[0] == formats[i], "%s: column %d has format %s",
                      query, i, schema.children[i]->format);
    schema.release(&schema);
    for (;;) {
        ck_assert_int_eq(stream.get_next(&stream, &batch), 0);
        if (!batch.release) break;
        batch.release(&batch);
    }
    stream.release(&stream);
    sdb_stmt_free(stmt);
}

START_TEST(types_of_expressions_do_not_depend_on_rows)
{
    static const char *const options[] = {"", "STRICT", "STRICT, ENGINE = COLUMN"};
    static const char *const filters[] = {"k = 0", "k = 1", "k = 2", "k > 0"};
    char text[400];

    (void)snprintf(text, sizeof text, "CREATE TABLE t(k INT, n INT, x REAL, s TEXT, b BLOB) %s",
                   options[_i]);
    DO(text);
    DO("INSERT INTO t VALUES (1, NULL, NULL, NULL, NULL), (2, 7, 1.5, 'abc', x'01')");
    for (size_t i = 0; i < sizeof filters / sizeof *filters; i++) {
        (void)snprintf(text, sizeof text, "SELECT count(*), sum(n), avg(n), coalesce(sum(x), 0), "
                       "floor(max(x)), substr(min(s), 2), jsonb(max(n)), unixepoch(max(n), "
                       "'unixepoch') FROM t WHERE %s GROUP BY k ORDER BY k", filters[i]);
        expect_formats(text, 1, "llggguzl");
        (void)snprintf(text, sizeof text, "SELECT * FROM (SELECT sin(x), n + 1, lag(n) OVER (), "
                       "iif(n, 0.5, 1) FROM t WHERE %s)", filters[i]);
        expect_formats(text, 1, "gllg");
    }
}
END_TEST

START_TEST(values_that_contradict_a_likely_type_decide)
{
    DO("CREATE TABLE t(n INTEGER); INSERT INTO t VALUES (1), ('many')");
    expect_formats("SELECT max(n), min(n) + 9223372036854775807, "
                   "iif(min(n), 9007199254740993, 0.5) FROM t", 0, "ugl");
}
END_TEST

START_TEST(a_sum_of_no_reals_is_a_real)
{
    DO("CREATE TABLE t(x REAL) STRICT");
    expect_formats("SELECT coalesce(sum(x), 0), sum(x) FROM t", 0, "gg");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("arrow");
    TCase *cases = tcase_create("arrow");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_test(cases, rows_become_columns);
    tcase_add_test(cases, a_column_has_one_type);
    tcase_add_test(cases, types_of_strict_tables_are_those_of_arrow);
    tcase_add_loop_test(cases, columns_follow_a_schema_change_after_prepare, 0, 5);
    tcase_add_loop_test(cases, only_exact_conversions_are_made, 0, 2);
    tcase_add_loop_test(cases, a_reset_statement_ends_its_stream, 0, 2);
    tcase_add_loop_test(cases, types_of_expressions_do_not_depend_on_rows, 0, 3);
    tcase_add_test(cases, values_that_contradict_a_likely_type_decide);
    tcase_add_test(cases, a_sum_of_no_reals_is_a_real);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
