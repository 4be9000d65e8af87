/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_free.c: the pages of a tree that nobody uses any more, given back.
 *
 * Idea: a tree is taken apart from its end backwards, a few hundred pages at a time, so that what
 *   is left is a tree after every step. Leaves are read for what they lead to: extents, and trees
 *   for the rests of long keys. Those of a plain tree lead to nothing, and are not read.
 * Invariants: I1 a page is freed only when nothing leads to it, or in the same step.
 * Costs: a page read, and freed, for each leaf; of a plain tree 0.1 µs, and one page in a hundred
 *   read.
 * Not here: who uses it, and what leads to it (index/kv/upkeep/freeing.c).
 */
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/btree/btree_inner.h"

enum { FREE_STEPS = 256, LAYERS_MOST = 65536 / (PAGE_SIZE_LEAST / 16) + 1 };

/* Fails if a page is among those that lead to it: whoever latched it would wait for himself. */
static sdb_status judge_child(const struct page *path, unsigned count, uint64_t id)
{
    for (unsigned i = 0; i < count; i++)
        if (path[i].id == id)
            return FAIL(SDB_CORRUPT, "page %llu points to itself: run sdb check",
                        (unsigned long long)id);
    return SDB_OK;
}

/*
 * Latches the last node of level `level` in the tree at `root`, and all nodes above it, in
 * path[0…*out_count). Where the root is below that level it is the path.
 */
static sdb_status latch_last(const struct btree *tree, uint64_t root, unsigned level,
                             struct page *path, unsigned *out_count)
{
    unsigned count = 0;
    sdb_status status;

    TRY(sdb__pager_latch_exclusive(tree->pager, root, &path[count++]));
    status = sdb__btree_expect(tree, &path[0], node_level(node_of(tree, &path[0])));
    while (status == SDB_OK && node_level(node_of(tree, &path[count - 1])) > level) {
        struct node n = node_of(tree, &path[count - 1]);

        uint64_t id = node_child(n, node_count(n) - 1);

        status = judge_child(path, count, id);
        if (count == DEPTH_MOST)
            status =
                FAIL(SDB_CORRUPT, "tree %u exceeds the maximum depth: run sdb check", tree->id);
        if (status == SDB_OK)
            status = sdb__pager_latch_exclusive(tree->pager, id, &path[count]);
        if (status != SDB_OK) break;
        count++;
        status = sdb__btree_expect(tree, &path[count - 1], node_level(n) - 1);
    }
    *out_count = count;
    while (status != SDB_OK && count) unlatch(tree, &path[--count], true);
    return status;
}

/*
 * Takes cells off a latched leaf's end, with what they lead to, until it is empty or the last one
 * leads to a layer, whose root is then *out_layer (otherwise 0). *changed: there were some to take.
 */
static sdb_status empty_leaf(const struct btree *tree, const struct page *leaf, bool *changed,
                             uint64_t *out_layer)
{
    struct node n = node_of(tree, leaf);

    *out_layer = 0;
    TRY(sdb__pager_dirty(tree->pager, leaf));
    while (node_count(n)) {
        enum node_kind kind;
        struct bytes payload = node_payload(n, node_count(n) - 1, &kind);
        struct extent extent;

        if (kind == NODE_LAYER) {
            *out_layer = get_u64(payload.data);
            return SDB_OK;
        }
        (void)node_take_expiry(&kind, &payload);
        if (kind == NODE_EXTENT) {
            TRY(sdb__pager_extent_detach(tree->pager, get_u64(payload.data),
                                         get_u64(payload.data + 8), &extent));
            sdb__pager_extent_release(tree->pager, &extent);
        }
        sdb__node_remove(n, node_count(n) - 1);
        *changed = true;
    }
    return SDB_OK;
}

static sdb_status dirty_all(const struct btree *tree, const struct page *path, unsigned count)
{
    for (unsigned i = 0; i < count; i++) TRY(sdb__pager_dirty(tree->pager, &path[i]));
    return SDB_OK;
}

/*
 * Cuts off what the last slot of a path's end led to, which has ended, and frees the nodes above
 * that are then without children. The root, when nothing is left under it, becomes an empty leaf. A
 * node that cannot be freed (SDB_NOMEM) is cut off all the same, since it leads nowhere: its page
 * is lost. *count: what is latched still.
 */
static sdb_status cut_last(const struct btree *tree, struct page *path, unsigned *count)
{
    sdb_status status = SDB_OK, one;
    struct node n;

    for (; *count > 1 && node_count(node_of(tree, &path[*count - 1])) == 1; --*count) {
        one = sdb__pager_page_free(tree->pager, &path[*count - 1]);
        if (one != SDB_OK) status = one;
    }
    n = node_of(tree, &path[*count - 1]);
    if (node_count(n) > 1)
        sdb__node_remove(n, node_count(n) - 1);
    else
        sdb__node_init(n, 0, tree->id, path[0].id, (struct bytes){NULL, 0}, NULL);
    return status;
}

/* Frees the empty last leaf of a path; unlatches all. */
static sdb_status free_last(const struct btree *tree, struct page *path, unsigned count)
{
    sdb_status status = dirty_all(tree, path, count);

    if (status == SDB_OK) {
        status = sdb__pager_page_free(tree->pager, &path[--count]);
        if (status == SDB_OK) status = cut_last(tree, path, &count);
    }
    while (count) unlatch(tree, &path[--count], true);
    return status;
}

/*
 * Frees leaves of a plain tree from the end backwards, unread: nothing but the nodes above leads to
 * them, and they lead to nothing. The root that is left is a leaf.
 */
static sdb_status free_unread(const struct btree *tree, bool *changed)
{
    struct page path[DEPTH_MOST];
    unsigned steps = 0, count;
    sdb_status status = SDB_OK;

    while (status == SDB_OK && steps < FREE_STEPS) {
        struct node n;

        TRY(latch_last(tree, tree->root, 1, path, &count));
        n = node_of(tree, &path[count - 1]);
        if (node_level(n) == 0) steps = FREE_STEPS; /* the root is left */
        status = dirty_all(tree, path, count);
        while (status == SDB_OK && steps < FREE_STEPS) {
            uint64_t leaf = node_child(n, node_count(n) - 1);
            bool last = node_count(n) == 1;

            status = judge_child(path, count, leaf);
            if (status == SDB_OK) status = sdb__pager_page_drop(tree->pager, leaf);
            if (status != SDB_OK) break;
            *changed = true;
            steps++;
            if (last) status = cut_last(tree, path, &count);
            else sdb__node_remove(n, node_count(n) - 1);
            if (last) break;
        }
        while (count) unlatch(tree, &path[--count], true);
    }
    return status;
}

/* Frees the empty root of a layer, and the last cell of the leaf, which leads to it. */
static sdb_status free_layer(const struct btree *tree, uint64_t leaf_id, uint64_t root)
{
    struct page leaf, top;
    sdb_status status;

    TRY(sdb__pager_latch_exclusive(tree->pager, leaf_id, &leaf));
    status = sdb__pager_latch_exclusive(tree->pager, root, &top);
    if (status == SDB_OK) {
        struct node n = node_of(tree, &leaf);

        status = sdb__pager_dirty(tree->pager, &leaf);
        if (status == SDB_OK) status = sdb__pager_dirty(tree->pager, &top);
        if (status == SDB_OK) status = sdb__pager_page_free(tree->pager, &top);
        else unlatch(tree, &top, true);
        if (status == SDB_OK) sdb__node_remove(n, node_count(n) - 1);
    }
    unlatch(tree, &leaf, true);
    return status;
}

/*
 * From the end backwards, so that what is left is a tree. A layer is entered with nothing above it
 * latched (there can be as many layers as the cache has frames): nobody else is there to change it.
 */
static sdb_status free_steps(const struct btree *tree, bool *changed, bool *out_done)
{
    uint64_t root = tree->root, roots[LAYERS_MOST], leaves[LAYERS_MOST], layer;
    unsigned depth = 0, steps = 0, count;
    struct page path[DEPTH_MOST];
    sdb_status status;

    while (steps < FREE_STEPS) {
        TRY(latch_last(tree, root, 0, path, &count));
        status = empty_leaf(tree, &path[count - 1], changed, &layer);
        if (status == SDB_OK && layer == 0 && count > 1) {
            TRY(free_last(tree, path, count));
            *changed = true;
            steps++;
            continue;
        }
        if (status == SDB_OK && layer == 0 && depth == 0) {
            status = sdb__pager_page_free(tree->pager, &path[0]);
            *out_done = status == SDB_OK;
            return status;
        }
        if (layer && depth < LAYERS_MOST) {
            roots[depth] = root;
            leaves[depth] = path[count - 1].id;
        }
        while (count) unlatch(tree, &path[--count], true);
        if (status != SDB_OK) return status;
        if (layer && depth == LAYERS_MOST)
            return FAIL(SDB_CORRUPT, "tree %u exceeds the maximum number of layers: run sdb check",
                        tree->id);
        if (layer) {
            depth++;
            root = layer;
        } else {
            depth--;
            TRY(free_layer(tree, leaves[depth], root));
            *changed = true;
            root = roots[depth];
            steps++;
        }
    }
    return SDB_OK;
}

/* What ends a step that has changed something is met first by the next one, which then tells. */
sdb_status sdb__btree_free_some(const struct btree *tree, bool *out_done)
{
    bool changed = false;
    sdb_status status = tree->plain ? free_unread(tree, &changed) : SDB_OK;

    *out_done = false;
    if (status == SDB_OK && !changed) status = free_steps(tree, &changed, out_done);
    if (!changed || (status != SDB_CORRUPT && status != SDB_IO)) return status;
    return MUTANT(change_before_damage_untold) ? status : SDB_OK;
}
