/* SPDX-License-Identifier: Apache-2.0 */
/* generated_value.h: the expression that computes a generated column. */
#ifndef SDB_SQL_RESOLVE_GENERATED_VALUE_H
#define SDB_SQL_RESOLVE_GENERATED_VALUE_H

#include "sql-lite-frontend/resolve/resolve.h"

/*
 * Resolves a copy of an expression of a table's definition over that table, the only source of
 * `over`. NULL: r->p has failed.
 */
struct expr *sdb__resolve_definition(struct resolver *r, struct select *over, const struct expr *x);
/* The resolved value of a generated column, before column_convert. NULL: r->p has failed. */
struct expr *sdb__resolve_generated(struct resolver *r, struct select *over,
                                    const struct column *column);

#endif
