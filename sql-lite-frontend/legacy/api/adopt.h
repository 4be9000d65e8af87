/* SPDX-License-Identifier: Apache-2.0 */
/*
 * adopt.h: lets a connection use outdated data that it cannot migrate (schema/outdated.h).
 *
 * That concerns read-only connections, followers, transactions that only read, and a full disk.
 * Most outdated data is what this release would store, because a correction changes few results. So
 * the connection compares it once, when a statement first names its table, and *adopts* what is
 * equal: it becomes ready in the loaded schema. Nothing is written.
 *
 * An earlier release that shares the file, or leads the cluster, may add an old result at any time.
 * So an adoption ends with the next commit. A query that can do without it does not compare again.
 */
#ifndef SDB_SQL_LEGACY_API_ADOPT_H
#define SDB_SQL_LEGACY_API_ADOPT_H

#include "sql-lite-frontend/api/session.h"

/*
 * Examines the tables that have been named, or all for a statement that writes, since its triggers
 * are planned later. `txns` see the connection's schema. *out_has_adopted: all plans have expired.
 */
SDB_MUST_USE sdb_status sdb__adopt_for(const struct sdb_stmt *stmt, sdb_txn *const *txns,
                                       bool has_plan, bool *out_has_adopted);
/*
 * Called after the first plan of a statement has failed, as one that needs a stale full-text index
 * does. It does the same, in a transaction of its own if none is open.
 */
SDB_MUST_USE sdb_status sdb__adopt_after_failure(const struct sdb_stmt *stmt);

#endif
