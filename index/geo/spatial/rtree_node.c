/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_node.c: boxes, filters, and the stored form of a node.
 *
 * Ids are stored as offsets from the node's smallest id, in as few whole bytes as the largest
 * offset needs. Decoding validates every box, so no other code meets NaN or min > max.
 */
#include "index/geo/spatial/rtree_node.h"

#include <float.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum {
    NODE_HEAD = 11, /* level u8, count u8, id width u8, smallest id i64 */
    COLUMN_ALIGNMENT = 32,
    GROUPED_MIN = 2 * RTREE_LANES + 1 /* a smaller node gets no group boxes */
};

unsigned sdb__rtree_full_capacity(unsigned dimensions)
{
    unsigned fit = (RTREE_NODE_BYTES_MAX - NODE_HEAD - 8) / (8 * dimensions + 8);

    return fit / RTREE_LANES * RTREE_LANES;
}

int32_t sdb__rtree_round_down(double value)
{
    float nearest;
    int32_t below;

    if (value > FLT_MAX) return value > DBL_MAX ? RTREE_INFINITY : RTREE_INFINITY - 1;
    if (value < -FLT_MAX) return ~RTREE_INFINITY;
    nearest = (float)value;
    below = rtree_from_float(nearest) - (nearest > value && !MUTANT(rtree_rounds_to_nearest));
    return below == -1 ? -2 : below; /* -1 would be -0.0, which is not below zero */
}

int32_t sdb__rtree_round_up(double value)
{
    return rtree_from_float(-rtree_to_float(sdb__rtree_round_down(-value)));
}

bool sdb__rtree_box_is_valid(const struct rtree_shape *shape, const int32_t *box)
{
    for (unsigned c = 0; c < rtree_columns(shape); c += 2) {
        if (box[c] > box[c + 1]) return false;
        if (!shape->is_integer && (box[c] < ~RTREE_INFINITY || box[c + 1] > RTREE_INFINITY))
            return false;
    }
    return true;
}

static int32_t smaller(int32_t a, int32_t b) { return a < b ? a : b; }
static int32_t larger(int32_t a, int32_t b) { return a > b ? a : b; }

void sdb__rtree_filter_all(struct rtree_filter *out)
{
    for (unsigned c = 0; c < RTREE_COLUMNS_MAX; c++) {
        out->low[c] = INT32_MIN;
        out->high[c] = INT32_MAX;
    }
}

void sdb__rtree_filter_intersects(struct rtree_filter *f, const int32_t *box, unsigned columns)
{
    for (unsigned c = 0; c < columns; c += 2) {
        f->high[c] = smaller(f->high[c], box[c + 1]);
        f->low[c + 1] = larger(f->low[c + 1], box[c]);
    }
}

void sdb__rtree_filter_covers(struct rtree_filter *f, const int32_t *box, unsigned columns)
{
    for (unsigned c = 0; c < columns; c += 2) {
        f->high[c] = smaller(f->high[c], box[c]);
        f->low[c + 1] = larger(f->low[c + 1], box[c + 1]);
    }
}

void sdb__rtree_filter_within(struct rtree_filter *f, const int32_t *box, unsigned columns)
{
    for (unsigned c = 0; c < columns; c += 2) {
        f->low[c] = larger(f->low[c], box[c]);
        f->high[c + 1] = smaller(f->high[c + 1], box[c + 1]);
    }
}

static size_t padded(unsigned slots) { return (size_t)rtree_group_count(slots) * RTREE_LANES; }

/* The layout: the node, that of its groups, their columns, its own columns, its ids. */
static size_t memory_for(size_t columns, size_t stride, size_t group_stride)
{
    return (group_stride ? 2 : 1) * sizeof(struct rtree_node) + COLUMN_ALIGNMENT +
           (group_stride + stride) * columns * sizeof(int32_t) + stride * sizeof(int64_t);
}

size_t sdb__rtree_node_memory(const struct rtree_node *node)
{
    return memory_for(node->columns, node->stride, node->groups ? node->groups->stride : 0);
}

static struct rtree_node *allocate(const sdb_allocator *a, size_t columns, unsigned level,
                                   unsigned slots, bool is_frozen)
{
    size_t stride = padded(slots);
    size_t group_stride = is_frozen && slots >= GROUPED_MIN ? padded(rtree_group_count(slots)) : 0;
    struct rtree_node *node = sdb__mem_alloc(a, memory_for(columns, stride, group_stride));
    uint8_t *data;

    if (!node) return NULL;
    data = (uint8_t *)(node + (group_stride ? 2 : 1));
    data += -(uintptr_t)data % COLUMN_ALIGNMENT;
    memset(data, 0, columns * (group_stride + stride) * sizeof(int32_t)); /* kernels read padding */
    *node = (struct rtree_node){.stride = (uint16_t)stride, .level = (uint8_t)level,
                                .columns = (uint8_t)columns, .coordinates = (void *)data};
    if (group_stride) {
        node[1] = node[0];
        node[1].stride = (uint16_t)group_stride;
        node->groups = node + 1;
        node->coordinates += columns * group_stride;
    }
    node->ids = (void *)(node->coordinates + columns * stride);
    return node;
}

struct rtree_node *sdb__rtree_node_new(const sdb_allocator *a, unsigned columns, unsigned level,
                                       unsigned slots)
{
    return allocate(a, columns, level, slots, false);
}

static void compute_groups(const struct rtree_node *node)
{
    struct rtree_node *groups = node->groups;

    if (!groups) return;
    groups->count = (uint16_t)rtree_group_count(node->count);
    for (size_t c = 0; c < node->columns; c += 2) {
        const int32_t *mins = node->coordinates + c * node->stride, *maxes = mins + node->stride;

        for (size_t group = 0, i = 0; group < groups->count; group++) {
            size_t end = i + RTREE_LANES < node->count ? i + RTREE_LANES : node->count;
            int32_t min = INT32_MAX, max = INT32_MIN;

            for (; i < end; i++) {
                min = smaller(min, mins[i]);
                max = larger(max, maxes[i]);
            }
            groups->coordinates[c * groups->stride + group] = min;
            groups->coordinates[(c + 1) * groups->stride + group] = max;
        }
    }
}

/* `copy` may be NULL. */
static struct rtree_node *copy_into(struct rtree_node *copy, const struct rtree_node *node)
{
    if (!copy) return NULL;
    copy->count = node->count;
    copy->min_id = node->min_id;
    copy->max_id = node->max_id;
    memcpy(copy->box, node->box, sizeof copy->box);
    for (size_t c = 0; c < node->columns; c++)
        memcpy(copy->coordinates + c * copy->stride, node->coordinates + c * node->stride,
               node->count * sizeof(int32_t));
    memcpy(copy->ids, node->ids, node->count * sizeof(int64_t));
    compute_groups(copy);
    return copy;
}

struct rtree_node *sdb__rtree_node_copy(const sdb_allocator *a, const struct rtree_node *node,
                                        unsigned slots)
{
    return copy_into(allocate(a, node->columns, node->level, slots, false), node);
}

struct rtree_node *sdb__rtree_node_freeze(const sdb_allocator *a, const struct rtree_node *node)
{
    return copy_into(allocate(a, node->columns, node->level, node->count, true), node);
}

void sdb__rtree_node_summarize(struct rtree_node *node)
{
    int64_t min_id = INT64_MAX, max_id = INT64_MIN;

    for (size_t c = 0; c < node->columns; c += 2) {
        const int32_t *mins = node->coordinates + c * node->stride, *maxes = mins + node->stride;
        int32_t min = INT32_MAX, max = INT32_MIN;

        for (unsigned i = 0; i < node->count; i++) {
            min = smaller(min, mins[i]);
            max = larger(max, maxes[i]);
        }
        node->box[c] = min;
        node->box[c + 1] = max;
    }
    for (unsigned i = 0; i < node->count; i++) {
        min_id = node->ids[i] < min_id ? node->ids[i] : min_id;
        max_id = node->ids[i] > max_id ? node->ids[i] : max_id;
    }
    node->min_id = min_id;
    node->max_id = max_id;
}

size_t sdb__rtree_node_encode(const struct rtree_node *node, uint8_t *to)
{
    uint64_t base = (uint64_t)node->min_id, span = (uint64_t)node->max_id - base;
    unsigned width = span ? 8 - (unsigned)__builtin_clzll(span) / 8 : 0;
    size_t count = node->count;
    uint8_t *at = to + NODE_HEAD;

    to[0] = node->level;
    to[1] = (uint8_t)count;
    to[2] = (uint8_t)width;
    put_u64(to + 3, base);
    /* Each 8-byte store is partly overwritten by the next one. */
    for (size_t i = 0; i < count; i++, at += width) put_u64(at, (uint64_t)node->ids[i] - base);
    for (size_t c = 0; c < node->columns; c++) {
        const int32_t *column = node->coordinates + c * node->stride;

        for (size_t i = 0; i < count; i++, at += 4) put_u32(at, (uint32_t)column[i]);
    }
    return (size_t)(at - to);
}

/* Returns false if some box has min > max. */
static bool decode_boxes(struct rtree_node *node, const uint8_t *from)
{
    size_t count = node->count;
    bool is_reversed = false;

    for (size_t c = 0; c < node->columns; c += 2, from += 8 * count) {
        int32_t *mins = node->coordinates + c * node->stride, *maxes = mins + node->stride;

        for (size_t i = 0; i < count; i++) {
            int32_t min = (int32_t)get_u32(from + 4 * i);
            int32_t max = (int32_t)get_u32(from + 4 * (count + i));

            is_reversed |= min > max;
            mins[i] = min;
            maxes[i] = max;
        }
    }
    return !is_reversed;
}

sdb_status sdb__rtree_node_decode(const sdb_allocator *a, const struct rtree_shape *shape,
                                  sdb_slice stored, struct rtree_node **out)
{
    const uint8_t *from = stored.data;
    size_t columns = rtree_columns(shape), count, width;
    struct rtree_node *node;
    uint64_t base, keep;
    bool is_ordered;

    if (stored.size < NODE_HEAD) return FAIL(SDB_CORRUPT, "a node is truncated");
    count = from[1];
    width = from[2];
    if (from[0] >= RTREE_HEIGHT_MAX || !count || count > shape->capacity || width > 8 ||
        stored.size != NODE_HEAD + count * (width + 4 * columns))
        return FAIL(SDB_CORRUPT, "a node has an invalid header");
    node = allocate(a, columns, from[0], (unsigned)count, true);
    if (!node) return SDB_NOMEM;
    node->count = (uint16_t)count;
    base = get_u64(from + 3);
    keep = width == 8 ? UINT64_MAX : (UINT64_C(1) << 8 * width) - 1;
    from += NODE_HEAD;
    /* At least 8 bytes of coordinates follow, so the loads stay within the value. */
    for (size_t i = 0; i < count; i++, from += width)
        node->ids[i] = (int64_t)(base + (get_u64(from) & keep));
    is_ordered = decode_boxes(node, from);
    sdb__rtree_node_summarize(node);
    if (!is_ordered || !sdb__rtree_box_is_valid(shape, node->box)) {
        sdb__mem_free(a, node);
        return FAIL(SDB_CORRUPT, "a node has an invalid box");
    }
    compute_groups(node);
    *out = node;
    return SDB_OK;
}
