/* SPDX-License-Identifier: Apache-2.0 */
/*
 * overlay.c: the written blocks are in a block store; all others are read from the file.
 *
 * A block is filled from the file before its first write, so flushing it preserves the bytes around
 * a small write. For the same reason a truncation changes only the reported size: the bytes beyond
 * it may belong to the checkpoint that is still the file's newest.
 */
#include "engine/io/overlay.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdalign.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/block_store.h"

enum overlay_state { OVERLAY_OPEN, OVERLAY_SEALED, OVERLAY_ENDED };

struct io_overlay {
    pthread_rwlock_t lock;
    struct block_store blocks;
    uint64_t size;
    _Atomic enum overlay_state state;
};

static_assert((int)OVERLAY_BLOCK == (int)STORE_BLOCK, "blocks are stored as they are");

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
    sdb__block_store_init(&overlay->blocks, file->io->allocator);
    overlay->size = size;
    file->overlay = overlay;
    file->flags |= IO_OPEN_WRITE;
    return SDB_OK;
}

void sdb__overlay_limit_memory(struct io_file *file, uint64_t bytes)
{
    file->overlay->blocks.memory_limit = bytes / STORE_BLOCK;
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
    sdb__block_store_done(&overlay->blocks);
    (void)pthread_rwlock_unlock(&overlay->lock);
}

void sdb__overlay_free(struct io_file *file)
{
    if (!file->overlay) return;
    sdb__block_store_done(&file->overlay->blocks);
    (void)pthread_rwlock_destroy(&file->overlay->lock);
    sdb__mem_free(file->io->allocator, file->overlay);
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
        const size_t skip = at % OVERLAY_BLOCK;
        struct block block;
        int error;

        next = at - skip + OVERLAY_BLOCK < end ? at - skip + OVERLAY_BLOCK : end;
        if (!sdb__block_store_has(&overlay->blocks, at - skip)) continue;
        error = sdb__block_store_get(&overlay->blocks, at - skip, block.bytes);
        if (error) {
            sdb__io_end(op, error);
            return;
        }
        memcpy(memory + (at - op->offset), block.bytes + skip, (size_t)(next - at));
    }
}

/* Reads the newest bytes of a block. Returns 0 or an errno. */
static int load_block(struct io_file *file, uint64_t offset, struct block *block)
{
    return sdb__block_store_has(&file->overlay->blocks, offset)
               ? sdb__block_store_get(&file->overlay->blocks, offset, block->bytes)
               : run_below(file, IO_READ, block, offset).error;
}

static void write_to_store(struct io_overlay *overlay, struct io_op *op)
{
    const uint64_t end = op->offset + op->size;
    const uint8_t *memory = op->memory;
    int error = 0;

    for (uint64_t at = op->offset, next; at < end && !error; at = next) {
        const size_t skip = at % OVERLAY_BLOCK;
        struct block block;

        next = at - skip + OVERLAY_BLOCK < end ? at - skip + OVERLAY_BLOCK : end;
        if (next - at < OVERLAY_BLOCK) error = load_block(op->file, at - skip, &block);
        memcpy(block.bytes + skip, memory + (at - op->offset), (size_t)(next - at));
        if (!error) error = sdb__block_store_put(&overlay->blocks, at - skip, block.bytes);
    }
    if (error == ENOMEM) {
        op->status = SDB_NOMEM;
        op->error = ENOMEM;
    } else if (error) {
        sdb__io_end(op, error);
    } else {
        if (overlay->size < end) overlay->size = end;
        op->done = op->size;
    }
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
        write_to_store(overlay, op);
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

    for (uint64_t at = from; at < to && at < overlay->blocks.end; at += OVERLAY_BLOCK) {
        int error;

        if (!sdb__block_store_has(&overlay->blocks, at)) continue;
        error = sdb__block_store_get(&overlay->blocks, at, block.bytes);
        if (error) return sdb__posix_fail("read the temporary copy of", file->path, error);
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
