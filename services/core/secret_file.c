/* SPDX-License-Identifier: Apache-2.0 */
/* secret_file.c: reads and writes files that hold one secret. */
#include "services/core/secret_file.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/io/descriptor.h"
#include "services/core/log.h"

enum { SECRET_MIN = 16 };

/* White space and a byte order mark around the secret are ignored, since editors add them. */
static sdb_status parse_secret(const char *path, const char *name, const char *text, size_t size,
                               char out_secret[SECRET_FILE_MAX], size_t *out_size)
{
    size_t start = size >= 3 && memcmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0;

    if (size > SECRET_FILE_MAX)
        return FAIL(SDB_LIMIT, "the %s in %s has more than %d bytes", name, path, SECRET_FILE_MAX);
    while (start < size && ascii_is_space(text[start])) start++;
    while (size > start && ascii_is_space(text[size - 1])) size--;
    for (size_t i = start; i < size; i++)
        if (!ascii_is_print(text[i]))
            return FAIL(SDB_INVALID, "the %s in %s must be one line of ASCII", name, path);
    if (size - start < SECRET_MIN)
        return FAIL(SDB_INVALID, "the %s in %s must have at least %d characters", name, path,
                    SECRET_MIN);
    memcpy(out_secret, text + start, size - start);
    *out_size = size - start;
    return SDB_OK;
}

static void warn_if_public(sdb_server *server, int fd, const char *path, const char *name)
{
    char message[128];
    struct stat facts;

    if (fstat(fd, &facts) != 0 || !(facts.st_mode & S_IROTH)) return;
    (void)snprintf(message, sizeof message, "every user can read the %s; use chmod 600", name);
    SERVER_LOG(server, LEVEL_WARN, message, LOG_TEXT("file", path));
}

sdb_status sdb__secret_file_read(sdb_server *server, const char *path, const char *name,
                                 char out_secret[SECRET_FILE_MAX], size_t *out_size)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    char text[SECRET_FILE_MAX + 1];
    sdb_status status;
    ssize_t size;

    if (fd < 0) {
        status = errno == ENOENT ? SDB_NOTFOUND : SDB_IO;
        return FAIL(status, "cannot open the %s %s: %s", name, path, strerror(errno));
    }
    size = read(fd, text, sizeof text);
    status = size < 0 ? FAIL(SDB_IO, "cannot read %s: %s", path, strerror(errno))
                      : parse_secret(path, name, text, (size_t)size, out_secret, out_size);
    if (status == SDB_OK) warn_if_public(server, fd, path, name);
    (void)close(fd);
    OPENSSL_cleanse(text, sizeof text);
    return status;
}

static bool sync_folder_of(const char *path)
{
    char copy[PATH_MAX];
    int fd;
    bool is_synced;

    (void)snprintf(copy, sizeof copy, "%s", path);
    fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) return false;
    is_synced = fsync(fd) == 0 || errno == EINVAL;
    (void)close(fd);
    return is_synced;
}

/* The file is always a new one, so no other user can have it open. mkostemp gives it mode 0600. */
static sdb_status write_secret(const char *path, const char *secret, bool replaces)
{
    const size_t size = strlen(secret);
    char temporary[PATH_MAX];
    int fd, error = 0;

    if (snprintf(temporary, sizeof temporary, "%s.XXXXXX", path) >= (int)sizeof temporary)
        return FAIL(SDB_LIMIT, "the path %.100s... is too long", path);
    fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0) return FAIL(SDB_IO, "cannot create %s: %s", path, strerror(errno));
    errno = ENOSPC; /* for a short write */
    if (write(fd, secret, size) != (ssize_t)size || write(fd, "\n", 1) != 1 || fsync(fd) != 0 ||
        (replaces ? rename(temporary, path) : sdb__rename_new(temporary, path)) != 0)
        error = errno;
    (void)close(fd);
    if (error) (void)unlink(temporary);
    if (!error && !sync_folder_of(path)) error = errno;
    if (error == EEXIST && !replaces) return FAIL(SDB_EXISTS, "%s already exists", path);
    return error ? FAIL(SDB_IO, "cannot write %s: %s", path, strerror(error)) : SDB_OK;
}

sdb_status sdb__secret_file_write(const char *path, const char *secret)
{
    return write_secret(path, secret, true);
}

sdb_status sdb__secret_file_create(const char *path, const char *secret)
{
    return write_secret(path, secret, false);
}
