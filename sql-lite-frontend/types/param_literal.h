/* SPDX-License-Identifier: Apache-2.0 */
/*
 * param_literal.h: makes a parameter beside a typed value mean what its literal means.
 *
 * Most bound values are *usual* for the type beside them, as '2024-01-31' is for a DATE. The rules
 * treat all of those alike, so one plan serves them. Any other value replaces its parameter as a
 * literal, and the rules for literals convert or refuse it. That plan serves only that value.
 *
 * These functions run after the operands are resolved, and before any type rule.
 */
#ifndef SDB_SQL_TYPES_PARAM_LITERAL_H
#define SDB_SQL_TYPES_PARAM_LITERAL_H

#include "sql-lite-frontend/types/type_param.h"

/* For the operands that `x` compares, and those that it chooses among. */
void sdb__param_literal_operands(struct parse *p, struct expr *x);
/* For the expressions that produce one column of a compound or of VALUES. */
void sdb__param_literal_column(struct parse *p, struct expr **const *slots, size_t count);

#endif
