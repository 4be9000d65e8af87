/* SPDX-License-Identifier: Apache-2.0 */
/*
 * db_history.c: starts a new history in a database that has been restored.
 *
 * A restore undoes commits whose LSNs clients may still hold. The restored file cannot know how far
 * that history went, so it continues in a range of LSNs of its own:
 *
 *     first LSN = max(its LSN, 4096 for each millisecond since 2025) + 16 to 32 GiB at random
 *
 * The clock puts the range above that of a database which was never restored, or was restored long
 * ago. The random part separates restores that follow each other closely, or under a wrong clock.
 * LSNs stay exact in a double until the 2090s.
 *
 * A file with the backup mark has a *pending* history, which its first commit begins, so reading it
 * changes nothing. Until then its position is the end of its last commit. That state belongs to
 * both histories, so a change stream continues from there across the skipped LSNs (shared_log.h).
 */
#include "index/kv/recovery/db_history.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/backup_mark.h"
#include "index/kv/core/database.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/pending_history.h"

#define EPOCH_MS UINT64_C(1735689600000)
#define LSNS_PER_MS UINT64_C(4096)

static uint64_t larger_lsn(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

sdb_status sdb__history_begin(sdb_db *db)
{
    const uint64_t now_ms = sdb__pager_now_ms();
    uint64_t lsn = larger_lsn(db->lsn, sdb__pager_superblock(db->pager)->lsn);

    assert(!db->readonly && !db_has_begun_commits(db));
    if (MUTANT(restore_reuses_lsns)) return SDB_OK;
    if (now_ms > EPOCH_MS) lsn = larger_lsn(lsn, (now_ms - EPOCH_MS) * LSNS_PER_MS);
    lsn += HISTORY_SKIP_MIN_BYTES + sdb__random_seed() % (HISTORY_SKIP_MIN_BYTES / 8) * 8;
    TRY(sdb__pager_begin_history(db->pager, lsn, now_ms));
    db->lsn = lsn;
    db->restored_ms = now_ms;
    return SDB_OK;
}

sdb_status sdb__history_open(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);

    if (!superblock->is_backup) return SDB_OK;
    if (db->shipper) return sdb__history_begin(db);
    db->lsn -= superblock->lsn_skipped;
    db->restored_ms = sdb__pager_now_ms();
    return SDB_OK;
}

sdb_status sdb__history_begin_pending(sdb_db *db)
{
    /* A shipper has told its archive where the log starts. The mark stays for the next open. */
    if (!sdb__pager_superblock(db->pager)->is_backup || db->shipper) return SDB_OK;
    return sdb__history_begin(db);
}

void sdb__history_end(sdb_db *db)
{
    if (MUTANT(lost_commits_keep_history)) return;
    sdb__pager_mark_backup(db->pager);
    db->restored_ms = sdb__pager_now_ms();
}

void sdb__history_end_if_unused(sdb_db *db)
{
    if (db->guest) return;
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
    if (db->last_commit == 0 && !db_has_begun_commits(db)) sdb__history_end(db);
    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
}

sdb_status sdb__history_begin_file(const char *path, const sdb_encryption_key *key)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    /* Without locks, the open leaves a commit over attached databases as it is. */
    options.flags = SDB_OPEN_NO_THREADS | SDB_OPEN_MUST_EXIST | SDB_OPEN_NO_LOCKS;
    options.encryption_key = key;
    TRY(sdb_open(path, &options, &db));
    status = sdb__history_begin(db);
    if (status == SDB_OK) return sdb_close(db);
    ASIDE(sdb_close(db));
    return status;
}

sdb_status sdb__history_of_file(const char *path, uint64_t *out_commit, uint64_t *out_written_ms)
{
    struct superblock_pair pair;
    struct io_file *file = NULL;
    struct io *io;

    TRY(sdb__io_new(SDB_BACKEND_POSIX, &sdb__mem_default, &io));
    sdb_status status = sdb__io_open(io, path, 0, &file);

    if (status == SDB_OK) status = sdb__superblock_look(io, file, &pair);
    sdb__io_close(file);
    sdb__io_free(io);
    TRY(status);
    *out_commit = pair.slot[pair.newest].commit;
    *out_written_ms = pair.slot[pair.newest].written_ms;
    return SDB_OK;
}
