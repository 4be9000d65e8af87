/* SPDX-License-Identifier: Apache-2.0 */
/* hilbert.h: lists of R-tree entries, and their order along a Hilbert curve. */
#ifndef SDB_INDEX_GEO_HILBERT_H
#define SDB_INDEX_GEO_HILBERT_H

#include "index/geo/spatial/rtree_node.h"

struct rtree_entry {
    int64_t id;
    int32_t box[];
};

static inline size_t rtree_entry_size(const struct rtree_shape *shape)
{
    return sizeof(struct rtree_entry) + rtree_columns(shape) * sizeof(int32_t);
}

/* Entry `i` of an array. */
static inline const struct rtree_entry *rtree_entry_at(const struct rtree_shape *shape,
                                                       const void *entries, size_t i)
{
    return (const void *)((const uint8_t *)entries + i * rtree_entry_size(shape));
}

/* The extent of the centres of some boxes, over which the curve is laid. */
struct hilbert_grid {
    double min[RTREE_DIMENSIONS_MAX], max[RTREE_DIMENSIONS_MAX];
    double scale[RTREE_DIMENSIONS_MAX];
};

/* Call init, then extend with every box, then finish. */
void sdb__hilbert_grid_init(struct hilbert_grid *out);
void sdb__hilbert_grid_extend(struct hilbert_grid *grid, const struct rtree_shape *shape,
                              const int32_t *box);
void sdb__hilbert_grid_finish(struct hilbert_grid *grid, const struct rtree_shape *shape);

/* The position of the centre of `box` on the curve, in the highest `bits` (16, 32 or 64) bits. */
uint64_t sdb__hilbert_key(const struct hilbert_grid *grid, const struct rtree_shape *shape,
                          const int32_t *box, unsigned bits);

/*
 * Sorts items in Hilbert order. The low half of an item is an index into `entries`; the high half
 * is overwritten. `scratch` has room for `count` items.
 */
void sdb__hilbert_sort(const struct rtree_shape *shape, const void *entries, uint64_t *items,
                       uint64_t *scratch, size_t count);

/* Puts the slots of a node in Hilbert order, which makes the boxes of its groups small. */
void sdb__hilbert_sort_node(const struct rtree_shape *shape, struct rtree_node *node);

/* A stable sort by the high 32 bits. `scratch` has room for `count` < 2^32 items. */
void sdb__sort_by_high_half(uint64_t *items, uint64_t *scratch, size_t count);

#endif
