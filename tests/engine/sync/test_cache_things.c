/* SPDX-License-Identifier: Apache-2.0 */
/* test_cache_things.c: a cache keeps what fits, drops each value once, and has one made once. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/cache.h>
#include <sdb/guard.h>

enum { KEYS = 400, STEPS = 30000, THREADS = 4, BUDGET = 100000, KINDS = SDB_CACHE_TINYLFU + 1 };

/* A value that knows whether it has been dropped. */
struct thing {
    uint64_t key, bytes;
    _Atomic int dropped;
};

static sdb_cache *cache;
static sdb_cache_options options;
static _Atomic long there; /* values that have not been dropped */

static void drop(void *context, void *value)
{
    struct thing *thing = value;

    ck_assert_ptr_eq(context, &there);
    ck_assert_int_eq(atomic_exchange(&thing->dropped, 1), 0);
    atomic_fetch_sub(&there, 1);
    free(thing);
}

static void setup(void)
{
    options = (sdb_cache_options)SDB_CACHE_OPTIONS_INIT;
    options.bytes = BUDGET;
    options.drop = drop;
    options.context = &there;
}

static void make(void)
{
    ck_assert_int_eq(sdb_cache_new(NULL, &options, &cache), SDB_OK);
}

static void teardown(void)
{
    sdb_cache_free(cache);
    ck_assert_int_eq(there, 0);
}

static sdb_slice slice(const uint64_t *key)
{
    return (sdb_slice){key, sizeof *key};
}

static struct thing *new_thing(uint64_t key, uint64_t bytes)
{
    struct thing *thing = malloc(sizeof *thing);

    if (!thing) abort();
    *thing = (struct thing){.key = key, .bytes = bytes};
    atomic_fetch_add(&there, 1);
    return thing;
}

static void put(uint64_t key, uint64_t bytes, uint64_t life_ns)
{
    ck_assert_int_eq(sdb_cache_put(cache, slice(&key), new_thing(key, bytes), bytes, life_ns,
                                   NULL), SDB_OK);
}

static bool has(uint64_t key)
{
    sdb_cached *cached = sdb_cache_pin(cache, slice(&key));

    if (!cached) return false;
    ck_assert_uint_eq(((struct thing *)cached->value)->key, key);
    sdb_cache_unpin(cache, cached);
    return true;
}

/* A value that removes the key after its own. */
static void drop_next(void *context, void *value)
{
    uint64_t next = ((struct thing *)value)->key + 1;

    drop(context, value);
    (void)sdb_cache_del(cache, slice(&next));
}

static sdb_cache_stats stats(void)
{
    sdb_cache_stats s = {.size = sizeof s};

    sdb_cache_stat(cache, &s);
    return s;
}

/* ---- one thread --------------------------------------------------------------------------- */

START_TEST(what_is_pinned_stays)
{
    uint64_t key = 1;
    sdb_cached *cached;

    options.policy = SDB_CACHE_LRU;
    make();
    ck_assert_int_eq(sdb_cache_put(cache, slice(&key), new_thing(1, 10), 10, 0, &cached), SDB_OK);
    for (uint64_t i = 2; i < KEYS; i++) put(i, 1000, 0);
    ck_assert(has(1));
    ck_assert(!has(2));
    sdb_cache_unpin(cache, cached);
    for (uint64_t i = 2; i < KEYS; i++) put(i, 1000, 0);
    ck_assert(!has(1));
}
END_TEST

START_TEST(what_is_too_large_is_not_kept)
{
    uint64_t key = 1;
    sdb_cached *cached;

    make();
    put(1, 10, 0);
    put(2, 10, 0);
    ck_assert_int_eq(sdb_cache_put(cache, slice(&key), new_thing(1, BUDGET), BUDGET, 0, &cached),
                     SDB_OK);
    ck_assert(!has(1)); /* nor what it had before */
    ck_assert(has(2));
    ck_assert_uint_eq(((struct thing *)cached->value)->bytes, BUDGET);
    sdb_cache_unpin(cache, cached);
    put(3, UINT64_MAX, 0);
    ck_assert(!has(3));
}
END_TEST

START_TEST(what_has_expired_is_gone)
{
    make();
    put(1, 10, 1);
    put(2, 10, 3600 * SDB_SECOND_NS);
    put(3, 10, UINT64_MAX);
    ck_assert(!has(1));
    ck_assert(has(2) && has(3));
    for (uint64_t i = 4; i < KEYS; i++) put(i, 1000, 1);
    ck_assert(has(2) && has(3)); /* the others made room for each other */
    ck_assert_uint_gt(stats().expired, 100);
    ck_assert_uint_eq(stats().evicted, 0);
}
END_TEST

START_TEST(wrong_arguments_are_refused)
{
    static const uint8_t key[65537];

    make();
    ck_assert_int_eq(sdb_cache_put(cache, (sdb_slice){key, sizeof key}, &there, 1, 0, NULL),
                     SDB_LIMIT);
    ck_assert_int_eq(sdb_cache_put(cache, (sdb_slice){NULL, 1}, &there, 1, 0, NULL), SDB_INVALID);
    options.parts = 257;
    ck_assert_int_eq(sdb_cache_new(NULL, &options, &cache), SDB_INVALID);
    options.parts = 0;
    options.policy = (sdb_cache_policy)99;
    ck_assert_int_eq(sdb_cache_new(NULL, &options, &cache), SDB_INVALID);
}
END_TEST

/* _i: the policy. */
START_TEST(a_value_may_take_others_with_it)
{
    options.policy = (sdb_cache_policy)_i;
    options.drop = drop_next;
    make();
    for (uint64_t i = 0; i < 4; i++) put(i, 100, 0);
    ck_assert_int_eq(sdb_cache_del(cache, slice(&(uint64_t){0})), 1);
    ck_assert(!has(3));
    for (uint64_t i = 0; i < KEYS; i++) put(i, 1000, 0); /* each makes room for the next so */
    ck_assert_uint_gt(stats().evicted, 0); /* and when the cache is freed, those left go so */
}
END_TEST

START_TEST(without_memory_values_stay_the_callers)
{
    struct sparing sparing = {.refusals = -1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    unsigned refused = 0;

    for (int n = 1; sparing.refusals = n, sdb_cache_new(&allocator, &options, &cache) != SDB_OK;)
        n++;
    for (uint64_t i = 0; i < KEYS; i++)
        for (int n = 1;; n++, refused++) {
            uint64_t key = i % (KEYS / 2); /* each once more: what it had is gone then, too */
            struct thing *thing = new_thing(key, 1);

            sparing.refusals = n;
            if (sdb_cache_put(cache, slice(&key), thing, 1, SDB_SECOND_NS, NULL) == SDB_OK) break;
            drop(&there, thing);
            ck_assert(!has(key));
        }
    ck_assert_uint_gt(refused, KEYS);
    sparing.refusals = -1;
    ck_assert(has(KEYS / 2 - 1));
    sdb_cache_free(cache);
    ck_assert_int_eq(sparing.out, 0);
    cache = NULL;
}
END_TEST

/* ---- making ------------------------------------------------------------------------------- */

static _Atomic int made, asking;

/* Takes until all others ask, too. */
static sdb_status load(void *context, sdb_slice key, void **out_value, uint64_t *out_bytes)
{
    uint64_t number;

    memcpy(&number, key.data, sizeof number);
    atomic_fetch_add(&made, 1);
    while (asking < THREADS) (void)sched_yield();
    for (int i = 0; i < 1000; i++) (void)sched_yield();
    if (context) return FAIL(SDB_PEER, "number %d is not at home", (int)number);
    *out_value = new_thing(number, 1);
    *out_bytes = number == 3 ? BUDGET : 1; /* which is too large */
    return SDB_OK;
}

static sdb_status load_alone(void *context, sdb_slice key, void **out_value, uint64_t *out_bytes)
{
    struct sparing *sparing = context;

    (void)key;
    (void)out_value;
    (void)out_bytes;
    ck_assert_int_eq(there, 0);
    sparing->refusals = 1; /* for the sentence */
    return FAIL(SDB_PEER, "nobody is at home");
}

START_TEST(what_has_expired_is_dropped_before_its_successor_is_made)
{
    struct sparing sparing = {.refusals = -1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_cached *cached;

    ck_assert_int_eq(sdb_cache_new(&allocator, &options, &cache), SDB_OK);
    put(1, 10, 1);
    ck_assert_int_eq(sdb_cache_load(cache, slice(&(uint64_t){1}), load_alone, &sparing, &cached),
                     SDB_PEER);
    ck_assert_str_eq(sdb_errmsg(), "nobody is at home");
    sdb_cache_free(cache);
    cache = NULL;
}
END_TEST

struct asker {
    uint64_t key;
    void *fails;
    sdb_status status;
    char why[100];
};

static void *ask(void *context)
{
    struct asker *a = context;
    sdb_cached *cached;

    atomic_fetch_add(&asking, 1);
    a->status = sdb_cache_load(cache, slice(&a->key), load, a->fails, &cached);
    if (a->status != SDB_OK) {
        (void)snprintf(a->why, sizeof a->why, "%s", sdb_errmsg());
        return NULL;
    }
    if (((struct thing *)cached->value)->key != a->key) abort();
    sdb_cache_unpin(cache, cached);
    return NULL;
}

/* _i: 1: it is made; 2: it cannot be; 3: it is not kept; 4: its key is removed meanwhile */
START_TEST(a_value_is_made_once_for_all_who_ask)
{
    struct asker askers[THREADS];
    pthread_t threads[THREADS];
    uint64_t key = (uint64_t)_i;

    make();
    for (int i = 0; i < THREADS; i++) {
        askers[i] = (struct asker){.key = key, .fails = _i == 2 ? &made : NULL};
        ck_assert_int_eq(pthread_create(&threads[i], NULL, ask, &askers[i]), 0);
    }
    if (_i == 4)
        while (!sdb_cache_del(cache, slice(&key))) (void)sched_yield();
    for (int i = 0; i < THREADS; i++) {
        ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
        ck_assert_int_eq(askers[i].status, _i == 2 ? SDB_PEER : SDB_OK);
        if (_i == 2) ck_assert_str_eq(askers[i].why, "number 2 is not at home");
    }
    /* who comes late may have one that is not kept made again */
    if (_i == 1) ck_assert_int_eq(made, 1);
    ck_assert_int_le(made, THREADS);
    if (_i < 4) ck_assert_int_eq(has(key), _i == 1);
}
END_TEST

static sdb_status load_at_once(void *context, sdb_slice key, void **out_value, uint64_t *out_bytes)
{
    uint64_t number;

    (void)context;
    memcpy(&number, key.data, sizeof number);
    if (number % 16 == 0) return SDB_PEER;
    *out_value = new_thing(number, 100);
    *out_bytes = 100;
    return SDB_OK;
}

static void *use(void *context)
{
    uint64_t random = (uintptr_t)context;

    for (unsigned i = 0; i < STEPS; i++) {
        uint64_t key = random_below(&random, KEYS);
        sdb_cached *cached = NULL;

        if (random_below(&random, 8) == 0) {
            (void)sdb_cache_del(cache, slice(&key));
        } else if (random_below(&random, 8) == 0) {
            put(key, 700, random_below(&random, 2) ? 1000 : 0);
        } else if (sdb_cache_load(cache, slice(&key), load_at_once, NULL, &cached) == SDB_OK) {
            struct thing *thing = cached->value;

            if (thing->key != key || thing->dropped) abort();
            sdb_cache_unpin(cache, cached);
        }
    }
    return NULL;
}

START_TEST(threads_have_what_they_ask_for)
{
    pthread_t threads[THREADS];

    options.parts = 2;
    make();
    for (uintptr_t i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, use, (void *)(i + 1)), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_le(stats().bytes, BUDGET);
    ck_assert_int_eq(there, (long)stats().count);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cache");
    TCase *cases = tcase_create("cache");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, what_is_pinned_stays);
    tcase_add_test(cases, what_is_too_large_is_not_kept);
    tcase_add_test(cases, what_has_expired_is_gone);
    tcase_add_test(cases, wrong_arguments_are_refused);
    tcase_add_test(cases, without_memory_values_stay_the_callers);
    tcase_add_loop_test(cases, a_value_may_take_others_with_it, 0, KINDS);
    tcase_add_test(cases, what_has_expired_is_dropped_before_its_successor_is_made);
    tcase_add_loop_test(cases, a_value_is_made_once_for_all_who_ask, 1, 5);
    tcase_add_test(cases, threads_have_what_they_ask_for);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
