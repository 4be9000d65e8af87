/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_search.h: the join terms that a range index can search by, for a join without an equality.
 *
 * A search returns a superset of the matches, and its terms are still checked on those.
 */
#ifndef SDB_SQL_PLAN_PLAN_SEARCH_H
#define SDB_SQL_PLAN_PLAN_SEARCH_H

#include "engine/batch/range_index.h"
#include "sql-lite-frontend/plan/plan_from.h"

enum { SEARCH_BOUNDS_MAX = 4 * RANGE_BRANCHES_MAX };

struct node;

/* An expression, and whichever compiled form of it the executor uses. */
struct search_operand {
    const struct expr *expr;
    struct code *code;
    struct node *node;
};

struct join_search {
    struct search_key {
        struct search_operand own; /* of the indexed source; without `expr`, the key is absent */
        struct key_rule rule;
    } keys[RANGE_KEYS_MAX];
    struct search_bound {
        struct search_operand other; /* of earlier sources or of an outer row */
        uint64_t needs;
        uint8_t key, test; /* enum range_test */
    } bounds[SEARCH_BOUNDS_MAX];
    unsigned branch_count, bound_count;
};

/* Whether a term decides which rows of source `i` match. */
typedef bool (*search_term_fn)(const struct from *f, const struct term *term, unsigned i,
                               const void *context);

/* Finds the best search of source `i` by the sources in `known`. False: there is none. */
bool sdb__find_join_search(const struct from *f, unsigned i, uint64_t known, search_term_fn applies,
                           const void *context, struct join_search *out);
/* The same for a row operator that follows f->placed. */
bool sdb__from_search(const struct from *f, unsigned i, struct join_search *out);

#endif
