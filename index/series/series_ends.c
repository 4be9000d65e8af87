/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_ends.c: the newest timestamp of each series that a transaction appends to.
 *
 * A lookup in storage lists all pending chunks of its series, and nothing compacts those of an open
 * transaction. So a transaction that flushes n times would list n^2 / 2 chunks. A row after the end
 * of its series needs no lookup.
 *
 * The ends hold while the snapshot is the same, and the marker of the last flush is the newest one.
 * A commit changes the snapshot, a rollback removes the marker, and any other change adds a marker.
 */
#include "index/series/series_ends.h"

#include <assert.h>

#include "engine/base/status.h"

/* Further series are looked up after each flush. */
enum { ENDS_BYTES_MAX = 32 * 1024 * 1024, END_ENTRY_BYTES = 64 };

void sdb__series_ends_clear(struct series_ends *ends)
{
    const sdb_allocator *allocator = ends->arena.allocator;

    sdb_table_free(ends->times);
    sdb__arena_done(&ends->arena);
    *ends = (struct series_ends){.arena.allocator = allocator};
}

/* Returns SDB_END if it is not. */
static sdb_status is_newest_marker(const struct series_view *view, sdb_cursor *cursor, uint64_t id)
{
    struct store_key k;
    sdb_slice key;

    key_of_id(&k, PREFIX_MARKER, id);
    TRY(sdb__series_seek(view, cursor, &k, k.size, &key, NULL));
    const sdb_status status = sdb__series_advance(view, cursor, &k, 1, &key, NULL);

    return status == SDB_END ? SDB_OK : status == SDB_OK ? SDB_END : status;
}

sdb_status sdb__series_ends_check(struct series_ends *ends, const struct series_view *view)
{
    sdb_status status = SDB_END;

    if (ends->is_checked) return SDB_OK;
    if (ends->marker && ends->snapshot == sdb__model_snapshot(view->txn)) {
        sdb_cursor *cursor;

        TRY(sdb_cursor_open(view->txn, view->model->keyspace, NULL, &cursor));
        status = is_newest_marker(view, cursor, ends->marker);
        sdb_cursor_close(cursor);
    }
    if (status < SDB_OK) return status;
    if (status != SDB_OK) sdb__series_ends_clear(ends);
    ends->is_checked = true;
    return SDB_OK;
}

int64_t sdb__series_ends_get(const struct series_ends *ends, sdb_slice series)
{
    const int64_t *end = ends->times ? sdb_table_get(ends->times, series) : NULL;

    assert(ends->is_checked);
    return end ? *end : TIME_MAX;
}

sdb_status sdb__series_ends_raise(struct series_ends *ends, sdb_slice series, int64_t end,
                                  int64_t last)
{
    int64_t *known = ends->times ? sdb_table_get(ends->times, series) : NULL;

    assert(ends->is_checked);
    if (known) {
        *known = time_later(*known, last);
        return SDB_OK;
    }
    /* Most transactions flush only once, so the first flush records nothing. */
    if (!ends->marker || end == TIME_MAX || ends->bytes >= ENDS_BYTES_MAX) return SDB_OK;
    if (!ends->times) TRY(sdb_table_new(ends->arena.allocator, &ends->times));
    known = sdb__arena_alloc(&ends->arena, sizeof *known);
    if (!known) return SDB_NOMEM;
    *known = time_later(end, last);
    ends->bytes += END_ENTRY_BYTES + series.size;
    return sdb_table_put(ends->times, series, known, NULL);
}

void sdb__series_ends_note_flush(struct series_ends *ends, const sdb_txn *txn, uint64_t marker)
{
    assert(ends->is_checked && marker);
    ends->snapshot = sdb__model_snapshot(txn);
    ends->marker = marker;
}
