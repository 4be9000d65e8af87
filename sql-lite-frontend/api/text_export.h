/* SPDX-License-Identifier: Apache-2.0 */
/* text_export.h: writes the rows of a statement as CSV, JSON, JSON Lines or xlsx. */
#ifndef SDB_SQL_API_TEXT_EXPORT_H
#define SDB_SQL_API_TEXT_EXPORT_H

#include <sdb/sql.h>
#include <stdbool.h>

enum export_format { EXPORT_CSV, EXPORT_JSON, EXPORT_JSON_LINES, EXPORT_XLSX };

struct text_export {
    enum export_format format;
    char separator;
    bool omits_header;
    bool is_raw;           /* no apostrophe before a cell that a spreadsheet would run */
    bool allows_blank_lines; /* for a CSV row of one NULL */
    bool writes_hex_blobs;   /* JSON has blobs as CSV does, so that a reader knows them */
    bool keeps_byte_types;   /* JSON has a second member where blob and text would look alike */
    bool is_exact;           /* a value whose type an import would not restore is an error */
    const char *null_text; /* CSV; NULL: an empty cell */
    sdb_status (*write)(void *context, const void *data, size_t size);
    /* May be NULL. Told of a column whose name JSON cannot repeat. */
    void (*on_rename)(void *context, unsigned column, const char *name);
    void *context;
    uint64_t rows, guarded; /* so far */
};

/* Sets the format and separator for csv, tsv, json, jsonl, ndjson or xlsx; otherwise false. */
bool sdb__export_choose(struct text_export *job, const char *format);
/* How an import reads a column with this declared type: an sdb_reader_type, or TYPE_INFERRED. */
uint8_t sdb__reader_type_of(const char *declared, bool is_strict);
/* Runs the statement to its end. Errors: those of the statement and of `write`. */
SDB_MUST_USE sdb_status sdb__export_text(struct text_export *job, sdb_stmt *stmt);

#endif
