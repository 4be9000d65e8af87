/* SPDX-License-Identifier: Apache-2.0 */
/*
 * snapshot.c: who reads which past, and which commits must leave a trace for them.
 *
 * Idea: a snapshot is the number of the newest commit that was whole when it opened. A commit that
 * is applied while older snapshots are open leaves versions. When none is open it need not,
 * provided that none opens before it is whole: a snapshot that comes in between waits, for as long
 * as it takes to apply QUIET_MOST operations; a larger commit leaves versions anyway, and drops
 * them when it is whole. That costs it a third of its time, for nothing as long as one thread does
 * all: so it begins with the second one, which may wait once for a commit that began before it.
 * Invariants: I1 the list is in order of commits: snapshots open at `visible`, which only grows. I2
 *   while a commit is being applied, every open snapshot is older than it, and it leaves versions
 *   unless there is none. I3 a reader counts its snapshot before it tests `quiet`, and a commit
 *   sets `quiet` before it counts the snapshots, so at least one sees the other (all four steps are
 *   sequentially consistent).
 * A snapshot has one time, at which values expire for it: that of its opening. What has expired for
 * all that are open may be removed without leaving versions.
 * A read without a snapshot takes the newest visible state: versions tell it what a commit that is
 * being applied has replaced; one that leaves none it waits for, if it may have changed the key,
 * which takes a moment.
 * Costs: one short lock to open, one to close; a commit locks nothing here unless there are
 * snapshots or versions. Not here: the versions (versions.c).
 */
#include <assert.h>
#include <sched.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"

enum { SPINS = 64, YIELDS = 4096, PAUSE_NS = 50000 };

void sdb__snapshot_open_locked(sdb_db *db, struct snapshot *snapshot)
{
    assert(!db->oldest == !db->newest);
    atomic_fetch_add(&db->snapshot_count, 1); /* I3 */
    while (atomic_load(&db->quiet)) (void)pthread_cond_wait(&db->snapshot_cond, &db->snapshot_lock);
    *snapshot = (struct snapshot){.before = db->newest, .commit = sdb__snapshot_visible(db)};
    if (atomic_load_explicit(&db->expiring, memory_order_relaxed)) {
        snapshot->now_ms = sdb__expiry_now_ms(&db->expiry);
        snapshot->commit = sdb__snapshot_visible(db); /* with each renewal up to that time */
        if (snapshot->now_ms < db->reap_ms) snapshot->now_ms = db->reap_ms; /* set back */
    }
    if (db->newest)
        db->newest->after = snapshot;
    else
        db->oldest = snapshot;
    db->newest = snapshot;
}

void sdb__snapshot_copy(sdb_db *db, struct snapshot *from, struct snapshot *to)
{
    uint64_t limit;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    limit = sdb__snapshot_close_locked(db, to);
    assert((from->before ? from->before->after : db->oldest) == from);
    atomic_fetch_add(&db->snapshot_count, 1); /* no commit is quiet while `from` is open */
    *to = *from;
    to->before = from;
    if (from->after)
        from->after->before = to;
    else
        db->newest = to;
    from->after = to;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    sdb__versions_prune(&db->versions, limit);
}

bool sdb__snapshot_open_at(sdb_db *db, struct snapshot *snapshot, bool has_versions)
{
    struct snapshot *before;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (before = db->newest; before && before->commit > snapshot->commit;) before = before->before;
    has_versions = has_versions || (before && before->commit == snapshot->commit);
    if (has_versions) {
        struct snapshot **link = before ? &before->after : &db->oldest;

        atomic_fetch_add(&db->snapshot_count, 1);
        snapshot->before = before;
        snapshot->after = *link;
        *(*link ? &(*link)->before : &db->newest) = snapshot;
        *link = snapshot;
    }
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return has_versions;
}

void sdb__snapshot_open(sdb_db *db, struct snapshot *snapshot)
{
    (void)pthread_mutex_lock(&db->snapshot_lock);
    sdb__snapshot_open_locked(db, snapshot);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

/* The commit up to which no snapshot needs versions. Under snapshot_lock. */
static uint64_t prune_limit(const sdb_db *db)
{
    return db->oldest ? db->oldest->commit : db->visible;
}

uint64_t sdb__snapshot_close_locked(sdb_db *db, const struct snapshot *snapshot)
{
    assert((snapshot->before ? snapshot->before->after : db->oldest) == snapshot); /* it is open */
    assert((snapshot->after ? snapshot->after->before : db->newest) == snapshot);
    assert(db->snapshot_count > 0);
    if (snapshot->before)
        snapshot->before->after = snapshot->after;
    else
        db->oldest = snapshot->after;
    if (snapshot->after)
        snapshot->after->before = snapshot->before;
    else
        db->newest = snapshot->before;
    atomic_fetch_sub(&db->snapshot_count, 1);
    return prune_limit(db);
}

void sdb__snapshot_close(sdb_db *db, struct snapshot *snapshot)
{
    uint64_t limit;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    limit = sdb__snapshot_close_locked(db, snapshot);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    sdb__versions_prune(&db->versions, limit);
}

/*
 * A snapshot without a time saw no value with an expiry; what replaced what it saw left versions,
 * whatever becomes of the replacement.
 */
uint64_t sdb__snapshot_reap_begin(sdb_db *db, uint64_t now_ms)
{
    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (const struct snapshot *s = db->oldest; s; s = s->after)
        if (s->now_ms && s->now_ms < now_ms && !MUTANT(reaper_ignores_snapshots))
            now_ms = s->now_ms;
    db->reap_ms = now_ms;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return now_ms;
}

void sdb__snapshot_reap_end(sdb_db *db)
{
    (void)pthread_mutex_lock(&db->snapshot_lock);
    db->reap_ms = 0;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

/* Lets those go on who wait to open a snapshot. They have been counted. */
static void end_quiet(sdb_db *db)
{
    atomic_store(&db->quiet, false);
    if (atomic_load(&db->snapshot_count) == 0) return;
    (void)pthread_mutex_lock(&db->snapshot_lock);
    (void)pthread_cond_broadcast(&db->snapshot_cond);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
}

bool sdb__snapshot_apply(sdb_db *db, bool expects_readers, uint64_t keys)
{
    assert(!db->quiet); /* the previous commit has been published, even if it failed */
    /* Whoever sees a leaf that the commit has changed sees these: its latch was let go after. */
    atomic_store_explicit(&db->applying_keys, keys, memory_order_release);
    atomic_store_explicit(&db->applying, db->last_commit + 1, memory_order_release);
    if (expects_readers) return true;
    atomic_store(&db->quiet, true); /* I3 */
    if (atomic_load(&db->snapshot_count) == 0 || MUTANT(quiet_despite_snapshots)) return false;
    end_quiet(db);
    return true;
}

void sdb__snapshot_publish(sdb_db *db, uint64_t commit)
{
    assert(commit == db->last_commit && commit >= db->visible); /* I1 */
    atomic_store_explicit(&db->is_showing, db->host != NULL, memory_order_relaxed);
    atomic_store_explicit(&db->visible, commit, memory_order_release);
    if (db->host) sdb__host_show(db, commit);
    atomic_store_explicit(&db->is_showing, false, memory_order_release);
    if (atomic_load_explicit(&db->quiet, memory_order_relaxed)) end_quiet(db);
    if (atomic_load_explicit(&db->versions.count, memory_order_acquire))
        sdb__versions_prune(&db->versions, sdb__snapshot_oldest(db));
}

/* A process that reads past this one while it is stopped must see what was seen here. */
uint64_t sdb__snapshot_visible(const sdb_db *db)
{
    const uint64_t commit = atomic_load_explicit(&db->visible, memory_order_acquire);

    if (atomic_load_explicit(&db->is_showing, memory_order_acquire)) sdb__host_show(db, commit);
    return commit;
}

/*
 * Made of both ends of a key, for each commit makes one; no more than a wait depends on it. Three
 * bits of 64: a commit of one key is taken for another's once in ten thousand times.
 */
uint64_t sdb__snapshot_key(uint32_t keyspace, struct bytes key)
{
    uint64_t mixed = keyspace;

    if (key.size >= 8)
        mixed += get_u64(key.data) * 31 + get_u64(key.data + key.size - 8);
    else
        for (size_t i = 0; i < key.size; i++) mixed = mixed * 31 + key.data[i];
    mixed *= UINT64_C(0x9e3779b97f4a7c15);
    return UINT64_C(1) << (mixed >> 58) | UINT64_C(1) << (mixed >> 52 & 63) |
           UINT64_C(1) << (mixed >> 46 & 63);
}

/*
 * Whether `commit`, the one that is applied last, can have changed one of `keys` and is not visible
 * yet. The keys may already be the next commit's: then this one is visible, and either answer is
 * right.
 */
static bool is_pending(const sdb_db *db, uint64_t commit, uint64_t keys)
{
    if (atomic_load_explicit(&db->visible, memory_order_acquire) >= commit) return false;
    if ((atomic_load_explicit(&db->applying_keys, memory_order_acquire) & keys) != keys ||
        MUTANT(pending_keys_forgotten))
        return false;
    return atomic_load_explicit(&db->quiet, memory_order_acquire);
}

void sdb__snapshot_await(sdb_db *db, uint32_t keyspace, struct bytes key)
{
    uint64_t applying = atomic_load_explicit(&db->applying, memory_order_acquire), keys;

    if (atomic_load_explicit(&db->visible, memory_order_acquire) >= applying) return;
    keys = sdb__snapshot_key(keyspace, key);
    for (unsigned round = 0; is_pending(db, applying, keys); round++) {
        if (round == SPINS) db_expect_readers(db);
        if (round >= YIELDS)
            sdb__clock_sleep_ns(PAUSE_NS); /* for deleted ranges, or what was spilled */
        else if (round >= SPINS)
            (void)sched_yield();
    }
}

bool sdb__snapshot_between(sdb_db *db, uint64_t from, uint64_t to)
{
    bool found = false;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (const struct snapshot *s = db->oldest; s && !found && s->commit < to; s = s->after)
        found = s->commit >= from;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return found;
}

uint64_t sdb__snapshot_floor_ms(sdb_db *db)
{
    uint64_t now_ms = sdb__expiry_now_ms(&db->expiry);

    (void)pthread_mutex_lock(&db->snapshot_lock);
    for (const struct snapshot *s = db->oldest; s; s = s->after)
        if (s->now_ms && s->now_ms < now_ms) now_ms = s->now_ms;
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return now_ms;
}

uint64_t sdb__snapshot_oldest(sdb_db *db)
{
    uint64_t oldest;

    (void)pthread_mutex_lock(&db->snapshot_lock);
    oldest = prune_limit(db);
    (void)pthread_mutex_unlock(&db->snapshot_lock);
    return oldest;
}
