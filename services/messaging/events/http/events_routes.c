/* SPDX-License-Identifier: Apache-2.0 */
/*
 * events_routes.c: the routes under /v1/events.
 *
 * An append runs in the write batch. If its stream has an inline projection, it moves to a worker,
 * because a client's SQL must not hold up the other writes.
 */
#include <inttypes.h>

#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/core/request_write.h"
#include "services/core/write_batch.h"
#include "services/messaging/events/http/events_service.h"

/* ---- appends ------------------------------------------------------------------------------ */

static sdb_status parse_event(struct json object, struct arena *arena, sdb_event_data *out_event)
{
    struct json_field fields[] = {
        {.name = "type"}, {.name = "data"}, {.name = "metadata"}, {.name = "id"}};

    *out_event = (sdb_event_data){0};
    TRY(sdb__fields_find(object, fields, 4));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_text(&fields[0], arena, &out_event->type));
    TRY(sdb__field_json(&fields[1], arena, &out_event->data));
    TRY(sdb__field_json(&fields[2], arena, &out_event->metadata));
    return sdb__field_text(&fields[3], arena, &out_event->id);
}

sdb_status sdb__events_parse_batch(sdb_slice body, struct arena *arena, sdb_event_batch *batch)
{
    struct json_field fields[] = {{.name = "events"}, {.name = "expected_version"}};
    struct json items[SDB_EVENTS_BATCH_MAX + 1];
    uint64_t expected = 0;
    sdb_event_data *events;
    size_t count = 0;

    TRY(sdb__fields_of_body(body.data, body.size, fields, 2));
    TRY(sdb__field_number(&fields[1], 0, INT64_MAX, &expected));
    if (!fields[0].value.from || *fields[0].value.from != '[')
        return FAIL(SDB_INVALID, "\"events\" must be an array of events");
    for (struct json_steps steps = {.of = fields[0].value};
         count <= SDB_EVENTS_BATCH_MAX && sdb__json_next(&steps);)
        items[count++] = steps.value;
    events = sdb__arena_alloc(arena, (count + 1) * sizeof *events);
    if (!events) return SDB_NOMEM;
    for (size_t i = 0; i < count; i++) TRY(parse_event(items[i], arena, &events[i]));
    *batch = (sdb_event_batch){
        batch->stream, fields[1].value.from ? (int64_t)expected : SDB_EVENTS_ANY, events, count};
    return sdb__events_check_batch(batch);
}

/* It needs either `store` or `sql`. */
static sdb_status append(const struct api_request *request, const struct event_store *store,
                         sdb_sql *sql, struct text_writer *out)
{
    const sdb_slice body = {request->http->body, request->http->body_size};
    struct events_service *service = request->state;
    struct arena arena = {.allocator = request->server->allocator};
    sdb_event_batch batch = {.stream = events_captured_name(request)};
    sdb_append_result result = {0};
    sdb_status status = sdb__events_parse_batch(body, &arena, &batch);

    if (status == SDB_OK)
        status = store ? sdb__events_append(store, &batch, EVENTS_SEQUENCE_NOW, &result)
                       : sdb__projections_append(sql, &batch, EVENTS_SEQUENCE_NOW, &result);
    sdb__arena_done(&arena);
    if (status == SDB_CONSTRAINT) metric_add(&service->rejected_appends, 1);
    TRY(status);
    write_text(out, "{\"version\":");
    sdb__write_int(out, (int64_t)result.version);
    write_text(out, ",\"position\":");
    sdb__write_int(out, (int64_t)result.position);
    write_text(out, result.is_duplicate ? ",\"duplicate\":true}\n" : "}\n");
    return SDB_OK;
}

/* Returns SDB_END if the request needs a worker. */
static sdb_status check_not_inline(struct event_store *store, void *context)
{
    const struct api_request *request = context;
    bool has_inline;

    TRY(sdb__events_has_inline(store, events_captured_name(request), &has_inline));
    return has_inline ? SDB_END : SDB_OK;
}

static sdb_status append_in_batch(struct api_request *request, sdb_txn *txn,
                                  struct text_writer *out)
{
    struct event_store store = {request->server->db, txn, NULL, request->server->allocator};

    TRY(sdb__write_keyspace(request->server, EVENTS_KEYSPACE, &store.keyspace));
    TRY(check_not_inline(&store, request));
    return append(request, &store, NULL, out);
}

static void after_append(struct api_request *request)
{
    sdb__events_look_soon(request->state);
}

static void append_on_worker(struct api_request *request)
{
    ((struct events_service *)request->state)->has_seen_inline = true;
    sdb__api_job_handle(request);
}

static sdb_status look_for_inline(void *context)
{
    struct api_request *request = context;

    return sdb__events_reading(request->server->db, NULL, check_not_inline, request);
}

/* After a failed look, the write finds out for itself. */
static void submit_append(void *request, sdb_status status)
{
    if (status == SDB_END) append_on_worker(request);
    else sdb__api_write_or_decline(request, append_in_batch, after_append, append_on_worker);
}

static void handle_append(struct api_request *request)
{
    const struct events_service *service = request->state;

    /* Looking first saves an inline append the wait for a batch that would decline it. */
    request->read =
        (struct server_read){.run = look_for_inline, .done = submit_append, .context = request};
    if (service->has_seen_inline) sdb__read_submit(request->server, &request->read);
    else submit_append(request, SDB_OK);
}

static sdb_status append_inline(struct api_job *job)
{
    return append(job->request, NULL, job->connection->sql, &job->out);
}

/* A body with a NUL byte becomes "", which is not valid JSON. */
static const char *body_text(const struct api_request *request)
{
    const struct http_request *http = request->http;

    return http->body_size && strlen(http->body) == http->body_size ? http->body : "";
}

static sdb_status put_snapshot(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const sdb_slice text = request->captures[1];
    sdb_keyspace *keyspace;
    int64_t version;

    (void)out;
    if (!sdb__fields_decode_integer(text.data, text.size, &version) || version < 1)
        return FAIL(SDB_INVALID, "the version must be a whole number from 1");
    TRY(sdb__write_keyspace(request->server, EVENTS_KEYSPACE, &keyspace));
    return sdb_events_snapshot(request->server->db, txn, events_captured_name(request),
                               (uint64_t)version, body_text(request));
}

static void handle_snapshot(struct api_request *request)
{
    sdb__api_write(request, put_snapshot, NULL);
}

/* ---- writes that run SQL ------------------------------------------------------------------ */

struct sql_write {
    struct api_job_type type;
    sdb_status (*run)(struct api_job *job);
    sdb_status (*command)(sdb_sql *sql, const char *name); /* for run_command */
};

static sdb_status run_sql_write(struct api_job *job)
{
    const struct sql_write *write = job->request->route->argument;
    struct events_service *service = job->request->state;
    sdb_status status;

    TRY(sdb__api_job_require_leader(job));
    (void)pthread_mutex_lock(&service->inline_lock);
    status = sdb__api_job_transaction(job, false, write->run);
    (void)pthread_mutex_unlock(&service->inline_lock);
    job->has_committed = status == SDB_OK; /* a duplicate also waits for the original's sync */
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status define_projection(struct api_job *job)
{
    return sdb_projection_define(job->connection->sql, events_captured_name(job->request),
                                 body_text(job->request));
}

static sdb_status run_command(struct api_job *job)
{
    const struct sql_write *write = job->request->route->argument;

    return write->command(job->connection->sql, events_captured_name(job->request));
}

static sdb_status delete_stream_now(struct api_job *job)
{
    uint64_t expected = UINT64_MAX, count;

    TRY(sdb__api_query_number(job->request, "expected_version", 0, INT64_MAX, &expected));
    TRY(sdb_events_delete(job->server->db, job->txn, events_captured_name(job->request),
                          expected == UINT64_MAX ? SDB_EVENTS_ANY : (int64_t)expected, &count));
    sdb__write_format(&job->out, "{\"deleted\":%" PRIu64 "}\n", count);
    return SDB_OK;
}

/* It takes time for each event, so it runs on a worker. */
static sdb_status run_deletion(struct api_job *job)
{
    TRY(sdb__api_job_transaction(job, false, delete_stream_now));
    return SDB_END;
}

/* ---- lists -------------------------------------------------------------------------------- */

struct listing {
    struct text_writer *out;
    const char *name; /* of the only projection to list, or NULL */
    uint64_t count, limit;
};

static int add_stream(void *context, const sdb_event *last)
{
    struct listing *listing = context;

    if (++listing->count > listing->limit) return 1;
    write_text(listing->out, listing->count > 1 ? ",\n{\"stream\":" : "\n{\"stream\":");
    write_cstring(listing->out, last->stream);
    sdb__write_format(listing->out, ",\"version\":%" PRIu64 ",\"time_ms\":%" PRIu64 "}",
                      last->version, last->time_ms);
    return 0;
}

static sdb_status list_streams(struct api_job *job)
{
    struct listing listing = {&job->out, .limit = EVENTS_DEFAULT_PAGE};
    sdb_slice after = {0};

    TRY(sdb__api_query_bytes(job->request, "after", &job->arena, &after));
    TRY(sdb__api_query_number(job->request, "limit", 1, EVENTS_MAX_PAGE, &listing.limit));
    write_text(&job->out, "{\"streams\":[");
    TRY(sdb_events_streams(job->server->db, NULL, after.data, add_stream, &listing));
    sdb__write_format(&job->out, "\n],\"more\":%s}\n",
                      listing.count > listing.limit ? "true" : "false");
    return SDB_END;
}

static int add_projection(void *context, const sdb_projection_info *info)
{
    struct listing *listing = context;
    struct text_writer *out = listing->out;

    if (listing->name && strcmp(listing->name, info->name) != 0) return 0;
    write_text(out, listing->count++ ? ",\n{\"name\":" : "\n{\"name\":");
    write_cstring(out, info->name);
    sdb__write_format(out, ",\"state\":\"%s\",\"inline\":%s,\"position\":%" PRIu64 ",\"lag\":%"
                      PRIu64, info->is_building ? "building" : "live",
                      info->is_inline ? "true" : "false", info->position, info->lag);
    if (info->error) {
        write_text(out, ",\"error\":");
        write_cstring(out, info->error);
    }
    if (listing->name) sdb__write_format(out, ",\"definition\":%s", info->definition);
    write_text(out, "}");
    return 0;
}

static sdb_status list_projections(struct api_job *job)
{
    struct listing listing = {&job->out, .name = events_captured_name(job->request)};

    write_text(&job->out, "{\"projections\":[");
    TRY(sdb_projections_list(job->connection->sql, add_projection, &listing));
    write_text(&job->out, "\n]}\n");
    if (listing.count || !listing.name) return SDB_END;
    return FAIL(SDB_NOTFOUND, "there is no projection \"%s\"", listing.name);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define INTEGER(name) "\"" name "\":" SCHEMA_INTEGER
#define STRING(name) "\"" name "\":" SCHEMA_STRING
#define BOOLEAN(name) "\"" name "\":" SCHEMA_BOOLEAN
#define OBJECTS(name, members) "\"" name "\":" SCHEMA_ARRAY(SCHEMA_OBJECT(members))
#define DATA_MEMBERS STRING("type") ",\"data\":{},\"metadata\":{}," STRING("id")
#define STREAM_MEMBERS STRING("stream") "," INTEGER("version") "," INTEGER("time_ms")

static const char page_schema[] = SCHEMA_OBJECT(
    OBJECTS("events", INTEGER("position") "," STREAM_MEMBERS "," DATA_MEMBERS) ","
    INTEGER("head") "," BOOLEAN("more") "," INTEGER("next"));
static const char append_schema[] =
    SCHEMA_OBJECT(INTEGER("expected_version") "," OBJECTS("events", DATA_MEMBERS));
static const char result_schema[] =
    SCHEMA_OBJECT(INTEGER("version") "," INTEGER("position") "," BOOLEAN("duplicate"));
static const char definition_schema[] = SCHEMA_OBJECT(
    "\"schema\":{},\"handlers\":" SCHEMA_OBJECT("") "," STRING("stream_prefix") ","
    BOOLEAN("inline"));
static const char projections_schema[] = SCHEMA_OBJECT(OBJECTS(
    "projections", STRING("name") "," STRING("state") "," BOOLEAN("inline") ","
    INTEGER("position") "," INTEGER("lag") "," STRING("error") ",\"definition\":{}"));

static const struct route_parameter read_parameters[] = {
    {"after", "integer", "Only events after this version, or this position of the global log"},
    {"to", "integer", "Only events up to this version or position"},
    {"until_ms", "integer", "Only events up to this time, in Unix milliseconds"},
    {"type", "string", "Only events of this type"},
    {"snapshot", "boolean", "Start at the stream's newest snapshot in the range"},
    {"backward", "boolean", "Newest first"},
    {"limit", "integer", "At most this many events, up to 1000; the default is 100"},
    {"wait_ms", "integer", "If there is no event yet, wait this long, up to 300000"},
    {"notices", "boolean", "A subscription gets the events \"stale\" and \"current\""},
    {NULL, NULL, NULL}};

static const struct route_parameter list_parameters[] = {
    {"after", "string", "Continue after this stream, the last of the previous page"},
    {"limit", "integer", "At most this many streams, up to 1000; the default is 100"},
    {NULL, NULL, NULL}};

static const struct route_parameter delete_parameters[] = {
    {"expected_version", "integer", "Only if the stream is at this version"}, {NULL, NULL, NULL}};

#define STREAM "/v1/events/streams/{stream}"
#define PROJECTION "/v1/events/projections/{name}"
#define SQL_WRITE(run, command)                                                                    \
    (&(const struct sql_write){{run_sql_write, .uses_sql = true}, (run), (command)})
/* The role, flags, handler and argument of a route. */
#define COMMAND(fn) SDB_ROLE_WRITE, 0, sdb__api_job_handle, SQL_WRITE(run_command, fn)
#define LISTS(fn, with_sql)                                                                        \
    SDB_ROLE_READ, 0, sdb__api_job_handle, &(const struct api_job_type){fn, .uses_sql = (with_sql)}

const struct route sdb__events_routes[] = {
    {"POST", STREAM, SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, handle_append,
     SQL_WRITE(append_inline, NULL),
     .summary = "Append events; 409 if the stream is not at the expected version",
     .body = {CONTENT_JSON, append_schema}, .reply = {CONTENT_JSON, result_schema}},
    {"GET", STREAM, SDB_ROLE_READ, 0, sdb__events_handle_read,
     .summary = "Read a stream, or subscribe to it with Accept: text/event-stream",
     .query = read_parameters, .reply = {CONTENT_JSON, page_schema}},
    {"DELETE", STREAM, SDB_ROLE_WRITE, 0, sdb__api_job_handle,
     &(const struct api_job_type){.step = run_deletion},
     .summary = "Erase the events and snapshots of a stream", .query = delete_parameters,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT(INTEGER("deleted"))}},
    {"GET", "/v1/events", SDB_ROLE_READ, 0, sdb__events_handle_read,
     .summary = "Read the global log, or subscribe to it with Accept: text/event-stream",
     .query = read_parameters, .reply = {CONTENT_JSON, page_schema}},
    {"GET", "/v1/events/streams", LISTS(list_streams, false), .summary = "List event streams",
     .query = list_parameters,
     .reply = {CONTENT_JSON,
               SCHEMA_OBJECT(OBJECTS("streams", STREAM_MEMBERS) "," BOOLEAN("more"))}},
    {"PUT", STREAM "/snapshots/{version}", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, handle_snapshot,
     .summary = "Store the state of a stream after a version", .body = {CONTENT_JSON, "{}"},
     .status = 204},
    {"GET", "/v1/events/projections", LISTS(list_projections, true),
     .summary = "List projections", .reply = {CONTENT_JSON, projections_schema}},
    {"GET", PROJECTION, LISTS(list_projections, true),
     .summary = "Show a projection and its definition",
     .reply = {CONTENT_JSON, projections_schema}},
    {"PUT", PROJECTION, SDB_ROLE_WRITE, 0, sdb__api_job_handle, SQL_WRITE(define_projection, NULL),
     .summary = "Define a projection, or build a new definition beside the live one",
     .body = {CONTENT_JSON, definition_schema}, .status = 204},
    {"DELETE", PROJECTION, COMMAND(sdb_projection_drop),
     .summary = "Remove a projection and its tables", .status = 204},
    {"POST", PROJECTION "/rebuild", COMMAND(sdb_projection_rebuild),
     .summary = "Rebuild a projection beside the live one", .status = 204},
    {"POST", PROJECTION "/retry", COMMAND(sdb_projection_retry),
     .summary = "Continue a failed projection", .status = 204},
    {"POST", PROJECTION "/skip", COMMAND(sdb_projection_skip),
     .summary = "Continue a failed projection after the event that stopped it", .status = 204},
    {.method = NULL},
};
