/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/io/descriptor.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "engine/platform/os.h"

int sdb__fd_raise(int fd)
{
    int higher, error;

    if (fd < 0 || fd > STDERR_FILENO) return fd;
    higher = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    error = errno == EINVAL ? EMFILE : errno; /* EINVAL: the limit is 3 or lower */
    (void)close(fd);
    errno = error;
    return higher;
}

int sdb__fd_open(int folder, const char *path, int flags, mode_t mode)
{
    int fd;

    do {
        fd = sdb__os_open(folder, path, flags | O_NOCTTY, mode);
    } while (fd < 0 && errno == EINTR);
    return sdb__fd_raise(fd);
}

static void close_fd(void *context)
{
    struct descriptor *descriptor = context;

    if (descriptor->fd >= 0) (void)close(descriptor->fd);
    descriptor->fd = -1;
}

void sdb__descriptor_adopt(struct descriptor *descriptor, int fd)
{
    descriptor->fd = fd;
    sdb__fork_watch_add(&descriptor->watch, close_fd, descriptor);
}

int sdb__descriptor_open(struct descriptor *descriptor, int folder, const char *path, int flags,
                         mode_t mode)
{
    int fd, error;

    sdb__fork_block();
    fd = sdb__fd_open(folder, path, flags, mode);
    error = fd < 0 ? errno : 0;
    if (fd >= 0) sdb__descriptor_adopt(descriptor, fd);
    sdb__fork_unblock();
    return error;
}

int sdb__descriptor_finish(struct descriptor *out, int fd)
{
    int error = 0;

    *out = (struct descriptor){.fd = -1};
    fd = sdb__fd_raise(fd);
    if (fd >= 0) sdb__descriptor_adopt(out, fd);
    else error = errno;
    sdb__fork_unblock();
    return error;
}

void sdb__descriptor_close(struct descriptor *descriptor)
{
    sdb__fork_block();
    sdb__fork_watch_remove(&descriptor->watch);
    close_fd(descriptor);
    sdb__fork_unblock();
}

/* NFS has only link, and FAT only an exclusive rename. */
int sdb__rename_new(const char *from, const char *to)
{
    if (link(from, to) == 0) {
        (void)unlink(from);
        return 0;
    }
    if (errno == EEXIST) return -1;
    return sdb__os_rename_exclusive(from, to);
}
