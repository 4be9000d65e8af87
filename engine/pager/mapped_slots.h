/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mapped_slots.h: what is known of each page or extent that is read through the file's mapping.
 *
 * Each id has a *slot*, which names a run of blocks and counts the readers that have pinned it.
 *
 *   empty      all zeros
 *   current    the run is what the page map names for the id, and a page has no buffered changes.
 *              Readers may pin it, and may use its bytes once it is also *verified*.
 *   replaced   the map has moved on, but pins remain. It takes no new pin, and its blocks are not
 *              reused. Meanwhile the id's new bytes are read through the cache.
 *
 * An unpin is one atomic subtraction. Replaced slots without pins are collected later.
 * Everything but pinning and unpinning happens under map_lock.
 */
#ifndef SDB_ENGINE_PAGER_MAPPED_SLOTS_H
#define SDB_ENGINE_PAGER_MAPPED_SLOTS_H

#include <assert.h>
#include <stdatomic.h>

#include "engine/pager/chunks.h"
#include "engine/pager/space.h"

/* The parts of a slot's state. Its upper 40 bits are the first block. */
enum {
    SLOT_PINS = (1 << 20) - 1,
    SLOT_CURRENT = 1 << 20,
    SLOT_VERIFIED = 1 << 21,
    SLOT_EXTENT = 1 << 22,
    SLOT_FREED = 1 << 23, /* of a replaced slot: only its pins keep the blocks allocated */
    SLOT_KIND = SLOT_CURRENT | SLOT_VERIFIED | SLOT_EXTENT,
    SLOT_BLOCK_SHIFT = 24
};

struct mapped_slot {
    _Atomic uint64_t state;
    uint32_t size;          /* in bytes; it does not change while the slot is pinned */
    uint32_t next_replaced; /* an id, or 0 */
};

struct mapped_slots {
    _Atomic uint64_t limit_bytes; /* nothing beyond this offset is read through the mapping */
    _Atomic uint64_t id_limit;    /* ids below it have slots; it only grows */
    /* The file's first byte. If it is loaded after a current slot's state, it shows that run. */
    const uint8_t *_Atomic start;
    uintptr_t chunks[CHUNKS];
    uint32_t first_replaced;
};

enum { FIRST_SLOTS = 1024 };

static inline struct mapped_slot *mapped_slot_at(const struct mapped_slots *slots, uint64_t id)
{
    return chunk_element(slots->chunks, FIRST_SLOTS, id, sizeof(struct mapped_slot));
}

static inline bool mapped_slots_have(const struct mapped_slots *slots, uint64_t id)
{
    return id < atomic_load_explicit(&slots->id_limit, memory_order_acquire);
}

static inline uint64_t slot_offset(uint64_t state)
{
    return (state >> SLOT_BLOCK_SHIFT) * SPACE_BLOCK;
}

/* Pins a slot if its state has exactly the bits `kind` of `mask`, and returns that state or 0. */
static inline uint64_t mapped_slot_pin(struct mapped_slot *slot, uint64_t mask, uint64_t kind)
{
    uint64_t state = atomic_load_explicit(&slot->state, memory_order_relaxed);

    while ((state & mask) == kind && (state & SLOT_PINS) != SLOT_PINS)
        if (atomic_compare_exchange_weak_explicit(&slot->state, &state, state + 1,
                                                  memory_order_acquire, memory_order_relaxed))
            return state;
    return 0;
}

/* Releases *pin, if it is not NULL, and sets it to NULL. The pager must still be open. */
static inline void mapped_unpin(struct mapped_slot **pin)
{
    if (!*pin) return;
    const uint64_t state = atomic_fetch_sub_explicit(&(*pin)->state, 1, memory_order_release);

    assert(state & SLOT_PINS);
    (void)state;
    *pin = NULL;
}

/* Provides the slots up to `id`. False if there is no address space. */
bool sdb__mapped_slots_reach(struct mapped_slots *slots, uint64_t id);
void sdb__mapped_slots_done(struct mapped_slots *slots);

/* The id's stored bytes no longer are its content. Its slot, which must exist, is not current. */
void sdb__mapped_slots_replace(struct mapped_slots *slots, uint64_t id);
/* True if the run that begins at this block is pinned. It is then freed by a later collection. */
bool sdb__mapped_slots_defer_free(struct mapped_slots *slots, uint64_t first_block);
/* Empties the replaced slots that have no pins. True if pins still keep freed blocks allocated. */
bool sdb__mapped_slots_collect(struct mapped_slots *slots, struct space *space);

#endif
