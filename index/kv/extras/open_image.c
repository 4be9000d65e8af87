/* SPDX-License-Identifier: Apache-2.0 */
/* open_image.c: opens the bytes of a database file on a file system in memory. */
#include <sdb/backup.h>
#include <sdb/share.h>

#include "engine/base/status.h"
#include "index/kv/core/log_archive.h"
#include "index/kv/core/database.h"

#define IMAGE_PATH "/image"

static sdb_status write_image(struct io *io, sdb_slice image)
{
    struct io_queue *queue = NULL;
    struct io_file *file;

    TRY(sdb__io_open(io, IMAGE_PATH, IO_OPEN_WRITE | IO_OPEN_CREATE, &file));
    sdb_status status = sdb__io_queue_new(io, 1, &queue);

    if (status == SDB_OK) status = sdb__io_write(queue, file, image.data, image.size, 0);
    sdb__io_queue_free(queue);
    sdb__io_close(file);
    return status;
}

sdb_status sdb_open_image(sdb_slice image, const sdb_options *options, sdb_db **out_db)
{
    sdb_options filled;
    struct io *io;

    if (!out_db || (!image.data && image.size))
        return FAIL(SDB_INVALID, "sdb_open_image: an argument is NULL");
    TRY(sdb__options_fill(options, &filled));
    if (filled.archive_folder || filled.flags & (SDB_OPEN_SHARED | SDB_OPEN_LAZY))
        return FAIL(SDB_INVALID, "sdb_open_image: an image cannot be shared or archived");
    TRY(sdb__io_new_memory(filled.allocator, &io));
    sdb_status status = write_image(io, image);

    if (status == SDB_OK) status = sdb__db_open(io, IMAGE_PATH, options, out_db);
    if (status == SDB_OK) sdb__log_archive_ignore(*out_db);
    if (status == SDB_OK) (*out_db)->owns_io = true;
    else sdb__io_free(io);
    return status;
}
