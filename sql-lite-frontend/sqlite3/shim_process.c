/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_process.c: what a program sets for all of its connections: who is told of errors, and what
 * is called for each connection that is opened.
 *
 * Invariants: I1 the mutex is not held while the program is called: it may call back.
 */
#include <string.h>

#include "sql-lite-frontend/sqlite3/shim.h"

enum { STARTERS_MOST = 256, LOGGED_MOST = 1024 /* bytes of a sentence */ };

typedef void (*log_fn)(void *context, int code, const char *message);
typedef int (*start_fn)(sqlite3 *db, char **error, const void *routines);

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct logger {
    log_fn fn;
    void *context;
} logger;
static void (*starters[STARTERS_MOST])(void); /* each is a start_fn; in the order that they came */
static unsigned starter_count;

void shim_process_after_fork(void)
{
    (void)pthread_mutex_init(&mutex, NULL);
}

/* ---- the log ------------------------------------------------------------------------------ */

enum {
    CONFIG_GETMALLOC = 5, CONFIG_GETMUTEX = 11, CONFIG_URI = 17, CONFIG_GETPCACHE2 = 19,
    CONFIG_PCACHE_HDRSZ = 24, CONFIG_ROWID_IN_VIEW = 30, CONFIG_LAST = 30
};

static atomic_bool takes_uris = true;

bool shim_takes_uris(void)
{
    return atomic_load(&takes_uris);
}

/* Only the log and URIs can be set: allocators, threads and page caches are sdb's own. */
int sqlite3_config(int what, ...)
{
    va_list list;

    if (what < 1 || what > CONFIG_LAST || what == CONFIG_GETMALLOC || what == CONFIG_GETMUTEX ||
        what == CONFIG_GETPCACHE2 || what == CONFIG_PCACHE_HDRSZ)
        return SQLITE_ERROR; /* success would leave the caller's output unset */
    va_start(list, what);
    if (what == CONFIG_URI) atomic_store(&takes_uris, va_arg(list, int) != 0);
    if (what == CONFIG_ROWID_IN_VIEW) *va_arg(list, int *) = 0; /* views never have one */
    if (what == SQLITE_CONFIG_LOG) {
        (void)pthread_mutex_lock(&mutex);
        logger.fn = va_arg(list, log_fn);
        logger.context = va_arg(list, void *);
        (void)pthread_mutex_unlock(&mutex);
    }
    va_end(list);
    return SQLITE_OK;
}

void sqlite3_log(int code, const char *format, ...)
{
    char message[LOGGED_MOST];
    struct logger to;
    va_list list;

    (void)pthread_mutex_lock(&mutex);
    to = logger;
    (void)pthread_mutex_unlock(&mutex);
    if (!to.fn) return;
    va_start(list, format);
    (void)sqlite3_vsnprintf(sizeof message, message, format, list);
    va_end(list);
    to.fn(to.context, code, message);
}

/* ---- extensions that are part of the program ---------------------------------------------- */

/* starter_count: it is none of them. */
static unsigned find_locked(void (*fn)(void))
{
    unsigned at = 0;

    while (at < starter_count && starters[at] != fn) at++;
    return at;
}

int sqlite3_auto_extension(void (*fn)(void))
{
    unsigned at;

    if (!fn) return SQLITE_MISUSE;
    (void)pthread_mutex_lock(&mutex);
    at = find_locked(fn);
    if (at == starter_count && at < STARTERS_MOST) starters[starter_count++] = fn;
    (void)pthread_mutex_unlock(&mutex);
    return at < STARTERS_MOST ? SQLITE_OK : SQLITE_FULL;
}

int sqlite3_cancel_auto_extension(void (*fn)(void))
{
    unsigned at;
    bool found;

    (void)pthread_mutex_lock(&mutex);
    at = find_locked(fn);
    found = at < starter_count;
    if (found) memmove(starters + at, starters + at + 1, (--starter_count - at) * sizeof *starters);
    (void)pthread_mutex_unlock(&mutex);
    return found;
}

void sqlite3_reset_auto_extension(void)
{
    (void)pthread_mutex_lock(&mutex);
    starter_count = 0;
    (void)pthread_mutex_unlock(&mutex);
}

int shim_start_extensions(sqlite3 *db)
{
    void (*all[STARTERS_MOST])(void);
    char message[sizeof db->message];
    unsigned count;

    (void)pthread_mutex_lock(&mutex);
    count = starter_count;
    memcpy(all, starters, count * sizeof *all);
    (void)pthread_mutex_unlock(&mutex);
    for (unsigned i = 0; i < count; i++) {
        char *error = NULL;
        int code = ((start_fn)all[i])(db, &error, shim_routines);

        (void)sqlite3_snprintf(sizeof message, message, "automatic extension loading failed: %z",
                               error);
        if (code != SQLITE_OK) return shim_fail(db, code, message);
    }
    return shim_note(db, SDB_OK);
}
