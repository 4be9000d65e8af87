/* SPDX-License-Identifier: Apache-2.0 */
/* s3_service.c: the settings, the listener, the metrics, and the route that returns a key. */
#include "services/objects/s3/s3_service.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/remote/s3/s3_xml.h"
#include "services/core/api.h"
#include "services/core/json_schema.h"
#include "services/core/log.h"
#include "services/core/settings.h"
#include "services/objects/s3/s3_api.h"

/* A listing names up to three percent-encoded keys. */
enum { MAX_TARGET_BYTES = 16 * 1024 };

static void on_request(void *service, struct http_request *http)
{
    struct s3api_request *r = sdb__s3api_request_new(service, http);

    if (r) sdb__s3api_dispatch(r);
    else sdb__http_reply_error(http, 503, "out of memory");
}

/* Policies must see the client, and not the follower. Only peers are trusted to name it. */
static void on_forwarded_request(void *service, struct http_request *http)
{
    const char *client = http_request_header(http, S3_CLIENT_HEADER);
    const char *address = client ? s3_after(strstr(client, "://"), "://") : NULL;
    struct s3api_request *r = sdb__s3api_request_new(service, http);

    if (!r) {
        sdb__http_reply_error(http, 503, "out of memory");
        return;
    }
    r->is_client_secure = s3_after(client, "https:") != NULL;
    if (!address || sdb__address_parse(address, &r->client) != SDB_OK) r->client.port = 0;
    sdb__s3api_dispatch(r);
}

static void on_finish(void *context, const struct http_request *http, int status, uint64_t bytes)
{
    struct s3_service *service = context;
    struct s3api_request *r = http ? http->user : NULL;

    metric_add(&service->sent, (int64_t)bytes);
    metric_add(&service->denied, status == 403);
    metric_add(status < 500 ? &service->client_errors : &service->server_errors, status >= 400);
    if (!r) return;
    metric_add(r->is_write ? &service->writes : &service->reads, 1);
    /* The query is left out, because it may hold a signature. */
    SERVER_LOG(service->server, LEVEL_DEBUG, "S3 request", LOG_TEXT("method", http->method),
               LOG_TEXT("path", http->path), LOG_NUMBER("status", (uint64_t)status),
               LOG_TEXT("code", r->error_code ? r->error_code : ""));
    sdb__s3api_request_free(r);
}

/* A listener on all interfaces is reached by the name that the client has just used. */
static void write_endpoint(struct api_request *request, struct text_writer *out)
{
    const char *address = sdb_server_address(request->server, "s3");
    const bool is_any = s3_after(address, "0.0.0.0:") || s3_after(address, "[::]:");
    const char *host = is_any ? request->http->host : address;
    const size_t size = *host == '[' ? strcspn(host, "]") + 1 : strcspn(host, ":");

    sdb__write_format(out, "\"%s://%.*s%s\"", request->server->tls ? "https" : "http", (int)size,
                      host, strrchr(address, ':'));
}

static sdb_status write_credentials(struct api_request *request, sdb_txn *txn,
                                    struct text_writer *out)
{
    const struct s3_service *service = request->state;
    char id[SDB_TOKEN_ID_TEXT], secret[SIGV4_HEX_SIZE] = "authentication-is-off";
    struct credential credential;

    (void)txn;
    (void)snprintf(id, sizeof id, "%016" PRIx64, request->credential.token_id);
    if (request->server->requires_auth) TRY(sdb__s3api_load_key(service, id, &credential, secret));
    write_text(out, "{\"endpoint\":");
    write_endpoint(request, out);
    sdb__write_format(out, ",\"region\":\"%s\",\"access_key_id\":\"%s\","
                           "\"secret_access_key\":\"%s\"}\n", service->region, id, secret);
    return SDB_OK;
}

static void get_credentials(struct api_request *request)
{
    (void)sdb__http_add_header(request->http, "Cache-Control", "no-store");
    sdb__api_read(request, write_credentials);
}

static void register_metrics(struct s3_service *s)
{
    const struct {
        struct metric *metric;
        const char *name, *help;
    } list[] = {
        {&s->reads, "sdb_s3_reads_total", "S3 requests with GET, HEAD or OPTIONS."},
        {&s->writes, "sdb_s3_writes_total", "S3 requests with another method."},
        {&s->client_errors, "sdb_s3_client_errors_total", "S3 replies with a 4xx status."},
        {&s->server_errors, "sdb_s3_server_errors_total", "S3 replies with a 5xx status."},
        {&s->denied, "sdb_s3_denied_total", "S3 replies with the status 403."},
        {&s->received, "sdb_s3_received_bytes_total", "Bytes in uploads of objects and parts."},
        {&s->sent, "sdb_s3_sent_bytes_total", "Bytes in the bodies of S3 replies."},
        {&s->forwarded, "sdb_s3_forwarded_total", "S3 writes that were passed to the leader."}};

    for (size_t i = 0; i < sizeof list / sizeof *list; i++)
        sdb__metric_register(s->server, list[i].metric, METRIC_COUNTER, list[i].name, list[i].help);
}

static void write_gauges(void *state, struct text_writer *out)
{
    const struct s3_service *service = state;

    if (service->listener)
        sdb__metric_write(out, METRIC_GAUGE, "sdb_s3_active_requests", "S3 requests in progress.",
                          sdb__http_server_stats(service->listener).active_requests +
                              sdb__http_server_stats(service->peer_listener).active_requests);
}

static bool is_enabled(const sdb_server *server)
{
    return *sdb__setting_text(server, "s3.listen");
}

static sdb_status open_listener(struct s3_service *service)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789-.";
    sdb_server *server = service->server;
    struct http_server_options options = {
        .tls = server->tls, .on_request = on_request, .on_finish = on_finish, .context = service,
        .max_connections = server->max_connections, .max_target_bytes = MAX_TARGET_BYTES,
        .common_headers = "X-Content-Type-Options: nosniff\r\nVary: Origin\r\n"};

    if (!*service->region || service->region[strspn(service->region, allowed)] ||
        service->domain[strspn(service->domain, allowed)])
        return FAIL(SDB_INVALID, "s3.region and s3.domain must consist of a-z, 0-9, '-' and '.'");
    TRY(sdb__s3_xml_load());
    TRY(sdb__server_listen_address(server, "s3.listen", &options.address));
    if (server->requires_auth) TRY(sdb__s3api_load_master_key(service));
    TRY(sdb__http_server_open(server->loop, &options, &service->listener));
    options.on_request = on_forwarded_request;
    options.has_no_listener = true;
    return sdb__http_server_open(server->loop, &options, &service->peer_listener);
}

static sdb_status start(sdb_server *server, void **out_state)
{
    struct s3_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    service->server = server;
    service->region = sdb__setting_text(server, "s3.region");
    service->domain = sdb__setting_text(server, "s3.domain");
    service->max_put_size = sdb__setting_number(server, "s3.max_put_size");
    service->min_part_size = sdb__setting_number(server, "s3.min_part_size");
    service->cold_storage = (sdb_storage_class)sdb__setting_number(server, "s3.cold_storage");
    service->last_request_id = sdb__loop_unix_ns(server->loop);
    link_init(&service->requests);
    status = open_listener(service);
    if (status != SDB_OK) {
        sdb__http_server_close(service->listener);
        sdb__mem_free(server->allocator, service);
        return status;
    }
    sdb__server_listening(server, "s3", sdb__http_server_address(service->listener));
    sdb__s3api_forwarding_start(service);
    register_metrics(service);
    *out_state = service;
    return SDB_OK;
}

static void on_drained(void *server)
{
    sdb__server_release(server);
}

static void drain(void *state)
{
    struct s3_service *service = state;

    sdb__server_hold(service->server);
    sdb__http_server_drain(service->listener, on_drained, service->server);
    sdb__server_hold(service->server);
    sdb__http_server_drain(service->peer_listener, on_drained, service->server);
}

static void stop(void *state)
{
    struct s3_service *service = state;

    sdb__s3api_forwarding_stop(service);
    sdb__http_server_close(service->listener);
    sdb__http_server_close(service->peer_listener);
    service->listener = service->peer_listener = NULL;
}

/* on_finish is not called for the requests that were cut off at shutdown. */
static void free_service(void *state)
{
    struct s3_service *service = state;

    for (struct list_link *link; (link = link_pop(&service->requests)) != NULL;)
        sdb__s3api_request_free(CONTAINER_OF(link, struct s3api_request, link));
    sdb__mem_free(service->server->allocator, service);
}

static const struct setting settings[] = {
    {"s3.listen", SETTING_TEXT, "", "Address for the S3 API; empty turns it off", 0, 0, NULL},
    {"s3.key_file", SETTING_TEXT, "",
     "File with the master key for S3 secrets; default: FILE.s3key, or the cluster secret", 0, 0,
     NULL},
    {"s3.region", SETTING_TEXT, S3_DEFAULT_REGION, "Region that buckets report", 0, 0, NULL},
    {"s3.domain", SETTING_TEXT, "localhost", "A request to BUCKET.DOMAIN names that bucket", 0, 0,
     NULL},
    {"s3.max_put_size", SETTING_BYTES, "5G", "Largest object or part in one request", 1,
     UINT64_C(1) << 40, NULL},
    {"s3.min_part_size", SETTING_BYTES, "5M", "Smallest part of an upload, except for its last", 0,
     UINT64_C(1) << 30, NULL},
    {"s3.cold_storage", SETTING_CHOICE, "bucket",
     "Where STANDARD_IA, GLACIER and the like are stored", 0, 0,
     "bucket|database|replicated|erasure"},
    {0}};

static const struct route routes[] = {
    {.method = "GET", .path = "/v1/s3/credentials", .role = SDB_ROLE_READ, .flags = ROUTE_LOCAL,
     .handle = get_credentials, .summary = "Get the S3 endpoint, and the access key of this token",
     .reply = {CONTENT_JSON,
               SCHEMA_OBJECT("\"endpoint\":" SCHEMA_STRING ",\"region\":" SCHEMA_STRING
                             ",\"access_key_id\":" SCHEMA_STRING
                             ",\"secret_access_key\":" SCHEMA_STRING)},
     .scope = {.rule = SCOPE_BY_HANDLER}},
    {0}};

const struct service sdb__service_s3 = {
    .name = "s3", .settings = settings, .routes = routes, .is_enabled = is_enabled, .start = start,
    .metrics = write_gauges, .drain = drain, .stop = stop, .free = free_service};
