/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_access.c: narrows the permissions of an existing file that is about to receive a copy.
 *
 * Permissions are only ever removed, and the owner's are kept. posix_access.c covers new files.
 */
#include "engine/io/copy_access.h"

#include <errno.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"

mode_t sdb__access_allowed(const struct stat *source, bool is_same_group)
{
    const mode_t everyone = source->st_mode & (source->st_mode >> 3) & S_IRWXO;

    return S_IRWXU | (is_same_group ? source->st_mode & (S_IRWXG | S_IRWXO)
                                    : (mode_t)(everyone << 3 | everyone));
}

mode_t sdb__access_denied(const struct stat *source, bool is_same_group)
{
    const mode_t allowed = sdb__access_allowed(source, is_same_group);

    return (mode_t)((allowed & S_IRGRP ? 0 : S_IRWXG) | (allowed & S_IROTH ? 0 : S_IRWXO));
}

sdb_status sdb__access_narrow(int fd, const char *path, const struct stat *source)
{
    struct stat copy;

    if ((fd < 0 ? stat(path, &copy) : fstat(fd, &copy)) != 0)
        return errno == ENOENT ? SDB_OK : sdb__posix_fail("examine", path, errno);
    const mode_t denied = sdb__access_denied(source, copy.st_gid == source->st_gid);
    const mode_t mode = copy.st_mode & 07777 & ~denied;

    if (!(copy.st_mode & denied) || !(S_ISREG(copy.st_mode) || S_ISDIR(copy.st_mode)))
        return SDB_OK;
    if ((fd < 0 ? chmod(path, mode) : fchmod(fd, mode)) == 0 || errno == ENOENT) return SDB_OK;
    if (errno != EPERM && errno != ENOTSUP && errno != ENOSYS)
        return sdb__posix_fail("change the mode of", path, errno);
    if (copy.st_uid == geteuid()) return SDB_OK; /* FAT and CIFS give all files one mode */
    return FAIL(SDB_READONLY, "%s is open to users who cannot read the source, and only its owner "
                "can change that: have its mode set to %03o, or copy to a new file", path,
                (unsigned)mode);
}

bool sdb__io_stat(const struct io_file *file, struct stat *out)
{
    return sdb__io_is_native(file->io) && fstat(posix_fd(file), out) == 0;
}

sdb_status sdb__io_narrow(const struct io_file *copy, const struct io_file *source)
{
    struct stat facts;

    if (!sdb__io_is_native(copy->io) || !sdb__io_stat(source, &facts)) return SDB_OK;
    return sdb__access_narrow(posix_fd(copy), copy->path, &facts);
}
