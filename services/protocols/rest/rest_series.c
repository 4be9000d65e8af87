/* SPDX-License-Identifier: Apache-2.0 */
/* rest_series.c: writes in InfluxDB's line protocol, also under the path that its clients use. */
#define ZLIB_CONST
#include <inttypes.h>
#include <sdb/series.h>
#include <zlib.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "services/core/api_job.h"
#include "services/core/settings.h"
#include "services/protocols/rest/influx_bucket.h"
#include "services/protocols/rest/rest.h"
#include "sql-lite-frontend/models/series/series_lines.h"

struct line_write {
    sdb_series_options options;
    struct influx_bucket bucket;
    sdb_slice text;
    struct text_writer inflated;
};

static sdb_status inflate_all(struct api_job *job, z_stream *stream, struct text_writer *out)
{
    const uint64_t max_body = sdb__setting_number(job->server, "max_body");

    for (;;) {
        uint8_t piece[32 * 1024];
        int result;

        stream->next_out = piece;
        stream->avail_out = sizeof piece;
        result = inflate(stream, Z_NO_FLUSH);
        sdb__write_bytes(out, piece, sizeof piece - stream->avail_out);
        if (result == Z_MEM_ERROR || out->failed) return SDB_NOMEM;
        if (result != Z_OK && result != Z_STREAM_END)
            return FAIL(SDB_INVALID, "the gzip body is damaged or incomplete");
        if (out->buffer.size > max_body)
            return FAIL(SDB_LIMIT, "the decompressed body is larger than %" PRIu64 " bytes "
                        "(max_body)", max_body);
        if (result == Z_STREAM_END && !stream->avail_in) return SDB_OK;
        if (result == Z_STREAM_END) (void)inflateReset(stream); /* another member follows */
        TRY(sdb__api_job_check(job));
    }
}

static sdb_status read_body(struct api_job *job)
{
    struct line_write *write = job->data;
    const struct http_request *http = job->request->http;
    const char *encoding = http_request_header(http, "content-encoding");
    z_stream stream = {.next_in = (const Bytef *)http->body, .avail_in = (uInt)http->body_size};
    sdb_status status;

    write->text = (sdb_slice){http->body, http->body_size};
    if (!encoding || ascii_casecmp(encoding, "gzip") != 0) return SDB_OK;
    if (inflateInit2(&stream, 16 + MAX_WBITS) != Z_OK) return SDB_NOMEM;
    write->inflated.allocator = job->server->allocator;
    status = inflate_all(job, &stream, &write->inflated);
    (void)inflateEnd(&stream);
    write->text = (sdb_slice){write->inflated.buffer.data, write->inflated.buffer.size};
    return status;
}

static sdb_status read_precision(struct api_job *job, int64_t *out_unit_ns)
{
    static const char *const units[] = {"ns", "us", "ms", "s"};
    sdb_slice name = {"ns", 2};

    TRY(sdb__api_query_bytes(job->request, "precision", &job->arena, &name));
    *out_unit_ns = 1;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++, *out_unit_ns *= 1000)
        if (strcmp(name.data, units[i]) == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "precision must be ns, us, ms or s");
}

static sdb_status write_lines(struct api_job *job)
{
    struct line_write *write = job->data;
    const struct line_router router = {sdb__influx_bucket_table, &write->bucket};
    sdb_series_result result = {.size = sizeof result};

    TRY(sdb__series_route_lines(job->connection->sql, write->text.size ? write->text.data : "",
                                write->text.size, &write->options,
                                write->bucket.owners ? &router : NULL, &result));
    if (job->request->route->reply.type)
        sdb__write_format(&job->out, "{\"rows\":%" PRIu64 ",\"values\":%" PRIu64 ",\"tables\":%"
                          PRIu64 ",\"skipped_strings\":%" PRIu64 "}\n", result.rows, result.values,
                          result.tables, result.skipped_strings);
    return SDB_OK;
}

static sdb_status step_write(struct api_job *job)
{
    struct line_write *write = job->data;
    bool has_fixed_schema = false, skips_strings = false;

    write->options = SDB_SERIES_OPTIONS_INIT;
    TRY(read_precision(job, &write->options.precision_ns));
    TRY(sdb__api_query_flag(job->request, "fixed_schema", &has_fixed_schema));
    TRY(sdb__api_query_flag(job->request, "skip_strings", &skips_strings));
    if (has_fixed_schema) write->options.flags |= SDB_SERIES_FIXED_SCHEMA;
    if (skips_strings) write->options.flags |= SDB_SERIES_SKIP_STRINGS;
    TRY(read_body(job));
    TRY(sdb__influx_bucket_open(job, &write->bucket));
    TRY(sdb__api_job_transaction(job, false, write_lines));
    return SDB_END;
}

static void release_write(struct api_job *job)
{
    writer_done(&((struct line_write *)job->data)->inflated);
}

static const struct api_job_type write_job = {step_write, release_write, sizeof(struct line_write),
                                              true};

static const struct route_parameter parameters[] = {
    {"precision", "string", "Unit of the timestamps: ns (the default), us, ms or s"},
    {"fixed_schema", "boolean", "Fail instead of creating a table or adding a column"},
    {"skip_strings", "boolean", "Leave out string fields that have no TEXT column"},
    {"bucket", "string", "Keeps the measurements apart from those of other buckets"},
    {"org", "string", "The organization that has the bucket"},
    {NULL, NULL, NULL},
};

static const struct route routes[] = {
    {"POST", "/v1/series", SDB_ROLE_WRITE, ROUTE_GZIP, sdb__api_job_handle, &write_job,
     .summary = "Insert lines of InfluxDB's line protocol, all or none", .query = parameters,
     .body = {"text/plain", "{\"type\":\"string\"}"},
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"rows\":{\"type\":\"integer\"},"
                             "\"values\":{\"type\":\"integer\"},\"tables\":{\"type\":\"integer\"},"
                             "\"skipped_strings\":{\"type\":\"integer\"}}}"}},
    {"POST", "/api/v2/write", SDB_ROLE_WRITE, ROUTE_GZIP | ROUTE_ANY_QUERY, sdb__api_job_handle,
     &write_job, .summary = "The same as /v1/series for InfluxDB 2 clients",
     .query = parameters, .body = {"text/plain", "{\"type\":\"string\"}"}, .status = 204},
    {.method = NULL},
};

const struct service sdb__service_series = {
    .name = "series", .routes = routes, .accepts_fences = true};
