/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_server.c: connections of the HTTP server, and the input side of a request.
 *
 * A connection reads a head, hands an exchange to the handler, feeds it the body on demand, and
 * starts on the next request once the exchange is finished. The stream pauses while no handler is
 * ready for its input. A request costs one allocation, which holds its copy of the head.
 *
 * A handler may finish its exchange in any callback, so nothing here uses one after a callback.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/http2.h"
#include "engine/net/http_connection.h"
#include "engine/net/tls.h"

enum {
    MAX_SKIPPED_BODY = 64 * 1024,
    BODY_PROGRESS_STEP = 16 * 1024,
    MAX_CONFIGURED_HEAD = 1024 * 1024,
    MESSAGE_SIZE = 160
};

static void check_if_empty(struct http_server *server)
{
    if (server->is_draining && !server->stats.connections && !server->stats.active_requests)
        sdb__loop_defer(server->loop, &server->when_empty);
}

static void set_deadline(struct http_connection *connection, uint64_t delay_ns)
{
    sdb__deadline_set(connection->server->loop, &connection->deadline, delay_ns);
}

static void restart_body_timeout(struct http_connection *connection)
{
    connection->body_progress = 0;
    set_deadline(connection, connection->server->options.body_timeout_ns);
}

/* Failures */

/* Takes the exchange from its connection, and tells the handler. sdb_errmsg() has the reason. */
static void orphan_exchange(struct http_connection *connection, sdb_status status)
{
    struct http_exchange *exchange = connection->exchange;
    http_body_done *done = exchange->on_body_done;

    connection->exchange = NULL;
    exchange->connection = NULL;
    exchange->on_body_done = NULL;
    if (done)
        done(&exchange->request, status);
    else if (exchange->on_event)
        exchange->on_event(&exchange->request, HTTP_CLOSED);
}

/* Answers with an error unless a reply was started, and closes the connection. */
static void refuse(struct http_connection *connection, int status, const char *message)
{
    struct http_server *server = connection->server;
    struct http_exchange *exchange = connection->exchange;

    if (!exchange) {
        size_t size = sdb__http_write_refusal(server, connection->stream, false, status, message);

        sdb__stream_close(connection->stream);
        if (server->options.on_finish)
            server->options.on_finish(server->options.context, NULL, status, size);
        return;
    }
    if (exchange->status) {
        sdb__stream_abort(connection->stream);
    } else {
        exchange->status = status;
        exchange->written = sdb__http_write_refusal(server, connection->stream,
                                                    exchange->request.is_head, status, message);
        sdb__stream_close(connection->stream);
    }
    orphan_exchange(connection, FAIL(status == 408   ? SDB_TIMEOUT
                                     : status == 400 ? SDB_PEER
                                                     : SDB_LIMIT,
                                     "%s", message));
}

static void refuse_over_limit(struct http_connection *connection, int status, const char *what,
                              uint64_t limit, const char *unit)
{
    char message[MESSAGE_SIZE];

    (void)snprintf(message, sizeof message, "%s; the limit is %" PRIu64 " %s", what, limit, unit);
    refuse(connection, status, message);
}

/* Request bodies */

static void refuse_large_body(struct http_connection *connection)
{
    refuse_over_limit(connection, 413, "the request body is too large",
                      connection->exchange->max_body, "bytes");
}

/* The buffer grows with the bytes received, so a mere Content-Length reserves nothing. */
static bool collect_piece(struct http_exchange *exchange, const uint8_t *data, size_t size)
{
    struct http_server *server = exchange->server;
    struct buffer *body = &exchange->body;
    size_t need = body->size + size + 1;

    if (need > body->capacity) {
        uint64_t max = exchange->request.content_length;
        size_t capacity = need > 2 * body->capacity ? need : 2 * body->capacity;
        uint8_t *grown;

        if (max > exchange->max_body) max = exchange->max_body;
        if (capacity > max) capacity = (size_t)max + 1;
        if (server->body_memory + (capacity - body->capacity) > server->options.max_body_memory) {
            refuse_over_limit(exchange->connection, 503, "too many request bodies are in memory",
                              server->options.max_body_memory, "bytes");
            return false;
        }
        grown = sdb__mem_resize(server->allocator, body->data, capacity);
        if (!grown) {
            refuse(exchange->connection, 503, "out of memory for the request body");
            return false;
        }
        server->body_memory += capacity - body->capacity;
        body->data = grown;
        body->capacity = capacity;
    }
    memcpy(body->data + body->size, data, size);
    body->size += size;
    body->data[body->size] = '\0';
    exchange->request.body = (const char *)body->data;
    exchange->request.body_size = body->size;
    return true;
}

static void complete_body(struct http_connection *connection)
{
    struct http_exchange *exchange = connection->exchange;
    http_body_done *done = exchange->on_body_done;

    exchange->on_body_done = NULL;
    exchange->presence.received_ns = exchange->server->loop->now_ns;
    set_deadline(connection, NET_FOREVER);
    done(&exchange->request, SDB_OK);
}

static size_t read_body(struct http_connection *connection, const uint8_t *data, size_t size)
{
    struct http_exchange *exchange = connection->exchange;
    struct http_body *body = &connection->body;
    size_t piece_size, used = sdb__http_body_next(body, data, size, &piece_size);

    connection->body_progress += piece_size;
    if (connection->body_progress >= BODY_PROGRESS_STEP) restart_body_timeout(connection);
    if (!exchange) { /* skips the unread body of a finished request */
        if (body->state == BODY_DONE)
            set_deadline(connection, connection->server->options.idle_timeout_ns);
        return used;
    }
    exchange->body_received += piece_size;
    if (body->state == BODY_INVALID)
        refuse(connection, 400, body->error);
    else if (exchange->body_received + body->remaining > exchange->max_body)
        refuse_large_body(connection);
    else if (piece_size && exchange->on_piece)
        exchange->on_piece(&exchange->request, data, piece_size);
    else if (piece_size && !collect_piece(exchange, data, piece_size))
        return used;
    if (connection->exchange && body->state == BODY_DONE) complete_body(connection);
    return used;
}

void sdb__http_stream_body(struct http_request *request, uint64_t max_bytes, http_body_piece *piece,
                           http_body_done *done)
{
    static const char go_on[] = "HTTP/1.1 100 Continue\r\n\r\n";
    struct http_exchange *exchange = exchange_of(request);
    struct http_connection *connection = exchange->connection;

    if (!connection) {
        done(request, FAIL(SDB_IO, "the connection was lost before the request body arrived"));
        return;
    }
    exchange->on_piece = piece;
    exchange->on_body_done = done;
    exchange->max_body = max_bytes;
    if (connection->body.state == BODY_DONE) {
        complete_body(connection);
    } else if (connection->body.remaining > max_bytes) {
        refuse_large_body(connection);
    } else {
        if (exchange->expects_continue && !exchange->status)
            sdb__stream_write(connection->stream, go_on, sizeof go_on - 1);
        exchange->expects_continue = false;
        sdb__http_pause_body(request, exchange->is_body_paused);
    }
}

void sdb__http_read_body(struct http_request *request, size_t max_bytes, http_body_done *done)
{
    size_t budget = exchange_of(request)->server->options.max_body_memory;

    sdb__http_stream_body(request, min_size(max_bytes, budget - 1), NULL, done);
}

void sdb__http_pause_body(struct http_request *request, bool paused)
{
    struct http_exchange *exchange = exchange_of(request);
    struct http_connection *connection = exchange->connection;

    exchange->is_body_paused = paused;
    if (!connection || !exchange->on_body_done) return;
    if (paused) {
        set_deadline(connection, NET_FOREVER);
    } else {
        restart_body_timeout(connection);
        sdb__stream_resume(connection->stream);
    }
}

bool sdb__http_body_blocks_reuse(const struct http_exchange *exchange)
{
    const struct http_body *body = &exchange->connection->body;

    if (body->state == BODY_DONE) return false;
    /* A client that expects "100 Continue" may or may not send its body. */
    return body->state != BODY_FIXED || body->remaining > MAX_SKIPPED_BODY ||
           exchange->expects_continue;
}

/* Request heads */

static bool is_valid_host(const char *host)
{
    for (; *host; host++)
        if (!ascii_is_alnum(*host) && !strchr(".:-[]_~%!$&'()*+,;=", *host)) return false;
    return true;
}

/* Sets host, path and query. `room` has space for a copy of the target and 2 more bytes. */
static const char *split_target(struct http_request *request, size_t size, char *room)
{
    const char *target = request->target, *end = target + size, *mark;

    if (*target != '/' && !(strcmp(target, "*") == 0 && strcmp(request->method, "OPTIONS") == 0)) {
        size_t host_size;

        if (ascii_ncasecmp(target, "http://", 7) != 0 && ascii_ncasecmp(target, "https://", 8) != 0)
            return "the request target must be a path or an http URL";
        target = strchr(target, '/') + 2;
        host_size = strcspn(target, "/?");
        if (!host_size) return "the request target has no host";
        request->host = room;
        room = http_put(room, target, host_size);
        *room++ = '\0';
        target += host_size;
    }
    if (memchr(target, '#', (size_t)(end - target))) return "the request target has a fragment";
    mark = memchr(target, '?', (size_t)(end - target));
    request->query = mark ? mark + 1 : "";
    request->path_size = (size_t)((mark ? mark : end) - target);
    request->path = target;
    if (!request->path_size) {
        request->path = "/";
        request->path_size = 1;
    } else if (mark) {
        request->path = room;
        *http_put(room, target, request->path_size) = '\0';
    }
    return is_valid_host(request->host) ? NULL : "invalid host";
}

/* Returns the new exchange, and in *out_room the space for split_target. */
static struct http_exchange *new_exchange(struct http_connection *connection,
                                          const struct http_head *head, const uint8_t *data,
                                          char **out_room)
{
    struct http_server *server = connection->server;
    size_t fixed = sizeof(struct http_exchange) + head->field_count * sizeof(struct http_header);
    struct http_exchange *exchange =
        sdb__mem_alloc(server->allocator, fixed + head->size + head->target.size + 2 +
                                          (head->is_target_raw ? 5 * head->target.size + 1 : 0));
    struct http_request *request;
    char *copy;

    if (!exchange) return NULL;
    memset(exchange, 0, sizeof *exchange);
    copy = (char *)exchange + fixed;
    *out_room = http_put(copy, data, head->size);
    sdb__http_index_headers(head, copy, exchange->headers);
    copy[head->method.size] = copy[head->target.at + head->target.size] = '\0';
    exchange->server = server;
    exchange->connection = connection;
    exchange->wants_close = head->wants_close || connection->is_nested;
    exchange->expects_continue = head->expects_continue;
    request = &exchange->request;
    request->method = copy;
    request->target = copy + head->target.at;
    request->host = head->host_field < 0 ? "" : exchange->headers[head->host_field].value;
    request->headers = exchange->headers;
    request->header_count = head->field_count;
    request->content_length = head->is_chunked ? HTTP_UNKNOWN_LENGTH : head->content_length;
    request->minor_version = head->minor_version;
    request->is_head = head->method.size == 4 && memcmp(copy, "HEAD", 4) == 0;
    request->is_tls = sdb__stream_is_tls(connection->stream);
    request->peer = *sdb__stream_peer(connection->stream);
    request->start_ns = exchange->presence.received_ns = server->loop->now_ns;
    request->body = "";
    return exchange;
}

static void start_exchange(struct http_connection *connection, const struct http_head *head,
                           const uint8_t *data)
{
    struct http_server *server = connection->server;
    struct http_exchange *exchange;
    size_t target_size = head->target.size;
    const char *error;
    char *room;

    if (head->method.size == 7 && memcmp(data, "CONNECT", 7) == 0) {
        refuse(connection, 501, "CONNECT is not supported");
        return;
    }
    exchange = new_exchange(connection, head, data, &room);
    if (!exchange) {
        refuse(connection, 503, "out of memory for the request");
        return;
    }
    if (head->is_target_raw) {
        target_size = sdb__http_escape_target(exchange->request.target, room);
        exchange->request.target = room;
        room += target_size + 1;
    }
    error = split_target(&exchange->request, target_size, room);
    if (!error && head->minor_version && head->host_field < 0) error = "the Host header is missing";
    if (error) {
        sdb__mem_free(server->allocator, exchange);
        refuse(connection, 400, error);
        return;
    }
    connection->exchange = exchange;
    connection->body = sdb__http_request_body(head);
    set_deadline(connection, NET_FOREVER);
    server->stats.requests++;
    server->stats.active_requests++;
    server->options.on_request(server->options.context, &exchange->request);
}

static size_t read_head(struct http_connection *connection, const uint8_t *data, size_t size)
{
    static const char preface[] = "PRI * HTTP/2.0";
    const struct http_server *server = connection->server;
    const bool is_new = !connection->examined;
    struct http_head head;
    int result;

    if (*data == '\r' && (size == 1 || data[1] == '\n')) return sdb__http_empty_lines(data, size);
    result = sdb__http_parse_request(data, size, &server->limits, &connection->examined, &head);
    if (result == HTTP_COMPLETE) {
        start_exchange(connection, &head, data);
        return head.size;
    }
    if (result == HTTP_INCOMPLETE) {
        if (is_new) set_deadline(connection, server->options.head_timeout_ns);
    } else if (result == 505 && server->offers_http2 && !connection->is_nested &&
               size >= sizeof preface - 1 && memcmp(data, preface, sizeof preface - 1) == 0) {
        sdb__http2_start(connection);
    } else if (result == 414) {
        refuse_over_limit(connection, result, head.error, server->limits.max_target, "bytes");
    } else if (result == 431 && head.field_count < HTTP_MAX_HEADERS) {
        refuse_over_limit(connection, result, head.error, server->limits.max_head, "bytes");
    } else {
        refuse(connection, result, head.error);
    }
    return 0;
}

/* Connections */

static bool is_ready_for_input(const struct http_connection *connection)
{
    const struct http_exchange *exchange = connection->exchange;

    if (exchange) return http_exchange_reads_body(exchange);
    /* A client that sends requests but reads no replies must not fill the memory. */
    return connection->body.state != BODY_DONE || !sdb__stream_is_full(connection->stream);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct http_connection *connection = context;
    size_t used = 0, step = 1;

    connection->in_data = true;
    if (connection->exchange) connection->exchange->presence.silent_ticks = 0;
    while (step && used < size && connection->stream && sdb__stream_is_open(connection->stream)) {
        const bool has_body = connection->body.state != BODY_DONE;

        if (connection->exchange && connection->exchange->presence.has_pings && !has_body) {
            step = sdb__http_read_answers(connection, data + used, size - used);
        } else if (is_ready_for_input(connection)) {
            step = (has_body ? read_body : read_head)(connection, data + used, size - used);
        } else {
            sdb__stream_pause(connection->stream);
            break;
        }
        used += step;
    }
    connection->in_data = false;
    if (!connection->stream) sdb__http_connection_free(connection);
    return used;
}

static void on_drained(void *context)
{
    struct http_connection *connection = context;
    struct http_exchange *exchange = connection->exchange;

    sdb__stream_resume(connection->stream);
    if (!exchange || !exchange->awaits_drain) return;
    exchange->awaits_drain = false;
    if (exchange->on_event) exchange->on_event(&exchange->request, HTTP_WRITABLE);
}

static void on_hangup(void *context)
{
    struct http_exchange *exchange = ((struct http_connection *)context)->exchange;

    if (exchange) sdb__http_note_hangup(exchange);
}

static void on_eof(void *context)
{
    struct http_connection *connection = context;

    if (connection->exchange ? connection->body.state != BODY_DONE : connection->examined != 0)
        refuse(connection, 400, "the request is incomplete");
    else if (connection->exchange)
        connection->exchange->wants_close = true;
    else
        sdb__stream_close(connection->stream);
}

static void on_closed(void *context, sdb_status status)
{
    struct http_connection *connection = context;

    if (connection->exchange)
        orphan_exchange(connection,
                        status != SDB_OK ? status : FAIL(SDB_IO, "the connection was closed"));
    sdb__http_connection_free(connection);
}

static void on_deadline(void *context)
{
    struct http_connection *connection = context;
    const struct http_server *server = connection->server;

    if (!sdb__deadline_has_passed(server->loop, &connection->deadline)) return;
    if (!sdb__stream_is_open(connection->stream)) return;
    if (connection->exchange)
        refuse_over_limit(connection, 408, "the request body arrives too slowly",
                          server->options.body_timeout_ns / NET_MS, "ms for 16 KiB");
    else if (connection->examined)
        refuse_over_limit(connection, 408, "the request headers arrive too slowly",
                          server->options.head_timeout_ns / NET_MS, "ms");
    else if (sdb__stream_queued(connection->stream)) /* a reply is still being sent */
        set_deadline(connection, server->options.idle_timeout_ns);
    else
        sdb__stream_close(connection->stream);
}

void sdb__http_connection_free(struct http_connection *connection)
{
    struct http_server *server = connection->server;

    sdb__timer_stop(server->loop, &connection->deadline.timer);
    link_remove(&connection->link);
    server->nested_count -= connection->is_nested;
    sdb__mem_free(server->allocator, connection);
    server->stats.connections--;
    check_if_empty(server);
}

void sdb__http_finish(struct http_exchange *exchange)
{
    struct http_server *server = exchange->server;
    struct http_connection *connection = exchange->connection;

    if (connection) {
        connection->exchange = NULL;
        sdb__http_note_reply(exchange);
        if (exchange->wants_close || server->is_draining || sdb__http_body_blocks_reuse(exchange))
            sdb__stream_close(connection->stream);
        else if (connection->body.state == BODY_DONE)
            set_deadline(connection, server->options.idle_timeout_ns);
        else
            restart_body_timeout(connection);
        sdb__stream_resume(connection->stream);
    }
    if (server->options.on_finish)
        server->options.on_finish(server->options.context, &exchange->request, exchange->status,
                                  exchange->written);
    server->body_memory -= exchange->body.capacity;
    sdb__buffer_done(server->allocator, &exchange->body);
    sdb__buffer_done(server->allocator, &exchange->added_headers);
    sdb__mem_free(server->allocator, exchange);
    server->stats.active_requests--;
    check_if_empty(server);
}

void sdb__http_watch(struct http_request *request,
                     void (*event)(struct http_request *request, enum http_event event))
{
    exchange_of(request)->on_event = event;
}

static void on_accepted(void *context, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {.data = on_data,
                                                      .drained = on_drained,
                                                      .hangup = on_hangup,
                                                      .eof = on_eof,
                                                      .closed = on_closed};
    struct http_server *server = context;
    struct http_connection *connection = sdb__mem_zalloc(server->allocator, 1, sizeof *connection);
    size_t max = server->options.max_connections;

    if (!connection) return; /* the listener aborts a stream without a handler */
    connection->server = server;
    connection->stream = stream;
    connection->deadline.timer = (struct net_timer){.run = on_deadline, .context = connection};
    link_append(&server->connections, &connection->link);
    connection->is_nested = stream->nested != NULL;
    server->nested_count += connection->is_nested;
    server->stats.accepted += !connection->is_nested;
    server->stats.connections++;
    sdb__stream_set_handler(stream, &handler, connection);
    sdb__stream_set_send_timeout(stream, server->options.send_timeout_ns);
    set_deadline(connection, server->options.idle_timeout_ns);
    if (connection->is_nested) return;
    if (max && server->stats.connections - server->nested_count > max)
        refuse_over_limit(connection, 503, "too many connections", max, "connections");
    else if (server->offers_http2)
        sdb__tls_accept_http2(stream);
}

void sdb__http_serve_nested(struct http_server *server, struct net_stream *stream)
{
    if (!server->is_closed) on_accepted(server, stream);
    if (!stream->handler) sdb__stream_abort(stream);
}

void sdb__http_server_offer_http2(struct http_server *server) { server->offers_http2 = true; }

void sdb__http_server_adopt(struct http_server *server, struct net_stream *stream)
{
    sdb__stream_set_handler(stream, NULL, NULL);
    if (!server->is_draining) on_accepted(server, stream);
    if (!stream->handler) sdb__stream_abort(stream);
}

/* Servers */

static void on_accept_error(void *context, int error)
{
    const struct http_server *server = context;

    if (server->options.on_accept_error)
        server->options.on_accept_error(server->options.context, error);
}

static void on_empty(void *context)
{
    struct http_server *server = context;
    void (*drained)(void *context) = server->drained;

    server->drained = NULL;
    if (server->is_closed)
        sdb__mem_free(server->allocator, server);
    else if (drained)
        drained(server->drained_context);
}

static void apply_defaults(struct http_server_options *options)
{
    if (!options->max_target_bytes) options->max_target_bytes = HTTP_DEFAULT_MAX_TARGET;
    if (!options->max_head_bytes) options->max_head_bytes = HTTP_DEFAULT_MAX_HEAD;
    if (!options->max_body_memory) options->max_body_memory = (size_t)256 << 20;
    if (!options->head_timeout_ns) options->head_timeout_ns = 10 * NET_SECOND;
    if (!options->body_timeout_ns) options->body_timeout_ns = 30 * NET_SECOND;
    if (!options->idle_timeout_ns) options->idle_timeout_ns = 300 * NET_SECOND;
    if (!options->send_timeout_ns) options->send_timeout_ns = 60 * NET_SECOND;
}

sdb_status sdb__http_server_open(struct net_loop *loop, const struct http_server_options *options,
                                 struct http_server **out_server)
{
    struct net_listen_options listen = {.address = options->address,
                                        .tls = options->tls,
                                        .reuse_port = options->reuse_port,
                                        .accepted = on_accepted,
                                        .failed = on_accept_error};
    struct http_server *server;
    sdb_status status;

    if (options->max_head_bytes > MAX_CONFIGURED_HEAD ||
        options->max_target_bytes > MAX_CONFIGURED_HEAD)
        return FAIL(SDB_INVALID, "the limits for HTTP headers and URLs must be at most 1 MiB");
    listen.context = server = sdb__mem_zalloc(loop->allocator, 1, sizeof *server);
    if (!server) return SDB_NOMEM;
    server->loop = loop;
    server->allocator = loop->allocator;
    server->options = *options;
    apply_defaults(&server->options);
    server->limits.max_target = server->options.max_target_bytes;
    server->limits.max_head = server->options.max_head_bytes;
    server->common_headers_size = options->common_headers ? strlen(options->common_headers) : 0;
    server->when_empty = (struct net_task){.run = on_empty, .context = server};
    link_init(&server->connections);
    status =
        options->has_no_listener ? SDB_OK : sdb__listener_open(loop, &listen, &server->listener);
    if (status != SDB_OK) {
        sdb__mem_free(loop->allocator, server);
        return status;
    }
    if (server->listener) server->address = *sdb__listener_address(server->listener);
    *out_server = server;
    return SDB_OK;
}

const struct net_address *sdb__http_server_address(const struct http_server *server)
{
    return &server->address;
}

struct http_server_stats sdb__http_server_stats(const struct http_server *server)
{
    struct http_server_stats stats = server->stats;

    stats.connections -= server->nested_count;
    return stats;
}

static void stop_serving(struct http_server *server)
{
    struct list_link *list = &server->connections;

    sdb__listener_close(server->listener);
    server->listener = NULL;
    server->is_draining = true;
    for (struct list_link *at = list->next; at != list; at = at->next) {
        struct http_connection *connection = CONTAINER_OF(at, struct http_connection, link);
        struct net_stream *stream = connection->stream;

        if (!stream) continue;
        if (server->is_closed)
            sdb__stream_abort(stream);
        else if (connection->http2)
            sdb__http2_drain(connection);
        else if (connection->exchange || connection->examined || !sdb__stream_is_open(stream))
            continue;
        else if (sdb__stream_queued(stream) || connection->body.state != BODY_DONE)
            sdb__stream_close(stream);
        else
            sdb__stream_close_idle(stream);
    }
    check_if_empty(server);
}

void sdb__http_server_drain(struct http_server *server, void (*done)(void *context), void *context)
{
    server->drained = done;
    server->drained_context = context;
    stop_serving(server);
}

void sdb__http_server_close(struct http_server *server)
{
    if (!server) return;
    server->is_closed = true;
    server->options.on_finish = NULL;
    sdb__timer_stop(server->loop, &server->presence_timer);
    stop_serving(server);
}
