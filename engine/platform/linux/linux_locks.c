/* SPDX-License-Identifier: Apache-2.0 */
/* linux_locks.c: locks that fcntl does not report. */
#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "engine/platform/os_internal.h"

/* A lock is a line like "lock: 1: OFDLCK ADVISORY WRITE -1 fe:00:1234 0 4611686018427387903". */
static bool describes_lock(int folder, const char *name, const char *file_id)
{
    const int fd = sdb__os_open(folder, name, O_RDONLY, 0);
    char text[1024];
    const char *line;
    ssize_t size;

    if (fd < 0) return false;
    size = read(fd, text, sizeof text - 1);
    (void)close(fd);
    text[size > 0 ? size : 0] = 0;
    line = strstr(text, " OFDLCK ");
    return line && strstr(line, file_id);
}

bool sdb__os_is_locked_by_process(int fd)
{
    struct stat about;
    DIR *folder = fstat(fd, &about) == 0 ? opendir("/proc/self/fdinfo") : NULL;
    char file_id[64];
    bool is_found = false;

    if (!folder) return false;
    (void)snprintf(file_id, sizeof file_id, " %02x:%02x:%llu ", major(about.st_dev),
                   minor(about.st_dev), (unsigned long long)about.st_ino);
    for (const struct dirent *entry; !is_found && (entry = readdir(folder));)
        is_found = describes_lock(dirfd(folder), entry->d_name, file_id);
    (void)closedir(folder);
    return is_found;
}

/* The mark is a shared flock. An exclusive one is another program's. */
bool sdb__os_has_foreign_writer(int fd)
{
    bool is_marked;

    if (!sdb__os_is_local_file(fd)) return false;
    is_marked = flock(fd, LOCK_EX | LOCK_NB) != 0 && flock(fd, LOCK_SH | LOCK_NB) == 0;
    (void)flock(fd, LOCK_UN);
    return is_marked;
}
