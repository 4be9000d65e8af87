/* SPDX-License-Identifier: Apache-2.0 */
/* node_cypher.c: Cypher queries. */
#include <sdb/cypher.h>

#include "bindings/node/src/node_session.h"

/* graph, text. The caller frees *out, also after a failure. */
static sdb_status prepare_cypher(struct session *s, struct wire_reader *in, sdb_stmt **out)
{
    const sdb_cypher_options options = {.size = sizeof options, .graph = take_string(in)};
    const char *text = take_string(in);
    sdb_stmt *second = NULL;
    size_t used = 0;

    PROPAGATE(sdb_cypher_prepare(s->sql, &options, text, SDB_SQL_WHOLE, out, &used));
    while (*out && !second && used && *(text += used))
        PROPAGATE(sdb_cypher_prepare(s->sql, &options, text, SDB_SQL_WHOLE, &second, &used));
    if (*out && !second) return SDB_OK;
    sdb_stmt_free(second);
    return sdb_call_fail(NULL, SDB_INVALID, "the text must have exactly one Cypher statement");
}

/* for each parameter, its name and JSON... */
static sdb_status bind_parameters(sdb_stmt *stmt, struct wire_reader *in)
{
    for (const char *name; (name = take_string(in));) {
        const unsigned number = sdb_stmt_param(stmt, name);
        const sdb_slice json = take_bytes(in);

        if (number) PROPAGATE(sdb_cypher_bind_json(stmt, number, json.data, json.size));
    }
    return SDB_OK;
}

/* -> column names..., the type and content of each value..., counters... */
static sdb_status put_result(struct wire_writer *out, sdb_stmt *stmt)
{
    sdb_status status = sdb_stmt_step(stmt);
    const unsigned columns = sdb_stmt_columns(stmt);

    for (unsigned i = 0; i < columns; i++) put_string(out, sdb_stmt_name(stmt, i));
    put_tag(out, TAG_END);
    for (; status == SDB_OK && !out->bytes.is_short; status = sdb_stmt_step(stmt)) {
        for (unsigned i = 0; i < columns; i++) {
            put_int(out, sdb_cypher_column_type(stmt, i));
            put_column(out, stmt, i);
        }
    }
    put_tag(out, TAG_END);
    for (sdb_cypher_counter which = 0; which <= SDB_CYPHER_INDEXES_DROPPED; which++)
        put_int(out, (int64_t)sdb_cypher_count(stmt, which));
    return status == SDB_END ? SDB_OK : status;
}

struct cypher_call {
    struct wire_writer *reply;
    sdb_stmt *stmt;
};

static sdb_status execute(const struct bridge_scope *scope, void *context)
{
    const struct cypher_call *call = context;
    const sdb_status status = put_result(call->reply, call->stmt);

    (void)scope;
    sdb_stmt_reset(call->stmt);
    return status;
}

static sdb_status prepare_and_run(struct session *s, struct wire_reader *in)
{
    struct cypher_call call = {&s->reply, NULL};
    sdb_status status = prepare_cypher(s, in, &call.stmt);

    s->may_need_main = false;
    if (s->is_reader && (status != SDB_OK || !sdb_stmt_reads_only(call.stmt)))
        status = session_fail(s, BRIDGE_NEEDS_MAIN);
    if (status == SDB_OK && !sdb_stmt_reads_only(call.stmt)) status = session_check_may_write(s);
    if (status == SDB_OK) status = bind_parameters(call.stmt, in);
    if (status == SDB_OK) {
        const enum bridge_use use = sdb_stmt_reads_only(call.stmt) ? BRIDGE_READ : BRIDGE_WRITE;
        const int code = bridge_call(s->db, use, execute, &call, &status);

        if (code != SQLITE_OK) status = session_check(s, code);
    }
    sdb_stmt_free(call.stmt);
    return status;
}

struct reader_call {
    struct session *session;
    struct wire_reader *in;
};

static sdb_status run_for_reader(const struct bridge_scope *scope, void *context)
{
    const struct reader_call *call = context;

    (void)scope;
    return prepare_and_run(call->session, call->in);
}

/* A reader has the main session's settings and names only inside bridge_call. */
static sdb_status run_cypher(struct session *s, struct wire_reader *in)
{
    struct reader_call call = {s, in};
    sdb_status status = SDB_OK;

    if (!s->is_reader) return prepare_and_run(s, in);
    s->may_need_main = true;
    PROPAGATE(session_check(s, bridge_call(s->db, BRIDGE_READ, run_for_reader, &call, &status)));
    return status;
}

const struct operation cypher_operations[] = {
    {"cypher", run_cypher, ACCESS_NONE},
    {0},
};
