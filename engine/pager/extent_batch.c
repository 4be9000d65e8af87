/* SPDX-License-Identifier: Apache-2.0 */
/* extent_batch.c: see extent_batch.h. */
#include "engine/pager/extent_batch.h"

#include <string.h>

#include "engine/base/status.h"
#include "engine/pager/pool.h"
#include "engine/pager/value_codec.h"

enum { PENDING_BYTES_MAX = 256 * 1024, COPIED_BYTES_MAX = PENDING_BYTES_MAX / 4 };
enum { SAVING_DIVISOR = 8 };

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

/* Whether the next extent, of `size` stored bytes, is copied to the pending ones. */
static bool joins_pending(struct extent_batch *batch, uint64_t size)
{
    const bool is_first = !batch->has_begun; /* it is often the only one */

    batch->has_begun = true;
    return !is_first && size <= COPIED_BYTES_MAX && is_plain_write(batch->pager);
}

static sdb_status add_uncompressed(struct extent_batch *batch, const void *data, uint64_t size,
                                   struct extent *out_extent)
{
    struct pager *p = batch->pager;
    struct extent extent;
    sdb_status status;

    if (!joins_pending(batch, size)) return sdb__pager_extent_write(p, data, size, out_extent);
    TRY(sdb__extent_allocate(p, size, sdb__extent_digest(p, data, size), &extent));
    status = add_pending(batch, &extent, data);
    if (status == SDB_OK) *out_extent = extent;
    else sdb__pool_untake(p, extent.place);
    return status;
}

/* ---- compressed values -------------------------------------------------------------------- */

/*
 * SDB_END: the value stays uncompressed. So does one that is too large for that, and is therefore
 * refused, because a replay of the log may have to store it without compression.
 */
static sdb_status plan_compression(struct pager *p, struct packing how, const void *data,
                                   uint64_t size, struct value_encoder *out_encoder)
{
    const struct cipher *cipher = sdb__io_cipher(p->options.file);
    const uint64_t blocks = stored_blocks(p->options.file, size);
    const uint64_t saving = blocks < SAVING_DIVISOR ? 1 : blocks / SAVING_DIVISOR;

    assert(how.algorithm != PACK_NONE && !how.dictionary);
    *out_encoder = (struct value_encoder){p->allocator, .how = how, .data = data, .size = size};
    if (blocks <= saving || size > run_capacity(cipher, SDB_VALUE_MAX)) return SDB_END;
    out_encoder->room = sdb__pool_room_get(p);
    if (!out_encoder->room) return SDB_NOMEM;
    if (MUTANT(useless_compression_kept)) return sdb__value_plan(out_encoder, SDB_VALUE_MAX);
    return sdb__value_plan(out_encoder, run_capacity(cipher, (blocks - saving) * SPACE_BLOCK));
}

static void end_compression(struct pager *p, struct value_encoder *encoder)
{
    sdb__value_encoder_done(encoder);
    sdb__pool_room_put(p, encoder->room);
}

struct packed_write {
    struct extent_batch *batch;
    struct extent stored; /* its size is that of the stored form */
    bool is_pending;
};

/* A cipher pads the last block by itself. */
static sdb_status write_packed_part(void *context, uint64_t offset, uint8_t *bytes, size_t size)
{
    const struct packed_write *w = context;
    struct pager *p = w->batch->pager;

    assert(!w->is_pending || size == w->stored.size);
    if (w->is_pending) return add_pending(w->batch, &w->stored, bytes);
    if (!p->map.has_seals) size = (size + SPACE_BLOCK - 1) / SPACE_BLOCK * SPACE_BLOCK;
    return sdb__extent_transfer(p, IO_WRITE, &w->stored, offset, bytes, size);
}

static sdb_status add_compressed(struct extent_batch *batch, struct value_encoder *encoder,
                                 struct extent *out_extent)
{
    struct pager *p = batch->pager;
    const bool is_erasing = atomic_load(&p->is_erasing);
    struct packed_write w = {batch, .is_pending = joins_pending(batch, encoder->length)};
    uint64_t digest;

    TRY(sdb__extent_allocate(p, encoder->length, 0, &w.stored));
    const uint64_t place = w.stored.place;
    const sdb_status status = sdb__value_emit(encoder, write_packed_part, &w, &digest);

    if (status != SDB_OK) {
        sdb__pool_untake(p, place);
        return status;
    }
    if (is_erasing && !w.is_pending) sdb__pool_note_written(p, place);
    *out_extent = (struct extent){
        .place = place_pack(place_first(place), place_blocks(place), PLACE_PACKED_EXTENT),
        .checksum = p->map.has_seals ? w.stored.checksum : digest, .size = encoder->size};
    return SDB_OK;
}

sdb_status sdb__extent_try_compression(struct pager *p, struct packing how, const void *data,
                                       uint64_t size)
{
    struct value_encoder encoder;
    const sdb_status status = plan_compression(p, how, data, size, &encoder);

    end_compression(p, &encoder);
    return status;
}

/* ---- any value ---------------------------------------------------------------------------- */

sdb_status sdb__extent_batch_add(struct extent_batch *batch, struct packing how, const void *data,
                                 uint64_t size, struct extent *out_extent)
{
    if (how.algorithm != PACK_NONE) {
        struct value_encoder encoder;
        sdb_status status = plan_compression(batch->pager, how, data, size, &encoder);

        if (status == SDB_OK) status = add_compressed(batch, &encoder, out_extent);
        end_compression(batch->pager, &encoder);
        if (status != SDB_END) return status;
    }
    return add_uncompressed(batch, data, size, out_extent);
}

sdb_status sdb__extent_batch_end(struct extent_batch *batch, sdb_status status)
{
    if (status == SDB_OK) status = write_pending(batch);
    sdb__buffer_done(batch->pager->allocator, &batch->pending);
    return status;
}

sdb_status sdb__extent_write_value(struct pager *p, struct packing how, const void *data,
                                   uint64_t size, struct extent *out_extent)
{
    struct extent_batch batch = {.pager = p};
    const sdb_status status = sdb__extent_batch_add(&batch, how, data, size, out_extent);

    return sdb__extent_batch_end(&batch, status);
}
