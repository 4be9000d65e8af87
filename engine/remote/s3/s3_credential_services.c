/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_credential_services.c: asks STS, a container's agent or the instance metadata service (IMDS)
 * for temporary keys. Token files are read for each request, because their owners rotate them.
 */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/remote/http/reply_policy.h"
#include "engine/remote/s3/s3_credentials.h"
#include "engine/remote/s3/s3_http.h"
#include "engine/remote/s3/s3_xml.h"

#define ROLES_PATH "/latest/meta-data/iam/security-credentials/"
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+=,.@_-"

enum { ROLE_NAME_MAX = 64, ERROR_CODE_MAX = 40 };

struct service_call {
    const char *method, *path, *header, *body; /* the last two may be NULL */
    struct buffer reply;
    const sdb_allocator *allocator;
    unsigned http_status;
    char *text; /* out: the reply's body in the lookup's arena */
    size_t size;
};

static sdb_status collect_reply(void *context, const void *data, size_t size)
{
    struct service_call *call = context;

    if (call->reply.size + size > S3_CREDENTIAL_REPLY_MAX)
        return FAIL(SDB_IO, "the reply has over %d bytes", S3_CREDENTIAL_REPLY_MAX);
    return sdb__buffer_append(call->allocator, &call->reply, data, size);
}

static sdb_status send_to_service(struct s3_lookup *lookup, struct service_call *call)
{
    const struct s3_source *source = &lookup->config->source;
    struct s3_config config = {.endpoint = source->endpoint,
                               .ca_bundle = lookup->config->ca_bundle};
    struct s3_connection connection = {0};
    struct s3_exchange exchange = {
        .config = &config, .method = call->method, .header_lines = &call->header,
        .header_count = call->header != NULL, .body = call->body,
        .body_size = call->body ? strlen(call->body) : 0, .cancel = lookup->cancel,
        .timeout_ms = source->timeout_ms,
        .avoids_proxy = source->kind != S3_SOURCE_WEB_IDENTITY, .receive = collect_reply,
        .context = call};
    sdb_status status;

    exchange.url = sdb__s3_format(lookup->arena, "http%s://%s%s%s",
                                  config.endpoint.is_secure ? "s" : "", config.endpoint.host,
                                  config.endpoint.path, call->path);
    if (!exchange.url) return SDB_NOMEM;
    call->allocator = lookup->arena->allocator;
    status = sdb__s3_http_run(&connection, &exchange);
    sdb__s3_connection_done(&connection);
    lookup->is_transient = exchange.is_transient;
    call->http_status = exchange.head.status;
    call->text = sdb__s3_format(lookup->arena, "%.*s", (int)call->reply.size,
                                call->reply.size ? (const char *)call->reply.data : "");
    sdb__buffer_done(call->allocator, &call->reply);
    if (!call->text) return SDB_NOMEM;
    call->size = strlen(call->text);
    return status;
}

/* Only the code of an error is shown, since its message may quote the token. */
static sdb_status call_service(struct s3_lookup *lookup, struct service_call *call)
{
    const char *code;
    int size = 0;

    TRY(send_to_service(lookup, call));
    if (call->http_status == 200) return SDB_OK;
    code = strstr(call->text, "<Code>");
    code = code ? code + strlen("<Code>") : "";
    while (size < ERROR_CODE_MAX && ascii_is_alpha(code[size])) size++;
    if (code[size] != '<') size = 0;
    lookup->is_transient = http_reply_is_transient(call->http_status) ||
                           strstr(call->text, "<Code>Throttling<") ||
                           strstr(call->text, "<Code>IDPCommunicationError<");
    return FAIL(lookup->is_transient ? SDB_PEER : SDB_DENIED, "the reply was HTTP %u%s%.*s",
                call->http_status, size ? " " : "", size, code);
}

/* A token goes into a header, where a line break would begin another one. */
static sdb_status check_token(char *token)
{
    size_t size = strlen(token);

    while (size && ascii_is_space(token[size - 1])) token[--size] = '\0';
    for (size_t i = 0; i < size; i++)
        if (!ascii_is_print(token[i])) return FAIL(SDB_INVALID, "the token is not printable ASCII");
    return size ? SDB_OK : FAIL(SDB_INVALID, "the token is empty");
}

static sdb_status load_token(struct s3_lookup *lookup, char **out_token)
{
    const struct s3_source *source = &lookup->config->source;
    sdb_status status;
    size_t size;

    if (!source->token_file) {
        *out_token = sdb__s3_format(lookup->arena, "%s", source->token);
        return *out_token ? check_token(*out_token) : SDB_NOMEM;
    }
    status = sdb__s3_read_text(lookup->arena, source->token_file, out_token, &size);
    if (status == SDB_NOTFOUND) status = FAIL(SDB_INVALID, "it does not exist");
    if (status == SDB_OK) status = check_token(*out_token);
    return status ? sdb__status_add(status, "cannot use %.200s", source->token_file) : SDB_OK;
}

static sdb_status assume_role(struct s3_lookup *lookup)
{
    const struct s3_source *source = &lookup->config->source;
    struct service_call call = {.method = "POST", .path = "/",
                                .header = "content-type: application/x-www-form-urlencoded"};
    const char *role = sdb__s3_encode(lookup->arena, source->role_arn, false);
    const char *session = sdb__s3_encode(lookup->arena, source->session_name, false);
    char *token = NULL;

    TRY(load_token(lookup, &token));
    token = sdb__s3_encode(lookup->arena, token, false);
    if (!role || !session || !token) return SDB_NOMEM;
    call.body = sdb__s3_format(lookup->arena,
                               "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=%s"
                               "&RoleSessionName=%s&WebIdentityToken=%s", role, session, token);
    if (!call.body) return SDB_NOMEM;
    TRY(call_service(lookup, &call));
    return sdb__s3_parse_role_keys(lookup->arena, call.text, call.size, &lookup->keys);
}

sdb_status sdb__s3_ask_sts(struct s3_lookup *lookup)
{
    const sdb_status status = assume_role(lookup);

    if (status == SDB_OK) return SDB_OK;
    return sdb__status_add(status, "cannot exchange the web identity token at %.100s",
                           lookup->config->source.endpoint.host);
}

static sdb_status fetch_container_keys(struct s3_lookup *lookup)
{
    const struct s3_source *source = &lookup->config->source;
    struct service_call call = {.method = "GET", .path = source->path};
    char *token = NULL;

    if (source->token || source->token_file) {
        TRY(load_token(lookup, &token));
        call.header = sdb__s3_format(lookup->arena, "authorization: %s", token);
        if (!call.header) return SDB_NOMEM;
    }
    TRY(call_service(lookup, &call));
    return sdb__s3_parse_keys(lookup->arena, call.text, call.size, false, &lookup->keys);
}

sdb_status sdb__s3_ask_container(struct s3_lookup *lookup)
{
    const sdb_status status = fetch_container_keys(lookup);

    return status ? sdb__status_add(status, "cannot get the container's credentials") : SDB_OK;
}

/*
 * Gets the header for IMDSv2, or leaves it NULL for IMDSv1. Some proxies of the service refuse the
 * request, and its reply does not reach a container that is beyond the instance's hop limit.
 */
static sdb_status open_instance_session(struct s3_lookup *lookup, const char **header,
                                        bool *out_has_service)
{
    struct service_call call = {.method = "PUT", .path = "/latest/api/token",
                                .header = "x-aws-ec2-metadata-token-ttl-seconds: 60"};
    const sdb_status status = call_service(lookup, &call);
    const bool lacks_v2 = (status == SDB_TIMEOUT && lookup->is_transient) ||
                          (call.http_status >= 403 && call.http_status <= 405);

    *out_has_service = call.http_status != 0;
    if (lacks_v2 && !lookup->config->source.requires_imdsv2) return SDB_OK;
    TRY(status);
    TRY(check_token(call.text));
    *header = sdb__s3_format(lookup->arena, "x-aws-ec2-metadata-token: %s", call.text);
    return *header ? SDB_OK : SDB_NOMEM;
}

/* Asks for the name of the instance's role, and then for that role's keys. */
static sdb_status fetch_instance_keys(struct s3_lookup *lookup, bool *out_has_service)
{
    struct service_call roles = {.method = "GET", .path = ROLES_PATH}, keys = {.method = "GET"};
    sdb_status status;
    size_t size;

    TRY(open_instance_session(lookup, &roles.header, out_has_service));
    keys.header = roles.header;
    status = call_service(lookup, &roles);
    *out_has_service |= roles.http_status != 0;
    TRY(status);
    size = strspn(roles.text, NAME_CHARACTERS);
    if (!size || size > ROLE_NAME_MAX || !strchr("\r\n", roles.text[size]))
        return FAIL(SDB_IO, "the reply is not the name of a role");
    keys.path = sdb__s3_format(lookup->arena, ROLES_PATH "%.*s", (int)size, roles.text);
    if (!keys.path) return SDB_NOMEM;
    TRY(call_service(lookup, &keys));
    return sdb__s3_parse_keys(lookup->arena, keys.text, keys.size, false, &lookup->keys);
}

sdb_status sdb__s3_ask_instance(struct s3_lookup *lookup)
{
    bool has_service = false;
    sdb_status status = fetch_instance_keys(lookup, &has_service);

    if (status == SDB_OK) return SDB_OK;
    if (!has_service && lookup->is_transient) {
        lookup->is_transient = false;
        status = SDB_INVALID;
    }
    return sdb__status_add(status, S3_NO_CREDENTIALS "; the instance metadata service gave none");
}
