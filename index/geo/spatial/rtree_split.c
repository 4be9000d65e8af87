/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_split.c: the R*-tree's choice of a subtree for a new box, and its split of a full node.
 *
 * Source: Beckmann, Kriegel, Schneider and Seeger, "The R*-tree", 1990. As in the revised R*-tree
 *   (Beckmann and Seeger, 2009), a child that already covers the box is taken without looking at
 *   overlap, and the margin decides where volumes are zero.
 * Costs: one SIMD pass if a child covers the box. Otherwise overlap is computed for the few
 *   children that grow least.
 */
#include <float.h>

#include "engine/base/inline.h"
#include "index/geo/spatial/hilbert.h"
#include "index/geo/spatial/rtree_node.h"

enum { OVERLAP_CANDIDATES = 4, MIN_FILL_PERCENT = 40 };

/* Compared by volume, then by margin. */
struct measure {
    double volume, margin;
};

static bool is_less(struct measure a, struct measure b)
{
    return a.volume < b.volume || (a.volume == b.volume && a.margin < b.margin);
}

/* Infinite coordinates count as the largest finite ones, so no result is NaN. */
static INLINE double finite_value(const struct rtree_shape *shape, int32_t v)
{
    if (shape->is_integer) return v;
    return rtree_to_float(v - (v == RTREE_INFINITY) + (v == ~RTREE_INFINITY));
}

static INLINE struct measure measure_box(const struct rtree_shape *shape, const int32_t *box)
{
    struct measure m = {1, 0};

    for (unsigned c = 0; c < rtree_columns(shape); c += 2) {
        double side = finite_value(shape, box[c + 1]) - finite_value(shape, box[c]);

        m.volume *= side;
        m.margin += side;
    }
    return m;
}

static struct measure measure_overlap(const struct rtree_shape *shape, const int32_t *a,
                                      const int32_t *b)
{
    int32_t common[RTREE_COLUMNS_MAX] = {0};

    for (unsigned c = 0; c < rtree_columns(shape); c += 2) {
        common[c] = a[c] > b[c] ? a[c] : b[c];
        common[c + 1] = a[c + 1] < b[c + 1] ? a[c + 1] : b[c + 1];
        if (common[c] > common[c + 1]) return (struct measure){0, 0};
    }
    return measure_box(shape, common);
}

/* ---- choose subtree ----------------------------------------------------------------------- */

static unsigned smallest_of(const struct rtree_shape *shape, const struct rtree_node *node,
                            struct rtree_mask slots)
{
    struct measure least = {DBL_MAX, DBL_MAX};
    int32_t box[RTREE_COLUMNS_MAX] = {0};
    unsigned best = 0, slot;

    while (rtree_mask_take(&slots, &slot)) {
        struct measure m;

        rtree_node_get(node, slot, box);
        m = measure_box(shape, box);
        if (is_less(m, least)) {
            least = m;
            best = slot;
        }
    }
    return best;
}

/* Finds the slots that grow least by taking `box`, best first. Returns their number. */
static unsigned least_enlarged(const struct rtree_shape *shape, const struct rtree_node *node,
                               const int32_t *box, unsigned out[OVERLAP_CANDIDATES])
{
    struct measure growth[OVERLAP_CANDIDATES];
    double ends[RTREE_COLUMNS_MAX] = {0};
    unsigned count = 0;

    for (unsigned c = 0; c < node->columns; c++) ends[c] = finite_value(shape, box[c]);
    for (unsigned slot = 0; slot < node->count; slot++) {
        double before = 1, after = 1, margin = 0;
        struct measure m;
        unsigned at;

        for (size_t c = 0; c < node->columns; c += 2) {
            double min = finite_value(shape, node->coordinates[c * node->stride + slot]);
            double max = finite_value(shape, node->coordinates[(c + 1) * node->stride + slot]);
            double side = (max > ends[c + 1] ? max : ends[c + 1]) - (min < ends[c] ? min : ends[c]);

            before *= max - min;
            after *= side;
            margin += side - (max - min);
        }
        m = (struct measure){after - before, margin};
        if (count == OVERLAP_CANDIDATES && !is_less(m, growth[count - 1])) continue;
        if (count < OVERLAP_CANDIDATES) count++;
        for (at = count - 1; at && is_less(m, growth[at - 1]); at--) {
            growth[at] = growth[at - 1];
            out[at] = out[at - 1];
        }
        growth[at] = m;
        out[at] = slot;
    }
    return count;
}

/* How much more a child would overlap its siblings if it took `box`. */
static double overlap_growth(const struct rtree_shape *shape, const struct rtree_node *node,
                             unsigned slot, const int32_t *box)
{
    int32_t before[RTREE_COLUMNS_MAX] = {0}, after[RTREE_COLUMNS_MAX];
    int32_t sibling[RTREE_COLUMNS_MAX] = {0};
    struct rtree_filter filter;
    struct rtree_mask touched;
    double growth = 0;
    unsigned other;

    rtree_node_get(node, slot, before);
    memcpy(after, before, sizeof after);
    rtree_box_extend(after, box, node->columns);
    sdb__rtree_filter_all(&filter);
    sdb__rtree_filter_intersects(&filter, after, node->columns);
    sdb__rtree_match(node, &filter, &touched);
    rtree_mask_clear(&touched, slot);
    while (rtree_mask_take(&touched, &other)) {
        rtree_node_get(node, other, sibling);
        growth += measure_overlap(shape, after, sibling).volume -
                  measure_overlap(shape, before, sibling).volume;
    }
    return growth;
}

unsigned sdb__rtree_choose_subtree(const struct rtree_shape *shape, const struct rtree_node *node,
                                   const int32_t *box)
{
    unsigned candidates[OVERLAP_CANDIDATES] = {0}, count, best;
    struct rtree_filter filter;
    struct rtree_mask covering;
    double least = DBL_MAX;

    sdb__rtree_filter_all(&filter);
    sdb__rtree_filter_covers(&filter, box, node->columns);
    sdb__rtree_match(node, &filter, &covering);
    if (!rtree_mask_is_empty(&covering)) return smallest_of(shape, node, covering);
    count = least_enlarged(shape, node, box, candidates);
    best = candidates[0];
    for (unsigned i = 0; node->level == 1 && i < count && least > 0; i++) {
        double growth = overlap_growth(shape, node, candidates[i], box);

        if (growth < least) {
            least = growth;
            best = candidates[i];
        }
    }
    return best;
}

/* ---- split -------------------------------------------------------------------------------- */

/* The best of the splits that keep the slots sorted by one column. */
struct split {
    uint8_t order[RTREE_SLOTS_MAX];
    unsigned left;
    struct measure overlap, size;
    double margins; /* the sum over all of these splits */
};

static void sort_slots(const struct rtree_node *node, size_t column, uint8_t *out_order)
{
    const int32_t *values = node->coordinates + column * node->stride;
    uint64_t keys[RTREE_SLOTS_MAX], scratch[RTREE_SLOTS_MAX];

    for (unsigned i = 0; i < node->count; i++)
        keys[i] = (uint64_t)((uint32_t)values[i] ^ UINT32_C(1) << 31) << 32 | i;
    sdb__sort_by_high_half(keys, scratch, node->count);
    for (unsigned i = 0; i < node->count; i++) out_order[i] = (uint8_t)keys[i];
}

static bool is_better(struct measure overlap, struct measure size, const struct split *than)
{
    if (overlap.volume != than->overlap.volume) return overlap.volume < than->overlap.volume;
    return is_less(size, than->size);
}

static void split_by_column(const struct rtree_shape *shape, const struct rtree_node *node,
                            unsigned column, struct split *out)
{
    unsigned count = node->count, min_fill = count * MIN_FILL_PERCENT / 100;
    int32_t right[RTREE_SLOTS_MAX][RTREE_COLUMNS_MAX] = {{0}}; /* [i]: of the slots from i on */
    int32_t left[RTREE_COLUMNS_MAX] = {0}, box[RTREE_COLUMNS_MAX] = {0};

    *out = (struct split){.overlap = {DBL_MAX, DBL_MAX}, .left = count / 2};
    sort_slots(node, column, out->order);
    for (unsigned i = count; i-- > min_fill;) {
        rtree_node_get(node, out->order[i], right[i]);
        if (i + 1 < count) rtree_box_extend(right[i], right[i + 1], node->columns);
    }
    rtree_node_get(node, out->order[0], left);
    for (unsigned i = 1; i <= count - min_fill; i++) {
        if (i >= min_fill) {
            struct measure a = measure_box(shape, left), b = measure_box(shape, right[i]);
            struct measure size = {a.volume + b.volume, a.margin + b.margin};
            struct measure overlap = measure_overlap(shape, left, right[i]);

            out->margins += size.margin;
            if (is_better(overlap, size, out)) {
                out->overlap = overlap;
                out->size = size;
                out->left = i;
            }
        }
        rtree_node_get(node, out->order[i], box);
        rtree_box_extend(left, box, node->columns);
    }
}

unsigned sdb__rtree_choose_split(const struct rtree_shape *shape, const struct rtree_node *node,
                                 uint8_t out_order[RTREE_SLOTS_MAX])
{
    struct split by_min, by_max;
    double least = 0;
    unsigned left = 0;

    for (unsigned c = 0; c < node->columns; c += 2) {
        const struct split *best = &by_min;

        split_by_column(shape, node, c, &by_min);
        split_by_column(shape, node, c + 1, &by_max);
        if (c && by_min.margins + by_max.margins >= least) continue;
        least = by_min.margins + by_max.margins;
        if (is_better(by_max.overlap, by_max.size, &by_min)) best = &by_max;
        memcpy(out_order, best->order, RTREE_SLOTS_MAX);
        left = best->left;
    }
    return left;
}
