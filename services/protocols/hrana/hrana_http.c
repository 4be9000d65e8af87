/* SPDX-License-Identifier: Apache-2.0 */
/* hrana_http.c: pipelines and cursors over HTTP, and the calls that other nodes forward. */
#include "engine/base/status.h"
#include "services/protocols/hrana/hrana.h"
#include "services/protocols/hrana/hrana_encode.h"

/* A client that has only closed its sending side still gets the reply to a short request. */
#define EXCHANGE_GRACE_NS (250 * NET_MS)

struct hrana_exchange {
    struct api_request *request;
    struct hrana_call call;
    struct net_timer hangup_timer;
    bool is_streaming;
};

static void free_exchange(struct hrana_exchange *exchange)
{
    const sdb_server *server = exchange->call.service->server;

    sdb__timer_stop(server->loop, &exchange->hangup_timer);
    writer_done(&exchange->call.out);
    sdb__mem_free(server->allocator, exchange);
}

static void reply_with_hrana_error(struct api_request *request, sdb_status status,
                                   const char *message)
{
    struct text_writer out = {.allocator = request->server->allocator};

    sdb__hrana_write_error(&out, sdb__hrana_call_error_code(status), message);
    sdb__api_reply(request, status == SDB_NOTFOUND ? 400 : sdb__api_http_status(status), &out);
}

static void after_pipeline(void *context)
{
    struct hrana_exchange *exchange = context;
    const struct hrana_call *call = &exchange->call;
    struct http_request *http = exchange->request->http;
    struct text_writer head = {.allocator = call->out.allocator};

    write_text(&head, "{");
    sdb__hrana_write_baton(&head, call);
    write_text(&head, ",\"results\":[");
    if (call->status != SDB_OK) {
        reply_with_hrana_error(exchange->request, call->status, call->message);
    } else if (head.failed) {
        sdb__http_abort(http);
    } else {
        sdb__http_begin(http, 200, CONTENT_JSON, head.buffer.size + call->out.buffer.size + 3);
        (void)sdb__http_write(http, head.buffer.data, head.buffer.size);
        (void)sdb__http_write(http, call->out.buffer.data, call->out.buffer.size);
        (void)sdb__http_write(http, "]}\n", 3);
        sdb__http_end(http);
    }
    writer_done(&head);
    free_exchange(exchange);
}

static void fetch_next_part(struct hrana_exchange *exchange)
{
    sdb__hrana_call_start(&exchange->call, HRANA_CALL_FETCH, (sdb_slice){"", 0});
}

/* Sends the first line of a cursor, or the error that ends it. Returns false without memory. */
static bool send_cursor_frame(struct hrana_exchange *exchange)
{
    const struct hrana_call *call = &exchange->call;
    struct http_request *http = exchange->request->http;
    struct text_writer line = {.allocator = call->out.allocator};
    bool is_sent;

    if (!exchange->is_streaming) {
        exchange->is_streaming = true;
        sdb__http_begin(http, 200, exchange->request->route->reply.type, HTTP_UNKNOWN_LENGTH);
        write_text(&line, "{");
        sdb__hrana_write_baton(&line, call);
    } else if (call->status != SDB_OK) {
        write_text(&line, "{\"type\":\"error\",\"error\":");
        sdb__hrana_write_error(&line, sdb__hrana_call_error_code(call->status), call->message);
    } else {
        return true;
    }
    write_text(&line, "}\n");
    is_sent = !line.failed;
    if (is_sent) (void)sdb__http_write(http, line.buffer.data, line.buffer.size);
    writer_done(&line);
    return is_sent;
}

static void after_cursor_part(void *context)
{
    struct hrana_exchange *exchange = context;
    struct hrana_call *call = &exchange->call;
    struct http_request *http = exchange->request->http;

    if (call->status != SDB_OK && !exchange->is_streaming) {
        reply_with_hrana_error(exchange->request, call->status, call->message);
    } else if (sdb__http_is_closed(http) || !send_cursor_frame(exchange)) {
        sdb__hrana_call_abandon(call);
        sdb__http_abort(http);
    } else {
        const bool has_room = sdb__http_write(http, call->out.buffer.data, call->out.buffer.size);

        if (call->status == SDB_OK && call->has_more) {
            if (has_room || sdb__http_is_closed(http)) fetch_next_part(exchange);
            return;
        }
        sdb__http_end(http);
    }
    free_exchange(exchange);
}

static void after_peer_call(void *context)
{
    struct hrana_exchange *exchange = context;
    struct hrana_call *call = &exchange->call;
    struct api_request *request = exchange->request;

    sdb__hrana_call_write_outcome(call);
    if (call->status == SDB_READONLY) sdb__api_reroute(request);
    else if (call->out.failed) sdb__http_abort(request->http);
    else sdb__http_reply(request->http, 200, NULL, call->out.buffer.data, call->out.buffer.size);
    free_exchange(exchange);
}

static void abandon_exchange(void *context)
{
    struct hrana_exchange *exchange = context;

    sdb__hrana_call_abandon(&exchange->call);
    if (exchange->call.is_active) return;
    sdb__http_abort(exchange->request->http);
    free_exchange(exchange);
}

static void on_exchange_event(struct http_request *http, enum http_event event)
{
    const struct api_request *request = http->user;
    struct hrana_exchange *exchange = request->user;

    if (event == HTTP_CLOSED)
        abandon_exchange(exchange);
    else if (event == HTTP_HANGUP)
        sdb__timer_start(request->server->loop, &exchange->hangup_timer, EXCHANGE_GRACE_NS);
    else if (!exchange->call.is_active)
        fetch_next_part(exchange);
}

static void on_exchange_revoked(struct api_request *request)
{
    abandon_exchange(request->user);
}

/* Returns NULL after it has finished the request. */
static struct hrana_exchange *new_exchange(struct api_request *request, void (*done)(void *context))
{
    struct hrana_exchange *exchange;

    if (request->idempotency_key) {
        reply_with_hrana_error(request, SDB_INVALID, "this route does not support Idempotency-Key");
        return NULL;
    }
    exchange = sdb__mem_zalloc(request->server->allocator, 1, sizeof *exchange);
    if (!exchange) {
        reply_with_hrana_error(request, SDB_NOMEM, "out of memory");
        return NULL;
    }
    exchange->request = request;
    exchange->hangup_timer = (struct net_timer){.run = abandon_exchange, .context = exchange};
    sdb__hrana_call_init(&exchange->call, request->state, done, exchange);
    exchange->call.credential = request->credential;
    exchange->call.peer = request->http->peer;
    request->user = exchange;
    request->revoked = on_exchange_revoked;
    sdb__http_watch(request->http, on_exchange_event);
    if (sdb__http_has_hung_up(request->http)) on_exchange_event(request->http, HTTP_HANGUP);
    return exchange;
}

static sdb_slice body_of_request(const struct api_request *request)
{
    return (sdb_slice){request->http->body, request->http->body_size};
}

void sdb__hrana_handle_pipeline(struct api_request *request)
{
    struct hrana_exchange *exchange = new_exchange(request, after_pipeline);

    if (exchange)
        sdb__hrana_call_start(&exchange->call, HRANA_CALL_PIPELINE, body_of_request(request));
}

void sdb__hrana_handle_cursor(struct api_request *request)
{
    struct hrana_exchange *exchange = new_exchange(request, after_cursor_part);

    if (exchange)
        sdb__hrana_call_start(&exchange->call, HRANA_CALL_CURSOR, body_of_request(request));
}

void sdb__hrana_handle_peer(struct api_request *request)
{
    struct hrana_exchange *exchange = new_exchange(request, after_peer_call);

    if (!exchange) return;
    if (sdb__hrana_call_start_for_peer(&exchange->call, body_of_request(request)) == SDB_OK) return;
    sdb__api_fail(request, SDB_INVALID);
    free_exchange(exchange);
}
