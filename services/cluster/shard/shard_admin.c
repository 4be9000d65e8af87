/* SPDX-License-Identifier: Apache-2.0 */
/* shard_admin.c: edits of the catalog. They state a goal, which shard_controller.c then reaches. */
#include <inttypes.h>

#include "engine/base/status.h"
#include "engine/text/utf8.h"
#include "services/cluster/shard/shard_catalog.h"

enum { SHARDS_PER_GROUP = 8 };

/* ---- Groups on nodes ---- */

struct node_set sdb__shard_eligible_nodes(struct raft_node *main_node)
{
    struct node_set set = {0};
    size_t count;
    const struct node_member *members = sdb__node_members(main_node, &count);

    for (size_t i = 0; i < count; i++)
        if (!members[i].is_permanent_learner) set.ids[set.count++] = members[i].peer.id;
    return set;
}

static bool set_has(const struct node_set *set, uint64_t id)
{
    for (size_t i = 0; i < set->count; i++)
        if (set->ids[i] == id) return true;
    return false;
}

static uint32_t replicas_on(const struct shard_catalog *catalog, uint64_t node)
{
    uint32_t count = 0;

    for (uint32_t i = 1; i <= catalog->group_count; i++)
        count += group_wants(&catalog->groups[i], node);
    return count;
}

static uint32_t leaders_on(const struct shard_catalog *catalog, uint64_t node)
{
    uint32_t count = 0;

    for (uint32_t i = 1; i <= catalog->group_count; i++)
        count += catalog->groups[i].nodes[0] == node;
    return count;
}

/* The node with the fewest replicas that is not in `taken`, or 0. */
static uint64_t emptiest_node(const struct shard_catalog *catalog, const struct node_set *nodes,
                              const struct node_set *taken)
{
    uint32_t fewest = UINT32_MAX;
    uint64_t best = 0;

    for (size_t i = 0; i < nodes->count; i++) {
        const uint32_t count = replicas_on(catalog, nodes->ids[i]);

        if (count >= fewest || set_has(taken, nodes->ids[i])) continue;
        fewest = count;
        best = nodes->ids[i];
    }
    return best;
}

sdb_status sdb__shard_place(struct shard_group *group, const struct node_set *nodes)
{
    struct shard_group placed = {.state = group->state, .raft_id = group->raft_id};

    if (group_is_lost(group))
        return FAIL(SDB_INVALID, "the data of the group is missing; " GROUP_LOST_ADVICE);
    if (nodes->count < 1 || nodes->count > GROUP_MAX_REPLICAS)
        return FAIL(SDB_INVALID, "a group must have 1 to %d nodes", GROUP_MAX_REPLICAS);
    for (size_t i = 0; i < nodes->count; i++) {
        if (group_wants(&placed, nodes->ids[i])) return FAIL(SDB_INVALID, "a node is listed twice");
        placed.nodes[i] = nodes->ids[i];
        placed.replica_count = ++placed.node_count;
    }
    for (uint32_t i = 0; group->raft_id && i < group->node_count; i++) {
        if (group_wants(&placed, group->nodes[i])) continue;
        if (placed.node_count == GROUP_MAX_NODES)
            return FAIL(SDB_BUSY, "the group must first finish its earlier changes");
        placed.nodes[placed.node_count++] = group->nodes[i];
    }
    if (placed.state == GROUP_READY &&
        (placed.node_count != group->node_count || placed.node_count != placed.replica_count))
        placed.state = GROUP_CHANGING;
    *group = placed;
    return SDB_OK;
}

/* The group's nodes that are still in the cluster, cut or filled up to `count`. */
static struct node_set choose_nodes(const struct shard_catalog *catalog,
                                    const struct shard_group *group, const struct node_set *nodes,
                                    size_t count)
{
    struct node_set chosen = {0};

    for (uint32_t i = 0; i < group->replica_count && chosen.count < count; i++)
        if (set_has(nodes, group->nodes[i])) chosen.ids[chosen.count++] = group->nodes[i];
    for (; chosen.count < count && chosen.count < nodes->count; chosen.count++)
        chosen.ids[chosen.count] = emptiest_node(catalog, nodes, &chosen);
    return chosen;
}

/* Returns whether the group got a preferred leader that leads fewer groups. */
static bool improve_leader(const struct shard_catalog *catalog, struct shard_group *group)
{
    const uint64_t before = group->nodes[0];

    for (uint32_t i = 1; i < group->replica_count; i++) {
        const uint64_t leader = group->nodes[0];

        if (leaders_on(catalog, group->nodes[i]) + 1 >= leaders_on(catalog, leader)) continue;
        group->nodes[0] = group->nodes[i];
        group->nodes[i] = leader;
    }
    return group->nodes[0] != before;
}

sdb_status sdb__shard_add_groups(struct shard_catalog *catalog, const struct node_set *nodes,
                                 uint32_t count)
{
    if (count > SDB_SHARD_MAX_GROUPS)
        return FAIL(SDB_LIMIT, "a cluster may have at most %d groups", SDB_SHARD_MAX_GROUPS);
    if (count < catalog->group_count)
        return FAIL(SDB_INVALID, "the cluster has %u groups, and groups cannot be removed",
                    catalog->group_count);
    while (catalog->group_count < count) {
        struct shard_group *group = &catalog->groups[++catalog->group_count];
        const struct node_set chosen = choose_nodes(catalog, group, nodes, catalog->replicas);

        TRY(sdb__shard_place(group, &chosen));
        (void)improve_leader(catalog, group);
    }
    return SDB_OK;
}

bool sdb__shard_can_repair(const struct shard_group *group, const struct node_set *nodes)
{
    uint32_t present = 0;

    for (uint32_t i = 0; i < group->replica_count; i++) present += set_has(nodes, group->nodes[i]);
    return present < group->replica_count && present < nodes->count && !group_is_lost(group);
}

/* The oldest member founds it, because any other may have kept a replica of the lost group. */
static void restart_group(const struct shard_catalog *catalog, struct shard_group *group,
                          const struct node_set *nodes)
{
    const uint32_t count = group->replica_count;
    struct node_set chosen;

    *group = (struct shard_group){.replica_count = 1, .node_count = 1, .nodes = {nodes->ids[0]}};
    chosen = choose_nodes(catalog, group, nodes, count);
    ASIDE(sdb__shard_place(group, &chosen));
}

/*
 * A group that loses a node while it forms may never have a quorum again. It has no data yet, so a
 * node without a replica founds it anew. The others then delete theirs, as after a second founding.
 */
static void found_again(struct shard_group *group, struct node_set *chosen)
{
    for (size_t i = 0; i < chosen->count; i++) {
        const uint64_t founder = chosen->ids[i];

        if (group_position(group, founder) < group->node_count) continue;
        chosen->ids[i] = chosen->ids[0];
        chosen->ids[0] = founder;
        group->raft_id = 0;
        return;
    }
}

bool sdb__shard_repair(struct shard_catalog *catalog, const struct node_set *nodes)
{
    bool has_changed = false;

    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        struct shard_group *group = &catalog->groups[g];
        struct node_set chosen;

        if (group_is_lost(group) && !sdb__shard_group_has_data(catalog, g)) {
            restart_group(catalog, group, nodes);
            has_changed = true;
        }
        if (!sdb__shard_can_repair(group, nodes)) continue;
        chosen = choose_nodes(catalog, group, nodes, group->replica_count);
        if (group->state == GROUP_FORMING && group->raft_id) found_again(group, &chosen);
        /* Without enough spare nodes, a place stays open for the next node that joins. */
        for (uint32_t i = 0; chosen.count < group->replica_count; i++)
            if (!set_has(nodes, group->nodes[i])) chosen.ids[chosen.count++] = group->nodes[i];
        has_changed |= sdb__shard_place(group, &chosen) == SDB_OK;
    }
    return has_changed;
}

/* A lost group must not get nodes or shards, which would hide that its data is missing. */
static sdb_status check_none_lost(const struct shard_catalog *catalog)
{
    for (uint32_t g = 1; g <= catalog->group_count; g++)
        if (group_is_lost(&catalog->groups[g]))
            return FAIL(SDB_INVALID, "the data of group %u is missing; " GROUP_LOST_ADVICE, g);
    return SDB_OK;
}

/* Moves the replica of the group's fullest node, if another node has at least 2 fewer. */
static bool improve_replicas(const struct shard_catalog *catalog, struct shard_group *group,
                             const struct node_set *nodes)
{
    struct node_set chosen = choose_nodes(catalog, group, nodes, group->replica_count);
    const uint64_t to = emptiest_node(catalog, nodes, &chosen);
    uint64_t *from = chosen.ids;

    for (size_t i = 1; i < chosen.count; i++)
        if (replicas_on(catalog, chosen.ids[i]) >= replicas_on(catalog, *from))
            from = &chosen.ids[i];
    if (!to || replicas_on(catalog, to) + 1 >= replicas_on(catalog, *from)) return false;
    *from = to;
    return sdb__shard_place(group, &chosen) == SDB_OK;
}

/* Each improvement lowers the sum of the squared loads, so the loops end. */
static sdb_status balance_nodes(struct shard_catalog *catalog, const struct node_set *nodes)
{
    bool has_improved;

    for (uint32_t g = 1; g <= catalog->group_count; g++) {
        const struct node_set chosen =
            choose_nodes(catalog, &catalog->groups[g], nodes, catalog->replicas);

        TRY(sdb__shard_place(&catalog->groups[g], &chosen));
    }
    do {
        has_improved = false;
        for (uint32_t g = catalog->group_count; g; g--)
            has_improved |= improve_replicas(catalog, &catalog->groups[g], nodes);
    } while (has_improved);
    do {
        has_improved = false;
        for (uint32_t g = catalog->group_count; g; g--)
            has_improved |= improve_leader(catalog, &catalog->groups[g]);
    } while (has_improved);
    return SDB_OK;
}

/* ---- Shards on groups ---- */

static sdb_status check_name(const char *name)
{
    const size_t size = strlen(name);
    bool is_valid = size && size <= SDB_KEYSPACE_NAME_MAX && utf8_is_valid(name, size);

    for (size_t i = 0; i < size; i++)
        if ((uint8_t)name[i] < ' ' || name[i] == 0x7f) is_valid = false;
    if (!is_valid)
        return FAIL(SDB_INVALID, "a keyspace name must have 1 to %u bytes of UTF-8, and no control "
                    "characters", SDB_KEYSPACE_NAME_MAX);
    if (sdb__keyspace_is_public(name)) return SDB_OK;
    return FAIL(SDB_DENIED, "keyspaces that start with sql/ or sdb/ cannot be sharded");
}

sdb_status sdb__shard_add_keyspace(struct shard_catalog *catalog, const char *name,
                                   sdb_shard_strategy strategy, uint32_t shard_count)
{
    struct sharded_keyspace *keyspace;

    TRY(check_name(name));
    TRY(check_none_lost(catalog));
    if (sdb__shard_keyspace_named(catalog, (sdb_slice){name, strlen(name)}))
        return FAIL(SDB_EXISTS, "the sharded keyspace %s already exists", name);
    if (catalog->keyspace_count == CATALOG_MAX_KEYSPACES || catalog->last_keyspace == INT32_MAX)
        return FAIL(SDB_LIMIT, "at most %d keyspaces may be sharded", CATALOG_MAX_KEYSPACES);
    if (!shard_count)
        shard_count = strategy == SDB_SHARD_HASH ? SHARDS_PER_GROUP * catalog->group_count : 1;
    keyspace = &catalog->keyspaces[catalog->keyspace_count++];
    *keyspace = (struct sharded_keyspace){
        .id = ++catalog->last_keyspace,
        .map = {.strategy = strategy, .boundaries.allocator = catalog->allocator}};
    memcpy(keyspace->name, name, strlen(name) + 1);
    return sdb__shard_map_fill(&keyspace->map, shard_count, catalog->group_count);
}

void sdb__shard_drop_keyspace(struct shard_catalog *catalog, struct sharded_keyspace *keyspace)
{
    const struct sharded_keyspace *last = &catalog->keyspaces[--catalog->keyspace_count];

    sdb__shard_map_done(&keyspace->map);
    memmove(keyspace, keyspace + 1, (size_t)(last - keyspace) * sizeof *keyspace);
    /* The controller then polls each group, which makes it adopt this epoch. */
    for (uint32_t g = 1; g <= catalog->group_count; g++)
        if (catalog->groups[g].state == GROUP_READY) catalog->groups[g].state = GROUP_CHANGING;
}

sdb_status sdb__shard_move(const struct shard_catalog *catalog, struct shard *shard, uint64_t group)
{
    if (group < 1 || group > catalog->group_count)
        return FAIL(SDB_NOTFOUND, "there is no group %" PRIu64 "; the groups are 1 to %u", group,
                    catalog->group_count);
    if (group == shard_destination(shard)) return SDB_OK;
    if (group != shard->group) TRY(check_none_lost(catalog));
    if (shard->phase <= SHARD_QUEUED) {
        shard->phase = group == shard->group ? SHARD_STABLE : SHARD_QUEUED;
        shard->other = (uint32_t)group;
    } else if (group == shard->group) {
        shard->phase = SHARD_CLEANING;
    } else {
        return FAIL(SDB_BUSY, "shard %u is still moving; try again afterwards", shard->id);
    }
    return SDB_OK;
}

sdb_status sdb__shard_rebalance(struct shard_catalog *catalog, const struct node_set *nodes)
{
    uint32_t groups[SDB_SHARD_MAX_SHARDS];

    TRY(check_none_lost(catalog));
    for (uint32_t k = 0; k < catalog->keyspace_count; k++) {
        const sdb_shard_map *map = &catalog->keyspaces[k].map;

        if (map->strategy == SDB_SHARD_DIRECTORY) continue;
        TRY(sdb_shard_map_plan(map, catalog->group_count, groups));
        for (size_t i = 0; i < map->count; i++)
            TRY(sdb__shard_move(catalog, &map->shards[i], groups[i]));
    }
    return balance_nodes(catalog, nodes);
}
