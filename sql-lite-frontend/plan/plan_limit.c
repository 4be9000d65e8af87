/* SPDX-License-Identifier: Apache-2.0 */
/* plan_limit.c: plans LIMIT and OFFSET, and the order of a compound SELECT. */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/plan/plan.h"

static struct op *plan_limit(struct planner *planner, struct op *op, const struct select *select,
                             struct cells *cells, bool skips)
{
    const struct scope scope = {NULL, 0, cells};
    struct code *limit = NULL, *offset = NULL;

    if (!op) return NULL;
    if ((select->limit && sdb__compile(planner, select->limit, &scope, &limit) != SDB_OK) ||
        (select->offset && sdb__compile(planner, select->offset, &scope, &offset) != SDB_OK))
        return NULL;
    return sdb__op_limit(planner, op, limit, offset, skips);
}

struct op *sdb__plan_limit(struct planner *planner, struct op *op, const struct select *select,
                           struct cells *cells)
{
    return plan_limit(planner, op, select, cells, true);
}

struct op *sdb__plan_first_rows(struct planner *planner, struct op *op, const struct select *select,
                                struct cells *cells)
{
    return plan_limit(planner, op, select, cells, false);
}

const struct order *sdb__plan_orders(struct planner *planner, const struct select *select)
{
    struct order *orders = sdb__plan_alloc(planner, select->order.count, sizeof *orders);
    unsigned count = 0;
    bool written;

    for (const struct item *i = select->order.first; orders && i; i = i->next) {
        const struct expr *x = i->expr->kind == EXPR_COLLATE ? i->expr->left : i->expr;

        orders[count++] = (struct order){(unsigned)x->column,
                                         (uint8_t)sdb__expr_collation(i->expr, &written),
                                         i->descending, i->nulls_last, i->nulls_first};
    }
    return orders;
}
