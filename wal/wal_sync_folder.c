/* SPDX-License-Identifier: Apache-2.0 */
/* wal_sync_folder.c: makes the log of another handle durable, without changing its content. */
#include <errno.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "wal/wal_internal.h"

enum { REWRITE_BYTES = 8 * 1024 }; /* in one write */

struct folder_sync {
    struct io *io;
    struct io_queue *queue;
    const char *folder;
    bool rewrites;
};

/* A segment or a folder is removed only after a checkpoint has its commits. */
static sdb_status unless_removed(sdb_status status)
{
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/*
 * Linux marks pages as clean after a failed sync, so a later sync skips them unless they are
 * written again. A write in place lacks room only on a copy-on-write file system, and those revert
 * the pages instead (Rebello et al., "Can Applications Recover from fsync Failures?").
 */
static sdb_status rewrite_segment(struct io_queue *queue, struct io_file *file)
{
    uint8_t bytes[REWRITE_BYTES];
    uint64_t size;

    TRY(sdb__io_size(file, &size));
    for (uint64_t at = 0; at < size; at += sizeof bytes) {
        const size_t count = size - at < sizeof bytes ? (size_t)(size - at) : sizeof bytes;
        sdb_status status;

        TRY(sdb__io_read(queue, file, bytes, count, at));
        status = sdb__io_write(queue, file, bytes, count, at);
        if (status != SDB_FULL) TRY(status);
    }
    return SDB_OK;
}

static sdb_status sync_named_segment(void *context, const char *name)
{
    const struct folder_sync *sync = context;
    char path[WAL_PATH_MAX];
    struct io_file *file;
    uint64_t number;
    sdb_status status;

    if (!sdb__wal_format_number(name, &number)) return SDB_OK;
    TRY(sdb__wal_segment_path(sync->folder, number, path));
    status = sdb__io_open(sync->io, path, sync->rewrites ? IO_OPEN_WRITE : 0, &file);
    if (status != SDB_OK) return unless_removed(status);
    if (sync->rewrites && !MUTANT(replayed_log_not_rewritten))
        status = rewrite_segment(sync->queue, file);
    if (status == SDB_OK) status = sdb__io_sync(sync->queue, file);
    sdb__io_close(file);
    return status == SDB_IO && sdb_errno() == EINVAL ? SDB_OK : status; /* read-only media */
}

sdb_status sdb__wal_sync_folder(struct io *io, const char *folder, bool rewrites)
{
    struct folder_sync sync = {.io = io, .folder = folder, .rewrites = rewrites};
    sdb_status status;

    TRY(sdb__io_queue_new(io, 1, &sync.queue));
    status = sdb__io_folder_list(io, folder, sync_named_segment, &sync);
    sdb__io_queue_free(sync.queue);
    if (status == SDB_OK) status = sdb__io_folder_sync(io, folder);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, folder);
    return unless_removed(status);
}
