/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_copy.c: databases as bytes (sqlite3_serialize, sqlite3_deserialize).
 *
 * As bytes a database is a file of sdb's, made by sdb_backup_to_memory. sqlite3_deserialize also
 * takes the bytes of a SQLite file.
 */
#include <errno.h>
#include <fcntl.h>
#include <sdb/backup.h>
#include <sdb/convert.h>
#include <sdb/kinds.h>
#include <sdb/locking.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim_key.h"
#include "engine/platform/os.h"
#include "index/kv/core/above.h"

const char *shim_temporary_folder(void)
{
    const char *const folders[] = {sqlite3_temp_directory, getenv("SQLITE_TMPDIR"),
                                   getenv("TMPDIR")};

    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++)
        if (folders[i] && *folders[i]) return folders[i];
    return "/tmp";
}

static char *temporary_name(const char *what)
{
    char *name = sqlite3_mprintf("%s/sdb-%s-XXXXXX", shim_temporary_folder(), what);
    char *path = name ? shim_resolve_path(name) : NULL; /* it may be removed after a chdir() */

    sqlite3_free(name);
    return path;
}

int shim_above_standard(int file)
{
    int moved, error;

    if (file < 0 || file > STDERR_FILENO) return file;
    moved = fcntl(file, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    error = errno;
    (void)close(file);
    errno = error;
    return moved;
}

struct image {
    unsigned char *data;
    sqlite3_int64 size;
};

static void *allocate_image(void *context, uint64_t size)
{
    struct image *image = context;

    *image = (struct image){sqlite3_malloc64(size), (sqlite3_int64)size};
    return image->data;
}

static unsigned char *serialize_committed(sqlite3 *db, const char *schema, sdb_db *handle,
                                          sqlite3_int64 *out_size)
{
    struct image image = {NULL, 0};
    const bool may_write = !sqlite3_db_readonly(db, schema) && !sdb_sql_is_query_only(db->sql);
    const sdb_status status =
        sdb_backup_to_memory(handle, may_write ? 0 : SDB_BACKUP_READONLY, allocate_image, &image);

    if (status == SDB_END) shim_warn(db, sdb_errmsg());
    if (shim_note(db, status == SDB_END ? SDB_OK : status) != SQLITE_OK) {
        sqlite3_free(image.data);
        return NULL;
    }
    *out_size = image.size;
    return image.data;
}

/* What a transaction sees is not in any set of pages, so its rows are copied first. */
static unsigned char *serialize_rows(sqlite3 *db, const char *schema, const sdb_db *handle,
                                     sqlite3_int64 *out_size)
{
    const struct place place = {.memory = true, .key = sdb__db_options(handle)->encryption_key};
    sqlite3_backup *backup = NULL;
    unsigned char *data = NULL;
    sqlite3 *copy;

    if (sqlite3_open(":memory:", &copy) == SQLITE_OK &&
        (!place.key || shim_reopen(copy, &place) == SQLITE_OK))
        backup = sqlite3_backup_init(copy, "main", db, schema);
    if (backup && sqlite3_backup_step(backup, -1) == SQLITE_DONE)
        data = serialize_committed(db, schema, copy->database->db, out_size);
    else
        (void)shim_fail(db, sqlite3_extended_errcode(copy), sqlite3_errmsg(copy));
    (void)sqlite3_backup_finish(backup);
    (void)sqlite3_close(copy);
    return data;
}

static sdb_status note_kind_name(void *out_name, const sdb_kind *kind, sdb_slice item)
{
    (void)item;
    *(const char **)out_name = kind->name;
    return SDB_END;
}

/* Names a kind of data in the database that only a copy of its pages holds, if there is one. */
static sdb_status find_physical_kind(sqlite3 *db, const char *schema, const char **out_name)
{
    sdb_status status = SDB_OK;
    const sdb_kind *kind;

    *out_name = NULL;
    for (size_t i = 0; status == SDB_OK && !*out_name && (kind = sdb_kind_at(i)); i++)
        if (kind->formats & SDB_COPY_BACKUP && !(kind->formats & SDB_COPY_LOGICAL))
            status = sdb_kinds_list(db->sql, schema, kind->name, note_kind_name, (void *)out_name);
    return status;
}

static unsigned char *serialize_transaction(sqlite3 *db, const char *schema, sdb_db *handle,
                                            sqlite3_int64 *out_size)
{
    enum { STATE_WRITING = 2 };
    const char *kind;

    if (shim_note(db, find_physical_kind(db, schema, &kind)) != SQLITE_OK) return NULL;
    if (!kind) return serialize_rows(db, schema, handle, out_size);
    if (sqlite3_txn_state(db, schema) != STATE_WRITING)
        return serialize_committed(db, schema, handle, out_size);
    (void)shim_failf(db, SQLITE_ERROR, "cannot serialize a database with %s inside a write "
                     "transaction; commit first", kind);
    return NULL;
}

/* Blob handles store their writes before any statement that may see them, such as a PRAGMA. */
static int store_blob_writes(sqlite3 *db)
{
    return db->blobs ? shim_run_internal(db, NULL, "PRAGMA main.user_version") : SQLITE_OK;
}

unsigned char *sqlite3_serialize(sqlite3 *db, const char *schema, sqlite3_int64 *out_size,
                                 unsigned flags)
{
    unsigned char *data = NULL;
    sqlite3_int64 ignored;
    sdb_db *handle = NULL;
    const char *name;

    if (!out_size) out_size = &ignored;
    *out_size = -1;
    if (shim_refuses(db) || !db->sql) return NULL;
    shim_lock(db);
    for (unsigned i = 0; (name = sdb_sql_database(db->sql, i, &handle)); i++)
        if (!schema || sqlite3_stricmp(name, schema) == 0) break;
    if (name && handle && store_blob_writes(db) == SQLITE_OK &&
        shim_note(db, sdb_kinds_require_local(handle)) == SQLITE_OK)
        data = sdb_sql_txn(db->sql) ? serialize_transaction(db, name, handle, out_size)
                                    : serialize_committed(db, name, handle, out_size);
    shim_unlock(db);
    if (!(flags & SQLITE_SERIALIZE_NOCOPY)) return data;
    sqlite3_free(data); /* the image is never contiguous in memory: only its size is returned */
    return NULL;
}

/* Returns 0, or an errno value. */
static int write_whole(int file, const unsigned char *data, sqlite3_int64 size)
{
    int error = 0;

    for (sqlite3_int64 written = 0; !error && written < size;) {
        ssize_t got = write(file, data + written, (size_t)(size - written));

        if (got > 0) written += got;
        else if (got == 0 || errno != EINTR) error = got ? errno : EIO;
    }
    return error;
}

static int fail_temporary(sqlite3 *db, int error)
{
    const bool is_full = error == ENOSPC || error == EDQUOT;
    char message[200];

    db->system_error = error;
    (void)sqlite3_snprintf(sizeof message, message, "cannot write a temporary file: %s",
                           shim_exhausted(error) ? shim_exhausted(error) : strerror(error));
    return shim_fail(db, shim_exhausted(error) ? SQLITE_CANTOPEN
                         : is_full             ? SQLITE_FULL : SQLITE_IOERR, message);
}

enum { IMAGE_PART_BYTES = 16384 }; /* the first part has both superblocks */

struct image_source {
    shim_read_fn read_part;
    void *context;
    sqlite3_int64 size;
};

/* Appends the bytes of the image from `at` up to `end`. */
static int append_image(sqlite3 *db, const struct image_source *image, sqlite3_int64 at,
                        sqlite3_int64 end, int file)
{
    unsigned char part[IMAGE_PART_BYTES];

    for (; at < end; at += IMAGE_PART_BYTES) {
        const int count = end - at < IMAGE_PART_BYTES ? (int)(end - at) : IMAGE_PART_BYTES;
        const int code = image->read_part(image->context, part, count, at);
        int error;

        if (code != SQLITE_OK) return shim_fail(db, code, sqlite3_errstr(code));
        error = write_whole(file, part, count);
        if (error) return fail_temporary(db, error);
    }
    return SQLITE_OK;
}

/* Replaces the empty file `to` with an encrypted copy of a plain sdb or SQLite file. */
static int encrypt_image(sqlite3 *db, const char *from, const char *to)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *source = NULL;
    int code;

    options.flags = SDB_OPEN_READONLY | SDB_OPEN_NO_THREADS;
    code = shim_note_open(db, sdb_convert_is_sqlite(from)
                                  ? sdb_convert_open_with_key(from, NULL, db->key, &source)
                                  : sdb_open(from, &options, &source));
    if (code == SQLITE_OK && unlink(to) != 0) code = fail_temporary(db, errno);
    if (code == SQLITE_OK)
        code = shim_note(db, sdb_backup_with_key(source, to, db->key, NULL, NULL));
    if (code == SQLITE_OK && chmod(to, S_IRUSR | S_IWUSR) != 0) code = fail_temporary(db, errno);
    (void)sdb_close(source);
    return code;
}

/* Plain text goes only to a file in memory. `file` and `path` are the empty target. */
static int write_encrypted_image(sqlite3 *db, const struct image_source *image, int file,
                                 const char *path)
{
    const sqlite3_int64 head = image->size < IMAGE_PART_BYTES ? image->size : IMAGE_PART_BYTES;
    const int memory = shim_above_standard(sdb__os_memory_file("sdb-image"));
    char name[32];
    int code;

    if (memory < 0) return fail_temporary(db, errno);
    (void)sqlite3_snprintf(sizeof name, name, OS_FD_PATH, memory);
    code = chmod(name, S_IRUSR | S_IWUSR) == 0 /* the copy inherits this mode */
               ? append_image(db, image, 0, head, memory)
               : shim_failf(db, SQLITE_CANTOPEN, "loading an image with a key needs /proc: %s",
                            strerror(errno));
    if (code == SQLITE_OK && sdb_file_is_encrypted(name)) {
        code = append_image(db, image, 0, image->size, file);
    } else if (code == SQLITE_OK) {
        code = append_image(db, image, head, image->size, memory);
        if (code == SQLITE_OK) code = encrypt_image(db, name, path);
    }
    (void)close(memory);
    return code;
}

int shim_write_image(sqlite3 *db, shim_read_fn read_part, void *source, sqlite3_int64 size,
                     char **out_path)
{
    const struct image_source image = {read_part, source, size};
    char *path = temporary_name("image");
    int created, file, code;

    if (!path) return shim_note(db, SDB_NOMEM);
    created = mkostemp(path, O_CLOEXEC);
    file = shim_above_standard(created);
    if (file < 0) code = fail_temporary(db, errno);
    else if (db->key && size) code = write_encrypted_image(db, &image, file, path);
    else code = append_image(db, &image, 0, size, file);
    if (file >= 0 && close(file) != 0 && code == SQLITE_OK) code = fail_temporary(db, errno);
    if (code == SQLITE_OK) {
        *out_path = path;
        return SQLITE_OK;
    }
    if (created >= 0) (void)unlink(path);
    sqlite3_free(path);
    return code;
}

static int read_memory(void *data, void *to, int size, sqlite3_int64 offset)
{
    memcpy(to, (const char *)data + offset, (size_t)size);
    return SQLITE_OK;
}

/* Whether an image for which the disk has had no room can be opened in memory instead. */
static bool may_stay_in_memory(const sqlite3 *db, sdb_slice image)
{
    static const char sqlite_magic[] = "SQLite format 3";
    const int error = db->system_error;

    return (error == ENOSPC || error == EDQUOT || error == EFBIG) && !db->key &&
           image.size >= sizeof sqlite_magic &&
           memcmp(image.data, sqlite_magic, sizeof sqlite_magic) != 0;
}

static int load_image(sqlite3 *db, const char *schema, unsigned char *data, sqlite3_int64 size,
                      bool readonly)
{
    const sdb_slice image = {data, (size_t)size};
    char *path = NULL;

    db->system_error = 0;
    int code = shim_write_image(db, read_memory, data, size, &path);

    if (!path && !may_stay_in_memory(db, image)) return code;
    code = shim_replace(db, schema, path, image, readonly);
    if (code == SQLITE_OK || !path) return code;
    (void)unlink(path);
    sqlite3_free(path);
    return code;
}

int sqlite3_deserialize(sqlite3 *db, const char *schema, unsigned char *data, sqlite3_int64 size,
                        sqlite3_int64 capacity, unsigned flags)
{
    int code;

    (void)capacity;
    if (!db) return SQLITE_MISUSE;
    if (!schema) schema = "main";
    shim_lock(db);
    if (shim_refuses(db) || !db->sql || size < 0) {
        code = SQLITE_MISUSE;
    } else if (!shim_database_named(db, schema)) {
        code = shim_failf(db, SQLITE_ERROR, "unknown database %s", schema);
    } else if (!sqlite3_get_autocommit(db) || shim_is_reading(db) || db->blobs) {
        code = shim_fail(db, SQLITE_BUSY, "database is locked: a statement or transaction is open");
    } else {
        code = load_image(db, schema, data, size, flags & SQLITE_DESERIALIZE_READONLY);
    }
    if (flags & SQLITE_DESERIALIZE_FREEONCLOSE) sqlite3_free(data); /* it is in the file now */
    shim_unlock(db);
    return code;
}
