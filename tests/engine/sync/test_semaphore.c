/* SPDX-License-Identifier: Apache-2.0 */
/* test_semaphore.c: no more are out than there are, and who waits has his turn. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#include "engine/base/clock.h"
#include "engine/sync/semaphore.h"
#include "tests/lib/suite.h"
#include "tests/engine/sync/wakes.h"
#include <sdb/guard.h>
#include <sdb/sync.h>

enum { THREADS = 4, ROUNDS = 20000, COUNT = 5 };

static sdb_semaphore *semaphore;
static _Atomic int has_two, has_returned;

static void make(uint64_t count)
{
    has_two = has_returned = 0; /* the cases may share a process */
    ck_assert_int_eq(sdb_semaphore_new(NULL, count, &semaphore), SDB_OK);
}

START_TEST(what_is_free_is_taken_and_no_more)
{
    make(3);
    ck_assert(sdb_semaphore_take(semaphore, 2, 0));
    ck_assert(!sdb_semaphore_take(semaphore, 2, 0));
    ck_assert(!sdb_semaphore_take(semaphore, 2, sdb_clock_ns() + SDB_MS_NS));
    ck_assert(sdb_semaphore_take(semaphore, 1, 0));
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), 0);
    sdb_semaphore_give(semaphore, 3);
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), 3);
    ck_assert_int_eq(sdb_semaphore_new(NULL, SDB_SEMAPHORE_MOST + 1, &semaphore), SDB_INVALID);
    sdb_semaphore_free(semaphore);
    sdb_semaphore_free(NULL);
}
END_TEST

static void *take_two(void *deadline)
{
    if (sdb_semaphore_take(semaphore, 2, *(const uint64_t *)deadline)) atomic_store(&has_two, 1);
    atomic_store(&has_returned, 1);
    return NULL;
}

/* Waits until somebody waits, or has given up before this thread had its turn. */
static void wait_for_waiter(void)
{
    while (!(atomic_load(&semaphore->state) & SOMEBODY_WAITS) && !has_returned) (void)sched_yield();
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), 1);
}

START_TEST(who_wants_much_has_his_turn)
{
    uint64_t forever = SDB_FOREVER;
    pthread_t thread;

    make(1);
    ck_assert_int_eq(pthread_create(&thread, NULL, take_two, &forever), 0);
    wait_for_waiter();
    ck_assert(!sdb_semaphore_take(semaphore, 1, 0)); /* though one is free */
    ck_assert_int_eq(has_two, 0);
    sdb_semaphore_give(semaphore, 1);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(has_two, 1);
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), 0);
    sdb_semaphore_free(semaphore);
}
END_TEST

START_TEST(who_gives_up_lets_those_behind_him_go_on)
{
    uint64_t deadline = sdb_clock_ns() + 50 * SDB_MS_NS;
    pthread_t thread;

    make(1);
    ck_assert_int_eq(pthread_create(&thread, NULL, take_two, &deadline), 0);
    wait_for_waiter();
    ck_assert(sdb_semaphore_take(semaphore, 1, SDB_FOREVER)); /* once the other has gone */
    ck_assert_uint_ge(sdb_clock_ns(), deadline);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(has_two, 0);
    sdb_semaphore_free(semaphore);
}
END_TEST

static _Atomic int64_t out;

static void *take_and_give(void *context)
{
    uint64_t random = (uint64_t)(uintptr_t)context;

    for (int i = 0; i < ROUNDS; i++) {
        uint64_t count = 1 + random_below(&random, COUNT);
        uint64_t deadline = SDB_FOREVER;

        if (random_below(&random, 4) == 0)
            deadline = sdb_clock_ns() + random_below(&random, 20000);
        if (!sdb_semaphore_take(semaphore, count, deadline)) continue;
        if (atomic_fetch_add(&out, (int64_t)count) + (int64_t)count > COUNT) abort();
        if (i % 16 == 0) (void)sched_yield();
        atomic_fetch_sub(&out, (int64_t)count);
        sdb_semaphore_give(semaphore, count);
    }
    return NULL;
}

START_TEST(threads_never_have_more_than_there_is)
{
    pthread_t threads[THREADS];

    make(COUNT);
    for (uintptr_t i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, take_and_give, (void *)(i + 1)), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), COUNT);
    sdb_semaphore_free(semaphore);
}
END_TEST

static sdb_semaphore *back;
static int rounds, answers;

static void *answer_all(void *unused)
{
    for (int i = 0; i < rounds; i++) {
        if (!sdb_semaphore_take(semaphore, 1, SDB_FOREVER)) abort();
        answers++;
        sdb_semaphore_give(back, 1);
    }
    return unused;
}

/* Each time the other has just gone to sleep, or is about to. */
START_TEST(no_wake_up_is_lost)
{
    pthread_t thread;

    rounds = wakes_rounds(4, ROUNDS / 4);
    make(0);
    ck_assert_int_eq(sdb_semaphore_new(NULL, 0, &back), SDB_OK);
    ck_assert_int_eq(pthread_create(&thread, NULL, answer_all, NULL), 0);
    for (int i = 1; i <= rounds; i++) {
        sdb_semaphore_give(semaphore, 1);
        if (!sdb_semaphore_take(back, 1, SDB_FOREVER) || answers != i) ck_abort_msg("round %d", i);
    }
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    sdb_semaphore_free(semaphore);
    sdb_semaphore_free(back);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("semaphore");
    TCase *cases = tcase_create("semaphore");

    tcase_set_timeout(cases, 30);
    tcase_add_test(cases, what_is_free_is_taken_and_no_more);
    tcase_add_test(cases, who_wants_much_has_his_turn);
    tcase_add_test(cases, who_gives_up_lets_those_behind_him_go_on);
    tcase_add_test(cases, threads_never_have_more_than_there_is);
    tcase_add_test(wakes_case(suite), no_wake_up_is_lost);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
