/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pool.c: frames: who gets one, and who has to give one up.
 *
 * Idea: a policy (engine/base/policy.h) says who goes; victims are taken in batches, so that the
 * dirty ones among them are written in one go to blocks that lie in a row.
 * Invariants: I1 a frame below frames_used is in free_frames, or retired, or names a page whose
 *   word names it, or is in the hands of one thread; the policy has it in the last two cases.
 *   I2 a dirty page leaves memory only after its bytes have a place that the map names.
 * Costs: a miss writes at most POOL_BATCH pages; a search asks the policy at most three times for
 *   each frame.
 * Not here: latching by id (latch.c), reading pages, how many frames there may be (budget.c).
 */
#include "engine/pager/pool.h"

#include <assert.h>
#include <sched.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/write_lease.h"
#include "engine/pager/file_check.h"

enum { QUEUE_DEPTH = 64, EVICT_PATIENCE_MS = 10000, FULL_PATIENCE_MS = 200, FOLDS_A_ROUND = 16 };
enum { OVERDRAW_AFTER_MS = 2 };

sdb_status sdb__pool_queue_get(struct pager *p, struct io_queue **out_queue)
{
    struct io_queue *queue = NULL;

    (void)pthread_mutex_lock(&p->queue_lock);
    if (p->queue_count) queue = p->queues[--p->queue_count];
    (void)pthread_mutex_unlock(&p->queue_lock);
    if (!queue) TRY(sdb__io_queue_new(p->options.io, QUEUE_DEPTH, &queue));
    *out_queue = queue;
    return SDB_OK;
}

void sdb__pool_queue_put(struct pager *p, struct io_queue *queue)
{
    sdb_status status;

    (void)pthread_mutex_lock(&p->queue_lock);
    status = sdb__mem_reserve(p->allocator, &p->queues, &p->queue_capacity, p->queue_count + 1,
                              sizeof(struct io_queue *));
    if (status == SDB_OK) p->queues[p->queue_count++] = queue;
    (void)pthread_mutex_unlock(&p->queue_lock);
    if (status != SDB_OK) sdb__io_queue_free(queue);
}

void sdb__pager_free_spares(struct pager *p)
{
    struct pack_rooms rooms;

    (void)pthread_mutex_lock(&p->queue_lock);
    rooms = p->rooms;
    p->rooms = (struct pack_rooms){NULL};
    (void)pthread_mutex_unlock(&p->queue_lock);
    sdb__pack_rooms_done(&rooms);
}

struct pack_room *sdb__pool_room_get(struct pager *p)
{
    struct pack_room *room;

    (void)pthread_mutex_lock(&p->queue_lock);
    room = sdb__pack_rooms_take(&p->rooms);
    (void)pthread_mutex_unlock(&p->queue_lock);
    if (!room && sdb__pack_room_new(p->allocator, p->at.page_size,
                                    p->options.dictionaries, p->options.dense,
                                    &room) != SDB_OK)
        return NULL;
    return room;
}

void sdb__pool_room_put(struct pager *p, struct pack_room *room)
{
    if (!room) return;
    (void)pthread_mutex_lock(&p->queue_lock);
    sdb__pack_rooms_add(&p->rooms, room);
    (void)pthread_mutex_unlock(&p->queue_lock);
}

/* A reader that another owner has displaced may be asked to spill, and its stored map is stale. */
static sdb_status check_lease(const struct pager *p)
{
    const char *path = sdb__io_path(p->options.file);
    const struct write_lease *lease = sdb__write_lease_of(p->options.io, path);

    TRY(sdb__write_lease_begin(lease, path));
    sdb__write_lease_leave(lease);
    return SDB_OK;
}

sdb_status sdb__pool_take(struct pager *p, uint64_t bytes, enum place_kind kind,
                          uint64_t *out_place)
{
    uint64_t blocks = (bytes + SPACE_BLOCK - 1) / SPACE_BLOCK, first;
    sdb_status status;

    TRY(sdb__pager_check_file_if_due(p));
    (void)pthread_mutex_lock(&p->map_lock);
    status = p->partial.directory ? check_lease(p) : SDB_OK;
    assert(!p->partial.directory || status != SDB_OK);
    if (status == SDB_OK) status = sdb__space_take(&p->map.space, blocks, &first);
    (void)pthread_mutex_unlock(&p->map_lock);
    if (status == SDB_OK) *out_place = place_pack(first, blocks, kind);
    return status;
}

struct map_entry sdb__pool_entry(struct pager *p, uint64_t id)
{
    struct map_entry entry;

    (void)pthread_mutex_lock(&p->map_lock);
    entry = pool_entry_locked(p, id);
    (void)pthread_mutex_unlock(&p->map_lock);
    return entry;
}

void sdb__pool_untake(struct pager *p, uint64_t place)
{
    (void)pthread_mutex_lock(&p->map_lock);
    sdb__map_free_place(&p->map, place);
    (void)pthread_mutex_unlock(&p->map_lock);
}

uint8_t *sdb__pool_bytes(struct pager *p, uint8_t *data, struct pack_room **room, unsigned index,
                         size_t *out_size)
{
    struct packing how = {.algorithm = PACK_NONE};
    uint8_t *packed;

    *out_size = 0;
    if (p->options.packing)
        how = p->options.packing(p->options.packing_context, data, p->at.page_size);
    if (how.algorithm != PACK_NONE && !*room) *room = sdb__pool_room_get(p);
    if (how.algorithm != PACK_NONE && *room) {
        packed = sdb__pack_room_page(*room, index);
        *out_size = sdb__pack(*room, how, data, packed);
        if (*out_size) return packed;
    }
    *out_size = p->at.page_size;
    return atomic_load(&p->is_erasing) ? sdb__pool_scrub(p, data, room, index) : data;
}

sdb_status sdb__pool_encrypt(struct pager *p, uint8_t **bytes, size_t size, struct pack_room **room,
                             unsigned index, struct page_seal *out_seal)
{
    struct cipher *cipher = sdb__io_cipher(p->options.file);
    const uint8_t *plain = *bytes;

    if (!cipher) return SDB_OK;
    if (!*room) *room = sdb__pool_room_get(p);
    if (!*room) return SDB_NOMEM;
    *bytes = sdb__pack_room_page(*room, index);
    return cipher->encrypt(cipher, &(struct cipher_label){CIPHER_PAGE, {0}}, plain, *bytes, size,
                           out_seal->bytes);
}

void sdb__pool_describe(const struct pager *p, uint8_t *bytes, size_t size, uint64_t place,
                        struct map_entry *out_entry, struct io_op *out_op)
{
    *out_entry = (struct map_entry){place, sdb__digest(bytes, size, 0)};
    *out_op = (struct io_op){.file = p->options.file, .memory = bytes,
                             .offset = place_offset(place), .size = size, .kind = IO_WRITE};
}

size_t sdb__pool_add_write(struct io_op *ops, size_t count, const struct io_op *op, bool moves)
{
    struct io_op *last = count ? &ops[count - 1] : NULL;
    uint8_t *end = last ? (uint8_t *)last->memory + last->size : NULL;

    if (last && last->offset + last->size == op->offset && (moves || end == op->memory)) {
        if (end != op->memory && !MUTANT(packed_pages_written_apart))
            memmove(end, op->memory, op->size);
        last->size += op->size;
        return count;
    }
    ops[count] = *op;
    return count + 1;
}

struct written_page {
    struct map_entry entry;
    struct page_seal seal;
    size_t capacity; /* for buffered changes */
};

/*
 * Takes a place for page `index` of a batch, and describes its write. If there is a room, the bytes
 * are put into it.
 */
static sdb_status place_page(struct pager *p, uint8_t *data, struct pack_room **room,
                             unsigned index, struct written_page *out, struct io_op *out_op)
{
    size_t size;
    uint8_t *bytes = sdb__pool_bytes(p, data, room, index, &size);
    uint64_t place;

    TRY(sdb__pool_encrypt(p, &bytes, size, room, index, &out->seal));
    if (bytes == data && *room) bytes = memcpy(sdb__pack_room_page(*room, index), data, size);
    TRY(sdb__pool_take(p, size, pool_kind(p, size), &place));
    sdb__pool_describe(p, bytes, size, place, &out->entry, out_op);
    out->capacity = sdb__change_buffer_capacity(p, data);
    return SDB_OK;
}

/*
 * Enters what was written in the map, and gives the place of what somebody else, who had it latched
 * shared too, has written and entered meanwhile back: a checkpoint may name the place that is
 * entered already. Returns how many were dealt with.
 */
static size_t enter_writes(struct pager *p, const uint32_t *frames, size_t count,
                           const struct written_page *pages)
{
    size_t i, entered = 0, cleaned = 0;

    (void)pthread_mutex_lock(&p->map_lock);
    for (i = 0; i < count; i++) {
        struct frame *frame = frame_at(p, frames[i]);
        const uint64_t id = atomic_load_explicit(&frame->id, memory_order_relaxed);
        const bool dirty = atomic_load_explicit(&frame->dirty, memory_order_relaxed) ||
                           MUTANT(page_entered_twice);
        const uint64_t epoch =
            dirty ? atomic_load_explicit(&frame->epoch, memory_order_relaxed) : p->map.epoch;

        assert(atomic_load(word_at(p, id)) & (WORD_EXCLUSIVE | WORD_SHARED_MASK));
        assert((atomic_load(word_at(p, id)) & WORD_FRAME_MASK) == (uint64_t)frames[i] + 1);
        if (!dirty && !sdb__change_buffer_has_locked(p, id)) {
            sdb__space_give(&p->map.space, place_first(pages[i].entry.place),
                            place_blocks(pages[i].entry.place));
            continue;
        }
        if (sdb__map_set(&p->map, id, pages[i].entry, epoch, false) != SDB_OK) break;
        map_note_written(&p->map, pages[i].entry.place);
        sdb__map_set_seal(&p->map, id, &pages[i].seal, epoch);
        sdb__change_buffer_reset_locked(p, id, epoch == p->map.epoch ? pages[i].capacity : 0);
        atomic_store_explicit(&frame->dirty, false, memory_order_relaxed);
        entered++;
        cleaned += dirty;
    }
    p->changes.replaced = p->map.dropped.count;
    (void)pthread_mutex_unlock(&p->map_lock);
    atomic_fetch_sub_explicit(&p->dirty_count, cleaned, memory_order_relaxed);
    atomic_fetch_add_explicit(&p->written, entered, memory_order_relaxed);
    return i;
}

sdb_status sdb__pool_write(struct pager *p, const uint32_t *frames, size_t count)
{
    struct io_op ops[POOL_BATCH], op;
    struct written_page pages[POOL_BATCH];
    struct pack_room *room = NULL;
    struct io_queue *queue;
    size_t taken = 0, entered = 0, writes = 0;
    bool joins;
    sdb_status status;

    assert(count <= POOL_BATCH);
    ASSERT_NOT_HELD(&p->pool_lock);
    ASSERT_NOT_HELD(&p->map_lock);
    if (count == 0) return SDB_OK;
    TRY(sdb__pool_queue_get(p, &queue));
    /* Writing neighbors together needs a copy, which pays where each write waits for the disk. */
    if (count > 2 && sdb__io_is_direct(p->options.file)) ASIDE(room = sdb__pool_room_get(p));
    joins = room != NULL;
    do {
        status = place_page(p, frame_data(p, frames[taken]), &room, (unsigned)taken, &pages[taken],
                            &op);
        if (status == SDB_OK) writes = sdb__pool_add_write(ops, writes, &op, joins);
    } while (status == SDB_OK && ++taken < count);
    if (status == SDB_OK) status = sdb__io_run(queue, ops, writes);
    sdb__pool_queue_put(p, queue);
    sdb__pool_room_put(p, room);
    if (status == SDB_OK) {
        entered = enter_writes(p, frames, count, pages);
        if (entered < count) status = SDB_NOMEM;
    }
    for (size_t i = entered; i < taken; i++) sdb__pool_untake(p, pages[i].entry.place);
    return status;
}

/* Under pool_lock. Readers have the flag's line of memory: it is written only if it changes. */
static void note_fullness(struct pager *p)
{
    bool is_full = frames_free(p) <= POOL_BATCH;

    if (atomic_load_explicit(&p->is_full, memory_order_relaxed) != is_full)
        atomic_store_explicit(&p->is_full, is_full, memory_order_relaxed);
}

/* Under pool_lock. */
static void put_free(struct pager *p, uint32_t frame)
{
    ASSERT_HELD(&p->pool_lock);
    assert(frame < p->frames_used && p->free_count < p->frames_used);
    assert(!frame_at(p, frame)->is_retired);
    if (frame < p->frame_limit)
        p->free_frames[p->free_count++] = frame;
    else
        sdb__pool_retire_locked(p, frame, 1);
}

void sdb__pool_frame_return(struct pager *p, uint32_t frame)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    sdb__policy_remove(p->policy, frame);
    put_free(p, frame);
    note_fullness(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}

/* Latches the page in `frame` exclusively if nobody has it. */
static bool try_victim(struct pager *p, uint32_t frame)
{
    uint64_t id = atomic_load_explicit(&frame_at(p, frame)->id, memory_order_relaxed), word;

    if (id == 0) return false; /* on its way in or out */
    if (atomic_load_explicit(&frame_at(p, frame)->leaving, memory_order_acquire) &&
        !MUTANT(page_gone_before_its_copy_is_written))
        return false;
    word = atomic_load_explicit(word_at(p, id), memory_order_relaxed);
    if ((word & WORD_FRAME_MASK) != (uint64_t)frame + 1 ||
        (word & (WORD_EXCLUSIVE | WORD_SHARED_MASK)))
        return false;
    if (!atomic_compare_exchange_strong_explicit(word_at(p, id), &word, word | WORD_EXCLUSIVE,
                                                 memory_order_acquire, memory_order_relaxed))
        return false;
    /* since the look above a checkpoint may have copied it, which leaves the word as it was */
    if (!atomic_load_explicit(&frame_at(p, frame)->leaving, memory_order_acquire) ||
        MUTANT(page_gone_before_its_copy_is_written))
        return true;
    atomic_store_explicit(word_at(p, id), word, memory_order_release);
    return false;
}

/*
 * Asks the policy until `most` victims are latched or every frame has been seen. Under pool_lock.
 */
static size_t find_victims(struct pager *p, uint32_t *victims, size_t most)
{
    size_t count = 0;

    ASSERT_HELD(&p->pool_lock);
    if (p->unfolded >= p->frames_used / FOLDS_A_ROUND) {
        sdb__policy_fold(p->policy);
        p->unfolded = 0;
    }
    for (uint64_t steps = UINT64_C(3) * p->frames_used; steps && count < most; steps--) {
        uint32_t frame = sdb__policy_victim(p->policy);

        if (frame == POLICY_NONE) break;
        if (try_victim(p, frame))
            victims[count++] = frame;
        else
            sdb__policy_stay(p->policy, frame);
    }
    p->unfolded += (uint32_t)count;
    return count;
}

/* Ends a victim's exclusive latch: it stays, or (`gone`) leaves its frame. Under pool_lock. */
static void let_go(struct pager *p, uint32_t frame, bool gone)
{
    struct frame *f = frame_at(p, frame);
    uint64_t id = atomic_load_explicit(&f->id, memory_order_relaxed);
    uint64_t word = atomic_load_explicit(word_at(p, id), memory_order_relaxed);

    assert((word & WORD_EXCLUSIVE) && (word & WORD_FRAME_MASK) == (uint64_t)frame + 1); /* I1 */
    assert(!gone || (!f->dirty && !f->leaving)); /* I2 */
    word &= ~WORD_EXCLUSIVE;
    if (gone) {
        sdb__policy_gone(p->policy, frame);
        atomic_store_explicit(&f->id, 0, memory_order_relaxed);
        word = (word & ~WORD_FRAME_MASK) + WORD_VERSION_ONE;
        atomic_fetch_add_explicit(&p->evicted, 1, memory_order_relaxed);
    } else {
        sdb__policy_stay(p->policy, frame);
    }
    atomic_store_explicit(word_at(p, id), word, memory_order_release);
    if (gone) put_free(p, frame);
}

/* Puts the first frame that was never used on the free list, if it may. Under pool_lock. */
static void add_unused(struct pager *p)
{
    const uint32_t frame = p->frames_used;

    if (frame >= p->frame_limit) return;
    if (frame == p->frames_ready) ASIDE(sdb__pool_extend_locked(p));
    if (frame == p->frames_ready) {
        sdb__pool_starve_locked(p);
        return;
    }
    p->free_frames[p->free_count++] = frame;
    atomic_store_explicit(&p->frames_used, frame + 1, memory_order_release);
    sdb__pool_look_ahead_locked(p);
}

/* Takes a free frame for page `id`, if there is one. Under pool_lock. */
static bool take_free(struct pager *p, uint64_t id, uint32_t *out_frame)
{
    if (!p->free_count) return false;
    *out_frame = p->free_frames[--p->free_count];
    assert(!frame_at(p, *out_frame)->id && !frame_at(p, *out_frame)->dirty); /* I1 */
    sdb__policy_insert(p->policy, *out_frame, id);
    note_fullness(p);
    return true;
}

/*
 * Empties frames that need no write. It does not ask the policy, which may never propose the few
 * clean ones among many dirty ones. Under pool_lock.
 */
static void evict_clean(struct pager *p)
{
    for (uint32_t seen = 0; seen < p->frames_used && p->free_count < POOL_BATCH; seen++) {
        const uint32_t frame = p->clean_hand;
        const struct frame *f = frame_at(p, frame);

        p->clean_hand = frame + 1 < p->frames_used ? frame + 1 : 0;
        if (atomic_load_explicit(&f->dirty, memory_order_relaxed) || !try_victim(p, frame))
            continue;
        sdb__policy_take(p->policy, frame);
        let_go(p, frame, !atomic_load_explicit(&f->dirty, memory_order_relaxed));
    }
}

/* Lets latched victims go; dirty ones are written first, without pool_lock, or stay. */
static sdb_status empty_locked(struct pager *p, const uint32_t *victims, size_t count)
{
    uint32_t dirty[POOL_BATCH] = {0};
    size_t dirty_count = 0;
    sdb_status status;

    (void)pthread_mutex_unlock(&p->pool_lock);
    for (size_t i = 0; i < count; i++)
        if (atomic_load_explicit(&frame_at(p, victims[i])->dirty, memory_order_relaxed))
            dirty[dirty_count++] = victims[i];
    status = p->options.readonly ? SDB_OK : sdb__pool_write(p, dirty, dirty_count);
    (void)pthread_mutex_lock(&p->pool_lock);
    if (dirty_count && !atomic_load_explicit(&frame_at(p, dirty[0])->dirty, memory_order_relaxed))
        p->overdrawn_limit = 0;
    for (size_t i = 0; i < count; i++)
        let_go(p, victims[i],
               !atomic_load_explicit(&frame_at(p, victims[i])->dirty, memory_order_relaxed));
    return status;
}

/*
 * Empties some frames. If dirty victims cannot be written clean ones still go: a reader or a commit
 * that is in the log needs one though the disk is full.
 */
static sdb_status evict_locked(struct pager *p)
{
    uint32_t victims[POOL_BATCH];
    size_t count = find_victims(p, victims, frames_end(p) < 8 * POOL_BATCH ? 2 : POOL_BATCH);
    sdb_status status = empty_locked(p, victims, count);

    sdb__extent_cache_age(p, count * p->at.page_size);
    if (status == SDB_OK || p->free_count || MUTANT(clean_pages_stay_on_a_full_disk)) return status;
    evict_clean(p);
    if (!p->free_count) sdb__pool_overdraw_locked(p);
    if (!p->free_count) add_unused(p);
    return status;
}

void sdb__pool_vacate_locked(struct pager *p, uint32_t from)
{
    uint32_t victims[POOL_BATCH];
    size_t count;

    ASSERT_HELD(&p->pool_lock);
    do {
        for (count = 0; from < p->frames_used && count < POOL_BATCH; from++) {
            if (!try_victim(p, from)) continue;
            sdb__policy_take(p->policy, from);
            victims[count++] = from;
        }
        if (count) ASIDE(empty_locked(p, victims, count)); /* whoever has to write is told */
    } while (count);
}

sdb_status sdb__pool_try_frame(struct pager *p, uint64_t id, bool *out_taken, uint32_t *out_frame)
{
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&p->pool_lock);
    sdb__pool_fit_locked(p);
    if (!p->free_count) add_unused(p);
    if (p->options.on_pressure && frames_free(p) <= POOL_BATCH) {
        (void)pthread_mutex_unlock(&p->pool_lock);
        pool_report_pressure(p, p->at.page_size);
        (void)pthread_mutex_lock(&p->pool_lock);
        if (!p->free_count) add_unused(p);
    }
    if (!p->free_count) status = evict_locked(p);
    *out_taken = take_free(p, id, out_frame);
    (void)pthread_mutex_unlock(&p->pool_lock);
    return *out_taken ? SDB_OK : status;
}

/* Work that the cache's former size allowed must not fail or stall because all pages are in use. */
static void overdraw_shrunk_cache(struct pager *p)
{
    (void)pthread_mutex_lock(&p->pool_lock);
    if (frames_budgeted(p) < p->frame_count) sdb__pool_overdraw_locked(p);
    (void)pthread_mutex_unlock(&p->pool_lock);
}

sdb_status sdb__pool_frame(struct pager *p, uint64_t id, uint32_t *out_frame)
{
    uint64_t begun_ns = 0;
    bool taken;

    for (;;) {
        const sdb_status status = sdb__pool_try_frame(p, id, &taken, out_frame);

        if (taken) return SDB_OK;
        /* On a full disk, the last clean frames may only be latched for a moment. */
        if (status != SDB_OK && (status != SDB_FULL || p->dirty_count >= p->frames_used))
            return status;
        if (!begun_ns) begun_ns = sdb__clock_now_ns();
        const uint64_t waited_ms = (sdb__clock_now_ns() - begun_ns) / 1000000;

        if (status == SDB_OK && waited_ms >= OVERDRAW_AFTER_MS) overdraw_shrunk_cache(p);
        if (status != SDB_OK && waited_ms >= FULL_PATIENCE_MS) return status;
        if (waited_ms >= EVICT_PATIENCE_MS)
            return FAIL(
                SDB_LIMIT,
                "all %u page frames of the cache are pinned: open the database with a larger cache",
                p->frames_used);
        (void)sched_yield();
    }
}

/* Writes dirty pages out, leaving them in memory, until `least` frames are clean or free. */
sdb_status sdb__pager_reserve(struct pager *p, uint64_t frames)
{
    uint32_t batch[POOL_BATCH], steps = 0;
    uint64_t least = frames < p->frame_limit / 2 ? frames : p->frame_limit / 2;

    while (p->dirty_count + p->leaving_count + least > p->frame_limit && steps < p->frames_used) {
        size_t count = 0;
        sdb_status status;

        while (count < POOL_BATCH && steps < p->frames_used) {
            uint32_t frame;
            struct frame *f;
            uint64_t id;

            (void)pthread_mutex_lock(&p->pool_lock);
            f = frame_at(p, p->clean_hand);
            p->clean_hand = p->clean_hand + 1 < frames_end(p) ? p->clean_hand + 1 : 0;
            steps++;
            id = atomic_load_explicit(&f->id, memory_order_relaxed);
            (void)pthread_mutex_unlock(&p->pool_lock);
            if (!id || !sdb__pool_try_shared(p, id, false, &frame)) continue;
            if (f == frame_at(p, frame) && /* not moved meanwhile: it would come twice */
                atomic_load_explicit(&f->dirty, memory_order_relaxed))
                batch[count++] = frame;
            else
                sdb__pool_release_shared(p, id);
        }
        status = sdb__pool_write(p, batch, count);
        for (size_t i = 0; i < count; i++)
            sdb__pool_release_shared(p, atomic_load(&frame_at(p, batch[i])->id));
        if (status != SDB_OK) return status;
    }
    return SDB_OK;
}
