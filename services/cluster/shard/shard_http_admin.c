/* SPDX-License-Identifier: Apache-2.0 */
/* shard_http_admin.c: the routes under /v1/shards, and those among them that edit the catalog. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/core/txn_hook.h"
#include "index/model/model.h"
#include "services/cluster/members/cluster.h"
#include "services/core/json_schema.h"
#include "services/core/write_batch.h"
#include "services/cluster/shard/shard_service.h"

enum { MAX_FIELDS = 4 };

struct edit {
    struct api_request *request;
    sdb_txn *txn;
    sdb_keyspace *store;
    struct shard_catalog *catalog;
    struct member_snapshot cluster;
    struct arena arena;
    struct json_field fields[MAX_FIELDS];
    uint32_t shard; /* for the reply, or 0 */
};

/* The argument of a route. */
struct edit_type {
    sdb_status (*apply)(struct edit *edit);
    const char *fields[MAX_FIELDS];
};

static sdb_status find_keyspace(const struct edit *edit, struct sharded_keyspace **out_keyspace)
{
    const sdb_slice name = edit->request->captures[0];

    *out_keyspace = sdb__shard_keyspace_named(edit->catalog, name);
    if (*out_keyspace) return SDB_OK;
    return FAIL(SDB_NOTFOUND, "no such sharded keyspace: %.255s", (const char *)name.data);
}

/* The first fields are "groups" and "replicas". At first there is one group for each node. */
static sdb_status grow(struct edit *edit)
{
    struct shard_catalog *catalog = edit->catalog;
    uint64_t groups = catalog->group_count ? catalog->group_count : edit->cluster.eligible.count;
    uint64_t replicas = 0;

    TRY(sdb__field_number(&edit->fields[0], 1, SDB_SHARD_MAX_GROUPS, &groups));
    TRY(sdb__field_number(&edit->fields[1], 1, GROUP_MAX_REPLICAS, &replicas));
    if (replicas > edit->cluster.eligible.count)
        return FAIL(SDB_INVALID, "%" PRIu64 " replicas need as many nodes, but the cluster has %zu",
                    replicas, edit->cluster.eligible.count);
    if (replicas) catalog->replicas = (uint32_t)replicas;
    return sdb__shard_add_groups(catalog, &edit->cluster.eligible, (uint32_t)groups);
}

/* The guard makes the edit conflict with a creation that commits first. */
static sdb_status check_no_local_keyspace(const struct edit *edit, const char *name)
{
    sdb_db *db = edit->request->server->db;
    sdb_keyspace *local = NULL;

    if (sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &local) == SDB_NOTFOUND)
        return sdb__model_guard_name(edit->txn, name);
    return FAIL(SDB_EXISTS, "the keyspace %s exists, and only a new one can be sharded", name);
}

static sdb_status create_keyspace(struct edit *edit)
{
    const char *name = edit->request->captures[0].data, *strategy_name = "hash";
    const struct shard_service *service = edit->request->state;
    const uint32_t old_replicas = edit->catalog->group_count ? edit->catalog->replicas : 0;
    sdb_shard_strategy strategy = SDB_SHARD_HASH;
    char row[SHARDED_ROW_MAX];
    uint64_t shards = 0;

    TRY(sdb__field_text(&edit->fields[2], &edit->arena, &strategy_name));
    TRY(sdb__field_number(&edit->fields[3], 1, SDB_SHARD_MAX_SHARDS, &shards));
    while (strcmp(strategy_name, sdb__shard_strategy_names[strategy]) != 0)
        if (strategy++ == SDB_SHARD_DIRECTORY)
            return FAIL(SDB_INVALID, "the strategy must be hash, range or directory");
    TRY(grow(edit));
    if (old_replicas && old_replicas != edit->catalog->replicas)
        return FAIL(SDB_INVALID, "all keyspaces share the groups, which have %u replicas; change "
                    "that with a rebalance", old_replicas);
    if (strlen(name) != edit->request->captures[0].size) name = "";
    TRY(sdb__shard_add_keyspace(edit->catalog, name, strategy, (uint32_t)shards));
    TRY(check_no_local_keyspace(edit, name));
    if (service->check.run) TRY(service->check.run(service->check.context, edit->txn, name));
    return sdb_put(edit->txn, edit->store, sdb__sharded_name_row(name, row), (sdb_slice){"", 0});
}

static sdb_status drop_keyspace(struct edit *edit)
{
    struct sharded_keyspace *keyspace;
    char row[SHARDED_ROW_MAX];

    TRY(find_keyspace(edit, &keyspace));
    TRY(sdb_del(edit->txn, edit->store, sdb__sharded_name_row(keyspace->name, row)));
    sdb__shard_drop_keyspace(edit->catalog, keyspace);
    (void)sdb__shard_repair(edit->catalog, &edit->cluster.eligible);
    return SDB_OK;
}

/* The first fields are "shard" and a key in its two forms, which `split` makes into a shard. */
static sdb_status select_shard(struct edit *edit, sdb_shard_map *map,
                               sdb_status (*split)(sdb_shard_map *, sdb_slice, size_t *),
                               size_t *out_index)
{
    const struct json_field *fields = edit->fields;
    const struct shard *shard;
    uint64_t id = 0;
    sdb_slice key;

    TRY(sdb__field_number(&fields[0], 1, SDB_SHARD_MAX_SHARDS, &id));
    if ((id != 0) == (fields[1].value.from || fields[2].value.from))
        return FAIL(SDB_INVALID, "give either \"shard\" or \"%s\"", fields[1].name);
    if (!id) {
        TRY(sdb__shard_field_bytes(&fields[1], &edit->arena, &key));
        return split(map, key, out_index);
    }
    shard = sdb__shard_with_id(map, id);
    if (!shard) return FAIL(SDB_NOTFOUND, "the keyspace has no shard %" PRIu64, id);
    *out_index = (size_t)(shard - map->shards);
    return SDB_OK;
}

static sdb_status split_shard(struct edit *edit)
{
    struct sharded_keyspace *keyspace;
    size_t index = 0;

    TRY(find_keyspace(edit, &keyspace));
    TRY(select_shard(edit, &keyspace->map, sdb_shard_map_split, &index));
    if (edit->fields[0].value.from) TRY(sdb_shard_map_halve(&keyspace->map, index, &index));
    edit->shard = keyspace->map.shards[index].id;
    return SDB_OK;
}

static sdb_status move_shard(struct edit *edit)
{
    struct sharded_keyspace *keyspace;
    uint64_t group = 0;
    size_t index = 0;

    TRY(find_keyspace(edit, &keyspace));
    TRY(sdb__field_require(&edit->fields[3]));
    TRY(sdb__field_number(&edit->fields[3], 1, SDB_SHARD_MAX_GROUPS, &group));
    TRY(select_shard(edit, &keyspace->map, sdb_shard_map_directory, &index));
    edit->shard = keyspace->map.shards[index].id;
    return sdb__shard_move(edit->catalog, &keyspace->map.shards[index], group);
}

static sdb_status place_group(struct edit *edit)
{
    const sdb_slice text = edit->request->captures[0];
    struct json_steps item = {.of = edit->fields[0].value};
    struct node_set chosen = {0};
    int64_t group = 0;

    if (!sdb__fields_decode_integer(text.data, text.size, &group) || group < 1 ||
        group > edit->catalog->group_count)
        return FAIL(SDB_NOTFOUND, "there is no group %.20s", (const char *)text.data);
    if (!item.of.from || *item.of.from != '[')
        return FAIL(SDB_INVALID, "\"nodes\" must be an array of member ids or addresses");
    for (; chosen.count <= GROUP_MAX_REPLICAS && sdb__json_next(&item); chosen.count++) {
        const struct node_member *member = NULL;
        const char *name = "";

        TRY(sdb__field_text(&(struct json_field){"nodes", item.value}, &edit->arena, &name));
        TRY(sdb__cluster_find_member(edit->cluster.members, edit->cluster.count, name, &member));
        chosen.ids[chosen.count] = member->peer.id;
        if (member->is_permanent_learner)
            return FAIL(SDB_INVALID, "%.80s is a learner, and cannot have replicas", name);
    }
    return sdb__shard_place(&edit->catalog->groups[group], &chosen);
}

static sdb_status rebalance(struct edit *edit)
{
    if (!edit->catalog->group_count) return FAIL(SDB_INVALID, "no keyspace is sharded yet");
    TRY(grow(edit));
    return sdb__shard_rebalance(edit->catalog, &edit->cluster.eligible);
}

/* Follows an edit to the end of its batch. */
struct edit_hook {
    struct txn_hook hook;
    struct shard_service *service;
};

/* The reload precedes the reply, so that the client's next request finds the new catalog. */
static sdb_status on_edit_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct edit_hook *own = CONTAINER_OF(hook, struct edit_hook, hook);
    const sdb_server *server = own->service->server;

    if (event == TXN_COMMITTED) sdb__shard_host_reload(own->service->host);
    if (event == TXN_COMMITTED || event == TXN_ABORTED) sdb__mem_free(server->allocator, own);
    return SDB_OK;
}

static sdb_status add_edit_hook(const struct edit *edit)
{
    struct edit_hook *own = sdb__mem_alloc(edit->request->server->allocator, sizeof *own);

    if (!own) return SDB_NOMEM;
    *own = (struct edit_hook){{.owner = own, .notify = on_edit_event},
                              .service = edit->request->state};
    sdb__txn_hook_add(edit->txn, &own->hook);
    return SDB_OK;
}

static sdb_status run_edit(struct edit *edit, struct text_writer *out)
{
    const struct edit_type *type = edit->request->route->argument;
    const struct http_request *http = edit->request->http;
    const struct member_snapshot *cluster = &edit->cluster;
    sdb_server *server = edit->request->server;
    size_t count = 0;

    for (; count < MAX_FIELDS && type->fields[count]; count++)
        edit->fields[count].name = type->fields[count];
    TRY(sdb__fields_of_body(http->body, http->body_size, edit->fields, count));
    TRY(sdb__write_keyspace(server, SHARDS_KEYSPACE, &edit->store));
    TRY(sdb__shard_catalog_load(server->allocator, edit->txn, edit->store, &edit->catalog));
    if (!edit->catalog->id) edit->catalog->id = cluster->cluster_id;
    if (sdb__shard_is_foreign(edit->catalog, cluster->cluster_id, cluster->members, cluster->count))
        return FAIL(SDB_BUSY, "the first node has not yet taken over the shard groups");
    TRY(type->apply(edit));
    TRY(sdb__shard_catalog_store(edit->catalog, edit->txn, edit->store, CATALOG_MAX_BYTES));
    write_text(out, "{");
    if (edit->shard) sdb__write_format(out, "\"shard\":%u,", edit->shard);
    sdb__write_format(out, "\"pending\":%zu}\n", sdb__shard_catalog_pending(edit->catalog));
    return add_edit_hook(edit);
}

static sdb_status edit_catalog(struct api_request *request, sdb_txn *txn, struct text_writer *out)
{
    struct shard_service *service = request->state;
    struct edit edit = {.request = request, .txn = txn, .arena.allocator = out->allocator};
    sdb_status status;

    (void)pthread_mutex_lock(&service->lock);
    edit.cluster = service->cluster;
    (void)pthread_mutex_unlock(&service->lock);
    status = run_edit(&edit, out);
    sdb__shard_catalog_free(edit.catalog);
    sdb__arena_done(&edit.arena);
    return status;
}

static void handle_edit(struct api_request *request)
{
    struct shard_service *service = request->state;
    struct member_snapshot *cluster = &service->cluster;
    struct raft_node *node = request->server->node;

    (void)pthread_mutex_lock(&service->lock);
    const struct node_member *members = sdb__node_members(node, &cluster->count);

    memcpy(cluster->members, members, cluster->count * sizeof *members);
    cluster->cluster_id = sdb__node_status(node)->cluster_id;
    cluster->eligible = sdb__shard_eligible_nodes(node);
    (void)pthread_mutex_unlock(&service->lock);
    sdb__api_write(request, edit_catalog, NULL);
}

static const struct edit_type
    creation = {create_keyspace, {"groups", "replicas", "strategy", "shards"}},
    dropping = {drop_keyspace, {NULL}},
    splitting = {split_shard, {"shard", "key", "key_base64"}},
    moving = {move_shard, {"shard", "directory", "directory_base64", "group"}},
    placing = {place_group, {"nodes"}},
    rebalancing = {rebalance, {"groups", "replicas"}};

#define INTEGER(name) "\"" name "\":" SCHEMA_INTEGER
#define STRING(name) "\"" name "\":" SCHEMA_STRING
#define OBJECTS(name, members) "\"" name "\":" SCHEMA_ARRAY(SCHEMA_OBJECT(members))
#define JSON(members) {CONTENT_JSON, SCHEMA_OBJECT(members)}
#define EDIT(type)                                                                                 \
    SDB_ROLE_ADMIN, ROUTE_WRITE_BATCH, handle_edit, &(type),                                       \
        .reply = JSON(INTEGER("shard") "," INTEGER("pending"))

const struct route sdb__shard_routes[] = {
    {"GET", "/v1/shards", SDB_ROLE_READ, 0, sdb__shard_http_status, NULL,
     .summary = "The shard groups with their nodes and leaders, and the shards of each keyspace",
     .reply = JSON(INTEGER("epoch") "," INTEGER("pending") "," INTEGER("replicas") ","
                   OBJECTS("groups", INTEGER("id") "," STRING("state")) ","
                   OBJECTS("keyspaces", STRING("name") "," STRING("strategy") ","
                           OBJECTS("shards", INTEGER("id") "," INTEGER("group"))))},
    {"POST", "/v1/shards/transaction", SDB_ROLE_READ, ROUTE_LOCAL, sdb__shard_http_transaction,
     .summary = "Read, check and change keys of sharded keyspaces atomically",
     .body = JSON(STRING("keyspace") "," OBJECTS("ops",
                  STRING("op") "," STRING("keyspace") "," STRING("key") "," STRING("key_base64") ","
                  STRING("value") "," STRING("value_base64") "," INTEGER("ttl") "," INTEGER("by")
                  "," INTEGER("min") ",\"exists\":" SCHEMA_BOOLEAN)),
     .reply = JSON(OBJECTS("results", "\"value\":{\"type\":[\"string\",\"null\"]},"
                           STRING("value_base64")) ",\"replayed\":" SCHEMA_BOOLEAN)},
    {"PUT", "/v1/shards/keyspaces/{keyspace}", EDIT(creation),
     .summary = "Create a keyspace that is sharded by hash, range or directory",
     .body = JSON(STRING("strategy") "," INTEGER("shards") "," INTEGER("groups") ","
                  INTEGER("replicas"))},
    {"DELETE", "/v1/shards/keyspaces/{keyspace}", EDIT(dropping),
     .summary = "Drop a sharded keyspace with its data"},
    {"POST", "/v1/shards/keyspaces/{keyspace}/split", EDIT(splitting),
     .summary = "Halve a hash shard, or split a range shard at a key",
     .body = JSON(INTEGER("shard") "," STRING("key") "," STRING("key_base64"))},
    {"POST", "/v1/shards/keyspaces/{keyspace}/move", EDIT(moving),
     .summary = "Start to move a shard or a directory to a group",
     .body = JSON(INTEGER("shard") "," STRING("directory") "," STRING("directory_base64") ","
                  INTEGER("group"))},
    {"PUT", "/v1/shards/groups/{group}", EDIT(placing),
     .summary = "Set the nodes of a group; the first is its preferred leader",
     .body = JSON("\"nodes\":" SCHEMA_ARRAY(SCHEMA_STRING))},
    {"POST", "/v1/shards/rebalance", EDIT(rebalancing),
     .summary = "Start to spread groups evenly over nodes, and shards over groups",
     .body = JSON(INTEGER("groups") "," INTEGER("replicas"))},
    {.method = NULL},
};
