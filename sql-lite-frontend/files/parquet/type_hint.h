/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_hint.h: the SQL types that Parquet and Arrow store as strings, bytes or lists of floats.
 *
 * An export names such a type in the metadata (docs/files/parquet.md). Other programs copy metadata
 * even if they change a column, so a hint counts only if it fits the stored type.
 */
#ifndef SDB_SQL_FILES_PARQUET_TYPE_HINT_H
#define SDB_SQL_FILES_PARQUET_TYPE_HINT_H

#include "engine/formats/parquet/parquet_file.h"
#include "engine/text/embedding.h"
#include "sql-lite-frontend/parse/sql_type.h"

/* The hint is empty if the type needs none. `declared` may be NULL, and `vector_format` 0. */
void sdb__type_hint_write(struct strict type, const char *declared, unsigned vector_format,
                          char out[TYPE_HINT_SIZE]);
/*
 * Whether a hint, which may be NULL or any text, is a type name that fits the stored type. Only
 * then is it safe in SQL, and *out is set. That is BLOB or TEXT for a vector or a geometry.
 * Releases up to 0.6.0 stored a vector as bytes.
 */
bool sdb__type_hint_read(const char *hint, const struct parquet_type *stored, struct strict *out);
/* The same for the hint of a list whose elements have the stored type: it must name a vector. */
bool sdb__type_hint_read_vector(const char *hint, const struct parquet_type *element,
                                struct embedding *out);

#endif
