/* SPDX-License-Identifier: Apache-2.0 */
/*
 * changeset.h: SQLite's changesets and patchsets, as bytes and decoded.
 *
 *   table    'T' ('P' in a patchset), the number of columns as a varint, a byte for each column
 *            that is its position in the primary key or 0, and the name with a NUL; then changes
 *   change   SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE, an "indirect" byte, and its records
 *   record   a field for each column
 *   field    0 (undefined) or a type. A number has 8 big-endian bytes; text and blobs have a varint
 *            size and their bytes.
 *
 * An insert has the new record and a delete the old one. An update has both, in which only the
 * changed columns and the old key are defined. A patchset omits old values: its delete has only the
 * fields of the key, and its update has one record, with the key and the new values.
 *
 * A decoded change has the form of a changeset's in either case. Its fields stay encoded, and point
 * into the bytes that they came from.
 */
#ifndef SDB_SQLITE3_SESSION_CHANGESET_H
#define SDB_SQLITE3_SESSION_CHANGESET_H

#include "sql-lite-frontend/sqlite3/session/abi_session.h"
#include "sql-lite-frontend/sqlite3/shim.h"

/* Returns from the function if a call does not return SQLITE_OK. */
#define TRY_CODE(call)                                                                             \
    do {                                                                                           \
        const int tried_code = (call);                                                             \
        if (tried_code != SQLITE_OK) return tried_code;                                            \
    } while (0)

enum { CHANGESET_COLUMNS_MAX = 32767, CHANGESET_VARINT_MAX = 5 };

/* ---- bytes -------------------------------------------------------------------------------- */

/* Holds less than 2 GiB. Zero-initialize it, and free `data`. After a failure it takes no more. */
struct change_bytes {
    uint8_t *data;
    size_t size, capacity;
    int code;
};

/* Makes room for `count` more bytes. Returns bytes->code, as the next one does. */
int shim_bytes_reserve(struct change_bytes *bytes, size_t count);
int shim_bytes_add(struct change_bytes *bytes, const void *data, size_t size);
/* Returns the end of a varint that is known to be complete. */
const uint8_t *shim_varint_get(const uint8_t *at, uint64_t *out);

/* ---- fields ------------------------------------------------------------------------------- */

/* The address of a well-formed field. NULL: it is undefined. */
typedef const uint8_t *change_field;

size_t shim_field_size(change_field field);
bool shim_field_equals(change_field a, change_field b);
void shim_field_add(struct change_bytes *bytes, change_field field);
/* Only the argument that `type` selects is used. */
void shim_field_encode(struct change_bytes *bytes, sdb_type type, int64_t integer, double real,
                       sdb_slice text);
int shim_field_bind(change_field field, sqlite3_stmt *stmt, int number);
/* NULL: no memory. */
sqlite3_value *shim_field_value(change_field field);
/* Splits a record into its fields, and returns its end. */
const uint8_t *shim_record_decode(const uint8_t *at, size_t columns, change_field *out);

/* ---- changes ------------------------------------------------------------------------------ */

struct row_change {
    int op;
    bool is_indirect;
    change_field *old, *new; /* by column */
};

/* A table's header. It is one allocation, with room to decode one change. */
struct change_table {
    const char *name;
    size_t columns;
    uint8_t *key; /* by column */
    bool is_patchset;
    struct row_change change;
};

/* Copies its arguments. Free it with free(). NULL: no memory. */
struct change_table *shim_change_table_new(const char *name, size_t columns, const uint8_t *key,
                                           bool is_patchset);
bool shim_change_tables_match(const struct change_table *a, const struct change_table *b);
/* Has `wide` the columns of `narrow` with the same key, and perhaps more that are not in it? */
bool shim_change_table_extends(const struct change_table *wide, const struct change_table *narrow);
/*
 * Makes `out`, whose arrays are for `wide`, the current change of `narrow`. An insert or delete
 * gets the other columns from `defaults`, a record of `wide`.
 */
void shim_change_widen(const struct change_table *narrow, const struct change_table *wide,
                       const uint8_t *defaults, struct row_change *out);
/* Decodes a well-formed change into table->change, and returns its end. */
const uint8_t *shim_change_decode(struct change_table *table, const uint8_t *at);
int shim_change_encode(struct change_bytes *bytes, const struct change_table *table,
                       const struct row_change *change);
/* Makes an update of `old` and `new`, without the columns that stay. False: all of them stay. */
bool shim_change_minimize(const struct change_table *table, struct row_change *change);

/* The record that has the row's primary key. */
static inline change_field *change_key_record(const struct row_change *change)
{
    return change->op == SQLITE_INSERT ? change->new : change->old;
}

/* ---- writing ------------------------------------------------------------------------------ */

/* Set `output` to stream, or the two `out` fields to get all bytes at the end. */
struct change_writer {
    sqlite3_output_fn output;
    void *sink;
    int *out_size;
    void **out;
    bool has_header; /* clear it when the table changes */
    struct change_bytes bytes;
};

int shim_writer_add(struct change_writer *writer, const struct change_table *table,
                    const struct row_change *change);
/* Delivers the rest if `code` is SQLITE_OK, and frees the writer. Returns the final result. */
int shim_writer_finish(struct change_writer *writer, int code);
/* How many bytes a stream is asked for, or is given, at a time. */
size_t shim_stream_bytes(void);

#endif
