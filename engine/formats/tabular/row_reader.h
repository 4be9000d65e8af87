/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_reader.h: the state of an sdb_reader, and the calls by which SQL uses it.
 *
 * Types come from the whole file. To save a pass, a loader may start with the types of a sample:
 * the reader then profiles the rows as it returns them, and ends early with `must_restart` if the
 * sample was misleading. The loader undoes its work, calls sdb__reader_infer and reads again.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_ROW_READER_H
#define SDB_ENGINE_FORMATS_TABULAR_ROW_READER_H

#include <sdb/sync.h>

#include "engine/formats/tabular/column_type.h"
#include "engine/formats/tabular/csv_scan.h"
#include "engine/formats/tabular/text_input.h"
#include "engine/text/json_stream.h"

/* A column of the existing table that the rows are for. */
struct target_column {
    const char *name;
    uint8_t type;    /* an sdb_reader_type, or TYPE_INFERRED */
    bool is_numeric; /* it has NUMERIC affinity, so with SDB_READER_REAL it keeps integers */
    bool is_embedding; /* VECTOR(n) or the like: each cell is an array, bits or a blob in hex */
    bool refuses_blobs; /* it is STRICT, with a type other than BLOB and ANY */
    bool is_blob, is_json; /* as declared */
    bool is_nested;        /* a list or struct, or JSON that has such a shape */
    bool is_undecided;     /* it was empty in the first file */
    bool ignores_offset;   /* as a DATE, TIMESTAMP or TIME, it does not convert to UTC */
};

struct target {
    const struct target_column *columns;
    unsigned count; /* 0: there is no such table */
    bool is_positional; /* the names in a CSV header are ignored */
};

/* What opening found out about the file. */
struct file_layout {
    sdb_import_format format;
    uint64_t data_offset, data_line; /* where the first row may start */
    /* A complete pass has found each row valid and alone on one line, in this very file. */
    bool rows_are_lines;
    unsigned member_lead; /* of that pass */
    /* CSV */
    struct csv_dialect dialect;
    bool has_header;
    bool trims;
    bool quotes_all;       /* so "" is a missing value, not an empty text */
    bool has_cr;           /* the first row ends with CR or CR LF */
    bool doubles_cr;       /* lines end with CR CR LF, which is scanned as two line ends */
    unsigned min_cells;    /* a row may lack the unnamed columns at the end */
    bool has_extra_cell;   /* or have a trailing separator that the header lacks */
    uint64_t header_offset, header_line, header_digest;
    /* JSON */
    bool is_array, is_geojson;
    const char *records; /* the path of the array; NULL: it is at the top */
    const char *crs;     /* GeoJSON: the collection's coordinate system, unless it is the default */
};

/* Something that may happen on many lines, and is reported once. */
struct tally {
    uint64_t count, first_line;
};

/* What one pass over the rows has met. */
struct pass {
    uint64_t rows, skipped;
    size_t file; /* the current one of several */
    struct tally empty_rows, padded_rows, guards;
    uint64_t null_line;  /* CSV: of the last row, if that has no text and may be layout */
    uint64_t null_rows;  /* CSV: how many such rows end the pass */
    uint64_t next_text;  /* CSV: where text follows the last empty row; UINT64_MAX: nowhere */
    uint64_t total_line; /* of the last row, if that looks like a sum */
    bool has_irregular_lines; /* a row spans lines, or shares one */
    unsigned member_lead;     /* JSON: the most by which a member's position exceeds its column */
    bool has_element;    /* JSON: a comma or the end of the array comes next */
    bool has_ended;
};

/* A place between two rows. */
struct row_mark {
    uint64_t offset, line;
};

enum reader_phase {
    PHASE_TEXT,        /* there are no types */
    PHASE_INFERRING,   /* rows are profiled, and not returned */
    PHASE_PROVISIONAL, /* rows are profiled, and converted by the types of a sample */
    PHASE_FINAL,
    PHASE_FAILED       /* the whole file has turned out to be ambiguous */
};

struct sdb_reader {
    struct sdb_input input; /* which also holds the options */
    struct file_layout layout;
    struct target target;
    struct file_list *files; /* if set, `input` has only the options, and `walk` reads these */
    struct file_walk *walk;
    uint8_t phase;          /* enum reader_phase */
    bool must_restart;
    bool is_clone;          /* the columns belong to another reader */
    bool has_reported;
    uint64_t reported_line; /* the position of the last skipped row that got a notice */
    uint64_t total_rows;    /* once the types are final */
    struct pass pass;
    struct row_mark *marks; /* where each chunk but the first starts (reader_chunks.c) */
    size_t mark_count, mark_capacity;
    uint64_t stop_offset;   /* if not 0, rows that start there or later are not read */
    const bool *needed;     /* by shown column; the values of the others may be wrong. NULL: all */
    unsigned members_wanted; /* JSON: a record's line is skipped after so many. 0: it is not */
    /* The columns of the file, of which `shown` lists those that are not dropped. */
    struct reader_column *columns;
    size_t column_capacity;
    unsigned column_count, shown_count;
    uint16_t *shown;
    uint16_t *name_slots, *key_slots; /* hash tables of 1 + a column number */
    struct arena names;
    /* The current row. */
    uint64_t line;
    struct text_cell *cells;
    unsigned cell_count;
    struct json_member *members;
    struct value *values; /* of the shown columns */
    unsigned value_count;
    sdb_reader_value *public_values;
    struct arena texts;
    /* By column: how many from there on are left unread, because they are not needed. */
    uint16_t unread[SDB_IMPORT_COLUMNS_MAX + 1];
};

static inline const sdb_import_options *reader_options(const struct sdb_reader *r)
{
    return &r->input.options;
}

static inline bool reader_is_at_stop(const struct sdb_reader *r)
{
    return r->stop_offset && input_offset(&r->input) >= r->stop_offset;
}

/* Whether only the first bytes of a column's cells matter, so that escapes may stay in them. */
static inline bool reader_ignores_text(const struct sdb_reader *r, unsigned column)
{
    const struct reader_column *c = &r->columns[column];

    return r->unread[column] || (r->phase == PHASE_INFERRING && c->profile.is_text &&
                                 c->format.type == SDB_READER_TEXT && !c->format.is_dropped);
}

/* The line of the current row, with the number of its file in the higher bits. */
enum { POSITION_LINE_BITS = 40 };

static inline uint64_t reader_position(const struct sdb_reader *r)
{
    return (uint64_t)r->pass.file << POSITION_LINE_BITS | r->line;
}

static inline uint64_t position_line(uint64_t position)
{
    return position & ((UINT64_C(1) << POSITION_LINE_BITS) - 1);
}

static inline void tally_add(struct tally *tally, uint64_t line)
{
    if (!tally->count++) tally->first_line = line;
}

/* Fails with SDB_CONSTRAINT for the current row. */
#define READER_BAD_ROW(r, format, ...)                                                             \
    IMPORT_FAIL(reader_options(r), SDB_CONSTRAINT, "line %llu: " format,                           \
                (unsigned long long)(r)->line, __VA_ARGS__)

/* ---- row_reader.c ------------------------------------------------------------------------- */

/* Opens a reader up to its header. `target` must outlive it. sdb__reader_infer follows. */
SDB_MUST_USE sdb_status sdb__reader_begin(const char *path, const sdb_import_options *options,
                                          struct target target, sdb_reader **out);
/* The same for one of several files, with complete options. Only sdb__reader_next_cells follows. */
SDB_MUST_USE sdb_status sdb__reader_begin_part(const char *path, sdb_import_options *options,
                                               struct target target, sdb_reader **out);
/* Fills r->cells and r->line. */
SDB_MUST_USE sdb_status sdb__reader_next_cells(sdb_reader *r);
/* Sets the types from `rows` more rows, or from the rest of the file, and rewinds. */
SDB_MUST_USE sdb_status sdb__reader_infer(sdb_reader *r, uint64_t rows);
/* Adds the rows up to r->stop_offset, or else up to the end, to the profiles. */
SDB_MUST_USE sdb_status sdb__reader_profile(sdb_reader *r);
/* Sets r->needed. Unless that is NULL, the types must be final. */
void sdb__reader_select(sdb_reader *r, const bool *needed);
/* As sdb_reader_next, into r->values and r->line. */
SDB_MUST_USE sdb_status sdb__reader_step(sdb_reader *r);
/* Frees what only reading needs. The types must be final; clones can still be made. */
void sdb__reader_park(sdb_reader *r);
/* Opens the file again with the columns of `r`, which must outlive the clone. */
SDB_MUST_USE sdb_status sdb__reader_clone(const sdb_reader *r,
                                          int (*progress)(void *, uint64_t, uint64_t),
                                          void *context, sdb_reader **out);
/* Fails with SDB_INVALID, because the file no longer matches its columns. */
sdb_status sdb__reader_fail_changed(const sdb_reader *r);

/* ---- reader_chunks.c ---------------------------------------------------------------------- */

/* Whether the rest of the file can be divided into several chunks of this size. */
bool sdb__chunks_are_possible(const sdb_reader *r, uint64_t chunk_bytes);
/* As sdb__reader_infer of all rows, but in parallel where chunks are possible. Sets r->marks. */
SDB_MUST_USE sdb_status sdb__chunks_infer(sdb_reader *r, uint64_t chunk_bytes,
                                          sdb_workers *workers);
/* The number of chunks for a new clone of `r`: 1 if the file has changed since it was marked. */
size_t sdb__chunks_count(const sdb_reader *r, const sdb_reader *clone);
/* Makes a clone return the rows of one of several chunks. */
void sdb__chunks_seek(const sdb_reader *r, sdb_reader *clone, size_t chunk);
/* After the last of those rows: SDB_END, or an error if the chunk no longer ends at its mark. */
sdb_status sdb__chunks_finish(const sdb_reader *r, const sdb_reader *clone, size_t chunk);

/* ---- reader_columns.c --------------------------------------------------------------------- */

/* Adds the columns that a header names. `cells` NULL: there is no header. */
SDB_MUST_USE sdb_status sdb__columns_from_header(sdb_reader *r, const struct text_cell *cells,
                                                 unsigned count);
/* The column of a JSON member. SDB_NOTFOUND, without a message, if it is new and not `may_add`. */
SDB_MUST_USE sdb_status sdb__column_for_key(sdb_reader *r, const struct text_cell *key,
                                            bool may_add, unsigned *out_column);
/* The column with this name in any case. It is added, unless the columns are final. */
SDB_MUST_USE sdb_status sdb__column_for_name(sdb_reader *r, const char *name, unsigned *out_column);
/* The column of the target that has this name; NULL: none. */
const struct target_column *sdb__target_find(struct target target, const char *name, size_t size);
/* Checks the syntax of the `types` option, and with `has_columns` that its columns exist. */
SDB_MUST_USE sdb_status sdb__columns_check_types(const sdb_reader *r, bool has_columns);
/* Removes the apostrophe that `sdb export` puts before a formula. False: there is none. */
bool sdb__cell_unguard(struct text_cell *cell);

/* ---- reader_csv.c and reader_json.c: both fill r->cells and r->line ----------------------- */

SDB_MUST_USE sdb_status sdb__csv_begin(sdb_reader *r);
/* Reads the header of a clone. */
SDB_MUST_USE sdb_status sdb__csv_verify(sdb_reader *r);
SDB_MUST_USE sdb_status sdb__csv_next(sdb_reader *r);
/* After the first pass. SDB_INVALID: the last row may be a total, or left over by a spreadsheet. */
SDB_MUST_USE sdb_status sdb__csv_check_last_row(const sdb_reader *r);

/* Does the sample in the window look like JSON? */
bool sdb__json_is_likely(const struct sdb_input *in);
SDB_MUST_USE sdb_status sdb__json_begin(sdb_reader *r);
SDB_MUST_USE sdb_status sdb__json_next_record(sdb_reader *r);

/* ---- reader_base64.c ---------------------------------------------------------------------- */

/* Decodes a member that holds bytes for the target. *out_is_renamed: its key has lost a suffix. */
SDB_MUST_USE sdb_status sdb__json_decode_bytes(sdb_reader *r, struct json_member *m,
                                               bool *out_is_renamed);

/* ---- reader_geojson.c --------------------------------------------------------------------- */

/* Sets the layout's GeoJSON members from the start of the text. */
SDB_MUST_USE sdb_status sdb__geojson_detect(sdb_reader *r);
/* Replaces the members of a Feature by its properties, its geometry and its other members. */
SDB_MUST_USE sdb_status sdb__geojson_flatten(sdb_reader *r, struct json_record *record);
/* Copies the collection's coordinate system into a geometry, which would otherwise lose it. */
SDB_MUST_USE sdb_status sdb__geojson_add_crs(sdb_reader *r, struct text_cell *geometry);
/* Fails if a "crs" after the features would have changed them. */
SDB_MUST_USE sdb_status sdb__geojson_check_late_crs(sdb_reader *r, const struct text_cell *crs);

/* ---- reader_files.c ----------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__files_next(sdb_reader *r);
void sdb__files_end_walk(sdb_reader *r);
/* The name, for messages, of the file that a reader_position is in. */
const char *sdb__reader_name_at(const sdb_reader *r, uint64_t position);

/* ---- reader_report.c ---------------------------------------------------------------------- */

void sdb__report_layout(const sdb_reader *r);
/* After the first complete pass: of the rows only, or also of the columns. */
void sdb__report_rows(const sdb_reader *r);
void sdb__report_pass(const sdb_reader *r);

#endif
