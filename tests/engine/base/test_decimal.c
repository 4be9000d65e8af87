/* SPDX-License-Identifier: Apache-2.0 */
/* test_decimal.c: exact decimals agree with integers of 128 bits, keys with their order. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/decimal.h"
#include "tests/lib/suite.h"

static struct decimal of(const char *text)
{
    struct decimal d;

    ck_assert_msg(sdb__decimal_read(text, strlen(text), &d), "%s is no decimal", text);
    return d;
}

static const char *text_of(const struct decimal *d)
{
    static char text[DECIMAL_TEXT + 1];

    text[sdb__decimal_write(d, text)] = '\0';
    return text;
}

START_TEST(what_is_read_is_written_with_its_places)
{
    static const char *const cases[][2] = {
        {"12.50", "12.50"}, {"-0.05", "-0.05"}, {"+007", "7"},     {".5", "0.5"},
        {"5.", "5"},        {"-0.00", "0.00"},  {"1.5e3", "1500"}, {"15e-3", "0.015"},
        {"0e5", "0"},       {"1.20e1", "12.0"}, {"1E2", "100"}};
    static const char *const wrong[] = {"", "-", ".", "e5", "1e", "1e+", " 1", "1 ", "1.2.3", "0x1",
                                        "1e1001", "1e-1001", "1e99999999999999999999", "inf"};
    struct decimal d;

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        d = of(cases[i][0]);
        ck_assert_str_eq(text_of(&d), cases[i][1]);
    }
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        ck_assert_msg(!sdb__decimal_read(wrong[i], strlen(wrong[i]), &d), "'%s'", wrong[i]);
}
END_TEST

/* Some number with up to `places` digits behind the point; *out: times 10^places. */
static struct decimal draw(uint64_t *state, unsigned places, int64_t *out)
{
    int64_t number = (int64_t)(random_next(state) >> (2 + random_below(state, 60)));
    unsigned own = (unsigned)random_below(state, places + 1);
    char text[64];
    int64_t unit = 1;

    for (unsigned i = 0; i < own; i++) unit *= 10;
    number %= 1000000000000;
    if (random_below(state, 2)) number = -number;
    (void)snprintf(text, sizeof text, "%s%" PRId64 ".%0*" PRId64, number < 0 ? "-" : "",
                   (number < 0 ? -number : number) / unit, (int)own,
                   (number < 0 ? -number : number) % unit);
    if (!own) text[strlen(text) - 2] = '\0'; /* the point, and a 0 */
    for (; own < places; own++) number *= 10;
    *out = number;
    return of(text);
}

static bool is_it(const struct decimal *d, __int128 wanted, unsigned places)
{
    __int128 got = 0;

    for (unsigned i = 0; i < d->count; i++) got = got * 10 + d->digits[i];
    for (unsigned i = d->places; i < places; i++) got *= 10;
    return (d->negative ? -got : got) == wanted && d->places <= places;
}

START_TEST(sums_products_and_keys_agree_with_integers)
{
    uint64_t state = suite_seed("decimal", sdb__random_seed());

    for (int i = 0; i < 200000; i++) {
        uint8_t keys[2][DECIMAL_KEY];
        struct decimal sum, product, a, b;
        int64_t x, y;
        size_t x_size, y_size;
        int order, wanted;

        a = draw(&state, 6, &x);
        b = draw(&state, 6, &y);
        wanted = (x > y) - (x < y);
        ck_assert(sdb__decimal_add(&a, &b, &sum) && sdb__decimal_multiply(&a, &b, &product));
        ck_assert_msg(is_it(&sum, (__int128)x + y, 6), "sum");
        ck_assert_msg(is_it(&product, (__int128)x * y, 12), "product");
        order = sdb__decimal_compare(&a, &b);
        ck_assert_int_eq((order > 0) - (order < 0), wanted);
        x_size = sdb__decimal_key(&a, keys[0]);
        y_size = sdb__decimal_key(&b, keys[1]);
        order = compare_bytes(keys[0], x_size, keys[1], y_size);
        ck_assert_int_eq((order > 0) - (order < 0), wanted);
    }
}
END_TEST

START_TEST(what_has_too_many_digits_is_refused)
{
    char text[DECIMAL_MOST + 2];
    struct decimal most, one = of("1"), tiny = of("0.1"), minus = of("-1"), out;

    memset(text, '9', sizeof text);
    ck_assert(!sdb__decimal_read(text, DECIMAL_MOST + 1, &out));
    ck_assert(sdb__decimal_read(text, DECIMAL_MOST, &most));
    ck_assert(!sdb__decimal_add(&most, &one, &out) && !sdb__decimal_add(&most, &tiny, &out));
    ck_assert(!sdb__decimal_multiply(&most, &most, &out));
    ck_assert(sdb__decimal_add(&most, &minus, &out));
    ck_assert(out.count == DECIMAL_MOST && out.digits[DECIMAL_MOST - 1] == 8);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("decimal");
    TCase *cases = tcase_create("decimal");

    tcase_add_test(cases, what_is_read_is_written_with_its_places);
    tcase_add_test(cases, sums_products_and_keys_agree_with_integers);
    tcase_add_test(cases, what_has_too_many_digits_is_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
