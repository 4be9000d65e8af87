/* SPDX-License-Identifier: Apache-2.0 */
/* series_line_expiry.h: lines that are older than their table's retention. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_LINE_EXPIRY_H
#define SDB_SQL_MODELS_SERIES_SERIES_LINE_EXPIRY_H

#include "sql-lite-frontend/models/series/series_measurement.h"

/* The line's items must have been placed, because a string may set a tag or be skipped. */
bool sdb__measurement_has_only_strings(const struct measurement *m, const struct line *line);
/* Returns SDB_OK for an InfluxDB client, which is told later how many lines were dropped. */
SDB_MUST_USE sdb_status sdb__measurement_refuse_expired(struct measurement *m, int64_t time);

#endif
