/* SPDX-License-Identifier: Apache-2.0 */
/* wait_observer.c: the observer of each thread. See wait_observer.h. */
#include "index/kv/core/wait_observer.h"

#include <sdb/guard.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"

enum { OBSERVER_INTERVAL_MS = 3 }; /* less than a slice, so that each slice ends with a call */

static _Thread_local struct wait_observer *thread_observer;

struct wait_observer *sdb__wait_observe(struct wait_observer *observer)
{
    struct wait_observer *previous = thread_observer;

    thread_observer = observer;
    return previous;
}

sdb_status sdb__wait_check(void)
{
    struct wait_observer *observer = thread_observer;

    if (!observer) return SDB_OK;
    if (!observer->is_cancelled && sdb__clock_now_ns() >= observer->due_ns) {
        thread_observer = NULL; /* the callback may wait for another database */
        observer->is_cancelled = observer->due_ns && observer->fn(observer->context) != 0;
        thread_observer = observer;
        observer->due_ns = sdb__clock_now_ns() + OBSERVER_INTERVAL_MS * SDB_MS_NS;
    }
    return observer->is_cancelled ? FAIL(SDB_CANCELLED, "interrupted") : SDB_OK;
}

uint64_t sdb__wait_slice_ns(uint64_t sleep_ns)
{
    const uint64_t slice_ns = WAIT_SLICE_MS * SDB_MS_NS;

    return thread_observer && sleep_ns > slice_ns ? slice_ns : sleep_ns;
}
