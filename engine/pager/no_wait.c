/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/pager/no_wait.h"

#include <stddef.h>

#include "engine/base/status.h"

static _Thread_local struct no_wait *thread_no_wait;

struct no_wait *sdb__no_wait_set(struct no_wait *no_wait)
{
    struct no_wait *previous = thread_no_wait;

    thread_no_wait = no_wait;
    return previous;
}

struct no_wait *sdb__no_wait_of(const struct pager *pager)
{
    struct no_wait *no_wait = thread_no_wait;

    return no_wait && pager && no_wait->pager == pager ? no_wait : NULL;
}

sdb_status sdb__no_wait_refuse(struct no_wait *no_wait)
{
    no_wait->has_refused = true;
    return FAIL(SDB_BUSY, "the read would have to wait");
}

sdb_status sdb__no_wait_lock(const struct pager *pager, pthread_mutex_t *mutex)
{
    struct no_wait *no_wait = sdb__no_wait_of(pager);

    if (!no_wait) (void)pthread_mutex_lock(mutex);
    else if (pthread_mutex_trylock(mutex) != 0) return sdb__no_wait_refuse(no_wait);
    return SDB_OK;
}

sdb_status sdb__no_wait_check(const struct pager *pager)
{
    struct no_wait *no_wait = sdb__no_wait_of(pager);

    return no_wait && no_wait->has_refused ? sdb__no_wait_refuse(no_wait) : SDB_OK;
}

sdb_status sdb__no_wait_for_page(const struct pager *pager, uint64_t id)
{
    struct no_wait *no_wait = sdb__no_wait_of(pager);

    return no_wait ? no_wait->reader->defer_page(no_wait, id) : SDB_OK;
}
