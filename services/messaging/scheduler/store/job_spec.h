/* SPDX-License-Identifier: Apache-2.0 */
/* job_spec.h: the definition of a job: its defaults, its limits and its occurrences. */
#ifndef SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_SPEC_H
#define SDB_SERVICES_MESSAGING_SCHEDULER_STORE_JOB_SPEC_H

#include <sdb/scheduler.h>
#include <stdbool.h>
#include <string.h>

#include "services/messaging/scheduler/store/cron.h"

#define JOB_DAY_MS UINT64_C(86400000)

enum { JOB_HEADERS_MAX = 32 };

/* `what` is for the message. `name` may be NULL, which is an error. */
sdb_status sdb__job_check_name(const char *what, const char *name);
/* Fills in the defaults, turns a delay into a time, and checks the result. */
sdb_status sdb__job_normalize(sdb_job *spec, uint64_t now_ms);

/* The rest takes normalized definitions. */

/* Checks everything but the cron expression and the time zone. */
sdb_status sdb__job_check_spec(const sdb_job *spec);

typedef sdb_status (*job_syntax_fn)(const sdb_job *spec, const sdb_allocator *allocator);
/* sdb_job_schedule, which is in the SQL layer because it parses a job's SQL. */
sdb_status sdb__job_schedule(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job,
                             const char *settings, job_syntax_fn check_syntax,
                             uint64_t *out_next_ms);

static inline bool job_is_task(const sdb_job *spec)
{
    return spec->kind == SDB_JOB_CALLBACK && spec->target && !strcmp(spec->target, SDB_JOB_TASK);
}

static inline bool job_recurs(const sdb_job *spec)
{
    return spec->every_ms || *spec->cron;
}

/* The first occurrence of a new job. SDB_INVALID: it has none, or a bad expression or zone. */
sdb_status sdb__job_first(const sdb_job *spec, uint64_t now_ms, uint64_t *out_ms);
/* Moves the occurrence *next_ms on until it is after after_ms. It becomes 0 if none is left. */
sdb_status sdb__job_advance(const sdb_job *spec, enum cron_day_rule rule, uint64_t after_ms,
                            uint64_t *next_ms);

/* The latest attempts of a job, newest first: the current or last one, and then its history. */
struct job_runs {
    size_t count;
    struct {
        uint64_t scheduled_ms, started_ms;
    } all[1 + SDB_JOB_HISTORY_MAX];
};

/* Whether the two day rules read the job's cron expression differently. */
bool sdb__job_depends_on_day_rule(const sdb_job *spec);
/*
 * The rule by which such a job was scheduled, judged by its next occurrence and its runs. It is
 * CRON_LONE_STAR if only that rule can have produced them.
 */
sdb_status sdb__job_infer_day_rule(const sdb_job *spec, uint64_t next_ms,
                                   const struct job_runs *runs, enum cron_day_rule *out_rule);

#endif
