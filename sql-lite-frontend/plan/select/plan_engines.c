/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_engines.c: chooses which sources of a SELECT run in a pipeline of vectors.
 *
 * A pipeline is one more way to produce the join of a set of sources. It reads each of them once,
 * in full, and costs what that reading costs. The join planner (plan_joins.c) estimates everything
 * else, and the cheapest of three plans is taken:
 *
 *     whole   One pipeline has all sources. Row sources that depend on each other, or that indexes
 *             join cheaply, are first joined by row operators, as one derived source.
 *     mixed   The largest vector source and its neighbors form a pipeline. That is a derived source
 *             of a row join with the others.
 *     rows    Row operators join everything.
 *
 * A source is *dependent* if it cannot be read without the rows of others: LATERAL, a function of
 * their columns, or a method that a join term searches. It is *excluded* if no pipeline may read
 * it.
 *
 * Invariant: a SELECT that might need a second plan, and cannot get one, is never divided. It is
 *   whole only if every source is ordinary: none is dependent or excluded, or has only a method.
 * Costs: nothing is estimated if the row tables are small and every source is ordinary.
 */
#include "sql-lite-frontend/plan/select/plan_engines.h"

#include <math.h>

#include "sql-lite-frontend/batch/typed_query.h"
#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/plan/select/vector_planner.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/expr_effects.h"
#include "sql-lite-frontend/plan/join_rewrites.h"
#include "sql-lite-frontend/plan/select/plan_asof.h"

enum { SMALL_ROW_TABLES = 10000 }; /* so many rows of row tables may always be read */
enum { HELD_ROW_BYTES = 256 };
enum { GROUP_ROWS_MIN = 8 };       /* for each group, to be worth computing all groups ahead */

struct engine_choice {
    struct planner *planner;
    struct select *core;
    struct cells *cells;
    struct from from;
    struct resolved *resolved;
    uint64_t all, vectors, methods, asof, dependent, excluded; /* sets of sources */
    uint64_t depends_on[SOURCES_MOST];
    const char *reasons[SOURCES_MOST]; /* of a dependent or excluded source */
    const char *reason;                /* the first why the pipeline is not whole */
    const char *repeats;               /* why the SELECT runs for each outer row; may be NULL */
    uint64_t row_table_rows;
    bool lacks_retry;                  /* the invariant applies */
    bool forbids_whole;
};

/* The parts of a plan that become derived sources. */
struct division {
    struct {
        uint64_t set;
        double rows;
    } parts[RELATIONS_MAX / 2];
    unsigned count;
    double cost;
};

static uint64_t source_bit(unsigned i) { return UINT64_C(1) << i; }

static struct join_part part_of_sources(struct engine_choice *c, uint64_t set)
{
    return (struct join_part){&c->from, c->core, set, c->vectors};
}

static void forbid_whole(struct engine_choice *c, const char *reason)
{
    c->forbids_whole |= reason != NULL;
    if (!c->reason) c->reason = reason;
}

static void note_source(struct engine_choice *c, unsigned i, uint64_t *set, const char *reason)
{
    *set |= source_bit(i);
    c->reasons[i] = reason;
    if (!c->reason) c->reason = reason;
}

/* ---- the statement ------------------------------------------------------------------------ */

/* Such a statement reads all rows before its first write, if it reads the table that it writes. */
static bool reads_before_writes(const struct planner *planner)
{
    const struct statement *statement = planner->p->statement;

    return statement && !planner->live && !planner->firing &&
           (statement->kind == STATEMENT_SELECT || statement->kind == STATEMENT_INSERT ||
            statement->kind == STATEMENT_CREATE_TABLE);
}

/* Whether all rows of FROM can spill, or would fit into memory. */
static bool has_room(const struct engine_choice *c)
{
    double rows = 0;

    for (const struct source *s = c->core->from.first; s; s = s->next)
        rows += s->table ? (double)sdb__estimate_rows(s->table) : INFINITY;
    return sdb__run_has_file(c->planner->run) ||
           rows * HELD_ROW_BYTES < (double)c->planner->run->memory_most;
}

/* Whether a pipeline might fail where row operators do not: see api/stmt_retry.c. */
static bool may_need_retry(const struct engine_choice *c, const struct expr *whole)
{
    const struct select *core = c->core;
    const bool is_scan = core->from.count == 1 &&
                         sdb__vector_source_of(c->planner, core->from.first) &&
                         !sdb__expr_has_select(core->where);

    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->is_call) return true;
    if (!is_scan && sdb__expr_may_reject(whole)) return true;
    return (!is_scan || core->group.count) && !has_room(c);
}

/* Whether the SELECT runs before its statement has returned, written or created anything. */
static bool may_retry(const struct engine_choice *c, const struct expr *whole)
{
    return reads_before_writes(c->planner) && !c->cells && !c->planner->retry.is_impossible &&
           sdb__expr_is_steady(whole, true);
}

/* Why no part of the SELECT may be a pipeline, or NULL. */
static const char *obstacle_in_statement(struct engine_choice *c)
{
    const struct planner *planner = c->planner;
    const struct select *core = c->core;
    struct select alone = *core;
    const struct expr whole = {.kind = EXPR_EXISTS, .select = &alone};

    alone.before = NULL;
    if (planner->retry.is_second_plan) return "the vectorized plan has failed";
    if (core->from.count > SOURCES_MOST) return "a join of more than 64 tables";
    if (planner->live || planner->firing)
        c->repeats = "a trigger or a correlated write";
    else if (sdb__expr_reads_outer_row(&whole, c->cells))
        c->repeats = "a correlated subquery";
    c->lacks_retry = !may_retry(c, &whole) && may_need_retry(c, &whole);
    if (!reads_before_writes(planner) && !core->aggregates && !core->group.count &&
        (!core->is_unordered || c->lacks_retry))
        return c->repeats ? c->repeats : "part of an UPDATE or DELETE";
    return c->lacks_retry ? c->repeats : NULL;
}

/* ---- the sources -------------------------------------------------------------------------- */

static const char *endless_source(const struct engine_choice *c, const struct source *s)
{
    const struct select *core = c->core;
    const bool is_drained = sdb__vector_feeds_operator(core);

    if (s->is_call && s->function->list != sdb__json_each && !is_drained &&
        (core->limit || s->function->own))
        return "a table-valued function that may have no end";
    /* A recursion may be endless, if only a LIMIT stops it. */
    if (s->with && (s->with->busy || (s->with->recursive && core->limit &&
                                      (c->lacks_retry || !is_drained || core->distinct))))
        return "a recursive CTE";
    return NULL;
}

static void classify_source(struct engine_choice *c, unsigned i)
{
    const struct source *s = c->from.sources[i];
    const bool has_vectors = sdb__vector_source_of(c->planner, s) != NULL;
    const char *endless = endless_source(c, s);

    c->all |= source_bit(i);
    c->depends_on[i] = sdb__from_args_need(&c->from, i);
    if (s->lateral && sdb__asof_can_unnest(c->planner, s))
        c->asof |= source_bit(i);
    else if (s->lateral || c->depends_on[i])
        note_source(c, i, &c->dependent, "a LATERAL join");
    else if (has_vectors || sdb__vector_reads_source(c->planner, s))
        c->vectors |= source_bit(i);
    if (endless) note_source(c, i, &c->excluded, endless);
    if (!s->table) return;
    (void)sdb__estimate_rows(s->table);
    if (has_vectors) return;
    c->row_table_rows += s->table->rows;
    if (!sdb__table_has_method(s->table)) return;
    c->methods |= source_bit(i);
    if (c->lacks_retry) forbid_whole(c, "a pipeline might fail too late for a second plan");
}

/* The path to the rows of a table, if it is joined last. */
static struct choice last_path(struct engine_choice *c, unsigned i)
{
    struct choice path = {.cost = INFINITY};

    c->from.placed = c->all & ~source_bit(i);
    c->from.sources[i]->table->method->consider(&c->from, i, &path);
    c->from.placed = 0;
    return path;
}

/* Whether the method of source `i` needs a join term, which a hash join cannot replace. */
static bool is_searched_by(const struct engine_choice *c, unsigned i, const struct choice *path,
                           const struct term *t)
{
    const struct source *s = c->from.sources[i];

    if (sdb__expr_needs_method(t->expr, s)) return true;
    if (!path->method || !sdb__method_uses_term(path->method, t)) return false;
    /* A program's module may be unable to list its rows. */
    return !is_join_equality(t) || sdb__virtual_is_user_defined(s->table);
}

static void find_searches(struct engine_choice *c, unsigned i)
{
    const struct from *f = &c->from;
    const struct choice path = c->methods & source_bit(i) ? last_path(c, i) : (struct choice){0};

    for (const struct term *t = f->terms; t < terms_end(f); t++) {
        if (!(t->needs & source_bit(i)) || !is_searched_by(c, i, &path, t)) continue;
        c->depends_on[i] |= t->needs & ~source_bit(i);
        if (t->needs != source_bit(i))
            note_source(c, i, &c->dependent, "a join condition searches its index or module");
        else if (t->sides[0] && t->sides[1]) /* the other column may be joined */
            note_source(c, i, &c->excluded, "an argument that equals a column");
        /* A pipeline swaps the sides, and so might not pass the term to the scan. */
        if (f->last_right >= 0 && c->methods & source_bit(i))
            note_source(c, i, &c->excluded, "a search in a RIGHT or FULL JOIN");
    }
}

static bool is_inequality(const struct from *f, const struct term *t, unsigned i,
                          const void *unused)
{
    (void)unused;
    return !is_join_equality(t) && term_may_lead(f, t, i);
}

/* A pipeline does not search by operands that may fail, and would try most pairs of rows. */
static bool only_rows_can_search(struct engine_choice *c, unsigned i)
{
    struct from *f = &c->from;
    struct join_search by_rows, by_vectors;
    bool is_searched;

    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t->needs & source_bit(i) && is_join_equality(t)) return false;
    f->placed = c->all & ~source_bit(i);
    is_searched = sdb__from_search(f, i, true, &by_rows);
    f->placed = 0;
    return is_searched &&
           (!sdb__find_join_search(f, i, ~source_bit(i), is_inequality, NULL, &by_vectors) ||
            by_vectors.bound_count < by_rows.bound_count);
}

/* Whether LIMIT ends a row join early: there is no ORDER BY, or a table supplies its first term. */
static bool may_stop_early(struct engine_choice *c)
{
    const struct select *core = c->core;
    const struct expr *first = core->order.count ? core->order.first->expr : NULL;
    const int i = first ? only_relation(sdb__from_needs(&c->from, first)) : -1;
    const struct source *s = i < 0 ? NULL : c->from.sources[i];
    const bool saves_reading = c->row_table_rows > SMALL_ROW_TABLES || c->dependent;
    struct choice path;

    if (!core->limit || !select_keeps_rows(core)) return false;
    if (c->lacks_retry) return true;
    if (!first) return saves_reading || c->repeats;
    if (!s || !s->table || !c->from.own) return false;
    path = c->from.own[i];
    if (s->table->spec) return sdb__method_order(&c->from, core, (unsigned)i, &path) > 0;
    if (c->methods & source_bit((unsigned)i) && sdb__from_column(first, s) < ROWID &&
        sdb__method_order(&c->from, core, (unsigned)i, &path))
        return true;
    return saves_reading && sdb__source_has_key_on(s, first);
}

/* ---- costs -------------------------------------------------------------------------------- */

/* What joining the sources of a SELECT by row operators costs. Negative: they cannot be joined. */
static double estimate_join(struct engine_choice *c, struct from *f, const struct select *select,
                            double *out_rows)
{
    double cost;

    *f = (struct from){.planner = c->planner, .cells = c->cells, .rows = 1, .last_right = -1,
                       .wanted = INFINITY, .resolved = &c->resolved};
    if (!select || !sdb__from_read(f, select)) return -1;
    if (f->count > 2) sdb__from_conclude(f);
    f->named = f->count;
    sdb__from_add_key_lists(f);
    cost = sdb__from_order_joins(f);
    if (cost < 0 || cost > NO_PLAN_COST || !sdb__from_take_steps(f)) return -1;
    *out_rows = 1;
    for (unsigned n = 0; n < f->count; n++) *out_rows *= f->steps[n].rows;
    return cost;
}

static double estimate_part(struct engine_choice *c, uint64_t set, double *out_rows)
{
    const struct join_part part = part_of_sources(c, set);
    struct from *f = sdb__plan_alloc(c->planner, 1, sizeof *f);

    return f ? estimate_join(c, f, sdb__part_select(&part), out_rows) : -1;
}

/* What a pipeline spends on reading a set of sources. */
static double cost_of_reading(const struct engine_choice *c, uint64_t set)
{
    const struct from *f = &c->from;
    double cost = 0;

    for (unsigned i = 0; i < f->count; i++) {
        if (!(set & source_bit(i))) continue;
        cost += sdb__vector_source_of(c->planner, f->sources[i])
                    ? from_rows(f->sources[i]) * VECTOR_ROW_COST
                    : (f->own ? &f->own[i] : f->steps)->cost * LOADED_ROW_COST;
    }
    return cost;
}

/* Whether the row join reads a vector source only once for all runs of a correlated subquery. */
static bool keeps_vector_source(const struct engine_choice *c)
{
    const struct from *f = &c->from;

    for (unsigned n = 0; !c->planner->live && n < f->count; n++)
        if (c->vectors & source_bit(f->order[n]) && (n ? !f->steps[n].by_key : f->steps[n].hash))
            return true;
    return false;
}

/* ---- the whole pipeline ------------------------------------------------------------------- */

/* Whether a part can take source `i`, and a term that it would take joins the two. */
static bool joins_part(struct engine_choice *c, uint64_t set, unsigned i, bool needs_equality)
{
    const struct from *f = &c->from;
    const struct join_part part = part_of_sources(c, set);
    const struct join_part larger = part_of_sources(c, set | source_bit(i));

    if (set & source_bit(i) || !sdb__part_may_add(&part, i)) return false;
    for (unsigned k = 0; !needs_equality && k < f->count; k++)
        if (set & source_bit(k) &&
            (c->depends_on[i] & source_bit(k) || c->depends_on[k] & source_bit(i)))
            return true;
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t->needs & set && t->needs & source_bit(i) &&
            (!needs_equality || is_join_equality(t)) && sdb__part_takes(&larger, t->expr))
            return true;
    return false;
}

/* The row sources among `candidates` that are connected to `first` without a vector source. */
static uint64_t connected_row_sources(struct engine_choice *c, unsigned first, uint64_t candidates)
{
    uint64_t set = source_bit(first), before;

    do {
        before = set;
        for (unsigned i = 0; i < c->from.count; i++)
            if (candidates & source_bit(i) && joins_part(c, set, i, false)) set |= source_bit(i);
    } while (set != before);
    return set;
}

static bool has_its_dependencies(const struct engine_choice *c, uint64_t set)
{
    for (unsigned i = 0; i < c->from.count; i++)
        if (set & source_bit(i) && c->depends_on[i] & ~set) return false;
    return true;
}

static void plan_whole(struct engine_choice *c, bool may_nest, struct division *whole)
{
    uint64_t candidates = may_nest && c->from.last_right < 0 ? c->all & ~c->vectors & ~c->asof : 0;
    uint64_t flat = c->all;

    *whole = (struct division){.cost = INFINITY};
    if (c->forbids_whole || c->excluded) return;
    whole->cost = c->repeats ? RESTART_COST : 0;
    for (unsigned i = 0; i < c->from.count; i++) {
        const struct join_part none = part_of_sources(c, 0);
        double rows = 0, cost;
        uint64_t set;

        if (!(candidates & source_bit(i)) || !sdb__part_may_add(&none, i)) continue;
        set = connected_row_sources(c, i, candidates);
        candidates &= ~set;
        if (set == source_bit(i) || !has_its_dependencies(c, set)) continue;
        cost = estimate_part(c, set, &rows);
        if (cost < 0) continue;
        cost += rows * LOADED_ROW_COST;
        if (!(set & c->dependent) && cost >= cost_of_reading(c, set)) continue;
        whole->parts[whole->count].set = set;
        whole->parts[whole->count++].rows = rows;
        whole->cost += cost;
        flat &= ~set;
    }
    whole->cost += flat & c->dependent ? INFINITY : cost_of_reading(c, flat);
}

/* ---- a pipeline in a row join ------------------------------------------------------------- */

/* Where CROSS or RIGHT fixes the order, a pipeline has the first sources, in that order. */
static bool has_fixed_order(const struct from *f)
{
    for (unsigned i = 0; i < f->count; i++)
        if (f->sources[i]->join & (JOIN_CROSS | JOIN_RIGHT)) return true;
    return false;
}

/* The source that a pipeline takes next: the largest vector source, then the cheapest neighbor. */
static int next_in_pipeline(struct engine_choice *c, uint64_t set)
{
    const struct from *f = &c->from;
    const struct join_part none = part_of_sources(c, 0);
    uint64_t candidates = c->all & ~(c->dependent | c->excluded | c->asof | set);
    double best = INFINITY;
    int next = -1;

    if (has_fixed_order(f)) candidates &= set + 1;
    else if (!set) candidates &= c->vectors;
    for (unsigned i = 0; i < f->count; i++) {
        double rank;

        if (!(candidates & source_bit(i)) ||
            !(set ? joins_part(c, set, i, true) : sdb__part_may_add(&none, i)))
            continue;
        rank = set ? cost_of_reading(c, source_bit(i)) : -from_rows(f->sources[i]);
        if (rank >= best) continue;
        best = rank;
        next = (int)i;
    }
    return __builtin_popcountll(set) < RELATIONS_MAX ? next : -1;
}

static void consider_pipeline(struct engine_choice *c, uint64_t set, struct division *best)
{
    double cost = cost_of_reading(c, set) + (c->repeats ? RESTART_COST : 0), rows = 0, rest;

    if (!(set & c->vectors) || cost >= best->cost || estimate_part(c, set, &rows) < 0) return;
    rest = sdb__from_cost_behind(&c->from, set, rows);
    cost += rows * RETURNED_ROW_COST + rest;
    if (rest >= 0 && cost < best->cost) *best = (struct division){{{set, rows}}, 1, cost};
}

/* Grows a pipeline, and tries to end it before each source that is costly to read. */
static void plan_mixed(struct engine_choice *c, struct division *best)
{
    uint64_t set = 0;

    for (int i; (i = next_in_pipeline(c, set)) >= 0; set |= source_bit((unsigned)i))
        if (cost_of_reading(c, source_bit((unsigned)i)) > SMALL_ROW_TABLES * LOADED_ROW_COST)
            consider_pipeline(c, set, best);
    consider_pipeline(c, set, best);
}

/* ---- the choice --------------------------------------------------------------------------- */

static bool explain_rows(const struct engine_choice *c, const char *reason)
{
    sdb__vector_explain_rows(c->planner, "SELECT", reason);
    return false;
}

static void explain_mixed(const struct engine_choice *c, uint64_t set)
{
    if (set == c->all) sdb__vector_explain_rows(c->planner, "FILTER", c->reason);
    for (unsigned i = 0; i < c->from.count; i++)
        if (!(set & source_bit(i)))
            sdb__vector_explain_source(c->planner, c->from.sources[i],
                                       c->reasons[i] ? c->reasons[i]
                                       : c->reason   ? c->reason : "a row join costs less");
}

static void nest_parts(struct engine_choice *c, const struct division *plan,
                       enum select_engine engine)
{
    for (unsigned k = 0; k < plan->count && c->planner->p->status == SDB_OK; k++) {
        const struct join_part part = part_of_sources(c, plan->parts[k].set);

        sdb__part_nest(&part, engine, plan->parts[k].rows);
    }
}

/* The row planner reports this error. */
static bool names_later_table(const struct from *f)
{
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (t->only >= 0 && t->needs >> t->only > 1) return true;
    return false;
}

/* Whether each run of a correlated subquery reads many rows of some vector source. */
static bool has_large_groups(struct engine_choice *c)
{
    for (unsigned i = 0; i < c->from.count; i++) {
        const struct choice path = sdb__vector_source_of(c->planner, c->from.sources[i])
                                       ? last_path(c, i) : (struct choice){0};

        if (path.by_key && path.rows >= GROUP_ROWS_MIN) return true;
    }
    return false;
}

/* A subquery that would keep all rows of a vector source keeps their groups instead, if it can. */
static bool choose_kept_rows(struct engine_choice *c)
{
    struct planner *planner = c->planner;
    const struct expr whole = {.kind = EXPR_EXISTS, .select = c->core};
    const bool runs_often = planner->runs > 0 ? planner->runs > RUNS_FEW : planner->runs_often;

    if (runs_often && !planner->firing && has_large_groups(c) && has_room(c) &&
        sdb__expr_is_steady(&whole, true) && sdb__select_may_nest(c->core))
        planner->retry.computes_ahead |= sdb__vector_group_once(planner, c->core, c->cells);
    return explain_rows(c, c->repeats);
}

static bool choose_by_cost(struct engine_choice *c)
{
    const bool may_nest = !c->lacks_retry && c->core->engine == ENGINE_ANY &&
                          c->from.count > 1 && sdb__select_may_nest(c->core);
    struct division whole, other;
    double rows;

    other = (struct division){.cost = estimate_join(c, &c->from, c->core, &rows)};
    if (other.cost < 0) return explain_rows(c, "the arguments of a table are not constants");
    if (names_later_table(&c->from))
        return explain_rows(c, "an ON clause that names a later table");
    for (unsigned i = 0; !c->lacks_retry && i < c->from.count; i++) {
        if (c->from.sources[i]->table) find_searches(c, i);
        if (only_rows_can_search(c, i)) forbid_whole(c, "a range join on a value that may fail");
    }
    if (c->repeats && keeps_vector_source(c)) return choose_kept_rows(c);
    if (may_stop_early(c)) return explain_rows(c, "LIMIT can end the join early");
    plan_whole(c, may_nest, &whole);
    if (!c->repeats && !c->dependent && c->row_table_rows <= SMALL_ROW_TABLES &&
        whole.cost < NO_PLAN_COST)
        whole.cost = 0; /* as without the methods, which no join term uses */
    else if (may_nest)
        plan_mixed(c, &other);
    /* The new plan may compute a value for a row that row operators would not reach. */
    c->planner->retry.computes_ahead |=
        !c->lacks_retry && (other.count || whole.cost <= other.cost);
    if (whole.cost <= other.cost) {
        nest_parts(c, &whole, ENGINE_ROWS);
        return true;
    }
    if (!other.count)
        return explain_rows(c, c->reason    ? c->reason
                               : c->repeats ? c->repeats : "a join with large row tables");
    explain_mixed(c, other.parts->set);
    nest_parts(c, &other, ENGINE_VECTORS);
    return false;
}

static bool join_may_reject(const struct select *core)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->on && sdb__expr_may_reject(s->on)) return true;
    return core->from.count > 1 && core->where && sdb__expr_may_reject(core->where);
}

bool sdb__choose_engines(struct planner *planner, struct select *core, struct cells *cells,
                         const char *excluded_term)
{
    struct method_choice *const answers = planner->method_choices;
    struct engine_choice *c;
    const char *obstacle;
    bool is_whole;

    if (core->engine == ENGINE_VECTORS && !excluded_term) return true;
    c = core->engine == ENGINE_ROWS ? NULL : sdb__plan_alloc(planner, 1, sizeof *c);
    if (!c) return false;
    *c = (struct engine_choice){.planner = planner, .core = core, .cells = cells};
    obstacle = core->engine == ENGINE_VECTORS ? excluded_term : obstacle_in_statement(c);
    if (obstacle) return explain_rows(c, obstacle);
    forbid_whole(c, excluded_term);
    if (core->from.count > RELATIONS_MAX) forbid_whole(c, "a join of more than 32 tables");
    forbid_whole(c, sdb__full_join_obstacle(planner, core));
    for (struct source *s = core->from.first; s; s = s->next) c->from.sources[c->from.count++] = s;
    for (unsigned i = 0; i < c->from.count; i++) classify_source(c, i);
    if (c->reason && c->lacks_retry) return explain_rows(c, c->reason);
    if (!c->reason && !c->repeats && !c->methods && c->row_table_rows <= SMALL_ROW_TABLES &&
        (c->lacks_retry || !join_may_reject(core)))
        return true;
    is_whole = choose_by_cost(c);
    planner->method_choices = answers; /* those were given for other joins */
    return is_whole && planner->p->status == SDB_OK;
}
