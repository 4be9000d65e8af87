/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_state.c: see file_state.h.
 *
 * file->min_bytes is a lower bound of the size, and 0 while that is not tracked. It rises after a
 * write and falls before a truncation. A check that overlaps a truncation proves nothing.
 * file->last_write is set after a write, and cleared before the handle changes that sector again.
 */
#include "engine/io/file_state.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include "engine/io/backend.h"
#include "engine/platform/os.h"

enum { SECTOR_BYTES = 512, HASH_BITS = 20 };

/* A sector's number and hash in one word. 0 if the number does not fit. */
static uint64_t sector_mark(uint64_t offset, const void *bytes)
{
    const uint64_t sector = offset / SECTOR_BYTES;

    if (sector >> (64 - HASH_BITS)) return 0;
    return sector << HASH_BITS | XXH3_64bits(bytes, SECTOR_BYTES) >> (64 - HASH_BITS);
}

static uint64_t offset_of_mark(uint64_t mark)
{
    return (mark >> HASH_BITS) * SECTOR_BYTES;
}

void sdb__io_track_size(struct io_file *file)
{
    struct stat about;

    atomic_store(&file->last_write, 0);
    if (!file->overlay && fstat(posix_fd(file), &about) == 0)
        atomic_store(&file->min_bytes, (uint64_t)about.st_size);
}

void sdb__io_before_change(const struct io_op *op)
{
    uint64_t mark = atomic_load(&op->file->last_write);

    if (offset_of_mark(mark) + SECTOR_BYTES > op->offset &&
        offset_of_mark(mark) < op->offset + op->size)
        (void)atomic_compare_exchange_strong(&op->file->last_write, &mark, 0);
}

void sdb__io_after_write(const struct io_op *op)
{
    uint64_t known = atomic_load_explicit(&op->file->min_bytes, memory_order_relaxed);

    if (known && !op->file->overlay && op->done >= SECTOR_BYTES && op->offset % SECTOR_BYTES == 0)
        atomic_store(&op->file->last_write, sector_mark(op->offset, op->memory));
    while (known && op->done && known < op->offset + op->done &&
           !atomic_compare_exchange_weak(&op->file->min_bytes, &known, op->offset + op->done))
        continue;
}

void sdb__io_before_truncate(struct io_file *file, uint64_t bytes)
{
    if (bytes < atomic_load(&file->min_bytes)) atomic_store(&file->min_bytes, bytes);
    atomic_store(&file->last_write, 0);
    atomic_fetch_add(&file->truncations, 1);
}

enum path_target { PATH_OWN_FILE, PATH_OTHER_FILE, PATH_NO_FILE, PATH_UNKNOWN };

static enum path_target find_target(struct posix_name name, const struct stat *opened)
{
    struct stat named;

    if (fstatat(name.folder, name.path, &named, 0) != 0)
        return errno == ENOENT || errno == ENOTDIR ? PATH_NO_FILE : PATH_UNKNOWN;
    if (named.st_dev == opened->st_dev && named.st_ino == opened->st_ino) return PATH_OWN_FILE;
    return named.st_size ? PATH_OTHER_FILE : PATH_NO_FILE; /* a refused open leaves an empty one */
}

/* Some network file systems report no links for a file that has a name, so the path decides. */
static bool is_deleted(const struct io_file *file, const struct stat *opened)
{
    if (opened->st_nlink) return false;
    const enum path_target target = find_target(sdb__posix_name(file->io, file->path), opened);

    return target == PATH_OTHER_FILE || target == PATH_NO_FILE;
}

bool sdb__io_is_displaced(const struct io_file *file)
{
    struct stat about;

    if (sdb__os_examine(posix_fd(file), &about) != 0) return false;
    enum path_target target = os_is_absolute(file->path)
                                  ? find_target((struct posix_name){AT_FDCWD, file->path}, &about)
                                  : PATH_UNKNOWN;

    /* If its directory has been renamed, only the name in that directory counts. */
    if (target == PATH_NO_FILE || target == PATH_UNKNOWN)
        target = find_target(sdb__posix_name(file->io, file->path), &about);
    return target == PATH_OTHER_FILE;
}

bool sdb__io_is_absent(struct io *io, const char *path)
{
    static const struct stat no_file;

    return find_target(sdb__posix_name(io, path), &no_file) == PATH_NO_FILE;
}

struct file_state sdb__io_file_state(const struct io_file *file)
{
    const uint64_t truncations = atomic_load(&file->truncations);
    const uint64_t min_bytes = atomic_load(&file->min_bytes);
    struct stat about;

    if (sdb__os_examine(posix_fd(file), &about) != 0) return (struct file_state){false, false};
    return (struct file_state){
        .is_truncated = (uint64_t)about.st_size < min_bytes &&
                        atomic_load(&file->truncations) == truncations,
        .is_deleted = is_deleted(file, &about)};
}

bool sdb__io_has_lost_write(const struct io_file *file, uint64_t from)
{
    const uint64_t mark = atomic_load(&file->last_write), offset = offset_of_mark(mark);
    _Alignas(IO_BLOCK) uint8_t block[IO_BLOCK];

    if (!mark || offset < from || file->overlay) return false;
    /* Twice, since the handle may write other bytes and then the same ones during one read. */
    for (unsigned round = 0; round < 2; round++)
        if (!sdb__io_peek(file, offset - offset % IO_BLOCK, block) ||
            sector_mark(offset, block + offset % IO_BLOCK) == mark ||
            atomic_load(&file->last_write) != mark)
            return false;
    return true;
}

bool sdb__io_peek(const struct io_file *file, uint64_t offset, uint8_t out[IO_BLOCK])
{
    const ssize_t size = pread(posix_fd(file), out, IO_BLOCK, (off_t)offset);

    if (size < 0) return false;
    memset(out + size, 0, IO_BLOCK - (size_t)size);
    return true;
}
