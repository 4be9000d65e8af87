/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_sim.c: the simulated back end.
 *
 * A connection has two endpoints. Each holds what is on its way to it (the handshake, segments, a
 * FIN, a reset) with arrival times, and has one timer for the first arrival that it can take. The
 * timers of all endpoints share one heap. A step runs the earliest of that heap's top and the
 * hosts' own work, as one turn of the host concerned.
 */
#include <errno.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/net_backend.h"
#include "engine/net/sim.h"

enum { DEFAULT_WINDOW = 256 * 1024, LARGEST_SEGMENT = 64 * 1024, FIRST_FREE_PORT = 32768 };

#define START_NS (1000 * NET_SECOND)
#define WALL_CLOCK_OFFSET_NS (1700000000 * NET_SECOND)
#define TURN_NS 1000 /* between two turns of a busy host, so that it cannot stop the clock */

struct segment {
    struct list_link link;
    uint64_t arrival_ns;
    size_t size;
    uint8_t data[];
};

struct endpoint {
    struct net_sim *sim;
    struct connection *connection;
    struct endpoint *peer;
    struct net_address address;
    struct host *host; /* both are NULL before the server accepts, and after a close */
    struct net_stream *stream;
    bool is_open, is_closed, sent_fin, awaits_window;

    uint64_t handshake_ns, fin_ns, reset_ns; /* arrivals; NET_FOREVER if none is on its way */
    uint64_t last_arrival_ns;
    struct list_link segments;
    size_t unread;
    struct net_timer timer;
};

struct connection {
    struct list_link link;
    struct endpoint client, server;
};

struct host {
    struct list_link link;
    struct net_sim *sim;
    struct net_loop *loop;
    struct net_address address;
    bool is_paused;
    int64_t skew_ns;
    uint64_t next_turn_ns;
    uint16_t next_port;
};

struct partition {
    struct net_address from, to;
    size_t min_size; /* smaller segments pass */
};

struct net_sim {
    const sdb_allocator *allocator;
    struct net_loop *network; /* never runs; it holds the clock and the endpoints' timers */
    struct net_sim_faults faults;
    uint64_t random, hash;
    struct list_link hosts, connections;
    struct partition *partitions;
    size_t partition_count, partition_capacity;
};

uint64_t sdb__netsim_now_ns(const struct net_sim *sim) { return sim->network->now_ns; }

uint64_t sdb__netsim_hash(const struct net_sim *sim) { return sim->hash; }

static void record(struct net_sim *sim, uint64_t value)
{
    sim->hash ^= value;
    sim->hash = random_next(&sim->hash);
}

static struct host *find_host(const struct net_sim *sim, const struct net_address *address)
{
    for (struct list_link *at = sim->hosts.next; at != &sim->hosts; at = at->next) {
        struct host *host = CONTAINER_OF(at, struct host, link);

        if (sdb__address_same_host(&host->address, address)) return host;
    }
    return NULL;
}

static struct net_listener *find_listener(const struct net_loop *loop, uint16_t port,
                                          bool is_datagram)
{
    for (struct list_link *at = loop->listeners.next; at != &loop->listeners; at = at->next) {
        struct net_listener *listener = CONTAINER_OF(at, struct net_listener, link);

        if (listener->options.address.port == port && listener->is_datagram == is_datagram)
            return listener;
    }
    return NULL;
}

static bool is_partitioned(const struct net_sim *sim, const struct net_address *from,
                           const struct net_address *to, size_t size)
{
    for (size_t i = 0; i < sim->partition_count; i++)
        if (size >= sim->partitions[i].min_size &&
            sdb__address_same_host(&sim->partitions[i].from, from) &&
            sdb__address_same_host(&sim->partitions[i].to, to))
            return true;
    return false;
}

/* Scheduling arrivals */

static struct segment *first_segment(const struct endpoint *endpoint)
{
    if (link_is_alone(&endpoint->segments)) return NULL;
    return CONTAINER_OF(endpoint->segments.next, struct segment, link);
}

/* The arrival of the next handshake, segment or FIN that the endpoint would take. */
static uint64_t next_in_order_ns(const struct endpoint *endpoint)
{
    if (!endpoint->is_open) return endpoint->handshake_ns;
    if (!endpoint->stream->wants_input) return NET_FOREVER;
    return first_segment(endpoint) ? first_segment(endpoint)->arrival_ns : endpoint->fin_ns;
}

static struct host *host_of(const struct endpoint *endpoint)
{
    return endpoint->host ? endpoint->host : find_host(endpoint->sim, &endpoint->address);
}

static void reschedule(struct endpoint *endpoint)
{
    struct net_sim *sim = endpoint->sim;
    const struct host *host = endpoint->is_closed ? NULL : host_of(endpoint);
    const size_t size = first_segment(endpoint) ? first_segment(endpoint)->size : 0;
    uint64_t at_ns = NET_FOREVER, now_ns = sdb__netsim_now_ns(sim);

    if (host && !host->is_paused &&
        !is_partitioned(sim, &endpoint->peer->address, &endpoint->address, size)) {
        at_ns = next_in_order_ns(endpoint);
        if (endpoint->reset_ns < at_ns) at_ns = endpoint->reset_ns;
    }
    if (at_ns == NET_FOREVER)
        sdb__timer_stop(sim->network, &endpoint->timer);
    else
        sdb__timer_start(sim->network, &endpoint->timer, at_ns > now_ns ? at_ns - now_ns : 0);
}

static void reschedule_all(struct net_sim *sim)
{
    for (struct list_link *at = sim->connections.next; at != &sim->connections; at = at->next) {
        reschedule(&CONTAINER_OF(at, struct connection, link)->client);
        reschedule(&CONTAINER_OF(at, struct connection, link)->server);
    }
}

static uint64_t draw_delay(struct net_sim *sim)
{
    const struct net_sim_faults *faults = &sim->faults;

    if (faults->max_delay_ns <= faults->min_delay_ns) return faults->min_delay_ns;
    return faults->min_delay_ns +
           random_below(&sim->random, faults->max_delay_ns - faults->min_delay_ns + 1);
}

/* Draws the arrival time of something that is sent to the endpoint now. */
static uint64_t draw_arrival(struct endpoint *to)
{
    uint64_t at_ns = sdb__netsim_now_ns(to->sim) + draw_delay(to->sim);

    if (at_ns > to->last_arrival_ns) to->last_arrival_ns = at_ns;
    return to->last_arrival_ns;
}

static void send_control(struct endpoint *to, uint64_t *arrival_ns)
{
    if (*arrival_ns == NET_FOREVER) *arrival_ns = draw_arrival(to);
    reschedule(to);
}

/* Connections */

static void discard_segments(struct endpoint *endpoint)
{
    struct list_link *link;

    while ((link = link_pop(&endpoint->segments)))
        sdb__mem_free(endpoint->sim->allocator, CONTAINER_OF(link, struct segment, link));
    endpoint->unread = 0;
}

static void reset_connection(struct connection *connection)
{
    struct endpoint *const ends[] = {&connection->client, &connection->server};

    for (size_t i = 0; i < 2; i++) {
        discard_segments(ends[i]);
        ends[i]->fin_ns = NET_FOREVER;
        ends[i]->sent_fin = true; /* nothing more is sent, so the peer sees no gap and no FIN */
        send_control(ends[i], &ends[i]->reset_ns);
    }
}

static void close_endpoint(struct endpoint *endpoint, bool resets)
{
    struct connection *connection = endpoint->connection;
    struct net_sim *sim = endpoint->sim;
    struct endpoint *peer = endpoint->peer;

    if (resets || endpoint->unread)
        send_control(peer, &peer->reset_ns);
    else if (!endpoint->sent_fin)
        send_control(peer, &peer->fin_ns);
    endpoint->is_closed = true;
    endpoint->host = NULL;
    endpoint->stream = NULL;
    discard_segments(endpoint);
    sdb__timer_stop(sim->network, &endpoint->timer);
    if (peer->stream) return;
    sdb__timer_stop(sim->network, &peer->timer); /* it is closed, or was never accepted */
    link_remove(&connection->link);
    sdb__mem_free(sim->allocator, connection);
}

static void init_endpoint(struct endpoint *endpoint, struct endpoint *peer,
                          struct connection *connection, struct net_sim *sim)
{
    *endpoint = (struct endpoint){.sim = sim,
                                  .connection = connection,
                                  .peer = peer,
                                  .handshake_ns = NET_FOREVER,
                                  .fin_ns = NET_FOREVER,
                                  .reset_ns = NET_FOREVER,
                                  .timer = {.context = endpoint}};
    link_init(&endpoint->segments);
}

static uint16_t take_port(struct host *host)
{
    if (host->next_port < FIRST_FREE_PORT) host->next_port = FIRST_FREE_PORT;
    return host->next_port++;
}

static sdb_status sim_connect(struct net_stream *stream)
{
    struct host *host = stream->loop->backend;
    struct net_sim *sim = host->sim;
    struct connection *connection = sdb__mem_alloc(sim->allocator, sizeof *connection);
    struct endpoint *client, *server;

    if (!connection) return SDB_NOMEM;
    client = stream->endpoint = &connection->client;
    server = &connection->server;
    init_endpoint(client, server, connection, sim);
    init_endpoint(server, client, connection, sim);
    client->host = host;
    client->stream = stream;
    client->address = host->address;
    client->address.port = take_port(host);
    server->address = stream->peer;
    link_append(&sim->connections, &connection->link);
    send_control(server, &server->handshake_ns);
    return SDB_OK;
}

static void sim_update_reading(struct net_stream *stream) { reschedule(stream->endpoint); }

/* Returns the size that was sent, or 0 if the segment reset the connection. */
static size_t send_segment(struct endpoint *from, size_t max)
{
    struct net_sim *sim = from->sim;
    struct endpoint *to = from->peer;
    size_t size = min_size(max, LARGEST_SEGMENT);
    struct segment *segment;

    if (sim->faults.max_segment)
        size = min_size(size, 1 + (size_t)random_below(&sim->random, sim->faults.max_segment));
    segment = random_below(&sim->random, 1000000) < sim->faults.resets_per_million
                  ? NULL
                  : sdb__mem_alloc(sim->allocator, sizeof *segment + size);
    if (!segment) {
        reset_connection(from->connection);
        return 0;
    }
    segment->size = sdb__output_peek(&from->stream->wire, segment->data, size);
    segment->arrival_ns = draw_arrival(to);
    link_append(&to->segments, &segment->link);
    to->unread += size;
    reschedule(to);
    return size;
}

static void sim_send(struct net_stream *stream)
{
    struct endpoint *from = stream->endpoint, *to = from->peer;
    size_t window = from->sim->faults.window ? from->sim->faults.window : DEFAULT_WINDOW, sent;

    if (from->sent_fin) return;
    if (to->is_closed) { /* the bytes are lost, and provoke a reset */
        send_control(from, &from->reset_ns);
        sdb__stream_sent(stream, stream->wire.size);
        return;
    }
    from->awaits_window = to->unread >= window;
    if (from->awaits_window) return;
    sent = send_segment(from, min_size(stream->wire.size, window - to->unread));
    if (sent) sdb__stream_sent(stream, sent);
}

static void sim_shutdown(struct net_stream *stream)
{
    struct endpoint *endpoint = stream->endpoint;

    if (!endpoint->sent_fin) send_control(endpoint->peer, &endpoint->peer->fin_ns);
    endpoint->sent_fin = true;
}

static void sim_close(struct net_stream *stream)
{
    close_endpoint(stream->endpoint, stream_ends_with_reset(stream));
    sdb__stream_destroy(stream);
}

/* Arrivals */

static void accept_connection(struct endpoint *endpoint, struct host *host)
{
    struct net_listener *listener = find_listener(host->loop, endpoint->address.port, false);
    struct net_stream *stream =
        listener ? sdb__stream_alloc(host->loop->poller, &endpoint->peer->address) : NULL;

    if (!stream) {
        close_endpoint(endpoint, true);
        return;
    }
    endpoint->host = host;
    endpoint->stream = stream;
    endpoint->is_open = true;
    stream->endpoint = endpoint;
    send_control(endpoint->peer, &endpoint->peer->handshake_ns);
    sdb__listener_accepted(listener, stream);
}

static void receive_segment(struct endpoint *endpoint)
{
    struct segment *segment = CONTAINER_OF(link_pop(&endpoint->segments), struct segment, link);
    struct endpoint *peer = endpoint->peer;
    struct net_sim *sim = endpoint->sim;

    endpoint->unread -= segment->size;
    if (peer->awaits_window && peer->stream) sdb__stream_mark_dirty(peer->stream);
    record(sim, sdb__digest(segment->data, segment->size, 0));
    sdb__stream_received(endpoint->stream, segment->data, segment->size);
    sdb__mem_free(sim->allocator, segment);
}

static void arrive(struct endpoint *endpoint, struct host *host)
{
    struct net_stream *stream = endpoint->stream;

    record(endpoint->sim, (uint64_t)endpoint->address.port << 16 | endpoint->peer->address.port);
    if (!stream) {
        accept_connection(endpoint, host);
        return;
    }
    if (endpoint->reset_ns < next_in_order_ns(endpoint)) {
        const int error = endpoint->is_open ? ECONNRESET : ECONNREFUSED;

        sdb__stream_send_failed(stream, error);
        sdb__stream_receive_failed(stream, error);
        return;
    }
    if (!endpoint->is_open) {
        endpoint->is_open = true;
        sdb__stream_connected(stream);
    } else if (first_segment(endpoint)) {
        receive_segment(endpoint);
    } else {
        endpoint->fin_ns = NET_FOREVER;
        sdb__stream_received(stream, NULL, 0);
    }
    reschedule(endpoint);
}

/* Running */

/* Advances to the next event, and reports it to its host. Returns NULL if it is after `until`. */
static struct host *start_turn(struct net_sim *sim, uint64_t until_ns)
{
    struct net_timer *timer = sim->network->timers;
    uint64_t at_ns = timer ? timer->deadline_ns : NET_FOREVER;
    struct host *chosen = NULL;

    for (struct list_link *at = sim->hosts.next; at != &sim->hosts; at = at->next) {
        struct host *host = CONTAINER_OF(at, struct host, link);
        uint64_t work_ns = host->is_paused ? NET_FOREVER : sdb__loop_next_work_ns(host->loop);

        if (work_ns < host->next_turn_ns) work_ns = host->next_turn_ns;
        if (work_ns >= at_ns) continue;
        at_ns = work_ns;
        chosen = host;
        timer = NULL;
    }
    if (at_ns > until_ns || at_ns == NET_FOREVER) return NULL;
    if (at_ns > sim->network->now_ns) sim->network->now_ns = at_ns;
    if (timer) chosen = host_of(timer->context);
    if (!chosen) return NULL;
    record(sim, sdb__digest(chosen->address.ip, sizeof chosen->address.ip, sim->network->now_ns));
    chosen->loop->now_ns = sim->network->now_ns;
    chosen->loop->in_turn = true;
    chosen->next_turn_ns = sim->network->now_ns + TURN_NS;
    if (timer) {
        sdb__timer_stop(sim->network, timer);
        arrive(timer->context, chosen);
    }
    return chosen;
}

static void finish_turn(struct host *host)
{
    sdb__loop_dispatch(host->loop);
    host->loop->in_turn = false;
}

bool sdb__netsim_step(struct net_sim *sim, uint64_t until_ns)
{
    struct host *host = start_turn(sim, until_ns);

    if (host) finish_turn(host);
    return host != NULL;
}

void sdb__netsim_run(struct net_sim *sim, uint64_t duration_ns)
{
    uint64_t until_ns = add_saturating(sdb__netsim_now_ns(sim), duration_ns);

    while (sdb__netsim_step(sim, until_ns)) continue;
    if (until_ns != NET_FOREVER) sim->network->now_ns = until_ns;
}

static sdb_status sim_wait(struct net_loop *loop, uint64_t timeout_ns)
{
    struct host *self = loop->backend, *host;
    struct net_sim *sim = self->sim;
    uint64_t until_ns = add_saturating(sdb__netsim_now_ns(sim), timeout_ns);

    if (until_ns < self->next_turn_ns) until_ns = self->next_turn_ns;
    loop->in_turn = false; /* while other hosts run, its clock must follow theirs */
    while ((host = start_turn(sim, until_ns)) && host != self) {
        finish_turn(host);
        if (atomic_load(&loop->stop_requested)) break;
    }
    if (!host && until_ns == NET_FOREVER)
        return FAIL(SDB_TIMEOUT, "the simulation has no more events");
    if (!host) sim->network->now_ns = until_ns;
    loop->now_ns = sdb__netsim_now_ns(sim);
    loop->in_turn = true;
    return SDB_OK;
}

/* Hosts */

static uint64_t sim_now_ns(const struct net_loop *loop)
{
    return sdb__netsim_now_ns(((const struct host *)loop->backend)->sim);
}

static uint64_t sim_unix_ns(const struct net_loop *loop)
{
    const struct host *host = loop->backend;

    return sdb__netsim_now_ns(host->sim) + WALL_CLOCK_OFFSET_NS + (uint64_t)host->skew_ns;
}

static void sim_random(struct net_loop *loop, void *out_bytes, size_t size)
{
    struct net_sim *sim = ((struct host *)loop->backend)->sim;
    uint8_t *out = out_bytes;

    for (size_t i = 0; i < size; i++) out[i] = (uint8_t)random_next(&sim->random);
}

static void sim_wake(struct net_loop *loop) { (void)loop; /* each step looks at every host */ }

static void sim_destroy(struct net_loop *loop)
{
    struct host *host = loop->backend;

    link_remove(&host->link);
    reschedule_all(host->sim);
    sdb__mem_free(host->sim->allocator, host);
}

static sdb_status sim_listen(struct net_listener *listener)
{
    struct host *host = listener->loop->backend;
    uint16_t port = listener->options.address.port;

    if (!port) port = take_port(host);
    if (find_listener(listener->loop, port, listener->is_datagram))
        return FAIL(SDB_BUSY, "cannot listen on port %u: it is in use", (unsigned)port);
    listener->options.address = host->address;
    listener->options.address.port = port;
    return SDB_OK;
}

/* A simulated accept never fails, so a listener never pauses. */
static void sim_update_accepting(struct net_listener *listener) { (void)listener; }

static void sim_unlisten(struct net_listener *listener)
{
    if (listener->is_datagram)
        sdb__datagram_discard_delayed((struct net_datagram_socket *)listener);
    sdb__mem_free(listener->loop->allocator, listener);
}

static sdb_status sim_send_datagram(struct net_datagram_socket *socket,
                                    const struct net_address *to, const void *data, size_t size)
{
    const struct net_address *from = sdb__datagram_address(socket);
    struct net_sim *sim = ((struct host *)socket->listener.loop->backend)->sim;
    const struct host *host = is_partitioned(sim, from, to, 0) ? NULL : find_host(sim, to);
    struct net_listener *receiver = host ? find_listener(host->loop, to->port, true) : NULL;
    int copies = 1 + (random_below(&sim->random, 1000000) < sim->faults.duplicates_per_million);

    record(sim, sdb__digest(data, size, to->port));
    if (!receiver || random_below(&sim->random, 1000000) < sim->faults.drops_per_million)
        return SDB_OK;
    while (copies--)
        sdb__datagram_deliver_later((struct net_datagram_socket *)receiver, from, data, size,
                                    draw_delay(sim));
    return SDB_OK;
}

static const struct net_backend_ops sim_ops = {
    .name = "simulated",
    .now_ns = sim_now_ns,
    .unix_ns = sim_unix_ns,
    .random = sim_random,
    .wait = sim_wait,
    .wake = sim_wake,
    .destroy = sim_destroy,
    .listen = sim_listen,
    .update_accepting = sim_update_accepting,
    .unlisten = sim_unlisten,
    .send_datagram = sim_send_datagram,
    .connect = sim_connect,
    .update_reading = sim_update_reading,
    .send = sim_send,
    .shutdown = sim_shutdown,
    .close = sim_close,
};

sdb_status sdb__netsim_add_host(struct net_sim *sim, const sdb_allocator *allocator,
                                const struct net_address *address, struct net_loop **out_loop)
{
    struct net_loop *loop;
    struct host *host;

    if (find_host(sim, address)) return FAIL(SDB_BUSY, "a simulated host already has this address");
    loop = sdb__loop_alloc(allocator);
    host = loop ? sdb__mem_alloc(sim->allocator, sizeof *host) : NULL;
    if (!host) {
        sdb__loop_free(loop);
        return SDB_NOMEM;
    }
    *host = (struct host){.sim = sim, .loop = loop, .address = *address};
    loop->backend = host;
    loop->ops = &sim_ops;
    link_append(&sim->hosts, &host->link);
    reschedule_all(sim);
    *out_loop = loop;
    return SDB_OK;
}

void sdb__netsim_pause(struct net_loop *loop, bool paused)
{
    struct host *host = loop->backend;

    host->is_paused = paused;
    reschedule_all(host->sim);
}

void sdb__netsim_skew_clock(struct net_loop *loop, int64_t offset_ns)
{
    ((struct host *)loop->backend)->skew_ns = offset_ns;
}

/* The network */

void sdb__netsim_set_faults(struct net_sim *sim, const struct net_sim_faults *faults)
{
    sim->faults = *faults;
}

sdb_status sdb__netsim_partition(struct net_sim *sim, const struct net_address *from,
                                 const struct net_address *to)
{
    return sdb__netsim_hold_large(sim, from, to, 0);
}

sdb_status sdb__netsim_hold_large(struct net_sim *sim, const struct net_address *from,
                                  const struct net_address *to, size_t min_size)
{
    TRY(sdb__mem_reserve(sim->allocator, &sim->partitions, &sim->partition_capacity,
                         sim->partition_count + 1, sizeof *sim->partitions));
    sim->partitions[sim->partition_count++] = (struct partition){*from, *to, min_size};
    reschedule_all(sim);
    return SDB_OK;
}

void sdb__netsim_heal(struct net_sim *sim)
{
    sim->partition_count = 0;
    reschedule_all(sim);
}

void sdb__netsim_reset(struct net_sim *sim, const struct net_address *a,
                       const struct net_address *b)
{
    for (struct list_link *at = sim->connections.next; at != &sim->connections; at = at->next) {
        struct connection *connection = CONTAINER_OF(at, struct connection, link);
        const struct net_address *from = &connection->client.address;
        const struct net_address *to = &connection->server.address;

        if ((sdb__address_same_host(from, a) && sdb__address_same_host(to, b)) ||
            (sdb__address_same_host(from, b) && sdb__address_same_host(to, a)))
            reset_connection(connection);
    }
}

sdb_status sdb__netsim_new(const sdb_allocator *allocator, uint64_t seed, struct net_sim **out_sim)
{
    struct net_loop *network = sdb__loop_alloc(allocator);
    struct net_sim *sim = network ? sdb__mem_alloc(network->allocator, sizeof *sim) : NULL;

    if (!sim) {
        sdb__loop_free(network);
        return SDB_NOMEM;
    }
    *sim = (struct net_sim){.allocator = network->allocator, .network = network, .random = seed};
    network->in_turn = true;
    network->now_ns = START_NS;
    link_init(&sim->hosts);
    link_init(&sim->connections);
    *out_sim = sim;
    return SDB_OK;
}

void sdb__netsim_free(struct net_sim *sim)
{
    struct list_link *link;

    if (!sim) return;
    while ((link = link_pop(&sim->hosts)))
        sdb__loop_free(CONTAINER_OF(link, struct host, link)->loop);
    sdb__loop_free(sim->network);
    sdb__mem_free(sim->allocator, sim->partitions);
    sdb__mem_free(sim->allocator, sim);
}
