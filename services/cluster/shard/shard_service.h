/* SPDX-License-Identifier: Apache-2.0 */
/* shard_service.h: the service that runs a shard host in every member of a cluster. */
#ifndef SDB_SERVICES_CLUSTER_SHARD_SHARD_SERVICE_H
#define SDB_SERVICES_CLUSTER_SHARD_SHARD_SERVICE_H

#include <pthread.h>

#include "engine/text/json_fields.h"
#include "services/cluster/shard/shard_host.h"
#include "services/core/api.h"

extern const struct service sdb__service_shard;

/* Reads a string member, or its form NAME_base64, which is the next field. */
sdb_status sdb__shard_field_bytes(const struct json_field fields[2], struct arena *arena,
                                  sdb_slice *out_bytes);

/* The rest is private to services/cluster/shard. */

/* What an edit of the catalog needs of the main node, which only the loop may use. */
struct member_snapshot {
    uint64_t cluster_id;
    struct node_set eligible;
    size_t count;
    struct node_member members[NODE_MAX_MEMBERS];
};

struct shard_service {
    sdb_server *server;
    struct shard_host *host;
    struct sharding_hooks hooks;
    struct sharding_check check;
    pthread_mutex_t lock;           /* held to copy the next field */
    struct member_snapshot cluster; /* as of the latest request for an edit */
};

static inline struct shard_host *host_of(const struct api_request *request)
{
    return ((struct shard_service *)request->server->sharding->context)->host;
}

/* shard_http_admin.c */
extern const struct route sdb__shard_routes[];

/* shard_http_status.c */
extern const char *const sdb__shard_strategy_names[SDB_SHARD_DIRECTORY + 1];
void sdb__shard_http_status(struct api_request *request);

/* shard_http_scan.c: GET /v1/kv/KEYSPACE. */
void sdb__shard_http_scan(struct api_request *request, uint32_t keyspace);

/* shard_http_txn.c */
/* GET, PUT and DELETE /v1/kv/KEYSPACE/KEY. */
void sdb__shard_http_key(struct api_request *request, uint32_t keyspace);
void sdb__shard_http_transaction(struct api_request *request);
/* Parses into the arena, with one free place before the first operation. TTLs start at now_ms. */
sdb_status sdb__shard_parse_transaction(struct shard_catalog *catalog, sdb_slice body,
                                        uint64_t now_ms, struct arena *arena,
                                        struct shard_op **out_ops, size_t *out_count);

#endif
