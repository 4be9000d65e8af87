/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scratch.h: memory in which a thread builds pages, which are too large for its stack.
 *
 * A writable pager has one block from the start, so a single writer never allocates. A thread that
 * finds it taken allocates another.
 */
#ifndef SDB_ENGINE_PAGER_SCRATCH_H
#define SDB_ENGINE_PAGER_SCRATCH_H

#include <stdint.h>
#include <sdb/db.h>

struct pager;

enum { SCRATCH_PAGES = 2, SCRATCH_BYTES_MIN = 21 << 10 };

/*
 * Returns SCRATCH_PAGES pages and an eighth of one, and at least SCRATCH_BYTES_MIN, uninitialized.
 * NULL if memory is short.
 */
uint8_t *sdb__pager_scratch_take(struct pager *pager);
/* NULL is allowed. */
void sdb__pager_scratch_return(struct pager *pager, uint8_t *scratch);
/* For memory of another size. */
const sdb_allocator *sdb__pager_allocator(const struct pager *pager);

#endif
