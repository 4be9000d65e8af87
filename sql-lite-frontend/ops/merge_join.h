/* SPDX-License-Identifier: Apache-2.0 */
/* merge_join.h: joins of two sides that come in the order of what they are joined by. */
#ifndef SDB_SQL_MERGE_JOIN_H
#define SDB_SQL_MERGE_JOIN_H

#include "sql-lite-frontend/exec/op.h"

/* Two columns that are to be equal, as they are; and the order in which both come. */
struct merge_key {
    const struct binding *left, *right;
    uint8_t collation;
    bool descending;
};

struct merging {
    struct merge_key *keys;
    unsigned count;
    struct cells *cells; /* of the left row at whose first key the right side begins; may be none */
    bool outer;          /* LEFT JOIN */
    bool unique;         /* no two rows on the right have the same keys */
};

struct op *sdb__op_merge(struct planner *planner, struct op *left, struct op *right,
                         const struct merging *by);

#endif
