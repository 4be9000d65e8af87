/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_deleted.c: tells whether a time-series table stores deleted, replaced or expired data.
 *
 * A pending chunk hides nothing if it only appends rows at later times than its series has. Rows
 * that arrive out of order count as replacements, since telling them apart costs as much as a fold.
 */
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "index/series/series_fold.h"

struct deleted_search {
    struct series_view view;
    struct series_fold fold;
    struct store_key prefix, series; /* of pending chunks, and of the last one's series */
    int64_t last;                    /* no row of that series so far is later */
    struct buffer stored;
    struct series_rows rows;
};

static sdb_status enter_series(struct deleted_search *s, sdb_slice series)
{
    struct series_ref ref;

    if (s->series.size == 1 + series.size &&
        memcmp(s->series.bytes + 1, series.data, series.size) == 0)
        return SDB_OK;
    key_begin(&s->series, PREFIX_PENDING, series);
    TRY(sdb__series_find(&s->view, (sdb_slice){s->series.bytes + 1, series.size}, &ref));
    s->last = ref.id ? ref.last : INT64_MIN;
    return SDB_OK;
}

static sdb_status check_pending(struct deleted_search *s, sdb_slice key, sdb_slice value,
                                bool *out_hides)
{
    const struct series_layout layout = series_layout_of(&s->view.config, s->view.config.levels);
    struct series_chunk chunk;
    struct pending pending;
    sdb_slice series;

    TRY(sdb__series_pending_parse(key, &series, &pending));
    if (pending_is_mark(series, &pending)) return SDB_OK;
    *out_hides = pending.level || !pending.count || s->view.config.dropped_count;
    if (*out_hides) return SDB_OK;
    TRY(sdb__series_chunk_copy(s->rows.allocator, value, &s->stored, &chunk));
    TRY(enter_series(s, series));
    sdb__series_rows_reset(&s->rows, layout_width(&layout));
    TRY(sdb__series_chunk_decode(&chunk, &layout, &s->rows, NULL));
    *out_hides = chunk.has_ops;
    for (size_t i = 0; i < s->rows.count; s->last = s->rows.times[i++])
        if (s->rows.times[i] <= s->last) *out_hides = true;
    return SDB_OK;
}

static sdb_status find_hiding_chunk(struct deleted_search *s)
{
    bool hides = false;
    sdb_slice key, value;

    key_begin(&s->prefix, PREFIX_PENDING, (sdb_slice){NULL, 0});
    TRY(sdb__series_seek(&s->view, s->fold.cursor, &s->prefix, 1, &key, &value));
    for (;;) {
        TRY(check_pending(s, key, value, &hides));
        if (hides) return SDB_OK;
        TRY(sdb__series_advance(&s->view, s->fold.cursor, &s->prefix, 1, &key, &value));
    }
}

/* Retention may be due, or half done. Chunks are ordered by level and partition. */
static sdb_status find_expired_chunk(struct deleted_search *s)
{
    const struct series_config *config = &s->view.config;

    for (const struct series_level *l = config->levels; l < config->levels + config->level_count;
         l++) {
        sdb_slice key;

        if (!l->retention) continue;
        key_of_level(&s->prefix, l->id);
        const sdb_status status =
            sdb__series_seek(&s->view, s->fold.cursor, &s->prefix, 3, &key, NULL);

        if (status == SDB_END) continue;
        TRY(status);
        if (key.size != CHUNK_KEY_SIZE) return sdb__series_corrupt("a chunk has an invalid key");
        if (key_time(key, 3) <
            time_floor(sdb__series_cutoff(&s->view, l), sdb__series_partition(config, l)))
            return SDB_OK;
    }
    return SDB_END;
}

sdb_status sdb__series_find_deleted(struct model *model, sdb_txn *txn)
{
    HEAP_LOCAL(struct deleted_search, s, 1, model->allocator);
    sdb_status status;

    if (!s) return SDB_NOMEM;
    *s = (struct deleted_search){.fold.view = &s->view, .rows.allocator = model->allocator};
    TRY(sdb__series_view(model, txn, &s->view));
    TRY(sdb_cursor_open(txn, model->keyspace, NULL, &s->fold.cursor));
    status = find_hiding_chunk(s);
    if (status == SDB_END) status = find_expired_chunk(s);
    if (status == SDB_END) status = sdb__series_find_chunkless(&s->fold);
    if (status == SDB_END) status = sdb__series_find_dropped_metrics(&s->view, s->fold.cursor);
    sdb_cursor_close(s->fold.cursor);
    sdb__series_rows_done(&s->rows);
    sdb__buffer_done(model->allocator, &s->stored);
    return status;
}
