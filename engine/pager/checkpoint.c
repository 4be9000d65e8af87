/* SPDX-License-Identifier: Apache-2.0 */
/*
 * checkpoint.c
 *
 * Idea: cut, write, finish. The cut only turns the epoch; from then on a page that is still dirty
 * from before is written by whoever comes first: this file's walk, an eviction, or the writer that
 * wants to change it.
 * Invariants: I1 when the walk ends, no frame is dirty from before the cut; a checkpoint for which
 *   a writer found no room is `spoiled`, and goes no further. I2 the superblock is written only
 *   after all it leads to has been synced. I3 the slot written is never the one that holds the
 *   newest superblock.
 * Costs: every page changed since the last checkpoint once, plus the map chunks it touches; two
 *   syncs. A page is latched while it is copied, not while it is written (copies.c).
 * Source: fuzzy checkpoints with copy on update, as surveyed in Härder & Reuter 1983; the "copy" of
 *   a writer that comes first is the write itself, so no memory is needed for it. Not here: when to
 *   do it (index/kv).
 */
#include "engine/pager/pool.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/archive_mark.h"
#include "engine/pager/backup_mark.h"
#include "engine/pager/file_check.h"
#include "engine/pager/pager_erase.h"

void sdb__pager_checkpoint_cut(struct pager *p)
{
    assert(!p->leaving_count); /* the previous checkpoint has written all of its copies */
    sdb__dirty_extents_cut(p);
    (void)pthread_mutex_lock(&p->map_lock);
    sdb__map_cut(&p->map);
    sdb__change_buffer_cut_locked(p);
    atomic_store_explicit(&p->epoch, p->map.epoch, memory_order_release);
    atomic_store_explicit(&p->spoiled, SDB_OK, memory_order_relaxed);
    atomic_store_explicit(&p->cutting, true, memory_order_release);
    p->cut_page_limit = p->next_id;
    p->cut_chunks = (p->next_id + p->map.per_chunk - 1) / p->map.per_chunk;
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pool_give_up(struct pager *p)
{
    sdb__kept_forget(p);
    (void)pthread_mutex_lock(&p->map_lock);
    atomic_store_explicit(&p->cutting, false, memory_order_release);
    sdb__map_end(&p->map, false, false);
    (void)pthread_mutex_unlock(&p->map_lock);
}

static int compare_ids(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

/* The ids of pages that are dirty from before the cut, in order. */
static sdb_status list_dirty(struct pager *p, uint64_t **out_ids, size_t *out_count)
{
    size_t count = 0;
    uint64_t epoch = atomic_load(&p->epoch), *ids;
    uint32_t frames = p->frames_used; /* what is added from now on has nothing so old */

    ids = sdb__mem_alloc(p->allocator, frames * sizeof *ids);
    if (!ids) return SDB_NOMEM;
    for (uint32_t i = 0; i < frames; i++) {
        struct frame *f = frame_at(p, i);
        uint64_t id = atomic_load_explicit(&f->id, memory_order_relaxed);

        if (id && atomic_load_explicit(&f->dirty, memory_order_relaxed) &&
            atomic_load_explicit(&f->epoch, memory_order_relaxed) < epoch)
            ids[count++] = id;
    }
    qsort(ids, count, sizeof *ids, compare_ids);
    *out_ids = ids;
    *out_count = count;
    return SDB_OK;
}

/*
 * Copies a page, if it is still dirty from before the cut. Waits for its latch only while no copy
 * keeps a frame from leaving: who has the latch may need one.
 */
static sdb_status copy_page(struct pager *p, uint64_t id, struct copies *copies)
{
    sdb_status status = SDB_OK;
    struct frame *f;
    uint32_t frame;

    if (!sdb__pool_try_shared(p, id, false, &frame)) {
        if (!sdb__pager_is_here(p, id)) return SDB_OK; /* whoever evicted it wrote it */
        TRY(sdb__pool_write_copies(p, copies));
        if (!sdb__pool_try_shared(p, id, true, &frame)) return SDB_OK;
    }
    f = frame_at(p, frame);
    if (atomic_load_explicit(&f->dirty, memory_order_relaxed) &&
        atomic_load_explicit(&f->epoch, memory_order_relaxed) <
            atomic_load_explicit(&p->epoch, memory_order_relaxed))
        status = sdb__pool_copy(p, id, frame, copies);
    sdb__pool_release_shared(p, id);
    return status;
}

/* Writes the listed pages that are still dirty from before the cut. */
static sdb_status write_pages(struct pager *p, const uint64_t *ids, size_t count)
{
    struct copies copies = {.room = NULL};
    sdb_status status = SDB_OK, written;

    assert(p->cutting);
    for (size_t i = 0; i < count && status == SDB_OK; i++) {
        status = copy_page(p, ids[i], &copies);
        if (status == SDB_OK && copies.count == POOL_BATCH)
            status = sdb__pool_write_copies(p, &copies);
    }
    written = sdb__pool_write_copies(p, &copies); /* in any case: the map names their places */
    return status == SDB_OK ? written : status;
}

sdb_status sdb__pool_write_map(struct pager *p, struct io_queue *queue, const uint8_t *bytes,
                               size_t size, struct map_entry *out_at)
{
    struct map_entry at = {0, 0};
    sdb_status status;

    TRY(sdb__pool_take(p, run_stored_bytes(sdb__io_cipher(p->options.file), size), PLACE_EXTENT,
                       &at.place));
    status = sdb__pool_clear_last_block(p, at.place);
    if (status == SDB_OK) status = sdb__stored_write(queue, p->options.file, &at, bytes, size);
    if (status != SDB_OK) sdb__pool_untake(p, at.place);
    TRY(status);
    sdb__pool_note_written(p, at.place);
    *out_at = at;
    return SDB_OK;
}

static sdb_status write_chunks(struct pager *p, struct io_queue *queue, uint8_t *bytes,
                               size_t size)
{
    for (size_t i = 0; i < p->cut_chunks; i++) {
        struct map_entry at;
        bool changed;

        (void)pthread_mutex_lock(&p->map_lock);
        changed = p->map.chunks[i].changed_cut;
        if (changed) sdb__map_encode_chunk(&p->map, i, bytes);
        (void)pthread_mutex_unlock(&p->map_lock);
        if (!changed) continue;
        TRY(sdb__pool_write_map(p, queue, bytes, size, &at));
        (void)pthread_mutex_lock(&p->map_lock);
        p->map.chunks[i].next = at;
        (void)pthread_mutex_unlock(&p->map_lock);
    }
    return SDB_OK;
}

static sdb_status write_directory(struct pager *p, struct io_queue *queue)
{
    size_t size = (size_t)p->cut_chunks * MAP_ENTRY_SIZE;
    uint8_t *bytes = sdb__mem_alloc(p->allocator, size);
    struct map_entry at;
    sdb_status status;

    if (!bytes) return SDB_NOMEM;
    (void)pthread_mutex_lock(&p->map_lock);
    for (size_t i = 0; i < p->cut_chunks; i++) {
        const struct map_chunk *chunk = &p->map.chunks[i];
        const struct map_entry *where = chunk->next.place ? &chunk->next : &chunk->stored;

        put_u64(bytes + i * MAP_ENTRY_SIZE, where->place);
        put_u64(bytes + i * MAP_ENTRY_SIZE + 8, where->checksum);
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    status = sdb__pool_write_map(p, queue, bytes, size, &at);
    sdb__mem_free(p->allocator, bytes);
    if (status != SDB_OK) return status;
    (void)pthread_mutex_lock(&p->map_lock);
    p->map.directory_next = at;
    (void)pthread_mutex_unlock(&p->map_lock);
    return SDB_OK;
}

sdb_status sdb__pager_checkpoint_write(struct pager *p)
{
    struct io_queue *queue = NULL;
    uint64_t *ids = NULL;
    uint8_t *bytes = NULL;
    size_t count = 0;
    sdb_status status = list_dirty(p, &ids, &count);

    if (status == SDB_OK) status = write_pages(p, ids, count);
    sdb__mem_free(p->allocator, ids);
    if (status == SDB_OK) status = sdb__dirty_extents_flush(p);
    if (status == SDB_OK && atomic_load(&p->spoiled)) {
        status = (sdb_status)atomic_load(&p->spoiled);
        status = FAIL(status,
                      "%s: %s: a page was modified before the checkpoint could write it: free some "
                      "space; the next checkpoint will include it",
                      sdb__io_path(p->options.file), sdb_status_text(status));
    }
    if (status == SDB_OK) status = sdb__pool_queue_get(p, &queue);
    if (status == SDB_OK) {
        const size_t size = map_chunk_bytes(p->map.per_chunk, p->map.has_seals);

        bytes = sdb__mem_alloc(p->allocator, size);
        status = bytes ? write_chunks(p, queue, bytes, size) : SDB_NOMEM;
    }
    if (status == SDB_OK) status = write_directory(p, queue);
    sdb__mem_free(p->allocator, bytes);
    if (queue) sdb__pool_queue_put(p, queue);
    if (status != SDB_OK) sdb__pool_give_up(p);
    return status;
}

uint64_t sdb__pager_now_ms(void)
{
    return sdb__clock_unix_ms();
}

/* Makes all that has been written durable. */
static sdb_status sync_pages(struct pager *p, struct io_queue *queue)
{
    uint64_t written = atomic_load(&p->written);
    uint64_t bytes = (written - atomic_exchange(&p->synced, written)) * p->at.page_size;

    if (p->options.is_unpublished) return SDB_OK;
    return bytes > IO_BURST ? sdb__io_sync_paced(queue, p->options.file)
                            : sdb__io_sync(queue, p->options.file);
}

static void set_superblock(struct pager *p, const struct superblock *superblock, unsigned slot)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->superblock = *superblock;
    p->map.space.keeps_zeros &= superblock->is_erased;
    p->slot = slot;
    p->lame = false;
    (void)pthread_mutex_unlock(&p->map_lock);
}

/*
 * Writes `next` where the newest superblock is not, durable; then (`both`) over the old one as
 * well. SDB_FULL: the first write was refused, as it can be on a copy-on-write file system, and the
 * old superblock is still the newest. Any other failure is SDB_IO.
 */
static sdb_status write_slots(struct pager *p, struct io_queue *queue, unsigned slot,
                              const struct superblock *next, bool both)
{
    sdb_status status;

    ASSERT_NOT_HELD(&p->map_lock);
    assert(slot != p->slot && next->sequence == p->superblock.sequence + 1); /* I3 */
    if (p->options.is_unpublished) return SDB_OK;
    TRY(sdb__pager_check_file(p));
    atomic_store(&p->watch.next_sequence, next->sequence);
    status = sdb__superblock_write(queue, p->options.file, slot, next);
    if (status == SDB_FULL) atomic_store(&p->watch.next_sequence, 0);
    if (status != SDB_OK) return status == SDB_FULL ? status : SDB_IO;
    status = sdb__io_sync(queue, p->options.file);
    if (status != SDB_OK) { /* whoever reads it in the system's memory shall not believe it */
        if (!MUTANT(failed_sync_believed))
            ASIDE(sdb__superblock_write(queue, p->options.file, slot, &p->superblock));
        return SDB_IO;
    }
    if (both && (sdb__superblock_write(queue, p->options.file, slot ^ 1, next) != SDB_OK ||
                 sdb__io_sync(queue, p->options.file) != SDB_OK))
        return SDB_IO;
    return SDB_OK;
}

static sdb_status flip(struct pager *p, struct io_queue *queue, const struct superblock *next,
                       bool both)
{
    unsigned slot = MUTANT(newest_superblock_overwritten) ? p->slot : p->slot ^ 1;

    TRY(write_slots(p, queue, slot, next, both));
    set_superblock(p, next, slot);
    return SDB_OK;
}

static sdb_status write_both_slots(struct pager *p, struct io_queue *queue,
                                   const struct superblock *superblock)
{
    sdb_status status = SDB_OK;

    for (unsigned slot = 0; slot < SUPERBLOCK_SLOTS && status == SDB_OK; slot++)
        status = sdb__superblock_write(queue, p->options.file, slot, superblock);
    return status == SDB_OK || status == SDB_FULL ? status : SDB_IO;
}

/* Writes both superblocks of a new file, and syncs them together with its pages. */
static sdb_status write_first(struct pager *p, struct io_queue *queue,
                              const struct superblock *first)
{
    assert(!p->options.is_unpublished);
    TRY(write_both_slots(p, queue, first));
    if (sync_pages(p, queue) != SDB_OK) return SDB_IO;
    set_superblock(p, first, p->slot ^ 1);
    (void)pthread_mutex_lock(&p->queue_lock);
    sdb__pack_rooms_done(&p->rooms); /* a small database needs them next when it is closed */
    (void)pthread_mutex_unlock(&p->queue_lock);
    return SDB_OK;
}

sdb_status sdb__pager_publish(struct pager *p)
{
    struct io_queue *queue;
    sdb_status status;

    if (!p->options.is_unpublished) return SDB_OK;
    assert(!p->cutting && p->superblock.sequence && !p->superblock.log_id);
    TRY(sdb__pool_queue_get(p, &queue));
    p->options.is_unpublished = false;
    status = sdb__io_sync_paced(queue, p->options.file);
    if (status == SDB_OK) status = write_both_slots(p, queue, &p->superblock);
    if (status == SDB_OK) status = sdb__io_sync(queue, p->options.file);
    sdb__pool_queue_put(p, queue);
    return status;
}

sdb_status sdb__pager_confirm(struct pager *p)
{
    struct io_queue *queue;
    sdb_status status;

    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__superblock_write(queue, p->options.file, p->slot, &p->superblock);
    if (status == SDB_OK) status = sdb__io_sync(queue, p->options.file);
    sdb__pool_queue_put(p, queue);
    return status;
}

sdb_status sdb__pager_checkpoint_finish(struct pager *p, const struct superblock *state,
                                        bool both_slots)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status = sdb__pool_queue_get(p, &queue);

    assert(p->cutting && !p->spoiled); /* I1 */
    assert(!p->leaving_count);         /* I2 */
    if (status != SDB_OK) {
        sdb__pool_give_up(p);
        return status;
    }
    next.sequence++;
    next.features &= state->features | ~(uint32_t)FEATURE_PREPARED;
    next.features |= atomic_load(&p->features);
    if (next.lsn != state->lsn || next.commit != state->commit) next.lsn_skipped = 0;
    next.lsn = state->lsn;
    next.commit = state->commit;
    next.log_id = state->log_id;
    next.log_is_optional = next.is_erased = false;
    next.owes_erasure = atomic_load(&p->is_erasing);
    next.history = state->history;
    next.catalog_root = state->catalog_root;
    next.written_ms = sdb__pager_now_ms();
    (void)pthread_mutex_lock(&p->map_lock);
    next.directory_place = p->map.directory_next.place;
    next.directory_checksum = p->map.directory_next.checksum;
    next.end_block = p->map.space.end;
    (void)pthread_mutex_unlock(&p->map_lock);
    next.chunks = p->cut_chunks;
    next.page_limit = p->cut_page_limit;
    sdb__kept_enter(p, &next);
    if (next.sequence == 1 && p->options.discards_partial_file) {
        status = write_first(p, queue, &next);
    } else {
        if (!MUTANT(superblock_before_its_pages)) status = sync_pages(p, queue);
        status = status == SDB_OK ? flip(p, queue, &next, both_slots) : SDB_IO;
    }
    sdb__pool_queue_put(p, queue);
    if (status == SDB_FULL) sdb__pool_give_up(p);
    if (status != SDB_OK) /* SDB_IO: whether it is on disk is unknown, so writing must stop */
        return status;
    (void)pthread_mutex_lock(&p->map_lock);
    atomic_store_explicit(&p->cutting, false, memory_order_release);
    if (p->options.floor)
        sdb__space_set_floor(&p->map.space, p->options.floor(p->options.packing_context));
    sdb__kept_settle(p);
    sdb__map_end(&p->map, true, p->pins > 0 && !MUTANT(pin_ignored));
    (void)pthread_mutex_unlock(&p->map_lock);
    sdb__dirty_extents_finish(p);
    return SDB_OK;
}

sdb_status sdb__pager_announce_log(struct pager *p, uint64_t log_id, uint64_t lsn)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status;

    next.sequence++;
    next.features |= atomic_load(&p->features);
    next.is_erased = false;
    next.owes_erasure = atomic_load(&p->is_erasing);
    next.log_id = log_id;
    next.lsn = lsn;
    next.written_ms = sdb__pager_now_ms();
    TRY(sdb__pool_queue_get(p, &queue));
    status = flip(p, queue, &next, false);
    sdb__pool_queue_put(p, queue);
    return status;
}

bool sdb__pager_is_pinned(struct pager *p)
{
    bool is_pinned;

    (void)pthread_mutex_lock(&p->map_lock);
    is_pinned = p->pins > 0;
    (void)pthread_mutex_unlock(&p->map_lock);
    return is_pinned;
}

void sdb__pager_mark_backup(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->superblock.is_backup = true;
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pager_renew_id(struct pager *p)
{
    const uint64_t id[2] = {sdb__random_seed(), sdb__random_seed()};

    (void)pthread_mutex_lock(&p->map_lock);
    memcpy(p->superblock.database_id, id, sizeof p->superblock.database_id);
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pager_set_archive(struct pager *p, const struct archive_link *link)
{
    (void)pthread_mutex_lock(&p->map_lock);
    p->superblock.archive = *link;
    (void)pthread_mutex_unlock(&p->map_lock);
}

sdb_status sdb__pager_store_archive(struct pager *p)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status;

    next.sequence++;
    TRY(sdb__pool_queue_get(p, &queue));
    status = flip(p, queue, &next, true);
    sdb__pool_queue_put(p, queue);
    return status;
}

sdb_status sdb__pager_begin_history(struct pager *p, uint64_t lsn, uint64_t now_ms)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status;

    next.sequence++;
    next.lsn_skipped += lsn - next.lsn;
    next.lsn = lsn;
    next.restored_ms = now_ms;
    next.is_backup = false;
    TRY(sdb__pool_queue_get(p, &queue));
    status = flip(p, queue, &next, true);
    sdb__pool_queue_put(p, queue);
    return status;
}

sdb_status sdb__pager_set_log_optional(struct pager *p, bool is_optional)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status;

    next.sequence++;
    next.log_is_optional = is_optional;
    TRY(sdb__pool_queue_get(p, &queue));
    status = write_slots(p, queue, p->slot ^ 1, &next, false);
    sdb__pool_queue_put(p, queue);
    TRY(status);
    /* The other fields are not assigned, because other threads may be reading them. */
    (void)pthread_mutex_lock(&p->map_lock);
    p->superblock.sequence = next.sequence;
    p->superblock.log_is_optional = is_optional;
    p->slot ^= 1;
    (void)pthread_mutex_unlock(&p->map_lock);
    return SDB_OK;
}

sdb_status sdb__pager_store_erasure(struct pager *p, bool owes_erasure, bool is_erased)
{
    struct superblock next = p->superblock;
    struct io_queue *queue;
    sdb_status status;

    assert(!is_erased || !next.log_id);
    next.sequence++;
    next.owes_erasure = owes_erasure;
    next.is_erased = is_erased;
    TRY(sdb__pool_queue_get(p, &queue));
    status = write_slots(p, queue, p->slot ^ 1, &next, !next.log_id);
    sdb__pool_queue_put(p, queue);
    TRY(status);
    /* As above, other threads may be reading the other fields. */
    (void)pthread_mutex_lock(&p->map_lock);
    p->superblock.sequence = next.sequence;
    p->superblock.owes_erasure = owes_erasure;
    p->superblock.is_erased = is_erased;
    p->map.space.keeps_zeros &= is_erased;
    p->slot ^= 1;
    (void)pthread_mutex_unlock(&p->map_lock);
    return SDB_OK;
}
