/* SPDX-License-Identifier: Apache-2.0 */
/*
 * workers.c
 *
 * Idea: a queue for each thread, with a lock of its own. A thread takes what has the highest
 *   priority anywhere, from its own queue if it can. What a task gives stays with its thread; what
 *   others give goes round.
 * Invariants: I1 a task is in the queue that it names as long as `waits`; both change under that
 *   queue's lock. I2 who gives adds to `waiting` before he rings the bell (bell.h). I3 what a queue
 *   holds is taken by others when its thread has left, or never came.
 * Costs: some 50 ns to give and to take; a wake-up if somebody sleeps. Idle threads cost nothing.
 * Source: work stealing, Blumofe & Leiserson 1999, from locked queues instead of theirs. Not here:
 *   waiting for a task's end (fan.c does).
 */
#include <pthread.h>
#include <stdalign.h>
#include <unistd.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/processors.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/sync/bell.h"
#include "engine/sync/workers.h"

enum { PRIORITIES = SDB_PRIORITY_LOW + 1, LINE = 64 };

static const sdb_priority order[PRIORITIES] = {SDB_PRIORITY_HIGH, SDB_PRIORITY_NORMAL,
                                               SDB_PRIORITY_LOW};

struct list {
    sdb_task *oldest, *newest;
    _Atomic unsigned count; /* changed under the lock; a look at it saves taking it */
};

struct seat {
    alignas(LINE) pthread_mutex_t lock;
    struct list lists[PRIORITIES];
    sdb_workers *workers;
    pthread_t thread;
    bool has_thread, has_left; /* under workers->lock */
};

struct sdb_workers {
    const sdb_allocator *allocator;
    void *memory;           /* what the allocator gave: this is aligned within it */
    uint64_t waiting_most;
    unsigned seat_count;
    pthread_mutex_t lock;   /* threads come and go */
    _Atomic unsigned threads, wanted;
    _Atomic bool closing;
    alignas(LINE) _Atomic uint64_t waiting;
    _Atomic unsigned next;
    _Atomic unsigned looking; /* threads that are awake and have nothing to do */
    _Atomic bool called;      /* one is being woken */
    struct bell bell;       /* there is a task, or it is time to leave */
    alignas(LINE) _Atomic uint64_t unfinished; /* tasks that wait or run */
    struct bell done;       /* there is none */
    _Atomic uint64_t begun, taken;
    struct seat seats[];
};

/* Whose thread this is. */
static _Thread_local struct seat *own_seat;

/* ---- queues ------------------------------------------------------------------------------- */

static void push(sdb_workers *w, unsigned queue, sdb_task *task)
{
    struct seat *seat = &w->seats[queue];
    struct list *list = &seat->lists[task->priority];

    task->queue = queue;
    task->newer = NULL;
    (void)pthread_mutex_lock(&seat->lock);
    task->waits = 1;
    task->older = list->newest;
    if (list->newest) list->newest->newer = task;
    else list->oldest = task;
    list->newest = task;
    atomic_fetch_add_explicit(&list->count, 1, memory_order_relaxed);
    atomic_fetch_add(&w->waiting, 1);
    (void)pthread_mutex_unlock(&seat->lock);
}

static void unlink_locked(sdb_workers *w, struct list *list, sdb_task *task)
{
    *(task->older ? &task->older->newer : &list->oldest) = task->newer;
    *(task->newer ? &task->newer->older : &list->newest) = task->older;
    task->waits = 0;
    atomic_fetch_sub_explicit(&list->count, 1, memory_order_relaxed);
    atomic_fetch_sub(&w->waiting, 1);
}

/* A copy of the oldest: once it does not wait any more the task itself is not looked at. */
static bool pop(sdb_workers *w, struct seat *seat, sdb_priority priority, sdb_task *out)
{
    struct list *list = &seat->lists[priority];
    sdb_task *task;

    if (!atomic_load_explicit(&list->count, memory_order_relaxed)) return false;
    (void)pthread_mutex_lock(&seat->lock);
    task = list->oldest;
    if (task) {
        *out = *task;
        unlink_locked(w, list, task);
    }
    (void)pthread_mutex_unlock(&seat->lock);
    return task != NULL;
}

/* Takes a task that waits, from queue `own` first. False: there is none. */
static bool take(sdb_workers *w, unsigned own, sdb_task *out)
{
    for (unsigned p = 0; p < PRIORITIES && atomic_load(&w->waiting); p++)
        for (unsigned i = 0; i < w->seat_count; i++) {
            if (!pop(w, &w->seats[(own + i) % w->seat_count], order[p], out)) continue;
            if (i) atomic_fetch_add_explicit(&w->taken, 1, memory_order_relaxed);
            return true;
        }
    return false;
}

/* ---- tasks -------------------------------------------------------------------------------- */

static void finish(sdb_workers *w)
{
    if (atomic_fetch_sub(&w->unfinished, 1) == 1) bell_ring(&w->done, FUTEX_ALL);
}

static void run(sdb_workers *w, const sdb_task *task)
{
    bool late = task->deadline_ns && sdb__clock_now_ns() > task->deadline_ns;

    atomic_fetch_add_explicit(&w->begun, 1, memory_order_relaxed);
    task->run(task->context, late && !MUTANT(late_task_not_told) ? SDB_TIMEOUT : SDB_OK);
    finish(w);
}

static bool may_stay(const sdb_workers *w)
{
    return !atomic_load(&w->closing) && atomic_load(&w->threads) <= atomic_load(&w->wanted);
}

/* Is it time to leave? Under the lock, for who hires goes by who is there. */
static bool leaves(sdb_workers *w, struct seat *seat)
{
    (void)pthread_mutex_lock(&w->lock);
    seat->has_left = !may_stay(w);
    if (seat->has_left) atomic_fetch_sub(&w->threads, 1);
    (void)pthread_mutex_unlock(&w->lock);
    return seat->has_left;
}

/*
 * Looks for a task some microseconds longer: that costs less than to sleep and be woken, both for
 * this thread and for the one that gives the next. As long as one looks nobody else is woken.
 */
static bool comes_soon(sdb_workers *w)
{
    bool comes = false;

    atomic_fetch_add(&w->looking, 1);
    for (unsigned i = 0; i < LOOKS_MOST && !comes; i++) {
        pause_between_looks();
        comes = atomic_load_explicit(&w->waiting, memory_order_relaxed) != 0;
    }
    atomic_fetch_sub(&w->looking, 1); /* before the next look at what waits */
    return comes;
}

/*
 * Has a thread come for a task that waits, unless one looks or is on its way: that one, when it has
 * a task, calls the next if there are more.
 */
static void call_one(sdb_workers *w)
{
    if (atomic_load(&w->looking) || !bell_listeners(&w->bell)) return;
    if (!atomic_exchange(&w->called, true)) bell_ring(&w->bell, 1);
}

/* Sleeps until there may be a task, or it is time to leave. */
static void sleep_on(sdb_workers *w)
{
    uint32_t heard = bell_listen(&w->bell);

    atomic_store(&w->called, false); /* who has called before this is seen by what waits */
    if (!atomic_load(&w->waiting) && may_stay(w)) (void)bell_wait(&w->bell, heard, FUTEX_FOREVER);
    bell_leave(&w->bell);
    atomic_store(&w->called, false);
}

static void *work(void *context)
{
    struct seat *seat = own_seat = context;
    sdb_workers *w = seat->workers;
    bool was_idle = false;
    sdb_task task;

    sdb__thread_introduce("sdb-worker", false);
    while (may_stay(w) || !leaves(w, seat)) {
        if (take(w, (unsigned)(seat - w->seats), &task)) {
            if (was_idle && atomic_load(&w->waiting)) call_one(w);
            was_idle = false;
            run(w, &task);
            continue;
        }
        was_idle = true;
        if (!comes_soon(w)) sleep_on(w);
    }
    if (atomic_load(&w->waiting)) call_one(w); /* it may have been the one that was called */
    return NULL;
}

/* Starts a thread if there may be another one. False: there may not, or the system gives none. */
static bool hire(sdb_workers *w)
{
    bool hired = false;

    (void)pthread_mutex_lock(&w->lock);
    for (unsigned i = 0; i < w->seat_count && !hired; i++) {
        struct seat *seat = &w->seats[i];

        if (atomic_load(&w->threads) >= atomic_load(&w->wanted) || atomic_load(&w->closing)) break;
        if (seat->has_thread && !seat->has_left) continue;
        if (seat->has_left) (void)pthread_join(seat->thread, NULL);
        seat->has_left = false;
        seat->has_thread = hired = sdb__thread_start(&seat->thread, work, seat);
        if (!hired) break;
        atomic_fetch_add(&w->threads, 1); /* no sooner: others count on a thread that is there */
    }
    (void)pthread_mutex_unlock(&w->lock);
    return hired;
}

/*
 * Starts a thread for each task that waits while nobody listens: who listens may have been woken
 * for one already.
 */
static void hire_for_waiting(sdb_workers *w)
{
    uint64_t waiting = atomic_load(&w->waiting), listeners = bell_listeners(&w->bell);

    while (waiting > listeners && atomic_load(&w->threads) < atomic_load(&w->wanted) && hire(w))
        waiting--;
}

/* ---- public ------------------------------------------------------------------------------- */

sdb_status sdb_workers_new(const sdb_allocator *allocator, const sdb_workers_options *options,
                           sdb_workers **out_workers)
{
    sdb_workers_options o = SDB_WORKERS_OPTIONS_INIT;
    sdb_workers *w;
    void *memory;

    if (!out_workers) return FAIL(SDB_INVALID, "sdb_workers_new: out_workers is NULL");
    if (options && options->size != sizeof o)
        return FAIL(SDB_INVALID,
                    "sdb_workers_new: options.size is %zu, not %zu: initialize with "
                    "SDB_WORKERS_OPTIONS_INIT",
                    options->size, sizeof o);
    if (options) o = *options;
    if (o.threads > SDB_WORKERS_MOST || o.threads_most > SDB_WORKERS_MOST)
        return FAIL(SDB_INVALID, "a worker pool can have at most %d threads, got %u",
                    SDB_WORKERS_MOST, o.threads > o.threads_most ? o.threads : o.threads_most);
    if (o.threads_most && o.threads > o.threads_most)
        return FAIL(SDB_INVALID, "the thread count %u exceeds threads_most (%u)", o.threads,
                    o.threads_most);
    if (!o.threads) {
        unsigned processors = sdb__processor_count();
        unsigned most = o.threads_most ? o.threads_most : SDB_WORKERS_MOST;

        o.threads = processors > most ? most : processors;
    }
    if (!o.threads_most) o.threads_most = o.threads;
    if (!allocator) allocator = &sdb__mem_default;
    memory = sdb__mem_zalloc(allocator, 1, sizeof *w + o.threads_most * sizeof *w->seats + LINE);
    if (!memory) return SDB_NOMEM;
    w = (sdb_workers *)(((uintptr_t)memory + LINE - 1) & ~(uintptr_t)(LINE - 1));
    w->allocator = allocator;
    w->memory = memory;
    w->waiting_most = o.waiting_most;
    w->seat_count = o.threads_most;
    atomic_init(&w->wanted, o.threads);
    (void)pthread_mutex_init(&w->lock, NULL);
    for (unsigned i = 0; i < w->seat_count; i++) {
        (void)pthread_mutex_init(&w->seats[i].lock, NULL);
        w->seats[i].workers = w;
    }
    *out_workers = w;
    return SDB_OK;
}

void sdb_workers_free(sdb_workers *w)
{
    sdb_task task;

    if (!w) return;
    (void)pthread_mutex_lock(&w->lock); /* nobody is hired any more */
    atomic_store(&w->closing, true);
    (void)pthread_mutex_unlock(&w->lock);
    bell_ring(&w->bell, FUTEX_ALL);
    for (unsigned i = 0; i < w->seat_count; i++)
        if (w->seats[i].has_thread) (void)pthread_join(w->seats[i].thread, NULL);
    while (take(w, 0, &task)) {
        task.run(task.context, SDB_CANCELLED);
        finish(w);
    }
    for (unsigned i = 0; i < w->seat_count; i++) (void)pthread_mutex_destroy(&w->seats[i].lock);
    (void)pthread_mutex_destroy(&w->lock);
    sdb__mem_free(w->allocator, w->memory);
}

sdb_status sdb_workers_give(sdb_workers *w, sdb_task *task)
{
    unsigned queue;

    if (!w || !task || !task->run)
        return FAIL(SDB_INVALID, "sdb_workers_give: an argument, or task->run, is NULL");
    if ((unsigned)task->priority >= PRIORITIES)
        return FAIL(SDB_INVALID, "unknown task priority %d", (int)task->priority);
    if (w->waiting_most && atomic_load(&w->waiting) >= w->waiting_most)
        return FAIL(SDB_BUSY, "the task queue is full: %llu tasks are waiting",
                    (unsigned long long)w->waiting_most);
    if (!atomic_load(&w->threads)) (void)hire(w);
    if (!atomic_load(&w->threads)) return sdb__thread_fail("a worker pool");
    queue = own_seat && own_seat->workers == w ? (unsigned)(own_seat - w->seats)
                                               : atomic_fetch_add(&w->next, 1) % w->seat_count;
    atomic_fetch_add(&w->unfinished, 1);
    push(w, queue, task);
    hire_for_waiting(w);
    call_one(w);
    return SDB_OK;
}

int sdb_workers_cancel(sdb_workers *w, sdb_task *task)
{
    struct seat *seat = &w->seats[task->queue];
    bool waits;

    (void)pthread_mutex_lock(&seat->lock);
    waits = task->waits;
    if (waits) unlink_locked(w, &seat->lists[task->priority], task);
    (void)pthread_mutex_unlock(&seat->lock);
    if (waits) finish(w);
    return waits;
}

int sdb_workers_help(sdb_workers *w)
{
    bool is_own = own_seat && own_seat->workers == w;
    sdb_task task;

    if (!take(w, is_own ? (unsigned)(own_seat - w->seats) : 0, &task)) return 0;
    run(w, &task);
    return 1;
}

void sdb_workers_drain(sdb_workers *w)
{
    while (atomic_load(&w->unfinished)) {
        uint32_t heard = bell_listen(&w->done);

        if (atomic_load(&w->unfinished)) (void)bell_wait(&w->done, heard, FUTEX_FOREVER);
        bell_leave(&w->done);
    }
}

void sdb_workers_resize(sdb_workers *w, unsigned threads)
{
    if (threads == 0) threads = 1;
    (void)pthread_mutex_lock(&w->lock);
    atomic_store(&w->wanted, threads < w->seat_count ? threads : w->seat_count);
    (void)pthread_mutex_unlock(&w->lock);
    bell_ring(&w->bell, FUTEX_ALL);
    hire_for_waiting(w);
}

void sdb_workers_stat(sdb_workers *w, sdb_workers_stats *out)
{
    uint64_t waiting = atomic_load(&w->waiting), unfinished = atomic_load(&w->unfinished);
    const sdb_workers_stats s = {.size = sizeof s, .most = atomic_load(&w->wanted),
                               .threads = atomic_load(&w->threads), .waiting = waiting,
                               .running = unfinished > waiting ? unfinished - waiting : 0,
                               .begun = atomic_load(&w->begun), .taken = atomic_load(&w->taken)};

    sdb__mem_give(out, &s, sizeof s);
}

unsigned sdb__workers_seats(const sdb_workers *w)
{
    return w->seat_count;
}
