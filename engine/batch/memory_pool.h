/* SPDX-License-Identifier: Apache-2.0 */
/*
 * memory_pool.h: an allocator with a limit, whose blocks can all be freed at once.
 *
 * Several threads may allocate from one pool. Each block costs a header and a short lock, so small
 * objects belong in an arena on top of the pool.
 */
#ifndef SDB_ENGINE_BATCH_MEMORY_POOL_H
#define SDB_ENGINE_BATCH_MEMORY_POOL_H

#include <pthread.h>
#include <stdbool.h>

#include "engine/base/mem.h"

/*
 * Buffers that pools have freed, up to 512 KiB, for later pools with the same parent. Otherwise
 * malloc may return them to the system after each run of a small operator.
 */
struct spare_blocks {
    pthread_mutex_t lock;
    struct pool_block *first; /* the last that was freed */
    size_t bytes;
};

#define SPARE_BLOCKS_INIT ((struct spare_blocks){.lock = PTHREAD_MUTEX_INITIALIZER})

/* It must not move. Its fields may be read and set while no other thread uses it. */
struct memory_pool {
    sdb_allocator allocator; /* fails like any allocator when the limit would be exceeded */
    const sdb_allocator *parent;
    struct spare_blocks *spares; /* may be NULL */
    pthread_mutex_t lock;
    struct pool_block *blocks;
    uint64_t used_bytes, max_bytes;
    bool was_exceeded; /* an allocation failed because of the limit */
};

void sdb__memory_pool_init(struct memory_pool *pool, const sdb_allocator *parent,
                           uint64_t max_bytes);
/* Frees every block that is still allocated. */
void sdb__memory_pool_done(struct memory_pool *pool);
void sdb__spare_blocks_done(struct spare_blocks *spares, const sdb_allocator *parent);
/* Frees the blocks, but leaves `spares` usable. */
void sdb__spare_blocks_release(struct spare_blocks *spares, const sdb_allocator *parent);

#endif
