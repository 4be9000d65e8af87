/* SPDX-License-Identifier: Apache-2.0 */
/* convert_snapshot.c: copies of a SQLite file that leave the file as it is. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/copy_access.h"
#include "index/kv/db/moved_file.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/files/convert/convert_folder.h"

enum { LOG_BYTES = 16 << 20 }; /* between checkpoints, which bounds the extra disk space */

static sdb_status copy_to_file(struct conversion *c, const char *path)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status;
    sdb_db *db;

    /* Without threads, a program that forks after its first open is as safe as before it. */
    options.flags = SDB_OPEN_MUST_MAKE | SDB_OPEN_NO_THREADS;
    options.durability = SDB_DURABILITY_NONE; /* sdb_close syncs */
    options.checkpoint_bytes = LOG_BYTES;
    options.encryption_key = c->key;
    TRY(sdb_open(path, &options, &db));
    status = sdb__convert_copy(c, db);
    if (status == SDB_OK) return sdb_close(db);
    ASIDE(sdb_close(db));
    return status;
}

sdb_status sdb__convert_to_file(struct conversion *c, const char *path)
{
    return sdb__convert_on_large_stack(c, path, copy_to_file);
}

static sdb_status open_snapshot(struct sqlite_file *file)
{
    TRY(sdb__sqlite_open(file, false));
    TRY(sdb__sqlite_lock_shared(file));
    return sdb__sqlite_load(file);
}

/* A program that opens a WAL database during the copy can checkpoint it, despite the locks. */
static sdb_status end_snapshot(struct sqlite_file *file, sdb_status status)
{
    if (status == SDB_OK || status == SDB_CORRUPT) {
        const sdb_status unchanged = sdb__sqlite_check_unchanged(file);

        if (unchanged != SDB_OK) status = unchanged;
    }
    sdb__sqlite_close(file);
    return status;
}

sdb_status sdb_convert_into(const char *path, sdb_db *db, const sdb_convert_options *options)
{
    struct sqlite_file file;
    sdb_status status = sdb__sqlite_init(&file, path);
    struct conversion c = sdb__convert_begin(&file, options);

    if (status == SDB_OK) status = open_snapshot(&file);
    if (status == SDB_OK) status = sdb__convert_copy(&c, db);
    return end_snapshot(&file, status);
}

/* `folder` is new, and has room for the name of the copy. */
static sdb_status open_copy(struct conversion *c, const char *folder, sdb_db **out_db)
{
    static const char note[] = " (a SQLite file; see 'sdb convert')"; /* for a refused write */
    sdb_options options = SDB_OPTIONS_INIT;
    char path[SQLITE_PATH_MAX + 8];

    (void)snprintf(path, sizeof path, "%s/copy", folder);
    options.flags = SDB_OPEN_READONLY;
    options.backend = SDB_BACKEND_POSIX;
    options.encryption_key = c->key;
    TRY(sdb__convert_to_file(c, path));
    TRY(c->missing_status);
    TRY(sdb__access_narrow(-1, path, &c->file->about)); /* its backups take its mode */
    TRY(sdb_open(path, &options, out_db));
    TRY(sdb__db_set_missing(*out_db, &c->missing));
    return sdb__db_set_path(*out_db, c->file->path, sdb__sqlite_name(c->file, note, path));
}

sdb_status sdb_convert_open(const char *path, const sdb_convert_options *options, sdb_db **out_db)
{
    return sdb_convert_open_with_key(path, options, NULL, out_db);
}

sdb_status sdb_convert_open_with_key(const char *path, const sdb_convert_options *options,
                                     const sdb_encryption_key *key, sdb_db **out_db)
{
    const char *parent = secure_getenv("TMPDIR");
    char folder[SQLITE_PATH_MAX];
    struct sqlite_file file;
    sdb_status status = sdb__sqlite_init(&file, path);
    struct conversion c = sdb__convert_begin(&file, options);
    sdb_db *db = NULL;

    c.key = key;
    c.is_private = true;
    (void)snprintf(folder, sizeof folder, "%s/sdb-copy-XXXXXX",
                   parent && *parent ? parent : "/tmp");
    if (status == SDB_OK) status = open_snapshot(&file);
    if (status == SDB_OK && !mkdtemp(folder)) status = sdb__posix_fail("create", folder, errno);
    if (status == SDB_OK) {
        status = open_copy(&c, folder, &db);
        sdb__folder_remove(folder);
    }
    sdb__missing_free(c.missing);
    status = end_snapshot(&file, status);
    if (status == SDB_OK) *out_db = db;
    else ASIDE(sdb_close(db));
    return status;
}

static sdb_status attach_sqlite_file(const char *path, const sdb_encryption_key *key,
                                     sdb_db **out_db)
{
    const sdb_convert_options lenient = {.size = sizeof lenient,
                                         .flags = SDB_CONVERT_SKIP_UNSUPPORTED};

    if (!sdb_convert_is_sqlite(path)) return SDB_END;
    return sdb_convert_open_with_key(path, &lenient, key, out_db);
}

const struct sql_feature sdb__feature_convert = {
    .open_file = attach_sqlite_file,
};
