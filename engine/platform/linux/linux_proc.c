/* SPDX-License-Identifier: Apache-2.0 */
/* linux_proc.c: what /proc tells about locks and open files. */
#include <dirent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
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
