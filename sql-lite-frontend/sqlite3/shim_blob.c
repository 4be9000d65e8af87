/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_blob.c: values read and written in parts (sqlite3_blob_open), over sdb/blob.h.
 *
 * Invariants: I1 a connection with a handle that may write is its database's writer (shim_txn.c):
 *   so nobody has changed the value when it is stored.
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

int sqlite3_blob_open(sqlite3 *db, const char *schema, const char *table, const char *column,
                      sqlite3_int64 row, int writes, sqlite3_blob **out)
{
    sqlite3_blob *b;
    int code;

    if (out) *out = NULL;
    if (shim_refuses(db) || !out || !table || !column) return SQLITE_MISUSE;
    shim_lock(db);
    b = shim_new(sizeof *b);
    code = b ? shim_txn_enter(db, writes != 0, schema) : note(db, SDB_NOMEM);
    if (b && code == SQLITE_OK)
        code = note(db, sdb_blob_open(db->sql, schema, table, column, row,
                                      writes ? SDB_BLOB_WRITE : SDB_BLOB_READ, &b->blob));
    if (b && code == SQLITE_OK) {
        b->db = db;
        b->writes = writes != 0;
        db->blobs++;
        db->writing_blobs += b->writes;
        *out = b;
    } else {
        free(b);
    }
    if (writes) shim_txn_after(db, false);
    shim_unlock(db);
    return code;
}

int sqlite3_blob_close(sqlite3_blob *blob)
{
    sqlite3 *db;
    int code;

    if (!blob || shim_is_inherited(blob->db)) return SQLITE_OK;
    db = blob->db;
    shim_lock(db);
    code = note(db, sdb_blob_close(blob->blob));
    if (code == SQLITE_OK && blob->was_refused) code = note(db, SDB_READONLY);
    db->blobs--;
    db->writing_blobs -= blob->writes;
    if (blob->writes) shim_txn_after(db, true);
    free(blob);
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
    code = shim_txn_enter(blob->db, false, NULL); /* it is the writer already (I1) */
    if (code == SQLITE_OK)
        code = note(blob->db, sdb_blob_write(blob->blob, (size_t)offset, from, (size_t)size));
    blob->was_refused = !blob->writes && code == SQLITE_READONLY;
    shim_unlock(blob->db);
    return code;
}
