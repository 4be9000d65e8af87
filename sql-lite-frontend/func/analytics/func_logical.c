/* SPDX-License-Identifier: Apache-2.0 */
/* func_logical.c: aggregates of truth values and of bits. */
#include "sql-lite-frontend/func/analytics/analytics.h"

struct bit_totals {
    int64_t rows, nonzero;
    int64_t ones, zeros, odd; /* the bits that were set, clear, and set an odd number of times */
};

static void merge_bit_totals(void *state, const void *other)
{
    struct bit_totals *a = state;
    const struct bit_totals *b = other;

    *a = (struct bit_totals){a->rows + b->rows, a->nonzero + b->nonzero, a->ones | b->ones,
                             a->zeros | b->zeros, a->odd ^ b->odd};
}

static sdb_status step_bits(STEP_PARAMS)
{
    int64_t x;

    if (args_have_null(args, count)) return SDB_OK;
    TRY(sdb__arg_integer(call, args[0], &x));
    merge_bit_totals(state, &(struct bit_totals){1, x != 0, x, ~x, x});
    return SDB_OK;
}

static sdb_status step_truths(STEP_PARAMS)
{
    struct value v = *args[0];

    if (v.type == VALUE_NULL) return SDB_OK;
    if (v.type != VALUE_INT)
        TRY(sdb__typed_cast(call->arena, strict_of(STRICT_NONE), strict_of(STRICT_BOOLEAN), &v));
    merge_bit_totals(state, &(struct bit_totals){.rows = 1, .nonzero = v.i != 0});
    return SDB_OK;
}

#define BIT_RESULT(name, formula)                                                                  \
    static sdb_status name(FINISH_PARAMS)                                                          \
    {                                                                                              \
        const struct bit_totals *t = state;                                                        \
                                                                                                   \
        if (t->rows) *out = value_int(formula);                                                    \
        return SDB_OK;                                                                             \
    }

BIT_RESULT(finish_bool_and, t->nonzero == t->rows)
BIT_RESULT(finish_bool_or, t->nonzero != 0)
BIT_RESULT(finish_count_if, t->nonzero)
BIT_RESULT(finish_bit_and, ~t->zeros)
BIT_RESULT(finish_bit_or, t->ones)
BIT_RESULT(finish_bit_xor, t->odd)

#define OF_BITS(word, step, finish, type)                                                          \
    {PURE_AGGREGATE(word, 1, step, finish, struct bit_totals, type), .merge = merge_bit_totals}

const struct function sdb__functions_logical[] = {
    OF_BITS("bit_and", step_bits, finish_bit_and, STRICT_INTEGER),
    OF_BITS("bit_or", step_bits, finish_bit_or, STRICT_INTEGER),
    OF_BITS("bit_xor", step_bits, finish_bit_xor, STRICT_INTEGER),
    OF_BITS("bool_and", step_truths, finish_bool_and, STRICT_BOOLEAN),
    OF_BITS("bool_or", step_truths, finish_bool_or, STRICT_BOOLEAN),
    OF_BITS("count_if", step_truths, finish_count_if, STRICT_INTEGER),
    OF_BITS("every", step_truths, finish_bool_and, STRICT_BOOLEAN),
    {.name = NULL},
};
