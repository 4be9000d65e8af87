/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure_schedule.c: decides when an automatic erasure runs.
 *
 * One is due if a commit has followed the last erasure, and that ended INTERVAL_MS or LOG_BYTES of
 * log ago. It also waits for REST_FACTOR times the duration of the last one, which bounds its share
 * of the machine where every erasure is expensive.
 *
 * A thread runs it, or without threads the end of a transaction. A guest has a schedule too, while
 * it has users and open models, because its owner may be a program that cannot open those.
 * The thread of a guest also looks for an owner that has died before its erasure.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/no_log.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/takeover.h"

#define INTERVAL_MS TUNABLE("erasure_interval_ms", 5000, 20)
#define LOG_BYTES TUNABLE("erasure_log_bytes", 64 << 20, 4096)
enum { REST_FACTOR = 10, POLL_MS = 100, WATCHES_PER_INTERVAL = 5 };

void sdb__erasure_schedule_init(struct erasure_schedule *schedule)
{
    (void)pthread_mutex_init(&schedule->lock, NULL);
    sdb__worker_init(&schedule->worker);
}

void sdb__erasure_schedule_done(struct erasure_schedule *schedule)
{
    sdb__worker_done(&schedule->worker);
    (void)pthread_mutex_destroy(&schedule->lock);
}

static uint64_t log_end(sdb_db *db)
{
    return !db->guest && db_has_begun_commits(db) ? db_log_end(db) : 0;
}

void sdb__erasure_restart_clock(sdb_db *db, uint64_t duration_ns)
{
    struct erasure_schedule *s = &db->erasure.schedule;

    s->duration_ns = duration_ns;
    s->ended_ns = sdb__clock_now_ns();
    s->lsn = log_end(db);
}

/* Returns 0 if an erasure is due now. */
static uint64_t wait_ns(sdb_db *db)
{
    const struct erasure_schedule *s = &db->erasure.schedule;
    const uint64_t lsn = s->lsn, end = log_end(db), rest_ns = s->duration_ns * REST_FACTOR;
    const uint64_t first = lsn || !end ? lsn : db->log_first; /* there was no log then */
    const uint64_t interval_ns =
        end > first && end - first >= (uint64_t)LOG_BYTES ? 0 : (uint64_t)INTERVAL_MS * SDB_MS_NS;
    const uint64_t ended_ns = s->ended_ns, passed_ns = sdb__clock_now_ns() - ended_ns;
    const uint64_t pause_ns = rest_ns > interval_ns ? rest_ns : interval_ns;

    return passed_ns < pause_ns ? pause_ns - passed_ns : 0;
}

static bool is_due(sdb_db *db)
{
    const struct erasure_schedule *s = &db->erasure.schedule;

    return s->has_work && !s->running && wait_ns(db) == 0 && !MUTANT(erasure_is_never_due);
}

static void erase_if_due(sdb_db *db)
{
    struct erasure_schedule *s = &db->erasure.schedule;

    if (!is_due(db) || pthread_mutex_trylock(&s->lock) != 0) return;
    if (is_due(db) && !atomic_load(&db->dead) && (db->guest || !atomic_load(&db->closing))) {
        sdb__status_aside_begin();
        const sdb_status status = sdb__erasure_run_automatic(db);

        if (!db->guest && !atomic_load(&db->closing) && !sdb__share_is_deposed(db))
            (void)sdb__background_result(db, SDB_BACKGROUND_CHECKPOINT, status);
        sdb__status_aside_end();
    }
    (void)pthread_mutex_unlock(&s->lock);
}

bool sdb__erasure_is_owed(sdb_db *db)
{
    struct superblock_pair pair;
    sdb_status status;

    ASIDE(status = sdb__superblock_look(db->io, db->file, &pair));
    return status == SDB_OK && pair.slot[pair.newest].owes_erasure;
}

/* Returns whether the guest must look again. Its erasure then takes the file over. */
static bool look_for_dead_owner(sdb_db *db)
{
    if (!sdb__guest_has_owner(db) && sdb__erasure_is_owed(db) && !MUTANT(idle_guest_leaves_erasure))
        db->erasure.schedule.has_work = true;
    return db->erasure.users || sdb__erasure_is_owed(db);
}

static sdb_status run_erasure_round(void *context, bool woken)
{
    sdb_db *db = context;
    struct erasure_schedule *s = &db->erasure.schedule;

    (void)woken;
    if (atomic_load(&db->dead) || (!db->guest && sdb__share_is_deposed(db))) return SDB_OK;
    const bool is_watching = db->guest && look_for_dead_owner(db);

    erase_if_due(db);
    if (s->has_work) {
        const uint64_t left_ms = wait_ns(db) / SDB_MS_NS;

        sdb__worker_repeat(&s->worker, left_ms ? left_ms : POLL_MS);
    } else if (is_watching) {
        sdb__worker_repeat(&s->worker, (uint64_t)INTERVAL_MS / WATCHES_PER_INTERVAL);
    }
    return SDB_OK;
}

void sdb__erasure_enable_thread(sdb_db *db)
{
    /* Normal priority, because commits wait for its locks. */
    static const struct worker_job job = {"sdb-eraser", false, POLL_MS, run_erasure_round};
    struct erasure_schedule *s = &db->erasure.schedule;

    sdb__worker_enable(&s->worker, &job, db, 0);
    if (s->has_work) (void)sdb__worker_arm(&s->worker);
}

void sdb__erasure_schedule(sdb_db *db)
{
    struct erasure_schedule *s = &db->erasure.schedule;

    /* A step deletes nothing that the commit before it has not scheduled an erasure for. */
    if (!s->is_automatic || maintenance_in_step(&db->maintenance)) return;
    s->has_work = true;
    if (db->has_workers) (void)sdb__worker_arm(&s->worker);
}

void sdb__erasure_watch_owner(sdb_db *db)
{
    assert(db->guest);
    if (db->readonly || (db->options.flags & SDB_OPEN_NO_THREADS) ||
        !(db->erasure.users || sdb__erasure_is_owed(db)))
        return;
    sdb__erasure_enable_thread(db);
    (void)sdb__worker_arm(&db->erasure.schedule.worker);
}

void sdb__erasure_after_guest_commit(sdb_db *db)
{
    if (!db->erasure.users || maintenance_in_step(&db->maintenance)) return;
    if (db->maintenance.attachments) db->erasure.schedule.has_work = true;
    if (db->erasure.schedule.has_work || !db->erasure.schedule.worker.running)
        sdb__erasure_watch_owner(db);
}

void sdb__erasure_run_if_due(sdb_db *db, bool has_written)
{
    struct erasure_schedule *s = &db->erasure.schedule;

    if (s->worker.running || sdb__worker_is_engine_thread() ||
        maintenance_in_step(&db->maintenance))
        return;
    /* A reader may be running inside another transaction of its thread. */
    if (!has_written && atomic_load(&db->transaction_count) > 1) return;
    if (db->guest || !db->has_workers || !sdb__worker_arm(&s->worker)) erase_if_due(db);
}
