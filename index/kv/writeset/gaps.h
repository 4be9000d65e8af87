/* SPDX-License-Identifier: Apache-2.0 */
/*
 * gaps.h: a cache of key ranges that are known to hold no visible entry.
 *
 * A *dead* entry is one that a reader must pass but does not return: a tombstone, an expired
 * value, or a key that is newer than its snapshot. A reader that has passed a run of dead entries
 * records the run as a *gap*, and later readers jump over it with one seek. So taking the first
 * item of a queue costs the same however many items were deleted before it.
 *
 * The owner of a set defines "visible", and removes every key that may become visible. A set is
 * only a cache: it forgets gaps when it runs out of memory or reaches GAPS_BYTES_MAX, so no call
 * that changes it fails. A NULL pointer is an empty set. One thread at a time.
 */
#ifndef SDB_INDEX_KV_WRITESET_GAPS_H
#define SDB_INDEX_KV_WRITESET_GAPS_H

#include "engine/base/mem.h"
#include "engine/platform/tunable.h"
#include "index/btree/node.h"

#define GAPS_BYTES_MAX TUNABLE("gaps_bytes_max", 4 << 20, 512)

struct gaps;

/* The keys >= lower and < upper. */
struct gap {
    struct bytes lower, upper;
    uint64_t expiry; /* the latest expiry of a value in it, or 0; empty only from that time on */
};

/* Adds a gap and joins it with those that it overlaps or touches. */
void sdb__gaps_add(struct gaps **gaps, const sdb_allocator *allocator, uint32_t keyspace,
                   struct gap gap);
/* The gap that contains a key, or NULL. Borrowed until the set changes. */
const struct gap *sdb__gaps_find(const struct gaps *gaps, uint32_t keyspace, struct bytes key);
void sdb__gaps_remove_key(struct gaps **gaps, uint32_t keyspace, struct bytes key);
/* Removes the keys >= lower and < *upper (NULL: to the end of the keyspace). */
void sdb__gaps_remove_range(struct gaps **gaps, uint32_t keyspace, struct bytes lower,
                            const struct bytes *upper);
void sdb__gaps_clear(struct gaps **gaps);

/* The run of dead entries that one move of a reader has passed so far. Zero-initialize. */
struct dead_run {
    struct buffer lower, upper;
    uint64_t expiry;
    unsigned steps; /* calls of sdb__dead_run_pass; set it to 0 to start another run */
};

/* Extends a run to include a dead key. */
SDB_MUST_USE sdb_status sdb__dead_run_pass(struct dead_run *run, const sdb_allocator *allocator,
                                           struct bytes key, bool backward);
/* Extends a run to the far end of a gap that contains its last key. */
SDB_MUST_USE sdb_status sdb__dead_run_jump(struct dead_run *run, const sdb_allocator *allocator,
                                           const struct gap *gap, bool backward);
void sdb__dead_run_done(struct dead_run *run, const sdb_allocator *allocator);

static inline struct gap dead_run_gap(const struct dead_run *run)
{
    return (struct gap){{run->lower.data, run->lower.size}, {run->upper.data, run->upper.size},
                        run->expiry};
}

#endif
