/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cluster_health.c: whether this member can do its job, and why not.
 *
 * The node finds the faults of replication, and the forwarder those on the way to the leader. Each
 * member tells the others the code of its problem, so that any node's status can show it, and a
 * leader learns that no follower can forward to it.
 */
#include <assert.h>

#include "services/cluster/members/cluster.h"
#include "services/core/log.h"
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

enum { CHECKS_TO_YIELD = 3, CHECKS_TO_FORGET = 10 }; /* one is made in each election timeout */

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

/* The reports of the reachable voters, other than this node and the leader. */
struct complaints {
    size_t voters; /* all of the cluster */
    size_t heard, unable; /* the second: those that cannot forward */
};

static struct complaints count_complaints(struct cluster *cluster)
{
    size_t count;
    const struct node_member *members = sdb__node_members(cluster->node, &count);
    const struct node_status *node = sdb__node_status(cluster->node);
    struct complaints found = {0};

    for (const struct node_member *member = members; member < members + count; member++) {
        found.voters += member->is_voter;
        if (member->peer.id == node->id || member->peer.id == node->leader || !member->is_voter ||
            !member->is_reachable)
            continue;
        found.heard++;
        found.unable += member->problem == PROBLEM_CANNOT_FORWARD ||
                        member->problem == PROBLEM_CERTIFICATE_EXPIRED;
    }
    return found;
}

/* Whether this node leads, a majority cannot forward to it, and no voter that it hears can. */
static bool is_shunned(struct cluster *cluster)
{
    const struct complaints found = count_complaints(cluster);

    return sdb__node_status(cluster->node)->role == NODE_LEADER && found.unable == found.heard &&
           found.unable > found.voters / 2;
}

/* A fault of all links lets each new leader commit small entries, until a large one deposes it. */
static enum node_fault find_fault_of_cluster(struct cluster *cluster)
{
    const struct node_status *node = sdb__node_status(cluster->node);

    if (node->fault) return node->fault;
    return has_stalled_leader(cluster, node) || (node->has_resigned && is_shunned(cluster))
               ? NODE_CANNOT_COMMIT : NODE_HEALTHY;
}

static enum problem find_problem(struct cluster *cluster, const char **out_message)
{
    const enum node_fault fault = find_fault_of_cluster(cluster);
    const char *cause = sdb__forwarder_problem(cluster);

    /* The leader's verdict may rest on this member's report, so that report must not echo it. */
    if (fault && (!cause || sdb__node_status(cluster->node)->fault)) {
        *out_message = sdb__node_fault_text(fault);
        return fault_problems[fault];
    }
    *out_message = cause;
    if (!cause) return PROBLEM_NONE;
    if (cluster->forwarder.path.met_expiry) return PROBLEM_CERTIFICATE_EXPIRED;
    return PROBLEM_CANNOT_FORWARD;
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

/* ---- a leader that no follower reaches ---------------------------------------------------- */

static void after_yield(void *cluster, sdb_status status)
{
    (void)status; /* a later check tries again */
    ((struct cluster *)cluster)->health.is_yielding = false;
}

/*
 * A leader does not hand over if no follower could forward to the previous leader either. It acts
 * only after several checks in a row, since followers first probe a new leader.
 */
static void check_reachability(void *context)
{
    struct cluster *cluster = context;
    struct cluster_health *health = &cluster->health;
    const struct node_status *node = sdb__node_status(cluster->node);
    const struct complaints others = count_complaints(cluster);
    const bool leads = sdb__server_is_leader(cluster->server), shunned = is_shunned(cluster);

    sdb__timer_start(cluster->server->loop, &health->timer, cluster->election_timeout_ms * NET_MS);
    health->shunned_checks = leads && shunned ? health->shunned_checks + 1 : 0;
    health->reached_checks = leads && !shunned ? health->reached_checks + 1 : 0;
    if (node->leader && node->leader != node->id)
        health->was_fault_shared =
            sdb__forwarder_problem(cluster) && others.heard && others.unable == others.heard;
    if (health->reached_checks == CHECKS_TO_FORGET) {
        sdb__forward_probe_forget(cluster);
        health->was_fault_shared = false;
    }
    if (health->shunned_checks < CHECKS_TO_YIELD || health->was_fault_shared ||
        health->is_yielding || cluster->server->is_draining)
        return;
    SERVER_LOG(cluster->server, LEVEL_WARN, "cluster",
               LOG_TEXT("event", "handing over the leadership: no other voter can forward to it"));
    health->shunned_checks = 0;
    health->is_yielding = true;
    health->yield = (struct node_wait){.done = after_yield, .context = cluster};
    sdb__node_transfer(cluster->node, 0, &health->yield);
}

void sdb__cluster_health_start(struct cluster *cluster)
{
    cluster->health.timer = (struct net_timer){.run = check_reachability, .context = cluster};
    check_reachability(cluster);
}
