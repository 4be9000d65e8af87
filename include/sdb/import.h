/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/import.h: a streaming reader of CSV, JSON, GeoJSON and xlsx, and loading them into tables.
 *
 *     sdb_reader *reader;
 *     sdb_reader_row row;
 *
 *     sdb_reader_open("sales.csv.gz", NULL, &reader);
 *     while ((status = sdb_reader_next(reader, &row)) == SDB_OK) use(row.values, row.count);
 *     sdb_reader_close(reader);
 *
 * There are three levels, which share one options struct:
 *   sdb_input         decompresses a file and converts it to UTF-8; returns blocks or lines
 *   sdb_reader        detects the dialect, the header and the column types; returns rows
 *   sdb_import_table  loads those rows into an SQL table, in one transaction
 *
 * `notice` receives the layout that was detected, and an option overrides each part of it. A file
 * that can be read in two ways is refused with SDB_INVALID, and the message names the option to
 * set. Messages begin with the file's name. Memory use depends on the longest row, not on the size
 * of the file.
 *
 * A handle is for one thread at a time. Callbacks run on the calling thread.
 */
#ifndef SDB_IMPORT_H
#define SDB_IMPORT_H

#include <sdb/sql.h>

#ifdef __cplusplus
extern "C" {
#endif

#define SDB_IMPORT_COLUMNS_MAX 4096
#define SDB_IMPORT_DEPTH_MAX 512 /* of JSON arrays and objects */
#define SDB_IMPORT_ROW_BYTES_DEFAULT ((size_t)64 << 20)
#define SDB_IMPORT_ROW_BYTES_MAX ((size_t)1 << 30)

/* In each of these enums, 0 means "detect it". */
typedef enum sdb_import_format {
    SDB_IMPORT_CSV = 1, /* delimited text with any separator, or a sheet of an xlsx workbook */
    SDB_IMPORT_JSON,    /* one array of values, or a sequence of values such as JSON Lines */
    SDB_IMPORT_PARQUET, /* only for sdb_import_table */
    SDB_IMPORT_GEOJSON  /* a row for each Feature; sdb_reader_format says SDB_IMPORT_JSON */
} sdb_import_format;

typedef enum sdb_import_codec {
    SDB_IMPORT_UNCOMPRESSED = 1, SDB_IMPORT_GZIP, SDB_IMPORT_ZSTD
} sdb_import_codec;

typedef enum sdb_import_encoding {
    SDB_IMPORT_UTF8 = 1, SDB_IMPORT_UTF16LE, SDB_IMPORT_UTF16BE, SDB_IMPORT_WINDOWS_1252
} sdb_import_encoding;

typedef enum sdb_import_date_order {
    SDB_IMPORT_DAY_FIRST = 1, SDB_IMPORT_MONTH_FIRST, SDB_IMPORT_YEAR_FIRST
} sdb_import_date_order;

enum {
    /* Return every CSV cell as the text that it is: no types, no NULL for an empty cell. */
    SDB_IMPORT_TEXT = 1 << 0,
    /* Return each JSON value whole, as validated text in a single column. Reads the file once. */
    SDB_IMPORT_DOCUMENTS = 1 << 1,
    SDB_IMPORT_HEADER = 1 << 2,    /* the first row, after any title rows, names the columns */
    SDB_IMPORT_NO_HEADER = 1 << 3, /* it is data; the columns are column1, column2, ... */
    SDB_IMPORT_NO_QUOTES = 1 << 4, /* a quote is an ordinary character */
    /* Do not undo the formula guard of `sdb export`: '=1+1 keeps its apostrophe. */
    SDB_IMPORT_RAW = 1 << 5,
    /* Skip malformed rows with a notice, instead of returning an error for each. */
    SDB_IMPORT_KEEP_GOING = 1 << 6,
    /* Pad short rows with NULL. With SDB_IMPORT_TEXT, return a row's cells, however many. */
    SDB_IMPORT_RAGGED = 1 << 7,
    /* Cells are bytes: do not check UTF-8, trim, or fold the case of names. */
    SDB_IMPORT_ANY_BYTES = 1 << 8,
    /* The caller will rewind, so copy a pipe to a temporary file. Typed reading always does. */
    SDB_IMPORT_REWINDABLE = 1 << 9,
    SDB_IMPORT_SKIP_IS_EXACT = 1 << 10, /* no title rows follow the `skip` lines */
    /* Messages write options as SQL arguments (decimal='comma'), not as flags (--decimal comma). */
    SDB_IMPORT_SQL_MESSAGES = 1 << 11,
    /* Whether to drop spaces around unquoted cells. Default: if one follows each separator. */
    SDB_IMPORT_TRIM = 1 << 12,
    SDB_IMPORT_NO_TRIM = 1 << 13,
    SDB_IMPORT_KEEP_EMPTY_ROWS = 1 << 14, /* every row of empty cells is a row of NULLs */
    /* Rename columns as the sqlite3 shell does: a_1, a_2 and "?", not a, a_2 and column3. */
    SDB_IMPORT_SQLITE_NAMES = 1 << 16,
    SDB_IMPORT_FILENAME = 1 << 17, /* add the column `filename` */
    /* Whether each folder named key=value gives a column. Default: if the path is a pattern. */
    SDB_IMPORT_HIVE = 1 << 18,
    SDB_IMPORT_NO_HIVE = 1 << 19,
    /* Also infer SDB_READER_TIME and SDB_READER_TIMESTAMPTZ, as SQL and new tables always do. */
    SDB_IMPORT_TIME_TYPES = 1 << 20,
    SDB_IMPORT_ALL_VARCHAR = 1 << 21, /* a column that `types` does not name is text */
    /* Whether SQL reads arrays and objects as lists and structs. Default: if it is standard. */
    SDB_IMPORT_NESTED = 1 << 22,
    SDB_IMPORT_NO_NESTED = 1 << 23,
    SDB_IMPORT_ADD_COLUMNS = 1 << 24, /* sdb_import_table adds the columns that the table lacks */
    SDB_IMPORT_GEOMETRY = 1 << 25,    /* Parquet: check geometries, and give them their SRID */
    SDB_IMPORT_NO_ESCAPE = 1 << 26,   /* only a second quote escapes a quote */
    SDB_IMPORT_QUOTES = 1 << 27,      /* a quoted cell may hold lines that look like rows of TSV */
    SDB_IMPORT_NO_FOOTER = 1 << 28,   /* the last row is data, even if it looks like a total */
    SDB_IMPORT_SKIP_EMPTY_ROWS = 1 << 29 /* leave out every row of empty cells */
};

typedef enum sdb_import_notice {
    SDB_NOTICE_DETECTED, /* what the reader found out about the file */
    SDB_NOTICE_WARNING   /* it skipped, padded or added something, as an option asked */
} sdb_import_notice;

/* Zero in any field means its default. Strings must outlive the handle. */
typedef struct sdb_import_options {
    size_t size; /* sizeof(sdb_import_options) */
    unsigned flags;
    sdb_import_format format;
    sdb_import_codec codec;
    sdb_import_encoding encoding; /* a short form of `encoding_name`, which comes first */
    sdb_import_date_order date_order;
    char separator;
    char likely_separator; /* the one to use unless the file clearly has another */
    char quote;            /* default '"' */
    char line_end;         /* default: LF, CR LF or CR. '\n' also accepts CR LF. */
    char decimal;          /* '.' or ','; the other one may separate thousands */
    uint64_t skip;         /* lines to ignore at the start */
    uint64_t skip_footer;  /* lines to ignore at the end, besides blank ones; at most 1000 */
    const char *null_text; /* an unquoted cell or a JSON string that means NULL, such as "NA" */
    const char *types;     /* column types that are not inferred: "zip:text,born:date,*:text" */
    const char *records;   /* JSON: the member whose array holds the rows, such as "result.items" */
    size_t max_row_bytes;  /* default SDB_IMPORT_ROW_BYTES_DEFAULT */
    uint64_t batch_rows;   /* sdb_import_table: commit after so many rows; default: once */
    const char *name;      /* of the file in messages; default: its path */
    const char *temp_folder; /* for the copy of a pipe; default /tmp; ":memory:" holds 1 GiB */
    const sdb_allocator *allocator;
    /* `text` is one line without control characters, valid during the call. */
    void (*notice)(void *context, sdb_import_notice kind, const char *text);
    /*
     * Called about once per block, with bytes of the file as stored; `total` is 0 for a pipe. A
     * second pass starts again at 0. A nonzero result cancels the work with SDB_CANCELLED.
     */
    int (*progress)(void *context, uint64_t done, uint64_t total);
    void *context;
    const char *sheet; /* xlsx: its name, or its number from 1; default: the first visible one */
    const char *range; /* xlsx: the cells to read, such as "B2:E10" or "B:E"; default: all */
    /* Any name that iconv knows; default: UTF-8. A byte order mark overrides it. */
    const char *encoding_name;
    unsigned century; /* of the two-digit years 30 to 68: 1900 or 2000; default: refuse them */
    char escape;      /* precedes a quote in a quoted cell; default: a quote, or a backslash */
} sdb_import_options;

/*
 * Sets an option from text, by the name of its flag in `sdb import`: format, separator, quote,
 * escape, line-end, encoding, decompress, skip, skip-footer, header, trim, decimal, date-order,
 * century, null, types, all-varchar, records, sheet, range, raw, pad-rows, keep-empty-rows,
 * skip-empty-rows, keep-going, max-row-size, filename, hive-partitioning or nested. '_' may stand
 * for '-'. A switch takes "true" or "false". `value` is not copied.
 * SDB_INVALID: no such option or value; the message lists the choices.
 */
SDB_API SDB_MUST_USE sdb_status sdb_import_set(sdb_import_options *options, const char *name,
                                               const char *value);

/* ---- bytes and lines ---------------------------------------------------------------------- */

typedef struct sdb_input sdb_input;

/*
 * Opens a file or pipe; a NULL path is standard input. `options` may be NULL. A byte order mark is
 * dropped. The caller owns *out_input. Errors here and below: SDB_IO, SDB_NOMEM, SDB_CANCELLED,
 * SDB_INVALID for damaged compressed data or a wrong encoding, SDB_LIMIT.
 */
SDB_API SDB_MUST_USE sdb_status sdb_input_open(const char *path, const sdb_import_options *options,
                                               sdb_input **out_input);
SDB_API void sdb_input_close(sdb_input *input); /* NULL is allowed */
/* Returns the next bytes, at least one, or SDB_END. They are valid until the next call. */
SDB_API SDB_MUST_USE sdb_status sdb_input_read(sdb_input *input, sdb_slice *out_bytes);
/*
 * Returns the next line without its line end, and its number from 1, or SDB_END. The line is valid
 * until the next call. SDB_LIMIT: it is longer than max_row_bytes.
 */
SDB_API SDB_MUST_USE sdb_status sdb_input_line(sdb_input *input, sdb_slice *out_line,
                                               uint64_t *out_number);
/* Returns to the start. SDB_INVALID for a pipe that was opened without SDB_IMPORT_REWINDABLE. */
SDB_API SDB_MUST_USE sdb_status sdb_input_rewind(sdb_input *input);

/* ---- rows --------------------------------------------------------------------------------- */

typedef struct sdb_reader sdb_reader;

typedef enum sdb_reader_type {
    SDB_READER_TEXT,
    SDB_READER_INTEGER,
    SDB_READER_REAL,
    SDB_READER_BOOLEAN,   /* the integer 0 or 1 */
    SDB_READER_DATE,      /* text: 2024-01-31 */
    SDB_READER_TIMESTAMP, /* text: 2024-01-31 23:59:00, perhaps with a fraction; UTC if zoned */
    SDB_READER_BLOB,      /* written as \x and hexadecimal digits */
    SDB_READER_JSON,      /* text: nested arrays and objects */
    SDB_READER_DECIMAL,   /* text: a number with more digits than INTEGER or REAL would keep */
    /* These occur only with SDB_IMPORT_TIME_TYPES, or if `types` names them. */
    SDB_READER_TIME,       /* text: 23:59:00, perhaps with a fraction */
    SDB_READER_TIMESTAMPTZ /* text: 2024-01-31 23:59:00+00, perhaps with a fraction */
} sdb_reader_type;

typedef struct sdb_reader_value {
    sdb_type type; /* SDB_NULL, or the storage class of the column's type */
    uint32_t size; /* of text or a blob, which does not end with a NUL */
    union {
        int64_t integer;
        double real;
        const char *text;
    } as;
} sdb_reader_value;

typedef struct sdb_reader_row {
    const sdb_reader_value *values; /* valid until the next call */
    unsigned count;                 /* the number of columns, unless SDB_IMPORT_RAGGED is set */
    uint64_t line;                  /* on which the row starts */
} sdb_reader_row;

/*
 * Opens a file as sdb_input_open does, and finds its columns. Unless SDB_IMPORT_TEXT (for CSV) or
 * SDB_IMPORT_DOCUMENTS is set, this reads the whole file once to infer the types, and so reports
 * any malformed row. An empty file has no columns. The caller owns *out_reader.
 *
 * Without those two flags, the path may be a pattern with *, ?, [a-z] and **. The matching files
 * are read in the order of their paths, and their columns are matched by name.
 */
SDB_API SDB_MUST_USE sdb_status sdb_reader_open(const char *path, const sdb_import_options *options,
                                                sdb_reader **out_reader);
SDB_API void sdb_reader_close(sdb_reader *reader); /* NULL is allowed */

SDB_API sdb_import_format sdb_reader_format(const sdb_reader *reader);
SDB_API unsigned sdb_reader_columns(const sdb_reader *reader);
/* Names are not empty, differ even when case is ignored, and last until the reader is closed. */
SDB_API const char *sdb_reader_name(const sdb_reader *reader, unsigned column);
SDB_API sdb_reader_type sdb_reader_column_type(const sdb_reader *reader, unsigned column);
/* The SQL name of a type, such as "INTEGER". Static storage. */
SDB_API const char *sdb_reader_type_name(sdb_reader_type type);

/*
 * Returns the next row, or SDB_END. SDB_CONSTRAINT: this row is malformed; out_row->line is set,
 * and the next call continues after it. Any other error is final.
 */
SDB_API SDB_MUST_USE sdb_status sdb_reader_next(sdb_reader *reader, sdb_reader_row *out_row);
/* Returns to the first row. Notices are not repeated. Errors: as for sdb_input_rewind. */
SDB_API SDB_MUST_USE sdb_status sdb_reader_rewind(sdb_reader *reader);
/* How many malformed rows SDB_IMPORT_KEEP_GOING has skipped since the last rewind. */
SDB_API uint64_t sdb_reader_skipped(const sdb_reader *reader);

/* ---- SQL ---------------------------------------------------------------------------------- */

typedef struct sdb_import_result {
    size_t size;      /* sizeof(sdb_import_result), set by the caller */
    uint64_t rows;    /* inserted */
    uint64_t skipped; /* by SDB_IMPORT_KEEP_GOING, or by ON CONFLICT IGNORE */
    unsigned columns; /* that were read from the file */
    int created;      /* the table is new */
} sdb_import_result;

/*
 * Loads a file into a table; a NULL path is standard input. A missing table is created in the
 * database's dialect (in SQLite's, as STRICT), with the inferred types and `engine` (as in ENGINE =
 * name; NULL: the default). An existing table is appended to: columns are matched by name, or by
 * position if the file has no header, and cells are read as the types of their columns. A list or
 * struct column of a standard table is widened to fit. Parquet is read through read_parquet().
 *
 * The load joins the connection's transaction, if it has one. After an error nothing has changed,
 * except that with batch_rows the committed batches stay. Batches are faster, because they do not
 * spill to disk; column and series tables and Parquet files are always loaded as one.
 * `options` and `out_result` may be NULL. Errors: those of the reader, and of INSERT.
 */
SDB_API SDB_MUST_USE sdb_status sdb_import_table(sdb_sql *sql, const char *path, const char *table,
                                                 const char *engine,
                                                 const sdb_import_options *options,
                                                 sdb_import_result *out_result);

/*
 * Sends the notices of read_csv(), read_json() and FROM 'f.csv' on this connection to `notice`,
 * which must not use the connection. Without it, the warnings among them go to the callback of
 * sdb_sql_on_warning (sdb/hook.h), and the rest is dropped. SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status
sdb_import_on_notice(sdb_sql *sql,
                     void (*notice)(void *context, sdb_import_notice kind, const char *text),
                     void *context);

#ifdef __cplusplus
}
#endif
#endif
