/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_writer.c: buffers changes, and flushes them as pending chunks.
 *
 * The buffer is a log, so a mark is a row count. A flush groups the log by series and sorts each
 * group by time. Rows that have already expired are not stored, but they are added to the rollups
 * that still keep their time.
 */
#include "index/series/series_writer.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/series/series_locks.h"
#include "index/series/series_lookup.h"
#include "index/series/series_summary.h"

enum { BUFFER_BYTES = 8 * 1024 * 1024, TABLE_ENTRY_BYTES = 48 };
enum { LEAF_ROWS_MIN = 64 };

static void buffer_free(const sdb_allocator *allocator, struct series_buffer *b)
{
    sdb__series_forget_stored(allocator, b);
    sdb_table_free(b->row_index);
    sdb_table_free(b->index);
    sdb__arena_done(&b->arena);
    sdb__mem_free(allocator, b->rows);
    sdb__mem_free(allocator, b->cells);
    sdb__mem_free(allocator, b->nulls);
    sdb__buffer_done(allocator, &b->texts);
    *b = (struct series_buffer){.arena.allocator = allocator};
}

void sdb__series_writer_init(struct series_writer *w, const sdb_allocator *allocator,
                             unsigned metric_count)
{
    *w = (struct series_writer){.allocator = allocator, .metric_count = metric_count};
    w->buffer.arena.allocator = w->saved.arena.allocator = w->ends.arena.allocator = allocator;
}

void sdb__series_writer_done(struct series_writer *w)
{
    sdb__series_writer_release(w);
    sdb__series_writer_discard(w);
    sdb__series_ends_clear(&w->ends);
}

void sdb__series_writer_discard(struct series_writer *w)
{
    if (w->is_marked && w->mark && !w->is_saved) {
        w->saved = w->buffer;
        w->buffer = (struct series_buffer){.arena.allocator = w->allocator};
        w->is_saved = true;
    }
    buffer_free(w->allocator, &w->buffer);
    w->ends.is_checked = false;
}

void sdb__series_writer_mark(struct series_writer *w)
{
    w->is_marked = true;
    w->mark = w->buffer.count;
}

void sdb__series_writer_release(struct series_writer *w)
{
    if (w->is_saved) buffer_free(w->allocator, &w->saved);
    w->is_marked = w->is_saved = false;
}

void sdb__series_writer_rollback(struct series_writer *w)
{
    /* Without rows, the series go too: what they know of storage may have been rolled back. */
    if (w->is_saved || !w->mark) buffer_free(w->allocator, &w->buffer);
    if (w->is_saved) w->buffer = w->saved;
    w->saved = (struct series_buffer){.arena.allocator = w->allocator};
    w->buffer.count = w->mark;
    w->ends.is_checked = false;
    if (w->buffer.indexed_count > w->mark) {
        sdb_table_free(w->buffer.row_index);
        w->buffer.row_index = NULL;
        w->buffer.indexed_count = 0;
    }
    w->is_marked = w->is_saved = false;
}

/* ---- buffering ---------------------------------------------------------------------------- */

static sdb_status find_series(struct series_writer *w, sdb_slice key, struct buffered_series **out)
{
    struct series_buffer *b = &w->buffer;
    struct buffered_series *s = b->recent;

    if (!s || s->key_size != key.size || memcmp(s->key, key.data, key.size) != 0)
        s = b->index ? sdb_table_get(b->index, key) : NULL;
    if (!s) {
        if (!b->index) TRY(sdb_table_new(w->allocator, &b->index));
        s = sdb__arena_alloc(&b->arena, sizeof *s + key.size);
        if (!s) return SDB_NOMEM;
        *s = (struct buffered_series){.next = b->series, .first = TIME_MAX, .last = TIME_MIN,
                                      .key_size = key.size};
        memcpy(s->key, key.data, key.size);
        TRY(sdb_table_put(b->index, key, s, NULL));
        b->series = s;
        b->series_count++;
    }
    *out = b->recent = s;
    return SDB_OK;
}

static sdb_status grow(struct series_writer *w)
{
    const sdb_allocator *allocator = w->allocator;
    struct series_buffer *b = &w->buffer;
    const size_t capacity = b->capacity ? 2 * b->capacity : 4;
    const size_t cells = capacity * w->metric_count + 1;
    void *grown = sdb__mem_resize(allocator, b->rows, capacity * sizeof *b->rows);

    if (!grown) return SDB_NOMEM;
    b->rows = grown;
    grown = sdb__mem_resize(allocator, b->cells, cells * sizeof *b->cells);
    if (!grown) return SDB_NOMEM;
    b->cells = grown;
    grown = sdb__mem_resize(allocator, b->nulls, cells);
    if (!grown) return SDB_NOMEM;
    b->nulls = grown;
    b->capacity = capacity;
    return SDB_OK;
}

static bool is_full(const struct series_writer *w)
{
    const struct series_buffer *b = &w->buffer;

    return b->count * (sizeof *b->rows + (size_t)9 * w->metric_count) + 2 * b->arena.used_bytes +
               b->series_count * TABLE_ENTRY_BYTES + b->texts.size >= BUFFER_BYTES;
}

sdb_status sdb__series_writer_use(struct series_writer *w, sdb_txn *txn, sdb_slice series,
                                  struct buffered_series **out)
{
    if (is_full(w)) TRY(sdb__series_flush(w, txn));
    return find_series(w, series, out);
}

sdb_status sdb__series_writer_view(struct series_writer *w, sdb_txn *txn,
                                   const struct series_view **out)
{
    struct series_buffer *b = &w->buffer;

    if (!b->view) {
        struct series_view *view = sdb__arena_alloc(&b->arena, sizeof *view);

        if (!view) return SDB_NOMEM;
        TRY(sdb__series_view(w->model, txn, view));
        if (view->config.metric_count != w->metric_count)
            return sdb__series_corrupt("its settings do not match its columns");
        b->view = view;
        b->oldest_kept = sdb__series_oldest_kept(view);
    }
    assert(b->view->txn == txn);
    *out = b->view;
    return SDB_OK;
}

sdb_status sdb__series_write(struct series_writer *w, sdb_txn *txn, sdb_slice series, int64_t time,
                             enum series_op op, const union series_cell *cells,
                             const uint8_t *nulls)
{
    const size_t width = w->metric_count;
    struct series_buffer *b = &w->buffer;
    struct buffered_series *s;

    if (!time_is_valid(time))
        return FAIL(SDB_CONSTRAINT, "a time is out of range; a series holds " TIME_RANGE_TEXT);
    TRY(sdb__series_writer_use(w, txn, series, &s));
    if (b->count == b->capacity) TRY(grow(w));
    s->first = time_earlier(s->first, time);
    s->last = time_later(s->last, time);
    for (size_t m = 0, at = b->count * width; m < width; m++, at++) {
        b->nulls[at] = !nulls || nulls[m];
        b->cells[at].i = nulls && !nulls[m] ? cells[m].i : 0;
    }
    b->rows[b->count++] = (struct buffered_row){.time = time, .series = s, .op = (uint8_t)op};
    return SDB_OK;
}

sdb_status sdb__series_write_string(struct series_writer *w, unsigned metric, sdb_slice text)
{
    struct series_buffer *b = &w->buffer;
    const size_t at = (b->count - 1) * w->metric_count + metric;

    assert(b->count && metric < w->metric_count);
    TRY(sdb__series_keep_string(w->allocator, &b->texts, text, &b->cells[at]));
    b->nulls[at] = 0;
    return SDB_OK;
}

/* ---- flushing ----------------------------------------------------------------------------- */

/*
 * A pending chunk should fit into a B+tree leaf. A larger value goes straight to the file, and
 * leaves a hole there when it is folded. Returns the rows that would fit, if there are enough.
 */
static size_t rows_for_leaf(const struct series_view *view, size_t rows, size_t size)
{
    const size_t room = sdb__model_chunk_size(view->model->keyspace);
    const size_t fitting = rows * room / size * 7 / 8;

    return size > room && fitting >= LEAF_ROWS_MIN ? fitting : rows;
}

sdb_status sdb__series_put_pending(const struct series_view *view, sdb_slice series,
                                   const struct series_level *level, const struct series_rows *rows,
                                   size_t from, uint64_t *weight)
{
    const struct series_layout layout = series_layout_of(&view->config, level);
    struct buffer bytes = {0};
    sdb_status status = SDB_OK;
    size_t limit = CHUNK_ROWS;
    struct store_key k;

    while (from < rows->count && status == SDB_OK) {
        const size_t count = sdb__series_chunk_rows(
            rows, from, rows->count - from < limit ? rows->count - from : limit);
        const struct pending pending = {sdb__model_next_id(view->model), rows->times[from],
                                        rows->times[from + count - 1], level->id, (uint16_t)count};

        sdb__series_pending_key(&k, series, &pending);
        status = sdb__series_chunk_encode(&layout, rows, from, from + count, &bytes);
        if (status != SDB_OK) break;
        if (rows_for_leaf(view, count, k.size + bytes.size) < count) {
            limit = rows_for_leaf(view, count, k.size + bytes.size);
            continue;
        }
        status = sdb_put(view->txn, view->model->keyspace, key_slice(&k),
                         (sdb_slice){bytes.data, bytes.size});
        /* Rows count too: they take time to merge, however well they compress. */
        *weight += k.size + bytes.size + count;
        from += count;
    }
    sdb__buffer_done(rows->allocator, &bytes);
    return status;
}

struct flush {
    struct series_view view;
    struct series_rows rows, rollup;
    uint32_t *order; /* row numbers, grouped by series */
    uint64_t weight;
};

static void group_by_series(struct series_buffer *b, uint32_t *order)
{
    size_t start = 0;

    for (struct buffered_series *s = b->series; s; s = s->next) s->count = 0;
    for (size_t i = 0; i < b->count; i++) b->rows[i].series->count++;
    for (struct buffered_series *s = b->series; s; s = s->next) {
        s->start = start;
        start += s->count;
        s->count = 0;
    }
    for (size_t i = 0; i < b->count; i++) {
        struct buffered_series *s = b->rows[i].series;

        order[s->start + s->count++] = (uint32_t)i;
    }
}

static void gather(const struct series_buffer *b, const uint32_t *order, size_t count,
                   struct series_rows *rows)
{
    const size_t width = rows->width, stride = rows->capacity;
    union series_cell *cells = rows->cells;
    uint8_t *nulls = rows->nulls;

    for (size_t i = 0; i < count; i++) {
        const union series_cell *row_cells = b->cells + order[i] * width;
        const uint8_t *row_nulls = b->nulls + order[i] * width;

        rows->times[i] = b->rows[order[i]].time;
        rows->ops[i] = b->rows[order[i]].op;
        for (size_t m = 0; m < width; m++) {
            cells[m * stride + i] = row_cells[m];
            nulls[m * stride + i] = row_nulls[m];
        }
    }
    rows->count = count;
}

static sdb_status roll_up_expired(struct flush *f, sdb_slice series, size_t expired)
{
    const struct series_config *config = &f->view.config;
    const struct series_layout layout = series_layout_of(config, config->levels);

    for (unsigned i = 1; i < config->level_count; i++) {
        const struct series_level *level = &config->levels[i];
        size_t from = sdb__series_rows_after(&f->rows, 0, sdb__series_cutoff(&f->view, level) - 1);

        while (from < expired) {
            const size_t to = expired - from < CHUNK_ROWS ? expired : from + CHUNK_ROWS;

            sdb__series_rows_reset(&f->rollup, rollup_column(config->metric_count));
            TRY(sdb__series_roll_up(&layout, &f->rows, from, to, level->width, &f->rollup));
            TRY(sdb__series_put_pending(&f->view, series, level, &f->rollup,
                                        sdb__series_rows_after(&f->rollup, 0, TIME_MIN - 1),
                                        &f->weight));
            from = to;
        }
    }
    return SDB_OK;
}

static sdb_status flush_series(struct series_writer *w, struct flush *f,
                               const struct buffered_series *s)
{
    const struct series_level *raw = f->view.config.levels;
    const sdb_slice key = {s->key, s->key_size};
    const int64_t cutoff =
        w->buffer.restores ? f->view.progress.horizon : sdb__series_cutoff(&f->view, raw);
    size_t expired;

    sdb__series_rows_reset(&f->rows, w->metric_count);
    TRY(sdb__series_rows_reserve(&f->rows, s->count));
    gather(&w->buffer, f->order + s->start, s->count, &f->rows);
    for (unsigned m = 0; m < w->metric_count; m++)
        if (f->view.config.kinds[m] == METRIC_STRING)
            TRY(sdb__series_adopt_strings(&f->rows, &w->buffer.texts, m, 0, s->count));
    TRY(sdb__series_rows_sort(&f->rows));
    expired = sdb__series_rows_after(&f->rows, 0, cutoff - 1);
    if (expired) TRY(roll_up_expired(f, key, expired));
    if (s->is_claimed)
        TRY(sdb__series_lock_times(f->view.txn, w->model->keyspace, key, f->rows.times + expired,
                                   f->rows.count - expired));
    if (w->ends.is_checked)
        TRY(sdb__series_ends_raise(&w->ends, key, sdb__series_stored_end(s), s->last));
    return sdb__series_put_pending(&f->view, key, raw, &f->rows, expired, &f->weight);
}

sdb_status sdb__series_flush(struct series_writer *w, sdb_txn *txn)
{
    const sdb_allocator *allocator = w->allocator;
    struct flush f = {.rows.allocator = allocator, .rollup.allocator = allocator};
    sdb_status status = SDB_OK;
    uint64_t marker = 0;

    if (w->buffer.count == 0) {
        sdb__series_writer_discard(w);
        return SDB_OK;
    }
    TRY(sdb__series_view(w->model, txn, &f.view));
    if (f.view.config.metric_count != w->metric_count)
        return sdb__series_corrupt("its settings do not match its columns");
    if (w->ends.marker) TRY(sdb__series_ends_check(&w->ends, &f.view));
    f.order = sdb__mem_alloc(allocator, w->buffer.count * sizeof *f.order);
    if (!f.order) return SDB_NOMEM;
    group_by_series(&w->buffer, f.order);
    for (const struct buffered_series *s = w->buffer.series; s && status == SDB_OK; s = s->next)
        if (s->count) status = flush_series(w, &f, s);
    if (status == SDB_OK) status = sdb__series_note_flush(&f.view, f.weight, &marker);
    if (status == SDB_OK && w->ends.is_checked) sdb__series_ends_note_flush(&w->ends, txn, marker);
    sdb__mem_free(allocator, f.order);
    sdb__series_rows_done(&f.rows);
    sdb__series_rows_done(&f.rollup);
    if (status == SDB_OK) sdb__series_writer_discard(w);
    return status;
}
