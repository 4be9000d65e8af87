/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_change.c: which rows are changed, and to what, is a SELECT, which is planned like any other:
 * its columns are the new values, the row as it is, and its number (change.h).
 */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/dml/late_subqueries.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/resolve/generated_value.h"
#include "sql-lite-frontend/plan/select/plan_select.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/plan/select/packed_values.h"
#include "sql-lite-frontend/dml/references.h"
#include "sql-lite-frontend/dml/set_values.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/types/type_standard.h"

/* The column that a name means; false: there is none. */
static bool find_target(struct resolver *r, const struct source *source, const struct item *name,
                        bool is_insert, int *out)
{
    struct expr x = {.kind = EXPR_NAME, .name = name->name, .at = name->at};
    const struct table *table = source->table;

    *out = sdb__table_column(table, name->name);
    if (*out < ROWID && !table->without_rowid && sdb__name_is_rowid(name->name)) *out = ROWID;
    if (*out >= 0 && table->columns[*out].generated)
        sdb__parse_fail(r->p, SDB_INVALID, x.at, "cannot %s generated column \"%s\"", is_insert
                        ? "INSERT into" : "UPDATE", name->name);
    sdb__watch_target(r, source, *out, name->at);
    if (*out >= ROWID) return true;
    if (is_insert)
        sdb__parse_fail(r->p, SDB_INVALID, x.at, "table %s has no column named %s", table->name,
                        name->name);
    else
        sdb__parse_fail(r->p, SDB_INVALID, x.at, "no such column: %s", name->name);
    return false;
}

int *sdb__change_targets(struct planner *planner, struct resolver *r, const struct source *source,
                         const struct items *names, bool is_insert)
{
    int *targets = sdb__plan_alloc(planner, names->count, sizeof *targets);
    unsigned count = 0;

    for (const struct item *i = names->first; targets && i; i = i->next)
        if (!find_target(r, source, i, is_insert, &targets[count++])) return NULL;
    return targets;
}

static void mark_assigned(const struct changer *c)
{
    for (unsigned i = 0; c->writer->assigned && i < c->target_count; i++)
        if (c->targets[i] >= 0) c->writer->assigned[c->targets[i]] = true;
}

static bool shares_rows(const struct table *table)
{
    const struct method *method = table_is_virtual(table) && table->sql
                                      ? sdb__method_find(table->sql, table->spec->name, false)
                                      : NULL;

    return method && method->shares_rows;
}

/* Columns of the table as they are, and the row's number, as a result's first ones. */
static void add_old_row(struct resolver *r, struct select *core, const struct source *source,
                        const struct changer *c, const struct change *change)
{
    for (unsigned i = 0; i <= c->writer->table->column_count; i++) {
        struct expr *x = sdb__parse_alloc(r->p, sizeof *x);

        if (i < source->column_count && sdb__change_needs_old_value(c, change, i)) {
            x->kind = EXPR_COLUMN;
            x->source = source->number;
            x->column = (int)i;
            x->affinity = source->columns[i].affinity;
            x->name = source->columns[i].name;
            source->columns[i].is_carried = c->kind == STATEMENT_UPDATE &&
                                            !table_has_engine(c->writer->table) &&
                                            !change->returning.count && !source->columns[i].used;
            source->columns[i].used = true;
        }
        core->result = sdb__parse_add(r->p, core->result, x, (struct token){0});
    }
}

/* ---- plans -------------------------------------------------------------------------------- */

static struct op *plan_rows(struct planner *planner, struct resolver *r, const struct changer *c,
                            struct select *select)
{
    struct op *op;

    if (c->pins_ctes && select->from.first) sdb__change_materialize_ctes(select->from.first->next);
    planner->next_source = r->next_source;
    op = sdb__plan_select(planner, select, c->cells, planner->next_source++);
    r->next_source = planner->next_source;
    return op;
}

/*
 * UPDATE … FROM a RIGHT JOIN b: what is joined there is joined before the table is, or rows of b
 * would have none to change. And USING does not mean its columns.
 */
static struct sources join_first(struct parse *p, struct sources from)
{
    struct source *all;
    bool is_apart = false;

    for (const struct source *s = from.first; s; s = s->next)
        is_apart = is_apart || s->join & JOIN_RIGHT || s->natural || s->using.first;
    if (!is_apart) return from;
    all = sdb__parse_alloc(p, sizeof *all);
    all->select = sdb__parse_all_of(p, (struct token){p->text, 0}, from);
    if (p->status != SDB_OK) return from;
    all->select->grouped = true;
    all->select->is_standard = p->is_standard;
    return (struct sources){all, all, 1};
}

/* Adds the old row to the results of `core`, and decides its order and when SET is evaluated. */
static void complete_search(struct planner *planner, struct resolver *r, struct changer *c,
                            const struct change *change, struct select *core, struct select *over)
{
    const bool is_sqlite = planner->has_sqlite_order;
    const struct source *target = core->from.first;
    struct row_effects effects = {0};
    const struct item *last_value;
    bool is_one_pass = false;

    if (c->kind <= STATEMENT_DELETE && !sdb__row_effects(planner, c, &effects)) return;
    if (c->kind == STATEMENT_UPDATE)
        c->set = sdb__set_new(planner, c, &core->result, target, &effects, change->from.count);
    if (c->set) { /* the values are only placeholders then */
        core->result = (struct items){0};
        for (unsigned i = 0; i < c->target_count; i++)
            core->result = sdb__parse_add(r->p, core->result, sdb__parse_alloc(r->p,
                                          sizeof(struct expr)), (struct token){0});
    }
    last_value = core->result.last;
    sdb__writer_note_reads(c->writer, target);
    c->searched = target;
    add_old_row(r, core, target, c, change);
    sdb__returning_from_search(r, c, over, &change->returning, core);
    if (is_sqlite && c->kind <= STATEMENT_DELETE && r->p->status == SDB_OK)
        is_one_pass = sdb__order_as_sqlite(planner, r, c, change, &effects, core);
    if (!c->set || r->p->status != SDB_OK) return;
    c->set->is_one_pass = is_one_pass;
    c->pins_ctes |= is_sqlite && change->with;
    (void)sdb__set_take_inputs(planner, r, c->set, core, last_value->next, target);
}

/* SELECT old row, new values FROM table, … WHERE … */
static struct op *plan_old_rows(struct planner *planner, struct resolver *r,
                                const struct change *change, struct select *over,
                                const struct names *names, struct changer *c)
{
    struct select *core = sdb__parse_alloc(r->p, sizeof *core);
    struct source *copy = sdb__parse_alloc(r->p, sizeof *copy);
    const struct sources from = join_first(r->p, change->from);

    if (r->p->status != SDB_OK) return NULL;
    *copy = *change->table;
    copy->select = NULL; /* it is resolved anew: it may be a view, but no name of WITH */
    copy->table = NULL;
    copy->schema = c->writer->table->schema;
    copy->next = from.first;
    core->from = (struct sources){copy, from.last ? from.last : copy, from.count + 1};
    core->where = change->where;
    core->limit = change->limit;
    core->offset = change->offset;
    core->order = change->order;
    for (const struct item *i = change->columns.first; i; i = i->next) /* names are no aliases */
        core->result = sdb__parse_add(r->p, core->result, i->expr, (struct token){0});
    if (r->p->status != SDB_OK) return NULL;
    core->is_part = core->is_stored = true;
    sdb__resolve_select(r, core, c->outer, names);
    if ((core->aggregates || core->windowed) && !from.count)
        sdb__parse_fail(r->p, SDB_INVALID, change->table->at,
                        "misuse of aggregate or window function in SET");
    if (r->p->status != SDB_OK) return NULL;
    sdb__change_type_values(r->p, c->writer->table, c->targets, &core->result, true);
    mark_assigned(c);
    over->names = names;
    complete_search(planner, r, c, change, core, over);
    return r->p->status == SDB_OK ? plan_rows(planner, r, c, core) : NULL;
}

/* UPDATE … FROM: has all that one row could become come together, as it came. */
struct op *sdb__change_sort_by_key(struct planner *planner, const struct changer *c)
{
    const struct table *table = c->writer->table;
    unsigned count = table->without_rowid ? table->key_count : 1;
    struct order *orders = sdb__plan_alloc(planner, count, sizeof *orders);

    if (!orders) return NULL;
    orders[0].column = c->target_count + table->column_count;
    for (unsigned i = 0; table->without_rowid && i < count; i++) {
        const struct part *part = &table->key[i];

        orders[i] = (struct order){
            .column = c->target_count + (unsigned)part->column, .descending = part->descending,
            .collation = part->own_collation || part->is_exact ? ORDERED_BYTES : part->collation};
    }
    return sdb__op_sort(planner, c->rows, orders, count, 0, c->rows->width);
}

static bool plan_returning(struct planner *planner, struct resolver *r, struct changer *c,
                           struct select *over, const struct items *list)
{
    struct scope scope;

    if (!list->count) return true;
    sdb__returning_resolve(r, c, over, list);
    scope = sdb__returning_scope(planner, c);
    if (r->p->status != SDB_OK) return false;
    c->returns_own = sdb__select_reads(&(struct select){.result = over->result}, c->writer->table);
    if (c->returns_own) c->is_direct = false; /* what their plan keeps would be void, too */
    for (const struct item *i = over->result.first; i; i = i->next)
        (void)sdb__expr_walk(i->expr, sdb__change_pin_returned, c);
    planner->next_source = r->next_source;
    c->returned = sdb__plan_codes(planner, &over->result, 0, &scope);
    r->next_source = planner->next_source;
    c->result = sdb__plan_alloc(planner, over->result.count, sizeof *c->result);
    for (unsigned i = 0; c->returned && c->result && i < over->result.count; i++)
        c->result[i] = (struct binding){0, (int)i, c->returned[i]->out, 0, false};
    return c->returned && c->result;
}

/* SELECT * of a table whose computed columns stand where these do: they are computed anew. */
static bool is_copy(const struct select *select, const struct table *table)
{
    const struct item *item = select->result.first;

    if (select->before || select->result.count != table->column_count || table_is_virtual(table))
        return false;
    for (unsigned i = 0; item; i++, item = item->next) {
        const struct fact *from = &select->columns[i];

        if (!item->is_star || !from->of || from->of_column < 0 ||
            !from->of->columns[from->of_column].generated != !table->columns[i].generated)
            return false;
    }
    return true;
}

static bool plan_insert(struct planner *planner, struct resolver *r, struct changer *c,
                        const struct change *change, const struct names *names)
{
    const struct source *source = change->table;
    struct select *select = change->select;
    const struct packed_rows *packed = sdb__packed_values_take(r->p, change);
    unsigned width;
    bool good, is_listed;

    c->target_count = change->columns.count ? change->columns.count : source->table->column_count;
    c->targets = sdb__plan_alloc(planner, c->target_count, sizeof *c->targets);
    if (change->columns.count)
        c->targets = sdb__change_targets(planner, r, source, &change->columns, true);
    if (!c->targets) return false;
    if (!change->columns.count) c->target_count = 0;
    for (unsigned i = 0; !change->columns.count && i < source->table->column_count; i++)
        if (!source->table->columns[i].generated && !source->table->columns[i].is_hidden)
            c->targets[c->target_count++] = (int)i;
    if (!select) {
        c->target_count = 0;
        if (change->is_merge_action) return true;
        c->rows = sdb__op_one(planner);
        c->is_direct = true;
        return c->rows;
    }
    for (const struct rows *row = select->values; row && r->p->is_extended; row = row->next)
        sdb__change_fill_defaults(r, c, &row->items);
    for (const struct select *arm = select; arm && r->p->is_standard; arm = arm->before) {
        sdb__change_mark_params(r->p, c, &arm->result, false);
        for (const struct rows *row = arm->values; row; row = row->next)
            sdb__change_mark_params(r->p, c, &row->items, false);
    }
    if (change->is_new) r->unseen = source->table;
    select_mark_stored(select);
    if (!change->is_merge_action) sdb__resolve_select(r, select, c->outer, names);
    if (r->p->status != SDB_OK) return false;
    width = change->is_merge_action ? select->values->items.count : select->column_count;
    if (!change->columns.count && is_copy(select, source->table))
        for (c->target_count = 0; c->target_count < width; c->target_count++)
            c->targets[c->target_count] = (int)c->target_count;
    if (width != c->target_count && !change->columns.count)
        sdb__parse_fail(r->p, SDB_INVALID, select->at, "table %s has %u columns but %u values were "
                        "supplied", source->name, c->target_count, width);
    else if (width != c->target_count)
        sdb__parse_fail(r->p, SDB_INVALID, select->at, "%u values for %u columns", width,
                        c->target_count);
    if (r->p->status != SDB_OK || change->is_merge_action) return r->p->status == SDB_OK;
    for (const struct rows *row = select->values; row; row = row->next)
        sdb__change_type_values(r->p, source->table, c->targets, &row->items, true);
    for (const struct select *arm = select; arm; arm = arm->before)
        sdb__change_type_values(r->p, source->table, c->targets, &arm->result,
                                !arm->group.count && !select->order.count);
    is_listed = select->values && !select->before;
    c->is_direct = (is_listed && !select->values->next) ||
                   ((is_listed || (!source->table->triggers && !c->outer)) &&
                    !sdb__select_reads(select, source->table) && !shares_rows(source->table));
    c->rows = plan_rows(planner, r, c, select);
    if (packed) c->rows = sdb__op_packed_values(planner, c->rows, packed);
    planner->live = true;
    good = c->rows && sdb__change_plan_upserts(planner, r, c, change, names);
    planner->live = false;
    return good;
}

/* UPDATE, DELETE, and the passes of DDL. */
static bool plan_search(struct planner *planner, struct resolver *r, struct changer *c,
                        const struct change *change, struct select *over,
                        const struct names *names)
{
    c->target_count = change->columns.count;
    c->is_joined = change->from.count && !c->is_view;
    c->targets = sdb__change_targets(planner, r, change->table, &change->columns, false);
    if (!c->targets) return false;
    sdb__change_fill_defaults(r, c, &change->columns);
    sdb__change_mark_params(r->p, c, &change->columns, true);
    if (change->is_merge_action) return true;
    c->rows = plan_old_rows(planner, r, change, over, names, c);
    if (c->rows && (c->is_joined || c->sorts_by_key)) c->rows = sdb__change_sort_by_key(planner, c);
    if (!c->rows || !c->is_joined) return c->rows != NULL;
    c->joined = sdb__plan_alloc(planner, c->rows->width, sizeof *c->joined);
    return c->joined != NULL;
}

/* Is a trigger for any of the columns that an UPDATE sets? */
static bool is_for_any(const struct trigger *t, const struct items *sets)
{
    for (const struct item *name = t->columns.first; name; name = name->next)
        for (const struct item *i = sets->first; i; i = i->next)
            if (sdb__name_compare(name->name, i->name) == 0) return true;
    return !t->columns.count;
}

/* A view as a table without rows, whose triggers are told of them. NULL: it has none for this. */
static struct table *shape_of(struct planner *planner, const struct resolver *r,
                              const struct change *change, enum statement_kind kind)
{
    const struct source *source = change->table;
    const bool is_lax = resolver_is_stored(r) || planner->run->sql->is_judging;
    const struct table *view = sdb__schema_table(r->schema, sdb__resolve_place(r, source),
                                                 source->name);
    struct table *table = sdb__plan_alloc(planner, 1, sizeof *table);
    const struct trigger *t = view ? view->triggers : NULL;
    const bool may_fire = session_has(planner->run->sql, SDB_FEATURE_TRIGGERS) ||
                          planner->run->sql->is_judging || r->watch;

    while (t && (t->event != kind || !(may_fire || t->database == DATABASE_TEMP) ||
                 !(is_lax || is_for_any(t, &change->columns))))
        t = t->next;
    if (!t || !table || source->with) return NULL;
    *table = (struct table){.name = view->name, .schema = view->schema,
                            .database = view->database, .rowid = ROWID, .without_rowid = true,
                            .triggers = view->triggers, .column_count = source->column_count,
                            .is_view = true, .method = &sdb__row_tables};
    table->columns = sdb__plan_alloc(planner, source->column_count, sizeof *table->columns);
    for (unsigned i = 0; table->columns && i < source->column_count; i++) {
        table->columns[i].name = source->columns[i].name;
        table->columns[i].affinity = source->columns[i].affinity;
    }
    return table->columns ? table : NULL;
}

static bool plan_triggers(struct planner *planner, struct changer *c)
{
    struct writer *w = c->writer;
    enum conflict conflict = w->conflict;
    bool replaces = conflict == CONFLICT_REPLACE || w->table->rowid_conflict == CONFLICT_REPLACE;

    if (!w->table->triggers) return true;
    for (const struct index *i = w->table->indexes; i; i = i->next)
        replaces = replaces || i->conflict == CONFLICT_REPLACE;
    if (planner->has_sqlite_order) w->conflict = CONFLICT_REPLACE; /* inherited */
    if (planner->run->sql->pragmas.recursive_triggers && c->kind != STATEMENT_DELETE &&
        !c->is_view && replaces &&
        sdb__triggers_plan(planner, w, STATEMENT_DELETE, NULL, 0, w->other, &w->removal) != SDB_OK)
        return false;
    w->conflict = conflict;
    if (sdb__triggers_plan(planner, w, (enum statement_kind)c->kind, c->targets, c->target_count,
                           c->old, &c->triggers) != SDB_OK)
        return false;
    w->conflict = CONFLICT_ABORT; /* as DO UPDATE has it */
    for (struct upserting *u = c->upserts; u && u < c->upserts + c->upsert_count; u++)
        if (sdb__change_may_upsert(c, u->upsert) &&
            sdb__triggers_plan(planner, w, STATEMENT_UPDATE, u->targets, u->upsert->sets.count,
                               c->old, &u->triggers) != SDB_OK)
            return false;
    w->conflict = conflict;
    return true;
}

static bool plan_materialized_views(struct planner *planner, struct changer *c,
                                    const struct select *rows)
{
    if (!planner->schema->has_materialized || c->kind > STATEMENT_DELETE ||
        planner->run->sql->is_judging)
        return true;
    if (planner->p->status == SDB_OK) planner->p->status = sdb__matviews_plan(c->writer);
    if (c->writer->views && rows && (!rows->values || rows->values->next || rows->before))
        c->is_direct = false; /* the rows may come from such a view */
    return planner->p->status == SDB_OK;
}

static bool stays_as_it_is(void *changer, struct expr *x)
{
    const struct changer *c = changer;
    const struct table *table = c->writer->table;
    int column;

    if (x->kind != EXPR_NAME) return true;
    column = sdb__table_column(table, x->name);
    for (unsigned i = 0; i < c->target_count; i++)
        if (c->targets[i] == column || c->targets[i] == ROWID) return false;
    return column >= 0 && !table->columns[column].generated;
}

/* An UPDATE is not held to a CHECK of columns that it leaves alone: that may ask for the time. */
static void spare_checks(struct changer *c)
{
    struct code **code = c->writer->checks;

    for (const struct check *check = c->writer->table->checks; check; check = check->next, code++)
        if (c->writer->eval.run->sql->pragmas.ignores_checks ||
            (c->kind == STATEMENT_UPDATE && sdb__expr_walk(check->expr, stays_as_it_is, c)))
            *code = NULL;
    sdb__type_checks_plan(c);
}

/* See sdb__writer_note_targets. */
static void plan_kept_results(struct planner *planner, struct changer *c)
{
    struct writer *w = c->writer;

    if ((c->kind == STATEMENT_UPDATE || c->upsert_count) && (w->generated_count || w->drifts))
        w->changes = sdb__plan_alloc(planner, w->table->column_count + 1, sizeof *w->changes);
}

/* Of a column that is named twice, the first value counts; but of names of the rowid, the last. */
static bool plan_positions(struct planner *planner, struct changer *c)
{
    const struct table *table = c->writer->table;
    int *positions = sdb__plan_alloc(planner, table->column_count + 1, sizeof *positions);

    if (!positions) return false;
    for (unsigned i = 0; i <= table->column_count; i++) positions[i] = -1;
    for (unsigned i = 0; i < c->target_count; i++) {
        const int target = c->targets[i];

        if (target != ROWID && positions[target] < 0) positions[target] = (int)i;
        if (target == ROWID || target == table->rowid) positions[table->column_count] = (int)i;
    }
    c->positions = positions;
    return true;
}

/* May a column get its DEFAULT: because it is given nothing, or in place of a NULL? */
static bool needs_standard(const struct changer *c, unsigned number)
{
    const struct column *column = &c->writer->table->columns[number];

    if (!column->standard || (int)number == c->writer->table->rowid) return false;
    if (column->not_null && c->kind != STATEMENT_DELETE &&
        (c->writer->conflict == CONFLICT_REPLACE || column->null_conflict == CONFLICT_REPLACE))
        return true;
    return c->kind == STATEMENT_INSERT && c->positions[number] < 0;
}

/* Only those: a DEFAULT may call a function that this connection has not. */
static void plan_standards(struct resolver *r, struct changer *c, struct select *over)
{
    struct writer *w = c->writer;

    for (unsigned i = 0; i < w->table->column_count; i++) {
        const struct column *column = &w->table->columns[i];

        if (!needs_standard(c, i)) continue;
        struct expr *value = sdb__resolve_definition(
            r, over, sdb__standard_cast_for(r->p, column->standard, column));

        sdb__change_type_untyped(r->p, w->table, column, &value);
        w->standards[i] = sdb__writer_compile(w, value);
    }
}

static void refuse_target(struct resolver *r, const struct source *target)
{
    if (target->table)
        sdb__parse_fail(r->p, SDB_INVALID, target->at, "table %s may not be modified",
                        target->name);
    else if (sdb__catalog_of(DATABASE_ANY, target->name) == DATABASE_ANY)
        sdb__parse_fail(r->p, SDB_INVALID, target->at,
                        "cannot modify %s because it is a view", target->name);
    else
        sdb__parse_fail(r->p, SDB_INVALID, target->at, "table %s may not be modified; only a "
                        "top-level UPDATE or DELETE with PRAGMA writable_schema can change it",
                        target->name);
}

/* Finds the column that SHORTEN drops, or the index that CREATE INDEX fills. */
static void find_named_part(struct changer *c, const char *name)
{
    if (c->kind == STATEMENT_SHORTEN)
        c->index_number = (unsigned)sdb__table_column(c->writer->table, name);
    if (c->kind != STATEMENT_CREATE_INDEX) return;
    for (c->index = c->writer->table->indexes;
         c->index && sdb__name_compare(c->index->name, name) != 0; c->index = c->index->next)
        c->index_number++;
}

/* Plans for a copy of the table with one index or none: there may be thousands. */
static void hide_other_indexes(struct planner *planner, struct source *target,
                               const struct index *index)
{
    struct table *table = sdb__plan_alloc(planner, 1, sizeof *table);

    if (!table) return;
    *table = *target->table;
    table->indexes = index ? sdb__plan_alloc(planner, 1, sizeof *index) : NULL;
    target->table = table;
    target->not_indexed = true;
    if (!table->indexes) return;
    *table->indexes = *index;
    table->indexes->next = NULL;
    table->indexes->table = table;
    table->indexes->state = INDEX_READY;
}

/* Prepares the target. `name` is that of the index, or of the table, that a pass is for. */
static void narrow_target(struct planner *planner, struct changer *c, struct source *target,
                          const char *name)
{
    const struct index *index = NULL;

    c->compares_results = c->kind == STATEMENT_VERIFY && name;
    if (c->compares_results || c->kind == STATEMENT_CREATE_INDEX)
        index = sdb__schema_index(planner->schema, target->table->database, name);
    if (c->compares_results ||
        (index && index->state == INDEX_READY && !index->spec && !target->table->spec))
        hide_other_indexes(planner, target, index);
    if (c->compares_results && planner->p->status == SDB_OK) target->table->checks = NULL;
    if (c->kind == STATEMENT_WIDEN) target->not_indexed = true; /* indexes may be stale */
    target->reads_stored = true;
}

static bool may_clear_table(const struct planner *planner, const struct changer *c,
                            const struct change *change)
{
    return c->kind == STATEMENT_DELETE && !c->is_view && !change->where && !change->limit &&
           !change->from.count && !change->is_merge_action && !c->returning && !c->triggers &&
           !planner->run->sql->hooks.before_row && !c->writer->views &&
           sdb__method_can_clear(planner->run->sql, c->writer->table);
}

static bool changes_row_at_once(const struct changer *c)
{
    return c->rows && c->rows->is_lookup && c->kind <= STATEMENT_DELETE && !c->is_joined &&
           !(c->set && c->set->is_ahead) && (c->kind != STATEMENT_INSERT || c->is_direct);
}

struct changer *sdb__change_plan(struct planner *planner, struct resolver *r,
                                 const struct statement *statement, struct select *outer,
                                 struct cells *cells)
{
    struct changer *c = sdb__plan_alloc(planner, 1, sizeof *c);
    struct names *names = sdb__plan_alloc(planner, 1, sizeof *names);
    const struct change *change = statement->change;
    struct select *over;
    bool good;

    if (!c || !names) return NULL;
    *c = (struct changer){.kind = statement->kind, .schema = planner->schema, .outer = outer,
                          .cells = cells, .is_merge_action = change->is_merge_action};
    if (change->merge) return sdb__merge_plan(planner, r, change, c) ? c : NULL;
    c->pins_ctes = change->with && sdb__change_has_late_subquery(change);
    for (struct with *w = change->with; w; w = w->next) w->has_late_readers = c->pins_ctes;
    names->with = change->with;
    over = c->kind == STATEMENT_INSERT ? sdb__resolve_written_table(r, change->table, NULL)
                                       : sdb__resolve_table(r, change->table, NULL);
    sdb__parse_count(r->p, SDB_LIMIT_COLUMNS, change->columns.count, change->table->at);
    if (r->p->status != SDB_OK) return NULL;
    if (!change->table->table && c->kind <= STATEMENT_DELETE) {
        change->table->table = shape_of(planner, r, change, (enum statement_kind)c->kind);
        c->is_view = change->table->table != NULL;
    }
    if (!change->table->table || change->table->table->is_readonly) {
        refuse_target(r, change->table);
        return NULL;
    }
    narrow_target(planner, c, change->table, statement->name);
    c->writer = sdb__writer_new(planner, r, over, (enum conflict)change->conflict, change->upsert);
    if (!c->writer) return NULL;
    c->earlier = planner->changers;
    planner->changers = c;
    c->is_direct = c->kind > STATEMENT_DELETE;
    find_named_part(c, statement->name);
    good = c->kind == STATEMENT_INSERT ? plan_insert(planner, r, c, change, names)
                                       : plan_search(planner, r, c, change, over, names);
    if (good && (c->kind == STATEMENT_INSERT || change->is_merge_action)) mark_assigned(c);
    over->names = names;
    if (!good || (c->kind == STATEMENT_INSERT && !plan_positions(planner, c))) return NULL;
    spare_checks(c);
    plan_kept_results(planner, c);
    plan_standards(r, c, over);
    sdb__writer_order(c->writer, r->p);
    if (r->p->status != SDB_OK || planner->p->status != SDB_OK || !c->writer->trials) return NULL;
    planner->live = true;
    good = plan_returning(planner, r, c, over, &change->returning);
    planner->live = false;
    if (!good) return NULL;
    planner->next_source = r->next_source;
    c->old = sdb__plan_alloc(planner, c->writer->table->column_count + 1, sizeof *c->old);
    if (c->kind <= STATEMENT_DELETE &&
        sdb__references_plan(planner, c->writer->table,
                             c->kind == STATEMENT_UPDATE ? c->targets : NULL, c->target_count,
                             &c->writer->references) != SDB_OK)
        return NULL;
    if (!c->old || !plan_triggers(planner, c)) return NULL;
    if (!plan_materialized_views(planner, c, change->select)) return NULL;
    if (c->set && !sdb__set_compile(planner, c->set, c->rows->rows)) return NULL;
    for (struct with *w = change->with; w && c->pins_ctes; w = w->next) sdb__with_pin(w, &c->epoch);
    r->next_source = planner->next_source;
    if (c->writer->references && c->kind == STATEMENT_INSERT && sdb__change_is_wide(c))
        c->is_direct = false; /* rows that go with others may be among those that are read */
    if (c->kind == STATEMENT_INSERT) sdb__order_insert(c, change->select);
    if (c->is_merge_action) sdb__writer_note_reads(c->writer, change->table);
    else sdb__change_plan_stand_ins(c, change->table);
    c->is_all = may_clear_table(planner, c, change);
    if (!changes_row_at_once(c)) return c;
    c->only_row = sdb__plan_alloc(planner, c->rows->width, sizeof *c->only_row);
    return c->only_row ? c : NULL;
}

const struct select *sdb__change_returning(const struct changer *changer)
{
    return changer->returning;
}

bool sdb__change_is_wide(const struct changer *changer)
{
    return !changer->is_direct || changer->rows->rows > 1;
}
