/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_tie_runs.c: the input of a sort whose rows already come in the order of its first terms.
 *
 * The number of a run replaces those terms. Under a LIMIT, no later run can displace a row.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/sort_input.h"

struct tie_runs_op {
    struct op op;
    struct op *child;
    const struct op *sort;
    const struct order *orders;
    unsigned order_count;
    struct value *first; /* by order: the values of the current run, with text in op.eval.texts */
    uint64_t rows_read;
    int64_t run;
    bool is_over;
};

static const struct value *tie_value(const struct tie_runs_op *t, unsigned order, unsigned row)
{
    const struct binding *column = &t->child->bindings[t->orders[order].column];

    return &column->values[row & column->mask];
}

static sdb_status tie_runs_open(struct op *op)
{
    struct tie_runs_op *t = (struct tie_runs_op *)op;

    t->rows_read = 0;
    t->is_over = false;
    return op_open(t->child);
}

/* Starts a new run at a row, unless the row ties with the current one. */
static sdb_status place_in_run(struct tie_runs_op *t, unsigned row)
{
    int order = !t->rows_read;

    for (unsigned i = 0; i < t->order_count && !order; i++)
        TRY(collate_compare(t->op.eval.run, &t->first[i], tie_value(t, i, row),
                            t->orders[i].collation, &order));
    t->is_over = t->sort->most && t->rows_read >= t->sort->most &&
                 (order || MUTANT(ties_left_unread));
    if (!order) return SDB_OK;
    t->run++;
    sdb__arena_reset(&t->op.eval.texts);
    for (unsigned i = 0; i < t->order_count; i++) {
        t->first[i] = *tie_value(t, i, row);
        TRY(sdb__value_keep(&t->op.eval.texts, &t->first[i]));
    }
    return SDB_OK;
}

static sdb_status tie_runs_next(struct op *op, unsigned want)
{
    struct tie_runs_op *t = (struct tie_runs_op *)op;
    const uint64_t most = t->sort->most;

    if (t->is_over) return SDB_END;
    TRY(op_read(t->child, most && most < ROWS ? (unsigned)most + 1 : want, !most));
    for (op->count = 0; op->count < t->child->count; op->count++, t->rows_read++) {
        TRY(place_in_run(t, op->count));
        if (t->is_over) break;
        op->bindings[op->width - 1].values[op->count] = value_int(t->run);
    }
    return op->count ? SDB_OK : SDB_END;
}

struct op *sdb__op_tie_runs(struct planner *planner, struct op *child, const struct order *orders,
                            unsigned count)
{
    static const struct op_kind kind = {.name = "tie runs", tie_runs_open, tie_runs_next,
                                        sdb__op_nothing};
    struct value *first = sdb__plan_alloc(planner, count, sizeof *first);
    struct value *runs = sdb__plan_alloc(planner, ROWS, sizeof *runs);
    struct tie_runs_op *t =
        child ? sdb__op_new(planner, &kind, sizeof *t, child->width + 1, false) : NULL;

    if (!t) return NULL;
    for (unsigned i = 0; i < child->width; i++) t->op.bindings[i] = child->bindings[i];
    t->op.bindings[child->width] = (struct binding){.values = runs, .mask = UINT32_MAX};
    t->op.rows = child->rows;
    t->child = child;
    t->orders = orders;
    t->order_count = count;
    t->first = first;
    return &t->op;
}

void sdb__tie_runs_of(struct op *runs, const struct op *sort)
{
    ((struct tie_runs_op *)runs)->sort = sort;
}
