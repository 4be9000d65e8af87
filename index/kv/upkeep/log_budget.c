/* SPDX-License-Identifier: Apache-2.0 */
/* log_budget.c: see log_budget.h. */
#include "index/kv/upkeep/log_budget.h"

#include "engine/base/mutant.h"
#include "index/kv/core/no_log.h"

enum {
    FREE_SHARE = 4,          /* of the free space, for the log */
    SEGMENTS = 8,            /* in a budget: some more are prepared or kept for reuse */
    MEASUREMENTS = 64,       /* in a budget: a small commit can make a whole page dirty */
    BUDGET_MIN = 64 << 10,
    MEASURED_BYTES_MAX = 4 << 20 /* of log, after which other programs' files are noticed */
};

static void set_budget(sdb_db *db, uint64_t bytes, uint64_t until_lsn)
{
    atomic_store(&db->log_budget, bytes);
    atomic_store(&db->log_budget_lsn, until_lsn);
}

static void derive_budget(sdb_db *db, struct wal *wal, uint64_t end_lsn, uint64_t free_bytes)
{
    const uint64_t dirty = sdb__pager_dirty_bytes(db->pager), limit = db->options.log_limit_bytes;
    uint64_t share = free_bytes > dirty ? (free_bytes - dirty) / FREE_SHARE : 0, step;

    if (share < BUDGET_MIN) share = BUDGET_MIN;
    if (MUTANT(log_ignores_free_space)) share = UINT64_MAX;
    step = share / MEASUREMENTS < MEASURED_BYTES_MAX ? share / MEASUREMENTS : MEASURED_BYTES_MAX;
    set_budget(db, share < limit ? share : limit, end_lsn + step);
    if (wal) sdb__wal_limit_segments(wal, share / SEGMENTS);
}

void sdb__log_budget_measure(sdb_db *db, struct wal *wal, uint64_t end_lsn)
{
    const uint64_t free_bytes = sdb__io_free_space(db->file);

    derive_budget(db, wal, end_lsn, free_bytes);
    if (free_bytes != UINT64_MAX && db->room.credit > free_bytes / 2)
        db->room.credit = 0; /* something else has taken space */
}

void sdb__log_budget_set(sdb_db *db, struct wal *wal, uint64_t free_bytes)
{
    derive_budget(db, wal, db_has_begun_commits(db) ? db_log_end(db) : 0, free_bytes);
    if (!db_has_begun_commits(db)) atomic_store(&db->log_budget_lsn, 0);
}

void sdb__log_budget_suspend(sdb_db *db)
{
    set_budget(db, db->options.log_limit_bytes, db_log_end(db) + WAL_SEGMENT_LEAST);
}
