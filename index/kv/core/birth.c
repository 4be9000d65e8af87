/* SPDX-License-Identifier: Apache-2.0 */
/*
 * birth.c: whether a file is a database yet.
 *
 * Idea: a marker beside the file says that it is being made. So a crash at birth leaves nothing
 *   that could be taken for damage, and no foreign file is ever taken for an unborn database. The
 *   marker of a birth that was cut short may stay, and a backup be copied to the name: therefore a
 *   file in which something has been committed is a database, whatever stands beside it.
 * Invariants: I1 a file is begun again only while no whole superblock in it tells of a commit or
 *   names a log.
 * Costs: looking for a name, at each opening. Not here: the making (open.c).
 */
#include "index/kv/core/birth.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"

/* Owned; NULL: no memory. */
static char *marker_of(const sdb_allocator *allocator, const char *path)
{
    size_t size = strlen(path) + sizeof "-new";
    char *marker = sdb__mem_alloc(allocator, size);

    if (marker) (void)snprintf(marker, size, "%s-new", path);
    return marker;
}

/* SDB_NOTFOUND also if the file is not empty: it is then the user's, and no marker. */
static sdb_status find_marker(struct io *io, const char *marker)
{
    struct io_file *file = NULL;
    uint64_t size = 0;
    sdb_status status = sdb__io_open(io, marker, 0, &file);

    if (status == SDB_OK) status = sdb__io_size(file, &size);
    sdb__io_close(file);
    return status == SDB_OK && size ? SDB_NOTFOUND : status;
}

/* Has anything been committed to the file? */
static sdb_status was_used(struct io *io, struct io_file *file, bool *out_used)
{
    struct superblock_pair pair;
    sdb_status status = sdb__superblock_look(io, file, &pair);

    *out_used = false;
    if (status == SDB_CORRUPT || status == SDB_INVALID) return SDB_OK;
    TRY(status);
    *out_used = pair.slot[pair.newest].commit || pair.slot[pair.newest].log_id;
    return SDB_OK;
}

sdb_status sdb__birth_judge(struct io *io, const sdb_allocator *allocator, const char *path,
                            struct io_file *file, enum birth *out)
{
    char *marker = marker_of(allocator, path);
    bool used;
    sdb_status status = marker ? find_marker(io, marker) : SDB_NOMEM;

    sdb__mem_free(allocator, marker);
    *out = BIRTH_DONE;
    if (status == SDB_NOTFOUND) return SDB_OK;
    TRY(status);
    TRY(was_used(io, file, &used));
    *out = used ? BIRTH_OUTLIVED : BIRTH_CUT;
    return SDB_OK;
}

sdb_status sdb__birth_begin(struct io *io, const sdb_allocator *allocator, const char *path)
{
    char *marker = marker_of(allocator, path);
    struct io_file *file = NULL;
    sdb_status status =
        marker ? sdb__io_open(io, marker, IO_OPEN_WRITE | IO_OPEN_CREATE, &file) : SDB_NOMEM;

    sdb__io_close(file);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, marker);
    sdb__mem_free(allocator, marker);
    return status;
}

sdb_status sdb__birth_end(struct io *io, const sdb_allocator *allocator, const char *path)
{
    char *marker = marker_of(allocator, path);
    sdb_status status = marker ? find_marker(io, marker) : SDB_NOMEM;

    if (status == SDB_OK) status = sdb__io_remove(io, marker);
    if (status == SDB_OK) status = sdb__io_parent_sync(io, marker);
    sdb__mem_free(allocator, marker);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}
