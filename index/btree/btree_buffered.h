/* SPDX-License-Identifier: Apache-2.0 */
/*
 * btree_buffered.h: puts into leaves that are not cached, through the pager's change buffer.
 *
 * The old value is not seen, so the caller must not need it. Values have no expiry.
 */
#ifndef SDB_INDEX_BTREE_BTREE_BUFFERED_H
#define SDB_INDEX_BTREE_BTREE_BUFFERED_H

#include "engine/pager/change_buffer.h"
#include "index/btree/btree.h"

/* Makes room for puts of this many bytes. It may wait for the disk; the caller holds no latch. */
void sdb__btree_prepare_buffer(struct pager *pager, uint64_t bytes);

/* sdb__change_buffer_plan for a put. `missing` is what sdb__btree_missing returned for it. */
bool sdb__btree_would_buffer(struct pager *pager, struct change_plan *plan, uint64_t missing,
                             struct bytes key, struct bytes value);

/*
 * Buffers a put, or returns false and leaves the tree unchanged. It may end the run. No other
 * thread may change the tree during the call.
 */
bool sdb__btree_put_buffered(const struct btree *tree, struct bytes key, struct bytes value,
                             struct btree_run *run);

#endif
