/* SPDX-License-Identifier: Apache-2.0 */
/*
 * posix_files.c
 *
 * Idea: names, sizes and locks of the operating system's files, for the backends posix and
 * io_uring.
 *
 * Two kinds of lock keep two writers apart and still name the one that was there first:
 *
 *     bytes 0 … TAG-1   an open-file-description lock (sdb__os_lock). It belongs to the
 *                       open file, so it excludes a second handle of the same process, and
 *                       closing some other descriptor of the file does not drop it. But the
 *                       kernel reports no owner for it (l_pid is -1).
 *     byte TAG          a classic record lock (F_SETLK). It belongs to the process, and F_GETLK
 *                       tells its process id. It excludes nobody; only the message depends on it.
 *
 * They must not overlap, since the two kinds conflict with each other even inside one process. A
 * process never conflicts with its own tag, so that case is recognised by asking the platform
 * (sdb__os_is_locked_by_process). The tag is lost when its process closes any descriptor of
 * the file (that is what classic locks do); then the holder is reported as unknown, and the
 * exclusion still stands.
 *
 * A process that has died loses its tag at once, but its open files, and so the lock, last until
 * the kernel has ended what its io_uring had in flight. So a lock without a known holder is waited
 * for a little.
 *
 * Invariants: I1 a file that was opened is a regular file. I2 descriptors are closed on exec.
 * Costs: a few system calls each; none of this is on a hot path.
 * Not here: reading and writing (posix.c, uring.c).
 */
#include "engine/io/backend.h"
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LOCK_PAUSE_MS = 5, LOCK_PATIENCE_MS = 3000 };

#define LOCK_TAG OS_ACCESS_LOCKS_END /* beyond the data of any file */

/* ---- failing ---- */

/* The status and the advice for an errno of a call on a name. */
static sdb_status judge_name(int error, const char **out_advice)
{
    switch (os_is_bad_name(error) ? EINVAL : error) {
    case ENOENT: *out_advice = "check the path, and that its directory exists"; return SDB_NOTFOUND;
    case EEXIST: *out_advice = "choose another name, or remove it first"; return SDB_EXISTS;
    case EACCES:
    case EPERM:
        *out_advice = "change the permissions of the file or its directory, or run as another user";
        return SDB_READONLY;
    case EROFS:
        *out_advice = "open it read-only, or mount the file system read-write";
        return SDB_READONLY;
    case ENOSPC:
    case EDQUOT: *out_advice = "free some space on that disk, or raise the quota"; return SDB_FULL;
    case EFBIG:
        *out_advice = "the file system or a process limit does not allow that size";
        return SDB_FULL;
    case EISDIR:
    case ENOTDIR:
    case ENXIO:
    case ENODEV:
    case ELOOP:
    case ENAMETOOLONG:
    case ENOTEMPTY:
    case EINVAL:
    case EXDEV: *out_advice = "use another path"; return SDB_INVALID;
    case EBUSY:
    case ETXTBSY: *out_advice = "close the program that uses it"; return SDB_BUSY;
    case ENOTRECOVERABLE:
        *out_advice = "a writer has lost its lock by opening and closing the file outside sdb, or "
                      "another program has locked it with flock; close it there first";
        return SDB_BUSY;
    case ENOMEM: *out_advice = "the system is low on memory"; return SDB_NOMEM;
    case EMFILE:
    case ENFILE:
        *out_advice = "no file descriptor is free: close some files, or raise ulimit -n";
        return SDB_NOMEM;
    default: *out_advice = "check the disk and the kernel's log"; return SDB_IO;
    }
}

sdb_status sdb__posix_fail(const char *verb, const char *path, int error)
{
    const char *advice;
    sdb_status status = judge_name(error, &advice);

    (void)FAIL(status, "cannot %s %s: %s; %s", verb, path, strerror(error), advice);
    return sdb__status_system(error, status);
}

/* ---- files ---- */

static DIR *open_folder(struct posix_name name)
{
    int fd = sdb__fd_open(name.folder, name.path, O_RDONLY | O_DIRECTORY, 0);
    DIR *folder = fd < 0 ? NULL : fdopendir(fd);

    if (fd >= 0 && !folder) {
        (void)close(fd);
        errno = ENOMEM;
    }
    return folder;
}

/*
 * Turns the kernel's cache off for a file. Where the kernel tells what direct I/O wants there, that
 * must not be more than our blocks.
 */
static sdb_status make_direct(const char *path, int fd)
{
    unsigned alignment;

    if (sdb__os_set_direct(fd, &alignment) != 0)
        return FAIL(SDB_INVALID,
                    "cannot open %s for direct I/O: %s; the %s does not support it: open "
                    "it without direct I/O",
                    path, strerror(errno), errno == EOPNOTSUPP ? "platform" : "file system");
    if (alignment > IO_BLOCK)
        return FAIL(SDB_INVALID,
                    "cannot open %s for direct I/O: the disk requires blocks of %u bytes, but sdb "
                    "uses %d; open it without direct I/O", path, alignment, IO_BLOCK);
    return SDB_OK;
}

/*
 * Opened with O_NONBLOCK, so that a FIFO cannot hang us; regular files do not need it afterwards
 * (and io_uring would answer EAGAIN for them).
 */
static sdb_status ready_regular(const char *path, unsigned flags, int fd)
{
    struct stat about;

    if (fstat(fd, &about) != 0) return sdb__posix_fail("examine", path, errno);
    if (!S_ISREG(about.st_mode))
        return FAIL(SDB_INVALID,
                    "cannot open %s: it is %s, not a regular file; use another path", path,
                    S_ISDIR(about.st_mode)    ? "a directory"
                    : S_ISFIFO(about.st_mode) ? "a pipe"
                                              : "a device");
    if (fcntl(fd, F_SETFL, 0) != 0) return sdb__posix_fail("open", path, errno);
    return flags & IO_OPEN_DIRECT ? make_direct(path, fd) : SDB_OK;
}

static sdb_status open_regular(const struct io *io, const char *path, unsigned flags,
                               struct descriptor *out)
{
    struct posix_name name = sdb__posix_name(io, path);
    int how = O_NONBLOCK | ((flags & IO_OPEN_WRITE) ? O_RDWR : O_RDONLY);
    int error = flags & IO_OPEN_CREATE
                    ? sdb__posix_create(io, name, flags & IO_OPEN_NEW ? how | O_EXCL : how, out)
                    : sdb__descriptor_open(out, name.folder, name.path, how, 0);
    sdb_status status;

    if (error) return sdb__posix_fail("open", path, error);
    status = ready_regular(path, flags, out->fd);
    if (status != SDB_OK) sdb__descriptor_close(out);
    return status;
}

sdb_status sdb__posix_open(struct io *io, const char *path, unsigned flags,
                           struct io_file **out_file)
{
    struct posix_file *file = sdb__mem_zalloc(io->allocator, 1, sizeof *file);
    sdb_status status;

    if (!file) return SDB_NOMEM;
    status = open_regular(io, path, flags, &file->descriptor);
    if (status != SDB_OK) {
        sdb__mem_free(io->allocator, file);
        return status;
    }
    *out_file = &file->base;
    return SDB_OK;
}

void sdb__posix_close(struct io_file *base)
{
    struct posix_file *file = (struct posix_file *)base;
    struct flock none = {.l_type = F_UNLCK, .l_whence = SEEK_SET, .l_start = 0, .l_len = LOCK_TAG};

    /*
     * Closing drops the locks, unless a child has inherited the file: its end would be waited for.
     * A child that closes it leaves them alone. What was not synced was not promised either.
     */
    if (file->locker == getpid()) (void)sdb__os_lock_access(posix_fd(base), &none);
    if (file->has_direct) sdb__descriptor_close(&file->direct);
    sdb__descriptor_close(&file->descriptor);
    sdb__mem_free(base->io->allocator, file);
}

sdb_status sdb__posix_size(struct io_file *base, uint64_t *out_bytes)
{
    struct stat about;

    if (fstat(posix_fd(base), &about) != 0) return sdb__posix_fail("examine", base->path, errno);
    *out_bytes = (uint64_t)about.st_size;
    return SDB_OK;
}

sdb_status sdb__posix_truncate(struct io_file *base, uint64_t bytes)
{
    int result;

    do {
        result = ftruncate(posix_fd(base), (off_t)bytes);
    } while (result != 0 && errno == EINTR);
    /* The size was judged before, so EINVAL means that it is too large for this file system. */
    if (result != 0)
        return sdb__posix_fail("resize", base->path, errno == EINVAL ? EFBIG : errno);
    return SDB_OK;
}

/* ---- locks ---- */

/* The process that holds the lock, or 0. */
static int64_t find_holder(int fd)
{
    struct flock tag = {.l_type = F_WRLCK, .l_whence = SEEK_SET, .l_start = LOCK_TAG, .l_len = 1};

    if (fcntl(fd, F_GETLK, &tag) == 0 && tag.l_type != F_UNLCK && tag.l_pid > 0)
        return (int64_t)tag.l_pid;
    return sdb__os_is_locked_by_process(fd) ? (int64_t)getpid() : 0;
}

static sdb_status fail_busy(const char *path, int64_t holder)
{
    if (holder == (int64_t)getpid())
        return FAIL(SDB_BUSY, "%s is already open in this process (%lld); close it there first",
                    path, (long long)holder);
    if (holder)
        return FAIL(SDB_BUSY, "%s is in use by process %lld; close it there first", path,
                    (long long)holder);
    return FAIL(SDB_BUSY, "%s is in use by another process; close it there first", path);
}

static sdb_status fail_lock(const char *path, int error)
{
    const sdb_status status = sdb__posix_fail("lock", path, error);

    if (!OS_IS_LINUX_PLATFORM || (error != EPERM && error != EINVAL)) return status;
    (void)FAIL(status, "cannot lock %s: %s; if a sandbox refuses open-file-description locks, "
               "build sdb with --with-platform=posix", path, strerror(error));
    return sdb__status_system(error, status);
}

sdb_status sdb__posix_lock(struct io_file *base, enum io_lock lock, int64_t *out_holder)
{
    int fd = posix_fd(base);
    short type = lock == IO_LOCK_EXCLUSIVE ? F_WRLCK : F_RDLCK;
    struct flock data = {.l_type = type, .l_whence = SEEK_SET, .l_start = 0, .l_len = LOCK_TAG};
    struct flock tag = {.l_type = type, .l_whence = SEEK_SET, .l_start = LOCK_TAG, .l_len = 1};

    for (unsigned waited_ms = 0; sdb__os_lock_access(fd, &data) != 0; waited_ms += LOCK_PAUSE_MS) {
        if (errno != EAGAIN && errno != EACCES) return fail_lock(base->path, errno);
        *out_holder = find_holder(fd);
        if (*out_holder || waited_ms >= LOCK_PATIENCE_MS)
            return fail_busy(base->path, *out_holder);
        sdb__clock_sleep_ns(LOCK_PAUSE_MS * UINT64_C(1000000));
    }
    (void)sdb__os_lock_showing_pid(fd, &tag); /* only for the message of others */
    ((struct posix_file *)base)->locker = getpid();
    return SDB_OK;
}

/* ---- names ---- */

sdb_status sdb__posix_remove(struct io *io, const char *path)
{
    struct posix_name name = sdb__posix_name(io, path);

    if (unlinkat(name.folder, name.path, 0) != 0) return sdb__posix_fail("remove", path, errno);
    return SDB_OK;
}

sdb_status sdb__posix_rename(struct io *io, const char *from, const char *to)
{
    struct posix_name old = sdb__posix_name(io, from), new = sdb__posix_name(io, to);

    if (renameat(old.folder, old.path, new.folder, new.path) != 0) {
        int error = errno;
        const char *advice;
        sdb_status status = judge_name(error, &advice);

        (void)FAIL(status, "cannot rename %s to %s: %s; %s", from, to, strerror(error), advice);
        return sdb__status_system(error, status);
    }
    return SDB_OK;
}

sdb_status sdb__posix_folder_make(struct io *io, const char *path)
{
    int error = sdb__posix_create_folder(io, sdb__posix_name(io, path));

    return error ? sdb__posix_fail("create the directory", path, error) : SDB_OK;
}

sdb_status sdb__posix_folder_remove(struct io *io, const char *path)
{
    struct posix_name name = sdb__posix_name(io, path);

    if (unlinkat(name.folder, name.path, AT_REMOVEDIR) != 0)
        return sdb__posix_fail("remove the directory", path, errno == EEXIST ? ENOTEMPTY : errno);
    return SDB_OK;
}

sdb_status sdb__posix_folder_list(struct io *io, const char *path, io_name_fn fn, void *context)
{
    DIR *folder = open_folder(sdb__posix_name(io, path));
    sdb_status status = SDB_OK;
    int error = 0;

    if (!folder) return sdb__posix_fail("list the directory", path, errno);
    while (status == SDB_OK) {
        struct dirent *entry;

        errno = 0;
        entry = readdir(folder);
        if (!entry) {
            error = errno;
            break;
        }
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
        status = fn(context, entry->d_name);
    }
    (void)closedir(folder);
    return error ? sdb__posix_fail("list the directory", path, error) : status;
}

sdb_status sdb__posix_folder_sync(struct io *io, const char *path)
{
    struct posix_name name = sdb__posix_name(io, path);
    int fd = sdb__fd_open(name.folder, name.path, O_RDONLY | O_DIRECTORY, 0), result, error;

    if (fd < 0 && errno == EACCES) /* fsync needs read permission, which mode 0300 lacks */
        return sdb__os_sync_unreadable_folder(name.folder, name.path) == 0
                   ? SDB_OK : sdb__posix_fail("sync the directory", path, errno);
    if (fd < 0) return sdb__posix_fail("open the directory", path, errno);
    do {
        result = fsync(fd);
    } while (result != 0 && errno == EINTR);
    error = result != 0 ? errno : 0;
    (void)close(fd);
    /* EINVAL: some file systems (of networks) have no sync for folders; they keep names anyway. */
    if (error && error != EINVAL) return sdb__posix_fail("sync the directory", path, error);
    return SDB_OK;
}
