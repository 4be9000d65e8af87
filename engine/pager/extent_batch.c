/* SPDX-License-Identifier: Apache-2.0 */
/* extent_batch.c: see extent_batch.h. */
#include "engine/pager/extent_batch.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/pool.h"

enum { PENDING_BYTES_MAX = 256 * 1024, COPIED_BYTES_MAX = PENDING_BYTES_MAX / 4 };

static sdb_status write_pending(struct extent_batch *batch)
{
    struct pager *p = batch->pager;
    struct io_queue *queue;
    sdb_status status;

    if (!batch->pending.size) return SDB_OK;
    TRY(sdb__pool_queue_get(p, &queue));
    status = sdb__io_write(queue, p->options.file, batch->pending.data, batch->pending.size,
                           batch->offset);
    sdb__pool_queue_put(p, queue);
    batch->pending.size = 0;
    return status;
}

static sdb_status add_pending(struct extent_batch *batch, const struct extent *extent,
                              const void *data)
{
    struct buffer *pending = &batch->pending;
    const size_t size = (size_t)extent->size, stored = (size_t)place_bytes(extent->place);

    if (place_offset(extent->place) != batch->offset + pending->size ||
        pending->size + stored > PENDING_BYTES_MAX) {
        TRY(write_pending(batch));
        batch->offset = place_offset(extent->place);
    }
    TRY(sdb__buffer_reserve(batch->pager->allocator, pending, pending->size + stored));
    memcpy(pending->data + pending->size, data, size);
    memset(pending->data + pending->size + size, 0, stored - size);
    pending->size += stored;
    return SDB_OK;
}

/* Encryption, secure delete and uncached writes each need steps of their own for an extent. */
static bool is_plain_write(const struct pager *p)
{
    return !p->map.has_seals && !atomic_load(&p->is_erasing) && !sdb__pager_extents_are_uncached();
}

sdb_status sdb__extent_batch_add(struct extent_batch *batch, const void *data, uint64_t size,
                                 struct extent *out_extent)
{
    struct pager *p = batch->pager;
    const bool is_first = !batch->has_begun; /* it is often the only one */
    struct extent extent;
    sdb_status status;

    batch->has_begun = true;
    if (is_first || size > COPIED_BYTES_MAX || !is_plain_write(p))
        return sdb__pager_extent_write(p, data, size, out_extent);
    TRY(sdb__extent_allocate(p, size, sdb__extent_digest(p, data, size), &extent));
    status = add_pending(batch, &extent, data);
    if (status == SDB_OK) *out_extent = extent;
    else sdb__pool_untake(p, extent.place);
    return status;
}

sdb_status sdb__extent_batch_end(struct extent_batch *batch, sdb_status status)
{
    if (status == SDB_OK) status = write_pending(batch);
    sdb__buffer_done(batch->pager->allocator, &batch->pending);
    return status;
}
