/* SPDX-License-Identifier: Apache-2.0 */
/*
 * no_log.h: a handle that commits without a log (SDB_OPEN_NO_LOG).
 *
 * A checkpoint is cut between two commits and overwrites nothing that the previous one needs. So
 * the file always has a prefix of whole commits, and a checkpoint takes the place of a log sync.
 *
 * To the rest of the engine, and to later handles, these commits look like a log that has been
 * removed without being archived:
 *
 *   - The first one begins a pending history, and takes a new log id for db->history. An archive
 *     therefore does not mistake the file for a continuation of its own log.
 *   - Each advances db->lsn by about its size in a log. Checkpoints fall due by that, and a change
 *     stream that resumes from before it learns that its position is gone.
 *
 * No log can repair the loss of the newest superblock, so each checkpoint writes both.
 */
#ifndef SDB_INDEX_KV_CORE_NO_LOG_H
#define SDB_INDEX_KV_CORE_NO_LOG_H

#include "engine/base/status.h"
#include "index/kv/core/database.h"

static inline bool db_skips_log(const sdb_db *db)
{
    return (db->options.flags & SDB_OPEN_NO_LOG) != 0;
}

/* Refuses a feature, named by a singular noun, if the handle has no log. */
static inline sdb_status db_require_log(const sdb_db *db, const char *feature)
{
    if (!db_skips_log(db)) return SDB_OK;
    return FAIL(SDB_INVALID, "%s needs a log, but %s is open without one", feature, db->path);
}

/* True once the handle has prepared the file for its commits, with or without a log. */
static inline bool db_has_begun_commits(const sdb_db *db)
{
    return atomic_load_explicit(&db->wal, memory_order_acquire) ||
           atomic_load_explicit(&db->is_unlogged, memory_order_acquire);
}

/* The LSN after the last commit. */
static inline uint64_t db_log_end(sdb_db *db)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);

    return wal ? sdb__wal_end(wal) : atomic_load_explicit(&db->lsn, memory_order_relaxed);
}

#endif
