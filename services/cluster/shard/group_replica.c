/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_replica.c: creates, reopens and deletes this node's replicas.
 *
 * A replica is a database and its Raft log. The first node of a new group founds it. The others
 * join once the catalog has its Raft cluster id, so a group that was founded twice serves once.
 *
 * The file worker does what waits, one job at a time: it opens the database, opens the node, closes
 * the node, and closes or deletes the database.
 */
#include <stdio.h>

#include "index/kv/core/database.h"
#include "services/cluster/shard/host_state.h"

enum { RETRY_ELECTIONS = 5 };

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

static void describe_new_member(struct file_work *work, struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    const struct shard_group *group = &host->catalog->groups[replica->group];
    struct node_options options = *host->main;

    options.main_db = options.db;
    options.db = replica->db;
    options.group = replica->group;
    options.bootstrap = !group->raft_id;
    options.join = work->seeds;
    options.join_count = options.bootstrap ? 0 : find_seeds(host, group, work->seeds);
    options.is_learner = options.force_new_cluster = false;
    options.changed = on_changed;
    options.log = on_log;
    options.committed = NULL;
    options.synced = NULL;
    options.problem = NULL;
    options.send = sdb__group_send;
    options.context = replica;
    work->options = options;
    work->replica = replica;
    work->may_create = may_create(host, group);
}

/* On the worker. Returns SDB_END if it is too early to create a member. */
static sdb_status open_member_node(void *context)
{
    const struct file_work *work = &((struct shard_host *)context)->file_work;
    const struct node_options *options = &work->options;
    sdb_keyspace *rows = NULL;

    if (!sdb__node_exists(options->db)) {
        if (!work->may_create) return SDB_END;
        if (options->bootstrap) TRY(sdb_keyspace_open(options->db, GROUP_KEYSPACE, 0, &rows));
        else if (!options->join_count) return FAIL(SDB_INVALID, "no other node has its data");
    }
    return sdb__node_open(options, &work->replica->node);
}

/* A member's client address is the id of its node. */
static sdb_status start_member(struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    char node_id[17];

    if (host->is_draining) return SDB_END;
    (void)snprintf(node_id, sizeof node_id, "%016" PRIx64, host->id);
    return sdb__node_start(replica->node, host->options.transport, node_id);
}

void sdb__group_replica_stop(struct group_replica *replica)
{
    replica->is_stopped = true;
    sdb__node_begin_stop(replica->node);
    sdb__loop_undefer(replica->host->loop, &replica->batch_task);
    sdb__group_wake(replica);
}

void sdb__group_replica_free(struct group_replica *replica)
{
    struct shard_host *host = replica->host;

    host->slots[replica->group].replica = NULL;
    writer_done(&replica->survey.unfinished);
    sdb__node_free(replica->node);
    if (replica->db) sdb__expiry_release(&replica->db->expiry, &replica->hold);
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

/* ---- Files ---- */

/* On the worker. Returns SDB_NOTFOUND if there are no files, and none may be created. */
static sdb_status open_or_delete_files(void *context)
{
    struct shard_host *host = context;
    struct file_work *work = &host->file_work;
    sdb_status status = sdb__group_find_file(work->files, GROUP_DELETION_MARKER);

    if (status == SDB_OK) return sdb__group_delete_files(work->files);
    if (status != SDB_NOTFOUND) return status;
    if (!work->may_create) TRY(sdb__group_find_file(work->files, GROUP_DATABASE));
    if (work->must_delete) return sdb__group_delete_files(work->files);
    status = sdb__group_open_database(work->files, host->options.cache_bytes, &work->db);
    return status == SDB_NOTFOUND ? SDB_IO : status;
}

/* On the worker. */
static sdb_status close_files(void *context)
{
    struct file_work *work = &((struct shard_host *)context)->file_work;
    sdb_status status;

    sdb__node_free(work->node);
    work->node = NULL;
    status = sdb_close(work->db);
    work->db = NULL;
    return work->must_delete ? sdb__group_delete_files(work->files) : status;
}

static void retry_group_later(struct shard_host *host, uint32_t group, sdb_status status)
{
    if (status != SDB_END) sdb__shard_warn(host, group, "cannot open, close or delete the replica");
    if (host_replica(host, group)) sdb__group_replica_stop(host->slots[group].replica);
    host->slots[group].open_ns = host_now_ns(host) + RETRY_ELECTIONS * host_election_ns(host);
}

static void after_member_open(void *context, sdb_status status)
{
    struct shard_host *host = context;
    struct group_replica *replica = host->file_work.replica;

    replica->is_stopped = false;
    if (status == SDB_OK) status = start_member(replica);
    if (status != SDB_OK) retry_group_later(host, replica->group, status);
    sdb__timer_start(host->loop, &host->tick, NET_MS);
}

/* On the worker. */
static sdb_status close_member_node(void *host)
{
    sdb__node_close(((struct shard_host *)host)->file_work.replica->node);
    return SDB_OK;
}

static void after_member_close(void *context, sdb_status status)
{
    struct shard_host *host = context;
    struct group_replica *replica = host->file_work.replica;

    (void)status;
    sdb__node_stop(replica->node);
    replica->is_closed = true;
    sdb__timer_start(host->loop, &host->tick, NET_MS);
}

/* Takes over the database, and starts to open its member. Returns SDB_END during a shutdown. */
static sdb_status start_replica(struct shard_host *host, uint32_t group, sdb_db *db)
{
    struct group_replica *replica = sdb__mem_alloc(host->allocator, sizeof *replica);
    struct file_work *work = &host->file_work;

    if (!replica) {
        work->db = db;
        work->job.run = close_files;
        sdb__node_worker_submit(&host->file_worker, &work->job);
        return FAIL(SDB_NOMEM, "out of memory");
    }
    *replica = (struct group_replica){.host = host, .group = group, .db = db, .is_stopped = true};
    host->slots[group].replica = replica;
    sdb__group_batch_init(replica);
    replica->survey.unfinished.allocator = host->allocator;
    if (host->is_draining) return SDB_END;
    describe_new_member(work, replica);
    work->job = (struct node_job){open_member_node, after_member_open, .context = host};
    sdb__node_worker_submit(&host->file_worker, &work->job);
    return SDB_OK;
}

static void after_file_work(void *context, sdb_status status)
{
    struct shard_host *host = context;
    struct file_work *work = &host->file_work;
    const uint32_t group = work->files.group;
    sdb_db *db = work->db;

    work->db = NULL;
    if (db) status = start_replica(host, group, db);
    else if (status == SDB_OK && (work->must_delete || work->job.run != close_files))
        host->options.log(host->options.context, NODE_LOG_INFO, group,
                          "deleted this node's replica");
    host->slots[group].has_no_files = status == SDB_NOTFOUND;
    if (status != SDB_OK && status != SDB_NOTFOUND) retry_group_later(host, group, status);
    sdb__timer_start(host->loop, &host->tick, NET_MS);
}

void sdb__group_supervise(struct shard_host *host, uint32_t number)
{
    const struct shard_group *group = &host->catalog->groups[number];
    const struct group_slot *slot = &host->slots[number];
    struct group_replica *replica = slot->replica;
    struct file_work work = {{open_or_delete_files, after_file_work, .context = host},
                             host_files(host, number), .may_create = may_create(host, group)};

    if (host_replica(host, number)) {
        check_replica(replica, group);
        return;
    }
    if (host->file_work.job.is_active) return;
    if (replica && replica->node && !replica->is_closed) {
        work.job = (struct node_job){close_member_node, after_member_close, .context = host};
        work.replica = replica;
    } else if (replica) {
        if (replica->survey.job.is_active) return;
        work.job.run = close_files;
        work.must_delete = replica->is_obsolete;
        work.db = replica->db;
        work.node = replica->node;
        replica->db = NULL;
        replica->node = NULL;
        sdb__group_replica_free(replica);
    } else {
        if (host_now_ns(host) < slot->open_ns || group_is_lost(group) ||
            (slot->has_no_files && !work.may_create))
            return;
        if (sdb__shard_start_threads(host) != SDB_OK) {
            retry_group_later(host, number, SDB_NOMEM);
            return;
        }
        work.must_delete = !work.may_create && is_unneeded(host, group);
    }
    host->file_work = work;
    sdb__node_worker_submit(&host->file_worker, &host->file_work.job);
}
