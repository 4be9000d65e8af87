/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bulk.h: many new pages, written past the cache, one behind the other in the file.
 *
 * For whoever makes more pages than the cache should hold, and each of them whole before the next.
 *
 *     sdb__bulk_page, …, sdb__bulk_write → sdb__bulk_adopt   pages like any others
 *                                        → sdb__bulk_done    there never were any
 *
 * Until they are adopted nobody but their maker knows them: no checkpoint has them, and a crash
 * leaves nothing of them.
 *
 * Threads: one at a time.
 */
#ifndef SDB_ENGINE_PAGER_BULK_H
#define SDB_ENGINE_PAGER_BULK_H

#include "engine/pager/map.h"
#include "engine/pager/pager.h"

enum { BULK_ROW = 32 }; /* pages written at once */

/* Zero-initialise but for the pager; sdb__bulk_done. */
struct bulk {
    struct pager *pager;
    struct bulk_page {
        uint64_t id;
        struct map_entry entry;
        struct page_seal seal;
    } *pages; /* in the order in which they were made */
    size_t count, capacity;
    size_t written;  /* of them; the others stand in the row */
    uint8_t *memory; /* BULK_ROW pages, and what aligns them */
    uint8_t *row;
    uint64_t first, blocks; /* what is left of a run that was taken for pages to come */
    uint64_t run;           /* blocks that it had */
};

/*
 * A new page, of which each byte is to be set before the next call: the page may be written then.
 */
SDB_MUST_USE sdb_status sdb__bulk_page(struct bulk *b, struct page *out_page);
/* Writes an extent, which is adopted or given back with the pages. */
SDB_MUST_USE sdb_status sdb__bulk_extent(struct bulk *b, struct packing how, const void *data,
                                         uint64_t size, uint64_t *out_id);
/* Writes those pages that stand in memory still. */
SDB_MUST_USE sdb_status sdb__bulk_write(struct bulk *b);
/*
 * Makes all pages, which have been written, the pager's, at one instant for checkpoints too. None
 * on failure. Takes some 50 ns a page, and waits for nothing.
 */
SDB_MUST_USE sdb_status sdb__bulk_adopt(struct bulk *b);
/* Gives what was not adopted back, and all memory. */
void sdb__bulk_done(struct bulk *b);

#endif
