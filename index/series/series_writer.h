/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_writer.h: the write buffer of a transaction.
 *
 * Changes are blind: nothing is read, and a flush writes only keys of its own. So they do not
 * conflict, even on the same row, where the duplicate policy decides. A change that depends on
 * what it has read (series_lookup.h) must also lock its row (series_locks.h), or claim it.
 */
#ifndef SDB_INDEX_SERIES_SERIES_WRITER_H
#define SDB_INDEX_SERIES_SERIES_WRITER_H

#include <sdb/table.h>

#include "index/series/series_ends.h"
#include "index/series/series_store.h"

struct buffered_series {
    struct buffered_series *next;
    size_t start, count;         /* its rows in the order of a flush */
    int64_t first, last;         /* no buffered row is outside these */
    struct stored_cache *stored; /* of series_lookup.c; may be NULL */
    bool is_claimed;             /* the flush locks its rows */
    size_t key_size;
    uint8_t key[];
};

/* Changes in the order of arrival, each with `metric_count` cells and NULL flags. */
struct series_buffer {
    sdb_table *index; /* series key to struct buffered_series */
    struct arena arena;
    struct buffered_series *series, *recent;
    size_t series_count;
    struct buffered_row {
        int64_t time;
        struct buffered_series *series;
        uint32_t previous; /* once indexed: 1 + the previous change of the same row, or 0 */
        uint8_t op;
    } *rows;
    union series_cell *cells;
    uint8_t *nulls;
    struct buffer texts; /* of the strings */
    size_t count, capacity;
    const struct series_view *view; /* NULL until sdb__series_writer_view() */
    int64_t oldest_kept;            /* sdb__series_oldest_kept() of that view */
    /* Expired rows from the horizon on are stored, as if they had been written in time. */
    bool restores;
    /* Of series_lookup.c. */
    sdb_table *row_index; /* series and time to 1 + the last of the first `indexed_count` rows */
    size_t indexed_count, stored_bytes;
    bool caches_values;
};

struct series_writer {
    const sdb_allocator *allocator;
    struct model *model; /* the caller sets it before the first change */
    unsigned metric_count;
    struct series_buffer buffer;
    /* If the buffer was flushed under a mark, `saved` has the rows from before the mark. */
    struct series_buffer saved;
    size_t mark;
    bool is_marked, is_saved;
    struct series_ends ends;
};

void sdb__series_writer_init(struct series_writer *w, const sdb_allocator *allocator,
                             unsigned metric_count);
void sdb__series_writer_done(struct series_writer *w);
/* Drops all changes and frees their memory. The writer stays usable. */
void sdb__series_writer_discard(struct series_writer *w);

/* The table's settings, which stay valid until the next flush. */
SDB_MUST_USE sdb_status sdb__series_writer_view(struct series_writer *w, sdb_txn *txn,
                                                const struct series_view **out);
/* Finds or adds a series in the buffer, after flushing if that is full. */
SDB_MUST_USE sdb_status sdb__series_writer_use(struct series_writer *w, sdb_txn *txn,
                                               sdb_slice series, struct buffered_series **out);

/*
 * Buffers a change, after flushing if the buffer is full. `cells` and `nulls` have an entry for
 * each metric, or are NULL for a deletion. SDB_CONSTRAINT: the time is out of range.
 */
SDB_MUST_USE sdb_status sdb__series_write(struct series_writer *w, sdb_txn *txn, sdb_slice series,
                                          int64_t time, enum series_op op,
                                          const union series_cell *cells, const uint8_t *nulls);
/* Has the flush lock the row of the change that was buffered last, with sdb__series_lock_times. */
static inline void series_claim_last(struct series_writer *w)
{
    w->buffer.rows[w->buffer.count - 1].series->is_claimed = true;
}
/* Sets a metric of the change that was buffered last. */
SDB_MUST_USE sdb_status sdb__series_write_string(struct series_writer *w, unsigned metric,
                                                 sdb_slice text);
/* After a failure, the caller must roll the transaction back to the mark, or abort it. */
SDB_MUST_USE sdb_status sdb__series_flush(struct series_writer *w, sdb_txn *txn);

/* As the callbacks of `struct method` (sql-lite-frontend/method/method.h). */
void sdb__series_writer_mark(struct series_writer *w);
void sdb__series_writer_rollback(struct series_writer *w);
void sdb__series_writer_release(struct series_writer *w);

/* Writes sorted changes of a level as pending chunks, and adds their size to *weight. */
SDB_MUST_USE sdb_status sdb__series_put_pending(const struct series_view *view, sdb_slice series,
                                                const struct series_level *level,
                                                const struct series_rows *rows, size_t from,
                                                uint64_t *weight);

#endif
