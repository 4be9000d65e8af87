/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_catalog.h: the groups of a cluster, their nodes, and the map of each sharded keyspace.
 *
 * The catalog is one value in the main database, so every node has it. Each change increments its
 * epoch. To change it, load a copy in a write transaction, edit it, and store it. After a failed
 * edit the copy must be discarded.
 */
#ifndef SDB_SERVICES_CLUSTER_SHARD_SHARD_CATALOG_H
#define SDB_SERVICES_CLUSTER_SHARD_SHARD_CATALOG_H

#include "services/core/sharded.h"
#include "services/cluster/node/node.h"
#include "services/cluster/shard/shard_wire.h"

enum {
    CATALOG_MAX_KEYSPACES = 64,
    CATALOG_MAX_BYTES = 1024 * 1024,
    GROUP_MAX_REPLICAS = 7,
    GROUP_MAX_NODES = 16 /* with those that are leaving */
};

/* No node has this id. A group lists it if the founder of the cluster had no replica of it. */
#define GROUP_LOST_NODE UINT64_MAX
#define GROUP_LOST_ADVICE                                                                          \
    "run 'sdb cluster recover' on the files of all survivors, or drop the keyspaces that use it"

/* The numbers are stored. A group serves requests once it has been GROUP_READY. */
enum group_state { GROUP_FORMING, GROUP_READY, GROUP_CHANGING };

struct shard_group {
    enum group_state state;
    uint64_t raft_id; /* its Raft cluster id; while that is 0, nodes[0] may found the group */
    /* The first `replica_count` nodes should be its members, and nodes[0] its leader. */
    uint32_t replica_count, node_count;
    uint64_t nodes[GROUP_MAX_NODES];
};

struct sharded_keyspace {
    uint32_t id;      /* from 1, and never reused */
    uint64_t version; /* the last epoch in which a shard changed its group */
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_shard_map map;
};

struct shard_catalog {
    const sdb_allocator *allocator;
    uint64_t epoch;    /* 0 before the first change */
    uint64_t id;       /* the cluster id at the first change; it names the folders of replicas */
    uint64_t owner;    /* the cluster whose members the groups list: `id`, or a later one */
    uint64_t time_ms;  /* not stored: that of the last commit when a host loaded it, or 0 */
    size_t shares;     /* not stored: its owners beyond the first, which all are on one thread */
    uint32_t replicas; /* that a group should have */
    uint32_t group_count, keyspace_count, last_keyspace;
    struct shard_group groups[SDB_SHARD_MAX_GROUPS + 1]; /* from index 1 */
    struct sharded_keyspace keyspaces[CATALOG_MAX_KEYSPACES];
};

/* The members of the cluster that may have replicas. */
struct node_set {
    size_t count;
    uint64_t ids[NODE_MAX_MEMBERS];
};

/* The position of a node in a group, or its node_count. */
static inline uint32_t group_position(const struct shard_group *group, uint64_t node)
{
    uint32_t i = 0;

    while (i < group->node_count && group->nodes[i] != node) i++;
    return i;
}

static inline bool group_wants(const struct shard_group *group, uint64_t node)
{
    return group_position(group, node) < group->replica_count;
}

static inline bool group_is_lost(const struct shard_group *group)
{
    return group_position(group, GROUP_LOST_NODE) < group->node_count;
}

/* shard_catalog.c */

/* Empty bytes give an empty catalog. Fails with SDB_CORRUPT or SDB_NOMEM. */
sdb_status sdb__shard_catalog_decode(const sdb_allocator *allocator, sdb_slice bytes,
                                     struct shard_catalog **out_catalog);
void sdb__shard_catalog_encode(const struct shard_catalog *catalog, struct text_writer *out);
sdb_status sdb__shard_catalog_copy(const struct shard_catalog *catalog,
                                   struct shard_catalog **out_copy);
/* Gives up one share, or frees it if it has none. NULL is allowed. */
void sdb__shard_catalog_free(struct shard_catalog *catalog);

/* `store` is SHARDS_KEYSPACE. */
sdb_status sdb__shard_catalog_load(const sdb_allocator *allocator, sdb_txn *txn,
                                   sdb_keyspace *store, struct shard_catalog **out_catalog);
/* Increments the epoch. Fails with SDB_LIMIT beyond `max_bytes`. */
sdb_status sdb__shard_catalog_store(struct shard_catalog *catalog, sdb_txn *txn,
                                    sdb_keyspace *store, size_t max_bytes);
/* The committed epoch, or 0. It is much cheaper than a load. */
sdb_status sdb__shard_catalog_epoch(sdb_keyspace *store, uint64_t *out_epoch);

/* These return NULL if there is no such keyspace or shard. */
struct sharded_keyspace *sdb__shard_keyspace(struct shard_catalog *catalog, uint32_t id);
struct sharded_keyspace *sdb__shard_keyspace_named(struct shard_catalog *catalog, sdb_slice name);
struct shard *sdb__shard_with_id(const sdb_shard_map *map, uint64_t id);
/* False if the group has never served a request, or owns no shard. */
bool sdb__shard_group_has_data(const struct shard_catalog *catalog, uint32_t group);
/* The number of shards that are moving, and of groups that are not ready. */
size_t sdb__shard_catalog_pending(const struct shard_catalog *catalog);

/* shard_adopt.c: whether the groups are still those of a cluster that this one has replaced. */
bool sdb__shard_is_inherited(const struct shard_catalog *catalog, struct raft_node *main_node);
/* The same on any thread, with a copy of the cluster's members. */
bool sdb__shard_is_foreign(const struct shard_catalog *catalog, uint64_t cluster_id,
                           const struct node_member *members, size_t count);

/* shard_admin.c: the edits. They fail with a message for the user. */

struct node_set sdb__shard_eligible_nodes(struct raft_node *main_node);
/* Adds groups until there are `count`, on the nodes with the fewest replicas. */
sdb_status sdb__shard_add_groups(struct shard_catalog *catalog, const struct node_set *nodes,
                                 uint32_t count);
/* `shard_count` 0 means 8 for each group with SDB_SHARD_HASH, and otherwise 1. */
sdb_status sdb__shard_add_keyspace(struct shard_catalog *catalog, const char *name,
                                   sdb_shard_strategy strategy, uint32_t shard_count);
void sdb__shard_drop_keyspace(struct shard_catalog *catalog, struct sharded_keyspace *keyspace);
/* Queues a move. A move to the shard's current group cancels one that is in progress. */
sdb_status sdb__shard_move(const struct shard_catalog *catalog, struct shard *shard,
                           uint64_t group);
/* Sets the nodes that a group should have. */
sdb_status sdb__shard_place(struct shard_group *group, const struct node_set *nodes);
/* Whether a node that has left the cluster can be replaced in this group. */
bool sdb__shard_can_repair(const struct shard_group *group, const struct node_set *nodes);
/* Replaces such nodes, and starts lost groups without shards afresh. Returns whether it did. */
bool sdb__shard_repair(struct shard_catalog *catalog, const struct node_set *nodes);
/* Evens out the replicas and leaders of the nodes, and the hash and range shards of the groups. */
sdb_status sdb__shard_rebalance(struct shard_catalog *catalog, const struct node_set *nodes);

#endif
