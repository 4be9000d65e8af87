/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/output_queue.h"

#include "engine/net/net_backend.h"

enum {
    SMALL_CHUNK = 4096 - 64, /* the first chunk of a queue; with its header it fits in a page */
    LARGE_CHUNK = 32 * 1024,
    MAX_CACHED_SMALL = 512,
    MAX_CACHED_LARGE = 128,
    MIN_SHARED_BLOB = 1024 /* below this, a copy is cheaper than a chunk of its own */
};

struct net_blob *sdb__blob_new(struct net_loop *loop, size_t size)
{
    struct net_blob *blob;

    if (size > SIZE_MAX / 2) return NULL;
    blob = sdb__mem_alloc(loop->allocator, sizeof *blob + size);
    if (!blob) return NULL;
    blob->references = 1;
    blob->size = size;
    return blob;
}

void sdb__blob_release(struct net_loop *loop, struct net_blob *blob)
{
    if (blob && --blob->references == 0) sdb__mem_free(loop->allocator, blob);
}

/* Without a cache, malloc trims its heap after each turn, and the next one faults it in. */
static bool is_cached_size(size_t capacity)
{
    return capacity == SMALL_CHUNK || capacity == LARGE_CHUNK;
}

static struct chunk_cache *cache_for(struct net_loop *loop, size_t capacity)
{
    return capacity == SMALL_CHUNK ? &loop->small_chunks : &loop->large_chunks;
}

static struct net_chunk *add_chunk(struct net_loop *loop, struct net_queue *queue, size_t capacity)
{
    struct chunk_cache *cache = cache_for(loop, capacity);
    struct net_chunk *chunk = is_cached_size(capacity) ? cache->first : NULL;

    if (chunk) {
        cache->first = chunk->next;
        cache->count--;
    } else {
        if (capacity > SIZE_MAX / 2) return NULL;
        chunk = sdb__mem_alloc(loop->allocator, sizeof *chunk + capacity);
        if (!chunk) return NULL;
    }
    *chunk = (struct net_chunk){.capacity = capacity};
    if (queue->tail)
        queue->tail->next = chunk;
    else
        queue->head = chunk;
    queue->tail = chunk;
    return chunk;
}

static void release_chunk(struct net_loop *loop, struct net_chunk *chunk)
{
    struct chunk_cache *cache = cache_for(loop, chunk->capacity);
    const size_t max = chunk->capacity == SMALL_CHUNK ? MAX_CACHED_SMALL : MAX_CACHED_LARGE;

    if (chunk->blob) {
        sdb__blob_release(loop, chunk->blob);
    } else if (is_cached_size(chunk->capacity) && cache->count < max) {
        chunk->next = cache->first;
        cache->first = chunk;
        cache->count++;
        return;
    }
    sdb__mem_free(loop->allocator, chunk);
}

uint8_t *sdb__output_reserve(struct net_loop *loop, struct net_queue *queue, size_t size)
{
    struct net_chunk *chunk = queue->tail;

    if (!chunk || chunk->blob || chunk->capacity - chunk->end < size) {
        const bool is_large = (chunk && !chunk->blob) || size >= LARGE_CHUNK / 2;
        const size_t capacity = is_large ? LARGE_CHUNK : SMALL_CHUNK;

        chunk = add_chunk(loop, queue, size > capacity ? size : capacity);
        if (!chunk) return NULL;
    }
    return chunk->bytes + chunk->end;
}

bool sdb__output_append(struct net_loop *loop, struct net_queue *queue, const void *data,
                        size_t size)
{
    const struct net_chunk *tail = queue->tail;
    size_t room = tail ? tail->capacity - tail->end : 0;

    if (room && room < size) {
        memcpy(queue->tail->bytes + tail->end, data, room);
        output_commit(queue, room);
        data = (const uint8_t *)data + room;
        size -= room;
    }
    while (size) {
        const size_t piece = size > NET_HIGH_WATER ? size : min_size(size, LARGE_CHUNK);
        uint8_t *to = sdb__output_reserve(loop, queue, piece);

        if (!to) return false;
        memcpy(to, data, piece);
        output_commit(queue, piece);
        data = (const uint8_t *)data + piece;
        size -= piece;
    }
    return true;
}

bool sdb__output_append_blob(struct net_loop *loop, struct net_queue *queue, struct net_blob *blob)
{
    struct net_chunk *chunk;

    if (blob->size < MIN_SHARED_BLOB)
        return sdb__output_append(loop, queue, blob->data, blob->size);
    chunk = add_chunk(loop, queue, 0);
    if (!chunk) return false;
    blob->references++;
    chunk->blob = blob;
    chunk->capacity = blob->size;
    output_commit(queue, blob->size);
    return true;
}

static uint8_t *first_byte(struct net_chunk *chunk)
{
    return (chunk->blob ? chunk->blob->data : chunk->bytes) + chunk->start;
}

size_t sdb__output_gather(const struct net_queue *queue, struct iovec *out_parts, size_t max)
{
    size_t count = 0;

    for (struct net_chunk *chunk = queue->head; chunk && count < max; chunk = chunk->next)
        if (chunk->end > chunk->start)
            out_parts[count++] = (struct iovec){first_byte(chunk), chunk->end - chunk->start};
    return count;
}

size_t sdb__output_peek(const struct net_queue *queue, uint8_t *out, size_t max)
{
    size_t copied = 0;

    for (struct net_chunk *chunk = queue->head; chunk && copied < max; chunk = chunk->next) {
        size_t size = min_size(chunk->end - chunk->start, max - copied);

        memcpy(out + copied, first_byte(chunk), size);
        copied += size;
    }
    return copied;
}

void sdb__output_consume(struct net_loop *loop, struct net_queue *queue, size_t size)
{
    struct net_chunk *chunk;

    queue->size -= size;
    while ((chunk = queue->head) && chunk->end - chunk->start <= size) {
        size -= chunk->end - chunk->start;
        queue->head = chunk->next;
        release_chunk(loop, chunk);
    }
    if (chunk)
        chunk->start += size;
    else
        queue->tail = NULL;
}

static void free_cache(const struct net_loop *loop, struct chunk_cache *cache)
{
    while (cache->first) {
        struct net_chunk *chunk = cache->first;

        cache->first = chunk->next;
        sdb__mem_free(loop->allocator, chunk);
    }
    cache->count = 0;
}

void sdb__output_free_cache(struct net_loop *loop)
{
    free_cache(loop, &loop->small_chunks);
    free_cache(loop, &loop->large_chunks);
}
