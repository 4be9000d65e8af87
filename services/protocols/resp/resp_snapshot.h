/* SPDX-License-Identifier: Apache-2.0 */
/* resp_snapshot.h: the subscriptions, as commands see them on the loop or on a worker. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_SNAPSHOT_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_SNAPSHOT_H

#include "services/protocols/resp/resp.h"

/* On the loop: gives a detached service a snapshot of its origin's present subscriptions. */
sdb_status sdb__resp_take_snapshot(struct resp_service *detached);
/* On the loop: releases the service's snapshot, if any. Call it when subscriptions change. */
void sdb__resp_drop_snapshot(struct resp_service *service);

/* For these, a detached service must have a snapshot. Its topics list no subscribers. */
const struct topic *sdb__resp_first_channel(const struct resp_service *service);
const struct topic *sdb__resp_first_pattern(const struct resp_service *service);
sdb_status sdb__resp_count_subscribers(struct resp_service *service, sdb_slice channel,
                                       size_t *out_count);

#endif
