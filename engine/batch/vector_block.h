/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_block.h: a batch of vectors as contiguous bytes, for spilling.
 *
 * A block has this process's layout of structs and is read only by the statement that wrote it, so
 * it is not validated. Dictionary codes are written as their values.
 */
#ifndef SDB_ENGINE_BATCH_VECTOR_BLOCK_H
#define SDB_ENGINE_BATCH_VECTOR_BLOCK_H

#include "engine/batch/vector.h"

/* Appends the selected rows. to->size must be a multiple of 8, and stays one. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__vector_block_write(const sdb_allocator *a, struct buffer *to,
                                                const struct vector *vectors, unsigned width,
                                                struct selection s);
/*
 * Makes `out` point into a block, which is aligned to 8 bytes. This changes the block, so it can be
 * done only once. The rows are at positions 0 to *out_count - 1. Returns the size of the block.
 */
size_t sdb__vector_block_read(uint8_t *data, unsigned width, struct vector *out,
                              unsigned *out_count);

#endif
