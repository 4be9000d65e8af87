/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_place.c: what a file name, its URI parameters and the open flags ask for (sqlite.org/uri).
 *
 * As in Debian's SQLite, a name that starts with "file:" is a URI even without SQLITE_OPEN_URI.
 * Earlier releases created files with such names, and those still open.
 */
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/share.h>

#include "sql-lite-frontend/sqlite3/shim_place.h"

#include "engine/io/io_choice.h"
#include "engine/platform/os.h"
#include "engine/text/removed_settings.h"
#include "engine/text/uri_key.h"
#include "index/kv/core/above.h"

enum { ACCESS_FLAGS = SQLITE_OPEN_READONLY | SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE };

static atomic_bool shares_cache, ends_abruptly;

/* Connections of a file always share its cache. This only matters for in-memory databases. */
int sqlite3_enable_shared_cache(int on)
{
    atomic_store(&shares_cache, on != 0);
    return SQLITE_OK;
}

static int take_mode(sqlite3 *db, const char *value, int *flags)
{
    const int wanted = strcmp(value, "ro") == 0    ? SQLITE_OPEN_READONLY
                       : strcmp(value, "rw") == 0  ? SQLITE_OPEN_READWRITE
                       : strcmp(value, "rwc") == 0 ? SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE : 0;

    if (strcmp(value, "memory") == 0) *flags |= SQLITE_OPEN_MEMORY;
    else if (!wanted) return shim_failf(db, SQLITE_ERROR, "no such access mode: %s", value);
    else if (wanted > (*flags & ACCESS_FLAGS))
        return shim_failf(db, SQLITE_PERM, "access mode not allowed: %s", value);
    else *flags = (*flags & ~(ACCESS_FLAGS | SQLITE_OPEN_MEMORY)) | wanted;
    return SQLITE_OK;
}

static int take_cache(sqlite3 *db, const char *value, int *flags)
{
    if (strcmp(value, "shared") == 0) *flags |= SQLITE_OPEN_SHAREDCACHE;
    else if (strcmp(value, "private") == 0) *flags &= ~SQLITE_OPEN_SHAREDCACHE;
    else return shim_failf(db, SQLITE_ERROR, "no such cache mode: %s", value);
    return SQLITE_OK;
}

int shim_take_backend(sqlite3 *db, const char *name, sdb_backend *out)
{
    if (io_parse_backend(name, out)) return SQLITE_OK;
    return shim_failf(db, SQLITE_ERROR, "the backend must be " IO_BACKEND_NAMES ", got %s", name);
}

static int take_no_log(sqlite3 *db, const char *value, struct place *place)
{
    const int skips_log = sqlite3_uri_boolean(place->name, "sdb_no_log", 0);

    if (skips_log != sqlite3_uri_boolean(place->name, "sdb_no_log", 1))
        return shim_failf(db, SQLITE_ERROR, "sdb_no_log must be 0 or 1, got %s", value);
    place->skips_log = skips_log;
    return SQLITE_OK;
}

/* file:[//host]/path?option=value&...#... */
static int read_uri(sqlite3 *db, const char *at, struct place *place, int *flags, const char **vfs)
{
    int code = SQLITE_OK;

    place->has_uri_key = uri_has_key(at);
    at += strlen("file:");
    if (strncmp(at, "//", 2) == 0) {
        const size_t size = strcspn(at += 2, "/");

        if (size && (size != strlen("localhost") || strncmp(at, "localhost", size) != 0))
            return shim_failf(db, SQLITE_ERROR, "invalid uri authority: %.*s",
                              (int)strcspn(at, place->has_uri_key ? "/?" : "/"), at);
        at += size;
    }
    place->name = shim_uri_read(at);
    if (!place->name) return shim_note(db, SDB_NOMEM);
    for (at = shim_behind(place->name); *at && !code; at = shim_behind(shim_behind(at))) {
        if (sdb__removed_setting_check(at, shim_behind(at)) != SDB_OK)
            return shim_fail(db, SQLITE_ERROR, sdb_errmsg());
        if (strcmp(at, "mode") == 0) code = take_mode(db, shim_behind(at), flags);
        if (strcmp(at, "cache") == 0) code = take_cache(db, shim_behind(at), flags);
        if (strcmp(at, "sdb_backend") == 0)
            code = shim_take_backend(db, shim_behind(at), &place->backend);
        if (strcmp(at, "sdb_no_log") == 0) code = take_no_log(db, shim_behind(at), place);
        if (strcmp(at, "vfs") == 0) *vfs = shim_behind(at);
    }
    return code;
}

/* Is any component of the path a symbolic link? */
static bool has_link(char *path)
{
    struct stat about;
    bool found = false;

    for (char *end = path; *end && !found;) {
        const char after = *(end += 1 + os_name_size(end + 1));

        *end = '\0';
        found = lstat(path, &about) == 0 && S_ISLNK(about.st_mode);
        *end = after;
    }
    return found;
}

int shim_read_place(sqlite3 *db, const char *name, int flags, const char *vfs, struct place *place)
{
    const bool is_uri = strncmp(name, "file:", 5) == 0 &&
                        (flags & SQLITE_OPEN_URI || (shim_takes_uris() && access(name, F_OK) != 0));
    bool is_memdb;
    int code;

    *place = (struct place){.name = is_uri ? NULL : shim_uri_name(name, NULL)};
    if (!(flags & SQLITE_OPEN_PRIVATECACHE) && atomic_load(&shares_cache))
        flags |= SQLITE_OPEN_SHAREDCACHE;
    code = is_uri ? read_uri(db, name, place, &flags, &vfs) : SQLITE_OK;
    if (code != SQLITE_OK) return code;
    if (!place->name) return shim_note(db, SDB_NOMEM);
    /* ATTACH uses the connection's VFS, except that it opens files beside a memdb database. */
    place->vfs = !vfs && db->vfs ? db->vfs : sqlite3_vfs_find(vfs);
    if (!place->vfs) return shim_failf(db, SQLITE_ERROR, "no such vfs: %s", vfs);
    is_memdb = (vfs || !db->vfs) && strcmp(place->vfs->name, "memdb") == 0;
    place->memory = is_memdb || flags & SQLITE_OPEN_MEMORY || !*place->name ||
                    strcmp(place->name, ":memory:") == 0;
    place->joined = (is_memdb && *place->name == '/') ||
                    (is_uri && *place->name && flags & SQLITE_OPEN_SHAREDCACHE);
    place->readonly = flags & SQLITE_OPEN_READONLY ||
                      (!place->memory && sqlite3_uri_boolean(place->name, "immutable", 0));
    place->must_exist = place->readonly || !(flags & SQLITE_OPEN_CREATE);
    place->may_skip_locks = sqlite3_uri_boolean(place->name, "immutable", 0) ||
                            sqlite3_uri_boolean(place->name, "nolock", 0) ||
                            (vfs && strcmp(vfs, OS_VFS "-none") == 0);
    if (!place->memory && !place->must_exist && sqlite3_uri_parameter(place->name, "modeof") &&
        access(place->name, F_OK) != 0)
        return shim_fail(db, SQLITE_CANTOPEN, "modeof is not supported: create an empty file with "
                         "the permissions that you want, and open that");
    if (flags & SQLITE_OPEN_NOFOLLOW && !place->memory && has_link(place->name))
        return shim_fail(db, SQLITE_CANTOPEN_SYMLINK, sqlite3_errstr(SQLITE_CANTOPEN));
    return SQLITE_OK;
}

void shim_expect_abrupt_exit(void)
{
    atomic_store(&ends_abruptly, true);
}

/* A worker usually ends by _exit or a signal, without a close. Only a log keeps its commits. */
static bool omits_log(const struct place *place)
{
    return place->skips_log && !shim_forks && !atomic_load(&ends_abruptly);
}

unsigned shim_sharing_flags(const struct place *place)
{
    if (omits_log(place) && !place->readonly) return SDB_OPEN_NO_LOG;
    return SDB_OPEN_SHARED | SDB_OPEN_LAZY | (shim_takes_turns ? SDB_OPEN_TAKE_TURNS : 0);
}

int shim_check_log(sqlite3 *db, const struct place *place, const struct database *d)
{
    const bool skips_log = sdb__db_options(d->db)->flags & SDB_OPEN_NO_LOG;

    if (place->memory || place->readonly || d->readonly || skips_log == omits_log(place))
        return SQLITE_OK;
    return shim_failf(db, SQLITE_CANTOPEN, "%s: another connection has it open %s a log",
                      sqlite3_errstr(SQLITE_CANTOPEN), skips_log ? "without" : "with");
}
