/* SPDX-License-Identifier: Apache-2.0 */
/* vector_math.c: the kernels of functions of numbers. A result that is not finite has none. */
#include "sql-lite-frontend/batch/vector_calls.h"
#include "sql-lite-frontend/func/round_real.h"

sdb_status sdb__sign_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    const struct vector *v = &state->args[0];
    const bool negates = node->tagged.op == OP_NEGATE;

    if (v->type != VECTOR_INT && v->type != VECTOR_REAL) return SDB_END;
    s = sdb__vector_begin_result(state, v, NULL, s, out);
    out->type = v->type;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (v->type == VECTOR_REAL)
            state->buffer.reals[row] = negates ? -v->reals[row] : fabs(v->reals[row]);
        else if (v->ints[row] == INT64_MIN)
            return SDB_END;
        else
            state->buffer.ints[row] = negates || v->ints[row] < 0 ? -v->ints[row] : v->ints[row];
    }
    return SDB_OK;
}

/* An argument as doubles. Decimals count as the reals that their text reads as. */
static sdb_status real_arg(struct worker *w, const struct node *node, unsigned arg,
                           struct selection s, struct vector *out)
{
    double *room;

    TRY(sdb__vector_coded_arg(w, node, arg, VECTOR_DECIMAL, s, out));
    room = w->states[node->args[arg]->id]->reals;
    if (out->type == VECTOR_DECIMAL &&
        !sdb__decimal_to_numbers(out, sdb__vector_drop_nulls(out, s, w->states[node->id]->rows[0]),
                                 room))
        return SDB_END;
    if (out->type != VECTOR_INT)
        return out->type == VECTOR_REAL || out->type == VECTOR_NUMERIC ? SDB_OK : SDB_END;
    (void)sdb__ints_to_reals(out->ints, s, room);
    out->reals = room;
    return SDB_OK;
}

static sdb_status apply_to_reals(KERNEL_PARAMS, double (*function)(double))
{
    struct node_state *state = w->states[node->id];
    unsigned are_finite = 1;
    struct vector v;

    if (node->arg_count != 1) return SDB_END;
    TRY(real_arg(w, node, 0, s, &v));
    s = sdb__vector_begin_result(state, &v, NULL, s, out);
    out->type = VECTOR_REAL;
    for (unsigned i = 0; i < s.count; i++) {
        const double r = function(v.reals[s.rows[i]]);

        state->buffer.reals[s.rows[i]] = r;
        are_finite &= isfinite(r) != 0;
    }
    return are_finite ? SDB_OK : SDB_END;
}

static sdb_status sqrt_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, sqrt); }
static sdb_status ln_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, log); }
static sdb_status log10_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, log10); }
static sdb_status log2_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, log2); }
static sdb_status exp_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, exp); }
static sdb_status sin_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, sin); }
static sdb_status cos_kernel(KERNEL_PARAMS) { return apply_to_reals(w, node, s, out, cos); }

/* floor() and ceil(), which leave integers as they are. */
static sdb_status whole_kernel(KERNEL_PARAMS)
{
    *out = w->states[node->id]->args[0];
    if (out->type != VECTOR_REAL) return out->type == VECTOR_INT ? SDB_OK : SDB_END;
    return apply_to_reals(w, node, s, out, *node_function(node)->name == 'f' ? floor : ceil);
}

static sdb_status pow_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    struct vector base, exponent;

    TRY(real_arg(w, node, 0, s, &base));
    TRY(real_arg(w, node, 1, s, &exponent));
    s = sdb__vector_begin_result(state, &base, &exponent, s, out);
    out->type = VECTOR_REAL;
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        state->buffer.reals[row] = pow(base.reals[row], exponent.reals[row]);
        if (!isfinite(state->buffer.reals[row])) return SDB_END;
    }
    return SDB_OK;
}

static sdb_status round_kernel(KERNEL_PARAMS)
{
    const struct value *given = constant_arg(node, 1, VALUE_INT);
    struct node_state *state = w->states[node->id];
    const int64_t places = given ? given->i : 0;
    struct vector v;

    if ((node->arg_count > 1 && !given) || places > VECTOR_SCALE_MAX) return SDB_END;
    TRY(real_arg(w, node, 0, s, &v));
    s = sdb__vector_begin_result(state, &v, NULL, s, out);
    out->type = VECTOR_REAL;
    for (unsigned i = 0; i < s.count; i++) {
        const double r = v.reals[s.rows[i]];
        double *result = &state->buffer.reals[s.rows[i]];

        if (places > 0 ? !round_to_places(r, (int)places, result) : !(fabs(r) < 0x1p52))
            return SDB_END;
        if (places <= 0) *result = (double)(int64_t)(r + copysign(0.5, r));
    }
    return SDB_OK;
}

const struct named_kernel sdb__math_kernels[] = {
    {"abs", sdb__sign_kernel}, {"ceil", whole_kernel}, {"ceiling", whole_kernel},
    {"cos", cos_kernel},       {"exp", exp_kernel},    {"floor", whole_kernel},
    {"ln", ln_kernel},         {"log", log10_kernel},  {"log10", log10_kernel},
    {"log2", log2_kernel},     {"pow", pow_kernel},    {"power", pow_kernel},
    {"round", round_kernel},   {"sin", sin_kernel},    {"sqrt", sqrt_kernel},
    {NULL, NULL}};
