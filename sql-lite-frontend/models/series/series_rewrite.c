/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_rewrite.c: pushes aggregates and limits into the scan of a series table.
 *
 * The scan can summarize each series and time bucket without producing its rows. That is right if
 * the query reads one series table, filters only by tags and by a time range, and uses the time and
 * the metrics only in one kind of time_bucket() and in simple aggregates. The rewrite then asks for
 * summaries by a term in WHERE, and replaces each aggregate by one that combines them. Grouping,
 * HAVING and the rest are planned as usual.
 *
 *     SELECT host, time_bucket('1h', time), avg(usage) FROM cpu GROUP BY 1, 2
 *  -> SELECT host, bucket_start(time), combine_avg(usage) FROM cpu
 *     WHERE summary(time, sum of usage, '1h') GROUP BY 1, 2
 *
 * Under the same filters, ORDER BY time LIMIT n needs only n rows of each series.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/models/series/series_functions.h"
#include "sql-lite-frontend/models/series/series_plan.h"
#include "sql-lite-frontend/plan/plan_from.h"

/* The planner offers a method only so many terms, and the scan must get all on the time. */
enum { CONJUNCTS_MAX = 16 };

struct rewrite {
    struct parse *p;
    struct select *core;
    struct source *source;
    unsigned time_column, metric_count, conjuncts;
    const struct expr *bucket; /* a call of time_bucket() */
    uint8_t *wants;            /* as TERM_SUMMARY has them */
    bool has_bare, has_extreme, needs_all_rows;
};

static bool is_fixed(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_COLUMN && !x->select &&
           (x->kind != EXPR_CALL || (x->function && x->function->scalar));
}

bool sdb__series_is_constant(struct expr *x)
{
    return sdb__expr_walk(x, is_fixed, NULL) && sdb__expr_is_steady(x, false);
}

struct source *sdb__series_source_of(const struct select *core, const struct expr *x)
{
    struct source *source = x->kind == EXPR_COLUMN ? core->from.first : NULL;

    while (source && source->number != x->source) source = source->next;
    return source;
}

static bool are_constant(const struct item *first)
{
    while (first && sdb__series_is_constant(first->expr)) first = first->next;
    return first == NULL;
}

static bool has_role(const struct rewrite *w, const struct expr *x, enum series_role role)
{
    return x->kind == EXPR_COLUMN && x->source == w->source->number &&
           series_role_of(&w->source->table->columns[x->column]) == role;
}

static unsigned metric_number(const struct table *table, unsigned column)
{
    unsigned number = 0;

    while (column-- > 0) number += role_is_metric(series_role_of(&table->columns[column]));
    return number;
}

static bool is_library_call(const struct expr *x, const char *name)
{
    bool exists;

    return sdb__name_compare(x->function->name, name) == 0 &&
           x->function == sdb__function_find(NULL, name, expr_arg_count(x), &exists);
}

/* ---- what can be pushed ------------------------------------------------------------------- */

static bool reads_only_tags(void *context, struct expr *x)
{
    return !has_role(context, x, ROLE_TIME) && !has_role(context, x, ROLE_METRIC) &&
           !has_role(context, x, ROLE_STRING);
}

static const struct expr *origin_of(const struct expr *bucket)
{
    return bucket->list.count % 2 ? bucket->list.first->next->next->expr : NULL;
}

static bool is_bucket(const struct rewrite *w, const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function &&
           (x->function->scalar == sdb__series_time_bucket ||
            x->function->scalar == sdb__series_time_bucket_gapfill) &&
           has_role(w, x->list.first->next->expr, ROLE_TIME);
}

static bool take_bucket(struct rewrite *w, const struct expr *x)
{
    if (!w->bucket) w->bucket = x;
    return sdb__series_is_constant(x->list.first->expr) &&
           are_constant(x->list.first->next->next) &&
           sdb__expr_same(x->list.first->expr, w->bucket->list.first->expr) &&
           sdb__expr_same(origin_of(x), origin_of(w->bucket));
}

static bool is_keyed_counter(const struct expr *x)
{
    return x->function == &sdb__series_keyed_rate || x->function == &sdb__series_keyed_increase;
}

static const struct combiner *combiner_of(const struct rewrite *w, const struct expr *x)
{
    const struct function *f = x->function;
    const struct item *arg = x->list.first;

    if (x->kind != EXPR_CALL || !x->function || x->function->scalar || x->owner != w->core ||
        x->distinct || x->filter || x->sorted || x->window)
        return NULL;
    for (const struct combiner *c = sdb__series_combiners; c->replaces; c++) {
        if (c->wants & SUMMARY_RESETS ? !is_keyed_counter(x) || c->function.finish != f->finish
                                      : !is_library_call(x, c->replaces))
            continue;
        if (!arg ? !c->of_time : !has_role(w, arg->expr, c->of_time ? ROLE_TIME : ROLE_METRIC))
            continue;
        if (!c->has_time ||
            (arg && arg->next && has_role(w, arg->next->expr, ROLE_TIME) &&
             are_constant(is_keyed_counter(x) ? arg->next->next->next : arg->next->next)))
            return c;
    }
    return NULL;
}

static bool take_aggregate(struct rewrite *w, struct expr *x)
{
    const struct combiner *c = combiner_of(w, x);
    const bool is_extreme = is_library_call(x, "min") || is_library_call(x, "max");

    w->has_extreme |= is_extreme;
    /* These do not depend on how often a value of the tags is repeated. */
    if (!c)
        return x->owner == w->core && (x->distinct || is_extreme) &&
               sdb__expr_is_steady(x, false) && sdb__expr_walk(x, reads_only_tags, w);
    if (!c->of_time)
        w->wants[metric_number(w->source->table, (unsigned)x->list.first->expr->column)] |=
            c->wants;
    w->needs_all_rows |= strcmp(c->replaces, c->of_time ? "max" : "last") != 0;
    return true;
}

static bool is_group_key(const struct rewrite *w, const struct expr *x)
{
    const struct item *key = w->core->group.first;

    while (key && !sdb__expr_same(key->expr, x)) key = key->next;
    return key != NULL;
}

/* Is it the same for all rows of a summary? `is_known`: it is not a bare column of a group. */
static bool take_expr(struct rewrite *w, struct expr *x, bool is_known)
{
    if (!x) return true;
    if (x->select) return false;
    if (x->kind == EXPR_CALL && (!x->function || x->function->purity == IMPURE)) return false;
    if (x->kind == EXPR_CALL && !x->function->scalar) return take_aggregate(w, x);
    is_known = is_known || is_group_key(w, x);
    if (is_bucket(w, x) || x->kind == EXPR_COLUMN) {
        w->has_bare |= !is_known;
        return x->kind == EXPR_COLUMN ? reads_only_tags(w, x) : take_bucket(w, x);
    }
    for (const struct item *i = x->list.first; i; i = i->next)
        if (!take_expr(w, i->expr, is_known)) return false;
    return take_expr(w, x->left, is_known) && take_expr(w, x->right, is_known);
}

static bool take_items(struct rewrite *w, const struct items *items)
{
    const struct item *i = items->first;

    while (i && take_expr(w, i->expr, false)) i = i->next;
    return i == NULL;
}

static bool is_time_bound(const struct rewrite *w, struct expr *x)
{
    if (x->kind != EXPR_BINARY || x->op < OP_EQ || x->op > OP_GE || x->op == OP_NE ||
        sdb__compare_collation(x->left, x->right) != ORDERED_BYTES)
        return false;
    return has_role(w, x->left, ROLE_TIME)
               ? sdb__series_is_constant(x->right)
               : has_role(w, x->right, ROLE_TIME) && sdb__series_is_constant(x->left);
}

static bool take_where(struct rewrite *w, struct expr *x, bool allows_buckets)
{
    if (!x) return true;
    if (x->kind == EXPR_BINARY && x->op == OP_AND)
        return take_where(w, x->left, allows_buckets) && take_where(w, x->right, allows_buckets);
    if (++w->conjuncts > CONJUNCTS_MAX || !sdb__expr_is_steady(x, true)) return false;
    return is_time_bound(w, x) || sdb__expr_walk_deep(x, reads_only_tags, w) ||
           (allows_buckets && take_expr(w, x, true));
}

/* ---- rewriting ---------------------------------------------------------------------------- */

static struct items with_arg(struct parse *p, struct items list, const struct expr *x)
{
    return x ? sdb__parse_add(p, list, sdb__expr_copy(p, x), (struct token){0}) : list;
}

static struct items time_argument(struct rewrite *w)
{
    const struct expr time = {.kind = EXPR_COLUMN, .source = w->source->number,
                              .column = (int)w->time_column, .affinity = AFFINITY_TEXT};

    w->source->columns[w->time_column].used = true;
    return with_arg(w->p, (struct items){0}, &time);
}

static SERIES_SCALAR(hint_evaluated)
{
    (void)args;
    (void)count;
    (void)out;
    return FAIL(SDB_INVALID, "internal error: the scan did not take the %s", call->function->name);
}

static const struct function summary_hint = {.name = TERM_SUMMARY, 2, 4, PURE, hint_evaluated};
static const struct function head_hint = {.name = TERM_HEAD, 2, 3, PURE, hint_evaluated};
static const struct function tail_hint = {.name = TERM_TAIL, 2, 3, PURE, hint_evaluated};

/* The hint comes first, so that it is among the terms that are offered. */
static void add_hint(struct rewrite *w, const struct function *hint, struct items args)
{
    struct expr *x = sdb__parse_alloc(w->p, sizeof *x);

    if (w->p->status != SDB_OK) return;
    *x = (struct expr){.kind = EXPR_CALL, .name = hint->name, .function = hint, .list = args,
                       .at = w->core->at};
    w->core->where = w->core->where ? sdb__parse_binary(w->p, OP_AND, x, w->core->where) : x;
}

static bool use_summaries(void *context, struct expr *x)
{
    struct rewrite *w = context;
    const struct combiner *c = combiner_of(w, x);

    if (is_bucket(w, x)) x->function = &sdb__series_summary_bucket;
    if (!c) return true;
    x->function = &c->function;
    x->name = c->function.name;
    if (!x->list.first) x->list = time_argument(w);
    x->star = false;
    return w->p->status == SDB_OK;
}

static void push_aggregates(struct rewrite *w)
{
    struct select *core = w->core;
    const struct items lists[] = {core->group, core->result, core->order};
    struct expr wants = {.kind = EXPR_VALUE};
    struct items args;

    w->wants = sdb__parse_array(w->p, w->metric_count + 1, 1);
    if (!w->wants || !take_where(w, core->where, true) || !take_expr(w, core->having, false) ||
        !take_items(w, &lists[0]) || !take_items(w, &lists[1]) || !take_items(w, &lists[2]))
        return;
    /* Bare columns come from the row that min() or max() has chosen. */
    if (w->has_bare && w->has_extreme) return;
    w->wants[w->metric_count] = !w->needs_all_rows && !w->bucket;
    wants.value = value_blob(w->wants, w->metric_count + 1);
    args = with_arg(w->p, time_argument(w), &wants);
    if (w->bucket)
        args = with_arg(w->p, with_arg(w->p, args, w->bucket->list.first->expr),
                        origin_of(w->bucket));
    for (size_t k = 0; k < sizeof lists / sizeof *lists; k++)
        for (const struct item *i = lists[k].first; i; i = i->next)
            (void)sdb__expr_walk(i->expr, use_summaries, w);
    (void)sdb__expr_walk(core->having, use_summaries, w);
    (void)sdb__expr_walk(core->where, use_summaries, w);
    add_hint(w, &summary_hint, args);
}

static void push_limit(struct rewrite *w)
{
    const struct select *core = w->core;
    const struct item *order = core->order.first;

    if (!order || !has_role(w, order->expr, ROLE_TIME) || !sdb__expr_is_constant(core->limit) ||
        (core->offset && !sdb__expr_is_constant(core->offset)) ||
        !take_where(w, core->where, false))
        return;
    add_hint(w, order->descending ? &tail_hint : &head_hint,
             with_arg(w->p, with_arg(w->p, time_argument(w), core->limit), core->offset));
}

bool sdb__series_rewrite(struct planner *planner, struct select *core)
{
    struct rewrite w = {.p = planner->p, .core = core, .source = core->from.first};
    const struct table *table;

    if (core->from.count != 1 || !table_is_series(w.source->table) || w.source->on ||
        core->windowed || (core->before && core->order.count))
        return true;
    table = w.source->table;
    w.time_column = (unsigned)table->key[table->key_count - 1].column;
    w.metric_count = metric_number(table, table->column_count);
    if (core->aggregates || core->group.count || core->distinct)
        push_aggregates(&w);
    else if (core->limit)
        push_limit(&w);
    return w.p->status == SDB_OK;
}

bool sdb__series_has_own_plan(struct planner *planner, struct select *core)
{
    struct select *before = core->before, *copy;
    const struct expr *where;

    if (!core->order.count && select_keeps_rows(core)) return true;
    core->before = NULL;
    copy = sdb__select_copy(planner->p, core);
    core->before = before;
    if (planner->p->status != SDB_OK) return true;
    copy->before = before;
    where = copy->where;
    return !sdb__series_rewrite(planner, copy) || copy->where != where;
}
