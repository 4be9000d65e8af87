/* SPDX-License-Identifier: Apache-2.0 */
/*
 * node_health.c: finds the faults that heartbeats do not show, and replaces a leader that has one.
 *
 * Heartbeats are small, have their own connection and wait for no disk. They therefore pass a link
 * that drops large packets, and a member whose disk hangs. This file watches the work itself: the
 * commit index on the leader, and the applied index on every member. It reports a fault only when
 * that has lasted as long as a request may wait.
 */
#include "engine/base/mutant.h"
#include "engine/cluster/raft/raft_resign.h"
#include "services/cluster/node/node_state.h"

/* A large commit keeps the followers' disks busy, so it may stand still this many times as long. */
enum { LARGE_COMMIT_PATIENCE = 3 };
/* After a resignation, a member is wary for this many request timeouts. */
enum { WARY_TIMEOUTS = 12 };

/* An election must not count as a fault, however short the request timeout is. */
static uint64_t patience_ms(const struct raft_node *node)
{
    const uint64_t election_ms = UINT64_C(2) * node->options.election_timeout_ms;

    return node->options.request_timeout_ms > election_ms ? node->options.request_timeout_ms
                                                          : election_ms;
}

static bool is_overdue(const struct raft_node *node, uint64_t since_ns)
{
    return node_now_ns(node) - since_ns >
           patience_ms(node) * NET_MS + sdb__node_read_grace_ns(node);
}

void sdb__node_health_note_report(struct raft_node *node, uint64_t commit)
{
    struct node_health *health = &node->health;

    health->reported_ns = node_now_ns(node);
    if (health->has_target) return;
    health->has_target = true;
    health->target = commit;
    health->target_ns = health->reported_ns;
}

/* ---- On the leader ---- */

static size_t count_voters(const sdb_raft_config *config)
{
    size_t count = 0;

    for (size_t i = 0; i < config->count; i++)
        count += (config->members[i].roles & SDB_RAFT_VOTER) != 0;
    return count;
}

/* Changes whenever a voter comes closer to storing the first uncommitted entry. */
static uint64_t measure_catch_up(struct raft_node *node, const sdb_raft_info *core)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < core->config->count; i++) {
        const sdb_raft_member *member = &core->config->members[i];
        sdb_raft_progress progress = {.size = sizeof progress};

        if (!(member->roles & SDB_RAFT_VOTER) ||
            !sdb_raft_get_progress(node->raft, member->id, &progress))
            continue;
        sum += progress.match <= core->commit ? progress.match : core->commit + 1;
        if (progress.flow == SDB_RAFT_SNAPSHOTTING)
            sum += sdb__node_source_progress(node, member->id);
    }
    return sum;
}

void sdb__node_health_note_busy(struct raft_node *node, uint64_t id)
{
    const sdb_raft_info core = node_core(node);
    sdb_raft_progress progress = {.size = sizeof progress};

    if (sdb_raft_get_progress(node->raft, id, &progress) && progress.match <= core.commit &&
        (sdb_raft_config_roles(core.config, id) & SDB_RAFT_VOTER))
        node->health.idle_ms = 0;
}

/* Time is counted in ticks, so that a stall of this node's own loop is not blamed on others. */
static void time_commits(struct raft_node *node, const sdb_raft_info *core)
{
    struct node_health *health = &node->health;
    const uint64_t catch_up = measure_catch_up(node, core);

    health->stalled_ms += node->options.heartbeat_ms;
    health->idle_ms += node->options.heartbeat_ms;
    if (core->commit == core->last_index || core->commit != health->commit ||
        core->term != health->term)
        health->stalled_ms = health->idle_ms = 0;
    if (catch_up != health->catch_up) health->idle_ms = 0;
    health->commit = core->commit;
    health->term = core->term;
    health->catch_up = catch_up;
}

static uint64_t commit_patience_ms(const struct raft_node *node)
{
    return patience_ms(node) * (sdb__node_is_applying_large(node) ? LARGE_COMMIT_PATIENCE : 1);
}

/* Another leader would have to repeat a voter's catching up, so that postpones this. */
static bool resign_if_stalled(struct raft_node *node, const sdb_raft_info *core)
{
    if (node->health.idle_ms < commit_patience_ms(node) || count_voters(core->config) < 2 ||
        MUTANT(leader_ignores_stalled_commits))
        return false;
    sdb__node_log(node, NODE_LOG_WARN, "stepping down: no majority has stored entry %" PRIu64
                  " within %" PRIu64 " ms, although heartbeats pass; check the disks, and whether "
                  "the network drops large packets", core->commit + 1, node->health.stalled_ms);
    node->status.commit_stalls++;
    node->health.wary_until_ns = node_now_ns(node) + WARY_TIMEOUTS * patience_ms(node) * NET_MS;
    sdb__raft_resign(node->raft, node_now_ms(node));
    return true;
}

/* A fault of all links stalls each leader in turn, and none of them leads for long. */
static bool has_stalled(const struct raft_node *node)
{
    const struct node_health *health = &node->health;

    return health->stalled_ms > commit_patience_ms(node) ||
           (node->status.has_resigned && !sdb__node_is_applying_large(node) &&
            health->idle_ms > node->options.election_timeout_ms);
}

/* The others can commit without this member's disk, but then it can finish no write. */
static void leave_hung_disk(struct raft_node *node, const sdb_raft_info *core)
{
    const uint64_t now_ns = node_now_ns(node), limit_ns = node->options.request_timeout_ms * NET_MS;
    const bool log_hangs =
        node->storage.job.is_active && now_ns - node->storage.started_ns >= limit_ns;
    const bool apply_hangs = node->health.is_lagging && !sdb__node_is_applying_large(node) &&
                             now_ns - node->elected_ns >= limit_ns;
    uint64_t successor = 0;

    if ((!log_hangs && !apply_hangs) || core->transfer_to ||
        sdb__node_choose_successor(node, &successor) != SDB_OK ||
        sdb_raft_transfer(node->raft, node_now_ms(node), successor) != SDB_OK)
        return;
    sdb__node_log(node, NODE_LOG_WARN, "handing over the leadership: %s has taken %" PRIu64
                  " ms so far", log_hangs ? "a write to the Raft log" : "applying a commit",
                  (now_ns - (log_hangs ? node->storage.started_ns : node->health.target_ns)) /
                      NET_MS);
}

/* ---- On a follower ---- */

/* One message can take long on a slow link, which the leader must not mistake for a broken one. */
static void report_receiving(struct raft_node *node, const sdb_raft_info *core)
{
    const struct peer_node *leader = sdb__node_find_peer(node, core->leader);
    const bool is_group = node->options.send != NULL;
    const enum peer_channel channels[] = {
        is_group ? PEER_CHANNEL_SHARD_LOG : PEER_CHANNEL_RAFT_LOG,
        is_group ? PEER_CHANNEL_SHARD_SNAPSHOT : PEER_CHANNEL_SNAPSHOT};
    bool is_receiving = false;

    for (size_t i = 0; leader && i < sizeof channels / sizeof *channels; i++)
        is_receiving |= sdb__peer_is_receiving(node->transport, channels[i], &leader->address,
                                               node->health.ticked_ns);
    node->health.ticked_ns = node_now_ns(node);
    if (is_receiving)
        (void)sdb__node_send(node, leader,
                             (struct node_message){.type = MESSAGE_KEEPALIVE, .id = core->term});
}

/* ---- On every member ---- */

/* A member that is steadily too late stays so, until it has reached one target in time. */
static void time_applies(struct raft_node *node, const sdb_raft_info *core)
{
    struct node_health *health = &node->health;

    if (!health->has_target) return;
    if (is_overdue(node, health->target_ns)) health->is_lagging = true;
    else if (core->applied >= health->target) health->is_lagging = false;
    if (core->applied >= health->target) health->has_target = false;
}

static enum node_fault find_fault(struct raft_node *node, const sdb_raft_info *core)
{
    struct node_health *health = &node->health;

    if (core->leader && sdb_raft_term_at(node->raft, core->commit) == core->term)
        health->committing_ns = node_now_ns(node);
    if (is_overdue(node, health->reported_ns)) {
        health->has_target = health->is_lagging = false;
        return NODE_NO_QUORUM;
    }
    if (health->is_lagging) return NODE_LAGGING;
    if (core->role == SDB_RAFT_LEADER && has_stalled(node) &&
        !MUTANT(ready_ignores_stalled_commits))
        return NODE_CANNOT_COMMIT;
    if (!is_overdue(node, health->committing_ns)) return NODE_HEALTHY;
    /* A new leader needs a moment for its first commit. */
    if (node->status.fault && node_now_ns(node) - node->elected_ns < node_election_ns(node))
        return node->status.fault;
    return core->leader ? NODE_CANNOT_COMMIT : NODE_NO_QUORUM;
}

const char *sdb__node_fault_text(enum node_fault fault)
{
    static const char *const texts[] = {
        [NODE_HEALTHY] = "this member is current",
        [NODE_NO_QUORUM] = "this member has no contact with a leader and a majority",
        [NODE_CANNOT_COMMIT] = "the leader cannot commit: no majority stores its entries",
        [NODE_LAGGING] = "this member does not receive or apply the committed entries in time"};

    return texts[fault];
}

void sdb__node_health_tick(struct raft_node *node)
{
    sdb_raft_info core = node_core(node);
    enum node_fault fault;

    if (!node->health.reported_ns || node->status.state == NODE_JOINING)
        node->health.reported_ns = node->health.committing_ns = node_now_ns(node);
    if (node->status.state == NODE_JOINING) return;
    if (core.role == SDB_RAFT_LEADER) {
        sdb__node_health_note_report(node, core.commit);
        time_commits(node, &core);
        if (resign_if_stalled(node, &core)) core = node_core(node);
    } else if (node->transport) {
        report_receiving(node, &core);
    }
    node->status.has_resigned = node_now_ns(node) < node->health.wary_until_ns;
    time_applies(node, &core);
    if (core.role == SDB_RAFT_LEADER) leave_hung_disk(node, &core);
    fault = find_fault(node, &core);
    if (fault == node->status.fault) return;
    node->status.fault = fault;
    sdb__node_log(node, fault ? NODE_LOG_WARN : NODE_LOG_INFO, "%s", sdb__node_fault_text(fault));
}
