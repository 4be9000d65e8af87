/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_parted.c: a database that was put back to an earlier moment goes on in another way than
 * before; a backup is rolled forward on its own, or it is said that there are two.
 */
#include <stdio.h>

#include "tests/index/kv/restore_fixture.h"
#include "wal/wal_archive.h"
#include "wal/wal_format.h"

/* The file of the database becomes a copy of another one, or the other way round. */
static void copy_file(const char *from, const char *to)
{
    static uint8_t bytes[4 * MIB];
    struct io_file *file;
    struct io_queue *queue;
    uint64_t size;

    OK(sdb__io_queue_new(io, 1, &queue));
    OK(sdb__io_open(io, from, 0, &file));
    OK(sdb__io_size(file, &size));
    ck_assert_uint_le(size, sizeof bytes);
    OK(sdb__io_read(queue, file, bytes, size, 0));
    sdb__io_close(file);
    OK(sdb__io_open(io, to, IO_OPEN_WRITE | IO_OPEN_CREATE, &file));
    OK(sdb__io_truncate(file, 0));
    OK(sdb__io_write(queue, file, bytes, size, 0));
    OK(sdb__io_sync(queue, file));
    sdb__io_close(file);
    sdb__io_queue_free(queue);
}

/* As many commits as the other history has, with the same ends of logs. */
static void write_history(void)
{
    commit_many(60);
    OK(sdb_close(db));
    open_database();
    commit_many(70);
    OK(sdb_sync(db));
    archive_die();
    open_database();
    OK(sdb_close(db));
    open_database(); /* without a commit, and so without a log */
    OK(sdb_close(db));
    open_database();
    commit_many(50);
    OK(sdb_close(db));
}

static void expect_history(const char *backup, uint64_t history, uint64_t n)
{
    sdb_restore_options o = to_commit(n);
    sdb_restore_result result = {.size = sizeof result};

    o.history = history;
    OK(sdb__restore(io, backup, "r.sdb", &o, &result));
    if (n == 0) n = last;
    ck_assert_uint_eq(result.commit, n);
    expect_state("r.sdb", n);
    OK(sdb__io_remove(io, "r.sdb"));
}

static void expect_restored_from(const char *backup, uint64_t n)
{
    expect_history(backup, 0, n);
}

/* The end of a history that was abandoned is restored only on request. */
static void expect_abandoned(const char *backup)
{
    sdb_restore_options o = to_commit(0);

    SAYS(sdb__restore(io, backup, "r.sdb", &o, NULL), SDB_NOTFOUND, "later history");
    o.allows_partial = 1;
    OK(sdb__restore(io, backup, "r.sdb", &o, NULL));
    expect_state("r.sdb", last);
    OK(sdb__io_remove(io, "r.sdb"));
}

/*
 * All commits have the same sizes. A backup skips LSNs when it is opened, but the histories that
 * begin with a copy of the closed file have the same ones, and so that copy has no default.
 */
START_TEST(a_backup_is_rolled_forward_in_its_own_history)
{
    const bool is_copy = _i;
    uint64_t first_history;

    archive_begin(13);
    commit_many(40);
    if (is_copy) {
        OK(sdb_close(db));
        copy_file(KV_PATH, "b.sdb");
        open_database();
    } else {
        OK(sdb_backup(db, "b.sdb", NULL, NULL));
    }
    parted = last;
    write_history();
    open_database();
    first_history = db->history;
    OK(sdb_close(db));
    for (flavour = 1000000; flavour < 3000000; flavour += 1000000) {
        char name[8];

        copy_file("b.sdb", KV_PATH);
        last = parted;
        open_database();
        commit_many(10);
        (void)snprintf(name, sizeof name, "b%u", (unsigned)(flavour / 1000000));
        OK(sdb_backup(db, name, NULL, NULL));
        last = parted + 10;
        commit_many(50);
        OK(sdb_close(db));
        name[0] = 'c'; /* a copy at a commit where each history starts a new log */
        copy_file(KV_PATH, name);
        open_database();
        commit_many(120);
        OK(sdb_close(db));
    }
    ck_assert_uint_eq(last, parted + 180);
    for (uint64_t n = 0; n <= last; n += n ? 23 : parted + 10) {
        flavour = 0;
        expect_history("b.sdb", first_history, n);
        flavour = 1000000;
        if (n) expect_restored_from("b1", n);
        else expect_abandoned("b1");
        flavour = 2000000;
        expect_restored_from("b2", n);
    }
    flavour = 1000000;
    expect_abandoned("c1");
    flavour = 2000000;
    expect_restored_from("c2", 0);
    if (!is_copy) expect_restored_from("b.sdb", 0);
    open_database();
    archive_end();
}
END_TEST

START_TEST(two_histories_of_one_moment_are_not_mixed)
{
    sdb_restore_options o = to_commit(0);
    uint64_t logs[2];
    char path[64];

    archive_begin(14);
    OK(sdb_close(db));
    copy_file(KV_PATH, "b.sdb");
    parted = last;
    for (unsigned i = 0; i < 2; i++) {
        flavour = i;
        copy_file("b.sdb", KV_PATH);
        last = parted;
        open_database();
        commit_many(20);
        logs[i] = db->log_id;
        OK(sdb_close(db));
    }
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "two histories");
    expect_nothing();
    for (unsigned i = 0; i < 2; i++) { /* the other one is moved away */
        flavour = !i;
        (void)snprintf(path, sizeof path, "arch/%016llx", (unsigned long long)logs[i]);
        OK(sdb__io_rename(io, path, "aside"));
        expect_restored_from("b.sdb", last);
        OK(sdb__io_rename(io, "aside", path));
    }
    open_database();
    archive_end();
}
END_TEST

/* The first commit of a log is torn by a crash; the log after it follows the one before. */
START_TEST(torn_first_commit_of_a_log_makes_no_history)
{
    enum { SIZE = 300000, LEFT = 150000 };
    static uint8_t value[SIZE], bytes[LEFT];
    struct io_file *file;
    struct io_queue *queue;

    archive_begin(15);
    commit_many(20);
    OK(sdb_close(db));
    open_database();
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    kv_fill(value, sizeof value, 0);
    OK(sdb_put(NULL, keyspace, TEXT("torn"), (sdb_slice){value, sizeof value}));
    archive_die();
    OK(sdb__io_queue_new(io, 1, &queue));
    OK(sdb__io_open(io, KV_PATH "-wal/0000000000000001.log", IO_OPEN_WRITE, &file));
    OK(sdb__io_read(queue, file, bytes, sizeof bytes, 0));
    OK(sdb__io_truncate(file, 0));
    OK(sdb__io_write(queue, file, bytes, sizeof bytes, 0));
    sdb__io_close(file);
    sdb__io_queue_free(queue);
    for (unsigned i = 0; i < 2; i++) {
        open_database();
        commit_many(20);
        OK(sdb_close(db));
    }
    expect_restored_from("b.sdb", 0);
    open_database();
    archive_end();
}
END_TEST

/* A backup of a snapshot does not say which history it is of. */
START_TEST(backup_of_a_snapshot_is_not_rolled_forward_by_guess)
{
    sdb_restore_options o = to_commit(0);
    sdb_db *snapshot;

    archive_begin(16);
    commit_many(10);
    OK(sdb_snapshot_make(db, "s"));
    OK(sdb_snapshot_open(db, "s", &snapshot));
    OK(sdb_backup(snapshot, "b.sdb", NULL, NULL));
    OK(sdb_close(snapshot));
    OK(sdb_close(db));
    open_database();
    commit_many(5);
    OK(sdb_close(db));
    expect_restored_from("b.sdb", 0); /* there is one history */
    copy_file(KV_PATH, "main.sdb");
    copy_file("b.sdb", KV_PATH);
    parted = last -= 5;
    flavour = 1;
    open_database();
    commit_many(5);
    OK(sdb_close(db));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "two histories");
    copy_file("main.sdb", KV_PATH);
    flavour = 0;
    open_database();
    commit_many(5);
    OK(sdb_close(db));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "two histories");
    expect_nothing();
    open_database();
    archive_end();
}
END_TEST

/* The other one parted before the snapshot was made, and is the only one that goes on behind it. */
START_TEST(a_history_that_parted_before_the_snapshot_is_not_followed)
{
    sdb_restore_options o = to_commit(0);
    sdb_db *snapshot;

    archive_begin(16);
    commit_many(4);
    OK(sdb_backup(db, "b1.sdb", NULL, NULL));
    parted = last;
    commit_many(3);
    OK(sdb_snapshot_make(db, "s"));
    commit_many(2);
    OK(sdb_snapshot_open(db, "s", &snapshot));
    OK(sdb_backup(snapshot, "b.sdb", NULL, NULL));
    OK(sdb_close(snapshot));
    OK(sdb_close(db));
    copy_file("b1.sdb", KV_PATH);
    last = parted;
    flavour = 1;
    open_database();
    commit_many(8);
    OK(sdb_close(db));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "two histories");
    expect_nothing();
    open_database();
    archive_end();
}
END_TEST

/* What a crash left is given, and is not of the history that is asked for. */
START_TEST(given_log_of_another_history_is_refused)
{
    sdb_restore_options o = to_commit(0);
    sdb_restore_result result = {.size = sizeof result};

    archive_begin(17);
    commit_many(10);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    commit_many(5);
    o.history = db->log_id;
    OK(sdb_close(db));
    copy_file("b.sdb", KV_PATH);
    parted = last -= 5;
    flavour = 1;
    open_database();
    commit_many(7);
    OK(sdb_sync(db));
    archive_die();
    o.log_folder = KV_PATH "-wal";
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, &result), SDB_INVALID, "different history");
    expect_nothing();
    o.history = 0;
    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, &result));
    expect_state("r.sdb", last);
    OK(sdb__io_remove(io, "r.sdb"));
    o.archive_folder = NULL;
    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, &result));
    ck_assert_uint_eq(result.commit, last);
    expect_state("r.sdb", last);
    open_database();
    archive_end();
}
END_TEST

enum writer_change { OTHER_HOST, OTHER_HOST_NAME, NOT_RECORDED };

static sdb_status change_writer(void *context, const char *log)
{
    const enum writer_change change = *(const enum writer_change *)context;
    uint8_t bytes[WAL_SEGMENT_HEADER];
    struct wal_header header;
    struct wal_writer writer;
    struct io_queue *queue;
    struct io_file *file;
    char path[64];

    (void)snprintf(path, sizeof path, "arch/%s/begin", log);
    OK(sdb__io_queue_new(io, 1, &queue));
    OK(sdb__io_open(io, path, IO_OPEN_WRITE, &file));
    OK(sdb__io_read(queue, file, bytes, sizeof bytes, 0));
    OK(sdb__wal_format_get_header(bytes, &header));
    sdb__wal_format_get_writer(bytes, &writer);
    (void)snprintf(writer.host, sizeof writer.host, "another host");
    writer.reference += change == OTHER_HOST;
    sdb__wal_format_put_header(bytes, &header);
    if (change != NOT_RECORDED) sdb__wal_format_put_writer(bytes, &writer);
    OK(sdb__io_write(queue, file, bytes, sizeof bytes, 0));
    sdb__io_close(file);
    sdb__io_queue_free(queue);
    return SDB_OK;
}

static void change_writer_of(uint64_t log_id, enum writer_change change)
{
    char name[17];

    (void)snprintf(name, sizeof name, "%016llx", (unsigned long long)log_id);
    OK(change_writer(&change, name));
}

static void change_writers(enum writer_change change)
{
    OK(sdb__io_folder_list(io, "arch", change_writer, &change));
}

/* Returns the last log of the original, which is closed. */
static uint64_t write_original(void)
{
    archive_begin(18);
    commit_many(5);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    commit_many(5);
    const uint64_t log_id = db->log_id;

    OK(sdb_close(db));
    return log_id;
}

/* Returns the log of five more commits to the file. */
static uint64_t write_to(const char *path)
{
    OK(sdb__db_open(io, path, &options, &db));
    keyspace = kv_keyspace(db, "a");
    commit_many(5);
    const uint64_t log_id = db->log_id;

    OK(sdb_close(db));
    return log_id;
}

static void restore_to(const char *path)
{
    const sdb_restore_options o = to_commit(0);

    OK(sdb__restore(io, "b.sdb", path, &o, NULL));
}

static void expect_choice(uint64_t original, uint64_t copy)
{
    const sdb_restore_options o = to_commit(0);
    char option[32];

    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "written by a copy");
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(option, sizeof option, "--history %016llx",
                       (unsigned long long)(i ? copy : original));
        ck_assert_ptr_nonnull(strstr(sdb_errmsg(), option));
    }
    expect_nothing();
    expect_history("b.sdb", copy, 0);
    last -= 5;
    expect_history("b.sdb", original, 0);
}

/* Another host cannot see whether the original exists, whichever path it uses. */
START_TEST(a_file_on_another_host_is_followed_only_on_request)
{
    const char *path = _i % 2 ? KV_PATH : "other.sdb";
    const bool has_same_volume = _i / 2;
    const uint64_t original = write_original();

    change_writers(has_same_volume ? OTHER_HOST_NAME : OTHER_HOST);
    OK(sdb__io_remove(io, KV_PATH));
    if (!has_same_volume) OK(sdb__io_remove(io, KV_PATH "-archref"));
    restore_to(path);
    const uint64_t restored = write_to(path);

    if (has_same_volume) expect_restored_from("b.sdb", 0);
    else expect_choice(original, restored);
    sdb__io_free(io);
}
END_TEST

/* Release 0.5.0 recorded no writer, which leaves the file at the original's path as evidence. */
START_TEST(a_copy_whose_writer_is_not_recorded_is_not_followed)
{
    const uint64_t original = write_original();

    if (_i) copy_file(KV_PATH, "other.sdb");
    else restore_to("other.sdb");
    const uint64_t copy = write_to("other.sdb");

    change_writers(NOT_RECORDED);
    expect_choice(original, copy);
    last += 5;
    OK(sdb__io_rename(io, "other.sdb", KV_PATH));
    expect_restored_from("b.sdb", 0);
    OK(sdb__io_remove(io, KV_PATH));
    if (_i) expect_restored_from("b.sdb", 0);
    else expect_choice(original, copy);
    sdb__io_free(io);
}
END_TEST

START_TEST(a_lost_database_whose_writer_is_not_recorded_is_replaced)
{
    const char *path = _i ? KV_PATH : "other.sdb";

    (void)write_original();
    change_writers(NOT_RECORDED);
    OK(sdb__io_remove(io, KV_PATH));
    restore_to(path);
    (void)write_to(path);
    OK(sdb__io_remove(io, path));
    expect_restored_from("b.sdb", 0);
    sdb__io_free(io);
}
END_TEST

/* The backup's log names no host, so any host's file at its path could be the original. */
START_TEST(two_hosts_with_one_path_are_told_apart_after_an_unrecorded_writer)
{
    const sdb_restore_options o = to_commit(0);
    const bool was_restored = _i;
    const uint64_t old_log = write_original();

    change_writers(NOT_RECORDED);
    restore_to("staging.sdb");
    if (was_restored) {
        OK(sdb__io_remove(io, KV_PATH));
        restore_to(KV_PATH);
    }
    const uint64_t original = write_to(KV_PATH);

    ck_assert_uint_ne(original, old_log);
    change_writer_of(original, OTHER_HOST);
    OK(sdb__io_rename(io, "staging.sdb", KV_PATH));
    last -= 5;
    (void)write_to(KV_PATH);
    OK(sdb__io_remove(io, KV_PATH));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "two histories");
    expect_nothing();
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("histories");
    TCase *tcase = tcase_create("histories");

    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, a_backup_is_rolled_forward_in_its_own_history, 0, 2);
    tcase_add_test(tcase, two_histories_of_one_moment_are_not_mixed);
    tcase_add_test(tcase, torn_first_commit_of_a_log_makes_no_history);
    tcase_add_test(tcase, backup_of_a_snapshot_is_not_rolled_forward_by_guess);
    tcase_add_test(tcase, a_history_that_parted_before_the_snapshot_is_not_followed);
    tcase_add_test(tcase, given_log_of_another_history_is_refused);
    tcase_add_loop_test(tcase, a_file_on_another_host_is_followed_only_on_request, 0, 4);
    tcase_add_loop_test(tcase, a_copy_whose_writer_is_not_recorded_is_not_followed, 0, 2);
    tcase_add_loop_test(tcase, a_lost_database_whose_writer_is_not_recorded_is_replaced, 0, 2);
    tcase_add_loop_test(tcase, two_hosts_with_one_path_are_told_apart_after_an_unrecorded_writer, 0,
                        2);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
