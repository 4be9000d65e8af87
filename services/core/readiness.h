/* SPDX-License-Identifier: Apache-2.0 */
/* readiness.h: whether a load balancer should send requests to this server. */
#ifndef SDB_SERVICES_CORE_READINESS_H
#define SDB_SERVICES_CORE_READINESS_H

#include "services/core/api.h"

/* The reasons in the reply. The route is public, so it gives no details. */
#define UNREADY_BROKEN "broken"
#define UNREADY_CANNOT_COMMIT "cannot_commit"
#define UNREADY_CANNOT_FORWARD "cannot_forward"
#define UNREADY_CERTIFICATE_EXPIRED "certificate_expired"
#define UNREADY_DISK_FULL "disk_full"
#define UNREADY_FENCED "fenced"
#define UNREADY_JOINING "joining"
#define UNREADY_LAGGING "lagging"
#define UNREADY_NO_LEASE "no_lease"
#define UNREADY_NO_QUORUM "no_quorum"
#define UNREADY_STOPPING "stopping"

/* For service.start, once that cannot fail. `check` returns a reason, or NULL if it has none. */
void sdb__readiness_add(sdb_server *server, const char *(*check)(void *context), void *context);
/* The handler of GET /ready. */
void sdb__readiness_handle(struct api_request *request);
/*
 * The reason that is known without waiting, or NULL. A member's /ready also asks a majority. It
 * may start a probe of the disk, for later calls.
 */
const char *sdb__readiness_reason(sdb_server *server);

/*
 * Fails if the database handle is unusable. It does not wait: a guest starts a probe of its owner,
 * and reports the result of the previous one.
 */
sdb_status sdb__database_check(sdb_server *server);

#endif
