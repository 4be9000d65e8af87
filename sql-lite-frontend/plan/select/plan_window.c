/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_window.c: finds the window calls of a SELECT, and an order of its input that saves a sort.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/plan/select/window.h"

enum { CALLS_MOST = 1000 };

static bool gather(void *context, struct expr *x)
{
    struct gathering *g = context;

    if (x->kind != EXPR_CALL || !x->window || x->owner != g->core) return true;
    for (unsigned i = 0; i < g->count; i++)
        if (g->found[i] == x) return true;
    if (g->count == CALLS_MOST) {
        sdb__parse_fail(g->planner->p, SDB_LIMIT, x->at,
                        "too many window function calls; the limit is %d",
                        CALLS_MOST);
        return false;
    }
    g->found[g->count++] = x;
    return true;
}

bool sdb__windows_gather(struct gathering *g)
{
    g->found = sdb__plan_alloc(g->planner, CALLS_MOST, sizeof *g->found);
    if (!g->found) return false;
    for (const struct item *i = g->core->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, gather, g)) return false;
    for (const struct item *i = g->core->order.first; i && !g->core->before; i = i->next)
        if (!sdb__expr_walk(i->expr, gather, g)) return false;
    return true;
}

static bool same_items(const struct items *a, const struct items *b)
{
    const struct item *x = a->first, *y = b->first;

    for (; x && y; x = x->next, y = y->next)
        if (!sdb__expr_same(x->expr, y->expr) || x->descending != y->descending ||
            x->nulls_first != y->nulls_first || x->nulls_last != y->nulls_last ||
            x->expr->collation != y->expr->collation)
            return false;
    return !x && !y;
}

bool sdb__windows_sort_alike(const struct window *a, const struct window *b)
{
    return same_items(&a->partition, &b->partition) && same_items(&a->order, &b->order);
}

bool sdb__windows_are_same(const struct window *a, const struct window *b)
{
    return sdb__windows_sort_alike(a, b) &&
           a->unit == b->unit && a->exclude == b->exclude && a->from.kind == b->from.kind &&
           a->to.kind == b->to.kind &&
           (!a->from.offset || sdb__expr_same(a->from.offset, b->from.offset)) &&
           (!a->to.offset || sdb__expr_same(a->to.offset, b->to.offset));
}

/* ---- rows that need not be kept ------------------------------------------------------------- */

/* Is what a call gives known when its row is read, if rows come in the order of its window? */
static bool runs(const struct expr *x)
{
    const struct window *w = x->window;

    return !w->partition.count &&
           (x->function->window == WINDOW_ROW_NUMBER ||
            (x->function->step && w->unit == FRAME_ROWS && !w->exclude &&
             w->from.kind == BOUND_FIRST && w->to.kind == BOUND_CURRENT));
}

/* The order in which that holds of all calls; NULL: there is none. */
static const struct items *running_order(const struct gathering *g)
{
    static const struct items none;

    for (unsigned i = 0; i < g->count; i++)
        if (!runs(g->found[i]) ||
            !same_items(&g->found[i]->window->order, &g->found[0]->window->order))
            return NULL;
    return g->count ? &g->found[0]->window->order : &none;
}

bool sdb__windows_need_no_sort(const struct gathering *g)
{
    const struct items *order = running_order(g);

    return order && !order->count;
}

struct op *sdb__plan_windows_from(const struct gathering *g, struct cells *cells, bool *out_ordered)
{
    struct planner *planner = g->planner;
    struct select *core = g->core;
    const struct items *order = running_order(g);
    struct select rows = *core;
    struct op *op;
    bool is_same;

    if (!order || !order->count || core->aggregates || core->group.count || core->distinct ||
        core->before)
        return sdb__plan_from(planner, core, cells, out_ordered);
    is_same = same_items(&core->order, order);
    rows.windowed = false;
    rows.order = *order;
    /* a path that has only the first term would be read to its end */
    if (order->count > 1 || (core->order.count && !is_same)) rows.limit = NULL;
    op = sdb__plan_from(planner, &rows, cells, out_ordered);
    for (unsigned i = 0; i < g->count && *out_ordered; i++)
        g->found[i]->window->order = (struct items){0};
    *out_ordered = *out_ordered && is_same;
    return op;
}
