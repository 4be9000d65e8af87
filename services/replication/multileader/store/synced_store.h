/* SPDX-License-Identifier: Apache-2.0 */
/*
 * synced_store.h: a version store whose visible values are an ordinary keyspace, and the requests
 * that sdb_multileader_serve adds to those of the store.
 */
#ifndef SDB_SERVICES_REPLICATION_MULTILEADER_STORE_SYNCED_STORE_H
#define SDB_SERVICES_REPLICATION_MULTILEADER_STORE_SYNCED_STORE_H

#include <sdb/multileader.h>

#include "engine/cluster/quorum/version_store.h"

enum { SYNC_SCAN = 16, SYNC_CONFLICTS, SYNC_RESOLVE, SYNC_DESCRIBE, SYNC_NEXT, SYNC_ENABLE,
       SYNC_DISABLE };
enum scan_phase { SCAN_STAMPS, SCAN_DATA, SCAN_DONE };

/* The context of a storage. Its transaction may be replaced between calls. */
struct keyspace_storage {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
};

struct synced_store {
    struct version_store base; /* first */
    sdb_db *db;
    sdb_keyspace *data;
    struct keyspace_storage state;
    bool commits_each_key;
    bool has_marker; /* the transaction's writes get no stamps */
};

/* keyspace_storage.c */

sdb_quorum_storage sdb__keyspace_storage(struct keyspace_storage *context);

/* synced_store.c */

/* Its `load` turns local edits into a version, and its `save` updates the visible value. */
extern const struct store_methods sdb__synced_methods;

void sdb__synced_use_txn(struct synced_store *store, sdb_txn *txn);
/* The timestamp of a write made at `unix_ms`, after all that the store has received. */
sdb_status sdb__synced_timestamp(const struct version_store *store, const struct version_set *set,
                                 uint64_t unix_ms, uint64_t *out_timestamp);
/* The only dot of a new actor. */
sdb_dot sdb__synced_unique_dot(void);

/* edit_scan.c */

/* Answers SYNC_SCAN: versions a bounded part of the local edits. */
sdb_status sdb__synced_scan(struct synced_store *store, struct varint_reader *in,
                            struct varint_writer *out);

#endif
