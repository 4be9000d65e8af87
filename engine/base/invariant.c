/* SPDX-License-Identifier: Apache-2.0 */
/* invariant.c: the handler of failed assertions, and the owner of a mutex. */
#include "engine/base/invariant.h"

#include "engine/platform/os.h"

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

bool sdb__mutex_may_be_held(const pthread_mutex_t *mutex)
{
    return sdb__os_mutex_is_held(mutex, true);
}

bool sdb__mutex_may_be_unheld(const pthread_mutex_t *mutex)
{
    return !sdb__os_mutex_is_held(mutex, false);
}
