/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_erase.h: the B+tree's part of secure delete (index/kv/core/erasure.h).
 *
 * A deleted cell leaves its bytes in the page, and a deleted key may remain as a separator or as
 * the cell that leads to an empty layer.
 */
#ifndef SDB_INDEX_BTREE_BTREE_ERASE_H
#define SDB_INDEX_BTREE_BTREE_ERASE_H

#include "engine/base/mem.h"
#include "index/btree/btree.h"

/* Copies a node with its unused bytes zeroed. This is pager_options.scrub. */
void sdb__node_scrub(const uint8_t *data, uint32_t page_size, uint8_t *to);

/* The keys from `lower` to *upper, inclusive. `upper` is NULL for no bound. */
struct btree_span {
    struct bytes lower;
    const struct bytes *upper;
};

/* A walk over the leaves of a span. Set the first three fields, and zero the others. */
struct btree_erasure {
    const sdb_allocator *allocator;
    struct btree_span span;
    bool checks_pages; /* also rewrites pages and extents that have data in their unused bytes */
    bool has_changed;  /* the tree may have */
    bool is_torn;      /* a failure has left pages unreferenced, so the tree must not be stored */
    bool has_begun;
    struct buffer position; /* in the top layer */
    struct buffer path;     /* the prefixes of the layers that have been entered */
};

/*
 * Removes the remains of deleted keys from the next leaf, or the next layer below it. No key or
 * value changes. Other threads may change the tree only between steps. SDB_END: the walk is over.
 */
SDB_MUST_USE sdb_status sdb__btree_erase_step(const struct btree *tree, struct btree_erasure *e);
void sdb__btree_erase_done(struct btree_erasure *e);

#endif
