/* SPDX-License-Identifier: Apache-2.0 */
/* sim_threads.c: the start and the end of a thread, its stack and its thread-local variables. */
#include <stdarg.h>
#include <ucontext.h>

#include "tests/engine/sim/kernel/calls.h"

enum { GUARD_BYTES = 65536, TLS_BYTES = 65536, FIRST_ID = 1000 };
enum { ONCE_NEW, ONCE_RUNNING, ONCE_DONE };

static int next_id = FIRST_ID;

/* A stack has a guard below it, and the thread-local variables above it. */
static struct sim_thread *find_free_thread(void)
{
    struct sim_thread *thread = threads;

    while (thread < threads + thread_limit && (thread->state != THREAD_FREE || thread == current))
        thread++;
    if (thread < threads + thread_limit) return thread;
    if (thread_limit == THREADS_MAX) sim_fail("there are more than %d threads", THREADS_MAX);
    thread->stack =
        map_fixed(STACKS_BASE + thread_limit++ * (GUARD_BYTES + STACK_BYTES + TLS_BYTES),
                  STACK_BYTES + TLS_BYTES);
    return thread;
}

struct sim_thread *thread_create(struct sim_process *process, const char *name,
                                 void *(*body)(void *), void *argument)
{
    struct sim_thread *thread = find_free_thread();
    const struct program *program = process->program;
    char *const stack = thread->stack;

    if (program->tls_size > TLS_BYTES) sim_fail("the thread-local variables are too large");
    *thread = (struct sim_thread){THREAD_RUNNABLE, next_id++, .process = process, .body = body,
                                  .argument = argument, .stack = stack, .tls = stack + STACK_BYTES};
    (void)snprintf(thread->name, sizeof thread->name, "%s", name);
    memset(thread->tls, 0, program->tls_size);
    memcpy(thread->tls, program->tls_image, program->tls_image_size);
    return thread;
}

static void run_thread(void)
{
    void *const result = current->body(current->argument);

    if (current->held_count) sim_fail("thread %s ends while it holds a lock", current->name);
    current->result = result;
    current->state = current->is_detached ? THREAD_FREE : THREAD_ENDED;
    sim_signal(current);
    if (current->is_main) process_end(current->process);
    schedule();
}

void thread_enter(struct sim_thread *thread)
{
    static ucontext_t context;

    thread->has_started = true;
    (void)getcontext(&context);
    context.uc_stack = (stack_t){.ss_sp = thread->stack, .ss_size = STACK_BYTES};
    makecontext(&context, run_thread, 0);
    (void)setcontext(&context);
    sim_fail("cannot start a coroutine");
}

struct sim_thread *thread_find(int id)
{
    for (struct sim_thread *thread = threads; thread < threads + thread_limit; thread++)
        if (thread->id == id && thread->state != THREAD_FREE) return thread;
    return NULL;
}

struct sim_thread *sim_thread_start(const char *name, void *(*body)(void *), void *argument)
{
    return thread_create(current->process, name, body, argument);
}

void sim_thread_join(struct sim_thread *thread)
{
    const uint64_t was_watched = current->progress_ns;

    current->progress_ns = 0;
    while (thread->state != THREAD_ENDED)
        (void)thread_wait((struct wait){"the end of a thread", thread, SIM_FOREVER,
                                        .holder = &thread->id});
    thread->state = THREAD_FREE;
    if (was_watched) current->progress_ns = now_ns;
}

/* ---- calls ---- */

static struct sim_thread *joinable_thread(pthread_t id)
{
    struct sim_thread *thread = thread_find((int)id);

    if (!thread || thread->is_detached || thread->process != current->process)
        sim_fail("a thread that is not joinable is joined or detached");
    return thread;
}

int sys_pthread_create(pthread_t *out_thread, const pthread_attr_t *attributes,
                       void *(*body)(void *), void *argument)
{
    (void)attributes;
    SWITCH_POINT();
    if (is_fault_due(current->process->faults.allocation, "failed thread starts")) return EAGAIN;
    *out_thread = (pthread_t)sim_thread_start("unnamed", body, argument)->id;
    SWITCH_POINT();
    return 0;
}

int sys_pthread_join(pthread_t id, void **out_result)
{
    struct sim_thread *thread = joinable_thread(id);

    while (thread->state != THREAD_ENDED)
        (void)thread_wait((struct wait){"the end of a thread", thread, SIM_FOREVER,
                                        .holder = &thread->id});
    if (out_result) *out_result = thread->result;
    thread->state = THREAD_FREE;
    return 0;
}

int sys_pthread_detach(pthread_t id)
{
    struct sim_thread *thread = joinable_thread(id);

    thread->is_detached = true;
    if (thread->state == THREAD_ENDED) thread->state = THREAD_FREE;
    return 0;
}

pthread_t sys_pthread_self(void)
{
    return (pthread_t)current->id;
}

pid_t sys_gettid(void)
{
    return current->id;
}

void *sys___tls_get_addr(const struct tls_index *index)
{
    return current->tls + index->offset;
}

int sys_pthread_once(pthread_once_t *once, void (*function)(void))
{
    while (*once == ONCE_RUNNING)
        (void)thread_wait((struct wait){"an initialization", once, .deadline_ns = SIM_FOREVER});
    if (*once == ONCE_DONE) return 0;
    *once = ONCE_RUNNING;
    function();
    *once = ONCE_DONE;
    sim_signal(once);
    return 0;
}

/* There are no signals. */
int sys_pthread_sigmask(int how, const sigset_t *mask, sigset_t *out_old)
{
    (void)how;
    (void)mask;
    return out_old ? sigemptyset(out_old) : 0;
}

/* It takes time, or a thread that spins would do so for millions of steps beside a paused one. */
int sys_sched_yield(void)
{
    sim_sleep(sim_scale(200, 50 * SIM_US));
    return 0;
}

int sys_nice(int increment)
{
    return increment;
}

int sys_prctl(int option, ...)
{
    va_list arguments;

    if (option != PR_SET_NAME) sim_fail("the simulator does not implement prctl(%d)", option);
    va_start(arguments, option);
    (void)snprintf(current->name, sizeof current->name, "%s", va_arg(arguments, const char *));
    va_end(arguments);
    return 0;
}
