/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_blob.c: values read and written in parts (sqlite3_blob_open).
 *
 * Idea: the value is read whole each time, and what is written becomes an UPDATE of it, in one
 *   transaction with the reading: others may have changed it, or it was rolled back. So a part
 *   costs as much as the whole.
 */
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

struct sqlite3_blob {
    sqlite3 *db;
    sqlite3_stmt *select, *update; /* update NULL: it is for reading */
    sqlite3_int64 row;
    bool is_text, expired;
    char *data;
    int size;
};

static int load(sqlite3_blob *b)
{
    sqlite3_stmt *s = b->select;
    int code = sqlite3_bind_int64(s, 1, b->row), type;
    char message[64];

    if (code == SQLITE_OK) code = sqlite3_step(s);
    if (code != SQLITE_ROW) {
        (void)sqlite3_reset(s);
        (void)sqlite3_snprintf(sizeof message, message, "no such rowid: %lld", b->row);
        return code == SQLITE_DONE ? shim_fail(b->db, SQLITE_ERROR, message) : code;
    }
    type = sqlite3_column_type(s, 0);
    if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
        b->size = sqlite3_column_bytes(s, 0);
        free(b->data);
        b->data = malloc((size_t)b->size + 1);
        if (b->data && b->size) memcpy(b->data, sqlite3_column_blob(s, 0), (size_t)b->size);
        code = b->data ? SQLITE_OK : shim_note(b->db, SDB_NOMEM);
        b->is_text = type == SQLITE_TEXT;
    } else {
        (void)sqlite3_snprintf(sizeof message, message, "cannot open value of type %s",
                               type == SQLITE_NULL      ? "null"
                               : type == SQLITE_INTEGER ? "integer"
                                                        : "real");
        code = shim_fail(b->db, SQLITE_ERROR, message);
    }
    (void)sqlite3_reset(s);
    return code;
}

int sqlite3_blob_close(sqlite3_blob *blob)
{
    if (!blob) return SQLITE_OK;
    (void)sqlite3_finalize(blob->select);
    (void)sqlite3_finalize(blob->update);
    free(blob->data);
    free(blob);
    return SQLITE_OK;
}

static int prepare(sqlite3 *db, sqlite3_stmt **out, const char *format, const char *first,
                   const char *second)
{
    char *text = sqlite3_mprintf(format, first, second);
    int code = text ? sqlite3_prepare_v2(db, text, -1, out, NULL) : shim_note(db, SDB_NOMEM);

    sqlite3_free(text);
    return code;
}

static int open_blob(sqlite3_blob *b, const char *table, const char *column, bool writes)
{
    int code = prepare(b->db, &b->select, "SELECT \"%w\" FROM \"%w\" WHERE rowid = ?1", column,
                       table);

    if (code == SQLITE_OK && writes)
        code = prepare(b->db, &b->update, "UPDATE \"%w\" SET \"%w\" = ?2 WHERE rowid = ?1", table,
                       column);
    return code == SQLITE_OK ? load(b) : code;
}

int sqlite3_blob_open(sqlite3 *db, const char *schema, const char *table, const char *column,
                      sqlite3_int64 row, int writes, sqlite3_blob **out)
{
    sqlite3_blob *b;
    int code;

    if (!db || !out || !table || !column) return SQLITE_MISUSE;
    *out = NULL;
    shim_lock(db);
    b = shim_new(sizeof *b);
    if (!b) {
        code = shim_note(db, SDB_NOMEM);
    } else if (schema && strcmp(schema, "main") != 0) {
        code = shim_fail(db, SQLITE_ERROR, "no such database: only \"main\" is there");
    } else {
        b->db = db;
        b->row = row;
        code = open_blob(b, table, column, writes != 0);
    }
    if (code == SQLITE_OK) {
        *out = b;
    } else { /* closing it must not change what went wrong */
        char message[sizeof db->message];

        (void)sqlite3_snprintf(sizeof message, message, "%s", db->message);
        (void)sqlite3_blob_close(b);
        (void)shim_fail(db, code, message);
    }
    shim_unlock(db);
    return code;
}

int sqlite3_blob_reopen(sqlite3_blob *blob, sqlite3_int64 row)
{
    int code;

    if (!blob) return SQLITE_MISUSE;
    shim_lock(blob->db);
    blob->row = row;
    code = load(blob);
    blob->expired = code != SQLITE_OK;
    shim_unlock(blob->db);
    return code;
}

int sqlite3_blob_bytes(sqlite3_blob *blob)
{
    return blob && !blob->expired ? blob->size : 0;
}

/* Is the value still the one that was opened, and has it that part? */
static int look(sqlite3_blob *b, int size, int offset)
{
    int before = b->size;

    if (!b->expired) b->expired = load(b) != SQLITE_OK || b->size != before;
    if (b->expired) return shim_fail(b->db, SQLITE_ABORT, "query aborted");
    if (size < 0 || offset < 0 || size > b->size - offset)
        return shim_fail(b->db, SQLITE_ERROR, "SQL logic error");
    return SQLITE_OK;
}

int sqlite3_blob_read(sqlite3_blob *blob, void *to, int size, int offset)
{
    int code;

    if (!blob) return SQLITE_MISUSE;
    shim_lock(blob->db);
    code = look(blob, size, offset);
    if (code == SQLITE_OK && size) memcpy(to, blob->data + offset, (size_t)size);
    shim_unlock(blob->db);
    return code;
}

static int store(sqlite3_blob *b)
{
    int code = sqlite3_bind_int64(b->update, 1, b->row);

    if (code == SQLITE_OK)
        code = b->is_text ? sqlite3_bind_text(b->update, 2, b->data, b->size, SQLITE_STATIC)
                          : sqlite3_bind_blob(b->update, 2, b->data, b->size, SQLITE_STATIC);
    if (code == SQLITE_OK) code = sqlite3_step(b->update);
    (void)sqlite3_reset(b->update);
    return code == SQLITE_DONE ? SQLITE_OK : code;
}

static int write_part(sqlite3_blob *b, const void *from, int size, int offset)
{
    int code = look(b, size, offset);

    if (code != SQLITE_OK || !size) return code;
    memcpy(b->data + offset, from, (size_t)size);
    return store(b);
}

int sqlite3_blob_write(sqlite3_blob *blob, const void *from, int size, int offset)
{
    int code = SQLITE_OK;
    bool alone;

    if (!blob) return SQLITE_MISUSE;
    shim_lock(blob->db);
    alone = sqlite3_get_autocommit(blob->db);
    if (!blob->update)
        code = shim_fail(blob->db, SQLITE_READONLY, "attempt to write a readonly database");
    else if (alone)
        code = sqlite3_exec(blob->db, "BEGIN IMMEDIATE", NULL, NULL, NULL);
    if (code == SQLITE_OK) {
        code = write_part(blob, from, size, offset);
        if (alone && code == SQLITE_OK)
            code = sqlite3_exec(blob->db, "COMMIT", NULL, NULL, NULL);
        else if (alone)
            shim_tidy(blob->db, code, "ROLLBACK");
    }
    shim_unlock(blob->db);
    return code;
}
