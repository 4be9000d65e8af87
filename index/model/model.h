/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model.h: what every data model needs from a database handle: shared state for its keyspace,
 * unique ids, background maintenance, and reads that stay out of a serializable read set.
 *
 * See README.md for the rules that a model must follow. index/kv/core/txn_hook.h ties a write
 * buffer to a transaction. All functions are thread-safe, given a transaction per thread.
 */
#ifndef SDB_INDEX_MODEL_MODEL_H
#define SDB_INDEX_MODEL_MODEL_H

#include <pthread.h>
#include <stdbool.h>
#include <sdb/cache.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "engine/platform/tunable.h"

/* A maintenance step should write about this much, and take a few milliseconds. */
#define MODEL_STEP_BYTES TUNABLE("model_step_bytes", 256 << 10, 256)

/* How much maintenance is waiting. */
enum model_backlog {
    MODEL_IDLE,   /* none */
    MODEL_DUE,    /* some, for the background thread */
    MODEL_OVERDUE /* so much that committing threads must help */
};

struct model;
struct read_set;

typedef sdb_status (*model_put_fn)(void *context, sdb_keyspace *keyspace, sdb_slice key,
                                   sdb_slice value);

/* A static description of a model. Every callback may be NULL. */
struct model_type {
    const char *name;  /* for messages: "full-text index" */
    size_t state_size; /* of model->state, which starts zeroed */
    /* Reports the highest id that is stored, or 0. May be called again in each epoch. */
    sdb_status (*last_id)(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id);
    /*
     * Frees what the state holds and leaves it valid. Called at sdb_close, and after the keyspace
     * is dropped or the epoch has changed, when older transactions may still be using the model.
     * No step is running.
     */
    void (*clear)(struct model *model);
    /*
     * Does a bounded amount of maintenance in `txn`, which is committed if this returns SDB_OK,
     * and reports the backlog. One step runs at a time in a database, and its reads are
     * untracked. The commit may fail.
     */
    sdb_status (*step)(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog);
    /*
     * For secure delete: runs steps until no stored key or value has data of a row or column that
     * was deleted or replaced. SDB_END: another transaction is in the way. Without it, steps run
     * until the model is idle.
     */
    sdb_status (*purge)(struct model *model);
    /*
     * Only reads. SDB_OK: `txn` sees stored data of a deleted or replaced row or column, or cannot
     * rule that out. SDB_END: it sees none, as after `purge`. A model with steps needs this.
     */
    sdb_status (*find_deleted)(struct model *model, sdb_txn *txn);
    /*
     * Only reads. Computes again the hints that deleted rows may have contributed to, such as
     * centroids, and passes those that differ to `put`. The model must be correct with the old or
     * the new value of each, also after any later commit, so that a copy can still replay the log.
     */
    sdb_status (*recompute_hints)(struct model *model, sdb_txn *txn, model_put_fn put,
                                  void *context);
    /*
     * Only reads. Passes to `put` a replacement for each entry with a name that nothing uses any
     * more. They are for a copy, which then cannot replay the log.
     */
    sdb_status (*replace_unused_names)(struct model *model, sdb_txn *txn, model_put_fn put,
                                       void *context);
};

/* The shared part of one model in one keyspace. Valid as long as the handle (keyspace_hold.h). */
struct model {
    const struct model_type *type;
    sdb_db *db;
    sdb_keyspace *keyspace;
    const sdb_allocator *allocator;
    void *state;
    pthread_mutex_t lock; /* for the model's own use; call nothing in index/kv while holding it */
};

/* ---- shared state ------------------------------------------------------------------------- */

/* Returns the keyspace's model, creating it on first use. SDB_INVALID if it has another type. */
SDB_MUST_USE sdb_status sdb__model_open(sdb_keyspace *keyspace, const struct model_type *type,
                                        struct model **out_model);

/*
 * Returns the cache that all models of the database share, for decoded data. It has an eighth of
 * cache_bytes, at least 1 MiB, and lasts until sdb_close. Begin each key with sdb__model_cache_id.
 * A value is one allocation from model->allocator, which the cache frees.
 */
SDB_MUST_USE sdb_status sdb__model_cache(struct model *model, sdb_cache **out_cache);
/*
 * The same for large stored values, such as column segments, which the page cache does not hold.
 * It has up to three quarters of cache_bytes, and takes memory only as it fills.
 */
SDB_MUST_USE sdb_status sdb__model_segment_cache(struct model *model, sdb_cache **out_cache);

/* Tells the model's cached data from that of other models, and from that of other epochs. */
uint64_t sdb__model_cache_id(const struct model *model);

/* The number of the last commit that the transaction sees, to tell newer snapshots from older. */
uint64_t sdb__model_snapshot(const sdb_txn *txn);

/* True once the keyspace is dropped. Test it under model->lock before caching anything. */
bool sdb__model_is_dropped(const struct model *model);

/*
 * Returns an id above all that are stored and all that were returned since the database was
 * opened, whether or not their transactions committed.
 */
uint64_t sdb__model_next_id(struct model *model);
/* Keeps `id` and all below from being returned. For data that was copied in by other means. */
void sdb__model_reserve_id(struct model *model, uint64_t id);
/* The highest id that is stored or was returned. */
uint64_t sdb__model_current_id(const struct model *model);

/* Helps last_id: raises *id to the highest big-endian uint64 that follows `prefix` in a key. */
SDB_MUST_USE sdb_status sdb__model_scan_ids(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t prefix,
                                            uint64_t *id);

/* ---- state that is shared with other processes -------------------------------------------- */

/*
 * Every process has its own model->state. What they must agree on is kept in counters, which the
 * owner of the database holds in memory. They start at 0 in each epoch, so a model first reads
 * sdb__model_epoch, then the stored data, and then raises them.
 */
enum model_counter { MODEL_COUNTER_A = 1, MODEL_COUNTER_B };

/* A number, never 0, that changes when another process has become the owner. */
uint64_t sdb__model_epoch(const struct model *model);
/* Both return the value before. Adding 0 reads it. */
uint64_t sdb__model_counter_add(struct model *model, enum model_counter which, uint64_t count);
uint64_t sdb__model_counter_raise(struct model *model, enum model_counter which, uint64_t floor);
/* Lowers a counter to `to`, if it is still at the value `from` that it had in this epoch. */
void sdb__model_counter_return(struct model *model, enum model_counter which, uint64_t epoch,
                               uint64_t from, uint64_t to);

/* True if other processes may write to the database, and if one may have done so already. */
bool sdb__model_is_shared(const struct model *model);
bool sdb__model_has_others(const struct model *model);

/*
 * A fence tells the steps of other processes that a transaction is writing something which they
 * cannot see. A step is fenced if such a transaction is open, or has ended after its snapshot.
 */
SDB_MUST_USE sdb_status sdb__model_fence(sdb_txn *txn);
SDB_MUST_USE sdb_status sdb__model_is_fenced(sdb_txn *txn, bool *out_fenced);

/* ---- maintenance -------------------------------------------------------------------------- */

/*
 * Schedules maintenance for after the transaction commits. With MODEL_OVERDUE, or if the database
 * has no threads, the commit itself then runs steps, in proportion to the bytes that it wrote.
 * Their errors do not affect the commit.
 */
SDB_MUST_USE sdb_status sdb__model_schedule(struct model *model, sdb_txn *txn,
                                            enum model_backlog backlog);

/*
 * Runs steps in the calling thread until nothing is due, or `max_steps` times (0: no limit).
 * Returns SDB_OK if the model is idle, SDB_END if work remains, or the error of a step. Does
 * nothing if no model has been opened in the keyspace.
 */
SDB_MUST_USE sdb_status sdb__model_maintain(sdb_keyspace *keyspace, unsigned max_steps);
/* Commits other work as a step, in a transaction of its own. A dropped model skips it. */
typedef sdb_status (*model_work_fn)(struct model *model, sdb_txn *txn, void *context);
SDB_MUST_USE sdb_status sdb__model_run_as_step(struct model *model, model_work_fn work,
                                               void *context);

/* ---- writing ------------------------------------------------------------------------------ */

/* SDB_OK if the transaction can both read and write the model's keyspace. */
SDB_MUST_USE sdb_status sdb__model_may_write(const struct model *model, sdb_txn *txn);

/*
 * Makes a group of writes atomic, with a savepoint that sends no hook events. The second call
 * takes the group's status, undoes the group unless that is SDB_OK, and returns it.
 */
SDB_MUST_USE sdb_status sdb__model_atomic_begin(sdb_txn *txn, uint64_t *out_savepoint);
SDB_MUST_USE sdb_status sdb__model_atomic_end(sdb_txn *txn, uint64_t savepoint, sdb_status status);

/*
 * Tells the keyspace's B+tree to expect ascending runs of keys between other keys, such as the
 * chunks of a segment. It then fills the leaves of a run. Lasts until sdb_close. A thread that must
 * not wait leaves this to a later call if a commit is running.
 */
void sdb__model_expect_runs(struct model *model);

/* A value size at which four entries with keys of up to 16 bytes fill a B+tree leaf. */
size_t sdb__model_chunk_size(const sdb_keyspace *keyspace);

/*
 * Makes the transaction spill its changes to disk beyond `bytes` of memory, unless the program has
 * asked for more than the default. For a model that must bound the sum of those and its buffer.
 */
void sdb__model_limit_txn_memory(sdb_txn *txn, uint64_t bytes);

/* ---- untracked reads ---------------------------------------------------------------------- */

/*
 * Reads between these two calls do not enter the transaction's read set. Pass the result of the
 * first to the second; pairs nest. A cursor is untracked for the moves made in between.
 */
unsigned sdb__model_untracked_begin(sdb_txn *txn);
void sdb__model_untracked_end(sdb_txn *txn, unsigned saved);

/*
 * An untracked sdb_get into `value`, which uses the database's allocator. Values borrowed from
 * sdb_get stay valid. SDB_NOTFOUND has no message. Not for keys written with sdb_merge.
 */
SDB_MUST_USE sdb_status sdb__model_get(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                                       struct buffer *value);
/*
 * The same for a key that only ever has one value. It looks in the snapshot first, so it still
 * finds a committed key that the transaction has deleted.
 */
SDB_MUST_USE sdb_status sdb__model_get_immutable(sdb_txn *txn, sdb_keyspace *keyspace,
                                                 sdb_slice key, struct buffer *value);
/* SDB_OK if the key is in the transaction's snapshot, else SDB_NOTFOUND. Untracked. */
SDB_MUST_USE sdb_status sdb__model_is_committed(sdb_txn *txn, sdb_keyspace *keyspace,
                                                sdb_slice key);

/*
 * Writes a lock key, which stores nothing. The commit conflicts with concurrent transactions that
 * lock the same key, and with serializable ones that track it.
 */
SDB_MUST_USE sdb_status sdb__model_lock_key(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key);
/* Adds the keys from `first` to `last`, inclusive, to a serializable transaction's read set. */
void sdb__model_track(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice first, sdb_slice last);
/*
 * The same at any isolation level: the commit conflicts if one of the keys has been written since
 * the snapshot. On a lock key this is a shared lock, since guards do not conflict with each other.
 */
SDB_MUST_USE sdb_status sdb__model_guard(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice first,
                                         sdb_slice last);
/* For a name that was free after the transaction began: the commit conflicts if it is taken. */
SDB_MUST_USE sdb_status sdb__model_guard_name(sdb_txn *txn, const char *name);
/*
 * Guards all keys and ranges that are read between these calls. Pass *out_saved, which may be NULL,
 * to the second. In between, the transaction must not end or call sdb__model_guard.
 */
SDB_MUST_USE sdb_status sdb__model_guarded_begin(sdb_txn *txn, struct read_set **out_saved);
void sdb__model_guarded_end(sdb_txn *txn, struct read_set *saved);

#endif
