/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_blob.c: values read and written in parts (sqlite3_blob_open), over sdb/blob.h.
 *
 * A connection with a writable handle holds the database's write lock (shim_txn.c), so no other
 * connection can change the value before it is stored.
 */
#include <stdlib.h>
#include <sdb/blob.h>

#include "sql-lite-frontend/sqlite3/shim.h"

struct sqlite3_blob {
    sqlite3 *db;
    sdb_blob *blob;
    bool writes;
    bool was_refused; /* its last access was a write that it may not do; closing reports that */
};

static int note(sqlite3 *db, sdb_status status)
{
    if (status == SDB_CANCELLED) return shim_fail(db, SQLITE_ABORT, "query aborted");
    if (status == SDB_READONLY)
        return shim_fail(db, SQLITE_READONLY, "attempt to write a readonly database");
    (void)shim_note(db, status);
    return shim_code(db);
}

static sdb_status close_blob(sqlite3_blob *blob)
{
    const sdb_status status = sdb_blob_close(blob->blob);

    free(blob);
    return status;
}

static int open_blob(sqlite3 *db, const char *schema, const char *table, const char *column,
                     sqlite3_int64 row, sqlite3_blob *b)
{
    const int code = shim_txn_enter(db, b->writes, schema);

    if (code != SQLITE_OK) return code;
    return note(db, sdb_blob_open(db->sql, schema, table, column, row,
                                  b->writes ? SDB_BLOB_WRITE : SDB_BLOB_READ, &b->blob));
}

int sqlite3_blob_open(sqlite3 *db, const char *schema, const char *table, const char *column,
                      sqlite3_int64 row, int writes, sqlite3_blob **out)
{
    sqlite3_blob *b;
    int code;

    if (out) *out = NULL;
    if (shim_refuses(db) || !out || !table || !column) return SQLITE_MISUSE;
    shim_lock(db);
    b = shim_new(sizeof *b);
    if (b) *b = (sqlite3_blob){.db = db, .writes = writes != 0};
    code = b ? open_blob(db, schema, table, column, row, b) : note(db, SDB_NOMEM);
    if (b && code == SQLITE_OK) {
        db->blobs++;
        db->writing_blobs += b->writes;
        *out = b;
    } else if (b) {
        (void)close_blob(b);
    }
    if (writes) shim_txn_after(db, false);
    shim_unlock(db);
    return code;
}

int sqlite3_blob_close(sqlite3_blob *blob)
{
    bool writes, was_refused;
    sqlite3 *db;
    int code;

    if (!blob || shim_is_inherited(blob->db)) return SQLITE_OK;
    db = blob->db;
    shim_lock(db);
    writes = blob->writes;
    was_refused = blob->was_refused;
    code = note(db, close_blob(blob));
    if (code == SQLITE_OK && was_refused) code = note(db, SDB_READONLY);
    db->blobs--;
    db->writing_blobs -= writes;
    if (writes) shim_txn_after(db, true);
    shim_let_go(db);
    return code;
}

int sqlite3_blob_reopen(sqlite3_blob *blob, sqlite3_int64 row)
{
    int code;

    if (!blob || shim_refuses(blob->db)) return SQLITE_MISUSE;
    shim_lock(blob->db);
    code = shim_txn_enter(blob->db, false, NULL);
    if (code == SQLITE_OK) code = note(blob->db, sdb_blob_reopen(blob->blob, row));
    shim_unlock(blob->db);
    return code;
}

int sqlite3_blob_bytes(sqlite3_blob *blob)
{
    return blob ? (int)sdb_blob_size(blob->blob) : 0;
}

/* Here and below, a size or offset below 0 becomes one beyond the end. */
int sqlite3_blob_read(sqlite3_blob *blob, void *to, int size, int offset)
{
    int code;

    if (!blob || shim_refuses(blob->db)) return SQLITE_MISUSE;
    shim_lock(blob->db);
    code = note(blob->db, sdb_blob_read(blob->blob, (size_t)offset, to, (size_t)size));
    blob->was_refused = false;
    shim_unlock(blob->db);
    return code;
}

int sqlite3_blob_write(sqlite3_blob *blob, const void *from, int size, int offset)
{
    int code;

    if (!blob || shim_refuses(blob->db)) return SQLITE_MISUSE;
    shim_lock(blob->db);
    code = shim_txn_enter(blob->db, false, NULL); /* it is the writer already */
    if (code == SQLITE_OK)
        code = note(blob->db, sdb_blob_write(blob->blob, (size_t)offset, from, (size_t)size));
    blob->was_refused = !blob->writes && code == SQLITE_READONLY;
    shim_unlock(blob->db);
    return code;
}
