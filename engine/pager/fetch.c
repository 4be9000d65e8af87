/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fetch.c
 *
 * Idea: bringing a page in is three steps: a frame and the page's place; the read; the verdict and
 * the word that names the frame. Who waits does them in a row, who does not has the read as an
 * operation of his own in between. A glance (optimistic.h) is the read and the verdict alone.
 * Invariants: I1 a page's bytes are verified against the map before anyone else can see them. I2
 *   the word is latched exclusively while the verdict is found, and the map then still says what it
 *   said when the read began: a place that is given up meanwhile may get other bytes, but is then
 *   not the page's any more.
 * Costs: one read of page_size bytes; of a packed page fewer, which are unpacked in the frame.
 * Not here: choosing victims (pool.c), waiting (latch.c).
 */
#include "engine/pager/fetch.h"

#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/optimistic.h"
#include "engine/pager/pool.h"
#include "engine/pager/uncached.h"

enum { FETCHING_PART = 4 }; /* of the frames, those that fetches may have at once */

sdb_status sdb__fetch_find(struct pager *p, uint64_t id, struct map_entry *out_entry)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const sdb_status status = pool_find_locked(p, id, out_entry);

    /* A read needs the seal next, which may span two cache lines. */
    if (p->map.has_seals && out_entry->place && !p->partial.directory) {
        __builtin_prefetch(map_seal(&p->map, id));
        __builtin_prefetch(map_seal(&p->map, id) + 1);
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    TRY(status);
    if (!place_is_page(out_entry->place))
        return FAIL(
            SDB_CORRUPT,
            "%s: page %llu is referenced but does not exist: run sdb check, then restore a backup",
            sdb__io_path(p->options.file), (unsigned long long)id);
    return SDB_OK;
}

/* The read into a frame, or other room for a page. */
static void describe(struct pager *p, struct fetch *f, uint8_t *room)
{
    f->op = (struct io_op){.file = p->options.file, .kind = IO_READ, .memory = room,
                           .size = (size_t)place_bytes(f->entry.place),
                           .offset = place_offset(f->entry.place)};
}

/* Turns packed bytes that were read into the page. *out_wrong: NULL, or why that cannot be. */
static sdb_status unpack(struct pager *p, const struct fetch *f, const char **out_wrong)
{
    struct pack_room *room = sdb__pool_room_get(p);
    sdb_status status;

    if (!room) return SDB_NOMEM;
    status = sdb__unpack(room, f->op.memory, f->op.size, out_wrong);
    sdb__pool_room_put(p, room);
    return status;
}

/* What was read is made the page, or it is said why not. */
static sdb_status verify_fetched(struct pager *p, const struct fetch *f)
{
    const uint8_t *data = f->op.memory;
    const char *wrong = NULL;
    struct page_seal seal;
    sdb_status status;

    if (p->map.has_seals) { /* only under a glance can the entry have changed, which then fails */
        (void)pthread_mutex_lock(&p->map_lock);
        seal = p->partial.directory ? sdb__partial_map_seal(p, f->id) : *map_seal(&p->map, f->id);
        (void)pthread_mutex_unlock(&p->map_lock);
    }
    status =
        sdb__stored_open_page(f->op.file, f->entry.checksum, &seal, f->op.memory, f->op.size);
    if (status != SDB_OK && status != SDB_CORRUPT) return status;
    if (status != SDB_OK && !MUTANT(page_checksum_ignored))
        return FAIL(SDB_CORRUPT,
                    "%s: page %llu at byte %llu is corrupt (checksum): run sdb check, then restore "
                    "a backup",
                    sdb__io_path(p->options.file), (unsigned long long)f->id,
                    (unsigned long long)place_offset(f->entry.place));
    if (place_kind(f->entry.place) == PLACE_PACKED) TRY(unpack(p, f, &wrong));
    if (!wrong && p->options.verify) wrong = p->options.verify(data, p->at.page_size, f->id);
    if (wrong)
        return FAIL(SDB_CORRUPT,
                    "%s: page %llu is corrupt (%s): run sdb check, then restore a backup",
                    sdb__io_path(p->options.file), (unsigned long long)f->id, wrong);
    return SDB_OK;
}

/* Reads a page, waits for it, and judges it. */
sdb_status sdb__fetch_read(struct pager *p, struct fetch *f, uint8_t *room)
{
    struct io_queue *queue;
    sdb_status status;

    describe(p, f, room);
    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__io_read(queue, f->op.file, room, f->op.size, f->op.offset);
    sdb__pool_queue_put(p, queue);
    return status == SDB_OK ? verify_fetched(p, f) : status;
}

static void publish(struct pager *p, const struct fetch *f, uint64_t latch)
{
    struct frame *frame = frame_at(p, f->frame);

    sdb__change_buffer_apply(p, f->id, frame_data(p, f->frame));
    atomic_store_explicit(&frame->dirty, false, memory_order_relaxed);
    atomic_store_explicit(&frame->id, f->id, memory_order_relaxed);
    sdb__pool_count_miss(p);
    atomic_store_explicit(word_at(p, f->id), f->word | ((uint64_t)f->frame + 1) | latch,
                          memory_order_release);
}

/* Gives the word back as it was. */
static void give_up(struct pager *p, const struct fetch *f)
{
    atomic_store_explicit(word_at(p, f->id), f->word, memory_order_release);
}

sdb_status sdb__fetch_latched(struct pager *p, uint64_t id, uint64_t word, uint64_t latch)
{
    struct fetch f = {.id = id, .word = word};
    sdb_status status = sdb__fetch_find(p, id, &f.entry);

    if (status == SDB_OK) status = sdb__pool_frame(p, id, &f.frame);
    if (status == SDB_OK) {
        status = sdb__fetch_read(p, &f, frame_data(p, f.frame));
        if (status != SDB_OK) sdb__pool_frame_return(p, f.frame);
    }
    if (status == SDB_OK)
        publish(p, &f, latch);
    else
        give_up(p, &f);
    return status;
}

/* Has a page been missed of late? It has from now on, until another one takes its mark's place. */
static bool was_missed(struct pager *p, uint64_t id)
{
    uint64_t mixed = random_next(&id);
    _Atomic uint8_t *at = &p->missed[(mixed >> 32) * p->missed_count >> 32];
    uint8_t mark = (uint8_t)mixed | 1;

    return atomic_exchange_explicit(at, mark, memory_order_relaxed) == mark &&
           !MUTANT(glanced_page_never_kept);
}

static _Thread_local bool bypasses_cache;

void sdb__pager_bypass_cache(bool is_on)
{
    bypasses_cache = is_on;
}

bool sdb__pager_bypasses_cache(void)
{
    return bypasses_cache;
}

bool sdb__optimistic_glance(struct pager *p, uint64_t id, uint8_t *room,
                            struct optimistic *out_seen)
{
    struct fetch f;
    uint64_t word;

    if ((!atomic_load_explicit(&p->is_full, memory_order_relaxed) && !bypasses_cache) ||
        id >= resident_word_limit(&p->at) || sdb__io_is_direct(p->options.file))
        return false;
    word = atomic_load_explicit(word_at(p, id), memory_order_acquire);
    if ((word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) || (!bypasses_cache && was_missed(p, id)) ||
        sdb__change_buffer_has(p, id))
        return false;
    f.id = id;
    if (sdb__fetch_find(p, id, &f.entry) != SDB_OK || sdb__fetch_read(p, &f, room) != SDB_OK)
        return false;
    sdb__pool_count_miss(p);
    *out_seen = (struct optimistic){room, id, word, word_at(p, id)};
    return true;
}

sdb_status sdb__pager_copy_page(struct pager *p, uint64_t id, uint8_t *room)
{
    struct optimistic seen;
    struct page page;

    if (bypasses_cache && sdb__optimistic_glance(p, id, room, &seen) &&
        sdb__optimistic_holds(p, &seen))
        return SDB_OK;
    TRY(sdb__pager_latch_shared(p, id, &page));
    memcpy(room, page.data, p->at.page_size);
    sdb__pager_unlatch_shared(p, &page);
    return SDB_OK;
}

sdb_status sdb__fetch_begin(struct pager *p, uint64_t id, struct fetch *f,
                            enum fetch_answer *out_answer)
{
    uint64_t word;
    bool taken = false;
    sdb_status status;

    TRY(sdb__pool_judge_id(p, id));
    word = atomic_load_explicit(word_at(p, id), memory_order_relaxed);
    *out_answer = word & WORD_EXCLUSIVE ? FETCH_BUSY : FETCH_HERE;
    if (word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) return SDB_OK;
    *out_answer = FETCH_BUSY;
    f->id = id;
    TRY(sdb__fetch_find(p, id, &f->entry));
    /* It was absent all the time: so what the map says is written (copies.c). */
    if (atomic_load_explicit(word_at(p, id), memory_order_acquire) != word) return SDB_OK;
    if (atomic_fetch_add(&p->fetching, 1) >= frames_live(p) / FETCHING_PART) {
        atomic_fetch_sub(&p->fetching, 1);
        return SDB_OK;
    }
    status = sdb__pool_try_frame(p, id, &taken, &f->frame);
    if (!taken) {
        atomic_fetch_sub(&p->fetching, 1);
        return status;
    }
    describe(p, f, frame_data(p, f->frame));
    *out_answer = FETCH_BEGUN;
    return SDB_OK;
}

/* Latches the word of a page that is still absent, and still where it was read from. */
static bool latch_absent(struct pager *p, struct fetch *f)
{
    struct map_entry entry;
    uint64_t word = atomic_load_explicit(word_at(p, f->id), memory_order_relaxed);

    if ((word & (WORD_FRAME_MASK | WORD_EXCLUSIVE)) ||
        !atomic_compare_exchange_strong_explicit(word_at(p, f->id), &word, word | WORD_EXCLUSIVE,
                                                 memory_order_acquire, memory_order_relaxed))
        return false;
    f->word = word;
    entry = sdb__pool_entry(p, f->id);
    if (MUTANT(fetch_of_old_place_published) ||
        (entry.place == f->entry.place && entry.checksum == f->entry.checksum))
        return true;
    give_up(p, f);
    return false;
}

sdb_status sdb__fetch_end(struct pager *p, struct fetch *f)
{
    sdb_status status;

    atomic_fetch_sub(&p->fetching, 1);
    if (!latch_absent(p, f)) {
        sdb__pool_frame_return(p, f->frame);
        return SDB_OK;
    }
    status = f->op.status == SDB_OK ? SDB_OK : sdb__io_fail(&f->op);
    if (status == SDB_OK && f->op.done < f->op.size)
        status = FAIL(
            SDB_CORRUPT, "%s is truncated before page %llu at byte %llu: restore a backup",
            sdb__io_path(f->op.file), (unsigned long long)f->id, (unsigned long long)f->op.offset);
    if (status == SDB_OK) status = verify_fetched(p, f);
    if (status == SDB_OK) {
        publish(p, f, 0);
    } else {
        sdb__pool_frame_return(p, f->frame);
        give_up(p, f);
    }
    return status;
}
