/* SPDX-License-Identifier: Apache-2.0 */
/* archive_service.h: routes, metrics and log lines for a database that has an archive. */
#ifndef SDB_SERVICES_REPLICATION_ARCHIVE_HTTP_ARCHIVE_SERVICE_H
#define SDB_SERVICES_REPLICATION_ARCHIVE_HTTP_ARCHIVE_SERVICE_H

#include "services/core/service.h"

/* It starts before every service that writes. */
extern const struct service sdb__service_archive;

#endif
