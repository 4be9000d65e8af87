/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rwlock.c
 *
 * Idea: a semaphore with PLACES places: who reads takes one, who writes takes them all. Who is
 *   preferred has the lower rank in its queue; who upgrades has the lowest, and takes the others'.
 * Invariants: I1 readers never have all places: so who has the lock and finds none free writes.
 *   I2 one reader at most waits for the places of the others: two would wait for each other.
 * Costs: an atomic exchange to take, and one to give back. Reentrant ones: a search among those
 *   that the thread has.
 * Not here: waiting (semaphore.c).
 */
#include <stdatomic.h>
#include <sdb/lock.h>

#include "engine/base/inline.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/sync/semaphore.h"

enum { PLACES = 1 << 30, RANK_PREFERRED = 1 };

struct sdb_rwlock {
    const sdb_allocator *allocator;
    sdb_semaphore places;
    unsigned reader_rank, writer_rank;
    bool reentrant;
    _Atomic bool upgrading; /* a reader waits for the others to end */
};

/* A reentrant lock that this thread has. */
struct held {
    const sdb_rwlock *lock;
    uint32_t depth;      /* how often it was taken; 0: this one is free */
    uint32_t written_at; /* the depth from which on it is written; 0: it is read */
};

static _Thread_local struct held held[SDB_RWLOCK_HELD_MOST];

sdb_status sdb_rwlock_new(const sdb_allocator *allocator, const sdb_rwlock_options *options,
                          sdb_rwlock **out_lock)
{
    sdb_rwlock_options o = SDB_RWLOCK_OPTIONS_INIT;
    sdb_rwlock *lock;

    if (!out_lock) return FAIL(SDB_INVALID, "sdb_rwlock_new: out_lock is NULL");
    if (options && options->size != sizeof o)
        return FAIL(
            SDB_INVALID,
            "sdb_rwlock_new: options.size is %zu, not %zu: initialize with SDB_RWLOCK_OPTIONS_INIT",
            options->size, sizeof o);
    if (options) o = *options;
    if ((unsigned)o.preference > SDB_PREFER_WRITERS)
        return FAIL(SDB_INVALID, "unknown lock preference %d", (int)o.preference);
    if (!allocator) allocator = &sdb__mem_default;
    lock = sdb__mem_zalloc(allocator, 1, sizeof *lock);
    if (!lock) return SDB_NOMEM;
    lock->allocator = allocator;
    lock->reentrant = o.reentrant != 0;
    lock->reader_rank = o.preference == SDB_PREFER_READERS ? RANK_PREFERRED : RANK_LAST;
    lock->writer_rank = o.preference == SDB_PREFER_WRITERS ? RANK_PREFERRED : RANK_LAST;
    sdb__semaphore_init(&lock->places, PLACES);
    *out_lock = lock;
    return SDB_OK;
}

void sdb_rwlock_free(sdb_rwlock *lock)
{
    if (!lock) return;
    sdb__semaphore_done(&lock->places);
    sdb__mem_free(lock->allocator, lock);
}

static sdb_status too_late(void)
{
    return FAIL(SDB_TIMEOUT, "timed out waiting for the lock");
}

static APART sdb_status take_in_turn(sdb_rwlock *lock, bool writes, uint64_t deadline_ns)
{
    if (!sdb__semaphore_take_in_turn(&lock->places, writes ? PLACES : 1,
                                     writes ? lock->writer_rank : lock->reader_rank, deadline_ns))
        return too_late();
    return SDB_OK;
}

static inline sdb_status take(sdb_rwlock *lock, bool writes, uint64_t deadline_ns)
{
    if (writes ? !semaphore_take_all(&lock->places, PLACES)
               : !semaphore_take_at_once(&lock->places, 1))
        return take_in_turn(lock, writes, deadline_ns);
    return SDB_OK;
}

static sdb_status upgrade(sdb_rwlock *lock, uint64_t deadline_ns)
{
    int has_all;

    if (atomic_exchange(&lock->upgrading, true) && !MUTANT(two_upgrade))
        return FAIL(SDB_CONFLICT, "upgrading the lock would deadlock with another reader's "
                                  "upgrade: release the lock and try again");
    has_all = semaphore_take_at_once(&lock->places, PLACES - 1) ||
              sdb__semaphore_take_in_turn(&lock->places, PLACES - 1, RANK_FIRST, deadline_ns);
    atomic_store(&lock->upgrading, false);
    return has_all ? SDB_OK : too_late();
}

static void downgrade(sdb_rwlock *lock)
{
    semaphore_give(&lock->places, PLACES - 1);
}

static inline void give_back(sdb_rwlock *lock)
{
    if (atomic_load_explicit(&lock->places.state, memory_order_relaxed) < ONE) /* I1 */
        semaphore_give(&lock->places, PLACES);
    else
        semaphore_give(&lock->places, 1);
}

/* ---- reentrant ones ----------------------------------------------------------------------- */

/* What this thread has of a lock, or a free place for it; NULL: there is none. */
static struct held *held_of(const sdb_rwlock *lock)
{
    struct held *free_one = NULL;

    for (unsigned i = 0; i < SDB_RWLOCK_HELD_MOST; i++) {
        if (held[i].depth && held[i].lock == lock) return &held[i];
        if (!held[i].depth) free_one = &held[i];
    }
    return free_one;
}

static APART sdb_status take_again(sdb_rwlock *lock, bool writes, uint64_t deadline_ns)
{
    struct held *h = held_of(lock);
    bool turns = writes && h && !h->written_at;

    if (!h)
        return FAIL(SDB_LIMIT, "this thread already holds the maximum of %d reentrant locks",
                    SDB_RWLOCK_HELD_MOST);
    if (!h->depth)
        TRY(take(lock, writes, deadline_ns));
    else if (turns)
        TRY(upgrade(lock, deadline_ns));
    h->lock = lock;
    h->depth++;
    if (turns) h->written_at = h->depth;
    return SDB_OK;
}

static APART void give_back_again(sdb_rwlock *lock)
{
    struct held *h = held_of(lock);

    if (--h->depth == 0) {
        h->written_at = 0;
        give_back(lock);
    } else if (h->depth < h->written_at) {
        h->written_at = 0;
        downgrade(lock);
    }
}

/* ---- either ------------------------------------------------------------------------------- */

sdb_status sdb_rwlock_read(sdb_rwlock *lock, uint64_t deadline_ns)
{
    if (SELDOM(lock->reentrant)) return take_again(lock, false, deadline_ns);
    return take(lock, false, deadline_ns);
}

sdb_status sdb_rwlock_write(sdb_rwlock *lock, uint64_t deadline_ns)
{
    if (SELDOM(lock->reentrant)) return take_again(lock, true, deadline_ns);
    return take(lock, true, deadline_ns);
}

void sdb_rwlock_end(sdb_rwlock *lock)
{
    if (SELDOM(lock->reentrant))
        give_back_again(lock);
    else
        give_back(lock);
}

sdb_status sdb_rwlock_upgrade(sdb_rwlock *lock, uint64_t deadline_ns)
{
    struct held *h = lock->reentrant ? held_of(lock) : NULL;

    if (h && h->written_at) return SDB_OK;
    TRY(upgrade(lock, deadline_ns));
    if (h) h->written_at = h->depth;
    return SDB_OK;
}

void sdb_rwlock_downgrade(sdb_rwlock *lock)
{
    struct held *h = lock->reentrant ? held_of(lock) : NULL;

    if (h) h->written_at = 0;
    downgrade(lock);
}
