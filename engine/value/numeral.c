/* SPDX-License-Identifier: Apache-2.0 */
/*
 * numeral.c: numbers as people write them.
 *
 * Idea: up to 19 digits are an integer, and within 10^±22 one multiplication by an exact power of
 * ten gives the nearest double (Clinger 1990). Other numbers go to digits.h, and the few that it
 * leaves to the C library, without their point: a program's locale may have a comma there.
 */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/c_locale.h"
#include "engine/base/inline.h"
#include "engine/value/digits.h"
#include "engine/value/real_text.h"
#include "engine/value/value.h"

enum { EXACT_DIGITS = 19, EXACT_POWER = 22, LONGEST = 800 };

static const double powers[EXACT_POWER + 1] = {
    1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22,
};

/* What was read of a numeral. */
struct digits {
    uint64_t mantissa; /* the first 19 digits that count */
    int count;         /* of digits in it */
    int dropped;       /* digits that it has no room for */
    int power;         /* of ten, that it is to be multiplied by */
    int exponent;      /* and by that, as is written */
    bool negative, is_real;
};

static bool is_blank(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_digit(uint8_t c)
{
    return c >= '0' && c <= '9';
}

static INLINE const uint8_t *read_digits(const uint8_t *at, const uint8_t *end, struct digits *d,
                                         bool behind_point)
{
    const uint8_t *const begin = at, *first, *last;
    uint64_t mantissa = d->mantissa;

    while (!mantissa && at < end && *at == '0') at++;
    first = at;
    last = end - at > EXACT_DIGITS - d->count ? at + (EXACT_DIGITS - d->count) : end;
    for (; at < last && is_digit(*at); at++) mantissa = mantissa * 10 + (uint64_t)(*at - '0');
    d->mantissa = mantissa;
    d->count += (int)(at - first);
    if (behind_point) d->power -= (int)(at - begin);
    for (; at < end && is_digit(*at); at++) {
        d->dropped += *at != '0';
        d->power += !behind_point;
    }
    return at;
}

/* Reads "e+12" if there is one; returns where it began if there is none. */
static const uint8_t *read_exponent(const uint8_t *at, const uint8_t *end, struct digits *d)
{
    const uint8_t *begin = at;
    bool negative = false;
    int power = 0;

    if (at == end || (*at | 0x20) != 'e') return begin;
    at++;
    if (at < end && (*at == '+' || *at == '-')) negative = *at++ == '-';
    if (at == end || !is_digit(*at)) return begin;
    for (; at < end && is_digit(*at); at++)
        if (power < 100000) power = power * 10 + (*at - '0');
    d->exponent = negative ? -power : power;
    d->is_real = true;
    return at;
}

/* By the C library, from the digits that count: behind so many none changes the outcome. */
static double read_long(const uint8_t *text, size_t size, int power)
{
    char copy[LONGEST + 16];
    bool point = false;
    int kept = 0;

    for (size_t i = 0; i < size && (text[i] | 0x20) != 'e'; i++) {
        if (text[i] == '.') {
            point = true;
        } else if (kept < LONGEST && (kept || text[i] != '0')) {
            copy[kept++] = (char)text[i];
            power -= point;
        } else {
            power += kept ? !point : -point;
        }
    }
    (void)snprintf(copy + kept, 16, "e%d", power);
    return c_strtod(copy, NULL);
}

static double make_real(const struct digits *d, const uint8_t *text, size_t size)
{
    int power = d->power + d->exponent;
    double r = (double)d->mantissa;

    if (!d->mantissa || power < -400) return 0;
    if (power > 400) return HUGE_VAL;
    if (d->dropped || d->mantissa >= UINT64_C(1) << 53 || abs(power) > EXACT_POWER)
        return !d->dropped && sdb__digits_to_double(d->mantissa, power, &r)
                   ? r : read_long(text, size, d->exponent);
    return power < 0 ? r / powers[-power] : r * powers[power];
}

enum numeral sdb__numeral_read(const void *text, size_t size, struct value *out)
{
    const uint8_t *at = text, *end = at + size, *begin, *digits;
    struct digits d = {0};
    bool any;
    double r;

    *out = value_int(0);
    while (at < end && is_blank(*at)) at++;
    if (at < end && (*at == '-' || *at == '+')) d.negative = *at++ == '-';
    begin = at;
    at = read_digits(at, end, &d, false);
    any = at > begin;
    if (at < end && *at == '.') {
        digits = at + 1;
        at = read_digits(digits, end, &d, true);
        if (at == digits && !any) return NUMERAL_NONE;
        d.is_real = true;
        any = true;
    }
    if (!any) return NUMERAL_NONE;
    at = read_exponent(at, end, &d);
    if (!d.is_real && !d.power && !d.dropped &&
        d.mantissa <= (uint64_t)INT64_MAX + d.negative) {
        *out = value_int(d.negative ? (int64_t)(0 - d.mantissa) : (int64_t)d.mantissa);
    } else {
        r = make_real(&d, begin, (size_t)(at - begin));
        *out = (struct value){.r = d.negative ? -r : r, .type = VALUE_REAL};
    }
    while (at < end && is_blank(*at)) at++;
    return at == end ? NUMERAL_WHOLE : NUMERAL_PART;
}

/* ---- writing ------------------------------------------------------------------------------ */

size_t sdb__numeral_write(char to[NUMERAL_MOST], double r)
{
    if (!isfinite(r))
        return (size_t)snprintf(to, NUMERAL_MOST, isnan(r) ? "NaN" : r < 0 ? "-Inf" : "Inf");
    return sdb__real_write(to, sdb__real_as_sqlite(r), NOTATION_SQLITE);
}
