/* SPDX-License-Identifier: Apache-2.0 */
/*
 * kv_worker.c
 *
 * The thread waits on one condition variable with a deadline. `woken` is cleared when the round
 * that was asked for has ended, so asking again during it costs nothing; the next timed round
 * covers that. `armed` is cleared before a round begins. So a caller that publishes work and
 * then finds `armed` set knows that a later round will see the work.
 *
 * Invariants: I1 the lock is not held during a round. I2 while the worker is started, `woken` or
 * `armed` implies `running`. I3 a thread that exits because it is idle detaches itself, which
 * frees its stack, and does not touch the worker after it has released the lock.
 */
#include "index/kv/core/kv_worker.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/io/io_choice.h"
#include "engine/platform/tunable.h"

enum { IDLE_ROUNDS = 2, RETRY_MS = 1000 };

static const uint64_t ms_ns = 1000000;

/*
 * A thread takes up to 72 MiB of address space: its stack, and a malloc arena that glibc never
 * unmaps. Under `ulimit -v` the threads of all databases together may take about a third of it.
 */
static const rlim_t address_space_per_thread = (rlim_t)192 << 20;
static _Atomic unsigned threads_in_process;
/* The simulator lowers it, as a system that refuses threads for good would. */
#define THREADS_MAX TUNABLE("background_threads", INT_MAX, 1)

/* Counts a new thread, or returns false. Jobs that give way have no cheap way to do without one. */
static bool admit_thread(const struct worker_job *job)
{
    static _Atomic pid_t process;
    const pid_t self = getpid(), before = atomic_exchange(&process, self);
    struct rlimit limit;
    unsigned others;

    if (before != 0 && before != self) atomic_store(&threads_in_process, 0); /* after fork() */
    others = atomic_fetch_add(&threads_in_process, 1);
    if (others < (unsigned)THREADS_MAX &&
        (job->gives_way || getrlimit(RLIMIT_AS, &limit) != 0 || limit.rlim_cur == RLIM_INFINITY ||
         others < limit.rlim_cur / address_space_per_thread))
        return true;
    atomic_fetch_sub(&threads_in_process, 1);
    return false;
}

static _Thread_local bool is_engine_thread;

void sdb__worker_mark_engine_thread(void)
{
    is_engine_thread = true;
}

void sdb__worker_unmark_engine_thread(void)
{
    is_engine_thread = false;
}

bool sdb__worker_is_engine_thread(void)
{
    return is_engine_thread;
}

void sdb__worker_init(struct worker *w)
{
    *w = (struct worker){0};
    (void)pthread_mutex_init(&w->lock, NULL);
    (void)sdb__cond_init(&w->cond);
    (void)pthread_cond_init(&w->ended, NULL);
}

void sdb__worker_done(struct worker *w)
{
    sdb__worker_stop(w);
    (void)pthread_cond_destroy(&w->ended);
    (void)pthread_cond_destroy(&w->cond);
    (void)pthread_mutex_destroy(&w->lock);
}

/* Waits for the next round: `delay_ms`, or one interval from the moment that it is armed. */
static void wait_locked(struct worker *w, uint64_t delay_ms)
{
    uint64_t until = sdb__clock_now_ns() + delay_ms * ms_ns;

    while (w->started && !w->woken) {
        const uint64_t soon = sdb__clock_now_ns() + w->job.interval_ms * ms_ns;

        if (w->armed && soon < until) until = soon;
        if (!sdb__cond_wait_until(&w->cond, &w->lock, until)) break;
    }
}

/* Tells those who wait how the round ended. */
static void end_round_locked(struct worker *w, sdb_status status)
{
    w->woken = false;
    w->rounds++;
    w->status = status;
    (void)snprintf(w->why, sizeof w->why, "%s",
                   status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg());
    (void)pthread_cond_broadcast(&w->ended);
}

static void *worker_main(void *context)
{
    struct worker *w = context;
    unsigned idle_rounds = 0;

    sdb__thread_introduce(w->job.name, w->job.gives_way);
    sdb__worker_mark_engine_thread();
    sdb__io_allow_rings();
    (void)pthread_mutex_lock(&w->lock);
    w->repeat_ms = 0;
    while (idle_rounds < IDLE_ROUNDS || w->repeat_ms || w->woken ||
           (w->armed && !MUTANT(armed_worker_exits))) {
        sdb_status status;
        bool woken;

        wait_locked(w, w->repeat_ms ? w->repeat_ms : w->job.interval_ms);
        if (!w->started) break;
        woken = w->woken;
        idle_rounds = woken ? 0 : w->armed ? 1 : idle_rounds + 1;
        w->armed = false;
        w->repeat_ms = 0;
        (void)pthread_mutex_unlock(&w->lock);
        status = w->job.work(w->context, woken);
        (void)pthread_mutex_lock(&w->lock);
        if (woken) end_round_locked(w, status);
        else if (status != SDB_OK) w->repeat_ms = w->job.interval_ms;
    }
    if (w->joinable) (void)pthread_detach(pthread_self());
    w->joinable = false;
    w->running = false;
    atomic_fetch_sub(&threads_in_process, 1);
    (void)pthread_mutex_unlock(&w->lock);
    return NULL;
}

/* Starts the thread unless it is running, or the worker has no job. False: it cannot be started. */
static bool ensure_thread_locked(struct worker *w)
{
    if (w->running || !w->started) return true;
    if (sdb__thread_gives_way() && !w->job.gives_way) return false;
    if (w->retry_ns && sdb__clock_now_ns() < w->retry_ns) return false;
    if (admit_thread(&w->job)) {
        w->running = sdb__thread_start_small(&w->thread, w->stack_bytes, worker_main, w);
        if (!w->running) atomic_fetch_sub(&threads_in_process, 1);
    }
    w->joinable = w->running;
    w->retry_ns = w->running ? 0 : sdb__clock_now_ns() + RETRY_MS * ms_ns;
    return w->running;
}

/* Sets `woken` or `armed`, and tells the thread. */
static bool request_locked(struct worker *w, _Atomic bool *flag)
{
    if (!ensure_thread_locked(w)) return false;
    if (!atomic_exchange(flag, true)) (void)pthread_cond_signal(&w->cond);
    return true;
}

static bool request(struct worker *w, _Atomic bool *flag)
{
    bool has_thread;

    (void)pthread_mutex_lock(&w->lock);
    has_thread = request_locked(w, flag);
    (void)pthread_mutex_unlock(&w->lock);
    return has_thread;
}

void sdb__worker_enable(struct worker *w, const struct worker_job *job, void *context,
                        size_t stack_bytes)
{
    (void)pthread_mutex_lock(&w->lock);
    if (!w->started) {
        w->job = *job;
        w->context = context;
        w->stack_bytes = stack_bytes;
        w->woken = false;
        w->armed = false;
        w->started = true;
    }
    (void)pthread_mutex_unlock(&w->lock);
}

bool sdb__worker_start(struct worker *w, const struct worker_job *job, void *context)
{
    sdb__worker_enable(w, job, context, 0);
    return sdb__worker_arm(w);
}

void sdb__worker_stop(struct worker *w)
{
    bool joinable;

    (void)pthread_mutex_lock(&w->lock);
    w->started = false;
    joinable = w->joinable;
    w->joinable = false;
    (void)pthread_cond_signal(&w->cond);
    (void)pthread_cond_broadcast(&w->ended); /* a round that was requested may never run */
    (void)pthread_mutex_unlock(&w->lock);
    if (joinable) (void)pthread_join(w->thread, NULL);
}

bool sdb__worker_wake(struct worker *w)
{
    return atomic_load_explicit(&w->woken, memory_order_relaxed) || request(w, &w->woken);
}

bool sdb__worker_arm_slowly(struct worker *w)
{
    return request(w, &w->armed);
}

void sdb__worker_repeat(struct worker *w, uint64_t delay_ms)
{
    w->repeat_ms = delay_ms ? delay_ms : 1;
}

sdb_status sdb__worker_wait(struct worker *w, char out_why[WORKER_WHY])
{
    sdb_status status = SDB_END;
    uint64_t seen;

    (void)pthread_mutex_lock(&w->lock);
    seen = w->rounds;
    if (w->started && request_locked(w, &w->woken))
        while (w->rounds == seen && w->started) (void)pthread_cond_wait(&w->ended, &w->lock);
    if (w->rounds != seen) {
        status = w->status;
        memcpy(out_why, w->why, WORKER_WHY);
    }
    (void)pthread_mutex_unlock(&w->lock);
    return status;
}
