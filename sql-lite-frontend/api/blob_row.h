/* SPDX-License-Identifier: Apache-2.0 */
/* blob_row.h: finds the row and the column of a blob handle by their names. */
#ifndef SDB_SQL_RESOLVE_BLOB_ROW_H
#define SDB_SQL_RESOLVE_BLOB_ROW_H

#include "sql-lite-frontend/exec/blob_value.h"

/*
 * Reads the row through the connection's transactions `txns`. SDB_NOTFOUND: there is none.
 * SDB_INVALID, SDB_READONLY: the value cannot be opened, or not for writing.
 */
SDB_MUST_USE sdb_status sdb__blob_row_find(struct sdb_sql *sql, sdb_txn *const *txns,
                                           const struct blob_place *place, bool writes,
                                           struct blob_row *row);
/* Reads a row that was found again, in another transaction of its database. */
SDB_MUST_USE sdb_status sdb__blob_row_read(struct blob_row *row, sdb_txn *txn);
/* Calls the pre-update hook, with all values of the row. */
SDB_MUST_USE sdb_status sdb__blob_row_announce(struct sdb_sql *sql, struct blob_row *row);

#endif
