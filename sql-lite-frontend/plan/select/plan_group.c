/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_group.c: the operators for GROUP BY, and the expressions that read their result.
 *
 * The clauses after GROUP BY see only the groups. So each key, aggregate call and bare column in
 * them is replaced by a column of a new source.
 */
#include "sql-lite-frontend/plan/select/plan_group.h"

#include <string.h>

#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/select/filtered_args.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/schema/connection.h"

/* ---- expressions -------------------------------------------------------------------------- */

/* Where columns behind the keys stand until it is known how many of each kind there are. */
enum { CALL_COLUMN = 1 << 20, BARE_COLUMN = 1 << 21 };

struct groups {
    struct planner *planner;
    struct select *core;
    const struct scope *scope; /* of the rows that are grouped */
    int number;                /* of the groups' source */
    int levels;                /* of the source whose column 0 numbers the grouping sets */
    struct expr **keys;        /* as they were written */
    struct expr **calls, **bare;
    struct grouping by;
    unsigned call_capacity, bare_capacity;
    bool needs_row_filter;     /* a FILTER must be computed only once for a row */
};

/* The expression is column number `column` of the groups from now on. */
static bool become(struct expr *x, const struct groups *g, unsigned column)
{
    enum affinity affinity = sdb__expr_affinity(x);
    bool written;
    enum ordered_text collation = sdb__expr_collation(x, &written);

    if (written) { /* a COLLATE that was written counts in what is made of it, too */
        struct expr *below = sdb__parse_alloc(g->planner->p, sizeof *below);

        *below = *x;
        *x = (struct expr){.kind = EXPR_COLLATE, .collation = (uint8_t)collation, .left = below,
                           .at = x->at, .name = x->name};
        x = below;
    }
    x->was_computed = !sdb__expr_has_collation(x);
    x->kind = EXPR_COLUMN;
    x->source = g->number;
    x->column = (int)column;
    x->affinity = (uint8_t)affinity;
    x->collation = (uint8_t)collation;
    x->left = x->right = x->filter = NULL;
    x->list = (struct items){0};
    x->select = NULL;
    return true;
}

static bool is_own(const struct select *core, int source)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->number == source) return true;
    return false;
}

/*
 * The number of the key that `x` reads, or the number of keys. In a plain GROUP BY, a column under
 * a term's COLLATE is a bare column, which min() or max() may take from another row than the key.
 */
static unsigned find_key(const struct groups *g, const struct expr *x)
{
    const unsigned count = g->core->group.count;

    for (unsigned i = 0; i < count; i++)
        if (expr_reads_term(x, g->keys[i])) return i;
    for (unsigned i = 0; i < count && (g->core->rolled || x->kind != EXPR_COLUMN); i++)
        if (g->keys[i]->kind == EXPR_COLLATE && !g->keys[i]->was_column &&
            expr_reads_term(x, g->keys[i]->left))
            return i;
    return count;
}

/* GROUPING(key, …) */
static bool take_grouping(struct groups *g, struct expr *x)
{
    struct parse *p = g->planner->p;
    const unsigned count = g->core->group.count;
    unsigned *keys = sdb__plan_alloc(g->planner, x->list.count, sizeof *keys), *key = keys;
    const struct expr *bits;

    for (const struct item *i = x->list.first; keys && i; i = i->next, key++) {
        *key = find_key(g, i->expr);
        if (*key == count)
            sdb__parse_fail(p, SDB_INVALID, x->at,
                            "an argument of GROUPING must be a GROUP BY term");
    }
    bits = sdb__grouping_bits(p, g->core, keys, x->list.count, g->number, (int)count);
    if (p->status != SDB_OK) return false; /* what was made may be no tree */
    *x = *bits;
    return true;
}

/* A list that grows in the plan's memory. */
static struct expr **add_expr(struct planner *planner, struct expr **list, unsigned count,
                              unsigned *capacity, struct expr *x)
{
    struct expr **larger = list;

    if (count == *capacity) {
        *capacity = *capacity ? 2 * *capacity : 8;
        larger = sdb__plan_alloc(planner, *capacity, sizeof(struct expr *));
        if (!larger) return NULL;
        if (count) memcpy(larger, list, count * sizeof(struct expr *));
    }
    larger[count] = sdb__plan_alloc(planner, 1, sizeof *x);
    if (!larger[count]) return NULL;
    *larger[count] = *x;
    return larger;
}

/* An aggregate: the same one as before, or another. Its place is settled when all are known. */
static bool take_call(struct groups *g, struct expr *x)
{
    unsigned i = 0;

    while (i < g->by.count && !sdb__expr_same(g->calls[i], x)) i++;
    if (i == g->by.count) {
        g->calls = add_expr(g->planner, g->calls, i, &g->call_capacity, x);
        if (!g->calls) return false;
        g->by.count++;
    }
    return become(x, g, CALL_COLUMN + i);
}

static bool regroup(void *context, struct expr *x)
{
    struct groups *g = context;
    unsigned i;

    if (g->planner->p->status != SDB_OK) return false; /* a list may have been lost */
    if (x->kind == EXPR_COLUMN && x->source == g->number) return true;
    if (x->kind == EXPR_CALL && g->core->rolled && strcmp(x->function->name, "grouping") == 0)
        return take_grouping(g, x);
    i = find_key(g, x);
    if (i < g->core->group.count && !sdb__expr_is_check(x)) return become(x, g, i);
    if (x->kind == EXPR_CALL && x->owner == g->core && !x->window) return take_call(g, x);
    if (x->kind != EXPR_COLUMN || !is_own(g->core, x->source)) return true;
    for (i = 0; i < g->by.bare_count && !sdb__expr_same(g->bare[i], x); i++) continue;
    if (i == g->by.bare_count) {
        g->bare = add_expr(g->planner, g->bare, i, &g->bare_capacity, x);
        if (!g->bare) return false;
        g->by.bare_count++;
    }
    return become(x, g, BARE_COLUMN + i);
}

/* Columns behind the keys have their places now. */
static bool settle(void *context, struct expr *x)
{
    const struct groups *g = context;

    if (x->kind != EXPR_COLUMN || x->source != g->number) return true;
    if (x->column >= BARE_COLUMN)
        x->column += (int)(g->by.key_count + g->by.count) - BARE_COLUMN;
    else if (x->column >= CALL_COLUMN)
        x->column += (int)g->by.key_count - CALL_COLUMN;
    return true;
}

static void rewrite(struct groups *g, expr_fn fn)
{
    for (struct item *i = g->core->result.first; i; i = i->next)
        (void)sdb__expr_walk_per_row(i->expr, fn, g);
    (void)sdb__expr_walk_per_row(g->core->having, fn, g);
    for (struct item *i = g->core->order.first; i; i = i->next)
        (void)sdb__expr_walk_per_row(i->expr, fn, g);
}

static bool compile_keys(struct groups *g)
{
    struct planner *planner = g->planner;
    const struct items list =
        g->core->rolled ? sdb__grouping_keys(planner->p, g->core, g->levels) : g->core->group;
    unsigned at = 0;
    bool written;

    if (planner->p->status != SDB_OK) return false;
    g->by.key_count = list.count;
    g->by.keys = sdb__plan_codes(planner, &list, 0, g->scope);
    g->by.collations = sdb__plan_alloc(planner, list.count, 1);
    g->keys = sdb__plan_alloc(planner, list.count, sizeof(struct expr *));
    if (!g->by.keys || !g->keys) return false;
    for (const struct item *i = g->core->group.first; i; i = i->next, at++) {
        const struct expr *key = i->expr;

        g->by.collations[at] = (uint8_t)sdb__expr_collation(key, &written);
        g->keys[at] = sdb__expr_copy(planner->p, key);
    }
    return planner->p->status == SDB_OK;
}

/* Notes the ORDER BY of a call. */
static bool order_call(struct groups *g, const struct expr *x, struct aggregate *a)
{
    struct order *orders = sdb__plan_alloc(g->planner, x->sorted, sizeof *orders);
    unsigned at = 0;
    bool written;

    if (!orders) return false;
    a->orders = orders;
    for (const struct item *i = x->list.first; i; i = i->next, at++) {
        if (at < a->arg_count) continue;
        orders[a->order_count] =
            (struct order){a->order_count, (uint8_t)sdb__expr_collation(i->expr, &written),
                           i->descending, i->nulls_last, i->nulls_first};
        a->order_count++;
    }
    return true;
}

/* Calls with the same FILTER share its result. */
static bool compile_filter(struct groups *g, unsigned number)
{
    const struct expr *filter = g->calls[number]->filter;
    struct aggregate *a = &g->by.aggregates[number];

    for (unsigned i = 0; i < number; i++)
        if (sdb__expr_same(g->calls[i]->filter, filter))
            return (a->filter = sdb__code_result(g->planner, g->by.aggregates[i].filter)) != NULL;
    return sdb__compile(g->planner, filter, g->scope, &a->filter) == SDB_OK;
}

/* Also replaces the call's arguments with their guards. */
static bool compile_args(struct groups *g, struct expr *call, struct aggregate *a)
{
    struct code **code = a->args = sdb__plan_alloc(g->planner, call->list.count,
                                                   sizeof(struct code *));

    g->needs_row_filter |= !sdb__guards_allow_vectors(call);
    call->list = sdb__guarded_args(g->planner->p, call);
    if (g->planner->p->status != SDB_OK) return false;
    for (const struct item *i = call->list.first; i; i = i->next)
        if (sdb__compile_guarded(g->planner, i->expr, a->filter, g->scope, code++) != SDB_OK)
            return false;
    return true;
}

static bool compile_calls(struct groups *g)
{
    struct planner *planner = g->planner;
    bool written;

    g->by.aggregates = sdb__plan_alloc(planner, g->by.count, sizeof *g->by.aggregates);
    g->by.bare = sdb__plan_alloc(planner, g->by.bare_count, sizeof(struct code *));
    if (!g->by.aggregates || !g->by.bare) return false;
    for (unsigned i = 0; i < g->by.count; i++) {
        struct expr *x = g->calls[i];
        struct aggregate *a = &g->by.aggregates[i];

        *a = (struct aggregate){
            .function = x->function, .arg_count = expr_arg_count(x), .distinct = x->distinct};
        if (x->sorted && !x->function->extreme && !order_call(g, x, a))
            return false;
        if (x->list.first)
            a->collation = (uint8_t)sdb__expr_collation(aggregate_compared_arg(x), &written);
        if ((x->filter && !compile_filter(g, i)) || !compile_args(g, x, a)) return false;
    }
    for (unsigned i = 0; i < g->by.bare_count; i++)
        if (sdb__compile(planner, g->bare[i], g->scope, &g->by.bare[i]) != SDB_OK) return false;
    return true;
}

/* ---- row input ---------------------------------------------------------------------------- */

/* The codes of a grouping, each of which becomes a column of the sort. */
struct sorted_codes {
    struct code ***places;
    unsigned count;
};

/* Returns a copy of `codes`, whose elements will be replaced by columns of the sort. */
static struct code **move_below_sort(struct planner *planner, struct sorted_codes *sorted,
                                     struct code *const *codes, unsigned count)
{
    struct code **copy = sdb__plan_alloc(planner, count, sizeof(struct code *));

    for (unsigned i = 0; copy && i < count; i++) {
        copy[i] = codes[i];
        sorted->places[sorted->count++] = &copy[i];
    }
    return copy;
}

static struct op *plan_sorted_groups(struct planner *planner, struct op *child, struct grouping by)
{
    const size_t most = grouping_code_count(&by);
    struct sorted_codes sorted = {sdb__plan_alloc(planner, most, sizeof(struct code **)), 0};
    struct code **codes = sdb__plan_alloc(planner, most, sizeof(struct code *));
    struct order *orders = sdb__plan_alloc(planner, by.key_count, sizeof *orders);
    struct aggregate *calls = sdb__plan_alloc(planner, by.count, sizeof *calls);

    if (planner->p->status != SDB_OK) return NULL;
    by.keys = move_below_sort(planner, &sorted, by.keys, by.key_count);
    by.bare = move_below_sort(planner, &sorted, by.bare, by.bare_count);
    for (unsigned i = 0; i < by.count; i++) {
        struct aggregate *f = &calls[i];

        *f = by.aggregates[i];
        if (f->filter) sorted.places[sorted.count++] = &f->filter; /* its guards read it */
        f->args = move_below_sort(planner, &sorted, f->args, f->arg_count + f->order_count);
    }
    by.aggregates = calls;
    for (unsigned i = 0; i < sorted.count; i++) codes[i] = *sorted.places[i];
    for (unsigned i = 0; i < by.key_count; i++)
        orders[i] = (struct order){.column = i, .collation = by.collations[i]};
    child = sdb__op_project(planner, child, codes, sorted.count);
    child = sdb__op_sort_for(planner, child, orders, by.key_count, sorted.count, "GROUP BY");
    for (unsigned i = 0; child && i < sorted.count; i++)
        *sorted.places[i] = sdb__code_of_column(planner, &child->bindings[i]);
    return sdb__op_stream_group(planner, child, &by);
}

/*
 * For calls that the grouper cannot run. As in SQLite, an aggregate sees one group at a time. A
 * sort that cannot spill holds all rows, so a second plan (api/stmt_retry.c) holds the groups.
 */
static struct op *plan_row_groups(struct planner *planner, struct op *child, struct grouping by)
{
    bool saves_memory = !sdb__run_has_file(planner->run);

    for (unsigned i = 0; i < by.count; i++) saves_memory &= !by.aggregates[i].order_count;
    by.holds_all = saves_memory && planner->retry.is_second_plan;
    planner->retry.holds_rows |= saves_memory && !by.holds_all;
    return by.holds_all ? sdb__op_stream_group(planner, child, &by)
                        : plan_sorted_groups(planner, child, by);
}

struct op *sdb__plan_grouping(struct planner *planner, struct op *child, const struct grouping *by,
                              const struct group_exprs *exprs)
{
    struct hash_aggregation a;

    if (!by->key_count || by->streams) return sdb__op_stream_group(planner, child, by);
    if (sdb__hash_aggregation_obstacle(by, true)) return plan_row_groups(planner, child, *by);
    if (!sdb__plan_hash_aggregation(planner, by, exprs, &a)) return NULL;
    a.plan.is_serial = true;
    child = sdb__op_project(planner, child, a.codes, a.plan.channels->width);
    return sdb__op_hash_group(planner, child, &a.plan);
}

/* ---- typed input -------------------------------------------------------------------------- */

/* Whether the pipeline of a query can pass its rows to a grouper. If not, EXPLAIN says why. */
static bool can_group_in_pipeline(struct typed_query *q, const struct groups *g)
{
    const char *obstacle = sdb__hash_aggregation_obstacle(&g->by, false);
    bool can_evaluate = true;

    for (unsigned i = 0; i < g->by.bare_count; i++)
        can_evaluate &= sdb__vector_can_evaluate(g->bare[i]);
    for (unsigned i = 0; i < g->by.count; i++) {
        for (const struct item *arg = g->calls[i]->list.first; arg; arg = arg->next)
            can_evaluate &= sdb__vector_can_evaluate(arg->expr);
        can_evaluate &= sdb__vector_can_evaluate(g->calls[i]->filter);
    }
    if (!obstacle && !can_evaluate) obstacle = "a user-defined collation";
    if (g->needs_row_filter) obstacle = "a FILTER that must run once for each row";
    if (q->has_row_filter) obstacle = "a row filter comes first";
    if (obstacle) sdb__vector_explain_rows(q->planner, "GROUP BY", obstacle);
    return !obstacle;
}

/* Makes q->op return the groups, in no order. False: planning has failed. */
static bool group_in_pipeline(struct typed_query *q, const struct grouping *by,
                              const struct group_exprs *exprs)
{
    struct aggregation *aggregation = sdb__plan_alloc(q->planner, 1, sizeof *aggregation);
    struct node **values =
        sdb__plan_alloc(q->planner, grouping_code_count(by), sizeof(struct node *));
    struct hash_aggregation a;

    if (!aggregation || !values || !sdb__plan_hash_aggregation(q->planner, by, exprs, &a))
        return false;
    for (unsigned i = 0; i < a.plan.channels->width; i++)
        if (a.exprs[i]) values[i] = sdb__vector_compile(q, a.exprs[i]);
    *aggregation = (struct aggregation){a.plan, values, a.is_filter};
    q->aggregation = aggregation;
    q->op->rows = by->key_count ? q->op->rows / 10 + 1 : 1;
    for (unsigned i = 0; !a.needs_order && i < q->from->count; i++)
        if (q->relations[i].rows) sdb__vector_ignore_order(q->relations[i].rows);
    return sdb__vector_give_columns(q->planner, q->op, by->key_count + by->count + by->bare_count);
}

/* Applies HAVING before the groups are sorted, unless it cannot be compiled. */
static struct op *take_having(struct typed_query *q, struct op *groups, int source)
{
    struct expr *columns = sdb__plan_alloc(q->planner, groups->width, sizeof *columns);
    struct expr **exprs = sdb__plan_alloc(q->planner, groups->width, sizeof(struct expr *));
    struct op *kept;

    if (!columns || !exprs) return NULL;
    /* A row filter reads only the first groups in key order. */
    if (q->core->limit && !q->core->order.count && sdb__expr_may_reject(q->core->having))
        return groups;
    for (unsigned i = 0; i < groups->width; i++) {
        columns[i] = (struct expr){.kind = EXPR_COLUMN, .source = source, .column = (int)i};
        exprs[i] = &columns[i];
    }
    kept = sdb__vector_project(q, groups, exprs, groups->width, q->core->having);
    if (kept) q->core->having = NULL;
    return kept ? sdb__op_as_source(kept, source) : groups;
}

struct op *sdb__plan_groups(struct planner *planner, struct select *core, struct op *child,
                            struct cells *cells, struct typed_query *typed, bool takes_having)
{
    struct scope scope = {.cells = cells};
    struct groups g = {.planner = planner, .core = core, .scope = &scope,
                       .by.streams = core->streams,
                       .by.sets = core->sets, .by.set_count = core->rolled,
                       .number = planner->next_source++, .levels = planner->next_source++};
    struct group_exprs exprs;
    struct op *op;

    if (core->rolled) child = sdb__op_rollup(planner, child, core->rolled, g.levels);
    if (!child) return NULL;
    scope.bindings = child->bindings;
    scope.count = child->width;
    if (!compile_keys(&g)) return NULL;
    rewrite(&g, regroup);
    rewrite(&g, settle);
    if (planner->p->status != SDB_OK || !compile_calls(&g)) return NULL;
    exprs = (struct group_exprs){g.keys, g.calls, g.bare};
    if (!typed || !can_group_in_pipeline(typed, &g))
        return sdb__op_as_source(sdb__plan_grouping(planner, child, &g.by, &exprs), g.number);
    if (!group_in_pipeline(typed, &g.by, &exprs)) return NULL;
    op = sdb__op_as_source(typed->op, g.number);
    if (takes_having && core->having) op = take_having(typed, op, g.number);
    return sdb__vector_order_by_keys(planner, op, g.by.collations, g.by.key_count);
}
