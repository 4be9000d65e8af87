/* SPDX-License-Identifier: Apache-2.0 */
/* backup_service.c: the routes of a cluster's backup and archive, and the archive's metrics. */
#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "services/cluster/backup/backup_archive.h"
#include "services/cluster/backup/backup_collect.h"
#include "services/cluster/shard/shard_service.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/core/leadership.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"

enum { FLUSH_TIMEOUT_MS = 10000, MAX_FLUSH_TIMEOUT_MS = 3600000 };

struct backup_service {
    sdb_server *server;
    struct backup_link link;
    struct cluster_archive *archive; /* NULL without one */
};

/* ---- GET /v1/cluster/backup ---- */

static sdb_status ask_for_job(void *job, const struct shard_message *request,
                              struct backup_answer *answer)
{
    struct backup_service *service = ((struct api_job *)job)->request->state;

    return sdb__backup_call(&service->link, request, answer);
}

static sdb_status pause_job(void *job, unsigned ms)
{
    if (ms) sdb__clock_sleep_ns(ms * NET_MS);
    return sdb__api_job_check(job);
}

static sdb_status step_cluster_backup(struct api_job *job)
{
    struct backup_collector *collector = job->data;
    sdb_status status;

    if (!job->is_streaming) {
        *collector = (struct backup_collector){job->server->db, ask_for_job, pause_job,
                                               .context = job};
        job->timeout_ms = UINT64_MAX / NET_MS; /* the size of the data bounds the work */
        TRY(sdb__collector_begin(collector, BACKUP_FULL));
    }
    status = sdb__collector_next(collector, &job->out);
    if (status >= SDB_OK || job->out.failed) return status;
    sdb__backup_write_error(&collector->writer, &job->out, status);
    return SDB_END;
}

static void release_collector(struct api_job *job)
{
    sdb__collector_abandon(job->data);
    sdb__collector_done(job->data);
}

/* ---- The archive ---- */

static sdb_status find_archive(const struct api_request *request,
                               struct cluster_archive **out_archive)
{
    *out_archive = ((struct backup_service *)request->state)->archive;
    if (*out_archive) return SDB_OK;
    return FAIL(SDB_NOTFOUND, "the leader has no archive; start every node with --archive");
}

static void write_time_member(struct text_writer *out, const char *name, uint64_t time_ms)
{
    char text[BACKUP_TIME_TEXT];

    if (!time_ms) sdb__write_format(out, ",\"%s\":null", name);
    else sdb__write_format(out, ",\"%s\":\"%s\"", name, sdb__backup_format_time(time_ms, text));
}

static void write_archive_status(const sdb_server *server, struct cluster_archive *archive,
                                 struct text_writer *out)
{
    struct cluster_archive_status status;

    sdb__cluster_archive_stat(archive, &status);
    write_text(out, "{\"url\":");
    write_cstring(out, sdb__setting_text(server, "archive.url"));
    write_time_member(out, "earliest", status.earliest_ms);
    write_time_member(out, "latest", status.latest_ms);
    sdb__write_format(out, ",\"lag_ms\":%" PRIu64 ",\"increments\":%" PRIu64 ",\"backups\":%" PRIu64
                      ",\"errors\":%" PRIu64 ",\"failure\":", status.lag_ms, status.increments,
                      status.backups, status.errors);
    if (*status.error) write_cstring(out, status.error);
    else write_text(out, "null");
    write_text(out, "}");
}

static void get_archive(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};
    struct cluster_archive *archive;
    const sdb_status status = find_archive(request, &archive);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    write_archive_status(request->server, archive, &out);
    sdb__api_reply(request, 200, &out);
}

static sdb_status step_flush_archive(struct api_job *job)
{
    struct cluster_archive_status status;
    struct cluster_archive *archive;
    uint64_t ticket = 0;

    TRY(find_archive(job->request, &archive));
    job->timeout_ms = FLUSH_TIMEOUT_MS;
    TRY(sdb__api_query_number(job->request, "timeout_ms", 1, MAX_FLUSH_TIMEOUT_MS,
                              &job->timeout_ms));
    while (!sdb__cluster_archive_await(archive, &ticket)) {
        TRY(sdb__api_job_require_leader(job));
        const sdb_status check = sdb__api_job_check(job);

        if (check != SDB_TIMEOUT) TRY(check);
        if (check == SDB_OK) continue;
        sdb__cluster_archive_stat(archive, &status);
        return FAIL(SDB_TIMEOUT, "the archive has not caught up in %" PRIu64 " ms%s%s",
                    job->timeout_ms, *status.error ? ": " : "", status.error);
    }
    write_archive_status(job->server, archive, &job->out);
    write_text(&job->out, "\n");
    return SDB_END;
}

static void write_archive_metrics(void *state, struct text_writer *out)
{
    struct cluster_archive *archive = ((struct backup_service *)state)->archive;
    struct cluster_archive_status status;

    if (!archive) return;
    sdb__cluster_archive_stat(archive, &status);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_cluster_archive_lag_milliseconds",
                      "On the leader, the time since the archive had all commits.", status.lag_ms);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_cluster_archive_failing",
                      "1 while this node cannot write the archive.", *status.error != '\0');
    sdb__metric_write(out, METRIC_COUNTER, "sdb_cluster_archive_increments_total",
                      "Increments that this node has uploaded.", status.increments);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_cluster_archive_backups_total",
                      "Full backups that this node has uploaded.", status.backups);
}

/* ---- The service ---- */

static void start_call(void *context, struct backup_call *call)
{
    const sdb_server *server = ((struct backup_service *)context)->server;

    sdb__backup_ask(((struct shard_service *)server->sharding->context)->host, &call->request,
                    sdb__backup_call_finish, call);
}

static bool is_member(const sdb_server *server)
{
    return server->sharding != NULL;
}

static void drain_backups(void *state)
{
    sdb__cluster_archive_stop(((struct backup_service *)state)->archive);
}

static void stop_backups(void *state)
{
    struct backup_service *service = state;

    sdb__cluster_archive_stop(service->archive);
    sdb__backup_link_stop(&service->link);
    sdb__cluster_archive_join(service->archive);
}

static void free_backups(void *state)
{
    struct backup_service *service = state;

    sdb__cluster_archive_free(service->archive);
    sdb__backup_link_done(&service->link);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_backups(sdb_server *server, void **out_state)
{
    struct backup_service *service = sdb__mem_alloc(server->allocator, sizeof *service);

    if (!service) return SDB_NOMEM;
    *service = (struct backup_service){
        server, {server->loop, server->allocator, start_call, .context = service}, NULL};
    sdb__backup_link_init(&service->link);
    *out_state = service;
    return SDB_OK;
}

/* The threads may read objects, so they start after that service has. */
static sdb_status start_archive(void *state)
{
    struct backup_service *service = state;

    if (!*sdb__setting_text(service->server, "archive.url")) return SDB_OK;
    return sdb__cluster_archive_start(service->server, &service->link, &service->archive);
}

static const struct api_job_type
    backup_job = {step_cluster_backup, release_collector, sizeof(struct backup_collector), false},
    flush_archive_job = {.step = step_flush_archive};

static const struct route_parameter flush_archive_parameters[] = {
    {"timeout_ms", "integer", "How long to wait; 10000 by default"}, {NULL, NULL, NULL}};

#define OPTIONAL_TEXT(name) "\"" name "\":{\"type\":[\"string\",\"null\"]}"
#define COUNT(name) "\"" name "\":" SCHEMA_INTEGER

static const char archive_schema[] = SCHEMA_OBJECT(
    "\"url\":" SCHEMA_STRING "," OPTIONAL_TEXT("earliest") "," OPTIONAL_TEXT("latest") ","
    COUNT("lag_ms") "," COUNT("increments") "," COUNT("backups") "," COUNT("errors") ","
    OPTIONAL_TEXT("failure"));

static const struct route backup_routes[] = {
    {"GET", "/v1/cluster/backup", SDB_ROLE_ADMIN, ROUTE_LEADER, sdb__api_job_handle, &backup_job,
     .summary = "Download a consistent backup of the main database, all shards and all objects",
     .reply = {"application/octet-stream", NULL}},
    {"GET", "/v1/cluster/archive", SDB_ROLE_READ, ROUTE_LEADER, get_archive, NULL,
     .summary = "The state of the cluster's S3 archive", .reply = {CONTENT_JSON, archive_schema}},
    {"POST", "/v1/cluster/archive/flush", SDB_ROLE_READ, ROUTE_LEADER, sdb__api_job_handle,
     &flush_archive_job, .summary = "Wait until the archive can restore all commits so far",
     .query = flush_archive_parameters, .reply = {CONTENT_JSON, archive_schema}},
    {.method = NULL},
};

const struct service sdb__service_cluster_backup = {
    .name = "cluster_backup", .routes = backup_routes, .is_enabled = is_member,
    .start = start_backups, .listening = start_archive, .metrics = write_archive_metrics,
    .drain = drain_backups, .stop = stop_backups, .free = free_backups};
