/* SPDX-License-Identifier: Apache-2.0 */
/*
 * group_replica.c: creates, reopens and deletes this node's replicas.
 *
 * A replica is a database and its Raft log, in the folder FILE-shards/CATALOG-GROUP. The first node
 * of a new group founds it. The others join once the catalog has its Raft cluster id, so a group
 * that was founded twice serves only once. A marker file lets a deletion resume after a crash.
 */
#include <stdio.h>

#include "engine/io/io.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "services/cluster/shard/host_state.h"

#define DELETION_MARKER ".deleted"

enum { MAX_FOLDER_DEPTH = 3, RETRY_ELECTIONS = 5, LOG_LIMIT_BYTES = 64 * 1024 * 1024 };

/* ---- Files ---- */

static const char *replica_path(const struct shard_host *host, uint32_t group, const char *suffix,
                                char out_path[REPLICA_PATH_MAX])
{
    (void)snprintf(out_path, REPLICA_PATH_MAX, "%s-shards/%016" PRIx64 "-%u%s",
                   sdb_path(host->main->db), host->catalog->id, group, suffix);
    return out_path;
}

static sdb_status find_file(struct io *io, const char *path, unsigned flags)
{
    struct io_file *file = NULL;

    TRY(sdb__io_open(io, path, flags, &file));
    sdb__io_close(file);
    return SDB_OK;
}

static sdb_status create_folder(struct io *io, const char *path)
{
    const sdb_status status = sdb__io_folder_make(io, path);

    if (status != SDB_EXISTS) TRY(status);
    return sdb__io_parent_sync(io, path);
}

static sdb_status append_first_name(void *context, const char *name)
{
    char *path = context;
    const size_t size = strlen(path);

    if (size + strlen(name) + 2 > REPLICA_PATH_MAX) return FAIL(SDB_LIMIT, "a path is too long");
    (void)snprintf(path + size, REPLICA_PATH_MAX - size, "/%s", name);
    return SDB_END;
}

static sdb_status remove_tree(struct io *io, const char *folder, unsigned depth)
{
    char path[REPLICA_PATH_MAX];
    sdb_status status;

    for (;;) {
        (void)snprintf(path, sizeof path, "%s", folder);
        status = sdb__io_folder_list(io, folder, append_first_name, path);
        if (status != SDB_END) break;
        status = sdb__io_remove(io, path);
        if (status != SDB_OK && depth < MAX_FOLDER_DEPTH) status = remove_tree(io, path, depth + 1);
        TRY(status);
    }
    TRY(status);
    TRY(sdb__io_folder_sync(io, folder));
    return sdb__io_folder_remove(io, folder);
}

static sdb_status delete_files(const struct shard_host *host, uint32_t group)
{
    struct io *io = sdb__db_io(host->main->db);
    char folder[REPLICA_PATH_MAX], marker[REPLICA_PATH_MAX];
    sdb_status status;

    TRY(find_file(io, replica_path(host, group, DELETION_MARKER, marker),
                  IO_OPEN_WRITE | IO_OPEN_CREATE));
    TRY(sdb__io_parent_sync(io, marker));
    status = remove_tree(io, replica_path(host, group, "", folder), 1);
    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__io_parent_sync(io, marker));
    host->options.log(host->options.context, NODE_LOG_INFO, group, "deleted this node's replica");
    return sdb__io_remove(io, marker); /* creating the folder again syncs this */
}

static sdb_status open_database(struct group_replica *replica)
{
    const struct shard_host *host = replica->host;
    const sdb_options *model = sdb__db_options(host->main->db);
    struct io *io = sdb__db_io(host->main->db);
    sdb_options options = SDB_OPTIONS_INIT;
    char path[REPLICA_PATH_MAX];

    (void)snprintf(path, sizeof path, "%s-shards", sdb_path(host->main->db));
    TRY(create_folder(io, path));
    TRY(create_folder(io, replica_path(host, replica->group, "", path)));
    options.flags = model->flags & SDB_OPEN_NO_THREADS;
    options.allocator = host->allocator;
    options.backend = model->backend;
    options.page_size = model->page_size;
    options.cache_bytes = host->options.cache_bytes;
    options.log_limit_bytes =
        model->log_limit_bytes < LOG_LIMIT_BYTES ? model->log_limit_bytes : LOG_LIMIT_BYTES;
    (void)replica_path(host, replica->group, "/data.sdb", path);
    return sdb__io_is_native(io) ? sdb_open(path, &options, &replica->db)
                                 : sdb__db_open(io, path, &options, &replica->db);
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

    TRY(open_database(replica));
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
    struct io *io = sdb__db_io(host->main->db);
    char path[REPLICA_PATH_MAX];
    sdb_status status = find_file(io, replica_path(host, number, DELETION_MARKER, path), 0);

    if (status != SDB_NOTFOUND) return status == SDB_OK ? delete_files(host, number) : status;
    if (!may_create(host, group)) {
        status = find_file(io, replica_path(host, number, "/data.sdb", path), 0);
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
        if (host_now_ns(host) < slot->open_ns ||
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
