/* SPDX-License-Identifier: Apache-2.0 */
/* discovery_routes.c: /v1/services. Changes run on the leader, and reads on any node. */
#include "engine/base/status.h"
#include "services/core/json_schema.h"
#include "services/cluster/discovery/discovery.h"

enum { SERVICE, ID }; /* the captures */
enum { DEFAULT_WAIT_MS = 30000, MAX_WAIT_MS = 600000 };

static sdb_status check_names(const struct api_request *request)
{
    const sdb_slice *captures = request->captures;

    if (captures[SERVICE].data) TRY(sdb__catalog_check_name("a service name", captures[SERVICE]));
    return captures[ID].data ? sdb__catalog_check_name("an instance id", captures[ID]) : SDB_OK;
}

/* ---- changes ------------------------------------------------------------------------------ */

/* Returns false if the request has failed, or its handler is going to be called again. */
static bool begin_change(struct api_request *request)
{
    const sdb_status status = check_names(request);

    if (status == SDB_OK)
        return sdb__leader_state_admit(&((struct discovery *)request->state)->stored, request);
    sdb__api_fail(request, status);
    return false;
}

static sdb_status put_instance(struct api_request *request, struct arena *arena,
                               struct text_writer *out)
{
    struct discovery *discovery = request->state;
    const char *id = request->captures[ID].data;
    struct catalog_instance instance;
    struct url url;

    TRY(sdb__instance_parse(request->http->body, request->http->body_size, arena, &instance));
    if (instance.check.type != CHECK_NONE) {
        TRY(sdb__health_parse_target(&instance.check, &url));
        TRY(sdb__outbound_precheck(discovery->checker.outbound, url.host, url.port));
    }
    TRY(sdb__registry_put(discovery, request->captures[SERVICE].data, id, &instance));
    sdb__instance_write(out, id, &instance);
    return SDB_OK;
}

static void restart_instance(struct api_request *request)
{
    (void)sdb__registry_renew(request->state, request->captures[SERVICE].data,
                              request->captures[ID].data);
}

static void register_instance(struct api_request *request)
{
    struct arena arena = {.allocator = request->server->allocator};
    struct text_writer out = {.allocator = request->server->allocator};
    sdb_status status;

    if (!begin_change(request)) return;
    status = put_instance(request, &arena, &out);
    sdb__arena_done(&arena);
    if (status == SDB_OK)
        sdb__leader_state_reply_lease(&((struct discovery *)request->state)->stored, request, &out,
                                      restart_instance);
    else if (status == SDB_FULL)
        sdb__api_error(request, 429, SDB_LIMIT, "%s", sdb_errmsg());
    else
        sdb__api_fail(request, status);
}

/* The barrier before the handler has confirmed the leadership, so a renewal needs no commit. */
static void renew_instance(struct api_request *request)
{
    if (!begin_change(request)) return;
    if (sdb__registry_renew(request->state, request->captures[SERVICE].data,
                            request->captures[ID].data))
        sdb__http_reply(request->http, 204, NULL, NULL, 0);
    else
        sdb__api_error(request, 404, SDB_NOTFOUND, "no such instance; if it has expired, register "
                                                   "it again");
}

static void deregister_instance(struct api_request *request)
{
    struct discovery *discovery = request->state;
    struct text_writer empty = {.allocator = request->server->allocator};

    if (!begin_change(request)) return;
    (void)sdb__registry_remove(discovery, request->captures[SERVICE].data,
                               request->captures[ID].data);
    sdb__leader_state_reply(&discovery->stored, request, 204, &empty);
}

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status write_instance(void *out, const char *id, const struct catalog_instance *instance)
{
    sdb__instance_write(out, id, instance);
    return SDB_OK;
}

static sdb_status find_instance(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    const struct catalog_filter filter = {request->captures[SERVICE].data,
                                          request->captures[ID].data, NULL, true};
    struct catalog catalog = {.txn = txn};

    TRY(check_names(request));
    const sdb_status status = sdb_keyspace_open(request->server->db, CATALOG_KEYSPACE,
                                                SDB_KEYSPACE_MUST_EXIST, &catalog.keyspace);

    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__catalog_scan_instances(&catalog, &filter, write_instance, out));
    if (!out->buffer.size && !out->failed) return FAIL(SDB_NOTFOUND, "no such instance");
    write_text(out, "\n");
    return SDB_OK;
}

static void get_instance(struct api_request *request)
{
    sdb__api_read(request, find_instance);
}

static sdb_status start_listing(struct api_request *request, struct arena *arena)
{
    const char *service = request->captures[SERVICE].data;
    struct catalog_filter filter = {.service = service ? service : ""};
    uint64_t index = 0, wait_ms = DEFAULT_WAIT_MS;
    sdb_slice tag = {NULL, 0};

    TRY(check_names(request));
    TRY(sdb__api_query_number(request, "index", 0, INT64_MAX, &index));
    TRY(sdb__api_query_number(request, "wait_ms", 0, MAX_WAIT_MS, &wait_ms));
    TRY(sdb__api_query_flag(request, "all", &filter.includes_unhealthy));
    TRY(sdb__api_query_bytes(request, "tag", arena, &tag));
    if (tag.data && (!tag.size || tag.size > CATALOG_NAME_MAX || strlen(tag.data) != tag.size))
        return FAIL(SDB_INVALID, "a tag must have 1 to %d bytes, none of them NUL",
                    CATALOG_NAME_MAX);
    filter.tag = tag.data;
    sdb__watch_reply(request, &filter, index, wait_ms);
    return SDB_OK;
}

static void list_or_watch(struct api_request *request)
{
    struct arena arena = {.allocator = request->server->allocator};
    const sdb_status status = start_listing(request, &arena);

    if (status != SDB_OK) sdb__api_fail(request, status);
    sdb__arena_done(&arena);
}

/* ---- routes ------------------------------------------------------------------------------- */

#define CHECK_SCHEMA                                                                               \
    SCHEMA_OBJECT("\"http\":" SCHEMA_STRING ",\"tcp\":{\"type\":[\"string\",\"boolean\"]},"        \
                  "\"interval_ms\":" SCHEMA_INTEGER ",\"timeout_ms\":" SCHEMA_INTEGER              \
                  ",\"successes\":" SCHEMA_INTEGER ",\"failures\":" SCHEMA_INTEGER)
#define REGISTRATION_MEMBERS                                                                       \
    "\"address\":" SCHEMA_STRING ",\"port\":" SCHEMA_INTEGER ",\"weight\":" SCHEMA_INTEGER         \
    ",\"ttl_ms\":" SCHEMA_INTEGER ",\"tags\":" SCHEMA_ARRAY(SCHEMA_STRING) ",\"meta\":{\"type\":"  \
    "\"object\",\"additionalProperties\":" SCHEMA_STRING "},\"check\":" CHECK_SCHEMA
#define INSTANCE_SCHEMA                                                                            \
    SCHEMA_OBJECT("\"id\":" SCHEMA_STRING ",\"health\":{\"enum\":[\"passing\",\"starting\","       \
                  "\"failing\"]},\"reason\":" SCHEMA_STRING "," REGISTRATION_MEMBERS)
#define SERVICE_SCHEMA                                                                             \
    SCHEMA_OBJECT("\"name\":" SCHEMA_STRING ",\"instances\":" SCHEMA_INTEGER                       \
                  ",\"healthy\":" SCHEMA_INTEGER)

/* The list of services takes the last two. */
static const struct route_parameter parameters[] = {
    {"tag", "string", "Only instances with this tag"},
    {"all", "boolean", "Include the instances that are not passing their check"},
    {"index", "integer", "Wait for a change after the reply that had this index"},
    {"wait_ms", "integer", "The longest wait; the default is 30000"},
    {NULL, NULL, NULL},
};

const struct route sdb__discovery_routes[] = {
    {"PUT", "/v1/services/{service}/{id}", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH, register_instance,
     NULL, .summary = "Register an instance, or update it and start its TTL again",
     .body = {CONTENT_JSON, SCHEMA_OBJECT(REGISTRATION_MEMBERS)},
     .reply = {CONTENT_JSON, INSTANCE_SCHEMA}},
    {"POST", "/v1/services/{service}/{id}/renew", SDB_ROLE_WRITE, 0, renew_instance, NULL,
     .summary = "Start the TTL of an instance again; 404 if it has expired", .status = 204},
    {"DELETE", "/v1/services/{service}/{id}", SDB_ROLE_WRITE, ROUTE_WRITE_BATCH,
     deregister_instance, NULL, .summary = "Deregister an instance, if it exists", .status = 204},
    {"GET", "/v1/services/{service}/{id}", SDB_ROLE_READ, 0, get_instance, NULL,
     .summary = "Read an instance", .reply = {CONTENT_JSON, INSTANCE_SCHEMA}},
    {"GET", "/v1/services/{service}", SDB_ROLE_READ, 0, list_or_watch, NULL,
     .summary = "List or watch the healthy instances of a service", .query = parameters,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"index\":" SCHEMA_INTEGER
                                           ",\"instances\":" SCHEMA_ARRAY(INSTANCE_SCHEMA))}},
    {"GET", "/v1/services", SDB_ROLE_READ, 0, list_or_watch, NULL,
     .summary = "List or watch the services", .query = parameters + 2,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"index\":" SCHEMA_INTEGER
                                           ",\"services\":" SCHEMA_ARRAY(SERVICE_SCHEMA))}},
    {.method = NULL},
};
