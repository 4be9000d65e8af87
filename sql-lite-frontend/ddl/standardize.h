/* SPDX-License-Identifier: Apache-2.0 */
/* standardize.h: ALTER TABLE and ALTER DATABASE … SET DIALECT standard (docs/sql-convert.md). */
#ifndef SDB_SQL_DDL_STANDARDIZE_H
#define SDB_SQL_DDL_STANDARDIZE_H

#include "sql-lite-frontend/exec/stmt_state.h"

static inline bool statement_standardizes(const struct statement *s)
{
    return s->kind == STATEMENT_ALTER_TABLE && s->definition->alter >= ALTER_DIALECT &&
           s->definition->alter <= ALTER_DIALECT_DRY_RUN;
}

/* Sets the result columns of such a statement, whose rows are its findings. */
void sdb__standardize_plan(struct sdb_stmt *stmt);
/* Runs it in stmt->run.txns. The caller undoes a statement that fails. */
SDB_MUST_USE sdb_status sdb__standardize_run(struct sdb_stmt *stmt);

#endif
