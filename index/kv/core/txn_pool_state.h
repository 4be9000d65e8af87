/* SPDX-License-Identifier: Apache-2.0 */
/* txn_pool_state.h: the part of a handle that keeps ended transactions (txn/txn_pool.h). */
#ifndef SDB_INDEX_KV_CORE_TXN_POOL_STATE_H
#define SDB_INDEX_KV_CORE_TXN_POOL_STATE_H

#include <stddef.h>
#include <stdint.h>

enum { IDLE_TXNS_MAX = 32, RESERVED_TXN_LISTS = 64 };

/* Under snapshot_lock. */
struct txn_pool {
    size_t idle_count;
    struct idle_txn {
        uintptr_t thread; /* that has ended it */
        struct sdb_txn *txn;
    } idle[IDLE_TXNS_MAX]; /* oldest first */
    uint64_t evictions;    /* from `idle` */
    /* Older ones, without their buffers: each thread's newest, by its hash, and all others. */
    struct sdb_txn *reserved[RESERVED_TXN_LISTS], *spare;
};

#endif
