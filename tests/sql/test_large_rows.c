/* SPDX-License-Identifier: Apache-2.0 */
/* test_large_rows.c: what statements and blob handles read of large rows that have no chunks. */
#include <stdio.h>
#include <sdb/blob.h>

#include "tests/sql/sql_fixture.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

enum { VIDEO_BYTES = 500000, TEXT_BYTES = 300 };

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

static void setup(void)
{
    io = kv_disk(1);
    options = kv_options(4096);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(io);
}

/* Rows 1 to 3 are large, row 4 is outside its page but not large, and row 5 is small. */
static void make_videos(const char *kind)
{
    char text[TEXT_BYTES];

    (void)snprintf(text, sizeof text, "CREATE TABLE v(id INTEGER PRIMARY KEY, name TEXT, "
                   "data BLOB, note TEXT, n INT) %s", kind);
    DO(text);
    DO("PRAGMA inline_values = 1; CREATE INDEX v_n ON v(n); CREATE UNIQUE INDEX v_name ON v(name);"
       "INSERT INTO v SELECT value, 'v' || value, CAST(printf('%.*c', iif(value < 4, 499999, "
       "iif(value = 4, 8999, 9)), 'a') || value AS BLOB), printf('%.*c', 200, 'x') || value, "
       "10 * value FROM generate_series(1, 5)");
}

/* Empties the cache. Returns the count of bytes read so far. */
static uint64_t reopen(void)
{
    sdb_sql_close(sql);
    db = kv_reopen(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    return kv_stats(db).bytes_read;
}

static void expect_no_whole_row(const char *text, const char *expected)
{
    const uint64_t before = reopen();

    GIVES(text, expected);
    ck_assert_msg(kv_stats(db).bytes_read - before < VIDEO_BYTES / 2, "%s", text);
}

static const char *const kinds[] = {"", "WITHOUT ROWID", "ENGINE = LSM"};

START_TEST(queries_read_only_the_columns_that_they_use)
{
    static const char *const queries[][2] = {
        {"SELECT name, length(data) FROM v", "v1|500000;v2|500000;v3|500000;v4|9000;v5|10"},
        {"SELECT substr(note, -2), n FROM v ORDER BY id DESC", "x5|50;x4|40;x3|30;x2|20;x1|10"},
        {"SELECT typeof(data), octet_length(data) FROM v WHERE id = 2", "blob|500000"},
        {"SELECT count(*), count(data), sum(data IS NULL) FROM v", "5|5|0"},
        {"SELECT count(*) FROM v NOT INDEXED", "5"},
        {"SELECT 1 FROM v WHERE id = 1", "1"},
        {"SELECT n, length(note) FROM v WHERE name = 'v3'", "30|201"},
        {"SELECT name FROM v INDEXED BY v_n WHERE n BETWEEN 20 AND 40", "v2;v3;v4"},
        {"SELECT a.name, b.n FROM v a JOIN v b ON b.note = a.note WHERE a.n < 30 ORDER BY 1",
         "v1|10;v2|20"},
        {"SELECT substr(note, -1) FROM v ORDER BY note DESC LIMIT 2 OFFSET 2", "3;2"},
        {"SELECT length(note) FROM (SELECT note FROM v ORDER BY name LIMIT 1)", "201"}};

    make_videos(kinds[_i]);
    for (size_t i = 0; i < COUNT(queries); i++) expect_no_whole_row(queries[i][0], queries[i][1]);
    GIVES("SELECT CAST(substr(data, -2) AS TEXT) FROM v", "a1;a2;a3;a4;a5");
}
END_TEST

START_TEST(an_update_keeps_the_values_that_it_does_not_read)
{
    make_videos(kinds[_i]);
    for (int is_inline = 1; is_inline >= 0; is_inline--) {
        DO(is_inline ? "PRAGMA inline_values = 1" : "PRAGMA inline_values = 0");
        DO("UPDATE v SET n = n + 1 WHERE id IN (1, 4); UPDATE v SET n = n + 1 WHERE note LIKE '%2';"
           "MERGE INTO v USING generate_series(3, 3) ON id = value WHEN MATCHED THEN "
           "UPDATE SET n = n + 1");
    }
    GIVES("SELECT n, length(hex(data)) / 2, length(note) FROM v; PRAGMA integrity_check",
          "12|500000|201;22|500000|201;32|500000|201;42|9000|201;50|10|201;ok");
}
END_TEST

START_TEST(a_delete_reads_no_large_value)
{
    make_videos("");
    expect_no_whole_row("BEGIN; DELETE FROM v WHERE note LIKE '%1'; SELECT changes()", "1");
    DO("COMMIT; PRAGMA inline_values = 0; INSERT INTO v(id, data) VALUES(6, zeroblob(5000))");
    expect_no_whole_row("BEGIN; DELETE FROM v WHERE id IN (2, 6); SELECT changes()", "2");
    GIVES("COMMIT; SELECT id FROM v ORDER BY id; PRAGMA integrity_check", "3;4;5;ok");
}
END_TEST

START_TEST(an_update_does_not_read_the_value_that_it_replaces)
{
    make_videos("");
    DO("PRAGMA inline_values = 0; INSERT INTO v(id, data) VALUES(6, zeroblob(5000))");
    expect_no_whole_row("BEGIN; UPDATE v SET data = x'01' WHERE id = 2; SELECT changes()", "1");
    GIVES("COMMIT; SELECT hex(data), length(note) FROM v WHERE id = 2; PRAGMA integrity_check",
          "01|201;ok");
}
END_TEST

START_TEST(a_large_row_may_also_have_chunks)
{
    DO("CREATE TABLE w(big, a, b, c, d, e, last); INSERT INTO w SELECT zeroblob(9000), t, t, t, t, "
       "t, 7 FROM (SELECT printf('%.*c', 4000, 'w') AS t)");
    (void)reopen();
    GIVES("SELECT last, length(e) FROM w; SELECT length(big), last FROM w", "7|4000;9000|7");
    GIVES("DELETE FROM w WHERE last = 7; PRAGMA integrity_check", "ok");
}
END_TEST

static void expect_video_end(sdb_blob *blob, const char *expected)
{
    char end[2];

    OK(sdb_blob_read(blob, VIDEO_BYTES - sizeof end, end, sizeof end));
    ck_assert_mem_eq(end, expected, sizeof end);
}

START_TEST(a_blob_handle_outlives_statements_and_changes_of_other_columns)
{
    static const char *const steps[][2] = {{"", ""}, {"BEGIN", "COMMIT"}, {"BEGIN", "ROLLBACK"},
                                           {"", "VACUUM"}, {"", ""}};
    uint64_t before;
    sdb_blob *blob;
    sdb_sql *other;

    make_videos("");
    before = reopen();
    DO(steps[_i][0]);
    OK(sdb_blob_open(sql, NULL, "v", "data", 1, SDB_BLOB_WRITE, &blob));
    OK(sdb_blob_reopen(blob, 2));
    expect_video_end(blob, "a2");
    ck_assert_uint_lt(kv_stats(db).bytes_read - before, VIDEO_BYTES / 4);
    if (_i == 4) DO("CREATE TABLE t(x)");
    OK(sdb_sql_open(db, NULL, &other));
    OK(sdb_sql_exec(other, "UPDATE v SET note = 'short' WHERE id = 2", NULL, NULL));
    sdb_sql_close(other);
    if (_i == 4) BALKS("DROP TABLE t", "blob handle of this one was unfinished");
    DO(steps[_i][1]);
    expect_video_end(blob, "a2");
    OK(sdb_blob_write(blob, VIDEO_BYTES - 1, "z", 1));
    OK(sdb_blob_close(blob));
    GIVES("SELECT CAST(substr(data, -2) AS TEXT), note FROM v WHERE id = 2", "az|short");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large_rows");
    TCase *cases = tcase_create("large_rows");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, queries_read_only_the_columns_that_they_use, 0, COUNT(kinds));
    tcase_add_loop_test(cases, an_update_keeps_the_values_that_it_does_not_read, 0, COUNT(kinds));
    tcase_add_test(cases, a_delete_reads_no_large_value);
    tcase_add_test(cases, an_update_does_not_read_the_value_that_it_replaces);
    tcase_add_test(cases, a_large_row_may_also_have_chunks);
    tcase_add_loop_test(cases, a_blob_handle_outlives_statements_and_changes_of_other_columns, 0,
                        5);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
