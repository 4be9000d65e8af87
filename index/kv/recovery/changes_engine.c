/* SPDX-License-Identifier: Apache-2.0 */
/* changes_engine.c: what the engine does for change streams. changes.c has their reader. */
#include <assert.h>
#include <time.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/os.h"
#include "index/kv/core/replicating.h"
#include "index/kv/recovery/change_stream.h"
#include "index/kv/recovery/shared_log.h"
#include "wal/wal_internal.h"

uint64_t sdb__changes_keep(sdb_db *db, uint64_t lsn)
{
    struct wal *wal = atomic_load(&db->wal);
    const uint64_t end = wal ? sdb__wal_end(wal) : lsn, skipped = wal ? wal->skipped : 0;

    (void)pthread_mutex_lock(&db->stream_lock);
    for (const sdb_changes *c = db->streams; c; c = c->next) {
        uint64_t place = atomic_load(&c->place);

        if (!stream_keeps_log(db, c->kind)) continue;
        if (skipped && place + skipped == db->log_first) place = db->log_first;
        if (place < lsn && end - place <= c->keep_bytes) lsn = place;
    }
    (void)pthread_mutex_unlock(&db->stream_lock);
    sdb__streams_tidy(db);
    if (skipped && lsn > db->log_first) lsn = sdb__streams_oldest(db, lsn - skipped) + skipped;
    return sdb__streams_oldest(db, lsn);
}

void sdb__log_internal_ids(const sdb_db *db, struct log_state *state)
{
    const sdb_keyspace *internal[] = {db->receipts, db->replication_keyspace,
                                      db->prepared.keyspace};

    for (size_t i = 0; i < sizeof state->internal_ids / sizeof *state->internal_ids; i++)
        state->internal_ids[i] = internal[i] ? internal[i]->tree.id : 0;
}

static void describe_log(sdb_db *db, struct log_state *out)
{
    struct wal *wal = atomic_load(&db->wal);
    struct history_point end = {0};
    struct wal_stats stats;

    if (wal) sdb__wal_stats(wal, &stats);
    out->log_id = wal ? db->log_id : 0;
    out->first_lsn = wal ? stats.first_lsn : db->lsn;
    out->durable_lsn = wal ? sdb__wal_durable(wal) : db->lsn;
    out->end_lsn = wal ? sdb__wal_end(wal) : db->lsn;
    out->restored_ms = db->restored_ms;
    sdb__replication_point(db, &end);
    out->is_replicated = end.is_replicated;
    out->sequence = end.sequence;
    out->checksum = end.checksum;
    sdb__log_internal_ids(db, out);
}

/* The state before a large commit holds until that is published. Returns false without one. */
static bool describe_log_before_large_commit(sdb_db *db, struct log_state *out)
{
    const uint64_t commit = db->large_commit;
    const uint64_t end_lsn = db->large_commit_lsn;

    if (!commit || !atomic_load(&db->wal)) return false;
    describe_log(db, out);
    out->end_lsn = end_lsn;
    if (out->durable_lsn > end_lsn) out->durable_lsn = end_lsn;
    return atomic_load(&db->visible) < commit && db->large_commit == commit;
}

/* Gives up after a moment, because a large commit may take the lock first. */
static bool lock_commits_briefly(sdb_db *db)
{
    enum { WAIT_NS = 2000000 };

    return sdb__os_mutex_lock_within(&db->commit_lock, WAIT_NS);
}

sdb_status sdb__log_state(sdb_db *db, bool awaits_commit, struct log_state *out)
{
    out->size = sizeof *out;
    assert(sdb__thread_may_wait());
    if (db->guest) return GUEST_ADMIN(db, ADMIN_LOG_STATE, .a = awaits_commit, .result = out);
    if (awaits_commit) {
        (void)pthread_mutex_lock(&db->commit_lock);
    } else {
        while (!lock_commits_briefly(db))
            if (describe_log_before_large_commit(db, out)) return SDB_OK;
    }
    describe_log(db, out);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return SDB_OK;
}

sdb_status sdb__history_read(sdb_db *db, struct history *out_history)
{
    struct log_state log = {0};

    (void)db_is_guest(db); /* a deposed owner becomes one */
    TRY(sdb__log_state(db, false, &log));
    *out_history = (struct history){log.restored_ms, log.first_lsn, log_end_point(&log)};
    return SDB_OK;
}
