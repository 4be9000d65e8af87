/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_replica.c: creates, reopens and deletes this node's replicas.
 *
 * A replica is a database and its Raft log. The first node of a new group founds it. The others
 * join once the catalog has its Raft cluster id, so a group that was founded twice serves once.
 */
#include <stdio.h>

#include "services/cluster/shard/host_state.h"

enum { RETRY_ELECTIONS = 5 };

static sdb_status delete_files(const struct shard_host *host, uint32_t group)
{
    TRY(sdb__group_delete_files(host_files(host, group)));
    host->options.log(host->options.context, NODE_LOG_INFO, group, "deleted this node's replica");
    return SDB_OK;
}

/* ---- The Raft member ---- */

static void on_log(void *context, enum node_log_level level, const char *message)
{
    const struct group_replica *replica = context;
    const struct shard_host_options *options = &replica->host->options;

    options->log(options->context, level, replica->group, message);
}

static void on_changed(void *replica)
{
    sdb__group_wake(replica);
}

static size_t find_seeds(const struct shard_host *host, const struct shard_group *group,
                         struct net_address out_seeds[NODE_MAX_SEEDS])
{
    const size_t first = group->node_count > NODE_MAX_SEEDS ? host->tick_count : 0;
    size_t count = 0;

    for (size_t i = 0; i < group->node_count && count < NODE_MAX_SEEDS; i++) {
        const uint64_t node = group->nodes[(first + i) % group->node_count];
        const struct node_member *member = sdb__node_member(host->options.main_node, node);

        if (member && node != host->id) out_seeds[count++] = member->peer.address;
    }
    return count;
}

static bool may_create(const struct shard_host *host, const struct shard_group *group)
{
    return host->is_current &&
           (group->raft_id ? group_wants(group, host->id) : group->nodes[0] == host->id);
}

/* A member's client address is the id of its node. */
static sdb_status start_member(struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    const struct shard_group *group = &host->catalog->groups[replica->group];
    struct node_options options = *host->main;
    struct net_address seeds[NODE_MAX_SEEDS];
    sdb_keyspace *rows = NULL;
    char node_id[17];

    TRY(sdb__group_open_database(host_files(host, replica->group), host->options.cache_bytes,
                                 &replica->db));
    options.db = replica->db;
    options.group = replica->group;
    options.bootstrap = !group->raft_id;
    options.join = seeds;
    options.join_count = options.bootstrap ? 0 : find_seeds(host, group, seeds);
    options.is_learner = options.force_new_cluster = false;
    options.changed = on_changed;
    options.log = on_log;
    options.committed = NULL;
    options.synced = NULL;
    options.send = sdb__group_send;
    options.context = replica;
    if (!sdb__node_exists(replica->db)) {
        if (!may_create(host, group)) return SDB_END;
        if (options.bootstrap) TRY(sdb_keyspace_open(replica->db, GROUP_KEYSPACE, 0, &rows));
        else if (!options.join_count) return FAIL(SDB_INVALID, "no other node has its data");
    }
    TRY(sdb__node_open(&options, &replica->node));
    (void)snprintf(node_id, sizeof node_id, "%016" PRIx64, host->id);
    return sdb__node_start(replica->node, host->options.transport, node_id);
}

void sdb__group_replica_stop(struct group_replica *replica)
{
    replica->is_stopped = true;
    sdb__node_stop(replica->node);
    sdb__loop_undefer(replica->host->loop, &replica->batch_task);
    sdb__group_wake(replica);
}

void sdb__group_replica_free(struct group_replica *replica)
{
    struct shard_host *host = replica->host;

    host->slots[replica->group].replica = NULL;
    sdb__node_free(replica->node);
    if (replica->db && sdb_close(replica->db) != SDB_OK)
        sdb__shard_warn(host, replica->group, "cannot close the replica");
    sdb__mem_free(host->allocator, replica);
}

/* ---- Supervision ---- */

/*
 * True if the group is complete without this node. A listed node that has left the cluster may be
 * this one under an earlier id, and then this copy may be the last.
 */
static bool is_unneeded(const struct shard_host *host, const struct shard_group *group)
{
    for (uint32_t i = 0; i < group->node_count; i++)
        if (group->nodes[i] == host->id ||
            !sdb__node_member(host->options.main_node, group->nodes[i]))
            return false;
    return host->is_current && group->state == GROUP_READY;
}

static void check_replica(struct group_replica *replica, const struct shard_group *group)
{
    struct shard_host *host = replica->host;
    const struct node_status *status = sdb__node_status(replica->node);
    struct net_address seeds[NODE_MAX_SEEDS];

    replica->is_obsolete =
        status->state == NODE_REMOVED || is_unneeded(host, group) ||
        (status->cluster_id && group->raft_id && status->cluster_id != group->raft_id);
    if (status->state == NODE_FAILED) {
        host->slots[replica->group].open_ns = host_now_ns(host) + host_election_ns(host);
        on_log(replica, NODE_LOG_ERROR, status->error);
        if (status->cluster_id) /* otherwise only its join has failed */
            host->options.failed(host->options.context, status->failure, status->error);
    }
    if (replica->is_obsolete || status->state == NODE_FAILED)
        sdb__group_replica_stop(replica);
    else if (!status->leader)
        sdb__node_set_seeds(replica->node, seeds, find_seeds(host, group, seeds));
}

/* Returns SDB_NOTFOUND if there is nothing to do, and SDB_END if it is too early to tell. */
static sdb_status open_replica(struct shard_host *host, uint32_t number)
{
    const struct shard_group *group = &host->catalog->groups[number];
    struct group_slot *slot = &host->slots[number];
    sdb_status status = sdb__group_find_file(host_files(host, number), GROUP_DELETION_MARKER);

    if (status != SDB_NOTFOUND) return status == SDB_OK ? delete_files(host, number) : status;
    if (!may_create(host, group)) {
        status = sdb__group_find_file(host_files(host, number), GROUP_DATABASE);
        slot->has_no_files = status == SDB_NOTFOUND;
        TRY(status);
        if (is_unneeded(host, group)) return delete_files(host, number);
    }
    slot->has_no_files = false;
    slot->replica = sdb__mem_alloc(host->allocator, sizeof *slot->replica);
    if (!slot->replica) return FAIL(SDB_NOMEM, "out of memory");
    *slot->replica = (struct group_replica){.host = host, .group = number};
    sdb__group_batch_init(slot->replica);
    status = start_member(slot->replica);
    return status == SDB_NOTFOUND ? SDB_IO : status;
}

bool sdb__group_supervise(struct shard_host *host, uint32_t group)
{
    struct group_slot *slot = &host->slots[group];
    sdb_status status = SDB_OK;

    if (host_replica(host, group)) {
        check_replica(slot->replica, &host->catalog->groups[group]);
        return false;
    }
    if (slot->replica) {
        const bool is_obsolete = slot->replica->is_obsolete;

        sdb__group_replica_free(slot->replica);
        if (is_obsolete) status = delete_files(host, group);
    } else {
        if (host_now_ns(host) < slot->open_ns || group_is_lost(&host->catalog->groups[group]) ||
            (slot->has_no_files && !may_create(host, &host->catalog->groups[group])))
            return false;
        status = open_replica(host, group);
    }
    if (status == SDB_OK || status == SDB_NOTFOUND) return status == SDB_OK;
    if (status != SDB_END) sdb__shard_warn(host, group, "cannot open or delete the replica");
    if (slot->replica) sdb__group_replica_stop(slot->replica);
    slot->open_ns = host_now_ns(host) + RETRY_ELECTIONS * host_election_ns(host);
    return true;
}
