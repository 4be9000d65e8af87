/* SPDX-License-Identifier: Apache-2.0 */
/*
 * trigger.h: what is done for each row that a statement changes.
 *
 * The steps of a trigger are planned with the statement that fires it, and see the row as one
 * outside (code.h): `new` and `old` are sources like others. A trigger that is being planned does
 * not fire itself.
 */
#ifndef SDB_SQL_TRIGGER_H
#define SDB_SQL_TRIGGER_H

#include "sql-lite-frontend/dml/writer.h"

struct triggers;

/* Whether a statement of this kind fires it. `targets` are the columns that an UPDATE sets. */
bool sdb__trigger_is_fired(const struct trigger *t, const struct table *table,
                           enum statement_kind kind, const int *targets, unsigned target_count);
/*
 * Plans those of the writer's table that a statement of a kind fires. `old`: where the row's values
 * will be, then its number; `targets`: what an UPDATE sets. *out: NULL if there are none.
 */
SDB_MUST_USE sdb_status sdb__triggers_plan(struct planner *planner, struct writer *writer,
                                           enum statement_kind kind, const int *targets,
                                           unsigned target_count, struct value *old,
                                           struct triggers **out);
/* Runs those of a time, for the present row. *out_skip: one of them says to leave the row alone. */
SDB_MUST_USE sdb_status sdb__triggers_run(struct triggers *triggers, enum trigger_time time,
                                          bool *out_skip);
bool sdb__triggers_include(const struct triggers *triggers, enum trigger_time time);
void sdb__triggers_close(struct triggers *triggers);
void sdb__triggers_done(struct triggers *triggers);

#endif
