/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_ends.c: SELECT max(x) FROM t without reading t.
 *
 * Idea: the largest x is that of the first row if rows come with the largest x first; so the query
 *   is planned as if it said ORDER BY x DESC LIMIT 1, and if a key or an index has that order, one
 *   row is read. The function is computed of that row as it would be of all, with whatever else is
 *   asked of it.
 * Invariants: I1 NULL comes first in an index, and is no minimum. It is left out; or, if other
 *   columns are asked for, which must be those of some row, it is read last.
 * Not here: min and max in one query, or beside other functions.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/schema/table_method.h"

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
                (e->call && !sdb__expr_same(e->call, x)) || !x->function->extreme;
    e->call = x;
    e->calls++;
    return !e->others;
}

static void note_all(struct ends *e, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) (void)sdb__expr_walk(i->expr, note, e);
}

/* Is it never nothing? */
static bool is_there(const struct table *table, const struct expr *x)
{
    return x->kind == EXPR_COLUMN &&
           (x->column == (int)table->column_count || x->column == table->rowid ||
            (x->column < (int)table->column_count && table->columns[x->column].not_null));
}

/* The source whose columns an expression reads. */
struct argument {
    const struct select *core;
    const struct source *source;
    unsigned columns;
};

static bool note_argument(void *context, struct expr *x)
{
    struct argument *a = context;
    const struct source *s = a->core->from.first;

    if (x->kind != EXPR_COLUMN) return true;
    while (s && s->number != x->source) s = s->next;
    if (!s || !s->table || (a->source && a->source != s)) return false;
    a->source = s;
    a->columns++;
    return true;
}

/* Whether some order of a table could be that of the argument `x`. */
static bool may_be_ordered(struct argument *a, struct expr *x)
{
    if (!sdb__expr_walk(x, note_argument, a) || !a->source || !sdb__expr_is_steady(x, false))
        return false;
    return (x->kind == EXPR_COLUMN && a->core->from.count == 1) ||
           ((!a->source->table->spec || sdb__virtual_sorts_like_index(a->source->table)) &&
            sdb__source_has_key_on(a->source, x));
}

bool sdb__plan_ends(struct planner *planner, const struct select *core, struct select *out)
{
    static const struct value one = {.i = 1, .type = VALUE_INT};
    struct parse *p = planner->p;
    struct ends e = {.core = core};
    struct argument argument = {.core = core};
    struct expr *x, *there;
    bool smallest;

    if (!core->aggregates || core->group.count || core->windowed) return false;
    note_all(&e, &core->result);
    if (!core->before) note_all(&e, &core->order); /* otherwise it is the compound's */
    if (core->having) (void)sdb__expr_walk(core->having, note, &e);
    x = e.call && !e.others ? e.call->list.first->expr : NULL;
    if (!x || !may_be_ordered(&argument, x)) return false;
    smallest = e.call->function->extreme < 0;
    *out = *core;
    out->aggregates = out->distinct = false;
    out->finds_extreme = true;
    out->before = NULL;
    out->having = NULL;
    out->limit = sdb__parse_alloc(p, sizeof *out->limit);
    *out->limit = (struct expr){.kind = EXPR_VALUE, .value = one};
    out->offset = NULL;
    out->order = sdb__parse_add(p, (struct items){0}, x, (struct token){0});
    out->order.first->descending = !smallest;
    if (!smallest || is_there(argument.source->table, x)) return true;
    if (e.columns > e.calls * argument.columns) { /* I1 */
        out->order.first->nulls_last = true;
        return true;
    }
    out->skips_nulls = there = expr_unary(p, OP_NOT_NULL, x);
    out->where = core->where ? sdb__parse_binary(p, OP_AND, core->where, there) : there;
    return true;
}
