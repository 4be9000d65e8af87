/* SPDX-License-Identifier: Apache-2.0 */
/* series_lines.h: line protocol whose tables the caller chooses. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_LINES_H
#define SDB_SQL_MODELS_SERIES_SERIES_LINES_H

#include <stdbool.h>
#include <sdb/series.h>

struct line_router {
    /* Replaces the name of a measurement by that of its table, once for each measurement. */
    sdb_status (*choose_table)(void *context, sdb_slice *name);
    void *context;
    bool has_exact_names; /* refuse a name in another case, and a field that is named like a tag */
    /* As InfluxDB does, overwrite values, and count expired points in `skipped_lines`. */
    bool is_influx;
};

/* As sdb_series_write_lines(). `router` may be NULL. */
SDB_MUST_USE sdb_status sdb__series_route_lines(sdb_sql *sql, const char *text, size_t size,
                                                const sdb_series_options *options,
                                                const struct line_router *router,
                                                sdb_series_result *out_result);

#endif
