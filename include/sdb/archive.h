/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/archive.h: continuous archiving to an S3-compatible store or a folder, restore, and read
 * replicas that follow the archive. docs/replication/archive.md is the manual, and sdb/s3.h lists
 * the errors of the store. A URL is s3://BUCKET/PREFIX or file:///PATH, without percent escapes.
 *
 *     sdb_archive_options archive = SDB_ARCHIVE_OPTIONS_INIT;
 *
 *     archive.url = "s3://bucket/app";
 *     sdb_archive_open("app.sdb", NULL, &archive, &db);         an ordinary handle
 *     ...
 *     sdb_close(db);                                            uploads the last commits
 *
 * Shipping is asynchronous: a commit returns before it is in the archive, unless the caller waits
 * with sdb_archive_flush. The folder FILE-archive belongs to the database; move it with the file.
 *
 * On a writer, a commit has two more errors. Neither changes anything.
 *   SDB_FULL      The store is failing, and the backlog has reached `backlog_bytes`.
 *   SDB_READONLY  The writer is fenced: another one has taken over the archive.
 * If sdb_close cannot upload the last commits, it closes the handle and returns the store's error.
 * The commits are safe on the local disk, and the next sdb_archive_open uploads them.
 *
 * Threads: any thread may call these functions, but not during sdb_close. A writer runs two threads
 * and a replica one, even with SDB_OPEN_NO_THREADS.
 */
#ifndef SDB_ARCHIVE_H
#define SDB_ARCHIVE_H

#include <sdb/s3.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef enum sdb_archive_mode {
    /*
     * Be the writer. The archive must be empty, or this file must continue it. A restored file is
     * refused while the archive's writer still exists on this host.
     */
    SDB_ARCHIVE_WRITE = 0,
    /* Be a read-only replica. A missing file is created from the archive. */
    SDB_ARCHIVE_FOLLOW = 1,
    /* Become the writer and fence the old one. A replica or a missing file first catches up. */
    SDB_ARCHIVE_TAKE_OVER = 2,
    /*
     * Become the writer, and continue the archive with this file's contents, whatever they are.
     * Earlier states stay restorable until they expire.
     */
    SDB_ARCHIVE_REPLACE = 3
} sdb_archive_mode;

/* Zero in a field selects its default. Begin with SDB_ARCHIVE_OPTIONS_INIT. */
typedef struct sdb_archive_options {
    size_t size;              /* sizeof(sdb_archive_options) */
    const char *url;          /* copied. One prefix or folder holds one database. */
    const sdb_s3_options *s3; /* copied; default: the AWS_* variables */
    sdb_archive_mode mode;
    unsigned interval_ms;      /* between the writer's uploads while it has commits; 400 */
    unsigned poll_ms;          /* between a replica's requests while it has caught up; 100 */
    unsigned close_timeout_ms; /* how long sdb_close waits for an upload to succeed; 10,000 */
    /*
     * The most log that may wait for its upload; 1 GiB. Beyond it, commits wait for uploads, and
     * fail if one has failed or takes over 3 s. Each thread may exceed it by one commit.
     */
    uint64_t backlog_bytes;
    uint64_t checkpoint_interval_ms; /* between checkpoints, if there were commits; 6 hours */
    /*
     * A checkpoint is also uploaded after this many bytes of log objects, each of which counts as
     * at least 64 KiB. Default: twice the size of the last checkpoint, and at least 256 MiB.
     */
    uint64_t checkpoint_bytes;
    uint64_t retention_ms; /* every moment of this period stays restorable; 24 hours */
    /*
     * Not 0, with SDB_OPEN_SHARED: the file may be open elsewhere. If another handle is its writer,
     * this one is a standby, and replaces that within `poll_ms` of its close or crash. Otherwise it
     * becomes the writer. Without this, the open fails with SDB_BUSY in both cases. `mode` must be
     * WRITE or REPLACE, and the latter applies only if no other handle owns the file.
     */
    uint64_t stands_by;
} sdb_archive_options;

#ifdef __cplusplus
#define SDB_ARCHIVE_OPTIONS_INIT                                                                   \
    sdb_archive_options{sizeof(sdb_archive_options), nullptr, nullptr, SDB_ARCHIVE_WRITE, 0, 0, 0, \
                        0, 0, 0, 0, 0}
#else
#define SDB_ARCHIVE_OPTIONS_INIT ((sdb_archive_options){.size = sizeof(sdb_archive_options)})
#endif

/*
 * sdb_open with an archive. `options` may be NULL, and must have no `archive_folder`. Its progress
 * callback also reports transfers, as SDB_PHASE_COPY. Close *out_db with sdb_close.
 *
 * When the call returns, the archive can restore a writer's database, and a replica has all commits
 * that the archive had. That may take the transfer of a whole checkpoint. A file that was changed
 * without its archive starts a new history: see `sdb_archive_status.has_gap`.
 *
 * Beyond the errors of sdb_open and of the store:
 *   SDB_CONFLICT  The file does not continue the archive, or another writer has won the race.
 *   SDB_INVALID   The file does not suit the mode, or the store ignores If-None-Match.
 *   SDB_NOTFOUND  There is no archive to follow, or an object is missing.
 *   SDB_CORRUPT   An object is damaged.
 */
SDB_API SDB_MUST_USE sdb_status sdb_archive_open(const char *path, const sdb_options *options,
                                                 const sdb_archive_options *archive,
                                                 sdb_db **out_db);

/*
 * On a writer or a standby, waits until the archive can restore all commits so far. On a replica,
 * waits until all commits that are in the archive now have been applied. SDB_TIMEOUT: the message
 * has the last error, if there was one.
 * SDB_READONLY: the writer is fenced. SDB_INVALID: `db` has no archive.
 */
SDB_API SDB_MUST_USE sdb_status sdb_archive_flush(sdb_db *db, unsigned timeout_ms);

/* Uploads a checkpoint and deletes what has expired. SDB_READONLY: `db` is not the writer. */
SDB_API SDB_MUST_USE sdb_status sdb_archive_checkpoint(sdb_db *db);

/*
 * Makes a replica the writer: it fences the old writer, applies the rest of the archive and uploads
 * a checkpoint. Readers are not interrupted. Commits that the old writer had not shipped are lost.
 * SDB_OK if `db` is the writer already. SDB_CONFLICT: another standby has won the race. After an
 * error `db` accepts no commits, and the call may be repeated.
 */
SDB_API SDB_MUST_USE sdb_status sdb_archive_take_over(sdb_db *db);

typedef enum sdb_archive_role {
    SDB_ARCHIVE_NONE = 0, /* the handle has no archive */
    SDB_ARCHIVE_WRITER = 1,
    SDB_ARCHIVE_REPLICA = 2,
    SDB_ARCHIVE_STARTING = 3, /* a take-over is running, or has failed after its fence */
    SDB_ARCHIVE_FENCED = 4,
    SDB_ARCHIVE_STANDBY = 5 /* another handle of the file is the writer; the status is that one's */
} sdb_archive_role;

typedef struct sdb_archive_status {
    size_t size; /* sizeof(sdb_archive_status), set by the caller */
    sdb_archive_role role;
    const char *url; /* valid until sdb_close */
    int has_gap;     /* the open found commits that were made without the archive */
    uint64_t commit; /* the writer's number of the last commit that was shipped, or applied */
    uint64_t commit_ms; /* its Unix time; 0 if unknown */
    /*
     * Writer: an upper bound on the age of the oldest commit that waits, or 0 if none does.
     * Replica: the time since it last had all that the archive had.
     */
    uint64_t lag_ms;
    uint64_t backlog_bytes, backlog_limit_bytes;
    uint64_t checkpoint_commit, checkpoint_ms; /* of the last one uploaded or installed */
    /* Counters since the open. */
    uint64_t objects, bytes; /* log objects that were uploaded, or downloaded */
    uint64_t checkpoints;    /* uploaded, or installed */
    uint64_t expired;        /* objects that were deleted */
    uint64_t errors;
    char error[512]; /* why the background work is failing now; empty if it is not */
} sdb_archive_status;

/* Fills *out_status, as far as its `size` reaches. It sends no request and does not wait. */
SDB_API void sdb_archive_stat(sdb_db *db, sdb_archive_status *out_status);

/* "none", "writer", "replica", "starting", "fenced" or "standby". */
SDB_API const char *sdb_archive_role_name(sdb_archive_role role);

/*
 * Creates the database `path` from the archive at `url`, while its writer may go on. `s3`,
 * `options` and `out_result` may be NULL. The options are those of sdb_restore, without the folders
 * and `until_lsn`; the result's `lsn` is 0. The file is verified before it gets its name, and after
 * a failure there is none. If it has the newest commit, it can continue the archive as its writer.
 *
 * SDB_EXISTS: `path` exists. SDB_NOTFOUND: there is no archive, the target is not in it, or an
 * object is missing. SDB_CORRUPT: an object is damaged.
 */
SDB_API SDB_MUST_USE sdb_status sdb_archive_restore(const char *url, const sdb_s3_options *s3,
                                                    const char *path,
                                                    const sdb_restore_options *options,
                                                    sdb_restore_result *out_result);

/* A checkpoint, and the log up to the next one. Only the library creates this struct. */
typedef struct sdb_archive_generation {
    const char *checkpoint;          /* its key; borrowed during the call */
    uint64_t first_commit, first_ms; /* the checkpoint's last commit, and its Unix time */
    uint64_t last_commit, last_ms;   /* the end of the log, and when that was uploaded */
    uint64_t checkpoint_bytes, log_objects, log_bytes;
    uint64_t missing_objects; /* holes in the log, which a restore cannot pass */
    int starts_history;       /* it does not continue the generation before it */
} sdb_archive_generation;

/*
 * Calls `fn` for each generation, oldest first. A result other than 0 ends the walk with
 * SDB_CANCELLED. It reads listings and a few headers, and verifies no contents. SDB_NOTFOUND: there
 * is no archive.
 */
SDB_API SDB_MUST_USE sdb_status sdb_archive_list(
    const char *url, const sdb_s3_options *s3,
    int (*fn)(void *context, const sdb_archive_generation *generation), void *context);

#ifdef __cplusplus
}
#endif
#endif
