/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_connection.c: one connection of the transport: its frames, keep-alive and end.
 *
 * Every failure closes the stream, and only the stream's `closed` callback reports it. No callback
 * of the owner therefore runs inside a function that the owner called.
 *
 * Silence is counted in timer ticks and not measured with the clock. A process that was stopped
 * counts one tick when it resumes, and then reads what has arrived meanwhile.
 */
#include <errno.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/tls.h"
#include "services/cluster/peer/peer_parts.h"

enum { TICKS_PER_TIMEOUT = 4, FRAME_OVERHEAD = PEER_HEADER_SIZE + PEER_TAG_SIZE };

#define MIN_TIMEOUT_NS (40 * NET_MS)

static struct peer_channel_state *channel_of(const struct peer_connection *connection)
{
    return &connection->transport->channels[connection->channel];
}

/* The node as the owner knows it. */
static struct peer_node node_of(const struct peer_connection *connection)
{
    return connection->is_outgoing ? connection->target : connection->remote.sender;
}

/* Ending */

void sdb__peer_fail(struct peer_connection *connection, enum peer_loss loss, const char *format,
                    ...)
{
    va_list arguments;

    if (connection->has_failed) return;
    connection->has_failed = true;
    connection->loss = loss;
    va_start(arguments, format);
    (void)vsnprintf(connection->reason, sizeof connection->reason, format, arguments);
    va_end(arguments);
    sdb__stream_abort(connection->stream);
}

static void free_connection(struct peer_connection *connection)
{
    struct peer_transport *transport = connection->transport;

    sdb__peer_route_release(connection);
    if (connection->state == PEER_ESTABLISHED)
        transport->stats.connections--;
    else if (!connection->is_outgoing)
        transport->handshake_count--;
    transport->connection_count--;
    if (transport->delivering == connection) transport->delivering = NULL;
    link_remove(&connection->link);
    sdb__timer_stop(transport->loop, &connection->timer);
    sdb__peer_signer_done(&connection->sending);
    sdb__peer_signer_done(&connection->receiving);
    sdb__buffer_done(transport->options.allocator, &connection->waiting);
    sdb__mem_free(transport->options.allocator, connection);
}

void sdb__peer_drop(struct peer_connection *connection)
{
    sdb__stream_set_handler(connection->stream, NULL, NULL);
    if (connection->state == PEER_ESTABLISHED)
        sdb__stream_close(connection->stream);
    else
        sdb__stream_abort(connection->stream);
    free_connection(connection);
}

/* Takes the reason from a stream that failed by itself. */
static void explain_stream_failure(struct peer_connection *connection, sdb_status status)
{
    const char *message = sdb_errmsg(), *detail = strstr(message, ": ");

    if (connection->state == PEER_ESTABLISHED)
        connection->loss = status == SDB_IO ? PEER_RESET : PEER_BROKEN;
    else if (status == SDB_PEER)
        connection->loss = sdb__tls_met_expiry(connection->stream) ? PEER_EXPIRED : PEER_REJECTED;
    else if (status == SDB_IO && sdb_errno() == ECONNREFUSED)
        connection->loss = PEER_REFUSED;
    else
        connection->loss = PEER_UNREACHABLE;
    (void)snprintf(connection->reason, sizeof connection->reason, "%s%s",
                   status == SDB_PEER ? "TLS failed: " : "",
                   detail ? detail + 2 : sdb_status_text(status));
}

/* The text names no client port, so that the rate limit recognizes repeated attempts. */
static void describe_end(const struct peer_connection *connection, char out[PEER_REASON_SIZE])
{
    struct net_address address = node_of(connection).address;
    const char *what = "lost the connection with the node at";
    char text[NET_ADDRESS_TEXT_MAX];

    if (connection->state != PEER_ESTABLISHED)
        what = connection->is_outgoing ? "cannot connect to the node at"
                                       : "refused a cluster connection from";
    if (connection->state == PEER_ESTABLISHED || connection->is_outgoing)
        (void)sdb__address_format(&address, text);
    else
        *strrchr(sdb__address_format(sdb__stream_peer(connection->stream), text), ':') = '\0';
    (void)snprintf(out, PEER_REASON_SIZE, "%s %s: %.150s", what, text, connection->reason);
}

static void on_closed(void *context, sdb_status status)
{
    struct peer_connection *connection = context;
    struct peer_transport *transport = connection->transport;
    const struct peer_channel_options *owner = &channel_of(connection)->options;
    const struct peer_node node = node_of(connection);
    bool has_owner = connection->is_outgoing || connection->state == PEER_ESTABLISHED;
    peer_dialed *dialed = connection->dialed;
    void *dialed_context = connection->dialed_context;
    char message[PEER_REASON_SIZE];
    enum peer_loss loss;

    if (!connection->has_failed) explain_stream_failure(connection, status);
    connection->has_failed = true;
    loss = connection->loss;
    describe_end(connection, message);
    memcpy(connection->reason, message, sizeof message);
    free_connection(connection);
    transport->stats.rejections += !has_owner && peer_is_rejection(loss);
    transport->stats.connections_lost += has_owner;
    if (peer_is_rejection(loss) || loss == PEER_BROKEN) sdb__peer_warn(transport, message);
    if (dialed)
        dialed(dialed_context, NULL, loss, message);
    else if (has_owner && owner->lost)
        owner->lost(owner->context, &node, loss, message);
}

static void on_eof(void *context)
{
    struct peer_connection *connection = context;

    if (connection->state == PEER_ESTABLISHED)
        sdb__peer_fail(connection, PEER_RESET, "it closed the connection");
    else if (connection->is_outgoing && connection->state == PEER_AWAITS_HELLO)
        sdb__peer_fail(connection, PEER_REJECTED,
                       "it closed the connection without an answer; check that this is a cluster "
                       "address, and that both nodes use TLS or neither does");
    else
        sdb__peer_fail(connection, PEER_UNREACHABLE, "it closed the connection in the handshake");
}

/* Frames */

static void write_frame(struct peer_connection *connection, uint32_t header,
                        const struct peer_part *parts, size_t count)
{
    uint8_t header_bytes[PEER_HEADER_SIZE], tag[PEER_TAG_SIZE];

    if (connection->has_failed) return;
    if (!sdb__peer_sign(&connection->sending, header, parts, count, tag)) {
        sdb__peer_fail(connection, PEER_BROKEN, "OpenSSL cannot compute a tag");
        return;
    }
    put_u32(header_bytes, header);
    sdb__stream_write(connection->stream, header_bytes, sizeof header_bytes);
    for (size_t i = 0; i < count; i++)
        sdb__stream_write(connection->stream, parts[i].data, parts[i].size);
    sdb__stream_write(connection->stream, tag, sizeof tag);
}

sdb_status sdb__peer_write(struct peer_connection *connection, const struct peer_part *parts,
                           size_t count, size_t size)
{
    const sdb_allocator *allocator = connection->transport->options.allocator;
    struct buffer *waiting = &connection->waiting;

    if (connection->state == PEER_ESTABLISHED) {
        connection->has_sent = true;
        write_frame(connection, (uint32_t)size, parts, count);
        return SDB_OK;
    }
    TRY(sdb__buffer_reserve(allocator, waiting, waiting->size + PEER_HEADER_SIZE + size));
    put_u32(waiting->data + waiting->size, (uint32_t)size);
    waiting->size += PEER_HEADER_SIZE;
    for (size_t i = 0; i < count; i++)
        TRY(sdb__buffer_append(allocator, waiting, parts[i].data, parts[i].size));
    return SDB_OK;
}

/* Returns the size of the first frame, or 0 if it is incomplete or invalid. */
static size_t read_frame(struct peer_connection *connection, const uint8_t *data, size_t size)
{
    const struct peer_channel_options *owner = &channel_of(connection)->options;
    struct peer_stats *stats = &connection->transport->stats;
    const struct peer_node from = connection->remote.sender;
    uint8_t tag[PEER_TAG_SIZE];
    struct peer_part body;
    uint32_t header;

    if (size < PEER_HEADER_SIZE) return 0;
    header = get_u32(data);
    body = (struct peer_part){data + PEER_HEADER_SIZE, header == PEER_PING ? 0 : header};
    if (body.size > owner->max_message) {
        sdb__peer_fail(connection, PEER_BROKEN, "it sent a message of %zu bytes; the limit is %zu",
                       body.size, owner->max_message);
        return 0;
    }
    if (size < FRAME_OVERHEAD + body.size) return 0;
    if (!sdb__peer_sign(&connection->receiving, header, &body, 1, tag) ||
        (CRYPTO_memcmp(tag, data + PEER_HEADER_SIZE + body.size, sizeof tag) != 0 &&
         !MUTANT(peer_accepts_any_tag))) {
        sdb__peer_fail(connection, PEER_BROKEN, "a message failed authentication");
        return 0;
    }
    if (header != PEER_PING) {
        stats->messages_received++;
        stats->bytes_received += body.size;
        owner->message(owner->context, &from, body.data, body.size);
    }
    return FRAME_OVERHEAD + body.size;
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct peer_connection *connection = context;
    struct peer_transport *transport = connection->transport;
    size_t used = 0, step = 1;

    connection->silent_ticks = 0;
    transport->delivering = connection;
    while (step && used < size && transport->delivering && !connection->has_failed) {
        if (connection->state != PEER_ESTABLISHED)
            step = sdb__peer_handshake(connection, data + used, size - used);
        else if (channel_of(connection)->is_paused)
            step = 0;
        else
            step = read_frame(connection, data + used, size - used);
        used += step;
    }
    if (transport->delivering && used < size)
        connection->partial_ns = sdb__loop_now_ns(transport->loop);
    transport->delivering = NULL;
    return used;
}

static void on_drained(void *context)
{
    const struct peer_connection *connection = context;
    const struct peer_channel_options *owner = &channel_of(connection)->options;
    const struct peer_node node = node_of(connection);

    if (owner->drained) owner->drained(owner->context, &node);
}

/* Timers */

static void on_timer(void *context)
{
    struct peer_connection *connection = context;
    struct peer_transport *transport = connection->transport;

    if (connection->state != PEER_ESTABLISHED) {
        sdb__peer_fail(connection, PEER_UNREACHABLE, "no answer within %" PRIu64 " ms",
                       transport->options.timeout_ns / NET_MS);
        sdb__stream_abort(connection->stream); /* also if it was refused and is still closing */
        return;
    }
    if (channel_of(connection)->is_paused) connection->silent_ticks = 0;
    if (++connection->silent_ticks > TICKS_PER_TIMEOUT) {
        sdb__peer_fail(connection, PEER_BROKEN, "it was silent for %" PRIu64 " ms",
                       connection->tick_ns * TICKS_PER_TIMEOUT / NET_MS);
        return;
    }
    if (!connection->has_sent) write_frame(connection, PEER_PING, NULL, 0);
    connection->has_sent = false;
    sdb__timer_start(transport->loop, &connection->timer, connection->tick_ns);
}

/* Opening */

static void start_keep_alive(struct peer_connection *connection)
{
    uint64_t timeout_ns = connection->remote.timeout_ms * NET_MS;

    if (timeout_ns > connection->transport->options.timeout_ns)
        timeout_ns = connection->transport->options.timeout_ns;
    if (timeout_ns < MIN_TIMEOUT_NS) timeout_ns = MIN_TIMEOUT_NS;
    connection->tick_ns = timeout_ns / TICKS_PER_TIMEOUT;
    sdb__timer_start(connection->transport->loop, &connection->timer, connection->tick_ns);
}

static void send_waiting_messages(struct peer_connection *connection)
{
    struct buffer *waiting = &connection->waiting;

    for (size_t at = 0; at < waiting->size;) {
        const struct peer_part body = {waiting->data + at + PEER_HEADER_SIZE,
                                       get_u32(waiting->data + at)};

        write_frame(connection, (uint32_t)body.size, &body, 1);
        at += PEER_HEADER_SIZE + body.size;
    }
    sdb__buffer_done(connection->transport->options.allocator, waiting);
}

static void hand_over(struct peer_connection *connection)
{
    const struct peer_channel_options *owner = &channel_of(connection)->options;
    const struct peer_node from = connection->remote.sender;
    struct net_stream *stream = connection->stream;
    peer_dialed *dialed = connection->dialed;
    void *dialed_context = connection->dialed_context;

    sdb__stream_set_handler(stream, NULL, NULL);
    free_connection(connection);
    if (dialed)
        dialed(dialed_context, stream, PEER_RESET, NULL);
    else
        owner->accepted(owner->context, &from, stream);
}

void sdb__peer_establish(struct peer_connection *connection)
{
    struct peer_transport *transport = connection->transport;
    struct peer_channel_state *channel = channel_of(connection);
    bool is_client = connection->is_outgoing;

    if (channel->options.accepted) {
        hand_over(connection);
        return;
    }
    const struct peer_secret *secret = connection_secret(connection);

    if (!sdb__peer_signer_init(&connection->sending, secret, &connection->transcript,
                               is_client ? LABEL_CLIENT_KEY : LABEL_SERVER_KEY) ||
        !sdb__peer_signer_init(&connection->receiving, secret, &connection->transcript,
                               is_client ? LABEL_SERVER_KEY : LABEL_CLIENT_KEY)) {
        sdb__peer_fail(connection, PEER_UNREACHABLE, "OpenSSL cannot set up AES-256-GCM");
        return;
    }
    connection->state = PEER_ESTABLISHED;
    transport->stats.connections++;
    sdb__stream_set_input_limit(connection->stream, channel->options.max_message + FRAME_OVERHEAD);
    if (channel->is_paused) sdb__stream_pause(connection->stream);
    start_keep_alive(connection);
    if (is_client) {
        send_waiting_messages(connection);
        return;
    }
    transport->handshake_count--;
    link_remove(&connection->link);
    sdb__peer_route_adopt(connection);
    link_append(&channel->connections, &connection->link);
}

static const struct net_stream_handler handler = {
    .data = on_data, .drained = on_drained, .eof = on_eof, .closed = on_closed};

static struct peer_connection *new_connection(struct peer_transport *transport)
{
    struct peer_connection *connection =
        sdb__mem_zalloc(transport->options.allocator, 1, sizeof *connection);

    if (!connection) return NULL;
    connection->transport = transport;
    connection->timer = (struct net_timer){.run = on_timer, .context = connection};
    link_init(&connection->link);
    sdb__timer_start(transport->loop, &connection->timer, transport->options.timeout_ns);
    transport->connection_count++;
    return connection;
}

sdb_status sdb__peer_connect(struct peer_transport *transport, enum peer_channel channel,
                             const struct peer_node *to, struct peer_connection **out_connection)
{
    struct net_connect_options options = {.address = to->address,
                                          .timeout_ns = NET_FOREVER, /* the timer covers it */
                                          .tls = transport->options.tls_client,
                                          .server_name = transport->options.tls_name};
    struct peer_connection *connection;
    char host[NET_ADDRESS_TEXT_MAX];
    sdb_status status;

    if (transport->connection_count >= PEER_CONNECTIONS_MAX)
        return FAIL(SDB_LIMIT, "the limit of %d cluster connections is reached",
                    PEER_CONNECTIONS_MAX);
    if (!options.server_name) options.server_name = sdb__peer_format_ip(&to->address, host);
    connection = new_connection(transport);
    if (!connection) return SDB_NOMEM;
    connection->is_outgoing = true;
    connection->channel = channel;
    connection->target = *to;
    status = sdb__stream_connect(transport->loop, &options, &handler, connection,
                                 &connection->stream);
    if (status != SDB_OK) {
        free_connection(connection);
        return status;
    }
    if (peer_accepts_host_names(&transport->options)) sdb__tls_defer_name_check(connection->stream);
    link_append(&channel_of(connection)->connections, &connection->link);
    sdb__peer_send_hello(connection);
    *out_connection = connection;
    return SDB_OK;
}

/* The oldest handshake gives way, so that idle strangers cannot keep real nodes out. */
void sdb__peer_accept(void *context, struct net_stream *stream)
{
    struct peer_transport *transport = context;
    struct peer_connection *connection = NULL;

    if (transport->handshake_count >= PEER_HANDSHAKES_MAX)
        sdb__peer_drop(CONTAINER_OF(transport->handshakes.next, struct peer_connection, link));
    if (transport->connection_count < PEER_CONNECTIONS_MAX) connection = new_connection(transport);
    if (!connection) {
        sdb__peer_warn(transport, "refused a cluster connection: out of memory or connections");
        sdb__stream_abort(stream);
        return;
    }
    connection->stream = stream;
    transport->handshake_count++;
    link_append(&transport->handshakes, &connection->link);
    sdb__stream_set_handler(stream, &handler, connection);
}
