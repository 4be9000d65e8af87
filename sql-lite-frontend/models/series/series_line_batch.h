/* SPDX-License-Identifier: Apache-2.0 */
/* series_line_batch.h: the columns of a measurement, and the rows that an import has collected. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_LINE_BATCH_H
#define SDB_SQL_MODELS_SERIES_SERIES_LINE_BATCH_H

#include "sql-lite-frontend/models/series/series_measurement.h"

struct batch_column {
    const char *name;
    size_t name_size;
    uint8_t type;   /* enum strict_type; STRICT_TEXT for any tag, which SQL converts */
    bool is_generated, is_tag;
    size_t present; /* values in the batch */
    uint64_t line;  /* the last one that had it */
    void *values;   /* an sdb_slice or a series_cell for each row, followed by `nulls` */
    uint8_t *nulls;
    /* See series_aliases.h. The time column has these for the name of the measurement. */
    uint32_t spelling, day_alias; /* in `line`; on the current day, or 0 */
    uint32_t batch_spelling;      /* of the values in the batch */
    bool is_marked;               /* a line has had the table's own spelling */
};

struct measurement {
    struct line_import *import;
    const char *name;
    struct arena names, texts;
    struct batch_column *columns;
    size_t column_count, column_capacity, time_column;
    size_t declared_count, tag_count; /* the table has the first `declared_count` columns */
    bool may_have_key;                /* a PRIMARY KEY, with which TEXT is not a tag */
    size_t rows, capacity;
    int64_t cutoff, oldest_kept; /* of the raw rows, and of all levels */
    uint64_t lines;
    bool has_rows, sums_duplicates;
    const char *spelling; /* of the measurement, in the table's name */
    bool has_own_names;   /* the line has only own spellings, and marks have them all */
    int64_t newest;       /* no stored row is later; INT64_MAX until a line is checked */
    sdb_keyspace *keyspace;
    int database;
    uint32_t day;         /* the last one that was looked up (series_aliases.h) */
    bool has_aliases;     /* on any day */
    bool has_new_marks;   /* that other transactions cannot see */
    bool is_ambiguous;    /* a name in the batch has had another spelling */
    struct buffer new_names, new_aliases; /* of the batch, for its marks; the aliases of `day` */
    size_t marked_column;                 /* of the last entry that was read */
    /* By item of the last line, its column; -1 if it was skipped. Most lines repeat the order. */
    int *places;
    size_t place_count, place_capacity;
};

#endif
