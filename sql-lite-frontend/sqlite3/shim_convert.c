/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_convert.c: what happens when a program opens a file that SQLite wrote.
 *
 *   ATTACH                                       a read-only copy
 *   open, without SDB_SQLITE_CONVERT=1           SQLITE_CANTOPEN, and how to convert it
 *   open, read-only or write-protected           a read-only copy
 *   any other open                               the file is converted in place
 *
 * The refusal is never SQLITE_NOTADB or SQLITE_CORRUPT, on which programs discard the file.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/convert.h>

#include "sql-lite-frontend/sqlite3/shim_place.h"

static bool may_convert(void)
{
    const char *value = secure_getenv("SDB_SQLITE_CONVERT");

    return value && strcmp(value, "1") == 0;
}

static bool is_write_protected(const char *path)
{
    const char *slash = strrchr(path, '/');
    char *folder = sqlite3_mprintf("%.*s.", slash ? (int)(slash + 1 - path) : 0, path);
    const bool is_protected = faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) != 0 ||
                              (folder && faccessat(AT_FDCWD, folder, W_OK, AT_EACCESS) != 0);

    sqlite3_free(folder);
    return is_protected;
}

bool shim_reads_copy(const struct place *place, const char *path)
{
    return place->is_attached || (may_convert() && (place->readonly || is_write_protected(path)));
}

static uint64_t mix_file(uint64_t stamp, const char *path)
{
    struct stat about;

    if (path && stat(path, &about) == 0) {
        const uint64_t facts[] = {about.st_ino, (uint64_t)about.st_size,
                                  (uint64_t)about.st_mtim.tv_sec, (uint64_t)about.st_mtim.tv_nsec};

        for (size_t i = 0; i < sizeof facts / sizeof *facts; i++)
            stamp = (stamp ^ facts[i]) * UINT64_C(0x9e3779b97f4a7c15);
    }
    return stamp;
}

uint64_t shim_file_stamp(const char *path)
{
    char *log = sqlite3_mprintf("%s-wal", path);
    const uint64_t stamp = mix_file(mix_file(0, path), log);

    sqlite3_free(log);
    return stamp ? stamp : 1;
}

static void log_skipped(void *context, const char *message)
{
    sqlite3_log(SQLITE_WARNING, "%s: skipped %s", (const char *)context, message);
}

static int convert(sqlite3 *db, const char *path)
{
    sdb_convert_result result = {.size = sizeof result};
    const sdb_status status = sdb_convert(path, NULL, &result);

    if (status == SDB_OK)
        sqlite3_log(SQLITE_NOTICE, "converted %s to sdb's format; the original is %s%s", path, path,
                    result.original_suffix);
    if (status == SDB_OK || status == SDB_EXISTS) return SQLITE_OK; /* EXISTS: another was first */
    if (status != SDB_INVALID) return shim_note_open(db, status);
    return shim_failf(db, SQLITE_CANTOPEN, "%s: cannot convert %s: %s; see 'sdb convert --help'",
                      sqlite3_errstr(SQLITE_CANTOPEN), path, sdb_errmsg());
}

int shim_open_sqlite_file(sqlite3 *db, const struct place *place, const char *path,
                          struct database *d)
{
    const sdb_convert_options options = {.size = sizeof options, .skipped = log_skipped,
                                         .flags = SDB_CONVERT_SKIP_UNSUPPORTED,
                                         .context = (void *)path};
    uint64_t stamp;
    sdb_status status;

    if (place->memory || !sdb_convert_is_sqlite(path)) return SQLITE_OK;
    if (!shim_reads_copy(place, path))
        return may_convert() ? convert(db, path)
               : shim_failf(db, SQLITE_CANTOPEN, "%s: it is in SQLite's format; run 'sdb convert "
                            "%s', or set SDB_SQLITE_CONVERT=1", sqlite3_errstr(SQLITE_CANTOPEN),
                            path);
    stamp = shim_file_stamp(path);
    status = sdb_convert_open(path, &options, &d->db);
    if (status == SDB_OK) d->copy_stamp = stamp;
    /* Another process may have converted it meanwhile. */
    return status == SDB_OK || !sdb_convert_is_sqlite(path) ? SQLITE_OK
                                                            : shim_note_open(db, status);
}
