/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sample.h: some rows of a table, by which a plan sees how many a condition leaves.
 *
 * Idea: conditions are tried on rows from all over the table. So whatever they say, be it a range,
 *   LIKE, a function or two columns that depend on each other, there is one way to know how many
 *   rows it leaves, and no histogram to keep. How many values a column has is seen by them, too.
 * Invariants: I1 nothing but a plan's speed depends on them.
 * Costs: some 0.1 ms a table, where a plan is expected to take long; then 10 µs a condition. 16
 *   bytes a value and what texts have, of the last SAMPLES_MOST tables of a connection.
 * Source: Leis et al., Cardinality Estimation Done Right: Index-Based Join Sampling, CIDR 2017.
 * Not here: conditions that hold for less than one row in some hundred: they are all alike.
 */
#ifndef SDB_SQL_SAMPLE_H
#define SDB_SQL_SAMPLE_H

#include "sql-lite-frontend/exec/op.h"

enum { SAMPLE_PLACES = 64, SAMPLE_EACH = 8, SAMPLE_ROWS = SAMPLE_PLACES * SAMPLE_EACH };
enum { SAMPLE_WORDS = SAMPLE_ROWS / 64, SAMPLES_MOST = 16 };

struct sample {
    struct sample *next;      /* of the same connection */
    uint64_t version;         /* of the schema, */
    unsigned attached;        /* and of which databases there are */
    uint32_t table;
    uint8_t database;
    struct arena arena;
    struct value **rows;      /* each with all columns, and its number behind them */
    unsigned count;
    bool whole;               /* it is all of them */
    double of;                /* rows the table had */
    double *distinct;         /* by column, how many values there are; 0: nobody has asked */
    double *bytes;            /* by column, the total size of its texts and blobs in these rows */
};

/* Those of a table; NULL: it has none, or they cannot be had. Borrowed, while it is planned. */
struct sample *sdb__sample(struct planner *planner, const struct table *table);
/*
 * The mean bytes of text and blobs in those items of a result that are columns of a row table. It
 * reads 24 rows, without their chunks.
 */
double sdb__sample_result_bytes(const struct planner *planner, const struct source *source,
                                const struct items *result);
/* How many different values a column has in the whole table, about. */
double sdb__sample_distinct(struct sample *sample, unsigned column);
/*
 * Tries a condition over columns of `source` alone on each of its rows; bit i of `passes`: it is
 * true of row i. False: that cannot be known before the statement runs.
 */
bool sdb__sample_try(struct planner *planner, const struct source *source,
                     const struct sample *sample, const struct expr *condition,
                     uint64_t passes[SAMPLE_WORDS]);
/* Whether one node, given its operands, is deterministic and runs none of the program's code. */
bool sdb__planner_may_evaluate(const struct planner *planner, const struct expr *x);
/* The part of `count` rows that pass: never 0, for there may be others. */
double sdb__sample_part(unsigned count, const uint64_t passes[SAMPLE_WORDS]);
void sdb__samples_free(struct sample *samples, const sdb_allocator *allocator);

#endif
