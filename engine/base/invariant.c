/* SPDX-License-Identifier: Apache-2.0 */
/* invariant.c: the handler of failed assertions, and the owner of a mutex. */
#include "engine/base/invariant.h"

#include <sys/syscall.h>
#include <unistd.h>

invariant_handler *sdb__invariant_failed;

void sdb__invariant_set_handler(invariant_handler *handler)
{
    sdb__invariant_failed = handler;
}

bool sdb__invariant_is_on(void)
{
    return sdb__invariant_failed != NULL;
}

void sdb__invariant_fail(const char *file, int line, const char *condition)
{
    sdb__invariant_failed(file, line, condition);
    __builtin_trap(); /* the handler has returned, and the caller has no code to return to */
}

/* The thread id is not cached, because a fork changes it. */
static bool is_owner(const pthread_mutex_t *mutex, bool if_unknown)
{
#ifdef __GLIBC__
    (void)if_unknown;
    return __atomic_load_n(&mutex->__data.__owner, __ATOMIC_RELAXED) == syscall(SYS_gettid);
#else
    (void)mutex;
    return if_unknown;
#endif
}

bool sdb__mutex_may_be_held(const pthread_mutex_t *mutex)
{
    return is_owner(mutex, true);
}

bool sdb__mutex_may_be_unheld(const pthread_mutex_t *mutex)
{
    return !is_owner(mutex, false);
}
