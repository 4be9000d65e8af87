/* SPDX-License-Identifier: Apache-2.0 */
/* series_append.h: sdb_series_append() for protocols, whose clients may send a point again. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_APPEND_H
#define SDB_SQL_MODELS_SERIES_SERIES_APPEND_H

#include <sdb/series.h>

/* Which rows with the tags and time of another a table without the option `duplicates` accepts. */
enum series_repeats {
    REPEATS_REFUSED,   /* none */
    REPEATS_IDENTICAL, /* one with the same values, as in Prometheus */
    REPEATS_FILL,      /* one that replaces no value; it sets metrics that were NULL */
    REPEATS_OVERWRITE  /* all, as in InfluxDB */
};

SDB_MUST_USE sdb_status sdb__series_append(sdb_sql *sql, const char *table,
                                           const sdb_series_column *columns, unsigned column_count,
                                           size_t row_count, enum series_repeats repeats);

#endif
