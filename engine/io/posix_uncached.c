/* SPDX-License-Identifier: Apache-2.0 */
/*
 * posix_uncached.c: IO_UNCACHED on a file that otherwise goes through the kernel's page cache.
 *
 * A write uses RWF_DONTCACHE, which drops the pages after writeback. O_DIRECT would not be safe,
 * because a buffered write may change the same page. A read does use O_DIRECT, on a second
 * descriptor: the kernel first writes back what is dirty in the range, so it sees every write.
 */
#include <fcntl.h>
#include <stdalign.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "engine/io/backend.h"
#include "engine/platform/os.h"

/* Returns -1 if there is none, or while another thread opens it. */
static int direct_fd(struct posix_file *file)
{
    if (!atomic_exchange(&file->has_tried_direct, true)) {
        sdb__fork_block();
        if (sdb__descriptor_finish(&file->direct, sdb__os_reopen_direct(file->descriptor.fd)) == 0)
            atomic_store(&file->has_direct, true);
    }
    return atomic_load(&file->has_direct) ? file->direct.fd : -1;
}

/* Reads into the aligned part of the memory, and the rest onto the stack; then joins the two. */
static size_t read_direct(const struct io_op *op)
{
    const size_t skipped = -(uintptr_t)op->memory % IO_BLOCK;
    const size_t size = (op->size - skipped) / IO_BLOCK * IO_BLOCK, rest = op->size - size;
    alignas(IO_BLOCK) char tail[2 * IO_BLOCK];
    char *memory = op->memory;
    const struct iovec parts[] = {{memory + skipped, size},
                                  {tail, (rest + IO_BLOCK - 1) / IO_BLOCK * IO_BLOCK}};
    const int fd = direct_fd((struct posix_file *)(void *)op->file);

    if (fd < 0 || preadv(fd, parts, 2, (off_t)op->offset) < (ssize_t)op->size) return 0;
    memmove(memory, memory + skipped, size);
    memcpy(memory + size, tail, rest);
    return op->size;
}

static size_t write_and_drop(const struct io_op *op)
{
    const ssize_t written =
        sdb__os_write_uncached(posix_fd(op->file), op->memory, op->size, op->offset);

    return written > 0 ? (size_t)written : 0;
}

void sdb__posix_try_uncached(struct io_op *op)
{
    if (op->done || op->size < IO_BLOCK || sdb__io_is_direct(op->file)) return;
    op->done = op->kind == IO_READ ? read_direct(op) : write_and_drop(op);
}
