/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op_first_ties.c: ends the input of a sort with a LIMIT, if it is sorted by the first terms.
 *
 * Once the sort has all the rows that it will return, only a row that ties with the last of them in
 * those terms can displace one.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/ops/sort_input.h"

struct first_ties_op {
    struct op op;
    struct op *child;
    const struct op *sort;
    const struct order *orders;
    unsigned order_count;
    struct value *last; /* by order: of row number sort->most. The text is in op.eval.texts. */
    uint64_t rows_read;
    bool is_over;
};

static const struct value *tie_value(const struct first_ties_op *t, unsigned order, unsigned row)
{
    const struct binding *column = &t->child->bindings[t->orders[order].column];

    return &column->values[row & column->mask];
}

static sdb_status first_ties_open(struct op *op)
{
    struct first_ties_op *t = (struct first_ties_op *)op;

    t->rows_read = 0;
    t->is_over = false;
    sdb__arena_reset(&op->eval.texts);
    return op_open(t->child);
}

static sdb_status first_ties_next(struct op *op, unsigned want)
{
    struct first_ties_op *t = (struct first_ties_op *)op;
    const uint64_t most = t->sort->most, before = t->rows_read;

    if (t->is_over) return SDB_END;
    TRY(op_read(t->child, most && most < ROWS ? (unsigned)most + 1 : want, !most));
    op->count = t->child->count;
    t->rows_read += op->count;
    for (unsigned i = 0; most && t->rows_read >= most && i < t->order_count; i++) {
        int order;

        if (before < most) {
            t->last[i] = *tie_value(t, i, (unsigned)(most - before - 1));
            TRY(sdb__value_keep(&op->eval.texts, &t->last[i]));
        }
        TRY(collate_compare(op->eval.run, &t->last[i], tie_value(t, i, op->count - 1),
                            t->orders[i].collation, &order));
        t->is_over |= order || MUTANT(ties_left_unread);
    }
    return SDB_OK;
}

struct op *sdb__op_first_ties(struct planner *planner, struct op *child, const struct order *orders,
                              unsigned count)
{
    static const struct op_kind kind = {.name = "first ties", first_ties_open, first_ties_next,
                                        sdb__op_nothing};
    struct value *last = sdb__plan_alloc(planner, count, sizeof *last);
    struct first_ties_op *t = child ? sdb__op_new(planner, &kind, sizeof *t, 0, false) : NULL;

    if (!t) return NULL;
    sdb__op_pass(&t->op, child);
    t->child = child;
    t->orders = orders;
    t->order_count = count;
    t->last = last;
    return &t->op;
}

void sdb__first_ties_of(struct op *ties, const struct op *sort)
{
    ((struct first_ties_op *)ties)->sort = sort;
}
