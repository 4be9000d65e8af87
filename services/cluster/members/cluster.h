/* SPDX-License-Identifier: Apache-2.0 */
/* cluster.h: the service that makes a server a member of a cluster. */
#ifndef SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_H
#define SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_H

#include "engine/net/http_parser.h"
#include "services/core/api.h"
#include "services/core/leadership.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/cluster/members/cluster_master_key.h"
#include "services/cluster/node/node.h"

extern const struct service sdb__service_cluster;

/* A member is named by its id or a prefix of it, its cluster address, or its HTTP address. */
sdb_status sdb__cluster_find_member(const struct node_member *members, size_t count,
                                    const char *name, const struct node_member **out_member);

/* The rest is private to services/cluster/members. */

/* Cancels the dial or resets the stream, whichever is set, without a callback. Clears both. */
void sdb__cluster_disconnect(struct peer_connection **dial, struct net_stream **stream);

#define CLUSTER_PROBE_PATH "/peer/probe"

/* What is known of the path to the current leader. */
struct forward_probe {
    struct net_timer timer;       /* the end of the running probe, or else the next one */
    struct peer_connection *dial; /* until it has a stream */
    struct net_stream *stream;
    uint64_t started_ns;
    size_t examined;
    int status; /* 0 until the head of the reply has arrived */
    struct http_body body;

    uint64_t ping_interval_ms; /* the leader's; 0 until a probe has passed */
    unsigned failures;         /* in a row */
    uint64_t failing_since_ns;
    char problem[320]; /* or "" */
    bool met_expiry;   /* the last dial has failed because of an expired certificate */
};

struct forwarder {
    struct list_link forwards; /* every request that is being forwarded */
    struct list_link idle;    /* connections to the leader, the most recently used last */
    size_t connection_count;
    uint64_t leader; /* as of the last change */
    bool is_stopped;

    /* While requests are with the leader, read barriers check that it is still there. */
    struct net_timer probe_timer;
    struct durable_wait probe;
    bool is_probing;

    struct net_timer silence_timer; /* ticks while there are requests */
    struct forward_probe path;

    struct metric forwarded, retries;
};

/* cluster.join, as it was last resolved. A worker owns it during a lookup. */
struct seed_lookup {
    struct net_address seeds[NODE_MAX_SEEDS];
    struct peer_name names[NODE_MAX_SEEDS]; /* the unused ones have port 0 */
    size_t count;
    bool has_names;
    char problem[256]; /* of a name that is left out, or "" */
};

/* A leader counts the checks in a row in which no follower could forward to it, or one could. */
struct cluster_health {
    struct net_timer timer;
    unsigned shunned_checks, reached_checks;
    bool was_fault_shared; /* when this node last followed, no follower could forward */
    bool is_yielding;
    struct node_wait yield;
};

struct cluster {
    sdb_server *server;
    struct raft_node *node;
    struct peer_transport *peers;
    struct net_tls *tls_server, *tls_client;
    struct net_address seeds[NODE_MAX_SEEDS]; /* as of the start */
    struct peer_name seed_names[NODE_MAX_SEEDS]; /* as of the last lookup */
    char host[PEER_HOST_SIZE];                   /* this node's name, or "" */
    struct master_key_keeper master_key;
    struct seed_lookup lookup;
    struct net_timer seed_timer;
    uint64_t election_timeout_ms, request_timeout_ms;
    bool is_new; /* this start has bootstrapped, joined or recovered */
    bool may_be_duplicate; /* cluster.bootstrap is on, and has created this cluster */
    struct job duplicate_job; /* records that it was a duplicate */
    struct peer_connection *seed_check; /* asks whether cluster.join names another cluster */
    unsigned seed_refusals;

    struct wait_list barriers; /* of this turn; they share one barrier of the node */
    struct net_task barrier_task;
    struct node_wait handover;
    struct net_timer linger_timer;
    struct forwarder forwarder;
    struct cluster_health health;
};

/* cluster_settings.c */

extern const struct setting sdb__cluster_settings[];

/* Completes the node's options from the settings, and opens the node and its transport. */
sdb_status sdb__cluster_open(struct cluster *cluster, struct node_options *node);
/* Makes reloads refuse a certificate without the name that other nodes expect of this transport. */
void sdb__cluster_keep_tls_names(sdb_server *server, const struct peer_options *options);
/* True for 0.0.0.0 and [::]. */
bool sdb__cluster_is_wildcard(const struct net_address *address);

/* cluster_seeds.c */

/* Reads HOST:PORT, where HOST may be a name, which goes to `out_host`. It may block. */
sdb_status sdb__cluster_resolve(const char *setting, const char *text,
                                struct net_address *out_address, char out_host[PEER_HOST_SIZE]);
/* Sets `seeds`. An unknown name fails only the start of a new node that has no other seed. */
sdb_status sdb__cluster_read_seeds(struct cluster *cluster, size_t *out_count);
/* From now on, resolves the names again whenever the node has no leader. */
void sdb__cluster_watch_seeds(struct cluster *cluster);

/* cluster_guard.c */

/* Opens a member's node without a recovery. It stays NULL if only a recovery can open it. */
sdb_status sdb__cluster_resume_node(struct cluster *cluster, struct node_options *node);
/* Then bootstraps, joins or recovers, as far as that is asked for and safe. It may take seconds. */
sdb_status sdb__cluster_settle_node(struct cluster *cluster, const struct peer_options *peer,
                                    struct node_options *node);
/* peer_options.misdirected: stops a lone node that has bootstrapped at a member's address. */
void sdb__cluster_on_misdirected(void *context, const struct peer_node *from, bool has_secret);

/* cluster_secret.c */

/* Reads the secret file, or with "" the user's default one. `may_create` allows a new one. */
sdb_status sdb__cluster_load_secret(sdb_server *server, const char *path, bool may_create,
                                    char out_secret[PEER_SECRET_MAX], size_t *out_size);

/* Reads cluster.accepted_secret_file into `room` and sets the options, if there is one. */
sdb_status sdb__cluster_load_accepted_secret(sdb_server *server, char room[PEER_SECRET_MAX],
                                             struct peer_options *options);

/* cluster_service.c */

/* Passes the node's current state on to the server. A node's callback must call it first. */
void sdb__cluster_refresh(struct cluster *cluster);

/* cluster_forward.c and cluster_forward_watch.c */

void sdb__forwarder_init(struct cluster *cluster);
/* replicator.forward and replicator.call. */
void sdb__forward_request(void *cluster, struct api_request *request);
sdb_status sdb__forward_call(void *cluster, struct leader_call *call);
/* The leader, or its readiness, may have changed. */
void sdb__forwarder_refresh(struct cluster *cluster);
/* Fails all forwarded requests, and those that follow. */
void sdb__forwarder_stop(struct cluster *cluster);

/* cluster_health.c */

/* From now on, a leader to which no follower can forward hands over. */
void sdb__cluster_health_start(struct cluster *cluster);
/* node_options.problem, the check of readiness.h, and replicator.staleness. */
unsigned sdb__cluster_problem(void *cluster);
const char *sdb__cluster_why_unready(void *cluster);
const char *sdb__cluster_staleness(void *cluster);
/* The reason of /ready for any member's problem, or NULL for 0. */
const char *sdb__cluster_problem_reason(unsigned problem);
/* Explains this node's reason, if its problem is the cause; else NULL. It may have addresses. */
const char *sdb__cluster_problem_message(struct cluster *cluster, const char *reason);

/* cluster_forward_probe.c */

/*
 * Why this node cannot forward to the leader, for an operator; valid until the next callback. It is
 * NULL if forwarding works, if this node leads, and if no leader is known.
 */
const char *sdb__forwarder_problem(struct cluster *cluster);
/* Discards the failures that stand. */
void sdb__forward_probe_forget(struct cluster *cluster);
/* Starts to probe the forwarder's current leader. Earlier failures stand until one passes. */
void sdb__forward_probe_restart(struct cluster *cluster);
void sdb__forward_probe_stop(struct cluster *cluster);
/* The handler of CLUSTER_PROBE_PATH. */
void sdb__forward_probe_reply(struct api_request *request);

/* cluster_routes.c */

extern const struct route sdb__cluster_routes[];

void sdb__cluster_write_metrics(void *cluster, struct text_writer *out);

#endif
