/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_pool_clock.c: what a pool does as time goes by, on a clock that the test moves; and a
 * million operations against a model. SEED repeats a run.
 */
#include "engine/base/clock.h"
#include "tests/lib/suite.h"

static uint64_t clock_ns = 1;

#define sdb__clock_now_ns() clock_ns
#include "engine/sync/pool_things.c"

#define OK(call) ck_assert_int_eq(call, SDB_OK)

enum { THINGS = 6, IDLE_NS = 100, LIFE_NS = 300, OPERATIONS = 1000000 };

static sdb_pool *pool;

/* Opening takes the first that is not open. */
static struct thing {
    bool is_open, is_unsound, is_stuck; /* the last: it cannot be reset */
} things[THINGS];
static bool refuses;

static sdb_status open_first(void *context, void **out_thing)
{
    struct thing *thing = things;

    (void)context;
    if (refuses) return SDB_PEER;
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

static int is_sound(void *context, void *thing)
{
    (void)context;
    return !((struct thing *)thing)->is_unsound;
}

static int reset(void *context, void *thing)
{
    (void)context;
    return !((struct thing *)thing)->is_stuck;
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
    options.is_sound = is_sound;
    options.reset = reset;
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

/* ---- against a model ---------------------------------------------------------------------- */

enum state { CLOSED, IDLE, OUT };

static struct model {
    enum state state;
    uint64_t opened_ns, since_ns, turn; /* the last: which came to its state later */
} model[THINGS];
static uint64_t turns;
static sdb_pool_stats ever;

static void move(struct model *m, enum state state)
{
    ever.opened += m->state == CLOSED;
    ever.closed += state == CLOSED;
    ever.taken += state == OUT;
    *m = (struct model){state, m->state == CLOSED ? clock_ns : m->opened_ns, clock_ns, ++turns};
}

static unsigned count_of(enum state state)
{
    unsigned count = 0;

    for (unsigned i = 0; i < THINGS; i++) count += model[i].state == state;
    return count;
}

/* The one that became idle last; if there is none, or one has to be opened, the first closed. */
static struct model *next_of(bool opens)
{
    struct model *next = NULL;

    for (struct model *m = model; m < model + THINGS && !opens; m++)
        if (m->state == IDLE && (!next || m->turn > next->turn)) next = m;
    for (struct model *m = model; !next; m++)
        if (m->state == CLOSED) next = m;
    return next;
}

static bool has_aged(const struct model *m)
{
    return clock_ns >= m->opened_ns + LIFE_NS || clock_ns >= m->since_ns + IDLE_NS;
}

static void take_both(void)
{
    void *thing = NULL;
    struct model *m;

    if (count_of(OUT) == THINGS) {
        ever.timeouts++;
        ck_assert_int_eq(sdb_pool_take(pool, 0, &thing), SDB_TIMEOUT);
        return;
    }
    while ((m = next_of(false))->state == IDLE && (has_aged(m) || things[m - model].is_unsound))
        move(m, CLOSED);
    if (m->state == IDLE || !refuses) move(m, OUT);
    ck_assert_int_eq(sdb_pool_take(pool, 0, &thing), m->state == OUT ? SDB_OK : SDB_PEER);
    ck_assert_ptr_eq(thing, m->state == OUT ? &things[m - model] : NULL);
}

/* It need not be out: then nothing happens. */
static void give_both(unsigned i, bool broken)
{
    if (model[i].state == OUT) move(&model[i], broken || things[i].is_stuck ? CLOSED : IDLE);
    sdb_pool_give(pool, &things[i], broken);
}

static void tend_both(unsigned least)
{
    for (struct model *m = model; m < model + THINGS; m++)
        if (m->state == IDLE && has_aged(m)) move(m, CLOSED);
    while (THINGS - count_of(CLOSED) < least && !refuses) move(next_of(true), IDLE);
    ck_assert_int_eq(sdb_pool_tend(pool), THINGS - count_of(CLOSED) < least ? SDB_PEER : SDB_OK);
}

static void compare(void)
{
    sdb_pool_stats s = {.size = sizeof s};
    unsigned overdue = 0;
    uint64_t longest = 0;

    for (unsigned i = 0; i < THINGS; i++) {
        uint64_t out_ns = model[i].state == OUT ? clock_ns - model[i].since_ns : 0;

        ck_assert_int_eq(things[i].is_open, model[i].state != CLOSED);
        overdue += out_ns >= IDLE_NS;
        if (out_ns > longest) longest = out_ns;
    }
    sdb_pool_stat(pool, &s);
    ck_assert(s.open == THINGS - count_of(CLOSED) && s.out == count_of(OUT) && s.out_ns == longest);
    ck_assert(s.opened == ever.opened && s.closed == ever.closed);
    ck_assert(s.taken == ever.taken && s.timeouts == ever.timeouts);
    ck_assert_uint_eq(sdb_pool_overdue(pool, IDLE_NS, 0, NULL), overdue);
}

START_TEST(a_pool_does_as_its_model)
{
    uint64_t random = suite_seed("pool_clock", sdb__random_seed());
    const unsigned least = THINGS / 2;

    make(least);
    for (unsigned n = 0; n < OPERATIONS; n++) {
        unsigned i = (unsigned)random_below(&random, THINGS);
        uint64_t kind = random_below(&random, 16);

        clock_ns += random_below(&random, 10);
        refuses = random_below(&random, 8) == 0;
        if (random_below(&random, 32) == 0)
            *(n % 2 ? &things[i].is_unsound : &things[i].is_stuck) = true;
        if (kind < 4) take_both();
        else if (kind < 14) give_both(i, kind == 4);
        else tend_both(least);
        compare();
    }
    for (unsigned i = 0; i < THINGS; i++) give_both(i, false);
    ck_assert(ever.timeouts > 1000 && ever.closed > 1000 && ever.taken > ever.opened + 1000);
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
    tcase_add_test(cases, a_pool_does_as_its_model);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
