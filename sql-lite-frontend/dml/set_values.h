/* SPDX-License-Identifier: Apache-2.0 */
/*
 * set_values.h: evaluates SET when the statement reaches a row.
 *
 * Normally the query that finds the rows also computes their new values. That is wrong if a trigger
 * or a cascade changes a row before its turn, and differs from SQLite if a subquery reads what the
 * statement writes. Such a statement has a `struct set_values`, and its query returns the inputs of
 * SET: the old row, its rowid, and then the columns of other sources.
 *
 * A row that waits for its turn has the new values, the inputs, and the recorded subqueries.
 */
#ifndef SDB_SQL_DML_SET_VALUES_H
#define SDB_SQL_DML_SET_VALUES_H

#include "sql-lite-frontend/dml/write_order.h"

struct set_values {
    struct changer *changer;
    struct items exprs;
    struct code **codes;
    struct value *values;     /* of the current row */
    struct set_input {
        int column;           /* of the target, from which it is refreshed; -1: it is not */
        bool has_changed;     /* since the row was read */
    } *input_states;
    struct value *inputs;
    struct binding *bindings; /* to `inputs` */
    unsigned input_count;
    bool is_ahead;            /* each row is also evaluated before the first is written */
    bool is_one_pass;         /* as sdb__order_as_sqlite returns it */
    uint64_t ahead_runs;      /* run.runs during that evaluation */
    struct recorded *recorded;
    struct binding *columns;  /* of a waiting row, after sdb__set_evaluate_ahead */
    unsigned width;
};

/*
 * Returns NULL if the resolved `exprs` may be computed by the query, or if planning has failed.
 * `target` is the source that stands for the table in them.
 */
struct set_values *sdb__set_new(struct planner *planner, struct changer *c,
                                const struct items *exprs, const struct source *target,
                                const struct row_effects *effects, bool has_other_sources);
/*
 * Appends the inputs that `search` lacks to its results. `first` is the result with the first
 * column of the old row.
 */
bool sdb__set_take_inputs(struct planner *planner, struct resolver *r, struct set_values *set,
                          struct select *search, const struct item *first,
                          const struct source *target);
/* Call it after the statement's triggers are planned. `rows` is the estimated number of rows. */
bool sdb__set_compile(struct planner *planner, struct set_values *set, double rows);

/* Evaluates SET for a row of a batch whose columns are the inputs. The result is set->columns. */
SDB_MUST_USE sdb_status sdb__set_evaluate_ahead(struct set_values *set, const struct binding *from,
                                                unsigned row);
/* The new values for a waiting row, which is now `current`. They last until the next call. */
SDB_MUST_USE sdb_status sdb__set_evaluate(struct set_values *set, const struct value *waiting,
                                          const struct value *current, const struct value **out);

#endif
