/* SPDX-License-Identifier: Apache-2.0 */
/* test_breaker.c: when a breaker opens, whom it lets through, and what closes it again. */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>

static sdb_breaker *breaker;
static sdb_breaker_options options;
static uint64_t now;
static unsigned changes;
static sdb_breaker_state last_to;

static void note_change(void *context, sdb_breaker_state from, sdb_breaker_state to)
{
    ck_assert_ptr_eq(context, &changes);
    ck_assert_int_eq(from, last_to);
    last_to = to;
    changes++;
}

static void setup(void)
{
    options = (sdb_breaker_options)SDB_BREAKER_OPTIONS_INIT;
    options.calls = 10;
    options.least_calls = 4;
    options.probes = 3;
    options.open_ns = SDB_SECOND_NS;
    options.slow_ns = SDB_MS_NS;
    options.changed = note_change;
    options.context = &changes;
    now = 100 * SDB_SECOND_NS;
    changes = 0;
    last_to = SDB_BREAKER_CLOSED;
}

static void make(void)
{
    ck_assert_int_eq(sdb_breaker_new(NULL, &options, &breaker), SDB_OK);
}

static void teardown(void)
{
    sdb_breaker_free(breaker);
    breaker = NULL;
}

/* A call that is let through, and ends so; a letter each: '.' well, 'x' failed, 's' slow. */
static void calls(const char *ends)
{
    for (; *ends; ends++) {
        unsigned ticket = sdb_breaker_enter(breaker, now, NULL);

        ck_assert_uint_ne(ticket, 0);
        sdb_breaker_leave(breaker, ticket, now, *ends == 's' ? SDB_MS_NS : 0, *ends == 'x');
    }
}

static sdb_breaker_stats stats(void)
{
    sdb_breaker_stats s = {.size = sizeof s};

    sdb_breaker_stat(breaker, now, &s);
    return s;
}

START_TEST(it_opens_when_half_of_enough_calls_have_failed)
{
    make();
    calls("x.x");
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
    calls(".");
    ck_assert_int_eq(stats().state, SDB_BREAKER_OPEN);
    ck_assert_uint_eq(changes, 1);
    ck_assert_uint_eq(stats().opened, 1);
}
END_TEST

START_TEST(slow_calls_open_it_too)
{
    make();
    calls("s.s.");
    ck_assert_int_eq(stats().state, SDB_BREAKER_OPEN);
}
END_TEST

START_TEST(only_the_last_calls_count)
{
    make();
    calls("...x..x.xx"); /* 4 of 10 */
    ck_assert_uint_eq(stats().failed, 4);
    calls("...");
    calls("x.."); /* the oldest one that failed has gone with the fourth */
    ck_assert_uint_eq(stats().calls, 10);
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
    calls("xx");
    ck_assert_int_eq(stats().state, SDB_BREAKER_OPEN);
}
END_TEST

START_TEST(of_a_window_in_time_what_is_older_does_not_count)
{
    options.window_ns = 10 * SDB_SECOND_NS;
    options.least_calls = 5;
    make();
    calls("xx");
    now += 5 * SDB_SECOND_NS;
    calls("...");
    ck_assert_uint_eq(stats().calls, 5);
    now += 6 * SDB_SECOND_NS;
    ck_assert_uint_eq(stats().calls, 3);
    ck_assert_uint_eq(stats().failed, 0);
    calls("xx"); /* 2 of 5 */
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
    now += 60 * SDB_SECOND_NS;
    ck_assert_uint_eq(stats().calls, 0);
}
END_TEST

/* Each case: how the probes end, and what comes of it. */
static const struct {
    const char *ends;
    sdb_breaker_state state;
} probes[] = {{"...", SDB_BREAKER_CLOSED}, {".x.", SDB_BREAKER_CLOSED}, {"x.x", SDB_BREAKER_OPEN},
              {"ss.", SDB_BREAKER_OPEN}};

START_TEST(after_a_while_a_few_calls_tell_whether_it_closes)
{
    uint64_t wait;

    make();
    calls("xxxx");
    now += SDB_SECOND_NS / 4;
    ck_assert_uint_eq(sdb_breaker_enter(breaker, now, &wait), 0);
    ck_assert_uint_eq(wait, SDB_SECOND_NS - SDB_SECOND_NS / 4);
    now += wait;
    calls(probes[_i].ends);
    ck_assert_int_eq(stats().state, probes[_i].state);
    ck_assert_uint_eq(changes, 3);
    ck_assert_uint_eq(stats().refused, 1);
}
END_TEST

START_TEST(no_more_probes_begin_than_there_are)
{
    unsigned tickets[3];

    make();
    calls("xxxx");
    now += SDB_SECOND_NS;
    for (int i = 0; i < 3; i++) ck_assert(tickets[i] = sdb_breaker_enter(breaker, now, NULL));
    ck_assert_uint_eq(sdb_breaker_enter(breaker, now, NULL), 0);
    for (int i = 0; i < 3; i++) sdb_breaker_leave(breaker, tickets[i], now, 0, 0);
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
    calls("....");
}
END_TEST

START_TEST(what_began_before_it_opened_does_not_close_it)
{
    unsigned early[4];

    make();
    for (int i = 0; i < 4; i++) early[i] = sdb_breaker_enter(breaker, now, NULL);
    calls("xxxx");
    now += SDB_SECOND_NS;
    calls("x"); /* a probe */
    for (int i = 0; i < 4; i++) sdb_breaker_leave(breaker, early[i], now, 0, 0);
    ck_assert_int_eq(stats().state, SDB_BREAKER_HALF_OPEN);
    calls(".x");
    ck_assert_int_eq(stats().state, SDB_BREAKER_OPEN);
}
END_TEST

START_TEST(no_more_calls_are_on_their_way_than_may_be)
{
    unsigned first, second;
    uint64_t wait = 1;

    options.most_at_once = 2;
    make();
    first = sdb_breaker_enter(breaker, now, NULL);
    second = sdb_breaker_enter(breaker, now, NULL);
    ck_assert_uint_eq(sdb_breaker_enter(breaker, now, &wait), 0);
    ck_assert_uint_eq(wait, 0);
    ck_assert_uint_eq(stats().at_once, 2);
    sdb_breaker_leave(breaker, first, now, 0, 0);
    calls(".");
    sdb_breaker_leave(breaker, second, now, 0, 0);
    ck_assert_uint_eq(stats().at_once, 0);
}
END_TEST

START_TEST(times_that_come_in_another_order_do_no_harm)
{
    options.window_ns = 10 * SDB_SECOND_NS;
    make();
    calls("xxxx");
    ck_assert_uint_eq(sdb_breaker_enter(breaker, now - 5, NULL), 0); /* the clock was read before */
    now += SDB_SECOND_NS;
    calls("..");
    ck_assert_int_eq(stats().state, SDB_BREAKER_HALF_OPEN); /* and looking changes nothing */
    calls(".");
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
}
END_TEST

START_TEST(probes_that_never_return_do_not_keep_it_closed_off)
{
    make();
    calls("xxxx");
    now += SDB_SECOND_NS;
    for (int i = 0; i < 3; i++) ck_assert(sdb_breaker_enter(breaker, now, NULL));
    ck_assert_uint_eq(sdb_breaker_enter(breaker, now, NULL), 0);
    now += SDB_SECOND_NS;
    calls("...");
    ck_assert_int_eq(stats().state, SDB_BREAKER_CLOSED);
}
END_TEST

static sdb_status answer(void *status)
{
    return *(const sdb_status *)status;
}

START_TEST(calls_are_judged_by_their_answers)
{
    sdb_status own = SDB_INVALID, good = SDB_NOTFOUND, bad = SDB_PEER;

    make();
    for (int i = 0; i < 20; i++)
        ck_assert_int_eq(sdb_breaker_call(breaker, (sdb_call){answer, &own}), own);
    for (int i = 0; i < 10; i++)
        ck_assert_int_eq(sdb_breaker_call(breaker, (sdb_call){answer, &good}), good);
    for (int i = 0; i < 5; i++)
        ck_assert_int_eq(sdb_breaker_call(breaker, (sdb_call){answer, &bad}), bad);
    ck_assert_int_eq(sdb_breaker_call(breaker, (sdb_call){answer, &good}), SDB_BUSY);
    ck_assert_ptr_nonnull(strstr(sdb_errmsg(), "the circuit breaker is open"));
}
END_TEST

START_TEST(options_that_make_no_sense_are_refused)
{
    options.failed_percent = 101;
    ck_assert_int_eq(sdb_breaker_new(NULL, &options, &breaker), SDB_INVALID);
    options.failed_percent = 0;
    options.size = 1;
    ck_assert_int_eq(sdb_breaker_new(NULL, &options, &breaker), SDB_INVALID);
    ck_assert_int_eq(sdb_breaker_new(NULL, NULL, &breaker), SDB_OK);
}
END_TEST

START_TEST(it_needs_memory_only_to_be_made)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);

    ck_assert_int_eq(sdb_breaker_new(&allocator, &options, &breaker), SDB_NOMEM);
    ck_assert_ptr_null(breaker);
    sparing.refusals = 2;
    ck_assert_int_eq(sdb_breaker_new(&allocator, &options, &breaker), SDB_OK);
    calls("xxxx");
    now += SDB_SECOND_NS;
    calls("....");
    ck_assert_int_eq(sparing.refusals, 1);
    teardown();
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

/* ---- shared ------------------------------------------------------------------------------- */

enum { THREADS = 4, TRIES = 10000 };

static _Atomic unsigned let_in, inside, told[SDB_BREAKER_HALF_OPEN + 1];

static void count_change(void *context, sdb_breaker_state from, sdb_breaker_state to)
{
    (void)context;
    ck_assert_int_ne(from, to);
    ck_assert_uint_ge(stats().opened, 1); /* it may be asked: no lock is held */
    told[to]++;
}

/* Calls that all fail. Counting orders nothing: the breaker's own lock has to. */
static void *fail_many(void *unused)
{
    for (int i = 0; i < TRIES; i++) {
        unsigned ticket = sdb_breaker_enter(breaker, now, NULL), others;

        if (!ticket) continue;
        atomic_fetch_add_explicit(&let_in, 1, memory_order_relaxed);
        others = atomic_fetch_add_explicit(&inside, 1, memory_order_relaxed);
        ck_assert_uint_lt(others, options.most_at_once);
        ck_assert_uint_le(stats().at_once, options.most_at_once);
        atomic_fetch_sub_explicit(&inside, 1, memory_order_relaxed);
        sdb_breaker_leave(breaker, ticket, now, 0, 1);
    }
    return unused;
}

/* How many of their calls were let through. */
static unsigned run_threads(void)
{
    uint64_t refused = stats().refused;
    pthread_t threads[THREADS];

    let_in = 0;
    for (int i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, fail_many, NULL), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_eq(stats().refused - refused + let_in, THREADS * TRIES);
    ck_assert_uint_eq(stats().at_once, 0);
    return let_in;
}

START_TEST(threads_keep_to_the_bulkhead_and_each_call_is_counted)
{
    unsigned passed;

    options.most_at_once = 2;
    options.window_ns = SDB_SECOND_NS;
    options.least_calls = THREADS * TRIES + 1;
    make();
    passed = run_threads();
    ck_assert_uint_eq(stats().calls, passed);
    ck_assert_uint_eq(stats().failed, passed);
}
END_TEST

START_TEST(threads_open_it_once_and_share_its_probes)
{
    unsigned passed;

    options.most_at_once = THREADS;
    options.calls = options.least_calls = TRIES;
    options.changed = count_change;
    make();
    passed = run_threads();
    ck_assert_uint_ge(passed, TRIES);
    ck_assert_uint_lt(passed, TRIES + THREADS); /* the others may have been on their way */
    now += SDB_SECOND_NS;
    ck_assert_uint_eq(run_threads(), options.probes);
    ck_assert_uint_eq(told[SDB_BREAKER_OPEN], 2);
    ck_assert_uint_eq(told[SDB_BREAKER_HALF_OPEN], 1);
    ck_assert_uint_eq(told[SDB_BREAKER_CLOSED], 0);
}
END_TEST

/* ---- against a list of the calls that have ended ------------------------------------------ */

enum { STEPS = 500, ON_THEIR_WAY = 8 };
#define ROUNDS suite_counts(300, 2000, 2000)

static struct model {
    sdb_breaker_state state;
    uint64_t since_ns, refused, opened;
    unsigned changes, probes_begun, at_once, count;
    struct { unsigned ticket, changes; } begun[ON_THEIR_WAY];
    struct { uint64_t at_ns; bool failed, slow; } ended[STEPS]; /* in this state */
} model;

static void model_change(sdb_breaker_state to)
{
    model.state = to;
    model.since_ns = now;
    model.opened += to == SDB_BREAKER_OPEN;
    model.changes++;
    model.probes_begun = model.count = 0;
}

/* The calls that are judged now. A window in time moves on by tenths. */
static sdb_breaker_stats model_judged(void)
{
    uint64_t tenth = options.window_ns / 10 + 1;
    sdb_breaker_stats s = {0};

    for (unsigned i = model.count; i-- > 0; s.calls++) {
        bool is_old = options.window_ns ? now / tenth - model.ended[i].at_ns / tenth >= 10
                                        : s.calls == options.calls;

        if (is_old && model.state == SDB_BREAKER_CLOSED) break;
        s.failed += model.ended[i].failed;
        s.slow += model.ended[i].slow;
    }
    return s;
}

static void enter_both(void)
{
    bool is_over = now - model.since_ns >= options.open_ns, lets;
    uint64_t wait;
    unsigned ticket = sdb_breaker_enter(breaker, now, &wait);

    if (model.state == SDB_BREAKER_OPEN && is_over) model_change(SDB_BREAKER_HALF_OPEN);
    if (model.probes_begun == options.probes && is_over) {
        model.probes_begun = 0;
        model.since_ns = now;
    }
    lets = model.state != SDB_BREAKER_OPEN && model.probes_begun < options.probes &&
           (!options.most_at_once || model.at_once < options.most_at_once);
    ck_assert(lets == (ticket != 0));
    ck_assert_uint_eq(wait,
                      model.state == SDB_BREAKER_OPEN ? model.since_ns + options.open_ns - now : 0);
    model.refused += !lets;
    if (!lets) return;
    model.probes_begun += model.state == SDB_BREAKER_HALF_OPEN;
    model.begun[model.at_once].ticket = ticket;
    model.begun[model.at_once++].changes = model.changes;
}

static void leave_both(size_t which, uint64_t took_ns, bool failed)
{
    bool is_late = model.begun[which].changes != model.changes;
    bool probing = model.state == SDB_BREAKER_HALF_OPEN;
    unsigned least = probing ? options.probes : options.least_calls;
    sdb_breaker_stats s;

    sdb_breaker_leave(breaker, model.begun[which].ticket, now, took_ns, failed);
    model.begun[which] = model.begun[--model.at_once];
    if (is_late) return;
    model.ended[model.count].at_ns = now;
    model.ended[model.count].failed = failed;
    model.ended[model.count++].slow = options.slow_ns && took_ns >= options.slow_ns;
    s = model_judged();
    if (!probing && !options.window_ns && least > options.calls) least = options.calls;
    if (s.calls < least) return;
    if (s.failed * 100 / s.calls >= options.failed_percent ||
        s.slow * 100 / s.calls >= options.slow_percent)
        model_change(SDB_BREAKER_OPEN);
    else if (probing)
        model_change(SDB_BREAKER_CLOSED);
}

static void expect_as_model(void)
{
    const sdb_breaker_stats s = stats(), judged = model_judged();

    ck_assert_int_eq(s.state, model.state);
    ck_assert_uint_eq(s.at_once, model.at_once);
    ck_assert_uint_eq(s.calls, judged.calls);
    ck_assert_uint_eq(s.failed, judged.failed);
    ck_assert_uint_eq(s.slow, judged.slow);
    ck_assert_uint_eq(s.refused, model.refused);
    ck_assert_uint_eq(s.opened, model.opened);
}

static unsigned up_to(uint64_t *random, unsigned most)
{
    return 1 + (unsigned)random_below(random, most);
}

/* _i: the window is one in time. Each round has other options, and a service that is as bad. */
START_TEST(it_decides_as_a_list_of_all_calls_does)
{
    uint64_t random = suite_seed("breaker", sdb__random_seed()), opened = 0;

    for (unsigned round = 0; round < ROUNDS; round++) {
        unsigned bad_percent = up_to(&random, 100);

        options.calls = up_to(&random, 20);
        options.window_ns = _i ? up_to(&random, 200) : 0;
        options.least_calls = up_to(&random, 12);
        options.failed_percent = up_to(&random, 100);
        options.slow_percent = up_to(&random, 100);
        options.slow_ns = random_below(&random, 10);
        options.open_ns = up_to(&random, 40);
        options.probes = up_to(&random, 12);
        options.most_at_once = up_to(&random, ON_THEIR_WAY) - 1;
        model = (struct model){0};
        changes = 0;
        last_to = SDB_BREAKER_CLOSED;
        make();
        for (unsigned i = 0; i < STEPS; i++) {
            now += random_below(&random, random_below(&random, 100) ? 3 : 300);
            if (random_below(&random, ON_THEIR_WAY) >= model.at_once) {
                enter_both();
            } else {
                size_t which = random_below(&random, model.at_once);
                uint64_t took_ns = random_below(&random, 10);

                leave_both(which, took_ns, up_to(&random, 100) <= bad_percent);
            }
            ck_assert_uint_eq(changes, model.changes);
            ck_assert_int_eq(last_to, model.state);
            /* not always: looking moves the window on, and it has to move without that */
            if (random_below(&random, 4) == 0) expect_as_model();
        }
        opened += model.opened;
        teardown();
    }
    ck_assert_uint_gt(opened, ROUNDS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("breaker");
    TCase *cases = tcase_create("breaker");

    tcase_set_timeout(cases, 20);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, it_opens_when_half_of_enough_calls_have_failed);
    tcase_add_test(cases, slow_calls_open_it_too);
    tcase_add_test(cases, only_the_last_calls_count);
    tcase_add_test(cases, of_a_window_in_time_what_is_older_does_not_count);
    tcase_add_loop_test(cases, after_a_while_a_few_calls_tell_whether_it_closes, 0, 4);
    tcase_add_test(cases, no_more_probes_begin_than_there_are);
    tcase_add_test(cases, what_began_before_it_opened_does_not_close_it);
    tcase_add_test(cases, no_more_calls_are_on_their_way_than_may_be);
    tcase_add_test(cases, times_that_come_in_another_order_do_no_harm);
    tcase_add_test(cases, probes_that_never_return_do_not_keep_it_closed_off);
    tcase_add_test(cases, calls_are_judged_by_their_answers);
    tcase_add_test(cases, options_that_make_no_sense_are_refused);
    tcase_add_test(cases, it_needs_memory_only_to_be_made);
    tcase_add_test(cases, threads_keep_to_the_bulkhead_and_each_call_is_counted);
    tcase_add_test(cases, threads_open_it_once_and_share_its_probes);
    tcase_add_loop_test(cases, it_decides_as_a_list_of_all_calls_does, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
