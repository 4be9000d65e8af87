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

struct change_format {
    /* The total cost of changes that the page is certain to have room for. */
    size_t (*capacity)(uint8_t *page, uint32_t page_size);
    /* Applies concatenated changes in order. */
    void (*apply)(uint8_t *page, uint32_t page_size, const uint8_t *changes, size_t size);
};

/*
 * Turns the buffer on, and writes buffered pages until `bytes` more fit. The caller holds no latch.
 * After a failure the buffer only accepts less.
 */
void sdb__change_buffer_prepare(struct pager *p, const struct change_format *format,
                                uint64_t bytes);

/* Whether a change of this cost would now be accepted for a page that is not cached. */
bool sdb__change_buffer_accepts(struct pager *p, uint64_t id, size_t cost);

/* Copies a change of `size` <= `cost` bytes. False: the caller must change the page itself. */
bool sdb__change_buffer_add(struct pager *p, uint64_t id, const uint8_t *change, size_t size,
                            size_t cost);

/*
 * Writes all buffered pages, as a checkpoint's cut requires, and accepts nothing until
 * sdb__change_buffer_resume. A failure loses no change, and resumes by itself.
 */
SDB_MUST_USE sdb_status sdb__change_buffer_drain(struct pager *p);
void sdb__change_buffer_resume(struct pager *p);

/* Whether the page images that only the last checkpoint needs take too much space in the file. */
bool sdb__change_buffer_wants_checkpoint(struct pager *p);

#endif
