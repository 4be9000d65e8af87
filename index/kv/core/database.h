/* SPDX-License-Identifier: Apache-2.0 */
/*
 * database.h: a database from inside: what its threads share, and under which lock.
 *
 * txn/commit.c lists the locks in their order.
 *
 * The catalog is a tree with id 0. Its keys: "k" + name → id u32, packing u32, root u64, commit u64
 * that made it; "d" + id (big-endian u32) → root u64: dropped, to be freed; "c" + page id
 * (big-endian u64) → id u32, and a byte 1 if it is plain (btree.h): a subtree that was cut off that
 * keyspace, to be freed; "n" → next
 * keyspace id u32; "t" + id (big-endian u32) → time to live u64: values in the keyspace may have an
 * expiry; "b" + id (big-endian u32) → root u64: where an LSM keyspace has its large values; "l": a
 * table of one (lsm.h).
 */
#ifndef SDB_INDEX_KV_DATABASE_H
#define SDB_INDEX_KV_DATABASE_H

#include <pthread.h>
#include <stdatomic.h>
#include <sdb/changes.h>
#include <sdb/guard.h>
#include <sdb/sync.h>
#include <sdb/trie.h>

#include "engine/base/fork_watch.h"
#include "engine/base/mem.h"
#include "engine/io/io.h"
#include "engine/pager/pager.h"
#include "engine/platform/tunable.h"
#include "index/btree/btree.h"
#include "index/kv/writeset/readset.h"
#include "index/kv/core/cache_size.h"
#include "index/kv/core/commit_request.h"
#include "index/kv/core/disk_room_state.h"
#include "index/kv/core/erasure_state.h"
#include "index/kv/core/expiry_clock.h"
#include "index/kv/core/keyspace.h"
#include "index/kv/core/versions.h"
#include "index/kv/core/kv_worker.h"
#include "index/kv/core/listeners.h"
#include "index/kv/core/log_shipper.h"
#include "index/kv/core/maintenance.h"
#include "index/kv/core/priority.h"
#include "index/kv/core/turns.h"
#include "index/kv/core/txn_pool_state.h"
#include "index/kv/writeset/writeset.h"
#include "wal/wal.h"

enum {
    CATALOG_TREE = 0,
    CATALOG_VALUE = 24, /* bytes of a "k" entry's value */
    CUT_MOST = 13,      /* of a "c" entry's: 4, 5 or so many */
    RESERVE_PAGES = 8,  /* frames a single operation may need */
    RESERVE_RANGE = 64  /* the same, if it deletes a range */
};
/* operations that a commit may apply without leaving versions: new snapshots wait meanwhile */
#define QUIET_MOST TUNABLE("quiet_commit_ops", 1024, 8)
/* operations from which a commit counts as large */
#define LARGE_COMMIT_OPS TUNABLE("large_commit_ops", 16384, 16)

struct lsm;
struct host;    /* these three: sharing.h */
struct guest;
struct session;
struct sdb_replication; /* these two: replicating.h */
struct commit_waiter;

/* The keyspace in which the owner of a shared database records its guests' commits. */
#define RECEIPTS_NAME "sdb/receipts"
/* The keyspace in which a replicated database keeps its position. */
#define REPLICATION_NAME "sdb/replication"
#define PREPARED_NAME "sdb/prepared"

/* The prepared transactions (two_phase.h). Changed under commit_lock. */
struct prepared_table {
    sdb_keyspace *_Atomic keyspace; /* PREPARED_NAME, or NULL */
    struct prepared_txn *first;
    _Atomic unsigned count;
    bool is_stale, is_active; /* active: stale or not empty */
    bool is_marked;           /* the file is known to have FEATURE_PREPARED */
    uint64_t fence_ended;     /* the last commit when one that had a fence ended */
};

/* A dictionary that the catalog has (dict.h). */
struct kept_dict {
    uint32_t keyspace, number;
    uint64_t extent, size;
};

/* A subtree that a deleted range left; only its freeing leads to it. */
struct keyspace_cut {
    uint64_t root;
    uint32_t id; /* of the keyspace, which may be dropped */
    bool plain;  /* struct btree */
};

/*
 * An open snapshot: a reader that sees commits <= commit, and of them no value whose expiry is <=
 * now_ms. 0: all of them; the database had none with an expiry when it was opened.
 */
struct snapshot {
    struct snapshot *before, *after; /* older, newer */
    uint64_t commit, now_ms;
    bool is_remote; /* a guest reads it through the owner */
};

/* The expiry of what is no value, but hides older ones (lsm.h). */
enum { EXPIRY_DELETED = 1 };

/* Has a value with this expiry (0: none) gone at that time? */
static inline bool is_gone(uint64_t expiry, uint64_t now_ms)
{
    return expiry && (expiry <= now_ms || expiry == EXPIRY_DELETED);
}

/* Unix milliseconds. */
typedef uint64_t (*clock_fn)(void);

/* Where the removal of expired values stands. Under reap_lock. */
struct reaping {
    uint32_t keyspace;   /* that is being gone through; 0: none */
    struct buffer place; /* keys before it have been looked at */
    uint64_t next;       /* the earliest expiry that was met and is still to come */
    uint64_t begun_ns;
    uint64_t next_step_ns; /* if there is no thread: when a commit takes the next step */
};

/* What an earlier handle left behind, as found by sdb_open. */
struct old_log {
    char *folder;             /* where its log is, or would be */
    uint64_t id;              /* of the log that was replayed; 0: none */
    unsigned superblock_slot; /* of the newest superblock */
    bool is_synced, has_sync_failed; /* by sdb_sync, under checkpoint_lock */
};

struct sdb_db {
    sdb_allocator own_allocator;
    const sdb_allocator *allocator;
    sdb_options options; /* with defaults filled in */
    char *path, *real_path, *wal_folder; /* `path` is as given, for messages; the others resolved */
    char *archive; /* folder that keeps segments of the log; NULL: none */
    sdb_breaker *archive_breaker; /* for checkpoints in the background, if there is an archive */
    bool archive_is_behind;       /* the last try has failed; under checkpoint_lock */
    bool archive_is_adopted;      /* the caller gave none, but the file remembers it */
    bool is_private_copy;         /* it commits without the archive that the file remembers */
    _Atomic bool owner_archives;  /* of a guest */
    struct log_shipper *shipper;  /* or NULL; constant */
    struct io *io;
    bool owns_io, is_memory, readonly, is_snapshot_base; /* the last: named.c */
    struct sdb_db *parent; /* of a named snapshot: what it was opened from, with io and file */
    struct range_lock *name_lock; /* likewise, of a shared file: keeps it from being dropped */
    struct io_file *file;
    struct pager *pager;
    struct cache_requests cache_requests;
    struct budget_member *budget_member; /* shared_budget.h; NULL without options.memory_budget */
    struct btree catalog;
    struct host *host;           /* it shares the file, and has opened it itself */
    struct guest *_Atomic guest; /* it uses the engine of another handle */
    uint64_t device, inode;      /* of a shared file; otherwise 0 */
    _Atomic unsigned owner_timeout_ms;
    sdb_keyspace *_Atomic receipts; /* RECEIPTS_NAME, or NULL */
    struct sdb_replication *_Atomic replication; /* NULL: not replicated; set under commit_lock */
    _Atomic bool is_follower;       /* it is replicated, and refuses local writes */
    _Atomic bool has_commit_hooks;  /* a thread has called sdb_commit_hook_set */
    struct handle_state *_Atomic states; /* of higher layers (handle_state.h) */
    _Atomic uint32_t needed_features;    /* all that sdb__db_need_feature was asked for */
    _Atomic uint32_t granted_features;   /* in a guest: those that an owner has stored for it */
    _Atomic uint64_t role_epoch;    /* counts the times that ids may have been used elsewhere */
    struct sdb_replication *_Atomic replication_memory; /* outlasts a detach */
    sdb_keyspace *_Atomic replication_keyspace;         /* REPLICATION_NAME, or NULL */

    _Atomic int dead; /* the status that killed the handle, or SDB_OK */
    char dead_text[320];
    int dead_errno;
    bool inherited; /* it died by fork() */
    struct fork_watch fork_watch;
    pthread_mutex_t dead_lock;

    _Atomic(clock_fn) clock;   /* NULL: the system's */
    uint64_t frozen_ms;        /* not 0: what the time stands at, since a snapshot was made then */
    _Atomic bool expiring;     /* there may be values with an expiry */
    pthread_mutex_t reap_lock;
    struct reaping reaping;

    pthread_mutex_t checkpoint_lock;
    pthread_mutex_t merge_lock;
    pthread_mutex_t commit_lock;
    _Atomic unsigned commits_waiting; /* that found the lock taken: freeing.c lets them pass */
    uint64_t commit_ms;        /* the time of the commit that is being made, as the log has it */
    uint64_t file_checked_ms;  /* commit_ms of the last commit that has checked the file */
    uint64_t last_commit;      /* number of the last commit that was applied */
    uint64_t last_user_commit; /* the same, without maintenance steps */
    unsigned claims;           /* keyspaces that somebody has to himself */
    struct wal *_Atomic wal;   /* NULL before the first commit */
    uint64_t log_id;           /* of the log in use; 0: none */
    bool log_is_optional;      /* as in the superblock; see optional_log.h */
    uint64_t log_first;        /* its first LSN */
    uint64_t history;          /* id of the last log before it that has commits; 0: none */
    uint64_t restored_ms; /* as in the superblock */
    /*
     * With SDB_OPEN_DISCARD_LOG, whose it is that opens: the last commit to take from the log. If
     * one cannot be applied it is lowered to the one before.
     */
    uint64_t *log_until;
    struct old_log old_log;
    bool recovers_in_memory;   /* the file has an overlay (deferred.c) */
    _Atomic bool deferred;     /* the overlay must be stored before anything changes */
    _Atomic uint64_t lsn;      /* while there is no log: where the next one begins */
    _Atomic bool is_unlogged;  /* commits have begun without a log (no_log.h) */
    bool changed;              /* since the last checkpoint */
    _Atomic uint64_t checkpoint_lsn; /* the log that a crash would replay begins here */
    _Atomic uint64_t log_budget;     /* log_limit_bytes, or less for lack of space (log_budget.h) */
    _Atomic uint64_t log_budget_lsn; /* where it is measured again */
    struct disk_room room;
    _Atomic bool log_full;           /* a commit has found the log at its limit */
    _Atomic bool group_waiting;      /* GROUP commits that are not durable yet */
    _Atomic uint64_t last_sync_ns;   /* GROUP without threads */

    pthread_mutex_t snapshot_lock;
    pthread_cond_t snapshot_cond;
    struct snapshot *oldest, *newest;
    _Atomic uint64_t snapshot_count; /* of the list, and those about to come to it */
    _Atomic uint64_t transaction_count; /* db_enter */
    uint64_t opened; /* handles of named snapshots */
    uint64_t reap_ms; /* what has expired by then may be going just now; 0: nothing is */
    /* Changed under commit_lock; whoever reads looks without it. */
    _Atomic uint64_t visible;
    _Atomic bool is_showing;  /* `visible` may be ahead of what the board shows other processes */
    _Atomic uint64_t applying; /* the commit that is, or was last, being applied */
    _Atomic uint64_t applying_keys; /* its keys' bits, of sdb__snapshot_key */
    _Atomic bool quiet;        /* it leaves no versions */
    _Atomic uint64_t large_commit;  /* holds commit_lock and may take long; 0: none does */
    _Atomic uint64_t large_commit_lsn; /* the end of the log before it */
    uint64_t large_commit_start_ns;
    _Atomic uint64_t last_large_end_ns, last_large_duration_ns; /* of the last one that has ended */
    _Atomic uint64_t last_multiple; /* the last commit that has several operations */
    uintptr_t user;            /* the thread that began a transaction last; 0: none has */
    _Atomic bool shared;       /* several threads have read */
    _Atomic unsigned looking;  /* so many commits look first for what they have to read (bring.c) */
    struct txn_pool txns;

    struct versions versions;
    _Atomic uint64_t spilled_bytes; /* by write sets, in all */

    pthread_mutex_t keyspace_lock;
    sdb_keyspace **keyspaces; /* in the order of their numbers */
    size_t keyspace_count, keyspace_capacity;
    struct retired_keyspaces retired;
    sdb_trie *names; /* of those that have not been dropped */
    uint64_t last_drop; /* the commit that did that last */
    /* The last replicated commit that changed names, and catalog_version before it. */
    uint64_t names_commit, version_before_names;
    _Atomic uint64_t catalog_version; /* counts the changes that guests must learn of */
    uint32_t next_keyspace;
    /* dropped keyspaces, and subtrees cut off, whose pages are still there */
    _Atomic uint32_t unfreed;
    _Atomic uint32_t leaked;   /* those that damage has ended the freeing of (freeing.c) */
    struct keyspace_cut *cuts; /* under commit_lock; the first leaked_cuts of them are leaked */
    size_t cut_count, cut_capacity, leaked_cuts;
    struct kept_dict *dicts; /* under commit_lock */
    size_t dict_count, dict_capacity;
    struct dictionaries dictionaries; /* those that were, since the database was opened */
    _Atomic bool training;

    pthread_mutex_t stream_lock;
    sdb_changes *streams;

    struct worker checkpointer; /* writes checkpoints and buffered puts, frees dropped keyspaces */
    struct worker keeper;   /* log segments and memory ahead of need, GROUP's syncs */
    bool has_workers;
    struct worker reaper;       /* removes expired values; started when there may be some */
    _Atomic int reaper_state;   /* reaper.c */
    uint64_t stale_after_ns;    /* the reaper's: when it looks for LSM parts that have expired */
    struct worker tender;       /* merges; started when there is something to merge */
    _Atomic int tender_state;   /* lsm_work.c */
    sdb_limiter *merge_pace;    /* options.merge_rate; NULL: none */
    unsigned merge_threads;
    /* all but one of them; NULL: not needed yet; set under merge_lock */
    sdb_workers *_Atomic mergers;
    _Atomic bool lsm_due;       /* a top is full */
    _Atomic bool has_merged;    /* since the last checkpoint of the tender's */
    _Atomic uint64_t merged_since; /* bytes, since the cut of anybody's */
    uint64_t tended_commit;     /* the last one when it looked; the tender's */
    _Atomic bool closing;       /* merges end */
    _Atomic uint64_t lsm_debt_ns, merge_waits; /* commits wait for merges */

    struct listeners listeners;
    struct maintenance maintenance;
    struct turns turns;
    sdb_workers *_Atomic scanners; /* scan_threads - 1 of them; NULL: not needed yet */
    _Atomic uint64_t data_version;    /* sdb__db_raise_data_version */
    _Atomic uint64_t last_schema;     /* sdb__db_next_schema */
    _Atomic unsigned numbering;       /* open transactions that have taken numbers (numbers.c) */
    _Atomic uint64_t numbered;        /* who sees this commit sees what those left that ended */

    _Atomic uint64_t commits, conflicts, checkpoints, last_checkpoint_ms, log_waits;
    _Atomic uint64_t expired_removed, reap_rounds;
    uint64_t recovered_commits, recovery_ms;
    struct prepared_table prepared;
    struct erasure erasure;
    struct priority priority; /* unless it is on the board of a shared file */
    struct expiry_clock expiry;  /* its source is sdb__db_now_ms */
    _Atomic bool has_deadlines;  /* a layer keeps its own, so transactions read that clock */
};

/* An open transaction, a lone change, a get queue: sdb_close refuses while there is one. */
static inline void db_enter(sdb_db *db)
{
    atomic_fetch_add_explicit(&db->transaction_count, 1, memory_order_relaxed);
}
/* The last that it does with the database, which may be closed from now on. */
static inline void db_leave(sdb_db *db)
{
    atomic_fetch_sub_explicit(&db->transaction_count, 1, memory_order_release);
}

/* From now on, long commits keep versions for readers that may come, instead of blocking them. */
static inline void db_expect_readers(sdb_db *db)
{
    atomic_store_explicit(&db->shared, true, memory_order_relaxed);
}
static inline bool db_has_large_commit(const sdb_db *db)
{
    return atomic_load_explicit(&db->large_commit, memory_order_relaxed) != 0;
}

static inline bool db_is_deferred(const sdb_db *db)
{
    return atomic_load_explicit(&db->deferred, memory_order_acquire);
}
/* False if compaction, reclaiming pages and spilling must not happen now. */
static inline bool db_is_writable(const sdb_db *db)
{
    return !db->readonly && !db_is_deferred(db);
}

/* ---- open.c ---- */
/* sdb_open on a given backend, which stays the caller's. For tests and for checking. */
SDB_MUST_USE sdb_status sdb__db_open(struct io *io, const char *path, const sdb_options *options,
                                     sdb_db **out_db);
/* A handle without file and backend, also on failure unless *out_db is untouched. */
SDB_MUST_USE sdb_status sdb__db_new(const char *path, const sdb_options *options,
                                    sdb_db **out_db);
/*
 * Gives such a handle, which has a backend, a new file that continues from `first`. The file is no
 * database before a clean close. With `is_memory`, its blocks spill as those of an overlay.
 */
SDB_MUST_USE sdb_status sdb__db_begin_unstored(sdb_db *db, const struct superblock *first);
/* Reads the catalog of the checkpoint that the pager begins with. */
SDB_MUST_USE sdb_status sdb__db_load(sdb_db *db);
struct pager_options sdb__db_pager_options(sdb_db *db);
/* SDB_BUSY unless the handle can be closed. `guest_txns` of its open transactions do not count. */
SDB_MUST_USE sdb_status sdb__db_check_unused(sdb_db *db, uint64_t guest_txns);
/* Frees a handle in any state of completion; writes nothing. */
void sdb__db_free(sdb_db *db);
/* The given options with defaults; SDB_INVALID for senseless ones. */
SDB_MUST_USE sdb_status sdb__options_fill(const sdb_options *given, sdb_options *out);

/* ---- liveness.c ---- */
/* The answer of a dead handle, or SDB_OK. */
SDB_MUST_USE sdb_status sdb__db_alive(sdb_db *db);
/*
 * Kills the handle with the sentence just recorded; returns SDB_IO for anything but CORRUPT, FULL,
 * NOMEM.
 */
sdb_status sdb__db_kill(sdb_db *db, sdb_status status);
/* Kills the handle if another program has overwritten its file (engine/pager/file_check.h). */
SDB_MUST_USE sdb_status sdb__db_check_file(sdb_db *db);
/* The callback of a handle's fork_watch. */
void sdb__db_after_fork(void *context);

/* ---- snapshot.c ---- */
/* Opens a snapshot of the newest visible commit. */
void sdb__snapshot_open(sdb_db *db, struct snapshot *snapshot);
/* Closes it, and drops versions that only it needed. */
void sdb__snapshot_close(sdb_db *db, struct snapshot *snapshot);
/* The same under snapshot_lock, which opening may let go of for a while. */
void sdb__snapshot_open_locked(sdb_db *db, struct snapshot *snapshot);
/* An open one becomes the same as `from`, which is open, too. */
void sdb__snapshot_copy(sdb_db *db, struct snapshot *from, struct snapshot *to);
/* Versions up to the answer are then to be dropped (sdb__versions_prune), without the lock. */
SDB_MUST_USE uint64_t sdb__snapshot_close_locked(sdb_db *db, const struct snapshot *snapshot);
/*
 * Begins applying a commit that changes `keys` (sdb__snapshot_key, ored), and returns whether it
 * must leave versions: if it `expects_readers`, or if a snapshot is open. Ended by publish.
 */
bool sdb__snapshot_apply(sdb_db *db, bool expects_readers, uint64_t keys);
void sdb__snapshot_publish(sdb_db *db, uint64_t commit);
/* The newest visible commit, for a read without a snapshot that ends with await. */
uint64_t sdb__snapshot_visible(const sdb_db *db);
/*
 * Waits until whatever a tree may have shown of a key by now is visible, but for what has left
 * versions: a moment, if at all.
 */
void sdb__snapshot_await(sdb_db *db, uint32_t keyspace, struct bytes key);
/* One bit of 64 for a key: two keys may have the same. */
uint64_t sdb__snapshot_key(uint32_t keyspace, struct bytes key);
/* No open snapshot is older than the answer. */
uint64_t sdb__snapshot_oldest(sdb_db *db);
/* Is a snapshot open of a commit >= from and < to? */
bool sdb__snapshot_between(sdb_db *db, uint64_t from, uint64_t to);
/* A time by which what has expired has done so for all open snapshots, and for later ones. */
uint64_t sdb__snapshot_floor_ms(sdb_db *db);

/* ---- named.c ---- */
/* A handle of a named snapshot is gone. */
void sdb__named_closed(sdb_db *parent);
/*
 * For the removal of expired values: the time by which they have expired for whoever has a snapshot
 * or opens one before the end, if that is not later than `now_ms`.
 */
uint64_t sdb__snapshot_reap_begin(sdb_db *db, uint64_t now_ms);
void sdb__snapshot_reap_end(sdb_db *db);

/* ---- expiry.c ---- */
/* The wall clock, in Unix milliseconds. db->expiry decides what has expired. */
uint64_t sdb__db_now_ms(const sdb_db *db);
/* Sets commit_ms for a commit of `writes`, which may be NULL. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__commit_set_time(sdb_db *db, const struct write_set *writes);
/* Another clock, for tests; NULL: the system's again. Any thread. */
void sdb__db_set_clock(sdb_db *db, clock_fn clock);
/* The expiry of a value that is put into the keyspace now, or then, without one of its own. */
uint64_t sdb__keyspace_expiry(const sdb_keyspace *keyspace);
uint64_t sdb__keyspace_expiry_at(const sdb_keyspace *keyspace, uint64_t now_ms);
/* Takes note of a value with an expiry that is about to be put. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_note_expiry(sdb_keyspace *keyspace, uint64_t expiry);
/* Commits an operation that concerns the whole keyspace: OP_TTL, OP_STRATEGY (expiry.c). */
SDB_MUST_USE sdb_status sdb__keyspace_change(sdb_keyspace *keyspace, enum op_code code,
                                             uint64_t argument);
/* Applies OP_TTL. */
SDB_MUST_USE sdb_status sdb__keyspace_apply_ttl(sdb_keyspace *keyspace, uint64_t ttl_ms);
/* Takes over what the catalog says: the keyspace may have expiring values. */
void sdb__keyspace_take_ttl(sdb_keyspace *keyspace, uint64_t ttl_ms);

/* ---- bring.c ---- */
/* Reads what the commit will change and is not in memory, if that has been necessary of late. */
void sdb__commit_bring(sdb_db *db, const struct write_set *writes);
/* A commit had to read so many pages while others waited. */
void sdb__commit_has_read(sdb_db *db, uint64_t misses);

/* ---- reaper.c ---- */
/* Starts the thread that removes expired values, if there may be some and it has none yet. */
void sdb__reaper_start(sdb_db *db);
void sdb__reaper_stop(sdb_db *db);
/* Takes a step of that thread's work if the system refuses the thread. The caller has no lock. */
void sdb__reaper_stand_in(sdb_db *db);
/* Whether the thread is needed, and has not been started. */
static inline bool db_lacks_reaper(const sdb_db *db)
{
    return atomic_load_explicit(&db->expiring, memory_order_relaxed) &&
           atomic_load_explicit(&db->reaper_state, memory_order_relaxed) == 0;
}
/* Starts it after a commit: a branch if there is nothing to do. */
static inline void sdb__reaper_need(sdb_db *db)
{
    if (db_lacks_reaper(db)) sdb__reaper_start(db);
}

/* ---- keyspace.c ---- */
SDB_MUST_USE sdb_status sdb__keyspaces_load(sdb_db *db);
void sdb__keyspaces_done(sdb_db *db);
/* The keyspace or tombstone with an id, or NULL. Under commit_lock or keyspace_lock. */
sdb_keyspace *sdb__keyspace_by_id(sdb_db *db, uint32_t id);
/* The index of the first handle in a sorted table whose id is >= `id`. */
size_t sdb__keyspace_position(sdb_keyspace *const *table, size_t count, uint32_t id);
static inline bool keyspace_is_tombstone(const sdb_keyspace *keyspace)
{
    return keyspace->state == &keyspace->db->retired.no_state;
}
/* Answers SDB_NOTFOUND, and says that it has been dropped. */
SDB_MUST_USE sdb_status sdb__keyspace_gone(const sdb_keyspace *keyspace);
/*
 * SDB_NOTFOUND if it has been dropped. What is read of it stays as long as commit_lock is held, or
 * a snapshot that was open when this was asked; nothing may be put into it but under commit_lock.
 */
SDB_MUST_USE static inline sdb_status sdb__keyspace_alive(const sdb_keyspace *keyspace)
{
    return atomic_load_explicit(&keyspace->dropped, memory_order_acquire)
               ? sdb__keyspace_gone(keyspace) : SDB_OK;
}
/* How the pages of the tree with an id are packed (packing.h), and with what; any thread. */
uint32_t sdb__keyspace_packing(sdb_db *db, uint32_t id, const struct dictionary **out_dictionary);
/* NULL, or what is wrong with a name of at most SDB_KEYSPACE_NAME_MAX bytes. */
const char *sdb__keyspace_judge_name(struct bytes name);
/* Applies OP_MAKE and OP_DROP. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_apply_make(sdb_db *db, uint32_t id, struct bytes name,
                                                 uint32_t packing, uint64_t commit);
SDB_MUST_USE sdb_status sdb__keyspace_apply_drop(sdb_db *db, uint32_t id, uint64_t commit);
/* Enters in the catalog what has changed: the tree's root, the strategy. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_keep(const sdb_keyspace *keyspace);
/* True for what only an LSM keyspace leads to: its large values (lsm.h). */
static inline bool keyspace_is_hidden(const sdb_keyspace *keyspace)
{
    return keyspace->tree.id >> 31;
}
/* True for the keyspaces that lists, figures and change streams leave out. */
static inline bool keyspace_is_internal(const sdb_keyspace *keyspace)
{
    const sdb_db *db = keyspace->db;

    return keyspace == atomic_load_explicit(&db->receipts, memory_order_relaxed) ||
           keyspace == atomic_load_explicit(&db->prepared.keyspace, memory_order_relaxed) ||
           keyspace == atomic_load_explicit(&db->replication_keyspace, memory_order_relaxed);
}
/* Under keyspace_lock. */
static inline void keyspace_note_change(sdb_keyspace *keyspace)
{
    keyspace->state->version = atomic_fetch_add(&keyspace->db->catalog_version, 1) + 1;
}
/* Return RECEIPTS_NAME or PREPARED_NAME, after creating it if necessary. */
SDB_MUST_USE sdb_status sdb__keyspace_receipts(sdb_db *db, sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__keyspace_prepared(sdb_db *db, sdb_keyspace **out_keyspace);
/* One of those two by its name, or NULL. */
sdb_keyspace *sdb__keyspace_unlisted(const sdb_db *db, struct bytes name);
/* sdb_keyspace_make with a packing that is known to be valid. */
SDB_MUST_USE sdb_status sdb__keyspace_create(sdb_db *db, const char *name, uint32_t packing,
                                             uint64_t ttl_ms, sdb_durability durability,
                                             sdb_keyspace **out_keyspace);
/* Enters in the catalog that values in the keyspace may expire. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_keep_ttl(sdb_keyspace *keyspace, uint64_t ttl_ms);

/* ---- freeing.c ---- */
static inline bool is_cut_size(size_t size) { return size == 4 || size == 5 || size == CUT_MOST; }
/* Takes over a subtree that was just cut off: in memory only. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_note_cut(sdb_db *db, const struct btree *tree);
/* Enters the subtrees taken over, from number `first` on, in the catalog. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__keyspace_keep_cuts(sdb_db *db, size_t first);
/*
 * Enters a tree in the catalog as cut off, or takes the entry out: if nothing else comes of it, it
 * is freed when the database is opened again. Under commit_lock.
 */
SDB_MUST_USE sdb_status sdb__keyspace_keep_cut(sdb_db *db, const struct btree *tree);
SDB_MUST_USE sdb_status sdb__keyspace_lose_cut(sdb_db *db, uint64_t root);
/*
 * The same of a tree that a load (load.c) has made, whose number is not 0. Reclaiming it also takes
 * it back if it has been noted; SDB_NOTFOUND, without a sentence, if that load has no such tree.
 */
SDB_MUST_USE sdb_status sdb__keyspace_keep_load(sdb_db *db, const struct btree *tree,
                                                uint64_t load);
SDB_MUST_USE sdb_status sdb__keyspace_reclaim_cut(sdb_db *db, uint64_t root, uint64_t load);
/*
 * Frees what deleted ranges cut off, and pages of dropped keyspaces that no snapshot can read, in
 * steps of a few hundred pages. Takes commit_lock for each. What cannot be freed now (a full disk)
 * is put off, and what damage keeps from being freed is left: fails only if the handle is dead.
 */
SDB_MUST_USE sdb_status sdb__keyspaces_tidy(sdb_db *db);
/* The same after a drop. It visits the other keyspaces only if more is left to free. */
SDB_MUST_USE sdb_status sdb__keyspace_free_dropped(sdb_keyspace *keyspace);
/* The same of what was cut off last, as far as it is of one keyspace. */
SDB_MUST_USE sdb_status sdb__keyspace_tidy(sdb_keyspace *keyspace);

/* ---- vacuum.c ---- */
/* Pages and extents that were to be moved and could not be read, and what was said of the first. */
struct passed_over {
    uint64_t count;
    char why[320];
};
/* Has pages written anew; may change `ids`. Takes commit_lock. `passed` NULL: damage ends it. */
SDB_MUST_USE sdb_status sdb__db_move_pages(sdb_db *db, uint64_t *ids, size_t count,
                                           struct passed_over *passed);
/* Shortens the file if most of its free space is what this handle's spills have left. */
SDB_MUST_USE sdb_status sdb__vacuum_spill_space(sdb_db *db);

/* ---- txn_pool.c ---- */
/* Frees the transactions kept for reuse. */
void sdb__txns_done(sdb_db *db);

/* ---- apply.c ---- */
/* The extents prepared for large values, in the order of the operations. */
struct prepared {
    struct extent *extents;
    size_t count, capacity, next;
};
/*
 * Applies encoded operations to the trees as part of commit `commit`. `prepared` NULL: extents are
 * written as they are met. Under commit_lock. A failure leaves a part applied.
 */
SDB_MUST_USE sdb_status sdb__apply(sdb_db *db, const uint8_t *ops, size_t size, uint64_t commit,
                                   bool keep, struct prepared *prepared);
/*
 * Applies a write set in the order of its keys. SDB_END: it has that order already, or it cannot
 * be done so (large values, no memory to sort), and nothing was applied.
 */
SDB_MUST_USE sdb_status sdb__apply_sorted(sdb_db *db, const struct write_set *writes,
                                          uint64_t commit, bool keep);
/* Gives the extent of an old value (NULL: none) back: no snapshot wants it. */
SDB_MUST_USE sdb_status sdb__apply_release(sdb_db *db, const struct btree_value *old);
/* Appends the cell of a put with an expiry to `cell`; the put's value is in there from then on. */
SDB_MUST_USE sdb_status sdb__apply_cell(sdb_db *db, struct kv_op *put, struct buffer *cell);
/* The same, as a part of a run of puts that the caller ends (btree.h). */
SDB_MUST_USE sdb_status sdb__apply_run(sdb_db *db, const uint8_t *ops, size_t size,
                                       uint64_t commit, bool keep, struct prepared *prepared,
                                       struct btree_run *run);
/* Removes one key, as sdb__apply does. */
SDB_MUST_USE sdb_status sdb__apply_del(sdb_keyspace *keyspace, struct bytes key, uint64_t commit,
                                       bool keep);

/* ---- delrange.c ---- */
/* Applies OP_DELRANGE. */
SDB_MUST_USE sdb_status sdb__apply_del_range(sdb_keyspace *keyspace, const struct kv_op *op,
                                             uint64_t commit, bool keep);
/*
 * For a commit that will leave versions: reserves the cache frames for its range deletions, and
 * sets large_commit if they are long. Under commit_lock.
 */
SDB_MUST_USE sdb_status sdb__ranges_reserve(sdb_db *db, const struct write_set *w);

/* ---- recover.c ---- */
/* What to replay, and what came of it. */
struct replay {
    const char *folders[2]; /* as for sdb__wal_replay_both */
    struct wal_identity identity;
    uint64_t from_lsn;
    /* Taken are commits that begin before this LSN, up to this number, not after this time. */
    uint64_t until_lsn, until_commit, until_ms;

    bool reached;     /* there was a commit beyond one of the until_… */
    uint64_t end_lsn; /* behind the last commit taken */
    uint64_t last_ms; /* time of the last commit taken; left alone if there was none */
    bool failed;      /* while applying: then what is in memory is not whole */
};
/*
 * Applies the commits of a log to a database that has none. SDB_NOTFOUND: there is no such log, or
 * none that holds from_lsn; SDB_CORRUPT: what could be read of it was applied, unless `failed`.
 */
SDB_MUST_USE sdb_status sdb__replay(sdb_db *db, struct replay *what);
/* Replays log `log_id` from where the superblock ends; then the database needs no log. */
SDB_MUST_USE sdb_status sdb__recover(sdb_db *db, uint64_t log_id);

/* Copies the rest of the replayed log to the archive, if there is one. */
SDB_MUST_USE sdb_status sdb__recover_archive(sdb_db *db);

/* ---- deferred.c ---- */
/* Stores a recovery that was made in memory. Takes checkpoint_lock. SDB_FULL: try again later. */
SDB_MUST_USE sdb_status sdb__recover_store(sdb_db *db);

/* ---- backup.c ---- */
/* sdb_backup. `fresh`: the copy gets its own id, for it will not go on as the original did. */
SDB_MUST_USE sdb_status sdb__backup(sdb_db *db, const char *path, bool fresh,
                                    sdb_progress_fn progress, void *context);

/* ---- changes.c ---- */
/* What may be trimmed of the log of which `lsn` and later are needed anyway. */
uint64_t sdb__changes_keep(sdb_db *db, uint64_t lsn);

/* ---- restore.c ---- */
/* sdb_restore on a given backend. */
SDB_MUST_USE sdb_status sdb__restore(struct io *io, const char *backup, const char *path,
                                     const sdb_restore_options *options,
                                     sdb_restore_result *out_result);

/* ---- checkpoint_run.c ---- */
/* Makes a checkpoint. `last`: the log is not needed any more, both superblocks are written. */
SDB_MUST_USE sdb_status sdb__db_checkpoint(sdb_db *db, bool last);
/* The same; KEEP: it stays as the snapshot `name`. LET_GO: from then on there is none. */
/* PLAIN answers whether it was made; FULL, whether log and space were given back, too. */
enum checkpoint_kind {
    CHECKPOINT_PLAIN, CHECKPOINT_FULL, CHECKPOINT_LAST, CHECKPOINT_KEEP, CHECKPOINT_LET_GO,
    CHECKPOINT_BACKGROUND /* FULL, but for an archive that keeps failing: that is left alone */
};
SDB_MUST_USE sdb_status sdb__db_checkpoint_kind(sdb_db *db, enum checkpoint_kind kind,
                                                const char *name);
/*
 * Starts one in the background, or makes it here without threads, if the log or the cache asks for
 * it.
 */
SDB_MUST_USE sdb_status sdb__db_maybe_checkpoint(sdb_db *db);
/*
 * Frees the pages that a memtable flush (`of_top`) or a compaction slice has replaced. With
 * background threads, it then requests a checkpoint in any of these cases:
 *   - One would be due before the next flush. Few pages are dirty now, so it is cheap.
 *   - Much has been compacted since the last one.
 *   - The log and the replaced tables, which only a checkpoint frees, are large beside the data and
 *     the dirty pages. This does not apply while a backup or a check has pinned the pager.
 * If they are very large, a slice also waits for the checkpoint, unless there is a log archive. The
 * caller must therefore hold neither checkpoint_lock nor commit_lock.
 */
SDB_MUST_USE sdb_status sdb__db_after_merge(sdb_keyspace *keyspace, bool of_top);
/* Waits until the log is below its limit. Nothing may be locked. */
SDB_MUST_USE sdb_status sdb__db_wait_for_log(sdb_db *db);
/* Starts and stops the database's own threads. */
SDB_MUST_USE sdb_status sdb__workers_start(sdb_db *db);
void sdb__workers_stop(sdb_db *db);

#endif
