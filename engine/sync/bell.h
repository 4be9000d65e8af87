/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bell.h: waiting until something that others change, without a lock, has become true.
 *
 *     who waits                              who changes something
 *       heard = bell_listen(bell);             change it
 *       if (it is not true yet)                bell_ring(bell, 1);
 *           bell_wait(bell, heard, deadline);
 *       bell_leave(bell);
 *       look again
 *
 * Nothing is lost, if the change and the look at it are atomic and of the default order: either the
 * one who waits sees the change, or the one who rings sees that he listens. Ringing where nobody
 * listens costs a load; so it does where all have been *roused*, and have not run since. Those are
 * never counted too high: whoever leaves counts as one of them, though he may have left unroused.
 */
#ifndef SDB_ENGINE_SYNC_BELL_H
#define SDB_ENGINE_SYNC_BELL_H

#include "engine/base/mutant.h"
#include "engine/platform/futex.h"

struct bell {
    futex rings;
    _Atomic uint64_t listeners; /* 1 for each, or BELL_ROUSED */
};

#define BELL_ROUSED (UINT64_C(1) << 32)

static inline uint32_t bell_listen(struct bell *bell)
{
    uint32_t heard = atomic_load(&bell->rings);

    atomic_fetch_add(&bell->listeners, 1); /* before what is waited for is looked at */
    return heard;
}

/* False: the deadline has come. Otherwise it has rung, or may have. */
static inline bool bell_wait(struct bell *bell, uint32_t heard, uint64_t deadline_ns)
{
    return sdb__futex_wait(&bell->rings, heard, deadline_ns);
}

static inline void bell_leave(struct bell *bell)
{
    uint64_t was = atomic_load(&bell->listeners);

    while (!atomic_compare_exchange_weak(&bell->listeners, &was,
                                         was - (was >= BELL_ROUSED ? BELL_ROUSED : 1)))
        continue;
}

/* How many listen, roused or not. */
static inline unsigned bell_listeners(struct bell *bell)
{
    uint64_t both = atomic_load(&bell->listeners);

    return (unsigned)(both % BELL_ROUSED + both / BELL_ROUSED);
}

/* Would ringing wake anybody? */
static inline bool bell_is_awaited(struct bell *bell)
{
    return (uint32_t)atomic_load(&bell->listeners) != 0;
}

/* Wakes up to `count` of those who listen. */
static inline void bell_ring(struct bell *bell, int count)
{
    uint64_t was = atomic_load(&bell->listeners);
    uint32_t roused;

    do {
        roused = (uint32_t)was;
        if (!roused) return;
        if (roused > (uint32_t)count && !MUTANT(sleeper_counts_as_roused)) roused = (uint32_t)count;
    } while (!atomic_compare_exchange_weak(&bell->listeners, &was,
                                           was - roused + roused * BELL_ROUSED));
    atomic_fetch_add(&bell->rings, 1);
    sdb__futex_wake(&bell->rings, count);
}

#endif
