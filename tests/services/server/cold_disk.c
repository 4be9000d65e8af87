/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cold_disk.c: preloaded into a server by loop_waits.py. The system's cache never has any data.
 *
 * Files in the current folder control it. A read of a database on the main thread, which runs the
 * event loop, appends its stack to "loop-reads" if that exists. While "gate" exists, such a read on
 * another thread appends its stack there, and waits. A read on the main thread that is refused
 * because it would wait appends a byte to "loop-misses".
 */
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define INTERPOSED __attribute__((visibility("default")))

static bool is_database(int fd)
{
    char link[64], path[PATH_MAX];
    ssize_t size;

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    size = readlink(link, path, sizeof path);
    return size > 4 && memcmp(path + size - 4, ".sdb", 4) == 0;
}

static void append_stack(const char *path)
{
    enum { FRAMES = 48 };
    const int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
    void *frames[FRAMES];

    if (fd < 0) return;
    backtrace_symbols_fd(frames, backtrace(frames, FRAMES), fd);
    (void)close(fd);
}

INTERPOSED ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    if (is_database(fd)) {
        const bool is_loop = syscall(SYS_gettid) == getpid();

        append_stack(is_loop ? "loop-reads" : "gate");
        while (!is_loop && access("gate", F_OK) == 0) (void)usleep(1000);
    }
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

static void count_miss(void)
{
    const int fd = open("loop-misses", O_WRONLY | O_APPEND | O_CLOEXEC);

    if (fd < 0) return;
    (void)dprintf(fd, ".");
    (void)close(fd);
}

INTERPOSED ssize_t preadv2(int fp, const struct iovec *iovec, int count, off_t offset, int flags)
{
    if (!(flags & RWF_NOWAIT)) return syscall(SYS_preadv2, fp, iovec, count, offset, 0L, flags);
    if (syscall(SYS_gettid) == getpid()) count_miss();
    errno = EAGAIN;
    return -1;
}
