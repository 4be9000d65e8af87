/* SPDX-License-Identifier: Apache-2.0 */
/* lock_handle.h: what the plain client and the Redlock client of sdb/lock_client.h share. */
#ifndef SDB_SERVICES_CLUSTER_LOCKS_LOCK_HANDLE_H
#define SDB_SERVICES_CLUSTER_LOCKS_LOCK_HANDLE_H

#include <sdb/lock_client.h>
#include <sdb/lock_table.h>

#include "engine/text/text_writer.h"
#include "services/client/failover_client.h"

enum { LOCK_ENCODED_MAX = 3 * SDB_LOCK_NAME_MAX + 1, LOCK_PATIENCE_MS = 5000 };

/* Each function sets `token` and `renewed_ms` as its result requires, except to clear them. */
struct lock_algorithm {
    sdb_status (*acquire)(sdb_lock *lock, uint64_t deadline_ms);
    sdb_status (*renew)(sdb_lock *lock, uint64_t deadline_ms);
    /* Also withdraws what a failed `acquire` may have left. */
    sdb_status (*release)(sdb_lock *lock, uint64_t deadline_ms);
};

struct sdb_lock {
    const struct lock_algorithm *algorithm;
    struct failover_client servers;
    uint64_t ttl_ms;
    char encoded_name[LOCK_ENCODED_MAX], owner[SDB_LOCK_OWNER_MAX + 1];

    char request_id[33];
    uint64_t token;
    uint64_t renewed_ms; /* when the request was sent that last started the lease */
    uint64_t server_tokens[FAILOVER_MAX_SERVERS]; /* for Redlock; 0 where it is not held */
    char fence[LOCK_ENCODED_MAX + 24];

    char target[LOCK_ENCODED_MAX + 24]; /* of the current call */
    struct text_writer body;
};

sdb_status sdb__lock_open(const char *urls, const char *name, const sdb_lock_options *options,
                          const struct lock_algorithm *algorithm, sdb_lock **out_lock);

void sdb__lock_new_request_id(sdb_lock *lock);

/* These prepare a call, which is valid until the next one is prepared. */
sdb_status sdb__lock_prepare_acquire(sdb_lock *lock, uint64_t wait_ms, uint64_t keep_ms,
                                     struct failover_call *out_call);
sdb_status sdb__lock_prepare_renew(sdb_lock *lock, uint64_t token, uint64_t min_token,
                                   struct failover_call *out_call);
sdb_status sdb__lock_prepare_release(sdb_lock *lock, struct failover_call *out_call);

/* Whether the reply to a release says that it has ended something. */
bool sdb__lock_was_released(const struct failover_call *call);

#endif
