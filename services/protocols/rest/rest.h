/* SPDX-License-Identifier: Apache-2.0 */
/* rest.h: the services that expose the database over HTTP. They have routes and no state. */
#ifndef SDB_SERVICES_PROTOCOLS_REST_REST_H
#define SDB_SERVICES_PROTOCOLS_REST_REST_H

#include "services/core/service.h"

extern const struct service sdb__service_kv;     /* /v1/kv */
extern const struct service sdb__service_query;  /* /v1/sql, /v1/cypher */
extern const struct service sdb__service_docs;   /* /v1/docs */
extern const struct service sdb__service_series; /* line protocol */
extern const struct service sdb__service_system; /* /health, /metrics, OpenAPI, tokens */

struct api_request;
struct api_job_type;

extern const struct api_job_type sdb__rest_backup_job, sdb__rest_put_batch_job;

/* Opens the keyspace named by the route's first capture, if clients may use it. */
sdb_status sdb__rest_open_keyspace(const struct api_request *request, bool creates,
                                   sdb_keyspace **out_keyspace);

#endif
