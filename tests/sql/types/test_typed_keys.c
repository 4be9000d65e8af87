/* SPDX-License-Identifier: Apache-2.0 */
/* test_typed_keys.c: equal values of each type are one key, however they are written. */
#include <stdio.h>

#include "tests/sql/sql_memory.h"

#define COUNT_OF(array) ((int)(sizeof(array) / sizeof *(array)))
#define TEN "'2024-05-01 10:00:00"

static char text[1000];

#define FORMAT(...) ((void)snprintf(text, sizeof text, __VA_ARGS__), text)

static const struct {
    const char *type, *first, *stored, *equal;
} values[] = {
    {"TIMESTAMP", TEN "'", "2024-05-01 10:00:00", "'2024-05-01T10:00:00.000Z'"},
    {"TIMESTAMP", TEN ".500'", "2024-05-01 10:00:00.500", TEN ".5'"},
    {"TIMESTAMP COLLATE NOCASE", TEN ".0'", "2024-05-01 10:00:00.0", TEN ".000000000'"},
    {"TIMESTAMPTZ", TEN ".50'", "2024-05-01 10:00:00.5+00", "'2024-05-01 12:00:00.500+02'"},
    {"DATE", "'2024-05-01'", "2024-05-01", "'2024-05-01 00:00:00.0'"},
    {"TIME", "'10:00'", "10:00:00", "'10:00:00.000'"},
    {"INTERVAL", "'1 day'", "1 day", "'24 hours'"},
    {"DECIMAL", "'1.50'", "1.50", "'1.5'"},
    {"DECIMAL", "'0.0'", "0.0", "'-0'"},
    {"REAL", "0.0", "0.0", "-0.0"},
    {"UUID", "'0189AB00-FFFF-7ABC-8DEF-001122334455'", "0189ab00-ffff-7abc-8def-001122334455",
     "x'0189ab00ffff7abc8def001122334455'"}};

/* What precedes and follows the type of k, and the conflict target. */
static const char *const layouts[][3] = {
    {"", " PRIMARY KEY, n INT) STRICT", "k"},
    {"", " UNIQUE, n) TYPED", "k"},
    {"", " PRIMARY KEY DESC, n INT) STRICT, WITHOUT ROWID", "k"},
    {"", " PRIMARY KEY, n INT) STRICT, WITHOUT ROWID, ENGINE = LSM", "k"},
    {"c INT DEFAULT 1, ", ", n INT, PRIMARY KEY (k, c)) STRICT, WITHOUT ROWID", "k, c"},
    {"", ", n INT) STRICT; CREATE UNIQUE INDEX u ON t(k) WHERE n > 0", "k) WHERE (n > 0"},
    {"", ", n INT) STRICT; CREATE UNIQUE INDEX u ON t(coalesce(k, k))", "coalesce(k, k)"}};

START_TEST(equal_values_are_one_key)
{
    for (int i = 0; i < COUNT_OF(values); i++) {
        const char *equal = values[i].equal;

        DO(FORMAT("CREATE TABLE t(%sk %s%s", layouts[_i][0], values[i].type, layouts[_i][1]));
        GIVES(FORMAT("INSERT INTO t(k, n) VALUES (%s, 1) RETURNING n", values[i].first), "1");
        BALKS(FORMAT("INSERT INTO t(k, n) VALUES (%s, 2)", equal), "UNIQUE constraint failed");
        DO(FORMAT("INSERT INTO t(k, n) VALUES (%s, 3) ON CONFLICT (%s) DO UPDATE SET n = 4", equal,
                  layouts[_i][2]));
        GIVES("SELECT k FROM t", values[i].stored);
        GIVES(FORMAT("SELECT n FROM t WHERE k = %s", equal), "4");
        GIVES(FORMAT("UPDATE t SET k = %s; SELECT n FROM t WHERE k = %s", equal, values[i].first),
              "4");
        GIVES(FORMAT("REPLACE INTO t(k, n) VALUES (%s, 5); SELECT n FROM t", values[i].first), "5");
        GIVES("PRAGMA integrity_check; DROP TABLE t", "ok");
    }
}
END_TEST

START_TEST(computed_timestamps_are_one_key)
{
    static const char *const keys[] = {"copy", "a::TIMESTAMP", "a COLLATE BINARY", "nullif(a, b)",
                                       "CASE WHEN b IS NULL THEN a END", "iif(b IS NULL, a, b)"};

    DO("CREATE TABLE t(a TIMESTAMP, b TIMESTAMP, copy TIMESTAMP AS (a)) STRICT;"
       "INSERT INTO t VALUES (" TEN ".10', NULL)");
    for (int i = 0; i < COUNT_OF(keys); i++) {
        DO(FORMAT("CREATE UNIQUE INDEX u ON t(%s)", keys[i]));
        BALKS("INSERT INTO t VALUES (" TEN ".100', NULL)", "UNIQUE constraint failed");
        GIVES(FORMAT("SELECT a FROM t WHERE %s = " TEN ".1000'", keys[i]),
              "2024-05-01 10:00:00.10");
        ck_assert_msg(strstr(sql_rows(sql, FORMAT("EXPLAIN QUERY PLAN SELECT a FROM t WHERE %s = ?",
                                                  keys[i])), "SEARCH"), "%s", keys[i]);
        DO("DROP INDEX u");
    }
}
END_TEST

START_TEST(equal_timestamps_tie_and_keep_their_text)
{
    static const char *const options[] = {"", "; CREATE INDEX a ON t(ts, n)", ", ENGINE = COLUMN"};

    DO(FORMAT("CREATE TABLE t(ts TIMESTAMP, n INT, s TEXT) STRICT%s", options[_i]));
    DO("INSERT INTO t VALUES (" TEN "', 3, NULL), (" TEN ".000', 1, " TEN ".0'), (" TEN
       ".0', 2, NULL), (" TEN ".010', 0, NULL)");
    GIVES("SELECT n, substr(ts, 20) FROM t ORDER BY ts, n", "1|.000;2|.0;3|;0|.010");
    GIVES("SELECT n FROM t ORDER BY ts DESC, n DESC LIMIT 2", "0;3");
    GIVES("SELECT row_number() OVER (ORDER BY ts, n) FROM t ORDER BY n", "4;1;2;3");
    GIVES("SELECT n FROM t WHERE ts <= " TEN "' ORDER BY n", "1;2;3");
    GIVES("SELECT n FROM t WHERE ts > " TEN ".00'", "0");
    GIVES("SELECT n FROM t WHERE ts = " TEN ".0100' COLLATE NOCASE", "0");
    GIVES("SELECT sum(n) FROM t WHERE ts IN (" TEN ".00', " TEN "', " TEN ".5')", "6");
    GIVES("SELECT n FROM t WHERE ts LIKE " TEN ".00%'", "1");
    GIVES("SELECT n FROM t WHERE CAST(ts AS TEXT) = " TEN ".0'", "2");
    GIVES("SELECT count(DISTINCT ts), count(DISTINCT CAST(ts AS TEXT)) FROM t", "2|4");
    GIVES("SELECT count(*) FROM t JOIN t u ON t.ts = u.s", "3");
    GIVES("SELECT count(*) FROM t JOIN t u ON u.s = t.ts", "3");
    GIVES("SELECT count(*) FROM (SELECT NULL UNION SELECT ts FROM t)", "3");
}
END_TEST

/* The type and value of a parent, those of an equal child, and another value of the parent. */
static const char *const references[][5] = {
    {"TIMESTAMP", TEN ".0'", "TIMESTAMP", TEN ".000'", "'2025-01-01'"},
    {"TIMESTAMP", "'2024-05-01 00:00:00.00'", "DATE", "'2024-05-01'", "'2025-01-01'"},
    {"DATE", "'2024-05-01'", "TIMESTAMP", "'2024-05-01 00:00:00.00'", "'2025-01-01'"},
    {"TIMESTAMPTZ", TEN "'", "TIMESTAMP", TEN ".0'", "'2025-01-01'"},
    {"TIMESTAMP", TEN ".0'", "TIMESTAMPTZ", TEN "'", "'2025-01-01'"},
    {"TIMESTAMP", TEN "'", "TEXT", TEN ".000'", "'2025-01-01'"},
    {"DECIMAL", "'5.0'", "DECIMAL(4, 2)", "5", "6"},
    {"DECIMAL(4, 2)", "5", "INTEGER", "5", "6"},
    {"INTEGER", "5", "DECIMAL(4, 2)", "5", "6"},
    {"REAL", "5.5", "DECIMAL(4, 2)", "5.5", "6"},
    {"INTERVAL", "'1 day'", "INTERVAL", "'24 hours'", "'2 days'"}};

START_TEST(foreign_keys_match_equal_values)
{
    const char *const *r = references[_i];

    DO(FORMAT("PRAGMA foreign_keys = 1; CREATE TABLE p(k %s PRIMARY KEY) STRICT;"
              "CREATE TABLE kept(k %s REFERENCES p(k)) STRICT; CREATE INDEX i ON kept(k);"
              "CREATE TABLE c(k %s REFERENCES p ON UPDATE CASCADE ON DELETE CASCADE) STRICT",
              r[0], r[2], r[2]));
    BALKS(FORMAT("INSERT INTO c VALUES (%s)", r[3]), "FOREIGN KEY constraint failed");
    DO(FORMAT("INSERT INTO p VALUES (%s); INSERT INTO kept VALUES (%s); INSERT INTO c FROM kept;"
              "PRAGMA foreign_key_check", r[1], r[3]));
    BALKS("DELETE FROM p", "FOREIGN KEY constraint failed");
    DO(FORMAT("DELETE FROM kept; UPDATE p SET k = %s; PRAGMA foreign_key_check", r[4]));
    GIVES("SELECT count(*) FROM c; DELETE FROM p; SELECT count(*) FROM c", "1;0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("typed keys");
    TCase *cases = tcase_create("keys");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_add_loop_test(cases, equal_values_are_one_key, 0, COUNT_OF(layouts));
    tcase_add_test(cases, computed_timestamps_are_one_key);
    tcase_add_loop_test(cases, equal_timestamps_tie_and_keep_their_text, 0, 3);
    tcase_add_loop_test(cases, foreign_keys_match_equal_values, 0, COUNT_OF(references));
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
