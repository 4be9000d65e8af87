/* SPDX-License-Identifier: Apache-2.0 */
/* cluster_master_key.h: the S3 master key, which outlasts the cluster secret that it came from. */
#ifndef SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_MASTER_KEY_H
#define SDB_SERVICES_CLUSTER_MEMBERS_CLUSTER_MASTER_KEY_H

#include "services/cluster/peer/peer.h"
#include "services/core/write_batch.h"

enum { MASTER_KEY_SIZE = 32 };

/* What is derived from one secret. */
struct master_key_source {
    uint8_t initial[MASTER_KEY_SIZE]; /* the master key, unless the database has a record */
    uint8_t record_id[MASTER_KEY_SIZE], wrapping_key[MASTER_KEY_SIZE];
};

/* Any thread may call these two. */
sdb_status sdb__master_key_derive(sdb_slice secret, struct master_key_source *out_source);
sdb_status sdb__master_key_load(sdb_db *db, const struct master_key_source *source,
                                uint8_t out_key[MASTER_KEY_SIZE]);

/* Stores the key while this node is the leader. It starts zeroed, and its fields are private. */
struct master_key_keeper {
    sdb_server *server; /* NULL if there is nothing to store */
    struct master_key_source own, accepted;
    struct server_write write;
    struct net_timer retry;
    bool has_accepted, is_leader, is_writing;
};

sdb_status sdb__master_key_init(struct master_key_keeper *keeper, sdb_server *server,
                                const struct peer_options *secrets);
/* Call it from service.leadership, and with false from service.stop. */
void sdb__master_key_lead(struct master_key_keeper *keeper, bool is_leader);

#endif
