/* SPDX-License-Identifier: Apache-2.0 */
/*
 * decimal.c
 *
 * Power p of a number is its digit that counts 10^p: -places is the last one's.
 */
#include "engine/base/decimal.h"

#include <string.h>

/* The powers of its digits are from -places to below this. */
static int top_of(const struct decimal *d) { return (int)d->count - (int)d->places; }

static int digit_at(const struct decimal *d, int power)
{
    int i = top_of(d) - 1 - power;

    return i >= 0 && i < (int)d->count ? d->digits[i] : 0;
}

/* Without zeros in front. */
static void settle(struct decimal *d)
{
    unsigned zeros = 0;

    while (zeros < d->count && !d->digits[zeros]) zeros++;
    d->count -= zeros;
    memmove(d->digits, d->digits + zeros, d->count);
    d->negative = d->negative && d->count;
}

/* ---- text --------------------------------------------------------------------------------- */

/* The digits from *at on, behind those that are there; false: there are too many. */
static bool take_digits(const uint8_t **at, const uint8_t *end, struct decimal *d, bool *out_any)
{
    for (; *at < end && **at >= '0' && **at <= '9'; ++*at) {
        *out_any = true;
        if (!d->count && **at == '0') continue;
        if (d->count == DECIMAL_MOST) return false;
        d->digits[d->count++] = (uint8_t)(**at - '0');
    }
    return true;
}

/* What stands behind e; false: it is none, or moves the point too far. */
static bool take_exponent(const uint8_t *at, const uint8_t *end, int *out)
{
    bool negative = at < end && *at == '-';

    if (at < end && (*at == '-' || *at == '+')) at++;
    if (at == end) return false;
    for (*out = 0; at < end; at++) {
        if (*at < '0' || *at > '9' || *out > 10 * DECIMAL_MOST) return false;
        *out = *out * 10 + *at - '0';
    }
    if (negative) *out = -*out;
    return true;
}

bool sdb__decimal_read(const void *text, size_t size, struct decimal *out)
{
    const uint8_t *at = text, *end = size ? at + size : at, *point;
    int exponent = 0, places;
    bool any = false;

    out->count = 0;
    out->negative = at < end && *at == '-';
    if (at < end && (*at == '-' || *at == '+')) at++;
    if (!take_digits(&at, end, out, &any)) return false;
    point = at;
    if (at < end && *at == '.') {
        point = ++at;
        if (!take_digits(&at, end, out, &any)) return false;
    }
    if (!any || at - point > DECIMAL_MOST) return false;
    places = (int)(at - point);
    if (at < end && (*at | 0x20) == 'e') {
        if (!take_exponent(at + 1, end, &exponent)) return false;
        at = end;
    }
    places -= exponent;
    if (at != end || places > DECIMAL_MOST) return false;
    if (!out->count && places < 0) places = 0;
    for (; places < 0; places++) {
        if (out->count == DECIMAL_MOST) return false;
        out->digits[out->count++] = 0;
    }
    out->places = (unsigned)places;
    out->negative = out->negative && out->count;
    return true;
}

size_t sdb__decimal_write(const struct decimal *d, char to[DECIMAL_TEXT])
{
    int power = top_of(d) > 1 ? top_of(d) - 1 : 0;
    size_t size = 0;

    if (d->negative) to[size++] = '-';
    for (; power >= -(int)d->places; power--) {
        if (power == -1) to[size++] = '.';
        to[size++] = (char)('0' + digit_at(d, power));
    }
    return size;
}

/* ---- order -------------------------------------------------------------------------------- */

static int compare_sizes(const struct decimal *a, const struct decimal *b)
{
    int power = top_of(a) > top_of(b) ? top_of(a) : top_of(b);
    int last = -(int)(a->places > b->places ? a->places : b->places), order = 0;

    while (!order && --power >= last) order = digit_at(a, power) - digit_at(b, power);
    return order;
}

int sdb__decimal_compare(const struct decimal *a, const struct decimal *b)
{
    if (a->negative != b->negative) return a->negative ? -1 : 1;
    return a->negative ? compare_sizes(b, a) : compare_sizes(a, b);
}

size_t sdb__decimal_key(const struct decimal *d, uint8_t to[DECIMAL_KEY])
{
    unsigned top = (unsigned)(top_of(d) + 0x4000);
    int last = -(int)d->places;
    size_t size = 1;

    to[0] = 0xf9;
    if (!d->count) return size;
    to[0] = d->negative ? 0xf8 : 0xfa;
    to[size++] = (uint8_t)(top >> 8);
    to[size++] = (uint8_t)top;
    while (!digit_at(d, last)) last++; /* 1.50 is 1.5 */
    for (int power = top_of(d) - 1; power >= last; power -= 2) /* two a byte, none of them 0 */
        to[size++] = (uint8_t)(1 + 10 * digit_at(d, power) + digit_at(d, power - 1));
    if (!d->negative) return size;
    for (size_t i = 1; i < size; i++) to[i] = (uint8_t)~to[i];
    to[size++] = 0xff; /* of two that begin alike the longer one is less */
    return size;
}

/* ---- arithmetic --------------------------------------------------------------------------- */

/* a + b or a - b, of their sizes; the first is not the smaller one then. */
static bool combine(const struct decimal *a, const struct decimal *b, bool minus,
                    struct decimal *out)
{
    int top = (top_of(a) > top_of(b) ? top_of(a) : top_of(b)) + 1, carry = 0;
    struct decimal sum = {.places = a->places > b->places ? a->places : b->places};
    int count = top + (int)sum.places;

    if (count > DECIMAL_MOST + 1) return false;
    if (count > DECIMAL_MOST) { /* there is room if nothing is carried over */
        count--;
        top--;
    }
    sum.count = (unsigned)count;
    for (int i = count - 1, power = -(int)sum.places; i >= 0; i--, power++) {
        int digit = digit_at(a, power) + (minus ? -digit_at(b, power) : digit_at(b, power)) + carry;

        carry = digit < 0 ? -1 : digit > 9;
        sum.digits[i] = (uint8_t)(digit - 10 * carry);
    }
    if (carry) return false;
    sum.negative = a->negative;
    settle(&sum);
    *out = sum;
    return true;
}

bool sdb__decimal_add(const struct decimal *a, const struct decimal *b, struct decimal *out)
{
    if (a->negative == b->negative || !b->count) return combine(a, b, false, out);
    if (!a->count) return combine(b, a, false, out);
    return compare_sizes(a, b) >= 0 ? combine(a, b, true, out) : combine(b, a, true, out);
}

bool sdb__decimal_multiply(const struct decimal *a, const struct decimal *b, struct decimal *out)
{
    uint32_t sums[DECIMAL_MOST] = {0}; /* of products: at most 81,000 and what is carried */
    struct decimal product = {.negative = a->negative != b->negative,
                              .places = a->places + b->places, .count = a->count + b->count};
    uint32_t carry = 0;

    if (!a->count || !b->count) product.count = 0;
    if (product.places > DECIMAL_MOST || product.count > DECIMAL_MOST) return false;
    for (unsigned i = 0; i < a->count && product.count; i++)
        for (unsigned k = 0; k < b->count; k++)
            sums[i + k + 1] += (uint32_t)a->digits[i] * b->digits[k];
    for (unsigned i = product.count; i-- > 0; carry = sums[i] / 10) {
        sums[i] += carry;
        product.digits[i] = (uint8_t)(sums[i] % 10);
    }
    settle(&product);
    *out = product;
    return true;
}

bool sdb__decimal_fit(struct decimal *d, unsigned precision, unsigned places)
{
    for (; d->places > places; d->places--, d->count -= d->count > 0)
        if (d->count && d->digits[d->count - 1]) return false;
    for (; d->places < places; d->places++)
        if (d->count && d->count < DECIMAL_MOST) d->digits[d->count++] = 0;
    return d->count <= precision;
}
