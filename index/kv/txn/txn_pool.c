/* SPDX-License-Identifier: Apache-2.0 */
/* txn_pool.c: see txn_pool.h. */
#include "index/kv/txn/txn_pool.h"

#include <assert.h>
#include <string.h>

#include "index/kv/read/read.h"

static void init_txn(sdb_txn *txn, sdb_db *db)
{
    *txn = (sdb_txn){.db = db};
    sdb__writes_init(&txn->writes, db->allocator, false);
    if (!db->is_memory)
        sdb__writes_may_spill(&txn->writes, db->pager, db->options.txn_memory_bytes,
                              &db->spilled_bytes);
    sdb__reads_init(&txn->reads, db->allocator);
    txn->reads.defers = true;
}

static void free_buffers(sdb_txn *txn)
{
    sdb__cursors_free(txn);
    sdb__writes_done(&txn->writes);
    sdb__reads_done(&txn->reads);
    read_value_release(txn->db->allocator, &txn->value, 0);
    read_value_release(txn->db->allocator, &txn->before, 0);
}

sdb_txn *sdb__txn_new(sdb_db *db)
{
    sdb_txn *txn = sdb__mem_alloc(db->allocator, sizeof *txn);

    if (txn) init_txn(txn, db);
    return txn;
}

void sdb__txn_pool_retire(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    assert(txn_has_ended(txn));
    free_buffers(txn);
    init_txn(txn, db);
    (void)pthread_mutex_lock(&db->snapshot_lock);
    txn->next_spent = db->txns.spent;
    db->txns.spent = txn;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

sdb_txn *sdb__txn_pool_remove_locked(struct txn_pool *pool, size_t index)
{
    sdb_txn *txn = pool->idle[index].txn;

    assert(index < pool->idle_count);
    pool->idle_count--;
    memmove(&pool->idle[index], &pool->idle[index + 1],
            (pool->idle_count - index) * sizeof *pool->idle);
    return txn;
}

sdb_txn *sdb__txn_pool_search_locked(struct txn_pool *pool, uintptr_t thread)
{
    sdb_txn *txn = pool->spent;

    for (size_t i = pool->idle_count; i-- > 0;)
        if (pool->idle[i].thread == thread) return sdb__txn_pool_remove_locked(pool, i);
    if (pool->idle_count == IDLE_TXNS_MAX) return sdb__txn_pool_remove_locked(pool, 0);
    if (txn) pool->spent = txn->next_spent;
    return txn;
}

static void free_txn(sdb_txn *txn)
{
    free_buffers(txn);
    sdb__mem_free(txn->db->allocator, txn);
}

void sdb__txns_done(sdb_db *db)
{
    while (db->txns.idle_count) free_txn(db->txns.idle[--db->txns.idle_count].txn);
    while (db->txns.spent) {
        sdb_txn *txn = db->txns.spent;

        db->txns.spent = txn->next_spent;
        free_txn(txn);
    }
}
