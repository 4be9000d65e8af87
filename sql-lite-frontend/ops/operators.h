/* SPDX-License-Identifier: Apache-2.0 */
/*
 * operators.h: the constructors of the row operators.
 *
 * Each takes operators that are already planned, and returns NULL if planner->p has failed.
 */
#ifndef SDB_SQL_OPS_OPERATORS_H
#define SDB_SQL_OPS_OPERATORS_H

#include "sql-lite-frontend/exec/op.h"

struct op *sdb__op_scan(struct planner *planner, struct source *source, const struct path *path,
                        struct code **filters, unsigned filter_count);
/* The bindings of a scan, before it is made: for its filters. */
struct binding *sdb__scan_bindings(struct planner *planner, const struct source *source,
                                   unsigned *out_count);
/*
 * Estimates the rows in the key range of a path whose bounds need no row. Returns -1 if
 * they cannot be computed or counted.
 */
double sdb__scan_estimate(struct run *run, const struct table *table, const struct path *path);
struct sieve;
/* Has a scan use one on a column of its table (op_scan.c). False: it has enough of them. */
bool sdb__scan_sift(struct op *scan, const struct sieve *sieve, int column);

struct op *sdb__op_values(struct planner *planner, struct select *core, const struct scope *scope);

/*
 * Joins a right side of `right_width` columns, which sdb__join_right is told next: it finds the
 * left row in the cells. `outer`: those of the query; may be NULL.
 */
struct op *sdb__op_join(struct planner *planner, struct op *left, struct cells *outer,
                        enum join_kind kind, unsigned right_width, struct cells **out_cells);
void sdb__join_right(struct op *join, struct op *right);
/* Sorts rows that come by the first `presorted` orders; gives the first `width` columns. */
struct op *sdb__op_sort(struct planner *planner, struct op *child, const struct order *orders,
                        unsigned count, unsigned presorted, unsigned width);
/* The same for unsorted rows. EXPLAIN names the `purpose`, which must last. */
struct op *sdb__op_sort_for(struct planner *planner, struct op *child, const struct order *orders,
                            unsigned count, unsigned width, const char *purpose);
/* `in_order`: rows that are equal come one behind the other. */
struct op *sdb__op_distinct(struct planner *planner, struct op *child, unsigned width,
                            const uint8_t *collations, bool in_order);
/* UNION ALL returns one side and then the other. The other kinds return sorted rows. */
struct op *sdb__op_compound(struct planner *planner, struct op *left, struct op *right,
                            enum compound kind, const uint8_t *collations);
struct op *sdb__op_union_all(struct planner *planner, struct op *left, struct op *right);
/*
 * EXCEPT or INTERSECT of sides that come in an order of all their columns, which compares bytes;
 * the left one has each row once. It reads no more of them than it needs.
 */
struct op *sdb__op_compound_in_order(struct planner *planner, struct op *left, struct op *right,
                                     enum compound kind, const struct order *orders,
                                     unsigned count);
/* Aggregates an input without keys, or one in which the rows of each group are adjacent. */
struct op *sdb__op_stream_group(struct planner *planner, struct op *child,
                                const struct grouping *by);

/* Each row once for each grouping set, whose number is column 0 of source `number`. */
struct op *sdb__op_rollup(struct planner *planner, struct op *child, unsigned sets, int number);
/* What those rows are grouped by: each term, or NULL if the set lacks it, and the set's number. */
struct items sdb__grouping_keys(struct parse *p, const struct select *core, int number);
/* GROUPING() of some terms, given the column that has the number of the set. */
struct expr *sdb__grouping_bits(struct parse *p, const struct select *core, const unsigned *terms,
                                unsigned count, int source, int column);
/*
 * Makes a materialized CTE keep its rows until *epoch changes, whatever is written meanwhile. Call
 * it after all uses are planned. It does nothing for a CTE that was inlined.
 */
void sdb__with_pin(struct with *with, const uint64_t *epoch);

/* Calls source->function with its arguments, which `scope` has. */
struct op *sdb__op_call(struct planner *planner, const struct source *source,
                        const struct scope *scope);
struct op *sdb__op_range(struct planner *planner, const struct source *source,
                         const struct scope *scope);
struct op *sdb__op_unnest(struct planner *planner, const struct source *source,
                          const struct scope *scope);

/* The distinct values of source->among. If that has a SELECT, sdb__among_query must follow. */
struct op *sdb__op_among_new(struct planner *planner, const struct source *source,
                             struct cells *cells);
void sdb__among_query(struct op *among, struct op *query);

/* A compiled term. Only the last key is not an equation, and only it may lack a probe. */
struct asof_key {
    struct code *key, *probe;
    enum expr_op op;
    uint8_t affinity, collation;
};

/* The rows of `child` that satisfy the keys, nearest first. `cells`: the child's outer values. */
struct op *sdb__op_asof(struct planner *planner, struct op *child, struct cells *cells,
                        const struct asof_key *keys, unsigned count);

/* ---- covering.c --------------------------------------------------------------------------- */

/* Does an index have all columns that are used of a table (covering.c)? */
bool sdb__index_covers(const struct source *source, const struct index *index);
/* The part of an index out of which a column can be read; -1: there is none. */
int sdb__index_part(const struct source *source, const struct index *index, int column);
/* Sets `is_only_compared` in the columns of a SELECT's tables, before its paths are chosen. */
void sdb__index_note_compared(const struct select *core);
/*
 * Reads the part with which the rest of a key begins, and returns its size; texts go to the arena.
 * 0: the row has to tell.
 */
size_t sdb__index_read(const struct index *index, unsigned part, const uint8_t *at, size_t size,
                       struct arena *arena, struct value *out);

/* ---- op_explain.c ------------------------------------------------------------------------- */

/*
 * EXPLAIN: the parts of a plan, as rows; and what it says of a way to a table. `measured`: with
 * what they did.
 */
struct plan_line {
    unsigned parent; /* the number of a line, from 1; 0: it is under none */
    const char *text;
    const struct measures *measures; /* NULL: it is a query within, which has lines under it */
};
/* *out_count of them; NULL: planner->p knows. */
struct plan_line *sdb__explain(struct planner *planner, bool measured, unsigned *out_count);
/* All in one text, of JSON. */
const char *sdb__explain_json(struct planner *planner, bool measured);
void sdb__explain_scan(struct sql_text *t, const char *name, const struct table *table,
                       const struct path *path);

#endif
