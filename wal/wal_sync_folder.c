/* SPDX-License-Identifier: Apache-2.0 */
/* wal_sync_folder.c: makes the log of another handle durable, without changing it. */
#include <errno.h>

#include "engine/base/status.h"
#include "wal/wal_internal.h"

struct folder_sync {
    struct io *io;
    struct io_queue *queue;
    const char *folder;
};

/* A segment or a folder is removed only after a checkpoint has its commits. */
static sdb_status unless_removed(sdb_status status)
{
    return status == SDB_NOTFOUND ? SDB_OK : status;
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
    status = sdb__io_open(sync->io, path, 0, &file);
    if (status != SDB_OK) return unless_removed(status);
    status = sdb__io_sync(sync->queue, file);
    sdb__io_close(file);
    return status == SDB_IO && sdb_errno() == EINVAL ? SDB_OK : status; /* read-only media */
}

sdb_status sdb__wal_sync_folder(struct io *io, const char *folder)
{
    struct folder_sync sync = {.io = io, .folder = folder};
    sdb_status status;

    TRY(sdb__io_queue_new(io, 1, &sync.queue));
    status = sdb__io_folder_list(io, folder, sync_named_segment, &sync);
    sdb__io_queue_free(sync.queue);
    if (status == SDB_OK) status = sdb__io_folder_sync(io, folder);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, folder);
    return unless_removed(status);
}
