/* SPDX-License-Identifier: Apache-2.0 */
/*
 * job_attempt.c: the life of an occurrence: misfires, leases, retries and outcomes.
 *
 * Every step rewrites the job's record, so of two concurrent steps only one commits.
 */
#include "services/messaging/scheduler/store/job_attempt.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/guard/backoff.h"
#include "engine/text/utf8.h"
#include "index/kv/core/txn_expiry.h"
#include "services/messaging/queue/store/outbox.h"
#include "services/messaging/scheduler/store/job_spec.h"

enum { SEND_BATCH = 128, MESSAGE_HEAD = 16 };

/* ---- outcomes ----------------------------------------------------------------------------- */

void sdb__job_note_failure(struct job_outcome *outcome, sdb_status status)
{
    outcome->result = JOB_FAILURE;
    (void)snprintf(outcome->message, sizeof outcome->message, "%s",
                   *sdb_errmsg() && status != SDB_NOMEM ? sdb_errmsg() : sdb_status_text(status));
}

void sdb__job_count(struct job_counts *counts, const char *name, const struct job_outcome *outcome)
{
    counts->attempts++;
    if (outcome->result == JOB_SUCCESS) return;
    assert(!counts->failures);
    counts->failures++;
    (void)snprintf(counts->failed_job, sizeof counts->failed_job, "%s", name);
    memcpy(counts->failure, outcome->message, sizeof counts->failure);
}

/* Copies a message as one line of UTF-8. It may have been cut, or come from another server. */
static const char *clean_message(struct job_store *store, const char *message)
{
    const size_t size = strlen(message);
    uint8_t *copy = sdb__arena_alloc(&store->arena, size + 1);

    if (!copy) return NULL;
    memcpy(copy, message, size + 1);
    for (uint8_t *at = copy; *at;) {
        const int length = utf8_sequence(at, copy + size);

        if (length <= 0 || *at < ' ') *at = length <= 0 ? '?' : ' ';
        at += length > 0 ? length : 1;
    }
    return (const char *)copy;
}

static uint64_t retry_delay_ms(const struct stored_job *job, uint64_t min_ms)
{
    uint64_t delay_ms =
        sdb__retry_backoff(job->spec.retry_ms, job->spec.max_retry_ms, job->attempt);

    if (delay_ms < min_ms) delay_ms = min_ms;
    return delay_ms < job->spec.max_retry_ms ? delay_ms : job->spec.max_retry_ms;
}

sdb_status sdb__job_end(struct job_store *store, struct stored_job *job,
                        const struct job_outcome *outcome)
{
    const bool succeeded = outcome->result == JOB_SUCCESS;
    const char *message = clean_message(store, outcome->message);

    if (!message) return SDB_NOMEM;
    if (outcome->started_ms) job->started_ms = outcome->started_ms;
    job->outcome = succeeded ? SDB_JOB_SUCCEEDED : SDB_JOB_FAILED;
    job->error = succeeded ? "" : message;
    job->lease_ms = job->retry_at_ms = 0;
    TRY(sdb__job_add_history(store, job, message));
    if (outcome->result == JOB_FAILURE && job->attempt < job->spec.max_attempts) {
        job->retry_at_ms = store->now_ms + retry_delay_ms(job, outcome->min_delay_ms);
    } else if (outcome->result == JOB_NOT_STARTED ||
               (outcome->result == JOB_INTERRUPTED && job->spec.max_attempts > 1)) {
        job->retry_at_ms = store->now_ms;
    } else {
        ++*(succeeded ? &job->successes : &job->failures);
        job->attempt = 0;
    }
    return sdb__job_save(store, job);
}

sdb_status sdb__job_load_leased(struct job_store *store, const struct job_lease *lease,
                                struct stored_job *out_job)
{
    TRY(sdb__job_load(store, lease->name, out_job));
    if (out_job->lease_ms && out_job->instance == lease->instance &&
        (out_job->fence == lease->fence || MUTANT(job_ignores_fence)))
        return SDB_OK;
    return FAIL(SDB_NOTFOUND, "this attempt of the job %s no longer holds the lease", lease->name);
}

sdb_status sdb__job_record(struct job_store *store, void *outcome)
{
    struct stored_job job;

    TRY(sdb__job_load_leased(store, &((const struct job_outcome *)outcome)->lease, &job));
    sdb__txn_renews(store->txn, job.lease_ms);
    return sdb__job_end(store, &job, outcome);
}

/* ---- claims ------------------------------------------------------------------------------- */

void sdb__job_idempotency_key(const struct stored_job *job, char out[JOB_IDEMPOTENCY_KEY_SIZE])
{
    (void)snprintf(out, JOB_IDEMPOTENCY_KEY_SIZE, "%016" PRIx64 "-%" PRIu64, job->instance,
                   job->successes + job->failures + 1);
}

/* Takes the next occurrence off the schedule. SDB_END: it does not run, and the job was saved. */
static sdb_status begin_occurrence(struct job_store *store, struct stored_job *job)
{
    const sdb_job *spec = &job->spec;
    const bool skips =
        spec->misfire == SDB_JOB_MISFIRE_SKIP && store->now_ms - job->next_ms > spec->grace_ms;
    uint64_t after_ms = spec->misfire == SDB_JOB_MISFIRE_ALL ? job->next_ms : store->now_ms;
    sdb_status status;

    if (skips) after_ms -= spec->grace_ms + 1;
    job->scheduled_ms = job->next_ms;
    status = sdb__job_advance(spec, job->day_rule, after_ms, &job->next_ms);
    if (status == SDB_INVALID) { /* this machine lacks the time zone */
        job->is_paused = true;
        job->error = clean_message(store, sdb_errmsg());
        if (!job->error) return SDB_NOMEM;
    } else if (status == SDB_OK && skips) {
        job->outcome = SDB_JOB_SKIPPED;
        TRY(sdb__job_add_history(store, job, "missed by more than the grace period"));
    } else {
        return status;
    }
    TRY(sdb__job_save(store, job));
    return SDB_END;
}

sdb_status sdb__job_claim(struct job_store *store, const struct due_job *due,
                          struct stored_job *out_job)
{
    static const struct job_outcome expired = {
        .result = JOB_FAILURE, .message = "the lease expired before an outcome was recorded"};
    struct stored_job *job = out_job;
    const sdb_status status = sdb__job_load(store, due->name, job);

    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_END : status;
    if (job->spec.kind != due->kind || job_due_ms(job) != due->due_ms ||
        due->due_ms > (job->lease_ms ? store->lease_now_ms : store->now_ms))
        return SDB_END;
    if (job->lease_ms) {
        TRY(sdb__job_end(store, job, &expired));
        return SDB_END;
    }
    job->started_ms = store->now_ms;
    if (!job->attempt && job->manual_ms) {
        job->scheduled_ms = job->manual_ms;
        if (!job_recurs(&job->spec)) job->next_ms = 0;
    } else if (!job->attempt) {
        TRY(begin_occurrence(store, job));
    }
    job->manual_ms = 0;
    job->attempt++;
    /* With the clock as a floor, fences also grow when a job is deleted and created again. */
    job->fence = job->fence < store->now_ms * 1000 ? store->now_ms * 1000 : job->fence + 1;
    job->lease_ms = store->now_ms + job->spec.timeout_ms;
    return SDB_OK;
}

/* ---- jobs that send a message ------------------------------------------------------------- */

struct send_batch {
    sdb_db *db;
    const struct due_job *first;
    size_t max;
    bool defers_sync;
    struct job_counts counts;
};

static sdb_status send_to_queue(struct job_store *store, struct stored_job *job,
                                struct job_counts *counts)
{
    const sdb_slice body = {job->spec.payload, strlen(job->spec.payload)};
    struct job_outcome outcome = {.result = JOB_SUCCESS};
    uint64_t id = 0;
    const sdb_status status = sdb_mq_send(store->db, store->txn, job->spec.target, body, NULL, &id);

    if (status == SDB_OK)
        (void)snprintf(outcome.message, sizeof outcome.message, "message %" PRIu64, id);
    else if (status == SDB_NOTFOUND || status == SDB_INVALID || status == SDB_LIMIT)
        sdb__job_note_failure(&outcome, status);
    else
        return status;
    sdb__job_count(counts, job->name, &outcome);
    return sdb__job_end(store, job, &outcome);
}

static sdb_status send_to_outbox(struct job_store *store, struct stored_job *job)
{
    uint8_t body[MESSAGE_HEAD + SDB_JOB_NAME_MAX + 1];
    const size_t size = strlen(job->name);

    put_u64(body, job->instance);
    put_u64(body + 8, job->fence);
    memcpy(body + MESSAGE_HEAD, job->name, size + 1);
    TRY(sdb__outbox_send(store->db, store->txn, JOB_OUTBOX, (sdb_slice){body, MESSAGE_HEAD + size},
                         NULL, NULL));
    /* The dispatcher's lease detects crashes. This one ends an attempt whose message is gone. */
    job->lease_ms += JOB_DAY_MS;
    return sdb__job_save(store, job);
}

sdb_status sdb__job_read_message(sdb_slice body, struct job_lease *out_lease)
{
    const char *bytes = body.data;

    if (body.size <= MESSAGE_HEAD) return FAIL(SDB_CORRUPT, "the outbox message is damaged");
    *out_lease = (struct job_lease){bytes + MESSAGE_HEAD, get_u64(bytes), get_u64(bytes + 8)};
    return SDB_OK;
}

static sdb_status send_each(struct job_store *store, void *context)
{
    struct send_batch *batch = context;
    struct due_job due = *batch->first;

    batch->counts = (struct job_counts){0};
    for (size_t i = 0; i < batch->max && due.due_ms <= store->now_ms; i++) {
        struct stored_job job;
        sdb_status status = sdb__job_claim(store, &due, &job);

        if (status == SDB_OK)
            status = due.kind == SDB_JOB_HTTP ? send_to_outbox(store, &job)
                                              : send_to_queue(store, &job, &batch->counts);
        if (status != SDB_END) TRY(status);
        if (batch->counts.failures) break;
        sdb__arena_reset(&store->arena);
        due.due_ms = UINT64_MAX;
        TRY(sdb__job_find_due(store, due.kind, NULL, NULL, &due));
    }
    return SDB_OK;
}

static sdb_status try_batch(sdb_txn *txn, void *context)
{
    struct send_batch *batch = context;
    sdb_status status;

    if (batch->defers_sync) sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    status = sdb__job_transact(batch->db, txn, SDB_TXN_WRITE, send_each, batch);
    batch->max = 1; /* if it has to be repeated, another job of the batch may be the cause */
    return status;
}

sdb_status sdb__job_send(sdb_db *db, const struct due_job *due, bool defers_sync,
                         struct job_counts *out_counts)
{
    struct send_batch batch = {db, due, SEND_BATCH, defers_sync, {0}};
    sdb_status status = sdb_txn_run(db, SDB_TXN_WRITE, try_batch, &batch, job_conflict_ms(db));

    if (status != SDB_OK)
        status = sdb_txn_run(db, SDB_TXN_WRITE, try_batch, &batch, job_conflict_ms(db));
    if (status == SDB_OK) *out_counts = batch.counts;
    return status;
}
