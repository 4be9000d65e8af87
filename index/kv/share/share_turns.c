/* SPDX-License-Identifier: Apache-2.0 */
/* share_turns.c: commits that wait for the write lock and for exclusions. See core/turns.h. */
#include <assert.h>
#include <sdb/share.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/share/share_host.h"

enum { TURN_SLICE_MS = 50, TURN_DRAIN_MS = 20, TURN_POLL_MS = 5 };

/* Such a handle becomes a guest before any writer can do anything. */
static bool reads_without_writers(sdb_db *db)
{
    return db->host && db->host->is_reader && !db->host->ignored_token && !db_is_guest(db);
}

static APART sdb_status find_exclusion(sdb_db *db, bool writes)
{
    const _Atomic uint32_t *hint = db->inherited ? NULL : sdb__share_exclusion_hint(db);
    struct flock lock;

    if (!db->inode) return SDB_OK;
    if (hint && !*hint && !writes) return SDB_OK; /* only a reader's exclusion leaves no hint */
    if (!writes && reads_without_writers(db)) return SDB_OK;
    if (db->turns.was_clear && !db->turns.exclusions && !db->readonly && !sdb__share_has_others(db))
        return SDB_OK;
    TRY(sdb__range_lock_find(db, EXCLUSION_BYTE, 1, &lock));
    db->turns.was_clear = lock.l_type == F_UNLCK;
    if (lock.l_type == F_UNLCK || (lock.l_type == F_RDLCK && !writes)) return SDB_OK;
    return FAIL(SDB_BUSY, "database is locked; another connection has %s in exclusive locking mode",
                db->path);
}

sdb_status sdb__exclusion_check(sdb_db *db, bool writes)
{
    const struct board *board = db->host && !db->inherited ? db->host->board : NULL;

    return board && !writes && !board->has_exclusions ? SDB_OK : find_exclusion(db, writes);
}

/* Overlapping turns would hold the lock forever, so new ones sometimes wait for the rest to end. */
static void drain_turns(struct turns *turns)
{
    if (sdb__clock_now_ns() < turns->since_ns + TURN_SLICE_MS * SDB_MS_NS) return;
    for (unsigned ms = 0; turns->count && ms < TURN_DRAIN_MS; ms++) sdb__clock_sleep_ns(SDB_MS_NS);
    turns->since_ns = sdb__clock_now_ns();
}

static sdb_status await_exclusion(sdb_db *db, unsigned timeout_ms)
{
    if (db->turns.exclusions) return SDB_OK;
    for (uint64_t ms = 0;; ms += TURN_POLL_MS) {
        const sdb_status status = sdb__exclusion_check(db, true);

        if (status != SDB_BUSY || ms >= timeout_ms) return status;
        sdb__clock_sleep_ns(TURN_POLL_MS * SDB_MS_NS);
    }
}

int sdb_share_has_lock(sdb_db *db)
{
    return db && !db->inherited && sdb__share_holds_lock(db);
}

/* Whether the handle has the write lock from sdb_share_lock, and not for a turn. */
static bool is_locked_by_caller(sdb_db *db)
{
    bool is_locked;

    (void)pthread_mutex_lock(&db->turns.mutex);
    is_locked = !db->turns.count && sdb__share_holds_lock(db);
    (void)pthread_mutex_unlock(&db->turns.mutex);
    return is_locked;
}

/*
 * Only one thread of a handle queues for the write lock; the others wait for the mutex. A second
 * one in the queue would keep the handle from releasing the lock, and could itself be behind a
 * process that waits for that release.
 */
static sdb_status lock_for_turn(sdb_db *db, uint64_t deadline_ns)
{
    struct turns *turns = &db->turns;
    uint64_t now_ns, left_ms;
    sdb_status status;

    (void)pthread_mutex_lock(&turns->mutex);
    now_ns = sdb__clock_now_ns();
    left_ms = deadline_ns > now_ns ? (deadline_ns - now_ns + SDB_MS_NS - 1) / SDB_MS_NS : 0;
    if (turns->count++ == 0) turns->since_ns = now_ns;
    status = sdb_share_lock(db, (unsigned)left_ms);
    if (status != SDB_OK) turns->count--;
    (void)pthread_mutex_unlock(&turns->mutex);
    return status;
}

sdb_status sdb__turn_begin(sdb_db *db, bool *has_turn)
{
    struct turns *turns = &db->turns;
    unsigned timeout_ms = db->owner_timeout_ms;
    uint64_t deadline_ns;
    sdb_status status;

    if (*has_turn || !(db->options.flags & SDB_OPEN_TAKE_TURNS) || !db->inode ||
        maintenance_in_step(&db->maintenance) || MUTANT(commit_takes_no_turn))
        return SDB_OK;
    TRY(sdb__db_alive(db));
    if (!timeout_ms) timeout_ms = SDB_SHARE_TIMEOUT_MS;
    deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
    if (is_locked_by_caller(db)) return SDB_OK;
    TRY(await_exclusion(db, timeout_ms));
    if (turns->count && sdb__share_has_others(db)) drain_turns(turns);
    TRY(lock_for_turn(db, deadline_ns));
    *has_turn = true;
    status = await_exclusion(db, 0);
    if (status != SDB_OK) sdb__turn_end(db, has_turn);
    return status;
}

void sdb__turn_end(sdb_db *db, bool *has_turn)
{
    if (!*has_turn) return;
    *has_turn = false;
    (void)pthread_mutex_lock(&db->turns.mutex);
    assert(db->turns.count > 0);
    if (--db->turns.count == 0) sdb_share_unlock(db);
    (void)pthread_mutex_unlock(&db->turns.mutex);
}
