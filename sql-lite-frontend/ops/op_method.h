/* SPDX-License-Identifier: Apache-2.0 */
/* op_method.h: the operator that scans with an access method. */
#ifndef SDB_SQL_OPS_OP_METHOD_H
#define SDB_SQL_OPS_OP_METHOD_H

#include "sql-lite-frontend/method/instance.h"

struct method_plan {
    struct method_ref ref;
    struct method_path path;
    unsigned column_count;
    struct code **operands; /* of the used terms, then of the sorted orders */
    uint8_t *affinities;    /* for each of those */
    struct op **lists;      /* by term: the values of one with `wants_list`, which has no operand */
    uint64_t expected;
    struct code *page_rows; /* not NULL: the LIMIT, without OFFSET, which replaces `expected` */
    struct code *threshold; /* not NULL: the scan ends after a batch whose last row fails this */
};

struct op *sdb__op_method(struct planner *planner, const struct source *source,
                          const struct method_plan *plan, struct code **filters, unsigned count);

/*
 * After the filters of `scan` have rejected `max_rejected` rows, it takes its candidates from
 * `rowids`, except for those that it has returned. `rowids` must have every row that can pass.
 * The switch comes at the same row however the rows are batched, so pages of a result agree.
 */
void sdb__method_continue_with(struct op *scan, struct op *rowids, uint64_t max_rejected);

#endif
