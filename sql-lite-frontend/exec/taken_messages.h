/* SPDX-License-Identifier: Apache-2.0 */
/*
 * taken_messages.h: gives back the messages that a SELECT has taken but not returned.
 *
 * Such a SELECT takes all its messages, and in autocommit mode commits, before its first row. If it
 * ends before its last row, a further write returns the unread messages to their queue or topic.
 * A row has been returned once the caller has read one of its columns, or has stepped past it.
 *
 * A rollback must not undo the give-back and leave the take. So the give-back joins the open
 * transaction only if the take is in it, after the same savepoints. Otherwise it waits for the end
 * of that transaction, and commits by itself.
 *
 * Such a commit takes the write lock, if the connection uses locks. If the lock stays busy, the
 * give-back is tried again at the connection's next write or end of a transaction. A connection
 * that closes cannot wait any longer, and writes without the lock. The lock's holder may then get
 * a conflict, which is better than losing the messages without an error.
 */
#ifndef SDB_SQL_EXEC_TAKEN_MESSAGES_H
#define SDB_SQL_EXEC_TAKEN_MESSAGES_H

#include <sdb/sql.h>
#include <stdbool.h>

struct run;
struct statement;

/* Gives back the messages of `undo` from number `first` on. It may be called again, as a retry. */
typedef sdb_status (*give_back_fn)(sdb_db *db, sdb_txn *txn, sdb_slice undo, uint64_t first);

/* Whether it takes messages, and its result is the only place that they go to. */
bool sdb__taken_are_returned(const struct statement *statement);
/* The statement of a run, if it is such a one; or NULL. */
sdb_stmt *sdb__taken_statement(const struct run *run);
/* Records the messages of one call. It copies `undo`. */
SDB_MUST_USE sdb_status sdb__taken_add(sdb_stmt *stmt, int database, give_back_fn give_back,
                                       sdb_slice undo);

/* These follow the event that they name. A give-back that fails is reported as a warning. */
void sdb__taken_end_statement(sdb_stmt *stmt);
void sdb__taken_end_txn(sdb_sql *sql, bool is_committed);
void sdb__taken_release(sdb_sql *sql);
void sdb__taken_roll_back_to(sdb_sql *sql);
/* These precede an autocommit write, and the end of the connection. */
void sdb__taken_retry(sdb_sql *sql);
void sdb__taken_close(sdb_sql *sql);

#endif
