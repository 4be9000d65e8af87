/* SPDX-License-Identifier: Apache-2.0 */
/*
 * digits.h: fast conversions between numbers and decimal digits, independent of the locale.
 *
 * The conversions of doubles are correctly rounded. They return false or 0 for the rare number that
 * lies too close to a tie for them; the caller then asks the C library.
 */
#ifndef SDB_ENGINE_VALUE_DIGITS_H
#define SDB_ENGINE_VALUE_DIGITS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ASCII_INTEGER_MAX = 20, DOUBLE_DIGITS_MAX = 16 };

/* Writes at most ASCII_INTEGER_MAX characters that end before `end`. Returns their start. */
static inline char *ascii_format_integer(int64_t value, char *end)
{
    uint64_t rest = value < 0 ? 0 - (uint64_t)value : (uint64_t)value;

    do {
        *--end = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest);
    if (value < 0) *--end = '-';
    return end;
}

/* mantissa * 10^power, for a mantissa above 0. Also false if that is no normal double. */
bool sdb__digits_to_double(uint64_t mantissa, int power, double *out);

/* A finite r >= 0 rounded to 1 to 17 digits, of which the first stands for 10^*out_power. */
bool sdb__digits_round(double r, int count, uint64_t *out_number, int *out_power);

/*
 * A finite r > 0 as about result * 10^*out_power, with 18 or 19 digits. Like SQLite, it multiplies
 * by only 64 bits of a power of ten, so the last digit may be one too low.
 */
uint64_t sdb__digits_estimate(double r, int *out_power);

/*
 * Writes a finite r >= 0 as printf's %f, %e, %E, %g or %G does, but with zeros after the first
 * DOUBLE_DIGITS_MAX digits. Needs room for 320 + precision bytes, and returns the size without the
 * NUL.
 */
size_t sdb__digits_format(char *to, double r, char conversion, int precision);

#endif
