/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_expiry.c: each kind of lease, with a renewal that waits behind another commit.
 *
 * The test's thread plays that commit by holding the commit lock, and it moves the clock. Every
 * lease lasts 1 s. It is renewed after half of that, and the renewal waits for 10 s.
 */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sdb/message_queue.h>
#include <sdb/scheduler.h>
#include <sdb/share.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/txn/commit.h"
#include "services/cluster/discovery/discovery.h"
#include "services/cluster/locks/locks.h"
#include "services/core/server_parts.h"
#include "services/core/token_store.h"
#include "tests/services/server/redis_fixture.h"

enum { LEASE_MS = 1000, WAIT_MS = 10000 };

static struct io *disk;

static void start_leases(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    disk = kv_disk(1);
    db = kv_open(disk, &options);
    kv_clock_ms = 1800000000000;
    sdb__db_set_clock(db, kv_tell_time);
    server_start(db, "auth = off\nresp.listen = 127.0.0.1:0");
}

static void finish_leases(void)
{
    server_finish();
    sdb__io_free(disk);
}

static void hold_commit(bool is_large)
{
    sdb__commit_lock(served.db);
    if (is_large) sdb__commit_note_large(served.db);
}

static void release_commit(void)
{
    served.db->large_commit = 0;
    (void)pthread_mutex_unlock(&served.db->commit_lock);
}

static void await_blocked_commit(void)
{
    WAIT_UNTIL(served.db->commits_waiting);
}

START_TEST(a_token_expires_while_the_clock_is_held)
{
    struct expiry_hold hold = {0};
    struct token_record record;
    char tokens[2][SDB_TOKEN_TEXT];
    sdb_status status;

    sdb__db_set_clock(served.db, NULL);
    sdb__expiry_wait_begin(&served.db->expiry, &hold);
    OK(sdb_token_create(served.db, "short", SDB_ROLE_WRITE, 1, tokens[0]));
    OK(sdb_token_create(served.db, "long", SDB_ROLE_WRITE, 3600000, tokens[1]));
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    for (unsigned i = 0; i < 2; i++) {
        const char *id = tokens[i] + TOKEN_ID_AT;

        IS(sdb__token_find(served.db, false, id, &record), i ? SDB_OK : SDB_NOTFOUND);
        status = sdb__token_find_cached(served.db, id, &record);
        /* It may always decline, and then its caller uses the function above. */
        if (status != SDB_BUSY) IS(status, i ? SDB_OK : SDB_NOTFOUND);
    }
    sdb__expiry_release(&served.db->expiry, &hold);
}
END_TEST

/* ---- stored deadlines --------------------------------------------------------------------- */

/* The probe replies with 1 for as long as the lease lasts. */
static const struct {
    const char *grant, *granted, *renewal, *renewed, *probe;
} redis_leases[] = {
    {"SET k v PX 1000\r\n", "+OK\r\n", "PEXPIRE k 1000\r\n", ":1\r\n", "EXISTS k\r\n"},
    {"SET k v PX 1000\r\n", "+OK\r\n", "SET k v XX PX 1000\r\n", "+OK\r\n", "STRLEN k\r\n"},
    {"SADD k m\r\nPEXPIRE k 1000\r\n", ":1\r\n:1\r\n", "PEXPIRE k 1000\r\n", ":1\r\n",
     "SCARD k\r\n"},
    {"XADD k 1-1 f v\r\nPEXPIRE k 1000\r\n", "$3\r\n1-1\r\n:1\r\n", "PEXPIRE k 1000\r\n", ":1\r\n",
     "XLEN k\r\n"},
    {"HSET k f v g w\r\nHPEXPIRE k 1000 FIELDS 1 f\r\n", ":2\r\n*1\r\n:1\r\n",
     "HPEXPIRE k 1000 FIELDS 1 f\r\n", "*1\r\n:1\r\n", "HEXISTS k f\r\n"},
};

/* In odd runs the commit is a large one, and the renewal runs after it instead of before. */
START_TEST(a_redis_renewal_that_waits_wins_a_full_lease)
{
    const int holder = redis_open(), reader = redis_open(), kind = _i / 2;

    redis_call(holder, redis_leases[kind].grant, redis_leases[kind].granted);
    kv_clock_ms += LEASE_MS / 2;
    hold_commit(_i % 2);
    redis_submit(holder, redis_leases[kind].renewal);
    await_blocked_commit();
    kv_clock_ms += WAIT_MS;
    redis_call(reader, redis_leases[kind].probe, ":1\r\n");
    release_commit();
    redis_call(holder, "", redis_leases[kind].renewed);
    kv_clock_ms += LEASE_MS - 1;
    redis_call(reader, redis_leases[kind].probe, ":1\r\n");
    kv_clock_ms += 1;
    WAIT_UNTIL(sdb__expiry_now_ms(&served.db->expiry) == kv_clock_ms); /* the sweep is a write */
    redis_call(reader, redis_leases[kind].probe, ":0\r\n");
    (void)close(holder);
    (void)close(reader);
}
END_TEST

/* In run 1, the renewal waits behind a write of its own connection. */
START_TEST(a_queued_renewal_beats_a_rival_that_came_later)
{
    const int holder = redis_open(), rival = redis_open(), other = _i ? holder : redis_open();

    ck_assert_int_eq(setsockopt(holder, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)), 0);
    redis_call(holder, "SET k a PX 1000\r\n", "+OK\r\n");
    hold_commit(false);
    redis_submit(other, "INCR n\r\n");
    await_blocked_commit();
    kv_clock_ms += LEASE_MS / 2;
    if (_i) redis_call(holder, "PEXPIRE k 1000\r\n", "");
    else redis_submit(holder, "PEXPIRE k 1000\r\n");
    kv_clock_ms += WAIT_MS;
    redis_submit(rival, "SETNX k b\r\n");
    release_commit();
    redis_call(other, "", ":1\r\n");
    redis_call(holder, "", ":1\r\n");
    redis_call(rival, "", ":0\r\n");
    redis_call(rival, "PTTL k\r\nGET k\r\n", ":1000\r\n$1\r\na\r\n");
    (void)close(holder);
    (void)close(rival);
    if (!_i) (void)close(other);
}
END_TEST

static const struct {
    const char *steps[3][2]; /* requests with their bodies; the last one grants the lease */
    const char *renewal, *renewal_body;
    const char *probe, *alive; /* a part of the reply, for as long as the lease lasts */
} http_leases[] = {
    {{{"PUT /v1/kv/s/k?ttl=1", "value"}}, "PUT /v1/kv/s/k?ttl=1", "value", "GET /v1/kv/s/k",
     "value"},
    {{{"PUT /v1/queues/q", "{\"visibility_ms\":1000}"},
      {"POST /v1/queues/q/messages", "{\"body\":\"m\"}"},
      {"POST /v1/queues/q/receive", "{}"}},
     "POST /v1/queues/q/extend", "{\"receipt\":\"1-1\"}", "GET /v1/queues/q", "\"leased\":1"},
    /* A session lasts a quarter longer than it asks for. */
    {{{"PUT /v1/topics/t", "{}"},
      {"POST /v1/topics/t/groups/g/poll", "{\"member\":\"ann\",\"session_ms\":800}"}},
     "POST /v1/topics/t/groups/g/poll", "{\"member\":\"ann\",\"session_ms\":800}",
     "GET /v1/topics/t/groups/g", "\"ann\""},
};

static bool reply_has(const char *method_and_target, const char *part)
{
    return strstr(client_call("", method_and_target, "").body, part) != NULL;
}

START_TEST(an_http_renewal_that_waits_wins_a_full_lease)
{
    const int kind = _i / 2;
    int fd;

    for (int i = 0; i < 3 && http_leases[kind].steps[i][0]; i++)
        ck_assert_int_lt(
            client_call("", http_leases[kind].steps[i][0], http_leases[kind].steps[i][1]).status,
            300);
    kv_clock_ms += LEASE_MS / 2;
    hold_commit(_i % 2);
    fd = client_send("", http_leases[kind].renewal, "", kv_slice(http_leases[kind].renewal_body));
    await_blocked_commit();
    kv_clock_ms += WAIT_MS;
    ck_assert(reply_has(http_leases[kind].probe, http_leases[kind].alive));
    release_commit();
    ck_assert_int_lt(client_receive(fd).status, 300);
    kv_clock_ms += LEASE_MS - 1;
    ck_assert(reply_has(http_leases[kind].probe, http_leases[kind].alive));
    kv_clock_ms += 1;
    WAIT_UNTIL(sdb__expiry_now_ms(&served.db->expiry) == kv_clock_ms);
    ck_assert(!reply_has(http_leases[kind].probe, http_leases[kind].alive));
}
END_TEST

/* ---- deadlines in the leader's memory ----------------------------------------------------- */

static struct {
    struct net_task task;
    struct leader_state *state;
    uint64_t ms;
    atomic_bool is_done;
} skip;

static void skip_on_loop(void *context)
{
    (void)context;
    skip.state->clock_ns += skip.ms * NET_MS;
    skip.state->timer.run(skip.state->timer.context);
    skip.is_done = true;
}

/* Moves the service's monotonic time, and fires its timer. */
static void skip_minutes(uint64_t minutes)
{
    skip.task = (struct net_task){.run = skip_on_loop};
    skip.ms = minutes * 60000;
    skip.is_done = false;
    sdb__loop_post(served.server->loop, &skip.task);
    WAIT_UNTIL(skip.is_done);
}

static void *state_of(const struct service *service)
{
    const struct running_service *running = served.server->parts->services;

    while (running->service != service) running++;
    return running->state;
}

/* Real time passes too, so these leases last 10 minutes. */
START_TEST(a_lock_outlasts_the_wait_of_its_renewal)
{
    int renewal;

    skip.state = &((struct lock_service *)state_of(&sdb__service_locks))->stored;
    EXPECT(client_call("", "POST /v1/locks/a/acquire", "{\"ttl_ms\":600000}"), 200, "\"a=1\"");
    hold_commit(_i);
    renewal = client_send("", "POST /v1/locks/a/renew", "", TEXT("{\"token\":1}"));
    await_blocked_commit();
    skip_minutes(100);
    release_commit();
    EXPECT(client_receive(renewal), 200, "\"a=1\"");
    skip_minutes(9);
    EXPECT(client_call("", "POST /v1/locks/a/acquire", ""), 409, "is held");
    skip_minutes(2);
    EXPECT(client_call("", "POST /v1/locks/a/acquire", "{\"wait_ms\":600000}"), 200, "\"a=2\"");
}
END_TEST

START_TEST(an_instance_outlasts_the_wait_of_its_registration)
{
    static const char instance[] = "{\"address\":\"127.0.0.1\",\"port\":1,\"ttl_ms\":600000}";
    int registration;

    skip.state = &((struct discovery *)state_of(&sdb__service_discovery))->stored;
    EXPECT(client_call("", "PUT /v1/services/web/a", instance), 200, "\"a\"");
    hold_commit(false);
    registration = client_send("", "PUT /v1/services/web/a", "", kv_slice(instance));
    await_blocked_commit();
    skip_minutes(100);
    release_commit();
    EXPECT(client_receive(registration), 200, "\"a\"");
    skip_minutes(9);
    /* Its reply follows the commit of any expiry. */
    ck_assert_int_eq(client_call("", "DELETE /v1/services/web/b", "").status, 204);
    EXPECT(client_call("", "GET /v1/services/web/a", ""), 200, "\"a\"");
    skip_minutes(2);
    WAIT_UNTIL(client_call("", "GET /v1/services/web/a", "").status == 404);
}
END_TEST

/* ---- transactions of the library ---------------------------------------------------------- */

static size_t receive_one(void)
{
    sdb_mq_batch *batch;
    size_t count;

    OK(sdb_mq_receive(served.db, NULL, "q", 1, LEASE_MS, &batch));
    count = sdb_mq_batch_count(batch);
    sdb_mq_batch_free(batch);
    return count;
}

/* In run 1, the transaction aborts. */
START_TEST(no_rival_gets_a_message_that_an_open_transaction_has_acknowledged)
{
    sdb_txn *txn;

    OK(sdb_mq_create(served.db, NULL, "q", NULL));
    OK(sdb_mq_send(served.db, NULL, "q", TEXT("m"), NULL, NULL));
    ck_assert_uint_eq(receive_one(), 1);
    txn = kv_begin(served.db, SDB_TXN_WRITE);
    OK(sdb_mq_ack(served.db, txn, "q", "1-1"));
    kv_clock_ms += WAIT_MS;
    ck_assert_uint_eq(receive_one(), 0);
    OK(sdb_mq_send(served.db, NULL, "q", TEXT("new"), NULL, NULL));
    ck_assert_uint_eq(receive_one(), 1);
    if (_i) sdb_txn_abort(txn);
    else OK(sdb_txn_commit(txn));
    ck_assert_uint_eq(receive_one(), _i ? 1U : 0U);
}
END_TEST

static void *extend_lease(void *context)
{
    (void)context;
    OK(sdb_mq_extend(served.db, NULL, "q", "1-1", LEASE_MS));
    return NULL;
}

static sdb_status copy_leased_count(void *out_count, const sdb_mq_info *info)
{
    *(uint64_t *)out_count = info->leased;
    return SDB_OK;
}

/* In run 1 it waits for another transaction's priority, before its own has begun. */
START_TEST(a_renewal_from_a_thread_wins_a_full_lease)
{
    sdb_txn *txn = NULL;
    uint64_t leased = 0;
    pthread_t thread;

    OK(sdb_mq_create(served.db, NULL, "q", NULL));
    OK(sdb_mq_send(served.db, NULL, "q", TEXT("m"), NULL, NULL));
    ck_assert_uint_eq(receive_one(), 1);
    if (_i) {
        (void)sdb__priority_request((struct priority_request){.lease_ns = 30 * NET_SECOND});
        txn = kv_begin(served.db, SDB_TXN_WRITE);
    } else {
        hold_commit(false);
    }
    ck_assert_int_eq(pthread_create(&thread, NULL, extend_lease, NULL), 0);
    WAIT_UNTIL(served.db->commits_waiting || served.db->priority.waiters);
    kv_clock_ms += WAIT_MS;
    OK(sdb_mq_list(served.db, NULL, "q", copy_leased_count, &leased));
    ck_assert_uint_eq(leased, 1);
    if (_i) sdb_txn_abort(txn);
    else release_commit();
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    kv_clock_ms += LEASE_MS - 1;
    ck_assert_uint_eq(receive_one(), 0);
    kv_clock_ms += 1;
    ck_assert_uint_eq(receive_one(), 1);
}
END_TEST

static sdb_job_runner *open_runner(void);

/* Its outcome is recorded in time, and then another runner looks for work. */
static sdb_status complete_slowly(const sdb_job_call *call)
{
    sdb_job_runner *rival = open_runner();
    sdb_txn *txn = kv_begin(served.db, SDB_TXN_WRITE);

    OK(sdb_job_complete(call, txn));
    kv_clock_ms += WAIT_MS;
    ck_assert_int_ne(sdb_job_runner_step(rival, 0), SDB_OK);
    sdb_job_runner_close(rival);
    OK(sdb_txn_commit(txn));
    return SDB_OK;
}

static sdb_job_runner *open_runner(void)
{
    static const sdb_job_callback callback = {"slow", complete_slowly};
    const sdb_job_runner_options options = {sizeof options, &callback, 1, .callbacks_only = 1};
    sdb_job_runner *runner;

    OK(sdb_job_runner_open(served.db, &options, &runner));
    return runner;
}

static sdb_status copy_job_state(void *out_state, const sdb_job_info *info)
{
    *(sdb_job_state *)out_state = info->state;
    return SDB_OK;
}

START_TEST(a_job_keeps_its_lease_while_its_outcome_waits)
{
    const sdb_job job = {sizeof job, SDB_JOB_CALLBACK, .target = "slow", .timeout_ms = LEASE_MS};
    sdb_job_runner *runner = open_runner();
    sdb_job_state state = SDB_JOB_SCHEDULED;

    OK(sdb_job_schedule(served.db, NULL, "j", &job));
    OK(sdb_job_runner_step(runner, 0));
    sdb_job_runner_close(runner);
    OK(sdb_job_get(served.db, NULL, "j", copy_job_state, &state));
    ck_assert_int_eq(state, SDB_JOB_SUCCEEDED);
}
END_TEST

/* ---- a clock by itself -------------------------------------------------------------------- */

enum { START_MS = 1000000 };

static struct expiry_clock lone;

static uint64_t read_test_clock(void *context)
{
    (void)context;
    return kv_clock_ms;
}

static void start_clock(void)
{
    kv_clock_ms = START_MS;
    sdb__expiry_clock_init(&lone, read_test_clock, NULL);
}

static void finish_clock(void)
{
    sdb__expiry_clock_done(&lone);
}

/* There is always a write that waits, and each waits for 100 ms with a lease of 200 ms. */
START_TEST(constant_stream_of_slow_renewals_does_not_stop_expiry)
{
    struct expiry_hold holds[2] = {{0}};

    for (unsigned i = 0; i < 400; i++, kv_clock_ms += 50) {
        const uint64_t begun_ms = kv_clock_ms - 100;

        if (holds[i % 2].is_active)
            sdb__expiry_extend(&lone, (struct deadline_range){begun_ms + 200, begun_ms + 200},
                               begun_ms);
        sdb__expiry_hold(&lone, &holds[i % 2], kv_clock_ms, UINT64_MAX);
        ck_assert_uint_ge(sdb__expiry_now_ms(&lone), begun_ms);
    }
    for (unsigned i = 0; i < 2; i++) sdb__expiry_release(&lone, &holds[i]);
}
END_TEST

START_TEST(more_extensions_than_fit_shorten_no_lease)
{
    enum { WAITS = 3 * EXPIRY_MAX_EXTENSIONS };

    kv_clock_ms += 1000;
    for (uint64_t i = 0; i < WAITS; i++)
        sdb__expiry_extend(&lone, (struct deadline_range){START_MS + 2000 + i, START_MS + 2000 + i},
                           START_MS + i);
    for (uint64_t i = 0; i < WAITS; i++)
        ck_assert_uint_ge(sdb__expiry_remaining_ms(&lone, START_MS + 2000 + i), 2000);
    kv_clock_ms += 2000 + WAITS;
    ck_assert_uint_eq(sdb__expiry_now_ms(&lone), kv_clock_ms);
}
END_TEST

/* ---- another handle has the write lock ---------------------------------------------------- */

static struct kv_folder shared_folder;
static sdb_db *locker;

static void start_shared(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    kv_folder_make(&shared_folder);
    options.flags = SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS;
    OK(sdb_open(kv_in(&shared_folder, "t.sdb"), &options, &db));
    OK(sdb_open(kv_in(&shared_folder, "t.sdb"), &options, &locker));
    kv_clock_ms = 1800000000000;
    sdb__db_set_clock(db, kv_tell_time);
    sdb__db_set_clock(locker, kv_tell_time);
    server_start(db, "auth = off\nresp.listen = 127.0.0.1:0");
    sdb_share_set_timeout(db, 1);
}

static void finish_shared(void)
{
    OK(sdb_close(locker));
    server_finish();
    kv_folder_remove(&shared_folder);
}

/* The retry comes after the deadline, and then waits before it runs. */
START_TEST(the_retry_of_a_refused_renewal_is_in_time)
{
    const int holder = redis_open(), retry = redis_open(), reader = redis_open();

    redis_call(holder, "SET k v PX 1000\r\n", "+OK\r\n");
    OK(sdb_share_lock(locker, 3600000));
    redis_call(holder, "PEXPIRE k 1000\r\n", "-TRYAGAIN");
    kv_clock_ms += EXPIRY_RETRY_MS - 1;
    redis_call(reader, "EXISTS k\r\n", ":1\r\n");
    sdb_share_unlock(locker);
    hold_commit(true);
    redis_submit(retry, "PEXPIRE k 1000\r\n");
    await_blocked_commit();
    kv_clock_ms += WAIT_MS;
    redis_call(reader, "EXISTS k\r\n", ":1\r\n");
    release_commit();
    redis_call(retry, "PTTL k\r\n", ":1\r\n:1000\r\n");
    (void)close(holder);
    (void)close(retry);
    (void)close(reader);
}
END_TEST

START_TEST(a_request_behind_a_refused_write_reports_the_write_lock)
{
    EXPECT(client_call("", "POST /v1/locks/a/acquire", "{\"ttl_ms\":600000}"), 200, "\"a=1\"");
    OK(sdb_share_lock(locker, 3600000));
    hold_commit(true);
    const int renewal = client_send("", "POST /v1/locks/a/renew", "", TEXT("{\"token\":1}"));

    await_blocked_commit();
    const int lookup = client_send("", "GET /v1/locks/a", "", TEXT("")), later = redis_open();

    for (unsigned turn = 0; turn < 3; turn++) redis_call(later, "PING\r\n", "+PONG\r\n");
    release_commit();
    EXPECT(client_receive(renewal), 503, "holds the write lock");
    EXPECT(client_receive(lookup), 503, "holds the write lock");
    (void)close(later);
}
END_TEST

void add_expiry_tests(Suite *suite)
{
    TCase *tcase = tcase_create("expiry_clock");

    tcase_add_checked_fixture(tcase, start_clock, finish_clock);
    tcase_add_test(tcase, constant_stream_of_slow_renewals_does_not_stop_expiry);
    tcase_add_test(tcase, more_extensions_than_fit_shorten_no_lease);
    suite_add_tcase(suite, tcase);

    tcase = tcase_create("expiry");
    tcase_set_timeout(tcase, suite_count(60, 600));
    tcase_add_checked_fixture(tcase, start_leases, finish_leases);
    tcase_add_loop_test(tcase, a_redis_renewal_that_waits_wins_a_full_lease, 0,
                        2 * sizeof redis_leases / sizeof *redis_leases);
    tcase_add_loop_test(tcase, a_queued_renewal_beats_a_rival_that_came_later, 0, 2);
    tcase_add_loop_test(tcase, an_http_renewal_that_waits_wins_a_full_lease, 0,
                        2 * sizeof http_leases / sizeof *http_leases);
    tcase_add_loop_test(tcase, a_lock_outlasts_the_wait_of_its_renewal, 0, 2);
    tcase_add_test(tcase, an_instance_outlasts_the_wait_of_its_registration);
    tcase_add_loop_test(tcase, no_rival_gets_a_message_that_an_open_transaction_has_acknowledged, 0,
                        2);
    tcase_add_loop_test(tcase, a_renewal_from_a_thread_wins_a_full_lease, 0, 2);
    tcase_add_test(tcase, a_token_expires_while_the_clock_is_held);
    tcase_add_test(tcase, a_job_keeps_its_lease_while_its_outcome_waits);
    suite_add_tcase(suite, tcase);

    tcase = tcase_create("expiry_shared");
    tcase_set_timeout(tcase, suite_count(60, 600));
    tcase_add_checked_fixture(tcase, start_shared, finish_shared);
    tcase_add_test(tcase, the_retry_of_a_refused_renewal_is_in_time);
    tcase_add_test(tcase, a_request_behind_a_refused_write_reports_the_write_lock);
    suite_add_tcase(suite, tcase);
}
