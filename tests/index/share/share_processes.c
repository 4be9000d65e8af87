/* SPDX-License-Identifier: Apache-2.0 */
/* share_processes.c: an owner in another process that is killed or stopped at a chosen moment. */
#include <errno.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/share/share_host.h"
#include "tests/index/share/share_fixture.h"

enum { APPEND = SDB_MERGE_USER };
enum moment { NEVER, BEFORE_LOG, AFTER_ACCEPT, AFTER_LOG };

/* Set only in the owner: when the first merge makes it send itself a signal. */
static struct {
    sdb_db *db;
    enum moment moment;
    int signal;
    bool is_in_call;         /* it cannot be deposed */
    _Atomic uint64_t commit; /* that is held up */
} trap;

/* Runs under commit_lock, before the commit is accepted. */
static sdb_status append(void *context, const sdb_slice *old, const sdb_slice *operand,
                         sdb_merge_result *result)
{
    const enum moment moment = trap.moment;

    (void)context;
    trap.moment = NEVER;
    if (moment == AFTER_ACCEPT) (void)sdb__channel_accept(&trap.db->host->peers->channel);
    if (moment == BEFORE_LOG || moment == AFTER_ACCEPT) (void)raise(trap.signal);
    if (moment == AFTER_LOG) { /* this thread will block on the mutex once the commit is visible */
        (void)pthread_mutex_lock(&trap.db->host->mutex);
        trap.commit = trap.db->last_commit + 1;
    }
    if (old && sdb_merge_emit(result, old->data, old->size) != SDB_OK) return SDB_NOMEM;
    return sdb_merge_emit(result, operand->data, operand->size);
}

static sdb_db *open_with_operator(void)
{
    static const sdb_merge_operator operators[] = {{APPEND, append, NULL}};
    sdb_options options = share_options(0);
    sdb_db *db;

    options.merge_operators = operators;
    options.merge_operator_count = 1;
    OK(sdb_open(share_path, &options, &db));
    return db;
}

/* Returns once the child owns the database, in which k has the value "0". */
static pid_t start_owner(enum moment moment, int signal)
{
    char byte = 0;
    int ready[2];
    pid_t pid;

    ck_assert_int_eq(pipe(ready), 0);
    pid = fork();
    ck_assert_int_ge(pid, 0);
    if (pid == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        trap.db = open_with_operator();
        kv_put_text(kv_keyspace(trap.db, "k"), "k", "0");
        if (trap.is_in_call && !sdb__share_hold(trap.db)) _exit(1);
        trap.moment = moment;
        trap.signal = signal;
        if (write(ready[1], &byte, 1) != 1) _exit(1);
        while (!trap.commit || sdb__snapshot_visible(trap.db) < trap.commit)
            sdb__clock_sleep_ns(SDB_MS_NS);
        if (sdb_sync(trap.db) == SDB_OK) (void)raise(signal);
        _exit(1);
    }
    (void)close(ready[1]);
    ck_assert_int_eq(read(ready[0], &byte, 1), 1);
    (void)close(ready[0]);
    return pid;
}

static void end_owner(pid_t pid)
{
    ck_assert_int_eq(kill(pid, SIGKILL), 0);
    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}

static sdb_status append_in_txn(sdb_db *db, sdb_keyspace *keyspace)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_merge(txn, keyspace, APPEND, TEXT("k"), TEXT("1")));
    return sdb_txn_commit(txn);
}

/* _i: the moment, and whether it is a batch. */
START_TEST(commit_in_flight_is_made_once)
{
    const enum moment moment = _i % 2 ? AFTER_LOG : BEFORE_LOG;
    const bool is_batch = _i / 2;
    const pid_t owner = start_owner(moment, SIGKILL);
    sdb_db *db = open_with_operator();
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    kv_put_text(keyspace, "earlier", "receipt");
    IS(is_batch ? sdb_merge(NULL, keyspace, APPEND, TEXT("k"), TEXT("1"))
                : append_in_txn(db, keyspace), SDB_OK);
    kv_expect(keyspace, "k", "01");
    end_owner(owner);
    OK(sdb_close(db));
}
END_TEST

/* The thread that serves the guest stops in the middle of its commit, and later goes on. */
START_TEST(commit_of_a_deposed_owner_is_made_once)
{
    const pid_t owner = start_owner(_i ? AFTER_LOG : BEFORE_LOG, SIGSTOP);
    sdb_db *db = open_with_operator();

    OK(append_in_txn(db, kv_keyspace(db, "k")));
    ck_assert_int_eq(kill(owner, SIGCONT), 0);
    kv_check_sound(db);
    OK(sdb_close(db));
    db = open_with_operator();
    kv_expect(kv_keyspace(db, "k"), "k", "01");
    end_owner(owner);
    OK(sdb_close(db));
}
END_TEST

/* The stopped owner could still add the commit to the log, which its successor cannot replace. */
START_TEST(commit_is_in_doubt_while_a_full_disk_keeps_the_old_log)
{
    const pid_t owner = start_owner(AFTER_ACCEPT, SIGSTOP);
    sdb_db *db = open_with_operator();
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    struct rlimit limit;
    sdb_status status;

    (void)signal(SIGXFSZ, SIG_IGN);
    ck_assert_int_eq(getrlimit(RLIMIT_FSIZE, &limit), 0);
    (void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){8 * (rlim_t)KIB, limit.rlim_max});
    status = sdb_merge(NULL, keyspace, APPEND, TEXT("k"), TEXT("1"));
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    SAYS(status, SDB_IO, "may or may not");
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "too full"));
    OK(append_in_txn(db, keyspace));
    kv_expect(keyspace, "k", "01");
    end_owner(owner);
    OK(sdb_close(db));
}
END_TEST

static pid_t start_owner_in_a_call(enum moment moment)
{
    pid_t pid;

    trap.is_in_call = true;
    pid = start_owner(moment, SIGSTOP);
    trap.is_in_call = false;
    return pid;
}

/* A commit that was withdrawn is not made when the owner continues. */
START_TEST(stopped_owner_gives_a_timeout_with_its_pid)
{
    const pid_t owner = start_owner_in_a_call(_i ? AFTER_LOG : BEFORE_LOG);
    sdb_db *db = open_with_operator();
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    char pid[32];

    (void)snprintf(pid, sizeof pid, "process %ld,", (long)owner);
    sdb_share_set_timeout(db, 1);
    SAYS(append_in_txn(db, keyspace), _i ? SDB_IO : SDB_BUSY, pid);
    if (!_i) ck_assert_int_eq(sdb_errno(), ETIMEDOUT);
    if (_i) ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "may or may not"));
    sdb_share_set_timeout(db, 0);
    ck_assert_int_eq(waitpid(owner, NULL, WUNTRACED), owner);
    ck_assert_int_eq(kill(owner, SIGCONT), 0);
    kv_expect(keyspace, "k", _i ? "01" : "0");
    end_owner(owner);
    OK(sdb_close(db));
}
END_TEST

static void *continue_owner_later(void *owner)
{
    sdb__clock_sleep_ns(800 * SDB_MS_NS); /* so that the writer has begun to wait */
    (void)kill(*(pid_t *)owner, SIGCONT);
    return NULL;
}

START_TEST(readers_pass_an_owner_that_is_stopped_in_a_call_and_writers_wait)
{
    pid_t owner = start_owner_in_a_call(BEFORE_LOG);
    sdb_db *db = open_with_operator(), *newcomer;
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *old = kv_begin(db, SDB_TXN_READ);
    pthread_t thread;

    sdb_share_set_timeout(db, 1);
    IS(append_in_txn(db, keyspace), SDB_BUSY);
    ck_assert_int_eq(waitpid(owner, NULL, WUNTRACED), owner);
    kv_expect_in(old, keyspace, "k", "0");
    kv_expect(keyspace, "k", "0");
    newcomer = open_with_operator();
    kv_expect(kv_keyspace(newcomer, "k"), "k", "0");
    sdb_share_set_timeout(db, 100000);
    ck_assert_int_eq(pthread_create(&thread, NULL, continue_owner_later, &owner), 0);
    OK(append_in_txn(db, keyspace));
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    kv_expect(kv_keyspace(newcomer, "k"), "k", "01");
    kv_expect_in(old, keyspace, "k", "0");
    sdb_txn_abort(old);
    end_owner(owner);
    OK(sdb_close(newcomer));
    OK(sdb_close(db));
}
END_TEST

START_TEST(open_transactions_go_on)
{
    const pid_t owner = start_owner(NEVER, 0);
    sdb_db *db = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *old = kv_begin(db, SDB_TXN_READ), *current, *writer;

    kv_put_text(keyspace, "k", "1");
    current = kv_begin(db, SDB_TXN_READ);
    writer = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_put(writer, keyspace, TEXT("k"), TEXT("2")));
    end_owner(owner);
    OK(sdb_txn_commit(writer));
    kv_expect_in(current, keyspace, "k", "1");
    kv_expect_in(old, keyspace, "k", "0");
    sdb_txn_abort(old);
    sdb_txn_abort(current);
    OK(sdb_close(db));
}
END_TEST

START_TEST(sql_rolls_back_and_goes_on_without_the_owner)
{
    const pid_t owner = start_owner(NEVER, 0);
    sdb_db *db = share_open(0), *other_db = share_open(0);
    sdb_sql *sql = share_connect(db), *other = share_connect(other_db);

    share_run(sql, "CREATE TABLE t(a); BEGIN; CREATE TABLE lost(a); INSERT INTO lost VALUES (1)");
    end_owner(owner);
    share_run(other, "CREATE TABLE u(b); INSERT INTO u VALUES (2)");
    IS(sdb_sql_exec(sql, "SELECT * FROM t; COMMIT", NULL, NULL), SDB_CONFLICT);
    if (sdb_sql_txn(sql)) share_run(sql, "ROLLBACK");
    ck_assert_int_eq(share_number(sql, "SELECT b FROM u"), 2);
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM sqlite_schema"), 2);
    sdb_sql_close(sql);
    sdb_sql_close(other);
    OK(sdb_close(db));
    OK(sdb_close(other_db));
}
END_TEST

/* As a server does that loads its application before it forks. */
START_TEST(forked_child_is_a_guest_and_holds_nothing_of_its_parent)
{
    sdb_db *db = share_open(0), *guest = share_open(0);
    int done[2], status;
    char byte = 0;
    pid_t child;

    ck_assert_int_eq(pipe(done), 0);
    child = fork();
    if (child == 0) {
        sdb_db *own = share_open(0);

        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        kv_put_text(kv_keyspace(own, "k"), "child", "was here");
        if (!sdb_share_is_guest(own) || sdb_close(own) != SDB_OK || sdb_close(guest) != SDB_OK ||
            write(done[1], &byte, 1) != 1)
            _exit(1);
        for (;;) (void)pause();
    }
    (void)close(done[1]);
    ck_assert_int_eq(read(done[0], &byte, 1), 1);
    OK(sdb_close(db));
    kv_expect(kv_keyspace(guest, "k"), "child", "was here");
    OK(sdb_close(guest));
    OK(sdb_open(share_path, NULL, &db));
    OK(sdb_close(db));
    ck_assert_int_eq(waitpid(child, &status, WNOHANG), 0);
    end_owner(child);
}
END_TEST

TCase *share_process_case(void)
{
    TCase *tcase = share_case("processes");

    tcase_add_loop_test(tcase, commit_in_flight_is_made_once, 0, 4);
    tcase_add_loop_test(tcase, commit_of_a_deposed_owner_is_made_once, 0, 2);
    tcase_add_loop_test(tcase, stopped_owner_gives_a_timeout_with_its_pid, 0,
                        (int)suite_count(1, 2));
    tcase_add_test(tcase, commit_is_in_doubt_while_a_full_disk_keeps_the_old_log);
    tcase_add_test(tcase, readers_pass_an_owner_that_is_stopped_in_a_call_and_writers_wait);
    tcase_add_test(tcase, open_transactions_go_on);
    tcase_add_test(tcase, sql_rolls_back_and_goes_on_without_the_owner);
    tcase_add_test(tcase, forked_child_is_a_guest_and_holds_nothing_of_its_parent);
    return tcase;
}
