/* SPDX-License-Identifier: Apache-2.0 */
/*
 * geometry_export.h: writes a result column as Parquet's GEOMETRY or GEOGRAPHY.
 *
 * Those types hold valid WKB in one coordinate system, but a column of sdb may hold any bytes. Such
 * a column is refused, as is one that could not be read back with the same bytes.
 */
#ifndef SDB_SQL_FILES_PARQUET_GEOMETRY_EXPORT_H
#define SDB_SQL_FILES_PARQUET_GEOMETRY_EXPORT_H

#include <sdb/sql.h>

#include "engine/formats/parquet/parquet_writer.h"
#include "sql-lite-frontend/method/geometry_codec.h"
#include "sql-lite-frontend/parse/ast.h"

/* What the row groups so far have shown. Zero is a column that is written as it is. */
struct geometry_column {
    const struct geometry_codec *codec;
    uint32_t default_srid; /* that the column's type gives to a value without one */
    uint32_t srid;         /* that all values have, or 0 */
    bool has_values;
};

/* Whether a result column is a geometry for SDB_PARQUET_GEOMETRY, unless it holds text. */
bool sdb__geometry_is_exported(const struct fact *column);
void sdb__geometry_export_begin(const struct fact *column, struct parquet_field *field,
                                struct geometry_column *out);
/* Replaces the values of row group `group` by ISO WKB in `scratch`. SDB_INVALID, SDB_LIMIT. */
SDB_MUST_USE sdb_status sdb__geometry_export_add(struct geometry_column *c,
                                                 struct parquet_field *field, uint64_t group,
                                                 struct arena *scratch, struct value *values,
                                                 size_t count);
/* Completes the field for the footer, with text in `arena`. */
SDB_MUST_USE sdb_status sdb__geometry_export_finish(const struct geometry_column *c,
                                                    struct parquet_field *field,
                                                    struct arena *arena);

#endif
