/* SPDX-License-Identifier: Apache-2.0 */
/*
 * engine_log.c: writes the engine's checkpoints, compactions, stalls, recovery and errors to the
 * server's log.
 *
 * The listener runs on threads that hold locks of the database. It may log there, because the
 * program's log function runs on a thread of its own.
 */
#include <sdb/listener.h>

#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

enum { SLOW_WORK_MS = 1000, LONG_STALL_MS = 100 };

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

static void log_activity(void *server, const sdb_activity *activity)
{
    const struct log_field duration = LOG_NUMBER("duration_ms", activity->duration_ns / NET_MS);
    const struct log_field bytes = LOG_NUMBER("bytes", activity->bytes);
    const enum log_level level = level_of(activity->kind, duration.number);
    const sdb_background_error *error = activity->error;
    const char *name = sdb_activity_name(activity->kind);

    if (error)
        SERVER_LOG(server, level, name, LOG_TEXT("job", job_name(error->job)),
                   LOG_TEXT("fatal", error->is_fatal ? "yes" : "no"),
                   LOG_TEXT("error", error->message));
    else if (activity->kind == SDB_ACTIVITY_RECOVERY)
        SERVER_LOG(server, level, name, duration, bytes, LOG_NUMBER("commits", activity->commits));
    else if (activity->kind == SDB_ACTIVITY_CHECKPOINT)
        SERVER_LOG(server, level, name, duration, bytes);
    else if (activity->keyspace && *activity->keyspace)
        SERVER_LOG(server, level, name, duration, bytes, LOG_TEXT("keyspace", activity->keyspace));
    else
        SERVER_LOG(server, level, name, duration);
}

static bool has_log(const sdb_server *server)
{
    return server->parts->options.log != NULL;
}

static sdb_status start_engine_log(sdb_server *server, void **out_state)
{
    if (sdb_listener_add(server->db, log_activity, server) != SDB_OK)
        SERVER_LOG(server, LEVEL_WARN, "the engine's work will not be logged",
                   LOG_TEXT("error", sdb_errmsg()));
    *out_state = server;
    return SDB_OK;
}

static void stop_engine_log(void *server)
{
    sdb_listener_remove(((sdb_server *)server)->db, log_activity, server);
}

static const struct setting no_settings[] = {{.name = NULL}};

extern const struct service sdb__service_engine_log;
const struct service sdb__service_engine_log = {
    .name = "engine_log", .settings = no_settings, .is_enabled = has_log,
    .start = start_engine_log, .stop = stop_engine_log};
