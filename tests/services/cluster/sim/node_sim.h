/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_sim.h: the simulator of whole nodes.
 *
 * Each host runs what a server runs below its protocols: a database, services/cluster/node and the
 * peer transport, without threads, on the simulated network and its own simulated disk. node_sim.c
 * has the faults, node_sim_host.c a host and its invariants, and node_sim_client.c the requests.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SIM_NODE_SIM_H
#define SDB_TESTS_SERVICES_CLUSTER_SIM_NODE_SIM_H

#include "engine/io/simulated.h"
#include "engine/net/sim.h"
#include "services/cluster/node/node.h"
#include "tests/services/cluster/sim/sim_run.h"

#define HOST_KEYSPACE "registers"

enum { HOST_HEARTBEAT_MS = 20, HOST_ELECTION_MS = 100, MAX_HOSTS = 5 };

/* One try of a client's request on one host. */
struct attempt {
    struct sim_host *host;
    struct sim_request request;
    struct net_timer timer;
    struct node_wait wait;
    bool is_active;
    uint32_t number, result;
};

struct sim_host {
    struct node_sim *sim;
    size_t number;
    struct net_address address, seeds[MAX_HOSTS];
    struct io *disk;
    struct net_loop *loop; /* this and the next three are NULL while the host is down */
    sdb_db *db;
    struct raft_node *node;
    struct peer_transport *transport;
    uint64_t start_ms, resume_ms; /* when it starts, or its pause ends; UINT64_MAX: never */
    /* Optional, for what runs above the node: before it stops, and again before it is freed. */
    void (*stopping)(struct sim_host *host, bool is_loop_freed);

    struct attempt attempts[SIM_CLIENTS];
    struct net_timer admin_timer;
    struct node_wait admin_wait;
    bool admin_is_active, admin_removes;
    uint64_t admin_target;

    uint64_t checked_commit, checked_applied, checked_stored, checked_stored_term, checked_config;
};

struct node_sim {
    struct sim_run *run;
    struct net_sim *network;
    struct sim_host hosts[MAX_HOSTS];
    size_t host_count;
    const char *extra_keyspace; /* optional; the first host creates it */
    bool is_chaos;
    uint64_t start_ns, fault_ms, client_ms[SIM_CLIENTS];

    /* Drawn for each seed. */
    uint32_t fault_kinds;
    uint64_t fault_gap_ms, think_ms, disk_delay_ns, retained_log_bytes;
    unsigned large_percent; /* of writes, which then take several entries */

    struct buffer attempts; /* for each attempt of a write, an enum of node_sim_client.c */
};

/* Runs one seed. The verdict is in run->failure. A process has one run at a time. */
void node_sim_run(struct sim_run *run, uint64_t seed);

/* node_sim_system.c */

/* Makes the process's clocks and random source those of `run`, or with NULL the real ones. */
void node_sim_replace_system(struct sim_run *run);

/* node_sim_host.c */

/* Gives a host that is down an empty disk, with which it joins as a new member. */
void host_format(struct sim_host *host);
void host_start(struct sim_host *host, bool bootstraps);
/* Nothing more reaches the disk. With `power_fails`, any part of what was not synced is lost. */
void host_kill(struct sim_host *host, bool power_fails);
/* Shuts down in good order. */
void host_stop(struct sim_host *host);
void host_check(struct sim_host *host);
/* Fails the run on an error, unless the host's power is off. Returns whether it is SDB_OK. */
bool host_ok(struct sim_host *host, sdb_status status, const char *what);

/* node_sim_client.c */

/* A host that believes it leads, or any host. */
struct sim_host *node_sim_leader(struct node_sim *sim);
void node_sim_client(struct node_sim *sim, size_t client);
/* Asks a host to remove a member, or to transfer leadership to it. */
void node_sim_admin(struct sim_host *host, bool removes, uint64_t target);

#endif
