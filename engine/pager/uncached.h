/* SPDX-License-Identifier: Apache-2.0 */
/* uncached.h: reads of pages that are needed once, and so should not displace others (fetch.c). */
#ifndef SDB_ENGINE_PAGER_UNCACHED_H
#define SDB_ENGINE_PAGER_UNCACHED_H

#include "engine/pager/pager.h"

/* While this is on, the calling thread's scans leave absent leaves out of the cache. */
void sdb__pager_bypass_cache(bool is_on);
bool sdb__pager_bypasses_cache(void);

/* Copies a page to `room`, past the cache if that is on. Errors are those of a latch. */
SDB_MUST_USE sdb_status sdb__pager_copy_page(struct pager *pager, uint64_t id, uint8_t *room);

#endif
