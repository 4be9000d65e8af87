/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_state.c: what a running statement asks of the other statements of its connection. */
#include "sql-lite-frontend/exec/stmt_state.h"

#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/session_calls.h"

sdb_status sdb__ddl_claim(struct sdb_stmt *stmt, const struct table *table)
{
    return table->keyspace ? sdb__txn_claim(stmt->run.txns[table->database], table->keyspace)
                           : SDB_OK;
}

sdb_status sdb__ddl_judge_callers(const struct sdb_stmt *stmt)
{
    for (const struct sdb_stmt *s = stmt->sql->stmts; s; s = s->next)
        if (s != stmt && s->steps && !sdb__session_calls.reads_only(s) && !s->calls_method)
            return FAIL(SDB_BUSY, "cannot create an index or alter a table from within an SQL "
                        "function while the calling statement writes");
    return SDB_OK;
}
