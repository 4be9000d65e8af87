/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_request.c: turns secure delete on and off, and runs the steps of an erasure.
 *
 * A guest purges the models that it has opened, and leaves the other steps to the owner. The owner
 * does not count a guest's users, so their request lasts until it closes.
 */
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/pager_erase.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"
#include "wal/wal_erase.h"

enum requester { FOR_USER, FOR_GUEST_USER, FOR_SINGLE_REQUEST };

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
    if (is_on && !db->erasure.is_on) {
        db->erasure.needs_full_pass =
            db->last_commit > 0 && !sdb__pager_superblock(db->pager)->is_erased;
        db->erasure.removals +=
            db->erasure.needs_full_pass || sdb__pager_superblock(db->pager)->owes_erasure;
        sdb__erasure_restart_clock(db, 0);
    }
    db->erasure.is_on = is_on;
    sdb__pager_set_erasing(db->pager, is_on);
}

void sdb__erasure_load(sdb_db *db)
{
    struct erasure *e = &db->erasure;

    if (!sdb__pager_superblock(db->pager)->owes_erasure) return;
    set_erasing(db, true);
    e->has_foreign_deletions = e->schedule.is_automatic = true;
    e->schedule.has_work = !db->readonly;
}

void sdb__erasure_assume_scrubbed(sdb_db *db)
{
    set_erasing(db, true);
    db->erasure.needs_full_pass = false;
    db->erasure.is_purged = true;
}

/* Under both locks of the superblock. */
static sdb_status turn_off(sdb_db *db)
{
    struct erasure *e = &db->erasure;
    struct wal *wal = atomic_load(&db->wal);

    assert(!e->has_guest_users);
    TRY(store_flags(db, false, false));
    set_erasing(db, false);
    e->has_foreign_deletions = e->schedule.is_automatic = e->schedule.has_work = false;
    sdb__buffer_done(db->allocator, &e->notes);
    e->notes = (struct buffer){0};
    if (wal) sdb__wal_resume_reuse(wal);
    return SDB_OK;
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
    const sdb_status archived = sdb__log_archive_find_own_in(db, sdb__pager_superblock(db->pager));
    const bool keeps_log = archived == SDB_OK || passes_log_on(db);

    if (archived < SDB_OK) return archived;
    if (!keeps_log && !db->dict_count && !db->training) return SDB_OK;
    return FAIL(SDB_INVALID, "secure_delete cannot erase deleted data from %s, because it %s",
                db->path,
                keeps_log ? "is replicated or archives its log: stop that first (sdb archive "
                            "forget), or use VACUUM, which erases only the file"
                          : "has a trained compression dictionary: dump it and load the dump "
                            "into a new file");
}

/* SDB_END: a single request is useless, since it would only duplicate what snapshots hold. */
static sdb_status turn_on_locked(sdb_db *db, enum requester requester)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    struct erasure *e = &db->erasure;

    if (requester != FOR_SINGLE_REQUEST) TRY(refuse_if_unerasable(db));
    else if (superblock->kept_count) return SDB_END;
    set_erasing(db, true);
    e->requests++;
    if (requester != FOR_SINGLE_REQUEST) e->schedule.is_automatic = true;
    if (requester == FOR_GUEST_USER) e->has_foreign_deletions = e->has_guest_users = true;
    /* Otherwise the superblock that precedes the first commit will have the flag. */
    if (superblock->owes_erasure || !db_has_begun_commits(db)) return SDB_OK;
    return store_flags(db, true, false);
}

static sdb_status turn_on(sdb_db *db, enum requester requester)
{
    sdb_status status;

    if (!sdb__share_hold_quietly(db)) return sdb__share_fail_deposed(db);
    lock_superblock(db);
    status = turn_on_locked(db, requester);
    unlock_superblock(db);
    sdb__share_release(db);
    return status;
}

static void take_delay(uint64_t result, enum erasure_delay *delay)
{
    const bool is_known = result < DELAY_KINDS && result != DELAY_RESERVED;

    if (result != DELAY_NONE) *delay = is_known ? (enum erasure_delay)result : DELAY_TRANSACTION;
}

/* SDB_INVALID: the owner cannot erase. */
static sdb_status ask_owner(sdb_db *db, enum erasure_run run, enum erasure_delay *delay)
{
    const uint64_t epoch = sdb__share_epoch(db); /* if it changes, the next commit asks again */
    uint64_t result = DELAY_NONE;

    TRY(GUEST_ADMIN(db, ADMIN_ERASE, .a = run, .result = &result));
    db->erasure.requested_epoch = epoch;
    take_delay(result, delay);
    return SDB_OK;
}

static sdb_status ask_owner_once(sdb_db *db, enum erasure_run run, enum erasure_delay *delay)
{
    uint64_t result = DELAY_NONE;

    TRY(GUEST_ADMIN(db, ADMIN_ERASE, .a = run, .b = 1, .result = &result));
    take_delay(result, delay);
    return SDB_OK;
}

bool sdb__erasure_is_possible(const sdb_db *db)
{
    return !db->readonly && !db->is_memory;
}

sdb_status sdb__erasure_acquire(sdb_db *db)
{
    enum erasure_delay unused;
    sdb_status status = SDB_OK;

    TRY(sdb__db_alive(db));
    db->erasure.users++; /* first, so that a running erasure does not turn it off */
    if (sdb__erasure_is_possible(db))
        status = db_is_guest(db) ? ask_owner(db, RUN_NOTHING, &unused) : turn_on(db, FOR_USER);
    if (status != SDB_OK) db->erasure.users--;
    else if (db->guest && !db->erasure.schedule.ended_ns) sdb__erasure_restart_clock(db, 0);
    if (status == SDB_OK && db->guest) sdb__erasure_watch_owner(db);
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
    if (db->erasure.requested_epoch != sdb__share_epoch(db))
        TRY(ask_owner(db, RUN_NOTHING, &unused));
    db->erasure.has_commits = true;
    return SDB_OK;
}

bool sdb__erasure_is_on(sdb_db *db)
{
    if (!sdb__erasure_is_possible(db)) return false;
    return db->guest ? db->erasure.users || db->erasure.has_commits : db->erasure.is_on;
}

bool sdb__erasure_is_due_at_close(sdb_db *db)
{
    bool is_owed;

    if (db->guest && !db->readonly && !sdb__guest_has_owner(db) && sdb__erasure_is_owed(db))
        return true;
    if (!sdb__erasure_is_on(db)) return false;
    if (db->guest) return db->erasure.has_commits;
    lock_superblock(db);
    is_owed = sdb__pager_superblock(db->pager)->owes_erasure || db->erasure.needs_full_pass;
    unlock_superblock(db);
    return (is_owed || db->spilled_bytes) && !db_is_deferred(db);
}

/* ---- the steps ---------------------------------------------------------------------------- */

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
    TRY(sdb__wal_remove_trimmed(wal));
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
    if (!MUTANT(pinned_blocks_not_reported) && sdb__pager_has_pinned_blocks(db->pager))
        *delay = DELAY_TRANSACTION;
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
    const struct erasure *e = &db->erasure;

    if (e->users || e->has_guest_users || e->requests != requests || !e->is_on) return SDB_OK;
    return turn_off(db);
}

static bool has_remains(sdb_db *db)
{
    const struct erasure *e = &db->erasure;

    (void)pthread_mutex_lock(&db->commit_lock);
    const bool has = e->removals != e->erased_removals || e->needs_full_pass || e->has_marks ||
                     db->spilled_bytes != e->erased_spill_bytes;

    (void)pthread_mutex_unlock(&db->commit_lock);
    return has;
}

static sdb_status erase_trees_and_files(sdb_db *db, enum erasure_run run, uint64_t requests,
                                        enum erasure_delay *delay)
{
    struct erasure *e = &db->erasure;
    sdb_status status = SDB_OK;

    (void)pthread_mutex_lock(&db->commit_lock);
    const uint64_t removals = e->removals;
    /* An open transaction may roll back later what it has spilled so far. */
    const uint64_t spill_bytes =
        db->transaction_count ? e->erased_spill_bytes : atomic_load(&db->spilled_bytes);

    (void)pthread_mutex_unlock(&db->commit_lock);
    TRY(stop_log_reuse(db, delay));
    TRY(sdb__erase_trees(db, run == RUN_PENDING ? 0 : ERASURE_READER_WAIT_MS, NULL, NULL, delay));
    TRY(sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL));
    lock_superblock(db);
    if (e->sequence != sdb__pager_superblock(db->pager)->sequence &&
        !MUTANT(erasure_ruins_older_superblock))
        status = store_flags(db, e->is_on, false);
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status == SDB_OK) status = erase_files(db, delay);
    (void)pthread_mutex_lock(&db->commit_lock);
    if (status == SDB_OK && *delay == DELAY_NONE) {
        e->erased_removals = removals;
        e->erased_spill_bytes = spill_bytes;
        status = turn_off_if_unused(db, requests);
    }
    unlock_superblock(db);
    return status;
}

/* False if the cause lasts until somebody acts, so that waiting for it is useless. */
static bool is_passing(enum erasure_delay delay)
{
    return delay != DELAY_NONE && delay != DELAY_NAMED_SNAPSHOT && delay != DELAY_DAMAGE &&
           delay != DELAY_MEMORY && delay != DELAY_DICTIONARY;
}

/* All steps, in an engine. SDB_END: the handle has become a guest during step 1. */
static sdb_status erase_as_owner(sdb_db *db, enum erasure_run run, enum erasure_delay *delay)
{
    struct erasure *e = &db->erasure;
    const uint64_t begun_ns = sdb__clock_now_ns();
    sdb_status status;
    uint64_t requests;

    e->schedule.running++;
    e->schedule.has_work = false; /* first: a later commit may come too late for step 1 */
    (void)pthread_mutex_lock(&db->commit_lock);
    requests = e->users ? UINT64_MAX : e->requests;
    (void)pthread_mutex_unlock(&db->commit_lock);
    status = db_is_deferred(db) ? sdb__recover_store(db) : SDB_OK;
    if (status == SDB_OK) status = sdb__erasure_purge_models(db, delay);
    if (status == SDB_OK && db->guest) {
        status = SDB_END;
    } else if (status == SDB_OK && !sdb__share_hold_quietly(db)) {
        status = sdb__share_fail_deposed(db);
    } else if (status == SDB_OK) {
        status = erase_trees_and_files(db, run, requests, delay);
        sdb__share_release(db);
    }
    sdb__erasure_restart_clock(db, sdb__clock_now_ns() - begun_ns);
    e->schedule.running--;
    if (status != SDB_OK || is_passing(*delay)) sdb__erasure_schedule(db);
    return status;
}

/* The owner's part. A guest without users must not turn it on for good. */
static sdb_status have_owner_erase(sdb_db *db, enum erasure_run run, enum erasure_delay *delay)
{
    sdb_status status;

    if (!sdb__erasure_is_on(db)) return ask_owner_once(db, run, delay);
    db->erasure.has_commits = false;
    status = ask_owner(db, run, delay);
    if (status == SDB_INVALID) { /* it has become the owner since the request */
        *delay = DELAY_CHANGE_STREAM;
        status = GUEST_ADMIN(db, ADMIN_CHECKPOINT);
    }
    if (status != SDB_OK || *delay != DELAY_NONE) db->erasure.has_commits = true;
    return status;
}

static sdb_status erase_as_guest(sdb_db *db, enum erasure_run run, enum erasure_delay *delay)
{
    struct erasure_schedule *schedule = &db->erasure.schedule;
    const uint64_t begun_ns = sdb__clock_now_ns();
    sdb_status status;

    schedule->running++;
    schedule->has_work = false;
    status = sdb__erasure_purge_models(db, delay);
    if (status != SDB_OK || is_passing(*delay)) sdb__erasure_after_guest_commit(db);
    if (status == SDB_OK) status = have_owner_erase(db, run, delay);
    sdb__erasure_restart_clock(db, sdb__clock_now_ns() - begun_ns);
    schedule->running--;
    return status;
}

sdb_status sdb__erasure_plain_checkpoint(sdb_db *db)
{
    return db_is_guest(db) ? GUEST_ADMIN(db, ADMIN_CHECKPOINT)
                           : sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL);
}

sdb_status sdb__erasure_checkpoint(sdb_db *db, enum erasure_delay *out_delay)
{
    const bool is_guest = db_is_guest(db);

    *out_delay = DELAY_NONE;
    TRY(sdb__db_alive(db));
    if (!sdb__erasure_is_on(db)) return sdb__erasure_plain_checkpoint(db);
    const sdb_status status = is_guest ? SDB_END : erase_as_owner(db, RUN_ERASURE, out_delay);

    return status == SDB_END ? erase_as_guest(db, RUN_ERASURE, out_delay) : status;
}

/* A model may store a deletion as a new entry, so it is purged before the remains are counted. */
static sdb_status erase_pending_as_owner(sdb_db *db, enum erasure_delay *delay)
{
    if (!sdb__erasure_is_due_at_close(db)) return SDB_OK;
    if (!has_remains(db)) TRY(sdb__erasure_purge_models(db, delay));
    if (db->guest) return SDB_END;
    return has_remains(db) ? erase_as_owner(db, RUN_PENDING, delay) : SDB_OK;
}

sdb_status sdb__erasure_run_pending(sdb_db *db)
{
    enum erasure_delay delay = DELAY_NONE;

    TRY(sdb__db_alive(db));
    if (!sdb__erasure_is_possible(db)) return SDB_OK;
    const sdb_status status = db_reads_as_guest(db) ? SDB_END : erase_pending_as_owner(db, &delay);

    if (status != SDB_END) return status;
    if (!(db->erasure.users ? db->erasure.has_commits : sdb__erasure_is_owed(db))) return SDB_OK;
    return erase_as_guest(db, RUN_PENDING, &delay);
}

sdb_status sdb__erasure_run_automatic(sdb_db *db)
{
    enum erasure_delay delay = DELAY_NONE;

    if (db->guest) return erase_as_guest(db, RUN_PENDING, &delay);
    if (!sdb__erasure_is_on(db)) {
        db->erasure.schedule.has_work = false;
        return SDB_OK;
    }
    const sdb_status status = erase_as_owner(db, RUN_ERASURE, &delay);

    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__erasure_before_training(sdb_db *db)
{
    enum erasure_delay delay; /* a reader does not delay step 2, after which the pages are clean */

    if (!sdb__erasure_is_on(db)) return SDB_OK;
    (void)pthread_mutex_lock(&db->commit_lock);
    const bool has_users = db->erasure.users || db->erasure.has_guest_users;

    (void)pthread_mutex_unlock(&db->commit_lock);
    if (!has_users) return sdb__erasure_checkpoint(db, &delay);
    return FAIL(SDB_INVALID, "a dictionary cannot be trained while secure_delete is on, "
                "because it would keep samples of deleted data");
}

/* ---- single requests ---------------------------------------------------------------------- */

sdb_status sdb__erasure_request(sdb_db *db, enum erasure_delay *delay)
{
    TRY(sdb__db_alive(db));
    if (!sdb__erasure_is_possible(db)) return SDB_OK;
    if (db_is_guest(db)) return ask_owner_once(db, RUN_NOTHING, delay);
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    const sdb_status status = turn_on(db, FOR_SINGLE_REQUEST);

    if (status != SDB_END) return status;
    *delay = DELAY_NAMED_SNAPSHOT;
    return SDB_OK;
}

sdb_status sdb__erasure_abandon(sdb_db *db)
{
    const struct erasure *e = &db->erasure;
    sdb_status status = SDB_OK;

    if (!sdb__share_hold_quietly(db)) return SDB_OK; /* the next owner completes it */
    lock_superblock(db);
    if (e->is_on && !e->schedule.is_automatic) status = turn_off(db);
    unlock_superblock(db);
    sdb__share_release(db);
    return status;
}

static bool has_dictionary(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->commit_lock);
    const bool has = db->dict_count > 0;

    (void)pthread_mutex_unlock(&db->commit_lock);
    return has;
}

sdb_status sdb__erasure_finish(sdb_db *db, enum erasure_delay *delay)
{
    enum erasure_delay own = DELAY_NONE;

    if (!sdb__erasure_is_possible(db)) return SDB_OK;
    if (db_is_guest(db)) return ask_owner_once(db, RUN_ERASURE, delay);
    TRY(sdb__erasure_request(db, delay));
    TRY(sdb__erasure_checkpoint(db, &own));
    if (*delay == DELAY_NONE && has_dictionary(db)) *delay = DELAY_DICTIONARY;
    if (own == DELAY_NONE) return SDB_OK;
    *delay = own;
    /* A change stream may keep the log, and the disk stay full, while the handle is open. */
    if (!is_passing(own) || own == DELAY_CHANGE_STREAM || own == DELAY_SPACE)
        return sdb__erasure_abandon(db);
    db->erasure.schedule.is_automatic = true;
    sdb__erasure_schedule(db);
    return SDB_OK;
}

sdb_status sdb__erase_once(sdb_db *db, shrink_fn shrink, void *context, enum erasure_delay *delay)
{
    sdb_status status;

    TRY(sdb__erasure_request(db, delay));
    status = sdb__erasure_purge_and_shrink(db, shrink, context, delay);
    const bool is_finishing = status == SDB_OK;

    if (is_finishing) status = sdb__erasure_finish(db, delay);
    if (status == SDB_OK) return SDB_OK;
    ASIDE(sdb__erasure_abandon(db)); /* or the close would resume it */
    if (!is_finishing || status != SDB_FULL) return status;
    *delay = DELAY_SPACE;
    return sdb__erasure_plain_checkpoint(db);
}

sdb_status sdb__erasure_serve(sdb_db *db, enum erasure_run run, bool is_single, uint64_t *out_delay)
{
    enum erasure_delay delay = DELAY_NONE;

    if (!is_single) TRY(turn_on(db, FOR_GUEST_USER));
    if (run == RUN_PENDING) {
        const sdb_status status = erase_pending_as_owner(db, &delay);

        TRY(status == SDB_END ? sdb__share_fail_deposed(db) : status);
    } else if (run == RUN_ERASURE) {
        TRY(is_single ? sdb__erasure_finish(db, &delay) : sdb__erasure_checkpoint(db, &delay));
    } else if (is_single) {
        TRY(sdb__erasure_request(db, &delay));
    }
    *out_delay = delay;
    return SDB_OK;
}

/* ---- delays ------------------------------------------------------------------------------- */

const char *sdb__erasure_cause(enum erasure_delay delay)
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
        [DELAY_UNSCRUBBED] = "some pages were written with their unused bytes",
        [DELAY_SPACE] = "the disk has no room to rewrite a table or index",
        [DELAY_DICTIONARY] = "a compression dictionary may hold samples of it"};

    assert(delay > DELAY_NONE && delay < DELAY_KINDS);
    return causes[delay];
}

sdb_status sdb__erasure_report(sdb_db *db, enum erasure_delay delay)
{
    if (delay == DELAY_NONE || !db->erasure.users) return SDB_OK;
    return FAIL(SDB_BUSY, "%s: the checkpoint is complete, but deleted data is not yet erased, "
                "because %s", db->path, sdb__erasure_cause(delay));
}

/* ---- closing ------------------------------------------------------------------------------ */

/* A file that takes no commits, such as a copy that remembers an archive, must still close. */
static bool can_wait(sdb_status status)
{
    return status == SDB_BUSY || status == SDB_READONLY;
}

/* What cannot be erased now stays owed, and the next open for writing takes it over. */
sdb_status sdb__erasure_begin_close(sdb_db *db)
{
    enum erasure_delay delay = DELAY_NONE;
    sdb_status status;

    if (!sdb__erasure_is_due_at_close(db) || atomic_load(&db->dead)) return SDB_OK;
    if (db_is_guest(db)) {
        status = erase_as_guest(db, RUN_PENDING, &delay);
        return can_wait(status) ? SDB_OK : status;
    }
    (void)pthread_mutex_lock(&db->erasure.schedule.lock);
    status = sdb__erasure_purge_models(db, &delay);
    if (status == SDB_OK && sdb__share_hold_quietly(db)) {
        status = sdb__erase_trees(db, ERASURE_READER_WAIT_MS, NULL, NULL, &delay);
        sdb__share_release(db);
    }
    sdb__erasure_restart_clock(db, 0); /* an automatic one is needed only if the close is refused */
    (void)pthread_mutex_unlock(&db->erasure.schedule.lock);
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    db->erasure.is_closing = true;
    db->erasure.close_is_late = status != SDB_OK || delay != DELAY_NONE;
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    return can_wait(status) ? SDB_OK : status;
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
