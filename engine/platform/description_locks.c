/* SPDX-License-Identifier: Apache-2.0 */
/* description_locks.c: open-file-description locks, for the Linux platform and for macOS. */
#include "engine/platform/os.h"

int sdb__os_open(int folder, const char *path, int flags, mode_t mode)
{
    return openat(folder, path, flags | O_CLOEXEC, mode);
}

int sdb__os_lock(int fd, const struct flock *range)
{
    return fcntl(fd, F_OFD_SETLK, range);
}

int sdb__os_lock_find(int fd, struct flock *range)
{
    return fcntl(fd, F_OFD_GETLK, range);
}

int sdb__os_lock_access(int fd, const struct flock *range)
{
    return sdb__os_lock(fd, range);
}

int sdb__os_lock_showing_pid(int fd, const struct flock *range)
{
    return fcntl(fd, F_SETLK, range);
}

void sdb__os_locks_before_fork(void) {}

void sdb__os_locks_after_fork(bool is_child)
{
    (void)is_child;
}
