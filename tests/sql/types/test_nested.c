/* SPDX-License-Identifier: Apache-2.0 */
/* test_nested.c: lists and structs. The expected values are DuckDB's, written as JSON. */
#include "engine/base/clock.h"
#include "engine/pager/superblock.h"
#include "sql-lite-frontend/types/nested_value.h"
#include "tests/sql/sql_memory.h"

static void open_standard(void)
{
    open_memory();
    DO("PRAGMA dialect = standard");
}

START_TEST(literals_subscripts_and_casts)
{
    NESTS_DEEPLY();
    GIVES("SELECT [1, NULL], ARRAY[1.5, 2], [[], [true]], {'a': 1, b: ['x']}",
          "[1,null]|[1.5,2.0]|[[],[true]]|{\"a\":1,\"b\":[\"x\"]}");
    GIVES("SELECT l[1], l[-1], l[0], l[9], l[2:], l[:-2], l[3:1:-2], 'häl'[2:] "
          "FROM (SELECT [4, 5, 6] AS l)", "4|6|NULL|NULL|[5,6]|[4,5]|[6,4]|äl");
    GIVES("SELECT s.a.b, t.s.d[1] + 1, s['A'].b "
          "FROM (SELECT {a: {b: 2}, d: [DATE '2024-02-29']} s) t", "2|2024-03-01|2");
    GIVES("SELECT s.* FROM (SELECT struct_insert(struct_pack(a := 1), b := 'x') AS s)", "1|x");
    GIVES("SELECT {a: ['x', 'y,z', '', NULL]}::TEXT, '[a, ''b]'', NULL]'::TEXT[], "
          "TRY_CAST(['1', 'x'] AS INT[]), {b: 1.5, c: 1}::STRUCT(a INT, b INT)",
          "{'a': [x, 'y,z', '', NULL]}|[\"a\",\"b]\",null]|[1,null]|{\"a\":null,\"b\":2}");
    GIVES("SELECT json_object('k', [1]), '{\"a\":[2]}'::JSON::STRUCT(a INT[]).a[1]",
          "{\"k\":[1]}|2");
    GIVES("SELECT typeof({a: ['x'], b: 1e0})", "STRUCT(a VARCHAR[], b DOUBLE)");
    BALKS("SELECT [1, DATE '2024-01-01']", "cannot combine INTEGER with DATE");
    BALKS("SELECT {a: 1}.b", "no such field: b");
    BALKS("SELECT {a: 1, A: 2}", "duplicate struct field");
    BALKS("SELECT [1] + 1", "not defined for INTEGER[]");
    BALKS("SELECT sqrt(['a'])", "not defined for TEXT[]");
    BALKS("SELECT 1 WHERE [1]", "is not a condition");
    BALKS("SELECT [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]]", "32 deep");
}
END_TEST

START_TEST(text_operations_read_the_json_text)
{
    DO("CREATE TABLE t(s TEXT, l TEXT[], o STRUCT(a INT), j JSON);"
       "INSERT INTO t VALUES ('x', ['a', 'b'], {a: 1}, '[\"a\",\"b\"]'), ('y', NULL, NULL, NULL)");
    GIVES("SELECT l LIKE '%\"b\"%', instr(l, 'b'), upper(o), length(o), contains(o, 'a'), s || l, "
          "l || 1, concat(s, l) FROM t WHERE s = 'x'",
          "1|7|{\"A\":1}|7|1|x[\"a\",\"b\"]|[\"a\",\"b\"]1|x[\"a\",\"b\"]");
    GIVES("SELECT l <> '', o = 'null', l IN ('', '[]'), l = s, l = j FROM t WHERE s = 'x'",
          "1|0|0|0|1");
    GIVES("SELECT coalesce(l, 'none') AS c, coalesce(l, s) FROM t ORDER BY c DESC",
          "none|y;[\"a\",\"b\"]|[\"a\",\"b\"]");
    GIVES("SELECT count(*) FROM (SELECT l FROM t UNION SELECT j FROM t UNION SELECT s FROM t)",
          "4");
    GIVES("SELECT length(l), l || ['c'], l = '[a, b]', len(coalesce(l, '[]')) FROM t WHERE s = 'x'",
          "2|[\"a\",\"b\",\"c\"]|1|2");
    BALKS("SELECT * FROM t WHERE l = 'a'", "cannot convert 'a'");
    BALKS("SELECT sum(l) FROM t", "not defined for TEXT[]");
}
END_TEST

START_TEST(columns_compare_by_their_members)
{
    DO(_i ? "CREATE TABLE t(k INT, l INT[], s STRUCT(a TEXT, d DECIMAL(4, 1))) ENGINE = COLUMN"
          : "CREATE TABLE t(k INT, l INT[], s STRUCT(a TEXT, d DECIMAL(4, 1)) UNIQUE); "
            "CREATE INDEX by_l ON t(l)");
    DO("INSERT INTO t VALUES (1, [10], ('a', 10)), (2, '[9, NULL]', {d: 9, a: 'a'}), "
       "(3, [9, 1], row('a!', 1)), (4, [], NULL), (5, NULL, NULL), (6, [10], NULL)");
    GIVES("SELECT list(k ORDER BY l, k), min(l), max(l), count(DISTINCT l), min(s).d FROM t",
          "[4,3,2,1,6,5]|[]|[10]|4|9.0");
    GIVES("SELECT l, count(*) FROM t WHERE l > [9] GROUP BY l ORDER BY l DESC",
          "[10]|2;[9,null]|1;[9,1]|1");
    GIVES("SELECT count(*) FROM t a JOIN t b USING (l) WHERE l IN (SELECT [10.0])", "4");
    GIVES("SELECT k FROM t WHERE 1 = ANY(l) OR 20 < ALL(l) ORDER BY k", "3;4;5");
    GIVES("SELECT 1 <> ALL((SELECT '[2]')::INT[]), 1 <> ALL(((SELECT [2])) || [1]), "
          "1 <> ALL((SELECT 2) UNION (SELECT 1))", "1|0|0");
    BALKS("INSERT INTO t(l) VALUES ('[x]')", "cannot convert 'x' to INTEGER");
    DO("ALTER TABLE t ADD m STRUCT(a INT, b INT) DEFAULT '{b: 2}'; "
       "ALTER TABLE t ALTER l TYPE TEXT[]; UPDATE t SET l = l || ['z'] WHERE k = 1");
    GIVES("SELECT l, m.b FROM t WHERE k = 1", "[\"10\",\"z\"]|2");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(unnest_and_lambdas_see_each_row)
{
    DO(_i ? "CREATE TABLE t(k INT, l INT[]) ENGINE = COLUMN" : "CREATE TABLE t(k INT, l INT[])");
    DO("INSERT INTO t VALUES (1, [1, 2]), (2, []), (3, NULL), (4, [3])");
    GIVES("SELECT k, x FROM t, unnest(l) AS u(x) ORDER BY x", "1|1;1|2;4|3");
    GIVES("SELECT k, unnest(l) * 2 AS x FROM t ORDER BY x DESC LIMIT 2", "4|6;1|4");
    GIVES("SELECT unnest(list(k ORDER BY k)), unnest(['a']) FROM t WHERE k < 3", "1|a;2|NULL");
    GIVES("SELECT list_transform(l, (x, i) -> x * k + i), [x FOR x IN l IF x > 1], "
          "list_reduce(l, lambda a, b: a + b, 10) FROM t ORDER BY k",
          "[2,4]|[2]|13;[]|[]|10;NULL|NULL|NULL;[13]|[3]|13");
    GIVES("SELECT list_transform([{a: [1, 2]}], x -> list_transform(x.a, y -> y + length(x.a)))",
          "[[3,4]]");
    GIVES("SELECT list(k) OVER (ORDER BY k ROWS 1 PRECEDING) FROM t", "[1];[1,2];[2,3];[3,4]");
    GIVES("SELECT ARRAY(SELECT k FROM t ORDER BY k DESC), ARRAY(SELECT 1 WHERE false)",
          "[4,3,2,1]|[]");
    GIVES("SELECT unnest([[{a: 1, s: {b: 2}}], NULL], recursive := true), unnest({c: 3, d: 4})",
          "1|2|3|4");
    GIVES("SELECT generate_subscripts(l, 1) FROM t WHERE k = 1", "1;2");
    BALKS("SELECT k FROM t WHERE unnest(l) = 1", "unnest() is allowed only");
    BALKS("SELECT list_transform([1], x -> sum(x))", "aggregate of its parameters");
}
END_TEST

START_TEST(alter_table_sees_through_literals_and_fields)
{
    DO("CREATE TABLE t(l TEXT[][] DEFAULT [['],'], []], s STRUCT(a INT, b INT) DEFAULT {a: 1, b: 2}"
       " CHECK (s.a > 0), a INT, c INT[]); CREATE INDEX i ON t((s.a + [a, 1][1])); "
       "CREATE VIEW v AS SELECT t.s.a, [s.b, a], l FROM t");
    DO("ALTER TABLE t ALTER a SET DEFAULT 3; ALTER TABLE t RENAME a TO n; "
       "ALTER TABLE t RENAME s TO z; ALTER TABLE t DROP c; INSERT INTO t DEFAULT VALUES");
    GIVES("FROM v", "1|[2,3]|[[\"],\"],[]]");
    BALKS("ALTER TABLE t DROP n", "index \"i\" uses");
}
END_TEST

START_TEST(a_materialized_view_groups_by_a_list)
{
    DO("CREATE TABLE t(l INT[], s STRUCT(a INT)); CREATE MATERIALIZED VIEW v AS "
       "SELECT l, sum(s.a) AS total, max(s) AS top FROM t GROUP BY l");
    DO("INSERT INTO t VALUES ([10], {a: 9}), ([9], {a: 1}), ([10], {a: 10}), ([10], {a: 11}); "
       "DELETE FROM t WHERE s.a = 11");
    GIVES("SELECT l[1], total, top.a FROM v ORDER BY l", "9|1|1;10|19|10");
}
END_TEST

START_TEST(any_and_all_apply_collation_and_affinity)
{
    static const char *const tables[] = {
        "CREATE TABLE t(n TEXT COLLATE NOCASE, s TEXT, k INT)",
        "CREATE TABLE t(n TEXT COLLATE NOCASE UNIQUE, s TEXT UNIQUE, k INT UNIQUE)",
        "CREATE TABLE t(n TEXT COLLATE NOCASE, s TEXT, k INT) ENGINE = COLUMN"};
    static const char *const cases[][2] = {
        {"n = ANY(list_value('A', 'C', NULL))", "2"},
        {"n <> ALL(list_value('A'))", "3"},
        {"n < ALL(list_value('B', 'c'))", "2"},
        {"n COLLATE BINARY = ANY(list_value('A', 'B'))", "3"},
        {"s COLLATE RTRIM = ANY(list_value('x  '))", "3"},
        {"list_contains(list_value('A', 'B'), n)", "3"},
        {"k = ANY('[\"2\", \"x\"]'::JSON)", "2"},
        {"s = ANY('[2, null]'::JSON)", "2"}};
    char query[100];

    if (_i % 2) DO("PRAGMA dialect = sqlite");
    DO(tables[_i / 2]);
    DO("INSERT INTO t VALUES ('a', '2', 2), ('B', 'x', 3), (NULL, NULL, NULL)");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(query, sizeof query, "SELECT k FROM t WHERE %s", cases[i][0]);
        GIVES(query, cases[i][1]);
        (void)snprintf(query, sizeof query, "SELECT sum(k) FILTER (WHERE %s) FROM t", cases[i][0]);
        GIVES(query, cases[i][1]);
    }
}
END_TEST

START_TEST(list_functions)
{
    GIVES("SELECT list_sort(l), list_reverse_sort(l, 'NULLS FIRST'), list_distinct(l), "
          "list_position(l, 9), list_sum(l), list_max(l), array_to_string(l, '-'), "
          "list_has_all(l, [9]), list_select(l, [3, 7]) FROM (SELECT [10, NULL, 9, 10] AS l)",
          "[9,10,10,null]|[null,10,10,9]|[10,9]|3|29|10|10-9-10|1|[9,null]");
    GIVES("SELECT range(5, 0, -2), generate_series(2), string_split('a,,b', ','), "
          "flatten([[1], NULL, [2]]), list_concat([1], NULL), [1] || NULL, list_sum([0.1, 0.2])",
          "[5,3,1]|[0,1,2]|[\"a\",\"\",\"b\"]|[1,2]|[1]|NULL|0.3");
    GIVES("SELECT list_any_value(l), list_avg(l), list_bool_and(l), list_bool_or(l), "
          "list_count(l), list_first(l), list_last(l), list_median(l), list_min(l), list_mode(l), "
          "list_stddev_pop(l), round(list_stddev_samp(l), 1), list_var_pop(l), list_var_samp(l), "
          "list_bit_and(l), list_bit_or(l), list_bit_xor(l) FROM (SELECT [1, 3] AS l)",
          "1|2.0|1|1|2|1|3|2.0|1|1|1.0|1.4|1.0|2.0|1|3|2");
    BALKS("SELECT list_aggregate([1], 'product')", "does not support");
    BALKS("SELECT range(9223372036854775807)", "too many values");
}
END_TEST

START_TEST(the_default_dialect_keeps_its_meanings)
{
    DO("PRAGMA dialect = sqlite; CREATE TABLE old(a INT[], b 'STRUCT(a INT)') TYPED; "
       "INSERT INTO old VALUES ('7', 'x')");
    GIVES("SELECT a[1], [b], typeof(a), CAST('8' AS INT[]) FROM old", "7|x|integer|8");
    DO("CREATE TABLE names([a '23], [b[c], [d '24], e); ALTER TABLE names ALTER e SET NOT NULL");
    BALKS("INSERT INTO names VALUES (1, 2, 3, NULL)", "names.e");
    DO("CREATE TABLE t AS SELECT list(a) AS l, {'x': 1} AS s FROM old");
    GIVES("SELECT type FROM pragma_table_info('t')", "ARRAY<INTEGER>;STRUCT(x INTEGER)");
    GIVES("SELECT unnest(list_transform(l, lambda e: e + s.x)), 7 = ANY(l) FROM t", "8|1");
}
END_TEST

START_TEST(keys_have_the_documented_bytes)
{
    static const char text[] = "[{\"a\":-1.50},\"\\u0001\",true,null]";
    static const char expected[] =
        "\x40\6\6\5a\1\4\xf8\xbf\xfe\xef\xff\1\1\5\2\2\1\3true\1\7\1\0\1";
    struct buffer key = {0};

    OK(sdb__ordered_text(&sdb__mem_default, &key, text, strlen(text), ORDERED_NESTED));
    ck_assert_uint_eq(key.size, sizeof expected - 1);
    ck_assert_mem_eq(key.data, expected, key.size);
    sdb__buffer_done(&sdb__mem_default, &key);
}
END_TEST

START_TEST(names_in_brackets_may_hold_quotes)
{
    DO("PRAGMA dialect = sqlite; CREATE TABLE t([size (\")] int, c int, [len (\")] int, [{ '], "
       "[' }]); INSERT INTO t VALUES (1, 2, 3, 4, 5); ALTER TABLE t RENAME [size (\")] TO z; "
       "ALTER TABLE t DROP [' }]; ALTER TABLE t ALTER c SET NOT NULL; ALTER TABLE t ADD e");
    GIVES("SELECT z, * FROM t", "1|1|2|3|4|NULL");
    ck_assert(sdb_sql_is_whole("/* sdb:standard */ SELECT ['a]']; SELECT [it's];", SDB_SQL_WHOLE));
    ck_assert(!sdb_sql_is_whole("/* sdb:standard */ SELECT ['a];", SDB_SQL_WHOLE));
}
END_TEST

START_TEST(unnested_rows_are_sorted)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, l INT[]); INSERT INTO t VALUES (1, [3, 1, 2])");
    GIVES("SELECT id, unnest(l) x FROM t ORDER BY id, x", "1|1;1|2;1|3");
    GIVES("SELECT unnest([1, 3, 2]) x ORDER BY x DESC LIMIT 1", "3");
    GIVES("SELECT unnest(max(l)) + 1 FROM t ORDER BY 1", "2;3;4");
    GIVES("SELECT unnest([{a: 2}, {a: 1}], recursive := true) ORDER BY 1", "1;2");
}
END_TEST

START_TEST(a_rename_keeps_lambdas_and_fields)
{
    DO("CREATE TABLE t(a INT, b INT, g TEXT AS (struct_pack(k := a, b)::TEXT)); "
       "INSERT INTO t VALUES (1, 2); CREATE VIEW v AS SELECT list_transform([100], lambda q: q+a), "
       "list_filter([1], (x, i) -> x = a), [a FOR e IN [7]] FROM t");
    BALKS("ALTER TABLE t RENAME a TO q", "a lambda parameter");
    BALKS("ALTER TABLE t RENAME a TO i", "a lambda parameter");
    BALKS("ALTER TABLE t RENAME a TO e", "a lambda parameter");
    BALKS("ALTER TABLE t RENAME b TO c", "names a struct field");
    DO("ALTER TABLE t RENAME a TO z");
    GIVES("FROM v", "[101]|[1]|[1]");
}
END_TEST

START_TEST(members_convert_as_scalars_do)
{
    GIVES("SELECT to_json({j: '{\"a\":1}'::JSON}), ['2'::JSON]::JSON, ['\"3\"'::JSON]::INT[], "
          "'[\"a\",1]'::JSON::JSON[]::JSON", "{\"j\":{\"a\":1}}|[2]|[3]|[\"a\",1]");
    GIVES("SELECT hex((['\\xFF']::BLOB[])[1]), (['\\xFF'::BLOB]::TEXT[])[1]", "FF|\\xFF");
    BALKS("SELECT ['\\q']::BLOB[]", "a backslash must begin");
    DO("CREATE TABLE t(l DOUBLE[], e TEXT[] DEFAULT '{}', s STRUCT(a UTINYINT[]), j JSON); "
       "INSERT INTO t(l, s, j) VALUES ([1234567890123456], {a: [255]}, ['{}'::JSON]); "
       "ALTER TABLE t ALTER l TYPE TEXT[]");
    GIVES("SELECT l[1], e, s.a || [256], s.a < [256], typeof(s), j FROM t",
          "1234567890123456.0|[]|[255,256]|1|STRUCT(a UTINYINT[])|[{}]");
    BALKS("UPDATE t SET s = {a: [256]}", "256 is out of range for UTINYINT");
    GIVES("SELECT TRY_CAST([1, 128] AS TINYINT[]), (1, 2) = ANY([{a: 1, b: 2}])", "[1,null]|1");
    BALKS("SELECT \"any or all\"(1, [1], 'x', NULL)", "no such function");
}
END_TEST

START_TEST(a_nested_column_sets_the_feature_bit)
{
    static const char *const changes[] = {"CREATE TABLE n(l INT[]) STRICT",
                                          "ALTER TABLE t ADD s STRUCT(a INT)",
                                          "CREATE TABLE n AS SELECT list_value(1) AS l"};

    close_memory();
    open_memory();
    DO("CREATE TABLE t(a INT[], b STRUCT(1), strict, CHECK (a < 1))");
    ck_assert(!(sdb__pager_superblock(db->pager)->features & FEATURE_SQL_STANDARD));
    DO(changes[_i]);
    ck_assert(sdb__pager_superblock(db->pager)->features & FEATURE_SQL_STANDARD);
}
END_TEST

START_TEST(types_are_freed_with_their_owners)
{
    struct arena first = {.allocator = &sdb__mem_default}, second = first;
    static char text[NESTED_NAME_MAX];
    struct strict type;

    OK(sdb__nested_type_parse(&first, "STRUCT(owned INT)[]", &type));
    OK(sdb__nested_type_keep(&second, type));
    ck_assert_uint_eq(sdb__nested_type_bytes(&second), 0);
    sdb__arena_done(&first);
    ck_assert_str_eq(sdb__strict_base_name(list_element_type(type)), "STRUCT(owned INTEGER)");
    sdb__arena_done(&second);
    OK(sdb__nested_type_parse(&first, "STRUCT(owned INT)", &type));
    ck_assert_uint_gt(sdb__nested_type_bytes(&first), 0); /* it is new again */
    sdb__arena_done(&first);
    for (int i = 0; i < 100; i++) { /* over 64 MiB in all */
        (void)snprintf(text, sizeof text, "SELECT [[[[[{\"%60000d\": 1}]]]]] LIMIT 0", i);
        DO(text);
    }
}
END_TEST

START_TEST(a_subscript_allocates_no_array)
{
    enum { PLENTY = 1000000 };
    static struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("PRAGMA dialect = standard");
    ledger.left = PLENTY;
    GIVES("SELECT list_sum([l[x] FOR x IN range(400)]) FROM (SELECT range(2) AS l)", "1");
    ledger.left = PLENTY - ledger.left + 100; /* each of 400 arrays would need its own block */
    GIVES("SELECT list_sum([l[x] FOR x IN range(400)]) FROM (SELECT range(5000) AS l)", "79401");
    ledger.left = -1;
}
END_TEST

/* ---- random input ------------------------------------------------------------------------- */

enum { RANDOM_TEXT_MAX = 400 };

/* Replaces up to three bytes of `seed` with pieces of syntax. */
static struct value mutated(uint64_t *state, const char *seed, char out[RANDOM_TEXT_MAX])
{
    static const char *const pieces[] = {"", "", "[", "]", "{", "}", "(", ")", ",", ":", "'", "\"",
                                         "\\", " ", "NULL", "-1e9", "\\u0000", "<", ">", "->", "[]",
                                         ".", ":=", " x ", "\xff", "\1", "2"};

    (void)snprintf(out, RANDOM_TEXT_MAX, "%s", seed);
    for (uint64_t n = random_next(state) % 4; n--;) {
        const char *piece = pieces[random_next(state) % (sizeof pieces / sizeof *pieces)];
        char *at = out + random_next(state) % strlen(out);

        memmove(at + strlen(piece), at + 1, strlen(at));
        while (*piece) *at++ = *piece++;
    }
    return value_text(out, strlen(out));
}

static void check_key_order(struct value a, struct value b)
{
    const int order = sdb__value_compare(&a, &b, ORDERED_NESTED);
    struct buffer x = {0}, y = {0};
    int by_key;

    OK(sdb__value_ordered(&sdb__mem_default, &x, &a, ORDERED_NESTED));
    OK(sdb__value_ordered(&sdb__mem_default, &y, &b, ORDERED_NESTED));
    by_key = memcmp(x.data, y.data, x.size < y.size ? x.size : y.size);
    ck_assert((order < 0) == (by_key < 0) && (order > 0) == (by_key > 0));
    sdb__buffer_done(&sdb__mem_default, &x);
    sdb__buffer_done(&sdb__mem_default, &y);
}

START_TEST(mutated_types_and_values_round_trip_or_are_refused)
{
    static const char name[] = "STRUCT(a TEXT[], \"b c\" ARRAY<DECIMAL(20, 1)>)";
    static const char *const seeds[] = {"{a: [x, 'y\\'z', NULL], 'b c': [1.5]}",
                                        "{\"a\":[\"x\\n\",null],\"b c\":[-10,2]}"};
    struct arena arena = {.allocator = &sdb__mem_default}, owner = arena;
    const struct strict text = strict_of(STRICT_TEXT);
    char buffer[RANDOM_TEXT_MAX], other[RANDOM_TEXT_MAX];
    struct strict type, first, second;
    unsigned accepted = 0;
    uint64_t state = 1;

    OK(sdb__nested_type_parse(&owner, name, &type));
    for (int i = 0; i < 5000; i++, sdb__arena_reset(&arena)) {
        struct value v = mutated(&state, seeds[i % 2], buffer), back;

        check_key_order(v, mutated(&state, seeds[i % 2], other));
        (void)mutated(&state, name, other);
        if (sdb__nested_type_parse(&arena, other, &first) == SDB_OK) {
            OK(sdb__nested_type_parse(&arena, sdb__strict_base_name(first), &second));
            ck_assert_msg(first.nested == second.nested, "%s", other);
        }
        if (sdb__nested_cast(&arena, text, type, false, &v) != SDB_OK) continue;
        accepted++;
        back = v;
        OK(sdb__nested_cast(&arena, type, text, false, &back));
        OK(sdb__nested_cast(&arena, text, type, false, &back));
        ck_assert_msg(sdb__value_compare(&v, &back, ORDERED_BYTES) == 0, "%s", buffer);
    }
    ck_assert_uint_gt(accepted, 100);
    sdb__arena_done(&arena);
    sdb__arena_done(&owner);
}
END_TEST

START_TEST(mutated_statements_run_or_are_refused)
{
    static const char *const seeds[] = {
        "SELECT unnest([{a: [1, 2][1:2]}]::STRUCT(a INT[])[]).a, 1 = ALL([1]) ORDER BY 1",
        "SELECT list_filter([x FOR x IN [1] IF x > 0], (x, i) -> struct_pack(a := x).a = i)"};
    char text[RANDOM_TEXT_MAX];
    uint64_t state = 1;

    for (int i = 0; i < 2000; i++) {
        sdb_status status;

        (void)mutated(&state, seeds[i % 2], text);
        status = sdb_sql_exec(sql, text, NULL, NULL);
        ck_assert_msg(status == SDB_OK ||
                          (status == SDB_INVALID && strcmp(text, seeds[i % 2]) != 0),
                      "%s: %s", text, sdb_errmsg());
    }
}
END_TEST

/* The padding moves the point at which the statement's arena needs another block. */
START_TEST(running_out_of_memory_is_an_error)
{
    static const char query[] =
        "SELECT '%*s', unnest([{a: [1.5], b: 'x'}], recursive := true), s.*, 1 = ANY(s.l), "
        "list_reduce([x + 1 FOR x IN s.l], (a, b) -> a + b, 0), list_sum(s.l || [2.5]), s::TEXT "
        "FROM (SELECT '{l: [1]}'::STRUCT(l INT[]) s), unnest(s.l) u(e) WHERE s.l IN (SELECT [e])";
    enum { PADDING_MAX = 32768, PADDING_STEP = 2000 };
    static char text[sizeof query + PADDING_MAX];
    static struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = SDB_OPTIONS_INIT;

    close_memory();
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("PRAGMA dialect = standard");
    for (int padding = 0; padding < PADDING_MAX; padding += PADDING_STEP) {
        sdb_status status = SDB_NOMEM;

        (void)snprintf(text, sizeof text, query, padding, "");
        for (long allowed = 0; status == SDB_NOMEM; allowed++) {
            ledger.left = allowed;
            status = sdb_sql_exec(sql, text, NULL, NULL);
            ledger.left = -1;
        }
        OK(status);
    }
    close_memory();
    ck_assert_int_eq(ledger.out, 0);
    open_memory();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("nested");
    TCase *cases = tcase_create("nested");

    tcase_add_checked_fixture(cases, open_standard, close_memory);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, literals_subscripts_and_casts);
    tcase_add_test(cases, text_operations_read_the_json_text);
    tcase_add_loop_test(cases, columns_compare_by_their_members, 0, 2);
    tcase_add_loop_test(cases, unnest_and_lambdas_see_each_row, 0, 2);
    tcase_add_test(cases, alter_table_sees_through_literals_and_fields);
    tcase_add_test(cases, a_materialized_view_groups_by_a_list);
    tcase_add_loop_test(cases, any_and_all_apply_collation_and_affinity, 0, 6);
    tcase_add_test(cases, list_functions);
    tcase_add_test(cases, the_default_dialect_keeps_its_meanings);
    tcase_add_test(cases, keys_have_the_documented_bytes);
    tcase_add_test(cases, names_in_brackets_may_hold_quotes);
    tcase_add_test(cases, unnested_rows_are_sorted);
    tcase_add_test(cases, a_rename_keeps_lambdas_and_fields);
    tcase_add_test(cases, members_convert_as_scalars_do);
    tcase_add_loop_test(cases, a_nested_column_sets_the_feature_bit, 0, 3);
    tcase_add_test(cases, types_are_freed_with_their_owners);
    tcase_add_test(cases, a_subscript_allocates_no_array);
    tcase_add_test(cases, mutated_types_and_values_round_trip_or_are_refused);
    tcase_add_test(cases, mutated_statements_run_or_are_refused);
    tcase_add_test(cases, running_out_of_memory_is_an_error);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
