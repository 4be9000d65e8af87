/* SPDX-License-Identifier: Apache-2.0 */
/*
 * param_literal.h: makes a parameter beside a typed value mean what its literal means.
 *
 * Most bound values are *usual* for the type beside them, as '2024-01-31' is for a DATE. The rules
 * treat all of those alike, so one plan serves them. Any other value replaces its parameter as a
 * literal, and the rules for literals convert or refuse it. That plan serves only that value.
 *
 * In the standard dialect, some unusual values are common: a time with an offset, and a price in
 * coalesce(?, price). Their literals would get the type beside them, so the parameter is cast to
 * it instead. That plan serves all such values.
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
/* Whether two parameters are bound to one value. The plan then depends on that answer. */
bool sdb__params_are_equal(struct parse *p, const struct expr *x, const struct expr *y);

/* The index of the parameter `x` in p->param_types, also after it has been given its type. */
static inline int param_index(const struct parse *p, const struct expr *x)
{
    return x->column - 1 - (x->column > p->params ? p->params : 0);
}

#endif
