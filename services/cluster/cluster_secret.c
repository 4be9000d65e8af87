/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_secret.c: reads the file with the cluster secret, and creates it for a new cluster. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/cluster/cluster.h"
#include "services/core/log.h"
#include "services/core/secret_file.h"

enum { RANDOM_BYTES = 32 };
_Static_assert((int)SECRET_FILE_MAX == PEER_SECRET_MAX, "peers must accept every secret file");

/* link() never replaces a file, so nodes that start together all end up with the same secret. */
static sdb_status create_secret(sdb_server *server, const char *path)
{
    uint8_t random[RANDOM_BYTES];
    char text[2 * RANDOM_BYTES + 2], temporary[PATH_MAX];
    int fd, error = 0;

    if (snprintf(temporary, sizeof temporary, "%s.XXXXXX", path) >= (int)sizeof temporary)
        return FAIL(SDB_LIMIT, "the path of the secret file is too long");
    fd = mkostemp(temporary, O_CLOEXEC);
    if (fd < 0)
        return FAIL(SDB_IO, "cannot create the cluster secret %s: %s; choose another place with "
                    "--secret-file", path, strerror(errno));
    sdb__loop_random(server->loop, random, sizeof random);
    for (size_t i = 0; i < sizeof random; i++) (void)snprintf(text + 2 * i, 4, "%02x\n", random[i]);
    errno = ENOSPC; /* for a short write */
    if (write(fd, text, sizeof text - 1) != (ssize_t)sizeof text - 1 || fsync(fd) != 0 ||
        link(temporary, path) != 0)
        error = errno;
    (void)unlink(temporary);
    (void)close(fd);
    OPENSSL_cleanse(random, sizeof random);
    OPENSSL_cleanse(text, sizeof text);
    if (error == EEXIST) return SDB_OK;
    if (error) return FAIL(SDB_IO, "cannot write %s: %s", path, strerror(error));
    SERVER_LOG(server, LEVEL_INFO, "created the cluster secret; nodes on other machines need a "
               "copy", LOG_TEXT("file", path));
    return SDB_OK;
}

/* The nodes that one user runs on one machine find the same file without an option. */
static sdb_status find_default_path(bool creates_folders, char out_path[PATH_MAX])
{
    const char *base = secure_getenv("XDG_CONFIG_HOME"), *home = secure_getenv("HOME");
    const bool has_base = base && *base == '/';
    const char *const parts[] = {has_base ? base : home, has_base ? "" : "/.config", "/sdb",
                                 "/cluster.secret"};
    size_t size = 0;

    if (!has_base && (!home || *home != '/'))
        return FAIL(SDB_INVALID, "the nodes need a shared secret, and HOME is not set: name a file "
                                 "with --secret-file, and the first node creates it");
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (creates_folders && i >= 2) (void)mkdir(out_path, 0700); /* a failure shows later */
        size += (size_t)snprintf(out_path + size, PATH_MAX - size, "%s", parts[i]);
        if (size >= PATH_MAX) return FAIL(SDB_LIMIT, "the path of the secret file is too long");
    }
    return SDB_OK;
}

sdb_status sdb__cluster_load_secret(sdb_server *server, const char *path, bool may_create,
                                    char out_secret[PEER_SECRET_MAX], size_t *out_size)
{
    char default_path[PATH_MAX];
    struct stat facts;
    sdb_status status;

    if (!*path) {
        TRY(find_default_path(may_create, default_path));
        path = default_path;
    }
    if (may_create && stat(path, &facts) != 0 && errno == ENOENT) TRY(create_secret(server, path));
    status = sdb__secret_file_read(server, path, "cluster secret", out_secret, out_size);
    if (status != SDB_NOTFOUND) return status;
    return FAIL(SDB_IO, "cannot open the cluster secret %s: %s; copy that file from the first "
                "node, or name another one with --secret-file", path, strerror(ENOENT));
}
