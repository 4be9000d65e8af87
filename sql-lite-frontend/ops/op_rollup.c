/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_rollup.c: GROUP BY ROLLUP: each row as often as there are groups that it belongs to.
 *
 * Idea: rows by (a, b), by (a) and all together are grouped in one pass if each of them comes three
 *   times, with a level: the number of keys, from the last one on, that do not count there. The
 *   level is a key itself, for NULL may also be what a row has.
 * Costs: as if there were so many times as many rows; they are read once.
 * Not here: the total of no rows (op_group.c).
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"

struct rollup_op {
    struct op op;
    struct op *child;
    unsigned keys, level; /* level: of the next batch; above `keys`: another one is read */
};

static sdb_status rollup_open(struct op *op)
{
    struct rollup_op *r = (struct rollup_op *)op;

    r->level = r->keys + 1;
    return op_open(r->child);
}

static sdb_status rollup_next(struct op *op, unsigned want)
{
    struct rollup_op *r = (struct rollup_op *)op;
    struct value *levels = op->bindings[op->width - 1].values;

    if (r->level > r->keys) {
        TRY(op_next(r->child, want));
        sdb__op_copy(op, r->child);
        r->level = 0;
    }
    for (unsigned row = 0; row < op->count; row++) levels[row] = value_int(r->level);
    r->level++;
    return SDB_OK;
}

static void rollup_close(struct op *op)
{
    (void)op;
}

struct op *sdb__op_rollup(struct planner *planner, struct op *child, unsigned keys, int number)
{
    static const struct op_kind kind = {.name = "rollup", rollup_open, rollup_next, rollup_close};
    struct rollup_op *r = child ? sdb__op_new(planner, &kind, sizeof *r, child->width + 1, true)
                                : NULL;

    if (!r) return NULL;
    r->child = child;
    r->keys = keys;
    r->op.rows = child->rows * (keys + 1);
    sdb__op_side(&r->op, 0, child);
    r->op.bindings[child->width].source = number;
    return &r->op;
}
