/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unapplied.h: the keys that a visible commit has yet to change (txn/large_commit.c).
 *
 * A *span* is the range from the first to the last key that a large commit changes in one keyspace.
 * If the commit is published early, a reader that sees it waits until the span that it needs is in
 * the tree. Older snapshots read versions, and never wait.
 */
#ifndef SDB_INDEX_KV_CORE_UNAPPLIED_H
#define SDB_INDEX_KV_CORE_UNAPPLIED_H

#include <pthread.h>
#include <stdatomic.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "index/btree/node.h"

struct key_span {
    uint32_t keyspace;
    bool is_applied;            /* under unapplied.lock */
    bool delays_publication;    /* it has readers that do not wait here */
    struct buffer lower, upper; /* `upper` is exclusive */
    uint64_t ops_left;
};

struct unapplied {
    pthread_mutex_t lock; /* a leaf */
    pthread_cond_t changed;
    _Atomic uint64_t commit; /* that is published but not fully applied; 0: none */
    struct key_span *spans;  /* while a large commit lends commit_lock; otherwise NULL */
    size_t span_count;       /* they are sorted by keyspace */
    _Atomic unsigned borrowers; /* small commits that wait for the loan */
    unsigned loans_left;        /* in this pause of the large commit */
    bool is_lent;
    _Atomic uintptr_t borrower; /* the thread that has the loan, or 0; for assertions */
    uint64_t rounds; /* large commits that have ended */

    struct large_commit *paced;    /* for sdb__apply_run; under commit_lock */
    _Atomic uint64_t long_commit;  /* the last one that was large or spilled */
    _Atomic uint64_t repeating;    /* the last one that may have written a key twice */
    _Atomic uintptr_t last_writer; /* a thread */
    _Atomic bool has_several_writers;
};

struct read_set;

/* The index of the keyspace's span, or the index at which it would be inserted. */
size_t sdb__spans_search(const struct key_span *spans, size_t count, uint32_t keyspace);
/* Whether a span that is not applied yet overlaps one of the ranges, which may be NULL. */
bool sdb__spans_overlap(const struct key_span *spans, size_t count, const struct read_set *ranges);

/* Under the lock. Whether a span that is not applied yet contains the key; NULL means any key. */
bool sdb__unapplied_has(const struct unapplied *u, uint32_t keyspace, const struct bytes *key);

/* For assertions: whether the calling thread holds commit_lock, or has borrowed it. */
__attribute__((cold)) bool sdb__commit_lock_is_held(const sdb_db *db);

/* Fails only if the handle has died, or with SDB_BUSY in a thread that must not wait. */
SDB_MUST_USE sdb_status sdb__unapplied_wait(sdb_db *db, uint32_t keyspace, const struct bytes *key);

/* True if a reader of commit `seen` must call sdb__unapplied_wait. */
static inline bool unapplied_is_seen(const struct unapplied *u, uint64_t seen)
{
    const uint64_t commit = atomic_load_explicit(&u->commit, memory_order_acquire);

    return commit && commit <= seen;
}

#endif
