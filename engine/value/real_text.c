/* SPDX-License-Identifier: Apache-2.0 */
/*
 * real_text.c: see real_text.h.
 *
 * A normal double tells apart all decimals of 15 digits. So if one of at most 15 digits reads back,
 * it is the double rounded to 15 digits, and the search for the shortest text starts there.
 */
#include "engine/value/real_text.h"

#include <assert.h>
#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/c_locale.h"
#include "engine/value/digits.h"

/* ---- digits ------------------------------------------------------------------------------- */

static struct real_digits without_zeros(struct real_digits d)
{
    if (!d.number) return (struct real_digits){.is_negative = d.is_negative};
    for (; d.number % 10000 == 0; d.number /= 10000) d.power += 4;
    for (; d.number % 10 == 0; d.number /= 10) d.power++;
    return d;
}

/* Keeps trailing zeros. The C library rounds ties and subnormal numbers. */
static struct real_digits round_to_digits(double r, int count)
{
    struct real_digits d = {.is_negative = signbit(r) != 0};
    char text[REAL_TEXT_MAX];
    const char *at = text;

    assert(isfinite(r) && count >= 1 && count <= REAL_DIGITS_MAX);
    if (!sdb__digits_round(fabs(r), count, &d.number, &d.power)) {
        (void)c_snprintf(text, sizeof text, "%.*e", count - 1, fabs(r));
        for (d.number = 0; *at != 'e'; at++)
            if (*at != '.') d.number = d.number * 10 + (uint64_t)(*at - '0');
        d.power = (int)strtol(at + 1, NULL, 10);
    }
    d.power -= count - 1;
    return d;
}

struct real_digits sdb__real_rounded(double r, int count)
{
    return without_zeros(round_to_digits(r, count));
}

double sdb__real_of_digits(struct real_digits digits)
{
    char text[2 * REAL_TEXT_MAX];
    double r = 0;

    if (digits.number && !sdb__digits_to_double(digits.number, digits.power, &r)) {
        (void)c_snprintf(text, sizeof text, "%" PRIu64 "e%d", digits.number, digits.power);
        r = c_strtod(text, NULL);
    }
    return digits.is_negative ? -r : r;
}

static bool reads_back(struct real_digits d, double r, enum real_form form)
{
    const double read = sdb__real_of_digits(d);

    if (form != REAL_FLOAT) return read == r;
    /* C does not define the conversion of a double above FLT_MAX. */
    if (fabs(read) > FLT_MAX) return fabs(r) == FLT_MAX && fabs(read) < 0x1.ffffffp127;
    return (float)read == (float)r;
}

struct real_digits sdb__real_shortest(double r, enum real_form form)
{
    const bool is_float = form == REAL_FLOAT;
    const bool is_subnormal = fabs(r) < (is_float ? FLT_MIN : DBL_MIN);
    int count = is_subnormal && form != REAL_STORED ? 1 : is_float ? FLT_DIG : DBL_DIG, exponent;

    for (; count < REAL_DIGITS_MAX; count++) {
        struct real_digits d = round_to_digits(r, count);

        if (reads_back(d, r, form)) return without_zeros(d);
        /* The gap above a power of two is twice that below, so the next decimal may lie in it. */
        if (form == REAL_STORED || fabs(frexp(r, &exponent)) != 0.5) continue;
        d.number++;
        if (reads_back(d, r, form)) return without_zeros(d);
    }
    return sdb__real_rounded(r, REAL_DIGITS_MAX);
}

struct real_digits sdb__real_as_sqlite(double r)
{
    const uint64_t e18 = UINT64_C(1000000000000000000);
    struct real_digits d = {.is_negative = r < 0}, shorter;
    bool is_whole;

    assert(isfinite(r));
    if (r == 0) return d;
    d.number = sdb__digits_estimate(fabs(r), &d.power);
    is_whole = d.power >= 0;
    if (d.number >= e18) {
        d.number /= 10;
        d.power++;
    }
    assert(d.number >= e18 / 10 && d.number < e18);
    const uint64_t tail = d.number / 100 % 1000; /* the digits 14 to 16 */
    const bool has_nines = tail % 100 == 99;

    if (has_nines || !tail || is_whole) {
        shorter = has_nines ? (struct real_digits){d.number / 10000 + 1, d.power + 4, r < 0}
                            : (struct real_digits){d.number / 100000, d.power + 5, r < 0};
        if (sdb__real_of_digits(shorter) == r) return without_zeros(shorter);
    }
    return without_zeros((struct real_digits){(d.number + 5) / 10, d.power + 1, r < 0});
}

/* ---- notations ---------------------------------------------------------------------------- */

/* Writes `count` digits, of which the first stands for 10^first. */
static char *put_plain(char *to, const char *digits, int count, int first, bool has_point)
{
    for (int i = first < 0 ? first : 0; i < count || i <= first + has_point; i++) {
        if (i == first + 1) *to++ = '.';
        *to++ = (char)(i >= 0 && i < count ? digits[i] : '0');
    }
    return to;
}

static char *put_exponent(char *to, int power, bool is_bare)
{
    const int magnitude = abs(power);

    *to++ = 'e';
    if (power < 0 || !is_bare) *to++ = power < 0 ? '-' : '+';
    if (magnitude >= 100) *to++ = (char)('0' + magnitude / 100);
    if (magnitude >= 10 || !is_bare) *to++ = (char)('0' + magnitude / 10 % 10);
    *to++ = (char)('0' + magnitude % 10);
    return to;
}

size_t sdb__real_write(char to[REAL_TEXT_MAX], struct real_digits digits,
                       struct real_notation notation)
{
    char room[ASCII_INTEGER_MAX], *at = to;
    const char *text = ascii_format_integer((int64_t)digits.number, room + sizeof room);
    const int count = (int)(room + sizeof room - text), first = digits.power + count - 1;

    assert(count <= REAL_DIGITS_MAX && notation.plain_min >= -10 && notation.plain_max <= 20);
    if (digits.is_negative) *at++ = '-';
    if (first >= notation.plain_min &&
        (first <= notation.plain_max || (notation.keeps_whole_part && digits.power <= 0))) {
        at = put_plain(at, text, count, first, notation.has_point);
    } else {
        at = put_plain(at, text, count, 0, notation.has_point_before_e);
        at = put_exponent(at, first, notation.has_bare_exponent);
    }
    *at = '\0';
    return (size_t)(at - to);
}

size_t sdb__real_write_standard(char to[REAL_TEXT_MAX], double r)
{
    if (!isfinite(r))
        return (size_t)c_snprintf(to, REAL_TEXT_MAX, isnan(r) ? "nan" : r < 0 ? "-inf" : "inf");
    return real_write_shortest(to, r, (struct real_notation){-4, 15, .has_point = true});
}

sdb_status sdb__real_to_shortest(struct arena *arena, struct value *v)
{
    char text[REAL_TEXT_MAX];

    if (v->type != VALUE_REAL || !isfinite(v->r)) return SDB_OK;
    *v = value_text(text, real_write_shortest(text, v->r == 0 ? 0 : v->r, NOTATION_SQLITE));
    return sdb__value_keep(arena, v);
}
