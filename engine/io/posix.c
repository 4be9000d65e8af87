/* SPDX-License-Identifier: Apache-2.0 */
/*
 * posix.c
 *
 * Idea: the plain backend. An operation is a system call in the caller's thread: submit has done it
 * all, except reads that miss the page cache (hinted_reads.c), and waiting only hands it back.
 * Invariants: I1 an interrupted call is called again, and a short one is carried on from where it
 * stopped. I2 a failed sync is reported and never repeated: the kernel has then forgotten which
 * pages were dirty, and a second one would say yes to a loss ("Can Applications Recover from fsync
 * Failures?", Rebello et al., ATC 2020). I3 who waits for a range is told of a failure in place of
 * the sync behind it: so that is the sync's failure.
 * Costs: one system call an operation; links cost nothing. A paced sync takes some for each piece
 * of the file, in each pass (decision 035).
 * Not here: names, locks and sizes (posix_files.c, which io_uring uses too).
 */
#include "engine/io/backend.h"
#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/platform/os.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PIECES_MOST = 8192 };         /* of IO_BURST; a larger file has larger ones */
enum { FLUSH_NS = 2 * 1000 * 1000 }; /* of writing: clean pieces are not worth a flush each */
enum { CALL_MAX = 1 << 30 };         /* bytes; macOS refuses more than INT_MAX */
enum { PASSES_MOST = 6, SHORT_PASS_NS = 30 * 1000 * 1000 };

/* Reads or writes what is missing of the operation; returns an errno, or 0. */
static int transfer(struct io_op *op, int fd)
{
    char *memory = op->memory;

    if (op->flags & IO_UNCACHED) sdb__posix_try_uncached(op);
    while (op->done < op->size) {
        off_t offset = (off_t)(op->offset + op->done);
        const size_t size = op->size - op->done < CALL_MAX ? op->size - op->done : CALL_MAX;
        ssize_t moved;

        if (op->kind == IO_READ)
            moved = pread(fd, memory + op->done, size, offset);
        else
            moved = pwrite(fd, memory + op->done, size, offset);
        if (moved > 0) {
            op->done += (size_t)moved;
            if (sdb__direct_is_cut(op)) return op->kind == IO_READ ? 0 : EIO;
        } else if (moved == 0) {
            /* The end of the file; or nothing was written, without a reason. */
            return op->kind == IO_READ ? 0 : EIO;
        } else if (errno != EINTR) {
            return op->kind == IO_WRITE ? sdb__os_write_error(fd, errno) : errno;
        }
    }
    return 0;
}

static int allocate(const struct io_op *op, int fd)
{
    int result;

    do {
        result = sdb__os_allocate(fd, op->offset, op->size, op->kind == IO_PUNCH);
    } while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : errno;
}

static int sync_data(int fd)
{
    int result;

    do {
        result = fdatasync(fd);
    } while (result != 0 && errno == EINTR);
    return result == 0 ? 0 : errno;
}

/* Has the disk empty its own cache. msync is the one call that syncs less than a whole file. */
static int flush_disk(int fd, off_t at)
{
    void *page = mmap(NULL, 1, PROT_NONE, MAP_SHARED, fd, at);
    int error;

    if (page == MAP_FAILED) return 0; /* the sync at the end does it, at once */
    error = msync(page, 1, MS_SYNC) == 0 ? 0 : errno;
    (void)munmap(page, 1);
    return error;
}

/* Has what is dirty written, a piece at a time. */
static int write_back(int fd)
{
    uint64_t flushed = sdb__clock_now_ns();
    struct stat about;
    off_t piece;
    int error = 0;

    if (fstat(fd, &about) != 0) return errno;
    piece = (about.st_size / IO_BURST / PIECES_MOST + 1) * IO_BURST;
    for (off_t at = 0; at < about.st_size && !error; at += piece) {
        if (sdb__os_write_back(fd, (uint64_t)at, (uint64_t)piece, OS_WRITEBACK_WAIT) != 0)
            return errno;
        if (sdb__clock_now_ns() - flushed < FLUSH_NS) continue;
        error = flush_disk(fd, at);
        flushed = sdb__clock_now_ns();
    }
    return error;
}

/* Others write on during a pass: it is repeated until it was too short for them to write much. */
static int sync_paced(int fd)
{
    uint64_t took = UINT64_MAX;
    int error = 0;

    /* A platform or a sandbox may lack the call. A probe consumes no error of an earlier write. */
    if (sdb__os_write_back(fd, 0, 0, OS_WRITEBACK_PROBE) != 0) return sync_data(fd);
    for (unsigned pass = 0; pass < PASSES_MOST && took > SHORT_PASS_NS && !error; pass++) {
        uint64_t begun = sdb__clock_now_ns();

        error = write_back(fd);
        took = sdb__clock_now_ns() - begun;
    }
    return error && !MUTANT(failed_write_back_forgotten) ? error : sync_data(fd);
}

void sdb__posix_run(struct io_op *op)
{
    int fd = posix_fd(op->file);
    int error = EINVAL;

    switch (op->kind) {
    case IO_READ:
    case IO_WRITE: error = transfer(op, fd); break;
    case IO_SYNC: error = op->flags & IO_PACED ? sync_paced(fd) : sync_data(fd); break;
    case IO_ALLOCATE:
    case IO_PUNCH: error = allocate(op, fd); break;
    }
    sdb__io_end(op, error);
}

void sdb__posix_free(struct io *io)
{
    sdb__posix_anchors_free(io);
    sdb__mem_free(io->allocator, io);
}

uint64_t sdb__posix_free_space(struct io_file *file)
{
    return sdb__os_free_space(posix_fd(file));
}

static const struct io_backend posix_backend = {
    .name = "posix",
    .free = sdb__posix_free,
    .open = sdb__posix_open,
    .close = sdb__posix_close,
    .size = sdb__posix_size,
    .truncate = sdb__posix_truncate,
    .free_space = sdb__posix_free_space,
    .lock = sdb__posix_lock,
    .map = sdb__posix_map,
    .remove = sdb__posix_remove,
    .rename = sdb__posix_rename,
    .folder_make = sdb__posix_folder_make,
    .folder_remove = sdb__posix_folder_remove,
    .folder_list = sdb__posix_folder_list,
    .folder_sync = sdb__posix_folder_sync,
    .run = sdb__posix_run,
};

sdb_status sdb__posix_new(const sdb_allocator *allocator, struct io **out_io)
{
    struct io *io = sdb__mem_zalloc(allocator, 1, sizeof *io);

    if (!io) return SDB_NOMEM;
    io->backend = &posix_backend;
    io->allocator = allocator;
    *out_io = io;
    return SDB_OK;
}
