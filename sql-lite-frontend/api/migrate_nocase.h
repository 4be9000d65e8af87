/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_nocase.h: the step of migrate.c that finds what the old NOCASE rule has stored. */
#ifndef SDB_SQL_API_MIGRATE_NOCASE_H
#define SDB_SQL_API_MIGRATE_NOCASE_H

#include "sql-lite-frontend/schema/schema.h"

/* Did an earlier release define the table or one of its indexes with NOCASE? */
bool sdb__nocase_is_unchecked(const struct schema *schema, const struct table *table);

/*
 * In sql->txns, rewrites the table's old primary keys, marks what else is affected as stale, and
 * records the check. Roll back after a failure. SDB_CONSTRAINT: two primary keys are now equal.
 */
SDB_MUST_USE sdb_status sdb__nocase_check(struct sdb_sql *sql, const struct schema *schema,
                                          const struct table *table);

/*
 * For planning on a table that has not been checked. The first call may scan it, and the answer
 * stays with the schema. In doubt it is true, which only makes the plan slower.
 */

/* May a part of one of the table's keys be in the old order? */
bool sdb__nocase_has_old_order(const struct schema *schema, const struct table *table,
                               const struct part *part);
/* May a partial or expression index hold results of the old comparison? */
bool sdb__nocase_has_old_results(const struct schema *schema, const struct index *index);

#endif
