/* SPDX-License-Identifier: Apache-2.0 */
/* blob_row.h: finds the row and the column of a blob handle by their names. */
#ifndef SDB_SQL_RESOLVE_BLOB_ROW_H
#define SDB_SQL_RESOLVE_BLOB_ROW_H

#include "sql-lite-frontend/exec/blob_value.h"

/*
 * Finds the table and the column in the connection's transactions `txns`, and sets the row's key.
 * SDB_INVALID, SDB_READONLY: the column cannot be opened, or not for writing.
 */
SDB_MUST_USE sdb_status sdb__blob_row_find(struct sdb_sql *sql, sdb_txn *const *txns,
                                           const struct blob_place *place, bool writes,
                                           struct blob_row *row);
/* Reads a row that was found. SDB_NOTFOUND: there is none. SDB_INVALID: no text or blob. */
SDB_MUST_USE sdb_status sdb__blob_row_read(struct blob_row *row, sdb_txn *txn);
/* Calls the pre-update hook, with all values of the row. */
SDB_MUST_USE sdb_status sdb__blob_row_announce(struct sdb_sql *sql, struct blob_row *row);

#endif
