/* SPDX-License-Identifier: Apache-2.0 */
/* shim_hook.c: hooks, the metadata of columns, and the state of transactions and statements. */
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

/* ---- hooks -------------------------------------------------------------------------------- */

static void tell_row(void *context, sdb_action action, const char *database, const char *table,
                     int64_t row)
{
    const sqlite3 *db = context;

    db->updated(db->updated_context, (int)action, database, table, row);
}

void shim_hook(sqlite3 *db, sdb_sql *sql)
{
    if (!sql) return; /* the open has failed */
    sdb_sql_on_row(sql, db->updated ? tell_row : NULL, db);
    sdb_sql_on_commit(sql, db->commits, db->commits_context);
    sdb_sql_on_rollback(sql, db->rolled_back, db->rolled_back_context);
}

void *sqlite3_update_hook(sqlite3 *db,
                          void (*fn)(void *, int, const char *, const char *, sqlite3_int64),
                          void *context)
{
    void *before;

    shim_lock(db);
    before = db->updated_context;
    db->updated = fn;
    db->updated_context = context;
    shim_hook(db, db->sql);
    shim_unlock(db);
    return before;
}

void *sqlite3_commit_hook(sqlite3 *db, int (*fn)(void *), void *context)
{
    void *before;

    shim_lock(db);
    before = db->commits_context;
    db->commits = fn;
    db->commits_context = context;
    shim_hook(db, db->sql);
    shim_unlock(db);
    return before;
}

void *sqlite3_rollback_hook(sqlite3 *db, void (*fn)(void *), void *context)
{
    void *before;

    shim_lock(db);
    before = db->rolled_back_context;
    db->rolled_back = fn;
    db->rolled_back_context = context;
    shim_hook(db, db->sql);
    shim_unlock(db);
    return before;
}

void *sqlite3_profile(sqlite3 *db, void (*fn)(void *, const char *, sqlite3_uint64), void *context)
{
    void *before;

    shim_lock(db);
    before = db->profile_context;
    db->profile = fn;
    db->profile_context = context;
    shim_changed(db);
    shim_unlock(db);
    return before;
}

/* Asked for collations that are not there yet, while a statement is prepared. */
int sqlite3_collation_needed(sqlite3 *db, void *context,
                             void (*fn)(void *, sqlite3 *, int, const char *))
{
    shim_lock(db);
    db->needed = fn;
    db->needed16 = NULL;
    db->needed_context = context;
    shim_unlock(db);
    return SQLITE_OK;
}

int sqlite3_collation_needed16(sqlite3 *db, void *context,
                               void (*fn)(void *, sqlite3 *, int, const void *))
{
    shim_lock(db);
    db->needed = NULL;
    db->needed16 = fn;
    db->needed_context = context;
    shim_unlock(db);
    return SQLITE_OK;
}

/* ---- the WAL hook, which follows a statement that has committed ---------------------------- */

enum { WAL_DATABASES_MAX = 32, WAL_PAGE_BYTES = 4096 };

/* What db->wal_context points to while there is a hook. */
struct wal_hook {
    int (*fn)(void *, sqlite3 *, const char *, int);
    void *context;
    /* By database: its last commit before the statement, and its log's pages if it has another. */
    uint64_t commits[WAL_DATABASES_MAX];
    int pages[WAL_DATABASES_MAX];
};

void *sqlite3_wal_hook(sqlite3 *db, int (*fn)(void *, sqlite3 *, const char *, int), void *context)
{
    struct wal_hook *old, *hook = fn ? shim_new(sizeof *hook) : NULL;
    void *before;

    if (hook) *hook = (struct wal_hook){.fn = fn, .context = context};
    shim_lock(db);
    if (fn && !hook) (void)shim_note(db, SDB_NOMEM);
    old = db->wal_context;
    db->wal_context = hook;
    shim_changed(db);
    shim_unlock(db);
    before = old ? old->context : NULL;
    free(old);
    return before;
}

/* Looks at the files whose write lock the connection holds, so that any commit is its own. */
void shim_wal_note_commits(const sqlite3 *db, bool is_after)
{
    struct wal_hook *hook = db->wal_context;
    sdb_db *handle;

    for (unsigned i = 0; hook && i < WAL_DATABASES_MAX && sdb_sql_database(db->sql, i, &handle);
         i++) {
        const struct hold *hold = shim_find_hold(db, handle);
        sdb_stats stats = {.size = sizeof stats};

        if (!hold || !hold->writes || !hold->database->file || sdb_stat(handle, &stats) != SDB_OK)
            continue;
        if (is_after && stats.commit_sequence != hook->commits[i])
            hook->pages[i] = (int)(stats.log_bytes / WAL_PAGE_BYTES % INT32_MAX) + 1;
        hook->commits[i] = stats.commit_sequence;
    }
}

/* The hook may run statements, and replace itself. Its error does not undo the commit. */
void shim_wal_call_hook(sqlite3_stmt *s)
{
    sqlite3 *db = s->db;

    for (unsigned i = 0; db->wal_context && i < WAL_DATABASES_MAX; i++) {
        struct wal_hook *hook = db->wal_context;
        const int pages = hook->pages[i];
        const char *schema = pages ? sqlite3_db_name(db, (int)i) : NULL;

        hook->pages[i] = 0;
        if (schema && s->code == SQLITE_OK) s->code = hook->fn(hook->context, db, schema, pages);
    }
    shim_note_ok(db);
    if (s->code == SQLITE_OK) return;
    sdb_stmt_reset(s->stmt);
    s->has_row = false;
    (void)shim_fail(db, s->code, sqlite3_errstr(s->code));
}

/* ---- where columns come from -------------------------------------------------------------- */

static sdb_origin origin_of(const sqlite3_stmt *stmt, int column)
{
    return stmt ? sdb_stmt_sqlite_origin(stmt->stmt, (unsigned)column) : (sdb_origin){0};
}

const char *sqlite3_column_database_name(sqlite3_stmt *stmt, int column)
{
    return origin_of(stmt, column).database;
}

const char *sqlite3_column_table_name(sqlite3_stmt *stmt, int column)
{
    return origin_of(stmt, column).table;
}

const char *sqlite3_column_origin_name(sqlite3_stmt *stmt, int column)
{
    return origin_of(stmt, column).column;
}

int sqlite3_table_column_metadata(sqlite3 *db, const char *schema, const char *table,
                                  const char *column, const char **type, const char **collation,
                                  int *not_null, int *key, int *counts)
{
    sdb_column_facts facts = {.size = sizeof facts};
    sdb_status status;
    int code;

    if (shim_refuses(db) || !db->sql || !table) return SQLITE_MISUSE;
    shim_lock(db);
    status = sdb_sql_describe(db->sql, schema, table, column, &facts);
    code = status == SDB_NOTFOUND
               ? shim_failf(db, SQLITE_ERROR, "no such table column: %s.%s", table, column)
               : shim_note(db, status);
    shim_unlock(db);
    if (type) *type = facts.type;
    if (collation) *collation = facts.collation;
    if (not_null) *not_null = facts.not_null;
    if (key) *key = facts.primary_key;
    if (counts) *counts = facts.autoincrement;
    return code;
}

/* ---- the transaction ---------------------------------------------------------------------- */

int sqlite3_txn_state(sqlite3 *db, const char *schema)
{
    enum { NONE, READING, WRITING };
    const struct database *d;
    int state = -1;

    if (!db || !db->sql) return state;
    shim_lock(db);
    d = shim_database_named(db, schema);
    if (d || sqlite3_db_readonly(db, schema) >= 0)
        state = d && (sdb_sql_txn(db->sql) || db->blobs || shim_is_reading(db)) ? READING : NONE;
    for (const struct hold *hold = db->holds; hold; hold = hold->next)
        if (hold->writes && (!schema || hold->database == d)) state = WRITING;
    shim_unlock(db);
    return state;
}

/* Only runs are counted. EXPLAIN ANALYZE has sdb's other counters. */
int sqlite3_stmt_status(sqlite3_stmt *stmt, int what, int reset)
{
    enum { STATUS_RUN = 6 };
    const int count = stmt && what == STATUS_RUN ? stmt->runs : 0;

    if (count && reset) stmt->runs = 0;
    return count;
}
