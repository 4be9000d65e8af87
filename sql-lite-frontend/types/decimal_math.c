/* SPDX-License-Identifier: Apache-2.0 */
/* decimal_math.c: rounding and remainders, digit by digit. */
#include "sql-lite-frontend/types/decimal_math.h"

#include <assert.h>
#include <string.h>

static bool append_zero_digits(struct decimal *d, unsigned count)
{
    if (!d->count) return true;
    if (d->count + count > DECIMAL_MOST) return false;
    memset(d->digits + d->count, 0, count);
    d->count += count;
    return true;
}

/* Drops the last digits, and rounds the others as an integer. */
static void round_off_digits(struct decimal *d, unsigned dropped, enum decimal_rounding rounding)
{
    unsigned at = d->count > dropped ? d->count - dropped : 0;
    bool carries = rounding == DECIMAL_HALF_UP && d->count >= dropped && d->digits[at] >= 5;

    if (rounding == (d->negative ? DECIMAL_FLOOR : DECIMAL_CEILING))
        for (unsigned i = at; i < d->count; i++) carries = carries || d->digits[i];
    d->count = at;
    while (carries && at--) {
        carries = d->digits[at] == 9;
        d->digits[at] = (uint8_t)((d->digits[at] + 1) % 10);
    }
    if (carries) {
        d->digits[d->count++] = 0;
        d->digits[0] = 1;
    }
    d->negative = d->negative && d->count;
}

bool sdb__decimal_rescale(struct decimal *d, int places, enum decimal_rounding rounding)
{
    const int added = places - (int)d->places;

    assert(places <= DECIMAL_MOST && places >= -2 * DECIMAL_MOST);
    d->places = places > 0 ? (unsigned)places : 0;
    if (added >= 0) return append_zero_digits(d, (unsigned)added);
    round_off_digits(d, (unsigned)-added, rounding);
    return places >= 0 || append_zero_digits(d, (unsigned)-places);
}

/* Long division: subtracts the divisor times each power of 10, from the highest down. */
bool sdb__decimal_remainder(struct decimal *d, const struct decimal *divisor)
{
    const int places = (int)(d->places > divisor->places ? d->places : divisor->places);
    struct decimal step = *divisor;
    unsigned digits;

    assert(divisor->count);
    if (!sdb__decimal_rescale(d, places, DECIMAL_TRUNCATE) ||
        !sdb__decimal_rescale(&step, places, DECIMAL_TRUNCATE))
        return false;
    digits = step.count;
    step.negative = !d->negative;
    if (d->count > digits && !append_zero_digits(&step, d->count - digits)) return false;
    for (; step.count >= digits; step.count--)
        while (d->count > step.count ||
               (d->count == step.count && memcmp(d->digits, step.digits, d->count) >= 0))
            if (!sdb__decimal_add(d, &step, d)) return false;
    return true;
}
