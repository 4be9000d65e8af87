/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_scan.c: the cursor of series tables and rollups.
 *
 * It returns one series after another, each in time order: as rows, as the buckets of a rollup, or
 * as the summaries that series_rewrite.c asks for.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/models/series/series_table.h"

struct series_cursor {
    const struct series_table *table;
    struct run *run;
    struct series_view view;
    struct series_request request;
    struct series_list list;
    struct series_ref series;
    bool is_over, has_series, reads_buckets;
    uint64_t series_rows; /* that the series has returned */
    struct bucket_reader buckets; /* its reader also serves scans of rows */
    /* The metrics that are read; and by metric of the table, its place among them. */
    unsigned metric_count;
    uint16_t metrics[SERIES_METRICS_MAX], places[SERIES_METRICS_MAX];
    uint8_t wants[SERIES_METRICS_MAX];
    struct value tags[SERIES_TAGS_MAX];
    bool has_tags; /* `tags` are the series', and lie in the batch's arena */
};

void sdb__series_close_cursor(void *cursor)
{
    struct series_cursor *c = cursor;

    sdb__series_list_done(&c->list);
    sdb__bucket_reader_done(&c->buckets);
    sdb__mem_free(c->table->instance->allocator, c);
}

/* ---- starting ----------------------------------------------------------------------------- */

static void choose_metrics(struct series_cursor *c, const bool *needed)
{
    const struct series_table *t = c->table;
    const bool needs_state = t->base && needed[t->column_count - 1];

    c->metric_count = 0;
    for (; needs_state && c->metric_count < t->config.metric_count; c->metric_count++)
        c->metrics[c->metric_count] = c->places[c->metric_count] = (uint16_t)c->metric_count;
    for (unsigned i = 0; !needs_state && i < t->column_count; i++) {
        const struct series_column *column = &t->columns[i];

        if (!needed[i] || (!role_is_metric(column->role) && column->role < ROLE_AVG) ||
            (c->metric_count && c->metrics[c->metric_count - 1] == column->number))
            continue;
        c->places[column->number] = (uint16_t)c->metric_count;
        c->metrics[c->metric_count++] = column->number;
    }
}

static sdb_status query_summaries(struct series_cursor *c, struct bucket_query *query)
{
    const struct method_term *term = c->request.summary;
    const uint8_t *wants = term->args[0]->data;

    for (unsigned i = 0; i < c->metric_count; i++) c->wants[i] = wants[c->metrics[i]];
    query->wants = c->wants;
    query->needs_only_last = wants[c->table->config.metric_count];
    query->first = time_later(query->first, sdb__series_cutoff(&c->view, c->view.config.levels));
    if (term->arg_count > 1)
        TRY(sdb__series_buckets_of(c->run, "time_bucket", term->args[1],
                                   term->arg_count > 2 ? term->args[2] : NULL, &query->buckets));
    if (query->first <= query->last)
        query->rollup = sdb__bucket_choose_rollup(&c->view.config, query);
    return SDB_OK;
}

/* The terms on the time select buckets by their start. */
static sdb_status query_rollup(struct series_cursor *c, struct bucket_query *query)
{
    const int64_t width = c->table->rollup.width;

    query->rollup = sdb__series_rollup(&c->view.config, width);
    if (!query->rollup) return sdb__series_corrupt("its settings lack a rollup");
    query->buckets = (struct time_buckets){.width = width, .origin = TIME_ORIGIN};
    query->first = time_bucket_last(query->first - 1, width) + 1;
    query->last = time_earlier(time_bucket_last(query->last, width), TIME_MAX);
    return SDB_OK;
}

static sdb_status open_reader(struct series_cursor *c)
{
    struct bucket_query query = {.metrics = c->metrics, .metric_count = c->metric_count,
                                 .first = c->request.first, .last = c->request.last,
                                 .stop = sdb__series_stop, .context = c->run};

    c->reads_buckets = c->table->base || c->request.summary;
    if (!c->reads_buckets)
        return sdb__series_reader_open(&c->buckets.reader, &c->view, c->metrics, c->metric_count);
    TRY(c->table->base ? query_rollup(c, &query) : query_summaries(c, &query));
    return sdb__bucket_reader_open(&c->buckets, &c->view, &query);
}

sdb_status sdb__series_start(struct instance *instance, const struct method_scan *scan,
                             void **cursor)
{
    const struct series_table *t = instance->self;
    struct series_cursor *c = *cursor;
    struct series_table *base;

    if (!c) *cursor = c = sdb__mem_zalloc(instance->allocator, 1, sizeof *c);
    if (!c) return SDB_NOMEM;
    c->table = t;
    c->run = scan->run;
    c->is_over = true;
    c->has_series = false;
    if (t->base) { /* flushes its write buffer */
        TRY(sdb__series_table_use(scan->run, instance->schema, t->base, &base));
        sdb__method_unuse(base->instance);
    }
    TRY(sdb__series_read_request(t, scan->path, &c->request));
    if (c->request.first > c->request.last) return SDB_OK;
    TRY(sdb__series_table_view(t, scan->txn, &c->view));
    sdb__series_track(&c->view);
    choose_metrics(c, scan->needed);
    TRY(open_reader(c));
    c->list.stop = sdb__series_stop;
    c->list.context = c->run;
    TRY(sdb__series_list_start(&c->list, &c->view, c->request.filters, c->request.filter_count));
    c->is_over = false;
    return SDB_OK;
}

static sdb_status next_series(struct series_cursor *c)
{
    const struct series_level *raw = c->view.config.levels;
    struct series_reader *r = &c->buckets.reader;

    TRY(run_check(c->run));
    TRY(sdb__series_list_next(&c->list, &c->series));
    c->has_series = true;
    c->has_tags = false;
    c->series_rows = 0;
    if (c->reads_buckets) return sdb__bucket_reader_start(&c->buckets, &c->series);
    TRY(sdb__series_reader_start(r, &c->series, raw,
                                 time_later(c->request.first, sdb__series_cutoff(&c->view, raw)),
                                 c->request.last));
    return c->request.tail_rows ? sdb__series_reader_keep_last(r, c->request.tail_rows) : SDB_OK;
}

/* ---- filling batches ---------------------------------------------------------------------- */

static sdb_status keep_blob(struct arena *arena, const void *data, size_t size, struct value *out)
{
    *out = value_blob(data, size);
    return sdb__value_keep(arena, out);
}

static sdb_status load_tags(struct series_cursor *c, struct arena *texts)
{
    uint8_t *key;

    if (c->has_tags) return SDB_OK;
    key = sdb__arena_alloc(texts, c->series.key.size);
    if (!key) return SDB_NOMEM;
    TRY(sdb__series_read_tags(c->table, memcpy(key, c->series.key.data, c->series.key.size),
                              c->tags));
    c->has_tags = true;
    return SDB_OK;
}

static sdb_status fill_column(const struct series_cursor *c, const struct series_column *column,
                              size_t count, struct arena *texts, struct value *out)
{
    const struct series_reader *r = &c->buckets.reader;

    if (column->role == ROLE_TAG) {
        for (size_t i = 0; i < count; i++) out[i] = c->tags[column->number];
    } else if (column->role == ROLE_TIME) {
        char *text = sdb__arena_alloc(texts, count * TIME_TEXT_MAX);

        if (!text) return SDB_NOMEM;
        for (size_t i = 0; i < count; i++, text += TIME_TEXT_MAX)
            out[i] = value_text(text, sdb__time_format(r->rows.times[r->from + i], text));
    } else {
        const union series_cell *cells = rows_cells(&r->rows, c->places[column->number]) + r->from;
        const uint8_t *nulls = rows_nulls(&r->rows, c->places[column->number]) + r->from;
        const bool is_real = c->table->config.kinds[column->number] == METRIC_REAL;

        for (size_t i = 0; i < count; i++)
            out[i] = nulls[i] ? value_null() : series_value(is_real, cells[i]);
        for (size_t i = 0; column->role == ROLE_STRING && i < count; i++) {
            const sdb_slice text = cell_string(&r->rows.texts, cells[i]);

            if (nulls[i]) continue;
            out[i] = series_string_value(column, text);
            TRY(sdb__value_keep(texts, &out[i]));
        }
    }
    return SDB_OK;
}

/* Adds rows of the series to the batch, or returns SDB_END. */
static sdb_status add_rows(struct series_cursor *c, struct method_batch *batch)
{
    const uint64_t head = c->request.head_rows, tail = c->request.tail_rows;
    struct series_reader *r = &c->buckets.reader;
    size_t count;

    if (head && c->series_rows >= head) return SDB_END;
    while (r->from == r->to) {
        TRY(run_check(c->run));
        TRY(sdb__series_reader_next(r));
        TRY(sdb__series_reader_load(r, NULL));
        if (tail && r->to - r->from > tail) r->from = r->to - (size_t)tail;
    }
    count = r->to - r->from < batch->want - batch->count ? r->to - r->from
                                                         : batch->want - batch->count;
    if (head && count > head) count = (size_t)head;
    TRY(load_tags(c, batch->texts));
    for (unsigned i = 0; i < c->table->column_count; i++)
        if (batch->columns[i])
            TRY(fill_column(c, &c->table->columns[i], count, batch->texts,
                            batch->columns[i] + batch->count));
    r->from += count;
    c->series_rows += count;
    batch->count += (unsigned)count;
    return SDB_OK;
}

static struct value statistic(const struct series_summary *s, enum series_role role)
{
    if (role == ROLE_COUNT) return value_int(s->count);
    if (s->count == 0) return value_null();
    switch (role) {
    case ROLE_AVG: return value_real(sdb__summary_total(s) / (double)s->count);
    case ROLE_MIN: return series_value(s->is_real, s->min);
    case ROLE_MAX: return series_value(s->is_real, s->max);
    case ROLE_FIRST: return series_value(s->is_real, s->first);
    case ROLE_LAST: return series_value(s->is_real, s->last);
    default:
        return s->is_real || s->carry.i ? value_real(sdb__summary_total(s)) : value_int(s->sum.i);
    }
}

static sdb_status bucket_state(const struct series_cursor *c, struct arena *texts,
                               struct value *out)
{
    struct series_layout layout = c->buckets.reader.layout;
    struct series_rows rows = {.allocator = c->view.model->allocator,
                               .width = rollup_column(c->metric_count)};
    sdb_status status = sdb__series_put_rollup(&rows, SERIES_MERGE, &c->buckets.bucket);
    const sdb_slice key = c->series.key;
    struct buffer bytes = {0};
    uint8_t *state;

    layout.is_rollup = true;
    layout.slots = NULL; /* a dump restores it to a table from which nothing was dropped */
    if (status == SDB_OK) status = sdb__series_chunk_encode(&layout, &rows, 0, 1, &bytes);
    state = status == SDB_OK ? sdb__arena_alloc(texts, key.size + bytes.size) : NULL;
    if (state) {
        memcpy(state + key.size, bytes.data, bytes.size);
        *out = value_blob(memcpy(state, key.data, key.size), key.size + bytes.size);
    }
    sdb__series_rows_done(&rows);
    sdb__buffer_done(rows.allocator, &bytes);
    return state ? SDB_OK : SDB_NOMEM;
}

static sdb_status bucket_value(const struct series_cursor *c, const struct series_column *column,
                               struct arena *texts, struct value *out)
{
    const struct series_bucket *b = &c->buckets.bucket;
    const struct bucket_head head = {b->start, b->rows, b->first_time, b->last_time};

    switch (column->role) {
    case ROLE_TIME:
        return c->table->base ? sdb__series_time_text(texts, b->start, out)
                              : keep_blob(texts, &head, sizeof head, out);
    case ROLE_METRIC:
        return keep_blob(texts, &b->summaries[c->places[column->number]], sizeof *b->summaries,
                         out);
    case ROLE_STATE: return bucket_state(c, texts, out);
    case ROLE_TAG: *out = c->tags[column->number]; break;
    case ROLE_ROW_COUNT: *out = value_int(b->rows); break;
    case ROLE_IS_FINAL:
        *out = value_int(b->start < sdb__series_cutoff(&c->view, c->view.config.levels));
        break;
    default:
        *out = statistic(&b->summaries[c->places[column->number]], (enum series_role)column->role);
    }
    return SDB_OK;
}

/* If the last rows lack a metric, its last value is in an earlier one. */
static sdb_status next_bucket(struct series_cursor *c)
{
    struct bucket_reader *b = &c->buckets;
    sdb_status status;
    unsigned i = 0;

    TRY(sdb__bucket_reader_next(b));
    if (!b->query.needs_only_last) return SDB_OK;
    while (i < c->metric_count && b->bucket.summaries[i].count) i++;
    if (i == c->metric_count) return SDB_OK;
    b->query.needs_only_last = false;
    status = sdb__bucket_reader_start(b, &c->series);
    if (status == SDB_OK) status = sdb__bucket_reader_next(b);
    b->query.needs_only_last = true;
    return status;
}

static sdb_status add_bucket(struct series_cursor *c, struct method_batch *batch)
{
    TRY(next_bucket(c));
    TRY(load_tags(c, batch->texts));
    for (unsigned i = 0; i < c->table->column_count; i++)
        if (batch->columns[i])
            TRY(bucket_value(c, &c->table->columns[i], batch->texts,
                             &batch->columns[i][batch->count]));
    batch->count++;
    return SDB_OK;
}

sdb_status sdb__series_next(void *cursor, struct method_batch *batch)
{
    struct series_cursor *c = cursor;

    c->has_tags = false;
    while (!c->is_over && batch->count < batch->want) {
        sdb_status status;

        if (c->has_series) {
            status = c->reads_buckets ? add_bucket(c, batch) : add_rows(c, batch);
            c->has_series = status == SDB_OK;
        } else {
            status = next_series(c);
            c->is_over = status != SDB_OK;
        }
        if (status < SDB_OK) return status;
    }
    return batch->count ? SDB_OK : SDB_END;
}
