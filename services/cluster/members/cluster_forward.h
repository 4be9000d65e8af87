/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_forward.h: what cluster_forward.c and cluster_forward_watch.c share. */
#ifndef SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_FORWARD_H
#define SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_FORWARD_H

#include "services/cluster/members/cluster.h"

#define FIRST_PAUSE_NS NET_MS

/* A stream to the leader. */
struct upstream {
    struct list_link link; /* in the idle list, while `forward` is NULL */
    struct cluster *cluster;
    struct forward *forward;
    uint64_t node_id;
    struct peer_connection *dial; /* until it has a stream */
    struct net_stream *stream;
    struct net_timer idle_timer;
    uint64_t idle_since_ns; /* the end of its last reply; or 0 */
};

struct forward {
    struct list_link link;
    struct cluster *cluster;
    struct api_request *request; /* exactly one of these two is set */
    struct leader_call *call;
    uint64_t deadline_ns, pause_ns;
    /* Without an upstream, the next attempt. With one, the end of waiting for it. */
    struct net_timer timer;
    struct upstream *upstream;
    bool has_hung_up;
    bool has_pings; /* a ping has come, or the leader's interval is known */
    uint64_t sent_ns;
    uint64_t promised_ns;  /* the leader was told that a reply is awaited until then */
    unsigned silent_ticks; /* since the last input */

    /* The reply. */
    size_t examined;
    int status; /* 0 until the head has arrived */
    bool is_reusable, is_relaying, is_paused;
    struct http_body body;
    struct text_writer collected; /* for a call */
};

static inline struct net_loop *loop_of(const struct cluster *cluster)
{
    return cluster->server->loop;
}

static inline uint64_t silence_tick_ns(const struct cluster *cluster)
{
    return cluster->election_timeout_ms * NET_MS / HTTP_TICKS_PER_PING;
}

/* Closes the pooled streams. */
void sdb__forwarder_close_idle(struct forwarder *forwarder);
/* The leader will not answer on this stream. Tries again or fails, which frees the forward. */
void sdb__forward_give_up(struct forward *forward, bool was_sent);

#endif
