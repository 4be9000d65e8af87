/* SPDX-License-Identifier: Apache-2.0 */
/*
 * optimizations.h: the optimizations that PRAGMA disabled_optimizations turns off.
 *
 * No answer may depend on them. With all of them off a query gets its plainest plan, which
 * tests/sql/answers compares with every other plan.
 */
#ifndef SDB_SQL_EXPR_OPTIMIZATIONS_H
#define SDB_SQL_EXPR_OPTIMIZATIONS_H

enum { OPTIMIZATION_LIST_SIZE = 80 }; /* of all their names, with commas */

enum optimization {
    OPTIMIZE_INDEXES = 1 << 0,      /* searches by keys and indexes, unless the query names one */
    OPTIMIZE_VECTORS = 1 << 1,      /* scans and joins in the vector engine */
    OPTIMIZE_THREADS = 1 << 2,
    OPTIMIZE_FLATTENING = 1 << 3,   /* of views, CTEs and subqueries in FROM */
    OPTIMIZE_PUSHDOWN = 1 << 4,     /* of conditions and limits, into subqueries and engines */
    OPTIMIZE_SHARED_PLANS = 1 << 5, /* the plan cache */
    OPTIMIZE_FEW_ROWS = 1 << 6,     /* sorts and groupings of small inputs, without vectors */
    OPTIMIZE_ALL = (1 << 7) - 1
};

#endif
