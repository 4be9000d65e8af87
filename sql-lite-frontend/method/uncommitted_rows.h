/* SPDX-License-Identifier: Apache-2.0 */
/*
 * uncommitted_rows.h: estimates for tables that the open transaction has loaded.
 *
 * Storage counts only committed keys. So a connection counts the rows that its statements insert
 * and delete, and keys are sampled in the transaction's write set if most of them are there.
 * A rollback to a savepoint does not lower the counts. Only plans depend on them.
 */
#ifndef SDB_SQL_METHOD_UNCOMMITTED_ROWS_H
#define SDB_SQL_METHOD_UNCOMMITTED_ROWS_H

#include "sql-lite-frontend/schema/connection.h"

/* A transaction of the connection begins. */
void sdb__uncommitted_reset(struct sdb_sql *sql);
/* A statement has changed the number of rows in a table. */
void sdb__uncommitted_add(struct sdb_sql *sql, const struct table *table, int64_t rows);
/* Sets table->rows, if the open transaction has added enough rows to matter to a plan. */
bool sdb__uncommitted_estimate(struct table *table);
/* The open transaction, if it holds most keys of a table's or index's keyspace; otherwise NULL. */
sdb_txn *sdb__uncommitted_writer(const struct table *table, sdb_keyspace *keyspace);
/* Estimates the keys in a range of such a keyspace. `range` has only `lower` and `upper`. */
SDB_MUST_USE sdb_status sdb__estimate_keys(const struct table *table, sdb_keyspace *keyspace,
                                           const sdb_range *range, uint64_t *out_count);

#endif
