/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_folder.c: the work folder of a conversion, which is also its lock.
 *
 * The holder removes the folder before it unlocks it. A waiter therefore checks that the folder it
 * has locked still has the name, and otherwise starts again.
 */
#include "sql-lite-frontend/files/convert/convert_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/descriptor.h"

enum { FOLDER_FLAGS = O_RDONLY | O_DIRECTORY | O_NOFOLLOW };

static void remove_log(int folder)
{
    const int fd = sdb__fd_open(folder, "copy-wal", FOLDER_FLAGS, 0);
    DIR *log = fd < 0 ? NULL : fdopendir(fd);

    if (!log) {
        if (fd >= 0) (void)close(fd);
        return;
    }
    for (const struct dirent *entry; (entry = readdir(log));)
        if (entry->d_name[0] != '.') (void)unlinkat(fd, entry->d_name, 0);
    (void)closedir(log);
    (void)unlinkat(folder, "copy-wal", AT_REMOVEDIR);
}

static void clear(int folder)
{
    static const char *const names[] = {"copy", "copy-new", "merged", "original"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) (void)unlinkat(folder, names[i], 0);
    remove_log(folder);
}

void sdb__folder_remove(const char *path)
{
    const int fd = sdb__fd_open(AT_FDCWD, path, FOLDER_FLAGS, 0);

    if (fd >= 0) {
        clear(fd);
        (void)close(fd);
    }
    (void)rmdir(path);
}

/* SDB_END: the previous holder has removed the folder. */
static sdb_status lock_opened(const char *path, int fd)
{
    struct stat locked, named;

    if (flock(fd, LOCK_EX) != 0)
        return errno == EINTR ? SDB_END : sdb__posix_fail("lock", path, errno);
    if (fstat(fd, &locked) != 0 || lstat(path, &named) != 0 || locked.st_ino != named.st_ino)
        return SDB_END;
    /* Its owner could exchange the files in it. */
    if (locked.st_uid != geteuid())
        return FAIL(SDB_READONLY, "%s belongs to another user; remove it first", path);
    clear(fd);
    return SDB_OK;
}

sdb_status sdb__folder_lock(const char *path, int *out_fd)
{
    sdb_status status = SDB_END;

    while (status == SDB_END) {
        int fd;

        if (mkdir(path, S_IRWXU) != 0 && errno != EEXIST)
            return sdb__posix_fail("create", path, errno);
        fd = sdb__fd_open(AT_FDCWD, path, FOLDER_FLAGS, 0);
        if (fd < 0 && errno == ENOENT) continue;
        if (fd < 0) return sdb__posix_fail("open", path, errno);
        status = lock_opened(path, fd);
        if (status == SDB_OK) *out_fd = fd;
        else (void)close(fd);
    }
    return status;
}
