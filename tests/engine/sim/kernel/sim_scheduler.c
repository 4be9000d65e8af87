/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_scheduler.c: virtual time, and the choice of the thread that runs.
 *
 * Each switch point costs STEP_NS. When no thread can run, the clock jumps to the next deadline.
 * A thread loses the processor in two ways:
 *
 * - Its quantum ends, and a random thread runs. Quanta have a heavy tail, so both fine
 *   interleavings and long runs occur.
 * - It is paused for a while, so that others complete whole operations inside its window. Pauses
 *   are spread evenly over places in the code, not over time: a place that is visited n times gets
 *   about log n of them. A few places, which differ by seed, get many more.
 */
#include <inttypes.h>
#include <limits.h>

#include "tests/engine/sim/kernel/kernel.h"
#include "tests/engine/sim/kernel/site_table.h"

enum { STEP_NS = 25, FOCUS_SPACING = 24, RECENT_SITES = 4096 };

#define STALL_NS (300 * SIM_SECOND)
#define STALL_STEPS UINT64_C(400000000)

struct sim_thread *current;
struct sim_thread threads[THREADS_MAX];
unsigned thread_limit;
uint64_t now_ns = SIM_SECOND;

static struct site_table sites;
static struct recent_site {
    const void *address;
    struct site *site;
} recent_sites[RECENT_SITES];
static int64_t quantum;
static uint64_t steps_since_progress;
static struct sim_thread *pause_watcher;
static struct sim_process *paused_process;

static struct {
    uint64_t quantum_max, pause_max_ns, pause_percent, focus_share;
} policy;

uint64_t sim_now_ns(void)
{
    return now_ns;
}

uint64_t deadline_after(uint64_t timeout_ns)
{
    return timeout_ns > SIM_FOREVER - now_ns ? SIM_FOREVER : now_ns + timeout_ns;
}

/* ---- choosing a thread ---- */

static void check_progress(const struct sim_thread *thread)
{
    if (!thread->progress_ns || now_ns - thread->progress_ns < STALL_NS) return;
    report_threads();
    sim_fail("stall: thread %s of %s has made no progress for %" PRIu64 " s", thread->name,
             thread->process->name, STALL_NS / SIM_SECOND);
}

static uint64_t ready_time(const struct sim_thread *thread)
{
    const uint64_t time = thread->state == THREAD_WAITING ? thread->wait.deadline_ns : 0;

    return time > thread->process->stopped_until_ns ? time : thread->process->stopped_until_ns;
}

static struct sim_thread *choose_thread(void)
{
    for (;;) {
        static struct sim_thread *ready[THREADS_MAX];
        uint64_t next_ns = network_advance();
        unsigned count = 0;

        for (struct sim_thread *thread = threads; thread < threads + thread_limit; thread++) {
            if (thread->state != THREAD_RUNNABLE && thread->state != THREAD_WAITING) continue;
            const uint64_t time = ready_time(thread);

            check_progress(thread);
            if (time <= now_ns) ready[count++] = thread;
            else if (time < next_ns) next_ns = time;
        }
        if (count) return ready[count == 1 ? 0 : sim_below(count)];
        if (next_ns == SIM_FOREVER) {
            report_threads();
            sim_fail("deadlock: every thread waits, and none has a timeout");
        }
        now_ns = next_ns;
    }
}

static _Noreturn void resume(struct sim_thread *thread)
{
    current = thread;
    trace_switch();
    if (!thread->has_started) thread_enter(thread);
    _longjmp(thread->context, 1);
}

static void switch_to(struct sim_thread *next)
{
    quantum = (int64_t)sim_scale(1, policy.quantum_max);
    steps_since_progress += (uint64_t)quantum;
    if (next->state == THREAD_WAITING) {
        next->state = THREAD_RUNNABLE;
        next->has_timed_out = true;
    }
    if (next == current) return;
    current->saved_errno = errno;
    current->saved_locale = uselocale(LC_GLOBAL_LOCALE);
    current->frame = __builtin_frame_address(0);
    if (_setjmp(current->context) == 0) resume(next);
    (void)uselocale(current->saved_locale);
    errno = current->saved_errno;
}

void schedule(void)
{
    steps_since_progress -= (uint64_t)quantum; /* the unused part */
    if ((int64_t)steps_since_progress > (int64_t)STALL_STEPS) {
        report_threads();
        sim_fail("livelock: threads keep running, but none makes progress");
    }
    switch_to(choose_thread());
}

void scheduler_run(void)
{
    policy.quantum_max = (uint64_t)sim_knob_scale("quantum", 30, 30000);
    policy.pause_max_ns = (uint64_t)sim_knob_scale("pause_us", 20, 20000) * SIM_US;
    policy.pause_percent = (uint64_t)sim_knob_scale("pause_percent", 1, 40);
    policy.focus_share = (uint64_t)sim_knob_scale("focus_one_in", 30, 1000);
    quantum = 1;
    resume(choose_thread());
}

/* ---- switch points ---- */

static void pause_thread(void)
{
    const uint64_t duration_ns = sim_scale(SIM_US, policy.pause_max_ns);
    struct sim_thread *const watcher = pause_watcher;

    current->state = THREAD_WAITING;
    current->wait = (struct wait){"a pause", .deadline_ns = now_ns + duration_ns};
    if (!watcher || watcher->process == current->process) {
        schedule();
        return;
    }
    pause_watcher = NULL;
    paused_process = current->process;
    thread_wake(watcher);
    switch_to(watcher);
}

static __attribute__((noinline)) void consider_pause(struct site *site)
{
    if (!site->visits) site->is_focus = sim_one_in(policy.focus_share);
    const uint32_t spacing = 2 + (site->is_focus ? site->visits / FOCUS_SPACING : site->visits);

    site->until_choice = (int32_t)sim_below(spacing);
    site->visits += (uint32_t)site->until_choice + 1;
    if (site->is_focus || sim_below(100) < policy.pause_percent) pause_thread();
}

static __attribute__((noinline)) struct site *look_up_site(const void *address)
{
    const struct program *program = current->process->program;
    const uint64_t offset = (uintptr_t)address - program->base;
    const bool is_in_kernel = offset >= program->end - program->base;

    return site_find(&sites, is_in_kernel ? (uintptr_t)address : offset);
}

static __attribute__((noinline)) void visit_site(const void *address, struct recent_site *recent)
{
    if (!current) return; /* a constructor */
    if (recent->address != address) *recent = (struct recent_site){address, look_up_site(address)};
    now_ns += STEP_NS;
    if (--recent->site->until_choice < 0) consider_pause(recent->site);
    if (--quantum <= 0) schedule();
}

/* This is the simulator's hottest code, so the usual case makes no call. */
void switch_point(const void *site)
{
    struct recent_site *const recent = &recent_sites[(uintptr_t)site % RECENT_SITES];

    if (recent->address != site || recent->site->until_choice <= 0 || quantum <= 1) {
        visit_site(site, recent);
        return;
    }
    now_ns += STEP_NS;
    recent->site->until_choice--;
    quantum--;
}

struct sim_process *sim_await_pause(uint64_t timeout_ns)
{
    pause_watcher = current;
    paused_process = NULL;
    (void)sim_await(&pause_watcher, timeout_ns);
    pause_watcher = NULL;
    return paused_process;
}

/* ---- waiting ---- */

static void check_deadlock(void)
{
    const struct sim_thread *thread = current;

    for (unsigned hops = 0; hops < THREADS_MAX; hops++) {
        if (!thread || thread->state != THREAD_WAITING || !thread->wait.holder ||
            thread->wait.deadline_ns != SIM_FOREVER)
            return;
        thread = thread_find(*thread->wait.holder);
        if (thread != current) continue;
        report_threads();
        sim_fail("deadlock: thread %s of %s is in a cycle of waits", current->name,
                 current->process->name);
    }
}

bool thread_wait(struct wait wait)
{
    current->state = THREAD_WAITING;
    current->wait = wait;
    current->has_timed_out = false;
    check_deadlock();
    schedule();
    return !current->has_timed_out;
}

void thread_wake(struct sim_thread *thread)
{
    thread->state = THREAD_RUNNABLE;
}

int wake_some(const void *key, int count)
{
    struct sim_thread *waiters[THREADS_MAX];
    unsigned waiting = 0;
    int woken = 0;

    for (struct sim_thread *thread = threads; thread < threads + thread_limit; thread++)
        if (thread->state == THREAD_WAITING && thread->wait.key == key) waiters[waiting++] = thread;
    for (; waiting && woken < count; woken++) {
        const uint64_t chosen = count == INT_MAX ? 0 : sim_below(waiting);

        thread_wake(waiters[chosen]);
        waiters[chosen] = waiters[--waiting];
    }
    return woken;
}

void notify_pollers(void)
{
    for (struct sim_thread *thread = threads; thread < threads + thread_limit; thread++)
        if (thread->state == THREAD_WAITING && thread->wait.is_ready &&
            thread->wait.is_ready(thread->wait.context))
            thread_wake(thread);
}

void sim_sleep(uint64_t ns)
{
    (void)thread_wait((struct wait){"the end of a sleep", .deadline_ns = deadline_after(ns)});
}

bool sim_await(const void *key, uint64_t timeout_ns)
{
    return thread_wait(
        (struct wait){"the workload", key, .deadline_ns = deadline_after(timeout_ns)});
}

void sim_signal(const void *key)
{
    (void)wake_some(key, INT_MAX);
}

void sim_progress(void)
{
    current->progress_ns = now_ns;
    steps_since_progress = 0;
}
