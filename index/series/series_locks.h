/* SPDX-License-Identifier: Apache-2.0 */
/* series_locks.h: makes concurrent transactions that write the same row of a series conflict. */
#ifndef SDB_INDEX_SERIES_SERIES_LOCKS_H
#define SDB_INDEX_SERIES_SERIES_LOCKS_H

#include "index/series/series_store.h"

/* Makes the transaction conflict with others that lock the same row with this function. */
SDB_MUST_USE sdb_status sdb__series_lock_row(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice series,
                                             int64_t time);
/*
 * Makes it conflict with those that lock one of these sorted times with this function. If either
 * has more than 16, other times of the series in the same weeks may conflict too.
 */
SDB_MUST_USE sdb_status sdb__series_lock_times(sdb_txn *txn, sdb_keyspace *keyspace,
                                               sdb_slice series, const int64_t *times,
                                               size_t count);

#endif
