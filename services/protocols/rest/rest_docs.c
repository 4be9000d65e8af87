/* SPDX-License-Identifier: Apache-2.0 */
/* rest_docs.c: /v1/docs: the calls of sdb/doc.h, with their JSON texts passed through. */
#include <inttypes.h>
#include <sdb/doc.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/core/api_job.h"
#include "services/protocols/rest/rest.h"

enum { COLLECTION, INDEX_NAME }; /* the captures */

struct document_call {
    sdb_collection *collection;
    sdb_doc_cursor *cursor;
    uint64_t count; /* of documents written to the reply */
    sdb_doc_options options;
    const char *filter, *operand; /* the operand is an update, a pipeline or an index definition */
    sdb_status (*change)(struct api_job *job);
    unsigned open_flags;
};

static void release_call(struct api_job *job)
{
    struct document_call *call = job->data;

    sdb_doc_cursor_close(call->cursor);
    sdb_collection_close(call->collection);
    call->cursor = NULL;
    call->collection = NULL;
}

static sdb_status check_name(const struct api_job *job, int capture)
{
    const sdb_slice name = job->request->captures[capture];

    if (strlen(name.data) == name.size && utf8_is_valid(name.data, name.size)) return SDB_OK;
    return FAIL(SDB_INVALID, "a name must be UTF-8 without NUL characters");
}

static sdb_status open_collection(struct api_job *job)
{
    struct document_call *call = job->data;
    const char *name = job->request->captures[COLLECTION].data;
    sdb_status status;

    TRY(check_name(job, COLLECTION));
    job->connection->opens_collection = true;
    status = sdb_collection_open(job->connection->sql, name, call->open_flags, &call->collection);
    job->connection->opens_collection = false;
    return status == SDB_NOTFOUND ? FAIL(status, "no such collection: %s", name) : status;
}

/* ---- the members of a request ------------------------------------------------------------- */

static sdb_status read_member(struct api_job *job, const struct json_field *field)
{
    struct document_call *call = job->data;
    sdb_doc_options *options = &call->options;
    const struct {
        const char *name;
        const char **json;
        uint64_t *number;
        unsigned flag;
    } members[] = {
        {"filter", .json = &call->filter},         {"update", .json = &call->operand},
        {"pipeline", .json = &call->operand},      {"projection", .json = &options->projection},
        {"sort", .json = &options->sort},          {"skip", .number = &options->skip},
        {"limit", .number = &options->limit},      {"version", .number = &options->version},
        {"many", .flag = SDB_DOC_MANY},            {"upsert", .flag = SDB_DOC_UPSERT},
        {"canonical", .flag = SDB_DOC_CANONICAL},  {"explain", .flag = SDB_DOC_EXPLAIN},
        {"arrayFilters", .json = &options->array_filters}};

    for (size_t i = 0; i < sizeof members / sizeof *members; i++) {
        bool is_set = false;

        if (strcmp(members[i].name, field->name) != 0) continue;
        if (members[i].flag) {
            TRY(sdb__field_flag(field, &is_set));
            if (is_set) options->flags |= members[i].flag;
            return SDB_OK;
        }
        if (members[i].json) return sdb__field_json(field, &job->arena, members[i].json);
        /* Version 0 would mean no check at all. */
        return sdb__field_number(field, strcmp(field->name, "version") == 0, INT64_MAX,
                                 members[i].number);
    }
    return sdb__field_text(field, &job->arena, &options->hint);
}

/* `names` ends with NULL, and its first `required` members must be present. */
static sdb_status read_members(struct api_job *job, const char *const *names, size_t required)
{
    enum { MAX_MEMBERS = 8 };
    struct document_call *call = job->data;
    const struct http_request *http = job->request->http;
    struct json_field fields[MAX_MEMBERS] = {{.name = NULL}};
    size_t count = 0;

    for (; count < MAX_MEMBERS && names[count]; count++) fields[count].name = names[count];
    call->options.size = sizeof call->options;
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, count));
    for (size_t i = 0; i < count; i++) {
        if (i < required) TRY(sdb__field_require(&fields[i]));
        TRY(read_member(job, &fields[i]));
    }
    return SDB_OK;
}

#define MEMBERS(...) ((const char *const[]){__VA_ARGS__, NULL})

/* ---- reading ------------------------------------------------------------------------------ */

static void end_object(struct api_job *job)
{
    sdb__sql_write_warnings(&job->out, &job->connection->warnings);
    write_text(&job->out, "}\n");
}

static sdb_status stream_cursor(struct api_job *job, const char *array_name)
{
    struct document_call *call = job->data;

    if (!job->is_streaming) sdb__write_format(&job->out, "{\"%s\":[", array_name);
    while (!api_job_is_full(job)) {
        sdb_slice document;
        const sdb_status status = sdb_doc_next(call->cursor, &document);

        if (status == SDB_END) {
            write_text(&job->out, call->count ? "\n]" : "]");
            end_object(job);
        }
        TRY(status);
        TRY(sdb__api_job_check_size(job, document.size));
        write_text(&job->out, call->count++ ? ",\n" : "\n");
        sdb__write_bytes(&job->out, document.data, document.size);
    }
    return SDB_OK;
}

static sdb_status step_find(struct api_job *job)
{
    struct document_call *call = job->data;

    if (!call->cursor) {
        TRY(read_members(job, MEMBERS("filter", "projection", "sort", "skip", "limit", "hint",
                                      "canonical", "explain"), 0));
        TRY(open_collection(job));
        TRY(sdb_doc_find(call->collection, call->filter, &call->options, &call->cursor));
    }
    return stream_cursor(job, "documents");
}

static sdb_status step_aggregate(struct api_job *job)
{
    struct document_call *call = job->data;

    if (!call->cursor) {
        TRY(read_members(job, MEMBERS("pipeline", "hint", "canonical", "explain"), 1));
        TRY(open_collection(job));
        TRY(sdb_doc_aggregate(call->collection, call->operand, &call->options, &call->cursor));
    }
    return stream_cursor(job, "documents");
}

static sdb_status step_list_indexes(struct api_job *job)
{
    struct document_call *call = job->data;

    if (!call->cursor) {
        TRY(open_collection(job));
        TRY(sdb_doc_list_indexes(call->collection, &call->cursor));
    }
    return stream_cursor(job, "indexes");
}

static sdb_status step_count(struct api_job *job)
{
    struct document_call *call = job->data;

    TRY(read_members(job, MEMBERS("filter"), 0));
    TRY(open_collection(job));
    TRY(sdb_doc_count(call->collection, call->filter, &call->count));
    sdb__write_format(&job->out, "{\"count\":%" PRIu64 "}\n", call->count);
    return SDB_END;
}

/* ---- writing ------------------------------------------------------------------------------ */

static sdb_status attempt_change(struct api_job *job)
{
    const struct document_call *call = job->data;
    sdb_status status = open_collection(job);

    if (status == SDB_OK) status = call->change(job);
    release_call(job);
    return status;
}

static sdb_status run_change(struct api_job *job, unsigned open_flags,
                             sdb_status (*change)(struct api_job *job))
{
    struct document_call *call = job->data;

    call->open_flags = open_flags;
    call->change = change;
    TRY(sdb__api_job_transaction(job, false, attempt_change));
    return SDB_END;
}

static void write_inserted(struct api_job *job, const sdb_doc_result *result)
{
    sdb__write_format(&job->out, "\"inserted\":%" PRIu64, result->inserted);
    if (result->inserted && result->id) sdb__write_format(&job->out, ",\"id\":%s", result->id);
    end_object(job);
}

static sdb_status insert_documents(struct api_job *job)
{
    const struct document_call *call = job->data;
    const struct http_request *http = job->request->http;
    sdb_doc_result result = {.size = sizeof result};

    TRY(sdb_doc_insert(call->collection, http->body_size ? http->body : "", http->body_size,
                       &result));
    write_text(&job->out, "{");
    write_inserted(job, &result);
    return SDB_OK;
}

static sdb_status update_documents(struct api_job *job)
{
    const struct document_call *call = job->data;
    sdb_doc_result result = {.size = sizeof result};

    TRY(sdb_doc_update(call->collection, call->filter, call->operand, &call->options, &result));
    sdb__write_format(&job->out, "{\"matched\":%" PRIu64 ",\"modified\":%" PRIu64 ",",
                      result.matched, result.modified);
    write_inserted(job, &result);
    return SDB_OK;
}

static sdb_status delete_documents(struct api_job *job)
{
    const struct document_call *call = job->data;
    sdb_doc_result result = {.size = sizeof result};

    TRY(sdb_doc_delete(call->collection, call->filter, &call->options, &result));
    sdb__write_format(&job->out, "{\"deleted\":%" PRIu64 "}\n", result.modified);
    return SDB_OK;
}

static sdb_status write_pipeline_results(struct api_job *job)
{
    struct document_call *call = job->data;
    sdb_slice document;

    call->options.flags |= SDB_DOC_WRITE;
    TRY(sdb_doc_aggregate(call->collection, call->operand, &call->options, &call->cursor));
    if (sdb_doc_next(call->cursor, &document) == SDB_END) return SDB_OK;
    return FAIL(SDB_INVALID, "the pipeline must end in $out or $merge");
}

static sdb_status create_index(struct api_job *job)
{
    const struct document_call *call = job->data;

    return sdb_doc_create_index(call->collection, call->operand);
}

static sdb_status drop_index(struct api_job *job)
{
    const struct document_call *call = job->data;

    return sdb_doc_drop_index(call->collection, job->request->captures[INDEX_NAME].data);
}

static sdb_status step_insert(struct api_job *job)
{
    return run_change(job, SDB_DOC_CREATE, insert_documents);
}

static sdb_status step_update(struct api_job *job)
{
    const struct document_call *call = job->data;

    TRY(read_members(job, MEMBERS("filter", "update", "many", "upsert", "version", "hint",
                                  "arrayFilters"), 2));
    return run_change(job, call->options.flags & SDB_DOC_UPSERT ? SDB_DOC_CREATE : 0,
                      update_documents);
}

static sdb_status step_delete(struct api_job *job)
{
    TRY(read_members(job, MEMBERS("filter", "many", "version", "hint"), 1));
    return run_change(job, 0, delete_documents);
}

static sdb_status step_materialize(struct api_job *job)
{
    TRY(read_members(job, MEMBERS("pipeline", "hint"), 1));
    return run_change(job, 0, write_pipeline_results);
}

static sdb_status step_create_index(struct api_job *job)
{
    struct document_call *call = job->data;
    struct json_field definition = {.name = "definition"};

    TRY(sdb__fields_parse(job->request->http->body, job->request->http->body_size,
                          &definition.value));
    TRY(sdb__field_json(&definition, &job->arena, &call->operand));
    return run_change(job, SDB_DOC_CREATE, create_index);
}

static sdb_status step_drop_index(struct api_job *job)
{
    TRY(check_name(job, INDEX_NAME));
    return run_change(job, 0, drop_index);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define JOB(step)                                                                                  \
    sdb__api_job_handle,                                                                           \
        &(const struct api_job_type){step, release_call, sizeof(struct document_call), true}

#define MEMBER(name, type) "\"" name "\":{\"type\":\"" type "\"}"
#define OBJECT(members) {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{" members "}}"}
#define FILTER_AND_HINT MEMBER("filter", "object") "," MEMBER("hint", "string")
#define OUTPUT_OPTIONS MEMBER("canonical", "boolean") "," MEMBER("explain", "boolean")
#define CHANGE_OPTIONS                                                                             \
    FILTER_AND_HINT "," MEMBER("many", "boolean") "," MEMBER("version", "integer")
#define WARNINGS MEMBER("warnings", "array")
#define INSERTED MEMBER("inserted", "integer") ",\"id\":{}," WARNINGS
#define DOCUMENTS OBJECT(MEMBER("documents", "array") "," WARNINGS)

static const struct route routes[] = {
    {"POST", "/v1/docs/{collection}", SDB_ROLE_WRITE, 0, JOB(step_insert),
     .summary = "Insert a document or an array of them, creating the collection if needed",
     .body = {CONTENT_JSON, "{\"type\":[\"object\",\"array\"]}"}, .reply = OBJECT(INSERTED),
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/find", SDB_ROLE_READ, ROUTE_READS, JOB(step_find),
     .summary = "Find documents",
     .body = OBJECT(FILTER_AND_HINT "," MEMBER("projection", "object") ","
                    MEMBER("sort", "object") "," MEMBER("skip", "integer") ","
                    MEMBER("limit", "integer") "," OUTPUT_OPTIONS),
     .reply = DOCUMENTS, .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/count", SDB_ROLE_READ, ROUTE_READS, JOB(step_count),
     .summary = "Count documents", .body = OBJECT(MEMBER("filter", "object")),
     .reply = OBJECT(MEMBER("count", "integer")), .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/aggregate", SDB_ROLE_READ, ROUTE_READS, JOB(step_aggregate),
     .summary = "Run an aggregation pipeline",
     .body = OBJECT(MEMBER("pipeline", "array") "," MEMBER("hint", "string") "," OUTPUT_OPTIONS),
     .reply = DOCUMENTS, .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/materialize", SDB_ROLE_WRITE, 0, JOB(step_materialize),
     .summary = "Run a pipeline that ends in $out or $merge",
     .body = OBJECT(MEMBER("pipeline", "array") "," MEMBER("hint", "string")), .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/update", SDB_ROLE_WRITE, 0, JOB(step_update),
     .summary = "Update the first matching document, or all with many",
     .body = OBJECT(CHANGE_OPTIONS ",\"update\":{\"type\":[\"object\",\"array\"]},"
                    MEMBER("upsert", "boolean") "," MEMBER("arrayFilters", "array")),
     .reply = OBJECT(MEMBER("matched", "integer") "," MEMBER("modified", "integer") "," INSERTED),
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/delete", SDB_ROLE_WRITE, 0, JOB(step_delete),
     .summary = "Delete the first matching document, or all with many",
     .body = OBJECT(CHANGE_OPTIONS), .reply = OBJECT(MEMBER("deleted", "integer")),
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"GET", "/v1/docs/{collection}/indexes", SDB_ROLE_READ, 0, JOB(step_list_indexes),
     .summary = "List the indexes of a collection", .reply = OBJECT(MEMBER("indexes", "array")),
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"POST", "/v1/docs/{collection}/indexes", SDB_ROLE_WRITE, 0, JOB(step_create_index),
     .summary = "Create an index from its definition, such as {\"age\":1}",
     .body = {CONTENT_JSON, "{\"type\":\"object\"}"}, .status = 204,
     .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {"DELETE", "/v1/docs/{collection}/indexes/{name}", SDB_ROLE_WRITE, 0, JOB(step_drop_index),
     .summary = "Drop an index", .status = 204, .scope = {SCOPE_BY_NAME, SCOPE_COLLECTION}},
    {.method = NULL},
};

const struct service sdb__service_docs = {
    .name = "documents", .routes = routes, .accepts_fences = true};
