/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_vectors.c: series tables as a source of typed pipelines.
 *
 * The series that pass the query's conditions on tags are listed first. A morsel is one of them, or
 * a range of its times if there are too few to share between threads. Metrics are passed on in the
 * arrays that their chunks were decoded into.
 */
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "engine/batch/kernels.h"
#include "sql-lite-frontend/batch/vector_source.h"
#include "sql-lite-frontend/models/series/series_plan.h"
#include "sql-lite-frontend/models/series/series_table.h"

enum { SERIES_MORSELS_WANTED = 32, SERIES_MORSEL_ROWS_MIN = 16 * VECTOR_ROWS };

struct series_vector_scan {
    const struct series_table *table;
    struct arena arena;
    struct series_view view;
    struct series_request request;
    struct buffer series; /* of struct series_ref */
    size_t slices;        /* morsels for each series */
    /* The metrics that are read; and by metric of the table, its place among them. */
    unsigned metric_count;
    uint16_t metrics[SERIES_METRICS_MAX], places[SERIES_METRICS_MAX];
};

struct series_vector_reader {
    const struct series_vector_scan *scan;
    struct series_view view;
    struct series_reader rows;
    size_t count; /* rows of the batch, from rows.from on */
    struct value tags[SERIES_TAGS_MAX];
    uint8_t key[SERIES_KEY_MAX];
    struct vector_dictionary dictionaries[SERIES_TAGS_MAX]; /* each of one tag */
    char times[VECTOR_ROWS][TIME_TEXT_MAX];
};

/* ---- the scan ----------------------------------------------------------------------------- */

static sdb_status read_hints(struct series_vector_scan *scan, const struct vector_request *request)
{
    static const uint8_t ops[] = {[ACCEPT_EQUAL] = TERM_EQ,
                                  [ACCEPT_LESS] = TERM_LT,
                                  [ACCEPT_LESS | ACCEPT_EQUAL] = TERM_LE,
                                  [ACCEPT_GREATER] = TERM_GT,
                                  [ACCEPT_GREATER | ACCEPT_EQUAL] = TERM_GE};
    struct method_term terms[SERIES_FILTERS_MAX];
    struct method_path path = {.terms = terms};

    for (unsigned i = 0; i < request->hint_count && path.term_count < SERIES_FILTERS_MAX; i++) {
        const struct vector_hint *hint = &request->hints[i];

        if (hint->column >= 0 && !role_is_metric(scan->table->columns[hint->column].role))
            terms[path.term_count++] =
                (struct method_term){.column = hint->column, .op = ops[hint->accept],
                                     .arg_count = 1, .args = {&hint->value}, .used = true};
    }
    return sdb__series_read_request(scan->table, &path, &scan->request);
}

static sdb_status list_series(struct series_vector_scan *scan, struct series_list *list,
                              const struct run *run)
{
    struct series_ref series;
    sdb_status status;

    TRY(sdb__series_list_start(list, &scan->view, scan->request.filters,
                               scan->request.filter_count));
    while ((status = sdb__series_list_next(list, &series)) == SDB_OK) {
        TRY(run_check(run));
        if (scan->arena.used_bytes + scan->series.capacity > run->memory_most / 4)
            return FAIL(SDB_LIMIT, "the list of series exceeds the statement's memory");
        series.key.data = sdb__string_keep(&scan->arena, series.key.data, series.key.size);
        if (!series.key.data) return SDB_NOMEM;
        TRY(sdb__buffer_append(scan->arena.allocator, &scan->series, &series, sizeof series));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status prepare_scan(struct series_vector_scan *scan,
                               const struct vector_request *request)
{
    const struct series_table *t = scan->table;
    HEAP_LOCAL(struct series_list, list, 1, scan->arena.allocator);
    sdb_status status;

    if (!list) return SDB_NOMEM;
    memset(list, 0, sizeof *list);
    list->stop = sdb__series_stop;
    list->context = request->run;
    for (unsigned i = 0; i < t->column_count; i++) {
        if (!request->needed[i] || !role_is_metric(t->columns[i].role)) continue;
        scan->places[t->columns[i].number] = (uint16_t)scan->metric_count;
        scan->metrics[scan->metric_count++] = t->columns[i].number;
    }
    TRY(read_hints(scan, request));
    TRY(sdb__series_table_view(t, request->txn, &scan->view));
    sdb__series_track(&scan->view);
    scan->request.first =
        time_later(scan->request.first, sdb__series_cutoff(&scan->view, scan->view.config.levels));
    if (scan->request.first > scan->request.last) return SDB_OK;
    status = list_series(scan, list, request->run);
    sdb__series_list_done(list);
    return status;
}

static void close_series_scan(void *context)
{
    struct series_vector_scan *scan = context;
    const sdb_allocator *allocator = scan->arena.allocator;

    sdb__buffer_done(allocator, &scan->series);
    sdb__arena_done(&scan->arena);
    sdb__mem_free(allocator, scan);
}

static sdb_status open_series_scan(const struct vector_request *request, void **out_scan,
                                   struct vector_scan_info *out_info)
{
    struct series_vector_scan *scan =
        sdb__mem_zalloc(request->instance->allocator, 1, sizeof *scan);
    const uint64_t rows = sdb__series_estimate(request->instance);
    uint64_t wanted = rows / SERIES_MORSEL_ROWS_MIN;
    sdb_status status;
    size_t count;

    if (!scan) return SDB_NOMEM;
    scan->table = request->instance->self;
    scan->arena.allocator = request->instance->allocator;
    status = prepare_scan(scan, request);
    if (status != SDB_OK) {
        close_series_scan(scan);
        return status;
    }
    count = scan->series.size / sizeof(struct series_ref);
    if (wanted > SERIES_MORSELS_WANTED) wanted = SERIES_MORSELS_WANTED;
    scan->slices = count && wanted > count ? (size_t)wanted / count : 1;
    *out_info = (struct vector_scan_info){count * scan->slices, count ? rows : 0, true};
    *out_scan = scan;
    return SDB_OK;
}

static const struct series_ref *series_of(const struct series_vector_scan *scan, uint64_t morsel)
{
    return (const struct series_ref *)(const void *)scan->series.data + morsel / scan->slices;
}

/* The first time of a slice. The slices divide the main chunks, and the outer ones are open. */
static int64_t slice_start(const struct series_vector_scan *scan, const struct series_ref *series,
                           size_t slice)
{
    const int64_t first = time_later(scan->request.first, series->first);
    const int64_t last = time_earlier(scan->request.last, series->last);

    if (!slice) return scan->request.first;
    if (slice == scan->slices || !series->id || first >= last) return scan->request.last + 1;
    return (int64_t)((uint64_t)first + time_between(first, last) / scan->slices * slice);
}

static bool get_series_bounds(void *context, uint64_t morsel, int column, struct vector_bounds *out)
{
    const struct series_vector_scan *scan = context;
    const uint8_t *at = series_of(scan, morsel)->key.data;
    sdb_slice value;
    unsigned tag;

    if (column < 0 || scan->table->columns[column].role != ROLE_TAG ||
        scan->table->tag_types[scan->table->columns[column].number] != STRICT_TEXT)
        return false;
    *out = vector_bounds_of(value_null());
    while (series_key_next(&at, &tag, &value))
        if (tag == scan->table->columns[column].number)
            *out = vector_bounds_of(value_text(value.data, value.size));
    return true;
}

/* ---- readers ------------------------------------------------------------------------------ */

static void close_series_reader(void *context)
{
    struct series_vector_reader *r = context;

    sdb__series_reader_done(&r->rows);
    sdb__mem_free(r->scan->arena.allocator, r);
}

static sdb_status open_series_reader(void *context, sdb_txn *txn, void **out_reader)
{
    const struct series_vector_scan *scan = context;
    struct series_vector_reader *r = sdb__mem_zalloc(scan->arena.allocator, 1, sizeof *r);
    sdb_status status;

    if (!r) return SDB_NOMEM;
    r->scan = scan;
    r->view = scan->view;
    r->view.txn = txn;
    status = sdb__series_reader_open(&r->rows, &r->view, scan->metrics, scan->metric_count);
    if (status == SDB_OK)
        *out_reader = r;
    else
        close_series_reader(r);
    return status;
}

static sdb_status seek_series(void *context, uint64_t morsel)
{
    struct series_vector_reader *r = context;
    const struct series_ref *series = series_of(r->scan, morsel);
    const size_t slice = morsel % r->scan->slices;

    for (unsigned tag = 0; tag < r->scan->table->config.tag_count; tag++)
        r->dictionaries[tag].id = 0;
    TRY(sdb__series_read_tags(r->scan->table, memcpy(r->key, series->key.data, series->key.size),
                              r->tags));
    r->count = 0;
    return sdb__series_reader_start(&r->rows, series, r->view.config.levels,
                                    slice_start(r->scan, series, slice),
                                    slice_start(r->scan, series, slice + 1) - 1);
}

static sdb_status next_series_batch(void *context, struct selection *out)
{
    struct series_vector_reader *r = context;
    struct series_reader *rows = &r->rows;

    rows->from += r->count;
    r->count = 0;
    if (rows->from == rows->to) {
        TRY(sdb__series_reader_next(rows));
        TRY(sdb__series_reader_load(rows, NULL));
    }
    r->count = rows->to - rows->from < VECTOR_ROWS ? rows->to - rows->from : VECTOR_ROWS;
    *out = (struct selection){sdb__vector_all, (unsigned)r->count};
    return SDB_OK;
}

/* Times with a part of a microsecond come as text. */
static void read_series_times(struct series_vector_reader *r, struct selection s,
                              struct vector_buffer *buffer, struct vector *out)
{
    const int64_t *times = r->rows.rows.times + r->rows.from;
    int64_t rests = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];

        buffer->ints[row] = times[row] / 1000;
        rests |= times[row] - buffer->ints[row] * 1000;
    }
    *out = (struct vector){.type = VECTOR_TIMESTAMP, .scale = TIMESTAMP_GROUPED,
                           .ints = buffer->ints};
    if (!rests) return;
    for (unsigned i = 0; i < s.count; i++)
        buffer->values[s.rows[i]] =
            value_text(r->times[i], sdb__time_format(times[s.rows[i]], r->times[i]));
    *out = (struct vector){.type = VECTOR_TEXT, .values = buffer->values};
}

static void read_series_strings(const struct series_vector_reader *r,
                                const struct series_column *column, struct selection s,
                                struct vector_buffer *buffer, struct vector *out)
{
    const unsigned place = r->scan->places[column->number];
    const struct series_rows *rows = &r->rows.rows;
    const uint8_t *nulls = rows_nulls(rows, place) + r->rows.from;

    for (unsigned i = 0; i < s.count; i++) {
        const unsigned row = s.rows[i];
        const sdb_slice text = cell_string(&rows->texts,
                                           rows_cells(rows, place)[r->rows.from + row]);

        buffer->values[row] = nulls[row] ? value_null() : series_string_value(column, text);
    }
    if (column->is_blob)
        *out = (struct vector){.type = VECTOR_MIXED, .values = buffer->values};
    else
        *out = (struct vector){.type = VECTOR_TEXT, .values = buffer->values,
                               .nulls = memchr(nulls, 1, r->count) ? nulls : NULL};
}

static sdb_status read_series_column(void *context, int number, struct selection s,
                                     struct vector_buffer *buffer, struct vector *out)
{
    static const uint32_t first_codes[VECTOR_ROWS];
    struct series_vector_reader *r = context;
    const struct series_column column = r->scan->table->columns[number];
    const struct series_rows *rows = &r->rows.rows;

    assert(number >= 0 && r->count);
    if (column.role == ROLE_TIME) {
        read_series_times(r, s, buffer, out);
    } else if (column.role == ROLE_STRING) {
        read_series_strings(r, &column, s, buffer, out);
    } else if (column.role == ROLE_TAG && r->scan->table->tag_types[column.number] != STRICT_TEXT) {
        for (unsigned i = 0; i < s.count; i++) buffer->values[s.rows[i]] = r->tags[column.number];
        *out = (struct vector){.type = VECTOR_MIXED, .values = buffer->values};
    } else if (column.role == ROLE_TAG) {
        struct vector_dictionary *one = &r->dictionaries[column.number];

        if (!one->id)
            *one = (struct vector_dictionary){&r->tags[column.number], 1,
                                              sdb__vector_dictionary_id()};
        *out = (struct vector){.type = VECTOR_DICTIONARY, .codes = first_codes, .dictionary = one};
    } else {
        const unsigned place = r->scan->places[column.number];
        const uint8_t *nulls = rows_nulls(rows, place) + r->rows.from;

        *out = (struct vector){
            .type = r->scan->table->config.kinds[column.number] == METRIC_REAL ? VECTOR_REAL
                                                                               : VECTOR_INT,
            .ints = &rows_cells(rows, place)[r->rows.from].i,
            .nulls = memchr(nulls, 1, r->count) ? nulls : NULL};
    }
    return SDB_OK;
}

const struct vector_source sdb__series_vectors = {
    .open = open_series_scan,
    .close = close_series_scan,
    .bounds = get_series_bounds,
    .open_reader = open_series_reader,
    .close_reader = close_series_reader,
    .seek = seek_series,
    .next = next_series_batch,
    .read = read_series_column,
    .has_own_plan = sdb__series_has_own_plan,
};
