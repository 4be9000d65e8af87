/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http2_server.c: moves bytes between an nghttp2 session and the nested stream of each request.
 *
 * A reply stays in its nested stream's queue until flow control lets it go, and a request's window
 * opens only while its nested stream reads. Back-pressure thus works as it does over TCP.
 * nghttp2 is not reentrant, so output is produced in a deferred task.
 */
#include <pthread.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/dynamic_library.h"
#include "engine/base/status.h"
#include "engine/net/http2.h"
#include "engine/net/http2_request.h"
#include "engine/net/http_connection.h"

#ifdef HAVE_NGHTTP2
#include <nghttp2/nghttp2.h>

enum {
    H2_MAX_STREAMS = 100,
    H2_STREAM_WINDOW = 256 << 10,
    H2_CONNECTION_WINDOW = 4 << 20,
    H2_RESET_ALLOWANCE = 1000, /* requests that a client may cancel beyond those it completes */
    H2_MAX_DISCARDED = 16 << 20, /* of a request's body, after its reply */
    H2_MAX_REPLY_FIELDS = 256
};

#define H2_SERVER_FUNCTIONS(X)                                                                     \
    X(session_callbacks_new) X(session_callbacks_del) X(session_callbacks_set_on_header_callback)  \
    X(session_callbacks_set_on_begin_headers_callback)                                             \
    X(session_callbacks_set_on_data_chunk_recv_callback)                                           \
    X(session_callbacks_set_on_frame_recv_callback)                                                \
    X(session_callbacks_set_on_frame_send_callback)                                                \
    X(session_callbacks_set_on_stream_close_callback) X(option_new) X(option_del)                  \
    X(option_set_no_auto_window_update) X(option_set_no_closed_streams) X(session_server_new2)     \
    X(session_del) X(session_mem_recv) X(session_mem_send) X(session_want_read)                    \
    X(session_want_write) X(session_get_stream_user_data) X(session_set_stream_user_data)          \
    X(session_set_local_window_size) X(session_consume_connection) X(session_consume_stream)       \
    X(session_resume_data) X(session_get_stream_remote_close) X(session_get_last_proc_stream_id)   \
    X(session_terminate_session) X(submit_settings) X(submit_response) X(submit_headers)           \
    X(submit_rst_stream) X(submit_goaway)

static struct {
#define X(name) __typeof__(nghttp2_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    H2_SERVER_FUNCTIONS(X)
#undef X
} ng;
static struct library_problem ng_problem;

struct http2_session {
    struct http_connection *connection;
    nghttp2_session *session;
    struct list_link exchanges;
    struct net_task flush;
    size_t running;  /* nested streams */
    size_t resets;   /* not yet made up for by completed requests */
    bool is_going_away;
};

/* It lives as long as its HTTP/2 stream. */
struct http2_exchange {
    struct list_link link;
    struct http2_session *owner;
    int32_t id;
    struct http2_request request;
    struct net_stream *nested; /* NULL before the head is complete, and after the reply */
    size_t unconsumed;         /* of the window */
    size_t discarded;
    bool is_chunked, has_replied, is_discarding;
};

static void load_nghttp2(void)
{
#define X(name) {"nghttp2_" #name, (void *)&ng.name, false},
    static const struct library_symbol symbols[] = {H2_SERVER_FUNCTIONS(X)};
#undef X

    sdb__library_load("libnghttp2.so.14", symbols, sizeof symbols / sizeof *symbols, &ng_problem);
}

sdb_status sdb__http2_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_nghttp2);
    return *ng_problem.text ? FAIL(SDB_INVALID, "HTTP/2 needs nghttp2: %s", ng_problem.text)
                            : SDB_OK;
}

static struct net_loop *session_loop(const struct http2_session *owner)
{
    return owner->connection->server->loop;
}

/* Takes the result of a call that queues a frame. Only a lack of memory ends the connection. */
static void after_submit(struct http2_session *owner, int result)
{
    if (result < NGHTTP2_ERR_FATAL) sdb__stream_abort(owner->connection->stream);
    sdb__loop_defer(session_loop(owner), &owner->flush);
}

static void reset_stream(const struct http2_exchange *exchange, uint32_t code)
{
    after_submit(exchange->owner, ng.submit_rst_stream(exchange->owner->session, NGHTTP2_FLAG_NONE,
                                                       exchange->id, code));
}

static void detach_nested(struct http2_exchange *exchange)
{
    struct http_connection *connection = exchange->owner->connection;

    exchange->nested->endpoint = NULL;
    exchange->nested = NULL;
    if (--exchange->owner->running) return;
    sdb__deadline_set(connection->server->loop, &connection->deadline,
                      connection->server->options.idle_timeout_ns);
}

static void abort_nested(struct http2_exchange *exchange)
{
    if (!exchange->nested) return;
    sdb__stream_abort(exchange->nested);
    detach_nested(exchange);
}

static void free_h2_exchange(struct http2_exchange *exchange)
{
    abort_nested(exchange);
    sdb__http2_request_done(&exchange->request);
    link_remove(&exchange->link);
    sdb__mem_free(session_loop(exchange->owner)->allocator, exchange);
}

/* ---- replies ------------------------------------------------------------------------------ */

static ssize_t read_reply_body(nghttp2_session *session, int32_t id, uint8_t *out, size_t room,
                               uint32_t *flags, nghttp2_data_source *source, void *owner)
{
    const struct http2_exchange *exchange = ng.session_get_stream_user_data(session, id);
    struct net_stream *nested = exchange ? exchange->nested : NULL;
    size_t size = 0;

    (void)source;
    (void)owner;
    if (!exchange || !exchange->has_replied || (nested && nested->status != SDB_OK))
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; /* resets the stream */
    if (nested && nested->wire.size) {
        size = sdb__output_peek(&nested->wire, out, room);
        sdb__stream_sent(nested, size);
    }
    if (!nested || (nested->wants_shutdown && !nested->wire.size)) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return size || *flags & NGHTTP2_DATA_FLAG_EOF ? (ssize_t)size : NGHTTP2_ERR_DEFERRED;
}

static bool is_connection_field(const char *line)
{
    static const char *const starts[] = {"connection:", "keep-alive:", "proxy-connection:",
                                         "transfer-encoding:", "upgrade:"};

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (ascii_ncasecmp(line, starts[i], strlen(starts[i])) == 0) return true;
    return false;
}

/* Splits a head that http_reply.c has written. Returns 0 if it has too many fields. */
static size_t split_reply_head(uint8_t *head, size_t size, nghttp2_nv *fields)
{
    static uint8_t status_name[] = ":status";
    uint8_t *const end = head + size - 2;
    size_t count = 1;

    fields[0] = (nghttp2_nv){status_name, head + strlen("HTTP/1.1 "), sizeof status_name - 1, 3, 0};
    for (uint8_t *line = (uint8_t *)memchr(head, '\n', size) + 1, *stop; line < end;
         line = stop + 2) {
        uint8_t *const colon = memchr(line, ':', (size_t)(end - line)), *value = colon + 1, *last;

        stop = memchr(line, '\r', (size_t)(end - line));
        if (is_connection_field((const char *)line)) continue;
        if (count == H2_MAX_REPLY_FIELDS) return 0;
        for (last = stop; last > value && ascii_is_space(last[-1]);) last--;
        while (value < last && ascii_is_space(*value)) value++;
        fields[count++] = (nghttp2_nv){line, value, (size_t)(colon - line), (size_t)(last - value),
                                       NGHTTP2_NV_FLAG_NONE};
    }
    return count;
}

/* A head is written in one piece, so it is whole in the first part of the queue. */
static void submit_reply_head(struct http2_exchange *exchange)
{
    static const nghttp2_data_provider body = {.read_callback = read_reply_body};
    struct net_stream *nested = exchange->nested;
    nghttp2_session *session = exchange->owner->session;
    nghttp2_nv fields[H2_MAX_REPLY_FIELDS];
    struct iovec part = {0};
    const uint8_t *end;
    size_t size, count;

    (void)sdb__output_gather(&nested->wire, &part, 1);
    end = memmem(part.iov_base, part.iov_len, "\r\n\r\n", 4);
    size = end ? (size_t)(end + 4 - (uint8_t *)part.iov_base) : 0;
    count = size ? split_reply_head(part.iov_base, size, fields) : 0;
    if (!count) {
        sdb__stream_abort(nested);
        return;
    }
    exchange->has_replied = *fields[0].value != '1';
    after_submit(exchange->owner,
                 !exchange->has_replied
                     ? ng.submit_headers(session, 0, exchange->id, NULL, fields, count, NULL)
                     : ng.submit_response(session, exchange->id, fields, count,
                                          nested->wants_shutdown && nested->wire.size == size
                                              ? NULL : &body));
    sdb__stream_sent(nested, size);
}

static void resume_reply(const struct http2_exchange *exchange)
{
    after_submit(exchange->owner, ng.session_resume_data(exchange->owner->session, exchange->id));
}

static void send_nested(struct net_stream *nested)
{
    struct http2_exchange *exchange = nested->endpoint;

    if (exchange->has_replied) resume_reply(exchange);
    else submit_reply_head(exchange);
}

static void close_nested(struct net_stream *nested)
{
    struct http2_exchange *exchange = nested->endpoint;

    if (!exchange) return;
    detach_nested(exchange);
    exchange->has_replied &= nested->status == SDB_OK;
    if (exchange->has_replied) resume_reply(exchange);
    else reset_stream(exchange, NGHTTP2_INTERNAL_ERROR);
}

static void discard_body(struct http2_exchange *exchange, size_t size)
{
    struct http2_session *owner = exchange->owner;

    exchange->discarded += size;
    exchange->is_discarding = exchange->discarded <= H2_MAX_DISCARDED;
    if (exchange->is_discarding)
        after_submit(owner, ng.session_consume_stream(owner->session, exchange->id, size));
    else reset_stream(exchange, NGHTTP2_NO_ERROR);
}

/* A client that neither ends nor cancels its answered requests must not run out of streams. */
static void limit_discarding(struct http2_session *owner)
{
    size_t count = 0;

    for (struct list_link *link = owner->exchanges.previous; link != &owner->exchanges;
         link = link->previous) {
        struct http2_exchange *exchange = CONTAINER_OF(link, struct http2_exchange, link);

        if (!exchange->is_discarding) continue;
        if (!owner->is_going_away && ++count <= H2_MAX_STREAMS / 2) continue;
        exchange->is_discarding = false;
        reset_stream(exchange, NGHTTP2_NO_ERROR);
    }
}

/*
 * After a complete reply, the rest of the request is not needed. RFC 9113, 8.1 allows a reset at
 * once, but curl 7.88 then drops the reply, so the body is first discarded up to a limit.
 */
static int on_frame_sent(nghttp2_session *session, const nghttp2_frame *frame, void *owner)
{
    struct http2_exchange *exchange;

    if ((frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) ||
        !(frame->hd.flags & NGHTTP2_FLAG_END_STREAM) ||
        ng.session_get_stream_remote_close(session, frame->hd.stream_id))
        return 0;
    exchange = ng.session_get_stream_user_data(session, frame->hd.stream_id);
    if (!exchange) return 0;
    abort_nested(exchange);
    discard_body(exchange, exchange->unconsumed);
    limit_discarding(owner);
    return 0;
}

/* ---- requests ----------------------------------------------------------------------------- */

static void open_window(struct net_stream *nested)
{
    struct http2_exchange *exchange = nested->endpoint;

    if (!exchange || !exchange->unconsumed || !nested->wants_input) return;
    after_submit(exchange->owner, ng.session_consume_stream(exchange->owner->session, exchange->id,
                                                            exchange->unconsumed));
    exchange->unconsumed = 0;
}

/* The HTTP server does not modify its input. */
static void feed(const struct http2_exchange *exchange, const void *data, size_t size)
{
    const union {
        const void *given;
        uint8_t *bytes;
    } input = {data};

    if (size) sdb__stream_received(exchange->nested, input.bytes, size);
}

static void start_nested(struct http2_exchange *exchange, bool has_body)
{
    static const struct nested_stream_ops ops = {open_window, send_nested, close_nested};
    struct http_connection *connection = exchange->owner->connection;
    struct text_writer head = {.allocator = connection->server->allocator};

    sdb__http2_request_write(&exchange->request, has_body, &head);
    exchange->is_chunked = has_body && !exchange->request.has_length;
    sdb__http2_request_done(&exchange->request);
    if (!head.failed) exchange->nested = sdb__stream_nest(connection->stream, &ops, exchange);
    if (exchange->nested) {
        exchange->owner->running++;
        sdb__deadline_set(connection->server->loop, &connection->deadline, NET_FOREVER);
        sdb__http_serve_nested(connection->server, exchange->nested);
        feed(exchange, head.buffer.data, head.buffer.size);
    } else {
        reset_stream(exchange, NGHTTP2_REFUSED_STREAM);
    }
    writer_done(&head);
}

static bool is_request_head(const nghttp2_frame *frame)
{
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

static int on_begin_headers(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    struct http2_session *owner = context;
    const sdb_allocator *allocator = session_loop(owner)->allocator;
    struct http2_exchange *exchange;

    if (!is_request_head(frame)) return 0;
    exchange = sdb__mem_alloc(allocator, sizeof *exchange);
    if (!exchange) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    *exchange = (struct http2_exchange){.owner = owner, .id = frame->hd.stream_id};
    sdb__http2_request_init(&exchange->request, allocator);
    link_append(&owner->exchanges, &exchange->link);
    return ng.session_set_stream_user_data(session, exchange->id, exchange);
}

/* A head over the limit gets its 431 from the parser. Compression must not make one far larger. */
static int on_field(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                    size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                    void *context)
{
    struct http2_exchange *exchange = ng.session_get_stream_user_data(session, frame->hd.stream_id);
    const struct http2_session *owner = context;

    (void)flags;
    if (!exchange || !is_request_head(frame)) return 0; /* trailers are discarded */
    if (exchange->request.size > 4 * owner->connection->server->limits.max_head)
        return NGHTTP2_ERR_CALLBACK_FAILURE;
    if (sdb__http2_request_add(&exchange->request, (sdb_slice){name, name_size},
                               (sdb_slice){value, value_size}))
        return 0;
    reset_stream(exchange, NGHTTP2_PROTOCOL_ERROR);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

static int on_request_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                           size_t size, void *owner)
{
    struct http2_exchange *exchange = ng.session_get_stream_user_data(session, id);
    char line[24];

    (void)flags;
    after_submit(owner, ng.session_consume_connection(session, size));
    if (!exchange || !size) return 0;
    if (!exchange->nested) {
        if (exchange->is_discarding) discard_body(exchange, size);
        else exchange->unconsumed += size;
        return 0;
    }
    if (exchange->is_chunked)
        feed(exchange, line, (size_t)snprintf(line, sizeof line, "%zx\r\n", size));
    feed(exchange, data, size);
    if (exchange->is_chunked) feed(exchange, "\r\n", 2);
    exchange->unconsumed += size;
    open_window(exchange->nested);
    return 0;
}

static int on_frame_received(nghttp2_session *session, const nghttp2_frame *frame, void *owner)
{
    struct http2_exchange *exchange = ng.session_get_stream_user_data(session, frame->hd.stream_id);
    const bool is_last = frame->hd.flags & NGHTTP2_FLAG_END_STREAM;

    (void)owner;
    if (!exchange || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    if (is_request_head(frame)) start_nested(exchange, !is_last);
    else if (is_last && exchange->is_chunked && exchange->nested) feed(exchange, "0\r\n\r\n", 5);
    return 0;
}

/* A client that cancels its requests at once could start work without the limit on streams. */
static int on_stream_closed(nghttp2_session *session, int32_t id, uint32_t error, void *context)
{
    struct http2_exchange *exchange = ng.session_get_stream_user_data(session, id);
    struct http2_session *owner = context;

    (void)error;
    if (!exchange) return 0;
    if (exchange->has_replied) owner->resets -= owner->resets > 0;
    else if (++owner->resets > H2_RESET_ALLOWANCE)
        after_submit(owner, ng.session_terminate_session(session, NGHTTP2_ENHANCE_YOUR_CALM));
    free_h2_exchange(exchange);
    return 0;
}

/* ---- the connection ----------------------------------------------------------------------- */

static void flush_session(void *context)
{
    struct http2_session *owner = context;
    struct net_stream *stream = owner->connection->stream;
    const uint8_t *data;
    ssize_t size = 0;

    while (sdb__stream_is_open(stream) && !sdb__stream_is_full(stream) &&
           (size = ng.session_mem_send(owner->session, &data)) > 0)
        sdb__stream_write(stream, data, (size_t)size);
    if (size < 0) sdb__stream_abort(stream);
    else if (sdb__stream_is_full(stream)) sdb__stream_pause(stream);
    else if (ng.session_want_read(owner->session) || ng.session_want_write(owner->session))
        sdb__stream_resume(stream);
    else sdb__stream_close(stream);
}

static size_t on_session_data(void *context, uint8_t *data, size_t size)
{
    struct http2_session *owner = context;

    if (ng.session_mem_recv(owner->session, data, size) < 0)
        sdb__stream_abort(owner->connection->stream);
    sdb__loop_defer(session_loop(owner), &owner->flush);
    return size;
}

static void on_session_closed(void *context, sdb_status status)
{
    struct http2_session *owner = context;
    struct net_loop *loop = session_loop(owner);

    (void)status;
    ng.session_del(owner->session);
    for (struct list_link *link; (link = link_pop(&owner->exchanges)) != NULL;)
        free_h2_exchange(CONTAINER_OF(link, struct http2_exchange, link));
    sdb__loop_undefer(loop, &owner->flush);
    sdb__http_connection_free(owner->connection);
    sdb__mem_free(loop->allocator, owner);
}

static void on_session_idle(void *context)
{
    struct http2_session *owner = context;

    if (sdb__deadline_has_passed(session_loop(owner), &owner->connection->deadline))
        after_submit(owner, ng.session_terminate_session(owner->session, NGHTTP2_NO_ERROR));
}

void sdb__http2_drain(struct http_connection *connection)
{
    struct http2_session *owner = connection->http2;

    if (owner->is_going_away || !owner->session) return;
    owner->is_going_away = true;
    limit_discarding(owner);
    after_submit(owner, ng.submit_goaway(owner->session, NGHTTP2_FLAG_NONE,
                                         ng.session_get_last_proc_stream_id(owner->session),
                                         NGHTTP2_NO_ERROR, NULL, 0));
}

static bool open_session(struct http2_session *owner)
{
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, H2_MAX_STREAMS},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, H2_STREAM_WINDOW}};
    nghttp2_session_callbacks *callbacks = NULL;
    nghttp2_option *option = NULL;
    nghttp2_session *session;

    if (ng.session_callbacks_new(&callbacks) == 0 && ng.option_new(&option) == 0) {
        ng.session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
        ng.session_callbacks_set_on_header_callback(callbacks, on_field);
        ng.session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_request_data);
        ng.session_callbacks_set_on_frame_recv_callback(callbacks, on_frame_received);
        ng.session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
        ng.session_callbacks_set_on_stream_close_callback(callbacks, on_stream_closed);
        ng.option_set_no_auto_window_update(option, 1);
        ng.option_set_no_closed_streams(option, 1);
        if (ng.session_server_new2(&session, callbacks, owner, option) == 0)
            owner->session = session;
    }
    ng.option_del(option);
    ng.session_callbacks_del(callbacks);
    return owner->session &&
           ng.submit_settings(owner->session, NGHTTP2_FLAG_NONE, settings,
                              sizeof settings / sizeof *settings) == 0 &&
           ng.session_set_local_window_size(owner->session, NGHTTP2_FLAG_NONE, 0,
                                            H2_CONNECTION_WINDOW) == 0;
}

void sdb__http2_start(struct http_connection *connection)
{
    static const struct net_stream_handler handler = {
        .data = on_session_data, .drained = flush_session, .closed = on_session_closed};
    const struct http_server *server = connection->server;
    struct http2_session *owner = sdb__mem_alloc(server->allocator, sizeof *owner);

    if (!owner) {
        sdb__stream_abort(connection->stream);
        return;
    }
    *owner = (struct http2_session){connection, .flush = {.run = flush_session, .context = owner}};
    link_init(&owner->exchanges);
    connection->http2 = owner;
    connection->deadline.timer.run = on_session_idle;
    connection->deadline.timer.context = owner;
    sdb__deadline_set(server->loop, &connection->deadline, server->options.idle_timeout_ns);
    sdb__stream_set_handler(connection->stream, &handler, owner);
    if (!open_session(owner)) sdb__stream_abort(connection->stream);
    else if (server->is_draining) sdb__http2_drain(connection);
}

#else

sdb_status sdb__http2_load(void)
{
    return FAIL(SDB_INVALID, "HTTP/2 needs nghttp2, and this build was configured without it");
}

void sdb__http2_start(struct http_connection *connection)
{
    sdb__stream_abort(connection->stream);
}

void sdb__http2_drain(struct http_connection *connection)
{
    sdb__stream_close(connection->stream);
}

#endif
