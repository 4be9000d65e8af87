/* SPDX-License-Identifier: Apache-2.0 */
/* job_json.h: what SQL and the HTTP routes share: definitions in JSON, and jobs as rows. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_JSON_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_JSON_H

#include <sdb/scheduler.h>

#include "engine/text/json_fields.h"

/* The strings are in the arena. sdb_job_schedule checks the limits. */
sdb_status sdb__job_from_json(struct json object, struct arena *arena, sdb_job *out_spec);

#define JOB_COLUMNS                                                                                \
    "name, state, next_ms, last_ms, successes, failures, error, kind, target, payload, at_ms, "    \
    "every_ms, cron, time_zone, until_ms, misfire, grace_ms, timeout_ms, max_attempts, "           \
    "retry_ms, max_retry_ms, retention_ms, method, content_type"
#define JOB_ATTEMPT_COLUMNS "scheduled_ms, started_ms, ended_ms, attempt, fence, outcome, message"

/* The values for one of the lists above. */
struct job_row {
    size_t count;
    struct job_cell {
        const char *text; /* NULL for a number; "" for SQL NULL */
        uint64_t number;
    } cells[24];
};

struct job_row sdb__job_row(const sdb_job_info *info);
struct job_row sdb__job_attempt_row(const sdb_job_attempt *attempt);

#endif
