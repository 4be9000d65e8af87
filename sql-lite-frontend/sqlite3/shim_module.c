/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_module.c: the modules of a connection (sqlite3_create_module and the related calls).
 *
 * The connection keeps its own list of them, because sqlite3_deserialize replaces its sdb_sql and
 * sqlite3_drop_modules needs their names.
 */
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim_vtab.h"

enum { FUNCTION_ARGS_MAX = 1000 };

static void unreference(void *context)
{
    struct shim_module *module = context;

    if (--module->references) return;
    if (module->done) module->done(module->context);
    free(module);
}

static sdb_status register_on(sdb_sql *sql, struct shim_module *module)
{
    sdb_module adapter = {.size = sizeof adapter, .name = module->name, .context = module,
                          .done = unreference};

    shim_vtab_fill(module->methods, &adapter);
    module->references++;
    return sdb_module_register(sql, &adapter);
}

/* Returns the link that points to the module, or the one that ends the list. */
static struct shim_module **find(sqlite3 *db, const char *name)
{
    struct shim_module **at = &db->modules;

    while (*at && sqlite3_stricmp((*at)->name, name) != 0) at = &(*at)->next;
    return at;
}

bool shim_has_module(sqlite3 *db, const char *name)
{
    const struct shim_module *module = *find(db, name);

    return module && module->methods;
}

static void unlink_module(struct shim_module **at)
{
    struct shim_module *module = *at;

    *at = module->next;
    unreference(module);
}

void shim_free_modules(sqlite3 *db)
{
    while (db->modules) unlink_module(&db->modules);
}

static int add(sqlite3 *db, const char *name, const sqlite3_module *methods, void *context,
               sqlite3_free_fn done)
{
    struct shim_module *module = shim_new(sizeof *module + strlen(name) + 1), **replaced;
    sdb_status status;

    if (!module) {
        if (done) done(context);
        return shim_note(db, SDB_NOMEM);
    }
    *module = (struct shim_module){.db = db, .methods = methods, .context = context, .done = done,
                                   .references = 1};
    memcpy(module->name, name, strlen(name) + 1);
    status = register_on(db->sql, module);
    if (status != SDB_OK) {
        unreference(module);
        return shim_note(db, status);
    }
    replaced = find(db, module->name);
    if (*replaced) unlink_module(replaced);
    module->next = db->modules;
    db->modules = module;
    return shim_note(db, SDB_OK);
}

/* SQLite lets a program drop these too. */
static const char *const builtins[] = {"fts3", "fts4", "fts4aux", "fts3tokenize",
                                       "fts5", "fts5vocab", "rtree", "rtree_i32", "dbstat", NULL};

static bool is_listed(const char *const *names, const char *name)
{
    while (names && *names && sqlite3_stricmp(*names, name) != 0) names++;
    return names && *names;
}

static int drop(sqlite3 *db, const char *name)
{
    struct shim_module **at;

    if (is_listed(builtins, name)) return add(db, name, NULL, NULL, NULL);
    sdb_module_unregister(db->sql, name);
    at = find(db, name);
    if (*at) unlink_module(at);
    return shim_note(db, SDB_OK);
}

int sqlite3_create_module_v2(sqlite3 *db, const char *name, const void *module, void *context,
                             sqlite3_free_fn done)
{
    int code;

    if (shim_refuses(db) || !db->sql || !name) {
        if (done) done(context);
        return SQLITE_MISUSE;
    }
    shim_lock(db);
    code = module ? add(db, name, module, context, done) : drop(db, name);
    shim_unlock(db);
    return code;
}

int sqlite3_create_module(sqlite3 *db, const char *name, const sqlite3_module *module,
                          void *context)
{
    return sqlite3_create_module_v2(db, name, module, context, NULL);
}

int sqlite3_drop_modules(sqlite3 *db, const char **keep)
{
    struct shim_module **at;
    int code = SQLITE_OK;

    if (shim_refuses(db) || !db->sql) return SQLITE_MISUSE;
    shim_lock(db);
    for (at = &db->modules; *at;) {
        if (is_listed(keep, (*at)->name) || is_listed(builtins, (*at)->name)) {
            at = &(*at)->next;
            continue;
        }
        sdb_module_unregister(db->sql, (*at)->name);
        unlink_module(at);
    }
    for (const char *const *name = builtins; *name && code == SQLITE_OK; name++)
        if (!is_listed(keep, *name)) code = drop(db, *name);
    shim_unlock(db);
    return code;
}

/* ---- closing ------------------------------------------------------------------------------ */

static bool has_only_module_statements(const sqlite3 *db)
{
    const sqlite3_stmt *s = db->stmts;

    while (s && s->is_of_module) s = s->next;
    return db->stmts && !s;
}

/*
 * A table that has written stays connected until the transaction ends. If only statements of
 * tables keep the connection open, the rollback that closing would do is therefore done now.
 */
void shim_disconnect_tables(sqlite3 *db)
{
    if (!db->sql || !db->stmts) return;
    db->module_calls++; /* so that finalizing the last statement does not free the connection */
    sdb_module_close_tables(db->sql);
    if (sdb_sql_txn(db->sql) && has_only_module_statements(db) && !db->blobs && !db->backups) {
        (void)shim_run_internal(db, NULL, "ROLLBACK");
        sdb_module_close_tables(db->sql);
    }
    db->module_calls--;
}

/* ---- sqlite3_overload_function ------------------------------------------------------------ */

static void fail_outside_table(sqlite3_context *context, int count, sqlite3_value **args)
{
    char message[400];

    (void)count;
    (void)args;
    (void)sqlite3_snprintf(sizeof message, message,
                           "unable to use function %s in the requested context",
                           (const char *)sqlite3_user_data(context));
    sqlite3_result_error(context, message, -1);
}

/* SQLITE_OK: SQL can call the function already. SQLITE_ERROR: it cannot. */
static int probe_function(sqlite3 *db, const char *name, int args)
{
    sqlite3_str *list = sqlite3_str_new(NULL);
    sqlite3_stmt *stmt = NULL;
    int code;

    for (int i = 0; i < (args < 0 ? 1 : args); i++) sqlite3_str_appendall(list, i ? ",?" : "?");
    code = sqlite3_str_errcode(list);
    if (code == SQLITE_OK)
        code = shim_prepare_internal(db, &stmt, "SELECT \"%w\"(%s)", name, sqlite3_str_value(list));
    (void)sqlite3_finalize(stmt);
    sqlite3_free(sqlite3_str_finish(list));
    return code;
}

int sqlite3_overload_function(sqlite3 *db, const char *name, int args)
{
    char *copy;
    int code;

    if (shim_refuses(db) || !db->sql || !name || args < -1 || args > FUNCTION_ARGS_MAX)
        return SQLITE_MISUSE;
    code = probe_function(db, name, args);
    if (code != SQLITE_ERROR) return code;
    copy = sqlite3_mprintf("%s", name);
    if (!copy) return SQLITE_NOMEM;
    return sqlite3_create_function_v2(db, name, args, SQLITE_UTF8, copy, fail_outside_table, NULL,
                                      NULL, sqlite3_free);
}

/* ---- statements that must not use virtual tables -------------------------------------------- */

/* An authorizer that lists the tables in use, each as its database or "", and its name. */
static int list_used_table(void *list, int action, const char *table, const char *column,
                           const char *schema, const char *within)
{
    (void)column;
    (void)within;
    if (action != SDB_READ && action != SDB_INSERT && action != SDB_UPDATE && action != SDB_DELETE)
        return SDB_ALLOW;
    if (!table || sqlite3_strnicmp(table, "sqlite_", 7) == 0) return SDB_ALLOW;
    if (!schema) schema = "";
    sqlite3_str_append(list, schema, (int)strlen(schema) + 1);
    sqlite3_str_append(list, table, (int)strlen(table) + 1);
    return SDB_ALLOW;
}

/* Without a database, it fails if a table of that name is virtual in any. */
static int refuse_if_virtual(sqlite3 *db, const char *schema, const char *table)
{
    sqlite3_int64 is_ordinary;
    const int code = shim_run_internal(
        db, &is_ordinary, "SELECT type <> 'virtual' FROM pragma_table_list(%Q) "
        "WHERE %Q COLLATE NOCASE IN ('', schema) ORDER BY 1", table, schema);

    if (code != SQLITE_OK || is_ordinary) return code;
    return shim_failf(db, SQLITE_ERROR, "no such table: %s", table);
}

/* Prepares the statement once only to learn its tables, including those of views and triggers. */
int shim_refuse_virtual_tables(sqlite3 *db, const char *text, int size, unsigned flags)
{
    int (*authorize)(void *, int, const char *, const char *, const char *, const char *) =
        db->authorize;
    void *context = db->authorize_context;
    sqlite3_str *list = sqlite3_str_new(NULL);
    sqlite3_stmt *trial;
    int code;

    db->authorize = list_used_table;
    db->authorize_context = list;
    shim_watch(db, db->sql);
    code = sqlite3_prepare_v3(db, text, size, flags & ~(unsigned)SQLITE_PREPARE_NO_VTAB, &trial,
                              NULL);
    (void)sqlite3_finalize(trial);
    db->authorize = authorize;
    db->authorize_context = context;
    shim_watch(db, db->sql);
    if (code == SQLITE_OK && sqlite3_str_errcode(list)) code = shim_note(db, SDB_NOMEM);
    for (int at = 0; code == SQLITE_OK && at < sqlite3_str_length(list);) {
        const char *schema = sqlite3_str_value(list) + at, *table = shim_behind(schema);

        code = refuse_if_virtual(db, schema, table);
        at += (int)(shim_behind(table) - schema);
    }
    sqlite3_free(sqlite3_str_finish(list));
    return code;
}
