/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_writer.h: adding, replacing and deleting the documents of an inverted index.
 *
 * A writer belongs to one transaction and buffers its changes in memory. Use one writer per index
 * and transaction, and flush it before the commit. Transactions conflict only if they write the
 * same rowid. Segments are merged in the background after the commit (index/model).
 *
 * Errors: a failed call leaves the buffer as it was, except that it abandons an open document. A
 * failed flush, clear or optimize also leaves the transaction as it was.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_WRITER_H
#define SDB_INDEX_INVERTED_STORE_INV_WRITER_H

#include "index/inverted/store/inv_index.h"

struct inv_writer;
struct inv_reader;

/* Opens a writer on an SDB_TXN_WRITE transaction. `index` is copied. */
SDB_MUST_USE sdb_status sdb__inv_writer_open(sdb_txn *txn, const struct inv_index *index,
                                             struct inv_writer **out_writer);
/* Frees the writer without flushing it, at any time before sdb_close. Accepts NULL. */
void sdb__inv_writer_close(struct inv_writer *writer);

/* ---- documents ---------------------------------------------------------------------------- */

/*
 * Begins a document, which replaces any with the same rowid when it is ended. A document that is
 * not ended is abandoned by the next call other than token or end. Flushes a full buffer.
 */
SDB_MUST_USE sdb_status sdb__inv_writer_begin(struct inv_writer *writer, int64_t rowid);

/*
 * Adds a token. Positions must not decrease (SDB_INVALID); offsets start again in each column and
 * may have gaps. A token at the position of the previous one, such as a synonym, does not add to
 * the column's token count. SDB_LIMIT: the term is longer than INV_TERM_MAX, or the document has
 * 2^31 tokens or offsets.
 */
SDB_MUST_USE sdb_status sdb__inv_writer_token(struct inv_writer *writer, const void *term,
                                              size_t size, uint32_t column, uint32_t offset);

/* Ends the document. One without tokens still counts as a document. */
SDB_MUST_USE sdb_status sdb__inv_writer_end(struct inv_writer *writer);

/* Deletes the document with this rowid, if there is one. Flushes a full buffer. */
SDB_MUST_USE sdb_status sdb__inv_writer_delete(struct inv_writer *writer, int64_t rowid);

/* Looks a rowid up without flushing. A serializable transaction reads only that rowid. */
SDB_MUST_USE sdb_status sdb__inv_writer_contains(struct inv_writer *writer, int64_t rowid,
                                                 bool *out_found);

/*
 * The highest rowid of a live document, or SDB_END if there is none. Flushes only if the buffer
 * deletes the highest one. Not tracked by a serializable transaction.
 */
SDB_MUST_USE sdb_status sdb__inv_writer_last_rowid(struct inv_writer *writer, int64_t *out_rowid);

/* Flushes, then opens a reader (inv_reader.h) that sees the transaction's writes so far. */
SDB_MUST_USE sdb_status sdb__inv_writer_read(struct inv_writer *writer,
                                             struct inv_reader **out_reader);

/* ---- transaction control ------------------------------------------------------------------ */

/* Writes the buffer to the transaction. Call it before a commit and before a savepoint. */
SDB_MUST_USE sdb_status sdb__inv_writer_flush(struct inv_writer *writer);
/* Marks the buffer in O(1), just after a storage savepoint was set. There is at most one mark. */
void sdb__inv_writer_mark(struct inv_writer *writer);
/* Restores the marked buffer, after storage was rolled back to the savepoint. Ends the mark. */
void sdb__inv_writer_rollback_to_mark(struct inv_writer *writer);
/* Ends the mark and keeps the changes. */
void sdb__inv_writer_release(struct inv_writer *writer);
/* Empties the buffer, after storage was rolled back to just after a flush. A mark stays valid. */
void sdb__inv_writer_discard(struct inv_writer *writer);

/* ---- the whole index ---------------------------------------------------------------------- */

/*
 * These two lock the keyspace until the transaction ends (sdb__txn_claim), so they conflict with
 * every concurrent writer, but not with background merges. The caller's own keys stay.
 */

/* Deletes all documents. */
SDB_MUST_USE sdb_status sdb__inv_writer_clear(struct inv_writer *writer);

/*
 * Merges all segments into one, without deleted documents. `progress` may be NULL; a non-zero
 * result gives SDB_CANCELLED.
 */
SDB_MUST_USE sdb_status sdb__inv_writer_optimize(struct inv_writer *writer,
                                                 sdb_progress_fn progress, void *context);

/* Opens only the model of the index in a keyspace, so that secure delete applies its tombstones. */
SDB_MUST_USE sdb_status sdb__inv_open_model(sdb_keyspace *keyspace);

#endif
