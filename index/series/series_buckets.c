/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_buckets.c: summarizes a series by time bucket, from the cheapest data that is current.
 *
 * A rollup reflects the main chunks. So the time range is split into segments: the raw rows are
 * read where changes are pending and at edges that cut a rollup bucket, and the rollup elsewhere.
 * A raw chunk that lies within one bucket is summarized from its header, if that has what is asked.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/series/series_reader.h"

static unsigned all_wants(const struct bucket_query *query)
{
    unsigned wants = query->wants ? 0 : SUMMARY_ROLLUP;

    for (unsigned i = 0; query->wants && i < query->metric_count; i++) wants |= query->wants[i];
    return wants;
}

const struct series_level *sdb__bucket_choose_rollup(const struct series_config *config,
                                                     const struct bucket_query *query)
{
    const struct time_buckets *buckets = &query->buckets;
    const struct series_level *best = NULL;

    if (all_wants(query) & SUMMARY_ENDS) return NULL; /* it lacks their exact times */
    if (buckets->zone) return NULL; /* a local midnight can fall inside a rollup's bucket */
    for (unsigned i = 1; i < config->level_count; i++) {
        const struct series_level *level = &config->levels[i];

        if (buckets->width && (buckets->width % level->width ||
                               time_floor(buckets->origin, level->width) != buckets->origin))
            continue;
        if (buckets->months && TIME_DAY % level->width) continue;
        if (time_between(query->first, query->last) < (uint64_t)level->width - 1) continue;
        if (!best || level->width > best->width) best = level;
    }
    return best;
}

static void free_arrays(struct bucket_reader *b)
{
    const sdb_allocator *allocator = b->reader.rows.allocator;

    if (!allocator) return;
    sdb__mem_free(allocator, b->bucket.summaries);
    sdb__mem_free(allocator, b->forms);
    sdb__mem_free(allocator, b->stats);
    b->bucket.summaries = NULL;
    b->forms = NULL;
    b->stats = NULL;
}

void sdb__bucket_reader_done(struct bucket_reader *b)
{
    free_arrays(b);
    sdb__series_reader_done(&b->reader);
}

sdb_status sdb__bucket_reader_open(struct bucket_reader *b, const struct series_view *view,
                                   const struct bucket_query *query)
{
    const sdb_allocator *allocator = view->model->allocator;
    const size_t count = query->metric_count + 1;

    free_arrays(b);
    b->query = *query;
    b->uses_stats = !(all_wants(query) & SUMMARY_ENDS);
    TRY(sdb__series_reader_open(&b->reader, view, query->metrics, query->metric_count));
    b->bucket.summaries = sdb__mem_zalloc(allocator, count, sizeof *b->bucket.summaries);
    b->forms = sdb__mem_zalloc(allocator, count, sizeof *b->forms);
    b->stats = sdb__mem_zalloc(allocator, count, sizeof *b->stats);
    return b->bucket.summaries && b->forms && b->stats ? SDB_OK : SDB_NOMEM;
}

/* ---- segments ----------------------------------------------------------------------------- */

static void add_range(struct bucket_reader *b, const struct series_level *level, int64_t first,
                      int64_t last)
{
    if (first <= last)
        b->segments[b->segment_count++] = (struct bucket_segment){level, first, last};
}

/* The same without the rows that have expired. */
static void add_segment(struct bucket_reader *b, const struct series_level *level, int64_t first,
                        int64_t last)
{
    add_range(b, level, time_later(first, sdb__series_cutoff(b->reader.view, level)), last);
}

/* The time range of the series' pending chunks of a level. It is empty if *first > *last. */
static sdb_status pending_range(struct bucket_reader *b, const struct series_level *level,
                                int64_t *first, int64_t *last)
{
    const struct series_reader *r = &b->reader;
    sdb_slice key, series;
    struct store_key k;
    sdb_status status;
    struct pending p;

    key_begin(&k, PREFIX_PENDING, b->series.key);
    key_add_number(&k, level->id, 2);
    status = sdb__series_seek(r->view, r->cursor, &k, k.size, &key, NULL);
    for (; status == SDB_OK;
         status = sdb__series_advance(r->view, r->cursor, &k, k.size, &key, NULL)) {
        TRY(sdb__series_pending_parse(key, &series, &p));
        *first = time_earlier(*first, p.first);
        *last = time_later(*last, p.last);
    }
    return status == SDB_END ? SDB_OK : status;
}

/*
 * Raises *time to where the raw rows can stand in for the rollup. Rows that expired while they were
 * pending are not in the rollup yet, and compaction has deleted nothing from the horizon on. But
 * they lack the rollup's own pending changes, which are late rows and deleted buckets.
 */
static sdb_status skip_to_raw_rows(struct bucket_reader *b, int64_t *time)
{
    const struct series_view *view = b->reader.view;
    const struct series_level *rollup = b->query.rollup;
    int64_t first = TIME_MAX, last = TIME_MIN;

    if (*time >= sdb__series_cutoff(view, view->config.levels)) return SDB_OK;
    TRY(pending_range(b, rollup, &first, &last));
    if (first <= last) *time = time_later(*time, time_bucket_last(last, rollup->width) + 1);
    *time = time_later(*time, time_later(view->progress.horizon, sdb__series_cutoff(view, rollup)));
    return SDB_OK;
}

sdb_status sdb__bucket_reader_start(struct bucket_reader *b, const struct series_ref *series)
{
    const struct series_level *raw = b->reader.view->config.levels, *rollup = b->query.rollup;
    const int64_t first = b->query.first, last = b->query.last;
    int64_t whole_first, whole_last, stale_first = TIME_MAX, stale_last = TIME_MIN;

    b->series = *series;
    b->segment_count = b->next_segment = 0;
    b->is_reading = b->has_block = b->has_forms = false;
    whole_first = rollup ? time_bucket_last(first - 1, rollup->width) + 1 : TIME_MAX;
    whole_last = rollup ? time_floor(last + 1, rollup->width) - 1 : TIME_MIN;
    if (!rollup || whole_first > whole_last) {
        add_segment(b, raw, first, last);
        return SDB_OK;
    }
    if (series->has_pending && !MUTANT(series_rollup_stale))
        TRY(pending_range(b, raw, &stale_first, &stale_last));
    stale_first = time_later(time_floor(stale_first, rollup->width), whole_first);
    TRY(skip_to_raw_rows(b, &stale_first));
    stale_last = time_earlier(time_bucket_last(stale_last, rollup->width), whole_last);
    add_segment(b, raw, first, whole_first - 1);
    if (stale_first <= stale_last) {
        add_segment(b, rollup, whole_first, stale_first - 1);
        add_range(b, raw, stale_first, stale_last);
        whole_first = stale_last + 1;
    }
    add_segment(b, rollup, whole_first, whole_last);
    add_segment(b, raw, whole_last + 1, last);
    return SDB_OK;
}

static sdb_status next_block(struct bucket_reader *b)
{
    for (;;) {
        const struct bucket_segment *segment = &b->segments[b->next_segment];
        sdb_status status;

        if (b->query.stop) TRY(b->query.stop(b->query.context));
        status = b->is_reading ? sdb__series_reader_next(&b->reader) : SDB_END;
        b->has_block = status == SDB_OK;
        if (status != SDB_END) return status;
        b->is_reading = b->next_segment < b->segment_count;
        if (!b->is_reading) return SDB_END;
        b->next_segment++;
        TRY(sdb__series_reader_start(&b->reader, &b->series, segment->level, segment->first,
                                     segment->last));
        if (b->query.needs_only_last) TRY(sdb__series_reader_keep_last(&b->reader, 1));
    }
}

/* ---- summarizing -------------------------------------------------------------------------- */

/* Opens a bucket at `time` if none is open. Returns false if `time` is after the open one. */
static bool enter_bucket(struct bucket_reader *b, bool *is_open, int64_t time)
{
    if (!*is_open) sdb__bucket_reset(&b->bucket, &b->reader.layout, &b->query.buckets, time);
    *is_open = true;
    return time <= b->bucket.end;
}

static bool add_stats(struct bucket_reader *b, const struct series_chunk *chunk)
{
    const struct series_layout *layout = &b->reader.layout;

    if (!b->uses_stats || layout->is_rollup || chunk->last > b->bucket.end ||
        !sdb__series_chunk_stats(chunk, layout, b->stats))
        return false;
    sdb__bucket_add_count(&b->bucket, (int64_t)chunk->count, chunk->first, chunk->last);
    for (unsigned m = 0; m < layout->metric_count; m++)
        sdb__summary_add_stats(&b->bucket.summaries[m], layout_metric_is_real(layout, m),
                               &b->stats[m]);
    return true;
}

sdb_status sdb__bucket_reader_next(struct bucket_reader *b)
{
    struct series_reader *r = &b->reader;
    bool is_open = false;

    for (;;) {
        size_t end;

        if (!b->has_block) {
            const sdb_status status = next_block(b);

            if (status != SDB_OK) return status == SDB_END && is_open ? SDB_OK : status;
        }
        if (r->chunk && !r->is_loaded) {
            if (!enter_bucket(b, &is_open, r->chunk->first)) return SDB_OK;
            b->has_block = !add_stats(b, r->chunk);
            if (!b->has_block) continue;
        }
        if (!b->has_forms)
            TRY(sdb__series_reader_load(r, r->layout.is_rollup ? NULL : b->forms));
        b->has_forms = b->has_block = r->from < r->to;
        if (!b->has_block) continue;
        if (!enter_bucket(b, &is_open, r->rows.times[r->from])) return SDB_OK;
        end = sdb__series_rows_after(&r->rows, r->from, b->bucket.end);
        if (end > r->to) end = r->to;
        sdb__bucket_add_rows(&b->bucket, &r->layout, &r->rows, r->from, end, b->forms,
                             b->query.wants);
        r->from = end;
    }
}
