/* SPDX-License-Identifier: Apache-2.0 */
/*
 * write_bounds.h: an upper bound on the keys that a transaction has written.
 *
 * Work in key order reads only above its own writes, and so needs no index of them. A bound is the
 * largest 16-byte key prefix in a group of keyspaces. Rollbacks and spills do not lower it.
 */
#ifndef SDB_INDEX_KV_WRITE_BOUNDS_H
#define SDB_INDEX_KV_WRITE_BOUNDS_H

#include "index/btree/node.h"

enum { BOUND_GROUPS = 8 };

/* Padded with zeros, so a larger prefix implies a larger key. */
struct key_prefix {
    uint64_t high, low;
};

struct write_bounds {
    unsigned used; /* a bit for each group that has a bound */
    struct key_prefix largest[BOUND_GROUPS];
};

/* True if the key is certainly above all that were added for its keyspace. */
static inline bool write_bounds_exclude(const struct write_bounds *bounds, uint32_t keyspace,
                                        struct bytes key)
{
    const struct key_prefix *largest = &bounds->largest[keyspace % BOUND_GROUPS];
    uint64_t high;

    if (!(bounds->used >> keyspace % BOUND_GROUPS & 1)) return true;
    high = node_word(key);
    return high != largest->high ? high > largest->high
                                 : node_word_behind(key, sizeof high) > largest->low;
}

/* Returns true if the key was above the bound, and so is a new one. */
static inline bool write_bounds_add(struct write_bounds *bounds, uint32_t keyspace,
                                    struct bytes key)
{
    if (!write_bounds_exclude(bounds, keyspace, key)) return false;
    bounds->used |= 1u << keyspace % BOUND_GROUPS;
    bounds->largest[keyspace % BOUND_GROUPS] =
        (struct key_prefix){node_word(key), node_word_behind(key, sizeof(uint64_t))};
    return true;
}

#endif
