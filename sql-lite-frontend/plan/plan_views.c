/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_views.c: a SELECT in FROM, a view or a name of WITH, is no wall to the planner.
 *
 * Idea: one that only picks and computes is *flattened*: its tables become the outer query's, and
 *   its columns what they are made of. Into others predicates are pushed down
 *   (plan_pushdown.c), and what nobody reads of them is not computed.
 *
 *     SELECT x FROM (SELECT a + 1 AS x, k FROM t) WHERE k = 7     SELECT a + 1 FROM t WHERE k = 7
 *
 * Invariants: I1 what takes a column's place is compared as the column was.
 *   I2 facts of columns belong to all copies of a select: who changes them has his own. I3 no two
 *   uses of a name of WITH have a source with the same number.
 * Costs: two walks through the query for each select in its FROM.
 * Source: Pirahesh et al., Extensible/Rule Based Query Rewrite Optimization in Starburst, 1992.
 * Not here: queries with a RIGHT JOIN.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/plan/join_rewrites.h"
#include "sql-lite-frontend/plan/unread_values.h"

enum { NODES_MOST = 64 }; /* of what is copied for each use: views of views multiply it */

/* All expressions of one select, without those before it in a compound. */
static void walk_core(const struct select *core, expr_fn fn, void *context)
{
    struct select alone = *core;

    alone.before = NULL;
    (void)sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &alone}, fn, context);
}

static bool has_join(const struct select *core, unsigned kinds)
{
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s->join & kinds) return true;
    return false;
}

/* ---- names of WITH ------------------------------------------------------------------------ */

/* A copy of a select whose sources get new numbers (I3). */
struct numbering {
    struct planner *planner;
    struct select *copy;
    int first; /* of the new ones */
    int from, to;
};

static bool move_source(void *context, struct source *s)
{
    const struct numbering *n = context;

    if (s->number == n->from) s->number = n->to;
    return true;
}

static bool move_column(void *context, struct expr *x)
{
    const struct numbering *n = context;

    if (x->kind == EXPR_COLUMN && x->source == n->from) x->source = n->to;
    return true;
}

void sdb__select_renumber(struct select *select, struct source *source, int number)
{
    (void)sdb__select_walk(select, NULL, move_column,
                           &(struct numbering){.from = source->number, .to = number});
    source->number = number;
}

static bool renumber(void *context, struct source *s)
{
    struct numbering *n = context;

    if (s->with) s->with->uses++; /* it is read by each copy */
    if (s->number >= n->first) return true;
    n->from = s->number;
    n->to = n->planner->next_source++;
    return sdb__select_walk(n->copy, move_source, move_column, n);
}

/* A name that needs rows around it knows them by their numbers, and is the same for all copies. */
static bool needs_no_rows(void *context, struct source *s)
{
    (void)context;
    return !s->with || !s->with->reaches;
}

void sdb__plan_unfold(struct planner *planner, struct source *s)
{
    const struct with *with = s->with;
    struct numbering n = {.planner = planner, .first = planner->next_source};

    if (with_is_kept(with) ||
        (with->uses > 1 && !sdb__select_walk(with->select, needs_no_rows, NULL, NULL)))
        return;
    /* a copy for a single use, too: the query that reads it may be planned again */
    s->select = n.copy = sdb__select_copy(planner->p, with->select);
    s->with = NULL;
    if (with->uses > 1 && planner->p->status == SDB_OK)
        (void)sdb__select_walk(n.copy, renumber, NULL, &n);
}

/* ---- flattening --------------------------------------------------------------------------- */

static bool is_flat(const struct select *s)
{
    return select_keeps_rows(s) && s->from.first && !s->before && !s->limit && !s->with &&
           !has_join(s, JOIN_RIGHT);
}

static bool is_small(void *nodes, struct expr *x)
{
    return !x->select && ++*(unsigned *)nodes <= NODES_MOST;
}

/*
 * Could the plan become worse? Tables whose order is fixed may have to be joined before anything
 * says which of their rows go together; and a query within would be run for each pair.
 */
static bool is_better_apart(const struct select *core, const struct source *s)
{
    const struct select *inner = s->select;
    const unsigned fixed = JOIN_LEFT | JOIN_CROSS;

    if (core->from.count == 1) return false;
    for (const struct source *i = inner->from.first; i; i = i->next)
        if (sdb__expr_has_select(i->on)) return true;
    return sdb__expr_has_select(inner->where) ||
           (inner->from.count > 1 && s != core->from.first &&
            (has_join(inner, fixed) || has_join(core, fixed)));
}

/* Can the order of the select in a core's FROM become its own, or give way to that? */
static bool takes_order(const struct select *core)
{
    return core->from.count == 1 && select_keeps_rows(core) && !core->before;
}

/* Where a LEFT JOIN has no row of `table`, is what is made of it NULL, or can it be made so? */
static bool may_be_absent(const struct expr *x, const struct source *table)
{
    return sdb__expr_is_null(x, (struct absent){NULL, table->number}) ||
           (!table->table->without_rowid && sdb__expr_affinity(x) == AFFINITY_NONE);
}

static bool may_flatten(const struct select *core, const struct source *s)
{
    const struct select *inner = s->select;
    const struct source *first = inner->from.first;
    bool is_left = s->join & JOIN_LEFT;
    const struct fact *fact = s->columns;

    if (core->from.count + inner->from.count > SOURCES_MOST / 2 || is_better_apart(core, s))
        return false;
    if (is_left && (first->next || !first->table)) return false;
    if (inner->order.count && !takes_order(core)) return false;
    for (const struct item *i = inner->result.first; i; i = i->next) {
        unsigned nodes = 0;

        if (!fact++->used) continue;
        if (is_left && !may_be_absent(i->expr, first)) return false;
        if (!sdb__expr_walk(i->expr, is_small, &nodes)) return false;
    }
    return sdb__expr_is_steady(&(struct expr){.kind = EXPR_EXISTS, .select = s->select}, true);
}

struct replacing {
    struct parse *p;
    const struct source *source;
};

/* x, if a LEFT JOIN has found a row of `table`; otherwise NULL. */
static struct expr *if_present(struct parse *p, struct expr *x, const struct source *table)
{
    static const struct token nameless = {NULL, 0};
    struct expr *there, *made;
    struct items when = {0};

    if (sdb__expr_is_null(x, (struct absent){NULL, table->number}) ||
        MUTANT(computed_where_no_row_is))
        return x;
    there = expr_unary(p, OP_NOT_NULL, sdb__from_number(p, table));
    made = sdb__parse_alloc(p, sizeof *made);
    when = sdb__parse_add(p, sdb__parse_add(p, when, there, nameless), x, nameless);
    *made = (struct expr){.kind = EXPR_CASE, .list = when, .at = x->at};
    return made;
}

static bool replace_column(void *context, struct expr *x)
{
    const struct replacing *r = context;
    struct expr *made;

    if (x->kind != EXPR_COLUMN || x->source != r->source->number) return true;
    made = sdb__expr_copy(r->p, result_at(r->source->select, x->column));
    if (r->p->status == SDB_OK && r->source->join & JOIN_LEFT)
        made = if_present(r->p, made, r->source->select->from.first);
    if (r->p->status != SDB_OK) return false;
    if (made->kind == EXPR_COLUMN)
        *x = *made;
    else /* I1 */
        *x = (struct expr){.kind = EXPR_COLLATE, .was_column = true, .collation = x->collation,
                           .left = made, .at = x->at};
    return true;
}

static bool note_use(void *sources, struct expr *x)
{
    for (struct source *s = sources; s && x->kind == EXPR_COLUMN; s = s->next)
        if (s->number == x->source) s->columns[x->column].used = true;
    return true;
}

/* Has a source's columns be its own (I2), and none of them used. */
static bool forget_uses(struct parse *p, struct source *s)
{
    struct fact *facts = sdb__parse_array(p, s->column_count, sizeof *facts);

    if (!facts) return false;
    s->columns = memcpy(facts, s->columns, s->column_count * sizeof *facts);
    for (unsigned k = 0; k < s->column_count; k++) facts[k].used = false;
    return true;
}

/* Has the sources of the select at *at take its place; returns what leads on behind them. */
static struct source **splice(struct parse *p, struct select *core, struct source **at)
{
    struct source *s = *at, *first = s->select->from.first, *last = first;

    walk_core(core, replace_column, &(struct replacing){p, s});
    if (!core->order.count) core->order = s->select->order;
    first->join = s->join;
    if (s->join & JOIN_LEFT)
        first->on = conjunction(p, s->select->where, s->on);
    else /* what the view says comes first: it may guard what it computes */
        core->where = conjunction(p, conjunction(p, s->select->where, s->on), core->where);
    for (struct source *i = first; i; last = i, i = i->next)
        if (!forget_uses(p, i)) return at;
    last->next = s->next;
    *at = first;
    if (!s->next) core->from.last = last;
    core->from.count += s->select->from.count - 1;
    walk_core(core, note_use, first);
    return &last->next;
}

void sdb__plan_flatten(struct planner *planner, struct select *core)
{
    struct parse *p = planner->p;

    sdb__plan_outer(core);
    for (struct source **at = &core->from.first, *s; p->status == SDB_OK && (s = *at) != NULL;) {
        bool may;

        if (s->with) sdb__plan_unfold(planner, s);
        may = p->status == SDB_OK && s->select && !s->with && !s->lateral && !core->rolled &&
              is_flat(s->select) && !has_join(core, JOIN_RIGHT) &&
              planner_optimizes(planner, OPTIMIZE_FLATTENING);
        if (may) sdb__plan_flatten(planner, s->select);
        at = may && p->status == SDB_OK && may_flatten(core, s) ? splice(p, core, at) : &s->next;
    }
}

/* ---- unused columns ----------------------------------------------------------------------- */

/* Has what nobody reads be nothing. */
static void prune(struct parse *p, const struct source *s)
{
    const struct fact *fact = s->columns;

    if (!select_keeps_rows(s->select) || s->select->before) return;
    for (struct item *i = s->select->result.first; i; i = i->next)
        if (!fact++->used) i->expr = sdb__parse_alloc(p, sizeof *i->expr);
}

void sdb__plan_exists(struct parse *p, struct select *core)
{
    struct source *s = core->from.first;

    core->only_exists = select_keeps_rows(core);
    if (!select_keeps_rows(core) || core->before || !s || s->next || !s->table) return;
    for (struct item *i = core->result.first; i; i = i->next)
        i->expr = sdb__parse_alloc(p, sizeof *i->expr);
    if (p->status == SDB_OK && forget_uses(p, s)) walk_core(core, note_use, s);
}

bool sdb__plan_views(struct planner *planner, struct select *core)
{
    struct parse *p = planner->p;
    const bool pushes = planner_optimizes(planner, OPTIMIZE_PUSHDOWN);

    if (pushes && core->having && !core->rolled) sdb__push_having(p, core);
    if (p->status == SDB_OK) sdb__plan_flatten(planner, core);
    if (p->status == SDB_OK) sdb__plan_outer(core); /* those that have come with views, too */
    for (struct source *s = core->from.first; s && p->status == SDB_OK; s = s->next) {
        if (pushes && s->with && !has_join(core, JOIN_RIGHT)) sdb__push_into_cte(planner, core, s);
        if (pushes && s->with && !s->with->recursive && !s->with->has_late_readers &&
            p->status == SDB_OK)
            sdb__skip_unread_values(p, s->with->select, s->with->facts);
        if (!s->select || s->with || has_join(core, JOIN_RIGHT)) continue;
        if (pushes) sdb__push_predicates(planner, core, s);
        prune(p, s);
        if (pushes && p->status == SDB_OK) sdb__skip_unread_values(p, s->select, s->columns);
    }
    return p->status == SDB_OK;
}

/* ---- REAL affinity of a compound ---------------------------------------------------------- */

static sdb_status integer_to_real(const struct call *call, const struct value *const *args,
                                  unsigned count, struct value *out)
{
    (void)call;
    (void)count;
    *out = args[0]->type == VALUE_INT ? value_real((double)args[0]->i) : *args[0];
    return SDB_OK;
}

struct op *sdb__plan_real_affinity(struct planner *planner, const struct source *source,
                                   struct op *op)
{
    static const struct function convert = {.name = "real", 1, 1, PURE, integer_to_real};
    const struct scope scope = {op->bindings, op->width, NULL};
    struct code **codes;
    bool is_needed = false;

    for (unsigned i = 0; i < source->column_count; i++) is_needed |= source->columns[i].needs_real;
    if (!is_needed) return op;
    codes = sdb__plan_alloc(planner, source->column_count, sizeof(struct code *));
    if (!codes) return NULL;
    for (unsigned i = 0; i < source->column_count; i++) {
        struct expr column = {.kind = EXPR_COLUMN, .source = source->number, .column = (int)i};
        struct item argument = {.expr = &column};
        const struct expr call = {.kind = EXPR_CALL, .function = &convert,
                                  .list = {&argument, &argument, 1}};

        if (sdb__compile(planner, source->columns[i].needs_real ? &call : &column, &scope,
                         &codes[i]) != SDB_OK)
            return NULL;
    }
    op = sdb__op_project(planner, op, codes, source->column_count);
    for (unsigned i = 0; op && i < op->width; i++) {
        op->bindings[i].source = source->number;
        op->bindings[i].column = (int)i;
    }
    return op;
}
