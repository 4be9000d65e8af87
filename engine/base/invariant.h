/* SPDX-License-Identifier: Apache-2.0 */
/*
 * invariant.h: the debug level, a run-time switch for the assertions of the libraries.
 *
 * An `assert` in a library is evaluated only while a handler is set (build-aux/override/assert.h).
 * Tests set one and applications do not, so the tested build is the released one, and it never
 * aborts. A condition must therefore have no side effect, and no code may rely on it to stop.
 */
#ifndef SDB_ENGINE_BASE_INVARIANT_H
#define SDB_ENGINE_BASE_INVARIANT_H

#include <assert.h>
#include <pthread.h>
#include <stdbool.h>

#include "engine/base/inline.h"

/* Reports a failed assertion. It must not return. */
typedef void invariant_handler(const char *file, int line, const char *condition);

/* NULL turns the debug level off. No other thread may be in the library during the call. */
void sdb__invariant_set_handler(invariant_handler *handler);
bool sdb__invariant_is_on(void);
/* Calls the handler, which must be set. */
__attribute__((noreturn, cold)) void sdb__invariant_fail(const char *file, int line,
                                                         const char *condition);

/* The handler. It is hidden, so that libsdb tests it with one instruction. */
extern __attribute__((visibility("hidden"))) invariant_handler *sdb__invariant_failed;

#ifdef SDB_IN_LIBSDB
#define invariants_are_on() (sdb__invariant_failed != NULL)
#else
#define invariants_are_on() sdb__invariant_is_on()
#endif

/*
 * Only glibc records the owner of a mutex. With another C library, both functions return true.
 * The child of a fork has a new thread id, so it does not own what the parent locked for it: do not
 * assert ownership in code that a fork handler runs.
 */
__attribute__((cold)) bool sdb__mutex_may_be_held(const pthread_mutex_t *mutex);
__attribute__((cold)) bool sdb__mutex_may_be_unheld(const pthread_mutex_t *mutex);

/* Whether the calling thread has locked the mutex. */
#define ASSERT_HELD(mutex) assert(sdb__mutex_may_be_held(mutex))
#define ASSERT_NOT_HELD(mutex) assert(sdb__mutex_may_be_unheld(mutex))

#endif
