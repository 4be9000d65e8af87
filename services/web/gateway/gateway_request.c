/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_request.c: finds the route of a request, and builds the request for the back end. */
#include <arpa/inet.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"
#include "services/web/gateway/gateway.h"

enum { OWN_HEADERS = 8, REQUEST_ID_DIGITS = 16 };

/* Some frameworks let these replace the path or the method that the route was chosen by. */
static const char *const overrides[] = {"x-original-url", "x-rewrite-url", "x-http-method",
                                        "x-http-method-override", "x-method-override"};

bool sdb__gateway_is_json(const struct http_header *headers, size_t count)
{
    const char *type = sdb__http_find_header(headers, count, "content-type");
    const size_t size = type ? strcspn(type, ";, \t") : 0;

    return size > 5 && (ascii_ncasecmp(type + size - 5, "/json", 5) == 0 ||
                        ascii_ncasecmp(type + size - 5, "+json", 5) == 0);
}

static void take_route(struct gateway_call *call, struct gateway_route *route)
{
    route->references++;
    call->route = route;
    call->values.rules = &route->rules;
}

/*
 * Returns true for a preflight of a request whose route has "cors". A preflight lacks the headers
 * that a route may ask for, so such a route counts only if it has "cors".
 */
static bool find_preflight_route(struct gateway_call *call)
{
    const struct gateway_table *table = &call->gateway->table;
    struct gateway_target target = call->values.target;

    target.preflight_method = sdb__gateway_preflight_method(call->http);
    for (size_t i = 0; target.preflight_method && i < table->count; i++) {
        const struct gateway_rules *rules = &table->routes[i]->rules;

        if (sdb__gateway_match(rules, &target) != GATEWAY_MATCHES) continue;
        if (rules->cors.origins.count) take_route(call, table->routes[i]);
        if (rules->cors.origins.count || !rules->headers.count) break;
    }
    return call->route != NULL;
}

static sdb_status find_route(struct gateway_call *call)
{
    const struct gateway_table *table = &call->gateway->table;
    const bool has_slash = call->values.target.plain_path != call->values.target.decoded_path;

    for (size_t i = 0; i < table->count; i++) {
        struct gateway_route *route = table->routes[i];
        const enum gateway_match match = sdb__gateway_match(&route->rules, &call->values.target);

        if (match == GATEWAY_AMBIGUOUS && (route->rules.has_auth || route->rules.limit_count))
            return FAIL(SDB_INVALID, "the request differs from a protected route only by case, a "
                                     "path parameter, an encoded slash or a repeated value");
        if (match != GATEWAY_MATCHES) continue;
        if (has_slash && !route->rules.allows_encoded_slashes) break;
        take_route(call, route);
        sdb__gateway_cors_mark(call);
        return route->error ? FAIL(SDB_BUSY, "the route is misconfigured") : SDB_OK;
    }
    if (has_slash) return FAIL(SDB_INVALID, "the path has an encoded slash");
    call->error_status = 404;
    return FAIL(SDB_NOTFOUND, "no route matches this request");
}

/* ---- headers ------------------------------------------------------------------------------ */

/* A NULL value removes the header. */
static void set_header(struct gateway_list *edits, const char *name, const char *value)
{
    size_t i = 0;

    while (i < edits->count && strcmp(edits->items[i].name, name) != 0) i++;
    edits->items[i] = (struct http_header){name, value};
    edits->count += i == edits->count;
}

static sdb_status expand_headers(struct gateway_call *call, const struct gateway_list *templates,
                                 struct gateway_list *edits)
{
    for (size_t i = 0; i < templates->count; i++) {
        const char *template = templates->items[i].value, *value = NULL;
        const sdb_status status =
            template ? sdb__gateway_expand(&call->values, template, &value) : SDB_OK;

        if (status != SDB_OK && status != SDB_NOTFOUND) return status;
        set_header(edits, templates->items[i].name, value);
    }
    for (size_t i = 0; i < edits->count; i++)
        if (edits->items[i].value && !sdb__http_is_field_value(edits->items[i].value))
            return FAIL(SDB_INVALID, "the value for the header %s has a control character",
                        edits->items[i].name);
    return SDB_OK;
}

/* CGI and its successors read X_Consumer and X-Consumer as the same variable. */
static bool are_alike(const char *a, const char *b)
{
    for (; *a && *b; a++, b++)
        if (*a != *b && (ascii_is_alnum(*a) || ascii_is_alnum(*b))) return false;
    return *a == *b;
}

static bool is_deceptive(const char *name, const struct gateway_list *edits)
{
    bool is_alike = false;

    for (size_t i = 0; i < edits->count; i++) {
        if (!are_alike(name, edits->items[i].name)) continue;
        if (strcmp(name, edits->items[i].name) == 0) return false;
        is_alike = true;
    }
    for (size_t i = 0; i < sizeof overrides / sizeof *overrides; i++)
        is_alike |= are_alike(name, overrides[i]);
    return is_alike;
}

static sdb_status edit_request_headers(struct gateway_call *call)
{
    const struct gateway_rules *rules = &call->route->rules;
    const struct http_request *http = call->http;
    const size_t room = OWN_HEADERS + rules->request.headers.count + http->header_count;
    struct gateway_list edits = {sdb__arena_alloc(&call->arena, room * sizeof *edits.items), 0};

    if (!edits.items) return SDB_NOMEM;
    set_header(&edits, "x-request-id", call->request_id);
    set_header(&edits, "x-consumer", call->values.consumer);
    if (rules->key_header) set_header(&edits, rules->key_header, NULL);
    if (call->values.claims.from)
        set_header(&edits, "authorization", http_request_header(http, "authorization"));
    if (rules->request.rule_count) /* only the value that is checked */
        set_header(&edits, "content-type", http_request_header(http, "content-type"));
    if (rules->response.rule_count) { /* the transform needs the whole plain body */
        set_header(&edits, "accept-encoding", "identity");
        set_header(&edits, "range", NULL);
    }
    TRY(expand_headers(call, &rules->request.headers, &edits));
    for (size_t i = 0; i < http->header_count; i++)
        if (is_deceptive(http->headers[i].name, &edits))
            set_header(&edits, http->headers[i].name, NULL);
    call->upstream.host = sdb__http_find_header(edits.items, edits.count, "host");
    call->upstream.headers = edits.items;
    call->upstream.header_count = edits.count;
    return SDB_OK;
}

static sdb_status prepare_response_headers(struct gateway_call *call)
{
    const struct gateway_list *templates = &call->route->rules.response.headers;
    struct gateway_list edits = {NULL, 0};

    if (!templates->count) return SDB_OK;
    edits.items = sdb__arena_alloc(&call->arena, templates->count * sizeof *edits.items);
    if (!edits.items) return SDB_NOMEM;
    TRY(expand_headers(call, templates, &edits));
    call->response_headers = edits;
    return SDB_OK;
}

/* ---- the request -------------------------------------------------------------------------- */

/* A refusal needs the route's CORS headers too. Expanding them may overwrite its message. */
static sdb_status admit(struct gateway_call *call)
{
    const sdb_status status = sdb__gateway_admit(call);
    const char *reason;

    if (status == SDB_OK) return prepare_response_headers(call);
    if (status == SDB_END) return status;
    reason = gateway_copy(&call->arena, sdb_errmsg(), strlen(sdb_errmsg()));
    if (!reason) return SDB_NOMEM;
    (void)prepare_response_headers(call);
    return FAIL(status, "%s", reason);
}

/* A translator also takes fields from the query and needs no body. Neither may evade the rules. */
static sdb_status enforce_json_rules(struct gateway_call *call)
{
    const struct gateway_transform *transform = &call->route->rules.request;

    if (!call->route->translation || !transform->rule_count) return SDB_OK;
    if (strchr(call->upstream.target, '?'))
        return FAIL(SDB_INVALID, "this route takes its fields from a JSON body, not the query");
    call->upstream.body = (sdb_slice){"{}", 2};
    return sdb__gateway_transform_json(&call->values, transform, &call->upstream.body);
}

static sdb_status prepare(struct gateway_call *call)
{
    const struct gateway_rules *rules = &call->route->rules;

    TRY(admit(call));
    call->upstream.max_request_bytes = rules->max_body_bytes;
    call->upstream.max_response_bytes = GATEWAY_MAX_BUFFERED;
    call->upstream.timeout_ms = rules->timeout_ms;
    /* Only the transformed body tells the Content-Length. */
    if (call->http->is_head && rules->response.rule_count) call->upstream.method = "GET";
    if (rules->retries >= 0)
        call->upstream.retries = rules->retries ? rules->retries : PROXY_NO_RETRIES;
    TRY(sdb__gateway_rewrite(&call->values, &call->upstream.target));
    TRY(enforce_json_rules(call));
    return edit_request_headers(call);
}

/* Any other format is refused, because it would carry the members that the route removes. */
static sdb_status transform_body(struct gateway_call *call)
{
    const struct gateway_transform *transform = &call->route->rules.request;
    const struct http_request *http = call->http;

    call->upstream.has_body = true;
    if (!http->body_size) return SDB_OK;
    call->upstream.body = (sdb_slice){http->body, http->body_size};
    if (!transform->rule_count) return SDB_OK;
    if (sdb__gateway_is_json(http->headers, http->header_count) &&
        !http_request_header(http, "content-encoding"))
        return sdb__gateway_transform_json(&call->values, transform, &call->upstream.body);
    call->error_status = 415;
    return FAIL(SDB_INVALID, "this route needs an uncompressed body of type application/json");
}

static void on_body(struct http_request *http, sdb_status status)
{
    struct gateway_call *call = http->user;

    if (status != SDB_OK) {
        sdb__gateway_abort(call, status == SDB_LIMIT ? 413 : 0, "the body was refused or cut off");
        return;
    }
    status = transform_body(call);
    if (status == SDB_OK) sdb__gateway_forward(call);
    else sdb__gateway_fail(call, status);
}

static void send_upstream(struct gateway_call *call)
{
    const struct gateway_route *route = call->route;
    const uint64_t max = route->rules.max_body_bytes;

    if (call->http->content_length && (route->translation || route->rules.request.rule_count))
        sdb__http_read_body(call->http,
                            max && max < GATEWAY_MAX_BUFFERED ? max : GATEWAY_MAX_BUFFERED,
                            on_body);
    else
        sdb__gateway_forward(call);
}

static void answer(struct gateway_call *call)
{
    if (sdb__gateway_cache_answer(call)) return;
    sdb__timer_stop(call->gateway->server->loop, &call->flight.timer);
    send_upstream(call);
}

static void start_routed_call(struct gateway_call *call)
{
    const sdb_status status = prepare(call);

    if (status == SDB_OK) answer(call);
    else if (status != SDB_END) sdb__gateway_fail(call, status);
}

static void resume_call(void *context)
{
    struct gateway_call *call = context;

    if (!call->gateway->http || sdb__http_is_closed(call->http))
        sdb__gateway_abort(call, 0, "the connection was closed");
    else if (call->cache_result == CACHE_MISS) answer(call);
    else start_routed_call(call);
}

void sdb__gateway_wake(struct list_link *calls)
{
    for (struct list_link *link; (link = link_pop(calls)) != NULL;) {
        struct gateway_call *call = CONTAINER_OF(link, struct gateway_call, link);

        sdb__loop_defer(call->gateway->server->loop, &call->resume);
    }
}

static void identify(struct gateway_call *call)
{
    const struct net_address *peer = &call->http->peer;
    const char *given = http_request_header(call->http, "x-request-id");

    if (given && strlen(given) <= GATEWAY_REQUEST_ID_MAX && sdb__http_is_token(given)) {
        memcpy(call->request_id, given, strlen(given) + 1);
    } else {
        const uint64_t id = random_next(&call->gateway->random);

        for (int i = 0; i < REQUEST_ID_DIGITS; i++)
            call->request_id[i] = "0123456789abcdef"[id >> 4 * i & 15];
    }
    (void)inet_ntop(peer->is_v6 ? AF_INET6 : AF_INET, peer->ip, call->client_ip,
                    sizeof call->client_ip);
    (void)sdb__http_add_header(call->http, "x-request-id", call->request_id);
}

static void route_call(struct gateway_call *call)
{
    sdb_status status = sdb__gateway_target_parse(call->http, &call->arena, &call->values.target);

    if (status == SDB_OK && find_preflight_route(call)) {
        sdb__gateway_answer_preflight(call);
        return;
    }
    if (status == SDB_OK) status = find_route(call);
    if (status == SDB_OK) start_routed_call(call);
    else sdb__gateway_fail(call, status);
}

void sdb__gateway_on_request(void *gateway, struct http_request *http)
{
    const sdb_allocator *allocator = ((struct gateway *)gateway)->server->allocator;
    struct gateway_call *call = sdb__mem_alloc(allocator, sizeof *call);

    if (!call) {
        sdb__http_reply_error(http, 503, "out of memory");
        return;
    }
    *call = (struct gateway_call){
        gateway, http, .arena.allocator = allocator, .resume = {.run = resume_call},
        .values = {&call->arena, .client_ip = call->client_ip, .request_id = call->request_id}};
    call->resume.context = call;
    link_init(&call->link);
    http->user = call;
    identify(call);
    route_call(call);
}
