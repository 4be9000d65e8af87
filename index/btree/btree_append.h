/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_append.h: adding ascending keys to the last leaf of a tree, without a search or a visitor.
 *
 * The leaf is latched by a run (btree.h) whose last change was a put, so it is already dirty. An
 * append that is refused has changed nothing; the caller then puts the key in the ordinary way.
 */
#ifndef SDB_INDEX_BTREE_BTREE_APPEND_H
#define SDB_INDEX_BTREE_BTREE_APPEND_H

#include "index/btree/btree.h"

struct btree_appender {
    struct node leaf;
    struct bytes last; /* its greatest key; the last leaf has no prefix */
    size_t cell_max;   /* of key and value together: both are then short enough for a leaf */
    size_t key_max;
};

/* Returns false unless the run holds the last leaf of this tree. Valid until the run goes on. */
static inline bool btree_append_begin(const struct btree *tree, const struct btree_run *run,
                                      struct btree_appender *out)
{
    struct node leaf = {run->leaf.data, 0};

    if (run->tree != tree || !node_is_last(leaf) || !node_count(leaf)) return false;
    leaf.size = sdb__pager_page_size(tree->pager);
    *out = (struct btree_appender){leaf, node_suffix(leaf, node_count(leaf) - 1),
                                   leaf.size / 4 - 1, btree_key_most(leaf.size)};
    return true;
}

/* Adds a cell with an inline value after all others, if there is room. */
static inline bool leaf_append(struct node leaf, struct bytes suffix, struct bytes value)
{
    const unsigned count = node_count(leaf);
    const size_t size = suffix.size + NODE_VALUE_HEAD + value.size, heap = get_u32(leaf.data + 4);
    const size_t slot = NODE_HEADER + (size_t)count * NODE_SLOT;
    uint8_t *cell;

    if (slot + NODE_SLOT + size > heap) return false;
    cell = leaf.data + heap - size;
    memcpy(cell, suffix.data, suffix.size);
    put_u16(cell + suffix.size, (uint16_t)value.size);
    if (value.size) memcpy(cell + suffix.size + NODE_VALUE_HEAD, value.data, value.size);
    put_u32(leaf.data + slot, node_head(suffix));
    put_u16(leaf.data + slot + 4, (uint16_t)(heap - size));
    put_u16(leaf.data + slot + 6, (uint16_t)suffix.size);
    put_u16(leaf.data + 2, (uint16_t)(count + 1));
    put_u32(leaf.data + 4, (uint32_t)(heap - size));
    return true;
}

/* Whether an entry fits into one cell, and its key is greater than a->last. */
static inline bool btree_may_append(const struct btree_appender *a, struct bytes key,
                                    struct bytes value)
{
    return key.size <= a->key_max && key.size + value.size <= a->cell_max &&
           compare_keys(key, a->last) > 0;
}

/* Adds an inline value without an expiry, if its key is the greatest and there is room. */
static inline bool btree_append(struct btree_appender *a, struct bytes key, struct bytes value)
{
    if (!btree_may_append(a, key, value) || !leaf_append(a->leaf, key, value)) return false;
    a->last = key;
    return true;
}

/*
 * True if a put of the key, with a payload of at most `payload_bytes`, would change only the leaf
 * that tree->last_leaf remembers, and read no other page. No other thread may change the tree.
 */
bool sdb__btree_last_leaf_takes(const struct btree *tree, struct bytes key, size_t payload_bytes);

struct btree_entry {
    struct bytes key, value;
};

/*
 * Adds as many of the entries as complete whole leaves, perhaps none, and never all. Each must pass
 * btree_may_append after the one before it. The caller holds no latch, and no other thread changes
 * the tree. The last leaf may be left empty, ready for the next entry.
 */
SDB_MUST_USE sdb_status sdb__btree_append_leaves(const struct btree *tree,
                                                 const struct btree_entry *entries, size_t count,
                                                 size_t *out_added);

#endif
