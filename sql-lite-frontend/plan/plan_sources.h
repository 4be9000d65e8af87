/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_sources.h: planning for sources and predicates that are not plain tables and comparisons:
 * list membership (plan_membership.c), table functions (plan_required.c) and vector indexes
 * (plan_exact_search.c).
 */
#ifndef SDB_SQL_PLAN_PLAN_SOURCES_H
#define SDB_SQL_PLAN_PLAN_SOURCES_H

#include "sql-lite-frontend/schema/table_method.h"
#include "sql-lite-frontend/plan/plan_from.h"
#include "sql-lite-frontend/plan/plan_method.h"

/* The `x` of x = ANY(list) or list_contains(list, x), if a key on it can be searched; or NULL. */
struct expr *sdb__membership_operand(const struct expr *predicate);
/*
 * `x IN (SELECT unnest(list))` for such a predicate. It is true of all rows that the predicate is
 * true of, and may be true of others. NULL: it is another predicate, or planning has failed.
 */
struct expr *sdb__membership_as_in(struct planner *planner, const struct expr *predicate);
/* Has the terms that test a constant list use a binary search, in either engine. */
void sdb__from_sort_lists(struct from *f);

/*
 * Whether the result shows the order of the rows, and no ORDER BY sorts them (plan_row_order.c).
 * Then such lists, and ranges on a materialized view, must not affect the join order or an index's
 * order, because release 0.4.0 searched by neither.
 */
bool sdb__from_keeps_released_order(const struct from *f);
/*
 * Whether `operand` of a join term may fail for a row that an earlier term on source `i` rejects. A
 * search of that source would compute it before that term is tested.
 */
bool sdb__from_is_guarded(const struct from *f, unsigned i, const struct term *term,
                          const struct expr *operand);
/*
 * Whether to offer a term to the method of table `i`. Only a range on a materialized view is held
 * back: while such a join order is chosen, if it is guarded, and in a second plan, because its
 * bound may have failed.
 */
bool sdb__from_admit_range(const struct from *f, unsigned i, const struct term *term);
/* Then has the chosen steps use the lists and ranges that keep the order (plan_lists.c). */
void sdb__from_narrow_steps(struct from *f);
/*
 * If no step could use such a list, but the join returns its rows in the order of their rowids,
 * gives `core` that ORDER BY. True: it should be planned again, and is then free to use the list.
 */
bool sdb__from_state_order(struct from *f, struct select *core);

static inline bool is_in_table_order(const struct choice *c)
{
    return !c->index || (c->equal_count == c->index->count && !c->lists && !c->spelled);
}

/* Makes step `n` keep the rows of a call or required path, if it would read the same ones again. */
void sdb__from_keep_required(struct from *f, unsigned n);

/*
 * SELECT the row's key FROM a copy of table `i` WHERE `where` ORDER BY `order` (plan_or.c). `order`
 * is one term, or NULL. Returns NULL if planning has failed.
 */
struct select *sdb__from_select_keys(const struct from *f, unsigned i, struct expr *where,
                                     const struct item *order);
/* The search by path `rival` with which approximate path `c` of source `i` can end, or NULL. */
const struct exact_search *sdb__exact_search(const struct from *f, const struct select *core,
                                             unsigned i, const struct choice *c,
                                             const struct choice *rival);
/* The scan of a path that has c->exact. */
struct op *sdb__exact_search_scan(struct from *f, unsigned i, const struct choice *c,
                                  struct scan_place place);

#endif
