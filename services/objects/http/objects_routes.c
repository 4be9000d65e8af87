/* SPDX-License-Identifier: Apache-2.0 */
/*
 * objects_routes.c: /v1/objects.
 *
 * Request bodies are buffered, so that followers can forward them and Idempotency-Key works. An
 * object that exceeds max_body is uploaded in parts. Downloads are streamed.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/objects/store/obj_json.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/objects/http/object_transfer.h"
#include "services/objects/http/objects_service.h"

#define DB_AND_TXN(call) (call)->request->server->db, (call)->txn

enum { MAX_ENTRIES = 1000 };

struct object_call {
    const struct api_request *request;
    sdb_txn *txn;
    struct text_writer *out;
    int *http_status;
    sdb_object_writer **writer; /* a job keeps it, so that a conflict repeats only the commit */
    struct arena arena;
    sdb_object_name name;
    bool is_upload; /* name.version is an upload id */
    sdb_object_options options;
    uint64_t listed, limit;
};

struct object_action {
    struct api_job_type job;
    sdb_status (*run)(struct object_call *call);
};

/* ---- reading requests --------------------------------------------------------------------- */

static sdb_status take_text(sdb_slice bytes, const char *what, const char **out_text)
{
    if (!bytes.data) return SDB_OK;
    if (strlen(bytes.data) != bytes.size) return FAIL(SDB_INVALID, "%s contains NUL", what);
    *out_text = bytes.data;
    return SDB_OK;
}

static sdb_status query_text(struct object_call *call, const char *name, const char **out_text)
{
    sdb_slice bytes = {0};

    TRY(sdb__api_query_bytes(call->request, name, &call->arena, &bytes));
    return take_text(bytes, name, out_text);
}

/* A condition that was silently ignored could lose an update, so other forms are refused. */
static sdb_status read_conditions(struct object_call *call)
{
    const struct http_request *http = call->request->http;
    const char *match = http_request_header(http, "if-match");
    const char *none = *call->request->route->method == 'G'
                           ? NULL : http_request_header(http, "if-none-match");

    if (none && strcmp(none, "*") != 0) return FAIL(SDB_INVALID, "If-None-Match must be *");
    call->options.if_absent = none;
    call->options.if_match = match;
    if (match && *match == '"') {
        struct json_field field = {.name = "If-Match"};

        if (!sdb__json_whole((const uint8_t *)match, strlen(match), &field.value))
            return FAIL(SDB_INVALID, "If-Match must be one ETag or *");
        TRY(sdb__field_text(&field, &call->arena, &call->options.if_match));
    }
    return query_text(call, "if_match", &call->options.if_match);
}

static sdb_status read_request(struct object_call *call)
{
    const struct api_request *request = call->request;
    sdb_object_attributes *attributes = &call->options.attributes;
    const char *storage = NULL;

    call->arena.allocator = request->server->allocator;
    call->options.size = sizeof call->options;
    TRY(take_text(request->captures[0], "the bucket name", &call->name.bucket));
    TRY(take_text(request->captures[1], "the key", &call->name.key));
    TRY(query_text(call, "upload", &call->name.version));
    call->is_upload = call->name.version;
    if (!call->is_upload) TRY(query_text(call, "version", &call->name.version));
    attributes->content_type = http_request_header(request->http, "content-type");
    TRY(query_text(call, "content_type", &attributes->content_type));
    TRY(query_text(call, "tags", &attributes->tags));
    TRY(query_text(call, "storage", &storage));
    if (storage) TRY(sdb_storage_class_parse(storage, &call->options.storage));
    return read_conditions(call);
}

/* ---- buckets ------------------------------------------------------------------------------ */

static sdb_status write_bucket(struct object_call *call, const sdb_bucket *bucket)
{
    uint64_t objects, bytes;
    sdb_slice rules;

    TRY(sdb_bucket_usage(DB_AND_TXN(call), bucket->name, &objects, &bytes));
    TRY(sdb_bucket_config_get(DB_AND_TXN(call), bucket->name, SDB_BUCKET_LIFECYCLE, &rules));
    write_text(call->out, "{\"name\":");
    write_cstring(call->out, bucket->name);
    sdb__write_format(call->out, ",\"objects\":%" PRIu64 ",\"bytes\":%" PRIu64 ",\"created_ms\":%"
                      PRIu64 ",\"storage\":\"%s\",\"versioning\":\"%s\",\"lifecycle\":", objects,
                      bytes, bucket->created_ms, sdb_storage_class_name(bucket->storage),
                      obj_versioning_name(bucket->versioning));
    sdb__write_bytes(call->out, rules.data, rules.size);
    write_text(call->out, rules.size ? "}" : "[]}");
    return SDB_OK;
}

static sdb_status list_buckets(struct object_call *call)
{
    sdb_bucket bucket = {0};
    const char *after = "";
    struct token_scope scope;
    sdb_status status;

    TRY(sdb__auth_scope(call->request->server, call->request->credential, &scope));
    TRY(query_text(call, "after", &after));
    (void)snprintf(bucket.name, sizeof bucket.name, "%s", after);
    write_text(call->out, "{\"buckets\":[");
    while ((status = sdb_bucket_next(DB_AND_TXN(call), &bucket)) == SDB_OK &&
           call->out->buffer.size < API_JOB_PART_BYTES) {
        /* The entry has the totals of the whole bucket, so a grant for a prefix is not enough. */
        const struct scope_need need = {SCOPE_BUCKET, .name = scope_name(bucket.name)};

        if (!sdb__scope_allows(&scope, need)) continue;
        if (call->listed++) write_text(call->out, ",");
        TRY(write_bucket(call, &bucket));
    }
    sdb__write_format(call->out, "],\"truncated\":%s}", status == SDB_OK ? "true" : "false");
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status put_bucket(struct object_call *call)
{
    const struct http_request *http = call->request->http;
    const sdb_storage_class storage = sdb__objects_default_storage(call->request->server);
    const sdb_slice body = http->body_size ? (sdb_slice){http->body, http->body_size}
                                           : (sdb_slice){"{}", 2};
    struct json settings;
    sdb_bucket bucket;

    TRY(sdb__fields_parse(body.data, body.size, &settings));
    TRY(sdb__obj_configure(DB_AND_TXN(call), call->name.bucket, storage, settings, &call->arena));
    TRY(sdb_bucket_get(DB_AND_TXN(call), call->name.bucket, &bucket));
    return write_bucket(call, &bucket);
}

static sdb_status drop_bucket(struct object_call *call)
{
    write_text(call->out, "{}");
    return sdb_bucket_drop(DB_AND_TXN(call), call->name.bucket);
}

/* ---- objects ------------------------------------------------------------------------------ */

static void write_object(struct text_writer *out, const sdb_object *object)
{
    const sdb_object_attributes *attributes = &object->attributes;

    write_text(out, "{\"key\":");
    write_cstring(out, object->key);
    if (object->is_prefix) {
        write_text(out, ",\"is_prefix\":true}");
        return;
    }
    sdb__write_format(out, ",\"size\":%" PRIu64 ",\"modified_ms\":%" PRIu64 ",\"etag\":\"%s\"",
                      object->size, object->modified_ms, object->etag);
    sdb__write_format(out, ",\"version\":\"%s\",\"storage\":\"%s\",\"is_latest\":%s",
                      object->version, sdb_storage_class_name(object->storage),
                      object->is_latest ? "true" : "false");
    if (object->is_delete_marker) write_text(out, ",\"is_delete_marker\":true");
    write_text(out, ",\"content_type\":");
    write_cstring(out, attributes->content_type);
    write_text(out, ",\"tags\":");
    write_cstring(out, attributes->tags);
    write_text(out, ",\"metadata\":{");
    for (size_t i = 0; i < attributes->metadata_count; i++) {
        if (i) write_text(out, ",");
        write_cstring(out, attributes->metadata[i].name);
        write_text(out, ":");
        write_cstring(out, attributes->metadata[i].value);
    }
    write_text(out, "}}");
}

static sdb_status write_entry(void *context, const sdb_object *entry)
{
    struct object_call *call = context;

    if (++call->listed > call->limit) return SDB_END;
    if (call->listed > 1) write_text(call->out, ",\n");
    write_object(call->out, entry);
    return SDB_OK;
}

static sdb_status list_objects(struct object_call *call)
{
    sdb_list_options options = {.size = sizeof options};
    const char *what = "objects";

    call->limit = MAX_ENTRIES;
    TRY(sdb__api_query_number(call->request, "limit", 1, MAX_ENTRIES, &call->limit));
    TRY(query_text(call, "prefix", &options.prefix));
    TRY(query_text(call, "delimiter", &options.delimiter));
    TRY(query_text(call, "after", &options.after));
    TRY(query_text(call, "after_version", &options.after_version));
    TRY(query_text(call, "list", &what));
    if (strcmp(what, "versions") == 0) options.what = SDB_LIST_VERSIONS;
    else if (strcmp(what, "uploads") == 0) options.what = SDB_LIST_UPLOADS;
    else if (strcmp(what, "objects") != 0)
        return FAIL(SDB_INVALID, "list must be objects, versions or uploads");
    write_text(call->out, "{\"objects\":[");
    TRY(sdb_object_list(DB_AND_TXN(call), call->name.bucket, &options, write_entry, call));
    sdb__write_format(call->out, "],\"truncated\":%s}",
                      call->listed > call->limit ? "true" : "false");
    return SDB_OK;
}

static sdb_status write_result(struct object_call *call, sdb_status status,
                               const sdb_object_result *result)
{
    if (status == SDB_CONSTRAINT) *call->http_status = 412;
    TRY(status);
    sdb__write_format(call->out, "{\"etag\":\"%s\",\"version\":\"%s\",\"size\":%" PRIu64 "}",
                      result->etag, result->version, result->size);
    return SDB_OK;
}

static sdb_status write_body(struct object_call *call)
{
    const struct http_request *http = call->request->http;
    sdb_storage_class storage = call->options.storage;
    sdb_object_reader *upload;
    sdb_bucket bucket;

    TRY(sdb_bucket_get(DB_AND_TXN(call), call->name.bucket, &bucket));
    if (call->is_upload) {
        TRY(sdb_multipart_open(DB_AND_TXN(call), &call->name, &upload));
        storage = sdb_object_info(upload)->storage;
        sdb_object_close(upload);
    }
    TRY(sdb_object_writer_open(call->request->server->db, storage ? storage : bucket.storage,
                               call->writer));
    return sdb_object_write(*call->writer, http->body, http->body_size);
}

static sdb_status read_part_number(struct object_call *call, const char *name, uint64_t *number)
{
    TRY(sdb__api_query_number(call->request, name, 1, SDB_OBJECT_PARTS_MAX, number));
    if (call->is_upload == (*number != 0)) return SDB_OK;
    return FAIL(SDB_INVALID, "upload and %s must be given together", name);
}

static sdb_status put_object(struct object_call *call)
{
    sdb_object_result result;
    uint64_t part = 0;
    sdb_status status;

    TRY(read_part_number(call, "part", &part));
    if (!*call->writer) TRY(write_body(call));
    if (part)
        status = sdb_multipart_put(*call->writer, call->txn, &call->name, (unsigned)part, NULL,
                                   &result);
    else
        status = sdb_object_writer_commit(*call->writer, call->txn, &call->name, &call->options,
                                          &result);
    return write_result(call, status, &result);
}

static sdb_status post_upload(struct object_call *call)
{
    sdb_object_result result;
    sdb_object_part *parts;
    uint64_t count = 0;

    if (call->request->http->body_size)
        return FAIL(SDB_INVALID, "this POST takes no body; store an object or a part with PUT");
    TRY(read_part_number(call, "parts", &count));
    if (!count) {
        if (call->options.if_match || call->options.if_absent)
            return FAIL(SDB_INVALID, "send a condition with the request that completes the upload");
        TRY(sdb_multipart_begin(DB_AND_TXN(call), &call->name, &call->options, &result));
        sdb__write_format(call->out, "{\"upload\":\"%s\"}", result.version);
        return SDB_OK;
    }
    parts = sdb__arena_alloc(&call->arena, count * sizeof *parts);
    if (!parts) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) parts[i] = (sdb_object_part){i + 1, NULL};
    return write_result(call, sdb_multipart_complete(DB_AND_TXN(call), &call->name, parts, count, 0,
                                                     &call->options, &result), &result);
}

static sdb_status delete_object(struct object_call *call)
{
    sdb_object_result result = {0};
    const sdb_status status =
        call->is_upload ? sdb_multipart_abort(DB_AND_TXN(call), &call->name)
                        : sdb_object_delete(DB_AND_TXN(call), &call->name, &call->options, &result);

    return write_result(call, status, &result);
}

/* After SDB_OK, the request is finished and the reader is closed. */
static sdb_status send_object(struct api_request *request, const struct object_call *call,
                              sdb_object_reader *reader)
{
    const sdb_object *object = sdb_object_info(reader);
    const char *match = call->options.if_match, *type = object->attributes.content_type;
    struct text_writer out = {.allocator = request->server->allocator};
    uint64_t offset = 0, length = UINT64_MAX;
    char etag[SDB_OBJECT_ID_SIZE + 2];
    bool wants_info = false;

    if (match && strcmp(match, "*") != 0 && strcmp(match, object->etag) != 0)
        return FAIL(SDB_CONSTRAINT, "the object has another ETag");
    TRY(sdb__api_query_number(request, "offset", 0, object->size, &offset));
    TRY(sdb__api_query_number(request, "length", 0, INT64_MAX, &length));
    TRY(sdb__api_query_flag(request, "info", &wants_info));
    if (wants_info) {
        write_object(&out, object);
        sdb__api_reply(request, 200, &out);
        sdb_object_close(reader);
        return SDB_OK;
    }
    (void)snprintf(etag, sizeof etag, "\"%s\"", object->etag);
    (void)sdb__http_add_header(request->http, "ETag", etag);
    /* An uploaded page must not run in the origin of the console. */
    (void)sdb__http_add_header(request->http, "Content-Security-Policy", "sandbox");
    (void)sdb__http_add_header(request->http, "Content-Disposition", "attachment");
    sdb__objects_send(request->server, request->http, 200, *type ? type : CONTENT_BYTES, reader,
                      offset, length < object->size - offset ? length : object->size - offset);
    return SDB_OK;
}

struct object_get {
    struct api_request *request;
    struct object_call call;
    sdb_object_reader *reader;
};

static sdb_status open_for_get(void *context)
{
    struct object_get *get = context;

    TRY(read_request(&get->call));
    return sdb_object_open(DB_AND_TXN(&get->call), &get->call.name, 0, &get->reader);
}

static void finish_get(void *context, sdb_status status)
{
    struct object_get *get = context;
    struct api_request *request = get->request;
    const sdb_allocator *allocator = request->server->allocator;

    if (status == SDB_OK) status = send_object(request, &get->call, get->reader);
    if (status != SDB_OK) sdb_object_close(get->reader);
    if (status == SDB_CONSTRAINT) sdb__api_error(request, 412, status, "%s", sdb_errmsg());
    else if (status != SDB_OK) sdb__api_fail(request, status);
    sdb__arena_done(&get->call.arena);
    sdb__mem_free(allocator, get);
}

static void handle_get(struct api_request *request)
{
    struct object_get *get = sdb__mem_alloc(request->server->allocator, sizeof *get);

    if (!get) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *get = (struct object_get){.request = request, .call.request = request};
    request->read = (struct server_read){.run = open_for_get, .done = finish_get, .context = get};
    sdb__read_submit(request->server, &request->read);
}

/* ---- running actions ---------------------------------------------------------------------- */

static sdb_status run_action(struct object_call *call)
{
    const struct object_action *action = call->request->route->argument;
    sdb_status status = read_request(call);

    if (status == SDB_OK) status = action->run(call);
    sdb__arena_done(&call->arena);
    return status;
}

static sdb_status run_in_txn(sdb_txn *txn, void *context)
{
    struct api_job *job = context;

    job->out.buffer.size = 0;
    return run_action(
        &(struct object_call){job->request, txn, &job->out, &job->http_status,
                              .writer = job->data});
}

static sdb_status run_write(struct api_job *job)
{
    return run_in_txn(job->txn, job);
}

static sdb_status step_job(struct api_job *job)
{
    TRY(*job->request->route->method == 'G'
            ? sdb_txn_run(job->server->db, SDB_TXN_READ, run_in_txn, job, 0)
            : sdb__api_job_transaction(job, false, run_write));
    return SDB_END;
}

static void release_job(struct api_job *job)
{
    sdb_object_writer_close(*(sdb_object_writer **)job->data);
}

static sdb_status run_in_batch(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    sdb_object_writer *writer = NULL;
    const sdb_status status = run_action(
        &(struct object_call){request, txn, out, &request->http_status, .writer = &writer});

    sdb_object_writer_close(writer);
    return status;
}

static void handle_put(struct api_request *request)
{
    if (request->http->body_size > SDB_OBJECT_INLINE_MAX) sdb__api_job_handle(request);
    else sdb__api_write(request, run_in_batch, NULL);
}

/* ---- the table ---------------------------------------------------------------------------- */

#define ACTION(fn) &(const struct object_action){{step_job, release_job, sizeof(void *), false}, fn}
#define ON_WORKER(role, fn) (role), 0, sdb__api_job_handle, ACTION(fn)
#define QUERY(...) .query = (const struct route_parameter[]){__VA_ARGS__, {0}}
#define VERSION_ID {"version", "string", "A version instead of the latest."}
#define IF_MATCH {"if_match", "string", "The ETag that the object must have, as with If-Match."}
#define UPLOAD_ID {"upload", "string", "The id of a multipart upload."}
#define ATTRIBUTES                                                                                 \
    {"content_type", "string", "Overrides Content-Type."},                                         \
    {"tags", "string", "Tags for lifecycle rules: a=1&b=2."},                                      \
    {"storage", "string", "database, replicated or erasure."}

#define INTEGER(name) ",\"" name "\":" SCHEMA_INTEGER
#define STRING(name) ",\"" name "\":" SCHEMA_STRING
#define FLAG(name) ",\"" name "\":" SCHEMA_BOOLEAN
#define SETTINGS "\"lifecycle\":" SCHEMA_ARRAY(SCHEMA_OBJECT("")) STRING("storage")
#define BUCKET                                                                                     \
    SCHEMA_OBJECT(SETTINGS STRING("name") STRING("versioning") INTEGER("objects")                  \
                  INTEGER("bytes") INTEGER("created_ms"))
#define RESULT "\"etag\":" SCHEMA_STRING STRING("version") INTEGER("size")
#define OBJECT                                                                                     \
    SCHEMA_OBJECT(RESULT STRING("key") INTEGER("modified_ms") STRING("storage") STRING("tags")     \
                  STRING("content_type") FLAG("is_latest") FLAG("is_delete_marker")                \
                  FLAG("is_prefix") ",\"metadata\":" SCHEMA_OBJECT(""))
#define PAGE(name, item) SCHEMA_OBJECT("\"" name "\":" SCHEMA_ARRAY(item) FLAG("truncated"))
#define MAINTENANCE                                                                                \
    SCHEMA_OBJECT("\"running\":" SCHEMA_BOOLEAN STRING("last_error") INTEGER("expired")            \
                  INTEGER("transitioned") INTEGER("aborted_uploads") INTEGER("collected_blobs")    \
                  INTEGER("scrubbed_bytes") INTEGER("repaired_shards") INTEGER("moved_shards")     \
                  INTEGER("degraded_blobs") INTEGER("lost_blobs"))
#define BUCKET_PATH "/v1/objects/{bucket}"
#define OBJECT_PATH BUCKET_PATH "/{key...}"

const struct route sdb__objects_routes[] = {
    {"GET", "/v1/objects", ON_WORKER(SDB_ROLE_READ, list_buckets), "List buckets",
     QUERY({"after", "string", "Continue after this bucket."}),
     .reply = {CONTENT_JSON, PAGE("buckets", BUCKET)}, .scope = {.rule = SCOPE_BY_HANDLER}},
    {"PUT", BUCKET_PATH, ON_WORKER(SDB_ROLE_WRITE, put_bucket), "Create or configure a bucket",
     .body = {CONTENT_JSON, SCHEMA_OBJECT(SETTINGS FLAG("versioning"))},
     .reply = {CONTENT_JSON, BUCKET}, .scope = {SCOPE_BY_NAME, SCOPE_BUCKET}},
    {"DELETE", BUCKET_PATH, ON_WORKER(SDB_ROLE_WRITE, drop_bucket), "Delete an empty bucket",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("")}, .scope = {SCOPE_BY_NAME, SCOPE_BUCKET}},
    {"GET", BUCKET_PATH, ON_WORKER(SDB_ROLE_READ, list_objects), "List the objects of a bucket",
     QUERY({"list", "string", "objects (the default), versions or uploads."},
           {"prefix", "string", "Only keys that begin with this."},
           {"delimiter", "string", "Groups keys into common prefixes."},
           {"after", "string", "Continue after this key."},
           {"after_version", "string", "Continue after this version or upload of that key."},
           {"limit", "integer", "At most 1000, which is the default."}),
     .reply = {CONTENT_JSON, PAGE("objects", OBJECT)}, .scope = {SCOPE_BY_PREFIX, SCOPE_BUCKET}},
    {"GET", OBJECT_PATH, SDB_ROLE_READ, 0, handle_get, NULL, "Download an object",
     QUERY(VERSION_ID, IF_MATCH, {"offset", "integer", "The first byte."},
           {"length", "integer", "At most this many bytes."},
           {"info", "boolean", "Return its description as JSON instead."}),
     .reply = {CONTENT_BYTES, NULL}, .scope = {SCOPE_BY_KEY, SCOPE_BUCKET}},
    {"PUT", OBJECT_PATH, SDB_ROLE_WRITE, 0, handle_put, ACTION(put_object),
     "Store an object, or a part of an upload",
     QUERY(ATTRIBUTES, IF_MATCH, UPLOAD_ID, {"part", "integer", "Its number, from 1."}),
     .body = {CONTENT_BYTES, NULL}, .reply = {CONTENT_JSON, SCHEMA_OBJECT(RESULT)},
     .scope = {SCOPE_BY_KEY, SCOPE_BUCKET}},
    {"POST", OBJECT_PATH, ON_WORKER(SDB_ROLE_WRITE, post_upload),
     "Begin or complete a multipart upload",
     QUERY(ATTRIBUTES, IF_MATCH, UPLOAD_ID, {"parts", "integer", "The number of parts to join."}),
     /* A follower forwards only a declared body, and the leader must see one to refuse it. */
     .body = {CONTENT_BYTES, "{\"type\":\"string\",\"maxLength\":0}"},
     .reply = {CONTENT_JSON, SCHEMA_OBJECT(RESULT STRING("upload"))},
     .scope = {SCOPE_BY_KEY, SCOPE_BUCKET}},
    {"DELETE", OBJECT_PATH, ON_WORKER(SDB_ROLE_WRITE, delete_object),
     "Delete an object, a version or an upload", QUERY(VERSION_ID, IF_MATCH, UPLOAD_ID),
     .reply = {CONTENT_JSON, SCHEMA_OBJECT(RESULT)}, .scope = {SCOPE_BY_KEY, SCOPE_BUCKET}},
    {"GET", "/v1/object-maintenance", SDB_ROLE_ADMIN, ROUTE_LEADER, sdb__objects_report, NULL,
     "Report on lifecycle rules, garbage collection and scrubbing", .status = 200,
     .reply = {CONTENT_JSON, MAINTENANCE}},
    {"POST", "/v1/object-maintenance", SDB_ROLE_ADMIN, 0, sdb__objects_maintain, NULL,
     "Start lifecycle rules, garbage collection and a scrub", .status = 202,
     QUERY({"claim", "boolean", "First make this database the owner of its drives."}),
     .reply = {CONTENT_JSON, MAINTENANCE}},
    {0}};
