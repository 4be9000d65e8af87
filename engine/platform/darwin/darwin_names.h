/* SPDX-License-Identifier: Apache-2.0 */
/*
 * darwin_names.h: names of POSIX.1-2024 and glibc that macOS lacks, or defines in another way.
 * The build includes it in every file.
 */
#if !defined SDB_ENGINE_PLATFORM_DARWIN_DARWIN_NAMES_H && defined __APPLE__
#define SDB_ENGINE_PLATFORM_DARWIN_DARWIN_NAMES_H

#include <crt_externs.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>
#include <xlocale.h>

/* Every sync must survive a power failure. */
int sdb__os_full_sync(int fd);
#define fsync(fd) sdb__os_full_sync(fd)
#define fdatasync(fd) sdb__os_full_sync(fd)

/* As on Linux, timeouts must not run while the machine sleeps. macOS's clock of this name does. */
#undef CLOCK_MONOTONIC
#define CLOCK_MONOTONIC CLOCK_UPTIME_RAW

#define st_atim st_atimespec
#define st_ctim st_ctimespec
#define st_mtim st_mtimespec
#define environ (*_NSGetEnviron())
#define secure_getenv(name) (issetugid() ? NULL : getenv(name))

static inline void darwin_explicit_bzero(void *memory, size_t size)
{
    memset(memory, 0, size);
    __asm__ volatile("" : : "r"(memory) : "memory");
}
#define explicit_bzero darwin_explicit_bzero

static inline int darwin_pipe2(int ends[2], int flags)
{
    if (pipe(ends) != 0) return -1;
    for (int i = 0; i < 2; i++) {
        (void)fcntl(ends[i], F_SETFD, flags & O_CLOEXEC ? FD_CLOEXEC : 0);
        (void)fcntl(ends[i], F_SETFL, flags & O_NONBLOCK);
    }
    return 0;
}
#define pipe2 darwin_pipe2

struct darwin_order {
    int (*compare)(const void *a, const void *b, void *context);
    void *context;
};

static inline int darwin_compare(void *context, const void *a, const void *b)
{
    const struct darwin_order *order = context;

    return order->compare(a, b, order->context);
}
#define qsort_r(base, count, size, compare, context)                                               \
    qsort_r(base, count, size, &(struct darwin_order){compare, context}, darwin_compare)

#endif
