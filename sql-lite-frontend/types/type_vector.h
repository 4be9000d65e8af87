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
/*
 * Makes a vector the JSON array of its elements, which converts to a list. Others are unchanged.
 * With `core`, which may be NULL, that includes what a subquery has computed.
 */
void sdb__type_vector_as_list(struct parse *p, struct expr **at, const struct select *core);
/* Applies that to the operand of a cast such as `x::REAL[]`. */
void sdb__type_vector_cast_to_list(struct parse *p, struct expr *x, const struct select *core);

/* The enum embedding_format of the vectors that an expression of `core` returns, or 0. */
unsigned sdb__vector_format_returned(const struct expr *x, const struct select *core);
/* Reads a value of a column with that format. Outside STRICT tables it may be text. */
SDB_MUST_USE sdb_status sdb__vector_column_read(unsigned format, struct value value,
                                                struct arena *arena, struct embedding *out);

/* A format that holds the elements of both. Either may be 0. */
static inline unsigned vector_format_of_both(unsigned a, unsigned b)
{
    if (!a || !b || a == b) return a ? a : b;
    return a == EMBEDDING_FLOAT64 || b == EMBEDDING_FLOAT64 ? EMBEDDING_FLOAT64 : EMBEDDING_FLOAT32;
}

#endif
