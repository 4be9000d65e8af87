/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve_source.c: what a name in FROM stands for, and which columns that has (resolve.h).
 *
 * Idea: it is looked for among the names of WITH, the schema's own tables, tables and views, and
 *   functions that give rows, in that order, and last among files.
 *   A view's text is parsed anew for each use.
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/missing_objects.h"
#include "sql-lite-frontend/expr/name_guard.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/schema_trust.h"
#include "sql-lite-frontend/resolve/source_calls.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/from_columns.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/resolve/unknown_function.h"

struct open_view {
    const struct open_view *outer;
    const struct table *view;
};

bool sdb__view_is_open(const struct resolver *r, const struct table *view)
{
    for (const struct open_view *v = r->views; v; v = v->outer)
        if (v->view == view) return true;
    return false;
}

/* ALTER TABLE and the catalog resolve views only for their names, also while views are disabled. */
static bool may_run(const struct resolver *r)
{
    return !r->watch && !r->only_describes && !r->schema->sql->is_judging;
}

static bool may_open(struct resolver *r, const struct source *source, const struct table *view)
{
    if (sdb__view_is_open(r, view)) {
        sdb__watch_miss(r);
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "view %s is circularly defined", view->name);
        return false;
    }
    if (!session_has(r->schema->sql, SDB_FEATURE_VIEWS) && view->database != DATABASE_TEMP &&
        may_run(r)) {
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "access to view \"%s\" prohibited",
                        view->name);
        return false;
    }
    if (r->view_count < COPIES_MOST) return true;
    sdb__parse_fail(r->p, SDB_LIMIT, source->at, "too many references to views: more than %d, "
                    "including nested views; store intermediate results in a table", COPIES_MOST);
    return false;
}

/* Whether a materialized view's query has to run, because it or a table of it awaits migration. */
static bool is_outdated(const struct schema *schema, const struct table *view)
{
    return view->is_stale ||
           (schema->outdated_entries && view->materialization == MATERIALIZED_CURRENT &&
            sdb__stored_views.reads_stale_table(schema, view));
}

static void resolve_view(struct resolver *r, struct source *source, const struct table *view)
{
    struct parse own = {.arena = r->p->arena};
    struct watching within = {.table = view}; /* which is no source's: no place is told */
    struct resolver inner = {.p = &own, .schema = r->schema, .next_source = r->next_source,
                             .only = MUTANT(view_reads_temporary_tables)
                                         ? 0 : resolver_only(view->database),
                             .at = r->at, .view_count = r->view_count + 1,
                             .view_queries = r->at.queries, .only_describes = r->only_describes,
                             .views = &(struct open_view){r->views, view}, .unseen = r->unseen,
                             .guard = MUTANT(view_read_unasked) ? NULL : r->guard,
                             .within = view->name, .watch = r->watch ? &within : NULL,
                             .is_materialized = r->is_materialized,
                             .is_maintained = r->is_maintained, .has_old_names = r->has_old_names};
    const struct item *name = view->names.first;
    size_t size;

    if (!may_open(r, source, view)) return;
    (void)sdb__nesting_begin(&inner);
    own.status = sdb__parse_statement(r->p->arena, view->text, strlen(view->text), &own, &size);
    if (own.status == SDB_OK && view->materialization && !is_outdated(r->schema, view)) {
        source->select = sdb__stored_views.resolve(&inner, source, view);
    } else if (own.status == SDB_OK) {
        inner.builtins_only = view->materialization;
        source->select = own.statement->definition->select;
        sdb__resolve_select(&inner, source->select, NULL, NULL);
        sdb__collation_check_result(&inner, source->select);
    }
    r->next_source = inner.next_source;
    r->view_count = inner.view_count;
    if (within.has_missed) sdb__watch_miss(r);
    if (within.is_unsure) r->watch->is_unsure = true;
    if (own.status != SDB_OK) {
        bool is_named = !r->views || !inner.has_named; /* all between would crowd out the reason */

        if (r->p->status == SDB_OK)
            r->p->status = is_named ? sdb__status_add(own.status, "view \"%s\"", view->name)
                                    : own.status;
        r->has_named = true;
        return;
    }
    (void)sdb__nesting_reach(r, sdb__nesting_end(&inner, r->at), source->at);
    if (name && view->names.count != source->select->column_count)
        sdb__parse_fail(r->p, SDB_INVALID, source->at, "expected %u columns for '%s' but got %u",
                        view->names.count, view->name, source->select->column_count);
    for (unsigned i = 0; name && r->p->status == SDB_OK; i++, name = name->next)
        source->select->columns[i].name = name->name;
}

static void take_table(struct resolver *r, struct source *source, struct table *table)
{
    source->table = table;
    sdb__watch_source(r, source);
    if (table->spec && !sdb__resolve_connect(r, source, table)) return;
    source->columns = sdb__parse_array(r->p, table->column_count + 1, sizeof *source->columns);
    if (!source->columns) return;
    for (unsigned i = 0; i < table->column_count; i++) {
        const struct column *c = &table->columns[i];

        source->columns[i] = (struct fact){.name = c->name, .type = c->type, .of = table,
                                           .of_column = (int)i, .affinity = c->affinity,
                                           .strict = sdb__resolve_column_type(table, c),
                                           .hidden = c->is_hidden, .is_argument = c->is_hidden,
                                           .collation = sdb__collate_column(r, c)};
        if (source->columns[i].strict.flags & TIME_PADDED)
            source->columns[i].collation = (uint8_t)time_collation(source->columns[i].collation);
    }
    source->column_count = table->column_count;
    if (table->without_rowid) return;
    source->columns[source->column_count++] =
        (struct fact){.name = "", .type = "INTEGER", .affinity = AFFINITY_INTEGER, .of = table,
                      .of_column = table->rowid >= 0 ? table->rowid : ROWID, .hidden = true};
}

/* The columns of a select, as a source's own: others may use it, too. */
static void take_facts(struct resolver *r, struct source *source, const struct fact *facts,
                       unsigned count)
{
    source->columns = sdb__parse_array(r->p, count, sizeof *facts);
    source->column_count = count;
    for (unsigned i = 0; source->columns && i < count; i++) {
        source->columns[i] = facts[i];
        source->columns[i].used = false;
        source->columns[i].merged = false;
        if (!source_is_group(source)) source->columns[i].schema = NULL;
        if (group_hides_tables(source)) source->columns[i].table = NULL;
    }
    if (!source_is_group(source)) sdb__facts_tell_apart(r->p, source->columns, count);
}

/* In SQLite's dialect, a compound that is read as a table has the collations of its first arm. */
static void take_select(struct resolver *r, struct source *source)
{
    const struct select *select = source->select, *first = select;

    take_facts(r, source, select->columns, select->column_count);
    if (r->p->status != SDB_OK || !select->before || select->is_standard) return;
    while (first->before) first = first->before;
    for (unsigned i = 0; i < source->column_count; i++)
        if (!strict_is_own(source->columns[i].strict))
            source->columns[i].collation = first->columns[i].collation;
}

/* INDEXED BY names one of the table's; or its own key, which is to say NOT INDEXED. */
static void find_index(struct resolver *r, struct source *source, const struct table *table)
{
    const char *key =
        table->without_rowid ? sdb__constraint_name(r->p, table, table->key_number) : NULL;

    if (key && sdb__name_compare(key, source->indexed_by) == 0) {
        source->indexed_by = NULL;
        source->not_indexed = true;
        return;
    }
    source->insists = !resolver_is_stored(r) && !table->is_view;
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (sdb__name_compare(i->name, source->indexed_by) != 0) continue;
        if (index_is_readable(i)) return;
        source->indexed_by = NULL; /* the table is scanned until the index is rebuilt */
        source->insists = false;
        source->not_indexed = true;
        return;
    }
    sdb__parse_fail(r->p, SDB_INVALID, source->at, "no such index: %s", source->indexed_by);
}

int sdb__resolve_place(const struct resolver *r, const struct source *source)
{
    return source->schema ? sdb__schema_database(r->schema, source->schema) : r->only - 1;
}

/* FROM pragma_foreign_key_check: as for the PRAGMA, nobody is asked for what that reads. */
static void resolve_check(struct resolver *r, struct source *source)
{
    struct resolver aside = resolver_aside(r);
    struct parse own = *r->p; /* the query has its own text, and the limits do not apply to it */

    sdb__ask_call_source(r, source);
    /* A nested statement is exempt, because ALTER TABLE runs this check in one. */
    if (r->within || r->p->is_untrusted) sdb__trust_pragma_table(r, source);
    if (r->p->status != SDB_OK) return;
    own.limits = NULL;
    aside.p = &own;
    source->select = sdb__system_tables.check(&own, r->schema, source);
    r->p->wrong_at = own.wrong_at;
    if (own.status == SDB_OK) sdb__resolve_select(&aside, source->select, NULL, NULL);
    r->p->status = own.status;
    source->is_call = false;
    source->args = (struct items){0};
    r->next_source = aside.next_source;
    if (r->p->status == SDB_OK)
        take_facts(r, source, source->select->columns, source->select->column_count);
}

/* Does the program define a table function of this name? It hides a built-in eponymous table. */
static bool has_own_function(const struct resolver *r, const struct source *source)
{
    const struct method *method = sdb__method_find(r->schema->sql, source->name, false);
    bool exists, is_builtin = method && method->resolve_call;

    EACH_BUILTIN_METHOD(m)
        is_builtin = is_builtin || *m == method;
    return is_builtin && !source->schema &&
           sdb__function_own(r->schema->functions, source->name, source->args.count, true, &exists);
}

/* A feature's view stands in for a table. Its last column is the rowid. */
static void take_unlisted_view(struct resolver *r, struct source *source, const struct table *view)
{
    resolve_view(r, source, view);
    if (r->p->status != SDB_OK) return;
    source->select->columns[source->select->column_count - 1].hidden = true;
    take_facts(r, source, source->select->columns, source->select->column_count);
}

/* Returns false if no feature knows the name. */
static bool resolve_by_feature(struct resolver *r, struct source *source)
{
    struct table *table = NULL;

    EACH_FEATURE(feature)
        if (!table && r->p->status == SDB_OK && (*feature)->find_table)
            table = (*feature)->find_table(r, source);
    if (table && table->is_view) take_unlisted_view(r, source, table);
    else if (table) take_table(r, source, table);
    return table || r->p->status != SDB_OK;
}

static void resolve_call(struct resolver *r, struct source *source, struct select *core)
{
    struct table *table = sdb__resolve_virtual(r, source);
    const bool is_eponymous = table && !table->text;
    const struct method *method =
        is_eponymous ? sdb__method_find(r->schema->sql, source->name, false) : NULL;

    if (!table || (is_eponymous && has_own_function(r, source))) {
        sdb__ask_call_source(r, source);
        sdb__resolve_call_source(r, source);
        if (source->function) sdb__resolve_range(r, source, core);
    } else if (method && method->resolve_call) {
        table = r->p->status == SDB_OK ? method->resolve_call(r, source) : NULL;
        if (table) take_table(r, source, table);
    } else {
        source->is_call = false; /* its arguments become terms once they are resolved */
        if (!is_eponymous) session_note_read(r->schema->sql, table->database);
        take_table(r, source, table);
    }
}

static void resolve_unknown_table(struct resolver *r, struct source *source, struct select *core,
                                  int place)
{
    if (sdb__recognize_inspection(r, source, core)) {
        sdb__resolve_source(r, source, core);
        return;
    }
    if (!r->only || place == r->only - 1) sdb__watch_miss(r); /* else it may be attached */
    sdb__refuse_removed_pragma_table(r->p, source);
    sdb__parse_fail(r->p, SDB_INVALID, source->at, "no such table: %s%s%s%s",
                    source->schema ? source->schema : "", source->schema ? "." : "", source->name,
                    source->schema && sdb__name_compare(source->schema, "information_schema") == 0
                        ? "; sdb does not support information_schema: "
                          "use SHOW TABLES, DESCRIBE or sqlite_schema"
                        : "");
}

/* The target of a write is the first source of a query without results. It is never a file. */
static bool is_target(const struct select *core, const struct source *source)
{
    return !core->result.count && (source == core->from.first || MUTANT(using_takes_no_file));
}

static void refuse_missing_rows(struct resolver *r, const struct source *source,
                                const struct table *table)
{
    sdb_db *db = r->schema->sql->databases[table->database].db;

    for (const struct missing_object *m = sdb__db_missing(db); m; m = m->next)
        if (m->lacks_rows && sdb__name_compare(m->table, table->name) == 0)
            sdb__parse_fail(r->p, SDB_INVALID, source->at, "%s", m->message);
}

void sdb__resolve_source(struct resolver *r, struct source *source, struct select *core)
{
    struct table *table = NULL;
    int place;

    source->number = r->next_source++;
    if (source->schema && source->name) sdb__trust_database(r, source);
    if (source->name && sdb__words_contain("pragma_*", source->name)) sdb__guard_trip();
    if (source->is_call && sdb__system_tables.is_check(source->name)) {
        resolve_check(r, source);
        return;
    }
    if (source->is_call) {
        resolve_call(r, source, core);
        return;
    }
    if (source->pivot) sdb__expand_pivot(r, source);
    if (r->p->status != SDB_OK) return;
    if (source->inspection) {
        sdb__resolve_inspection(r, source, core);
    } else if (source->select) {
        sdb__resolve_select(r, source->select, source->lateral ? core : core->outer, core->names);
        sdb__collation_check_result(r, source->select);
    } else if (!sdb__resolve_with(r, source, core)) {
        place = sdb__resolve_place(r, source);
        source->select = sdb__system_tables.schema(r->p, r->schema, place, source->name);
        if (source->select) {
            struct resolver aside = resolver_aside(r); /* its own VALUES */

            sdb__resolve_select(&aside, source->select, NULL, NULL);
            r->next_source = aside.next_source;
            if (r->p->status == SDB_OK) sdb__system_tables.declare(source->select->columns);
        }
        table = source->select ? NULL : schema_use(r->p, r->schema, place, source->name);
        if (r->p->status != SDB_OK) return;
        if (table && table == r->unseen) table = sdb__table_named(table->next, place, source->name);
        if (!table && !source->select && sdb__system_tables.is_check(source->name)) {
            resolve_check(r, source);
            return;
        }
        if (!table && !source->select) table = sdb__resolve_virtual(r, source);
        if (!table && !source->select && sdb__name_is_call(source->name)) {
            source->is_call = true; /* FROM pragma_table_list */
            sdb__ask_call_source(r, source);
            sdb__resolve_call_source(r, source);
            return;
        }
        if (!table && !source->select && !is_target(core, source) && resolve_by_feature(r, source))
            return;
        if (!table && !source->select) {
            resolve_unknown_table(r, source, core, place);
            return;
        }
        session_note_read(r->schema->sql, table ? table->database : place);
        if (table) refuse_missing_rows(r, source, table);
        if (table && table->is_view) resolve_view(r, source, table);
        if (table && source->indexed_by) find_index(r, source, table);
    }
    if (r->p->status != SDB_OK) return;
    if (source->with)
        take_facts(r, source, source->with->facts, source->with->fact_count);
    else if (source->select)
        take_select(r, source);
    else
        take_table(r, source, table);
    if (table && table->is_view && source->columns) source->columns[0].schema = table->schema;
}

const struct fact *sdb__catalog_view(struct parse *p, const struct schema *schema,
                                     const struct table *view, unsigned *out_count)
{
    struct parse own = {.arena = p->arena};
    struct resolver r = {.p = &own, .schema = schema, .only_describes = true};
    struct source *source = sdb__parse_alloc(p, sizeof *source);

    sdb__status_aside_begin();
    source->schema = view->schema;
    source->name = view->name;
    (void)sdb__resolve_table(&r, source, NULL);
    sdb__status_aside_end();
    if (own.status == SDB_NOMEM) p->status = SDB_NOMEM;
    *out_count = own.status == SDB_OK ? source->column_count : 0;
    return source->columns;
}
