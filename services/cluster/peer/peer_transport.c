/* SPDX-License-Identifier: Apache-2.0 */
/* peer_transport.c: the transport's public functions, and its routes with their backoff. */
#include <openssl/crypto.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/cluster/peer/peer_parts.h"

enum { DEFAULT_MAX_MESSAGE = 1024 * 1024, DEFAULT_MAX_QUEUED = 8 * 1024 * 1024 };

#define DEFAULT_TIMEOUT_NS (5 * NET_SECOND)
#define MAX_TIMEOUT_NS (3600 * NET_SECOND)
#define FIRST_BACKOFF_NS (10 * NET_MS)
#define DEFAULT_MAX_BACKOFF_NS (500 * NET_MS)
#define ROUTE_EXPIRY_NS (30 * NET_SECOND)
#define WARNING_PERIOD_NS (10 * NET_SECOND)

void sdb__peer_warn(struct peer_transport *transport, const char *message)
{
    uint64_t now_ns = sdb__loop_now_ns(transport->loop);
    uint64_t hash = sdb__digest(message, strlen(message), 0);

    if (!transport->options.warn) return;
    if (now_ns - transport->warnings_since_ns >= WARNING_PERIOD_NS) transport->warning_count = 0;
    if (!transport->warning_count) transport->warnings_since_ns = now_ns;
    if (transport->warning_count == PEER_WARNINGS_MAX) return;
    for (size_t i = 0; i < transport->warning_count; i++)
        if (transport->warnings[i] == hash) return;
    transport->warnings[transport->warning_count++] = hash;
    transport->options.warn(transport->options.context, message);
}

/* Routes */

static bool same_node(const struct peer_node *a, const struct peer_node *b)
{
    return a->id == b->id && (a->id || address_equals(&a->address, &b->address));
}

static struct list_link *bucket_of(struct peer_transport *transport, enum peer_channel channel,
                                  const struct peer_node *node)
{
    return &transport->routes[(node->id * 31 + channel) % PEER_ROUTE_BUCKETS];
}

static struct peer_route *find_route(struct peer_transport *transport, enum peer_channel channel,
                                     const struct peer_node *node)
{
    struct list_link *bucket = bucket_of(transport, channel, node);

    for (struct list_link *at = bucket->next; at != bucket; at = at->next) {
        struct peer_route *route = CONTAINER_OF(at, struct peer_route, link);

        if (route->channel == channel && same_node(&route->node, node)) return route;
    }
    return NULL;
}

static void free_route(struct peer_route *route)
{
    sdb__timer_stop(route->transport->loop, &route->expiry);
    link_remove(&route->link);
    sdb__mem_free(route->transport->options.allocator, route);
}

static void expire_route(void *context)
{
    struct peer_route *route = context;

    if (!route->connection) free_route(route);
}

/* Finds or creates a route. Returns NULL without memory. */
static struct peer_route *get_route(struct peer_transport *transport, enum peer_channel channel,
                                    const struct peer_node *node)
{
    struct peer_route *route = find_route(transport, channel, node);

    if (route) return route;
    route = sdb__mem_alloc(transport->options.allocator, sizeof *route);
    if (!route) return NULL;
    *route = (struct peer_route){.transport = transport, .channel = channel, .node = *node};
    route->expiry = (struct net_timer){.run = expire_route, .context = route};
    sdb__timer_start(transport->loop, &route->expiry, ROUTE_EXPIRY_NS);
    link_append(bucket_of(transport, channel, node), &route->link);
    return route;
}

void sdb__peer_route_release(struct peer_connection *connection)
{
    struct peer_transport *transport = connection->transport;
    struct peer_route *route = connection->route;
    uint16_t random;

    if (!route) return;
    connection->route = NULL;
    route->connection = NULL;
    sdb__timer_start(transport->loop, &route->expiry, ROUTE_EXPIRY_NS);
    if (connection->state == PEER_ESTABLISHED || !connection->has_failed) {
        route->backoff_ns = route->retry_at_ns = 0;
        return;
    }
    route->backoff_ns = route->backoff_ns ? 2 * route->backoff_ns : FIRST_BACKOFF_NS;
    if (route->backoff_ns > transport->options.max_backoff_ns)
        route->backoff_ns = transport->options.max_backoff_ns;
    sdb__loop_random(transport->loop, &random, sizeof random);
    route->retry_at_ns = sdb__loop_now_ns(transport->loop) + route->backoff_ns -
                         route->backoff_ns / 2 * random / UINT16_MAX;
    memcpy(route->reason, connection->reason, sizeof route->reason);
}

/* A node connects again, to an id or to an address, only after it has given up the last time. */
static void fail_replaced_connections(const struct peer_connection *newer)
{
    struct list_link *list = &newer->transport->channels[newer->channel].connections;

    for (struct list_link *at = list->next; at != list; at = at->next) {
        struct peer_connection *older = CONTAINER_OF(at, struct peer_connection, link);

        if (older->is_outgoing || older->remote.sender.id != newer->remote.sender.id ||
            older->remote.receiver_id != newer->remote.receiver_id)
            continue;
        sdb__peer_route_release(older);
        sdb__peer_fail(older, PEER_RESET, "it has opened a new connection");
    }
}

void sdb__peer_route_adopt(struct peer_connection *connection)
{
    struct peer_transport *transport = connection->transport;
    struct peer_route *route;

    fail_replaced_connections(connection);
    for (enum peer_channel channel = 0; channel < PEER_CHANNEL_COUNT; channel++) {
        route = find_route(transport, channel, &connection->remote.sender);
        if (route) route->backoff_ns = route->retry_at_ns = 0; /* the node is back */
    }
    route = get_route(transport, connection->channel, &connection->remote.sender);
    if (!route || route->connection) return;
    route->node = connection->remote.sender;
    route->connection = connection;
    connection->route = route;
}

/* Sending */

static bool is_full(const struct peer_route *route)
{
    const struct peer_connection *connection = route ? route->connection : NULL;

    if (!connection) return false;
    return (connection->state == PEER_ESTABLISHED ? sdb__stream_queued(connection->stream)
                                                  : connection->waiting.size) >=
           route->transport->channels[route->channel].options.max_queued;
}

bool sdb__peer_is_full(struct peer_transport *transport, enum peer_channel channel,
                       const struct peer_node *to)
{
    return is_full(find_route(transport, channel, to));
}

static sdb_status connect_route(struct peer_route *route, const struct peer_node *to)
{
    if (!address_equals(&route->node.address, &to->address)) route->retry_at_ns = 0;
    if (sdb__loop_now_ns(route->transport->loop) < route->retry_at_ns)
        return FAIL(SDB_IO, "%s", route->reason);
    route->node = *to;
    TRY(sdb__peer_connect(route->transport, route->channel, to, &route->connection));
    route->connection->route = route;
    return SDB_OK;
}

sdb_status sdb__peer_send_parts(struct peer_transport *transport, enum peer_channel channel,
                                const struct peer_node *to, const struct peer_part *parts,
                                size_t count)
{
    const struct peer_channel_options *options = &transport->channels[channel].options;
    struct peer_route *route;
    size_t size = 0;

    if (!options->message)
        return FAIL(SDB_INVALID, "cluster channel %u is not open for messages", (unsigned)channel);
    if (to->id == transport->self.id) return FAIL(SDB_INVALID, "a node cannot send to itself");
    for (size_t i = 0; i < count; i++) size += parts[i].size;
    if (size > options->max_message)
        return FAIL(SDB_LIMIT, "a message of %zu bytes to another node exceeds the limit of %zu",
                    size, options->max_message);
    route = get_route(transport, channel, to);
    if (!route) return SDB_NOMEM;
    if (is_full(route))
        return FAIL(SDB_BUSY, "the queue to another node has reached its limit of %zu bytes",
                    options->max_queued);
    if (!route->connection) TRY(connect_route(route, to));
    TRY(sdb__peer_write(route->connection, parts, count, size));
    transport->stats.messages_sent++;
    transport->stats.bytes_sent += size;
    return SDB_OK;
}

sdb_status sdb__peer_send(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *to, const void *data, size_t size)
{
    const struct peer_part part = {data, size};

    return sdb__peer_send_parts(transport, channel, to, &part, 1);
}

sdb_status sdb__peer_dial(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *to, peer_dialed *done, void *context,
                          struct peer_connection **out_dial)
{
    if (!transport->channels[channel].options.accepted)
        return FAIL(SDB_INVALID, "cluster channel %u is not open for streams", (unsigned)channel);
    TRY(sdb__peer_connect(transport, channel, to, out_dial));
    (*out_dial)->dialed = done;
    (*out_dial)->dialed_context = context;
    return SDB_OK;
}

void sdb__peer_cancel_dial(struct peer_connection *dial) { sdb__peer_drop(dial); }

/* Channels */

void sdb__peer_open_channel(struct peer_transport *transport, enum peer_channel channel,
                            const struct peer_channel_options *options)
{
    struct peer_channel_options *own = &transport->channels[channel].options;

    *own = *options;
    if (!own->max_message) own->max_message = DEFAULT_MAX_MESSAGE;
    if (own->max_message > PEER_MESSAGE_MAX) own->max_message = PEER_MESSAGE_MAX;
    if (!own->max_queued) own->max_queued = DEFAULT_MAX_QUEUED;
    if (own->max_queued < NET_HIGH_WATER) own->max_queued = NET_HIGH_WATER;
    transport->channels[channel].is_open = true;
}

static void drop_all(struct list_link *list)
{
    struct list_link *link;

    while ((link = link_pop(list)))
        sdb__peer_drop(CONTAINER_OF(link, struct peer_connection, link));
}

void sdb__peer_close_channel(struct peer_transport *transport, enum peer_channel channel)
{
    struct peer_channel_state *state = &transport->channels[channel];

    drop_all(&state->connections);
    state->options = (struct peer_channel_options){0};
    state->is_open = state->is_paused = false;
}

void sdb__peer_disconnect(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *node)
{
    struct list_link *list = &transport->channels[channel].connections, *next;

    for (struct list_link *at = list->next; at != list; at = next) {
        struct peer_connection *connection = CONTAINER_OF(at, struct peer_connection, link);

        next = at->next;
        if ((connection->is_outgoing && same_node(&connection->target, node)) ||
            (connection->state == PEER_ESTABLISHED && connection->remote.sender.id == node->id))
            sdb__peer_drop(connection);
    }
}

bool sdb__peer_is_receiving(const struct peer_transport *transport, enum peer_channel channel,
                            const struct net_address *from, uint64_t since_ns)
{
    const struct list_link *list = &transport->channels[channel].connections;

    for (struct list_link *at = list->next; at != list; at = at->next) {
        const struct peer_connection *connection = CONTAINER_OF(at, struct peer_connection, link);

        if (connection->state == PEER_ESTABLISHED && connection->partial_ns > since_ns &&
            address_equals(&connection->remote.sender.address, from))
            return true;
    }
    return false;
}

void sdb__peer_pause(struct peer_transport *transport, enum peer_channel channel, bool paused)
{
    struct list_link *list = &transport->channels[channel].connections;

    transport->channels[channel].is_paused = paused;
    for (struct list_link *at = list->next; at != list; at = at->next) {
        struct peer_connection *connection = CONTAINER_OF(at, struct peer_connection, link);

        if (connection->state != PEER_ESTABLISHED) continue;
        if (paused)
            sdb__stream_pause(connection->stream);
        else
            sdb__stream_resume(connection->stream);
    }
}

/* The transport */

const struct peer_node *sdb__peer_self(const struct peer_transport *transport)
{
    return &transport->self;
}

uint64_t sdb__peer_cluster_id(const struct peer_transport *transport)
{
    return transport->options.cluster_id;
}

void sdb__peer_set_cluster_id(struct peer_transport *transport, uint64_t cluster_id)
{
    transport->options.cluster_id = cluster_id;
}

const struct peer_stats *sdb__peer_stats(const struct peer_transport *transport)
{
    return &transport->stats;
}

static void on_accept_failure(void *context, int error)
{
    char message[PEER_REASON_SIZE];

    (void)snprintf(message, sizeof message, "cannot accept a cluster connection: %s",
                   strerror(error));
    sdb__peer_warn(context, message);
}

static sdb_status check_options(const struct peer_options *options)
{
    static const uint8_t wildcard[sizeof options->listen.ip];
    const struct net_address *public =
        options->advertise.port ? &options->advertise : &options->listen;
    char text[NET_ADDRESS_TEXT_MAX];

    if (!options->node_id) return FAIL(SDB_INVALID, "a node id must not be 0");
    if (options->accepted_secret_size > PEER_SECRET_MAX)
        return FAIL(SDB_INVALID, "the accepted secret may have at most %d bytes", PEER_SECRET_MAX);
    if (options->secret_size > PEER_SECRET_MAX)
        return FAIL(SDB_INVALID, "the cluster secret has %zu bytes; the limit is %d",
                    options->secret_size, PEER_SECRET_MAX);
    if (!options->tls_server != !options->tls_client)
        return FAIL(SDB_INVALID, "TLS between nodes needs both a server and a client context");
    if (options->timeout_ns > MAX_TIMEOUT_NS || options->max_backoff_ns > MAX_TIMEOUT_NS)
        return FAIL(SDB_INVALID, "the timeout and the backoff between nodes are at most one hour");
    if (memcmp(public->ip, wildcard, sizeof wildcard) == 0)
        return FAIL(SDB_INVALID,
                    "other nodes cannot connect to the wildcard address %s: give the address at "
                    "which they reach this node",
                    sdb__address_format(public, text));
    return SDB_OK;
}

static void init_lists(struct peer_transport *transport)
{
    link_init(&transport->handshakes);
    for (size_t i = 0; i < PEER_CHANNEL_COUNT; i++) link_init(&transport->channels[i].connections);
    for (size_t i = 0; i < PEER_ROUTE_BUCKETS; i++) link_init(&transport->routes[i]);
}

sdb_status sdb__peer_open(struct net_loop *loop, const struct peer_options *options,
                          struct peer_transport **out_transport)
{
    const sdb_allocator *allocator = options->allocator ? options->allocator : &sdb__mem_default;
    struct net_listen_options listen = {.address = options->listen,
                                        .tls = options->tls_server,
                                        .accepted = sdb__peer_accept,
                                        .failed = on_accept_failure};
    struct peer_transport *transport;
    sdb_status status;

    TRY(check_options(options));
    listen.context = transport = sdb__mem_zalloc(allocator, 1, sizeof *transport);
    if (!transport) return SDB_NOMEM;
    transport->loop = loop;
    transport->options = *options;
    transport->options.allocator = allocator;
    transport->options.secret = transport->options.accepted_secret = NULL;
    if (!options->timeout_ns) transport->options.timeout_ns = DEFAULT_TIMEOUT_NS;
    if (!options->max_backoff_ns) transport->options.max_backoff_ns = DEFAULT_MAX_BACKOFF_NS;
    if (options->secret_size)
        memcpy(transport->secret.bytes, options->secret, options->secret_size);
    transport->secret.size = options->secret_size;
    if (options->accepted_secret_size)
        memcpy(transport->accepted_secret.bytes, options->accepted_secret,
               options->accepted_secret_size);
    transport->accepted_secret.size = options->accepted_secret_size;
    init_lists(transport);
    status = sdb__listener_open(loop, &listen, &transport->listener);
    if (status != SDB_OK) {
        sdb__peer_close(transport);
        return status;
    }
    transport->self.id = options->node_id;
    transport->self.address =
        options->advertise.port ? options->advertise : *sdb__listener_address(transport->listener);
    *out_transport = transport;
    return SDB_OK;
}

sdb_status sdb__peer_open_sender(struct net_loop *loop, const struct peer_transport *model,
                                 struct peer_transport **out_transport)
{
    struct peer_transport *transport =
        sdb__mem_zalloc(model->options.allocator, 1, sizeof *transport);

    if (!transport) return SDB_NOMEM;
    transport->loop = loop;
    transport->options = model->options;
    transport->options.warn = NULL;
    transport->options.name_count = 0; /* the names belong to the other thread */
    transport->self = model->self;
    transport->secret = model->secret;
    init_lists(transport);
    *out_transport = transport;
    return SDB_OK;
}

void sdb__peer_close(struct peer_transport *transport)
{
    struct list_link *link;

    if (!transport) return;
    sdb__listener_close(transport->listener);
    drop_all(&transport->handshakes);
    for (size_t i = 0; i < PEER_CHANNEL_COUNT; i++) drop_all(&transport->channels[i].connections);
    for (size_t i = 0; i < PEER_ROUTE_BUCKETS; i++)
        while ((link = link_pop(&transport->routes[i])))
            free_route(CONTAINER_OF(link, struct peer_route, link));
    OPENSSL_cleanse(&transport->secret, sizeof transport->secret);
    OPENSSL_cleanse(&transport->accepted_secret, sizeof transport->accepted_secret);
    sdb__mem_free(transport->options.allocator, transport);
}
