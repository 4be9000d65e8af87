/* SPDX-License-Identifier: Apache-2.0 */
/* series_measurement.h: the table that lines of one measurement go to, and a batch of its rows. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_MEASUREMENT_H
#define SDB_SQL_MODELS_SERIES_SERIES_MEASUREMENT_H

#include <sdb/series.h>

#include "index/series/line_protocol.h"

struct measurement;

/* What the measurements of one call share. */
struct line_import {
    sdb_sql *sql;
    const sdb_allocator *allocator;
    sdb_series_options options;
    sdb_series_result result;
    size_t buffered_bytes; /* of all batches, since they were last freed */
    bool has_exact_names;  /* as in struct line_router */
    bool is_influx;        /* likewise */
    bool is_line_bad;      /* the last error was the line's own, and nothing of it was added */
};

/* Finds the table of that name, or creates it with the columns of `line`. */
SDB_MUST_USE sdb_status sdb__measurement_open(struct line_import *import, sdb_slice name,
                                              const struct line *line, struct measurement **out);
void sdb__measurement_free(struct measurement *m);

/* Adds a row to the batch, and any missing columns to the table. */
SDB_MUST_USE sdb_status sdb__measurement_add(struct measurement *m, const struct line *line,
                                             int64_t time);
/* Inserts the batch, and frees its memory. */
SDB_MUST_USE sdb_status sdb__measurement_flush(struct measurement *m);

#endif
