/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_scan.h: iterators over all segments of a reader, which hide deleted documents.
 *
 * They suit vocabulary tables and tests. Query evaluation is faster on inv_reader.h, whose rules
 * for threads, lifetimes and errors also apply here.
 */
#ifndef SDB_INDEX_INVERTED_STORE_INV_SCAN_H
#define SDB_INDEX_INVERTED_STORE_INV_SCAN_H

#include "index/inverted/store/inv_reader.h"

/* ---- terms -------------------------------------------------------------------------------- */

struct inv_vocab;

/* Opens a cursor before the first term that is at least `from`. */
SDB_MUST_USE sdb_status sdb__inv_vocab_open(const struct inv_reader *reader, sdb_slice from,
                                            struct inv_vocab **out_vocab);
/*
 * Returns the next term that a live document contains, borrowed until the next call, and the
 * exact number of such documents. SDB_END after the last one.
 */
SDB_MUST_USE sdb_status sdb__inv_vocab_next(struct inv_vocab *vocab, sdb_slice *out_term,
                                            uint64_t *out_doc_count);
/* Accepts NULL. */
void sdb__inv_vocab_close(struct inv_vocab *vocab);

/* ---- the documents of a term -------------------------------------------------------------- */

struct inv_scan;

SDB_MUST_USE sdb_status sdb__inv_scan_open(const struct inv_reader *reader, bool descending,
                                           struct inv_scan **out_scan);
/* Starts over, before the first document that contains `term`. */
SDB_MUST_USE sdb_status sdb__inv_scan_start(struct inv_scan *scan, sdb_slice term);
/* Moves to the next document in rowid order. SDB_END after the last one. */
SDB_MUST_USE sdb_status sdb__inv_scan_next(struct inv_scan *scan, int64_t *out_rowid,
                                           uint32_t *out_freq);
/* Makes the next document the first one at or after `rowid` in the scan's direction. */
SDB_MUST_USE sdb_status sdb__inv_scan_seek(struct inv_scan *scan, int64_t rowid);
/* sdb__inv_postings_positions for the current document. */
SDB_MUST_USE sdb_status sdb__inv_scan_positions(struct inv_scan *scan,
                                                const uint64_t **out_positions,
                                                uint32_t *out_count);
/* Accepts NULL. */
void sdb__inv_scan_close(struct inv_scan *scan);

#endif
