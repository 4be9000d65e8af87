/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_damage.c: damaged and unsupported files, and failing allocations. */
#include "engine/base/bytes.h"
#include "engine/formats/parquet/parquet_file.h"
#include "tests/lib/sparing.h"
#include "tests/files/parquet/crafted_file.h"

static const char sample[] =
    "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) "
    "SELECT i * i AS a, 'name ' || (i % 2) AS b, nullif(i / 4.0, 1) AS c FROM n";

START_TEST(errors_name_the_column_and_the_cause)
{
    static const struct {
        struct crafted_field field;
        const char *cause;
    } cases[] = {
        {{.codec = PARQUET_LZO}, "LZO compression is not supported"},
        {{.codec = 77}, "unknown compression codec 77"},
        {{.encoding = 42}, "encoding 42 is not supported"},
        {{.is_encrypted = true}, "encrypted columns are not supported"},
        {{.encoding = ENCODING_DELTA_BYTE_ARRAY}, "does not apply to the column's type"},
        {{.values = BYTES("\1\0\0\0\2")}, "PLAIN values are malformed or end early"},
        {{.entries = 3}, "claims 3 values, but the column chunk has 2 left"},
        {{.entries = 1}, "the column chunk ends before its last value"},
        {{.entries = -1}, "negative size"},
        {{.codec = PARQUET_ZSTD}, "zstd data is damaged"},
        {{.codec = PARQUET_ZSTD, .uncompressed_size = INT32_MAX}, "exceed the memory budget"},
        {{.repetition = REPETITION_OPTIONAL, .body = BYTES("\377\377\377\177")},
         "levels are larger"},
        {{.repetition = REPETITION_OPTIONAL, .definitions = "12"},
         "level exceeds the maximum of 1"},
        {{.encoding = ENCODING_RLE_DICTIONARY,
          .dictionary = BYTES("\1\0\0\0"),
          .dictionary_count = 1,
          .values = BYTES("\1\4\1")},
         "index 1 is outside the dictionary"},
        {{.dictionary = BYTES("\1\0\0\0"), .dictionary_count = 1 << 30},
         "4 bytes claims 1073741824"},
        {{.physical = PHYSICAL_BYTE_ARRAY,
          .converted = ANNOTATED(CONVERTED_UTF8),
          .values = BYTES("\0\0\0\0\2\0\0\0\300\200")},
         "not valid UTF-8"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct crafted_field fields[3] = {cases[i].field, {.name = "good"}};

        fields[0].name = "bad";
        craft_file(fields, 2);
        BALKS(READ_CRAFTED, "f.parquet: column \"bad\": ");
        BALKS(READ_CRAFTED, cases[i].cause);
        GIVES("SELECT good FROM read_parquet('f.parquet')", "1;2");
    }
}
END_TEST

START_TEST(inconsistent_schemas_and_levels_are_refused)
{
    NESTS_DEEPLY();
    static struct crafted_field deep[PARQUET_DEPTH_MAX + 2];

    for (unsigned i = 0; i < PARQUET_DEPTH_MAX; i++)
        deep[i] = (struct crafted_field){.name = "s", .children = i + 1 < PARQUET_DEPTH_MAX};
    craft_file(deep, 1);
    GIVES("SELECT length(s) FROM read_parquet('f.parquet')", "1195");
    deep[PARQUET_DEPTH_MAX - 1].children = 1;
    deep[PARQUET_DEPTH_MAX].name = "x";
    craft_file(deep, 1);
    BALKS(READ_CRAFTED, "column \"s...s\": the schema is nested more than 200 levels deep");
    CRAFT(1, {.name = "s", .children = INT32_MAX}, {.name = "x"});
    BALKS(READ_CRAFTED, "column \"s\": the schema ends before its last child");
    CRAFT(INT64_C(1) << 39, {.name = "x", .repetition = REPETITION_OPTIONAL, .definitions = "1"});
    BALKS("SELECT count(*) FROM read_parquet('f.parquet')", "549755813888 rows has 1 values");
    CRAFT(2, {.name = "s", .repetition = REPETITION_REPEATED, .children = 2},
          {.name = "x", .repetitions = "010", .definitions = "111"},
          {.name = "y", .repetitions = "001", .definitions = "111"});
    BALKS(READ_CRAFTED, "column \"s...y\": page at offset");
    BALKS(READ_CRAFTED, "a repetition level is 0 where the other levels require 1");
}
END_TEST

START_TEST(a_list_of_billions_stops_at_the_value_limit)
{
    CRAFT(1, {.name = "s", .repetition = REPETITION_REPEATED, .children = 1},
          {.name = "x", .repetition = REPETITION_OPTIONAL, .repetitions = "", .definitions = "",
           .entries = INT32_MAX,
           .body = BYTES("\10\0\0\0\2\0\374\377\377\377\17\1\6\0\0\0\376\377\377\377\17\1")});
    OK(sdb_sql_set_limit(sql, SDB_LIMIT_VALUE_BYTES, 100000));
    BALKS(READ_CRAFTED, "JSON text exceeds the limit of 100000 bytes");
}
END_TEST

START_TEST(other_files_are_not_taken_for_parquet)
{
    static const struct {
        sdb_slice bytes;
        const char *cause;
    } cases[] = {{BYTES(""), "it is empty"},
                 {BYTES("a,b\n1,2\n3,4\n5,6\n"), "not a Parquet file"},
                 {BYTES("PAR1 and then nothing"), "truncated"},
                 {BYTES("PARE\0\0\0\0PARE"), "the file is encrypted"},
                 {BYTES("PAR1\377\377\377\177PAR1"), "the footer claims 2147483647 bytes"},
                 {BYTES("PAR1\51\374\377\377\377\177\6\0\0\0PAR1"), "the footer is damaged"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        save_file("f.parquet", cases[i].bytes.data, cases[i].bytes.size);
        BALKS(READ_CRAFTED, cases[i].cause);
    }
    BALKS("SELECT * FROM read_parquet('.')", "this is a directory");
    BALKS("SELECT * FROM read_parquet('absent')", "absent: cannot open the file");
}
END_TEST

/* Headers have no checksum. Damage in the footer may go unnoticed, but must not crash. */
START_TEST(no_damaged_byte_of_a_page_changes_the_result)
{
    const sdb_parquet_options options = {sizeof options, SDB_PARQUET_UNCOMPRESSED, 0, _i ? 2 : 1,
                                         0, 0, 0};
    struct buffer file = {0};
    char *expected = strdup(sql_rows(sql, sample));
    unsigned mismatches = 0;
    size_t footer;

    OK(export_bytes(sample, &options, &file));
    footer =
        file.size - PARQUET_TRAILER_SIZE - get_u32(file.data + file.size - PARQUET_TRAILER_SIZE);
    for (size_t at = 0; at < file.size; at++) {
        const char *got;

        file.data[at] ^= 0x10;
        save_file("f.parquet", file.data, file.size);
        file.data[at] ^= 0x10;
        got = sql_rows(sql, READ_CRAFTED);
        mismatches += strstr(got, "checksum does not match") != NULL;
        ck_assert_msg(at >= footer || strstr(got, "f.parquet: column \"") || !strcmp(got, expected),
                      "byte %zu: %s", at, got);
    }
    ck_assert_uint_gt(mismatches, footer / 2);
    free(expected);
    sdb__buffer_done(&sdb__mem_default, &file);
}
END_TEST

static int discard(void *context, const void *data, size_t size)
{
    return !context && data && !size;
}

START_TEST(any_allocation_may_fail)
{
    struct sparing sparing = {0};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status = SDB_NOMEM;
    int failures = 0;
    sdb_db *db;

    export_file(sample, NULL, "e.parquet");
    CRAFT(
        1,
        {.name = "l", .repetition = REPETITION_REPEATED, .repetitions = "01", .definitions = "11"});
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    for (; status != SDB_OK || sparing.refusals <= 0; failures++) {
        sdb_stmt *stmt = NULL;
        sdb_sql *own;

        sparing.refusals = 0;
        MUST(sdb_sql_open(db, NULL, &own));
        sparing.refusals = failures + 1;
        status = sdb_stmt_prepare(own, "SELECT * FROM read_parquet('?.parquet', filename = true)",
                                  SDB_SQL_WHOLE, &stmt, NULL);
        if (status == SDB_OK) status = sdb_parquet_export(stmt, NULL, discard, NULL, NULL);
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%d: %s", failures, sdb_errmsg());
        sdb_stmt_free(stmt);
        sdb_sql_close(own);
    }
    sparing.refusals = 0;
    OK(sdb_close(db));
    ck_assert_int_gt(failures, 50);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

void add_damage_tests(Suite *suite)
{
    TCase *tests = parquet_case(suite, "damage");

    tcase_add_test(tests, errors_name_the_column_and_the_cause);
    tcase_add_test(tests, inconsistent_schemas_and_levels_are_refused);
    tcase_add_test(tests, a_list_of_billions_stops_at_the_value_limit);
    tcase_add_test(tests, other_files_are_not_taken_for_parquet);
    tcase_add_loop_test(tests, no_damaged_byte_of_a_page_changes_the_result, 0, 2);
    tcase_add_test(tests, any_allocation_may_fail);
}
