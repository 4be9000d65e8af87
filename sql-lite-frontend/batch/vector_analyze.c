/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_analyze.c: decides whether typed pipelines run a SELECT, and finds its relations.
 *
 * They run it if FROM has a vector source, and if it does not depend on an outer row. A RIGHT JOIN
 * of the first two sources counts as a left join with its sides swapped. Other RIGHT joins, FULL
 * joins and ASOF joins are first rewritten (plan_full_join.c, plan_asof.c).
 *
 * Row tables, subqueries and table functions may take part, but they are read in full. So
 * if there are large row tables, the join planner's cost for row operators decides.
 */
#include "sql-lite-frontend/api/stale_results.h"
#include "sql-lite-frontend/method/table_method.h"
#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/ops/rowsource.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/join_rewrites.h"
#include "sql-lite-frontend/plan/plan_asof.h"
#include "sql-lite-frontend/plan/window_limit.h"
#include "sql-lite-frontend/schema/connection.h"

enum {
    SEARCHED_CTES_MAX = 32,   /* any further ones count as row sources */
    SMALL_ROW_TABLES = 10000, /* so many rows of row tables may always be read */
    SEARCH_ADVANTAGE = 100    /* a method's own path wins if it reads this much less than a scan */
};

/* What a row costs in a vector join, in the units of plan_choose.c. */
#define VECTOR_ROW_COST 0.1
#define LOADED_ROW_COST 2.0

const struct vector_source *sdb__vector_source_of(const struct planner *planner,
                                                  const struct source *source)
{
    const struct table *table = source->table;
    const struct method *method;

    if (!table || source->select || source->is_call || source_recomputes(planner, source))
        return NULL;
    if (!table->spec) return table->method ? table->method->vectors : NULL;
    method = sdb__method_of(planner->run->sql, table->spec, false);
    return method ? method->vectors : NULL;
}

/* A search for a vector source. It visits each CTE once, however many others read it. */
struct source_search {
    const struct planner *planner;
    const struct with *visited[SEARCHED_CTES_MAX];
    unsigned count;
};

static bool has_no_vectors(void *context, struct source *source)
{
    struct source_search *search = context;
    const struct with *with = source->with;

    if (!with) return !sdb__vector_source_of(search->planner, source);
    if (with->recursive || with->reaches || search->count == SEARCHED_CTES_MAX) return true;
    for (unsigned i = 0; i < search->count; i++)
        if (search->visited[i] == with) return true;
    search->visited[search->count++] = with;
    return sdb__select_walk(with->select, has_no_vectors, NULL, search);
}

bool sdb__vector_reads_source(const struct planner *planner, const struct source *source)
{
    if (source->is_call || source->among) return false;
    if (source->with && with_is_kept(source->with))
        return !has_no_vectors(&(struct source_search){.planner = planner},
                               (struct source *)source);
    for (const struct select *s = source->with ? source->with->select : source->select; s;
         s = s->before)
        if (sdb__vector_has_source(planner, s)) return true;
    return false;
}

bool sdb__vector_has_source(const struct planner *planner, const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (sdb__vector_source_of(planner, s) || sdb__vector_reads_source(planner, s)) return true;
    return false;
}

static bool is_not_cte(void *context, struct source *source)
{
    (void)context;
    return !source->with;
}

static bool has_method_index(const struct table *table)
{
    for (const struct index *index = table->indexes; index; index = index->next)
        if (index->spec) return true;
    return false;
}

static bool is_cheaper_by_rows(struct planner *planner, const struct select *core,
                               struct cells *cells)
{
    double reading[RELATIONS_MAX], by_rows, by_vectors = 0;
    unsigned i = 0;

    if (core->limit && select_keeps_rows(core)) return true; /* row operators can stop early */
    by_rows = sdb__from_cost(planner, core, cells, reading);
    for (const struct source *s = core->from.first; by_rows >= 0 && s; s = s->next, i++)
        by_vectors += sdb__vector_source_of(planner, s) ? from_rows(s) * VECTOR_ROW_COST
                                                        : reading[i] * LOADED_ROW_COST;
    return by_rows < by_vectors;
}

static bool is_not_of_sources(void *core, struct expr *x)
{
    for (const struct source *s = ((const struct select *)core)->from.first; s; s = s->next)
        if (x->kind == EXPR_COLUMN && x->source == s->number) return false;
    return true;
}

/* These return why row operators run the SELECT, or NULL. */
static const char *obstacle_in_call(const struct select *core, const struct source *call)
{
    for (const struct item *arg = call->args.first; arg; arg = arg->next)
        if (!sdb__expr_walk_deep(arg->expr, is_not_of_sources, (void *)core))
            return "a LATERAL join";
    return call->function->list != sdb__json_each && !sdb__vector_feeds_operator(core) &&
                   (core->limit || call->function->own)
               ? "a table-valued function that may have no end" : NULL;
}

bool sdb__vector_keeps_join_order(const struct planner *planner, const struct select *core)
{
    return !core->order.count && session_is_0_3(planner->run->sql);
}

static const char *obstacle_in_sources(struct planner *planner, const struct select *core,
                                       struct cells *cells)
{
    const char *in_full_join = sdb__full_join_obstacle(planner, core);
    uint64_t row_table_rows = 0;

    if (in_full_join) return in_full_join;
    for (const struct source *s = core->from.first; s; s = s->next) {
        const bool has_vectors = sdb__vector_source_of(planner, s) != NULL;
        const char *obstacle = s->is_call ? obstacle_in_call(core, s) : NULL;

        if (obstacle) return obstacle;
        if (s->lateral && !sdb__asof_can_unnest(planner, s)) return "a LATERAL join";
        if (sdb__vector_keeps_join_order(planner, core) &&
            (s->lateral || (s->is_call && core->from.count > 1) ||
             (s->join & JOIN_FULL) == JOIN_FULL ||
             (s->join & JOIN_RIGHT && s != core->from.first->next)))
            return "the row order of release 0.3.0";
        /* A recursion may be endless, if only a LIMIT stops it. */
        if (s->with && (s->with->busy || (s->with->recursive && core->limit)))
            return "a recursive CTE";
        if (!s->table) continue;
        /* An access method may need a join condition, such as MATCH, to produce its rows. */
        if (!has_vectors && (s->table->spec || has_method_index(s->table)))
            return "a join with a virtual table or a table with a special index";
        (void)sdb__estimate_rows(s->table);
        if (!has_vectors) row_table_rows += s->table->rows;
    }
    return row_table_rows > SMALL_ROW_TABLES && is_cheaper_by_rows(planner, core, cells)
               ? "a join with large row tables" : NULL;
}

static bool may_write(const struct planner *planner)
{
    return !planner->p->statement || planner->p->statement->kind != STATEMENT_SELECT;
}

/* Such a statement reads all rows before its first write, if it reads the table that it writes. */
static bool only_inserts(const struct planner *planner)
{
    const struct statement *statement = planner->p->statement;

    return statement &&
           (statement->kind == STATEMENT_INSERT || statement->kind == STATEMENT_CREATE_TABLE);
}

static bool calls_volatile(const struct select *core)
{
    struct select alone = *core;

    alone.before = NULL;
    return !sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, true);
}

static const char *obstacle_in_select(struct planner *planner, const struct select *core,
                                      struct cells *cells)
{
    struct select alone = *core;
    struct expr whole = {.kind = EXPR_EXISTS, .select = &alone};

    alone.before = NULL;
    if (planner->avoids_vectors) return "the vectorized plan has failed";
    if (planner->live || planner->firing) return "a trigger or a correlated write";
    if (core->from.count > RELATIONS_MAX) return "a join of more than 32 tables";
    if (may_write(planner) && !only_inserts(planner) && !core->aggregates && !core->group.count)
        return "part of an UPDATE or DELETE";
    if (sdb__expr_reads_outer_row(&whole, cells)) return "a correlated subquery";
    return obstacle_in_sources(planner, core, cells);
}

bool sdb__vector_feeds_operator(const struct select *core)
{
    return core->aggregates || core->group.count || core->windowed || core->distinct ||
           (core->order.count && !core->before);
}

static bool has_own_plan(struct planner *planner, struct select *core)
{
    const struct vector_source *source =
        core->from.count == 1 ? sdb__vector_source_of(planner, core->from.first) : NULL;

    return source && source->has_own_plan && source->has_own_plan(planner, core);
}

bool sdb__vector_skips_rewrite(const struct typed_query *q)
{
    return q->from.named == 1 && q->relations->vectors && q->relations->vectors->has_own_plan;
}

/* ---- table-valued functions --------------------------------------------------------------- */

static bool is_column(const struct expr *x, const struct source *source, unsigned column)
{
    return x->kind == EXPR_COLUMN && x->source == source->number && x->column == (int)column;
}

/* Takes the term that gives a hidden column a constant value, and returns that value. */
static const struct expr *take_argument(struct from *f, unsigned i, unsigned column)
{
    for (struct term *t = f->terms; t < f->terms + f->term_count; t++) {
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
        r->arg_exprs[r->arg_count] = take_argument(&q->from, i, c);
        if (!r->arg_exprs[r->arg_count]) return;
        r->arg_count++;
    }
}

static bool is_not_hidden(void *query, struct expr *x)
{
    const struct typed_query *q = query;

    for (unsigned i = 0; x->kind == EXPR_COLUMN && i < q->from.count; i++) {
        const struct source *s = q->from.sources[i];

        if (s->number == x->source && q->relations[i].vectors &&
            (unsigned)x->column < s->table->column_count && s->table->columns[x->column].is_hidden)
            return false;
    }
    return true;
}

/* ---- the whole query ---------------------------------------------------------------------- */

/* Whether a conjunct other than `key` is checked only after some join. It might guard the key. */
static bool has_late_term(const struct typed_query *q, const struct term *key)
{
    for (const struct term *t = q->from.terms; t < q->from.terms + q->from.term_count; t++)
        if (t != key && !t->done &&
            (sdb__vector_local_relation(q, t) < 0 ||
             (t->only < 0 && !sdb__vector_can_compile(q, t->expr))))
            return true;
    return false;
}

static const char *obstacle_in_terms(struct typed_query *q)
{
    static const char hidden[] = "a hidden column";

    for (const struct term *t = q->from.terms; t < q->from.terms + q->from.term_count; t++) {
        if (t->done) continue;
        if (!sdb__expr_walk_deep(t->expr, is_not_hidden, q)) return hidden;
        /* A key is computed more than once for a row. */
        if (is_join_equality(t) && !sdb__expr_is_steady(t->expr, true))
            return "a join key that is not deterministic";
        /* The error of a key cannot be deferred, because the join needs its value. */
        if (is_join_equality(t) && sdb__expr_may_reject(t->expr) && has_late_term(q, t))
            return "a join key that may fail, beside other join conditions";
        /* The row planner reports this error. */
        if (t->only >= 0 && (unsigned)t->only < q->from.named &&
            t->needs >> (t->only ? t->only : 1) > 1)
            return "an ON clause that names a later table";
    }
    return sdb__select_walk(q->core, NULL, is_not_hidden, q) ? NULL : hidden;
}

/* Whether the method of a single table beats a typed scan: by an index, or by saving a sort. */
static bool prefers_search(struct typed_query *q)
{
    struct select ordered = *q->core;
    const struct select *core = &ordered;
    struct table *table = q->from.sources[0]->table;
    struct choice best = {0};

    if (q->from.count > 1 || !q->relations[0].vectors) return false;
    best.rows = best.cost = (double)table->rows;
    table->method->consider(&q->from, 0, &best);
    if (best.is_required || best.cost * SEARCH_ADVANTAGE < (double)table->rows) return true;
    if (core->windowed && sdb__window_prefix_order(q->planner, q->core, &ordered.order))
        ordered.windowed = false;
    return core->limit && core->order.count && select_keeps_rows(core) &&
           sdb__method_order(&q->from, core, 0, &best) == core->order.count;
}

static void add_terms(struct typed_query *q)
{
    struct from *f = &q->from;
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

    if (!sdb__vector_has_source(planner, core)) return NULL;
    obstacle = obstacle_in_select(planner, core, cells);
    if (obstacle) sdb__vector_explain_rows(planner, "SELECT", obstacle);
    if (obstacle || has_own_plan(planner, core)) return NULL;
    q = sdb__plan_alloc(planner, 1, sizeof *q);
    if (!q) return NULL;
    q->planner = planner;
    q->root = q;
    q->original = core;
    q->is_in_write = may_write(planner);
    q->is_volatile = calls_volatile(core);
    q->from = (struct from){.planner = planner, .cells = cells, .rows = 1, .last_right = -1,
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
    for (unsigned i = 0; i < q->from.count; i++)
        if (q->relations[i].vectors) take_arguments(q, i);
    if (planner->p->status != SDB_OK) return NULL;
    obstacle = obstacle_in_terms(q);
    if (obstacle) sdb__vector_explain_rows(planner, "SELECT", obstacle);
    if (obstacle) return NULL;
    planner->holds_rows = true;
    planner->computes_ahead |= has_rejecting_subquery(core);
    q->core->before = before;
    *out_copy = q->core;
    return q;
}
