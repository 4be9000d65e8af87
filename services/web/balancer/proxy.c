/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy.c: one proxied request, from the first pick to the end of its response.
 *
 * A request that has reached a back end is sent again only if its method is idempotent, its body is
 * still in memory, and nothing of the response was passed on. To make that the usual case, the
 * proxy keeps a small request body, and leaves a small response in the stream's input buffer until
 * it is complete.
 *
 * Most functions here can end the request and free it. They are called last, or return false if the
 * caller must not continue.
 */
#include "services/web/balancer/proxy.h"

#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"
#include "engine/net/http_writer.h"
#include "engine/net/net_backend.h"
#include "services/web/balancer/balancer_parts.h"
#include "services/web/balancer/proxy_headers.h"
#include "services/core/log.h"

enum { MAX_INTERIM_RESPONSES = 16, DEFAULT_MAX_RESPONSE = 8 << 20 };

/* What is reset for each connection that the request is sent on. */
struct attempt {
    bool is_sent, has_input, has_head, is_paused, wants_close, may_be_truncated;
    unsigned interim_responses;
    size_t examined, awaited; /* of the head; the input at which a held response is complete */
    struct http_body body;
};

struct proxy {
    struct backend_pool *pool;
    struct http_request *request; /* NULL for a call */
    const struct http_request *origin;
    const struct proxy_hooks *hooks;
    proxy_call_done *call_done;
    void *context, *saved_user;
    uint64_t timeout_ns;
    unsigned retries;
    size_t max_response_bytes;
    bool is_valid, is_head, is_websocket, is_repeatable, needs_host;

    struct pool_waiter waiter;
    struct backend_pick pick;
    struct upstream *upstream;
    struct attempt attempt;

    sdb_slice body;     /* the caller's, or `kept` */
    struct buffer kept; /* the streamed body so far, while the request is repeatable */
    bool is_uploading, is_chunked;

    struct proxy_response response;
    void *response_memory; /* its headers, if they may outlive the stream's input */
    struct buffer collected;
    bool is_buffered, has_replied;
    uint64_t body_bytes;

    size_t head_size;
    char head[];
};

static const struct proxy_options no_options;
static const struct proxy_hooks no_hooks;

static void connect_backend(struct proxy *proxy, bool may_reuse);

/* ---- ending ------------------------------------------------------------------------------- */

static void drop_connection(struct proxy *proxy)
{
    if (proxy->upstream) sdb__upstream_abort(proxy->upstream);
    proxy->upstream = NULL;
}

static void free_proxy(struct proxy *proxy)
{
    struct backend_pool *pool = proxy->pool;
    const sdb_allocator *allocator = pool_allocator(pool);

    drop_connection(proxy);
    sdb__backend_cancel_wait(pool, &proxy->waiter);
    sdb__backend_release(&proxy->pick, BACKEND_ABANDONED);
    sdb__buffer_done(allocator, &proxy->kept);
    sdb__buffer_done(allocator, &proxy->collected);
    sdb__mem_free(allocator, proxy->response_memory);
    sdb__mem_free(allocator, proxy);
    sdb__backend_pool_release(pool);
}

void sdb__proxy_cancel(struct proxy *call)
{
    free_proxy(call);
}

static const char *backend_name(const struct proxy *proxy)
{
    return proxy->pick.backend ? proxy->pick.backend->spec.authority : "";
}

static void report(const struct proxy *proxy, int status, const char *error)
{
    const struct proxy_result result = {proxy->has_replied ? proxy->response.status : status, error,
                                        backend_name(proxy), proxy->pick.attempts,
                                        proxy->body_bytes, proxy->attempt.may_be_truncated};

    if (!proxy->request) {
        proxy->call_done(proxy->context, &result, error ? NULL : &proxy->response);
        return;
    }
    proxy->request->user = proxy->saved_user;
    if (proxy->hooks->done) proxy->hooks->done(proxy->context, &result);
}

/* Ends a request whose client has left, or was already refused by the HTTP server. */
static void abandon(struct proxy *proxy, int status, const char *reason)
{
    report(proxy, status, reason);
    sdb__http_abort(proxy->request);
    free_proxy(proxy);
}

/* The reason for a 502 or 504 may name internal addresses, so the client does not get it. */
static void fail(struct proxy *proxy, int status, const char *reason)
{
    struct balancer *balancer = proxy->pool->balancer;
    char error[REASON_SIZE];

    (void)snprintf(error, sizeof error, "%s", reason);
    balancer->errors++;
    SERVER_LOG(balancer->server, LEVEL_WARN, "cannot proxy a request",
               LOG_TEXT("pool", proxy->pool->name), LOG_TEXT("backend", backend_name(proxy)),
               LOG_TEXT("error", error));
    report(proxy, status, error);
    if (proxy->has_replied)
        sdb__http_abort(proxy->request);
    else if (proxy->request)
        sdb__http_reply_error(proxy->request, status,
                              status == 502   ? "the back end did not send a usable response"
                              : status == 504 ? "the back end did not respond in time"
                                              : error);
    free_proxy(proxy);
}

/* ---- retries ------------------------------------------------------------------------------ */

/* A call passes nothing on before its response is complete. */
static bool may_send_again(const struct proxy *proxy)
{
    return (!proxy->attempt.has_head || !proxy->request) &&
           (!proxy->attempt.is_sent || proxy->is_repeatable) && !proxy->pool->balancer->is_stopped;
}

static bool may_retry(const struct proxy *proxy)
{
    return may_send_again(proxy) && proxy->pick.attempts <= proxy->retries;
}

/* After a failed attempt: picks another address or back end, or fails and returns false. */
static bool pick_next(struct proxy *proxy, int status, const char *reason)
{
    drop_connection(proxy);
    if (!proxy->attempt.is_sent && sdb__backend_next_address(&proxy->pick, reason)) return true;
    if (may_retry(proxy) && sdb__backend_pick_again(&proxy->pick, NULL, proxy->origin, false))
        return true;
    sdb__backend_report(&proxy->pick, BACKEND_FAILED);
    fail(proxy, status, reason);
    return false;
}

static void fail_attempt(struct proxy *proxy, int status, const char *reason)
{
    if (pick_next(proxy, status, reason)) connect_backend(proxy, true);
}

/* A back end may close an idle connection just as it is reused. That is not its failure. */
static void lose_connection(struct proxy *proxy, int status, const char *reason)
{
    if (status == 502 && proxy->upstream->is_reused && !proxy->attempt.has_input &&
        may_send_again(proxy)) {
        drop_connection(proxy);
        connect_backend(proxy, false);
    } else {
        fail_attempt(proxy, status, reason);
    }
}

static bool is_retry_status(const struct proxy *proxy, int status)
{
    return status >= FIRST_RETRY_STATUS && status <= LAST_RETRY_STATUS &&
           proxy->pool->spec.retry_statuses[status - FIRST_RETRY_STATUS];
}

/* Returns false if no retry is possible, and the response is therefore passed on. */
static bool retry_after_status(struct proxy *proxy)
{
    /* A removed back end is freed by the next pick, so its connection has to go first. */
    if (may_retry(proxy) && backend_is_removed(proxy->pick.backend)) {
        fail_attempt(proxy, 502, "a removed back end answered with an error");
        return true;
    }
    if (!may_retry(proxy) || !sdb__backend_pick_again(&proxy->pick, NULL, proxy->origin, true))
        return false;
    drop_connection(proxy);
    connect_backend(proxy, true);
    return true;
}

/* The timeout runs only while the proxy waits for the back end, not for the client. */
static void restart_timeout(const struct proxy *proxy)
{
    struct upstream *upstream = proxy->upstream;
    const bool awaits_client = proxy->attempt.is_paused ||
                               (proxy->is_uploading && !sdb__stream_is_full(upstream->stream));

    sdb__deadline_set(pool_loop(proxy->pool), &upstream->deadline,
                      awaits_client ? NET_FOREVER : proxy->timeout_ns);
}

/* ---- the response ------------------------------------------------------------------------- */

static void add_reply_headers(const struct proxy *proxy)
{
    for (size_t i = 0; i < proxy->response.header_count; i++)
        (void)sdb__http_add_header(proxy->request, proxy->response.headers[i].name,
                                   proxy->response.headers[i].value);
    sdb__backend_set_cookie(proxy->pick.backend, proxy->request);
}

static void begin_reply(struct proxy *proxy, uint64_t length)
{
    add_reply_headers(proxy);
    sdb__http_begin(proxy->request, proxy->response.status, NULL, length);
    proxy->has_replied = true;
}

static sdb_status pass_buffered(struct proxy *proxy)
{
    struct proxy_response *response = &proxy->response;

    if (sdb__buffer_append(pool_allocator(proxy->pool), &proxy->collected, "", 1) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory");
    response->body = (sdb_slice){proxy->collected.data, proxy->collected.size - 1};
    if (proxy->hooks->buffered) TRY(proxy->hooks->buffered(proxy->context, response));
    proxy->body_bytes = response->body.size;
    if (!proxy->request) return SDB_OK;
    begin_reply(proxy, response->body.size);
    (void)sdb__http_write(proxy->request, response->body.data, response->body.size);
    return SDB_OK;
}

static void complete(struct proxy *proxy, bool is_reusable)
{
    if (proxy->is_uploading || sdb__stream_queued(proxy->upstream->stream))
        sdb__upstream_abort(proxy->upstream);
    else
        sdb__upstream_finish(proxy->upstream, is_reusable && !proxy->attempt.wants_close);
    proxy->upstream = NULL;
    if (proxy->is_buffered && pass_buffered(proxy) != SDB_OK) {
        fail(proxy, 502, sdb_errmsg());
        return;
    }
    report(proxy, proxy->response.status, NULL);
    if (proxy->request) sdb__http_end(proxy->request);
    free_proxy(proxy);
}

static void start_tunnel(struct proxy *proxy)
{
    struct net_stream *upstream = sdb__upstream_detach(proxy->upstream);

    proxy->upstream = NULL;
    add_reply_headers(proxy);
    report(proxy, 101, NULL);
    sdb__tunnel_join(&proxy->pick, sdb__http_upgrade(proxy->request, "websocket"), upstream);
    free_proxy(proxy);
}

/* Passes on the final head. Returns true if its body is to be read. */
static bool accept_head(struct proxy *proxy, const struct http_head *head, char *text)
{
    struct http_header all[HTTP_MAX_HEADERS], kept[HTTP_MAX_HEADERS];
    struct proxy_response *response = &proxy->response;
    const int status = head->status;
    struct http_header *headers = kept;

    proxy->attempt.has_head = true;
    proxy->attempt.wants_close = head->wants_close;
    sdb__backend_report(&proxy->pick, is_retry_status(proxy, status) ? BACKEND_FAILED
                                      : status >= 500                ? BACKEND_ERRORED
                                                                     : BACKEND_SUCCEEDED);
    if (!proxy->request || proxy->hooks->response) {
        sdb__mem_free(pool_allocator(proxy->pool), proxy->response_memory);
        proxy->response_memory = headers = sdb__mem_alloc(
            pool_allocator(proxy->pool), PROXY_MAX_HEADERS * sizeof *headers + head->size);
        if (!headers) {
            fail(proxy, 503, "out of memory");
            return false;
        }
        text = memcpy(headers + PROXY_MAX_HEADERS, text, head->size);
    }
    sdb__http_index_headers(head, text, all);
    *response = (struct proxy_response){
        status, headers, sdb__proxy_end_to_end(all, head->field_count, headers),
        head->has_length ? head->content_length : HTTP_UNKNOWN_LENGTH, {NULL, 0}};
    if (status == 426 &&
        sdb__http_has_token(sdb__http_find_header(all, head->field_count, "upgrade"), "websocket"))
        headers[response->header_count++] = (struct http_header){"upgrade", "websocket"};
    if (proxy->hooks->response && proxy->hooks->response(proxy->context, response) == PROXY_BUFFER)
        proxy->is_buffered = !proxy->is_head && status != 204 && status != 304;
    if (status == 101) {
        start_tunnel(proxy);
        return false;
    }
    if (proxy->is_buffered) return true;
    begin_reply(proxy, response->content_length);
    response->headers = NULL;
    return true;
}

/* Consumes interim responses and the final head. Returns true if its body is to be read. */
static bool read_head(struct proxy *proxy, uint8_t *data, size_t size, size_t *used)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct attempt *attempt = &proxy->attempt;
    struct http_head head;

    for (;; *used += head.size) {
        const int result = sdb__http_parse_response(data + *used, size - *used, &limits,
                                                    &attempt->examined, &head);

        if (result == HTTP_INCOMPLETE) return false;
        if (result != HTTP_COMPLETE) {
            fail_attempt(proxy, 502, head.error);
            return false;
        }
        if (head.status >= 200 || (head.status == 101 && proxy->is_websocket)) break;
        if (head.status == 101 || ++attempt->interim_responses > MAX_INTERIM_RESPONSES) {
            fail_attempt(proxy, 502, "unexpected 1xx response");
            return false;
        }
    }
    if (is_retry_status(proxy, head.status) && retry_after_status(proxy)) return false;
    attempt->body = sdb__http_response_body(&head, proxy->is_head);
    if (attempt->body.remaining <= proxy->pool->spec.max_retry_bytes && may_retry(proxy)) {
        attempt->awaited = head.size + (size_t)attempt->body.remaining;
        if (size - *used < attempt->awaited) {
            sdb__stream_set_input_limit(proxy->upstream->stream,
                                        attempt->awaited + NET_INPUT_LIMIT);
            sdb__stream_expect_input(proxy->upstream->stream, attempt->awaited);
            return false;
        }
    }
    *used += head.size;
    return accept_head(proxy, &head, (char *)data + *used - head.size);
}

static sdb_status pass_piece(struct proxy *proxy, const uint8_t *data, size_t size)
{
    if (proxy->is_buffered) {
        if (size > proxy->max_response_bytes - proxy->collected.size)
            return FAIL(SDB_LIMIT, "the response is larger than the limit of %zu bytes",
                        proxy->max_response_bytes);
        if (sdb__buffer_append(pool_allocator(proxy->pool), &proxy->collected, data, size))
            return FAIL(SDB_NOMEM, "out of memory");
        return SDB_OK;
    }
    if (proxy->hooks->body) proxy->hooks->body(proxy->context, data, size);
    proxy->body_bytes += size;
    if (sdb__http_write(proxy->request, data, size)) return SDB_OK;
    proxy->attempt.is_paused = true;
    sdb__stream_pause(proxy->upstream->stream);
    restart_timeout(proxy);
    return SDB_OK;
}

static size_t on_response_data(void *context, uint8_t *data, size_t size)
{
    struct proxy *proxy = context;
    struct attempt *attempt = &proxy->attempt;
    size_t used = 0, step = 1, piece_size;

    attempt->has_input = true;
    restart_timeout(proxy);
    if (!attempt->has_head && (size < attempt->awaited || !read_head(proxy, data, size, &used)))
        return used;
    for (; step && used < size; used += step) {
        step = sdb__http_body_next(&attempt->body, data + used, size - used, &piece_size);
        if (piece_size && pass_piece(proxy, data + used, piece_size) != SDB_OK) {
            fail(proxy, 502, sdb_errmsg());
            return used;
        }
    }
    if (attempt->body.state == BODY_INVALID)
        fail_attempt(proxy, 502, attempt->body.error);
    else if (attempt->body.state == BODY_DONE)
        complete(proxy, used == size);
    else if (!proxy->is_buffered && proxy->request->is_head) /* it was sent as a GET */
        complete(proxy, false);
    return used;
}

static void on_upstream_eof(void *context)
{
    struct proxy *proxy = context;

    if (proxy->attempt.body.state == BODY_UNTIL_EOF) {
        proxy->attempt.may_be_truncated = sdb__tls_ended_abruptly(proxy->upstream->stream);
        complete(proxy, false);
    } else {
        lose_connection(proxy, 502, "the connection closed before the end of the response");
    }
}

static void on_upstream_closed(void *context, sdb_status status)
{
    lose_connection(context, status == SDB_TIMEOUT ? 504 : 502, sdb_errmsg());
}

static void on_timeout(void *context)
{
    fail_attempt(context, 504, "no progress within timeout_ms");
}

/* A hangup ends only a GET or HEAD: a client may send a write and not wait for the reply. */
static void on_client_event(struct http_request *request, enum http_event event)
{
    struct proxy *proxy = request->user;

    if (event == HTTP_WRITABLE) {
        proxy->attempt.is_paused = false;
        sdb__stream_resume(proxy->upstream->stream);
        restart_timeout(proxy);
    } else if (event == HTTP_CLOSED || request->is_head || strcmp(request->method, "GET") == 0) {
        abandon(proxy, 0, "the client closed the connection");
    }
}

/* ---- the request -------------------------------------------------------------------------- */

static void send_piece(const struct proxy *proxy, const void *data, size_t size)
{
    if (proxy->is_chunked)
        sdb__http_write_chunk(proxy->upstream->stream, data, size);
    else
        sdb__stream_write(proxy->upstream->stream, data, size);
}

static void on_request_piece(struct http_request *request, const uint8_t *data, size_t size)
{
    struct proxy *proxy = request->user;

    proxy->is_repeatable =
        proxy->is_repeatable && proxy->kept.size + size <= proxy->pool->spec.max_retry_bytes &&
        sdb__buffer_append(pool_allocator(proxy->pool), &proxy->kept, data, size) == SDB_OK;
    proxy->body = (sdb_slice){proxy->kept.data, proxy->kept.size};
    send_piece(proxy, data, size);
    if (!sdb__stream_is_full(proxy->upstream->stream)) return;
    sdb__http_pause_body(request, true);
    restart_timeout(proxy);
}

static void on_request_done(struct http_request *request, sdb_status status)
{
    struct proxy *proxy = request->user;

    if (status != SDB_OK) {
        abandon(proxy,
                status == SDB_LIMIT ? 413 : status == SDB_TIMEOUT ? 408 : status == SDB_PEER ? 400
                                                                                             : 0,
                "the request body was refused or is incomplete");
    } else if (!proxy->upstream) {
        fail(proxy, 500, "the request body was already read");
    } else {
        proxy->is_uploading = false;
        send_piece(proxy, NULL, 0);
        restart_timeout(proxy);
    }
}

static void continue_upload(void *context)
{
    const struct proxy *proxy = context;

    if (proxy->is_uploading) sdb__http_pause_body(proxy->request, false);
    restart_timeout(proxy);
}

/* Writes the request line and a Host header that names the back end. Returns the line's size. */
static size_t send_backend_host(const struct proxy *proxy)
{
    const struct backend_spec *spec = &proxy->pick.backend->spec;
    const char *line_end = memchr(proxy->head, '\n', proxy->head_size);
    const size_t line_size = (size_t)(line_end + 1 - proxy->head);
    const char *end = strrchr(spec->authority, spec->port == (spec->is_tls ? 443 : 80) ? ':' : 0);
    struct net_stream *stream = proxy->upstream->stream;

    sdb__stream_write(stream, proxy->head, line_size);
    sdb__stream_write(stream, "Host: ", 6);
    sdb__stream_write(stream, spec->authority, (size_t)(end - spec->authority));
    sdb__stream_write(stream, "\r\n", 2);
    return line_size;
}

static void send_request(void *context)
{
    struct proxy *proxy = context;
    const size_t sent = proxy->needs_host ? send_backend_host(proxy) : 0;

    proxy->attempt.is_sent = true;
    sdb__stream_write(proxy->upstream->stream, proxy->head + sent, proxy->head_size - sent);
    if (proxy->body.size) send_piece(proxy, proxy->body.data, proxy->body.size);
    if (proxy->is_chunked && !proxy->is_uploading) send_piece(proxy, NULL, 0);
    continue_upload(proxy);
}

static void connect_backend(struct proxy *proxy, bool may_reuse)
{
    static const struct net_stream_handler handler = {
        .data = on_response_data, .connected = send_request, .drained = continue_upload,
        .eof = on_upstream_eof, .closed = on_upstream_closed};

    proxy->attempt = (struct attempt){0};
    proxy->collected.size = 0;
    if (proxy->is_uploading) sdb__http_pause_body(proxy->request, true);
    while (sdb__upstream_take(proxy->pick.backend, may_reuse, &handler, on_timeout, proxy,
                              &proxy->upstream) != SDB_OK)
        if (!pick_next(proxy, 502, sdb_errmsg())) return;
    if (proxy->upstream->is_reused) send_request(proxy);
}

static void pick_first(void *context)
{
    struct proxy *proxy = context;

    if (!proxy->is_valid)
        fail(proxy, 500, "the request for the back end has an invalid method, target or header");
    else if (sdb__backend_pick(proxy->pool, NULL, proxy->origin, &proxy->pick) == SDB_OK)
        connect_backend(proxy, true);
    else if (!sdb__backend_wait(proxy->pool, &proxy->waiter))
        fail(proxy, 503, sdb_errmsg());
}

static bool is_idempotent(const char *method)
{
    static const char *const methods[] = {"GET", "HEAD", "PUT", "DELETE", "OPTIONS", "TRACE"};

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++)
        if (strcmp(method, methods[i]) == 0) return true;
    return MUTANT(proxy_repeats_post);
}

static struct proxy *new_proxy(struct backend_pool *pool, struct http_request *request,
                               const struct http_request *origin,
                               const struct proxy_options *options, void *context)
{
    const struct pool_spec *spec = &pool->spec;
    struct head_source source = {options, request, origin, options->method, options->host,
                                 spec->trusts_forwarded,
                                 request && sdb__proxy_is_websocket(request), spec->adds_via};
    struct proxy *proxy;

    if (!source.method) source.method = request ? request->method : "GET";
    if (!source.host && request && spec->preserves_host && *request->host)
        source.host = request->host;
    proxy = sdb__mem_alloc(pool_allocator(pool), sizeof *proxy + sdb__proxy_head_room(&source));
    if (!proxy) return NULL;
    *proxy = (struct proxy){
        .pool = pool, .request = request, .origin = origin, .hooks = &no_hooks, .context = context,
        .timeout_ns = (options->timeout_ms ? options->timeout_ms : spec->timeout_ms) * NET_MS,
        .retries = options->retries > 0 ? (unsigned)options->retries
                   : options->retries   ? 0
                                        : (unsigned)spec->retries,
        .max_response_bytes =
            options->max_response_bytes ? options->max_response_bytes : DEFAULT_MAX_RESPONSE,
        .is_valid = sdb__proxy_options_are_valid(options),
        .is_head = strcmp(source.method, "HEAD") == 0, .is_websocket = source.is_websocket,
        .is_repeatable = options->is_idempotent || is_idempotent(source.method),
        .needs_host = !source.host,
        .waiter.task = {.run = pick_first, .context = proxy}, .is_buffered = !request};
    if (options->has_body) proxy->body = options->body;
    proxy->head_size = sdb__proxy_write_head(&source, proxy->head);
    link_init(&proxy->waiter.link);
    sdb__backend_pool_retain(pool);
    pool->balancer->requests++;
    return proxy;
}

/* RFC 9110, 7.6.2. A TRACE is not echoed, as that would show credentials to scripts. */
static void answer_as_last_hop(struct proxy *proxy)
{
    const int status = strcmp(proxy->request->method, "OPTIONS") == 0 ? 200 : 501;

    report(proxy, status, NULL);
    sdb__http_reply(proxy->request, status, NULL, "", 0);
    free_proxy(proxy);
}

void sdb__proxy_request(struct backend_pool *pool, struct http_request *request,
                        const struct proxy_options *options, const struct proxy_hooks *hooks,
                        void *context)
{
    struct proxy *proxy;

    if (!options) options = &no_options;
    proxy = new_proxy(pool, request, request, options, context);
    if (!proxy) {
        if (hooks && hooks->done)
            hooks->done(context, &(struct proxy_result){503, "out of memory", .backend = ""});
        sdb__http_reply_error(request, 503, "out of memory");
        return;
    }
    if (hooks) proxy->hooks = hooks;
    proxy->saved_user = request->user;
    request->user = proxy;
    sdb__http_watch(request, on_client_event);
    if (sdb__http_is_closed(request)) {
        on_client_event(request, HTTP_CLOSED);
    } else if (sdb__proxy_max_forwards(request) == 0) {
        answer_as_last_hop(proxy);
    } else if (options->has_body || !request->content_length) {
        pick_first(proxy);
    } else {
        /* The pick is deferred because the server may refuse the body, and end the request, now. */
        proxy->is_uploading = true;
        proxy->is_chunked = request->content_length == HTTP_UNKNOWN_LENGTH;
        sdb__loop_defer(pool_loop(pool), &proxy->waiter.task);
        sdb__http_pause_body(request, true);
        sdb__http_stream_body(request,
                              options->max_request_bytes ? options->max_request_bytes : UINT64_MAX,
                              on_request_piece, on_request_done);
    }
}

sdb_status sdb__proxy_call(struct backend_pool *pool, const struct http_request *origin,
                           const struct proxy_options *options, proxy_call_done *done,
                           void *context, struct proxy **out_call)
{
    struct proxy *proxy = new_proxy(pool, NULL, origin, options ? options : &no_options, context);

    if (!proxy) return FAIL(SDB_NOMEM, "out of memory");
    proxy->call_done = done;
    sdb__loop_defer(pool_loop(pool), &proxy->waiter.task);
    if (out_call) *out_call = proxy;
    return SDB_OK;
}
