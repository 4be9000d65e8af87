/* SPDX-License-Identifier: Apache-2.0 */
/* dirty_extents.h: write-back caching for large values that are likely to be replaced soon. */
#ifndef SDB_ENGINE_PAGER_DIRTY_EXTENTS_H
#define SDB_ENGINE_PAGER_DIRTY_EXTENTS_H

#include <pthread.h>

#include "engine/pager/pager.h"

struct dirty_extents {
    pthread_mutex_t lock;         /* precedes map_lock and queue_lock */
    struct dirty_extent *entries; /* the oldest first */
    _Atomic size_t count;         /* may be read without the lock */
    size_t capacity;
    uint64_t bytes;
};

typedef sdb_status (*extent_write_fn)(struct pager *p, const void *data, uint64_t size,
                                      struct extent *out_extent);

/* Like sdb__pager_extent_write, but a copy of the data may stay in memory until a checkpoint. */
SDB_MUST_USE sdb_status sdb__pager_extent_write_back(struct pager *p, const void *data,
                                                     uint64_t size, struct extent *out_extent);

/* ---- for the pager ---- */

/* Writes all extents that are dirty when it is called. */
SDB_MUST_USE sdb_status sdb__dirty_extents_flush(struct pager *p);
/* Copies a part of an extent. False if the extent is not dirty. */
bool sdb__dirty_extents_read(struct pager *p, const struct extent *extent, uint64_t offset,
                             void *to, uint64_t size);
bool sdb__dirty_extents_has_locked(struct pager *p, uint64_t place);
/* Call it before the blocks of an extent are freed. */
void sdb__dirty_extents_forget(struct pager *p, uint64_t place);
void sdb__dirty_extents_done(struct pager *p);

/* The two steps of sdb__pager_extent_write (extent.c). */
SDB_MUST_USE sdb_status sdb__extent_allocate(struct pager *p, const void *data, uint64_t size,
                                             struct extent *out_extent);
SDB_MUST_USE sdb_status sdb__extent_store(struct pager *p, const struct extent *extent,
                                          const void *data);

#endif
