/* SPDX-License-Identifier: Apache-2.0 */
/*
 * work_meter.h: polls for cancellation inside a computation on one value.
 *
 * A loop whose time can grow faster than its input counts its work, in units of about one byte
 * compared. The meter calls `check` once per WORK_PER_POLL units, so small inputs never poll.
 */
#ifndef SDB_ENGINE_BASE_WORK_METER_H
#define SDB_ENGINE_BASE_WORK_METER_H

#include <stddef.h>
#include <sdb/status.h>

enum { WORK_PER_POLL = 1 << 16 };

struct cancel_check {
    sdb_status (*check)(void *context); /* a failure ends the work; NULL: nothing cancels it */
    void *context;
};

struct work_meter {
    struct cancel_check cancel;
    size_t work; /* since the last poll */
};

static inline sdb_status work_spend(struct work_meter *meter, size_t work)
{
    meter->work += work;
    if (meter->work < WORK_PER_POLL) return SDB_OK;
    meter->work = 0;
    return meter->cancel.check ? meter->cancel.check(meter->cancel.context) : SDB_OK;
}

#endif
