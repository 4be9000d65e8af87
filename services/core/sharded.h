/* SPDX-License-Identifier: Apache-2.0 */
/* sharded.h: what other services need to know of sharded keyspaces (services/cluster/shard). */
#ifndef SDB_SERVICES_CORE_SHARDED_H
#define SDB_SERVICES_CORE_SHARDED_H

#include "services/core/service.h"

/* It holds the shard catalog, and an empty row for the name of each sharded keyspace. */
#define SHARDS_KEYSPACE "sdb/shards"
#define SHARDED_NAME_PREFIX "name/"

enum { SHARDED_ROW_MAX = sizeof SHARDED_NAME_PREFIX + SDB_KEYSPACE_NAME_MAX + 1 };

struct api_request; /* api.h */

/* Fails with SDB_EXISTS if sharding a name would hide data that is stored under other names. */
struct sharding_check {
    sdb_status (*run)(void *context, sdb_txn *txn, const char *name); /* on the writer thread */
    void *context;
};

struct sharding_hooks {
    /* Takes a request of a ROUTE_SHARDED route and returns true, if its keyspace is sharded. */
    bool (*intercept)(void *context, struct api_request *request);
    /* Fails with SDB_INVALID if a shard group would lose its quorum without this member. */
    sdb_status (*check_removal)(void *context, uint64_t member);
    /* One service may call this, as it starts. Its writes call sdb__keyspace_check_local_in. */
    void (*set_check)(void *context, struct sharding_check check);
    void *context;
};

/* Any thread may call these. */

sdb_slice sdb__sharded_name_row(const char *name, char out_row[SHARDED_ROW_MAX]);
/* sdb__keyspace_check_local as a read of a write batch, which then conflicts with the sharding. */
sdb_status sdb__keyspace_check_local_in(const sdb_server *server, sdb_txn *txn, const char *name);
sdb_status sdb__has_sharded_keyspace(const sdb_server *server, bool *out_has_one);
/* sdb_keyspace_next that includes the sharded keyspaces. `name` is "" at first. */
sdb_status sdb__keyspace_next_with_sharded(const sdb_server *server,
                                           char name[SDB_KEYSPACE_NAME_MAX + 1]);

#endif
