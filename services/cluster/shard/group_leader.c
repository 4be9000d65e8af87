/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_leader.c: the background work of a group's leader.
 *
 * Nodes that the catalog adds join by themselves. The leader removes the others once all of those
 * vote, and then hands over to the preferred node. Once in each election timeout it also recovers
 * the transactions that were already unfinished the last time.
 */
#include <stdlib.h>

#include "services/cluster/shard/host_state.h"

enum { MAX_TRANSFER_LAG = 4 };

struct membership {
    bool is_complete; /* every wanted node that is in the cluster has a voter */
    const struct node_member *surplus, *departed, *preferred;
};

static uint64_t node_of(const struct node_member *member)
{
    return member ? strtoull(member->client_address, NULL, 16) : 0;
}

uint64_t sdb__group_leader_node(const struct group_replica *replica)
{
    if (!replica_is_recognized(replica)) return 0;
    return node_of(sdb__node_member(replica->node, sdb__node_status(replica->node)->leader));
}

static struct membership review_members(const struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    const struct shard_group *group = &host->catalog->groups[replica->group];
    struct membership found = {0};
    unsigned wanted = 0, voting = 0;
    size_t count;
    const struct node_member *members = sdb__node_members(replica->node, &count);

    for (uint32_t i = 0; i < group->replica_count; i++)
        if (sdb__node_member(host->options.main_node, group->nodes[i])) wanted |= 1U << i;
    for (const struct node_member *member = members; member < members + count; member++) {
        const uint64_t node = node_of(member);
        const unsigned bit = wanted & 1U << group_position(group, node);

        if (member->is_voter) voting |= bit;
        if (member->is_voter && bit == 1) found.preferred = member;
        /* Unreachable members go first, so that the rest keeps a quorum. */
        if (!bit && (!found.surplus || !member->is_reachable)) found.surplus = member;
        if (!member->is_reachable && !sdb__node_member(host->options.main_node, node))
            found.departed = member;
    }
    found.is_complete = wanted && voting == wanted;
    return found;
}

bool sdb__group_is_settled(const struct group_replica *replica)
{
    const struct membership members = review_members(replica);
    sdb_raft_info core = {.size = sizeof core};

    sdb_raft_get_info(sdb__node_raft(replica->node), &core);
    return members.is_complete && !members.surplus && !replica->is_changing && !core.change_pending;
}

/* A change that has failed is tried again by a later tick. */
static void end_change(void *replica, sdb_status status)
{
    (void)status;
    ((struct group_replica *)replica)->is_changing = false;
}

static struct node_wait *begin_change(struct group_replica *replica)
{
    replica->is_changing = true;
    replica->change_wait = (struct node_wait){.done = end_change, .context = replica};
    return &replica->change_wait;
}

static void adjust_members(struct group_replica *replica, bool may_transfer)
{
    const struct membership members = review_members(replica);
    const struct node_member *removed = members.is_complete ? members.surplus : members.departed;
    const struct node_member *preferred = members.preferred;

    if (removed)
        sdb__node_remove_member(replica->node, removed->peer.id, begin_change(replica));
    else if (may_transfer && preferred && node_of(preferred) != replica->host->id &&
             preferred->silence_ms <= (uint64_t)2 * replica->host->main->heartbeat_ms &&
             preferred->lag <= MAX_TRANSFER_LAG)
        sdb__node_transfer(replica->node, preferred->peer.id, begin_change(replica));
}

static void on_collected(void *host, const struct shard_message *reply)
{
    struct group_replica *replica = host_replica(host, reply->group);

    if (replica && reply->status == SDB_OK) replica->collected_epoch = reply->epoch;
}

static sdb_status sweep(struct group_replica *replica, sdb_keyspace *rows, uint64_t sequence)
{
    struct shard_host *host = replica->host;
    const struct shard_message collect = {.type = SHARD_COLLECT, .group = replica->group};
    sdb_txn *txn = NULL;
    sdb_status status;

    sdb__group_reads_try(&replica->tick_reads);
    status = sdb_txn_begin(replica->db, SDB_TXN_READ, &txn);
    if (status == SDB_OK)
        status = sdb__group_find_unfinished(txn, rows, replica->swept_sequence,
                                            sdb__shard_commit_recover, host);
    sdb_txn_abort(txn);
    if (sdb__group_reads_postpone(&replica->tick_reads)) return SDB_OK;
    replica->sweep_ns = host_now_ns(host) + host_election_ns(host);
    replica->swept_sequence = sequence;
    if (status != SDB_OK || replica->collected_epoch >= host->catalog->epoch ||
        host->catalog->last_keyspace == host->catalog->keyspace_count)
        return status;
    return sdb__shard_call(host, collect, replica->sweep_ns, on_collected, host);
}

static sdb_status lead(struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    const bool is_due = host_now_ns(host) >= replica->sweep_ns;
    struct group_state_row state;
    sdb_keyspace *rows = NULL;
    sdb_status status;

    if (group_reads_are_waiting(&replica->tick_reads)) return SDB_OK;
    TRY(sdb__group_rows(replica, &rows));
    sdb__group_reads_try(&replica->tick_reads);
    status = sdb__group_read_state(rows, &state);
    if (sdb__group_reads_postpone(&replica->tick_reads)) return SDB_OK; /* until the next tick */
    TRY(status);
    /* A new leader waits for one sweep, because the preferred node may be shutting down. */
    if (!replica->is_changing && host->is_current && state.epoch <= host->catalog->epoch)
        adjust_members(replica, is_due && replica->sweep_ns);
    return is_due ? sweep(replica, rows, state.sequence) : SDB_OK;
}

void sdb__group_leader_tick(struct group_replica *replica)
{
    if (!sdb__node_status(replica->node)->is_writable) {
        replica->sweep_ns = 0;
    } else if (!replica->host->is_draining) {
        if (!sdb__node_is_applying_large(replica->node) && lead(replica) != SDB_OK)
            sdb__shard_warn(replica->host, replica->group, "cannot recover transactions");
    } else if (!replica->is_changing && !replica->has_handed_over) {
        replica->has_handed_over = true;
        sdb__node_transfer(replica->node, 0, begin_change(replica));
    }
}
