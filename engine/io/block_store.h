/* SPDX-License-Identifier: Apache-2.0 */
/*
 * block_store.h: a sparse set of 4 KiB blocks, which spills to a temporary file.
 *
 * The first STORE_MEMORY_BLOCKS blocks stay in memory. Later ones go to the file, and take 4 bytes
 * of memory each. If the file cannot be created or its disk is full, they stay in memory too.
 * Several threads may read at once; a put needs the store to itself.
 */
#ifndef SDB_ENGINE_IO_BLOCK_STORE_H
#define SDB_ENGINE_IO_BLOCK_STORE_H

#include "engine/io/io.h"
#include "engine/io/ram_image.h"

enum { STORE_BLOCK = 4096, STORE_MEMORY_BLOCKS = 256 };

struct block_store {
    struct ram_image memory; /* a block that is here is newer than its copy in the file */
    struct ram_image slots;  /* a uint32_t for each block: 1 + its position in the file, or 0 */
    uint32_t slot_count;
    uint32_t slot_limit; /* the file takes no further block beyond this */
    uint64_t memory_limit; /* in blocks; 0: none */
    struct io *io;
    struct io_file *file;
    uint64_t end; /* of the last block */
};

void sdb__block_store_init(struct block_store *store, const sdb_allocator *allocator);
/* Frees all blocks. It may be called again. */
void sdb__block_store_done(struct block_store *store);

/* `offset` is a multiple of STORE_BLOCK. An int result is 0 or an errno. */
bool sdb__block_store_has(const struct block_store *store, uint64_t offset);
/* The store must have the block. */
int sdb__block_store_get(const struct block_store *store, uint64_t offset, uint8_t *out_bytes);
/* Fails only with ENOMEM, or ENOSPC at the memory limit. The block's bytes are then undefined. */
int sdb__block_store_put(struct block_store *store, uint64_t offset, uint8_t *bytes);

#endif
