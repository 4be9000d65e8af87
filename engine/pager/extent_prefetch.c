/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent_prefetch.c: see extent_prefetch.h.
 *
 * A vacuum may move an extent and reuse its blocks. So they are copied only for an extent with the
 * same checksum, and a reader that has found the new place reads the file.
 */
#include "engine/pager/extent_prefetch.h"

#include <assert.h>
#include <string.h>

#include "engine/pager/mapped_read.h"
#include "engine/pager/pool.h"

enum { EXTENTS_MAX = 64, EXTENT_BYTES_MAX = 1 << 20, TOTAL_BYTES_MAX = 4 << 20 };

struct prefetched_extent {
    struct io_op op; /* `done` is 0 until it has been read */
    uint64_t checksum;
};

static _Thread_local struct extent_prefetch *current;

void sdb__extent_prefetch_begin(struct extent_prefetch *prefetch, struct pager *pager)
{
    *prefetch = (struct extent_prefetch){.pager = pager, .outer = current};
    current = prefetch;
}

void sdb__extent_prefetch_end(struct extent_prefetch *prefetch)
{
    assert(current == prefetch);
    current = prefetch->outer;
    if (!prefetch->extents) return;
    sdb__mem_free(prefetch->pager->allocator, prefetch->extents);
    sdb__buffer_done(prefetch->pager->allocator, &prefetch->blocks);
}

bool sdb__extent_prefetch_add(struct extent_prefetch *prefetch, const struct extent *extent)
{
    struct pager *p = prefetch->pager;
    const uint64_t offset = place_offset(extent->place), size = place_bytes(extent->place);

    if (size > EXTENT_BYTES_MAX || sdb__dirty_extents_has(p, extent->place) ||
        (mapped_reads_are_on(p) && offset + size <= pager_mmap_limit(p) &&
         !place_is_packed_extent(extent->place)))
        return true;
    for (size_t i = 0; i < prefetch->count; i++)
        if (prefetch->extents[i].op.offset == offset) return true;
    if (prefetch->count == EXTENTS_MAX || prefetch->bytes + size > TOTAL_BYTES_MAX) return false;
    if (sdb__mem_reserve(p->allocator, &prefetch->extents, &prefetch->capacity, prefetch->count + 1,
                         sizeof *prefetch->extents) != SDB_OK)
        return true;
    prefetch->extents[prefetch->count++] = (struct prefetched_extent){
        {.file = p->options.file, .kind = IO_READ, .offset = offset, .size = (size_t)size},
        extent->checksum};
    prefetch->bytes += (size_t)size;
    return true;
}

bool sdb__extent_prefetch_read(struct extent_prefetch *prefetch)
{
    struct pager *p = prefetch->pager;
    const size_t count = prefetch->count;
    struct io_op *ops[EXTENTS_MAX];
    struct io_queue *queue;

    assert(count <= EXTENTS_MAX && prefetch->bytes % IO_BLOCK == 0);
    if (sdb__buffer_reserve(p->allocator, &prefetch->blocks, prefetch->bytes + IO_BLOCK) !=
            SDB_OK ||
        sdb__pool_queue_get(p, &queue) != SDB_OK)
        return false;
    /* Direct I/O needs aligned memory. */
    uint8_t *at = prefetch->blocks.data + IO_BLOCK - (uintptr_t)prefetch->blocks.data % IO_BLOCK;

    for (size_t i = 0; i < count; i++) {
        ops[i] = &prefetch->extents[i].op;
        ops[i]->memory = at;
        at += ops[i]->size;
    }
    sdb__io_submit(queue, ops, count);
    size_t done = sdb__io_wait(queue, ops, count, 0);
    const bool waits = done < count;

    while (done < count) done += sdb__io_wait(queue, ops, count, count - done);
    sdb__pool_queue_put(p, queue);
    return waits;
}

bool sdb__extent_prefetch_copy(const struct pager *pager, uint64_t checksum, uint64_t offset,
                               void *memory, size_t size)
{
    struct extent_prefetch *prefetch = current;

    if (!prefetch || prefetch->pager != pager) return false;
    for (size_t i = 0; i < prefetch->count; i++) {
        const struct io_op *op = &prefetch->extents[i].op;

        if (prefetch->extents[i].checksum != checksum || op->status != SDB_OK ||
            offset < op->offset || offset + size > op->offset + op->done)
            continue;
        memcpy(memory, (const uint8_t *)op->memory + (offset - op->offset), size);
        return true;
    }
    prefetch->misses++;
    return false;
}
