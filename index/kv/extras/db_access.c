/* SPDX-License-Identifier: Apache-2.0 */
/*
 * db_access.c: narrows the permissions of an open database.
 *
 * The database file comes first, because logs and undo files that are created later take its mode.
 */
#include "index/kv/extras/db_access.h"

#include <limits.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/copy_access.h"
#include "index/kv/core/database.h"
#include "index/kv/core/log_folder.h"

enum { SUFFIX_BYTES = 32 };

struct narrowing {
    struct io *io;
    const struct stat *source;
    const char *folder; /* that is being listed */
};

bool sdb__db_stat_file(const sdb_db *db, struct stat *out)
{
    return db->file && sdb__io_stat(db->file, out);
}

static sdb_status narrow_listed_file(void *context, const char *name)
{
    const struct narrowing *n = context;
    char path[PATH_MAX + SUFFIX_BYTES + NAME_MAX];

    (void)snprintf(path, sizeof path, "%s/%s", n->folder, name);
    return sdb__access_narrow(-1, path, n->source);
}

/* The segments are narrowed too, because an archive may get hard links to them. */
static sdb_status narrow_log_folder(void *context, const char *folder)
{
    struct narrowing *n = context;

    TRY(sdb__access_narrow(-1, folder, n->source));
    n->folder = folder;
    const sdb_status status = sdb__io_folder_list(n->io, folder, narrow_listed_file, n);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

sdb_status sdb__db_narrow_access(const sdb_db *db, const struct stat *source)
{
    static const char *const suffixes[] = {"-sdbshm", "-sdbundo0", "-sdbundo1", "-changes"};
    char path[PATH_MAX + SUFFIX_BYTES];

    if (!db->file || !sdb__io_is_native(db->file->io)) return SDB_OK;
    TRY(sdb__access_narrow(posix_fd(db->file), db->path, source));
    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes; i++) {
        (void)snprintf(path, sizeof path, "%s%s", db->real_path, suffixes[i]);
        TRY(sdb__access_narrow(-1, path, source));
    }
    return sdb__log_folders_each(db->file->io, db->real_path, narrow_log_folder,
                                 &(struct narrowing){db->file->io, source, NULL});
}
