/* SPDX-License-Identifier: Apache-2.0 */
/* node_job.c: the runner of scheduled jobs (../lib/job-runner.js). */
#include "bindings/common/bridged_jobs.h"
#include "bindings/node/src/node_session.h"

static void close_job_runner(void *runner)
{
    bridged_runner_close(runner);
}

/* slot, the names of the callbacks as bridged_runner_open takes them. The session is a clone. */
static sdb_status open_job_runner(struct session *s, struct wire_reader *in)
{
    const uint64_t slot = take_count(in);
    struct bridged_runner *runner;

    PROPAGATE(bridged_runner_open(s->db, take_string(in), s->is_cancelled, s, &runner));
    s->runs_jobs = true;
    return slot_set(s, slot, runner, close_job_runner);
}

static void put_job_call(struct wire_writer *out, const struct bridged_step *step)
{
    const sdb_job_call *call = step->call;

    put_string(out, call ? step->lease : NULL);
    if (!call) return;
    put_string(out, step->callback);
    put_string(out, call->name);
    put_string(out, call->payload);
    put_string(out, call->key);
    put_int(out, (int64_t)call->scheduled_ms);
    put_int(out, (int64_t)call->attempt);
    put_int(out, (int64_t)call->fence);
    put_int(out, (int64_t)call->deadline_ms);
}

/* slot, milliseconds -> whether a job is due, or NULL if none is and the session cannot wait */
static sdb_status await_job(struct session *s, struct wire_reader *in)
{
    struct bridged_runner *runner = slot_get(s, take_count(in), close_job_runner);

    if (!runner) return fail_missing("job runner", "it is closed");
    const sdb_status status = bridged_runner_wait(runner, s->is_polled ? 0 : take_count(in));

    if (status == SDB_TIMEOUT && s->is_polled) put_string(&s->reply, NULL);
    else put_int(&s->reply, status == SDB_OK);
    return status == SDB_TIMEOUT ? SDB_OK : status;
}

/* slot -> as put_job_call, the reports */
static sdb_status step_job_runner(struct session *s, struct wire_reader *in)
{
    struct bridged_runner *runner = slot_get(s, take_count(in), close_job_runner);
    struct bridged_step step;

    if (!runner) return fail_missing("job runner", "it is closed");
    const sdb_status status = bridged_runner_step(runner, &step);

    if (status != SDB_TIMEOUT) PROPAGATE(status);
    put_job_call(&s->reply, &step);
    for (const char *line = NULL; (line = sdb__warnings_next(step.reports, line));)
        put_string(&s->reply, line);
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* lease, enum bridged_outcome, message -> 1, or NULL if the attempt no longer has its lease */
static sdb_status record_job(struct session *s, struct wire_reader *in)
{
    const char *lease = take_string(in);
    const enum bridged_outcome outcome = (enum bridged_outcome)take_count(in);

    return put_if_found(
        s, bridged_job_record(session_database(s), s->txn, lease, outcome, take_string(in)), 1);
}

const struct operation job_operations[] = {
    {"openJobRunner", open_job_runner, ACCESS_NONE},
    {"awaitJob", await_job, ACCESS_NONE},
    {"stepJobRunner", step_job_runner, ACCESS_NONE},
    {"recordJob", record_job, ACCESS_WRITE},
    {0},
};
