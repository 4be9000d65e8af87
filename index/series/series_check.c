/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_check.c: counts and verifies a time-series keyspace.
 *
 * One pass reads every key. Verification decodes each chunk, and follows each reference between
 * chunks, series and the tag index. It then compares every rollup with the raw rows.
 */
#include <math.h>

#include "engine/base/status.h"
#include "index/series/series_aliases.h"
#include "index/series/series_reader.h"

struct inspection {
    const struct series_view *view;
    bool verifies;
    sdb_status (*stop)(void *context);
    void *context;
    struct series_stats *stats;
    struct series_rows rows;
    struct buffer bytes, series_key;
    uint64_t ids, tags, expected_tags;
    uint8_t previous[CHUNK_KEY_SIZE]; /* the key of the last main chunk */
    struct bucket_reader raw, rollup;
    struct series_list list;
};

/* Reads the series with an id. Its key is valid until the next call. */
static sdb_status find_by_id(struct inspection *in, uint64_t id, struct series_ref *out)
{
    struct buffer *key = &in->series_key;
    struct store_key k;
    sdb_status status;

    key_of_id(&k, PREFIX_ID, id);
    status = sdb__model_get(in->view->txn, in->view->model->keyspace, key_slice(&k), key);
    *out = (struct series_ref){.key = {key->data, key->size}};
    if (status == SDB_OK && key->size && sdb__series_key_size(out->key) == key->size)
        status = sdb__series_find(in->view, out->key, out);
    if (status < SDB_OK) return status;
    return id && out->id == id ? SDB_OK : sdb__series_corrupt("a series id is unknown");
}

static bool has_wrong_stats(const struct series_chunk *chunk, const struct series_layout *layout,
                            const struct series_rows *rows, uint16_t metric)
{
    struct series_layout one = *layout;
    struct series_column_stats stats;
    int64_t min = INT64_MAX, max = INT64_MIN;
    uint64_t sum = 0;

    one.metrics = &metric;
    one.metric_count = 1;
    if (!sdb__series_chunk_stats(chunk, &one, &stats) || !stats.count) return false;
    for (size_t i = 0; i < rows->count; i++) {
        const int64_t value = rows_cells(rows, metric)[i].i;

        if (rows_nulls(rows, metric)[i]) continue;
        min = value < min ? value : min;
        max = value > max ? value : max;
        sum += (uint64_t)value;
    }
    return min != stats.min || max != stats.max || sum != (uint64_t)stats.sum;
}

static sdb_status verify_rows(struct inspection *in, const struct series_chunk *chunk,
                              const struct series_level *level, bool is_main)
{
    const struct series_layout layout = series_layout_of(&in->view->config, level);
    struct series_form forms[SERIES_METRICS_MAX];
    struct series_rows *rows = &in->rows;

    sdb__series_rows_reset(rows, layout_width(&layout));
    if (chunk->width > rows->width + in->view->config.dropped_count *
                                         (level->id ? ROLLUP_CELLS : 1u) ||
        (is_main && chunk->has_ops))
        return sdb__series_corrupt("a chunk has unexpected sections");
    TRY(sdb__series_chunk_decode(chunk, &layout, rows, level->id ? NULL : forms));
    for (size_t i = 0; i < rows->count; i++)
        if ((is_main && i && rows->times[i - 1] == rows->times[i]) ||
            (level->id && time_floor(rows->times[i], level->width) != rows->times[i]))
            return sdb__series_corrupt("a chunk has a repeated or misplaced time");
    for (uint16_t m = 0; !level->id && m < rows->width; m++)
        if (has_wrong_stats(chunk, &layout, rows, m))
            return sdb__series_corrupt("a chunk's summary does not match its values");
    return SDB_OK;
}

static sdb_status inspect_chunk(struct inspection *in, sdb_slice key, sdb_slice value)
{
    const struct series_config *config = &in->view->config;
    const struct series_level *level =
        key.size == CHUNK_KEY_SIZE ? sdb__series_level(config, (unsigned)key_number(key, 1, 2))
                                   : NULL;
    const sdb_slice previous = {in->previous, CHUNK_KEY_SIZE};
    struct series_chunk chunk;
    struct series_ref series;
    int64_t partition;
    bool overlaps;

    if (!level) return sdb__series_corrupt("a chunk has an invalid key");
    TRY(sdb__series_chunk_copy(in->rows.allocator, value, &in->bytes, &chunk));
    *(level->id ? &in->stats->rollup_bytes : &in->stats->chunk_bytes) += key.size + value.size;
    if (!level->id) {
        in->stats->partitions += memcmp(key.data, in->previous, 11) != 0;
        in->stats->chunks++;
        in->stats->rows += chunk.count;
    }
    overlaps = memcmp(key.data, in->previous, CHUNK_KEY_PREFIX) == 0 &&
               key_time(previous, CHUNK_KEY_PREFIX) >= chunk.first;
    memcpy(in->previous, key.data, CHUNK_KEY_SIZE);
    if (!in->verifies) return SDB_OK;
    partition = sdb__series_partition(config, level);
    TRY(find_by_id(in, key_number(key, 11, 8), &series));
    if (overlaps || chunk.last != key_time(key, CHUNK_KEY_PREFIX) ||
        time_floor(chunk.first, partition) != key_time(key, 3) ||
        time_floor(chunk.last, partition) != key_time(key, 3) || chunk.first < series.first ||
        chunk.last > series.last)
        return sdb__series_corrupt("a chunk lies outside its time range");
    return verify_rows(in, &chunk, level, true);
}

static sdb_status inspect_pending(struct inspection *in, sdb_slice key, sdb_slice value)
{
    const struct series_level *level;
    struct series_chunk chunk;
    sdb_slice series;
    struct pending p;

    TRY(sdb__series_pending_parse(key, &series, &p));
    if (pending_is_mark(series, &p)) return sdb__series_mark_parse(value, NULL, NULL);
    in->stats->pending_chunks++;
    in->stats->pending_bytes += key.size + value.size;
    if (!in->verifies) return SDB_OK;
    level = sdb__series_level(&in->view->config, p.level);
    if (p.id > sdb__model_current_id(in->view->model))
        return sdb__series_corrupt("a pending chunk has an id that was never used");
    if (!level || (!p.count && !value.size)) return SDB_OK;
    TRY(sdb__series_chunk_copy(in->rows.allocator, value, &in->bytes, &chunk));
    if (chunk.count != p.count || chunk.first != p.first || chunk.last != p.last)
        return sdb__series_corrupt("a chunk does not match its key");
    return verify_rows(in, &chunk, level, false);
}

/* With the totals that are compared at the end, this shows that the index has nothing else. */
static sdb_status verify_series(struct inspection *in, sdb_slice key, sdb_slice value)
{
    struct series_ref series, by_id;
    const uint8_t *at;
    sdb_slice text;
    unsigned tag;

    TRY(sdb__series_parse_ref(key, value, &series));
    TRY(find_by_id(in, series.id, &by_id));
    if (compare_bytes(by_id.key.data, by_id.key.size, series.key.data, series.key.size) != 0 ||
        series.id > sdb__model_current_id(in->view->model))
        return sdb__series_corrupt("a series has a wrong id");
    for (at = by_id.key.data; series_key_next(&at, &tag, &text); in->expected_tags++) {
        struct store_key k;
        sdb_status status;

        key_of_tag(&k, tag, text);
        key_add_number(&k, series.id, 8);
        status = sdb__model_get(in->view->txn, in->view->model->keyspace, key_slice(&k),
                                &in->bytes);
        if (status == SDB_NOTFOUND || tag >= in->view->config.tag_count)
            return sdb__series_corrupt("the tag index lacks an entry");
        TRY(status);
    }
    return SDB_OK;
}

static sdb_status inspect_entry(struct inspection *in, sdb_slice key, sdb_slice value)
{
    const uint8_t prefix = key.size ? *(const uint8_t *)key.data : 0;

    if (prefix == PREFIX_SERIES || prefix == PREFIX_ID || prefix == PREFIX_TAG)
        in->stats->index_bytes += key.size + value.size;
    switch (prefix) {
    case PREFIX_CHUNK: return inspect_chunk(in, key, value);
    case PREFIX_PENDING: return inspect_pending(in, key, value);
    case PREFIX_SERIES:
        in->stats->series++;
        return in->verifies ? verify_series(in, key, value) : SDB_OK;
    case PREFIX_ID: in->ids++; return SDB_OK;
    case PREFIX_TAG: in->tags++; return SDB_OK;
    default:
        if (prefix == PREFIX_MARKER ? key.size == 9 && value.size == 4
                                    : key.size == 1 && (prefix == PREFIX_CONFIG ||
                                                        prefix == PREFIX_PROGRESS))
            return SDB_OK;
        return sdb__series_corrupt("it has an unknown key");
    }
}

static sdb_status inspect_keys(struct inspection *in)
{
    const struct store_key all = {0};
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    TRY(sdb_cursor_open(in->view->txn, in->view->model->keyspace, NULL, &cursor));
    while ((status = sdb__series_advance(in->view, cursor, &all, 0, &key, &value)) == SDB_OK) {
        status = inspect_entry(in, key, value);
        if (status == SDB_OK && in->stop) status = in->stop(in->context);
        if (status != SDB_OK) break;
    }
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status;
    if (in->verifies && (in->ids != in->stats->series || in->tags != in->expected_tags))
        return sdb__series_corrupt("the tag index has entries of no series");
    return SDB_OK;
}

/* ---- rollups ------------------------------------------------------------------------------ */

static bool is_same_cell(bool is_real, union series_cell a, union series_cell b)
{
    return !cell_is_less(is_real, a, b) && !cell_is_less(is_real, b, a);
}

/* Sums of doubles depend on the order in which their parts were added. */
static bool is_same_summary(const struct series_summary *a, const struct series_summary *b)
{
    const bool is_real = a->is_real;

    if (a->count != b->count) return false;
    if (!a->count) return true;
    if (is_real ? fabs(sdb__summary_total(a) - sdb__summary_total(b)) >
                      1e-9 * (double)a->count * fmax(fabs(a->min.r), fabs(a->max.r))
                : a->sum.i != b->sum.i || a->carry.i != b->carry.i)
        return false;
    return is_same_cell(is_real, a->min, b->min) && is_same_cell(is_real, a->max, b->max) &&
           is_same_cell(is_real, a->first, b->first) && is_same_cell(is_real, a->last, b->last);
}

static sdb_status compare_buckets(struct inspection *in, const struct series_ref *series)
{
    const struct series_bucket *a = &in->raw.bucket, *b = &in->rollup.bucket;

    TRY(sdb__bucket_reader_start(&in->raw, series));
    TRY(sdb__bucket_reader_start(&in->rollup, series));
    for (;;) {
        const sdb_status raw = sdb__bucket_reader_next(&in->raw);
        const sdb_status rollup = raw < SDB_OK ? raw : sdb__bucket_reader_next(&in->rollup);
        bool is_same = raw == rollup && a->start == b->start && a->rows == b->rows;

        if (rollup < SDB_OK) return rollup;
        if (raw == SDB_END && rollup == SDB_END) return SDB_OK;
        for (unsigned m = 0; is_same && m < in->raw.query.metric_count; m++)
            is_same = is_same_summary(&a->summaries[m], &b->summaries[m]);
        if (!is_same) return sdb__series_corrupt("a rollup does not match the raw rows");
    }
}

static sdb_status verify_rollup(struct inspection *in, const struct series_level *level)
{
    const struct series_view *view = in->view;
    struct bucket_query query = {.metric_count = view->config.metric_count,
                                 .buckets = {.width = level->width, .origin = TIME_ORIGIN},
                                 .first = sdb__series_cutoff(view, view->config.levels),
                                 .last = TIME_MAX, .stop = in->stop, .context = in->context};
    struct series_ref series;
    sdb_status status;

    TRY(sdb__bucket_reader_open(&in->raw, view, &query));
    query.rollup = level;
    TRY(sdb__bucket_reader_open(&in->rollup, view, &query));
    TRY(sdb__series_list_start(&in->list, view, NULL, 0));
    while ((status = sdb__series_list_next(&in->list, &series)) == SDB_OK)
        TRY(compare_buckets(in, &series));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__series_inspect(const struct series_view *view, bool verify,
                               sdb_status (*stop)(void *context), void *context,
                               struct series_stats *out_stats)
{
    const sdb_allocator *allocator = view->model->allocator;
    struct inspection *in = sdb__mem_zalloc(allocator, 1, sizeof *in);
    sdb_status status;

    *out_stats = (struct series_stats){0};
    if (!in) return SDB_NOMEM;
    in->view = view;
    in->verifies = verify;
    in->stop = stop;
    in->context = context;
    in->stats = out_stats;
    in->rows.allocator = allocator;
    status = inspect_keys(in);
    for (unsigned i = 1; verify && status == SDB_OK && i < view->config.level_count; i++)
        status = verify_rollup(in, &view->config.levels[i]);
    sdb__series_list_done(&in->list);
    sdb__bucket_reader_done(&in->raw);
    sdb__bucket_reader_done(&in->rollup);
    sdb__series_rows_done(&in->rows);
    sdb__buffer_done(allocator, &in->bytes);
    sdb__buffer_done(allocator, &in->series_key);
    sdb__mem_free(allocator, in);
    return status;
}
