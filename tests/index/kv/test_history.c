/* SPDX-License-Identifier: Apache-2.0 */
/* test_history.c: a restore starts a new history, which refuses the LSNs of the undone one. */
#include <sdb/changes.h>

#include "index/kv/recovery/history.h"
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
        for (size_t earlier = 0; earlier < round; earlier++) expect_refused(lsns[earlier]);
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

int main(void)
{
    Suite *suite = suite_create("history");
    TCase *tcase = tcase_create("history");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, restore_refuses_the_lsns_of_every_undone_history, 0, 2);
    tcase_add_test(tcase, backup_opened_in_place_refuses_the_undone_lsns);
    tcase_add_loop_test(tcase, new_history_keeps_its_lsns_when_reopened, 0, 2);
    tcase_add_loop_test(tcase, archive_continues_across_skipped_lsns, 0, 2);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
