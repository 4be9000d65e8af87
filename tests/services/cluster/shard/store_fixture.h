/* SPDX-License-Identifier: Apache-2.0 */
/* store_fixture.h: the stores of two groups, in one transaction of a database in memory. */
#ifndef SDB_TESTS_SERVICES_CLUSTER_SHARD_STORE_FIXTURE_H
#define SDB_TESTS_SERVICES_CLUSTER_SHARD_STORE_FIXTURE_H

#include "engine/base/status.h"
#include "services/cluster/shard/group_store.h"

/* The range keyspace "k", with id 1, has one shard, which move 1 copies from group 1 to group 2. */
struct store_pair {
    sdb_db *db;
    struct group_store source, destination;
    struct shard *shard;
};

static inline sdb_status store_pair_open(struct store_pair *pair)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS,
                                 .cache_bytes = 1 << 20, .log_limit_bytes = 1 << 20};
    struct shard_catalog *catalog = NULL;

    TRY(sdb__shard_catalog_decode(&sdb__mem_default, (sdb_slice){0}, &catalog));
    TRY(sdb__shard_add_groups(catalog, &(struct node_set){1, {1}}, 2));
    TRY(sdb__shard_add_keyspace(catalog, "k", SDB_SHARD_RANGE, 1));
    catalog->groups[1].state = catalog->groups[2].state = GROUP_READY;
    pair->shard = catalog->keyspaces[0].map.shards;
    *pair->shard = (struct shard){1, 1, 2, SHARD_COPYING, 1, {"", 0}};
    pair->source = (struct group_store){.catalog = catalog, .group = 1};
    pair->destination = (struct group_store){.catalog = catalog, .group = 2};
    if (!pair->db) TRY(sdb_open(":memory:", &options, &pair->db));
    TRY(sdb_keyspace_open(pair->db, "source", 0, &pair->source.rows));
    TRY(sdb_keyspace_open(pair->db, "destination", 0, &pair->destination.rows));
    TRY(sdb_txn_begin(pair->db, SDB_TXN_WRITE, &pair->source.txn));
    pair->destination.txn = pair->source.txn;
    TRY(sdb__group_store_begin(&pair->source));
    return sdb__group_store_begin(&pair->destination);
}

/* It leaves the database open and empty, for the next store_pair_open. */
static inline void store_pair_discard(struct store_pair *pair)
{
    (void)sdb__group_store_end(&pair->source, SDB_CANCELLED);
    (void)sdb__group_store_end(&pair->destination, SDB_CANCELLED);
    sdb_txn_abort(pair->source.txn);
    sdb__shard_catalog_free(pair->source.catalog);
}

/* Returns the status of the reply, which is SDB_END if the request has to wait. */
static inline sdb_status store_run(struct group_store *store, struct shard_message request)
{
    uint64_t first_sequence = UINT64_MAX;

    TRY(sdb__group_store_run(store, &request, &first_sequence));
    return store->reply.status;
}

#endif
