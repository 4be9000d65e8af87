/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bulk.c
 *
 * Idea: a page that its maker will not touch again needs no frame. It is written with its
 *   neighbours in one go, to blocks that nobody has, and becomes a page by an entry in the map.
 *   The blocks are taken a run at a time, the next one twice as long: pages that end together leave
 *   one gap then, where packed ones of all sizes would leave hundreds that fit nobody.
 * Invariants: I1 an entry is made only after its page was written; the checkpoint that first has it
 *   syncs the file after that. I2 until then the blocks and the id are owned by the bulk, in memory
 *   only.
 * Costs: a row is written while its maker waits. 64 bytes a page until they are adopted.
 * Not here: what stands in the pages (index/btree/btree_build.c, index/lsm/node_filter.c).
 */
#include "engine/pager/bulk.h"

#include <assert.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/extent_batch.h"
#include "engine/pager/pool.h"

enum { ALIGNMENT = 4096 };
/* Blocks taken at once; no more than a part of the file, which is not to grow for want of gaps. */
enum { RUN_LEAST = 64, RUN_MOST = 4096, RUN_PART = 512 };

static_assert((int)BULK_ROW <= (int)PACK_PAGES, "a room packs a row");

static sdb_status make_row(struct bulk *b)
{
    size_t size = (size_t)BULK_ROW * b->pager->at.page_size + ALIGNMENT;

    b->memory = sdb__mem_alloc(b->pager->allocator, size);
    if (!b->memory) return SDB_NOMEM;
    b->row = b->memory + (ALIGNMENT - (uintptr_t)b->memory % ALIGNMENT) % ALIGNMENT;
    return SDB_OK;
}

sdb_status sdb__bulk_page(struct bulk *b, struct page *out_page)
{
    struct pager *p = b->pager;
    uint64_t id;

    if (b->count - b->written == BULK_ROW) TRY(sdb__bulk_write(b));
    if (!b->row) TRY(make_row(b));
    TRY(sdb__mem_reserve(p->allocator, &b->pages, &b->capacity, b->count + 1, sizeof *b->pages));
    TRY(sdb__pool_take_id(p, &id));
    *out_page = (struct page){b->row + (b->count - b->written) * p->at.page_size, id};
    b->pages[b->count++] = (struct bulk_page){.id = id};
    return SDB_OK;
}

static void give_rest(struct bulk *b)
{
    struct pager *p = b->pager;

    if (!b->blocks) return;
    (void)pthread_mutex_lock(&p->map_lock);
    sdb__space_give(&p->map.space, b->first, b->blocks);
    (void)pthread_mutex_unlock(&p->map_lock);
    b->blocks = 0;
}

static uint64_t longest_run(struct bulk *b)
{
    struct pager *p = b->pager;
    uint64_t most;

    (void)pthread_mutex_lock(&p->map_lock);
    most = p->map.space.end / RUN_PART;
    (void)pthread_mutex_unlock(&p->map_lock);
    return most < RUN_MOST ? most : RUN_MOST;
}

/* Takes the next blocks of the run, or begins another. Whole pages begin with a whole block. */
static sdb_status take(struct bulk *b, uint64_t blocks, enum place_kind kind, uint64_t *out_place)
{
    uint64_t skip = kind == PLACE_PAGE ? (0 - b->first) % SPACE_WHOLE : 0, run;

    /* An erasure would have to wait for blocks that are taken but not yet written. */
    if (atomic_load(&b->pager->is_erasing) && !MUTANT(reserved_blocks_not_erased)) {
        give_rest(b);
        return sdb__pool_take(b->pager, blocks * SPACE_BLOCK, kind, out_place);
    }
    if (b->blocks < skip + blocks) {
        give_rest(b);
        b->run = b->run < RUN_LEAST ? RUN_LEAST : b->run < longest_run(b) ? 2 * b->run : b->run;
        run = b->run < blocks ? blocks : b->run;
        TRY(sdb__pool_take(b->pager, run * SPACE_BLOCK, kind, out_place));
        b->first = place_first(*out_place);
        b->blocks = run;
        skip = 0;
    }
    if (skip) {
        uint64_t rest = b->blocks - skip;

        b->blocks = skip;
        give_rest(b);
        b->blocks = rest;
        b->first += skip;
    }
    *out_place = place_pack(b->first, blocks, kind);
    b->first += blocks;
    b->blocks -= blocks;
    return SDB_OK;
}

/* Finds a place for page `index` of the row, packed if it is to be, and describes its write. */
static sdb_status place(struct bulk *b, unsigned index, struct pack_room **room,
                        struct bulk_page *page, struct io_op *out_op)
{
    struct pager *p = b->pager;
    uint8_t *data = b->row + (size_t)index * p->at.page_size, *bytes;
    uint64_t at;
    size_t size;

    bytes = sdb__pool_bytes(p, data, room, index, &size);
    TRY(sdb__pool_encrypt(p, &bytes, size, room, index, &page->seal));
    TRY(take(b, (size + SPACE_BLOCK - 1) / SPACE_BLOCK, pool_kind(p, size), &at));
    sdb__pool_describe(p, bytes, size, at, &page->entry, out_op);
    return SDB_OK;
}

static bool is_packed(const struct bulk_page *page)
{
    return place_kind(page->entry.place) == PLACE_PACKED;
}

sdb_status sdb__bulk_write(struct bulk *b)
{
    size_t count = b->count - b->written, writes = 0, placed = 0;
    struct bulk_page *pages;
    struct io_op ops[BULK_ROW], op;
    struct pack_room *room = NULL;
    struct pager *p = b->pager;
    const bool scrubs = atomic_load(&p->is_erasing);
    struct io_queue *queue;
    sdb_status status;

    if (count == 0) return SDB_OK;
    pages = b->pages + b->written;
    TRY(sdb__pool_queue_get(p, &queue));
    do {
        status = place(b, (unsigned)placed, &room, &pages[placed], &op);
        if (status == SDB_OK)
            writes = sdb__pool_add_write(ops, writes, &op, placed && is_packed(&pages[placed]) &&
                                                           is_packed(&pages[placed - 1]));
    } while (status == SDB_OK && ++placed < count);
    if (status == SDB_OK) status = sdb__io_run(queue, ops, writes);
    sdb__pool_queue_put(p, queue);
    sdb__pool_room_put(p, room);
    if (status == SDB_OK) {
        for (size_t i = 0; scrubs && i < count; i++)
            sdb__pool_note_written(p, pages[i].entry.place);
        b->written = b->count;
        atomic_fetch_add_explicit(&p->written, count, memory_order_relaxed);
    }
    while (status != SDB_OK && placed) sdb__pool_untake(p, pages[--placed].entry.place);
    return status;
}

sdb_status sdb__bulk_extent(struct bulk *b, struct packing how, const void *data, uint64_t size,
                            uint64_t *out_id)
{
    struct pager *p = b->pager;
    struct extent extent;
    sdb_status status;

    TRY(sdb__mem_reserve(p->allocator, &b->pages, &b->capacity, b->count + 1, sizeof *b->pages));
    TRY(sdb__extent_write_value(p, how, data, size, &extent));
    status = sdb__pool_take_id(p, out_id);
    if (status != SDB_OK) {
        sdb__pager_extent_discard(p, &extent);
        return status;
    }
    memmove(b->pages + b->written + 1, b->pages + b->written,
            (b->count++ - b->written) * sizeof *b->pages);
    b->pages[b->written++] =
        (struct bulk_page){.id = *out_id, .entry = {extent.place, extent.checksum}};
    return SDB_OK;
}

sdb_status sdb__bulk_adopt(struct bulk *b)
{
    struct map *map = &b->pager->map;
    sdb_status status = SDB_OK;
    size_t i = 0;

    assert(b->written == b->count);
    for (size_t k = 0; k < b->count; k++) pool_note_entry(b->pager, b->pages[k].entry.place);
    (void)pthread_mutex_lock(&b->pager->map_lock);
    while (i < b->count &&
           (status = sdb__map_set(map, b->pages[i].id, b->pages[i].entry, map->epoch, false)) ==
               SDB_OK) {
        sdb__map_set_seal(map, b->pages[i].id, &b->pages[i].seal, map->epoch);
        i++;
    }
    while (status != SDB_OK && i) /* the places stay ours: nothing is dropped, nothing can fail */
        ASIDE(sdb__map_set(map, b->pages[--i].id, (struct map_entry){0, 0}, map->epoch, true));
    while (i) sdb__pool_note_adopted_locked(b->pager, b->pages[--i].entry.place);
    (void)pthread_mutex_unlock(&b->pager->map_lock);
    if (status == SDB_OK) b->count = b->written = 0;
    return status;
}

void sdb__bulk_done(struct bulk *b)
{
    struct pager *p = b->pager;

    if (b->count) {
        (void)pthread_mutex_lock(&p->map_lock);
        for (size_t i = 0; i < b->count; i++) {
            uint64_t place = b->pages[i].entry.place;

            if (i < b->written)
                sdb__space_give(&p->map.space, place_first(place), place_blocks(place));
            sdb__pool_give_id_locked(p, b->pages[i].id);
        }
        (void)pthread_mutex_unlock(&p->map_lock);
    }
    give_rest(b);
    sdb__mem_free(p->allocator, b->memory);
    sdb__mem_free(p->allocator, b->pages);
    *b = (struct bulk){.pager = p};
}
