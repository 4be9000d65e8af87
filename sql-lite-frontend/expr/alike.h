/* SPDX-License-Identifier: Apache-2.0 */
/*
 * alike.h: whether two resolved expressions of one SELECT are written alike.
 *
 * sdb__expr_same asks whether two expressions have one value. This asks less: two calls of random()
 * are alike, and so are two subqueries that differ only in the names of their tables' aliases.
 * GROUP BY finds the uses of its terms in this way.
 */
#ifndef SDB_SQL_EXPR_ALIKE_H
#define SDB_SQL_EXPR_ALIKE_H

#include "sql-lite-frontend/parse/parse.h"

/* Decides whether two parameters are alike. */
typedef bool (*params_alike_fn)(struct parse *p, const struct expr *x, const struct expr *y);

bool sdb__expr_alike(struct parse *p, const struct expr *x, const struct expr *y,
                     params_alike_fn params_alike);

#endif
