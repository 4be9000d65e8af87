/* SPDX-License-Identifier: Apache-2.0 */
/* sql_jobs.c: the SQL functions of the scheduler. See docs/messaging/scheduler.md. */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "services/messaging/scheduler/sql/job_settings.h"
#include "services/messaging/scheduler/sql/job_sql.h"
#include "services/messaging/scheduler/store/job_json.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/sql_feature.h"

enum { PAGE_ROWS = 64 };

static sdb_status job_schedule(sdb_call *call)
{
    struct json definition;
    const char *name, *settings = NULL;
    uint64_t next_ms;
    sdb_job spec;

    TRY(sdb__builtin_text(call, 0, &name));
    TRY(sdb__builtin_object(call, 1, &definition));
    TRY(sdb__job_from_json(definition, sdb__builtin_arena(call), &spec));
    if (spec.kind == SDB_JOB_SQL && spec.target)
        TRY(sdb__job_settings_describe(sdb_call_sql(call), sdb__builtin_arena(call), &settings));
    TRY(sdb__job_schedule_next(sdb__builtin_db(call), sdb__builtin_txn(call), name, &spec,
                               settings, &next_ms));
    if (next_ms) sdb_give_int(call, (int64_t)next_ms);
    return SDB_OK;
}

static sdb_status control(sdb_call *call, sdb_status (*fn)(sdb_db *, sdb_txn *, const char *))
{
    const char *name;

    TRY(sdb__builtin_text(call, 0, &name));
    TRY(fn(sdb__builtin_db(call), sdb__builtin_txn(call), name));
    sdb_give_int(call, 1);
    return SDB_OK;
}

static sdb_status job_pause(sdb_call *call) { return control(call, sdb_job_pause); }
static sdb_status job_resume(sdb_call *call) { return control(call, sdb_job_resume); }
static sdb_status job_run_now(sdb_call *call) { return control(call, sdb_job_run_now); }

/* Cancelling a job that has expired must not fail the caller's transaction. */
static sdb_status job_delete(sdb_call *call)
{
    const sdb_status status = control(call, sdb_job_delete);

    if (status != SDB_NOTFOUND) return status;
    sdb_give_int(call, 0);
    return SDB_OK;
}

static sdb_status cron_next(sdb_call *call)
{
    uint64_t time_ms = sdb__clock_unix_ms();
    const char *cron, *zone = NULL;
    sdb_status status;

    for (unsigned i = 0; i < sdb_call_args(call); i++)
        if (sdb_arg_type(call, i) == SDB_NULL) return SDB_OK;
    TRY(sdb__builtin_text(call, 0, &cron));
    if (sdb_call_args(call) > 1) TRY(sdb__builtin_text(call, 1, &zone));
    TRY(sdb__builtin_number(call, 2, 0, SDB_JOB_TIME_MAX_MS, &time_ms));
    status = sdb_cron_next(cron, zone, time_ms, &time_ms);
    if (status == SDB_OK) sdb_give_int(call, (int64_t)time_ms);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- table functions ---------------------------------------------------------------------- */

struct listing {
    unsigned count;
    char last[SDB_JOB_NAME_MAX + 1];
};

static sdb_status give_cells(sdb_call *call, struct job_row row)
{
    for (size_t i = 0; i < row.count; i++) {
        if (row.cells[i].text)
            sdb__builtin_give_string(call, row.cells[i].text);
        else
            sdb_give_int(call, (int64_t)row.cells[i].number);
    }
    return sdb_give_row(call);
}

/* SDB_END: the page is full. */
static sdb_status give_job(void *call, const sdb_job_info *info)
{
    struct listing *listing = sdb_call_state(call, sizeof *listing);

    TRY(give_cells(call, sdb__job_row(info)));
    (void)snprintf(listing->last, sizeof listing->last, "%s", info->name);
    return ++listing->count % PAGE_ROWS ? SDB_OK : SDB_END;
}

static sdb_status job_list(sdb_call *call)
{
    const struct listing *listing = sdb_call_state(call, sizeof *listing);
    const char *name;
    sdb_status status;

    if (!listing) return SDB_NOMEM;
    name = listing->last;
    if (sdb_call_args(call)) TRY(sdb__builtin_text(call, 0, &name));
    status = (sdb_call_args(call) ? sdb_job_get : sdb_job_list)(
        sdb__builtin_db(call), sdb__builtin_txn(call), name, give_job, call);
    if (status == SDB_END) return SDB_OK;
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status give_attempt(void *call, const sdb_job_attempt *attempt)
{
    return give_cells(call, sdb__job_attempt_row(attempt));
}

static sdb_status job_history(sdb_call *call)
{
    const char *name;

    TRY(sdb__builtin_text(call, 0, &name));
    TRY(sdb_job_history(sdb__builtin_db(call), sdb__builtin_txn(call), name, give_attempt, call));
    return SDB_END;
}

static const struct builtin jobs_functions[] = {
    BUILTIN_SCALAR("job_schedule", 2, 2, BUILTIN_WRITES, job_schedule),
    BUILTIN_SCALAR("job_delete", 1, 1, BUILTIN_WRITES, job_delete),
    BUILTIN_SCALAR("job_pause", 1, 1, BUILTIN_WRITES, job_pause),
    BUILTIN_SCALAR("job_resume", 1, 1, BUILTIN_WRITES, job_resume),
    BUILTIN_SCALAR("job_run_now", 1, 1, BUILTIN_WRITES, job_run_now),
    BUILTIN_SCALAR("cron_next", 1, 3, BUILTIN_READS, cron_next),
    BUILTIN_TABLE("job_list", 0, 1, BUILTIN_READS, job_list, JOB_COLUMNS),
    BUILTIN_TABLE("job_history", 1, 1, BUILTIN_READS, job_history, JOB_ATTEMPT_COLUMNS),
    BUILTIN_END};

extern const struct data_kind sdb__kind_jobs;

const struct sql_feature sdb__feature_jobs = {
    .txn_functions = jobs_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_jobs),
};
