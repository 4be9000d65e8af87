/* SPDX-License-Identifier: Apache-2.0 */
/* priority_wait.h: where a transaction takes priority, or waits for it. See core/priority.h. */
#ifndef SDB_INDEX_KV_TXN_PRIORITY_WAIT_H
#define SDB_INDEX_KV_TXN_PRIORITY_WAIT_H

#include "index/kv/core/txn_state.h"

/* The number of threads in this process that have a request. */
extern _Atomic unsigned sdb__priority_requests;

static inline struct priority *priority_of(sdb_db *db)
{
    struct priority *shared = db->inode ? sdb__share_priority(db) : NULL;

    return shared ? shared : &db->priority;
}

static inline bool priority_is_taken(sdb_db *db)
{
    return atomic_load_explicit(&priority_of(db)->state, memory_order_relaxed) &
           PRIORITY_PHASE_MASK;
}

static inline bool priority_may_be_requested(void)
{
    return atomic_load_explicit(&sdb__priority_requests, memory_order_relaxed) != 0;
}

/* Fulfils the thread's request, before the snapshot is opened. The hold is 0 for none. */
SDB_MUST_USE sdb_status sdb__priority_take(sdb_db *db, uint32_t *out_hold);
/* Does nothing if the lease of this hold has expired. */
void sdb__priority_release(sdb_db *db, uint32_t hold);

/* Waits unless the thread has a request, or the handle has the write lock from its caller. */
SDB_MUST_USE sdb_status sdb__priority_before_begin(sdb_db *db);
/* `txn` is NULL for a change without a transaction. */
SDB_MUST_USE sdb_status sdb__priority_before_commit(sdb_db *db, const sdb_txn *txn);

/* The time that the thread has waited here since `since_ns` or a little earlier. Resets it. */
uint64_t sdb__priority_take_wait_ns(uint64_t since_ns);

#endif
