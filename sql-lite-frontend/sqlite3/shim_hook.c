/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_hook.c: what a program is told of, where columns come from, and what others bring with them:
 * extensions, which sdb does not take.
 */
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

/* ---- where columns come from -------------------------------------------------------------- */

static sdb_origin origin_of(const sqlite3_stmt *stmt, int column)
{
    return stmt && column >= 0 ? sdb_stmt_origin(stmt->stmt, (unsigned)column) : (sdb_origin){0};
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

static int read_autoincrement(sqlite3 *db, const sdb_origin *of, int *out)
{
    sqlite3_stmt *stmt;
    int code = shim_prepare_internal(db, &stmt, "SELECT sql FROM \"%w\".sqlite_schema WHERE "
                                     "type = 'table' AND name = %Q", of->database, of->table);
    const char *text = NULL;

    if (code != SQLITE_OK) return code;
    if (sqlite3_step(stmt) == SQLITE_ROW) text = (const char *)sqlite3_column_text(stmt, 0);
    *out = text && sqlite3_strlike("%AUTOINCREMENT%", text, 0) == 0;
    return sqlite3_finalize(stmt);
}

/* What PRAGMA table_xinfo says of a column: whether it is NOT NULL, and of the primary key. */
static int read_rules(sqlite3 *db, const sdb_origin *of, int *not_null, int *key, int *counts)
{
    enum { NAME = 1, NOT_NULL = 3, KEY = 5 };
    sqlite3_stmt *stmt;
    bool is_key = false;
    int code = shim_prepare_internal(db, &stmt, "PRAGMA \"%w\".table_xinfo(%Q)", of->database,
                                     of->table);

    if (code != SQLITE_OK) return code;
    while (sqlite3_step(stmt) == SQLITE_ROW) {
        if (sqlite3_stricmp((const char *)sqlite3_column_text(stmt, NAME), of->column) != 0)
            continue;
        is_key = sqlite3_column_int(stmt, KEY) > 0;
        if (not_null) *not_null = sqlite3_column_int(stmt, NOT_NULL);
        if (key) *key = is_key;
    }
    code = sqlite3_finalize(stmt);
    return code == SQLITE_OK && is_key && counts ? read_autoincrement(db, of, counts) : code;
}

int sqlite3_table_column_metadata(sqlite3 *db, const char *schema, const char *table,
                                  const char *column, const char **type, const char **collation,
                                  int *not_null, int *key, int *counts)
{
    sqlite3_stmt *stmt;
    const char *declared;
    sdb_origin origin;
    int code = shim_prepare_internal(db, &stmt, schema ? "SELECT \"%w\" FROM \"%w\".\"%w\""
                                                       : "SELECT \"%w\" FROM %.0s\"%w\"",
                                     column ? column : "rowid", schema ? schema : "", table);

    origin = origin_of(stmt, 0);
    /* a word in double quotes that is no column is text; a view's columns are of its tables */
    if (code == SQLITE_OK && (!origin.table || sqlite3_stricmp(origin.table, table) != 0))
        code = shim_fail(db, SQLITE_ERROR, "no such table column");
    if (code == SQLITE_OK) {
        /* of the table's schema, not of the statement: they stay as long as that does */
        declared = sdb_stmt_declared(stmt->stmt, 0);
        if (type) *type = declared && *declared ? declared : NULL;
        if (collation) *collation = origin.collation;
        if (not_null) *not_null = 0;
        if (key) *key = !column;
        if (counts) *counts = 0;
        code = read_rules(db, &origin, not_null, key, counts);
    }
    (void)sqlite3_finalize(stmt);
    return code;
}

int sqlite3_txn_state(sqlite3 *db, const char *schema)
{
    if (schema && strcmp(schema, "main") != 0 && strcmp(schema, "temp") != 0) return -1;
    return db->own.writes ? 2 : sdb_sql_txn(db->sql) ? 1 : 0;
}

/* ---- what sdb does not take --------------------------------------------------------------- */

int sqlite3_load_extension(sqlite3 *db, const char *file, const char *entry, char **error)
{
    static const char sentence[] = "sdb does not support loadable SQLite extensions";

    (void)file;
    (void)entry;
    if (error) *error = sqlite3_mprintf("%s", sentence);
    return shim_fail(db, SQLITE_ERROR, sentence);
}
