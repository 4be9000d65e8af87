/* SPDX-License-Identifier: Apache-2.0 */
/* btree_footprint.h: counts the pages that a set of changes can make dirty, without making them. */
#ifndef SDB_INDEX_BTREE_BTREE_FOOTPRINT_H
#define SDB_INDEX_BTREE_BTREE_FOOTPRINT_H

#include <sdb/table.h>

#include "engine/base/mem.h"
#include "index/btree/btree.h"

enum footprint_change {
    FOOTPRINT_PUT,
    FOOTPRINT_REPLACE, /* a put that needs no more room if the key is there */
    FOOTPRINT_EDIT,    /* a put whose size is only estimated */
    FOOTPRINT_DELETE
};

/* The caller sets `allocator`, and zeroes the rest. It takes about 100 bytes for each page. */
struct btree_footprint {
    const sdb_allocator *allocator;
    sdb_table *pages, *trees; /* by id */
    struct arena arena;
    uint64_t layer_pages;
    uint64_t deleted_keys; /* that a tree has */
    uint64_t freed_bytes;  /* of the keys and values that are deleted or replaced */
};

struct footprint_bytes {
    uint64_t rewritten, added;
};

/*
 * Reads the path to `key`. The tree must not change until the last call. Its root is PAGE_NONE if
 * it does not exist yet. The changes must later be made in this order, or in that of their keys.
 */
SDB_MUST_USE sdb_status sdb__btree_footprint_add(struct btree_footprint *footprint,
                                                 const struct btree *tree, struct bytes key,
                                                 enum footprint_change change,
                                                 size_t payload_bytes);
/* Notes that a range of keys is deleted, so that later puts may not find them. Counts no pages. */
SDB_MUST_USE sdb_status sdb__btree_footprint_cut(struct btree_footprint *footprint,
                                                 const struct btree *tree, bool is_whole);
/* Of the pages that stay dirty. */
struct footprint_bytes sdb__btree_footprint_bytes(const struct btree_footprint *footprint,
                                                  uint32_t page_size);
void sdb__btree_footprint_done(struct btree_footprint *footprint);

#endif
