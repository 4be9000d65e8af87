/* SPDX-License-Identifier: Apache-2.0 */
/* test_parquet.c: tables through Parquet files and back, pruning, globs and options. */
#include <sys/stat.h>
#include <unistd.h>

#include "engine/formats/parquet/parquet_reader.h"
#include "engine/formats/parquet/parquet_writer.h"
#include "tests/files/parquet/parquet_test.h"

sdb_sql *sql;
static sdb_db *db;
static struct kv_folder folder;

static void set_up(void)
{
    kv_folder_make(&folder);
    ck_assert_int_eq(chdir(folder.path), 0);
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void tear_down(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}

TCase *parquet_case(Suite *suite, const char *name)
{
    TCase *tests = tcase_create(name);

    tcase_add_checked_fixture(tests, set_up, tear_down);
    tcase_set_timeout(tests, 30);
    suite_add_tcase(suite, tests);
    return tests;
}

void save_file(const char *path, const void *data, size_t size)
{
    FILE *file;

    (void)unlink(path); /* truncating an existing file makes some file systems sync it */
    file = fopen(path, "wb");
    ck_assert(file && fwrite(data, 1, size, file) == size && fclose(file) == 0);
}

static int append(void *context, const void *data, size_t size)
{
    return sdb__buffer_append(&sdb__mem_default, context, data, size);
}

sdb_status export_bytes(const char *query, const sdb_parquet_options *options, struct buffer *out)
{
    sdb_stmt *stmt;
    sdb_status status;

    OK(sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, &stmt, NULL));
    status = sdb_parquet_export(stmt, options, append, out, NULL);
    sdb_stmt_free(stmt);
    return status;
}

void export_file(const char *query, const sdb_parquet_options *options, const char *path)
{
    struct buffer file = {0};

    OK(export_bytes(query, options, &file));
    save_file(path, file.data, file.size);
    sdb__buffer_done(&sdb__mem_default, &file);
}

/* Columns of every type, with runs, few and many distinct values, and NULLs. */
static void create_table(unsigned rows)
{
    char text[1600];

    DO("CREATE TABLE t(id INTEGER, big INTEGER, few INTEGER, r REAL, ok BOOLEAN, s TEXT, tag TEXT, "
       "b BLOB, day DATE, at TIMESTAMP, d9 DECIMAL(9, 2), d18 DECIMAL(18, 0), d38 DECIMAL(38, 5), "
       "u UUID, none TEXT) STRICT");
    (void)snprintf(text, sizeof text,
        "WITH RECURSIVE n(i, x) AS (SELECT 1, %u UNION ALL SELECT i + 1, x * 48271 %% 2147483647 "
        "FROM n WHERE i < %u) INSERT INTO t SELECT i, (x << 33) + x, nullif(i / 70 %% 5, 2), "
        "iif(x %% 9, x / 7.0 - 1e8, NULL), nullif(x %% 3, 2), iif(x %% 11, 'prefix é ' || x, ''), "
        "nullif(char(97 + i / 50 %% 26), 'c'), CAST(substr(x, 1, x %% 7) AS BLOB), "
        "date(i * 86400 - 9000000, 'unixepoch'), "
        "datetime(x - 1e9, 'unixepoch') || '.' || (x %% 9 + 1), "
        "(i - 100) || '.' || (x %% 100), -x * 1000, (x - 1000000000) || x || '.00001', "
        "CAST(printf('%%016d', x %% 40) AS BLOB), NULL FROM n",
        (unsigned)suite_seed("test_parquet", 1) % 2147483646 + 1, rows);
    DO(text);
}

START_TEST(every_type_survives_every_codec_and_version)
{
    unsigned tried = 0;

    create_table(suite_count(700, 50000));
    for (unsigned i = 0; i <= SDB_PARQUET_BROTLI; i++) {
        const sdb_parquet_options options = {sizeof options, (sdb_parquet_codec)i, 0, 1 + i % 2,
                                             i < 2 ? 0 : 1 + 129 * i, 0, 0};
        struct buffer file = {0};

        if (export_bytes("SELECT * FROM t", &options, &file) == SDB_OK) {
            save_file("t.parquet", file.data, file.size);
            GIVES("SELECT count(*) FROM (SELECT * FROM t EXCEPT SELECT * FROM 't.parquet')", "0");
            GIVES("SELECT count(*) = (SELECT count(*) FROM t), sum(id <> rowid) FROM 't.parquet'",
                  "1|0");
            tried++;
        } else {
            ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "built without"));
        }
        sdb__buffer_done(&sdb__mem_default, &file);
    }
    ck_assert_uint_ge(tried, 3);
    export_file("SELECT * FROM t WHERE 0", NULL, "t.parquet");
    GIVES("SELECT count(*), sum(d9) FROM read_parquet('t.parquet')", "0|NULL");
}
END_TEST

START_TEST(skipping_row_groups_loses_no_rows)
{
    static const char *const operators[] = {"=", "<", "<=", ">", ">=", "<>"};
    static const char *const operands[][2] = {
        {"id", "51"}, {"id", "50"}, {"id", "50.5"}, {"id", "'51'"}, {"id", "'x'"}, {"few", "1"},
        {"r", "0"}, {"ok", "1"}, {"tag", "'b'"}, {"tag", "'B' COLLATE NOCASE"}, {"b", "x'35'"},
        {"day", "'1969-11-08'"}, {"at", "'1990-01-01T00:00'"}, {"d9", "9"}, {"d9", "'-20.5'"},
        {"d38", "0"}, {"none", "'a'"}};
    const sdb_parquet_options options = {.size = sizeof options, .row_group_rows = 50};

    create_table(250);
    export_file("SELECT * FROM t", &options, "t.parquet");
    for (size_t i = 0; i < sizeof operands / sizeof *operands * 8; i++) {
        char condition[80], query[400], found[200];

        if (i % 8 < 6)
            (void)snprintf(condition, sizeof condition, "%s %s %s", operands[i / 8][0],
                           operators[i % 8], operands[i / 8][1]);
        else
            (void)snprintf(condition, sizeof condition, "%s IS %s NULL", operands[i / 8][0],
                           i % 2 ? "NOT" : "");
        /* UPDATE reads through the cursor, and SELECT through a typed pipeline. */
        (void)snprintf(query, sizeof query,
                       "CREATE TEMP TABLE ids AS SELECT id AS key, NULL AS found FROM t; "
                       "UPDATE ids SET found = id FROM 't.parquet' WHERE id = key AND %s; "
                       "SELECT count(found), total(found) FROM ids; DROP TABLE ids; "
                       "SELECT count(*), total(id) FROM 't.parquet' WHERE %s",
                       condition, condition);
        (void)snprintf(found, sizeof found, "%s", sql_rows(sql, query));
        (void)snprintf(query, sizeof query, "SELECT count(*), total(id) FROM t WHERE %s; "
                       "SELECT count(*), total(id) FROM t WHERE %s", condition, condition);
        ck_assert_msg(!strstr(found, "SDB_") && strcmp(sql_rows(sql, query), found) == 0, "%s: %s",
                      condition, found);
    }
}
END_TEST

static sdb_status append_page(void *context, const void *data, size_t size)
{
    return sdb__buffer_append(&sdb__mem_default, context, data, size);
}

enum { SKIP_ROWS = 6000 };

/* Row i is NULL if i is a multiple of 8, and otherwise the text of i % modulus. */
static void write_small_pages(unsigned modulus, bool is_version_2)
{
    static const struct parquet_field field = {
        .name = "x", .type = {PHYSICAL_BYTE_ARRAY, KIND_TEXT, 0, 0, 0}};
    static struct value values[SKIP_ROWS];
    static char texts[SKIP_ROWS][12];
    uint8_t validity[SKIP_ROWS / 8];
    struct buffer file = {0};
    struct parquet_writer w = {.allocator = &sdb__mem_default, .fields = &field, .field_count = 1,
                               .is_version_2 = is_version_2, .page_rows = 300,
                               .write = append_page, .context = &file};
    size_t count = 0;

    memset(validity, 0xfe, sizeof validity);
    for (unsigned i = 0; i < SKIP_ROWS; i++)
        if (i % 8 && snprintf(texts[i], sizeof texts[i], "%08u", i % modulus) > 0)
            values[count++] = value_text(texts[i], 8);
    OK(sdb__parquet_writer_begin(&w));
    OK(sdb__parquet_writer_add(&w, SKIP_ROWS, validity, values, count));
    OK(sdb__parquet_writer_finish(&w));
    sdb__parquet_writer_done(&w);
    save_file("f.parquet", file.data, file.size);
    sdb__buffer_done(&sdb__mem_default, &file);
}

START_TEST(a_reader_skips_rows_within_and_across_pages)
{
    static struct vector_buffer buffer;
    const unsigned modulus = _i == 2 ? 13 : SKIP_ROWS;
    uint64_t random = suite_seed("test_parquet", 1);
    struct parquet_source *source;
    struct parquet_reader *reader;
    struct parquet_file file;
    struct parquet_env env;

    write_small_pages(modulus, _i == 1);
    sdb__parquet_env_init(&env, &sdb__mem_default, MIB);
    OK(sdb__parquet_source_open(&env.allocator, "f.parquet", &source));
    OK(sdb__parquet_file_open(&env, source, &file));
    reader = sdb__parquet_reader_new(&env);
    for (unsigned round = 0, row = SKIP_ROWS; round < 60; round++) {
        struct selection s = {sdb__vector_all, 0};
        struct vector v;

        random = random * 6364136223846793005u + 1442695040888963407u;
        s.count = 1 + (unsigned)(random >> 20) % (round % 2 ? VECTOR_ROWS : 9);
        row += (unsigned)(random >> 40) % (round % 3 ? 1500 : 1);
        if (row + s.count > SKIP_ROWS) {
            MUST(sdb__parquet_reader_start(reader, source, &file, 0, file.columns[0]));
            row = round % 2 * 300;
        }
        MUST(sdb__parquet_reader_read(reader, row, s.count, s, &buffer, &v));
        ck_assert_int_eq(v.type, _i == 2 ? VECTOR_DICTIONARY : VECTOR_TEXT);
        for (unsigned i = 0; i < s.count; i++, row++) {
            const struct value got = sdb__vector_get(&v, i, (uint8_t[VECTOR_TEXT_MAX]){0});

            ck_assert(row % 8 ? sdb__value_integer(&got) == row % modulus : got.type == VALUE_NULL);
        }
    }
    sdb__parquet_reader_free(reader);
    sdb__parquet_file_close(&file);
    source->close(source);
    ck_assert_uint_eq(env.memory, 0);
}
END_TEST

START_TEST(globs_join_files_by_column_name)
{
    static const char *const folders[] = {"y=2024", "y=2024/k=a%20b", "y=2025"};

    for (unsigned i = 0; i < 3; i++) ck_assert_int_eq(mkdir(folders[i], 0700), 0);
    export_file("SELECT 1 AS a, 'x' AS b", NULL, "y=2024/k=a%20b/p.parquet");
    export_file("SELECT 2.5 AS B, 2 AS a, 9 AS c", NULL, "y=2025/p.parquet");
    export_file("SELECT 3 AS a", NULL, "[1].parquet");
    save_file(".hidden.parquet", "", 0);
    GIVES("SELECT * FROM read_parquet('y*/**/*.parquet')", "1|x|NULL|2024|a b;2|2.5|9|2025|NULL");
    GIVES("SELECT a, filename FROM read_parquet('**/?.parquet', filename = true) WHERE y > 2024",
          "2|y=2025/p.parquet");
    GIVES("SELECT * FROM read_parquet('y=202[!0-4]/p.parquet', hive_partitioning = false)",
          "2.5|2|9");
    GIVES("SELECT * FROM read_parquet('[1].parquet'), '*.parquet'", "3|3");
    BALKS("SELECT * FROM read_parquet('*.pq')", "no file matches");
    save_file("cut", "PAR1 without its footer", 23);
    BALKS("SELECT * FROM read_parquet('cut')", "SDB_INVALID"); /* the database is not corrupt */
    ck_assert_int_eq(unlink("cut"), 0);
    BALKS("SELECT * FROM read_parquet('*.parquet', header = true)", "no option header");
    ck_assert(!unlink("y=2024/k=a%20b/p.parquet") && !unlink("y=2025/p.parquet"));
    for (unsigned i = 3; i--;) ck_assert_int_eq(rmdir(folders[i]), 0);
}
END_TEST

START_TEST(decimals_are_exact_unless_reals_are_asked_for)
{
    DO("CREATE TABLE t(d DECIMAL(5, 2), b BLOB) STRICT; "
       "INSERT INTO t VALUES(0.1, x'41'), (10.2, NULL)");
    export_file("SELECT * FROM t", NULL, "t.parquet");
    GIVES("SELECT sum(d), max(d), typeof(max(b)) FROM 't.parquet'", "10.30|10.20|blob");
    GIVES("SELECT d, typeof(d), typeof(b) FROM read_parquet('t.parquet', decimal_as_real = true, "
          "binary_as_string = true) LIMIT 1", "0.1|real|text");
}
END_TEST

START_TEST(a_prepared_statement_reads_the_file_as_it_is_now)
{
    sdb_stmt *stmt;

    export_file("SELECT 1 AS a", NULL, "t.parquet");
    OK(sdb_stmt_prepare(sql, "SELECT a FROM read_parquet('t.parquet')", SDB_SQL_WHOLE, &stmt,
                        NULL));
    export_file("SELECT 2 AS a", NULL, "t.parquet");
    OK(sdb_stmt_step(stmt));
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 2);
    sdb_stmt_reset(stmt);
    export_file("SELECT 3 AS b", NULL, "t.parquet");
    SAYS(sdb_stmt_step(stmt), SDB_INVALID, "the columns have changed");
    sdb_stmt_free(stmt);
    BALKS("CREATE VIEW v AS SELECT * FROM read_parquet('t.parquet'); SELECT * FROM v",
          "read_parquet");
}
END_TEST

START_TEST(export_refuses_what_it_cannot_write_exactly)
{
    sdb_parquet_options options = {.size = sizeof options, .row_group_rows = 1};
    struct buffer file = {0};

    SAYS(export_bytes("SELECT 1 AS a UNION ALL SELECT 'x'", &options, &file), SDB_INVALID,
         "column \"a\" has values of several types");
    SAYS(export_bytes("SELECT 1 AS a, 2 AS a", NULL, &file), SDB_INVALID, "both named \"a\"");
    options.level = 23;
    SAYS(export_bytes("SELECT 1", &options, &file), SDB_INVALID, "between 0 and 22, got 23");
    sdb__buffer_done(&sdb__mem_default, &file);
    DO("CREATE TABLE t(at TIMESTAMP) STRICT; "
       "INSERT INTO t VALUES('2024-01-01'), ('1969-12-31 23:59:59.999999999')");
    export_file("SELECT * FROM t", NULL, "t.parquet");
    GIVES("SELECT * FROM 't.parquet'", "2024-01-01 00:00:00;1969-12-31 23:59:59.999999999");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("parquet");
    TCase *tests = parquet_case(suite, "files");

    tcase_add_test(tests, every_type_survives_every_codec_and_version);
    tcase_add_test(tests, skipping_row_groups_loses_no_rows);
    tcase_add_loop_test(tests, a_reader_skips_rows_within_and_across_pages, 0, 3);
    tcase_add_test(tests, globs_join_files_by_column_name);
    tcase_add_test(tests, decimals_are_exact_unless_reals_are_asked_for);
    tcase_add_test(tests, a_prepared_statement_reads_the_file_as_it_is_now);
    tcase_add_test(tests, export_refuses_what_it_cannot_write_exactly);
    add_form_tests(suite);
    add_damage_tests(suite);
    add_arrow_tests(suite);
    return suite_run(suite);
}
