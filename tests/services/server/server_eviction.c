/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_eviction.c: the bookkeeping of maxmemory after large Redis writes.
 *
 * Each key that is measured or forgotten calls the allocator, so its calls count the loop's work.
 */
#include <unistd.h>

#include "engine/net/loop_threads.h"
#include "services/core/server_parts.h"
#include "tests/services/server/redis_fixture.h"

enum { BULK_KEYS = 30000 }; /* they count as about 6 MiB */

static struct {
    atomic_bool is_counting;
    uint64_t turn;
    unsigned in_turn, max_in_turn;
} loop_calls;

static void *resize_and_count(void *context, void *memory, size_t size)
{
    if (loop_calls.is_counting && pthread_equal(pthread_self(), served.thread)) {
        const uint64_t turn = sdb__loop_thread_turns(served.server->loop, 0);

        if (turn != loop_calls.turn) loop_calls.in_turn = 0;
        loop_calls.turn = turn;
        if (++loop_calls.in_turn > loop_calls.max_in_turn) loop_calls.max_in_turn++;
    }
    return sdb__mem_default.resize(context, memory, size);
}

/* Sets BULK_KEYS keys in one command. Their names are the numbers from `first` on. */
static void set_bulk_keys(int fd, int first)
{
    ck_assert_int_gt(dprintf(fd, "*%d\r\n$4\r\nMSET\r\n", 1 + 2 * BULK_KEYS), 0);
    for (int i = first; i < first + BULK_KEYS; i++)
        if (dprintf(fd, "$6\r\n%06d\r\n$1\r\nv\r\n", i) < 0) ck_abort_msg("cannot send a key");
    redis_call(fd, "", "+OK\r\n");
}

static long evicted_keys(void)
{
    return server_metric("sdb_resp_evicted_keys_total");
}

/* Returns a connection to a server that has evicted the first keys from `first` on. */
static int serve_full_cache(int first)
{
    int fd;

    server_start(NULL, "auth = off\nresp.listen = 127.0.0.1:0\nio_threads = 1\n");
    fd = redis_open();
    redis_call(fd, "CONFIG SET maxmemory 6200000 maxmemory-policy allkeys-lru\r\n", "+OK\r\n");
    loop_calls.is_counting = served.allocator != NULL;
    set_bulk_keys(fd, first);
    WAIT_UNTIL(evicted_keys() > 0);
    return fd;
}

START_TEST(no_turn_of_the_loop_measures_or_forgets_all_keys)
{
    static sdb_allocator allocator;
    long evicted;
    int fd;

    allocator = sdb__mem_default;
    allocator.resize = resize_and_count;
    served.allocator = &allocator;
    fd = serve_full_cache(0);
    redis_call(fd, "FLUSHDB\r\n", "+OK\r\n");
    evicted = evicted_keys();
    set_bulk_keys(fd, 0);
    WAIT_UNTIL(evicted_keys() > evicted);
    loop_calls.is_counting = false;
    (void)close(fd);
    server_finish();
    served.allocator = NULL;
    ck_assert_uint_gt(loop_calls.max_in_turn, 0);
    ck_assert_uint_lt(loop_calls.max_in_turn, BULK_KEYS / 3);
}
END_TEST

/* The first half of the second write displaces the keys that its second half rewrites. */
START_TEST(a_rewritten_key_is_not_evicted_before_it_is_measured)
{
    const int fd = serve_full_cache(BULK_KEYS / 2);
    const long evicted = evicted_keys();

    set_bulk_keys(fd, 0);
    WAIT_UNTIL(evicted_keys() >= evicted + BULK_KEYS / 2);
    redis_call(fd, "EXISTS 016000 020000 029999\r\n", ":3\r\n");
    (void)close(fd);
    server_finish();
}
END_TEST

void add_eviction_tests(Suite *suite)
{
    TCase *tcase = tcase_create("eviction");

    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, no_turn_of_the_loop_measures_or_forgets_all_keys);
    tcase_add_test(tcase, a_rewritten_key_is_not_evicted_before_it_is_measured);
    suite_add_tcase(suite, tcase);
}
