/* SPDX-License-Identifier: Apache-2.0 */
/* The two SQL APIs behind `struct train_api`. Each makes the calls that programs and language
 * bindings make around a statement. */
#include "build-aux/profile/train.h"

#include <sdb/sdb.h>
#include <sdb/sql.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/abi.h"

/* ---- the drop-in library ------------------------------------------------------------------ */

static void *drop_in_open(const char *path)
{
    sqlite3 *db;
    if (sqlite3_open(path, &db) != SQLITE_OK) train_fail(path, sqlite3_errmsg(db));
    sqlite3_busy_timeout(db, 60000);
    return db;
}

static void drop_in_close(void *db)
{
    if (sqlite3_close(db) != SQLITE_OK) train_fail("sqlite3_close", sqlite3_errmsg(db));
}

static int drop_in_ignore_row(void *context, int count, char **values, char **names)
{
    (void)context, (void)count, (void)values, (void)names;
    return 0;
}

static void drop_in_exec(void *db, const char *script)
{
    if (sqlite3_exec(db, script, drop_in_ignore_row, NULL, NULL) != SQLITE_OK)
        train_fail(script, sqlite3_errmsg(db));
}

static void *drop_in_prepare(void *db, const char **script)
{
    sqlite3_stmt *stmt;
    const char *start = *script;
    if (sqlite3_prepare_v2(db, start, -1, &stmt, script) != SQLITE_OK || !stmt)
        train_fail(start, sqlite3_errmsg(db));
    return stmt;
}

static int drop_in_bind(sqlite3_stmt *stmt, int number, struct train_value value)
{
    switch (value.type) {
    case TRAIN_INTEGER:
        return train_random(2) ? sqlite3_bind_int64(stmt, number, value.integer)
                               : sqlite3_bind_int(stmt, number, (int)value.integer);
    case TRAIN_REAL: return sqlite3_bind_double(stmt, number, value.real);
    case TRAIN_TEXT:
        return sqlite3_bind_text(stmt, number, value.bytes, (int)value.size, SQLITE_TRANSIENT);
    case TRAIN_BLOB:
        return sqlite3_bind_blob(stmt, number, value.bytes, (int)value.size, SQLITE_STATIC);
    default: return sqlite3_bind_null(stmt, number);
    }
}

static void drop_in_read_row(sqlite3_stmt *stmt)
{
    for (int i = 0, count = sqlite3_data_count(stmt); i < count; i++) {
        int type = sqlite3_column_type(stmt, i);
        if (type == SQLITE_INTEGER && i % 2) sqlite3_column_int(stmt, i);
        if (type == SQLITE_INTEGER && i % 2 == 0) sqlite3_column_int64(stmt, i);
        if (type == SQLITE_FLOAT) sqlite3_column_double(stmt, i);
        if (type == SQLITE_TEXT) sqlite3_column_text(stmt, i);
        if (type == SQLITE_BLOB) sqlite3_column_blob(stmt, i);
        if (type == SQLITE_TEXT || type == SQLITE_BLOB) sqlite3_column_bytes(stmt, i);
    }
}

static void drop_in_run(void *stmt, train_value_fn *value_of)
{
    sqlite3 *db = sqlite3_db_handle(stmt);
    int status = SQLITE_OK;
    for (int i = sqlite3_bind_parameter_count(stmt); i > 0 && status == SQLITE_OK; i--)
        status = drop_in_bind(stmt, i, value_of(sqlite3_bind_parameter_name(stmt, i)));
    if (status != SQLITE_OK) train_fail(sqlite3_sql(stmt), sqlite3_errmsg(db));
    /* Programs often reset a statement after its first row. */
    bool wants_one_row = sqlite3_stmt_readonly(stmt) && train_random(4) == 0;
    while ((status = sqlite3_step(stmt)) == SQLITE_ROW) {
        drop_in_read_row(stmt);
        if (wants_one_row) break;
    }
    if (status != SQLITE_ROW && status != SQLITE_DONE)
        train_fail(sqlite3_sql(stmt), sqlite3_errmsg(db));
    bool is_thorough = train_random(4) == 0;
    for (int i = 0; is_thorough && i < sqlite3_column_count(stmt); i++)
        sqlite3_column_name(stmt, i);
    if (sqlite3_reset(stmt) != SQLITE_OK) train_fail(sqlite3_sql(stmt), sqlite3_errmsg(db));
    if (!is_thorough) return;
    sqlite3_clear_bindings(stmt);
    sqlite3_changes(db);
    sqlite3_last_insert_rowid(db);
    sqlite3_get_autocommit(db);
}

static void drop_in_finalize(void *stmt)
{
    sqlite3_finalize(stmt);
}

const struct train_api train_drop_in = {drop_in_open,    drop_in_close, drop_in_exec,
                                        drop_in_prepare, drop_in_run,   drop_in_finalize};

/* ---- sdb's own API ------------------------------------------------------------------------ */

struct native_connection {
    sdb_db *db;
    sdb_sql *sql;
};

static void *native_open(const char *path)
{
    struct native_connection *connection = malloc(sizeof *connection);
    if (!connection) train_fail(path, "out of memory");
    if (sdb_open(path, NULL, &connection->db) != SDB_OK ||
        sdb_sql_open(connection->db, NULL, &connection->sql) != SDB_OK)
        train_fail(path, sdb_errmsg());
    return connection;
}

static void native_close(void *handle)
{
    struct native_connection *connection = handle;
    sdb_sql_close(connection->sql);
    if (sdb_close(connection->db) != SDB_OK) train_fail("sdb_close", sdb_errmsg());
    free(connection);
}

static int native_read_row(void *context, sdb_stmt *stmt)
{
    (void)context;
    for (unsigned i = 0, count = sdb_stmt_columns(stmt); i < count; i++) {
        sdb_type type = sdb_stmt_type(stmt, i);
        if (type == SDB_INTEGER) sdb_stmt_int(stmt, i);
        if (type == SDB_REAL) sdb_stmt_real(stmt, i);
        if (type == SDB_TEXT || type == SDB_BLOB) sdb_stmt_text(stmt, i);
    }
    return 0;
}

static void native_exec(void *handle, const char *script)
{
    const struct native_connection *connection = handle;
    if (sdb_sql_exec(connection->sql, script, native_read_row, NULL) != SDB_OK)
        train_fail(script, sdb_errmsg());
}

static void *native_prepare(void *handle, const char **script)
{
    const struct native_connection *connection = handle;
    sdb_stmt *stmt;
    size_t size;
    if (sdb_stmt_prepare(connection->sql, *script, SDB_SQL_WHOLE, &stmt, &size) != SDB_OK || !stmt)
        train_fail(*script, sdb_errmsg());
    *script += size;
    return stmt;
}

static sdb_status native_bind(sdb_stmt *stmt, unsigned number, struct train_value value)
{
    switch (value.type) {
    case TRAIN_INTEGER: return sdb_stmt_bind_int(stmt, number, value.integer);
    case TRAIN_REAL: return sdb_stmt_bind_real(stmt, number, value.real);
    case TRAIN_TEXT: return sdb_stmt_bind_text(stmt, number, value.bytes, value.size);
    case TRAIN_BLOB: return sdb_stmt_bind_blob(stmt, number, value.bytes, value.size);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

static void native_run(void *stmt, train_value_fn *value_of)
{
    sdb_status status = SDB_OK;
    for (unsigned i = sdb_stmt_params(stmt); i > 0 && status == SDB_OK; i--)
        status = native_bind(stmt, i, value_of(sdb_stmt_param_name(stmt, i)));
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK)
        native_read_row(NULL, stmt);
    if (status != SDB_END) train_fail("sdb_stmt_step", sdb_errmsg());
    sdb_stmt_reset(stmt);
}

static void native_finalize(void *stmt)
{
    sdb_stmt_free(stmt);
}

const struct train_api train_native = {native_open,    native_close, native_exec,
                                       native_prepare, native_run,   native_finalize};
