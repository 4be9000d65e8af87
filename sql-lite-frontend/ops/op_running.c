/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_running.c: functions OVER windows that need no row but those before theirs.
 *
 * Idea: row_number() OVER (), and aggregates over ROWS from the first to the present one, of rows
 *   that are not parted and come in their order, are known as soon as their row is read. So nothing
 *   is kept (a sort keeps all), rows come at once, and there may be no end of them.
 * Costs: a step for each call and row.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/batch/window/vector_window.h"
#include "sql-lite-frontend/ops/vector_operators.h"

struct running_op {
    struct op op;
    struct op *child;
    const struct window_plan *by;
    void **states;       /* of each call's aggregate */
    struct arena arena;  /* what they point to */
    int64_t row;         /* how many there were */
};

static struct call call_of(struct running_op *r, unsigned i)
{
    const struct window_call *c = &r->by->calls[i];

    return (struct call){r->op.eval.run, &r->arena, c->collation, c->function};
}

static void running_close(struct op *op)
{
    struct running_op *r = (struct running_op *)op;

    /* If planning ran out of memory, states are missing. */
    for (unsigned i = 0; r->states && i < r->by->call_count && r->states[i]; i++) {
        const struct call call = call_of(r, i);

        if (call.function->drop) call.function->drop(&call, r->states[i]);
        memset(r->states[i], 0, call.function->state);
    }
    sdb__arena_done(&r->arena);
    r->arena = (struct arena){.allocator = op->eval.run->allocator};
    r->row = 0;
}

static sdb_status running_open(struct op *op)
{
    running_close(op);
    return op_open(((struct running_op *)op)->child);
}

/* What a call gives for one row after the other. */
static sdb_status run_call(struct running_op *r, unsigned number, struct value *out)
{
    const struct window_call *c = &r->by->calls[number];
    const struct binding *columns = r->op.bindings;
    const struct call call = call_of(r, number);
    const struct value *args[ARGS_MOST];

    for (unsigned row = 0; row < r->op.count; row++) {
        out[row] = value_int(r->row + row + 1);
        if (!c->function->step) continue;
        for (unsigned i = 0; i < c->arg_count; i++)
            args[i] = c->args[i].column < 0 ? &c->args[i].value
                                            : &columns[c->args[i].column].values[row];
        if (c->filter < 0 || sdb__value_truth(&columns[c->filter].values[row]) == 1)
            TRY(c->function->step(&call, r->states[number], args, c->arg_count));
        out[row] = value_null();
        TRY(function_value(c->function)(&call, r->states[number], &out[row]));
        TRY(sdb__value_keep(&r->op.eval.texts, &out[row]));
    }
    return SDB_OK;
}

static sdb_status running_next(struct op *op, unsigned want)
{
    struct running_op *r = (struct running_op *)op;
    unsigned own = r->child->width;

    TRY(op_next(r->child, want));
    sdb__arena_reset(&op->eval.texts);
    sdb__op_copy(op, r->child);
    for (unsigned i = 0; i < r->by->call_count; i++)
        TRY(run_call(r, i, op->bindings[own + i].values));
    r->row += op->count;
    return SDB_OK;
}

struct op *sdb__op_running(struct planner *planner, struct op *child, const struct window_plan *by)
{
    static const struct op_kind kind = {.name = "running", running_open, running_next,
                                        running_close};
    struct running_op *r = sdb__op_new(planner, &kind, sizeof *r, child->width + by->call_count,
                                       true);

    if (!r) return NULL;
    sdb__op_side(&r->op, 0, child);
    r->child = child;
    r->by = by;
    r->op.rows = child->rows;
    r->states = sdb__plan_alloc(planner, by->call_count, sizeof *r->states);
    for (unsigned i = 0; r->states && i < by->call_count; i++)
        r->states[i] = sdb__plan_alloc(planner, 1, by->calls[i].function->state + 1);
    r->arena.allocator = planner->run->allocator;
    return planner->p->status == SDB_OK ? &r->op : NULL;
}
