/* SPDX-License-Identifier: Apache-2.0 */
/* linux_files.c: direct I/O, allocation and writeback. It uses syscall() for what musl lacks. */
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>

#include "engine/platform/linux/linux_calls.h"
#include "engine/platform/os_internal.h"

#ifndef RWF_DONTCACHE
#define RWF_DONTCACHE 0x80 /* missing from older headers */
#endif

int sdb__os_reopen_direct(int fd)
{
    char path[32];

    (void)snprintf(path, sizeof path, OS_FD_PATH, fd);
    return sdb__os_open(AT_FDCWD, path, O_RDONLY | O_DIRECT, 0);
}

int sdb__os_set_direct(int fd, unsigned *out_alignment)
{
    *out_alignment = 0;
#ifdef STATX_DIOALIGN
    struct statx about;

    if (statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &about) == 0 &&
        (about.stx_mask & STATX_DIOALIGN))
        *out_alignment = about.stx_dio_offset_align > about.stx_dio_mem_align
                             ? about.stx_dio_offset_align : about.stx_dio_mem_align;
#endif
    return fcntl(fd, F_SETFL, O_DIRECT);
}

ssize_t sdb__os_write_uncached(int fd, const void *data, size_t size, uint64_t offset)
{
    const struct iovec part = {(void *)data, size};

    return syscall(SYS_pwritev2, (long)fd, &part, 1L, (long)offset, 0L, (long)RWF_DONTCACHE);
}

ssize_t sdb__os_read_cached(int fd, void *to, size_t size, uint64_t offset)
{
    const struct iovec part = {to, size};

#ifdef __GLIBC__
    return preadv2(fd, &part, 1, (off_t)offset, RWF_NOWAIT);
#else
    return syscall(SYS_preadv2, (long)fd, &part, 1L, (long)offset, 0L, (long)RWF_NOWAIT);
#endif
}

bool sdb__linux_close_from(int first)
{
#ifdef SYS_close_range
    return syscall(SYS_close_range, first, ~0U, 0) == 0;
#else
    (void)first;
    return false;
#endif
}

int sdb__os_allocate(int fd, uint64_t offset, uint64_t size, bool frees)
{
    return fallocate(fd, frees ? FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE : 0, (off_t)offset,
                     (off_t)size);
}

int sdb__os_reserve_for_mapping(int fd, size_t size)
{
    int flags = 0, error;

    /* btrfs otherwise needs new space after each writeback. Other file systems refuse the flag. */
    if (syscall(SYS_ioctl, fd, FS_IOC_GETFLAGS, &flags) == 0) {
        flags = (flags & ~FS_COMPR_FL & ~FS_NOCOMP_FL) | FS_NOCOW_FL;
        (void)syscall(SYS_ioctl, fd, FS_IOC_SETFLAGS, &flags);
    }
    error = posix_fallocate(fd, 0, (off_t)size);
    return error ? os_fail(error) : 0;
}

int sdb__os_write_back(int fd, uint64_t offset, uint64_t size, enum os_writeback mode)
{
    static const unsigned flags[] = {
        [OS_WRITEBACK_PROBE] = 0, [OS_WRITEBACK_START] = SYNC_FILE_RANGE_WRITE,
        [OS_WRITEBACK_WAIT] = SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER};

    return sync_file_range(fd, (off_t)offset, (off_t)size, flags[mode]);
}

void sdb__os_will_read(int fd, uint64_t offset, uint64_t size)
{
    (void)posix_fadvise(fd, (off_t)offset, (off_t)size, POSIX_FADV_WILLNEED);
}

int sdb__os_sync_unreadable_folder(int folder, const char *path)
{
    const int fd = sdb__os_open(folder, path, O_TMPFILE | O_WRONLY, 0600);

    if (fd < 0 && errno == EOPNOTSUPP) {
        sync();
        return 0;
    }
    if (fd < 0) return -1;
    return syncfs(fd) == 0 ? close(fd) : os_close_failed(fd);
}

int sdb__os_rename_exclusive(const char *from, const char *to)
{
    return (int)syscall(SYS_renameat2, AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE);
}

int sdb__os_replace_descriptor(int from, int to)
{
    return dup3(from, to, O_CLOEXEC);
}

bool sdb__os_overwrites_in_place(int fd)
{
    struct statfs about;
    int flags = 0;

    if (fstatfs(fd, &about) != 0) return false;
    if (about.f_type == EXT4_SUPER_MAGIC || about.f_type == TMPFS_MAGIC) return true;
    /* overlayfs passes on the flags of the file below it, and only ext4 sets this one. */
    return about.f_type == OVERLAYFS_SUPER_MAGIC &&
           syscall(SYS_ioctl, fd, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_EXTENT_FL);
}
