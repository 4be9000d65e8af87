/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_halflife.c: the time at which half of many values have expired: exact while all are in the
 * sample, near it afterwards, whatever order they come in.
 */
#include <stdlib.h>

#include "index/lsm/halflife.h"
#include "tests/lib/suite.h"

enum { MANY = 300000 };

static uint64_t half_of(const uint64_t *expiries, size_t count)
{
    struct halflife h = {0};

    for (size_t i = 0; i < count; i++) sdb__halflife_add(&h, expiries[i]);
    return sdb__halflife_end(&h);
}

START_TEST(of_few_values_half_have_expired_then)
{
    const uint64_t never = HALFLIFE_NEVER;

    ck_assert_uint_eq(half_of(NULL, 0), never);
    ck_assert_uint_eq(half_of((const uint64_t[]){5}, 1), 5);
    ck_assert_uint_eq(half_of((const uint64_t[]){9, 5}, 2), 5);
    ck_assert_uint_eq(half_of((const uint64_t[]){9, 5, 7}, 3), 7);
    ck_assert_uint_eq(half_of((const uint64_t[]){never, 5, never, 7}, 4), 7);
    ck_assert_uint_eq(half_of((const uint64_t[]){never, 5, never}, 3), never);
}
END_TEST

/* Each case: a way in which times follow each other. */
static uint64_t time_of(int way, uint64_t i)
{
    if (way == 0) return i;
    if (way == 1) return MANY - i;
    return i * 7919 % MANY; /* coprime: each once */
}

START_TEST(of_many_values_about_half_have_expired_then)
{
    struct halflife h = {0};
    uint64_t half;

    for (uint64_t i = 0; i < MANY; i++) sdb__halflife_add(&h, time_of(_i, i));
    half = sdb__halflife_end(&h);
    ck_assert_uint_gt(half, MANY * 35 / 100);
    ck_assert_uint_lt(half, MANY * 65 / 100);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("halflife");
    TCase *cases = tcase_create("halflife");

    tcase_add_test(cases, of_few_values_half_have_expired_then);
    tcase_add_loop_test(cases, of_many_values_about_half_have_expired_then, 0, 3);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
