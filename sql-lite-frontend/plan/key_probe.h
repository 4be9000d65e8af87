/* SPDX-License-Identifier: Apache-2.0 */
/*
 * key_probe.h: row counts for key ranges whose bounds are constants or bound parameters.
 *
 * Idea: the mean rows per key say nothing about one value of a skewed column, so the planner counts
 *   the range in the index itself (an index dive). A statement is first planned before its
 *   parameters are bound, and its data changes later. So the plan keeps the probes that it depends
 *   on, and is made again when one of them is far off in the direction that would change the plan.
 * Invariants: I1 only the speed of a plan depends on a count. Probes see committed rows only.
 * Costs: one sdb_count_approx for each range and list value, at most LISTED_MAX values. A kept
 *   probe is repeated when its parameters change, and otherwise every RECHECK_RUNS executions.
 *   The choice between sorting and an index's order by distance is checked before each execution.
 */
#ifndef SDB_SQL_PLAN_KEY_PROBE_H
#define SDB_SQL_PLAN_KEY_PROBE_H

#include "sql-lite-frontend/plan/plan_from.h"

/*
 * The rows that path `c` of source `i` reads for one key, or -1 if that is not known yet. The
 * planner then uses `guess`.
 */
double sdb__probe_rows(const struct from *f, unsigned i, const struct choice *c, double guess);
/*
 * Whether a parameter is now bound to `literal`, as a partial index requires. The statement is
 * planned again before any execution for which the answer differs, so the plan may rely on it.
 */
bool sdb__probe_parameter(struct planner *planner, const struct expr *parameter,
                          const struct value *literal);
/*
 * Whether the operands of a predicate may be computed before any row is tested. Those that are
 * constants or bound parameters must not fail; the statement is planned again if that changes.
 * Others rely on a second plan (api/stmt_retry.c).
 */
bool sdb__probe_operands(struct planner *planner, const struct expr *predicate);
/* As sdb__from_limit, but with the values that are now bound. INFINITY: there is no limit. */
double sdb__probe_limit(const struct from *f, const struct select *core);
/*
 * Whether `core` asks source `i` for fewer than `max_rows`, so that an index's order is used. The
 * statement is planned again when its LIMIT or the growth of the table may change the answer.
 */
bool sdb__probe_order(const struct from *f, unsigned i, const struct select *core, double max_rows);
/* Decides which probes the finished plan depends on. `stops_early`: a LIMIT ends its scans. */
void sdb__probes_settle(const struct from *f, bool stops_early);
/* Whether a kept probe is far off: one of parameters or an order, or otherwise of constants. */
bool sdb__probes_are_stale(const struct planner *planner, bool of_parameters);

#endif
