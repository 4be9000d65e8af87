/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_shape.h: the type rules for JSON that has a shape (schema/column_note.h).
 *
 * Such a value is the document as it was written, and the rules for JSON apply to it. Only an
 * operation that needs a list or struct reads it as its shape, in which a missing field is NULL.
 */
#ifndef SDB_SQL_TYPES_TYPE_SHAPE_H
#define SDB_SQL_TYPES_TYPE_SHAPE_H

#include "sql-lite-frontend/types/type_nested.h"

/* Casts *at to its shape, if it has one. */
void sdb__shape_cast(struct parse *p, struct expr **at, bool is_try);
/* Prepares the operands of any node. Returns true if it has typed the node as well. */
bool sdb__shape_operands(struct parse *p, struct expr *x);
/*
 * For expressions that get one type. Beside a list or struct, it casts them to their shapes. If all
 * are documents or NULL, and one shape describes them, it sets *out and returns true.
 */
bool sdb__shape_unify(struct parse *p, struct expr **const *slots, size_t count,
                      struct strict *out);

#endif
