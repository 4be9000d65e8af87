/* SPDX-License-Identifier: Apache-2.0 */
/*
 * watched_disk.c: preloaded into servers by tests in Python. The system's cache never has any data.
 *
 * While the file "waits-PID" exists, the main thread, which runs the event loop, appends its stack
 * there for each read or sync of any file. While "gate-PID" exists, a sync on another thread waits.
 * While "broken-PID" exists, a sync fails.
 */
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define INTERPOSED __attribute__((visibility("default")))

static void note_disk_wait(bool is_sync)
{
    enum { FRAMES = 32 };
    const bool is_loop = syscall(SYS_gettid) == getpid();
    void *frames[FRAMES];
    char path[32];
    int fd;

    (void)snprintf(path, sizeof path, "%s-%d", is_loop ? "waits" : "gate", (int)getpid());
    while (!is_loop && is_sync && access(path, F_OK) == 0) (void)usleep(1000);
    fd = is_loop ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (fd < 0) return;
    backtrace_symbols_fd(frames, backtrace(frames, FRAMES), fd);
    (void)close(fd);
}

INTERPOSED ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    note_disk_wait(false);
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

INTERPOSED ssize_t preadv2(int fp, const struct iovec *iovec, int count, off_t offset, int flags)
{
    if (!(flags & RWF_NOWAIT)) return syscall(SYS_preadv2, fp, iovec, count, offset, 0L, flags);
    errno = EAGAIN;
    return -1;
}

static int sync_file(long call, int fd)
{
    char path[32];

    note_disk_wait(true);
    (void)snprintf(path, sizeof path, "broken-%d", (int)getpid());
    if (access(path, F_OK) != 0) return (int)syscall(call, fd);
    errno = EIO;
    return -1;
}

INTERPOSED int fsync(int fd)
{
    return sync_file(SYS_fsync, fd);
}

INTERPOSED int fdatasync(int fildes)
{
    return sync_file(SYS_fdatasync, fildes);
}
