/* SPDX-License-Identifier: Apache-2.0 */
/*
 * heap_minmax.c: a heap with two ends (sdb/heap.h).
 *
 * Idea: a node of a binary tree has two entries, a low and a high one, and all below it lie between
 *   them. So the low ones, at even places, are a heap of the lowest, and the others one of the
 *   highest; an entry that passes its neighbour changes sides.
 *
 *              1 … 90              places   0 1
 *        4 … 60      7 … 85               2 3   4 5
 *
 * Invariants: I1 a node's interval lies within its parent's; the last node may have one entry,
 *   which is both its ends. I2 a change that finds no memory changes nothing.
 * Costs: 16 bytes a thing; log2 n steps of three comparisons to take one.
 * Source: van Leeuwen & Wood, Interval heaps, 1993. Not here: things that change their rank.
 */
#include <stdbool.h>
#include <sdb/heap.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"

struct ranked {
    uint64_t rank;
    void *thing;
};

struct sdb_minmax {
    const sdb_allocator *allocator;
    struct ranked *entries;
    size_t count, capacity;
};

/* The place of one end of a node. */
static size_t end_of(const sdb_minmax *h, size_t node, bool high)
{
    return 2 * node + (high && 2 * node + 1 < h->count);
}

static bool is_beyond(const sdb_minmax *h, size_t a, size_t b, bool high)
{
    return high ? h->entries[a].rank > h->entries[b].rank : h->entries[a].rank < h->entries[b].rank;
}

/* Swaps two entries if the inner one is nearer to that end. */
static bool pass(sdb_minmax *h, size_t inner, size_t outer, bool high)
{
    struct ranked entry = h->entries[inner];

    if (!is_beyond(h, inner, outer, high)) return false;
    h->entries[inner] = h->entries[outer];
    h->entries[outer] = entry;
    return true;
}

static void order_node(sdb_minmax *h, size_t node)
{
    (void)pass(h, end_of(h, node, true), end_of(h, node, false), false);
}

static void rise(sdb_minmax *h, size_t node, bool high)
{
    while (node && pass(h, end_of(h, node, high), end_of(h, (node - 1) / 2, high), high))
        node = (node - 1) / 2;
}

static void sink(sdb_minmax *h, bool high)
{
    const size_t nodes = (h->count + 1) / 2;

    for (size_t node = 0, child; (child = 2 * node + 1) < nodes; node = child) {
        if (child + 1 < nodes)
            child += is_beyond(h, end_of(h, child + 1, high), end_of(h, child, high), high);
        if (!pass(h, end_of(h, child, high), end_of(h, node, high), high)) return;
        order_node(h, child);
    }
}

sdb_status sdb_minmax_new(const sdb_allocator *allocator, sdb_minmax **out_heap)
{
    sdb_minmax *h;

    if (!out_heap) return FAIL(SDB_INVALID, "sdb_minmax_new: out_heap is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    h = sdb__mem_alloc(allocator, sizeof *h);
    if (!h) return SDB_NOMEM;
    *h = (sdb_minmax){.allocator = allocator};
    *out_heap = h;
    return SDB_OK;
}

void sdb_minmax_free(sdb_minmax *h)
{
    if (!h) return;
    sdb__mem_free(h->allocator, h->entries);
    sdb__mem_free(h->allocator, h);
}

size_t sdb_minmax_count(const sdb_minmax *h) { return h->count; }

sdb_status sdb_minmax_put(sdb_minmax *h, uint64_t rank, void *thing)
{
    size_t node;

    if (!h || !thing) return FAIL(SDB_INVALID, "sdb_minmax_put: an argument is NULL");
    TRY(sdb__mem_reserve(h->allocator, &h->entries, &h->capacity, h->count + 1,
                         sizeof *h->entries));
    node = h->count / 2;
    h->entries[h->count++] = (struct ranked){rank, thing};
    order_node(h, node);
    rise(h, node, false);
    rise(h, node, true);
    return SDB_OK;
}

void *sdb_minmax_first(const sdb_minmax *h, sdb_minmax_end end, uint64_t *out_rank)
{
    size_t place = end_of(h, 0, end == SDB_MINMAX_HIGHEST);

    if (!h->count) return NULL;
    if (out_rank) *out_rank = h->entries[place].rank;
    return h->entries[place].thing;
}

void *sdb_minmax_take(sdb_minmax *h, sdb_minmax_end end, uint64_t *out_rank)
{
    size_t place = end_of(h, 0, end == SDB_MINMAX_HIGHEST);
    void *thing = sdb_minmax_first(h, end, out_rank);

    if (!thing) return NULL;
    h->entries[place] = h->entries[--h->count];
    sink(h, end == SDB_MINMAX_HIGHEST);
    return thing;
}
