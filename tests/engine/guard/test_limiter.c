/* SPDX-License-Identifier: Apache-2.0 */
/* test_limiter.c: rates that hold together, and whoever comes, from however many threads. */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>

enum { THREADS = 4, TAKES = 20000 };

static sdb_limiter *make(const sdb_rate *rates, size_t count)
{
    sdb_limiter *limiter;

    ck_assert_int_eq(sdb_limiter_new(NULL, rates, count, &limiter), SDB_OK);
    return limiter;
}

START_TEST(rates_hold_together_and_a_refusal_costs_none_of_them)
{
    const sdb_rate rates[] = {{SDB_RATE_WINDOW, 3, SDB_SECOND_NS, 0},
                              {SDB_RATE_LOG, 5, 60 * SDB_SECOND_NS, 0}};
    sdb_limiter *limiter = make(rates, 2);
    const uint64_t now = 600 * SDB_SECOND_NS;
    sdb_rate_answer answer;

    for (int i = 0; i < 3; i++) ck_assert(sdb_limiter_take(limiter, 1, now, &answer));
    ck_assert_uint_eq(answer.left, 0);
    for (int i = 0; i < 9; i++) ck_assert(!sdb_limiter_take(limiter, 1, now, &answer));
    ck_assert_uint_eq(answer.wait_ns, SDB_SECOND_NS);
    ck_assert(sdb_limiter_take(limiter, 1, now + SDB_SECOND_NS, &answer));
    ck_assert_uint_eq(answer.left, 1); /* of the minute's, though the second has two */
    ck_assert(sdb_limiter_take(limiter, 1, now + SDB_SECOND_NS, NULL));
    ck_assert(!sdb_limiter_take(limiter, 1, now + SDB_SECOND_NS, &answer));
    ck_assert_uint_eq(answer.wait_ns, 59 * SDB_SECOND_NS);
    sdb_limiter_free(limiter);
}
END_TEST

/* What a refused try wrote into the log must not stand for something that passed. */
START_TEST(a_refusal_leaves_no_trace_in_a_log)
{
    const sdb_rate rates[] = {{SDB_RATE_LOG, 2, 10, 0}, {SDB_RATE_WINDOW, 1, 1000, 0}};
    sdb_limiter *limiter = make(rates, 2);
    sdb_rate_answer answer;

    ck_assert(sdb_limiter_take(limiter, 1, 5000, &answer));
    for (int i = 0; i < 5; i++) ck_assert(!sdb_limiter_take(limiter, 1, 5990, &answer));
    ck_assert(sdb_limiter_take(limiter, 1, 6000, &answer));
    ck_assert_uint_eq(answer.free_ns, 1000); /* and 10 for the log */
    ck_assert(!sdb_limiter_take(limiter, 1, 6000, &answer));
    ck_assert_uint_eq(answer.wait_ns, 1000);
    sdb_limiter_free(limiter);
}
END_TEST

START_TEST(who_read_the_clock_earlier_and_comes_later_wipes_nothing)
{
    for (int kind = 0; kind <= SDB_RATE_LOG; kind++) {
        const sdb_rate rate = {(sdb_rate_kind)kind, 10, SDB_SECOND_NS, 0};
        sdb_limiter *limiter = make(&rate, 1);
        unsigned passes = 0;

        for (uint64_t i = 0; i < 1000; i++)
            passes += (unsigned)sdb_limiter_take(limiter, 1, 50 * SDB_SECOND_NS + 50 - i % 2 * 100,
                                                 NULL);
        ck_assert_uint_le(passes, 11);
        sdb_limiter_free(limiter);
    }
}
END_TEST

static sdb_limiter *shared;
static _Atomic unsigned passed;

static void *take_many(void *unused)
{
    for (int i = 0; i < TAKES; i++)
        if (sdb_limiter_take(shared, 1, SDB_SECOND_NS, NULL)) atomic_fetch_add(&passed, 1);
    return unused;
}

START_TEST(threads_get_no_more_than_there_is)
{
    const sdb_rate rate = {SDB_RATE_BUCKET, TAKES + 7, SDB_SECOND_NS, 0};
    pthread_t threads[THREADS];

    shared = make(&rate, 1);
    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, take_many, NULL), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_eq(passed, TAKES + 7);
    sdb_limiter_free(shared);
}
END_TEST

static sdb_status count_call(void *context)
{
    ++*(unsigned *)context;
    return SDB_NOTFOUND;
}

START_TEST(a_call_waits_for_its_turn_if_it_has_the_patience)
{
    const sdb_rate rates[] = {{SDB_RATE_BUCKET, 100, SDB_SECOND_NS, 1},
                              {SDB_RATE_QUEUE, 100, SDB_SECOND_NS, 0}};
    unsigned calls = 0;

    for (int i = 0; i < 2; i++) {
        sdb_limiter *limiter = make(&rates[i], 1);
        uint64_t begun = sdb_clock_ns();

        for (int k = 0; k < 4; k++)
            ck_assert_int_eq(sdb_limiter_call(limiter, 60 * SDB_SECOND_NS,
                                              (sdb_call){count_call, &calls}), SDB_NOTFOUND);
        ck_assert_uint_ge(sdb_clock_ns() - begun, 30 * SDB_MS_NS);
        /* an hour ahead: for the limiter no time passes then, however slow this thread is */
        ck_assert(sdb_limiter_take(limiter, 1, sdb_clock_ns() + 3600 * SDB_SECOND_NS, NULL));
        ck_assert_int_eq(sdb_limiter_call(limiter, i ? SDB_MS_NS : 0,
                                          (sdb_call){count_call, &calls}), SDB_LIMIT);
        ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "rate limit reached"));
        sdb_limiter_free(limiter);
    }
    ck_assert_uint_eq(calls, 8);
}
END_TEST

START_TEST(rates_that_make_no_sense_are_refused)
{
    static const sdb_rate wrong[] = {{SDB_RATE_BUCKET, 0, 1, 0}, {SDB_RATE_BUCKET, 1, 0, 0},
                                     {SDB_RATE_LOG, SDB_RATE_LOG_MOST + 1, 1, 0},
                                     {(sdb_rate_kind)9, 1, 1, 0}};
    sdb_limiter *limiter;

    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        ck_assert_int_eq(sdb_limiter_new(NULL, &wrong[i], 1, &limiter), SDB_INVALID);
    ck_assert_int_eq(sdb_limiter_new(NULL, wrong, 0, &limiter), SDB_INVALID);
    ck_assert_int_eq(sdb_limiter_new(NULL, NULL, 1, &limiter), SDB_INVALID);
    sdb_limiter_free(NULL);
}
END_TEST

START_TEST(limiters_within_one_share_it_and_pay_for_no_refusal)
{
    const sdb_rate all = {SDB_RATE_WINDOW, 4, SDB_SECOND_NS, 0};
    const sdb_rate each = {SDB_RATE_LOG, 3, 60 * SDB_SECOND_NS, 0};
    sdb_limiter *outer = make(&all, 1), *first, *second;
    const uint64_t now = 600 * SDB_SECOND_NS;
    sdb_rate_answer answer;

    ck_assert_int_eq(sdb_limiter_within(outer, &each, 1, &first), SDB_OK);
    ck_assert_int_eq(sdb_limiter_within(outer, &each, 1, &second), SDB_OK);
    for (int i = 0; i < 9; i++) ck_assert_int_eq(sdb_limiter_take(first, 1, now, NULL), i < 3);
    for (int i = 0; i < 9; i++) ck_assert_int_eq(sdb_limiter_take(second, 1, now, &answer), i < 1);
    ck_assert_uint_eq(answer.wait_ns, SDB_SECOND_NS);
    for (int i = 0; i < 9; i++)
        ck_assert_int_eq(sdb_limiter_take(second, 1, now + SDB_SECOND_NS, NULL), i < 2);
    sdb_limiter_free(first);
    sdb_limiter_free(second);
    sdb_limiter_free(outer);
}
END_TEST

START_TEST(only_so_many_lie_within_each_other)
{
    const sdb_rate rate = {SDB_RATE_BUCKET, 1, SDB_SECOND_NS, 0};
    sdb_limiter *limiters[SDB_LIMITER_DEPTH_MOST + 1] = {make(&rate, 1)};

    for (int i = 1; i <= SDB_LIMITER_DEPTH_MOST; i++)
        ck_assert_int_eq(sdb_limiter_within(limiters[i - 1], &rate, 1, &limiters[i]),
                         i < SDB_LIMITER_DEPTH_MOST ? SDB_OK : SDB_LIMIT);
    ck_assert(sdb_limiter_take(limiters[SDB_LIMITER_DEPTH_MOST - 1], 1, SDB_SECOND_NS, NULL));
    ck_assert(!sdb_limiter_take(limiters[0], 1, SDB_SECOND_NS, NULL));
    for (int i = SDB_LIMITER_DEPTH_MOST; i-- > 0;) sdb_limiter_free(limiters[i]);
}
END_TEST

START_TEST(without_memory_there_is_no_limiter)
{
    const sdb_rate rates[] = {{SDB_RATE_LOG, 2, SDB_SECOND_NS, 0},
                              {SDB_RATE_BUCKET, 5, SDB_SECOND_NS, 0},
                              {SDB_RATE_LOG, 9, 60 * SDB_SECOND_NS, 0}};
    struct sparing sparing = {0};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_limiter *outer = NULL, *inner = NULL;
    long held;

    for (int n = 1; n <= 3; n++) { /* itself, and two logs */
        sparing.refusals = n;
        ck_assert_int_eq(sdb_limiter_new(&allocator, rates, 3, &outer), SDB_NOMEM);
        ck_assert_ptr_null(outer);
        ck_assert_int_eq(sparing.out, 0);
    }
    ck_assert_int_eq(sdb_limiter_new(&allocator, rates, 3, &outer), SDB_OK);
    held = sparing.out;
    ck_assert_int_eq(held, 3);
    for (int n = 1; n <= 3; n++) {
        sparing.refusals = n;
        ck_assert_int_eq(sdb_limiter_within(outer, rates, 3, &inner), SDB_NOMEM);
        ck_assert_ptr_null(inner);
        ck_assert_int_eq(sparing.out, held);
    }
    ck_assert_int_eq(sdb_limiter_within(outer, rates, 3, &inner), SDB_OK);
    sparing.refusals = 1;
    for (int i = 0; i < 3; i++) ck_assert_int_eq(sdb_limiter_take(inner, 1, 1, NULL), i < 2);
    ck_assert_int_eq(sparing.refusals, 1); /* taking asks for none */
    sdb_limiter_free(inner);
    sdb_limiter_free(outer);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("limiter");
    TCase *cases = tcase_create("limiter");

    tcase_add_test(cases, rates_hold_together_and_a_refusal_costs_none_of_them);
    tcase_add_test(cases, a_refusal_leaves_no_trace_in_a_log);
    tcase_add_test(cases, who_read_the_clock_earlier_and_comes_later_wipes_nothing);
    tcase_add_test(cases, threads_get_no_more_than_there_is);
    tcase_add_test(cases, a_call_waits_for_its_turn_if_it_has_the_patience);
    tcase_add_test(cases, rates_that_make_no_sense_are_refused);
    tcase_add_test(cases, limiters_within_one_share_it_and_pay_for_no_refusal);
    tcase_add_test(cases, only_so_many_lie_within_each_other);
    tcase_add_test(cases, without_memory_there_is_no_limiter);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
