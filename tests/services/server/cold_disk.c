/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cold_disk.c: preloaded into a server under test. The system's cache never has any data.
 *
 * Files in the current folder control it. A read of a database on the main thread, which runs the
 * event loop, appends its stack to "loop-reads" if that exists. While "gate" exists, such a read on
 * another thread appends its stack there, and waits. While "cold-log" exists, the log counts as a
 * database. The next read of the log after "bad-log" appears removes that file, and fails.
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

enum file_kind { OTHER_FILE, DATABASE_FILE, LOG_FILE };

static enum file_kind kind_of(int fd)
{
    char link[64], path[PATH_MAX];
    ssize_t size;

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    size = readlink(link, path, sizeof path);
    if (size > 0 && memmem(path, (size_t)size, ".sdb-wal/", 9)) return LOG_FILE;
    return size > 4 && memcmp(path + size - 4, ".sdb", 4) == 0 ? DATABASE_FILE : OTHER_FILE;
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
    const enum file_kind kind = kind_of(fd);

    if (kind == LOG_FILE && unlink("bad-log") == 0) {
        errno = EIO;
        return -1;
    }
    if (kind == DATABASE_FILE || (kind == LOG_FILE && access("cold-log", F_OK) == 0)) {
        const bool is_loop = syscall(SYS_gettid) == getpid();

        append_stack(is_loop ? "loop-reads" : "gate");
        while (!is_loop && access("gate", F_OK) == 0) (void)usleep(1000);
    }
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

INTERPOSED ssize_t preadv2(int fp, const struct iovec *iovec, int count, off_t offset, int flags)
{
    if (!(flags & RWF_NOWAIT)) return syscall(SYS_preadv2, fp, iovec, count, offset, 0L, flags);
    errno = EAGAIN;
    return -1;
}
