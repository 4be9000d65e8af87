/* SPDX-License-Identifier: Apache-2.0 */
/* share_bypass.c: guests of a replicating owner that is stopped, and so cannot be deposed. */
#include <sdb/locking.h>
#include <sdb/replication.h>
#include <sdb/share.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

#define STOPPED "can only be read: the process that owns it is stopped"

enum { REPLICA, PRIMARY };

static sdb_db *open_replicated(int role, const sdb_options *options)
{
    const sdb_replication_options replicating = {.size = sizeof replicating, .is_primary = role};
    sdb_replication *replication;
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb_open(share_path, options, &db));
    sql = share_connect(db);
    share_run(sql, "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (1);"
                   "CREATE VIRTUAL TABLE g USING graph; INSERT INTO g(kind) VALUES ('node')");
    sdb_sql_close(sql);
    kv_put_text(kv_keyspace(db, "k"), "k", "0");
    OK(sdb_replication_open(db, &replicating, &replication));
    return db;
}

static bool stops_at_merge; /* set in the owner */

/* Accepts the guest's commit and stops, before that is logged. */
static sdb_status accept_and_stop(void *context, const sdb_slice *old, const sdb_slice *operand,
                                  sdb_merge_result *result)
{
    const sdb_db *const *db = context;

    if (stops_at_merge) {
        stops_at_merge = false;
        (void)sdb__channel_accept(&(*db)->host->peers->channel);
        (void)raise(SIGSTOP);
    }
    if (old && sdb_merge_emit(result, old->data, old->size) != SDB_OK) return SDB_NOMEM;
    return sdb_merge_emit(result, operand->data, operand->size);
}

static sdb_db *replicated_db;

static sdb_options bypass_options(void)
{
    static const sdb_merge_operator appending = {SDB_MERGE_USER, accept_and_stop, &replicated_db};
    sdb_options options = share_options(0);

    options.merge_operators = &appending;
    options.merge_operator_count = 1;
    return options;
}

static pid_t start_replicating(int role)
{
    const sdb_options options = bypass_options();
    char byte = 0;
    int ready[2];
    pid_t pid;

    ck_assert_int_eq(pipe(ready), 0);
    pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        stops_at_merge = true;
        replicated_db = open_replicated(role, &options);
        if (write(ready[1], &byte, 1) != 1) _exit(1);
        for (;;) (void)pause();
    }
    (void)close(ready[1]);
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    (void)close(ready[0]);
    return pid;
}

static void signal_owner(pid_t pid, int signal)
{
    ck_assert_int_eq(kill(pid, signal), 0);
    ck_assert_int_eq(waitpid(pid, NULL, WUNTRACED | WCONTINUED), pid);
}

/* An owner that has continued needs a moment to answer. */
static sdb_status exec_when_back(sdb_sql *sql, const char *text)
{
    sdb_status status;

    while ((status = sdb_sql_exec(sql, text, NULL, NULL)) == SDB_BUSY) continue;
    return status;
}

/* _i: the role; and whether the guest opens before or after the stop. */
START_TEST(reads_go_on_and_writes_are_refused)
{
    const pid_t owner = start_replicating(_i % 2);
    sdb_db *db = _i / 2 ? NULL : share_open(0);
    sdb_keyspace *keyspace;
    sdb_sql *sql;

    signal_owner(owner, SIGSTOP);
    if (!db) db = share_open(0);
    keyspace = kv_keyspace(db, "k");
    sql = share_connect(db);
    if (_i / 2) sdb_sql_use_locks(sql);
    kv_expect(keyspace, "k", "0");
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM t, g"), 1);
    share_run(sql, "BEGIN; SELECT * FROM t; COMMIT");
    SAYS(sdb_put(NULL, keyspace, TEXT("k"), TEXT("1")), SDB_BUSY, STOPPED);
    IS(sdb_sql_exec(sql, "INSERT INTO t DEFAULT VALUES", NULL, NULL), SDB_BUSY);
    IS(sdb_sql_exec(sql, "INSERT INTO g(kind) VALUES ('node')", NULL, NULL), SDB_BUSY);
    IS(sdb_sql_exec(sql, "CREATE TABLE u(a)", NULL, NULL), SDB_BUSY);
    kv_check_sound(db);
    signal_owner(owner, SIGCONT);
    IS(exec_when_back(sql, "INSERT INTO t DEFAULT VALUES"), _i % 2 ? SDB_OK : SDB_READONLY);
    IS(exec_when_back(sql, "INSERT INTO g(kind) VALUES ('node')"), _i % 2 ? SDB_OK : SDB_READONLY);
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM t, g"), _i % 2 ? 4 : 1);
    kv_expect(keyspace, "k", "0");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    signal_owner(owner, SIGKILL);
}
END_TEST

/* _i: whether the primary continues or is killed. */
START_TEST(snapshots_outlast_a_bypass)
{
    const pid_t owner = start_replicating(PRIMARY);
    sdb_db *db = share_open(0), *other = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *old = kv_begin(db, SDB_TXN_READ), *writer, *during;
    sdb_status status;

    kv_put_text(keyspace, "k", "1");
    writer = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_put(writer, keyspace, TEXT("k"), TEXT("refused")));
    signal_owner(owner, SIGSTOP);
    kv_expect_in(old, keyspace, "k", "0");
    SAYS(sdb_txn_commit(writer), SDB_BUSY, STOPPED);
    during = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_put(during, keyspace, TEXT("other"), TEXT("refused")));
    signal_owner(owner, _i ? SIGKILL : SIGCONT);
    while ((status = sdb_put(NULL, kv_keyspace(other, "k"), TEXT("k"), TEXT("2"))) == SDB_BUSY)
        continue;
    OK(status);
    kv_expect(keyspace, "k", "2");
    kv_expect_in(old, keyspace, "k", "0");
    kv_expect_in(during, keyspace, "k", "1");
    SAYS(sdb_txn_commit(during), SDB_CONFLICT, "was stopped during this transaction");
    sdb_txn_abort(old);
    kv_expect(keyspace, "other", NULL);
    OK(sdb_close(other));
    OK(sdb_close(db));
    if (!_i) signal_owner(owner, SIGKILL);
}
END_TEST

static sdb_status begin_writing(sdb_sql *sql, sdb_db *db, bool is_immediate)
{
    return is_immediate ? sdb_sql_exec(sql, "BEGIN IMMEDIATE", NULL, NULL)
                        : sdb_sql_begin_write(sql, db);
}

/* A writer with the lock expects its commit not to fail as busy. _i: whether it locks first. */
START_TEST(locking_writer_is_refused_when_it_begins)
{
    const pid_t owner = start_replicating(PRIMARY);
    sdb_db *db = share_open(0);
    sdb_sql *sql = share_connect(db);
    sdb_status status;

    sdb_sql_use_locks(sql);
    if (!_i) share_run(sql, "BEGIN");
    OK(sdb_share_lock(db, 0));
    signal_owner(owner, SIGSTOP);
    SAYS(begin_writing(sql, db, _i), SDB_BUSY, STOPPED);
    signal_owner(owner, SIGCONT);
    while ((status = begin_writing(sql, db, _i)) == SDB_BUSY) continue;
    OK(status);
    share_run(sql, "INSERT INTO t DEFAULT VALUES; COMMIT");
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM t"), 2);
    sdb_sql_close(sql);
    OK(sdb_close(db));
    signal_owner(owner, SIGKILL);
}
END_TEST

START_TEST(bypassing_guest_takes_over_from_a_killed_primary)
{
    const pid_t owner = start_replicating(PRIMARY);
    sdb_db *db;

    signal_owner(owner, SIGSTOP);
    db = share_open(0);
    signal_owner(owner, SIGKILL);
    kv_put_text(kv_keyspace(db, "k"), "k", "1");
    kv_expect(kv_keyspace(db, "k"), "k", "1");
    OK(sdb_close(db));
}
END_TEST

/* The file lacks the receipt, but the owner may still log the commit. */
START_TEST(accepted_commit_of_a_stopped_primary_is_in_doubt)
{
    const pid_t owner = start_replicating(PRIMARY);
    const sdb_options options = bypass_options();
    sdb_db *db;

    OK(sdb_open(share_path, &options, &db));
    sdb_share_set_timeout(db, 1);
    SAYS(sdb_merge(NULL, kv_keyspace(db, "k"), SDB_MERGE_USER, TEXT("k"), TEXT("1")), SDB_IO,
         "may or may not");
    kv_expect(kv_keyspace(db, "k"), "k", "0");
    OK(sdb_close(db));
    ck_assert_int_eq(waitpid(owner, NULL, WUNTRACED), owner);
    signal_owner(owner, SIGKILL);
}
END_TEST

START_TEST(open_sql_transaction_reads_on_after_a_replica)
{
    const sdb_options options = share_options(0);
    sdb_db *owner = open_replicated(REPLICA, &options), *db = share_open(0);
    sdb_sql *sql = share_connect(db);

    share_run(sql, "BEGIN; SELECT * FROM t");
    OK(sdb_close(owner));
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM t"), 1);
    IS(sdb_sql_exec(sql, "INSERT INTO t VALUES (2); COMMIT", NULL, NULL), SDB_READONLY);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

START_TEST(owner_can_be_deposed_after_a_detach)
{
    sdb_db *db = share_open(0);

    OK(sdb_replication_detach(db));
    ck_assert(sdb__write_lease_revoke(db->io->lease.state));
    OK(sdb_close(db));
}
END_TEST

static void *begin_reader(void *db)
{
    return kv_begin(db, SDB_TXN_READ);
}

static void await_requests(struct host *host, unsigned count)
{
    for (bool is_reached = false; !is_reached; sdb__clock_sleep_ns(SDB_MS_NS)) {
        (void)pthread_mutex_lock(&host->mutex);
        is_reached = host->running == count;
        (void)pthread_mutex_unlock(&host->mutex);
    }
}

/* One thread gives up on the owner, which then answers another. Its snapshot has a time. */
START_TEST(a_transaction_that_begins_during_the_start_of_a_bypass_can_read)
{
    sdb_db *owner = share_open(0);

    OK(sdb_put_expiring(NULL, kv_keyspace(owner, "k"), TEXT("k"), TEXT("0"),
                        2 * sdb__clock_unix_ms()));
    sdb_db *db = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    struct guest *guest = db->guest;
    pthread_t thread;
    void *txn;

    await_requests(owner->host, 0);
    (void)pthread_mutex_lock(&owner->snapshot_lock);
    ck_assert_int_eq(pthread_create(&thread, NULL, begin_reader, db), 0);
    await_requests(owner->host, 1);
    guest->member.silent_token = guest->link.address.token;
    sdb__guest_disconnect(guest, guest->epoch);
    OK(sdb__guest_connect(guest));
    (void)pthread_mutex_unlock(&owner->snapshot_lock);
    ck_assert_int_eq(pthread_join(thread, &txn), 0);
    kv_expect_in(txn, keyspace, "k", "0");
    sdb_txn_abort(txn);
    OK(sdb_close(db));
    OK(sdb_close(owner));
}
END_TEST

TCase *share_bypass_case(void)
{
    TCase *tcase = share_case("bypass");

    tcase_add_loop_test(tcase, reads_go_on_and_writes_are_refused, 0, 4);
    tcase_add_loop_test(tcase, snapshots_outlast_a_bypass, 0, 2);
    tcase_add_loop_test(tcase, locking_writer_is_refused_when_it_begins, 0, 2);
    tcase_add_test(tcase, bypassing_guest_takes_over_from_a_killed_primary);
    tcase_add_test(tcase, accepted_commit_of_a_stopped_primary_is_in_doubt);
    tcase_add_test(tcase, open_sql_transaction_reads_on_after_a_replica);
    tcase_add_test(tcase, owner_can_be_deposed_after_a_detach);
    tcase_add_test(tcase, a_transaction_that_begins_during_the_start_of_a_bypass_can_read);
    return tcase;
}
