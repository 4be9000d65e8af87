/* SPDX-License-Identifier: Apache-2.0 */
/*
 * heap.c
 *
 * Idea: ranks stand beside the pointers, so that no thing is touched to compare it, and four of
 *   them fill a line of memory.
 * Invariants: I1 a thing that notes its place stands there. I2 a change that finds no memory
 *   changes nothing.
 * Costs: 16 bytes a thing; log4 n steps of four comparisons each. Not here: the order (heap.h).
 */
#include "engine/base/heap.h"

#include <sdb/heap.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

struct entry {
    uint64_t rank;
    void *thing;
};

struct sdb_heap {
    const sdb_allocator *allocator;
    struct entry *entries;
    size_t count, capacity;
    size_t place_offset;
    struct entry held;
};

static inline const struct entry *entry_at(const sdb_heap *h, size_t place)
{
    return place == HEAP_HELD ? &h->held : &h->entries[place];
}

static inline bool is_before(const void *context, size_t a, size_t b)
{
    return entry_at(context, a)->rank < entry_at(context, b)->rank;
}

static inline void set(sdb_heap *h, size_t place, const struct entry *entry)
{
    h->entries[place] = *entry;
    if (h->place_offset != SDB_HEAP_NO_PLACE)
        *(size_t *)(void *)((char *)entry->thing + h->place_offset) = place;
}

static inline void move_entry(void *context, size_t to, size_t from)
{
    sdb_heap *h = context;

    set(h, to, &h->entries[from]);
}

static const struct heap_rules rules = {is_before, move_entry};

/* Puts an entry where it belongs; `place` is free. */
static void settle(sdb_heap *h, size_t place, struct entry entry)
{
    h->held = entry;
    set(h, heap_settle(&rules, h, h->count, place), &h->held);
}

sdb_status sdb_heap_new(const sdb_allocator *allocator, size_t place_offset, sdb_heap **out_heap)
{
    sdb_heap *h;

    if (!out_heap) return FAIL(SDB_INVALID, "sdb_heap_new: out_heap is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    h = sdb__mem_zalloc(allocator, 1, sizeof *h);
    if (!h) return SDB_NOMEM;
    h->allocator = allocator;
    h->place_offset = place_offset;
    *out_heap = h;
    return SDB_OK;
}

void sdb_heap_free(sdb_heap *h)
{
    if (!h) return;
    sdb__mem_free(h->allocator, h->entries);
    sdb__mem_free(h->allocator, h);
}

size_t sdb_heap_count(const sdb_heap *h) { return h->count; }

sdb_status sdb_heap_put(sdb_heap *h, uint64_t rank, void *thing)
{
    if (!h || !thing) return FAIL(SDB_INVALID, "sdb_heap_put: an argument is NULL");
    TRY(sdb__mem_reserve(h->allocator, &h->entries, &h->capacity, h->count + 1,
                         sizeof *h->entries));
    h->count++;
    settle(h, h->count - 1, (struct entry){rank, thing});
    return SDB_OK;
}

/* From the last place to the first, as Floyd has it (algorithm 245, 1964): most sink little. */
sdb_status sdb_heap_put_all(sdb_heap *h, const uint64_t *ranks, void *const *things, size_t count)
{
    if (!h || (count && (!ranks || !things)))
        return FAIL(SDB_INVALID, "sdb_heap_put_all: an argument is NULL");
    TRY(sdb__mem_reserve(h->allocator, &h->entries, &h->capacity, h->count + count,
                         sizeof *h->entries));
    for (size_t i = 0; i < count; i++) {
        if (!things[i]) return FAIL(SDB_INVALID, "sdb_heap_put_all: element %zu is NULL", i);
        h->entries[h->count + i] = (struct entry){ranks[i], things[i]};
    }
    h->count += count;
    for (size_t place = h->count; place-- > 0;) {
        if (!place && MUTANT(first_of_many_not_sunk)) break;
        h->held = h->entries[place];
        set(h, heap_sink(&rules, h, h->count, place), &h->held);
    }
    return SDB_OK;
}

void *sdb_heap_first(const sdb_heap *h, uint64_t *out_rank)
{
    if (!h->count) return NULL;
    if (out_rank) *out_rank = h->entries[0].rank;
    return h->entries[0].thing;
}

void *sdb_heap_take(sdb_heap *h, uint64_t *out_rank)
{
    return sdb_heap_first(h, out_rank) ? sdb_heap_remove(h, 0) : NULL;
}

void *sdb_heap_replace(sdb_heap *h, uint64_t rank, void *thing)
{
    void *first = sdb_heap_first(h, NULL);

    if (first) settle(h, 0, (struct entry){rank, thing});
    return first;
}

void sdb_heap_move(sdb_heap *h, size_t place, uint64_t rank)
{
    settle(h, place, (struct entry){rank, h->entries[place].thing});
}

void *sdb_heap_remove(sdb_heap *h, size_t place)
{
    void *thing = h->entries[place].thing;
    struct entry last = h->entries[--h->count];

    if (place < h->count) settle(h, place, last);
    return thing;
}
