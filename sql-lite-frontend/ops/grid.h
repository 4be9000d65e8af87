/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grid.h: the rows of windows (op_window.c) by their positions, and what the calls give for them.
 *
 * Idea: rows are added; then for each window, the last first, they are put in its order, and its
 *   partitions are gone through; then they are taken. In memory an order is a list of numbers. In
 *   the file the rows are sorted for each window and laid out by position (rowfile.h); results are
 *   sorted by position, too, and join their rows on the way to the next window.
 *
 *     sorting -> placed, edges -> (calls) -> made      placed + made -> sorting, or taken
 *
 * Invariants: I1 a row is borrowed until another one is asked for. I2 once the file has failed, all
 *   rows are of nothing and all numbers 0, and `status` says why: so frames are computed without a
 *   question at each step, and whoever acts on a row asks.
 * Costs: in the file, a row is written and read some three times for each window.
 */
#ifndef SDB_SQL_GRID_H
#define SDB_SQL_GRID_H

#include "sql-lite-frontend/exec/rowfile.h"
#include "sql-lite-frontend/exec/sortkeys.h"
#include "sql-lite-frontend/ops/window.h"

/* Positions, from … to - 1. */
struct frame {
    size_t from, to;
};

/* A partition, and how many groups of peers it has. */
struct section {
    struct frame all;
    size_t groups;
};

struct grid {
    struct run *run;
    const struct windows *by;
    unsigned window;          /* whose order it has */
    size_t count;
    struct sort_keys keys;
    struct binding *columns;  /* of the row whose key is made */
    struct arena texts;       /* of results */
    bool in_file;
    sdb_status status;
    /* In memory: */
    struct rowset rows;
    uint32_t *order;          /* rows, by position */
    uint32_t *starts, *group; /* where a group of peers begins; that of a position */
    struct value *results;    /* by row, then by call */
    uint64_t counted;
    /* In the file, where a row has its results and the number of its group behind its columns: */
    struct value *wide, *nothing; /* room for such a row; one of I2 */
    size_t row_bytes;         /* of the largest */
    struct spool sorting, made;
    struct rowfile placed;
    struct rowfile edges;     /* of each group, and the end: position; does a partition begin? */
    size_t edge, next_edge;   /* the first of the present partition, and of the next */
};

/* For rows of `width` columns. planner->p knows if it fails. */
void sdb__grid_init(struct grid *s, struct planner *planner, const struct windows *by,
                    unsigned width);
/* Leaves it empty. */
void sdb__grid_done(struct grid *s);

SDB_MUST_USE sdb_status sdb__grid_add(struct grid *s, const struct binding *bindings,
                                      unsigned row);
/* Is it time for the rows to leave memory? They go on in the file with sdb__grid_spill. */
bool sdb__grid_is_short(const struct grid *s);
SDB_MUST_USE sdb_status sdb__grid_spill(struct grid *s);

SDB_MUST_USE sdb_status sdb__grid_order(struct grid *s, unsigned window);
/* Goes to the next partition, which begins at `from`. */
SDB_MUST_USE sdb_status sdb__grid_section(struct grid *s, size_t from, struct section *out);

/* Of `placed` or `edges` (I2). */
const struct value *sdb__grid_read(struct grid *s, struct rowfile *from, size_t number);

static inline const struct value *grid_row(struct grid *s, size_t position)
{
    return s->in_file ? sdb__grid_read(s, &s->placed, position) : s->rows.rows[s->order[position]];
}

/* Within the partition, from 0. */
static inline size_t grid_group(struct grid *s, size_t position)
{
    return s->in_file ? (size_t)grid_row(s, position)[s->rows.width + s->by->call_count].i
                      : s->group[position];
}

/* Where a group begins; the one behind the last: where the partition ends. */
static inline size_t grid_start(struct grid *s, size_t group)
{
    return s->in_file ? (size_t)sdb__grid_read(s, &s->edges, s->edge + group)->i
                      : s->starts[group];
}

/* Makes a value fit to be put, until the next one is. Those of rows are. */
SDB_MUST_USE sdb_status sdb__grid_keep(struct grid *s, struct value *v);
/* What a call gives. Of each position, for all calls of the window, in the order of those. */
SDB_MUST_USE sdb_status sdb__grid_put(struct grid *s, size_t position, unsigned call,
                                      const struct value *v);
/* A row and its results, for one position after the other. Of the file, borrowed till the next. */
SDB_MUST_USE sdb_status sdb__grid_take(struct grid *s, size_t position,
                                       const struct value **out_row,
                                       const struct value **out_results);

#endif
