/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_eval.c: computes the value of a node for a batch.
 *
 * A kernel runs if the vectors have types for which it is exact. Otherwise, or if it meets an
 * overflow or a division by zero, the row executor's loop computes the same node on tagged values.
 */
#include "sql-lite-frontend/batch/spilled_rows.h"
#include "sql-lite-frontend/batch/vector_calls.h"

enum { TAGGED_WORK = 12, TEXT_WORK = 12 }; /* for each row, relative to a kernel */

sdb_status sdb__vector_new_state(struct worker *w, const struct node *node)
{
    const sdb_allocator *a = w->arena.allocator;
    struct node_state *state = sdb__mem_alloc(a, sizeof *state);
    struct vector *args = sdb__arena_alloc(&w->arena, (node->arg_count + 1) * sizeof *args);

    if (!state || !args) return SDB_NOMEM;
    memset(state, 0, offsetof(struct node_state, rows));
    state->args = args;
    state->memo.interner.texts.allocator = a;
    w->states[node->id] = state;
    return SDB_OK;
}

/* ---- leaves ------------------------------------------------------------------------------- */

static sdb_status read_source(struct worker *w, const struct slot *slot)
{
    const struct input *input = &w->execution->inputs[slot->relation];
    struct source_column *column = &w->columns[slot->id];
    const struct selection all = w->scanned.selection;

    if (!column->buffer)
        column->buffer = sdb__mem_alloc(w->arena.allocator, sizeof *column->buffer);
    if (!column->buffer) return SDB_NOMEM;
    TRY(input->source->read(w->reader, slot->source_column, all, column->buffer, &column->vector));
    column->batch_number = w->batch_number;
    w->work += (uint64_t)all.count * (column->vector.type == VECTOR_TEXT ? TEXT_WORK : 1);
    return SDB_OK;
}

static sdb_status eval_column(struct worker *w, const struct slot *slot, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    const struct input *input = &w->execution->inputs[slot->relation];
    const uint32_t *rows = w->batch->rows[slot->relation];
    const struct spilled_cursor *block = w->spilled ? &w->spilled->probe : NULL;
    const struct vector *scanned = &w->columns[slot->id].vector;

    if (block && block->rows->relations & relation_bit(slot->relation)) {
        assert(slot->stored >= 0);
        scanned = &block->vectors[block->rows->offsets[slot->relation] + (unsigned)slot->stored];
    } else if (block || input->is_loaded) {
        const struct vector_table *table = input->is_loaded ? &input->table : &w->spilled->table;

        sdb__vector_table_gather(&table->columns[slot->stored], rows, s, buffer, out);
        return SDB_OK;
    } else if (w->columns[slot->id].batch_number != w->batch_number) {
        TRY(read_source(w, slot));
    }
    if (rows)
        sdb__vector_gather(scanned, rows, s, buffer, out);
    else
        *out = *scanned;
    return SDB_OK;
}

static void eval_constant(const struct node *node, struct node_state *state, struct vector *out)
{
    if (!state->is_filled) {
        for (unsigned i = 0; i < VECTOR_ROWS; i++) state->buffer.values[i] = node->value;
        sdb__vector_from_values(state->buffer.values,
                                (struct selection){sdb__vector_all, VECTOR_ROWS}, &state->buffer,
                                &state->constant);
        state->is_filled = true;
    }
    *out = state->constant;
}

/* ---- tagged values ------------------------------------------------------------------------ */

static bool has_kernel(const struct node *node)
{
    return node->kind == NODE_ARITHMETIC || node->kind == NODE_COMPARE;
}

sdb_status sdb__vector_eval_args(struct worker *w, const struct node *node, struct selection s)
{
    struct vector *args = w->states[node->id]->args;

    for (unsigned i = 0; i < node->arg_count; i++)
        if (node->args[i]->kind != NODE_CONSTANT || has_kernel(node))
            TRY(sdb__vector_eval(w, node->args[i], s, &args[i]));
    return SDB_OK;
}

/* The arguments as the row executor has them, and one more leaf for the result. */
static sdb_status make_leaves(struct worker *w, const struct node *node, struct node_state *state)
{
    const unsigned count = node->arg_count + 1;
    struct code *leaves = sdb__arena_alloc(&w->arena, count * sizeof *leaves);

    state->leaf_pointers = sdb__arena_alloc(&w->arena, count * sizeof(struct code *));
    if (!leaves || !state->leaf_pointers) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        const bool is_result = i == node->arg_count;
        const bool is_constant = !is_result && node->args[i]->kind == NODE_CONSTANT;

        leaves[i] = is_result ? node->tagged : (struct code){0};
        leaves[i].mask = is_constant ? 0 : UINT32_MAX;
        leaves[i].out =
            sdb__arena_alloc(&w->arena, (is_constant ? 1 : ROWS) * sizeof(struct value));
        if (!leaves[i].out) return SDB_NOMEM;
        if (is_constant) *leaves[i].out = node->args[i]->value;
        state->leaf_pointers[i] = &leaves[i];
    }
    leaves[node->arg_count].args = state->leaf_pointers;
    leaves[node->arg_count].arg_count = node->arg_count;
    state->leaves = leaves;
    return SDB_OK;
}

sdb_status sdb__vector_eval_tagged(struct worker *w, const struct node *node, struct selection s,
                                   struct vector *out)
{
    struct node_state *state = w->states[node->id];
    struct code *code;
    sdb_status status;

    if (!state->leaves) TRY(make_leaves(w, node, state));
    code = &state->leaves[node->arg_count];
    for (unsigned at = 0; at < s.count; at += ROWS) {
        const struct selection part = {s.rows + at, s.count - at < ROWS ? s.count - at : ROWS};

        for (unsigned i = 0; i < node->arg_count; i++)
            if (state->leaves[i].mask)
                TRY(sdb__vector_to_values(&state->args[i], part, &w->eval.texts,
                                          state->leaves[i].out));
        status = code->loop(code, &w->eval, sdb__all_rows, part.count);
        w->has_rejected_value = status_rejects_value(status);
        TRY(status);
        for (unsigned i = 0; i < part.count; i++) state->buffer.values[part.rows[i]] = code->out[i];
    }
    w->work += (uint64_t)s.count * TAGGED_WORK;
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}

/* ---- arithmetic --------------------------------------------------------------------------- */

const double *sdb__vector_arg_reals(struct worker *w, const struct node *node, unsigned arg,
                                    struct selection s)
{
    const struct vector *v = &w->states[node->id]->args[arg];
    struct node_state *own = w->states[node->args[arg]->id];

    if (v->type == VECTOR_REAL || v->type == VECTOR_NUMERIC) return v->reals;
    if (v->type != VECTOR_INT) return NULL;
    if (!own->is_converted) {
        own->is_converted = node->args[arg]->kind == NODE_CONSTANT;
        if (own->is_converted) s = (struct selection){sdb__vector_all, VECTOR_ROWS};
        own->is_exact = sdb__ints_to_reals(v->ints, s, own->reals);
    }
    return own->is_exact ? own->reals : NULL;
}

/* Which numbers of an argument are integers. NULL: all. */
static const uint8_t *arg_is_int(struct worker *w, const struct node *node, unsigned arg,
                                 struct selection s)
{
    const struct vector *v = &w->states[node->id]->args[arg];
    uint8_t *room = w->states[node->args[arg]->id]->is_int;

    if (v->type == VECTOR_INT) return NULL;
    if (v->is_int) return v->is_int;
    sdb__mark_whole(v->reals, s, room);
    return room;
}

/* Makes results follow the rules of integers where both operands were. False: one cannot. */
static bool correct_results(enum arithmetic op, const struct vector *result, const double *a,
                            const double *b, struct selection s, double *reals)
{
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        if (result->nulls && result->nulls[row]) continue;
        if (!isfinite(reals[row])) return false;
        if (!result->is_int || !result->is_int[row]) continue;
        if (fabs(reals[row]) >= VECTOR_EXACT_LIMIT) return false;
        if (op == ARITHMETIC_DIV) {
            const int64_t quotient = (int64_t)a[row] / (int64_t)b[row];

            reals[row] = (double)quotient;
        }
        reals[row] += 0.0; /* an integer zero has no sign */
    }
    return true;
}

static bool compute_reals(struct worker *w, const struct node *node, enum arithmetic op,
                          struct selection s, struct vector *out)
{
    struct node_state *state = w->states[node->id];
    const double *a = sdb__vector_arg_reals(w, node, 0, s);
    const double *b = a ? sdb__vector_arg_reals(w, node, 1, s) : NULL;
    bool is_plain;

    if (!b || op == ARITHMETIC_REM) return false;
    is_plain = sdb__compute_reals(op, a, b, s, state->buffer.reals);
    out->type = VECTOR_REAL;
    if (state->args[0].type != VECTOR_REAL && state->args[1].type != VECTOR_REAL &&
        !node->divides_reals) {
        const uint8_t *left = arg_is_int(w, node, 0, s), *right = arg_is_int(w, node, 1, s);

        if (left && right) sdb__masks_and(left, right, selection_end(s), state->buffer.is_int);
        out->type = VECTOR_NUMERIC;
        out->is_int = !left ? right : !right ? left : state->buffer.is_int;
        is_plain = is_plain && op != ARITHMETIC_DIV;
    }
    return is_plain || correct_results(op, out, a, b, s, state->buffer.reals);
}

/* Replaces decimals, and text constants such as decimal literals, by the numbers they count as. */
static sdb_status read_as_number(struct worker *w, const struct node *node, unsigned arg,
                                 struct selection s)
{
    struct node_state *state = w->states[node->id];
    struct vector *v = &state->args[arg], number = *v;

    if (vector_is_tagged(v) && node->args[arg]->kind == NODE_CONSTANT)
        TRY(sdb__vector_coded_arg(w, node, arg, VECTOR_DECIMAL, s, &number));
    if (number.type == VECTOR_DECIMAL &&
        sdb__decimal_to_numbers(&number, sdb__vector_drop_nulls(&number, s, state->rows[0]),
                                w->states[node->args[arg]->id]->reals))
        *v = number;
    return SDB_OK;
}

static sdb_status eval_arithmetic(struct worker *w, const struct node *node, struct selection s,
                                  struct vector *out)
{
    const enum arithmetic op = (enum arithmetic)(node->tagged.op - OP_ADD);
    struct node_state *state = w->states[node->id];
    const struct vector *a = &state->args[0], *b = &state->args[1];
    struct selection valid;

    static_assert(OP_REM - OP_ADD == ARITHMETIC_REM, "the operators are in the same order");
    TRY(sdb__vector_eval_args(w, node, s));
    for (unsigned i = 0; i < 2; i++) TRY(read_as_number(w, node, i, s));
    if (vector_is_tagged(a) || vector_is_tagged(b)) return sdb__vector_memo_call(w, node, s, out);
    valid = sdb__vector_begin_result(state, a, b, s, out);
    w->work += s.count;
    if (a->type == VECTOR_INT && b->type == VECTOR_INT && !node->divides_reals
            ? sdb__compute_ints(op, a->ints, b->ints, valid, state->buffer.ints)
            : compute_reals(w, node, op, valid, out))
        return SDB_OK;
    return sdb__vector_eval_tagged(w, node, s, out);
}

/* ---- nodes that skip arguments ------------------------------------------------------------ */

/* Computes a node at some positions, and stores the results there in `values`. */
static sdb_status eval_into(struct worker *w, const struct node *node, struct selection s,
                            struct value *values)
{
    uint8_t date[VECTOR_TEXT_MAX];
    struct vector v;

    if (!s.count) return SDB_OK;
    if (node->kind == NODE_CONSTANT && !node->error) {
        for (unsigned i = 0; i < s.count; i++) values[s.rows[i]] = node->value;
        return SDB_OK;
    }
    TRY(sdb__vector_eval(w, node, s, &v));
    for (unsigned i = 0; i < s.count; i++) {
        values[s.rows[i]] = sdb__vector_get(&v, s.rows[i], date);
        if (vector_is_coded_text(&v)) TRY(sdb__value_keep(&w->eval.texts, &values[s.rows[i]]));
    }
    return SDB_OK;
}

/* AND and OR: an operand with the deciding truth value decides, and otherwise NULL prevails. */
static sdb_status eval_junction(struct worker *w, const struct node *node, struct selection open)
{
    struct node_state *state = w->states[node->id];
    const int deciding = node->kind == NODE_OR;
    struct value *values = state->buffer.values;
    uint8_t *was_null = state->buffer.nulls;

    memset(was_null, 0, selection_end(open));
    for (unsigned arg = 0; arg < 2; arg++) {
        unsigned count = 0;

        TRY(eval_into(w, node->args[arg], open, values));
        for (unsigned i = 0; i < open.count; i++) {
            const uint16_t row = open.rows[i];
            const int truth = sdb__value_truth(&values[row]);

            was_null[row] |= truth < 0;
            values[row] = truth != deciding && was_null[row] ? value_null() : value_int(truth);
            if (truth != deciding) state->rows[0][count++] = row;
        }
        open = (struct selection){state->rows[0], count};
    }
    return SDB_OK;
}

static sdb_status eval_in(struct worker *w, const struct node *node, struct selection s)
{
    struct value *values = w->states[node->id]->buffer.values;
    const bool has_null = node->list_count < node->code_count;

    TRY(eval_into(w, node->args[0], s, values));
    for (unsigned i = 0; i < s.count; i++) {
        struct value *v = &values[s.rows[i]];
        const bool is_null = v->type == VALUE_NULL;
        bool is_found = false;

        if (!is_null) TRY(sdb__vector_is_listed(w, node, *v, &is_found));
        *v = !is_found && (has_null || (is_null && node->code_count)) ? value_null()
                                                                      : value_int(is_found);
    }
    w->work += (uint64_t)s.count * TAGGED_WORK;
    return SDB_OK;
}

/* The value of a predicate that is NULL only where an argument is, from its filter. */
static sdb_status eval_predicate(struct worker *w, const struct node *node, struct selection s,
                                 struct vector *out)
{
    struct node_state *state = w->states[node->id];
    struct selection passed = s, valid = s;

    TRY(sdb__vector_filter(w, node, true, &passed, state->rows[2]));
    for (unsigned i = node->kind == NODE_LIKE; i < node->arg_count; i++)
        valid = sdb__vector_drop_nulls(&state->args[i], valid, state->rows[0]);
    *out = (struct vector){.type = VECTOR_INT, .ints = state->buffer.ints};
    memset(state->buffer.ints, 0, selection_end(s) * sizeof(int64_t));
    for (unsigned i = 0; i < passed.count; i++) state->buffer.ints[passed.rows[i]] = 1;
    if (valid.count == s.count) return SDB_OK;
    out->nulls = memset(state->buffer.nulls, 1, selection_end(s));
    for (unsigned i = 0; i < valid.count; i++) state->buffer.nulls[valid.rows[i]] = 0;
    return SDB_OK;
}

sdb_status sdb__vector_eval(struct worker *w, const struct node *node, struct selection s,
                            struct vector *out)
{
    struct node_state *state;

    if (node->error) return sdb__raise_deferred(w, node->error);
    TRY(need_state(w, node));
    state = w->states[node->id];
    switch (node->kind) {
    case NODE_COLUMN: return eval_column(w, node->slot, s, &state->buffer, out);
    case NODE_CONSTANT: eval_constant(node, state, out); return SDB_OK;
    case NODE_ARITHMETIC: return eval_arithmetic(w, node, s, out);
    case NODE_RANGE: return sdb__vector_eval(w, node->args[1], s, out);
    case NODE_ROW: return sdb__vector_eval_row(w, node, s, out);
    case NODE_MEMO: return sdb__vector_memo_eval(w, node, s, out);
    case NODE_COMPARE: return eval_predicate(w, node, s, out);
    case NODE_CASE:
    case NODE_COALESCE: return sdb__vector_eval_choice(w, node, s, out);
    case NODE_AND:
    case NODE_OR: TRY(eval_junction(w, node, s)); break;
    case NODE_IN:
        if (node->code_count && node->list_count == node->code_count)
            return eval_predicate(w, node, s, out);
        TRY(eval_in(w, node, s));
        break;
    default:
        if (node->pattern) return eval_predicate(w, node, s, out);
        TRY(sdb__vector_eval_args(w, node, s));
        return sdb__vector_memo_call(w, node, s, out);
    }
    sdb__vector_from_values(state->buffer.values, s, &state->buffer, out);
    return SDB_OK;
}
