/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source.c
 *
 * Idea: one block of 256 KiB and two offsets. A pipe becomes a file when the import
 *   needs to read it twice.
 * Invariants: I1 at <= have <= the block's size. I2 consumed + at is the caller's position. I3
 *   after a failure no more bytes come, and `problem` is set.
 * Costs: 256 KiB.
 * Not here: what the bytes mean (rows.h).
 */
#include "tools/common/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/formats/tabular/memory_copy.h"
#include "engine/platform/os.h"
#include "tools/common/tool.h"

#define BLOCK_BYTES ((size_t)256 << 10)

static bool fail(struct source *source, const char *what)
{
    (void)snprintf(source->problem, sizeof source->problem, "%s: %s", what, strerror(errno));
    source->failed = true;
    source->ended = true;
    return false;
}

static bool check_object(struct source *source, sdb_status status)
{
    if (status == SDB_OK) return true;
    (void)snprintf(source->problem, sizeof source->problem, "%s", sdb_errmsg());
    source->failed = true;
    source->ended = true;
    return false;
}

static bool open_object(struct source *source, const char *url)
{
    sdb_s3_options options = SDB_S3_OPTIONS_INIT;

    options.is_cancelled = tool_poll_interrupt;
    return check_object(source, sdb_s3_reader_open(url, &options, &source->object, &source->size));
}

static bool fill_from_object(struct source *source)
{
    if (check_object(source,
                     sdb_s3_reader_read(source->object, source->block, BLOCK_BYTES, &source->have)))
        source->ended = source->have == 0;
    return !source->ended;
}

bool source_fill(struct source *source)
{
    ssize_t got;

    if (source->ended) return false;
    source->consumed += source->have;
    source->at = 0;
    source->have = 0;
    if (source->object) return fill_from_object(source);
    do {
        got = read(source->fd, source->block, BLOCK_BYTES);
    } while (got < 0 && errno == EINTR && !tool_interrupted());
    if (got < 0) return fail(source, "cannot be read");
    if (got == 0) source->ended = true;
    source->have = (size_t)got;
    return got > 0;
}

/* A file without a name, open for reading and writing; -1 on failure. */
static int open_unnamed(void)
{
    const char *folder = getenv("TMPDIR");
    char name[4096];
    int fd;

    if (!folder || !*folder) folder = "/tmp";
    if (snprintf(name, sizeof name, "%s/sdb-XXXXXX", folder) >= (int)sizeof name) {
        errno = ENAMETOOLONG;
        return -1;
    }
    fd = mkstemp(name);
    if (fd >= 0) (void)unlink(name);
    return fd;
}

static bool write_all(int fd, const uint8_t *data, size_t size)
{
    while (size) {
        ssize_t put = write(fd, data, size);

        if (put < 0 && errno == EINTR && !tool_interrupted()) continue;
        if (put < 0) return false;
        data += put;
        size -= (size_t)put;
    }
    return true;
}

/* Copies the whole source into an unnamed file and goes on from there. */
static bool spool(struct source *source, bool in_memory)
{
    int fd = in_memory ? memory_copy_create() : open_unnamed();

    if (fd < 0) return fail(source, "cannot create a temporary file");
    while (source_fill(source)) {
        if (in_memory && source->consumed + source->have > MEMORY_COPY_MAX_BYTES) {
            (void)close(fd);
            errno = EFBIG;
            return fail(source, MEMORY_COPY_TOO_LARGE);
        }
        if (!write_all(fd, source->block, source->have)) {
            (void)fail(source, "cannot write a temporary file");
            (void)close(fd);
            return false;
        }
    }
    if (source->fd != STDIN_FILENO) (void)close(source->fd);
    source->fd = fd;
    if (source->failed) return false;
    source->size = source->consumed + source->have;
    return source_rewind(source);
}

bool source_open(struct source *source, const char *path, bool rewindable)
{
    return source_open_for_import(source, path, rewindable, NULL);
}

bool source_open_for_import(struct source *source, const char *path, bool rewindable,
                            const char *temp_folder)
{
    struct stat facts;

    memset(source, 0, sizeof *source);
    source->fd = -1;
    source->block = malloc(BLOCK_BYTES);
    if (!source->block) return fail(source, "cannot be read");
    if (sdb_s3_is_url(path)) return open_object(source, path);
    source->fd = strcmp(path, "-") == 0 ? STDIN_FILENO : sdb__os_open(AT_FDCWD, path, O_RDONLY, 0);
    if (source->fd < 0 || fstat(source->fd, &facts) != 0) return fail(source, "cannot open file");
    if (S_ISDIR(facts.st_mode)) {
        errno = EISDIR;
        return fail(source, "cannot be read");
    }
    if (S_ISREG(facts.st_mode) && lseek(source->fd, 0, SEEK_CUR) == 0)
        source->size = (uint64_t)facts.st_size;
    else if (rewindable)
        return spool(source, memory_copy_is_wanted(temp_folder));
    return true;
}

void source_close(struct source *source)
{
    free(source->block);
    source->block = NULL;
    sdb_s3_reader_close(source->object);
    source->object = NULL;
    if (source->fd > STDIN_FILENO) (void)close(source->fd);
    source->fd = -1;
}

bool source_rewind(struct source *source)
{
    sdb_s3_reader_rewind(source->object);
    if (!source->object && lseek(source->fd, 0, SEEK_SET) != 0)
        return fail(source, "cannot be read a second time");
    source->at = 0;
    source->have = 0;
    source->consumed = 0;
    source->ended = false;
    return true;
}

uint64_t source_position(const struct source *source)
{
    return source->consumed + source->at;
}

size_t source_read(struct source *source, struct bytebuf *out, size_t size)
{
    size_t done = 0;

    while (done < size && (source->at < source->have || source_fill(source))) {
        size_t piece = source->have - source->at;

        if (piece > size - done) piece = size - done;
        bytebuf_add(out, source->block + source->at, piece);
        if (out->failed) break;
        source->at += piece;
        done += piece;
    }
    return done;
}
