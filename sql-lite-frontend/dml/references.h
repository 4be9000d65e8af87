/* SPDX-License-Identifier: Apache-2.0 */
/*
 * references.h: FOREIGN KEY.
 *
 * What a changed row may break is checked when the statement ends, or at COMMIT if the key is
 * deferred (foreign_pending.h). Lookups and actions such as CASCADE are SQL statements that run
 * within the one that caused them (foreign_link.h, foreign_children.h).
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
/*
 * For a DELETE of all rows. SDB_END: the table may be emptied at once, because no child row can be
 * affected. SDB_OK: each row must be noted. `references` may be NULL.
 */
SDB_MUST_USE sdb_status sdb__references_need_rows(const struct references *references);
/* The plan of an ON DELETE or ON UPDATE action, with the steps of its triggers. */
struct planned_action {
    const struct reference *reference;
    bool is_update;
    const struct changer *changers; /* valid until the statement runs */
};
/*
 * Plans the actions of a changer that may insert into an AUTOINCREMENT table through a trigger, and
 * appends those to `actions` that it does not have yet.
 */
SDB_MUST_USE sdb_status sdb__references_list_actions(const struct changer *changer,
                                                     struct buffer *actions);
/*
 * Whether SQLite checks the immediate foreign keys of a statement before it stores the row, so that
 * a failure leaves last_insert_rowid() unchanged. That is a one-row INSERT with no other effect.
 */
bool sdb__references_precede_insert(const struct changer *changer, const struct change *change);
/* The sum of `measure` over the statements that were prepared for them. */
uint64_t sdb__references_sum(const struct references *references,
                             uint64_t (*measure)(const struct sdb_stmt *stmt));
/* Frees the statements that were prepared for them. */
void sdb__references_done(struct references *references);

/* How many a table has. */
unsigned sdb__references_count(const struct table *table);
/*
 * Deletes the rows of a table that is to be dropped, if others refer to it. Its own triggers are
 * not fired by that; those of the tables that actions change are.
 */
SDB_MUST_USE sdb_status sdb__references_empty(struct run *run, const struct table *table);

#endif
