/* SPDX-License-Identifier: Apache-2.0 */
/* change.h: INSERT, UPDATE and DELETE. */
#ifndef SDB_SQL_CHANGE_H
#define SDB_SQL_CHANGE_H

#include "sql-lite-frontend/exec/spool.h"
#include "sql-lite-frontend/dml/writer.h"

struct changer;

/*
 * Resolves and plans a statement of one of these kinds. NULL: it failed. `outer`, `cells`: of a
 * trigger, whose row it may use; otherwise NULL.
 */
struct changer *sdb__change_plan(struct planner *planner, struct resolver *r,
                                 const struct statement *statement, struct select *outer,
                                 struct cells *cells);
/* Does it, in run->txn; rows of RETURNING go into `returned`. */
SDB_MUST_USE sdb_status sdb__change_run(struct changer *changer, struct rowlist *returned);
/* Ends what it was doing; frees what it has beside the plan's memory. */
void sdb__change_close(struct changer *changer);
void sdb__change_done(struct changer *changer);
/* The columns of RETURNING; NULL: none. */
const struct select *sdb__change_returning(const struct changer *changer);
/* May it write more than one row? */
bool sdb__change_is_wide(const struct changer *changer);

#endif
