/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sharing.h: the points at which a handle that several processes share leaves the ordinary path.
 *
 * An owner has db->host. A guest has db->guest, and no trees or log of its own: whatever needs
 * committed data calls one of the sdb__guest_ functions instead. See index/kv/share/README.md.
 */
#ifndef SDB_INDEX_KV_CORE_SHARING_H
#define SDB_INDEX_KV_CORE_SHARING_H

#include "index/kv/core/database.h"

/* ---- opening and closing ------------------------------------------------------------------ */

/* Called with db->file open. Sets db->guest, or locks the file and lets the open continue. */
SDB_MUST_USE sdb_status sdb__share_join(sdb_db *db);
/* Locks the file for a handle that does not share it (open.c). */
SDB_MUST_USE sdb_status sdb__db_lock_file(sdb_db *db);
/* The steps of opening an engine: the checkpoint is loaded; the log is replayed; it is open. */
void sdb__share_loaded(sdb_db *db);
void sdb__share_recovered(sdb_db *db);
void sdb__share_ready(sdb_db *db);
/* True if a writer has changed the file while this reader opened it: it must start again. */
bool sdb__share_was_overtaken(const sdb_db *db);
/* Closes the snapshots that an engine keeps for other processes, before it is freed. */
void sdb__share_stop(sdb_db *db);
/* sdb__db_check_unused for any handle. An owner also lets its guests finish, and dismisses them. */
SDB_MUST_USE sdb_status sdb__share_close(sdb_db *db);
/* Ends a guest's session, and closes the engine if it had taken over. */
SDB_MUST_USE sdb_status sdb__guest_close(struct guest *guest);
/* Frees what sharing needed, for any handle. Called just before db->file is closed. */
void sdb__share_done(sdb_db *db);

/* ---- a handle with an engine may become a guest (host_tenure.c) --------------------------- */

bool sdb__share_notice(sdb_db *db);
/*
 * For the start of a call, with no lock held. A handle whose engine is outdated becomes a guest,
 * and a lazy one becomes the owner or a guest.
 */
static inline bool db_is_guest(sdb_db *db)
{
    return db->host ? sdb__share_notice(db) : db->guest != NULL;
}
/* The same for a call that neither reads nor writes pages, so that a lazy handle stays lazy. */
bool sdb__share_observe(sdb_db *db);
static inline bool db_reads_as_guest(sdb_db *db)
{
    return db->host ? sdb__share_observe(db) : db->guest != NULL;
}
/* The same for an event loop: it leaves the change, which waits for threads, to the next call. */
bool sdb__share_needs_owner(const sdb_db *db);
/* A snapshot from before that keeps reading the old engine, which lacks later keyspaces. */
static inline bool reads_as_guest(const sdb_keyspace *keyspace, const struct snapshot *snapshot)
{
    return keyspace->db->guest && (!snapshot || snapshot->is_remote || !keyspace->tree.pager);
}
/*
 * Keeps an owner from being deposed until sdb__share_release; in an engine's own threads it only
 * tests. False if the handle is a guest, was deposed or has resigned: there is nothing to release.
 */
bool sdb__share_hold(sdb_db *db);
/* The same for a caller that may have locks: a deposed owner does not become a guest yet. */
bool sdb__share_hold_quietly(sdb_db *db);
void sdb__share_release(sdb_db *db);
bool sdb__share_is_deposed(const sdb_db *db);
/* SDB_BUSY, or the error of a dead handle. */
SDB_MUST_USE sdb_status sdb__share_fail_deposed(sdb_db *db);
/* Deposes an owner that has died. The handle stays dead, and does not become a guest. */
void sdb__share_resign(sdb_db *db);
/* Where write sets and sorts spill. */
struct pager *sdb__share_spill_pager(sdb_db *db);

/* ---- lazy handles (share_lazy.c) ---------------------------------------------------------- */

/* Whether the handle has a writable engine that has never been the owner. */
bool sdb__share_is_lazy_reader(const sdb_db *db);
/* While it is opened: whether the database needs recovery or has background work. */
bool sdb__db_needs_owner(const sdb_db *db);
/* Makes a lazy handle the owner or a guest. Does nothing to others. */
void sdb__share_end_laziness(sdb_db *db);
/*
 * For a call that reads pages, in place of db_is_guest: afterwards, db->guest tells. If the result
 * is true, the engine's blocks are held, and sdb__share_end_read must follow.
 */
bool sdb__share_begin_read(sdb_db *db);
static inline bool db_begin_read(sdb_db *db)
{
    return db->host && sdb__share_begin_read(db);
}
/* The part of that which never waits, for a handle that has a host and is not lazy. */
bool sdb__share_count_mapped_read(sdb_db *db);
void sdb__share_end_read(sdb_db *db);
/*
 * SDB_INVALID while an owner has a guest of the previous release, which lacks the feature. With
 * `will_use`, the owner admits no such guest afterwards.
 */
SDB_MUST_USE sdb_status sdb__share_check_feature(sdb_db *db, uint32_t feature, bool will_use);

/* ---- reading the file beside an owner ----------------------------------------------------- */

/*
 * Keeps every owner from overwriting a checkpoint that is read afterwards, until `file` is closed.
 * False if a handle that does not share has the file.
 */
bool sdb__hold_take(struct io_file *file);
bool sdb__hold_meets_owner(struct io_file *file); /* a deposed one counts too */
/* Limits the hold to the file's present size, once the superblock has been read. */
void sdb__hold_narrow(struct io_file *file);
/* pager_options.floor; the context is the handle. */
uint64_t sdb__share_floor(void *context);

/* ---- guests' snapshots outlast the owner (host_snapshots.c, host_undo.c) ------------------ */

/* The lowest commit from `from` on of which a guest has a snapshot, or UINT64_MAX. */
uint64_t sdb__share_next_snapshot(const sdb_db *db, uint64_t from);
/* Opens those of `commit` again. No later commit has left versions yet. */
void sdb__share_adopt_snapshots(sdb_db *db, uint64_t commit);
/* At the cut of a checkpoint. If it is true, the second must follow, without commit_lock. */
bool sdb__share_cut(sdb_db *db, struct snapshot *out_cut);
void sdb__share_save_snapshots(sdb_db *db, struct snapshot *cut);
/* True if another process has a snapshot from before that commit. */
bool sdb__share_has_snapshot_before(sdb_db *db, uint64_t commit);
/* Removes the undo files. SDB_END: a snapshot needs one. Under checkpoint_lock. */
SDB_MUST_USE sdb_status sdb__share_remove_undo(sdb_db *db);
/* Removes the segments of ended logs that no change stream keeps. True if some remain. */
bool sdb__streams_keep_old_logs(sdb_db *db);
bool sdb__share_wants_checkpoint(const sdb_db *db, uint64_t log_bytes);
/*
 * Opens a snapshot whose commit and time are set (snapshot.c). Unless the caller knows that its
 * versions are there, this fails if no other one of that commit is open.
 */
bool sdb__snapshot_open_at(sdb_db *db, struct snapshot *snapshot, bool has_versions);

/* ---- the owner ---------------------------------------------------------------------------- */

/*
 * The steps of every commit: two under commit_lock, and one before it is acknowledged. `is_txn`:
 * `w` is the write set of a transaction, and sdb__host_committed will count it.
 */
SDB_MUST_USE sdb_status sdb__host_before_log(sdb_db *db, const struct write_set *w,
                                             sdb_durability durability, bool is_txn);
SDB_MUST_USE sdb_status sdb__host_after_log(sdb_db *db, uint64_t lsn);
/* Notes a visible commit on the board. That precedes every read which sees it. */
void sdb__host_show(const sdb_db *db, uint64_t commit);
/*
 * For any handle that is being opened: the last commit to replay. Beside a stopped owner, that is
 * the last one that it has published, or else reads could go back in time when it continues.
 */
uint64_t sdb__share_replay_limit(const sdb_db *db);
void sdb__host_finished(sdb_db *db, uint64_t lsn);
/* Keeps later owners from using this version of the schema again. */
void sdb__host_note_schema(struct host *host, uint64_t version);
/* A handle's transaction has become visible. `session` is NULL for the owner's own handle. */
void sdb__host_committed(struct host *host, struct session *session);
/* True while a guest that may write is connected, or may still come to resume a transaction. */
bool sdb__host_has_writers(struct host *host);
/* Ends a transaction's fence, after its commit. */
void sdb__host_unfence(sdb_txn *txn);
/*
 * Keeps the handle's own engine readable until db_leave. False if it is a guest already,
 * and then there is nothing to leave.
 */
bool sdb__share_stay_local(sdb_db *db);

/* ---- state that data models share between handles ----------------------------------------- */

/* The value of a counter that this handle cannot see: any number may be in use. */
#define COUNTER_UNKNOWN (UINT64_C(1) << 60)

enum counter_op {
    COUNTER_ADD,   /* adds `a` */
    COUNTER_RAISE, /* to at least `a` */
    COUNTER_SWAP   /* to `b`, if it is `a`; only through sdb__share_swap */
};
/* Returns the value before. A failure in a guest fails all of its open transactions instead. */
uint64_t sdb__share_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op, uint64_t a);
/* Does nothing unless `epoch` is the current one. */
void sdb__share_swap(sdb_keyspace *keyspace, unsigned which, uint64_t epoch, uint64_t a,
                     uint64_t b);
/* True once another handle may have changed the database. */
bool sdb__share_has_others(sdb_db *db);
/* Nonzero once a connection has used exclusive locking mode. NULL if that cannot be known. */
_Atomic uint32_t *sdb__share_exclusion_hint(const sdb_db *db);
/* Changes whenever the counters may have started from 0 again. Never 0. */
uint64_t sdb__share_epoch(const sdb_db *db);
/* Makes every open write transaction of a guest fail as retryable. */
void sdb__guest_fail_all(sdb_db *db);
/* Sets a fence, which lasts until the transaction ends. */
SDB_MUST_USE sdb_status sdb__share_fence(sdb_txn *txn);
/* Whether another handle has a fence, or had one in a transaction that this one does not see. */
SDB_MUST_USE sdb_status sdb__share_is_fenced(sdb_txn *txn, bool *out_fenced);

/* ---- a guest's transactions --------------------------------------------------------------- */

/* Opens the transaction in the owner, with the snapshot of `like` unless that is NULL. */
SDB_MUST_USE sdb_status sdb__guest_begin(sdb_txn *txn, sdb_txn *like);
/* Ends it without changes. `commits` matters only for its claims. */
void sdb__guest_end(sdb_txn *txn, bool commits);
/* sdb__commit_with, or sdb__commit_reads without `writes`. Leaves the local snapshot open. */
SDB_MUST_USE sdb_status sdb__guest_commit(sdb_db *db, struct commit_options *options);
enum claim_op { CLAIM_TAKE, CLAIM_TEST, CLAIM_RELEASE /* those since `savepoint` */ };
SDB_MUST_USE sdb_status sdb__guest_claim(sdb_txn *txn, const sdb_keyspace *keyspace,
                                         enum claim_op op, uint64_t savepoint);
int64_t sdb__guest_number(sdb_txn *txn, sdb_keyspace *keyspace, int64_t highest);

/* ---- a guest's reads ---------------------------------------------------------------------- */

/* sdb__read_entry. `snapshot` belongs to a transaction, or is NULL. */
SDB_MUST_USE sdb_status sdb__guest_read(sdb_keyspace *keyspace, struct bytes key,
                                        const struct snapshot *snapshot, struct buffer *value,
                                        uint64_t *out_expiry);
/* The same as sdb__get_unless_large reads it. `snapshot` belongs to a transaction. */
SDB_MUST_USE sdb_status sdb__guest_read_unless_large(sdb_keyspace *keyspace, struct bytes key,
                                                     const struct snapshot *snapshot,
                                                     struct buffer *value, uint64_t *out_expiry);
SDB_MUST_USE sdb_status sdb__guest_get_copy(sdb_keyspace *keyspace, struct bytes key, void *buffer,
                                            size_t capacity, size_t *out_size);
SDB_MUST_USE sdb_status sdb__guest_count(sdb_keyspace *keyspace, const sdb_range *range,
                                         bool counts_bytes, uint64_t *out_count);

struct scan;
enum seek { SEEK_AT_OR_AFTER, SEEK_AFTER, SEEK_BEFORE /* key NULL: the last entry */ };
SDB_MUST_USE sdb_status sdb__guest_seek(struct scan *scan, enum seek how, const struct bytes *key);
/* Moves on in the direction of the last seek. */
SDB_MUST_USE sdb_status sdb__guest_step(struct scan *scan);
SDB_MUST_USE sdb_status sdb__guest_value(struct scan *scan, struct buffer *large,
                                         struct bytes *out_value);
void sdb__guest_scan_done(struct scan *scan);

/* ---- a guest's catalog and administration ------------------------------------------------- */

/* Brings the keyspace handles up to date. Does nothing unless the handle is a guest. */
SDB_MUST_USE sdb_status sdb__guest_refresh(sdb_db *db);

/* What a change stream must know of the owner's log. */
struct log_state {
    size_t size;
    uint64_t log_id, first_lsn, durable_lsn, end_lsn;
    uint32_t internal_ids[3]; /* of the keyspaces that streams leave out, or 0 */
    uint64_t restored_ms;     /* as in the superblock */
    uint64_t is_replicated, sequence, checksum; /* at end_lsn, as in struct history_point */
};
/* Without `awaits_commit`, it does not wait for a large commit, but leaves it out. */
SDB_MUST_USE sdb_status sdb__log_state(sdb_db *db, bool awaits_commit, struct log_state *out_state);

/* Calls that the owner runs as a whole. The comments name the arguments and the result. */
enum admin_op {
    ADMIN_SYNC,
    ADMIN_CHECKPOINT,
    ADMIN_STAT,          /* sdb_stats */
    ADMIN_CONTENT_PAGES, /* a: more bytes; uint64_t */
    ADMIN_TIDY,
    ADMIN_NEED_FEATURE,  /* a: feature */
    ADMIN_NEXT_SCHEMA,   /* a: after; uint64_t */
    ADMIN_VACUUM,        /* a: flags */
    ADMIN_EXPIRE,        /* a: limit; uint64_t */
    ADMIN_SNAPSHOT_MAKE, /* name */
    ADMIN_SNAPSHOT_DROP, /* name */
    ADMIN_SNAPSHOT_NEXT, /* name: after; sdb_snapshot_info */
    ADMIN_PREPARED_NEXT, /* name: after; sdb_prepared_info */
    ADMIN_LOG_STATE,     /* struct log_state */
    ADMIN_MAKE,          /* name; a: packing; b: time to live */
    ADMIN_DROP,          /* this and the rest need a keyspace; a: 1 + seen_commit */
    ADMIN_SET_TTL,       /* a: time to live */
    ADMIN_SET_ENGINE,    /* a: engine */
    ADMIN_KEYSPACE_STAT, /* a: 1 for sdb__keyspace_brief; sdb_keyspace_stats */
    ADMIN_LEVEL,         /* a: level; sdb_level */
    ADMIN_COMPACT,       /* a: flags */
    ADMIN_TRAIN,         /* a: dictionary bytes; b: flags; sdb_train_result */
    ADMIN_SURVEY,        /* name: parent; a: tree; b: slot; struct page_survey */
    ADMIN_ERASE,         /* no keyspace; a: enum erasure_run; b: a single request; the delay */
    ADMIN_OPS
};

struct admin {
    enum admin_op op;
    const sdb_keyspace *keyspace;
    const char *name;
    uint64_t a, b;
    sdb_durability durability; /* of ADMIN_MAKE and ADMIN_DROP */
    void *result; /* a uint64_t, or a public struct whose `size` is set; may be NULL */
};
SDB_MUST_USE sdb_status sdb__guest_admin(sdb_db *db, const struct admin *call);
#define GUEST_ADMIN(db, ...) sdb__guest_admin((db), &(const struct admin){.op = __VA_ARGS__})

/* Calls `visit` if the guest has opened an engine of its own, which stays open meanwhile. */
void sdb__guest_visit_engine(sdb_db *db, void (*visit)(sdb_db *engine, const sdb_db *db));

struct backup_job;
/* These two read the file themselves, at a checkpoint that the owner keeps for them. */
SDB_MUST_USE sdb_status sdb__guest_backup(sdb_db *db, const struct backup_job *job);
SDB_MUST_USE sdb_status sdb__guest_check(sdb_db *db, sdb_problem_fn report,
                                         sdb_progress_fn progress, void *context,
                                         sdb_check_result *out_result);

/* Returns SDB_BUSY, with a message that only the owner can do `what`. */
SDB_MUST_USE sdb_status sdb__guest_refuse(sdb_db *db, const char *what);

#endif
