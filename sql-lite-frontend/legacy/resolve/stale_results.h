/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stale_results.h: reads a stale index without migrating it, if its results are the current ones.
 *
 * Most are, because a release changes a result only for unusual values. So the planner *assumes*
 * it. Before the plan runs, one scan of the table verifies each stale index that it reads. If that
 * finds a difference, the statement is planned again without the index.
 *
 * While a cluster has a member of an earlier release, its results cannot be migrated. A
 * writer then *keeps* them: it maintains them, and refuses a row for which the two rules differ.
 *
 * The verdict lasts as long as the schema: this release changes the schema before any other write
 * to a stale table. An older leader does not, so a follower's verdict holds for only one commit.
 */
#ifndef SDB_SQL_LEGACY_RESOLVE_STALE_RESULTS_H
#define SDB_SQL_LEGACY_RESOLVE_STALE_RESULTS_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/legacy/resolve/migrate_keys.h"
#include "sql-lite-frontend/schema/connection.h"

/* That the plan may read the stale results of an index or table. */
struct assumption {
    struct assumption *next;
    struct table *table;
    struct index *index; /* NULL: the generated columns */
};

/* The part of index_is_readable for a stale index. */
bool sdb__results_may_assume(const struct schema *schema, const struct index *index);

/* Whether the statement that is being planned may read an index. */
static inline bool index_is_readable(const struct schema *schema, const struct index *index)
{
    return index_is_stale(index) ? sdb__results_may_assume(schema, index)
                                 : index->state == INDEX_READY;
}

/* Whether INDEXED BY can insist on an index. */
static inline bool index_may_be_required(const struct schema *schema, const struct index *index)
{
    return index_is_readable(schema, index) && !sdb__nocase_has_old_results(schema, index);
}

/* The plan reads a stale index. */
void sdb__results_assume(struct planner *planner, const struct index *index);

/* The part of view_is_readable for a stale view. */
bool sdb__results_may_assume_view(const struct schema *schema, const struct table *view);

/* Whether a statement may read the stored rows of a view. If not, it runs the query. */
static inline bool view_is_readable(const struct schema *schema, const struct table *view)
{
    return !view->is_stale || sdb__results_may_assume_view(schema, view);
}

/* The part of source_recomputes for a stale table. */
bool sdb__results_need_computing(const struct planner *planner, const struct source *source);

/*
 * Whether a scan has to recompute generated columns (current_values.h). For a table engine,
 * whose scans would lose their filters and vectors, the plan assumes the stored ones instead.
 */
static inline bool source_recomputes(const struct planner *planner, const struct source *source)
{
    return source->table->is_stale && sdb__results_need_computing(planner, source);
}

#endif
