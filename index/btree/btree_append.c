/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_append.c: bulk loading of whole leaves at the right edge of a tree.
 *
 * The last leaf has no upper fence, and so no key prefix. Filled one key at a time, it is rebuilt
 * when it splits, and again when btree_shift.c fills the room that its prefix has freed. With the
 * coming keys known, the fence is chosen first, and each cell is written once.
 *
 * Invariants: I1 a leaf changes only after all pages of that step are dirty or allocated.
 * Costs: one descent a call. The parent stays latched, and a full parent ends the call.
 */
#include "index/btree/btree_append.h"

#include <assert.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/btree/btree_inner.h"

/* How the last leaf is completed. */
struct leaf_plan {
    size_t added;
    struct bytes upper;
};

/* False if the leaf has no room for a fence, or if the entries end before it is full. */
static bool plan_leaf(struct node leaf, const struct btree_entry *entries, size_t count,
                      struct leaf_plan *out)
{
    const struct bytes lower = node_lower(leaf);
    const unsigned cells = node_count(leaf);
    struct bytes last = cells ? node_suffix(leaf, cells - 1) : lower, before_fence = last;
    size_t bytes = leaf.size - sdb__node_room(leaf), i;

    for (i = 0; i < count; i++) { /* Can the fence be before entry i? */
        const struct bytes key = entries[i].key;

        if (bytes + key.size > leaf.size) {
            const struct bytes upper = {key.data, separator_size(last, key)};
            const size_t fence = MUTANT(appended_fence_takes_no_room) ? 0 : upper.size;

            if (bytes + fence - (cells + i) * common_size(lower, upper) > leaf.size) break;
        }
        bytes += NODE_SLOT + key.size + NODE_VALUE_HEAD + entries[i].value.size;
        before_fence = last;
        last = key;
    }
    if (i == 0 || i == count) return false;
    *out = (struct leaf_plan){i - 1, {last.data, separator_size(before_fence, last)}};
    assert(cells + out->added > 0);
    return true;
}

/* Prefetches a page at `ahead` as the leaf fills. That address need not be valid. */
static __attribute__((noinline)) void fill_leaf(struct node leaf, const struct btree_entry *entries,
                                                const struct leaf_plan *plan, const uint8_t *ahead,
                                                uint8_t *memory)
{
    enum { LINE = 64 };
    const struct node old = {memory, leaf.size};
    const size_t heap = get_u32(leaf.data + 4);
    size_t prefix, gap, fetched = 0;
    bool fits;

    memcpy(memory, leaf.data, NODE_HEADER + (size_t)node_count(leaf) * NODE_SLOT);
    memcpy(memory + heap, leaf.data + heap, leaf.size - heap);
    memset(leaf.data, 0, NODE_HEADER);
    sdb__node_init_zeroed(leaf, 0, node_tree(old), node_id(old), node_lower(old), &plan->upper);
    fits = sdb__node_copy(leaf, old, 0, node_count(old));
    prefix = node_prefix_size(leaf);
    for (size_t i = 0; i < plan->added && fits; i++) {
        const struct bytes key = entries[i].key;

        fits = leaf_append(leaf, (struct bytes){key.data + prefix, key.size - prefix},
                           entries[i].value);
        for (; fetched < leaf.size - get_u32(leaf.data + 4); fetched += LINE)
            __builtin_prefetch(ahead + fetched, 1);
    }
    assert(fits);
    gap = NODE_HEADER + (size_t)node_count(leaf) * NODE_SLOT;
    memset(leaf.data + gap, 0, get_u32(leaf.data + 4) - gap); /* it may hold old cells */
}

/* Completes `*leaf`, and replaces it with a new, empty last leaf. */
static sdb_status complete_leaf(const struct btree *tree, const struct page *parent,
                                struct page *leaf, const struct btree_entry *entries,
                                const struct leaf_plan *plan, uint8_t *scratch)
{
    const struct node above = node_of(tree, parent);
    uint8_t id[NODE_CHILD];
    struct page next;

    TRY(sdb__pager_dirty(tree->pager, parent));
    TRY(sdb__pager_dirty(tree->pager, leaf));
    TRY(sdb__pager_page_new(tree->pager, &next));
    /* A cache that is still growing hands out its frames in address order. */
    fill_leaf(node_of(tree, leaf), entries, plan, next.data + above.size, scratch);
    sdb__node_init_zeroed(node_of(tree, &next), 0, tree->id, next.id, plan->upper, NULL);
    put_u64(id, next.id);
    sdb__node_insert(above, node_count(above), plan->upper, NODE_INLINE,
                     (struct bytes){id, NODE_CHILD});
    unlatch(tree, leaf, true);
    *leaf = next;
    return SDB_OK;
}

/* Latches the last leaf and its parent exclusively. SDB_END: the root is a leaf. */
static sdb_status latch_right_edge(const struct btree *tree, struct page *parent, struct page *leaf)
{
    struct part whole_tree = {0};

    TRY(sdb__btree_enter(tree, &whole_tree, 0, parent));
    for (;;) {
        const struct node node = node_of(tree, parent);
        const sdb_status status =
            node_level(node) ? sdb__btree_latch_child(tree, parent, node_count(node) - 1, leaf)
                             : SDB_END;

        if (status == SDB_OK && node_level(node) == 1) return SDB_OK;
        unlatch(tree, parent, true);
        if (status != SDB_OK) return status;
        *parent = *leaf;
    }
}

sdb_status sdb__btree_append_leaves(const struct btree *tree, const struct btree_entry *entries,
                                    size_t count, size_t *out_added)
{
    struct page parent, leaf;
    struct leaf_plan plan;
    sdb_status status = latch_right_edge(tree, &parent, &leaf);

    *out_added = 0;
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    assert(count > 0 && node_is_last(node_of(tree, &leaf)));
    if (node_count(node_of(tree, &leaf)))
        status = sdb__btree_relieve(tree, &parent, node_count(node_of(tree, &parent)) - 1, &leaf,
                                    entries[0].key);
    /* A neighbor that took all cells but one may have room for more. */
    while (status == SDB_OK && node_count(node_of(tree, &leaf)) != 1 &&
           plan_leaf(node_of(tree, &leaf), entries + *out_added, count - *out_added, &plan) &&
           sdb__node_room(node_of(tree, &parent)) >= separator_most(tree)) {
        uint8_t *scratch = sdb__pager_scratch_take(tree->pager);

        status = scratch ? complete_leaf(tree, &parent, &leaf, entries + *out_added, &plan, scratch)
                         : SDB_NOMEM;
        sdb__pager_scratch_return(tree->pager, scratch);
        if (status == SDB_OK) *out_added += plan.added;
    }
    unlatch(tree, &leaf, true);
    unlatch(tree, &parent, true);
    return status;
}
