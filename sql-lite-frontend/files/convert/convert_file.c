/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_file.c: replaces a SQLite file with its sdb copy, atomically.
 *
 * With FILE locked, and the work folder FILE-convert locked against other conversions:
 *   1. Build the copy in the work folder.
 *   2. If a sidecar holds committed pages, write a merged SQLite file there too.
 *   3. Link FILE and its sidecars to FILE.sqlite, which is the original from then on.
 *   4. Rename the merged file to FILE. Applying the sidecar to it again would change nothing.
 *   5. Remove FILE's sidecars. sdb needs the name FILE-wal for a folder.
 *   6. Rename the copy to FILE.
 * Each step is durable before the next begins.
 *
 * Invariants: I1 after every step FILE is a complete database: SQLite's until step 6, then sdb's.
 *   I2 the original's bytes are never written. I3 all large writes precede step 3, so a full disk
 *   leaves everything as it was.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/descriptor.h"
#include "engine/pager/superblock.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/files/convert/conversion.h"
#include "sql-lite-frontend/files/convert/convert_folder.h"

#define WORK_FOLDER "-convert"
enum { ORIGINALS_MAX = 1000, CHUNK_BYTES = 65536 /* also the limit of extended attributes */ };

static const char *const sidecars[] = {"-wal", "-journal"};
enum { SIDECARS = sizeof sidecars / sizeof *sidecars };

struct replacement {
    struct sqlite_file file;
    struct conversion conversion;
    int parent, work, merged;  /* descriptors; -1: not open */
    uint8_t *chunk;            /* 2 * CHUNK_BYTES */
    char suffix[SDB_CONVERT_SUFFIX_MAX];
    char path[SQLITE_PATH_MAX]; /* for name_of */
    bool has_backup;           /* FILE.sqlite is a second name of FILE, or a copy of it */
};

/* Valid until the next call. */
static const char *name_of(struct replacement *r, const char *first, const char *second)
{
    char suffix[SQLITE_SUFFIX_MAX];

    (void)snprintf(suffix, sizeof suffix, "%s%s", first, second);
    return sdb__sqlite_name(&r->file, suffix, r->path);
}

static sdb_status sync_fd(const struct replacement *r, int fd)
{
    return fsync(fd) == 0 ? SDB_OK : sdb__posix_fail("sync", r->file.path, errno);
}

static sdb_status write_all(const struct replacement *r, int fd, const uint8_t *data, size_t size)
{
    while (size) {
        const ssize_t written = write(fd, data, size);

        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return sdb__posix_fail("copy", r->file.path, written ? errno : EIO);
        data += written;
        size -= (size_t)written;
    }
    return SDB_OK;
}

/* ---- permissions -------------------------------------------------------------------------- */

/* Gives a new file the original's owner, mode and attributes, and makes it durable. */
static sdb_status finish_file(const struct replacement *r, int fd)
{
    const struct stat *original = &r->file.about;
    struct stat now;

    if (fstat(fd, &now) != 0 ||
        ((now.st_uid != original->st_uid || now.st_gid != original->st_gid) &&
         fchown(fd, original->st_uid, original->st_gid) != 0))
        return sdb__posix_fail("keep the owner of", r->file.path, errno);
    if (sdb__os_copy_attributes(r->file.fd, fd, r->chunk, (size_t)2 * CHUNK_BYTES) != 0)
        return sdb__posix_fail("keep the ACL of", r->file.path, errno);
    /* vfat and CIFS give all files one mode, and may refuse to set even that. */
    if (fchmod(fd, original->st_mode & 07777) != 0 && now.st_mode != original->st_mode)
        return sdb__posix_fail("keep the mode of", r->file.path, errno);
    return sync_fd(r, fd);
}

/* ---- new files ---------------------------------------------------------------------------- */

static sdb_status create_file(const struct replacement *r, const char *name, int *out_fd)
{
    *out_fd = sdb__fd_open(r->work, name, O_RDWR | O_CREAT | O_EXCL, S_IRUSR | S_IWUSR);
    return *out_fd >= 0 ? SDB_OK : sdb__posix_fail("copy", r->file.path, errno);
}

static sdb_status build_copy(struct replacement *r)
{
    sdb_status status;
    int fd;

    TRY(sdb__convert_to_file(&r->conversion, name_of(r, WORK_FOLDER, "/copy")));
    fd = sdb__fd_open(r->work, "copy", O_RDWR, 0);
    if (fd < 0) return sdb__posix_fail("open", r->path, errno);
    status = finish_file(r, fd);
    (void)close(fd);
    return status;
}

static sdb_status build_merged(struct replacement *r)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    const struct flock pending = {.l_type = F_WRLCK, .l_start = SQLITE_PENDING_BYTE, .l_len = 1};
    struct sqlite_file *file = &r->file;

    TRY(create_file(r, "merged", &r->merged));
    /* On Windows, a lock on a whole file does not cover SQLite's bytes. */
    if (sdb__os_lock(r->merged, &lock) != 0 || sdb__os_lock(r->merged, &pending) != 0)
        return sdb__posix_fail("lock", file->path, errno);
    for (uint64_t page = 1; page <= file->page_count; page++) {
        if (page == SQLITE_PENDING_BYTE / file->page_size + 1) memset(r->chunk, 0, file->page_size);
        else TRY(sdb__sqlite_page(file, (uint32_t)page, r->chunk));
        TRY(write_all(r, r->merged, r->chunk, file->page_size));
    }
    return finish_file(r, r->merged);
}

/* ---- the original ------------------------------------------------------------------------- */

static sdb_status copy_bytes(const struct replacement *r, int from, int to)
{
    for (off_t at = 0;;) {
        const ssize_t got = pread(from, r->chunk, CHUNK_BYTES, at);

        if (got == 0) return finish_file(r, to);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return sdb__posix_fail("read", r->file.path, errno);
        TRY(write_all(r, to, r->chunk, (size_t)got));
        at += got;
    }
}

/* For file systems without hard links. */
static sdb_status keep_by_copying(struct replacement *r, int from, const char *target)
{
    sdb_status status;
    int to;

    TRY(create_file(r, "original", &to));
    status = copy_bytes(r, from, to);
    (void)close(to);
    if (status == SDB_OK && renameat(r->work, "original", AT_FDCWD, target) != 0)
        return sdb__posix_fail("create", target, errno);
    return status;
}

/* Gives FILE`sidecar`, if it exists, a second name after the original's. */
static sdb_status keep_file(struct replacement *r, const char *sidecar)
{
    char source[SQLITE_PATH_MAX];
    const char *target = name_of(r, r->suffix, sidecar);
    sdb_status status = SDB_OK;
    int fd;

    TRY(sdb__sqlite_open_beside(&r->file, sidecar, &fd));
    if (fd < 0) return SDB_OK;
    if (linkat(AT_FDCWD, sdb__sqlite_name(&r->file, sidecar, source), AT_FDCWD, target,
               AT_SYMLINK_FOLLOW) != 0)
        status = errno == EPERM || os_is_unsupported(errno) || errno == EMLINK || errno == EXDEV
                     ? keep_by_copying(r, fd, target) : sdb__posix_fail("create", target, errno);
    (void)close(fd);
    return status;
}

static void remove_backup(struct replacement *r)
{
    for (size_t i = 0; i < SIDECARS; i++) (void)unlink(name_of(r, r->suffix, sidecars[i]));
    (void)unlink(name_of(r, r->suffix, ""));
}

static bool is_suffix_free(struct replacement *r)
{
    struct stat about;

    if (lstat(name_of(r, r->suffix, ""), &about) == 0) {
        if (about.st_dev != r->file.about.st_dev || about.st_ino != r->file.about.st_ino)
            return false;
        remove_backup(r); /* the links of a conversion that crashed after step 3 */
    }
    for (size_t i = 0; i < SIDECARS; i++)
        if (lstat(name_of(r, r->suffix, sidecars[i]), &about) == 0) return false;
    return true;
}

static sdb_status keep_original(struct replacement *r)
{
    unsigned number = 0;

    do {
        if (number == ORIGINALS_MAX)
            return FAIL(SDB_LIMIT, "there are %d files named %s.sqlite.N already; remove some",
                        ORIGINALS_MAX, r->file.path);
        (void)snprintf(r->suffix, sizeof r->suffix, ".sqlite%s%.0u", number ? "." : "", number);
        number++;
    } while (!is_suffix_free(r));
    TRY(keep_file(r, ""));
    r->has_backup = true;
    for (size_t i = 0; i < SIDECARS; i++) TRY(keep_file(r, sidecars[i]));
    return sync_fd(r, r->parent);
}

/* ---- the replacement ---------------------------------------------------------------------- */

static sdb_status install(struct replacement *r, const char *name)
{
    if (renameat(r->work, name, AT_FDCWD, r->file.path) != 0)
        return sdb__posix_fail("replace", r->file.path, errno);
    r->has_backup = false; /* it is now the only name of the original */
    return sync_fd(r, r->parent);
}

static sdb_status remove_sidecars(struct replacement *r)
{
    static const char *const all[] = {"-wal", "-journal", "-shm"};

    /* Without the sidecar, the main file is the only copy: it must be on disk. */
    if (r->merged < 0) TRY(sync_fd(r, r->file.fd));
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (unlink(name_of(r, all[i], "")) != 0 && errno != ENOENT && errno != EISDIR)
            return sdb__posix_fail("remove", r->path, errno);
    return sync_fd(r, r->parent);
}

static sdb_status replace(struct replacement *r)
{
    TRY(sdb__sqlite_open(&r->file, true));
    TRY(sdb__sqlite_lock_exclusive(&r->file));
    TRY(sdb__sqlite_load(&r->file));
    TRY(build_copy(r));
    /* A rollback to no pages would give an empty file, which another process could open as new. */
    if (r->file.has_sidecar && r->file.page_count && !MUTANT(convert_drops_sidecar_early))
        TRY(build_merged(r));
    TRY(sdb__sqlite_check_unused(&r->file));
    TRY(sdb__sqlite_check_unchanged(&r->file));
    TRY(keep_original(r));
    if (r->merged >= 0) TRY(install(r, "merged"));
    TRY(remove_sidecars(r));
    return install(r, "copy");
}

/* SDB_OK for a SQLite file. */
static sdb_status check_format(const struct sqlite_file *file)
{
    uint8_t first[SUPERBLOCK_SIZE];
    struct superblock ignored;
    sdb_status status;
    int fd;

    if (sdb_convert_is_sqlite(file->path)) return SDB_OK;
    TRY(sdb__sqlite_open_beside(file, "", &fd));
    status = fd < 0 ? SDB_END : sdb__sqlite_read(file, fd, first, sizeof first, 0);
    if (fd >= 0) (void)close(fd);
    if (status < SDB_OK) return status;
    if (status == SDB_OK && sdb__superblock_decode(first, &ignored) != SDB_INVALID)
        return FAIL(SDB_EXISTS, "%s is an sdb database already", file->path);
    return FAIL(SDB_INVALID, "%s is not a SQLite database", file->path);
}

static sdb_status open_parent(struct replacement *r)
{
    strrchr(sdb__sqlite_name(&r->file, "", r->path), '/')[1] = '\0';
    r->parent = sdb__fd_open(AT_FDCWD, r->path, O_RDONLY | O_DIRECTORY, 0);
    return r->parent >= 0 ? SDB_OK : sdb__posix_fail("open", r->path, errno);
}

static sdb_status convert(struct replacement *r)
{
    const sdb_status format = check_format(&r->file);

    /* After a crash in the last moment, the work folder is still to be removed. */
    if (format != SDB_OK && access(name_of(r, WORK_FOLDER, ""), F_OK) != 0) return format;
    TRY(open_parent(r));
    TRY(sdb__folder_lock(name_of(r, WORK_FOLDER, ""), &r->work));
    TRY(check_format(&r->file)); /* the previous holder may have converted it */
    r->chunk = sdb__mem_alloc(r->file.allocator, 2 * (size_t)CHUNK_BYTES);
    return r->chunk ? replace(r) : SDB_NOMEM;
}

sdb_status sdb_convert(const char *path, const sdb_convert_options *options,
                       sdb_convert_result *result)
{
    struct replacement r = {.parent = -1, .work = -1, .merged = -1};
    sdb_status status = sdb__sqlite_init(&r.file, path);
    sdb_convert_result done = {0};

    r.conversion = sdb__convert_begin(&r.file, options);
    if (status == SDB_OK) status = convert(&r);
    if (r.has_backup) remove_backup(&r);
    sdb__sqlite_close_locked(r.merged);
    sdb__sqlite_close(&r.file); /* before the next conversion looks for other openers */
    if (r.work >= 0) {
        sdb__folder_remove(name_of(&r, WORK_FOLDER, ""));
        (void)flock(r.work, LOCK_UN); /* a forked child may have the descriptor too */
        (void)close(r.work);
    }
    if (r.parent >= 0) (void)close(r.parent);
    sdb__mem_free(r.file.allocator, r.chunk);
    if (status != SDB_OK || !result) return status;
    done.tables = r.conversion.tables;
    done.rows = r.conversion.rows;
    memcpy(done.original_suffix, r.suffix, sizeof r.suffix);
    sdb__mem_give(result, &done, sizeof done);
    return SDB_OK;
}
