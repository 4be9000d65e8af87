/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crdt_service.h: the HTTP routes of CRDTs and logical clocks. docs/replication/crdt.md describes
 * them.
 */
#ifndef SDB_SERVICES_REPLICATION_CRDT_CRDT_SERVICE_H
#define SDB_SERVICES_REPLICATION_CRDT_CRDT_SERVICE_H

#include <sdb/crdt.h>

#include "services/core/service.h"

extern const struct service sdb__service_crdt;   /* /v1/crdt, /v1/crdt-state */
extern const struct service sdb__service_clocks; /* /v1/clocks */

struct json_field;

/* Any thread may call these. What they read is allocated in the arena. */
sdb_status sdb__crdt_json_read_update(sdb_slice body, struct arena *arena, sdb_crdt_type *out_type,
                                      sdb_crdt_update *out_update);
/* A version is hexadecimal, so that it needs no escaping in a query. */
sdb_status sdb__crdt_json_read_version(sdb_slice text, struct arena *arena, sdb_slice *out_version);
/* A timestamp is a string of digits, because a double cannot hold it. The field is optional. */
sdb_status sdb__crdt_json_read_timestamp(const struct json_field *field, uint64_t *out_timestamp);
/* Writes {"type":...,"value":...,"version":...}. */
sdb_status sdb__crdt_json_write(struct text_writer *out, sdb_crdt *crdt);

#endif
