/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/listener.h: a callback for what the engine does, like RocksDB's EventListener.
 * Any thread may call these functions.
 */
#ifndef SDB_LISTENER_H
#define SDB_LISTENER_H

#include <sdb/monitor.h>

#ifdef __cplusplus
extern "C" {
#endif

/* Later releases may add kinds. Ignore those that you do not know. */
typedef enum sdb_activity_kind {
    SDB_ACTIVITY_CHECKPOINT,       /* bytes: of the pages that were dirty at its start */
    SDB_ACTIVITY_FLUSH,            /* of an LSM memtable; bytes: of the keys and values written */
    SDB_ACTIVITY_COMPACTION,       /* one step of it; bytes: likewise */
    SDB_ACTIVITY_LOG_STALL,        /* a commit has waited for a checkpoint (log_limit_bytes) */
    SDB_ACTIVITY_COMPACTION_STALL, /* a commit has waited for the flush of a memtable */
    SDB_ACTIVITY_RECOVERY,         /* bytes: of the log that was replayed */
    SDB_ACTIVITY_ERROR             /* background work has failed */
} sdb_activity_kind;

/* Work that has just ended. Only the library creates this struct; the callback borrows it. */
typedef struct sdb_activity {
    sdb_activity_kind kind;
    const char *path;     /* as given to sdb_open */
    const char *keyspace; /* of a flush or a compaction; otherwise NULL */
    uint64_t duration_ns; /* 0 for an error */
    uint64_t bytes;
    uint64_t commits;                  /* that a recovery has replayed */
    const sdb_background_error *error; /* of SDB_ACTIVITY_ERROR; otherwise NULL */
} sdb_activity;

/*
 * Runs on the thread that did the work, which may hold locks. Calls for one handle do not overlap.
 * It should return quickly, and must not call a function of sdb that uses a database.
 */
typedef void (*sdb_listener_fn)(void *context, const sdb_activity *activity);

#define SDB_LISTENERS_MAX 8

/*
 * Adds a listener, until it is removed or sdb_close returns. If the handle has recovered the
 * database, that is reported during this call. A job that keeps failing with the same status is
 * reported once until it succeeds, and perhaps again when a callback is added. In a shared database
 * the process that does the work gets the report, and that is normally the owner.
 *
 * SDB_EXISTS: the handle has this function with this context. SDB_LIMIT: it has SDB_LISTENERS_MAX.
 */
SDB_API SDB_MUST_USE sdb_status sdb_listener_add(sdb_db *db, sdb_listener_fn fn, void *context);

/* Removes a listener, if the handle has it, and waits for a call that is running. */
SDB_API void sdb_listener_remove(sdb_db *db, sdb_listener_fn fn, void *context);

/* A lowercase name such as "checkpoint" or "log stall", or "unknown". */
SDB_API const char *sdb_activity_name(sdb_activity_kind kind);

#ifdef __cplusplus
}
#endif
#endif
