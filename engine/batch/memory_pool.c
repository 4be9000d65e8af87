/* SPDX-License-Identifier: Apache-2.0 */
/* memory_pool.c: the blocks of a pool form a doubly linked list through their headers. */
#include "engine/batch/memory_pool.h"

struct pool_block {
    struct pool_block *next, **link; /* link: the pointer that leads here */
    size_t size;
    size_t unused; /* keeps the payload aligned to 16 bytes */
};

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
    block = sdb__mem_alloc(pool->parent, sizeof *block + size);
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
    sdb__mem_free(pool->parent, block);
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
        sdb__mem_free(pool->parent, block);
    }
    pool->blocks = NULL;
    pool->used_bytes = 0;
    (void)pthread_mutex_destroy(&pool->lock);
}
