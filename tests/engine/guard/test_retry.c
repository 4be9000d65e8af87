/* SPDX-License-Identifier: Apache-2.0 */
/* test_retry.c: how pauses grow, how chance spreads them, and when it is over. */
#include <string.h>

#include "engine/base/clock.h"
#include "engine/guard/backoff.h"
#include "engine/remote/http/reply_policy.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>

enum { TRIES = 6, ROUNDS = 2000 };

static const uint64_t far = UINT64_C(1) << 60;

/* Each case: a backoff, and its pauses in units of the first. */
static const uint64_t growths[][TRIES] = {{1, 2, 4, 8, 10, 10}, {1, 2, 3, 4, 5, 6},
                                          {1, 1, 2, 3, 5, 8}, {1, 1, 1, 1, 1, 1}, {0}};

START_TEST(pauses_grow_as_they_are_told_to)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    sdb_retry retry;
    uint64_t wait;

    options.backoff = (sdb_backoff)_i;
    options.jitter = SDB_JITTER_NONE;
    options.first_ns = 100;
    options.most_ns = 1000;
    options.within_ns = far;
    sdb_retry_begin(&retry, &options, 5, 1);
    for (unsigned i = 0; i < TRIES; i++) {
        ck_assert(sdb_retry_again(&retry, 5, &wait));
        ck_assert_uint_eq(wait, growths[_i][i] * 100);
    }
    for (unsigned i = 0; i < 200; i++) ck_assert(sdb_retry_again(&retry, 5, &wait));
    ck_assert_uint_le(wait, 1000);
}
END_TEST

/* Each case: a jitter, and where the third pause, of 400 ns, lies. */
static const struct {
    uint64_t least, most;
} spreads[] = {{0, 400}, {200, 400}, {100, 2700}, {400, 400}};

START_TEST(chance_spreads_them_over_all_there_is)
{
    uint64_t least = UINT64_MAX, most = 0;

    for (uint64_t seed = 0; seed < ROUNDS; seed++) {
        sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
        sdb_retry retry;
        uint64_t wait = 0;

        options.jitter = (sdb_jitter)_i;
        options.first_ns = 100;
        sdb_retry_begin(&retry, &options, 5, seed);
        for (unsigned i = 0; i < 3; i++) ck_assert(sdb_retry_again(&retry, 5, &wait));
        ck_assert_uint_ge(wait, spreads[_i].least);
        ck_assert_uint_le(wait, spreads[_i].most);
        if (wait < least) least = wait;
        if (wait > most) most = wait;
    }
    ck_assert_uint_le(least, spreads[_i].least + 5);
    ck_assert_uint_ge(most * 10, spreads[_i].most * 7); /* the largest are rare if decorrelated */
}
END_TEST

START_TEST(there_is_an_end_in_tries_and_in_time)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    sdb_retry retry;
    uint64_t wait;

    options.tries = 3;
    sdb_retry_begin(&retry, &options, 5, 1);
    ck_assert(sdb_retry_again(&retry, 5, &wait));
    ck_assert(sdb_retry_again(&retry, 5, &wait));
    ck_assert(!sdb_retry_again(&retry, 5, &wait));
    options.tries = 0;
    options.jitter = SDB_JITTER_NONE;
    options.first_ns = 10;
    options.within_ns = 100;
    sdb_retry_begin(&retry, &options, 5, 1);
    ck_assert(sdb_retry_again(&retry, 95, &wait));
    ck_assert(!sdb_retry_again(&retry, 95, &wait)); /* it would begin 110 after the first */
}
END_TEST

START_TEST(a_budget_bounds_the_retries_of_all_together)
{
    sdb_retry_budget budget = {.most = 5};
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    unsigned retries = 0;

    options.budget = &budget;
    for (int i = 0; i < 100; i++) { /* everything fails */
        sdb_retry retry;
        uint64_t wait;

        sdb_retry_begin(&retry, &options, 5, 1);
        while (sdb_retry_again(&retry, 5, &wait)) retries++;
    }
    ck_assert_uint_eq(retries, 5);
    for (int i = 0; i < 20; i++) { /* twenty that end well earn two */
        sdb_retry retry;

        sdb_retry_begin(&retry, &options, 5, 1);
        sdb_retry_done(&retry);
    }
    for (int i = 0; i < 100; i++) {
        sdb_retry retry;
        uint64_t wait;

        sdb_retry_begin(&retry, &options, 5, 1);
        retries += (unsigned)sdb_retry_again(&retry, 5, &wait);
    }
    ck_assert_uint_eq(retries, 7);
}
END_TEST

/* ---- against numbers that are too wide to overflow ---------------------------------------- */

__extension__ typedef unsigned __int128 wide;

enum { STEPS = 1000000, CALLERS = 4, FAILED_MOST = 60, SAVED = 3 };

struct caller {
    sdb_retry retry;
    sdb_retry_options options;
    uint64_t begun_ns, now_ns, last_ns;
    unsigned failed;
};

/* Of any size from 1 to the most there is, the small ones as often as the large. */
static uint64_t any_time(uint64_t *random)
{
    uint64_t shift = random_below(random, 64), ns = random_next(random) >> shift;

    return ns ? ns : UINT64_MAX;
}

static void begin_anew(struct caller *c, sdb_retry_budget *budget, uint64_t *random)
{
    *c = (struct caller){.options = SDB_RETRY_OPTIONS_INIT};
    c->options.backoff = (sdb_backoff)random_below(random, SDB_BACKOFF_NONE + 1);
    c->options.jitter = (sdb_jitter)random_below(random, SDB_JITTER_NONE + 1);
    c->options.first_ns = c->last_ns = any_time(random);
    c->options.most_ns = any_time(random);
    c->options.within_ns = any_time(random);
    c->options.tries = (unsigned)random_below(random, 12);
    c->options.budget = random_below(random, 4) ? NULL : budget;
    c->begun_ns = c->now_ns = random_next(random);
    sdb_retry_begin(&c->retry, &c->options, c->now_ns, random_next(random));
}

/* Where the next pause lies, as sdb/guard.h says. */
static void bound_pause(const struct caller *c, uint64_t *out_least, uint64_t *out_most)
{
    const sdb_retry_options *o = &c->options;
    wide times[] = {(wide)1 << (c->failed - 1), c->failed, 1, 1, 0}, before = 0, pause;

    for (unsigned i = 1; i < c->failed; i++) {
        times[SDB_BACKOFF_FIBONACCI] += before;
        before = times[SDB_BACKOFF_FIBONACCI] - before;
    }
    pause = times[o->backoff] * o->first_ns;
    if (o->jitter == SDB_JITTER_DECORRELATED) pause = (wide)3 * c->last_ns;
    *out_least = *out_most = pause < o->most_ns ? (uint64_t)pause : o->most_ns;
    if (o->jitter == SDB_JITTER_FULL) *out_least = 0;
    if (o->jitter == SDB_JITTER_EQUAL) *out_least /= 2;
    if (o->jitter == SDB_JITTER_DECORRELATED && o->first_ns < *out_most) *out_least = o->first_ns;
}

/* A try fails: is there another? *tenths: of retries, in the budget. */
static bool fail_once(struct caller *c, unsigned *tenths)
{
    const sdb_retry_options *o = &c->options;
    wide gone = c->now_ns - c->begun_ns;
    bool may = ++c->failed != o->tries && (!o->budget || *tenths >= 10);
    uint64_t least, most, wait;

    bound_pause(c, &least, &most);
    if (!sdb_retry_again(&c->retry, c->now_ns, &wait)) {
        ck_assert(!may || gone + most > o->within_ns);
        return false;
    }
    ck_assert(may);
    ck_assert_uint_ge(wait, least);
    ck_assert_uint_le(wait, most);
    ck_assert(gone + wait <= o->within_ns);
    if (o->budget) *tenths -= 10;
    c->last_ns = wait;
    c->now_ns += wait;
    return true;
}

START_TEST(each_pause_and_each_end_is_as_the_options_say)
{
    uint64_t random = suite_seed("retry", sdb__random_seed());
    sdb_retry_budget budget = {.most = SAVED};
    unsigned tenths = 10 * SAVED, retries = 0;
    struct caller callers[CALLERS];

    for (unsigned i = 0; i < CALLERS; i++) begin_anew(&callers[i], &budget, &random);
    for (unsigned i = 0; i < STEPS; i++) {
        struct caller *c = &callers[random_below(&random, CALLERS)];
        uint64_t well_percent = i / 10000 % 2 ? 95 : 5; /* the budget fills and empties, by turns */

        c->now_ns += random_below(&random, 3);
        if (c->failed == FAILED_MOST || random_below(&random, 100) < well_percent) {
            sdb_retry_done(&c->retry);
            tenths += c->options.budget && tenths < 10 * SAVED;
        } else if (fail_once(c, &tenths)) {
            retries++;
            continue;
        }
        begin_anew(c, &budget, &random);
    }
    ck_assert_uint_gt(retries, STEPS / 10);
}
END_TEST

/* ---- calls -------------------------------------------------------------------------------- */

/* Fails until `left` is 0. */
struct flaky {
    unsigned left, calls;
    sdb_status with;
};

static sdb_status flaky_call(void *context)
{
    struct flaky *flaky = context;

    flaky->calls++;
    return flaky->left && flaky->left-- ? flaky->with : SDB_OK;
}

START_TEST(a_call_is_made_until_it_ends_well)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    struct flaky passing = {3, 0, SDB_PEER}, lasting = {3, 0, SDB_CORRUPT};

    options.first_ns = 1000;
    ck_assert_int_eq(sdb_retry_call(&options, (sdb_call){flaky_call, &passing}), SDB_OK);
    ck_assert_uint_eq(passing.calls, 4);
    ck_assert_int_eq(sdb_retry_call(&options, (sdb_call){flaky_call, &lasting}), SDB_CORRUPT);
    ck_assert_uint_eq(lasting.calls, 1);
    options.tries = 2;
    passing = (struct flaky){3, 0, SDB_PEER};
    ck_assert_int_eq(sdb_retry_call(&options, (sdb_call){flaky_call, &passing}), SDB_PEER);
    ck_assert_uint_eq(passing.calls, 2);
    options.size = 3;
    ck_assert_int_eq(sdb_retry_call(&options, (sdb_call){flaky_call, &passing}), SDB_INVALID);
}
END_TEST

static int cancel_after_some(void *context)
{
    return --*(int *)context < 0;
}

START_TEST(waiting_can_be_cancelled)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;
    struct flaky flaky = {100, 0, SDB_BUSY};
    int asked = 3;

    options.first_ns = options.most_ns = 20 * SDB_SECOND_NS;
    options.jitter = SDB_JITTER_NONE;
    options.is_cancelled = cancel_after_some;
    options.context = &asked;
    ck_assert_int_eq(sdb_retry_call(&options, (sdb_call){flaky_call, &flaky}), SDB_CANCELLED);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "cancelled while waiting"));
    ck_assert_uint_eq(flaky.calls, 1);
}
END_TEST

START_TEST(backoff_doubles_up_to_its_maximum)
{
    static const uint64_t delays[] = {3, 3, 6, 12, 20, 20};

    for (uint64_t i = 0; i < 6; i++) ck_assert_uint_eq(sdb__retry_backoff(3, 20, i), delays[i]);
    ck_assert_uint_eq(sdb__retry_backoff(1, UINT64_MAX, UINT64_MAX), UINT64_MAX);
    ck_assert_uint_eq(sdb__retry_backoff(0, 20, UINT64_MAX), 0);
}
END_TEST

START_TEST(only_transient_http_replies_are_retried)
{
    static const int transient[] = {0, 408, 425, 429, 500, 503};
    static const int final[] = {200, 204, 302, 400, 404, 409};

    ck_assert(http_reply_is_transient(transient[_i]));
    ck_assert(!http_reply_is_transient(final[_i]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("retry");
    TCase *cases = tcase_create("retry");

    tcase_add_loop_test(cases, pauses_grow_as_they_are_told_to, 0, 5);
    tcase_add_loop_test(cases, chance_spreads_them_over_all_there_is, 0, 4);
    tcase_add_test(cases, there_is_an_end_in_tries_and_in_time);
    tcase_add_test(cases, a_budget_bounds_the_retries_of_all_together);
    tcase_add_test(cases, each_pause_and_each_end_is_as_the_options_say);
    tcase_add_test(cases, a_call_is_made_until_it_ends_well);
    tcase_add_test(cases, waiting_can_be_cancelled);
    tcase_add_test(cases, backoff_doubles_up_to_its_maximum);
    tcase_add_loop_test(cases, only_transient_http_replies_are_retried, 0, 6);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
