/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_log.c: writes the engine's checkpoints, compactions, stalls, recovery and errors to the
 * server's log.
 *
 * The listener runs on threads that hold locks of the database, and the program's log function may
 * block or use the database. So the listener only queues a copy, and the event loop writes it.
 */
#include <pthread.h>
#include <sdb/listener.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

enum { QUEUED_MAX = 32, TEXT_BYTES = 512 };
enum { SLOW_WORK_MS = 1000, LONG_STALL_MS = 100 };

struct engine_line {
    enum log_level level;
    sdb_activity_kind kind;
    uint64_t duration_ms, bytes, commits;
    sdb_background_job job;
    bool is_fatal;
    char text[TEXT_BYTES]; /* the keyspace, or the message of an error */
};

struct engine_log {
    sdb_server *server;
    struct net_task task;
    pthread_mutex_t lock;
    struct engine_line queue[QUEUED_MAX];
    unsigned first, count;
    uint64_t dropped;
};

static const char *job_name(sdb_background_job job)
{
    switch (job) {
    case SDB_BACKGROUND_CHECKPOINT: return "checkpoint";
    case SDB_BACKGROUND_LOG: return "log";
    case SDB_BACKGROUND_ARCHIVE: return "archive";
    case SDB_BACKGROUND_COMPACTION: return "compaction";
    case SDB_BACKGROUND_EXPIRY: return "expiry";
    case SDB_BACKGROUND_RECLAIM: return "reclaim";
    case SDB_BACKGROUND_MODEL: return "model";
    case SDB_BACKGROUND_FILTER: return "filter";
    }
    return "unknown";
}

static enum log_level level_of(sdb_activity_kind kind, uint64_t duration_ms)
{
    if (kind == SDB_ACTIVITY_ERROR) return LEVEL_ERROR;
    if (kind == SDB_ACTIVITY_RECOVERY) return LEVEL_INFO;
    if (kind == SDB_ACTIVITY_LOG_STALL || kind == SDB_ACTIVITY_COMPACTION_STALL)
        return duration_ms >= LONG_STALL_MS ? LEVEL_WARN : LEVEL_DEBUG;
    return duration_ms >= SLOW_WORK_MS ? LEVEL_INFO : LEVEL_DEBUG;
}

static void fill_line(struct engine_line *line, const sdb_activity *activity, enum log_level level)
{
    const sdb_background_error *error = activity->error;
    const char *text = error ? error->message : activity->keyspace;

    line->level = level;
    line->kind = activity->kind;
    line->duration_ms = activity->duration_ns / NET_MS;
    line->bytes = activity->bytes;
    line->commits = activity->commits;
    line->job = error ? error->job : SDB_BACKGROUND_CHECKPOINT;
    line->is_fatal = error && error->is_fatal;
    (void)snprintf(line->text, sizeof line->text, "%s", text ? text : "");
}

static void queue_line(void *context, const sdb_activity *activity)
{
    struct engine_log *log = context;
    const enum log_level level = level_of(activity->kind, activity->duration_ns / NET_MS);

    if (level > log->server->parts->logger.level) return;
    (void)pthread_mutex_lock(&log->lock);
    /* Half of the queue is kept for errors, each of which is reported only once. */
    if (log->count < (level == LEVEL_ERROR ? QUEUED_MAX : QUEUED_MAX / 2))
        fill_line(&log->queue[(log->first + log->count++) % QUEUED_MAX], activity, level);
    else
        log->dropped++;
    (void)pthread_mutex_unlock(&log->lock);
    sdb__loop_post(log->server->loop, &log->task);
}

static void write_line(sdb_server *server, const struct engine_line *line)
{
    const char *name = sdb_activity_name(line->kind);
    const struct log_field duration = LOG_NUMBER("duration_ms", line->duration_ms);
    const struct log_field bytes = LOG_NUMBER("bytes", line->bytes);

    if (line->kind == SDB_ACTIVITY_ERROR)
        SERVER_LOG(server, line->level, name, LOG_TEXT("job", job_name(line->job)),
                   LOG_TEXT("fatal", line->is_fatal ? "yes" : "no"), LOG_TEXT("error", line->text));
    else if (line->kind == SDB_ACTIVITY_RECOVERY)
        SERVER_LOG(server, line->level, name, duration, bytes,
                   LOG_NUMBER("commits", line->commits));
    else if (line->kind == SDB_ACTIVITY_CHECKPOINT)
        SERVER_LOG(server, line->level, name, duration, bytes);
    else if (line->text[0])
        SERVER_LOG(server, line->level, name, duration, bytes, LOG_TEXT("keyspace", line->text));
    else
        SERVER_LOG(server, line->level, name, duration);
}

/* The listener does not touch the lines that are still counted. */
static void write_queued(void *context)
{
    struct engine_log *log = context;

    (void)pthread_mutex_lock(&log->lock);
    const unsigned first = log->first, count = log->count;
    const uint64_t dropped = log->dropped;

    log->dropped = 0;
    (void)pthread_mutex_unlock(&log->lock);
    for (unsigned i = 0; i < count; i++)
        write_line(log->server, &log->queue[(first + i) % QUEUED_MAX]);
    if (dropped)
        SERVER_LOG(log->server, LEVEL_WARN, "lines about the engine were dropped",
                   LOG_NUMBER("lines", dropped));
    (void)pthread_mutex_lock(&log->lock);
    log->first = (first + count) % QUEUED_MAX;
    log->count -= count;
    (void)pthread_mutex_unlock(&log->lock);
}

static bool has_log(const sdb_server *server)
{
    return server->parts->options.log != NULL;
}

static sdb_status start_engine_log(sdb_server *server, void **out_state)
{
    struct engine_log *log = sdb__mem_zalloc(server->allocator, 1, sizeof *log);

    if (!log) return SDB_NOMEM;
    log->server = server;
    log->task = (struct net_task){.run = write_queued, .context = log};
    (void)pthread_mutex_init(&log->lock, NULL);
    if (sdb_listener_add(server->db, queue_line, log) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "the engine's work will not be logged",
                   LOG_TEXT("error", sdb_errmsg()));
    *out_state = log;
    return SDB_OK;
}

static void stop_engine_log(void *state)
{
    struct engine_log *log = state;

    sdb_listener_remove(log->server->db, queue_line, log);
}

static void free_engine_log(void *state)
{
    struct engine_log *log = state;

    (void)pthread_mutex_destroy(&log->lock);
    sdb__mem_free(log->server->allocator, log);
}

static const struct setting no_settings[] = {{.name = NULL}};

extern const struct service sdb__service_engine_log;
const struct service sdb__service_engine_log = {
    .name = "engine_log", .settings = no_settings, .is_enabled = has_log,
    .start = start_engine_log, .stop = stop_engine_log, .free = free_engine_log};
