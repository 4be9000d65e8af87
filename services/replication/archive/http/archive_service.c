/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_service.c: shows the archive of the server's database, and lets an admin control it.
 *
 * The archive belongs to the database and runs on its own threads (sdb/archive.h). The settings are
 * therefore read by the program that opens the database. A timer turns changes of the archive's
 * status into log lines and into the server's leadership.
 */
#include "services/replication/archive/http/archive_service.h"

#include <inttypes.h>
#include <sdb/archive.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/api_job.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/readiness.h"
#include "services/core/settings.h"

#define DAY_MS UINT64_C(86400000)

enum { WATCH_MS = 250, FLUSH_TIMEOUT_MS = 10000 };

/* clang-format off */
static const struct setting settings[] = {
    {"archive.url", SETTING_TEXT, "",
     "s3://BUCKET/PREFIX of the archive", 0, 0, NULL},
    {"archive.mode", SETTING_CHOICE, "write",
     "Write the archive, follow it, take it over, or continue it with this file's contents", 0, 0,
     "write|follow|take-over|replace"},
    {"archive.interval", SETTING_DURATION, "400ms",
     "Time between uploads while there are commits", 1, DAY_MS, NULL},
    {"archive.poll", SETTING_DURATION, "100ms",
     "Time between the requests of a replica that has caught up", 1, DAY_MS, NULL},
    {"archive.backlog", SETTING_BYTES, "1GiB",
     "Log that may wait for its upload before commits wait or fail", 1, UINT64_C(1) << 50, NULL},
    {"archive.checkpoint_interval", SETTING_DURATION, "6h",
     "Time between checkpoints, if there were commits", 1, 36500 * DAY_MS, NULL},
    {"archive.checkpoint_bytes", SETTING_BYTES, "0",
     "Log between checkpoints; 0: twice a checkpoint, and at least 256MiB", 0, UINT64_C(1) << 50,
     NULL},
    {"archive.retention", SETTING_DURATION, "24h",
     "Period in which every moment stays restorable", 1, 36500 * DAY_MS, NULL},
    {"archive.close_timeout", SETTING_DURATION, "10s",
     "Time that a shutdown waits for an upload to succeed", 1, DAY_MS, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};
/* clang-format on */

struct archive_service {
    sdb_server *server;
    struct net_timer timer;
    struct net_task changed;
    sdb_archive_status seen; /* when the log was last written */
    bool began_as_replica;
};

static sdb_archive_status status_of(const sdb_server *server)
{
    sdb_archive_status status = {.size = sizeof status};

    sdb_archive_stat(server->db, &status);
    return status;
}

/* ---- log lines and leadership ------------------------------------------------------------- */

static void observe(void *context)
{
    struct archive_service *service = context;
    sdb_server *server = service->server;
    const sdb_archive_status now = status_of(server), *seen = &service->seen;

    if (now.role != seen->role && now.role != SDB_ARCHIVE_FENCED)
        SERVER_LOG(server, LEVEL_INFO, "archive", LOG_TEXT("url", now.url),
                   LOG_TEXT("role", sdb_archive_role_name(now.role)),
                   LOG_NUMBER("commit", now.commit));
    if (now.has_gap && !seen->has_gap)
        SERVER_LOG(server, LEVEL_WARN, "the database was changed without its archive; a new "
                   "checkpoint starts a new history", LOG_TEXT("url", now.url));
    if (now.role == SDB_ARCHIVE_FENCED && seen->role != now.role)
        SERVER_LOG(server, LEVEL_ERROR, "fenced", LOG_TEXT("error", now.error));
    else if (*now.error && !*seen->error)
        SERVER_LOG(server, LEVEL_ERROR, "the archive is failing", LOG_TEXT("error", now.error));
    else if (!*now.error && *seen->error)
        SERVER_LOG(server, LEVEL_INFO, "the archive works again", LOG_TEXT("url", now.url));
    if (now.checkpoints != seen->checkpoints)
        SERVER_LOG(server, LEVEL_INFO,
                   now.role == SDB_ARCHIVE_REPLICA ? "installed a checkpoint"
                                                   : "uploaded a checkpoint",
                   LOG_NUMBER("commit", now.checkpoint_commit));
    if (service->began_as_replica) sdb__server_set_leader(server, now.role == SDB_ARCHIVE_WRITER);
    service->seen = now;
}

static void on_timer(void *context)
{
    struct archive_service *service = context;

    observe(service);
    sdb__timer_start(service->server->loop, &service->timer, WATCH_MS * NET_MS);
}

static const char *refusal(void *context)
{
    static _Thread_local char text[512]; /* the loop and the workers call this */
    const struct archive_service *service = context;
    const sdb_archive_status status = status_of(service->server);

    if (status.role == SDB_ARCHIVE_FENCED)
        (void)snprintf(text, sizeof text, "%s", status.error);
    else
        (void)snprintf(text, sizeof text,
                       "this server is a read replica of %s; send writes to the writer",
                       status.url);
    return text;
}

static const char *why_archive_is_unready(void *server)
{
    const sdb_archive_role role = status_of(server).role;

    if (role == SDB_ARCHIVE_FENCED) return UNREADY_FENCED;
    return role == SDB_ARCHIVE_STARTING ? UNREADY_JOINING : NULL;
}

/* A replica is always behind by its interval of polling, so only a failure counts. */
static const char *why_archive_replica_is_stale(void *context)
{
    const sdb_archive_status status = status_of(((struct archive_service *)context)->server);

    return status.role == SDB_ARCHIVE_REPLICA && *status.error && status.lag_ms >= STALE_REPLICA_MS
               ? STALE_DISCONNECTED : NULL;
}

static sdb_status start(sdb_server *server, void **out_state)
{
    static const struct replicator replicator = {.refusal = refusal,
                                                 .staleness = why_archive_replica_is_stale};
    const sdb_archive_role role = status_of(server).role;
    struct archive_service *service;

    *out_state = NULL;
    if (server->node) return SDB_OK; /* services/cluster/backup archives a cluster */
    if (role == SDB_ARCHIVE_NONE && *sdb__setting_text(server, "archive.url"))
        return FAIL(SDB_INVALID, "archive.url is set, but the database was not opened with "
                                 "sdb_archive_open");
    if (role == SDB_ARCHIVE_NONE) return SDB_OK;
    service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    if (!service) return SDB_NOMEM;
    service->server = server;
    service->timer = (struct net_timer){.run = on_timer, .context = service};
    service->changed = (struct net_task){.run = observe, .context = service};
    service->began_as_replica = role == SDB_ARCHIVE_REPLICA || role == SDB_ARCHIVE_STARTING;
    if (service->began_as_replica) sdb__server_set_replicator(server, &replicator, service);
    on_timer(service);
    sdb__readiness_add(server, why_archive_is_unready, server);
    *out_state = service;
    return SDB_OK;
}

static void stop(void *state)
{
    struct archive_service *service = state;

    if (service) sdb__timer_stop(service->server->loop, &service->timer);
}

static void free_service(void *state)
{
    struct archive_service *service = state;

    if (service) sdb__mem_free(service->server->allocator, service);
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct archive_service *service = state;
    sdb_archive_status s;

    if (!service) return;
    s = status_of(service->server);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_writer",
                      "1 if this server is the archive's writer", s.role == SDB_ARCHIVE_WRITER);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_fenced", "1 if another writer has taken over",
                      s.role == SDB_ARCHIVE_FENCED);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_failing",
                      "1 while work for the archive fails", *s.error != '\0');
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_commit",
                      "The last commit that was shipped or applied", s.commit);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_lag_milliseconds",
                      "How far the archive is behind its writer, or a replica behind the archive",
                      s.lag_ms);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_archive_backlog_bytes",
                      "Log that waits for its upload", s.backlog_bytes);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_archive_objects_total",
                      "Log objects uploaded or downloaded", s.objects);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_archive_bytes_total", "Bytes of those log objects",
                      s.bytes);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_archive_checkpoints_total",
                      "Checkpoints uploaded or installed", s.checkpoints);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_archive_expired_total", "Objects deleted",
                      s.expired);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_archive_errors_total",
                      "Failed attempts of background work", s.errors);
}

/* ---- routes ------------------------------------------------------------------------------- */

static void write_status(const sdb_server *server, struct text_writer *out)
{
    const sdb_archive_status s = status_of(server);

    sdb__write_format(out, "{\"role\":\"%s\",\"url\":", sdb_archive_role_name(s.role));
    write_cstring(out, s.url);
    sdb__write_format(out, ",\"commit\":%" PRIu64 ",\"commit_ms\":%" PRIu64 ",\"lag_ms\":%" PRIu64,
                      s.commit, s.commit_ms, s.lag_ms);
    sdb__write_format(out, ",\"backlog_bytes\":%" PRIu64 ",\"backlog_limit_bytes\":%" PRIu64,
                      s.backlog_bytes, s.backlog_limit_bytes);
    sdb__write_format(out, ",\"checkpoint_commit\":%" PRIu64 ",\"checkpoint_ms\":%" PRIu64,
                      s.checkpoint_commit, s.checkpoint_ms);
    sdb__write_format(out, ",\"objects\":%" PRIu64 ",\"bytes\":%" PRIu64, s.objects, s.bytes);
    sdb__write_format(out, ",\"checkpoints\":%" PRIu64, s.checkpoints);
    sdb__write_format(out, ",\"expired\":%" PRIu64 ",\"errors\":%" PRIu64 ",\"has_gap\":%s",
                      s.expired, s.errors, s.has_gap ? "true" : "false");
    write_text(out, ",\"failure\":");
    if (*s.error)
        write_cstring(out, s.error);
    else
        write_text(out, "null");
    write_text(out, "}\n");
}

static void get_status(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};

    write_status(request->server, &out);
    sdb__api_reply(request, 200, &out);
}

static sdb_status begin_job(struct api_job *job)
{
    job->timeout_ms = DAY_MS; /* a checkpoint takes as long as the database is large */
    return job->request->state ? SDB_OK : FAIL(SDB_INVALID, "this server has no archive");
}

static sdb_status end_job(struct api_job *job, sdb_status status)
{
    struct archive_service *service = job->request->state;

    /* The task runs before the reply, so the client's next write finds a leader. */
    sdb__loop_post(job->server->loop, &service->changed);
    if (status == SDB_OK) {
        write_status(job->server, &job->out);
        return SDB_END;
    }
    /* The other statuses describe the store, and not the request. */
    if (status != SDB_CONFLICT && status != SDB_READONLY && status != SDB_TIMEOUT)
        job->http_status = 502;
    return status;
}

static sdb_status step_flush(struct api_job *job)
{
    uint64_t timeout_ms = FLUSH_TIMEOUT_MS;

    TRY(begin_job(job));
    TRY(sdb__api_query_number(job->request, "timeout_ms", 1, 60000, &timeout_ms));
    return end_job(job, sdb_archive_flush(job->server->db, (unsigned)timeout_ms));
}

static sdb_status step_checkpoint(struct api_job *job)
{
    TRY(begin_job(job));
    return end_job(job, sdb_archive_checkpoint(job->server->db));
}

static sdb_status step_take_over(struct api_job *job)
{
    TRY(begin_job(job));
    return end_job(job, sdb_archive_take_over(job->server->db));
}

static const struct api_job_type flush_job = {.step = step_flush};
static const struct api_job_type checkpoint_job = {.step = step_checkpoint};
static const struct api_job_type take_over_job = {.step = step_take_over};

static const struct route_parameter flush_parameters[] = {
    {"timeout_ms", "integer", "How long to wait; 10000 by default, at most 60000"},
    {NULL, NULL, NULL}};

#define INTEGER(name) "\"" name "\":{\"type\":\"integer\"},"

static const char status_schema[] =
    "{\"type\":\"object\",\"properties\":{\"url\":{\"type\":\"string\"},"
    "\"role\":{\"enum\":[\"none\",\"writer\",\"replica\",\"starting\",\"fenced\"]},"
    INTEGER("commit") INTEGER("commit_ms") INTEGER("lag_ms") INTEGER("backlog_bytes")
    INTEGER("backlog_limit_bytes") INTEGER("checkpoint_commit") INTEGER("checkpoint_ms")
    INTEGER("objects") INTEGER("bytes") INTEGER("checkpoints") INTEGER("expired") INTEGER("errors")
    "\"has_gap\":{\"type\":\"boolean\"},\"failure\":{\"type\":[\"string\",\"null\"]}}}";

static const struct route routes[] = {
    {"GET", "/v1/archive", SDB_ROLE_READ, ROUTE_LOCAL, get_status, NULL,
     .summary = "The state of the S3 archive", .reply = {CONTENT_JSON, status_schema}},
    {"POST", "/v1/archive/flush", SDB_ROLE_READ, ROUTE_LOCAL, sdb__api_job_handle, &flush_job,
     .summary = "Wait until the archive has all commits, or a replica all of the archive",
     .query = flush_parameters, .reply = {CONTENT_JSON, status_schema}},
    {"POST", "/v1/archive/checkpoint", SDB_ROLE_ADMIN, ROUTE_LOCAL, sdb__api_job_handle,
     &checkpoint_job, .summary = "Upload a checkpoint, and delete what has expired",
     .reply = {CONTENT_JSON, status_schema}},
    {"POST", "/v1/archive/take-over", SDB_ROLE_ADMIN, ROUTE_LOCAL, sdb__api_job_handle,
     &take_over_job, .summary = "Make this replica the writer, and fence the old one",
     .reply = {CONTENT_JSON, status_schema}},
    {.method = NULL},
};

const struct service sdb__service_archive = {.name = "archive",
                                             .settings = settings,
                                             .routes = routes,
                                             .start = start,
                                             .metrics = write_metrics,
                                             .stop = stop,
                                             .free = free_service};
