/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_service.h: the delivery and the routes of notifications. See
 * services/messaging/notify/README.md.
 */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_SERVICE_H
#define SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_SERVICE_H

#include "services/messaging/notify/store/notify_store.h"
#include "services/core/api.h"
#include "services/core/outbound.h"

extern const struct service sdb__service_notify;
/* The routes that take no token. They are separate so that they cannot advance a fence. */
extern const struct service sdb__service_notify_hooks;
extern const struct route sdb__notify_routes[];

/* `state` is that of sdb__service_notify. */
const struct outbound *sdb__notify_outbound(const void *state);

/* Checks the signature of a callback, and reads its report. Fails with SDB_DENIED. */
struct notify_report {
    const char *id, *error;
    const char *state; /* NULL for a step that is not tracked */
};
sdb_status sdb__notify_read_callback(struct notify_pool *pool, struct json provider,
                                     const struct http_request *http, uint64_t now_ms,
                                     struct notify_report *out_report);

#endif
