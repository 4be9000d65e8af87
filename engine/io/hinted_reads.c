/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hinted_reads.c: concurrent reads through the page cache, without a ring or a thread.
 *
 * A read that misses the cache asks the kernel to fetch its range, and stays in flight. The disk
 * works on all such ranges at once, and a later wait copies them out of the cache, oldest first.
 *
 * Costs: one system call for a cached read, and three or four for another.
 */
#include <assert.h>

#include "engine/io/backend.h"
#include "engine/io/overlay.h"
#include "engine/platform/os.h"

/* The kernel may ignore a hint, or fail to read the range. Only a blocking read tells. */
enum { POLLS_MAX = 1024 };

enum progress { READ_COMPLETE, READ_WOULD_BLOCK, READ_UNKNOWN };

/* Copies what the cache has. READ_UNKNOWN: the file ends, or its file system cannot tell. */
static enum progress read_cached_part(struct io_op *op)
{
    const ssize_t size = sdb__os_read_cached(posix_fd(op->file), (char *)op->memory + op->done,
                                             op->size - op->done, op->offset + op->done);

    if (size <= 0) return size < 0 && errno == EAGAIN ? READ_WOULD_BLOCK : READ_UNKNOWN;
    op->done += (size_t)size;
    return op->done == op->size ? READ_COMPLETE : READ_WOULD_BLOCK;
}

static void finish_oldest(struct io_queue *queue)
{
    struct io_op *op = queue->hinted.head;

    assert(queue->hinted.count > 0);
    queue->hinted.head = op->next_;
    queue->hinted.count--;
    queue->hinted.polls = 0;
    if (op->done < op->size) sdb__posix_run(op);
    sdb__io_finish(queue, op);
}

bool sdb__hinted_read_begin(struct io_queue *queue, struct io_op *op)
{
    if (op->kind != IO_READ || (op->flags & IO_UNCACHED) || !sdb__io_is_native(op->file->io) ||
        sdb__io_is_direct(op->file) || (op->file->overlay && sdb__overlay_is_active(op->file)))
        return false;
    if (read_cached_part(op) == READ_COMPLETE) {
        sdb__io_finish(queue, op);
        return true;
    }
    sdb__os_will_read(posix_fd(op->file), op->offset + op->done, op->size - op->done);
    if (queue->hinted.count == queue->depth) finish_oldest(queue);
    op->next_ = NULL;
    *(queue->hinted.count++ ? &queue->hinted.last->next_ : &queue->hinted.head) = op;
    queue->hinted.last = op;
    return true;
}

void sdb__hinted_reads_gather(struct io_queue *queue, size_t least)
{
    while (queue->hinted.count) {
        if (queue->done_count >= least && ++queue->hinted.polls < POLLS_MAX &&
            read_cached_part(queue->hinted.head) == READ_WOULD_BLOCK)
            return;
        finish_oldest(queue);
    }
}
