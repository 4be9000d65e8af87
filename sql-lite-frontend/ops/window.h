/* SPDX-License-Identifier: Apache-2.0 */
/* window.h: functions OVER windows: what plan_window.c makes for op_window.c. */
#ifndef SDB_SQL_WINDOW_H
#define SDB_SQL_WINDOW_H

#include "sql-lite-frontend/exec/op.h"

/* Rows that are partitioned, ordered and framed alike. */
struct windowing {
    struct order *orders; /* of the partition, then within it: places in the row that is kept */
    unsigned partition_count, order_count;
    uint8_t unit, exclude;  /* enum frame_unit, enum frame_exclude */
    uint8_t from, to;       /* enum bound_kind */
    struct code *from_offset, *to_offset; /* of PRECEDING and FOLLOWING; NULL: none */
};

struct windowed {
    const struct function *function;
    unsigned window;      /* its number */
    unsigned first, arg_count; /* where its arguments are in the row that is kept */
    int filter;           /* and its FILTER; -1: none */
    uint8_t collation;
};

struct windows {
    struct code **codes;  /* kept with each row, behind its own columns */
    struct windowing *windows;
    struct windowed *calls;
    unsigned code_count, window_count, call_count;
    bool *is_dropped;     /* for each column of the child: nothing reads it, so NULL is kept */
};

/* The windowed calls of a core, each once. */
struct gathering {
    struct planner *planner;
    struct select *core;
    struct expr **found;
    unsigned count;
};

/* The columns of `child`, and behind them what the calls give: columns 0 … of source `number`. */
struct op *sdb__op_window(struct planner *planner, struct op *child, const struct windows *by,
                          int number);
/* The same where what they give is known when their row is read. */
struct op *sdb__op_running(struct planner *planner, struct op *child, const struct windows *by,
                           int number);
/* Finds those of g->core. False: planner->p knows. */
bool sdb__windows_gather(struct gathering *g);
/* sdb__plan_from of their core; its rows come in order, if that spares keeping them. */
struct op *sdb__plan_windows_from(const struct gathering *g, struct cells *cells,
                                  bool *out_ordered);
/* Has them be columns of such an operator. */
struct op *sdb__plan_windows(const struct gathering *g, struct op *child, struct cells *cells);

#endif
