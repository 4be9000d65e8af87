/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_default_order.c: sorts the result of a grouper as SQLite returns it, without an ORDER BY.
 *
 * Whether the reader depends on that order is known only after the reader has been planned. So the
 * sort is always planned, and skipped at run time.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/ops/vector_operators.h"

struct default_order_op {
    struct stream_op base;
    struct op *input, *sorted;
    struct op_kind sort_kind; /* without a line in EXPLAIN */
    const bool *is_unordered;
};

static void default_order_close(struct op *op)
{
    struct default_order_op *o = (struct default_order_op *)op;

    sdb__stream_op_close(op);
    op_close(o->sorted);
    op_close(o->input);
}

static sdb_status default_order_open(struct op *op)
{
    struct default_order_op *o = (struct default_order_op *)op;
    struct op *source = o->is_unordered && *o->is_unordered ? o->input : o->sorted;

    sdb__stream_op_close(op);
    assert(op_is_stream(source));
    source->most = op->most;
    TRY(sdb__stream_op_end(op, op_open(source)));
    o->base.stream = ((const struct stream_op *)source)->stream;
    return SDB_OK;
}

struct op *sdb__vector_default_order(struct planner *planner, struct op *input,
                                     const struct order *orders, unsigned count, unsigned width,
                                     const bool *is_unordered)
{
    static const struct op_kind kind = {.name = "default order", default_order_open,
                                        sdb__stream_next_rows, default_order_close};
    struct op *sorted = sdb__op_sort(planner, input, orders, count, 0, width);
    struct default_order_op *o = sorted ? sdb__op_new(planner, &kind, sizeof *o, width, true)
                                        : NULL;

    if (!o) return NULL;
    o->base.root = ((struct stream_op *)input)->root;
    o->base.op.rows = input->rows;
    o->input = input;
    o->sorted = sorted;
    o->sort_kind = *sorted->kind;
    o->sort_kind.describe = NULL;
    sorted->kind = &o->sort_kind;
    o->is_unordered = is_unordered;
    sdb__op_name(&o->base.op, input);
    return &o->base.op;
}

struct op *sdb__vector_order_by_keys(struct planner *planner, struct op *input,
                                     const uint8_t *collations, unsigned count)
{
    struct order *orders = sdb__plan_alloc(planner, count, sizeof *orders);
    const struct typed_query *root;

    if (!orders || !input) return NULL;
    if (!count) return input;
    root = ((const struct stream_op *)input)->root;
    for (unsigned i = 0; i < count; i++)
        orders[i] = (struct order){.column = i, .collation = collations[i]};
    return sdb__vector_default_order(planner, input, orders, count, input->width,
                                     root ? &root->is_unordered : NULL);
}

bool sdb__vector_feeds_operator(const struct select *core)
{
    return core->aggregates || core->group.count || core->windowed || core->distinct ||
           (core->order.count && !core->before);
}

void sdb__vector_ignore_order(struct op *op)
{
    struct op *const *sides = sdb__union_all_sides(op);
    struct typed_query *root = op_is_stream(op) ? ((struct stream_op *)op)->root : NULL;
    const struct select *core = root ? root->core : NULL; /* NULL for a compound */

    for (unsigned i = 0; sides && i < 2; i++) sdb__vector_ignore_order(sides[i]);
    sdb__vector_cte_ignore_order(op);
    if (!root) return;
    if (core && !sdb__vector_feeds_operator(core) && !core->limit && !root->is_volatile)
        for (unsigned i = 0; i < root->relation_count; i++)
            if (root->relations[i].rows) sdb__vector_ignore_order(root->relations[i].rows);
    if (!core || (!core->windowed && !core->distinct)) root->is_unordered = true;
    if (core && (!core->order.count || core->before)) root->is_distinct_unordered = true;
}
