/* SPDX-License-Identifier: Apache-2.0 */
/*
 * byte_stream.c: reads a file, a pipe or an S3 object, and decompresses gzip and zstd.
 *
 * A pipe that must be read twice is copied to an unnamed temporary file as it is read, not
 * beforehand, so that endless input still meets the reader's limits. The copy holds the bytes as
 * they came, which may be compressed.
 */
#include "engine/formats/tabular/byte_stream.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>
#ifdef HAVE_ZLIB
#include <zlib.h>
#endif

#include "engine/base/bytes.h"
#include "engine/formats/tabular/memory_copy.h"
#include "engine/platform/os.h"

enum { STORED_BYTES = 64 << 10, MAGIC_BYTES = 4, POLL_MS = 100 };

static sdb_status fail_system(const struct byte_stream *s, const char *what)
{
    const int error = errno;

    return sdb__status_system(error, IMPORT_FAIL(s->options, error == ENOSPC ? SDB_FULL : SDB_IO,
                                                 "%s: %s", what, strerror(error)));
}

sdb_status sdb__stream_poll(const struct byte_stream *s)
{
    const sdb_import_options *o = s->options;
    const uint64_t total = s->pipe_fd >= 0 ? 0 : s->size;

    if (!o->progress || !o->progress(o->context, s->position, total)) return SDB_OK;
    return IMPORT_FAIL(o, SDB_CANCELLED, "reading was cancelled");
}

/* ---- opening ------------------------------------------------------------------------------ */

/* A duplicate that cannot be mistaken for standard input, output or error. */
static int duplicate(int fd)
{
    return fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
}

static void close_descriptor(int *fd)
{
    if (*fd >= 0) (void)close(*fd);
    *fd = -1;
}

static sdb_status create_copy(struct byte_stream *s)
{
    const char *folder = s->options->temp_folder;
    char name[PATH_MAX];
    int fd = -1;

    errno = ENAMETOOLONG;
    if (memory_copy_is_wanted(folder)) {
        fd = memory_copy_create();
    } else if (snprintf(name, sizeof name, "%s/sdb-XXXXXX", folder && *folder ? folder : "/tmp") <
               (int)sizeof name) {
        fd = mkostemp(name, O_CLOEXEC);
        if (fd >= 0) (void)unlink(name);
    }
    if (fd >= 0) {
        s->fd = duplicate(fd);
        (void)close(fd);
    }
    return s->fd >= 0 ? SDB_OK : fail_system(s, "cannot create a temporary copy");
}

sdb_status sdb__stream_open_temporary(struct byte_stream *s, const sdb_import_options *options)
{
    *s = (struct byte_stream){.options = options, .fd = -1, .pipe_fd = -1};
    return create_copy(s);
}

static int is_cancelled(void *stream)
{
    return sdb__stream_poll(stream) != SDB_OK;
}

static sdb_status open_object(struct byte_stream *s, const char *url)
{
    sdb_s3_options options = SDB_S3_OPTIONS_INIT;
    sdb_status status;

    options.allocator = s->options->allocator;
    options.is_cancelled = is_cancelled;
    options.context = s;
    status = sdb_s3_reader_open(url, &options, &s->object, &s->size);
    return status == SDB_NOTFOUND ? SDB_IO : status;
}

sdb_status sdb__stream_open(struct byte_stream *s, const char *path,
                            const sdb_import_options *options)
{
    struct stat facts;
    off_t start;

    *s = (struct byte_stream){.options = options, .fd = -1, .pipe_fd = -1};
    if (sdb_s3_is_url(path)) return open_object(s, path);
    /* Opening a FIFO waits for its writer. */
    while ((s->fd = path ? sdb__os_open(AT_FDCWD, path, O_RDONLY | O_NOCTTY, 0)
                         : duplicate(STDIN_FILENO)) < 0 && errno == EINTR)
        TRY(sdb__stream_poll(s));
    if (s->fd < 0 || fstat(s->fd, &facts) != 0) return fail_system(s, "cannot open file");
    errno = EISDIR;
    if (S_ISDIR(facts.st_mode)) return fail_system(s, "cannot be read");
    start = S_ISREG(facts.st_mode) ? lseek(s->fd, 0, SEEK_CUR) : -1;
    if (start >= 0) {
        const int64_t parts[] = {(int64_t)facts.st_ino, facts.st_size, facts.st_ctim.tv_sec,
                                 facts.st_ctim.tv_nsec};

        s->version = sdb__digest(parts, sizeof parts, 0);
        s->start = (uint64_t)start;
        s->size = facts.st_size > start ? (uint64_t)(facts.st_size - start) : 0;
        return SDB_OK;
    }
    s->is_pipe = true;
    s->pipe_fd = s->fd;
    s->fd = -1;
    return options->flags & SDB_IMPORT_REWINDABLE ? create_copy(s) : SDB_OK;
}

sdb_status sdb__stream_share(struct byte_stream *s, const struct byte_stream *other,
                             const sdb_import_options *options)
{
    *s = (struct byte_stream){.options = options, .fd = duplicate(other->fd), .pipe_fd = -1,
                              .size = other->size, .is_sheet = other->is_sheet};
    return s->fd >= 0 ? SDB_OK : fail_system(s, "cannot be read a second time");
}

static void free_decompressor(struct byte_stream *s)
{
    if (s->codec == SDB_IMPORT_ZSTD) (void)ZSTD_freeDStream(s->decompressor);
#ifdef HAVE_ZLIB
    if (s->codec == SDB_IMPORT_GZIP && s->decompressor) {
        (void)inflateEnd(s->decompressor);
        sdb__mem_free(s->options->allocator, s->decompressor);
    }
#endif
    s->decompressor = NULL;
    s->codec = 0;
    s->is_in_frame = false;
}

void sdb__stream_drop_copy(struct byte_stream *s)
{
    if (s->is_pipe && !s->is_sheet) close_descriptor(&s->fd);
}

void sdb__stream_park(struct byte_stream *s)
{
    free_decompressor(s);
    if (s->stored) sdb__mem_free(s->options->allocator, s->stored);
    s->stored = NULL;
    sdb_s3_reader_close(s->object);
    s->object = NULL;
    close_descriptor(&s->pipe_fd);
    if (!s->is_pipe) close_descriptor(&s->fd);
}

void sdb__stream_done(struct byte_stream *s)
{
    if (!s->options) return;
    sdb__stream_park(s);
    close_descriptor(&s->fd);
}

sdb_status sdb__stream_rewind(struct byte_stream *s)
{
    if (s->fd < 0 && !s->object)
        return IMPORT_FAIL(s->options, SDB_INVALID, "a pipe cannot be read twice");
    sdb_s3_reader_rewind(s->object);
    free_decompressor(s);
    s->position = s->stored_at = s->stored_end = 0;
    return SDB_OK;
}

void sdb__stream_jump(struct byte_stream *s, uint64_t position)
{
    assert(s->version && !s->decompressor);
    s->codec = SDB_IMPORT_UNCOMPRESSED;
    s->position = position;
    s->stored_at = s->stored_end = 0;
}

/* ---- stored bytes ------------------------------------------------------------------------- */

sdb_status sdb__stream_append(struct byte_stream *s, const void *data, size_t size)
{
    if (s->size + size > MEMORY_COPY_MAX_BYTES && memory_copy_is_wanted(s->options->temp_folder))
        return IMPORT_FAIL(s->options, SDB_LIMIT, "%s", MEMORY_COPY_TOO_LARGE);
    while (size) {
        const ssize_t written = pwrite(s->fd, data, size, (off_t)s->size);

        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return fail_system(s, "cannot write a temporary copy");
        data = (const uint8_t *)data + written;
        size -= (size_t)written;
        s->size += (uint64_t)written;
    }
    return SDB_OK;
}

/* Waits in short steps, so that a silent pipe can be cancelled. */
static sdb_status read_pipe(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    ssize_t size = -1;

    while (size < 0) {
        const int ready = sdb__os_wait_readable(s->pipe_fd, POLL_MS);

        if (ready > 0) size = read(s->pipe_fd, to, capacity);
        if (size < 0 && ready && errno != EINTR && errno != EAGAIN)
            return fail_system(s, "cannot be read");
        if (size < 0) TRY(sdb__stream_poll(s));
    }
    *out_size = (size_t)size;
    if (!size) close_descriptor(&s->pipe_fd);
    return s->fd >= 0 ? sdb__stream_append(s, to, *out_size) : SDB_OK;
}

static sdb_status read_stored(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    *out_size = 0;
    if (s->object) {
        TRY(sdb_s3_reader_read(s->object, to, capacity, out_size));
    } else if (s->pipe_fd >= 0 && s->position >= s->size) {
        TRY(read_pipe(s, to, capacity, out_size));
    } else if (s->fd >= 0) {
        ssize_t size;

        while ((size = pread(s->fd, to, capacity, (off_t)(s->start + s->position))) < 0)
            if (errno != EINTR) return fail_system(s, "cannot be read");
        *out_size = (size_t)size;
    }
    s->position += *out_size;
    return SDB_OK;
}

/* ---- decompression ------------------------------------------------------------------------ */

static sdb_status fail_damaged(const struct byte_stream *s, const char *reason)
{
    return IMPORT_FAIL(s->options, SDB_INVALID, "cannot decompress the %s data: %s",
                       s->codec == SDB_IMPORT_GZIP ? "gzip" : "zstd", reason);
}

#ifdef HAVE_ZLIB
static void *zlib_alloc(void *stream, unsigned count, unsigned size)
{
    return sdb__mem_zalloc(((struct byte_stream *)stream)->options->allocator, count, size);
}

static void zlib_free(void *stream, void *memory)
{
    sdb__mem_free(((struct byte_stream *)stream)->options->allocator, memory);
}

static sdb_status start_gzip(struct byte_stream *s)
{
    enum { GZIP_WRAPPER = 16 };
    z_stream *z = sdb__mem_zalloc(s->options->allocator, 1, sizeof *z);

    if (!z) return SDB_NOMEM;
    *z = (z_stream){.zalloc = zlib_alloc, .zfree = zlib_free, .opaque = s};
    s->decompressor = z;
    return inflateInit2(z, GZIP_WRAPPER + MAX_WBITS) == Z_OK ? SDB_OK : SDB_NOMEM;
}

static sdb_status step_gzip(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    z_stream *z = s->decompressor;
    int result;

    z->next_in = s->stored + s->stored_at;
    z->avail_in = (unsigned)(s->stored_end - s->stored_at);
    z->next_out = to;
    z->avail_out = (unsigned)capacity;
    result = inflate(z, Z_NO_FLUSH);
    s->stored_at = s->stored_end - z->avail_in;
    *out_size = capacity - z->avail_out;
    s->is_in_frame = result != Z_STREAM_END;
    if (result == Z_STREAM_END) result = inflateReset(z); /* another member may follow */
    if (result == Z_OK || result == Z_BUF_ERROR) return SDB_OK;
    return result == Z_MEM_ERROR ? SDB_NOMEM : fail_damaged(s, z->msg ? z->msg : "invalid data");
}
#else
static sdb_status start_gzip(struct byte_stream *s)
{
    return fail_damaged(s, "this build has no zlib; decompress the file first");
}

static sdb_status step_gzip(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    (void)to;
    (void)capacity;
    (void)out_size;
    return start_gzip(s);
}
#endif

static sdb_status step_zstd(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    ZSTD_inBuffer in = {s->stored, s->stored_end, s->stored_at};
    ZSTD_outBuffer out = {to, capacity, 0};
    const size_t result = ZSTD_decompressStream(s->decompressor, &out, &in);

    if (ZSTD_isError(result)) return fail_damaged(s, ZSTD_getErrorName(result));
    s->stored_at = in.pos;
    *out_size = out.pos;
    s->is_in_frame = result != 0;
    return SDB_OK;
}

static sdb_import_codec codec_of(const uint8_t *magic, size_t size)
{
    if (size < MAGIC_BYTES) return SDB_IMPORT_UNCOMPRESSED;
    if (memcmp(magic, "\x1f\x8b\x08", 3) == 0) return SDB_IMPORT_GZIP;
    /* A zstd frame, or the skippable frame with which pzstd starts. */
    if (memcmp(magic, "\x28\xb5\x2f\xfd", 4) == 0 || memcmp(magic, "\x50\x2a\x4d\x18", 4) == 0)
        return SDB_IMPORT_ZSTD;
    return SDB_IMPORT_UNCOMPRESSED;
}

static sdb_status start(struct byte_stream *s)
{
    size_t size = 1;

    if (!s->stored) s->stored = sdb__mem_alloc(s->options->allocator, STORED_BYTES);
    if (!s->stored) return SDB_NOMEM;
    while (size && s->stored_end < MAGIC_BYTES) {
        TRY(read_stored(s, s->stored + s->stored_end, STORED_BYTES - s->stored_end, &size));
        s->stored_end += size;
    }
    s->codec = s->options->codec && !s->is_sheet ? s->options->codec
                                                 : codec_of(s->stored, s->stored_end);
    if (s->codec == SDB_IMPORT_GZIP) return start_gzip(s);
    if (s->codec != SDB_IMPORT_ZSTD) return SDB_OK;
    s->decompressor = ZSTD_createDStream();
    return s->decompressor ? SDB_OK : SDB_NOMEM;
}

static sdb_status decompress(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    for (;;) {
        /* A frame may hold back output after its last input. */
        if (s->is_in_frame || s->stored_at < s->stored_end)
            TRY((s->codec == SDB_IMPORT_GZIP ? step_gzip : step_zstd)(s, to, capacity, out_size));
        if (*out_size) return SDB_OK;
        if (s->stored_at < s->stored_end) continue;
        s->stored_at = 0;
        TRY(read_stored(s, s->stored, STORED_BYTES, &s->stored_end));
        if (!s->stored_end) break;
        TRY(sdb__stream_poll(s));
    }
    return s->is_in_frame ? fail_damaged(s, "the file is truncated") : SDB_OK;
}

sdb_status sdb__stream_read(struct byte_stream *s, uint8_t *to, size_t capacity, size_t *out_size)
{
    size_t waiting;

    *out_size = 0;
    TRY(sdb__stream_poll(s));
    if (!s->codec) TRY(start(s));
    if (s->codec != SDB_IMPORT_UNCOMPRESSED) return decompress(s, to, capacity, out_size);
    waiting = s->stored_end - s->stored_at;
    if (!waiting) return read_stored(s, to, capacity, out_size);
    *out_size = waiting < capacity ? waiting : capacity;
    memcpy(to, s->stored + s->stored_at, *out_size);
    s->stored_at += *out_size;
    return SDB_OK;
}
