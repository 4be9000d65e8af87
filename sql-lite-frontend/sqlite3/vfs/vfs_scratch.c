/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vfs_scratch.c: writable databases in a program's own VFS.
 *
 * A *scratch database* is in a folder that the real file system lacks, and its VFS does not lock
 * it. That is how a VFS that keeps files in the program's memory looks. One for shared or durable
 * storage has locks or real paths, and is refused, since sdb cannot commit through it.
 *
 * The connection works on a temporary copy, which is written back through the VFS on close. Until
 * that has succeeded, the *marker* NAME-sdbcopy in the VFS holds the path of the copy, and the copy
 * is kept. Every open is refused while there is a marker. So no other connection, even after a
 * crash, reads or overwrites a file that lacks commits or is half written.
 */
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <sdb/convert.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim_place.h"
#include "sql-lite-frontend/sqlite3/vfs/shim_vfs.h"

/* SQLite's kind for a file that holds the names of other files. */
enum { MARKER_KIND = SQLITE_OPEN_SUPER_JOURNAL };

static bool has_real_folder(const char *name)
{
    char path[PATH_MAX];

    return snprintf(path, sizeof path, "%s", name) >= PATH_MAX ||
           access(dirname(path), F_OK) == 0 || errno != ENOENT;
}

/* A VFS without locks grants any lock, and then does not report it. */
static bool has_locks(sqlite3_file *file)
{
    const sqlite3_io_methods *io = file->pMethods;
    int is_reserved = 0;
    int code = io->xLock(file, SQLITE_LOCK_SHARED);

    if (code == SQLITE_OK) code = io->xLock(file, SQLITE_LOCK_RESERVED);
    if (code == SQLITE_OK) code = io->xCheckReservedLock(file, &is_reserved);
    (void)io->xUnlock(file, SQLITE_LOCK_NONE);
    return code != SQLITE_OK || is_reserved;
}

bool shim_scratch_applies(const char *name, sqlite3_file *file)
{
    return !has_real_folder(name) && !has_locks(file);
}

/* Opens a file through the VFS, calls `use` and closes it. Returns the first error. */
static int with_vfs_file(sqlite3_vfs *vfs, const char *name, int flags,
                         int (*use)(sqlite3_file *file, char *path), char *path)
{
    sqlite3_file *file = shim_new(sizeof *file + (size_t)vfs->file_size);
    int code, closed = SQLITE_CANTOPEN;

    if (!file) return SQLITE_NOMEM;
    code = vfs->open(vfs, name, file, flags, &flags);
    if (file->pMethods) {
        if (code == SQLITE_OK) code = use(file, path);
        closed = file->pMethods->xClose(file);
    }
    free(file);
    return code == SQLITE_OK ? closed : code;
}

/* Free the result. NULL: no memory. */
static char *marker_name(const char *name)
{
    char *path = sqlite3_mprintf("%s-sdbcopy", name);
    char *marker = path ? shim_uri_name(path, name) : NULL;

    sqlite3_free(path);
    return marker;
}

/* `out_path` has PATH_MAX zero bytes. */
static int read_marker(sqlite3_file *file, char *out_path)
{
    const int code = file->pMethods->xRead(file, out_path, PATH_MAX - 1, 0);

    return code == SQLITE_IOERR_SHORT_READ ? SQLITE_OK : code;
}

static int write_marker(sqlite3_file *file, char *path)
{
    const int code = file->pMethods->xWrite(file, path, (int)strlen(path), 0);

    return code == SQLITE_OK ? file->pMethods->xSync(file, SQLITE_SYNC_NORMAL) : code;
}

int shim_scratch_refuse_if_open(sqlite3 *db, sqlite3_vfs *vfs, const char *name)
{
    char *marker = marker_name(name), copy[PATH_MAX] = "";
    int exists = 0;
    int code = marker ? vfs->access(vfs, marker, SQLITE_ACCESS_EXISTS, &exists) : SQLITE_NOMEM;

    if (code == SQLITE_OK && exists)
        code = with_vfs_file(vfs, marker, MARKER_KIND | SQLITE_OPEN_READONLY, read_marker, copy);
    if (code != SQLITE_OK)
        code = shim_failf(db, code, "%s: %s-sdbcopy", sqlite3_errstr(code), name);
    else if (exists)
        code = shim_failf(db, SQLITE_CANTOPEN, "%s: %s is open for writing, or was not written "
                          "back; %s says that its commits are in %s",
                          sqlite3_errstr(SQLITE_CANTOPEN), name, marker, copy);
    free(marker);
    return code;
}

int shim_scratch_begin(sqlite3 *db, sqlite3_vfs *vfs, struct database *d)
{
    const int flags = MARKER_KIND | SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE |
                      SQLITE_OPEN_EXCLUSIVE;
    char *marker;
    int code;

    /* The connection would change a conversion in memory, which is never written back. */
    if (sdb_convert_is_sqlite(d->temporary))
        return shim_failf(db, SQLITE_CANTOPEN, "%s: sdb cannot write a file in SQLite's format; "
                          "open it read-only", sqlite3_errstr(SQLITE_CANTOPEN));
    marker = marker_name(d->name);
    code = marker ? with_vfs_file(vfs, marker, flags, write_marker, d->temporary) : SQLITE_NOMEM;
    /* With SQLITE_CANTOPEN, a marker that exists is another connection's. */
    if (marker && code != SQLITE_OK && (code & 0xff) != SQLITE_CANTOPEN)
        (void)vfs->remove(vfs, marker, 0);
    free(marker);
    if (code != SQLITE_OK)
        return shim_failf(db, code, "%s: cannot create %s-sdbcopy through the VFS %Q",
                          sqlite3_errstr(code), d->name, vfs->name);
    d->scratch_vfs = vfs;
    return SQLITE_OK;
}

static int write_copy(sqlite3_file *file, char *path)
{
    const int from = open(path, O_RDONLY | O_CLOEXEC);
    unsigned char part[16384];
    sqlite3_int64 size = 0;
    int code = SQLITE_OK;

    if (from < 0) return SQLITE_CANTOPEN;
    for (ssize_t got; code == SQLITE_OK && (got = read(from, part, sizeof part)) != 0; size += got)
        code = got < 0 ? SQLITE_IOERR_READ : file->pMethods->xWrite(file, part, (int)got, size);
    (void)close(from);
    if (code == SQLITE_OK) code = file->pMethods->xTruncate(file, size);
    return code == SQLITE_OK ? file->pMethods->xSync(file, SQLITE_SYNC_NORMAL) : code;
}

bool shim_scratch_end(const struct database *d, sdb_status closed)
{
    sqlite3_vfs *vfs = d->scratch_vfs;
    char *marker = marker_name(d->name);
    /* After a failed close, commits may be only in the copy's log. */
    int code = !marker ? SQLITE_NOMEM : closed != SDB_OK ? SQLITE_IOERR : SQLITE_OK;

    if (code == SQLITE_OK)
        code = with_vfs_file(vfs, d->name, SQLITE_OPEN_MAIN_DB | SQLITE_OPEN_READWRITE, write_copy,
                             d->temporary);
    if (code == SQLITE_OK) code = vfs->remove(vfs, marker, 1);
    if (code != SQLITE_OK)
        sqlite3_log(code, "cannot write %s through its VFS; its commits are in %s", d->name,
                    d->temporary);
    free(marker);
    return code == SQLITE_OK;
}
