/* SPDX-License-Identifier: Apache-2.0 */
/* vector_json_paths.c: JSON functions on random documents give what they give on row tables. */
#include "tests/engine/batch/vector_sides.h"

enum { DOCUMENT_DEPTH_MAX = 3 };

static const char *const scalars[] = {
    "0", "-0", "7", "-12", "123456789012345", "1234567890123456", "9223372036854775808", "0.0",
    "-0.0", "12.0", "12.50", "3.25", "0.0001", "0.00001", "0.1234567890123456", "1e3", "2.5E-2",
    "9e999", "true", "false", "null", "\"\"", "\"a\"", "\"12\"", "\"null\"", "\"2024-02-29\"",
    "\"a text, with [ \\\" } and more than 16 bytes\"", "\"\\u00e9\\ud83d\\ude00\\n\\\\\"",
    "\"\\ud800\\/\"", "\"\\u0000 x\"", "\"caf\xc3\xa9\""};

static void put_blanks(bool has_blanks)
{
    static const char *const blanks[] = {"", "", " ", " ", "\n  ", "\t\r\n"};

    if (has_blanks) put("%s", PICK(blanks));
}

/* Keys are few, so that paths find them and objects repeat them. */
static void put_document(unsigned depth, bool has_blanks)
{
    static const char *const keys[] = {"a", "a", "b", "b", "c", "\\u0061", "", "x.y", "0",
                                       "a_key_of_over_sixteen_bytes", "q\\\""};
    const bool is_object = random_below(&seed, 3) != 0;

    put_blanks(has_blanks);
    if (depth == DOCUMENT_DEPTH_MAX || random_below(&seed, 12) < 1 + 3 * depth) {
        put("%s", PICK(scalars));
    } else {
        put("%c", is_object ? '{' : '[');
        for (uint64_t i = 0, count = random_below(&seed, 5); i < count; i++) {
            if (i) put(",");
            put_blanks(has_blanks);
            if (is_object) put("\"%s\"", PICK(keys));
            put_blanks(has_blanks);
            if (is_object) put(":");
            put_document(depth + 1, has_blanks);
        }
        put("%c", is_object ? '}' : ']');
    }
    put_blanks(has_blanks);
}

static void put_path(void)
{
    static const char *const steps[] = {
        ".a", ".a", ".b", ".c", ".\"a\"", ".\"\\u0062\"", ".\"\"", ".\"x.y\"", ".0", ".\"q\\\"\"",
        ".a_key_of_over_sixteen_bytes", "[0]", "[1]", "[#-1]", "[#-2]", "[#]", "[9]"};

    put("'$");
    for (uint64_t count = random_below(&seed, 8) / 2; count; count--) put("%s", PICK(steps));
    put("'");
}

static void put_json_call(const char *document)
{
    static const char *const functions[] = {"json_extract", "json_type", "json_array_length"};
    static const char *const operands[] = {"'a'", "'b'", "0", "-1", "'[1]'", "'x.y'", "'0'", "NULL",
                                           "''"};
    const uint64_t form = random_below(&seed, 8);

    if (form < 3) {
        put("%s(%s, ", functions[form], document);
        put_path();
    } else if (form == 3) {
        put("%s(%s", random_below(&seed, 2) ? "json_valid" : functions[1 + random_below(&seed, 2)],
            document);
    } else {
        put("(%s", document);
        if (form == 4) put(" -> %s", PICK(operands));
        put(random_below(&seed, 3) ? " ->> " : " -> ");
        if (random_below(&seed, 3))
            put_path();
        else
            put("%s", PICK(operands));
    }
    put(")");
}

/* `doc` also has JSON5, JSONB, numbers and NULL. `few` repeats, and so becomes a dictionary. */
static void fill_documents(unsigned rows)
{
    run_on_both("CREATE TABLE made(id INTEGER, doc); BEGIN");
    for (unsigned row = 0; row < rows; row++) {
        query.size = 0;
        put("INSERT INTO made VALUES (%u, '", row);
        put_document(0, random_below(&seed, 3) == 0);
        put("')");
        run_on_both(query.text);
    }
    create_table("j(id INTEGER, doc, other TEXT, few TEXT)", false);
    run_on_both("INSERT INTO j SELECT value, CASE value % 23 WHEN 0 THEN NULL WHEN 1 THEN 5 "
                "WHEN 2 THEN jsonb(m.doc) WHEN 3 THEN '{a: ' || m.doc || ', /**/ b: 0x1F,}' "
                "ELSE m.doc END, o.doc, f.doc FROM generate_series(0, 1199) "
                "JOIN made m ON m.id = value % (SELECT count(*) FROM made) "
                "JOIN made o ON o.id = value * 7 % (SELECT count(*) FROM made) "
                "JOIN made f ON f.id = value % 9 ORDER BY 1; COMMIT");
}

static void put_json_query(void)
{
    static const char *const columns[] = {"j.doc", "j.doc", "j.other", "j.few", "(j.other || '')"};
    const char *column = PICK(columns);
    const uint64_t form = random_below(&seed, 4);

    query.size = 0;
    put("/* sdb:%s */ SELECT ", random_below(&seed, 2) ? "standard" : "sqlite");
    for (uint64_t count = 1 + random_below(&seed, 4); count; count--) {
        /* json_array() shows the subtype. */
        put(form == 0 ? "max(quote(" : random_below(&seed, 3) ? "((" : "(json_array(");
        put_json_call(random_below(&seed, 5) ? column : PICK(columns));
        put(")), ");
    }
    put(form == 0 ? "count(*) FROM j" : "j.id FROM j");
    if (form == 1) put(" JOIN j k ON k.id %% 600 = j.id %% 600 AND k.id <> 3");
    if (random_below(&seed, 2)) {
        put(" WHERE ");
        put_json_call(column);
        put(" IS NOT NULL");
    }
    put(form == 0 ? " GROUP BY j.id %% 300 ORDER BY j.id %% 300" : " ORDER BY j.id");
}

START_TEST(json_paths_agree_with_row_tables)
{
    seed = suite_seed("JSON", 1);
    fill_documents(300);
    ck_assert_ptr_null(strstr(plan_of(sides[TYPED], "", "SELECT max(doc ->> 'a') FROM j"), "ROW"));
    for (unsigned round = 0; round < suite_counts(20, 80, 3000); round++) {
        put_json_query();
        ck_assert(agrees(sides[TYPED], query.text));
    }
}
END_TEST

/* Each document has one byte changed or is cut short. It may still be JSON, or JSON5. */
START_TEST(malformed_json_fails_as_on_row_tables)
{
    static const char bytes[] = "\"\\{}[],: 0.-ex\x01";
    const unsigned count = suite_counts(30, 150, 3000);
    unsigned failures = 0;

    seed = suite_seed("JSON", 1);
    create_table("j(id INTEGER, doc TEXT)", false);
    run_on_both("BEGIN");
    for (unsigned row = 0; row < count; row++) {
        size_t start, at;

        query.size = 0;
        put("INSERT INTO j VALUES (%u, '", row);
        start = query.size;
        put_document(0, row % 2);
        at = start + random_below(&seed, query.size - start);
        if (row % 4)
            query.text[at] = bytes[random_below(&seed, sizeof bytes - 1)];
        else
            query.size = at;
        put("')");
        run_on_both(query.text);
    }
    run_on_both("COMMIT");
    for (unsigned row = 0; row < count; row++) {
        query.size = 0;
        put("SELECT ");
        put_json_call("doc");
        put(", doc ->> 'a' FROM j WHERE id = %u", row);
        if (sdb_sql_exec(sides[ROWS_ONLY], query.text, NULL, NULL) == SDB_OK) {
            ck_assert(agrees(sides[TYPED], query.text));
        } else {
            check_error(query.text);
            failures++;
        }
    }
    ck_assert_uint_gt(failures, count / 4);
    run_on_both("DELETE FROM j WHERE NOT json_valid(doc)");
    check_error("SELECT doc ->> 'a', json_extract(doc, '$.a[') FROM j");
    check_error("SELECT json_extract(doc, 'a') FROM j");
    run_on_both("INSERT INTO j VALUES (-1, printf('%.1000c%.1000c', '[', ']'))");
    ck_assert(agrees(sides[TYPED], "SELECT doc ->> '$[0][0]' FROM j WHERE id = -1"));
    run_on_both("INSERT INTO j VALUES (-2, printf('%.1001c%.1001c', '[', ']'))");
    check_error("SELECT doc ->> '$[0][0]' FROM j WHERE id = -2");
}
END_TEST

START_TEST(casts_of_json_text_agree_with_row_tables)
{
    static const char *const types[] = {"INTEGER", "DOUBLE", "DECIMAL(9, 2)", "DECIMAL(18, 12)"};
    static const char *const values[] = {"value * 37 - 900", "(value * 37 - 900) / 4.0",
                                         "value / 1000.0", "iif(value % 3, value, NULL)",
                                         "iif(value = 9, '007', value)", "value * 1e7"};

    create_table("j(id INTEGER, doc TEXT)", false);
    for (size_t i = 0; i < sizeof values / sizeof *values; i++) {
        query.size = 0;
        put("DELETE FROM j; INSERT INTO j SELECT value, json_object('n', %s) "
            "FROM generate_series(1, 60)", values[i]);
        run_on_both(query.text);
        for (size_t k = 0; k < sizeof types / sizeof *types; k++) {
            query.size = 0;
            put("/* sdb:standard */ SELECT TRY_CAST(doc ->> 'n' AS %s) FROM j", types[k]);
            ck_assert(agrees(sides[TYPED], query.text));
        }
    }
}
END_TEST

/* A cast from JSON copies canonical members, and a cast from text converts each one. */
START_TEST(a_cast_of_json_copies_only_canonical_members)
{
    static const char *const types[] = {"BIGINT", "TINYINT", "DOUBLE", "TEXT", "BOOLEAN", "DATE"};

    for (size_t i = 0; i < sizeof scalars / sizeof *scalars; i++) {
        for (size_t k = 0; k < sizeof types / sizeof *types; k++) {
            char answers[2][400];

            for (int is_json = 0; is_json < 2; is_json++) {
                query.size = 0;
                put("/* sdb:standard */ SELECT to_json(TRY_CAST('{\"a\":[%s],\"b\":%s}'%s AS "
                    "STRUCT(a %s[], b %s)))", scalars[i], scalars[i], is_json ? "::JSON" : "",
                    types[k], types[k]);
                (void)snprintf(answers[is_json], sizeof *answers, "%s",
                               sql_rows(sides[ROWS_ONLY], query.text));
            }
            ck_assert_msg(*answers[0] == '{', "%s", answers[0]);
            ck_assert_str_eq(answers[1], answers[0]);
        }
    }
}
END_TEST

void add_json_cases(Suite *suite)
{
    TCase *cases = tcase_create("json");

    tcase_add_test(cases, json_paths_agree_with_row_tables);
    tcase_add_test(cases, malformed_json_fails_as_on_row_tables);
    tcase_add_test(cases, casts_of_json_text_agree_with_row_tables);
    tcase_add_test(cases, a_cast_of_json_copies_only_canonical_members);
    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, open_sides, close_sides);
    suite_add_tcase(suite, cases);
}
