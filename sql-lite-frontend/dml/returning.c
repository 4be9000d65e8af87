/* SPDX-License-Identifier: Apache-2.0 */
/*
 * returning.c: the values that RETURNING reads.
 *
 * RETURNING is evaluated on the written row. That row lacks the columns that an access method
 * computes during a search, such as `rank`, and after a DELETE the method's functions no longer
 * find it. So the SELECT that finds the rows of an UPDATE or DELETE computes those expressions as
 * extra results, and RETURNING reads them as the columns of one more source.
 */
#include <assert.h>
#include <string.h>

#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/resolve.h"

struct extraction {
    struct resolver *resolver;
    struct changer *changer;
    const struct source *target; /* the table as RETURNING reads it */
    struct select *search;       /* its first source is the same table */
};

void sdb__returning_resolve(struct resolver *r, struct changer *c, struct select *over,
                            const struct items *list)
{
    const char *alias = over->from.first->alias;

    if (c->returning || r->p->status != SDB_OK) return;
    over->result = *list;
    over->from.first->alias = NULL; /* as in SQLite, RETURNING uses the table's own name */
    sdb__resolve_results(r, over);
    over->from.first->alias = alias;
    c->returning = over;
}

static bool is_search_column(const struct extraction *e, const struct expr *x)
{
    const struct table *table = e->target->table;

    if (x->kind != EXPR_COLUMN || x->source != e->target->number) return false;
    if (x->column >= (int)table->column_count) return x->column > (int)table->column_count;
    return table->computes_hidden && table->columns[x->column].is_hidden &&
           !(e->changer->writer->assigned && e->changer->writer->assigned[x->column]);
}

static bool is_other_source(void *column, struct source *source)
{
    return source->number != ((const struct expr *)column)->source;
}

static bool reads_only_subquery(void *select, struct expr *x)
{
    return x->kind != EXPR_COLUMN || !sdb__select_walk(select, is_other_source, NULL, x);
}

bool sdb__select_is_correlated(struct select *select)
{
    return !sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = select},
                                reads_only_subquery, select);
}

/* True for the columns of the target, and for subqueries that are not correlated. */
static bool is_known_to_search(void *extraction, struct expr *x)
{
    const struct extraction *e = extraction;

    if (!x->select) return x->kind != EXPR_COLUMN || x->source == e->target->number;
    return !sdb__select_is_correlated(x->select);
}

/* The last argument of a method's function is the rowid of the row that it reads. */
static bool needs_deleted_row(const struct extraction *e, const struct expr *x)
{
    return e->changer->kind == STATEMENT_DELETE && x->kind == EXPR_CALL &&
           sdb__function_is_method(x->function) && x->list.count &&
           x->list.last->expr->kind == EXPR_COLUMN &&
           x->list.last->expr->source == e->target->number;
}

/* Makes a column of the target the same column of the search. */
static bool move_column(void *extraction, struct expr *x)
{
    const struct extraction *e = extraction;
    struct source *source = e->search->from.first;

    if (x->kind != EXPR_COLUMN) return true;
    /* Each source numbers the columns of indexes in the order in which they are named. */
    if (x->column > (int)source->table->column_count) {
        const struct expr name = {.name = e->target->columns[x->column].name, .at = x->at};

        if (!sdb__resolve_index_column(e->resolver, &name, e->search)) return false;
        x->column = (int)source->table->column_count + 1;
        while (sdb__name_compare(source->columns[x->column].name, name.name) != 0) x->column++;
    }
    assert(x->column < (int)source->column_count);
    x->source = source->number;
    source->columns[x->column].used = true;
    source->columns[x->column].is_carried = false;
    return true;
}

static bool extract(void *extraction, struct expr *x)
{
    struct extraction *e = extraction;
    struct parse *p = e->resolver->p;
    struct expr *moved;

    if (!is_search_column(e, x) && !needs_deleted_row(e, x)) return true;
    if (!sdb__expr_walk(x, is_known_to_search, e)) {
        sdb__parse_fail(p, SDB_INVALID, x->at, "in DELETE ... RETURNING, the arguments of %s() "
                        "cannot have a correlated subquery or a column of another table", x->name);
        return false;
    }
    moved = sdb__expr_copy(p, x);
    if (p->status != SDB_OK || !sdb__expr_walk(moved, move_column, e)) return false;
    e->search->result = sdb__parse_add(p, e->search->result, moved, (struct token){0});
    *x = (struct expr){.kind = EXPR_COLUMN, .source = e->changer->found_source,
                       .column = (int)e->changer->found_count++, .at = x->at, .name = x->name,
                       .affinity = (uint8_t)sdb__expr_affinity(moved)};
    return p->status == SDB_OK;
}

void sdb__returning_from_search(struct resolver *r, struct changer *c, struct select *over,
                                const struct items *list, struct select *search)
{
    struct extraction e = {r, c, over->from.first, search};

    if (!list->count || !sdb__table_has_method(c->writer->table)) return;
    sdb__returning_resolve(r, c, over, list);
    c->found_source = r->next_source++;
    for (const struct item *i = over->result.first; i && r->p->status == SDB_OK; i = i->next)
        (void)sdb__expr_walk_deep(i->expr, extract, &e);
    c->found = sdb__parse_array(r->p, c->found_count + 1, sizeof *c->found);
}

struct scope sdb__returning_scope(struct planner *planner, const struct changer *c)
{
    const struct writer *w = c->writer;
    struct binding *all = sdb__plan_alloc(planner, w->width + c->found_count, sizeof *all);

    if (!all) return (struct scope){0};
    memcpy(all, w->bindings, w->width * sizeof *all);
    for (unsigned i = 0; i < c->found_count; i++)
        all[w->width + i] = (struct binding){c->found_source, (int)i, &c->found[i], 0, false};
    return (struct scope){all, w->width + c->found_count, NULL};
}
