/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rename.c: views and triggers that name what ALTER TABLE renames, or drops.
 *
 * Idea: which names mean the table, or its column, is known to whoever resolves them. So each view
 *   is resolved, and for each trigger a statement is planned that fires it, while somebody watches
 *   where the name stands (resolve.h). All that is done before the first definition is changed, for
 *   the schema has to be the old one.
 * One that names what is not there stands in the way, as in SQLite: the new name might give it a
 *   meaning that nobody intended. With PRAGMA writable_schema it is left as it is.
 * Once all are written, each that was good before has to be good still: a name may have reached a
 *   view by way of another one, or of a join by columns of one name.
 */
#include "sql-lite-frontend/ddl/rename.h"

#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/method/instance.h"

struct watcher {
    struct watching watching;
    struct renaming *r;
};

static void found(struct watching *watching, uint32_t at)
{
    struct renaming *r = ((struct watcher *)watching)->r;

    if (r->status == SDB_OK && !r->is_alone) r->status = sdb__rename_note(r, at);
}

/* A column that can be set; "": there is none. */
static const char *column_of(struct sdb_stmt *stmt, const struct table *table)
{
    unsigned i = 0;

    if (table->is_view) {
        const struct fact *facts = sdb__catalog_view(&stmt->parse, stmt->sql->schema, table, &i);

        return i ? facts->name : "";
    }
    while (table->columns[i].generated) i++;
    return table->columns[i].name;
}

sdb_status sdb__rename_check_plan(struct sdb_stmt *stmt, const struct table *table,
                                  const struct trigger *trigger)
{
    static const char *const words[] = {
        [STATEMENT_INSERT] = "INSERT INTO ", [STATEMENT_UPDATE] = "UPDATE ",
        [STATEMENT_DELETE] = "DELETE FROM "};
    const char *column = trigger && trigger->event == STATEMENT_UPDATE ? column_of(stmt, table)
                                                                       : NULL;
    struct sql_text t = {.allocator = stmt->run.allocator};

    TRY(stmt->parse.status);
    sdb__text_add(&t, trigger ? words[trigger->event] : "SELECT * FROM ");
    sdb__text_table(&t, table);
    if (trigger && trigger->event == STATEMENT_INSERT) sdb__text_add(&t, " DEFAULT VALUES");
    if (column) {
        sdb__text_add(&t, " SET ");
        sdb__text_name(&t, column);
        sdb__text_add(&t, " = NULL");
    }
    return sdb__nested_judge(stmt->sql, &t, trigger);
}

/* Is a view or trigger of this database in the way, after what was seen of it? */
static bool is_in_the_way(const struct watcher *w, int database)
{
    const struct renaming *r = w->r;

    return w->watching.has_missed && !r->is_alone && !r->stmt->sql->pragmas.bears_mistakes &&
           (database == r->table->database || database == DATABASE_TEMP);
}

static sdb_status add(struct watcher *w, struct renamed ***last, struct renamed user,
                      const char *text, bool was_good)
{
    struct renaming *r = w->r;
    struct renamed *to = sdb__arena_alloc(&r->stmt->arena, sizeof *to);
    unsigned named = sdb__rename_count(r, text, r->old);
    /* of one that is not good nobody knows what the rest of it means */
    bool may_mean = !was_good && named > r->count && sdb__rename_count(r, text, r->table->name);

    if (!to) return SDB_NOMEM;
    TRY(r->status);
    *to = user;
    to->is_judged = was_good && !w->watching.is_unsure && !r->is_alone && (r->new || named);
    w->watching.is_unsure = w->watching.has_missed = false;
    if ((r->count && !r->new) ||
        (may_mean && !r->is_alone && !r->stmt->sql->pragmas.bears_mistakes))
        return sdb__rename_refuse(user.kind, user.name, r->old);
    if (r->count) TRY(sdb__rename_write(r, text, &to->text));
    **last = to;
    *last = &to->next;
    return SDB_OK;
}

static sdb_status look_at_view(struct renaming *r, struct watcher *w, const struct table *view,
                               struct renamed ***last)
{
    struct parse own;
    struct resolver resolver = {.p = &own, .schema = r->stmt->sql->schema, .watch = &w->watching,
                                .only = resolver_only(view->database), .within = view->name};
    size_t size;

    TRY(sdb__parse_statement(&r->stmt->arena, view->text, strlen(view->text), &own, &size));
    sdb__resolve_select(&resolver, own.statement->definition->select, NULL, NULL);
    if (own.status == SDB_NOMEM) return SDB_NOMEM;
    if (own.status != SDB_OK && is_in_the_way(w, view->database))
        return sdb__status_add(own.status, "error in view %s", view->name);
    if (own.status != SDB_OK && r->stmt->sql->pragmas.bears_mistakes) r->count = 0;
    return add(w, last,
               (struct renamed){.database = view->database, .id = view->id, .kind = "view",
                                .name = view->name, .table = view->name,
                                .table_database = view->database},
               view->text, own.status == SDB_OK);
}

static sdb_status look_at_trigger(struct renaming *r, struct watcher *w, const struct table *table,
                                  const struct trigger *trigger, struct renamed ***last)
{
    bool own = table == r->table;
    sdb_status status;

    r->stmt->sql->watching = &w->watching;
    status = sdb__rename_check_plan(r->stmt, table, trigger);
    r->stmt->sql->watching = NULL;
    if (status == SDB_NOMEM) return status;
    if (status != SDB_OK && is_in_the_way(w, trigger->database)) return status;
    if (status != SDB_OK && r->stmt->sql->pragmas.bears_mistakes) r->count = 0;
    if (own && r->of_table) TRY(sdb__rename_note_behind(r, trigger->text, "ON"));
    for (const struct item *i = trigger->columns.first; own && !r->of_table && i; i = i->next)
        if (r->new && sdb__name_compare(i->name, r->old) == 0) TRY(sdb__rename_note(r, i->at));
    return add(w, last,
               (struct renamed){.database = trigger->database, .id = trigger->id,
                                .kind = "trigger", .name = trigger->name,
                                .table_database = table->database,
                                .table = own && r->of_table ? r->new : table->name},
               trigger->text, status == SDB_OK);
}

sdb_status sdb__rename_users(struct renaming *r, struct renamed **out)
{
    struct watcher w = {{.table = r->table, .is_dropped = !r->new, .found = found}, r};

    w.watching.column = r->of_table ? ROWID - 1 : sdb__table_column(r->table, r->old);
    w.watching.new_name = r->of_table ? NULL : r->new;
    *out = NULL;
    for (const struct table *t = r->stmt->sql->schema->tables; t; t = t->next) {
        if (t->is_view) TRY(look_at_view(r, &w, t, &out));
        for (const struct trigger *i = t->triggers; i; i = i->next)
            TRY(look_at_trigger(r, &w, t, i, &out));
    }
    return SDB_OK;
}

sdb_status sdb__rename_users_write(struct renaming *r, const struct renamed *list)
{
    for (const struct renamed *u = list; u; u = u->next) {
        struct entry entry = {u->id, u->kind, u->name, u->table, NULL, u->text, false};

        TRY(sdb__ddl_qualify_target(r->stmt, u->database, u->table_database, &entry.table));
        if (u->text)
            TRY(sdb__schema_put(r->stmt->sql->databases[u->database].db,
                                r->stmt->run.txns[u->database], &entry));
    }
    /* Checking a view opens the table by its new name, so the method must know that first. */
    if (r->table->spec && r->of_table) TRY(sdb__method_rename(r->stmt, r->table, r->new));
    TRY(sdb__session_schema(r->stmt->sql, r->stmt->run.txns)); /* it has to be readable, too */
    for (const struct renamed *u = list; u; u = u->next) {
        const struct schema *schema = r->stmt->sql->schema;
        const struct table *table = sdb__schema_table(schema, u->table_database, u->table);
        const struct trigger *trigger =
            strcmp(u->kind, "view") ? sdb__schema_trigger(schema, u->database, u->name) : NULL;
        sdb_status status = u->is_judged ? sdb__rename_check_plan(r->stmt, table, trigger) : SDB_OK;

        if (status == SDB_INVALID && !trigger) /* which has said its name */
            return sdb__status_add(status, "error in view %s", u->name);
        TRY(status);
    }
    return SDB_OK;
}
