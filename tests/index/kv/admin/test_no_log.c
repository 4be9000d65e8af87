/* SPDX-License-Identifier: Apache-2.0 */
/* test_no_log.c: a handle without a log beside the other features, and what it refuses. */
#include <sdb/backup.h>
#include <sdb/prepared.h>
#include <sdb/replication.h>

#include "tests/index/kv/admin/erasure_fixture.h"

static sdb_status try_open(const char *name, unsigned flags, sdb_db **out_db)
{
    sdb_options with = options;

    with.flags |= flags;
    return sdb_open(kv_in(&folder, name), &with, out_db);
}

static sdb_db *open_with(const char *name, unsigned flags)
{
    sdb_db *db;

    OK(try_open(name, flags, &db));
    return db;
}

static void put_and_close(sdb_db *db, const char *value)
{
    kv_put_text(kv_keyspace(db, "a"), "key", value);
    OK(sdb_close(db));
}

static void expect_and_close(sdb_db *db, const char *value)
{
    kv_expect(kv_keyspace(db, "a"), "key", value);
    kv_check_sound(db);
    OK(sdb_close(db));
}

/* ---- refusals ----------------------------------------------------------------------------- */

START_TEST(what_needs_a_log_is_refused)
{
    sdb_replication *replication;
    sdb_changes *changes;
    sdb_db *db;

    SAYS(try_open(KV_PATH, SDB_OPEN_NO_LOG | SDB_OPEN_SHARED, &db), SDB_INVALID,
         "sharing between processes needs a log");
    options.archive_folder = folder.path;
    SAYS(try_open(KV_PATH, SDB_OPEN_NO_LOG, &db), SDB_INVALID, "an archive needs a log");
    options.archive_folder = NULL;
    db = open_with(KV_PATH, SDB_OPEN_NO_LOG);
    SAYS(sdb_changes_open(db, 0, 0, &changes), SDB_INVALID, "a change stream needs a log");
    SAYS(sdb_replication_open(db, NULL, &replication), SDB_INVALID, "replication needs a log");
    sdb_keyspace *keyspace = kv_keyspace(db, "a");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_put(txn, keyspace, TEXT("key"), TEXT("1")));
    SAYS(sdb_txn_prepare(txn, "p"), SDB_INVALID, "a prepared transaction needs a log");
    ck_assert_int_ne(access(kv_in(&folder, KV_PATH "-wal"), F_OK), 0);
    expect_and_close(db, NULL);
}
END_TEST

START_TEST(a_remembered_archive_is_refused)
{
    char archive[sizeof folder.path + 16];
    sdb_db *db;

    (void)snprintf(archive, sizeof archive, "%s/archive", folder.path);
    options.archive_folder = archive;
    put_and_close(open_with(KV_PATH, 0), "1");
    options.archive_folder = NULL;
    SAYS(try_open(KV_PATH, SDB_OPEN_NO_LOG, &db), SDB_INVALID, "it archives its log");
    expect_and_close(open_with(KV_PATH, SDB_OPEN_NO_LOG | SDB_OPEN_READONLY), "1");
    OK(sdb_log_archive_forget(kv_in(&folder, KV_PATH), NULL));
    put_and_close(open_with(KV_PATH, SDB_OPEN_NO_LOG), "2");
    expect_and_close(open_with(KV_PATH, 0), "2");
}
END_TEST

START_TEST(an_earlier_prepared_transaction_can_be_finished)
{
    sdb_db *db = open_with(KV_PATH, 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "a");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_put(txn, keyspace, TEXT("key"), TEXT("1")));
    OK(sdb_txn_prepare(txn, "p"));
    OK(sdb_close(db));
    db = open_with(KV_PATH, SDB_OPEN_NO_LOG);
    OK(sdb_prepared_commit(db, "p"));
    sdb__db_free(db); /* as in a crash */
    expect_and_close(open_with(KV_PATH, 0), "1");
}
END_TEST

START_TEST(the_flag_has_no_effect_in_memory)
{
    sdb_db *db;

    options.flags |= SDB_OPEN_NO_LOG;
    options.durability = SDB_DURABILITY_FULL;
    OK(sdb_open(":memory:", &options, &db));
    const uint64_t checkpoints = kv_stats(db).checkpoints;

    kv_put_text(kv_keyspace(db, "a"), "key", "1");
    OK(sdb_sync(db));
    ck_assert_uint_eq(kv_stats(db).checkpoints, checkpoints);
    expect_and_close(db, "1");
}
END_TEST

/* ---- later readers of the log ------------------------------------------------------------- */

START_TEST(a_change_stream_cannot_resume_across_unlogged_commits)
{
    sdb_changes *changes;
    sdb_db *db;

    put_and_close(open_with(KV_PATH, 0), "1");
    db = open_with(KV_PATH, 0);
    OK(sdb_changes_open(db, 0, 0, &changes));
    const uint64_t position = sdb_changes_position(changes);

    sdb_changes_close(changes);
    OK(sdb_close(db));
    put_and_close(open_with(KV_PATH, SDB_OPEN_NO_LOG), "2");
    db = open_with(KV_PATH, 0);
    SAYS(sdb_changes_open(db, position, 0, &changes), SDB_NOTFOUND, "has been removed");
    expect_and_close(db, "2");
}
END_TEST

/* An archive accepts a file that has the id of its log and at least its commits. */
START_TEST(unlogged_commits_do_not_continue_the_last_log)
{
    put_and_close(open_with(KV_PATH, 0), "1");
    sdb_db *db = open_with(KV_PATH, SDB_OPEN_NO_LOG);
    const uint64_t log_id = db->history;

    put_and_close(db, "2");
    db = open_with(KV_PATH, 0);
    ck_assert_uint_ne(db->history, log_id);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_restore_reports_unlogged_commits_as_a_gap)
{
    char archive[sizeof folder.path + 16];
    const sdb_restore_options restore = {.size = sizeof restore, .archive_folder = archive};
    sdb_db *db = open_with(KV_PATH, 0);

    (void)snprintf(archive, sizeof archive, "%s/archive", folder.path);
    kv_put_text(kv_keyspace(db, "a"), "key", "1");
    OK(sdb_backup(db, kv_in(&folder, "base"), NULL, NULL));
    OK(sdb_close(db));
    put_and_close(open_with(KV_PATH, SDB_OPEN_NO_LOG), "2");
    options.archive_folder = archive;
    put_and_close(open_with(KV_PATH, 0), "3");
    ck_assert_int_ne(sdb_restore(kv_in(&folder, "base"), kv_in(&folder, "new"), &restore, NULL),
                     SDB_OK);
    ck_assert_int_ne(access(kv_in(&folder, "new"), F_OK), 0);
}
END_TEST

/* ---- copies ------------------------------------------------------------------------------- */

START_TEST(copies_have_the_unsynced_commits)
{
    sdb_db *db = open_with(KV_PATH, SDB_OPEN_NO_LOG), *snapshot;
    sdb_keyspace *keyspace = kv_keyspace(db, "a");

    kv_put_text(keyspace, "key", "1");
    OK(sdb_backup(db, kv_in(&folder, "backup"), NULL, NULL));
    expect_and_close(open_with("backup", SDB_OPEN_READONLY), "1");
    kv_put_text(keyspace, "key", "2");
    OK(sdb_backup_incremental(db, kv_in(&folder, "backup"), NULL, NULL, NULL));
    expect_and_close(open_with("backup", SDB_OPEN_READONLY), "2");
    kv_put_text(keyspace, "key", "3");
    OK(sdb_backup_clean(db, kv_in(&folder, "clean"), NULL, NULL));
    expect_and_close(open_with("clean", SDB_OPEN_READONLY), "3");
    kv_put_text(keyspace, "key", "4");
    OK(sdb_snapshot_make(db, "s"));
    kv_put_text(keyspace, "key", "5");
    OK(sdb_vacuum(db, 0, NULL, NULL));
    OK(sdb_snapshot_open(db, "s", &snapshot));
    expect_and_close(snapshot, "4");
    expect_and_close(db, "5");
}
END_TEST

START_TEST(a_backup_with_unlogged_commits_is_not_overwritten)
{
    sdb_db *db = open_with(KV_PATH, 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "a");

    OK(sdb_backup(db, kv_in(&folder, "backup"), NULL, NULL));
    put_and_close(open_with("backup", SDB_OPEN_NO_LOG), "own");
    kv_put_text(keyspace, "key", "1");
    SAYS(sdb_backup_incremental(db, kv_in(&folder, "backup"), NULL, NULL, NULL), SDB_INVALID,
         "has been changed since it was made");
    OK(sdb_close(db));
    expect_and_close(open_with("backup", 0), "own");
}
END_TEST

/* ---- secure delete ------------------------------------------------------------------------ */

START_TEST(deleted_data_is_erased)
{
    sdb_db *db = open_database(true);

    put_marker(kv_keyspace(db, "a"), 1);
    OK(sdb_close(db));
    ck_assert(is_in_files(1));
    options.flags |= SDB_OPEN_NO_LOG;
    db = open_database(_i == 0);
    kv_put_text(kv_keyspace(db, "a"), "other", "1");
    if (_i == 1) OK(sdb__erasure_acquire(db)); /* after the first commit */
    put_marker(kv_keyspace(db, "a"), 2);
    OK(sdb_close(db));
    ck_assert(!is_in_files(1));
}
END_TEST

/* A large value is written to free space at once, and stays there when the crash undoes it. */
START_TEST(what_a_crash_has_undone_is_erased)
{
    static char value[20000];
    sdb_db *db = open_database(true);

    kv_fill((uint8_t *)value, sizeof value, 3);
    for (unsigned i = 0; i < 20; i++)
        OK(sdb_put(NULL, kv_keyspace(db, "a"), (sdb_slice){&i, sizeof i},
                   (sdb_slice){value, sizeof value}));
    OK(sdb_checkpoint(db));
    for (unsigned i = 0; i < 20; i += 2)
        OK(sdb_del(NULL, kv_keyspace(db, "a"), (sdb_slice){&i, sizeof i}));
    OK(sdb_close(db));
    db = open_with(KV_PATH, SDB_OPEN_NO_LOG);
    make_marker(1, value + 10000);
    OK(sdb_put(NULL, kv_keyspace(db, "a"), TEXT("key"), (sdb_slice){value, sizeof value}));
    sdb__db_free(db);
    ck_assert(is_in_files(1));
    db = open_database(true);
    expect_erasure(db, 1);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("no_log");
    TCase *cases = tcase_create("no_log");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, make_folder, remove_folder);
    tcase_add_test(cases, what_needs_a_log_is_refused);
    tcase_add_test(cases, a_remembered_archive_is_refused);
    tcase_add_test(cases, an_earlier_prepared_transaction_can_be_finished);
    tcase_add_test(cases, the_flag_has_no_effect_in_memory);
    tcase_add_test(cases, a_change_stream_cannot_resume_across_unlogged_commits);
    tcase_add_test(cases, unlogged_commits_do_not_continue_the_last_log);
    tcase_add_test(cases, a_restore_reports_unlogged_commits_as_a_gap);
    tcase_add_test(cases, copies_have_the_unsynced_commits);
    tcase_add_test(cases, a_backup_with_unlogged_commits_is_not_overwritten);
    tcase_add_loop_test(cases, deleted_data_is_erased, 0, 2);
    tcase_add_test(cases, what_a_crash_has_undone_is_erased);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
