/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_stream_group.c: streaming aggregation, of input in which the rows of each group are adjacent.
 *
 * It holds one group at a time, on the connection's thread, and so can run any aggregate function.
 * Without keys there is one group, even if there are no rows. The values of a DISTINCT call and the
 * rows of a call with ORDER BY can spill. A function's own state, as that of group_concat, cannot.
 *
 * With `holds_all`, the input is in any order. All groups then stay in memory, and each row first
 * makes its own group the current one.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/ordered_call.h"
#include "sql-lite-frontend/exec/spillset.h"
#include "sql-lite-frontend/exec/twin.h"
#include "sql-lite-frontend/ops/operators.h"
#include "sql-lite-frontend/parse/sql_text.h"

struct group_op {
    struct op op;
    struct op *child;
    struct grouping by;
    void **states;         /* by aggregate */
    bool *is_extreme;      /* by aggregate: min or max, whose row supplies the bare columns */
    bool follows_extreme;  /* there are bare columns, and such an aggregate */
    struct value *values;  /* of the group: the keys, then the bare columns */
    struct arena arena;    /* the text of those, and what the states point to */
    struct eval input;     /* for the codes */
    uint64_t counted;
    struct spillset seen;  /* for DISTINCT: a number for group and aggregate, and a value */
    struct value *waiting; /* a call that may be put off: that number, the arguments, ORDER BY */
    struct binding *waiting_columns;
    unsigned waiting_width;
    struct ordered_calls ordered;
    unsigned row;          /* the next one of the child's batch */
    bool has_group;        /* the states have rows, or are those of a query without keys */
    bool has_read_rows, is_over;
    unsigned next_set;     /* of the totals of an empty input */
    struct held_groups {
        struct keyset keys;
        struct buffer key;
        uint8_t **blocks; /* by number in `keys`: the values, and then the states */
        size_t count, capacity, current;
        uint32_t *order;  /* by their keys; NULL until all rows have been read */
        size_t returned;
        uint8_t *spare;   /* the block of a group that is not held */
    } held;
};

static size_t state_bytes(const struct aggregate *f)
{
    const size_t bytes = (f->function->state + 7u) & ~7u;

    return bytes < sizeof(struct value) ? sizeof(struct value) : bytes; /* for step_and_follow */
}

static size_t block_bytes(const struct grouping *by)
{
    size_t bytes = (by->key_count + by->bare_count) * sizeof(struct value);

    for (unsigned i = 0; i < by->count; i++) bytes += state_bytes(&by->aggregates[i]);
    return bytes;
}

static void use_block(struct group_op *g, uint8_t *block)
{
    g->values = (struct value *)(void *)block;
    block += (g->by.key_count + g->by.bare_count) * sizeof *g->values;
    for (unsigned i = 0; i < g->by.count; i++) {
        g->states[i] = block;
        block += state_bytes(&g->by.aggregates[i]);
    }
}

static void use_held_group(struct group_op *g, size_t number)
{
    assert(number < g->held.count);
    g->held.current = number;
    use_block(g, g->held.blocks[number]);
}

static struct call call_of(struct group_op *g, unsigned i)
{
    const struct aggregate *f = &g->by.aggregates[i];

    return (struct call){g->op.eval.run, &g->arena, f->collation, f->function};
}

static void drop_states(struct group_op *g)
{
    for (unsigned i = 0; i < g->by.count; i++) {
        const struct call call = call_of(g, i);

        if (call.function->drop) call.function->drop(&call, g->states[i]);
        memset(g->states[i], 0, call.function->state);
    }
}

static void forget_held_groups(struct group_op *g)
{
    struct run *run = g->op.eval.run;
    struct held_groups *h = &g->held;

    for (size_t i = 0; i < h->count; i++) {
        use_held_group(g, i);
        drop_states(g);
    }
    sdb__keyset_done(&h->keys, run);
    sdb__buffer_done(run->allocator, &h->key);
    sdb__mem_free(run->allocator, (void *)h->blocks);
    sdb__mem_free(run->allocator, h->order);
    *h = (struct held_groups){.keys = h->keys, .spare = h->spare};
    use_block(g, h->spare);
}

static void forget_group(struct group_op *g)
{
    struct run *run = g->op.eval.run;

    if (g->has_group && !g->held.count) drop_states(g);
    if (g->by.holds_all) forget_held_groups(g);
    if (g->has_group && g->waiting_width) {
        sdb__spillset_done(&g->seen, run);
        sdb__ordered_done(&g->ordered, run);
    }
    sdb__arena_reset(&g->arena);
    g->has_group = false;
}

static void group_close(struct op *op)
{
    struct group_op *g = (struct group_op *)op;
    struct run *run = op->eval.run;

    forget_group(g);
    sdb__arena_done(&g->arena);
    sdb__arena_done(&g->input.texts);
    g->arena = g->input.texts = (struct arena){.allocator = run->allocator};
    run->memory -= g->counted;
    g->counted = 0;
    g->is_over = true;
}

static sdb_status hold(struct group_op *g)
{
    return sdb__run_hold(g->op.eval.run, &g->counted,
                         g->arena.used_bytes + g->held.capacity * sizeof *g->held.blocks);
}

/* ---- adding rows -------------------------------------------------------------------------- */

static sdb_status keep_values(struct group_op *g, struct value *to, struct code *const *codes,
                              unsigned count, unsigned row)
{
    for (unsigned i = 0; i < count; i++) {
        to[i] = *code_at(codes[i], row);
        TRY(sdb__value_keep(&g->arena, &to[i]));
    }
    return SDB_OK;
}

static sdb_status keep_bare(struct group_op *g, unsigned row)
{
    return keep_values(g, g->values + g->by.key_count, g->by.bare, g->by.bare_count, row);
}

/* Passes g->waiting to its aggregate, or keeps it until the group can be sorted. */
static sdb_status step_waiting(struct group_op *g)
{
    const unsigned number = (unsigned)(g->waiting[0].i % g->by.count);
    const struct aggregate *f = &g->by.aggregates[number];
    const struct call call = call_of(g, number);
    const struct value *args[ARGS_MOST];

    if (g->held.count) use_held_group(g, (size_t)(g->waiting[0].i / g->by.count));
    if (f->order_count)
        return sdb__ordered_wait(&g->ordered, call.run, number, f, g->waiting_columns);
    for (unsigned k = 0; k < f->arg_count; k++) args[k] = &g->waiting[1 + k];
    return f->function->step(&call, g->states[number], args, f->arg_count);
}

/* Whether g->waiting has a new value. A value that has spilled is judged by add_spilled_values. */
static sdb_status is_new_value(struct group_op *g, const struct aggregate *f, bool *out)
{
    struct buffer *key = &g->seen.key;
    struct run *run = g->op.eval.run;

    TRY(sdb__buffer_reserve(run->allocator, key, VARINT_MAX));
    key->size = sdb__varint_put(key->data, (uint64_t)g->waiting[0].i);
    for (unsigned i = 0; i < (f->has_key ? 1 : f->arg_count); i++)
        TRY(collate_key(run, key, &g->waiting[1 + i],
                        i == f->function->compares_second ? f->collation : ORDERED_BYTES));
    return sdb__spillset_add(&g->seen, run, g->counted, g->waiting_columns, g->waiting_width, 0,
                             out);
}

static sdb_status add_spilled_values(struct group_op *g)
{
    const struct value *values;
    sdb_status status;
    sdb_slice key;

    sdb__keyset_done(&g->seen.keys, g->op.eval.run);
    for (unsigned n = 1; (status = sdb__spool_next(&g->seen.more, &key, &values)) == SDB_OK; n++) {
        memcpy(g->waiting, values, g->waiting_width * sizeof *values);
        TRY(step_waiting(g));
        TRY(hold(g));
        if (n % ROWS == 0) TRY(run_check(g->op.eval.run));
    }
    sdb__spool_done(&g->seen.more);
    return status == SDB_END ? SDB_OK : status;
}

static bool passes_filter(const struct aggregate *f, unsigned row)
{
    return !f->filter || sdb__value_truth(code_at(f->filter, row)) == 1;
}

static sdb_status step_row(struct group_op *g, unsigned number, unsigned row)
{
    const struct aggregate *f = &g->by.aggregates[number];
    const struct call call = call_of(g, number);
    const struct value *args[ARGS_MOST];
    bool is_new = true;

    if (!passes_filter(f, row)) return SDB_OK;
    if (!f->order_count && (!f->distinct || g->is_extreme[number])) {
        for (unsigned k = 0; k < f->arg_count; k++) args[k] = code_at(f->args[k], row);
        return f->function->step(&call, g->states[number], args, f->arg_count);
    }
    g->waiting[0] = value_int((int64_t)(g->held.current * g->by.count + number));
    for (unsigned k = 0; 1 + k < g->waiting_width; k++)
        g->waiting[1 + k] = k < f->arg_count + f->order_count ? *code_at(f->args[k], row)
                                                              : value_null();
    if (f->distinct && g->waiting[1].type != VALUE_NULL) TRY(is_new_value(g, f, &is_new));
    return is_new ? step_waiting(g) : SDB_OK;
}

static sdb_status step_rows(struct group_op *g, unsigned number, unsigned first, unsigned end)
{
    const struct aggregate *f = &g->by.aggregates[number];
    void *states[ROWS];

    if (f->function->steps && !f->filter && !f->distinct && !f->order_count) {
        for (unsigned k = 0; k < end - first; k++) states[k] = g->states[number];
        f->function->steps(states, f->arg_count ? f->args[0] : NULL, sdb__all_rows + first,
                           end - first);
        return SDB_OK;
    }
    for (unsigned row = first; row < end; row++) TRY(step_row(g, number, row));
    return SDB_OK;
}

/* A row supplies the bare columns, unless the last min or max has a better row already. */
static sdb_status step_and_follow(struct group_op *g, unsigned row)
{
    bool is_beaten = false;

    for (unsigned i = 0; i < g->by.count; i++) {
        struct value before = value_null();

        if (g->is_extreme[i]) memcpy(&before, g->states[i], sizeof before); /* its first member */
        TRY(step_row(g, i, row));
        if (g->is_extreme[i])
            is_beaten = !passes_filter(&g->by.aggregates[i], row) ||
                        (before.type != VALUE_NULL &&
                         memcmp((const uint8_t *)&before, g->states[i], sizeof before) == 0);
    }
    return is_beaten ? SDB_OK : keep_bare(g, row);
}

/* Finds the end of the rows, from `first` on, that have the keys of the group. */
static sdb_status find_group_end(struct group_op *g, unsigned first, unsigned *out_end)
{
    *out_end = g->child->count;
    for (unsigned i = 0; i < g->by.key_count; i++) {
        const struct value *key = &g->values[i];

        for (unsigned row = first; row < *out_end; row++) {
            const struct value *own = code_at(g->by.keys[i], row);
            int order = own->i != key->i;

            if (own->type != VALUE_INT || key->type != VALUE_INT)
                TRY(collate_compare(g->op.eval.run, own, key, g->by.collations[i], &order));
            if (order) *out_end = row;
        }
    }
    return SDB_OK;
}

/* Adds the next rows of the batch that belong to the group, or to a new one if there is none. */
static sdb_status add_rows(struct group_op *g)
{
    const bool is_first = !g->has_group || !g->has_read_rows;
    const unsigned first = g->row;

    if (is_first) {
        g->has_group = g->has_read_rows = true;
        TRY(keep_values(g, g->values, g->by.keys, g->by.key_count, first));
        TRY(keep_bare(g, first));
    }
    TRY(find_group_end(g, first + is_first, &g->row));
    for (unsigned row = first; g->follows_extreme && row < g->row; row++)
        TRY(step_and_follow(g, row));
    for (unsigned i = 0; !g->follows_extreme && i < g->by.count; i++)
        TRY(step_rows(g, i, first, g->row));
    return g->row == g->child->count ? hold(g) : SDB_OK;
}

static sdb_status read_batch(struct group_op *g)
{
    const sdb_status status = g->by.key_count ? op_next(g->child, ROWS) : op_drain(g->child);
    const unsigned count = g->child->count = status == SDB_OK ? g->child->count : 0;

    g->row = 0;
    TRY(status);
    sdb__arena_reset(&g->input.texts);
    for (unsigned i = 0; i < g->by.key_count; i++)
        TRY(code_run(g->by.keys[i], &g->input, sdb__all_rows, count));
    for (unsigned i = 0; i < g->by.bare_count; i++)
        TRY(code_run(g->by.bare[i], &g->input, sdb__all_rows, count));
    for (const struct aggregate *f = g->by.aggregates; f < g->by.aggregates + g->by.count; f++) {
        if (f->filter) TRY(code_run(f->filter, &g->input, sdb__all_rows, count));
        for (unsigned k = 0; k < f->arg_count + f->order_count; k++)
            TRY(code_run(f->args[k], &g->input, sdb__all_rows, count));
    }
    return SDB_OK;
}

/* ---- returning groups --------------------------------------------------------------------- */

/* Appends the group to the batch. The only group keeps its memory, and so needs no copy. */
static sdb_status finish_group(struct group_op *g)
{
    const unsigned keys = g->by.key_count, calls = g->by.count;
    struct op *op = &g->op;

    if (g->seen.more.sorter) TRY(add_spilled_values(g));
    if (g->waiting_width) TRY(sdb__ordered_sort(&g->ordered));
    for (unsigned i = 0; i < op->width; i++) {
        struct value *out = &op->bindings[i].values[op->count];

        if (i < keys || i >= keys + calls) {
            *out = g->values[i < keys ? i : i - calls];
        } else {
            const struct aggregate *f = &g->by.aggregates[i - keys];
            const struct call call = call_of(g, i - keys);

            if (f->order_count)
                TRY(sdb__ordered_tell(&g->ordered, i - keys, &call, f->arg_count,
                                      g->states[i - keys]));
            *out = value_null();
            TRY(f->function->finish(&call, g->states[i - keys], out));
        }
        if (keys && value_is_bytes(out)) TRY(sdb__value_keep(&op->eval.texts, out));
    }
    op->count++;
    if (keys && !g->held.count) forget_group(g);
    return SDB_OK;
}

static void begin_empty_group(struct group_op *g)
{
    for (unsigned i = 0; i < g->by.key_count + g->by.bare_count; i++) g->values[i] = value_null();
    g->has_group = true;
}

/* A grouping set without keys has a group even if there are no rows. */
static sdb_status finish_empty_totals(struct group_op *g)
{
    const size_t terms = g->by.key_count - 1;

    for (; g->next_set < g->by.set_count && g->op.count < ROWS; g->next_set++) {
        if (memchr(&g->by.sets[g->next_set * terms], true, terms)) continue;
        begin_empty_group(g);
        g->values[terms] = value_int(g->next_set);
        TRY(finish_group(g));
    }
    return SDB_OK;
}

/* ---- input in any order ------------------------------------------------------------------- */

static sdb_status find_held_group(struct group_op *g, unsigned row)
{
    struct run *run = g->op.eval.run;
    struct held_groups *h = &g->held;
    uint8_t *block;
    size_t number;
    bool is_new;

    h->key.size = 0;
    for (unsigned i = 0; i < g->by.key_count; i++)
        TRY(collate_key(run, &h->key, code_at(g->by.keys[i], row), g->by.collations[i]));
    TRY(sdb__keyset_add(&h->keys, run, h->key.data, h->key.size, &number, &is_new));
    if (!is_new) {
        use_held_group(g, number);
        return SDB_OK;
    }
    TRY(sdb__mem_reserve(run->allocator, (void *)&h->blocks, &h->capacity, number + 1,
                         sizeof *h->blocks));
    block = sdb__arena_alloc(&g->arena, block_bytes(&g->by));
    if (!block) return SDB_NOMEM;
    h->blocks[h->count++] = memset(block, 0, block_bytes(&g->by));
    use_held_group(g, number);
    g->has_group = g->has_read_rows = true;
    TRY(keep_values(g, g->values, g->by.keys, g->by.key_count, row));
    return keep_bare(g, row);
}

static sdb_status hold_groups(struct group_op *g)
{
    sdb_status status;

    while ((status = read_batch(g)) == SDB_OK) {
        for (unsigned row = 0; row < g->child->count; row++) {
            TRY(find_held_group(g, row));
            if (g->follows_extreme) TRY(step_and_follow(g, row));
            for (unsigned i = 0; !g->follows_extreme && i < g->by.count; i++)
                TRY(step_row(g, i, row));
        }
        TRY(hold(g));
    }
    if (status != SDB_END) return status;
    g->is_over = true;
    if (g->seen.more.sorter) TRY(add_spilled_values(g));
    return sdb__keyset_order(&g->held.keys, g->op.eval.run->allocator, &g->held.order);
}

static sdb_status finish_held_groups(struct group_op *g, unsigned want)
{
    if (!g->is_over) TRY(hold_groups(g));
    while (g->held.returned < g->held.count && g->op.count < want) {
        use_held_group(g, g->held.order[g->held.returned++]);
        TRY(finish_group(g));
    }
    return hold(g);
}

/* ---- the operator ------------------------------------------------------------------------- */

static sdb_status group_open(struct op *op)
{
    struct group_op *g = (struct group_op *)op;

    forget_group(g);
    g->row = g->child->count = g->next_set = 0;
    g->has_read_rows = g->is_over = false;
    if (!g->by.key_count) begin_empty_group(g);
    return op_open(g->child);
}

static sdb_status group_next(struct op *op, unsigned want)
{
    struct group_op *g = (struct group_op *)op;

    op->count = 0;
    sdb__arena_reset(&op->eval.texts);
    if (g->by.holds_all) TRY(finish_held_groups(g, want));
    while (!g->is_over && op->count < want) {
        sdb_status status = SDB_OK;

        if (g->row == g->child->count) {
            if (op->count) break;
            status = read_batch(g);
        }
        g->is_over = status == SDB_END;
        if (!g->is_over) TRY(status == SDB_OK ? add_rows(g) : status);
        if (g->has_group && (g->is_over || g->row < g->child->count)) TRY(finish_group(g));
    }
    if (g->is_over && !g->has_read_rows) TRY(finish_empty_totals(g));
    if (op->count) return SDB_OK;
    if (run_is_tight(op->eval.run)) group_close(op);
    return SDB_END;
}

/* ---- planning ----------------------------------------------------------------------------- */

static void group_describe(const struct op *op, struct sql_text *to)
{
    const struct grouping *by = &((const struct group_op *)op)->by;

    sdb__text_add(to, by->holds_all ? "HASH FOR GROUP BY"
                      : by->key_count ? "STREAM FOR GROUP BY" : "AGGREGATE");
}

/* Only a single group whose states do not grow can be computed by another thread. */
static struct op *group_twin(const struct op *op, struct twin *t)
{
    const struct group_op *g = (const struct group_op *)op;
    struct op *child = g->by.key_count ? sdb__twin_refuse(t) : sdb__twin_op(t, g->child);
    struct grouping by = g->by;

    by.bare = sdb__twin_codes(t, by.bare, by.bare_count);
    by.aggregates = sdb__plan_alloc(&t->planner, by.count, sizeof *by.aggregates);
    for (unsigned i = 0; by.aggregates && i < by.count; i++) {
        struct aggregate *f = &by.aggregates[i];

        *f = g->by.aggregates[i];
        if (f->distinct || f->order_count || collation_is_own(f->collation) ||
            f->function->purity != PURE || !(f->function->steps || g->is_extreme[i]))
            return sdb__twin_refuse(t);
        f->args = sdb__twin_codes(t, f->args, f->arg_count);
        f->filter = sdb__twin_code(t, f->filter);
    }
    return sdb__op_stream_group(&t->planner, child, &by);
}

static bool plan_states(struct planner *planner, struct group_op *g)
{
    const struct grouping *by = &g->by;

    g->states = sdb__plan_alloc(planner, by->count, sizeof(void *));
    g->is_extreme = sdb__plan_alloc(planner, by->count, sizeof *g->is_extreme);
    g->held.spare = sdb__plan_alloc(planner, 1, block_bytes(by));
    for (unsigned i = 0; i < by->count && planner->p->status == SDB_OK; i++) {
        const struct aggregate *f = &by->aggregates[i];
        const unsigned width = f->distinct || f->order_count ? 1 + f->arg_count + f->order_count
                                                             : 0;

        g->is_extreme[i] = f->function->extreme != 0;
        g->follows_extreme |= g->is_extreme[i] && by->bare_count;
        if (g->waiting_width < width) g->waiting_width = width;
    }
    g->waiting = sdb__plan_alloc(planner, g->waiting_width + 1, sizeof *g->waiting);
    g->waiting_columns = sdb__plan_alloc(planner, g->waiting_width, sizeof *g->waiting_columns);
    if (planner->p->status != SDB_OK) return false;
    use_block(g, g->held.spare);
    for (unsigned i = 0; i < g->waiting_width; i++) g->waiting_columns[i].values = &g->waiting[i];
    return true;
}

struct op *sdb__op_stream_group(struct planner *planner, struct op *child,
                                const struct grouping *by)
{
    static const struct op_kind kind = {.name = "group", group_open, group_next, group_close,
                                        group_describe, group_twin};
    const unsigned width = by->key_count + by->count + by->bare_count;
    struct group_op *g = child ? sdb__op_new(planner, &kind, sizeof *g, width, true) : NULL;

    if (!g) return NULL;
    assert(!by->holds_all || by->key_count);
    g->child = child;
    g->by = *by;
    g->input = g->op.eval;
    g->op.rows = by->key_count ? child->rows / 10 + 1 : 1;
    g->arena.allocator = planner->run->allocator;
    sdb__ordered_init(&g->ordered, planner->run, by);
    sdb__spillset_init(&g->seen, planner->run);
    sdb__keyset_init(&g->held.keys, planner->run);
    return plan_states(planner, g) ? &g->op : NULL;
}
