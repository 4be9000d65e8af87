/* SPDX-License-Identifier: Apache-2.0 */
/*
 * decimal.h: numbers as people write them, "-12.50": exact, of up to a thousand digits.
 *
 * Nothing is rounded: what has too many digits is refused. Costs: a call copies the digits, one a
 * byte; products take time by the digits of one times those of the other.
 * Not here: division.
 */
#ifndef SDB_ENGINE_BASE_DECIMAL_H
#define SDB_ENGINE_BASE_DECIMAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    DECIMAL_MOST = 1000,                /* digits, and places behind the point */
    DECIMAL_TEXT = 2 * DECIMAL_MOST + 4, /* room for one as text */
    DECIMAL_KEY = DECIMAL_MOST / 2 + 8  /* room for one as a key */
};

/* `digits`, each 0 to 9, the first one not 0, over 10^places. */
struct decimal {
    bool negative; /* not zero, which has no digits */
    unsigned places, count;
    uint8_t digits[DECIMAL_MOST];
};

/* [+-]digits[.digits][e[+-]digits], and nothing else. False: it is none, or too long. */
bool sdb__decimal_read(const void *text, size_t size, struct decimal *out);
/* With all its places. Returns the size. */
size_t sdb__decimal_write(const struct decimal *d, char to[DECIMAL_TEXT]);
/* Gives it exactly `places` places. False: that would round it, or exceed `precision` digits. */
bool sdb__decimal_fit(struct decimal *d, unsigned precision, unsigned places);
/* Below 0, 0, above 0. */
int sdb__decimal_compare(const struct decimal *a, const struct decimal *b);
/* False: the outcome has too many digits. `out` may be one of them. */
bool sdb__decimal_add(const struct decimal *a, const struct decimal *b, struct decimal *out);
bool sdb__decimal_multiply(const struct decimal *a, const struct decimal *b, struct decimal *out);
/*
 * Bytes that memcmp orders as the numbers are; equal ones have the same, whatever their places.
 * They begin with one that no UTF-8 has. Returns the size.
 */
size_t sdb__decimal_key(const struct decimal *d, uint8_t to[DECIMAL_KEY]);

#endif
