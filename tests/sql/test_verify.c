/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_verify.c: PRAGMA integrity_check finds what is wrong with an index, and nothing else; a
 * connection what is wrong with the schema.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/value/record.h"
#include "sql-lite-frontend/schema/schema.h"
#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY, b, c NOT NULL); "
       "CREATE INDEX some ON t(c) WHERE c > 1;"
       "CREATE UNIQUE INDEX all_b ON t(b); CREATE TABLE w(k PRIMARY KEY, v) WITHOUT ROWID;"
       "CREATE INDEX vs ON w(v); INSERT INTO w VALUES('x', 1), ('y', 1)");
    DO("INSERT INTO t VALUES(1, 'one', 1), (2, 'two', 2), (3, NULL, 3), (4, NULL, 3)");
}

/* The keyspace of an index, whose first entry is taken away; *taken: it. */
static sdb_keyspace *take_first(const char *index, uint8_t *key, size_t *size)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", head[64];
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice first, value;
    sdb_txn *txn;

    (void)snprintf(head, sizeof head, "sql/%s/", index);
    do OK(sdb_keyspace_next(db, name, name));
    while (strncmp(name, head, strlen(head)) != 0);
    OK(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    OK(sdb_cursor_first(cursor, &first, &value));
    *size = first.size;
    memcpy(key, first.data, first.size);
    sdb_cursor_close(cursor);
    OK(sdb_del(txn, keyspace, (sdb_slice){key, *size}));
    OK(sdb_txn_commit(txn));
    return keyspace;
}

START_TEST(what_is_sound_is_ok)
{
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("BEGIN; DELETE FROM t WHERE a = 2; PRAGMA quick_check; ROLLBACK", "ok");
}
END_TEST

START_TEST(an_entry_that_is_missing_is_found)
{
    uint8_t key[64];
    size_t size;

    (void)take_first("some", key, &size);
    GIVES("PRAGMA quick_check", "row 2 missing from index some");
    GIVES("PRAGMA quick_check(w)", "ok");
    (void)take_first("vs", key, &size);
    GIVES("PRAGMA integrity_check",
          "row 2 missing from index some\nrow 0 missing from index vs");
}
END_TEST

START_TEST(an_entry_of_no_row_is_found)
{
    uint8_t key[64];
    size_t size;
    sdb_keyspace *keyspace = take_first("all_b", key, &size);
    sdb_txn *txn;

    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_put(txn, keyspace, (sdb_slice){key, size}, (sdb_slice){NULL, 0}));
    key[size - 1] ^= 1;
    OK(sdb_put(txn, keyspace, (sdb_slice){key, size}, (sdb_slice){NULL, 0}));
    OK(sdb_txn_commit(txn));
    GIVES("PRAGMA quick_check", "wrong # of entries in index all_b: found 5, expected 4");
}
END_TEST

/* The fields of an entry, and what is said of it. NULL: nothing; "": a number. */
static const char *const forged[][6] = {
    {"table", "u", "u", "sql/t/1", "", "is corrupt"},
    {"table", "u", "u", "", "CREATE TABLE u(a)", "is corrupt"},
    {"table", "u", "u", NULL, "CREATE TABLE u(a)", "have a keyspace"},
    {"index", "u", "t", NULL, "CREATE INDEX u ON t(b)", "have a keyspace"},
    {"table", "u", "u", "sql/u/9", "CREATE TABLE u(a)", "sql/u/9"},
    {"table", "u", "u", "sql/t/1", "DROP TABLE u", "is not a definition of"},
    {"index", "u", "t", "sql/t/1", "CREATE TABLE u(a)", "is not a definition of"},
    {"view", "v", "u", NULL, "CREATE VIEW v AS SELECT 1", "name and tbl_name differ"},
    {"trigger", "g", "u", NULL, "CREATE TRIGGER g DELETE ON t BEGIN SELECT 1; END",
     "a different table"},
    {"view", "u", "u", NULL, "CREATE VIEW u AS SELECT ?9", "is not a definition of"},
    {"table", "u", "u", "sql/t/1", "CREATE TABLE u(a UNIQUE)", "its entry is missing"}};

START_TEST(an_entry_of_the_schema_that_cannot_be_is_damage)
{
    struct buffer record = {0};
    struct value fields[5];
    sdb_sql *other = NULL;
    sdb_status status;

    for (int i = 0; i < 5; i++) {
        const char *text = forged[_i][i];

        fields[i] = !text ? value_null() : *text ? value_text(text, strlen(text)) : value_int(7);
    }
    OK(sdb__record_put(&sdb__mem_default, &record, fields, 5));
    OK(sdb_put(NULL, kv_keyspace(db, "sql/schema"), TEXT("\0\0\0\x09"),
               (sdb_slice){record.data, record.size}));
    sdb__buffer_done(&sdb__mem_default, &record);
    status = sdb_sql_open(db, NULL, &other);
    if (status == SDB_OK) status = sdb_sql_exec(other, "SELECT * FROM t, u", NULL, NULL);
    SAYS(status, SDB_CORRUPT, forged[_i][5]);
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_schema_without_its_number_keeps_its_tables)
{
    sdb_sql_close(sql);
    OK(sdb_del(NULL, kv_keyspace(db, "sql/schema"), TEXT("\0\0\0\0")));
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("SELECT count(*) FROM t", "4");
}
END_TEST

START_TEST(a_check_that_was_ignored_is_found)
{
    DO("CREATE TABLE ages(n CHECK (n >= 0)); PRAGMA ignore_check_constraints = ON");
    GIVES("INSERT INTO ages VALUES (NULL), (-3); PRAGMA quick_check", "ok");
    DO("PRAGMA ignore_check_constraints = OFF");
    GIVES("PRAGMA quick_check", "CHECK constraint failed in ages");
    BALKS("INSERT INTO ages VALUES (-3)", "CHECK constraint failed");
}
END_TEST

START_TEST(the_rows_are_the_index_of_their_key)
{
    DO("CREATE TABLE pin(x UNIQUE, y COLLATE NoCase UNIQUE ON CONFLICT IGNORE, z UNIQUE, "
       "PRIMARY KEY (y)) WITHOUT ROWID; INSERT INTO pin VALUES (1, 'a', 1), (2, 'A', 2)");
    GIVES("SELECT substr(name, -1), origin FROM pragma_index_list('pin')", "3|u;2|pk;1|u");
    GIVES("SELECT count(*) FROM sqlite_schema WHERE tbl_name = 'pin'; SELECT x FROM pin", "3;1");
    GIVES("SELECT coll FROM pragma_index_xinfo('sqlite_autoindex_pin_2') WHERE key", "NoCase");
    DO("CREATE TABLE echo(x, y, PRIMARY KEY (y, x, y)) WITHOUT ROWID");
    GIVES("PRAGMA index_info(echo)", "0|1|y;1|0|x");
}
END_TEST

START_TEST(a_key_that_was_counted_last_is_read)
{
    struct entry entry = {.kind = "table", .name = "pin", .table = "pin",
                          .text = "CREATE TABLE pin(x PRIMARY KEY, y UNIQUE, UNIQUE (x)) "
                                  "WITHOUT ROWID"};
    char keyspace[32];
    sdb_txn *txn;

    DO("CREATE TABLE pin(x, y UNIQUE, UNIQUE (x))");
    entry.id = (uint32_t)atoi(sql_rows(sql, "SELECT rowid FROM sqlite_schema WHERE name = 'pin'"));
    (void)snprintf(keyspace, sizeof keyspace, "sql/pin/%u", entry.id);
    entry.keyspace = keyspace;
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb__schema_put(db, txn, &entry));
    OK(sdb_txn_commit(txn));
    DO("INSERT INTO pin VALUES (1, 2); CREATE TABLE later(n); ALTER TABLE pin RENAME TO peg");
    GIVES("SELECT l.origin, i.name FROM pragma_index_list('peg') l, pragma_index_info(l.name) i",
          "pk|x;u|x;u|y");
    GIVES("SELECT x FROM peg WHERE y = 2; PRAGMA integrity_check", "1;ok");
}
END_TEST

START_TEST(the_number_of_a_schema_does_not_wrap)
{
    sdb_keyspace *schema = kv_keyspace(db, "sql/schema");

    OK(sdb_put(NULL, schema, TEXT("\0\0\0\0"), TEXT("\xff\xff\xff\xff\xff\xff\xff\xff")));
    BALKS("CREATE TABLE u(a)", "cannot be incremented");
    BALKS("DROP TABLE t", "cannot be incremented");
    GIVES("SELECT count(*) FROM t", "4");
    OK(sdb_put(NULL, schema, TEXT("\0\0\0\0"), TEXT("\xfe\xff\xff\xff\xff\xff\xff\x7f")));
    DO("CREATE TABLE u(a)");
    BALKS("CREATE TABLE v(a)", "cannot be incremented");
    DO("CREATE TEMP TABLE x(a); CREATE TEMP TABLE y(a)"); /* other databases do not catch it */
}
END_TEST

START_TEST(the_numbers_of_entries_do_not_wrap)
{
    sdb_keyspace *schema = kv_keyspace(db, "sql/schema");
    char entry[200];
    size_t size;

    DO("CREATE VIEW v AS SELECT 1");
    OK(sdb_get_copy(schema, TEXT("\0\0\0\x06"), entry, sizeof entry, &size));
    OK(sdb_put(NULL, schema, TEXT("\xff\xff\xff\xff"), (sdb_slice){entry, size}));
    DO("BEGIN; DROP INDEX vs; ROLLBACK"); /* which has the schema read anew */
    for (int i = 0; i < 2; i++) BALKS("CREATE TABLE u(a)", "cannot create table \"u\": the schema "
                                      "has run out of object ids");
    GIVES("SELECT count(*) FROM t", "4");
}
END_TEST

START_TEST(the_rows_of_sequences_do_not_wrap)
{
    DO("CREATE TABLE u(a INTEGER PRIMARY KEY AUTOINCREMENT);"
       "INSERT INTO sqlite_sequence(rowid, name, seq) VALUES(9223372036854775807, 'other', 7)");
    BALKS("INSERT INTO u VALUES(NULL)", "sqlite_sequence has no rowid left");
    GIVES("UPDATE sqlite_sequence SET name = 'u'; INSERT INTO u VALUES(NULL) RETURNING a", "8");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("verify");
    TCase *cases = tcase_create("verify");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, what_is_sound_is_ok);
    tcase_add_test(cases, an_entry_that_is_missing_is_found);
    tcase_add_test(cases, an_entry_of_no_row_is_found);
    tcase_add_loop_test(cases, an_entry_of_the_schema_that_cannot_be_is_damage, 0,
                        sizeof forged / sizeof *forged);
    tcase_add_test(cases, a_schema_without_its_number_keeps_its_tables);
    tcase_add_test(cases, a_check_that_was_ignored_is_found);
    tcase_add_test(cases, the_rows_are_the_index_of_their_key);
    tcase_add_test(cases, a_key_that_was_counted_last_is_read);
    tcase_add_test(cases, the_number_of_a_schema_does_not_wrap);
    tcase_add_test(cases, the_numbers_of_entries_do_not_wrap);
    tcase_add_test(cases, the_rows_of_sequences_do_not_wrap);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
