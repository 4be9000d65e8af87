/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_column.h: columns of the type VECTOR(n) and the like.
 *
 * In a STRICT table, such a column converts its values, and to queries it is a BLOB. In any other
 * it only checks them, because programs for earlier releases expect to read back what they wrote.
 * A table that such a release created is not checked either.
 */
#ifndef SDB_SQL_SCHEMA_VECTOR_COLUMN_H
#define SDB_SQL_SCHEMA_VECTOR_COLUMN_H

#include "engine/text/embedding.h"
#include "sql-lite-frontend/schema/schema.h"

/* A checked column of a table that is not STRICT has no type, and its format in `places`. */
static inline bool strict_is_checked_vector(struct strict type)
{
    return type.type == STRICT_NONE && type.places;
}

static inline bool column_checks_vectors(const struct column *column)
{
    return strict_is_checked_vector(column->strict);
}

/*
 * Whether a checked column is declared like FLOAT64(10), which also names a number type with its
 * precision. It checks only blobs and arrays, and is not a vector to operators.
 */
bool sdb__vector_column_takes_numbers(const struct column *column);

/*
 * Compares the vector types of a table with those of its new definition, which has as many columns.
 * Refuses a change that stored blobs or an index would not follow.
 */
SDB_MUST_USE sdb_status sdb__vector_columns_compare(const struct table *old,
                                                    const struct table *new, bool *out_differ);

/* SDB_END, with a message: the column is declared as a vector, and the value does not fit it. */
SDB_MUST_USE sdb_status sdb__vector_column_check(const struct column *column, struct arena *arena,
                                                 struct value value);

/* Whether it is a vector column of a STRICT table. */
static inline bool column_is_vector(const struct column *column, struct embedding *out_type)
{
    return column->strict.type == STRICT_BLOB && strchr(column->type, '(') &&
           sdb__embedding_find_type(column->type, out_type);
}

#endif
