/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_vector.h: the type rules for vector columns.
 *
 * One of a STRICT table has the type STRICT_BLOB, with its enum embedding_format in `places`.
 */
#ifndef SDB_SQL_TYPES_TYPE_VECTOR_H
#define SDB_SQL_TYPES_TYPE_VECTOR_H

#include "sql-lite-frontend/types/typing.h"

static inline bool strict_is_vector(struct strict type)
{
    return type.type == STRICT_BLOB && type.places;
}

/*
 * Converts what a STRICT vector column is tested for equality with. Refuses pgvector's operators,
 * casts and aggregates, since they would read a vector as a number or a geometry.
 */
void sdb__type_vector_operands(const struct typing *t, struct expr *x);

#endif
