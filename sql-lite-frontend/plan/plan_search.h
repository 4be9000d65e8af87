/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_search.h: the join terms that a range index can search by, for a join without an equality.
 *
 * A search returns a superset of the matches, and its terms are still checked on those.
 */
#ifndef SDB_SQL_PLAN_PLAN_SEARCH_H
#define SDB_SQL_PLAN_PLAN_SEARCH_H

#include "sql-lite-frontend/exec/join_search.h"
#include "sql-lite-frontend/plan/plan_from.h"

/* Whether a term decides which rows of source `i` match. */
typedef bool (*search_term_fn)(const struct from *f, const struct term *term, unsigned i,
                               const void *context);

/* Finds the best search of source `i` by the sources in `known`. False: there is none. */
bool sdb__find_join_search(const struct from *f, unsigned i, uint64_t known, search_term_fn applies,
                           const void *context, struct join_search *out);
/* The same for a row operator that follows f->placed. `speculates`: operands may fail (keep.h). */
bool sdb__from_search(const struct from *f, unsigned i, bool speculates, struct join_search *out);

#endif
