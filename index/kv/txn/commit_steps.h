/* SPDX-License-Identifier: Apache-2.0 */
/* commit_steps.h: the steps of commit.c, for replication, which runs them apart. */
#ifndef SDB_INDEX_KV_TXN_COMMIT_STEPS_H
#define SDB_INDEX_KV_TXN_COMMIT_STEPS_H

#include "engine/base/status.h"
#include "index/kv/core/database.h"

/* sdb_release_path makes a handle read-only while its transactions are open. */
static inline sdb_status db_may_commit(sdb_db *db)
{
    if (db->readonly) return FAIL(SDB_READONLY, "%s was deleted or replaced", db->path);
    return sdb__db_alive(db);
}

/* Creates the log for the first commit since the file was opened. Takes locks. */
SDB_MUST_USE sdb_status sdb__commit_create_log(sdb_db *db);

/* Calls fn for each operation, superseded ones too. */
SDB_MUST_USE sdb_status sdb__commit_each_op(const struct write_set *w,
                                            sdb_status (*fn)(void *context, const struct kv_op *op),
                                            void *context);

/* Creates the log if needed, and waits while it is full or compaction is behind. Takes locks. */
SDB_MUST_USE sdb_status sdb__commit_admit(sdb_db *db);

/* Writes the extents of a write set's large values, and gives up those that no tree has taken. */
SDB_MUST_USE sdb_status sdb__commit_write_extents(sdb_db *db, const struct write_set *w,
                                                  struct prepared *prepared);
void sdb__commit_drop_extents(sdb_db *db, struct prepared *prepared);

/* Takes commit_lock, ahead of background work. */
void sdb__commit_lock(sdb_db *db);

/*
 * Checks a write set against what was committed since its snapshot. `large` may be NULL. Under
 * commit_lock.
 */
SDB_MUST_USE sdb_status sdb__commit_validate(sdb_db *db, const struct write_set *w,
                                             const struct read_set *reads,
                                             const struct snapshot *snapshot,
                                             const struct large_commit *large);

/* SDB_LIMIT if old versions use all of version_bytes, and cannot be spilled. */
SDB_MUST_USE sdb_status sdb__commit_check_versions(sdb_db *db, const struct write_set *w);
/* True if the write set needs sdb__ready_versions_or_large: it may leave very many versions. */
bool sdb__commit_may_leave_many(const sdb_db *db, const struct write_set *w);

/* Appends the body of a commit to the log, if there is one. Under commit_lock. */
SDB_MUST_USE sdb_status sdb__commit_append(sdb_db *db, const struct write_set *w, uint64_t commit,
                                           uint64_t *out_lsn);

/* Waits for the disk as `durability` asks, and starts background work. Nothing is locked. */
SDB_MUST_USE sdb_status sdb__commit_conclude(sdb_db *db, uint64_t lsn, sdb_durability durability);

#endif
