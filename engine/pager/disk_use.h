/* SPDX-License-Identifier: Apache-2.0 */
/* disk_use.h: the disk space that the pager will need, and the space that it can give back. */
#ifndef SDB_ENGINE_PAGER_DISK_USE_H
#define SDB_ENGINE_PAGER_DISK_USE_H

#include "engine/pager/pager.h"

struct disk_use {
    uint64_t unwritten_bytes; /* at most: dirty pages and extents, and pages with buffered puts */
    uint64_t map_bytes;       /* of the whole page map, which a checkpoint may have to write */
    uint64_t gap_bytes;       /* free pages that cannot become holes, and are reused first */
    bool frees_replaced;      /* a checkpoint frees all the disk space of a page's old copy */
};

/* Any thread may call these two. */
struct disk_use sdb__pager_disk_use(struct pager *pager);
/*
 * Returns all free blocks of the file to the file system, by truncation and by holes. Where that
 * has no holes, they count as gap_bytes from now on.
 */
SDB_MUST_USE sdb_status sdb__pager_release_gaps(struct pager *pager);

#endif
