/* SPDX-License-Identifier: Apache-2.0 */
/* memory_pool.c: the blocks of a pool form a doubly linked list through their headers. */
#include "engine/batch/memory_pool.h"

struct pool_block {
    struct pool_block *next, **link; /* link: the pointer that leads here */
    size_t size;
    size_t unused; /* keeps the payload aligned to 16 bytes */
};

enum { SPARE_BLOCK_MIN = 8 << 10, SPARE_BLOCK_MAX = 128 << 10, SPARE_BYTES_MAX = 512 << 10 };

static bool may_be_spare(const struct memory_pool *pool, size_t size)
{
    return pool->spares && size >= SPARE_BLOCK_MIN && size <= SPARE_BLOCK_MAX;
}

static struct pool_block *take_memory(struct memory_pool *pool, size_t size)
{
    struct spare_blocks *spares = pool->spares;
    struct pool_block *block = NULL, **link;

    if (may_be_spare(pool, size)) {
        (void)pthread_mutex_lock(&spares->lock);
        for (link = &spares->first; *link && (*link)->size != size;) link = &(*link)->next;
        block = *link;
        if (block) *link = block->next;
        if (block) spares->bytes -= size;
        (void)pthread_mutex_unlock(&spares->lock);
    }
    return block ? block : sdb__mem_alloc(pool->parent, sizeof *block + size);
}

static void free_spares(struct spare_blocks *spares, const sdb_allocator *parent)
{
    for (struct pool_block *next; spares->first; spares->first = next) {
        next = spares->first->next;
        sdb__mem_free(parent, spares->first);
    }
    spares->bytes = 0;
}

static void return_memory(struct memory_pool *pool, struct pool_block *block)
{
    struct spare_blocks *spares = pool->spares;

    if (!may_be_spare(pool, block->size)) {
        sdb__mem_free(pool->parent, block);
        return;
    }
    (void)pthread_mutex_lock(&spares->lock);
    if (spares->bytes + block->size > SPARE_BYTES_MAX) free_spares(spares, pool->parent);
    block->next = spares->first;
    spares->first = block;
    spares->bytes += block->size;
    (void)pthread_mutex_unlock(&spares->lock);
}

void sdb__spare_blocks_release(struct spare_blocks *spares, const sdb_allocator *parent)
{
    (void)pthread_mutex_lock(&spares->lock);
    free_spares(spares, parent);
    (void)pthread_mutex_unlock(&spares->lock);
}

void sdb__spare_blocks_done(struct spare_blocks *spares, const sdb_allocator *parent)
{
    free_spares(spares, parent);
    (void)pthread_mutex_destroy(&spares->lock);
}

static bool reserve(struct memory_pool *pool, size_t size)
{
    bool fits;

    (void)pthread_mutex_lock(&pool->lock);
    fits = size <= pool->max_bytes && pool->used_bytes <= pool->max_bytes - size;
    if (fits)
        pool->used_bytes += size;
    else
        pool->was_exceeded = true;
    (void)pthread_mutex_unlock(&pool->lock);
    return fits;
}

static struct pool_block *new_block(struct memory_pool *pool, size_t size)
{
    struct pool_block *block;

    if (size > SIZE_MAX / 2 || !reserve(pool, size)) return NULL;
    block = take_memory(pool, size);
    (void)pthread_mutex_lock(&pool->lock);
    if (block) {
        *block = (struct pool_block){.next = pool->blocks, .link = &pool->blocks, .size = size};
        if (block->next) block->next->link = &block->next;
        pool->blocks = block;
    } else {
        pool->used_bytes -= size;
    }
    (void)pthread_mutex_unlock(&pool->lock);
    return block;
}

static void free_block(struct memory_pool *pool, struct pool_block *block)
{
    (void)pthread_mutex_lock(&pool->lock);
    *block->link = block->next;
    if (block->next) block->next->link = block->link;
    pool->used_bytes -= block->size;
    (void)pthread_mutex_unlock(&pool->lock);
    return_memory(pool, block);
}

static void *resize(void *context, void *memory, size_t size)
{
    struct pool_block *old = memory ? (struct pool_block *)memory - 1 : NULL;
    struct pool_block *block = size ? new_block(context, size) : NULL;

    if (size && !block) return NULL;
    if (old && block) memcpy(block + 1, memory, old->size < size ? old->size : size);
    if (old) free_block(context, old);
    return block ? block + 1 : NULL;
}

void sdb__memory_pool_init(struct memory_pool *pool, const sdb_allocator *parent,
                           uint64_t max_bytes)
{
    *pool = (struct memory_pool){.allocator = {resize, pool}, .parent = parent,
                                 .lock = PTHREAD_MUTEX_INITIALIZER, .max_bytes = max_bytes};
}

void sdb__memory_pool_done(struct memory_pool *pool)
{
    for (struct pool_block *block = pool->blocks, *next; block; block = next) {
        next = block->next;
        return_memory(pool, block);
    }
    pool->blocks = NULL;
    pool->used_bytes = 0;
    (void)pthread_mutex_destroy(&pool->lock);
}
