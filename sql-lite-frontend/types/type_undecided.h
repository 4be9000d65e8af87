/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_undecided.h: comparisons of an undecided column (schema/column_note.h) with text.
 *
 * An import stores the cell 10115 there as a number, although it may be a code. So the text '10115'
 * finds it, as it will once a later file has made the column TEXT.
 */
#ifndef SDB_SQL_TYPES_TYPE_UNDECIDED_H
#define SDB_SQL_TYPES_TYPE_UNDECIDED_H

#include "sql-lite-frontend/types/typing.h"

/* Applies to any node with resolved operands, before the other rules. */
void sdb__type_undecided(struct parse *p, struct expr *x);
/* The same for an undecided DECIMAL. It only replaces an error, so stored results may use it. */
void sdb__type_undecided_decimal(struct parse *p, struct expr *x);

#endif
