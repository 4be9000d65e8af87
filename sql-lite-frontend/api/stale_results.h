/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stale_results.h: reads a stale index without migrating it, if its results are the current ones.
 *
 * Most are, because a release changes a result only for unusual values. So the planner *assumes*
 * it. Before the plan runs, one scan of the table verifies each stale index that it reads. If that
 * finds a difference, the statement is planned again without the index.
 *
 * While a cluster has a member of release 0.3.0, results of that release cannot be migrated. A
 * writer then *keeps* them: it maintains them, and refuses a row for which the two rules differ.
 *
 * The verdict lasts as long as the schema: this release changes the schema before any other write
 * to a stale table. An older leader does not, so a follower's verdict holds for only one commit.
 */
#ifndef SDB_SQL_API_STALE_RESULTS_H
#define SDB_SQL_API_STALE_RESULTS_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/schema/connection.h"

/* The part of index_is_readable for a stale index. */
bool sdb__results_may_assume(const struct schema *schema, const struct index *index);

/* Whether the statement that is being planned may read an index. */
static inline bool index_is_readable(const struct schema *schema, const struct index *index)
{
    return index_is_stale(index) ? sdb__results_may_assume(schema, index)
                                 : index->state == INDEX_READY;
}

/* The plan reads a stale index. */
void sdb__results_assume(struct planner *planner, const struct index *index);

/* Whether a statement may read the stored rows of a stale view. If not, it runs the query. */
bool sdb__results_may_assume_view(const struct schema *schema, const struct table *view);

/* The part of source_recomputes for a stale table. */
bool sdb__results_need_computing(const struct planner *planner, const struct source *source);

/*
 * Whether a scan has to recompute generated columns (dml/current_values.h). For a table engine,
 * whose scans would lose their filters and vectors, the plan assumes the stored ones instead.
 */
static inline bool source_recomputes(const struct planner *planner, const struct source *source)
{
    return source->table->is_stale && sdb__results_need_computing(planner, source);
}

/* Verifies run->assumptions in its transactions. SDB_END: one is false, so plan again. */
SDB_MUST_USE sdb_status sdb__results_verify(struct run *run);
/* Whether a table's stale results can be recomputed. One scan for each stale index. */
SDB_MUST_USE sdb_status sdb__results_are_computable(struct run *run, const struct table *table,
                                                    bool *out);

struct resolver;
struct writer;

/* Sets w->old_rules if the table has stale results that must be kept, and all of them can be. */
void sdb__results_plan_keeping(struct writer *w, struct resolver *r, struct select *over);
/* Fails if the rules differ for w->row in an index, or in the generated columns if that is NULL. */
SDB_MUST_USE sdb_status sdb__results_check_row(struct writer *w, const struct index *index);

#endif
