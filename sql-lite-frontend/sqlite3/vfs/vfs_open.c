/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vfs_open.c: opening a database through a program's VFS.
 *
 * sdb's storage needs more than a VFS offers, so the VFS only opens the file, to show what it does
 * with it. If it leaves reads and writes to the built-in one, sdb opens the path itself. Any other
 * may encrypt or relocate the bytes, and is never bypassed: a read-only connection gets a copy that
 * is read through it, and a writable one is refused, unless the database is a scratch database
 * (vfs_scratch.c).
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim_place.h"
#include "sql-lite-frontend/sqlite3/vfs/shim_vfs.h"

static int fail_in_vfs(sqlite3 *db, int code)
{
    return code == SQLITE_OK ? code : shim_fail(db, code, sqlite3_errstr(code));
}

static int read_through_vfs(void *source, void *to, int size, sqlite3_int64 offset)
{
    sqlite3_file *file = source;

    return file->pMethods->xRead(file, to, size, offset);
}

/* A copy of the file alone would miss the commits in a log, or keep what a journal undoes. */
static int refuse_if_logged(sqlite3 *db, sqlite3_vfs *vfs, const char *name)
{
    static const char *const suffixes[] = {"-journal", "-wal", "-sdblog", "-sdblog2", "-sdblog3",
                                           "-sdblog4"};
    int code = SQLITE_OK;

    for (size_t i = 0; i < sizeof suffixes / sizeof *suffixes && code == SQLITE_OK; i++) {
        char *path = sqlite3_mprintf("%s%s", name, suffixes[i]);
        char *log = path ? shim_uri_name(path, name) : NULL;
        int exists = 0;

        code = fail_in_vfs(db, log ? vfs->access(vfs, log, SQLITE_ACCESS_EXISTS, &exists)
                                   : SQLITE_NOMEM);
        if (code == SQLITE_OK && exists)
            code = shim_failf(db, SQLITE_CANTOPEN, "%s: sdb cannot recover %s through the VFS %Q",
                              sqlite3_errstr(SQLITE_CANTOPEN), log, vfs->name);
        sqlite3_free(path);
        free(log);
    }
    return code;
}

static int copy_through_vfs(sqlite3 *db, const struct place *place, const char *name,
                            sqlite3_file *file, char **out_image)
{
    sqlite3_int64 size = 0;
    int code;

    if (!place->readonly && !shim_scratch_applies(name, file))
        return shim_failf(db, SQLITE_CANTOPEN, "%s: sdb cannot write through the VFS %Q; open the "
                          "file read-only, or with the VFS 'unix'", sqlite3_errstr(SQLITE_CANTOPEN),
                          place->vfs->name);
    code = fail_in_vfs(db, file->pMethods->xLock(file, SQLITE_LOCK_SHARED));
    if (code != SQLITE_OK) return code;
    code = shim_scratch_refuse_if_open(db, place->vfs, name);
    if (code == SQLITE_OK) code = refuse_if_logged(db, place->vfs, name);
    if (code == SQLITE_OK) code = fail_in_vfs(db, file->pMethods->xFileSize(file, &size));
    if (code == SQLITE_OK && !size && !place->readonly) code = shim_check_new_name(db, name);
    if (code == SQLITE_OK) code = shim_write_image(db, read_through_vfs, file, size, out_image);
    (void)file->pMethods->xUnlock(file, SQLITE_LOCK_NONE);
    return code;
}

static int open_through_vfs(sqlite3 *db, const struct place *place, const char *name,
                            char **out_image)
{
    sqlite3_vfs *vfs = place->vfs;
    sqlite3_file *file = shim_new(sizeof *file + (size_t)vfs->file_size);
    int flags = SQLITE_OPEN_MAIN_DB | (*shim_behind(name) ? SQLITE_OPEN_URI : 0) |
                (place->readonly ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE) |
                (place->must_exist ? 0 : SQLITE_OPEN_CREATE);
    int code;

    if (!file) return shim_note(db, SDB_NOMEM);
    code = fail_in_vfs(db, vfs->open(vfs, name, file, flags, &flags));
    if (code == SQLITE_OK && !file->pMethods)
        code = fail_in_vfs(db, SQLITE_CANTOPEN);
    else if (code == SQLITE_OK && !shim_vfs_is_plain_file(file, place->name))
        code = copy_through_vfs(db, place, name, file, out_image);
    else if (code == SQLITE_OK && place->has_uri_key)
        code = shim_fail(db, SQLITE_CANTOPEN, "a key in a URI needs the built-in VFS");
    if (file->pMethods) (void)file->pMethods->xClose(file);
    free(file);
    return code;
}

bool shim_vfs_opens(const struct place *place)
{
    return place->vfs && !place->memory && !shim_vfs_is_builtin(place->vfs);
}

int shim_vfs_fetch(sqlite3 *db, const struct place *place, char **out_image, char **out_name)
{
    sqlite3_vfs *vfs = place->vfs;
    char *path, *name = NULL;
    int code;

    *out_image = *out_name = NULL;
    if (!shim_vfs_opens(place)) return SQLITE_OK;
    path = shim_new((size_t)vfs->path_size + 1);
    code = path ? vfs->full_path(vfs, place->name, vfs->path_size + 1, path) : SQLITE_NOMEM;
    if ((code & 0xff) == SQLITE_OK) { /* or SQLITE_OK_SYMLINK */
        name = shim_uri_name(path, place->name);
        code = name ? open_through_vfs(db, place, name, out_image) : shim_note(db, SDB_NOMEM);
    } else {
        (void)fail_in_vfs(db, code);
    }
    if (*out_image) *out_name = name;
    else free(name);
    free(path);
    return code;
}
