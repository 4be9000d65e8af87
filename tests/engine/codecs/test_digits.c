/* SPDX-License-Identifier: Apache-2.0 */
/* test_digits.c: the fast conversions of doubles agree with the C library. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/value/digits.h"
#include "tests/lib/suite.h"

/* Any bits, decimal fractions, exact ties, and the neighbours of powers of ten. */
static double random_double(uint64_t *state)
{
    const uint64_t bits = random_next(state) >> 1;
    double r;

    switch (random_next(state) % 4) {
    case 0: return (double)(bits >> 40) / 1000;
    case 1: return ldexp((double)(bits >> 50), (int)(bits % 40) - 25);
    case 2: return nextafter(pow(10, (int)(bits % 600) - 300), bits >> 20 & 1 ? 0 : HUGE_VAL);
    default: memcpy(&r, &bits, sizeof r); return isfinite(r) ? r : 0;
    }
}

static int count_significant(const char *text)
{
    int count = 0;

    for (text += strcspn(text, "123456789"); *text && *text != 'e'; text++) count += *text != '.';
    return count;
}

START_TEST(doubles_are_written_as_by_printf)
{
    const unsigned count = suite_counts(20000, 100000, 5000000);
    uint64_t state = 1;
    unsigned compared = 0;

    for (unsigned i = 0; i < count; i++) {
        const double r = random_double(&state);
        const int precision = (int)(random_next(&state) % DOUBLE_DIGITS_MAX);
        const char conversion = "feg"[i % 3];
        char ours[400], theirs[400];

        (void)snprintf(theirs, sizeof theirs, conversion == 'f' ? "%.*f"
                                              : conversion == 'e' ? "%.*e" : "%.*g", precision, r);
        if (!sdb__digits_format(ours, r, conversion, precision) ||
            count_significant(theirs) > DOUBLE_DIGITS_MAX)
            continue;
        if (strcmp(ours, theirs) != 0) ck_abort_msg("%a is %s, not %s", r, theirs, ours);
        compared++;
    }
    ck_assert_uint_gt(compared, count / 2);
}
END_TEST

START_TEST(doubles_are_read_as_by_strtod)
{
    const unsigned count = suite_counts(20000, 100000, 5000000);
    uint64_t state = 2;
    unsigned compared = 0;

    for (unsigned i = 0; i < count; i++) {
        const uint64_t mantissa = random_next(&state) >> i % 60;
        const int power = (int)(random_next(&state) % 700) - 360;
        char text[40];
        double r;

        (void)snprintf(text, sizeof text, "%" PRIu64 "e%d", mantissa, power);
        if (!mantissa || !sdb__digits_to_double(mantissa, power, &r)) continue;
        if (r != strtod(text, NULL)) ck_abort_msg("%s is not %a", text, r);
        compared++;
    }
    ck_assert_uint_gt(compared, count / 2);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("digits");
    TCase *cases = tcase_create("digits");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, doubles_are_written_as_by_printf);
    tcase_add_test(cases, doubles_are_read_as_by_strtod);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
