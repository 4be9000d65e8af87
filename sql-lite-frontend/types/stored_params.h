/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stored_params.h: a time that is bound with its zone, on its way to a text or untyped column.
 *
 * A parameter of type TIMESTAMPTZ usually becomes a time in UTC. Such a column stores the text that
 * was bound instead, so the parameter stays plain there, also as a branch of a CASE or coalesce().
 * These functions run before their expressions are resolved.
 */
#ifndef SDB_SQL_TYPES_STORED_PARAMS_H
#define SDB_SQL_TYPES_STORED_PARAMS_H

#include "sql-lite-frontend/types/type_param.h"

/* For a value that is stored in a column of `type`. */
void sdb__type_stored_params(struct parse *p, struct expr *x, enum strict_type type);
/* For the results of any subquery. In a write, they may reach a text column. */
void sdb__type_passed_params(struct parse *p, const struct items *results);

#endif
