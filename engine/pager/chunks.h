/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chunks.h: arrays that grow without moving, so that readers need no lock.
 *
 * The first chunk has `first_count` elements, and each later one ends at the next power of two. A
 * table holds, for each chunk, the address that element 0 would have if the whole array lay around
 * that chunk.
 */
#ifndef SDB_ENGINE_PAGER_CHUNKS_H
#define SDB_ENGINE_PAGER_CHUNKS_H

#include <stddef.h>
#include <stdint.h>

enum { CHUNKS = 32 };

static inline unsigned chunk_of(uint64_t index, unsigned first_count)
{
    return 63 ^ (unsigned)__builtin_clzll(index | (first_count - 1));
}

/* One past the last index of a chunk. */
static inline uint64_t chunk_end(unsigned chunk)
{
    return UINT64_C(2) << chunk;
}

static inline void *chunk_element(const uintptr_t table[CHUNKS], unsigned first_count,
                                  uint64_t index, size_t size)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): the table's addresses lie outside the chunks */
    return (void *)(table[chunk_of(index, first_count)] + (uintptr_t)index * size);
}

#endif
