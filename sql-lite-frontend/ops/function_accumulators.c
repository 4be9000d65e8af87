/* SPDX-License-Identifier: Apache-2.0 */
/* function_accumulators.c: any aggregate function inside a typed pipeline. */
#include "sql-lite-frontend/ops/function_accumulators.h"

#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "engine/batch/join_index.h"
#include "sql-lite-frontend/func/analytics/moments.h"

static const struct aggregate *aggregate_of(const struct accumulator *a)
{
    return ((const struct function_call *)a->detail)->aggregate;
}

/* The arguments of one row. Only a call with many of them allocates. */
enum { FEW_ARGS = 8 };

struct row_args {
    const struct value **pointers;
    struct value *values;
    uint8_t (*texts)[VECTOR_TEXT_MAX];
};

typedef sdb_status (*row_args_fn)(const struct accumulator *a, const struct accumulator_input *in,
                                  unsigned row, void *context, const struct row_args *args);

static inline sdb_status call_with(const struct accumulator *a, const struct accumulator_input *in,
                                   unsigned row, row_args_fn fn, void *context,
                                   const struct row_args *args)
{
    for (unsigned i = 0; i < aggregate_of(a)->arg_count; i++) {
        args->values[i] = sdb__vector_get(&in->args[i], row, args->texts[i]);
        args->pointers[i] = &args->values[i];
    }
    return fn(a, in, row, context, args);
}

static sdb_status with_many_args(const struct accumulator *a, const struct accumulator_input *in,
                                 unsigned row, row_args_fn fn, void *context)
{
    const sdb_allocator *allocator = in->context.arena->allocator;
    const size_t count = aggregate_of(a)->arg_count;
    HEAP_LOCAL(const struct value *, pointers, count, allocator);
    HEAP_LOCAL(struct value, values, count, allocator);
    HEAP_LOCAL(uint8_t[VECTOR_TEXT_MAX], texts, count, allocator);

    if (!pointers || !values || !texts) return SDB_NOMEM;
    return call_with(a, in, row, fn, context, &(struct row_args){pointers, values, texts});
}

static inline sdb_status with_args(const struct accumulator *a, const struct accumulator_input *in,
                                   unsigned row, row_args_fn fn, void *context)
{
    const struct value *pointers[FEW_ARGS];
    struct value values[FEW_ARGS];
    uint8_t texts[FEW_ARGS][VECTOR_TEXT_MAX];

    if (aggregate_of(a)->arg_count > FEW_ARGS) return with_many_args(a, in, row, fn, context);
    return call_with(a, in, row, fn, context, &(struct row_args){pointers, values, texts});
}

/* ---- a step for each row ------------------------------------------------------------------ */

static sdb_status step_with(const struct accumulator *a, const struct accumulator_input *in,
                            unsigned row, void *own, const struct row_args *args)
{
    const struct call call = call_in(a, &in->context);

    (void)row;
    return call.function->step(&call, own, args->pointers, aggregate_of(a)->arg_count);
}

sdb_status sdb__accumulator_step(const struct accumulator *a, const struct accumulator_input *in,
                                 unsigned row, void *own)
{
    return with_args(a, in, row, step_with, own);
}

static sdb_status step_each(const struct accumulator *a, const struct accumulator_input *in,
                            uint8_t *const *states)
{
    const struct selection s = in->selection;

    for (unsigned i = 0; i < s.count; i++)
        TRY(sdb__accumulator_step(a, in, s.rows[i], state_of(a, states[s.rows[i]])));
    return SDB_OK;
}

static sdb_status merge_steps(const struct accumulator *a, struct arena *arena, uint8_t *into,
                              const uint8_t *from)
{
    (void)arena;
    aggregate_of(a)->function->merge(state_of(a, into), const_state_of(a, from));
    return SDB_OK;
}

static sdb_status finish_steps(const struct accumulator *a,
                               const struct accumulator_context *context, uint8_t *state,
                               struct value *out)
{
    const struct call call = call_in(a, context);

    *out = value_null();
    return call.function->finish(&call, state_of(a, state), out);
}

const struct accumulator_kind sdb__accumulate_steps = {.add_each = step_each,
                                                       .finish = finish_steps};
const struct accumulator_kind sdb__accumulate_merged_steps = {
    .add_each = step_each, .combine = merge_steps, .finish = finish_steps};

/* ---- moments ------------------------------------------------------------------------------ */

struct number_pairs {
    const double *x, *y; /* y is NULL for a function of one argument */
    double rooms[2][VECTOR_ROWS];
};

/* False: an argument is not a vector of numbers. */
static bool read_pairs(const struct accumulator *a, const struct accumulator_input *in,
                       struct number_pairs *out)
{
    const unsigned count = aggregate_of(a)->arg_count;

    out->x = sdb__vector_doubles(&in->args[count - 1], in->selection, out->rooms[0]);
    out->y = count > 1 ? sdb__vector_doubles(in->args, in->selection, out->rooms[1]) : NULL;
    return out->x && (out->y || count == 1);
}

static sdb_status moments_of_each(const struct accumulator *a, const struct accumulator_input *in,
                                  uint8_t *const *states)
{
    const struct selection s = in->selection;
    struct number_pairs pairs;

    if (!read_pairs(a, in, &pairs)) return step_each(a, in, states);
    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        moments_add(state_of(a, states[row]), pairs.x[row], pairs.y ? pairs.y[row] : 0);
    }
    return SDB_OK;
}

/* Two passes. Means are taken relative to the first row, so that those of constants are exact. */
static sdb_status moments_of_all(const struct accumulator *a, const struct accumulator_input *in,
                                 uint8_t *state)
{
    const struct selection s = in->selection;
    struct moments m = {.n = s.count};
    struct number_pairs pairs;
    const double *x, *y;

    if (!read_pairs(a, in, &pairs)) {
        for (unsigned i = 0; i < s.count; i++)
            TRY(sdb__accumulator_step(a, in, s.rows[i], state_of(a, state)));
        return SDB_OK;
    }
    x = pairs.x;
    y = pairs.y ? pairs.y : x;
    for (unsigned i = 0; i < s.count; i++) {
        m.mean_x += x[s.rows[i]] - x[*s.rows];
        m.mean_y += y[s.rows[i]] - y[*s.rows];
    }
    m.mean_x = x[*s.rows] + m.mean_x / m.n;
    m.mean_y = y[*s.rows] + m.mean_y / m.n;
    for (unsigned i = 0; i < s.count; i++) {
        const double dx = x[s.rows[i]] - m.mean_x, dy = y[s.rows[i]] - m.mean_y;

        m.sxx += dx * dx;
        m.syy += dy * dy;
        m.sxy += dx * dy;
    }
    if (!pairs.y) m.mean_y = m.syy = m.sxy = 0;
    sdb__moments_merge(state_of(a, state), &m);
    return SDB_OK;
}

const struct accumulator_kind sdb__accumulate_moments = {0, 2, moments_of_all, moments_of_each,
                                                         merge_steps, finish_steps};

/* ---- DISTINCT and ORDER BY ---------------------------------------------------------------- */

struct collected_row {
    struct collected_row *previous;
    struct collected_row *children[2]; /* of a DISTINCT call: a treap, by the arguments */
    struct value values[];
};

struct collected_rows {
    struct collected_row *last, *root;
    size_t count;
};

struct row_order {
    const struct order *orders;
    unsigned count, first; /* their columns count from `first` */
};

static int compare_values(const struct row_order *by, const struct value *a, const struct value *b)
{
    for (const struct order *o = by->orders; o < by->orders + by->count; o++) {
        const struct value *x = &a[by->first + o->column];
        const struct value *y = &b[by->first + o->column];
        const int order = sdb__value_compare(x, y, (enum ordered_text)o->collation);
        const bool has_null = x->type == VALUE_NULL || y->type == VALUE_NULL;

        if (!order) continue;
        if (has_null && (o->nulls_first || o->nulls_last)) return o->nulls_last ? -order : order;
        return o->descending ? -order : order;
    }
    return 0;
}

static bool is_in_tree(const struct row_order *by, const struct collected_row *root,
                       const struct value *values)
{
    for (int order; root; root = root->children[order > 0])
        if ((order = compare_values(by, values, root->values)) == 0) return true;
    return false;
}

/* Returns the new root. A row's priority is a hash of its address. */
static struct collected_row *add_to_tree(const struct row_order *by, struct collected_row *root,
                                         struct collected_row *row)
{
    struct collected_row *child;
    int side;

    if (!root) return row;
    side = compare_values(by, row->values, root->values) > 0;
    child = root->children[side] = add_to_tree(by, root->children[side], row);
    if (key_hash((uintptr_t)child) < key_hash((uintptr_t)root)) return root;
    root->children[side] = child->children[!side];
    child->children[!side] = root;
    return child;
}

/* `by` compares the arguments. A row whose first one is NULL is never a repeat. */
struct collection {
    struct row_order by;
    struct collected_rows *rows;
};

static sdb_status collect_row(const struct accumulator *a, const struct accumulator_input *in,
                              unsigned at, void *context, const struct row_args *row_args)
{
    const struct row_order *by = &((struct collection *)context)->by;
    struct collected_rows *rows = ((struct collection *)context)->rows;
    const struct aggregate *f = aggregate_of(a);
    const unsigned width = f->arg_count + f->order_count;
    const struct value *args = row_args->values;
    uint8_t text[VECTOR_TEXT_MAX];
    struct collected_row *row;
    bool is_unique;

    is_unique = f->distinct && f->arg_count && args->type != VALUE_NULL;
    if (is_unique && is_in_tree(by, rows->root, args)) return SDB_OK;
    if (!f->order_count) TRY(step_with(a, in, at, rows + 1, row_args));
    if (!f->order_count && !is_unique) return SDB_OK;
    row = sdb__arena_alloc(in->context.arena, sizeof *row + width * sizeof *row->values);
    if (!row) return SDB_NOMEM;
    *row = (struct collected_row){.previous = rows->last};
    for (unsigned k = 0; k < width; k++) {
        row->values[k] = sdb__vector_get(&in->args[k], at, text);
        TRY(sdb__value_keep(in->context.arena, &row->values[k]));
    }
    if (is_unique) rows->root = add_to_tree(by, rows->root, row);
    rows->last = row;
    rows->count++;
    return SDB_OK;
}

static sdb_status collect_each(const struct accumulator *a, const struct accumulator_input *in,
                               uint8_t *const *states)
{
    const struct aggregate *f = aggregate_of(a);
    const struct selection s = in->selection;
    struct order terms[ARGS_MOST];

    for (unsigned i = 0; i < f->arg_count; i++)
        terms[i] = (struct order){.column = i, .collation = i == f->function->compares_second
                                                                ? a->collation : ORDERED_BYTES};
    for (unsigned i = 0; i < s.count; i++)
        TRY(with_args(a, in, s.rows[i], collect_row,
                      &(struct collection){{terms, f->arg_count, 0},
                                           state_of(a, states[s.rows[i]])}));
    return SDB_OK;
}

/* A stable merge sort. `spare` has room for half the rows. */
static void sort_collected(const struct row_order *by, struct collected_row **rows, size_t count,
                           struct collected_row **spare)
{
    const size_t half = count / 2;
    size_t left = 0, right = half;

    if (count < 2) return;
    sort_collected(by, rows, half, spare);
    sort_collected(by, rows + half, count - half, spare);
    if (compare_values(by, rows[half]->values, rows[half - 1]->values) >= 0) return;
    memcpy((void *)spare, (void *)rows, half * sizeof(struct collected_row *));
    for (size_t to = 0; left < half; to++)
        rows[to] = right < count && compare_values(by, rows[right]->values, spare[left]->values) < 0
                       ? rows[right++]
                       : spare[left++];
}

static sdb_status step_in_order(const struct aggregate *f, const struct call *call,
                                struct collected_rows *rows)
{
    struct collected_row **list = (struct collected_row **)sdb__mem_alloc(
        call->arena->allocator,
        (rows->count + rows->count / 2 + 1) * sizeof(struct collected_row *));
    const struct value *args[ARGS_MOST];
    sdb_status status = SDB_OK;
    size_t at = rows->count;

    if (!list) return SDB_NOMEM;
    for (struct collected_row *row = rows->last; row; row = row->previous) list[--at] = row;
    sort_collected(&(struct row_order){f->orders, f->order_count, f->arg_count}, list, rows->count,
                   list + rows->count);
    for (size_t i = 0; i < rows->count && status == SDB_OK; i++) {
        for (unsigned k = 0; k < f->arg_count; k++) args[k] = &list[i]->values[k];
        status = call->function->step(call, rows + 1, args, f->arg_count);
    }
    sdb__mem_free(call->arena->allocator, (void *)list);
    return status;
}

static sdb_status finish_collected(const struct accumulator *a,
                                   const struct accumulator_context *context, uint8_t *state,
                                   struct value *out)
{
    const struct call call = call_in(a, context);
    struct collected_rows *rows = state_of(a, state);

    if (aggregate_of(a)->order_count) TRY(step_in_order(aggregate_of(a), &call, rows));
    *out = value_null();
    return call.function->finish(&call, rows + 1, out);
}

const struct accumulator_kind sdb__accumulate_collected = {
    .size = sizeof(struct collected_rows), .add_each = collect_each, .finish = finish_collected};
