/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested.h: statements that a statement writes and runs itself, in its transaction: what foreign
 * keys ask and do, and what ALTER TABLE has to know.
 */
#ifndef SDB_SQL_NESTED_H
#define SDB_SQL_NESTED_H

#include "engine/sync/stack.h"
#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/parse/sql_text.h"
#include "sql-lite-frontend/schema/session_calls.h"

/* Prepares a statement that runs within another: nobody is asked whether it may. */
SDB_MUST_USE sdb_status sdb__nested_text(struct sdb_sql *sql, const char *text, size_t size,
                                         sdb_stmt **out);
/* Prepares what was written, and frees the text. */
SDB_MUST_USE sdb_status sdb__nested_prepare(struct sdb_sql *sql, struct sql_text *t,
                                            sdb_stmt **out);
/*
 * Is nothing wrong with what was written? It is planned without foreign keys, and with no trigger
 * but this one of sql->schema (NULL: none). Frees the text.
 */
SDB_MUST_USE sdb_status sdb__nested_judge(struct sdb_sql *sql, struct sql_text *t,
                                          const struct trigger *trigger);
/* Runs it up to its first row. OK: there is one; END: there is none. */
SDB_MUST_USE sdb_status sdb__nested_step(struct sdb_sql *sql, sdb_stmt *stmt);
/* Does all that, once. */
SDB_MUST_USE sdb_status sdb__nested_run(struct sdb_sql *sql, struct sql_text *t);

/* For a caller that reads several rows, or keeps the statement. */
static inline sdb_status nested_bind(sdb_stmt *stmt, unsigned number, struct value value)
{
    return sdb__session_calls.bind(stmt, number, value);
}

static inline sdb_status nested_next(sdb_stmt *stmt) { return sdb__session_calls.step(stmt); }
static inline void nested_reset(sdb_stmt *stmt) { sdb__session_calls.reset(stmt); }
/* NULL is allowed. */
static inline void nested_free(sdb_stmt *stmt) { sdb__session_calls.release(stmt); }

/* Whether the stack has room for a statement that runs inside `level` others, or their triggers. */
static inline sdb_status nested_check_stack(unsigned level, uint32_t stack_bytes)
{
    enum { UNCHECKED_LEVELS = 3 };

    if (level <= UNCHECKED_LEVELS) return stack_check(stack_bytes, STACK_FOR_STORAGE);
    return sdb__stack_has(stack_bytes + STACK_FOR_STORAGE) ? SDB_OK : sdb__stack_fail();
}

#endif
