/* SPDX-License-Identifier: Apache-2.0 */
/* row_name.h: identifies a row of a table in an error message. */
#ifndef SDB_SQL_SCHEMA_ROW_NAME_H
#define SDB_SQL_SCHEMA_ROW_NAME_H

#include "sql-lite-frontend/schema/schema.h"

/* "(rowid 7)", or a primary key such as "(7, 'a')". A long one is truncated. */
struct row_name {
    char text[120];
};

/* Names the row that is stored under `key`. SDB_CORRUPT: there is none, or it is damaged. */
SDB_MUST_USE sdb_status sdb__row_name(sdb_txn *txn, const struct table *table, sdb_slice key,
                                      struct row_name *out);

#endif
