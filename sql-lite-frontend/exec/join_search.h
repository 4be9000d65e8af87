/* SPDX-License-Identifier: Apache-2.0 */
/* join_search.h: how a join without an equality searches a range index (plan/plan_search.h). */
#ifndef SDB_SQL_EXEC_JOIN_SEARCH_H
#define SDB_SQL_EXEC_JOIN_SEARCH_H

#include "engine/batch/range_index.h"
#include "sql-lite-frontend/exec/op.h"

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

#endif
