/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_socket.c: accepts WebSocket clients, authenticates them, and reads their messages.
 *
 * Stored SQL belongs to the connection and may be closed while a request still waits. A request
 * therefore gets a copy of its texts when it arrives, and the leader never stores them.
 */
#include "services/protocols/hrana/hrana_socket.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/settings.h"
#include "services/protocols/hrana/hrana_encode.h"

#define HELLO_TIMEOUT_NS (10 * NET_SECOND)
#define STALLED_READER_NS (60 * NET_SECOND)

enum {
    HELLO_BYTES_MAX = 8192,
    /* Beyond either of these, the socket is not read until requests have been answered. */
    QUEUED_REQUESTS_MAX = 8192,
    QUEUED_BYTES_MAX = 64 << 20,
    UNSENT_RESULTS_MAX = 32 /* in units of max_result, or of 1 MiB if that is more */
};

/* ---- output ------------------------------------------------------------------------------- */

static struct text_writer socket_writer(const struct hrana_socket *socket)
{
    return (struct text_writer){.allocator = socket->service->server->allocator};
}

static void send_and_free(struct hrana_socket *socket, struct text_writer *text)
{
    if (text->failed) sdb__hrana_socket_close(socket, WS_INTERNAL_ERROR, "out of memory");
    if (!socket->is_closing)
        (void)sdb__ws_send(socket->ws, WS_TEXT, text->buffer.data, text->buffer.size);
    writer_done(text);
}

void sdb__hrana_respond(struct hrana_socket *socket, const struct hrana_message *request,
                        struct text_writer *members)
{
    sdb__write_format(members, ",\"request_id\":%d}", request->request_id);
    send_and_free(socket, members);
}

void sdb__hrana_respond_ok(struct hrana_socket *socket, const struct hrana_message *request)
{
    struct text_writer out = socket_writer(socket);

    sdb__write_format(&out, "{\"type\":\"response_ok\",\"response\":{\"type\":\"%s\"}",
                      sdb__hrana_type_name(request->type));
    sdb__hrana_respond(socket, request, &out);
}

void sdb__hrana_respond_error(struct hrana_socket *socket, const struct hrana_message *request,
                              const char *code, const char *message)
{
    struct text_writer out = socket_writer(socket);

    write_text(&out, "{\"type\":\"response_error\",\"error\":");
    sdb__hrana_write_error(&out, code, message);
    sdb__hrana_respond(socket, request, &out);
}

/* ---- reading a message, on any thread ----------------------------------------------------- */

void sdb__hrana_message_free(struct hrana_message *message)
{
    writer_done(&message->body);
    sdb__mem_free(message->body.allocator, message);
}

static bool is_about_stored_sql(const struct hrana_message *message)
{
    return message->type == HRANA_STORE_SQL || message->type == HRANA_CLOSE_SQL;
}

static sdb_status read_request_ids(struct hrana_message *message, struct json request)
{
    if (message->type == HRANA_CLOSE) return FAIL(SDB_INVALID, "\"close\" exists only over HTTP");
    if (message->type >= HRANA_OPEN_CURSOR)
        TRY(sdb__hrana_decode_id(request, "cursor_id", &message->cursor_id));
    if (message->type == HRANA_FETCH_CURSOR) {
        const struct json_field count = sdb__hrana_field(request, "max_count");

        TRY(sdb__field_require(&count));
        TRY(sdb__field_number(&count, 0, UINT32_MAX, &message->max_count));
    }
    if (message->type > HRANA_OPEN_CURSOR) return SDB_OK;
    return sdb__hrana_decode_id(request, "stream_id", &message->stream_id);
}

static sdb_status read_socket_request(struct hrana_socket *socket, struct json json,
                                      struct hrana_body *scratch)
{
    struct hrana_message *message = socket->incoming;
    struct hrana_request request = {0};
    sdb_status status = SDB_OK;

    TRY(sdb__hrana_decode_type(json, &message->type));
    if (is_about_stored_sql(message)) {
        TRY(sdb__hrana_decode_request(scratch, json, &request));
        if (message->type == HRANA_CLOSE_SQL)
            sdb__hrana_stored_remove(&socket->stored, request.steps->sql_id);
        else
            TRY(sdb__hrana_stored_add(&socket->stored, request.steps->sql_id, request.steps->sql));
        return SDB_OK;
    }
    TRY(read_request_ids(message, json));
    /* The call reports a mistake in a statement, so that only its stream fails. */
    if (socket->stored.count) status = sdb__hrana_decode_request(scratch, json, &request);
    if (status == SDB_NOMEM) return status;
    if (status != SDB_OK) request.step_count = 0;
    write_text(&message->body, "{\"stored\":");
    sdb__hrana_stored_write(&socket->stored, &request, &message->body);
    write_text(&message->body, ",\"request\":");
    sdb__write_bytes(&message->body, json.from, json_size(json));
    write_text(&message->body, "}");
    return SDB_OK;
}

static sdb_status read_socket_message(struct hrana_socket *socket, struct hrana_body *scratch)
{
    struct hrana_message *message = socket->incoming;
    struct json json = {NULL, NULL};

    if (socket->input.failed) return SDB_NOMEM;
    TRY(sdb__fields_parse(socket->input.buffer.data, socket->input.buffer.size, &json));
    if (sdb__hrana_has_type(json, "request")) {
        if (socket->credential.role == SDB_ROLE_NONE)
            return FAIL(SDB_INVALID, "the first message must be a hello");
        TRY(sdb__hrana_decode_id(json, "request_id", &message->request_id));
        TRY(read_socket_request(socket, json_member(json, "request"), scratch));
    } else if (sdb__hrana_has_type(json, "hello")) {
        const struct json_field jwt = sdb__hrana_field(json, "jwt");
        const char *token = "";

        message->is_hello = true;
        TRY(sdb__field_text(&jwt, &scratch->arena, &token));
        write_text(&message->body, token);
    } else {
        return FAIL(SDB_INVALID, "the \"type\" of a message must be hello or request");
    }
    return message->body.failed ? SDB_NOMEM : SDB_OK;
}

static void read_incoming(void *context)
{
    struct hrana_socket *socket = context;
    struct hrana_body scratch = {.arena.allocator = socket->input.allocator};
    const sdb_status status = socket->status = read_socket_message(socket, &scratch);

    if (status != SDB_OK)
        (void)snprintf(socket->error, sizeof socket->error, "%s", sdb__hrana_error_message(status));
    sdb__arena_done(&scratch.arena);
    writer_done(&socket->input);
}

/* ---- acting on a message ------------------------------------------------------------------ */

static void answer_hello(struct hrana_socket *socket, const struct buffer *token, sdb_status status)
{
    sdb_server *server = socket->service->server;
    struct text_writer out = socket_writer(socket);

    if (status == SDB_OK) {
        sdb__timer_stop(server->loop, &socket->timer);
        sdb__ws_raise_max_message(socket->ws, sdb__setting_number(server, "max_body"));
        write_text(&out, "{\"type\":\"hello_ok\"}");
        send_and_free(socket, &out);
        return;
    }
    write_text(&out, "{\"type\":\"hello_error\",\"error\":");
    if (!token->size)
        sdb__hrana_write_error(&out, "AUTH_JWT_MISSING", "the server needs a token; set authToken");
    else /* the details of another error may name files */
        sdb__hrana_write_error(&out, "AUTH_JWT_INVALID",
                               status == SDB_DENIED ? sdb_errmsg() : "cannot check the token");
    write_text(&out, "}");
    send_and_free(socket, &out);
    sdb__hrana_socket_close(socket, WS_POLICY_VIOLATION, "the token was refused");
}

/* Returns true if a stream has taken the message. */
static bool act_on_message(struct hrana_socket *socket, struct hrana_message *message)
{
    sdb_status status = socket->status;

    if (status == SDB_LIMIT) {
        sdb__hrana_respond_error(socket, message, "SQL_STORE_TOO_MANY", socket->error);
    } else if (status != SDB_OK) {
        sdb__hrana_socket_close(socket, WS_PROTOCOL_ERROR, socket->error);
    } else if (is_about_stored_sql(message)) {
        sdb__hrana_respond_ok(socket, message);
    } else {
        status = sdb__hrana_streams_submit(socket, message);
        if (status == SDB_OK) return true;
        sdb__hrana_socket_close(socket, WS_PROTOCOL_ERROR, sdb__hrana_error_message(status));
    }
    return false;
}

static void end_incoming(struct hrana_socket *socket, bool is_taken)
{
    if (!is_taken) sdb__hrana_message_free(socket->incoming);
    socket->incoming = NULL;
    sdb__hrana_socket_settle(socket);
}

static void after_token_check(void *context, sdb_status status)
{
    struct hrana_socket *socket = context;

    if (status == SDB_BUSY)
        sdb__hrana_socket_close(socket, WS_INTERNAL_ERROR, "cannot check the token; try again");
    if (!socket->is_closing) answer_hello(socket, &socket->incoming->body.buffer, status);
    end_incoming(socket, false);
}

static void after_reading(void *context)
{
    struct hrana_socket *socket = context;
    const struct buffer *token = &socket->incoming->body.buffer;
    sdb_status status;

    if (socket->is_closing || !socket->incoming->is_hello || socket->status != SDB_OK) {
        end_incoming(socket, !socket->is_closing && act_on_message(socket, socket->incoming));
        return;
    }
    status = sdb__auth_check(socket->service->server, (sdb_slice){token->data, token->size},
                             &socket->peer, &socket->credential, &socket->token_check);
    if (status == AUTH_PENDING) sdb__ws_pause(socket->ws, true);
    else after_token_check(socket, status);
}

static void on_socket_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct hrana_socket *socket = context;
    sdb_server *server = socket->service->server;

    assert(!socket->incoming);
    if (type != WS_TEXT) {
        sdb__hrana_socket_close(socket, WS_UNSUPPORTED_DATA, "messages must be JSON text");
        return;
    }
    socket->incoming = sdb__mem_zalloc(server->allocator, 1, sizeof *socket->incoming);
    if (!socket->incoming) {
        sdb__hrana_socket_close(socket, WS_INTERNAL_ERROR, "out of memory");
        return;
    }
    socket->incoming->body = socket_writer(socket);
    sdb__write_bytes(&socket->input, data, size);
    /* Copying stored SQL is much cheaper than decoding. */
    if (size + socket->stored.bytes / 16 > HRANA_INLINE_BYTES) {
        sdb__ws_pause(socket->ws, true);
        sdb__job_continue(server, &socket->job);
        return;
    }
    read_incoming(socket);
    after_reading(socket);
}

/* ---- the connection ----------------------------------------------------------------------- */

void sdb__hrana_socket_close(struct hrana_socket *socket, int code, const char *reason)
{
    if (socket->is_closing) return;
    socket->is_closing = true;
    sdb__timer_stop(socket->service->server->loop, &socket->timer);
    if (socket->ws) sdb__ws_close(socket->ws, code, reason);
    sdb__hrana_streams_abandon(socket);
}

void sdb__hrana_socket_settle(struct hrana_socket *socket)
{
    sdb_server *server = socket->service->server;

    if (server->is_draining && !socket->queued_count && !socket->incoming)
        sdb__hrana_socket_close(socket, WS_GOING_AWAY, "the server is shutting down");
    if (!socket->is_closing) {
        const bool is_full = sdb__ws_is_full(socket->ws);

        if (is_full && !socket->timer.active)
            sdb__timer_start(server->loop, &socket->timer, STALLED_READER_NS);
        sdb__ws_pause(socket->ws, is_full || socket->incoming ||
                                      socket->queued_count >= QUEUED_REQUESTS_MAX ||
                                      socket->queued_bytes >= QUEUED_BYTES_MAX);
    }
    if (socket->ws || socket->incoming || socket->stream_count) return;
    link_remove(&socket->link);
    metric_add(&socket->service->socket_count, -1);
    sdb__hrana_stored_clear(&socket->stored);
    sdb__mem_free(server->allocator, socket);
    sdb__server_release(server);
}

static void on_socket_drained(void *context)
{
    struct hrana_socket *socket = context;

    if (socket->credential.role != SDB_ROLE_NONE)
        sdb__timer_stop(socket->service->server->loop, &socket->timer);
    sdb__hrana_streams_resume(socket);
    sdb__hrana_socket_settle(socket);
}

static void on_socket_closed(void *context, int code, const char *reason)
{
    struct hrana_socket *socket = context;

    socket->ws = NULL;
    sdb__hrana_socket_close(socket, code, reason);
    sdb__hrana_streams_resume(socket);
    sdb__hrana_socket_settle(socket);
}

static void on_socket_timeout(void *socket)
{
    sdb__hrana_socket_close(socket, WS_POLICY_VIOLATION,
                            "the client has not sent its hello, or has not read its responses");
}

/* Each version extends the one before it, so all are served alike. */
static const char *choose_subprotocol(const struct http_request *http)
{
    static const char *const versions[] = {"hrana3", "hrana2", "hrana1"};

    for (size_t v = 0; v < sizeof versions / sizeof *versions; v++)
        for (size_t i = 0; i < http->header_count; i++)
            if (strcmp(http->headers[i].name, "sec-websocket-protocol") == 0 &&
                sdb__http_has_token(http->headers[i].value, versions[v]))
                return versions[v];
    return NULL;
}

static void accept_socket(struct api_request *request, struct hrana_socket *socket)
{
    static const struct ws_handler handler = {
        .message = on_socket_message, .drained = on_socket_drained, .closed = on_socket_closed};
    struct hrana_service *service = request->state;
    sdb_server *server = request->server;
    const size_t max_result = sdb__setting_number(server, "max_result");
    const struct ws_options options = {
        .max_message_bytes = HELLO_BYTES_MAX,
        .max_queue_bytes = UNSENT_RESULTS_MAX * (max_result > 1 << 20 ? max_result : 1 << 20),
        .heartbeat_ns = sdb__setting_number(server, "ws.heartbeat") * NET_MS,
        .no_deflate = true, /* large results would be compressed on the loop */
        .protocol = choose_subprotocol(request->http)};

    *socket = (struct hrana_socket){
        .service = service,
        .peer = request->http->peer,
        .timer = {.run = on_socket_timeout, .context = socket},
        .max_cursor_bytes = options.max_queue_bytes,
        .input.allocator = server->allocator,
        .stored.service = service,
        .job = {.run = read_incoming, .done = after_reading, .context = socket},
        .token_check = {.done = after_token_check, .context = socket}};
    if (sdb__ws_accept(request->http, &options, &handler, socket, &socket->ws) != SDB_OK) {
        sdb__mem_free(server->allocator, socket);
        return;
    }
    link_init(&socket->streams);
    link_append(&service->sockets, &socket->link);
    metric_add(&service->socket_count, 1);
    sdb__timer_start(server->loop, &socket->timer, HELLO_TIMEOUT_NS);
    sdb__server_hold(server);
}

void sdb__hrana_handle_socket(struct api_request *request)
{
    const struct hrana_service *service = request->state;
    const sdb_server *server = request->server;

    if (!choose_subprotocol(request->http)) {
        sdb__api_error(request, 400, SDB_INVALID, "this route needs a WebSocket client with the "
                       "subprotocol hrana3, hrana2 or hrana1; Protobuf is not supported");
    } else if (server->is_draining) {
        sdb__api_error(request, 503, SDB_BUSY, "the server is shutting down");
    } else if ((size_t)service->socket_count.value >= server->max_connections) {
        sdb__api_error(request, 503, SDB_LIMIT, "too many WebSocket clients (max_connections)");
    } else {
        struct hrana_socket *socket = sdb__mem_alloc(server->allocator, sizeof *socket);

        if (socket) accept_socket(request, socket);
        else sdb__api_fail(request, SDB_NOMEM);
    }
}
