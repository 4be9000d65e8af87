/* SPDX-License-Identifier: Apache-2.0 */
/*
 * heap_pairing.c: a heap of nodes that are the caller's (sdb/heap.h).
 *
 * Idea: a tree in which a node has any number of children, none of a lower rank. Two trees become
 *   one by a single comparison; order is made only when a node leaves: its children are joined in
 *   pairs from the first on, and the pairs from the last on.
 * Invariants: I1 `before` is a node's elder sibling, or its parent if it has none; of a root,
 *   `before` and `next` mean nothing. I2 nothing recurses: a tree may be a chain.
 * Costs: sdb/heap.h. Source: Fredman, Sedgewick, Sleator & Tarjan, The pairing heap, 1986.
 */
#include <sdb/heap.h>

/* Two trees as one; either may be none. */
static sdb_pairing_node *join(sdb_pairing_node *a, sdb_pairing_node *b)
{
    sdb_pairing_node *root, *child;

    if (!a || !b) return a ? a : b;
    root = b->rank < a->rank ? b : a;
    child = root == a ? b : a;
    child->before = root;
    child->next = root->child;
    if (child->next) child->next->before = child;
    root->child = child;
    return root;
}

/* Siblings as one tree. */
static sdb_pairing_node *join_all(sdb_pairing_node *first)
{
    sdb_pairing_node *pairs = NULL, *root = NULL, *rest, *pair;

    for (; first; first = rest) {
        rest = first->next ? first->next->next : NULL;
        pair = join(first, first->next);
        pair->next = pairs;
        pairs = pair;
    }
    for (; pairs; pairs = rest) {
        rest = pairs->next;
        root = join(root, pairs);
    }
    return root;
}

/* Takes a node out with all that is below it. */
static void cut(sdb_pairing *heap, sdb_pairing_node *node)
{
    if (node == heap->first) {
        heap->first = NULL;
        return;
    }
    *(node->before->child == node ? &node->before->child : &node->before->next) = node->next;
    if (node->next) node->next->before = node->before;
}

void sdb_pairing_put(sdb_pairing *heap, sdb_pairing_node *node, uint64_t rank)
{
    *node = (sdb_pairing_node){.rank = rank};
    heap->first = join(heap->first, node);
}

void sdb_pairing_remove(sdb_pairing *heap, sdb_pairing_node *node)
{
    cut(heap, node);
    heap->first = join(heap->first, join_all(node->child));
    node->child = NULL;
}

void sdb_pairing_move(sdb_pairing *heap, sdb_pairing_node *node, uint64_t rank)
{
    if (rank > node->rank)
        sdb_pairing_remove(heap, node);
    else
        cut(heap, node);
    node->rank = rank;
    heap->first = join(heap->first, node);
}

void sdb_pairing_join(sdb_pairing *heap, sdb_pairing *other)
{
    sdb_pairing_node *first = other->first;

    other->first = NULL;
    heap->first = join(heap->first, first);
}
