/* SPDX-License-Identifier: Apache-2.0 */
/*
 * scheduler_http.c: the outbox handler of HTTP jobs.
 *
 * A message stands for one attempt, and causes at most one request. If it is delivered again after
 * a crash or failover, the attempt has failed, and the job's retry gets a greater fence.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/remote/http/reply_policy.h"
#include "services/core/outbound_http.h"
#include "services/core/settings.h"
#include "services/messaging/queue/http/dispatcher.h"
#include "services/messaging/scheduler/http/scheduler_service.h"
#include "services/messaging/scheduler/store/job_spec.h"

enum { NUMBER_SIZE = 24, OWN_HEADERS = 7, CONTENT_TYPE_HEADER = 5 };

struct http_attempt {
    struct outbound_call *call;
    struct stored_job job;
    struct arena arena; /* holds its strings until the request is made */
    struct job_outcome outcome;
};

static void finish(struct outbox_delivery *delivery)
{
    const struct http_attempt *attempt = delivery->user;
    struct scheduler *scheduler = delivery->context;

    metric_add(&scheduler->attempts, 1);
    metric_add(&scheduler->failures, attempt->outcome.result != JOB_SUCCESS);
    sdb__outbox_finish(delivery, OUTBOX_DONE, 0, NULL);
}

static void on_reply(void *context, const struct outbound_reply *reply)
{
    struct outbox_delivery *delivery = context;
    struct http_attempt *attempt = delivery->user;
    struct job_outcome *outcome = &attempt->outcome;
    const int code = reply->http_status;

    attempt->call = NULL;
    if (http_reply_is_success(code)) {
        (void)snprintf(outcome->message, sizeof outcome->message, "HTTP %d", code);
    } else {
        outcome->result = http_reply_is_transient(code) ? JOB_FAILURE : JOB_FINAL_FAILURE;
        outcome->min_delay_ms = reply->retry_after_ms;
        (void)snprintf(outcome->message, sizeof outcome->message, "%s", reply->summary);
    }
    finish(delivery);
}

static const char *decimal(char text[NUMBER_SIZE], uint64_t number)
{
    (void)snprintf(text, NUMBER_SIZE, "%" PRIu64, number);
    return text;
}

/* Splits a copy of the lines, which were checked when the job was loaded. */
static sdb_status add_job_headers(const char *lines, struct arena *arena,
                                  struct http_header *headers)
{
    char *at = sdb__arena_alloc(arena, strlen(lines) + 1);

    if (!at) return SDB_NOMEM;
    memcpy(at, lines, strlen(lines) + 1);
    for (struct http_header *header = headers + OWN_HEADERS; *at; header++) {
        header->name = strsep(&at, ":");
        at += strspn(at, " ");
        header->value = strsep(&at, "\n");
        if (!ascii_casecmp(header->name, "content-type")) headers[CONTENT_TYPE_HEADER].value = "";
    }
    return SDB_OK;
}

static sdb_status send_request(struct outbox_delivery *delivery, const struct stored_job *job,
                               struct arena *arena)
{
    struct http_attempt *attempt = delivery->user;
    const sdb_job *spec = &job->spec;
    char key[JOB_IDEMPOTENCY_KEY_SIZE], numbers[3][NUMBER_SIZE];
    struct http_header headers[OWN_HEADERS + JOB_HEADERS_MAX] = {
        {"Idempotency-Key", key},
        {"Sdb-Job", job->name},
        {"Sdb-Job-Scheduled", decimal(numbers[0], job->scheduled_ms)},
        {"Sdb-Job-Attempt", decimal(numbers[1], job->attempt)},
        {"Sdb-Job-Fence", decimal(numbers[2], job->fence)},
        [CONTENT_TYPE_HEADER] = {"Content-Type", spec->content_type},
        {"Authorization", spec->authorization}};
    struct outbound_request request = {spec->method, spec->target, headers, 0,
                                       {spec->payload, strlen(spec->payload)}, spec->timeout_ms,
                                       on_reply, delivery, 0};

    sdb__job_idempotency_key(job, key);
    if (*spec->headers) TRY(add_job_headers(spec->headers, arena, headers));
    for (size_t i = 0; i < sizeof headers / sizeof *headers && headers[i].name; i++)
        if (i >= OWN_HEADERS || *headers[i].value) headers[request.header_count++] = headers[i];
    return sdb__outbound_http(delivery->server, delivery->outbound, &request, &attempt->call);
}

static sdb_status load_http_job(struct job_store *store, void *context)
{
    const struct outbox_delivery *delivery = context;
    struct http_attempt *attempt = delivery->user;

    TRY(sdb__job_read_message(delivery->message->body, &attempt->outcome.lease));
    TRY(sdb__job_load_leased(store, &attempt->outcome.lease, &attempt->job));
    if (delivery->message->attempts > 1)
        return FAIL(SDB_CANCELLED, "interrupted by a restart or failover; the outcome is unknown");
    attempt->outcome.started_ms = store->now_ms;
    job_keep_strings(store, &attempt->arena);
    return SDB_OK;
}

static sdb_status read_http_job(struct outbox_delivery *delivery)
{
    return sdb__job_transact(delivery->server->db, NULL, SDB_TXN_READ, load_http_job, delivery);
}

static void send_http_job(struct outbox_delivery *delivery, sdb_status status)
{
    struct http_attempt *attempt = delivery->user;

    if (status == SDB_OK) status = send_request(delivery, &attempt->job, &attempt->arena);
    sdb__arena_done(&attempt->arena);
    if (status == SDB_NOMEM) {
        sdb__outbox_finish(delivery, OUTBOX_DEFER, SDB_MQ_BACKOFF, "out of memory");
    } else if (status == SDB_NOTFOUND) { /* the job was deleted or replaced */
        sdb__outbox_finish(delivery, OUTBOX_DONE, 0, NULL);
    } else if (status != SDB_OK) {
        sdb__job_note_failure(&attempt->outcome, status);
        finish(delivery);
    }
}

static void start_attempt(struct outbox_delivery *delivery)
{
    struct http_attempt *attempt = sdb__mem_zalloc(delivery->server->allocator, 1, sizeof *attempt);

    delivery->user = attempt;
    if (!attempt) {
        sdb__outbox_finish(delivery, OUTBOX_DEFER, SDB_MQ_BACKOFF, "out of memory");
        return;
    }
    attempt->arena.allocator = delivery->server->allocator;
    sdb__outbox_read(delivery, read_http_job, send_http_job);
}

static sdb_status record_attempt(struct outbox_delivery *delivery, sdb_txn *txn)
{
    struct http_attempt *attempt = delivery->user;
    sdb_status status;

    if (delivery->outcome != OUTBOX_DONE) return SDB_OK;
    status = sdb__job_transact(delivery->server->db, txn, SDB_TXN_WRITE, sdb__job_record,
                               &attempt->outcome);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static void release_attempt(struct outbox_delivery *delivery)
{
    struct http_attempt *attempt = delivery->user;

    if (!attempt) return;
    sdb__arena_done(&attempt->arena);
    sdb__outbound_http_cancel(attempt->call);
    sdb__mem_free(delivery->server->allocator, attempt);
}

sdb_status sdb__scheduler_register_http(struct scheduler *scheduler)
{
    const struct outbox_handler handler = {
        JOB_OUTBOX, SDB_MQ_ATTEMPTS_MAX, .context = scheduler,
        .max_running = (size_t)sdb__setting_number(scheduler->server, "jobs.max_calls"),
        .start = start_attempt, .record = record_attempt, .release = release_attempt};

    return sdb__outbox_register(scheduler->server, &handler);
}
