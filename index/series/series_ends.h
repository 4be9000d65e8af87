/* SPDX-License-Identifier: Apache-2.0 */
/* series_ends.h: remembers across the flushes of a transaction where each series ends. */
#ifndef SDB_INDEX_SERIES_SERIES_ENDS_H
#define SDB_INDEX_SERIES_SERIES_ENDS_H

#include <sdb/table.h>

#include "index/series/series_store.h"

/* It starts zeroed, except for the allocator of its arena. */
struct series_ends {
    sdb_table *times; /* series key to an int64_t, after which the series has no stored row */
    struct arena arena;
    size_t bytes;
    uint64_t snapshot, marker; /* of the last flush; a marker of 0 is none */
    bool is_checked;           /* the writer clears it whenever its buffer ends */
};

void sdb__series_ends_clear(struct series_ends *ends);
/* Clears them unless the table is as the last flush has left it. It precedes the calls below. */
SDB_MUST_USE sdb_status sdb__series_ends_check(struct series_ends *ends,
                                               const struct series_view *view);
/* Returns a time after which the series has no stored row, or TIME_MAX. */
int64_t sdb__series_ends_get(const struct series_ends *ends, sdb_slice series);
/* A flush stores rows up to `last`. No earlier row was after `end`, which may be TIME_MAX. */
SDB_MUST_USE sdb_status sdb__series_ends_raise(struct series_ends *ends, sdb_slice series,
                                               int64_t end, int64_t last);
/* That flush has written its marker. */
void sdb__series_ends_note_flush(struct series_ends *ends, const sdb_txn *txn, uint64_t marker);

#endif
