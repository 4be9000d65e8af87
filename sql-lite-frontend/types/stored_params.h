/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_params.h: parameters that a write in the standard dialect stores as they were bound.
 *
 * A parameter usually stands for a literal (type_param.h), and takes a common type with the other
 * branches of a CASE or coalesce(). On its way to a column, that could drop digits of bound text,
 * or the zone of a bound time. Such a parameter stays plain, so that only the column converts it.
 * Both functions run before their expressions are resolved.
 */
#ifndef SDB_SQL_TYPES_STORED_PARAMS_H
#define SDB_SQL_TYPES_STORED_PARAMS_H

#include "sql-lite-frontend/types/type_param.h"

/* For a value that is stored in a column of `type`. */
void sdb__type_stored_params(struct parse *p, struct expr *x, enum strict_type type);
/* For the results of any subquery. In a write, they may reach a text column. */
void sdb__type_passed_params(struct parse *p, const struct items *results);

#endif
