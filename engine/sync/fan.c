/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fan.c
 *
 * Idea: parts are numbers that whoever is free takes, the caller first; each thread of the pool
 *   that joins in sits in a seat of its own. When there is nothing left to take the caller calls
 *   off those that have not come, and waits for the others. So a pool that is busy costs time, and
 *   nobody waits for somebody who waits for him.
 *
 *     parts   0 1 2 3 4 5 6 7 8 9 …        told: up to 2; 3 is still running, 4 and 5 wait for it
 *             └told┘ ▲       └─ window ─┘
 *
 * Invariants: I1 the part that is to be told next is done, or running in a seat, or free to be
 *   taken: nobody who waits for the window holds it up. I2 `ended` is called under `lock`.
 *   I3 the part that stops a run is noted as failed: those that give up after it need not be.
 * Costs: an atomic addition a part; with `ended` a short lock. Not here: threads (workers.c).
 */
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sdb/sync.h>

#include "engine/base/inline.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "engine/sync/workers.h"

enum { SEATS_MOST = 64, WINDOW = 4 * SEATS_MOST, WHY = 512 };

struct run;

struct seat {
    struct run *run;
    sdb_task task;
};

struct run {
    const sdb_fan *fan;
    _Atomic size_t next;     /* the part that is taken next */
    _Atomic bool stopped;
    futex here;              /* tasks of the pool that have begun, or may */
    pthread_mutex_t lock;    /* what follows */
    size_t failed;           /* the lowest index of one that has; `count`: none */
    sdb_status status;       /* its answer */
    char why[WHY];
    size_t told;             /* parts */
    futex turns;             /* the same, modulo 2^32, for those who wait */
    struct {
        bool is_done;
        int8_t status;
    } window[WINDOW];        /* of those behind `told` */
    struct seat *seats;
};

static void note_failure_locked(struct run *r, size_t index, sdb_status status)
{
    if (index >= r->failed) return;
    r->failed = index;
    r->status = status;
    (void)snprintf(r->why, sizeof r->why, "%s", sdb_errmsg());
}

/* Tells of all parts whose turn has come. */
static void tell_locked(struct run *r)
{
    size_t before = r->told;

    for (; r->window[r->told % WINDOW].is_done; r->told++) {
        r->window[r->told % WINDOW].is_done = false;
        r->fan->ended(r->fan->context, r->told, (sdb_status)r->window[r->told % WINDOW].status);
    }
    if (r->told == before) return;
    atomic_store(&r->turns, (uint32_t)r->told);
    sdb__futex_wake(&r->turns, FUTEX_ALL);
}

static void end_part(struct run *r, size_t index, sdb_status status)
{
    bool gave_up = false;

    if (status == SDB_OK && !r->fan->ended) return;
    if (status != SDB_OK && !r->fan->all)
        gave_up = atomic_exchange(&r->stopped, true) && status == SDB_CANCELLED; /* I3 */
    (void)pthread_mutex_lock(&r->lock);
    if (status != SDB_OK && (!gave_up || MUTANT(giving_up_hides_the_failure)))
        note_failure_locked(r, index, status);
    if (r->fan->ended && r->fan->any_order) {
        r->fan->ended(r->fan->context, index, status);
    } else if (r->fan->ended) {
        r->window[index % WINDOW].status = (int8_t)status;
        r->window[index % WINDOW].is_done = true;
        tell_locked(r);
    }
    (void)pthread_mutex_unlock(&r->lock);
}

/* Waits until a part is within the window. */
static void wait_for_turn(struct run *r, size_t index)
{
    uint32_t told;

    if (!r->fan->ended || r->fan->any_order) return;
    while ((uint32_t)index - (told = atomic_load(&r->turns)) >= WINDOW)
        (void)sdb__futex_wait(&r->turns, told, FUTEX_FOREVER);
}

/*
 * The run of the innermost part on this thread's stack. One that helps the pool may be given a task
 * of a run that waits for it: then it does not join in.
 */
static _Thread_local struct run *within;

int sdb_fan_is_stopped(void)
{
    return within && atomic_load(&within->stopped);
}

static void take_parts(struct run *r, unsigned seat)
{
    struct run *outer = within;

    while (!atomic_load_explicit(&r->stopped, memory_order_relaxed)) {
        size_t index = atomic_fetch_add(&r->next, 1);

        if (index >= r->fan->count) return;
        wait_for_turn(r, index);
        within = r;
        end_part(r, index, r->fan->part(r->fan->context, index, seat));
        within = outer;
    }
}

static void leave(struct run *r)
{
    if (atomic_fetch_sub(&r->here, 1) == 1) sdb__futex_wake(&r->here, 1);
}

static void join_in(void *context, sdb_status status)
{
    struct seat *seat = context;
    struct run *r = seat->run;

    if (status == SDB_OK && !within) take_parts(r, (unsigned)(seat - r->seats));
    leave(r);
}

unsigned sdb_fan_seats(const sdb_workers *workers, const sdb_fan *fan)
{
    unsigned seats = 1 + (workers ? sdb__workers_seats(workers) : 0);

    if (seats > SEATS_MOST) seats = SEATS_MOST;
    if (fan->most_at_once && seats > fan->most_at_once) seats = fan->most_at_once;
    return seats > fan->count ? (unsigned)fan->count : seats;
}

static sdb_status run_on_seats(sdb_workers *workers, const sdb_fan *fan, struct seat *room,
                               unsigned seats)
{
    struct run r = {.fan = fan, .seats = room};
    unsigned given = 1;
    uint32_t here;

    r.failed = fan->count;
    (void)pthread_mutex_init(&r.lock, NULL);
    for (; given < seats; given++) {
        struct seat *seat = &r.seats[given];

        *seat = (struct seat){.run = &r, .task = {.run = join_in, .context = seat}};
        atomic_fetch_add(&r.here, 1);
        if (sdb_workers_give(workers, &seat->task) == SDB_OK) continue;
        atomic_fetch_sub(&r.here, 1); /* those that there are will do */
        break;
    }
    take_parts(&r, 0);
    for (unsigned i = 1; i < given; i++)
        if (sdb_workers_cancel(workers, &r.seats[i].task)) atomic_fetch_sub(&r.here, 1);
    while ((here = atomic_load(&r.here)) != 0) (void)sdb__futex_wait(&r.here, here, FUTEX_FOREVER);
    (void)pthread_mutex_destroy(&r.lock);
    return r.failed < fan->count ? FAIL(r.status, "%s", r.why) : SDB_OK;
}

/* Not inlined, so that a usual run has a small frame. */
static APART sdb_status run_on_many_seats(sdb_workers *workers, const sdb_fan *fan, unsigned seats)
{
    struct seat room[SEATS_MOST];

    return run_on_seats(workers, fan, room, seats);
}

sdb_status sdb_fan_run(sdb_workers *workers, const sdb_fan *fan)
{
    struct seat room[SEATS_MOST / 4];
    unsigned seats;

    if (!fan || fan->size != sizeof *fan || !fan->part)
        return FAIL(SDB_INVALID,
                    "sdb_fan_run: initialize with SDB_FAN_INIT, and set count and part");
    seats = sdb_fan_seats(workers, fan);
    return seats > SEATS_MOST / 4 ? run_on_many_seats(workers, fan, seats)
                                  : run_on_seats(workers, fan, room, seats);
}
