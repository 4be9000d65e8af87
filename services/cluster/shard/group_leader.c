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
             preferred->lag <= MAX_TRANSFER_LAG &&
             !sdb__shard_lacks_link(replica->host, node_of(preferred)))
        sdb__node_transfer(replica->node, preferred->peer.id, begin_change(replica));
}

static void on_collected(void *host, const struct shard_message *reply)
{
    struct group_replica *replica = host_replica(host, reply->group);

    if (replica && reply->status == SDB_OK) replica->collected_epoch = reply->epoch;
}

static void note_unfinished(void *out, struct txn_id id, sdb_slice groups)
{
    sdb__shard_write_number(out, id.time);
    sdb__shard_write_number(out, id.random);
    sdb__shard_write_bytes(out, groups);
}

/* On the read worker. */
static sdb_status run_survey(void *context)
{
    struct group_replica *replica = context;
    struct group_survey *survey = &replica->survey;
    sdb_keyspace *rows = NULL;
    sdb_txn *txn = NULL;
    sdb_status status;

    TRY(sdb__group_rows(replica, &rows));
    TRY(sdb__group_read_state(rows, &survey->state));
    if (!survey->sweeps) return SDB_OK;
    TRY(sdb_txn_begin(replica->db, SDB_TXN_READ, &txn));
    status = sdb__group_find_unfinished(txn, rows, replica->swept_sequence, note_unfinished,
                                        &survey->unfinished);
    sdb_txn_abort(txn);
    return survey->unfinished.failed ? SDB_NOMEM : status;
}

static sdb_status sweep(struct group_replica *replica)
{
    struct shard_host *host = replica->host;
    const struct shard_message collect = {.type = SHARD_COLLECT, .group = replica->group};
    struct field_reader in = {.rest = written_bytes(&replica->survey.unfinished)};

    while (in.rest.size && !in.failed) {
        struct txn_id id;

        id.time = sdb__shard_read_number(&in, UINT64_MAX);
        id.random = sdb__shard_read_number(&in, UINT64_MAX);
        const sdb_slice groups = sdb__shard_read_bytes(&in, SDB_SHARD_MAX_GROUPS);

        if (!in.failed) sdb__shard_commit_recover(host, id, groups);
    }
    replica->sweep_ns = host_now_ns(host) + host_election_ns(host);
    replica->swept_sequence = replica->survey.state.sequence;
    if (replica->collected_epoch >= host->catalog->epoch ||
        host->catalog->last_keyspace == host->catalog->keyspace_count)
        return SDB_OK;
    return sdb__shard_call(host, collect, replica->sweep_ns, on_collected, host);
}

/* After a failure, it still recovers the transactions that the survey has found. */
static void after_survey(void *context, sdb_status status)
{
    struct group_replica *replica = context;
    const struct group_survey *survey = &replica->survey;
    struct shard_host *host = replica->host;

    if (replica->is_stopped || host->is_draining) return;
    const struct node_status *node = sdb__node_status(replica->node);

    if (!node->is_writable || node->term != survey->term) return;
    if (status != SDB_OK) sdb__shard_warn(host, replica->group, "cannot recover transactions");
    /* A new leader waits for one sweep, because the preferred node may be shutting down. */
    if (!replica->is_changing && host->is_current && survey->state.epoch <= host->catalog->epoch)
        adjust_members(replica, survey->sweeps && replica->sweep_ns);
    if (survey->sweeps && sweep(replica) != SDB_OK)
        sdb__shard_warn(host, replica->group, "cannot delete the rows of a dropped keyspace");
}

static void start_group_survey(struct group_replica *replica)
{
    struct group_survey *survey = &replica->survey;

    if (survey->job.is_active || sdb__node_is_applying_large(replica->node)) return;
    writer_reset(&survey->unfinished);
    survey->term = sdb__node_status(replica->node)->term;
    survey->sweeps = host_now_ns(replica->host) >= replica->sweep_ns;
    survey->state = (struct group_state_row){.epoch = UINT64_MAX}; /* if it cannot be read */
    survey->job = (struct node_job){run_survey, after_survey, .context = replica};
    sdb__node_worker_submit(&replica->host->read_worker, &survey->job);
}

/* Heartbeats may pass where calls do not. If all nodes are cut off, this must not go on and on. */
static void yield_if_cut_off(struct group_replica *replica)
{
    const struct shard_host *host = replica->host;

    if (!sdb__shard_host_is_cut_off(host) || replica->is_changing ||
        host_now_ns(host) < replica->yield_ns)
        return;
    replica->yield_ns = host_now_ns(host) + NET_MS * 2 * host->main->request_timeout_ms;
    sdb__node_transfer(replica->node, 0, begin_change(replica));
}

void sdb__group_leader_tick(struct group_replica *replica)
{
    if (!sdb__node_status(replica->node)->is_writable) {
        replica->sweep_ns = 0;
    } else if (!replica->host->is_draining) {
        yield_if_cut_off(replica);
        start_group_survey(replica);
    } else if (!replica->is_changing && !replica->has_handed_over) {
        replica->has_handed_over = true;
        sdb__node_transfer(replica->node, 0, begin_change(replica));
    }
}
