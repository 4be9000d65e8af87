/* SPDX-License-Identifier: Apache-2.0 */
/* spill_move.h: writing spilled blocks again, in another file or with other contents. */
#ifndef SDB_INDEX_KV_WRITESET_SPILL_MOVE_H
#define SDB_INDEX_KV_WRITESET_SPILL_MOVE_H

#include "index/kv/writeset/spill.h"

/*
 * Where spills go once `pager` may no longer be written, because its process has been deposed as
 * the owner of a shared file (share/host_tenure.c). Otherwise NULL.
 */
struct pager *sdb__spill_successor(const struct pager *pager);
/* Reads a spilled extent. The next owner may reuse those of a handle that has failed. */
SDB_MUST_USE sdb_status sdb__spill_read_extent(struct pager *pager, const struct extent *extent,
                                               void *memory);
/*
 * Copies all values and runs, also the `unfinished` one, to `to`, which becomes s->pager. After a
 * failure nothing has changed.
 */
SDB_MUST_USE sdb_status sdb__spill_move(struct spill *s, struct spill_run *unfinished,
                                        struct pager *to);
/* Replaces a block of the run for the log by as many other bytes, with the same large puts. */
SDB_MUST_USE sdb_status sdb__spill_replace_last(struct spill *s, size_t block, struct bytes bytes);

#endif
