/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_nested.h: assembles the rows of a nested column as JSON. Errors name the column. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_NESTED_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_NESTED_H

#include "engine/formats/parquet/parquet_file.h"

struct nested_reader;

/* *out must be closed, also after a failure. */
SDB_MUST_USE sdb_status sdb__parquet_nested_open(struct parquet_env *env,
                                                 struct parquet_source *source,
                                                 const struct parquet_file *file, size_t group,
                                                 const struct parquet_node *column,
                                                 struct nested_reader **out);
void sdb__parquet_nested_close(struct nested_reader *r);

SDB_MUST_USE sdb_status sdb__parquet_nested_skip(struct nested_reader *r, uint64_t rows);
/* The next row: NULL, or JSON text in `texts`. */
SDB_MUST_USE sdb_status sdb__parquet_nested_read(struct nested_reader *r, struct arena *texts,
                                                 struct value *out);

#endif
