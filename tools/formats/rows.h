/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rows.h: an import's source as keys and values, whatever its format.
 *
 *   csv, tsv  a header, then rows. The key is a column; the value the other columns as a JSON
 *   object in the
 *             header's order, or one column as it is.
 *   lines     each line is a key, its number the value.
 *   jsonl     each line is an object: a field is the key and the line the value, or it has the form
 *   that
 *             an export writes: {"key":…,"value":…}, with key_base64 and value_base64 for other
 *             bytes.
 *   json      the same, for the objects of a JSON array.
 *   dump      the binary dump (dumpfile.h).
 *   mdb, ldb  the text dumps of LMDB and RocksDB (text_dump.h).
 *   hex       the output of sdb kv scan --hex.
 */
#ifndef SDB_TOOLS_ROWS_H
#define SDB_TOOLS_ROWS_H

#include <sdb/import.h>

#include "tools/common/source.h"
#include "tools/formats/csvtext.h"
#include "tools/formats/dumpfile.h"
#include "tools/formats/jsonscan.h"
#include "tools/formats/text_dump.h"

enum rows_format {
    FORMAT_NONE,
    FORMAT_CSV,
    FORMAT_TSV,
    FORMAT_JSON,
    FORMAT_JSONL,
    FORMAT_LINES,
    FORMAT_DUMP,
    FORMAT_SQLITE, /* no rows of keyspaces: see sqlitefile.h */
    FORMAT_MDB,
    FORMAT_MDB_PRINT, /* an import trusts the escapes of mdb_dump -p */
    FORMAT_LDB,
    FORMAT_LDB_SCAN, /* needs no trailer */
    FORMAT_HEX
};

static inline bool rows_format_is_mdb(enum rows_format format)
{
    return format == FORMAT_MDB || format == FORMAT_MDB_PRINT;
}

static inline bool rows_format_is_ldb(enum rows_format format)
{
    return format == FORMAT_LDB || format == FORMAT_LDB_SCAN;
}

static inline bool rows_format_is_text_dump(enum rows_format format)
{
    return rows_format_is_mdb(format) || rows_format_is_ldb(format) || format == FORMAT_HEX;
}

/* The format of that name, or that a file's name tells by its ending; FORMAT_NONE if none is. */
enum rows_format rows_format_named(const char *name);
enum rows_format rows_format_guess(const char *path);
/*
 * Whether an unread input starts with the header of mdb_dump. It consumes nothing. A read error
 * gives false, so the input can then only be closed.
 */
bool rows_input_is_mdb(sdb_input *input);

struct rows_config {
    enum rows_format format;
    sdb_import_options options; /* for all formats but the dump; may be zeros */
    char separator; /* of csv and tsv, unless the options or the file clearly say otherwise */
    bool header;    /* csv, tsv: the first row names the columns; without one they are 1, 2, … */
    const char
        *key; /* column or field that is the key; NULL: the first column, the export's form */
    const char *value; /* column or field that is the value; NULL: all the rest, the line */
    struct text_dump_config text;
    bool is_guessed; /* the user did not name the format */
};

struct row {
    sdb_slice key, value; /* borrowed until the next call */
    const char *keyspace; /* of a dump; otherwise NULL */
    bool has_expiry;      /* of a dump with expiries: expiry_ms counts, 0 for ever */
    uint64_t expiry_ms;
    uint64_t ttl_ms; /* of the keyspace that begins; 0: none */
};

enum rows_answer {
    ROWS_ROW,
    ROWS_KEYSPACE, /* only in a dump: a keyspace begins, maybe an empty one */
    ROWS_END,
    ROWS_BAD,  /* one row cannot be used; the next call goes on behind it */
    ROWS_FATAL /* nothing more can be read */
};

struct rows {
    struct rows_config config;
    sdb_reader *reader;   /* of csv, tsv and json */
    sdb_input *input;     /* of jsonl, lines and text dumps */
    struct source source; /* of a dump */
    struct dump_reader dump;
    struct text_dump_reader text;
    sdb_slice line;
    struct bytebuf key, value;
    unsigned key_column, value_column; /* value_column past the last: all the rest */
    bool has_failed;                   /* opening has found the source unreadable */
    bool begun;
    bool is_rewound;
    bool has_line_end; /* the user has named one */
    char where[64];   /* "line 12", "record 3 at byte 400": of the row answered last */
    char reason[512]; /* why it is bad or fatal */
};

/* Opens a source. False with `reason` set. rows_close after both. */
bool rows_open(struct rows *rows, const char *path, const struct rows_config *config,
               bool rewindable);
void rows_close(struct rows *rows);
/* Back to the start; only if it was opened for that. */
bool rows_rewind(struct rows *rows);
enum rows_answer rows_next(struct rows *rows, struct row *out_row);

/* ---- between rows.c and rows_csv.c -------------------------------------------------------- */

enum rows_answer rows__bad(struct rows *rows, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
enum rows_answer rows__fatal(struct rows *rows, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
enum rows_answer rows__csv_next(struct rows *rows, struct row *out_row);
/* The next row of rows->reader. */
enum rows_answer rows__read(struct rows *rows, sdb_reader_row *out_row);

#endif
