/* SPDX-License-Identifier: Apache-2.0 */
/* blob_row.h: finds the row and the column of a blob handle by their names. */
#ifndef SDB_SQL_RESOLVE_BLOB_ROW_H
#define SDB_SQL_RESOLVE_BLOB_ROW_H

#include "sql-lite-frontend/schema/chunks.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/rowkey.h"

struct blob_place {
    const char *database; /* NULL: where a statement would find the table */
    const char *table, *column;
    int64_t rowid;
};

/* A row as one transaction sees it. It is valid until the connection runs a statement. */
struct blob_row {
    struct arena arena; /* the caller initializes and frees it */
    struct chunked_row stored;
    uint8_t key[ROW_NUMBER_SIZE];
    int column;
    struct value *values; /* with references */
    uint64_t digest;      /* of the column's value; the same whether or not it is in chunks */
};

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

/* The digest that the reference of this text or blob has, or would have. */
uint64_t sdb__blob_digest(const struct value *value);

#endif
