/* SPDX-License-Identifier: Apache-2.0 */
/* op_with.h: the rows of a name in WITH, which all its uses share. */
#ifndef SDB_SQL_OPS_OP_WITH_H
#define SDB_SQL_OPS_OP_WITH_H

#include "sql-lite-frontend/exec/rowfile.h"
#include "sql-lite-frontend/ops/recursion.h"

struct shared {
    struct op *first, *again; /* again: NULL: it does not read itself */
    struct cells *cells;      /* what they need of rows around the statement; NULL: nothing */
    const uint8_t *collations;
    bool distinct;            /* UNION: each row once */
    bool row_by_row;          /* `again` has a DISTINCT, which applies to each input row alone */
    struct given rows;
    struct rowfile rest;      /* behind those, if it does not read itself */
    struct seen seen;
    struct buffer key;
    struct value *row;        /* room for one */
    size_t from, to;          /* the rows of the last step */
    struct waiting queue;     /* ORDER BY: rows that have still to be given, and read */
    struct select bounds;     /* LIMIT and OFFSET: for each use from outside */
    uint64_t run_in;          /* the value of *epoch for which the rows were made */
    const uint64_t *epoch;    /* run.runs, unless it is pinned (sdb__with_pin) */
    unsigned readers;         /* uses from outside; one that is opened again counts twice */
    struct vector_cte *vectors; /* not NULL: it has the rows instead, as vectors */
    bool begun, done, busy;
    bool is_read_late;        /* between writes, in SQLite's order */
    bool forgot;              /* the first rows are gone */
};

/* One use of a planned name, as source `number`. `inner`: the use is inside its own definition. */
struct op *sdb__op_with_reader(struct planner *planner, const struct with *with, int number,
                               bool inner);

#endif
