/* SPDX-License-Identifier: Apache-2.0 */
/* group_files.c: names, opens and deletes the files of replicas. */
#include "services/cluster/shard/group_files.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/extras/rekey.h"
#include "services/cluster/shard/group_store.h"

enum { LOG_LIMIT_BYTES = 64 * 1024 * 1024, STOPPED_CACHE_BYTES = 8 * 1024 * 1024 };

const char *sdb__group_path(struct group_files files, const char *suffix,
                            char out_path[NODE_PATH_MAX])
{
    (void)snprintf(out_path, NODE_PATH_MAX, "%s" GROUP_FOLDERS_SUFFIX "/%016" PRIx64 "-%u%s",
                   sdb_path(files.main), files.catalog_id, files.group, suffix);
    return out_path;
}

static sdb_status touch_file(struct io *io, const char *path, unsigned flags)
{
    struct io_file *file = NULL;

    TRY(sdb__io_open(io, path, flags, &file));
    sdb__io_close(file);
    return SDB_OK;
}

sdb_status sdb__group_find_file(struct group_files files, const char *suffix)
{
    char path[NODE_PATH_MAX];

    return touch_file(sdb__db_io(files.main), sdb__group_path(files, suffix, path), 0);
}

sdb_status sdb__group_create_marker(struct group_files files, const char *suffix)
{
    struct io *io = sdb__db_io(files.main);
    char path[NODE_PATH_MAX];

    TRY(touch_file(io, sdb__group_path(files, suffix, path), IO_OPEN_WRITE | IO_OPEN_CREATE));
    return sdb__io_parent_sync(io, path);
}

static sdb_status create_folder(struct io *io, const char *path)
{
    const sdb_status status = sdb__io_folder_make(io, path);

    if (status != SDB_EXISTS) TRY(status);
    return sdb__io_parent_sync(io, path);
}

sdb_status sdb__group_create_folder(struct group_files files)
{
    char path[NODE_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s" GROUP_FOLDERS_SUFFIX, sdb_path(files.main));
    TRY(create_folder(sdb__db_io(files.main), path));
    return create_folder(sdb__db_io(files.main), sdb__group_path(files, "", path));
}

static sdb_status open_group_file(struct group_files files, uint64_t cache_bytes, sdb_db **out_db)
{
    const sdb_options *model = sdb__db_options(files.main);
    struct io *io = sdb__db_io(files.main);
    sdb_options options = SDB_OPTIONS_INIT;
    char path[NODE_PATH_MAX];

    TRY(sdb__group_create_folder(files));
    options.flags = model->flags & SDB_OPEN_NO_THREADS;
    options.allocator = sdb__db_allocator(files.main);
    options.backend = model->backend;
    options.page_size = model->page_size;
    options.encryption_key = model->encryption_key;
    options.cache_bytes = cache_bytes ? cache_bytes : STOPPED_CACHE_BYTES;
    options.log_limit_bytes =
        model->log_limit_bytes < LOG_LIMIT_BYTES ? model->log_limit_bytes : LOG_LIMIT_BYTES;
    (void)sdb__group_path(files, GROUP_DATABASE, path);
    return sdb__io_is_native(io) ? sdb_open(path, &options, out_db)
                                 : sdb__db_open(io, path, &options, out_db);
}

sdb_status sdb__group_open_database(struct group_files files, uint64_t cache_bytes,
                                    sdb_db **out_db)
{
    char path[NODE_PATH_MAX];
    sdb_db *db = NULL;

    TRY(open_group_file(files, cache_bytes, &db));
    if (sdb__rekey_is_pending(files.main, db)) {
        TRY(sdb_close(db));
        TRY(sdb__rekey_shard(files.main, sdb__group_path(files, GROUP_DATABASE, path)));
        TRY(open_group_file(files, cache_bytes, &db));
    }
    *out_db = db;
    return SDB_OK;
}

sdb_status sdb__group_open_stopped(struct group_files files, sdb_db **out_db,
                                   struct node_extent *out_extent)
{
    sdb_status status = sdb__group_find_file(files, GROUP_DELETION_MARKER);
    sdb_keyspace *rows = NULL;
    sdb_db *db = NULL;

    if (status != SDB_NOTFOUND) return status == SDB_OK ? SDB_NOTFOUND : status;
    TRY(sdb__group_find_file(files, GROUP_DATABASE));
    TRY(sdb__group_open_database(files, 0, &db));
    status = sdb__node_files_extent(db, out_extent);
    if (status == SDB_OK)
        status = sdb_keyspace_open(db, GROUP_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &rows);
    if (status == SDB_OK) *out_db = db;
    else ASIDE(sdb_close(db));
    return status;
}

sdb_status sdb__group_delete_files(struct group_files files)
{
    struct io *io = sdb__db_io(files.main);
    char path[NODE_PATH_MAX];

    TRY(sdb__group_create_marker(files, GROUP_DELETION_MARKER));
    TRY(sdb__node_files_remove(io, sdb__group_path(files, "", path)));
    TRY(sdb__io_parent_sync(io, path));
    /* Creating the folder again syncs this. */
    return sdb__io_remove(io, sdb__group_path(files, GROUP_DELETION_MARKER, path));
}
