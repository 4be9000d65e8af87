/* SPDX-License-Identifier: Apache-2.0 */
/*
 * clock.c
 *
 * Idea: the one file that asks the system for time and entropy.
 * Not here: calendars; a fake clock (callers that need one take time as an argument).
 */
#include "engine/base/clock.h"

#include <errno.h>
#include <time.h>

#include "engine/platform/os.h"

enum { NAP_NS = 10000000 };

uint64_t sdb__clock_now_ns(void)
{
    return os_clock_ns(CLOCK_MONOTONIC);
}

uint64_t sdb__clock_unix_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

void sdb__clock_sleep_ns(uint64_t ns)
{
    struct timespec left = os_timespec(ns);

    while (nanosleep(&left, &left) != 0 && errno == EINTR) continue;
}

bool sdb__clock_sleep_unless(uint64_t ns, bool (*stop)(void *context), void *context)
{
    while (ns && !stop(context)) {
        uint64_t nap = ns < NAP_NS ? ns : NAP_NS;

        sdb__clock_sleep_ns(nap);
        ns -= nap;
    }
    return ns == 0;
}

void sdb__random_fill(void *to, size_t size)
{
    uint8_t *at = to;
    ssize_t got = 0;
    uint64_t state;

    for (; size && got >= 0; size -= (size_t)got, at += got) { /* a signal may end it early */
        got = sdb__os_random(at, size);
        if (got < 0 && errno == EINTR) got = 0;
        if (got < 0) break;
    }
    state = sdb__clock_now_ns() ^ (uint64_t)(uintptr_t)at;
    for (; size; size--) *at++ = (uint8_t)random_next(&state);
}

uint64_t sdb__random_seed(void)
{
    uint64_t bits;

    sdb__random_fill(&bits, sizeof bits);
    return bits;
}
