/* SPDX-License-Identifier: Apache-2.0 */
/* semaphore.h: what a read-write lock has of a semaphore (sdb/sync.h): ranks, short ways. */
#ifndef SDB_ENGINE_SYNC_SEMAPHORE_H
#define SDB_ENGINE_SYNC_SEMAPHORE_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sdb/sync.h>

/* Whoever waits has his turn before those of a higher rank, and those of his own who came later. */
enum { RANK_FIRST = 0, RANK_LAST = 2 };
enum { SOMEBODY_WAITS = 1, ONE = 2 };

struct sdb_semaphore {
    const sdb_allocator *allocator;
    _Atomic uint64_t state; /* free ones times ONE, and SOMEBODY_WAITS */
    pthread_mutex_t lock;
    struct waiter *first, *last;
};

/* In memory of the caller's. */
void sdb__semaphore_init(sdb_semaphore *s, uint64_t count);
void sdb__semaphore_done(sdb_semaphore *s);

/* Taking and giving by way of the queue. sdb_semaphore_take has RANK_LAST. */
int sdb__semaphore_take_in_turn(sdb_semaphore *s, uint64_t count, unsigned rank,
                                uint64_t deadline_ns);
void sdb__semaphore_hand_over(sdb_semaphore *s);

/* Takes them if they are free and nobody waits. */
static inline bool semaphore_take_at_once(sdb_semaphore *s, uint64_t count)
{
    uint64_t state = atomic_load_explicit(&s->state, memory_order_relaxed);

    while (!(state & SOMEBODY_WAITS) && state / ONE >= count)
        if (atomic_compare_exchange_weak(&s->state, &state, state - count * ONE)) return true;
    return false;
}

/* The same of all that there are, which needs no look before. */
static inline bool semaphore_take_all(sdb_semaphore *s, uint64_t all)
{
    uint64_t state = all * ONE;

    return atomic_compare_exchange_strong(&s->state, &state, 0);
}

static inline void semaphore_give(sdb_semaphore *s, uint64_t count)
{
    if (atomic_fetch_add(&s->state, count * ONE) & SOMEBODY_WAITS) sdb__semaphore_hand_over(s);
}

#endif
