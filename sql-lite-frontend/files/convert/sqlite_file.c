/* SPDX-License-Identifier: Apache-2.0 */
/* sqlite_file.c: opens a SQLite file, validates its header and reads its pages. */
#include "sql-lite-frontend/files/convert/sqlite_file.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <sdb/convert.h>

#include "engine/base/status.h"
#include "engine/io/backend.h"
#include "engine/io/descriptor.h"
#include "engine/platform/os.h"

static const char magic[16] = "SQLite format 3";
enum {
    AT_PAGE_SIZE = 16, AT_READ_VERSION = 19, AT_RESERVED = 20, AT_CHANGE_COUNTER = 24,
    AT_PAGE_COUNT = 28, AT_SCHEMA_FORMAT = 44, AT_ENCODING = 56, AT_VALID_FOR = 92
};
enum { USABLE_MIN = 480, READ_VERSION_MAX = 2, SCHEMA_FORMAT_MAX = 4 };

static_assert(SQLITE_PATH_MAX >= PATH_MAX, "realpath writes up to PATH_MAX bytes");

int sdb_convert_is_sqlite(const char *path)
{
    char start[sizeof magic];
    struct stat about;
    bool matches;
    int fd;

    if (!path || stat(path, &about) != 0 || !S_ISREG(about.st_mode)) return 0;
    /* A new access time would cost the sync in sdb_open a write. Only the owner may avoid it. */
    fd = sdb__fd_open(AT_FDCWD, path, O_RDONLY | OS_OPEN_NO_ATIME, 0);
    if (fd < 0 && errno == EPERM) fd = sdb__fd_open(AT_FDCWD, path, O_RDONLY, 0);
    if (fd < 0) return 0;
    matches = pread(fd, start, sizeof start, 0) == sizeof start &&
              memcmp(start, magic, sizeof magic) == 0;
    (void)close(fd);
    return matches;
}

sdb_status sdb__sqlite_damaged(uint32_t page, const char *what)
{
    if (!page) return FAIL(SDB_CORRUPT, "the SQLite file is damaged: %s", what);
    return FAIL(SDB_CORRUPT, "the SQLite file is damaged: page %u: %s", page, what);
}

sdb_status sdb__sqlite_init(struct sqlite_file *file, const char *path)
{
    *file = (struct sqlite_file){.allocator = &sdb__mem_default, .fd = -1, .sidecar_fd = -1,
                                 .shm_fd = -1};
    if (!path) return FAIL(SDB_INVALID, "the path of the SQLite file is NULL");
    if (!realpath(path, file->path)) {
        const int error = errno;
        struct stat about;

        /* A file without a name can still be read, through /proc/self/fd. */
        if (stat(path, &about) != 0 || about.st_nlink) return sdb__posix_fail("open", path, error);
        (void)snprintf(file->path, sizeof file->path, "%s", path);
    }
    if (strlen(file->path) + SQLITE_SUFFIX_MAX >= SQLITE_PATH_MAX)
        return sdb__posix_fail("open", path, ENAMETOOLONG);
    return SDB_OK;
}

const char *sdb__sqlite_name(const struct sqlite_file *file, const char *suffix,
                             char out[SQLITE_PATH_MAX])
{
    (void)snprintf(stpcpy(out, file->path), SQLITE_SUFFIX_MAX, "%s", suffix);
    return out;
}

sdb_status sdb__sqlite_open(struct sqlite_file *file, bool exclusive)
{
    /* O_NONBLOCK: a FIFO would wait for a writer. */
    if (exclusive) file->fd = sdb__fd_open(AT_FDCWD, file->path, O_RDWR | O_NONBLOCK, 0);
    file->is_writable = file->fd >= 0;
    if (file->fd < 0) file->fd = sdb__fd_open(AT_FDCWD, file->path, O_RDONLY | O_NONBLOCK, 0);
    if (file->fd < 0 || fstat(file->fd, &file->about) != 0)
        return sdb__posix_fail("open", file->path, errno);
    if (S_ISREG(file->about.st_mode)) return SDB_OK;
    return FAIL(SDB_INVALID, "%s is not a regular file", file->path);
}

sdb_status sdb__sqlite_open_beside(const struct sqlite_file *file, const char *suffix, int *out_fd)
{
    char name[SQLITE_PATH_MAX];
    struct stat about;

    *out_fd = -1;
    if (stat(sdb__sqlite_name(file, suffix, name), &about) != 0 || !S_ISREG(about.st_mode))
        return SDB_OK;
    *out_fd = sdb__fd_open(AT_FDCWD, name, O_RDONLY, 0);
    return *out_fd >= 0 || errno == ENOENT ? SDB_OK : sdb__posix_fail("open", name, errno);
}

void sdb__sqlite_close(struct sqlite_file *file)
{
    sdb__sqlite_close_locked(file->shm_fd);
    if (file->sidecar_fd >= 0) (void)close(file->sidecar_fd);
    sdb__sqlite_close_locked(file->fd);
    sdb__mem_free(file->allocator, file->sidecar);
}

sdb_status sdb__sqlite_read(const struct sqlite_file *file, int fd, void *to, size_t size,
                            uint64_t offset)
{
    for (size_t done = 0; done < size;) {
        const ssize_t got = pread(fd, (char *)to + done, size - done, (off_t)(offset + done));

        if (got == 0) return SDB_END;
        if (got < 0 && errno != EINTR) return sdb__posix_fail("read", file->path, errno);
        if (got > 0) done += (size_t)got;
    }
    return SDB_OK;
}

static int compare_numbers(const void *key, const void *entry)
{
    const uint32_t a = *(const uint32_t *)key, b = ((const struct sidecar_page *)entry)->number;

    return (a > b) - (a < b);
}

/* Reads the start of a page. SDB_END: neither file has it. */
static sdb_status read_committed(const struct sqlite_file *file, uint32_t number, uint8_t *out,
                                 size_t size)
{
    const struct sidecar_page *newer =
        file->sidecar_count ? bsearch(&number, file->sidecar, file->sidecar_count,
                                      sizeof *file->sidecar, compare_numbers) : NULL;

    if (newer) return sdb__sqlite_read(file, file->sidecar_fd, out, size, newer->offset);
    return sdb__sqlite_read(file, file->fd, out, size, (uint64_t)(number - 1) * file->page_size);
}

sdb_status sdb__sqlite_page(struct sqlite_file *file, uint32_t number, uint8_t *out)
{
    sdb_status status;

    if (number < 1 || number > file->page_count)
        return sdb__sqlite_damaged(number, "a page number is out of range");
    file->pages_read++;
    status = read_committed(file, number, out, file->page_size);
    return status == SDB_END ? sdb__sqlite_damaged(number, "the file is truncated") : status;
}

static sdb_status decode_header(struct sqlite_file *file)
{
    const uint8_t *h = file->header;
    const uint32_t stored = get_be16(h + AT_PAGE_SIZE), size = stored == 1 ? 65536 : stored;
    const uint32_t encoding = get_be32(h + AT_ENCODING);

    if (memcmp(h, magic, sizeof magic) != 0)
        return FAIL(SDB_INVALID, "%s is not a SQLite database", file->path);
    if (!is_sqlite_page_size(size) || size - h[AT_RESERVED] < USABLE_MIN ||
        (file->has_sidecar && size != file->page_size))
        return sdb__sqlite_damaged(1, "invalid page size");
    if (h[AT_READ_VERSION] > READ_VERSION_MAX || get_be32(h + AT_SCHEMA_FORMAT) > SCHEMA_FORMAT_MAX)
        return FAIL(SDB_INVALID, "%s has a newer SQLite file format than sdb can read", file->path);
    if (encoding > SQLITE_TEXT_UTF16BE) return sdb__sqlite_damaged(1, "invalid text encoding");
    file->page_size = size;
    file->usable_size = size - h[AT_RESERVED];
    file->encoding = encoding ? (enum sqlite_encoding)encoding : SQLITE_TEXT_UTF8;
    return SDB_OK;
}

sdb_status sdb__sqlite_load(struct sqlite_file *file)
{
    const uint8_t *h = file->header;
    uint64_t stored, count;
    sdb_status status;

    TRY(sdb__sqlite_read_sidecar(file));
    if (file->has_sidecar && !file->page_count) return SDB_OK; /* its first commit is undone */
    status = read_committed(file, 1, file->header, sizeof file->header);
    if (status == SDB_END) return sdb__sqlite_damaged(0, "the header is truncated");
    TRY(status);
    TRY(decode_header(file));
    stored = (uint64_t)file->about.st_size / file->page_size;
    count = file->has_sidecar ? file->page_count : stored;
    if (get_be32(h + AT_PAGE_COUNT) && memcmp(h + AT_CHANGE_COUNTER, h + AT_VALID_FOR, 4) == 0)
        count = get_be32(h + AT_PAGE_COUNT);
    /* The count bounds the work of a scan. The page with the lock bytes is never in a sidecar. */
    if (!count || count > UINT32_MAX || count > stored + file->sidecar_count + file->has_sidecar)
        return sdb__sqlite_damaged(0, "the file is truncated");
    file->page_count = (uint32_t)count;
    return SDB_OK;
}
