/* SPDX-License-Identifier: Apache-2.0 */
/* matview_counters.c: encodes and adds counter vectors, and converts aggregates to and from them */
#include "sql-lite-frontend/dml/matview/matview_counters.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/func/moving_aggregates.h"

/* A decimal has fixed-point limbs, and then a count of the terms for each number of places. */
enum { STATE_SLOTS = 2048, LIMB_DIGITS = 8, POINT_LIMB = 125, DECIMAL_LIMBS = 2 * POINT_LIMB };
static_assert(POINT_LIMB * LIMB_DIGITS == DECIMAL_MOST, "the limbs hold any decimal");

sdb_status sdb__matview_corrupt(void)
{
    return FAIL(SDB_CORRUPT, "a materialized view has a corrupt entry; run REFRESH MATERIALIZED "
                             "VIEW");
}

/* ---- vectors ------------------------------------------------------------------------------ */

bool sdb__counters_next(sdb_slice *vector, struct view_counter *out)
{
    const uint8_t *at = vector->data;
    size_t slot_size, value_size;
    uint64_t zigzag;

    if (!vector->size) return false;
    slot_size = sdb__varint_get(at, at + vector->size, &out->slot);
    value_size = slot_size ? sdb__varint_get(at + slot_size, at + vector->size, &zigzag) : 0;
    if (!value_size) return false;
    out->value = (int64_t)(zigzag >> 1 ^ (0 - (zigzag & 1)));
    *vector = (sdb_slice){at + slot_size + value_size, vector->size - slot_size - value_size};
    return true;
}

bool sdb__counters_are_valid(sdb_slice vector)
{
    struct view_counter counter;

    for (uint64_t least = 0; sdb__counters_next(&vector, &counter); least = counter.slot + 1)
        if (counter.slot < least || counter.slot > UINT32_MAX || !counter.value) return false;
    return !vector.size;
}

int64_t sdb__counters_rows(sdb_slice vector)
{
    struct view_counter first;

    return sdb__counters_next(&vector, &first) && first.slot == ROW_COUNT_SLOT ? first.value : 0;
}

sdb_status sdb__counters_put(const sdb_allocator *allocator, struct buffer *out, uint64_t slot,
                             int64_t value)
{
    uint8_t bytes[2 * VARINT_MAX];
    size_t size;

    if (!value) return SDB_OK;
    size = sdb__varint_put(bytes, slot);
    size += sdb__varint_put(bytes + size, (uint64_t)value << 1 ^ (value < 0 ? UINT64_MAX : 0));
    return sdb__buffer_append(allocator, out, bytes, size);
}

sdb_status sdb__counters_add(const sdb_allocator *allocator, struct buffer *out, sdb_slice left,
                             sdb_slice right)
{
    struct view_counter a = {0}, b = {0};
    bool has_a = sdb__counters_next(&left, &a), has_b = sdb__counters_next(&right, &b);

    while (has_a || has_b) {
        const uint64_t slot = !has_b || (has_a && a.slot < b.slot) ? a.slot : b.slot;
        uint64_t sum = 0;

        if (has_a && a.slot == slot) {
            sum += (uint64_t)a.value;
            has_a = sdb__counters_next(&left, &a);
        }
        if (has_b && b.slot == slot) {
            sum += (uint64_t)b.value;
            has_b = sdb__counters_next(&right, &b);
        }
        TRY(sdb__counters_put(allocator, out, slot, (int64_t)sum));
    }
    return SDB_OK;
}

static uint64_t first_slot(unsigned state)
{
    return ROW_COUNT_SLOT + 1 + (uint64_t)state * STATE_SLOTS;
}

/* The next counter of one state, with its slot counted from the state's first. */
static bool next_of_state(sdb_slice *vector, unsigned state, struct view_counter *out)
{
    do {
        if (!sdb__counters_next(vector, out)) return false;
    } while (out->slot < first_slot(state));
    out->slot -= first_slot(state);
    return out->slot < STATE_SLOTS;
}

/* ---- decimals ----------------------------------------------------------------------------- */

/* Like decimal_sum(), this skips a value that is not a decimal. */
static sdb_status put_decimal_term(struct arena *arena, struct buffer *out, uint64_t base,
                                   const struct value *value, int sign)
{
    static const int64_t powers[LIMB_DIGITS] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000};
    struct decimal term;
    struct value text;
    int64_t limb = 0;

    if (value->type == VALUE_BLOB) return SDB_OK;
    TRY(sdb__value_to_text(arena, value, &text));
    if (!sdb__decimal_read(text.data, text.size, &term)) return SDB_OK;
    for (unsigned i = term.count, position = DECIMAL_MOST - term.places; i--; position++) {
        limb += term.digits[i] * powers[position % LIMB_DIGITS];
        if (i && (position + 1) % LIMB_DIGITS) continue;
        TRY(sdb__counters_put(arena->allocator, out, base + position / LIMB_DIGITS,
                              (term.negative ? -limb : limb) * sign));
        limb = 0;
    }
    return sdb__counters_put(arena->allocator, out, base + DECIMAL_LIMBS + term.places, sign);
}

static sdb_status decimal_result(struct arena *arena, sdb_slice vector, unsigned state,
                                 struct value *out)
{
    struct decimal sum = {0}, limb;
    struct view_counter counter;
    char text[DECIMAL_TEXT];
    bool fits = true;
    int places = -1;

    while (next_of_state(&vector, state, &counter)) {
        if (counter.slot >= DECIMAL_LIMBS) {
            places = (int)counter.slot - DECIMAL_LIMBS;
            continue;
        }
        (void)snprintf(text, sizeof text, "%" PRId64 "e%d", counter.value,
                       ((int)counter.slot - POINT_LIMB) * LIMB_DIGITS);
        fits = fits && sdb__decimal_read(text, strlen(text), &limb) &&
               sdb__decimal_add(&sum, &limb, &sum);
    }
    if (places < 0) return SDB_OK;
    if (places > DECIMAL_MOST) return sdb__matview_corrupt();
    if (!fits || !sdb__decimal_fit(&sum, DECIMAL_MOST, (unsigned)places))
        return FAIL(SDB_LIMIT, "a decimal sum exceeds the limit of %d digits", DECIMAL_MOST);
    *out = value_text(text, sdb__decimal_write(&sum, text));
    return sdb__value_keep(arena, out);
}

/* ---- any state ---------------------------------------------------------------------------- */

sdb_status sdb__counters_put_value(struct arena *arena, struct buffer *out, enum state_kind kind,
                                   unsigned state, const struct value *value, int sign)
{
    const uint64_t base = first_slot(state);
    int64_t counters[SUM_COUNTERS];

    assert(sign == 1 || sign == -1);
    if (value->type == VALUE_NULL || kind == STATE_EXTREME) return SDB_OK;
    if (kind == STATE_COUNT) return sdb__counters_put(arena->allocator, out, base, sign);
    if (kind == STATE_DECIMAL) return put_decimal_term(arena, out, base, value, sign);
    sdb__sum_to_counters(value, counters);
    for (unsigned i = 0; i < SUM_COUNTERS; i++)
        if (counters[i])
            TRY(sdb__counters_put(arena->allocator, out, base + i, counters[i] * sign));
    return SDB_OK;
}

sdb_status sdb__counters_result(struct arena *arena, sdb_slice vector, enum state_kind kind,
                                unsigned state, unsigned result, struct value *out)
{
    int64_t counters[SUM_COUNTERS] = {0};
    struct view_counter counter;

    assert(kind != STATE_EXTREME && result < STATE_RESULTS);
    *out = value_null();
    if (kind == STATE_DECIMAL) return decimal_result(arena, vector, state, out);
    while (next_of_state(&vector, state, &counter)) {
        if (counter.slot >= SUM_COUNTERS) return sdb__matview_corrupt();
        counters[counter.slot] = counter.value;
    }
    if (kind == STATE_SUM) return sdb__sum_of_counters(counters, (enum sum_outcome)result, out);
    *out = value_int(counters[0]);
    return SDB_OK;
}
