/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txn_pool.h: the memory of ended transactions.
 *
 * It is reused, so that a transaction costs no allocation, and is freed only by sdb_close, so that
 * a call on an ended transaction can be refused. A thread gets back what it has ended itself.
 * Another thread gets it only when IDLE_TXNS_MAX are idle, and never the last one that a thread has
 * ended. Thus an abort that follows a commit cannot hit a transaction of another thread. That costs
 * one transaction, without its buffers, for each thread id.
 */
#ifndef SDB_INDEX_KV_TXN_TXN_POOL_H
#define SDB_INDEX_KV_TXN_TXN_POOL_H

#include "index/kv/core/txn_state.h"

/* Allocates one. NULL if there is no memory. */
sdb_txn *sdb__txn_new(sdb_db *db);
/* Frees the buffers of one that txn_pool_put_locked has returned. It takes snapshot_lock. */
void sdb__txn_pool_retire(sdb_txn *txn);

/* The slow paths of the next two. */
sdb_txn *sdb__txn_pool_search_locked(struct txn_pool *pool, uintptr_t thread);
sdb_txn *sdb__txn_pool_evict_locked(struct txn_pool *pool);

/* Returns an ended transaction for this thread, or NULL. */
static inline sdb_txn *txn_pool_take_locked(struct txn_pool *pool, uintptr_t thread)
{
    return pool->idle_count && pool->idle[pool->idle_count - 1].thread == thread
               ? pool->idle[--pool->idle_count].txn : sdb__txn_pool_search_locked(pool, thread);
}

/* Returns the oldest one if that had to make room, and otherwise NULL. */
static inline sdb_txn *txn_pool_put_locked(struct txn_pool *pool, sdb_txn *txn, uintptr_t thread)
{
    sdb_txn *oldest = pool->idle_count == IDLE_TXNS_MAX ? sdb__txn_pool_evict_locked(pool) : NULL;

    pool->idle[pool->idle_count++] = (struct idle_txn){thread, txn};
    return oldest;
}

#endif
