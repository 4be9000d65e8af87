/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_path.c: the canonical path of a database file, which may not exist.
 *
 * Connections share a handle by this path, so it must be known before sdb_open is called. A missing
 * file needs one too: it may have been deleted while a connection has it open.
 */
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/platform/os.h"
#include "sql-lite-frontend/sqlite3/shim.h"

enum { LINKS_MAX = 40 }; /* symbolic links in a chain, as in Linux */

/* Resolves all but the last component. A path with a missing folder is returned unchanged. */
static char *resolve_folder(const char *path)
{
    const char *base = path + os_name_offset(path);
    char *folder = sqlite3_mprintf("%.*s.", (int)(base - path), path), real[PATH_MAX];
    bool exists;

    if (!folder) return NULL;
    exists = realpath(folder, real) != NULL;
    sqlite3_free(folder);
    if (!exists) return sqlite3_mprintf("%s", path);
    return sqlite3_mprintf("%s%s%s", real, real[os_name_offset(real)] ? "/" : "", base);
}

char *shim_resolve_path(const char *path)
{
    char *resolved, target[PATH_MAX];

    /* One file must have one name, whatever letter case it is asked for in. */
    if (realpath(path, target)) return sqlite3_mprintf("%s", target);
    resolved = resolve_folder(path);
    for (int links = 0; resolved && links < LINKS_MAX; links++) {
        const ssize_t size = readlink(resolved, target, sizeof target);
        const char *slash = strrchr(resolved, '/');
        char *next;

        if (size <= 0 || !slash) break;
        next = sqlite3_mprintf("%.*s%.*s", os_is_absolute(target) ? 0 : (int)(slash + 1 - resolved),
                               resolved, (int)size, target);
        sqlite3_free(resolved);
        resolved = next ? resolve_folder(next) : NULL;
        sqlite3_free(next);
    }
    return resolved;
}
