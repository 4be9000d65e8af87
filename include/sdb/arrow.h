/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/arrow.h: what a statement gives, as columns, by the C interfaces of Apache Arrow: for pandas,
 * Polars, DuckDB, R, and whatever else reads those. sdb_arrow_insert is the way back in.
 *
 *     struct ArrowArrayStream stream;
 *     sdb_stmt_prepare(sql, "SELECT id, price FROM goods", SDB_SQL_WHOLE, &stmt, NULL);
 *     sdb_stmt_arrow(stmt, 0, &stream);
 *     while (stream.get_next(&stream, &batch) == 0 && batch.release) { …; batch.release(&batch); }
 *     stream.release(&stream);
 *
 * Caveats first.
 *   - Arrow's columns have one type. It is that of the declaration: INTEGER is int64, REAL float64,
 *     TEXT utf8, BLOB binary. An expression has the type that its operands and functions give it,
 *     with or without rows; a choice between integers and reals is float64. The first batch decides
 *     only if there is no such type, or if it holds values of another. A later value that does not
 *     fit ends the stream with an error that names the column: CAST it.
 *   - Values are never rounded. An integer fits float64, and a real fits int64 or utf8, only if it
 *     converts exactly. utf8 columns and column names must be valid UTF-8.
 *   - The schema is that of the rows, even if a table was altered after the statement was prepared.
 *   - After get_next has failed, it returns the same error on every call. Resetting the statement
 *     before the stream has read its last row is such an error.
 *   - TIME is time64, TIMESTAMPTZ a timestamp in UTC, and INTERVAL month_day_nano. These types and
 *     the following also apply to expressions (sdb_stmt_result_type).
 *   - Of STRICT tables BOOLEAN is boolean, DATE date32, TIMESTAMP timestamp[us], and DECIMAL(p, s)
 *     decimal128 if p is at most 38. Other decimals, and UUID, are utf8. A TIMESTAMP column is
 *     timestamp[ns] if its first batch needs that.
 *   - Lists and structs are list and struct arrays of those types. A vector is a list of float32,
 *     or of float64 if its elements are.
 *   - The stream reads the statement, and belongs to its thread. Release it before the statement is
 *     freed. Batches are on their own: any thread may keep one for as long as it likes.
 */
#ifndef SDB_ARROW_H
#define SDB_ARROW_H

#include <stdint.h>
#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* As arrow.apache.org/docs/format/CDataInterface.html has them, so that all who use them agree. */
#ifndef ARROW_C_DATA_INTERFACE
#define ARROW_C_DATA_INTERFACE

#define ARROW_FLAG_DICTIONARY_ORDERED 1
#define ARROW_FLAG_NULLABLE 2
#define ARROW_FLAG_MAP_KEYS_SORTED 4

struct ArrowSchema {
    const char *format;
    const char *name;
    const char *metadata;
    int64_t flags;
    int64_t n_children;
    struct ArrowSchema **children;
    struct ArrowSchema *dictionary;
    void (*release)(struct ArrowSchema *);
    void *private_data;
};

struct ArrowArray {
    int64_t length;
    int64_t null_count;
    int64_t offset;
    int64_t n_buffers;
    int64_t n_children;
    const void **buffers;
    struct ArrowArray **children;
    struct ArrowArray *dictionary;
    void (*release)(struct ArrowArray *);
    void *private_data;
};

#endif

#ifndef ARROW_C_STREAM_INTERFACE
#define ARROW_C_STREAM_INTERFACE

struct ArrowArrayStream {
    int (*get_schema)(struct ArrowArrayStream *, struct ArrowSchema *out);
    int (*get_next)(struct ArrowArrayStream *, struct ArrowArray *out);
    const char *(*get_last_error)(struct ArrowArrayStream *);
    void (*release)(struct ArrowArrayStream *);
    void *private_data;
};

#endif

/*
 * Begins to read a statement as batches of up to `rows` rows; 0: 65536. Its columns are the
 * children of a struct array. *out_stream is owned: call its release. A query that returns the
 * messages it takes is refused with SDB_INVALID, because a failed batch would lose them.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_arrow(sdb_stmt *stmt, uint64_t rows,
                                               struct ArrowArrayStream *out_stream);

enum {
    /* If there is no such table, create a standard or else STRICT one with the stream's columns. */
    SDB_ARROW_CREATE = 1 << 0,
    /* The same with ENGINE = COLUMN. */
    SDB_ARROW_CREATE_COLUMN = 1 << 1,
    /* A duration is an INTERVAL, instead of an INTEGER in the duration's own unit. */
    SDB_ARROW_DURATIONS_AS_INTERVALS = 1 << 2
};

/*
 * Inserts all rows of a stream into `table`, as one INSERT in the connection's transaction or in
 * one of its own. The stream's fields are matched to the table's columns by name; the other columns
 * get their defaults. A column table reads int64 and float64 buffers, and the bytes of strings, in
 * place. docs/files/parquet.md lists the types; maps become JSON text, and so do lists and
 * structs unless the column has such a type, as a new one does in the standard dialect.
 *
 * The stream is read on the calling thread, and stays the caller's to release. `out_rows` may be
 * NULL. A failure changes nothing, but the stream may have been consumed, so a conflict is not
 * retried. SDB_INVALID: a type is not supported, or an array is malformed. SDB_IO: the stream
 * failed. All errors of an INSERT apply as well.
 */
SDB_API SDB_MUST_USE sdb_status sdb_arrow_insert(sdb_sql *sql, const char *table,
                                                 struct ArrowArrayStream *stream, unsigned flags,
                                                 uint64_t *out_rows);

#ifdef __cplusplus
}
#endif
#endif
