/* SPDX-License-Identifier: Apache-2.0 */
/* arrow_levels.h: computes Parquet's repetition and definition levels from nested Arrow arrays. */
#ifndef SDB_SQL_FILES_PARQUET_ARROW_LEVELS_H
#define SDB_SQL_FILES_PARQUET_ARROW_LEVELS_H

#include <sdb/arrow.h>

#include "sql-lite-frontend/schema/nested_type.h"

/* The arrays from a column down to one leaf, as arrow_column.h builds them. */
struct arrow_path {
    const struct ArrowArray *arrays[NESTED_DEPTH_MAX + 1];
    unsigned count;
};

/* Replaces the contents of `out` with the leaf's `struct parquet_level` entries. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__arrow_levels(const sdb_allocator *allocator,
                                          const struct arrow_path *path, struct buffer *out);

#endif
