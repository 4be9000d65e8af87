/* SPDX-License-Identifier: Apache-2.0 */
/* series_plan.h: what the planner and VACUUM call for time series. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_PLAN_H
#define SDB_SQL_MODELS_SERIES_SERIES_PLAN_H

#include "sql-lite-frontend/exec/op.h"

struct gapfill;

/*
 * Before FROM is planned: pushes aggregates and limits into the scan of a series table. Sets
 * *out_gapfill if the query groups by time_bucket_gapfill(). Returns false if planning has failed.
 */
bool sdb__series_rewrite(struct planner *planner, struct select *core,
                         struct gapfill **out_gapfill);

/* Whether that would change the query, or the query only lists rows. */
bool sdb__series_has_own_plan(struct planner *planner, struct select *core);

/* Adds the missing buckets to the groups, before HAVING. NULL: planning has failed. */
struct op *sdb__series_gapfill(struct planner *planner, const struct gapfill *gapfill,
                               struct op *groups, struct cells *cells);

/* Compacts every series table of a database. */
SDB_MUST_USE sdb_status sdb__series_vacuum(struct sdb_sql *sql, int database);

/* For sdb__series_rewrite(): the gap filling of a query. NULL: it has none, or planning failed. */
struct gapfill *sdb__series_find_gapfill(struct planner *planner, struct select *core);

/* Does the expression have one value for the whole statement, and no subquery? */
bool sdb__series_is_constant(struct expr *x);

#endif
