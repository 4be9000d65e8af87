/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api_job.c: moves a request between the event loop and the workers until its reply is complete.
 *
 * At any time a job is with a worker, waits for the client to read, or waits for a sync. While it
 * is with a worker, the loop touches only `interruption`. Its statements, cursors and connection
 * are always released by a last step on a worker, even if the client is gone.
 */
#include "services/core/api_job.h"

#include <inttypes.h>
#include <stdio.h>
#include <sdb/prepared.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/retry_policy.h"
#include "services/core/jobs.h"
#include "services/core/request_write.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"

/* A client that has only closed its sending side still gets the reply to a short request. */
#define HANGUP_GRACE_NS (250 * NET_MS)

/* In increasing order of precedence. */
enum interruption {
    NOT_INTERRUPTED, HUNG_UP, REVOKED, TOO_MANY_STREAMS, OUT_OF_MEMORY, DISCONNECTED
};

struct running_job {
    struct api_job job; /* first, so that the public part leads here */
    struct api_request *request;
    const struct api_job_type *type;
    struct text_writer failure_warnings; /* the member "warnings" of an error object */
    struct job task;
    struct running_statement statement;
    struct durable_wait wait;
    struct expiry_hold hold; /* until its first step */
    atomic_int interruption;
    bool waits_for_client;
    bool needs_leader; /* a write was refused, because this server does not lead */
    uint64_t step_start_ns, earlier_steps_ns;
    sdb_status status; /* of the last step */
    char message[512];
    max_align_t data[];
};

void sdb__api_jobs_init(sdb_server *server)
{
    struct query_limits *queries = &server->parts->queries;

    queries->max_streams = sdb__setting_number(server, "max_streams");
    sdb__metric_register(server, &queries->retries, METRIC_COUNTER, "sdb_request_retries_total",
                         "Transactions that were run again after a conflict.");
    sdb__metric_register(server, &queries->cancelled, METRIC_COUNTER,
                         "sdb_requests_cancelled_total",
                         "Requests that timed out, or whose client left.");
}

/* ---- on a worker -------------------------------------------------------------------------- */

sdb_status sdb__api_job_check(struct api_job *job)
{
    const struct running_job *running = (const struct running_job *)job;
    const int interruption = atomic_load_explicit(&running->interruption, memory_order_relaxed);
    const uint64_t step_ns = sdb__clock_now_ns() - running->step_start_ns;

    if (sdb__jobs_cancelled(job->server)) return FAIL(SDB_CANCELLED, "the server is shutting down");
    if (interruption == DISCONNECTED || (interruption == HUNG_UP && step_ns > HANGUP_GRACE_NS))
        return FAIL(SDB_CANCELLED, "the client has closed the connection");
    if (interruption == REVOKED) return FAIL(SDB_DENIED, "the token was revoked");
    if (interruption == OUT_OF_MEMORY) return FAIL(SDB_NOMEM, "out of memory");
    if (interruption == TOO_MANY_STREAMS)
        return FAIL(SDB_BUSY, "the server is busy: it already streams %zu replies (max_streams)",
                    job->server->parts->queries.max_streams);
    if (running->earlier_steps_ns + step_ns > job->timeout_ms * NET_MS)
        return FAIL(SDB_TIMEOUT, "the request exceeded its time limit of %" PRIu64 " ms",
                    job->timeout_ms);
    return sdb__statement_check(job->statement);
}

sdb_status sdb__api_job_check_size(struct api_job *job, size_t size)
{
    const size_t max_result = job->server->parts->queries.max_result;

    if (job->out.failed) return SDB_NOMEM;
    if (size <= max_result) return SDB_OK;
    job->http_status = 413;
    return FAIL(SDB_LIMIT, "a row, a value, or the whole reply to a batch or a write is larger "
                "than %zu bytes (max_result)", max_result);
}

static int is_interrupted(void *job)
{
    return sdb__api_job_check(job) != SDB_OK;
}

sdb_status sdb__api_job_require_leader(struct api_job *job)
{
    if (sdb__server_is_leader(job->server)) return SDB_OK;
    ((struct running_job *)job)->needs_leader = true;
    return sdb__server_refuse_write(job->server);
}

struct attempt {
    struct write_attempt write;
    struct api_job *job;
    sdb_status (*fn)(struct api_job *job);
    bool is_serializable;
    unsigned count;
    struct contention contention;
};

static sdb_status call_step(void *context)
{
    struct attempt *attempt = context;
    struct api_job *job = attempt->job;

    TRY(attempt->fn(job));
    if (job->connection && job->prepare_id)
        TRY(sdb__sql_end_with_prepare(job->connection, job->prepare_id));
    attempt->write.is_prepared = job->connection ? *job->connection->prepare != '\0'
                                                 : job->prepare_id != NULL;
    return SDB_OK;
}

static sdb_status begin_transaction(struct api_job *job, bool is_serializable)
{
    if (!job->connection)
        return sdb_txn_begin(job->server->db,
                             SDB_TXN_WRITE | (is_serializable ? SDB_TXN_SERIALIZABLE : 0U),
                             &job->txn);
    TRY(sdb__sql_begin(job->connection, is_serializable));
    job->txn = sdb_sql_txn(job->connection->sql);
    return SDB_OK;
}

static sdb_status end_transaction(struct api_job *job, sdb_status status)
{
    sdb_txn *txn = job->txn;

    job->txn = NULL;
    if (job->connection) return sdb__sql_end(job->connection, status);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    TRY(job->prepare_id ? sdb_txn_prepare(txn, job->prepare_id) : sdb_txn_commit(txn));
    job->has_committed = true;
    return SDB_OK;
}

static sdb_status run_transaction(struct attempt *attempt)
{
    struct api_job *job = attempt->job;
    sdb_status status, outcome;

    if (attempt->count++) metric_add(&job->server->parts->queries.retries, 1);
    job->error_members[0] = '\0';
    if (job->connection && attempt->count > 1) sdb__warnings_clear(&job->connection->warnings);
    TRY(begin_transaction(job, attempt->is_serializable));
    status = sdb__api_attempt(&attempt->write, job->txn);
    if (status == SDB_OK) status = sdb__api_job_check(job);
    outcome = end_transaction(job, status);
    job->is_replayed = outcome == SDB_OK && attempt->write.is_replayed;
    if (status == SDB_OK && outcome == SDB_READONLY)
        ((struct running_job *)job)->needs_leader = true;
    return outcome;
}

static sdb_status try_transaction(struct attempt *attempt)
{
    const struct priority_watch outer =
        sdb__priority_watch((struct priority_watch){api_job_poll, attempt->job});
    sdb_status status;

    sdb__attempt_begin(&attempt->contention, sdb_clock_ns());
    status = run_transaction(attempt);
    sdb__attempt_end(&attempt->contention, status);
    (void)sdb__priority_watch(outer);
    return status;
}

static bool ends_pause(void *job)
{
    return is_interrupted(job);
}

sdb_status sdb__api_job_transaction(struct api_job *job, bool is_serializable,
                                    sdb_status (*fn)(struct api_job *job))
{
    struct attempt attempt = {.write = {.request = job->request, .out = &job->out,
                                        .http_status = &job->http_status, .run = call_step},
                              .job = job, .fn = fn, .is_serializable = is_serializable};
    const struct retry_limits limits = {.timeout_ms = job->timeout_ms};
    const uint64_t begun_ns = sdb__clock_now_ns();
    sdb_status status;

    attempt.write.context = &attempt;
    TRY(sdb__idempotency_prepare(job->request));
    while ((status = try_transaction(&attempt)) == SDB_CONFLICT) {
        const uint64_t elapsed_ns = sdb__clock_now_ns() - begun_ns;
        const struct retry_decision next =
            sdb__retry_decide(&limits, &attempt.contention, elapsed_ns);

        /* An attempt at the time limit could only time out, which would hide the conflict. */
        if (next.action == RETRY_GIVE_UP || elapsed_ns + next.pause_ns >= job->timeout_ms * NET_MS)
            break;
        if (!sdb__clock_sleep_unless(next.pause_ns, ends_pause, job))
            return sdb__status_add(SDB_CANCELLED, "cancelled while waiting to retry");
    }
    return status;
}

/* Replaces the engine's message where the server knows the cause better. */
static sdb_status explain_failure(struct api_job *job, sdb_status status)
{
    const struct sql_connection *connection = job->connection;

    /* Clients retry after a 503, which would undo the cancellation. */
    if (status == SDB_CANCELLED && job->statement->is_cancelled) job->http_status = 400;
    if (status == SDB_CANCELLED) TRY(sdb__api_job_check(job));
    if (status == SDB_NOMEM) return FAIL(status, "out of memory");
    if (connection && connection->denial && (status == SDB_DENIED || status == SDB_CONSTRAINT))
        return FAIL(SDB_DENIED, "%s", connection->denial);
    if (connection && connection->needs_transaction)
        return FAIL(SDB_INVALID, "a query whose result is streamed cannot write");
    if (status == SDB_READONLY && job->request->credential.role < SDB_ROLE_WRITE)
        return FAIL(SDB_DENIED, "the token has the read role, which cannot write");
    return status;
}

/* A repeated request may fail before its transaction begins, as CREATE TABLE does. */
static bool replay_instead(struct api_job *job)
{
    struct write_attempt attempt = {.request = job->request, .out = &job->out,
                                    .http_status = &job->http_status};

    if (job->is_streaming || job->out.failed) return false;
    job->is_replayed = sdb__idempotency_replay(&attempt, NULL) == SDB_OK && attempt.is_replayed;
    return job->is_replayed;
}

static void resume(void *context);

static void list_job_as_statement(struct running_job *running)
{
    const struct api_request *request = running->request;
    /* The path of a public route may hold a secret. */
    const char *path =
        request->route->flags & ROUTE_PUBLIC ? request->route->path : request->http->path;
    struct running_statement *statement = &running->statement;

    statement->service = request->entry->owner->service->name;
    statement->token_id = request->credential.token_id;
    statement->peer = &request->http->peer;
    statement->wake = resume;
    statement->context = running;
    sdb__statement_begin(request->server, statement, (sdb_slice){path, strlen(path)});
}

static sdb_status take_step(struct running_job *running)
{
    struct api_job *job = &running->job;
    sdb_status status;

    TRY(sdb__api_job_check(job));
    if (running->type->uses_sql && !job->connection) {
        TRY(sdb__sql_take(job->server, job->request->credential.role, &job->connection));
        TRY(sdb__sql_restrict(job->server, job->connection, job->request->credential));
        sdb_sql_on_progress(job->connection->sql, is_interrupted, job);
    }
    status = running->type->step(job);
    return job->out.failed && (status == SDB_OK || status == SDB_END) ? SDB_NOMEM : status;
}

static void run_step(void *context)
{
    struct running_job *running = context;
    struct api_job *job = &running->job;

    sdb__expiry_wait_end(&job->server->db->expiry, &running->hold);
    if (job->is_streaming) running->step_start_ns = sdb__clock_now_ns();
    if (!running->statement.server) list_job_as_statement(running);
    running->status = take_step(running);
    if (running->status == SDB_OK) {
        running->earlier_steps_ns += sdb__clock_now_ns() - running->step_start_ns;
        return;
    }
    if (running->status != SDB_END) {
        running->status = explain_failure(job, running->status);
        (void)snprintf(running->message, sizeof running->message, "%s", sdb_errmsg());
        if (replay_instead(job)) running->status = SDB_END;
    }
    if (running->type->release) running->type->release(job);
    sdb__statement_end(&running->statement, running->status);
    job->has_committed |= job->is_replayed; /* the first request may still wait for its sync */
    if (!job->connection) return;
    job->has_committed |= job->connection->has_committed;
    running->failure_warnings.allocator = job->server->allocator;
    if (running->status != SDB_END)
        sdb__sql_write_warnings(&running->failure_warnings, &job->connection->warnings);
    sdb__sql_give(job->server, job->connection);
    job->connection = NULL;
}

/* ---- on the loop -------------------------------------------------------------------------- */

static void free_job(struct running_job *running)
{
    struct api_job *job = &running->job;

    if (job->is_streaming) job->server->parts->queries.streams--;
    writer_done(&job->out);
    writer_done(&running->failure_warnings);
    sdb__arena_done(&job->arena);
    sdb__mem_free(job->server->allocator, running);
}

static int success_status(const struct running_job *running)
{
    const int usual = running->request->route->status ? running->request->route->status : 200;

    return running->job.http_status ? running->job.http_status : usual;
}

static bool add_content_encoding(const struct running_job *running)
{
    const char *encoding = running->job.content_encoding;

    return !encoding ||
           sdb__http_add_header(running->request->http, "Content-Encoding", encoding) == SDB_OK;
}

static void reply_with_success(struct running_job *running)
{
    struct api_job *job = &running->job;
    struct http_request *http = running->request->http;

    if (job->is_replayed) sdb__api_mark_replayed(running->request);
    if (!job->is_streaming && !add_content_encoding(running)) {
        sdb__api_fail(running->request, SDB_NOMEM);
        return;
    }
    if (!job->is_streaming) {
        sdb__http_reply(http, success_status(running), job->request->route->reply.type,
                        job->out.buffer.data, job->out.buffer.size);
        return;
    }
    (void)sdb__http_write(http, job->out.buffer.data, job->out.buffer.size);
    sdb__http_end(http);
}

static void reply_with_error(struct running_job *running)
{
    struct api_job *job = &running->job;
    struct http_request *http = running->request->http;
    const int status = job->http_status >= 400 ? job->http_status
                                               : sdb__api_http_status(running->status);

    if (running->status == SDB_CANCELLED || running->status == SDB_TIMEOUT)
        metric_add(&job->server->parts->queries.cancelled, 1);
    if (status == 500 || status == 507)
        SERVER_LOG(job->server, LEVEL_ERROR, "a request failed", LOG_TEXT("path", http->path),
                   LOG_TEXT("error", running->message));
    writer_done(&job->out); /* it may end inside an item */
    write_text(&job->out, job->is_streaming ? "\n]," : "{");
    sdb__api_write_error(&job->out, running->status, running->message);
    if (!job->is_streaming) sdb__api_write_outcome(&job->out, status, running->status);
    write_text(&job->out, job->error_members);
    if (running->failure_warnings.buffer.size && !running->failure_warnings.failed)
        sdb__write_bytes(&job->out, running->failure_warnings.buffer.data,
                         running->failure_warnings.buffer.size);
    write_text(&job->out, job->is_streaming ? "}\n" : "}");
    if (!job->is_streaming) {
        sdb__api_reply(running->request, status, &job->out);
    } else if (job->out.failed || job->length != HTTP_UNKNOWN_LENGTH || job->content_encoding) {
        sdb__http_abort(http);
    } else {
        (void)sdb__http_write(http, job->out.buffer.data, job->out.buffer.size);
        sdb__http_end(http);
    }
}

static bool must_reroute(const struct running_job *running)
{
    return running->status == SDB_READONLY && !running->job.is_streaming &&
           running->job.server->parts->leadership.is_replicated &&
           (running->needs_leader || sdb__api_lost_leader(running->request));
}

static void reply_to_job(struct running_job *running)
{
    running->request->revoked = NULL;
    if (running->status == SDB_END)
        reply_with_success(running);
    else if (must_reroute(running))
        sdb__api_reroute(running->request);
    else
        reply_with_error(running);
    free_job(running);
}

static void finish_job(void *context, sdb_status sync_status)
{
    struct running_job *running = context;
    void (*delay_reply)(struct api_job *, struct durable_wait *) = running->job.delay_reply;

    if (sync_status != SDB_OK) {
        running->status = sync_status;
        (void)snprintf(running->message, sizeof running->message, "%s", sdb_errmsg());
    }
    running->job.delay_reply = NULL;
    running->wait = (struct durable_wait){.done = finish_job, .context = running};
    if (running->status == SDB_END && delay_reply) delay_reply(&running->job, &running->wait);
    else reply_to_job(running);
}

static void resume(void *context)
{
    struct running_job *running = context;

    if (!running->waits_for_client) return;
    running->waits_for_client = false;
    sdb__statement_pause(&running->statement, false);
    sdb__job_continue(running->job.server, &running->task);
}

static void interrupt(struct running_job *running, enum interruption reason)
{
    if ((int)reason > atomic_load(&running->interruption))
        atomic_store(&running->interruption, (int)reason);
    if (reason != HUNG_UP) resume(running);
}

static void on_http_event(struct http_request *http, enum http_event event)
{
    struct running_job *running = ((struct api_request *)http->user)->user;

    if (event == HTTP_WRITABLE)
        resume(running);
    else
        interrupt(running, event == HTTP_HANGUP ? HUNG_UP : DISCONNECTED);
}

static void on_revoked(struct api_request *request)
{
    interrupt(request->user, REVOKED);
}

static void send_part(struct running_job *running)
{
    struct api_job *job = &running->job;
    struct query_limits *queries = &job->server->parts->queries;
    struct http_request *http = running->request->http;
    bool has_room;

    running->waits_for_client = true;
    sdb__statement_pause(&running->statement, true);
    if (!job->is_streaming) {
        if (queries->streams >= queries->max_streams) {
            interrupt(running, TOO_MANY_STREAMS);
            return;
        }
        if (!add_content_encoding(running)) {
            interrupt(running, OUT_OF_MEMORY);
            return;
        }
        queries->streams++;
        job->is_streaming = true;
        sdb__http_begin(http, success_status(running), job->request->route->reply.type,
                        job->length);
    }
    has_room = sdb__http_write(http, job->out.buffer.data, job->out.buffer.size);
    job->out.buffer.size = 0;
    if (sdb__http_is_closed(http))
        interrupt(running, DISCONNECTED);
    else if (has_room || running->interruption > HUNG_UP || running->statement.is_cancelled)
        resume(running);
}

static void after_step(void *context)
{
    struct running_job *running = context;
    sdb_server *server = running->job.server;

    if (running->status == SDB_OK) {
        send_part(running);
    } else if (running->job.has_committed && server->syncs_commits) {
        running->wait = (struct durable_wait){.done = finish_job, .context = running};
        sdb__durable_wait(server, &running->wait);
    } else {
        finish_job(running, SDB_OK);
    }
}

static void start_api_job(struct api_request *request, bool is_urgent)
{
    const struct api_job_type *type = request->route->argument;
    sdb_server *server = request->server;
    struct running_job *running =
        sdb__mem_zalloc(server->allocator, 1, sizeof *running + type->data_size);
    sdb_status status = SDB_OK;

    if (!running) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    running->job = (struct api_job){.request = request,
                                    .server = server,
                                    .data = running->data,
                                    .statement = &running->statement,
                                    .arena.allocator = server->allocator,
                                    .out.allocator = server->allocator,
                                    .timeout_ms = server->parts->queries.timeout_ms,
                                    .length = HTTP_UNKNOWN_LENGTH};
    running->request = request;
    running->type = type;
    if (request->is_revoked) running->interruption = REVOKED; /* since its handler was called */
    running->task = (struct job){.run = run_step, .done = after_step, .context = running};
    running->step_start_ns = sdb__clock_now_ns();
    if (sdb__api_may_renew(request)) sdb__expiry_wait_begin(&server->db->expiry, &running->hold);
    if (is_urgent) sdb__job_queue(&server->parts->readers, &running->task);
    else status = sdb__job_submit(server, &running->task);
    if (status != SDB_OK) {
        sdb__expiry_release(&server->db->expiry, &running->hold);
        sdb__mem_free(server->allocator, running);
        sdb__api_fail(request, status);
        return;
    }
    request->user = running;
    request->revoked = on_revoked;
    sdb__http_watch(request->http, on_http_event);
}

void sdb__api_job_handle(struct api_request *request)
{
    start_api_job(request, false);
}

void sdb__api_job_handle_urgently(struct api_request *request)
{
    start_api_job(request, true);
}
