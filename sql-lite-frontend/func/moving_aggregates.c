/* SPDX-License-Identifier: Apache-2.0 */
/*
 * moving_aggregates.c: count, sum, total, avg and decimal_sum over a moving frame.
 *
 * Subtracting from a floating-point sum is inexact: after 1e100 has passed through it, the small
 * values beside it are lost. So real numbers go into a fixed-point accumulator that spans the whole
 * range of a double (a Kulisch accumulator), and each result is rounded once. Integers are summed
 * modulo 2^64 with a count of the carries, so only a frame whose own sum is too large overflows.
 * Cost: constant memory; time for each result grows with the range of the exponents seen.
 */
#include "sql-lite-frontend/func/moving_aggregates.h"

#include <math.h>

#include "engine/base/decimal.h"
#include "engine/base/status.h"

static sdb_status change_count(const struct call *call, void *state,
                               const struct value *const *args, unsigned count, int sign)
{
    (void)call;
    if (count == 0 || args[0]->type != VALUE_NULL) *(int64_t *)state += sign;
    return SDB_OK;
}

static sdb_status value_count(const struct call *call, void *state, struct value *out)
{
    (void)call;
    *out = value_int(*(const int64_t *)state);
    return SDB_OK;
}

/* ---- an exact sum of doubles -------------------------------------------------------------- */

enum {
    UNIT_BIT = 1074,     /* bit 0 has the value of the smallest subnormal, 2^-1074 */
    LIMB_BITS = 32,
    LIMBS = 70,          /* 2098 bits for a double, and room for carries */
    TERMS_MAX = 1 << 30  /* a limb has room for this many digits without carrying */
};

/* Limb i counts multiples of 2^(32 i - 1074). Limbs outside [low, high) are zero. */
struct fixed_sum {
    int64_t limbs[LIMBS];
    unsigned low, high;
};

/* Adds sign * magnitude * 2^(bit - 1074). */
static void add_bits(struct fixed_sum *sum, uint64_t magnitude, unsigned bit, int sign)
{
    const unsigned at = bit / LIMB_BITS, shift = bit % LIMB_BITS;
    const uint64_t upper = magnitude >> (LIMB_BITS - shift);

    if (!magnitude) return;
    sum->limbs[at] += sign * (int64_t)((magnitude << shift) & UINT32_MAX);
    sum->limbs[at + 1] += sign * (int64_t)(upper & UINT32_MAX);
    sum->limbs[at + 2] += sign * (int64_t)(upper >> LIMB_BITS);
    if (!sum->high || at < sum->low) sum->low = at;
    if (at + 3 > sum->high) sum->high = at + 3;
}

static void add_double(struct fixed_sum *sum, double x, int sign)
{
    const uint64_t implicit = UINT64_C(1) << 52;
    unsigned exponent;
    uint64_t bits;

    memcpy(&bits, &x, sizeof bits);
    exponent = (unsigned)(bits >> 52) & 0x7ffU;
    add_bits(sum, (bits & (implicit - 1)) | (exponent ? implicit : 0), exponent ? exponent - 1 : 0,
             x < 0 ? -sign : sign);
}

static void add_integer(struct fixed_sum *sum, int64_t x, int sign)
{
    add_bits(sum, x < 0 ? 0 - (uint64_t)x : (uint64_t)x, UNIT_BIT, x < 0 ? -sign : sign);
}

/* Writes the base 2^32 digits of sign * sum, up to digits[high]. Returns whether it is negative. */
static bool carry_digits(const struct fixed_sum *sum, int sign, uint32_t *digits)
{
    int64_t carry = 0;

    for (unsigned i = sum->low; i <= sum->high; i++) {
        carry += sign * sum->limbs[i];
        digits[i] = (uint32_t)carry;
        carry = (carry - digits[i]) / (INT64_C(1) << LIMB_BITS);
    }
    return carry < 0;
}

/* The nearest double; ties go to even. */
static double round_sum(const struct fixed_sum *sum)
{
    uint32_t room[LIMBS + 2] = {0}, *digits = room + 2;
    const int sign = carry_digits(sum, 1, digits) ? -1 : 1;
    int top = (int)sum->high, shift;
    uint64_t leading, rest;

    if (sign < 0) (void)carry_digits(sum, -1, digits);
    while (top > (int)sum->low && !digits[top]) top--;
    if (!digits[top]) return 0;
    shift = __builtin_clz(digits[top]);
    rest = (uint64_t)digits[top - 2] << shift;
    leading = ((uint64_t)digits[top] << LIMB_BITS | digits[top - 1]) << shift | rest >> LIMB_BITS;
    rest &= UINT32_MAX;
    for (int i = (int)sum->low; i < top - 2; i++) rest |= digits[i];
    /* The conversion rounds 64 bits to 53. The lowest one stands for all that follow. */
    return sign * ldexp((double)(leading | (rest != 0)), LIMB_BITS * (top - 1) - shift - UNIT_BIT);
}

/* ---- sum, total and avg ------------------------------------------------------------------- */

struct moving_sum {
    struct fixed_sum finite;    /* integers too */
    int64_t integers, carries;  /* the integers add up to integers + carries * 2^64 */
    int64_t rows, reals, infinities[2]; /* counts; infinities[1] counts the negative ones */
};

static sdb_status change_sum(const struct call *call, void *state, const struct value *const *args,
                             unsigned count, int sign)
{
    struct moving_sum *s = state;
    struct value x;

    (void)call;
    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    s->rows += sign;
    if (s->rows > TERMS_MAX) return SDB_END;
    x = sdb__sum_operand(args[0]);
    if (x.type == VALUE_INT) {
        if (sign > 0 ? __builtin_add_overflow(s->integers, x.i, &s->integers)
                     : __builtin_sub_overflow(s->integers, x.i, &s->integers))
            s->carries += x.i < 0 ? -sign : sign;
        add_integer(&s->finite, x.i, sign);
        return SDB_OK;
    }
    s->reals += sign;
    if (isinf(x.r))
        s->infinities[x.r < 0] += sign;
    else
        add_double(&s->finite, x.r, sign);
    return SDB_OK;
}

static double total_of(const struct moving_sum *s)
{
    if (s->infinities[0]) return s->infinities[1] ? (double)NAN : HUGE_VAL;
    if (s->infinities[1]) return -HUGE_VAL;
    return s->reals || s->carries ? round_sum(&s->finite) : (double)s->integers;
}

static sdb_status value_sum(const struct call *call, void *state, struct value *out)
{
    const struct moving_sum *s = state;

    (void)call;
    if (s->carries && !s->reals) return FAIL(SDB_LIMIT, "integer overflow");
    if (s->rows) *out = s->reals ? value_real(total_of(s)) : value_int(s->integers);
    return SDB_OK;
}

static sdb_status value_total(const struct call *call, void *state, struct value *out)
{
    (void)call;
    *out = value_real(total_of(state));
    return SDB_OK;
}

static sdb_status value_avg(const struct call *call, void *state, struct value *out)
{
    const struct moving_sum *s = state;

    (void)call;
    if (s->rows) *out = value_real(total_of(s) / (double)s->rows);
    return SDB_OK;
}

/* ---- the same state as counters ----------------------------------------------------------- */

enum { COUNTER_ROWS, COUNTER_REALS, COUNTER_INFINITIES, COUNTER_LIMBS = COUNTER_INFINITIES + 2 };
enum { COUNTED_LIMBS = SUM_COUNTERS - COUNTER_LIMBS };
static_assert(COUNTED_LIMBS + 2 == LIMBS, "the highest limbs only take carries");

void sdb__sum_to_counters(const struct value *v, int64_t out[SUM_COUNTERS])
{
    struct moving_sum s = {0};

    (void)change_sum(NULL, &s, &v, 1, 1);
    out[COUNTER_ROWS] = s.rows;
    out[COUNTER_REALS] = s.reals;
    memcpy(out + COUNTER_INFINITIES, s.infinities, sizeof s.infinities);
    memcpy(out + COUNTER_LIMBS, s.finite.limbs, COUNTED_LIMBS * sizeof *out);
}

/* Without reals, three limbs hold the sum. Only whether there is a carry matters. */
static void restore_integers(struct moving_sum *s)
{
    __extension__ __int128 whole = 0;

    for (int i = 2; i >= 0; i--)
        whole = whole * (INT64_C(1) << LIMB_BITS) + s->finite.limbs[UNIT_BIT / LIMB_BITS + i];
    whole /= 1 << UNIT_BIT % LIMB_BITS;
    s->integers = (int64_t)whole;
    s->carries = whole != s->integers;
}

sdb_status sdb__sum_of_counters(const int64_t counters[SUM_COUNTERS], enum sum_outcome outcome,
                                struct value *out)
{
    static const finish_fn finish[] = {value_sum, value_avg, value_total};
    const int64_t limb_max = (int64_t)TERMS_MAX << LIMB_BITS;
    struct moving_sum s = {.finite.high = COUNTED_LIMBS, .rows = counters[COUNTER_ROWS],
                           .reals = counters[COUNTER_REALS]};

    if (s.rows > TERMS_MAX)
        return FAIL(SDB_LIMIT, "a stored sum exceeds the limit of %d values", TERMS_MAX);
    memcpy(s.infinities, counters + COUNTER_INFINITIES, sizeof s.infinities);
    for (unsigned i = 0; i < COUNTED_LIMBS; i++) {
        s.finite.limbs[i] = counters[COUNTER_LIMBS + i];
        if (s.finite.limbs[i] > limb_max || s.finite.limbs[i] < -limb_max)
            return FAIL(SDB_CORRUPT, "a stored sum is corrupt");
    }
    restore_integers(&s);
    return finish[outcome](NULL, &s, out);
}

/* ---- decimal_sum -------------------------------------------------------------------------- */

/* A sum has as many decimal places as the longest of its terms. */
struct moving_decimal {
    struct decimal sum;
    int64_t rows;
    int64_t with_places[DECIMAL_MOST + 1]; /* terms, by their number of places */
};

static sdb_status change_decimal(const struct call *call, void *state,
                                 const struct value *const *args, unsigned count, int sign)
{
    struct moving_decimal *s = state;
    struct decimal term;
    struct value text;

    (void)count;
    if (args[0]->type == VALUE_BLOB || args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__value_to_text(call->arena, args[0], &text));
    if (!sdb__decimal_read(text.data, text.size, &term)) return SDB_OK;
    if (sign < 0) term.negative = term.count && !term.negative;
    if (!sdb__decimal_add(&s->sum, &term, &s->sum)) return SDB_END;
    s->rows += sign;
    s->with_places[term.places] += sign;
    for (; s->sum.places && !s->with_places[s->sum.places]; s->sum.places--)
        if (s->sum.count) s->sum.count--; /* that digit is zero: no term has this place */
    return SDB_OK;
}

static sdb_status value_decimal(const struct call *call, void *state, struct value *out)
{
    const struct moving_decimal *s = state;
    char text[DECIMAL_TEXT];

    if (!s->rows) return SDB_OK;
    *out = value_text(text, sdb__decimal_write(&s->sum, text));
    return sdb__value_keep(call->arena, out);
}

const struct moving_aggregate sdb__moving_sums[] = {
    {.name = "sum", sizeof(struct moving_sum), change_sum, value_sum},
    {.name = "avg", sizeof(struct moving_sum), change_sum, value_avg},
    {.name = "total", sizeof(struct moving_sum), change_sum, value_total},
    {.name = "count", sizeof(int64_t), change_count, value_count},
    {.name = "decimal_sum", sizeof(struct moving_decimal), change_decimal, value_decimal},
    {.name = NULL},
};
