/* SPDX-License-Identifier: Apache-2.0 */
/* block_store.c: see block_store.h. */
#include "engine/io/block_store.h"

#include <assert.h>
#include <errno.h>
#include <sys/resource.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/temporary_file.h"

void sdb__block_store_init(struct block_store *store, const sdb_allocator *allocator)
{
    const struct ram_image empty = {.allocator = allocator, .chunk_size = STORE_BLOCK};
    struct rlimit limit;

    *store = (struct block_store){.memory = empty, .slots = empty, .slot_limit = UINT32_MAX};
    /* A write beyond that limit would end the process with SIGXFSZ. */
    if (getrlimit(RLIMIT_FSIZE, &limit) == 0 && limit.rlim_cur / STORE_BLOCK < UINT32_MAX)
        store->slot_limit = (uint32_t)(limit.rlim_cur / STORE_BLOCK);
}

void sdb__block_store_done(struct block_store *store)
{
    sdb__ram_image_done(&store->memory);
    sdb__ram_image_done(&store->slots);
    sdb__io_close(store->file);
    if (store->io) sdb__io_free(store->io);
    store->file = NULL;
    store->io = NULL;
}

static bool is_in_memory(const struct block_store *store, uint64_t offset)
{
    return sdb__ram_image_missing(&store->memory, offset, 1) == 0;
}

static uint64_t slot_offset(uint64_t offset)
{
    return offset / STORE_BLOCK * sizeof(uint32_t);
}

static uint32_t slot_of(const struct block_store *store, uint64_t offset)
{
    uint32_t slot = 0;

    (void)sdb__ram_image_read(&store->slots, &slot, sizeof slot, slot_offset(offset));
    return slot;
}

bool sdb__block_store_has(const struct block_store *store, uint64_t offset)
{
    assert(offset % STORE_BLOCK == 0);
    return is_in_memory(store, offset) || slot_of(store, offset) != 0;
}

static int transfer(const struct block_store *store, enum io_kind kind, uint32_t slot, void *bytes)
{
    struct io_op op = {.file = store->file, .kind = kind, .memory = bytes, .size = STORE_BLOCK,
                       .offset = (uint64_t)(slot - 1) * STORE_BLOCK};

    assert(slot != 0);
    sdb__io_run_now(&op);
    if (op.error) return op.error;
    return op.done == STORE_BLOCK ? 0 : EIO;
}

int sdb__block_store_get(const struct block_store *store, uint64_t offset, uint8_t *out_bytes)
{
    if (!is_in_memory(store, offset))
        return transfer(store, IO_READ, slot_of(store, offset), out_bytes);
    (void)sdb__ram_image_read(&store->memory, out_bytes, STORE_BLOCK, offset);
    return 0;
}

static bool open_file(struct block_store *store)
{
    sdb__status_aside_begin();
    if (sdb__io_new(SDB_BACKEND_POSIX, store->memory.allocator, &store->io) == SDB_OK)
        (void)sdb__io_open_temporary(store->io, &store->file);
    sdb__status_aside_end();
    return store->file != NULL;
}

/* Gives a block the next position in the file. After one failure, the file stops growing. */
static bool append(struct block_store *store, uint64_t offset, uint8_t *bytes)
{
    const uint32_t slot = store->slot_count + 1;

    if (store->slot_count == store->slot_limit) return false;
    if ((!store->file && !open_file(store)) ||
        sdb__ram_image_prepare(&store->slots, slot_offset(offset), sizeof slot) != SDB_OK ||
        transfer(store, IO_WRITE, slot, bytes) != 0) {
        store->slot_limit = store->slot_count;
        return false;
    }
    sdb__ram_image_write(&store->slots, &slot, sizeof slot, slot_offset(offset));
    store->slot_count = slot;
    return true;
}

static bool put_in_file(struct block_store *store, uint64_t offset, uint8_t *bytes)
{
    const uint32_t slot = slot_of(store, offset);

    if (is_in_memory(store, offset) || MUTANT(overlay_stays_in_memory)) return false;
    if (slot) return transfer(store, IO_WRITE, slot, bytes) == 0;
    return store->memory.present >= STORE_MEMORY_BLOCKS && append(store, offset, bytes);
}

int sdb__block_store_put(struct block_store *store, uint64_t offset, uint8_t *bytes)
{
    assert(offset % STORE_BLOCK == 0);
    if (!put_in_file(store, offset, bytes)) {
        if (store->memory_limit && store->memory.present >= store->memory_limit &&
            !is_in_memory(store, offset))
            return ENOSPC;
        if (sdb__ram_image_prepare(&store->memory, offset, STORE_BLOCK) != SDB_OK) return ENOMEM;
        sdb__ram_image_write(&store->memory, bytes, STORE_BLOCK, offset);
    }
    if (store->end < offset + STORE_BLOCK) store->end = offset + STORE_BLOCK;
    return 0;
}
