/* SPDX-License-Identifier: Apache-2.0 */
/* series_lookup.h: finds a row as a writer sees it: in storage, changed by its buffer. */
#ifndef SDB_INDEX_SERIES_SERIES_LOOKUP_H
#define SDB_INDEX_SERIES_SERIES_LOOKUP_H

#include "index/series/series_writer.h"

/* It is valid until the next call with the writer. */
struct series_found {
    bool exists;
    size_t change;                    /* 1 + its last change in the buffer, or 0 */
    const struct series_rows *stored; /* NULL: it is not stored, or that does not matter */
    size_t stored_row;
};

/* This may flush. A row that has expired in storage does not exist. */
SDB_MUST_USE sdb_status sdb__series_find_row(struct series_writer *w, sdb_txn *txn,
                                             sdb_slice series, int64_t time, bool needs_values,
                                             struct series_found *out);
/*
 * Reads a metric of a row that exists and was found with `needs_values`, by the policy `last`.
 * Returns the texts for cell_string(), or NULL if the value is NULL.
 */
const struct buffer *sdb__series_found_value(const struct series_writer *w,
                                             const struct series_found *found, unsigned metric,
                                             union series_cell *out_cell);

/* Returns a time after which lookups have found no stored row of the series, or TIME_MAX. */
int64_t sdb__series_stored_end(const struct buffered_series *s);
/* Frees the stored rows that lookups have cached. */
void sdb__series_forget_stored(const sdb_allocator *allocator, struct series_buffer *b);

#endif
