/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_http.c: one attempt of an HTTP step: resolves the host, posts to an allowed address, and
 * classifies the outcome. It follows no redirect.
 *
 * Each attempt has a new connection, and streams its body. The first `writable` callback therefore
 * separates a failure to connect, which has no effect, from one with an unknown outcome.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/remote/http/reply_policy.h"
#include "services/core/outbound_http.h"
#include "services/messaging/saga/http/saga_service.h"

enum { EXCERPT_BYTES = 200 };

static const sdb_saga_step *step_of(const struct saga_http_call *call)
{
    return &saga_current_step(&call->claim->saga)->options;
}

static bool is_action(const struct saga_http_call *call)
{
    return call->claim->saga.info.state == SDB_SAGA_RUNNING;
}

static const char *url_of(const struct saga_http_call *call)
{
    return is_action(call) ? step_of(call)->action_url : step_of(call)->compensation_url;
}

/* ---- outcomes ----------------------------------------------------------------------------- */

/* Only the first outcome counts. */
static void end_call(struct saga_http_call *call, enum saga_outcome_kind kind, const char *message)
{
    if (call->has_ended) return;
    call->has_ended = true;
    call->outcome.kind = kind;
    call->outcome.result = (sdb_slice){call->reply.buffer.data, call->reply.buffer.size};
    (void)snprintf(call->outcome.message, sizeof call->outcome.message, "%s", message);
    metric_add(&call->service->attempts, 1);
    metric_add(&call->service->failures, kind != SAGA_SUCCEEDED);
    sdb__poller_wake(&call->service->poller);
}

static void fail_call(struct saga_http_call *call, sdb_status status)
{
    end_call(call, call->was_sent ? SAGA_UNKNOWN : SAGA_FAILED,
             status == SDB_NOMEM || !*sdb_errmsg() ? sdb_status_text(status) : sdb_errmsg());
}

static enum saga_outcome_kind classify(int http_status)
{
    switch (http_reply_classify(http_status)) {
    case HTTP_REPLY_SUCCESS: return SAGA_SUCCEEDED;
    case HTTP_REPLY_BUSY: return SAGA_FAILED;
    case HTTP_REPLY_REFUSAL: return SAGA_REJECTED;
    default: return SAGA_UNKNOWN;
    }
}

/* The message has the start of the body, on one line. */
static void end_with_reply(struct saga_http_call *call)
{
    const struct buffer *body = &call->reply.buffer;
    char message[EXCERPT_BYTES];
    size_t size = (size_t)snprintf(message, sizeof message, "HTTP %d%s", call->http_status,
                                   body->size ? ": " : "");

    for (size_t i = 0; i < body->size && size + 1 < sizeof message; i++) {
        if (body->data[i] > ' ') message[size++] = (char)body->data[i];
        else if (message[size - 1] != ' ') message[size++] = ' ';
    }
    message[size - (message[size - 1] == ' ')] = '\0';
    end_call(call, classify(call->http_status), message);
}

/* The step has succeeded. Later ones must not take the start of its reply for all of it. */
static void end_without_result(struct saga_http_call *call)
{
    writer_reset(&call->reply);
    sdb__write_format(&call->reply, "{\"sdb_omitted\":\"the reply had more than %d bytes\"}",
                      SDB_SAGA_RESULT_MAX);
    if (call->reply.failed) fail_call(call, SDB_NOMEM);
    else end_with_reply(call);
}

static void on_response(void *context, const struct http_response *response)
{
    struct saga_http_call *call = context;

    if (call->has_ended) return;
    call->http_status = response->status;
    call->outcome.is_final = http_reply_classify(response->status) == HTTP_REPLY_UNEXPECTED;
    call->outcome.min_delay_ms = sdb__outbound_retry_after_ms(
        sdb__http_find_header(response->headers, response->header_count, "retry-after"));
}

static void on_body(void *context, const uint8_t *data, size_t size)
{
    struct saga_http_call *call = context;
    const size_t room = SDB_SAGA_RESULT_MAX - call->reply.buffer.size;

    if (call->has_ended) return;
    sdb__write_bytes(&call->reply, data, size < room ? size : room);
    if (call->reply.failed)
        fail_call(call, SDB_NOMEM);
    else if (size > room && is_action(call) && classify(call->http_status) == SAGA_SUCCEEDED)
        end_without_result(call);
    else if (size > room)
        end_with_reply(call);
}

static void on_done(void *context, sdb_status status)
{
    if (status == SDB_OK) end_with_reply(context);
    else fail_call(context, status);
}

static void disconnect(struct saga_http_call *call)
{
    if (call->lookup) sdb__outbound_cancel(call->lookup);
    sdb__http_client_free(call->client);
    call->lookup = NULL;
    call->client = NULL;
}

static void on_timeout(void *context)
{
    struct saga_http_call *call = context;

    disconnect(call); /* a request that counts as unsent must not be sent later */
    fail_call(call, FAIL(SDB_TIMEOUT, "no %s within %u ms", call->was_sent ? "reply" : "connection",
                         step_of(call)->timeout_ms));
}

/* ---- the request -------------------------------------------------------------------------- */

static void on_writable(void *context)
{
    struct saga_http_call *call = context;

    call->was_sent = true;
    (void)sdb__http_call_write(call->http, call->request.buffer.data, call->request.buffer.size);
    sdb__http_call_end(call->http);
}

static sdb_status send_request(struct saga_http_call *call,
                               const struct outbound_addresses *addresses)
{
    static const struct http_call_handler handler = {
        .response = on_response, .body = on_body, .writable = on_writable, .done = on_done};
    const sdb_saga_step *step = step_of(call);
    struct saga_call_keys keys;
    const struct http_header headers[] = {{"User-Agent", "sdb-saga"},
                                          {"Connection", "close"},
                                          {"Content-Type", CONTENT_JSON},
                                          {"Idempotency-Key", keys.call},
                                          {"Authorization", step->authorization}};
    char target[SDB_SAGA_URL_MAX + 2];
    struct http_call_options request = {
        "POST", target, headers, sizeof headers / sizeof *headers - !*step->authorization,
        .stream_body = true, .timeout_ns = NET_FOREVER};
    struct http_client_options client = {url_of(call), .max_connections = 1,
                                         .connect_timeout_ns = step->timeout_ms * NET_MS};
    struct url url;

    TRY(sdb__url_parse(client.url, &url));
    (void)snprintf(target, sizeof target, "%s%.*s",
                   url.target_size && *url.target == '/' ? "" : "/", (int)url.target_size,
                   url.target);
    sdb__saga_call_keys(&call->claim->saga, &keys);
    sdb__saga_write_call(&call->request, &call->claim->saga);
    if (call->request.failed) return SDB_NOMEM;
    request.body_size = call->request.buffer.size;
    if (url.is_secure) TRY(sdb__outbound_tls(call->service->outbound, &client.tls));
    TRY(sdb__outbound_new_client(call->service->outbound, client, addresses, step->timeout_ms,
                                 &call->client));
    return sdb__http_call_start(call->client, &request, &handler, call, &call->http);
}

static void on_resolved(void *context, sdb_status status,
                        const struct outbound_addresses *addresses)
{
    struct saga_http_call *call = context;

    call->lookup = NULL;
    if (status == SDB_OK) status = send_request(call, addresses);
    if (status != SDB_OK) fail_call(call, status);
}

void sdb__saga_http_start(struct saga_http_call *call)
{
    const sdb_server *server = call->service->server;
    struct url url;
    sdb_status status = sdb__url_parse(url_of(call), &url);

    call->request.allocator = call->reply.allocator = server->allocator;
    call->timeout = (struct net_timer){.run = on_timeout, .context = call};
    sdb__timer_start(server->loop, &call->timeout, step_of(call)->timeout_ms * NET_MS);
    if (status == SDB_OK)
        status = sdb__outbound_resolve(call->service->outbound, url.host, url.port, on_resolved,
                                       call, &call->lookup);
    if (status != SDB_OK) fail_call(call, status);
}

void sdb__saga_http_done(struct saga_http_call *call)
{
    disconnect(call);
    sdb__timer_stop(call->service->server->loop, &call->timeout);
    writer_done(&call->request);
    writer_done(&call->reply);
}
