/* SPDX-License-Identifier: Apache-2.0 */
/* rest_system.c: health, metrics, the OpenAPI description, running statements, and tokens. */
#include <inttypes.h>
#include <openssl/crypto.h>
#include <sdb/encryption.h>

#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "services/core/api_job.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/readiness.h"
#include "services/core/token_store.h"
#include "services/protocols/rest/rest.h"

#define CONTENT_METRICS "text/plain; version=0.0.4; charset=utf-8"

/* The route is public, so the reason stays in the log. */
static void get_health(struct api_request *request)
{
    static const char reply[] = "{\"status\":\"ok\"}\n";
    const sdb_status status = sdb__database_check(request->server);

    if (status == SDB_OK) {
        sdb__http_reply(request->http, 200, CONTENT_JSON, reply, sizeof reply - 1);
        return;
    }
    SERVER_LOG(request->server, LEVEL_ERROR, "the health check failed",
               LOG_TEXT("error", sdb_errmsg()));
    sdb__api_error(request, 503, status, "the database is not usable; see the server's log");
}

static sdb_status read_stored_metrics(void *context)
{
    const struct api_request *request = context;
    struct text_writer *out = request->user;

    sdb__metrics_write_stored(request->server, out);
    return out->failed ? SDB_NOMEM : SDB_OK;
}

static void reply_with_metrics(void *context, sdb_status status)
{
    struct api_request *request = context;
    const sdb_allocator *allocator = request->server->allocator;
    struct text_writer *out = request->user;

    if (status == SDB_OK)
        sdb__http_reply(request->http, 200, CONTENT_METRICS, out->buffer.data, out->buffer.size);
    else
        sdb__api_fail(request, status);
    writer_done(out);
    sdb__mem_free(allocator, out);
}

static void get_metrics(struct api_request *request)
{
    struct text_writer *out = sdb__mem_alloc(request->server->allocator, sizeof *out);

    if (!out) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *out = (struct text_writer){.allocator = request->server->allocator};
    sdb__metrics_write_loop(request->server, out);
    request->user = out;
    request->read = (struct server_read){
        .run = read_stored_metrics, .done = reply_with_metrics, .context = request};
    sdb__read_submit(request->server, &request->read);
}

static void get_openapi(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};

    sdb__openapi_write(request->server, &out);
    sdb__api_reply(request, 200, &out);
}

static void write_scope_member(struct text_writer *out, const char *scope)
{
    if (!scope || !*scope) return;
    write_text(out, ",\"scope\":");
    write_cstring(out, scope);
}

static void get_whoami(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};
    struct token_scope scope;
    const sdb_status status = sdb__auth_cached_scope(request->server, request->credential, &scope);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    sdb__write_format(&out, "{\"role\":\"%s\",\"version\":\"%s\",\"id\":",
                      sdb_role_name(request->credential.role), sdb_version());
    if (request->credential.token_id)
        sdb__write_format(&out, "\"%016" PRIx64 "\"", request->credential.token_id);
    else
        write_text(&out, "null");
    if (sdb_is_encrypted(request->server->db)) write_text(&out, ",\"encrypted\":true");
    write_scope_member(&out, scope.text);
    write_text(&out, "}");
    sdb__api_reply(request, 200, &out);
}

/* ---- running statements; on the loop, so that these work while every worker is busy ------- */

static void list_statements(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};

    write_text(&out, "{\"statements\":");
    sdb__statements_write(request->server, request->credential, &out);
    write_text(&out, "}");
    sdb__api_reply(request, 200, &out);
}

static void cancel_statement(struct api_request *request)
{
    const sdb_slice text = request->captures[0];
    int64_t id;
    const sdb_status status =
        sdb__fields_decode_integer(text.data, text.size, &id) && id > 0
            ? sdb__statements_cancel(request->server, request->credential, (uint64_t)id)
            : FAIL(SDB_INVALID, "the id must be a number from GET /v1/statements");

    if (status == SDB_OK) sdb__http_reply(request->http, 204, NULL, NULL, 0);
    else sdb__api_fail(request, status);
}

/* ---- tokens ------------------------------------------------------------------------------- */

static int write_token_info(void *context, const sdb_token_info *info, const char *scope)
{
    struct api_job *job = context;
    size_t *count = job->data;

    write_text(&job->out, (*count)++ ? ",\n{\"id\":" : "\n{\"id\":");
    write_cstring(&job->out, info->id);
    write_text(&job->out, ",\"name\":");
    write_cstring(&job->out, info->name);
    write_scope_member(&job->out, scope);
    sdb__write_format(&job->out, ",\"role\":\"%s\",\"created_ms\":%" PRIu64 ",\"expires_ms\":",
                      sdb_role_name(info->role), info->created_ms);
    if (info->expires_ms)
        sdb__write_format(&job->out, "%" PRIu64 "}", info->expires_ms);
    else
        write_text(&job->out, "null}");
    return 0;
}

static sdb_status step_list_tokens(struct api_job *job)
{
    write_text(&job->out, "{\"tokens\":[");
    TRY(sdb_token_list_scopes(job->server->db, write_token_info, job));
    write_text(&job->out, "\n]}\n");
    return SDB_END;
}

struct new_token {
    struct token_spec spec;
    char text[SDB_TOKEN_TEXT], id[SDB_TOKEN_ID_TEXT];
};

static void write_new_token(struct api_job *job, bool shows_secret)
{
    const struct new_token *token = job->data;

    job->out.buffer.size = 0;
    write_text(&job->out, "{\"token\":");
    if (shows_secret) write_cstring(&job->out, token->text);
    else write_text(&job->out, "null");
    sdb__write_format(&job->out, ",\"id\":\"%s\",\"role\":\"%s\",\"name\":", token->id,
                      sdb_role_name(token->spec.role));
    write_cstring(&job->out, token->spec.name);
    write_scope_member(&job->out, token->spec.scope);
    write_text(&job->out, "}\n");
}

/* This reply is stored for an Idempotency-Key, so it must not have the secret. */
static sdb_status insert_token(struct api_job *job)
{
    const struct new_token *token = job->data;

    TRY(sdb__token_insert(job->server->db, job->txn, token->text, token->spec));
    write_new_token(job, false);
    return SDB_OK;
}

static sdb_status step_create_token(struct api_job *job)
{
    enum { NAME, ROLE, TTL, GRANTS, FIELDS };
    struct json_field fields[FIELDS] = {
        {.name = "name"}, {.name = "role"}, {.name = "ttl"}, {.name = "scope"}};
    const struct http_request *http = job->request->http;
    struct new_token *token = job->data;
    struct token_spec *spec = &token->spec;
    const char *role = NULL;

    spec->name = "";
    TRY(sdb__fields_of_body(http->body, http->body_size, fields, FIELDS));
    TRY(sdb__field_require(&fields[NAME]));
    TRY(sdb__field_text(&fields[NAME], &job->arena, &spec->name));
    TRY(sdb__field_text(&fields[ROLE], &job->arena, &role));
    TRY(sdb__field_duration(&fields[TTL], UINT32_MAX, &spec->ttl_ms));
    TRY(sdb__field_text(&fields[GRANTS], &job->arena, &spec->scope));
    if (role && spec->scope) return FAIL(SDB_INVALID, "give either \"role\" or \"scope\"");
    spec->role = sdb_role_from_name(role);
    if (spec->scope) TRY(sdb__scope_validate(spec->scope, &spec->role));
    TRY(sdb__token_generate(token->text));
    memcpy(token->id, token->text + TOKEN_ID_AT, TOKEN_ID_DIGITS);
    TRY(sdb__api_job_transaction(job, true, insert_token));
    if (job->is_replayed) return SDB_END;
    /* Tokens are synced at once, also with durability = everysec. */
    TRY(sdb_sync(job->server->db));
    write_new_token(job, true);
    SERVER_LOG(job->server, LEVEL_INFO, "created a token", LOG_TEXT("id", token->id),
               LOG_TEXT("name", spec->name), LOG_TEXT("role", sdb_role_name(spec->role)),
               LOG_TEXT("scope", spec->scope ? spec->scope : ""));
    return SDB_END;
}

static void release_token(struct api_job *job)
{
    OPENSSL_cleanse(((struct new_token *)job->data)->text, SDB_TOKEN_TEXT);
}

static sdb_status delete_token(struct api_job *job)
{
    const sdb_slice id = job->request->captures[0];

    return sdb__token_remove(job->server->db, job->txn, id.size == TOKEN_ID_DIGITS ? id.data : "");
}

static void after_revocation(struct api_job *job, struct durable_wait *wait)
{
    const char *id = job->request->captures[0].data;

    if (!job->is_replayed)
        SERVER_LOG(job->server, LEVEL_INFO, "revoked a token", LOG_TEXT("id", id));
    sdb__auth_note_revoked(job->server, id);
    sdb__auth_sweep(job->server);
    wait->done(wait->context, SDB_OK);
}

/* It is urgent, because the token's own work may occupy the writer and every worker. */
static sdb_status step_revoke_token(struct api_job *job)
{
    TRY(sdb__api_job_transaction(job, true, delete_token));
    job->delay_reply = after_revocation;
    return SDB_END;
}

/* ---- routes ------------------------------------------------------------------------------- */

static const struct api_job_type list_job = {step_list_tokens, NULL, sizeof(size_t), false};
static const struct api_job_type revoke_job = {step_revoke_token, NULL, 0, false};
static const struct api_job_type create_job = {step_create_token, release_token,
                                               sizeof(struct new_token), false};

#define TOKEN_MEMBERS                                                                              \
    "\"scope\":{\"type\":\"string\"},"                                                             \
    "\"name\":{\"type\":\"string\"},\"role\":{\"enum\":[\"read\",\"write\",\"admin\"]}"

static const struct route routes[] = {
    {"GET", "/health", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, get_health, NULL,
     .summary = "Check that the server runs and its database is usable",
     .reply = {CONTENT_JSON,
               "{\"type\":\"object\",\"properties\":{\"status\":{\"const\":\"ok\"}}}"}},
    {"GET", "/ready", SDB_ROLE_NONE, ROUTE_PUBLIC | ROUTE_ANY_QUERY, sdb__readiness_handle, NULL,
     .summary = "Check that the server can take requests; 503 with a reason if it cannot",
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"ready\":{"
                             "\"type\":\"boolean\"},\"reason\":{\"type\":\"string\"}}}"}},
    {"GET", "/v1/statements", SDB_ROLE_READ, ROUTE_LOCAL, list_statements, NULL,
     .summary = "List the token's running statements on this node; for an admin, all of them",
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"statements\":{"
                             "\"type\":\"array\",\"items\":{\"type\":\"object\"}}}}"},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"POST", "/v1/statements/{id}/cancel", SDB_ROLE_READ, ROUTE_LOCAL, cancel_statement, NULL,
     .summary = "Cancel a statement of that list", .status = 204,
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"GET", "/v1/backup", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &sdb__rest_backup_job,
     .summary = "Download a consistent copy of the database file",
     .reply = {"application/octet-stream", NULL}},
    {"GET", "/metrics", SDB_ROLE_READ, ROUTE_ANY_QUERY | ROUTE_LOCAL, get_metrics, NULL,
     .summary = "Metrics for Prometheus", .reply = {"text/plain", "{\"type\":\"string\"}"}},
    {"GET", "/v1/openapi.json", SDB_ROLE_READ, ROUTE_LOCAL, get_openapi, NULL,
     .summary = "This description", .reply = {CONTENT_JSON, "{\"type\":\"object\"}"},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"GET", "/v1/whoami", SDB_ROLE_READ, ROUTE_LOCAL, get_whoami, NULL,
     .summary = "The role, id and scope of the request's token, and the server's version",
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"role\":{\"type\":\"string\"},"
                             "\"version\":{\"type\":\"string\"},\"scope\":{\"type\":\"string\"},"
                             "\"encrypted\":{\"type\":\"boolean\"},"
                             "\"id\":{\"type\":[\"string\",\"null\"]}}}"},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {"GET", "/v1/tokens", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &list_job,
     .summary = "List the tokens, without their secrets",
     .reply = {CONTENT_JSON,
               "{\"type\":\"object\",\"properties\":{\"tokens\":{\"type\":\"array\",\"items\":{"
               "\"type\":\"object\",\"properties\":{\"id\":{\"type\":\"string\"}," TOKEN_MEMBERS ","
               "\"created_ms\":{\"type\":\"integer\"},"
               "\"expires_ms\":{\"type\":[\"integer\",\"null\"]}}}}}}"}},
    {"POST", "/v1/tokens", SDB_ROLE_ADMIN, 0, sdb__api_job_handle, &create_job,
     .summary = "Create a token with a role or a scope; the reply has the only copy",
     .body = {CONTENT_JSON,
              "{\"type\":\"object\",\"required\":[\"name\"],\"properties\":{" TOKEN_MEMBERS
              ",\"ttl\":{\"type\":\"integer\",\"description\":\"Seconds until it expires\"}}}"},
     .status = 201,
     .reply = {CONTENT_JSON, "{\"type\":\"object\",\"properties\":{\"token\":{\"type\":\"string\"},"
                             "\"id\":{\"type\":\"string\"}," TOKEN_MEMBERS "}}"}},
    {"DELETE", "/v1/tokens/{id}", SDB_ROLE_ADMIN, 0, sdb__api_job_handle_urgently, &revoke_job,
     .summary = "Revoke a token, and end its connections and queries", .status = 204},
    {.method = NULL},
};

const struct service sdb__service_system = {.name = "system", .routes = routes};
