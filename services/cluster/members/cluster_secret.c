/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_secret.c: reads the file with the cluster secret, and creates it for a new cluster. */
#include <errno.h>
#include <limits.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "services/cluster/members/cluster.h"
#include "services/core/log.h"
#include "services/core/secret_file.h"

enum { RANDOM_BYTES = 32 };
_Static_assert((int)SECRET_FILE_MAX == PEER_SECRET_MAX, "peers must accept every secret file");

static sdb_status fail_with_hint(const char *hint)
{
    char reason[400];

    (void)snprintf(reason, sizeof reason, "%s", sdb_errmsg());
    return FAIL(SDB_IO, "%s; %s", reason, hint);
}

/* The file is never replaced, so nodes that start together all end up with the same secret. */
static sdb_status create_secret(sdb_server *server, const char *path)
{
    uint8_t random[RANDOM_BYTES];
    char text[2 * RANDOM_BYTES + 1];
    sdb_status status;

    sdb__loop_random(server->loop, random, sizeof random);
    hex_encode(random, sizeof random, text);
    status = sdb__secret_file_create(path, text);
    OPENSSL_cleanse(random, sizeof random);
    OPENSSL_cleanse(text, sizeof text);
    if (status == SDB_IO)
        return fail_with_hint("choose another place for the cluster secret with --secret-file");
    if (status != SDB_OK) return status == SDB_EXISTS ? SDB_OK : status;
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
    if (status != SDB_NOTFOUND && status != SDB_IO) return status;
    return fail_with_hint("copy that file from the first node, or name another one with "
                          "--secret-file");
}

sdb_status sdb__cluster_load_accepted_secret(sdb_server *server, char room[PEER_SECRET_MAX],
                                             struct peer_options *options)
{
    const char *path = sdb__setting_text(server, "cluster.accepted_secret_file");
    sdb_status status;

    if (!*path) return SDB_OK;
    options->accepted_secret = room;
    status = sdb__secret_file_read(server, path, "cluster secret", room,
                                   &options->accepted_secret_size);
    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status == SDB_NOTFOUND ? SDB_IO : status,
                           "cluster.accepted_secret_file");
}
