/* SPDX-License-Identifier: Apache-2.0 */
/* test_strict.c: what typed columns accept, and what their types mean in comparisons and sums. */
#include <stdio.h>

#include "engine/pager/superblock.h"
#include "index/kv/db/content_features.h"
#include "tests/sql/sql_memory.h"

#define ID "'0189AB00-FFFF-7ABC-8DEF-001122334455'"
#define AT "'2026-01-02T03:04'"
#define EVENTS                                                                                     \
    "CREATE TABLE t(n INT, id UUID, at TIMESTAMP, day DATE, done BOOLEAN, price DECIMAL(9, 2)) "   \
    "STRICT; INSERT INTO t VALUES (1, " ID ", " AT ", '2026-01-02', '1', 1.5),"                    \
    "(2, x'000102030405060708090a0b0c0d0e0f', '2026-01-02 05:00', '2026-01-03', 0, 10);"           \
    "CREATE VIEW v AS SELECT * FROM t LIMIT 9;"
#define INDEXES                                                                                    \
    "CREATE INDEX a ON t(id); CREATE INDEX b ON t(at); CREATE INDEX c ON t(price);"                \
    "INSERT INTO t(n, at) SELECT 0, datetime(value, 'unixepoch') FROM generate_series(1, 300)"

static const struct {
    const char *where, *rows;
} conditions[] = {
    {"id = " ID, "1"},
    {ID " IS id", "1"},
    {"id <> " ID, "2"},
    {"id = x'000102030405060708090a0b0c0d0e0f'", "2"},
    {"id IN (NULL, " ID ")", "1"},
    {"at = " AT, "1"},
    {"at > " AT, "2"},
    {"n AND at <= '2026-01-02T05:04+02:00'", "1"},
    {"at BETWEEN " AT " AND '2026-01-02T05:00Z'", "1;2"},
    {"(at, n) = (" AT ", 1)", "1"},
    {"CASE at WHEN " AT " THEN 1 END", "1"},
    {"n = 1 AND " AT " IN (SELECT at FROM t)", "1"},
    {"n = 1 AND (1, " ID ") IN (SELECT n, id FROM t)", "1"},
    {"n = 1 AND (SELECT min(at) FROM t WHERE n) = " AT, "1"},
    {"at > '2026' AND at < '2026-01-02 04'", "1"}, /* which are no timestamps */
    {"day = '2026-01-02' AND done = '1'", "1"},
    {"price = 1.5 OR price IN ('10.0', 7)", "1;2"},
};

START_TEST(what_was_inserted_is_found_as_it_was_written)
{
    char text[300];

    DO(EVENTS);
    for (int i = 0; i < 4; i++) {
        if (i == 2) DO(INDEXES);
        (void)snprintf(text, sizeof text, "SELECT n FROM %c WHERE %s ORDER BY n", "tv"[i % 2],
                       conditions[_i].where);
        GIVES(text, conditions[_i].rows);
    }
}
END_TEST

START_TEST(a_parameter_is_taken_so_each_time_and_leads_to_an_index)
{
    static const char *const times[] = {"2026-01-02T03:04", "2026-01-02T00:00-05"};
    static const char *const texts[] = {
        "SELECT n, ?1 FROM t WHERE at = ?1", "SELECT n, ?1 FROM v WHERE at BETWEEN ?1 AND ?1",
        "SELECT n, ?1 FROM t WHERE at IN (?1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"};
    sdb_stmt *stmt;

    DO(EVENTS);
    if (_i % 2) {
        DO(INDEXES);
        ck_assert_ptr_nonnull(
            strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT n FROM t WHERE at = ?"), "b (at=?)"));
    }
    OK(sdb_stmt_prepare(sql, texts[_i / 2], SDB_SQL_WHOLE, &stmt, NULL));
    for (int i = 0; i < 2; i++) {
        OK(sdb_stmt_bind_text(stmt, 1, times[i], strlen(times[i])));
        OK(sdb_stmt_step(stmt));
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), i + 1);
        ck_assert(kv_is(sdb_stmt_text(stmt, 1), times[i]));
        IS(sdb_stmt_step(stmt), SDB_END);
        sdb_stmt_reset(stmt);
    }
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(ordinary_tables_compare_as_written_and_definitions_by_type)
{
    DO("CREATE TABLE o(at TIMESTAMP, d TEXT COLLATE DECIMAL); INSERT INTO o VALUES (" AT ", 1.5)");
    GIVES("SELECT typeof(sum(d)) FROM o WHERE at = " AT, "real");
    DO("CREATE TABLE t(a INT, at TIMESTAMP) STRICT;"
       "CREATE UNIQUE INDEX i ON t(a) WHERE at > " AT "; INSERT INTO t VALUES (1, '2026-01-03'),"
       "(2, '2026-01-02 09:00'), (2, '2026-01-02 01:00')");
    BALKS("INSERT INTO t VALUES (2, '2026-01-02 09:00')", "UNIQUE");
    DO("INSERT INTO t VALUES (1, '2026-01-04') ON CONFLICT (a) WHERE at > " AT " DO NOTHING");
    GIVES("SELECT a FROM t WHERE a = 2 AND at > " AT "; PRAGMA integrity_check", "2;ok");
}
END_TEST

START_TEST(a_timestamp_is_stored_in_utc)
{
    DO("CREATE TABLE t(at TIMESTAMP) STRICT");
    GIVES("INSERT INTO t VALUES ('2026-01-02'), ('2026-01-02T03:04:05.25Z'),"
          "('2026-01-01 00:30+01:00'), ('2024-02-28T23:00:09.123456789-0130'),"
          "('0000-03-01 00:00+01') RETURNING at",
          "2026-01-02 00:00:00;2026-01-02 03:04:05.25;2025-12-31 23:30:00;"
          "2024-02-29 00:30:09.123456789;0000-02-29 23:00:00");
    BALKS("INSERT INTO t VALUES ('9999-12-31 23:30-01:00')", "cannot store");
    BALKS("INSERT INTO t VALUES ('2026-01-01 00:00+24:00')", "cannot store");
    BALKS("INSERT INTO t VALUES ('2026-01-01 00:00Z1')", "cannot store");
}
END_TEST

#define PRICES                                                                                     \
    "CREATE TABLE t(k INT, n INT, price DECIMAL(24, 2)) STRICT; INSERT INTO t VALUES"              \
    "(1, 3, '123456789012345678.91'), (1, 2, '0.01'), (2, 1, 9), (3, 1, -5), (4, 1, NULL)"

START_TEST(sums_of_decimals_are_exact)
{
    DO(PRICES);
    GIVES("SELECT sum(price), sum(price * n - 0.5), sum(-price) FROM t WHERE k = 1",
          "123456789012345678.92|370370367037037035.75|-123456789012345678.92");
    GIVES("SELECT sum(s) FROM (SELECT sum(price) s FROM t GROUP BY k)", "123456789012345682.92");
    GIVES("SELECT sum(price) OVER (ORDER BY rowid ROWS 1 PRECEDING) FROM t",
          "123456789012345678.91;123456789012345678.92;9.01;4.00;-5.00");
    GIVES("SELECT sum(DISTINCT price * 0 + n), sum(price) FILTER (WHERE k > 1) FROM t",
          "6.00|4.00");
    GIVES("SELECT sum(price), typeof(sum(price)) FROM t WHERE k = 4", "NULL|null");
    GIVES("SELECT sum(price / 2), avg(price), sum(price) + 1 FROM t WHERE k = 2", "4.5|9.0|10.00");
}
END_TEST

START_TEST(they_are_compared_and_ordered_as_numbers)
{
    DO(PRICES);
    GIVES("SELECT k FROM t GROUP BY k ORDER BY sum(price)", "4;3;2;1");
    GIVES("SELECT k FROM t GROUP BY k HAVING sum(price) BETWEEN 8 AND 10", "2");
    GIVES("SELECT k FROM t GROUP BY k HAVING 10 < max(price) OR sum(price) IN (-5)", "1;3");
    GIVES("SELECT k, coalesce(sum(price), 0) s FROM t GROUP BY k HAVING s < 10 ORDER BY s",
          "3|-5.00;4|0.00;2|9.00");
    GIVES("SELECT max(sum(price), 0), nullif(sum(price), -5) FROM t WHERE k = 3", "0.00|NULL");
    GIVES("SELECT (SELECT sum(price) FROM t WHERE k = 2) < 10, 9 IN (SELECT sum(price) FROM t "
          "GROUP BY k), CASE WHEN k THEN sum(price) END < 10 FROM t WHERE k = 2", "1|1|1");
    GIVES("SELECT sum(price) FROM t WHERE k = 2 UNION SELECT sum(price) FROM t WHERE k = 1 "
          "ORDER BY sum(price)", "9.00;123456789012345678.92");
}
END_TEST

START_TEST(a_primary_key_is_never_null)
{
    DO("CREATE TABLE k(a TEXT, b INT, PRIMARY KEY(a, b)) STRICT;"
       "CREATE TABLE n(a INTEGER PRIMARY KEY) STRICT");
    BALKS("INSERT INTO k VALUES('a', NULL)", "SDB_CONSTRAINT");
    GIVES("SELECT \"notnull\" FROM pragma_table_info('k')", "1;1");
    GIVES("INSERT INTO n VALUES(NULL) RETURNING a", "1");
}
END_TEST

/* ---- each kind of table, with each type --------------------------------------------------- */

enum { PLAIN, STRICT, TYPED, UNCHECKED, COLUMN, STRICT_COLUMN, SERIES, STANDARD, KINDS };

static const char *const table_options[KINDS] = {
    "", "STRICT", "TYPED", "TYPED, UNCHECKED", "ENGINE = COLUMN", "STRICT, ENGINE = COLUMN",
    "ENGINE = SERIES", ""};

/* A NULL result means that the value is refused. */
static const struct {
    const char *type, *value, *query, *results[KINDS];
} assignments[] = {
#define ALL(result) {result, result, result, result, result, result, result, result}
    {"DECIMAL(8, 2)", "'9.995'", "x",
     {"9.995", NULL, NULL, "9.995", "9.995", NULL, "9.995", "10.00"}},
    {"DATE", "'2024-01-31 10:00'", "x",
     {"2024-01-31 10:00", NULL, NULL, "2024-01-31 10:00:00", "2024-01-31 10:00", NULL, "2024-01-31",
      "2024-01-31"}},
    {"DATE", "'never'", "x", {"never", NULL, NULL, "never", "never", NULL, NULL, NULL}},
    {"INTEGER", "1.5", "x", {"1.5", NULL, "1.5", "1.5", "1.5", NULL, NULL, "2"}},
    {"BLOB", "x'000100'", "hex(x)", ALL("000100")},
    {"ARRAY<INT>", "'[1, 2]'", "list_extract(x, 2) + 1", ALL("3")},
    {"ARRAY<INT>", "'[1, x]'", "x", ALL(NULL)},
    {"STRUCT(day DATE)", "'{\"day\": \"2024-01-31\"}'", "x.day + 1", ALL("2024-02-01")},
    {"VECTOR(2)", "'[3,4]'", "vector_norm(x), x::TEXT", ALL("5.0|[3,4]")},
    {"INT8VEC(2)", "vector_int8('[3,4]')", "x::TEXT", ALL("[3,4]")},
    {"VECTOR(2)", "'[3]'", "x", ALL(NULL)},
    {"geography", "'POINT(0 0)'", "round(ST_Distance(x, ST_Point(0, 1)))", ALL("110574.0")},
    {"geography(Point, 4326)", "ST_Point(0, 0)", "ST_SRID(x), x = ST_Point(0, 0)", ALL("4326|1")},
    {"geometry", "'POINT(0 0)'", "ST_Distance(x, ST_Point(0, 1))", ALL("1.0")},
    /* In SQLite's plain tables, a geometry column may hold the formats of its extensions. */
    {"geometry", "'here'", "x", {"here", NULL, "here", "here", "here", NULL, NULL, NULL}},
    {"geometry", "7", "x", {"7", NULL, "7", "7", "7", NULL, NULL, NULL}},
    {"geography", "'POINT(0 91)'", "1", ALL(NULL)},
    {"geometry(Polygon)", "'POINT(0 0)'", "1", {"1", NULL, "1", "1", "1", NULL, NULL, NULL}},
#undef ALL
};

static const char *rows_of(const char *format, const char *first, const char *second)
{
    char text[300];

    ck_assert_int_lt(snprintf(text, sizeof text, format, first, second), sizeof text);
    return sql_rows(sql, text);
}

static void check_assignment(const char *statement, size_t number, int kind)
{
    const char *wanted = assignments[number].results[kind];
    const char *got = rows_of(statement, assignments[number].value, "");

    if (!wanted) {
        ck_assert_msg(strstr(got, "SDB_CONSTRAINT") && strstr(got, "t.x"), "%zu, %s: %s", number,
                      statement, got);
        return;
    }
    ck_assert_msg(!*got, "%zu, %s: %s", number, statement, got);
    got = rows_of("SELECT %s FROM t%s", assignments[number].query, "");
    ck_assert_msg(strcmp(got, wanted) == 0, "%zu, %s: %s", number, statement, got);
}

START_TEST(every_way_in_follows_the_policy_of_the_column)
{
    const int kind = _i;

    DO("CREATE TABLE one(n INT) ENGINE = COLUMN; INSERT INTO one VALUES (1)");
    if (kind == STANDARD) DO("PRAGMA dialect = standard");
    for (size_t i = 0; i < sizeof assignments / sizeof *assignments; i++) {
        const char *type = assignments[i].type;

        ck_assert_str_eq(rows_of("CREATE TABLE t(at TIMESTAMP, x %s) %s", type,
                                 table_options[kind]), "");
        check_assignment("INSERT INTO t VALUES ('2024-01-01', %s)", i, kind);
        check_assignment("DELETE FROM t; INSERT INTO t SELECT '2024-01-01', %s FROM one", i, kind);
        ck_assert_str_eq(rows_of("ALTER TABLE t DROP x; ALTER TABLE t ADD x %s%s", type, ""), "");
        check_assignment("DELETE FROM t; INSERT INTO t(at) VALUES ('2024-01-01');"
                         "UPDATE t SET x = %s", i, kind);
        GIVES("PRAGMA integrity_check; DROP TABLE t", "ok");
    }
}
END_TEST

START_TEST(a_batch_is_checked_like_rows)
{
    DO("PRAGMA dialect = standard; CREATE TABLE s(n BIGINT, text TEXT) ENGINE = COLUMN;"
       "INSERT INTO s SELECT 100 + value, 'no json' FROM generate_series(1, 3000) AS g(value);"
       "CREATE TABLE small(n TINYINT) ENGINE = COLUMN; CREATE TABLE docs(j JSON) ENGINE = COLUMN");
    BALKS("INSERT INTO small SELECT n FROM s", "128 is out of range");
    BALKS("INSERT INTO docs SELECT text FROM s", "cannot store 'no json'");
    GIVES("INSERT INTO small SELECT n FROM s WHERE n < 128; SELECT max(n) FROM small", "127");
}
END_TEST

START_TEST(a_standard_alter_gives_an_older_table_a_standard_column)
{
    static const int kinds[] = {PLAIN, STRICT, TYPED, UNCHECKED, COLUMN};

    ck_assert_str_eq(rows_of("CREATE TABLE t(day TEXT, n INT) %s%s", table_options[kinds[_i]], ""),
                     "");
    DO("INSERT INTO t VALUES ('2024-01-31', 1); PRAGMA dialect = standard;"
       "ALTER TABLE t ADD price NUMERIC(8, 2) DEFAULT 1.005; ALTER TABLE t ADD tags TEXT[];"
       "ALTER TABLE t ADD made DATE DEFAULT CURRENT_DATE; ALTER TABLE t ALTER day TYPE DATE;"
       "ALTER TABLE t RENAME price TO cost;"
       "INSERT INTO t(day, n, cost, tags) VALUES ('2024-2-1', 2, 9.995, ['a', 'b'])");
    GIVES("SELECT day + 30, cost * 3, tags[2], made - made FROM t ORDER BY cost",
          "2024-03-01|3.03|NULL|0;2024-03-02|30.00|b|0");
    BALKS("INSERT INTO t(day) VALUES ('31.01.2024')", "cannot store '31.01.2024' in DATE column");
    BALKS("ALTER TABLE t ADD due DATE DEFAULT 'soon'", "cannot store 'soon'");
    GIVES("PRAGMA dialect = sqlite; SELECT min(day) + 1 FROM t; PRAGMA integrity_check",
          "2024-02-01;ok");
}
END_TEST

START_TEST(a_strict_table_indexes_its_geography_and_casts_of_vectors)
{
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, e VECTOR(3)) STRICT;"
       "ALTER TABLE t ADD spot geography; CREATE INDEX near ON t USING spatial(spot);"
       "CREATE INDEX half ON t USING hnsw ((e::halfvec(3)) halfvec_l2_ops);"
       "CREATE INDEX part ON t USING hnsw ((subvector(e, 1, 2)::vector(2)) vector_cosine_ops);"
       "CREATE INDEX bits ON t USING hnsw ((binary_quantize(e)::bit(3)) bit_hamming_ops);"
       "INSERT INTO t VALUES (1, '[1,-2,3]', 'POINT(0 0)'), (2, '[-1,2,0]', 'POINT(0 1)')");
    GIVES("SELECT id FROM t INDEXED BY near WHERE ST_DWithin(spot, ST_Point(0, 0.99), 2000)", "2");
    GIVES("SELECT id FROM t INDEXED BY half ORDER BY e::halfvec(3) <-> '[-1,2,1]' LIMIT 1", "2");
    GIVES("SELECT id FROM t INDEXED BY part "
          "ORDER BY subvector(e, 1, 2)::vector(2) <=> '[1,-1]' LIMIT 1", "1");
    GIVES("SELECT id FROM t INDEXED BY bits "
          "ORDER BY hamming_distance(binary_quantize(e)::bit(3), '010') LIMIT 1", "2");
    BALKS("SELECT '01'::bit(3)", "3 dimensions");
    BALKS("CREATE EXTENSION vector", "remove the statement");
    BALKS("SET hnsw.ef_search = 100", "effort");
}
END_TEST

START_TEST(only_columns_that_0_4_would_misread_need_its_successor)
{
    static const char *const definitions[] = {
        "CREATE TABLE n(g geography) STRICT", "/* sdb:standard */ ALTER TABLE p ADD day DATE",
        "ALTER TABLE m ADD g geometry(Point)", "CREATE INDEX i ON s(e::TEXT)"};
    uint32_t features;

    DO("CREATE TABLE p(g geography, d DATE); CREATE TABLE s(geometry BLOB, e VECTOR(2)) STRICT;"
       "CREATE TABLE m(t TIMESTAMP, d DATE, n INT[], PRIMARY KEY(d, t)) ENGINE = SERIES;"
       "/* sdb:standard */ CREATE TABLE u(g geography) STRICT;"
       "/* sdb:standard */ ALTER TABLE p ADD n BIGINT;"
       "/* sdb:standard */ ALTER TABLE u ADD d DATE");
    OK(sdb__db_content_features(db, &features));
    ck_assert(!(features & FEATURE_SQL_3_54));
    DO(definitions[_i]);
    OK(sdb__db_content_features(db, &features));
    ck_assert(features & FEATURE_SQL_3_54);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("strict");
    TCase *cases = tcase_create("strict");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, what_was_inserted_is_found_as_it_was_written, 0,
                        sizeof conditions / sizeof *conditions);
    tcase_add_loop_test(cases, a_parameter_is_taken_so_each_time_and_leads_to_an_index, 0, 6);
    tcase_add_test(cases, ordinary_tables_compare_as_written_and_definitions_by_type);
    tcase_add_test(cases, a_timestamp_is_stored_in_utc);
    tcase_add_test(cases, sums_of_decimals_are_exact);
    tcase_add_test(cases, they_are_compared_and_ordered_as_numbers);
    tcase_add_test(cases, a_primary_key_is_never_null);
    tcase_add_loop_test(cases, every_way_in_follows_the_policy_of_the_column, 0, KINDS);
    tcase_add_test(cases, a_batch_is_checked_like_rows);
    tcase_add_loop_test(cases, a_standard_alter_gives_an_older_table_a_standard_column, 0, 5);
    tcase_add_test(cases, a_strict_table_indexes_its_geography_and_casts_of_vectors);
    tcase_add_loop_test(cases, only_columns_that_0_4_would_misread_need_its_successor, 0, 4);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
