/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana_socket_stream.c: the streams of a WebSocket. Each runs its requests in order, as calls.
 *
 * After a call has failed, the stream refuses everything until it is closed. Otherwise the
 * statements that a client has pipelined would run outside their lost transaction.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "services/protocols/hrana/hrana_encode.h"
#include "services/protocols/hrana/hrana_socket.h"

enum { SOCKET_STREAMS_MAX = 2048 };

struct hrana_stream {
    struct list_link link;
    struct hrana_socket *socket;
    /* These four follow the requests as they arrive, not as they run. */
    int32_t id, cursor_id;
    bool has_cursor, is_closing;

    struct list_link queue;
    struct hrana_call call;
    bool has_called; /* for the first request in the queue */
    bool has_failed; /* and a request has been told why */
    size_t fetched;  /* bytes of the cursor entries in the call's output */
    size_t held;     /* its share of the socket's `cursor_bytes` */
};

static void dequeue_message(struct hrana_stream *stream)
{
    struct hrana_message *message =
        CONTAINER_OF(link_pop(&stream->queue), struct hrana_message, link);

    stream->socket->queued_count--;
    stream->socket->queued_bytes -= message->body.buffer.size;
    stream->has_called = false;
    sdb__hrana_message_free(message);
}

static void free_hrana_stream(struct hrana_stream *stream)
{
    while (!link_is_alone(&stream->queue)) dequeue_message(stream);
    link_remove(&stream->link);
    stream->socket->stream_count--;
    stream->socket->cursor_bytes -= stream->held;
    writer_done(&stream->call.out);
    sdb__mem_free(stream->call.out.allocator, stream);
}

/* ---- running requests --------------------------------------------------------------------- */

static bool is_close_request(const struct hrana_message *message)
{
    return message->type == HRANA_CLOSE_STREAM || message->type == HRANA_CLOSE_CURSOR;
}

static bool needs_call(const struct hrana_stream *stream, const struct hrana_message *message)
{
    const struct hrana_call *call = &stream->call;

    if (stream->has_called || call->status != SDB_OK) return false;
    if (message->type == HRANA_FETCH_CURSOR)
        return call->has_more && stream->fetched == call->out.buffer.size;
    if (is_close_request(message)) return call->baton.has_session;
    return message->type != HRANA_OPEN_STREAM;
}

static void start_stream_call(struct hrana_stream *stream, const struct hrana_message *message)
{
    struct hrana_call *call = &stream->call;
    const struct hrana_socket *socket = stream->socket;
    const bool is_fetch = message->type == HRANA_FETCH_CURSOR;

    stream->has_called = true;
    stream->fetched = 0;
    /* After another hello, a transaction continues with the token that began it. */
    if (!call->baton.has_session) call->credential = socket->credential;
    if (!is_fetch && !is_close_request(message) &&
        sdb__auth_throttle(socket->service->server, call->credential)) {
        call->status = SDB_BUSY;
        (void)snprintf(call->message, sizeof call->message, "too many requests (max_request_rate)");
        sdb__hrana_call_abandon(call);
        return;
    }
    sdb__hrana_call_start(call, is_fetch ? HRANA_CALL_FETCH : HRANA_CALL_SINGLE,
                          (sdb_slice){message->body.buffer.data, message->body.buffer.size});
}

static void respond_with_entries(struct hrana_stream *stream, const struct hrana_message *message)
{
    const struct buffer *lines = &stream->call.out.buffer;
    struct text_writer out = {.allocator = stream->call.out.allocator};

    write_text(&out, "{\"type\":\"response_ok\",\"response\":{\"type\":\"fetch_cursor\","
                     "\"entries\":[");
    for (uint64_t i = 0; i < message->max_count && stream->fetched < lines->size; i++) {
        const uint8_t *line = lines->data + stream->fetched;
        const uint8_t *end = memchr(line, '\n', lines->size - stream->fetched);
        const size_t size = end ? (size_t)(end - line) + 1 : lines->size - stream->fetched;

        if (i) write_text(&out, ",");
        sdb__write_bytes(&out, line, size);
        stream->fetched += size;
    }
    write_text(&out, "],\"done\":");
    write_text(&out, stream->call.has_more || stream->fetched < lines->size ? "false}" : "true}");
    sdb__hrana_respond(stream->socket, message, &out);
}

static void respond_on_stream(struct hrana_stream *stream, const struct hrana_message *message)
{
    struct hrana_socket *socket = stream->socket;
    struct hrana_call *call = &stream->call;

    if (is_close_request(message)) {
        writer_done(&call->out);
        sdb__hrana_respond_ok(socket, message);
    } else if (call->status != SDB_OK) {
        /* A fetch belongs to the batch whose outcome is in question. */
        const bool is_later = stream->has_failed && message->type != HRANA_FETCH_CURSOR;

        stream->has_failed = true;
        sdb__hrana_respond_error(
            socket, message, sdb__hrana_call_error_code(is_later ? SDB_NOTFOUND : call->status),
            is_later ? "this request has not run: an earlier one ended the stream" : call->message);
    } else if (message->type == HRANA_FETCH_CURSOR) {
        respond_with_entries(stream, message);
    } else if (message->type == HRANA_OPEN_STREAM || message->type == HRANA_OPEN_CURSOR) {
        sdb__hrana_respond_ok(socket, message);
    } else {
        sdb__hrana_respond(socket, message, &call->out);
    }
}

/* Entries stay here after their session has ended, so the leader's limits do not cover them. */
static void limit_held_entries(struct hrana_stream *stream)
{
    struct hrana_socket *socket = stream->socket;

    socket->cursor_bytes -= stream->held;
    stream->held = stream->call.out.buffer.size;
    socket->cursor_bytes += stream->held;
    if (socket->cursor_bytes > socket->max_cursor_bytes)
        sdb__hrana_socket_close(socket, WS_POLICY_VIOLATION,
                                "open cursors hold too much data; fetch and close them");
}

/* It may free the stream. */
static void advance_stream(struct hrana_stream *stream)
{
    const struct hrana_socket *socket = stream->socket;

    while (!stream->call.is_active && !socket->is_closing && !link_is_alone(&stream->queue)) {
        const struct hrana_message *message =
            CONTAINER_OF(stream->queue.next, struct hrana_message, link);

        if (!needs_call(stream, message)) {
            respond_on_stream(stream, message);
            dequeue_message(stream);
            limit_held_entries(stream);
        } else if (sdb__ws_is_full(socket->ws)) {
            return;
        } else {
            start_stream_call(stream, message);
        }
    }
    if (!stream->call.is_active && (socket->is_closing || stream->is_closing))
        free_hrana_stream(stream);
}

static void after_stream_call(void *context)
{
    struct hrana_stream *stream = context;
    struct hrana_socket *socket = stream->socket;

    advance_stream(stream);
    sdb__hrana_socket_settle(socket);
}

void sdb__hrana_streams_resume(struct hrana_socket *socket)
{
    for (struct list_link *at = socket->streams.next, *next; at != &socket->streams; at = next) {
        next = at->next;
        advance_stream(CONTAINER_OF(at, struct hrana_stream, link));
    }
}

void sdb__hrana_streams_abandon(struct hrana_socket *socket)
{
    HRANA_EACH(hrana_stream, stream, &socket->streams) sdb__hrana_call_abandon(&stream->call);
}

/* ---- arriving requests -------------------------------------------------------------------- */

static struct hrana_stream *stream_with_id(struct hrana_socket *socket, int32_t id)
{
    HRANA_EACH(hrana_stream, stream, &socket->streams)
        if (stream->id == id && !stream->is_closing) return stream;
    return NULL;
}

static struct hrana_stream *stream_with_cursor(struct hrana_socket *socket, int32_t id)
{
    HRANA_EACH(hrana_stream, stream, &socket->streams)
        if (stream->has_cursor && stream->cursor_id == id) return stream;
    return NULL;
}

static sdb_status open_hrana_stream(struct hrana_socket *socket, int32_t id)
{
    struct hrana_stream *stream;

    if (stream_with_id(socket, id)) return FAIL(SDB_INVALID, "stream_id %d is in use", id);
    if (socket->stream_count == SOCKET_STREAMS_MAX)
        return FAIL(SDB_LIMIT, "a connection may have at most %d streams", SOCKET_STREAMS_MAX);
    stream = sdb__mem_zalloc(socket->service->server->allocator, 1, sizeof *stream);
    if (!stream) return SDB_NOMEM;
    stream->socket = socket;
    stream->id = id;
    link_init(&stream->queue);
    sdb__hrana_call_init(&stream->call, socket->service, after_stream_call, stream);
    stream->call.peer = socket->peer;
    link_append(&socket->streams, &stream->link);
    socket->stream_count++;
    return SDB_OK;
}

/* A client also closes what has failed to open. */
static void respond_without_stream(struct hrana_socket *socket, struct hrana_message *message,
                                   sdb_status opening)
{
    if (opening != SDB_OK)
        sdb__hrana_respond_error(socket, message, "SQLITE_BUSY", sdb__hrana_error_message(opening));
    else if (is_close_request(message))
        sdb__hrana_respond_ok(socket, message);
    else
        sdb__hrana_respond_error(socket, message, "STREAM_CLOSED", "no such stream or cursor");
    sdb__hrana_message_free(message);
}

sdb_status sdb__hrana_streams_submit(struct hrana_socket *socket, struct hrana_message *message)
{
    const enum hrana_type type = message->type;
    const sdb_status opening =
        type == HRANA_OPEN_STREAM ? open_hrana_stream(socket, message->stream_id) : SDB_OK;
    struct hrana_stream *stream = type > HRANA_OPEN_CURSOR
                                      ? stream_with_cursor(socket, message->cursor_id)
                                      : stream_with_id(socket, message->stream_id);

    if (opening == SDB_INVALID) return opening;
    if (!stream) {
        respond_without_stream(socket, message, opening);
        return SDB_OK;
    }
    if (stream->has_cursor && type != HRANA_FETCH_CURSOR && !is_close_request(message))
        return FAIL(SDB_INVALID, "stream %d has an open cursor", stream->id);
    if (type == HRANA_OPEN_CURSOR && stream_with_cursor(socket, message->cursor_id))
        return FAIL(SDB_INVALID, "cursor_id %d is in use", message->cursor_id);
    stream->has_cursor = type == HRANA_OPEN_CURSOR || type == HRANA_FETCH_CURSOR;
    stream->cursor_id = message->cursor_id;
    stream->is_closing = type == HRANA_CLOSE_STREAM;
    link_append(&stream->queue, &message->link);
    socket->queued_count++;
    socket->queued_bytes += message->body.buffer.size;
    advance_stream(stream);
    return SDB_OK;
}
