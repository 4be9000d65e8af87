/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rest_query.c: POST /v1/sql and POST /v1/cypher.
 *
 * A single statement that only reads is streamed from one snapshot. Everything else runs in a
 * transaction that is retried after conflicts, so its reply is held back until the commit.
 */
#include <sdb/cypher.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/embedding.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/core/api_job.h"
#include "services/protocols/rest/query_values.h"
#include "services/protocols/rest/rest.h"

struct query {
    bool is_cypher, tags_integers, tags_vectors, is_read_only;
    const char *graph;
    const char *text; /* of a request that is not a batch */
    struct json params, batch;

    sdb_stmt *stmt;
    uint64_t rows; /* of `stmt` that were written */
    bool has_written;
    int64_t changes;
    uint64_t counters[SDB_CYPHER_INDEXES_DROPPED + 1];
    struct arena item_arena;  /* for one item of a batch */
    struct arena value_arena; /* for the parameters of one statement */
};

static const char *text_member(const struct query *query)
{
    return query->is_cypher ? "query" : "sql";
}

/* ---- parameters --------------------------------------------------------------------------- */

static sdb_status bind_value(struct query *query, unsigned number, struct json json)
{
    struct value value = value_null();

    if (query->is_cypher)
        return sdb_cypher_bind_json(query->stmt, number, (const char *)json.from, json_size(json));
    TRY(sdb__query_value_read(json, &query->value_arena, &value));
    switch (value.type) {
    case VALUE_INT: return sdb_stmt_bind_int(query->stmt, number, value.i);
    case VALUE_REAL: return sdb_stmt_bind_real(query->stmt, number, value.r);
    case VALUE_TEXT:
        return sdb_stmt_bind_text(query->stmt, number, (const char *)value.data, value.size);
    case VALUE_BLOB: return sdb_stmt_bind_blob(query->stmt, number, value.data, value.size);
    default: return sdb_stmt_bind_null(query->stmt, number);
    }
}

static sdb_status bind_positional(struct query *query, struct json params)
{
    const unsigned expected = sdb_stmt_params(query->stmt);
    struct json_steps steps = {.of = params};
    unsigned count = 0;

    while (params.from && sdb__json_next(&steps)) {
        const sdb_status status = ++count <= expected ? bind_value(query, count, steps.value)
                                                      : SDB_OK;

        if (status != SDB_OK) return sdb__status_add(status, "parameter %u", count);
    }
    if (count == expected) return SDB_OK;
    return FAIL(SDB_INVALID, "the statement takes %u parameter%s, and \"params\" has %u", expected,
                expected == 1 ? "" : "s", count);
}

/* Returns 0 if there is none. "?2" is the second parameter, unless that has a name. */
static unsigned find_parameter(const sdb_stmt *stmt, const char *name)
{
    int64_t number;

    if (*name != '?') return sdb_stmt_param(stmt, name);
    if (!sdb__fields_decode_integer(name + 1, strlen(name + 1), &number) || number < 1 ||
        number > sdb_stmt_params(stmt))
        return 0;
    name = sdb_stmt_param_name(stmt, (unsigned)number);
    return !name || *name == '?' ? (unsigned)number : 0;
}

/* The member "id" sets :id, @id and $id; the member ":id" sets only that one. */
static sdb_status bind_member(struct query *query, const struct json_steps *member, bool *is_bound)
{
    char *name = sdb__arena_alloc(&query->value_arena, json_size(member->key) + 1);

    if (!name) return SDB_NOMEM;
    name[1 + sdb__json_unescape(member->key, (uint8_t *)name + 1)] = '\0';
    for (const char *prefix = " :@$?"; *prefix; prefix++) {
        unsigned number;
        sdb_status status;

        name[0] = *prefix;
        number = find_parameter(query->stmt, name + (*prefix == ' '));
        if (!number) continue;
        status = bind_value(query, number, member->value);
        if (status != SDB_OK) return sdb__status_add(status, "parameter %.80s", name + 1);
        is_bound[number] = true;
    }
    return SDB_OK;
}

static sdb_status bind_named(struct api_job *job, struct json params)
{
    struct query *query = job->data;
    const unsigned count = sdb_stmt_params(query->stmt);
    bool *is_bound = sdb__arena_alloc(&query->value_arena, (size_t)count + 1);
    struct json_steps member = {.of = params};

    if (!is_bound) return SDB_NOMEM;
    memset(is_bound, 0, (size_t)count + 1);
    while (count && sdb__json_next(&member)) {
        TRY(sdb__api_job_check(job));
        TRY(bind_member(query, &member, is_bound));
    }
    for (unsigned number = 1; number <= count; number++) {
        const char *name;

        if (is_bound[number]) continue;
        name = sdb_stmt_param_name(query->stmt, number);
        if (!name) return FAIL(SDB_INVALID, "\"params\" has no value for ?%u", number);
        return FAIL(SDB_INVALID, "\"params\" has no value for %.80s", name);
    }
    return SDB_OK;
}

static sdb_status bind_params(struct api_job *job, struct json params, bool is_one_of_several)
{
    struct query *query = job->data;

    sdb__arena_reset(&query->value_arena);
    if (params.from && *params.from == '{') return bind_named(job, params);
    if (params.from && *params.from != '[')
        return FAIL(SDB_INVALID, "\"params\" must be an array or an object");
    if (is_one_of_several && params.from && sdb__json_next(&(struct json_steps){.of = params}))
        return FAIL(SDB_INVALID, "an array of parameters needs a single statement; use names, or "
                                 "a batch");
    return bind_positional(query, params);
}

/* ---- results ------------------------------------------------------------------------------ */

/* Called after the first step, which may have planned the statement again. */
static void write_head(struct api_job *job)
{
    const struct query *query = job->data;

    write_text(&job->out, "{\"columns\":[");
    for (unsigned i = 0; query->stmt && i < sdb_stmt_columns(query->stmt); i++) {
        const char *name = sdb_stmt_name(query->stmt, i);

        if (i) write_text(&job->out, ",");
        write_cstring(&job->out, name ? name : "");
    }
    write_text(&job->out, "],\"rows\":[");
}

/* With tag_vectors, a blob that is a vector of its column's type also gets its numbers. */
static sdb_status write_cell(struct api_job *job, unsigned column)
{
    const struct query *query = job->data;
    sdb_status status = SDB_INVALID;

    if (query->tags_vectors && sdb_stmt_type(query->stmt, column) == SDB_BLOB) {
        struct arena arena = {.allocator = job->server->allocator};
        struct value json;

        status = sdb__embedding_column_json(sdb_stmt_declared(query->stmt, column),
                                            sdb_stmt_text(query->stmt, column), &arena, &json);
        if (status == SDB_OK) {
            write_text(&job->out, "{\"vector\":");
            sdb__write_bytes(&job->out, json.data, json.size);
            write_text(&job->out, ",\"blob\":");
        }
        sdb__arena_done(&arena);
    }
    sdb__query_value_write(&job->out, query->stmt, column, query->tags_integers);
    if (status == SDB_OK) write_text(&job->out, "}");
    return status == SDB_NOMEM ? status : SDB_OK;
}

/* The output from `counted_from` on must fit in max_result. */
static sdb_status write_row(struct api_job *job, size_t counted_from)
{
    struct query *query = job->data;
    const unsigned columns = sdb_stmt_columns(query->stmt);

    write_text(&job->out, query->rows++ ? ",\n[" : "\n[");
    for (unsigned i = 0; i < columns; i++) {
        const size_t size =
            sdb_stmt_type(query->stmt, i) >= SDB_TEXT ? sdb_stmt_text(query->stmt, i).size : 0;

        TRY(sdb__api_job_check_size(job, job->out.buffer.size - counted_from + size));
        if (i) write_text(&job->out, ",");
        TRY(write_cell(job, i));
    }
    write_text(&job->out, "]");
    return SDB_OK;
}

/* Returns SDB_END after the last row, or SDB_OK when a part of a stream is full. */
static sdb_status write_rows(struct api_job *job, bool is_streamed)
{
    struct query *query = job->data;

    do {
        const sdb_status status = sdb_stmt_step(query->stmt);

        if (!query->rows && (status == SDB_OK || status == SDB_END)) write_head(job);
        TRY(status);
        TRY(write_row(job, is_streamed ? job->out.buffer.size : 0));
    } while (!is_streamed || !api_job_is_full(job));
    return SDB_OK;
}

static void write_tail(struct api_job *job)
{
    static const char *const counter_names[] = {
        "nodes_created",  "nodes_deleted", "relationships_created", "relationships_deleted",
        "properties_set", "labels_added",  "labels_removed",        "indexes_created",
        "indexes_dropped"};
    const struct query *query = job->data;
    const char *separator = "";

    write_text(&job->out, query->rows ? "\n]" : "]");
    if (query->has_written && query->is_cypher) {
        write_text(&job->out, ",\"counters\":{");
        for (size_t i = 0; i < sizeof counter_names / sizeof *counter_names; i++) {
            if (!query->counters[i]) continue;
            sdb__write_format(&job->out, "%s\"%s\":", separator, counter_names[i]);
            sdb__write_int(&job->out, (int64_t)query->counters[i]);
            separator = ",";
        }
        write_text(&job->out, "}");
    } else if (query->has_written) {
        write_text(&job->out, ",\"changes\":");
        sdb__write_int(&job->out, query->changes);
        write_text(&job->out, ",\"last_insert_rowid\":");
        sdb__query_integer_write(&job->out, sdb_sql_last_rowid(job->connection->sql),
                                 query->tags_integers);
    }
    sdb__sql_write_warnings(&job->out, &job->connection->warnings);
    write_text(&job->out, "}");
}

/* ---- statements --------------------------------------------------------------------------- */

static void free_statement(struct query *query)
{
    sdb_stmt_free(query->stmt);
    query->stmt = NULL;
}

/* Skips white space, semicolons and comments. */
static const char *next_statement(const struct query *query, const char *at)
{
    for (;;) {
        if (ascii_is_space(*at) || *at == ';') {
            at++;
        } else if (strncmp(at, query->is_cypher ? "//" : "--", 2) == 0) {
            at += strcspn(at, "\n");
        } else if (strncmp(at, "/*", 2) == 0) {
            const char *end = strstr(at + 2, "*/");

            at = end ? end + 2 : at + strlen(at);
        } else {
            return at;
        }
    }
}

/* Prepares the statement at *at of text[0, size), and moves *at to the next one, or to `size`. */
static sdb_status prepare(struct api_job *job, const char *text, size_t size, size_t *at)
{
    struct query *query = job->data;
    const sdb_cypher_options options = {sizeof options, query->graph, SDB_CYPHER_JSON};
    sdb_sql *sql = job->connection->sql;
    size_t used = 0;
    sdb_status status;

    free_statement(query);
    status = query->is_cypher
                 ? sdb_cypher_prepare(sql, &options, text + *at, size - *at, &query->stmt, &used)
                 : sdb_stmt_prepare(sql, text + *at, size - *at, &query->stmt, &used);
    if (status == SDB_OK)
        *at = (size_t)(next_statement(query, text + *at + used) - text);
    else if (status == SDB_INVALID && sdb_sql_wrong_at(sql) != SDB_SQL_WHOLE)
        (void)snprintf(job->error_members, sizeof job->error_members, ",\"offset\":%zu",
                       *at + sdb_sql_wrong_at(sql));
    return status;
}

/* Runs the prepared statement to its end, inside the transaction. */
static sdb_status run_statement(struct api_job *job)
{
    struct query *query = job->data;
    sdb_sql *sql = job->connection->sql;
    const int64_t earlier_changes = sdb_sql_total_changes(sql);
    sdb_status status;

    if (!sdb_stmt_reads_only(query->stmt)) TRY(sdb__api_job_require_leader(job));
    query->rows = 0;
    status = write_rows(job, false);
    if (status != SDB_END) return status;
    query->has_written |= !sdb_stmt_reads_only(query->stmt);
    if (sdb_sql_total_changes(sql) != earlier_changes) query->changes += sdb_sql_changes(sql);
    for (int i = 0; query->is_cypher && i <= SDB_CYPHER_INDEXES_DROPPED; i++)
        query->counters[i] += sdb_cypher_count(query->stmt, (sdb_cypher_counter)i);
    return SDB_OK;
}

static void begin_result(struct query *query)
{
    query->rows = 0;
    query->has_written = false;
    query->changes = 0;
    memset(query->counters, 0, sizeof query->counters);
}

/* Runs all statements of a text. The result has the rows of the last one. */
static sdb_status run_text(struct api_job *job, const char *text, struct json params)
{
    struct query *query = job->data;
    const size_t result_start = job->out.buffer.size, size = strlen(text);
    size_t count = 0;

    begin_result(query);
    for (size_t at = 0; at < size;) {
        TRY(sdb__api_job_check(job));
        TRY(prepare(job, text, size, &at));
        if (!query->stmt) continue;
        TRY(bind_params(job, params, count++ || at < size));
        job->out.buffer.size = result_start;
        TRY(run_statement(job));
    }
    free_statement(query);
    if (!count) write_head(job);
    write_tail(job);
    return sdb__api_job_check_size(job, job->out.buffer.size);
}

/* ---- transactions ------------------------------------------------------------------------- */

static sdb_status run_prepared(struct api_job *job)
{
    struct query *query = job->data;
    sdb_status status;

    begin_result(query);
    status = run_statement(job);
    sdb_stmt_reset(query->stmt);
    if (status == SDB_OK) write_tail(job);
    return status;
}

static sdb_status run_script(struct api_job *job)
{
    struct query *query = job->data;
    const sdb_status status = run_text(job, query->text, query->params);

    free_statement(query);
    return status;
}

static sdb_status run_batch_item(struct api_job *job, struct json item)
{
    struct query *query = job->data;
    struct json_field fields[] = {{.name = text_member(query)}, {.name = "params"}};
    const char *text = "";

    sdb__arena_reset(&query->item_arena);
    if (*item.from == '"')
        fields[0].value = item;
    else
        TRY(sdb__fields_find(item, fields, 2));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_text(&fields[0], &query->item_arena, &text));
    sdb__statement_next(job->statement, (sdb_slice){text, strlen(text)});
    return run_text(job, text, fields[1].value);
}

static sdb_status run_batch(struct api_job *job)
{
    struct query *query = job->data;
    struct json_steps item = {.of = query->batch};

    write_text(&job->out, "{\"results\":[");
    for (size_t index = 0; sdb__json_next(&item); index++) {
        const size_t room = sizeof job->error_members;
        sdb_status status;
        size_t used;

        write_text(&job->out, index ? ",\n" : "\n");
        status = run_batch_item(job, item.value);
        if (status == SDB_OK) continue;
        free_statement(query);
        used = strlen(job->error_members);
        (void)snprintf(job->error_members + used, room - used, ",\"statement\":%zu", index);
        return status;
    }
    write_text(&job->out, "\n]}");
    return SDB_OK;
}

/* ---- requests ----------------------------------------------------------------------------- */

static bool is_plain_sql(const struct api_job *job)
{
    static const char type[] = "application/sql";
    const char *given = http_request_header(job->request->http, "content-type");

    return given && ascii_ncasecmp(given, type, strlen(type)) == 0 &&
           strchr("; ", given[strlen(type)]);
}

static sdb_status read_request(struct api_job *job)
{
    enum {
        TEXT, PARAMS, BATCH, TIMEOUT, TAG_INTEGERS, PREPARE, READ_ONLY, TAG_VECTORS, OWN_OPTION,
        FIELDS
    };
    struct query *query = job->data;
    const struct http_request *http = job->request->http;
    struct json_field fields[FIELDS] = {
        {.name = text_member(query)}, {.name = "params"},       {.name = "batch"},
        {.name = "timeout_ms"},       {.name = "tag_integers"}, {.name = "prepare"},
        {.name = "read_only"},        {.name = "tag_vectors"},
        {.name = query->is_cypher ? "graph" : "foreign_keys"}};
    uint64_t timeout_ms = job->timeout_ms;
    bool foreign_keys = false;

    if (!query->is_cypher && is_plain_sql(job)) {
        query->text = http->body_size ? http->body : "";
        if (strlen(query->text) == http->body_size &&
            utf8_is_valid(http->body, http->body_size))
            return SDB_OK;
        return FAIL(SDB_INVALID, "the SQL must be UTF-8 without NUL characters");
    }
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, FIELDS));
    query->params = fields[PARAMS].value;
    query->batch = fields[BATCH].value;
    if (!query->batch.from) TRY(sdb__field_require(&fields[TEXT]));
    if (query->batch.from &&
        (*query->batch.from != '[' || fields[TEXT].value.from || query->params.from))
        return FAIL(SDB_INVALID, "\"batch\" must be an array, and replaces \"%s\" and \"params\"",
                    text_member(query));
    TRY(sdb__field_text(&fields[TEXT], &job->arena, &query->text));
    TRY(sdb__field_number(&fields[TIMEOUT], 1, INT64_MAX, &timeout_ms));
    if (timeout_ms < job->timeout_ms) job->timeout_ms = timeout_ms;
    TRY(sdb__field_flag(&fields[TAG_INTEGERS], &query->tags_integers));
    TRY(sdb__field_flag(&fields[TAG_VECTORS], &query->tags_vectors));
    TRY(sdb__field_text(&fields[PREPARE], &job->arena, &job->prepare_id));
    TRY(sdb__field_flag(&fields[READ_ONLY], &query->is_read_only));
    if (query->is_read_only) TRY(sdb__sql_forbid_writes(job->connection));
    if (query->is_cypher) return sdb__field_text(&fields[OWN_OPTION], &job->arena, &query->graph);
    if (!fields[OWN_OPTION].value.from) return SDB_OK;
    TRY(sdb__field_flag(&fields[OWN_OPTION], &foreign_keys));
    return sdb__sql_set_foreign_keys(job->connection, foreign_keys);
}

static sdb_status stream_rows(struct api_job *job)
{
    const sdb_status status = write_rows(job, true);

    if (status == SDB_END) write_tail(job);
    return status;
}

/* Returns SDB_END when the result is complete. */
static sdb_status run_request(struct api_job *job)
{
    struct query *query = job->data;
    struct sql_connection *connection = job->connection;
    const size_t size = query->text ? strlen(query->text) : 0;
    size_t at = 0;

    if (query->text) {
        sdb__statement_next(job->statement, (sdb_slice){query->text, size});
        TRY(prepare(job, query->text, size, &at));
    }
    if (!query->stmt || at < size || *connection->prepare) {
        free_statement(query);
        TRY(sdb__api_job_transaction(job, true, query->text ? run_script : run_batch));
        return SDB_END;
    }
    TRY(bind_params(job, query->params, false));
    if (connection->finishes_prepared && !job->prepare_id) {
        TRY(run_prepared(job));
        job->has_committed = true;
        return SDB_END;
    }
    if ((sdb_stmt_reads_only(query->stmt) || connection->is_maintenance) && !job->prepare_id) {
        const sdb_status status = stream_rows(job);

        if (!connection->needs_transaction) return status;
        connection->needs_transaction = false;
        sdb_stmt_reset(query->stmt);
    }
    TRY(sdb__api_job_transaction(job, false, run_prepared));
    return SDB_END;
}

static sdb_status step_query(struct api_job *job)
{
    struct query *query = job->data;
    sdb_status status;

    if (job->is_streaming) {
        status = stream_rows(job);
    } else {
        query->item_arena.allocator = query->value_arena.allocator = job->server->allocator;
        TRY(read_request(job));
        status = run_request(job);
    }
    if (status == SDB_END) write_text(&job->out, "\n");
    /* The pool's message would blame the token. */
    if (query->is_read_only && sdb__sql_lacks_role(job->connection, status)) {
        job->connection->denial = NULL;
        return FAIL(SDB_READONLY, "the request is read_only, and this statement needs more than "
                                  "the read role");
    }
    /* A limit of the engine, such as integer overflow, is an error in the query. */
    if (status == SDB_LIMIT && !job->http_status) job->http_status = 400;
    return status;
}

static sdb_status step_cypher(struct api_job *job)
{
    ((struct query *)job->data)->is_cypher = true;
    return step_query(job);
}

static void release_query(struct api_job *job)
{
    struct query *query = job->data;

    free_statement(query);
    sdb__arena_done(&query->item_arena);
    sdb__arena_done(&query->value_arena);
}

static const struct api_job_type sql_job = {step_query, release_query, sizeof(struct query), true};
static const struct api_job_type cypher_job = {step_cypher, release_query, sizeof(struct query),
                                               true};

#define STATEMENT_MEMBERS(text)                                                                    \
    "\"" text "\":{\"type\":\"string\"},\"params\":{\"type\":[\"array\",\"object\"]}"
#define REQUEST_SCHEMA(text, own_option)                                                           \
    "{\"type\":\"object\",\"properties\":{" STATEMENT_MEMBERS(text) ","                            \
    "\"batch\":{\"type\":\"array\",\"items\":{\"type\":[\"string\",\"object\"],\"properties\":{"   \
    STATEMENT_MEMBERS(text) "}}},\"timeout_ms\":{\"type\":\"integer\"},"                           \
    "\"read_only\":{\"type\":\"boolean\"},\"tag_vectors\":{\"type\":\"boolean\"},"                 \
    "\"tag_integers\":{\"type\":\"boolean\"},\"prepare\":{\"type\":\"string\"}," own_option "}}"

static const char reply_schema[] =
    "{\"type\":\"object\",\"properties\":{"
    "\"columns\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}},"
    "\"rows\":{\"type\":\"array\",\"items\":{\"type\":\"array\"}},"
    "\"changes\":{\"type\":\"integer\"},\"last_insert_rowid\":{},"
    "\"counters\":{\"type\":\"object\"},"
    "\"warnings\":{\"type\":\"array\",\"items\":{\"type\":\"string\"}},"
    "\"results\":{\"type\":\"array\",\"description\":\"One such object for each item of a batch\"},"
    "\"error\":{\"type\":\"string\",\"description\":\"The query failed after these rows\"}}}";

static const struct route routes[] = {
    {"POST", "/v1/sql", SDB_ROLE_READ, ROUTE_READS, sdb__api_job_handle, &sql_job,
     .summary = "Run SQL in one transaction; changes need the write role",
     .body = {CONTENT_JSON, REQUEST_SCHEMA("sql", "\"foreign_keys\":{\"type\":\"boolean\"}")},
     .reply = {CONTENT_JSON, reply_schema}, .scope = {.rule = SCOPE_BY_HANDLER}},
    {"POST", "/v1/cypher", SDB_ROLE_READ, ROUTE_READS, sdb__api_job_handle, &cypher_job,
     .summary = "Run openCypher in one transaction; changes need the write role",
     .body = {CONTENT_JSON, REQUEST_SCHEMA("query", "\"graph\":{\"type\":\"string\"}")},
     .reply = {CONTENT_JSON, reply_schema}},
    {.method = NULL},
};

const struct service sdb__service_query = {
    .name = "query", .routes = routes, .accepts_fences = true};
