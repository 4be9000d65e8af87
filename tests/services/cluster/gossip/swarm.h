/* SPDX-License-Identifier: Apache-2.0 */
/*
 * swarm.h: many gossip and election cores on a simulated packet network.
 *
 * Time advances in steps of 10 ms. A message takes 1 to 5 steps, so messages are also reordered.
 * Member i has the id i + 1, and its address is that number in decimal.
 */
#ifndef SDB_TESTS_SERVICES_CLUSTER_GOSSIP_SWARM_H
#define SDB_TESTS_SERVICES_CLUSTER_GOSSIP_SWARM_H

#include <sdb/election.h>
#include <sdb/gossip.h>

enum { SWARM_STEP_MS = 10, SWARM_MAX_DELAY_STEPS = 5, SWARM_MAX = 1000 };

struct swarm_packet;

struct swarm_member {
    sdb_gossip *gossip; /* NULL while the member is down */
    sdb_election *election;
    uint64_t deadline_ms;
    bool has_news; /* for its election */
    unsigned side; /* messages pass only between equal sides */
    /* Its timers run, but what it sends and receives is held: the anomaly of Lifeguard's paper. */
    bool is_stalled, was_stalled;
    struct swarm_packet *held;
};

struct swarm {
    size_t count;
    struct swarm_member members[SWARM_MAX];
    sdb_gossip_options options; /* for the members that start next */
    bool elects;                /* the same */
    unsigned loss_percent, duplicate_percent;
    uint64_t cut_a, cut_b; /* two ids that cannot reach each other directly */
    uint64_t now_ms, random;
    struct swarm_packet *arriving[SWARM_MAX_DELAY_STEPS + 1];

    uint64_t hash; /* of all messages */
    uint64_t gossip_bytes, election_messages;
    /* Reports that a running member of the reporter's side, never stalled, is suspect or dead. */
    uint64_t false_suspicions, false_deaths;
};

extern struct swarm swarm;

void swarm_open(size_t count, uint64_t seed);
void swarm_close(void);
/* Starts a member with incarnation 0, which joins through `seed_index` unless that is its own. */
void swarm_start(size_t index, size_t seed_index);
void swarm_kill(size_t index);
void swarm_stall(size_t index, bool is_stalled);
/* Call it after a direct call of a member's core. */
void swarm_touch(size_t index);
void swarm_run(uint64_t duration_ms);

/*
 * Whether each running member sees exactly the running members of its side as live, with their
 * current metadata.
 */
bool swarm_has_converged(void);
/* Whether each running member names the highest running member of its side as coordinator. */
bool swarm_has_elected(void);
/* Runs until the condition holds, checking it 5 times a second. Returns the time, or UINT64_MAX. */
uint64_t swarm_run_until(bool (*condition)(void), uint64_t limit_ms);

#endif
