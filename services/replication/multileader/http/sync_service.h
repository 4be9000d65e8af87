/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sync_service.h: the routes of multi-leader sync. See services/replication/multileader/README.md.
 */
#ifndef SDB_SERVICES_REPLICATION_MULTILEADER_HTTP_SYNC_SERVICE_H
#define SDB_SERVICES_REPLICATION_MULTILEADER_HTTP_SYNC_SERVICE_H

#include <sdb/versioned.h>

#include "services/core/api.h"

#define CONTENT_OCTETS "application/octet-stream"
#define SCHEMA_ANY_OBJECT "{\"type\":\"object\"}"

extern const struct service sdb__service_sync;

/* Writes the JSON members "siblings" and "context". */
void sdb__write_siblings(struct text_writer *out, const sdb_siblings *siblings);

#endif
