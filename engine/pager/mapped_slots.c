/* SPDX-License-Identifier: Apache-2.0 */
/* mapped_slots.c: see mapped_slots.h. */
#include "engine/pager/mapped_slots.h"

#include <sys/mman.h>

#include "engine/base/mutant.h"
#include "engine/platform/os.h"

static size_t chunk_bytes(uint64_t first_id)
{
    return (size_t)(chunk_end(chunk_of(first_id, FIRST_SLOTS)) - first_id) *
           sizeof(struct mapped_slot);
}

bool sdb__mapped_slots_reach(struct mapped_slots *slots, uint64_t id)
{
    while (!mapped_slots_have(slots, id)) {
        const uint64_t first = atomic_load_explicit(&slots->id_limit, memory_order_relaxed);
        const unsigned chunk = chunk_of(first, FIRST_SLOTS);
        void *memory = sdb__os_map_private(chunk_bytes(first));

        if (memory == MAP_FAILED) return false;
        slots->chunks[chunk] = (uintptr_t)memory - (uintptr_t)first * sizeof(struct mapped_slot);
        atomic_store_explicit(&slots->id_limit, chunk_end(chunk), memory_order_release);
    }
    return true;
}

void sdb__mapped_slots_done(struct mapped_slots *slots)
{
#ifndef NDEBUG
    for (uint64_t id = 0; mapped_slots_have(slots, id); id++)
        assert(!(atomic_load_explicit(&mapped_slot_at(slots, id)->state, memory_order_relaxed) &
                 SLOT_PINS));
#endif
    for (uint64_t first = 0; mapped_slots_have(slots, first);
         first = chunk_end(chunk_of(first, FIRST_SLOTS)))
        (void)munmap(mapped_slot_at(slots, first), chunk_bytes(first));
}

void sdb__mapped_slots_replace(struct mapped_slots *slots, uint64_t id)
{
    struct mapped_slot *slot = mapped_slot_at(slots, id);

    if (!(atomic_load_explicit(&slot->state, memory_order_relaxed) & SLOT_CURRENT)) return;
    if (!(atomic_fetch_and(&slot->state, ~(uint64_t)SLOT_CURRENT) & SLOT_PINS)) {
        atomic_store_explicit(&slot->state, 0, memory_order_relaxed);
        return;
    }
    slot->next_replaced = slots->first_replaced;
    slots->first_replaced = (uint32_t)id;
}

bool sdb__mapped_slots_defer_free(struct mapped_slots *slots, uint64_t first_block)
{
    bool is_pinned = false;

    for (uint32_t id = slots->first_replaced; id && !is_pinned;) {
        struct mapped_slot *slot = mapped_slot_at(slots, id);
        const uint64_t state = atomic_load_explicit(&slot->state, memory_order_acquire);

        is_pinned = state >> SLOT_BLOCK_SHIFT == first_block && (state & SLOT_PINS) &&
                    !MUTANT(pinned_blocks_reused);
        assert(!is_pinned || !(state & SLOT_FREED));
        if (is_pinned) atomic_fetch_or(&slot->state, SLOT_FREED);
        id = slot->next_replaced;
    }
    return is_pinned;
}

bool sdb__mapped_slots_collect(struct mapped_slots *slots, struct space *space)
{
    bool keeps_blocks = false;

    for (uint32_t *link = &slots->first_replaced; *link;) {
        struct mapped_slot *slot = mapped_slot_at(slots, *link);
        const uint64_t state = atomic_load_explicit(&slot->state, memory_order_acquire);

        assert(!(state & SLOT_CURRENT));
        if (state & SLOT_PINS) {
            keeps_blocks = keeps_blocks || (state & SLOT_FREED);
            link = &slot->next_replaced;
            continue;
        }
        if (state & SLOT_FREED)
            sdb__space_give(space, state >> SLOT_BLOCK_SHIFT,
                            ((uint64_t)slot->size + SPACE_BLOCK - 1) / SPACE_BLOCK);
        atomic_store_explicit(&slot->state, 0, memory_order_relaxed);
        *link = slot->next_replaced;
    }
    return keeps_blocks;
}
