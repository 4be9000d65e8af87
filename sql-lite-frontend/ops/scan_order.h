/* SPDX-License-Identifier: Apache-2.0 */
/* scan_order.h: the orders that a scan can return, beside those of its key. */
#ifndef SDB_SQL_OPS_SCAN_ORDER_H
#define SDB_SQL_OPS_SCAN_ORDER_H

#include <stdbool.h>
#include <stdint.h>

struct op;

struct scan_order {
    uint16_t moved_nulls; /* a bit for each key part whose NULLs come at the other end */
    bool has_wide_rows;   /* an index is read an entry at a time, to limit the bytes in a batch */
};

/* For an operator from sdb__op_scan. A path that jumps (path_jumps) cannot be reordered. */
void sdb__scan_set_order(struct op *scan, struct scan_order order);

#endif
