/* SPDX-License-Identifier: Apache-2.0 */
/* output_file.c: writes a temporary file beside the target, and renames it. */
#include "sql-lite-frontend/files/import/output_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>
#ifdef HAVE_ZLIB
#define ZLIB_CONST
#include <zlib.h>
#endif

#include "engine/base/status.h"
#include "engine/formats/tabular/import_config.h"
#include "engine/io/descriptor.h"
#include "engine/platform/os.h"
#include "index/kv/extras/db_access.h"
#include "sql-lite-frontend/api/copy_sources.h"
#include "sql-lite-frontend/api/session.h"

enum { OUTPUT_FRAME_BYTES = 1 << 20 };

static sdb_status fail_output(const struct output_file *out)
{
    const int error = errno;

    return FAIL(error == ENOSPC ? SDB_FULL : SDB_IO, "cannot write %.200s: %s", out->path,
                strerror(error));
}

/* ---- opening ------------------------------------------------------------------------------ */

/* Text has no NUL bytes, and a database has some in its header. */
static bool is_replaceable(const char *path)
{
    const int fd = sdb__fd_open(AT_FDCWD, path, O_RDWR, 0);
    char head[64] = "";
    const ssize_t size = fd < 0 ? -1 : read(fd, head, sizeof head);

    if (fd >= 0) (void)close(fd);
    if (memcmp(head, "PK\3\4", 4) == 0) return sdb__path_has_extension(path, ".xlsx");
    return size >= 0 && (!memchr(head, 0, (size_t)size) || memcmp(head, "PAR1", 4) == 0 ||
                         memcmp(head, "\x1f\x8b", 2) == 0 || memcmp(head, "\x28\xb5", 2) == 0);
}

/*
 * A new file gets the permissions of the main database, and a replaced one keeps its own. Users who
 * cannot read all of the query's sources lose theirs.
 */
static sdb_status create_temporary(struct output_file *out, const sdb_stmt *query,
                                   const struct stat *replaced)
{
    static _Atomic unsigned serial;
    struct stat source;
    mode_t mode = replaced ? replaced->st_mode : 0666, denied;

    if (!replaced && sdb__db_stat_file(out->sql->databases[DATABASE_MAIN].db, &source))
        mode = source.st_mode | S_IWUSR;
    TRY(sdb__sources_denied(out->sql, query, &denied));
    mode &= ~denied;
    do {
        (void)snprintf(out->temporary, sizeof out->temporary, "%s.part-%x", out->path,
                       (unsigned)getpid() + serial++);
        out->fd = sdb__fd_open(AT_FDCWD, out->temporary, O_WRONLY | O_CREAT | O_EXCL, mode & 0666);
    } while (out->fd < 0 && errno == EEXIST);
    if (out->fd < 0) {
        *out->temporary = '\0';
        return fail_output(out);
    }
    /* Undoes the umask. A file system without permissions may refuse that. */
    if (replaced && !sdb__os_copy_access_list(AT_FDCWD, out->path, out->fd))
        (void)fchmod(out->fd, mode & 0666);
    return sdb__query_narrow(query, out->fd, out->path); /* now it has a group */
}

static int is_output_interrupted(void *sql)
{
    return atomic_load(&((sdb_sql *)sql)->watch.interrupted);
}

sdb_status sdb__output_open(struct output_file *out, const sdb_stmt *query, const char *path,
                            sdb_import_codec codec)
{
    sdb_sql *sql = query->sql;
    const sdb_s3_options options = {.size = sizeof options, .allocator = sql->allocator,
                                    .is_cancelled = is_output_interrupted, .context = sql};
    const bool is_stdout = strcmp(path, "/dev/stdout") == 0;
    struct stat existing;

    *out = (struct output_file){.sql = sql, .codec = codec, .fd = -1};
    if (sdb_s3_is_url(path)) return sdb_s3_writer_open(path, &options, &out->object);
    if (!*path || snprintf(out->path, sizeof out->path, "%s", path) >= (int)sizeof out->path)
        return FAIL(SDB_INVALID, "the file name is empty or too long");
    if (stat(path, &existing) != 0) return create_temporary(out, query, NULL);
    if (is_stdout || !S_ISREG(existing.st_mode)) {
        out->fd = is_stdout ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1)
                            : sdb__fd_open(AT_FDCWD, path, O_WRONLY | O_NOCTTY, 0);
        return out->fd >= 0 ? SDB_OK : fail_output(out);
    }
    if (access(path, R_OK | W_OK) != 0 || !realpath(path, out->path)) return fail_output(out);
    if (is_replaceable(path)) return create_temporary(out, query, &existing);
    return FAIL(SDB_INVALID, "COPY does not replace %.200s, which is a database or another binary "
                "file", path);
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status store_output(struct output_file *out, const uint8_t *data, size_t size)
{
    if (out->object) return sdb_s3_writer_write(out->object, data, size);
    while (size) {
        const ssize_t written = write(out->fd, data, size);

        if (written < 0 && errno == EINTR && !is_output_interrupted(out->sql)) continue;
        if (written < 0) return fail_output(out);
        data += written;
        size -= (size_t)written;
    }
    return SDB_OK;
}

static sdb_status write_gzip_member(struct output_file *out, const void *data, size_t size)
{
#ifdef HAVE_ZLIB
    enum { GZIP_HEADER = 16, DEFAULT_MEMORY_LEVEL = 8 };
    z_stream z = {.next_in = data, .avail_in = (unsigned)size, .next_out = out->compressed.data,
                  .avail_out = 2 * OUTPUT_FRAME_BYTES};
    int result = deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, GZIP_HEADER + MAX_WBITS,
                              DEFAULT_MEMORY_LEVEL, Z_DEFAULT_STRATEGY);

    if (result == Z_OK) result = deflate(&z, Z_FINISH);
    (void)deflateEnd(&z);
    if (result != Z_STREAM_END) return SDB_NOMEM;
    return store_output(out, out->compressed.data, z.total_out);
#else
    (void)out, (void)data, (void)size;
    return FAIL(SDB_INVALID, "this build has no zlib; use zstd instead of gzip");
#endif
}

/* Both formats allow a sequence of independent frames. Twice the input has room for any frame. */
static sdb_status write_output_frame(struct output_file *out, const void *data, size_t size)
{
    const size_t room = 2 * (size_t)OUTPUT_FRAME_BYTES;

    TRY(sdb__buffer_reserve(out->sql->allocator, &out->compressed, room));
    if (out->codec == SDB_IMPORT_GZIP) return write_gzip_member(out, data, size);
    size = ZSTD_compress(out->compressed.data, room, data, size, ZSTD_CLEVEL_DEFAULT);
    return ZSTD_isError(size) ? SDB_NOMEM : store_output(out, out->compressed.data, size);
}

sdb_status sdb__output_write(void *output_file, const void *data, size_t size)
{
    struct output_file *out = output_file;
    const uint8_t *at = data;

    if (out->codec == SDB_IMPORT_UNCOMPRESSED) return store_output(out, at, size);
    for (; size > OUTPUT_FRAME_BYTES; at += OUTPUT_FRAME_BYTES, size -= OUTPUT_FRAME_BYTES)
        TRY(write_output_frame(out, at, OUTPUT_FRAME_BYTES));
    return write_output_frame(out, at, size);
}

sdb_status sdb__output_close(struct output_file *out, sdb_status status)
{
    if (status == SDB_OK && out->object) status = sdb_s3_writer_commit(out->object);
    if (status == SDB_OK && *out->temporary &&
        (fsync(out->fd) != 0 || rename(out->temporary, out->path) != 0))
        status = fail_output(out);
    if (status != SDB_OK && *out->temporary) (void)unlink(out->temporary);
    if (out->fd >= 0) (void)close(out->fd);
    sdb_s3_writer_close(out->object);
    sdb__buffer_done(out->sql->allocator, &out->compressed);
    return status;
}
