/* SPDX-License-Identifier: Apache-2.0 */
/* doc_number.c: arithmetic, rounding and formatting across int, long, double and decimal. */
#include "index/document/value/doc_number.h"

#include <math.h>
#include <stdio.h>

#include "engine/base/c_locale.h"
#include "engine/value/digits.h"
#include "engine/value/real_text.h"

enum { DOUBLE_DIGITS = 15 }; /* that a double keeps when it meets a decimal */

doc_ref sdb__number_of_integer(struct doc_number *to, int64_t value)
{
    const uint64_t magnitude = (uint64_t)(value < 0 ? ~value : value);

    number_of_int64(to, TAG_LONG, value); /* little-endian, so shorter forms are its prefixes */
    if (value >= 0 && value < TAG_NULL - TAG_SMALL_INT)
        to->bytes[0] = (uint8_t)(TAG_SMALL_INT + value);
    else if (magnitude <= INT32_MAX)
        to->bytes[0] = (uint8_t)(TAG_INT8 + (magnitude > 0x7f) + (magnitude > 0x7fff) +
                                 (magnitude > 0x7fffff));
    return to->bytes;
}

double sdb__doc_double(doc_ref v)
{
    char text[DOC_NUMBER_TEXT];
    uint64_t bits;
    double real;

    if (*v == TAG_DECIMAL) {
        sdb__dec_text(sdb__dec_of(v, 0), text);
        return c_strtod(text, NULL);
    }
    if (*v != TAG_DOUBLE) return (double)doc_integer(v);
    bits = get_u64(v + 1);
    memcpy(&real, &bits, sizeof real);
    return real;
}

bool sdb__number_is_zero(doc_ref v)
{
    struct dec d;

    if (*v != TAG_DECIMAL) return sdb__doc_double(v) == 0;
    d = sdb__dec_of(v, 0);
    return d.kind == DEC_FINITE && !d.coefficient;
}

bool sdb__number_is_nan(doc_ref v)
{
    if (doc_type(v) == DOC_DECIMAL) return sdb__dec_of(v, 0).kind == DEC_NAN;
    return doc_type(v) == DOC_DOUBLE && isnan(sdb__doc_double(v));
}

static bool integer_of_dec(struct dec d, int64_t *out)
{
    d = sdb__dec_round(d, 0, ROUND_TO_ZERO);
    if (d.kind != DEC_FINITE || d.coefficient > (uint64_t)INT64_MAX + d.is_negative) return false;
    *out = (int64_t)(d.is_negative ? 0 - (uint64_t)d.coefficient : (uint64_t)d.coefficient);
    return true;
}

bool sdb__number_truncate(doc_ref v, int64_t *out)
{
    double real;

    if (doc_is_integer(v)) {
        *out = doc_integer(v);
        return true;
    }
    if (doc_type(v) == DOC_DECIMAL) return integer_of_dec(sdb__dec_of(v, 0), out);
    if (doc_type(v) != DOC_DOUBLE) return false;
    real = sdb__doc_double(v);
    if (!(real >= -0x1p63 && real < 0x1p63)) return false;
    *out = (int64_t)real;
    return true;
}

bool sdb__number_exact(doc_ref v, int64_t *out)
{
    if (!sdb__number_truncate(v, out)) return false;
    if (*v == TAG_DECIMAL)
        return !sdb__dec_arith(ARITH_MODULO, sdb__dec_of(v, 0), (struct dec){.coefficient = 1})
                    .coefficient;
    return *v != TAG_DOUBLE || (double)*out == sdb__doc_double(v);
}

/* Returns false on overflow. */
static bool integer_arith(enum doc_arith op, int64_t a, int64_t b, int64_t *out)
{
    switch (op) {
    case ARITH_ADD: return !__builtin_add_overflow(a, b, out);
    case ARITH_SUBTRACT: return !__builtin_sub_overflow(a, b, out);
    case ARITH_MULTIPLY: return !__builtin_mul_overflow(a, b, out);
    case ARITH_MODULO: *out = b == -1 || !b ? 0 : a % b; return true;
    default: return false;
    }
}

static doc_ref integer_like(struct doc_number *to, bool is_long, int64_t value)
{
    return is_long ? number_of_int64(to, TAG_LONG, value) : sdb__number_of_integer(to, value);
}

doc_ref sdb__number_arith(struct doc_number *to, enum doc_arith op, doc_ref a, doc_ref b)
{
    int64_t whole;
    double x, y;

    if (*a == TAG_DECIMAL || *b == TAG_DECIMAL)
        return sdb__dec_encode(to, sdb__dec_arith(op, sdb__dec_of(a, DOUBLE_DIGITS),
                                                  sdb__dec_of(b, DOUBLE_DIGITS)));
    if (*a != TAG_DOUBLE && *b != TAG_DOUBLE &&
        integer_arith(op, doc_integer(a), doc_integer(b), &whole))
        return integer_like(to, *a == TAG_LONG || *b == TAG_LONG, whole);
    x = sdb__doc_double(a);
    y = sdb__doc_double(b);
    switch (op) {
    case ARITH_ADD: return number_of_double(to, x + y);
    case ARITH_SUBTRACT: return number_of_double(to, x - y);
    case ARITH_MULTIPLY: return number_of_double(to, x * y);
    case ARITH_DIVIDE: return number_of_double(to, x / y);
    default: return number_of_double(to, fmod(x, y));
    }
}

doc_ref sdb__number_round(struct doc_number *to, doc_ref v, int places, enum doc_rounding mode)
{
    struct doc_number rounded;
    struct dec d;
    int64_t whole;

    if (*v == TAG_DOUBLE && !places) {
        const double x = sdb__doc_double(v);

        return number_of_double(to, mode == ROUND_FLOOR     ? floor(x)
                                    : mode == ROUND_CEILING ? ceil(x)
                                    : mode == ROUND_TO_ZERO ? trunc(x) : x - remainder(x, 1));
    }
    if (doc_is_integer(v) && places >= 0) return integer_like(to, *v == TAG_LONG, doc_integer(v));
    d = sdb__dec_round(sdb__dec_of(v, DEC_DIGITS), places, mode);
    if (*v == TAG_DECIMAL) return sdb__dec_encode(to, d);
    if (*v != TAG_DOUBLE && integer_of_dec(d, &whole))
        return integer_like(to, *v == TAG_LONG, whole);
    return number_of_double(to, sdb__doc_double(sdb__dec_encode(&rounded, d)));
}

static size_t double_text(double x, char to[DOC_NUMBER_TEXT])
{
    if (isfinite(x)) return real_write_shortest(to, x, NOTATION_PRINTF);
    return (size_t)snprintf(to, DOC_NUMBER_TEXT, isnan(x) ? "NaN"
                                                 : x < 0  ? "-Infinity" : "Infinity");
}

static size_t integer_text(int64_t n, char to[DOC_NUMBER_TEXT])
{
    char digits[ASCII_INTEGER_MAX], *const end = digits + sizeof digits;
    const char *at = ascii_format_integer(n, end);

    memcpy(to, at, (size_t)(end - at));
    to[end - at] = '\0';
    return (size_t)(end - at);
}

size_t sdb__number_text(doc_ref v, char to[DOC_NUMBER_TEXT])
{
    int64_t n;

    if (*v == TAG_DECIMAL) return sdb__dec_text(sdb__dec_of(v, 0), to);
    if (*v == TAG_DOUBLE) return double_text(sdb__doc_double(v), to);
    n = doc_integer(v);
    if (n >= 0 && n < 10) {
        to[0] = (char)('0' + n);
        to[1] = '\0';
        return 1;
    }
    return integer_text(n, to);
}
