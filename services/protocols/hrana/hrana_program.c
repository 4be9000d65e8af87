/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_program.c: runs the requests of a call in order, on a worker, and frames their results. */
#include <sdb/connection.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "services/protocols/hrana/hrana_encode.h"
#include "services/protocols/hrana/hrana_session.h"

static void write_failure(struct hrana_program *program, struct text_writer *out, sdb_status status)
{
    const char *code = program->error_code ? program->error_code : sdb__hrana_error_code(status);

    sdb__hrana_write_error(out, code, sdb__hrana_error_message(status));
    program->error_code = NULL;
}

static sdb_status find_step_sql(struct hrana_session *session, const struct hrana_step *step,
                                sdb_slice *out_sql)
{
    *out_sql = step->sql.data ? step->sql : sdb__hrana_stored_find(&session->stored, step->sql_id);
    if (out_sql->data) return SDB_OK;
    return FAIL(SDB_INVALID, "no SQL is stored under sql_id %d", step->sql_id);
}

static sdb_status run_single_step(struct hrana_session *session, const struct hrana_step *step)
{
    struct buffer *output = &session->call->out.buffer;
    const size_t start = output->size;
    sdb_slice sql = {"", 0};
    sdb_status status;

    TRY(find_step_sql(session, step, &sql));
    status = sdb__hrana_statement_run(session, step, sql);
    if (status < SDB_OK || session->awaits_lock) output->size = start;
    return status;
}

static sdb_status run_sequence(struct hrana_session *session, const struct hrana_step *step)
{
    struct hrana_program *program = &session->program;
    sdb_slice sql = {"", 0};

    TRY(find_step_sql(session, step, &sql));
    for (;;) {
        const sdb_slice rest = sdb__hrana_skip_separators(
            (sdb_slice){(const char *)sql.data + program->offset, sql.size - program->offset});

        if (!rest.size) return SDB_OK;
        TRY(sdb__hrana_statement_run(session, step, rest));
        program->offset = sql.size - rest.size + session->statement.size;
    }
}

/* ---- batches ------------------------------------------------------------------------------ */

static bool condition_holds(const struct hrana_session *session, const struct hrana_step *steps,
                            const struct hrana_condition *condition)
{
    const bool is_or = condition->type == HRANA_IF_OR;

    switch (condition->type) {
    case HRANA_IF_OK: return steps[condition->step].outcome == HRANA_SUCCEEDED;
    case HRANA_IF_ERROR: return steps[condition->step].outcome == HRANA_FAILED;
    case HRANA_IF_AUTOCOMMIT: return !hrana_in_transaction(session);
    case HRANA_IF_NOT: return !condition_holds(session, steps, condition->first_operand);
    default:
        for (condition = condition->first_operand; condition; condition = condition->next)
            if (condition_holds(session, steps, condition) == is_or) return is_or;
        return !is_or;
    }
}

static sdb_status run_conditional_step(struct hrana_session *session, struct hrana_step *steps)
{
    struct hrana_step *step = &steps[session->program.step];
    sdb_status status;

    if (step->condition && !condition_holds(session, steps, step->condition)) return SDB_OK;
    status = run_single_step(session, step);
    if (status != SDB_END) step->outcome = status == SDB_OK ? HRANA_SUCCEEDED : HRANA_FAILED;
    return status;
}

static void begin_hrana_batch(struct hrana_session *session)
{
    const struct sql_connection *connection = session->connection;
    struct text_writer *out = &session->call->out;
    /* A rollback resets PRAGMA defer_foreign_keys, so a second attempt would run without it. */
    const bool may_defer = connection ? connection->must_close : session->state.defers_foreign_keys;

    write_text(out, ",\"result\":{\"step_results\":[");
    session->program.has_begun_batch = true;
    session->program.retry = (struct hrana_retry){
        .is_possible = !hrana_in_transaction(session) && !may_defer,
        .output_size = out->buffer.size,
        .last_rowid = connection ? sdb_sql_last_rowid(connection->sql) : session->state.last_rowid};
}

/*
 * Call it after each step. Returns true if the batch starts again, because a writer that does not
 * take the lock has made its commit fail. The client has seen none of its results.
 */
static bool rewind_after_conflict(struct hrana_session *session, struct hrana_step *steps,
                                  sdb_status status)
{
    struct hrana_program *program = &session->program;
    struct hrana_retry *retry = &program->retry;

    if (!retry->is_possible || hrana_in_transaction(session)) return false;
    sdb__attempt_end(&retry->contention, status);
    retry->is_possible = status == SDB_CONFLICT && program->step > 0 &&
                         retry_at_once(&retry->contention);
    if (!retry->is_possible) return false;
    for (size_t i = 0; i <= program->step; i++) steps[i].outcome = HRANA_SKIPPED;
    program->step = 0;
    writer_reset(&program->step_errors);
    session->call->out.buffer.size = retry->output_size;
    sdb_sql_set_last_rowid(session->connection->sql, retry->last_rowid);
    return true;
}

/* The first step begins the transaction. Later ones may run on other threads. */
static sdb_status run_batch_step(struct hrana_session *session, struct hrana_step *steps)
{
    struct hrana_program *program = &session->program;
    sdb_status status;

    if (program->step == 0) sdb__attempt_begin(&program->retry.contention, sdb__clock_now_ns());
    status = run_conditional_step(session, steps);
    sdb__attempt_end(&program->retry.contention, SDB_OK);
    return status;
}

static sdb_status run_hrana_batch(struct hrana_session *session, const struct hrana_request *batch)
{
    struct hrana_program *program = &session->program;
    struct text_writer *out = &session->call->out, *errors = &program->step_errors;

    if (!program->has_begun_batch) begin_hrana_batch(session);
    while (program->step < batch->step_count) {
        const sdb_status status = run_batch_step(session, batch->steps);
        const char *separator = program->step + 1 < batch->step_count ? "," : "";

        if (status == SDB_END) return status;
        if (rewind_after_conflict(session, batch->steps, status)) continue;
        if (status == SDB_OK) write_text(errors, "null");
        else write_failure(program, errors, status);
        if (batch->steps[program->step].outcome != HRANA_SUCCEEDED) write_text(out, "null");
        write_text(out, separator);
        write_text(errors, separator);
        program->step++;
    }
    write_text(out, "],\"step_errors\":[");
    sdb__write_bytes(out, errors->buffer.data, errors->buffer.size);
    write_text(out, "]}");
    out->failed |= errors->failed;
    writer_reset(errors);
    return SDB_OK;
}

static sdb_status run_cursor(struct hrana_session *session, const struct hrana_request *batch)
{
    struct hrana_program *program = &session->program;
    struct text_writer *out = &session->call->out;

    for (; program->step < batch->step_count; program->step++) {
        const sdb_status status = out->buffer.size < HRANA_PART_BYTES
                                      ? run_conditional_step(session, batch->steps)
                                      : SDB_END;

        if (status == SDB_END) return status;
        if (status == SDB_OK) continue;
        sdb__write_format(out, "{\"type\":\"step_error\",\"step\":%zu,\"error\":", program->step);
        write_failure(program, out, status);
        write_text(out, "}\n");
    }
    return SDB_OK;
}

/* ---- requests ----------------------------------------------------------------------------- */

/* Writes the members that follow "type" in the response. */
static sdb_status run_hrana_request(struct hrana_session *session,
                                    const struct hrana_request *request)
{
    struct text_writer *out = &session->call->out;
    const struct hrana_step *step = request->steps;

    if (session->is_closed) {
        session->program.error_code = "STREAM_CLOSED";
        return FAIL(SDB_INVALID, "the stream is closed");
    }
    switch (request->type) {
    case HRANA_EXECUTE:
    case HRANA_DESCRIBE: write_text(out, ",\"result\":"); return run_single_step(session, step);
    case HRANA_BATCH: return run_hrana_batch(session, request);
    case HRANA_SEQUENCE: return run_sequence(session, step);
    case HRANA_GET_AUTOCOMMIT:
        write_text(out, ",\"is_autocommit\":");
        write_text(out, hrana_in_transaction(session) ? "false" : "true");
        return SDB_OK;
    case HRANA_STORE_SQL: return sdb__hrana_stored_add(&session->stored, step->sql_id, step->sql);
    case HRANA_CLOSE_SQL: sdb__hrana_stored_remove(&session->stored, step->sql_id); return SDB_OK;
    case HRANA_CLOSE:
    case HRANA_CLOSE_STREAM: sdb__hrana_session_close(session); return SDB_OK;
    default: return SDB_OK; /* close_cursor: any new program has replaced the cursor's */
    }
}

/* Returns SDB_OK when the request has a response, which may be an error. */
static sdb_status answer_request(struct hrana_session *session, const struct hrana_request *request)
{
    struct hrana_program *program = &session->program;
    struct text_writer *out = &session->call->out;
    const bool is_single = session->call->kind == HRANA_CALL_SINGLE;
    const char *head = is_single          ? "{\"type\":\"response_"
                       : program->request ? ",{\"type\":\""
                                          : "{\"type\":\"";
    const size_t start = out->buffer.size;
    sdb_status status;

    if (!program->has_begun_batch)
        sdb__write_format(out, "%sok\",\"response\":{\"type\":\"%s\"", head,
                          sdb__hrana_type_name(request->type));
    status = run_hrana_request(session, request);
    if (status != SDB_OK && !program->has_begun_batch) out->buffer.size = start;
    if (status == SDB_END) return status;
    if (status == SDB_OK) {
        write_text(out, "}");
    } else {
        sdb__write_format(out, "%serror\",\"error\":", head);
        write_failure(program, out, status);
    }
    if (!is_single) write_text(out, "}");
    return SDB_OK;
}

void sdb__hrana_program_run(struct hrana_session *session)
{
    struct hrana_program *program = &session->program;

    for (; !hrana_program_is_done(program); program->request++) {
        const struct hrana_request *request = &program->body.requests[program->request];
        const sdb_status status = request->type == HRANA_OPEN_CURSOR
                                      ? run_cursor(session, request)
                                      : answer_request(session, request);

        if (status == SDB_END) return;
        program->step = program->offset = 0;
        program->has_begun_batch = false;
    }
}
