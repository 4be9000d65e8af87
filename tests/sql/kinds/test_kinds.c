/* SPDX-License-Identifier: Apache-2.0 */
/* test_kinds.c: copies and dumps into databases that are in use, and those that do not finish. */
#include <sdb/changes.h>
#include <sdb/encryption.h>
#include <sdb/kinds.h>
#include <stdio.h>

#include "index/kv/core/above.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_fixture.h"

static sdb_db *db, *source_db;
static sdb_sql *sql, *source;

static void open_both(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_open(":memory:", NULL, &source_db));
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_open(source_db, NULL, &source));
}

static void close_both(void)
{
    sdb_sql_close(sql);
    sdb_sql_close(source);
    OK(sdb_close(db));
    OK(sdb_close(source_db));
}

static int append_argument(void *text, sdb_slice statement)
{
    const char *argument = memchr(statement.data, '=', statement.size);
    const size_t size = statement.size - (size_t)(argument - (const char *)statement.data);

    (void)snprintf(strchr(text, 0), 100, "%.*s ", (int)size - 4, argument + 2);
    return 0;
}

static void fail_on_problem(void *context, const char *problem)
{
    (void)context;
    ck_abort_msg("%s", problem);
}

static const char *dumped(void)
{
    static char text[2000];

    *text = 0;
    OK(sdb_kinds_dump(sql, NULL, append_argument, fail_on_problem, text));
    return text;
}

#define KEYSPACE(settings, entry)                                                                  \
    "PRAGMA restore_keyspace='" settings "'; PRAGMA restore_entry='" entry "';"
#define LOAD(to, statements) OK(sdb_sql_exec(to, "BEGIN;" statements "COMMIT", NULL, NULL))

START_TEST(copy_replaces_everything_or_nothing)
{
    LOAD(source, KEYSPACE("2,0,0,0,5000,both", "0,01,01") KEYSPACE("0,0,1,0,0,new", "0,02,02"));
    LOAD(sql, KEYSPACE("1,0,0,0,0,both", "0,03,03") KEYSPACE("0,0,0,0,0,old", "0,04,04"));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    DO(_i ? "COMMIT" : "ROLLBACK");
    ck_assert_str_eq(dumped(), _i ? "2,0,0,0,5000,both 0,01,01 0,0,1,0,0,new 0,02,02 "
                                  : "1,0,0,0,0,both 0,03,03 0,0,0,0,0,old 0,04,04 ");
}
END_TEST

START_TEST(copy_keeps_the_tokens_unless_the_source_has_some)
{
    if (_i == 1) LOAD(source, "PRAGMA restore_keyspace='0,0,0,0,0,sdb/tokens';");
    if (_i == 2) LOAD(source, KEYSPACE("0,0,0,0,0,sdb/tokens", "0,01,01"));
    LOAD(sql, KEYSPACE("0,0,0,0,0,sdb/tokens", "0,02,02"));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    DO("COMMIT");
    ck_assert_str_eq(dumped(), _i == 2 ? "0,0,0,0,0,sdb/tokens 0,01,01 "
                                       : "0,0,0,0,0,sdb/tokens 0,02,02 ");
}
END_TEST

START_TEST(copy_refuses_another_engine)
{
    LOAD(source, KEYSPACE("1,0,0,0,0,a", "0,01,01"));
    LOAD(sql, KEYSPACE("0,0,0,0,0,a", "0,02,02"));
    DO("BEGIN");
    SAYS(sdb_kinds_copy(source, NULL, sql, NULL, NULL), SDB_EXISTS, "another engine");
}
END_TEST

START_TEST(copy_has_a_keyspace_that_was_dropped_after_its_snapshot)
{
    sdb_keyspace *keyspace;

    LOAD(source, KEYSPACE("0,0,0,0,0,a", "0,01,01"));
    OK(sdb_sql_exec(source, "BEGIN", NULL, NULL));
    OK(sdb_keyspace_open(source_db, "a", 0, &keyspace));
    OK(sdb_keyspace_drop(keyspace));
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    ck_assert_str_eq(dumped(), "0,0,0,0,0,a 0,01,01 ");
}
END_TEST

START_TEST(new_messages_do_not_take_the_ids_of_copied_ones)
{
    (void)sql_rows(source, "SELECT queue_create('q'), queue_send('q', 'a'), queue_send('q', 'b')");
    (void)sql_rows(sql, "SELECT queue_create('q'), queue_send('q', 'old')");
    DO("BEGIN");
    OK(sdb_kinds_copy(source, NULL, sql, NULL, NULL));
    GIVES("COMMIT; SELECT queue_send('q', 'c')", "3");
    GIVES("SELECT body FROM queue_messages('q')", "a;b;c");
}
END_TEST

START_TEST(dump_never_writes_into_other_data)
{
    LOAD(sql, KEYSPACE("0,0,0,0,0,a", "0,01,01"));
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,b'", "needs a transaction");
    DO("BEGIN; PRAGMA restore_keyspace='0,0,0,0,0,b'");
    DO("PRAGMA restore_keyspace='0,0,0,0,0,a'");
    BALKS("PRAGMA restore_entry='0,01,02'", "not empty");
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,sql/schema'", "belongs to SQL");
    BALKS("PRAGMA restore_entry='0,01,02'", "must follow");
    BALKS("PRAGMA restore_entry='0,1,02'", "EXPIRY,HEX,HEX");
    BALKS("PRAGMA restore_entry='99999999999999999999,01,02'", "EXPIRY,HEX,HEX");
    BALKS("PRAGMA restore_keyspace='0,0,0,0,0,b'; PRAGMA restore_part='01'; COMMIT", "incomplete");
    BALKS("PRAGMA query_only=1; BEGIN; PRAGMA restore_keyspace='0,0,0,0,0,c'", "readonly");
    ck_assert_str_eq(dumped(), "0,0,0,0,0,a 0,01,01 ");
}
END_TEST

START_TEST(objects_without_drives_are_dropped)
{
    (void)sql_rows(sql, "SELECT bucket_create('files')");
    ck_assert_str_ne(dumped(), "");
    OK(sdb_kind_drop(sql, "objects"));
    ck_assert_str_eq(dumped(), "");
    SAYS(sdb_kind_drop(sql, "things"), SDB_INVALID, "no kind of data");
}
END_TEST

/* ---- tables ---- */

static const char tables_summary[] =
    "SELECT count(*), sum(length(b)), sum(length(c)) FROM t; SELECT sum(k) FROM l;"
    "SELECT sum(x) FROM cols; SELECT rowid FROM f('two'); SELECT * FROM v;"
    "SELECT * FROM sqlite_sequence; PRAGMA integrity_check";
static const char summarized[] = "3000|607893|180000;3;7;2;3000;t|3001;ok";

/* They have inner pages, keys that need layers, large and chunked values, and methods. */
static void fill_source(void)
{
    LOAD(source,
         "CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b UNIQUE, c);"
         "WITH n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3001) INSERT INTO t "
         "SELECT i, printf('%.*c%d', iif(i % 100, 191, 991), 'x', i),"
         "iif(i % 100, NULL, randomblob(iif(i = 3000, 93000, 3000))) FROM n;"
         "CREATE TABLE l(k) ENGINE = LSM; INSERT INTO l VALUES (1), (2);"
         "CREATE TABLE cols(x INT) ENGINE = COLUMN; INSERT INTO cols VALUES (3), (4);"
         "CREATE VIRTUAL TABLE f USING fts5(w); INSERT INTO f VALUES ('one'), ('two');"
         "CREATE VIEW v AS SELECT max(a) FROM t;"
         "CREATE TRIGGER r AFTER INSERT ON l BEGIN DELETE FROM t; END;");
    LOAD(source, "DELETE FROM t WHERE a = 3001;");
    OK(sdb_sql_exec(source, "BEGIN; SELECT count(*) FROM t", NULL, NULL));
}

enum { TO_NEW, TO_ENCRYPTED, TO_OTHER_PAGE_SIZE, TO_STREAMED, FROM_CHANGED, COPY_MODES };

START_TEST(copied_tables_survive_a_power_failure)
{
    static const uint8_t secret[SDB_RAW_KEY_BYTES] = {1};
    sdb_options options = kv_options(_i == TO_OTHER_PAGE_SIZE ? 4096 : 0);
    struct io *io = kv_disk(1);
    sdb_encryption_key *key = NULL;
    sdb_changes *changes = NULL;
    sdb_sql *to, *writer;

    fill_source();
    OK(sdb_sql_open(source_db, NULL, &writer));
    if (_i == FROM_CHANGED) LOAD(writer, "DELETE FROM t WHERE a % 2;");
    sdb_sql_close(writer);
    if (_i == TO_ENCRYPTED) OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &key));
    options.encryption_key = key;
    sdb_db *copy = kv_open(io, &options);

    if (_i == TO_ENCRYPTED) /* so that setting the features brings no checkpoint */
        OK(sdb__db_need_feature(copy, sdb__pager_superblock(source_db->pager)->features &
                                          ~(uint32_t)FILE_LOCAL_FEATURES));
    if (_i == TO_STREAMED) OK(sdb_changes_open(copy, 0, (uint64_t)16 * MIB, &changes));
    OK(sdb_sql_open(copy, NULL, &to));
    OK(sdb_sql_exec(to, "BEGIN", NULL, NULL));
    OK(sdb_kinds_copy_tables(source, NULL, to));
    /* Pages bypass the transaction, and so the log. */
    ck_assert_int_eq(sdb__txn_written_bytes(sdb_sql_txn(to)) < (uint64_t)16 * KIB,
                     _i <= TO_ENCRYPTED);
    OK(sdb_sql_exec(to, "COMMIT", NULL, NULL));
    OK(sdb__sim_restart(io, 0)); /* before the close, whose erasure would run a checkpoint */
    sdb_changes_close(changes);
    sdb_sql_close(to);
    copy = kv_lose_power(io, &options, copy);
    OK(sdb_sql_open(copy, NULL, &to));
    ck_assert_str_eq(sql_rows(to, tables_summary), summarized);
    sdb_sql_close(to);
    ck_assert(sdb__pager_superblock(copy->pager)->features & FEATURE_SQL_CHUNKS);
    kv_check_sound(copy);
    OK(sdb_close(copy));
    sdb__io_free(io);
    sdb_encryption_key_free(key);
}
END_TEST

START_TEST(copied_tables_replace_all_or_nothing)
{
    sdb_sql *reader;

    fill_source();
    DO("CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (9)");
    OK(sdb_sql_open(db, NULL, &reader));
    ck_assert_str_eq(sql_rows(reader, "BEGIN; SELECT * FROM t"), "9");
    DO("BEGIN");
    SAYS(sdb_kinds_copy_tables(source, NULL, sql), SDB_EXISTS, "has the table t");
    DO("DROP TABLE t");
    OK(sdb_kinds_copy_tables(source, NULL, sql));
    DO(_i ? "COMMIT" : "ROLLBACK");
    ck_assert_str_eq(sql_rows(reader, "SELECT * FROM t; COMMIT"), "9");
    ck_assert_str_eq(sql_rows(reader, _i ? tables_summary : "SELECT * FROM t, sqlite_sequence"),
                     _i ? summarized : "9|t|9");
    sdb_sql_close(reader);
    if (_i) GIVES("INSERT INTO l VALUES (5); SELECT count(*) FROM t", "0");
    kv_check_sound(db);
}
END_TEST

START_TEST(tables_that_need_sql_are_not_copied_as_stored)
{
    static const char *const cases[][2] = {
        {"BEGIN; INSERT INTO t VALUES (1)", "BEGIN"},
        {"CREATE INDEX i ON t(a) WHERE a LIKE 'x%'; BEGIN", "BEGIN"},
        {"BEGIN", "PRAGMA max_page_count = 1000; BEGIN"}};

    LOAD(source, "CREATE TABLE t(a);");
    OK(sdb_sql_exec(source, cases[_i][0], NULL, NULL));
    OK(sdb_sql_exec(sql, cases[_i][1], NULL, NULL));
    IS(sdb_kinds_copy_tables(source, NULL, sql), SDB_END);
    GIVES("SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kinds");
    TCase *cases = tcase_create("kinds");

    tcase_add_checked_fixture(cases, open_both, close_both);
    tcase_add_loop_test(cases, copy_replaces_everything_or_nothing, 0, 2);
    tcase_add_loop_test(cases, copy_keeps_the_tokens_unless_the_source_has_some, 0, 3);
    tcase_add_test(cases, copy_refuses_another_engine);
    tcase_add_test(cases, copy_has_a_keyspace_that_was_dropped_after_its_snapshot);
    tcase_add_test(cases, new_messages_do_not_take_the_ids_of_copied_ones);
    tcase_add_loop_test(cases, copied_tables_survive_a_power_failure, 0, COPY_MODES);
    tcase_add_loop_test(cases, copied_tables_replace_all_or_nothing, 0, 2);
    tcase_add_loop_test(cases, tables_that_need_sql_are_not_copied_as_stored, 0, 3);
    tcase_add_test(cases, dump_never_writes_into_other_data);
    tcase_add_test(cases, objects_without_drives_are_dropped);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
