/* SPDX-License-Identifier: Apache-2.0 */
/* trigger.c */
#include "sql-lite-frontend/dml/trigger.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/change.h"
#include "sql-lite-frontend/exec/nested.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/resolve/message_loss.h"
#include "sql-lite-frontend/schema/connection.h"

struct step {
    struct step *next;
    struct cells cells; /* the row, for this step */
    struct op *select;  /* or: */
    struct changer *changer;
};

struct triggers {
    struct triggers *next;
    const struct trigger *trigger;
    struct run *run;
    enum trigger_time time;
    struct code *when;
    struct eval eval;   /* for `when` */
    struct step *steps;
    uint32_t stack_bytes; /* as in struct parse */
    struct scope scope; /* new and old */
    /*
     * Of one that the statement has planned before, in another place: here that is done when it is
     * fired. Else n triggers that change their own table would be planned in all of their orders.
     */
    const struct firing *again;
    enum conflict conflict;
    struct planner *planner;
    struct writer *writer;
    struct value *old;
    struct triggers *deeper;
};

bool sdb__trigger_is_fired(const struct trigger *t, const struct table *table,
                           enum statement_kind kind, const int *targets, unsigned target_count)
{
    if (t->event != kind) return false;
    if (!t->columns.count) return true;
    for (const struct item *name = t->columns.first; name; name = name->next)
        for (unsigned i = 0; i < target_count; i++)
            if (targets[i] == sdb__table_column(table, name->name)) return true;
    return false;
}

static bool is_among(const struct firing *list, const struct trigger *trigger)
{
    for (const struct firing *f = list; f; f = f->outer)
        if (f->trigger == trigger) return true;
    return false;
}

/* A list with one more in front; NULL: there is no memory. */
static const struct firing *with_one(struct planner *planner, const struct firing *list,
                                     const struct trigger *trigger)
{
    struct firing *f = sdb__plan_alloc(planner, 1, sizeof *f);

    if (f) *f = (struct firing){list, trigger};
    return f;
}

/* A source called new or old, and where its values are. */
static void add_row(struct planner *planner, struct resolver *r, const struct table *table,
                    const char *alias, struct select *over, struct binding *bindings,
                    struct value *values, struct value *number)
{
    struct source *source = sdb__parse_alloc(r->p, sizeof *source);

    source->schema = table->schema;
    source->name = table->name;
    source->alias = alias;
    (void)sdb__resolve_written_table(r, source, NULL);
    if (r->p->status != SDB_OK) return;
    sdb__resolve_apart(source);
    for (unsigned i = 0; i < source->column_count; i++) {
        bool is_number = fact_is_rowid(&source->columns[i]) || (int)i == table->rowid;

        bindings[i] = (struct binding){source->number, (int)i, is_number ? number : &values[i], 0,
                                       false};
    }
    source->next = over->from.first;
    over->from.first = source;
    planner->next_source = r->next_source;
}

static sdb_status plan_step(struct planner *planner, struct resolver *r, struct triggers *t,
                            const struct statement *s, struct select *over)
{
    struct step *step = sdb__plan_alloc(planner, 1, sizeof *step), **last = &t->steps;

    if (!step) return SDB_NOMEM;
    if (!sdb__ask_statement(r, s)) return r->p->status;
    step->cells.outside = &t->scope;
    if (s->kind == STATEMENT_SELECT) {
        sdb__resolve_select(r, s->select, over, NULL);
        sdb__message_loss_check_trigger(r->p, s->select);
        TRY(r->p->status);
        planner->next_source = r->next_source;
        step->select = sdb__plan_select(planner, s->select, &step->cells, planner->next_source++);
        r->next_source = planner->next_source;
    } else {
        step->changer = sdb__change_plan(planner, r, s, over, &step->cells);
    }
    if (!step->select && !step->changer) {
        TRY(r->p->status);
        return planner->p->status;
    }
    while (*last) last = &(*last)->next;
    *last = step;
    return SDB_OK;
}

static sdb_status plan_one(struct planner *planner, struct writer *w, const struct trigger *trigger,
                           enum conflict conflict, struct value *old, struct triggers **out)
{
    struct triggers *t = sdb__plan_alloc(planner, 1, sizeof *t);
    unsigned width = w->width;
    struct binding *bindings = sdb__plan_alloc(planner, 2 * width, sizeof *bindings);
    struct parse own = {.arena = planner->p->arena};
    struct resolver r = {.p = &own, .schema = planner->schema, .next_source = planner->next_source,
                         .only = resolver_only(trigger->database),
                         .guard = session_guard(planner->run->sql), .within = trigger->name};
    double runs = planner->runs;
    struct select *over;
    size_t size;
    unsigned level = planner->run->sql->trigger_depth;

    if (!t || !bindings) return planner->p->status;
    for (const struct firing *f = planner->firing; f; f = f->outer) level++;
    TRY(nested_check_stack(level, 0));
    r.watch = planner->run->sql->watching;
    TRY(sdb__parse_statement(own.arena, trigger->text, strlen(trigger->text), &own, &size));
    planner->has_sqlite_order = !own.statement->definition->is_standard;
    over = sdb__parse_alloc(&own, sizeof *over);
    if (trigger->event != STATEMENT_DELETE)
        add_row(planner, &r, w->table, "new", over, bindings, w->row, w->number_at);
    if (trigger->event != STATEMENT_INSERT)
        add_row(planner, &r, w->table, "old", over, bindings + width, old,
                old + w->table->column_count);
    TRY(own.status);
    r.row = over;
    t->trigger = trigger;
    t->run = planner->run;
    t->time = (enum trigger_time)trigger->time;
    t->eval = (struct eval){planner->run, {.allocator = planner->run->allocator}};
    t->scope = (struct scope){bindings, 2 * width, NULL};
    if (own.statement->definition->where) {
        sdb__resolve_over(&r, own.statement->definition->where, over);
        TRY(own.status);
        planner->next_source = r.next_source;
        TRY(sdb__compile(planner, own.statement->definition->where, &t->scope, &t->when));
        r.next_source = planner->next_source;
    }
    planner->runs = 1; /* what is kept is good for one: run_step */
    for (const struct statement *s = own.statement->definition->steps; s; s = s->next) {
        /* what the statement that fires it says of conflicts counts for its steps, too */
        if (s->change && s->kind != STATEMENT_DELETE && conflict != CONFLICT_DEFAULT)
            s->change->conflict = (uint8_t)conflict;
        TRY(plan_step(planner, &r, t, s, over));
    }
    for (const struct source *row = over->from.first; row; row = row->next)
        sdb__writer_note_reads(w, row);
    planner->runs = runs;
    t->stack_bytes = own.stack_bytes;
    *out = t;
    return SDB_OK;
}

static sdb_status plan_deeper(struct triggers *t)
{
    struct planner *planner = t->planner;
    const struct firing *before = planner->firing;
    const bool had_sqlite_order = planner->has_sqlite_order;
    sdb_status status;

    planner->firing = t->again;
    status = plan_one(planner, t->writer, t->again->trigger, t->conflict, t->old, &t->deeper);
    planner->firing = before;
    planner->has_sqlite_order = had_sqlite_order;
    session_changed(planner->run->sql); /* the statement may be running, and its plan has grown */
    if (status != SDB_OK && planner->p->status == SDB_OK)
        planner->p->status = sdb__status_add(status, "trigger \"%s\"", t->again->trigger->name);
    return status;
}

sdb_status sdb__triggers_plan(struct planner *planner, struct writer *writer,
                              enum statement_kind kind, const int *targets, unsigned target_count,
                              struct value *old, struct triggers **out)
{
    const struct sdb_sql *sql = planner->run->sql;
    /* A temporary table lists its oldest trigger first. In SQLite, the newest fires first. */
    const bool reverses = writer->table->database == DATABASE_TEMP && writer->has_sqlite_order;

    *out = NULL;
    if (sql->no_triggers) return SDB_OK;
    for (const struct trigger *t = writer->table->triggers; t; t = t->next) {
        struct triggers *older = reverses ? *out : NULL;

        if (sql->is_judging ? t != sql->judged || t->event != kind
                            : !sdb__trigger_is_fired(t, writer->table, kind, targets, target_count))
            continue;
        if (is_among(planner->firing, t) && !sql->pragmas.recursive_triggers) continue;
        if (!session_has(sql, SDB_FEATURE_TRIGGERS) && t->database != DATABASE_TEMP &&
            !sql->is_judging) /* ALTER TABLE also rewrites the triggers that are disabled */
            continue;
        *out = sdb__plan_alloc(planner, 1, sizeof **out);
        if (!*out) return SDB_NOMEM;
        **out = (struct triggers){.run = planner->run, .time = (enum trigger_time)t->time,
                                  .again = with_one(planner, planner->firing, t), .old = old,
                                  .conflict = writer->conflict, .planner = planner,
                                  .writer = writer, .trigger = t};
        TRY(planner->p->status);
        if (!is_among(planner->planned, t)) {
            planner->planned = with_one(planner, planner->planned, t);
            TRY(plan_deeper(*out));
            *out = (*out)->deeper;
        } else {
            sdb__writer_note_reads(writer, NULL); /* it is planned when it fires */
        }
        (*out)->next = older;
        if (!reverses) out = &(*out)->next;
    }
    return SDB_OK;
}

static sdb_status run_step(struct run *run, struct step *step)
{
    sdb_status status;

    cells_set(&step->cells, 0);
    run->runs++; /* what was found out before may have changed */
    if (step->changer) {
        status = sdb__change_run(step->changer, NULL);
        if (status != SDB_OK) run->total_changes -= run->changes; /* only a whole step counts */
        run->told = run->changes;
        return status;
    }
    TRY(op_open(step->select));
    do {
        status = op_next(step->select, ROWS);
    } while (status == SDB_OK);
    op_close(step->select);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status run_body(struct triggers *t)
{
    const struct value *value;

    if (t->when) {
        t->run->runs++; /* as for a step */
        sdb__arena_reset(&t->eval.texts);
        TRY(sdb__code_value(t->when, &t->eval, &value));
        if (sdb__value_truth(value) != 1) return SDB_OK;
    }
    for (struct step *step = t->steps; step && !t->run->ignored; step = step->next)
        TRY(run_step(t->run, step));
    return SDB_OK;
}

static sdb_status run_one(struct triggers *t)
{
    struct run *run = t->run;
    struct sdb_sql *sql = run->sql;
    const int64_t changes = run->changes, told = run->told, last_rowid = run->last_rowid;
    const struct firing firing = {sql->firing, t->trigger};
    sdb_status status;

    /* A foreign key action is planned alone, without knowing which triggers have led to it. */
    if (sql->depth && !sql->pragmas.recursive_triggers && is_among(sql->firing, t->trigger))
        return SDB_OK;
    if (t->again && !t->deeper) TRY(plan_deeper(t));
    TRY(nested_check_stack(sql->trigger_depth, (t->again ? t->deeper : t)->stack_bytes));
    TRY(session_descend(sql));
    sql->firing = &firing;
    status = run_body(t->again ? t->deeper : t);
    sql->firing = firing.outer;
    sql->trigger_depth--;
    run->changes = changes; /* the next trigger sees the statement's own again */
    run->told = told;
    run->last_rowid = last_rowid;
    return status;
}

sdb_status sdb__triggers_run(struct triggers *triggers, enum trigger_time time, bool *out_skip)
{
    sdb_status status = SDB_OK;

    *out_skip = false;
    if (!triggers) return SDB_OK;
    for (struct triggers *t = triggers; t && status == SDB_OK && !t->run->ignored; t = t->next)
        if (t->time == time) status = run_one(t);
    *out_skip = triggers->run->ignored;
    triggers->run->ignored = false;
    return status == SDB_END ? SDB_OK : status;
}

bool sdb__triggers_include(const struct triggers *triggers, enum trigger_time time)
{
    while (triggers && triggers->time != time) triggers = triggers->next;
    return triggers != NULL;
}

void sdb__triggers_close(struct triggers *triggers)
{
    for (struct triggers *t = triggers; t; t = t->next) {
        sdb__arena_done(&t->eval.texts);
        t->eval.texts = (struct arena){.allocator = t->run->allocator};
        for (struct step *step = t->steps; step; step = step->next)
            sdb__change_close(step->changer);
        sdb__triggers_close(t->deeper);
    }
}

void sdb__triggers_done(struct triggers *triggers)
{
    for (struct triggers *t = triggers; t; t = t->next) {
        for (struct step *step = t->steps; step; step = step->next) sdb__change_done(step->changer);
        sdb__triggers_done(t->deeper);
    }
}
