/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_streams.c: sdb_arrow_insert, and Arrow output of typed vectors. peers.py adds pyarrow. */
#include <errno.h>
#include <sdb/arrow_resume.h>

#include "tests/files/parquet/parquet_test.h"

/* A stream of one column, x, that returns its batch once and then fails or ends. */
struct one_batch {
    struct ArrowSchema field, *fields;
    struct ArrowArray column, *columns;
    int64_t offset, rows;
    int calls, last_result, unreleased;
};

static void release_schema(struct ArrowSchema *schema)
{
    ((struct one_batch *)schema->private_data)->unreleased--;
    schema->release = NULL;
}

static void release_array(struct ArrowArray *array)
{
    ((struct one_batch *)array->private_data)->unreleased--;
    array->release = NULL;
}

static void release_stream(struct ArrowArrayStream *stream) { stream->release = NULL; }

static int get_schema(struct ArrowArrayStream *stream, struct ArrowSchema *out)
{
    struct one_batch *b = stream->private_data;

    b->field.name = "x";
    b->fields = &b->field;
    b->unreleased++;
    *out = (struct ArrowSchema){.format = "+s", .n_children = 1, .children = &b->fields,
                                .release = release_schema, .private_data = b};
    return 0;
}

static int get_next(struct ArrowArrayStream *stream, struct ArrowArray *out)
{
    static const void *no_validity[1];
    struct one_batch *b = stream->private_data;

    *out = (struct ArrowArray){0};
    if (b->calls++) return b->last_result;
    b->columns = &b->column;
    b->unreleased++;
    *out = (struct ArrowArray){.length = b->rows, .offset = b->offset, .n_buffers = 1,
                               .buffers = no_validity, .n_children = 1, .children = &b->columns,
                               .release = release_array, .private_data = b};
    return 0;
}

static sdb_status insert(struct one_batch b, unsigned flags)
{
    struct ArrowArrayStream stream = {get_schema, get_next, NULL, release_stream, &b};
    const sdb_status status = sdb_arrow_insert(sql, "t", &stream, flags, NULL);

    ck_assert_int_eq(b.unreleased, 0);
    return status;
}

static const int32_t numbers[] = {0, 1, 1, 3, -4};
static const uint8_t third_is_null[] = {0xfb};
static const void *plain[] = {NULL, numbers, "abc"}, *nullable[] = {third_is_null, numbers, "abc"};

static struct one_batch batch_of(const char *format, int64_t rows, int64_t buffers)
{
    return (struct one_batch){.field = {.format = format}, .rows = rows,
                              .column = {.length = rows, .n_buffers = buffers, .buffers = plain}};
}

static void expect_rows(struct one_batch b, unsigned flags, const char *expected)
{
    OK(insert(b, flags));
    GIVES("SELECT * FROM t; DROP TABLE t", expected);
}

START_TEST(layouts_and_offsets_are_followed)
{
    const unsigned flags = _i ? SDB_ARROW_CREATE_COLUMN : SDB_ARROW_CREATE;
    struct one_batch b = batch_of("i", 3, 2), items = batch_of("u", 3, 3);

    b.column = (struct ArrowArray){.length = 4, .null_count = -1, .offset = 1, .n_buffers = 2,
                                   .buffers = nullable};
    b.offset = 1;
    expect_rows(b, flags, "NULL;3;-4");
    b.field.format = "tdD";
    expect_rows(b, flags, "NULL;1970-01-04;1969-12-28");
    b.field.format = "d:5,2,32";
    expect_rows(b, flags, "NULL;0.03;-0.04");
    expect_rows(items, flags, "a;;bc");
    b = batch_of("i", 3, 2);
    b.field.dictionary = &items.field;
    b.column.dictionary = &items.column;
    expect_rows(b, flags, "a;;");
    b.rows = b.column.length = 4;
    SAYS(insert(b, flags), SDB_INVALID, "column \"x\": the Arrow array does not match its schema");
    items.fields = &items.field;
    items.columns = &items.column;
    b = batch_of("+l", 3, 2);
    b.field.n_children = b.column.n_children = 1;
    b.field.children = &items.fields;
    b.column.children = &items.columns;
    expect_rows(b, flags, "[\"a\"];[];[\"\",\"bc\"]");
}
END_TEST

START_TEST(durations_become_intervals_on_request)
{
    static const int64_t ticks[] = {90000000000, -3000, INT64_MIN};
    static const void *durations[] = {NULL, ticks};
    const unsigned flags =
        SDB_ARROW_DURATIONS_AS_INTERVALS | (_i ? SDB_ARROW_CREATE_COLUMN : SDB_ARROW_CREATE);
    struct one_batch b = batch_of("tDu", 2, 2), list = batch_of("+l", 1, 2);

    b.column.buffers = durations;
    expect_rows(b, SDB_ARROW_CREATE, "90000000000;-3000");
    expect_rows(b, flags, "1 day 01:00:00;-00:00:00.003");
    b.field.format = "tDn";
    expect_rows(b, flags, "00:01:30;-00:00:00.000003");
    SAYS(insert(b, SDB_ARROW_DURATIONS_AS_INTERVALS), SDB_INVALID, "no such table");
    b.fields = &b.field;
    b.columns = &b.column;
    list.field.n_children = list.column.n_children = 1;
    list.field.children = &b.fields;
    list.column.children = &b.columns;
    expect_rows(list, flags, "[\"00:01:30\"]");
    b.rows = b.column.length = 3;
    SAYS(insert(b, flags), SDB_INVALID, "cannot hold nanoseconds");
    b.field.format = "tDs";
    SAYS(insert(b, flags), SDB_INVALID, "too long for an INTERVAL");
}
END_TEST

/* The first batch starts with 3 rows, and only the last row shows the types. */
START_TEST(types_can_be_inferred_from_all_rows)
{
    static const char *const formats[] = {"l", "g", "u", "tDu", "tin"};
    const unsigned flags = SDB_ARROW_INFER_FROM_ALL | SDB_ARROW_INTERVALS_AS_DURATIONS;
    struct ArrowArrayStream stream;
    struct ArrowSchema schema;
    sdb_stmt *stmt;

    DO(_i ? "CREATE TABLE s(n INTEGER) ENGINE = COLUMN" : "CREATE TABLE s(n INTEGER)");
    DO("INSERT INTO s SELECT value FROM generate_series(1, 9000)");
    OK(sdb_stmt_prepare(sql,
                        "SELECT iif(n < 9000, NULL, n) a, iif(n < 9000, n, 0.5) b, "
                        "iif(n % 3000, NULL, 'x' || n) c, INTERVAL '1 hour' * n d, "
                        "INTERVAL '1 month' * (n / 9000) e FROM s",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_step(stmt));
    SAYS(sdb_stmt_arrow_resume(stmt, 3, 1u << 9, &stream), SDB_INVALID, "unknown flags");
    OK(sdb_stmt_arrow_resume(stmt, 3, flags, &stream));
    ck_assert_int_eq(stream.get_schema(&stream, &schema), 0);
    for (unsigned i = 0; i < 5; i++) ck_assert_str_eq(schema.children[i]->format, formats[i]);
    schema.release(&schema);
    OK(sdb_arrow_insert(sql, "t", &stream, SDB_ARROW_CREATE | SDB_ARROW_DURATIONS_AS_INTERVALS,
                        NULL));
    stream.release(&stream);
    sdb_stmt_free(stmt);
    GIVES("SELECT count(*), sum(a), sum(b), group_concat(c), max(d), sum(e) FROM t",
          "9000|9000|40495500.5|x3000,x6000,x9000|375 days|1 month");
}
END_TEST

START_TEST(a_failed_insert_changes_nothing)
{
    struct one_batch failing = batch_of("i", 5, 2);

    failing.last_result = EIO;
    SAYS(insert(failing, SDB_ARROW_CREATE), SDB_IO, "the Arrow stream failed");
    SAYS(insert(batch_of("+ud:0", 1, 2), SDB_ARROW_CREATE), SDB_INVALID,
         "\"+ud:0\" is not supported");
    SAYS(insert(batch_of("u", 4, 3), SDB_ARROW_CREATE), SDB_INVALID, "does not match");
    SAYS(insert(batch_of("i", 1, 2), 0), SDB_INVALID, "no such table");
    ck_assert_ptr_null(sdb_sql_txn(sql));
    DO("BEGIN; CREATE TABLE t(y DEFAULT 7, x UNIQUE)");
    OK(insert(batch_of("i", 2, 2), SDB_ARROW_CREATE));
    IS(insert(batch_of("i", 5, 2), SDB_ARROW_CREATE), SDB_CONSTRAINT);
    GIVES("SELECT * FROM t; ROLLBACK; SELECT count(*) FROM sqlite_schema", "7|0;7|1;0");
}
END_TEST

/* Each batch takes whole vectors, between single rows at its start and its end. */
START_TEST(a_column_table_passes_through_a_stream)
{
    struct ArrowArrayStream stream;
    sdb_sql *writer = sql;
    sdb_db *other;
    sdb_stmt *stmt;
    uint64_t rows;
    char *expected;

    OK(sdb_open(":memory:", NULL, &other));
    OK(sdb_sql_open(other, NULL, &sql));
    DO("CREATE TABLE t(i INTEGER, r REAL, s TEXT, day DATE) STRICT, ENGINE = COLUMN; "
       "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 7000) "
       "INSERT INTO t SELECT nullif(i, 9), iif(i % 5, i / 8.0, NULL), 'v' || (i % 7), "
       "iif(i % 6, date(i * 86400, 'unixepoch'), NULL) FROM n");
#define CHECKSUM "SELECT sum(i), sum(r * i), count(r), sum(unicode(substr(s, 2)) * i), " \
                 "sum(unixepoch(day) / 86400 * i) FROM t WHERE s <> 'v3'"
    expected = strdup(sql_rows(sql, CHECKSUM));
    OK(sdb_stmt_prepare(sql, _i ? "SELECT * FROM t WHERE s <> 'v3'" : "SELECT * FROM t",
                        SDB_SQL_WHOLE, &stmt, NULL));
    OK(sdb_stmt_arrow(stmt, 2500, &stream));
    OK(sdb_arrow_insert(writer, "t", &stream, SDB_ARROW_CREATE_COLUMN, &rows));
    stream.release(&stream);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    OK(sdb_close(other));
    sql = writer;
    ck_assert_uint_eq(rows, _i ? 6000 : 7000);
    GIVES(CHECKSUM, expected);
    free(expected);
}
END_TEST

void add_arrow_tests(Suite *suite)
{
    TCase *tests = parquet_case(suite, "arrow");

    tcase_add_loop_test(tests, layouts_and_offsets_are_followed, 0, 2);
    tcase_add_loop_test(tests, durations_become_intervals_on_request, 0, 2);
    tcase_add_loop_test(tests, types_can_be_inferred_from_all_rows, 0, 2);
    tcase_add_test(tests, a_failed_insert_changes_nothing);
    tcase_add_loop_test(tests, a_column_table_passes_through_a_stream, 0, 2);
}
