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
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/source_calls.h"

static struct expr *integer_literal(struct parse *p, int value)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_VALUE, .value = value_int(value)};
    return x;
}

/* Whether SQLite would name the database of a column that may not be read. */
static bool shows_database(const struct resolver *r, const char *database)
{
    for (int i = DATABASE_ATTACHED; i < DATABASES_MOST; i++)
        if (r->schema->names[i]) return true;
    return strcmp(database, "main") != 0;
}

/* False: it is ignored, or p has failed. */
static bool ask(const struct resolver *r, sdb_action action, const char *what, const char *detail,
                const char *database, uint32_t at)
{
    const sdb_access access = {action, what, detail, database, r->within};
    sdb_verdict answer = r->guard ? r->guard->fn(r->guard->context, &access) : SDB_ALLOW;

    if (answer == SDB_ALLOW || answer == SDB_IGNORE) return answer == SDB_ALLOW;
    if (r->guard->is_sqlite && answer != SDB_DENY)
        sdb__parse_fail(r->p, SDB_INVALID, at, "authorizer malfunction");
    else if (action == SDB_READ && r->guard->is_sqlite && *detail && shows_database(r, database))
        sdb__parse_fail(r->p, SDB_DENIED, at, "access to %s.%s.%s is prohibited", database, what,
                        detail);
    else if (action == SDB_READ && (*detail || !r->guard->is_sqlite))
        sdb__parse_fail(r->p, SDB_DENIED, at, "access to %s%s%s is prohibited", what,
                        *detail ? "." : "", detail);
    else if (action == SDB_CALL)
        sdb__parse_fail(r->p, r->guard->is_sqlite ? SDB_INVALID : SDB_DENIED, at,
                        "not authorized to use function: %s", detail);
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
static const char *asked_name(const struct resolver *r, const struct source *source)
{
    static const char *const own[][2] = {{"sqlite_schema", "sqlite_master"},
                                         {"sqlite_temp_schema", "sqlite_temp_master"}};
    const struct table *table;

    if (source->with || !source->name) return NULL;
    for (int i = 0; i < 2; i++)
        if (sdb__name_compare(source->name, own[i][0]) == 0) return own[i][1];
    if (source->table) return source->table->name;
    table = schema_use(r->p, r->schema, sdb__resolve_place(r, source), source->name);
    return table ? table->name : source->name;
}

bool sdb__ask_column(const struct resolver *r, const struct source *source, unsigned column,
                     uint32_t at)
{
    const char *name = r->guard ? asked_name(r, source) : NULL;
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

void sdb__ask_rows(const struct resolver *r, struct select *core)
{
    for (struct source *s = r->guard ? core->from.first : NULL; s; s = s->next) {
        const char *name = asked_name(r, s);
        bool asked = false;

        for (unsigned i = 0; i < s->column_count; i++) asked = asked || s->columns[i].asked;
        if (name && !asked)
            (void)ask(r, SDB_READ, name, "", r->guard->is_sqlite ? s->schema : database_of(r, s),
                      s->at);
        if (s->is_ignored)
            *(s->join & JOIN_LEFT ? &s->on : &core->where) = integer_literal(r->p, 0);
    }
}

bool sdb__ask_plain(const struct resolver *r, sdb_action action, const char *detail, uint32_t at)
{
    return ask(r, action, NULL, detail, NULL, at);
}

void sdb__ask_select(const struct resolver *r, sdb_action action, struct select *select)
{
    if (!ask(r, action, NULL, NULL, NULL, select->at)) select->limit = integer_literal(r->p, 0);
}

static const char *text_of(const struct resolver *r, const struct expr *x);

/* pragma_table_info(t) */
void sdb__ask_call_source(const struct resolver *r, struct source *source)
{
    const struct expr *argument = source->args.first ? source->args.first->expr : NULL;

    if (!r->guard ||
        (!sdb__system_tables.function(source->name) && !sdb__system_tables.is_check(source->name)))
        return;
    if (argument && (!r->guard->is_sqlite || argument->kind == EXPR_NAME)) argument = NULL;
    source->is_ignored = !ask(r, SDB_PRAGMA, source->name + strlen("pragma_"), text_of(r, argument),
                              source->schema, source->at);
}

/* ---- what is done ------------------------------------------------------------------------- */

/* The declared name of a column that is set, so that another spelling cannot evade a rule. */
static const char *assigned_name(const struct resolver *r, const struct table *table,
                                 const char *name)
{
    const int column = table ? sdb__table_column(table, name) : -1;

    if (column >= 0) return table->columns[column].name;
    return r->guard->is_sqlite && sdb__name_is_rowid(name) ? "ROWID" : name;
}

/* Leaves those columns that may be set. `table` is NULL if it does not exist. */
static void ask_columns(const struct resolver *r, const struct source *target,
                        const struct table *table, struct items *sets)
{
    struct items left = {0};

    for (struct item *i = sets->first, *next; i && r->p->status == SDB_OK; i = next) {
        next = i->next;
        if (!ask(r, SDB_UPDATE, asked_name(r, target), assigned_name(r, table, i->name),
                 database_of(r, target), target->at))
            continue;
        i->next = NULL;
        left = sdb__parse_append(left, (struct items){i, i, 1});
    }
    *sets = left;
}

/* A change whose foreign key actions are still to be asked for. */
struct cascade {
    struct cascade *next;
    const struct table *table;
    int column; /* that is set, or ROWS_DELETED */
};

enum { ROWS_DELETED = -1 };

/* Appends a change unless it is listed. Returns whether it is new. */
static bool add_cascade(struct parse *p, struct cascade **list, const struct table *table,
                        int column)
{
    for (; *list; list = &(*list)->next)
        if ((*list)->table == table && (*list)->column == column) return false;
    *list = sdb__parse_array(p, 1, sizeof **list);
    if (*list) **list = (struct cascade){NULL, table, column};
    return *list != NULL;
}

static enum action action_of(const struct cascade *change, const struct reference *reference)
{
    bool is_parent_key;

    if (change->column == ROWS_DELETED) return (enum action)reference->actions.on_delete;
    is_parent_key = !reference->target.count && change->table->columns[change->column].is_key;
    for (const struct item *i = reference->target.first; i; i = i->next)
        is_parent_key |= sdb__table_column(change->table, i->name) == change->column;
    return is_parent_key ? (enum action)reference->actions.on_update : ACTION_NONE;
}

/* These can only be denied: to ignore one would violate its constraint. */
static void ask_cascades(const struct resolver *r, struct cascade *list, uint32_t at)
{
    for (const struct cascade *c = list; c && schema_complete(r->p, r->schema); c = c->next)
        for (struct child_key k = {0}; sdb__schema_next_child(r->schema, c->table, &k);) {
            const enum action action = action_of(c, k.reference);
            const bool deletes = action == ACTION_CASCADE && c->column == ROWS_DELETED;

            for (unsigned i = 0; action >= ACTION_CASCADE && i < k.reference->count; i++) {
                const int column = deletes ? ROWS_DELETED : k.reference->columns[i];

                if (add_cascade(r->p, &list, k.table, column))
                    (void)ask(r, deletes ? SDB_DELETE : SDB_UPDATE, k.table->name,
                              deletes ? NULL : k.table->columns[column].name, k.table->schema, at);
            }
        }
}

static void add_assignments(struct parse *p, struct cascade **list, const struct table *table,
                            const struct items *sets)
{
    for (const struct item *i = sets->first; i; i = i->next) {
        int column = sdb__table_column(table, i->name);

        if (column < 0) column = table->rowid;
        if (column >= 0) (void)add_cascade(p, list, table, column);
    }
}

static void ask_foreign_keys(const struct resolver *r, const struct statement *s,
                             const struct table *table)
{
    struct cascade *list = NULL;

    if (s->kind == STATEMENT_DELETE || s->change->conflict == CONFLICT_REPLACE)
        (void)add_cascade(r->p, &list, table, ROWS_DELETED);
    if (s->kind == STATEMENT_UPDATE) add_assignments(r->p, &list, table, &s->change->columns);
    for (const struct upsert *u = s->change->upsert; u; u = u->next)
        add_assignments(r->p, &list, table, &u->sets);
    ask_cascades(r, list, s->change->table->at);
}

static bool ask_change(const struct resolver *r, const struct statement *s)
{
    struct change *change = s->change;
    const struct source *target = change->table;
    const struct table *table = schema_use(r->p, r->schema, sdb__resolve_place(r, target),
                                           target->name);

    for (struct upsert *u = change->upsert; u; u = u->next) ask_columns(r, target, table, &u->sets);
    if (s->kind == STATEMENT_UPDATE) {
        ask_columns(r, target, table, &change->columns);
        if (!change->columns.count && !r->guard->is_sqlite) return false;
    } else if (!ask(r, s->kind == STATEMENT_INSERT ? SDB_INSERT : SDB_DELETE, asked_name(r, target),
                    NULL, database_of(r, target), target->at)) {
        if (s->kind == STATEMENT_INSERT) return false;
        if (!change->where) change->where = integer_literal(r->p, 1); /* deletes row by row */
    }
    if (table && r->guard->is_sqlite && r->schema->sql->pragmas.references)
        ask_foreign_keys(r, s, table);
    return r->p->status == SDB_OK;
}

/* An action that is ignored becomes DO NOTHING. */
static bool ask_merge(const struct resolver *r, const struct change *change)
{
    bool has_action = false;

    for (struct merge_clause *c = change->merge; c && r->p->status == SDB_OK; c = c->next) {
        if (c->action && !ask_change(r, c->action)) c->action = NULL;
        has_action |= c->action != NULL;
    }
    return has_action && r->p->status == SDB_OK;
}

/* The object of a CREATE, DROP or ALTER, with its declared names if it exists. */
struct ddl_object {
    const char *name, *on;
    const struct table *table; /* itself, or the one that it is on; NULL: there is none yet */
    int place;
};

static struct ddl_object find_ddl_object(const struct schema *schema, const struct statement *s)
{
    const struct definition *d = s->definition;
    struct ddl_object o = {d->name, d->on, NULL,
                           d->temporary ? DATABASE_TEMP : sdb__schema_database(schema, d->schema)};
    bool is_table = false;

    if (o.place == DATABASES_MOST) return o;
    if (s->kind == STATEMENT_DROP_INDEX) {
        const struct index *index = sdb__schema_index(schema, o.place, d->name);

        if (index) o = (struct ddl_object){index->name, NULL, index->table, o.place};
    } else if (s->kind == STATEMENT_DROP_TRIGGER) {
        const struct trigger *t = sdb__schema_trigger(schema, o.place, d->name);

        if (t) o = (struct ddl_object){t->name, "", t->table, t->database};
    } else if (s->kind != STATEMENT_CREATE_TABLE && s->kind != STATEMENT_CREATE_VIEW) {
        is_table = !d->on;
        o.table = is_table ? sdb__schema_table(schema, o.place, d->name)
                           : sdb__schema_fires(schema, o.place, d);
    }
    if (o.table) *(is_table ? &o.name : &o.on) = o.table->name;
    if (o.place == DATABASE_ANY) o.place = o.table ? o.table->database : DATABASE_MAIN;
    return o;
}

/* A table takes its rows and triggers with it. */
static bool ask_dropped_table(const struct resolver *r, const struct table *table, uint32_t at)
{
    if (!ask(r, SDB_DELETE, table->name, NULL, table->schema, at)) return false;
    for (const struct trigger *t = table->triggers; t; t = t->next)
        (void)ask(r, t->database == DATABASE_TEMP ? SDB_DROP_TEMP_TRIGGER : SDB_DROP_TRIGGER,
                  t->name, table->name, r->schema->names[t->database], at);
    if (r->schema->sql->pragmas.references)
        ask_cascades(r, &(struct cascade){NULL, table, ROWS_DELETED}, at);
    return r->p->status == SDB_OK;
}

static bool ask_definition_like_sqlite(const struct resolver *r, const struct statement *s,
                                       sdb_action action, struct ddl_object o)
{
    const struct definition *d = s->definition;
    const char *database = r->schema->names[o.place];
    const bool drops = s->kind >= STATEMENT_DROP_TABLE, drops_table = drops && !o.on;
    const struct method_spec *module = s->kind == STATEMENT_CREATE_TABLE ? d->method : NULL;

    if (drops_table && !o.table) return true; /* there is nothing to drop */
    if (drops_table) module = o.table->spec;
    if (module && !module->is_engine) {
        action = drops ? SDB_DROP_VTABLE : SDB_CREATE_VTABLE;
        o.on = module->name;
    }
    return ask(r, drops ? SDB_DELETE : SDB_INSERT,
               o.place == DATABASE_TEMP ? "sqlite_temp_master" : "sqlite_master", NULL, database,
               d->at) &&
           ask(r, action, o.name, o.on, database, d->at) &&
           (!drops_table || ask_dropped_table(r, o.table, d->at));
}

static bool ask_definition(const struct resolver *r, const struct statement *s)
{
    static const uint8_t actions[][2] = {
        {SDB_CREATE_TABLE, SDB_CREATE_TEMP_TABLE}, {SDB_CREATE_INDEX, SDB_CREATE_TEMP_INDEX},
        {SDB_CREATE_VIEW, SDB_CREATE_TEMP_VIEW}, {SDB_CREATE_TRIGGER, SDB_CREATE_TEMP_TRIGGER},
        {SDB_DROP_TABLE, SDB_DROP_TEMP_TABLE}, {SDB_DROP_INDEX, SDB_DROP_TEMP_INDEX},
        {SDB_DROP_VIEW, SDB_DROP_TEMP_VIEW}, {SDB_DROP_TRIGGER, SDB_DROP_TEMP_TRIGGER}};
    const struct definition *d = s->definition;
    const struct ddl_object o = find_ddl_object(r->schema, s);
    sdb_action action;

    if (o.place == DATABASES_MOST) return true; /* it will fail for that */
    if (s->kind == STATEMENT_ALTER_TABLE) {
        const bool names_column = r->guard->is_sqlite && d->alter == ALTER_LAYOUT && !d->to;

        return ask(r, SDB_ALTER_TABLE, r->schema->names[o.place], o.name,
                   names_column ? d->old : NULL, d->at);
    }
    action = (sdb_action)actions[s->kind - STATEMENT_CREATE_TABLE][o.place == DATABASE_TEMP];
    return r->guard->is_sqlite ? ask_definition_like_sqlite(r, s, action, o)
                               : ask(r, action, o.name, o.on, r->schema->names[o.place], d->at);
}

struct ignored_object {
    struct ignored_object *next;
    int database;
    uint32_t id;
};

bool sdb__ask_has_ignored(const struct statement *statement, int database, uint32_t id)
{
    for (const struct ignored_object *i = statement->ignored; i; i = i->next)
        if (i->database == database && i->id == id) return true;
    return false;
}

static void ask_object(const struct resolver *r, sdb_action action, const char *name, int database,
                       uint32_t id)
{
    struct ignored_object *ignored;

    if (r->p->status != SDB_OK || ask(r, action, name, NULL, r->schema->names[database], 0)) return;
    ignored = sdb__parse_array(r->p, 1, sizeof *ignored);
    if (!ignored) return;
    *ignored = (struct ignored_object){r->p->statement->ignored, database, id};
    r->p->statement->ignored = ignored;
}

static bool ask_reindex(const struct resolver *r, const struct statement *s)
{
    if (!r->guard->is_sqlite) return ask(r, SDB_REINDEX, s->name, NULL, s->schema, 0);
    if (!schema_complete(r->p, r->schema)) return false;
    for (const struct table *t = r->schema->tables; t; t = t->next)
        for (const struct index *i = t->indexes; i; i = i->next)
            if (sdb__reindex_selects(r->schema->sql, s, i))
                ask_object(r, SDB_REINDEX, i->name, t->database, i->id);
    return r->p->status == SDB_OK;
}

static bool ask_analyze(const struct resolver *r, const struct definition *d)
{
    int place = d->schema ? DATABASES_MOST : sdb__schema_database(r->schema, d->name);
    const struct index *index;
    const struct table *t;

    if (!r->guard->is_sqlite) return ask(r, SDB_ANALYZE, d->name, NULL, d->schema, 0);
    if (place != DATABASES_MOST) { /* one database, or all */
        for (t = r->schema->tables; t; t = t->next)
            if ((place == DATABASE_ANY ? t->database != DATABASE_TEMP : t->database == place) &&
                !t->is_view && !t->spec && strncmp(t->name, "sqlite_", 7) != 0)
                ask_object(r, SDB_ANALYZE, t->name, t->database, t->id);
        return r->p->status == SDB_OK;
    }
    place = sdb__schema_database(r->schema, d->schema);
    if (place == DATABASES_MOST) return true; /* it will fail for that */
    index = sdb__schema_index(r->schema, place, d->name);
    t = index ? index->table : sdb__schema_table(r->schema, place, d->name);
    return ask(r, SDB_ANALYZE, t ? t->name : d->name, NULL, t ? t->schema : d->schema, 0);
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
    case STATEMENT_SELECT: /* any other query is asked for when it is resolved */
        if (s->select->values && r->guard->is_sqlite) sdb__ask_select(r, SDB_SELECT, s->select);
        return r->p->status == SDB_OK;
    case STATEMENT_INSERT:
    case STATEMENT_UPDATE:
    case STATEMENT_DELETE: return s->change->merge ? ask_merge(r, s->change) : ask_change(r, s);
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
    case STATEMENT_REINDEX: return ask_reindex(r, s);
    case STATEMENT_ANALYZE: return ask_analyze(r, s->definition);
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
    if (statement->kind >= STATEMENT_INSERT && statement->kind <= STATEMENT_DELETE) {
        sdb__use_check_target(r, statement->change->table);
        if (r->p->status != SDB_OK) return false;
    }
    return !r->guard || ask_statement(r, statement);
}

static const char *part_collation(const struct table *table, const struct part *part)
{
    if (part->collation_text) return part->collation_text;
    return part->column >= 0 ? column_collation(&table->columns[part->column]) : "BINARY";
}

bool sdb__reindex_selects(const struct sdb_sql *sql, const struct statement *s,
                          const struct index *index)
{
    const struct table *table = index->table;

    if (!s->name)
        return table->database == DATABASE_MAIN || !sql->databases[table->database].is_readonly;
    if (s->schema && sdb__name_compare(s->schema, table->schema) != 0) return false;
    if (!s->schema && index->has_expressions && sdb__name_compare(s->name, "expressions") == 0)
        return table->database == DATABASE_MAIN || !sql->databases[table->database].is_readonly;
    for (unsigned i = 0; i < index->count; i++)
        if (sdb__name_compare(s->name, part_collation(table, &index->parts[i])) == 0) return true;
    return sdb__name_compare(s->name, index->name) == 0 ||
           sdb__name_compare(s->name, table->name) == 0;
}
