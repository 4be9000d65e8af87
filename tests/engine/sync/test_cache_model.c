/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_cache_model.c: a million operations on a cache of each policy, against a table of what was
 * put last. SEED repeats a run: the cache has the seed of its hashes from it, too.
 */
#include "engine/base/clock.h"
#include "tests/lib/suite.h"

static uint64_t seed;

#define sdb__random_seed() seed
#include "engine/sync/cache.c"
#undef sdb__random_seed

enum { KEYS = 400, PINS = 8, OPERATIONS = 1000000, BUDGET = 100000 };
#define OPERATIONS_RUN suite_counts(OPERATIONS / 8, OPERATIONS, OPERATIONS)

/* Values are their numbers, from 1 on. */
static uintptr_t values, last[KEYS]; /* 0: none, or it was removed */
static bool is_dropped[OPERATIONS + 1];

static void drop_value(void *context, void *value)
{
    (void)context;
    ck_assert(!is_dropped[(uintptr_t)value]);
    is_dropped[(uintptr_t)value] = true;
}

static sdb_cache_stats stats_of(sdb_cache *cache)
{
    sdb_cache_stats s = {.size = sizeof s};

    sdb_cache_stat(cache, &s);
    return s;
}

/* A key has the value that was put last, unless that was dropped; what is pinned is not. */
static void operate(sdb_cache *cache, sdb_cached **pinned, uint64_t *random)
{
    uint64_t key = random_below(random, KEYS), kind = random_below(random, 16);
    const sdb_slice slice = {&key, sizeof key};

    if (kind == 0) {
        int was_there = sdb_cache_del(cache, slice);

        ck_assert(last[key] || !was_there);
        last[key] = 0;
    } else if (kind < 4) {
        last[key] = ++values;
        ck_assert_int_eq(sdb_cache_put(cache, slice, (void *)values, random_below(random, 2000), 0,
                                       NULL), SDB_OK);
        ck_assert_uint_le(stats_of(cache).bytes, BUDGET);
    } else if (*pinned) {
        ck_assert(!is_dropped[(uintptr_t)(*pinned)->value]);
        sdb_cache_unpin(cache, *pinned);
        *pinned = NULL;
    } else {
        *pinned = sdb_cache_pin(cache, slice);
        ck_assert_uint_eq(*pinned ? (uintptr_t)(*pinned)->value : 0,
                          is_dropped[last[key]] ? 0 : last[key]);
    }
}

/* _i: the policy. */
START_TEST(it_keeps_the_last_values_that_fit)
{
    const sdb_cache_options options = {.size = sizeof options, .bytes = BUDGET,
                                       .policy = (sdb_cache_policy)_i, .drop = drop_value};
    sdb_cached *pinned[PINS] = {NULL};
    uint64_t random = seed;
    sdb_cache *cache;

    ck_assert_int_eq(sdb_cache_new(NULL, &options, &cache), SDB_OK);
    for (unsigned i = 0; i < OPERATIONS_RUN; i++)
        operate(cache, &pinned[random_below(&random, PINS)], &random);
    for (int i = 0; i < PINS; i++)
        if (pinned[i]) sdb_cache_unpin(cache, pinned[i]);
    ck_assert_uint_gt(stats_of(cache).evicted, OPERATIONS_RUN / 30);
    ck_assert_uint_gt(stats_of(cache).hits, stats_of(cache).misses / 10);
    sdb_cache_free(cache);
    while (values) ck_assert(is_dropped[values--]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cache_model");
    TCase *cases = tcase_create("model");

    seed = suite_seed("cache_model", sdb__random_seed());
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, it_keeps_the_last_values_that_fit, 0, SDB_CACHE_TINYLFU + 1);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
