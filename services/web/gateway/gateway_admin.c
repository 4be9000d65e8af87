/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_admin.c: the management API under /v1/gateway. docs/format/gateway.md has the records. */
#include <inttypes.h>
#include <openssl/crypto.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"
#include "services/core/api_job.h"
#include "services/core/json_schema.h"
#include "services/web/gateway/gateway.h"

enum { MAX_KEYS = 10000, MAX_CONSUMER = 128, MAX_ROUTE_BYTES = 2 << 20, MAX_BODY = 16 * 1024 };

#define MAX_KEY_TTL_MS (UINT64_C(100) * 365 * 86400000)
#define CONFIG(job, keyspace) (&(struct stored_config){(job)->server->db, (job)->txn, keyspace})

static const char *name_of(const struct api_job *job)
{
    return job->request->captures[0].data;
}

static sdb_slice body_of(const struct api_job *job)
{
    return (sdb_slice){job->request->http->body, job->request->http->body_size};
}

static sdb_status run_read(struct api_job *job, sdb_status (*fn)(struct api_job *job))
{
    sdb_status status;

    TRY(sdb_txn_begin(job->server->db, SDB_TXN_READ, &job->txn));
    status = fn(job);
    sdb_txn_abort(job->txn);
    job->txn = NULL;
    return status == SDB_OK ? SDB_END : status;
}

static sdb_status run_write(struct api_job *job, sdb_status (*fn)(struct api_job *job))
{
    TRY(sdb__api_job_transaction(job, true, fn));
    return SDB_END;
}

/* These two delay a reply until this node has applied the change. */
static void await_routes(struct api_job *job, struct durable_wait *wait)
{
    sdb__refresher_run(&((struct gateway *)job->request->state)->route_watch.refresher, wait);
}

static void await_purges(struct api_job *job, struct durable_wait *wait)
{
    sdb__refresher_run(&((struct gateway *)job->request->state)->purge_watch.refresher, wait);
}

static sdb_status change_route(struct api_job *job, sdb_status (*fn)(struct api_job *job))
{
    job->delay_reply = await_routes;
    return run_write(job, fn);
}

static sdb_status add_purge(struct api_job *job, sdb_status (*fn)(struct api_job *job))
{
    job->delay_reply = await_purges;
    return run_write(job, fn);
}

static sdb_status count_document(void *count, const char *name, sdb_slice document)
{
    (void)name;
    (void)document;
    ++*(size_t *)count;
    return SDB_OK;
}

static sdb_status put_within(const struct stored_config *config, const char *kind, size_t max,
                             const char *name, sdb_slice document)
{
    size_t count = 0;

    TRY(sdb__stored_put(config, kind, name, document));
    TRY(sdb__stored_scan(config, kind, count_document, &count));
    return count <= max ? SDB_OK : FAIL(SDB_LIMIT, "there may be at most %zu %ss", max, kind);
}

/* Starts the next item of a listing. */
static sdb_status begin_item(struct api_job *job, size_t size)
{
    const struct buffer *text = &job->out.buffer;

    if (job->out.failed) return SDB_NOMEM;
    if (text->data[text->size - 1] == '}') write_text(&job->out, ",\n");
    return sdb__api_job_check_size(job, text->size + size);
}

/* ---- routes ------------------------------------------------------------------------------- */

static sdb_status write_route(void *context, const char *name, sdb_slice definition)
{
    struct api_job *job = context;

    TRY(begin_item(job, definition.size));
    write_cstring(&job->out, name);
    write_text(&job->out, ":");
    sdb__write_bytes(&job->out, definition.data, definition.size);
    return SDB_OK;
}

static sdb_status list_routes(struct api_job *job)
{
    write_text(&job->out, "{\"routes\":{");
    TRY(sdb__stored_scan(CONFIG(job, GATEWAY_ROUTES), "route", write_route, job));
    write_text(&job->out, "}}");
    return SDB_OK;
}

static sdb_status get_route(struct api_job *job)
{
    sdb_slice definition;

    TRY(sdb__stored_check_name("route", job->request->captures[0]));
    TRY(sdb__stored_get(CONFIG(job, GATEWAY_ROUTES), "route", name_of(job), &definition));
    sdb__write_bytes(&job->out, definition.data, definition.size);
    return SDB_OK;
}

static sdb_status put_route(struct api_job *job)
{
    const sdb_slice body = body_of(job);
    struct json object;

    TRY(sdb__stored_check_name("route", job->request->captures[0]));
    TRY(sdb__gateway_route_check(job->request->state, body));
    TRY(sdb__fields_parse(body.data, body.size, &object));
    return put_within(CONFIG(job, GATEWAY_ROUTES), "route", GATEWAY_MAX_ROUTES, name_of(job),
                      (sdb_slice){object.from, json_size(object)});
}

static sdb_status delete_route(struct api_job *job)
{
    TRY(sdb__stored_check_name("route", job->request->captures[0]));
    return sdb__stored_delete(CONFIG(job, GATEWAY_ROUTES), "route", name_of(job));
}

static sdb_status purge_cache(struct api_job *job)
{
    return sdb__gateway_purge_store(CONFIG(job, GATEWAY_PURGES), body_of(job), &job->arena);
}

/* ---- API keys ----------------------------------------------------------------------------- */

static sdb_status write_key(void *context, const char *id, sdb_slice record)
{
    struct api_job *job = context;
    struct json info;

    (void)id;
    TRY(sdb__gateway_key_info(record, &info));
    TRY(begin_item(job, record.size));
    sdb__write_bytes(&job->out, info.from, json_size(info));
    return SDB_OK;
}

static sdb_status list_keys(struct api_job *job)
{
    write_text(&job->out, "{\"keys\":[");
    TRY(sdb__stored_scan(CONFIG(job, GATEWAY_KEYS), "key", write_key, job));
    write_text(&job->out, "]}");
    return SDB_OK;
}

static sdb_status describe_key(struct api_job *job, const char *id)
{
    enum { CONSUMER, SCOPES, TTL, FIELDS };
    struct json_field fields[FIELDS] = {
        {.name = "consumer"}, {.name = "scopes"}, {.name = "ttl_ms"}};
    const uint64_t now_ms = sdb__clock_unix_ms();
    struct gateway_list scopes;
    const char *consumer = "";
    uint64_t ttl_ms = 0;

    TRY(sdb__fields_of_body(body_of(job).data, body_of(job).size, fields, FIELDS));
    TRY(sdb__field_text(&fields[CONSUMER], &job->arena, &consumer));
    TRY(sdb__gateway_read_scopes(&fields[SCOPES], &job->arena, &scopes));
    TRY(sdb__field_number(&fields[TTL], 1, MAX_KEY_TTL_MS, &ttl_ms));
    if (!*consumer || strlen(consumer) > MAX_CONSUMER || !sdb__http_is_field_value(consumer))
        return FAIL(SDB_INVALID, "\"consumer\" must have 1 to %d bytes and no control characters",
                    MAX_CONSUMER);
    sdb__write_format(&job->out, "{\"id\":\"%s\",\"consumer\":", id);
    write_cstring(&job->out, consumer);
    write_text(&job->out, ",\"scopes\":[");
    for (size_t i = 0; i < scopes.count; i++) {
        if (i) write_text(&job->out, ",");
        write_cstring(&job->out, scopes.items[i].name);
    }
    sdb__write_format(&job->out, "],\"created_ms\":%" PRIu64, now_ms);
    if (ttl_ms) sdb__write_format(&job->out, ",\"expires_ms\":%" PRIu64, now_ms + ttl_ms);
    write_text(&job->out, "}");
    return job->out.failed ? SDB_NOMEM : SDB_OK;
}

static sdb_status insert_key(struct api_job *job)
{
    const struct buffer *info = &job->out.buffer;
    char *token = job->data, id[SDB_TOKEN_ID_TEXT] = "";
    struct token_hasher *hasher;
    uint8_t *record;
    sdb_status status;

    TRY(sdb__token_generate(token));
    memcpy(id, token + TOKEN_ID_AT, TOKEN_ID_DIGITS);
    TRY(describe_key(job, id));
    record = sdb__arena_alloc(&job->arena, TOKEN_HASH_BYTES + info->size);
    if (!record) return SDB_NOMEM;
    memcpy(record + TOKEN_HASH_BYTES, info->data, info->size);
    TRY(sdb__token_hasher_new(&hasher));
    status = sdb__token_hash(hasher, token, record);
    sdb__token_hasher_free(hasher);
    TRY(status);
    return put_within(CONFIG(job, GATEWAY_KEYS), "key", MAX_KEYS, id,
                      (sdb_slice){record, TOKEN_HASH_BYTES + info->size});
}

/* The secret is added after the commit, so that it is not stored for an Idempotency-Key. */
static sdb_status create_key(struct api_job *job)
{
    TRY(sdb__api_job_transaction(job, true, insert_key));
    if (job->is_replayed) return SDB_END;
    job->out.buffer.size--;
    sdb__write_format(&job->out, ",\"key\":\"" GATEWAY_KEY_PREFIX "%s\"}", (char *)job->data);
    OPENSSL_cleanse(job->data, SDB_TOKEN_TEXT);
    return SDB_END;
}

static sdb_status delete_key(struct api_job *job)
{
    TRY(sdb__stored_check_name("key", job->request->captures[0]));
    return sdb__stored_delete(CONFIG(job, GATEWAY_KEYS), "key", name_of(job));
}

/* ---- the route table ---------------------------------------------------------------------- */

/* Defines NAME_job, which runs the function NAME in a transaction. */
#define TRANSACTION_JOB(name, run)                                                                 \
    static sdb_status name##_step(struct api_job *job) { return run(job, name); }                  \
    static const struct api_job_type name##_job = {.step = name##_step}

TRANSACTION_JOB(list_routes, run_read);
TRANSACTION_JOB(get_route, run_read);
TRANSACTION_JOB(put_route, change_route);
TRANSACTION_JOB(delete_route, change_route);
TRANSACTION_JOB(purge_cache, add_purge);
TRANSACTION_JOB(list_keys, run_read);
TRANSACTION_JOB(delete_key, run_write);
static const struct api_job_type create_key_job = {create_key, .data_size = SDB_TOKEN_TEXT};

#define OBJECT "{\"type\":\"object\"}"
#define STRINGS SCHEMA_ARRAY(SCHEMA_STRING)
#define ROUTE_SCHEMA                                                                               \
    SCHEMA_OBJECT("\"path\":" SCHEMA_STRING ",\"hosts\":" STRINGS ",\"methods\":" STRINGS          \
                  ",\"query\":" OBJECT ",\"headers\":" OBJECT ",\"priority\":" SCHEMA_INTEGER      \
                  ",\"pool\":{\"type\":[\"string\",\"object\"]},\"grpc\":" OBJECT                  \
                  ",\"graphql\":" OBJECT ",\"rewrite\":" SCHEMA_STRING ",\"auth\":" OBJECT         \
                  ",\"rate_limits\":" SCHEMA_ARRAY(OBJECT) ",\"request\":" OBJECT                  \
                  ",\"response\":" OBJECT ",\"cache\":" OBJECT ",\"breaker\":" OBJECT              \
                  ",\"retries\":" SCHEMA_INTEGER ",\"timeout_ms\":" SCHEMA_INTEGER                 \
                  ",\"max_body_bytes\":" SCHEMA_INTEGER)
#define KEY_OWNER "\"consumer\":" SCHEMA_STRING ",\"scopes\":" STRINGS
#define KEY_INFO                                                                                   \
    KEY_OWNER ",\"id\":" SCHEMA_STRING ",\"created_ms\":" SCHEMA_INTEGER                           \
              ",\"expires_ms\":" SCHEMA_INTEGER

static const struct route_parameter log_query[] = {
    {"limit", "integer", "The number of requests, at most 200"}, {.name = NULL}};

/* Definitions may hold secrets, so reading them needs the admin role. */
const struct route sdb__gateway_admin_routes[] = {
    {"GET", "/v1/gateway", SDB_ROLE_READ, ROUTE_LOCAL, sdb__gateway_get_status,
     .summary = "The gateway routes of this node in matching order, with their counters",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"address\":" SCHEMA_STRING ",\"cache_bytes\":"
                                           SCHEMA_INTEGER ",\"routes\":" SCHEMA_ARRAY(OBJECT))}},
    {"GET", "/v1/gateway/log", SDB_ROLE_ADMIN, ROUTE_LOCAL, sdb__gateway_get_log,
     .summary = "The last gateway requests of this node, newest first", .query = log_query,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"requests\":" SCHEMA_ARRAY(OBJECT))}},
    {"GET", "/v1/gateway/routes", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &list_routes_job,
     .summary = "The definitions of all gateway routes, by name",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"routes\":" OBJECT)}},
    {"GET", "/v1/gateway/routes/{name}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &get_route_job,
     .summary = "The definition of a gateway route", .reply = {CONTENT_JSON, ROUTE_SCHEMA}},
    {"PUT", "/v1/gateway/routes/{name}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &put_route_job,
     .summary = "Create or replace a gateway route", .body = {CONTENT_JSON, ROUTE_SCHEMA},
     .max_body = MAX_ROUTE_BYTES, .status = 204},
    {"DELETE", "/v1/gateway/routes/{name}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle,
     &delete_route_job, .summary = "Delete a gateway route", .status = 204},
    {"GET", "/v1/gateway/keys", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &list_keys_job,
     .summary = "List the API keys, without their secrets",
     .reply = {CONTENT_JSON, SCHEMA_OBJECT("\"keys\":" SCHEMA_ARRAY(SCHEMA_OBJECT(KEY_INFO)))}},
    {"POST", "/v1/gateway/keys", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &create_key_job,
     .summary = "Create an API key, which only this reply shows",
     .body = {CONTENT_JSON, SCHEMA_OBJECT(KEY_OWNER ",\"ttl_ms\":" SCHEMA_INTEGER)},
     .max_body = MAX_BODY, .status = 201,
     .reply = {CONTENT_JSON, SCHEMA_OBJECT(KEY_INFO ",\"key\":" SCHEMA_STRING)}},
    {"DELETE", "/v1/gateway/keys/{id}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &delete_key_job,
     .summary = "Revoke an API key", .status = 204},
    {"POST", "/v1/gateway/purge", SDB_ROLE_WRITE, 0, sdb__api_job_handle, &purge_cache_job,
     .summary = "Invalidate cached responses on all nodes",
     .body = {CONTENT_JSON, SCHEMA_OBJECT("\"route\":" SCHEMA_STRING ",\"path\":" SCHEMA_STRING
                                          ",\"prefix\":" SCHEMA_STRING ",\"tag\":" SCHEMA_STRING)},
     .max_body = MAX_BODY, .status = 204},
    {.method = NULL}};
