/* SPDX-License-Identifier: Apache-2.0 */
/*
 * grouper.h: parallel hash aggregation that spills, for GROUP BY, DISTINCT and set operations.
 *
 * Each thread first aggregates into a table of its own. Once that would grow too large, it takes no
 * new groups, and the other rows are partitioned by hash instead. The result is a stream whose
 * morsels are those partitions: a reader aggregates one, and adds the threads' groups in its range.
 * Only rows are spilled, never states. If a state cannot be combined, each group must get its rows
 * in their order: several threads partition all rows, and a single one those of new groups.
 *
 * Rows enter through channels. Each has its own columns, which begin with the keys, and its own
 * accumulators. The columns of the result are the keys, the results, and the other kept values.
 */
#ifndef SDB_SQL_OPS_GROUPER_H
#define SDB_SQL_OPS_GROUPER_H

#include "engine/batch/accumulator.h"
#include "engine/batch/group_table.h"
#include "sql-lite-frontend/batch/vector_stream.h"

enum { NO_COLUMN = -1 };

/* A state, and the columns of its channel that update it. */
struct group_input {
    struct accumulator accumulator;
    unsigned channel;
    const unsigned *args;
    unsigned arg_count;
    int filter; /* only rows for which this column is true are added; or NO_COLUMN */
};

struct group_channel {
    unsigned width;
    /*
     * Not NULL: its rows are the result of this plan, whose rows are those of channel 0 with the
     * columns in `source_columns`. Its last key must not be NULL, and `source_filter` must be true.
     */
    const struct group_plan *source;
    const unsigned *source_columns;
    int source_filter;
};

struct group_plan {
    struct group_layout layout; /* its values are the first columns of channel 0 */
    struct group_channel *channels;
    struct group_input *inputs;
    struct accumulator *results; /* several may read the state of one input */
    unsigned channel_count, input_count, result_count;
    /* The grouper fills this column of channel 0 with increasing integers; or NO_COLUMN. */
    int position_column;
    bool (*keeps)(const uint8_t *state); /* whether a group is returned; NULL: all are */
    /*
     * Of grouping sets: whether each set has each key but the last, which is the set's number. The
     * last channel then has only the keys, and gets the totals of an empty input.
     */
    const bool *sets;
    unsigned set_count;
    /* By set: the one that it can be derived from, or itself. NULL: no set can be derived. */
    const unsigned *set_parents;
    /* Only the connection's thread adds rows and reads groups, so no states are combined. */
    bool is_serial;
    bool keeps_table; /* unless they can spill, rows are not partitioned: that takes more memory */
};

/* Rows of a channel. Each seat must pass its morsels in increasing order, also across channels. */
struct group_batch {
    unsigned seat, channel;
    uint64_t morsel; /* below 2^27 */
    struct selection selection;
    /* Computes a column for `selection`. It is called at most once for a column. */
    sdb_status (*read)(const void *context, unsigned column, struct vector *out);
    const void *context;
    const struct vector *surrogates; /* as in struct group_rows */
};

struct grouper;

static inline uint64_t run_memory_left(const struct run *run)
{
    return run->memory < run->memory_most ? run->memory_most - run->memory : 0;
}

/* It takes up to three quarters of `left`, the statement's remaining memory. */
SDB_MUST_USE sdb_status sdb__grouper_new(struct run *run, const struct group_plan *plan,
                                         uint64_t left, struct grouper **out);
/* Its readers must have been closed. NULL is allowed. */
void sdb__grouper_free(struct grouper *g);
/* One thread at a time may use each seat. */
SDB_MUST_USE sdb_status sdb__grouper_add(struct grouper *g, const struct group_batch *batch);
/*
 * Called before a seat adds a batch to its grouping sets. If *out_derives is set, the caller must
 * leave out the sets that have a parent. `text_bytes` counts its keys and bare columns.
 */
SDB_MUST_USE sdb_status sdb__grouper_begin_sets(struct grouper *g, unsigned seat_number,
                                                uint64_t text_bytes, bool *out_derives);
/* Adds all rows of a stream to a channel. Its morsels are numbered from `first_morsel`. */
SDB_MUST_USE sdb_status sdb__grouper_drain(struct grouper *g, const struct vector_stream *stream,
                                           unsigned channel, uint64_t first_morsel);
/*
 * Ends the input, and counts the memory as the statement's. The groups come in no particular order.
 * Reading them fails with SDB_LIMIT if the states of one group exceed the statement's memory.
 */
SDB_MUST_USE sdb_status sdb__grouper_finish(struct grouper *g, struct vector_stream *out);

#endif
