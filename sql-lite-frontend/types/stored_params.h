/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_params.h: parameters that the standard dialect stores or returns as they were bound.
 *
 * A parameter usually stands for a literal (type_param.h), and takes a common type with the other
 * branches of a CASE or coalesce(). On its way to a column, that could drop digits of bound text,
 * or the zone of a bound time. Such a parameter stays plain, so that only the column converts it.
 * These functions run before their expressions are resolved.
 */
#ifndef SDB_SQL_TYPES_STORED_PARAMS_H
#define SDB_SQL_TYPES_STORED_PARAMS_H

#include "sql-lite-frontend/types/type_param.h"

/* For a value that is stored in a column of `type`. */
void sdb__type_stored_params(struct parse *p, struct expr *x, enum strict_type type);
/* For the results of any subquery. In a write, they may reach a text column. */
void sdb__type_passed_params(struct parse *p, const struct items *results);
/*
 * For the results of a query. Bound text with too many digits for a real, or with a zone, stays
 * text, which sorts in another order. So it does that only where nothing reads the result.
 */
void sdb__type_returned_params(struct parse *p, const struct select *core);
/* Whether result number `place`, from 0, is a CASE or call that its select may sort or compare. */
bool sdb__choice_may_be_read(const struct select *core, const struct item *result, unsigned place);

#endif
