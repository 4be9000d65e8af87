/* SPDX-License-Identifier: Apache-2.0 */
/* lock_routes.c: /v1/locks: turns requests into events of the lock table, and lists locks. */
#include <inttypes.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/cluster/locks/locks.h"
#include "services/core/json_schema.h"

enum { DEFAULT_TTL_MS = 15000, MIN_TTL_MS = 100, DEFAULT_LIMIT = 1000, MAX_LIMIT = 10000 };

static sdb_status read_name(const struct api_request *request, const char **out_name)
{
    const sdb_slice name = request->captures[0];
    char key[SDB_LOCK_KEY_MAX];
    size_t size;

    if (strlen(name.data) != name.size || !utf8_is_valid(name.data, name.size))
        return FAIL(SDB_INVALID, "a lock name must be UTF-8 without control characters");
    *out_name = name.data;
    return sdb_lock_holder_key(name.data, key, &size);
}

/* ---- changes ------------------------------------------------------------------------------ */

struct event_reader {
    sdb_lock_event_type type;
    sdb_status (*read)(const struct http_request *http, struct arena *arena, sdb_lock_event *event);
};

static sdb_status read_acquire(const struct http_request *http, struct arena *arena,
                               sdb_lock_event *event)
{
    struct json_field fields[] = {{.name = "ttl_ms"}, {.name = "wait_ms"}, {.name = "keep_ms"},
                                  {.name = "owner"},  {.name = "request_id"}};

    event->ttl_ms = DEFAULT_TTL_MS;
    event->id = http_request_header(http, "idempotency-key");
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_number(&fields[0], MIN_TTL_MS, SDB_LOCK_MS_MAX, &event->ttl_ms));
    TRY(sdb__field_number(&fields[1], 0, SDB_LOCK_MS_MAX, &event->wait_ms));
    TRY(sdb__field_number(&fields[2], 0, SDB_LOCK_MS_MAX, &event->keep_ms));
    TRY(sdb__field_text(&fields[3], arena, &event->owner));
    return sdb__field_text(&fields[4], arena, &event->id);
}

static sdb_status read_renew(const struct http_request *http, struct arena *arena,
                             sdb_lock_event *event)
{
    struct json_field fields[] = {{.name = "token"}, {.name = "min_token"}};

    (void)arena;
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, sizeof fields / sizeof *fields));
    TRY(sdb__field_require(&fields[0]));
    TRY(sdb__field_number(&fields[0], 1, SDB_LOCK_TOKEN_MAX, &event->token));
    return sdb__field_number(&fields[1], 0, SDB_LOCK_TOKEN_MAX / 2, &event->min_token);
}

static sdb_status read_release(const struct http_request *http, struct arena *arena,
                               sdb_lock_event *event)
{
    struct json_field fields[] = {{.name = "token"}, {.name = "request_id"}};

    TRY(sdb__fields_of_body(http->body, http->body_size, fields, sizeof fields / sizeof *fields));
    if (!fields[0].value.from == !fields[1].value.from)
        return FAIL(SDB_INVALID, "exactly one of \"token\" and \"request_id\" is required");
    TRY(sdb__field_number(&fields[0], 1, SDB_LOCK_TOKEN_MAX, &event->token));
    return sdb__field_text(&fields[1], arena, &event->id);
}

static void change_lock(struct api_request *request)
{
    const struct event_reader *reader = request->route->argument;
    struct arena arena = {.allocator = request->server->allocator};
    sdb_lock_event event = {.type = reader->type};
    sdb_status status;

    if (!sdb__leader_state_admit(&((struct lock_service *)request->state)->stored, request)) return;
    status = read_name(request, &event.name);
    if (status == SDB_OK) status = reader->read(request->http, &arena, &event);
    if (status == SDB_OK)
        sdb__lock_submit(request, &event);
    else
        sdb__api_fail(request, status);
    sdb__arena_done(&arena);
}

/* ---- reading ------------------------------------------------------------------------------ */

static void write_lock(struct lock_service *service, const sdb_lock_info *info,
                       struct text_writer *out)
{
    const uint64_t now_ms = sdb__leader_state_now_ms(&service->stored);

    write_text(out, "{\"name\":");
    write_cstring(out, info->name);
    sdb__write_format(out, ",\"held\":%s,\"waiters\":%zu", info->token ? "true" : "false",
                      info->waiters);
    if (info->token) {
        sdb__write_format(out, ",\"token\":%" PRIu64 ",\"ttl_ms\":%" PRIu64 ",\"remaining_ms\":%"
                          PRIu64 ",\"owner\":", info->token, info->ttl_ms,
                          info->deadline_ms > now_ms ? info->deadline_ms - now_ms : 0);
        write_cstring(out, info->owner);
    }
    write_text(out, "}");
}

static sdb_status write_one(struct api_request *request, struct text_writer *out)
{
    struct lock_service *service = request->state;
    const char *name = NULL;
    sdb_lock_info info;

    TRY(read_name(request, &name));
    if (sdb_lock_table_seek(service->table, name, 0, &info) != SDB_OK ||
        strcmp(info.name, name) != 0)
        info = (sdb_lock_info){.name = name};
    write_lock(service, &info, out);
    return SDB_OK;
}

static sdb_status write_list(struct api_request *request, struct arena *arena,
                             struct text_writer *out)
{
    struct lock_service *service = request->state;
    sdb_slice prefix = {"", 0}, after = {"", 0};
    uint64_t limit = DEFAULT_LIMIT, count = 0;
    sdb_lock_info info;
    sdb_status status;
    bool has_more;

    TRY(sdb__api_query_number(request, "limit", 0, MAX_LIMIT, &limit));
    TRY(sdb__api_query_bytes(request, "prefix", arena, &prefix));
    TRY(sdb__api_query_bytes(request, "after", arena, &after));
    status = strcmp(after.data, prefix.data) >= 0
                 ? sdb_lock_table_seek(service->table, after.data, 1, &info)
                 : sdb_lock_table_seek(service->table, prefix.data, 0, &info);
    write_text(out, "{\"locks\":[");
    while ((has_more = status == SDB_OK && strncmp(info.name, prefix.data, prefix.size) == 0) &&
           count < limit) {
        write_text(out, count++ ? ",\n" : "\n");
        write_lock(service, &info, out);
        status = sdb_lock_table_seek(service->table, info.name, 1, &info);
    }
    sdb__write_format(out, "%s],\"more\":%s}", count ? "\n" : "", has_more ? "true" : "false");
    return SDB_OK;
}

/* The table may be ahead of the database, and a token must not be shown before it is stored. */
static void read_locks(struct api_request *request)
{
    struct lock_service *service = request->state;
    struct arena arena = {.allocator = request->server->allocator};
    struct text_writer out = {.allocator = request->server->allocator};
    sdb_status status;

    if (!sdb__leader_state_admit(&service->stored, request)) return;
    status =
        request->captures[0].data ? write_one(request, &out) : write_list(request, &arena, &out);
    sdb__arena_done(&arena);
    if (status != SDB_OK)
        sdb__api_fail(request, status);
    else if (leader_state_is_ahead(&service->stored))
        sdb__leader_state_reply(&service->stored, request, 200, &out);
    else
        sdb__api_reply(request, 200, &out);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define ACQUIRE_SCHEMA                                                                             \
    SCHEMA_OBJECT("\"ttl_ms\":" SCHEMA_INTEGER ",\"wait_ms\":" SCHEMA_INTEGER ",\"keep_ms\":"      \
                  SCHEMA_INTEGER ",\"owner\":" SCHEMA_STRING ",\"request_id\":" SCHEMA_STRING)
#define RENEW_SCHEMA SCHEMA_OBJECT("\"token\":" SCHEMA_INTEGER ",\"min_token\":" SCHEMA_INTEGER)
#define RELEASE_SCHEMA SCHEMA_OBJECT("\"token\":" SCHEMA_INTEGER ",\"request_id\":" SCHEMA_STRING)
#define LEASE_MEMBERS                                                                              \
    "\"name\":" SCHEMA_STRING ",\"token\":" SCHEMA_INTEGER ",\"ttl_ms\":" SCHEMA_INTEGER
#define LEASE_SCHEMA SCHEMA_OBJECT(LEASE_MEMBERS ",\"fence\":" SCHEMA_STRING)
#define LOCK_SCHEMA                                                                                \
    SCHEMA_OBJECT(LEASE_MEMBERS ",\"held\":" SCHEMA_BOOLEAN ",\"waiters\":" SCHEMA_INTEGER         \
                  ",\"remaining_ms\":" SCHEMA_INTEGER ",\"owner\":" SCHEMA_STRING)

static const struct event_reader acquire_reader = {SDB_LOCK_ACQUIRE, read_acquire};
static const struct event_reader renew_reader = {SDB_LOCK_RENEW, read_renew};
static const struct event_reader release_reader = {SDB_LOCK_RELEASE, read_release};

static const struct route_parameter list_parameters[] = {
    {"prefix", "string", "Only names with this prefix"},
    {"after", "string", "Continue after this name, the last of the previous page"},
    {"limit", "integer", "At most this many locks; the default is 1000"},
    {NULL, NULL, NULL},
};

const struct route sdb__lock_routes[] = {
    {"POST", "/v1/locks/{name}/acquire", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH | ROUTE_TAKES,
     change_lock, &acquire_reader,
     .summary = "Acquire a lock, waiting in FIFO order; send `fence` in Sdb-Fence with each write",
     .body = {CONTENT_JSON, ACQUIRE_SCHEMA}, .reply = {CONTENT_JSON, LEASE_SCHEMA}},
    {"POST", "/v1/locks/{name}/renew", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, change_lock,
     &renew_reader, .summary = "Start a lease again; 409 if it has ended",
     .body = {CONTENT_JSON, RENEW_SCHEMA}, .reply = {CONTENT_JSON, LEASE_SCHEMA}},
    {"POST", "/v1/locks/{name}/release", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, change_lock,
     &release_reader, .summary = "Release a lock, or give up a place in its queue",
     .body = {CONTENT_JSON, RELEASE_SCHEMA},
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"released\":" SCHEMA_BOOLEAN)}},
    {"GET", "/v1/locks/{name}", SDB_ROLE_READ, ROUTE_LEADER, read_locks, NULL,
     .summary = "Show the holder of a lock and the length of its queue",
     .reply = {CONTENT_JSON, LOCK_SCHEMA}},
    {"GET", "/v1/locks", SDB_ROLE_READ, ROUTE_LEADER, read_locks, NULL,
     .summary = "List the locks that have a holder or waiters", .query = list_parameters,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"locks\":" SCHEMA_ARRAY(LOCK_SCHEMA)
                                           ",\"more\":" SCHEMA_BOOLEAN)}},
    {.method = NULL},
};
