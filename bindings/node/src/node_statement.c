/* SPDX-License-Identifier: Apache-2.0 */
/* node_statement.c: preparing and running SQL statements. */
#include <stdlib.h>

#include "bindings/node/src/node_session.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/api/stmt_display.h"
#include "sql-lite-frontend/api/stmt_read_ahead.h"
#include "sql-lite-frontend/parse/dialect.h"

enum fetch { FETCH_FIRST, FETCH_NEXT, FETCH_BATCH }; /* as `Fetch` in lib/statement.js */
enum detail { DETAIL_NONE, DETAIL_TABLES, DETAIL_DISPLAY }; /* as `DETAILS` in lib/statement.js */
enum prepare_flag { PREPARE_BRIEF = 1, PREPARE_QUIET = 2 }; /* as `Prepare` in lib/plans.js */
enum { KEPT_PARAMETER_BYTES = 4096, SHORT_SCRIPT_BYTES = 16384 };

struct prepared {
    sqlite3_stmt *stmt;
    bool has_large_parameters;
    enum detail detail; /* of the running query */
    uint64_t unconfirmed; /* rows with messages in the last reply, until JavaScript has read them */
    struct wire_buffer names; /* of the columns as last reported, each with its NUL */
};

static void withhold_unconfirmed(struct prepared *statement)
{
    if (statement->unconfirmed)
        sdb__stmt_withhold_rows(bridge_stmt(statement->stmt), statement->unconfirmed);
    statement->unconfirmed = 0;
}

static void free_statement(void *object)
{
    struct prepared *statement = object;

    withhold_unconfirmed(statement);
    (void)sqlite3_finalize(statement->stmt);
    free(statement->names.data);
    free(statement);
}

static sdb_status take_statement(struct session *s, struct wire_reader *in, struct prepared **out)
{
    *out = slot_get(s, take_count(in), free_statement);
    if (*out) return SDB_OK;
    (void)sdb_call_fail(NULL, SDB_INVALID, "the statement is closed");
    return SDB_INVALID;
}

/*
 * Returns the length of some whole statements at the start of a text. Preparing takes time in
 * proportion to the text that it is given, which would be quadratic for a long script.
 */
static size_t leading_statements(const char *text, size_t size)
{
    for (size_t at = 0; at < size && size > SHORT_SCRIPT_BYTES; at += at / 4) {
        const char *semicolon = memchr(text + at, ';', size - at);

        if (!semicolon) break;
        at = (size_t)(semicolon + 1 - text);
        /* A semicolon in a comment changes nothing. */
        if (sdb_sql_is_whole(text, at) && !sdb_sql_is_whole(text, at - 1) &&
            sdb__sql_is_whole(text, at, true) && !sdb__sql_is_whole(text, at - 1, true))
            return at;
    }
    return size;
}

static int64_t utf16_length(const char *from, const char *to)
{
    int64_t length = 0;

    for (; from < to; from++) length += ((*from & 0xc0) != 0x80) + ((*from & 0xf8) == 0xf0);
    return length;
}

/*
 * Takes a statement from the start of `text`, which is the rest of `script`, and skips empty ones.
 * *out is NULL at its end.
 */
static sdb_status prepare_next(struct session *s, const char *script, sdb_slice *text,
                               sqlite3_stmt **out)
{
    for (*out = NULL; !*out && text->size && *(const char *)text->data;) {
        const char *start = text->data, *tail;
        const int size = (int)leading_statements(start, text->size);

        if (sqlite3_prepare_v2(s->db, start, size, out, &tail) != SQLITE_OK) {
            const int at = sqlite3_error_offset(s->db);

            return session_fail_at(s, at < 0 || at > size ? -1 : utf16_length(script, start + at));
        }
        *text = (sdb_slice){tail, text->size - (size_t)(tail - start)};
    }
    return SDB_OK;
}

/*
 * Planning computes constant expressions, and leaves one that is interrupted for the run. Other
 * slow work, such as finding the columns of a file, fails instead, and is repeated in full.
 */
static sdb_status prepare_briefly(struct session *s, const char *script, sdb_slice *text,
                                  sqlite3_stmt **out)
{
    sdb_status status;

    s->is_brief = true;
    status = prepare_next(s, script, text, out);
    s->is_brief = false;
    if (status == SDB_OK || !s->was_cut_short) return status;
    s->was_cut_short = false;
    sdb__warnings_clear(bridge_warnings(s->db));
    session_begin_reply(s);
    return prepare_next(s, script, text, out);
}

/*
 * slot, flags, SQL -> the remaining text (NULL: it has no statement), columns, readonly,
 * whether it returns messages, parameters..., whether it is in the standard dialect, whether its
 * plan is complete
 */
static sdb_status prepare(struct session *s, struct wire_reader *in)
{
    const uint64_t slot = take_count(in), flags = take_count(in);
    sdb_slice text = take_bytes(in);
    struct prepared *statement = calloc(1, sizeof *statement);
    sdb_stmt *stmt;

    if (!statement) return out_of_memory();
    /* This frees the slot's statement first, so that the library can reuse its plan. */
    PROPAGATE(slot_set(s, slot, statement, free_statement));
    s->was_cut_short = false;
    s->may_need_main = true;
    PROPAGATE((flags & PREPARE_BRIEF ? prepare_briefly : prepare_next)(s, text.data, &text,
                                                                       &statement->stmt));
    if (flags & PREPARE_QUIET) sdb__warnings_clear(bridge_warnings(s->db));
    put_string(&s->reply, statement->stmt ? text.data : NULL);
    if (!statement->stmt) return SDB_OK;
    stmt = bridge_stmt(statement->stmt);
    /* A plan with an uncomputed constant computes it for each batch of rows. */
    if (s->was_cut_short || (s->is_in_background && s->is_cancelled(s)))
        stmt->may_be_cached = false;
    put_int(&s->reply, sdb_stmt_columns(stmt));
    put_int(&s->reply, sqlite3_stmt_readonly(statement->stmt));
    put_int(&s->reply, sdb__stmt_returns_messages(stmt));
    for (unsigned i = 1; i <= sdb_stmt_params(stmt); i++)
        put_string(&s->reply, sqlite3_bind_parameter_name(statement->stmt, (int)i));
    put_tag(&s->reply, TAG_END);
    put_int(&s->reply, sdb_stmt_is_standard(stmt));
    put_int(&s->reply, !s->was_cut_short);
    return SDB_OK;
}

static sdb_status bind_value(sdb_stmt *stmt, unsigned number, struct wire_value value)
{
    switch (value.type) {
    case SDB_INTEGER: return sdb_stmt_bind_int(stmt, number, value.integer);
    case SDB_REAL: return sdb_stmt_bind_real(stmt, number, value.real);
    case SDB_TEXT: return sdb_stmt_bind_text(stmt, number, value.bytes.data, value.bytes.size);
    case SDB_BLOB: return sdb_stmt_bind_blob(stmt, number, value.bytes.data, value.bytes.size);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

static sdb_status bind_typed(sdb_stmt *stmt, unsigned number, struct wire_reader *in)
{
    const char *type = take_string(in);
    const sdb_slice text = take_bytes(in);

    return sdb_stmt_bind_typed(stmt, number, type, text.data, text.size);
}

static sdb_status bind_vector(sdb_stmt *stmt, unsigned number, struct wire_reader *in)
{
    static const struct {
        sdb_element type;
        size_t bytes;
    } elements[] = {{SDB_ELEMENT_FLOAT32, 4}, {SDB_ELEMENT_FLOAT64, 8}, {SDB_ELEMENT_FLOAT16, 2},
                    {SDB_ELEMENT_INT8, 1}}; /* as VECTOR_ARRAYS in lib/wire.js */
    const uint64_t index = take_count(in);
    const sdb_slice data = take_bytes(in);

    if (index >= sizeof elements / sizeof *elements)
        return sdb_call_fail(NULL, SDB_INVALID, "unknown type of vector");
    return sdb_stmt_bind_vector(stmt, number, elements[index].type, data.data,
                                data.size / elements[index].bytes);
}

static sdb_status bind_parameter(sdb_stmt *stmt, unsigned number, struct wire_reader *in)
{
    if (take_tag(in, TAG_TYPED)) return bind_typed(stmt, number, in);
    if (take_tag(in, TAG_VECTOR)) return bind_vector(stmt, number, in);
    return bind_value(stmt, number, take_value(in));
}

/* Checks that a statement may run, and logs it. COMMIT and the like count as read-only. */
static sdb_status admit_statement(struct session *s, sqlite3_stmt *stmt)
{
    if (s->refuses_writes && !(sqlite3_stmt_readonly(stmt) && sqlite3_column_count(stmt)))
        return session_check_may_write(s);
    if (!s->is_verbose) return SDB_OK;
    put_text(callback_begin(s, CALLBACK_LOG, 0), sdb_stmt_show(bridge_stmt(stmt)));
    return callback_send(s, NULL);
}

static sdb_status start(struct session *s, struct prepared *statement, struct wire_reader *in)
{
    sdb_stmt *stmt = bridge_stmt(statement->stmt);

    statement->has_large_parameters = in->end - in->at > KEPT_PARAMETER_BYTES;
    for (unsigned i = 1; in->at < in->end; i++) PROPAGATE(bind_parameter(stmt, i, in));
    return admit_statement(s, statement->stmt);
}

/* `code` is the result of the last step. */
static sdb_status finish(struct session *s, struct prepared *statement, int code)
{
    const sdb_status status = session_check(s, code);

    withhold_unconfirmed(statement);
    if (code != SQLITE_DONE) (void)sqlite3_reset(statement->stmt);
    if (statement->has_large_parameters) (void)sqlite3_clear_bindings(statement->stmt);
    return status;
}

static int step_to_end(sqlite3_stmt *stmt)
{
    int code;

    do code = sqlite3_step(stmt);
    while (code == SQLITE_ROW);
    return code;
}

/* slot, parameters... -> changes, last rowid */
static sdb_status run(struct session *s, struct wire_reader *in)
{
    const int64_t total_before = sdb_sql_total_changes(s->sql);
    struct prepared *statement;
    int code;

    PROPAGATE(take_statement(s, in, &statement));
    PROPAGATE(sdb__stmt_check_may_drop_rows(bridge_stmt(statement->stmt), "run()"));
    PROPAGATE(start(s, statement, in));
    code = sqlite3_step(statement->stmt);
    if (code == SQLITE_ROW && !sqlite3_stmt_readonly(statement->stmt))
        code = step_to_end(statement->stmt);
    PROPAGATE(finish(s, statement, code));
    put_int(&s->reply, sdb_sql_total_changes(s->sql) == total_before ? 0 : sdb_sql_changes(s->sql));
    put_int(&s->reply, sdb_sql_last_rowid(s->sql));
    return SDB_OK;
}

/* A step plans the statement again if the schema has changed, which may change its columns. */
static bool has_same_names(const struct prepared *statement)
{
    const sdb_stmt *stmt = bridge_stmt(statement->stmt);
    const char *names = (const char *)statement->names.data;
    size_t at = 0;

    for (unsigned i = 0, count = sdb_stmt_columns(stmt); i < count; i++) {
        if (at == statement->names.size || strcmp(names + at, sdb_stmt_name(stmt, i)) != 0)
            return false;
        at += strlen(names + at) + 1;
    }
    return at == statement->names.size;
}

static void put_names(struct session *s, struct prepared *statement, bool with_tables)
{
    const sdb_stmt *stmt = bridge_stmt(statement->stmt);

    wire_clear(&statement->names);
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const char *name = sdb_stmt_name(stmt, i);

        wire_append(&statement->names, name, strlen(name) + 1);
        put_string(&s->reply, name);
        if (with_tables) put_string(&s->reply, sqlite3_column_table_name(statement->stmt, (int)i));
    }
}

/* The type of a column if it is a list or struct, and otherwise NULL. */
static const char *nested_type_name(const sdb_stmt *stmt, unsigned column)
{
    const char *name = sdb_stmt_result_type(stmt, column).name;

    return name && strpbrk(name, "[(") ? name : NULL;
}

static void put_nested_type(struct wire_writer *out, const sdb_stmt *stmt, unsigned column)
{
    const char *name = nested_type_name(stmt, column);

    if (!name || sdb_stmt_type(stmt, column) != SDB_TEXT) return;
    put_tag(out, TAG_TYPED);
    put_string(out, name);
}

/* -> the text that the shell shows for a value. NULL: it is NULL, or a blob that is no vector. */
static void put_display_text(struct wire_writer *out, sdb_stmt *stmt, unsigned column)
{
    const sdb_type type = sdb_stmt_type(stmt, column);
    const char *declared = sdb_stmt_declared(stmt, column);
    struct arena arena = {.allocator = &sdb__mem_default};
    sdb_status status = SDB_INVALID;
    struct value json;

    if (type == SDB_BLOB && declared)
        status = sdb__embedding_column_json(declared, sdb_stmt_text(stmt, column), &arena, &json);
    if (status == SDB_OK) put_text(out, (sdb_slice){json.data, json.size});
    else if (status == SDB_NOMEM) out->bytes.is_short = true;
    else if (type == SDB_BLOB || type == SDB_NULL) put_tag(out, TAG_NULL);
    else put_text(out, stmt_display_text(stmt, column));
    sdb__arena_done(&arena);
}

/*
 * -> the values of some rows..., whether more may follow. `code` is the result of a step. A batch
 * of messages has them all, and stays on its last row, so that they can still go back.
 */
static sdb_status put_rows(struct session *s, struct prepared *statement, enum fetch fetch,
                           int code)
{
    sdb_stmt *stmt = bridge_stmt(statement->stmt);
    const unsigned columns = sdb_stmt_columns(stmt);
    const bool has_messages = sdb__stmt_returns_messages(stmt);
    bool has_more, has_nested = false;

    for (unsigned i = 0; code == SQLITE_ROW && i < columns; i++)
        has_nested |= nested_type_name(stmt, i) != NULL;
    for (; code == SQLITE_ROW; code = sqlite3_step(statement->stmt)) {
        for (unsigned i = 0; i < columns; i++) {
            if (has_nested) put_nested_type(&s->reply, stmt, i);
            put_column(&s->reply, stmt, i);
            if (statement->detail == DETAIL_DISPLAY) put_display_text(&s->reply, stmt, i);
        }
        statement->unconfirmed += has_messages;
        if (fetch != FETCH_BATCH) break;
        if (has_messages ? sdb__stmt_is_on_last_message(stmt) : session_reply_is_full(s)) break;
    }
    has_more = code == SQLITE_ROW && fetch != FETCH_FIRST && !s->reply.bytes.is_short;
    put_tag(&s->reply, TAG_END);
    put_int(&s->reply, has_more);
    return has_more ? SDB_OK : finish(s, statement, code);
}

static int begin_query(sqlite3_stmt *stmt)
{
    sdb__stmt_set_read_ahead(bridge_stmt(stmt), true);
    return sqlite3_step(stmt);
}

/* Reading ahead is faster, but a program would notice it if the rows call JavaScript. */
static int begin_iteration(const struct session *s, sqlite3_stmt *stmt)
{
    const uint64_t callbacks_before = s->callback_count;

    sdb__stmt_set_read_ahead(bridge_stmt(stmt), false);
    const int code = sqlite3_step(stmt);

    sdb__stmt_set_read_ahead(bridge_stmt(stmt), s->callback_count == callbacks_before);
    return code;
}

/* slot, fetch, detail, parameters... -> the columns if they have changed..., as put_rows */
static sdb_status query(struct session *s, struct wire_reader *in)
{
    struct prepared *statement;
    sdb_status status;
    enum fetch fetch;
    bool with_tables;
    int code;

    PROPAGATE(take_statement(s, in, &statement));
    fetch = (enum fetch)take_count(in);
    statement->detail = (enum detail)take_count(in);
    with_tables = statement->detail == DETAIL_TABLES;
    PROPAGATE(start(s, statement, in));
    code = fetch == FETCH_NEXT ? begin_iteration(s, statement->stmt)
                               : begin_query(statement->stmt);
    if (code == SQLITE_ROW && (with_tables || !has_same_names(statement)))
        put_names(s, statement, with_tables);
    put_tag(&s->reply, TAG_END);
    status = put_rows(s, statement, fetch, code);
    /* An error replaces the reply, so JavaScript does not learn the names. */
    if (status != SDB_OK || s->reply.bytes.is_short) wire_clear(&statement->names);
    return status;
}

/* slot, fetch -> as put_rows */
static sdb_status fetch_more(struct session *s, struct wire_reader *in)
{
    struct prepared *statement;
    enum fetch fetch;

    PROPAGATE(take_statement(s, in, &statement));
    fetch = (enum fetch)take_count(in);
    statement->unconfirmed = 0;
    return put_rows(s, statement, fetch, sqlite3_step(statement->stmt));
}

/* slot, whether the program has got the rows of the last reply */
static sdb_status reset(struct session *s, struct wire_reader *in)
{
    struct prepared *statement;

    PROPAGATE(take_statement(s, in, &statement));
    if (take_flag(in)) statement->unconfirmed = 0;
    return finish(s, statement, SQLITE_OK);
}

/* slot -> for each column its name, its origin's column, table and database, and its type... */
static sdb_status describe(struct session *s, struct wire_reader *in)
{
    struct prepared *statement;

    PROPAGATE(take_statement(s, in, &statement));
    for (int i = 0; i < sqlite3_column_count(statement->stmt); i++) {
        put_string(&s->reply, sqlite3_column_name(statement->stmt, i));
        put_string(&s->reply, sqlite3_column_origin_name(statement->stmt, i));
        put_string(&s->reply, sqlite3_column_table_name(statement->stmt, i));
        put_string(&s->reply, sqlite3_column_database_name(statement->stmt, i));
        put_string(&s->reply, sqlite3_column_decltype(statement->stmt, i));
    }
    put_tag(&s->reply, TAG_END);
    return SDB_OK;
}

/* SQL */
static sdb_status exec(struct session *s, struct wire_reader *in)
{
    sdb_slice text = take_bytes(in);
    const char *script = text.data;
    sdb_status status = SDB_OK;

    while (status == SDB_OK) {
        sqlite3_stmt *stmt;

        PROPAGATE(prepare_next(s, script, &text, &stmt));
        if (!stmt) break;
        status = s->is_cancelled(s) ? sdb_call_fail(NULL, SDB_CANCELLED, "interrupted")
                                    : sdb__stmt_check_may_drop_rows(bridge_stmt(stmt), "exec()");
        if (status == SDB_OK) status = admit_statement(s, stmt);
        if (status == SDB_OK) status = session_check(s, step_to_end(stmt));
        (void)sqlite3_finalize(stmt);
    }
    return status;
}

const struct operation statement_operations[] = {
    {"prepare", prepare, ACCESS_NONE},
    {"run", run, ACCESS_NONE},
    {"query", query, ACCESS_NONE},
    {"fetch", fetch_more, ACCESS_NONE},
    {"reset", reset, ACCESS_NONE},
    {"describe", describe, ACCESS_NONE},
    {"exec", exec, ACCESS_NONE},
    {0},
};
