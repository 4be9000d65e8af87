/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_session.c: moves sessions between the loop, the workers and the queue of the write lock.
 *
 * A session with a call is with a worker, waits for the lock, or waits for a sync. One without a
 * call is idle or is ending. No wait occupies a worker, and connections close only on workers.
 */
#include "services/protocols/hrana/hrana_session.h"

#include <assert.h>
#include <openssl/crypto.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "services/core/settings.h"
#include "services/protocols/hrana/hrana_encode.h"

#define IDLE_WRITER_POLL_NS (100 * NET_MS)

/* ---- the write lock ----------------------------------------------------------------------- */

static bool claim_write_lock(struct hrana_session *session)
{
    struct hrana_session *none = NULL;

    return atomic_compare_exchange_strong(&session->service->writer, &none, session);
}

bool sdb__hrana_lock_try(struct hrana_session *session)
{
    const struct hrana_service *service = session->service;

    return service->writer == session || (!service->lock_queue_length && claim_write_lock(session));
}

/* A waiter joins the queue before it tests `writer`, so one of the two sides sees the other. */
void sdb__hrana_lock_release(struct hrana_session *session)
{
    struct hrana_service *service = session->service;

    if (service->writer != session) return;
    service->writer = NULL;
    if (service->lock_queue_length) sdb__loop_post(service->server->loop, &service->grant_task);
}

static void leave_lock_queue(struct hrana_session *session)
{
    struct hrana_service *service = session->service;

    link_remove(&session->lock_link);
    service->lock_queue_length--;
    sdb__timer_stop(service->server->loop, &session->timer);
    sdb__job_continue(service->server, &session->job);
}

static void grant_write_lock(void *context)
{
    struct hrana_service *service = context;
    struct hrana_session *first;

    if (link_is_alone(&service->lock_queue)) return;
    first = CONTAINER_OF(service->lock_queue.next, struct hrana_session, lock_link);
    if (claim_write_lock(first)) leave_lock_queue(first);
}

static void join_lock_queue(struct hrana_session *session)
{
    struct hrana_service *service = session->service;
    const uint64_t now_ns = sdb__clock_now_ns(), deadline_ns = session->program.deadline_ns;

    link_append(&service->lock_queue, &session->lock_link);
    service->lock_queue_length++;
    sdb__timer_start(service->server->loop, &session->timer,
                     deadline_ns > now_ns ? deadline_ns - now_ns : 0);
    if (session->interruption) leave_lock_queue(session);
    grant_write_lock(service);
}

void sdb__hrana_sessions_init(struct hrana_service *service)
{
    link_init(&service->sessions);
    link_init(&service->lock_queue);
    service->grant_task = (struct net_task){.run = grant_write_lock, .context = service};
}

/* ---- on a worker -------------------------------------------------------------------------- */

static void clear_program(struct hrana_program *program)
{
    sdb__arena_done(&program->body.arena);
    writer_done(&program->step_errors);
    program->request = program->body.request_count = 0;
}

void sdb__hrana_session_close(struct hrana_session *session)
{
    sdb__hrana_statement_free(session);
    /* Without this rollback, the pool would close the connection. */
    if (hrana_in_transaction(session)) ASIDE(sdb__sql_run(session->connection, "ROLLBACK"));
    if (session->connection) sdb__sql_give_to(session->service->pool, session->connection);
    session->connection = NULL;
    sdb__hrana_lock_release(session);
    sdb__hrana_stored_clear(&session->stored);
    session->is_closed = true;
}

static void close_session_job(void *session)
{
    sdb__hrana_session_close(session);
}

static void run_session_job(void *context)
{
    struct hrana_session *session = context;

    if (session->call->kind != HRANA_CALL_FETCH) sdb__hrana_statement_free(session);
    sdb__hrana_program_run(session);
    if (hrana_program_is_done(&session->program)) clear_program(&session->program);
    if (!session->connection || session->statement.stmt || hrana_in_transaction(session)) return;
    assert(session->service->writer != session);
    session->has_lost_state |= sdb__sql_session_suspend(session->service->pool, session->connection,
                                                        &session->state) != SDB_OK;
    session->connection = NULL;
}

/* ---- endings ------------------------------------------------------------------------------ */

static void set_has_cursor(struct hrana_session *session, bool has_cursor)
{
    session->service->cursor_count -= session->has_cursor;
    session->service->cursor_count += has_cursor;
    session->has_cursor = has_cursor;
}

static void free_hrana_session(void *context)
{
    struct hrana_session *session = context;
    struct hrana_service *service = session->service;

    assert(!session->call && !session->connection && service->writer != session);
    set_has_cursor(session, false);
    clear_program(&session->program);
    sdb__hrana_stored_clear(&session->stored);
    link_remove(&session->link);
    metric_add(&service->session_count, -1);
    sdb__mem_free(service->server->allocator, session);
}

static void end_session(struct hrana_session *session)
{
    session->is_ending = true;
    sdb__timer_stop(session->service->server->loop, &session->timer);
    session->job =
        (struct job){.run = close_session_job, .done = free_hrana_session, .context = session};
    sdb__job_continue(session->service->server, &session->job);
}

void sdb__hrana_session_interrupt(struct hrana_session *session, enum hrana_interruption reason)
{
    if (session->is_ending) return;
    session->interruption = (int)reason;
    if (!session->call) end_session(session);
    else if (!link_is_alone(&session->lock_link)) leave_lock_queue(session);
}

static void on_session_timer(void *context)
{
    struct hrana_session *session = context;
    struct hrana_service *service = session->service;

    if (session->call) {
        leave_lock_queue(session);
    } else if (service->writer == session && !service->lock_queue_length &&
               sdb__clock_now_ns() - session->idle_since_ns < service->idle_timeout_ns) {
        sdb__timer_start(service->server->loop, &session->timer, IDLE_WRITER_POLL_NS);
    } else {
        metric_add(&service->expired_count, 1);
        end_session(session);
    }
}

static void become_idle(struct hrana_session *session)
{
    const struct hrana_service *service = session->service;
    uint64_t timeout_ns = service->idle_timeout_ns;

    if (service->writer == session && service->transaction_timeout_ns < timeout_ns)
        timeout_ns = service->transaction_timeout_ns;
    session->idle_since_ns = sdb__clock_now_ns();
    sdb__timer_start(service->server->loop, &session->timer, timeout_ns);
}

/* ---- calls -------------------------------------------------------------------------------- */

static sdb_status outcome_of_call(const struct hrana_session *session, sdb_status sync_status)
{
    const struct hrana_call *call = session->call;

    if (sync_status != SDB_OK) return sdb__status_add(SDB_IN_DOUBT, "the outcome is unknown");
    if (call->out.failed || session->has_lost_state)
        return FAIL(session->may_have_committed ? SDB_IN_DOUBT : SDB_NOMEM, "out of memory");
    /* A call that began without a session and has changed nothing can start again anywhere. */
    if (session->was_deposed && !session->may_have_committed && !call->baton.has_session)
        return FAIL(SDB_READONLY, "not committed: the leader has changed");
    return SDB_OK;
}

/* Ends a cursor with an error entry if too many are open. */
static void limit_cursors(struct hrana_session *session)
{
    const struct hrana_service *service = session->service;
    struct text_writer *out = &session->call->out;

    set_has_cursor(session, !hrana_program_is_done(&session->program));
    if (!session->has_cursor ||
        service->cursor_count <= sdb__setting_number(service->server, "max_streams"))
        return;
    write_text(out, "{\"type\":\"error\",\"error\":");
    sdb__hrana_write_error(out, "SQLITE_BUSY", "too many cursors are open (max_streams)");
    write_text(out, "}\n");
    set_has_cursor(session, false);
    session->interruption = HRANA_ABANDONED;
}

static void finish_session_call(void *context, sdb_status sync_status)
{
    struct hrana_session *session = context;
    struct hrana_call *call = session->call;
    const bool is_needed = session->connection || session->stored.count ||
                           !hrana_program_is_done(&session->program) ||
                           call->kind == HRANA_CALL_FETCH;
    sdb_status status;

    limit_cursors(session);
    status = outcome_of_call(session, sync_status);
    if (status == SDB_OK) {
        call->baton = (struct hrana_baton){is_needed, session->ticket, session->state};
        call->is_closed = session->is_closed;
        call->has_more = session->has_cursor;
    }
    sdb__hrana_call_finish(call, status);
    session->call = NULL;
    if (!is_needed) free_hrana_session(session);
    else if (status != SDB_OK || session->interruption) end_session(session);
    else become_idle(session);
}

static void after_session_job(void *context)
{
    struct hrana_session *session = context;
    sdb_server *server = session->service->server;

    if (session->awaits_lock) {
        join_lock_queue(session);
    } else if (session->may_have_committed && server->syncs_commits) {
        session->sync = (struct durable_wait){.done = finish_session_call, .context = session};
        sdb__durable_wait(server, &session->sync);
    } else {
        finish_session_call(session, SDB_OK);
    }
}

static struct hrana_session *find_session(struct hrana_service *service,
                                          struct credential credential,
                                          const struct hrana_ticket *ticket)
{
    HRANA_EACH(hrana_session, session, &service->sessions)
        if (!session->is_ending && session->credential.token_id == credential.token_id &&
            CRYPTO_memcmp(&session->ticket, ticket, sizeof *ticket) == 0)
            return session;
    return NULL;
}

void sdb__hrana_session_abandon(struct hrana_service *service, struct credential credential,
                                const struct hrana_ticket *ticket)
{
    struct hrana_session *session = find_session(service, credential, ticket);

    if (session) sdb__hrana_session_interrupt(session, HRANA_ABANDONED);
}

static void attach_call(struct hrana_session *session, struct hrana_call *call)
{
    const sdb_server *server = session->service->server;
    struct hrana_program *program = &session->program;

    sdb__timer_stop(server->loop, &session->timer);
    session->call = call;
    session->ticket = call->ticket;
    session->may_have_committed = false;
    if (call->kind == HRANA_CALL_FETCH) { /* waiting for the client does not count */
        program->deadline_ns += sdb__clock_now_ns() - session->idle_since_ns;
        return;
    }
    clear_program(program);
    *program = (struct hrana_program){.body = call->body,
                                      .step_errors.allocator = server->allocator,
                                      .timeout_ms = sdb__setting_number(server, "query_timeout"),
                                      .max_result = sdb__setting_number(server, "max_result")};
    program->deadline_ns = sdb__clock_now_ns() + program->timeout_ms * NET_MS;
    call->body = (struct hrana_body){.arena.allocator = server->allocator};
}

static sdb_status run_in_new_session(struct hrana_call *call)
{
    struct hrana_service *service = call->service;
    struct hrana_session *session;
    sdb_status status;

    if ((size_t)service->session_count.value >= service->max_sessions)
        return FAIL(SDB_BUSY, "the server is busy: %zu streams are in use (libsql.max_streams)",
                    service->max_sessions);
    session = sdb__mem_alloc(service->server->allocator, sizeof *session);
    if (!session) return SDB_NOMEM;
    *session = (struct hrana_session){
        .service = service,
        .credential = call->credential,
        .timer = {.run = on_session_timer, .context = session},
        .job = {.run = run_session_job, .done = after_session_job, .context = session},
        .state = call->baton.state,
        .stored.service = service};
    link_init(&session->lock_link);
    link_append(&service->sessions, &session->link);
    metric_add(&service->session_count, 1);
    attach_call(session, call);
    status = sdb__job_submit(service->server, &session->job);
    if (status == SDB_OK) return SDB_OK;
    session->call = NULL;
    free_hrana_session(session);
    return status;
}

sdb_status sdb__hrana_session_run(struct hrana_call *call)
{
    struct hrana_session *session;

    if (!call->baton.has_session) return run_in_new_session(call);
    session = find_session(call->service, call->credential, &call->baton.ticket);
    if (!session)
        return FAIL(SDB_NOTFOUND, "the stream has expired, so this request has not run: the stream "
                    "was idle for too long, the server or its leader has changed, or the baton was "
                    "used before. An expired stream's open transaction is rolled back");
    if (session->call) return FAIL(SDB_INVALID, "the stream's cursor is still running");
    attach_call(session, call);
    /* A full queue must not keep a transaction from ending. */
    sdb__job_continue(call->service->server, &session->job);
    return SDB_OK;
}
