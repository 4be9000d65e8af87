/* SPDX-License-Identifier: Apache-2.0 */
/* file_nested_type.h: the SQL types of Parquet and Arrow columns, with lists and structs. */
#ifndef SDB_SQL_FILES_PARQUET_FILE_NESTED_TYPE_H
#define SDB_SQL_FILES_PARQUET_FILE_NESTED_TYPE_H

#include "sql-lite-frontend/files/parquet/arrow_field.h"
#include "sql-lite-frontend/parse/sql_text.h"

/*
 * Leaves *out unchanged for a column that is flat, or that SQL has no type for: one with a map, a
 * variant or an interval in it, or with field names that are empty or equal. A JSON member needs
 * the node's `quotes_json`. With `uses_hints`, members have the types that their hints name.
 */
SDB_MUST_USE sdb_status sdb__parquet_nested_type(struct arena *owner,
                                                 const struct parquet_node *node, bool uses_hints,
                                                 struct strict *out);
/* The type of an Arrow field, flat or nested. SDB_END: SQL has none for it. */
SDB_MUST_USE sdb_status sdb__arrow_sql_type(struct arena *owner, const struct arrow_field *field,
                                            struct strict *out);
/*
 * Adds the name and type of a field to a CREATE TABLE. If `out_nested` is not NULL, a list or
 * struct keeps its type where SQL has one, which is then also stored there. Otherwise it is TEXT.
 * A field of the null type gets `empty_type`.
 */
void sdb__arrow_declare(struct sql_text *text, struct arena *owner, const struct arrow_field *field,
                        const char *empty_type, struct strict *out_nested);

#endif
