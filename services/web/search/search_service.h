/* SPDX-License-Identifier: Apache-2.0 */
/* search_service.h: /v1/search, and the crawls that the leader runs in the background. */
#ifndef SDB_SERVICES_WEB_SEARCH_SEARCH_SERVICE_H
#define SDB_SERVICES_WEB_SEARCH_SEARCH_SERVICE_H

#include "services/core/service.h"

extern const struct service sdb__service_search;

#endif
