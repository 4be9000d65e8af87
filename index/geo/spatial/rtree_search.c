/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_search.c: cursors for window queries and for nearest neighbours.
 *
 * Nearest neighbours are found best-first (Hjaltason and Samet, 1999), over all runs at once. The
 * heap holds one item for each open node rather than for each entry: the node offers its nearest
 * group of 8 slots. A group counts with the distance to its box until it is the nearest of all, and
 * only then are its slots measured.
 */
#include <float.h>
#include <math.h>

#include "engine/base/heap.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

enum { GROUPS_MAX = RTREE_SLOTS_MAX / RTREE_LANES };

/* An open node. A slot that has been taken has an infinite distance. */
struct nearest_node {
    struct rtree_pin pin;
    bool is_root;                /* the view holds its pin */
    unsigned group, group_count; /* `group` is the nearest */
    uint32_t unmeasured;         /* a bit for each group */
    size_t run;
    struct rtree_mask live;      /* the slots that exist and have no tombstone */
    struct nearest_node *next_spare;
    double group_min[GROUPS_MAX];
    double distances[RTREE_SLOTS_MAX];
};

struct nearest_item {
    double distance;
    struct nearest_node *node;
};

sdb_status sdb__rtree_cursor_new(struct rtree *tree, struct rtree_cursor **out)
{
    struct rtree_cursor *cursor = sdb__mem_zalloc(tree->allocator, 1, sizeof *cursor);

    if (!cursor) return SDB_NOMEM;
    cursor->io.tree = tree;
    *out = cursor;
    return SDB_OK;
}

static void close_node(struct rtree_cursor *cursor, struct nearest_node *open)
{
    if (!open->is_root) sdb__rtree_unpin(cursor->io.tree, &open->pin);
    open->next_spare = cursor->spare;
    cursor->spare = open;
}

void sdb__rtree_cursor_stop(struct rtree_cursor *cursor)
{
    struct rtree *tree = cursor->io.tree;
    struct rtree_cursor **link = &tree->searching;

    if (!cursor->view) return;
    sdb__rtree_walk_done(&cursor->walk);
    sdb__rtree_guard_done(&cursor->guard);
    while (cursor->heap_count) close_node(cursor, cursor->heap[--cursor->heap_count].node);
    while (*link != cursor) link = &(*link)->next_searching;
    *link = cursor->next_searching;
    sdb__rtree_view_release(tree, cursor->view);
    cursor->view = NULL;
}

void sdb__rtree_cursor_free(struct rtree_cursor *cursor)
{
    const sdb_allocator *a;

    if (!cursor) return;
    a = cursor->io.tree->allocator;
    sdb__rtree_cursor_stop(cursor);
    while (cursor->spare) {
        struct nearest_node *open = cursor->spare;

        cursor->spare = open->next_spare;
        sdb__mem_free(a, open);
    }
    sdb__mem_free(a, cursor->heap);
    sdb__mem_free(a, cursor);
}

static sdb_status begin(struct rtree_cursor *cursor, const struct rtree_io *io)
{
    sdb__rtree_cursor_stop(cursor);
    cursor->io = *io;
    TRY(sdb__rtree_view_for_search(io, &cursor->view));
    cursor->rollbacks = io->tree->rollbacks;
    cursor->next_searching = io->tree->searching;
    io->tree->searching = cursor;
    return SDB_OK;
}

sdb_status sdb__rtree_cursor_end(struct rtree_cursor *cursor, sdb_status status)
{
    sdb__rtree_cursor_stop(cursor);
    if (status != SDB_CORRUPT || cursor->rollbacks == cursor->io.tree->rollbacks) return status;
    return FAIL(SDB_INVALID, "cannot continue a spatial search: its entries were rolled back");
}

/* ---- windows ------------------------------------------------------------------------------ */

sdb_status sdb__rtree_search(struct rtree_cursor *cursor, const struct rtree_io *io,
                             const struct rtree_filter *filter)
{
    TRY(begin(cursor, io));
    cursor->filter = *filter;
    cursor->run = SIZE_MAX; /* before the first */
    cursor->slots = (struct rtree_mask){{0}};
    return SDB_OK;
}

static sdb_status next_leaf(struct rtree_cursor *cursor)
{
    const struct rtree_view *view = cursor->view;
    sdb_status status;

    while ((status = sdb__rtree_walk_next(&cursor->walk, &cursor->leaf, &cursor->slots)) ==
           SDB_END) {
        sdb__rtree_walk_done(&cursor->walk);
        if (++cursor->run == view->count) return SDB_END;
        sdb__rtree_walk_start(&cursor->walk, &cursor->io, &view->runs[cursor->run].entries,
                              &cursor->filter);
    }
    if (status != SDB_OK || cursor->run + 1 >= view->tombstones_end) return status;
    return sdb__rtree_hide_deleted(&cursor->io, view, cursor->run, cursor->leaf, &cursor->filter,
                                   &cursor->slots);
}

sdb_status sdb__rtree_next_leaf(struct rtree_cursor *cursor, const struct rtree_node **out_leaf,
                                struct rtree_mask *out_slots)
{
    sdb_status status = cursor->view ? next_leaf(cursor) : SDB_END;

    if (status != SDB_OK) return sdb__rtree_cursor_end(cursor, status);
    *out_leaf = cursor->leaf;
    *out_slots = cursor->slots;
    return SDB_OK;
}

/* Appends entries of the present leaf to the `count` that there are. Returns the new count. */
static unsigned take_entries(struct rtree_cursor *cursor, unsigned count, unsigned max,
                             int64_t *ids, int32_t *boxes)
{
    const struct rtree_node *leaf = cursor->leaf;

    for (unsigned w = 0; w < RTREE_SLOTS_MAX / 64; w++) {
        uint64_t bits = cursor->slots.words[w];

        for (; bits && count < max; bits &= bits - 1, count++) {
            unsigned slot = 64 * w + (unsigned)__builtin_ctzll(bits);

            ids[count] = leaf->ids[slot];
            if (boxes) rtree_node_get(leaf, slot, boxes + (size_t)count * leaf->columns);
        }
        cursor->slots.words[w] = bits;
    }
    return count;
}

sdb_status sdb__rtree_next(struct rtree_cursor *cursor, unsigned max, int64_t *out_ids,
                           int32_t *out_boxes, unsigned *out_count)
{
    unsigned count = 0;

    while (cursor->view && (count = take_entries(cursor, count, max, out_ids, out_boxes)) < max) {
        sdb_status status = next_leaf(cursor);

        if (status == SDB_END) sdb__rtree_cursor_stop(cursor);
        else if (status != SDB_OK) return sdb__rtree_cursor_end(cursor, status);
    }
    *out_count = count;
    return count ? SDB_OK : SDB_END;
}

/* ---- nearest neighbours ------------------------------------------------------------------- */

struct heap_context {
    struct nearest_item *items, held;
};

static bool item_before(const void *context, size_t a, size_t b)
{
    const struct heap_context *h = context;

    return (a == HEAP_HELD ? h->held : h->items[a]).distance <
           (b == HEAP_HELD ? h->held : h->items[b]).distance;
}

static void item_move(void *context, size_t to, size_t from)
{
    struct heap_context *h = context;

    h->items[to] = h->items[from];
}

/* Puts an item into the heap, whose place `at` is free. */
static void settle(struct rtree_cursor *cursor, size_t at, struct nearest_item item)
{
    static const struct heap_rules rules = {item_before, item_move};
    struct heap_context h = {cursor->heap, item};

    cursor->heap[heap_settle(&rules, &h, cursor->heap_count, at)] = item;
}

static double lesser(double a, double b) { return a < b ? a : b; }

static void update_group(struct nearest_node *open, size_t group)
{
    const double *d = open->distances + group * RTREE_LANES;

    open->group_min[group] = lesser(lesser(lesser(d[0], d[1]), lesser(d[2], d[3])),
                                    lesser(lesser(d[4], d[5]), lesser(d[6], d[7])));
}

static struct nearest_item offer(struct nearest_node *open)
{
    double least = open->group_min[0];
    unsigned best = 0;

    for (unsigned group = 1; group < open->group_count; group++) {
        best = open->group_min[group] < least ? group : best;
        least = lesser(open->group_min[group], least);
    }
    open->group = best;
    return (struct nearest_item){least, open};
}

/* Measures the slots of a group that are in `wanted`. The others get an infinite distance. */
static void measure(const struct rtree_cursor *cursor, const struct rtree_node *node,
                    unsigned group, unsigned wanted, double out[RTREE_LANES])
{
    const struct rtree_shape *shape = &cursor->io.tree->shape;
    double box[RTREE_COLUMNS_MAX];

    if (!cursor->metric.bound) sdb__rtree_distances(shape, node, group, cursor->metric.point, out);
    for (size_t i = 0; cursor->metric.bound && i < RTREE_LANES; i++) {
        const int32_t *slot = node->coordinates + (size_t)group * RTREE_LANES + i;

        if (!(wanted >> i & 1)) continue;
        for (size_t c = 0; c < node->columns; c++)
            box[c] = rtree_to_double(shape, slot[c * node->stride]);
        out[i] = lesser(cursor->metric.bound(cursor->metric.context, box), DBL_MAX);
    }
    for (unsigned rest = wanted ^ 0xff; rest; rest &= rest - 1) out[__builtin_ctz(rest)] = INFINITY;
}

static void measure_group(const struct rtree_cursor *cursor, struct nearest_node *open,
                          unsigned group)
{
    size_t first = (size_t)group * RTREE_LANES;

    __builtin_prefetch(open->pin.node->ids + first);
    measure(cursor, open->pin.node, group, (uint8_t)(open->live.words[first / 64] >> first % 64),
            open->distances + first);
    open->unmeasured &= ~(UINT32_C(1) << group);
    update_group(open, group);
}

static uint64_t low_bits(unsigned count, unsigned skipped)
{
    if (count <= skipped) return 0;
    return count - skipped >= 64 ? UINT64_MAX : (UINT64_C(1) << (count - skipped)) - 1;
}

static sdb_status prepare_node(struct rtree_cursor *cursor, struct nearest_node *open)
{
    const struct rtree_node *node = open->pin.node;
    unsigned groups = open->group_count = rtree_group_count(node->count);

    for (unsigned w = 0; w < RTREE_SLOTS_MAX / 64; w++)
        open->live.words[w] = low_bits(node->count, 64 * w);
    if (!node->level && open->run + 1 < cursor->view->tombstones_end)
        TRY(sdb__rtree_hide_deleted(&cursor->io, cursor->view, open->run, node, &cursor->filter,
                                    &open->live));
    open->unmeasured = UINT32_MAX;
    for (unsigned first = 0; node->groups && first < groups; first += RTREE_LANES)
        measure(cursor, node->groups, first / RTREE_LANES, (uint8_t)low_bits(groups, first),
                open->group_min + first);
    for (unsigned group = 0; !node->groups && group < groups; group++)
        measure_group(cursor, open, group);
    return sdb__mem_reserve(cursor->io.tree->allocator, &cursor->heap, &cursor->heap_capacity,
                            cursor->heap_count + 1, sizeof *cursor->heap);
}

/* Adds a node to the heap. It takes the pin of a node that is not a root, also if it fails. */
static sdb_status open_node(struct rtree_cursor *cursor, size_t run, struct rtree_pin pin,
                            bool is_root)
{
    const struct rtree *tree = cursor->io.tree;
    struct nearest_node *open = cursor->spare;
    sdb_status status;

    if (open) cursor->spare = open->next_spare;
    else open = sdb__mem_alloc(tree->allocator, sizeof *open);
    if (!open) {
        if (!is_root) sdb__rtree_unpin(tree, &pin);
        return SDB_NOMEM;
    }
    open->pin = pin;
    open->is_root = is_root;
    open->run = run;
    status = prepare_node(cursor, open);
    if (status != SDB_OK) {
        close_node(cursor, open);
        return status;
    }
    settle(cursor, cursor->heap_count++, offer(open));
    return SDB_OK;
}

sdb_status sdb__rtree_search_nearest(struct rtree_cursor *cursor, const struct rtree_io *io,
                                     const struct rtree_metric *metric)
{
    TRY(begin(cursor, io));
    cursor->metric = *metric;
    sdb__rtree_filter_all(&cursor->filter);
    for (size_t run = 0; run < cursor->view->count; run++) {
        const struct rtree_root *root = &cursor->view->runs[run].entries;
        sdb_status status = root->count ? open_node(cursor, run, root->pin, true) : SDB_OK;

        if (status != SDB_OK) return sdb__rtree_cursor_end(cursor, status);
    }
    return SDB_OK;
}

static unsigned take_nearest_slot(struct nearest_node *open)
{
    unsigned slot = open->group * RTREE_LANES;

    while (open->distances[slot] != open->group_min[open->group]) slot++;
    open->distances[slot] = INFINITY;
    update_group(open, open->group);
    return slot;
}

/* Replaces the top of the heap with the next offer of its node, which is closed if it has none. */
static void advance_top(struct rtree_cursor *cursor)
{
    struct nearest_item item = offer(cursor->heap[0].node);

    if (item.distance > DBL_MAX) {
        close_node(cursor, item.node);
        item = cursor->heap[--cursor->heap_count];
    }
    if (cursor->heap_count) settle(cursor, 0, item);
}

static sdb_status open_child(struct rtree_cursor *cursor, size_t run, uint64_t id, int level)
{
    struct rtree_pin pin;

    if (level) TRY(sdb__rtree_guard_visit(cursor->io.tree, &cursor->guard, id));
    TRY(sdb__rtree_pin(&cursor->io, id, level, &pin));
    return open_node(cursor, run, pin, false);
}

sdb_status sdb__rtree_next_nearest(struct rtree_cursor *cursor, int64_t *out_id, int32_t *out_box,
                                   double *out_distance)
{
    while (cursor->heap_count && cursor->heap[0].distance <= DBL_MAX) {
        struct nearest_item top = cursor->heap[0];
        const struct rtree_node *node = top.node->pin.node;
        unsigned slot, level = node->level;
        size_t run = top.node->run;
        sdb_status status;
        int64_t id;

        if (top.node->unmeasured >> top.node->group & 1) {
            measure_group(cursor, top.node, top.node->group);
            advance_top(cursor);
            continue;
        }
        slot = take_nearest_slot(top.node);
        id = node->ids[slot];
        if (!level && out_box) rtree_node_get(node, slot, out_box);
        advance_top(cursor);
        if (!level) {
            *out_id = id;
            *out_distance = cursor->metric.bound ? top.distance : sqrt(top.distance);
            return SDB_OK;
        }
        status = open_child(cursor, run, (uint64_t)id, (int)level - 1);
        if (status != SDB_OK) return sdb__rtree_cursor_end(cursor, status);
    }
    return sdb__rtree_cursor_end(cursor, SDB_END);
}

sdb_status sdb__rtree_each(const struct rtree_io *io, rtree_entry_fn fn, void *context)
{
    int32_t box[RTREE_COLUMNS_MAX];
    struct rtree_cursor *cursor;
    struct rtree_filter all;
    sdb_status status;
    unsigned count;
    int64_t id;

    sdb__rtree_filter_all(&all);
    TRY(sdb__rtree_cursor_new(io->tree, &cursor));
    status = sdb__rtree_search(cursor, io, &all);
    while (status == SDB_OK && (status = sdb__rtree_next(cursor, 1, &id, box, &count)) == SDB_OK)
        status = fn(io, id, box, context);
    sdb__rtree_cursor_free(cursor);
    return status == SDB_END ? SDB_OK : status;
}
