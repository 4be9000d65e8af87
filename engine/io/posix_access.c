/* SPDX-License-Identifier: Apache-2.0 */
/*
 * posix_access.c: new files and folders take the mode and owner of a model file.
 *
 * A log or a backup holds the same data as its database, so the same users must be able to read
 * it, and no others. It is created private and opened up afterwards; the umask does not apply.
 *
 * Only files that this process has just created are changed. An existing name is opened without
 * following a link, so a privileged process cannot be led to give away or overwrite another file.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/io/backend.h"
#include "engine/platform/os.h"

void sdb__io_inherit_access(struct io *io, const struct io_file *model)
{
    io->access_model = model && sdb__io_is_native(model->io) ? model : NULL;
}

/*
 * Failures leave the new file private. They are normal for an unprivileged process, which cannot
 * give a file away, and on file systems without owners, such as FAT.
 */
static void copy_access(const struct io_file *model, int fd)
{
    struct stat wanted, created;
    mode_t mode;

    if (sdb__os_copy_access_list(posix_fd(model), NULL, fd)) return;
    if (fstat(posix_fd(model), &wanted) != 0 || fstat(fd, &created) != 0) return;
    mode = (wanted.st_mode & 0666) | S_IRUSR | S_IWUSR;
    if (created.st_gid != wanted.st_gid && fchown(fd, (uid_t)-1, wanted.st_gid) != 0)
        mode = (mode & ~(mode_t)S_IRWXG) | (mode & mode << 3 & S_IRWXG); /* as for other users */
    if (S_ISDIR(created.st_mode)) mode |= (mode & 0444) >> 2 | (created.st_mode & S_ISGID);
    (void)fchmod(fd, mode);
    if (created.st_uid != wanted.st_uid) (void)!fchown(fd, wanted.st_uid, (gid_t)-1);
}

int sdb__posix_create(const struct io *io, struct posix_name name, int flags,
                      struct descriptor *out)
{
    int error;

    if (!io->access_model)
        return sdb__descriptor_open(out, name.folder, name.path, flags | O_CREAT, 0666);
    error = sdb__descriptor_open(out, name.folder, name.path, flags | O_CREAT | O_EXCL, 0600);
    if (!error) copy_access(io->access_model, out->fd);
    if (error != EEXIST || (flags & O_EXCL)) return error;
    return sdb__descriptor_open(out, name.folder, name.path, flags | O_NOFOLLOW, 0);
}

int sdb__posix_create_folder(const struct io *io, struct posix_name name)
{
    int fd, error;

    if (mkdirat(name.folder, name.path, io->access_model ? 0700 : 0777) != 0) return errno;
    if (!io->access_model) return 0;
    fd = sdb__fd_open(name.folder, name.path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW, 0);
    if (fd < 0) {
        error = errno;
        (void)unlinkat(name.folder, name.path, AT_REMOVEDIR);
        return error;
    }
    copy_access(io->access_model, fd);
    (void)close(fd);
    return 0;
}
