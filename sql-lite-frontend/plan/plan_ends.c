/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_ends.c: SELECT max(x) FROM t without reading t.
 *
 * Idea: the largest x is that of the first row if rows come with the largest x first; so the query
 *   is planned as if it said ORDER BY x DESC LIMIT 1, and if a key or an index has that order, one
 *   row is read. The function is computed of that row as it would be of all, with whatever else is
 *   asked of it.
 * Invariants: I1 what is nothing comes first in an index, and is no minimum: it is left out, unless
 *   other columns are asked for, which then are those of some row.
 * Not here: min and max in one query, or beside other functions.
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/resolve/resolve.h"

struct ends {
    const struct select *core;
    const struct expr *call; /* the only function of rows */
    unsigned calls, columns;
    bool others;
};

static bool note(void *context, struct expr *x)
{
    struct ends *e = context;

    e->columns += x->kind == EXPR_COLUMN;
    e->others = e->others || x->select;
    if (x->kind != EXPR_CALL || x->owner != e->core) return true;
    e->others = e->others || x->window || x->filter || x->list.count != 1 ||
                (e->call && !sdb__expr_same(e->call, x)) ||
                (strcmp(x->function->name, "min") != 0 && strcmp(x->function->name, "max") != 0);
    e->call = x;
    e->calls++;
    return !e->others;
}

static void note_all(struct ends *e, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) (void)sdb__expr_walk(i->expr, note, e);
}

/* Is it never nothing? */
static bool is_there(const struct table *table, const struct expr *column)
{
    return column->column == (int)table->column_count || column->column == table->rowid ||
           (column->column < (int)table->column_count && table->columns[column->column].not_null);
}

bool sdb__plan_ends(struct planner *planner, const struct select *core, struct select *out)
{
    static const struct value one = {.i = 1, .type = VALUE_INT};
    struct parse *p = planner->p;
    const struct table *table = core->from.count == 1 ? core->from.first->table : NULL;
    struct ends e = {.core = core};
    const struct expr *x;
    struct expr *there;
    bool smallest;

    if (!core->aggregates || core->group.count || core->windowed || !table || core->before)
        return false;
    note_all(&e, &core->result);
    note_all(&e, &core->order);
    if (core->having) (void)sdb__expr_walk(core->having, note, &e);
    x = e.call && !e.others ? e.call->list.first->expr : NULL;
    if (!x || x->kind != EXPR_COLUMN || x->source != core->from.first->number)
        return false;
    smallest = strcmp(e.call->function->name, "min") == 0;
    *out = *core;
    out->aggregates = false;
    out->having = NULL;
    out->limit = sdb__parse_alloc(p, sizeof *out->limit);
    *out->limit = (struct expr){.kind = EXPR_VALUE, .value = one};
    out->offset = NULL;
    out->order = sdb__parse_add(p, (struct items){0}, (struct expr *)(uintptr_t)x,
                                (struct token){0});
    out->order.first->descending = !smallest;
    if (!smallest || is_there(table, x)) return true;
    if (e.columns > e.calls) return false; /* I1 */
    there = sdb__parse_alloc(p, sizeof *there);
    *there = (struct expr){.kind = EXPR_UNARY, .op = OP_NOT_NULL,
                           .left = (struct expr *)(uintptr_t)x, .at = x->at};
    out->where = core->where ? sdb__parse_binary(p, OP_AND, core->where, there) : there;
    return true;
}
