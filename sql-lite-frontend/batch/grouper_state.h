/* SPDX-License-Identifier: Apache-2.0 */
/* grouper_state.h: what the two phases of a grouper share. */
#ifndef SDB_SQL_OPS_GROUPER_STATE_H
#define SDB_SQL_OPS_GROUPER_STATE_H

#include "engine/base/status.h"
#include "engine/batch/memory_pool.h"
#include "sql-lite-frontend/batch/grouper.h"
#include "sql-lite-frontend/batch/row_partitions.h"

enum { FEW_GROUPS = 12 };

/* The columns of a batch, which are computed when they are first needed. */
struct group_columns {
    const struct group_batch *batch;
    struct vector *vectors;
    bool *is_read; /* NULL: all are */
};

/* A table of groups, and one thread's room for updating their states. */
struct group_updater {
    struct group_table table;
    struct run *run; /* for SQL functions: `own_run`, unless the plan is serial */
    struct run own_run;
    struct watch watch;
    struct vector *args;
    /* Scratch space, which starts undefined. */
    uint32_t numbers[VECTOR_ROWS];
    uint8_t *states[VECTOR_ROWS];
    struct selection parts[FEW_GROUPS];
    uint16_t part_rows[FEW_GROUPS][VECTOR_ROWS], rows[VECTOR_ROWS];
};

struct group_seat {
    struct group_columns columns;
    struct row_partitions **partitions; /* by channel; NULL: none of its rows went there */
    bool skips_table;                   /* all rows are partitioned */
    bool defers_sets;                   /* its table lacks the grouping sets that have a parent */
    uint64_t recent_rows, recent_hits, partitioned_rows;
    uint64_t morsel, position;
    struct group_updater updater;       /* what comes before it starts zeroed */
    int64_t positions[VECTOR_ROWS];
    uint16_t hits[VECTOR_ROWS], misses[VECTOR_ROWS];
};

struct grouper {
    const struct group_plan *plan;
    struct run *run, run_copy;
    struct memory_pool pool;
    struct spill_file *file;  /* NULL: the database cannot spill */
    uint64_t budget, counted; /* the first is for each channel, over all seats */
    unsigned max_width;
    bool can_combine, is_serial; /* the second also if it is the source of a serial one */
    bool keeps_table;            /* no table is ever frozen */
    _Atomic unsigned seat_count;
    struct group_seat *seats[STREAM_SEATS_MAX];
    struct grouper **sources; /* by channel */
    /* Set when the input has ended. */
    bool is_merged;           /* the seats' tables are the result */
    unsigned hash_bits;       /* otherwise: how many choose a morsel */
    unsigned open_readers;
    struct group_reader *idle_readers;
};

SDB_MUST_USE static inline sdb_status need_column(struct group_columns *c, unsigned column)
{
    if (!c->is_read || c->is_read[column]) return SDB_OK;
    c->is_read[column] = true;
    return c->batch->read(c->batch->context, column, &c->vectors[column]);
}

/* ---- group_update.c ----------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__updater_init(struct group_updater *u, struct grouper *g);
/* Finds the groups of rows, and sets u->numbers. `rows` needs no vectors. */
SDB_MUST_USE sdb_status sdb__updater_find(struct group_updater *u, unsigned channel,
                                          struct group_columns *columns, struct group_rows rows);
/* Adds rows, none of which is absent, to the states of their groups. */
SDB_MUST_USE sdb_status sdb__updater_add(struct group_updater *u, const struct group_plan *plan,
                                         unsigned channel, struct group_columns *columns,
                                         const struct group_rows *rows);
struct group_combiner sdb__group_combiner(const struct group_plan *plan);

/* ---- grouper.c ---------------------------------------------------------------------------- */

/* Returns `status`, or SDB_LIMIT if it stands for an allocation beyond the budget. */
sdb_status sdb__grouper_status(struct grouper *g, sdb_status status);

/* ---- derived_sets.c ----------------------------------------------------------------------- */

/* Adds the sets that a seat has deferred to its table. */
SDB_MUST_USE sdb_status sdb__derive_grouping_sets(struct grouper *g, struct group_seat *seat);

/* ---- group_reader.c ----------------------------------------------------------------------- */

/* Prepares the seats' tables for reading. */
SDB_MUST_USE sdb_status sdb__grouper_stream(struct grouper *g, struct vector_stream *out);

#endif
