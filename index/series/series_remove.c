/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_remove.c: removes a series whose last row or bucket has been deleted.
 *
 * Retention alone would keep its tag values in the catalog for as long as any level keeps its time
 * range. Its expired chunks are deleted with it, because every chunk needs a registered series.
 * Pending chunks need none: folding them registers the series again. But those of raw rows may need
 * the expired rows to compute a bucket, so they keep the series.
 *
 * Costs: a seek for each partition in the series' time range, until a chunk that has not expired.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/series/series_fold.h"

enum { SEEK_WORK = 32 };

/* Finds the key of the series' first chunk that ends at `time` or later, or returns SDB_END. */
static sdb_status find_chunk(struct series_fold *f, const struct series_level *level, int64_t time,
                             struct store_key *out)
{
    const int64_t width = sdb__series_partition(&f->view->config, level);
    int64_t partition = time_floor(time_later(time, f->series.first), width);

    while (partition <= f->series.last) {
        sdb_slice key;

        f->work += SEEK_WORK;
        key_of_chunk(out, level->id, partition, f->series.id, time);
        TRY(sdb__series_seek(f->view, f->cursor, out, 3, &key, NULL));
        if (key.size != CHUNK_KEY_SIZE) return sdb__series_corrupt("a chunk has an invalid key");
        if (key_has_prefix(key, out, CHUNK_KEY_PREFIX)) {
            memcpy(out->bytes, key.data, key.size);
            return SDB_OK;
        }
        partition = time_later(partition + width, key_time(key, 3));
    }
    return SDB_END;
}

static sdb_status delete_chunks(struct series_fold *f, const struct series_level *level)
{
    int64_t time = TIME_MIN;
    struct store_key k;
    sdb_status status;

    while ((status = find_chunk(f, level, time, &k)) == SDB_OK) {
        time = key_time(key_slice(&k), CHUNK_KEY_PREFIX);
        if (!time_is_valid(time)) return sdb__series_corrupt("a chunk has an invalid key");
        TRY(sdb__del_known(f->view->txn, f->view->model->keyspace, key_slice(&k)));
    }
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__series_remove_if_empty(struct series_fold *f, bool is_registered,
                                       bool *out_is_removed)
{
    const struct series_config *config = &f->view->config;
    struct series_view at_start = *f->view; /* folding itself treats no row as expired */
    struct store_key k;
    sdb_status status;
    sdb_slice key;

    assert(f->view->progress.phase == PHASE_FOLD);
    at_start.now = f->view->progress.round_time;
    *out_is_removed = false;
    key_begin(&k, PREFIX_PENDING, f->series.key);
    key_add_number(&k, 0, 2);
    status = sdb__series_seek(f->view, f->cursor, &k, k.size, &key, NULL);
    if (status != SDB_END) return status;
    for (unsigned i = 0; i < config->level_count; i++) {
        const struct series_level *level = &config->levels[i];

        status = find_chunk(f, level, sdb__series_cutoff(&at_start, level), &k);
        if (status != SDB_END) return status;
    }
    for (unsigned i = 0; i < config->level_count; i++) TRY(delete_chunks(f, &config->levels[i]));
    *out_is_removed = true;
    return is_registered ? sdb__series_unregister(f->view, &f->series) : SDB_OK;
}

/* ---- series that releases up to 0.4.0 left registered ------------------------------------- */

struct catalog_walk {
    struct store_key next, after_step;
    bool is_done;
};

static sdb_status find_any_chunk(struct series_fold *f)
{
    const struct series_config *config = &f->view->config;
    struct store_key k;

    for (unsigned i = 0; i < config->level_count; i++) {
        const sdb_status status = find_chunk(f, &config->levels[i], TIME_MIN, &k);

        if (status != SDB_END) return status;
    }
    return SDB_END;
}

/* Reads the first series from `k` on. Its key stays in `k` while the cursor moves on. */
static sdb_status read_next_series(struct series_fold *f, struct store_key *k)
{
    sdb_slice key, value;

    TRY(sdb__series_seek(f->view, f->cursor, k, 1, &key, &value));
    TRY(sdb__series_parse_ref(key, value, &f->series));
    key_begin(k, PREFIX_SERIES, f->series.key);
    f->series.key.data = k->bytes + 1;
    return SDB_OK;
}

sdb_status sdb__series_find_chunkless(struct series_fold *f)
{
    struct store_key k;

    for (key_begin(&k, PREFIX_SERIES, (sdb_slice){NULL, 0});; k.bytes[k.size++] = 0) {
        TRY(read_next_series(f, &k));
        const sdb_status status = find_any_chunk(f);

        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    }
}

/* Moves `k` past the series that it has examined. SDB_END after the last one. */
static sdb_status remove_some(struct series_fold *f, struct store_key *k)
{
    for (; f->work < (uint64_t)MODEL_STEP_BYTES; f->work += SEEK_WORK + k->size) {
        TRY(read_next_series(f, k));
        const sdb_status status = find_any_chunk(f);

        TRY(status == SDB_END ? sdb__series_unregister(f->view, &f->series) : status);
        k->bytes[k->size++] = 0;
    }
    return SDB_OK;
}

/* It may be repeated after a conflict, so walk->next moves only once it has committed. */
static sdb_status removal_step(struct model *model, sdb_txn *txn, void *context)
{
    struct catalog_walk *walk = context;
    struct series_view view;
    struct series_fold f = {.view = &view};
    sdb_status status;

    TRY(sdb__series_view(model, txn, &view));
    TRY(sdb_cursor_open(txn, model->keyspace, NULL, &f.cursor));
    walk->after_step = walk->next;
    status = remove_some(&f, &walk->after_step);
    sdb_cursor_close(f.cursor);
    walk->is_done = status == SDB_END;
    return walk->is_done ? SDB_OK : status;
}

sdb_status sdb__series_remove_chunkless(struct model *model)
{
    struct catalog_walk walk;

    key_begin(&walk.after_step, PREFIX_SERIES, (sdb_slice){NULL, 0});
    do {
        walk.next = walk.after_step;
        walk.is_done = true; /* if the table has been dropped, no step runs */
        TRY(sdb__model_run_as_step(model, removal_step, &walk));
    } while (!walk.is_done);
    return SDB_OK;
}
