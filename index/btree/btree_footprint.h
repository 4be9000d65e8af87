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
    FOOTPRINT_DELETE
};

/* The caller sets `allocator`, and zeroes the rest. It takes about 64 bytes for each page. */
struct btree_footprint {
    const sdb_allocator *allocator;
    sdb_table *pages; /* by id */
    struct arena arena;
    uint64_t layer_pages;
};

struct footprint_pages {
    uint64_t rewritten, added;
};

/* Reads the path to `key`. The tree must not change until the last call. */
SDB_MUST_USE sdb_status sdb__btree_footprint_add(struct btree_footprint *footprint,
                                                 const struct btree *tree, struct bytes key,
                                                 enum footprint_change change, size_t cell_bytes);
/* The pages that stay dirty, with at most one split of each. More need room for their cells. */
struct footprint_pages sdb__btree_footprint_pages(const struct btree_footprint *footprint);
void sdb__btree_footprint_done(struct btree_footprint *footprint);

#endif
