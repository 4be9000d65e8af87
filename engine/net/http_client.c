/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_client.c: the asynchronous HTTP client.
 *
 * Connections are resources of an sdb_pool. The loop must not block, so calls wait in a list here
 * and take from the pool only when it has a free slot. Idle connections expire by the loop's
 * timers, not the pool's clock, which keeps a simulation deterministic.
 *
 * Calls and connections are freed by deferred tasks. A callback may therefore cancel its call or
 * free the client; the code that called it checks `has_ended` before it continues.
 */
#include "engine/net/http_client.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/net/http_parser.h"
#include "engine/net/http_writer.h"
#include "engine/net/tls.h"

enum { DEFAULT_CONNECTIONS = 8, MAX_RESPONSE_HEAD = 64 * 1024, MAX_INTERIM_RESPONSES = 32 };

#define DEFAULT_TIMEOUT_NS (60 * NET_SECOND)
#define CONTINUE_TIMEOUT_NS NET_SECOND

struct client_connection {
    struct http_client *client;
    struct net_loop *loop;
    struct net_stream *stream; /* NULL once it is closed or handed over */
    struct http_call *call;    /* NULL while it is idle */
    size_t address_index;
    bool was_used;
    struct net_timer idle, fallback;
    struct net_task cleanup;
};

enum request_state { REQUEST_UNSENT, REQUEST_AWAITS_CONTINUE, REQUEST_STREAMING, REQUEST_SENT };

struct http_call {
    struct http_client *client;
    struct net_loop *loop;
    struct client_connection *connection;
    struct list_link link;
    const struct http_call_handler *handler;
    void *context;
    struct net_deadline deadline;
    uint64_t timeout_ns;
    struct net_task cleanup;
    bool has_ended, is_paused;

    enum request_state state;
    struct buffer head;
    struct net_blob *body;
    uint64_t body_size, body_written;
    bool streams_body, expects_continue, is_head, may_retry, forbids_reuse;
    bool is_repeated;
    size_t failed_addresses;

    bool has_input;
    size_t examined, interim_count;
    struct http_header *response_headers; /* NULL until the final head; owns its text */
    struct http_response response;
    struct http_body response_body;
};

/* Ending a call */

static void drop_stream(struct client_connection *connection)
{
    struct net_stream *stream = connection->stream;

    if (!stream) return;
    connection->stream = NULL;
    sdb__stream_set_handler(stream, NULL, NULL);
    if (sdb__stream_queued(stream))
        sdb__stream_abort(stream);
    else
        sdb__stream_close_idle(stream);
}

static void return_connection(struct http_call *call, bool is_reusable)
{
    struct client_connection *connection = call->connection;
    struct http_client *client = call->client;

    if (!connection) return;
    call->connection = NULL;
    connection->call = NULL;
    connection->was_used = true;
    if (is_reusable) {
        sdb__stream_resume(connection->stream);
        sdb__timer_start(client->loop, &connection->idle, client->idle_timeout_ns);
    }
    sdb_pool_give(client->pool, connection, !is_reusable);
    client->free_slots++;
    if (!link_is_alone(&client->waiting)) sdb__loop_defer(client->loop, &client->dispatch);
}

static void free_call(void *context)
{
    struct http_call *call = context;
    const sdb_allocator *allocator = call->loop->allocator;

    sdb__buffer_done(allocator, &call->head);
    sdb__blob_release(call->loop, call->body);
    sdb__mem_free(allocator, call->response_headers);
    sdb__mem_free(allocator, call);
}

static void end_call(struct http_call *call, bool is_reusable)
{
    call->has_ended = true;
    link_remove(&call->link);
    sdb__timer_stop(call->loop, &call->deadline.timer);
    return_connection(call, is_reusable);
    sdb__loop_defer(call->loop, &call->cleanup);
}

void sdb__http_call_cancel(struct http_call *call)
{
    if (!call->has_ended) end_call(call, false);
}

static void fail_call(struct http_call *call, sdb_status status)
{
    end_call(call, false);
    call->handler->done(call->context, status);
}

static void fail_response(struct http_call *call, const char *why)
{
    fail_call(call, FAIL(SDB_PEER, "invalid HTTP response from %s: %s",
                         call->client->url.authority, why));
}

static void complete_call(struct http_call *call, bool has_extra_input)
{
    const struct net_stream *stream = call->connection->stream;

    end_call(call, !has_extra_input && !call->forbids_reuse && call->state == REQUEST_SENT &&
                       !sdb__stream_queued(stream) && !stream->has_eof);
    call->handler->done(call->context, SDB_OK);
}

static void note_progress(struct http_call *call)
{
    if (call->state != REQUEST_AWAITS_CONTINUE)
        sdb__deadline_set(call->loop, &call->deadline,
                          call->is_paused ? NET_FOREVER : call->timeout_ns);
}

/* Puts the call back at the front of the queue. */
static void retry_call(struct http_call *call)
{
    link_remove(&call->link);
    link_append(call->client->waiting.next, &call->link);
    call->state = REQUEST_UNSENT;
    note_progress(call);
    return_connection(call, false);
}

/* Requests */

static void send_body(struct http_call *call)
{
    call->state = call->streams_body ? REQUEST_STREAMING : REQUEST_SENT;
    note_progress(call);
    if (call->body) sdb__stream_write_blob(call->connection->stream, call->body);
    if (call->streams_body && call->handler->writable) call->handler->writable(call->context);
}

static void send_request(struct http_call *call)
{
    sdb__stream_write(call->connection->stream, call->head.data, call->head.size);
    if (!call->expects_continue) {
        send_body(call);
        return;
    }
    call->state = REQUEST_AWAITS_CONTINUE;
    sdb__deadline_set(call->loop, &call->deadline, CONTINUE_TIMEOUT_NS);
}

bool sdb__http_call_write(struct http_call *call, const void *data, size_t size)
{
    struct net_stream *stream = call->connection ? call->connection->stream : NULL;

    if (!stream || call->state != REQUEST_STREAMING) return false;
    if (size > call->body_size - call->body_written) {
        sdb__stream_fail(stream, SDB_INVALID, "the body is too long in the request to", NULL);
        return false;
    }
    call->body_written += size;
    if (call->body_size != HTTP_UNKNOWN_LENGTH)
        sdb__stream_write(stream, data, size);
    else if (size)
        sdb__http_write_chunk(stream, data, size);
    note_progress(call);
    return sdb__stream_is_open(stream) && !sdb__stream_is_full(stream);
}

void sdb__http_call_end(struct http_call *call)
{
    struct net_stream *stream = call->connection ? call->connection->stream : NULL;

    if (!stream || call->state != REQUEST_STREAMING) return;
    call->state = REQUEST_SENT;
    if (call->body_size == HTTP_UNKNOWN_LENGTH)
        sdb__http_write_chunk(stream, NULL, 0);
    else if (call->body_written != call->body_size)
        sdb__stream_fail(stream, SDB_INVALID, "the body is incomplete in the request to", NULL);
}

/* Responses */

void sdb__http_call_pause(struct http_call *call, bool paused)
{
    if (call->has_ended) return;
    call->is_paused = paused;
    note_progress(call);
    if (!paused && call->connection) sdb__stream_resume(call->connection->stream);
}

static bool keep_response(struct http_call *call, const struct http_head *head, const uint8_t *data)
{
    size_t index_size = head->field_count * sizeof(struct http_header);
    struct http_header *headers = sdb__mem_alloc(call->loop->allocator, index_size + head->size);

    if (!headers) return false;
    sdb__http_index_headers(head, memcpy((char *)headers + index_size, data, head->size), headers);
    call->response_headers = headers;
    call->response = (struct http_response){
        .status = head->status,
        .headers = headers,
        .header_count = head->field_count,
        .is_repeated = call->is_repeated,
        .content_length = head->has_length ? head->content_length : HTTP_UNKNOWN_LENGTH};
    call->response_body = sdb__http_response_body(head, call->is_head);
    call->forbids_reuse |= head->wants_close || call->response_body.state == BODY_UNTIL_EOF;
    return true;
}

static void hand_over_stream(struct http_call *call)
{
    struct net_stream *stream = call->connection->stream;

    if (!call->handler->upgraded) {
        fail_response(call, "it switches protocols without being asked");
        return;
    }
    call->connection->stream = NULL;
    sdb__stream_set_handler(stream, NULL, NULL);
    end_call(call, false);
    call->handler->upgraded(call->context, &call->response, stream);
}

static size_t read_head(struct http_call *call, const uint8_t *data, size_t size)
{
    static const struct http_limits limits = {MAX_RESPONSE_HEAD, MAX_RESPONSE_HEAD};
    struct http_head head;
    int result = sdb__http_parse_response(data, size, &limits, &call->examined, &head);

    if (result != HTTP_COMPLETE) {
        if (result != HTTP_INCOMPLETE) fail_response(call, head.error);
        return 0;
    }
    if (head.status < 200 && head.status != 101) {
        if (++call->interim_count > MAX_INTERIM_RESPONSES)
            fail_response(call, "more than 32 interim responses");
        else if (head.status == 100 && call->state == REQUEST_AWAITS_CONTINUE)
            send_body(call);
    } else if (!keep_response(call, &head, data)) {
        fail_call(call, SDB_NOMEM);
    } else if (head.status == 101) {
        hand_over_stream(call);
    } else {
        if (call->state == REQUEST_AWAITS_CONTINUE) call->state = REQUEST_UNSENT;
        note_progress(call);
        if (call->handler->response) call->handler->response(call->context, &call->response);
    }
    return head.size;
}

static size_t read_body(struct http_call *call, const uint8_t *data, size_t size)
{
    size_t piece_size, used = sdb__http_body_next(&call->response_body, data, size, &piece_size);

    if (call->response_body.state == BODY_INVALID)
        fail_response(call, call->response_body.error);
    else if (piece_size && call->handler->body)
        call->handler->body(call->context, data, piece_size);
    return used;
}

/* Connections */

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct client_connection *connection = context;
    struct http_call *call = connection->call;
    size_t used = 0, step = 1;

    if (!call) { /* such as a 408 before the server closes an idle connection */
        drop_stream(connection);
        return size;
    }
    call->has_input = true;
    note_progress(call);
    while (step && used < size && !call->has_ended) {
        if (call->is_paused) {
            sdb__stream_pause(connection->stream);
            break;
        }
        step = call->response_headers ? read_body(call, data + used, size - used)
                                      : read_head(call, data + used, size - used);
        used += step;
        if (!call->has_ended && call->response_headers && call->response_body.state == BODY_DONE)
            complete_call(call, used < size);
    }
    return used;
}

static void on_connected(void *context)
{
    struct client_connection *connection = context;

    if (connection->call) send_request(connection->call);
}

static void on_drained(void *context)
{
    struct http_call *call = ((struct client_connection *)context)->call;

    if (call && call->state == REQUEST_STREAMING && call->handler->writable)
        call->handler->writable(call->context);
}

/* The server may have closed an idle connection while the request was on its way. */
static void retry_or_fail(struct http_call *call, sdb_status status)
{
    if (call->may_retry && call->connection->was_used && !call->has_input) {
        call->may_retry = false;
        call->is_repeated = true;
        retry_call(call);
    } else {
        fail_call(call, status);
    }
}

static void on_eof(void *context)
{
    struct client_connection *connection = context;
    struct http_call *call = connection->call;

    if (!call)
        drop_stream(connection);
    else if (call->response_body.state == BODY_UNTIL_EOF)
        complete_call(call, false);
    else
        retry_or_fail(call, FAIL(SDB_PEER, "%s closed the connection before the %s",
                                 call->client->url.authority,
                                 call->has_input ? "end of the response" : "response"));
}

static void on_closed(void *context, sdb_status status)
{
    struct client_connection *connection = context;
    struct http_client *client = connection->client;
    struct http_call *call = connection->call;
    bool was_connected = connection->stream->is_connected;

    connection->stream = NULL;
    if (!call) return;
    if (!was_connected && ++call->failed_addresses < client->address_count) {
        client->preferred_address = (connection->address_index + 1) % client->address_count;
        retry_call(call);
    } else if (status == SDB_CANCELLED) {
        fail_call(call, status);
    } else {
        retry_or_fail(call, status);
    }
}

static void on_idle(void *context) { drop_stream(context); }

static void on_fallback_due(void *context)
{
    struct net_stream *stream = ((struct client_connection *)context)->stream;

    if (stream && !stream->is_connected)
        sdb__stream_fail(stream, SDB_TIMEOUT, "timed out connecting to", NULL);
}

static void free_connection(void *context)
{
    struct client_connection *connection = context;

    sdb__mem_free(connection->loop->allocator, connection);
}

static sdb_status open_connection(void *context, void **out_connection)
{
    static const struct net_stream_handler handler = {.data = on_data,
                                                      .connected = on_connected,
                                                      .drained = on_drained,
                                                      .eof = on_eof,
                                                      .closed = on_closed};
    struct http_client *client = context;
    const struct net_connect_options options = {client->addresses[client->preferred_address],
                                                client->connect_timeout_ns, client->tls,
                                                client->url.host};
    struct client_connection *connection = sdb__mem_alloc(client->loop->allocator,
                                                          sizeof *connection);
    sdb_status status;

    if (!connection) return SDB_NOMEM;
    *connection = (struct client_connection){
        .client = client,
        .loop = client->loop,
        .address_index = client->preferred_address,
        .idle = {.run = on_idle, .context = connection},
        .fallback = {.run = on_fallback_due, .context = connection},
        .cleanup = {.run = free_connection, .context = connection}};
    status = sdb__stream_connect(client->loop, &options, &handler, connection, &connection->stream);
    if (status == SDB_OK)
        *out_connection = connection;
    else
        free_connection(connection);
    return status;
}

static void close_connection(void *context, void *resource)
{
    struct client_connection *connection = resource;

    (void)context;
    drop_stream(connection);
    sdb__timer_stop(connection->loop, &connection->idle);
    sdb__timer_stop(connection->loop, &connection->fallback);
    sdb__loop_defer(connection->loop, &connection->cleanup);
}

static int is_usable(void *context, void *resource)
{
    const struct client_connection *connection = resource;

    (void)context;
    return connection->stream && sdb__stream_is_open(connection->stream) &&
           !connection->stream->has_eof;
}

/* Starts one waiting call, and schedules itself for the next. */
static void dispatch(void *context)
{
    struct http_client *client = context;
    struct list_link *link = client->free_slots ? link_pop(&client->waiting) : NULL;
    struct http_call *call;
    sdb_status status;
    void *resource;

    if (!link) return;
    call = CONTAINER_OF(link, struct http_call, link);
    link_append(&client->active, link);
    if (!link_is_alone(&client->waiting)) sdb__loop_defer(client->loop, &client->dispatch);
    status = sdb_pool_take(client->pool, 0, &resource);
    if (status != SDB_OK) {
        fail_call(call, status);
        return;
    }
    client->free_slots--;
    call->connection = resource;
    call->connection->call = call;
    sdb__timer_stop(client->loop, &call->connection->idle);
    if (call->connection->stream->is_established)
        send_request(call);
    else if (client->fallback_budget_ns && call->failed_addresses + 1 < client->address_count)
        sdb__timer_start(client->loop, &call->connection->fallback,
                         address_time_share_ns(client->fallback_budget_ns, call->failed_addresses));
}

static void on_deadline(void *context)
{
    struct http_call *call = context;
    const struct net_stream *stream = call->connection ? call->connection->stream : NULL;
    uint64_t since_send_ns = stream ? call->loop->now_ns - stream->progress_ns : NET_FOREVER;

    if (!sdb__deadline_has_passed(call->loop, &call->deadline)) return;
    if (stream && call->state == REQUEST_AWAITS_CONTINUE)
        send_body(call);
    else if (since_send_ns < call->timeout_ns) /* an upload is making progress */
        sdb__deadline_set(call->loop, &call->deadline, call->timeout_ns - since_send_ns);
    else
        fail_call(call, FAIL(SDB_TIMEOUT, "no response from %s for %llu ms",
                             call->client->url.authority,
                             (unsigned long long)(call->timeout_ns / NET_MS)));
}

/* Starting a call */

static bool is_one_of(const char *method, const char *const *names)
{
    while (*names && strcmp(method, *names) != 0) names++;
    return *names != NULL;
}

static sdb_status append_text(struct http_call *call, const char *text)
{
    return sdb__buffer_append(call->loop->allocator, &call->head, text, strlen(text));
}

static sdb_status build_head(struct http_call *call, const char *method,
                             const struct http_call_options *options)
{
    static const char *const with_body[] = {"POST", "PUT", "PATCH", NULL};
    const char *target = options->target ? options->target : "";
    const sdb_allocator *allocator = call->loop->allocator;
    char framing[48] = "";
    bool has_host = false;

    if (!sdb__http_is_token(method)) return FAIL(SDB_INVALID, "invalid HTTP method");
    for (const char *at = target; *at; at++)
        if (!ascii_is_print(*at) || *at == ' ')
            return FAIL(SDB_INVALID, "the request target must be percent-encoded");
    TRY(append_text(call, method));
    TRY(append_text(call, !*target || *target == '?' ? " /" : " "));
    TRY(append_text(call, target));
    TRY(append_text(call, " HTTP/1.1\r\n"));
    for (size_t i = 0; i < options->header_count; i++) {
        const struct http_header *header = &options->headers[i];

        TRY(sdb__http_append_header(allocator, &call->head, header->name, header->value));
        has_host |= ascii_casecmp(header->name, "host") == 0;
        call->forbids_reuse |= ascii_casecmp(header->name, "connection") == 0 &&
                               sdb__http_has_token(header->value, "close");
    }
    if (!has_host)
        TRY(sdb__http_append_header(allocator, &call->head, "Host", call->client->url.authority));
    if (call->expects_continue) TRY(append_text(call, "Expect: 100-continue\r\n"));
    if (call->body_size || is_one_of(method, with_body))
        *sdb__http_put_framing(framing, call->body_size) = '\0';
    TRY(append_text(call, framing));
    return append_text(call, "\r\n");
}

sdb_status sdb__http_call_start(struct http_client *client, const struct http_call_options *options,
                                const struct http_call_handler *handler, void *context,
                                struct http_call **out_call)
{
    static const char *const idempotent[] = {"GET", "HEAD", "PUT", "DELETE", "OPTIONS", NULL};
    const char *method = options->method ? options->method : "GET";
    struct http_call *call = sdb__mem_alloc(client->loop->allocator, sizeof *call);
    sdb_status status;

    if (!call) return SDB_NOMEM;
    *call = (struct http_call){
        .client = client,
        .loop = client->loop,
        .handler = handler,
        .context = context,
        .deadline = {.timer = {.run = on_deadline, .context = call}},
        .timeout_ns = options->timeout_ns ? options->timeout_ns : DEFAULT_TIMEOUT_NS,
        .cleanup = {.run = free_call, .context = call},
        .body_size = options->body_size,
        .streams_body = options->stream_body,
        .expects_continue = options->expect_continue && options->body_size,
        .is_head = strcmp(method, "HEAD") == 0,
        .may_retry = !options->stream_body && is_one_of(method, idempotent)};
    status = build_head(call, method, options);
    if (status == SDB_OK && options->body_size && !options->stream_body) {
        call->body = sdb__blob_new(client->loop, (size_t)options->body_size);
        if (call->body)
            memcpy(call->body->data, options->body, call->body->size);
        else
            status = FAIL(SDB_NOMEM, "out of memory for the request body");
    }
    if (status != SDB_OK) {
        free_call(call);
        return status;
    }
    link_append(&client->waiting, &call->link);
    note_progress(call);
    sdb__loop_defer(client->loop, &client->dispatch);
    if (out_call) *out_call = call;
    return SDB_OK;
}

/* Clients */

void sdb__http_client_set_addresses(struct http_client *client, const struct net_address *addresses,
                                    size_t count, uint64_t budget_ns)
{
    assert(count && count <= HTTP_MAX_ADDRESSES);
    memcpy(client->addresses, addresses, count * sizeof *addresses);
    client->address_count = count;
    client->fallback_budget_ns = budget_ns;
}

static sdb_status set_up(struct http_client *client, const struct http_client_options *options)
{
    const sdb_allocator *allocator = client->loop->allocator;
    sdb_pool_options pool = SDB_POOL_OPTIONS_INIT;

    TRY(sdb__url_parse(options->url, &client->url));
    client->url.target = NULL;
    client->address_count = 1;
    if (options->address)
        client->addresses[0] = *options->address;
    else
        TRY(sdb__address_resolve(client->url.host, client->url.port, client->addresses,
                                 HTTP_MAX_ADDRESSES, &client->address_count));
    if (client->url.is_secure) {
        client->tls = options->tls;
        client->owns_tls = !options->tls;
        if (client->owns_tls) TRY(sdb__tls_new_client(allocator, NULL, &client->tls));
    }
    client->connect_timeout_ns = options->connect_timeout_ns;
    client->idle_timeout_ns = options->idle_timeout_ns ? options->idle_timeout_ns
                                                       : DEFAULT_TIMEOUT_NS;
    client->free_slots = options->max_connections ? options->max_connections : DEFAULT_CONNECTIONS;
    pool.most = client->free_slots;
    pool.idle_ns = pool.life_ns = NET_FOREVER;
    pool.open = open_connection;
    pool.close = close_connection;
    pool.is_sound = is_usable;
    pool.context = client;
    return sdb_pool_new(allocator, &pool, &client->pool);
}

sdb_status sdb__http_client_new(struct net_loop *loop, const struct http_client_options *options,
                                struct http_client **out_client)
{
    const bool owns_loop = !loop;
    struct http_client *client;
    sdb_status status;

    /* One call at a time gains nothing from io_uring, and would pay for its buffers. */
    if (owns_loop) TRY(sdb__loop_new(NULL, NET_BACKEND_EPOLL, &loop));
    client = sdb__mem_zalloc(loop->allocator, 1, sizeof *client);
    if (!client) {
        if (owns_loop) sdb__loop_free(loop);
        return SDB_NOMEM;
    }
    client->loop = loop;
    client->owns_loop = owns_loop;
    client->dispatch = (struct net_task){.run = dispatch, .context = client};
    client->fetched_head.allocator = loop->allocator;
    link_init(&client->waiting);
    link_init(&client->active);
    status = set_up(client, options);
    if (status == SDB_OK)
        *out_client = client;
    else
        sdb__http_client_free(client);
    return status;
}

void sdb__http_client_free(struct http_client *client)
{
    struct list_link *link;
    struct net_loop *loop;
    bool owns_loop;

    if (!client) return;
    loop = client->loop;
    owns_loop = client->owns_loop;
    while ((link = link_pop(&client->waiting)) || (link = link_pop(&client->active)))
        end_call(CONTAINER_OF(link, struct http_call, link), false);
    sdb_pool_free(client->pool);
    sdb__loop_undefer(loop, &client->dispatch);
    if (client->owns_tls) sdb__tls_free(client->tls);
    sdb__arena_done(&client->fetched_head);
    sdb__buffer_done(loop->allocator, &client->fetched_body);
    sdb__mem_free(loop->allocator, client);
    if (!owns_loop) return;
    ASIDE(sdb__loop_turn(loop, 0)); /* closes the connections without a reset */
    sdb__loop_free(loop);
}
