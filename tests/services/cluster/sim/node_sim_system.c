/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_sim_system.c: the system's clocks and random source, as seen during a simulated run.
 *
 * A database takes its id and its timestamps from the C library, and snapshots carry them over the
 * network. These definitions take the place of the library's, so that those bytes follow from the
 * seed too. Outside a run they ask the kernel.
 */
#include <sys/random.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "tests/services/cluster/sim/node_sim.h"

#define EXPORTED __attribute__((visibility("default")))

enum { EPOCH_SECONDS = 1700001000 }; /* where the wall clock of the simulated network starts */

static struct sim_run *current;

void node_sim_replace_system(struct sim_run *run)
{
    current = run;
}

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
EXPORTED ssize_t getrandom(void *buffer, size_t size, unsigned flags)
{
    if (!current) return syscall(SYS_getrandom, buffer, size, flags);
    for (size_t i = 0; i < size; i++) ((uint8_t *)buffer)[i] = (uint8_t)sim_below(current, 256);
    return (ssize_t)size;
}

EXPORTED int clock_gettime(clockid_t clock, struct timespec *out_time)
{
    if (!current) return (int)syscall(SYS_clock_gettime, clock, out_time);
    out_time->tv_sec = EPOCH_SECONDS + (time_t)(current->now_ms / 1000);
    out_time->tv_nsec = (long)(current->now_ms % 1000 * NET_MS);
    return 0;
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */
