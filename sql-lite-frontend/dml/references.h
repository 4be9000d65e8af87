/* SPDX-License-Identifier: Apache-2.0 */
/*
 * references.h: FOREIGN KEY.
 *
 * Idea: what a changed row may break is noted as a question ("does a child have this key, and no
 *   parent?"), which is asked when the statement ends, or the transaction if it is deferred. So it
 *   does not matter in which order rows go and come, nor what was undone in between.
 * Questions and actions (CASCADE …) are statements of SQL, run within the one that caused them.
 */
#ifndef SDB_SQL_REFERENCES_H
#define SDB_SQL_REFERENCES_H

#include "sql-lite-frontend/dml/writer.h"

struct references;
struct sdb_sql;

/*
 * Those that changes of a table may break. `targets`: the columns that an UPDATE sets; NULL: it is
 * another change. *out: NULL: there are none.
 */
SDB_MUST_USE sdb_status sdb__references_plan(struct planner *planner, const struct table *table,
                                             const int *targets, unsigned target_count,
                                             struct references **out);
/* A row has changed, come (old NULL) or gone (row NULL): values of all columns. */
SDB_MUST_USE sdb_status sdb__references_note(struct references *references,
                                             const struct value *old, const struct value *row);
/* Frees the statements that were prepared for them. */
void sdb__references_done(struct references *references);

/* How many a table has. */
unsigned sdb__references_count(const struct table *table);
/*
 * SELECT of the rows, of a table or ("") of all, that refer to nothing: table, rowid, parent, and
 * the number that PRAGMA foreign_key_list gives the key. `database` may be DATABASE_ANY.
 * NULL: p->status.
 */
struct select *sdb__references_check(struct parse *p, const struct schema *schema, int database,
                                     const char *name);
/*
 * Deletes the rows of a table that is to be dropped, if others refer to it. Its own triggers are
 * not fired by that; those of the tables that actions change are.
 */
SDB_MUST_USE sdb_status sdb__references_empty(struct sdb_sql *sql, const struct table *table);

/* Asks what was noted; `all`: what is deferred, too. SDB_CONSTRAINT. */
SDB_MUST_USE sdb_status sdb__references_settle(struct sdb_sql *sql, bool all);
/* The same test, but the pending checks are kept. */
SDB_MUST_USE sdb_status sdb__references_test(struct sdb_sql *sql, bool all);
/* Forgets what was noted; `all`: what is deferred, too. */
void sdb__references_forget(struct sdb_sql *sql, bool all);

#endif
