/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_fence.c: replaces a separator that may be a prefix of a deleted key.
 *
 * A separator stands in one inner node, the *fork*, and as a fence in each node of the two *edges*
 * that lead from there to the leaves beside it. It reveals nothing while it is a prefix of the
 * first key to its right. Otherwise it becomes the shortest prefix of that key which is above it,
 * and so never grows. An empty leaf has no such key. It is removed with the ancestors that have no
 * other child, and the edge of a neighbor takes over its range.
 *
 *     fork     [ … | carol | … ]             [ … | d | … ]
 *     leaves   [ … bob ] [ dave … ]    ->    [ … bob ] [ dave … ]
 *
 * A node whose range grows may get a shorter prefix, and then may not fit. It is split first.
 */
#include <assert.h>

#include "engine/base/status.h"
#include "index/btree/btree_erase.h"
#include "index/btree/btree_inner.h"

/* Nodes from the root to a leaf. Those from `first` on are latched exclusively by this path. */
struct fence_path {
    struct page pages[DEPTH_MOST];
    unsigned slots[DEPTH_MOST]; /* that lead to the next node */
    unsigned first, count;
};

/* The fence that all nodes of an edge get. */
struct new_fence {
    struct bytes key;
    bool is_upper, is_unbounded;
};

bool sdb__btree_has_stale_fence(struct node leaf)
{
    const struct bytes lower = node_lower(leaf);
    const size_t prefix = node_prefix_size(leaf);
    const struct bytes rest = {lower.data + prefix, lower.size - prefix};

    if (node_count(leaf) == 0) return lower.size > 0;
    return common_size(rest, node_suffix(leaf, 0)) < rest.size;
}

/* ---- paths -------------------------------------------------------------------------------- */

static struct node last_node(const struct btree *tree, const struct fence_path *path)
{
    return node_of(tree, &path->pages[path->count - 1]);
}

static sdb_status follow_slot(const struct btree *tree, struct fence_path *path, unsigned slot)
{
    assert(path->count < DEPTH_MOST); /* levels are below that, and fall by one */
    path->slots[path->count - 1] = slot;
    TRY(sdb__btree_latch_child(tree, &path->pages[path->count - 1], slot,
                               &path->pages[path->count]));
    path->count++;
    return SDB_OK;
}

static sdb_status latch_path(const struct btree *tree, uint64_t root, struct bytes key,
                             struct fence_path *path)
{
    TRY(sdb__pager_latch_exclusive(tree->pager, root, &path->pages[0]));
    path->count = 1;
    TRY(sdb__btree_expect(tree, &path->pages[0], node_level(last_node(tree, path))));
    while (node_level(last_node(tree, path)))
        TRY(follow_slot(tree, path, sdb__node_route(last_node(tree, path), key, false)));
    return SDB_OK;
}

/* Branches off at the fork into its left or right neighbor, and stays next to `path`. */
static sdb_status latch_edge(const struct btree *tree, const struct fence_path *path, unsigned fork,
                             bool is_left, struct fence_path *edge)
{
    *edge = *path;
    edge->first = edge->count = fork + 1;
    TRY(follow_slot(tree, edge, is_left ? path->slots[fork] - 1 : path->slots[fork] + 1));
    while (node_level(last_node(tree, edge)))
        TRY(follow_slot(tree, edge, is_left ? node_count(last_node(tree, edge)) - 1 : 0));
    return SDB_OK;
}

static sdb_status dirty_from(const struct btree *tree, const struct fence_path *path, unsigned from)
{
    for (unsigned i = from; i < path->count; i++)
        TRY(sdb__pager_dirty(tree->pager, &path->pages[i]));
    return SDB_OK;
}

static void unlatch_path(const struct btree *tree, struct fence_path *path)
{
    while (path->count > path->first) unlatch(tree, &path->pages[--path->count], true);
}

/* ---- new fences --------------------------------------------------------------------------- */

/* Builds a node with the new fence in `to`. Returns false if its cells do not fit. */
static bool build_refenced(struct node n, const struct new_fence *fence, struct node to)
{
    const struct bytes lower = fence->is_upper ? node_lower(n) : fence->key;
    const struct bytes upper = fence->is_upper ? fence->key : node_upper(n);
    const bool is_last = fence->is_upper ? fence->is_unbounded : node_is_last(n);
    uint8_t child[NODE_CHILD];

    sdb__node_init(to, node_level(n), node_tree(n), node_id(n), lower, is_last ? NULL : &upper);
    if (node_level(n) == 0) return sdb__node_copy(to, n, 0, node_count(n));
    put_u64(child, node_child(n, 0));
    sdb__node_insert(to, 0, lower, NODE_INLINE, (struct bytes){child, NODE_CHILD});
    return sdb__node_copy(to, n, 1, node_count(n));
}

/* Splits node `at` of an edge, or the ancestor that has no room for that, and returns SDB_END. */
static sdb_status split_edge_node(const struct btree *tree, const struct fence_path *edge,
                                  unsigned at)
{
    while (at > 0 && sdb__node_room(node_of(tree, &edge->pages[at - 1])) < separator_most(tree))
        at--;
    TRY(at ? sdb__btree_halve(tree, &edge->pages[at - 1], edge->slots[at - 1], &edge->pages[at])
           : sdb__btree_halve(tree, NULL, 0, &edge->pages[0]));
    return SDB_END;
}

/* Marks the nodes of an edge dirty, if they all fit with the new fence. */
static sdb_status prepare_edge(const struct btree *tree, const struct fence_path *edge,
                               const struct new_fence *fence, struct node scratch)
{
    for (unsigned i = edge->first; i < edge->count; i++)
        if (!build_refenced(node_of(tree, &edge->pages[i]), fence, scratch))
            return split_edge_node(tree, edge, i);
    return dirty_from(tree, edge, edge->first);
}

static void refence_from(const struct btree *tree, const struct fence_path *path, unsigned from,
                         const struct new_fence *fence, struct node scratch)
{
    for (unsigned i = from; i < path->count; i++) {
        const bool fits = build_refenced(node_of(tree, &path->pages[i]), fence, scratch);

        assert(fits);
        (void)fits;
        memcpy(path->pages[i].data, scratch.data, scratch.size);
    }
}

/* ---- the two changes ---------------------------------------------------------------------- */

struct renewal {
    struct fence_path path, edge;
    struct node scratch;
    uint8_t key[PART_ROOM];
    bool is_torn;
};

static sdb_status fail_no_fork(const struct btree *tree)
{
    return FAIL(SDB_CORRUPT, "the first leaf of tree %u has a lower fence: run sdb check",
                tree->id);
}

/* The nodes on the right always fit: their lower fence gets no longer, and their range narrows. */
static sdb_status raise_separator(const struct btree *tree, struct renewal *r)
{
    const struct node leaf = last_node(tree, &r->path);
    const struct bytes first = {r->key, sdb__node_key(leaf, 0, r->key)};
    const struct bytes key = {r->key, separator_size(node_lower(leaf), first)};
    const struct new_fence upper = {key, true, false}, lower = {key, false, false};
    unsigned fork = r->path.count - 1;
    uint8_t child[NODE_CHILD];

    assert(key.size <= node_lower(leaf).size);
    do {
        if (fork-- == 0) return fail_no_fork(tree);
    } while (r->path.slots[fork] == 0);
    TRY(latch_edge(tree, &r->path, fork, true, &r->edge));
    TRY(prepare_edge(tree, &r->edge, &upper, r->scratch));
    TRY(dirty_from(tree, &r->path, fork));
    refence_from(tree, &r->edge, fork + 1, &upper, r->scratch);
    refence_from(tree, &r->path, fork + 1, &lower, r->scratch);
    put_u64(child, r->path.pages[fork + 1].id);
    sdb__node_remove(node_of(tree, &r->path.pages[fork]), r->path.slots[fork]);
    sdb__node_insert(node_of(tree, &r->path.pages[fork]), r->path.slots[fork], key, NODE_INLINE,
                     (struct bytes){child, NODE_CHILD});
    return SDB_OK;
}

static sdb_status remove_empty_leaf(const struct btree *tree, struct renewal *r)
{
    const struct node leaf = last_node(tree, &r->path);
    unsigned fork = r->path.count - 1;

    do {
        if (fork-- == 0) return fail_no_fork(tree);
    } while (node_count(node_of(tree, &r->path.pages[fork])) == 1);
    const struct node parent = node_of(tree, &r->path.pages[fork]);
    const unsigned slot = r->path.slots[fork];
    const struct new_fence fence = {slot ? node_upper(leaf) : node_lower(leaf), slot > 0,
                                    node_is_last(leaf)};

    TRY(latch_edge(tree, &r->path, fork, slot > 0, &r->edge));
    TRY(prepare_edge(tree, &r->edge, &fence, r->scratch));
    TRY(dirty_from(tree, &r->path, fork));
    refence_from(tree, &r->edge, fork + 1, &fence, r->scratch);
    if (slot == 0) sdb__node_set_child(parent, 0, node_child(parent, 1));
    sdb__node_remove(parent, slot ? slot : 1);
    r->is_torn = true;
    while (r->path.count > fork + 1)
        TRY(sdb__pager_page_free(tree->pager, &r->path.pages[--r->path.count]));
    r->is_torn = false;
    return SDB_OK;
}

sdb_status sdb__btree_renew_fence(const struct btree *tree, uint64_t root, struct bytes key,
                                  bool *out_is_torn)
{
    uint8_t *memory = sdb__pager_scratch_take(tree->pager);
    struct renewal r = {.scratch = {memory, sdb__pager_page_size(tree->pager)}};
    sdb_status status = memory ? latch_path(tree, root, key, &r.path) : SDB_NOMEM;

    if (status == SDB_OK) {
        assert(sdb__btree_has_stale_fence(last_node(tree, &r.path)));
        status = node_count(last_node(tree, &r.path)) ? raise_separator(tree, &r)
                                                      : remove_empty_leaf(tree, &r);
    }
    unlatch_path(tree, &r.edge);
    unlatch_path(tree, &r.path);
    sdb__pager_scratch_return(tree->pager, memory);
    *out_is_torn = r.is_torn;
    return status;
}

sdb_status sdb__btree_dirty_unscrubbed(const struct btree *tree, uint64_t root, struct bytes key)
{
    const uint32_t size = sdb__pager_page_size(tree->pager);
    uint8_t *scrubbed = sdb__pager_scratch_take(tree->pager);
    struct fence_path path = {.count = 0};
    sdb_status status = scrubbed ? latch_path(tree, root, key, &path) : SDB_NOMEM;

    for (unsigned i = path.count; status == SDB_OK && i-- > 0 && path.slots[i] == 0;) {
        sdb__node_scrub(path.pages[i].data, size, scrubbed);
        if (memcmp(scrubbed, path.pages[i].data, size) != 0)
            status = sdb__pager_dirty(tree->pager, &path.pages[i]);
    }
    unlatch_path(tree, &path);
    sdb__pager_scratch_return(tree->pager, scrubbed);
    return status;
}
