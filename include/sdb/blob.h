/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/blob.h: a text or blob of a table (sdb/sql.h), read and written piece by piece.
 *
 *     sdb_sql_exec(sql, "INSERT INTO films(data) VALUES(zeroblob(50000000))", NULL, NULL);
 *     sdb_blob_open(sql, NULL, "films", "data", sdb_sql_last_rowid(sql), SDB_BLOB_WRITE, &blob);
 *     for (size_t at = 0; (size = fread(piece, 1, sizeof piece, file)) > 0; at += size)
 *         sdb_blob_write(blob, at, piece, size);
 *     status = sdb_blob_close(blob);
 *
 * Caveats first.
 *   - A large value is stored in chunks, and a read or write costs only the chunks that it touches.
 *     Outside a transaction, its handle holds a snapshot, and keeps the written chunks in memory
 *     until they are stored. In a transaction, it stores full chunks as it goes.
 *   - A large value that is stored in its row, as by release 0.4.0, is read in parts too. The first
 *     write reads all of it, and rewrites the row.
 *   - What is written is *stored* when the handle is closed or reopened, and before its connection
 *     begins a statement, except for queries of other tables and, within a transaction, plain
 *     changes of those. It goes into the open transaction, or is a commit of its own. If that
 *     fails, so does the call that had it stored, and the handle expires. SDB_CONFLICT: another
 *     connection has changed the value since it was read; until then the handle does not see that.
 *   - A handle *expires*, too, when its connection updates or deletes the row, in whatever column,
 *     drops the table, or rolls the value back. Reading and writing answer SDB_CANCELLED then.
 *   - The size stays. Writing runs no trigger, tries no CHECK and no type of a STRICT table, and
 *     counts as no change; no authorizer is asked, and sdb_sql_on_row tells nobody.
 *   - While a handle is open, its connection's statements cannot write once another connection has
 *     committed. They fail with SDB_CONFLICT, because they may rest on the value.
 *   - A handle is used by the thread that uses its connection, and closed before that is.
 */
#ifndef SDB_BLOB_H
#define SDB_BLOB_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* A value of a row. From sdb_blob_open; ended by sdb_blob_close. */
typedef struct sdb_blob sdb_blob;

enum { SDB_BLOB_READ = 0, SDB_BLOB_WRITE = 1 << 0 };

/*
 * Opens what the row with number `row` has in a column. `database`: "main", "temp" or an attached
 * one; NULL: where a statement would find the table. *out_blob is owned: sdb_blob_close.
 * SDB_NOTFOUND: there is no such row. SDB_INVALID: there is no such table or column; it is a view,
 * or WITHOUT ROWID; the value is neither text nor blob; or, to be written, the column is computed,
 * or is needed by one that is, by an index, or by a foreign key while those are kept. SDB_READONLY.
 */
SDB_API SDB_MUST_USE sdb_status sdb_blob_open(sdb_sql *sql, const char *database,
                                              const char *table, const char *column, int64_t row,
                                              unsigned flags, sdb_blob **out_blob);

/* Goes to another row, or the same anew, also when it has expired. If that fails, it expires. */
SDB_API SDB_MUST_USE sdb_status sdb_blob_reopen(sdb_blob *blob, int64_t row);

/* In bytes; 0 if sdb_blob_reopen has failed. */
SDB_API size_t sdb_blob_size(const sdb_blob *blob);

/* Copies `size` bytes from `offset` on. SDB_INVALID: the value ends before. */
SDB_API SDB_MUST_USE sdb_status sdb_blob_read(sdb_blob *blob, size_t offset, void *to, size_t size);

/*
 * Overwrites `size` bytes from `offset` on, all or none. Other handles of the connection see them
 * at once. SDB_INVALID: the value ends before. SDB_READONLY.
 */
SDB_API SDB_MUST_USE sdb_status sdb_blob_write(sdb_blob *blob, size_t offset, const void *from,
                                               size_t size);

/*
 * Stores what was written, and ends the handle whatever the answer. SDB_CANCELLED: something that
 * was written to this row could not be stored earlier. NULL is allowed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_blob_close(sdb_blob *blob);

#ifdef __cplusplus
}
#endif
#endif
