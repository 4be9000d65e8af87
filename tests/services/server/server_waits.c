/* SPDX-License-Identifier: Apache-2.0 */
/* server_waits.c: held reads, and work that must pass a lock. */
#include <limits.h>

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
    tcase_add_loop_test(tcase, an_outdated_copy_is_neither_used_nor_taken_for_damage, 0, 2);
    tcase_add_test(tcase, a_failing_disk_or_the_limit_ends_the_attempts);
    tcase_add_test(tcase, the_loop_passes_a_worker_that_looks_for_a_job);
    suite_add_tcase(suite, tcase);
}
