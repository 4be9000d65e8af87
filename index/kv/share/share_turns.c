/* SPDX-License-Identifier: Apache-2.0 */
/* share_turns.c: commits that wait for the write lock and for exclusions. See core/turns.h. */
#include <assert.h>
#include <sdb/share.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "index/kv/core/lock_wait.h"
#include "index/kv/core/range_lock.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/core/wait_observer.h"
#include "index/kv/share/share_host.h"

enum { TURN_SLICE_MS = 50, TURN_DRAIN_MS = 20, TURN_POLL_MS = 5 };
/* Set in turns.count while one of the threads that it counts is queuing for the write lock. */
enum { TURN_QUEUING = 1 << 30 };

/* Such a handle becomes a guest before any writer can do anything. */
static bool reads_without_writers(sdb_db *db)
{
    return db->host && db->host->is_reader && !db->host->ignored_token && !db_reads_as_guest(db);
}

static APART sdb_status find_exclusion(sdb_db *db, bool writes)
{
    const _Atomic uint32_t *hint = db->inherited ? NULL : sdb__share_exclusion_hint(db);
    struct flock lock;

    if (!db->inode) return SDB_OK;
    if (hint && !*hint && !writes) return SDB_OK; /* only a reader's exclusion leaves no hint */
    if (!writes && reads_without_writers(db)) return SDB_OK;
    if (writes && !db->inherited) sdb__share_end_laziness(db); /* so that was_clear stays true */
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
static sdb_status drain_turns(struct turns *turns)
{
    if (sdb__clock_now_ns() < turns->since_ns + TURN_SLICE_MS * SDB_MS_NS) return SDB_OK;
    for (unsigned ms = 0; turns->count && ms < TURN_DRAIN_MS; ms++) {
        TRY(sdb__wait_check());
        sdb__clock_sleep_ns(SDB_MS_NS);
    }
    turns->since_ns = sdb__clock_now_ns();
    return SDB_OK;
}

static sdb_status await_exclusion(sdb_db *db, unsigned timeout_ms)
{
    if (db->turns.exclusions) return SDB_OK;
    for (uint64_t ms = 0;; ms += TURN_POLL_MS) {
        const sdb_status status = sdb__exclusion_check(db, true);

        if (status != SDB_BUSY || ms >= timeout_ms) return status;
        TRY(sdb__wait_check());
        sdb__clock_sleep_ns(TURN_POLL_MS * SDB_MS_NS);
    }
}

static unsigned ms_between(uint64_t now_ns, uint64_t deadline_ns)
{
    return deadline_ns > now_ns ? (unsigned)((deadline_ns - now_ns - 1) / SDB_MS_NS + 1) : 0;
}

/* *out_member is NULL if the handle needs no write lock. */
static sdb_status find_locking_member(sdb_db *db, const struct member **out_member)
{
    TRY(sdb__db_alive(db));
    if (db->readonly || (db->options.flags & SDB_OPEN_READONLY))
        return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    TRY(sdb__share_need_board(db));
    *out_member = sdb__writing_member(db);
    return SDB_OK;
}

static sdb_status take_write_lock(sdb_db *db, unsigned timeout_ms)
{
    const struct member *member = NULL;

    TRY(find_locking_member(db, &member));
    return member ? sdb__write_lock_take(member, timeout_ms) : SDB_OK;
}

static bool meets_long_turn(const sdb_db *db)
{
    const struct member *member = sdb__writing_member(db);

    return member && others_have_long_turns(member) && !MUTANT(write_lock_ignores_long_turn);
}

/* It waits for long turns without the lock, which other commits need. */
static APART sdb_status wait_for_write_lock(sdb_db *db, unsigned timeout_ms)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;

    TRY(take_write_lock(db, timeout_ms));
    while (meets_long_turn(db)) {
        const struct member *member = sdb__writing_member(db);

        (void)pthread_mutex_lock(&db->turns.mutex);
        if (!db->turns.count) sdb_share_unlock(db);
        (void)pthread_mutex_unlock(&db->turns.mutex);
        TRY(sdb__long_turns_await(member, deadline_ns));
        TRY(take_write_lock(db, ms_between(sdb__clock_now_ns(), deadline_ns)));
        member->board->lock.awaited_ns = 0;
    }
    return SDB_OK;
}

/* A holder of priority in this handle may be waiting for a lock that the caller has. */
static bool meets_priority(const struct member *member)
{
    const uint64_t holder = member->board->lock.priority.member;

    return holder && holder != member->id && !write_lock_hold(member->board, member->id);
}

static sdb_status check_deadline(void *deadline_ns)
{
    return sdb__clock_now_ns() < *(const uint64_t *)deadline_ns ? SDB_OK : SDB_END;
}

/* At the timeout the caller still takes the lock, so that priority causes no SDB_BUSY. */
static APART sdb_status give_way_to_priority(sdb_db *db, unsigned timeout_ms)
{
    uint64_t deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
    const sdb_status status =
        sdb__priority_await_before_lock(db, (struct priority_watch){check_deadline, &deadline_ns});

    return status == SDB_END ? SDB_OK : status;
}

void sdb__lock_wait_begin(sdb_db *db, struct expiry_hold *hold)
{
    if (!db->inherited) sdb__expiry_lock_wait_begin(&db->expiry, hold);
}

void sdb__lock_wait_end(sdb_db *db, struct expiry_hold *hold, bool is_refused)
{
    sdb__expiry_lock_wait_end(&db->expiry, hold, is_refused);
}

/* This thread has asked for a write lock since it last released one. */
static _Thread_local bool is_locker;

sdb_status sdb__share_lock_at_once(sdb_db *db, unsigned timeout_ms)
{
    const struct member *member;

    TRY(sdb__db_alive(db));
    sdb__share_end_laziness(db);
    is_locker = true;
    member = db->readonly ? NULL : sdb__writing_member(db);
    if (member && sdb__write_lock_try(member) && !others_have_long_turns(member)) return SDB_OK;
    struct expiry_hold hold = {0};

    if (timeout_ms) sdb__lock_wait_begin(db, &hold);
    const sdb_status status = wait_for_write_lock(db, timeout_ms);

    sdb__lock_wait_end(db, &hold, status == SDB_BUSY);
    return status;
}

sdb_status sdb_share_lock(sdb_db *db, unsigned timeout_ms)
{
    const struct member *member;

    if (!db) return FAIL(SDB_INVALID, "sdb_share_lock: db is NULL");
    TRY(sdb__db_alive(db));
    sdb__share_end_laziness(db);
    member = db->readonly ? NULL : sdb__writing_member(db);
    struct expiry_hold hold = {0};
    sdb_status status = SDB_OK;

    if (member && timeout_ms && meets_priority(member)) {
        sdb__lock_wait_begin(db, &hold);
        status = give_way_to_priority(db, timeout_ms);
    }
    if (status == SDB_OK) status = sdb__share_lock_at_once(db, timeout_ms);
    sdb__lock_wait_end(db, &hold, status == SDB_BUSY);
    return status;
}

void sdb_share_unlock(sdb_db *db)
{
    const struct member *member = db && !db->inherited ? sdb__writing_member(db) : NULL;

    is_locker = false;
    if (member) sdb__write_lock_release(member->board, member->id);
}

static _Thread_local bool commits_keep_lock;

void sdb__share_set_keeps_lock(bool keeps)
{
    commits_keep_lock = keeps;
}

bool sdb__share_keeps_lock(void)
{
    return commits_keep_lock;
}

int sdb_share_has_lock(sdb_db *db)
{
    return db && !db->inherited && sdb__share_holds_lock(db);
}

bool sdb__share_is_locked_by_caller(sdb_db *db)
{
    bool is_locked;

    if (!db->inode || db->inherited) return false;
    (void)pthread_mutex_lock(&db->turns.mutex);
    is_locked = !db->turns.count && sdb__share_holds_lock(db);
    (void)pthread_mutex_unlock(&db->turns.mutex);
    return is_locked;
}

bool sdb__share_is_locked_by_thread(sdb_db *db)
{
    return is_locker && sdb__share_is_locked_by_caller(db);
}

/*
 * Only one thread of a handle queues for the write lock; the others wait here. A second one in the
 * queue would keep the handle from releasing the lock, and could itself be behind a process that
 * waits for that release. On success the caller holds the mutex.
 */
static sdb_status await_queuing_thread(sdb_db *db, uint64_t deadline_ns)
{
    struct turns *turns = &db->turns;

    for (;;) {
        (void)pthread_mutex_lock(&turns->mutex);
        const unsigned count = turns->count;

        if (!(count & TURN_QUEUING)) return SDB_OK;
        (void)pthread_mutex_unlock(&turns->mutex);
        TRY(sdb__wait_check());
        const uint64_t now_ns = sdb__clock_now_ns();
        const uint64_t wake_ns = now_ns + sdb__wait_slice_ns(TURN_SLICE_MS * SDB_MS_NS);

        if (now_ns >= deadline_ns)
            return FAIL(SDB_BUSY, "another handle holds the write lock of %s", db->path);
        (void)sdb__futex_wait(&turns->count, count, wake_ns < deadline_ns ? wake_ns : deadline_ns);
    }
}

/* Releases the mutex while it waits. */
static APART sdb_status queue_for_turn(struct turns *turns, const struct member *member,
                                       unsigned timeout_ms)
{
    assert(turns->count > 0 && turns->count < TURN_QUEUING);
    turns->count += TURN_QUEUING;
    (void)pthread_mutex_unlock(&turns->mutex);
    const sdb_status status = sdb__write_lock_take(member, timeout_ms);

    (void)pthread_mutex_lock(&turns->mutex);
    turns->count -= TURN_QUEUING;
    sdb__futex_wake(&turns->count, FUTEX_ALL);
    /* Another thread may have taken the lock since, and left its release to this turn. */
    if (status != SDB_OK && turns->count == 1) sdb__write_lock_release(member->board, member->id);
    return status;
}

/* `deadline_ns` is 0 if the handle has the lock already, so that the call must not time out. */
static sdb_status lock_for_turn(sdb_db *db, uint64_t deadline_ns)
{
    struct turns *turns = &db->turns;
    const struct member *member = NULL;
    uint64_t now_ns;
    sdb_status status;

    TRY(await_queuing_thread(db, deadline_ns ? deadline_ns : FUTEX_FOREVER));
    now_ns = sdb__clock_now_ns();
    if (turns->count++ == 0) turns->since_ns = now_ns;
    status = find_locking_member(db, &member);
    if (member && !sdb__write_lock_try(member))
        status = queue_for_turn(turns, member, ms_between(now_ns, deadline_ns));
    if (status != SDB_OK) turns->count--;
    (void)pthread_mutex_unlock(&turns->mutex);
    return status;
}

static sdb_status await_turn(sdb_db *db, bool is_for_commit, bool *has_turn)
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
    if (sdb__share_is_locked_by_caller(db)) return SDB_OK;
    TRY(await_exclusion(db, timeout_ms));
    if (turns->count && sdb__share_has_others(db)) TRY(drain_turns(turns));
    for (;;) {
        TRY(lock_for_turn(db, deadline_ns));
        *has_turn = true;
        if (is_for_commit || !meets_long_turn(db)) break;
        sdb__turn_end(db, has_turn);
        TRY(sdb__long_turns_await(sdb__writing_member(db), deadline_ns));
    }
    status = await_exclusion(db, 0);
    if (status != SDB_OK) sdb__turn_end(db, has_turn);
    return status;
}

static _Thread_local uint64_t turn_timeouts;

uint64_t sdb__turn_timeouts(void)
{
    return turn_timeouts;
}

static sdb_status begin_turn(sdb_db *db, bool is_for_commit, bool *has_turn)
{
    const sdb_status status = await_turn(db, is_for_commit, has_turn);

    if (status == SDB_BUSY) turn_timeouts++;
    return status;
}

sdb_status sdb__turn_begin(sdb_db *db, bool *has_turn)
{
    return begin_turn(db, false, has_turn);
}

sdb_status sdb__turn_begin_commit(sdb_db *db, bool *has_turn)
{
    return begin_turn(db, true, has_turn);
}

/* No commit releases the lock beside a long turn of its handle, so the end of a turn has to. */
static bool must_release_for_caller(const sdb_txn *txn)
{
    sdb_db *db = txn->db;

    return db->turns.long_count && !db->inherited && txn->has_snapshot && !commits_keep_lock &&
           !maintenance_in_step(&db->maintenance) && sdb__share_is_locked_by_caller(db);
}

sdb_status sdb__turn_begin_txn(sdb_txn *txn)
{
    const struct write_set *w = &txn->writes;
    const struct member *member;
    sdb_db *db = txn->db;

    if (txn->has_turn) return SDB_OK; /* for a DDL lock, which would make other commits fail */
    if (must_release_for_caller(txn)) {
        TRY(lock_for_turn(db, 0));
        txn->has_turn = true;
        return SDB_OK;
    }
    const sdb_status status = begin_turn(db, true, &txn->has_turn);

    if (status == SDB_BUSY && txn->expiry.renewed_ms)
        sdb__expiry_await_retry(&db->expiry, txn->expiry.renewed_ms - 1);
    TRY(status);
    if (!txn->has_turn || (w->count < LARGE_COMMIT_OPS && !w->range_ops)) return SDB_OK;
    member = sdb__writing_member(db);
    if (!member || !sdb__long_turn_add(member)) return SDB_OK;
    db->turns.long_count++;
    sdb__turn_end(db, &txn->has_turn);
    txn->has_turn = txn->is_turn_long = true;
    return SDB_OK;
}

void sdb__turn_end_txn(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    if (!txn->is_turn_long) {
        sdb__turn_end(db, &txn->has_turn);
        return;
    }
    assert(db->turns.long_count > 0);
    txn->has_turn = txn->is_turn_long = false;
    sdb__long_turn_remove(sdb__writing_member(db));
    db->turns.long_count--;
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

/* ---- for core/priority.h ------------------------------------------------------------------ */

struct priority *sdb__share_priority(const sdb_db *db)
{
    const struct member *member = db->inherited ? NULL : sdb__writing_member(db);

    return member ? &member->board->lock.priority : NULL;
}

uint64_t sdb__share_member_id(const sdb_db *db)
{
    const struct member *member = sdb__writing_member(db);

    return member ? member->id : 0;
}

bool sdb__share_member_is_alive(const sdb_db *db, uint64_t id)
{
    const struct member *member = sdb__writing_member(db);

    return !member || !id || id == member->id ||
           sdb__file_lock_conflicts(member->fd, F_WRLCK, LOCKS_ALIVE, id);
}

bool sdb__share_lock_is_in_use(const sdb_db *db)
{
    const struct member *member = sdb__writing_member(db);

    if (!member) return false;
    const uint64_t holder = member->board->lock.holder % LOCK_NUMBERS;

    return (holder && sdb__share_member_is_alive(db, holder)) || member->board->lock.is_wanted ||
           db->turns.long_count || others_have_long_turns(member);
}
