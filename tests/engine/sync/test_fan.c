/* SPDX-License-Identifier: Apache-2.0 */
/* test_fan.c: all parts, each once, and one answer that does not depend on who was quicker. */
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>
#include <sdb/sync.h>

enum { PARTS = 20000, THREADS = 4 };

static sdb_workers *workers;
static _Atomic unsigned char ran[PARTS];
static _Atomic int seated[THREADS + 1];
static _Atomic unsigned begun;
static size_t told;
static unsigned failures_told;

static void setup(void)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;

    options.threads = THREADS;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_OK);
    memset((void *)ran, 0, sizeof ran);
    begun = 0;
    told = failures_told = 0;
}

static void teardown(void)
{
    sdb_workers_free(workers);
}

/* Parts with a number that *context divides fail; NULL: none does. */
static sdb_status part(void *context, size_t index, unsigned seat)
{
    const size_t *fails = context;

    if (atomic_exchange(&seated[seat], 1)) abort(); /* somebody sits there */
    atomic_fetch_add(&ran[index], 1);
    atomic_fetch_add(&begun, 1);
    if (index % 64 == 0) (void)sched_yield();
    atomic_store(&seated[seat], 0);
    return fails && index % *fails == *fails - 1 ? FAIL(SDB_FULL, "part %zu", index) : SDB_OK;
}

static void tell(void *context, size_t index, sdb_status status)
{
    (void)context;
    if (index != told++) abort();
    failures_told += status != SDB_OK;
}

static sdb_fan fan_of(size_t count, void *context)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = count;
    fan.part = part;
    fan.context = context;
    return fan;
}

/* Each case: with threads or without, told or not. */
START_TEST(every_part_runs_once)
{
    sdb_fan fan = fan_of(PARTS, NULL);

    if (_i & 1) fan.ended = tell;
    ck_assert_int_eq(sdb_fan_run(_i & 2 ? workers : NULL, &fan), SDB_OK);
    for (size_t i = 0; i < PARTS; i++)
        if (ran[i] != 1) ck_abort_msg("part %zu ran %d times", i, ran[i]);
    ck_assert_uint_eq(told, _i & 1 ? PARTS : 0);
}
END_TEST

START_TEST(the_first_part_that_fails_has_the_word)
{
    size_t fails = 5000;
    sdb_fan fan = fan_of(PARTS, &fails);

    fan.ended = tell;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_FULL);
    ck_assert_str_eq(sdb_errmsg(), "part 4999");
    ck_assert_uint_eq(told, begun); /* what was begun was told, too */
    ck_assert_uint_lt(begun, 10000);
    setup();
    fan.all = 1;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_FULL);
    ck_assert_str_eq(sdb_errmsg(), "part 4999");
    ck_assert_uint_eq(begun, PARTS);
    ck_assert_uint_eq(failures_told, PARTS / 5000);
}
END_TEST

static unsigned begun_meanwhile;

static void tell_slowly(void *context, size_t index, sdb_status status)
{
    unsigned before = begun;

    tell(context, index, status);
    if (status == SDB_OK) return;
    sdb__clock_sleep_ns(20 * SDB_MS_NS);
    begun_meanwhile += begun - before;
}

START_TEST(nobody_begins_while_a_failure_is_told)
{
    size_t fails = 100;
    sdb_fan fan = fan_of(PARTS, &fails);

    fan.ended = tell_slowly;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_FULL);
    ck_assert_uint_le(begun_meanwhile, THREADS + 1); /* who had one already */
}
END_TEST

static _Atomic size_t others_told;

static sdb_status first_is_last(void *context, size_t index, unsigned seat)
{
    while (index == 0 && others_told < PARTS - 1) (void)sched_yield();
    return part(context, index, seat);
}

static void tell_any(void *context, size_t index, sdb_status status)
{
    (void)context;
    if (atomic_fetch_add(&ran[index], 1) != 1) abort(); /* it has run, and was not told before */
    failures_told += status != SDB_OK;
    others_told += index != 0;
    told++;
}

START_TEST(in_any_order_nobody_waits_for_a_slow_part)
{
    size_t fails = 5000;
    sdb_fan fan = fan_of(PARTS, &fails);

    fan.part = first_is_last;
    fan.ended = tell_any;
    fan.any_order = fan.all = 1;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_FULL);
    ck_assert_str_eq(sdb_errmsg(), "part 4999");
    ck_assert_uint_eq(told, PARTS);
    ck_assert_uint_eq(failures_told, PARTS / 5000);
}
END_TEST

static sdb_status give_up(void *context, size_t index, unsigned seat)
{
    (void)context;
    (void)seat;
    if (sdb_fan_is_stopped()) abort(); /* what other runs do is nothing to this one */
    return FAIL(SDB_CANCELLED, "part %zu gives up", index);
}

/* Part 1 fails; part 0 goes on until it hears of that, and has parts of its own. */
static sdb_status outlast(void *context, size_t index, unsigned seat)
{
    sdb_fan fan = fan_of(2, context);

    (void)seat;
    if (index == 1) return FAIL(SDB_FULL, "part 1");
    while (!sdb_fan_is_stopped()) (void)sched_yield();
    fan.part = give_up;
    fan.all = 1;
    if (sdb_fan_run(NULL, &fan) != SDB_CANCELLED || !sdb_fan_is_stopped()) abort();
    return FAIL(SDB_CANCELLED, "part 0");
}

START_TEST(parts_hear_of_a_failure_and_who_gives_up_does_not_hide_it)
{
    sdb_fan fan = fan_of(2, NULL);

    fan.part = outlast;
    fan.ended = tell;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_FULL);
    ck_assert_str_eq(sdb_errmsg(), "part 1");
    ck_assert_uint_eq(failures_told, 2);
    ck_assert(!sdb_fan_is_stopped());
    fan.part = give_up; /* of its own accord: that is a failure */
    fan.ended = NULL;
    ck_assert_int_eq(sdb_fan_run(NULL, &fan), SDB_CANCELLED);
}
END_TEST

/* As many fans within parts as there are threads, and more. */
static sdb_status nest(void *context, size_t index, unsigned seat)
{
    sdb_fan fan = SDB_FAN_INIT;

    (void)seat;
    if (!context) {
        atomic_fetch_add(&begun, 1);
        return SDB_OK;
    }
    fan.count = 10;
    fan.part = nest;
    fan.context = index % 2 ? context : NULL;
    if (fan.context) fan.count = 1;
    return sdb_fan_run(workers, &fan);
}

START_TEST(parts_have_parts_and_nobody_waits_for_a_free_thread)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = 1000;
    fan.part = nest;
    fan.context = &fan;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_OK);
    ck_assert_uint_eq(begun, 10000);
}
END_TEST

static sdb_status help(void *context, size_t index, unsigned seat)
{
    (void)context;
    (void)seat;
    if (index % 100 == 0) (void)sdb_workers_help(workers);
    atomic_fetch_add(&begun, 1);
    return SDB_OK;
}

START_TEST(a_part_may_help_those_who_wait_for_it)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = PARTS;
    fan.part = help;
    fan.ended = tell;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_OK);
    ck_assert_uint_eq(begun, PARTS);
}
END_TEST

static _Atomic unsigned at_once, most;

static sdb_status crowd(void *context, size_t index, unsigned seat)
{
    unsigned now = atomic_fetch_add(&at_once, 1) + 1, before = atomic_load(&most);

    (void)context;
    (void)index;
    if (seat >= 2) abort();
    while (now > before && !atomic_compare_exchange_weak(&most, &before, now)) continue;
    (void)sched_yield();
    atomic_fetch_sub(&at_once, 1);
    return SDB_OK;
}

START_TEST(no_more_run_at_once_than_may)
{
    sdb_fan fan = SDB_FAN_INIT;

    fan.count = PARTS;
    fan.part = crowd;
    fan.most_at_once = 2;
    ck_assert_uint_eq(sdb_fan_seats(workers, &fan), 2);
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_OK);
    ck_assert_uint_eq(most, 2);
    fan.count = 0;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_OK);
    fan.size = 1;
    ck_assert_int_eq(sdb_fan_run(workers, &fan), SDB_INVALID);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fan");
    TCase *cases = tcase_create("fan");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, every_part_runs_once, 0, 4);
    tcase_add_test(cases, the_first_part_that_fails_has_the_word);
    tcase_add_test(cases, nobody_begins_while_a_failure_is_told);
    tcase_add_test(cases, in_any_order_nobody_waits_for_a_slow_part);
    tcase_add_test(cases, parts_hear_of_a_failure_and_who_gives_up_does_not_hide_it);
    tcase_add_test(cases, parts_have_parts_and_nobody_waits_for_a_free_thread);
    tcase_add_test(cases, a_part_may_help_those_who_wait_for_it);
    tcase_add_test(cases, no_more_run_at_once_than_may);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
