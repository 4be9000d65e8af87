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
#include "sql-lite-frontend/method/instance.h"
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

/*
 * Earlier releases scanned the table for x = ANY(list). To keep that order, the list leads to row
 * keys as an OR does, unless the query asks for its own first rows. A scan converts each value to a
 * member, so it is taken to be slower however many rows the list may find.
 */
static void add_membership(struct from *f, unsigned t, unsigned i)
{
    enum { ROWS_SHARE = 25, COST_SHARE = 4, ROWS_MIN = 500 };
    const double scan_cost = fmax(from_rows(f->sources[i]), ROWS_MIN);
    struct term as_in = {.expr = sdb__membership_as_in(f->planner, f->terms[t].expr)};
    struct key_list *list;
    struct expr *keys;
    double cost, rows;

    if (!as_in.expr || !may_search_by(f, i, as_in.expr)) return;
    if (sdb__from_is_guarded(f, i, &f->terms[t],
                             &(struct expr){.kind = EXPR_EXISTS, .select = as_in.expr->select}))
        return;
    list = add_list(f, t, i, as_in.expr, sdb__list_rows(as_in.expr));
    if (!list || from_is_top_n(f) || sdb__from_column(as_in.expr->left, f->sources[i]) == ROWID)
        return;
    keys = sdb__from_or_keys(f, &as_in, i, INFINITY, &cost, &rows);
    list->keeps_table_order = !f->sources[i]->indexed_by;
    list = keys ? add_list(f, t, i, keys, fmin(rows, scan_cost / ROWS_SHARE)) : NULL;
    if (list) list->cost = fmin(cost, scan_cost / COST_SHARE);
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
        else if (sdb__membership_operand(term->expr) && !sdb__from_keeps_released_order(f))
            add_to_sources(f, t, add_membership);
    }
}

/* ---- lists that must not change the order of the rows ------------------------------------- */

/* Replaces *c by a cheaper path over `index` with a list, if that visits the keys in order. */
static void narrow_by(const struct from *f, unsigned i, struct index *index, struct choice *c)
{
    struct choice other;

    sdb__from_path(f, i, index, true, &other);
    for (unsigned k = 0; other.parts && k < other.equal_count; k++)
        if (other.lists >> k & 1 && other.parts[k].descending) return;
    if (!other.lists || other.cost >= c->cost) return;
    other.rows = c->rows;
    *c = other;
}

/* `like` is the path whose order the new one must have. */
static void narrow_path(const struct from *f, unsigned i, struct choice like, struct choice *c)
{
    if (like.method || like.one || f->sources[i]->indexed_by) return;
    if (like.index) narrow_by(f, i, (struct index *)like.index, c);
    if (is_in_table_order(&like)) narrow_by(f, i, NULL, c);
}

static void narrow_step(struct from *f, unsigned i, struct choice *step)
{
    const uint64_t placed = f->placed;

    if (step->by_key || (!placed && !step->hash)) {
        narrow_path(f, i, *step, step);
        return;
    }
    if (!step->hash) narrow_path(f, i, f->own[i], step);
    f->placed = 0;
    f->alone = true;
    narrow_path(f, i, f->own[i], &f->own[i]);
    f->alone = false;
    f->placed = placed;
}

void sdb__from_narrow_steps(struct from *f)
{
    const struct key_list *const before = f->lists;

    for (unsigned t = 0; t < f->term_count && f->planner->p->status == SDB_OK; t++)
        if (sdb__membership_operand(f->terms[t].expr) && sdb__from_keeps_released_order(f))
            add_to_sources(f, t, add_membership);
    for (unsigned n = 0; n < f->count && f->planner->p->status == SDB_OK; n++) {
        const unsigned i = f->order[n];
        const struct table *table = f->sources[i]->table;
        bool has_list = false;

        for (const struct key_list *list = f->lists; list != before; list = list->next)
            has_list |= list->equation.sides[0] == UINT64_C(1) << i;
        if (has_list && !(f->sources[i]->join & JOIN_RIGHT)) narrow_step(f, i, &f->steps[n]);
        if (n && table && sdb__virtual_sorts_like_index(table)) sdb__from_alone(f, i, &f->own[i]);
        f->placed |= UINT64_C(1) << i;
    }
    f->placed = 0;
}

/* Whether step `n` returns the matches of each earlier row by ascending rowids, without a list. */
static bool comes_by_rowid(struct from *f, unsigned n)
{
    const unsigned i = f->order[n];
    const struct table *table = f->sources[i]->table;
    const struct choice *step = &f->steps[n], *path = n && !step->by_key ? &f->own[i] : step;
    bool has_equality = false;
    struct expr *key;

    for (unsigned t = 0; t < f->term_count; t++)
        has_equality |= sdb__from_finds(f, &f->terms[t], i, &key);
    return table && table->method == &sdb__row_tables && !table->without_rowid && !path->method &&
           !(step->by_key && step->lists && n) && (path->one || is_in_table_order(path)) &&
           (!step->hash || (n && has_equality));
}

bool sdb__from_state_order(struct from *f, struct select *core)
{
    struct parse *p = f->planner->p;
    bool is_by_rowid = true, has_list = false;

    for (const struct key_list *list = f->lists; list; list = list->next)
        has_list |= sdb__membership_operand(f->terms[list->origin].expr) != NULL;
    if (!has_list || f->count < 2 || f->last_right >= 0 || f->steps->lists || f->steps->one ||
        core != f->planner->limited || core->before || !select_keeps_rows(core) ||
        !sdb__from_keeps_released_order(f))
        return false;
    for (unsigned n = 0; n < f->count && is_by_rowid; n++) {
        is_by_rowid = comes_by_rowid(f, n);
        f->placed |= UINT64_C(1) << f->order[n];
    }
    f->placed = 0;
    for (unsigned n = 0; n < f->count && is_by_rowid; n++) {
        const struct source *source = f->sources[f->order[n]];

        source->columns[source->table->column_count].used = true;
        core->order = items_with(p, core->order, sdb__from_number(p, source));
    }
    return is_by_rowid && p->status == SDB_OK;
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
