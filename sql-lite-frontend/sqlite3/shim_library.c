/* SPDX-License-Identifier: Apache-2.0 */
/* shim_library.c: what programs ask of the library itself. */
#include <errno.h>
#include <limits.h>
#include <malloc.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim.h"

/* The version whose dialect sdb was compared with: programs look for features by it. */
int sqlite3_libversion_number(void)
{
    return 3040001;
}

const char sqlite3_version[] = SDB_SQL_DIALECT;

char *sqlite3_temp_directory, *sqlite3_data_directory;

const char *sqlite3_libversion(void)
{
    return sqlite3_version;
}

const char *sqlite3_sourceid(void)
{
    return SDB_SQL_SOURCE;
}

int sqlite3_threadsafe(void)
{
    return 1; /* any thread may use any connection */
}

int sqlite3_initialize(void)
{
    return SQLITE_OK;
}

int sqlite3_shutdown(void)
{
    return SQLITE_OK;
}

int sqlite3_os_init(void)
{
    return SQLITE_OK;
}

int sqlite3_os_end(void)
{
    return SQLITE_OK;
}

/* These three do nothing in SQLite either, since long. */
int sqlite3_global_recover(void)
{
    return SQLITE_OK;
}

void sqlite3_thread_cleanup(void)
{
}

int sqlite3_memory_alarm(void (*fn)(void *, sqlite3_int64, int), void *context, sqlite3_int64 size)
{
    (void)fn;
    (void)context;
    (void)size;
    return SQLITE_OK;
}

const char *sqlite3_compileoption_get(int number)
{
    return sdb_sql_trait(number);
}

int sqlite3_compileoption_used(const char *name)
{
    return name && sdb_sql_has_trait(name, SDB_SQL_WHOLE);
}

int sqlite3_sleep(int ms)
{
    const struct timespec time = {ms / 1000, (long)(ms % 1000) * 1000000};

    if (ms > 0) (void)nanosleep(&time, NULL);
    return ms;
}

/* For a sandbox that forbids getrandom(). Returns how many bytes it has written. */
static ssize_t fill_from_clock(char *to, int size)
{
    static _Atomic uint64_t counter;
    struct timespec now;
    uint64_t bits;

    (void)clock_gettime(CLOCK_REALTIME, &now);
    bits = ((uint64_t)now.tv_nsec ^ (uint64_t)getpid() << 32) + atomic_fetch_add(&counter, 1);
    for (int round = 0; round < 3; round++) bits = (bits ^ bits >> 31) * 0x9e3779b97f4a7c15u;
    if (size > (int)sizeof bits) size = sizeof bits;
    memcpy(to, &bits, (size_t)size);
    return size;
}

void sqlite3_randomness(int size, void *to)
{
    char *at = to;

    while (at && size > 0) {
        ssize_t got = getrandom(at, (size_t)size, 0);

        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) got = fill_from_clock(at, size);
        at += got;
        size -= (int)got;
    }
}

/* Memory is that of malloc, which nobody counts. */
/* Of the whole program: its memory and the library's are the same. */
sqlite3_int64 sqlite3_memory_used(void)
{
#if defined __GLIBC__ && (__GLIBC__ > 2 || __GLIBC_MINOR__ >= 33)
    return (sqlite3_int64)mallinfo2().uordblks;
#else
    return 0;
#endif
}

sqlite3_int64 sqlite3_memory_highwater(int reset)
{
    (void)reset;
    return sqlite3_memory_used();
}

/* The heap limits are only remembered. The soft one never exceeds a hard one. */
static _Atomic sqlite3_int64 soft_limit, hard_limit;

sqlite3_int64 sqlite3_soft_heap_limit64(sqlite3_int64 size)
{
    const sqlite3_int64 hard = hard_limit;

    if (size < 0) return soft_limit;
    return atomic_exchange(&soft_limit, hard && (!size || size > hard) ? hard : size);
}

void sqlite3_soft_heap_limit(int size)
{
    (void)sqlite3_soft_heap_limit64(size < 0 ? 0 : size);
}

sqlite3_int64 sqlite3_hard_heap_limit64(sqlite3_int64 size)
{
    if (size < 0) return hard_limit;
    if (size < soft_limit || !soft_limit) soft_limit = size;
    return atomic_exchange(&hard_limit, size);
}

/* How much was freed: nothing, as in an SQLite without ENABLE_MEMORY_MANAGEMENT. */
int sqlite3_release_memory(int size)
{
    (void)size;
    return 0;
}

enum { STATUS_MEMORY = 0, STATUSES = 10 };

/* What else SQLite counts there is of its own allocator. */
int sqlite3_status64(int what, sqlite3_int64 *now, sqlite3_int64 *most, int reset)
{
    (void)reset;
    if (what < 0 || what >= STATUSES || !now || !most) return SQLITE_MISUSE;
    *now = *most = what == STATUS_MEMORY ? sqlite3_memory_used() : 0;
    return SQLITE_OK;
}

int sqlite3_status(int what, int *now, int *most, int reset)
{
    sqlite3_int64 wide, ignored;
    int code = now && most ? sqlite3_status64(what, &wide, &ignored, reset) : SQLITE_MISUSE;

    if (code == SQLITE_OK) *now = *most = wide < INT_MAX ? (int)wide : INT_MAX;
    return code;
}

/* ---- the system --------------------------------------------------------------------------- */

static int no_file(sqlite3_vfs *vfs, const char *name, void *file, int flags, int *out_flags)
{
    (void)vfs;
    (void)name;
    (void)file;
    (void)flags;
    (void)out_flags;
    return SQLITE_CANTOPEN;
}

static int remove_file(sqlite3_vfs *vfs, const char *name, int sync)
{
    (void)vfs;
    (void)sync;
    if (unlink(name) == 0) return SQLITE_OK;
    return errno == ENOENT ? SQLITE_IOERR_DELETE_NOENT : SQLITE_IOERR_DELETE;
}

/* how: 0: is it there; 1: can it be written; 2: can it be read? */
static int look_at_file(sqlite3_vfs *vfs, const char *name, int how, int *out)
{
    (void)vfs;
    *out = access(name, how == 1 ? R_OK | W_OK : how ? R_OK : F_OK) == 0;
    return SQLITE_OK;
}

static int full_path(sqlite3_vfs *vfs, const char *name, int size, char *to)
{
    char folder[4096];

    (void)vfs;
    if (*name != '/' && !getcwd(folder, sizeof folder)) return SQLITE_CANTOPEN;
    (void)sqlite3_snprintf(size, to, "%s%s%s", *name == '/' ? "" : folder, *name == '/' ? "" : "/",
                           name);
    return SQLITE_OK;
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

sqlite3_vfs *sqlite3_vfs_find(const char *name)
{
    static sqlite3_vfs vfs = {.version = 2, .path_size = 4096, .name = "unix", .open = no_file,
                              .remove = remove_file, .access = look_at_file,
                              .full_path = full_path, .randomness = fill_random,
                              .sleep = sleep_us, .day = day,
                              .day_ms = day_ms};

    return !name || shim_is_vfs(name) ? &vfs : NULL;
}
