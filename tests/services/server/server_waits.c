/* SPDX-License-Identifier: Apache-2.0 */
/* server_waits.c: held reads, and work that must pass a lock or a large commit. */
#include <limits.h>

#include "index/kv/txn/large_commit.h"
#include "services/core/server_parts.h"
#include "tests/services/server/scheduler_lock.h"
#include "tests/services/server/server_fixture.h"

/* ---- held reads; no system caches a simulated disk ---------------------------------------- */

enum { SMALL_BYTES = 900, LARGE_BYTES = 20000, MANY_KEYS = 2000 };

static struct cold_database {
    struct io *io;
    sdb_db *db;
    sdb_keyspace *keyspace;
    struct held_reads held;
    struct held_read *missing;
    uint32_t dry_count; /* of the keys that a dry run reads; 0: none is offered */
    unsigned fetches, offers, releases;
} cold;

static void put_cold(uint32_t number, size_t size, uint64_t seed)
{
    const uint32_t key = __builtin_bswap32(number);
    uint8_t value[LARGE_BYTES];

    kv_fill(value, size, seed);
    MUST(sdb_put(NULL, cold.keyspace, (sdb_slice){&key, sizeof key}, (sdb_slice){value, size}));
}

static void open_cold(uint32_t count, size_t size)
{
    const sdb_options options = kv_options(4096);

    cold = (struct cold_database){kv_disk(1), .held.allocator = &sdb__mem_default};
    cold.db = kv_open(cold.io, &options);
    cold.keyspace = kv_keyspace(cold.db, "k");
    for (uint32_t i = 0; i < count; i++) put_cold(i, size, 0);
}

static void close_cold(void)
{
    sdb__held_done(&cold.held);
    OK(sdb_close(cold.db));
    sdb__io_free(cold.io);
}

static sdb_status read_every_fourth(uint32_t count, uint64_t seed)
{
    sdb_status status = SDB_OK;

    for (uint32_t i = 0; i < count && status == SDB_OK; i += 4) {
        const uint32_t key = __builtin_bswap32(i);
        uint8_t data[LARGE_BYTES];
        size_t size;

        status = sdb_get_copy(cold.keyspace, (sdb_slice){&key, sizeof key}, data, sizeof data,
                              &size);
        if (status == SDB_OK && !kv_is_filled(data, 16, seed)) ck_abort_msg("key %u is wrong", i);
    }
    return status;
}

static void run_cold_dry(void *context)
{
    (void)context;
    ck_assert(sdb__in_dry_run());
    OK(read_every_fourth(cold.dry_count, 0));
}

static void count_release(void *context)
{
    (void)context;
    cold.releases++;
}

/* Sets cold.missing if the attempt is void. */
static sdb_status attempt_cold(uint32_t count, uint64_t seed)
{
    const uint64_t steps = sdb__sim_steps(cold.io);
    struct no_wait no_wait;
    sdb_status status;
    bool is_void;

    sdb__loop_read_begin(cold.db, &no_wait, UINT_MAX);
    no_wait.held = &cold.held;
    status = read_every_fourth(count, seed);
    if (cold.dry_count && sdb__dry_run_is_due()) {
        sdb__dry_run_offer((struct dry_run){run_cold_dry, count_release, NULL});
        cold.offers++;
    }
    is_void = sdb__loop_read_end();
    ck_assert_uint_eq(sdb__sim_steps(cold.io), steps); /* it has written no dirty page */
    sdb__held_trim(&cold.held, !is_void, 0);
    cold.missing = is_void ? sdb__held_plan(cold.held.allocator, &no_wait) : NULL;
    return status;
}

static void fetch_cold(void)
{
    sdb__loop_read_fetch(cold.db, cold.held.allocator, cold.missing);
    sdb__held_add(&cold.held, cold.missing, 0);
    cold.fetches++;
}

static sdb_status read_cold(uint32_t count, uint64_t seed)
{
    for (uint32_t attempts = 0; attempts < count + 4; attempts++) {
        const sdb_status status = attempt_cold(count, seed);

        if (!cold.missing) return status;
        fetch_cold();
    }
    return SDB_TIMEOUT;
}

START_TEST(attempts_finish_a_read_that_is_larger_than_a_dirty_cache)
{
    open_cold(MANY_KEYS, SMALL_BYTES);
    OK(read_cold(MANY_KEYS, 0));
    close_cold();
}
END_TEST

START_TEST(dry_runs_finish_that_read_in_few_attempts)
{
    open_cold(MANY_KEYS, SMALL_BYTES);
    cold.dry_count = MANY_KEYS;
    OK(read_cold(MANY_KEYS, 0));
    ck_assert_uint_le(cold.fetches, 20);
    ck_assert_uint_eq(cold.releases, cold.offers);
    close_cold();
}
END_TEST

START_TEST(dry_runs_that_do_not_help_become_rare)
{
    open_cold(800, LARGE_BYTES);
    cold.dry_count = 100;
    OK(read_cold(800, 0));
    ck_assert_uint_gt(cold.fetches, 150);
    ck_assert(cold.offers > 1 && cold.offers < 8);
    close_cold();
}
END_TEST

START_TEST(a_commit_that_must_not_wait_lists_many_missing_leaves)
{
    struct no_wait no_wait;
    sdb_txn *txn;

    open_cold(MANY_KEYS, SMALL_BYTES);
    OK(sdb_checkpoint(cold.db));
    OK(read_every_fourth(16, 0)); /* for the inner pages */
    txn = kv_begin(cold.db, SDB_TXN_WRITE);
    for (uint32_t i = 0; i < MANY_KEYS; i += 8) {
        const uint32_t key = __builtin_bswap32(i);

        MUST(sdb_put(txn, cold.keyspace, (sdb_slice){&key, sizeof key}, TEXT("a refused value")));
    }
    sdb__loop_read_begin(cold.db, &no_wait, UINT_MAX);
    no_wait.covers_commit = true;
    IS(sdb_txn_commit(txn), SDB_BUSY);
    ck_assert(sdb__loop_read_end());
    ck_assert_uint_gt(no_wait.miss_count, 16);
    OK(read_every_fourth(MANY_KEYS, 0));
    close_cold();
}
END_TEST

START_TEST(an_outdated_copy_is_neither_used_nor_taken_for_damage)
{
    open_cold(1, LARGE_BYTES);
    for (uint64_t seed = 3; seed < 30; seed += 3) {
        IS(attempt_cold(1, seed - 3), SDB_BUSY);
        if (_i) fetch_cold();
        for (int i = 0; i < 4; i++) put_cold(0, LARGE_BYTES, seed);
        if (!_i) fetch_cold();
        OK(read_cold(1, seed));
    }
    sdb__held_trim(&cold.held, true, 2 * NET_SECOND);
    ck_assert_ptr_null(cold.held.copies);
    close_cold();
}
END_TEST

START_TEST(a_failing_disk_or_the_limit_ends_the_attempts)
{
    open_cold(1, LARGE_BYTES);
    sdb__sim_set_faults(cold.io, &(struct sim_faults){.read_error = 65536});
    SAYS(read_cold(1, 0), SDB_IO, KV_PATH);
    sdb__sim_set_faults(cold.io, &(struct sim_faults){0});
    cold.held.fetches = HELD_MAX_FETCHES;
    SAYS(read_cold(1, 0), SDB_BUSY, "more than 65536 reads");
    OK(read_cold(1, 0));
    ck_assert_uint_eq(cold.held.bytes, 0);
    close_cold();
}
END_TEST

/* ---- locks -------------------------------------------------------------------------------- */

/* Does what a large commit does in a pause. Returns true once `key` has been committed. */
static bool lend_until_stored(sdb_keyspace *keyspace, sdb_slice key)
{
    struct unapplied *u = &served.db->unapplied;
    char value[8];
    size_t size;

    (void)pthread_mutex_lock(&u->lock);
    u->loans_left = u->borrowers;
    (void)pthread_cond_broadcast(&u->changed);
    while (u->loans_left) (void)pthread_cond_wait(&u->changed, &u->lock);
    (void)pthread_mutex_unlock(&u->lock);
    return sdb_get_copy(keyspace, key, value, sizeof value, &size) == SDB_OK;
}

static int submit_write(const char *method_and_target)
{
    const struct metric *writes = &served.server->parts->batcher.writes;
    const int64_t before = (int64_t)writes->value;
    const int fd = client_send(WRITER, method_and_target, "", TEXT("new"));

    WAIT_UNTIL((int64_t)writes->value > before);
    return fd;
}

/* This thread plays a large commit of the keys that start with "m". It has the commit lock. */
static void publish_span(const sdb_keyspace *keyspace)
{
    static uint8_t bounds[] = "mn";
    static struct key_span span = {.lower = {bounds, 1, 1}, .upper = {bounds + 1, 1, 1}};

    (void)pthread_mutex_lock(&served.db->unapplied.lock);
    span.keyspace = keyspace->tree.id;
    served.db->unapplied.spans = &span;
    served.db->unapplied.span_count = 1;
    (void)pthread_mutex_unlock(&served.db->unapplied.lock);
}

/* The first write has a batch alone, and the rest share one. */
START_TEST(a_write_in_the_span_of_a_large_commit_delays_no_other)
{
    static const char *const targets[] = {"PUT /v1/kv/k/m1", "PUT /v1/kv/k/a", "PUT /v1/kv/k/m2",
                                          "PUT /v1/kv/k/z"};
    sdb_keyspace *keyspace;
    int clients[4];

    server_start(NULL, "");
    keyspace = kv_keyspace(served.db, "k");
    (void)pthread_mutex_lock(&served.db->commit_lock);
    for (size_t i = 0; i < 4; i++) clients[i] = submit_write(targets[i]);
    publish_span(keyspace);
    WAIT_UNTIL(lend_until_stored(keyspace, TEXT("z")));
    for (size_t i = 1; i < 4; i += 2) EXPECT(client_receive(clients[i]), 204, "");
    EXPECT(client_call(READER, "GET /v1/kv/k/m1", ""), 404, "");
    EXPECT(client_call(READER, "GET /v1/kv/k/m2", ""), 404, "");
    sdb__large_commit_end(&(struct large_commit){.db = served.db});
    (void)pthread_mutex_unlock(&served.db->commit_lock);
    for (size_t i = 0; i < 4; i += 2) EXPECT(client_receive(clients[i]), 204, "");
    kv_expect(keyspace, "m1", "new");
    kv_expect(keyspace, "m2", "new");
    ck_assert_int_eq(server_metric("sdb_blocked_writes_total"), 2);
    server_finish();
}
END_TEST

static struct {
    struct server_write reader, writer;
    atomic_int done;
} pair;

static sdb_status read_span_and_leave_batch(void *keyspace, sdb_txn *txn)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, TEXT("m1"), &value);

    if (status != SDB_NOTFOUND) return status;
    return pair.reader.attempts ? sdb_put(txn, keyspace, TEXT("b"), TEXT("new")) : SDB_CONFLICT;
}

static sdb_status write_outside_span(void *keyspace, sdb_txn *txn)
{
    return sdb_put(txn, keyspace, TEXT("a"), TEXT("new"));
}

static void count_success(void *keyspace, sdb_status status)
{
    (void)keyspace;
    pair.done += status == SDB_OK;
}

static void submit_pair(void *keyspace)
{
    pair.reader =
        (struct server_write){read_span_and_leave_batch, count_success, .context = keyspace};
    pair.writer = (struct server_write){write_outside_span, count_success, .context = keyspace};
    sdb__write_submit(served.server, &pair.reader);
    sdb__write_submit(served.server, &pair.writer);
}

START_TEST(a_write_is_not_blocked_by_the_reads_of_one_that_left_its_batch)
{
    struct net_task task = {.run = submit_pair};
    sdb_keyspace *keyspace;

    server_start(NULL, "");
    task.context = keyspace = kv_keyspace(served.db, "k");
    (void)pthread_mutex_lock(&served.db->commit_lock);
    publish_span(keyspace);
    sdb__loop_post(served.server->loop, &task);
    WAIT_UNTIL(lend_until_stored(keyspace, TEXT("a")));
    sdb__large_commit_end(&(struct large_commit){.db = served.db});
    (void)pthread_mutex_unlock(&served.db->commit_lock);
    WAIT_UNTIL(pair.done == 2);
    kv_expect(keyspace, "b", "new");
    server_finish();
}
END_TEST

START_TEST(the_loop_passes_a_worker_that_looks_for_a_job)
{
    server_start(NULL, "");
    (void)pthread_mutex_lock(scheduler_lock(served.server));
    ck_assert_int_eq(client_call(ADMIN, "PUT /v1/jobs/j",
                                 "{\"cron\":\"0 0 1 1 *\",\"sql\":\"SELECT tick()\"}").status / 100,
                     2);
    ck_assert_int_eq(client_call(ADMIN, "POST /v1/jobs/j/run", "{}").status / 100, 2);
    for (int i = 0; i < 3; i++) EXPECT(client_call(READER, "GET /health", ""), 200, "");
    ck_assert_int_eq(served.ticks, 0);
    (void)pthread_mutex_unlock(scheduler_lock(served.server));
    WAIT_UNTIL(served.ticks == 1);
    server_finish();
}
END_TEST

void add_wait_tests(Suite *suite)
{
    TCase *tcase = tcase_create("waits");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, attempts_finish_a_read_that_is_larger_than_a_dirty_cache);
    tcase_add_test(tcase, dry_runs_finish_that_read_in_few_attempts);
    tcase_add_test(tcase, dry_runs_that_do_not_help_become_rare);
    tcase_add_test(tcase, a_commit_that_must_not_wait_lists_many_missing_leaves);
    tcase_add_loop_test(tcase, an_outdated_copy_is_neither_used_nor_taken_for_damage, 0, 2);
    tcase_add_test(tcase, a_failing_disk_or_the_limit_ends_the_attempts);
    tcase_add_test(tcase, a_write_in_the_span_of_a_large_commit_delays_no_other);
    tcase_add_test(tcase, a_write_is_not_blocked_by_the_reads_of_one_that_left_its_batch);
    tcase_add_test(tcase, the_loop_passes_a_worker_that_looks_for_a_job);
    suite_add_tcase(suite, tcase);
}
