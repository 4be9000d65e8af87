/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer.h: the authenticated message transport between the nodes of a cluster.
 *
 * A node listens on one address. Messages travel on numbered channels, and each channel has its own
 * TCP connection to each peer, so a snapshot or a paused receiver never delays a heartbeat. There
 * is no list of peers to maintain: the first message to a node opens the connection, and a reply
 * uses the connection that the request came on.
 *
 * Delivery. On one channel, the messages to one node arrive in order and at most once. If their
 * connection fails, `lost` is called: an unknown number of the last ones is lost, or may still
 * arrive after later ones. The transport never sends a message again.
 *
 * Authentication. Both ends prove that they hold the cluster secret, without sending it, and every
 * message carries a tag under a key of its connection. Only TLS also encrypts the messages.
 * docs/format/peer.md specifies the protocol.
 *
 * A transport is used on the thread of its loop. Callbacks run inside a turn, never inside a
 * function of this header, and may call any of them except sdb__peer_close.
 */
#ifndef SDB_SERVICES_CLUSTER_PEER_PEER_H
#define SDB_SERVICES_CLUSTER_PEER_PEER_H

#include "engine/net/loop.h"

struct peer_transport;
struct peer_connection;

/* The numbers are part of the protocol. */
enum peer_channel {
    PEER_CHANNEL_JOIN = 0,
    PEER_CHANNEL_RAFT = 1,     /* votes, heartbeats and other small messages */
    PEER_CHANNEL_RAFT_LOG = 2, /* log entries */
    PEER_CHANNEL_SNAPSHOT = 3,
    PEER_CHANNEL_FORWARD = 4, /* requests that another node must answer */
    PEER_CHANNEL_GOSSIP = 5,
    PEER_CHANNEL_PUBSUB = 6,
    PEER_CHANNEL_STATUS = 7,
    PEER_CHANNEL_HTTP = 8, /* raw streams with forwarded requests */
    PEER_CHANNEL_RESP = 9,
    PEER_CHANNEL_KEEPALIVE = 10, /* from a member whose loop is stalled */
    PEER_CHANNEL_SHARD_CALL = 11, /* requests to shard groups, and their replies */
    PEER_CHANNEL_SHARD_RAFT = 12, /* this and the next two: channels 0 to 3 of all shard groups */
    PEER_CHANNEL_SHARD_LOG = 13,
    PEER_CHANNEL_SHARD_SNAPSHOT = 14,
    PEER_CHANNEL_SHARD_RELAY = 15, /* link reports, and shard calls by way of a third node */
    PEER_CHANNEL_LEADERLESS = 20,
    PEER_CHANNEL_LEADERLESS_BACKUP = 21,
    PEER_CHANNEL_S3 = 23, /* raw streams with forwarded S3 writes */
    PEER_CHANNEL_COUNT = 32 /* the other numbers below this one are free */
};

enum {
    PEER_MESSAGE_MAX = 1024 * 1024 * 1024,
    PEER_SECRET_MAX = 1024,
    PEER_HOST_SIZE = 256,
    PEER_HANDSHAKES_MAX = 256,  /* incoming connections that are not yet authenticated */
    PEER_CONNECTIONS_MAX = 8192 /* all connections */
};

/* The sender or the destination of a message. */
struct peer_node {
    uint64_t id; /* as a destination, 0 means whichever node listens at `address` */
    struct net_address address;
    bool is_joining; /* of a sender: it had no cluster id when the connection was established */
};

/* The host name that the operator gave for a destination, which has this id and address. */
struct peer_name {
    struct peer_node node;
    char host[PEER_HOST_SIZE]; /* "" if only an IP address was given */
};

struct peer_options {
    const sdb_allocator *allocator; /* NULL means malloc */
    struct net_address listen;      /* port 0 picks a free port */
    /* Where the other nodes reach this one. Port 0 means the bound address. */
    struct net_address advertise;
    uint64_t node_id;    /* not 0 */
    uint64_t cluster_id; /* 0 until the node has joined a cluster */
    const void *secret;  /* copied; an empty secret admits every node that has an empty one */
    size_t secret_size;
    /* Optional, and copied: nodes that connect may use this one instead. */
    const void *accepted_secret;
    size_t accepted_secret_size;
    /* Both or neither; borrowed. A peer's certificate must have `tls_name`, or if NULL its IP. */
    struct net_tls *tls_server, *tls_client;
    const char *tls_name;
    /*
     * Optional and borrowed: this node's host name, or "". Without `tls_name`, it lets certificates
     * have a host name instead of the IP address (peer_identity.c).
     */
    const char *host;
    const struct peer_name *names; /* the loop's thread may change the items */
    size_t name_count;
    /*
     * The limit for a handshake, and for silence on a connection, which carries pings. A connection
     * uses the lower value of its two ends, and at least 40 ms. 0 means 5 seconds.
     */
    uint64_t timeout_ns;
    /* The delay between attempts to connect doubles from 10 ms up to this. 0 means 500 ms. */
    uint64_t max_backoff_ns;
    /*
     * Optional: a line for the operator, such as why a node was refused or has refused this one.
     * It holds no text from the network. A line is not repeated within 10 seconds, and at most 16
     * are reported in that time.
     */
    void (*warn)(void *context, const char *message);
    /*
     * Optional: a member of a cluster that this node is not in has called another node at this
     * address, and is refused. Without `has_secret`, `from` is only its claim. The callback must
     * not close the transport.
     */
    void (*misdirected)(void *context, const struct peer_node *from, bool has_secret);
    void *context;
};

/*
 * Starts to listen. Fails with SDB_BUSY if the address is in use, SDB_INVALID (as for a wildcard
 * address without `advertise`), SDB_IO or SDB_NOMEM.
 */
sdb_status sdb__peer_open(struct net_loop *loop, const struct peer_options *options,
                          struct peer_transport **out_transport);
/*
 * Creates a transport that does not listen, for another loop and thread, with the ids, address and
 * credentials that `model` has now. The two must not send on the same channel. It has no `warn`.
 */
sdb_status sdb__peer_open_sender(struct net_loop *loop, const struct peer_transport *model,
                                 struct peer_transport **out_transport);
/*
 * Closes all connections, without callbacks. Queued messages are still sent if the loop goes on
 * turning. Call it before sdb__loop_free. NULL is allowed.
 */
void sdb__peer_close(struct peer_transport *transport);

/* This node's id and advertised address. */
const struct peer_node *sdb__peer_self(const struct peer_transport *transport);
uint64_t sdb__peer_cluster_id(const struct peer_transport *transport);
/* Sets the id, once, when the node has joined. Existing connections stay open. */
void sdb__peer_set_cluster_id(struct peer_transport *transport, uint64_t cluster_id);

/* Formats the IP address as certificates have it, without port and brackets. */
const char *sdb__peer_format_ip(const struct net_address *address, char room[NET_ADDRESS_TEXT_MAX]);

/* Channels */

enum peer_loss {
    /* No connection was established, so none of the waiting messages was delivered. */
    PEER_REFUSED,     /* nothing listens there, or another node does: the process is gone */
    PEER_UNREACHABLE, /* no answer in time, or the node has not yet joined or opened the channel */
    PEER_REJECTED,    /* wrong secret, cluster, protocol version or certificate */
    PEER_EXPIRED,     /* a rejection because either node's certificate has expired */
    /* An established connection has ended. Any of the last messages may have been delivered. */
    PEER_RESET, /* closed or reset by the other end, as when its process exits */
    PEER_BROKEN /* silent for `timeout_ns`, or a protocol violation, or a local failure */
};

static inline bool peer_is_rejection(enum peer_loss loss)
{
    return loss == PEER_REJECTED || loss == PEER_EXPIRED;
}

/* A channel has either `message` or `accepted`. The other callbacks may be NULL. */
struct peer_channel_options {
    /* `from` and `data` are valid during the call. `from` is a valid destination for a reply. */
    void (*message)(void *context, const struct peer_node *from, const uint8_t *data, size_t size);
    /* A connection to or from `node` has failed. `reason` is a complete error message. */
    void (*lost)(void *context, const struct peer_node *node, enum peer_loss loss,
                 const char *reason);
    /* The queue to `node` was full and is nearly empty again. */
    void (*drained)(void *context, const struct peer_node *node);
    /* A node has opened a raw stream. The callee must set the stream's handler, or abort it. */
    void (*accepted)(void *context, const struct peer_node *from, struct net_stream *stream);
    void *context;
    size_t max_message; /* in both directions; 0 means 1 MiB; at most PEER_MESSAGE_MAX */
    size_t max_queued;  /* bytes for each node; 0 means 8 MiB; at least NET_HIGH_WATER is used */
    /* Whether the channel works while one of its ends has no cluster id. */
    bool allows_joining;
};

/* Opens a channel for sending and receiving. Until then, its incoming connections are refused. */
void sdb__peer_open_channel(struct peer_transport *transport, enum peer_channel channel,
                            const struct peer_channel_options *options);
/* Closes the channel's connections. No callback follows. */
void sdb__peer_close_channel(struct peer_transport *transport, enum peer_channel channel);

/*
 * Queues a copy of a message, which may be empty, and connects if necessary. After a failure the
 * message is certain not to be delivered:
 *   SDB_BUSY     `max_queued` bytes or more are waiting for this node; `drained` or `lost` follows
 *   SDB_IO       the last attempt to connect failed and the next is not yet due; the error message
 *                is the reason for that failure
 *   SDB_LIMIT    the message is larger than `max_message`, or there are too many connections
 *   SDB_INVALID  the channel is not open for messages, or `to` is this node
 *   SDB_NOMEM
 */
sdb_status sdb__peer_send(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *to, const void *data, size_t size);

struct peer_part {
    const void *data;
    size_t size;
};

/* The same, for a message that is the concatenation of `count` parts. */
sdb_status sdb__peer_send_parts(struct peer_transport *transport, enum peer_channel channel,
                                const struct peer_node *to, const struct peer_part *parts,
                                size_t count);

/* Whether a send would fail with SDB_BUSY. If so, `drained` or `lost` follows. */
bool sdb__peer_is_full(struct peer_transport *transport, enum peer_channel channel,
                       const struct peer_node *to);

/* Whether part of a message from the node at this address has arrived since that time. */
bool sdb__peer_is_receiving(const struct peer_transport *transport, enum peer_channel channel,
                            const struct net_address *from, uint64_t since_ns);

/* Stops or restarts the calls of `message` on a channel. The senders' queues fill meanwhile. */
void sdb__peer_pause(struct peer_transport *transport, enum peer_channel channel, bool paused);

/*
 * Closes a channel's connections with a node, as when it has left the cluster. Queued messages are
 * still sent on an established connection. `lost` is called only at the other end.
 */
void sdb__peer_disconnect(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *node);

/*
 * Raw streams. After the handshake the connection belongs to its new owner, and has no frames,
 * pings or tags: only TLS protects it against a party that is on the network path.
 */

/* Gets the stream, whose handler it must set or which it must abort; or NULL, and the reason. */
typedef void peer_dialed(void *context, struct net_stream *stream, enum peer_loss loss,
                         const char *reason);

/*
 * Opens a new stream on a channel that has `accepted` at both ends. There is no backoff. `done` is
 * called once, unless the dial is cancelled or the channel is closed; `*out_dial` is valid until
 * then. Fails with SDB_INVALID, SDB_LIMIT, SDB_IO or SDB_NOMEM, and then makes no callback.
 */
sdb_status sdb__peer_dial(struct peer_transport *transport, enum peer_channel channel,
                          const struct peer_node *to, peer_dialed *done, void *context,
                          struct peer_connection **out_dial);
void sdb__peer_cancel_dial(struct peer_connection *dial);

struct peer_stats {
    uint64_t connections; /* established now; the others count from the start */
    uint64_t messages_sent, messages_received, bytes_sent, bytes_received;
    uint64_t connections_lost; /* calls of `lost` */
    uint64_t rejections;       /* incoming connections that failed to authenticate */
};

const struct peer_stats *sdb__peer_stats(const struct peer_transport *transport);

#endif
