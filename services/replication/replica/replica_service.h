/* SPDX-License-Identifier: Apache-2.0 */
/* replica_service.h: the service that makes a server a primary or a read replica. */
#ifndef SDB_SERVICES_REPLICATION_REPLICA_REPLICA_SERVICE_H
#define SDB_SERVICES_REPLICATION_REPLICA_REPLICA_SERVICE_H

#include "services/core/service.h"

/* In the list of services it follows those that may set a replicator themselves. */
extern const struct service sdb__service_replica;

#endif
