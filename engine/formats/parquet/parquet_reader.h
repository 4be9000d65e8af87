/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_reader.h: reads one column of a row group as typed vectors.
 *
 * Numbers and dates come as arrays, dictionary pages of other types as codes, and nested columns as
 * JSON text or vectors. A reader is for one thread at a time. Its errors name the column and cause.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_READER_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_READER_H

#include "engine/formats/parquet/parquet_file.h"

struct parquet_reader;

/* Returns NULL if there is no memory. */
struct parquet_reader *sdb__parquet_reader_new(struct parquet_env *env);
void sdb__parquet_reader_free(struct parquet_reader *r);

/* Moves to the first row of a column in a row group. The source must stay open while it is read. */
SDB_MUST_USE sdb_status sdb__parquet_reader_start(struct parquet_reader *r,
                                                  struct parquet_source *source,
                                                  const struct parquet_file *file, size_t group,
                                                  const struct parquet_node *column);

/*
 * Reads `count` rows, at most VECTOR_ROWS, from row `first` of the row group. Rows must be read in
 * increasing order, but may be skipped. Only the positions in `s` need be valid. *out points into
 * `buffer` and the reader, until the next call. After a failure, the reader must be started again.
 */
SDB_MUST_USE sdb_status sdb__parquet_reader_read(struct parquet_reader *r, uint64_t first,
                                                 unsigned count, struct selection s,
                                                 struct vector_buffer *buffer, struct vector *out);

#endif
