/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_decimal.c: exact arithmetic, rounding and casts of decimals as scaled 64-bit integers.
 *
 * A batch with a result that does not fit, or has more than VECTOR_SCALE_MAX places, is left to the
 * row executor, which computes digit by digit.
 */
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/types/decimal_math.h"

/* An integer counts as a decimal of scale 0. */
static sdb_status decimal_arg(struct worker *w, const struct node *node, unsigned arg,
                              struct selection s, struct vector *out)
{
    TRY(sdb__vector_coded_arg(w, node, arg, VECTOR_DECIMAL, s, out));
    return out->type == VECTOR_DECIMAL || out->type == VECTOR_INT ? SDB_OK : SDB_END;
}

bool sdb__decimal_to_numbers(struct vector *v, struct selection s, double *room)
{
    assert(v->type == VECTOR_DECIMAL);
    if (!v->scale) {
        v->type = VECTOR_INT;
        return true;
    }
    if (!sdb__ints_to_reals(v->ints, s, room)) return false;
    sdb__divide_reals(room, (double)sdb__powers_of_ten[v->scale], s);
    *v = (struct vector){.type = VECTOR_REAL, .reals = room, .nulls = v->nulls};
    return true;
}

sdb_status sdb__decimal_align(struct worker *w, const struct node *node, struct selection s,
                              struct vector args[2])
{
    unsigned coarse;
    struct node_state *own;

    TRY(decimal_arg(w, node, 0, s, &args[0]));
    TRY(decimal_arg(w, node, 1, s, &args[1]));
    if (args[0].scale == args[1].scale) return SDB_OK;
    coarse = args[1].scale < args[0].scale;
    own = w->states[node->args[coarse]->id];
    own->is_converted = false;
    if (!sdb__scale_ints(args[coarse].ints,
                         sdb__powers_of_ten[args[!coarse].scale - args[coarse].scale],
                         sdb__vector_drop_nulls(&args[coarse], s, w->states[node->id]->rows[0]),
                         own->ints))
        return SDB_END;
    args[coarse].ints = own->ints;
    args[coarse].scale = args[!coarse].scale;
    return SDB_OK;
}

sdb_status sdb__decimal_operator_kernel(KERNEL_PARAMS)
{
    const enum typed_op typed = node_typed_op(node);
    const enum arithmetic op =
        typed == TYPED_DECIMAL_REM ? ARITHMETIC_REM : (enum arithmetic)(typed - TYPED_DECIMAL_ADD);
    struct node_state *state = w->states[node->id];
    struct vector args[2];

    static_assert(TYPED_DECIMAL_MUL - TYPED_DECIMAL_ADD == ARITHMETIC_MUL, "the same order");
    if (op == ARITHMETIC_MUL) {
        TRY(decimal_arg(w, node, 0, s, &args[0]));
        TRY(decimal_arg(w, node, 1, s, &args[1]));
    } else {
        TRY(sdb__decimal_align(w, node, s, args));
    }
    s = sdb__vector_begin_result(state, &args[0], &args[1], s, out);
    out->type = VECTOR_DECIMAL;
    out->scale = (uint8_t)(args[0].scale + (op == ARITHMETIC_MUL ? args[1].scale : 0));
    return out->scale <= VECTOR_SCALE_MAX &&
                   sdb__compute_ints(op, args[0].ints, args[1].ints, s, state->buffer.ints)
               ? SDB_OK : SDB_END;
}

/* ---- rounding ----------------------------------------------------------------------------- */

static void drop_places(const int64_t *values, unsigned places, enum decimal_rounding rounding,
                        struct selection s, int64_t *out)
{
    const int64_t unit = sdb__powers_of_ten[places];

    assert(places && places <= VECTOR_SCALE_MAX);
    for (unsigned i = 0; i < s.count; i++) {
        const int64_t n = values[s.rows[i]], rest = n % unit;
        const int carry = rounding == DECIMAL_HALF_UP   ? (2 * rest >= unit) - (2 * rest <= -unit)
                          : rounding == DECIMAL_FLOOR   ? -(rest < 0)
                          : rounding == DECIMAL_CEILING ? rest > 0
                                                        : 0;

        out[s.rows[i]] = n / unit + carry;
    }
}

sdb_status sdb__decimal_rounding_kernel(KERNEL_PARAMS)
{
    const enum typed_op op = node_typed_op(node);
    const struct value *given = constant_arg(node, 1, VALUE_INT);
    const int64_t places = given ? given->i : 0;
    struct node_state *state = w->states[node->id];
    struct vector v;

    if ((node->arg_count > 1 && !given) || places < 0) return SDB_END;
    TRY(decimal_arg(w, node, 0, s, &v));
    s = sdb__vector_begin_result(state, &v, NULL, s, out);
    out->type = VECTOR_DECIMAL;
    out->scale = v.scale;
    if (op == TYPED_DECIMAL_ABS) {
        for (unsigned i = 0; i < s.count; i++) {
            const int64_t n = v.ints[s.rows[i]];

            if (n == INT64_MIN) return SDB_END;
            state->buffer.ints[s.rows[i]] = n < 0 ? -n : n;
        }
    } else if (places < v.scale) {
        out->scale = (uint8_t)places;
        drop_places(v.ints, (unsigned)(v.scale - places),
                    (enum decimal_rounding)(op - TYPED_DECIMAL_ROUND), s, state->buffer.ints);
    } else {
        out->ints = v.ints;
    }
    return SDB_OK;
}

/* ---- casts -------------------------------------------------------------------------------- */

static bool round_reals(const double *values, unsigned places, struct selection s, int64_t *out)
{
    const double factor = (double)sdb__powers_of_ten[places];

    for (unsigned i = 0; i < s.count; i++) {
        const double scaled = round(values[s.rows[i]] * factor);

        if (!(fabs(scaled) < VECTOR_EXACT_LIMIT)) return false;
        out[s.rows[i]] = (int64_t)scaled;
    }
    return true;
}

/* Reads text whose numbers have up to `places` places each, but not all the same. */
static bool read_uneven_decimals(struct node_state *state, uint8_t places, struct selection s,
                                 struct vector *v)
{
    s = sdb__vector_drop_nulls(v, s, state->rows[0]);
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *text = &v->values[s.rows[i]];
        int64_t n = 0;
        const uint32_t form = sdb__vector_forms(VECTOR_DECIMAL, text->data, text->size, &n);

        if (!form || __builtin_ctz(form) > places ||
            __builtin_mul_overflow(n, sdb__powers_of_ten[places - __builtin_ctz(form)],
                                   &state->ints[s.rows[i]]))
            return false;
    }
    *v = (struct vector){.type = VECTOR_DECIMAL, .scale = places, .ints = state->ints,
                         .nulls = v->nulls};
    return true;
}

sdb_status sdb__decimal_cast_kernel(struct worker *w, const struct node *node, struct strict to,
                                    struct selection s, struct vector *out)
{
    struct node_state *state = w->states[node->id];
    int64_t *ints = state->buffer.ints, limit;
    struct vector v;
    bool is_real;

    TRY(sdb__vector_coded_arg(w, node, 0, VECTOR_DECIMAL, s, &v));
    if (to.places > VECTOR_SCALE_MAX) return SDB_END;
    if (v.type == VECTOR_TEXT && !(to.precision && read_uneven_decimals(state, to.places, s, &v)))
        return SDB_END;
    is_real = v.type == VECTOR_REAL || v.type == VECTOR_NUMERIC;
    if (is_real ? !to.precision : v.type != VECTOR_INT && v.type != VECTOR_DECIMAL) return SDB_END;
    s = sdb__vector_begin_result(state, &v, NULL, s, out);
    out->type = VECTOR_DECIMAL;
    out->scale = to.precision ? to.places : v.scale;
    if (out->scale < v.scale)
        drop_places(v.ints, (unsigned)(v.scale - out->scale), DECIMAL_HALF_UP, s, ints);
    else if (is_real ? !round_reals(v.reals, to.places, s, ints)
                     : !sdb__scale_ints(v.ints, sdb__powers_of_ten[out->scale - v.scale], s, ints))
        return SDB_END;
    if (!to.precision || to.precision > VECTOR_SCALE_MAX) return SDB_OK;
    limit = sdb__powers_of_ten[to.precision] - 1;
    return sdb__select_int_range(ints, (struct int_range){-limit, limit}, s, state->rows[1]) ==
                   s.count
               ? SDB_OK : SDB_END;
}
