/* SPDX-License-Identifier: Apache-2.0 */
/* admin_monitor.c: sizes of ranges, the list of readers, and background errors. */
#include <sdb/monitor.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/index/kv/admin/admin_fixture.h"

static uint64_t size_of(sdb_keyspace *keyspace, const char *prefix)
{
    uint64_t bytes;

    OK(sdb_size_approx(keyspace, &(sdb_range){.prefix = kv_slice(prefix)}, &bytes));
    return bytes;
}

START_TEST(the_size_of_a_range_counts_keys_and_values)
{
    static const char large[20000] = "z";
    struct handles h;

    handles_open(&h, _i);
    sdb_keyspace *a = kv_make(h.db, "a", _i % 3 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    sdb_txn *txn = kv_begin(h.db, SDB_TXN_BATCH);

    put_numbered(txn, a, 2000, 494);
    OK(sdb_put(txn, a, TEXT("x"), (sdb_slice){large, sizeof large}));
    OK(sdb_put(txn, a, (sdb_slice){large, 2500}, TEXT("v")));
    OK(sdb_txn_commit(txn));
    OK(sdb_compact(a, 0, NULL, NULL));
    ck_assert_double_eq_tol((double)size_of(a, "0"), 1e6, 1e5);
    ck_assert_uint_eq(size_of(a, "00012"), 5000);
    ck_assert_uint_eq(size_of(a, "x"), 20001);
    ck_assert_uint_eq(size_of(a, "y"), 0);
    ck_assert_uint_eq(size_of(a, "z"), 2501);
    handles_close(&h);
}
END_TEST

struct listed {
    sdb_open_reader readers[4];
    size_t count;
};

static int list_reader(void *context, const sdb_open_reader *reader)
{
    struct listed *listed = context;

    listed->readers[listed->count++] = *reader;
    return listed->count == 4;
}

static struct listed readers_of(sdb_db *db)
{
    struct listed listed = {.count = 0};

    OK(sdb_readers_list(db, list_reader, &listed));
    return listed;
}

START_TEST(readers_of_all_handles_are_listed_oldest_first)
{
    struct handles h;
    sdb_txn *txns[3];

    handles_open(&h, _i);
    kv_put_text(kv_keyspace(h.db, "a"), "k", "v");
    ck_assert_uint_eq(readers_of(h.db).count, 0);
    for (size_t i = 0; i < 3; i++) {
        txns[i] = kv_begin(i == 1 ? h.other : h.db, i ? SDB_TXN_READ : SDB_TXN_WRITE);
        ck_assert_uint_eq(readers_of(h.db).count, i + 1);
        kv_put_text(kv_keyspace(h.db, "a"), "k", "v");
    }
    const struct listed listed = readers_of(h.db);

    ck_assert_uint_eq(listed.count, 3);
    for (size_t i = 0; i < 3; i++) {
        ck_assert_uint_eq(listed.readers[i].commits_behind, 3 - i);
        ck_assert_uint_eq(listed.readers[i].commit, kv_stats(h.db).commit_sequence - 3 + i);
        ck_assert_uint_eq(listed.readers[i].pid, (uint64_t)getpid());
    }
    IS(sdb_readers_list(h.db, list_reader, &(struct listed){.count = 3}), SDB_CANCELLED);
    for (size_t i = 0; i < 3; i++) sdb_txn_abort(txns[i]);
    handles_close(&h);
}
END_TEST

/* Returns a stopped process that has `count` transactions open on the database. */
static pid_t fork_with_txns(struct handles *h, unsigned flags, unsigned count)
{
    const pid_t child = fork();
    int state;

    ck_assert_int_ge(child, 0);
    if (child == 0) {
        sdb_txn *txn;

        if (sdb_open(kv_in(&h->folder, "a"), &h->options, &h->db) != SDB_OK) _exit(1);
        while (count && sdb_txn_begin(h->db, flags, &txn) == SDB_OK) count--;
        if (!count) (void)raise(SIGSTOP);
        _exit(1);
    }
    ck_assert(waitpid(child, &state, WUNTRACED) == child && WIFSTOPPED(state));
    return child;
}

START_TEST(a_reader_in_another_process_has_its_pid)
{
    struct handles h;
    int state;

    handles_open(&h, _i);
    const pid_t child = fork_with_txns(&h, SDB_TXN_READ, 1);
    const struct listed listed = readers_of(h.db);

    ck_assert(kill(child, SIGKILL) == 0 && waitpid(child, &state, 0) == child);
    ck_assert_uint_eq(listed.count, 1);
    ck_assert_uint_eq(listed.readers[0].pid, (uint64_t)child);
    while (readers_of(h.db).count) (void)usleep(1000);
    handles_close(&h);
}
END_TEST

static int count_reader(void *context, const sdb_open_reader *reader)
{
    (void)reader;
    ++*(size_t *)context;
    return 0;
}

/* The owner serves the first transaction. The others lengthen the time in which it ends the dead
 * guest's session while the list is being read. */
START_TEST(the_transactions_of_a_killed_process_leave_the_list)
{
    enum { TXNS = 500 };
    struct handles h;
    size_t count = 0;
    int state;

    handles_open(&h, _i);
    const pid_t child = fork_with_txns(&h, SDB_TXN_WRITE, TXNS);

    OK(sdb_readers_list(h.db, count_reader, &count));
    ck_assert_int_eq(kill(child, SIGKILL), 0);
    ck_assert_uint_eq(count, TXNS);
    while (count) {
        count = 0;
        MUST(sdb_readers_list(h.db, count_reader, &count));
    }
    ck_assert_int_eq(waitpid(child, &state, 0), child);
    handles_close(&h);
}
END_TEST

struct reports {
    _Atomic int begun, count;
    sdb_background_error first;
    char message[400];
};

static void note_error(void *context, const sdb_background_error *error)
{
    struct reports *reports = context;

    if (reports->begun++) return;
    reports->first = *error;
    (void)snprintf(reports->message, sizeof reports->message, "%s", error->message);
    reports->count++;
}

START_TEST(a_failed_background_sync_is_reported_as_fatal)
{
    sdb_options options = kv_options(4096);
    struct reports reports = {0};
    struct io *io = kv_disk(1);

    options.flags = 0;
    options.group_interval_ms = 1;
    sdb_db *db = kv_open(io, &options);
    sdb_keyspace *a = kv_keyspace(db, "a");
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    OK(sdb_on_background_error(db, note_error, &reports));
    IS(sdb_on_background_error(db, note_error, NULL), SDB_EXISTS);
    OK(sdb_put(txn, a, TEXT("k"), TEXT("v")));
    sdb_txn_set_durability(txn, SDB_DURABILITY_GROUP);
    sdb__sim_set_faults(io, &(struct sim_faults){.sync_error = 65536});
    (void)!sdb_txn_commit(txn); /* the failure may come first */
    while (!reports.count) (void)usleep(1000);
    ck_assert(reports.first.job == SDB_BACKGROUND_LOG && reports.first.is_fatal);
    ck_assert(reports.first.status == SDB_IO && strstr(reports.message, KV_PATH));
    IS(sdb_close(db), SDB_IO);
    sdb__io_free(io);
}
END_TEST

START_TEST(a_guest_that_takes_over_gets_the_reports)
{
    struct reports reports = {0};
    char archive[300];
    struct handles h;

    handles_open(&h, _i * ENCRYPTED);
    OK(sdb_close(h.other));
    OK(sdb_close(h.db));
    (void)snprintf(archive, sizeof archive, "%s", kv_in(&h.folder, "archive"));
    h.options.archive_folder = archive;
    h.options.checkpoint_bytes = MIB / 4;
    OK(sdb_open(kv_in(&h.folder, "a"), &h.options, &h.other));
    OK(sdb_open(kv_in(&h.folder, "a"), &h.options, &h.db));
    OK(sdb_on_background_error(h.db, note_error, &reports));
    OK(sdb_close(h.other));
    h.other = NULL;
    sdb_keyspace *a = kv_keyspace(h.db, "a");

    (void)rename(archive, kv_in(&h.folder, "moved")); /* it may not exist yet */
    ck_assert_int_eq(symlink("a", archive), 0);
    put_numbered(NULL, a, 100, 30000);
    while (!reports.count) (void)usleep(1000);
    ck_assert(reports.first.job == SDB_BACKGROUND_ARCHIVE && !reports.first.is_fatal);
    ck_assert_msg(strstr(reports.message, "archive"), "%s", reports.message);
    ck_assert_int_eq(reports.begun, 1);
    ck_assert_int_eq(unlink(archive), 0);
    (void)rename(kv_in(&h.folder, "moved"), archive);
    handles_close(&h);
}
END_TEST

void add_monitor_cases(TCase *cases)
{
    tcase_add_loop_test(cases, the_size_of_a_range_counts_keys_and_values, 0, MODES);
    tcase_add_loop_test(cases, readers_of_all_handles_are_listed_oldest_first, 0, MODES);
    if (!suite_is_quick_tsan()) {
        tcase_add_loop_test(cases, a_reader_in_another_process_has_its_pid, 0, 2);
        tcase_add_loop_test(cases, the_transactions_of_a_killed_process_leave_the_list, 0, 2);
    }
    tcase_add_test(cases, a_failed_background_sync_is_reported_as_fatal);
    tcase_add_loop_test(cases, a_guest_that_takes_over_gets_the_reports, 0, 2);
}
