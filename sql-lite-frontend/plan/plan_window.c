/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_window.c: finds the windowed calls of a SELECT, and has them be columns of one operator.
 * What they need of a row (arguments, and what partitions and orders) is computed as it is read.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/ops/window.h"

enum { CALLS_MOST = 1000 };

struct window *sdb__window_whole(struct parse *p, const struct window *w,
                                 const struct select *core, int depth)
{
    struct window *whole = sdb__parse_alloc(p, sizeof *whole);
    const struct window *base = core->windows;

    if (p->status != SDB_OK) return whole;
    *whole = *w;
    whole->base = NULL;
    whole->partition = sdb__items_copy(p, &w->partition);
    whole->order = sdb__items_copy(p, &w->order);
    if (!w->base) return whole;
    while (base && sdb__name_compare(base->name, w->base) != 0) base = base->next;
    if (!base || depth > 50) {
        sdb__parse_fail(p, SDB_INVALID, w->at, "no such window: %s", w->base);
        return whole;
    }
    base = sdb__window_whole(p, base, core, depth + 1);
    if (w->is_base || p->status != SDB_OK) return (struct window *)base;
    if (base->has_frame)
        sdb__parse_fail(p, SDB_INVALID, w->at, "cannot override frame specification of window: %s",
                        w->base);
    if (w->partition.count || (w->order.count && base->order.count))
        sdb__parse_fail(p, SDB_INVALID, w->at, "cannot override %s clause of window: %s",
                        w->partition.count ? "PARTITION" : "ORDER BY", w->base);
    whole->partition = base->partition;
    if (!w->order.count) whole->order = base->order;
    return whole;
}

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

/* ---- codes -------------------------------------------------------------------------------- */

struct building {
    struct planner *planner;
    const struct scope *scope;
    struct windows *by;
    unsigned own; /* columns of the child, which are in front */
    const struct expr **kept; /* what each code is of */
};

/* Has an expression be kept with each row; its place. */
static unsigned keep(struct building *b, const struct expr *x)
{
    unsigned place = b->by->code_count;

    if (sdb__compile(b->planner, x, b->scope, &b->by->codes[place]) != SDB_OK) return 0;
    b->kept[b->by->code_count++] = x;
    return b->own + place;
}

/* The same, unless it is there already. */
static unsigned keep_once(struct building *b, const struct expr *x)
{
    for (unsigned i = 0; i < b->by->code_count; i++)
        if (sdb__expr_same(b->kept[i], x)) return b->own + i;
    return keep(b, x);
}

static void add_orders(struct building *b, const struct items *items, struct order *to)
{
    bool written;

    for (const struct item *i = items->first; i; i = i->next)
        *to++ = (struct order){keep_once(b, i->expr),
                               (uint8_t)sdb__expr_collation(i->expr, &written), i->descending,
                               i->nulls_last, i->nulls_first};
}

static bool is_of_no_row(void *building, struct expr *x)
{
    const struct scope *scope = ((const struct building *)building)->scope;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < scope->count; i++)
        if (scope->bindings[i].source == x->source) return false;
    return true;
}

/* An offset is the same for all rows. One that is not is no number: the first row fails by it. */
static bool add_offset(struct building *b, struct expr *x, struct code **out)
{
    const struct scope outside = {NULL, 0, b->scope->cells};

    if (!x) return true;
    if (!sdb__expr_walk(x, is_of_no_row, b)) x = sdb__parse_alloc(b->planner->p, sizeof *x);
    return b->planner->p->status == SDB_OK && sdb__compile(b->planner, x, &outside, out) == SDB_OK;
}

static void add_window(struct building *b, const struct window *x)
{
    struct windowing *w = &b->by->windows[b->by->window_count++];

    w->partition_count = x->partition.count;
    w->order_count = x->order.count;
    w->orders = sdb__plan_alloc(b->planner, x->partition.count + x->order.count, sizeof *w->orders);
    if (!w->orders) return;
    add_orders(b, &x->partition, w->orders);
    add_orders(b, &x->order, w->orders + x->partition.count);
    w->unit = x->unit;
    w->exclude = x->exclude;
    w->from = x->from.kind;
    w->to = x->to.kind;
    if (!add_offset(b, x->from.offset, &w->from_offset) ||
        !add_offset(b, x->to.offset, &w->to_offset))
        return;
    if (w->unit == FRAME_RANGE && (x->from.offset || x->to.offset) && x->order.count != 1)
        sdb__parse_fail(b->planner->p, SDB_INVALID, x->at,
                        "RANGE with offset PRECEDING/FOLLOWING requires one ORDER BY expression");
}

static void add_call(struct building *b, const struct expr *x, unsigned window)
{
    struct windowed *c = &b->by->calls[b->by->call_count++];
    bool written;

    *c = (struct windowed){.function = x->function, .window = window,
                           .first = b->own + b->by->code_count, .arg_count = x->list.count,
                           .filter = -1};
    for (const struct item *i = x->list.first; i; i = i->next) (void)keep(b, i->expr);
    if (x->list.first)
        c->collation = (uint8_t)sdb__expr_collation(aggregate_compared_arg(x), &written);
    if (x->filter) c->filter = (int)keep(b, x->filter);
}

static unsigned count_codes(const struct gathering *g)
{
    unsigned count = 0;

    for (unsigned i = 0; i < g->count; i++)
        count += g->found[i]->list.count + 1 + g->found[i]->window->partition.count +
                 g->found[i]->window->order.count;
    return count;
}

static bool is_other_column(void *context, struct expr *x)
{
    const struct binding *column = context;

    return x->kind != EXPR_COLUMN || x->source != column->source || x->column != column->column;
}

static bool items_read(const struct items *items, struct binding *column)
{
    for (const struct item *i = items->first; i; i = i->next)
        if (!sdb__expr_walk_deep(i->expr, is_other_column, column)) return true;
    return false;
}

/* A large argument of a table function, such as a JSON document, comes with each of its rows. */
static bool is_only_an_argument(const struct select *core, struct binding *column)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->is_call && items_read(&s->args, column))
            return !items_read(&core->result, column) && !items_read(&core->order, column);
    return false;
}

struct op *sdb__plan_windows(const struct gathering *g, struct op *child, struct cells *cells)
{
    struct planner *planner = g->planner;
    const struct scope scope = {child->bindings, child->width, cells};
    struct windows *by = sdb__plan_alloc(planner, 1, sizeof *by);
    struct building b = {planner, &scope, by, child->width, NULL};
    int number = planner->next_source++;
    const struct items *order = running_order(g);

    if (!by) return NULL;
    by->codes = sdb__plan_alloc(planner, count_codes(g), sizeof(struct code *));
    b.kept = sdb__plan_alloc(planner, count_codes(g), sizeof *b.kept);
    by->windows = sdb__plan_alloc(planner, g->count, sizeof *by->windows);
    by->calls = sdb__plan_alloc(planner, g->count, sizeof *by->calls);
    by->is_dropped = sdb__plan_alloc(planner, child->width, sizeof *by->is_dropped);
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < g->count && planner->p->status == SDB_OK; i++) {
        unsigned same = 0;

        while (same < i && !sdb__windows_are_same(g->found[same]->window, g->found[i]->window))
            same++;
        if (same == i) add_window(&b, g->found[i]->window);
        add_call(&b, g->found[i], same == i ? by->window_count - 1 : by->calls[same].window);
    }
    if (planner->p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < g->count; i++)
        *g->found[i] = (struct expr){.kind = EXPR_COLUMN, .source = number, .column = (int)i,
                                     .was_computed = true, .at = g->found[i]->at};
    for (unsigned i = 0; i < child->width; i++)
        by->is_dropped[i] = is_only_an_argument(g->core, &child->bindings[i]);
    return order && !order->count ? sdb__op_running(planner, child, by, number)
                                  : sdb__op_window(planner, child, by, number);
}
