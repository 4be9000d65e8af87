/* SPDX-License-Identifier: Apache-2.0 */
/* rtree_region.h: a best-first search that a callback prunes and ranks (sdb/region.h). */
#ifndef SDB_INDEX_GEO_RTREE_REGION_H
#define SDB_INDEX_GEO_RTREE_REGION_H

#include <sdb/region.h>

#include "index/geo/spatial/rtree.h"

struct region_search;

/*
 * Takes over a cursor on which sdb__rtree_search has just been called; its filter applies too.
 * Free *out also after a failure.
 */
SDB_MUST_USE sdb_status sdb__region_search_new(struct rtree_cursor *cursor, sdb_region region,
                                               struct region_search **out);
/* The entry with the lowest score, or SDB_END. */
SDB_MUST_USE sdb_status sdb__region_search_next(struct region_search *search, int64_t *out_id,
                                                int32_t *out_box);
/* NULL is allowed. */
void sdb__region_search_free(struct region_search *search);

#endif
