/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_sim.h: a simulated cluster whose hosts run a main node and a shard host, with the real
 * databases, Raft logs and transport, on the simulated network and disks of
 * tests/services/cluster/sim.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SHARD_SHARD_SIM_H
#define SDB_TESTS_SERVICES_CLUSTER_SHARD_SHARD_SIM_H

#include "services/cluster/shard/host_state.h"
#include "tests/services/cluster/sim/node_sim.h"

enum { MAX_MACHINES = 11, MAX_WAIT_MS = 60000 };

struct machine {
    struct sim_host host;
    struct shard_sim *sim;
    struct shard_host *shards; /* NULL while it is down */
};

typedef sdb_status sim_edit_fn(struct shard_sim *sim, struct shard_catalog *catalog,
                               const struct node_set *nodes);

struct shard_sim {
    struct sim_run run;
    struct node_sim base; /* for the network and the options of hosts; its own hosts are unused */
    struct machine machines[MAX_MACHINES];
    size_t count;
    struct shard_stats ended; /* of hosts that have stopped */

    struct node_wait edit_wait;
    struct shard_catalog *edited;
    sdb_db *edited_db;
    sdb_status edit_status; /* SDB_END while one is in progress */
};

/* A process has one at a time. */
void shard_sim_begin(struct shard_sim *sim, uint64_t seed);
/* The verdict and the event hash remain in sim->run. */
void shard_sim_end(struct shard_sim *sim);
/* Starts machines until there are `count`, and waits until they vote. */
void shard_sim_grow(struct shard_sim *sim, size_t count);
/* Cuts its power, or with `is_clean` shuts it down. It restarts after a random time. */
void shard_sim_stop(struct machine *machine, bool is_clean);
/* Runs all machines for a millisecond. Returns false, and fails the run, after `deadline_ms`. */
bool shard_sim_step(struct shard_sim *sim, uint64_t deadline_ms, const char *awaited);

/* False if it is down or paused. */
bool shard_sim_is_running(const struct machine *machine);
/* Starts an edit of the catalog. Returns false if it is refused, or another is in progress. */
bool shard_sim_try_edit(struct shard_sim *sim, sim_edit_fn *edit);
/* Commits an edit, which may be NULL, and waits until every machine has reached the goal. */
void shard_sim_settle(struct shard_sim *sim, sim_edit_fn *edit);
struct shard_stats shard_sim_stats(const struct shard_sim *sim);

struct group_census {
    uint64_t keys;
    uint64_t leftovers; /* rows of transactions, of moves, and of other groups' shards */
};
/* Reads the rows of the group's preferred leader. */
struct group_census shard_sim_census(struct shard_sim *sim, uint32_t group);

/* shard_bank.c */

#define BANK_COUNTERS(X)                                                                           \
    X(transfers) X(refusals) X(doubts) X(replays) X(audits) X(scans) X(kills) X(partitions)        \
    X(splits) X(placements) X(moves) X(cross_commits) X(recoveries)

struct bank_counters {
#define BANK_FIELD(name) uint64_t name;
    BANK_COUNTERS(BANK_FIELD)
#undef BANK_FIELD
};

/* Runs one seed, and adds to the counters. */
void shard_bank_run(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters);

/* Cuts one link of three nodes, in one direction or both. Soon after, no request may fail. */
void shard_bank_cut_link(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters);

/* Runs the bank and its faults for a millisecond. Returns false once the faults have ended. */
typedef bool bank_step_fn(void *bank);
/* The same, but `observe` is called as the faults begin, and may take the steps itself. */
void shard_bank_observe(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters,
                        void (*observe)(bank_step_fn *step, void *bank));

#endif
