/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_forms.c: nested columns, logical types and the habits of other writers. */
#include "tests/files/parquet/crafted_file.h"

enum { REQUIRED, OPTIONAL, REPEATED };
enum { LIST = ANNOTATED(CONVERTED_LIST), MAP = ANNOTATED(CONVERTED_MAP) };

#define GROUP(n, r, k, c) {.name = (n), .repetition = (r), .children = (k), .converted = (c)}
#define LEAF(n, r, x, y) {.name = (n), .repetition = (r), .repetitions = (x), .definitions = (y)}

START_TEST(lists_tell_null_from_empty)
{
    CRAFT(4, GROUP("a", OPTIONAL, 1, LIST), GROUP("list", REPEATED, 1, 0),
          LEAF("element", OPTIONAL, "011000", "323013"));
    GIVES(READ_CRAFTED, "[1,null,2];NULL;[];[3]");
    GIVES("SELECT json_array(a), a ->> 2 FROM read_parquet('f.parquet') LIMIT 1", "[[1,null,2]]|2");
    GIVES("SELECT a FROM read_parquet('f.parquet') WHERE rowid = 4", "[3]");
}
END_TEST

static void craft_floats(int64_t rows, const char *repetitions, const char *definitions)
{
    static const float numbers[] = {0.5f, -2, 3, 4};

    CRAFT(rows, GROUP("a", OPTIONAL, 1, LIST), GROUP("list", REPEATED, 1, 0),
          {.name = "element", .repetition = OPTIONAL, .repetitions = repetitions,
           .definitions = definitions, .physical = PHYSICAL_FLOAT,
           .values = {numbers, sizeof numbers}});
}

START_TEST(lists_of_floats_load_as_vectors)
{
    craft_floats(3, "01001", "33033");
    GIVES("SELECT typeof(a), vector_extract(a) FROM read_parquet('f.parquet', vector = 'A')",
          "blob|[0.5,-2];null|NULL;blob|[3,4]");
    BALKS("SELECT * FROM read_parquet('f.parquet', vector = 'b')", "names no column: b");
    DO("CREATE TABLE half(e HALFVEC(2)) STRICT; CREATE TABLE plain(e VECTOR(2));"
       "COPY half FROM 'f.parquet'; COPY plain FROM 'f.parquet'");
    GIVES("SELECT vector_extract(e), length(e) FROM half", "[0.5,-2]|5;NULL|NULL;[3,4]|5");
    GIVES("SELECT e FROM plain LIMIT 1", "[0.5,-2.0]");
    craft_floats(2, "01011", "33332");
    BALKS("COPY half FROM 'f.parquet'", "vector element 3 is NULL");
    craft_floats(3, "01010", "33331");
    BALKS("COPY half FROM 'f.parquet'", "a vector must have 1 to");
}
END_TEST

START_TEST(legacy_lists_follow_the_compatibility_rules)
{
    CRAFT(2, GROUP("a", OPTIONAL, 1, LIST), LEAF("x", REPEATED, "010", "221"));
    GIVES(READ_CRAFTED, "[1,2];[]");
    CRAFT(1, GROUP("a", OPTIONAL, 1, LIST), GROUP("e", REPEATED, 2, 0),
          LEAF("x", REQUIRED, "01", "22"), LEAF("y", OPTIONAL, "01", "23"));
    GIVES(READ_CRAFTED, "[{\"x\":1,\"y\":null},{\"x\":2,\"y\":1}]");
    CRAFT(1, GROUP("a", REQUIRED, 1, LIST), GROUP("array", REPEATED, 1, LIST),
          LEAF("array", REPEATED, "0211", "2212"));
    GIVES(READ_CRAFTED, "[[1,2],[],[3]]");
    CRAFT(1, GROUP("a", REQUIRED, 1, LIST), GROUP("array", REPEATED, 1, 0),
          LEAF("x", REQUIRED, "01", "11"), GROUP("b", REQUIRED, 1, LIST),
          GROUP("b_tuple", REPEATED, 1, 0), LEAF("x", REQUIRED, "0", "1"),
          GROUP("c", REQUIRED, 1, LIST), GROUP("bag", REPEATED, 1, 0),
          LEAF("x", REQUIRED, "0", "1"));
    GIVES(READ_CRAFTED, "[{\"x\":1},{\"x\":2}]|[{\"x\":1}]|[1]");
    CRAFT(2, LEAF("a", REPEATED, "010", "110"), GROUP("b", REPEATED, 1, 0),
          LEAF("x", REPEATED, "0021", "0221"));
    GIVES(READ_CRAFTED, "[1,2]|[];[]|[{\"x\":[1,2]},{\"x\":[]}]");
}
END_TEST

START_TEST(maps_become_objects)
{
    CRAFT(3, GROUP("m", OPTIONAL, 1, MAP), GROUP("key_value", REPEATED, 2, 0),
          LEAF("key", REQUIRED, "0100", "2201"), LEAF("value", OPTIONAL, "0100", "3201"));
    GIVES(READ_CRAFTED, "{\"1\":1,\"2\":null};NULL;{}");
    CRAFT(1, GROUP("m", REQUIRED, 1, ANNOTATED(CONVERTED_MAP_KEY_VALUE)),
          GROUP("map", REPEATED, 2, 0), LEAF("k", OPTIONAL, "0", "2"),
          LEAF("v", REQUIRED, "0", "1"), GROUP("keys", REQUIRED, 1, MAP),
          GROUP("key_value", REPEATED, 1, 0), LEAF("key", REQUIRED, "01", "11"));
    GIVES(READ_CRAFTED, "{\"1\":1}|[1,2]");
}
END_TEST

START_TEST(variants_join_their_shredded_fields)
{
    /* Row 1 has the field a shredded, and the rest of its object in `value`. Row 2 is a string. */
    CRAFT(2, {.name = "v", .children = 3, .logical = LOGICAL_VARIANT},
          {.name = "metadata", .physical = PHYSICAL_BYTE_ARRAY,
           .values = BYTES("\5\0\0\0\1\1\0\1b\3\0\0\0\1\0\0")},
          {.name = "value", .repetition = OPTIONAL, .definitions = "11",
           .physical = PHYSICAL_BYTE_ARRAY,
           .values = BYTES("\15\0\0\0\2\1\0\0\10\3\2\0\1\3\4\14\377\3\0\0\0\11hi")},
          GROUP("typed_value", OPTIONAL, 2, 0), GROUP("a", REQUIRED, 1, 0),
          LEAF("typed_value", OPTIONAL, NULL, "20"), GROUP("missing", REQUIRED, 1, 0),
          LEAF("typed_value", OPTIONAL, NULL, "10"));
    GIVES(READ_CRAFTED, "{\"a\":1,\"b\":[true,-1]};\"hi\"");
}
END_TEST

START_TEST(logical_types_become_sql_values)
{
    static const struct {
        struct crafted_field field;
        const char *expected;
    } cases[] = {
        {{.converted = ANNOTATED(CONVERTED_UINT_32), .values = BYTES("\377\377\377\377")},
         "4294967295"},
        {{.converted = ANNOTATED(CONVERTED_UINT_64), .physical = PHYSICAL_INT64,
          .values = BYTES("\377\377\377\377\377\377\377\377")}, "18446744073709551615"},
        {{.converted = ANNOTATED(CONVERTED_DECIMAL), .precision = 5, .scale = 3,
          .values = BYTES("\373\377\377\377")}, "-0.005"},
        {{.converted = ANNOTATED(CONVERTED_DECIMAL), .precision = 25, .scale = 2, .length = 10,
          .physical = PHYSICAL_FIXED, .values = BYTES("\377\377\0\0\0\0\0\0\0\0")},
         "-184467440737095516.16"},
        {{.converted = ANNOTATED(CONVERTED_DATE), .values = BYTES("\377\377\377\377")},
         "1969-12-31"},
        {{.converted = ANNOTATED(CONVERTED_DATE), .values = BYTES("\241\300\54\0")}, "10000-01-01"},
        {{.converted = ANNOTATED(CONVERTED_TIME_MILLIS), .values = BYTES("\344\223\4\0")},
         "00:05:00.004"},
        {{.converted = ANNOTATED(CONVERTED_TIMESTAMP_MILLIS), .physical = PHYSICAL_INT64,
          .values = BYTES("\14\376\377\377\377\377\377\377")}, "1969-12-31 23:59:59.5"},
        {{.physical = PHYSICAL_INT96, .values = BYTES("\1\0\0\0\0\0\0\0\215\75\45\0")},
         "1970-01-02 00:00:00.000000001"},
        {{.converted = ANNOTATED(CONVERTED_INTERVAL), .physical = PHYSICAL_FIXED, .length = 12,
          .values = BYTES("\16\0\0\0\1\0\0\0\334\5\0\0")}, "1 year 2 months 1 day 00:00:01.5"},
        {{.logical = LOGICAL_FLOAT16, .physical = PHYSICAL_FIXED, .length = 2,
          .values = BYTES("\0\301")}, "-2.5"},
        {{.physical = PHYSICAL_FLOAT, .values = BYTES("\0\0\300\177")}, "NULL"},
        {{.logical = 99, .values = BYTES("\7\0\0\0")}, "7"},
        {{.encoding = ENCODING_BYTE_STREAM_SPLIT, .values = BYTES("\376\377\377\377")}, "-2"}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct crafted_field fields[2] = {cases[i].field};

        fields[0].name = "x";
        craft_file(fields, 1);
        GIVES(READ_CRAFTED, cases[i].expected);
    }
}
END_TEST

START_TEST(deprecated_encodings_and_framings_are_read)
{
    CRAFT(2, {.name = "a", .repetition = REPEATED, .repetitions = "0101", .definitions = "1111",
              .has_bit_packed_levels = true});
    GIVES(READ_CRAFTED, "[1,2];[3,4]");
    CRAFT(2, {.name = "a", .codec = PARQUET_LZ4_HADOOP, .uncompressed_size = 8,
              .body = BYTES("\0\0\0\10\0\0\0\5\100\7\0\0\0\0\0\0\5\100\10\0\0\0")},
          {.name = "b", .codec = PARQUET_LZ4_HADOOP, .uncompressed_size = 8,
           .body = BYTES("\200\1\0\0\0\2\0\0\0")},
          {.name = "c", .encoding = ENCODING_PLAIN_DICTIONARY, .dictionary_count = 1,
           .dictionary = BYTES("\11\0\0\0"), .values = BYTES("\0\4")});
    GIVES(READ_CRAFTED, "7|1|9;8|2|9");
}
END_TEST

START_TEST(deprecated_statistics_apply_only_to_signed_types)
{
    CRAFT(2, {.name = "a", .converted = ANNOTATED(CONVERTED_UINT_32),
              .values = BYTES("\1\0\0\0\377\377\377\377"), .old_min = BYTES("\377\377\377\377"),
              .old_max = BYTES("\1\0\0\0")});
    GIVES(READ_CRAFTED " WHERE a < 5", "1");
    CRAFT(2, {.name = "a", .body = BYTES("?"), .old_min = BYTES("\1\0\0\0"),
              .old_max = BYTES("\2\0\0\0")});
    GIVES(READ_CRAFTED " WHERE a > 2", "");
    BALKS(READ_CRAFTED " WHERE a > 1", "end early");
}
END_TEST

START_TEST(column_names_are_made_distinct_and_stay_text)
{
    CRAFT(1, {.name = "a"}, {.name = "A"}, {.name = ""}, {.name = "x\" HIDDEN); --"});
    GIVES("SELECT a, A_1, \"column\", \"x\"\" HIDDEN); --\" FROM read_parquet('f.parquet')",
          "1|1|1|1");
}
END_TEST

START_TEST(a_column_of_the_null_type_takes_the_type_of_other_files)
{
    /* As pyarrow writes it: 32-bit integers without statistics. */
    CRAFT(2, {.name = "a", .repetition = OPTIONAL, .definitions = "00", .logical = LOGICAL_NULL});
    DO("COPY (SELECT DATE '2024-01-31' AS a) TO 'g.parquet'");
    GIVES("SELECT a + 1 FROM '?.parquet'", "NULL;NULL;2024-02-01");
}
END_TEST

void add_form_tests(Suite *suite)
{
    TCase *tests = parquet_case(suite, "forms");

    tcase_add_test(tests, lists_tell_null_from_empty);
    tcase_add_test(tests, lists_of_floats_load_as_vectors);
    tcase_add_test(tests, legacy_lists_follow_the_compatibility_rules);
    tcase_add_test(tests, maps_become_objects);
    tcase_add_test(tests, variants_join_their_shredded_fields);
    tcase_add_test(tests, logical_types_become_sql_values);
    tcase_add_test(tests, deprecated_encodings_and_framings_are_read);
    tcase_add_test(tests, deprecated_statistics_apply_only_to_signed_types);
    tcase_add_test(tests, a_column_of_the_null_type_takes_the_type_of_other_files);
    tcase_add_test(tests, column_names_are_made_distinct_and_stay_text);
}
