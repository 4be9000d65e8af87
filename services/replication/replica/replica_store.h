/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_store.h: what a primary remembers across restarts, in the keyspace "sdb/replicas".
 *
 * The keyspace is replicated like any other, and a promotion replaces its content. Every change is
 * durable when the function returns.
 */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_STORE_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_STORE_H

#include <sdb/replica.h>
#include <stdbool.h>

/* The last promotion. */
struct promotion {
    uint64_t term;
    uint64_t sequence; /* of the last commit of the old primary that the new one has */
    bool is_fenced;
    char url[SDB_REPLICA_URL_MAX + 1]; /* of the old primary */
};

/* *out_promotion is all zeros if there was none. */
sdb_status sdb__promotion_load(sdb_db *db, struct promotion *out_promotion);
/* `is_new` also forgets the old primary's replicas. */
sdb_status sdb__promotion_store(sdb_db *db, const struct promotion *promotion, bool is_new);

/* Also replaces the format level of a replica that is registered. */
sdb_status sdb__replica_register(sdb_db *db, const char *name, unsigned level);
sdb_status sdb__replica_unregister(sdb_db *db, const char *name);
/* Calls `fn` with the name and the format level of each registered replica, until it fails. */
sdb_status sdb__replicas_list(sdb_db *db,
                              sdb_status (*fn)(void *context, const char *name, unsigned level),
                              void *context);

#endif
