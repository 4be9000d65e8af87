/* SPDX-License-Identifier: Apache-2.0 */
/* file_nested_type.h: the SQL types of the lists and structs of Parquet and Arrow. */
#ifndef SDB_SQL_FILES_PARQUET_FILE_NESTED_TYPE_H
#define SDB_SQL_FILES_PARQUET_FILE_NESTED_TYPE_H

#include "sql-lite-frontend/files/parquet/arrow_field.h"

/*
 * Both leave *out unchanged for a column that is flat, or that SQL has no type for: one with a map,
 * a variant, JSON or an interval in it, or with field names that are empty or equal.
 */
SDB_MUST_USE sdb_status sdb__parquet_nested_type(struct arena *owner,
                                                 const struct parquet_node *node,
                                                 struct strict *out);
SDB_MUST_USE sdb_status sdb__arrow_nested_type(struct arena *owner,
                                               const struct arrow_field *field, struct strict *out);

#endif
