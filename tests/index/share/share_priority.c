/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_priority.c: a retried transaction commits beside a writer that is always faster, and a job
 * outlasts the write lock.
 *
 * In each attempt, a *rival* writes the same data on another thread. The attempt goes on when the
 * rival has committed or waits for priority, so no outcome depends on timing.
 */
#include <pthread.h>
#include <sdb/function.h>
#include <sdb/locking.h>
#include <sdb/replication.h>
#include <sdb/scheduler.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/priority_wait.h"
#include "tests/index/share/share_fixture.h"

enum { ATTEMPTS_MAX = 17, POLL_NS = 100000 };
#define LONG_LEASE_NS (3600000 * SDB_MS_NS)

enum layout { ONE_HANDLE, RIVAL_IS_GUEST, RIVAL_IS_OWNER, BOTH_TAKE_TURNS, LAYOUTS };
enum rival_kind { LONE_PUT, TRANSACTION, SQL_TRANSACTION, SQL_WITH_LOCK };

static struct {
    sdb_db *db, *rival_db;
    enum rival_kind kind;
    pthread_t threads[ATTEMPTS_MAX];
    unsigned attempts;
    _Atomic unsigned rival_commits;
} race;

static void open_race(enum layout layout, enum rival_kind kind)
{
    const unsigned flags = layout == BOTH_TAKE_TURNS ? SDB_OPEN_TAKE_TURNS : 0;
    sdb_options options = share_options(flags);
    sdb_db *first;

    if (layout == ONE_HANDLE) options.flags = 0;
    OK(sdb_open(share_path, &options, &first));
    sdb_db *second = layout == ONE_HANDLE ? first : share_open(flags);

    race.db = layout == RIVAL_IS_OWNER ? second : first;
    race.rival_db = layout == RIVAL_IS_OWNER ? first : second;
    race.kind = kind;
    race.attempts = 0;
    race.rival_commits = 0;
    kv_put_text(kv_keyspace(race.db, "data"), "key", "first");
}

static void close_race(void)
{
    sdb_db *guest = sdb_share_is_guest(race.db) ? race.db : race.rival_db;
    sdb_db *owner = guest == race.db ? race.rival_db : race.db;

    if (guest != owner) OK(sdb_close(guest));
    OK(sdb_close(owner));
}

/* The transactions are not retried, and must not fail. */
static void *run_rival(void *unused)
{
    sdb_db *db = race.rival_db;

    if (race.kind == LONE_PUT || race.kind == TRANSACTION) {
        sdb_txn *txn = race.kind == LONE_PUT ? NULL : kv_begin(db, SDB_TXN_WRITE);

        OK(sdb_put(txn, kv_keyspace(db, "data"), TEXT("key"), TEXT("rival")));
        if (txn) OK(sdb_txn_commit(txn));
    } else {
        sdb_sql *sql = share_connect(db);

        if (race.kind == SQL_WITH_LOCK) {
            sdb_sql_use_locks(sql);
            OK(sdb_sql_admit(sql, db, SDB_USE_WRITE));
            OK(sdb_share_lock(db, 60000));
        }
        share_run(sql, "BEGIN; UPDATE t SET n = n + 1; COMMIT");
        sdb_share_unlock(db);
        sdb_sql_close(sql);
    }
    race.rival_commits++;
    return unused;
}

static void start_rival(void)
{
    ck_assert_uint_lt(race.attempts, ATTEMPTS_MAX);
    ck_assert_uint_eq(race.rival_commits, race.attempts);
    /* Adds an hour to the lease, which might otherwise expire on a busy machine. */
    if (sdb__priority_is_taken(race.db)) priority_of(race.db)->state += UINT64_C(1) << 40;
    ck_assert_int_eq(pthread_create(&race.threads[race.attempts++], NULL, run_rival, NULL), 0);
    while (race.rival_commits < race.attempts && !priority_of(race.db)->waiters)
        sdb__clock_sleep_ns(POLL_NS);
}

static void join_rivals(void)
{
    for (unsigned i = 0; i < race.attempts; i++)
        ck_assert_int_eq(pthread_join(race.threads[i], NULL), 0);
    ck_assert_uint_eq(race.rival_commits, race.attempts);
    ck_assert(!sdb__priority_is_taken(race.db));
}

static sdb_status write_beside_rival(sdb_txn *txn, void *unused)
{
    (void)unused;
    start_rival();
    OK(sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("done"), TEXT("yes")));
    return sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("long"));
}

START_TEST(txn_run_commits_and_the_rival_follows)
{
    open_race((enum layout)(_i % LAYOUTS), _i / LAYOUTS ? TRANSACTION : LONE_PUT);
    OK(sdb_txn_run(race.db, SDB_TXN_WRITE, write_beside_rival, NULL, 0));
    join_rivals();
    ck_assert_uint_gt(race.attempts, 1);
    kv_expect(kv_keyspace(race.db, "data"), "done", "yes");
    kv_expect(kv_keyspace(race.db, "data"), "key", "rival");
    close_race();
}
END_TEST

static sdb_status meet_rival(sdb_call *call)
{
    start_rival();
    sdb_give_int(call, 1000);
    return SDB_OK;
}

static sdb_status define_rival(void *unused, sdb_sql *sql)
{
    (void)unused;
    return sdb_sql_define(sql, &(sdb_function){sizeof(sdb_function), "rival", 0,
                                               .each = meet_rival});
}

static void create_counter(void)
{
    sdb_sql *sql = share_connect(race.db);

    share_run(sql, "CREATE TABLE t(n); INSERT INTO t VALUES (0)");
    sdb_sql_close(sql);
}

static int64_t read_counter(void)
{
    sdb_sql *sql = share_connect(race.db);
    const int64_t n = share_number(sql, "SELECT n FROM t");

    sdb_sql_close(sql);
    return n;
}

/* The last iteration has the table in an attached file. */
START_TEST(autocommit_statement_commits_once)
{
    sdb_sql *sql;
    sdb_db *main_db = NULL;

    open_race(_i == LAYOUTS ? RIVAL_IS_GUEST : (enum layout)_i,
              _i == BOTH_TAKE_TURNS ? SQL_WITH_LOCK : SQL_TRANSACTION);
    create_counter();
    if (_i == LAYOUTS) {
        const sdb_options options = share_options(0);
        char text[400];

        OK(sdb_open(kv_in(&share_folder, "main.sdb"), &options, &main_db));
        sql = share_connect(main_db);
        (void)snprintf(text, sizeof text, "ATTACH '%s' AS other", share_path);
        share_run(sql, text);
    } else {
        sql = share_connect(race.db);
    }
    OK(define_rival(NULL, sql));
    share_run(sql, "UPDATE t SET n = n + rival()");
    join_rivals();
    sdb_sql_close(sql);
    if (main_db) OK(sdb_close(main_db));
    ck_assert_int_eq(read_counter(), 1000 + race.attempts);
    close_race();
}
END_TEST

static sdb_txn *begin_with_priority(sdb_db *db, uint64_t lease_ns)
{
    sdb_txn *txn;

    (void)sdb__priority_request((struct priority_request){.lease_ns = lease_ns});
    txn = kv_begin(db, SDB_TXN_WRITE);
    ck_assert(sdb__txn_has_priority(txn));
    return txn;
}

static void *read_key(void *unused)
{
    sdb_sql *sql = share_connect(race.rival_db);

    kv_expect(kv_keyspace(race.rival_db, "data"), "key", "first");
    share_run(sql, "BEGIN; SELECT * FROM t; COMMIT");
    sdb_sql_close(sql);
    return unused;
}

START_TEST(readers_and_the_holders_own_thread_do_not_wait)
{
    pthread_t reader;

    open_race((enum layout)_i, LONE_PUT);
    create_counter();
    sdb_txn *txn = begin_with_priority(race.db, LONG_LEASE_NS);

    ck_assert_int_eq(pthread_create(&reader, NULL, read_key, NULL), 0);
    ck_assert_int_eq(pthread_join(reader, NULL), 0);
    for (race.kind = LONE_PUT; race.kind <= SQL_WITH_LOCK; race.kind++) run_rival(NULL);
    ck_assert(sdb__priority_is_taken(race.db));
    sdb_txn_abort(txn);
    ck_assert(!sdb__priority_is_taken(race.db));
    close_race();
}
END_TEST

START_TEST(a_transaction_with_buffered_rows_keeps_its_snapshot)
{
    open_race(ONE_HANDLE, LONE_PUT);
    create_counter();
    sdb_sql *sql = share_connect(race.db), *other = share_connect(race.db);

    share_run(sql, "CREATE TABLE s(time TIMESTAMP, v REAL) ENGINE = SERIES; "
                   "BEGIN; INSERT INTO s VALUES('2024-01-01', 1)");
    share_run(other, "ALTER TABLE s ADD COLUMN w REAL");
    sdb_txn *holder = begin_with_priority(race.db, LONG_LEASE_NS);

    share_run(sql, "UPDATE t SET n = 1");
    sdb_txn_abort(holder);
    IS(sdb_sql_exec(sql, "COMMIT", NULL, NULL), SDB_CONFLICT);
    sdb_sql_close(other);
    sdb_sql_close(sql);
    close_race();
}
END_TEST

START_TEST(a_writer_that_the_holder_waits_for_goes_on_after_the_lease)
{
    pthread_t writer;

    open_race((enum layout)_i, TRANSACTION);
    sdb_txn *txn = begin_with_priority(race.db, SDB_MS_NS);

    ck_assert_int_eq(pthread_create(&writer, NULL, run_rival, NULL), 0);
    ck_assert_int_eq(pthread_join(writer, NULL), 0);
    sdb_txn *next = begin_with_priority(race.rival_db, LONG_LEASE_NS);

    OK(sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("late")));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    ck_assert(sdb__priority_is_taken(race.db)); /* the late end has not ended the next one's */
    sdb_txn_abort(next);
    close_race();
}
END_TEST

static void *commit_when_awaited(void *unused)
{
    sdb_txn *txn = begin_with_priority(race.db, LONG_LEASE_NS);

    OK(sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("long")));
    race.rival_commits++;
    while (!priority_of(race.db)->waiters) sdb__clock_sleep_ns(POLL_NS);
    sdb__clock_sleep_ns(2 * SDB_MS_NS); /* longer than the waiter's timeout */
    OK(sdb_txn_commit(txn));
    return unused;
}

static sdb_status write_before_holder(sdb_txn *txn, void *unused)
{
    if (race.attempts++ == 0)
        ck_assert_int_eq(pthread_create(race.threads, NULL, commit_when_awaited, unused), 0);
    while (!race.rival_commits) sdb__clock_sleep_ns(POLL_NS);
    return sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("small"));
}

START_TEST(a_writer_that_has_given_way_is_retried_after_its_timeout)
{
    open_race(ONE_HANDLE, LONE_PUT);
    OK(sdb_txn_run(race.db, SDB_TXN_WRITE, write_before_holder, NULL, 1));
    ck_assert_int_eq(pthread_join(race.threads[0], NULL), 0);
    kv_expect(kv_keyspace(race.db, "data"), "key", "small");
    close_race();
}
END_TEST

static void *begin_on_own_thread(void *takes_lock)
{
    if (takes_lock) OK(sdb_share_lock(race.rival_db, 0));
    return begin_with_priority(race.rival_db, LONG_LEASE_NS);
}

/* Returns a transaction with priority that the calling thread has to wait for. */
static sdb_txn *begin_foreign_holder(bool takes_lock)
{
    pthread_t thread;
    void *txn = NULL;

    ck_assert_int_eq(pthread_create(&thread, NULL, begin_on_own_thread, takes_lock ? &race : NULL),
                     0);
    ck_assert_int_eq(pthread_join(thread, &txn), 0);
    return txn;
}

START_TEST(the_write_lock_keeps_its_timeout)
{
    open_race(RIVAL_IS_GUEST, LONE_PUT);
    sdb_sql *sql = share_connect(race.db);
    sdb_txn *holder = begin_foreign_holder(_i);

    sdb_sql_use_locks(sql);
    OK(sdb_sql_admit(sql, race.db, SDB_USE_WRITE));
    IS(sdb_share_lock(race.db, 1), _i ? SDB_BUSY : SDB_OK);
    ck_assert(sdb__priority_is_taken(race.db));
    sdb_txn_abort(holder);
    sdb_sql_close(sql);
    close_race();
}
END_TEST

/* Only a wait holds the expiry clock in these tests. */
static int is_waiting(void *unused)
{
    (void)unused;
    return race.db->expiry.holds != NULL;
}

/* It waits at its own commit, at a first write, at COMMIT, and for a priority of its own. */
START_TEST(a_waiting_statement_can_be_cancelled)
{
    static const char *const before[] = {"", "BEGIN", "BEGIN; UPDATE t SET n = 1", ""};
    static const char *const waiting[] = {"UPDATE t SET n = 1", "UPDATE t SET n = 1", "COMMIT",
                                          "BEGIN"};

    open_race(ONE_HANDLE, LONE_PUT);
    create_counter();
    sdb_sql *sql = share_connect(race.db);

    share_run(sql, before[_i]);
    sdb_txn *holder = begin_foreign_holder(false);

    if (_i == 3) (void)sdb__priority_request((struct priority_request){.lease_ns = SDB_MS_NS});
    sdb_sql_on_progress(sql, is_waiting, NULL);
    IS(sdb_sql_exec(sql, waiting[_i], NULL, NULL), SDB_CANCELLED);
    ck_assert(!is_waiting(NULL));
    sdb_sql_close(sql);
    sdb_txn_abort(holder);
    ck_assert_int_eq(read_counter(), 0);
    /* An abandoned ticket does not keep out a transaction that must not queue. */
    (void)sdb__priority_request((struct priority_request){LONG_LEASE_NS, .skips_queue = true});
    holder = kv_begin(race.db, SDB_TXN_WRITE);
    ck_assert(sdb__txn_has_priority(holder));
    sdb_txn_abort(holder);
    close_race();
}
END_TEST

static void ignore_outcome(void *unused, sdb_status status)
{
    (void)unused;
    (void)status;
}

START_TEST(an_asynchronous_commit_does_not_wait)
{
    open_race(ONE_HANDLE, LONE_PUT);
    sdb_txn *txn = kv_begin(race.db, SDB_TXN_WRITE), *holder = begin_foreign_holder(false);

    OK(sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("async")));
    OK(sdb_txn_commit_async(txn, ignore_outcome, NULL));
    ck_assert(sdb__priority_is_taken(race.db));
    sdb_txn_abort(holder);
    close_race();
}
END_TEST

static void *append_with_priority(void *letter)
{
    sdb_txn *txn = begin_with_priority(race.rival_db, LONG_LEASE_NS);
    sdb_keyspace *data = kv_keyspace(race.rival_db, "data");
    char text[16];
    sdb_slice old;

    OK(sdb_get(txn, data, TEXT("key"), &old));
    (void)snprintf(text, sizeof text, "%.*s%s", (int)old.size, (const char *)old.data,
                   (const char *)letter);
    OK(sdb_put(txn, data, TEXT("key"), kv_slice(text)));
    OK(sdb_txn_commit(txn));
    return NULL;
}

/* The second ticket is never claimed, as if its process had been killed in the queue. */
START_TEST(holders_follow_each_other_and_skip_a_lost_ticket)
{
    static char letter[] = "+";
    pthread_t threads[2];

    open_race(RIVAL_IS_GUEST, LONE_PUT);
    sdb_txn *txn = begin_with_priority(race.db, LONG_LEASE_NS);

    priority_of(race.db)->next_ticket++;
    for (unsigned i = 0; i < 2; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, append_with_priority, letter), 0);
    while (priority_of(race.db)->next_ticket < 4) sdb__clock_sleep_ns(POLL_NS);
    OK(sdb_put(txn, kv_keyspace(race.db, "data"), TEXT("key"), TEXT("a")));
    OK(sdb_txn_commit(txn));
    for (unsigned i = 0; i < 2; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    kv_expect(kv_keyspace(race.db, "data"), "key", "a++");
    close_race();
}
END_TEST

#ifndef __SANITIZE_THREAD__ /* which cannot follow a fork() of a process with threads */
START_TEST(priority_ends_with_its_process)
{
    sdb_db *db = share_open(0);
    sdb_keyspace *data = kv_keyspace(db, "data");
    const pid_t child = fork();
    int status;

    ck_assert_int_ge(child, 0);
    if (child == 0) {
        (void)sdb__priority_request((struct priority_request){.lease_ns = LONG_LEASE_NS});
        (void)!sdb_txn_begin(share_open(0), SDB_TXN_WRITE, &(sdb_txn *){NULL});
        (void)raise(SIGKILL);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert(sdb__priority_is_taken(db));
    kv_put_text(data, "key", "after");
    ck_assert(!sdb__priority_is_taken(db));
    OK(sdb_close(db));
}
END_TEST

static sdb_status refuse_to_wait(void *unused)
{
    (void)unused;
    return SDB_TIMEOUT;
}

START_TEST(a_parent_does_not_take_its_child_for_itself)
{
    sdb_db *db = share_open(0);
    sdb_status status;

    sdb_txn_abort(begin_with_priority(db, LONG_LEASE_NS));
    const pid_t child = fork();

    ck_assert_int_ge(child, 0);
    if (child == 0) {
        (void)sdb__priority_request((struct priority_request){.lease_ns = LONG_LEASE_NS});
        (void)!sdb_txn_begin(share_open(0), SDB_TXN_WRITE, &(sdb_txn *){NULL});
        (void)raise(SIGKILL);
    }
    ck_assert_int_eq(waitpid(child, NULL, 0), child);
    status = sdb__priority_await_before_lock(db, (struct priority_watch){refuse_to_wait, NULL});
    ck_assert_int_eq(status, SDB_TIMEOUT);
    OK(sdb_close(db));
}
END_TEST
#endif

/* A claim does not stop a write without a transaction. */
START_TEST(a_changed_keyspace_is_not_dropped_as_unchanged)
{
    open_race((enum layout)_i, LONE_PUT);
    sdb_keyspace *data = kv_keyspace(race.db, "data");
    sdb_txn *txn = kv_begin(race.db, SDB_TXN_READ);

    run_rival(NULL);
    SAYS(sdb__keyspace_drop_unchanged(data, txn->snapshot.commit, SDB_DURABILITY_DEFAULT),
         SDB_BUSY, "has written to it");
    sdb_txn_abort(txn);
    kv_expect(data, "key", "rival");
    txn = kv_begin(race.db, SDB_TXN_READ);
    OK(sdb__keyspace_drop_unchanged(data, txn->snapshot.commit, SDB_DURABILITY_DEFAULT));
    sdb_txn_abort(txn);
    close_race();
}
END_TEST

/* ---- jobs --------------------------------------------------------------------------------- */

static sdb_status lock_in_callback(const sdb_job_call *call);

static sdb_job_runner *schedule_job(sdb_job_kind kind, const char *target)
{
    static const sdb_job_callback callback = {"lock", lock_in_callback};
    const sdb_job_runner_options options = {sizeof options, &callback, 1, 0, define_rival, NULL};
    sdb_job_runner *runner;

    OK(sdb_job_schedule(race.db, NULL, "j", &(sdb_job){sizeof(sdb_job), .kind = kind,
                                                       .target = target, .max_attempts = 1}));
    OK(sdb_job_runner_open(race.db, &options, &runner));
    return runner;
}

static void expect_one_success(void)
{
    sdb_sql *sql = share_connect(race.db);

    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM job_history('j')"), 1);
    ck_assert_int_eq(share_number(sql, "SELECT successes FROM job_list('j')"), 1);
    sdb_sql_close(sql);
}

START_TEST(sql_job_commits_beside_the_rival)
{
    open_race(BOTH_TAKE_TURNS, SQL_WITH_LOCK);
    create_counter();
    sdb_job_runner *runner = schedule_job(SDB_JOB_SQL, "UPDATE t SET n = n + rival()");

    OK(sdb_job_runner_step(runner, 0));
    join_rivals();
    sdb_job_runner_close(runner);
    ck_assert_int_eq(read_counter(), 1000 + race.attempts);
    expect_one_success();
    close_race();
}
END_TEST

static void *unlock_after_timeout(void *unused)
{
    const struct turns *turns = &race.db->turns;

    for (unsigned waits = 0; waits < 2; waits++)
        for (const uint64_t since_ns = turns->since_ns; turns->since_ns == since_ns;)
            sdb__clock_sleep_ns(POLL_NS);
    sdb_share_unlock(race.rival_db);
    return unused;
}

static sdb_status lock_in_callback(const sdb_job_call *call)
{
    (void)call;
    OK(sdb_share_lock(race.rival_db, 0));
    ck_assert_int_eq(pthread_create(race.threads, NULL, unlock_after_timeout, NULL), 0);
    return SDB_OK;
}

/* The lock stops the commit of the first job, and a statement of the second. */
START_TEST(a_wait_for_the_write_lock_is_no_attempt)
{
    open_race(BOTH_TAKE_TURNS, LONE_PUT);
    create_counter();
    sdb_job_runner *runner =
        schedule_job(SDB_JOB_SQL, _i ? "CREATE INDEX i ON t(n); UPDATE t SET n = n + 1"
                                     : "UPDATE t SET n = n + 1");
    const uint64_t timeouts = sdb__turn_timeouts();

    sdb_share_set_timeout(race.db, 1);
    OK(sdb_share_lock(race.rival_db, 0));
    IS(sdb_job_runner_step(runner, 0), SDB_BUSY);
    ck_assert_uint_eq(sdb__turn_timeouts(), timeouts + 1); /* none for recording a failure */
    sdb_share_unlock(race.rival_db);
    sdb_job_runner_close(runner);
    OK(sdb_job_runner_open(race.db, NULL, &runner));
    OK(sdb_job_runner_step(runner, 0));
    sdb_job_runner_close(runner);
    ck_assert_int_eq(read_counter(), 1);
    expect_one_success();
    close_race();
}
END_TEST

START_TEST(a_callbacks_success_is_recorded_after_the_write_lock)
{
    open_race(BOTH_TAKE_TURNS, LONE_PUT);
    sdb_job_runner *runner = schedule_job(SDB_JOB_CALLBACK, "lock");

    sdb_share_set_timeout(race.db, 1);
    OK(sdb_job_runner_step(runner, 0));
    ck_assert_int_eq(pthread_join(race.threads[0], NULL), 0);
    sdb_job_runner_close(runner);
    expect_one_success();
    close_race();
}
END_TEST

TCase *share_priority_case(void)
{
    TCase *tcase = share_case("priority");

    tcase_add_loop_test(tcase, txn_run_commits_and_the_rival_follows, 0, 2 * LAYOUTS);
    tcase_add_loop_test(tcase, autocommit_statement_commits_once, 0, LAYOUTS + 1);
    tcase_add_loop_test(tcase, readers_and_the_holders_own_thread_do_not_wait, 0, LAYOUTS);
    tcase_add_loop_test(tcase, a_writer_that_the_holder_waits_for_goes_on_after_the_lease, 0, 2);
    tcase_add_test(tcase, a_writer_that_has_given_way_is_retried_after_its_timeout);
    tcase_add_loop_test(tcase, the_write_lock_keeps_its_timeout, 0, 2);
    tcase_add_loop_test(tcase, a_waiting_statement_can_be_cancelled, 0, 4);
    tcase_add_test(tcase, a_transaction_with_buffered_rows_keeps_its_snapshot);
    tcase_add_test(tcase, an_asynchronous_commit_does_not_wait);
    tcase_add_test(tcase, holders_follow_each_other_and_skip_a_lost_ticket);
#ifndef __SANITIZE_THREAD__
    tcase_add_test(tcase, priority_ends_with_its_process);
    tcase_add_test(tcase, a_parent_does_not_take_its_child_for_itself);
#endif
    tcase_add_loop_test(tcase, a_changed_keyspace_is_not_dropped_as_unchanged, 0, BOTH_TAKE_TURNS);
    tcase_add_test(tcase, sql_job_commits_beside_the_rival);
    tcase_add_loop_test(tcase, a_wait_for_the_write_lock_is_no_attempt, 0, 2);
    tcase_add_test(tcase, a_callbacks_success_is_recorded_after_the_write_lock);
    return tcase;
}
