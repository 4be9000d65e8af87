/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_statement.c: runs one statement on a worker, under SQLite's locking rules.
 *
 * A statement that does not get the write lock has done nothing. It is freed, and prepared again
 * when its turn comes. Only a query in a cursor is suspended halfway.
 */
#include <inttypes.h>
#include <sdb/locking.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "services/core/statements.h"
#include "services/protocols/hrana/hrana_encode.h"
#include "services/protocols/hrana/hrana_session.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/parse/token.h"

#define RESULT_SAVEPOINT "sdb_hrana_result"

enum { SHORT_ROLLBACK_BYTES = 256 };

static enum hrana_type request_type_of(const struct hrana_session *session)
{
    return session->program.body.requests[session->program.request].type;
}

static sdb_status with_code(struct hrana_session *session, const char *code, sdb_status status)
{
    session->program.error_code = code;
    return status;
}

/* ---- the text ----------------------------------------------------------------------------- */

/* Returns the next token, which is empty at the end, and moves the text past it. */
static sdb_slice take_sql_token(sdb_slice *sql)
{
    while (sql->size) {
        const char *at = sql->data;
        uint32_t size = 0;
        const int code = sdb__token_read(at, at + sql->size, &size);

        *sql = (sdb_slice){at + size, sql->size - size};
        if (code != TOKEN_BLANK) return (sdb_slice){at, size};
    }
    return *sql;
}

static bool sql_token_is(sdb_slice token, const char *word)
{
    return token.size == strlen(word) && ascii_ncasecmp(token.data, word, token.size) == 0;
}

sdb_slice sdb__hrana_skip_separators(sdb_slice sql)
{
    sdb_slice token = take_sql_token(&sql);

    while (sql_token_is(token, ";")) token = take_sql_token(&sql);
    return (sdb_slice){token.data, token.size + sql.size};
}

/* Returns the first token after a WITH clause. */
static sdb_slice skip_with_clause(sdb_slice sql)
{
    bool follows_group = false;

    for (int depth = 0;;) {
        const sdb_slice token = take_sql_token(&sql);

        if (!token.size || sql_token_is(token, ";") ||
            (follows_group && !sql_token_is(token, ",") && !sql_token_is(token, "as")))
            return token;
        depth += sql_token_is(token, "(");
        follows_group = sql_token_is(token, ")") && --depth == 0;
    }
}

/* libSQL's clients send BEGIN TRANSACTION READONLY, where the grammar sees a transaction's name. */
static enum hrana_verb verb_of(sdb_slice sql)
{
    sdb_slice word = take_sql_token(&sql);

    if (sql_token_is(word, "with")) word = skip_with_clause(sql);
    if (sql_token_is(word, "insert") || sql_token_is(word, "replace")) return HRANA_INSERT;
    if (sql_token_is(word, "update") || sql_token_is(word, "delete")) return HRANA_UPDATE_OR_DELETE;
    if (sql_token_is(word, "merge") || sql_token_is(word, "truncate"))
        return HRANA_UPDATE_OR_DELETE;
    if (sql_token_is(word, "explain")) return HRANA_EXPLAIN;
    if (sql_token_is(word, "rollback")) return HRANA_ROLLBACK;
    if (!sql_token_is(word, "begin")) return HRANA_OTHER;
    word = take_sql_token(&sql);
    if (sql_token_is(word, "transaction")) word = take_sql_token(&sql);
    return sql_token_is(word, "readonly") ? HRANA_BEGIN_READONLY : HRANA_BEGIN;
}

/* ---- limits ------------------------------------------------------------------------------- */

static sdb_status check_session(struct hrana_session *session)
{
    const struct hrana_program *program = &session->program;
    const int interruption = session->interruption;

    if (interruption == HRANA_ABANDONED) return FAIL(SDB_CANCELLED, "the stream was closed");
    if (interruption == HRANA_REVOKED) return FAIL(SDB_DENIED, "the token was revoked");
    if (interruption == HRANA_STOPPING) return FAIL(SDB_CANCELLED, "the server is shutting down");
    if (interruption == HRANA_DEPOSED)
        return FAIL(SDB_BUSY, "not committed: the leader has changed");
    if (session->statement.listing) TRY(sdb__statement_check(session->statement.listing));
    if (sdb__clock_now_ns() < program->deadline_ns) return SDB_OK;
    if (session->awaits_lock)
        return FAIL(SDB_BUSY, "database is locked: other transactions kept the write lock for "
                    "%" PRIu64 " ms (query_timeout)", program->timeout_ms);
    return FAIL(SDB_TIMEOUT, "the request exceeded its time limit of %" PRIu64 " ms "
                "(query_timeout)", program->timeout_ms);
}

static int session_must_stop(void *session)
{
    return check_session(session) != SDB_OK;
}

static sdb_status fail_too_large(struct hrana_session *session)
{
    return with_code(session, "RESPONSE_TOO_LARGE",
                     FAIL(SDB_LIMIT, "the response, or a row of a cursor, is larger than %zu bytes "
                          "(max_result)", session->program.max_result));
}

/* ---- preparing ---------------------------------------------------------------------------- */

static sdb_status bind_argument(sdb_stmt *stmt, unsigned number, const struct hrana_argument *value)
{
    switch (value->type) {
    case SDB_INTEGER: return sdb_stmt_bind_int(stmt, number, value->integer);
    case SDB_REAL: return sdb_stmt_bind_real(stmt, number, value->real);
    case SDB_TEXT: return sdb_stmt_bind_text(stmt, number, value->bytes.data, value->bytes.size);
    case SDB_BLOB: return sdb_stmt_bind_blob(stmt, number, value->bytes.data, value->bytes.size);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

/* The name "id" sets :id, @id and $id; the name ":id" sets only that one. */
static sdb_status bind_by_name(sdb_stmt *stmt, const struct hrana_argument *argument,
                               struct arena *arena, bool *is_bound)
{
    const size_t size = strlen(argument->name) + 1;
    char *name = sdb__arena_alloc(arena, size + 1);
    bool is_found = false;

    if (!name) return SDB_NOMEM;
    memcpy(name + 1, argument->name, size);
    for (const char *prefix = " :@$?"; *prefix; prefix++) {
        unsigned number;

        name[0] = *prefix;
        number = sdb_stmt_param(stmt, name + (*prefix == ' '));
        if (!number) continue;
        TRY(bind_argument(stmt, number, argument));
        is_found = is_bound[number] = true;
    }
    return is_found ? SDB_OK : FAIL(SDB_INVALID, "the statement has no parameter %.80s", name + 1);
}

static sdb_status bind_arguments(struct hrana_session *session, const struct hrana_step *step,
                                 struct arena *arena)
{
    sdb_stmt *stmt = session->statement.stmt;
    const unsigned count = sdb_stmt_params(stmt);
    bool *is_bound = sdb__arena_alloc(arena, (size_t)count + 1);

    if (!is_bound) return SDB_NOMEM;
    memset(is_bound, 0, (size_t)count + 1);
    for (unsigned i = 0; i < step->argument_count; i++) {
        if (step->arguments[i].name) {
            TRY(check_session(session));
            TRY(bind_by_name(stmt, &step->arguments[i], arena, is_bound));
        } else if (i < count) {
            TRY(bind_argument(stmt, i + 1, &step->arguments[i]));
            is_bound[i + 1] = true;
        } else {
            return FAIL(SDB_INVALID, "too many arguments: the statement takes %u", count);
        }
    }
    for (unsigned number = 1; number <= count; number++) {
        const char *name;

        if (is_bound[number]) continue;
        name = sdb_stmt_param_name(stmt, number);
        return name ? FAIL(SDB_INVALID, "parameter %.80s has no value", name)
                    : FAIL(SDB_INVALID, "parameter %u has no value", number);
    }
    return SDB_OK;
}

static sdb_status prepare_step(struct hrana_session *session, const struct hrana_step *step,
                               sdb_slice sql)
{
    struct hrana_statement *statement = &session->statement;
    const sdb_server *server = session->service->server;
    struct arena arena = {.allocator = server->allocator};
    sdb_status status;
    const bool only_reads = !session->is_writing && hrana_in_transaction(session);

    /* A transaction that has read nothing moves to the newest commit, and so to its schema. */
    if (only_reads && statement->verb != HRANA_ROLLBACK)
        TRY(sdb__sql_admit_schema_read(session->connection->sql, server->db));
    TRY(sdb_stmt_prepare(session->connection->sql, sql.data, sql.size, &statement->stmt,
                         &statement->size));
    if (!statement->stmt)
        return with_code(session, "SQL_NO_STATEMENT", FAIL(SDB_INVALID, "the SQL is empty"));
    sql = (sdb_slice){(const char *)sql.data + statement->size, sql.size - statement->size};
    if (request_type_of(session) != HRANA_SEQUENCE && sdb__hrana_skip_separators(sql).size)
        return with_code(session, "SQL_MANY_STATEMENTS",
                         FAIL(SDB_INVALID, "the SQL has more than one statement; use a batch or a "
                                           "sequence (executeMultiple)"));
    statement->rows = 0;
    const sdb_use use = sdb_stmt_use(statement->stmt, server->db);

    statement->writes = statement->must_lock || use == SDB_USE_WRITE;
    if (request_type_of(session) == HRANA_DESCRIBE) return SDB_OK;
    if (only_reads && use == SDB_USE_READ && !statement->writes)
        TRY(sdb_sql_admit(session->connection->sql, server->db, use));
    status = bind_arguments(session, step, &arena);
    sdb__arena_done(&arena);
    return status == SDB_INVALID ? with_code(session, "ARGS_INVALID", status) : status;
}

static sdb_status check_waiting_session(void *session)
{
    return check_session(session);
}

static sdb_status become_writer(struct hrana_session *session)
{
    const sdb_server *server = session->service->server;
    const bool is_begin = session->statement.verb == HRANA_BEGIN;

    /* Clients send BEGIN IMMEDIATE by default. One that cannot write must not block the others. */
    if (session->is_writing || session->credential.role < SDB_ROLE_WRITE) return SDB_OK;
    if (is_begin && hrana_in_transaction(session)) return SDB_OK; /* it is about to fail */
    if (session->is_read_only) return FAIL(SDB_READONLY, "the transaction is read-only");
    if (!sdb__server_is_leader(server))
        return is_begin ? SDB_OK : sdb__server_refuse_write(server);
    const sdb_txn *txn = sdb_sql_txn(session->connection->sql);

    /* With the lock, this wait would count against the timeouts of the sessions in its queue. */
    if (!txn || !sdb__txn_has_priority(txn))
        TRY(sdb__priority_await_before_lock(
            server->db, (struct priority_watch){check_waiting_session, session}));
    session->awaits_lock = !sdb__hrana_lock_try(session);
    if (session->awaits_lock) return SDB_END;
    TRY(sdb_sql_begin_write(session->connection->sql, server->db));
    session->is_writing = true;
    return SDB_OK;
}

/* ---- results ------------------------------------------------------------------------------ */

static void write_description(struct text_writer *out, const struct hrana_statement *statement)
{
    write_text(out, "{");
    sdb__hrana_write_parameters(out, statement->stmt);
    write_text(out, ",");
    sdb__hrana_write_columns(out, statement->stmt);
    sdb__write_format(out, ",\"is_explain\":%s,\"is_readonly\":%s}",
                      statement->verb == HRANA_EXPLAIN ? "true" : "false",
                      statement->writes ? "false" : "true");
}

/* Called after the first step, which may have planned the statement again. */
static void write_result_head(const struct hrana_session *session, bool is_cursor)
{
    struct text_writer *out = &session->call->out;

    write_text(out, "{");
    if (is_cursor)
        sdb__write_format(out, "\"type\":\"step_begin\",\"step\":%zu,", session->program.step);
    sdb__hrana_write_columns(out, session->statement.stmt);
    write_text(out, is_cursor ? "}\n" : ",\"rows\":[");
}

static bool changes_rows(const struct hrana_statement *statement)
{
    return statement->verb == HRANA_INSERT || statement->verb == HRANA_UPDATE_OR_DELETE;
}

static void write_result_tail(const struct hrana_session *session, bool is_cursor)
{
    struct text_writer *out = &session->call->out;
    const sdb_sql *sql = session->connection->sql;

    write_text(out, is_cursor ? "{\"type\":\"step_end\"" : "]");
    write_text(out, ",\"affected_row_count\":");
    sdb__write_int(out, changes_rows(&session->statement) ? sdb_sql_changes(sql) : 0);
    write_text(out, ",\"last_insert_rowid\":");
    if (session->statement.verb == HRANA_INSERT)
        sdb__write_format(out, "\"%" PRId64 "\"", sdb_sql_last_rowid(sql));
    else
        write_text(out, "null");
    write_text(out, is_cursor ? "}\n" : "}");
}

static sdb_status write_result(struct hrana_session *session, const struct hrana_step *step)
{
    struct hrana_statement *statement = &session->statement;
    struct text_writer *out = &session->call->out;
    const bool is_cursor = request_type_of(session) == HRANA_OPEN_CURSOR;
    const bool has_result = request_type_of(session) != HRANA_SEQUENCE;
    const bool is_streamed = is_cursor && !statement->writes;
    size_t counted_from = is_cursor ? out->buffer.size : 0;

    if (!step->wants_rows)
        TRY(sdb__stmt_check_may_drop_rows(statement->stmt, "a request that wants no rows"));
    for (;;) {
        sdb_status status = sdb_stmt_step(statement->stmt);

        if (status < SDB_OK) return status;
        if (!statement->rows && has_result) write_result_head(session, is_cursor);
        if (status == SDB_END) break;
        statement->rows++;
        if (!step->wants_rows) continue;
        write_text(out, is_cursor ? "{\"type\":\"row\",\"row\":" : statement->rows > 1 ? "," : "");
        if (is_streamed) counted_from = out->buffer.size;
        status = sdb__hrana_write_row(out, statement->stmt,
                                      counted_from + session->program.max_result);
        if (status != SDB_OK) return status == SDB_LIMIT ? fail_too_large(session) : status;
        if (is_cursor) write_text(out, "}\n");
        if (is_streamed && out->buffer.size >= HRANA_PART_BYTES) return SDB_END;
    }
    if (has_result) write_result_tail(session, is_cursor);
    if (changes_rows(statement)) session->connection->resumed_changes = 0;
    return SDB_OK;
}

/* The engine commits before the first row, so a savepoint undoes a write whose rows then fail. */
static sdb_status write_result_or_undo(struct hrana_session *session, const struct hrana_step *step)
{
    struct sql_connection *connection = session->connection;
    const bool is_autocommit = !hrana_in_transaction(session);
    sdb_status status, ending = SDB_OK;

    TRY(sdb__sql_run(connection, "SAVEPOINT " RESULT_SAVEPOINT));
    session->statement.rows = 0;
    status = write_result(session, step);
    sdb_stmt_reset(session->statement.stmt);
    if (!hrana_in_transaction(session)) return status; /* OR ROLLBACK */
    /* After a violation, the engine has undone as much as the conflict clause asks. */
    if (status != SDB_OK && (status != SDB_CONSTRAINT || session->statement.must_lock))
        ending = sdb__sql_run(connection, "ROLLBACK TO " RESULT_SAVEPOINT);
    if (ending == SDB_OK) ending = sdb__sql_run(connection, "RELEASE " RESULT_SAVEPOINT);
    if (ending == SDB_OK) return status;
    if (is_autocommit) ASIDE(sdb__sql_run(connection, "ROLLBACK"));
    else session->has_lost_state = true;
    return ending;
}

/* Writers that use other protocols do not take the lock, so they can still cause a conflict. */
static sdb_status write_returned_rows(struct hrana_session *session, const struct hrana_step *step)
{
    struct buffer *output = &session->call->out.buffer;
    const size_t start = output->size;
    const bool is_autocommit = !hrana_in_transaction(session);
    struct contention contention = {0};
    sdb_status status;

    do {
        TRY(check_session(session));
        output->size = start;
        sdb__attempt_begin(&contention, sdb__clock_now_ns());
        status = write_result_or_undo(session, step);
        sdb__attempt_end(&contention, status);
    } while (status == SDB_CONFLICT && is_autocommit && retry_at_once(&contention));
    return status;
}

/* ---- running ------------------------------------------------------------------------------ */

static sdb_status start_statement(struct hrana_session *session, const struct hrana_step *step,
                                  sdb_slice sql)
{
    struct hrana_statement *statement = &session->statement;
    struct sql_connection *connection = session->connection;

    TRY(prepare_step(session, step, sql));
    if (request_type_of(session) == HRANA_DESCRIBE) {
        write_description(&session->call->out, statement);
        return SDB_OK;
    }
    if (statement->writes) TRY(become_writer(session));
    sdb__sql_session_allow_commit(
        connection, hrana_in_transaction(session) ? !session->is_read_only : session->is_writing);
    if (statement->writes && sdb_stmt_columns(statement->stmt) && !connection->is_maintenance)
        return write_returned_rows(session, step);
    TRY(write_result(session, step));
    session->is_read_only |= statement->verb == HRANA_BEGIN_READONLY;
    return SDB_OK;
}

/* Replaces the engine's error where the server knows the cause better. */
static sdb_status explain_error(struct hrana_session *session, sdb_status status)
{
    const struct sql_connection *connection = session->connection;

    if (status == SDB_CANCELLED) TRY(check_session(session));
    if (connection->denial && (status == SDB_DENIED || status == SDB_CONSTRAINT))
        return FAIL(SDB_DENIED, "%s", connection->denial);
    if (connection->needs_transaction)
        return FAIL(SDB_READONLY, "a read-only transaction or a streamed query cannot write");
    if (status != SDB_READONLY || session->is_read_only) return status;
    if (session->credential.role < SDB_ROLE_WRITE)
        return FAIL(SDB_DENIED, "the token has the read role, which cannot write");
    if (!sdb__server_forwards(session->service->server) ||
        (sdb__server_is_leader(session->service->server) && !connection->has_committed))
        return status;
    session->interruption = HRANA_DEPOSED;
    return FAIL(SDB_BUSY, "not committed: the leader has changed");
}

static sdb_status run_on_connection(struct hrana_session *session, const struct hrana_step *step,
                                    sdb_slice sql)
{
    struct hrana_statement *statement = &session->statement;
    struct sql_connection *connection = session->connection;
    const bool is_resumed = statement->stmt != NULL;
    sdb_status status;

    sdb__sql_session_next(connection);
    sdb_sql_on_progress(connection->sql, session_must_stop, session);
    status = is_resumed ? write_result(session, step) : start_statement(session, step, sql);
    sdb_sql_on_progress(connection->sql, NULL, NULL);
    /* PRAGMA user_version and REINDEX commit without the hook that sets `has_committed`. */
    if (statement->writes && session->is_writing && !hrana_in_transaction(session) &&
        (status == SDB_OK || status == SDB_IN_DOUBT || status == SDB_IO))
        session->may_have_committed = true;
    /* That hook runs before the commit, which may still be refused. */
    if (connection->has_committed && status != SDB_READONLY && status != SDB_BUSY)
        session->may_have_committed = true;
    if (status >= SDB_OK) return status;
    if (!connection->needs_transaction || is_resumed || statement->writes || session->is_read_only)
        return explain_error(session, status);
    statement->must_lock = session->awaits_lock = true; /* as after SELECT cypher('CREATE ...') */
    return SDB_END;
}

/* A batch ends with a ROLLBACK, which must also run after a limit has failed the other steps. */
static sdb_status admit_statement(struct hrana_session *session, sdb_slice sql)
{
    const struct hrana_program *program = &session->program;
    const struct text_writer *out = &session->call->out;

    if (out->failed || session->has_lost_state) return SDB_NOMEM;
    if (sql.size > SHORT_ROLLBACK_BYTES || verb_of(sql) != HRANA_ROLLBACK) {
        TRY(check_session(session));
        if (request_type_of(session) != HRANA_OPEN_CURSOR &&
            out->buffer.size + program->step_errors.buffer.size > program->max_result)
            return fail_too_large(session);
    }
    if (session->connection) return SDB_OK;
    TRY(sdb__sql_session_resume(session->service->pool, session->credential.role, &session->state,
                                &session->connection));
    return sdb__sql_restrict(session->service->server, session->connection, session->credential);
}

void sdb__hrana_statement_free(struct hrana_session *session)
{
    sdb_stmt_free(session->statement.stmt);
    session->statement.stmt = NULL;
}

sdb_status sdb__hrana_statement_run(struct hrana_session *session, const struct hrana_step *step,
                                    sdb_slice sql)
{
    struct hrana_statement *statement = &session->statement;
    sdb_status status = admit_statement(session, sql);

    session->awaits_lock = false;
    if (status == SDB_OK) {
        struct running_statement listing = {.service = "libsql",
                                            .token_id = session->credential.token_id,
                                            .peer = &session->call->peer};

        statement->verb = verb_of(sdb__hrana_skip_separators(sql));
        statement->listing = &listing;
        sdb__statement_begin(session->service->server, &listing, sql);
        status = run_on_connection(session, step, sql);
        sdb__statement_end(&listing, status == SDB_END ? SDB_OK : status);
        statement->listing = NULL;
    }
    if (status != SDB_END || session->awaits_lock) sdb__hrana_statement_free(session);
    if (status != SDB_END) statement->must_lock = false;
    if (status < SDB_OK && session->interruption == HRANA_DEPOSED) session->was_deposed = true;
    if (!hrana_in_transaction(session)) session->is_writing = session->is_read_only = false;
    if (!session->is_writing) sdb__hrana_lock_release(session);
    return status;
}
