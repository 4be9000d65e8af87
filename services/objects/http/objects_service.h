/* SPDX-License-Identifier: Apache-2.0 */
/* objects_service.h: the object store's routes, background maintenance and remote drives. */
#ifndef SDB_SERVICES_OBJECTS_HTTP_OBJECTS_SERVICE_H
#define SDB_SERVICES_OBJECTS_HTTP_OBJECTS_SERVICE_H

#include "services/objects/store/obj_hooks.h"
#include "services/core/api.h"

extern const struct service sdb__service_objects;
extern const struct service sdb__service_object_drive; /* stores shards for other nodes */
extern const struct route sdb__objects_routes[];

#define DRIVE_PATH "/v1/object-shards/"
#define CONTENT_BYTES "application/octet-stream"

/* Route handlers: the state of maintenance, and a request to run all of it now. */
void sdb__objects_report(struct api_request *request);
void sdb__objects_maintain(struct api_request *request);

/* The connections of a server to the nodes that hold its shards. */
struct drive_clients;

sdb_status sdb__drive_clients_new(sdb_server *server, struct drive_clients **out_clients);
void sdb__drive_clients_free(struct drive_clients *clients); /* accepts NULL */
/* The `call_node` of obj_hooks.h. Any thread but the loop's. */
sdb_status sdb__drive_call_node(sdb_db *db, const char *url, const struct drive_request *request);
/* The `cluster_id` of obj_hooks.h, for any thread. It returns what was last set, or 0. */
uint64_t sdb__drive_cluster_id(sdb_db *db);
void sdb__drive_set_cluster_id(struct drive_clients *clients, uint64_t cluster_id);

/* objects_backup.c: the members of `struct external_data`. */
sdb_status sdb__objects_list_blobs(sdb_db *db, uint64_t since_ms, void **state);
sdb_status sdb__objects_next_block(void *state, sdb_slice *out_key, sdb_slice *out_value);
void sdb__objects_free_export(void *state);
sdb_status sdb__objects_absorb_blobs(sdb_db *db, sdb_db *pieces_db, sdb_keyspace *pieces);

#endif
