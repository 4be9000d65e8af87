/* SPDX-License-Identifier: Apache-2.0 */
/* test_pool_things.c: things are opened when they are needed, used again, and closed when old. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "tests/lib/suite.h"
#include <sdb/guard.h>
#include <sdb/sync.h>

enum { THREADS = 4, ROUNDS = 5000, MOST = 2 };

static sdb_pool *pool;
static sdb_pool_options options;
static _Atomic int there, most_there, refuses, is_bad;
static _Atomic int slow; /* 1: opening waits; 2: somebody does */

static sdb_status open_thing(void *context, void **out_thing)
{
    int now;

    ck_assert_ptr_eq(context, &there);
    if (refuses) return SDB_PEER;
    if (slow == 1) {
        slow = 2;
        while (slow) (void)sched_yield();
    }
    now = atomic_fetch_add(&there, 1) + 1;
    if (now > most_there) most_there = now;
    *out_thing = malloc(1);
    return *out_thing ? SDB_OK : SDB_NOMEM;
}

static void close_thing(void *context, void *thing)
{
    (void)context;
    atomic_fetch_sub(&there, 1);
    free(thing);
}

static int is_sound(void *context, void *thing)
{
    (void)context;
    (void)thing;
    return !is_bad;
}

static void setup(void)
{
    options = (sdb_pool_options)SDB_POOL_OPTIONS_INIT;
    options.most = MOST;
    options.open = open_thing;
    options.close = close_thing;
    options.is_sound = is_sound;
    options.context = &there;
}

static void make(void)
{
    ck_assert_int_eq(sdb_pool_new(NULL, &options, &pool), SDB_OK);
}

static void teardown(void)
{
    sdb_pool_free(pool);
    ck_assert_int_eq(there, 0);
}

static void *take(void)
{
    void *thing = NULL;

    ck_assert_int_eq(sdb_pool_take(pool, 0, &thing), SDB_OK);
    return thing;
}

static sdb_pool_stats stats(void)
{
    sdb_pool_stats s = {.size = sizeof s};

    sdb_pool_stat(pool, &s);
    return s;
}

START_TEST(what_was_given_back_is_used_again)
{
    void *first, *second, *third;

    make();
    first = take();
    second = take();
    ck_assert_int_eq(sdb_pool_take(pool, sdb_clock_ns() + SDB_MS_NS, &third), SDB_TIMEOUT);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "all 2 are in use"));
    ck_assert_uint_eq(stats().out, 2);
    ck_assert_uint_gt(stats().out_ns, SDB_MS_NS / 2); /* somebody may have forgotten them */
    sdb_pool_give(pool, first, 0);
    sdb_pool_give(pool, first, 0); /* once is enough */
    ck_assert_ptr_eq(take(), first);
    sdb_pool_give(pool, first, 0);
    sdb_pool_give(pool, second, 1);
    ck_assert_int_eq(there, 1);
    ck_assert_uint_eq(stats().opened, 2);
    ck_assert_uint_eq(stats().timeouts, 1);
}
END_TEST

START_TEST(what_has_become_bad_is_opened_anew)
{
    void *thing;

    make();
    thing = take();
    sdb_pool_give(pool, thing, 0);
    is_bad = 1;
    sdb_pool_give(pool, take(), 0);
    ck_assert_uint_eq(stats().opened, 2);
    ck_assert_uint_eq(stats().closed, 1);
    refuses = 1;
    ck_assert_int_eq(sdb_pool_take(pool, 0, &thing), SDB_PEER);
    refuses = is_bad = 0;
    sdb_pool_give(pool, take(), 0); /* the place is free again */
}
END_TEST

START_TEST(tending_keeps_some_open_and_closes_the_old)
{
    options.least = 1;
    options.idle_ns = SDB_MS_NS;
    make();
    ck_assert_int_eq(sdb_pool_tend(pool), SDB_OK);
    ck_assert_int_eq(there, 1);
    {
        void *first = take(), *second = take();

        sdb_pool_give(pool, first, 0);
        sdb_pool_give(pool, second, 0);
    }
    for (uint64_t until = sdb_clock_ns() + 2 * SDB_MS_NS; sdb_clock_ns() < until;) continue;
    ck_assert_int_eq(sdb_pool_tend(pool), SDB_OK);
    ck_assert_int_eq(there, 1);
}
END_TEST

static void *take_one(void *out_thing)
{
    if (sdb_pool_take(pool, SDB_FOREVER, out_thing) != SDB_OK) abort();
    return NULL;
}

START_TEST(what_is_being_opened_counts)
{
    void *thing;
    pthread_t thread;

    options.least = MOST;
    make();
    slow = 1;
    ck_assert_int_eq(pthread_create(&thread, NULL, take_one, &thing), 0);
    while (slow != 2) (void)sched_yield();
    ck_assert_int_eq(sdb_pool_tend(pool), SDB_OK);
    slow = 0;
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    sdb_pool_give(pool, thing, 0);
    ck_assert_uint_eq(stats().open, MOST);
}
END_TEST

static void *take_many(void *unused)
{
    for (int i = 0; i < ROUNDS; i++) {
        void *thing;

        if (sdb_pool_take(pool, SDB_FOREVER, &thing) != SDB_OK) abort();
        if (i % 16 == 0) (void)sched_yield();
        sdb_pool_give(pool, thing, i % 50 == 0);
        if (i % 100 == 0 && sdb_pool_tend(pool) != SDB_OK) abort();
    }
    return unused;
}

START_TEST(there_are_never_more_than_may_be)
{
    pthread_t threads[THREADS];

    options.least = MOST;
    make();
    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, take_many, NULL), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_eq(stats().out, 0);
    ck_assert_uint_eq(stats().taken, THREADS * ROUNDS);
    ck_assert_int_le(most_there, MOST);
}
END_TEST

static int reset(void *context, void *thing)
{
    *(char *)thing = 0;
    return is_sound(context, thing);
}

START_TEST(what_comes_back_is_made_as_new_or_closed)
{
    void *thing;

    options.reset = reset;
    make();
    for (is_bad = 0; is_bad < 2; is_bad++) {
        ck_assert_int_eq(sdb_pool_take(pool, 0, &thing), SDB_OK);
        *(char *)thing = 1;
        sdb_pool_give(pool, thing, 0);
        ck_assert_int_eq(there, !is_bad);
        if (!is_bad) ck_assert_int_eq(*(char *)thing, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pool_things");
    TCase *cases = tcase_create("pool");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, what_was_given_back_is_used_again);
    tcase_add_test(cases, what_has_become_bad_is_opened_anew);
    tcase_add_test(cases, tending_keeps_some_open_and_closes_the_old);
    tcase_add_test(cases, what_is_being_opened_counts);
    tcase_add_test(cases, there_are_never_more_than_may_be);
    tcase_add_test(cases, what_comes_back_is_made_as_new_or_closed);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
