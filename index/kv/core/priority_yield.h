/* SPDX-License-Identifier: Apache-2.0 */
/* priority_yield.h: gives up priority (priority.h) before the transaction ends. */
#ifndef SDB_INDEX_KV_CORE_PRIORITY_YIELD_H
#define SDB_INDEX_KV_CORE_PRIORITY_YIELD_H

#include <sdb/kv.h>

/* For a transaction that is about to wait for a thread that may write. `txn` may be NULL. */
void sdb__txn_yield_priority(sdb_txn *txn);

#endif
