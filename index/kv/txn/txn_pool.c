/* SPDX-License-Identifier: Apache-2.0 */
/* txn_pool.c: see txn_pool.h. */
#include "index/kv/txn/txn_pool.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bloom.h"
#include "index/kv/read/get_many.h"
#include "index/kv/read/read.h"

/* Leaves alone the fields of txn_has_ended, which a late call may be reading. */
static void init_buffers(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    txn->cursors = txn->spare = txn->closed = NULL;
    txn->value = txn->before = (struct read_value){0};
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
    if (txn->many) sdb__get_many_free(txn);
}

sdb_txn *sdb__txn_new(sdb_db *db)
{
    sdb_txn *txn = sdb__mem_zalloc(db->allocator, 1, sizeof *txn);

    if (!txn) return NULL;
    txn->db = db;
    init_buffers(txn);
    return txn;
}

/* The link to the transaction that is reserved for a thread, or the end of its list. */
static sdb_txn **find_reserved_locked(struct txn_pool *pool, uintptr_t thread)
{
    sdb_txn **link = &pool->reserved[bloom_mix(thread) % RESERVED_TXN_LISTS];

    while (*link && (*link)->evicted.thread != thread) link = &(*link)->evicted.next;
    return link;
}

static sdb_txn *pop(sdb_txn **link)
{
    sdb_txn *txn = *link;

    if (txn) *link = txn->evicted.next;
    return txn;
}

static void push(sdb_txn **link, sdb_txn *txn)
{
    txn->evicted.next = *link;
    *link = txn;
}

/* Two threads may retire transactions in another order than that of their evictions. */
static void keep_locked(struct txn_pool *pool, sdb_txn *txn)
{
    sdb_txn **link = find_reserved_locked(pool, txn->evicted.thread);

    if (*link && (*link)->evicted.order > txn->evicted.order) {
        push(&pool->spare, txn);
        return;
    }
    if (*link) push(&pool->spare, pop(link));
    push(link, txn);
}

void sdb__txn_pool_retire(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    assert(txn_has_ended(txn));
    free_buffers(txn);
    init_buffers(txn);
    (void)pthread_mutex_lock(&db->snapshot_lock);
    keep_locked(&db->txns, txn);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

static sdb_txn *remove_idle_locked(struct txn_pool *pool, size_t index)
{
    sdb_txn *txn = pool->idle[index].txn;

    assert(index < pool->idle_count);
    pool->idle_count--;
    memmove(&pool->idle[index], &pool->idle[index + 1],
            (pool->idle_count - index) * sizeof *pool->idle);
    return txn;
}

sdb_txn *sdb__txn_pool_evict_locked(struct txn_pool *pool)
{
    pool->idle[0].txn->evicted =
        (struct evicted_txn){.thread = pool->idle[0].thread, .order = ++pool->evictions};
    return remove_idle_locked(pool, 0);
}

/* The index of the last idle transaction that a thread has ended, or SIZE_MAX. */
static size_t find_idle_locked(const struct txn_pool *pool, uintptr_t thread)
{
    for (size_t i = pool->idle_count; i > 0; i--)
        if (pool->idle[i - 1].thread == thread) return i - 1;
    return SIZE_MAX;
}

sdb_txn *sdb__txn_pool_search_locked(struct txn_pool *pool, uintptr_t thread)
{
    const size_t own = find_idle_locked(pool, thread);

    if (own != SIZE_MAX) return remove_idle_locked(pool, own);
    if (pool->idle_count == IDLE_TXNS_MAX && find_idle_locked(pool, pool->idle[0].thread) > 0)
        return remove_idle_locked(pool, 0);
    sdb_txn **reserved = find_reserved_locked(pool, thread);

    return pop(*reserved ? reserved : &pool->spare);
}

static void free_txn(sdb_txn *txn)
{
    free_buffers(txn);
    sdb__mem_free(txn->db->allocator, txn);
}

void sdb__txns_done(sdb_db *db)
{
    struct txn_pool *pool = &db->txns;

    while (pool->idle_count) free_txn(pool->idle[--pool->idle_count].txn);
    for (size_t i = 0; i < RESERVED_TXN_LISTS; i++)
        while (pool->reserved[i]) free_txn(pop(&pool->reserved[i]));
    while (pool->spare) free_txn(pop(&pool->spare));
}
