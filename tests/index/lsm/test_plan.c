/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_plan.c: which runs are merged: a keyspace that is filled without data, by the plan alone.
 */
#include <string.h>

#include "index/lsm/plan.h"
#include "tests/lib/suite.h"

enum { FILLS = 2000, RUNS = 64 };

/* What filling has come to, in units of one fill. */
struct filled {
    uint64_t written;   /* by merges */
    size_t runs_most;   /* that a reader had to look into */
    uint64_t most_part; /* that was there twice, in hundredths of the rest */
};

/* Each fill brings as many keys; `again`: they count as if they were there already. */
static struct filled fill(enum lsm_strategy strategy, bool again, unsigned fills)
{
    struct lsm_size runs[RUNS];
    struct filled f = {0};
    size_t count = 0;

    for (unsigned i = 0; i < fills; i++) {
        unsigned merges = 0;
        uint64_t twice = 0, all = 0;
        size_t taken;

        ck_assert_uint_lt(count, RUNS);
        memmove(runs + 1, runs, count++ * sizeof *runs);
        runs[0] = (struct lsm_size){1, again && count > 1};
        while ((taken = sdb__lsm_plan(strategy, 1, runs, count, true)) != 0) {
            ck_assert_uint_gt(taken, 1);
            ck_assert_uint_le(taken, count);
            for (size_t k = 1; k < taken; k++) {
                runs[0].bytes += runs[k].bytes;
                runs[0].again += runs[k].again;
            }
            if (taken == count) runs[0].again = 0;
            f.written += runs[0].bytes;
            memmove(runs + 1, runs + taken, (count - taken) * sizeof *runs);
            count -= taken - 1;
            ck_assert_uint_lt(++merges, LSM_LEVELS); /* it comes to rest */
        }
        if (count > f.runs_most) f.runs_most = count;
        for (size_t k = 0; k < count; k++) {
            twice += runs[k].again;
            all += runs[k].bytes;
        }
        if (twice * 100 / (all - twice) > f.most_part) f.most_part = twice * 100 / (all - twice);
    }
    return f;
}

START_TEST(strategies_trade_writing_for_reading)
{
    struct filled leveled = fill(LSM_LEVELED, true, FILLS);
    struct filled lazy = fill(LSM_LAZY, true, FILLS);
    struct filled tiered = fill(LSM_TIERED, true, FILLS);

    ck_assert_uint_lt(tiered.written, lazy.written);
    ck_assert_uint_lt(lazy.written * 2, leveled.written);
    ck_assert_uint_lt(leveled.runs_most * 3, lazy.runs_most);
    ck_assert_uint_le(lazy.runs_most, 40);
    ck_assert_uint_le(tiered.runs_most, 30);
    ck_assert_uint_le(lazy.written * 10, 39 * FILLS); /* what would be written again soon is not */
    ck_assert_uint_lt(leveled.most_part, 13);
    ck_assert_uint_lt(lazy.most_part, 50);
}
END_TEST

/* Nothing is there twice: so nothing is to be gained by merging all. */
START_TEST(new_keys_are_merged_less)
{
    uint64_t written = 0, again = 0;

    for (unsigned fills = 10; fills < FILLS; fills += fills / 4) {
        struct filled new = fill(LSM_LAZY, false, fills);

        written += new.written * FILLS / fills;
        again += fill(LSM_LAZY, true, fills).written * FILLS / fills;
        ck_assert_uint_le(new.runs_most, 32 + 2 * 8);
        ck_assert_uint_eq(fill(LSM_LEVELED, false, fills).written,
                          fill(LSM_LEVELED, true, fills).written);
    }
    ck_assert_uint_lt(written * 10, again * 8);
}
END_TEST

START_TEST(idle_keyspace_reclaims_space_sooner)
{
    const struct {
        struct lsm_size newer;
        size_t busy, idle;
    } cases[] = {{{24, 24}, 0, 0}, {{25, 25}, 0, 2}, {{49, 49}, 0, 2},
                 {{50, 50}, 2, 2}, {{99, 0}, 0, 0},  {{100, 0}, 0, 2}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct lsm_size runs[] = {cases[i].newer, {100, 0}};

        ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 1, runs, 2, true), cases[i].busy);
        ck_assert_uint_eq(sdb__lsm_plan_idle(LSM_LAZY, 1, runs, 2, true), cases[i].idle);
        ck_assert_uint_eq(sdb__lsm_plan_idle(LSM_TIERED, 1, runs, 2, true), 0);
    }
}
END_TEST

START_TEST(levels_are_sizes)
{
    ck_assert_uint_eq(sdb__lsm_level(100, 0), 1);
    ck_assert_uint_eq(sdb__lsm_level(100, 399), 1);
    ck_assert_uint_eq(sdb__lsm_level(100, 800), 2);
    ck_assert_uint_eq(sdb__lsm_level(100, 6400), 3);
    ck_assert_uint_eq(sdb__lsm_level(1, UINT64_MAX), LSM_LEVELS - 1);
}
END_TEST

/* While it is being merged, the base is no concern of the newer runs'. */
START_TEST(runs_in_front_of_others_are_merged_by_their_number_alone)
{
    struct lsm_size runs[RUNS] = {{1, 1}, {1, 1}, {1, 0}};

    for (int s = 0; s < LSM_STRATEGIES; s++) {
        ck_assert_uint_eq(sdb__lsm_plan((enum lsm_strategy)s, 1, runs, 0, true), 0);
        ck_assert_uint_eq(sdb__lsm_plan((enum lsm_strategy)s, 1, runs, 1, true), 0);
    }
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 1, runs, 3, true), 3);
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 1, runs, 3, false), 0);
}
END_TEST

START_TEST(small_runs_of_new_keys_wait_for_four_times_as_many)
{
    struct lsm_size new[32], old[32], large[32];

    for (size_t i = 0; i < 32; i++) {
        new[i] = (struct lsm_size){100, 5}; /* filters err */
        old[i] = (struct lsm_size){100, 20};
        large[i] = (struct lsm_size){1600, 0};
    }
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 100, new, 31, false), 0);
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 100, new, 32, false), 32);
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 100, old, 8, false), 8);
    ck_assert_uint_eq(sdb__lsm_plan(LSM_LAZY, 100, large, 8, false), 8);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lsm_plan");
    TCase *cases = tcase_create("plan");

    tcase_add_test(cases, strategies_trade_writing_for_reading);
    tcase_add_test(cases, new_keys_are_merged_less);
    tcase_add_test(cases, levels_are_sizes);
    tcase_add_test(cases, idle_keyspace_reclaims_space_sooner);
    tcase_add_test(cases, runs_in_front_of_others_are_merged_by_their_number_alone);
    tcase_add_test(cases, small_runs_of_new_keys_wait_for_four_times_as_many);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
