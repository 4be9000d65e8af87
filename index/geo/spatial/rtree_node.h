/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_node.h: the boxes, entries and nodes of an R-tree.
 *
 * A box is an array of 2 * dimensions coordinates: min and max of the first axis, then of the
 * second, and so on. A coordinate is an int32_t. A float32 is mapped to the integer that sorts as
 * it does, so that one set of comparisons serves both coordinate types.
 * In memory a node is column-major, so that a group of 8 entries is compared at once. A node that
 * no longer changes also has the bounding box of each group, which lets a search skip most of it.
 * The stored form is described in docs/format/geo.md.
 */
#ifndef SDB_INDEX_GEO_RTREE_NODE_H
#define SDB_INDEX_GEO_RTREE_NODE_H

#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"

enum {
    RTREE_DIMENSIONS_MAX = 5,
    RTREE_COLUMNS_MAX = 2 * RTREE_DIMENSIONS_MAX,
    RTREE_CAPACITY_MIN = 4,
    RTREE_CAPACITY_MAX = 248, /* one more entry, during a split, still has an 8-bit index */
    RTREE_HEIGHT_MAX = 32,
    RTREE_LANES = 8,          /* entries in a group; columns are padded to whole groups */
    RTREE_SLOTS_MAX = 256,
    RTREE_NODE_BYTES_MAX = 4096
};

/* The largest float coordinate, +infinity. The smallest is its complement. */
#define RTREE_INFINITY INT32_C(0x7f800000)

/* What is fixed when an index is created. */
struct rtree_shape {
    unsigned dimensions;
    unsigned capacity; /* entries in a node; 0 selects as many as fit in 4 KiB */
    bool is_integer;   /* int32 coordinates instead of float32 */
};

static inline unsigned rtree_columns(const struct rtree_shape *shape)
{
    return 2 * shape->dimensions;
}

/* The capacity of a node of RTREE_NODE_BYTES_MAX. */
unsigned sdb__rtree_full_capacity(unsigned dimensions);

/* ---- coordinates and boxes ---------------------------------------------------------------- */

/* `value` must not be NaN. */
static inline int32_t rtree_from_float(float value)
{
    int32_t bits;

    memcpy(&bits, &value, sizeof bits);
    if (bits == INT32_MIN) return 0; /* -0.0 */
    return bits < 0 ? bits ^ INT32_MAX : bits;
}

static inline float rtree_to_float(int32_t coordinate)
{
    int32_t bits = coordinate < 0 ? coordinate ^ INT32_MAX : coordinate;
    float value;

    memcpy(&value, &bits, sizeof value);
    return value;
}

static inline double rtree_to_double(const struct rtree_shape *shape, int32_t coordinate)
{
    return shape->is_integer ? (double)coordinate : (double)rtree_to_float(coordinate);
}

/* The nearest float coordinate that is <= `value`, or >= `value`. `value` must not be NaN. */
int32_t sdb__rtree_round_down(double value);
int32_t sdb__rtree_round_up(double value);

/* Enlarges `box` to hold `other`. */
static inline void rtree_box_extend(int32_t *box, const int32_t *other, unsigned columns)
{
    for (unsigned c = 0; c < columns; c += 2) {
        if (other[c] < box[c]) box[c] = other[c];
        if (other[c + 1] > box[c + 1]) box[c + 1] = other[c + 1];
    }
}

static inline bool rtree_box_covers(const int32_t *outer, const int32_t *inner, unsigned columns)
{
    for (unsigned c = 0; c < columns; c += 2)
        if (inner[c] < outer[c] || inner[c + 1] > outer[c + 1]) return false;
    return true;
}

/* Whether min <= max on every axis, and no float is NaN. */
bool sdb__rtree_box_is_valid(const struct rtree_shape *shape, const int32_t *box);

/* ---- filters ------------------------------------------------------------------------------ */

/* Accepts the boxes with low[c] <= box[c] <= high[c] in every column c. */
struct rtree_filter {
    int32_t low[RTREE_COLUMNS_MAX], high[RTREE_COLUMNS_MAX];
};

void sdb__rtree_filter_all(struct rtree_filter *out);
/* Each of these narrows a filter to the boxes that also intersect, cover or lie within `box`. */
void sdb__rtree_filter_intersects(struct rtree_filter *f, const int32_t *box, unsigned columns);
void sdb__rtree_filter_covers(struct rtree_filter *f, const int32_t *box, unsigned columns);
void sdb__rtree_filter_within(struct rtree_filter *f, const int32_t *box, unsigned columns);

/*
 * The filter for the bounding boxes that may hold an entry which `f` accepts: both ends of the
 * entry lie between their min and max.
 */
static inline void rtree_filter_parents(const struct rtree_filter *f, unsigned columns,
                                        struct rtree_filter *out)
{
    for (unsigned c = 0; c < columns; c += 2) {
        out->low[c] = INT32_MIN;
        out->high[c] = f->high[c] < f->high[c + 1] ? f->high[c] : f->high[c + 1];
        out->low[c + 1] = f->low[c] > f->low[c + 1] ? f->low[c] : f->low[c + 1];
        out->high[c + 1] = INT32_MAX;
    }
}

static inline bool rtree_filter_accepts(const struct rtree_filter *f, const int32_t *box,
                                        unsigned columns)
{
    for (unsigned c = 0; c < columns; c++)
        if (box[c] < f->low[c] || box[c] > f->high[c]) return false;
    return true;
}

/* A set of the slots of one node. */
struct rtree_mask {
    uint64_t words[RTREE_SLOTS_MAX / 64];
};

static inline bool rtree_mask_is_empty(const struct rtree_mask *mask)
{
    return !(mask->words[0] | mask->words[1] | mask->words[2] | mask->words[3]);
}

static inline bool rtree_mask_has(const struct rtree_mask *mask, unsigned slot)
{
    return mask->words[slot / 64] >> slot % 64 & 1;
}

static inline void rtree_mask_clear(struct rtree_mask *mask, unsigned slot)
{
    mask->words[slot / 64] &= ~(UINT64_C(1) << slot % 64);
}

/* Removes the lowest slot. Returns false if there is none. */
static inline bool rtree_mask_take(struct rtree_mask *mask, unsigned *out_slot)
{
    for (unsigned w = 0; w < RTREE_SLOTS_MAX / 64; w++) {
        if (!mask->words[w]) continue;
        *out_slot = 64 * w + (unsigned)__builtin_ctzll(mask->words[w]);
        mask->words[w] &= mask->words[w] - 1;
        return true;
    }
    return false;
}

/* ---- nodes -------------------------------------------------------------------------------- */

struct rtree_node {
    uint16_t count;
    uint16_t stride;  /* slots allocated: a multiple of RTREE_LANES */
    uint8_t level;    /* 0: a leaf */
    uint8_t columns;
    int64_t min_id, max_id;          /* these three are set by sdb__rtree_node_summarize() */
    int32_t box[RTREE_COLUMNS_MAX];
    int32_t *coordinates;            /* [column * stride + slot] */
    int64_t *ids;                    /* of entries in a leaf, otherwise of child nodes */
    struct rtree_node *groups;       /* a slot for the box of each group, without ids; or NULL */
};

static inline unsigned rtree_group_count(unsigned slots)
{
    return (slots + RTREE_LANES - 1) / RTREE_LANES;
}

static inline void rtree_node_get(const struct rtree_node *node, unsigned slot, int32_t *out_box)
{
    for (size_t c = 0; c < node->columns; c++)
        out_box[c] = node->coordinates[c * node->stride + slot];
}

static inline void rtree_node_set(struct rtree_node *node, unsigned slot, const int32_t *box)
{
    for (size_t c = 0; c < node->columns; c++) node->coordinates[c * node->stride + slot] = box[c];
}

static inline void rtree_node_append(struct rtree_node *node, int64_t id, const int32_t *box)
{
    node->ids[node->count] = id;
    rtree_node_set(node, node->count++, box);
}

/* An empty node with room for `slots` entries, or NULL. One allocation: sdb__mem_free(). */
struct rtree_node *sdb__rtree_node_new(const sdb_allocator *a, unsigned columns, unsigned level,
                                       unsigned slots);
/* A copy with room for `slots` >= node->count entries, or NULL. */
struct rtree_node *sdb__rtree_node_copy(const sdb_allocator *a, const struct rtree_node *node,
                                        unsigned slots);
/* A copy of a summarized node that will not be changed, with group boxes; or NULL. */
struct rtree_node *sdb__rtree_node_freeze(const sdb_allocator *a, const struct rtree_node *node);
size_t sdb__rtree_node_memory(const struct rtree_node *node);
/* Computes the bounding box and the range of ids of a node that is not empty. */
void sdb__rtree_node_summarize(struct rtree_node *node);

/* Writes a summarized node to `to`, which has RTREE_NODE_BYTES_MAX bytes. Returns the size. */
size_t sdb__rtree_node_encode(const struct rtree_node *node, uint8_t *to);
/* Validates a stored node and returns it summarized and frozen. SDB_CORRUPT, SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__rtree_node_decode(const sdb_allocator *a,
                                               const struct rtree_shape *shape, sdb_slice stored,
                                               struct rtree_node **out);

/* ---- kernels (rtree_kernels.c) ------------------------------------------------------------ */

/* The slots whose boxes the filter accepts. */
void sdb__rtree_match(const struct rtree_node *node, const struct rtree_filter *filter,
                      struct rtree_mask *out);
/* The squared Euclidean distance, at most DBL_MAX, from a finite point to the boxes of a group. */
void sdb__rtree_distances(const struct rtree_shape *shape, const struct rtree_node *node,
                          unsigned group, const double *point, double out[RTREE_LANES]);
/* The same two without AVX2: for other processors, and as the reference in tests. */
void sdb__rtree_match_portable(const struct rtree_node *node, const struct rtree_filter *filter,
                               struct rtree_mask *out);
void sdb__rtree_distances_portable(const struct rtree_shape *shape, const struct rtree_node *node,
                                   unsigned group, const double *point, double out[RTREE_LANES]);

/* ---- R* heuristics (rtree_split.c) -------------------------------------------------------- */

/* The slot of an inner node under which to insert `box`. */
unsigned sdb__rtree_choose_subtree(const struct rtree_shape *shape, const struct rtree_node *node,
                                   const int32_t *box);
/* Orders the slots of an overfull node, and returns how many of them stay in it. */
unsigned sdb__rtree_choose_split(const struct rtree_shape *shape, const struct rtree_node *node,
                                 uint8_t out_order[RTREE_SLOTS_MAX]);

#endif
