/* SPDX-License-Identifier: Apache-2.0 */
/* redis_clock.h: the time by which a transaction judges the expiry of hash fields. */
#ifndef SDB_SERVICES_KINDS_REDIS_CLOCK_H
#define SDB_SERVICES_KINDS_REDIS_CLOCK_H

#include "index/kv/core/txn_state.h"

/* A snapshot has a time only if a stored value expires, which an expiring field does not imply. */
static inline uint64_t resp_txn_ms(sdb_txn *txn)
{
    if (!txn_now_ms(txn)) txn->own_ms = sdb__db_now_ms(txn->db);
    return txn_now_ms(txn);
}

#endif
