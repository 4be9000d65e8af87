/* SPDX-License-Identifier: Apache-2.0 */
/*
 * foreign_pending.h: the foreign key checks that wait for the end of a statement or a transaction.
 *
 * A *check* is a key value that may have orphans. It is evaluated against the rows of that later
 * time, so the order in which rows come and go does not matter. Checks form stacks, which a failed
 * statement or ROLLBACK TO cuts back to a *mark* (struct pending_mark).
 *
 * A check names its foreign key by the child table's id, the columns and the parent. When ALTER
 * TABLE changes those, a new version of that name is pushed, and so is undone in the same way.
 */
#ifndef SDB_SQL_DML_FOREIGN_PENDING_H
#define SDB_SQL_DML_FOREIGN_PENDING_H

#include "sql-lite-frontend/dml/foreign_link.h"
#include "sql-lite-frontend/schema/connection.h"

/* One side of a foreign key whose changes add checks. Set the first three fields; zero the rest. */
struct pending_source {
    const struct link *link;
    const struct key_type *types; /* by key column, of the table that is changed */
    bool is_child;
    struct pending_key *key; /* valid while `generation` is the connection's */
    uint64_t generation;
};

/* Adds a check, for a key that a child row has got or that a parent row has lost. */
SDB_MUST_USE sdb_status sdb__pending_add(struct sdb_sql *sql, struct pending_source *source,
                                         const struct value *key);
/* Fails with the SDB_CONSTRAINT of a violated foreign key. */
sdb_status sdb__foreign_key_fail(struct sdb_sql *sql);

/* Evaluates the immediate checks since `mark`, and drops them unless that fails. */
SDB_MUST_USE sdb_status sdb__pending_settle(struct sdb_sql *sql, struct pending_mark mark);
/* Evaluates all checks, and keeps them. */
SDB_MUST_USE sdb_status sdb__pending_test(struct sdb_sql *sql);
/* Drops what was added since `mark`. A zeroed mark is the beginning of the transaction. */
void sdb__pending_undo(struct sdb_sql *sql, struct pending_mark mark);
/* Accepts the deferred violations so far, until a rollback to an earlier mark. */
void sdb__pending_waive(struct sdb_sql *sql);

/* After a definition has changed. `is_rename`: only names have, so positions are as they were. */
SDB_MUST_USE sdb_status sdb__pending_follow(struct sdb_sql *sql, bool is_rename);
/*
 * After `old` was copied to a new table of the same name, perhaps with other values: checks all
 * rows for each foreign key from or to it. For one with deferred checks, that is deferred too.
 */
SDB_MUST_USE sdb_status sdb__pending_check_copy(struct sdb_sql *sql, const struct table *old);

#endif
