/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_request.c: turns secure delete on and off, and runs the steps of an erasure.
 *
 * A guest purges the models that it has opened, and leaves the other steps to the owner. The owner
 * does not count a guest's users, so their request lasts until it closes.
 */
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pager_erase.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "wal/wal_erase.h"

static void lock_superblock(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    (void)pthread_mutex_lock(&db->commit_lock);
}

static void unlock_superblock(sdb_db *db)
{
    (void)pthread_mutex_unlock(&db->commit_lock);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
}

static sdb_status store_flags(sdb_db *db, bool owes_erasure, bool is_erased)
{
    sdb_status status;

    ASSERT_HELD(&db->checkpoint_lock);
    ASSERT_HELD(&db->commit_lock);
    TRY(sdb__db_alive(db));
    status = sdb__pager_store_erasure(db->pager, owes_erasure, is_erased);
    if (status == SDB_OK) db->erasure.sequence = sdb__pager_superblock(db->pager)->sequence;
    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

static void set_erasing(sdb_db *db, bool is_on)
{
    if (is_on && !db->erasure.is_on)
        db->erasure.needs_full_pass =
            db->last_commit > 0 && !sdb__pager_superblock(db->pager)->is_erased;
    db->erasure.is_on = is_on;
    sdb__pager_set_erasing(db->pager, is_on);
}

void sdb__erasure_load(sdb_db *db)
{
    if (sdb__pager_superblock(db->pager)->owes_erasure) set_erasing(db, true);
}

/* ---- requests ----------------------------------------------------------------------------- */

/* Replicas and archives read the log after a checkpoint has passed it. */
static bool passes_log_on(sdb_db *db)
{
    return db_is_replicated(db) || db->replication_keyspace || db->archive || db->shipper;
}

/* These keep deleted data in files that the database needs. */
static sdb_status refuse_if_unerasable(sdb_db *db)
{
    ASSERT_HELD(&db->commit_lock);
    if (!passes_log_on(db) && !db->dict_count && !db->training) return SDB_OK;
    return FAIL(SDB_INVALID, "secure_delete cannot erase deleted data from %s, because it %s",
                db->path, passes_log_on(db) ? "is replicated or archives its log"
                                            : "has a trained compression dictionary");
}

static sdb_status turn_on_locked(sdb_db *db, bool is_for_guest)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);

    TRY(refuse_if_unerasable(db));
    set_erasing(db, true);
    db->erasure.requests++;
    db->erasure.has_guest_users |= is_for_guest;
    /* Without a log, the superblock that announces one will have the flag. */
    if (superblock->owes_erasure || !atomic_load(&db->wal)) return SDB_OK;
    return store_flags(db, true, false);
}

static sdb_status turn_on(sdb_db *db, bool is_for_guest)
{
    sdb_status status;

    if (!sdb__share_hold_quietly(db)) return sdb__share_fail_deposed(db);
    lock_superblock(db);
    status = turn_on_locked(db, is_for_guest);
    unlock_superblock(db);
    sdb__share_release(db);
    return status;
}

/* SDB_INVALID: the owner cannot erase. */
static sdb_status ask_owner(sdb_db *db, bool runs, enum erasure_delay *delay)
{
    const uint64_t epoch = sdb__share_epoch(db); /* if it changes, the next commit asks again */
    uint64_t result = DELAY_NONE;

    TRY(GUEST_ADMIN(db, ADMIN_ERASE, .a = runs, .result = &result));
    db->erasure.requested_epoch = epoch;
    if (result != DELAY_NONE)
        *delay = result < DELAY_KINDS ? (enum erasure_delay)result : DELAY_TRANSACTION;
    return SDB_OK;
}

static bool has_erasable_file(const sdb_db *db)
{
    return !db->readonly && !db->is_memory;
}

sdb_status sdb__erasure_acquire(sdb_db *db)
{
    enum erasure_delay unused;
    sdb_status status = SDB_OK;

    TRY(sdb__db_alive(db));
    db->erasure.users++; /* first, so that a running erasure does not turn it off */
    if (has_erasable_file(db))
        status = db_is_guest(db) ? ask_owner(db, false, &unused) : turn_on(db, false);
    if (status != SDB_OK) db->erasure.users--;
    return status;
}

void sdb__erasure_release(sdb_db *db)
{
    assert(db->erasure.users > 0);
    db->erasure.users--;
}

sdb_status sdb__erasure_before_guest_commit(sdb_db *db)
{
    enum erasure_delay unused;

    if (!db->erasure.users) return SDB_OK;
    const uint64_t epoch = sdb__share_epoch(db);

    db->erasure.has_commits = true;
    if (db->erasure.requested_epoch == epoch) return SDB_OK;
    const sdb_status status = ask_owner(db, false, &unused);

    if (status != SDB_INVALID) return status;
    db->erasure.requested_epoch = epoch; /* the next checkpoint reports it */
    return SDB_OK;
}

bool sdb__erasure_is_on(sdb_db *db)
{
    if (!has_erasable_file(db)) return false;
    return db->guest ? db->erasure.users || db->erasure.has_commits : db->erasure.is_on;
}

bool sdb__erasure_is_due_at_close(sdb_db *db)
{
    bool is_owed;

    if (!sdb__erasure_is_on(db)) return false;
    if (db->guest) return db->erasure.has_commits;
    lock_superblock(db);
    is_owed = sdb__pager_superblock(db->pager)->owes_erasure || db->erasure.needs_full_pass;
    unlock_superblock(db);
    return (is_owed || db->spilled_bytes) && !db_is_deferred(db);
}

/* ---- the steps ---------------------------------------------------------------------------- */

static sdb_status purge_models(sdb_db *db, enum erasure_delay *delay)
{
    if (db_is_follower(db) || MUTANT(models_not_purged)) return SDB_OK;
    for (struct attachment *a = NULL; (a = sdb__attachment_hold_next(db, a)) != NULL;) {
        const sdb_status status = a->purge(a);

        if (status == SDB_END || status == SDB_CONFLICT || status == SDB_BUSY ||
            status == SDB_LIMIT)
            *delay = DELAY_MODEL;
        else if (status == SDB_CORRUPT)
            *delay = DELAY_DAMAGE;
        else if (status != SDB_OK) {
            sdb__keyspace_release(a->keyspace);
            return status;
        }
    }
    return SDB_OK;
}

static sdb_status stop_log_reuse(sdb_db *db, enum erasure_delay *delay)
{
    struct wal *wal;
    sdb_status status;

    lock_superblock(db);
    wal = atomic_load(&db->wal);
    /* Replication may have begun after the request. Without users, the rest is given up. */
    if (passes_log_on(db) && (db->erasure.users || db->erasure.has_guest_users))
        *delay = DELAY_CHANGE_STREAM;
    status = wal ? sdb__wal_stop_reuse(wal) : SDB_OK;
    unlock_superblock(db);
    return status;
}

static sdb_status erase_log(sdb_db *db, enum erasure_delay *delay)
{
    struct wal *wal = atomic_load(&db->wal);
    const uint64_t checkpoint = atomic_load(&db->checkpoint_lsn);
    uint64_t lsn;

    if (!wal || passes_log_on(db) || MUTANT(log_not_erased)) return SDB_OK;
    lsn = sdb__changes_keep(db, checkpoint);
    if (lsn < checkpoint) *delay = DELAY_CHANGE_STREAM;
    const sdb_status status = sdb__wal_erase_before(wal, lsn);

    return status == SDB_IO ? sdb__db_kill(db, status) : status;
}

/* Step 4. Both superblocks describe the newest checkpoint. */
static sdb_status erase_files(sdb_db *db, enum erasure_delay *delay)
{
    /* A reader that comes later has that checkpoint, and needs nothing that is erased here. */
    const bool has_old_readers = sdb__pager_has_old_readers(db->pager);
    sdb_status status;

    ASSERT_HELD(&db->checkpoint_lock);
    /* Another thread's checkpoint may have failed since step 3, and been left half done. */
    TRY(sdb__db_alive(db));
    if (sdb__share_is_deposed(db)) return sdb__share_fail_deposed(db);
    if (sdb__pager_superblock(db->pager)->kept_count) *delay = DELAY_NAMED_SNAPSHOT;
    if (has_old_readers) *delay = DELAY_FILE_READER;
    status = sdb__pager_erase_free(db->pager);
    if (status < SDB_OK) return status == SDB_IO ? sdb__db_kill(db, status) : status;
    if (status == SDB_END && *delay == DELAY_NONE) *delay = DELAY_WRITE;
    if (sdb__pager_has_leaked_blocks(db->pager)) *delay = DELAY_MEMORY;
    if (!has_old_readers) TRY(erase_log(db, delay));
    if (sdb__streams_keep_old_logs(db)) *delay = DELAY_CHANGE_STREAM;
    status = sdb__share_remove_undo(db);
    if (status == SDB_END) *delay = DELAY_TRANSACTION;
    if (!sdb__pager_missed_scrub(db->pager)) return status == SDB_END ? SDB_OK : status;
    (void)pthread_mutex_lock(&db->commit_lock);
    db->erasure.needs_full_pass = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    *delay = DELAY_UNSCRUBBED;
    return status == SDB_END ? SDB_OK : status;
}

/* Ends the extra work once no connection needs it. `requests` is from before the erasure. */
static sdb_status turn_off_if_unused(sdb_db *db, uint64_t requests)
{
    struct erasure *e = &db->erasure;
    struct wal *wal = atomic_load(&db->wal);

    if (e->users || e->has_guest_users || e->requests != requests || !e->is_on) return SDB_OK;
    TRY(store_flags(db, false, false));
    set_erasing(db, false);
    sdb__buffer_done(db->allocator, &e->notes);
    e->notes = (struct buffer){0};
    if (wal) sdb__wal_resume_reuse(wal);
    return SDB_OK;
}

static sdb_status erase_as_owner(sdb_db *db, enum erasure_delay *delay)
{
    struct erasure *e = &db->erasure;
    sdb_status status = SDB_OK;
    uint64_t requests;

    (void)pthread_mutex_lock(&db->commit_lock);
    requests = e->users ? UINT64_MAX : e->requests;
    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(stop_log_reuse(db, delay));
    TRY(sdb__erase_trees(db, delay));
    TRY(sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL));
    lock_superblock(db);
    if (e->sequence != sdb__pager_superblock(db->pager)->sequence &&
        !MUTANT(erasure_ruins_older_superblock))
        status = store_flags(db, e->is_on, false);
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status == SDB_OK) status = erase_files(db, delay);
    (void)pthread_mutex_lock(&db->commit_lock);
    if (status == SDB_OK && *delay == DELAY_NONE) status = turn_off_if_unused(db, requests);
    unlock_superblock(db);
    return status;
}

sdb_status sdb__erasure_checkpoint(sdb_db *db, enum erasure_delay *out_delay)
{
    const bool is_guest = db_is_guest(db);
    sdb_status status;

    *out_delay = DELAY_NONE;
    TRY(sdb__db_alive(db));
    if (!sdb__erasure_is_on(db))
        return is_guest ? GUEST_ADMIN(db, ADMIN_CHECKPOINT)
                        : sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL);
    if (!is_guest && db_is_deferred(db)) TRY(sdb__recover_store(db));
    TRY(purge_models(db, out_delay));
    if (db_is_guest(db)) {
        db->erasure.has_commits = false;
        status = ask_owner(db, true, out_delay);
        if (status == SDB_INVALID) { /* it has become the owner since the request */
            *out_delay = DELAY_CHANGE_STREAM;
            status = GUEST_ADMIN(db, ADMIN_CHECKPOINT);
        }
        if (status != SDB_OK || *out_delay != DELAY_NONE) db->erasure.has_commits = true;
        return status;
    }
    if (!sdb__share_hold_quietly(db)) return sdb__share_fail_deposed(db);
    status = erase_as_owner(db, out_delay);
    sdb__share_release(db);
    return status;
}

sdb_status sdb__erasure_serve(sdb_db *db, bool runs, uint64_t *out_delay)
{
    enum erasure_delay delay = DELAY_NONE;

    TRY(turn_on(db, true));
    if (runs) TRY(sdb__erasure_checkpoint(db, &delay));
    *out_delay = delay;
    return SDB_OK;
}

sdb_status sdb__erasure_report(sdb_db *db, enum erasure_delay delay)
{
    static const char *const causes[DELAY_KINDS] = {
        [DELAY_TRANSACTION] = "an open transaction can still read it",
        [DELAY_FILE_READER] = "a backup, a check or another process is reading the file",
        [DELAY_NAMED_SNAPSHOT] = "a named snapshot may hold it",
        [DELAY_CHANGE_STREAM] = "a change stream, a replica or an archive still needs the log",
        [DELAY_MODEL] = "another transaction holds up the maintenance of a table or index",
        [DELAY_DAMAGE] = "the database is damaged: run sdb check",
        [DELAY_MEMORY] = "memory was short: reopen the database",
        [DELAY_WRITE] = "an unfinished write has allocated its blocks",
        [DELAY_UNSCRUBBED] = "some pages were written with their unused bytes"};

    if (delay == DELAY_NONE || !db->erasure.users) return SDB_OK;
    return FAIL(SDB_BUSY, "%s: the checkpoint is complete, but deleted data is not yet erased, "
                "because %s", db->path, causes[delay]);
}

/* ---- closing ------------------------------------------------------------------------------ */

/* What cannot be erased now stays owed, and the next open for writing takes it over. */
sdb_status sdb__erasure_begin_close(sdb_db *db)
{
    enum erasure_delay delay = DELAY_NONE;
    sdb_status status;

    if (!sdb__erasure_is_due_at_close(db) || atomic_load(&db->dead)) return SDB_OK;
    if (db_is_guest(db)) {
        status = sdb__erasure_checkpoint(db, &delay);
        return status == SDB_BUSY ? SDB_OK : status;
    }
    status = purge_models(db, &delay);
    if (status == SDB_OK && sdb__share_hold_quietly(db)) {
        status = sdb__erase_trees(db, &delay);
        sdb__share_release(db);
    }
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    db->erasure.is_closing = true;
    db->erasure.close_is_late = status != SDB_OK || delay != DELAY_NONE;
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return status == SDB_BUSY ? SDB_OK : status;
}

sdb_status sdb__erasure_end_close(sdb_db *db)
{
    const struct erasure *e = &db->erasure;
    enum erasure_delay delay = DELAY_NONE;
    sdb_status status = SDB_OK;
    bool is_erased;

    if (!e->is_closing || !e->is_on) return SDB_OK;
    lock_superblock(db);
    if (!db->log_id) status = store_flags(db, true, false); /* else the close has written both */
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status == SDB_OK) status = erase_files(db, &delay);
    (void)pthread_mutex_lock(&db->commit_lock);
    /* A guest may have committed after the trees were erased. */
    is_erased = !e->needs_full_pass && !e->has_marks && !e->notes.size;
    if (status == SDB_OK)
        status = store_flags(db, !is_erased || e->close_is_late || delay != DELAY_NONE, is_erased);
    unlock_superblock(db);
    return status;
}
