/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wasm_names.h: functions of Emscripten's C library that sdb replaces. The build includes it in
 * every file.
 */
#if !defined SDB_ENGINE_PLATFORM_WASM_WASM_NAMES_H && defined __wasm__
#define SDB_ENGINE_PLATFORM_WASM_WASM_NAMES_H

#include <errno.h>
#include <pthread.h>
#include <string.h>

/* Returns the host's own words for the cause of its last failure, if it has some. */
char *sdb__os_strerror(int error);
#define strerror(error) sdb__os_strerror(error)

/*
 * Without threads the library's locks do nothing, so a try would succeed on a lock that the caller
 * holds. Each kind of lock has at least these words, and its static initializer sets them to 0.
 */
enum { WASM_LOCK_HOLDS, WASM_LOCK_REENTERS };

static inline int wasm_lock_init(int *words, int reenters)
{
    words[WASM_LOCK_HOLDS] = 0;
    words[WASM_LOCK_REENTERS] = reenters;
    return 0;
}

static inline int wasm_lock_count(int *words, int change)
{
    words[WASM_LOCK_HOLDS] += change;
    return 0;
}

static inline int wasm_mutex_init(int *words, const pthread_mutexattr_t *attributes)
{
    return wasm_lock_init(words, attributes && attributes->__attr == PTHREAD_MUTEX_RECURSIVE);
}

static inline int wasm_mutex_try(int *words)
{
    return words[WASM_LOCK_HOLDS] && !words[WASM_LOCK_REENTERS] ? EBUSY : wasm_lock_count(words, 1);
}

/* A read-write lock can be entered again while its holders are readers. */
static inline int wasm_rwlock_take(int *words, int reads)
{
    if (!words[WASM_LOCK_HOLDS]) words[WASM_LOCK_REENTERS] = reads;
    return wasm_lock_count(words, 1);
}

static inline int wasm_rwlock_try(int *words, int reads)
{
    if (words[WASM_LOCK_HOLDS] && !(reads && words[WASM_LOCK_REENTERS])) return EBUSY;
    return wasm_rwlock_take(words, reads);
}

#define pthread_mutexattr_settype(attributes, type) ((attributes)->__attr = (type), 0)
#define pthread_mutex_init(mutex, attributes) wasm_mutex_init((int *)(mutex), attributes)
#define pthread_mutex_lock(mutex) wasm_lock_count((int *)(mutex), 1)
#define pthread_mutex_trylock(mutex) wasm_mutex_try((int *)(mutex))
#define pthread_mutex_unlock(mutex) wasm_lock_count((int *)(mutex), -1)
#define pthread_rwlock_init(lock, attributes) wasm_lock_init((int *)(lock), 0)
#define pthread_rwlock_rdlock(lock) wasm_rwlock_take((int *)(lock), 1)
#define pthread_rwlock_wrlock(lock) wasm_rwlock_take((int *)(lock), 0)
#define pthread_rwlock_tryrdlock(lock) wasm_rwlock_try((int *)(lock), 1)
#define pthread_rwlock_trywrlock(lock) wasm_rwlock_try((int *)(lock), 0)
#define pthread_rwlock_unlock(lock) wasm_lock_count((int *)(lock), -1)

#endif
