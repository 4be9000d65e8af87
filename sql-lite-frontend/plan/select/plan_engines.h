/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_engines.h: divides the sources of a SELECT between pipelines of vectors and row operators.
 *
 * A set of sources has a bit for each position in FROM. Failures go to planner->p.
 */
#ifndef SDB_SQL_PLAN_PLAN_ENGINES_H
#define SDB_SQL_PLAN_PLAN_ENGINES_H

#include "sql-lite-frontend/plan/plan_from.h"

/* ---- plan_engines.c ----------------------------------------------------------------------- */

/*
 * Whether one pipeline runs all of FROM, which has a vector source. In either case some sources may
 * have moved into subqueries for the other engine. `excluded_term`, if not NULL, is the reason why
 * a term rules out that pipeline.
 */
bool sdb__choose_engines(struct planner *planner, struct select *core, struct cells *cells,
                         const char *excluded_term);

/* ---- plan_parts.c ------------------------------------------------------------------------- */

/* Sources of a SELECT that may become one derived source. */
struct join_part {
    struct from *from; /* of the whole SELECT */
    struct select *core;
    uint64_t set;
    uint64_t vectors; /* the sources of the SELECT that return vectors */
};

/* Whether an expression reads a hidden column of a table, or calls a function of its method. */
bool sdb__expr_needs_method(const struct expr *x, const struct source *source);
/* Whether the scan of a source must be offered a term that reads it. */
bool sdb__source_wants_term(const struct source *source, const struct expr *x);
/* Whether a part checks a conjunct of WHERE, or of the ON of an inner join. */
bool sdb__part_takes(const struct join_part *part, const struct expr *x);
/* Whether outer joins let source `i` move into a part. */
bool sdb__part_may_add(const struct join_part *part, unsigned i);
/* A SELECT without results, for an estimate. It shares the expressions of the whole. */
struct select *sdb__part_select(const struct join_part *part);
/* Moves the sources and their terms into a subquery, of about so many rows. */
void sdb__part_nest(const struct join_part *part, enum select_engine engine, double rows);
/* Whether the columns that a SELECT reads can be redirected to a subquery. */
bool sdb__select_may_nest(const struct select *core);
/*
 * Replaces a set of sources by a subquery at the position of the first, and returns its source. No
 * expression of those sources may be shared with the rest of the SELECT. NULL: no memory.
 */
struct source *sdb__nest_sources(struct planner *planner, struct select *core, uint64_t set);

/* ---- plan_full_join.c --------------------------------------------------------------------- */

/* Why the FULL and RIGHT joins of an uncorrelated SELECT cannot be rewritten, or NULL. */
const char *sdb__full_join_obstacle(const struct planner *planner, const struct select *core);
/* Leaves `core` with no FULL JOIN, and with a RIGHT JOIN only of its first two sources. */
void sdb__rewrite_full_joins(struct planner *planner, struct select *core);

#endif
