/* SPDX-License-Identifier: Apache-2.0 */
/* sqlite_btree.h: the rows of a table in a SQLite file. */
#ifndef SDB_SQL_FILES_CONVERT_SQLITE_BTREE_H
#define SDB_SQL_FILES_CONVERT_SQLITE_BTREE_H

#include "engine/value/value.h"
#include "sql-lite-frontend/files/convert/sqlite_file.h"

/* Valid during the callback. Text is UTF-8, whatever the file's encoding. */
struct sqlite_row {
    int64_t rowid; /* 0 in a WITHOUT ROWID table */
    const struct value *values;
    unsigned count;
};

typedef sdb_status (*sqlite_row_fn)(void *context, const struct sqlite_row *row);

/* Calls `fn` for each row, in key order. It may read the file, but must not return SDB_END. */
SDB_MUST_USE sdb_status sdb__sqlite_scan(struct sqlite_file *file, uint32_t root, bool has_rowid,
                                         sqlite_row_fn fn, void *context);
/* Calls `fn` for one row. SDB_NOTFOUND: there is none with this rowid. */
SDB_MUST_USE sdb_status sdb__sqlite_find(struct sqlite_file *file, uint32_t root, int64_t rowid,
                                         sqlite_row_fn fn, void *context);

/* A column of a row, or NULL if the row has fewer. */
static inline struct value sqlite_column(const struct sqlite_row *row, unsigned column)
{
    return column < row->count ? row->values[column] : value_null();
}

/* Input with a sticky error, so that a decoder needs one check after several reads. */
struct sqlite_input {
    const uint8_t *at, *end;
    bool failed;
};

/* SQLite's big-endian varint of 1 to 9 bytes. Returns 0 after a failure. */
uint64_t sdb__sqlite_varint(struct sqlite_input *in);
/* Returns the next `size` bytes, or NULL. */
const uint8_t *sdb__sqlite_take(struct sqlite_input *in, uint64_t size);

#endif
