/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shim_mutex.c: mutexes for programs. A sqlite3_mutex is a pthread_mutex_t.
 *
 * That of a connection is the one that its calls take. The static ones are the program's alone:
 * holding one keeps the library from nothing. NULL is a mutex that is always free.
 */
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/shim.h"

#define FOUR                                                                                       \
    PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER,               \
        PTHREAD_MUTEX_INITIALIZER

static pthread_mutex_t statics[] = {FOUR, FOUR, FOUR}; /* from SQLITE_MUTEX_STATIC_MAIN on */

sqlite3_mutex *sqlite3_mutex_alloc(int kind)
{
    size_t number = (size_t)kind - SQLITE_MUTEX_STATIC_MAIN;
    pthread_mutexattr_t how;
    pthread_mutex_t *mutex;

    if (kind != SQLITE_MUTEX_FAST && kind != SQLITE_MUTEX_RECURSIVE)
        return number < sizeof statics / sizeof *statics ? (void *)&statics[number] : NULL;
    mutex = shim_new(sizeof *mutex);
    if (!mutex) return NULL;
    (void)pthread_mutexattr_init(&how);
    if (kind == SQLITE_MUTEX_RECURSIVE)
        (void)pthread_mutexattr_settype(&how, PTHREAD_MUTEX_RECURSIVE);
    (void)pthread_mutex_init(mutex, &how);
    (void)pthread_mutexattr_destroy(&how);
    return (void *)mutex;
}

void sqlite3_mutex_free(sqlite3_mutex *mutex)
{
    if (mutex) (void)pthread_mutex_destroy((void *)mutex);
    free(mutex);
}

void sqlite3_mutex_enter(sqlite3_mutex *mutex)
{
    if (mutex) (void)pthread_mutex_lock((void *)mutex);
}

int sqlite3_mutex_try(sqlite3_mutex *mutex)
{
    return !mutex || pthread_mutex_trylock((void *)mutex) == 0 ? SQLITE_OK : SQLITE_BUSY;
}

void sqlite3_mutex_leave(sqlite3_mutex *mutex)
{
    if (mutex) (void)pthread_mutex_unlock((void *)mutex);
}

sqlite3_mutex *sqlite3_db_mutex(sqlite3 *db)
{
    if (!db) return NULL;
    (void)shim_is_inherited(db); /* a thread of the parent may have held it */
    return (void *)&db->mutex;
}
