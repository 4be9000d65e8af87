/* SPDX-License-Identifier: Apache-2.0 */
/*
 * http_presence.c: pings and their answers, and the judgement that a client has left.
 *
 * One timer visits all connections, so a request that ends within a tick costs nothing.
 *
 * A proof is a time at or after which the client has promised to wait. It holds for one tick, a
 * fraction of that promise. Input can be delayed, so the time of its arrival proves nothing. An
 * answer dates from its ping, and a request from the previous reply plus the idle time it states.
 */
#include <assert.h>
#include <stdlib.h>

#include "engine/net/http_connection.h"

enum {
    SMALL_BODY_BYTES = 900, /* with all headers, it fits IPv6's minimum MTU of 1,280 bytes */
    FULL_PACKET_BYTES = 1500
};

static bool is_checked(const struct http_exchange *exchange)
{
    return exchange->server->presence.tick_ns != 0;
}

static bool is_recent(const struct http_server *server, uint64_t proof_ns)
{
    return proof_ns && server->loop->now_ns - proof_ns < server->presence.tick_ns;
}

/* The handler may finish the exchange. */
static void notify_handler(struct http_exchange *exchange, enum http_event event)
{
    exchange->presence.is_confirming = false;
    if (exchange->on_event) exchange->on_event(&exchange->request, event);
}

/* A confirmation differs from other pings by its one header. */
static void send_ping(struct http_exchange *exchange, size_t padding)
{
    static const char status[] = "HTTP/1.1 102 Processing\r\n", name[] = "Sdb-Confirm: ";
    struct net_stream *stream = exchange->connection->stream;
    char *start = (char *)sdb__stream_reserve(stream, sizeof status + sizeof name + padding + 4);
    char *to = start;

    exchange->presence.pings++;
    exchange->presence.ticks_since_ping = 0;
    if (!start) return;
    to = http_put_text(to, status);
    if (padding) {
        to = http_put_text(to, name);
        memset(to, '1', padding);
        to = http_put_text(to + padding, "\r\n");
    }
    sdb__stream_commit(stream, (size_t)(http_put_text(to, "\r\n") - start));
}

/* ---- input -------------------------------------------------------------------------------- */

size_t sdb__http_read_answers(struct http_connection *connection, const uint8_t *data, size_t size)
{
    struct http_exchange *exchange = connection->exchange;
    struct http_presence *presence = &exchange->presence;
    const size_t used = sdb__http_empty_lines(data, size);

    presence->answers += used / (sizeof HTTP_PING_ANSWER - 1);
    if (presence->is_confirming && presence->answers >= presence->confirming_ping) {
        presence->proven_ns = presence->asked_ns;
        if (presence->is_padded) connection->full_packet_ns = presence->asked_ns;
        notify_handler(exchange, HTTP_CONFIRMED);
    }
    return used;
}

void sdb__http_note_hangup(struct http_exchange *exchange)
{
    const uint64_t age_ns = exchange->server->loop->now_ns - exchange->presence.received_ns;

    if (exchange->connection->body.state == BODY_DONE && age_ns > HTTP_HALF_CLOSE_NS)
        exchange->presence.has_left = true;
    notify_handler(exchange, HTTP_HANGUP);
}

/* Only the next request reads these times, and it proves that this reply has arrived. */
void sdb__http_note_reply(const struct http_exchange *exchange)
{
    struct http_connection *connection = exchange->connection;

    connection->replied_ns = exchange->server->loop->now_ns;
    if (exchange->written >= FULL_PACKET_BYTES) connection->full_packet_ns = connection->replied_ns;
    if (exchange->presence.has_unknown_size)
        connection->expects_large = exchange->written > SMALL_BODY_BYTES;
}

/* ---- ticks -------------------------------------------------------------------------------- */

static bool owes_answer(const struct http_connection *connection)
{
    const struct http_exchange *exchange = connection->exchange;

    /* An answer would wait behind a body that nobody reads. */
    if (connection->body.state != BODY_DONE && !http_exchange_reads_body(exchange)) return false;
    return exchange->presence.answers < exchange->presence.pings && !connection->stream->has_eof;
}

static void check_exchange(struct http_exchange *exchange)
{
    struct http_connection *connection = exchange->connection;
    const struct http_presence_options *options = &exchange->server->presence;
    struct http_presence *presence = &exchange->presence;
    const bool has_lease = (presence->is_wait || presence->is_confirming) && !presence->has_left;

    if (!presence->has_pings) return;
    presence->silent_ticks = owes_answer(connection) ? presence->silent_ticks + 1 : 0;
    if (++presence->ticks_since_ping >= HTTP_TICKS_PER_PING) send_ping(exchange, 0);
    if (has_lease && presence->silent_ticks >= HTTP_TICKS_PER_LEASE) {
        presence->has_left = exchange->wants_close = true;
        notify_handler(exchange, HTTP_HANGUP);
    } else if (presence->silent_ticks * options->tick_ns >= options->max_silence_ns) {
        sdb__stream_abort(connection->stream);
    }
}

/* Handlers free no connection here: that happens in a task of its stream. */
static void check_all_clients(void *context)
{
    struct http_server *server = context;
    struct list_link *list = &server->connections;

    sdb__timer_start(server->loop, &server->presence_timer, server->presence.tick_ns);
    for (struct list_link *at = list->next; at != list; at = at->next) {
        struct http_exchange *exchange = CONTAINER_OF(at, struct http_connection, link)->exchange;

        if (exchange && !exchange->status && !sdb__http_is_closed(&exchange->request))
            check_exchange(exchange);
    }
}

void sdb__http_server_check_presence(struct http_server *server,
                                     const struct http_presence_options *options)
{
    assert(!server->presence.tick_ns && options->tick_ns);
    assert(options->max_silence_ns > HTTP_TICKS_PER_LEASE * options->tick_ns);
    server->presence = *options;
    server->presence_timer = (struct net_timer){.run = check_all_clients, .context = server};
    sdb__timer_start(server->loop, &server->presence_timer, options->tick_ns);
}

/* ---- for handlers ------------------------------------------------------------------------- */

void sdb__http_enable_pings(struct http_request *request)
{
    struct http_exchange *exchange = exchange_of(request);
    const uint64_t replied_ns = exchange->connection->replied_ns;
    const uint64_t max_idle_ms = (exchange->server->loop->now_ns - replied_ns) / NET_MS;
    const char *idle = http_request_header(request, HTTP_IDLE_HEADER);
    const uint64_t idle_ms = idle ? strtoull(idle, NULL, 10) : 0;

    exchange->presence.has_pings = is_checked(exchange);
    if (replied_ns)
        exchange->presence.proven_ns =
            replied_ns + (idle_ms < max_idle_ms ? idle_ms : max_idle_ms) * NET_MS;
}

void sdb__http_mark_wait(struct http_request *request)
{
    exchange_of(request)->presence.is_wait = true;
}

bool sdb__http_client_has_left(const struct http_request *request)
{
    const struct http_presence *presence = &exchange_of(request)->presence;

    if (presence->has_left || sdb__http_is_closed(request)) return true;
    /* A client that answers pings announces a half-close with an answer. */
    return sdb__http_has_hung_up(request) &&
           (presence->is_wait || (presence->has_pings && !presence->answers));
}

void sdb__http_forget_confirmation(struct http_request *request)
{
    exchange_of(request)->presence.proven_ns = 0;
}

size_t sdb__http_max_safe_reply(const struct http_request *request)
{
    const struct http_exchange *exchange = exchange_of(request);
    const struct http_presence *presence = &exchange->presence;

    /* A request's own confirmation counts however slow it was, so that the request can proceed. */
    if (!presence->has_pings || sdb__http_has_hung_up(request) ||
        (presence->is_padded && !presence->is_confirming))
        return SIZE_MAX;
    return is_recent(exchange->server, exchange->connection->full_packet_ns) ? SIZE_MAX
                                                                             : SMALL_BODY_BYTES;
}

bool sdb__http_confirm_client(struct http_request *request, enum http_reply_size size)
{
    struct http_exchange *exchange = exchange_of(request);
    struct http_presence *presence = &exchange->presence;
    const struct http_connection *connection = exchange->connection;

    if (!presence->has_pings || sdb__http_has_hung_up(request)) return true;
    assert(!exchange->status && connection->body.state == BODY_DONE);
    if (presence->is_confirming) return false;
    presence->has_unknown_size |= size == HTTP_UNKNOWN_REPLY;
    /* Asking first takes one round trip, and asking after a rollback takes two. */
    if (size == HTTP_UNKNOWN_REPLY && connection->expects_large) size = HTTP_LARGE_REPLY;
    if (is_recent(exchange->server, presence->proven_ns) &&
        (size != HTTP_LARGE_REPLY || sdb__http_max_safe_reply(request) == SIZE_MAX))
        return true;
    presence->is_padded = size != HTTP_SMALL_REPLY;
    presence->asked_ns = exchange->server->loop->now_ns;
    send_ping(exchange, presence->is_padded ? FULL_PACKET_BYTES : 1);
    presence->is_confirming = true;
    presence->confirming_ping = presence->pings;
    return false;
}
