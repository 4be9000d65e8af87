/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_geometry.h: what a footer says about geometry columns.
 *
 * Their values are ISO WKB, and the coordinate reference system (CRS) belongs to the column. It is
 * stated by the logical type GEOMETRY or GEOGRAPHY, by GeoParquet's metadata entry, or by both.
 * This layer does not look into values: it passes them to the environment's `convert_geometry`.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_GEOMETRY_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_GEOMETRY_H

#include "engine/formats/parquet/parquet_writer.h"
#include "engine/text/text_writer.h"

#define GEOPARQUET_KEY "geo"
/* sdb's own entry: a JSON array with [leaf, original SRID, row groups] for each converted leaf. */
#define CONVERTED_KEY "sdb:converted_geometry"

/*
 * Completes `geometry` in each leaf, after the schema has been read. Malformed metadata is recorded
 * in the leaves that it may concern, so that the other columns stay readable. Without
 * `reads_geometry`, a column is converted only if sdb converted it when it wrote the file, or if
 * its CRS or edges are not the default.
 */
SDB_MUST_USE sdb_status sdb__parquet_geometry_read(const struct parquet_env *env,
                                                   const struct thrift_field *metadata,
                                                   bool is_own_file, struct parquet_file *file);

/* Turns a value of a converted row group into a geometry, or reports the leaf's problem. */
SDB_MUST_USE sdb_status sdb__parquet_geometry_convert(const struct parquet_env *env,
                                                      const struct parquet_node *leaf,
                                                      struct arena *texts, struct value *v);

/* These write the value of a metadata entry, or nothing if the file needs none. */
void sdb__parquet_write_geo(struct text_writer *out, const struct parquet_writer *w);
void sdb__parquet_write_converted(struct text_writer *out, const struct parquet_writer *w);

#endif
