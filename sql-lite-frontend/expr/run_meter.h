/* SPDX-License-Identifier: Apache-2.0 */
/* run_meter.h: lets a statement's time limit or cancellation stop a function on one value. */
#ifndef SDB_SQL_RUN_METER_H
#define SDB_SQL_RUN_METER_H

#include "engine/base/work_meter.h"

struct run;

/* sdb__run_stop for any thread of a statement, and for a run without a statement. */
SDB_MUST_USE sdb_status sdb__run_poll(void *run);

static inline struct cancel_check run_cancel(struct run *run)
{
    return (struct cancel_check){sdb__run_poll, run};
}

static inline struct work_meter run_meter(struct run *run)
{
    return (struct work_meter){.cancel = run_cancel(run)};
}

#endif
