/* SPDX-License-Identifier: Apache-2.0 */
/* btree_clone.h: copies a tree page by page into another pager with the same page size. */
#ifndef SDB_INDEX_BTREE_BTREE_CLONE_H
#define SDB_INDEX_BTREE_BTREE_CLONE_H

#include "engine/base/mem.h"
#include "engine/pager/bulk.h"
#include "index/btree/btree.h"

/* Zero-initialize, and set the first three members. One thread uses it. */
struct btree_clone {
    const sdb_allocator *allocator;
    const struct btree *source, *target; /* the target is empty, and no other thread changes it */
    /* Optional. Called before each page or extent is read. Any status but SDB_OK ends the copy. */
    sdb_status (*poll)(struct btree_clone *clone, uint64_t bytes);
    struct packing value_packing;        /* optional: of the target's large values */
    struct bulk bulk;                    /* all pages but the root, and the extents */
    struct buffer root, value;
    uint64_t pages_left; /* bounds the work on a damaged tree */
    bool has_remains;    /* a separator or an empty layer may show a deleted key (btree_erase.h) */
};

/*
 * Writes the copy to free blocks. Others may change the source meanwhile. The result is then still
 * a sound tree, but the caller must find out whether its entries are the ones that it wants.
 * SDB_END: the source changed its shape, is damaged, or has values that expire.
 */
SDB_MUST_USE sdb_status sdb__btree_clone_write(struct btree_clone *clone);
/* Makes the copy the target's content. A failure changes nothing. Not at the instant of a cut. */
SDB_MUST_USE sdb_status sdb__btree_clone_install(struct btree_clone *clone);
/* Frees the memory, and the blocks of a copy that was not installed. */
void sdb__btree_clone_done(struct btree_clone *clone);

#endif
