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

/* The comparisons that need higher layers. The sources need not have tables. */
struct alike_rules {
    bool (*params)(struct parse *p, const struct expr *x, const struct expr *y);
    bool (*tables)(const struct source *x, const struct source *y);
};

bool sdb__expr_alike(struct parse *p, const struct expr *x, const struct expr *y,
                     const struct alike_rules *rules);

#endif
