/* SPDX-License-Identifier: Apache-2.0 */
/*
 * radix_sort.h: a stable, parallel sort of row numbers by keys that are strings of bits.
 *
 * An item is 64 bits: the row number in the low ones, and a window of its key in the others. Items
 * are sorted by their most significant digits first. Those whose windows are equal get the next
 * window of their keys and are sorted again, so most rows never have their whole key made.
 * It needs 16 bytes a row while it runs.
 */
#ifndef SDB_ENGINE_BATCH_RADIX_SORT_H
#define SDB_ENGINE_BATCH_RADIX_SORT_H

#include <sdb/sync.h>
#include <stdbool.h>

#include "engine/base/mem.h"

/* How a row's key differs from that of the row before it. */
enum sort_break { BREAK_NONE, BREAK_PEERS, BREAK_PARTITION };

/* Some items, whose keys are equal before `position`. The unit of a position is up to the keys. */
struct radix_range {
    uint64_t *items;
    size_t count;
    uint64_t position;
};

struct radix_keys {
    const void *context;
    /* Moves r->position past what all the keys have in common. False: they are equal. */
    bool (*skip)(const void *context, struct radix_range *r, unsigned row_bits);
    /* Sets the windows that start at r.position, and returns the position after them. */
    uint64_t (*fill)(const void *context, struct radix_range r, unsigned row_bits);
    /* Starts to load what the window at `position` of one row's key is made of. */
    void (*prefetch)(const void *context, uint64_t row, uint64_t position);
    /* Keys that differ before these bit positions are in other partitions, or are not peers. */
    uint64_t partition_end, peers_end;
};

/*
 * Sets *out_rows to the numbers 0 to count - 1 in the order of their keys; the caller frees it.
 * `breaks` gets an enum sort_break for each position, and may be NULL, as may `threads`.
 */
SDB_MUST_USE sdb_status sdb__radix_sort(const sdb_allocator *a, sdb_workers *threads,
                                        const struct radix_keys *keys, uint32_t count,
                                        uint8_t *breaks, uint32_t **out_rows);

#endif
