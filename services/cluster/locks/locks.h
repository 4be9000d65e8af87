/* SPDX-License-Identifier: Apache-2.0 */
/* locks.h: the lock service, which runs the table of sdb/lock_table.h on the leader. */
#ifndef SDB_SERVICES_CLUSTER_LOCKS_LOCKS_H
#define SDB_SERVICES_CLUSTER_LOCKS_LOCKS_H

#include <sdb/lock_table.h>
#include <sdb/table.h>

#include "services/core/leader_state.h"

extern const struct service sdb__service_locks;

/* The rest is shared by the files of the service. */

struct lock_service {
    struct leader_state stored;
    sdb_lock_table *table;  /* NULL unless the state is loaded */
    sdb_table *unanswered;  /* struct lock_call, by request number */
    uint64_t last_request;
    sdb_lock_counts earlier; /* the grants and expiries of tables that were dropped */
    uint64_t token_floor;  /* after a restore, all tokens are above it */
    bool must_store_floor; /* the stored counter is lower */
};

extern const struct route sdb__lock_routes[];

/* Steps the loaded table with the event, and finishes the request when its reply has committed. */
void sdb__lock_submit(struct api_request *request, sdb_lock_event *event);

#endif
