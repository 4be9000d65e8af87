/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/arrow.h: what a statement gives, as columns, by the C interfaces of Apache Arrow: for pandas,
 * Polars, DuckDB, R, and whatever else reads those.
 *
 *     struct ArrowArrayStream stream;
 *     sdb_stmt_prepare(sql, "SELECT id, price FROM goods", SDB_SQL_WHOLE, &stmt, NULL);
 *     sdb_stmt_arrow(stmt, 0, &stream);
 *     while (stream.get_next(&stream, &batch) == 0 && batch.release) { …; batch.release(&batch); }
 *     stream.release(&stream);
 *
 * Caveats first.
 *   - Arrow's columns have one type. It is that of the declaration: INTEGER is int64, REAL float64,
 *     TEXT utf8, BLOB binary. Of what has none it is what the first batch holds. A value that does
 *     not fit ends the reading with a sentence that names the column: CAST it.
 *   - Values are never rounded. An integer fits float64, and a real fits int64 or utf8, only if it
 *     converts exactly. utf8 columns and column names must be valid UTF-8.
 *   - The schema is that of the rows, even if a table was altered after the statement was prepared.
 *   - After get_next has failed, it returns the same error on every call. Resetting the statement
 *     before the stream has read its last row is such an error.
 *   - Of STRICT tables BOOLEAN is boolean, DATE date32, TIMESTAMP timestamp[us], and DECIMAL(p, s)
 *     decimal128 if p is at most 38. Other decimals, and UUID, are utf8.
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
 * children of a struct array. *out_stream is owned: call its release.
 */
SDB_API SDB_MUST_USE sdb_status sdb_stmt_arrow(sdb_stmt *stmt, uint64_t rows,
                                               struct ArrowArrayStream *out_stream);

#ifdef __cplusplus
}
#endif
#endif
