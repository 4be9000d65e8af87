/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/series.h: writing to time-series tables in batches, and in InfluxDB's line protocol.
 *
 *     CREATE TABLE cpu(time TIMESTAMP, host TEXT, usage REAL) ENGINE = SERIES
 *
 *     const sdb_series_column columns[] = {{"time", SDB_SERIES_TIMES, times, NULL},
 *                                          {"host", SDB_SERIES_ONE_TAG, &host, NULL},
 *                                          {"usage", SDB_SERIES_REALS, values, NULL}};
 *     sdb_series_append(sql, "cpu", columns, 3, row_count);
 *
 * Tables are created and queried with SQL (sdb/sql.h).
 *
 * Transactions. Each write is one INSERT on the connection: it joins the open transaction, or else
 * commits by itself, and it changes nothing if it fails. Appends of the same row conflict, unless
 * the table's option `duplicates` merges them. Rows may come in any order.
 *
 * Threads. A call uses the connection, which is for one thread at a time.
 *
 * Errors. Besides those listed, a call returns what INSERT does: SDB_CONSTRAINT, SDB_READONLY,
 * SDB_CONFLICT, SDB_CANCELLED, SDB_NOMEM, SDB_IO and so on. Nothing that is passed in is kept.
 */
#ifndef SDB_SERIES_H
#define SDB_SERIES_H

#include <sdb/import.h>
#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

/* What the `values` of a column point to. */
typedef enum sdb_series_kind {
    SDB_SERIES_TIMES = 1, /* int64_t for each row: nanoseconds since 1970, in the years 1700-2199 */
    SDB_SERIES_TAGS,      /* sdb_slice for each row: UTF-8 without NUL; also for a string metric */
    SDB_SERIES_ONE_TAG,   /* one sdb_slice for all rows */
    SDB_SERIES_REALS,     /* double for each row. NaN is stored as NULL. */
    SDB_SERIES_INTEGERS   /* int64_t for each row */
} sdb_series_kind;

typedef struct sdb_series_column {
    const char *name;
    sdb_series_kind kind;
    const void *values;
    const uint8_t *nulls; /* a byte for each row, which is not 0 for NULL; or NULL for none */
} sdb_series_column;

/*
 * Inserts `row_count` rows. Columns that are not given get their default, but it is fastest to give
 * all. SDB_INVALID: there is no such table or column, or an argument is NULL. SDB_CONSTRAINT: a row
 * is a duplicate that the table does not merge, or too old for the table and all its rollups.
 */
SDB_API SDB_MUST_USE sdb_status sdb_series_append(sdb_sql *sql, const char *table,
                                                  const sdb_series_column *columns,
                                                  unsigned column_count, size_t row_count);

/*
 * Merges the committed rows of the main database's series tables into full chunks, and applies
 * retention. This is optional, as it also happens in the background. Call it with no transaction
 * open: otherwise old versions pile up, and it may return SDB_LIMIT. `progress` may be NULL. It is
 * told the number of steps so far, and a nonzero result ends the work with SDB_CANCELLED.
 * SDB_CONFLICT: an open transaction has emptied or altered one of the tables.
 */
SDB_API SDB_MUST_USE sdb_status sdb_series_compact(sdb_sql *sql, sdb_progress_fn progress,
                                                   void *context);

/* ---- line protocol ------------------------------------------------------------------------ */

#define SDB_SERIES_MEASUREMENTS_MAX 10000 /* in one call */

enum {
    SDB_SERIES_FIXED_SCHEMA = 1 << 0, /* fail instead of creating a table or adding a column */
    SDB_SERIES_SKIP_STRINGS = 1 << 1  /* leave out string fields that have no column */
};

/* Zero in a field selects its default. Begin with SDB_SERIES_OPTIONS_INIT. */
typedef struct sdb_series_options {
    size_t size;          /* sizeof(sdb_series_options) */
    unsigned flags;
    /* The unit of the timestamps: 1000000000 for seconds. 0 means nanoseconds, but refuses a
     * timestamp from 31536000 to 1e16, which probably has another unit. */
    int64_t precision_ns;
    int64_t now_ns;       /* the time of lines that have none; default: the system's clock */
    const char *table;    /* takes all lines; default: the table named like each measurement */
} sdb_series_options;

#ifdef __cplusplus
#define SDB_SERIES_OPTIONS_INIT sdb_series_options{sizeof(sdb_series_options), 0, 0, 0, nullptr}
#else
#define SDB_SERIES_OPTIONS_INIT ((sdb_series_options){.size = sizeof(sdb_series_options)})
#endif

typedef struct sdb_series_result {
    size_t size;              /* sizeof(sdb_series_result), set by the caller */
    uint64_t rows, values;    /* that were inserted */
    uint64_t tables;          /* that got rows */
    uint64_t expired_rows;    /* of `rows`: those that only rollups keep */
    uint64_t skipped_lines;   /* by SDB_IMPORT_KEEP_GOING */
    uint64_t skipped_strings; /* by SDB_SERIES_SKIP_STRINGS */
} sdb_series_result;

/*
 * Inserts whole lines of InfluxDB's line protocol, all of them or none. A measurement is a series
 * table, a tag a TEXT column, and a field a REAL, INTEGER, BOOLEAN or STRING column. Missing tables
 * and columns are created. `options` and `out_result` may be NULL.
 *
 * SDB_INVALID: a line is malformed, expired, or does not fit its table; the message has its number.
 * SDB_CONSTRAINT: a line would change a value, in a table that does not merge duplicates.
 * SDB_LIMIT: there are too many measurements, or a table would have too many columns.
 */
SDB_API SDB_MUST_USE sdb_status sdb_series_write_lines(sdb_sql *sql, const char *text, size_t size,
                                                       const sdb_series_options *options,
                                                       sdb_series_result *out_result);

/*
 * The same for a file, which may be compressed. `path` and `input` are as for sdb_input_open.
 * With SDB_IMPORT_KEEP_GOING in `input`, lines that would be SDB_INVALID are skipped with a notice.
 */
SDB_API SDB_MUST_USE sdb_status sdb_series_import(sdb_sql *sql, const char *path,
                                                  const sdb_import_options *input,
                                                  const sdb_series_options *options,
                                                  sdb_series_result *out_result);

#ifdef __cplusplus
}
#endif
#endif
