/* SPDX-License-Identifier: Apache-2.0 */
/* http_reply.c: writes the server's replies straight into the stream's output queue. */
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/http_connection.h"

enum {
    HEAD_ROOM = 256, /* for the status line and the headers that are written here */
    MAX_ERROR_BODY = 2048
};

/* What a head says. */
struct reply {
    int status;
    const char *content_type;
    bool has_framing;
    uint64_t length;
    const char *connection; /* a whole line, or NULL */
    const struct buffer *added_headers;
    bool has_date, has_resource_policy;
};

#define RESOURCE_POLICY "Cross-Origin-Resource-Policy"

static const char *date_line(struct http_server *server)
{
    if (server->date_checked_ns != server->loop->now_ns || !server->date_line[0]) {
        uint64_t seconds = sdb__loop_unix_ns(server->loop) / NET_SECOND;

        if (seconds != server->date_seconds || !server->date_line[0])
            sdb__http_format_date_line(seconds, server->date_line);
        server->date_seconds = seconds;
        server->date_checked_ns = server->loop->now_ns;
    }
    return server->date_line;
}

/* A handler's own resource policy replaces the common one, as the header has one value. */
static char *put_common_headers(const struct http_server *server, const struct reply *reply,
                                char *to)
{
    const char *all = server->options.common_headers;
    const char *line = reply->has_resource_policy && all ? strstr(all, RESOURCE_POLICY) : NULL;

    if (!line) return http_put(to, all, server->common_headers_size);
    return http_put_text(http_put(to, all, (size_t)(line - all)), strchr(line, '\n') + 1);
}

static void write_head(struct http_server *server, struct net_stream *stream,
                       const struct reply *reply)
{
    size_t type_size = reply->content_type ? strlen(reply->content_type) : 0;
    size_t added_size = reply->added_headers ? reply->added_headers->size : 0;
    char *start = (char *)sdb__stream_reserve(
        stream, HEAD_ROOM + type_size + added_size + server->common_headers_size);
    char *to = start;

    if (!start) return;
    if (reply->status == 200) {
        to = http_put_text(to, "HTTP/1.1 200 OK\r\n");
    } else {
        to = sdb__http_put_number(http_put_text(to, "HTTP/1.1 "), (uint64_t)reply->status);
        to = http_put_text(http_put_text(to, " "), sdb__http_reason(reply->status));
        to = http_put_text(to, "\r\n");
    }
    if (!reply->has_date) to = http_put(to, date_line(server), HTTP_DATE_LINE_SIZE);
    if (type_size) {
        to = http_put(http_put_text(to, "Content-Type: "), reply->content_type, type_size);
        to = http_put_text(to, "\r\n");
    }
    if (reply->has_framing) to = sdb__http_put_framing(to, reply->length);
    if (reply->connection) to = http_put_text(to, reply->connection);
    to = put_common_headers(server, reply, to);
    if (added_size) to = http_put(to, reply->added_headers->data, added_size);
    to = http_put_text(to, "\r\n");
    sdb__stream_commit(stream, (size_t)(to - start));
}

/* Errors */

static const char *error_type(const struct http_server *server)
{
    return server->options.json_errors ? "application/json" : "text/plain; charset=utf-8";
}

/* Control characters become spaces. A long message is cut between two characters. */
static size_t format_error(const struct http_server *server, const char *message,
                           char out[MAX_ERROR_BODY])
{
    const bool is_json = server->options.json_errors;
    char *to = is_json ? http_put_text(out, "{\"error\":\"") : out;

    for (; *message && to < out + MAX_ERROR_BODY - 8; message++) {
        uint8_t c = (uint8_t)*message;

        if (to >= out + MAX_ERROR_BODY - 16 && (c & 0xc0) != 0x80) break;
        if (is_json && (c == '"' || c == '\\')) *to++ = '\\';
        *to++ = (char)(c < ' ' || c == 0x7f ? ' ' : c);
    }
    return (size_t)(http_put_text(to, is_json ? "\"}\n" : "\n") - out);
}

size_t sdb__http_write_refusal(struct http_server *server, struct net_stream *stream, bool is_head,
                               int status, const char *message)
{
    char body[MAX_ERROR_BODY];
    size_t size = format_error(server, message, body);
    const struct reply reply = {.status = status,
                                .content_type = error_type(server),
                                .has_framing = true,
                                .length = size,
                                .connection = "Connection: close\r\n"};

    server->stats.refused++;
    write_head(server, stream, &reply);
    if (is_head) return 0;
    sdb__stream_write(stream, body, size);
    return size;
}

void sdb__http_reply_error(struct http_request *request, int status, const char *message)
{
    const struct http_server *server = exchange_of(request)->server;
    char body[MAX_ERROR_BODY];

    sdb__http_reply(request, status, error_type(server), body, format_error(server, message, body));
}

/* Replies */

static struct net_stream *stream_of(const struct http_exchange *exchange)
{
    if (!exchange->connection || !sdb__stream_is_open(exchange->connection->stream)) return NULL;
    return exchange->connection->stream;
}

bool sdb__http_is_closed(const struct http_request *request)
{
    return !stream_of(exchange_of(request));
}

bool sdb__http_has_hung_up(const struct http_request *request)
{
    const struct net_stream *stream = stream_of(exchange_of(request));

    return !stream || stream->has_eof || exchange_of(request)->presence.has_left;
}

struct net_loop *sdb__http_loop(const struct http_request *request)
{
    return exchange_of(request)->server->loop;
}

sdb_status sdb__http_add_header(struct http_request *request, const char *name, const char *value)
{
    struct http_exchange *exchange = exchange_of(request);
    sdb_status status;

    if (ascii_casecmp(name, "connection") == 0)
        status = FAIL(SDB_INVALID, "header Connection cannot be set; use sdb__http_close_after");
    else
        status = sdb__http_append_header(exchange->server->allocator, &exchange->added_headers,
                                         name, value);
    exchange->has_bad_header |= status != SDB_OK;
    exchange->has_date |= ascii_casecmp(name, "date") == 0;
    exchange->has_resource_policy |= ascii_casecmp(name, RESOURCE_POLICY) == 0;
    return status;
}

void sdb__http_close_after(struct http_request *request)
{
    exchange_of(request)->wants_close = true;
}

/* Replaces a reply whose head cannot be sent with a 500. The handler's body is then ignored. */
static void refuse_own_reply(struct http_exchange *exchange, struct net_stream *stream)
{
    exchange->status = 500;
    exchange->written = sdb__http_write_refusal(exchange->server, stream, exchange->request.is_head,
                                                500, "the reply has an invalid status or header");
    exchange->omits_body = true;
    sdb__stream_close(stream);
}

static void start_reply(struct http_exchange *exchange, int status, const char *content_type,
                        uint64_t length, bool is_whole)
{
    struct net_stream *stream = stream_of(exchange);
    const struct http_request *request = &exchange->request;
    const bool has_body = status != 204 && status != 304, is_old = !request->minor_version;
    struct reply reply = {status, content_type, has_body, length, NULL, &exchange->added_headers,
                          exchange->has_date, exchange->has_resource_policy};

    if (!stream) return;
    if (exchange->status) { /* a second head would corrupt the first reply */
        sdb__stream_abort(stream);
        return;
    }
    if (exchange->has_bad_header || status < 200 || status > 999 ||
        (content_type && !sdb__http_is_field_value(content_type))) {
        refuse_own_reply(exchange, stream);
        return;
    }
    exchange->status = status;
    exchange->announced = length;
    exchange->omits_body = !has_body || request->is_head;
    exchange->is_chunked = length == HTTP_UNKNOWN_LENGTH && !is_old && !stream->nested;
    if (length == HTTP_UNKNOWN_LENGTH && !exchange->is_chunked) { /* the stream's end ends it */
        reply.has_framing = false;
        exchange->wants_close |= !exchange->omits_body;
    }
    if (exchange->server->is_draining ||
        ((is_whole || !exchange->on_body_done) && sdb__http_body_blocks_reuse(exchange)))
        exchange->wants_close = true;
    if (exchange->wants_close)
        reply.connection = "Connection: close\r\n";
    else if (status == 426 && !is_old)
        reply.connection = "Connection: Upgrade\r\n";
    else if (is_old)
        reply.connection = "Connection: keep-alive\r\n";
    write_head(exchange->server, stream, &reply);
}

void sdb__http_begin(struct http_request *request, int status, const char *content_type,
                     uint64_t length)
{
    start_reply(exchange_of(request), status, content_type, length, false);
}

bool sdb__http_write(struct http_request *request, const void *data, size_t size)
{
    struct http_exchange *exchange = exchange_of(request);
    struct net_stream *stream = stream_of(exchange);

    if (!stream) return false;
    if (exchange->omits_body) return true;
    if (!exchange->status || size > exchange->announced - exchange->written) {
        sdb__stream_abort(stream); /* the client would read these bytes as another reply */
        return false;
    }
    exchange->written += size;
    if (!exchange->is_chunked)
        sdb__stream_write(stream, data, size);
    else if (size)
        sdb__http_write_chunk(stream, data, size);
    exchange->awaits_drain = sdb__stream_is_full(stream);
    return !exchange->awaits_drain && sdb__stream_is_open(stream);
}

void sdb__http_end(struct http_request *request)
{
    struct http_exchange *exchange = exchange_of(request);
    struct net_stream *stream = stream_of(exchange);

    if (stream && !exchange->omits_body) {
        if (exchange->is_chunked)
            sdb__http_write_chunk(stream, NULL, 0);
        else if (stream->nested && exchange->announced != HTTP_UNKNOWN_LENGTH &&
                 exchange->written != exchange->announced)
            sdb__stream_abort(stream);
        else if (!exchange->status || exchange->written != exchange->announced)
            exchange->wants_close = true;
    }
    sdb__http_finish(exchange);
}

void sdb__http_reply(struct http_request *request, int status, const char *content_type,
                     const void *body, size_t size)
{
    start_reply(exchange_of(request), status, content_type, size, true);
    (void)sdb__http_write(request, body, size);
    sdb__http_finish(exchange_of(request));
}

void sdb__http_abort(struct http_request *request)
{
    struct http_exchange *exchange = exchange_of(request);
    struct net_stream *stream = stream_of(exchange);

    /* An orderly close would make a reply without framing look complete. */
    if (stream && !exchange->is_chunked &&
        (stream->nested || exchange->announced == HTTP_UNKNOWN_LENGTH))
        sdb__stream_abort(stream);
    exchange->wants_close = true;
    sdb__http_finish(exchange);
}

struct net_stream *sdb__http_upgrade(struct http_request *request, const char *protocol)
{
    struct http_exchange *exchange = exchange_of(request);
    struct http_connection *connection = exchange->connection;
    struct net_stream *stream = stream_of(exchange);
    const struct reply reply = {.status = 101,
                                .connection = "Connection: Upgrade\r\n",
                                .added_headers = &exchange->added_headers,
                                .has_date = exchange->has_date};

    if (!stream || exchange->status || connection->body.state != BODY_DONE ||
        !request->minor_version || stream->nested) {
        sdb__http_reply_error(request, 400, "an upgrade needs HTTP/1.1 and no request body");
        return NULL;
    }
    if (sdb__http_add_header(request, "Upgrade", protocol) != SDB_OK || exchange->has_bad_header) {
        refuse_own_reply(exchange, stream);
        sdb__http_finish(exchange);
        return NULL;
    }
    write_head(exchange->server, stream, &reply);
    exchange->status = 101;
    exchange->connection = NULL;
    connection->exchange = NULL;
    connection->stream = NULL;
    sdb__stream_set_handler(stream, NULL, NULL);
    sdb__stream_set_input_limit(stream, NET_INPUT_LIMIT);
    sdb__stream_resume(stream);
    if (!connection->in_data) sdb__http_connection_free(connection);
    sdb__http_finish(exchange);
    return stream;
}
