/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bound_numbers.h: bound numbers in a choice or a compound of the standard dialect.
 *
 * A literal there is rounded to the common type, as in DuckDB. A parameter keeps its digits.
 */
#ifndef SDB_SQL_TYPES_BOUND_NUMBERS_H
#define SDB_SQL_TYPES_BOUND_NUMBERS_H

#include "sql-lite-frontend/types/typing.h"

/* Where values of several types stand side by side. */
enum meeting {
    IN_COMPOUND,
    IN_ORDERING,
    IN_CHOICE,
    IN_PREFERENCE, /* a choice that returns its first operand, or another only if that is NULL */
    IN_NULLIF      /* it returns only the first */
};

bool sdb__expr_has_param(struct expr *x);
/*
 * Returns the type to which the slots are converted instead of `type`, which is INTEGER or REAL.
 * STRICT_NONE: each value keeps the class of its own number, and the slots are ready for that.
 */
struct strict sdb__bound_numbers_meet(struct parse *p, struct expr **const *slots, size_t count,
                                      struct strict type, enum meeting meeting);

#endif
