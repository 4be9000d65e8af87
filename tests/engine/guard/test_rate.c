/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_rate.c: what each kind of limit promises, over random times: held against all that has
 * passed before, and against what it says of the future.
 */
#include <string.h>

#include "engine/base/clock.h"
#include "engine/guard/rate.h"
#include "tests/lib/suite.h"

enum { STEPS = 1000000, COUNT = 10, KINDS = SDB_RATE_LOG + 1 };
#define STEPS_RUN suite_counts(STEPS / 10, STEPS / 4, STEPS)

static const uint64_t periods[] = {1, 7, 1000, 999983, SDB_SECOND_NS};

enum { PERIODS = sizeof periods / sizeof periods[0] };

/* All that was let through. */
struct history {
    uint64_t times[STEPS], costs[STEPS];
    size_t count;
    /*
     * BUCKET: what has not come in again at the last of these times, in tokens × period. Each that
     * passes pays to the nanosecond, so that lies between two bounds.
     */
    uint64_t owed_least, owed_most;
};

/* How many passed from a time on. */
static uint64_t since(const struct history *h, uint64_t begin)
{
    uint64_t sum = 0;

    for (size_t i = h->count; i-- && h->times[i] >= begin;) sum += h->costs[i];
    return sum;
}

/* Of the kinds that count: how many stand against one who comes now. */
static uint64_t counted(const sdb_rate *rate, const struct history *h, uint64_t now)
{
    uint64_t period = rate->period_ns, begin = now - now % period, used, before;

    if (rate->kind == SDB_RATE_LOG) return since(h, now - period + 1);
    used = since(h, begin);
    if (rate->kind == SDB_RATE_WINDOW) return used;
    before = since(h, begin - period) - used;
    return used + (before * (begin + period - now) + period - 1) / period;
}

static uint64_t less(uint64_t a, uint64_t b) { return a > b ? a - b : 0; }

static void expect_bucket(const sdb_rate *rate, struct history *h, uint64_t cost, uint64_t now,
                          bool passed)
{
    uint64_t come_in = h->count ? (now - h->times[h->count - 1]) * rate->count : 0;
    uint64_t least = less(h->owed_least, come_in) + cost * rate->period_ns - rate->count;
    uint64_t most = less(h->owed_most, come_in) + cost * rate->period_ns + rate->count;

    if (!passed) {
        ck_assert_uint_gt(most + rate->count, rate->burst * rate->period_ns);
        return;
    }
    ck_assert_uint_le(least, rate->burst * rate->period_ns);
    h->owed_least = least;
    h->owed_most = most;
}

/* Its turn comes when the one before has had its time. */
static void expect_queue(const sdb_rate *rate, const struct history *h, uint64_t now, bool passed,
                         uint64_t wait_ns)
{
    uint64_t turn = 0;

    if (h->count)
        turn = h->times[h->count - 1] + h->costs[h->count - 1] * rate->period_ns / rate->count;
    ck_assert(passed == (less(turn, now) <= rate->burst * rate->period_ns / rate->count));
    if (passed) ck_assert_uint_eq(wait_ns, less(turn, now));
}

/* Tries a copy of the state out. */
static bool would_pass(const sdb_rate *rate, struct rate_state state, uint64_t cost, uint64_t now)
{
    sdb_rate_answer answer;
    uint64_t log[COUNT];

    if (state.log) memcpy(log, state.log, sizeof log);
    state.log = log;
    return sdb__rate_take(rate, &state, cost, now, UINT64_MAX, &answer);
}

static void expect_true(const sdb_rate *rate, const struct rate_state *state, uint64_t cost,
                        uint64_t now, bool passed, const sdb_rate_answer *answer)
{
    uint64_t all = rate->kind == SDB_RATE_BUCKET ? rate->burst : rate->count;

    if (!passed) {
        ck_assert_uint_gt(answer->wait_ns, 0);
        ck_assert(would_pass(rate, *state, cost, now + answer->wait_ns));
        ck_assert(!would_pass(rate, *state, cost, now + answer->wait_ns - 1));
    }
    if (rate->kind == SDB_RATE_QUEUE) return;
    ck_assert(would_pass(rate, *state, answer->left, now));
    ck_assert(would_pass(rate, *state, all, now + answer->free_ns));
}

/* Each case: a kind and a period. */
START_TEST(a_limit_holds_and_says_the_truth)
{
    static struct history history;
    uint64_t log[COUNT], random = suite_seed("rate", sdb__random_seed()), now = UINT64_C(1) << 50;
    uint64_t period = periods[_i % PERIODS];
    const sdb_rate rate = {.kind = (sdb_rate_kind)(_i / PERIODS), .count = COUNT,
                           .period_ns = period, .burst = 5};
    struct rate_state state = {.log = log};

    if (period < COUNT && rate.kind <= SDB_RATE_QUEUE) return; /* more than 10^9 a second */
    history.count = history.owed_least = history.owed_most = 0;
    for (unsigned i = 0, steps = STEPS_RUN; i < steps; i++) {
        uint64_t cost = 1 + random_below(&random, 3);
        sdb_rate_answer answer;
        bool passed;

        now += random_below(&random, period / 3 + 2);
        if (random_below(&random, 100) == 0) now += 3 * period;
        passed = sdb__rate_take(&rate, &state, cost, now, UINT64_MAX, &answer);
        expect_true(&rate, &state, cost, now, passed, &answer);
        if (rate.kind == SDB_RATE_BUCKET)
            expect_bucket(&rate, &history, cost, now, passed);
        else if (rate.kind == SDB_RATE_QUEUE)
            expect_queue(&rate, &history, now, passed, answer.wait_ns);
        else
            ck_assert(passed == (counted(&rate, &history, now) + cost <= COUNT));
        if (!passed) continue;
        history.times[history.count] = now + answer.wait_ns;
        history.costs[history.count++] = cost;
    }
    ck_assert_uint_gt(history.count, STEPS_RUN / 10);
    ck_assert_uint_lt(history.count, STEPS_RUN);
}
END_TEST

START_TEST(a_queue_lets_them_go_one_after_the_other)
{
    const sdb_rate rate = {SDB_RATE_QUEUE, 10, SDB_SECOND_NS, 3};
    struct rate_state state = {0};
    sdb_rate_answer answer;
    uint64_t now = 5 * SDB_SECOND_NS, tenth = SDB_SECOND_NS / 10;

    for (uint64_t i = 0; i < 4; i++) {
        ck_assert(sdb__rate_take(&rate, &state, 1, now, UINT64_MAX, &answer));
        ck_assert_uint_eq(answer.wait_ns, i * tenth);
        ck_assert_uint_eq(answer.left, 3 - i);
    }
    ck_assert(!sdb__rate_take(&rate, &state, 1, now, UINT64_MAX, &answer));
    ck_assert_uint_eq(answer.wait_ns, tenth);
    ck_assert(!sdb__rate_take(&rate, &state, 1, now + 2 * tenth, tenth, &answer)); /* impatient */
    ck_assert(sdb__rate_take(&rate, &state, 1, now + 3 * tenth, tenth, &answer));
}
END_TEST

START_TEST(a_clock_that_is_set_back_costs_a_burst_at_most)
{
    const sdb_rate rate = {SDB_RATE_BUCKET, 10, SDB_SECOND_NS, 10};
    struct rate_state state = {0};
    sdb_rate_answer answer;
    uint64_t now = 5000 * SDB_SECOND_NS;

    ck_assert(sdb__rate_take(&rate, &state, 10, now, UINT64_MAX, &answer));
    ck_assert(!sdb__rate_take(&rate, &state, 1, now - 4000 * SDB_SECOND_NS, UINT64_MAX, &answer));
    ck_assert_uint_le(answer.wait_ns, SDB_SECOND_NS);
}
END_TEST

START_TEST(what_never_passes_is_said_so)
{
    uint64_t log[COUNT];

    for (int kind = 0; kind < KINDS; kind++) {
        const sdb_rate rate = {(sdb_rate_kind)kind, COUNT, SDB_SECOND_NS, 0};
        struct rate_state state = {.log = log};
        sdb_rate_answer answer;

        if (kind == SDB_RATE_QUEUE) continue;
        ck_assert(!sdb__rate_take(&rate, &state, COUNT + 1, 1, UINT64_MAX, &answer));
        ck_assert_uint_eq(answer.wait_ns, UINT64_MAX);
        ck_assert(!sdb__rate_take(&rate, &state, UINT64_MAX, 1, UINT64_MAX, &answer));
        ck_assert(sdb__rate_take(&rate, &state, COUNT, 1, UINT64_MAX, &answer));
        ck_assert_uint_eq(answer.left, 0);
    }
}
END_TEST

START_TEST(a_burst_of_one_passes_again_whatever_the_count)
{
    for (uint64_t count = 1; count <= 50; count++) {
        const sdb_rate rate = {SDB_RATE_BUCKET, count, SDB_SECOND_NS, 1};
        struct rate_state state = {0};
        sdb_rate_answer answer;

        ck_assert(sdb__rate_take(&rate, &state, 1, SDB_SECOND_NS, UINT64_MAX, &answer));
        ck_assert(!sdb__rate_take(&rate, &state, 1, SDB_SECOND_NS + 1, UINT64_MAX, &answer));
        ck_assert_uint_lt(answer.wait_ns, SDB_SECOND_NS);
        ck_assert(sdb__rate_take(&rate, &state, 1, SDB_SECOND_NS + 1 + answer.wait_ns, UINT64_MAX,
                                 &answer));
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rate");
    TCase *cases = tcase_create("rate");

    tcase_set_timeout(cases, 20);
    tcase_add_loop_test(cases, a_limit_holds_and_says_the_truth, 0, KINDS * PERIODS);
    tcase_add_test(cases, a_queue_lets_them_go_one_after_the_other);
    tcase_add_test(cases, a_clock_that_is_set_back_costs_a_burst_at_most);
    tcase_add_test(cases, what_never_passes_is_said_so);
    tcase_add_test(cases, a_burst_of_one_passes_again_whatever_the_count);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
