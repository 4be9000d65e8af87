/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_analyze.c: finds the relations and terms of a SELECT that runs as one pipeline.
 *
 * plan_engines.c decides whether it does. A RIGHT JOIN of the first two sources counts as a left
 * join with its sides swapped. Other RIGHT joins, FULL joins and ASOF joins are first rewritten
 * (plan_full_join.c, plan_asof.c). If a term turns out not to suit the pipeline, the engines are
 * chosen again, and that term is left to row operators.
 */
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/join_rewrites.h"
#include "sql-lite-frontend/plan/select/plan_asof.h"
#include "sql-lite-frontend/plan/select/plan_engines.h"
#include "sql-lite-frontend/plan/select/window_limit.h"
#include "sql-lite-frontend/schema/connection.h"

/* a method's own path wins if it reads this much less than a scan */
enum { SEARCH_ADVANTAGE = 100 };

static bool is_not_cte(void *context, struct source *source)
{
    (void)context;
    return !source->with;
}

static bool may_write(const struct planner *planner)
{
    return !planner->p->statement || planner->p->statement->kind != STATEMENT_SELECT;
}

static bool calls_volatile(const struct select *core)
{
    struct select alone = *core;

    alone.before = NULL;
    return !sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, true);
}

bool sdb__vector_may_run(struct planner *planner, struct select *core)
{
    const struct vector_source *source;

    if (!sdb__vector_has_source(planner, core) || !planner_optimizes(planner, OPTIMIZE_VECTORS))
        return false;
    source = core->from.count == 1 ? sdb__vector_source_of(planner, core->from.first) : NULL;
    return !source || !source->has_own_plan || !source->has_own_plan(planner, core);
}

/* ---- table-valued functions --------------------------------------------------------------- */

static bool is_column(const struct expr *x, const struct source *source, unsigned column)
{
    return x->kind == EXPR_COLUMN && x->source == source->number && x->column == (int)column;
}

/* Takes the term that gives a hidden column a constant value, and returns that value. */
static const struct expr *take_argument(struct from *f, unsigned i, unsigned column)
{
    for (struct term *t = f->terms; t < terms_end(f); t++) {
        if (t->done || !is_op(t->expr, OP_EQ) || t->sides[1] || (t->only >= 0 && t->only != (int)i))
            continue;
        if (!is_column(t->expr->left, f->sources[i], column)) continue;
        t->done = true;
        return t->expr->right;
    }
    return NULL;
}

static void take_arguments(struct typed_query *q, unsigned i)
{
    struct relation *r = &q->relations[i];
    const struct table *table = r->source->table;

    r->arg_exprs = sdb__plan_alloc(q->planner, table->column_count, sizeof(struct expr *));
    for (unsigned c = 0; r->arg_exprs && c < table->column_count; c++) {
        if (!table->columns[c].is_hidden) continue;
        r->arg_exprs[r->arg_count] = take_argument(q->from, i, c);
        if (!r->arg_exprs[r->arg_count]) return;
        r->arg_count++;
    }
}

static bool is_not_hidden(void *query, struct expr *x)
{
    const struct typed_query *q = query;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < q->from->count; i++) {
        const struct source *s = q->from->sources[i];

        if (s->number == x->source && q->relations[i].vectors &&
            (unsigned)x->column < s->table->column_count && s->table->columns[x->column].is_hidden)
            return false;
    }
    return true;
}

/* Whether a hidden column is read other than as an argument. Only an ordinary scan has those. */
static bool reads_hidden_column(struct typed_query *q)
{
    for (const struct term *t = q->from->terms; t < terms_end(q->from); t++)
        if (!t->done && !sdb__expr_walk_deep(t->expr, is_not_hidden, q)) return true;
    return !sdb__select_walk(q->core, NULL, is_not_hidden, q);
}

/* ---- the whole query ---------------------------------------------------------------------- */

/* Whether a conjunct other than `key` is checked only after some join. It might guard the key. */
static bool has_late_term(const struct typed_query *q, const struct term *key)
{
    for (const struct term *t = q->from->terms; t < terms_end(q->from); t++)
        if (t != key && !t->done &&
            (sdb__vector_local_relation(q, t) < 0 ||
             (t->only < 0 && !sdb__vector_can_compile(q, t->expr))))
            return true;
    return false;
}

static const char *obstacle_in_terms(struct typed_query *q)
{
    if (reads_hidden_column(q)) return "a hidden column";
    for (const struct term *t = q->from->terms; t < terms_end(q->from); t++) {
        if (t->done) continue;
        /* A key is computed more than once for a row. */
        if (is_join_equality(t) && !sdb__expr_is_steady(t->expr, true))
            return "a join key that is not deterministic";
        /* The error of a key cannot be deferred, because the join needs its value. */
        if (is_join_equality(t) && sdb__expr_may_reject(t->expr) && has_late_term(q, t))
            return "a join key that may fail, beside other join conditions";
        /* The row planner reports this error. */
        if (t->only >= 0 && (unsigned)t->only < q->from->named &&
            t->needs >> (t->only ? t->only : 1) > 1)
            return "an ON clause that names a later table";
    }
    return NULL;
}

/* Whether the method of a single table beats a typed scan: by an index, or by saving a sort. */
static bool prefers_search(struct typed_query *q)
{
    struct select ordered = *q->core;
    const struct select *core = &ordered;
    struct table *table = q->from->sources[0]->table;
    struct choice best = {0};

    if (q->from->count > 1 || !q->relations[0].vectors) return false;
    best.rows = best.cost = (double)table->rows;
    table->method->consider(q->from, 0, &best);
    if (best.is_required || best.cost * SEARCH_ADVANTAGE < (double)table->rows) return true;
    if (core->windowed && sdb__window_prefix_order(q->planner, q->core, &ordered.order))
        ordered.windowed = false;
    return core->limit && core->order.count && select_keeps_rows(core) &&
           sdb__method_order(q->from, core, 0, &best) == core->order.count;
}

static void add_terms(struct typed_query *q)
{
    struct from *f = q->from;
    struct expr *where;
    bool is_swapped;

    for (struct source *s = q->core->from.first; s; s = s->next) {
        const struct expr *asof = s->lateral ? sdb__asof_unnest(q->planner->p, q->core, s) : NULL;

        if (q->planner->p->status != SDB_OK) return;
        q->relations[f->count] =
            (struct relation){.source = s, .role = s->join & JOIN_LEFT ? ROLE_LEFT : ROLE_INNER,
                              .vectors = sdb__vector_source_of(q->planner, s), .asof.expr = asof};
        f->sources[f->count++] = s;
    }
    f->named = f->count;
    is_swapped = f->named > 1 && f->sources[1]->join & JOIN_RIGHT;
    if (is_swapped) q->relations[0].role = ROLE_LEFT;
    where = q->core->where;
    q->core->where = NULL;
    sdb__vector_add_where(q, where);
    for (unsigned i = 0; i < f->named; i++) {
        const int owner = is_swapped && i < 2 ? 0 : q->relations[i].role == ROLE_LEFT ? (int)i : -1;

        sdb__from_say(f, f->sources[i]->on, owner);
        f->sources[i]->on = NULL;
    }
    if (f->named > 2) sdb__from_conclude(f);
}

static bool has_rejecting_subquery(const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next) {
        struct select *select = s->with ? s->with->select : s->select;

        if (select && !(s->with && s->with->recursive) &&
            sdb__expr_may_reject(&(struct expr){.kind = EXPR_EXISTS, .select = select}))
            return true;
    }
    return false;
}

struct typed_query *sdb__vector_analyze(struct planner *planner, struct select *core,
                                        struct cells *cells, struct select **out_copy)
{
    struct select *before = core->before;
    struct typed_query *q;
    const char *obstacle;

    if (!sdb__choose_engines(planner, core, cells, NULL)) return NULL;
    q = sdb__plan_alloc(planner, 1, sizeof *q);
    if (q) q->from = sdb__plan_alloc(planner, 1, sizeof *q->from);
    if (!q || !q->from) return NULL;
    q->planner = planner;
    q->root = q;
    q->original = core;
    q->is_in_write = may_write(planner);
    q->is_volatile = calls_volatile(core);
    *q->from = (struct from){.planner = planner, .cells = cells, .rows = 1, .last_right = -1,
                             .wanted = INFINITY, .resolved = &q->resolved};
    /* The copy is made of the original itself, which is the owner of its aggregate calls. */
    core->before = NULL;
    q->core = sdb__select_copy(planner->p, core);
    core->before = before;
    if (planner->p->status == SDB_OK) sdb__rewrite_full_joins(planner, q->core);
    if (planner->p->status != SDB_OK) return NULL;
    q->reads_cte = !sdb__select_walk(q->core, is_not_cte, NULL, NULL);
    add_terms(q);
    if (planner->p->status != SDB_OK || prefers_search(q)) return NULL;
    for (unsigned i = 0; i < q->from->count; i++)
        if (q->relations[i].vectors) take_arguments(q, i);
    if (planner->p->status != SDB_OK) return NULL;
    obstacle = obstacle_in_terms(q);
    if (obstacle) {
        (void)sdb__choose_engines(planner, core, cells, obstacle);
        return NULL;
    }
    planner->retry.holds_rows = true;
    planner->retry.computes_ahead |= has_rejecting_subquery(core);
    q->core->before = before;
    *out_copy = q->core;
    return q;
}
