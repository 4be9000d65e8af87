/* SPDX-License-Identifier: Apache-2.0 */
/*
 * durable.c: waiting until commits are durable, or having somebody else wait.
 *
 * Idea: who asks notes the end of the log. The log lets one sync answer for all that wait for it
 *   (wal.h), and who comes later than that finds what he wants done: so a few threads serve any
 *   number of promises.
 */
#include <assert.h>
#include <sdb/async.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "index/kv/core/database.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/commit.h"

/* That the log is durable up to here. */
struct wish {
    sdb_db *db;
    struct wal *wal;
    uint64_t lsn;
};

/*
 * The commits that were recovered in memory are only in the log of an earlier handle. A failed sync
 * is final, because the system would report success for a second one.
 */
static sdb_status sync_old_log(sdb_db *db)
{
    struct old_log *log = &db->old_log;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->checkpoint_lock);
    if (log->has_sync_failed)
        status = FAIL(SDB_IO, "an earlier sync of the log %s has failed", log->folder);
    else if (!log->is_synced) /* once the recovery is stored, the folder may hold a new log */
        status = sdb__wal_sync_folder(db->io, log->folder, db_is_deferred(db));
    log->is_synced = status == SDB_OK;
    log->has_sync_failed = status == SDB_IO;
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status;
}

sdb_status sdb__commit_sync_unlogged(sdb_db *db, uint64_t lsn)
{
    assert(db->is_unlogged);
    if (atomic_load(&db->checkpoint_lsn) >= lsn) return SDB_OK;
    TRY(sdb__db_checkpoint(db, false));
    assert(atomic_load(&db->checkpoint_lsn) >= lsn);
    return SDB_OK;
}

static sdb_status fulfil(const struct wish *wish)
{
    TRY(sdb__db_alive(wish->db));
    if (db_is_guest(wish->db)) return GUEST_ADMIN(wish->db, ADMIN_SYNC);
    if (wish->db->recovers_in_memory && (wish->db->readonly || db_is_deferred(wish->db)) &&
        wish->db->old_log.folder && !MUTANT(replayed_log_not_synced))
        return sync_old_log(wish->db);
    if (atomic_load(&wish->db->is_unlogged) && !MUTANT(unlogged_sync_does_nothing))
        return sdb__commit_sync_unlogged(wish->db, wish->lsn);
    if (wish->wal && sdb__wal_sync(wish->wal, wish->lsn) != SDB_OK)
        return db_is_guest(wish->db) ? fulfil(wish) : sdb__db_kill(wish->db, SDB_IO);
    return SDB_OK;
}

static struct wish wish_for_all(sdb_db *db)
{
    struct wal *wal = atomic_load(&db->wal);

    return (struct wish){db, wal, wal ? sdb__wal_end(wal) : db->lsn};
}

sdb_status sdb_sync(sdb_db *db)
{
    struct wish wish;

    assert(sdb__thread_may_wait());
    if (!db) return FAIL(SDB_INVALID, "sdb_sync: db is NULL");
    wish = wish_for_all(db);
    return fulfil(&wish);
}

static sdb_outcome fulfil_promised(void *context, sdb_status status, void *wish)
{
    (void)context;
    (void)status;
    return (sdb_outcome){.status = fulfil(wish)};
}

/* By now the database may be closed: all of this is memory of its own. */
static void drop(void *wish)
{
    sdb__mem_free(&sdb__mem_default, wish);
}

sdb_status sdb_sync_promise(sdb_db *db, sdb_workers *workers, sdb_promise **out_promise)
{
    struct wish *wish;
    sdb_promise *made;
    sdb_status status;

    if (!db || !out_promise) return FAIL(SDB_INVALID, "sdb_sync_promise: an argument is NULL");
    if (db->inherited) return sdb__db_alive(db);
    TRY(sdb_promise_new(NULL, &made));
    if (!workers) { /* here, though this may be a promise's function */
        const struct wish own = wish_for_all(db);

        (void)sdb_promise_end(made, fulfil(&own), NULL, NULL);
        *out_promise = made;
        return SDB_OK;
    }
    wish = sdb__mem_alloc(&sdb__mem_default, sizeof *wish);
    if (wish) {
        *wish = wish_for_all(db);
        (void)sdb_promise_end(made, SDB_OK, wish, drop);
        status = sdb_promise_then(made, workers, SDB_THEN_KEPT, fulfil_promised, NULL,
                                  out_promise);
    } else {
        status = SDB_NOMEM;
        (void)sdb_promise_end(made, status, NULL, NULL);
    }
    sdb_promise_release(made);
    return status;
}
