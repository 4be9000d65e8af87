/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hilbert.c: positions on a Hilbert curve in 1 to 5 dimensions, and sorting by them.
 *
 * Two dimensions use a state table that takes 2 bits of each axis at a time. Others use the
 * transform of Skilling, "Programming the Hilbert curve", 2004. The in-memory sort has 32-bit keys.
 * Entries that share a key, as in a dense cluster beside a distant outlier, are sorted again on a
 * grid of their own.
 */
#include "index/geo/spatial/hilbert.h"

#include <float.h>
#include <math.h>

#include "engine/base/inline.h"

enum { INSERTION_SORT_MAX = 24, TIES_MAX = 32, REFINEMENTS_MAX = 4 };

static INLINE double centre(const struct rtree_shape *shape, const int32_t *box, size_t axis)
{
    return (rtree_to_double(shape, box[2 * axis]) + rtree_to_double(shape, box[2 * axis + 1])) / 2;
}

void sdb__hilbert_grid_init(struct hilbert_grid *out)
{
    for (unsigned d = 0; d < RTREE_DIMENSIONS_MAX; d++) {
        out->min[d] = DBL_MAX;
        out->max[d] = -DBL_MAX;
        out->scale[d] = 0;
    }
}

void sdb__hilbert_grid_extend(struct hilbert_grid *grid, const struct rtree_shape *shape,
                              const int32_t *box)
{
    for (unsigned d = 0; d < shape->dimensions; d++) {
        double at = centre(shape, box, d);

        if (!isfinite(at)) continue;
        if (at < grid->min[d]) grid->min[d] = at;
        if (at > grid->max[d]) grid->max[d] = at;
    }
}

void sdb__hilbert_grid_finish(struct hilbert_grid *grid, const struct rtree_shape *shape)
{
    for (unsigned d = 0; d < shape->dimensions; d++)
        if (grid->max[d] > grid->min[d])
            grid->scale[d] = UINT32_MAX / (grid->max[d] - grid->min[d]);
}

static INLINE uint32_t grid_position(const struct hilbert_grid *grid,
                                     const struct rtree_shape *shape, const int32_t *box,
                                     unsigned axis)
{
    double at = (centre(shape, box, axis) - grid->min[axis]) * grid->scale[axis];

    return at >= UINT32_MAX ? UINT32_MAX : at > 0 ? (uint32_t)at : 0; /* NaN is 0 */
}

/*
 * Indexed by state << 4 | 2 bits of x << 2 | 2 bits of y. A value is the next state << 4 | 4 bits
 * of the key. Bit 0 of a state swaps the axes, and bit 1 mirrors both.
 */
static const uint8_t plane_steps[64] = {
    0x00, 0x23, 0x14, 0x05, 0x11, 0x12, 0x37, 0x06, 0x3e, 0x3d, 0x18, 0x09, 0x0f, 0x2c, 0x3b, 0x0a,
    0x10, 0x01, 0x2e, 0x1f, 0x33, 0x02, 0x2d, 0x3c, 0x04, 0x27, 0x08, 0x2b, 0x15, 0x16, 0x19, 0x1a,
    0x2a, 0x1b, 0x0c, 0x2f, 0x29, 0x38, 0x1d, 0x1e, 0x26, 0x17, 0x32, 0x31, 0x25, 0x34, 0x03, 0x20,
    0x3a, 0x39, 0x36, 0x35, 0x0b, 0x28, 0x07, 0x24, 0x1c, 0x0d, 0x22, 0x13, 0x3f, 0x0e, 0x21, 0x30
};

static INLINE uint64_t plane_key(uint32_t x, uint32_t y, unsigned bits)
{
    unsigned step = 0;
    uint64_t key = 0;

    for (unsigned done = 0; done < bits; done += 4, x <<= 2, y <<= 2) {
        step = plane_steps[(step & 0x30) | x >> 30 << 2 | y >> 30];
        key = key << 4 | (step & 0x0f);
    }
    return bits ? key << (64 - bits) : 0;
}

static uint64_t space_key(uint32_t *at, unsigned dimensions, unsigned bits)
{
    const unsigned levels = bits / dimensions;
    uint64_t gray = 0, next = UINT64_C(1) << 63;

    for (unsigned level = 0; level < levels && level < 32; level++) {
        uint32_t bit = UINT32_C(1) << (31 - level), lower = bit - 1;

        for (unsigned d = 0; d < dimensions; d++) {
            bool is_set = at[d] & bit;
            uint32_t exchanged = is_set ? 0 : (at[0] ^ at[d]) & lower;

            gray |= is_set ? next : 0;
            next >>= 1;
            at[0] ^= is_set ? lower : exchanged;
            at[d] ^= exchanged;
        }
    }
    for (unsigned shift = 1; shift < 64; shift *= 2) gray ^= gray >> shift;
    return bits ? gray >> (64 - bits) << (64 - bits) : 0;
}

uint64_t sdb__hilbert_key(const struct hilbert_grid *grid, const struct rtree_shape *shape,
                          const int32_t *box, unsigned bits)
{
    uint32_t at[RTREE_DIMENSIONS_MAX] = {0};

    for (unsigned d = 0; d < shape->dimensions; d++) at[d] = grid_position(grid, shape, box, d);
    if (shape->dimensions < 2) return (uint64_t)at[0] << 32;
    if (shape->dimensions == 2) return plane_key(at[0], at[1], bits);
    return space_key(at, shape->dimensions, bits);
}

static void insertion_sort(uint64_t *items, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        uint64_t item = items[i];
        size_t at = i;

        for (; at && items[at - 1] >> 32 > item >> 32; at--) items[at] = items[at - 1];
        items[at] = item;
    }
}

void sdb__sort_by_high_half(uint64_t *items, uint64_t *scratch, size_t count)
{
    uint64_t *from = items, *to = scratch, *swap;
    uint32_t starts[4][256];

    if (count <= INSERTION_SORT_MAX) {
        insertion_sort(items, count);
        return;
    }
    memset(starts, 0, sizeof starts);
    for (size_t i = 0; i < count; i++)
        for (unsigned pass = 0; pass < 4; pass++)
            starts[pass][(uint8_t)(items[i] >> (32 + 8 * pass))]++;
    for (unsigned pass = 0; pass < 4; pass++) {
        unsigned shift = 32 + 8 * pass;
        uint32_t *start = starts[pass], sum = 0;

        if (start[(uint8_t)(from[0] >> shift)] == count) continue;
        for (unsigned digit = 0; digit < 256; digit++) {
            uint32_t size = start[digit];

            start[digit] = sum;
            sum += size;
        }
        for (size_t i = 0; i < count; i++) to[start[(uint8_t)(from[i] >> shift)]++] = from[i];
        swap = from;
        from = to;
        to = swap;
    }
    if (from != items) memcpy(items, from, count * sizeof *items);
}

static void sort_range(const struct rtree_shape *shape, const void *entries, uint64_t *items,
                       uint64_t *scratch, size_t count, unsigned refinements)
{
    struct hilbert_grid grid;

    sdb__hilbert_grid_init(&grid);
    for (size_t i = 0; i < count; i++)
        sdb__hilbert_grid_extend(&grid, shape,
                                 rtree_entry_at(shape, entries, (uint32_t)items[i])->box);
    sdb__hilbert_grid_finish(&grid, shape);
    for (size_t i = 0; i < count; i++) {
        uint32_t index = (uint32_t)items[i];
        const int32_t *box = rtree_entry_at(shape, entries, index)->box;

        items[i] = sdb__hilbert_key(&grid, shape, box, 32) | index;
    }
    sdb__sort_by_high_half(items, scratch, count);
    for (size_t first = 0, end; refinements < REFINEMENTS_MAX && first < count; first = end) {
        for (end = first + 1; end < count && items[end] >> 32 == items[first] >> 32;) end++;
        if (end - first > TIES_MAX && end - first < count)
            sort_range(shape, entries, items + first, scratch, end - first, refinements + 1);
    }
}

void sdb__hilbert_sort(const struct rtree_shape *shape, const void *entries, uint64_t *items,
                       uint64_t *scratch, size_t count)
{
    sort_range(shape, entries, items, scratch, count, 0);
}

void sdb__hilbert_sort_node(const struct rtree_shape *shape, struct rtree_node *node)
{
    uint64_t items[RTREE_SLOTS_MAX] = {0}, scratch[RTREE_SLOTS_MAX];
    int32_t boxes[RTREE_SLOTS_MAX][RTREE_COLUMNS_MAX] = {{0}};
    int64_t ids[RTREE_SLOTS_MAX] = {0};
    struct hilbert_grid grid;

    sdb__hilbert_grid_init(&grid);
    for (unsigned i = 0; i < node->count; i++) {
        ids[i] = node->ids[i];
        rtree_node_get(node, i, boxes[i]);
        sdb__hilbert_grid_extend(&grid, shape, boxes[i]);
    }
    sdb__hilbert_grid_finish(&grid, shape);
    for (unsigned i = 0; i < node->count; i++)
        items[i] = sdb__hilbert_key(&grid, shape, boxes[i], 16) | i;
    sdb__sort_by_high_half(items, scratch, node->count);
    for (unsigned i = 0; i < node->count; i++) {
        node->ids[i] = ids[(uint8_t)items[i]];
        rtree_node_set(node, i, boxes[(uint8_t)items[i]]);
    }
}
