/* SPDX-License-Identifier: Apache-2.0 */
/*
 * access.c: asks whether a statement may do what it does (sdb/access.h).
 *
 * Idea: what is read is asked for where names are resolved, for nothing is read without a name;
 *   what is done, where a statement is planned, be it the program's or a trigger's. Who resolves
 *   what stands in a table's definition has no guard, nor have statements that run within others.
 * Costs: none without a guard; each column of a source is asked for once.
 */
#include <string.h>
#include <sdb/access.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/api/session.h"

void sdb_sql_on_access(sdb_sql *sql, sdb_access_fn fn, void *context)
{
    if (fn || sql->guard.fn) sql->settings++;
    sql->guard = (struct guard){fn, context};
}

/* False: it is ignored, or p has failed. */
static bool ask(const struct resolver *r, sdb_action action, const char *what, const char *detail,
                const char *database, uint32_t at)
{
    const sdb_access access = {action, what, detail, database, r->within};
    sdb_verdict answer = r->guard ? r->guard->fn(r->guard->context, &access) : SDB_ALLOW;

    if (answer == SDB_ALLOW || answer == SDB_IGNORE) return answer == SDB_ALLOW;
    if (action == SDB_READ)
        sdb__parse_fail(r->p, SDB_DENIED, at, "access to %s%s%s is prohibited", what,
                        *detail ? "." : "", detail);
    else if (action == SDB_CALL)
        sdb__parse_fail(r->p, SDB_DENIED, at, "not authorized to use function: %s", detail);
    else
        sdb__parse_fail(r->p, SDB_DENIED, at, "not authorized%s%s", what
                        ? "; the authorizer denied it for " : "",
                        what ? what : "");
    return false;
}

/* ---- what is read ------------------------------------------------------------------------- */

static const char *database_of(const struct resolver *r, const struct source *source)
{
    const struct table *table = schema_use(r->p, r->schema, sdb__resolve_place(r, source),
                                           source->name);

    return table ? table->schema : source->schema ? source->schema : "main";
}

/* A source's name, as it is asked for; NULL: it is a select. */
static const char *asked_name(const struct source *source)
{
    static const char *const own[][2] = {{"sqlite_schema", "sqlite_master"},
                                         {"sqlite_temp_schema", "sqlite_temp_master"}};

    if (source->with || !source->name) return NULL;
    for (int i = 0; i < 2; i++)
        if (sdb__name_compare(source->name, own[i][0]) == 0) return own[i][1];
    return source->table ? source->table->name : source->name;
}

bool sdb__ask_column(const struct resolver *r, const struct source *source, unsigned column,
                     uint32_t at)
{
    const char *name = r->guard ? asked_name(source) : NULL;
    struct fact *fact = &source->columns[column];
    int rowid = source->table ? source->table->rowid : ROWID;

    if (!name || fact->asked) return !fact->ignored;
    fact->asked = true;
    fact->ignored = !ask(r, SDB_READ, name,
                         !fact->hidden || fact->is_argument ? fact->name
                         : rowid >= 0 ? source->table->columns[rowid].name : "ROWID",
                         database_of(r, source), at);
    return !fact->ignored;
}

void sdb__ask_rows(const struct resolver *r, const struct select *core)
{
    for (const struct source *s = r->guard ? core->from.first : NULL; s; s = s->next) {
        const char *name = asked_name(s);
        bool asked = false;

        for (unsigned i = 0; i < s->column_count; i++) asked = asked || s->columns[i].asked;
        if (name && !asked) (void)ask(r, SDB_READ, name, "", database_of(r, s), s->at);
    }
}

bool sdb__ask_plain(const struct resolver *r, sdb_action action, const char *detail, uint32_t at)
{
    return ask(r, action, NULL, detail, NULL, at);
}

void sdb__ask_call_source(const struct resolver *r, const struct source *source)
{
    /* pragma_table_info(t) */
    if (sdb__catalog_function(source->name) || sdb__catalog_is_check(source->name))
        (void)ask(r, SDB_PRAGMA, source->name + strlen("pragma_"), NULL, source->schema,
                  source->at);
}

/* ---- what is done ------------------------------------------------------------------------- */

/* Leaves those columns that may be set. */
static void ask_columns(const struct resolver *r, const struct source *table, struct items *sets)
{
    struct items left = {0};

    for (struct item *i = sets->first, *next; i && r->p->status == SDB_OK; i = next) {
        next = i->next;
        if (!ask(r, SDB_UPDATE, asked_name(table), i->name, database_of(r, table), table->at))
            continue;
        i->next = NULL;
        left = sdb__parse_append(left, (struct items){i, i, 1});
    }
    *sets = left;
}

static bool ask_change(const struct resolver *r, const struct statement *s)
{
    const struct source *table = s->change->table;

    if (s->kind == STATEMENT_UPDATE) {
        ask_columns(r, table, &s->change->columns);
        return s->change->columns.count != 0;
    }
    for (struct upsert *u = s->change->upsert; u; u = u->next) ask_columns(r, table, &u->sets);
    return ask(r, s->kind == STATEMENT_INSERT ? SDB_INSERT : SDB_DELETE, asked_name(table), NULL,
               database_of(r, table), table->at) ||
           (s->kind == STATEMENT_DELETE && r->p->status == SDB_OK); /* as SQLite has it */
}

/* The table of a trigger that is dropped; NULL: there is no such trigger. */
static const struct table *fires(const struct schema *schema, const struct trigger *trigger)
{
    for (const struct table *t = schema->tables; t; t = t->next)
        for (const struct trigger *i = t->triggers; i; i = i->next)
            if (i == trigger) return t;
    return NULL;
}

static bool ask_definition(const struct resolver *r, const struct statement *s)
{
    static const uint8_t actions[][2] = {
        {SDB_CREATE_TABLE, SDB_CREATE_TEMP_TABLE}, {SDB_CREATE_INDEX, SDB_CREATE_TEMP_INDEX},
        {SDB_CREATE_VIEW, SDB_CREATE_TEMP_VIEW}, {SDB_CREATE_TRIGGER, SDB_CREATE_TEMP_TRIGGER},
        {SDB_DROP_TABLE, SDB_DROP_TEMP_TABLE}, {SDB_DROP_INDEX, SDB_DROP_TEMP_INDEX},
        {SDB_DROP_VIEW, SDB_DROP_TEMP_VIEW}, {SDB_DROP_TRIGGER, SDB_DROP_TEMP_TRIGGER}};
    const struct definition *d = s->definition;
    int place = d->temporary ? DATABASE_TEMP
                             : d->schema ? sdb__schema_database(r->schema, d->schema)
                                         : DATABASE_ANY;
    const char *on = d->on;
    const struct table *table = NULL;
    const struct index *index;

    if (s->kind == STATEMENT_DROP_INDEX) {
        index = sdb__schema_index(r->schema, place, d->name);
        table = index ? index->table : NULL;
        on = table ? table->name : NULL;
    } else if (s->kind == STATEMENT_DROP_TRIGGER) {
        const struct trigger *trigger = sdb__schema_trigger(r->schema, place, d->name);

        if (trigger) place = trigger->database;
        on = trigger && fires(r->schema, trigger) ? fires(r->schema, trigger)->name : NULL;
    } else if (s->kind != STATEMENT_CREATE_TABLE && s->kind != STATEMENT_CREATE_VIEW) {
        table = sdb__schema_table(r->schema, place, on ? on : d->name);
    }
    if (table && place == DATABASE_ANY) place = table->database;
    if (place == DATABASE_ANY) place = DATABASE_MAIN;
    if (place == DATABASES_MOST) return true; /* it will fail for that */
    return s->kind == STATEMENT_ALTER_TABLE
               ? ask(r, SDB_ALTER_TABLE, r->schema->names[place], d->name, NULL, d->at)
               : ask(r, (sdb_action)actions[s->kind - STATEMENT_CREATE_TABLE]
                                           [place == DATABASE_TEMP], d->name, on,
                     r->schema->names[place], d->at);
}

/* A word or literal as text; NULL: it has to be worked out. */
static const char *text_of(const struct resolver *r, const struct expr *x)
{
    struct value value, text;
    char *copy;

    if (!x || x->kind == EXPR_NAME) return x ? x->name : NULL;
    if (!sdb__expr_is_literal(x)) return NULL;
    value = sdb__expr_literal(x);
    if (value.type == VALUE_NULL || sdb__value_to_text(r->p->arena, &value, &text) != SDB_OK)
        return NULL;
    copy = sdb__parse_array(r->p, (size_t)text.size + 1, 1);
    if (copy && text.size) memcpy(copy, text.data, text.size);
    return copy;
}

/* Of VACUUM INTO, where a name does not stand for itself. */
static const char *path_of(const struct resolver *r, const struct expr *x)
{
    return x->kind == EXPR_NAME ? NULL : text_of(r, x);
}

static bool ask_statement(const struct resolver *r, const struct statement *s)
{
    switch (s->kind) {
    case STATEMENT_INSERT:
    case STATEMENT_UPDATE:
    case STATEMENT_DELETE: return ask_change(r, s);
    case STATEMENT_BEGIN: return ask(r, SDB_TRANSACTION, "BEGIN", NULL, NULL, 0);
    case STATEMENT_COMMIT: return ask(r, SDB_TRANSACTION, "COMMIT", NULL, NULL, 0);
    case STATEMENT_ROLLBACK: return ask(r, SDB_TRANSACTION, "ROLLBACK", NULL, NULL, 0);
    case STATEMENT_PREPARE: return ask(r, SDB_TRANSACTION, "PREPARE", s->name, NULL, 0);
    case STATEMENT_COMMIT_PREPARED:
        return ask(r, SDB_TRANSACTION, "COMMIT PREPARED", s->name, NULL, 0);
    case STATEMENT_ROLLBACK_PREPARED:
        return ask(r, SDB_TRANSACTION, "ROLLBACK PREPARED", s->name, NULL, 0);
    case STATEMENT_SAVEPOINT: return ask(r, SDB_SAVEPOINT, "BEGIN", s->name, NULL, 0);
    case STATEMENT_RELEASE: return ask(r, SDB_SAVEPOINT, "RELEASE", s->name, NULL, 0);
    case STATEMENT_ROLLBACK_TO: return ask(r, SDB_SAVEPOINT, "ROLLBACK", s->name, NULL, 0);
    case STATEMENT_REINDEX: return ask(r, SDB_REINDEX, s->name, NULL, s->schema, 0);
    case STATEMENT_ANALYZE:
        return ask(r, SDB_ANALYZE, s->definition->name, NULL, s->definition->schema, 0);
    case STATEMENT_VACUUM:
        return ask(r, SDB_PRAGMA, "vacuum", NULL, NULL, 0) &&
               (!s->select ||
                ask(r, SDB_ATTACH, path_of(r, s->select->result.first->expr), NULL, NULL, 0));
    case STATEMENT_PRAGMA:
        return ask(r, SDB_PRAGMA, s->name, text_of(r, s->expr), s->schema, 0);
    case STATEMENT_ATTACH:
    case STATEMENT_DETACH:
        return ask(r, s->kind == STATEMENT_ATTACH ? SDB_ATTACH : SDB_DETACH,
                   text_of(r, s->select->result.first->expr), NULL, NULL, 0);
    case STATEMENT_COPY: return ask(r, SDB_ATTACH, s->copy->path, NULL, NULL, 0);
    default: return s->kind < STATEMENT_CREATE_TABLE || ask_definition(r, s);
    }
}

bool sdb__ask_statement(const struct resolver *r, const struct statement *statement)
{
    return !r->guard || ask_statement(r, statement);
}
