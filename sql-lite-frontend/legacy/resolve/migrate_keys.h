/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_keys.h: the step of migrate.c that finds old NOCASE and TIMESTAMP keys. */
#ifndef SDB_SQL_LEGACY_RESOLVE_MIGRATE_KEYS_H
#define SDB_SQL_LEGACY_RESOLVE_MIGRATE_KEYS_H

#include "sql-lite-frontend/schema/schema.h"

struct planner;

/*
 * May the table or one of its indexes follow an earlier release's rule for keys? TIMESTAMP keys
 * count only `with_times`.
 */
bool sdb__keys_are_unchecked(const struct schema *schema, const struct table *table,
                             bool with_times);

/*
 * In sql->txns, rewrites the table's old primary keys, marks what else is affected as stale, and
 * records the check. Roll back after a failure. SDB_CONSTRAINT: two primary keys are now equal.
 */
SDB_MUST_USE sdb_status sdb__keys_check(struct sdb_sql *sql, const struct schema *schema,
                                        const struct table *table, bool with_times);
/* The reverse, for the TIMESTAMP parts of one index, or of the primary key if that is NULL. */
SDB_MUST_USE sdb_status sdb__keys_restore_zeros(struct sdb_sql *sql, const struct schema *schema,
                                                const struct table *table,
                                                const struct index *index);

/*
 * For planning on a table that has not had its NOCASE check. The first call may scan it, and the
 * answer stays with the schema. In doubt it is true, which only makes the plan slower.
 */

/* May a part of one of the table's keys be in the old order? */
bool sdb__nocase_has_old_order(const struct schema *schema, const struct table *table,
                               const struct part *part);
/* May a partial or expression index hold results of the old comparison? */
bool sdb__nocase_has_old_results(const struct schema *schema, const struct index *index);
/* Whether a plan may search a part. A first plan may, and so scans nothing (stmt_retry.c). */
bool sdb__nocase_may_search(struct planner *planner, const struct table *table,
                            const struct part *part);

#endif
