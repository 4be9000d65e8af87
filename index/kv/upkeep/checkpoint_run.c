/* SPDX-License-Identifier: Apache-2.0 */
/*
 * checkpoint_run.c: when checkpoints are made, and the database's own threads.
 *
 * Idea: a checkpoint is due when the log that a crash would replay has grown to checkpoint_bytes or
 * half of its limit (log_budget.h), or when seven eighths of the cache are dirty. Commits that find
 * the log at its limit wait for it. A thread makes it, and frees dropped keyspaces; another one
 * looks after the log meanwhile: it makes the next segment before a commit has to wait for it, and
 * syncs for GROUP commits. Each thread runs only while it has work (kv_worker.h). Without threads,
 * or if the system refuses one, the commit that notices does it all.
 * A merge into a large value counts as more log than it writes, because a replay reads the value.
 * While commits miss the cache, the space of replaced pages counts instead of the dirty ones.
 * A handle without a log counts the bytes that it would have logged (core/no_log.h).
 * An LSM keyspace also asks for one when that would free much space (reclaim_urgency).
 * Invariants: I1 the log is durable up to the cut before a superblock says that it begins there. I2
 *   the log is trimmed only after that superblock is durable.
 * Costs: see engine/pager/checkpoint.c. Not here: recovery (recover.c).
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/backup_mark.h"
#include "engine/pager/change_buffer.h"
#include "engine/pager/dirty_extents.h"
#include "index/kv/core/above.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/core/format_level.h"
#include "index/kv/core/keyspace_retire.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/optional_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/upkeep/log_budget.h"
#include "wal/wal_erase.h"

enum { GIVE_BACK_MOST = 256 * 1024 * 1024 }; /* bytes of holes that a checkpoint makes */
enum { MERGED_TIMES = 4 }; /* checkpoint_bytes: when merges have written so much one is due, too */
enum { LOG_CACHES = 4 };   /* times the cache: the log of commits that would miss it in a replay */
enum { REDO_PER_LOG_BYTE = 8 }; /* a replay processes large values so much faster than the log */
enum { WRITE_AHEAD_MS = 1 }; /* between two looks at a change buffer that is filling up */
enum { KEEPER_STACK_BYTES = 512 * 1024 };

/* Whether a snapshot may be made, or dropped. */
static sdb_status judge(sdb_db *db, enum checkpoint_kind kind, const char *name)
{
    if (kind == CHECKPOINT_KEEP) return sdb__pager_may_keep(db->pager, name);
    if (kind == CHECKPOINT_LET_GO) return sdb__pager_may_let_go(db->pager, name);
    return SDB_OK;
}

/* Writes what was cut, and readies what is to be kept, or let go. */
static sdb_status write_cut(sdb_db *db, enum checkpoint_kind kind, const char *name,
                            const struct superblock *state)
{
    TRY(sdb__pager_checkpoint_write(db->pager));
    if (kind == CHECKPOINT_KEEP) return sdb__pager_keep(db->pager, name, state);
    if (kind == CHECKPOINT_LET_GO) return sdb__pager_let_go(db->pager, name);
    return SDB_OK;
}

/* A segment that an earlier checkpoint could not remove does not fail the later ones. */
static sdb_status retry_removals(sdb_db *db)
{
    const sdb_status status = sdb__wal_remove_trimmed(atomic_load(&db->wal));

    return status == SDB_OK ? SDB_OK : sdb__background_result(db, SDB_BACKGROUND_LOG, status);
}

/* Gives up the log before the last checkpoint; an archive gets it first. */
static sdb_status trim_log(void *context)
{
    sdb_db *db = context;
    uint64_t lsn = sdb__changes_keep(db, atomic_load(&db->checkpoint_lsn));
    const uint64_t needed = db->shipper ? atomic_load(&db->shipper->needed_lsn) : lsn;
    struct wal_stats log;

    if (needed < lsn && !MUTANT(unshipped_log_trimmed)) lsn = needed;
    sdb__log_archive_prepare_trim(db);
    TRY(sdb__wal_trim(atomic_load(&db->wal), lsn));
    ASIDE(retry_removals(db));
    sdb__wal_stats(atomic_load(&db->wal), &log);
    sdb__keyspaces_forget_names(db, log.first_lsn);
    return SDB_OK;
}

static int is_passing(void *db, sdb_status status)
{
    return status == SDB_IO && !atomic_load(&((sdb_db *)db)->closing);
}

/*
 * The same to an archive, which may be across a network: what fails is tried again soon. But one
 * that is down takes long to say so, and commits would come to wait for the next checkpoint: hence
 * the breaker around this.
 */
static sdb_status ship_log(void *db)
{
    sdb_retry_options options = SDB_RETRY_OPTIONS_INIT;

    options.tries = 3;
    options.first_ns = 50 * SDB_MS_NS;
    options.within_ns = SDB_SECOND_NS;
    options.is_passing = is_passing;
    options.context = db;
    const sdb_status status = sdb_retry_call(&options, (sdb_call){trim_log, db});

    /* whatever it is, a folder that may not be written too, it is the other side that has failed */
    return sdb__background_result(db, SDB_BACKGROUND_ARCHIVE, status) == SDB_OK ? SDB_OK : SDB_PEER;
}

/* One of the two. The background notes what has failed, and goes on. Under checkpoint_lock. */
static sdb_status give_up_log(sdb_db *db, enum checkpoint_kind kind)
{
    bool is_guarded = kind == CHECKPOINT_BACKGROUND && db->archive;
    sdb_status status = is_guarded ? sdb_breaker_call(db->archive_breaker, (sdb_call){ship_log, db})
                                   : trim_log(db);

    db->archive_is_behind = db->archive && status != SDB_OK;
    if (db->archive_is_behind) (void)sdb__worker_arm(&db->checkpointer); /* to try again */
    return is_guarded ? SDB_OK : status;
}

/* The same without a checkpoint, if it has failed behind the last one. */
static sdb_status catch_up(sdb_db *db, enum checkpoint_kind kind)
{
    return db->archive_is_behind ? give_up_log(db, kind) : SDB_OK;
}

/* Marks the log as optional, unless a user commit came after the cut. Under checkpoint_lock. */
static sdb_status mark_log_optional(sdb_db *db)
{
    const struct superblock *superblock = sdb__pager_superblock(db->pager);
    sdb_status status;

    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__db_alive(db);
    if (status == SDB_OK && superblock->log_id && db->last_user_commit <= superblock->commit)
        status = db_set_log_optional(db, true);
    (void)pthread_mutex_unlock(&db->commit_lock);
    return status;
}

/* A checkpoint that fails must still leave the log synced, since sdb_close relies on that. */
static sdb_status drain_change_buffer(sdb_db *db)
{
    const sdb_status status = sdb__change_buffer_drain(db->pager);
    struct wal *wal = atomic_load(&db->wal);

    if (status != SDB_OK && wal && sdb__wal_sync(wal, sdb__wal_end(wal)) != SDB_OK)
        return sdb__db_kill(db, SDB_IO);
    return status;
}

/* Cuts, writes and finishes. Under checkpoint_lock. *out_is_stored is set if it was written. */
static sdb_status run_checkpoint(sdb_db *db, enum checkpoint_kind kind, const char *name,
                                 bool *out_log_was_optional, bool *out_is_stored)
{
    struct superblock state;
    bool last = kind == CHECKPOINT_LAST, named = name != NULL, is_needed, has_readers, ends_log;
    struct snapshot cut;
    struct wal *wal;
    sdb_status status;

    TRY(judge(db, kind, name));
    TRY(sdb__db_alive(db));
    /* A deposed engine stays readable, but its last checkpoint may have been left half done. */
    if (sdb__share_is_deposed(db)) return sdb__share_fail_deposed(db);
    TRY(drain_change_buffer(db));
    (void)pthread_mutex_lock(&db->commit_lock);
    sdb__change_buffer_resume(db->pager);
    state = *sdb__pager_superblock(db->pager);
    *out_log_was_optional = db->log_is_optional;
    status = sdb__db_alive(db);
    if (status == SDB_OK) sdb__prepared_checkpoint(db, kind != CHECKPOINT_BACKGROUND, &state);
    /* No commit follows once the log is missing, so the file must open without it. */
    ends_log = last || sdb__wal_is_missing(atomic_load(&db->wal));
    is_needed = db->changed || named || (ends_log && state.log_id);
    if (status == SDB_OK && is_needed) status = db_set_log_optional(db, false);
    if (status != SDB_OK || !is_needed) {
        (void)pthread_mutex_unlock(&db->commit_lock);
        return status == SDB_OK && kind == CHECKPOINT_FULL ? catch_up(db, kind) : status;
    }
    sdb__pager_checkpoint_cut(db->pager);
    db->changed = false;
    atomic_store(&db->merged_since, 0);
    wal = atomic_load(&db->wal);
    state.lsn = wal ? sdb__wal_end(wal) : db->lsn;
    state.commit = db->last_commit + MUTANT(checkpoint_claims_one_commit_more);
    state.log_id = ends_log ? 0 : db->log_id;
    state.history = wal && state.lsn > db->log_first ? db->log_id : db->history;
    state.catalog_root = db->catalog.root;
    has_readers = sdb__share_cut(db, &cut);
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (wal) status = sdb__wal_sync(wal, state.lsn);
    if (has_readers) sdb__share_save_snapshots(db, &cut);
    if (status != SDB_OK) return sdb__db_kill(db, SDB_IO);
    status = write_cut(db, kind, name, &state);
    if (status == SDB_OK) {
        const bool writes_both =
            ends_log || (db->is_unlogged && !MUTANT(unlogged_single_superblock));

        status = sdb__pager_checkpoint_finish(db->pager, &state, writes_both);
        if (status == SDB_IO) return sdb__db_kill(db, status);
    }
    if (status != SDB_OK) { /* given up: what was changed still is */
        (void)pthread_mutex_lock(&db->commit_lock);
        db->changed = true;
        (void)pthread_mutex_unlock(&db->commit_lock);
        return status;
    }
    *out_is_stored = true;
    atomic_store(&db->checkpoint_lsn, state.lsn);
    if (ends_log && wal) db->lsn = state.lsn;
    if (wal && !ends_log) status = give_up_log(db, kind);
    if (status == SDB_OK && !last && !(db->options.flags & SDB_OPEN_KEEP_SPACE))
        status = sdb__pager_give_back(db->pager, GIVE_BACK_MOST);
    /* it is there, or gone: what failed since fails again */
    return named || kind == CHECKPOINT_PLAIN ? SDB_OK : status;
}

sdb_status sdb__db_checkpoint(sdb_db *db, bool last)
{
    return sdb__db_checkpoint_kind(db, last ? CHECKPOINT_LAST : CHECKPOINT_PLAIN, NULL);
}

static sdb_status checkpoint_as_owner(sdb_db *db, enum checkpoint_kind kind, const char *name)
{
    uint64_t begun = sdb__clock_now_ns();
    const uint64_t dirty_bytes = sdb__pager_dirty_bytes(db->pager);
    bool log_was_optional = false, is_stored = false;
    sdb_status status;

    if (db_is_deferred(db)) { /* the overlay has a checkpoint that a backup or a check can read */
        if (kind == CHECKPOINT_PLAIN) return SDB_OK;
        TRY(sdb__recover_store(db));
    }
    TRY(sdb__db_check_file(db));
    TRY(sdb__keyspaces_tidy(db));
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    status = run_checkpoint(db, kind, name, &log_was_optional, &is_stored);
    if (status == SDB_FULL && !is_stored && sdb__disk_room_release(db))
        status = run_checkpoint(db, kind, name, &(bool){false}, &is_stored);
    sdb__disk_room_after_checkpoint(db, status, kind == CHECKPOINT_LAST);
    if (status == SDB_OK && kind == CHECKPOINT_FULL)
        status = mark_log_optional(db);
    else if (log_was_optional)
        ASIDE(mark_log_optional(db)); /* after a failure, a copy is refused, which is safe */
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    if (is_stored)
        sdb__listeners_notify(db, (sdb_activity){.kind = SDB_ACTIVITY_CHECKPOINT,
                                                 .duration_ns = sdb__clock_now_ns() - begun,
                                                 .bytes = dirty_bytes});
    if (status != SDB_OK) return status;
    atomic_fetch_add(&db->checkpoints, 1);
    atomic_store(&db->last_checkpoint_ms, (sdb__clock_now_ns() - begun) / 1000000);
    status = kind == CHECKPOINT_LAST ? sdb__pager_trim_file(db->pager)
                                     : sdb__pager_shrink_file(db->pager);
    return name || kind == CHECKPOINT_PLAIN ? SDB_OK : status;
}

sdb_status sdb__db_checkpoint_kind(sdb_db *db, enum checkpoint_kind kind, const char *name)
{
    sdb_status status;

    if (db->readonly) return SDB_OK;
    if (!sdb__share_hold_quietly(db)) return sdb__share_fail_deposed(db);
    status = checkpoint_as_owner(db, kind, name);
    sdb__share_release(db);
    return status;
}

bool sdb__db_may_use_feature(sdb_db *db, uint32_t feature)
{
    uint64_t is_refused = 0;

    sdb__status_aside_begin();
    const sdb_status status =
        db_reads_as_guest(db) ? GUEST_ADMIN(db, ADMIN_NEED_FEATURE,
                                            .a = ADMIN_FEATURE_QUERY | feature,
                                            .result = &is_refused)
                              : sdb__db_check_feature(db, feature, false);

    sdb__status_aside_end();
    return status == SDB_OK && !is_refused;
}

sdb_status sdb__db_mark_feature(sdb_db *db, uint32_t features)
{
    bool has;

    if (db_is_guest(db))
        return db->readonly ? SDB_OK : GUEST_ADMIN(db, ADMIN_NEED_FEATURE, .a = features);
    atomic_fetch_or(&db->needed_features, features);
    (void)pthread_mutex_lock(&db->checkpoint_lock);
    has = !(features & ~sdb__pager_superblock(db->pager)->features);
    (void)pthread_mutex_unlock(&db->checkpoint_lock);
    if (has || db->readonly) return SDB_OK;
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    (void)pthread_mutex_lock(&db->commit_lock);
    sdb__pager_need_feature(db->pager, features);
    db->changed = true;
    (void)pthread_mutex_unlock(&db->commit_lock);
    return sdb__db_checkpoint(db, false);
}

/* Bytes of log that a crash now would replay, with their equivalent for the work of merges. */
static inline uint64_t log_bytes_before(sdb_db *db, uint64_t end)
{
    const uint64_t from = atomic_load(&db->checkpoint_lsn);

    return end > from ? end - from + sdb__pager_redo_bytes(db->pager) / REDO_PER_LOG_BYTE : 0;
}

static uint64_t log_bytes(sdb_db *db)
{
    return db_has_begun_commits(db) ? log_bytes_before(db, db_log_end(db)) : 0;
}

/* True when the log or the cache asks for a checkpoint. */
static bool is_due(sdb_db *db)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);
    uint64_t end, bytes, budget;

    if (!wal && !atomic_load_explicit(&db->is_unlogged, memory_order_acquire)) return false;
    end = wal ? sdb__wal_end(wal) : db->lsn;
    bytes = log_bytes_before(db, end);
    budget = log_budget(db, wal, end);
    if (bytes >= budget) atomic_store_explicit(&db->log_full, true, memory_order_relaxed);
    if (bytes >= db->options.checkpoint_bytes || bytes >= budget / 2) return true;
    if (db->host && sdb__share_wants_checkpoint(db, bytes)) return true;
    /* Commits that miss the cache keep it dirty, and each checkpoint resets the change buffer. */
    if (atomic_load_explicit(&db->looking, memory_order_relaxed))
        return bytes / LOG_CACHES > db->options.cache_bytes ||
               sdb__change_buffer_wants_checkpoint(db->pager);
    return sdb__pager_wants_checkpoint(db->pager);
}

static sdb_status sync_group(sdb_db *db)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);

    if (!atomic_exchange(&db->group_waiting, false)) return SDB_OK;
    return sdb__wal_sync(wal, sdb__wal_end(wal)) == SDB_OK ? SDB_OK : sdb__db_kill(db, SDB_IO);
}

/* Hands what a commit has left to the background threads, or does it here if there is none. */
static sdb_status schedule_background(sdb_db *db)
{
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);

    if ((wal && sdb__wal_wants_more(wal)) || sdb__pager_wants_memory(db->pager))
        (void)sdb__worker_wake(&db->keeper); /* otherwise they are made when they are needed */
    /* The compaction thread watches for a pause in the commits, and cannot start the other one. */
    (void)sdb__worker_arm(&db->tender);
    if (db->looking && !sdb__change_buffer_is_empty(db->pager))
        (void)sdb__worker_arm(&db->checkpointer);
    if ((atomic_load(&db->unfreed) || atomic_load(&db->tender.running)) &&
        !sdb__worker_arm(&db->checkpointer) && atomic_load(&db->unfreed))
        return sdb__keyspaces_tidy(db) == SDB_OK ? SDB_OK : SDB_IO;
    return SDB_OK;
}

sdb_status sdb__db_maybe_checkpoint(sdb_db *db)
{
    sdb_status status;

    if (atomic_load_explicit(&db->erasure.is_on, memory_order_relaxed)) sdb__erasure_schedule(db);
    if (db->has_workers) TRY(schedule_background(db));
    if (!is_due(db) || (db->has_workers && sdb__worker_wake(&db->checkpointer))) return SDB_OK;
    status = sdb__db_checkpoint(db, false);
    /* The commit itself succeeded; a full disk only puts the checkpoint off. */
    (void)sdb__background_result(db, SDB_BACKGROUND_CHECKPOINT, status);
    return sdb__db_alive(db) != SDB_OK ? SDB_IO : SDB_OK;
}

enum reclaim { RECLAIM_LATER, RECLAIM_SOON, RECLAIM_NOW };

/*
 * The log of flushed memtables and the tables that compaction has replaced keep their space until
 * the next checkpoint. One is worth its syncs when they are large beside the data, and beside the
 * dirty pages that it would have to write.
 */
static enum reclaim reclaim_urgency(sdb_db *db)
{
    enum { SOON_SHARE = 8, NOW_SHARE = 6, MEMTABLES = 8 };
    const uint64_t content = sdb__pager_content_bytes(db->pager);
    const uint64_t base = content > db->options.checkpoint_bytes ? content
                                                                 : db->options.checkpoint_bytes;
    uint64_t owned, replaced, freed;
    struct pager_stats stats;

    sdb__pager_stats(db->pager, &stats);
    owned = stats.used_bytes - stats.held_bytes;
    replaced = owned > content ? owned - content : 0;
    freed = replaced + (db_skips_log(db) ? 0 : log_bytes(db));
    if (freed < stats.dirty_pages * sdb__pager_page_size(db->pager) ||
        sdb__pager_is_pinned(db->pager) || MUTANT(replaced_tables_wait_for_the_log))
        return RECLAIM_LATER;
    if (freed > content / NOW_SHARE && freed > db->options.checkpoint_bytes / 2) return RECLAIM_NOW;
    if (replaced > content && replaced / MEMTABLES > db->options.lsm_memory_bytes)
        return RECLAIM_SOON; /* a small database */
    return freed > base / SOON_SHARE ? RECLAIM_SOON : RECLAIM_LATER;
}

sdb_status sdb__db_after_merge(sdb_keyspace *keyspace, bool of_top)
{
    sdb_db *db = keyspace->db;
    uint64_t due = db->options.checkpoint_bytes, next = db->options.lsm_memory_bytes / 4 * 5;
    bool is_cheap = of_top && next < due / 2 && log_bytes(db) >= due - next, is_requested;
    enum reclaim urgency;
    char why[WORKER_WHY];

    TRY(sdb__keyspace_tidy(keyspace));
    sdb__disk_room_reclaim(db);
    if (!db->has_workers) return SDB_OK;
    urgency = reclaim_urgency(db);
    if (urgency == RECLAIM_LATER && !is_cheap &&
        atomic_load(&db->merged_since) / MERGED_TIMES < due)
        return SDB_OK;
    /*
     * Slices go into the kernel's cache, and would outrun the checkpoints that free their input.
     * But a checkpoint also feeds the log archive, and a slow archive must not stall compaction.
     */
    is_requested = urgency == RECLAIM_NOW && !of_top && !db->archive
                       ? sdb__worker_wait(&db->checkpointer, why) != SDB_END
                       : sdb__worker_wake(&db->checkpointer);
    /* a failure puts it off, or shows in the handle */
    if (!is_requested) ASIDE(sdb__db_checkpoint(db, false));
    return SDB_OK;
}

static sdb_status log_is_full(sdb_db *db, sdb_status status, const char *why)
{
    return FAIL(status,
                "%s: %s limit of %" PRIu64 " bytes, and the checkpoint failed: %s", db->path,
                db_skips_log(db) ? "the unlogged commits have reached their"
                                 : "the log has reached its",
                db->options.log_limit_bytes, why);
}

/* Has a checkpoint made, by the thread for it if there is one. `why`: what it said if it failed. */
static sdb_status make_room(sdb_db *db, char why[WORKER_WHY])
{
    sdb_status status = db->has_workers ? sdb__worker_wait(&db->checkpointer, why) : SDB_END;

    if (status != SDB_END) return status;
    status = sdb__db_checkpoint_kind(db, CHECKPOINT_FULL, NULL);
    (void)snprintf(why, WORKER_WHY, "%s", sdb_errmsg());
    return status;
}

static sdb_status wait_below_log_budget(sdb_db *db)
{
    char why[WORKER_WHY];
    sdb_status status;

    for (bool is_first = true; log_bytes(db) >= atomic_load(&db->log_budget); is_first = false) {
        TRY(sdb__db_alive(db));
        status = make_room(db, why);
        TRY(sdb__db_alive(db));
        if (log_bytes(db) >= db->options.log_limit_bytes) {
            if (status != SDB_OK) return log_is_full(db, status, why);
        } else if (status != SDB_OK) {
            sdb__log_budget_suspend(db);
        } else if (!is_first) {
            break; /* the first checkpoint may have begun before the last commits */
        }
    }
    atomic_store_explicit(&db->log_full, false, memory_order_relaxed);
    return SDB_OK;
}

sdb_status sdb__db_wait_for_log(sdb_db *db)
{
    if (!atomic_load_explicit(&db->log_full, memory_order_relaxed)) return SDB_OK;
    if (log_bytes(db) < atomic_load(&db->log_budget)) return wait_below_log_budget(db);
    const uint64_t start_ns = sdb__clock_now_ns();

    atomic_fetch_add(&db->log_waits, 1);
    const sdb_status status = wait_below_log_budget(db);

    sdb__listeners_notify(db, (sdb_activity){.kind = SDB_ACTIVITY_LOG_STALL,
                                             .duration_ns = sdb__clock_now_ns() - start_ns});
    return status;
}

static sdb_status checkpoint_in_background(sdb_db *db)
{
    return sdb__background_result(db, SDB_BACKGROUND_CHECKPOINT,
                                  sdb__db_checkpoint_kind(db, CHECKPOINT_BACKGROUND, NULL));
}

/* Makes room in the change buffer ahead of commits. Returns true if they are filling it again. */
static bool write_buffered_pages(sdb_db *db)
{
    bool is_filling;

    if (db->readonly || sdb__change_buffer_is_empty(db->pager) || !sdb__share_hold_quietly(db))
        return false;
    is_filling = sdb__change_buffer_write_ahead(db->pager);
    sdb__share_release(db);
    return is_filling;
}

/* Failures show in the handle (dead), or are put off to the next round. */
static sdb_status make_checkpoint(void *context, bool woken)
{
    sdb_db *db = context;
    bool is_behind = true, is_filling;
    enum change_use changes;

    if (woken) {
        TRY(sdb__db_alive(db));
        return checkpoint_in_background(db);
    }
    if (sdb__db_alive(db) != SDB_OK) return SDB_OK;
    if (pthread_mutex_trylock(&db->checkpoint_lock) == 0) {
        (void)catch_up(db, CHECKPOINT_BACKGROUND);
        is_behind = db->archive_is_behind;
        (void)pthread_mutex_unlock(&db->checkpoint_lock);
    }
    (void)sdb__background_result(db, SDB_BACKGROUND_RECLAIM, sdb__keyspaces_tidy(db));
    is_filling = write_buffered_pages(db) && !is_behind; /* an archive is not retried that often */
    changes = db->readonly ? CHANGES_NONE : sdb__change_buffer_poll(db->pager);
    if (changes == CHANGES_IDLE) (void)checkpoint_in_background(db);
    if (is_behind || (atomic_load(&db->unfreed) && db_is_writable(db)) ||
        atomic_load(&db->tender.running) || changes != CHANGES_NONE)
        sdb__worker_repeat(&db->checkpointer,
                           is_filling ? WRITE_AHEAD_MS : db->options.group_interval_ms);
    return SDB_OK;
}

/* What writers will need next, made ahead of them; syncs for GROUP. Failures kill the handle. */
static sdb_status keep_ready(void *context, bool woken)
{
    enum { KEEPER_STEPS = 16 };
    sdb_db *db = context;
    struct wal *wal = atomic_load_explicit(&db->wal, memory_order_acquire);

    (void)woken;
    if (sdb__db_alive(db) != SDB_OK) return SDB_OK;
    /* A wake-up during this round is dropped, so look again before sleeping. */
    for (unsigned step = 0; step < KEEPER_STEPS; step++) {
        /* a full disk is told to the commit that needs it */
        if (wal && sdb__wal_wants_more(wal) && sdb__wal_prepare(wal) == SDB_IO)
            return sdb__background_result(db, SDB_BACKGROUND_LOG, sdb__db_kill(db, SDB_IO));
        if (!sdb__pager_wants_memory(db->pager)) break;
        sdb__pager_prepare_memory(db->pager);
        if (atomic_load(&db->group_waiting)) break;
    }
    return sdb__background_result(db, SDB_BACKGROUND_LOG, sync_group(db));
}

sdb_status sdb__workers_start(sdb_db *db)
{
    unsigned interval_ms = db->options.group_interval_ms;
    const struct worker_job checkpoints = {"sdb-checkpoint", false, interval_ms, make_checkpoint};
    const struct worker_job keeping = {"sdb-keeper", false, interval_ms, keep_ready};
    const sdb_breaker_options twice = {.size = sizeof twice, .calls = 2, .failed_percent = 100,
                                       .probes = 1};

    if (db->readonly || db->is_memory || (db->options.flags & SDB_OPEN_NO_THREADS))
        return SDB_OK;
    if (db->archive && !db->archive_breaker)
        TRY(sdb_breaker_new(db->allocator, &twice, &db->archive_breaker));
    sdb__worker_enable(&db->checkpointer, &checkpoints, db, 0);
    sdb__worker_enable(&db->keeper, &keeping, db, KEEPER_STACK_BYTES);
    db->has_workers = true;
    sdb__erasure_enable_thread(db);
    return SDB_OK;
}

void sdb__workers_stop(sdb_db *db)
{
    atomic_store(&db->closing, true); /* merges end, whoever makes them */
    sdb__worker_stop(&db->erasure.schedule.worker);
    sdb__maintenance_stop(&db->maintenance);
    sdb__reaper_stop(db);             /* it may wake them */
    sdb__lsm_stop(db);
    sdb__worker_stop(&db->keeper);
    sdb__worker_stop(&db->checkpointer);
    /* An outdated engine retires while other threads read this. It makes no more commits. */
    if (db->has_workers && !sdb__share_is_deposed(db)) db->has_workers = false;
}
