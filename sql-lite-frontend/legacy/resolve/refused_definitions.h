/* SPDX-License-Identifier: Apache-2.0 */
/*
 * refused_definitions.h: expressions of tables and indexes that a query would refuse.
 *
 * A new one is refused too. Earlier releases stored some, such as `CHECK (stop - start < 3600)`,
 * and gave them SQLite's meaning. Their tables can be read, and computing such an expression fails
 * with an error that says how to repair it. Only the rows of a dump that is loading still get
 * SQLite's meaning, so that the dump restores what its source had.
 */
#ifndef SDB_SQL_LEGACY_RESOLVE_REFUSED_DEFINITIONS_H
#define SDB_SQL_LEGACY_RESOLVE_REFUSED_DEFINITIONS_H

#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/resolve/resolve.h"

/*
 * What computes the unresolved `x` of the table of `over`, which is refused with `reason`. NULL:
 * r->p has failed.
 */
struct expr *sdb__refused_definition(struct resolver *r, struct select *over, const struct expr *x,
                                     const char *reason);
/* The reason, if `x` is a result of that; otherwise NULL. */
const char *sdb__refused_reason(const struct expr *x);
/*
 * For a statement that defines the columns, constraints or index in `d`, once the schema has their
 * table. SDB_INVALID: one of its expressions is refused. A dump gets a warning instead.
 */
SDB_MUST_USE sdb_status sdb__refused_check_new(struct sdb_stmt *stmt, const struct definition *d,
                                               const char *table_name);
/* Whether a stored table or one of its indexes has such an expression. Failures go to `p`. */
bool sdb__refused_find(struct parse *p, const struct schema *schema, const struct table *table);

#endif
