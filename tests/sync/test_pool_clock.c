/* SPDX-License-Identifier: Apache-2.0 */
/* test_pool_clock.c: what a pool does as time goes by, on a clock that the test moves. */
#include "engine/base/clock.h"
#include "tests/lib/suite.h"

static uint64_t clock_ns = 1;

#define sdb__clock_now_ns() clock_ns
#include "engine/sync/pool_things.c"

#define OK(call) ck_assert_int_eq(call, SDB_OK)

enum { THINGS = 6, IDLE_NS = 100, LIFE_NS = 300 };

static sdb_pool *pool;

/* Opening takes the first that is not open. */
static struct thing {
    bool is_open;
} things[THINGS];

static sdb_status open_first(void *context, void **out_thing)
{
    struct thing *thing = things;

    (void)context;
    while (thing->is_open) ck_assert(++thing < things + THINGS);
    *thing = (struct thing){.is_open = true};
    *out_thing = thing;
    return SDB_OK;
}

static void close_it(void *context, void *thing)
{
    (void)context;
    ck_assert(((struct thing *)thing)->is_open);
    ((struct thing *)thing)->is_open = false;
}

static void make(unsigned least)
{
    sdb_pool_options options = SDB_POOL_OPTIONS_INIT;

    options.most = THINGS;
    options.least = least;
    options.idle_ns = IDLE_NS;
    options.life_ns = LIFE_NS;
    options.open = open_first;
    options.close = close_it;
    OK(sdb_pool_new(NULL, &options, &pool));
}

static void teardown(void)
{
    sdb_pool_free(pool);
    for (unsigned i = 0; i < THINGS; i++) ck_assert(!things[i].is_open);
}

static struct thing *take(void)
{
    void *thing = NULL;

    OK(sdb_pool_take(pool, 0, &thing));
    return thing;
}

START_TEST(tending_closes_an_old_one_between_younger_ones)
{
    struct thing *old, *young[2];

    make(0);
    old = take();
    clock_ns += LIFE_NS - 1;
    for (int i = 0; i < 2; i++) young[i] = take();
    sdb_pool_give(pool, young[0], 0);
    sdb_pool_give(pool, old, 0);
    sdb_pool_give(pool, young[1], 0);
    OK(sdb_pool_tend(pool));
    ck_assert(old->is_open);
    clock_ns++;
    OK(sdb_pool_tend(pool));
    ck_assert(!old->is_open);
    for (int i = 1; i >= 0; i--) ck_assert_ptr_eq(take(), young[i]);
    for (int i = 0; i < 2; i++) sdb_pool_give(pool, young[i], 0);
}
END_TEST

START_TEST(what_is_out_too_long_is_named_the_longest_first)
{
    sdb_pool_loan loans[3] = {{0}};
    struct thing *out[4];

    make(0);
    for (int i = 0; i < 4; i++, clock_ns += 10) out[i] = take();
    sdb_pool_give(pool, out[0], 0);
    ck_assert_uint_eq(sdb_pool_overdue(pool, 31, 3, loans), 0);
    ck_assert_uint_eq(sdb_pool_overdue(pool, 0, 0, NULL), 3);
    ck_assert_uint_eq(sdb_pool_overdue(pool, 20, 1, loans), 2);
    ck_assert_ptr_null(loans[1].thing);
    ck_assert_ptr_eq(take(), out[0]); /* its time begins anew */
    ck_assert_uint_eq(sdb_pool_overdue(pool, 20, 3, loans), 2);
    ck_assert(loans[0].thing == out[1] && loans[0].out_ns == 30);
    ck_assert(loans[1].thing == out[2] && loans[1].out_ns == 20);
    for (int i = 0; i < 4; i++) sdb_pool_give(pool, out[i], 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("pool_clock");
    TCase *cases = tcase_create("pool");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, NULL, teardown);
    tcase_add_test(cases, tending_closes_an_old_one_between_younger_ones);
    tcase_add_test(cases, what_is_out_too_long_is_named_the_longest_first);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
