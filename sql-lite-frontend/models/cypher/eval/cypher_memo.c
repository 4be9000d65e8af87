/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_memo.c: memoization of expressions that read or build whole lists.
 *
 * In `x IN [p IN people | p.id]`, every row has the same `people`. An expression that has proved
 * costly notes the values of its free variables, large ones by their stamps. If they repeat and the
 * graph has not changed, it keeps its result. The kept results take at most 1/4 of the budget.
 */
#include "engine/base/bytes.h"
#include "sql-lite-frontend/models/cypher/eval/cypher_eval.h"

enum { COSTLY_BYTES = 16 * 1024, CALLS_PER_COST_CHECK = 31 };

struct cy_memo {
    CY_LIST_OF(const struct cy_expr) inputs;
    bool is_lent; /* the reader is done with the result before the next evaluation */
    bool reads_graph;
    unsigned unchecked_calls; /* left before its cost is next checked */
    bool is_costly, has_result;
    struct cy_memo *next_costly;
    struct buffer key;
    struct arena arena;
    uint64_t counted;
    struct value result;
};

/* ---- planning ----------------------------------------------------------------------------- */

struct enclosing_loop {
    const struct enclosing_loop *outer;
    const struct cy_expr *expr;
};

static bool may_read_graph(const struct cy_expr *x)
{
    if (x->kind == X_CALL && !x->args.count) return true; /* it may be a procedure */
    return x->query || ((x->kind == X_CALL || (x->kind >= X_PROJECTION && x->kind <= X_LABELS)) &&
                        x->args.at[0]->types & T_ENTITY);
}

static void add_inputs(struct cy_compiler *c, struct cy_memo *memo, const struct cy_expr *x,
                       const struct enclosing_loop *loops)
{
    const struct enclosing_loop inner = {loops, x};

    for (unsigned i = 0; i < x->args.count; i++)
        add_inputs(c, memo, x->args.at[i], x->variable ? &inner : loops);
    memo->reads_graph |= may_read_graph(x);
    if (x->kind != X_VARIABLE) return;
    for (; loops; loops = loops->outer)
        if (x->variable == loops->expr->variable || x->variable == loops->expr->accumulator) return;
    CY_APPEND(c, memo->inputs, x);
}

static bool may_be_costly(const struct cy_expr *x)
{
    if (x->kind == X_COMPARE) return x->args.at[0]->types & x->args.at[1]->types & T_CONTAINER;
    if (x->kind == X_ADD) return x->types & T_LIST;
    if (x->kind == X_CALL)
        return !x->function->types || x->function->types == T_LIST || x->function->types == T_MAP ||
               (x->args.count && x->args.at[0]->memo);
    return x->kind == X_SLICE || x->kind == X_LIST || x->kind == X_MAP ||
           (x->kind >= X_COMPREHENSION && x->kind <= X_REDUCE) || x->kind == X_COLLECT;
}

void sdb__cy_add_memos(struct cy_compiler *c, struct cy_expr *x, bool is_lent)
{
    const bool copies_result = x->kind == X_IN || x->kind == X_SLICE || x->kind == X_INDEX ||
                               x->kind == X_COMPARE ||
                               (x->kind >= X_COMPREHENSION && x->kind <= X_REDUCE);
    const bool passes_result = x->kind == X_CASE || x->kind == X_COALESCE;

    for (unsigned i = 0; i < x->args.count; i++)
        sdb__cy_add_memos(c, x->args.at[i], copies_result || (is_lent && passes_result));
    if (x->is_random || !may_be_costly(x)) return;
    x->memo = sdb__cy_new(c, 1, sizeof *x->memo);
    x->memo->is_lent = is_lent;
    add_inputs(c, x->memo, x, NULL);
}

/* ---- running ------------------------------------------------------------------------------ */

static void forget_result(struct cy_context *context, struct cy_memo *memo)
{
    sdb__arena_done(&memo->arena);
    memo->arena = (struct arena){.allocator = context->run->allocator};
    context->run->memory -= memo->counted;
    context->memo_bytes -= memo->counted;
    memo->counted = 0;
    memo->has_result = false;
}

void sdb__cy_memos_done(struct cy_context *context)
{
    for (; context->memos; context->memos = context->memos->next_costly) {
        forget_result(context, context->memos);
        sdb__buffer_done(context->run->allocator, &context->memos->key);
        context->memos->is_costly = false;
    }
}

/* Unlike a grouping key, this tells 1 from 1.0. */
static sdb_status add_identity(struct cy_context *context, const struct value *v)
{
    const sdb_allocator *allocator = context->run->allocator;
    const bool has_items = cy_is(v, T_CONTAINER);
    const uint64_t head[] = {cy_type_of(v), cy_stamp(v),
                             has_items           ? cy_count(v)
                             : value_is_bytes(v) ? v->size : cy_is_null(v) ? 0 : (uint64_t)v->i};

    TRY(sdb__buffer_append(allocator, &context->scratch, head, sizeof head));
    if (cy_stamp(v) || !value_is_bytes(v)) return SDB_OK;
    if (cy_is(v, T_EDGE | T_TEMPORAL)) return sdb__cy_key(allocator, &context->scratch, v);
    if (!has_items) return sdb__buffer_append(allocator, &context->scratch, v->data, v->size);
    for (size_t i = 0; i < cy_count(v); i++) {
        const struct value item = cy_item(v, i);

        TRY(add_identity(context, &item));
    }
    return SDB_OK;
}

/* SDB_END: the inputs differ from those of the last call. */
static sdb_status check_inputs(const struct cy_eval *e, struct cy_memo *memo)
{
    struct cy_context *context = e->context;
    /* SET n = {} removes properties without counting them. */
    const uint64_t changes =
        memo->reads_graph ? cy_change_count(context) + context->property_updates : 0;
    struct buffer *key = &context->scratch;

    key->size = 0;
    TRY(sdb__buffer_append(context->run->allocator, key, &changes, sizeof changes));
    for (unsigned i = 0; i < memo->inputs.count; i++)
        TRY(add_identity(context, &memo->inputs.at[i]->values[e->row & memo->inputs.at[i]->mask]));
    if (!compare_bytes(key->data, key->size, memo->key.data, memo->key.size)) return SDB_OK;
    forget_result(context, memo);
    memo->key.size = 0;
    TRY(sdb__buffer_append(context->run->allocator, &memo->key, key->data, key->size));
    return SDB_END;
}

static sdb_status keep_result(struct cy_context *context, struct cy_memo *memo, struct value v)
{
    struct run *run = context->run;
    const size_t size = value_is_bytes(&v) ? v.size : 0;
    sdb_status status;

    if (context->memo_bytes + size > run->memory_most / 4 ||
        run->memory + size > run->memory_most / 8 * 7)
        return SDB_OK;
    TRY(sdb__value_keep(&memo->arena, &v));
    memo->result = v;
    memo->has_result = true;
    status = sdb__run_hold(run, &memo->counted, size);
    context->memo_bytes += memo->counted;
    return status;
}

static bool has_large_input(const struct cy_eval *e, const struct cy_memo *memo)
{
    for (unsigned i = 0; i < memo->inputs.count; i++)
        if (cy_stamp(&memo->inputs.at[i]->values[e->row & memo->inputs.at[i]->mask])) return true;
    return false;
}

__attribute__((noinline)) static sdb_status eval_checked(struct cy_eval *e, const struct cy_expr *x,
                                                         struct value *out)
{
    struct cy_context *context = e->context;
    struct cy_memo *memo = x->memo;
    const unsigned ticks = context->ticks;
    const size_t bytes = e->arena->used_bytes;
    const sdb_status repeats = memo->is_costly ? check_inputs(e, memo) : SDB_END;

    if (repeats < SDB_OK) return repeats;
    if (memo->has_result) {
        *out = memo->result;
        return memo->is_lent ? SDB_OK : sdb__cy_keep(e, out);
    }
    TRY(sdb__cy_compute(e, x, out));
    if (repeats == SDB_OK) return keep_result(context, memo, *out);
    if (!memo->is_costly && (cy_stamp(out) || context->ticks - ticks >= CY_LARGE_COUNT ||
                             e->arena->used_bytes - bytes >= COSTLY_BYTES ||
                             has_large_input(e, memo))) {
        memo->is_costly = true;
        memo->next_costly = context->memos;
        context->memos = memo;
    }
    if (!memo->is_costly) memo->unchecked_calls = CALLS_PER_COST_CHECK - 1;
    return SDB_OK;
}

sdb_status sdb__cy_eval_memo(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    if (!x->memo->unchecked_calls) return eval_checked(e, x, out);
    x->memo->unchecked_calls--;
    return sdb__cy_compute(e, x, out);
}
