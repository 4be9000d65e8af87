/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_blob.c: values read and written in parts (sqlite3_blob_open), over sdb/blob.h.
 *
 * Storing a value costs its whole row, and programs open a handle for each piece. So a handle that
 * is closed in a transaction may be *parked*: it stays open underneath until the next savepoint,
 * commit or handle, and serves again if that opens the same value. Like any open handle, it is
 * stored before a statement that could see it.
 *
 * Invariants: I1 a connection with a writable handle holds the database's write lock (shim_txn.c),
 *   so no other connection can change the value before it is stored. I2 a connection with a parked
 *   handle has no other open handle.
 */
#include <stdlib.h>
#include <string.h>
#include <sdb/blob.h>

#include "sql-lite-frontend/sqlite3/shim.h"

enum { PARKED_BYTES_MIN = 16384 };

struct sqlite3_blob {
    sqlite3 *db;
    sdb_blob *blob;
    char *place;      /* of a handle that may be parked: its schema, table, column and row */
    bool writes, has_written;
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

    sqlite3_free(blob->place);
    free(blob);
    return status;
}

int shim_store_parked_blob(sqlite3 *db)
{
    sqlite3_blob *const blob = db->parked_blob;
    int code;

    db->parked_blob = NULL;
    code = blob ? note(db, close_blob(blob)) : SQLITE_OK;
    if (code == SQLITE_OK) return code;
    /* The program was told that these writes had succeeded, so nothing may commit without them. */
    (void)shim_run_internal(db, NULL, "ROLLBACK");
    return shim_failf(db, code, "%s while a closed blob was stored; the transaction was rolled "
                      "back", sqlite3_errstr(code));
}

void shim_drop_parked_blob(sqlite3 *db)
{
    if (db->parked_blob) (void)close_blob(db->parked_blob);
    db->parked_blob = NULL;
}

static bool has_expired(const sqlite3_blob *blob)
{
    return sdb_blob_read(blob->blob, 0, NULL, 0) != SDB_OK;
}

/* Nothing may see the row, or wait to hear of its changes, before the next statement. */
static bool may_park(const sqlite3_blob *blob)
{
    sqlite3 *const db = blob->db;

    return blob->place && blob->has_written && sdb_sql_txn(db->sql) && db->blobs == 1 &&
           !db->steps && !shim_is_reading(db) && !db->observers && !db->closing &&
           sdb_blob_size(blob->blob) >= PARKED_BYTES_MIN && !has_expired(blob);
}

static int open_blob(sqlite3 *db, const char *schema, const char *table, const char *column,
                     sqlite3_int64 row, sqlite3_blob *b)
{
    sqlite3_blob *const parked = db->parked_blob;
    int code;

    if (b->writes) b->place = sqlite3_mprintf("%Q %Q %Q %lld", schema, table, column, row);
    if (parked && b->place && !db->observers && strcmp(parked->place, b->place) == 0 &&
        !has_expired(parked)) {
        b->blob = parked->blob;
        b->has_written = true;
        parked->blob = NULL;
    }
    code = shim_store_parked_blob(db);
    if (code == SQLITE_OK && !b->blob) code = shim_txn_enter(db, b->writes, schema);
    if (code != SQLITE_OK || b->blob) return code;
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
    if (may_park(blob)) db->parked_blob = blob;
    code = note(db, db->parked_blob ? SDB_OK : close_blob(blob));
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
    sqlite3_free(blob->place);
    blob->place = NULL;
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
    blob->has_written |= code == SQLITE_OK;
    blob->was_refused = !blob->writes && code == SQLITE_READONLY;
    shim_unlock(blob->db);
    return code;
}
