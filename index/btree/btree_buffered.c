/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_buffered.c: the format of buffered puts, and how they are applied to a leaf.
 *
 * A put is: key size u16, value size u16, key, value. It is charged as a new cell without prefix
 * compression, so applying it never splits the leaf. A leaf with a large value takes no buffered
 * puts, because replacing that value would have to free its extent.
 */
#include "index/btree/btree_buffered.h"

#include <assert.h>

#include "engine/base/mutant.h"
#include "index/btree/btree_inner.h"

enum { PUT_HEADER = 4 };

static size_t leaf_capacity(uint8_t *page, uint32_t page_size)
{
    const struct node leaf = {page, page_size};

    if (node_level(leaf)) return 0;
    for (unsigned i = 0; i < node_count(leaf); i++) {
        enum node_kind kind;
        struct bytes payload = node_payload(leaf, i, &kind);

        (void)node_take_expiry(&kind, &payload);
        if (kind == NODE_EXTENT && !MUTANT(buffered_put_replaces_extent)) return 0;
    }
    /* Only the contiguous room: a reader should not have to compact a page. */
    return get_u32(page + 4) - NODE_HEADER - (size_t)node_count(leaf) * NODE_SLOT;
}

static void apply_put(uint8_t *page, uint32_t page_size, const uint8_t *put)
{
    const struct node leaf = {page, page_size};
    const struct bytes key = {put + PUT_HEADER, get_u16(put)};
    const struct bytes value = {key.data + key.size, get_u16(put + 2)};
    bool found;
    const unsigned slot = sdb__node_search(leaf, key, &found);

    assert(node_level(leaf) == 0 && sdb__btree_holds(leaf, key, false));
    if (found)
        sdb__node_replace(leaf, slot, NODE_INLINE, value);
    else
        sdb__node_insert(leaf, slot, key, NODE_INLINE, value);
}

void sdb__btree_prepare_buffer(struct pager *pager, uint64_t bytes)
{
    static const struct change_format format = {leaf_capacity, apply_put};

    sdb__change_buffer_prepare(pager, &format, bytes);
}

/* The most that a put can take in its leaf, or 0 if it is too large to be buffered. */
static size_t put_cost(const struct pager *pager, struct bytes key, struct bytes value)
{
    const uint32_t page_size = sdb__pager_page_size(pager);
    const size_t cost = NODE_SLOT + key.size + NODE_VALUE_HEAD + value.size;

    if (cost > CHANGE_MAX || key.size > btree_key_most(page_size) ||
        !sdb__btree_is_inline(page_size, key.size, value.size))
        return 0;
    return cost;
}

bool sdb__btree_would_buffer(struct pager *pager, struct change_plan *plan, uint64_t missing,
                             struct bytes key, struct bytes value)
{
    const size_t cost = put_cost(pager, key, value);

    return cost && sdb__change_buffer_plan(pager, plan, missing, cost);
}

bool sdb__btree_put_buffered(const struct btree *tree, struct bytes key, struct bytes value,
                             struct btree_run *run)
{
    const size_t cost = put_cost(tree->pager, key, value);
    const size_t size = PUT_HEADER + key.size + value.size;
    uint8_t put[CHANGE_MAX];
    uint64_t missing;

    if (!cost || (run->tree == tree && sdb__btree_holds(node_of(tree, &run->leaf), key, false)))
        return false;
    sdb__btree_run_end(run);
    missing = sdb__btree_missing(tree, key, false);
    if (missing == PAGE_NONE) return false;
    assert(size <= sizeof put);
    put_u16(put, (uint16_t)key.size);
    put_u16(put + 2, (uint16_t)value.size);
    if (key.size) memcpy(put + PUT_HEADER, key.data, key.size);
    if (value.size) memcpy(put + PUT_HEADER + key.size, value.data, value.size);
    return sdb__change_buffer_add(tree->pager, missing, put, size, cost);
}
