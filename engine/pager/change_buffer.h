/* SPDX-License-Identifier: Apache-2.0 */
/*
 * change_buffer.h: changes to pages that are not cached, kept in memory until the page is written.
 *
 * A buffered change costs no read. It is applied to the page whenever that is read, so no user of
 * the pager can tell the difference. The pager treats a change as opaque bytes.
 *
 * Threads: any. Calls of sdb__change_buffer_add exclude each other and a checkpoint's cut.
 */
#ifndef SDB_ENGINE_PAGER_CHANGE_BUFFER_H
#define SDB_ENGINE_PAGER_CHANGE_BUFFER_H

#include "engine/pager/pager.h"

enum { CHANGE_MAX = 2304 }; /* bytes */

struct change_format {
    /* The total cost of changes that the page is certain to have room for. */
    size_t (*capacity)(uint8_t *page, uint32_t page_size);
    void (*apply)(uint8_t *page, uint32_t page_size, const uint8_t *change);
};

/*
 * Turns the buffer on, and makes room for changes of about `bytes`, up to half of the buffer, by
 * writing pages. The caller holds no latch. After a failure the buffer only accepts less.
 */
void sdb__change_buffer_prepare(struct pager *p, const struct change_format *format,
                                uint64_t bytes);

/*
 * Writes pages until a small part of the buffer is free, so that commits need not. The caller holds
 * no latch. Returns true if the call should be repeated at once: it did not fail, the buffer is
 * nearly full, and a change was added since the last sdb__change_buffer_poll.
 */
bool sdb__change_buffer_write_ahead(struct pager *p);

/* Changes that are expected to be added. It is empty while `cells` is 0, whatever the rest is. */
struct change_plan {
    uint64_t cells;
    uint8_t units[2048]; /* capacity taken, by page id modulo this size */
};

/* Adds a change to the plan, if the buffer would now accept it after the plan's others. */
bool sdb__change_buffer_plan(struct pager *p, struct change_plan *plan, uint64_t id, size_t cost);

/* Copies a change; `size` <= `cost` <= CHANGE_MAX. False: the caller must change the page. */
bool sdb__change_buffer_add(struct pager *p, uint64_t id, const uint8_t *change, size_t size,
                            size_t cost);

/*
 * Writes all buffered pages, as a checkpoint's cut requires, and accepts nothing until
 * sdb__change_buffer_resume. A failure loses no change, and resumes by itself.
 */
SDB_MUST_USE sdb_status sdb__change_buffer_drain(struct pager *p);
void sdb__change_buffer_resume(struct pager *p);

/* Whether replaced page images take too much of the file, or the buffer too much of the cache. */
bool sdb__change_buffer_wants_checkpoint(struct pager *p);

bool sdb__change_buffer_is_empty(struct pager *p);

/*
 * Whether the buffer holds memory, which a checkpoint would return to the cache. One thread polls
 * this. It gets CHANGES_IDLE once for every 2 seconds in which nothing was added.
 */
enum change_use { CHANGES_NONE, CHANGES_RECENT, CHANGES_IDLE };
enum change_use sdb__change_buffer_poll(struct pager *p);

#endif
