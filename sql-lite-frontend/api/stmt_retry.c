/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_retry.c: decides whether a failed statement runs again, with a plan that avoids vectors.
 *
 * Vectorized operators load the relations of a join, partition the rows of a large grouping, and
 * compute a subquery in FROM for whole batches. Row operators may need less memory where nothing
 * can spill, and may not reach the row whose value does not convert. The new plan shares no state
 * with the failed one, and is used for one execution. Nor does it search by x = ANY(list) or by a
 * range on a materialized view, which compute their operands before any row.
 *
 * Invariant: a statement is retried at most once, and only if it has returned and written no row.
 */
#include "sql-lite-frontend/api/stmt_plan.h"

bool sdb__stmt_should_retry(struct sdb_stmt *s, sdb_status status, uint64_t effects)
{
    const struct planner *planner = &s->planner;

    if (!(status == SDB_LIMIT && planner->retry.holds_rows) &&
        !(status == SDB_INVALID && planner->retry.computes_ahead))
        return false;
    assert(!planner->retry.is_second_plan);
    if (planner->retry.reads_pipe) return false;
    if (!s->is_planned || s->language) return false;
    if (effects != s->sql->effects) return false;
    s->avoids_vectors = true;
    s->checked_version = 0;
    return true;
}
