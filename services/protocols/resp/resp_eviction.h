/* SPDX-License-Identifier: Apache-2.0 */
/* resp_eviction.h: the size limit of the numbered databases, which the leader enforces. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_EVICTION_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_EVICTION_H

#include "services/protocols/resp/resp.h"

/* For a change that adds data. A flush or a new limit voids the last measurement. */
static inline sdb_status resp_check_room(const struct resp_call *call)
{
    if (!call->service->is_full || call->service->must_remeasure ||
        sdb__resp_database_number(call->service, call->space) < 0)
        return SDB_OK;
    return FAIL(SDB_NOMEM, "command not allowed when used memory > 'maxmemory'.");
}

/* Has a key measured again after the transaction. */
void sdb__eviction_note_change(struct resp_call *call, sdb_slice key);
/* On the loop: has a key marked as used. */
void sdb__eviction_note_read(struct resp_call *call, sdb_slice key);

/* The others are for the upkeep's steps. `survey` is its context, which has the table. */

/*
 * Follows the configuration, and measures the changed keys and some that it does not know yet.
 * Sets *has_more if it should be called again at once.
 */
sdb_status sdb__eviction_update(struct resp_call *call, bool *has_more);
bool sdb__eviction_has_victims(const struct resp_service *survey);
/* Deletes some victims in a write. They are forgotten by the second function, after its commit. */
sdb_status sdb__eviction_delete_victims(struct resp_call *call, const struct resp_service *survey);
void sdb__eviction_commit(const struct resp_service *survey);
void sdb__eviction_stop(struct resp_service *survey);

/* Gives the bytes that count toward the limit. Returns false without a limit. */
bool sdb__eviction_used_bytes(const struct resp_service *survey, uint64_t *out_bytes);

#endif
