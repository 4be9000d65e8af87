/* SPDX-License-Identifier: Apache-2.0 */
/* late_subqueries.h: what the subqueries see that run between the writes of a statement. */
#ifndef SDB_SQL_DML_LATE_SUBQUERIES_H
#define SDB_SQL_DML_LATE_SUBQUERIES_H

#include "sql-lite-frontend/dml/changer.h"

/* Whether an upsert clause or RETURNING has a subquery. */
bool sdb__change_has_late_subquery(const struct change *change);
/* For the sources from `s` on. */
void sdb__change_materialize_ctes(const struct source *s);
/* A callback of sdb__expr_walk, for an expression of RETURNING. */
bool sdb__change_pin_returned(void *changer, struct expr *x);

#endif
