/* SPDX-License-Identifier: Apache-2.0 */
/* test_feature_bits.c: a feature bit is stored with the commit that needs it, and not before. */
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/format_level.h"
#include "tests/sql/sql_fixture.h"

#define CHUNKS_OF_T "sql/t/1+chunks"

static const struct {
    const char *text;
    uint32_t feature;
} writes[] = {
    {"INSERT INTO t VALUES (2, zeroblob(100000))", FEATURE_SQL_CHUNKS},
    {"CREATE INDEX i ON t(date(a, 'end of month'))", FEATURE_SQL_3_54},
    {"CREATE TABLE s(l /* sdb:shape INT[] */ JSON) STRICT; CREATE INDEX n ON s(length(l))",
     FEATURE_SQL_SHAPES},
    {"CREATE MATERIALIZED VIEW v AS SELECT count(*) FROM t", FEATURE_SQL_STANDARD},
    {"CREATE MATERIALIZED VIEW v AS SELECT cos(id) FROM t", FEATURE_SQL_RECORDED_RESULTS},
    {"CREATE INDEX i ON t USING spatial(ST_Point(cos(id), 0)) WHERE cos(id) > 0",
     FEATURE_SQL_RECORDED_RESULTS},
    {"CREATE TABLE k(at TIMESTAMP PRIMARY KEY) STRICT", FEATURE_SQL_TIME_KEYS},
    {"CREATE TABLE c AS SELECT DATE '2024-01-31' AS day", FEATURE_UNCHECKED_TABLES},
    {"PRAGMA dialect = standard", FEATURE_SQL_STANDARD}};

static struct kv_folder folder;
static sdb_db *owner, *guest;
static sdb_sql *writer;

static void open_file(bool as_guest)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SHARED;
    options.txn_memory_bytes = MIB;
    kv_folder_make(&folder);
    guest = NULL;
    OK(sdb_open(kv_in(&folder, "db"), &options, &owner));
    if (as_guest) OK(sdb_open(kv_in(&folder, "db"), &options, &guest));
    OK(sdb_sql_open(guest ? guest : owner, NULL, &writer));
    OK(sdb_sql_exec(writer, "CREATE TABLE t(id INTEGER PRIMARY KEY, a); "
                    "INSERT INTO t VALUES (1, 'x')", NULL, NULL));
}

static void close_file(void)
{
    sdb_sql_close(writer);
    if (guest) OK(sdb_close(guest));
    OK(sdb_close(owner));
    kv_folder_remove(&folder);
}

/* What a process that opened the file now would find. */
static uint32_t features_on_disk(void)
{
    struct superblock_pair pair = {0};

    OK(sdb__superblock_look(owner->io, owner->file, &pair));
    return pair.slot[pair.newest].features & ~(uint32_t)FILE_LOCAL_FEATURES;
}

/* A process of release 0.6.0 drops the chunk keyspace of a transaction that it rolls back. */
static void roll_back_and_drop_chunks(sdb_sql *sql)
{
    DO("ROLLBACK");
    OK(sdb_keyspace_drop(sdb__keyspace_by_name(owner, CHUNKS_OF_T)));
}

START_TEST(only_a_commit_stores_the_bit)
{
    const char *text = writes[_i / 2].text;

    open_file(_i % 2);
    sdb_sql *sql = writer;
    const uint32_t before = features_on_disk();

    DO("BEGIN");
    DO(text);
    OK(sdb_checkpoint(owner));
    ck_assert_uint_eq(features_on_disk(), before);
    DO("ROLLBACK; BEGIN; UPDATE t SET a = 'y'; SAVEPOINT s");
    DO(text);
    DO("ROLLBACK TO s; COMMIT");
    OK(sdb_checkpoint(owner));
    ck_assert_uint_eq(features_on_disk(), before);
    DO("BEGIN");
    DO(text);
    DO("SAVEPOINT s; UPDATE t SET a = 'z' WHERE id = 1; ROLLBACK TO s; COMMIT");
    ck_assert(features_on_disk() & ~before & writes[_i / 2].feature);
    GIVES("PRAGMA integrity_check", "ok");
    close_file();
}
END_TEST

START_TEST(a_failed_statement_stores_no_bit)
{
    open_file(_i);
    sdb_sql *sql = writer;
    const uint32_t before = features_on_disk();

    BALKS("INSERT INTO t VALUES (2, zeroblob(100000)), (1, 0)", "UNIQUE");
    DO("BEGIN; INSERT INTO t VALUES (3, 'x')");
    BALKS("CREATE UNIQUE INDEX i ON t(coalesce(date(a, 'end of month'), 0))", "UNIQUE");
    DO("COMMIT");
    ck_assert_uint_eq(features_on_disk(), before);
    close_file();
}
END_TEST

START_TEST(the_request_outlasts_a_spill_and_a_compaction)
{
    open_file(false);
    sdb_sql *sql = writer;

    DO("BEGIN; INSERT INTO t VALUES (2, zeroblob(5000))");
    for (int i = 0; i < 2000; i++)
        DO(_i ? "UPDATE t SET a = randomblob(2000) WHERE id = 1"
              : "INSERT INTO t(a) VALUES (randomblob(2000))");
    ck_assert(!(features_on_disk() & FEATURE_SQL_CHUNKS));
    DO("COMMIT");
    ck_assert(features_on_disk() & FEATURE_SQL_CHUNKS);
    close_file();
}
END_TEST

START_TEST(a_prepared_transaction_stores_the_bit)
{
    open_file(_i);
    sdb_sql *sql = writer;

    DO("BEGIN; INSERT INTO t VALUES (2, zeroblob(5000)); PREPARE TRANSACTION 'large'");
    ck_assert(features_on_disk() & FEATURE_SQL_CHUNKS);
    GIVES("COMMIT PREPARED 'large'; SELECT length(a) FROM t WHERE id = 2", "5000");
    close_file();
}
END_TEST

START_TEST(a_rollback_leaves_the_chunks_of_another_writer)
{
    sdb_sql *other;

    open_file(false);
    sdb_sql *sql = writer;

    OK(sdb_sql_open(owner, NULL, &other));
    DO("BEGIN; INSERT INTO t VALUES (2, zeroblob(5000))");
    ck_assert_str_eq(sql_rows(other, "BEGIN; INSERT INTO t VALUES (3, zeroblob(6000))"), "");
    if (_i) DO("ROLLBACK");
    ck_assert_str_eq(sql_rows(other, "COMMIT"), "");
    if (!_i) DO("ROLLBACK");
    ck_assert(features_on_disk() & FEATURE_SQL_CHUNKS);
    GIVES("SELECT a = zeroblob(6000) FROM t WHERE id > 1; PRAGMA integrity_check", "1;ok");
    sdb_sql_close(other);
    close_file();
}
END_TEST

START_TEST(a_statement_does_not_keep_a_chunk_keyspace_that_only_its_snapshot_saw)
{
    sdb_stmt *replace;
    sdb_sql *other;

    open_file(false);
    sdb_sql *sql = writer;

    OK(sdb_sql_open(owner, NULL, &other));
    OK(sdb_stmt_prepare(other, "REPLACE INTO t VALUES (1, zeroblob(?))", SDB_SQL_WHOLE, &replace,
                        NULL));
    DO("BEGIN; INSERT INTO t VALUES (2, zeroblob(5000))");
    ck_assert_str_eq(sql_rows(other, "BEGIN; INSERT INTO t VALUES (3, 3)"), "");
    roll_back_and_drop_chunks(sql);
    OK(sdb_stmt_bind_int(replace, 1, 1));
    IS(sdb_stmt_step(replace), SDB_END);
    sdb_stmt_reset(replace);
    ck_assert_str_eq(sql_rows(other, "ROLLBACK; BEGIN"), "");
    OK(sdb_stmt_bind_int(replace, 1, 6000));
    IS(sdb_stmt_step(replace), SDB_END);
    sdb_stmt_reset(replace);
    ck_assert_str_eq(sql_rows(other, "COMMIT"), "");
    GIVES("SELECT length(a) FROM t; PRAGMA integrity_check", "6000;ok");
    sdb_stmt_free(replace);
    sdb_sql_close(other);
    close_file();
}
END_TEST

/* The chunk keyspace is dropped before the DELETE, or between it and its commit. */
START_TEST(a_delete_of_all_rows_survives_the_drop_of_an_empty_chunk_keyspace)
{
    sdb_sql *other;

    open_file(false);
    sdb_sql *sql = writer;

    OK(sdb_sql_open(owner, NULL, &other));
    DO("BEGIN; INSERT INTO t VALUES (2, zeroblob(5000))");
    ck_assert_str_eq(sql_rows(other, "BEGIN; INSERT INTO t VALUES (3, 3)"), "");
    if (_i == 0) roll_back_and_drop_chunks(sql);
    ck_assert_str_eq(sql_rows(other, "DELETE FROM t"), "");
    if (_i == 1) roll_back_and_drop_chunks(sql);
    ck_assert_str_eq(sql_rows(other, "COMMIT"), "");
    GIVES("SELECT count(*) FROM t; PRAGMA integrity_check", "0;ok");
    sdb_sql_close(other);
    close_file();
}
END_TEST

/* In the second run, another table has given the file the bit by then. */
START_TEST(a_large_value_is_stored_when_the_snapshot_has_a_dropped_chunk_keyspace)
{
    sdb_sql *other;

    open_file(false);
    sdb_sql *sql = writer;

    OK(sdb_sql_open(owner, NULL, &other));
    DO("CREATE TABLE u(a); BEGIN; INSERT INTO t VALUES (2, zeroblob(5000))");
    ck_assert_str_eq(sql_rows(other, "BEGIN; INSERT INTO t VALUES (3, 3)"), "");
    roll_back_and_drop_chunks(sql);
    if (_i == 1) DO("INSERT INTO u VALUES (zeroblob(5000))");
    ck_assert_str_eq(sql_rows(other, "INSERT INTO t VALUES (4, zeroblob(6000)); COMMIT"), "");
    GIVES("SELECT a = zeroblob(6000) FROM t WHERE id = 4; PRAGMA integrity_check", "1;ok");
    sdb_sql_close(other);
    close_file();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("feature bits");
    TCase *cases = tcase_create("bits");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, only_a_commit_stores_the_bit, 0, 2 * sizeof writes / sizeof *writes);
    tcase_add_loop_test(cases, a_failed_statement_stores_no_bit, 0, 2);
    tcase_add_loop_test(cases, the_request_outlasts_a_spill_and_a_compaction, 0, 2);
    tcase_add_loop_test(cases, a_prepared_transaction_stores_the_bit, 0, 2);
    tcase_add_loop_test(cases, a_rollback_leaves_the_chunks_of_another_writer, 0, 2);
    tcase_add_test(cases, a_statement_does_not_keep_a_chunk_keyspace_that_only_its_snapshot_saw);
    tcase_add_loop_test(cases, a_delete_of_all_rows_survives_the_drop_of_an_empty_chunk_keyspace, 0,
                        2);
    tcase_add_loop_test(
        cases, a_large_value_is_stored_when_the_snapshot_has_a_dropped_chunk_keyspace, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
