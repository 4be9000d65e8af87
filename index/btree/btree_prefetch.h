/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_prefetch.h: group prefetching for writes to scattered keys.
 *
 * One write waits for memory twice in its leaf: for the slots, then for the cell. Finding the
 * leaves of several keys first overlaps those waits (Chen et al., ICDE 2004).
 */
#ifndef SDB_INDEX_BTREE_BTREE_PREFETCH_H
#define SDB_INDEX_BTREE_BTREE_PREFETCH_H

#include "index/btree/btree.h"

/* The leaf of a key, for as long as the parent is unchanged. */
struct btree_hint {
    struct bytes key;
    struct optimistic parent, leaf; /* leaf.id is PAGE_NONE if it is unknown */
};

/* Completes hints that have their keys. Returns how often the leaf changes between them. */
unsigned sdb__btree_prefetch(const struct btree *tree, struct btree_hint *hints, unsigned count);

/* Moves a run to the hint's leaf, if the hint is still valid. That leaf may be clean. */
void sdb__btree_run_move(const struct btree *tree, const struct btree_hint *hint,
                         struct btree_run *run);

#endif
