/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_standard.h: the type rules that the standard dialect adds to those of typing.h.
 *
 * A literal such as 0.1 stays a real until it meets only exact numbers. So a REAL column keeps its
 * indexes and kernels, and functions get the numbers that they expect.
 */
#ifndef SDB_SQL_TYPES_TYPE_STANDARD_H
#define SDB_SQL_TYPES_TYPE_STANDARD_H

#include "sql-lite-frontend/types/typing.h"

struct column;

/* Converts the operands of a node, before the rules of typing.h see it. */
void sdb__standard_operands(const struct typing *t, struct expr *x);
/* Completes the node afterwards. `written` is a copy of it from before both steps. */
void sdb__standard_result(const struct typing *t, struct expr *x, const struct expr *written);
/* Makes the decimal literals in a list exact, and gives its parameters their types. */
void sdb__standard_literals(struct parse *p, const struct items *list);
/* Gives each column of a compound or of VALUES one of SQLite's types, where it has several. */
void sdb__standard_columns(const struct typing *t, struct select *last);
/* The conversions for a column of a standard table that need the static type of the value. */
void sdb__standard_assignment(struct parse *p, struct expr **at, const struct column *column);
/* The same for its unresolved DEFAULT or generated value. Returns `x` for any other table. */
struct expr *sdb__standard_cast_for(struct parse *p, struct expr *x, const struct column *column);
/* Whether it is a number with a point, which the standard dialect reads as a DECIMAL. */
bool sdb__expr_is_decimal_literal(const struct expr *x);

#endif
