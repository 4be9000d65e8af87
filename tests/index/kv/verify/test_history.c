/* SPDX-License-Identifier: Apache-2.0 */
/* test_history.c: a restore starts a new history, which refuses the LSNs of the undone one. */
#include <sdb/changes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "index/kv/recovery/db_history.h"
#include "tests/index/kv/restore_fixture.h"

enum { COMMITS = 20 };

static uint64_t end_lsn(void)
{
    struct history history;

    OK(sdb__history_read(db, &history));
    return history.end.lsn;
}

static uint64_t backup_commit;

static void begin_with_backup(void)
{
    archive_begin(2);
    commit_many(COMMITS);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    backup_commit = last;
}

/* Commits of the same sizes follow each backup, so without a skip they would have the same LSNs. */
static void commit_and_note(uint64_t out_lsns[COMMITS])
{
    for (size_t i = 0; i < COMMITS; i++) {
        commit_many(1);
        out_lsns[i] = end_lsn();
    }
}

static void expect_refused(const uint64_t lsns[COMMITS])
{
    sdb_changes *changes;

    for (size_t i = 0; i < COMMITS; i++)
        ck_assert_int_eq(sdb_changes_open(db, lsns[i], 0, &changes), SDB_NOTFOUND);
}

/* The end of the last restored commit belongs to both histories, so a stream resumes there. */
static void expect_resumed_only_at(const uint64_t lsns[COMMITS], size_t kept)
{
    sdb_changes *changes;
    sdb_committed commit;

    for (size_t i = 0; i < COMMITS; i++)
        if (i != kept) ck_assert_int_eq(sdb_changes_open(db, lsns[i], 0, &changes), SDB_NOTFOUND);
    OK(sdb_sync(db));
    OK(sdb_changes_open(db, lsns[kept], 0, &changes));
    OK(sdb_changes_next(changes, 0, &commit));
    ck_assert_uint_eq(commit.commit, backup_commit + kept + 2);
    sdb_changes_close(changes);
}

static void replace_database(uint64_t commit)
{
    sdb_restore_options o = to_commit(commit);

    if (!commit) o.archive_folder = NULL;
    OK(sdb_close(db));
    OK(sdb__io_remove(io, KV_PATH));
    OK(sdb__restore(io, "b.sdb", KV_PATH, &o, NULL));
    last = commit ? commit : backup_commit;
    open_database();
}

static void move_backup_into_place(void)
{
    OK(sdb_close(db));
    OK(sdb__io_rename(io, "b.sdb", KV_PATH));
    last = backup_commit;
    open_database();
}

START_TEST(restore_refuses_the_lsns_of_every_undone_history)
{
    uint64_t lsns[3][COMMITS];

    begin_with_backup();
    for (size_t round = 0; round < 3; round++) {
        if (round) replace_database(_i ? backup_commit + 3 : 0);
        commit_and_note(lsns[round]);
        for (size_t earlier = 0; earlier < round; earlier++)
            if (_i && earlier == 0) expect_resumed_only_at(lsns[0], 2);
            else expect_refused(lsns[earlier]);
    }
    ck_assert_uint_lt(end_lsn(), UINT64_C(1) << 53);
    archive_end();
}
END_TEST

START_TEST(backup_opened_in_place_refuses_the_undone_lsns)
{
    uint64_t undone[COMMITS], lsns[COMMITS];

    begin_with_backup();
    commit_and_note(undone);
    move_backup_into_place();
    expect_refused(undone);
    commit_and_note(lsns);
    expect_refused(undone);
    archive_end();
}
END_TEST

START_TEST(new_history_keeps_its_lsns_when_reopened)
{
    sdb_changes *changes;
    sdb_committed commit;

    begin_with_backup();
    move_backup_into_place();
    for (int round = 0; round < 3; round++) {
        const uint64_t lsn = end_lsn();

        OK(sdb_sync(db));
        if (_i) archive_die();
        else OK(sdb_close(db));
        open_database();
        OK(sdb_changes_open(db, lsn, 0, &changes));
        commit_many(1);
        OK(sdb_sync(db));
        OK(sdb_changes_next(changes, 0, &commit));
        ck_assert_uint_eq(commit.commit, last);
        sdb_changes_close(changes);
    }
    archive_end();
}
END_TEST

START_TEST(archive_continues_across_skipped_lsns)
{
    sdb_db *backup;

    begin_with_backup();
    OK(sdb_close(db));
    OK(sdb__io_remove(io, KV_PATH));
    OK(sdb__io_rename(io, "b.sdb", KV_PATH));
    open_database();
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    if (_i) { /* it is opened for writing, and stays a backup that can be rolled forward */
        OK(sdb__db_open(io, "b.sdb", &options, &backup));
        OK(sdb_close(backup));
    }
    commit_many(COMMITS);
    OK(sdb_close(db));
    expect_restored(last - 1);
    expect_restored(last);
    open_database();
    archive_end();
}
END_TEST

static struct superblock read_superblock(const char *path)
{
    sdb_options reading = kv_options(4096);
    struct superblock superblock;
    sdb_db *reader;

    reading.flags |= SDB_OPEN_READONLY;
    OK(sdb__db_open(io, path, &reading, &reader));
    superblock = *sdb__pager_superblock(reader->pager);
    OK(sdb_close(reader));
    return superblock;
}

START_TEST(backup_is_unchanged_until_its_first_commit)
{
    struct superblock before, after;
    struct history history;
    sdb_changes *changes;

    begin_with_backup();
    before = read_superblock("b.sdb");
    move_backup_into_place();
    OK(sdb_changes_open(db, 0, MIB, &changes));
    OK(sdb__history_read(db, &history));
    ck_assert_uint_gt(history.restored_ms, 0); /* the floor of fencing tokens */
    sdb_changes_close(changes);
    OK(sdb_close(db));
    after = read_superblock(KV_PATH);
    ck_assert(after.is_backup && after.sequence == before.sequence && after.lsn == before.lsn);
    open_database();
    commit_many(1);
    OK(sdb_close(db));
    after = read_superblock(KV_PATH);
    ck_assert(!after.is_backup && after.restored_ms >= history.restored_ms);
    open_database();
    archive_end();
}
END_TEST

static void expect_commits_after(sdb_changes *changes, uint64_t commit)
{
    sdb_committed found;

    while (commit < last) {
        OK(sdb_changes_next(changes, 0, &found));
        ck_assert_uint_eq(found.commit, ++commit);
    }
    IS(sdb_changes_next(changes, 0, &found), SDB_TIMEOUT);
    sdb_changes_close(changes);
}

START_TEST(stream_continues_across_the_first_commit)
{
    sdb_changes *early, *resumed;
    uint64_t position;

    begin_with_backup();
    move_backup_into_place();
    if (_i) { /* a backup of a restored database that has had no commit */
        OK(sdb_backup(db, "b.sdb", NULL, NULL));
        replace_database(0);
        OK(sdb__io_remove(io, "b.sdb"));
        OK(sdb_backup(db, "b.sdb", NULL, NULL));
        move_backup_into_place();
    }
    OK(sdb_changes_open(db, 0, 64 * (uint64_t)MIB, &early));
    position = sdb_changes_position(early);
    commit_many(2500); /* several segments */
    OK(sdb_checkpoint(db));
    OK(sdb_changes_open(db, position, 0, &resumed));
    expect_commits_after(resumed, backup_commit);
    expect_commits_after(early, backup_commit);
    archive_end();
}
END_TEST

START_TEST(discarded_log_ends_its_history)
{
    uint64_t undone[COMMITS], lsns[COMMITS];

    begin_with_backup(); /* which makes a checkpoint */
    commit_and_note(undone);
    archive_die();
    OK(sdb__wal_remove(io, KV_PATH "-wal"));
    options.flags |= SDB_OPEN_DISCARD_LOG;
    options.archive_folder = NULL;
    last = backup_commit;
    open_database();
    if (_i) {
        archive_die();
        open_database();
    }
    expect_refused(undone);
    commit_and_note(lsns);
    expect_refused(undone);
    archive_end();
}
END_TEST

START_TEST(sound_log_keeps_its_history_despite_the_discard_flag)
{
    struct history history;

    begin_with_backup();
    commit_many(COMMITS);
    OK(sdb_sync(db));
    archive_die();
    options.flags |= SDB_OPEN_DISCARD_LOG;
    open_database();
    commit_many(1);
    OK(sdb__history_read(db, &history));
    ck_assert_uint_eq(history.restored_ms, 0);
    archive_end();
}
END_TEST

static sdb_db *open_shared(const char *path)
{
    sdb_options shared = kv_options(4096);
    sdb_db *handle;

    shared.flags = SDB_OPEN_SHARED;
    shared.log_limit_bytes = MIB;
    shared.durability = SDB_DURABILITY_NONE;
    OK(sdb_open(path, &shared, &handle));
    return handle;
}

START_TEST(guest_stream_continues_across_the_first_commit)
{
    char folder[] = "history.XXXXXX", source[64], backup[64];
    sdb_changes *changes;
    sdb_db *guest;

    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(source, sizeof source, "%s/a.sdb", folder);
    (void)snprintf(backup, sizeof backup, "%s/b.sdb", folder);
    db = open_shared(source);
    keyspace = kv_make(db, "a", 0);
    last = backup_commit = 1;
    OK(sdb_backup(db, backup, NULL, NULL));
    OK(sdb_close(db));
    db = open_shared(backup);
    guest = open_shared(backup);
    ck_assert_ptr_nonnull(guest->guest);
    OK(sdb_changes_open(guest, 0, 64 * (uint64_t)MIB, &changes));
    keyspace = kv_keyspace(db, "a");
    commit_many(2500);
    OK(sdb_checkpoint(db));
    if (_i) OK(sdb_close(db));
    expect_commits_after(changes, backup_commit);
    OK(sdb_close(guest));
    if (!_i) OK(sdb_close(db));
    ck_assert(!unlink(source) && !unlink(backup) && !rmdir(folder));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("history");
    TCase *tcase = tcase_create("history");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, restore_refuses_the_lsns_of_every_undone_history, 0, 2);
    tcase_add_test(tcase, backup_opened_in_place_refuses_the_undone_lsns);
    tcase_add_loop_test(tcase, new_history_keeps_its_lsns_when_reopened, 0, 2);
    tcase_add_loop_test(tcase, archive_continues_across_skipped_lsns, 0, 2);
    tcase_add_test(tcase, backup_is_unchanged_until_its_first_commit);
    tcase_add_loop_test(tcase, stream_continues_across_the_first_commit, 0, 2);
    tcase_add_loop_test(tcase, guest_stream_continues_across_the_first_commit, 0, 2);
    tcase_add_loop_test(tcase, discarded_log_ends_its_history, 0, 2);
    tcase_add_test(tcase, sound_log_keeps_its_history_despite_the_discard_flag);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
