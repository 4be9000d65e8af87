/* SPDX-License-Identifier: Apache-2.0 */
/*
 * set_values.c: evaluates SET when the statement reaches a row (set_values.h).
 *
 * In SQLite's order, that is the only evaluation. A correlated subquery sees what has been written,
 * and an uncorrelated one keeps its first result.
 *
 * In the standard order, subqueries and impure functions must see the rows from before the
 * statement, so SET is evaluated ahead. At the row's turn, only a value whose inputs have changed
 * is evaluated again. For example, in
 *
 *     SET total = total + (SELECT sum(price) FROM item WHERE item.cart = cart.id)
 *
 * a trigger's change to `total` repeats the addition, with the sum that was recorded for the row.
 *
 * Invariant: SET always runs with the same value of run.runs, so that what its subqueries have
 * cached survives the triggers that run in between.
 */
#include "sql-lite-frontend/dml/set_values.h"

#include <assert.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { MANY_ROWS = 1000 }; /* from which a subquery is planned for repeated runs */

/* A correlated subquery within a value. `code` takes its place, and shares its result. */
struct recorded {
    struct code code, *subquery;
    struct value has_run; /* 1: the result is that for the current row */
    struct recorded *next;
};

/* ---- planning ----------------------------------------------------------------------------- */

static bool is_not_of_source(void *source, struct expr *x)
{
    return x->kind != EXPR_COLUMN || x->source != ((const struct source *)source)->number;
}

struct changed_reads {
    struct select *query;
    const struct table *table;
    const bool *changes;
    int source; /* the one whose columns are being looked for */
};

static bool is_unchanged_column(void *context, struct expr *x)
{
    const struct changed_reads *of = context;

    return x->kind != EXPR_COLUMN || x->source != of->source ||
           ((unsigned)x->column <= of->table->column_count && !of->changes[x->column]);
}

static bool reads_only_unchanged(void *context, struct source *s)
{
    struct changed_reads of = *(const struct changed_reads *)context;

    if (s->with) return !s->with->reaches && !sdb__select_reads(s->with->select, of.table);
    of.source = s->number;
    return s->table != of.table || sdb__select_walk(of.query, NULL, is_unchanged_column, &of);
}

/* Whether a subquery can tell which rows have been updated. If not, it may use a hash table. */
static bool sees_own_update(const struct table *table, const struct items *exprs,
                            const struct row_effects *effects)
{
    struct select query = {.result = *exprs};

    return sdb__select_reads(&query, table) &&
           (effects->changes_key || effects->may_replace ||
            !sdb__select_walk(&query, reads_only_unchanged, NULL,
                              &(struct changed_reads){&query, table, effects->changes, 0}));
}

/* Random values do not depend on the rows that were changed before, unlike those of other calls. */
static bool ignores_order(void *context, struct expr *x)
{
    const struct function *f = x->kind == EXPR_CALL ? x->function : NULL;

    (void)context;
    return !f || !f->scalar || f->purity != IMPURE ||
           (!f->is_user_defined && sdb__words_contain("random randomblob uuid", f->name));
}

struct set_values *sdb__set_new(struct planner *planner, struct changer *c,
                                const struct items *exprs, const struct source *target,
                                const struct row_effects *effects, bool has_other_sources)
{
    const bool is_sqlite = planner->has_sqlite_order && !c->is_merge_action;
    const bool reaches = effects_reach_later_rows(effects);
    bool reads_row = false, has_subquery = false, is_steady = true, is_needed;
    struct set_values *set;

    if (table_is_virtual(c->writer->table) || (!is_sqlite && !reaches)) return NULL;
    for (const struct item *i = exprs->first; i; i = i->next) {
        reads_row |= !sdb__expr_walk_deep(i->expr, is_not_of_source, (void *)target);
        has_subquery |= sdb__expr_has_select(i->expr);
        is_steady &= is_sqlite ? sdb__expr_walk_deep(i->expr, ignores_order, NULL)
                               : sdb__expr_is_steady(i->expr, true);
    }
    is_needed = reaches && reads_row && !c->is_view && !MUTANT(set_ignores_changed_row);
    if (is_sqlite && has_other_sources) /* SQLite computes the values of UPDATE FROM first */
        is_needed = false;
    else if (is_sqlite)
        is_needed |= !is_steady || (has_subquery && (reaches || planner->schema->has_materialized ||
                                    sees_own_update(c->writer->table, exprs, effects)));
    set = is_needed ? sdb__plan_alloc(planner, 1, sizeof *set) : NULL;
    if (!set) return NULL;
    *set = (struct set_values){.changer = c, .exprs = *exprs,
                               .is_ahead = c->is_merge_action ||
                                           (!is_sqlite && (has_subquery || !is_steady))};
    return set;
}

struct gathering_inputs {
    struct parse *p;
    struct select *search;
    const struct item *first;
    int moved_source; /* stands for the results that move_to_search adds */
    int moved_count;
};

static bool is_source_of(const struct select *select, int number)
{
    for (const struct source *s = select->from.first; s; s = s->next)
        if (s->number == number || (source_is_group(s) && is_source_of(s->select, number)))
            return true;
    return false;
}

static bool add_input(void *context, struct expr *x)
{
    struct gathering_inputs *g = context;

    if (x->kind != EXPR_COLUMN || !is_source_of(g->search, x->source)) return true;
    for (const struct item *i = g->first; i; i = i->next)
        if (sdb__expr_same(i->expr, x)) return true;
    g->search->result = sdb__parse_add(g->p, g->search->result, sdb__expr_clone(g->p, x),
                                       (struct token){0});
    return g->p->status == SDB_OK;
}

/* Aggregates, windows and the functions of an index method can only be computed by the search. */
static bool move_to_search(void *context, struct expr *x)
{
    struct gathering_inputs *g = context;
    struct expr *moved;
    bool is_written;

    if (x->kind != EXPR_CALL ||
        (!x->window && x->owner != g->search && !sdb__function_is_method(x->function)))
        return true;
    moved = sdb__expr_clone(g->p, x);
    g->search->result = sdb__parse_add(g->p, g->search->result, moved, (struct token){0});
    *x = (struct expr){.kind = EXPR_COLUMN, .source = g->moved_source, .column = g->moved_count++,
                       .at = x->at, .name = x->name, .strict = x->strict, .was_computed = true,
                       .affinity = AFFINITY_NONE,
                       .collation = (uint8_t)sdb__expr_collation(moved, &is_written)};
    return g->p->status == SDB_OK;
}

static void bind_inputs(struct set_values *set, const struct gathering_inputs *g,
                        const struct source *target)
{
    const struct table *table = set->changer->writer->table;
    const unsigned moved_at = set->input_count - (unsigned)g->moved_count;
    unsigned at = 0;

    for (const struct item *i = g->first; i; i = i->next, at++) {
        const struct expr *x = i->expr;
        struct binding *b = &set->bindings[at];

        *b = (struct binding){g->moved_source, (int)at - (int)moved_at, &set->inputs[at], 0, false};
        set->input_states[at].column = -1;
        if (x->kind != EXPR_COLUMN) continue;
        b->source = x->source;
        b->column = x->column;
        if (x->source == target->number && x->column <= (int)table->column_count &&
            (x->column == (int)table->column_count || !table->columns[x->column].is_hidden))
            set->input_states[at].column = x->column;
    }
}

bool sdb__set_take_inputs(struct planner *planner, struct resolver *r, struct set_values *set,
                          struct select *search, const struct item *first,
                          const struct source *target)
{
    struct gathering_inputs g = {r->p, search, first, r->next_source++, 0};

    for (const struct item *i = set->exprs.first; i && r->p->status == SDB_OK; i = i->next)
        (void)sdb__expr_walk_deep(i->expr, add_input, &g);
    for (const struct item *i = set->exprs.first; i && r->p->status == SDB_OK; i = i->next)
        (void)sdb__expr_walk(i->expr, move_to_search, &g);
    if (r->p->status != SDB_OK) return false;
    for (const struct item *i = first; i; i = i->next) set->input_count++;
    set->inputs = sdb__plan_alloc(planner, set->input_count, sizeof *set->inputs);
    set->input_states = sdb__plan_alloc(planner, set->input_count, sizeof *set->input_states);
    set->bindings = sdb__plan_alloc(planner, set->input_count, sizeof *set->bindings);
    set->values = sdb__plan_alloc(planner, set->exprs.count, sizeof *set->values);
    if (planner->p->status != SDB_OK) return false;
    bind_inputs(set, &g, target);
    return true;
}

static bool may_cascade(struct planner *planner, const struct changer *c)
{
    struct row_effects effects;

    if (!c->writer->references) return false;
    if (c->kind == STATEMENT_INSERT) return sdb__table_cascades(planner->schema, c->writer->table);
    return !sdb__row_effects(planner, c, &effects) || effects.may_cascade;
}

/* Whether a query may read a table that the statement writes, also through triggers or cascades. */
static bool reads_written_table(struct planner *planner, const struct changer *c,
                                const struct select *query)
{
    if (c->outer && c->triggers) return true; /* they may fire a trigger that is still planned */
    for (const struct changer *other = planner->changers; other; other = other->earlier) {
        const struct writer *w = other->writer;

        if (sdb__select_reads(query, w->table) || w->views || may_cascade(planner, other))
            return true;
    }
    return false;
}

struct materializing {
    struct planner *planner;
    const struct set_values *set;
};

static bool has_equation_on(const struct expr *where, const struct source *source)
{
    if (!where) return false;
    if (is_op(where, OP_AND))
        return has_equation_on(where->left, source) || has_equation_on(where->right, source);
    return (is_op(where, OP_EQ) || is_op(where, OP_IS)) &&
           is_not_of_source((void *)source, where->left) !=
               is_not_of_source((void *)source, where->right);
}

static void materialize_source(struct planner *planner, struct source *s)
{
    if (!s->with) {
        s->with = sdb__plan_alloc(planner, 1, sizeof *s->with);
        if (!s->with) return;
        *s->with = (struct with){.name = s->alias ? s->alias : s->name ? s->name : "(subquery)",
                                 .select = s->select, .facts = s->columns,
                                 .fact_count = s->column_count, .uses = 1, .at = s->at};
        s->select = NULL;
    }
    s->with->keeping = KEEP_ALWAYS;
}

/*
 * SQLite computes an uncorrelated query in FROM that it cannot flatten only once if that is on the
 * inner side of a join, or gets an automatic index. For the latter it must expect many lookups,
 * which it does only in a one-pass UPDATE. Programs rely on it to renumber rows by a window.
 */
static bool materialize_as_sqlite(void *context, struct expr *x)
{
    const struct materializing *m = context;

    for (struct source *s = x->select ? x->select->from.first : NULL; s; s = s->next) {
        struct select *body = s->with ? s->with->select : s->select;

        if (!body || s->lateral || (select_keeps_rows(body) && !body->before && !body->limit) ||
            (s->with ? s->with->reaches || s->with->keeping == KEEP_NEVER
                     : sdb__select_is_correlated(body)))
            continue;
        if ((s != x->select->from.first ||
             (m->set->is_one_pass && has_equation_on(x->select->where, s))) &&
            reads_written_table(m->planner, m->set->changer, body))
            materialize_source(m->planner, s);
    }
    return m->planner->p->status == SDB_OK;
}

static sdb_status run_recorded(struct code *code, struct eval *e, const uint16_t *rows,
                               unsigned count)
{
    struct recorded *r = (struct recorded *)code;

    if (r->has_run.i) return SDB_OK;
    r->has_run.i = 1;
    return code_run(r->subquery, e, rows, count);
}

static bool record_subqueries(struct planner *planner, struct set_values *set, struct code *code)
{
    for (unsigned i = 0; i < code->arg_count; i++) {
        struct code *arg = code->args[i];
        struct recorded *r;

        if (!record_subqueries(planner, set, arg)) return false;
        if (!arg->queries || arg->mask || sdb__subquery_is_live(arg) ||
            !sdb__subquery_cells(arg)->first)
            continue;
        r = sdb__plan_alloc(planner, 1, sizeof *r);
        if (!r) return false;
        *r = (struct recorded){{.run = run_recorded, .out = arg->out, .arg_count = 1,
                                .args = &r->subquery}, arg, value_int(0), set->recorded};
        set->recorded = r;
        set->width += 2;
        code->args[i] = &r->code;
    }
    return true;
}

static bool bind_waiting_row(struct planner *planner, struct set_values *set)
{
    struct binding *b;

    for (unsigned i = 0; i < set->exprs.count; i++)
        if (!record_subqueries(planner, set, set->codes[i])) return false;
    b = set->columns = sdb__plan_alloc(planner, set->width, sizeof *set->columns);
    if (!b) return false;
    for (unsigned i = 0; i < set->exprs.count; i++) b++->values = set->codes[i]->out;
    for (unsigned i = 0; i < set->input_count; i++) b++->values = &set->inputs[i];
    for (struct recorded *r = set->recorded; r; r = r->next) {
        b++->values = r->code.out;
        b++->values = &r->has_run;
    }
    assert(b == set->columns + set->width);
    return true;
}

bool sdb__set_compile(struct planner *planner, struct set_values *set, double rows)
{
    const struct changer *c = set->changer;
    const struct scope scope = {set->bindings, set->input_count, c->cells};
    const double runs = planner->runs;

    planner->live = !set->is_ahead &&
                    reads_written_table(planner, c, &(struct select){.result = set->exprs});
    for (const struct item *i = set->exprs.first; i && planner->live; i = i->next)
        (void)sdb__expr_walk_deep(i->expr, materialize_as_sqlite,
                                  &(struct materializing){planner, set});
    if (rows > MANY_ROWS) planner->runs = rows;
    if (planner->p->status == SDB_OK) set->codes = sdb__plan_codes(planner, &set->exprs, 0, &scope);
    planner->runs = runs;
    planner->live = false;
    set->width = set->exprs.count + set->input_count;
    return set->codes && (!set->is_ahead || bind_waiting_row(planner, set));
}

/* ---- running ------------------------------------------------------------------------------ */

sdb_status sdb__set_evaluate_ahead(struct set_values *set, const struct binding *from, unsigned row)
{
    struct eval *eval = &set->changer->writer->eval;

    assert(set->is_ahead);
    sdb__arena_reset(&eval->texts);
    set->ahead_runs = eval->run->runs;
    for (unsigned i = 0; i < set->input_count; i++)
        set->inputs[i] = from[i].values[row & from[i].mask];
    for (struct recorded *r = set->recorded; r; r = r->next) {
        *r->code.out = value_null();
        r->has_run.i = 0;
    }
    for (unsigned i = 0; i < set->exprs.count; i++)
        TRY(code_run(set->codes[i], eval, sdb__all_rows, 1));
    return SDB_OK;
}

static bool is_changed_input(const struct set_values *set, const struct value *value)
{
    const size_t at = ((uintptr_t)value - (uintptr_t)set->inputs) / sizeof *value;

    return at < set->input_count && set->input_states[at].has_changed;
}

static bool reads_changed_input(const struct set_values *set, const struct code *code)
{
    for (const struct cell *cell = code->queries ? sdb__subquery_cells(code)->first : NULL; cell;
         cell = cell->next)
        if (is_changed_input(set, cell->from->values)) return true;
    for (unsigned i = 0; i < code->arg_count; i++)
        if (reads_changed_input(set, code->args[i])) return true;
    return is_changed_input(set, code->out);
}

static void load_inputs(struct set_values *set, const struct value *read,
                        const struct value *current)
{
    for (unsigned i = 0; i < set->input_count; i++) {
        struct set_input *state = &set->input_states[i];
        const struct value *now = state->column < 0 || current == read ? &read[i]
                                                                       : &current[state->column];

        set->inputs[i] = *now;
        state->has_changed = set->is_ahead && now != &read[i] &&
                             (now->type != read[i].type ||
                              sdb__value_compare(now, &read[i], ORDERED_BYTES) != 0);
    }
    read += set->input_count;
    for (struct recorded *r = set->recorded; r; r = r->next, read += 2) {
        *r->code.out = read[0];
        r->has_run.i = read[1].i && !reads_changed_input(set, r->subquery);
    }
}

sdb_status sdb__set_evaluate(struct set_values *set, const struct value *waiting,
                             const struct value *current, const struct value **out)
{
    struct eval *eval = &set->changer->writer->eval;
    const uint64_t runs = eval->run->runs;
    sdb_status status = SDB_OK;

    load_inputs(set, waiting + set->exprs.count, current);
    eval->run->runs = set->is_ahead ? set->ahead_runs : set->changer->epoch;
    for (unsigned i = 0; status == SDB_OK && i < set->exprs.count; i++) {
        const bool is_known = set->is_ahead && !reads_changed_input(set, set->codes[i]);

        if (!is_known) status = code_run(set->codes[i], eval, sdb__all_rows, 1);
        if (status == SDB_OK) set->values[i] = is_known ? waiting[i] : *set->codes[i]->out;
    }
    eval->run->runs = runs;
    *out = set->values;
    return status;
}
