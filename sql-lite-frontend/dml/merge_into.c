/* SPDX-License-Identifier: Apache-2.0 */
/*
 * merge_into.c: MERGE.
 *
 * One query joins the source with the target. The first clause that fits a joined row computes its
 * values, and keeps them with the target's row. Only when all rows are read do the actions run,
 * each as an ordinary changer, so no condition or value sees what the statement writes. Deletes go
 * first and inserts last, which lets a unique key pass from one row to another. If a trigger or a
 * cascade changes a row before its UPDATE, the values are computed from that (set_values.h).
 *
 * The join is sorted by the target's key, so that a row with two matches is noticed.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/set_values.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/types/typing.h"

struct merge_step {
    struct merge_clause *clause;
    struct changer *action;    /* NULL: DO NOTHING */
    struct items values;
    struct code *condition, **codes;
    struct value number;       /* its own, among the steps */
    struct binding *row;       /* what it adds to merge->rows */
    struct binding *inserted;  /* for sdb__change_one */
    bool has_rows;
};

struct merge {
    struct merge_step *steps;
    unsigned step_count;
    /* A step's number, unused columns, its values, and the target's columns and rowid. */
    struct rowlist rows;
    unsigned old_at;      /* the position of those columns */
    unsigned old_width;   /* their number. An UPDATE with set_values has more behind them. */
    struct value *joined; /* the current row: the target's columns, its rowid, and other columns */
    unsigned source_mark; /* the one that is NULL without a source row; 0: there always is one */
};

/* ---- planning ----------------------------------------------------------------------------- */

static bool has_clause(const struct change *change, enum merge_match match)
{
    for (const struct merge_clause *c = change->merge; c; c = c->next)
        if (c->match == match) return true;
    return false;
}

static bool plan_actions(struct planner *planner, struct resolver *r, const struct change *change,
                         struct changer *c)
{
    struct merge *m = c->merge;

    for (const struct item *i = change->returning.first; i && change->with; i = i->next)
        if (sdb__expr_has_select(i->expr))
            sdb__parse_fail(r->p, SDB_INVALID, i->at,
                            "a MERGE with WITH cannot have a subquery in RETURNING");
    for (struct merge_clause *k = change->merge; k && r->p->status == SDB_OK; k = k->next) {
        struct merge_step *step = &m->steps[m->step_count++];
        struct change *own = k->action ? k->action->change : NULL;

        step->clause = k;
        if (!own) continue;
        own->returning = sdb__items_copy(r->p, &change->returning);
        step->action = sdb__change_plan(planner, r, k->action, c->outer, c->cells);
        if (!step->action) return false;
        if (own->select) step->values = own->select->values->items;
        if (k->action->kind == STATEMENT_UPDATE) step->values = own->columns;
        if (step->values.count >= m->old_at) m->old_at = step->values.count + 1;
        if (!c->writer) c->returning = step->action->returning;
        if (!c->writer) c->writer = step->action->writer;
        if (step->action->is_view || table_is_virtual(c->writer->table))
            sdb__parse_fail(r->p, SDB_INVALID, own->table->at,
                            "MERGE cannot change a view or a virtual table");
    }
    return r->p->status == SDB_OK;
}

/* A row that is joined to each of the source, and so is NULL where the source has none. */
static struct source *new_mark(struct parse *p, uint32_t at)
{
    struct source *mark = sdb__parse_alloc(p, sizeof *mark);
    struct select *one = sdb__parse_alloc(p, sizeof *one);

    one->result = items_with_name(p, (struct items){0}, sdb__parse_constant(p, value_int(1), at),
                                  "sdb source row");
    *mark = (struct source){.select = one, .at = at};
    return mark;
}

/* Returns the resolved join of the source and the target, without results. */
static struct select *resolve_join(struct resolver *r, const struct change *change,
                                   const struct changer *c)
{
    const bool keeps_target = has_clause(change, MERGE_TARGET_ONLY);
    struct select *core = sdb__parse_alloc(r->p, sizeof *core);
    struct names *names = sdb__parse_alloc(r->p, sizeof *names);
    struct source *target = change->table;

    core->from = change->from;
    if (keeps_target)
        core->from = sdb__parse_join(r->p, core->from, new_mark(r->p, target->at), JOIN_INNER);
    core->result = items_of_one(r->p, sdb__parse_constant(r->p, value_null(), target->at));
    if (r->p->status != SDB_OK) return NULL;
    target->schema = c->writer->table->schema; /* so it is no name of WITH */
    target->on = change->where;
    core->from = sdb__parse_join(r->p, core->from, target,
                                 (keeps_target ? JOIN_RIGHT : 0) |
                                     (has_clause(change, MERGE_SOURCE_ONLY) ? JOIN_LEFT : 0));
    core->is_part = core->is_stored = true;
    names->with = change->with;
    sdb__resolve_select(r, core, c->outer, names);
    core->result = (struct items){0};
    return r->p->status == SDB_OK ? core : NULL;
}

/* A clause sees only the sides that have a row. */
static void resolve_step(struct resolver *r, struct select *core, const struct merge_step *step)
{
    const struct sources both = core->from;
    struct source *second = both.first->next;

    if (step->clause->match == MERGE_SOURCE_ONLY) both.first->next = NULL;
    if (step->clause->match == MERGE_TARGET_ONLY) core->from.first = both.last;
    sdb__resolve_over(r, step->clause->condition, core);
    sdb__type_lenient_condition(r->p, &step->clause->condition);
    sdb__resolve_items(r, &step->values, core);
    core->from = both;
    both.first->next = second;
    if (r->p->status == SDB_OK && step->action)
        sdb__change_type_values(r->p, step->action->writer->table, step->action->targets,
                                &step->values, true);
}

/* The join loads a chunked value only if a clause reads it, or an action needs it. */
static void plan_merge_stand_ins(const struct changer *c, const struct source *target)
{
    const struct merge_step *steps = c->merge->steps, *end = steps + c->merge->step_count;

    for (const struct merge_step *s = steps; s < end; s++)
        if (s->action) sdb__change_plan_stand_ins(s->action, target);
    for (unsigned i = 0; i < c->writer->table->column_count; i++) {
        bool is_needed = false;

        for (const struct merge_step *s = steps; s < end && !is_needed; s++)
            is_needed = s->action && (!s->action->writer->needs || s->action->writer->needs[i]);
        target->columns[i].is_unread = !is_needed;
    }
}

/* Makes the join return the target's row, and the other columns that the clauses read. */
static void add_results(struct parse *p, struct select *core, const struct changer *c)
{
    const struct source *source = core->from.first, *target = core->from.last;
    const unsigned width = c->writer->table->column_count + 1;

    for (unsigned i = 0; i < width || i < target->column_count; i++)
        core->result = items_with(p, core->result,
                                  i < target->column_count
                                      ? sdb__source_column(p, target, i)
                                      : sdb__parse_constant(p, value_null(), target->at));
    for (unsigned i = 0; i < source->column_count; i++)
        if (source->columns[i].used)
            core->result = items_with(p, core->result, sdb__source_column(p, source, i));
    if (source->next == target) return;
    c->merge->source_mark = core->result.count;
    core->result = items_with(p, core->result, sdb__source_column(p, source->next, 0));
}

/* An UPDATE gets set_values if its own effects or those of an earlier action may reach its rows. */
static bool plan_late_values(struct planner *planner, struct resolver *r, const struct merge *m,
                             struct select *core)
{
    struct row_effects all = {0}, own;

    for (const struct merge_step *s = m->steps; s < m->steps + m->step_count; s++) {
        if (!s->action || s->action->kind == STATEMENT_INSERT) continue;
        if (!sdb__row_effects(planner, s->action, &own)) return false;
        all.has_triggers |= effects_reach_later_rows(&own);
    }
    for (const struct merge_step *s = m->steps; s < m->steps + m->step_count; s++) {
        if (!s->action || s->action->kind != STATEMENT_UPDATE) continue;
        s->action->set = sdb__set_new(planner, s->action, &s->values, core->from.last, &all, true);
        if (s->action->set && !sdb__set_take_inputs(planner, r, s->action->set, core,
                                                    core->result.first, core->from.last))
            return false;
    }
    return planner->p->status == SDB_OK;
}

static struct set_values *late_values(const struct merge_step *step)
{
    return step->action ? step->action->set : NULL;
}

/* Compiles those, and returns the width of merge->rows; 0: planning has failed. */
static unsigned compile_late_values(struct planner *planner, const struct changer *c)
{
    const struct merge *m = c->merge;
    unsigned width = m->old_at + m->old_width;

    for (const struct merge_step *s = m->steps; s < m->steps + m->step_count; s++) {
        struct set_values *set = late_values(s);

        if (!set) continue;
        if (!sdb__set_compile(planner, set, c->rows->rows)) return 0;
        if (m->old_at - s->values.count + set->width > width)
            width = m->old_at - s->values.count + set->width;
    }
    return width;
}

static bool compile_step(struct planner *planner, const struct merge *m, struct merge_step *step,
                         const struct scope *scope)
{
    const unsigned width = m->rows.rows.width, values_at = m->old_at - step->values.count;
    const struct expr *condition = step->clause->condition;
    const struct set_values *set = late_values(step);
    const unsigned end = set ? values_at + set->width : m->old_at + m->old_width;

    if (condition && sdb__compile(planner, condition, scope, &step->condition) != SDB_OK)
        return false;
    step->number = value_int(step - m->steps);
    step->codes = set ? set->codes : sdb__plan_codes(planner, &step->values, 1, scope);
    step->row = sdb__plan_alloc(planner, width, sizeof *step->row);
    if (!step->codes || !step->row) return false;
    for (unsigned i = 0; i < width; i++)
        step->row[i].values = i < values_at || i >= end ? &step->number
                              : set                     ? set->columns[i - values_at].values
                              : i < m->old_at           ? step->codes[i - values_at]->out
                                                        : &m->joined[i - m->old_at];
    if (!step->action || step->action->kind != STATEMENT_INSERT) return true;
    step->inserted = sdb__plan_alloc(planner, width, sizeof *step->inserted);
    return step->inserted != NULL;
}

static bool plan_join(struct planner *planner, struct resolver *r, const struct change *change,
                      struct changer *c)
{
    struct merge *m = c->merge;
    struct select *core = resolve_join(r, change, c);
    struct scope scope = {NULL, 0, c->cells};
    struct binding *bindings;
    unsigned place = 0, width;

    if (!core) return false;
    for (unsigned i = 0; i < m->step_count; i++) resolve_step(r, core, &m->steps[i]);
    if (r->p->status != SDB_OK) return false;
    plan_merge_stand_ins(c, core->from.last);
    add_results(r->p, core, c);
    if (r->p->status != SDB_OK || !plan_late_values(planner, r, m, core)) return false;
    m->joined = sdb__plan_alloc(planner, core->result.count, sizeof *m->joined);
    bindings = sdb__plan_alloc(planner, core->result.count, sizeof *bindings);
    if (r->p->status != SDB_OK || !m->joined || !bindings) return false;
    for (const struct item *i = core->result.first; i; i = i->next, place++)
        if (i->expr->kind == EXPR_COLUMN)
            bindings[scope.count++] =
                (struct binding){i->expr->source, i->expr->column, &m->joined[place], 0, false};
    scope.bindings = bindings;
    m->old_width = c->writer->table->column_count + 1;
    planner->next_source = r->next_source;
    c->rows = sdb__plan_select(planner, core, c->cells, planner->next_source++);
    if (c->rows) c->rows = sdb__change_sort_by_key(planner, c);
    width = c->rows ? compile_late_values(planner, c) : 0;
    if (!width) return false;
    sdb__rowset_init(&m->rows.rows, planner->run, width);
    for (unsigned i = 0; i < m->step_count; i++)
        if (!compile_step(planner, m, &m->steps[i], &scope)) return false;
    r->next_source = planner->next_source;
    return true;
}

bool sdb__merge_plan(struct planner *planner, struct resolver *r, const struct change *change,
                     struct changer *c)
{
    unsigned count = 0;

    for (const struct merge_clause *k = change->merge; k; k = k->next) count++;
    c->merge = sdb__plan_alloc(planner, 1, sizeof *c->merge);
    if (!c->merge) return false;
    c->merge->steps = sdb__plan_alloc(planner, count, sizeof *c->merge->steps);
    if (!c->merge->steps) return false;
    if (plan_actions(planner, r, change, c) && plan_join(planner, r, change, c)) return true;
    sdb__change_done(c);
    return false;
}

void sdb__merge_each_action(const struct merge *merge, void (*visit)(struct changer *action))
{
    for (unsigned i = 0; i < merge->step_count; i++) visit(merge->steps[i].action);
}

/* ---- running ------------------------------------------------------------------------------ */

static enum merge_match match_of(const struct merge *m, const struct table *table)
{
    bool has_target = m->joined[table->column_count].type != VALUE_NULL;

    for (unsigned i = 0; table->without_rowid && i < table->key_count; i++)
        has_target |= m->joined[table->key[i].column].type != VALUE_NULL;
    if (!has_target) return MERGE_SOURCE_ONLY;
    return m->source_mark && m->joined[m->source_mark].type == VALUE_NULL ? MERGE_TARGET_ONLY
                                                                          : MERGE_BOTH;
}

/* *out is NULL if no clause fits the current row. */
static sdb_status choose_step(const struct changer *c, struct merge_step **out)
{
    const enum merge_match match = match_of(c->merge, c->writer->table);
    const struct value *value;

    for (unsigned i = 0; i < c->merge->step_count; i++) {
        *out = &c->merge->steps[i];
        if ((*out)->clause->match != match) continue;
        if (!(*out)->condition) return SDB_OK;
        TRY(sdb__code_value((*out)->condition, &c->writer->eval, &value));
        if (sdb__value_truth(value) == 1) return SDB_OK;
    }
    *out = NULL;
    return SDB_OK;
}

/* `last` holds the previous row that was matched and is to be changed. */
static sdb_status take_row(const struct changer *c, unsigned row, struct rowset *last)
{
    struct eval *eval = &c->writer->eval;
    const struct binding *from = c->rows->bindings;
    const struct value *value;
    struct merge_step *step;

    sdb__arena_reset(&eval->texts);
    for (unsigned i = 0; i < c->rows->width; i++)
        c->merge->joined[i] = from[i].values[row & from[i].mask];
    TRY(choose_step(c, &step));
    if (!step || !step->action) return SDB_OK;
    if (step->clause->match == MERGE_BOTH) {
        if (last->count && !sdb__change_is_other_row(c, last->rows[0], row))
            return FAIL(SDB_CONSTRAINT, "MERGE would change a row of %s twice, because several "
                        "source rows match it", c->writer->table->name);
        rowset_empty(last);
        TRY(sdb__rowset_add(last, eval->run, from, row));
    }
    if (step->action->set) TRY(sdb__set_evaluate_ahead(step->action->set, from, row));
    for (unsigned i = 0; !step->action->set && i < step->values.count; i++)
        TRY(sdb__code_value(step->codes[i], eval, &value));
    step->has_rows = true;
    return sdb__rowlist_add(&c->merge->rows, eval->run, step->row, 0);
}

static sdb_status read_join(const struct changer *c)
{
    struct run *run = c->writer->eval.run;
    struct rowset last;
    sdb_status status = op_open(c->rows);

    sdb__rowset_init(&last, run, c->rows->width);
    while (status == SDB_OK && (status = op_next(c->rows, ROWS)) == SDB_OK)
        for (unsigned row = 0; status == SDB_OK && row < c->rows->count; row++)
            status = take_row(c, row, &last);
    op_close(c->rows);
    sdb__rowset_done(&last, run);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status run_action(struct merge *m, const struct merge_step *step, bool is_stale,
                             struct rowlist *returned)
{
    const struct value *row;
    sdb_status status;

    TRY(sdb__rowlist_rewind(&m->rows));
    TRY(sdb__change_begin(step->action));
    step->action->is_stale = is_stale;
    while ((status = sdb__rowlist_next(&m->rows, &row)) == SDB_OK)
        if (row[0].i == step->number.i)
            TRY(sdb__change_one(step->action, row + m->old_at - step->values.count, step->inserted,
                                returned));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__merge_run(struct changer *c, struct rowlist *returned)
{
    struct run *run = c->writer->eval.run;
    struct merge *m = c->merge;
    sdb_status status = read_join(c);
    bool is_stale = false;
    int64_t changes = 0;

    for (int kind = STATEMENT_DELETE; kind >= STATEMENT_INSERT; kind--)
        for (struct merge_step *s = m->steps; s < m->steps + m->step_count; s++) {
            if (!s->has_rows || s->action->kind != kind) continue;
            s->has_rows = false;
            run->changes = 0;
            if (status == SDB_OK) status = run_action(m, s, is_stale, returned);
            changes += run->changes;
            is_stale = true;
        }
    sdb__rowlist_done(&m->rows, run);
    run->changes = changes;
    return status;
}
