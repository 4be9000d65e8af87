/* SPDX-License-Identifier: Apache-2.0 */
/* op_values.c: the rows of VALUES. */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/ops/operators.h"

struct values_op {
    struct op op;
    struct code **codes; /* width of them a row */
    unsigned rows, at;
};

static sdb_status values_open(struct op *op)
{
    ((struct values_op *)op)->at = 0;
    return SDB_OK;
}

static sdb_status values_next(struct op *op, unsigned want)
{
    struct values_op *v = (struct values_op *)op;
    const struct value *value;

    if (v->at == v->rows) return SDB_END;
    sdb__arena_reset(&op->eval.texts);
    for (op->count = 0; op->count < want && v->at < v->rows; op->count++, v->at++)
        for (unsigned i = 0; i < op->width; i++) {
            TRY(sdb__code_value(v->codes[v->at * op->width + i], &op->eval, &value));
            op->bindings[i].values[op->count] = *value;
        }
    return SDB_OK;
}

struct op *sdb__op_values(struct planner *planner, struct select *core, const struct scope *scope)
{
    static const struct op_kind kind = {.name = "values", values_open, values_next,
                                         sdb__op_nothing};
    unsigned width = core->values->items.count, at = 0;
    struct values_op *v = sdb__op_new(planner, &kind, sizeof *v, width, true);

    if (!v) return NULL;
    for (const struct rows *row = core->values; row; row = row->next) v->rows++;
    v->codes = sdb__plan_alloc(planner, (size_t)v->rows * width, sizeof(struct code *));
    for (const struct rows *row = core->values; v->codes && row; row = row->next)
        for (const struct item *i = row->items.first; i; i = i->next)
            if (sdb__compile(planner, i->expr, scope, &v->codes[at++]) != SDB_OK) return NULL;
    v->op.rows = v->rows;
    v->op.is_lookup = v->rows == 1;
    return v->codes ? &v->op : NULL;
}
