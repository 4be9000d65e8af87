/* SPDX-License-Identifier: Apache-2.0 */
/* session.h: runs statements (exec/stmt_state.h) on a connection (schema/connection.h). */
#ifndef SDB_SQL_SESSION_H
#define SDB_SQL_SESSION_H

#include <stdatomic.h>

#include "sql-lite-frontend/exec/stmt_state.h"

/* A statement that a function runs leaves a pending interrupt for the statement that called it. */
static inline void session_begin_statement(struct sdb_sql *sql)
{
    /* The store is a full barrier, and the flag is rarely set. */
    if (sql->running <= 1 && atomic_load(&sql->watch.interrupted))
        atomic_store(&sql->watch.interrupted, false);
    sql->violation = SDB_VIOLATION_OTHER;
}

/* ---- statements that are kept (plan_cache.c) ---------------------------------------------- */

/* The one that is all of a text; it is the caller's then. SDB_NOTFOUND: none is kept. */
SDB_MUST_USE sdb_status sdb__plans_take(struct sdb_sql *sql, const char *text, size_t size,
                                        bool ignores_dialect, struct sdb_stmt **out_stmt);
/* Takes one that is stopped, and not in sql->stmts: to keep it, or to destroy it. */
void sdb__plans_give(struct sdb_stmt *stmt);
/* Removes the entry of a statement that is in use, if it has one, before its plan changes. */
void sdb__plans_remove(struct sdb_stmt *stmt);
/* Drops all entries. It costs less than a new cache, which asks the system for random seeds. */
void sdb__plans_empty(struct sdb_sql *sql);
void sdb__plans_done(struct sdb_sql *sql);
/* Frees such a one (stmt.c). */
void sdb__stmt_destroy(struct sdb_stmt *stmt);

/* ---- values that are open (blob/blobs.c) -------------------------------------------------- */

/* A statement begins: stores what was written to them, if that matters to it. */
SDB_MUST_USE sdb_status sdb__blobs_before(const struct sdb_stmt *s);
/* They keep their values readable across a commit. The second follows one that has succeeded. */
SDB_MUST_USE sdb_status sdb__blobs_before_commit(struct sdb_sql *sql);
void sdb__blobs_after_commit(struct sdb_sql *sql);

/* ---- databases (attach.c) ----------------------------------------------------------------- */

/* Takes a connection's first one, and gives all up at its end. */
SDB_MUST_USE sdb_status sdb__databases_begin(struct sdb_sql *sql, sdb_db *db);
void sdb__databases_end(struct sdb_sql *sql);
/* Makes the temporary one, if there is none yet. */
SDB_MUST_USE sdb_status sdb__attach_temporary(struct sdb_sql *sql);
SDB_MUST_USE sdb_status sdb__attach(struct sdb_sql *sql, const char *path, const char *name);
SDB_MUST_USE sdb_status sdb__detach(struct sdb_sql *sql, const char *name);
/* VACUUM name INTO path, for the statement of `run`. */
SDB_MUST_USE sdb_status sdb__vacuum_into(struct run *run, const char *name, const char *path);

/* ---- transactions (session.c) ------------------------------------------------------------- */

/*
 * Asks whether transactions that have changed something may be committed. SDB_CONSTRAINT: they are
 * to be rolled back.
 */
SDB_MUST_USE sdb_status sdb__session_may_commit(const struct sdb_sql *sql, sdb_txn *const *txns);
/* Tells whoever wants to know that a transaction was rolled back. */
void sdb__session_tell_rollback(const struct sdb_sql *sql);
/* Drops what a process left in a database that died within a definition, before `mark`. */
SDB_MUST_USE sdb_status sdb__session_sweep(struct sdb_sql *sql, int database, uint32_t mark);
/* The transaction has ended: drops of those what is not in the schema. */
void sdb__session_settle(struct sdb_sql *sql);
/* Does a statement of the transaction run whose function has this one run? Then it must go on. */
bool sdb__session_is_called(const struct sdb_sql *sql);
/* BEGIN, COMMIT, ROLLBACK and savepoints. */
SDB_MUST_USE sdb_status sdb__session_run(struct sdb_sql *sql, const struct statement *statement);
/* sdb__txns_end for PREPARE TRANSACTION; COMMIT PREPARED and ROLLBACK PREPARED (prepared_sql.c). */
SDB_MUST_USE sdb_status sdb__txns_prepare(struct sdb_sql *sql, sdb_txn **txns, const char *id);
SDB_MUST_USE sdb_status sdb__session_finish_prepared(struct sdb_sql *sql, const char *id,
                                                     bool commits);
/* Ends the transaction, and whatever reads in it. */
void sdb__session_rollback(struct sdb_sql *sql);

/* ---- parameters and steps ----------------------------------------------------------------- */

/* Has a statement that was parsed know its parameters, and forget them (params.c). */
SDB_MUST_USE sdb_status sdb__params_begin(struct sdb_stmt *stmt);
void sdb__params_done(struct sdb_stmt *stmt);
/* Sets a parameter to any value; it is copied. */
SDB_MUST_USE sdb_status sdb__stmt_bind(struct sdb_stmt *stmt, unsigned number, struct value value);
/* The same with a type as in struct bound_type. `typed` is ignored if that is STRICT_NONE. */
SDB_MUST_USE sdb_status sdb__stmt_bind_typed(struct sdb_stmt *stmt, unsigned number,
                                             struct value plain, struct value typed,
                                             unsigned type);
/* Gives a parameter of `to` the value and the type that it has in `from`. */
SDB_MUST_USE sdb_status sdb__stmt_copy_binding(const struct sdb_stmt *from, struct sdb_stmt *to,
                                               unsigned number);
/* Sets all parameters to NULL. */
void sdb__params_clear(struct sdb_stmt *stmt);
/* Whether the plan was made for other types of parameters than those that are bound. */
bool sdb__params_change_plan(const struct sdb_stmt *stmt);
/* Has the next plan record which types of parameters it depends on. */
void sdb__params_begin_plan(struct sdb_stmt *stmt);
/* Reads the rest of a SELECT's rows, and keeps them: its transaction ends. */
SDB_MUST_USE sdb_status sdb__stmt_keep(struct sdb_stmt *stmt);
/* Runs a statement that has begun to its end, and replaces its rows with the measured plan. */
SDB_MUST_USE sdb_status sdb__stmt_measure(struct sdb_stmt *s);
/* Ends what a statement is doing (stmt.c). */
void sdb__stmt_stop(struct sdb_stmt *stmt, bool broken);

#endif
