/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_window.h: window functions over sorted rows (vector_sorter.h).
 *
 * The calls that have the same PARTITION BY and ORDER BY share one sort. Each call is computed for
 * a whole slice, by position, and threads take different partitions. A function that returns one of
 * its arguments, such as lag or max, stores only the number of that row.
 */
#ifndef SDB_SQL_BATCH_VECTOR_WINDOW_H
#define SDB_SQL_BATCH_VECTOR_WINDOW_H

#include "sql-lite-frontend/batch/vector_sorter.h"

/* For each row: while one call is computed, and for the result of each. */
enum { WINDOW_WORK_BYTES = 9, WINDOW_RESULT_BYTES = 9 };
/* And for the state of a KERNEL_AGGREGATE, such as the tree of a median. */
enum { WINDOW_STATE_BYTES = 48 };

struct window_pages;

/* A column of the sorted table, or a literal. */
struct window_arg {
    int column; /* -1: it is `value` */
    struct value value;
};

enum window_kernel {
    KERNEL_RANKING,  /* row_number to ntile */
    KERNEL_SHIFT,    /* lag and lead */
    KERNEL_NTH,      /* first_value, last_value and nth_value */
    KERNEL_COUNT,
    KERNEL_SUM,      /* sum, total, avg and decimal_sum */
    KERNEL_EXTREME,  /* min and max */
    KERNEL_AGGREGATE /* any other: its own functions run on tagged values */
};

struct window_call {
    const struct function *function;
    uint8_t kernel;    /* enum window_kernel */
    uint8_t collation;
    struct window_arg *args;
    unsigned arg_count;
    int filter;        /* its column; -1: there is none */
    uint8_t unit;      /* enum frame_unit */
    uint8_t bounds[2]; /* enum bound_kind: where the frame starts and ends */
    uint8_t exclude;   /* enum frame_exclude */
    uint8_t offset_unit; /* as written, even if the function ignores its frame */
    struct code *offset_codes[2];
    struct value offsets[2]; /* set for each run */
};

struct window_plan {
    struct order *orders; /* those of PARTITION BY, and then those of ORDER BY */
    unsigned partition_count, order_count;
    struct window_call *calls;
    unsigned call_count;
};

/* The values of one call for a slice. */
struct window_result {
    const struct window_call *call;
    const struct sorted_rows *sorted;
    struct vector vector; /* by position, unless there are picks */
    uint32_t *picks;      /* by position: the row whose first argument it is, or ROW_NONE */
    struct arena texts;
};

struct window_results {
    const sdb_allocator *allocator;
    struct window_result *items;
    unsigned count;
};

static inline struct value window_arg_at(const struct sorted_rows *sorted,
                                         const struct window_arg *arg, uint32_t position,
                                         uint8_t text[VECTOR_TEXT_MAX])
{
    return arg->column < 0 ? arg->value
                           : sdb__vector_get(&sorted->table.columns[arg->column].vector,
                                             sorted->rows[position], text);
}

/* ---- vector_window_frame.c ---------------------------------------------------------------- */

/* Steps through whole partitions, a block of positions at a time. All ends are exclusive. */
struct frame_cursor {
    const struct window_call *call;
    const struct sorted_rows *sorted;
    struct window_pages *pages;   /* not NULL: the rows are there, and not in `sorted` */
    const struct sort_term *term; /* the first of ORDER BY */
    uint32_t first, count, limit; /* the block, and the end of the last one */
    /* The partition and the peers of the last position. */
    uint32_t start, end, peers_start, peers_end, group;
    struct frame_edge {
        uint32_t at, group;
    } edges[2];
    /* By position in the block. */
    uint32_t starts[VECTOR_ROWS], ends[VECTOR_ROWS];
    uint32_t from[VECTOR_ROWS], to[VECTOR_ROWS]; /* the frame; of a ranking function, the peers */
    uint32_t excluded_from[VECTOR_ROWS], excluded_to[VECTOR_ROWS]; /* only with EXCLUDE */
};

/*
 * A frame after EXCLUDE, as three ranges in order: the rows before the excluded ones, the current
 * row if EXCLUDE TIES keeps it, and the rows after. Without EXCLUDE the first range is the frame.
 */
enum { FRAME_PIECES = 3 };
struct frame_pieces {
    struct frame_piece {
        uint32_t from, to;
    } piece[FRAME_PIECES];
};

/* Covers the partitions that begin at positions from `first` to before `end`. */
void sdb__frames_begin(struct frame_cursor *c, const struct window_call *call,
                       const struct vector_sorter *sorter, uint32_t first, uint32_t end);
/* Starts at the first page. The caller sets c->limit to the end of each page in turn. */
void sdb__frames_begin_paged(struct frame_cursor *c, const struct window_call *call,
                             struct window_pages *pages);
/* Moves to the next block. False: there is none. */
bool sdb__frames_next(struct frame_cursor *c);
/* The frame of row `i` of the block. */
struct frame_pieces sdb__frame_pieces(const struct frame_cursor *c, uint32_t i);
/* The position of its row `n`, from 1, or from its end if `n` is negative. -1: there is none. */
int64_t sdb__frame_nth(const struct frame_cursor *c, uint32_t i, int64_t n);

/* ---- vector_window.c ---------------------------------------------------------------------- */

/* One call while it is computed. */
struct window_work {
    const struct window_call *call;
    struct vector_sorter *sorter;
    const struct sorted_rows *sorted;
    struct window_result *result;
    void *context;
    /* Computes the results of the cursor's positions, on any thread. */
    sdb_status (*compute)(const struct window_work *work, struct frame_cursor *c);
    struct window_pages *pages; /* not NULL: the rows are there, and not in `sorted` */
};

/* The arguments of one row, as the functions of an aggregate take them. */
struct window_args {
    struct value *values;
    const struct value **pointers;
    uint8_t (*texts)[VECTOR_TEXT_MAX];
};

struct window_split;

/* Runs work->compute over all partitions, on several threads if the sorter has them. */
SDB_MUST_USE sdb_status sdb__window_run(struct window_work *work);
/* Gives the result an array for a vector of that type, and returns it; NULL: no memory. */
void *sdb__window_new_vector(const struct window_work *work, enum vector_type type, bool has_nulls);

/* SDB_INVALID, with a message about `what`: the value is not a positive integer. */
SDB_MUST_USE sdb_status sdb__window_positive(const struct value *v, const char *what, int64_t *out);
/* The value as an integer if it is a whole number, and otherwise NULL. */
struct value sdb__window_whole_number(struct value v);
/* The result of ntile for row `at`, from 0, of `count` rows. */
int64_t sdb__window_tile(size_t at, size_t count, int64_t tiles);

/* Computes and checks the frame offsets of a run. */
SDB_MUST_USE sdb_status sdb__window_bind(struct window_plan *plan, struct eval *eval);
/* Computes all calls for sorter->slice, in the sorter's memory. `split` may be NULL. */
SDB_MUST_USE sdb_status sdb__window_compute(const struct window_plan *plan,
                                            struct vector_sorter *sorter,
                                            struct window_split *split,
                                            struct window_results *out);
void sdb__window_results_done(struct window_results *results);
/* Makes *out a vector that has the result for position first + i at each selected position i. */
void sdb__window_read(const struct window_result *result, uint32_t first, struct selection s,
                      struct vector_buffer *buffer, struct vector *out);

/* ---- vector_window_aggregate.c ------------------------------------------------------------ */

/* Computes a call whose kernel is KERNEL_COUNT or a later one. */
SDB_MUST_USE sdb_status sdb__window_aggregate(struct window_work *work);

/* As window_arg_at, but also for pages. */
struct value sdb__window_arg(const struct window_work *work, const struct window_arg *arg,
                             uint32_t position, uint8_t text[VECTOR_TEXT_MAX]);
SDB_MUST_USE sdb_status sdb__window_args_init(struct window_args *args,
                                              const struct window_call *call, struct arena *arena);
/* Sets the arguments to those of a position. False: the call's FILTER rejects it. */
bool sdb__window_args_read(struct window_args *args, const struct window_work *work,
                           uint32_t position);

/* ---- window_slide.c -------------------------------------------------------------------------- */

struct slider;
struct moving_aggregate;

/* The form of a built-in aggregate for a moving frame without EXCLUDE; NULL: it has none. */
const struct moving_aggregate *sdb__moving_form(const struct function *function);
/* Any aggregate over frames, on the connection's thread. It lives in `room`. */
SDB_MUST_USE sdb_status sdb__slider_new(const struct window_work *work, struct arena *room,
                                        struct slider **out);
/*
 * Computes the result of row `i` of the cursor's block. Its text is in work->result->texts, which
 * may be emptied before each block.
 */
SDB_MUST_USE sdb_status sdb__slider_move(struct slider *s, const struct frame_cursor *c, uint32_t i,
                                         struct value *out);
/* Also after a failure. NULL is allowed. */
void sdb__slider_end(struct slider *s);

/* ---- vector_window_split.c ---------------------------------------------------------------- */

/* A window whose slices divide its partitions. Its memory is in the sorter's pool. */
struct window_split {
    const struct window_plan *plan;
    uint32_t behind, ahead; /* the rows that the calls read around the current one */
    struct window_carry *carries; /* by call */
    struct arena texts;
    size_t number;          /* of the current slice */
    uint32_t first, end;    /* its positions that get results */
};

/* After sdb__window_bind. Returns the sort_plan's split_count. */
unsigned sdb__window_plan_split(const struct window_plan *plan, struct window_split *split);
/* Must be called before the first slice is read, if the sorter is_split. */
SDB_MUST_USE sdb_status sdb__window_begin_split(struct window_split *split,
                                                struct vector_sorter *sorter);
/* In place of sdb__sorter_read_slice. */
SDB_MUST_USE sdb_status sdb__window_read_slice(struct window_split *split,
                                               struct vector_sorter *sorter, size_t number);
/* Computes a call from the state that it carries. SDB_END: it has none. */
SDB_MUST_USE sdb_status sdb__window_carry(const struct window_work *work,
                                          struct window_split *split);

#endif
