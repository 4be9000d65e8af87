/* SPDX-License-Identifier: Apache-2.0 */
/* portable_files.c: file operations for which Linux has calls of its own. */
#include "engine/platform/os_internal.h"

#ifdef __linux__
#include <linux/fs.h>
#include <sys/ioctl.h>
#endif

/* macOS has no posix_fallocate. */
int sdb__os_reserve_for_mapping(int fd, size_t size)
{
    static char zeros[64 * 1024]; /* not const, so that it takes no space in the library */

#ifdef __linux__
    /* On a full btrfs, a store would otherwise raise SIGBUS. Other file systems refuse the flag. */
    (void)ioctl(fd, FS_IOC_SETFLAGS, &(int){FS_NOCOW_FL});
#endif
    for (size_t at = 0; at < size;) {
        const size_t part = size - at < sizeof zeros ? size - at : sizeof zeros;
        const ssize_t written = pwrite(fd, zeros, part, (off_t)at);

        if (written > 0) at += (size_t)written;
        else if (written == 0 || errno != EINTR) return os_fail(written ? errno : ENOSPC);
    }
    return 0;
}

/* POSIX allows sync() to return before anything is durable. */
int sdb__os_sync_unreadable_folder(int folder, const char *path)
{
    (void)folder, (void)path;
    return os_fail(EACCES);
}

int sdb__os_replace_descriptor(int from, int to)
{
    return dup2(from, to) < 0 ? -1 : fcntl(to, F_SETFD, FD_CLOEXEC);
}
