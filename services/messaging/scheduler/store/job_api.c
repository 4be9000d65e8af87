/* SPDX-License-Identifier: Apache-2.0 */
/* job_api.c: the public functions that define, control and list jobs. */
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "services/messaging/queue/store/mq.h"
#include "services/messaging/scheduler/store/job_spec.h"
#include "services/messaging/scheduler/store/job_store.h"

struct job_request {
    const char *name;
    const sdb_job *spec;
    const char *settings;
    sdb_status (*change)(struct job_store *store, struct stored_job *job);
    sdb_job_info_fn on_job;
    sdb_job_attempt_fn on_attempt;
    void *context;
    job_syntax_fn check_syntax;
    uint64_t next_ms; /* the result of scheduling */
};

static uint64_t next_run_ms(const struct stored_job *job)
{
    return job->lease_ms ? job->next_ms : job_due_ms(job);
}

/* ---- changes ------------------------------------------------------------------------------ */

static sdb_status accept_queue(struct mq *mq, void *context)
{
    (void)mq;
    (void)context;
    return SDB_OK;
}

/* Repeating a definition keeps its schedule, but its SQL then means what the caller means. */
static sdb_status update_settings(struct job_store *store, struct stored_job *job,
                                  const char *settings)
{
    if (!settings || (job->settings && strcmp(job->settings, settings) == 0)) return SDB_OK;
    job->settings = settings;
    job->must_save_settings = true;
    return sdb__job_save(store, job);
}

static sdb_status schedule(struct job_store *store, void *context)
{
    struct job_request *request = context;
    struct stored_job job = {.name = request->name};
    sdb_job spec = *request->spec;
    const bool is_relative = !spec.at_ms;
    const sdb_status status = sdb__job_load(store, request->name, &job);

    if (status < SDB_OK) return status;
    TRY(sdb__job_normalize(&spec, store->now_ms));
    if (status == SDB_OK && !(is_relative && spec.at_ms) && sdb__job_same_spec(&job.spec, &spec)) {
        request->next_ms = next_run_ms(&job);
        return update_settings(store, &job, request->settings);
    }
    if (spec.kind == SDB_JOB_SQL) TRY(request->check_syntax(&spec, store->arena.allocator));
    if (spec.kind == SDB_JOB_QUEUE) /* a missing queue is reported now, not when the job is due */
        TRY(sdb__mq_with(store->db, store->txn, spec.target, 0, accept_queue, NULL));
    if (job_has_ended(&job)) job.is_paused = false;
    TRY(sdb__job_first(&spec, store->now_ms, &job.next_ms));
    job.spec = spec;
    job.settings = request->settings;
    job.must_save_settings = true;
    job.instance = sdb__random_seed();
    job.day_rule = CRON_LEADING_STAR;
    job.manual_ms = job.scheduled_ms = job.attempt = job.lease_ms = 0;
    job.error = "";
    request->next_ms = next_run_ms(&job);
    if (!store->keyspace) TRY(sdb_keyspace_open(store->db, JOB_KEYSPACE, 0, &store->keyspace));
    return sdb__job_save(store, &job);
}

sdb_status sdb__job_schedule(sdb_db *db, sdb_txn *txn, const char *name, const sdb_job *job,
                             const char *settings, job_syntax_fn check_syntax,
                             uint64_t *out_next_ms)
{
    sdb_job whole = {0};
    struct job_request request = {name, &whole, settings, .check_syntax = check_syntax};

    if (!job || (job->size != sizeof *job && job->size != offsetof(sdb_job, headers)))
        return FAIL(SDB_INVALID, "sdb_job_schedule: the job is NULL, or its `size` is not set");
    memcpy(&whole, job, job->size);
    whole.size = sizeof whole;
    assert(!settings || whole.kind == SDB_JOB_SQL);
    TRY(sdb__job_transact(db, txn, SDB_TXN_WRITE, schedule, &request));
    *out_next_ms = request.next_ms;
    return SDB_OK;
}

static sdb_status pause_job(struct job_store *store, struct stored_job *job)
{
    job->is_paused = true;
    job->manual_ms = 0;
    return sdb__job_save(store, job);
}

static sdb_status resume_job(struct job_store *store, struct stored_job *job)
{
    if (!job->is_paused) return SDB_OK;
    job->is_paused = false;
    if (job_recurs(&job->spec))
        TRY(sdb__job_advance(&job->spec, job->day_rule, store->now_ms, &job->next_ms));
    return sdb__job_save(store, job);
}

static sdb_status request_run(struct job_store *store, struct stored_job *job)
{
    if (job->manual_ms) return SDB_OK;
    job->manual_ms = store->now_ms;
    return sdb__job_save(store, job);
}

static sdb_status load_and_change(struct job_store *store, void *context)
{
    const struct job_request *request = context;
    struct stored_job job;

    TRY(sdb__job_load(store, request->name, &job));
    return request->change(store, &job);
}

static sdb_status change(sdb_db *db, sdb_txn *txn, struct job_request request)
{
    return sdb__job_transact(db, txn, SDB_TXN_WRITE, load_and_change, &request);
}

sdb_status sdb_job_delete(sdb_db *db, sdb_txn *txn, const char *name)
{
    return change(db, txn, (struct job_request){name, .change = sdb__job_erase});
}

sdb_status sdb_job_pause(sdb_db *db, sdb_txn *txn, const char *name)
{
    return change(db, txn, (struct job_request){name, .change = pause_job});
}

sdb_status sdb_job_resume(sdb_db *db, sdb_txn *txn, const char *name)
{
    return change(db, txn, (struct job_request){name, .change = resume_job});
}

sdb_status sdb_job_run_now(sdb_db *db, sdb_txn *txn, const char *name)
{
    return change(db, txn, (struct job_request){name, .change = request_run});
}

/* ---- reads -------------------------------------------------------------------------------- */

const char *sdb_job_state_name(sdb_job_state state)
{
    static const char *const names[] = {"scheduled", "running", "retrying", "paused",
                                        "succeeded", "failed",  "skipped"};

    return (size_t)state < sizeof names / sizeof *names ? names[state] : NULL;
}

static sdb_job_state state_of(const struct stored_job *job)
{
    if (job_has_ended(job)) return job->history_count ? job->outcome : SDB_JOB_SKIPPED;
    if (job->lease_ms) return SDB_JOB_RUNNING;
    if (job->is_paused) return SDB_JOB_PAUSED;
    return job->attempt ? SDB_JOB_RETRYING : SDB_JOB_SCHEDULED;
}

static sdb_status report(struct job_store *store, void *context)
{
    const struct job_request *request = context;
    struct stored_job job;
    sdb_job_info info;

    if (!request->on_job && !request->on_attempt) return FAIL(SDB_INVALID, "the callback is NULL");
    TRY(sdb__job_load(store, request->name, &job));
    if (request->on_attempt)
        return sdb__job_read_history(store, &job, request->on_attempt, request->context);
    info = (sdb_job_info){job.name, &job.spec, state_of(&job), next_run_ms(&job), job.started_ms,
                          job.successes, job.failures, job.error};
    return request->on_job(request->context, &info);
}

sdb_status sdb_job_get(sdb_db *db, sdb_txn *txn, const char *name, sdb_job_info_fn fn,
                       void *context)
{
    struct job_request request = {name, .on_job = fn, .context = context};

    return sdb__job_transact(db, txn, SDB_TXN_READ, report, &request);
}

sdb_status sdb_job_history(sdb_db *db, sdb_txn *txn, const char *name, sdb_job_attempt_fn fn,
                           void *context)
{
    struct job_request request = {name, .on_attempt = fn, .context = context};

    return sdb__job_transact(db, txn, SDB_TXN_READ, report, &request);
}

static sdb_status report_each(struct job_store *store, sdb_cursor *cursor,
                              struct job_request request)
{
    char name[SDB_JOB_NAME_MAX + 1];
    sdb_status status;
    sdb_slice key;

    request.name = name;
    while ((status = sdb_cursor_next(cursor, &key, NULL)) == SDB_OK) {
        TRY(sdb__job_name_in_key(key, 1, name));
        TRY(report(store, &request));
        sdb__arena_reset(&store->arena);
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status report_all(struct job_store *store, void *context)
{
    const struct job_request *request = context;
    const size_t size = strnlen(request->name, SDB_JOB_NAME_MAX);
    char start[SDB_JOB_NAME_MAX + 2] = {JOB_RECORDS};
    const sdb_slice lower = {start, size + 2};
    sdb_cursor *cursor;
    sdb_status status;

    if (!store->keyspace) return SDB_OK;
    memcpy(start + 1, request->name, size);
    start[1 + size] = 1; /* just after the NUL that ends this name's key */
    TRY(sdb_cursor_open(store->txn, store->keyspace, &(sdb_range){{start, 1}, &lower, NULL},
                        &cursor));
    status = report_each(store, cursor, *request);
    sdb_cursor_close(cursor);
    return status;
}

sdb_status sdb_job_list(sdb_db *db, sdb_txn *txn, const char *after, sdb_job_info_fn fn,
                        void *context)
{
    struct job_request request = {after ? after : "", .on_job = fn, .context = context};

    return sdb__job_transact(db, txn, SDB_TXN_READ, report_all, &request);
}
