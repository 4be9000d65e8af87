/* SPDX-License-Identifier: Apache-2.0 */
/* gateway_response.c: calls the proxy or the translator, and turns the result into the reply. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "services/web/balancer/proxy_headers.h"
#include "services/web/gateway/gateway.h"

void sdb__gateway_add_number(struct gateway_call *call, const char *name, uint64_t number)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, number);
    (void)sdb__http_add_header(call->http, name, text);
}

static void add_headers(struct http_request *http, const struct http_header *headers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (headers[i].value) (void)sdb__http_add_header(http, headers[i].name, headers[i].value);
}

/* Without these, a browser hides the gateway's own errors from the page. */
static void add_cors_headers(const struct gateway_call *call)
{
    const struct gateway_list *edits = &call->response_headers;

    for (size_t i = 0; i < edits->count; i++)
        if (strncmp(edits->items[i].name, "access-control-", 15) == 0)
            add_headers(call->http, &edits->items[i], 1);
}

/* The breaker judges a call by its status, so that a long stream does not hold a probe. */
static void leave_breaker(struct gateway_call *call, int http_status)
{
    const uint64_t now_ns = sdb__loop_now_ns(call->gateway->server->loop);

    if (!call->breaker_ticket) return;
    sdb_breaker_leave(call->route->breaker, call->breaker_ticket, now_ns,
                      now_ns - call->http->start_ns, http_status >= 500);
    call->breaker_ticket = 0;
}

/* ---- ending a call ------------------------------------------------------------------------ */

/* The part that needs the HTTP request. */
static void conclude(struct gateway_call *call, const struct proxy_result *result)
{
    sdb__gateway_record(call, result);
    /* A client that left, or whose body was refused, says nothing about the back end. */
    if (!result->error || result->status >= 500) leave_breaker(call, result->status);
    if (result->may_be_truncated && call->filling)
        sdb__gateway_flight_end(call, FLIGHT_UNCACHEABLE);
    sdb__gateway_cache_end(call, !result->error && !result->may_be_truncated);
    if (call->flight.is_leader)
        sdb__gateway_flight_end(call, result->status >= 500 ? FLIGHT_FAILED : FLIGHT_CANCELLED);
}

static void free_call(struct gateway_call *call)
{
    link_remove(&call->link);
    sdb__timer_stop(call->gateway->server->loop, &call->flight.timer);
    if (call->route) sdb__gateway_route_release(call->route);
    sdb__arena_done(&call->arena);
    sdb__mem_free(call->gateway->server->allocator, call);
}

void sdb__gateway_abort(struct gateway_call *call, int http_status, const char *error)
{
    if (call->translation) sdb__translate_cancel(call->translation);
    conclude(call, &(struct proxy_result){http_status, error, .backend = ""});
    sdb__http_abort(call->http);
    free_call(call);
}

void sdb__gateway_fail(struct gateway_call *call, sdb_status status)
{
    const char *error = status == SDB_NOMEM ? "out of memory" : sdb_errmsg();

    if (!call->error_status)
        call->error_status = status == SDB_INVALID                       ? 400
                             : status == SDB_NOTFOUND                    ? 403 /* no such claim */
                             : status == SDB_LIMIT                       ? 413
                             : status == SDB_BUSY || status == SDB_NOMEM ? 503
                                                                         : 500;
    conclude(call, &(struct proxy_result){call->error_status, error, .backend = ""});
    add_cors_headers(call);
    /* An error of the database may name its files. */
    sdb__http_reply_error(call->http, call->error_status,
                          call->error_status == 500 ? "internal error" : error);
    free_call(call);
}

/* ---- transforms --------------------------------------------------------------------------- */

static bool is_edited(const struct http_header *edits, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (ascii_casecmp(edits[i].name, name) == 0) return true;
    return false;
}

static bool is_replaced(const struct gateway_call *call, const char *name)
{
    return is_edited(call->response_headers.items, call->response_headers.count, name) ||
           strcmp(name, "x-request-id") == 0 ||
           (call->route->rules.cors.origins.count && strncmp(name, "access-control-", 15) == 0) ||
           (call->limit && strncmp(name, "ratelimit-", 10) == 0) ||
           (call->cache_result != CACHE_UNUSED && strcmp(name, "x-cache") == 0) ||
           (call->cache_result == CACHE_HIT && strcmp(name, "age") == 0) ||
           (call->route->rules.response.rule_count &&
            sdb__http_has_token("accept-ranges,content-digest,content-md5,digest,repr-digest",
                                name));
}

static void edit_headers(const struct gateway_call *call, struct proxy_response *response)
{
    const struct gateway_list *edits = &call->response_headers;
    size_t count = 0;

    for (size_t i = 0; i < response->header_count; i++)
        if (!is_replaced(call, response->headers[i].name))
            response->headers[count++] = response->headers[i];
    for (size_t i = 0; i < edits->count; i++)
        if (edits->items[i].value) response->headers[count++] = edits->items[i];
    if (call->cache_result != CACHE_UNUSED)
        response->headers[count++] = (struct http_header){"x-cache", gateway_cache_result(call)};
    response->header_count = count;
}

static bool transforms_body(const struct gateway_call *call, const struct proxy_response *response)
{
    return call->route->rules.response.rule_count &&
           (sdb__gateway_is_json(response->headers, response->header_count) ||
            sdb__gateway_is_json(call->response_headers.items, call->response_headers.count));
}

static sdb_status transform_body(struct gateway_call *call, sdb_slice *body)
{
    const sdb_status status =
        body->size ? sdb__gateway_transform_json(&call->values, &call->route->rules.response, body)
                   : SDB_OK;

    return status == SDB_OK ? status : sdb__status_add(status, "cannot transform the response");
}

void sdb__gateway_deliver(struct gateway_call *call, const struct proxy_response *original)
{
    struct http_header headers[PROXY_MAX_HEADERS];
    struct proxy_response response = *original;
    const sdb_status status =
        transforms_body(call, original) ? transform_body(call, &response.body) : SDB_OK;

    if (status != SDB_OK) {
        call->error_status = 502;
        sdb__gateway_fail(call, status);
        return;
    }
    response.headers = memcpy(headers, original->headers, original->header_count * sizeof *headers);
    edit_headers(call, &response);
    add_headers(call->http, headers, response.header_count);
    conclude(call, &(struct proxy_result){response.status, NULL, "", 0,
                                          call->http->is_head ? 0 : response.body.size, false});
    sdb__http_reply(call->http, response.status, NULL, response.body.data, response.body.size);
    free_call(call);
}

/* ---- HTTP back ends ----------------------------------------------------------------------- */

static enum proxy_mode on_response(void *context, struct proxy_response *response)
{
    struct gateway_call *call = context;
    const enum proxy_mode mode = transforms_body(call, response) ? PROXY_BUFFER : PROXY_STREAM;

    leave_breaker(call, response->status);
    sdb__gateway_cache_head(call, response);
    edit_headers(call, response);
    return mode;
}

static sdb_status on_buffered(void *call, struct proxy_response *response)
{
    sdb__gateway_cache_body(call, response->body.data, response->body.size);
    return transform_body(call, &response->body);
}

static void on_proxied(void *call, const struct proxy_result *result)
{
    /* A write that got no response may still have happened. */
    if (result->error && result->attempts) sdb__gateway_cache_invalidate(call);
    if (result->error) add_cors_headers(call);
    conclude(call, result);
    free_call(call);
}

static const struct proxy_hooks hooks = {.response = on_response, .body = sdb__gateway_cache_body,
                                         .buffered = on_buffered, .done = on_proxied};

/* ---- gRPC and GraphQL --------------------------------------------------------------------- */

static void on_translated(void *context, const struct translate_reply *reply)
{
    struct gateway_call *call = context;
    struct http_header headers[HTTP_MAX_HEADERS + 1] = {{"content-type", CONTENT_JSON}};
    const struct proxy_response response = {
        .status = reply->status, .headers = headers, .header_count = reply->header_count + 1,
        .content_length = reply->body_size, .body = {reply->body, reply->body_size}};

    if (reply->header_count > HTTP_MAX_HEADERS) {
        call->error_status = 502;
        sdb__gateway_fail(call, FAIL(SDB_LIMIT, "the response has too many headers"));
        return;
    }
    for (size_t i = 0; i < reply->header_count; i++) headers[i + 1] = reply->headers[i];
    sdb__gateway_cache_head(call, &response);
    sdb__gateway_cache_body(call, response.body.data, response.body.size);
    sdb__gateway_deliver(call, &response);
}

static void on_client_event(struct http_request *http, enum http_event event)
{
    if (event == HTTP_WRITABLE) return;
    sdb__gateway_cache_invalidate(http->user);
    sdb__gateway_abort(http->user, 0, "the client left");
}

/* The translator describes the client itself. CGI reads '_' in a header's name as '-'. */
static bool names_client(const char *header)
{
    return sdb__http_has_token("forwarded,x-real-ip,x_real-ip,x-real_ip,x_real_ip", header) ||
           strncmp(header, "x-forwarded", 11) == 0 || strncmp(header, "x_forwarded", 11) == 0;
}

static sdb_status start_translation(struct gateway_call *call)
{
    const struct gateway_rules *rules = &call->route->rules;
    const struct proxy_options *upstream = &call->upstream;
    const char *query = strchr(upstream->target, '?');
    struct http_request *http = call->http;
    struct http_header parameters[GATEWAY_MAX_ITEMS], headers[PROXY_MAX_HEADERS];
    const size_t count = sdb__proxy_end_to_end(http->headers, http->header_count, headers);
    struct translate_request request = {
        .pool = call->route->pool, .origin = http, .method = http->is_head ? "GET" : http->method,
        .query = query ? query + 1 : NULL, .parameters = parameters, .headers = headers,
        .body = upstream->body.size ? upstream->body.data : "", .body_size = upstream->body.size,
        .timeout_ns = rules->timeout_ms * NET_MS};

    for (size_t i = 0; rules->segments[i].kind != SEGMENT_END; i++) {
        const sdb_slice value = sdb__gateway_plain_capture(rules, &call->values.target, i);
        struct http_header parameter = {rules->segments[i].text, NULL};

        if (rules->segments[i].kind == SEGMENT_LITERAL) continue;
        parameter.value = gateway_copy(&call->arena, value.data, value.size);
        if (!parameter.value) return SDB_NOMEM;
        parameters[request.parameter_count++] = parameter;
    }
    for (size_t i = 0; i < count; i++)
        if (!is_edited(upstream->headers, upstream->header_count, headers[i].name) &&
            !names_client(headers[i].name))
            headers[request.header_count++] = headers[i];
    request.client_header_count = request.header_count;
    for (size_t i = 0; i < upstream->header_count; i++)
        if (upstream->headers[i].value) headers[request.header_count++] = upstream->headers[i];
    TRY(sdb__translate_start(call->gateway->translator, call->route->translation, &request,
                             on_translated, call, &call->translation));
    link_append(&call->gateway->translations, &call->link);
    sdb__http_watch(http, on_client_event);
    return SDB_OK;
}

static sdb_status enter_breaker(struct gateway_call *call)
{
    uint64_t wait_ns = 0;

    if (!call->route->breaker) return SDB_OK;
    call->breaker_ticket = sdb_breaker_enter(
        call->route->breaker, sdb__loop_now_ns(call->gateway->server->loop), &wait_ns);
    if (call->breaker_ticket) return SDB_OK;
    sdb__gateway_add_number(call, "retry-after", wait_ns / NET_SECOND + 1);
    return FAIL(SDB_BUSY, "the circuit breaker of this route is open");
}

void sdb__gateway_forward(struct gateway_call *call)
{
    sdb_status status = enter_breaker(call);

    if (status == SDB_OK && call->route->translation) status = start_translation(call);
    else if (status == SDB_OK)
        sdb__proxy_request(call->route->pool, call->http, &call->upstream, &hooks, call);
    if (status != SDB_OK) sdb__gateway_fail(call, status);
}
