/* SPDX-License-Identifier: Apache-2.0 */
/* test_bridge_waits.c: bridge_on_wait. A second handle of the file stands for another process. */
#include <pthread.h>
#include <sdb/share.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/wait_observer.h"
#include "index/kv/share/share_host.h"
#include "sql-lite-frontend/sqlite3/bridge.h"
#include "tests/sql/sqlite3/shim_fixture.h"

#define MUST(call) ck_assert_int_eq(call, SDB_OK)

enum { FOREVER_MS = 600000, CANCELLING_CALL = 3 };

static char folder[32], path[64];
static sqlite3 *db, *peer;
static sdb_db *other;

static sqlite3 *open_connection(void)
{
    sqlite3 *opened;

    OK(sqlite3_open(path, &opened));
    OK(sqlite3_busy_timeout(opened, FOREVER_MS));
    return opened;
}

static sdb_db *open_handle(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *opened;

    options.flags = SDB_OPEN_SHARED;
    MUST(sdb_open(path, &options, &opened));
    return opened;
}

static void setup(void)
{
    bridge_init();
    (void)snprintf(folder, sizeof folder, "bridge-waits-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/db", folder);
    db = open_connection();
    peer = open_connection();
    RUN(db, "PRAGMA synchronous = OFF; CREATE TABLE t(n)");
    other = open_handle();
}

static void teardown(void)
{
    MUST(sdb_close(other));
    OK(sqlite3_close(peer));
    OK(sqlite3_close(db));
    ck_assert_int_eq(unlink(path), 0);
    ck_assert_int_eq(rmdir(folder), 0);
}

/* ---- threads that wait -------------------------------------------------------------------- */

struct waiter {
    pthread_t thread;
    atomic_int calls;
    atomic_bool cancels;
    sdb_db *handle;
    int result;
};

static int count_call(void *context)
{
    struct waiter *waiter = context;

    waiter->calls++;
    return waiter->cancels;
}

static void await_calls(const struct waiter *waiter, int count)
{
    for (count += waiter->calls; waiter->calls < count;) sdb__clock_sleep_ns(SDB_MS_NS);
}

static void start_waiter(struct waiter *waiter, void *(*body)(void *))
{
    ck_assert_int_eq(pthread_create(&waiter->thread, NULL, body, waiter), 0);
    await_calls(waiter, 1);
}

static int join_waiter(const struct waiter *waiter)
{
    ck_assert_int_eq(pthread_join(waiter->thread, NULL), 0);
    return waiter->result;
}

static void *commit_on_peer(void *context)
{
    struct waiter *waiter = context;

    bridge_on_wait(peer, count_call, waiter);
    OK(bridge_begin_concurrent(peer, false));
    waiter->result = sqlite3_exec(peer, "INSERT INTO t VALUES (0); COMMIT", NULL, NULL, NULL);
    return NULL;
}

static void *take_priority(void *unused)
{
    bridge_request_priority(1, FOREVER_MS);
    OK(bridge_begin_concurrent(peer, false));
    return unused;
}

/* ---- each kind of write behind each kind of lock ------------------------------------------ */

enum obstacle { WRITER, EXCLUSION, PRIORITY, FILE_LOCK, QUEUING_COMMITTER, LONG_TURN, OBSTACLES };
enum way { AUTOCOMMIT, IMMEDIATE, CONCURRENT, CALL, WITH_PRIORITY, WAYS };

static void raise_obstacle(enum obstacle obstacle, struct waiter *helper)
{
    if (obstacle == WRITER) RUN(peer, "BEGIN IMMEDIATE");
    if (obstacle == EXCLUSION)
        RETURNS(peer, "PRAGMA locking_mode = EXCLUSIVE; INSERT INTO t VALUES (0)", "exclusive");
    if (obstacle == PRIORITY) {
        ck_assert_int_eq(pthread_create(&helper->thread, NULL, take_priority, NULL), 0);
        (void)join_waiter(helper);
    }
    if (obstacle >= FILE_LOCK) MUST(sdb_share_lock(other, 0));
    if (obstacle == QUEUING_COMMITTER) start_waiter(helper, commit_on_peer);
    if (obstacle == LONG_TURN) {
        ck_assert(sdb__long_turn_add(sdb__writing_member(other)));
        sdb_share_unlock(other);
    }
}

static void remove_obstacle(enum obstacle obstacle, const struct waiter *helper)
{
    if (obstacle == WRITER || obstacle == PRIORITY) RUN(peer, "ROLLBACK");
    if (obstacle == EXCLUSION) RETURNS(peer, "PRAGMA locking_mode = NORMAL", "normal");
    if (obstacle >= FILE_LOCK) sdb_share_unlock(other);
    if (obstacle == QUEUING_COMMITTER) OK(join_waiter(helper));
    if (obstacle == LONG_TURN) sdb__long_turn_remove(sdb__writing_member(other));
}

static sdb_status insert_row(const struct bridge_scope *scope, void *unused)
{
    return sdb_sql_exec(scope->sql, "INSERT INTO t VALUES (1)", NULL, unused);
}

static int write_row(enum way way)
{
    sdb_status status;
    int code = SQLITE_OK;

    if (way == CALL) return bridge_call(db, BRIDGE_WRITE_TXN, insert_row, NULL, &status);
    if (way == WITH_PRIORITY) bridge_request_priority(1, FOREVER_MS);
    if (way == IMMEDIATE) code = sqlite3_exec(db, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    else if (way != AUTOCOMMIT) code = bridge_begin_concurrent(db, false);
    if (code == SQLITE_OK) code = sqlite3_exec(db, "INSERT INTO t VALUES (1)", NULL, NULL, NULL);
    if (code == SQLITE_OK && way != AUTOCOMMIT) code = sqlite3_exec(db, "COMMIT", NULL, NULL, NULL);
    if (!sqlite3_get_autocommit(db)) RUN(db, "ROLLBACK");
    return code;
}

static int cancel_once(void *calls)
{
    return ++*(int *)calls == CANCELLING_CALL;
}

START_TEST(a_cancelled_wait_changes_nothing_and_keeps_no_lock)
{
    const enum obstacle obstacle = (enum obstacle)(_i / WAYS);
    const enum way way = (enum way)(_i % WAYS);
    const bool waits = obstacle != LONG_TURN || (way != CONCURRENT && way != CALL);
    struct waiter helper = {0};
    int calls = 0;

    bridge_on_wait(db, cancel_once, &calls);
    raise_obstacle(obstacle, &helper);
    ck_assert_int_eq(write_row(way), waits ? SQLITE_INTERRUPT : SQLITE_OK);
    ck_assert_int_eq(calls, waits ? CANCELLING_CALL : 0);
    remove_obstacle(obstacle, &helper);
    MUST(sdb_share_lock(other, 0));
    sdb_share_unlock(other);
    RUN(peer, "INSERT INTO t VALUES (0)");
    OK(write_row(way));
    RETURNS(db, "SELECT sum(n) FROM t", waits ? "1" : "2");
}
END_TEST

START_TEST(an_observed_wait_still_times_out)
{
    struct waiter waiter = {0};

    bridge_on_wait(db, count_call, &waiter);
    OK(sqlite3_busy_timeout(db, 20));
    raise_obstacle(_i ? FILE_LOCK : WRITER, &waiter);
    ck_assert_int_eq(write_row(AUTOCOMMIT), SQLITE_BUSY);
    remove_obstacle(_i ? FILE_LOCK : WRITER, &waiter);
}
END_TEST

START_TEST(a_commit_times_out_behind_a_thread_with_a_longer_timeout)
{
    struct waiter committer = {0};

    raise_obstacle(QUEUING_COMMITTER, &committer);
    OK(sqlite3_busy_timeout(db, 20));
    ck_assert_int_eq(write_row(CONCURRENT), SQLITE_BUSY);
    remove_obstacle(QUEUING_COMMITTER, &committer);
    RETURNS(db, "SELECT n FROM t", "0");
}
END_TEST

/* ---- the queue of the write lock ---------------------------------------------------------- */

static void *take_file_lock(void *context)
{
    struct waiter *waiter = context;
    struct wait_observer observer = {count_call, .context = waiter};

    (void)sdb__wait_observe(&observer);
    waiter->result = sdb_share_lock(waiter->handle, FOREVER_MS);
    sdb_share_unlock(waiter->handle);
    (void)sdb__wait_observe(NULL);
    return NULL;
}

START_TEST(the_queue_goes_on_when_any_waiter_leaves)
{
    enum { WAITERS = 4 };
    struct waiter waiters[WAITERS] = {0};

    MUST(sdb_share_lock(other, 0));
    for (int i = 0; i < WAITERS; i++) {
        waiters[i].handle = open_handle();
        start_waiter(&waiters[i], take_file_lock);
    }
    waiters[_i].cancels = true;
    ck_assert_int_eq(join_waiter(&waiters[_i]), SDB_CANCELLED);
    sdb_share_unlock(other);
    for (int i = 0; i < WAITERS; i++) {
        if (i != _i) MUST(join_waiter(&waiters[i]));
        MUST(sdb_close(waiters[i].handle));
    }
    ck_assert_uint_eq(sdb__writing_member(other)->board->lock.senior, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("bridge_waits");
    TCase *cases = tcase_create("bridge_waits");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_cancelled_wait_changes_nothing_and_keeps_no_lock, 0,
                        OBSTACLES * WAYS);
    tcase_add_loop_test(cases, an_observed_wait_still_times_out, 0, 2);
    tcase_add_test(cases, a_commit_times_out_behind_a_thread_with_a_longer_timeout);
    tcase_add_loop_test(cases, the_queue_goes_on_when_any_waiter_leaves, 0, 3);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
