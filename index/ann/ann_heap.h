/* SPDX-License-Identifier: Apache-2.0 */
/* ann_heap.h: the lists and priority queues of a search. */
#ifndef SDB_INDEX_ANN_ANN_HEAP_H
#define SDB_INDEX_ANN_ANN_HEAP_H

#include "engine/base/heap.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"

struct ann_item {
    double key;
    int64_t id;     /* breaks ties */
    uint32_t probe; /* how many partitions had been read when it was found; 0: it is pending */
    bool is_exact;
    bool is_group;  /* it stands for the rows of partition `id` whose bounds are at least `key` */
};

/* Zero it. As a heap, it has the least item first, unless it is reversed. */
struct ann_list {
    struct ann_item *items;
    size_t count, capacity;
    bool is_reversed;
};

struct ann_heap_context {
    struct ann_item *items, held;
    bool is_reversed;
};

static inline bool ann_item_is_less(const struct ann_item *a, const struct ann_item *b)
{
    return a->key < b->key || (a->key == b->key && a->id < b->id);
}

static inline bool ann_heap_before(const void *context, size_t a, size_t b)
{
    const struct ann_heap_context *h = context;
    const struct ann_item *x = a == HEAP_HELD ? &h->held : &h->items[a];
    const struct ann_item *y = b == HEAP_HELD ? &h->held : &h->items[b];

    return h->is_reversed ? ann_item_is_less(y, x) : ann_item_is_less(x, y);
}

static inline void ann_heap_move(void *context, size_t to, size_t from)
{
    struct ann_heap_context *h = context;

    h->items[to] = h->items[from];
}

/* Puts an item in place of the one at `at`, and restores the order. */
static inline void ann_heap_replace(struct ann_list *heap, size_t at, struct ann_item item)
{
    static const struct heap_rules rules = {ann_heap_before, ann_heap_move};
    struct ann_heap_context h = {heap->items, item, heap->is_reversed};

    heap->items[heap_settle(&rules, &h, heap->count, at)] = item;
}

/* Turns a list into a heap. */
static inline void ann_heap_arrange(struct ann_list *heap)
{
    static const struct heap_rules rules = {ann_heap_before, ann_heap_move};

    for (size_t at = (heap->count + HEAP_WAYS - 2) / HEAP_WAYS; at--;) {
        struct ann_heap_context h = {heap->items, heap->items[at], heap->is_reversed};

        heap->items[heap_sink(&rules, &h, heap->count, at)] = h.held;
    }
}

static inline sdb_status ann_list_reserve(const sdb_allocator *a, struct ann_list *list,
                                          size_t more)
{
    return sdb__mem_reserve(a, &list->items, &list->capacity, list->count + more,
                            sizeof *list->items);
}

static inline sdb_status ann_heap_push(const sdb_allocator *a, struct ann_list *heap,
                                       struct ann_item item)
{
    TRY(ann_list_reserve(a, heap, 1));
    ann_heap_replace(heap, heap->count++, item);
    return SDB_OK;
}

static inline struct ann_item ann_heap_pop(struct ann_list *heap)
{
    const struct ann_item first = heap->items[0];

    if (--heap->count) ann_heap_replace(heap, 0, heap->items[heap->count]);
    return first;
}

#endif
