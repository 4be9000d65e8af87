/* SPDX-License-Identifier: Apache-2.0 */
/* window.h: plans the window functions of a SELECT (plan_window.c, vector_window_plan.c). */
#ifndef SDB_SQL_WINDOW_H
#define SDB_SQL_WINDOW_H

#include "sql-lite-frontend/exec/op.h"

struct typed_query;

/* The windowed calls of a core, each once. */
struct gathering {
    struct planner *planner;
    struct select *core;
    struct expr **found;
    unsigned count;
};

/* Finds those of g->core. False: planner->p knows. */
bool sdb__windows_gather(struct gathering *g);
/* sdb__plan_from of their core; its rows come in order, if that spares keeping them. */
struct op *sdb__plan_windows_from(const struct gathering *g, struct cells *cells,
                                  bool *out_ordered);
/* Replaces the calls by columns of the result. `typed` produces `input`, or is NULL. */
struct op *sdb__plan_windows(const struct gathering *g, struct op *input, struct cells *cells,
                             struct typed_query *typed);

/* Whether two windows have the same keys; and also the same frame. */
bool sdb__windows_sort_alike(const struct window *a, const struct window *b);
bool sdb__windows_are_same(const struct window *a, const struct window *b);
/* Whether all calls can be computed as rows are read, in the order in which they come. */
bool sdb__windows_need_no_sort(const struct gathering *g);

#endif
