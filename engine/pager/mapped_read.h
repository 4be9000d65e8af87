/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mapped_read.h: reading stored pages and extents through a mapping of the file, without a copy.
 *
 * It serves uncompressed pages that are not in the cache and have no buffered changes, and
 * uncompressed extents that have been written. Each is verified at its first use. When a call here
 * returns false or NULL, the caller reads through the cache, which also reports any damage.
 *
 * There are two ways to keep a reader from seeing blocks that were reused:
 *
 *   optimistic   A page is read as optimistic.h describes. Its blocks are freed only after its
 *                state word has changed. The view's margins and zero pages are the aprons.
 *   pinned       The blocks stay allocated, and so unchanged, until the pin is released
 *                (mapped_slots.h). A pin must not outlast the pager.
 *
 * Other processes know nothing of either, so the caller must keep them from reusing the blocks.
 * Any thread may call these functions. Touching a mapped byte may wait for the disk.
 */
#ifndef SDB_ENGINE_PAGER_MAPPED_READ_H
#define SDB_ENGINE_PAGER_MAPPED_READ_H

#include "engine/pager/optimistic.h"

/* False for a named snapshot, and if the file does not allow it. */
bool sdb__pager_can_map(const struct pager *pager);
/* Sets how many bytes at the start of the file may be mapped; 0 is none. Pins stay valid. */
void sdb__pager_set_mmap_limit(struct pager *pager, uint64_t bytes);

/* That limit. It is 0 if the pager cannot map its file. */
static inline uint64_t pager_mmap_limit(const struct pager *pager)
{
    return atomic_load_explicit(&resident_of(pager)->mapped.limit_bytes, memory_order_relaxed);
}

/*
 * Between these calls, which nest, this thread reads through the cache. They are for work that must
 * notice damage since an earlier verification: bulk copies, which store their input under new
 * checksums, and reads that make sure of a page before it is changed.
 */
void sdb__mapped_reads_suspend(void);
void sdb__mapped_reads_resume(void);
bool sdb__mapped_reads_are_suspended(void);

/* Whether this thread may read through the mapping. The lock-free calls below do not ask. */
static inline bool mapped_reads_are_on(const struct pager *pager)
{
    return pager_mmap_limit(pager) && !sdb__mapped_reads_are_suspended();
}

static inline const uint8_t *mapped_address(const struct pager *pager, uint64_t state)
{
    return atomic_load_explicit(&resident_of(pager)->mapped.start, memory_order_acquire) +
           slot_offset(state);
}

/* The first byte of a pinned page or extent. */
static inline const uint8_t *mapped_data(const struct pager *pager, const struct mapped_slot *pin)
{
    return mapped_address(pager, atomic_load_explicit(&pin->state, memory_order_relaxed));
}

/* The slot of an id, or NULL if it has none or mapped reads are off. */
static inline struct mapped_slot *mapped_slot_of(const struct pager *pager, uint64_t id)
{
    const struct mapped_slots *slots = &resident_of(pager)->mapped;

    return pager_mmap_limit(pager) && mapped_slots_have(slots, id) ? mapped_slot_at(slots, id)
                                                                   : NULL;
}

/* ---- pages ---------------------------------------------------------------------------------- */

/* sdb__optimistic_look for a page that has been verified. It takes no lock. */
static inline bool mapped_look_verified(const struct pager *pager, uint64_t id,
                                        struct optimistic *out_seen)
{
    const struct mapped_slot *slot = OPTIMISTIC ? mapped_slot_of(pager, id) : NULL;

    if (!slot) return false;
    const _Atomic uint64_t *word_at = resident_word(resident_of(pager), id);
    const uint64_t word = atomic_load_explicit(word_at, memory_order_acquire);
    const uint64_t state = atomic_load_explicit(&slot->state, memory_order_acquire);

    if (((word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) && !MUTANT(mapping_hides_cached_page)) ||
        (state & SLOT_KIND) != (SLOT_CURRENT | SLOT_VERIFIED) ||
        slot_offset(state) + sdb__pager_page_size(pager) > pager_mmap_limit(pager))
        return false;
    *out_seen = (struct optimistic){mapped_address(pager, state), id, word & WORD_SEEN, word_at};
    return true;
}

/* Maps and verifies a page. The caller holds no lock of the pager. */
bool sdb__mapped_verify_page(struct pager *pager, uint64_t id);

/* mapped_look_verified, after verifying the page if this is its first use. */
static inline bool mapped_look(struct pager *pager, uint64_t id, struct optimistic *out_seen)
{
    return OPTIMISTIC && mapped_reads_are_on(pager) &&
           (mapped_look_verified(pager, id, out_seen) ||
            (sdb__mapped_verify_page(pager, id) && mapped_look_verified(pager, id, out_seen)));
}

/* Pins a page that one of those has returned. It is that page only if `seen` holds afterwards. */
static inline struct mapped_slot *mapped_pin_page(const struct pager *pager,
                                                  const struct optimistic *seen)
{
    struct mapped_slot *slot = mapped_slot_at(&resident_of(pager)->mapped, seen->id);

    return mapped_slot_pin(slot, SLOT_KIND, SLOT_CURRENT | SLOT_VERIFIED) ? slot : NULL;
}

/* ---- extents -------------------------------------------------------------------------------- */

/* Pins the extent that has this id now, if it has been verified. It takes no lock. */
static inline struct mapped_slot *mapped_pin_extent(const struct pager *pager, uint64_t id,
                                                    uint64_t size)
{
    struct mapped_slot *slot = mapped_slot_of(pager, id);
    const uint64_t state = slot ? mapped_slot_pin(slot, SLOT_KIND, SLOT_KIND) : 0;

    if (!state) return NULL;
    if (slot->size != size || slot_offset(state) + size > pager_mmap_limit(pager))
        mapped_unpin(&slot);
    return slot;
}

/* Maps, verifies and pins an extent, if `id` still names it. The caller holds no latch. */
struct mapped_slot *sdb__mapped_load_extent(struct pager *pager, uint64_t id,
                                            const struct extent *extent);

#endif
