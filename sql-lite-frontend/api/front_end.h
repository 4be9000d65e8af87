/* SPDX-License-Identifier: Apache-2.0 */
/*
 * front_end.h: what the drop-in library and the packages need beyond the public headers in order to
 * run small statements quickly. It includes none of the SQL layer's own headers.
 */
#ifndef SDB_SQL_API_FRONT_END_H
#define SDB_SQL_API_FRONT_END_H

#include <sdb/sql.h>
#include <stdbool.h>
#include <stdint.h>

struct value;

/*
 * The connection's counter of changes (stmt_checks.h), which lives as long as the connection and is
 * never 0. A front end keeps its own checks while the counter stays, and raises it when its own
 * state changes. It does not cover fork().
 */
uint64_t *sdb__sql_version(sdb_sql *sql);
/* Whether a transaction is open that outlasts a statement. Its start and end raise the counter. */
bool sdb__sql_is_in_begin(const sdb_sql *sql);
/* Whether a statement or blob handle is unfinished (schema/held_reads.h). */
bool sdb__sql_has_readers(const sdb_sql *sql);
/* After a write has failed with SDB_CONFLICT: whether such a reader is a cause. */
bool sdb__sql_has_stale_read(const sdb_sql *sql);
/* sdb_sql_admit for a front end's own look at the schema, which is not a read of the program. */
SDB_MUST_USE sdb_status sdb__sql_admit_schema_read(sdb_sql *sql, const sdb_db *db);
/* Runs BEGIN, usually without preparing it. The authorizer need not be called. */
SDB_MUST_USE sdb_status sdb__sql_run_begin(sdb_sql *sql);

/*
 * Whether it takes messages from a queue or topic. Reading a column then counts as returning the
 * message to the program, so a front end must neither read rows ahead nor hide any.
 */
bool sdb__stmt_takes_messages(const sdb_stmt *stmt);
/* Whether its result is also the only place that they go to, so that unread ones go back. */
bool sdb__stmt_returns_messages(const sdb_stmt *stmt);
/*
 * Refuses such a statement, unless it only counts its messages. It is for a caller that discards
 * rows, or can fail after its last step. `caller` names that in the error.
 */
SDB_MUST_USE sdb_status sdb__stmt_check_may_drop_rows(const sdb_stmt *stmt, const char *caller);
/* Whether the next step would end a statement that takes messages, so that none can go back. */
bool sdb__stmt_is_on_last_message(const sdb_stmt *stmt);
/*
 * The last `rows` rows, including the current one, have not reached the program, so their messages
 * must go back. Reset the statement next. It does nothing if the statement has ended.
 */
void sdb__stmt_withhold_rows(sdb_stmt *stmt, uint64_t rows);

/*
 * For a front end whose connections share a handle and take turns to write. The function runs a
 * write that belongs to no statement, in the connection's turn, or returns SDB_BUSY. Its `context`
 * is that of sdb_sql_options.
 */
typedef sdb_status write_turn_fn(void *context, sdb_db *db, sdb_status (*write)(void *), void *job);
void sdb__sql_set_write_turn(sdb_sql *sql, write_turn_fn *fn);

/*
 * Copies up to `most` values of the current row, from column `first` on. Returns their number,
 * which is 0 if the statement takes messages.
 */
unsigned sdb__stmt_values(const sdb_stmt *stmt, unsigned first, struct value *out, unsigned most);
/* Whether the statement is on the only row of a lookup, so that its next step reads nothing. */
bool sdb__stmt_is_on_only_row(const sdb_stmt *stmt);

#endif
