/* SPDX-License-Identifier: Apache-2.0 */
/*
 * posix_map.c: files of the operating system as memory.
 *
 * Idea: storing into a shared mapping hands bytes to the kernel without a system call: they outlive
 * the process, as written ones do. The log uses this for commits that do not wait for the disk.
 * Invariants: I1 before a range is stored to it has been fetched for writing with an answer, so a
 *   disk that cannot deliver is an error here and not a signal there.
 * Costs: one fault a page, taken in batches. Not here: files of other backends.
 * What remains: a file that somebody else cuts short while it is mapped, or a file system that is
 *   shut down by force, still ends in SIGBUS.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/io/prefault.h"
#include "engine/io/backend.h"

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_READ 22
#define MADV_POPULATE_WRITE 23 /* missing from older C libraries */
#endif

/*
 * Writes to each page what is there. Under some hypervisors a page that the system has is still
 * fetched at the first store to it, for which that store waits, some microseconds. Others may store
 * to the file meanwhile.
 */
static void touch(uint8_t *memory, size_t size)
{
    for (size_t at = 0; at < size; at += 4096) {
        _Atomic uint8_t *byte = (_Atomic uint8_t *)(memory + at);
        uint8_t seen = atomic_load_explicit(byte, memory_order_relaxed);

        (void)atomic_compare_exchange_strong(byte, &seen, seen);
    }
}

/* Fetches pages of a map for writing. */
static sdb_status fetch(const struct io_file *file, void *memory, size_t size)
{
    int error;

    if (madvise(memory, size, MADV_POPULATE_WRITE) == 0) return SDB_OK;
    error = errno;
    if (error == ENOMEM || error == EAGAIN)
        return FAIL(SDB_NOMEM, "%s: out of memory for mapped pages", file->path);
    return FAIL(error == EINVAL ? SDB_INVALID : SDB_IO, "%s: cannot load mapped pages: %s",
                file->path, strerror(error));
}

bool sdb__io_overwrites_in_place(const struct io_file *file)
{
    struct statfs about;
    int flags = 0;

    if (!sdb__io_is_native(file->io)) return true;
    if (fstatfs(posix_fd(file), &about) != 0) return false;
    if (about.f_type == EXT4_SUPER_MAGIC || about.f_type == TMPFS_MAGIC) return true;
    /* overlayfs passes on the flags of the file below it, and only ext4 sets this one. */
    return about.f_type == OVERLAYFS_SUPER_MAGIC &&
           syscall(SYS_ioctl, posix_fd(file), FS_IOC_GETFLAGS, &flags) == 0 &&
           (flags & FS_EXTENT_FL);
}

/* A mapping keeps its file open and locked, so a forked child must not inherit it. */
static void *map_unforked(int fd, uint64_t offset, size_t size)
{
    void *memory;

    sdb__fork_block();
    memory = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, (off_t)offset);
    if (memory != MAP_FAILED && madvise(memory, size, MADV_DONTFORK) != 0) {
        (void)munmap(memory, size);
        memory = MAP_FAILED;
    }
    sdb__fork_unblock();
    return memory;
}

sdb_status sdb__posix_map(struct io_file *file, uint64_t offset, size_t size,
                          uint8_t **out_memory)
{
    void *memory = map_unforked(posix_fd(file), offset, size);
    sdb_status status;

    if (memory == MAP_FAILED)
        return FAIL(errno == ENOMEM ? SDB_NOMEM : SDB_INVALID, "%s cannot be mapped: %s",
                    file->path, strerror(errno));
    status = fetch(file, memory, size);
    if (status != SDB_OK) {
        (void)munmap(memory, size);
        return status;
    }
    touch(memory, size);
    *out_memory = memory;
    return SDB_OK;
}

sdb_status sdb__io_map(struct io_file *file, uint64_t offset, size_t size, uint8_t **out_memory)
{
    if (!file->io->backend->map)
        return FAIL(SDB_INVALID, "the %s backend does not support memory mapping",
                    file->io->backend->name);
    return file->io->backend->map(file, offset, size, out_memory);
}

void sdb__io_will_map(struct io_file *file, uint64_t size)
{
    enum { PIECE = 128 * 1024 }; /* of a longer one Linux may read only so much */

    for (uint64_t at = 0; at < size && file->io->backend->map == sdb__posix_map; at += PIECE)
        (void)posix_fadvise(posix_fd(file), (off_t)at, PIECE, POSIX_FADV_WILLNEED);
}

/* Unlike POSIX_FADV_WILLNEED, a fault gets large folios, which are faster to write to. */
void sdb__io_prefault(struct io_file *file, uint64_t offset, size_t size)
{
    enum { PIECE = 256 * 1024 }; /* mapped pages count as resident memory */

    for (size_t at = 0; at < size && file->io->backend->map == sdb__posix_map; at += PIECE) {
        void *memory = map_unforked(posix_fd(file), offset + at, PIECE);

        if (memory == MAP_FAILED) return;
        (void)madvise(memory, PIECE, MADV_POPULATE_READ);
        (void)munmap(memory, PIECE);
    }
}

/* Without the flags that wait, it takes no error away from the next fdatasync. */
void sdb__io_will_sync(struct io_file *file, uint64_t offset, uint64_t size)
{
    if (file->io->backend->map == sdb__posix_map)
        (void)sync_file_range(posix_fd(file), (off_t)offset, (off_t)size, SYNC_FILE_RANGE_WRITE);
}

void sdb__io_unmap(uint8_t *memory, size_t size)
{
    if (memory) (void)munmap(memory, size);
}
