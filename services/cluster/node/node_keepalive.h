/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_keepalive.h: speaks for a member whose loop is busy.
 *
 * The loop also serves clients, and one of its callbacks may run or block for longer than an
 * election timeout. A thread with its own connections then tells the other members that this one
 * is alive. They treat that as an empty heartbeat, or as a reply to one: it delays an election, but
 * confirms no read and no write. A stopped process sends nothing, and is replaced as usual.
 */
#ifndef SDB_SERVICES_CLUSTER_NODE_NODE_KEEPALIVE_H
#define SDB_SERVICES_CLUSTER_NODE_NODE_KEEPALIVE_H

#include "services/cluster/node/node_codec.h"

struct node_keepalive;

/* What to send if the loop does not report again within two heartbeats. */
struct keepalive_report {
    struct node_message message;
    uint64_t max_stall_ns; /* after this the loop counts as dead, and nothing more is sent */
    size_t count;
    struct peer_node members[NODE_MAX_MEMBERS];
};

/* Starts the thread. The transport has its cluster id. Fails with SDB_NOMEM or SDB_IO. */
sdb_status sdb__keepalive_start(const sdb_allocator *allocator,
                                const struct peer_transport *transport, uint64_t heartbeat_ns,
                                struct node_keepalive **out_keepalive);
/* Ends the thread and frees everything. NULL is allowed. */
void sdb__keepalive_stop(struct node_keepalive *keepalive);

/* The loop calls it once for each heartbeat. */
void sdb__keepalive_report(struct node_keepalive *keepalive, const struct keepalive_report *report);

#endif
