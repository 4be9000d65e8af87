/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_handle.h: the archive of an open database, and what its threads share.
 *
 * Locks, in this order: `control`, `start_lock`, the database's locks, `lock`. No request is sent
 * under `lock`.
 */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_HANDLE_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_STORE_ARCHIVE_HANDLE_H

#include <sdb/archive.h>
#include <sdb/replication.h>

#include "engine/base/clock.h"
#include "services/replication/archive/store/archive_files.h"
#include "services/replication/archive/store/archive_reader.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"
#include "wal/wal_stream.h"

enum {
    ARCHIVE_ERROR_BYTES = 512,
    ARCHIVE_START_WAIT_MS = 5000,   /* for a writer to start, or to depose the owner */
    ARCHIVE_PART_BYTES = 256 * 1024 /* a larger commit is shipped in parts of about this size */
};

#define ARCHIVE_MS_NS UINT64_C(1000000)

/* The log object that is being filled or sent. One thread at a time uses it. */
struct log_writer {
    struct archive_header header;
    uint8_t *object, *block;
    size_t object_size, block_size;
    uint64_t block_count;
    uint64_t open_commit_ms; /* of the commit whose last part has not been added */
    bool is_sealed;          /* it has been sent, and must not change until the outcome is known */
    struct wal_stream *stream;
};

struct archive_thread {
    pthread_t id;
    bool is_running;
    _Atomic bool is_stopping; /* set under `lock` */
};

/* The streams of background work, each of which fails and recovers on its own. */
enum archive_work { WORK_LOG, WORK_CHECKPOINT, WORK_EXPIRY, WORK_STANDBYS, WORK_KINDS };

struct archive {
    struct log_shipper shipper; /* first */
    sdb_allocator allocator;
    sdb_archive_options options; /* with defaults; its pointers are void after the open */
    struct object_store *store;
    bool owns_store;
    struct io *io; /* for FILE-archive */
    char *path;    /* resolved */
    struct file_path folder, checkpoint_path;
    sdb_db *handle; /* the caller's */
    sdb_db *db;     /* the same, or an engine in its place; changed under `control` and `lock` */

    pthread_mutex_t control; /* one take-over, checkpoint or expiry at a time */
    _Atomic sdb_archive_role role;      /* changed under `lock` */
    _Atomic uintptr_t promoting_thread; /* may commit while the role is STARTING */
    struct local_state state; /* the replica thread's while it runs, else under `control` */

    /* A writer's. */
    struct log_writer writer;
    struct archive_thread ship_thread, upkeep_thread;
    _Atomic uint64_t close_deadline_ns; /* 0 until sdb_close */
    _Atomic uint64_t request_ns;        /* when the log's pending request was first sent, or 0 */
    uint64_t handover_ns;               /* the writer before has noticed its fence by then */
    bool has_swept_uploads;             /* under `control` */

    /* For a writer that was deposed as the owner of a shared file (archive_reclaim.c). */
    _Atomic bool must_rejoin;  /* the archive has not reached `start` */
    _Atomic bool awaits_start; /* the new engine has admitted no commit */
    bool is_closing;           /* under `control` */
    pthread_mutex_t start_lock;
    struct log_position start; /* of the new engine's log */
    _Atomic uint64_t first_lsn; /* of the first engine, if the handle began as a guest */

    /* For a file that several handles have open with the archive (archive_standby.c). */
    uintptr_t opening_thread;
    uint64_t reported_checksum; /* the ship thread's */
    int standby_waiters;        /* under `lock` */
    _Atomic bool is_leaving;    /* no role or thread starts any more; set under `start_lock` */

    /* A replica's. */
    sdb_replication *replication;
    struct log_reader reader;
    struct archive_thread follow_thread;
    uint64_t next_verify_ns, next_save_ns;

    pthread_mutex_t lock; /* for the rest */
    pthread_cond_t changed;
    bool is_urgent;             /* a caller waits for the log thread */
    struct archive_header last; /* the last log object that was written or applied */
    struct archive_checkpoint checkpoint;
    uint64_t log_cost;      /* since that checkpoint */
    uint64_t read_sequence; /* a replica has all objects before this one */
    uint64_t current_ms;    /* Unix time at which nothing was waiting */
    sdb_archive_status counters;
    sdb_status failures[WORK_KINDS];
    char errors[WORK_KINDS][ARCHIVE_ERROR_BYTES];
};

/* How often a writer asks the store, and so how soon it notices a take-over. */
static inline unsigned archive_round_ms(const struct archive *archive)
{
    return archive->options.interval_ms < 1000 ? archive->options.interval_ms : 1000;
}

static inline void archive_lock(struct archive *archive)
{
    (void)pthread_mutex_lock(&archive->lock);
}

static inline void archive_unlock(struct archive *archive)
{
    (void)pthread_mutex_unlock(&archive->lock);
}

/* Whether another engine owns the file. */
static inline bool archive_lacks_file(const sdb_db *db)
{
    return db->guest || sdb__share_is_deposed(db);
}

/* Whether a restore would reach `needed_lsn`. Under `lock`. */
static inline bool archive_is_restorable(const struct archive *archive)
{
    return !archive->must_rejoin && archive->checkpoint.sequence > archive->last.history;
}

/* Unlocks, and wakes all threads that wait for a change. */
static inline void archive_publish(struct archive *archive)
{
    (void)pthread_cond_broadcast(&archive->changed);
    (void)pthread_mutex_unlock(&archive->lock);
}

/* ---- archive_open.c ----------------------------------------------------------------------- */

/* sdb_archive_open on any store, which is borrowed until sdb_close. `url` and `s3` are ignored. */
SDB_MUST_USE sdb_status sdb__archive_open(struct object_store *store, const char *path,
                                          const sdb_options *options,
                                          const sdb_archive_options *archive_options,
                                          sdb_db **out_db);
/* Reads the local state for a handle that began as a guest, and checks that it may write. */
SDB_MUST_USE sdb_status sdb__archive_prepare_successor(struct archive *archive);

/* ---- archive_handle.c --------------------------------------------------------------------- */

void sdb__archive_set_role(struct archive *archive, sdb_archive_role role);
/* Records the outcome of background work. An error takes its message from sdb_errmsg(). */
void sdb__archive_report(struct archive *archive, enum archive_work work, sdb_status status);
SDB_MUST_USE sdb_status sdb__archive_thread_start(struct archive *archive,
                                                  struct archive_thread *thread,
                                                  void *(*body)(void *archive));
/* Does nothing if it is not running. */
void sdb__archive_thread_stop(struct archive *archive, struct archive_thread *thread);
/* Access to the store that is cancelled when the thread is stopped. */
struct bucket sdb__archive_thread_bucket(struct archive *archive, struct archive_thread *thread);
/*
 * The log thread's pause between rounds: `period_ms` from `begun_ns`, or until a caller is waiting.
 * After `failures` in a row it backs off instead. Returns true if a caller has asked for the round.
 */
bool sdb__archive_pause(struct archive *archive, const struct archive_thread *thread,
                        uint64_t begun_ns, unsigned period_ms, unsigned failures);
/* The hook of struct log_shipper. */
sdb_status sdb__archive_admit(struct log_shipper *shipper, sdb_db *db);
/* The LSN after the last commit, or 0 if there has been none since the open. */
uint64_t sdb__archive_log_end(sdb_db *db);
/* Waits until the log before `lsn` is shipped. With a deadline of 0, until shipping fails. */
SDB_MUST_USE sdb_status sdb__archive_wait_shipped(struct archive *archive, uint64_t lsn,
                                                  uint64_t deadline_ns, struct bucket *bucket);

/* ---- archive_claim.c ---------------------------------------------------------------------- */

/* Never 0. */
static inline uint64_t archive_random_id(void)
{
    return sdb__random_seed() | 1;
}

/* SDB_CONFLICT, for a writer or standby that another one has overtaken. */
sdb_status sdb__archive_lost_race(const struct archive *archive);
/*
 * Puts a fence after `head`, or after what the same writer has added since. `position` may be NULL
 * to repeat the head's. SDB_CONFLICT: another writer was first. SDB_EXISTS, without a message, if
 * `position` is given and the writer has added anything; *head is then that object.
 */
SDB_MUST_USE sdb_status sdb__archive_fence(struct archive *archive, struct bucket *bucket,
                                           struct archive_header *head,
                                           const struct log_position *position);
/* Makes the open database the writer, if it may be, and starts its threads. */
SDB_MUST_USE sdb_status sdb__archive_become_writer(struct archive *archive, struct bucket *bucket);
/* The end of the file's log. */
struct log_position sdb__archive_file_position(sdb_db *db);
/* Makes the archive of a running writer end at archive->start. Under `control`. */
SDB_MUST_USE sdb_status sdb__archive_rejoin(struct archive *archive, struct bucket *bucket);

/* ---- archive_reclaim.c -------------------------------------------------------------------- */

/* For the ship thread: takes the file back if another process owns it, and ships what that left. */
SDB_MUST_USE sdb_status sdb__archive_keep_file(struct archive *archive);
/* Before each commit of an engine that is the owner. */
void sdb__archive_note_start(struct archive *archive, sdb_db *db);
/* sdb__share_close for the engine of a deposed handle, which it first waits for. */
SDB_MUST_USE sdb_status sdb__archive_close_engine(struct archive *archive);

/* ---- archive_standby.c -------------------------------------------------------------------- */

/* Makes a guest a standby or, if the file has no writer, the writer. It starts the threads. */
SDB_MUST_USE sdb_status sdb__archive_start_guest(struct archive *archive, struct bucket *bucket);
/* For the ship thread: returns when the handle is not a standby, or the thread is stopped. */
void sdb__archive_stand_by(struct archive *archive);
/* For the ship thread of the writer: updates what standbys know of it. */
SDB_MUST_USE sdb_status sdb__archive_tell_standbys(struct archive *archive);
void sdb__archive_stat_standby(struct archive *archive, sdb_archive_status *status);
/* sdb_archive_flush for a standby. SDB_END: it has become the writer meanwhile. */
SDB_MUST_USE sdb_status sdb__archive_wait_for_writer(struct archive *archive, uint64_t deadline_ns);

/* ---- archive_ship.c ----------------------------------------------------------------------- */

/* Reports the current error, `status`, and refuses all commits from now on. Returns `status`. */
sdb_status sdb__archive_set_fenced(struct archive *archive, sdb_status status);
/* Allocates the buffers, unless it has them. */
SDB_MUST_USE sdb_status sdb__log_writer_init(struct archive *archive);
void sdb__log_writer_done(struct archive *archive);
/* Empties the writer. Its next object follows `last`, which is this writer's. */
void sdb__log_writer_continue(struct archive *archive, const struct archive_header *last);
/* Ships the logs that earlier handles have left, as far as they continue the archive. */
SDB_MUST_USE sdb_status sdb__archive_ship_old_logs(struct archive *archive, struct bucket *bucket);
/* SDB_READONLY if another writer has taken over. The writer must have nothing in flight. */
SDB_MUST_USE sdb_status sdb__archive_check_fence(struct archive *archive, struct bucket *bucket);
void *sdb__archive_ship_thread(void *archive);

/* ---- archive_upkeep.c --------------------------------------------------------------------- */

/* Both need `control`, or that no other thread knows the archive. */
SDB_MUST_USE sdb_status sdb__archive_upload_checkpoint(struct archive *archive,
                                                       struct bucket *bucket);
SDB_MUST_USE sdb_status sdb__archive_expire(struct archive *archive, struct bucket *bucket);
/* Does nothing if the thread is running, or the handle is closing. */
SDB_MUST_USE sdb_status sdb__archive_start_upkeep(struct archive *archive);

/* ---- archive_follow.c --------------------------------------------------------------------- */

/* SDB_CONFLICT, for a replica whose URL holds another archive than the one that it follows. */
sdb_status sdb__archive_refuse_other(const struct archive *archive);
/* Creates the missing file of a replica from the newest checkpoint. */
SDB_MUST_USE sdb_status sdb__archive_create_replica(struct archive *archive, struct bucket *bucket,
                                                    const sdb_options *options);
/* Starts replication on the open file. */
SDB_MUST_USE sdb_status sdb__archive_attach_replica(struct archive *archive);
/* Applies the log up to object `last`, or to its end if that comes first. */
SDB_MUST_USE sdb_status sdb__archive_catch_up(struct archive *archive, struct bucket *bucket,
                                              uint64_t last);
/* Makes the replica's place in the archive durable. */
SDB_MUST_USE sdb_status sdb__archive_save_cursor(struct archive *archive);
/* Turns a replica whose thread is not running into the writer. `writer` is the one to replace. */
SDB_MUST_USE sdb_status sdb__archive_promote(struct archive *archive, struct bucket *bucket,
                                             uint64_t writer);
void *sdb__archive_follow_thread(void *archive);

#endif
