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
 * Whether `operand` of a join term may fail for a row that an earlier term on source `i` rejects. A
 * search of that source would compute it before that term is tested (plan_membership.c).
 */
bool sdb__from_is_guarded(const struct from *f, unsigned i, const struct term *term,
                          const struct expr *operand);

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
