/* SPDX-License-Identifier: Apache-2.0 */
/* outbound_http.c: resolves the host, sends the request, and reports the outcome from a timer. */
#include "services/core/outbound_http.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "engine/text/timestamp.h"

enum { SUMMARY_BYTES = 200, MAX_RETRY_AFTER_S = 86400 };

struct outbound_call {
    sdb_server *server;
    struct outbound *outbound;
    struct arena arena;
    struct outbound_request request; /* a copy in the arena */
    struct url url;
    struct outbound_lookup *lookup;
    struct http_client *client;
    struct net_timer timer; /* the timeout; it is set to fire at once when the call has ended */
    struct outbound_reply reply;
    char summary[SUMMARY_BYTES];
    uint8_t body[]; /* max_reply_bytes, and a spare one */
};

void sdb__outbound_http_cancel(struct outbound_call *call)
{
    if (!call) return;
    if (call->lookup) sdb__outbound_cancel(call->lookup);
    sdb__http_client_free(call->client);
    sdb__timer_stop(call->server->loop, &call->timer);
    sdb__arena_done(&call->arena);
    sdb__mem_free(call->server->allocator, call);
}

/* The status and the start of the body, as one line of ASCII. */
static void summarize(struct outbound_call *call)
{
    char *text = call->summary;
    size_t size = (size_t)snprintf(text, SUMMARY_BYTES, "HTTP %d%s", call->reply.http_status,
                                   call->reply.body.size ? ": " : "");

    for (size_t i = 0; i < call->reply.body.size && size + 1 < SUMMARY_BYTES; i++) {
        if (call->body[i] > ' ') text[size++] = (char)(call->body[i] <= '~' ? call->body[i] : '?');
        else if (text[size - 1] != ' ') text[size++] = ' ';
    }
    text[size - (text[size - 1] == ' ')] = '\0';
}

static void report(void *context)
{
    struct outbound_call *call = context;

    if (call->reply.http_status)
        summarize(call);
    else if (!*call->summary)
        (void)snprintf(call->summary, SUMMARY_BYTES, "no reply within %" PRIu64 " ms",
                       call->request.timeout_ms);
    call->reply.summary = call->summary;
    call->reply.body.data = call->body;
    call->request.done(call->request.context, &call->reply);
    sdb__outbound_http_cancel(call);
}

static void end_call(void *context, sdb_status status)
{
    struct outbound_call *call = context;

    if (status != SDB_OK)
        (void)snprintf(call->summary, SUMMARY_BYTES, "%s",
                       status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg());
    sdb__timer_start(call->server->loop, &call->timer, 0);
}

uint64_t sdb__outbound_retry_after_ms(const char *header)
{
    int64_t seconds;

    if (!header) return 0;
    if (!sdb__fields_decode_integer(header, strlen(header), &seconds))
        seconds = ((int64_t)sdb__http_date_ms(header) - (int64_t)sdb__clock_unix_ms() + 999) / 1000;
    if (seconds <= 0) return 0;
    return 1000 * (uint64_t)(seconds < MAX_RETRY_AFTER_S ? seconds : MAX_RETRY_AFTER_S);
}

static void on_response(void *context, const struct http_response *response)
{
    struct outbound_reply *reply = &((struct outbound_call *)context)->reply;

    reply->http_status = response->status;
    reply->retry_after_ms = sdb__outbound_retry_after_ms(
        sdb__http_find_header(response->headers, response->header_count, "retry-after"));
}

static void on_body(void *context, const uint8_t *data, size_t size)
{
    struct outbound_call *call = context;
    const size_t room = call->request.max_reply_bytes - call->reply.body.size;

    if (!room || !size) return;
    memcpy(call->body + call->reply.body.size, data, size < room ? size : room);
    call->reply.body.size += size < room ? size : room;
    if (size >= room) end_call(call, SDB_OK);
}

static sdb_status send_request(struct outbound_call *call,
                               const struct outbound_addresses *addresses)
{
    static const struct http_call_handler handler = {.response = on_response, .body = on_body,
                                                     .done = end_call};
    const struct outbound_request *request = &call->request;
    const struct url *url = &call->url;
    char *target = sdb__arena_alloc(&call->arena, url->target_size + 2);
    const struct http_call_options options = {
        request->method, target, request->headers, request->header_count,
        .body = request->body.data, .body_size = request->body.size, .timeout_ns = NET_FOREVER};
    struct http_client_options client = {request->url, .max_connections = 1};
    struct http_call *http;

    if (!target) return SDB_NOMEM;
    (void)snprintf(target, url->target_size + 2, "%s%.*s",
                   url->target_size && *url->target == '/' ? "" : "/", (int)url->target_size,
                   url->target);
    if (url->is_secure) TRY(sdb__outbound_tls(call->outbound, &client.tls));
    TRY(sdb__outbound_new_client(call->outbound, client, addresses, request->timeout_ms,
                                 &call->client));
    return sdb__http_call_start(call->client, &options, &handler, call, &http);
}

static void on_resolved(void *context, sdb_status status,
                        const struct outbound_addresses *addresses)
{
    struct outbound_call *call = context;

    call->lookup = NULL;
    if (status == SDB_OK) status = send_request(call, addresses);
    if (status != SDB_OK) end_call(call, status);
}

static const void *keep(struct arena *arena, const void *data, size_t size)
{
    void *copy = sdb__arena_alloc(arena, size + 1);

    return copy && size ? memcpy(copy, data, size) : copy;
}

static sdb_status keep_text(struct arena *arena, const char **text)
{
    *text = keep(arena, *text, strlen(*text) + 1);
    return *text ? SDB_OK : SDB_NOMEM;
}

static sdb_status begin_call(struct outbound_call *call)
{
    struct outbound_request *request = &call->request;
    struct arena *arena = &call->arena;
    struct http_header *headers =
        sdb__arena_alloc(arena, (request->header_count + 1) * sizeof *headers);

    request->body.data = keep(arena, request->body.data, request->body.size);
    if (!headers || !request->body.data) return SDB_NOMEM;
    for (size_t i = 0; i < request->header_count; i++) {
        headers[i] = request->headers[i];
        TRY(keep_text(arena, &headers[i].name));
        TRY(keep_text(arena, &headers[i].value));
    }
    headers[request->header_count++] = (struct http_header){"Connection", "close"};
    request->headers = headers;
    TRY(keep_text(arena, &request->method));
    TRY(keep_text(arena, &request->url));
    TRY(sdb__url_parse(request->url, &call->url));
    sdb__timer_start(call->server->loop, &call->timer, request->timeout_ms * NET_MS);
    return sdb__outbound_resolve(call->outbound, call->url.host, call->url.port, on_resolved, call,
                                 &call->lookup);
}

sdb_status sdb__outbound_http(sdb_server *server, struct outbound *outbound,
                              const struct outbound_request *request,
                              struct outbound_call **out_call)
{
    const size_t room = request->max_reply_bytes ? request->max_reply_bytes : OUTBOUND_REPLY_BYTES;
    struct outbound_call *call = sdb__mem_zalloc(server->allocator, 1, sizeof *call + room + 1);
    sdb_status status;

    if (!call) return FAIL(SDB_NOMEM, "out of memory");
    *call = (struct outbound_call){server, outbound, .arena.allocator = server->allocator,
                                   .request = *request, .timer = {.run = report, .context = call}};
    call->request.max_reply_bytes = room;
    status = begin_call(call);
    if (status == SDB_OK) *out_call = call;
    else sdb__outbound_http_cancel(call);
    return status;
}
