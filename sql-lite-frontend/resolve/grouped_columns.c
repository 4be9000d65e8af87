/* SPDX-License-Identifier: Apache-2.0 */
/* grouped_columns.c: see grouped_columns.h. */
#include "sql-lite-frontend/resolve/grouped_columns.h"

#include "sql-lite-frontend/expr/function.h"

struct group_check {
    struct parse *p;
    const struct select *core;
};

static void check_grouped_select(const struct group_check *c, const struct select *s);
static void check_grouped_expr(const struct group_check *c, const struct expr *x);

bool sdb__expr_is_group_term(const struct select *core, const struct expr *x)
{
    for (const struct item *term = core->group.first; term; term = term->next) {
        const struct expr *key = term->expr;

        if (sdb__expr_same(key, x) || (key->kind == EXPR_COLLATE && sdb__expr_same(key->left, x)))
            return true;
    }
    return false;
}

/* As in PostgreSQL, a primary key determines the other columns of its table. */
static bool is_key_grouped(const struct select *core, const struct source *source)
{
    const struct table *table = source->table;
    bool has_key = false;

    for (unsigned i = 0; table && table->columns && !core->rolled && i < table->column_count; i++) {
        const struct expr column = {.kind = EXPR_COLUMN, .source = source->number,
                                    .column = (int)i};

        if (!table->columns[i].is_key) continue;
        if (!sdb__expr_is_group_term(core, &column)) return false;
        has_key = true;
    }
    return has_key;
}

static void check_grouped_items(const struct group_check *c, const struct items *list)
{
    for (const struct item *i = list->first; i; i = i->next) check_grouped_expr(c, i->expr);
}

/* Returns false at a copy of the subquery, which an alias in GROUP BY makes. */
static bool is_other_subquery(void *select, struct expr *x)
{
    return !x->select || x->select->at != ((const struct select *)select)->at;
}

static void check_grouped_expr(const struct group_check *c, const struct expr *x)
{
    if (!x || c->p->status != SDB_OK || sdb__expr_is_group_term(c->core, x)) return;
    if (x->kind == EXPR_CALL && x->owner == c->core && !x->window) return;
    for (const struct source *s = c->core->from.first; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source && !is_key_grouped(c->core, s))
            sdb__parse_fail(c->p, SDB_INVALID, x->at, "column %s must be in GROUP BY or in an "
                            "aggregate; any_value() returns one of its values", x->name);
    for (const struct item *term = c->core->group.first; term && x->select; term = term->next)
        if (!sdb__expr_walk(term->expr, is_other_subquery, x->select)) return;
    check_grouped_expr(c, x->left);
    check_grouped_expr(c, x->right);
    check_grouped_expr(c, x->filter);
    check_grouped_items(c, &x->list);
    check_grouped_select(c, x->select);
    if (!x->window) return;
    check_grouped_items(c, &x->window->partition);
    check_grouped_items(c, &x->window->order);
}

static void check_grouped_results(const struct group_check *c, const struct select *s)
{
    check_grouped_items(c, &s->result);
    check_grouped_expr(c, s->having);
    if (!s->before) check_grouped_items(c, &s->order);
}

static void check_grouped_select(const struct group_check *c, const struct select *s)
{
    for (; s; s = s->before) {
        check_grouped_results(c, s);
        check_grouped_expr(c, s->where);
        for (const struct source *from = s->from.first; from; from = from->next) {
            check_grouped_expr(c, from->on);
            check_grouped_items(c, &from->args);
            if (!from->with && !from->name) check_grouped_select(c, from->select);
        }
    }
}

void sdb__check_grouped_columns(struct parse *p, const struct select *core)
{
    if (core->aggregates || core->group.count)
        check_grouped_results(&(struct group_check){p, core}, core);
}
