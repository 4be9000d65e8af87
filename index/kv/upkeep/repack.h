/* SPDX-License-Identifier: Apache-2.0 */
/* repack.h: the first half of a vacuum, which makes the data take fewer pages. */
#ifndef SDB_INDEX_KV_UPKEEP_REPACK_H
#define SDB_INDEX_KV_UPKEEP_REPACK_H

#include "index/kv/core/database.h"

/*
 * Repacks every B+tree and compacts every LSM keyspace, while readers and writers go on. Damaged
 * trees are counted in `damage` and skipped. `progress` (may be NULL) is told 0 bytes done.
 */
SDB_MUST_USE sdb_status sdb__db_repack(sdb_db *db, struct passed_over *damage,
                                       sdb_progress_fn progress, void *context);

#endif
