/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_lookup.c: lookups of single rows, at little cost for many of them in any order.
 *
 * The write buffer gets a hash index once a lookup falls among the buffered times of its series.
 * Reading storage decodes a chunk, so each series caches two time ranges until the next flush:
 *   - `near` is the block around the last miss. It serves ascending and descending times.
 *   - `oldest` starts at the first row. It serves random times, and grows by a chunk per miss.
 */
#include "index/series/series_lookup.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/series/series_reader.h"

enum { STORED_BYTES_MAX = 64 * 1024 * 1024, MISSES_BEFORE_SCAN = 4 };

/* All stored rows from `first` to `last`. */
struct stored_range {
    int64_t first, last;
    struct series_rows *rows; /* NULL: there are none */
};

struct stored_cache {
    struct stored_range near, oldest;
    uint64_t misses;
    int64_t reach; /* how far before a descending miss `near` starts */
};

/* ---- stored rows -------------------------------------------------------------------------- */

static size_t bytes_of_rows(const struct series_rows *rows)
{
    return rows ? sizeof *rows + rows->capacity * 9 * (rows->width + 1) + rows->texts.size : 0;
}

static void clear_range(const sdb_allocator *allocator, struct series_buffer *b,
                        struct stored_range *range)
{
    assert(b->stored_bytes >= bytes_of_rows(range->rows));
    b->stored_bytes -= bytes_of_rows(range->rows);
    if (range->rows) sdb__series_rows_done(range->rows);
    sdb__mem_free(allocator, range->rows);
    *range = (struct stored_range){TIME_MAX, TIME_MIN, NULL};
}

void sdb__series_forget_stored(const sdb_allocator *allocator, struct series_buffer *b)
{
    for (const struct buffered_series *s = b->series; s; s = s->next) {
        if (!s->stored) continue;
        clear_range(allocator, b, &s->stored->near);
        clear_range(allocator, b, &s->stored->oldest);
    }
    assert(b->stored_bytes == 0);
}

static sdb_status append_block(struct series_writer *w, const struct series_reader *r,
                               struct stored_range *range)
{
    const size_t before = bytes_of_rows(range->rows);
    sdb_status status;

    if (!range->rows) {
        range->rows = sdb__mem_zalloc(w->allocator, 1, sizeof *range->rows);
        if (!range->rows) return SDB_NOMEM;
        range->rows->allocator = w->allocator;
        sdb__series_rows_reset(range->rows, r->rows.width);
    }
    status = sdb__series_rows_append(range->rows, &r->rows, r->from, r->to);
    w->buffer.stored_bytes += bytes_of_rows(range->rows) - before;
    return status;
}

/* Returns SDB_OK once the range has `limit` rows or the memory is used up, or else SDB_END. */
static sdb_status read_blocks(struct series_writer *w, struct series_reader *r, uint64_t limit,
                              struct stored_range *range)
{
    while (!range->rows ||
           (range->rows->count < limit && w->buffer.stored_bytes < STORED_BYTES_MAX / 2)) {
        TRY(sdb__series_reader_next(r));
        TRY(sdb__series_reader_load(r, NULL));
        if (r->from < r->to) TRY(append_block(w, r, range));
    }
    return SDB_OK;
}

static sdb_status load_range(struct series_writer *w, const struct buffered_series *s, int64_t from,
                             uint64_t limit, struct stored_range *range)
{
    const struct series_view *view = w->buffer.view;
    const struct series_level *raw = view->config.levels;
    struct series_reader r = {0};
    struct series_ref series;
    sdb_status status;

    clear_range(w->allocator, &w->buffer, range);
    TRY(sdb__series_find(view, (sdb_slice){s->key, s->key_size}, &series));
    status = sdb__series_reader_open(&r, view, NULL, w->buffer.caches_values ? w->metric_count : 0);
    if (status == SDB_OK)
        status = sdb__series_reader_start(
            &r, &series, raw, time_later(from, sdb__series_cutoff(view, raw)), TIME_MAX);
    if (status == SDB_OK) status = read_blocks(w, &r, limit, range);
    if (status >= SDB_OK) {
        range->first = from;
        range->last = status == SDB_END ? TIME_MAX : r.position - 1;
    }
    sdb__series_reader_done(&r);
    return status == SDB_END ? SDB_OK : status;
}

static bool covers(const struct stored_range *range, int64_t time)
{
    return time >= range->first && time <= range->last;
}

/* Makes one of the series' ranges cover the time. */
static sdb_status load_missed(struct series_writer *w, const struct buffered_series *s,
                              int64_t time)
{
    struct stored_cache *c = s->stored;

    if (w->buffer.stored_bytes > STORED_BYTES_MAX)
        sdb__series_forget_stored(w->allocator, &w->buffer);
    c->misses++;
    if (c->misses >= MISSES_BEFORE_SCAN && (c->misses & (c->misses - 1)) == 0) {
        TRY(load_range(w, s, TIME_MIN, c->misses * CHUNK_ROWS, &c->oldest));
        if (covers(&c->oldest, time)) return SDB_OK;
    }
    if (c->misses > 1 && time < c->near.first) {
        c->reach = time_earlier(4 * c->reach + TIME_SECOND, TIME_WIDTH_MAX);
        TRY(load_range(w, s, time_later(time - c->reach, TIME_MIN), 1, &c->near));
        if (covers(&c->near, time)) return SDB_OK;
        c->reach /= 16;
    }
    return load_range(w, s, time, 1, &c->near);
}

static sdb_status find_stored(struct series_writer *w, struct buffered_series *s, int64_t time,
                              struct series_found *found)
{
    static const struct stored_cache empty = {.near = {TIME_MAX, TIME_MIN, NULL},
                                              .oldest = {TIME_MAX, TIME_MIN, NULL}};
    const struct stored_range *range;
    size_t after;

    if (!s->stored) {
        TRY(sdb__series_ends_check(&w->ends, w->buffer.view));
        const int64_t end = sdb__series_ends_get(&w->ends, (sdb_slice){s->key, s->key_size});

        s->stored = sdb__arena_alloc(&w->buffer.arena, sizeof *s->stored);
        if (!s->stored) return SDB_NOMEM;
        *s->stored = empty;
        if (time > end) s->stored->near = (struct stored_range){end + 1, TIME_MAX, NULL};
    }
    if (!covers(&s->stored->near, time) && !covers(&s->stored->oldest, time))
        TRY(load_missed(w, s, time));
    range = covers(&s->stored->near, time) ? &s->stored->near : &s->stored->oldest;
    assert(covers(range, time));
    after = range->rows ? sdb__series_rows_after(range->rows, 0, time) : 0;
    if (after && range->rows->times[after - 1] == time) {
        found->stored = range->rows;
        found->stored_row = after - 1;
    }
    return SDB_OK;
}

int64_t sdb__series_stored_end(const struct buffered_series *s)
{
    const struct stored_range *near = s->stored ? &s->stored->near : NULL;

    return near && near->last == TIME_MAX && !near->rows ? near->first - 1 : TIME_MAX;
}

/* ---- buffered rows ------------------------------------------------------------------------ */

static sdb_status find_change(struct series_writer *w, const struct buffered_series *s,
                              int64_t time, size_t *out_change)
{
    struct series_buffer *b = &w->buffer;
    const uint64_t wanted[] = {(uintptr_t)s, (uint64_t)time};

    if (!b->row_index) TRY(sdb_table_new(w->allocator, &b->row_index));
    for (; b->indexed_count < b->count; b->indexed_count++) {
        struct buffered_row *row = &b->rows[b->indexed_count];
        const uint64_t key[] = {(uintptr_t)row->series, (uint64_t)row->time};
        void *previous = NULL;
        /* NOLINTNEXTLINE(performance-no-int-to-ptr): the rows move, so the table holds numbers */
        void *number = (void *)(uintptr_t)(b->indexed_count + 1);

        TRY(sdb_table_put(b->row_index, (sdb_slice){key, sizeof key}, number, &previous));
        row->previous = (uint32_t)(uintptr_t)previous;
    }
    *out_change = (uintptr_t)sdb_table_get(b->row_index, (sdb_slice){wanted, sizeof wanted});
    return SDB_OK;
}

/* ---- both --------------------------------------------------------------------------------- */

sdb_status sdb__series_find_row(struct series_writer *w, sdb_txn *txn, sdb_slice series,
                                int64_t time, bool needs_values, struct series_found *out)
{
    struct series_buffer *b = &w->buffer;
    const struct series_view *view;
    struct buffered_series *s;

    *out = (struct series_found){0};
    if (!time_is_valid(time)) return SDB_OK;
    TRY(sdb__series_writer_use(w, txn, series, &s));
    TRY(sdb__series_writer_view(w, txn, &view));
    if (needs_values && !b->caches_values) {
        sdb__series_forget_stored(w->allocator, b);
        b->caches_values = true;
    }
    if (time >= s->first && time <= s->last) TRY(find_change(w, s, time, &out->change));
    if (!out->change || needs_values) TRY(find_stored(w, s, time, out));
    out->exists = out->change ? b->rows[out->change - 1].op != SERIES_DELETE : out->stored != NULL;
    return SDB_OK;
}

const struct buffer *sdb__series_found_value(const struct series_writer *w,
                                             const struct series_found *found, unsigned metric,
                                             union series_cell *out_cell)
{
    const struct series_buffer *b = &w->buffer;

    assert(found->exists && b->caches_values && metric < w->metric_count);
    for (size_t change = found->change; change; change = b->rows[change - 1].previous) {
        const size_t at = (change - 1) * w->metric_count + metric;

        *out_cell = b->cells[at];
        if (!b->nulls[at]) return &b->texts;
        if (b->rows[change - 1].op != SERIES_MERGE) return NULL;
    }
    if (!found->stored || rows_nulls(found->stored, metric)[found->stored_row]) return NULL;
    *out_cell = rows_cells(found->stored, metric)[found->stored_row];
    return &found->stored->texts;
}
