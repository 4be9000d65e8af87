/* SPDX-License-Identifier: Apache-2.0 */
/*
 * accumulator_decimal.c: the exact sum of decimals, in a 128-bit integer.
 *
 * What that cannot hold, such as a number of 40 digits, is summed digit by digit beside it. The
 * result has the most places of any value.
 */
#include "engine/base/decimal.h"
#include "engine/base/status.h"
#include "engine/batch/accumulator.h"

__extension__ typedef __int128 wide_int __attribute__((aligned(8)));

/* Below this, a sum still has room for 2^60 rows of 64 bits. */
#define WIDE_LIMIT ((wide_int)1 << 125)

/* The sum is units / 10^scale + rest. */
struct decimal_sum {
    wide_int units;
    struct decimal *rest; /* may be NULL */
    uint8_t scale;
    bool has_rows;
};

static bool is_below(wide_int n, wide_int limit) { return n > -limit && n < limit; }

static void units_to_decimal(wide_int units, unsigned scale, struct decimal *out)
{
    uint8_t digits[40];
    unsigned count = 0;

    out->negative = units < 0;
    for (; units; units /= 10) digits[count++] = (uint8_t)(units < 0 ? -(units % 10) : units % 10);
    out->places = scale;
    out->count = count;
    for (unsigned i = 0; i < count; i++) out->digits[i] = digits[count - 1 - i];
}

static sdb_status add_decimals(const struct decimal *a, const struct decimal *b,
                               struct decimal *out)
{
    if (sdb__decimal_add(a, b, out)) return SDB_OK;
    return FAIL(SDB_LIMIT, "decimal_sum(): decimal exceeds the limit of %d digits", DECIMAL_MOST);
}

/* With `is_shared`, another state may point to sum->rest, which must then stay as it is. */
static sdb_status add_to_rest(struct decimal_sum *sum, struct arena *arena, bool is_shared,
                              const struct decimal *d)
{
    const struct decimal *old = sum->rest;

    if (!old || is_shared) sum->rest = sdb__arena_alloc(arena, sizeof *sum->rest);
    if (!sum->rest) return SDB_NOMEM;
    sum->has_rows = true;
    if (old) return add_decimals(old, d, sum->rest);
    *sum->rest = *d;
    return SDB_OK;
}

static sdb_status add_units(struct decimal_sum *sum, struct arena *arena, bool is_shared,
                            wide_int units, unsigned scale)
{
    struct decimal d;

    assert(scale <= VECTOR_SCALE_MAX);
    if (scale > sum->scale && is_below(sum->units, INT64_MAX)) {
        sum->units *= sdb__powers_of_ten[scale - sum->scale];
        sum->scale = (uint8_t)scale;
    } else if (scale < sum->scale && is_below(units, INT64_MAX)) {
        units *= sdb__powers_of_ten[sum->scale - scale];
        scale = sum->scale;
    }
    if (scale == sum->scale && is_below(units, WIDE_LIMIT) && is_below(sum->units, WIDE_LIMIT)) {
        sum->units += units;
        sum->has_rows = true;
        return SDB_OK;
    }
    units_to_decimal(units, scale, &d);
    return add_to_rest(sum, arena, is_shared, &d);
}

/* A value that is no decimal is skipped. A real is the decimal that it is written as. */
static sdb_status add_any_value(struct decimal_sum *sum, const struct accumulator_input *in,
                                unsigned row)
{
    struct arena *arena = in->context.arena, texts = {.allocator = arena->allocator};
    uint8_t room[VECTOR_TEXT_MAX];
    const struct value v = sdb__vector_get(in->args, row, room);
    struct value text;
    struct decimal d;
    sdb_status status;
    uint32_t forms;
    int64_t units;

    if (v.type == VALUE_BLOB) return SDB_OK;
    if (v.type == VALUE_INT) return add_units(sum, arena, false, v.i, 0);
    status = sdb__value_to_text(&texts, &v, &text);
    forms = status == SDB_OK ? sdb__vector_forms(VECTOR_DECIMAL, text.data, text.size, &units) : 0;
    if (forms)
        status = add_units(sum, arena, false, units, (unsigned)__builtin_ctz(forms));
    else if (status == SDB_OK && sdb__decimal_read(text.data, text.size, &d))
        status = add_to_rest(sum, arena, false, &d);
    sdb__arena_done(&texts);
    return status;
}

static bool has_units(const struct vector *v)
{
    return v->type == VECTOR_DECIMAL || v->type == VECTOR_INT;
}

static sdb_status decimal_sum_all(const struct accumulator *a, const struct accumulator_input *in,
                                  uint8_t *state)
{
    const struct selection s = in->selection;
    struct split_sum parts;

    if (!has_units(in->args)) {
        for (unsigned i = 0; i < s.count; i++)
            TRY(add_any_value(state_of(a, state), in, s.rows[i]));
        return SDB_OK;
    }
    parts = sdb__sum_ints(in->args->ints, s);
    return add_units(state_of(a, state), in->context.arena, false,
                     (wide_int)parts.high * (INT64_C(1) << 32) + parts.low, in->args->scale);
}

static sdb_status decimal_sum_each(const struct accumulator *a, const struct accumulator_input *in,
                                   uint8_t *const *states)
{
    const struct selection s = in->selection;
    const struct vector v = *in->args;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        struct decimal_sum *sum = state_of(a, states[row]);

        if (SELDOM(!has_units(&v)))
            TRY(add_any_value(sum, in, row));
        else if (SELDOM(sum->scale != v.scale || !sum->has_rows))
            TRY(add_units(sum, in->context.arena, false, v.ints[row], v.scale));
        else
            sum->units += v.ints[row];
    }
    return SDB_OK;
}

static sdb_status combine_decimal_sums(const struct accumulator *a, struct arena *arena,
                                       uint8_t *into, const uint8_t *from)
{
    const struct decimal_sum *other = const_state_of(a, from);
    struct decimal_sum *sum = state_of(a, into);

    if (other->rest) TRY(add_to_rest(sum, arena, true, other->rest));
    return other->has_rows ? add_units(sum, arena, true, other->units, other->scale) : SDB_OK;
}

static sdb_status decimal_sum_result(const struct accumulator *a,
                                     const struct accumulator_context *context, uint8_t *state,
                                     struct value *out)
{
    const struct decimal_sum *sum = state_of(a, state);
    char text[DECIMAL_TEXT];
    struct decimal d;

    *out = value_null();
    if (!sum->has_rows) return SDB_OK;
    if (!sum->rest && is_below(sum->units, sdb__powers_of_ten[VECTOR_SCALE_MAX])) {
        *out = cell_of_int(&(struct vector){.type = VECTOR_DECIMAL, .scale = sum->scale},
                           (int64_t)sum->units);
        return SDB_OK;
    }
    units_to_decimal(sum->units, sum->scale, &d);
    if (sum->rest) TRY(add_decimals(&d, sum->rest, &d));
    *out = value_text(text, sdb__decimal_write(&d, text));
    return sdb__value_keep(context->arena, out);
}

const struct accumulator_kind sdb__accumulate_decimal_sum = {
    sizeof(struct decimal_sum), 1, decimal_sum_all, decimal_sum_each, combine_decimal_sums,
    decimal_sum_result};
