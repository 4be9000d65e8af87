/* SPDX-License-Identifier: Apache-2.0 */
/*
 * pager_erase.c: zeroes the bytes of the file that hold no current data.
 *
 * Free blocks are erased as they would be written: a run is taken from the free space first, so no
 * durable, pinned or named checkpoint has it, and no other thread can get it meanwhile. A run is
 * read before it is overwritten, which leaves holes as they are.
 *
 * An allocated block keeps its old bytes until it is written, and other threads allocate during an
 * erasure. So an erasure first marks all blocks that may have old bytes as *due* (space.h). It is
 * complete when each has been zeroed here, or overwritten by the thread that took it.
 */
#include "engine/pager/pager_erase.h"

#include <assert.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pool.h"

enum { ERASE_BLOCKS = 512 }; /* in one read */
enum { WRITER_POLLS = 100, WRITER_POLL_NS = 5000000 };

static const uint8_t zero_block[SPACE_BLOCK];

void sdb__pager_set_erasing(struct pager *p, bool is_on)
{
    assert(p->options.scrub && p->options.dense); /* the dense form has no unused bytes */
    atomic_store(&p->is_erasing, is_on);
}

bool sdb__pager_missed_scrub(struct pager *p)
{
    return atomic_exchange(&p->has_missed_scrub, false);
}

uint8_t *sdb__pool_scrub(struct pager *p, uint8_t *data, struct pack_room **room, unsigned index)
{
    uint8_t *copy;

    if (MUTANT(page_not_scrubbed)) return data;
    if (!*room) *room = sdb__pool_room_get(p);
    if (!*room) {
        atomic_store(&p->has_missed_scrub, true);
        return data;
    }
    copy = sdb__pack_room_page(*room, index);
    p->options.scrub(data, p->at.page_size, copy);
    return copy;
}

void sdb__pool_note_written(struct pager *p, uint64_t place)
{
    (void)pthread_mutex_lock(&p->map_lock);
    map_note_written(&p->map, place);
    (void)pthread_mutex_unlock(&p->map_lock);
}

void sdb__pool_note_adopted_locked(struct pager *p, uint64_t place)
{
    ASSERT_HELD(&p->map_lock);
    if (map_note_written(&p->map, place) && atomic_load(&p->is_erasing))
        atomic_store(&p->has_missed_scrub, true);
}

/* ---- the padding of extents --------------------------------------------------------------- */

/* An encrypted extent fills its blocks, and its last seal ends the last one. */
static bool has_padding(const struct pager *p)
{
    return sdb__io_cipher(p->options.file) == NULL;
}

static uint64_t last_block_offset(uint64_t place)
{
    return place_offset(place) + place_bytes(place) - SPACE_BLOCK;
}

sdb_status sdb__pool_clear_last_block(struct pager *p, uint64_t place)
{
    struct io_queue *queue;
    sdb_status status;

    if (!atomic_load(&p->is_erasing) || !has_padding(p)) return SDB_OK;
    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__io_write(queue, p->options.file, zero_block, SPACE_BLOCK,
                           last_block_offset(place));
    sdb__pool_queue_put(p, queue);
    return status;
}

sdb_status sdb__pool_find_padding(struct pager *p, uint64_t place, uint64_t size, bool clears,
                                  bool *out_found)
{
    const size_t used = has_padding(p) ? size % SPACE_BLOCK : 0;
    uint8_t block[SPACE_BLOCK] = {0};
    struct io_op op = {.file = p->options.file, .kind = IO_READ, .memory = block,
                       .offset = last_block_offset(place), .size = SPACE_BLOCK};
    struct io_queue *queue;
    sdb_status status;

    *out_found = false;
    if (used == 0) return SDB_OK;
    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__io_run(queue, &op, 1);
    *out_found = status == SDB_OK && memcmp(block + used, zero_block, SPACE_BLOCK - used) != 0;
    if (*out_found && clears) {
        memset(block + used, 0, SPACE_BLOCK - used);
        status = sdb__io_write(queue, op.file, block, SPACE_BLOCK, last_block_offset(place));
    }
    sdb__pool_queue_put(p, queue);
    return status;
}

/* ---- free blocks -------------------------------------------------------------------------- */

sdb_status sdb__pager_recall_erased(struct pager *p)
{
    sdb_status status;

    if (!p->superblock.is_erased || p->superblock.owes_erasure || p->options.readonly)
        return SDB_OK;
    (void)pthread_mutex_lock(&p->map_lock);
    p->map.space.keeps_zeros = !MUTANT(erased_blocks_reused_unnoticed);
    /* A damaged superblock may have been the newer one, and have lacked the flag. */
    status = p->lame ? SDB_OK : sdb__space_assume_erased(&p->map.space);
    (void)pthread_mutex_unlock(&p->map_lock);
    return status;
}

bool sdb__pager_has_retired_blocks(struct pager *p)
{
    bool has;

    (void)pthread_mutex_lock(&p->map_lock);
    has = p->map.dropped.count || p->map.dropped_cut.count || p->map.space.floor;
    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

bool sdb__pager_has_leaked_blocks(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const bool has = p->map.has_leaked;

    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

bool sdb__pager_has_pinned_blocks(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const bool has = map_collect_pinned(&p->map);

    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

bool sdb__pager_has_old_readers(struct pager *p)
{
    bool has;

    (void)pthread_mutex_lock(&p->map_lock);
    has = p->pins || p->map.space.floor;
    (void)pthread_mutex_unlock(&p->map_lock);
    return has;
}

static bool is_zero_block(const uint8_t *blocks, size_t index)
{
    return memcmp(blocks + index * SPACE_BLOCK, zero_block, SPACE_BLOCK) == 0;
}

/* Overwrites the blocks of a run from the first to the last that has data. */
static sdb_status erase_run(struct pager *p, struct io_queue *queue, uint8_t *memory,
                            uint64_t first, size_t count)
{
    struct io_op op = {.file = p->options.file, .kind = IO_READ, .memory = memory,
                       .offset = first * SPACE_BLOCK, .size = count * SPACE_BLOCK};
    size_t skipped = 0;

    TRY(sdb__io_run(queue, &op, 1));
    memset(memory + op.done, 0, count * SPACE_BLOCK - op.done); /* the file may end earlier */
    while (count && is_zero_block(memory, count - 1)) count--;
    if (count == 0) return SDB_OK;
    while (is_zero_block(memory, skipped)) skipped++;
    memset(memory, 0, (count - skipped) * SPACE_BLOCK);
    return sdb__io_write(queue, op.file, memory, (count - skipped) * SPACE_BLOCK,
                         (first + skipped) * SPACE_BLOCK);
}

static sdb_status erase_runs(struct pager *p, struct io_queue *queue, uint8_t *memory)
{
    struct space *space = &p->map.space;
    uint64_t first = 0, count = 0;
    sdb_status status;

    (void)pthread_mutex_lock(&p->map_lock);
    assert(!p->map.cutting);
    while ((status = sdb__space_take_unerased(space, first + count, ERASE_BLOCKS, &first,
                                              &count)) == SDB_OK) {
        (void)pthread_mutex_unlock(&p->map_lock);
        status = erase_run(p, queue, memory, first, (size_t)count);
        (void)pthread_mutex_lock(&p->map_lock);
        if (status != SDB_OK) {
            sdb__space_give(space, first, count);
            break;
        }
        sdb__space_give_erased(space, first, count);
    }
    (void)pthread_mutex_unlock(&p->map_lock);
    return status == SDB_END ? SDB_OK : status;
}

static bool has_due_blocks(struct pager *p)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const bool has = sdb__space_has_due(&p->map.space);

    (void)pthread_mutex_unlock(&p->map_lock);
    return has && !MUTANT(unwritten_blocks_not_erased);
}

static sdb_status erase_due_blocks(struct pager *p, struct io_queue *queue, uint8_t *memory)
{
    (void)pthread_mutex_lock(&p->map_lock);
    const sdb_status status = sdb__space_mark_due(&p->map.space);

    (void)pthread_mutex_unlock(&p->map_lock);
    TRY(status);
    for (unsigned i = 0; i < WRITER_POLLS; i++) {
        TRY(erase_runs(p, queue, memory));
        if (has_due_blocks(p)) TRY(sdb__dirty_extents_flush(p));
        /* A vacuum may have moved the end of the space before some of them. */
        if (!has_due_blocks(p)) return sdb__pager_shrink_file(p);
        sdb__clock_sleep_ns(WRITER_POLL_NS);
    }
    return SDB_END;
}

sdb_status sdb__pager_erase_free(struct pager *p)
{
    struct io_queue *queue;
    sdb_status status;
    uint8_t *memory;

    TRY(sdb__pager_shrink_file(p));
    TRY(sdb__pool_queue_get(p, &queue));
    memory = sdb__mem_alloc(p->allocator, (size_t)ERASE_BLOCKS * SPACE_BLOCK);
    status = memory ? erase_due_blocks(p, queue, memory) : SDB_NOMEM;
    if (status >= SDB_OK && !p->options.is_unpublished &&
        sdb__io_sync(queue, p->options.file) != SDB_OK)
        status = SDB_IO;
    sdb__mem_free(p->allocator, memory);
    sdb__pool_queue_put(p, queue);
    return status;
}
