/* SPDX-License-Identifier: Apache-2.0 */
/*
 * router.c: takes each HTTP request through the checks, and to the handler of its route.
 *
 * The order is: Host and Origin, the route, the token, the role, the rate, the query, the scope,
 * the body. A client without a valid token therefore cannot make the server buffer a body.
 */
#include <assert.h>
#include <inttypes.h>
#include <sdb/trie.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/net/websocket.h"
#include "engine/text/base64.h"
#include "services/core/fence.h"
#include "services/core/request_write.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/token_store.h"

/* For the body of a ROUTE_PEER request; the node that sends it has applied its own limits. */
#define PEER_BODY_MAX ((size_t)2 << 30)

enum { FORWARDED_HEAD_MAX = 64 * 1024 };

/* ---- matching ----------------------------------------------------------------------------- */

/* On a match, `captures` holds pieces of the path that are still percent-encoded. */
static bool path_matches(const struct route_entry *entry, const struct http_request *http,
                         sdb_slice captures[ROUTE_MAX_CAPTURES])
{
    const char *pattern = entry->route->path, *path = http->path;
    size_t count = 0;

    if (http->path_size < entry->prefix_size || memcmp(path, pattern, entry->prefix_size) != 0)
        return false;
    pattern += entry->prefix_size;
    path += entry->prefix_size;
    while (*pattern) {
        const char *close = *pattern == '{' ? strchr(pattern, '}') : NULL;
        size_t size;

        if (!close) {
            if (*pattern++ != *path++) return false;
            continue;
        }
        size = close[-1] == '.' ? strlen(path) : strcspn(path, "/");
        if (!size && close[-1] != '.') return false;
        captures[count++] = (sdb_slice){path, size};
        path += size;
        pattern = close + 1;
    }
    while (count < ROUTE_MAX_CAPTURES) captures[count++] = (sdb_slice){NULL, 0};
    return !*path;
}

/* The first match in the table wins. Similar paths are adjacent there, so the scan is short. */
static struct route_entry *find_route(struct router *router, struct api_request *request)
{
    const char *method = request->http->is_head ? "GET" : request->http->method;
    const bool is_root_socket =
        strcmp(request->http->path, "/") == 0 && sdb__ws_is_upgrade(request->http);
    const sdb_slice path = {request->http->path, request->http->path_size + 1};
    struct route_entry *entry =
        is_root_socket ? router->entries : sdb_trie_longest(router->first_entries, path, NULL);

    for (; entry && entry < router->entries + router->count; entry++) {
        if (is_root_socket && entry->route->flags & ROUTE_ROOT_SOCKET) return entry;
        if (entry->route->method[0] == method[0] &&
            path_matches(entry, request->http, request->captures) &&
            strcmp(entry->route->method, method) == 0 &&
            (request->is_forwarded || !(entry->route->flags & ROUTE_PEER)))
            return entry;
    }
    return NULL;
}

/* Answers OPTIONS, including a CORS preflight, and requests that no route takes. */
static void reply_without_route(struct router *router, struct api_request *request)
{
    struct http_request *http = request->http;
    char methods[128] = "";

    for (size_t i = 0; i < router->count; i++) {
        const char *method = router->entries[i].route->method;
        const size_t size = strlen(methods);

        if (router->entries[i].route->flags & ROUTE_PEER) continue;
        if (path_matches(&router->entries[i], http, request->captures) && !strstr(methods, method))
            (void)snprintf(methods + size, sizeof methods - size, "%s%s%s", size ? ", " : "",
                           method, strcmp(method, "GET") == 0 ? ", HEAD" : "");
    }
    if (!*methods) {
        sdb__api_error(request, 404, SDB_NOTFOUND,
                       "no such route; GET /v1/openapi.json lists them");
        return;
    }
    (void)sdb__http_add_header(http, "Allow", methods);
    if (strcmp(http->method, "OPTIONS") != 0) {
        sdb__api_error(request, 405, SDB_INVALID, "this route accepts %s", methods);
        return;
    }
    (void)sdb__http_add_header(http, "Access-Control-Allow-Methods", methods);
    (void)sdb__http_add_header(http, "Access-Control-Allow-Headers",
                               "Authorization, Content-Type, Content-Encoding, If-None-Match, "
                               "Idempotency-Key, Sdb-Fence, Sdb-External-Fence");
    (void)sdb__http_add_header(http, "Access-Control-Max-Age", "600");
    sdb__http_reply(http, 204, NULL, NULL, 0);
}

/* ---- checks; each returns false after it has finished the request ------------------------- */

/* No setting refuses an address, so the last one need not be parsed again. */
static bool accepts_host(struct router *router, const char *host)
{
    if (strcmp(host, router->address_host) == 0) return true;
    if (!sdb__host_is_allowed(host, router->allowed_hosts)) return false;
    if ((*host == '[' || ascii_is_digit(*host)) && strlen(host) < sizeof router->address_host &&
        sdb__host_is_allowed(host, ""))
        memcpy(router->address_host, host, strlen(host) + 1);
    return true;
}

static bool check_origin(struct router *router, struct api_request *request)
{
    struct http_request *http = request->http;
    const char *origin = http_request_header(http, "origin");

    if (!accepts_host(router, http->host)) {
        sdb__api_error(request, 403, SDB_DENIED,
                       "the name in the Host header is not in the setting allowed_hosts");
        return false;
    }
    if (!origin || sdb__origin_is_own(http, origin) || MUTANT(server_ignores_origin)) return true;
    if (!*origin || !sdb__http_has_token(router->allowed_origins, origin)) {
        sdb__api_error(request, 403, SDB_DENIED,
                       "the request's Origin is not in the setting allowed_origins");
        return false;
    }
    (void)sdb__http_add_header(http, "Access-Control-Allow-Origin", origin);
    (void)sdb__http_add_header(http, "Vary", "Origin");
    return true;
}

enum { PASSWORD_ROOM = 512 };

/* The clients of InfluxDB 1 send a user, who is ignored, and a password. */
static sdb_slice find_password(const struct http_request *http, const char *authorization,
                               char room[PASSWORD_ROOM])
{
    const char *colon = NULL;
    size_t size = 0;

    if (!authorization)
        return sdb__url_query_get(http->query, "p", room, PASSWORD_ROOM, &size) == SDB_OK
                   ? (sdb_slice){room, size} : (sdb_slice){NULL, 0};
    if (strlen(authorization) < PASSWORD_ROOM &&
        sdb__base64_read(authorization + 6, strlen(authorization + 6),
                         BASE64_STANDARD | BASE64_PADDING, room, &size))
        colon = memchr(room, ':', size);
    if (!colon) return (sdb_slice){NULL, 0};
    return (sdb_slice){colon + 1, size - (size_t)(colon + 1 - room)};
}

/* Returns the token that the request presents, with NULL data if there is none. */
static sdb_slice find_token(const struct api_request *request, char room[PASSWORD_ROOM])
{
    const char *text = http_request_header(request->http, "authorization");

    if (request->route->flags & ROUTE_PASSWORD && (!text || !ascii_ncasecmp(text, "Basic ", 6)))
        return find_password(request->http, text, room);
    if (text) {
        /* InfluxDB's clients call the scheme "Token". */
        const size_t scheme = ascii_ncasecmp(text, "Bearer ", 7) == 0  ? 7
                              : ascii_ncasecmp(text, "Token ", 6) == 0 ? 6
                                                                       : 0;

        if (!scheme) return (sdb_slice){NULL, 0};
        for (text += scheme; *text == ' ';) text++;
        return (sdb_slice){text, strlen(text)};
    }
    if (request->route->flags & ROUTE_WEBSOCKET)
        text = http_request_header(request->http, "sec-websocket-protocol");
    while (text && *text) {
        const size_t size = strcspn(text, ", \t");

        if (sdb__token_has_prefix(text, size, NULL)) return (sdb_slice){text, size};
        text += size ? size : 1;
    }
    return (sdb_slice){NULL, 0};
}

static bool check_role_and_rate(struct api_request *request)
{
    const struct route *route = request->route;
    char seconds[24];
    uint64_t wait_ms;

    if (route->flags & (ROUTE_PUBLIC | ROUTE_PEER)) return true;
    if (request->credential.role < route->role) {
        sdb__api_error(request, 403, SDB_DENIED, "this route needs the %s role, and the token has "
                       "the %s role", sdb_role_name(route->role),
                       sdb_role_name(request->credential.role));
        return false;
    }
    wait_ms = request->is_forwarded ? 0 : sdb__auth_throttle(request->server, request->credential);
    if (!wait_ms) return true;
    (void)snprintf(seconds, sizeof seconds, "%" PRIu64, (wait_ms + 999) / 1000);
    (void)sdb__http_add_header(request->http, "Retry-After", seconds);
    sdb__api_error(request, 429, SDB_LIMIT, "more than %" PRIu64 " requests a second "
                   "(max_request_rate)", request->server->parts->auth.max_rate);
    return false;
}

static bool is_named(const struct url_parameter *given, const char *name)
{
    return strlen(name) == given->name_size && memcmp(name, given->name, given->name_size) == 0;
}

/* A misspelt filter must not silently select everything. */
static bool check_query(struct api_request *request)
{
    const char *cursor = request->http->query;
    struct url_parameter given;

    if (!*cursor || request->route->flags & ROUTE_ANY_QUERY) return true;
    while (sdb__url_query_next(&cursor, &given)) {
        const struct route_parameter *known = request->route->query;

        while (known && known->name && !is_named(&given, known->name)) known++;
        if ((known && known->name) || (sdb__route_placement(request->route) == ROUTE_READS &&
                                       is_named(&given, CONSISTENCY_PARAMETER)))
            continue;
        sdb__api_error(request, 400, SDB_INVALID, "unknown query parameter '%.*s'",
                       (int)(given.name_size < 80 ? given.name_size : 80), given.name);
        return false;
    }
    return true;
}

/* The decoded text follows the struct, where there is room for the whole path. */
static bool decode_captures(struct api_request *request)
{
    char *room = (char *)(request + 1);

    for (size_t i = 0; i < ROUTE_MAX_CAPTURES && request->captures[i].data; i++) {
        sdb_slice *capture = &request->captures[i];

        if (sdb__url_decode(capture->data, capture->size, false, room, &capture->size) != SDB_OK) {
            sdb__api_error(request, 400, SDB_INVALID, "the path has a malformed %% escape");
            return false;
        }
        capture->data = room;
        room += capture->size + 1;
    }
    return true;
}

static bool check_route_scope(struct api_request *request)
{
    const sdb_status status =
        request->credential.is_scoped ? sdb__route_check_scope(request) : SDB_OK;

    if (status != SDB_OK) sdb__api_fail(request, status);
    return status == SDB_OK;
}

static bool check_encoding(struct api_request *request)
{
    const char *encoding = http_request_header(request->http, "content-encoding");

    if (!encoding || ascii_casecmp(encoding, "identity") == 0 ||
        (request->route->flags & ROUTE_GZIP && ascii_casecmp(encoding, "gzip") == 0) ||
        (request->route->flags & ROUTE_SNAPPY && ascii_casecmp(encoding, "snappy") == 0))
        return true;
    sdb__api_error(request, 415, SDB_INVALID, "this route does not accept that Content-Encoding");
    return false;
}

static bool check_idempotency_key(struct api_request *request)
{
    if (request->route->method[0] == 'G' || sdb__idempotency_check_header(request) == SDB_OK)
        return true;
    sdb__api_fail(request, SDB_INVALID);
    return false;
}

/* A fence that was silently ignored would let a stale holder write. */
static bool check_fence_support(struct api_request *request)
{
    if (request->route->method[0] == 'G' || request->entry->owner->service->accepts_fences ||
        !sdb__fence_is_requested(request->http))
        return true;
    sdb__api_error(request, 400, SDB_INVALID, "this route cannot check a fencing token");
    return false;
}

/* ---- requests ----------------------------------------------------------------------------- */

static void on_body(struct http_request *http, sdb_status status)
{
    struct api_request *request = http->user;

    if (status != SDB_OK)
        sdb__http_abort(http);
    else
        sdb__api_dispatch(request);
}

static void admit_request(struct api_request *request)
{
    const struct route *route = request->route;
    size_t max_body =
        route->flags & ROUTE_PEER ? PEER_BODY_MAX : request->server->parts->router.max_body;

    assert(request->stage <= STAGE_READMISSION);
    if (route->max_body && route->max_body < max_body) max_body = route->max_body;
    if (!check_role_and_rate(request) || !check_query(request) || !decode_captures(request) ||
        !check_route_scope(request) || !check_idempotency_key(request) ||
        !check_fence_support(request))
        return;
    request->stage = STAGE_BODY;
    if (!route->body.type)
        sdb__api_dispatch(request);
    else if (check_encoding(request))
        sdb__http_read_body(request->http, max_body, on_body);
}

static sdb_status ask_service(void *context)
{
    struct api_request *request = context;

    return request->route->admit(request);
}

static void ask_service_again(void *context, sdb_status status)
{
    struct api_request *request = context;

    if (status == SDB_OK) sdb__read_submit(request->server, &request->read);
    else sdb__api_error(request, 503, SDB_BUSY, AUTH_NO_QUORUM);
}

static void after_service_check(void *context, sdb_status status)
{
    struct api_request *request = context;

    if (status == SDB_OK) {
        admit_request(request);
    } else if (status == SDB_LIMIT) {
        sdb__api_error(request, 429, status, "%s", sdb_errmsg());
    } else if (status != SDB_DENIED) {
        sdb__api_error(request, 503, status, "cannot check the client's credentials");
    } else if (request->stage == STAGE_READMISSION || sdb__server_is_leader(request->server)) {
        sdb__api_refuse_credentials(request, sdb_errmsg());
    } else {
        request->stage = STAGE_READMISSION;
        request->wait = (struct durable_wait){.done = ask_service_again, .context = request};
        sdb__read_barrier(request->server, &request->wait);
    }
}

static void after_token_check(void *context, sdb_status status)
{
    struct api_request *request = context;

    if (status == SDB_OK) admit_request(request);
    else if (status == SDB_DENIED) sdb__api_refuse_credentials(request, sdb_errmsg());
    else sdb__api_error(request, 503, status, "%s", sdb_errmsg());
}

static void authenticate(struct api_request *request)
{
    char room[PASSWORD_ROOM];
    const sdb_slice token = find_token(request, room);
    sdb_status status;

    request->wait = (struct durable_wait){.done = after_token_check, .context = request};
    status = token.data ? sdb__auth_check(request->server, token, &request->http->peer,
                                          &request->credential, &request->wait)
                        : FAIL(SDB_DENIED, "this route needs a token; send the header "
                                           "'Authorization: Bearer TOKEN'");
    if (status != AUTH_PENDING) after_token_check(request, status);
}

static void check_credentials(struct api_request *request)
{
    const bool needs_token = !(request->route->flags & (ROUTE_PUBLIC | ROUTE_PEER));

    request->credential = auth_anonymous(request->server);
    if (needs_token && request->server->requires_auth) {
        authenticate(request);
    } else if (needs_token || !request->route->admit) {
        admit_request(request);
    } else if (sdb__read_check_room(request->server) != SDB_OK) {
        sdb__api_fail(request, SDB_BUSY);
    } else {
        request->read = (struct server_read){
            .run = ask_service, .done = after_service_check, .context = request};
        sdb__read_submit(request->server, &request->read);
    }
}

static void receive_request(sdb_server *server, struct http_request *http, bool is_forwarded)
{
    struct router *router = &server->parts->router;
    struct api_request *request =
        sdb__mem_alloc(server->allocator, sizeof *request + http->path_size + ROUTE_MAX_CAPTURES);

    if (!request) {
        sdb__http_reply_error(http, 503, "out of memory");
        return;
    }
    *request = (struct api_request){.server = server, .http = http, .is_forwarded = is_forwarded,
                                    .next = router->requests};
    if (request->next) request->next->previous = request;
    router->requests = http->user = request;
    /* The node that has the client's connection has checked the origin, by its own settings. */
    if (!is_forwarded && !check_origin(router, request)) return;
    request->entry = find_route(router, request);
    if (!request->entry) {
        reply_without_route(router, request);
        return;
    }
    request->route = request->entry->route;
    request->state = request->entry->owner->state;
    check_credentials(request);
}

static void on_request(void *server, struct http_request *http)
{
    receive_request(server, http, false);
}

static void on_forwarded_request(void *server, struct http_request *http)
{
    if (strcmp(http->host, FORWARDED_HOST) == 0) sdb__http_enable_pings(http);
    receive_request(server, http, true);
}

static void free_request(sdb_server *server, struct api_request *request)
{
    if (request->next) request->next->previous = request->previous;
    *(request->previous ? &request->previous->next : &server->parts->router.requests) =
        request->next;
    sdb__mem_free(server->allocator, request);
}

/* The query is left out, because it may hold data. */
static void log_request(sdb_server *server, const struct http_request *http, int status,
                        uint64_t body_bytes)
{
    const struct api_request *request = http->user;
    char peer[NET_ADDRESS_TEXT_MAX], token_id[SDB_TOKEN_ID_TEXT] = "";

    if (request && request->credential.token_id)
        (void)snprintf(token_id, sizeof token_id, "%016" PRIx64, request->credential.token_id);
    SERVER_LOG(server, LEVEL_INFO, "request", LOG_TEXT("method", http->method),
               LOG_TEXT("path", http->path), LOG_NUMBER("status", (uint64_t)status),
               LOG_NUMBER("bytes", body_bytes),
               LOG_NUMBER("duration_us", (sdb_clock_ns() - http->start_ns) / 1000),
               LOG_TEXT("peer", sdb__address_format(&http->peer, peer)),
               LOG_TEXT("token_id", token_id));
}

static void on_finish(void *context, const struct http_request *http, int status,
                      uint64_t body_bytes)
{
    sdb_server *server = context;
    struct router *router = &server->parts->router;
    struct api_request *request = http ? http->user : NULL;
    struct route_entry *entry = request && request->entry ? request->entry : &router->unmatched;

    if (request && request->route && request->route->flags & ROUTE_UNRECORDED) {
        free_request(server, request);
        return;
    }
    entry->replies[status / 100 < STATUS_CLASSES ? status / 100 : 0]++;
    if (!http) return;
    sdb__metrics_observe_latency(&router->latency, sdb__loop_now_ns(server->loop) - http->start_ns);
    if (router->logs_requests) log_request(server, http, status, body_bytes);
    if (request) free_request(server, request);
}

static void on_accept_error(void *context, int error)
{
    SERVER_LOG(context, LEVEL_WARN, "cannot accept a connection",
               LOG_TEXT("error", strerror(error)));
}

void sdb__router_revoke(sdb_server *server, uint64_t token_id)
{
    for (struct api_request *request = server->parts->router.requests, *next; request;
         request = next) {
        next = request->next;
        if (request->credential.token_id != token_id) continue;
        request->is_revoked = true;
        if (request->revoked) request->revoked(request);
    }
}

/* ---- the table ---------------------------------------------------------------------------- */

static sdb_status add_route(sdb_server *server, const struct running_service *owner,
                            const struct route *route, size_t *capacity)
{
    struct router *router = &server->parts->router;
    size_t captures = 0;

    for (const char *at = route->path; *at; at++) captures += *at == '{';
    if ((route->role == SDB_ROLE_NONE) != ((route->flags & ROUTE_PUBLIC) != 0) ||
        !route->summary || !route->handle || captures > ROUTE_MAX_CAPTURES)
        return FAIL(SDB_INVALID, "route %s %s needs a role or ROUTE_PUBLIC, a summary, a handler, "
                    "and at most %d captures", route->method, route->path, ROUTE_MAX_CAPTURES);
    TRY(sdb__mem_reserve(server->allocator, &router->entries, capacity, router->count + 1,
                         sizeof *router->entries));
    router->entries[router->count++] = (struct route_entry){
        .route = route, .owner = owner, .prefix_size = strcspn(route->path, "{")};
    return SDB_OK;
}

/* The key of a path without captures includes its NUL, so that "/" is no prefix of the others. */
static sdb_status index_routes(struct router *router, const sdb_allocator *allocator)
{
    TRY(sdb_trie_new(allocator, &router->first_entries));
    for (size_t i = 0; i < router->count; i++) {
        struct route_entry *entry = &router->entries[i];
        const char *path = entry->route->path;
        const sdb_slice prefix = {path, entry->prefix_size + !path[entry->prefix_size]};

        if (!sdb_trie_longest(router->first_entries, prefix, NULL))
            TRY(sdb_trie_put(router->first_entries, prefix, entry, NULL));
    }
    return SDB_OK;
}

sdb_status sdb__router_init(sdb_server *server, const struct net_address *address)
{
    struct server_parts *parts = server->parts;
    struct router *router = &parts->router;
    struct http_server_options options = {
        .address = *address,
        .tls = server->tls,
        .on_request = on_request,
        .on_finish = on_finish,
        .on_accept_error = on_accept_error,
        .context = server,
        .max_connections = server->max_connections,
        .idle_timeout_ns = sdb__setting_number(server, "idle_timeout") * NET_MS,
        /* Stored data never runs as a page, and other sites cannot load it as an image. */
        .common_headers = "X-Content-Type-Options: nosniff\r\n"
                          "Cross-Origin-Resource-Policy: same-origin\r\n",
        .json_errors = true};
    size_t capacity = 0;

    link_init(&router->takes);
    for (size_t i = 0; i < parts->service_count; i++)
        for (const struct route *r = parts->services[i].service->routes; r && r->method; r++)
            TRY(add_route(server, &parts->services[i], r, &capacity));
    TRY(index_routes(router, server->allocator));
    router->max_body = sdb__setting_number(server, "max_body");
    if (router->max_body > (size_t)128 << 20) options.max_body_memory = 2 * router->max_body;
    TRY(sdb__http_server_open(server->loop, &options, &router->http));
    sdb__server_listening(server, "http", sdb__http_server_address(router->http));
    if (!sdb__server_forwards(server)) return SDB_OK;
    /* The other node has applied its limits, closes idle streams, and adds the common headers. */
    options = (struct http_server_options){.has_no_listener = true,
                                           .on_request = on_forwarded_request,
                                           .on_finish = on_finish,
                                           .context = server,
                                           .max_head_bytes = FORWARDED_HEAD_MAX,
                                           .max_body_memory = PEER_BODY_MAX,
                                           .json_errors = true};
    TRY(sdb__http_server_open(server->loop, &options, &router->forwarded));
    sdb__leadership_check_requesters(server);
    return SDB_OK;
}

void sdb__router_done(sdb_server *server)
{
    struct router *router = &server->parts->router;

    /* on_finish is not called for the requests that were cut off at shutdown. */
    while (router->requests) free_request(server, router->requests);
    sdb_trie_free(router->first_entries);
    sdb__mem_free(server->allocator, router->entries);
}
