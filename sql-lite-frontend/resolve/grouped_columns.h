/* SPDX-License-Identifier: Apache-2.0 */
/* grouped_columns.h: the standard dialect's rule for columns outside GROUP BY and aggregates. */
#ifndef SDB_SQL_RESOLVE_GROUPED_COLUMNS_H
#define SDB_SQL_RESOLVE_GROUPED_COLUMNS_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Whether a resolved expression is a term of GROUP BY. */
bool sdb__expr_is_group_term(const struct select *core, const struct expr *x);
/* Fails `p` if the results, HAVING or ORDER BY need a column that varies within a group. */
void sdb__check_grouped_columns(struct parse *p, const struct select *core);

#endif
