/* SPDX-License-Identifier: Apache-2.0 */
/*
 * output_queue.h: the bytes that a stream has yet to send, as a list of chunks.
 *
 * Queued bytes never move, so the kernel may read them while more are appended. An empty queue owns
 * no memory: its chunks return to a cache in the loop.
 */
#ifndef SDB_ENGINE_NET_OUTPUT_QUEUE_H
#define SDB_ENGINE_NET_OUTPUT_QUEUE_H

#include <sys/uio.h>

#include "engine/net/loop.h"

struct net_chunk {
    struct net_chunk *next;
    struct net_blob *blob; /* holds the bytes instead of `bytes`, or NULL */
    size_t start, end, capacity;
    uint8_t bytes[];
};

struct net_queue {
    struct net_chunk *head, *tail;
    size_t size;
};

/* Returns contiguous room at the end, or NULL without memory. */
uint8_t *sdb__output_reserve(struct net_loop *loop, struct net_queue *queue, size_t size);

static inline void output_commit(struct net_queue *queue, size_t used)
{
    queue->tail->end += used;
    queue->size += used;
}

/* Both return false without memory. */
bool sdb__output_append(struct net_loop *loop, struct net_queue *queue, const void *data,
                        size_t size);
bool sdb__output_append_blob(struct net_loop *loop, struct net_queue *queue, struct net_blob *blob);

/* Describes the first bytes in at most `max` parts, and returns their number. */
size_t sdb__output_gather(const struct net_queue *queue, struct iovec *out_parts, size_t max);
/* Copies the first bytes, at most `max`, and returns their number. */
size_t sdb__output_peek(const struct net_queue *queue, uint8_t *out, size_t max);
void sdb__output_consume(struct net_loop *loop, struct net_queue *queue, size_t size);

void sdb__output_free_cache(struct net_loop *loop);

#endif
