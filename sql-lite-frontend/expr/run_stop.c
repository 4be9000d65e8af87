/* SPDX-License-Identifier: Apache-2.0 */
/* run_stop.c: checks whether a statement was cancelled or has exceeded its time limit. */
#include <stdatomic.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/code.h"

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
