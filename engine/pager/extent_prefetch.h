/* SPDX-License-Identifier: Apache-2.0 */
/*
 * extent_prefetch.h: reads the blocks of several extents together, for one thread that will read
 * each of them next.
 *
 * The blocks are kept as they are stored. The thread's ordinary read of such an extent copies them
 * instead of reading the file, and then decodes and verifies them as usual. A prefetch is a hint:
 * after a failure, the ordinary read goes to the file and reports the error.
 */
#ifndef SDB_ENGINE_PAGER_EXTENT_PREFETCH_H
#define SDB_ENGINE_PAGER_EXTENT_PREFETCH_H

#include "engine/base/mem.h"
#include "engine/pager/pager.h"

struct extent_prefetch {
    struct pager *pager;
    struct extent_prefetch *outer; /* the thread's previous one */
    struct prefetched_extent *extents;
    size_t count, capacity;
    size_t bytes; /* of their blocks */
    struct buffer blocks;
    uint64_t misses; /* the thread's reads of extents that went to the file */
};

/* Between these calls, which nest, the thread's reads of extents use `prefetch`. */
void sdb__extent_prefetch_begin(struct extent_prefetch *prefetch, struct pager *pager);
void sdb__extent_prefetch_end(struct extent_prefetch *prefetch);

/*
 * Adds an extent, unless it is dirty, mapped or larger than 1 MiB. Returns false if it does not fit
 * beside the others: there is room for 64 extents or 4 MiB.
 */
bool sdb__extent_prefetch_add(struct extent_prefetch *prefetch, const struct extent *extent);
/* Reads all that were added. Returns true if some were still in flight after the submission. */
bool sdb__extent_prefetch_read(struct extent_prefetch *prefetch);

/* Forgets the extents, so that others can be added. */
static inline void extent_prefetch_clear(struct extent_prefetch *prefetch)
{
    prefetch->count = prefetch->bytes = 0;
}

/* For extent.c: copies a range of the file, if it was prefetched for the extent with `checksum`. */
bool sdb__extent_prefetch_copy(const struct pager *pager, uint64_t checksum, uint64_t offset,
                               void *memory, size_t size);

#endif
