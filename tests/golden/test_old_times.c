/* SPDX-License-Identifier: Apache-2.0 */
/* test_old_times.c: keys that can hold equal rows (times3.sql) against plain ones, and dumps. */
#include "sql-lite-frontend/legacy/api/migrate.h"
#include "tests/golden/golden_file.h"
#include "tests/sql/sql_fixture.h"

#define TEN "'2024-05-01 10:00:00"
#define OLD_DUMP "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n"
#define DUMP "PRAGMA loading_dump = ON;" OLD_DUMP

static struct golden_copy {
    struct io *io;
    sdb_db *db;
    sdb_sql *sql;
} old, migrated;
static sdb_sql *sql;
static uint64_t state;

static void open_copy(struct golden_copy *copy)
{
    static uint8_t bytes[ROOM];
    sdb_options options = kv_options(0);

    copy->io = kv_disk(1);
    place(copy->io, KV_PATH, bytes, read_golden("times3.sdb", bytes));
    copy->db = kv_open(copy->io, &options);
    OK(sdb_sql_open(copy->db, NULL, &copy->sql));
    sql = copy->sql;
}

static void allow_equal_keys(const char *name)
{
    OK(sdb__session_look(sql));
    OK(sdb__schema_parse(sql->schema, NULL));
    const struct table *table = sdb__schema_table(sql->schema, DATABASE_MAIN, name);

    OK(sdb__migrate_allow_equal(sql, DATABASE_MAIN,
                                table->without_rowid ? table->id : table->indexes->id));
}

static void setup(void)
{
    open_copy(&migrated);
    DO("REINDEX");
    open_copy(&old);
    DO("REINDEX");
    allow_equal_keys("w");
    allow_equal_keys("u");
    allow_equal_keys("p");
}

static void close_copy(struct golden_copy *copy)
{
    sdb_sql_close(copy->sql);
    OK(sdb_close(copy->db));
    sdb__io_free(copy->io);
}

static void teardown(void)
{
    close_copy(&old);
    close_copy(&migrated);
}

static unsigned below(unsigned count)
{
    state = state * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(state >> 33) % count;
}

enum { WORD_BYTES = 40 };

#define PICK(list) (list)[below(sizeof(list) / sizeof *(list))]

/*
 * Expands @ (a timestamp), ~ (any bound), # (a number), $ (a table), ^ (an operator), ! (DESC).
 * Returns whether a bound is one of the odd ones, which may not be a time.
 */
static bool expand(const char *form, char *to)
{
    static const char *const fractions[] = {"",   ".0",  ".000",       ".000000000", ".000000001",
                                            ".5", ".50", ".500000000", ".501",       ".05"};
    static const char *const odd[] = {"NULL", "'2024-05-01'", "'2024-05-01 10:00'", "''",
                                      TEN ".0 '", TEN ".5000000000'", TEN ".50000000001'",
                                      TEN "+00:00'", TEN ".'", "'2024-05-01T10:00:01'"};
    static const char *const tables[] = {"r", "w", "u"}, *const orders[] = {"", "DESC"};
    static const char *const operators[] = {"=", "=", "IS", "<", "<=", ">", ">="};
    bool has_odd_bound = false;

    for (; *form; form++, to += strlen(to)) {
        const char *word = *form == '$'   ? PICK(tables)
                           : *form == '^' ? PICK(operators)
                           : *form == '!' ? PICK(orders)
                           : *form == '~' && !below(4) ? PICK(odd) : NULL;

        has_odd_bound |= *form == '~' && word;
        if (word) (void)snprintf(to, WORD_BYTES, "%s", word);
        else if (*form == '#') (void)snprintf(to, WORD_BYTES, "%u", below(5));
        else if (*form != '@' && *form != '~') (void)snprintf(to, WORD_BYTES, "%c", *form);
        else (void)snprintf(to, WORD_BYTES, "'2024-05-01 10:00:0%u%s'", below(3), PICK(fractions));
    }
    return has_odd_bound;
}

/* A bound that is not a time is refused when it is computed, which a plan without rows may skip. */
static bool skips_refused_bound(const char *text, const char *answer, const char *other)
{
    return strstr(text, "SELECT") == text && strstr(other, "a time cannot be compared") &&
           strcmp(answer, strstr(text, "SELECT count(*)") == text ? "0" : "") == 0;
}

static void expect_same(const char *form)
{
    char text[600], *wanted;
    const bool has_odd_bound = expand(form, text);
    const char *got;

    wanted = strdup(sql_rows(migrated.sql, text));
    got = sql_rows(old.sql, text);
    ck_assert_msg(!strstr(wanted, "syntax") && !strstr(wanted, "no such"), "%s: %s", text, wanted);
    if (!has_odd_bound ||
        !(skips_refused_bound(text, got, wanted) || skips_refused_bound(text, wanted, got)))
        ck_assert_msg(strcmp(got, wanted) == 0, "%s\n%.900s\n%.900s", text, got, wanted);
    free(wanted);
}

/* NOLINTBEGIN(bugprone-suspicious-missing-comma) */
static const char *const writes[] = {
    "INSERT INTO r VALUES (NULL, #, @, #, # > 2), (NULL, #, ~, #, NULL)",
    "INSERT INTO w VALUES (#, #, @, #)",
    "INSERT INTO w VALUES (#, #, @, #) ON CONFLICT (at, g) DO UPDATE SET at = excluded.at",
    "REPLACE INTO w VALUES (#, #, @, #)",
    "INSERT INTO u VALUES (NULL, # % 2, @, #, @)",
    "INSERT INTO u VALUES (NULL, 0, @, #, nullif(" TEN ".0', @)) "
    "ON CONFLICT (at, until, g) DO UPDATE SET at = excluded.at, v = v + 1",
    "REPLACE INTO u VALUES (NULL, 0, @, #, " TEN ".00')",
    "UPDATE w SET at = @ WHERE at = @ AND g = #",
    "UPDATE u SET at = @ WHERE id = (SELECT max(id) - # FROM u)",
    "UPDATE $ SET v = # WHERE at ^ @ AND g = #",
    "DELETE FROM $ WHERE at = @ AND v = #",
    "INSERT INTO p VALUES (@)",
    "INSERT INTO c VALUES (@)",
    "DELETE FROM p WHERE at = @ AND # = 0",
};
/* NOLINTEND(bugprone-suspicious-missing-comma) */

/* Each has one right answer. Where the order of equal times is open, it shows no spelling. */
static const char *const reads[] = {
    "SELECT at, v FROM $ WHERE at ^ ~ ORDER BY at || '', v",
    "SELECT at, v FROM $ WHERE at ^ ~ AND v ^ # ORDER BY at || '', v",
    "SELECT at, g FROM $ WHERE at ^ ~ AND g ^ # ORDER BY at || '', g",
    "SELECT count(*) FROM $ WHERE at BETWEEN ~ AND ~",
    "SELECT count(*) FROM $ WHERE at ^ (SELECT ~) AND g IN (#, #)",
    "SELECT count(*) FROM $ WHERE at IN (@, @, ~) AND v ^ #",
    "SELECT count(*) FROM $ WHERE at = @ OR v = # OR at ^ @ AND g = #",
    "SELECT count(*) FROM $ WHERE at LIKE '2024-05-01 10:00:01.50%'",
    "SELECT v FROM $ WHERE at ^ ~ ORDER BY at !, v ! LIMIT 7",
    "SELECT g FROM $ WHERE at ^ ~ ORDER BY at !, g ! LIMIT 7",
    "SELECT v FROM $ WHERE at = @ ORDER BY v !",
    "SELECT g FROM $ WHERE at = @ ORDER BY g ! LIMIT 2",
    "SELECT id FROM r WHERE g = # AND at ^ @ ORDER BY at !, id ! LIMIT 5",
    "SELECT id FROM r WHERE g = # AND at = @ AND id > # * 9 ORDER BY id",
    "SELECT g FROM w WHERE v = # AND at ^ @ ORDER BY at !, g LIMIT 5",
    "SELECT id FROM u WHERE at = @ AND until ^ @ AND g ^ # ORDER BY id",
    "SELECT strftime('%f', at) FROM $ WHERE g = # ORDER BY at ! NULLS LAST LIMIT 9",
    "SELECT strftime('%f', min(at)) FROM $ WHERE at > ~",
    "SELECT strftime('%f', max(at)) FROM $ WHERE at < ~",
    "SELECT count(*) FROM $ GROUP BY at ORDER BY at !",
    "SELECT count(*) FROM $ GROUP BY at, v ORDER BY at, v LIMIT 20",
    "SELECT count(*) FROM (SELECT DISTINCT at FROM $)",
    "SELECT count(*) FROM (SELECT DISTINCT v FROM r WHERE at = @)",
    "SELECT count(*) FROM (SELECT DISTINCT at, v FROM $ ORDER BY at, v)",
    "SELECT count(*), sum(b.v) FROM $ a JOIN $ b ON a.at = b.at AND a.g = b.g",
    "SELECT count(*), count(b.v) FROM p LEFT JOIN $ b ON p.at = b.at AND b.v ^ #",
    "SELECT count(*) FROM $ a JOIN r b ON a.v = b.v WHERE a.at = @ AND b.at = @",
    "SELECT count(b.at) FROM p ASOF LEFT JOIN $ b ON p.at > b.at",
    "SELECT count(*) FROM r WHERE active = 1 AND v ^ #",
    "SELECT count(*) FROM c",
};

START_TEST(keys_for_equal_rows_answer_as_plain_ones_do)
{
    state = suite_seed("keys_for_equal_rows_answer_as_plain_ones_do", 1);
    expect_same("PRAGMA foreign_keys = ON; BEGIN");
    for (unsigned step = 0; step < suite_count(1200, 20000); step++) {
        expect_same(PICK(writes));
        expect_same(PICK(reads));
        if (step % 100 == 99) expect_same("COMMIT; DELETE FROM r WHERE id % 5 = #; BEGIN");
    }
    GIVES("COMMIT; PRAGMA integrity_check; PRAGMA foreign_key_check", "ok");
}
END_TEST

static uint64_t rows_visited(const char *text)
{
    sdb_stmt *stmt;
    sdb_status status;
    uint64_t rows;

    OK(sdb_stmt_prepare(sql, text, strlen(text), &stmt, NULL));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) continue;
    ck_assert_int_eq(status, SDB_END);
    rows = stmt->run.rows_read;
    sdb_stmt_free(stmt);
    return rows;
}

START_TEST(migrated_keys_are_searched)
{
    static const char *const queries[] = {
        "SELECT * FROM r WHERE at = " TEN "' AND v = 1000",
        "SELECT * FROM r WHERE at IN (" TEN "', " TEN ".5') AND v BETWEEN 1000 AND 1003",
        "SELECT * FROM w WHERE at = " TEN ".0' AND g = 1000",
        "SELECT * FROM r WHERE g = 1 ORDER BY at DESC LIMIT 1",
        "SELECT * FROM r WHERE active = 1 AND v = 8",
        "SELECT * FROM u WHERE at = '2024-05-01 10:00:07'",
        "SELECT * FROM u WHERE at > '2024-05-01 10:00:07' AND at <= '2024-05-01 10:00:09'",
        "SELECT * FROM u ORDER BY at DESC, id LIMIT 2",
        "SELECT max(at) FROM u",
        "SELECT * FROM u a JOIN u b ON a.at = b.at WHERE a.id = 9",
        "UPDATE w SET v = 0 WHERE at = " TEN "' AND g = 1001"};

    sql = migrated.sql;
    DO("INSERT INTO r SELECT value, value % 2, iif(value % 2, " TEN ".0', " TEN "'), value, 1 "
       "FROM generate_series(1, 2000); INSERT INTO w SELECT id, id, at, v FROM r;"
       "INSERT INTO u SELECT id, g, datetime(at, id || ' seconds') || '.00', v, NULL FROM r");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        ck_assert_msg(rows_visited(queries[i]) <= 25, "%s", queries[i]);
}
END_TEST

START_TEST(a_stale_index_is_searched_if_its_results_are_current)
{
    static const char *const queries[] = {
        "SELECT a FROM stale WHERE later = '1970-01-01 00:00:30'",
        "SELECT a FROM stale INDEXED BY stale_other WHERE (nullif(a, b) IS NULL) = 1"};
    struct golden_copy third;

    open_copy(&third);
    DO("PRAGMA query_only = ON");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++)
        ck_assert_uint_eq(rows_visited(queries[i]), 1);
    GIVES(queries[0], "1970-01-01 00:00:30");
    GIVES(queries[1], "1970-01-01 00:00:09");
    close_copy(&third);
}
END_TEST

START_TEST(a_materialized_view_migrates_its_stale_table)
{
    struct golden_copy third;

    open_copy(&third);
    DO("CREATE MATERIALIZED VIEW v AS SELECT count(later) FROM stale");
    DO("DELETE FROM stale WHERE a < b");
    GIVES("SELECT * FROM v; PRAGMA integrity_check", "92;ok");
    close_copy(&third);
}
END_TEST

START_TEST(a_current_key_covers_a_time_that_is_only_compared)
{
    sql = migrated.sql;
    DO("INSERT INTO r VALUES (1, 1, " TEN ".50', 7, 1)");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT v FROM r "
                                   "WHERE at BETWEEN ? AND ? ORDER BY at"), "COVERING"));
    GIVES("SELECT v FROM r WHERE at > " TEN "' AND at <> " TEN ".6' ORDER BY at", "7");
    GIVES("SELECT v FROM r WHERE at > " TEN "' AND at LIKE '%.50'", "7");
    GIVES("SELECT (SELECT substr(at, 20)) FROM r WHERE at > " TEN "'", ".50");
    GIVES("SELECT (WITH c AS (SELECT substr(at, 20)) SELECT * FROM c) FROM r "
          "WHERE at > " TEN "'", ".50");
    GIVES("SELECT substr(max(at), 20) FROM r WHERE at > " TEN "'", ".50");
}
END_TEST

START_TEST(definitions_keep_keys_unique)
{
    DO("INSERT INTO u VALUES (1, 1, " TEN "', 1, NULL), (2, 2, " TEN ".0', 1, NULL)");
    BALKS("CREATE UNIQUE INDEX once ON u(at)", "UNIQUE constraint failed: u.at");
    DO("CREATE TABLE n(at TIMESTAMP PRIMARY KEY, flag BOOLEAN) STRICT, WITHOUT ROWID;"
       "CREATE INDEX flagged ON n(at) WHERE flag = 1 AND at > '2024-01-01';"
       "INSERT INTO n VALUES (" TEN ".0', 1); ALTER TABLE r RENAME TO s;"
       "ALTER TABLE s RENAME active TO is_on; ALTER TABLE n ADD note TEXT;"
       "ALTER TABLE n ALTER note TYPE INTEGER");
    BALKS("INSERT INTO n VALUES (" TEN "', 0, 0)", "UNIQUE constraint failed: n.at");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(concurrent_writers_cannot_add_two_spellings)
{
    static const char *const inserts[][2] = {
        {"INSERT INTO p(rowid, at) VALUES (1, " TEN "')",
         "INSERT INTO p(rowid, at) VALUES (2, " TEN ".0')"},
        {"INSERT INTO w VALUES (1, 1, " TEN ".00', 1)",
         "INSERT INTO w VALUES (2, 1, " TEN ".0', 2)"}};
    sdb_sql *other;

    OK(sdb_sql_open(old.db, NULL, &other));
    DO("BEGIN");
    DO(inserts[_i][0]);
    ck_assert_str_eq(sql_rows(other, inserts[_i][1]), "");
    BALKS("COMMIT", "CONFLICT");
    sdb_sql_close(other);
}
END_TEST

static void count_dump_warning(void *count, const char *message)
{
    *(unsigned *)count += strstr(message, "\"t\" is loaded as part of a dump") != NULL;
}

START_TEST(a_dump_loads_rows_that_are_refused_now)
{
    static const struct {
        const char *table, *index;
    } cases[] = {
        {"(a TIMESTAMP PRIMARY KEY, b TIMESTAMP) STRICT", ""},
        {"(a TIMESTAMP UNIQUE ON CONFLICT ABORT, b TIMESTAMP) TYPED", ""},
        {"(a TIMESTAMP PRIMARY KEY DESC, b TIMESTAMP UNIQUE) STRICT, WITHOUT ROWID", ""},
        {"(a TIMESTAMP, b TIMESTAMP) STRICT", "CREATE UNIQUE INDEX i ON t(a);"},
        {"(a TIMESTAMP, b TIMESTAMP) STRICT", "CREATE UNIQUE INDEX i ON t(nullif(a, b) IS NULL);"},
        {"(a TIMESTAMP, b TIMESTAMP, same INT AS (nullif(a, b) IS NULL) UNIQUE) STRICT", ""},
        {"(a TIMESTAMP, b TIMESTAMP, CHECK (nullif(a, b) IS NOT NULL)) STRICT", ""}};
    static const struct {
        const char *head, *row;
        bool loads;
    } forms[] = {
        {"BEGIN;", "INSERT INTO \"t\" VALUES", false},
        {OLD_DUMP, "INSERT INTO \"t\" VALUES", false},
        {OLD_DUMP, "INSERT INTO \"t\" SELECT * FROM (VALUES", false},
        {OLD_DUMP, "INSERT OR ABORT INTO \"t\" VALUES", false},
        {DUMP "PRAGMA loading_dump = OFF;", "INSERT INTO \"t\" VALUES", false},
        {"PRAGMA loading_dump = ON; DELETE FROM earlier; BEGIN;", "INSERT INTO t VALUES", false},
        {"BEGIN; PRAGMA loading_dump = ON;", "INSERT INTO t(a, b) VALUES", true},
        {DUMP, "INSERT OR ABORT INTO \"t\" VALUES", true},
        {DUMP, "INSERT INTO \"t\" VALUES", true}};
    const size_t count = sizeof forms / sizeof *forms;
    unsigned warnings;
    char text[700];

    sql = migrated.sql;
    DO("CREATE TABLE earlier(n)");
    sdb_sql_on_warning(sql, count_dump_warning, &warnings);
    for (size_t i = 0; i < count; i++) {
        const char *close = strchr(forms[i].row, '*') ? "))" : ")";

        (void)snprintf(text, sizeof text, "%s CREATE TABLE t%s; %s(%s%s; %s(%s%s; %s",
                       forms[i].head, cases[_i].table, forms[i].row, TEN ".00', " TEN "'", close,
                       forms[i].row, TEN ".0', " TEN ".0'", close, cases[_i].index);
        warnings = 0;
        if (forms[i].loads)
            OK(sdb_sql_exec(sql, text, NULL, NULL));
        else
            BALKS(text, "constraint failed");
        ck_assert_msg((warnings > 0) == forms[i].loads, "%u warnings for %s", warnings, text);
        if (i + 1 < count) DO("ROLLBACK");
    }
    sdb_sql_on_warning(sql, NULL, NULL);
    GIVES("COMMIT; SELECT substr(a, 20) FROM t WHERE a = " TEN "' ORDER BY 1", ".0;.00");
    BALKS("INSERT INTO \"t\" VALUES(" TEN "', " TEN "')", "constraint failed");
    ck_assert_str_ne(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    GIVES("DELETE FROM t WHERE a = " TEN "'; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_dump_has_no_other_exceptions)
{
    static const char *const dumps[] = {
        "(a TIMESTAMP PRIMARY KEY) STRICT", "(a TIMESTAMP PRIMARY KEY) STRICT, WITHOUT ROWID",
        "(a TEXT UNIQUE)", "(a TIMESTAMP CHECK (a > '2025-01-01')) STRICT",
        "(a TIMESTAMP) STRICT", "(a TEXT); CREATE UNIQUE INDEX j ON t(trim(a))"};
    char text[400];

    sql = migrated.sql;
    (void)snprintf(text, sizeof text, DUMP "CREATE TABLE t%s; INSERT INTO \"t\" VALUES(" TEN ".0');"
                   "INSERT INTO \"t\" VALUES(" TEN ".0'); CREATE UNIQUE INDEX i ON t(a)",
                   dumps[_i]);
    BALKS(text, "constraint failed");
    if (_i == 5) GIVES("SELECT count(*) FROM t", "1");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("old times");
    TCase *cases = tcase_create("keys");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, suite_count(60, 1200));
    tcase_add_test(cases, keys_for_equal_rows_answer_as_plain_ones_do);
    tcase_add_test(cases, migrated_keys_are_searched);
    tcase_add_test(cases, a_stale_index_is_searched_if_its_results_are_current);
    tcase_add_test(cases, a_materialized_view_migrates_its_stale_table);
    tcase_add_test(cases, a_current_key_covers_a_time_that_is_only_compared);
    tcase_add_test(cases, definitions_keep_keys_unique);
    tcase_add_loop_test(cases, concurrent_writers_cannot_add_two_spellings, 0, 2);
    tcase_add_loop_test(cases, a_dump_loads_rows_that_are_refused_now, 0, 7);
    tcase_add_loop_test(cases, a_dump_has_no_other_exceptions, 0, 6);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
