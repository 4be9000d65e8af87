/* SPDX-License-Identifier: Apache-2.0 */
/* prepared_routes.h: /v1/prepared, which makes a server a participant in two-phase commit. */
#ifndef SDB_SERVICES_CLUSTER_PREPARED_PREPARED_ROUTES_H
#define SDB_SERVICES_CLUSTER_PREPARED_PREPARED_ROUTES_H

#include "services/core/service.h"

extern const struct service sdb__service_prepared;

#endif
