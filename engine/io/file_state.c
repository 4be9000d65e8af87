/* SPDX-License-Identifier: Apache-2.0 */
/*
 * file_state.c: see file_state.h.
 *
 * file->min_bytes is a lower bound of the size, and 0 while that is not tracked. It rises after a
 * write and falls before a truncation. A check that overlaps a truncation proves nothing.
 */
#include "engine/io/file_state.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/io/backend.h"

void sdb__io_track_size(struct io_file *file)
{
    struct stat about;

    if (!file->overlay && fstat(posix_fd(file), &about) == 0)
        atomic_store(&file->min_bytes, (uint64_t)about.st_size);
}

void sdb__io_after_write(const struct io_op *op)
{
    uint64_t known = atomic_load_explicit(&op->file->min_bytes, memory_order_relaxed);

    while (known && op->done && known < op->offset + op->done &&
           !atomic_compare_exchange_weak(&op->file->min_bytes, &known, op->offset + op->done))
        continue;
}

void sdb__io_before_truncate(struct io_file *file, uint64_t bytes)
{
    if (bytes < atomic_load(&file->min_bytes)) atomic_store(&file->min_bytes, bytes);
    atomic_fetch_add(&file->truncations, 1);
}

/* Some network file systems report no links for a file that has a name, so the inode decides. */
static bool path_names_another(const struct io_file *file, const struct stat *opened)
{
    const struct posix_name name = sdb__posix_name(file->io, file->path);
    struct stat named;

    return fstatat(name.folder, name.path, &named, 0) == 0 &&
           (named.st_dev != opened->st_dev || named.st_ino != opened->st_ino);
}

struct file_state sdb__io_file_state(const struct io_file *file)
{
    const uint64_t truncations = atomic_load(&file->truncations);
    const uint64_t min_bytes = atomic_load(&file->min_bytes);
    struct stat about;

    if (fstat(posix_fd(file), &about) != 0) return (struct file_state){false, false};
    return (struct file_state){
        .is_truncated = (uint64_t)about.st_size < min_bytes &&
                        atomic_load(&file->truncations) == truncations,
        .is_replaced = about.st_nlink == 0 && path_names_another(file, &about)};
}

bool sdb__io_peek(const struct io_file *file, uint64_t offset, uint8_t out[IO_BLOCK])
{
    const ssize_t size = pread(posix_fd(file), out, IO_BLOCK, (off_t)offset);

    if (size < 0) return false;
    memset(out + size, 0, IO_BLOCK - (size_t)size);
    return true;
}
