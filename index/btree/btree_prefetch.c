/* SPDX-License-Identifier: Apache-2.0 */
/* btree_prefetch.c: finds and prefetches the leaves of a group of writes. */
#include "index/btree/btree_prefetch.h"

#include "engine/base/prefetch.h"
#include "index/btree/btree_inner.h"

unsigned sdb__btree_prefetch(const struct btree *tree, struct btree_hint *hints, unsigned count)
{
    enum { LINE = 64 };
    unsigned changes = 0;

    for (struct btree_hint *hint = hints; hint < hints + count; hint++) {
        hint->parent.id = PAGE_NONE; /* scattered keys rarely share one */
        if (!sdb__btree_see_below(tree, hint->key, &hint->parent, &hint->leaf))
            hint->leaf.id = PAGE_NONE;
    }
    for (unsigned i = 0; i < count; i++) {
        struct node leaf;
        const uint8_t *heap;

        if (hints[i].leaf.id == PAGE_NONE) continue;
        changes += i && hints[i].leaf.id != hints[i - 1].leaf.id;
        leaf = seen_node(tree, &hints[i].leaf);
        heap = leaf.data + get_u32(leaf.data + 4);
        node_ask(leaf, sdb__node_guess(leaf, hints[i].key));
        prefetch_to_write(heap - 1);
        prefetch_to_write(heap - 1 - LINE);
    }
    return changes;
}

void sdb__btree_run_move(const struct btree *tree, const struct btree_hint *hint,
                         struct btree_run *run)
{
    struct page leaf;

    if (hint->leaf.id == PAGE_NONE || (run->tree && run->leaf.id == hint->leaf.id)) return;
    sdb__btree_run_end(run);
    if (!sdb__optimistic_holds(tree->pager, &hint->parent) ||
        sdb__pager_latch_exclusive(tree->pager, hint->leaf.id, &leaf) != SDB_OK)
        return; /* the write's own descent reports an error */
    if (sdb__optimistic_holds(tree->pager, &hint->parent) &&
        node_level(node_of(tree, &leaf)) == 0 && node_tree(node_of(tree, &leaf)) == tree->id)
        *run = (struct btree_run){tree, leaf, 0};
    else
        unlatch(tree, &leaf, true);
}
