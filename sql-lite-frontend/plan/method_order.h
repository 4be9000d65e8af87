/* SPDX-License-Identifier: Apache-2.0 */
/* method_order.h: what the order of an index scan by a call, such as a distance, implies. */
#ifndef SDB_SQL_METHOD_METHOD_ORDER_H
#define SDB_SQL_METHOD_METHOD_ORDER_H

#include "sql-lite-frontend/plan/plan_from.h"

/*
 * How much cheaper an approximate order must seem than a search by an ordinary index. Beyond the
 * first few, its rows cost about 4 times the estimate, and the other search may still follow it.
 */
#define APPROXIMATE_MARGIN 6.0

/*
 * The call of which `x` is a monotonic function, as in 1 - distance(a, b); NULL if there is none.
 * If that function falls, *is_reversed is inverted. Different results of the call may tie in `x`.
 */
const struct expr *sdb__monotonic_call(const struct expr *x, bool *is_reversed);
/*
 * A term of WHERE that rejects all rows of source `i` after the first that it rejects, if they are
 * sorted by `call`. NULL: there is none.
 */
struct term *sdb__threshold_term(const struct from *f, unsigned i, const struct expr *call,
                                 bool is_descending);
/*
 * Does reading an index in order, until the LIMIT of `core`, cost less than path `c`? Rows that
 * fail a `threshold`, which may be NULL, end the scan and do not prolong it.
 */
bool sdb__order_pays(const struct from *f, unsigned i, const struct select *core,
                     const struct choice *c, const struct choice *sorted, struct term *threshold);

#endif
