/* SPDX-License-Identifier: Apache-2.0 */
/* test_promise.c: what follows a promise is done once, in its turn, and nothing is left over. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>
#include <sdb/promise.h>

enum { THREADS = 4, ROUNDS = 3000 };

#define OK(call) ck_assert_int_eq(call, SDB_OK)

static struct sparing sparing;
static sdb_allocator allocator;
static sdb_workers *workers;
static _Atomic long values, calls; /* values that there are; functions called */

static void setup(void)
{
    sparing = (struct sparing){.refusals = -1};
    allocator = sparing_allocator(&sparing);
}

static sdb_promise *make(void)
{
    sdb_promise *p;

    OK(sdb_promise_new(&allocator, &p));
    return p;
}

static long *new_value(long number)
{
    long *value = malloc(sizeof *value);

    *value = number;
    atomic_fetch_add(&values, 1);
    return value;
}

static void drop(void *value)
{
    *(long *)value = -1;
    free(value);
    atomic_fetch_sub(&values, 1);
}

static void keep(sdb_promise *p, long number)
{
    ck_assert(sdb_promise_end(p, SDB_OK, new_value(number), drop));
}

/* One more than it is told, or than the number that `context` has. */
static sdb_outcome add_one(void *context, sdb_status status, void *value)
{
    atomic_fetch_add(&calls, 1);
    ck_assert(status == SDB_OK || context);
    return (sdb_outcome){.value = new_value(1 + *(long *)(status == SDB_OK ? value : context)),
                         .drop = drop};
}

static sdb_outcome answer_the_same(void *context, sdb_status status, void *value)
{
    (void)context;
    atomic_fetch_add(&calls, 1);
    return (sdb_outcome){.status = status, .value = value};
}

static sdb_outcome break_it(void *context, sdb_status status, void *value)
{
    (void)status;
    (void)value;
    return (sdb_outcome){.status = FAIL(SDB_PEER, "%s", (const char *)context)};
}

static sdb_promise *then(sdb_promise *p, sdb_promise_when when, sdb_promise_fn fn, void *context)
{
    sdb_promise *next;

    OK(sdb_promise_then(p, workers, when, fn, context, &next));
    return next;
}

/* Waits for the value of a promise, and gives the reference back. */
static long take(sdb_promise *p)
{
    void *value;
    long number;

    OK(sdb_promise_wait(p, SDB_FOREVER, &value));
    number = *(long *)value;
    sdb_promise_release(p);
    return number;
}

static void expect_nothing_left(void)
{
    ck_assert_int_eq(values, 0);
    ck_assert_int_eq(sparing.out, 0);
}

START_TEST(functions_follow_each_other)
{
    sdb_promise *p = make(), *next[5];
    char sentence[] = "the line is dead";
    long hundred = 100;

    next[0] = then(p, SDB_THEN_KEPT, add_one, NULL);
    next[1] = then(next[0], SDB_THEN_KEPT, answer_the_same, NULL);
    next[2] = then(next[1], SDB_THEN_KEPT, break_it, sentence);
    next[3] = then(next[2], SDB_THEN_KEPT, add_one, NULL); /* not called */
    next[4] = then(next[3], SDB_THEN_BROKEN, add_one, &hundred);
    ck_assert(!sdb_promise_has_ended(p));
    ck_assert_int_eq(sdb_promise_wait(next[4], 0, NULL), SDB_TIMEOUT);
    ck_assert_int_eq(sdb_promise_wait(next[4], sdb_clock_ns() + SDB_MS_NS, NULL), SDB_TIMEOUT);
    keep(p, 7);
    ck_assert(!sdb_promise_end(p, SDB_OK, new_value(9), drop));
    sdb_promise_release(p);
    ck_assert_int_eq(take(next[0]), 8);
    ck_assert_int_eq(take(next[1]), 8);
    ck_assert_int_eq(sdb_promise_wait(next[3], 0, NULL), SDB_PEER);
    ck_assert_str_eq(sdb_errmsg(), "the line is dead");
    ck_assert_int_eq(take(next[4]), 101);
    sdb_promise_release(next[2]);
    sdb_promise_release(next[3]);
    ck_assert_int_eq(calls, 3);
    expect_nothing_left();
}
END_TEST

static sdb_outcome answer_later(void *context, sdb_status status, void *value)
{
    sdb_promise *p = context;

    (void)status;
    (void)value;
    return (sdb_outcome){.promise = sdb_promise_retain(p)};
}

START_TEST(a_function_may_answer_with_a_promise)
{
    sdb_promise *p = make(), *later = make(), *end = then(p, SDB_THEN_KEPT, answer_later, later);

    keep(p, 1);
    ck_assert(!sdb_promise_has_ended(end));
    keep(later, 2);
    sdb_promise_release(later);
    sdb_promise_release(p);
    ck_assert_int_eq(take(end), 2);
    expect_nothing_left();
}
END_TEST

START_TEST(what_is_cancelled_is_not_called)
{
    sdb_promise *p = make(), *next = then(p, SDB_THEN_KEPT, add_one, NULL);
    sdb_promise *cleaned = then(p, SDB_THEN_ENDED, answer_the_same, NULL);
    sdb_promise *last = then(next, SDB_THEN_KEPT, add_one, NULL);

    ck_assert(sdb_promise_end(next, SDB_CANCELLED, NULL, NULL));
    ck_assert_int_eq(sdb_promise_wait(last, 0, NULL), SDB_CANCELLED);
    ck_assert(sdb_promise_end(cleaned, SDB_CANCELLED, NULL, NULL));
    keep(p, 1);
    ck_assert_int_eq(calls, 1);
    sdb_promise_release(p);
    sdb_promise_release(next);
    sdb_promise_release(cleaned);
    sdb_promise_release(last);
    expect_nothing_left();
}
END_TEST

START_TEST(what_nobody_can_keep_is_broken)
{
    sdb_promise *p = make(), *next = then(p, SDB_THEN_KEPT, add_one, NULL);

    sdb_promise_release(p);
    ck_assert_int_eq(sdb_promise_wait(next, 0, NULL), SDB_CANCELLED);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "abandoned"));
    sdb_promise_release(next);
    sdb_promise_release(NULL);
    expect_nothing_left();
}
END_TEST

/* _i: on a pool. */
static void drop_with_words(void *value)
{
    (void)FAIL(SDB_CANCELLED, "the value is gone");
    drop(value);
}

START_TEST(a_broken_one_keeps_its_sentence)
{
    sdb_promise *p = make();

    ck_assert(sdb_promise_end(p, FAIL(SDB_PEER, "it hung up"), new_value(1), drop_with_words));
    ck_assert_int_eq(sdb_promise_wait(p, 0, NULL), SDB_PEER);
    ck_assert_str_eq(sdb_errmsg(), "it hung up");
    sdb_promise_release(p);
    expect_nothing_left();
}
END_TEST

START_TEST(a_chain_may_be_long)
{
    const int length = (int)suite_counts(30000, 300000, 300000);
    sdb_promise *first, *last;

    if (_i) OK(sdb_workers_new(NULL, NULL, &workers));
    OK(sdb_promise_new(_i ? NULL : &allocator, &first)); /* only this thread uses it */
    last = sdb_promise_retain(first);
    for (int i = 0; i < length; i++) {
        sdb_promise *next = then(last, SDB_THEN_KEPT, add_one, NULL);

        sdb_promise_release(last);
        last = next;
    }
    keep(first, 0);
    sdb_promise_release(first);
    ck_assert_int_eq(take(last), length);
    sdb_workers_free(workers);
    workers = NULL;
    expect_nothing_left();
}
END_TEST

/* Joins three promises, ends them as `ends` says: kept, broken or not at all. */
static sdb_promise *join(sdb_promise_of kind, const char *ends)
{
    sdb_promise *members[3], *all;

    for (int i = 0; i < 3; i++) members[i] = make();
    OK(sdb_promise_join(&allocator, kind, members, 3, &all));
    for (int i = 0; i < 3; i++) {
        ck_assert(i || !sdb_promise_has_ended(all));
        if (ends[i] == 'k') keep(members[i], i);
        if (ends[i] == 'b') (void)sdb_promise_end(members[i], SDB_PEER, NULL, NULL);
        if (ends[i] == 'r') continue;
        sdb_promise_release(members[i]);
    }
    return all;
}

static void expect_outcomes(sdb_promise *all, const char *ends)
{
    void *value;

    OK(sdb_promise_wait(all, 0, &value));
    for (int i = 0; i < 3; i++) {
        const sdb_outcome *outcome = (sdb_outcome *)value + i;

        ck_assert_int_eq(outcome->status, ends[i] == 'k' ? SDB_OK : SDB_PEER);
        if (ends[i] == 'k') ck_assert_int_eq(*(long *)outcome->value, i);
    }
    sdb_promise_release(all);
}

static void expect_broken(sdb_promise *all)
{
    ck_assert_int_eq(sdb_promise_wait(all, 0, NULL), SDB_PEER);
    sdb_promise_release(all);
}

START_TEST(one_promise_stands_for_many)
{
    sdb_promise *none;
    void *value;

    expect_outcomes(join(SDB_PROMISE_ALL, "kkk"), "kkk");
    expect_broken(join(SDB_PROMISE_ALL, "kbk"));
    expect_outcomes(join(SDB_PROMISE_ENDS, "kbk"), "kbk");
    ck_assert_int_eq(take(join(SDB_PROMISE_ANY, "bkk")), 1);
    expect_broken(join(SDB_PROMISE_ANY, "bbb"));
    ck_assert_int_eq(take(join(SDB_PROMISE_FIRST, "kbb")), 0);
    expect_broken(join(SDB_PROMISE_FIRST, "bkk"));
    none = join(SDB_PROMISE_ALL, "kgk"); /* one is given up */
    ck_assert_int_eq(sdb_promise_wait(none, 0, NULL), SDB_CANCELLED);
    sdb_promise_release(none);
    OK(sdb_promise_join(&allocator, SDB_PROMISE_ALL, NULL, 0, &none));
    OK(sdb_promise_wait(none, 0, &value));
    sdb_promise_release(none);
    ck_assert_int_eq(sdb_promise_join(NULL, SDB_PROMISE_ANY, NULL, 0, &none), SDB_INVALID);
    expect_nothing_left();
}
END_TEST

START_TEST(without_memory_nothing_is_left_over)
{
    sdb_promise *members[2], *all;
    sdb_status status;
    int refused = 0;

    do {
        sparing.refusals = -1;
        for (int i = 0; i < 2; i++) members[i] = make();
        sparing.refusals = ++refused;
        status = sdb_promise_join(&allocator, SDB_PROMISE_ALL, members, 2, &all);
        sparing.refusals = -1;
        for (int i = 0; i < 2; i++) {
            keep(members[i], i);
            sdb_promise_release(members[i]);
        }
        if (status == SDB_OK) sdb_promise_release(all);
        else ck_assert_int_eq(status, SDB_NOMEM);
        expect_nothing_left();
    } while (status != SDB_OK);
    ck_assert_int_gt(refused, 4);
}
END_TEST

static sdb_outcome run_on(void *context, sdb_status status, void *value)
{
    sdb_promise *next;

    (void)value;
    ck_assert_int_eq(status, SDB_OK);
    if ((uintptr_t)context == 0) return (sdb_outcome){.value = new_value(0), .drop = drop};
    OK(sdb_promise_run(NULL, workers, run_on, (char *)context - 1, &next));
    return (sdb_outcome){.promise = next};
}

static void *end_and_join(void *context)
{
    uint64_t random = (uint64_t)(uintptr_t)context;

    for (int round = 0; round < ROUNDS; round++) {
        sdb_promise *members[3], *all;
        sdb_promise_of kind = (sdb_promise_of)random_below(&random, 4);
        void *value;

        for (int i = 0; i < 3; i++)
            OK(sdb_promise_run(NULL, workers, run_on, (void *)(uintptr_t)random_below(&random, 4),
                               &members[i]));
        OK(sdb_promise_join(NULL, kind, members, 3, &all));
        if (random_below(&random, 4) == 0)
            (void)sdb_promise_end(members[1], SDB_CANCELLED, NULL, NULL);
        for (int i = 0; i < 3; i++) sdb_promise_release(members[i]);
        if (sdb_promise_wait(all, SDB_FOREVER, &value) != SDB_OK)
            value = NULL;
        else if (kind <= SDB_PROMISE_ENDS)
            value = ((sdb_outcome *)value)[0].value;
        if (value) ck_assert_int_eq(*(long *)value, 0);
        sdb_promise_release(all);
    }
    return NULL;
}

START_TEST(any_thread_may_end_and_join)
{
    pthread_t threads[THREADS];

    OK(sdb_workers_new(NULL, NULL, &workers));
    for (uintptr_t i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, end_and_join, (void *)(i + 1)), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    sdb_workers_free(workers);
    ck_assert_int_eq(values, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("promise");
    TCase *tcase = tcase_create("promise");

    tcase_set_timeout(tcase, 30);
    tcase_add_checked_fixture(tcase, setup, NULL);
    tcase_add_test(tcase, functions_follow_each_other);
    tcase_add_test(tcase, a_function_may_answer_with_a_promise);
    tcase_add_test(tcase, what_is_cancelled_is_not_called);
    tcase_add_test(tcase, what_nobody_can_keep_is_broken);
    tcase_add_test(tcase, a_broken_one_keeps_its_sentence);
    tcase_add_loop_test(tcase, a_chain_may_be_long, 0, 2);
    tcase_add_test(tcase, one_promise_stands_for_many);
    tcase_add_test(tcase, without_memory_nothing_is_left_over);
    tcase_add_test(tcase, any_thread_may_end_and_join);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
