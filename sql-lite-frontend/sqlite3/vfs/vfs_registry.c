/* SPDX-License-Identifier: Apache-2.0 */
/* vfs_registry.c: the built-in VFS under each of SQLite's names for it, and the list of all. */
#include <dlfcn.h>
#include <errno.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "engine/platform/os.h"
#include "sql-lite-frontend/sqlite3/vfs/shim_vfs.h"

/* ---- the built-in VFS --------------------------------------------------------------------- */

static int remove_file(sqlite3_vfs *vfs, const char *name, int sync)
{
    (void)vfs;
    (void)sync;
    if (unlink(name) == 0) return SQLITE_OK;
    return errno == ENOENT ? SQLITE_IOERR_DELETE_NOENT : SQLITE_IOERR_DELETE;
}

/* As in SQLite, an empty file does not exist. */
static int look_at_file(sqlite3_vfs *vfs, const char *name, int how, int *out)
{
    struct stat about;

    (void)vfs;
    if (how == SQLITE_ACCESS_EXISTS)
        *out = stat(name, &about) == 0 && (!S_ISREG(about.st_mode) || about.st_size > 0);
    else
        *out = access(name, how == SQLITE_ACCESS_READWRITE ? R_OK | W_OK : R_OK) == 0;
    return SQLITE_OK;
}

static int full_path(sqlite3_vfs *vfs, const char *name, int size, char *to)
{
    char folder[4096];

    (void)vfs;
    if (os_is_absolute(name)) (void)sqlite3_snprintf(size, to, "%s", name);
    else if (getcwd(folder, sizeof folder)) (void)sqlite3_snprintf(size, to, "%s/%s", folder, name);
    else return SQLITE_CANTOPEN;
    return strlen(to) + 1 < (size_t)size ? SQLITE_OK : SQLITE_CANTOPEN; /* it may be cut off */
}

static int fill_random(sqlite3_vfs *vfs, int size, char *to)
{
    (void)vfs;
    sqlite3_randomness(size, to);
    return size;
}

static int sleep_us(sqlite3_vfs *vfs, int us)
{
    (void)vfs;
    return sqlite3_sleep((us + 999) / 1000) * 1000;
}

/* Since noon in Greenwich on 24 November 4714 B.C. */
static int day_ms(sqlite3_vfs *vfs, sqlite3_int64 *out)
{
    struct timespec now;

    (void)vfs;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    *out = 210866760000000LL + now.tv_sec * 1000LL + now.tv_nsec / 1000000;
    return SQLITE_OK;
}

static int day(sqlite3_vfs *vfs, double *out)
{
    sqlite3_int64 ms;

    (void)day_ms(vfs, &ms);
    *out = (double)ms / 86400000;
    return SQLITE_OK;
}

static void *load_library(sqlite3_vfs *vfs, const char *name)
{
    (void)vfs;
    return dlopen(name, RTLD_NOW | RTLD_GLOBAL);
}

static void describe_load_error(sqlite3_vfs *vfs, int size, char *to)
{
    const char *message = dlerror();

    (void)vfs;
    if (message) (void)sqlite3_snprintf(size, to, "%s", message);
}

static shim_routine find_symbol(sqlite3_vfs *vfs, void *library, const char *name)
{
    const void *symbol = dlsym(library, name);
    shim_routine routine;

    (void)vfs;
    memcpy((void *)&routine, (const void *)&symbol, sizeof routine);
    return routine;
}

static void unload_library(sqlite3_vfs *vfs, void *library)
{
    (void)vfs;
    (void)dlclose(library);
}

static int last_errno(sqlite3_vfs *vfs, int size, char *to)
{
    (void)vfs;
    (void)size;
    (void)to;
    return errno;
}

#define BUILTIN_VFS(vfs_name, next_vfs)                                                            \
    {.version = 2, .file_size = sizeof(struct unix_file), .path_size = 4096, .next = (next_vfs),   \
     .name = (vfs_name), .open = shim_vfs_open, .remove = remove_file, .access = look_at_file,     \
     .full_path = full_path, .load = load_library, .load_error = describe_load_error,              \
     .symbol = find_symbol, .unload = unload_library, .randomness = fill_random,                   \
     .sleep = sleep_us, .day = day, .last_error = last_errno, .day_ms = day_ms}

/* Programs copy a VFS at the size of version 3, whatever version it declares. */
static struct {
    sqlite3_vfs vfs;
    shim_routine version_3_methods[3];
} builtin_vfs[5] = {{.vfs = BUILTIN_VFS(OS_VFS, &builtin_vfs[1].vfs)},
                    {.vfs = BUILTIN_VFS("memdb", &builtin_vfs[2].vfs)},
                    {.vfs = BUILTIN_VFS(OS_VFS_VARIANT_1, &builtin_vfs[3].vfs)},
                    {.vfs = BUILTIN_VFS(OS_VFS_VARIANT_2, &builtin_vfs[4].vfs)},
                    {.vfs = BUILTIN_VFS(OS_VFS "-none", NULL)}};

bool shim_vfs_is_builtin(const sqlite3_vfs *vfs)
{
    return vfs->open == shim_vfs_open && vfs->full_path == full_path;
}

/* ---- the list, which begins with the default ---------------------------------------------- */

static pthread_mutex_t vfs_mutex = PTHREAD_MUTEX_INITIALIZER;
static sqlite3_vfs *vfs_list = &builtin_vfs[0].vfs;

void shim_vfs_after_fork(void)
{
    (void)pthread_mutex_init(&vfs_mutex, NULL);
}

sqlite3_vfs *sqlite3_vfs_find(const char *name)
{
    sqlite3_vfs *vfs;

    (void)pthread_mutex_lock(&vfs_mutex);
    vfs = vfs_list;
    while (vfs && name && strcmp(vfs->name, name) != 0) vfs = vfs->next;
    (void)pthread_mutex_unlock(&vfs_mutex);
    return vfs;
}

static void unlink_vfs(const sqlite3_vfs *vfs)
{
    sqlite3_vfs **at = &vfs_list;

    while (*at && *at != vfs) at = &(*at)->next;
    if (*at) *at = (*at)->next;
}

int sqlite3_vfs_register(sqlite3_vfs *vfs, int is_default)
{
    sqlite3_vfs **at;

    if (!vfs || !vfs->name) return SQLITE_MISUSE;
    (void)pthread_mutex_lock(&vfs_mutex);
    unlink_vfs(vfs);
    at = is_default || !vfs_list ? &vfs_list : &vfs_list->next;
    vfs->next = *at;
    *at = vfs;
    (void)pthread_mutex_unlock(&vfs_mutex);
    return SQLITE_OK;
}

int sqlite3_vfs_unregister(sqlite3_vfs *vfs)
{
    (void)pthread_mutex_lock(&vfs_mutex);
    unlink_vfs(vfs);
    (void)pthread_mutex_unlock(&vfs_mutex);
    return SQLITE_OK;
}
