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
