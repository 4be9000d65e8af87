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

/* Whether two windows have the same keys; and also the same frame. */
bool sdb__windows_sort_alike(const struct window *a, const struct window *b);
bool sdb__windows_are_same(const struct window *a, const struct window *b);
/* Whether all calls can be computed as rows are read, in the order in which they come. */
bool sdb__windows_need_no_sort(const struct gathering *g);

/* ---- rules that the row operator shares with typed pipelines ------------------------------- */

/* A number plus a RANGE offset, or minus it if `back` is set. */
struct value sdb__window_shifted(const struct value *v, const struct value *offset, bool back);
/* Computes and checks a frame's offset, unless `code` is NULL. `which` is for the message. */
SDB_MUST_USE sdb_status sdb__window_offset(struct code *code, struct eval *eval, uint8_t unit,
                                           const char *which, struct value *out);
/* SDB_INVALID, with a message about `what`: the value is not a positive integer. */
SDB_MUST_USE sdb_status sdb__window_positive(const struct value *v, const char *what, int64_t *out);
/* The value as an integer if it is a whole number, and otherwise NULL. */
struct value sdb__window_whole_number(struct value v);
/* The result of ntile for row `at`, from 0, of `count` rows. */
int64_t sdb__window_tile(size_t at, size_t count, int64_t tiles);
/* The form of a built-in aggregate for a moving frame without EXCLUDE; NULL: it has none. */
struct moving_aggregate;
const struct moving_aggregate *sdb__moving_form(const struct function *function);

#endif
