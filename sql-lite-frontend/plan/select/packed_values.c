/* SPDX-License-Identifier: Apache-2.0 */
/* packed_values.c: see packed_values.h. */
#include "sql-lite-frontend/plan/select/packed_values.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/packed_rows.h"
#include "sql-lite-frontend/exec/compile/varying_literals.h"

const struct packed_rows *sdb__packed_values_take(struct parse *p, const struct change *change)
{
    const struct packed_rows *packed = change->packed;
    const struct rows *rows = packed ? change->select->values : NULL;

    if (!packed) return NULL;
    assert(rows && rows->next && !change->select->before);
    if (sdb__table_takes_literals_as_written(change->table->table) &&
        rows->items.count == packed->width && sdb__rows_are_literals(rows))
        return packed;
    sdb__packed_rows_expand(p, packed, change->select);
    return NULL;
}

struct packed_op {
    struct op op;
    struct op *values;
    const struct packed_rows *packed;
    const struct packed_block *block; /* NULL at the end */
    unsigned at;                      /* the next row in it */
    bool reads_packed;
};

static sdb_status packed_open(struct op *op)
{
    struct packed_op *v = (struct packed_op *)op;

    v->block = v->packed->first;
    v->at = 0;
    v->reads_packed = false;
    return op_open(v->values);
}

static sdb_status packed_next(struct op *op, unsigned want)
{
    struct packed_op *v = (struct packed_op *)op;

    if (!v->reads_packed) {
        const sdb_status status = op_next(v->values, want);

        op->count = v->values->count;
        if (status != SDB_END) return status;
        v->reads_packed = true;
    }
    for (op->count = 0; op->count < want && v->block; op->count++) {
        const struct value *row = v->block->values + (size_t)v->at * op->width;

        for (unsigned i = 0; i < op->width; i++) op->bindings[i].values[op->count] = row[i];
        if (++v->at < v->block->count) continue;
        v->block = v->block->next;
        v->at = 0;
    }
    return op->count ? SDB_OK : SDB_END;
}

struct op *sdb__op_packed_values(struct planner *planner, struct op *values,
                                 const struct packed_rows *packed)
{
    static const struct op_kind kind = {.name = "packed values", packed_open, packed_next,
                                        sdb__op_nothing};
    struct packed_op *v = values ? sdb__op_new(planner, &kind, sizeof *v, 0, false) : NULL;

    if (!v) return NULL;
    assert(values->width == packed->width && values->bindings->mask);
    sdb__op_pass(&v->op, values);
    v->op.rows += packed->count;
    v->values = values;
    v->packed = packed;
    return &v->op;
}
