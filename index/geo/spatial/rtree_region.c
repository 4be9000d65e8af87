/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_region.c: the search for the entries in a region.
 *
 * A heap holds the nodes and entries that the callback has accepted, from all runs. Among equal
 * scores the lower level comes first, so a search without scores is depth-first and stays small.
 */
#include "index/geo/spatial/rtree_region.h"

#include "engine/base/heap.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"

struct region_item {
    double score;
    uint64_t sequence; /* breaks ties in the order of arrival */
    int64_t id;
    size_t run;
    unsigned level; /* 0: an entry; otherwise 1 more than the node's */
    sdb_within within;
    int32_t box[RTREE_COLUMNS_MAX];
};

struct region_search {
    const sdb_allocator *allocator;
    struct rtree_cursor *cursor;
    sdb_region region;
    struct region_item *items, held;
    size_t count, capacity;
    uint64_t sequence;
    unsigned max_level, queued[RTREE_HEIGHT_MAX + 2];
};

static bool region_item_before(const void *context, size_t first, size_t second)
{
    const struct region_search *s = context;
    const struct region_item *a = first == HEAP_HELD ? &s->held : &s->items[first];
    const struct region_item *b = second == HEAP_HELD ? &s->held : &s->items[second];

    if (a->score != b->score) return a->score < b->score;
    return a->level != b->level ? a->level < b->level : a->sequence < b->sequence;
}

static void region_item_move(void *context, size_t to, size_t from)
{
    struct region_search *s = context;

    s->items[to] = s->items[from];
}

static void region_settle(struct region_search *s, size_t at, const struct region_item *item)
{
    static const struct heap_rules rules = {region_item_before, region_item_move};

    s->held = *item;
    s->items[heap_settle(&rules, s, s->count, at)] = s->held;
}

/* Queues a slot if the callback accepts it. `item` is that of its node. */
static sdb_status region_offer(struct region_search *s, const struct rtree_node *node,
                               unsigned slot, struct region_item item)
{
    double coordinates[RTREE_COLUMNS_MAX];
    sdb_region_box box = {.size = sizeof box, .coordinates = coordinates,
                          .coordinate_count = node->columns, .level = node->level,
                          .max_level = s->max_level, .queued = s->queued,
                          .id = node->level ? 0 : node->ids[slot], .within = item.within,
                          .score = item.score};

    rtree_node_get(node, slot, item.box);
    for (unsigned i = 0; i < node->columns; i++)
        coordinates[i] = rtree_to_double(&s->cursor->io.tree->shape, item.box[i]);
    TRY(s->region.test(s->region.context, &box));
    if (box.within == SDB_NOT_WITHIN) return SDB_OK;
    item.score = box.score > 0 ? box.score : 0;
    item.sequence = s->sequence++;
    item.id = node->ids[slot];
    item.level = node->level;
    item.within = box.within;
    TRY(sdb__mem_reserve(s->allocator, &s->items, &s->capacity, s->count + 1, sizeof item));
    s->queued[item.level]++;
    region_settle(s, s->count++, &item);
    return SDB_OK;
}

static sdb_status region_expand(struct region_search *s, const struct rtree_node *node,
                                const struct region_item *item)
{
    const struct rtree_cursor *cursor = s->cursor;
    struct rtree_filter filter = cursor->filter;
    struct rtree_mask slots = {{0}};
    unsigned slot;

    if (cursor->io.poll) TRY(cursor->io.poll(cursor->io.context));
    if (node->level) rtree_filter_parents(&cursor->filter, node->columns, &filter);
    sdb__rtree_match(node, &filter, &slots);
    if (!node->level)
        TRY(sdb__rtree_hide_deleted(&cursor->io, cursor->view, item->run, node, &filter, &slots));
    while (rtree_mask_take(&slots, &slot)) TRY(region_offer(s, node, slot, *item));
    return SDB_OK;
}

sdb_status sdb__region_search_new(struct rtree_cursor *cursor, sdb_region region,
                                  struct region_search **out)
{
    const sdb_allocator *allocator = cursor->io.tree->allocator;
    struct region_search *s = *out = sdb__mem_alloc(allocator, sizeof *s);
    const struct rtree_view *view = cursor->view;

    if (!s) return SDB_NOMEM;
    *s = (struct region_search){.allocator = allocator, .cursor = cursor, .region = region};
    for (size_t run = 0; run < view->count; run++) {
        const struct rtree_node *root = view->runs[run].entries.pin.node;

        if (root && root->level >= s->max_level) s->max_level = root->level + 1u;
    }
    for (size_t run = 0; run < view->count; run++) {
        const struct rtree_node *root = view->runs[run].entries.pin.node;
        const struct region_item item = {.run = run, .within = SDB_PARTLY_WITHIN};

        if (root) TRY(region_expand(s, root, &item));
    }
    return SDB_OK;
}

static sdb_status region_open_node(struct region_search *s, const struct region_item *item)
{
    struct rtree_cursor *cursor = s->cursor;
    struct rtree_pin pin;
    sdb_status status;

    if (item->level > 1)
        TRY(sdb__rtree_guard_visit(cursor->io.tree, &cursor->guard, (uint64_t)item->id));
    TRY(sdb__rtree_pin(&cursor->io, (uint64_t)item->id, (int)item->level - 1, &pin));
    status = region_expand(s, pin.node, item);
    sdb__rtree_unpin(cursor->io.tree, &pin);
    return status;
}

sdb_status sdb__region_search_next(struct region_search *s, int64_t *out_id, int32_t *out_box)
{
    sdb_status status = SDB_OK;

    while (status == SDB_OK && s->count && s->cursor->view) {
        const struct region_item top = s->items[0];

        s->queued[top.level]--;
        if (--s->count) region_settle(s, 0, &s->items[s->count]);
        if (!top.level) {
            *out_id = top.id;
            memcpy(out_box, top.box, rtree_columns(&s->cursor->io.tree->shape) * sizeof *out_box);
            return SDB_OK;
        }
        status = region_open_node(s, &top);
    }
    return sdb__rtree_cursor_end(s->cursor, status == SDB_OK ? SDB_END : status);
}

void sdb__region_search_free(struct region_search *search)
{
    if (!search) return;
    sdb__mem_free(search->allocator, search->items);
    sdb__mem_free(search->allocator, search);
}
