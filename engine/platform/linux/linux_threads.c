/* SPDX-License-Identifier: Apache-2.0 */
/* linux_threads.c: futexes, threads and processors on the Linux platform. */
#include <linux/futex.h>
#include <linux/membarrier.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/syscall.h>

#include "engine/platform/futex.h"
#include "engine/platform/os_internal.h"

bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns)
{
    const struct timespec until = os_timespec(deadline_ns);
    const struct timespec *end = deadline_ns == FUTEX_FOREVER ? NULL : &until;

    return syscall(SYS_futex, at, FUTEX_WAIT_BITSET_PRIVATE, seen, end, NULL,
                   FUTEX_BITSET_MATCH_ANY) == 0 || errno != ETIMEDOUT;
}

void sdb__futex_wake(futex *at, int count)
{
    (void)syscall(SYS_futex, at, FUTEX_WAKE_PRIVATE, count, NULL, NULL, 0);
}

bool sdb__futex_wait_shared(futex *at, uint32_t seen, uint64_t timeout_ns)
{
    const struct timespec timeout = os_timespec(timeout_ns);

    return syscall(SYS_futex, at, FUTEX_WAIT, seen, &timeout, NULL, 0) == 0;
}

bool sdb__futex_wake_shared(futex *at)
{
    return syscall(SYS_futex, at, FUTEX_WAKE, 1, NULL, NULL, 0) > 0;
}

bool sdb__fences_begin(void)
{
    return syscall(SYS_membarrier, MEMBARRIER_CMD_REGISTER_PRIVATE_EXPEDITED, 0, 0) == 0;
}

void sdb__fence_all(void)
{
    while (syscall(SYS_membarrier, MEMBARRIER_CMD_PRIVATE_EXPEDITED, 0, 0) != 0 && errno == ENOMEM)
        continue;
}

void sdb__os_thread_describe(const char *name, bool has_low_priority)
{
    enum { NICE_TENTH = 10 }; /* each step is a factor of 1.25 */

    (void)prctl(PR_SET_NAME, name);
    if (has_low_priority) (void)!nice(NICE_TENTH); /* on Linux, it affects only this thread */
}

long sdb__os_processor_count(pid_t pid)
{
    cpu_set_t allowed;

    /* The call fails on a machine with more processors than a cpu_set_t holds. */
    return sched_getaffinity(pid, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed)
                                                                 : sysconf(_SC_NPROCESSORS_ONLN);
}

int sdb__os_current_processor(void)
{
    return sched_getcpu();
}

bool sdb__os_mutex_lock_within(pthread_mutex_t *mutex, uint64_t timeout_ns)
{
    const struct timespec deadline = os_timespec(os_clock_ns(CLOCK_REALTIME) + timeout_ns);

    return pthread_mutex_timedlock(mutex, &deadline) == 0;
}

/* The thread id is not cached, because a fork changes it. */
bool sdb__os_mutex_is_held(const pthread_mutex_t *mutex, bool if_unknown)
{
#ifdef __GLIBC__
    (void)if_unknown;
    return __atomic_load_n(&mutex->__data.__owner, __ATOMIC_RELAXED) == syscall(SYS_gettid);
#else
    (void)mutex;
    return if_unknown;
#endif
}

ssize_t sdb__os_random(void *to, size_t size)
{
    return getrandom(to, size, 0);
}
