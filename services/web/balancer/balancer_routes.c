/* SPDX-License-Identifier: Apache-2.0 */
/* balancer_routes.c: /v1/balancer. A change only writes the database; each node then reloads it. */
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/web/balancer/balancer_parts.h"

enum { MAX_DEFINITIONS = 1000 }; /* of each kind */

/* ---- reading ------------------------------------------------------------------------------ */

static sdb_status write_status(const struct api_request *request, struct text_writer *out)
{
    const char *kind = request->route->argument, *name = request->captures[0].data;
    const struct backend_pool *pool;
    const struct frontend *frontend;

    if (!kind) {
        sdb__balancer_write(request->state, out);
        return SDB_OK;
    }
    TRY(sdb__stored_check_name(kind, request->captures[0]));
    pool = sdb__backend_pool_find(request->state, name);
    frontend = sdb__frontend_find(request->state, name);
    if (strcmp(kind, KIND_POOL) == 0 && pool && sdb__backend_pool_is_defined(pool))
        sdb__backend_pool_write(pool, out);
    else if (strcmp(kind, KIND_LISTENER) == 0 && frontend)
        sdb__frontend_write(frontend, out);
    else
        return FAIL(SDB_NOTFOUND, "no such %s: %s", kind, name);
    return SDB_OK;
}

/* Calls `done` with the request when this node has applied all the changes that it has. */
static void refresh_for(struct api_request *request, void (*done)(void *request, sdb_status status))
{
    struct balancer *balancer = request->state;

    request->wait = (struct durable_wait){.done = done, .context = request};
    sdb__refresher_run(&balancer->watch.refresher, &request->wait);
}

static void send_status(void *context, sdb_status status)
{
    struct api_request *request = context;
    struct text_writer out = {.allocator = request->server->allocator};

    if (status == SDB_OK) status = write_status(request, &out);
    if (status == SDB_OK)
        sdb__api_reply(request, 200, &out);
    else
        sdb__api_fail(request, status);
}

static void get_status(struct api_request *request)
{
    refresh_for(request, send_status);
}

/* ---- changing; on a worker ---------------------------------------------------------------- */

struct change {
    const struct balancer *balancer;
    const struct api_request *request;
    struct stored_config config;
    const char *name;
    sdb_slice body;
    struct frontend_spec listener;
    size_t others; /* definitions of the same kind */
};

struct change_type {
    struct api_job_type job;
    const char *kind;
    sdb_status (*apply)(struct change *change);
};

static sdb_status count_other(void *context, const char *name, sdb_slice document)
{
    struct change *change = context;

    (void)document;
    change->others += strcmp(name, change->name) != 0;
    return SDB_OK;
}

/* Stores the body without surrounding white space, as a pool keeps it for comparison. */
static sdb_status store_definition(struct change *change, const char *kind)
{
    struct json value;

    TRY(sdb__stored_scan(&change->config, kind, count_other, change));
    if (change->others >= MAX_DEFINITIONS)
        return FAIL(SDB_FULL, "there may be at most %d %ss", MAX_DEFINITIONS, kind);
    TRY(sdb__fields_parse(change->body.data, change->body.size, &value));
    return sdb__stored_put(&change->config, kind, change->name,
                           (sdb_slice){value.from, json_size(value)});
}

static sdb_status require_pool(const struct change *change, const char *name)
{
    sdb_slice document;

    if (change->balancer->default_pool.buffer.size && strcmp(name, DEFAULT_NAME) == 0)
        return SDB_OK;
    return sdb__stored_get(&change->config, KIND_POOL, name, &document);
}

static sdb_status put_pool(struct change *change)
{
    TRY(sdb__balancer_check_pool(change->balancer, change->body));
    return store_definition(change, KIND_POOL);
}

static sdb_status refuse_pool_user(void *context, const char *name, sdb_slice document)
{
    const struct change *change = context;
    struct frontend_spec spec;

    TRY(sdb__balancer_parse_frontend(change->request->server->allocator, document, &spec));
    if (strcmp(spec.pool, change->name) != 0) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "the listener %s uses the pool %s", name, change->name);
}

static sdb_status delete_pool(struct change *change)
{
    sdb_status status;

    TRY(sdb__stored_scan(&change->config, KIND_LISTENER, refuse_pool_user, change));
    TRY(sdb__stored_delete(&change->config, KIND_POOL, change->name));
    if (change->balancer->delete_check)
        TRY(change->balancer->delete_check(change->config.db, change->config.txn, change->name));
    status = sdb__stored_delete(&change->config, KIND_DRAINING, change->name);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status refuse_same_address(void *context, const char *name, sdb_slice document)
{
    const struct change *change = context;
    const struct net_address *address = &change->listener.address;
    struct frontend_spec spec;

    if (!address->port || strcmp(name, change->name) == 0) return SDB_OK;
    TRY(sdb__balancer_parse_frontend(change->request->server->allocator, document, &spec));
    if (!address_equals(&spec.address, address)) return SDB_OK;
    return FAIL(SDB_CONSTRAINT, "the listener %s has the same address", name);
}

static sdb_status put_listener(struct change *change)
{
    TRY(sdb__balancer_parse_frontend(change->request->server->allocator, change->body,
                                     &change->listener));
    TRY(sdb__frontend_check(change->balancer, &change->listener));
    TRY(require_pool(change, change->listener.pool));
    TRY(sdb__stored_scan(&change->config, KIND_LISTENER, refuse_same_address, change));
    return store_definition(change, KIND_LISTENER);
}

static sdb_status delete_listener(struct change *change)
{
    return sdb__stored_delete(&change->config, KIND_LISTENER, change->name);
}

/* Writes the pool's list of draining back ends, with or without `authority`. */
static sdb_status write_draining(const struct change *change, const char *authority, bool drains,
                                 struct text_writer *out)
{
    struct json_steps steps = {.at = NULL};
    sdb_slice old;
    const sdb_status status = sdb__stored_get(&change->config, KIND_DRAINING, change->name, &old);
    size_t count = drains;

    if (status < SDB_OK) return status;
    if (status == SDB_NOTFOUND) old = (sdb_slice){"[]", 2};
    if (!sdb__json_whole(old.data, old.size, &steps.of) || *steps.of.from != '[')
        return FAIL(SDB_CORRUPT, "the list of draining back ends is damaged");
    write_text(out, "[");
    if (drains) write_cstring(out, authority);
    while (sdb__json_next(&steps)) {
        if (*steps.value.from != '"' || sdb__json_is_key(steps.value, authority, strlen(authority)))
            continue;
        if (count++) write_text(out, ",");
        sdb__write_bytes(out, steps.value.from, json_size(steps.value));
    }
    write_text(out, "]");
    if (count > POOL_MAX_BACKENDS)
        return FAIL(SDB_FULL, "at most %d back ends of a pool may drain", POOL_MAX_BACKENDS);
    return out->failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status set_draining(struct change *change)
{
    const struct api_request *request = change->request;
    struct text_writer list = {.allocator = request->server->allocator};
    struct backend_spec backend;
    sdb_status status;

    TRY(require_pool(change, change->name));
    TRY(sdb__balancer_parse_backend(request->captures[1].data, &backend));
    status = write_draining(change, backend.authority, strcmp(request->route->method, "PUT") == 0,
                            &list);
    if (status == SDB_OK)
        status = sdb__stored_put(&change->config, KIND_DRAINING, change->name,
                                 (sdb_slice){list.buffer.data, list.buffer.size});
    writer_done(&list);
    return status;
}

/* On the loop's thread. A mistyped address must not look like a back end that has drained. */
static void drain_if_member(void *context, sdb_status status)
{
    struct api_request *request = context;
    const char *name = request->captures[0].data, *address = request->captures[1].data;
    const struct backend_pool *pool = sdb__backend_pool_find(request->state, name);

    (void)status;
    for (size_t i = 0; pool && i < pool->count; i++) {
        if (strcmp(pool->backends[i]->spec.authority, address) != 0) continue;
        sdb__api_job_handle(request);
        return;
    }
    sdb__api_error(request, 404, SDB_NOTFOUND, "the pool %.64s has no back end %.300s", name,
                   address);
}

static void drain_member(struct api_request *request)
{
    refresh_for(request, drain_if_member);
}

static sdb_status apply_change(struct api_job *job)
{
    const struct api_request *request = job->request;
    const struct change_type *type = request->route->argument;
    struct change change = {request->state, request, {job->server->db, job->txn, BALANCER_KEYSPACE},
                            request->captures[0].data,
                            .body = {request->http->body, request->http->body_size}};

    TRY(sdb__stored_check_name(type->kind, request->captures[0]));
    return type->apply(&change);
}

/* On the loop's thread. The client's next request must see its change. */
static void load_change(struct api_job *job, struct durable_wait *wait)
{
    sdb__refresher_run(&((struct balancer *)job->request->state)->watch.refresher, wait);
}

static sdb_status run_change(struct api_job *job)
{
    job->delay_reply = load_change;
    TRY(sdb__api_job_transaction(job, false, apply_change));
    return SDB_END;
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct change_type
    pool_put = {{.step = run_change}, KIND_POOL, put_pool},
    pool_delete = {{.step = run_change}, KIND_POOL, delete_pool},
    pool_drain = {{.step = run_change}, KIND_POOL, set_draining},
    listener_put = {{.step = run_change}, KIND_LISTENER, put_listener},
    listener_delete = {{.step = run_change}, KIND_LISTENER, delete_listener};

#define TEXT(name) "\"" name "\":" SCHEMA_STRING
#define NUMBER(name) "\"" name "\":" SCHEMA_INTEGER
#define FLAG(name) "\"" name "\":" SCHEMA_BOOLEAN
#define BACKEND_SCHEMA                                                                             \
    "{\"oneOf\":[" SCHEMA_STRING                                                                   \
    "," SCHEMA_OBJECT(TEXT("address") "," NUMBER("weight") "," FLAG("drain")) "]}"
#define POOL_SCHEMA                                                                                \
    SCHEMA_OBJECT(                                                                                 \
        "\"backends\":" SCHEMA_ARRAY(BACKEND_SCHEMA) "," TEXT("service") "," TEXT("tag")           \
        ",\"algorithm\":{\"type\":\"string\",\"pattern\":\"^(" POOL_ALGORITHMS ")$\"},"            \
        TEXT("hash_key") "," TEXT("sticky_cookie") "," NUMBER("timeout_ms") ","                    \
        NUMBER("connect_timeout_ms") "," NUMBER("keepalive_ms") "," NUMBER("tunnel_timeout_ms")    \
        "," NUMBER("retries") ",\"retry_statuses\":" SCHEMA_ARRAY(SCHEMA_INTEGER) ","              \
        NUMBER("max_retry_bytes") ","                                                              \
        NUMBER("max_active") "," FLAG("preserve_host") "," FLAG("trust_forwarded") ",\"health\":"  \
        SCHEMA_OBJECT(TEXT("http") "," NUMBER("interval_ms") "," NUMBER("timeout_ms") ","          \
                      NUMBER("successes") "," NUMBER("failures"))                                  \
        ",\"passive\":" SCHEMA_OBJECT(NUMBER("failures") "," NUMBER("eject_ms")) ",\"breaker\":"   \
        SCHEMA_OBJECT(NUMBER("failure_percent") "," NUMBER("min_calls") "," NUMBER("open_ms") ","  \
                      NUMBER("probes")))
#define BACKEND_STATUS                                                                             \
    SCHEMA_OBJECT(TEXT("address") "," TEXT("state") "," TEXT("reason") "," NUMBER("weight") ","    \
                  NUMBER("active") "," NUMBER("idle") "," NUMBER("requests") "," NUMBER("failures"))
#define POOL_STATUS                                                                                \
    SCHEMA_OBJECT(TEXT("name") ",\"definition\":" POOL_SCHEMA "," TEXT("breaker")                  \
                  ",\"backends\":" SCHEMA_ARRAY(BACKEND_STATUS))
#define LISTENER_MEMBERS                                                                           \
    TEXT("listen") "," TEXT("pool") ",\"protocol\":{\"enum\":[\"http\",\"tcp\"]}," FLAG("tls")
#define LISTENER_STATUS                                                                            \
    SCHEMA_OBJECT(TEXT("name") "," LISTENER_MEMBERS "," TEXT("address") "," TEXT("error"))

#define POOL_PATH "/v1/balancer/pools/{name}"
#define LISTENER_PATH "/v1/balancer/listeners/{name}"

const struct route sdb__balancer_routes[] = {
    {"GET", "/v1/balancer", SDB_ROLE_READ, 0, get_status, NULL,
     .summary = "List the load balancer's listeners and pools, as this node sees them",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"listeners\":" SCHEMA_ARRAY(LISTENER_STATUS)
                                           ",\"pools\":" SCHEMA_ARRAY(POOL_STATUS))}},
    {"GET", POOL_PATH, SDB_ROLE_READ, 0, get_status, KIND_POOL,
     .summary = "Read a pool and the state of its back ends", .reply = {CONTENT_JSON, POOL_STATUS}},
    {"PUT", POOL_PATH, SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &pool_put,
     .summary = "Create or replace a pool", .body = {CONTENT_JSON, POOL_SCHEMA}, .status = 204},
    {"DELETE", POOL_PATH, SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &pool_delete,
     .summary = "Delete a pool that no listener or gateway route uses", .status = 204},
    {"PUT", POOL_PATH "/draining/{address}", SDB_ROLE_ADMIN, 0, drain_member, &pool_drain,
     .summary = "Stop sending new clients to a back end", .status = 204},
    {"DELETE", POOL_PATH "/draining/{address}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &pool_drain,
     .summary = "Send new clients to a back end again", .status = 204},
    {"GET", LISTENER_PATH, SDB_ROLE_READ, 0, get_status, KIND_LISTENER,
     .summary = "Read a listener, with its bound address or its error",
     .reply = {CONTENT_JSON, LISTENER_STATUS}},
    {"PUT", LISTENER_PATH, SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &listener_put,
     .summary = "Create or replace a listener",
     .body = {CONTENT_JSON, SCHEMA_OBJECT(LISTENER_MEMBERS)}, .status = 204},
    {"DELETE", LISTENER_PATH, SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &listener_delete,
     .summary = "Delete a listener; its running requests finish", .status = 204},
    {.method = NULL},
};
