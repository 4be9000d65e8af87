/* SPDX-License-Identifier: Apache-2.0 */
/*
 * maintenance.h: the key-value store's part in the background work of data models (index/model).
 *
 * A maintenance step is a transaction that reorganizes a model without changing its content. It
 * runs under the step lock, which is taken before checkpoint_lock and commit_lock. A step must
 * not make a user's transaction fail, so:
 *   - its commit does not count as a change for keyspace locks and serializable reads;
 *   - a commit that could fail for lack of memory for old versions takes the step lock, so that it
 *     never finds a step's snapshot open.
 */
#ifndef SDB_INDEX_KV_CORE_MAINTENANCE_H
#define SDB_INDEX_KV_CORE_MAINTENANCE_H

#include <sdb/cache.h>
#include <sdb/kv.h>

#include "engine/base/thread.h"
#include "index/kv/core/kv_worker.h"

/* The state that a model keeps for one keyspace. */
struct attachment {
    struct attachment *next; /* under keyspace_lock */
    sdb_keyspace *keyspace;
    void (*dropped)(struct attachment *attachment); /* called under the step lock */
    void (*free)(struct attachment *attachment);
    sdb_status (*schedule)(struct attachment *attachment, sdb_txn *txn); /* a step, after `txn` */
    sdb_status (*purge)(struct attachment *attachment); /* step 1 of an erasure (erasure.h) */
    _Atomic unsigned bounded_purges;   /* running calls of sdb__erasure_purge_within_room */
    _Atomic bool lacks_room_to_rewrite; /* set by them; no step of theirs may write */
};

enum { MAINTENANCE_NOT_STARTED, MAINTENANCE_STARTED, MAINTENANCE_STOPPED };

struct maintenance {
    struct attachment *_Atomic attachments; /* changed under keyspace_lock */
    struct attachment *retired_attachments; /* of borrowed keyspaces that have been retired */
    sdb_cache *_Atomic cache;               /* sdb__model_cache, or NULL */
    sdb_cache *_Atomic segment_cache;       /* sdb__model_segment_cache, or NULL */
    struct worker worker;
    _Atomic int worker_state;
    _Atomic uintptr_t step_thread; /* thread_self() of the running step, or 0 */
    /* The step lock is fair, so that a busy worker cannot starve other threads. */
    pthread_mutex_t mutex;
    pthread_cond_t cond;
    struct step_waiter *waiters; /* in FIFO order */
    bool is_locked;
    bool must_clear; /* sdb__maintenance_clear has found the step lock taken */
};

void sdb__maintenance_init(struct maintenance *m);
/* Ends the worker after its current step, for good. */
void sdb__maintenance_stop(struct maintenance *m);
/* Frees the attachments, the cache and the locks. */
void sdb__maintenance_done(struct maintenance *m);

void sdb__maintenance_lock(struct maintenance *m);
void sdb__maintenance_unlock(struct maintenance *m);
/* Takes the step lock for a step of this thread. */
void sdb__maintenance_begin_step(struct maintenance *m);
void sdb__maintenance_end_step(struct maintenance *m);
/* Drops what all models have cached: now, or when the running step ends. Never waits for it. */
void sdb__maintenance_clear(struct maintenance *m);

/* Gives a keyspace its attachment. SDB_EXISTS if it has one, SDB_NOTFOUND if it is retired. */
SDB_MUST_USE sdb_status sdb__attachment_add(struct attachment *attachment);
/* Iterates like sdb__keyspace_hold_next, with a hold on the attachment's keyspace. */
struct attachment *sdb__attachment_hold_next(sdb_db *db, struct attachment *previous);
/* Drops what all models have cached. Under the step lock. */
void sdb__attachments_clear(sdb_db *db);
/* Takes the attachments of retired keyspaces off the list. Under keyspace_lock. */
void sdb__attachments_unlink_retired(sdb_db *db);

/* True if the calling thread is running a step. */
static inline bool maintenance_in_step(const struct maintenance *m)
{
    return atomic_load_explicit(&m->step_thread, memory_order_relaxed) == thread_self();
}

#endif
