/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copies.c
 *
 * Idea: a checkpoint holds a page's latch only for as long as it takes to copy it, and not until
 *   the disk has it: the copy's place is entered in the map at once, and the frame is clean. Then
 *   whoever changes the page next finds nothing of the cut left to write.
 * Invariants: I1 a frame whose copy is not yet written keeps its page (`leaving`), so nobody reads
 *   the place before it holds what the map says. I2 the superblock that leads to the place is
 *   written after the copy (checkpoint.c). I3 the place is of the cut, so it is not given to
 *   anybody else before the next checkpoint is durable, whatever becomes of the page. I4 after a
 *   write that failed the frame is dirty before it may leave: nothing but the checkpoint is lost.
 * Costs: a copy of each page, a batch of them in memory.
 * Not here: evictions, which write unused frames (pool.c); what a writer does
 *   who comes before the checkpoint (latch.c).
 */
#include "engine/pager/pool.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

/* Enters the copy in the map, unless somebody else has written the page meanwhile. */
static sdb_status enter(struct pager *p, uint64_t id, struct frame *frame, struct map_entry entry,
                        const struct page_seal *seal, bool *out_entered)
{
    const uint64_t epoch = atomic_load_explicit(&frame->epoch, memory_order_relaxed);
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&p->map_lock);
    *out_entered = atomic_load_explicit(&frame->dirty, memory_order_relaxed);
    assert(!*out_entered || !sdb__change_buffer_has_locked(p, id));
    if (*out_entered) status = sdb__map_set(&p->map, id, entry, epoch, false);
    if (status != SDB_OK) *out_entered = false;
    if (*out_entered) {
        map_note_written(&p->map, entry.place); /* no erasure runs during a checkpoint */
        sdb__map_set_seal(&p->map, id, seal, epoch);
        atomic_store_explicit(&frame->leaving, true, memory_order_relaxed);
        atomic_store_explicit(&frame->dirty, false, memory_order_relaxed);
        atomic_fetch_add_explicit(&p->leaving_count, 1, memory_order_relaxed);
        atomic_fetch_sub_explicit(&p->dirty_count, 1, memory_order_relaxed);
    } else {
        sdb__space_give(&p->map.space, place_first(entry.place), place_blocks(entry.place));
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    return status;
}

sdb_status sdb__pool_copy(struct pager *p, uint64_t id, uint32_t frame, struct copies *copies)
{
    uint8_t *data = frame_data(p, frame), *bytes, *copy;
    struct map_entry entry;
    struct page_seal seal;
    unsigned index = (unsigned)copies->count;
    bool entered;
    uint64_t place;
    size_t size;

    assert(index < POOL_BATCH);
    if (!copies->room) copies->room = sdb__pool_room_get(p);
    if (!copies->room) return SDB_NOMEM;
    bytes = sdb__pool_bytes(p, data, &copies->room, index, &size);
    TRY(sdb__pool_encrypt(p, &bytes, size, &copies->room, index, &seal));
    copy = sdb__pack_room_page(copies->room, index);
    if (bytes == data) memcpy(copy, data, size);
    TRY(sdb__pool_take(p, size, pool_kind(p, size), &place));
    sdb__pool_describe(p, copy, size, place, &entry, &copies->ops[index]);
    TRY(enter(p, id, frame_at(p, frame), entry, &seal, &entered));
    if (!entered) return SDB_OK;
    copies->ids[index] = id;
    copies->frames[index] = frame;
    copies->count++;
    return SDB_OK;
}

/* The page is not where the map says: it has to be written again. It may have ended meanwhile. */
static void make_dirty(struct pager *p, uint64_t id)
{
    struct frame *f;
    uint32_t frame;

    if (!sdb__pool_try_shared(p, id, true, &frame)) return;
    f = frame_at(p, frame);
    if (!atomic_exchange_explicit(&f->dirty, true, memory_order_relaxed)) {
        atomic_fetch_add_explicit(&p->dirty_count, 1, memory_order_relaxed);
        atomic_store_explicit(&f->epoch, atomic_load(&p->epoch), memory_order_relaxed);
    }
    sdb__pool_release_shared(p, id);
}

/* Nothing stands in the place of a copy that was not written, and no checkpoint will name it. */
static void give_place(struct pager *p, uint64_t id, uint64_t offset)
{
    uint64_t place;

    (void)pthread_mutex_lock(&p->map_lock);
    place = sdb__map_get(&p->map, id).place;
    if (place && place_offset(place) == offset) {
        ASIDE(sdb__map_set(&p->map, id, (struct map_entry){0, 0}, atomic_load(&p->epoch) - 1,
                           true));
        sdb__space_give(&p->map.space, place_first(place), place_blocks(place));
    }
    (void)pthread_mutex_unlock(&p->map_lock);
}

sdb_status sdb__pool_write_copies(struct pager *p, struct copies *copies)
{
    struct io_queue *queue;
    sdb_status status = SDB_OK;

    if (copies->count) status = sdb__pool_queue_get(p, &queue);
    if (copies->count && status == SDB_OK) {
        struct io_op ops[POOL_BATCH];
        size_t writes = 0;

        for (size_t i = 0; i < copies->count; i++)
            writes = sdb__pool_add_write(ops, writes, &copies->ops[i], true);
        status = sdb__io_run(queue, ops, writes);
        sdb__pool_queue_put(p, queue);
    }
    for (size_t i = 0; i < copies->count; i++) {
        if (status != SDB_OK) {
            make_dirty(p, copies->ids[i]);
            give_place(p, copies->ids[i], (uint64_t)copies->ops[i].offset);
        }
        atomic_store_explicit(&frame_at(p, copies->frames[i])->leaving, false,
                              memory_order_release);
    }
    atomic_fetch_sub_explicit(&p->leaving_count, copies->count, memory_order_relaxed);
    if (status == SDB_OK)
        atomic_fetch_add_explicit(&p->written, copies->count, memory_order_relaxed);
    copies->count = 0;
    sdb__pool_room_put(p, copies->room);
    copies->room = NULL;
    return status;
}
