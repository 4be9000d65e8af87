/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dns_server.c: serves dns_zone.h over UDP and TCP on one port.
 *
 * Every node answers from its local database, without a read barrier, so names resolve even
 * without a quorum. DNS has no authentication, so the number of queries that the readers have is
 * bounded. A connection has one at a time, which keeps its responses in order.
 */
#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/list.h"
#include "engine/base/status.h"
#include "engine/net/datagram.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/cluster/discovery/discovery.h"
#include "services/cluster/discovery/dns_zone.h"

#define IDLE_NS (10 * NET_SECOND)

enum { MAX_CONNECTIONS = 256, PORT_ATTEMPTS = 16, SIZE_BYTES = 2 };
/* Further datagrams are dropped, and asked again. Connections have room beyond them. */
enum { MAX_UDP_READS = 256, MAX_DNS_READS = MAX_UDP_READS + MAX_CONNECTIONS };

static const struct setting settings[] = {
    {"dns.listen", SETTING_TEXT, "", "The HOST:PORT of DNS for services; empty means off", 0, 0,
     NULL},
    {"dns.domain", SETTING_TEXT, "sdb", "The domain of the names, as in web.service.sdb", 0, 0,
     NULL},
    {"dns.ttl", SETTING_DURATION, "1s", "How long resolvers may cache an answer", 0, 86400000,
     NULL},
    {"dns.allow_unauthenticated", SETTING_FLAG, "off",
     "Allow a dns.listen that is not a loopback address, although DNS needs no token", 0, 0, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

struct dns_server {
    sdb_server *server;
    struct dns_zone zone;
    struct net_datagram_socket *socket;
    struct net_listener *listener;
    struct list_link connections; /* the longest idle first */
    size_t connection_count, read_count;
};

struct dns_connection {
    struct dns_server *dns;
    struct net_stream *stream;
    struct list_link link;
    struct net_timer idle_timer;
    struct dns_read *read; /* of its current query, or NULL */
};

/* A query on its way to a reader and back. */
struct dns_read {
    struct server_read read;
    struct dns_server *dns;
    struct dns_connection *connection; /* NULL for a datagram, or once it has closed */
    struct net_address from;
    struct dns_zone zone; /* a copy, which counts only this query */
    bool is_tcp;
    size_t query_size, response_size;
    uint8_t bytes[]; /* the query, SIZE_BYTES, and the response */
};

static uint8_t *response_of(struct dns_read *query)
{
    return query->bytes + query->query_size + SIZE_BYTES;
}

static sdb_status answer_query(void *context)
{
    struct dns_read *query = context;

    query->response_size = sdb__dns_answer(&query->zone, query->bytes, query->query_size,
                                           query->is_tcp, response_of(query));
    return SDB_OK;
}

static void respond_on_connection(struct dns_read *query);

static void send_dns_response(void *context, sdb_status status)
{
    struct dns_read *query = context;
    struct dns_server *dns = query->dns;

    (void)status; /* a failure is a response too */
    dns->read_count--;
    dns->zone.queries += query->zone.queries;
    dns->zone.nxdomains += query->zone.nxdomains;
    dns->zone.errors += query->zone.errors;
    dns->zone.truncations += query->zone.truncations;
    if (query->connection)
        respond_on_connection(query);
    else if (!query->is_tcp && query->response_size && dns->socket) /* if lost, it is asked again */
        ASIDE(sdb__datagram_send(dns->socket, &query->from, response_of(query),
                                 query->response_size));
    sdb__mem_free(dns->server->allocator, query);
}

/* Returns NULL at the limit, or without memory. */
static struct dns_read *submit_query(struct dns_server *dns, const uint8_t *data, size_t size,
                                     bool is_tcp)
{
    const struct dns_zone *zone = &dns->zone;
    const size_t room = size + SIZE_BYTES + (is_tcp ? DNS_MESSAGE_MAX : DNS_UDP_MAX);
    struct dns_read *query;

    if (dns->read_count >= (is_tcp ? MAX_DNS_READS : MAX_UDP_READS)) return NULL;
    query = sdb__mem_alloc(dns->server->allocator, sizeof *query + room);
    if (!query) return NULL;
    *query = (struct dns_read){
        {.run = answer_query, .done = send_dns_response, .context = query}, dns,
        .zone = {zone->db, zone->allocator, zone->domain, zone->ttl_seconds,
                 .random = random_next(&dns->zone.random)},
        .is_tcp = is_tcp, .query_size = size};
    if (size) memcpy(query->bytes, data, size);
    dns->read_count++;
    sdb__read_submit(dns->server, &query->read);
    return query;
}

static void on_datagram(void *context, const struct net_address *from, const uint8_t *data,
                        size_t size)
{
    struct dns_read *query = submit_query(context, data, size, false);

    if (query) query->from = *from;
}

/* ---- TCP ---------------------------------------------------------------------------------- */

static void free_connection(struct dns_connection *connection)
{
    struct dns_server *dns = connection->dns;

    sdb__timer_stop(dns->server->loop, &connection->idle_timer);
    if (connection->read) connection->read->connection = NULL;
    link_remove(&connection->link);
    dns->connection_count--;
    sdb__mem_free(dns->server->allocator, connection);
}

static void close_connection(void *context)
{
    struct dns_connection *connection = context;

    sdb__stream_set_handler(connection->stream, NULL, NULL);
    if (sdb__stream_queued(connection->stream))
        sdb__stream_abort(connection->stream);
    else
        sdb__stream_close_idle(connection->stream);
    free_connection(connection);
}

static void close_longest_idle(struct dns_server *dns)
{
    close_connection(CONTAINER_OF(link_pop(&dns->connections), struct dns_connection, link));
}

static void note_activity(struct dns_connection *connection)
{
    link_remove(&connection->link);
    link_append(&connection->dns->connections, &connection->link);
    sdb__timer_start(connection->dns->server->loop, &connection->idle_timer, IDLE_NS);
}

static void respond_on_connection(struct dns_read *query)
{
    struct dns_connection *connection = query->connection;
    uint8_t *message = response_of(query) - SIZE_BYTES;

    connection->read = NULL;
    if (!query->response_size) {
        sdb__stream_close(connection->stream);
        return;
    }
    (void)dns_put_u16(message, query->response_size);
    sdb__stream_write(connection->stream, message, SIZE_BYTES + query->response_size);
    note_activity(connection);
    if (!sdb__stream_is_full(connection->stream)) sdb__stream_resume(connection->stream);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct dns_connection *connection = context;

    assert(!connection->read);
    if (size < SIZE_BYTES || size - SIZE_BYTES < dns_get_u16(data)) return 0;
    connection->read = submit_query(connection->dns, data + SIZE_BYTES, dns_get_u16(data), true);
    if (!connection->read) {
        sdb__stream_close(connection->stream);
        return size;
    }
    connection->read->connection = connection;
    sdb__stream_pause(connection->stream);
    return SIZE_BYTES + connection->read->query_size;
}

static void on_drained(void *context)
{
    const struct dns_connection *connection = context;

    if (!connection->read) sdb__stream_resume(connection->stream);
}

static void on_closed(void *context, sdb_status status)
{
    (void)status;
    free_connection(context);
}

static void on_accepted(void *context, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .drained = on_drained, .closed = on_closed};
    struct dns_server *dns = context;
    struct dns_connection *connection = sdb__mem_alloc(dns->server->allocator, sizeof *connection);

    if (!connection) {
        sdb__stream_abort(stream);
        return;
    }
    if (dns->connection_count == MAX_CONNECTIONS) close_longest_idle(dns);
    *connection = (struct dns_connection){
        dns, stream, .idle_timer = {.run = close_connection, .context = connection}};
    link_init(&connection->link);
    note_activity(connection);
    dns->connection_count++;
    sdb__stream_set_handler(stream, &handler, connection);
}

/* ---- the service -------------------------------------------------------------------------- */

static bool is_enabled(const sdb_server *server)
{
    return *sdb__setting_text(server, "dns.listen");
}

static void stop_dns(void *state)
{
    struct dns_server *dns = state;

    sdb__listener_close(dns->listener);
    sdb__datagram_close(dns->socket);
    dns->listener = NULL;
    dns->socket = NULL;
    while (dns->connection_count) close_longest_idle(dns);
}

static void free_dns(void *state)
{
    sdb__mem_free(((struct dns_server *)state)->server->allocator, state);
}

static sdb_status open_sockets(struct dns_server *dns, const struct net_address *address)
{
    const struct net_listen_options tcp = {*address, .accepted = on_accepted, .context = dns};
    struct net_datagram_options udp = {.received = on_datagram, .context = dns};

    TRY(sdb__listener_open(dns->server->loop, &tcp, &dns->listener));
    udp.address = *sdb__listener_address(dns->listener);
    return sdb__datagram_open(dns->server->loop, &udp, &dns->socket);
}

static sdb_status set_up(struct dns_server *dns)
{
    sdb_server *server = dns->server;
    const char *domain = dns->zone.domain, *bound;
    struct dns_name name = {0};
    struct net_address address;
    sdb_status status = SDB_BUSY;

    if (!*domain || strlen(domain) > DNS_DOMAIN_MAX || !sdb__dns_name_append(&name, domain) ||
        strpbrk(domain, " \t,:/\\"))
        return FAIL(SDB_INVALID, "dns.domain must be a domain name of at most %d bytes",
                    DNS_DOMAIN_MAX);
    TRY(sdb__server_listen_address(server, "dns.listen", &address));
    if (!sdb__address_is_loopback(&address) &&
        !sdb__setting_number(server, "dns.allow_unauthenticated"))
        return FAIL(SDB_INVALID, "DNS needs no token, so anyone who can reach %s could list the "
                    "instances of a service; set dns.allow_unauthenticated = on to accept that",
                    sdb__setting_text(server, "dns.listen"));
    /* A port that is free for TCP may be taken for UDP. */
    for (unsigned i = 0; status == SDB_BUSY && i < (address.port ? 1 : PORT_ATTEMPTS); i++) {
        stop_dns(dns);
        status = open_sockets(dns, &address);
    }
    TRY(status);
    bound = sdb__server_record_address(server, "dns", sdb__datagram_address(dns->socket));
    SERVER_LOG(server, LEVEL_INFO, "listening", LOG_TEXT("protocol", "dns"),
               LOG_TEXT("address", bound), LOG_TEXT("tls", "off"), LOG_TEXT("auth", "off"));
    return SDB_OK;
}

static sdb_status start_dns(sdb_server *server, void **out_state)
{
    struct dns_server *dns = sdb__mem_zalloc(server->allocator, 1, sizeof *dns);
    sdb_status status;

    if (!dns) return SDB_NOMEM;
    dns->server = server;
    dns->zone = (struct dns_zone){
        server->db, server->allocator, sdb__setting_text(server, "dns.domain"),
        .ttl_seconds = (uint32_t)(sdb__setting_number(server, "dns.ttl") / 1000)};
    sdb__loop_random(server->loop, &dns->zone.random, sizeof dns->zone.random);
    link_init(&dns->connections);
    status = set_up(dns);
    if (status == SDB_OK) {
        *out_state = dns;
    } else {
        stop_dns(dns);
        free_dns(dns);
    }
    return status;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct dns_zone *zone = &((const struct dns_server *)state)->zone;

    sdb__metric_write(out, METRIC_COUNTER, "sdb_dns_queries_total", "DNS queries.", zone->queries);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_dns_nxdomain_total",
                      "Queries for a name that does not exist.", zone->nxdomains);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_dns_errors_total",
                      "Queries that were malformed, were refused or have failed.", zone->errors);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_dns_truncated_total",
                      "Answers that were too large for UDP.", zone->truncations);
}

const struct service sdb__service_dns = {
    .name = "dns", .settings = settings, .is_enabled = is_enabled, .start = start_dns,
    .metrics = write_metrics, .drain = stop_dns, .stop = stop_dns, .free = free_dns};
