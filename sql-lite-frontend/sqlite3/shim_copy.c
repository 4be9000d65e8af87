/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_copy.c: databases as bytes (sqlite3_serialize, sqlite3_deserialize).
 *
 * As bytes a database is a file of sdb's, made by sdb_backup.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim.h"

static char *temporary_name(const char *what)
{
    const char *folder = getenv("TMPDIR");

    return sqlite3_mprintf("%s/sdb-%s-XXXXXX", folder && *folder ? folder : "/tmp", what);
}

static unsigned char *read_whole(const char *path, sqlite3_int64 *out_size)
{
    int file = open(path, O_RDONLY | O_CLOEXEC);
    unsigned char *data = NULL;
    struct stat about;
    ssize_t got = 1;
    off_t size = 0;

    if (file < 0) return NULL;
    if (fstat(file, &about) == 0) data = sqlite3_malloc64((sqlite3_uint64)about.st_size);
    while (data && got > 0 && size < about.st_size) {
        got = pread(file, data + size, (size_t)(about.st_size - size), size);
        if (got > 0) size += got;
    }
    (void)close(file);
    if (data && size == about.st_size) {
        *out_size = size;
        return data;
    }
    sqlite3_free(data);
    return NULL;
}

unsigned char *sqlite3_serialize(sqlite3 *db, const char *schema, sqlite3_int64 *out_size,
                                 unsigned flags)
{
    char *folder, *path = NULL;
    unsigned char *data = NULL;
    sqlite3_int64 ignored;

    if (!db || (schema && strcmp(schema, "main") != 0) || flags & SQLITE_SERIALIZE_NOCOPY)
        return NULL;
    shim_lock(db);
    folder = temporary_name("copy");
    if (folder && mkdtemp(folder)) {
        path = sqlite3_mprintf("%s/copy", folder);
        if (path && shim_note(db, sdb_backup(db->database->db, path, NULL, NULL)) == SQLITE_OK)
            data = read_whole(path, out_size ? out_size : &ignored);
        if (path) (void)unlink(path);
        (void)rmdir(folder);
    }
    sqlite3_free(path);
    sqlite3_free(folder);
    shim_unlock(db);
    return data;
}

static char *write_temporary(const unsigned char *data, sqlite3_int64 size)
{
    char *path = temporary_name("image");
    int file = path ? mkstemp(path) : -1;
    sqlite3_int64 written = 0;

    while (file >= 0 && written < size) {
        ssize_t got = write(file, data + written, (size_t)(size - written));

        if (got <= 0) break;
        written += got;
    }
    if (file >= 0 && close(file) == 0 && written == size) return path;
    if (file >= 0) (void)unlink(path);
    sqlite3_free(path);
    return NULL;
}

int sqlite3_deserialize(sqlite3 *db, const char *schema, unsigned char *data, sqlite3_int64 size,
                        sqlite3_int64 capacity, unsigned flags)
{
    char *path;
    int code;

    (void)capacity;
    if (!db) return SQLITE_MISUSE;
    shim_lock(db);
    if (schema && strcmp(schema, "main") != 0) {
        code = shim_fail(db, SQLITE_ERROR, "unknown database: only \"main\" is there");
    } else if (!sqlite3_get_autocommit(db) || shim_is_reading(db) || db->blobs) {
        code = shim_fail(db, SQLITE_BUSY, "database is locked: a statement or transaction is open");
    } else {
        path = write_temporary(data, size);
        code = path ? shim_replace(db, path)
                    : shim_fail(db, SQLITE_IOERR, "no temporary file could be written");
        if (path && code != SQLITE_OK) {
            (void)unlink(path);
            sqlite3_free(path);
        }
    }
    if (flags & SQLITE_DESERIALIZE_FREEONCLOSE) sqlite3_free(data); /* it is in the file now */
    shim_unlock(db);
    return code;
}
