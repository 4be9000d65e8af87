/* SPDX-License-Identifier: Apache-2.0 */
/* migrate_write.h: what a write does about the stale results of a table (legacy/api/migrate.h). */
#ifndef SDB_SQL_LEGACY_DML_MIGRATE_WRITE_H
#define SDB_SQL_LEGACY_DML_MIGRATE_WRITE_H

#include "sql-lite-frontend/exec/stmt_state.h"

struct changer;
struct resolver;
struct writer;

/* Called once a change has its writer. Failures go to r->p. */
void sdb__migrate_plan_change(const struct changer *changer, struct resolver *r,
                              struct select *over);
/* Called before a planned INSERT, UPDATE, DELETE or MERGE reads a row. */
SDB_MUST_USE sdb_status sdb__migrate_ahead(struct sdb_stmt *stmt);
/* Called before a statement or a pass changes a table. */
SDB_MUST_USE sdb_status sdb__migrate_for_change(const struct changer *changer);

/* ---- old_results.c ------------------------------------------------------------------------ */

/* Sets w->awaited_version if the table has stale results that must be kept, and all can be. */
void sdb__results_plan_keeping(struct writer *w, struct resolver *r, struct select *over);
/* Whether a member of the cluster still holds that version back. */
bool sdb__results_still_wait(const struct writer *w);
/* Fails if the rules differ for w->row in an index, or in the generated columns if that is NULL. */
SDB_MUST_USE sdb_status sdb__results_check_row(struct writer *w, const struct index *index);

#endif
