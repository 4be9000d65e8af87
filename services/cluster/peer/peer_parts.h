/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_parts.h: what the files of the transport share.
 *
 * A route is the sending state for one node and channel: the connection in use, or the backoff
 * after a failure. A connection receives whether or not a route uses it. Two nodes that connect to
 * each other at the same time therefore need no tie-break: each sends on its own connection.
 */
#ifndef SDB_SERVICES_CLUSTER_PEER_PEER_PARTS_H
#define SDB_SERVICES_CLUSTER_PEER_PEER_PARTS_H

#include "engine/base/list.h"
#include "engine/base/mem.h"
#include "services/cluster/peer/peer_protocol.h"

enum { PEER_REASON_SIZE = 256, PEER_ROUTE_BUCKETS = 256, PEER_WARNINGS_MAX = 16 };

enum peer_state {
    PEER_AWAITS_HELLO,
    PEER_AWAITS_PROOF,   /* an incoming connection */
    PEER_AWAITS_VERDICT, /* an outgoing connection */
    PEER_ESTABLISHED
};

struct peer_route {
    struct list_link link;
    struct peer_transport *transport;
    enum peer_channel channel;
    struct peer_node node;
    struct peer_connection *connection; /* or NULL */
    uint64_t backoff_ns, retry_at_ns;
    struct net_timer expiry; /* frees a route that has no connection */
    char reason[PEER_REASON_SIZE];
};

struct peer_connection {
    struct list_link link; /* in `handshakes` or in its channel's `connections` */
    struct peer_transport *transport;
    struct net_stream *stream;
    struct peer_route *route; /* the route that sends on it, or NULL */
    enum peer_state state;
    enum peer_channel channel;
    bool is_outgoing;
    struct peer_node target; /* of an outgoing connection, as the caller named it */
    peer_dialed *dialed;     /* if it is to become a raw stream */
    void *dialed_context;

    bool uses_accepted_secret; /* its client has proved that one */
    struct peer_hello remote;
    struct peer_transcript transcript;
    struct peer_signer sending, receiving;
    struct buffer waiting; /* until it is established: messages, each after its u32 size */

    struct net_timer timer; /* the handshake's deadline, and then the keep-alive tick */
    uint64_t tick_ns;
    unsigned silent_ticks;
    bool has_sent;       /* since the last tick */
    uint64_t partial_ns; /* when input last ended within a frame */

    bool has_failed; /* the stream is closing, for this reason */
    enum peer_loss loss;
    char reason[PEER_REASON_SIZE];
};

struct peer_channel_state {
    struct peer_channel_options options;
    bool is_open, is_paused;
    struct list_link connections;
};

struct peer_transport {
    struct net_loop *loop;
    struct peer_options options;
    struct peer_node self;
    struct peer_secret secret, accepted_secret;
    struct net_listener *listener;
    struct peer_channel_state channels[PEER_CHANNEL_COUNT];
    struct list_link routes[PEER_ROUTE_BUCKETS];
    struct list_link handshakes; /* incoming, oldest first */
    size_t handshake_count, connection_count;
    struct peer_connection *delivering; /* inside `message`; cleared if the callback frees it */
    struct peer_stats stats;

    uint64_t warnings[PEER_WARNINGS_MAX], warnings_since_ns; /* hashes of the recent lines */
    size_t warning_count;
};

static inline const struct peer_secret *connection_secret(const struct peer_connection *connection)
{
    return connection->uses_accepted_secret ? &connection->transport->accepted_secret
                                            : &connection->transport->secret;
}

/* peer_identity.c */

static inline bool peer_accepts_host_names(const struct peer_options *options)
{
    return options->tls_client && !options->tls_name && options->host;
}

/* For a client, before its proof. After false, the connection has failed. */
bool sdb__peer_identify_server(struct peer_connection *connection);
/* For a server. Binds the transcript if the certificate has this node's host name. */
bool sdb__peer_bind_own_certificate(struct peer_connection *connection);

/* peer_transport.c */

/* Passes a line to `warn`, within its rate limit. */
void sdb__peer_warn(struct peer_transport *transport, const char *message);
/* Lets replies use an incoming connection that was just established. */
void sdb__peer_route_adopt(struct peer_connection *connection);
/* Detaches a connection from its route, which backs off if the attempt to connect has failed. */
void sdb__peer_route_release(struct peer_connection *connection);

/* peer_connection.c */

sdb_status sdb__peer_connect(struct peer_transport *transport, enum peer_channel channel,
                             const struct peer_node *to, struct peer_connection **out_connection);
void sdb__peer_accept(void *context, struct net_stream *stream);
/* Frees a connection at once, without a callback. */
void sdb__peer_drop(struct peer_connection *connection);
/* Records why the connection ends, and resets it. `lost` is called later in the turn. */
void sdb__peer_fail(struct peer_connection *connection, enum peer_loss loss, const char *format,
                    ...) __attribute__((format(printf, 3, 4)));
/* Ends the handshake: sends the waiting messages, or hands over a raw stream and is freed. */
void sdb__peer_establish(struct peer_connection *connection);
/* Sends a message of `size` bytes, or keeps it until the handshake ends. Fails with SDB_NOMEM. */
sdb_status sdb__peer_write(struct peer_connection *connection, const struct peer_part *parts,
                           size_t count, size_t size);

/* peer_handshake.c */

void sdb__peer_send_hello(struct peer_connection *connection);
/* Handles the next message of the handshake. Returns its size, or 0 if it is incomplete. */
size_t sdb__peer_handshake(struct peer_connection *connection, const uint8_t *data, size_t size);

#endif
