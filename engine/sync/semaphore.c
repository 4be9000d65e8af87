/* SPDX-License-Identifier: Apache-2.0 */
/*
 * semaphore.c
 *
 * Idea: one number says how many are free, and in its lowest bit whether somebody waits. As long as
 *   nobody does, taking and giving change that number and nothing else. Then all go by a queue
 *   under a lock: who gives hands over to those who wait, the first one first.
 * Invariants: I1 while the bit is set the number falls only under the lock. I2 nobody passes
 *   those of his rank in the queue, however little he wants: so who wants much has his turn.
 * Costs: an atomic exchange, 5 to 10 ns; a lock and a wake-up where somebody waits.
 */
#include <pthread.h>
#include <sdb/sync.h>

#include "engine/base/inline.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "engine/sync/semaphore.h"

struct waiter {
    struct waiter *before, *behind;
    uint64_t wants;
    unsigned rank;
    futex has_it;
};

void sdb__semaphore_init(sdb_semaphore *s, uint64_t count)
{
    *s = (sdb_semaphore){.state = count * ONE};
    (void)pthread_mutex_init(&s->lock, NULL);
}

void sdb__semaphore_done(sdb_semaphore *s) { (void)pthread_mutex_destroy(&s->lock); }

sdb_status sdb_semaphore_new(const sdb_allocator *allocator, uint64_t count,
                             sdb_semaphore **out_semaphore)
{
    sdb_semaphore *s;

    if (!out_semaphore) return FAIL(SDB_INVALID, "sdb_semaphore_new: out_semaphore is NULL");
    if (count > SDB_SEMAPHORE_MOST)
        return FAIL(SDB_INVALID, "a semaphore's count must be at most 2^62");
    if (!allocator) allocator = &sdb__mem_default;
    s = sdb__mem_zalloc(allocator, 1, sizeof *s);
    if (!s) return SDB_NOMEM;
    sdb__semaphore_init(s, count);
    s->allocator = allocator;
    *out_semaphore = s;
    return SDB_OK;
}

void sdb_semaphore_free(sdb_semaphore *s)
{
    if (!s) return;
    sdb__semaphore_done(s);
    sdb__mem_free(s->allocator, s);
}

/* Puts a waiter into the queue, behind those of his rank. */
static void link_locked(sdb_semaphore *s, struct waiter *w)
{
    w->before = s->last;
    while (w->before && w->before->rank > w->rank) w->before = w->before->before;
    w->behind = w->before ? w->before->behind : s->first;
    *(w->before ? &w->before->behind : &s->first) = w;
    *(w->behind ? &w->behind->before : &s->last) = w;
}

static void unlink_locked(sdb_semaphore *s, struct waiter *w)
{
    *(w->before ? &w->before->behind : &s->first) = w->behind;
    *(w->behind ? &w->behind->before : &s->last) = w->before;
}

/* Hands over to those who wait as much as there is. */
static void hand_over_locked(sdb_semaphore *s)
{
    struct waiter *w;

    while ((w = s->first) != NULL && atomic_load(&s->state) / ONE >= w->wants) {
        atomic_fetch_sub(&s->state, w->wants * ONE);
        unlink_locked(s, w);
        atomic_store(&w->has_it, 1); /* which may end it: only its address is used from now on */
        sdb__futex_wake(&w->has_it, 1);
    }
    if (!s->first) atomic_fetch_and(&s->state, ~(uint64_t)SOMEBODY_WAITS);
}

int sdb__semaphore_take_in_turn(sdb_semaphore *s, uint64_t count, unsigned rank,
                                uint64_t deadline_ns)
{
    struct waiter w = {.wants = count, .rank = rank};
    bool in_time = deadline_ns != 0, has_it;

    if (MUTANT(newcomer_passes_who_waits)) w.rank = in_time ? rank : RANK_FIRST;
    if (!in_time && w.rank == RANK_LAST) return 0;
    (void)pthread_mutex_lock(&s->lock);
    atomic_fetch_or(&s->state, SOMEBODY_WAITS);
    link_locked(s, &w);
    hand_over_locked(s); /* there may be enough by now */
    (void)pthread_mutex_unlock(&s->lock);
    while (!atomic_load(&w.has_it) && in_time) in_time = sdb__futex_wait(&w.has_it, 0, deadline_ns);
    if (atomic_load(&w.has_it)) return 1;
    (void)pthread_mutex_lock(&s->lock);
    has_it = atomic_load(&w.has_it);
    if (!has_it) {
        unlink_locked(s, &w);
        hand_over_locked(s); /* those behind may want less */
    }
    (void)pthread_mutex_unlock(&s->lock);
    return has_it;
}

int sdb_semaphore_take(sdb_semaphore *s, uint64_t count, uint64_t deadline_ns)
{
    if (semaphore_take_at_once(s, count)) return 1;
    return sdb__semaphore_take_in_turn(s, count, RANK_LAST, deadline_ns);
}

void sdb_semaphore_give(sdb_semaphore *s, uint64_t count)
{
    semaphore_give(s, count);
}

APART void sdb__semaphore_hand_over(sdb_semaphore *s)
{
    (void)pthread_mutex_lock(&s->lock);
    hand_over_locked(s);
    (void)pthread_mutex_unlock(&s->lock);
}

uint64_t sdb_semaphore_count(const sdb_semaphore *s)
{
    return atomic_load(&((sdb_semaphore *)(uintptr_t)s)->state) / ONE;
}
