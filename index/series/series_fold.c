/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_fold.c: folds the pending chunks of a series into its main chunks.
 *
 * Changes that fall into or before a chunk rewrite that chunk. Changes after the last chunk of a
 * partition start a new one, which absorbs its predecessors while they are at most twice its size.
 * A row that arrives alone is thus rewritten O(log CHUNK_ROWS) times until its chunk is full.
 * Chunks grow to half their size and are then filled in one step, because a large value that is
 * replaced leaves a hole in the file until the next checkpoint. The small chunks at the end of a
 * partition are joined when the series moves on to a later one.
 *
 * New rows are added to the rollups. After any other change, the buckets are computed again.
 */
#include "index/series/series_fold.h"

#include "engine/base/heap_local.h"
#include "engine/base/mutant.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "index/kv/core/above.h"

enum { KEY_WORK = 32, CELLS_PER_WORK = 8, TAIL_MAX = 16, PENDING_MAX = 512 };

static void level_done(struct fold_level *l)
{
    if (!l->changes.allocator) return;
    sdb__series_rows_done(&l->changes);
    sdb__series_rows_done(&l->base);
    sdb__series_rows_done(&l->merged);
}

void sdb__series_fold_done(struct series_fold *f)
{
    sdb_cursor_close(f->cursor);
    level_done(&f->own);
    level_done(&f->rollup);
    sdb__bucket_reader_done(&f->buckets);
    sdb__buffer_done(f->view->model->allocator, &f->bytes);
}

static void select_level(struct series_fold *f, struct fold_level *l,
                         const struct series_level *level)
{
    l->level = level;
    l->layout = series_layout_of(&f->view->config, level);
    l->changes.allocator = l->base.allocator = l->merged.allocator = f->view->model->allocator;
    sdb__series_rows_reset(&l->changes, layout_width(&l->layout));
}

/* ---- main chunks -------------------------------------------------------------------------- */

static int64_t partition_of(const struct series_fold *f, const struct fold_level *l, int64_t time)
{
    return time_floor(time, sdb__series_partition(&f->view->config, l->level));
}

/* Appends the rows of a chunk, and deletes it. */
static sdb_status take_chunk(struct series_fold *f, const struct series_layout *layout,
                             const struct store_key *k, int64_t last, struct series_rows *rows)
{
    struct series_chunk chunk;

    TRY(sdb__series_load(f->view, key_slice(k), last, &f->bytes, &chunk));
    TRY(sdb__series_chunk_decode(&chunk, layout, rows, NULL));
    f->work += KEY_WORK + chunk.count * (rows->width + 1) / CELLS_PER_WORK;
    return sdb__del_known(f->view->txn, f->view->model->keyspace, key_slice(k));
}

enum chunking {
    CHUNKS_FULL,    /* and the rest in one */
    CHUNKS_GROWING, /* full ones, and the rest in ones of at most half the size */
    CHUNKS_EVEN     /* all with some room */
};

static size_t next_chunk_size(size_t left, enum chunking chunking)
{
    const size_t chunks = (left + CHUNK_ROWS - 1) / CHUNK_ROWS;

    if (chunking == CHUNKS_EVEN) return (left + chunks - 1) / chunks;
    if (left >= CHUNK_ROWS) return CHUNK_ROWS;
    return chunking == CHUNKS_GROWING && left > CHUNK_ROWS / 2 ? CHUNK_ROWS / 2 : left;
}

/* Not inlined, so that its key is not on the stack while a chunk is encoded. */
static APART sdb_status put_encoded(struct series_fold *f, const struct fold_level *l, int64_t last)
{
    struct store_key k;

    key_of_chunk(&k, l->level->id, partition_of(f, l, last), f->series.id, last);
    return sdb_put(f->view->txn, f->view->model->keyspace, key_slice(&k),
                   (sdb_slice){f->bytes.data, f->bytes.size});
}

/* Writes rows of one partition. */
static sdb_status put_chunks(struct series_fold *f, const struct fold_level *l,
                             const struct series_rows *rows, enum chunking chunking)
{
    for (size_t from = 0; from < rows->count;) {
        const size_t to = from + sdb__series_chunk_rows(rows, from,
                                                        next_chunk_size(rows->count - from,
                                                                        chunking));

        TRY(sdb__series_chunk_encode(&l->layout, rows, from, to, &f->bytes));
        TRY(put_encoded(f, l, rows->times[to - 1]));
        f->work += KEY_WORK + f->bytes.size;
        from = to;
    }
    return SDB_OK;
}

/*
 * Lists the last times of the chunks at the end of a partition, newest first, that `rows` new rows
 * absorb: all that are not full if that fills a chunk, and otherwise those of a similar size.
 */
static sdb_status find_tail(struct series_fold *f, const struct fold_level *l, int64_t partition,
                            size_t rows, int64_t out_lasts[TAIL_MAX], size_t *out_count)
{
    struct series_chunk chunk;
    struct store_key k;
    sdb_slice key, value;
    sdb_status status;
    size_t count = 0;

    *out_count = 0;
    key_of_chunk(&k, l->level->id, partition, f->series.id, INT64_MAX);
    status = sdb_cursor_seek_back(f->cursor, key_slice(&k), &key, &value);
    for (; status == SDB_OK && count < TAIL_MAX;
         status = sdb_cursor_prev(f->cursor, &key, &value)) {
        if (key.size != CHUNK_KEY_SIZE || !key_has_prefix(key, &k, CHUNK_KEY_PREFIX)) break;
        TRY(sdb__series_chunk_copy(l->base.allocator, value, &f->bytes, &chunk));
        if (chunk.count == CHUNK_ROWS) break;
        if (value.size > CHUNK_STRING_BYTES / 4 &&
            memchr(l->layout.kinds, METRIC_STRING, l->layout.metric_count))
            break;
        if (*out_count == count && chunk.count <= 2 * rows && rows + chunk.count <= CHUNK_ROWS / 2)
            ++*out_count;
        rows += chunk.count;
        out_lasts[count++] = key_time(key, CHUNK_KEY_PREFIX);
    }
    if (rows >= CHUNK_ROWS) *out_count = count;
    return status == SDB_END ? SDB_OK : status;
}

/* Writes `added` after the last chunk of a partition. Without rows, it joins the small chunks. */
static sdb_status append_rows(struct series_fold *f, struct fold_level *l, int64_t partition,
                              const struct series_rows *added)
{
    int64_t lasts[TAIL_MAX];
    struct store_key k;
    size_t count = 0;

    TRY(find_tail(f, l, partition, added ? added->count : CHUNK_ROWS, lasts, &count));
    if (added && count == 0) return put_chunks(f, l, added, CHUNKS_GROWING);
    if (!added && count < 2) return SDB_OK;
    sdb__series_rows_reset(&l->base, l->changes.width);
    while (count-- > 0) {
        key_of_chunk(&k, l->level->id, partition, f->series.id, lasts[count]);
        TRY(take_chunk(f, &l->layout, &k, lasts[count], &l->base));
    }
    if (added) TRY(sdb__series_rows_append(&l->base, added, 0, added->count));
    return put_chunks(f, l, &l->base, added ? CHUNKS_GROWING : CHUNKS_FULL);
}

/* Widens the series' time range to the raw partition of `time`. */
static void cover(struct series_fold *f, int64_t time)
{
    const int64_t width = f->view->config.partition;

    if (time >= f->series.first && time <= f->series.last) return;
    f->series.first = time_earlier(f->series.first, time_later(time_floor(time, width), TIME_MIN));
    f->series.last = time_later(f->series.last,
                                time_earlier(time_bucket_last(time, width), TIME_MAX));
    f->is_series_changed = true;
}

/*
 * Applies the changes from `from` on that concern one chunk, or the end of one partition, and
 * returns where they end. *out_is_append: l->merged are the rows that they added.
 */
static sdb_status apply_piece(struct series_fold *f, struct fold_level *l, size_t from,
                              size_t *out_to, bool *out_is_append)
{
    const int64_t time = l->changes.times[from], partition = partition_of(f, l, time);
    int64_t last = partition + sdb__series_partition(&f->view->config, l->level) - 1;
    sdb_status status = SDB_END;
    struct store_key k;
    sdb_slice key;

    sdb__series_rows_reset(&l->base, l->changes.width);
    key_of_chunk(&k, l->level->id, partition, f->series.id, time);
    if (f->series.first <= last && f->series.last >= time)
        status = sdb__series_seek(f->view, f->cursor, &k, CHUNK_KEY_PREFIX, &key, NULL);
    *out_is_append = status == SDB_END;
    if (status != SDB_END) {
        TRY(status);
        if (key.size != CHUNK_KEY_SIZE || key_time(key, CHUNK_KEY_PREFIX) > last)
            return sdb__series_corrupt("a chunk has an invalid key");
        last = key_time(key, CHUNK_KEY_PREFIX);
        key_of_chunk(&k, l->level->id, partition, f->series.id, last);
        TRY(take_chunk(f, &l->layout, &k, last, &l->base));
    }
    *out_to = sdb__series_rows_after(&l->changes, from, last);
    TRY(sdb__series_rows_apply(&l->layout, &l->base, &l->changes, from, *out_to, &l->merged));
    if (l->merged.count == 0) return SDB_OK;
    if (!l->layout.is_rollup && time > f->series.last && f->series.first <= f->series.last)
        TRY(append_rows(f, l, partition_of(f, l, f->series.last), NULL));
    cover(f, l->merged.times[0]);
    cover(f, l->merged.times[l->merged.count - 1]);
    return *out_is_append ? append_rows(f, l, partition, &l->merged)
                          : put_chunks(f, l, &l->merged, CHUNKS_EVEN);
}

/* Applies and clears the changes of a rollup. */
static sdb_status apply_to_rollup(struct series_fold *f, struct fold_level *l)
{
    bool is_append;

    TRY(sdb__series_rows_sort(&l->changes));
    /* A bucket that begins before TIME_MIN is not stored. Queries use its raw rows. */
    for (size_t from = sdb__series_rows_after(&l->changes, 0, TIME_MIN - 1);
         from < l->changes.count;)
        TRY(apply_piece(f, l, from, &from, &is_append));
    l->changes.count = 0;
    return SDB_OK;
}

/* ---- rollups ------------------------------------------------------------------------------ */

static sdb_status add_to_rollups(struct series_fold *f, const struct series_rows *rows, size_t from,
                                 size_t to)
{
    const struct series_config *config = &f->view->config;

    for (unsigned i = 1; i < config->level_count; i++) {
        select_level(f, &f->rollup, &config->levels[i]);
        for (size_t at = from; at < to; at += CHUNK_ROWS) {
            TRY(sdb__series_roll_up(&f->own.layout, rows, at,
                                    to - at < CHUNK_ROWS ? to : at + CHUNK_ROWS,
                                    config->levels[i].width, &f->rollup.changes));
            if (f->rollup.changes.count >= CHUNK_ROWS) TRY(apply_to_rollup(f, &f->rollup));
        }
        TRY(apply_to_rollup(f, &f->rollup));
    }
    return SDB_OK;
}

/* Replaces the buckets of f->rollup from `first` to `last` that have raw rows. */
static sdb_status recompute(struct series_fold *f, int64_t first, int64_t last)
{
    const int64_t width = f->rollup.level->width;
    struct series_ref series = f->series;
    struct bucket_reader *b = &f->buckets;
    sdb_status status;

    series.has_pending = false;
    b->query.buckets = (struct time_buckets){.width = width, .origin = TIME_ORIGIN};
    b->query.first = time_floor(first, width);
    b->query.last = time_bucket_last(last, width);
    TRY(sdb__bucket_reader_start(b, &series));
    while ((status = sdb__bucket_reader_next(b)) == SDB_OK) {
        TRY(sdb__series_put_rollup(&f->rollup.changes, SERIES_REPLACE, &b->bucket));
        f->work += (uint64_t)b->bucket.rows * (b->query.metric_count + 1) / CELLS_PER_WORK;
        if (f->rollup.changes.count >= CHUNK_ROWS) TRY(apply_to_rollup(f, &f->rollup));
    }
    return status == SDB_END ? apply_to_rollup(f, &f->rollup) : status;
}

/* Brings the rollups up to date with the raw changes `from` to `to` - 1, which were applied. */
static sdb_status recompute_changed(struct series_fold *f, size_t from, size_t to)
{
    const struct series_config *config = &f->view->config;
    const struct series_rows *changes = &f->own.changes;

    for (unsigned i = 1; i < config->level_count; i++) {
        const int64_t width = config->levels[i].width;

        select_level(f, &f->rollup, &config->levels[i]);
        /* A bucket may have lost its last row. */
        for (size_t at = from; at < to && !MUTANT(series_rollup_keeps_empty); at++) {
            if (changes->ops[at] != SERIES_DELETE) continue;
            TRY(sdb__series_rows_add(&f->rollup.changes, time_floor(changes->times[at], width),
                                     SERIES_DELETE));
            at = sdb__series_rows_after(changes, at,
                                        time_bucket_last(changes->times[at], width)) - 1;
        }
        TRY(recompute(f, changes->times[from], changes->times[to - 1]));
    }
    return SDB_OK;
}

static sdb_status recompute_all(struct series_fold *f, const struct pending *request)
{
    const struct series_config *config = &f->view->config;

    for (unsigned i = 1; i < config->level_count; i++) {
        select_level(f, &f->rollup, &config->levels[i]);
        TRY(recompute(f, request->first, request->last));
    }
    return SDB_OK;
}

static sdb_status apply_to_raw(struct series_fold *f)
{
    struct fold_level *l = &f->own;
    size_t from, to;

    TRY(sdb__series_rows_sort(&l->changes));
    /* These expired after they were written, and the other rows of their buckets are gone. */
    from = sdb__series_rows_after(&l->changes, 0, f->view->progress.horizon - 1);
    if (from) TRY(add_to_rollups(f, &l->changes, 0, from));
    for (; from < l->changes.count; from = to) {
        bool is_append;

        TRY(apply_piece(f, l, from, &to, &is_append));
        TRY(is_append ? add_to_rollups(f, &l->merged, 0, l->merged.count)
                      : recompute_changed(f, from, to));
    }
    return SDB_OK;
}

/* ---- pending chunks ----------------------------------------------------------------------- */

/* Moves on to a pending chunk of the series with an id up to `last_id`, or returns SDB_END. */
static sdb_status find_pending(struct series_fold *f, bool is_first, uint64_t last_id,
                               struct pending *out, sdb_slice *out_value)
{
    sdb_slice key, series;
    struct store_key k;

    key_begin(&k, PREFIX_PENDING, f->series.key);
    TRY((is_first ? sdb__series_seek : sdb__series_advance)(f->view, f->cursor, &k, k.size, &key,
                                                            out_value));
    for (;;) {
        TRY(sdb__series_pending_parse(key, &series, out));
        if (pending_is_mark(series, out)) {
            sdb__series_key_after_marks(&k);
        } else {
            if (out->id <= last_id) return SDB_OK;
            if (out->level == UINT16_MAX) return SDB_END;
            k.size = 1 + f->series.key.size;
            key_add_number(&k, out->level + 1u, 2);
        }
        TRY(sdb__series_seek(f->view, f->cursor, &k, 1 + f->series.key.size, &key, out_value));
    }
}

/* Reads pending chunks of one level into f->own.changes. SDB_END: the series has no others. */
static sdb_status read_pending(struct series_fold *f, uint64_t last_id,
                               struct pending taken[PENDING_MAX], size_t *count)
{
    const struct series_level *level;
    struct fold_level *l = &f->own;
    struct series_chunk chunk;
    struct pending p;
    sdb_slice value;

    TRY(find_pending(f, true, last_id, &p, &value));
    level = sdb__series_level(&f->view->config, p.level); /* NULL: a rollup that was dropped */
    if (level) select_level(f, l, level);
    do {
        taken[(*count)++] = p;
        f->work += KEY_WORK;
        if (p.level == 0 && p.count == 0) return recompute_all(f, &p);
        if (level) {
            TRY(sdb__series_chunk_copy(l->changes.allocator, value, &f->bytes, &chunk));
            TRY(sdb__series_chunk_decode(&chunk, &l->layout, &l->changes, NULL));
            f->work += chunk.count * (l->changes.width + 1) / CELLS_PER_WORK;
        }
        TRY(find_pending(f, false, last_id, &p, &value));
    } while (*count < PENDING_MAX && p.level == taken[0].level && !rows_fill_batch(&l->changes));
    return SDB_OK;
}

static sdb_status take_pending(struct series_fold *f, uint64_t last_id)
{
    HEAP_LOCAL(struct pending, taken, PENDING_MAX, f->view->model->allocator);
    sdb_status status;
    struct store_key k;
    size_t count = 0;

    if (!taken) return SDB_NOMEM;
    f->own.changes.count = 0;
    status = read_pending(f, last_id, taken, &count);
    for (size_t i = 0; i < count && status >= SDB_OK; i++) {
        sdb__series_pending_key(&k, f->series.key, &taken[i]);
        TRY(sdb__del_known(f->view->txn, f->view->model->keyspace, key_slice(&k)));
    }
    return status;
}

static sdb_status prepare(struct series_fold *f)
{
    const struct series_view *view = f->view;
    const struct bucket_query query = {.metric_count = view->config.metric_count};

    if (f->cursor) return SDB_OK;
    TRY(sdb_cursor_open(view->txn, view->model->keyspace, NULL, &f->cursor));
    return view->config.level_count > 1 ? sdb__bucket_reader_open(&f->buckets, view, &query)
                                        : SDB_OK;
}

sdb_status sdb__series_fold(struct series_fold *f, sdb_slice series, uint64_t last_id,
                            bool *out_is_done)
{
    sdb_status status;
    bool is_new, deletes, is_removed = false;

    TRY(prepare(f));
    TRY(sdb__series_find(f->view, series, &f->series));
    is_new = f->series.id == 0;
    if (is_new) f->series.id = sdb__model_next_id(f->view->model);
    f->is_series_changed = false;
    status = take_pending(f, last_id);
    *out_is_done = status == SDB_END;
    if (status != SDB_END) TRY(status);
    deletes = f->own.changes.count &&
              memchr(f->own.changes.ops, SERIES_DELETE, f->own.changes.count);
    if (f->own.changes.count)
        TRY(f->own.layout.is_rollup ? apply_to_rollup(f, &f->own) : apply_to_raw(f));
    if (deletes) TRY(sdb__series_remove_if_empty(f, !is_new, &is_removed));
    if (is_removed || !f->is_series_changed) return SDB_OK;
    f->work += is_new ? 3 * series.size + (size_t)4 * KEY_WORK : series.size;
    return sdb__series_register(f->view, &f->series, is_new);
}
