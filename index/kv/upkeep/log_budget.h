/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_budget.h: lowers the log's limit while its disk is short of space.
 *
 * A commit takes space twice until a checkpoint: in the log, and in the file. So the log gets a
 * share of what is free after the dirty pages. Checkpoints then come sooner and segments get
 * smaller as the disk fills, and nearly all of it goes to data.
 */
#ifndef SDB_INDEX_KV_UPKEEP_LOG_BUDGET_H
#define SDB_INDEX_KV_UPKEEP_LOG_BUDGET_H

#include "index/kv/core/database.h"

/* `wal` is NULL for a handle without a log. */
void sdb__log_budget_measure(sdb_db *db, struct wal *wal, uint64_t end_lsn);
/* The same with free space that the caller has measured. */
void sdb__log_budget_set(sdb_db *db, struct wal *wal, uint64_t free_bytes);
/* Gives the log its full limit for a while, because a checkpoint has failed to make room. */
void sdb__log_budget_suspend(sdb_db *db);

/* The bytes of log at which commits wait for a checkpoint. */
static inline uint64_t log_budget(sdb_db *db, struct wal *wal, uint64_t end_lsn)
{
    if (end_lsn >= atomic_load_explicit(&db->log_budget_lsn, memory_order_relaxed))
        sdb__log_budget_measure(db, wal, end_lsn);
    return atomic_load_explicit(&db->log_budget, memory_order_acquire);
}

#endif
