/* SPDX-License-Identifier: Apache-2.0 */
/* shim_library.c: what programs ask of the library itself. */
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/shim.h"
#include "engine/platform/os.h"

/* The version whose dialect sdb was compared with: programs look for features by it. */
int sqlite3_libversion_number(void)
{
    return 3054001;
}

const char sqlite3_version[] = SDB_SQL_DIALECT;

char *sqlite3_temp_directory, *sqlite3_data_directory;

const char *sqlite3_libversion(void)
{
    return sqlite3_version;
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
        ssize_t got = sdb__os_random(at, (size_t)size);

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
    return (sqlite3_int64)sdb__os_heap_used();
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
