/* SPDX-License-Identifier: Apache-2.0 */
/* test_json.c: functions of JSON: what is read, looked for, made and changed. */
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(d)");
    DO("INSERT INTO t VALUES(' {\"a\" : [1, 2.5, \"x y\"] , \"b\":{\"c d\":null}, "
       "\"\\u00e9\": true}')");
}

START_TEST(what_is_no_json_is_told)
{
    GIVES("SELECT json(d) FROM t",
          "{\"a\":[1,2.5,\"x y\"],\"b\":{\"c d\":null},\"\\u00e9\":true}");
    GIVES("SELECT json_valid('[1,]'), json_valid('01'), json_valid('\"\\x\"'), json_valid('[] x'), "
          "json_valid('\"\\ud83d\"'), json_valid(''), json_valid(NULL)", "0|0|0|0|1|0|NULL");
    GIVES("SELECT json('{\"a\":}')", "SDB_INVALID: malformed JSON");
    GIVES("SELECT json_valid(replace(hex(zeroblob(2000)), '0', '['))", "0"); /* deep, not endless */
}
END_TEST

START_TEST(paths_lead_to_values)
{
    GIVES("SELECT json_extract(d, '$.a[1]'), json_extract(d, '$.a[#-1]'), json_extract(d, '$.a'), "
          "json_extract(d, '$.b.\"c d\"', '$.nix') FROM t", "2.5|x y|[1,2.5,\"x y\"]|[null,null]");
    GIVES("SELECT d -> 'a', d -> 'a' ->> 2, d ->> '$.b', d ->> 'é' FROM t",
          "[1,2.5,\"x y\"]|x y|{\"c d\":null}|1");
    GIVES("SELECT json_type(d), json_type(d, '$.a[0]'), json_array_length(d, '$.a') FROM t",
          "object|integer|3");
    GIVES("SELECT json_extract(d, 'a') FROM t", "SDB_INVALID: bad JSON path: 'a'");
}
END_TEST

START_TEST(documents_are_made)
{
    GIVES("SELECT json_object('a', 1, 'b', json_array(1, 'x\"y', NULL, json('{}'), -9e999))",
          "{\"a\":1,\"b\":[1,\"x\\\"y\",null,{},-9.0e+999]}");
    GIVES("SELECT json_group_array(x), json_group_object('k' || x, x) FROM (SELECT 1 x UNION "
          "SELECT 2)", "[1,2]|{\"k1\":1,\"k2\":2}");
    GIVES("SELECT json_group_object(x, x) FROM (SELECT 1 x UNION SELECT 2.5)",
          "{\"1\":1,\"2.5\":2.5}");
    GIVES("SELECT json_remove('[1,2]', NULL), json_remove('[1,2]', '$[5]')", "NULL|[1,2]");
    GIVES("SELECT json_group_array(x) FROM (SELECT 1 x) WHERE x > 1", "[]");
    GIVES("SELECT json_array(x'ff')", "SDB_INVALID: JSON cannot hold BLOB values");
}
END_TEST

START_TEST(json5_is_read_and_json_written)
{
    GIVES("SELECT json('{a: 1, ''b c'': [+1, .5, 5., 0x1F, -Infinity, NaN,], /* x */ $d: ''\"''}')",
          "{\"a\":1,\"b c\":[1,0.5,5.0,31,-9e999,null],\"$d\":\"\\\"\"}");
    GIVES("SELECT json('\"a\\x41\\v\\0\\''\"'), '{a:5}' ->> 'a'", "\"a\\u0041\\u000b\\u0000'\"|5");
    GIVES("SELECT json_valid('{a:1}'), json_valid('{a:1}', 2), json_valid('{\"a\":1}', 3)",
          "0|1|1");
    GIVES("SELECT json_error_position('[1,2,x]'), json_error_position('{\"ä\",1}'), "
          "json_error_position('{a:1}')",
          "6|5|0");
    GIVES("SELECT json_valid('[,]', 2), json_valid('{1a:1}', 2), json_valid('[01]', 2), "
          "json_valid('[.]', 2), json_valid('[1 2]', 2), json_valid('/*', 2)",
          "0|0|0|0|0|0");
}
END_TEST

START_TEST(blobs_hold_json_as_sqlite_writes_it)
{
    GIVES("SELECT quote(jsonb('{\"a\":[1,2.5,\"x\",null,true,false],\"b\":\"c\\n\"}'))",
          "X'CC141761BB133135322E351778000102176238635C6E'");
    GIVES("SELECT json(jsonb('{\"a\":[1,{}],\"b\":\"c\\n\"}')), json(jsonb('[' || "
          "substr(replace(hex(zeroblob(40000)), '00', ',5'), 2) || ']')) ->> '$[#-1]'",
          "{\"a\":[1,{}],\"b\":\"c\\n\"}|5");
    GIVES(
        "SELECT jsonb_extract('{\"a\":5}', '$.a'), json(jsonb_set('{\"a\":5}', '$.a', jsonb('1')))",
        "5|{\"a\":1}");
    GIVES("SELECT json_valid(x'2b1331', 4), json_valid(x'2b1331', 8), json_valid(x'1b13', 4), "
          "json_valid(x'1b13', 8), json_valid(x'2b1331')",
          "1|1|1|0|0");
    GIVES("SELECT json(x'2b13ff')", "SDB_INVALID: malformed JSON");
    GIVES("SELECT json_group_array(value) FROM json_each(jsonb('[1,[2]]'))", "[1,[2]]");
}
END_TEST

START_TEST(documents_are_laid_out_to_read)
{
    GIVES("SELECT json_pretty('{\"a\":[1,{}],\"b\":[]}', ' ')",
          "{\n \"a\": [\n  1,\n  {}\n ],\n \"b\": []\n}");
}
END_TEST

START_TEST(documents_are_changed)
{
    NESTS_DEEPLY();
    GIVES("SELECT json_set('{\"a\":1}', '$.a', 'x', '$.b.c', json('[1]'))",
          "{\"a\":\"x\",\"b\":{\"c\":[1]}}");
    GIVES("SELECT json_insert('[1,2]', '$[#]', 3, '$[0]', 9), json_replace('[1,2]', '$[0]', 9, "
          "'$[2]', 3)", "[1,2,3]|[9,2]");
    GIVES("SELECT json_set('{}', '$' || replace(hex(zeroblob(100000)), '00', '.a'), 1)",
          "SDB_LIMIT: JSON path too deep; the limit is 1000 steps");
    GIVES("SELECT json_remove('{\"a\":1,\"b\":[1,2,3],\"c\":0}', '$.a', '$.b[1]', '$.nix')",
          "{\"b\":[1,3],\"c\":0}");
    GIVES("SELECT json_patch('{\"a\":1,\"b\":{\"c\":2}}', '{\"a\":null,\"b\":{\"d\":3}}')",
          "{\"b\":{\"c\":2,\"d\":3}}");
}
END_TEST

START_TEST(what_stands_in_a_document_is_rows)
{
    GIVES("SELECT key, value, type, id, fullkey, path FROM json_each('{\"a\": 1, \"b c\": [2]}')",
          "a|1|integer|2|$.a|$;b c|[2]|array|4|$.\"b c\"|$");
    GIVES("SELECT key, atom, id, parent, fullkey FROM json_tree('[1, {\"x\": null}]')",
          "NULL|NULL|0|NULL|$;0|1|1|0|$[0];1|NULL|2|0|$[1];x|NULL|4|2|$[1].x");
    GIVES("SELECT value FROM json_each('{\"a\": [5, 6]}', '$.a')", "5;6");
    GIVES("SELECT * FROM json_each('{}', '$.a')", "");
    GIVES("SELECT * FROM json_each('{')", "SDB_INVALID: malformed JSON");
    DO("CREATE TABLE docs(id INTEGER PRIMARY KEY, d);"
       "INSERT INTO docs VALUES(1, '[\"a\", \"b\"]'), (2, '[\"b\"]'), (3, '[]')");
    GIVES("SELECT t.id, j.value FROM docs t, json_each(d) j ORDER BY 2, 1", "1|a;1|b;2|b");
    GIVES("SELECT t.id, j.value FROM docs t LEFT JOIN json_each(d) j WHERE t.id > 1", "2|b;3|NULL");
    GIVES("SELECT id FROM docs WHERE 'a' IN (SELECT value FROM json_each(d))", "1");
    GIVES("SELECT value, count(*) FROM docs t JOIN json_each(t.d) GROUP BY value", "a|1;b|2");
    GIVES("SELECT * FROM json_each(a.value) b, json_each(b.key) a",
          "SDB_INVALID: line 1, column 1: a table-valued function or LATERAL subquery references "
          "tables to its right");
}
END_TEST

START_TEST(a_series_gives_its_numbers_as_they_are_asked_for)
{
    GIVES("SELECT value FROM generate_series(10, 1, -4)", "10;6;2");
    GIVES("SELECT value FROM generate_series(9223372036854775806)",
          "9223372036854775806;9223372036854775807");
    GIVES("SELECT value FROM generate_series(1) LIMIT 2", "1;2");
    GIVES("SELECT count(*) FROM generate_series(2, 1)", "0");
    GIVES("SELECT a.value, b.value FROM generate_series(1, 2) a, generate_series(1, a.value) b",
          "1|1;2|1;2|2");
    GIVES("SELECT * FROM generate_series()",
          "SDB_INVALID: line 1, column 15: wrong number of arguments to function "
          "generate_series()");
}
END_TEST

START_TEST(corners_are_as_sqlite_has_them)
{
    GIVES("SELECT json_array('[[1]]' ->> 0, '[[1]]' -> 0)", "[\"[1]\",[1]]");
    GIVES("SELECT json_extract('[1]', '$[#-0]'), json_set('[1]', '$[#-0]', 2)", "NULL|[1,2]");
    GIVES("SELECT rowid, atom FROM json_tree('[5,[6]]')", "0|NULL;1|5;2|NULL;3|6");
    GIVES("SELECT b.rowid FROM json_each('[[7,8],[9]]') a, json_each(a.value) b", "0;1;0");
}
END_TEST

START_TEST(what_is_too_deep_or_no_number_is_found)
{
    NESTS_DEEPLY();
    GIVES("SELECT json_error_position('{a: -}'), json_error_position('[7,.x]')", "5|4");
    GIVES("SELECT json_valid(t), json_valid(t, 2) FROM (SELECT format('%.*c%.*c', value, '[', "
          "value, ']') t FROM generate_series(1000, 1001))", "1|1;0|0");
}
END_TEST

START_TEST(arguments_are_hidden_columns)
{
    GIVES("SELECT json, root, value FROM json_each('[7]')", "[7]|$|7");
    GIVES("SELECT value FROM json_each WHERE root = '$.a' AND '{\"a\":[7]}' = json", "7");
    GIVES("SELECT *, start, stop, step FROM generate_series('1', 2)", "1|1|2|1;2|1|2|1");
    GIVES("SELECT value FROM generate_series WHERE start = 1 AND step = 5 LIMIT 2", "1;6");
    DO("CREATE TABLE docs(json); INSERT INTO docs VALUES('[8]'), ('[]')");
    GIVES("SELECT value FROM docs LEFT JOIN json_each e ON e.json = docs.json", "8;NULL");
    GIVES("SELECT value FROM docs LEFT JOIN json_each e WHERE e.json = docs.json", "8");
    GIVES("SELECT sum(b.stop), sum(a.step), count(DISTINCT b.stop + 1) FROM "
          "generate_series(1, 99) a, generate_series(1, a.value) b", "328350|4950|99");
    GIVES("SELECT (SELECT count(*) FROM json_each(json)) FROM docs", "1;0");
    GIVES("SELECT name, arg, schema FROM pragma_table_info WHERE arg = 'docs'", "json|docs|NULL");
    BALKS("SELECT * FROM json_each WHERE json = value",
          "wrong number of arguments to function json_each()");
}
END_TEST

START_TEST(a_tree_begins_with_the_key_and_path_of_its_root)
{
    GIVES("SELECT key, fullkey, path FROM json_tree('{\"a\":[5,[6]]}', '$.a[1]')",
          "1|$.a[1]|$.a;0|$.a[1][0]|$.a[1]");
    GIVES("SELECT key, path FROM json_tree('{\"a.b\":{}}', '$.\"a.b\"')", "a.b|$");
    GIVES("SELECT key, path FROM json_tree('1', '$')", "NULL|$");
}
END_TEST

START_TEST(what_a_query_in_from_has_made_is_text)
{
    GIVES("SELECT json_array(j, json(j), coalesce(j, 1), CASE WHEN 1 THEN j END) "
          "FROM (SELECT json('[]') AS j)", "[\"[]\",[],\"[]\",\"[]\"]");
    GIVES("SELECT json_quote(j) BETWEEN '' AND '#' FROM (SELECT json('[]') AS j)", "1");
    GIVES("WITH w AS (SELECT json_array(value) AS j FROM generate_series(1, 2)) "
          "SELECT json_group_array(j) FROM w", "[\"[1]\",\"[2]\"]");
    GIVES("SELECT json_array(value, (SELECT json('[]'))) FROM (SELECT * FROM json_each('[[1]]'))",
          "[[1],[]]");
}
END_TEST

START_TEST(an_edit_resizes_every_ancestor)
{
    /* The sizes cross the limits of one-, two-, three- and five-byte headers, both ways. */
    DO("CREATE TABLE sizes AS SELECT printf('%.*c', value, 'x') AS s FROM json_each("
       "'[1, 5, 12, 240, 250, 256, 65520, 65530, 65536]')");
    GIVES("SELECT count(*), min(json_valid(d, 8)), min(json(d) = json_object('a', json_array(1, "
          "json_object('b', new)), 'z', 2)) FROM (SELECT n.s AS new, jsonb_set(jsonb_object('a', "
          "json_array(1, json_object('b', o.s)), 'z', 2), '$.a[1].b', n.s) AS d "
          "FROM sizes o, sizes n)", "81|1|1");
}
END_TEST

START_TEST(each_row_and_column_has_its_own_document)
{
    GIVES("SELECT sum(a ->> 'n'), sum(b ->> 'n'), sum(a ->> 'n' * (b ->> 'n')), "
          "sum(json_set(a, '$.n', 0) ->> 'n' + (a ->> 'n')) FROM (SELECT "
          "printf('{\"n\":%4d}', value) AS a, printf('{\"n\":%4d}', value % 2) AS b "
          "FROM generate_series(1, 1000) LIMIT -1)", "500500|500|250000|500500");
}
END_TEST

START_TEST(a_column_of_a_tree_does_not_depend_on_the_others_being_read)
{
#define TREE "json_tree('{\"a b\":[1,{\"c\":2.5}],\"d\":null}')"
    GIVES("SELECT count(*) FROM " TREE, "6");
    GIVES("SELECT key FROM " TREE, "NULL;a b;0;1;c;d");
    GIVES("SELECT atom FROM " TREE, "NULL;NULL;1;NULL;2.5;NULL");
    GIVES("SELECT type FROM " TREE, "object;array;integer;object;real;null");
    GIVES("SELECT parent FROM " TREE, "NULL;0;2;2;4;0");
    GIVES("SELECT path FROM " TREE " WHERE rowid = 4", "$.\"a b\"[1]");
    GIVES("SELECT fullkey FROM " TREE " WHERE rowid = 4", "$.\"a b\"[1].c");
#undef TREE
    GIVES("SELECT id FROM json_each('[[1,2],3]')", "1;4");
    BALKS("SELECT count(*) FROM json_each(x'2b1378')", "malformed JSON");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("json");
    TCase *cases = tcase_create("json");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, what_is_no_json_is_told);
    tcase_add_test(cases, paths_lead_to_values);
    tcase_add_test(cases, documents_are_made);
    tcase_add_test(cases, json5_is_read_and_json_written);
    tcase_add_test(cases, blobs_hold_json_as_sqlite_writes_it);
    tcase_add_test(cases, documents_are_laid_out_to_read);
    tcase_add_test(cases, documents_are_changed);
    tcase_add_test(cases, what_stands_in_a_document_is_rows);
    tcase_add_test(cases, a_series_gives_its_numbers_as_they_are_asked_for);
    tcase_add_test(cases, corners_are_as_sqlite_has_them);
    tcase_add_test(cases, what_is_too_deep_or_no_number_is_found);
    tcase_add_test(cases, arguments_are_hidden_columns);
    tcase_add_test(cases, a_tree_begins_with_the_key_and_path_of_its_root);
    tcase_add_test(cases, what_a_query_in_from_has_made_is_text);
    tcase_add_test(cases, an_edit_resizes_every_ancestor);
    tcase_add_test(cases, each_row_and_column_has_its_own_document);
    tcase_add_test(cases, a_column_of_a_tree_does_not_depend_on_the_others_being_read);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
