/* SPDX-License-Identifier: Apache-2.0 */
/*
 * futex.c
 *
 * Source: Drepper, Futexes Are Tricky, 2011. Where the system has none, waiters look again and
 * again.
 */
#include "engine/sync/futex.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/clock.h"

#if defined(__linux__) && __SIZEOF_LONG__ == 8 /* the call takes longs for the time */
#include <linux/futex.h>
#include <linux/membarrier.h>
#include <sys/syscall.h>

bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns)
{
    const struct timespec until = {(time_t)(deadline_ns / 1000000000u),
                                   (long)(deadline_ns % 1000000000u)};
    const struct timespec *end = deadline_ns == FUTEX_FOREVER ? NULL : &until;

    return syscall(SYS_futex, at, FUTEX_WAIT_BITSET_PRIVATE, seen, end, NULL,
                   FUTEX_BITSET_MATCH_ANY) == 0 || errno != ETIMEDOUT;
}

void sdb__futex_wake(futex *at, int count)
{
    (void)syscall(SYS_futex, at, FUTEX_WAKE_PRIVATE, count, NULL, NULL, 0);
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

#else

enum { LOOK_NS = 50000 };

bool sdb__futex_wait(futex *at, uint32_t seen, uint64_t deadline_ns)
{
    if (atomic_load(at) != seen) return true;
    if (deadline_ns != FUTEX_FOREVER && sdb__clock_now_ns() >= deadline_ns) return false;
    sdb__clock_sleep_ns(LOOK_NS);
    return true;
}

void sdb__futex_wake(futex *at, int count)
{
    (void)at;
    (void)count;
}

bool sdb__fences_begin(void) { return false; }

void sdb__fence_all(void) {}
#endif
