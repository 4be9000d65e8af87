/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grpc_client.c: connects nghttp2 sessions to the streams of the event loop.
 *
 * nghttp2 is not reentrant, so its callbacks only record results. Completions and output run as
 * deferred tasks, which also puts all requests of a turn into one write. An exchange that ends is
 * detached from its stream at once; callbacks for that stream then find no user data.
 */
#include "services/web/translate/grpc_client.h"

#include <pthread.h>
#include <stdio.h>

#include "engine/net/tls.h"
#include "engine/net/url.h"
#include "engine/base/dynamic_library.h"

static void report(struct grpc_client *client, struct grpc_exchange *exchange,
                   enum grpc_outcome outcome, const char *problem)
{
    exchange->outcome = outcome;
    (void)snprintf(exchange->problem, sizeof exchange->problem, "%s", problem);
    sdb__loop_defer(client->loop, &exchange->done);
}

#ifdef HAVE_NGHTTP2
#include <nghttp2/nghttp2.h>

enum { MAX_CONNECTIONS = 8, IDLE_SECONDS = 60, WINDOW = 8 << 20, LAST_STREAM_ID = 1 << 30 };

#define H2_FUNCTIONS(X)                                                                            \
    X(session_callbacks_new) X(session_callbacks_del) X(session_callbacks_set_on_header_callback)  \
    X(session_callbacks_set_on_data_chunk_recv_callback)                                           \
    X(session_callbacks_set_on_frame_recv_callback)                                                \
    X(session_callbacks_set_on_stream_close_callback) X(session_client_new) X(session_del)         \
    X(session_mem_recv) X(session_mem_send) X(session_want_read) X(session_want_write)             \
    X(session_get_stream_user_data) X(session_set_stream_user_data) X(session_get_remote_settings) \
    X(session_set_local_window_size) X(submit_settings) X(submit_request) X(submit_rst_stream)     \
    X(strerror) X(http2_strerror)

static struct {
#define X(name) __typeof__(nghttp2_##name) *name; /* NOLINT(bugprone-macro-parentheses) */
    H2_FUNCTIONS(X)
#undef X
} h2;
static struct library_problem h2_problem;

struct grpc_connection {
    struct list_link link, exchanges;
    struct grpc_client *client;
    struct net_address address;
    const struct net_tls *tls;
    char server_name[URL_HOST_MAX + 1];
    struct net_stream *stream;
    nghttp2_session *session;
    struct net_task flush;
    struct net_timer idle;
    size_t exchange_count;
    uint64_t reads;
    bool is_connected, is_draining;
};

static void load_library(void)
{
#define X(name) {"nghttp2_" #name, (void *)&h2.name, false},
    static const struct library_symbol symbols[] = {H2_FUNCTIONS(X)};
#undef X

    sdb__library_load("libnghttp2.so.14", symbols, sizeof symbols / sizeof *symbols, &h2_problem);
}

sdb_status sdb__grpc_client_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_library);
    return *h2_problem.text ? FAIL(SDB_INVALID, "gRPC needs nghttp2: %s", h2_problem.text) : SDB_OK;
}

static void detach(struct grpc_exchange *exchange, bool cancel_stream)
{
    struct grpc_connection *c = exchange->connection;

    (void)h2.session_set_stream_user_data(c->session, exchange->stream_id, NULL);
    if (cancel_stream &&
        h2.submit_rst_stream(c->session, NGHTTP2_FLAG_NONE, exchange->stream_id, NGHTTP2_CANCEL))
        c->is_draining = true;
    link_remove(&exchange->link);
    exchange->connection = NULL;
    c->exchange_count--;
    sdb__loop_defer(c->client->loop, &c->flush);
}

static void finish(struct grpc_exchange *exchange, enum grpc_outcome outcome, const char *problem)
{
    const bool is_sending = exchange->sent < exchange->request.size;

    report(exchange->connection->client, exchange, outcome, problem);
    detach(exchange, outcome == GRPC_TOO_LARGE || (outcome == GRPC_ANSWERED && is_sending));
}

static void close_connection(struct grpc_connection *c, const char *problem)
{
    for (struct list_link *link; (link = link_pop(&c->exchanges)) != NULL;) {
        struct grpc_exchange *exchange = CONTAINER_OF(link, struct grpc_exchange, link);

        finish(exchange,
               !c->is_connected ? GRPC_UNREACHABLE : exchange->sent ? GRPC_BROKEN : GRPC_REFUSED,
               problem);
    }
    if (c->stream) {
        sdb__stream_set_handler(c->stream, NULL, NULL);
        (c->is_connected ? sdb__stream_close_idle : sdb__stream_abort)(c->stream);
    }
    h2.session_del(c->session);
    sdb__loop_undefer(c->client->loop, &c->flush);
    sdb__timer_stop(c->client->loop, &c->idle);
    link_remove(&c->link);
    sdb__mem_free(c->client->allocator, c);
}

void sdb__grpc_client_done(struct grpc_client *client)
{
    for (struct list_link *link; (link = link_pop(&client->connections)) != NULL;)
        close_connection(CONTAINER_OF(link, struct grpc_connection, link), "");
}

/* Callbacks of nghttp2 */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_size, const uint8_t *value, size_t value_size, uint8_t flags,
                     void *context)
{
    struct grpc_exchange *exchange = h2.session_get_stream_user_data(session, frame->hd.stream_id);
    struct http_header *header;

    (void)flags, (void)context;
    if (!exchange) return 0;
    exchange->metadata_size += name_size + value_size;
    if (exchange->metadata_size > GRPC_MAX_METADATA || exchange->header_count == HTTP_MAX_HEADERS) {
        finish(exchange, GRPC_TOO_LARGE, "the response has over 100 headers, or 32 KiB of them");
        return 0;
    }
    header = &exchange->headers[exchange->header_count++];
    header->name = arena_join(exchange->arena, "", (sdb_slice){name, name_size});
    header->value = arena_join(exchange->arena, "", (sdb_slice){value, value_size});
    if (!(frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        exchange->first_trailer = exchange->header_count;
    if (!header->name || !header->value) finish(exchange, GRPC_TOO_LARGE, "out of memory");
    return 0;
}

static int on_chunk(nghttp2_session *session, uint8_t flags, int32_t stream_id, const uint8_t *data,
                    size_t size, void *context)
{
    struct grpc_exchange *exchange = h2.session_get_stream_user_data(session, stream_id);
    const struct grpc_connection *c = context;

    (void)flags;
    if (!exchange) return 0;
    if (exchange->response.size + size > GRPC_PREFIX_SIZE + GRPC_MAX_MESSAGE)
        finish(exchange, GRPC_TOO_LARGE, "the response is larger than 4 MiB");
    else if (sdb__buffer_append(c->client->allocator, &exchange->response, data, size) != SDB_OK)
        finish(exchange, GRPC_TOO_LARGE, "out of memory");
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *context)
{
    struct grpc_exchange *exchange = h2.session_get_stream_user_data(session, frame->hd.stream_id);
    struct grpc_connection *c = context;

    if (frame->hd.type == NGHTTP2_GOAWAY) c->is_draining = true;
    if (exchange && (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        finish(exchange, GRPC_ANSWERED, "");
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream_id, uint32_t error,
                           void *context)
{
    struct grpc_exchange *exchange = h2.session_get_stream_user_data(session, stream_id);
    char problem[80];

    (void)context;
    if (!exchange) return 0;
    (void)snprintf(problem, sizeof problem, "the stream was reset (%s)", h2.http2_strerror(error));
    finish(exchange, error == NGHTTP2_REFUSED_STREAM ? GRPC_REFUSED : GRPC_RESET, problem);
    return 0;
}

static ssize_t read_request(nghttp2_session *session, int32_t stream_id, uint8_t *to, size_t size,
                            uint32_t *flags, nghttp2_data_source *source, void *context)
{
    struct grpc_exchange *exchange = h2.session_get_stream_user_data(session, stream_id);

    (void)source, (void)context;
    if (!exchange) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (size >= exchange->request.size - exchange->sent) {
        size = exchange->request.size - exchange->sent;
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    }
    memcpy(to, (const uint8_t *)exchange->request.data + exchange->sent, size);
    exchange->sent += size;
    return (ssize_t)size;
}

/* Callbacks of the loop */

static void flush(void *context)
{
    struct grpc_connection *c = context;
    const uint8_t *data;
    ssize_t size = 0;

    while (c->is_connected && !sdb__stream_is_full(c->stream) &&
           (size = h2.session_mem_send(c->session, &data)) > 0)
        sdb__stream_write(c->stream, data, (size_t)size);
    if (size < 0)
        close_connection(c, h2.strerror((int)size));
    else if ((c->is_draining && !c->exchange_count) ||
             (!h2.session_want_read(c->session) && !h2.session_want_write(c->session)))
        close_connection(c, "the HTTP/2 session has ended; the back end may not speak gRPC");
    else if (!c->exchange_count && !c->idle.active)
        sdb__timer_start(c->client->loop, &c->idle, IDLE_SECONDS * NET_SECOND);
}

static void on_writable(void *context)
{
    struct grpc_connection *c = context;

    c->is_connected = true;
    sdb__loop_defer(c->client->loop, &c->flush);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct grpc_connection *c = context;
    const ssize_t result = h2.session_mem_recv(c->session, data, size);

    c->reads++;
    if (result < 0)
        close_connection(c, h2.strerror((int)result));
    else
        sdb__loop_defer(c->client->loop, &c->flush);
    return size;
}

static void on_end(void *context) { close_connection(context, "the connection was closed"); }

static void on_closed(void *context, sdb_status status)
{
    struct grpc_connection *c = context;

    c->stream = NULL;
    close_connection(c, status == SDB_OK ? "the connection was closed" : sdb_errmsg());
}

static sdb_status create_session(struct grpc_connection *c)
{
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0}, {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW}};
    nghttp2_session_callbacks *callbacks;
    int error;

    if (h2.session_callbacks_new(&callbacks)) return FAIL(SDB_NOMEM, "out of memory");
    h2.session_callbacks_set_on_header_callback(callbacks, on_header);
    h2.session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_chunk);
    h2.session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    h2.session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    error = h2.session_client_new(&c->session, callbacks, c);
    h2.session_callbacks_del(callbacks);
    if (!error) error = h2.submit_settings(c->session, NGHTTP2_FLAG_NONE, settings, 2);
    if (!error) error = h2.session_set_local_window_size(c->session, NGHTTP2_FLAG_NONE, 0, WINDOW);
    return error ? FAIL(SDB_NOMEM, "%s", h2.strerror(error)) : SDB_OK;
}

/* Returns NULL, with the reason in sdb_errmsg(), after a failure. */
static struct grpc_connection *open_connection(struct grpc_client *client,
                                               const struct net_connect_options *target)
{
    static const struct net_stream_handler handler = {.data = on_data, .connected = on_writable,
                                                      .drained = on_writable, .eof = on_end,
                                                      .closed = on_closed};
    struct grpc_connection *c = sdb__mem_alloc(client->allocator, sizeof *c);

    if (!c) return NULL;
    *c = (struct grpc_connection){.client = client, .address = target->address, .tls = target->tls,
                                  .flush = {.run = flush, .context = c},
                                  .idle = {.run = on_end, .context = c}};
    if (c->tls) (void)snprintf(c->server_name, sizeof c->server_name, "%s", target->server_name);
    link_init(&c->exchanges);
    link_append(&client->connections, &c->link);
    if (create_session(c) == SDB_OK &&
        sdb__stream_connect(client->loop, target, &handler, c, &c->stream) == SDB_OK &&
        (!c->tls || sdb__tls_offer_http2(c->stream) == SDB_OK))
        return c;
    close_connection(c, "");
    return NULL;
}

static struct grpc_connection *choose_connection(struct grpc_client *client,
                                                 const struct net_connect_options *target)
{
    struct grpc_connection *least_busy = NULL;
    unsigned count = 0;

    for (struct list_link *at = client->connections.next; at != &client->connections;
         at = at->next) {
        struct grpc_connection *c = CONTAINER_OF(at, struct grpc_connection, link);

        if (c->is_draining || c->tls != target->tls ||
            !address_equals(&c->address, &target->address) ||
            (c->tls && strcmp(c->server_name, target->server_name) != 0))
            continue;
        if (c->exchange_count <
            h2.session_get_remote_settings(c->session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS))
            return c;
        if (!least_busy || c->exchange_count < least_busy->exchange_count) least_busy = c;
        count++;
    }
    return count < MAX_CONNECTIONS ? open_connection(client, target) : least_busy;
}

void sdb__grpc_exchange_start(struct grpc_client *client, struct grpc_exchange *exchange,
                              struct net_connect_options target, const struct http_header *headers,
                              size_t header_count)
{
    const nghttp2_data_provider body = {.read_callback = read_request};
    nghttp2_nv *fields = arena_array(exchange->arena, header_count, sizeof *fields);
    struct grpc_connection *c = fields ? choose_connection(client, &target) : NULL;

    if (!c) {
        report(client, exchange, GRPC_UNREACHABLE, sdb_errmsg());
        return;
    }
    for (size_t i = 0; i < header_count; i++)
        fields[i] = (nghttp2_nv){(uint8_t *)headers[i].name, (uint8_t *)headers[i].value,
                                 strlen(headers[i].name), strlen(headers[i].value), 0};
    exchange->stream_id =
        h2.submit_request(c->session, NULL, fields, header_count, &body, exchange);
    c->is_draining = exchange->stream_id < 0 || exchange->stream_id > LAST_STREAM_ID;
    sdb__loop_defer(client->loop, &c->flush);
    if (exchange->stream_id < 0) {
        report(client, exchange, GRPC_REFUSED, h2.strerror(exchange->stream_id));
        return;
    }
    exchange->connection = c;
    exchange->reads_before = c->reads;
    exchange->was_reused = c->reads != 0;
    link_append(&c->exchanges, &exchange->link);
    c->exchange_count++;
    sdb__timer_stop(client->loop, &c->idle);
}

static void cancel(struct grpc_exchange *exchange, bool has_timed_out)
{
    if (has_timed_out && exchange->connection->reads == exchange->reads_before)
        exchange->connection->is_draining = true;
    detach(exchange, true);
}

#else

#define NOT_BUILT "gRPC needs nghttp2, and sdb was built without it"

sdb_status sdb__grpc_client_load(void) { return FAIL(SDB_INVALID, NOT_BUILT); }

void sdb__grpc_client_done(struct grpc_client *client) { (void)client; }

void sdb__grpc_exchange_start(struct grpc_client *client, struct grpc_exchange *exchange,
                              struct net_connect_options target, const struct http_header *headers,
                              size_t header_count)
{
    (void)target, (void)headers, (void)header_count;
    report(client, exchange, GRPC_UNREACHABLE, NOT_BUILT);
}

static void cancel(struct grpc_exchange *exchange, bool has_timed_out)
{
    (void)exchange, (void)has_timed_out;
}

#endif

void sdb__grpc_exchange_reset(struct grpc_client *client, struct grpc_exchange *exchange,
                              bool has_timed_out)
{
    if (exchange->connection) cancel(exchange, has_timed_out);
    sdb__loop_undefer(client->loop, &exchange->done);
    sdb__buffer_done(client->allocator, &exchange->response);
    *exchange = (struct grpc_exchange){.arena = exchange->arena, .request = exchange->request,
                                       .done = exchange->done};
}
