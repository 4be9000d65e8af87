/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/base/thread.h"

#include <errno.h>
#include <signal.h>
#include <time.h>

#include "engine/base/status.h"
#include "engine/platform/os.h"

static _Thread_local bool is_low_priority, must_not_wait;

/* Returns 0 or an errno. */
static int create_with_stack(pthread_t *out_thread, size_t stack_bytes,
                             void *(*body)(void *context), void *context)
{
    pthread_attr_t attributes;
    int error = pthread_attr_init(&attributes);

    if (error) return error;
    error = pthread_attr_setstacksize(&attributes, stack_bytes);
    if (!error) error = pthread_create(out_thread, &attributes, body, context);
    (void)pthread_attr_destroy(&attributes);
    return error;
}

static bool create_thread(pthread_t *out_thread, size_t stack_bytes, void *(*body)(void *context),
                          void *context)
{
    const int error = stack_bytes ? create_with_stack(out_thread, stack_bytes, body, context)
                                  : EINVAL;

    if (error != EINVAL) return error == 0; /* EINVAL: the program's thread-locals do not fit */
    stack_bytes = sdb__os_thread_stack_bytes();
    return (stack_bytes ? create_with_stack(out_thread, stack_bytes, body, context)
                        : pthread_create(out_thread, NULL, body, context)) == 0;
}

bool sdb__thread_start(pthread_t *out_thread, void *(*body)(void *context), void *context)
{
    return sdb__thread_start_small(out_thread, 0, body, context);
}

bool sdb__thread_start_small(pthread_t *out_thread, size_t stack_bytes,
                             void *(*body)(void *context), void *context)
{
    static const int faults[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGABRT, SIGPROF,
                                 SIGSYS};
    sigset_t all, before;
    bool started;

    (void)sigfillset(&all);
    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++) (void)sigdelset(&all, faults[i]);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    started = create_thread(out_thread, stack_bytes, body, context);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return started;
}

sdb_status sdb__thread_fail(const char *purpose)
{
    (void)FAIL(SDB_NOMEM, "cannot start a thread for %s: the limit on threads (ulimit -u, "
               "pids.max) or on address space (ulimit -v) has been reached", purpose);
    return sdb__status_system(EAGAIN, SDB_NOMEM);
}

bool sdb__thread_forbid_waits(bool is_forbidden)
{
    const bool was_forbidden = must_not_wait;

    must_not_wait = is_forbidden;
    return was_forbidden;
}

bool sdb__thread_may_wait(void)
{
    return !must_not_wait;
}

bool sdb__thread_gives_way(void)
{
    return is_low_priority;
}

void sdb__thread_introduce(const char *name, bool gives_way)
{
    sdb__os_thread_describe(name, gives_way);
    is_low_priority = gives_way;
}

bool sdb__cond_init(pthread_cond_t *cond)
{
    return sdb__os_cond_init(cond);
}

bool sdb__cond_wait_until(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t deadline_ns)
{
    return sdb__os_cond_wait(cond, mutex, os_timespec(deadline_ns));
}
