/* SPDX-License-Identifier: Apache-2.0 */
/*
 * digits.c: conversions of doubles by a 128-bit approximation of a power of ten.
 *
 * The product of a mantissa and that power is too small by less than GUARD units of its last place.
 * It therefore rounds like the exact product, unless it is that close to a tie.
 * Source: Lemire, Number Parsing at a Gigabyte per Second, 2021.
 */
#include "engine/value/digits.h"

#include <math.h>
#include <string.h>

__extension__ typedef unsigned __int128 uint128;

enum { GUARD = 64, POWER_STEP = 27, POWER_MIN = -13 * POWER_STEP, POWER_MAX = 13 * POWER_STEP - 1 };

/* 10^(POWER_MIN + 27 i), rounded down to 128 bits, and its binary exponent. */
static const struct {
    uint64_t high, low;
    int exponent;
} coarse_powers[] = {
    {0x8049a4ac0c5811ae, 0x205b896d777d6278, -1293},
    {0xcf42894a5dce35ea, 0x52064cac828675b9, -1204},
    {0xa76c582338ed2621, 0xaf2af2b80af6f24e, -1114},
    {0x873e4f75e2224e68, 0x5a7744a6e804a291, -1024},
    {0xda7f5bf590966848, 0xaf39a475506a899e, -935},
    {0xb080392cc4349dec, 0xbd8d794d96aacfb3, -845},
    {0x8e938662882af53e, 0x547eb47b7282ee9c, -755},
    {0xe65829b3046b0afa, 0x0cb4a5a3112a5112, -666},
    {0xba121a4650e4ddeb, 0x92f34d62616ce413, -576},
    {0x964e858c91ba2655, 0x3a6a07f8d510f86f, -486},
    {0xf2d56790ab41c2a2, 0xfae27299423fb9c3, -397},
    {0xc428d05aa4751e4c, 0xaa97e14c3c26b886, -307},
    {0x9e74d1b791e07e48, 0x775ea264cf55347d, -217},
    {0x8000000000000000, 0x0000000000000000, -127},
    {0xcecb8f27f4200f3a, 0x0000000000000000, -38},
    {0xa70c3c40a64e6c51, 0x999090b65f67d924, 52},
    {0x86f0ac99b4e8dafd, 0x69a028bb3ded71a3, 142},
    {0xda01ee641a708de9, 0xe80e6f4820cc9495, 231},
    {0xb01ae745b101e9e4, 0x5ec05dcff72e7f8f, 321},
    {0x8e41ade9fbebc27d, 0x14588f13be847307, 411},
    {0xe5d3ef282a242e81, 0x8f1668c8a86da5fa, 500},
    {0xb9a74a0637ce2ee1, 0x6d953e2bd7173692, 590},
    {0x95f83d0a1fb69cd9, 0x4abdaf101564f98e, 680},
    {0xf24a01a73cf2dccf, 0xbc633b39673c8cec, 769},
    {0xc3b8358109e84f07, 0x0a862f80ec4700c8, 859},
    {0x9e19db92b4e31ba9, 0x6c07a2c26a8346d1, 949},
};

static const uint64_t powers_of_five[POWER_STEP] = {
    1, 5, 25, 125, 625, 3125, 15625, 78125, 390625, 1953125, 9765625, 48828125, 244140625,
    1220703125, 6103515625, 30517578125, 152587890625, 762939453125, 3814697265625, 19073486328125,
    95367431640625, 476837158203125, 2384185791015625, 11920928955078125, 59604644775390625,
    298023223876953125, 1490116119384765625};

static uint64_t power_of_ten(int n)
{
    return powers_of_five[n] << n;
}

/* bits * 2^exponent, with the highest bit set. */
struct wide_float {
    uint128 bits;
    int exponent;
};

static struct wide_float multiply_wide(struct wide_float x, uint64_t factor)
{
    const int zeros = __builtin_clzll(factor);
    const uint64_t normal = factor << zeros;

    x.bits = (x.bits >> 64) * normal + (((uint128)(uint64_t)x.bits * normal) >> 64);
    x.exponent += 64 - zeros;
    return x.bits >> 127 ? x : (struct wide_float){x.bits << 1, x.exponent - 1};
}

static struct wide_float scale_by_ten(uint64_t mantissa, int power)
{
    const int i = (power - POWER_MIN) / POWER_STEP, rest = (power - POWER_MIN) % POWER_STEP;
    const struct wide_float coarse = {(uint128)coarse_powers[i].high << 64 | coarse_powers[i].low,
                                      coarse_powers[i].exponent + rest};

    return multiply_wide(multiply_wide(coarse, powers_of_five[rest]), mantissa);
}

/* Rounds bits / 2^shift to the nearest integer, for a shift of at least 65. */
static bool round_shifted(uint128 bits, int shift, uint64_t *out)
{
    const uint128 half = (uint128)1 << 127;
    uint128 fraction;

    if (shift > 128) {
        *out = 0;
        return shift > 129 || bits + GUARD > bits;
    }
    fraction = bits << (128 - shift);
    *out = (uint64_t)(bits >> (shift - 1) >> 1) + (fraction > half);
    return fraction > half || (half - fraction) >> (128 - shift) > GUARD;
}

bool sdb__digits_to_double(uint64_t mantissa, int power, double *out)
{
    enum { SHIFT = 128 - 53, BIAS = 1075 };
    struct wide_float x;
    uint64_t bits;

    if (power < POWER_MIN || power > POWER_MAX) return false;
    x = scale_by_ten(mantissa, power);
    x.exponent += SHIFT + BIAS;
    if (x.exponent < 1 || x.exponent > 2045 || !round_shifted(x.bits, SHIFT, &bits)) return false;
    bits += (uint64_t)(x.exponent - 1) << 52; /* the leading bit, or its carry, adds to that */
    memcpy(out, &bits, sizeof bits);
    return true;
}

/* The integer nearest to r * 10^power, for r > 0. Also false if it may be 2^63 or more. */
static bool round_scaled(double r, int power, uint64_t *out)
{
    const uint64_t leading_bit = UINT64_C(1) << 52;
    struct wide_float x;
    uint64_t bits;
    int shift;

    memcpy(&bits, &r, sizeof bits);
    if (bits < leading_bit || power < POWER_MIN || power > POWER_MAX) return false;
    x = scale_by_ten(bits % leading_bit + leading_bit, power);
    shift = 1075 - (int)(bits >> 52) - x.exponent;
    return shift >= 65 && round_shifted(x.bits, shift, out);
}

static void put_digits(char *to, int count, uint64_t number)
{
    for (; count--; number /= 10) to[count] = (char)('0' + number % 10);
}

/* floor(log10(2^exponent)), for the exponent of any double. */
static int decimal_power(int exponent)
{
    return ((exponent * 78913 + (324 << 18)) >> 18) - 324;
}

bool sdb__digits_round(double r, int count, uint64_t *out_number, int *out_power)
{
    uint64_t bits;

    *out_number = 0;
    *out_power = 0;
    if (r == 0) return true;
    memcpy(&bits, &r, sizeof bits);
    for (*out_power = decimal_power((int)(bits >> 52) - 1023);; ++*out_power) { /* may be too low */
        if (!round_scaled(r, count - 1 - *out_power, out_number)) return false;
        if (*out_number < power_of_ten(count)) return true;
    }
}

uint64_t sdb__digits_estimate(double r, int *out_power)
{
    int exponent;
    const uint64_t mantissa = (uint64_t)(frexp(r, &exponent) * 0x1p53) << 11;
    const int power = 17 - decimal_power(exponent - 1);
    const struct wide_float scale = scale_by_ten(1, power);
    const uint64_t halves = (uint64_t)((scale.bits >> 64) * mantissa >>
                                       (-exponent - scale.exponent - 1));

    *out_power = -power;
    return (halves + 1) / 2;
}

/* ---- printf --------------------------------------------------------------------------------- */

/* `count` digits, of which the first stands for 10^power; zeros follow. */
struct decimal_digits {
    char digits[DOUBLE_DIGITS_MAX];
    int count, power;
};

/* Fills in the d->count first digits of r. */
static bool find_digits(double r, struct decimal_digits *d)
{
    uint64_t number;

    if (!sdb__digits_round(r, d->count, &number, &d->power)) return false;
    put_digits(d->digits, d->count, number);
    return true;
}

/* Writes the digits numbered `from` to `to - 1`, where those of `d` are numbered from 0. */
static char *put_range(char *text, const struct decimal_digits *d, int from, int to)
{
    const int first = from > 0 ? from : 0, last = to < d->count ? to : d->count;

    memset(text, '0', (size_t)(to - from));
    if (first < last) memcpy(text + (first - from), d->digits + first, (size_t)(last - first));
    return text + (to - from);
}

static char *put_positional(char *to, const struct decimal_digits *d, int places)
{
    to = put_range(to, d, d->power < 0 ? d->power : 0, d->power + 1);
    if (!places) return to;
    *to++ = '.';
    return put_range(to, d, d->power + 1, d->power + 1 + places);
}

static char *put_scientific(char *to, struct decimal_digits d, int places, char letter)
{
    const int power = d.power, magnitude = power < 0 ? -power : power;
    const int width = magnitude < 100 ? 2 : 3;

    d.power = 0;
    to = put_positional(to, &d, places);
    *to++ = letter;
    *to++ = power < 0 ? '-' : '+';
    put_digits(to, width, (uint64_t)magnitude);
    return to + width;
}

static char *put_fixed(char *to, double r, int places)
{
    struct decimal_digits d = {.count = 1};
    uint64_t number = 0;

    if (r == 0 || (round_scaled(r, places, &number) && number < power_of_ten(DOUBLE_DIGITS_MAX))) {
        while (number >= power_of_ten(d.count)) d.count++;
        put_digits(d.digits, d.count, number);
        d.power = d.count - 1 - places;
        return put_positional(to, &d, places);
    }
    d.count = DOUBLE_DIGITS_MAX;
    return find_digits(r, &d) && d.power + places >= d.count
               ? put_positional(to, &d, places) : NULL;
}

static char *put_general(char *to, double r, int precision, char letter)
{
    struct decimal_digits d = {.count = precision};

    if (precision > DOUBLE_DIGITS_MAX || !find_digits(r, &d)) return NULL;
    while (d.count > 1 && d.digits[d.count - 1] == '0') d.count--;
    if (d.power < -4 || d.power >= precision) return put_scientific(to, d, d.count - 1, letter);
    return put_positional(to, &d, d.count - 1 > d.power ? d.count - 1 - d.power : 0);
}

size_t sdb__digits_format(char *to, double r, char conversion, int precision)
{
    struct decimal_digits d = {.count = precision < DOUBLE_DIGITS_MAX ? precision + 1
                                                                      : DOUBLE_DIGITS_MAX};
    char *end = NULL;

    if (conversion == 'f')
        end = put_fixed(to, r, precision);
    else if (conversion == 'g' || conversion == 'G')
        end = put_general(to, r, precision ? precision : 1, conversion == 'g' ? 'e' : 'E');
    else if (find_digits(r, &d))
        end = put_scientific(to, d, precision, conversion);
    if (!end) return 0;
    *end = '\0';
    return (size_t)(end - to);
}
