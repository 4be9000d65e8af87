/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_number.c: numbers as SQLite's printf writes them (sqlite.org/printf).
 *
 * It differs from C's: a real has at most 16 significant digits (26 with "!") and then zeros, a
 * tie rounds away from zero, infinity is "Inf", and "0" pads an integer whatever its precision.
 * The length of each number is computed first, so a large width or precision needs no buffer.
 */
#include "sql-lite-frontend/sqlite3/shim_number.h"

#include <math.h>
#include <stdlib.h>

#include "engine/base/c_locale.h"
#include "engine/value/real_text.h"

enum { DIGITS = 16, DIGITS_EXACT = 26, PRECISION_MAX = 100000000 };

static void pad(sqlite3_str *out, long long count, char c)
{
    if (count > 0) sqlite3_str_appendchar(out, count < INT32_MAX ? (int)count : INT32_MAX, c);
}

/* ---- integers ----------------------------------------------------------------------------- */

static bool is_hexadecimal(char conversion)
{
    return conversion == 'x' || conversion == 'X' || conversion == 'p';
}

static const char *ordinal_suffix(unsigned long long value)
{
    static const char *const suffixes[] = {"th", "st", "nd", "rd"};

    return suffixes[value % 10 > 3 || value / 10 % 10 == 1 ? 0 : value % 10];
}

/* Writes the digits so that they end at `end`, and returns their start. */
static char *write_digits(unsigned long long value, char conversion, char *end)
{
    const char *alphabet = conversion == 'x' ? "0123456789abcdef" : "0123456789ABCDEF";
    const unsigned bits = conversion == 'o' ? 3 : is_hexadecimal(conversion) ? 4 : 0;

    if (bits)
        do *--end = alphabet[value % (1U << bits)]; while (value >>= bits);
    else
        do *--end = alphabet[value % 10]; while (value /= 10);
    return end;
}

void shim_format_integer(sqlite3_str *out, const struct directive *d, char conversion,
                         unsigned long long value)
{
    const bool is_decimal = conversion != 'o' && !is_hexadecimal(conversion);
    const bool groups = d->thousands && is_decimal && conversion != 'r';
    const bool is_signed = is_decimal && conversion != 'u', is_negative = is_signed && value >> 63;
    const unsigned long long magnitude = is_negative ? 0 - value : value;
    const char sign[2] = {(char)(is_negative ? '-' : is_signed ? d->sign : 0)};
    const char *prefix = !d->alternate || !value || is_decimal ? sign
                         : conversion == 'o' ? "0" : conversion == 'X' ? "0X" : "0x";
    const int prefix_size = !prefix[0] ? 0 : !prefix[1] ? 1 : 2;
    const int suffix_size = conversion == 'r' ? 2 : 0;
    char room[24], *const end = room + sizeof room;
    const char *digits = write_digits(magnitude, conversion, end);
    const long long count = end - digits;
    long long places = d->precision, size;

    if (d->zeros && places < d->width - (*sign != 0)) places = d->width - (*sign != 0);
    places -= suffix_size;
    if (places < count) places = count;
    size = prefix_size + suffix_size + places + (groups ? (places - 1) / 3 : 0);
    if (!d->left) pad(out, d->width - size, ' ');
    if (prefix_size) sqlite3_str_append(out, prefix, prefix_size);
    if (!groups) {
        pad(out, places - count, '0');
        sqlite3_str_append(out, digits, (int)count);
    }
    while (groups && places-- && !shim_str_is_full(out)) {
        pad(out, 1, (char)(places < count ? end[-1 - places] : '0'));
        if (places && places % 3 == 0) pad(out, 1, ',');
    }
    if (suffix_size) sqlite3_str_append(out, ordinal_suffix(magnitude), suffix_size);
    if (d->left) pad(out, d->width - size, ' ');
}

/* ---- reals -------------------------------------------------------------------------------- */

/* digits[0].digits[1]... times 10 to the exponent. Digits from `count` on are 0. */
struct decimal {
    char digits[DIGITS_EXACT + 16];
    int count, exponent;
};

static struct decimal decimal_of(double magnitude, int count)
{
    struct decimal n = {.count = count};

    (void)c_snprintf(n.digits, sizeof n.digits, "%.*e", count - 1, magnitude);
    n.exponent = (int)strtol(n.digits + count + 2, NULL, 10);
    memmove(n.digits + 1, n.digits + 2, (size_t)count - 1); /* over the point */
    return n;
}

/* Keeps `count` digits, which may be none. */
static void round_to(struct decimal *n, int count)
{
    if (count < n->count) {
        const bool goes_up = count >= 0 && n->digits[count] >= '5';

        while (goes_up && count > 0 && n->digits[count - 1] == '9') count--;
        n->count = count > 0 ? count : goes_up;
        if (goes_up && count > 0) n->digits[count - 1]++;
        if (goes_up && count == 0) {
            n->digits[0] = '1';
            n->exponent++;
        }
    }
    while (n->count && n->digits[n->count - 1] == '0') n->count--;
}

/* At exactly 17 digits, SQLite prefers a shorter number that reads back. */
static struct decimal decimal_as_sqlite(double magnitude)
{
    const struct real_digits d = sdb__real_as_sqlite(magnitude);
    struct decimal n;

    n.count = c_snprintf(n.digits, sizeof n.digits, "%llu", (unsigned long long)d.number);
    n.exponent = d.power + n.count - 1;
    return n;
}

/* Appends `count` digits from index `first`, which may be negative. */
static void add_digits(sqlite3_str *out, const struct decimal *n, int first, int count)
{
    for (; count && first < n->count; first++, count--)
        pad(out, 1, (char)(first < 0 ? '0' : n->digits[first]));
    pad(out, count, '0');
}

static void format_finite(sqlite3_str *out, const struct directive *d, char conversion,
                          const char *sign, double magnitude)
{
    const bool is_general = conversion == 'g' || conversion == 'G';
    int places = d->precision < 0 ? 6 : d->precision < PRECISION_MAX ? d->precision : PRECISION_MAX;
    bool has_exponent = conversion != 'f', has_point;
    /* %f rounds from 16 digits, so that 2.675 gives 2.68 although the double is slightly less. */
    struct decimal n = decimal_of(magnitude, d->exact || (has_exponent && places < DIGITS)
                                                 ? DIGITS_EXACT : DIGITS);
    char exponent[8] = "";
    int whole, size; /* whole: the index of the first digit after the point */

    if (is_general && places) places--;
    if (d->exact && has_exponent && places + 1 == REAL_DIGITS_MAX) n = decimal_as_sqlite(magnitude);
    round_to(&n, places + 1 + (has_exponent ? 0 : n.exponent));
    if (is_general && n.exponent >= -4 && n.exponent <= places) {
        has_exponent = false;
        places -= n.exponent;
    }
    whole = has_exponent ? 1 : n.exponent + 1;
    has_point = places || d->alternate || d->exact;
    if (has_point && (is_general ? !d->alternate : d->exact)) {
        const int needed = n.count && n.count > whole ? n.count - whole : 0;

        if (places > needed) places = needed;
        if (!places && d->exact) places = 1;
        has_point = places != 0;
    }
    if (has_exponent)
        (void)c_snprintf(exponent, sizeof exponent, "%c%+03d", conversion < 'a' ? 'E' : 'e',
                         n.exponent);
    size = (int)(strlen(sign) + strlen(exponent)) + (whole > 0 ? whole : 1) + has_point + places;
    if (!d->left && !d->zeros) pad(out, d->width - size, ' ');
    sqlite3_str_appendall(out, sign);
    if (!d->left && d->zeros) pad(out, d->width - size, '0');
    add_digits(out, &n, whole > 0 ? 0 : -1, whole > 0 ? whole : 1);
    pad(out, has_point, '.');
    add_digits(out, &n, whole, places);
    sqlite3_str_appendall(out, exponent);
    if (d->left) pad(out, d->width - size, ' ');
}

void shim_format_real(sqlite3_str *out, const struct directive *d, char conversion, double real)
{
    char sign[2] = "";
    int size;

    if (!isnan(real)) *sign = (char)(real < 0 ? '-' : d->sign);
    if (isfinite(real)) {
        format_finite(out, d, conversion, sign, signbit(real) ? -real : real);
        return;
    }
    size = 3 + (*sign != 0);
    if (!d->left) pad(out, d->width - size, ' ');
    sqlite3_str_appendall(out, sign);
    sqlite3_str_appendall(out, isnan(real) ? "NaN" : "Inf");
    if (d->left) pad(out, d->width - size, ' ');
}
