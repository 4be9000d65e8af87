/* SPDX-License-Identifier: Apache-2.0 */
/*
 * partial_map.h: a page map whose chunks are read when a lookup needs them.
 *
 * Allocating blocks or ids needs the whole map, because it is the only record of what is free. A
 * reader does not, so a pager with options.defers_map opens without it. Until sdb__pager_load_map,
 * such a pager can read pages and extents, but must not write, and its counts of them are wrong.
 */
#ifndef SDB_ENGINE_PAGER_PARTIAL_MAP_H
#define SDB_ENGINE_PAGER_PARTIAL_MAP_H

#include "engine/pager/map.h"
#include "engine/pager/pager.h"

/* Reads the whole map, if the pager has deferred that. A failure changes nothing. Any thread. */
SDB_MUST_USE sdb_status sdb__pager_load_map(struct pager *p);

/* ---- inside the pager ----------------------------------------------------------------------- */

struct partial_map {
    uint8_t *directory; /* as it is stored; NULL: the pager has the whole map */
    uint8_t **chunks;   /* likewise; NULL for one that has not been read */
    size_t count;
    uint64_t bytes;     /* of memory */
};

/* Reads the directory of p->superblock, or the whole map if deferring it would gain nothing. */
SDB_MUST_USE sdb_status sdb__partial_map_open(struct pager *p, struct io_queue *queue);
/* Reads the whole map of p->superblock, which p->map does not have yet, and finds the free ids. */
SDB_MUST_USE sdb_status sdb__pool_load_map(struct pager *p, struct io_queue *queue);
void sdb__partial_map_done(struct pager *p);

/* The rest is called under map_lock. This reads the chunk of an id, and checks its entry. */
SDB_MUST_USE sdb_status sdb__partial_map_prepare(struct pager *p, uint64_t id);
/* The entry and the seal of an id that has been prepared. */
struct map_entry sdb__partial_map_get(const struct pager *p, uint64_t id);
struct page_seal sdb__partial_map_seal(const struct pager *p, uint64_t id);

#endif
