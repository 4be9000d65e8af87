/* SPDX-License-Identifier: Apache-2.0 */
/*
 * measure.h: what a run costs: time, CPU, bytes written, bytes on disk; and the directory it runs
 * in.
 *
 * Times are nanoseconds and sizes bytes. Nothing here knows an engine.
 */
#ifndef SDB_BENCH_MEASURE_H
#define SDB_BENCH_MEASURE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <time.h>

/* A point in the life of this process. */
typedef struct bench_point {
    uint64_t wall_ns;
    uint64_t cpu_ns;        /* all threads, those of the engine included, user and system */
    uint64_t written_bytes; /* to the disk; 0 if the system does not count bytes */
    uint64_t read_bytes;    /* from the disk; 0 if the system does not count bytes */
} bench_point;

static inline uint64_t bench_clock(clockid_t id)
{
    struct timespec t;

    clock_gettime(id, &t);
    return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

/* Monotonic time. About 25 ns. CLOCK_MONOTONIC has steps of 1 µs on macOS. */
static inline uint64_t bench_now_ns(void)
{
#ifdef CLOCK_MONOTONIC_RAW
    return bench_clock(CLOCK_MONOTONIC_RAW);
#else
    return bench_clock(CLOCK_MONOTONIC);
#endif
}

/* A seed that differs from run to run: the time in microseconds, which JSON holds exactly. */
static inline uint64_t bench_new_seed(void)
{
    return bench_clock(CLOCK_REALTIME) / 1000;
}

/* Reads all the counters. */
bench_point bench_measure_point(void);

/* What a directory and all in it takes on disk: allocated blocks, so holes do not count. */
uint64_t bench_measure_disk(const char *directory);

/* Writes to disk what the kernel still holds back of the files in `directory`. */
void bench_measure_sync(const char *directory);

/*
 * Waits until this process uses less than a tenth of a CPU, or limit_ms have gone: whatever an
 * engine does in the background then belongs to the workload that caused it. Returns the
 * nanoseconds for which it watched a process that was already quiet.
 */
uint64_t bench_measure_quiet(unsigned limit_ms);

/* Sorts the values, of which there is at least one, and returns the middle one. */
double bench_median(double *values, size_t count);

/* Removes the directory and all in it. True when it is gone. */
bool bench_directory_remove(const char *directory);

/* Makes the directory, and those above it. True when it is there. */
bool bench_directory_make(const char *directory);

/* One line about this machine. A NULL `processor` is replaced with the architecture. */
void bench_measure_machine(const char *processor, char *out, size_t size);

void bench_sleep_ms(unsigned ms);

#endif
