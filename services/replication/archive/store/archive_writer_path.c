/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_writer_path.c: see archive_writer_path.h.
 *
 * The object "writer" has the path of the file that last became the writer. It only says where to
 * look: the local state at that path decides, so an outdated or damaged object refuses no file.
 */
#include "services/replication/archive/store/archive_writer_path.h"

#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/shipping_owner.h"

#define WRITER_KEY "writer"

/* *out_path is empty if the object is absent or too long. */
static sdb_status read_writer_path(struct bucket *bucket, struct file_path *out_path)
{
    struct object_read read = {.size = sizeof out_path->text - 1, .memory = out_path->text};
    const sdb_status status =
        bucket->store->ops->get(bucket->store, WRITER_KEY, &read, &bucket->cancel);

    out_path->text[status == SDB_OK && read.done == read.info.size ? read.done : 0] = '\0';
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* SDB_OK if the database at `path` wrote `head`. */
static sdb_status find_writer_at(struct io *io, const char *path, const struct archive_header *head)
{
    struct superblock superblock;
    struct local_state state;
    struct file_path folder;

    TRY(sdb__path_join(&folder, path, SHIPPER_FOLDER_SUFFIX, ""));
    TRY(sdb__local_state_read(io, folder.text, &state));
    if (!archive_wrote_head(&state, head)) return SDB_NOTFOUND;
    TRY(sdb__database_superblock(io, path, &superblock));
    return memcmp(superblock.database_id, state.database_id, sizeof state.database_id) == 0
               ? SDB_OK
               : SDB_NOTFOUND;
}

sdb_status sdb__archive_expect_writer_gone(const struct archive *archive, struct bucket *bucket,
                                           const struct archive_header *head)
{
    struct file_path path;

    TRY(read_writer_path(bucket, &path));
    if (path.text[0] != '/' || strcmp(path.text, archive->path) == 0 ||
        MUTANT(copy_takes_over_archive))
        return SDB_OK;
    const sdb_status status = find_writer_at(archive->io, path.text, head);

    if (status == SDB_OK)
        return FAIL(SDB_CONFLICT, "%s is the archive of %.150s, which still exists. Give %s "
                    "another prefix. To replace that database, move it away, or use sdb serve "
                    "--take-over", archive->store->url, path.text, archive->db->path);
    if (status == SDB_NOMEM) return status;
    if (status == SDB_READONLY || status == SDB_IO)
        return sdb__status_add(SDB_CONFLICT, "cannot tell whether the writer of %s still exists; "
                               "to replace it, use sdb serve --take-over", archive->store->url);
    return SDB_OK;
}

sdb_status sdb__archive_record_writer_path(const struct archive *archive, struct bucket *bucket)
{
    struct file_path path;

    TRY(read_writer_path(bucket, &path));
    if (strcmp(path.text, archive->path) == 0) return SDB_OK;
    return bucket->store->ops->put(bucket->store, WRITER_KEY, archive->path, strlen(archive->path),
                                   OBJECT_REPLACE, &bucket->cancel);
}
