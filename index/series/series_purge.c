/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_purge.c: removes the values of dropped metrics from main chunks, for secure delete.
 *
 * Decoding skips their sections, so a chunk is decoded and encoded again. Nothing stored says which
 * chunks are done: all are read, and those that change are written.
 */
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/series/series_fold.h"

struct metric_purge {
    struct series_view view;
    unsigned dropped_count; /* that need no work, and then those that this pass removes */
    struct store_key next, after_step;
    bool has_begun, is_done;
    struct buffer stored, encoded;
    struct series_rows rows;
};

/* Encodes the next chunk from `k` on again, and sets `k` to its key. SDB_END: there is none. */
static sdb_status encode_next_chunk(struct metric_purge *p, sdb_cursor *cursor, struct store_key *k,
                                    bool *out_has_changed)
{
    const struct series_view *view = &p->view;
    struct series_chunk chunk;
    sdb_slice key, value;

    *out_has_changed = false;
    TRY(sdb__series_seek(view, cursor, k, 1, &key, &value));
    if (key.size != CHUNK_KEY_SIZE) return sdb__series_corrupt("a chunk has an invalid key");
    memcpy(k->bytes, key.data, key.size);
    k->size = key.size;
    const struct series_level *level =
        sdb__series_level(&view->config, (unsigned)k->bytes[1] << 8 | k->bytes[2]);

    if (!level) return SDB_OK; /* of a rollup that has been dropped */
    const struct series_layout layout = series_layout_of(&view->config, level);

    sdb__series_rows_reset(&p->rows, layout_width(&layout));
    TRY(sdb__series_chunk_copy(p->rows.allocator, value, &p->stored, &chunk));
    TRY(sdb__series_chunk_decode(&chunk, &layout, &p->rows, NULL));
    TRY(sdb__series_chunk_encode(&layout, &p->rows, 0, p->rows.count, &p->encoded));
    *out_has_changed =
        p->encoded.size != value.size || memcmp(p->encoded.data, p->stored.data, value.size) != 0;
    return SDB_OK;
}

static void end_metric_purge(struct metric_purge *p)
{
    sdb__buffer_done(p->rows.allocator, &p->stored);
    sdb__buffer_done(p->rows.allocator, &p->encoded);
    sdb__series_rows_done(&p->rows);
}

sdb_status sdb__series_find_dropped_metrics(const struct series_view *view, sdb_cursor *cursor)
{
    if (!view->config.dropped_count) return SDB_END;
    HEAP_LOCAL(struct metric_purge, p, 1, view->model->allocator);
    sdb_status status = SDB_OK;

    if (!p) return SDB_NOMEM;
    *p = (struct metric_purge){.view = *view, .rows.allocator = view->model->allocator};
    key_begin(&p->next, PREFIX_CHUNK, (sdb_slice){NULL, 0});
    for (bool has_changed = false; status == SDB_OK && !has_changed;
         p->next.bytes[p->next.size++] = 0)
        status = encode_next_chunk(p, cursor, &p->next, &has_changed);
    end_metric_purge(p);
    return status;
}

/* SDB_END after the last chunk. */
static sdb_status rewrite_some(struct metric_purge *p, sdb_cursor *cursor)
{
    struct store_key *k = &p->after_step;

    *k = p->next;
    for (size_t bytes = 0; bytes < (size_t)MODEL_STEP_BYTES; bytes += p->stored.size + k->size) {
        bool has_changed;

        TRY(encode_next_chunk(p, cursor, k, &has_changed));
        if (has_changed)
            TRY(sdb_put(p->view.txn, p->view.model->keyspace, key_slice(k),
                        (sdb_slice){p->encoded.data, p->encoded.size}));
        k->bytes[k->size++] = 0; /* the next possible key */
    }
    return SDB_OK;
}

/* It may be repeated after a conflict, so p->next moves only once it has committed. */
static sdb_status purge_step(struct model *model, sdb_txn *txn, void *context)
{
    struct metric_purge *p = context;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb__series_view(model, txn, &p->view));
    if (!p->has_begun && p->view.config.dropped_count == p->dropped_count) return SDB_OK;
    if (!p->has_begun) p->dropped_count = p->view.config.dropped_count;
    p->has_begun = true;
    TRY(sdb_cursor_open(txn, model->keyspace, NULL, &cursor));
    status = rewrite_some(p, cursor);
    sdb_cursor_close(cursor);
    p->is_done = status == SDB_END;
    return p->is_done ? SDB_OK : status;
}

sdb_status sdb__series_purge_metrics(struct model *model, unsigned *dropped_count)
{
    struct metric_purge p = {.dropped_count = *dropped_count, .rows.allocator = model->allocator};
    sdb_status status;

    key_begin(&p.after_step, PREFIX_CHUNK, (sdb_slice){NULL, 0});
    do {
        p.next = p.after_step;
        p.is_done = true; /* unless the step finds work */
        status = sdb__model_run_as_step(model, purge_step, &p);
    } while (status == SDB_OK && !p.is_done);
    if (status == SDB_OK) *dropped_count = p.dropped_count;
    end_metric_purge(&p);
    return status;
}
