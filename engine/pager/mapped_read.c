/* SPDX-License-Identifier: Apache-2.0 */
/*
 * mapped_read.c: the first use of a mapped page or extent. See mapped_read.h.
 *
 * The slot is made current and pinned under map_lock. So its bytes cannot change while they are
 * verified, which happens without a lock. Threads that meet an unverified slot all verify it.
 */
#include "engine/pager/mapped_read.h"

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"

static_assert((int)APRON_BEFORE <= (int)FILE_VIEW_MARGIN &&
                  (int)APRON_AFTER <= (int)FILE_VIEW_MARGIN,
              "the view's margins are the aprons");
static_assert((int)FIRST_SLOTS == (int)FIRST_WORDS, "each id with a slot has a state word");

bool sdb__pager_can_map(const struct pager *p)
{
    /* The parent could truncate the file under a second mapping. */
    return (!p->parent || MUTANT(named_snapshot_mapped)) &&
           sdb__file_view_is_possible(p->options.file);
}

void sdb__pager_set_mmap_limit(struct pager *p, uint64_t bytes)
{
    if (bytes == pager_mmap_limit(p) || (bytes && !sdb__pager_can_map(p))) return;
    (void)pthread_mutex_lock(&p->map_lock);
    atomic_store(&p->at.mapped.limit_bytes, bytes);
    sdb__file_view_release(&p->view, bytes);
    (void)pthread_mutex_unlock(&p->map_lock);
}

static _Thread_local unsigned suspensions;

void sdb__mapped_reads_suspend(void)
{
    suspensions++;
}

void sdb__mapped_reads_resume(void)
{
    assert(suspensions > 0);
    suspensions--;
}

bool sdb__mapped_reads_are_suspended(void)
{
    return suspensions && !MUTANT(old_verification_always_trusted);
}

static bool extend_view(struct pager *p, uint64_t end)
{
    const uint64_t limit = pager_mmap_limit(p);

    if (end > limit || !sdb__file_view_extend(&p->view, p->options.file, end, limit)) return false;
    if (p->at.mapped.start != file_view_start(&p->view))
        atomic_store_explicit(&p->at.mapped.start, file_view_start(&p->view), memory_order_release);
    return true;
}

/* Pins the slot of an id whose map entry has this place, and makes it current if it is empty. */
static struct mapped_slot *claim_slot(struct pager *p, uint64_t id, uint64_t place, uint64_t size)
{
    const uint64_t kind = SLOT_CURRENT | (place_is_page(place) ? 0 : SLOT_EXTENT);
    struct mapped_slots *slots = &p->at.mapped;

    ASSERT_HELD(&p->map_lock);
    if (!extend_view(p, place_offset(place) + size)) return NULL;
    if (!mapped_slots_have(slots, id)) {
        if (!sdb__mapped_slots_reach(slots, id)) return NULL;
        sdb__pool_measure_locked(p);
    }
    struct mapped_slot *slot = mapped_slot_at(slots, id);

    if (slot->state && !(slot->state & SLOT_CURRENT)) (void)map_collect_pinned(&p->map);
    if (!slot->state) {
        slot->size = (uint32_t)size;
        atomic_store_explicit(&slot->state, place_first(place) << SLOT_BLOCK_SHIFT | kind,
                              memory_order_release);
    }
    const uint64_t state =
        slot->size == size ? mapped_slot_pin(slot, SLOT_CURRENT | SLOT_EXTENT, kind) : 0;

    assert(!state || slot_offset(state) == place_offset(place));
    return state ? slot : NULL;
}

/* Whether a pinned slot is verified, or passes now. */
static bool verify_slot(struct pager *p, uint64_t id, struct mapped_slot *slot, uint64_t checksum)
{
    const uint64_t state = atomic_load_explicit(&slot->state, memory_order_acquire);
    const uint8_t *data = mapped_address(p, state);
    const bool has_structure = !(state & SLOT_EXTENT) && p->options.verify;

    if (state & SLOT_VERIFIED) return true;
    if (!MUTANT(mapped_bytes_not_verified) &&
        (sdb__digest(data, slot->size, 0) != checksum ||
         (has_structure && p->options.verify(data, slot->size, id))))
        return false;
    atomic_fetch_or_explicit(&slot->state, SLOT_VERIFIED, memory_order_release);
    return true;
}

/* A cached page may have an entry whose blocks are still being written (copies.c). */
static bool is_stored_plainly(struct pager *p, uint64_t id, struct map_entry *out_entry)
{
    sdb_status status;

    if (sdb__pager_is_here(p, id)) return false;
    ASIDE(status = pool_find_locked(p, id, out_entry));
    return status == SDB_OK && out_entry->place && place_kind(out_entry->place) == PLACE_PAGE &&
           place_bytes(out_entry->place) == p->at.page_size &&
           (!sdb__change_buffer_has_locked(p, id) || MUTANT(page_with_buffered_changes_mapped));
}

bool sdb__mapped_verify_page(struct pager *p, uint64_t id)
{
    struct mapped_slot *slot = NULL;
    struct map_entry entry;

    if (id >= resident_word_limit(&p->at) || sdb__pager_is_here(p, id)) return false;
    (void)pthread_mutex_lock(&p->map_lock);
    if (is_stored_plainly(p, id, &entry)) slot = claim_slot(p, id, entry.place, p->at.page_size);
    (void)pthread_mutex_unlock(&p->map_lock);
    if (!slot) return false;
    const bool is_sound = verify_slot(p, id, slot, entry.checksum);

    mapped_unpin(&slot);
    if (is_sound) sdb__pool_count_miss(p);
    return is_sound;
}

struct mapped_slot *sdb__mapped_load_extent(struct pager *p, uint64_t id,
                                            const struct extent *extent)
{
    struct mapped_slot *slot = NULL;

    if (!mapped_reads_are_on(p) || id == PAGE_NONE || sdb__pager_extents_are_uncached() ||
        place_is_packed_extent(extent->place))
        return NULL;
    (void)pthread_mutex_lock(&p->map_lock);
    const struct map_entry entry = pool_entry_locked(p, id);

    if ((entry.place == extent->place && entry.checksum == extent->checksum) ||
        (entry.place && !place_is_page(entry.place) && MUTANT(reused_id_mapped)))
        slot = claim_slot(p, id, entry.place, extent->size);
    (void)pthread_mutex_unlock(&p->map_lock);
    /* The blocks of a dirty extent are still to be written, even if they have the right bytes. */
    if (slot && (sdb__dirty_extents_has(p, entry.place) ||
                 !verify_slot(p, id, slot, entry.checksum)))
        mapped_unpin(&slot);
    return slot;
}
