/* SPDX-License-Identifier: Apache-2.0 */
/* test_skipped_work.c: results stay right where statements avoid parsing, reading or searching. */
#include <stdio.h>
#include <sdb/hook.h>

#include "tests/sql/sql_memory.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b); CREATE INDEX by_a ON t(a);"
       "INSERT INTO t SELECT value, -value, 'row ' || value FROM generate_series(1, 3000)");
}

/* ---- scripts ------------------------------------------------------------------------------ */

/* Each of these gives one row to `log`; the long part is at the tilde. */
static const char *const long_statements[] = {
    "INSERT INTO log VALUES('~')", "INSERT INTO log /* ~ */ VALUES(1)",
    "INSERT INTO log -- ~\n VALUES(1)", "INSERT INTO log SELECT 1 AS \"~\"",
    "INSERT INTO log VALUES(1) /* ~ */", "/* ~ */ ; INSERT INTO log VALUES(1)",
    ("CREATE TRIGGER x AFTER DELETE ON t BEGIN SELECT 1; /* ~ */ SELECT 2; "
     "INSERT INTO log VALUES(1); END; DELETE FROM t WHERE id = (SELECT min(id) FROM t);"
     "DROP TRIGGER x")};

START_TEST(a_statement_of_a_long_script_ends_at_its_semicolon)
{
    enum { FILLER_MAX = 40000, ROUNDS = 3 };
    static const int fillers[] = {1, 8150, 8192, FILLER_MAX};
    static char script[ROUNDS * (FILLER_MAX + 300)], filler[FILLER_MAX];
    const char *const text = long_statements[_i], *const tilde = strchr(text, '~');

    DO("CREATE TABLE log(x)");
    for (size_t k = 0; k < 2 * sizeof fillers / sizeof *fillers; k++) {
        int size = 0;

        memset(filler, k % 2 ? ';' : 'x', sizeof filler);
        for (int round = 0; round < ROUNDS; round++)
            size += snprintf(script + size, sizeof script - (size_t)size, "%.*s%.*s%s;",
                             (int)(tilde - text), text, fillers[k / 2], filler, tilde + 1);
        (void)snprintf(script + size, sizeof script - (size_t)size, "SELECT count(*) FROM log");
        GIVES(script, "3");
        DO("DELETE FROM log");
    }
}
END_TEST

START_TEST(an_error_in_a_long_script_stops_it_there)
{
    static char script[100000];
    int size = snprintf(script, sizeof script, "DELETE FROM t WHERE id > 1; SELECT FROM t;");

    while ((size_t)size + 20 < sizeof script)
        size += snprintf(script + size, sizeof script - (size_t)size, "DELETE FROM t;");
    BALKS(script, "near \"FROM\": syntax error");
    GIVES("SELECT count(*) FROM t", "1");
}
END_TEST

/* ---- OFFSET ------------------------------------------------------------------------------- */

START_TEST(an_offset_passes_exactly_its_rows)
{
    static const char *const orders[] = {"id", "id DESC", "a", "a DESC"};
    static const int offsets[] = {1, 2, 127, 1000, 2997, 2999, 3000, 70000};
    char query[200], expected[100];

    if (_i) DO("BEGIN; DELETE FROM t WHERE id % 7 = 0; UPDATE t SET b = 0 WHERE id % 5 = 0;"
               "INSERT INTO t SELECT id + 3000, a - 3000, b FROM t WHERE id < 400");
    for (size_t i = 0; i < sizeof orders / sizeof *orders; i++) {
        for (size_t k = 0; k < sizeof offsets / sizeof *offsets; k++) {
            (void)snprintf(query, sizeof query, "SELECT id, b FROM t WHERE b NOTNULL ORDER BY %s "
                           "LIMIT 2 OFFSET %d", orders[i], offsets[k]);
            (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, query));
            (void)snprintf(query, sizeof query, "SELECT id, b FROM t ORDER BY %s LIMIT 2 OFFSET %d",
                           orders[i], offsets[k]);
            GIVES(query, expected);
        }
    }
    GIVES("SELECT id FROM t WHERE id BETWEEN 10 AND 13 LIMIT 9 OFFSET 2", "12;13");
    GIVES("SELECT id FROM t WHERE id BETWEEN 10 AND 13 LIMIT 9 OFFSET 4", "");
    GIVES("SELECT id FROM t WHERE id = 10 LIMIT 1 OFFSET 1", "");
}
END_TEST

/* ---- several writers of one table --------------------------------------------------------- */

START_TEST(a_row_that_a_trigger_has_changed_is_read_again)
{
    DO("CREATE TABLE log(x); CREATE TRIGGER x AFTER UPDATE OF a ON t BEGIN "
       "UPDATE t SET b = 'changed' WHERE id = new.id + 1; INSERT INTO log VALUES(new.id); END;"
       "UPDATE t SET a = 0 WHERE id < 4");
    GIVES("SELECT b FROM t WHERE id < 6", "row 1;changed;changed;changed;row 5");
}
END_TEST

START_TEST(the_next_rowid_follows_every_writer)
{
    static const struct {
        const char *change, *next;
    } cases[] = {
        {"INSERT INTO t(id) VALUES(5000)", "5001"},
        {"UPDATE t SET id = 4000 WHERE id = 1", "4001"},
        {"DELETE FROM t WHERE id > 10", "11"},
        {"DELETE FROM t", "1"},
        {"REPLACE INTO t(id) VALUES(3001)", "3002"},
        {"SAVEPOINT s; INSERT INTO t(id) VALUES(5000); ROLLBACK TO s", "3002"},
        {"CREATE TABLE u(x); INSERT INTO t(id) VALUES(5000); DROP TABLE u", "5001"},
        {"COMMIT; DELETE FROM t WHERE id > 20; BEGIN", "21"}};

    DO("BEGIN; INSERT INTO t(a) VALUES(0)");
    DO(cases[_i].change);
    GIVES("INSERT INTO t(a) VALUES(0); SELECT last_insert_rowid()", cases[_i].next);
    GIVES("COMMIT; PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(a_rollback_through_the_key_value_api_restores_rowids)
{
    uint64_t savepoint;

    DO("BEGIN");
    OK(sdb_savepoint_set(sdb_sql_txn(sql), &savepoint));
    DO("DELETE FROM t WHERE id > 1; INSERT INTO t(a) VALUES(0)");
    OK(sdb_savepoint_rollback(sdb_sql_txn(sql), savepoint));
    BALKS("INSERT INTO t(id) VALUES(3)", "UNIQUE constraint failed");
}
END_TEST

START_TEST(autoincrement_and_sql_share_sqlite_sequence)
{
    DO("CREATE TABLE u(id INTEGER PRIMARY KEY AUTOINCREMENT); BEGIN;"
       "INSERT INTO sqlite_sequence VALUES('x', 1); INSERT INTO u VALUES(NULL);"
       "INSERT INTO sqlite_sequence VALUES('y', 2);"
       "UPDATE sqlite_sequence SET seq = 70 WHERE name = 'u'; INSERT INTO u VALUES(NULL); COMMIT");
    GIVES("SELECT * FROM sqlite_sequence ORDER BY name", "u|71;x|1;y|2");
}
END_TEST

/* ---- old values --------------------------------------------------------------------------- */

START_TEST(old_values_are_read_for_all_that_need_them)
{
    static const char *const indexes[] = {"", "CREATE INDEX i ON t(b)",
                                          "CREATE INDEX i ON t(length(b))",
                                          "CREATE INDEX i ON t(a) WHERE b LIKE '%1'"};

    DO(indexes[_i]);
    DO("UPDATE t SET b = 'new', a = 1 WHERE id % 3 = 0; UPDATE t SET b = b || '!' WHERE id < 3;"
       "DELETE FROM t WHERE id > 3");
    GIVES("SELECT * FROM t; PRAGMA integrity_check", "1|-1|row 1!;2|-2|row 2!;3|1|new;ok");
}
END_TEST

/* ---- REPLACE ------------------------------------------------------------------------------ */

static const char *const replaced_tables[] = {
    "CREATE TABLE r(k INTEGER PRIMARY KEY, a, b)",
    "CREATE TABLE r(k, a TEXT COLLATE NOCASE UNIQUE, b)",
    "CREATE TABLE r(k INTEGER PRIMARY KEY, a UNIQUE, b UNIQUE); CREATE INDEX i ON r(b, a)",
    "CREATE TABLE r(k PRIMARY KEY, a UNIQUE, b) WITHOUT ROWID; CREATE INDEX i ON r(b)",
    ("CREATE TABLE r(k INTEGER PRIMARY KEY, a, b); CREATE UNIQUE INDEX i ON r(a) WHERE k > 1;"
     "CREATE UNIQUE INDEX j ON r(b || '')")};
enum { REPLACED_TABLES = sizeof replaced_tables / sizeof *replaced_tables };

static void ignore_row(void *context, const sdb_row_update *update)
{
    (void)context;
    (void)update;
}

/* With a pre-update hook, REPLACE deletes each row whole. */
START_TEST(a_replace_that_keeps_shared_keys_equals_a_delete_and_an_insert)
{
    static const char replace[] =
        "REPLACE INTO r SELECT value % 5, char(97 + value % 3 - value % 2 * 32), "
        "CASE value % 7 WHEN 0 THEN NULL WHEN 1 THEN 2.0 WHEN 2 THEN zeroblob(5000) "
        "ELSE (value >> 2) % 3 END FROM (SELECT CAST(floor(value * value / 7) AS INT) AS value "
        "FROM generate_series(#1, #1 + 2))";
    static const char rows[] = "SELECT k, a, typeof(b), length(b) FROM r; PRAGMA integrity_check";
    char text[sizeof replace], expected[1000];

    DO(replaced_tables[_i / 2]);
    DO(_i % 2 ? "PRAGMA dialect = sqlite" : "PRAGMA dialect = standard");
    for (int round = 0; round < 20; round++) {
        memcpy(text, replace, sizeof text);
        for (char *at = text; (at = strchr(at, '#')) != NULL;) {
            at[0] = (char)('0' + 3 * round / 10);
            at[1] = (char)('0' + 3 * round % 10);
        }
        sdb_sql_before_row(sql, ignore_row, NULL);
        DO("BEGIN");
        DO(text);
        (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, rows));
        ck_assert_ptr_nonnull(strstr(expected, ";ok"));
        DO("ROLLBACK");
        sdb_sql_before_row(sql, NULL, NULL);
        DO(text);
        GIVES(rows, expected);
    }
}
END_TEST

START_TEST(an_update_to_an_equal_value_of_another_type_reaches_the_index)
{
    DO("CREATE TABLE r(a); CREATE INDEX i ON r(a); INSERT INTO r VALUES('x'), (1);"
       "UPDATE r SET a = iif(a = 1, 1.0, lower('X')); UPDATE r SET a = x'78' WHERE a = 'x'");
    GIVES("SELECT quote(a) FROM r ORDER BY a; PRAGMA integrity_check", "1.0;X'78';ok");
}
END_TEST

/* ---- lookups ------------------------------------------------------------------------------ */

/* Around the memory of a lookup, a leaf's limit, the size of chunks and that of partial reads. */
static const int text_sizes[] = {0, 1, 1000, 1016, 1017, 1018, 1030, 2100, 4100, 40000};

/* The trigger reads and replaces rows while the old one is still needed for the index. */
START_TEST(the_row_of_a_lookup_outlasts_other_reads_and_writes)
{
    char text[800];

    (void)snprintf(text, sizeof text,
                   "CREATE TABLE d(id INTEGER PRIMARY KEY, k UNIQUE, body); CREATE TABLE log(x);"
                   "CREATE INDEX by_end ON d(substr(body, -3));"
                   "INSERT INTO d SELECT value, 'k' || value, substr(printf('%%.*c', %d + 1,"
                   "  char(96 + value)), 2) FROM generate_series(1, 4);"
                   "CREATE TEMP TABLE was AS SELECT * FROM d;"
                   "CREATE TRIGGER x AFTER UPDATE ON d BEGIN"
                   "  DELETE FROM d WHERE id = 9;"
                   "  INSERT INTO d SELECT 9, 'k9', body FROM d WHERE id = 4;"
                   "  INSERT INTO log VALUES (old.body || new.body); END; %s",
                   text_sizes[_i / 2],
                   _i % 2 ? "BEGIN; UPDATE d SET id = id; DELETE FROM log" : "");
    DO(text);
    DO("UPDATE d SET k = 'new' WHERE id = 1; UPDATE d SET id = 20 WHERE k = 'k2';"
       "INSERT INTO d(k) VALUES ('k3') ON CONFLICT(k) DO UPDATE SET k = 'third'");
    GIVES("SELECT count(*) FROM log JOIN was ON id = log.rowid WHERE x = body || body", "3");
    GIVES("SELECT d.body = was.body FROM d, was WHERE d.k = 'k2' AND was.id = 2", "1");
    GIVES("DELETE FROM d WHERE k = 'new' RETURNING body = (SELECT body FROM was WHERE id = 1)",
          "1");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(an_upsert_keeps_its_values_while_a_trigger_changes_the_row)
{
    char text[500];

    (void)snprintf(text, sizeof text,
                   "CREATE TABLE d(k PRIMARY KEY, a, b);"
                   "INSERT INTO d VALUES (1, 'old', printf('%%.*c', %d, 'b'));"
                   "CREATE TEMP TABLE was AS SELECT b FROM d;"
                   "CREATE TRIGGER x BEFORE UPDATE ON d BEGIN"
                   "  UPDATE d SET a = replace(b, 'b', 'z'), b = replace(b, 'b', 'y'); END",
                   text_sizes[_i]);
    DO(text);
    DO("INSERT INTO d(k) VALUES (1) ON CONFLICT DO UPDATE SET a = b");
    GIVES("SELECT a = was.b AND d.b = replace(was.b, 'b', 'y') FROM d, was", "1");
}
END_TEST

START_TEST(a_lookup_finds_what_a_scan_finds)
{
    static const char *const keys[] = {"7", "7.0", "7.5", "'7'", "'7x'", "NULL", "x'37'", "-0.0",
                                       "1e19", "-9223372036854775808", "3001"};
    char text[400];

    DO("INSERT INTO t VALUES (0, 0, 'zero'), (-9223372036854775808, 1, 'least')");
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        (void)snprintf(text, sizeof text,
                       "SELECT (SELECT b FROM t WHERE id = %s) IS"
                       "  (SELECT b FROM t WHERE (id = %s) + 0)", keys[i], keys[i]);
        GIVES(text, "1");
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("skipped_work");
    TCase *cases = tcase_create("skipped_work");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_statement_of_a_long_script_ends_at_its_semicolon, 0,
                        sizeof long_statements / sizeof *long_statements);
    tcase_add_test(cases, an_error_in_a_long_script_stops_it_there);
    tcase_add_loop_test(cases, an_offset_passes_exactly_its_rows, 0, 2);
    tcase_add_test(cases, a_row_that_a_trigger_has_changed_is_read_again);
    tcase_add_loop_test(cases, the_next_rowid_follows_every_writer, 0, 8);
    tcase_add_test(cases, a_rollback_through_the_key_value_api_restores_rowids);
    tcase_add_test(cases, autoincrement_and_sql_share_sqlite_sequence);
    tcase_add_loop_test(cases, old_values_are_read_for_all_that_need_them, 0, 4);
    tcase_add_loop_test(cases, a_replace_that_keeps_shared_keys_equals_a_delete_and_an_insert, 0,
                        2 * REPLACED_TABLES);
    tcase_add_test(cases, an_update_to_an_equal_value_of_another_type_reaches_the_index);
    tcase_add_loop_test(cases, the_row_of_a_lookup_outlasts_other_reads_and_writes, 0,
                        2 * sizeof text_sizes / sizeof *text_sizes);
    tcase_add_loop_test(cases, an_upsert_keeps_its_values_while_a_trigger_changes_the_row, 1,
                        sizeof text_sizes / sizeof *text_sizes);
    tcase_add_test(cases, a_lookup_finds_what_a_scan_finds);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
