/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_health.c: whether this member can do its job, and why not.
 *
 * The node finds the faults of replication, and the forwarder those on the way to the leader. Each
 * member tells the others the code of its problem, so that any node's status can show it.
 */
#include <assert.h>

#include "services/cluster/members/cluster.h"
#include "services/core/readiness.h"

/* The numbers are part of the protocol. */
enum problem {
    PROBLEM_NONE,
    PROBLEM_NO_QUORUM,
    PROBLEM_CANNOT_COMMIT,
    PROBLEM_LAGGING,
    PROBLEM_CANNOT_FORWARD,
    PROBLEM_CERTIFICATE_EXPIRED,
    PROBLEM_COUNT
};
static_assert((int)PROBLEM_COUNT <= (int)NODE_MAX_PROBLEM + 1, "a problem fits its message");

static const char *const problem_reasons[PROBLEM_COUNT] = {
    [PROBLEM_NO_QUORUM] = UNREADY_NO_QUORUM,
    [PROBLEM_CANNOT_COMMIT] = UNREADY_CANNOT_COMMIT,
    [PROBLEM_LAGGING] = UNREADY_LAGGING,
    [PROBLEM_CANNOT_FORWARD] = UNREADY_CANNOT_FORWARD,
    [PROBLEM_CERTIFICATE_EXPIRED] = UNREADY_CERTIFICATE_EXPIRED};

static const enum problem fault_problems[] = {[NODE_HEALTHY] = PROBLEM_NONE,
                                              [NODE_NO_QUORUM] = PROBLEM_NO_QUORUM,
                                              [NODE_CANNOT_COMMIT] = PROBLEM_CANNOT_COMMIT,
                                              [NODE_LAGGING] = PROBLEM_LAGGING};

static bool has_stalled_leader(struct cluster *cluster, const struct node_status *node)
{
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count);

    for (size_t i = 0; i < count; i++)
        if (members[i].peer.id == node->leader) return members[i].problem == PROBLEM_CANNOT_COMMIT;
    return false;
}

static enum problem find_problem(struct cluster *cluster, const char **out_message)
{
    const struct node_status *node = sdb__node_status(cluster->node);
    const enum node_fault fault =
        !node->fault && has_stalled_leader(cluster, node) ? NODE_CANNOT_COMMIT : node->fault;

    if (fault) {
        *out_message = sdb__node_fault_text(fault);
        return fault_problems[fault];
    }
    *out_message = sdb__forwarder_problem(cluster);
    if (!*out_message) return PROBLEM_NONE;
    return cluster->forwarder.path.met_expiry ? PROBLEM_CERTIFICATE_EXPIRED : PROBLEM_CANNOT_FORWARD;
}

unsigned sdb__cluster_problem(void *cluster)
{
    const char *message;

    return find_problem(cluster, &message);
}

const char *sdb__cluster_problem_reason(unsigned problem)
{
    return problem < PROBLEM_COUNT ? problem_reasons[problem] : "unready";
}

const char *sdb__cluster_problem_message(struct cluster *cluster, const char *reason)
{
    const char *message;
    const enum problem problem = find_problem(cluster, &message);

    return problem && strcmp(problem_reasons[problem], reason) == 0 ? message : NULL;
}

const char *sdb__cluster_why_unready(void *context)
{
    struct cluster *cluster = context;
    const struct node_status *node = sdb__node_status(cluster->node);
    const struct node_member *self = sdb__node_member(cluster->node, node->id);

    if (node->state > NODE_RUNNING) return UNREADY_BROKEN;
    if (node->state == NODE_JOINING || !self || !(self->is_voter || self->is_permanent_learner))
        return UNREADY_JOINING;
    return node->leader ? problem_reasons[sdb__cluster_problem(cluster)] : UNREADY_NO_QUORUM;
}

const char *sdb__cluster_staleness(void *cluster)
{
    const struct node_status *node = sdb__node_status(((struct cluster *)cluster)->node);

    return node->state == NODE_JOINING ? UNREADY_JOINING
                                       : problem_reasons[fault_problems[node->fault]];
}
