/* SPDX-License-Identifier: Apache-2.0 */
/* saga_routes.c: the HTTP routes of sagas. Writes run in a write batch, and reads on a worker. */
#include <sdb/saga_json.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/messaging/saga/http/saga_service.h"

enum { DEFAULT_PAGE = 100, MAX_PAGE = 1000 };

/* A text with a NUL byte becomes "", which is not a valid name. An absent one stays NULL. */
static const char *name_of(sdb_slice text)
{
    return !text.data || strlen(text.data) == text.size ? text.data : "";
}

static sdb_status write_saga(const struct api_request *request, sdb_txn *txn, bool with_details,
                             struct text_writer *out)
{
    sdb_saga_info *saga;

    TRY(sdb_saga_get(request->server->db, txn, name_of(request->captures[0]),
                     name_of(request->captures[1]), &saga));
    sdb__saga_write_info(out, saga, with_details);
    write_text(out, "\n");
    sdb_saga_free(saga);
    return SDB_OK;
}

/* ---- writes ------------------------------------------------------------------------------- */

struct saga_change {
    struct api_request *request;
    sdb_db *db;
    sdb_txn *txn;
    const char *name, *id; /* `name` is a type or a topic */
    sdb_slice body;
    struct arena arena;
};

struct change_type {
    sdb_status (*apply)(struct saga_change *change);
};

static sdb_status define_type(struct saga_change *change)
{
    const struct saga_service *service = change->request->state;
    sdb_keyspace *keyspace;
    sdb_saga_type type;

    TRY(sdb__saga_parse_type(change->name, change->body, service->outbound, &change->arena, &type));
    TRY(sdb__write_keyspace(service->server, SAGA_KEYSPACE, &keyspace));
    return sdb_saga_define(change->db, change->txn, &type);
}

static sdb_status undefine_type(struct saga_change *change)
{
    return sdb_saga_undefine(change->db, change->txn, change->name);
}

static sdb_status start_saga(struct saga_change *change)
{
    sdb_status status;

    TRY(sdb_saga_check_json(change->body));
    status = sdb_saga_start(change->db, change->txn, change->name, change->id, change->body);
    if (status != SDB_EXISTS) return status;
    change->request->http_status = 200;
    return SDB_OK;
}

static sdb_status read_note(struct saga_change *change, const char **out_note)
{
    struct json_field note = {.name = "note"};

    TRY(sdb__fields_of_body(change->body.data, change->body.size, &note, 1));
    return sdb__field_text(&note, &change->arena, out_note);
}

static sdb_status abort_saga(struct saga_change *change)
{
    const char *note = NULL;

    TRY(read_note(change, &note));
    return sdb_saga_abort(change->db, change->txn, change->name, change->id, note);
}

static sdb_status retry_saga(struct saga_change *change)
{
    return sdb_saga_retry(change->db, change->txn, change->name, change->id);
}

static sdb_status resolve_saga(struct saga_change *change)
{
    const char *note = NULL;

    TRY(read_note(change, &note));
    return sdb_saga_resolve(change->db, change->txn, change->name, change->id, note);
}

static sdb_status publish_event(struct saga_change *change)
{
    TRY(sdb_saga_check_json(change->body));
    return sdb_saga_publish(change->db, change->txn, change->name, change->id, change->body);
}

static sdb_status apply_change(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const struct change_type *type = request->route->argument;
    struct saga_change change = {
        request, request->server->db, txn, name_of(request->captures[0]),
        name_of(request->captures[1]), {request->http->body, request->http->body_size},
        {.allocator = request->server->allocator}};
    const sdb_status status = type->apply(&change);

    sdb__arena_done(&change.arena);
    TRY(status);
    return request->route->reply.type ? write_saga(request, txn, false, out) : SDB_OK;
}

static void wake_service(struct api_request *request)
{
    sdb__poller_wake(&((struct saga_service *)request->state)->poller);
}

static void handle_change(struct api_request *request)
{
    sdb__api_write(request, apply_change, wake_service);
}

/* ---- reads -------------------------------------------------------------------------------- */

/* A page also ends when it has filled one part of a reply. */
struct saga_page {
    struct api_job *job;
    uint64_t count, limit;
    bool has_more;
};

static sdb_status begin_page(struct api_job *job, const char *member, struct saga_page *out_page)
{
    *out_page = (struct saga_page){job, .limit = DEFAULT_PAGE};
    sdb__write_format(&job->out, "{\"%s\":[", member);
    return sdb__api_query_number(job->request, "limit", 1, MAX_PAGE, &out_page->limit);
}

static bool begin_item(struct saga_page *page)
{
    page->has_more = page->count == page->limit || api_job_is_full(page->job);
    if (!page->has_more) write_text(&page->job->out, page->count++ ? ",\n" : "\n");
    return !page->has_more;
}

static sdb_status end_page(const struct saga_page *page)
{
    sdb__write_format(&page->job->out, "%s],\"more\":%s}\n", page->count ? "\n" : "",
                      page->has_more ? "true" : "false");
    return SDB_END;
}

static int add_saga(void *context, const sdb_saga_info *saga)
{
    struct saga_page *page = context;

    if (begin_item(page)) sdb__saga_write_info(&page->job->out, saga, false);
    return page->has_more;
}

static sdb_status list_sagas(struct api_job *job)
{
    sdb_slice state_name = {0}, type = {0}, after = {0};
    sdb_saga_state state = SDB_SAGA_ANY;
    struct saga_page page;

    TRY(sdb__api_query_bytes(job->request, "state", &job->arena, &state_name));
    TRY(sdb__api_query_bytes(job->request, "type", &job->arena, &type));
    TRY(sdb__api_query_bytes(job->request, "after", &job->arena, &after));
    if (state_name.size) TRY(sdb_saga_state_parse(name_of(state_name), &state));
    TRY(begin_page(job, "sagas", &page));
    TRY(sdb_saga_list(job->server->db, state, name_of(type), after.data, add_saga, &page));
    return end_page(&page);
}

static sdb_status get_saga(struct api_job *job)
{
    TRY(write_saga(job->request, NULL, true, &job->out));
    return SDB_END;
}

static int add_event(void *context, const sdb_saga_event *event)
{
    struct saga_page *page = context;

    if (begin_item(page)) sdb__saga_write_event(&page->job->out, event);
    return page->has_more;
}

static sdb_status list_events(struct api_job *job)
{
    struct saga_page page;
    uint64_t after = 0;

    TRY(sdb__api_query_number(job->request, "after", 0, INT64_MAX, &after));
    TRY(begin_page(job, "events", &page));
    TRY(sdb_saga_events(job->server->db, after, add_event, &page));
    return end_page(&page);
}

static sdb_status add_type(struct saga_store *store, void *context, sdb_slice name, sdb_slice value)
{
    struct saga_page *page = context;

    (void)store;
    (void)value;
    if (!begin_item(page)) return SDB_END;
    sdb__write_string(&page->job->out, name.data, name.size);
    return SDB_OK;
}

static sdb_status write_type_names(struct saga_store *store, void *job)
{
    struct saga_key key;
    const struct saga_scan scan = {.prefix = sdb__saga_key(&key, SAGA_TYPES, "", NULL)};
    struct saga_page page;

    TRY(begin_page(job, "types", &page));
    page.limit = MAX_PAGE;
    TRY(sdb__saga_scan(store, scan, add_type, &page));
    return end_page(&page);
}

static sdb_status write_type(struct saga_store *store, void *context)
{
    struct api_job *job = context;
    struct buffer copy = {0};
    struct saga_plan plan;
    const sdb_status status =
        sdb__saga_read_plan(store, name_of(job->request->captures[0]), &copy, &plan);

    if (status == SDB_OK) sdb__saga_write_plan(&job->out, &plan);
    write_text(&job->out, "\n");
    sdb__buffer_done(store->allocator, &copy);
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status read_types(struct api_job *job)
{
    return sdb__saga_transact(job->server->db, NULL, SDB_TXN_READ,
                              job->request->captures[0].data ? write_type : write_type_names, job);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define STEP_MEMBERS                                                                               \
    "\"name\":" SCHEMA_STRING ",\"attempts\":" SCHEMA_INTEGER                                      \
    ",\"compensation_attempts\":" SCHEMA_INTEGER
#define TYPE_SCHEMA                                                                                \
    SCHEMA_OBJECT("\"steps\":" SCHEMA_ARRAY(SCHEMA_OBJECT(                                         \
        STEP_MEMBERS ",\"action\":" SCHEMA_STRING ",\"compensation\":" SCHEMA_STRING               \
        ",\"authorization\":" SCHEMA_STRING ",\"timeout_ms\":" SCHEMA_INTEGER                      \
        ",\"backoff_ms\":" SCHEMA_INTEGER ",\"max_backoff_ms\":" SCHEMA_INTEGER))                  \
        ",\"timeout_ms\":" SCHEMA_INTEGER ",\"retention_ms\":" SCHEMA_INTEGER                      \
        ",\"start_on\":" SCHEMA_STRING ",\"abort_on\":" SCHEMA_STRING                              \
        ",\"completed_event\":" SCHEMA_STRING ",\"compensated_event\":" SCHEMA_STRING)
#define SUMMARY_MEMBERS                                                                            \
    "\"type\":" SCHEMA_STRING ",\"id\":" SCHEMA_STRING ",\"state\":" SCHEMA_STRING                 \
    ",\"step\":" SCHEMA_STRING ",\"message\":" SCHEMA_STRING ",\"reason\":" SCHEMA_STRING          \
    ",\"created_ms\":" SCHEMA_INTEGER ",\"updated_ms\":" SCHEMA_INTEGER                            \
    ",\"due_ms\":" SCHEMA_INTEGER
#define SUMMARY_SCHEMA SCHEMA_OBJECT(SUMMARY_MEMBERS)
#define SAGA_SCHEMA                                                                                \
    SCHEMA_OBJECT(SUMMARY_MEMBERS ",\"key\":" SCHEMA_STRING ",\"input\":{},\"steps\":"             \
                  SCHEMA_ARRAY(SCHEMA_OBJECT(STEP_MEMBERS ",\"state\":" SCHEMA_STRING              \
                                             ",\"result\":{},\"message\":" SCHEMA_STRING)))
#define EVENT_SCHEMA                                                                               \
    SCHEMA_OBJECT("\"position\":" SCHEMA_INTEGER ",\"topic\":" SCHEMA_STRING                       \
                  ",\"id\":" SCHEMA_STRING ",\"data\":{},\"time_ms\":" SCHEMA_INTEGER)
#define NOTE_SCHEMA SCHEMA_OBJECT("\"note\":" SCHEMA_STRING)
#define PAGE_SCHEMA(member, item)                                                                  \
    SCHEMA_OBJECT("\"" member "\":" SCHEMA_ARRAY(item) ",\"more\":" SCHEMA_BOOLEAN)

/* The flags, handler and argument of a route. */
#define WRITES(fn) ROUTE_WRITE_BATCH, handle_change, &(const struct change_type){fn}
#define READS(fn) 0, sdb__api_job_handle, &(const struct api_job_type){.step = (fn)}

static const struct route_parameter saga_parameters[] = {
    {"state", "string", "Only running, compensating, parked, completed or compensated sagas"},
    {"type", "string", "Only sagas of this type"},
    {"after", "string", "Continue after this TYPE/ID, the last of the previous page"},
    {"limit", "integer", "At most this many sagas, up to 1000; the default is 100"},
    {NULL, NULL, NULL}};

static const struct route_parameter event_parameters[] = {
    {"after", "integer", "Continue after this position; 0 starts at the oldest event"},
    {"limit", "integer", "At most this many events, up to 1000; the default is 100"},
    {NULL, NULL, NULL}};

const struct route sdb__saga_routes[] = {
    {"PUT", "/v1/saga-types/{type}", SDB_ROLE_ADMIN, WRITES(define_type),
     .summary = "Define or replace a saga type whose steps are HTTP calls",
     .body = {CONTENT_JSON, TYPE_SCHEMA}, .status = 204},
    {"GET", "/v1/saga-types/{type}", SDB_ROLE_ADMIN, READS(read_types),
     .summary = "Show a saga type, without its authorization",
     .reply = {CONTENT_JSON, TYPE_SCHEMA}},
    {"DELETE", "/v1/saga-types/{type}", SDB_ROLE_ADMIN, WRITES(undefine_type),
     .summary = "Remove a saga type; its sagas continue", .status = 204},
    {"GET", "/v1/saga-types", SDB_ROLE_READ, READS(read_types), .summary = "List the saga types",
     .reply = {CONTENT_JSON, PAGE_SCHEMA("types", SCHEMA_STRING)}},
    {"PUT", "/v1/sagas/{type}/{id}", SDB_ROLE_WRITE, WRITES(start_saga),
     .summary = "Start a saga with the body as its input; 200 if it was started before",
     .body = {CONTENT_JSON, "{}"}, .status = 201, .reply = {CONTENT_JSON, SUMMARY_SCHEMA}},
    {"GET", "/v1/sagas/{type}/{id}", SDB_ROLE_READ, READS(get_saga),
     .summary = "Show a saga and its steps", .reply = {CONTENT_JSON, SAGA_SCHEMA}},
    {"GET", "/v1/sagas", SDB_ROLE_READ, READS(list_sagas), .summary = "List sagas",
     .query = saga_parameters, .reply = {CONTENT_JSON, PAGE_SCHEMA("sagas", SUMMARY_SCHEMA)}},
    {"POST", "/v1/sagas/{type}/{id}/abort", SDB_ROLE_WRITE, WRITES(abort_saga),
     .summary = "Compensate a running or completed saga", .body = {CONTENT_JSON, NOTE_SCHEMA},
     .reply = {CONTENT_JSON, SUMMARY_SCHEMA}},
    {"POST", "/v1/sagas/{type}/{id}/retry", SDB_ROLE_ADMIN, WRITES(retry_saga),
     .summary = "Retry the failed compensation of a parked saga",
     .reply = {CONTENT_JSON, SUMMARY_SCHEMA}},
    {"POST", "/v1/sagas/{type}/{id}/resolve", SDB_ROLE_ADMIN, WRITES(resolve_saga),
     .summary = "Record that the current step of a parked saga was undone by other means",
     .body = {CONTENT_JSON, NOTE_SCHEMA}, .reply = {CONTENT_JSON, SUMMARY_SCHEMA}},
    {"POST", "/v1/saga-events/{topic}/{id}", SDB_ROLE_WRITE, WRITES(publish_event),
     .summary = "Publish an event with the body as its data", .body = {CONTENT_JSON, "{}"},
     .status = 204},
    {"GET", "/v1/saga-events", SDB_ROLE_READ, READS(list_events),
     .summary = "Read the delivered events from a position", .query = event_parameters,
     .reply = {CONTENT_JSON, PAGE_SCHEMA("events", EVENT_SCHEMA)}},
    {.method = NULL},
};
