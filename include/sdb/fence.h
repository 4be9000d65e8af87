/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/fence.h: makes the commit of a transaction depend on a fencing token. It is part of
 * libsdb-server, and needs only a database handle. Over HTTP, headers do the same
 * (docs/cluster/locks.md).
 *
 *     static sdb_status update(sdb_txn *txn, void *context)
 *     {
 *         sdb_status status = sdb_fence_check(txn, "report", token);
 *
 *         return status == SDB_OK ? sdb_put(txn, keyspace, key, value) : status;
 *     }
 *
 * The transaction is SDB_TXN_WRITE, at any isolation level; sdb_sql_txn returns that of an SQL
 * connection. If the token becomes stale between the call and the commit, the commit fails with
 * SDB_CONFLICT, and the retry gets SDB_DENIED. After an error, the caller aborts the transaction.
 */
#ifndef SDB_FENCE_H
#define SDB_FENCE_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/*
 * Requires that the lock `name` of this database's lock service is held with `token`. Begin the
 * transaction after acquiring the lock. Transactions with the same token do not conflict with each
 * other, or with renewals. Errors: SDB_DENIED, SDB_INVALID, and those of sdb_get.
 */
SDB_API SDB_MUST_USE sdb_status sdb_fence_check(sdb_txn *txn, const char *name, uint64_t token);

/*
 * For a token from elsewhere, such as a Redlock or another database: requires that no higher token
 * has been committed for `name`, and records this one. Errors: SDB_DENIED, SDB_INVALID, and those
 * of sdb_put.
 */
SDB_API SDB_MUST_USE sdb_status sdb_fence_advance(sdb_txn *txn, const char *name, uint64_t token);

#ifdef __cplusplus
}
#endif
#endif
