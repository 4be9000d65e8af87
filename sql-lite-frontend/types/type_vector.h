/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_vector.h: the type rules for vector columns.
 *
 * One of a STRICT table has the type STRICT_BLOB, with its enum embedding_format in `places`.
 */
#ifndef SDB_SQL_TYPES_TYPE_VECTOR_H
#define SDB_SQL_TYPES_TYPE_VECTOR_H

#include "engine/text/embedding.h"
#include "sql-lite-frontend/types/typing.h"

static inline bool strict_is_vector(struct strict type)
{
    return type.type == STRICT_BLOB && type.places;
}

/* The `places` of an unchecked BIT(n) column, which is a vector only to the vector functions. */
enum { PLACES_OF_BIT_FIELD = 255 };

/* Whether it is a column of bits outside a STRICT table. */
static inline bool strict_is_plain_bits(struct strict type)
{
    return !type.type && (type.places == EMBEDDING_BIT || type.places == PLACES_OF_BIT_FIELD);
}

/*
 * Converts what a STRICT vector column is tested for equality with. Refuses pgvector's operators,
 * casts and aggregates, since they would read a vector as a number or a geometry.
 */
void sdb__type_vector_operands(const struct typing *t, struct expr *x);
/* Converts a list that is tested for equality with a vector, before the other rules see it. */
void sdb__type_lists_beside_vectors(struct parse *p, struct expr *x);
/* Makes `vector::TEXT` return a JSON array, and not the bytes of the blob. `x` is a cast. */
void sdb__type_vector_as_text(struct parse *p, struct expr *x);

#endif
