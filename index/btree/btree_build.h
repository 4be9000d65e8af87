/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_build.h: a tree made out of entries that come in the order of their keys.
 *
 * Zero-initialise but for the first three members; add entries, end: then the same struct may make
 * the next tree. The pages are the bulk's, and a tree once it is adopted (engine/pager/bulk.h).
 * They are as full as they can be, and stand in the file in the order of their keys.
 *
 * Threads: one. Nothing is latched.
 */
#ifndef SDB_INDEX_BTREE_BTREE_BUILD_H
#define SDB_INDEX_BTREE_BTREE_BUILD_H

#include "engine/base/mem.h"
#include "engine/pager/bulk.h"
#include "index/btree/btree.h"

struct btree_build {
    const sdb_allocator *allocator;
    struct bulk *bulk;
    uint32_t id;                /* the tree's */
    struct build_layer *layers; /* the tree, and those of long keys that are open below it */
    size_t made, capacity;      /* of them, that have memory */
    size_t open;                /* of these, that are being made; 0: no entry has come */
    struct buffer last;         /* the last key */
    bool leads_on;              /* there was an extent, or a layer */
};

/*
 * Adds an entry whose key is greater than the last. `kind` and `payload` as a leaf has them
 * (node.h), but never a layer; the key and they have to fit one (sdb__btree_is_inline).
 */
SDB_MUST_USE sdb_status sdb__btree_build_add(struct btree_build *b, struct bytes key,
                                             enum node_kind kind, struct bytes payload);
/* Makes what there is no page for yet, and the root. */
SDB_MUST_USE sdb_status sdb__btree_build_end(struct btree_build *b, struct btree *out_tree);
/*
 * Finishes the bulk load, adds its pages to the page map, and copies its root into `target`, which
 * must be an empty B+tree that no other thread uses.
 */
SDB_MUST_USE sdb_status sdb__btree_build_into(struct btree_build *b, const struct btree *target);
/* Frees memory. */
void sdb__btree_build_done(struct btree_build *b);

#endif
