/* SPDX-License-Identifier: Apache-2.0 */
/* run_stop.c: checks whether a statement was cancelled or has exceeded its time limit. */
#include <stdatomic.h>
#include <sdb/sync.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/expr/run_meter.h"

sdb_status sdb__run_stop(const struct run *run)
{
    struct watch *watch = run->watch;

    if (atomic_load(&watch->interrupted))
        return FAIL(SDB_CANCELLED, "interrupted");
    if (run->deadline_ns && sdb__clock_now_ns() > run->deadline_ns)
        return FAIL(SDB_TIMEOUT, "interrupted; the statement exceeded its time limit");
    if (watch->progress && watch->progress(watch->context))
        return FAIL(SDB_CANCELLED, "interrupted; the progress handler cancelled the statement");
    return SDB_OK;
}

/* A thread of a parallel scan learns of a cancellation from the other threads. */
sdb_status sdb__run_poll(void *run)
{
    if (!((const struct run *)run)->watch) return SDB_OK;
    if (sdb_fan_is_stopped()) return FAIL(SDB_CANCELLED, "interrupted");
    return sdb__run_stop(run);
}
