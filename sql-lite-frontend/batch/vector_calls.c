/* SPDX-License-Identifier: Apache-2.0 */
/* vector_calls.c: finds and runs the kernel of a node; the kernels of casts and of IS NULL. */
#include "sql-lite-frontend/batch/vector_calls.h"

#include "sql-lite-frontend/func/analytics/standard_functions.h"
#include "sql-lite-frontend/types/typed_value.h"

/* ---- arguments and results ---------------------------------------------------------------- */

sdb_status sdb__vector_arg(struct worker *w, const struct node *node, unsigned arg,
                           struct selection s, struct vector *out)
{
    if (node->args[arg]->kind == NODE_CONSTANT) return sdb__vector_eval(w, node->args[arg], s, out);
    *out = w->states[node->id]->args[arg];
    return SDB_OK;
}

struct vector_buffer *sdb__vector_spare(struct worker *w, const struct node *node)
{
    struct node_state *state = w->states[node->id];

    if (!state->spare) state->spare = sdb__mem_alloc(w->arena.allocator, sizeof *state->spare);
    return state->spare;
}

sdb_status sdb__vector_coded_arg(struct worker *w, const struct node *node, unsigned arg,
                                 enum vector_type type, struct selection s, struct vector *out)
{
    const struct node *own = node->args[arg];
    struct vector_buffer *spare;
    struct node_state *state;

    TRY(sdb__vector_arg(w, node, arg, s, out));
    if (!vector_is_tagged(out)) return SDB_OK;
    spare = sdb__vector_spare(w, own);
    if (!spare) return SDB_NOMEM;
    if (own->kind != NODE_CONSTANT) {
        (void)sdb__vector_pack(out, s, type, spare, out);
        return SDB_OK;
    }
    state = w->states[own->id];
    if (state->packed.type == VECTOR_MIXED)
        (void)sdb__vector_pack(out, (struct selection){sdb__vector_all, VECTOR_ROWS}, type, spare,
                               &state->packed);
    if (state->packed.type != VECTOR_MIXED) *out = state->packed;
    return SDB_OK;
}

struct selection sdb__vector_begin_result(struct node_state *state, const struct vector *a,
                                          const struct vector *b, struct selection s,
                                          struct vector *out)
{
    const uint8_t *nulls = a->nulls || !b ? a->nulls : b->nulls;

    assert(vector_has_words(a) && (!b || vector_has_words(b)));
    if (a->nulls && b && b->nulls) {
        sdb__masks_or(a->nulls, b->nulls, selection_end(s), state->buffer.nulls);
        nulls = state->buffer.nulls;
    }
    *out = (struct vector){.type = VECTOR_INT, .ints = state->buffer.ints, .nulls = nulls};
    return sdb__vector_drop_nulls(out, s, state->rows[0]);
}

sdb_status sdb__vector_call_on_row(struct worker *w, const struct node *node,
                                   const struct value *first, struct value *out)
{
    const struct function *f = node_function(node);
    const struct call call = {w->eval.run, &w->eval.texts, node->tagged.collation, f};
    const struct value *args[3] = {first};

    assert(node->arg_count <= 3);
    for (unsigned i = 1; i < node->arg_count; i++) args[i] = &node->args[i]->value;
    *out = value_null();
    return f->scalar(&call, args, node->arg_count, out);
}

/* ---- casts -------------------------------------------------------------------------------- */

/* Casts text that is a number and nothing else, as ->> returns it in the standard dialect. */
static sdb_status cast_numerals(KERNEL_PARAMS, enum vector_type type)
{
    struct node_state *state = w->states[node->id];
    const struct vector *v = &state->args[0];

    *out = (struct vector){.type = (uint8_t)type, .ints = state->buffer.ints, .nulls = v->nulls};
    s = sdb__vector_drop_nulls(v, s, state->rows[0]);
    for (unsigned i = 0; i < s.count; i++) {
        const struct value *text = &v->values[s.rows[i]];
        struct value n;

        if (type == VECTOR_INT) {
            if (!sdb__vector_parse(VECTOR_DECIMAL, 0, text->data, text->size, &n.i)) return SDB_END;
            state->buffer.ints[s.rows[i]] = n.i;
        } else {
            if (sdb__numeral_read(text->data, text->size, &n) != NUMERAL_WHOLE) return SDB_END;
            state->buffer.reals[s.rows[i]] = n.type == VALUE_INT ? (double)n.i : n.r;
        }
    }
    return SDB_OK;
}

static sdb_status cast_to_real(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];

    *out = state->args[0];
    if (out->type == VECTOR_TEXT) return cast_numerals(w, node, s, out, VECTOR_REAL);
    if (out->type == VECTOR_DECIMAL &&
        !sdb__decimal_to_numbers(out, sdb__vector_drop_nulls(out, s, state->rows[0]),
                                 state->buffer.reals))
        return SDB_END;
    if (out->type == VECTOR_INT) {
        (void)sdb__ints_to_reals(out->ints, s, state->buffer.reals);
        out->reals = state->buffer.reals;
    } else if (out->type != VECTOR_REAL && out->type != VECTOR_NUMERIC) {
        return SDB_END;
    }
    *out = (struct vector){.type = VECTOR_REAL, .reals = out->reals, .nulls = out->nulls};
    return SDB_OK;
}

/* CAST truncates, and `::` rounds a real to the even neighbour. */
static sdb_status cast_to_integer(KERNEL_PARAMS, bool rounds)
{
    struct node_state *state = w->states[node->id];
    const struct vector *v = &state->args[0];

    *out = *v;
    if (v->type == VECTOR_INT) return SDB_OK;
    if (v->type == VECTOR_TEXT) return cast_numerals(w, node, s, out, VECTOR_INT);
    if (v->type == VECTOR_DECIMAL && !rounds) {
        s = sdb__vector_begin_result(state, v, NULL, s, out);
        for (unsigned i = 0; i < s.count; i++)
            state->buffer.ints[s.rows[i]] = v->ints[s.rows[i]] / sdb__powers_of_ten[v->scale];
        return SDB_OK;
    }
    if (v->type != VECTOR_REAL && v->type != VECTOR_NUMERIC) return SDB_END;
    s = sdb__vector_begin_result(state, v, NULL, s, out);
    for (unsigned i = 0; i < s.count; i++) {
        const double r = v->reals[s.rows[i]];

        if (!(fabs(r) < 0x1p62)) return SDB_END;
        state->buffer.ints[s.rows[i]] = (int64_t)(rounds ? rint(r) : r);
    }
    return SDB_OK;
}

static bool has_only_text(const struct vector *v, struct selection s)
{
    unsigned types = 0;

    if (v->type != VECTOR_DICTIONARY) return v->type == VECTOR_TEXT || vector_is_coded_text(v);
    for (unsigned i = 0; i < s.count; i++) types |= 1u << vector_tagged_at(v, s.rows[i])->type;
    return !(types & ~(1u << VALUE_NULL | 1u << VALUE_TEXT));
}

static sdb_status plain_cast_kernel(KERNEL_PARAMS)
{
    *out = w->states[node->id]->args[0];
    switch (node->tagged.affinity) {
    case AFFINITY_TEXT: return has_only_text(out, s) ? SDB_OK : SDB_END;
    case AFFINITY_REAL: return cast_to_real(w, node, s, out);
    case AFFINITY_INTEGER: return cast_to_integer(w, node, s, out, false);
    case AFFINITY_NUMERIC:
        return vector_has_words(out) && !vector_is_coded_text(out) ? SDB_OK : SDB_END;
    default: return SDB_END;
    }
}

static sdb_status typed_cast_kernel(KERNEL_PARAMS)
{
    const int64_t code = node->args[1]->value.i;
    const struct strict from = strict_of((uint8_t)(code >> 24));
    const struct strict to = {.type = (uint8_t)(code >> 16), (uint8_t)(code >> 8), (uint8_t)code};
    const struct vector *v = &w->states[node->id]->args[0];

    if (!sdb__typed_can_cast(from, to)) return SDB_END;
    if (strict_is_datetime(to))
        return sdb__time_cast_kernel(w, node, (enum strict_type)to.type, s, out);
    if (to.type == STRICT_DECIMAL) return sdb__decimal_cast_kernel(w, node, to, s, out);
    if (to.type == STRICT_REAL) return cast_to_real(w, node, s, out);
    if (to.type != STRICT_INT && to.type != STRICT_INTEGER) return SDB_END;
    if (v->type != VECTOR_DECIMAL) return cast_to_integer(w, node, s, out, true);
    TRY(sdb__decimal_cast_kernel(w, node, strict_decimal(VECTOR_SCALE_MAX, 0), s, out));
    out->type = VECTOR_INT;
    return SDB_OK;
}

/* ---- tests -------------------------------------------------------------------------------- */

static sdb_status null_test_kernel(KERNEL_PARAMS)
{
    struct node_state *state = w->states[node->id];
    const struct selection valid = sdb__vector_drop_nulls(&state->args[0], s, state->rows[0]);
    const int64_t of_null = node->tagged.op == OP_IS_NULL;

    for (unsigned i = 0; i < s.count; i++) state->buffer.ints[s.rows[i]] = of_null;
    for (unsigned i = 0; i < valid.count; i++) state->buffer.ints[valid.rows[i]] = !of_null;
    *out = (struct vector){.type = VECTOR_INT, .ints = state->buffer.ints};
    return SDB_OK;
}

static sdb_status require_number_kernel(KERNEL_PARAMS)
{
    (void)s;
    *out = w->states[node->id]->args[0];
    return vector_has_words(out) && !vector_is_coded_text(out) ? SDB_OK : SDB_END;
}

static const struct named_kernel number_kernels[] = {
    {"CAST", typed_cast_kernel},
    {"TRY_CAST", typed_cast_kernel},
    {"REQUIRE_NUMBER", require_number_kernel},
    {"DECIMAL_ADD", sdb__decimal_operator_kernel},
    {"DECIMAL_SUB", sdb__decimal_operator_kernel},
    {"DECIMAL_MUL", sdb__decimal_operator_kernel},
    {"DECIMAL_REM", sdb__decimal_operator_kernel},
    {"DECIMAL_ABS", sdb__decimal_rounding_kernel},
    {"DECIMAL_ROUND", sdb__decimal_rounding_kernel},
    {"DECIMAL_TRUNC", sdb__decimal_rounding_kernel},
    {"DECIMAL_FLOOR", sdb__decimal_rounding_kernel},
    {"DECIMAL_CEIL", sdb__decimal_rounding_kernel},
    {NULL, NULL}};

/* ---- dispatch ----------------------------------------------------------------------------- */

call_kernel sdb__vector_kernel_of(const struct node *node)
{
    const struct named_kernel *const lists[] = {number_kernels, sdb__math_kernels,
                                                sdb__time_kernels, sdb__string_kernels};
    const struct function *f = node_function(node);
    const call_kernel json = sdb__json_kernel_of(node);
    const uint8_t op = node->tagged.op;

    if (node->tagged.loop == sdb__eval_cast) return plain_cast_kernel;
    if (op == OP_IS_NULL || op == OP_NOT_NULL) return null_test_kernel;
    if (op == OP_NEGATE) return sdb__sign_kernel;
    if (op == OP_CONCAT) return sdb__concat_kernel;
    if (json) return json;
    if (sdb__function_is_standard(f)) return NULL; /* the kernel of that name is SQLite's */
    for (size_t i = 0; f && i < sizeof lists / sizeof(struct named_kernel *); i++)
        for (const struct named_kernel *each = lists[i]; each->name; each++)
            if (strcmp(each->name, f->name) == 0) return each->kernel;
    return NULL;
}

sdb_status sdb__vector_call(KERNEL_PARAMS)
{
    const sdb_status status = node->kernel ? node->kernel(w, node, s, out) : SDB_END;

    w->work += s.count;
    return status == SDB_END ? sdb__vector_eval_tagged(w, node, s, out) : status;
}
