/* SPDX-License-Identifier: Apache-2.0 */
/* verify_results.h: scans a table to find out whether its stale results are still right. */
#ifndef SDB_SQL_LEGACY_DDL_VERIFY_RESULTS_H
#define SDB_SQL_LEGACY_DDL_VERIFY_RESULTS_H

#include "sql-lite-frontend/exec/op.h"

/* Verifies run->assumptions in its transactions. SDB_END: one is false, so plan again. */
SDB_MUST_USE sdb_status sdb__results_verify(struct run *run);
/* Whether a table's stale results can be recomputed. One scan for each stale index. */
SDB_MUST_USE sdb_status sdb__results_are_computable(struct run *run, const struct table *table,
                                                    bool *out);

#endif
