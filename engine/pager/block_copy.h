/* SPDX-License-Identifier: Apache-2.0 */
/* block_copy.h: copies a stored page or extent without decoding it (move.c). */
#ifndef SDB_ENGINE_PAGER_BLOCK_COPY_H
#define SDB_ENGINE_PAGER_BLOCK_COPY_H

#include "engine/pager/map.h"

enum { BLOCK_COPY_BYTES = 1024 * 1024 };

/* The two files may be the same. They are both plain, or have the same data key. */
struct block_copy {
    struct io_file *source, *target;
    struct io_queue *in, *out;
    uint8_t *memory; /* BLOCK_COPY_BYTES */
};

/* Copies an entry's blocks to the place `to`. SDB_END: they do not match the checksum. */
SDB_MUST_USE sdb_status sdb__block_copy(const struct block_copy *copy, struct map_entry from,
                                        uint64_t to);

#endif
