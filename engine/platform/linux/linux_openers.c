/* SPDX-License-Identifier: Apache-2.0 */
/*
 * linux_openers.c: finds a program that has a file open, by a write lease or through /proc. Both
 * platforms try that, because replacing a SQLite file under an idle connection loses its writes.
 */
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "engine/platform/os_internal.h"

/* Compares names first: stat() on another process's file could hang on a dead network mount. */
static unsigned count_descriptors(const char *path, const struct stat *file, long pid)
{
    const char *base = strrchr(path, '/');
    char text[PATH_MAX];
    unsigned count = 0;
    DIR *folder;

    (void)snprintf(text, sizeof text, "/proc/%ld/fd", pid);
    folder = opendir(text);
    if (!folder) return 0;
    for (const struct dirent *entry; (entry = readdir(folder));) {
        const ssize_t size = readlinkat(dirfd(folder), entry->d_name, text, sizeof text - 1);
        struct stat about;

        if (size <= 0 || *text != '/') continue;
        text[size] = '\0';
        if (file->st_nlink == 1 && strcmp(strrchr(text, '/'), base) != 0) continue;
        count += fstatat(dirfd(folder), entry->d_name, &about, 0) == 0 &&
                 about.st_dev == file->st_dev && about.st_ino == file->st_ino;
    }
    (void)closedir(folder);
    return count;
}

static long find_in_proc(const char *path, const struct stat *file)
{
    DIR *folder = opendir("/proc");
    long found = 0;

    if (!folder) return 0;
    for (const struct dirent *entry; !found && (entry = readdir(folder));) {
        const long pid = strtol(entry->d_name, NULL, 10);

        if (pid > 0 && pid != getpid() && count_descriptors(path, file, pid)) found = pid;
    }
    (void)closedir(folder);
    return found;
}

/* Returns 0, EAGAIN if the file is open elsewhere, or another errno if leases are unavailable. */
static int try_lease(int fd)
{
    /* An open() during the lease raises a signal. SIGURG is ignored by default; SIGIO kills. */
    if (fcntl(fd, F_SETSIG, SIGURG) != 0 || fcntl(fd, F_SETLEASE, F_WRLCK) != 0) return errno;
    (void)fcntl(fd, F_SETLEASE, F_UNLCK);
    return 0;
}

long sdb__os_find_opener(int fd, const char *absolute_path)
{
    const int error = try_lease(fd);
    struct stat file;
    long pid;

    if (!error) return 0;
    if (fstat(fd, &file) != 0) return -1;
    pid = find_in_proc(absolute_path, &file);
    if (pid || error != EAGAIN) return pid;
    /* This process may hold a descriptor of its own, from mkstemp() for example. */
    return count_descriptors(absolute_path, &file, getpid()) <= 1 ? -1 : 0;
}
