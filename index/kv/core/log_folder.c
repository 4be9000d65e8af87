/* SPDX-License-Identifier: Apache-2.0 */
/*
 * log_folder.c: the search for a log that is not beside the file's resolved path.
 *
 * Release 0.1.0 put the log beside the name it was given, even a symbolic link, and every version
 * does so for a hard link. The search covers the given name, the names in its folder, and the names
 * in the file's own folder. A candidate must lead to the same inode: a copy of the database has the
 * same identity, and must not take the original's log.
 */
#include "index/kv/core/log_folder.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "wal/wal.h"

static const char suffix[] = "-wal";

struct search {
    struct io *io;
    const struct io_file *file;
    const struct superblock *superblock;
    char folder[PATH_MAX];                   /* that is being listed, with a final slash */
    char found[PATH_MAX + sizeof suffix];    /* the latest candidate */
    char fallback[PATH_MAX + sizeof suffix]; /* the first with any segment of this database */
};

/* SDB_END: the log is beside `path`. SDB_OK: it is not, or it cannot be read from there. */
static sdb_status try_path(struct search *search, const char *path)
{
    const struct superblock *superblock = search->superblock;
    struct wal_identity identity;
    sdb_status status;

    if (!sdb__io_is_same_file(search->file, path)) return SDB_OK;
    (void)snprintf(search->found, sizeof search->found, "%s%s", path, suffix);
    status = sdb__wal_find(search->io, search->found, superblock->database_id, superblock->lsn,
                           &identity);
    if (status == SDB_OK && (!superblock->log_id || identity.log_id == superblock->log_id))
        return SDB_END;
    /* A log that ends exactly at the checkpoint has no segment that holds its LSN. */
    if (status == SDB_CORRUPT && !search->fallback[0])
        memcpy(search->fallback, search->found, sizeof search->fallback);
    return status == SDB_NOMEM || status == SDB_IO ? status : SDB_OK;
}

static sdb_status try_name(void *context, const char *name)
{
    struct search *search = context;
    size_t size = strlen(name), stem = size - (sizeof suffix - 1);
    char path[PATH_MAX];

    if (size < sizeof suffix || strcmp(name + stem, suffix) != 0 ||
        snprintf(path, sizeof path, "%s%.*s", search->folder, (int)stem, name) >= (int)sizeof path)
        return SDB_OK;
    return try_path(search, path);
}

static sdb_status try_neighbours(struct search *search, const char *path)
{
    const char *slash = strrchr(path, '/');
    sdb_status status;

    (void)snprintf(search->folder, sizeof search->folder, "%.*s",
                   slash ? (int)(slash - path) + 1 : 2, slash ? path : "./");
    status = sdb__io_folder_list(search->io, search->folder, try_name, search);
    return status == SDB_READONLY || status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__log_folder_find(struct io *io, const sdb_allocator *allocator,
                                const struct io_file *file, const char *given_path,
                                const struct superblock *superblock, char **out_folder)
{
    struct search search = {.io = io, .file = file, .superblock = superblock};
    const char *path = sdb__io_path(file);
    sdb_status status = try_path(&search, path);

    if (status == SDB_OK) status = try_path(&search, given_path);
    if (status == SDB_OK && superblock->log_id && sdb__io_is_native(io)) {
        status = try_neighbours(&search, given_path);
        if (status == SDB_OK) status = try_neighbours(&search, path);
    }
    if (status == SDB_OK && search.fallback[0])
        memcpy(search.found, search.fallback, sizeof search.found);
    else if (status == SDB_OK)
        (void)snprintf(search.found, sizeof search.found, "%s%s", path, suffix);
    else if (status != SDB_END)
        return status;
    return sdb__io_resolve(io, allocator, search.found, 0, out_folder);
}
