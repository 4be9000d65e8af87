/* SPDX-License-Identifier: Apache-2.0 */
/* test_orders_epoch.c: nothing is freed that somebody looks at, in every order of the steps. */
#include "tests/engine/sync/explore.h"

#include <stdio.h>

#define SLOTS 4 /* looking at more that are empty makes no new order */
#define sdb__fence_all count_fence
#include "engine/sync/epoch.c"
#include "tests/lib/suite.h"

enum { THINGS = 3 };

struct thing {
    sdb_retired retired;
    bool is_gone;
    int fences; /* when it was retired */
};

static sdb_epoch *epoch;
static struct thing things[THINGS];
static _Atomic(struct thing *) current;
static int gone;
static bool stands; /* the visit begins while another has its seat */
static bool crowded; /* all slots are others' */
static int fences;

/* All steps are in one order here; what counts is when it is asked for. */
void count_fence(void) { fences++; }

static void let_go(sdb_retired *retired)
{
    struct thing *thing = (struct thing *)(void *)retired;

    explore_claim(fences > thing->fences);
    thing->is_gone = true;
    gone++;
}

static void begin(void)
{
    gone = 0;
    for (int i = 0; i < THINGS; i++) things[i] = (struct thing){.retired.free = let_go};
    atomic_store(&current, &things[0]);
    ck_assert_int_eq(sdb_epoch_new(NULL, &epoch), SDB_OK);
    epoch->has_seats = true;
    for (int i = 0; crowded && i < SLOTS; i++) atomic_init(&epoch->owners[i], 1);
}

/* The first thread looks at what is current, the others replace it. */
static void look_or_replace(unsigned thread)
{
    if (thread == 0) {
        unsigned other = stands ? sdb_epoch_enter(epoch) : 0, visit = sdb_epoch_enter(epoch);
        const struct thing *thing = atomic_load(&current);

        explore_claim(stands || (visit >= STANDS) == crowded);
        if (stands) sdb_epoch_leave(epoch, other);
        for (int i = 0; i < 3; i++) {
            explore_claim(!thing->is_gone);
            explore_step();
        }
        sdb_epoch_leave(epoch, visit);
    } else {
        struct thing *old = atomic_exchange(&current, &things[thread]);

        old->fences = fences;
        sdb_epoch_retire(epoch, &old->retired);
    }
}

static void end(void)
{
    sdb_epoch_free(epoch);
    ck_assert_int_eq(gone, THINGS - 1);
}

START_TEST(nothing_is_freed_that_somebody_looks_at)
{
    const struct explore_case c = {3, suite_count(2, 3), begin, look_or_replace, end};
    uint64_t orders;

    stands = _i == 1;
    crowded = _i == 2;
    orders = explore(&c);
    printf("%llu orders\n", (unsigned long long)orders);
    ck_assert_uint_gt(orders, 1000);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("orders of epochs");
    TCase *tcase = tcase_create("orders");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, nothing_is_freed_that_somebody_looks_at, 0, 3);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
