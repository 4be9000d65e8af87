/* SPDX-License-Identifier: Apache-2.0 */
/*
 * overlay.c: the written blocks are a sparse RAM image; all others are read from the file.
 *
 * A block is filled from the file before its first write, so flushing it preserves the bytes around
 * a small write. For the same reason a truncation changes only the reported size: the bytes beyond
 * it may belong to the checkpoint that is still the file's newest.
 */
#include "engine/io/overlay.h"

#include <errno.h>
#include <pthread.h>
#include <stdalign.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/ram_image.h"

enum overlay_state { OVERLAY_OPEN, OVERLAY_SEALED, OVERLAY_ENDED };

struct io_overlay {
    pthread_rwlock_t lock;
    struct ram_image blocks;
    uint64_t size;
    _Atomic enum overlay_state state;
};

struct block {
    alignas(IO_BLOCK) uint8_t bytes[OVERLAY_BLOCK]; /* aligned for direct I/O */
};

sdb_status sdb__overlay_begin(struct io_file *file)
{
    struct io_overlay *overlay;
    uint64_t size;

    TRY(sdb__io_size(file, &size));
    overlay = sdb__mem_zalloc(file->io->allocator, 1, sizeof *overlay);
    if (!overlay) return SDB_NOMEM;
    (void)pthread_rwlock_init(&overlay->lock, NULL);
    overlay->blocks.allocator = file->io->allocator;
    overlay->blocks.chunk_size = OVERLAY_BLOCK;
    overlay->size = size;
    file->overlay = overlay;
    file->flags |= IO_OPEN_WRITE;
    return SDB_OK;
}

void sdb__overlay_seal(struct io_file *file)
{
    file->overlay->state = OVERLAY_SEALED;
}

void sdb__overlay_end(struct io_file *file)
{
    struct io_overlay *overlay = file->overlay;

    (void)pthread_rwlock_wrlock(&overlay->lock);
    overlay->state = OVERLAY_ENDED;
    sdb__ram_image_done(&overlay->blocks);
    (void)pthread_rwlock_unlock(&overlay->lock);
}

void sdb__overlay_free(struct io_file *file)
{
    if (!file->overlay) return;
    sdb__ram_image_done(&file->overlay->blocks);
    (void)pthread_rwlock_destroy(&file->overlay->lock);
    sdb__mem_free(file->io->allocator, file->overlay);
}

static bool has_block(const struct io_overlay *overlay, uint64_t offset)
{
    return sdb__ram_image_missing(&overlay->blocks, offset, 1) == 0;
}

/* Reads, writes or syncs the file itself. A read beyond its end gives zeros. */
static struct io_op run_below(struct io_file *file, enum io_kind kind, struct block *block,
                              uint64_t offset)
{
    struct io_op op = {.file = file, .kind = kind, .offset = offset};

    if (block) {
        op.memory = block->bytes;
        op.size = sizeof block->bytes;
    }
    file->io->backend->run(&op);
    if (block && kind == IO_READ) memset(block->bytes + op.done, 0, op.size - op.done);
    return op;
}

static void read_through(struct io_overlay *overlay, struct io_op *op)
{
    uint8_t *memory = op->memory;
    uint64_t end = op->offset + op->size < overlay->size ? op->offset + op->size : overlay->size;

    op->file->io->backend->run(op);
    if (op->status != SDB_OK) return;
    memset(memory + op->done, 0, op->size - op->done);
    op->done = end > op->offset ? (size_t)(end - op->offset) : 0;
    for (uint64_t at = op->offset, next; at < end; at = next) {
        next = at - at % OVERLAY_BLOCK + OVERLAY_BLOCK;
        if (next > end) next = end;
        if (has_block(overlay, at))
            (void)sdb__ram_image_read(&overlay->blocks, memory + (at - op->offset),
                                      (size_t)(next - at), at);
    }
}

static void write_to_memory(struct io_overlay *overlay, struct io_op *op)
{
    uint64_t end = op->offset + op->size;

    for (uint64_t at = op->offset - op->offset % OVERLAY_BLOCK; at < end; at += OVERLAY_BLOCK) {
        struct block block;
        struct io_op fill;

        if (has_block(overlay, at)) continue;
        fill = run_below(op->file, IO_READ, &block, at);
        if (fill.status != SDB_OK) {
            sdb__io_end(op, fill.error);
            return;
        }
        if (sdb__ram_image_prepare(&overlay->blocks, at, OVERLAY_BLOCK) != SDB_OK) {
            op->status = SDB_NOMEM;
            op->error = ENOMEM;
            return;
        }
        sdb__ram_image_write(&overlay->blocks, block.bytes, OVERLAY_BLOCK, at);
    }
    sdb__ram_image_write(&overlay->blocks, op->memory, op->size, op->offset);
    if (overlay->size < end) overlay->size = end;
    op->done = op->size;
}

bool sdb__overlay_is_active(const struct io_file *file)
{
    return file->overlay && file->overlay->state != OVERLAY_ENDED;
}

/* Locks the file's overlay and returns it, or returns NULL if there is no active one. */
static struct io_overlay *lock_active(struct io_file *file, bool exclusive)
{
    struct io_overlay *overlay = file->overlay;

    if (!sdb__overlay_is_active(file)) return NULL;
    if (exclusive)
        (void)pthread_rwlock_wrlock(&overlay->lock);
    else
        (void)pthread_rwlock_rdlock(&overlay->lock);
    if (overlay->state != OVERLAY_ENDED) return overlay;
    (void)pthread_rwlock_unlock(&overlay->lock);
    return NULL;
}

bool sdb__overlay_run(struct io_op *op)
{
    struct io_overlay *overlay = lock_active(op->file, op->kind == IO_WRITE);

    if (!overlay) return false;
    if (op->kind == IO_READ)
        read_through(overlay, op);
    else if (op->kind == IO_SYNC)
        sdb__io_end(op, 0);
    else if (overlay->state == OVERLAY_SEALED)
        sdb__io_end(op, ENOSPC);
    else if (op->kind == IO_WRITE)
        write_to_memory(overlay, op);
    else
        sdb__io_end(op, EOPNOTSUPP);
    (void)pthread_rwlock_unlock(&overlay->lock);
    return true;
}

bool sdb__overlay_size(struct io_file *file, uint64_t *out_bytes)
{
    struct io_overlay *overlay = lock_active(file, false);

    if (!overlay) return false;
    *out_bytes = overlay->size;
    (void)pthread_rwlock_unlock(&overlay->lock);
    return true;
}

bool sdb__overlay_truncate(struct io_file *file, uint64_t bytes)
{
    struct io_overlay *overlay = lock_active(file, true);

    if (!overlay) return false;
    overlay->size = bytes;
    (void)pthread_rwlock_unlock(&overlay->lock);
    return true;
}

static sdb_status apply_below(struct io_file *file, enum io_kind kind, struct block *block,
                              uint64_t offset)
{
    struct io_op op = run_below(file, kind, block, offset);

    sdb__io_count(&op);
    return sdb__io_fail(&op);
}

/* A sealed overlay's blocks do not change, so they are read without the lock. */
sdb_status sdb__overlay_flush(struct io_file *file, uint64_t from, uint64_t to)
{
    const struct io_overlay *overlay = file->overlay;
    struct block block;

    for (uint64_t at = from; at < to && at < overlay->blocks.size; at += OVERLAY_BLOCK) {
        if (!has_block(overlay, at)) continue;
        (void)sdb__ram_image_read(&overlay->blocks, block.bytes, OVERLAY_BLOCK, at);
        TRY(apply_below(file, IO_WRITE, &block, at));
    }
    return apply_below(file, IO_SYNC, NULL, 0);
}

sdb_status sdb__overlay_confirm(struct io_file *file, uint64_t offset)
{
    struct block block;

    TRY(apply_below(file, IO_READ, &block, offset));
    TRY(apply_below(file, IO_WRITE, &block, offset));
    return apply_below(file, IO_SYNC, NULL, 0);
}
