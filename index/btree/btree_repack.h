/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_repack.h: filling the sparse pages of a tree in place, in small steps.
 *
 * Every step leaves a valid tree with the same contents, so readers, checkpoints and (between
 * steps) writers may go on. The position is kept as a key.
 */
#ifndef SDB_INDEX_BTREE_BTREE_REPACK_H
#define SDB_INDEX_BTREE_BTREE_REPACK_H

#include "engine/base/mem.h"
#include "index/btree/btree.h"

enum { REPACK_WINDOW = 32 }; /* pages that one step looks at */

enum repack_phase { REPACK_BEGIN_ROUND, REPACK_LEVEL, REPACK_FIND_LAYER };

/* Zero-initialize, and set `allocator`. */
struct btree_repack {
    const sdb_allocator *allocator;
    /* Pages that the next step needs. The caller may read them first, without holding its locks. */
    uint64_t wanted[REPACK_WINDOW];
    unsigned wanted_count;
    uint64_t changed_pages; /* that the steps have rewritten; the caller may reset it */

    enum repack_phase phase;
    unsigned depth, level, round;
    bool has_merged_inner, has_merged_leaves; /* in this round */
    bool has_layers;
    struct buffer path; /* a key that leads to the current layer */
    size_t position_size;
    uint8_t position[PAGE_SIZE_MOST / 16 + 1]; /* within that layer */
};

/*
 * Takes one step, which changes at most REPACK_WINDOW pages and their parent. No other thread may
 * change the tree meanwhile. Returns SDB_END after the last step.
 */
SDB_MUST_USE sdb_status sdb__btree_repack_step(const struct btree *tree, struct btree_repack *r);
void sdb__btree_repack_done(struct btree_repack *r);

#endif
