/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_mixed_order.h: the order of members of type ANY, in the standard dialect.
 *
 * Such a member may hold a quoted number, as in {"price": "7"}, which as text would sort after all
 * numbers. Whatever orders the member reads that as a number, as a comparison with a number does
 * (type_text_number.h). Where the ordered value must also be returned as it is, it is refused.
 */
#ifndef SDB_SQL_TYPES_TYPE_MIXED_ORDER_H
#define SDB_SQL_TYPES_TYPE_MIXED_ORDER_H

#include "sql-lite-frontend/types/typing.h"

/* Converts the terms of an ORDER BY. */
void sdb__type_mixed_terms(struct parse *p, struct item *terms);
/* Converts the operands that `x` orders, or compares with each other. */
void sdb__type_mixed_operands(struct parse *p, struct expr *x);
/* Makes *at fail for a quoted number that it has as a member of type ANY, or is itself. */
void sdb__type_refuse_quoted_numbers(struct parse *p, struct expr **at);

#endif
