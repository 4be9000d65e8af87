/* SPDX-License-Identifier: Apache-2.0 */
/*
 * unknown_collation.h: COLLATE with a name that the connection does not have.
 *
 * As in SQLite, it is an error only if something compares by it. The resolver marks such a COLLATE
 * and checks each consumer of a collation after resolving its operands. Failures go to r->p.
 */
#ifndef SDB_SQL_UNKNOWN_COLLATION_H
#define SDB_SQL_UNKNOWN_COLLATION_H

#include "sql-lite-frontend/resolve/resolve.h"

/* Like sdb__collate_resolve, but marks an unknown collation instead of failing. */
void sdb__collation_resolve_or_mark(struct resolver *r, struct expr *x);

/* Fails if the resolved operation `x` compares its operands by an unknown collation. */
void sdb__collation_check_operation(struct resolver *r, const struct expr *x);

/* The same for ORDER BY, GROUP BY, DISTINCT and the set operators of a resolved SELECT. */
void sdb__collation_check_clauses(struct resolver *r, const struct select *select);

/* The same for the result of a SELECT that is read as a table, whose columns need a collation. */
void sdb__collation_check_result(struct resolver *r, const struct select *select);

#endif
