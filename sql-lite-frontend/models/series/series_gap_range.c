/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_gap_range.c: finds GROUP BY time_bucket_gapfill() in a query, and the range to fill.
 *
 * The range comes from the call, or else from the comparisons that limit its time: in WHERE, in ON,
 * and in a view or subquery that only filters rows. They are read before the planner chooses an
 * engine, so the range depends on neither the kind of table nor the plan.
 *
 * A query is refused if another condition limits its time, unless the range has both ends anyway.
 */
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/models/series/series_plan.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/type_operand.h"
#include "sql-lite-frontend/types/typed_ops.h"

enum { SUBQUERY_VISITS_MAX = 256 }; /* a search that needs more assumes a hidden limit */

struct range_findings {
    bool has_other_limit; /* a condition limits the time, but gives no bound */
    unsigned subqueries;
};

struct range_search {
    struct parse *p;
    struct gapfill *gapfill;
    const struct select *core;
    const struct expr *time; /* as `core` names it */
    struct range_findings *found;
    bool is_indirect;        /* a bound of `time` is not one of the buckets */
    bool is_joined;          /* `time` is a column that a join equates with the time */
};

static bool is_gapfill(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function &&
           x->function->scalar == sdb__series_time_bucket_gapfill;
}

static bool is_no_gapfill(void *context, struct expr *x)
{
    (void)context;
    return !is_gapfill(x);
}

/* Returns what stays in WHERE. A condition on the bucket must also see the filled ones. */
static struct expr *move_bucket_terms(struct parse *p, struct select *core, struct expr *x)
{
    struct expr *left;

    if (!x || sdb__expr_walk(x, is_no_gapfill, NULL)) return x;
    if (!is_op(x, OP_AND)) {
        core->having = conjunction(p, core->having, x);
        return NULL;
    }
    left = move_bucket_terms(p, core, x->left);
    return conjunction(p, left, move_bucket_terms(p, core, x->right));
}

/* ---- bounds ------------------------------------------------------------------------------- */

static bool only_changes_time_form(const struct expr *x)
{
    if (x->kind != EXPR_CALL || !x->function) return false;
    if (x->function == &sdb__typed_ops[TYPED_CAST])
        return x->strict.type == STRICT_TIMESTAMP || x->strict.type == STRICT_TIMESTAMPTZ;
    return sdb__operand_is_time(x) || sdb__time_is_respelling(x) ||
           sdb__time_conversion_form(x->function) >= 0;
}

static const struct expr *unconverted_time(const struct expr *x)
{
    while (x->kind == EXPR_COLLATE || only_changes_time_form(x))
        x = x->kind == EXPR_COLLATE ? x->left : x->list.first->expr;
    return x;
}

/* The query that a source stands for, unless that depends on another row. */
static struct select *independent_query(const struct source *source)
{
    if (!source || source->lateral) return NULL;
    if (!source->with) return source->select;
    return source->with->reaches || source->with->recursive ? NULL : source->with->select;
}

/* Whether it is the same for all rows. A joined source with one row may supply a bound. */
static bool is_same_for_all_rows(void *core, struct expr *x)
{
    const struct source *source = sdb__series_source_of(core, x);
    struct select *q = independent_query(source);

    return !source || (q && !q->before && !q->values && !q->group.count && !q->order.count &&
                       (q->aggregates || !q->from.count) &&
                       sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = q}, true));
}

/* The range is needed even if the join has no rows, so such a column becomes a scalar subquery. */
static bool column_to_subquery(void *context, struct expr *x)
{
    const struct range_search *s = context;
    const struct source *source = sdb__series_source_of(s->core, x);
    struct select *q = source ? sdb__select_copy(s->p, independent_query(source)) : NULL;

    if (!q || s->p->status != SDB_OK) return s->p->status == SDB_OK;
    q->result = sdb__parse_add(s->p, (struct items){0}, result_at(q, x->column), (struct token){0});
    q->columns += x->column;
    q->column_count = 1;
    *x = (struct expr){.kind = EXPR_SELECT, .select = q, .strict = x->strict, .at = x->at};
    return s->p->status == SDB_OK;
}

static bool count_cte_use(void *context, struct source *source)
{
    (void)context;
    if (source->with) source->with->uses++;
    return true;
}

static void add_bound(const struct range_search *s, struct expr *x, enum expr_op op)
{
    struct parse *p = s->p;
    struct gapfill *g = s->gapfill;
    struct item item = {.expr = x};
    const struct items copy = sdb__items_copy(p, &(struct items){&item, &item, 1});
    struct gap_bound *bound = sdb__parse_array(p, 1, sizeof *bound);

    if (p->status != SDB_OK ||
        !sdb__expr_walk_deep(copy.first->expr, column_to_subquery, (void *)s))
        return;
    (void)sdb__select_walk(&(struct select){.result = copy}, count_cte_use, NULL, NULL);
    *bound = (struct gap_bound){g->bounds, copy.first->expr, (uint8_t)op};
    g->bounds = bound;
    g->bound_count++;
}

static bool is_other_column(void *column, struct expr *x) { return !sdb__expr_same(x, column); }

static bool is_no_column_of(void *time, struct expr *x)
{
    return x->kind != EXPR_COLUMN || sdb__expr_walk(time, is_other_column, x);
}

static void note_other_limit(const struct range_search *s, const struct expr *x)
{
    s->found->has_other_limit |=
        !sdb__expr_walk_deep((struct expr *)x, is_no_column_of, (void *)s->time);
}

static void read_bounds(const struct range_search *s);

static void read_comparison(const struct range_search *s, struct expr *time, enum expr_op op,
                            struct expr *bound)
{
    const bool is_time = sdb__expr_same(unconverted_time(time), s->time);
    const bool is_fixed = sdb__expr_is_steady(bound, true) &&
                          sdb__expr_walk_deep(bound, is_same_for_all_rows, (void *)s->core);

    if (op == OP_EQ && is_time) { /* one instant, or a join key */
        struct range_search joined = *s;

        joined.time = unconverted_time(bound);
        joined.is_joined = true;
        if (!is_fixed && !s->is_joined && joined.time->kind == EXPR_COLUMN) read_bounds(&joined);
    } else if (is_time && is_fixed && !s->is_indirect) {
        add_bound(s, bound, op);
    } else {
        note_other_limit(s, time);
    }
}

/* Whether it only selects or excludes single instants, as IN and IS NOT NULL do. */
static bool tests_instants(const struct range_search *s, const struct expr *x)
{
    if (is_op(x, OP_NOT)) x = x->left;
    if (x->kind != EXPR_IN && (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_IS_NOT ||
                               sdb__comparison_orders(x)))
        return false;
    return sdb__expr_same(unconverted_time(x->left), s->time);
}

static void read_condition(const struct range_search *s, const struct expr *x)
{
    static const uint8_t mirrored[] = {
        [OP_EQ] = OP_EQ, [OP_LT] = OP_GT, [OP_LE] = OP_GE, [OP_GT] = OP_LT, [OP_GE] = OP_LE};

    if (!x) return;
    if (x->kind == EXPR_BINARY && x->op == OP_AND) {
        read_condition(s, x->left);
        read_condition(s, x->right);
    } else if (x->kind == EXPR_BINARY && (x->op == OP_EQ || (x->op >= OP_LT && x->op <= OP_GE))) {
        read_comparison(s, x->left, (enum expr_op)x->op, x->right);
        read_comparison(s, x->right, (enum expr_op)mirrored[x->op], x->left);
    } else if (!tests_instants(s, x)) {
        note_other_limit(s, x);
    }
}

/* ON does not filter the rows of a side that an outer join preserves. */
static bool on_filters_time(const struct range_search *s, const struct source *joined)
{
    const bool is_on_right = sdb__series_source_of(s->core, s->time) == joined;

    return !(joined->join & (is_on_right ? JOIN_RIGHT : JOIN_LEFT));
}

/* Searches the subquery that a column of the time comes from. */
static bool read_subquery(void *context, struct expr *column)
{
    const struct range_search *s = context;
    const struct select *inner = independent_query(sdb__series_source_of(s->core, column));
    struct range_search search = *s;

    if (!inner) return true;
    search.is_indirect |= column != s->time || inner->before || inner->limit ||
                          !select_keeps_rows(inner);
    for (search.core = inner; search.core; search.core = search.core->before) {
        if (!search.core->from.first) continue;
        search.time = unconverted_time(result_at(search.core, column->column));
        if (is_gapfill(search.time)) continue; /* it has all buckets of its own range */
        if (++s->found->subqueries > SUBQUERY_VISITS_MAX) s->found->has_other_limit = true;
        else read_bounds(&search);
    }
    return true;
}

static void read_bounds(const struct range_search *s)
{
    read_condition(s, s->core->where);
    for (const struct source *joined = s->core->from.first; joined; joined = joined->next)
        if (on_filters_time(s, joined)) read_condition(s, joined->on);
    (void)sdb__expr_walk((struct expr *)s->time, read_subquery, (void *)s);
}

/* ---- the call ----------------------------------------------------------------------------- */

/* Returns false if an argument other than the time is not constant. */
static bool read_arguments(const struct range_search *s, const struct expr *call)
{
    struct gapfill *g = s->gapfill;
    struct parse *p = s->p;
    unsigned at = 0;

    for (const struct item *i = call->list.first; i; i = i->next, at++) {
        if (at == 1) continue;
        if (!sdb__series_is_constant(i->expr)) return false;
        if (at == 0) g->width = sdb__expr_copy(p, i->expr);
        else if (at == 2 && call->list.count % 2) g->zone = sdb__expr_copy(p, i->expr);
        else add_bound(s, i->expr, i->next ? OP_GE : OP_LT);
    }
    return true;
}

static bool has_both_ends(const struct gapfill *g)
{
    bool has_start = false, has_end = false;

    for (const struct gap_bound *bound = g->bounds; bound; bound = bound->next)
        *(bound->op == OP_GT || bound->op == OP_GE ? &has_start : &has_end) = true;
    return has_start && has_end;
}

static bool is_other_than_gapfill(void *out_call, struct expr *x)
{
    if (is_gapfill(x)) *(const struct expr **)out_call = x;
    return !is_gapfill(x);
}

/* Refuses a call that is inside a key, or among the results of groups that are not filled. */
static void refuse_idle_call(struct parse *p, const struct select *core, bool fills_gaps)
{
    const struct expr *call = NULL;

    for (const struct item *i = core->group.first; i; i = i->next)
        if (!is_gapfill(i->expr)) (void)sdb__expr_walk(i->expr, is_other_than_gapfill, &call);
    for (const struct item *i = core->result.first; i && core->group.count && !fills_gaps;
         i = i->next)
        (void)sdb__expr_walk(i->expr, is_other_than_gapfill, &call);
    if (call)
        sdb__parse_fail(p, SDB_INVALID, call->at, "time_bucket_gapfill() fills gaps only as a "
                        "whole term of GROUP BY; group by the call itself, or use time_bucket()");
}

struct gapfill *sdb__series_find_gapfill(struct planner *planner, struct select *core)
{
    struct parse *p = planner->p;
    const struct expr *call = NULL;
    unsigned at = 0, count = 0;
    struct range_search search;
    struct gapfill *g;
    struct range_findings found = {0};
    bool written;

    for (const struct item *i = core->group.first; i; i = i->next)
        if (is_gapfill(i->expr) && count++ == 0) call = i->expr;
    refuse_idle_call(p, core, call != NULL);
    if (!call || p->status != SDB_OK) return NULL;
    g = sdb__parse_array(p, 1, sizeof *g);
    if (!g || !(g->collations = sdb__parse_array(p, core->group.count, 1))) return NULL;
    g->key_count = core->group.count;
    for (const struct item *i = core->group.first; i; i = i->next, at++) {
        g->collations[at] = (uint8_t)sdb__expr_collation(i->expr, &written);
        if (i->expr == call) g->key = at;
    }
    search = (struct range_search){p, g, core, unconverted_time(call->list.first->next->expr),
                                   .found = &found};
    if (count != 1 || core->rolled || !read_arguments(&search, call)) {
        sdb__parse_fail(p, SDB_INVALID, call->at, "GROUP BY takes one time_bucket_gapfill(), "
                        "without ROLLUP, and its interval, start and end must be constants");
        return NULL;
    }
    core->where = move_bucket_terms(p, core, core->where);
    if (!g->bounds) read_bounds(&search);
    if (!found.has_other_limit || has_both_ends(g)) return g;
    sdb__parse_fail(p, SDB_INVALID, call->at, "time_bucket_gapfill() cannot take its range from a "
                    "condition of this query; pass start and end, or compare the time itself with "
                    "both in WHERE");
    return NULL;
}
