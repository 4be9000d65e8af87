/* SPDX-License-Identifier: Apache-2.0 */
/* resp_snapshot.h: the subscriptions, as commands see them on the loop or on another thread. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_SNAPSHOT_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_SNAPSHOT_H

#include "services/protocols/resp/resp.h"

/* Only their names and counts may be used. */
struct resp_subscriptions {
    const struct topics *channels, *patterns;
};

/*
 * Locks the subscriptions for reading, unless it fails. A context sees the same ones from its first
 * call until sdb__resp_drop_snapshot.
 */
sdb_status sdb__resp_read_subscriptions(struct resp_service *service,
                                        struct resp_subscriptions *out_subscriptions);
/* On the loop: locks them for a change. */
void sdb__resp_change_subscriptions(struct resp_service *service);
void sdb__resp_unlock_subscriptions(struct resp_service *service);
/* At the end of a context's write or read. */
void sdb__resp_drop_snapshot(struct resp_service *context);

#endif
