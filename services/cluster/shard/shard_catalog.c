/* SPDX-License-Identifier: Apache-2.0 */
/* shard_catalog.c: encodes, stores and searches the catalog. */
#include "services/cluster/shard/shard_catalog.h"

#include "engine/base/record_version.h"
#include "engine/base/status.h"

#define CATALOG_KEY ((sdb_slice){"catalog", 7})
#define OWNER_KEY ((sdb_slice){"owner", 5})
#define EPOCH_KEY ((sdb_slice){"epoch", 5})

enum { FORMAT_VERSION = 1, DEFAULT_REPLICAS = 3 };

static void write_keyspace(const struct sharded_keyspace *keyspace, struct text_writer *out)
{
    sdb__shard_write_number(out, keyspace->id);
    sdb__shard_write_number(out, keyspace->version);
    sdb__shard_write_bytes(out, (sdb_slice){keyspace->name, strlen(keyspace->name)});
    sdb__shard_write_number(out, keyspace->map.strategy);
    sdb__shard_write_number(out, keyspace->map.count);
    for (size_t i = 0; i < keyspace->map.count; i++) {
        const struct shard *shard = &keyspace->map.shards[i];

        sdb__shard_write_number(out, shard->id);
        sdb__shard_write_number(out, shard->group);
        sdb__shard_write_bytes(out, shard->start);
        sdb__shard_write_number(out, shard->phase);
        if (shard->phase == SHARD_STABLE) continue;
        sdb__shard_write_number(out, shard->other);
        sdb__shard_write_number(out, shard->move);
    }
}

void sdb__shard_catalog_encode(const struct shard_catalog *catalog, struct text_writer *out)
{
    sdb__shard_write_number(out, FORMAT_VERSION);
    sdb__shard_write_number(out, catalog->epoch);
    sdb__shard_write_number(out, catalog->id);
    sdb__shard_write_number(out, catalog->replicas);
    sdb__shard_write_number(out, catalog->last_keyspace);
    sdb__shard_write_number(out, catalog->group_count);
    for (uint32_t i = 1; i <= catalog->group_count; i++) {
        const struct shard_group *group = &catalog->groups[i];

        sdb__shard_write_number(out, group->state);
        sdb__shard_write_number(out, group->raft_id);
        sdb__shard_write_number(out, group->replica_count);
        sdb__shard_write_number(out, group->node_count);
        for (uint32_t n = 0; n < group->node_count; n++)
            sdb__shard_write_number(out, group->nodes[n]);
    }
    sdb__shard_write_number(out, catalog->keyspace_count);
    for (uint32_t i = 0; i < catalog->keyspace_count; i++)
        write_keyspace(&catalog->keyspaces[i], out);
}

static uint32_t read_positive(struct field_reader *in, uint32_t max)
{
    const uint32_t number = (uint32_t)sdb__shard_read_number(in, max);

    if (!number) in->failed = true;
    return number;
}

static void read_group(struct field_reader *in, struct shard_group *out)
{
    out->state = (enum group_state)sdb__shard_read_number(in, GROUP_CHANGING);
    out->raft_id = sdb__shard_read_number(in, UINT64_MAX);
    out->replica_count = read_positive(in, GROUP_MAX_REPLICAS);
    for (uint32_t count = read_positive(in, GROUP_MAX_NODES); count; count--) {
        const uint64_t node = sdb__shard_read_number(in, UINT64_MAX);

        if (!node || group_position(out, node) < out->node_count) in->failed = true;
        out->nodes[out->node_count++] = node;
    }
    if (out->replica_count > out->node_count) in->failed = true;
}

static sdb_status read_keyspace(struct field_reader *in, struct shard_catalog *catalog)
{
    struct sharded_keyspace *keyspace = &catalog->keyspaces[catalog->keyspace_count++];
    sdb_slice name;

    keyspace->map.boundaries.allocator = catalog->allocator;
    keyspace->id = read_positive(in, catalog->last_keyspace);
    keyspace->version = sdb__shard_read_number(in, catalog->epoch);
    name = sdb__shard_read_bytes(in, SDB_KEYSPACE_NAME_MAX);
    memcpy(keyspace->name, name.data, name.size);
    keyspace->map.strategy = (sdb_shard_strategy)sdb__shard_read_number(in, SDB_SHARD_DIRECTORY);
    for (uint32_t count = read_positive(in, SDB_SHARD_MAX_SHARDS); count; count--) {
        struct shard shard = {.id = read_positive(in, SDB_SHARD_MAX_SHARDS)};

        shard.group = read_positive(in, catalog->group_count);
        shard.start = sdb__shard_read_bytes(in, SDB_SHARD_MAX_BOUNDARY);
        shard.phase = (enum shard_phase)sdb__shard_read_number(in, SHARD_CLEANING);
        if (shard.phase != SHARD_STABLE) {
            shard.other = read_positive(in, catalog->group_count);
            shard.move = sdb__shard_read_number(in, catalog->epoch);
        }
        if (shard.other == shard.group) in->failed = true;
        if (in->failed) break;
        TRY(sdb__shard_map_append(&keyspace->map, &shard));
    }
    return SDB_OK;
}

static sdb_status read_catalog(struct field_reader *in, struct shard_catalog *catalog)
{
    TRY(record_check_version(in->rest.data, in->rest.size, FORMAT_VERSION, "the shard catalog"));
    if (sdb__shard_read_number(in, UINT64_MAX) != FORMAT_VERSION)
        return FAIL(SDB_CORRUPT, "the shard catalog has an unknown format version");
    catalog->epoch = sdb__shard_read_number(in, INT64_MAX);
    catalog->id = sdb__shard_read_number(in, UINT64_MAX);
    catalog->replicas = read_positive(in, GROUP_MAX_REPLICAS);
    catalog->last_keyspace = (uint32_t)sdb__shard_read_number(in, INT32_MAX);
    catalog->group_count = (uint32_t)sdb__shard_read_number(in, SDB_SHARD_MAX_GROUPS);
    for (uint32_t i = 1; i <= catalog->group_count; i++) read_group(in, &catalog->groups[i]);
    for (uint64_t count = sdb__shard_read_number(in, CATALOG_MAX_KEYSPACES); count; count--)
        TRY(read_keyspace(in, catalog));
    return in->failed || in->rest.size ? FAIL(SDB_CORRUPT, "the shard catalog is damaged") : SDB_OK;
}

sdb_status sdb__shard_catalog_decode(const sdb_allocator *allocator, sdb_slice bytes,
                                     struct shard_catalog **out_catalog)
{
    struct shard_catalog *catalog = sdb__mem_zalloc(allocator, 1, sizeof *catalog);
    sdb_status status = SDB_OK;

    if (!catalog) return SDB_NOMEM;
    catalog->allocator = allocator;
    catalog->replicas = DEFAULT_REPLICAS;
    if (bytes.size) status = read_catalog(&(struct field_reader){.rest = bytes}, catalog);
    if (status == SDB_OK) *out_catalog = catalog;
    else sdb__shard_catalog_free(catalog);
    return status;
}

sdb_status sdb__shard_catalog_copy(const struct shard_catalog *catalog,
                                   struct shard_catalog **out_copy)
{
    struct text_writer bytes = {.allocator = catalog->allocator};
    sdb_status status = SDB_NOMEM;

    sdb__shard_catalog_encode(catalog, &bytes);
    if (!bytes.failed)
        status = sdb__shard_catalog_decode(catalog->allocator, written_bytes(&bytes), out_copy);
    if (status == SDB_OK) (*out_copy)->owner = catalog->owner;
    writer_done(&bytes);
    return status;
}

void sdb__shard_catalog_free(struct shard_catalog *catalog)
{
    if (!catalog) return;
    if (catalog->shares) {
        catalog->shares--;
        return;
    }
    for (uint32_t i = 0; i < catalog->keyspace_count; i++)
        sdb__shard_map_done(&catalog->keyspaces[i].map);
    sdb__mem_free(catalog->allocator, catalog);
}

sdb_status sdb__shard_catalog_load(const sdb_allocator *allocator, sdb_txn *txn,
                                   sdb_keyspace *store, struct shard_catalog **out_catalog)
{
    sdb_slice bytes = {NULL, 0};
    sdb_status status = sdb_get(txn, store, OWNER_KEY, &bytes);
    const uint64_t owner = status == SDB_OK && bytes.size == sizeof owner ? get_u64(bytes.data) : 0;

    if (status != SDB_NOTFOUND) TRY(status);
    bytes = (sdb_slice){NULL, 0};
    status = sdb_get(txn, store, CATALOG_KEY, &bytes);
    if (status != SDB_NOTFOUND) TRY(status);
    TRY(sdb__shard_catalog_decode(allocator, bytes, out_catalog));
    (*out_catalog)->owner = owner ? owner : (*out_catalog)->id;
    return SDB_OK;
}

sdb_status sdb__shard_catalog_store(struct shard_catalog *catalog, sdb_txn *txn,
                                    sdb_keyspace *store, size_t max_bytes)
{
    struct text_writer out = {.allocator = catalog->allocator};
    uint8_t epoch[sizeof catalog->epoch], owner[sizeof catalog->owner];
    sdb_status status = SDB_NOMEM;

    put_u64(epoch, ++catalog->epoch);
    sdb__shard_catalog_encode(catalog, &out);
    if (out.buffer.size > max_bytes)
        status = FAIL(SDB_LIMIT, "all shard maps together may have at most %zu bytes", max_bytes);
    else if (!out.failed)
        status = sdb_put(txn, store, CATALOG_KEY, written_bytes(&out));
    writer_done(&out);
    TRY(status);
    put_u64(owner, catalog->owner);
    if (catalog->owner) TRY(sdb_put(txn, store, OWNER_KEY, (sdb_slice){owner, sizeof owner}));
    return sdb_put(txn, store, EPOCH_KEY, (sdb_slice){epoch, sizeof epoch});
}

sdb_status sdb__shard_catalog_epoch(sdb_keyspace *store, uint64_t *out_epoch)
{
    uint8_t bytes[sizeof *out_epoch] = {0};
    size_t size;
    const sdb_status status = sdb_get_copy(store, EPOCH_KEY, bytes, sizeof bytes, &size);

    *out_epoch = get_u64(bytes);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

struct sharded_keyspace *sdb__shard_keyspace(struct shard_catalog *catalog, uint32_t id)
{
    for (uint32_t i = 0; i < catalog->keyspace_count; i++)
        if (catalog->keyspaces[i].id == id) return &catalog->keyspaces[i];
    return NULL;
}

struct sharded_keyspace *sdb__shard_keyspace_named(struct shard_catalog *catalog, sdb_slice name)
{
    for (uint32_t i = 0; i < catalog->keyspace_count; i++) {
        const char *own = catalog->keyspaces[i].name;

        if (slice_order((sdb_slice){own, strlen(own)}, name) == 0) return &catalog->keyspaces[i];
    }
    return NULL;
}

struct shard *sdb__shard_with_id(const sdb_shard_map *map, uint64_t id)
{
    for (size_t i = 0; i < map->count; i++)
        if (map->shards[i].id == id) return &map->shards[i];
    return NULL;
}

bool sdb__shard_group_has_data(const struct shard_catalog *catalog, uint32_t group)
{
    if (catalog->groups[group].state == GROUP_FORMING) return false;
    for (uint32_t k = 0; k < catalog->keyspace_count; k++)
        for (size_t i = 0; i < catalog->keyspaces[k].map.count; i++)
            if (catalog->keyspaces[k].map.shards[i].group == group) return true;
    return false;
}

size_t sdb__shard_catalog_pending(const struct shard_catalog *catalog)
{
    size_t count = 0;

    for (uint32_t i = 1; i <= catalog->group_count; i++)
        count += catalog->groups[i].state != GROUP_READY;
    for (uint32_t k = 0; k < catalog->keyspace_count; k++)
        for (size_t i = 0; i < catalog->keyspaces[k].map.count; i++)
            count += catalog->keyspaces[k].map.shards[i].phase != SHARD_STABLE;
    return count;
}
