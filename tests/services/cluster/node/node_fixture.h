/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_fixture.h: a cluster of nodes on a simulated network and simulated disks.
 *
 * The fuzz target uses it too, so it does not depend on libcheck: a failed requirement aborts.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_NODE_NODE_FIXTURE_H
#define SDB_TESTS_SERVICES_CLUSTER_NODE_NODE_FIXTURE_H

#include "engine/io/simulated.h"
#include "engine/net/sim.h"
#include "services/cluster/node/node.h"

enum { HOST_COUNT = 5, HEARTBEAT_MS = 10, ELECTION_MS = 100 };

#define HOST_PATH "member.sdb"
#define REQUIRE(condition) fixture_require((condition), #condition, __FILE__, __LINE__)
#define SUCCEEDS(call) REQUIRE((call) == SDB_OK)
/* Runs the simulation until the condition holds, which it must within a simulated minute. */
#define RUN_UNTIL(condition)                                                                       \
    for (const uint64_t until_ = sdb__netsim_now_ns(network) + 60 * NET_SECOND; !(condition);)     \
    fixture_require(sdb__netsim_step(network, until_), #condition, __FILE__, __LINE__)

struct host {
    struct net_address address, seed;
    struct node_options options; /* for the next start */
    const char *client_address;
    struct io *disk;
    struct net_loop *loop;
    sdb_db *db;
    struct raft_node *node;
    struct peer_transport *transport;
};

struct outcome {
    struct node_wait wait;
    bool is_done;
    sdb_status status;
    char error[300];
    struct host *host; /* the rest is for host_begin_put */
    unsigned key;
    size_t size;
};

extern struct net_sim *network;
extern struct host hosts[HOST_COUNT];

void fixture_require(bool holds, const char *text, const char *file, int line);

/* Creates the network and the disks. With SDB_TEST_VERBOSE set, the nodes' logs are printed. */
void cluster_open(uint64_t seed);
/* Stops all hosts, and requires that the nodes have freed all their memory. */
void cluster_close(void);
/* Host 0 bootstraps with the keyspace "k", and others join until there are `count` voters. */
void cluster_form(size_t count);
/* Waits for a writable leader whose term is the highest. */
struct host *cluster_leader(void);
/* A running member other than `host`. */
struct host *cluster_other(const struct host *host);
size_t cluster_voters(struct host *host);
void cluster_isolate(const struct host *host);

void host_open_database(struct host *host);
/* After a failure the host is stopped, and sdb_errmsg() has the reason. */
sdb_status host_start(struct host *host);
void host_join(struct host *host, const struct host *seed);
void host_stop(struct host *host);
/* Cuts the power. `seed` chooses what survives, as in sdb__sim_restart. */
void host_kill(struct host *host, uint64_t seed);
void host_replace_disk(struct host *host);

static inline const struct node_status *status_of(struct host *host)
{
    return sdb__node_status(host->node);
}

struct node_wait *outcome_begin(struct outcome *outcome);
/* Runs until the wait has ended, and sets sdb_errmsg(). */
sdb_status outcome_await(struct outcome *outcome);

sdb_keyspace *host_keyspace(struct host *host);
/* Starts to store `size` bytes that follow from the key. An early failure ends the outcome. */
void host_begin_put(struct host *host, unsigned key, size_t size, struct outcome *outcome);
sdb_status host_put(struct host *host, unsigned key, size_t size);
sdb_status host_barrier(struct host *host);
/* Whether the local database has the key. Its value must be right. */
bool host_has(struct host *host, unsigned key);

#endif
