/* SPDX-License-Identifier: Apache-2.0 */
/*
 * writeset_ranges.c: the union of the ranges that a transaction has deleted and not yet spilled.
 *
 * Idea: a skip list of disjoint ranges, ordered by keyspace and lower bound. Each range delete adds
 *   one node, which replaces the nodes that it overlaps or touches. It remembers them, so that a
 *   rollback can link them again.
 * Invariants: I1 there is one node for each of the set's range_ops, on a stack in their order.
 * Costs: O(log n) to look up a key, and amortized to add a range. Nodes lie in the set's arena, and
 *   borrow their bounds from its operations.
 */
#include "engine/base/status.h"
#include "index/kv/writeset/writeset.h"

/* It follows its skip node. */
struct range_node {
    struct write_range range;
    struct skip_node *node;
    struct range_node *previous; /* of the range delete before */
    struct range_node *replaced; /* the first node that it has replaced */
    struct range_node *sibling;  /* the next one that the same node has replaced */
};

struct write_ranges {
    struct skiplist list;
    struct range_node *newest;
    struct range_node *spare; /* for the next range delete */
};

static struct range_node *range_of(struct skip_node *node)
{
    return (struct range_node *)(void *)((char *)node + skip_node_size(node->levels));
}

/* The first node that ends at or after a key, or NULL. It may be of a later keyspace. */
static struct skip_node *first_reaching(const struct skiplist *list, uint32_t keyspace,
                                        struct bytes key)
{
    struct skip_node *node = sdb__skip_seek_before(list, keyspace, key.data, key.size);
    const struct write_range *range;

    if (!node) return skip_first(list);
    range = &range_of(node)->range;
    return node->group == keyspace && (!range->has_upper || compare_keys(range->upper, key) >= 0)
               ? node : skip_next(node);
}

const struct write_range *sdb__writes_covering(const struct write_set *w, uint32_t keyspace,
                                               struct bytes key)
{
    struct skip_node *node = w->ranges ? first_reaching(&w->ranges->list, keyspace, key) : NULL;
    const struct write_range *range;

    if (!node || node->group != keyspace) return NULL;
    range = &range_of(node)->range;
    if (compare_keys(key, range->lower) < 0) return NULL;
    return !range->has_upper || compare_keys(key, range->upper) < 0 ? range : NULL;
}

sdb_status sdb__write_ranges_reserve(struct write_set *w)
{
    struct skip_node *node;
    unsigned height;

    if (!w->ranges) {
        w->ranges = sdb__arena_alloc(&w->nodes, sizeof *w->ranges);
        if (!w->ranges) return SDB_NOMEM;
        *w->ranges = (struct write_ranges){.list = {.random = ~w->index.list.random}};
    }
    if (w->ranges->spare) return SDB_OK;
    height = sdb__skip_height(&w->ranges->list);
    node = sdb__arena_alloc(&w->nodes, skip_node_size(height) + sizeof(struct range_node));
    if (!node) return SDB_NOMEM;
    node->levels = height;
    w->ranges->spare = range_of(node);
    w->ranges->spare->node = node;
    return SDB_OK;
}

void sdb__write_ranges_add(struct write_set *w, const struct kv_op *op)
{
    struct write_ranges *ranges = w->ranges;
    struct range_node *added = ranges->spare;
    struct write_range range = {op->keyspace, op->key, op->value, op_upper(op) != NULL};
    struct skip_node *node = first_reaching(&ranges->list, range.keyspace, range.lower), *next;

    added->replaced = NULL;
    for (; node && node->group == range.keyspace; node = next) {
        struct range_node *old = range_of(node);

        if (range.has_upper && compare_keys(old->range.lower, range.upper) > 0) break;
        if (compare_keys(old->range.lower, range.lower) < 0) range.lower = old->range.lower;
        if (compare_keys(old->range.upper, range.upper) > 0) range.upper = old->range.upper;
        range.has_upper = range.has_upper && old->range.has_upper;
        next = skip_next(node);
        sdb__skip_remove(&ranges->list, node);
        old->sibling = added->replaced;
        added->replaced = old;
    }
    added->range = range;
    added->previous = ranges->newest;
    sdb__skip_name(added->node, range.keyspace, range.lower.data, range.lower.size);
    (void)sdb__skip_insert(&ranges->list, added->node);
    ranges->newest = added;
    ranges->spare = NULL;
}

void sdb__write_ranges_undo(struct write_set *w)
{
    struct write_ranges *ranges = w->ranges;
    struct range_node *undone = ranges->newest;

    sdb__skip_remove(&ranges->list, undone->node);
    for (struct range_node *old = undone->replaced; old; old = old->sibling)
        (void)sdb__skip_insert(&ranges->list, old->node);
    ranges->newest = undone->previous;
    ranges->spare = undone;
}
