/* SPDX-License-Identifier: Apache-2.0 */
/* table_step.h: runs one atomic step of maintenance on a table, outside any statement's plan. */
#ifndef SDB_SQL_API_TABLE_STEP_H
#define SDB_SQL_API_TABLE_STEP_H

#include "sql-lite-frontend/api/session.h"

struct table_step {
    /*
     * `host` lends its memory and planner, and has the transactions and the whole schema that they
     * see. The step is skipped if `table` has been dropped, and repeated after a conflict.
     */
    sdb_status (*run)(sdb_stmt *host, const struct table *table, const void *context);
    const void *context;
    bool skips_sync; /* losing it in a power failure does no harm */
};

/* Runs it in the open transaction, or else in its own. A step that fails changes nothing. */
SDB_MUST_USE sdb_status sdb__table_step(struct sdb_sql *sql, const struct table *table,
                                        const struct table_step *step);

/* Whether the error of a step ends all further work, and the statement. */
static inline bool step_ends_statement(sdb_status status)
{
    return status == SDB_NOMEM || status == SDB_CANCELLED;
}

/* The last error of several steps, which continue after one. It starts zeroed. */
struct step_outcome {
    sdb_status status;
    char message[512]; /* as in status.h */
};

/* Returns `status` if it ends the statement. Otherwise notes it, and returns SDB_OK. */
SDB_MUST_USE sdb_status sdb__step_note(struct step_outcome *outcome, sdb_status status);
SDB_MUST_USE sdb_status sdb__step_result(const struct step_outcome *outcome);

#endif
