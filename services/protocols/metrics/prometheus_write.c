/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prometheus_write.c: version 1.0 of remote write.
 *
 * Prometheus drops a request that gets a 400. So everything valid in it is committed first, and the
 * reply then names what was left out.
 */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_codec.h"
#include "engine/text/utf8.h"
#include "index/series/series_store.h"
#include "services/core/settings.h"
#include "services/protocols/metrics/prometheus.h"
#include "sql-lite-frontend/models/series/series_append.h"

enum { SAMPLE_BATCH = 1024, WRITE_SERIES = 1, TABLE_NAME_MAX = 255, TAG_OVERHEAD = 5 };
enum { REFUSAL_MAX = 340 };
enum { LABELS_MAX = SERIES_KEY_MAX / 2 }; /* more would not fit as JSON */

struct sample_batch {
    int64_t times[SAMPLE_BATCH], bits[SAMPLE_BATCH];
    double values[SAMPLE_BATCH];
    sdb_slice names[SAMPLE_BATCH], labels[SAMPLE_BATCH];
    uint8_t is_number[SAMPLE_BATCH];
    size_t count;
};

struct remote_write {
    struct prometheus_request request;
    struct sample_batch *batch;
    struct arena labels;
    struct series_label *sorted; /* of one series; room for LABELS_MAX + 1 */
    int64_t exemplars;
    const char *problem; /* the first, with the metric that has it */
    sdb_slice metric;
    char refusal[REFUSAL_MAX];
};

/* ---- requests ----------------------------------------------------------------------------- */

sdb_status sdb__prometheus_malformed(void)
{
    return FAIL(SDB_INVALID, "the body is not a Protocol Buffers message in Snappy's block format");
}

sdb_status sdb__prometheus_open(struct api_job *job, bool writes, struct prometheus_request *out)
{
    const struct http_request *http = job->request->http;
    const uint8_t *body = (const uint8_t *)http->body;
    const uint64_t max_body = sdb__setting_number(job->server, "max_body");
    sdb_slice table = {"prometheus", strlen("prometheus")};
    uint64_t size = 0;
    uint8_t *message;

    TRY(sdb__api_query_bytes(job->request, "table", &job->arena, &table));
    if (!table.size || table.size > TABLE_NAME_MAX || strlen(table.data) != table.size)
        return FAIL(SDB_INVALID, "table must be a name of 1 to %d bytes", TABLE_NAME_MAX);
    TRY(metrics_check_scope(job, table, writes));
    TRY(sdb__parquet_codec_check(PARQUET_SNAPPY, !writes));
    if (!http->body_size || !sdb__varint_get(body, body + http->body_size, &size))
        return sdb__prometheus_malformed();
    if (size > max_body)
        return FAIL(SDB_LIMIT, "the decompressed body is larger than %" PRIu64 " bytes (max_body)",
                    max_body);
    message = sdb__arena_alloc(&job->arena, (size_t)size + 1);
    if (!message) return SDB_NOMEM;
    *out = (struct prometheus_request){table.data, {message, (size_t)size}};
    return sdb__parquet_decompress(PARQUET_SNAPPY, body, http->body_size, message,
                                   (size_t)size) == SDB_OK ? SDB_OK : sdb__prometheus_malformed();
}

sdb_status sdb__prometheus_has_table(struct api_job *job, const char *table, bool *out_has)
{
    struct text_writer sql = {.arena = &job->arena};
    sdb_stmt *stmt;
    sdb_status status;

    write_text(&sql, "PRAGMA table_info(");
    sdb__metrics_write_name(&sql, table);
    write_text(&sql, ")");
    TRY(sdb__metrics_prepare(job, &sql, &stmt));
    status = sdb_stmt_step(stmt);
    sdb_stmt_free(stmt);
    *out_has = status == SDB_OK;
    return status == SDB_END ? SDB_OK : status;
}

static int compare_labels(const void *left, const void *right)
{
    const struct series_label *a = left, *b = right;

    return compare_bytes(a->name.data, a->name.size, b->name.data, b->name.size);
}

void sdb__prometheus_sort_labels(struct series_label *labels, size_t count)
{
    qsort(labels, count, sizeof *labels, compare_labels);
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status need_sample_table(struct api_job *job, const char *table)
{
    struct text_writer sql = {.arena = &job->arena};
    bool exists = false;

    TRY(sdb__prometheus_has_table(job, table, &exists));
    if (exists) return SDB_OK;
    write_text(&sql, "CREATE TABLE ");
    sdb__metrics_write_name(&sql, table);
    write_text(&sql, "(time TIMESTAMP, name TEXT, labels TEXT, value REAL, nan_bits INTEGER) "
                     "ENGINE = SERIES");
    sdb__write_terminated(&sql, "", 0);
    return sql.failed ? SDB_NOMEM
                      : sdb_sql_exec_sqlite(job->connection->sql, (const char *)sql.buffer.data,
                                            NULL, NULL);
}

static void note_problem(struct remote_write *w, const char *problem, sdb_slice metric)
{
    if (w->problem) return;
    w->problem = problem;
    w->metric = metric;
}

static sdb_status append_samples(struct api_job *job, const struct remote_write *w, size_t at,
                                 size_t count)
{
    const struct sample_batch *b = w->batch;
    const sdb_series_column columns[] = {
        {"time", SDB_SERIES_TIMES, b->times + at, NULL},
        {"name", SDB_SERIES_TAGS, b->names + at, NULL},
        {"labels", SDB_SERIES_TAGS, b->labels + at, NULL},
        {"value", SDB_SERIES_REALS, b->values + at, NULL},
        {"nan_bits", SDB_SERIES_INTEGERS, b->bits + at, b->is_number + at}};

    return sdb__series_append(job->connection->sql, w->request.table, columns,
                              sizeof columns / sizeof *columns, count, REPEATS_IDENTICAL);
}

/* Leaves out the samples that have expired, or that contradict an earlier one. */
static sdb_status flush_samples(struct api_job *job, struct remote_write *w)
{
    const size_t count = w->batch->count;
    sdb_status status = count ? append_samples(job, w, 0, count) : SDB_OK;

    w->batch->count = 0;
    if (status != SDB_CONSTRAINT) return status;
    for (size_t i = 0; i < count; i++) {
        if (!sdb_sql_txn(job->connection->sql)) return SDB_CONSTRAINT; /* ON CONFLICT ROLLBACK */
        status = append_samples(job, w, i, 1);
        if (status != SDB_CONSTRAINT) {
            TRY(status);
        } else if (!w->problem) {
            (void)snprintf(w->refusal, sizeof w->refusal, "a sample that was refused: %.300s",
                           sdb_errmsg());
            note_problem(w, w->refusal, w->batch->names[i]);
        }
    }
    return SDB_OK;
}

/* Sets w->sorted. Senders should sort the labels, but Prometheus accepts any order. */
static sdb_status gather_labels(struct remote_write *w, sdb_slice series, size_t *out_count)
{
    struct pb_reader reader = {.rest = series};

    while (*out_count <= LABELS_MAX && sdb__pb_next(&reader)) {
        const sdb_slice label = pb_bytes(reader.record);

        if (reader.record.number != PROM_SERIES_LABEL) continue;
        w->sorted[(*out_count)++] =
            (struct series_label){pb_bytes(sdb__pb_last(label, PROM_LABEL_NAME, PB_LEN)),
                                  pb_bytes(sdb__pb_last(label, PROM_LABEL_VALUE, PB_LEN))};
    }
    sdb__prometheus_sort_labels(w->sorted, *out_count);
    return reader.is_malformed ? sdb__prometheus_malformed() : SDB_OK;
}

/* SDB_END: the labels cannot be stored, and that was noted. */
static sdb_status read_labels(struct remote_write *w, sdb_slice series, sdb_slice *out_name,
                              sdb_slice *out_labels)
{
    struct text_writer json = {.arena = &w->labels};
    sdb_slice previous = {"", 0};
    const char *problem = NULL;
    size_t count = 0;

    *out_name = previous;
    TRY(gather_labels(w, series, &count));
    write_text(&json, "{");
    for (size_t i = 0; i < count; i++) {
        const sdb_slice name = w->sorted[i].name, value = w->sorted[i].value;

        if (compare_bytes(previous.data, previous.size, name.data, name.size) >= 0 ||
            !utf8_is_valid(name.data, name.size) || !utf8_is_valid(value.data, value.size))
            problem = "a series with a label that is unnamed, repeated or not valid UTF-8";
        previous = name;
        if (!compare_bytes(name.data, name.size, PROMETHEUS_NAME_LABEL,
                           strlen(PROMETHEUS_NAME_LABEL))) {
            *out_name = value;
        } else if (value.size) { /* an empty label is the same as none */
            if (json.buffer.size > 1) write_text(&json, ",");
            sdb__write_string(&json, name.data, name.size);
            write_text(&json, ":");
            sdb__write_string(&json, value.data, value.size);
        }
    }
    write_text(&json, "}");
    if (json.failed) return SDB_NOMEM;
    *out_labels = (sdb_slice){json.buffer.data, json.buffer.size};
    if (memchr(out_name->data, 0, out_name->size)) problem = "a series whose name has a NUL";
    if (count > LABELS_MAX || out_name->size + out_labels->size + TAG_OVERHEAD > SERIES_KEY_MAX)
        problem = "a series whose name and labels exceed the limit of 4091 bytes as JSON";
    if (problem) note_problem(w, problem, *out_name);
    return problem ? SDB_END : SDB_OK;
}

static sdb_status add_sample(struct api_job *job, struct remote_write *w, sdb_slice name,
                             sdb_slice labels, sdb_slice sample)
{
    struct sample_batch *b = w->batch;
    struct pb_reader reader = {.rest = sample};
    int64_t ms = 0, bits = 0;

    while (sdb__pb_next(&reader)) {
        if (reader.record.number == PROM_SAMPLE_VALUE && reader.record.wire == PB_I64)
            bits = (int64_t)reader.record.value;
        if (reader.record.number == PROM_SAMPLE_TIME && reader.record.wire == PB_VARINT)
            ms = (int64_t)reader.record.value;
    }
    if (reader.is_malformed) return sdb__prometheus_malformed();
    if (ms < TIME_MIN / PROMETHEUS_MS || ms > TIME_MAX / PROMETHEUS_MS) {
        note_problem(w, "a sample outside " TIME_RANGE_TEXT, name);
        return SDB_OK;
    }
    b->times[b->count] = ms * PROMETHEUS_MS;
    b->names[b->count] = name;
    b->labels[b->count] = labels;
    b->bits[b->count] = bits;
    memcpy(&b->values[b->count], &bits, sizeof bits);
    b->is_number[b->count] = (uint8_t)(!isnan(b->values[b->count]) && bits != INT64_MIN); /* -0 */
    return ++b->count == SAMPLE_BATCH ? flush_samples(job, w) : SDB_OK;
}

static sdb_status add_time_series(struct api_job *job, struct remote_write *w, sdb_slice series)
{
    struct pb_reader reader = {.rest = series};
    sdb_slice name, labels = {"", 0};
    sdb_status status;

    if (!w->batch->count) sdb__arena_reset(&w->labels);
    status = read_labels(w, series, &name, &labels);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    while (sdb__pb_next(&reader)) {
        if (reader.record.number == PROM_SERIES_SAMPLE)
            TRY(add_sample(job, w, name, labels, pb_bytes(reader.record)));
        if (reader.record.number == PROM_SERIES_EXEMPLAR) w->exemplars++;
        if (reader.record.number == PROM_SERIES_HISTOGRAM)
            note_problem(w, "native histograms, which are not supported", name);
    }
    return SDB_OK;
}

static sdb_status write_samples(struct api_job *job)
{
    struct remote_write *w = job->data;
    struct pb_reader reader = {.rest = w->request.message};

    w->batch->count = 0;
    w->exemplars = 0;
    w->problem = NULL;
    TRY(need_sample_table(job, w->request.table));
    while (sdb__pb_next(&reader)) {
        if (reader.record.number != WRITE_SERIES) continue; /* the metadata of metrics */
        TRY(add_time_series(job, w, pb_bytes(reader.record)));
        if (w->labels.used_bytes > (size_t)SAMPLE_BATCH * SERIES_KEY_MAX)
            TRY(flush_samples(job, w));
    }
    return reader.is_malformed ? sdb__prometheus_malformed() : flush_samples(job, w);
}

static sdb_status step_remote_write(struct api_job *job)
{
    const char *type = http_request_header(job->request->http, "content-type");
    struct series_service *service = job->request->state;
    struct remote_write *w = job->data;

    if (type && strstr(type, "proto=") && !strstr(type, "proto=prometheus.WriteRequest")) {
        job->http_status = 415;
        return FAIL(SDB_INVALID, "remote write 2.0 is not supported; send prometheus.WriteRequest");
    }
    TRY(sdb__prometheus_open(job, true, &w->request));
    w->labels.allocator = job->server->allocator;
    w->batch = sdb__arena_alloc(&job->arena, sizeof *w->batch);
    w->sorted = sdb__arena_alloc(&job->arena, (LABELS_MAX + 1) * sizeof *w->sorted);
    if (!w->batch || !w->sorted) return SDB_NOMEM;
    TRY(sdb__api_job_transaction(job, false, write_samples));
    metric_add(&service->dropped_exemplars, w->exemplars);
    if (!w->problem) return SDB_END;
    return FAIL(SDB_INVALID, "partial write: all valid samples were stored, but metric \"%.*s\" "
                "has %s", w->metric.size < 100 ? (int)w->metric.size : 100,
                (const char *)w->metric.data, w->problem);
}

static void release_remote_write(struct api_job *job)
{
    sdb__arena_done(&((struct remote_write *)job->data)->labels);
}

const struct api_job_type sdb__prometheus_write_job = {step_remote_write, release_remote_write,
                                                       sizeof(struct remote_write), true};
