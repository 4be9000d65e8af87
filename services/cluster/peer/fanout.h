/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fanout.h: sends published messages to all other nodes, once each and in order.
 *
 * Messages are numbered and kept until every target has acknowledged them, so they survive a lost
 * connection. A node misses messages only while it is not a target, or if it acknowledges nothing
 * for FANOUT_STALL_MS while the buffer is full. It never gets those from before its own start.
 *
 * It is used on the thread of its loop, and owns PEER_CHANNEL_PUBSUB.
 */
#ifndef SDB_SERVICES_CLUSTER_PEER_FANOUT_H
#define SDB_SERVICES_CLUSTER_PEER_FANOUT_H

#include <sdb/kv.h>

#include "services/cluster/peer/peer.h"

struct fanout;

/* Separate name spaces. The numbers are part of the protocol. */
enum fanout_kind { FANOUT_ROOM, FANOUT_REDIS, FANOUT_CHAT, FANOUT_KINDS };

enum { FANOUT_STALL_MS = 2000, FANOUT_BUFFER_MAX = 512 * 1024 * 1024 };

/* `max_bytes` is the size of the buffer, at most FANOUT_BUFFER_MAX. Fails with SDB_NOMEM. */
sdb_status sdb__fanout_open(struct net_loop *loop, const sdb_allocator *allocator,
                            struct peer_transport *transport, size_t max_bytes,
                            struct fanout **out_fanout);
/* Call it before the transport is closed. NULL is allowed. */
void sdb__fanout_close(struct fanout *fanout);

/* The slices are valid during the call. */
typedef void fanout_receiver(void *context, sdb_slice name, sdb_slice payload);

/* Sets the receiver of the other nodes' messages of one kind. With NULL they are discarded. */
void sdb__fanout_listen(struct fanout *fanout, enum fanout_kind kind, fanout_receiver *receiver,
                        void *context);

/*
 * Replaces the nodes that get messages; this node is not one of them. A new one starts with the
 * next message. Fails with SDB_NOMEM, and then changes nothing.
 */
sdb_status sdb__fanout_set_targets(struct fanout *fanout, const struct peer_node *nodes,
                                   size_t count);

/*
 * Asks for room for `size` more bytes of names and payloads. Fails with SDB_LIMIT if they can never
 * fit, or with SDB_BUSY while a working target is too far behind.
 */
sdb_status sdb__fanout_admit(struct fanout *fanout, size_t size);
/* Any thread. The same results, for a caller that has asked earlier whether the buffer is full. */
sdb_status sdb__fanout_check_room(const struct fanout *fanout, size_t size, bool is_full);
/*
 * Copies a message. It is not passed to this node's own receiver. One that was admitted earlier, or
 * by another node, may overfill the buffer; at twice its size, the oldest messages are given up.
 * Fails with SDB_NOMEM.
 */
sdb_status sdb__fanout_publish(struct fanout *fanout, enum fanout_kind kind, sdb_slice name,
                               sdb_slice payload);

struct fanout_stats {
    uint64_t buffered_bytes; /* 0 if every target has acknowledged everything */
    uint64_t published, received;
    uint64_t dropped; /* messages that were given up for a target, counted once for each */
};

const struct fanout_stats *sdb__fanout_stats(const struct fanout *fanout);

#endif
