/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replicated.h: the topologies in which each member has a machine, a file and a server of its own.
 *
 * The first member starts with the database. It is the primary, or it bootstraps the cluster.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_REPLICATED_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_REPLICATED_H

#include <sdb/replica.h>
#include <stdio.h>

#include "tests/engine/sim/workload/nemesis.h"

enum { HTTP_PORT = 7070, CLUSTER_PORT = 7171, MEMBERS_MAX = 3, ADDRESS_BYTES = 32 };

/* What a member's process gets from the supervisor. It outlives the process. */
struct member {
    struct world *world;
    struct participant *participant;
    /* Set when the work has ended. All that was seen before it must reach this member. */
    uint64_t goal_moment;
    uint64_t upgrade_step; /* of the world, at which it stops being old */
    bool has_joined, has_converged;
};

static inline char *format_address(const char *scheme, unsigned machine, unsigned port,
                                   char out_text[ADDRESS_BYTES])
{
    (void)snprintf(out_text, ADDRESS_BYTES, "%s127.0.0.%u:%u", scheme, machine, port);
    return out_text;
}

static inline uint64_t election_timeout_ns(void)
{
    return (uint64_t)sim_knob_scale("election_ms", 100, 1000) * SIM_MS;
}

static inline unsigned any_member_machine(void)
{
    return DATABASE_MACHINE + (unsigned)sim_below(world->member_count);
}

/* The body of a member's process. */
void *run_member(void *member);

/* ---- promotion.c ---- */

/* Called by the supervisor when a primary and its replicas have converged. */
void run_promotion(struct nemesis *nemesis);
/* Called again and again by each member meanwhile. `replica` is NULL in a server. */
void take_part_in_promotion(struct client *client, sdb_replica *replica);

#endif
