/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_lists.c: IN and OR terms as part of a table's access path.
 *
 * Idea: a key part takes the values of a list in turn, and the table is searched for each. The
 *   values are computed when the table's scan is opened, so they may depend on earlier tables and
 *   on outer rows, and the table may be the right side of a LEFT JOIN. An OR is a list of row keys
 *   (plan_or.c). If the plan is still expensive, plan_among.c tries a constant list as one more
 *   source of the join.
 * Invariants: I1 the values are distinct under the key's collation, so no row is returned twice.
 * Costs: one pass over the terms.
 */
#include <math.h>

#include "sql-lite-frontend/exec/subquery.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { SUBQUERIES_MAX = 4 }; /* in an expression that is copied: each level multiplies the copies */

static bool is_not_kept_cte(void *context, struct source *source)
{
    (void)context;
    return !source->with || (!with_is_kept(source->with) && !source->with->reaches);
}

static bool is_repeatable(void *subqueries, struct expr *x)
{
    return !x->select || (++*(unsigned *)subqueries <= SUBQUERIES_MAX &&
                          sdb__select_walk(x->select, is_not_kept_cte, NULL, NULL));
}

bool sdb__expr_is_repeatable(const struct expr *x)
{
    unsigned subqueries = 0;

    return sdb__expr_walk_deep((struct expr *)x, is_repeatable, &subqueries) &&
           sdb__expr_is_steady(x, true);
}

/* Adds `in`, which follows from term `t`, as a list for source `i`. NULL: p has failed. */
static struct key_list *add_list(struct from *f, unsigned t, unsigned i, struct expr *in,
                                 double rows)
{
    struct key_list *list = sdb__plan_alloc(f->planner, 1, sizeof *list);
    const struct term *term = &f->terms[t];

    if (!list) return NULL;
    list->equation = (struct term){.needs = term->needs, .only = term->only,
                                   .outside = term->outside,
                                   .sides = {UINT64_C(1) << i, term->needs & ~(UINT64_C(1) << i)}};
    list->values = sdb__list_source(f->planner, in, rows, &list->equation.expr);
    if (!list->values) return NULL;
    list->origin = t;
    list->next = f->lists;
    return f->lists = list;
}

static bool may_search_by(const struct from *f, unsigned i, const struct expr *in)
{
    struct expr values = *in;

    values.left = NULL;
    return in->left->kind != EXPR_ROW && sdb__from_needs(f, in->left) == UINT64_C(1) << i &&
           sdb__source_has_key_on(f->sources[i], in->left) && !sdb__expr_has_select(in->left) &&
           !(sdb__from_needs(f, &values) >> i & 1) && sdb__expr_is_steady(in, true);
}

static void add_in(struct from *f, unsigned t, unsigned i)
{
    struct expr *x = f->terms[t].expr, values = *x;
    struct key_list *list;
    double rows;

    values.left = NULL;
    if (!may_search_by(f, i, x)) return;
    rows = sdb__list_rows(x);
    if (x->select && x->select->where && sdb__expr_is_repeatable(&values))
        rows = fmin(rows, sdb__from_estimate_select(f, x->select));
    list = add_list(f, t, i, x, rows);
    if (list) list->is_exact = true;
}

static void add_or(struct from *f, unsigned t, unsigned i)
{
    double cost, rows;
    struct expr *in = sdb__expr_is_repeatable(f->terms[t].expr)
                          ? sdb__from_or_keys(f, &f->terms[t], i, INFINITY, &cost, &rows) : NULL;
    struct key_list *list = in ? add_list(f, t, i, in, rows) : NULL;

    if (list) list->cost = cost;
}

static void add_membership(struct from *f, unsigned t, unsigned i)
{
    struct expr *in = sdb__membership_as_in(f->planner, f->terms[t].expr);

    if (in && may_search_by(f, i, in) &&
        !sdb__from_is_guarded(f, i, &f->terms[t],
                              &(struct expr){.kind = EXPR_EXISTS, .select = in->select}))
        (void)add_list(f, t, i, in, sdb__list_rows(in));
}

/* Whether an OR is left to sdb__from_try_lists, which plans its branches only if that may pay. */
static bool is_joined_instead(const struct from *f, const struct term *term)
{
    return f->core && !f->cells && sdb__from_joins_or(f, term);
}

static void add_to_sources(struct from *f, unsigned t,
                           void (*add)(struct from *f, unsigned t, unsigned i))
{
    const struct term *term = &f->terms[t];

    /* While a statement writes, subquery.c decides when a subquery is evaluated again. */
    if (f->planner->live && sdb__expr_has_select(term->expr)) return;
    for (unsigned i = 0; i < f->count; i++) {
        const struct table *table = f->sources[i]->table;

        if (term->needs >> i & 1 && table && table->method == &sdb__row_tables &&
            term_may_lead(f, term, i))
            add(f, t, i);
    }
}

void sdb__from_add_key_lists(struct from *f)
{
    for (unsigned t = 0; t < f->term_count && f->planner->p->status == SDB_OK; t++) {
        const struct term *term = &f->terms[t];

        if (is_op(term->expr, OP_OR) && !is_joined_instead(f, term))
            add_to_sources(f, t, add_or);
        else if (term->expr->kind == EXPR_IN)
            add_to_sources(f, t, add_in);
        else if (sdb__membership_operand(term->expr))
            add_to_sources(f, t, add_membership);
    }
}

/* ---- the loop over a list ----------------------------------------------------------------- */

/* The columns of an operator, except the first. */
static struct op *drop_first_column(struct from *f, struct op *child)
{
    struct code *codes = sdb__plan_alloc(f->planner, child->width, sizeof *codes);
    struct code **list = sdb__plan_alloc(f->planner, child->width, sizeof(struct code *));
    struct op *op;

    if (!codes || !list) return NULL;
    for (unsigned k = 1; k < child->width; k++) {
        codes[k] = (struct code){.out = child->bindings[k].values, .mask = child->bindings[k].mask};
        list[k - 1] = &codes[k];
    }
    op = sdb__op_project(f->planner, child, list, child->width - 1);
    for (unsigned k = 1; op && k < child->width; k++) op->bindings[k - 1] = child->bindings[k];
    return op;
}

struct op *sdb__list_loop_begin(struct from *f, unsigned i, const struct source *values,
                                struct cells **outer)
{
    const double runs = f->planner->runs;
    struct op *op;

    f->planner->runs = 0; /* the branches of an OR must use the indexes that they were chosen for */
    op = sdb__op_among(f->planner, values, *outer);
    f->planner->runs = runs;
    return sdb__op_join(f->planner, op, *outer, JOIN_INNER, f->sources[i]->binding_count, outer);
}

struct op *sdb__list_loop_end(struct from *f, struct op *loop, struct op *scan)
{
    if (!scan) return NULL;
    sdb__join_right(loop, scan);
    return drop_first_column(f, loop);
}

struct op *sdb__op_among(struct planner *planner, const struct source *source, struct cells *outer)
{
    struct cells *cells = sdb__cells_within(planner, outer);
    struct op *among = cells ? sdb__op_among_new(planner, source, cells) : NULL, *query;
    struct select *select;
    struct group *group;

    if (!among || !source->among->select) return among;
    select = sdb__select_copy(planner->p, source->among->select); /* others may plan it, too */
    group = sdb__group_begin(planner, "LIST SUBQUERY", "");
    if (!group || planner->p->status != SDB_OK) return NULL;
    query = sdb__subquery_planner.select(planner, select, outer ? cells : NULL,
                                         planner->next_source++);
    sdb__group_end(planner, group);
    sdb__among_query(among, query);
    return query ? among : NULL;
}
