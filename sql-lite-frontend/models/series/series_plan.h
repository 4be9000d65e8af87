/* SPDX-License-Identifier: Apache-2.0 */
/* series_plan.h: what the planner and VACUUM call for time series. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_PLAN_H
#define SDB_SQL_MODELS_SERIES_SERIES_PLAN_H

#include "sql-lite-frontend/exec/op.h"

/* A comparison that limits the time of time_bucket_gapfill(). */
struct gap_bound {
    struct gap_bound *next;
    struct expr *expr;
    uint8_t op; /* the time is OP_GT, OP_GE, OP_LT or OP_LE than it */
};

struct gapfill {
    unsigned key, key_count; /* its term of GROUP BY, and how many there are */
    uint8_t *collations;     /* of those terms */
    struct expr *width, *zone;
    struct gap_bound *bounds;
    unsigned bound_count;
};

/* Pushes aggregates and limits into the scan of a series table. False: planning has failed. */
bool sdb__series_rewrite(struct planner *planner, struct select *core);

/* Whether that would change the query, or the query only lists rows. */
bool sdb__series_has_own_plan(struct planner *planner, struct select *core);

/* The group stage that adds the missing buckets. Its `state` is a struct gapfill. */
struct op *sdb__series_gapfill(struct planner *planner, const void *state,
                               const struct select *core, struct op *groups, struct cells *cells);

/* Compacts every series table of a database. */
SDB_MUST_USE sdb_status sdb__series_vacuum(struct sdb_sql *sql, int database);

/* The gap filling of a query. NULL: it has none, or planning failed. */
struct gapfill *sdb__series_find_gapfill(struct planner *planner, struct select *core);

/* Has rate() and increase() keep the series of their rows apart. Errors go to planner->p. */
void sdb__series_key_counters(struct planner *planner, struct select *core);

/* The source of `core` that `x` is a column of, or NULL. */
struct source *sdb__series_source_of(const struct select *core, const struct expr *x);

/* Does the expression have one value for the whole statement, and no subquery? */
bool sdb__series_is_constant(struct expr *x);

#endif
