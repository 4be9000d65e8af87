/* SPDX-License-Identifier: Apache-2.0 */
/* metrics_routes.c: the routes of InfluxDB and Prometheus, and writes in line protocol. */
#define ZLIB_CONST
#include <inttypes.h>
#include <sdb/series.h>
#include <zlib.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "index/series/series_time.h"
#include "services/core/settings.h"
#include "services/protocols/metrics/influx_bucket.h"
#include "services/protocols/metrics/metrics.h"
#include "services/protocols/rest/rest.h"
#include "sql-lite-frontend/models/series/series_lines.h"

/* ---- SQL ---------------------------------------------------------------------------------- */

void sdb__metrics_write_name(struct text_writer *sql, const char *name)
{
    write_text(sql, "\"");
    for (; *name; name++) sdb__write_bytes(sql, *name == '"' ? "\"\"" : name, *name == '"' ? 2 : 1);
    write_text(sql, "\"");
}

sdb_status sdb__metrics_prepare(struct api_job *job, const struct text_writer *sql, sdb_stmt **out)
{
    if (sql->failed) return SDB_NOMEM;
    return sdb_stmt_prepare_sqlite(job->connection->sql, (const char *)sql->buffer.data,
                                   sql->buffer.size, out, NULL);
}

sdb_status sdb__metrics_bind_time(sdb_stmt *stmt, unsigned number, int64_t time)
{
    char text[TIME_TEXT_MAX];

    time = time_later(time_earlier(time, TIME_MAX), TIME_MIN);
    return sdb_stmt_bind_text(stmt, number, text, sdb__time_format(time, text));
}

/* ---- line protocol ------------------------------------------------------------------------ */

struct line_write {
    sdb_series_options options;
    struct influx_bucket bucket;
    sdb_slice text;
    struct text_writer inflated;
    uint64_t expired_points;
};

static sdb_status inflate_all(struct api_job *job, z_stream *stream, struct text_writer *out)
{
    const uint64_t max_body = sdb__setting_number(job->server, "max_body");

    for (;;) {
        uint8_t piece[16 * 1024];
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

static bool is_version_1(const struct api_job *job)
{
    return job->request->route->flags & ROUTE_PASSWORD;
}

/* Without the parameter, the unit stays 0: nanoseconds, with a warning if that is unlikely. */
static sdb_status read_precision(struct api_job *job, int64_t *out_unit_ns)
{
    sdb_slice name = {NULL, 0};

    TRY(sdb__api_query_bytes(job->request, "precision", &job->arena, &name));
    if (!job->request->route->reply.type) *out_unit_ns = 1; /* the default of InfluxDB's routes */
    if (!name.data) return SDB_OK;
    return sdb__influx_time_unit("precision", !name.size && is_version_1(job) ? "ns" : name.data,
                                 is_version_1(job), out_unit_ns);
}

static sdb_status choose_table(void *context, sdb_slice *name)
{
    struct influx_bucket *bucket = context;

    if (bucket->owners) TRY(sdb__influx_bucket_table(bucket, name));
    return metrics_check_scope(bucket->job, *name, true);
}

static sdb_status write_lines(struct api_job *job)
{
    struct line_write *write = job->data;
    const bool is_influx = !job->request->route->reply.type;
    const struct line_router router = {choose_table, &write->bucket, is_version_1(job), is_influx};
    sdb_series_result result = {.size = sizeof result};

    if (is_version_1(job)) TRY(sdb__influx_require_database(&write->bucket));
    TRY(sdb__series_route_lines(job->connection->sql, write->text.size ? write->text.data : "",
                                write->text.size, &write->options, &router, &result));
    write->expired_points = result.skipped_lines;
    if (is_influx) return SDB_OK;
    sdb__write_format(&job->out, "{\"rows\":%" PRIu64 ",\"values\":%" PRIu64 ",\"tables\":%" PRIu64
                      ",\"skipped_strings\":%" PRIu64, result.rows, result.values, result.tables,
                      result.skipped_strings);
    sdb__sql_write_warnings(&job->out, &job->connection->warnings);
    write_text(&job->out, "}\n");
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
    TRY(sdb__influx_bucket_open(job, is_version_1(job), &write->bucket));
    TRY(sdb__api_job_transaction(job, false, write_lines));
    if (!write->expired_points) return SDB_END;
    job->http_status = is_version_1(job) ? 400 : 422;
    return FAIL(SDB_INVALID, "partial write: points beyond retention policy dropped=%" PRIu64,
                write->expired_points);
}

static void release_write(struct api_job *job)
{
    writer_done(&((struct line_write *)job->data)->inflated);
}

static const struct api_job_type write_job = {step_write, release_write, sizeof(struct line_write),
                                              true};

/* ---- routes ------------------------------------------------------------------------------- */

static void get_ping(struct api_request *request)
{
    if (sdb__http_add_header(request->http, "X-Influxdb-Build", "sdb") == SDB_OK &&
        sdb__http_add_header(request->http, "X-Influxdb-Version", "1.8") == SDB_OK)
        sdb__http_reply(request->http, 204, NULL, NULL, 0);
    else
        sdb__api_fail(request, SDB_NOMEM);
}

/* The clients of InfluxDB 2 show the member "message". */
static void refuse_feature(struct api_request *request)
{
    struct text_writer json = {.allocator = request->server->allocator};
    const char *text = request->route->argument;

    sdb__write_format(&json, "{\"error\":\"%s\",\"code\":\"invalid\",\"message\":\"%s\"}", text,
                      text);
    sdb__api_reply(request, 400, &json);
}

static const struct route_parameter parameters[] = {
    {"precision", "string", "Unit of the timestamps: ns (the default), us, ms or s"},
    {"fixed_schema", "boolean", "Fail instead of creating a table or adding a column"},
    {"skip_strings", "boolean", "Leave out string fields that have no column"},
    {"bucket", "string", "Keeps the measurements apart from those of other buckets"},
    {"org", "string", "The organization that has the bucket"},
    {NULL, NULL, NULL},
};

static const struct route_parameter v1_parameters[] = {
    {"db", "string", "The database, which is a bucket"},
    {"rp", "string", "The retention policy; other than autogen, it selects the bucket DB/RP"},
    {"precision", "string", "Unit of the timestamps: ns (the default), u, ms, s, m or h"},
    {NULL, NULL, NULL},
};

static const struct route_parameter query_parameters[] = {
    {"q", "string", "InfluxQL statements"},
    {"db", "string", "The database, which is a bucket"},
    {"rp", "string", "The retention policy"},
    {"epoch", "string", "Return times as numbers of this unit: ns, u, ms, s, m or h"},
    {"params", "string", "A JSON object with the values of $names"},
    {NULL, NULL, NULL},
};

static const struct route_parameter prometheus_parameters[] = {
    {"table", "string", "The series table of the samples; the default is prometheus"},
    {NULL, NULL, NULL},
};

#define LINES_BODY {"text/plain", "{\"type\":\"string\"}"}
#define PROTOBUF_CONTENT {"application/x-protobuf", NULL}
#define TABLE_SCOPE {SCOPE_BY_HANDLER, SCOPE_TABLE}
#define REFUSED_ROUTE(method, path, text)                                                          \
    {(method), (path), SDB_ROLE_READ, ROUTE_ANY_QUERY | ROUTE_LOCAL | ROUTE_GZIP, refuse_feature,  \
     (text), .summary = (text), .status = 400}
#define MANAGEMENT_REFUSAL                                                                         \
    "the management API of InfluxDB 2 is not supported; a write creates its bucket"

static const struct route routes[] = {
    {"POST", "/v1/series", SDB_ROLE_WRITE, ROUTE_GZIP, sdb__api_job_handle, &write_job,
     .summary = "Insert lines of InfluxDB's line protocol, all or none", .query = parameters,
     .body = LINES_BODY, .scope = TABLE_SCOPE,
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"rows\":{\"type\":\"integer\"},"
                             "\"values\":{\"type\":\"integer\"},\"tables\":{\"type\":\"integer\"},"
                             "\"skipped_strings\":{\"type\":\"integer\"},"
                             "\"warnings\":{\"type\":\"array\"}}}"}},
    {"POST", "/api/v2/write", SDB_ROLE_WRITE, ROUTE_GZIP | ROUTE_ANY_QUERY, sdb__api_job_handle,
     &write_job, .summary = "The same as /v1/series for InfluxDB 2 clients",
     .query = parameters, .body = LINES_BODY, .status = 204, .scope = TABLE_SCOPE},
    {"POST", "/write", SDB_ROLE_WRITE, ROUTE_GZIP | ROUTE_ANY_QUERY | ROUTE_PASSWORD,
     sdb__api_job_handle, &write_job, .summary = "The same as /v1/series for InfluxDB 1 clients",
     .query = v1_parameters, .body = LINES_BODY, .status = 204, .scope = TABLE_SCOPE},
    {"GET", "/query", SDB_ROLE_READ, ROUTE_ANY_QUERY | ROUTE_PASSWORD, sdb__api_job_handle,
     &sdb__influxql_job, .summary = "Run InfluxQL that only reads", .query = query_parameters,
     .reply = {CONTENT_JSON, "{\"type\":\"object\"}"}, .scope = TABLE_SCOPE},
    {"POST", "/query", SDB_ROLE_READ, ROUTE_ANY_QUERY | ROUTE_PASSWORD | ROUTE_READS,
     sdb__api_job_handle, &sdb__influxql_job,
     .summary = "Run InfluxQL; a statement that changes data needs the write role",
     .query = query_parameters, .body = {"application/x-www-form-urlencoded", NULL},
     .reply = {CONTENT_JSON, "{\"type\":\"object\"}"}, .scope = TABLE_SCOPE},
    {"GET", "/ping", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_ping, NULL,
     .summary = "Answer InfluxDB clients that look for the server", .status = 204},
    REFUSED_ROUTE("POST", "/api/v2/query", "Flux is not supported; use InfluxQL or SQL"),
    REFUSED_ROUTE("POST", "/api/v2/delete",
                  "/api/v2/delete is not supported; use DELETE in InfluxQL or SQL"),
    REFUSED_ROUTE("GET", "/api/v2/buckets", MANAGEMENT_REFUSAL),
    REFUSED_ROUTE("POST", "/api/v2/buckets", MANAGEMENT_REFUSAL),
    REFUSED_ROUTE("GET", "/api/v2/orgs", MANAGEMENT_REFUSAL),
    {"POST", "/api/v1/prom/write", SDB_ROLE_WRITE, ROUTE_SNAPPY, sdb__api_job_handle,
     &sdb__prometheus_write_job, .summary = "Prometheus remote write 1.0",
     .query = prometheus_parameters, .body = PROTOBUF_CONTENT, .status = 204,
     .scope = TABLE_SCOPE},
    {"POST", "/api/v1/prom/read", SDB_ROLE_READ, ROUTE_SNAPPY | ROUTE_READS, sdb__api_job_handle,
     &sdb__prometheus_read_job, .summary = "Prometheus remote read",
     .query = prometheus_parameters, .body = PROTOBUF_CONTENT, .reply = PROTOBUF_CONTENT,
     .scope = TABLE_SCOPE},
    {.method = NULL},
};

static sdb_status start_series(sdb_server *server, void **out_state)
{
    struct series_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);

    if (!service) return SDB_NOMEM;
    service->allocator = server->allocator;
    sdb__metric_register(server, &service->dropped_exemplars, METRIC_COUNTER,
                         "sdb_prometheus_dropped_exemplars_total",
                         "Exemplars that remote write has accepted but not stored.");
    *out_state = service;
    return SDB_OK;
}

static void free_series(void *service)
{
    sdb__mem_free(((struct series_service *)service)->allocator, service);
}

const struct service sdb__service_series = {
    .name = "series", .routes = routes, .accepts_fences = true, .start = start_series,
    .free = free_series};
