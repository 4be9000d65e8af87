/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_stalls.c: one limit on the memory of all accepted streams whose peers have stopped reading.
 *
 * Back-pressure bounds each stream, but not their sum. A stream is *stalled* from the time that its
 * peer has accepted no queued output for STALL_NS, until it accepts some. Stalled streams are
 * listed in the order in which they stalled, and the first ones fail when the limit is exceeded.
 * The last one stays, because the limit on its own reply may be higher.
 */
#include <assert.h>

#include "engine/net/net_backend.h"

/* A full stream also holds what its producer has prepared, such as a block of an object. */
enum { FULL_STREAM_BYTES = 1536 * 1024 };

void sdb__loop_limit_stalls(struct net_loop *loop, uint64_t max_bytes)
{
    loop->stalls.max_bytes = max_bytes;
}

struct net_stall_stats sdb__loop_stall_stats(const struct net_loop *loop)
{
    return loop->stalls.stats;
}

void sdb__stall_end(struct net_stream *stream)
{
    struct net_stall_stats *stats = &stream->loop->stalls.stats;

    assert(stream->stalled_bytes && stream->stalled_bytes <= stats->bytes);
    stats->bytes -= stream->stalled_bytes;
    stream->stalled_bytes = 0;
    link_remove(&stream->stall_link);
}

void sdb__stall_count(struct net_stream *stream)
{
    struct net_stalls *stalls = &stream->loop->stalls;
    size_t bytes = sdb__stream_queued(stream);

    if (!stalls->max_bytes || stream->is_outgoing || stream->state >= STREAM_FINISHED || !bytes)
        return;
    if (stream->is_full && bytes < FULL_STREAM_BYTES) bytes = FULL_STREAM_BYTES;
    if (!stream->stalled_bytes) link_append(&stalls->streams, &stream->stall_link);
    stalls->stats.bytes = stalls->stats.bytes - stream->stalled_bytes + bytes;
    stream->stalled_bytes = bytes;
    while (stalls->stats.bytes > stalls->max_bytes &&
           stalls->streams.next != stalls->streams.previous) {
        struct net_stream *first =
            CONTAINER_OF(stalls->streams.next, struct net_stream, stall_link);

        stalls->stats.failed_streams++;
        sdb__stream_fail(first, SDB_LIMIT, "too much output is stalled; disconnected", NULL);
        assert(!first->stalled_bytes);
    }
}
