/* SPDX-License-Identifier: Apache-2.0 */
/* shard_service.h: the service that runs a shard host in every member of a cluster. */
#ifndef SDB_SERVICES_CLUSTER_SHARD_SHARD_SERVICE_H
#define SDB_SERVICES_CLUSTER_SHARD_SHARD_SERVICE_H

#include "engine/text/json_fields.h"
#include "services/cluster/shard/shard_host.h"
#include "services/core/api.h"

extern const struct service sdb__service_shard;

/* Reads a string member, or its form NAME_base64, which is the next field. */
sdb_status sdb__shard_field_bytes(const struct json_field fields[2], struct arena *arena,
                                  sdb_slice *out_bytes);

/* The rest is private to services/cluster/shard. */

struct shard_service {
    sdb_server *server;
    struct shard_host *host;
    struct sharding_hooks hooks;
};

static inline struct shard_host *host_of(const struct api_request *request)
{
    return ((struct shard_service *)request->server->sharding->context)->host;
}

/* shard_service.c */
/* The applied catalog. Returns NULL if reading it would wait, and then calls `retry` later. */
struct shard_catalog *sdb__shard_http_catalog(struct api_request *request,
                                              void (*retry)(void *context), void *context);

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
/* Parses a transaction into the arena, with one free place before the first operation. */
sdb_status sdb__shard_parse_transaction(struct shard_catalog *catalog, sdb_slice body,
                                        struct arena *arena, struct shard_op **out_ops,
                                        size_t *out_count);

#endif
