/* SPDX-License-Identifier: Apache-2.0 */
/*
 * real_digits.h: PRAGMA fp_digits, the significant digits with which a real becomes text.
 *
 * Indexes, generated columns, constraints and materialized views must not depend on a connection,
 * so sdb__value_to_text always writes 15 digits. Under another setting, the resolver puts an
 * explicit conversion around the operands that become text. Such an expression then differs from
 * that of an index, which the planner therefore does not use for it.
 */
#ifndef SDB_SQL_RESOLVE_REAL_DIGITS_H
#define SDB_SQL_RESOLVE_REAL_DIGITS_H

#include "sql-lite-frontend/resolve/resolve.h"

enum { REAL_DIGITS_MIN = 4, REAL_DIGITS_DEFAULT = 15, REAL_DIGITS_MAX = 23 };

/* The function of that conversion. A call of it needs no resolving. */
extern const struct function sdb__function_real_text;

/* If *value is a real, makes it text in the arena. Any other value stays. */
SDB_MUST_USE sdb_status sdb__real_to_text(struct arena *arena, int digits, struct value *value);

/* Converts the resolved operands of `x` that it takes as text. The setting is not the default. */
void sdb__resolve_real_digits(struct resolver *r, struct expr *x);

#endif
