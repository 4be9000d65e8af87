/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dirty_extents.h: write-back caching for large values that are likely to be replaced or extended.
 *
 * One thread at a time may create dirty extents. Any thread may call the rest.
 */
#ifndef SDB_ENGINE_PAGER_DIRTY_EXTENTS_H
#define SDB_ENGINE_PAGER_DIRTY_EXTENTS_H

#include <pthread.h>
#include <sdb/kv.h>

#include "engine/pager/pager.h"

struct dirty_extents {
    pthread_mutex_t write_lock;     /* held while an extent is written; precedes `lock` */
    pthread_mutex_t lock;           /* precedes map_lock; not held during I/O */
    struct dirty_extent **buckets;  /* by place; their number is a power of 2 */
    size_t bucket_count;
    _Atomic size_t count;           /* may be read without the lock */
    uint64_t last_serial;           /* of an entry */
    struct dirty_value *oldest, *newest; /* by their last change */
    uint64_t bytes;                 /* of the values in that list */
    /* Running totals of sdb__pager_add_redo: now, at the last cut, and at the last durable one. */
    _Atomic uint64_t redo_bytes, redo_bytes_cut, redo_bytes_durable;
    uint64_t largest_redo_bytes;    /* since the last cut; it is not in the totals */
};

/* Like sdb__pager_extent_write, but a copy of the data may stay in memory until a checkpoint. */
SDB_MUST_USE sdb_status sdb__pager_extent_write_back(struct pager *p, const void *data,
                                                     uint64_t size, struct extent *out_extent);

/*
 * The same for the `size` bytes of extent `id` followed by `suffix`. That extent is not changed,
 * and the caller keeps it from being detached. Its bytes are read and verified only if it is not
 * the result of a recent append.
 */
SDB_MUST_USE sdb_status sdb__pager_extent_append(struct pager *p, uint64_t id, uint64_t size,
                                                 sdb_slice suffix, struct extent *out_extent);

/*
 * Notes that a replay of the log must process a value of this size, although the log does not hold
 * it. An append notes its value once for each checkpoint. Not at the instant of a cut.
 */
void sdb__pager_add_redo(struct pager *p, uint64_t bytes);
/*
 * The sum since the cut of the last durable checkpoint. It omits the largest value, because no
 * checkpoint can keep the next change to that from needing all of it again.
 */
uint64_t sdb__pager_redo_bytes(const struct pager *p);

/* ---- for the pager ---- */

void sdb__dirty_extents_init(struct dirty_extents *dirty);
void sdb__dirty_extents_done(struct pager *p);
/* Writes and frees the oldest values until the rest fit their part of the budget. */
SDB_MUST_USE sdb_status sdb__dirty_extents_trim(struct pager *p);

/* The three steps of a checkpoint. The second writes the dirty extents that the cut names. */
void sdb__dirty_extents_cut(struct pager *p);
SDB_MUST_USE sdb_status sdb__dirty_extents_flush(struct pager *p);
void sdb__dirty_extents_finish(struct pager *p);

/* Writes the extent at `place` if it is dirty, and all that would keep it from being moved. */
SDB_MUST_USE sdb_status sdb__dirty_extents_store(struct pager *p, uint64_t place);
/* Reads a part of an extent. SDB_END: the extent is not dirty. */
SDB_MUST_USE sdb_status sdb__dirty_extents_read(struct pager *p, const struct extent *extent,
                                                uint64_t offset, void *to, uint64_t size);
/* True if the extent at `place` is dirty, or a dirty one may need its blocks. */
bool sdb__dirty_extents_has(struct pager *p, uint64_t place);
bool sdb__dirty_extents_has_locked(struct pager *p, uint64_t place);
/* Notes that no checkpoint will name the extent. */
void sdb__dirty_extents_note_transient(struct pager *p, uint64_t place);
/* Takes over the release of an extent's blocks. If it returns false, the caller releases them. */
bool sdb__dirty_extents_release(struct pager *p, uint64_t place, bool is_transient);

/* The steps of sdb__pager_extent_write (extent.c). With a cipher, `digest` is not used. */
SDB_MUST_USE sdb_status sdb__extent_allocate(struct pager *p, uint64_t size, uint64_t digest,
                                             struct extent *out_extent);
SDB_MUST_USE sdb_status sdb__extent_store(struct pager *p, const struct extent *extent,
                                          const void *data);
/* Reads or writes a part of an extent's stored bytes, through the file's cipher if it has one. */
SDB_MUST_USE sdb_status sdb__extent_transfer(struct pager *p, enum io_kind kind,
                                             const struct extent *extent, uint64_t at,
                                             void *memory, uint64_t size);
/* The digest for sdb__extent_allocate. */
uint64_t sdb__extent_digest(const struct pager *p, const void *data, uint64_t size);

#endif
