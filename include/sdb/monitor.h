/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/monitor.h: the size of a key range, the open readers, and errors of background work.
 * Any thread may call these functions.
 */
#ifndef SDB_MONITOR_H
#define SDB_MONITOR_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Estimates the bytes of the keys and values in a range (NULL: the keyspace), before compression,
 * as of the newest commit. It samples the same pages as sdb_count_approx, so it can miss a few very
 * large values among many small ones. Expired entries count until they are removed, and so do the
 * deleted and replaced entries of an LSM keyspace. SDB_NOTFOUND: the keyspace has been dropped.
 */
SDB_API SDB_MUST_USE sdb_status sdb_size_approx(sdb_keyspace *keyspace, const sdb_range *range,
                                                uint64_t *out_bytes);

/* An open snapshot, which keeps old versions alive. Only the library creates this struct. */
typedef struct sdb_open_reader {
    uint64_t pid;            /* in the PID namespace of the file's owner; 0 if unknown */
    uint64_t commit;         /* the last commit that it sees; see sdb_stats.commit_sequence */
    uint64_t commits_behind; /* how many have been made since */
} sdb_open_reader;

/* `reader` is borrowed during the call. No lock is held, so the function may use the database. */
typedef int (*sdb_open_reader_fn)(void *context, const sdb_open_reader *reader);

/*
 * Calls `fn` for each open read or write transaction, oldest first, in all processes that share the
 * file. A nonzero result ends the walk with SDB_CANCELLED.
 *
 * The engine's own short snapshots are listed with the owner's pid, as a transaction may be while
 * it begins or ends. After a change of owner, a transaction's pid is unknown until it reads again.
 * Not listed are batches, named snapshots, readers on other replicas, and those of other handles
 * that read the file without its owner.
 */
SDB_API SDB_MUST_USE sdb_status sdb_readers_list(sdb_db *db, sdb_open_reader_fn fn, void *context);

typedef enum sdb_background_job {
    SDB_BACKGROUND_CHECKPOINT,
    SDB_BACKGROUND_LOG,        /* creating or removing a segment; SDB_DURABILITY_GROUP's sync */
    SDB_BACKGROUND_ARCHIVE,    /* copying the log to sdb_options.archive_folder */
    SDB_BACKGROUND_COMPACTION, /* of an LSM keyspace */
    SDB_BACKGROUND_EXPIRY,     /* removing expired values */
    SDB_BACKGROUND_RECLAIM,    /* freeing the pages of dropped keyspaces and deleted ranges */
    SDB_BACKGROUND_MODEL,      /* maintenance of a data model, such as a text or vector index */
    SDB_BACKGROUND_FILTER      /* a pass of a compaction filter (sdb/compaction_filter.h) */
} sdb_background_job;

/* Only the library creates this struct. It is borrowed during the callback. */
typedef struct sdb_background_error {
    sdb_background_job job;
    sdb_status status;
    const char *message;
    int is_fatal; /* the engine has stopped: close and reopen. Otherwise the job is retried. */
} sdb_background_error;

/*
 * Runs on the thread that did the work, which may hold locks, and perhaps on several at once. It
 * should return quickly, and must not call sdb. See also sdb/listener.h.
 */
typedef void (*sdb_background_error_fn)(void *context, const sdb_background_error *error);

/*
 * Sets the callback for failed background work, until sdb_close returns. A job that keeps failing
 * with the same status is reported once, until it succeeds. In a shared database the process that
 * does the work gets the report. That is normally the owner, and any writer may become the owner,
 * so set a callback in each. SDB_EXISTS: the handle has one already.
 */
SDB_API SDB_MUST_USE sdb_status sdb_on_background_error(sdb_db *db, sdb_background_error_fn fn,
                                                        void *context);

#ifdef __cplusplus
}
#endif
#endif
