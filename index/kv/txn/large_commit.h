/* SPDX-License-Identifier: Apache-2.0 */
/* large_commit.h: a large commit that lets small ones pass while it is applied. */
#ifndef SDB_INDEX_KV_TXN_LARGE_COMMIT_H
#define SDB_INDEX_KV_TXN_LARGE_COMMIT_H

#include "engine/base/thread.h"
#include "index/kv/core/database.h"
#include "index/kv/txn/commit_limits.h"

enum { LARGE_COMMIT_KEYSPACES = 16384 };

struct large_commit {
    sdb_db *db;
    struct key_span *spans;
    size_t span_count, span_capacity;
    struct key_span *current; /* of the last operation */
    uint64_t commit;
    size_t delaying_spans;    /* not applied yet, with `delays_publication` */
    unsigned ops_until_pause;
    bool keep, is_published, has_expiry;
    bool allows_ranges;   /* it deletes them key by key */
    bool publishes_early; /* also if no writer waits, so that it leaves fewer versions */
    bool may_be_redirected;  /* validation may change its operations */
    struct wal_stage *stage; /* its body, if that is on the disk already */
    bool *announces; /* sdb__latest_announce is still due */
    void (*published)(void *context); /* or NULL; before the lock is first lent */
    void *context;
};

/* Whether it may pass a large commit, if their keys allow that. */
static inline bool writes_may_pass(const struct write_set *w)
{
    return w->count < LARGE_COMMIT_OPS && !w->spill;
}

static inline bool thread_may_borrow(sdb_db *db)
{
    return !maintenance_in_step(&db->maintenance) || db->maintenance.is_step_optional;
}

/* Whether it does nothing else under the lock that keeps it from lending or borrowing that. */
static inline bool commit_is_plain(const struct commit_with *with)
{
    return !with || !with->fn || with->is_quick;
}

/* A prepared transaction keeps its locks until after its commit, so nothing passes that. */
static inline bool commit_is_phase(const struct commit_with *with)
{
    return with && with->is_phase;
}

static inline void note_writer(struct unapplied *u)
{
    const uintptr_t last = atomic_load_explicit(&u->last_writer, memory_order_relaxed);

    if (last == thread_self() ||
        atomic_load_explicit(&u->has_several_writers, memory_order_relaxed))
        return;
    if (atomic_exchange(&u->last_writer, thread_self())) u->has_several_writers = true;
}

/*
 * Before commit_lock is taken: finds the spans of a settled write set, and creates the log's
 * segments for it, or stages its body. Returns false if it is to be committed in one piece.
 * Otherwise the caller must call sdb__large_commit_done. Nothing is staged without `snapshot`.
 */
bool sdb__large_commit_init(struct large_commit *large, sdb_db *db, const struct write_set *w,
                            const struct snapshot *snapshot);
void sdb__large_commit_done(struct large_commit *large);
/* Adds a write set that is applied after the first. After false, `large` has been freed. */
bool sdb__large_commit_add(struct large_commit *large, const struct write_set *w);

/*
 * For a write set that may leave very many versions, in place of sdb__snapshot_apply and before the
 * commit is logged: whether it must leave them. `merged` has the results of its merges, or is NULL.
 * Until it is published, which a failure does, no snapshot opens, unless it leaves versions.
 *
 * If the commit leaves many versions and qualifies, this also initializes
 * **large, which then needs sdb__large_commit_done even after a failure. Otherwise it sets *large
 * to NULL. Pass NULL in *large for a commit that nothing may pass.
 */
SDB_MUST_USE sdb_status sdb__ready_versions_or_large(sdb_db *db, const struct write_set *w,
                                                     const struct write_set *merged, bool *out_keep,
                                                     struct large_commit **large);

/* sdb__wal_stage for the body of a commit. */
struct wal_stage *sdb__commit_stage(struct wal *wal, const struct write_set *w);
/* sdb__commit_append of the next commit, which uses the stage if there is one. */
SDB_MUST_USE sdb_status sdb__large_commit_append(const struct large_commit *large,
                                                 const struct write_set *w, uint64_t *out_lsn);

/*
 * Under commit_lock. True if no operation can conflict, because nothing has happened to the spans
 * since the snapshot, which is NULL for a batch. False only means that each must be checked.
 */
bool sdb__large_commit_is_undisturbed(const struct large_commit *large,
                                      const struct snapshot *snapshot);

/*
 * Under commit_lock, around the application of the logged commit. In between, sdb__apply_run passes
 * its operations to sdb__large_commit_apply. After a failure, kill the handle before the end.
 */
void sdb__large_commit_begin(struct large_commit *large, uint64_t commit, bool keep,
                             bool *announces);
SDB_MUST_USE sdb_status sdb__large_commit_apply(struct large_commit *large, const uint8_t *ops,
                                                size_t size, struct prepared *prepared,
                                                struct btree_run *run);
void sdb__large_commit_end(struct large_commit *large);

/* Applies a range deletion key by key, and pauses when `ops_until_pause` runs out. */
SDB_MUST_USE sdb_status sdb__large_commit_del_range(struct large_commit *large,
                                                    const struct kv_op *op);
/* Lets the waiting small commits pass. No page may be latched. Fails if one killed the handle. */
SDB_MUST_USE sdb_status sdb__large_commit_pause(struct large_commit *large);

/*
 * For a small commit that has found commit_lock taken. Returns true if a large commit has lent the
 * lock, and false once it holds the lock itself.
 */
bool sdb__commit_lock_or_borrow(sdb_db *db, const struct write_set *w,
                                const struct read_set *reads);
/* The same with another mutex, which the large commit holds too. */
bool sdb__commit_lock_or_borrow_with(sdb_db *db, pthread_mutex_t *mutex, const struct write_set *w,
                                     const struct read_set *reads);
/*
 * One attempt of sdb__commit_lock_or_borrow, which takes at most `patience_ns`, under a second.
 * Returns false if it has neither the lock nor a loan. Without `w` it does not borrow.
 */
bool sdb__commit_try_lock_or_borrow(sdb_db *db, const struct write_set *w,
                                    const struct read_set *reads, long patience_ns,
                                    bool *out_is_lent);
void sdb__commit_return_loan(sdb_db *db);

static inline void release_commit_lock(sdb_db *db, bool is_lent)
{
    if (is_lent) sdb__commit_return_loan(db);
    else (void)pthread_mutex_unlock(&db->commit_lock);
}

/* Under unapplied.lock. Spans only become applied, so a yes holds until the large commit ends. */
bool sdb__commit_may_borrow(const sdb_db *db, const struct unapplied *u, const struct write_set *w,
                            const struct read_set *reads);

/* A commit of this thread that would rather fail than wait for a span (loop_commit.h). */
struct span_refusal {
    const struct write_set *writes;
    bool is_refused; /* it has the loan only to end in the usual way, and must change nothing */
};

extern _Thread_local struct span_refusal sdb__span_refusal;
extern _Thread_local struct publication_hook *sdb__publication_hook;

#endif
