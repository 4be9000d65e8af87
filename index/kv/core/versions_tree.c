/* SPDX-License-Identifier: Apache-2.0 */
/*
 * versions_tree.c: a treap of keys in which each subtree knows its latest commit.
 *
 * Idea: one old snapshot makes the store keep every key that was changed since. A recent snapshot
 *   needs almost none of them, so its searches skip each subtree whose max_commit it can see.
 *   A change raises the nodes on its path to its commit.
 * Invariants: I1 search order by keyspace and key, heap order by priority. I2 max_commit is an
 *   upper bound, and is never below that of a child. It is never lowered: an excess costs a visit
 *   only to snapshots older than the commit that caused it.
 * Costs: expected O(log n) to find or to link a key, O(1) to unlink one. A walk costs O(log n) for
 *   each change after its snapshot, and O(1) for each key if it needs all of them.
 * Source: Seidel and Aragon, Randomized Search Trees, 1996.
 */
#include "index/kv/core/versions_tree.h"

#include "engine/base/mutant.h"
#include "index/kv/core/versions.h"

/* Less than, equal to or greater than 0 as the key is before, at or after the node. */
static inline int compare(uint32_t keyspace, uint64_t head, struct bytes key,
                          const struct version_key *node)
{
    if (keyspace != node->keyspace) return keyspace < node->keyspace ? -1 : 1;
    if (head != node->head) return head < node->head ? -1 : 1;
    return compare_keys(key, version_key_bytes(node));
}

const struct version_key *sdb__version_tree_find(const struct version_key *root, uint32_t keyspace,
                                                 struct bytes key)
{
    const uint64_t head = node_word(key);
    int order;

    while (root && (order = compare(keyspace, head, key, root)) != 0) root = root->child[order > 0];
    return root;
}

struct version_key *sdb__version_tree_touch(struct version_key *root, uint32_t keyspace,
                                            struct bytes key, uint64_t commit,
                                            struct version_slot *out_slot)
{
    const uint64_t head = node_word(key);
    struct version_slot slot = {NULL, false};
    struct version_key *node;

    for (node = root; node; node = node->child[slot.right]) {
        int order = compare(keyspace, head, key, node);

        if ((order == 0 || !MUTANT(subtree_misses_commit)) && node->max_commit < commit)
            node->max_commit = commit;
        if (order == 0) break;
        slot = (struct version_slot){node, order > 0};
    }
    *out_slot = slot;
    return node;
}

/* The pointer that leads to a linked node. */
static struct version_key **link_to(struct version_key **root, const struct version_key *node)
{
    return node->parent ? &node->parent->child[node->parent->child[1] == node] : root;
}

/* Makes a node the parent of its parent. */
static void rotate_up(struct version_key **root, struct version_key *node)
{
    struct version_key *parent = node->parent;
    bool right = parent->child[1] == node;
    struct version_key *inner = node->child[!right];

    *link_to(root, parent) = node;
    node->parent = parent->parent;
    node->max_commit = parent->max_commit;
    node->child[!right] = parent;
    parent->parent = node;
    parent->child[right] = inner;
    if (inner) inner->parent = parent;
}

void sdb__version_tree_link(struct version_key **root, struct version_key *node,
                            struct version_slot slot)
{
    node->child[0] = node->child[1] = NULL;
    node->parent = slot.parent;
    *(slot.parent ? &slot.parent->child[slot.right] : root) = node;
    while (node->parent && node->parent->priority < node->priority) rotate_up(root, node);
}

void sdb__version_tree_unlink(struct version_key **root, struct version_key *node)
{
    struct version_key *child;

    while (node->child[0] && node->child[1])
        rotate_up(root, node->child[node->child[0]->priority < node->child[1]->priority]);
    child = node->child[node->child[0] == NULL];
    *link_to(root, node) = child;
    if (child) child->parent = node->parent;
}

/* ---- walks -------------------------------------------------------------------------------- */

static bool may_have_changes(const struct version_key *subtree, const struct version_walk *walk)
{
    return subtree && subtree->max_commit > walk->snapshot;
}

const struct version_key *sdb__version_tree_first(const struct version_key *root,
                                                  struct version_walk *walk)
{
    const struct version_key *nearest = NULL;

    for (const struct version_key *node = root; may_have_changes(node, walk); walk->steps++) {
        bool is_after = version_is_after_start(walk, node->keyspace, version_key_bytes(node));

        if (is_after != walk->backward) nearest = node;
        node = node->child[!is_after];
    }
    if (!nearest || nearest->newest->commit > walk->snapshot) return nearest;
    return sdb__version_tree_next(nearest, walk);
}

const struct version_key *sdb__version_tree_next(const struct version_key *node,
                                                 struct version_walk *walk)
{
    const bool ahead = !walk->backward;

    do {
        if (may_have_changes(node->child[ahead], walk)) {
            node = node->child[ahead];
            while (may_have_changes(node->child[!ahead], walk)) node = node->child[!ahead];
        } else {
            while (node->parent && node->parent->child[ahead] == node) node = node->parent;
            node = node->parent;
        }
        walk->steps++;
    } while (node && node->newest->commit <= walk->snapshot);
    return node;
}
