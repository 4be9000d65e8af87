/* SPDX-License-Identifier: Apache-2.0 */
/*
 * epoch.c
 *
 * Idea: who enters counts himself in one of two columns, the one that the phase names. To know that
 *   all have left who were there, see the other column at zero, turn the phase, and see the first
 *   at zero, too: new ones count themselves where nobody looks any more.
 *
 *     phase 0:  column 0  ▇▇▇ enter here      wait for column 1: who had read an old phase
 *     phase 1:  column 0  ▇▇  only leave      wait for column 0: all who were there when it began
 *
 *   A thread that comes first to a slot owns its *seats* for good, and takes one by a plain store;
 *   who frees makes the fence for it. All others *stand*: they count by atomic additions.
 * Invariants: I1 who has counted himself before a column was seen at zero has left; who did after
 *   it looks at pointers after it, too, and finds those that were set before: by the addition's
 *   order, or the fence that a batch begins with. I2 of what is retired one batch waits for those
 *   inside at a time; what comes meanwhile is the next.
 * Costs: a store to enter, and one to leave. An atomic addition for each in a visit within another,
 *   where no slot is left, or the system has no such fence. To free a batch: the fence, some
 *   microseconds, and SLOTS lines are read twice.
 * Source: sleepable read-copy update, McKenney 2006; the fence: Desnoyers et al., User-level
 *   implementations of read-copy update, 2012. Not here: who sees what was changed.
 */
#include <pthread.h>
#include <stdalign.h>
#include <stdatomic.h>
#include <sdb/lock.h>

#include "engine/base/clock.h"
#include "engine/base/inline.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/platform/futex.h"

#ifndef SLOTS
#define SLOTS 64
#endif
enum { LINE = 64, PAUSE_NS = 20000 };
enum { STANDS = 2 * SLOTS }; /* added to a visit that has no seat */
enum { SLOTS_TRIED = 4 };    /* by a thread that looks for one of its own */

/* Of the threads that have this place. */
struct slot {
    alignas(LINE) _Atomic uint64_t inside[2];
    _Atomic unsigned seats[2]; /* 1: one more is inside, who alone will say that he has left */
};

struct sdb_epoch {
    const sdb_allocator *allocator;
    void *memory;          /* what the allocator gave: this is aligned within it */
    _Atomic unsigned phase;
    bool has_seats;        /* the system can make the fence */
    _Atomic uintptr_t owners[SLOTS]; /* thread_self(); 0: nobody yet */
    pthread_mutex_t lock;  /* what follows */
    sdb_retired *batch;    /* waits for those inside */
    sdb_retired *next;     /* was retired since then */
    bool has_turned;       /* the phase, for this batch */
    struct slot slots[SLOTS];
};

sdb_status sdb_epoch_new(const sdb_allocator *allocator, sdb_epoch **out_epoch)
{
    sdb_epoch *e;
    void *memory;

    if (!out_epoch) return FAIL(SDB_INVALID, "sdb_epoch_new: out_epoch is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    memory = sdb__mem_zalloc(allocator, 1, sizeof *e + LINE);
    if (!memory) return SDB_NOMEM;
    e = (sdb_epoch *)(((uintptr_t)memory + LINE - 1) & ~(uintptr_t)(LINE - 1));
    e->allocator = allocator;
    e->memory = memory;
    e->has_seats = sdb__fences_begin();
    (void)pthread_mutex_init(&e->lock, NULL);
    *out_epoch = e;
    return SDB_OK;
}

/* ---- inside ------------------------------------------------------------------------------- */

/* False: the slot is another's, or its seat is taken. */
static INLINE bool sit_down(sdb_epoch *e, size_t slot, unsigned phase)
{
    _Atomic unsigned *seat = &e->slots[slot].seats[phase];

    if (atomic_load_explicit(&e->owners[slot], memory_order_relaxed) != thread_self() ||
        atomic_load_explicit(seat, memory_order_acquire))
        return false;
    atomic_store_explicit(seat, 1, memory_order_relaxed);
    atomic_signal_fence(memory_order_seq_cst); /* before any pointer is read (I1) */
    return true;
}

/* Is a slot this thread's, or does it become so? */
static bool own(sdb_epoch *e, unsigned slot)
{
    uintptr_t owner = atomic_load_explicit(&e->owners[slot], memory_order_relaxed);

    return owner ? owner == thread_self()
                 : atomic_compare_exchange_strong(&e->owners[slot], &owner, thread_self());
}

static APART unsigned enter_elsewhere(sdb_epoch *e, unsigned slot, unsigned phase)
{
    for (unsigned i = 0; e->has_seats && i < SLOTS_TRIED && !own(e, slot); i++)
        slot = (slot + 1) % SLOTS;
    if (sit_down(e, slot, phase)) return 2 * slot + phase;
    atomic_fetch_add(&e->slots[slot].inside[phase], 1);
    return STANDS + 2 * slot + phase;
}

unsigned sdb_epoch_enter(sdb_epoch *e)
{
    unsigned slot = (unsigned)(thread_self() * UINT64_C(0x9e3779b97f4a7c15) >> 58) % SLOTS;
    unsigned phase = atomic_load(&e->phase);

    return sit_down(e, slot, phase) ? 2 * slot + phase : enter_elsewhere(e, slot, phase);
}

void sdb_epoch_leave(sdb_epoch *e, unsigned visit)
{
    struct slot *slot = &e->slots[visit / 2 % SLOTS];

    if (visit < STANDS)
        atomic_store_explicit(&slot->seats[visit % 2], 0, memory_order_release);
    else
        atomic_fetch_sub_explicit(&slot->inside[visit % 2], 1, memory_order_release);
}

static bool is_empty(sdb_epoch *e, unsigned phase)
{
    for (unsigned i = 0; i < SLOTS; i++)
        if (atomic_load(&e->slots[i].seats[phase]) || atomic_load(&e->slots[i].inside[phase]))
            return false;
    return true;
}

/* ---- what is retired ---------------------------------------------------------------------- */

/* The batch, if all have left who were inside when it became one; or NULL. */
static sdb_retired *batch_locked(sdb_epoch *e)
{
    unsigned phase = atomic_load(&e->phase);
    sdb_retired *batch;

    if (!e->batch) {
        e->batch = e->next;
        e->next = NULL;
        e->has_turned = false;
        if (e->batch && e->has_seats && !MUTANT(batch_without_fence)) sdb__fence_all();
    }
    if (!e->batch) return NULL;
    if (!e->has_turned) {
        if (!is_empty(e, !phase) && !MUTANT(late_reader_forgotten)) return NULL;
        atomic_store(&e->phase, phase = !phase);
        e->has_turned = true;
    }
    if (!is_empty(e, !phase)) return NULL;
    batch = e->batch;
    e->batch = NULL;
    return batch;
}

/* Frees what nobody can be looking at, as far as it is known by now. */
static void collect(sdb_epoch *e)
{
    sdb_retired *batch, *next;

    do {
        (void)pthread_mutex_lock(&e->lock);
        batch = batch_locked(e);
        (void)pthread_mutex_unlock(&e->lock);
        for (sdb_retired *r = batch; r; r = next) {
            next = r->next;
            r->free(r);
        }
    } while (batch);
}

static void add(sdb_epoch *e, sdb_retired *retired)
{
    (void)pthread_mutex_lock(&e->lock);
    retired->next = e->next;
    e->next = retired;
    (void)pthread_mutex_unlock(&e->lock);
}

void sdb_epoch_retire(sdb_epoch *e, sdb_retired *retired)
{
    add(e, retired);
    collect(e);
}

/* What waits in a queue of the retired until its turn has come, and all before it have gone. */
struct mark {
    sdb_retired retired;
    _Atomic bool is_over;
};

static void end_mark(sdb_retired *retired)
{
    atomic_store(&((struct mark *)(void *)retired)->is_over, true); /* it may be gone now */
}

void sdb_epoch_wait(sdb_epoch *e)
{
    struct mark mark = {.retired.free = end_mark};

    for (add(e, &mark.retired); collect(e), !atomic_load(&mark.is_over);)
        sdb__clock_sleep_ns(PAUSE_NS);
}

void sdb_epoch_free(sdb_epoch *e)
{
    if (!e) return;
    collect(e);
    (void)pthread_mutex_destroy(&e->lock);
    sdb__mem_free(e->allocator, e->memory);
}
