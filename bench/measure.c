/* SPDX-License-Identifier: Apache-2.0 */
/*
 * measure.c
 *
 * Idea: ask the kernel, never the engine. What an engine counts itself cannot be compared.
 *
 * Invariants:
 *   I1  bench_directory_remove is only given directories that this program named (workload.c).
 *   I2  A counter that the system hides reads as 0; it is not an error.
 *
 * Costs: a point takes two system calls, so it stands outside loops.
 *
 * Source: getrusage(2) on Linux: bytes that this process made the kernel send to the storage
 * layer, counted when a page becomes dirty. That includes pages dirtied through a mapping, which is
 * how LMDB with WRITEMAP writes, and O_DIRECT, and the threads of io_uring.
 * Not here: latencies (histogram.c).
 */
#include "bench/measure.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "engine/platform/os.h"

enum { OPEN_DIRECTORIES = 16, QUIET_STEP_MS = 50 };

bench_point bench_measure_point(void)
{
    bench_point point = {0};
    struct rusage usage;

    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        point.read_bytes = (uint64_t)usage.ru_inblock * OS_USAGE_BLOCK_BYTES;
        point.written_bytes = (uint64_t)usage.ru_oublock * OS_USAGE_BLOCK_BYTES;
    }
    point.cpu_ns = bench_clock(CLOCK_PROCESS_CPUTIME_ID);
    point.wall_ns = bench_now_ns();
    return point;
}

static uint64_t disk_sum; /* nftw has no context argument; only the main thread measures */

static int disk_add(const char *path, const struct stat *info, int kind, struct FTW *where)
{
    (void)path;
    (void)kind;
    (void)where;
    disk_sum += (uint64_t)info->st_blocks * 512u;
    return 0;
}

uint64_t bench_measure_disk(const char *directory)
{
    disk_sum = 0;
    if (nftw(directory, disk_add, OPEN_DIRECTORIES, FTW_PHYS) != 0) return 0;
    return disk_sum;
}

static int sync_one(const char *path, const struct stat *info, int kind, struct FTW *where)
{
    int fd = kind == FTW_D || (kind == FTW_F && S_ISREG(info->st_mode))
                 ? open(path, O_RDONLY | O_CLOEXEC) : -1;

    (void)where;
    if (fd < 0) return 0;
    (void)fsync(fd);
    close(fd);
    return 0;
}

void bench_measure_sync(const char *directory)
{
    (void)nftw(directory, sync_one, OPEN_DIRECTORIES, FTW_PHYS);
}

void bench_sleep_ms(unsigned ms)
{
    struct timespec t = {.tv_sec = ms / 1000, .tv_nsec = (long)(ms % 1000) * 1000000};

    nanosleep(&t, NULL);
}

uint64_t bench_measure_quiet(unsigned limit_ms)
{
    unsigned quiet = 0;

    for (unsigned gone = 0; gone < limit_ms && quiet < 2; gone += QUIET_STEP_MS) {
        uint64_t before = bench_clock(CLOCK_PROCESS_CPUTIME_ID);
        uint64_t used;

        bench_sleep_ms(QUIET_STEP_MS);
        used = bench_clock(CLOCK_PROCESS_CPUTIME_ID) - before;
        quiet = used < QUIET_STEP_MS * 100000u ? quiet + 1 : 0;
    }
    return (uint64_t)quiet * QUIET_STEP_MS * 1000000;
}

static int remove_one(const char *path, const struct stat *info, int kind, struct FTW *where)
{
    (void)info;
    (void)kind;
    (void)where;
    return remove(path);
}

bool bench_directory_remove(const char *directory)
{
    struct stat info;

    (void)nftw(directory, remove_one, OPEN_DIRECTORIES, FTW_DEPTH | FTW_PHYS);
    return lstat(directory, &info) != 0 && errno == ENOENT;
}

bool bench_directory_make(const char *directory)
{
    char path[4096];
    size_t length = strlen(directory);
    struct stat info;

    if (length == 0 || length >= sizeof path) return false;
    memcpy(path, directory, length + 1);
    for (size_t i = 1; i < length; i++) {
        if (path[i] != '/') continue;
        path[i] = '\0';
        (void)mkdir(path, 0777); /* what matters is the last one */
        path[i] = '/';
    }
    if (mkdir(path, 0777) == 0) return true;
    return errno == EEXIST && stat(path, &info) == 0 && S_ISDIR(info.st_mode);
}

void bench_measure_machine(const char *processor, char *out, size_t size)
{
    double memory = (double)sysconf(_SC_PHYS_PAGES) * (double)sysconf(_SC_PAGESIZE);
    struct utsname system;

    if (uname(&system) < 0) memset(&system, 0, sizeof system);
    snprintf(out, size, "%s, %ld processors, %.1f GiB of memory, %s %s",
             processor ? processor : system.machine, sysconf(_SC_NPROCESSORS_ONLN),
             memory / (1 << 30), system.sysname, system.release);
}

static int compare_measurements(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

double bench_median(double *values, size_t count)
{
    qsort(values, count, sizeof *values, compare_measurements);
    return values[count / 2];
}
